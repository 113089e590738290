"""The rows of a contender in a workload of `benches/host/run`: one for each way to call it."""

PEERS_IN_GO = ("dragonboat", "hashicorp")


def orders_of(name: str, order: str) -> dict[str, str]:
    """Returns the command for each row of the contender `name`, by the row's label. `order` is the
    workload's command, such as "write 256 16"."""
    kind, flight, *_ = order.split()
    if kind == "read" and name.startswith("libraft"):
        return {}  # libraft has no reads
    orders = {name: order}
    if flight != "1" and name in ("raftcore-go", *PEERS_IN_GO):
        word = "async" if kind == "write" else "async-read"
        orders[f"{name}, asynchronous"] = order.replace(kind, word)
    if flight != "1" and name in PEERS_IN_GO and kind == "write":
        orders[f"{name}, with a batcher"] = order.replace(kind, "packed")
    return orders
