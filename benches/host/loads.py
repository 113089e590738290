"""The loads that `slow_disk.py` measures, and their ratios to the last release."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from tables import Rounds, ratios, with_range

WRITE_RATE, READ_RATE = 1000, 500
"""The calls per second that arrive at random."""
DISKS = {10: "syncs of 10 ms", 1: "syncs of 1 ms", 0: "no delay"}
"""The name of each disk, by the milliseconds that are added to a sync."""
RANDOM = {delay: f"random calls, {disk}" for delay, disk in DISKS.items()}
WAITING = "callers that wait"
TAILS, ONE_SLOW_DISK = "random calls, disks with tails", "random calls, one slow disk"
"""The tables of `uneven_disks.py`."""
ON_LEADER, ON_FOLLOWER = "on the leader", "on a follower"


class Load(NamedTuple):
    delay_ms: int
    table: str
    title: str
    order: str
    """The member's command, without the seconds. It may have a place for a seed."""
    compared: tuple[str, ...]
    """The figures that are compared with the last release. Without any, it is not measured."""
    others: tuple[str, ...] = ()
    """The contenders besides raftcore and its last release."""
    is_on_follower: bool = False

    def label(self, name: str) -> str:
        return f"{name}, {self.title}"


def random_calls(delay_ms: int) -> Iterator[Load]:
    table = RANDOM[delay_ms]
    read, idle, local = (
        f"random {kind} {WRITE_RATE} {READ_RATE} {{seed}}" for kind in ("read", "idle", "local")
    )
    compared = ("read_p50", "write_p50", "cpu")
    if delay_ms == 0:
        yield Load(0, table, ON_LEADER, read, compared)
        return
    in_go = ("raftcore-go", "dragonboat", "hashicorp")
    yield Load(delay_ms, table, ON_LEADER, read, compared, in_go)
    yield Load(delay_ms, table, ON_FOLLOWER, read, compared, is_on_follower=True)
    if delay_ms == max(DISKS):
        yield Load(delay_ms, table, "reads of an idle group", idle, ())
        yield Load(delay_ms, table, "local reads", local, (), ("dragonboat",))


def waiting_callers(delay_ms: int) -> Iterator[Load]:
    def load(title: str, order: str, compared: tuple[str, ...]) -> Load:
        return Load(delay_ms, WAITING, f"{DISKS[delay_ms]}, {title}", order, compared)

    yield load("four blocking writers", "blocking 4 16", ("rate",))
    if delay_ms == 0:
        yield load("one blocking writer", "blocking 1 16", ("rate",))
    else:
        yield load("256 writers", "write 256 16", ("rate",))
        yield load("256 writers and 256 readers", "both 256 16", ("rate", "write_rate"))


LOADS = [load for kind in (random_calls, waiting_callers) for ms in DISKS for load in kind(ms)]


def beside_release(tables: Mapping[str, Mapping[str, Rounds]], release: str) -> Iterator[list[str]]:
    """Yields a title and a ratio for each figure that is compared with the release."""
    for load in LOADS:
        for figure in load.compared:
            ours, released = (tables[load.table][load.label(it)] for it in ("raftcore", release))
            text = with_range(ratios(figure, ours, released))
            yield [f"{load.table}, {load.title}: {figure} of raftcore / {release}", text]
