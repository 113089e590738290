#!/usr/bin/env python3
"""Writes all published results from one run of `make bench`: the pages benches/RESULTS*.md, the
plots in docs/src/plots, the tables in docs/src/performance.md, and README's picture and sentences.
This script measures nothing, so it can be rerun after the wording in pages.py or headline.py
changes. `make bench-publish` calls it.

    benches/publish.py [RUN]                  RUN is a file in target/bench-runs (default: newest)
    benches/publish.py RUN --draft FOLDER     write to FOLDER, even if RUN must not be published
"""

import argparse
import re
from pathlib import Path

import headline
import pages
import record
import report
from record import ROOT, Run
from workloads import WORKLOADS

OVERVIEW = "docs/src/performance.md"
PLOTS = ["W1", "W2", "W8"]
MARKS = re.compile(r"(<!-- bench -->\n).*?(<!-- end of bench -->\n)", re.DOTALL)


def filled(name: str, generated: str) -> str:
    """Returns the text of a page, with `generated` between its bench markers."""
    text, count = MARKS.subn(
        lambda found: found[1] + generated + found[2], (ROOT / name).read_text()
    )
    if count != 1:
        raise SystemExit(f"publish: {name} needs exactly one pair of bench markers")
    return text


def texts(run: Run) -> dict[str, str]:
    """Returns the new text of each page that has benchmark results, by path."""
    parts = {"README.md": headline.text(run), OVERVIEW: pages.overview(run)}
    return {
        **{name: filled(name, generated) for name, generated in parts.items()},
        **{f"benches/{name}": text for name, text in pages.every(run)},
    }


def plots(run: Run) -> dict[str, str]:
    rows = run["parts"]["core"]["results"]["rows"]
    return {headline.PICTURE: headline.picture(run)} | {
        f"docs/src/plots/{workload.name}.svg": report.plot(workload, rows)
        for workload in WORKLOADS
        if workload.name in PLOTS
    }


def objections(run: Run, is_draft: bool) -> list[str]:
    if is_draft:
        return [f"the part {name} is missing" for name in record.PARTS if name not in run["parts"]]
    found = record.objections(run)
    if changes := record.uncommitted_sources():
        found.append(f"the working tree has uncommitted changes of sources: {', '.join(changes)}")
    return found


def main() -> None:
    parser = argparse.ArgumentParser(
        description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter
    )
    parser.add_argument("run", nargs="?", type=Path)
    parser.add_argument("--draft", type=Path, metavar="FOLDER")
    options = parser.parse_args()
    if options.draft and options.draft.resolve() == ROOT:
        parser.error("--draft must name a folder other than the repository's root")
    path = options.run or record.latest()
    run = record.load(path)
    if found := objections(run, is_draft=bool(options.draft)):
        raise SystemExit(
            "\n  ".join([f"publish: {path.name} cannot be published; nothing was written:", *found])
        )
    for name, text in {**texts(run), **plots(run)}.items():
        target = (options.draft or ROOT) / name
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text)
        print(f"wrote {target}")
    print(f"All files were generated from {path.name}, commit {run['origin']['commit'][:7]}.")


if __name__ == "__main__":
    main()
