"""README's picture of the host's speed, and the sentences below it. Nothing is measured here.

raftcore is compared with the best peer of the same language, each with its best form of calls. A
library is called ahead only if the range of its rounds does not overlap the other side's."""

from collections.abc import Callable, Iterator, Sequence
from fnmatch import fnmatch
from statistics import median
from typing import Any, NamedTuple

import pages
import report
from record import Run
from tables import Rounds, number, prose, series

OURS = "raftcore"
PICTURE = "docs/src/plots/host.svg"
TEXT = """This is the host beside the best other library in C and in Go, in three processes on one
machine that sync every write; each has its fastest calls and options, and the peers also get a
batcher for writes ([conditions](docs/src/performance.md)). libraft is cowsql raft, formerly
canonical/raft. "Ahead" means that the ranges of the rounds do not overlap. {verdicts}"""
# For each language: its libraries, each with a pattern for the names of its contenders.
LIBRARIES = {
    "C": {OURS: "raftcore-c*", "libraft": "libraft*"},
    "Go": {OURS: "raftcore-go*", "dragonboat": "dragonboat*", "hashicorp/raft": "hashicorp*"},
}
CORES = {
    "C": {OURS: "raftcore-c", "libraft": "c-raft*"},
    "Go": {
        OURS: "raftcore-go-coalesce",
        "etcd's raft 3.6": "etcd-raft-3.6",
        "etcd's raft 3.7": "etcd-raft",
    },
}


class Subject(NamedTuple):
    """One panel of the picture."""

    title: str
    phrase: str
    """What completes the words "is ahead"."""
    unit: str
    table: str
    metric: str
    best: Callable[..., Any]
    """`min` or `max`."""


# The title and phrase for each column of the guide's table, which defines what is measured.
WORDS = [
    ("One writer: latency", "with one writer"),
    ("256 writers", "with many writers"),
    ("256 readers, linearizable", "in reads"),
    ("Mean failover after kill -9 of the leader", "in failover"),
]
SUBJECTS = [
    Subject(title, phrase, *column[1:])
    for (title, phrase), column in zip(WORDS, pages.HOST_COLUMNS, strict=True)
]


class Pair(NamedTuple):
    """raftcore's figure in one language, and that of the best peer there."""

    language: str
    ours: float
    peer: str
    theirs: float
    is_ahead: bool
    is_behind: bool
    """If neither is true, the ranges of the rounds overlap."""


Values = Sequence[float]
"""A contender's figure in each round."""


def beats(values: Values, others: Sequence[Values], best: Callable[..., Any]) -> bool:
    """Whether each of the `values` is better than every round of all `others`."""
    their_best = best(best(rounds) for rounds in others)
    return all(best(value, their_best) != their_best for value in values)


def pairs(
    rows: dict[str, Values], languages: dict[str, dict[str, str]], best: Callable[..., Any]
) -> Iterator[Pair]:
    """Yields a pair for each language in which a peer was measured. Each side is represented by its
    row with the best median, and is ahead if that row beats all rows of the other side."""
    for language, libraries in languages.items():
        found = [
            (library, values)
            for library, pattern in libraries.items()
            for name, values in rows.items()
            if fnmatch(name, pattern)
        ]
        own = [values for library, values in found if library == OURS]
        peers = [(library, values) for library, values in found if library != OURS]
        if own and peers:
            ours = best(own, key=median)
            peer, theirs = best(peers, key=lambda row: median(row[1]))
            is_ahead = beats(ours, [values for _, values in peers], best)
            is_behind = beats(theirs, own, best)
            yield Pair(language, median(ours), peer, median(theirs), is_ahead, is_behind)


def values_of(rounds: Rounds, metric: str) -> Values:
    """A row of failover has one summary of all kills, so its range is that of the kills."""
    keys = (f"{metric} min", metric, f"{metric} max")
    return [one[key] for one in rounds for key in keys if key in one]


def of_host(run: Run, subject: Subject) -> list[Pair]:
    lines = run["parts"]["host"]["results"]["tables"][subject.table]
    rows = {name: values_of(rounds, subject.metric) for name, rounds in lines.items()}
    return list(pairs(rows, LIBRARIES, subject.best))


def of_core(run: Run) -> list[Pair]:
    """Compares the CPU time for a single entry."""
    rows = report.pick(run["parts"]["core"]["results"]["rows"], "W1", "batch=1", "cpu_ns_per_entry")
    return list(pairs({name: row["rounds"] for name, row in rows.items()}, CORES, min))


def where(subject: Subject, found: list[Pair]) -> list[str]:
    """Returns the phrase for a subject in the languages of `found`, unless there are none."""
    if len(found) == len(LIBRARIES):
        return [subject.phrase]
    return [f"{subject.phrase} in {series([pair.language for pair in found])}"] if found else []


def text(run: Run) -> str:
    """Returns the text between the benchmark markers in README.md."""
    ahead, level, behind = [], [], []
    for subject in SUBJECTS:
        found = of_host(run, subject)
        ahead += where(subject, [pair for pair in found if pair.is_ahead])
        level += where(subject, [pair for pair in found if not (pair.is_ahead or pair.is_behind)])
        behind += [
            f"{pair.peer} is ahead {subject.phrase} in {pair.language}"
            for pair in found
            if pair.is_behind
        ]
    if cores := [f"{pair.peer} in {pair.language}" for pair in of_core(run) if pair.is_behind]:
        behind.append(f"our core takes more CPU time for a single entry than {series(cores)}")
    verdicts = [
        f"raftcore is ahead {series(ahead)}." if ahead else "raftcore is nowhere ahead.",
        f"The ranges overlap {series(level)}." if level else "",
        f"But {series(behind)}." if behind else "No peer is ahead in any of these.",
    ]
    sentences = prose(TEXT, verdicts=" ".join(verdicts))
    return f"![The host beside the best other library]({PICTURE})\n\n{sentences}\n"


def picture(run: Run) -> str:
    """Returns the picture as SVG."""
    figure, panels = report.pyplot().subplots(2, 2, figsize=(10, 4), layout="constrained")
    for axes, subject in zip(panels.flat, SUBJECTS, strict=True):
        draw(axes, subject, of_host(run, subject))
    return report.svg(figure)


def draw(axes: Any, subject: Subject, found: list[Pair]) -> None:
    places, names = [], []
    by_language = {pair.language: pair for pair in found}
    for row, language in enumerate(LIBRARIES):
        own_places = [2.5 * row, 2.5 * row + 1]
        if not (pair := by_language.get(language)):
            axes.text(0, 2.5 * row + 0.5, f"  {language}: no other library to compare", va="center")
            continue
        figures = [pair.ours, pair.theirs]
        bars = axes.barh(own_places, figures, color=["#1f6feb", "#a0a8b0"])
        axes.bar_label(bars, [f"{number(figure)} {subject.unit}" for figure in figures], padding=4)
        places += own_places
        names += [f"{language}: {OURS}", f"{language}: {pair.peer}"]
    better = "less" if subject.best is min else "more"
    axes.set_title(f"{subject.title} ({better} is better)", loc="left", size=10, weight="bold")
    axes.set_yticks(places, names)
    axes.set_ylim(2.5 * len(LIBRARIES) - 0.8, -0.7)
    axes.set_xticks([])
    axes.margins(x=0.45)
    axes.tick_params(length=0)
    axes.spines[["top", "right", "bottom"]].set_visible(False)
