#!/usr/bin/env python3
"""Checks the links of the guide that mdBook has built, and fixes those that point outside it.

mdBook changes the suffix of every Markdown link to .html, even if the target is outside the guide
and stays Markdown. This script restores the suffix. The relative path stays valid, because
docs/book and docs/src are at the same depth.
"""

import re
import sys
from collections.abc import Iterator
from pathlib import Path

BOOK = Path(__file__).resolve().parent.parent / "docs/book"
# Matches a relative link, and captures its path and its optional anchor.
LINK = re.compile(r'\b(href|src)="(?![a-z]+:|/)([^"#]*)(#[^"]*)?"')


def repair(page: Path) -> None:
    def replace(link: re.Match[str]) -> str:
        target = (page.parent / link[2]).resolve()
        if target.is_relative_to(BOOK) or target.suffix != ".html" or target.exists():
            return link[0]
        source = Path(link[2]).with_suffix(".md")
        if source.name == "index.md":
            source = source.with_name("README.md")
        return f'{link[1]}="{source.as_posix()}{link[3] or ""}"'

    page.write_text(LINK.sub(replace, page.read_text(encoding="utf-8")), encoding="utf-8")


def dead_links(page: Path) -> Iterator[str]:
    for _, path, anchor in LINK.findall(page.read_text(encoding="utf-8")):
        target = page.parent / path if path else page
        is_alive = target.exists()
        if is_alive and anchor[1:] and target.suffix == ".html":
            is_alive = f'id="{anchor[1:]}"' in target.read_text(encoding="utf-8")
        if not is_alive:
            yield f"{page.relative_to(BOOK)}: a link to {path}{anchor}, which does not exist"


def main() -> int:
    pages = sorted(BOOK.rglob("*.html"))
    for page in pages:
        repair(page)
    problems = [problem for page in pages for problem in dead_links(page)]
    print(*problems, f"{len(pages)} pages, {len(problems)} dead links", sep="\n")
    return 1 if problems or not pages else 0


if __name__ == "__main__":
    sys.exit(main())
