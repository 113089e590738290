#!/usr/bin/env python3
"""Finds project jargon in the repository's text that should be replaced by a standard term.

    tools/terms.py              the whole repository
    tools/terms.py raft-ffi     only the files under these paths

Files that are data (fuzz corpora, licences, released headers) are not checked.
"""

import re
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent

# Each pattern, and the standard term to use instead.
TERMS = [
    (r"\b(?:short|long) ways?\b", "fast path, general path"),
    (r"\bow(?:ed|es|ing)\b|\bowe_\w+", "pending"),
    (r"\brooms\b|\b(?:a|the|its|each|every|this|one|same|another) room\b(?! (?:for|to)\b)",
     "module, file"),
    (r"\bstor(?:y|ies)\b", "scenario, test"),
    (r"\btwins?\b", "reference model"),
    (r"\bjudg(?:e|es|ed|ing|ement)\b", "invariant check, to check"),
    (r"\bpump(?:s|ed|ing)?\b", "driver loop, to drive"),
    (r"\bmend(?:s|ed|ing)?\b", "to fix"),
    (r"\bdumb\b", "simple"),
    (r"\bthe door\b|\bat the door\b", "public API, on entry"),
    (r"\btorment\w*", "to test under faults"),
    (r"\bthe house\b", "the workspace, the project"),
    (r"\bapplicants?\b", "pending member"),
    (r"\bvitals\b", "health report"),
    (r"\bfor ever\b", "forever, permanently"),
    (r"\bstands? aside\b", "say what happens"),
    (r"\bnobody (?:comes|looks|listens|asks|notices|hears|needs|sees)\b", "say what happens"),
]
PATTERNS = [(re.compile(pattern, re.IGNORECASE), instead) for pattern, instead in TERMS]
SUFFIXES = {".rs", ".c", ".h", ".hpp", ".py", ".pyi", ".go", ".sh", ".md", ".toml", ".proto", ""}
# Paths that are not checked: third-party text, data files, and the files that must quote the
# forbidden terms.
LEFT_OUT = ("LICENSE", "Cargo.lock", "fuzz/corpus/", "tests/releases/upgrade/",
            "raft-ffi/tests/c/first_release/", "tools/terms.py", "tools/test_tidy.py")


def check_terms(name: str, text: str) -> Iterator[str]:
    """Yields a message for each use of a term that TERMS forbids."""
    if name.startswith(LEFT_OUT) or Path(name).suffix not in SUFFIXES:
        return
    # Split identifiers into words: `owed_messages`, `WhenOwed`.
    words = re.sub(r"(?<=[a-z])(?=[A-Z])|_", " ", text)
    for number, line in enumerate(words.splitlines(), 1):
        for pattern, instead in PATTERNS:
            if found := pattern.search(line):
                yield f"{name}:{number}: \"{found[0]}\": the standard term is: {instead}"


def main() -> int:
    listing = subprocess.run(["git", "ls-files", "-z", *sys.argv[1:]], cwd=ROOT, check=True,
                             capture_output=True, text=True).stdout
    count = 0
    for name in filter(None, listing.split("\0")):
        path = ROOT / name
        if path.is_symlink() or not path.is_file():
            continue
        for problem in check_terms(name, path.read_bytes().decode(errors="replace")):
            print(problem)
            count += 1
    print(f"{count} retired terms")
    return 1 if count else 0


if __name__ == "__main__":
    sys.exit(main())
