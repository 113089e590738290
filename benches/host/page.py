"""The goals of the host with many groups, their verdicts, and the page that shows the results."""

import statistics
import textwrap
from collections.abc import Sequence
from dataclasses import dataclass, field

from builds import RELEASE
from members import Figures


@dataclass(frozen=True)
class Goal:
    """A figure and its bound. In the text, {many} and {few} are numbers of groups."""

    text: str
    bound: float
    is_minimum: bool = False

    def is_met(self, value: float) -> bool:
        return value >= self.bound if self.is_minimum else value <= self.bound


GOALS = {
    "slow": Goal("a write while another group runs a slow callback: 99 %, ms", 20),
    "rest cpu": Goal("{many} groups at rest: % of a core", 1),
    "rest memory": Goal("{many} groups at rest: KB a group", 8),
    "start": Goal("from the first start until {many} groups have leaders: s", 5),
    "growth": Goal("the same, divided by the time for {few} groups", 15),
    "writer": Goal("one writer beside {many} resting groups: latency / that of a lone group", 1.2),
    "dragonboat": Goal("256 writes in flight over {few} groups: rate / dragonboat's", 10, True),
    "spread": Goal("the same: rate / that in one group", 1 / 3, True),
    "kill": Goal("from `kill -9` of a process until {many} groups have leaders: s", 3),
    "write 1 16": Goal(f"one group, one writer: latency / that of {RELEASE}", 1.15),
    "write 256 16": Goal(f"one group, 256 writes of 16 bytes: time / that of {RELEASE}", 1.15),
    "write 256 1024": Goal(f"one group, 256 writes of 1 KiB: time / that of {RELEASE}", 1.15),
    "read 256": Goal(f"one group, 256 reads: time / that of {RELEASE}", 1.15),
    "local syncs": Goal("local reads: syncs", 0),
    "local packets": Goal("local reads: packets for 1,000 reads, heartbeats included", 10),
    "go": Goal("Go, 256 asynchronous writes in flight: rate / Rust's", 2 / 3, True),
}

COLUMNS = {
    "rate": "calls/s",
    "cpu": "CPU a call, us",
    "p50": "median, ms",
    "p99": "99 %, ms",
    "fails": "failed calls",
    "opened": "open, s",
    "led": "all have leaders, s",
    "start cpu": "CPU until then, s",
    "rest cpu": "at rest, % of a core",
    "rest memory": "KB a group",
    "kill": "leaders after a kill, s",
    "packets": "packets for 1,000 reads",
    "syncs": "syncs",
}

# The title and the method of each table.
SECTIONS = {
    "groups": (
        "Start, rest and kill",
        """One measurement each. The clock starts before the processes, on empty folders. It stops
        when every process knows a leader of every group. raftcore's first start includes its wait
        of 2.5 election timeouts, so the CPU time (of all three processes) shows the growth better.
        The figures at rest are those of the most expensive process: its CPU time during 4 s, and
        the growth of its resident memory since before it opened the groups. A KB is 1,000 bytes.
        Then the process that leads most groups is killed, and the clock stops when both survivors
        know a live leader of every group. raftcore's groups are at rest before the kill. Those of
        dragonboat are woken by writes, because its quiesced groups do not notice a dead leader.""",
    ),
    "slow": (
        "Writes beside a slow callback",
        """Group 2 sleeps for 3 s in `apply` (on all members), in a read, or in the callback of a
        write. Meanwhile the same process writes to group 1, which it leads, every 2 ms. It does not
        wait for answers, and a latency counts from the time at which the write was due. The goal
        takes the worst of the three. dragonboat has no callbacks of writes.""",
    ),
    "writer": (
        "One writer beside resting groups",
        "One write of 16 bytes at a time, on the leader of group 1.",
    ),
    "spread": (
        "256 writes in flight over many groups",
        """Each process writes 16 bytes to the groups that it leads, and has their share of the 256
        callers. A caller moves to the next group after each write, so writes rarely share an entry.
        The latencies are those of the slowest process. dragonboat has 3 rounds of 2 s.""",
    ),
    "release": (
        f"One group, beside the release {RELEASE}",
        """The workloads of [RESULTS-host.md](RESULTS-host.md), with `examples/host/load.rs` of each
        commit and the same compiler. "Time" in the goals is the inverse of the rate.""",
    ),
    "local": (
        "Local reads",
        """One read at a time on a follower, so that reads cannot share messages. Syncs and TCP
        packets with data are those of all three processes, which also exchange heartbeats.""",
    ),
    "go": (
        "Go beside Rust",
        """256 writes of 16 bytes in flight in one group. The asynchronous caller is one goroutine
        that waits for its oldest `Pending` and then starts the next write.""",
    ),
}

METHOD = """Three processes on the loopback, with groups of three and a counter as state machine. A
write is acknowledged when a quorum has synced it. raftcore has its default options: the election
timeout is 1 s. dragonboat v4 has the same timeout, quiescence, and its default log Pebble: Tan
allocates 64 MiB for each group.

Clusters that are compared take turns, each after a warm-up of half its turn. The tables have the
medians of the rounds. A ratio is the median of the ratios round by round, with their range.
dragonboat runs alone, because its idle groups would take their CPU time; that
ratio uses its median. CPU time for a call is that of all three processes. A goal is missed if a
call of raftcore failed."""


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 or value == 0 else f"{value:.3g}"


def grid(head: Sequence[str], rows: Sequence[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]])


def paragraphs(text: str) -> list[str]:
    wrapper = textwrap.TextWrapper(100, break_on_hyphens=False, break_long_words=False)
    return [wrapper.fill(" ".join(one.split())) for one in text.split("\n\n")]


@dataclass
class Page:
    """What has been measured so far."""

    many: int
    values: dict[str, list[float]] = field(default_factory=dict)
    has_failed_calls: set[str] = field(default_factory=set)
    tables: dict[str, dict[str, Figures]] = field(default_factory=dict)
    errors: list[str] = field(default_factory=list)

    def add(self, section: str, label: str, figures: Figures) -> None:
        """Adds figures to a line of a table."""
        shown = {key: value for key, value in figures.items() if key in COLUMNS}
        if not shown.get("fails"):
            shown.pop("fails", None)
        self.tables.setdefault(section, {}).setdefault(label, {}).update(shown)
        text = "; ".join(f"{COLUMNS[key]}: {number(value)}" for key, value in shown.items())
        print(f"{section}, {label}: {text}", flush=True)

    def score(self, goal: str, values: list[float], rounds: Sequence[Figures] = ()) -> None:
        """Notes the values for a goal, and whether a call failed in the rounds behind them."""
        self.values[goal] = values
        if any(one["fails"] for one in rounds):
            self.has_failed_calls.add(goal)

    def verdict(self, goal: str) -> str:
        if goal not in self.values:
            return "not measured"
        if goal in self.has_failed_calls:
            return "**missed**: calls failed"
        return "met" if GOALS[goal].is_met(statistics.median(self.values[goal])) else "**missed**"

    def goals(self) -> str:
        rows = []
        for key, goal in GOALS.items():
            values = self.values.get(key, [])
            measured = number(statistics.median(values)) if values else ""
            if len(values) > 1:
                measured += f" ({number(min(values))} to {number(max(values))})"
            text = goal.text.format(many=f"{self.many:,}", few=f"{self.many // 10:,}")
            bound = f"{'at least' if goal.is_minimum else 'at most'} {number(goal.bound)}"
            rows.append([text, bound, measured, self.verdict(key)])
        return grid(["figure", "goal", "measured", "verdict"], rows)

    def table(self, section: str) -> str:
        lines = self.tables.get(section)
        if not lines:
            return "Not measured."
        keys = [key for key in COLUMNS if any(key in figures for figures in lines.values())]
        rows = [
            [label, *(number(figures[key]) if key in figures else "" for key in keys)]
            for label, figures in lines.items()
        ]
        return grid(["", *(COLUMNS[key] for key in keys)], rows)

    def text(self, settings: str) -> str:
        parts = ["# The host with many groups and slow callbacks", *paragraphs(settings)]
        parts += ["## Goals", self.goals()]
        for error in self.errors:
            parts += paragraphs(f"**A measurement failed.** {error}")
        parts += ["## Method", *paragraphs(METHOD)]
        for section, (title, method) in SECTIONS.items():
            parts += [f"## {title}", *paragraphs(method), self.table(section)]
        return "\n\n".join(parts) + "\n"
