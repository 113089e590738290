#!/usr/bin/env python3
"""Measures how much a store of 16 groups with `snapshots_on_demand` copies for a restart, a join, a
backup and a restore. Fails if it misses a goal. benches/README.md describes the run.

    benches/host/large_shards.py                   5 GB in all; needs 44 GB of free disk
    benches/host/large_shards.py --publish         the same, and writes benches/RESULTS-shards.md
    benches/host/large_shards.py 0.5 --prefix DIR  another size, on the library installed in DIR
"""

import argparse
import json
import os
import shutil
import signal
import sys
import time
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path
from typing import Any

import builds  # first, because it extends the import path

import record
from large_meters import SAMPLE_SECONDS, disk_space, open_files, repeating
from large_on_demand import SNAPSHOT_BYTES
from large_phases import GB
from large_state import resolved
from large_store import TRANSFER, VALUE_BYTES, Build, address_of, use_latin_1, value_of
from members import MemberError
from processes import OWN_NETWORK, PATIENCE_SECONDS, Cluster, wait_until
from tables import grid, number, prose

GROUPS = 16
FOUNDERS, JOINER, RESTORED = (1, 2, 3), 4, (5, 6, 7)
RESTARTS = 6
"""Enough for some absences to include a compaction of the log."""
MOST_GROWTH = 0.5
SMALLEST_GB, LARGEST_GB = 0.05, 5.0
PAGE = builds.ROOT / "benches/RESULTS-shards.md"
PROGRAM_VARIABLE = "LARGE_SHARDS_PROGRAM"
HEAD = "<!-- Written by benches/host/large_shards.py, which has the wording. -->"
ORIGIN = """One run of `benches/host/large_shards.py` on {date}, at commit {commit:.7}: {machine};
{tools[0]}, {tools[1]}, RocksDB {rocksdb}. The run took {minutes:.0f} minutes."""
METHOD = """Three hosts run {groups} groups with `snapshots_on_demand`, and the first leads them
all. Each group has its own database of [the store on RocksDB](../examples/host/store-rocksdb). One
caller fills the groups in turn with values of {value:,} random bytes, to {size:g} GB in all.

Host 3 then gets `kill -9`, misses {missed:.0f} MiB, which is `snapshot_bytes`, and starts again,
{restarts} times in a row. It must catch up without a snapshot. After that, nothing is written.
Host 4 joins all groups, until it votes in each. Host 1 backs up all groups. The backup is restored
on host 5, as a new cluster with the empty hosts 6 and 7, until all three vote. Hosts 3, 4 and 7
must return every value.

The table has the peak growth of each host's folder, as a fraction of the state. No folder but the
restored one may grow by more than {most:g}. The space is sampled every {sample:g} s, and includes
deleted files that are still open. It does not include the databases and the backup. The times
have no goal, and the machine need not be idle."""


@dataclass
class Step:
    name: str
    seconds: float = 0
    snapshots: int = 0
    """How many snapshots the hosts have received."""
    growth: dict[int, float] = field(default_factory=dict)
    """The peak growth of each host's folder, as a fraction of the state."""


def snapshot_bytes(size: int) -> int:
    """The default, or less for a small state, so that the log stays small beside the state."""
    return min(SNAPSHOT_BYTES, size // 64)


class Shards:
    """One run. Write number N goes to key N modulo `keys`, and key K to group 1 + K modulo 16."""

    def __init__(self, cluster: Cluster, build: Build, size: int) -> None:
        self.cluster, self.build, self.size = cluster, build, size
        self.keys, self.written = size // VALUE_BYTES, 0
        self.patience = PATIENCE_SECONDS * (1 + size // GB)
        self.steps: list[Step] = []

    def run(self) -> list[Step]:
        self.start(*FOUNDERS)
        self.await_votes(FOUNDERS)
        self.write(self.keys)
        with self.step("restarts", FOUNDERS):
            for _ in range(RESTARTS):
                self.restart(FOUNDERS[-1])
        with self.step("join", (*FOUNDERS, JOINER)):
            self.start(JOINER)
            self.tool("members add", FOUNDERS[0], JOINER, address_of(JOINER), "--wait")
            self.await_votes([JOINER])
        self.check(FOUNDERS[-1], JOINER)
        with self.step("backup", (*FOUNDERS, JOINER)):
            self.tool("backup", FOUNDERS[0], "--to-folder", "backup")
        self.cluster.kill(*FOUNDERS, JOINER)
        for id in (*FOUNDERS, JOINER):
            shutil.rmtree(self.folder(id).parent)
        with self.step("restore", RESTORED):
            members = [f"--member={id}={address_of(id)}" for id in RESTORED]
            self.tool("restore", RESTORED[0], "--from=backup", "--id", RESTORED[0], *members, "-y")
            self.start(*RESTORED)
            self.await_votes(RESTORED)
        self.check(RESTORED[-1])
        return self.steps

    def restart(self, id: int) -> None:
        self.read_all_groups(id)
        self.cluster.kill(id)
        self.write(snapshot_bytes(self.size) // VALUE_BYTES)
        self.start(id)
        self.read_all_groups(id)

    @contextmanager
    def step(self, name: str, ids: Iterable[int]) -> Iterator[None]:
        """Measures the `with` block, and the folders of the hosts `ids` during it."""
        before = {id: self.space(id) for id in ids}
        step = Step(name, growth=dict.fromkeys(before, 0.0))
        received = self.cluster.log().count(TRANSFER)

        def sample() -> None:
            for id, space in before.items():
                step.growth[id] = max(step.growth[id], (self.space(id) - space) / self.size)

        began = time.monotonic()
        with repeating(sample, SAMPLE_SECONDS):
            yield
        step.seconds = time.monotonic() - began
        sample()
        step.snapshots = self.cluster.log().count(TRANSFER) - received
        self.steps.append(step)
        print(f"{name}: {step.seconds:.0f} s", flush=True)

    def folder(self, id: int) -> Path:
        return self.cluster.folder / f"store-{id}/log"

    def space(self, id: int) -> int:
        host = self.cluster.running.get(id)
        return disk_space(self.folder(id), open_files(host.pid) if host else [])

    def start(self, *ids: int) -> None:
        log = snapshot_bytes(self.size)
        # The caller's LD_LIBRARY_PATH could name another build, as it does for Go's tests.
        env = {"LD_LIBRARY_PATH": str(self.build.prefix / "lib")}
        for id in ids:
            first = RESTORED[0] if id in RESTORED else FOUNDERS[0]
            arguments = (id, first, GROUPS, log, max(log // 4, 1 << 20))
            use_latin_1(self.cluster.start(id, self.build.store, *arguments, env=env))

    def tool(self, command: str, id: int, *arguments: object) -> str:
        """Runs a command of the tool `raftcore` on a host's folder, and returns its output."""
        words = (self.build.prefix / "bin/raftcore", *command.split(), self.folder(id), *arguments)
        tool = self.cluster.start("tool", *words)
        output, _ = tool.communicate(timeout=self.patience)
        if tool.returncode:
            raise MemberError(f"{tool.args!r} exited with {tool.returncode}")
        return output

    def await_votes(self, ids: Iterable[int]) -> None:
        """Waits until these hosts have the state of every group, and vote in it."""

        def votes(id: int) -> bool:
            groups = json.loads(self.tool("status", id, "--json"))["groups"]
            members = [member for group in groups for member in group["members"]]
            return sum(it["host"] == id and it["is_voter"] for it in members) == GROUPS

        for id in ids:
            self.tool("ready", id, "--wait", "--timeout", self.patience)
            self.read_all_groups(id)
            wait_until(f"host {id} to vote", partial(votes, id))

    def read_all_groups(self, id: int) -> None:
        """Waits until a host has applied all committed writes."""
        for group in range(1, GROUPS + 1):
            if "no such key" not in (answer := self.cluster[id].call(f"{group} get absent")):
                raise MemberError(f"host {id} does not answer a read of group {group}: {answer}")

    def command(self, verb: str, write: int) -> str:
        key = write % self.keys
        return f"{1 + key % GROUPS} {verb} {key:08}"

    def write(self, count: int) -> None:
        for write in range(self.written, self.written + count):
            command = f"{self.command('put', write)} {value_of(write)}"
            if (answer := self.cluster[FOUNDERS[0]].call(command)) != "ok":
                raise MemberError(f"write {write} failed: {answer}")
        self.written += count

    def check(self, *ids: int) -> None:
        """Fails unless these hosts have the last value of every key."""
        for write in range(self.written)[-self.keys :]:
            value = value_of(write)
            for id in ids:
                if self.cluster[id].call(self.command("get", write)) != value:
                    raise MemberError(f"host {id} lacks write {write}")


def missed_goals(steps: list[Step]) -> list[str]:
    missed = []
    for step in steps:
        if step.name == "restarts" and step.snapshots:
            missed.append(f"the restarts needed {step.snapshots} snapshots")
        missed += [
            f"in the {step.name}, the folder of host {id} grew by {growth:.2f} of the state"
            for id, growth in step.growth.items()
            if growth > MOST_GROWTH and id != RESTORED[0]
        ]
    return missed


def table(steps: list[Step]) -> str:
    rows = [
        ["time, s", *(number(step.seconds) for step in steps)],
        ["snapshots received", *(str(step.snapshots) for step in steps)],
    ]
    for id in (*FOUNDERS, JOINER, *RESTORED):
        label = f"growth of folder {id}" + (", the restored one" if id == RESTORED[0] else "")
        rows.append([label, *(f"{it.growth[id]:.2f}" if id in it.growth else "" for it in steps)])
    return grid(["", *(step.name for step in steps)], rows)


def page(steps: list[Step], size: int, origin: dict[str, Any], seconds: float) -> str:
    rocksdb = record.output("pkg-config", "--modversion", "rocksdb").strip()
    date = time.strftime("%Y-%m-%d")
    parts = [
        HEAD,
        "# A large state in many groups",
        prose(ORIGIN, date=date, rocksdb=rocksdb, minutes=seconds / 60, **origin),
        prose(
            METHOD,
            groups=GROUPS,
            value=VALUE_BYTES,
            size=size / GB,
            missed=snapshot_bytes(size) / (1 << 20),
            restarts=RESTARTS,
            most=MOST_GROWTH,
            sample=SAMPLE_SECONDS,
        ),
        table(steps),
    ]
    return "\n\n".join(parts) + "\n"


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    add = parser.add_argument
    add("size", nargs="?", type=float, default=LARGEST_GB, metavar="GB", help="of all groups")
    add("--prefix", type=resolved, help="an installed library and tool, instead of this tree's")
    add("--folder", type=resolved, default=builds.BUILT, help="where the data goes")
    add("--publish", action="store_true", help=f"write {PAGE.name}, if nothing fails")
    options = parser.parse_args()
    if not SMALLEST_GB <= options.size <= LARGEST_GB:
        parser.error(f"the size must be from {SMALLEST_GB} to {LARGEST_GB:g} GB")
    # The page names this tree's commit, and the file system of its folder `target`.
    if options.publish and (options.prefix or options.folder != builds.BUILT):
        parser.error("--publish takes neither --prefix nor --folder")
    return options


def build_and_enter_own_network(prefix: Path | None) -> Build:
    """Builds, and starts this script again in a network namespace, because the hosts have fixed
    ports. Only that second start returns."""
    if PROGRAM_VARIABLE not in os.environ:
        if not prefix:
            builds.install_library()
        program = builds.build_rocksdb_shards(prefix or builds.PREFIX)
        env = {**os.environ, PROGRAM_VARIABLE: str(program)}
        os.execvpe(OWN_NETWORK[0], [*OWN_NETWORK, sys.executable, *sys.argv], env)
    return Build(prefix or builds.PREFIX, Path(os.environ[PROGRAM_VARIABLE]))


def measure(build: Build, folder: Path, size: int) -> list[Step]:
    """Runs in a new folder in `folder`. Ends the processes and deletes it, whatever happens."""
    for ending in (signal.SIGTERM, signal.SIGHUP):
        signal.signal(ending, signal.default_int_handler)
    try:
        with Cluster(str(folder)) as cluster:
            steps = Shards(cluster, build, size).run()
    except (MemberError, EOFError, TimeoutError, AssertionError, KeyboardInterrupt) as error:
        raise SystemExit(f"large_shards: {str(error) or 'interrupted'}") from None
    print(f"\n{table(steps)}", flush=True)
    if missed := missed_goals(steps):
        raise SystemExit("\n".join(f"large_shards: {goal}" for goal in missed))
    return steps


def main() -> None:
    options = parse_options()
    if options.publish and (changes := record.uncommitted_sources()):
        raise SystemExit(f"large_shards: commit before you publish: {', '.join(changes)}")
    size = round(options.size * GB)
    options.folder.mkdir(parents=True, exist_ok=True)
    # Four databases with RocksDB's own overhead, the backup, and folders that miss their goal.
    if shutil.disk_usage(options.folder).free < (needed := 8 * size + 4 * GB):
        raise SystemExit(f"large_shards: {options.folder} needs {needed / GB:.1f} GB of free space")
    build = build_and_enter_own_network(options.prefix)
    if not options.publish:
        measure(build, options.folder, size)
        return
    origin, began = record.origin(), time.monotonic()
    steps = measure(build, options.folder, size)
    if changed := record.differences(origin, record.origin()):
        raise SystemExit(f"large_shards: nothing is published: the run ended with {changed}")
    PAGE.write_text(page(steps, size, origin, time.monotonic() - began))
    print(f"\nwrote {PAGE}")


if __name__ == "__main__":
    main()
