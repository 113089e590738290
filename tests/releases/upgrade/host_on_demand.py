"""Checks `snapshots_on_demand` beside 0.1.8, and follows the guide's way back to that release.

usage: host_on_demand.py FOLDER_OF_THE_RELEASED_PACKAGE

Host 1 is the released one. It catches up from a host that stores stubs. Host 2 then goes back.
"""

import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support/python"))

from processes import PATIENCE_SECONDS, Cluster, free_addresses

import raftcore

ROOT = Path(__file__).resolve().parents[3]
HOSTS = (1, 2, 3)
SNAPSHOT_ENTRIES = 10


class Counter(raftcore.StateMachine):
    """Its database is a file with the count and the mark."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.count = 0
        self.restores = 0

    def apply(self, command: bytes, at: raftcore.At) -> int:
        self.count += 1
        return self.count

    def save(self) -> int:
        return self.count

    def restore(self, count: int) -> None:
        self.count = count
        self.restores += 1

    def persist(self, mark: bytes) -> bool:
        self.path.write_text(f"{self.count} {mark.hex()}")
        return True

    def persisted(self) -> bytes | None:
        if not self.path.exists():
            return None
        count, mark = self.path.read_text().split()
        self.count = int(count)
        return bytes.fromhex(mark)


def serve(id: int, has_option: bool, addresses: list[str]) -> None:
    """Runs a member. It answers each line with a result, an error of the opening, or `done`."""
    options = {"snapshots_on_demand": True} if has_option else {}
    counter = Counter(Path(f"database-{id}"))
    with raftcore.Host(
        f"data-{id}",
        id=id,
        members=dict(enumerate(addresses, 1)),
        timeout=PATIENCE_SECONDS,
        snapshot_entries=SNAPSHOT_ENTRIES,
        **options,  # type: ignore[arg-type]
    ) as host:
        for line in sys.stdin:
            answer: object = "done"
            match line.strip():
                case "open":
                    try:
                        group = host.group(counter)
                    except raftcore.RaftError as error:
                        answer = error
                case "add":
                    answer = group.propose(b"")
                case "barrier":
                    group.barrier()
                case "snapshot":
                    group.snapshot()
                case "restores":
                    answer = counter.restores
            print(answer, flush=True)


def expect(found: object, wanted: object, what: str) -> None:
    if str(found) != str(wanted):
        sys.exit(f"{what}: {found}, instead of {wanted}")


def quoted_refusal() -> str:
    lines = (ROOT / "docs/src/upgrades.md").read_text().splitlines()
    return " ".join(line.removeprefix("> ") for line in lines if line.startswith("> "))


def main(released: str) -> None:
    addresses = free_addresses(HOSTS).values()
    with Cluster() as cluster:
        count = 0

        def start(id: int, kind: str) -> str:
            if id in cluster.running:
                cluster.stop(id)
            command = (sys.executable, Path(__file__).resolve(), "--member", id, kind, *addresses)
            cluster.start(id, *command, env={"PYTHONPATH": released if kind == "old" else ""})
            return cluster[id].ask("open")

        def add(id: int, times: int = 1) -> None:
            nonlocal count
            for _ in range(times):
                count += 1
                expect(cluster[id].ask("add"), count, f"the count on host {id}")

        for id in HOSTS:
            start(id, "old" if id == 1 else "option")
        add(1)
        cluster.stop(1)
        add(2, 5 * SNAPSHOT_ENTRIES)
        start(1, "old")
        cluster[1].ask("barrier")
        add(1)
        expect(cluster[1].ask("restores"), 1, "the snapshots that host 1 has restored")

        add(2, 5 * SNAPSHOT_ENTRIES)
        for kind in ("option", "plain"):
            expect(start(2, kind), "done", "the opening with this release")
            refusal = start(2, "old")
            if "unknown mark" not in quoted_refusal() or quoted_refusal() not in refusal:
                sys.exit(f"the guide does not quote the release's answer: {refusal}")

        start(2, "plain")
        cluster[2].ask("snapshot")
        expect(start(2, "old"), "done", "the opening after the way back")
        cluster[2].ask("barrier")
        add(2)
        cluster.stop(2)
        (cluster.folder / "database-2").unlink()
        expect(start(2, "old"), "done", "the opening without the database")
        cluster[2].ask("barrier")
        add(2)


if __name__ == "__main__":
    if sys.argv[1] == "--member":
        serve(int(sys.argv[2]), sys.argv[3] == "option", sys.argv[4:])
    else:
        main(str(Path(sys.argv[1]).resolve()))
