"""Prints a C call for every exported function, with 0 for each argument except the error output.
panics.c injects a panic into each call."""

import re
from pathlib import Path

ROOT = Path(__file__).resolve().parents[4]
HEADERS = "".join(path.read_text() for path in sorted((ROOT / "include").glob("*.h")))
HEADER = re.sub(r"/\*.*?\*/|//[^\n]*", "", HEADERS, flags=re.DOTALL)

for name in (ROOT / "raft-ffi/exports.txt").read_text().split():
    found = re.search(rf"^([\w ]+[ *]){name}\(([^;]*)\);", HEADER, re.MULTILINE)
    result, arguments = found[1], [] if found[2].strip() == "void" else found[2].split(",")
    zeros = ["0"] * len(arguments)
    if arguments and "raftcore_error *" in arguments[-1]:
        zeros[-1] = "&error"
    kind = "FAILS" if zeros[-1:] == ["&error"] else "RETURNS"
    print(f"{kind}({name}({', '.join(zeros)}))")
    if kind == "FAILS" and "raftcore_status" not in result:
        raise SystemExit(f"{name} takes a raftcore_error, but does not return raftcore_status")
