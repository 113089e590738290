"""The measurements of `benches/host/groups`. `benches/pages.py` describes the method of each."""

import contextlib
import itertools
import re
import subprocess
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path

from builds import PROGRAMS
from members import Cluster, Turn, add_up, take_turns, turns_of
from tables import Figures, Results, ratios

OURS, DRAGONBOAT = "raftcore-groups", "dragonboat"
ROWS = ["start", "rest", "writer", "spread", "slow", "kill", "local", "large"]
FLIGHT = 256
WRITER = "write 1 16"
REST_LIMIT_SECONDS = 60
# Seconds to wait before measuring idle groups. For raftcore, the wait begins when all groups report
# that they are resting (idle, not ticked). dragonboat has no such report, and quiesces a group
# after 20 election timeouts.
SETTLE_SECONDS = {OURS: 3, DRAGONBOAT: 22}


class Groups(Cluster):
    """A cluster in which the members open groups on request."""

    def __init__(self, name: str, folder: Path, port: int, count: int) -> None:
        flags = ["-groups"] if name == DRAGONBOAT else []
        super().__init__(name, folder, port, [*PROGRAMS[name], *flags])
        self.name, self.count = name, count
        groups = f"{count:,} groups" if count > 1 else "one group"
        self.label = f"{'raftcore' if name == OURS else name}, {groups}"
        self.empty_memory = [member.memory() for member in self.members]

    def start(self) -> Figures:
        self.ask(f"open {self.count}")
        opened = time.monotonic() - self.began
        self.ask("leaders 0")
        return {"opened": opened, "led": time.monotonic() - self.began, "start cpu": self.cpu()}

    def settle(self) -> Figures:
        """Waits until the groups are resting (idle, not ticked). Waiting for low CPU usage instead
        would bias the measurement of idle CPU time that follows."""
        began, found = time.monotonic(), {}
        if self.name == OURS:
            awake = max(self.ask(f"rest {REST_LIMIT_SECONDS}"))
            found = {"rested": time.monotonic() - began, "awake": awake}
        time.sleep(SETTLE_SECONDS[self.name])
        return found

    def rest(self, seconds: float) -> Figures:
        settled = self.settle()
        before = [member.cpu() for member in self.members]
        time.sleep(seconds)
        cpu = max(member.cpu() - then for member, then in zip(self.members, before, strict=True))
        empty = zip(self.members, self.empty_memory, strict=True)
        memory = max(member.memory() - then for member, then in empty)
        return settled | {
            "rest cpu": 100 * cpu / seconds,
            "rest memory": memory / 1000 / self.count,
        }

    def spread(self, seconds: float) -> Figures:
        led = self.ask("leaders 0")
        ends = [round(FLIGHT * total / sum(led)) for total in itertools.accumulate(led, initial=0)]
        flights = zip(self.members, itertools.pairwise(ends), strict=True)
        return self.measure(
            {member: f"spread {b - a} 16 {seconds}" for member, (a, b) in flights if b > a}
        )

    def kill(self) -> Figures:
        led = self.ask("leaders 0")
        victim = self.members.pop(led.index(max(led)))
        began = time.monotonic()
        victim.process.kill()
        self.ask(f"leaders {victim.number}")
        return {"kill": time.monotonic() - began}

    def packets(self) -> int:
        """How many TCP segments with data the members have sent on their open connections."""
        assert self.port
        ends = (f"{end} = :{self.port + n}" for end in ("sport", "dport") for n in (1, 2, 3))
        command = ["ss", "--tcp", "--info", "--numeric", " or ".join(ends)]
        sockets = subprocess.run(command, capture_output=True, text=True, check=True).stdout
        return sum(map(int, re.findall(r"\bdata_segs_out:(\d+)", sockets)))


class Run:
    """Runs the measurements named in `rows`. `many` is the base number of groups: some measurements
    use a tenth of that number, and some use ten times as many."""

    def __init__(
        self, rows: Collection[str], folder: Path, many: int, rounds: int, seconds: float
    ) -> None:
        self.rows, self.folder, self.many = set(rows), folder, many
        self.rounds, self.seconds = rounds, seconds
        self.slow_seconds, self.rest_seconds = 3 * seconds, 10 * seconds
        self.spread_seconds = 2 * seconds
        self.ports = itertools.count(7500, 10)
        self.results = Results(
            {
                "groups": many,
                "rounds": rounds,
                "seconds": seconds,
                "slow_seconds": self.slow_seconds,
                "rest_seconds": self.rest_seconds,
                "spread_seconds": self.spread_seconds,
                "rest_limit": REST_LIMIT_SECONDS,
                "settle": SETTLE_SECONDS[OURS],
                "settle_dragonboat": SETTLE_SECONDS[DRAGONBOAT],
            }
        )

    def steps(self, has_dragonboat: bool) -> list[Callable[[], None]]:
        """Returns the measurement functions that the selected result rows need. Each function
        starts and stops its own clusters."""
        of_groups = set(ROWS) - {"local", "large"}
        steps = [
            (self.few_groups, of_groups - {"writer"}),
            (self.many_groups, of_groups - {"spread", "slow"}),
            (self.most_groups, {"large"}),
            (self.local_reads, {"local"}),
            (self.dragonboat, of_groups if has_dragonboat else set()),
        ]
        return [step for step, rows in steps if rows & self.rows]

    @contextlib.contextmanager
    def groups(self, name: str, count: int) -> Iterator[Groups]:
        """Starts a cluster with `count` groups, and waits until every group has a leader. With
        several groups, records their startup time. Also measures the idle groups if the result row
        "rest" is selected, or if `count` exceeds `self.many`."""
        with Groups(name, self.folder, next(self.ports), count) as cluster:
            start = cluster.start()
            if count > 1:
                self.results.add("groups", cluster.label, [start])
            if count > self.many or (count > 1 and "rest" in self.rows):
                self.results.add("groups", cluster.label, [cluster.rest(self.rest_seconds)])
            yield cluster

    def compare(self, section: str, figure: str, both: Mapping[str, Turn], turns: int = 1) -> None:
        """Compares a many-group cluster with a single-group cluster. Records the many-group
        results, and their ratio to the single-group results. The single-group results themselves
        are omitted, because `benches/host/run` reports them."""
        found = take_turns(both, self.rounds, self.seconds, turns)
        (label, many), (_, lone) = found.items()
        for own, other, ratio in zip(many, lone, ratios(figure, many, lone), strict=True):
            own.update({f"{figure} of lone": ratio, "fails": own["fails"] + other["fails"]})
        self.results.add(section, label, many)

    def slow(self, cluster: Groups, kinds: list[str]) -> None:
        for kind in kinds:
            found = add_up([cluster.turn(f"beside {kind}")(self.slow_seconds)])
            shown = {key: found[key] for key in ("p50", "p99", "fails")}
            self.results.add("slow", f"{cluster.label}: slow {kind}", [shown])

    def spread(self, cluster: Groups) -> None:
        found = take_turns({"": cluster.spread}, self.rounds, self.spread_seconds)
        self.results.add("spread", cluster.label, found[""])

    def kill(self, cluster: Groups) -> None:
        self.results.add("groups", cluster.label, [cluster.kill()])

    def few_groups(self) -> None:
        with self.groups(OURS, self.many // 10) as cluster:
            if "spread" in self.rows:
                self.spread(cluster)
            if "slow" in self.rows:
                cluster.settle()
                self.slow(cluster, ["apply", "read", "callback"])
            if "kill" in self.rows:
                cluster.settle()
                self.kill(cluster)

    def many_groups(self) -> None:
        with self.groups(OURS, self.many) as cluster:
            if "writer" in self.rows:
                with self.groups(OURS, 1) as lone:
                    cluster.settle()
                    both = {it.label: it.turn(WRITER) for it in (cluster, lone)}
                    self.compare("writer", "p50", both, turns_of(WRITER))
            if "kill" in self.rows:
                cluster.settle()
                self.kill(cluster)

    def most_groups(self) -> None:
        with self.groups(OURS, self.many * 10) as cluster:
            self.kill(cluster)

    def local_reads(self) -> None:
        with self.groups(OURS, 1) as cluster:
            cluster.settle()
            leader = cluster.leader()
            follower = next(member for member in cluster.members if member is not leader)
            # Local reads should send no packets. Linearizable reads do send packets, so they show
            # that the packet counter works.
            for order, label in (("read", "linearizable"), ("local", "local")):
                packets, syncs = cluster.packets(), sum(cluster.ask("syncs"))
                turn = cluster.measure({follower: f"{order} 1 {self.seconds}"})
                figures = add_up([turn])
                # `turn["calls"]` omits the warm-up, which adds 50 % more reads. The packet count
                # includes the warm-up.
                reads = max(1.5 * turn["calls"], 1)
                figures["packets"] = 1000 * (cluster.packets() - packets) / reads
                figures["syncs"] = sum(cluster.ask("syncs")) - syncs
                self.results.add("local", f"raftcore, {label}", [figures])

    def dragonboat(self) -> None:
        with self.groups(DRAGONBOAT, self.many // 10) as cluster:
            if "writer" in self.rows:
                if "rest" not in self.rows:
                    cluster.settle()
                found = take_turns({"": cluster.turn(WRITER)}, self.rounds, self.seconds)
                self.results.add("writer", cluster.label, found[""])
            if "slow" in self.rows:
                self.slow(cluster, ["apply", "read"])
            # The "kill" measurement also needs the "spread" workload, which writes to all groups:
            # it wakes the idle groups before a member is killed.
            if {"spread", "kill"} & self.rows:
                self.spread(cluster)
            if "kill" in self.rows:
                self.kill(cluster)
