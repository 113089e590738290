"""Collects the results of the host and log benchmarks, round by round, and renders them as Markdown
tables. Also wraps the paragraphs around such tables."""

import json
import statistics
import textwrap
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import asdict, dataclass, field
from pathlib import Path

Figures = dict[str, float]
Rounds = list[Figures]

COLUMNS = {
    "rate": "calls/s",
    "write_rate": "of them writes/s",
    "cpu": "CPU a call, us",
    "baseline": "the baseline's, us",
    "of baseline": "CPU / the baseline's",
    "workers": "kernel workers, us",
    "p50": "median, ms",
    "p99": "99 %, ms",
    "read_n": "reads",
    "read_p50": "read: median, ms",
    "read_p99": "read: 99 %, ms",
    "read_p999": "read: 99.9 %, ms",
    "write_n": "writes",
    "write_p50": "write: median, ms",
    "write_p99": "write: 99 %, ms",
    "write_p999": "write: 99.9 %, ms",
    "moved": "another member leads at the end",
    "kills": "kills",
    "failover": "mean, s",
    "failover p50": "median, s",
    "failover p90": "nine of ten within, s",
    "failover min": "fastest, s",
    "failover max": "slowest, s",
    "p50 of lone": "median / that of a lone group",
    "opened": "open, s",
    "led": "all have leaders, s",
    "start cpu": "CPU until then, s",
    "rested": "then all rest, s",
    "awake": "groups still awake",
    "rest cpu": "at rest, % of a core",
    "rest memory": "KB a group",
    "kill": "leaders after a kill, s",
    "packets": "packets for 1,000 reads",
    "syncs": "syncs",
    "fails": "failed calls",
    "cpu_ns_per_entry": "CPU an entry, ns",
    "p50_us": "median, us",
    "p99_us": "99 %, us",
    "mean_us": "mean, us",
    "ratio": "median / the floor's",
    "fast_ratio": "fastest tenth / the floor's",
    "open_ms": "time, ms",
    "cpu_ms": "CPU, ms",
    "peak_mb": "peak memory, MB",
}
SHOWN_WITH_RANGE = {"rate", "p50", "p99", "p50 of lone", "p50_us", "ratio"}
SHOWN_WITH_RANGE |= {"read_p99", "write_p99", "read_p999", "write_p999", "of baseline"}
SUMMED = {"fails", "moved"}
HIDDEN_IF_ZERO = {"fails", "awake", "workers", "moved"}


@dataclass
class Results:
    """The results of a benchmark. For each table row, it keeps the measurements of all rounds."""

    settings: dict[str, float]
    tables: dict[str, dict[str, Rounds]] = field(default_factory=dict)

    def add(self, section: str, label: str, rounds: Rounds) -> None:
        """Adds the measurements in `rounds` to the row `label` of the table `section`."""
        line = self.tables.setdefault(section, {}).setdefault(label, [{} for _ in rounds])
        for figures, more in zip(line, rounds, strict=True):
            figures.update(more)

    def show(self, section: str) -> None:
        print(f"\n{section}\n\n{table(self.tables[section])}", flush=True)

    def finish(self, path: Path | None) -> None:
        """Saves the results, or exits with an error if any raftcore call failed. Failed calls of
        other libraries are saved as part of the results."""
        for section, lines in self.tables.items():
            for label, rounds in lines.items():
                if label.startswith("raftcore") and medians(rounds).get("fails"):
                    raise SystemExit(f"{section}: calls failed: {label}")
        if path:
            path.write_text(json.dumps(asdict(self)))


def medians(rounds: Rounds) -> Figures:
    """Returns the median of each metric over all rounds. Failed calls and changes of the leader
    are summed instead."""
    return {
        key: (sum if key in SUMMED else statistics.median)([one[key] for one in rounds])
        for key in rounds[0]
    }


def ratios(figure: str, above: Rounds, below: Rounds) -> list[float]:
    """Returns `above` divided by `below` for the metric `figure`, one ratio per round. Rounds are
    compared separately because a shared machine's speed drifts."""
    pairs = zip(above, below, strict=True)
    return [a[figure] / b[figure] if b[figure] else float("inf") for a, b in pairs]


def number(value: float) -> str:
    return f"{value:,.0f}" if value >= 100 or value == 0 else f"{round(value, 4):.3g}"


def with_range(values: Sequence[float]) -> str:
    middle, low, high = (number(of(values)) for of in (statistics.median, min, max))
    return middle if low == high else f"{middle} ({low}\N{EN DASH}{high})"


def prose(text: str, /, **settings: object) -> str:
    wrapper = textwrap.TextWrapper(100, break_on_hyphens=False, break_long_words=False)
    paragraphs = text.format(**settings).split("\n\n")
    return "\n\n".join(wrapper.fill(" ".join(one.split())) for one in paragraphs)


def series(items: Sequence[str]) -> str:
    return " and ".join(items) if len(items) < 3 else f"{', '.join(items[:-1])}, and {items[-1]}"


def grid(head: Sequence[str], rows: Iterable[Sequence[str]]) -> str:
    lines = ["| " + " | ".join(cells) + " |" for cells in (head, *rows)]
    return "\n".join([lines[0], "|---" * len(head) + "|", *lines[1:]])


def cell(key: str, rounds: Rounds) -> str:
    if key not in rounds[0]:
        return ""
    if key in SHOWN_WITH_RANGE:
        return with_range([one[key] for one in rounds])
    return number(medians(rounds)[key])


def table(lines: Mapping[str, Rounds]) -> str:
    present = {
        key
        for rounds in lines.values()
        for key, value in medians(rounds).items()
        if value or key not in HIDDEN_IF_ZERO
    }
    keys = [key for key in COLUMNS if key in present]
    rows = [[label, *(cell(key, rounds) for key in keys)] for label, rounds in lines.items()]
    return grid(["", *(COLUMNS[key] for key in keys)], rows)
