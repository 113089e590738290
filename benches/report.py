"""Turns the results of bench.py into tables and plots. Nothing is measured here."""

import io
from types import ModuleType
from typing import Any

from tables import grid
from workloads import METRICS

Row = dict[str, Any]


def pick(rows: list[Row], workload: str, variant: str, metric: str) -> dict[str, Row]:
    """The measurements for one line of a table, by contender."""
    return {row["contender"]: row for row in rows
            if (row["workload"], row["variant"], row["metric"]) == (workload, variant, metric)}


def number(value):
    return f"{value:.0f}" if value >= 100 else f"{value:.1f}" if value >= 1 else f"{value:.2f}"


def cell(row):
    if row is None:
        return ""
    middle, low, high = (number(row[key]) for key in ("median", "min", "max"))
    return middle if low == high else f"{middle} ({low}–{high})"


def ratio(row, base):
    """Formats a contender's result relative to the base's: the ratio of the medians, followed in
    parentheses by the median of the per-round ratios."""
    if not row or not base or not base["median"]:
        return ""
    of_medians, by_round = row["median"] / base["median"], row.get("by_round")
    return f"{of_medians:.2f} ({by_round:.2f})" if by_round else f"{of_medians:.2f}"


def lines_of(workload):
    """Returns the rows of a workload's table, each as (title, variant, metric)."""
    if workload.name in METRICS:
        return [(metric, workload.variants[0], metric) for metric in METRICS[workload.name]]
    return [(variant, variant, workload.metric) for variant in workload.variants]


def heading(workload) -> str:
    return workload.title if workload.name in METRICS else f"{workload.title}, {workload.metric}"


def table(workload, rows):
    """A table of the medians with their ranges, and each contender's time relative to that of
    the workload's base."""
    lines = [(title, pick(rows, workload.name, variant, metric))
             for title, variant, metric in lines_of(workload)]
    names = list(dict.fromkeys(name for _, found in lines for name in found))
    text = [grid(["median (range)", *names],
                 [[title, *(cell(found.get(name)) for name in names)] for title, found in lines])]
    others = [name for name in names if name != workload.base]
    if workload.base in names and others:
        ratios = []
        for title, found in lines:
            base = found.get(workload.base)
            ratios.append([title, *(ratio(found.get(name), base) for name in others)])
        text.append(grid([f"times {workload.base} (round by round)", *others], ratios))
    allocations = allocation_lines(workload, rows)
    if allocations:
        names = list(dict.fromkeys(name for _, found in allocations for name in found))
        text.append(grid(["counted", *names], [
            [title, *(number(found[name]["median"]) if name in found else "" for name in names)]
            for title, found in allocations]))
    return "\n\n".join(text)


def allocation_lines(workload, rows):
    metrics = dict.fromkeys(row["metric"] for row in rows if row["workload"] == workload.name
                            and row["metric"].startswith(("allocs_", "copied_", "in_place")))
    return [(f"{variant} {metric}", pick(rows, workload.name, variant, metric))
            for variant in workload.variants for metric in metrics]


def pyplot() -> ModuleType:
    """Returns matplotlib's pyplot, set up so that the same figure gives the same SVG."""
    import matplotlib.pyplot  # imported here, because only benches/venv has matplotlib
    matplotlib.use("svg")
    matplotlib.rcParams.update({"svg.hashsalt": "raftcore", "svg.fonttype": "none"})
    return matplotlib.pyplot


def svg(figure: Any) -> str:
    """Closes a figure of matplotlib, and returns it as SVG."""
    text = io.StringIO()
    figure.savefig(text, format="svg", bbox_inches="tight", metadata={"Date": None})
    pyplot().close(figure)
    return "".join(f"{line.rstrip()}\n" for line in text.getvalue().splitlines())


def plot(workload, rows) -> str:
    """A workload as a bar chart in SVG."""
    lines = [(title, pick(rows, workload.name, variant, metric))
             for title, variant, metric in lines_of(workload)]
    names = list(dict.fromkeys(name for _, found in lines for name in found))
    figure, axes = pyplot().subplots(figsize=(9, 4.5))
    draw_bars(axes, lines, names)
    axes.set_title(workload.title)
    axes.set_ylabel(workload.metric)
    axes.legend(fontsize="small", loc="upper left", bbox_to_anchor=(1, 1))
    return svg(figure)


def draw_bars(axes, lines, names):
    width = 0.8 / max(1, len(names))
    for at, name in enumerate(names):
        found = [(place, row[name]) for place, (_, row) in enumerate(lines) if name in row]
        places = [place + (at - (len(names) - 1) / 2) * width for place, _ in found]
        middle = [row["median"] for _, row in found]
        below = [row["median"] - row["min"] for _, row in found]
        above = [row["max"] - row["median"] for _, row in found]
        axes.bar(places, middle, width, yerr=[below, above], label=name,
                 error_kw={"elinewidth": 0.7})
    axes.set_yscale("log")
    labels = [title.replace(" ", "\n") for title, _ in lines]
    axes.set_xticks(range(len(lines)), labels, fontsize="small")
