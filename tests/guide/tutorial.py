#!/usr/bin/env python3
"""Runs the commands of docs/src/tutorial.md in one shell, as a reader does.

Every command must succeed, and a command that ends in `# prints TEXT` must print that text. The
tutorial's first code block, which installs the package, is skipped, and target/python-env is used
in its place. The tutorial has fixed ports, so the shell runs in its own network namespace.
"""

import os
import re
import shlex
import signal
import subprocess
import sys
import tempfile
from contextlib import suppress
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "support/python"))

from processes import OWN_NETWORK, PATIENCE_SECONDS

ROOT = Path(__file__).resolve().parents[2]
PRELUDE = """\
set -eEu
trap 'echo "FAILED: $BASH_COMMAND" >&2' ERR
. target/python-env/bin/activate
expect() { [ "$2" = "$1" ] || { echo "FAILED: expected $1, got $2" >&2; exit 1; }; }
"""


def with_check(line: str) -> str:
    command, found, text = line.partition("# prints ")
    if found:
        return f'expect {shlex.quote(text)} "$({command.strip()})"'
    # Remove `|| break`, because it would hide a failure from `set -e`. The tutorial uses it so that
    # a reader's loop stops on an error.
    return line.removesuffix(" || break")


def script(page: str) -> str:
    install, *blocks = re.findall(r"(?ms)^```sh\n(.*?)^```$", page)
    if f"\n{install.strip()}\n" not in (ROOT / "README.md").read_text():
        sys.exit(f"the tutorial and README install the package differently: {install}")
    return PRELUDE + "\n".join(map(with_check, "".join(blocks).splitlines()))


def main() -> int:
    commands = script((ROOT / "docs/src/tutorial.md").read_text())
    with tempfile.TemporaryDirectory() as folder:
        shell = subprocess.Popen(
            [*OWN_NETWORK, "bash", "-c", commands],
            cwd=ROOT,
            env={**os.environ, "TMPDIR": folder, "no_proxy": "127.0.0.1"},
            stdin=subprocess.DEVNULL,
            start_new_session=True,
        )
        try:
            code = shell.wait(PATIENCE_SECONDS)
        finally:
            with suppress(ProcessLookupError):
                os.killpg(shell.pid, signal.SIGKILL)
        if code != 0:
            for log in sorted(Path(folder).glob("*/*.log")):
                print(f"---- {log.name}\n{log.read_text()}", file=sys.stderr)
            return 1
    checked = commands.count("\nexpect ")
    print(f"the tutorial's commands succeeded, and all {checked} checked outputs matched")
    return 0


if __name__ == "__main__":
    sys.exit(main())
