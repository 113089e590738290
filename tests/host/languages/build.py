"""Builds each language's driver (the program that runs the test scripts) against this repository's
library and Python package."""

import shlex
import subprocess
from pathlib import Path

import built

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
OUT = ROOT / "target/languages"

FORMS = {
    "rust": ("blocking", "future"),
    "c": ("blocking", "callback"),
    "cpp": ("blocking", "future"),
    "go": ("blocking", "async"),
    "python": ("blocking", "asyncio"),
}
"""The call styles, such as blocking or callback, that each language's driver supports."""

STRICT = "-Wall -Wextra -Wpedantic -Wshadow -Werror -Iinclude"
LIBRARY = shlex.join([*built.LIBRARY, "-pthread"])
COMMANDS = {
    # `--workspace` reuses the dependencies that `cargo test` has already compiled.
    "rust": "cargo build --locked --quiet --workspace --example script-driver "
    '&& cp target/debug/examples/script-driver "$1"',
    "c": f"cc -std=c23 -D_POSIX_C_SOURCE=200809L {STRICT} tests/host/languages/drivers/driver.c "
    f'{LIBRARY} -o "$1"',
    "cpp": f'c++ -std=c++23 {STRICT} tests/host/languages/drivers/driver.cpp {LIBRARY} -o "$1"',
    "go": 'eval "$(bindings/go/run env)" && cd tests/host/languages/drivers/go && '
    'test -z "$(gofmt -l .)" && go vet . && go build -tags raftcore_static -o "$1" .',
}


def build(language: str) -> list[str]:
    """Builds the program that runs the test scripts in `language`, and returns its command line."""
    if language == "python":
        return [str(ROOT / "target/python-env/bin/python"), str(HERE / "drivers/driver.py")]
    program = OUT / language
    OUT.mkdir(parents=True, exist_ok=True)
    # Force a relink: Go does not notice when the library has changed.
    program.unlink(missing_ok=True)
    subprocess.run(["bash", "-c", COMMANDS[language], "-", program], cwd=ROOT, check=True)
    return [str(program)]
