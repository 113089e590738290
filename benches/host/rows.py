"""The measurements behind the goals. `page.py` describes the method of each."""

import contextlib
import itertools
import re
import subprocess
import time
from collections.abc import Callable, Collection, Iterator, Mapping
from pathlib import Path

from builds import RELEASE
from members import WORKLOADS, Cluster, Figures, Turn, add_up, medians, take_turns, turns_of
from page import Page

OURS, DRAGONBOAT = "raftcore-groups", "dragonboat"
FLIGHT = 256
SLOW_SECONDS = 3
REST_SECONDS = 4
# How long groups are left alone before they count as resting. dragonboat quiesces a group after 20
# election timeouts.
SETTLE_SECONDS = {OURS: 3, DRAGONBOAT: 22}


class Groups(Cluster):
    """A cluster in which the members open groups on request."""

    def __init__(self, name: str, folder: Path, port: int, count: int) -> None:
        super().__init__(name, folder, port)
        self.name, self.count = name, count
        groups = f"{count:,} groups" if count > 1 else "one group"
        self.label = f"{'raftcore' if name == OURS else name}, {groups}"
        self.empty_memory = [member.memory() for member in self.members]
        self.last_use = self.began

    def start(self) -> Figures:
        self.ask(f"open {self.count}")
        opened = time.monotonic() - self.began
        self.ask("leaders 0")
        self.last_use = time.monotonic()
        return {"opened": opened, "led": self.last_use - self.began, "start cpu": self.cpu()}

    def settle(self) -> None:
        time.sleep(max(self.last_use + SETTLE_SECONDS[self.name] - time.monotonic(), 0))

    def rest(self) -> Figures:
        self.settle()
        before = [member.cpu() for member in self.members]
        time.sleep(REST_SECONDS)
        cpu = max(member.cpu() - then for member, then in zip(self.members, before, strict=True))
        empty = zip(self.members, self.empty_memory, strict=True)
        memory = max(member.memory() - then for member, then in empty)
        return {"rest cpu": 100 * cpu / REST_SECONDS, "rest memory": memory / 1000 / self.count}

    def spread(self, seconds: float) -> Figures:
        led = self.ask("leaders 0")
        ends = [round(FLIGHT * total / sum(led)) for total in itertools.accumulate(led, initial=0)]
        flights = zip(self.members, itertools.pairwise(ends), strict=True)
        found = self.measure(
            {member: f"spread {b - a} 16 {seconds}" for member, (a, b) in flights if b > a}
        )
        self.last_use = time.monotonic()
        return found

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


def ratios(figure: str, above: list[Figures], below: list[Figures]) -> list[float]:
    """Round by round, because the speed of a shared machine drifts."""
    pairs = zip(above, below, strict=True)
    return [a[figure] / b[figure] if b[figure] else float("inf") for a, b in pairs]


class Run:
    """Measures the selected rows, and adds them to a page."""

    def __init__(
        self, page: Page, rows: Collection[str], folder: Path, rounds: int, seconds: float
    ) -> None:
        self.page, self.rows, self.folder = page, set(rows), folder
        self.rounds, self.seconds = rounds, seconds
        self.ports = itertools.count(7500, 10)
        self.start_of_few: float | None = None
        self.spread_rounds: list[Figures] = []

    def steps(self, has_dragonboat: bool) -> list[Callable[[], None]]:
        """Each step starts and stops its own clusters, so the others go on if it fails."""
        of_groups = {"start", "rest", "writer", "slow", "spread", "kill"}
        steps = [
            (self.release_and_go, {"release", "go"}),
            (self.few_groups, of_groups - {"writer"}),
            (self.many_groups, {"start", "rest", "writer", "kill"}),
            (self.local_reads, {"local"}),
            (self.dragonboat, of_groups if has_dragonboat else set()),
            # It has no goal and may take long, so it is the last: an interruption costs only it.
            (self.most_groups, {"large"}),
        ]
        return [step for step, rows in steps if rows & self.rows]

    @contextlib.contextmanager
    def groups(self, name: str, count: int) -> Iterator[tuple[Groups, Figures]]:
        """A cluster whose groups have leaders, and the figures of its start."""
        with Groups(name, self.folder, next(self.ports), count) as cluster:
            yield cluster, cluster.start()

    def compare(
        self, section: str, contenders: Mapping[str, Turn], turns: int = 1
    ) -> list[list[Figures]]:
        results = take_turns(contenders, self.rounds, self.seconds, turns)
        for label, rounds in results.items():
            self.page.add(section, label, medians(rounds))
        return list(results.values())

    def release_and_go(self) -> None:
        with contextlib.ExitStack() as stack:
            ours = stack.enter_context(Cluster("raftcore", self.folder, next(self.ports)))
            if "release" in self.rows:
                self.release(ours, stack.enter_context(Cluster(RELEASE, self.folder)))
            if "go" in self.rows:
                self.go(ours, stack.enter_context(Cluster("raftcore-go", self.folder)))

    def release(self, ours: Cluster, released: Cluster) -> None:
        for title, order in WORKLOADS.items():
            both = {
                f"{title}: today": ours.turn(order),
                f"{title}: {RELEASE}": released.turn(order),
            }
            new, old = self.compare("release", both, turns_of(order))
            is_latency = order == "write 1 16"
            worse = ratios("p50", new, old) if is_latency else ratios("rate", old, new)
            self.page.score(order, worse, new)

    def go(self, rust: Cluster, go: Cluster) -> None:
        contenders = {
            "Rust": rust.turn(f"write {FLIGHT} 16"),
            "Go, asynchronous": go.turn(f"async {FLIGHT} 16"),
            "Go, 256 goroutines": go.turn(f"write {FLIGHT} 16"),
        }
        of_rust, of_go, _ = self.compare("go", contenders)
        self.page.score("go", ratios("rate", of_go, of_rust), of_go + of_rust)

    def slow(self, cluster: Groups, kinds: list[str]) -> list[Figures]:
        found = [add_up([cluster.turn(f"beside {kind}")(SLOW_SECONDS)]) for kind in kinds]
        for kind, figures in zip(kinds, found, strict=True):
            shown = {key: figures[key] for key in ("p50", "p99", "fails")}
            self.page.add("slow", f"{cluster.label}: slow {kind}", shown)
        return found

    def few_groups(self) -> None:
        with self.groups(OURS, self.page.many // 10) as (cluster, start):
            self.page.add("groups", cluster.label, start)
            self.start_of_few = start["led"]
            if "rest" in self.rows:
                self.page.add("groups", cluster.label, cluster.rest())
            if "spread" in self.rows:
                with self.groups(OURS, 1) as (lone, _):
                    both = {cluster.label: cluster.spread, lone.label: lone.spread}
                    spread, alone = self.compare("spread", both)
                self.page.score("spread", ratios("rate", spread, alone), spread + alone)
                self.spread_rounds = spread
            if "slow" in self.rows:
                cluster.settle()
                found = self.slow(cluster, ["apply", "read", "callback"])
                self.page.score("slow", [max(one["p99"] for one in found)], found)
            if "kill" in self.rows:
                cluster.settle()
                self.page.add("groups", cluster.label, cluster.kill())

    def many_groups(self) -> None:
        with self.groups(OURS, self.page.many) as (cluster, start):
            self.page.add("groups", cluster.label, start)
            self.page.score("start", [start["led"]])
            if self.start_of_few:
                self.page.score("growth", [start["led"] / self.start_of_few])
            if "rest" in self.rows:
                self.add_and_score(cluster, cluster.rest())
            if "writer" in self.rows:
                with self.groups(OURS, 1) as (lone, _):
                    cluster.settle()
                    both = {one.label: one.turn("write 1 16") for one in (cluster, lone)}
                    beside, alone = self.compare("writer", both, turns_of("write 1 16"))
                self.page.score("writer", ratios("p50", beside, alone), beside + alone)
            if "kill" in self.rows:
                cluster.settle()
                self.add_and_score(cluster, cluster.kill())

    def add_and_score(self, cluster: Groups, figures: Figures) -> None:
        self.page.add("groups", cluster.label, figures)
        for goal, value in figures.items():
            self.page.score(goal, [value])

    def most_groups(self) -> None:
        with self.groups(OURS, self.page.many * 10) as (cluster, start):
            self.page.add("groups", cluster.label, start)
            self.page.add("groups", cluster.label, cluster.rest())
            self.page.add("groups", cluster.label, cluster.kill())

    def local_reads(self) -> None:
        with self.groups(OURS, 1) as (cluster, _):
            leader = cluster.leader()
            follower = next(member for member in cluster.members if member is not leader)
            cluster.settle()
            # The linearizable reads show that packets are counted.
            for order, label in (("read", "linearizable"), ("local", "local")):
                packets, syncs = cluster.packets(), sum(cluster.ask("syncs"))
                turn = cluster.measure({follower: f"{order} 1 {self.seconds}"})
                figures = add_up([turn])
                # The warm-up makes half as many reads again.
                reads = max(1.5 * turn["calls"], 1)
                figures["packets"] = 1000 * (cluster.packets() - packets) / reads
                figures["syncs"] = sum(cluster.ask("syncs")) - syncs
                self.page.add("local", label, figures)
            for key in ("syncs", "packets"):
                self.page.score(f"local {key}", [figures[key]], [figures])

    def dragonboat(self) -> None:
        if "writer" in self.rows:
            with self.groups(DRAGONBOAT, 1) as (lone, _):
                self.compare("writer", {lone.label: lone.turn("write 1 16")})
        with self.groups(DRAGONBOAT, self.page.many // 10) as (cluster, start):
            self.page.add("groups", cluster.label, start)
            if "rest" in self.rows:
                self.page.add("groups", cluster.label, cluster.rest())
            if "writer" in self.rows:
                cluster.settle()
                self.compare("writer", {cluster.label: cluster.turn("write 1 16")})
            if "slow" in self.rows:
                self.slow(cluster, ["apply", "read"])
            # The writes also wake its groups for the kill. Each takes hundreds of milliseconds.
            if {"spread", "kill"} & self.rows:
                theirs = medians(take_turns({"": cluster.spread}, rounds=3, seconds=2)[""])
                self.page.add("spread", cluster.label, theirs)
                if ours := self.spread_rounds:
                    self.page.score("dragonboat", ratios("rate", ours, [theirs] * len(ours)), ours)
            if "kill" in self.rows:
                self.page.add("groups", cluster.label, cluster.kill())
