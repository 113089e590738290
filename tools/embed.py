#!/usr/bin/env python3
"""Copies code from tested source files into the Markdown pages that show it, so that the pages are
complete in any Markdown viewer.

In a Markdown page, a comment above the code block names the source file, and optionally a marked
part of that file:

    <!-- from raft-core/examples/cluster.rs:turn -->
    ```rust
    ```

In the source file, the part named `turn` lies between the lines `ANCHOR: turn` and
`ANCHOR_END: turn`.

    tools/embed.py           writes the code into all pages
    tools/embed.py --check   only says which pages differ from the code, as `tools/tidy.py` does
"""

import re
import subprocess
import sys
import textwrap
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
BLOCK = re.compile(
    r"^<!-- from (?P<path>[^\s:]+)(?::(?P<part>\w+))? -->\n"
    r"(?P<fence>```\w+\n)(?P<code>.*?)^```$", re.MULTILINE | re.DOTALL)
ANCHOR = re.compile(r"\bANCHOR(?:_END)?: \w+")


class NoSuchCode(Exception):
    """Raised if a Markdown page embeds a source file or ANCHOR section that does not exist."""


def code_of(path: str, part: str | None) -> str:
    """Returns the text of a source file, or of one marked part of it, without the ANCHOR lines."""
    file = ROOT / path
    if not file.is_file():
        raise NoSuchCode(f"{path} does not exist")
    lines = file.read_text(encoding="utf-8").splitlines()
    if part:
        marks = [number for number, line in enumerate(lines)
                 if re.search(rf"\bANCHOR(_END)?: {part}\b", line)]
        if len(marks) != 2:
            raise NoSuchCode(f"{path} has no part {part}")
        lines = lines[marks[0] + 1:marks[1]]
    code = "\n".join(line for line in lines if not ANCHOR.search(line))
    return textwrap.dedent(code).strip("\n") + "\n"


def embed(text: str) -> str:
    """Returns the page with its code blocks updated from their source files."""
    def replace(block: re.Match[str]) -> str:
        head = block[0][:block.start("code") - block.start()]
        return f"{head}{code_of(block['path'], block['part'])}```"
    return BLOCK.sub(replace, text)


def pages() -> Iterator[Path]:
    listing = subprocess.run(
        ["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"],
        cwd=ROOT, capture_output=True, text=True, check=True)
    yield from (ROOT / name for name in sorted(set(listing.stdout.splitlines()))
                if (ROOT / name).is_file())


def main() -> int:
    stale = 0
    for page in pages():
        text = page.read_text(encoding="utf-8")
        try:
            current = embed(text)
        except NoSuchCode as problem:
            print(f"{page.relative_to(ROOT)}: {problem}", file=sys.stderr)
            return 1
        if current == text:
            continue
        stale += 1
        if "--check" in sys.argv[1:]:
            print(f"{page.relative_to(ROOT)}: a code block differs from its source file: run "
                  "tools/embed.py")
        else:
            page.write_text(current, encoding="utf-8")
            print(f"wrote {page.relative_to(ROOT)}")
    return 1 if stale and "--check" in sys.argv[1:] else 0


if __name__ == "__main__":
    sys.exit(main())
