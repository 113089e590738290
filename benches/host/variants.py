"""The rows of a contender in a workload of `benches/host/run`: one for each way to call it."""

PEERS_IN_GO = ("dragonboat", "hashicorp")
BLOCKING = ("raftcore-c", "raftcore-go", *PEERS_IN_GO)
"""The contenders whose callers are threads or goroutines that block."""
WITH_BATCHER = ("libraft", "libraft-0.22", *PEERS_IN_GO)
# The table of `shared_group.py`, and those of its rows that other scripts read.
WORKERS = "Python's workers"
OWNERS_THREAD, OWNERS_TASKS = "the owner, one thread", "the owner, 256 asyncio tasks"
ONE_WORKER, FOUR_WORKERS = "one worker", "four workers"
WORKERS_THREADS = "four workers, four threads each"
WORKERS_TASKS = "one worker, 256 asyncio tasks"
# The table of `python_costs.py`.
COSTS = "Python's typed values and SQLite"


def orders_of(name: str, order: str) -> dict[str, str]:
    """Returns the command for each row of the contender `name`, by the row's label. `order` is the
    workload's command, such as "write 256 16"."""
    kind, flight, *_ = order.split()
    if kind == "read" and name.startswith(("libraft", "pysyncobj")):
        return {}  # these have no linearizable reads
    orders = {name: order}
    if flight == "4":
        return orders if name in BLOCKING else {}
    asynchronous = order.replace(kind, "async" if kind == "write" else "async-read")
    if name == "raftcore-c":
        orders[f"{name}, with callbacks"] = asynchronous
    if flight != "1" and name in ("raftcore-go", *PEERS_IN_GO):
        orders[f"{name}, asynchronous"] = asynchronous
    if flight != "1" and name in WITH_BATCHER and kind == "write":
        orders[f"{name}, with a batcher"] = order.replace(kind, "packed")
    return orders
