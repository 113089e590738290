"""Replays the commands of a simulation in two new processes, and compares the outcomes.

All members of a simulation share one hash seed and one wall clock, so they agree even if `apply`
wrongly depends on either. The two replay processes have different hash seeds and different clocks.
Their outcomes therefore differ if `apply` depends on the iteration order of a temporary set, or on
the clock, even rounded to whole seconds.
"""

import ast
import contextlib
import functools
import importlib
import json
import os
import subprocess
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextvars import Context
from typing import Any

from .._errors import Rejected
from .._host.native import At, _decode
from .._host.state_machine import StateMachine
from ._states import describe, describe_state

History = list[tuple[int, float, int, bytes | None, int]]
"""The commands applied in a simulation, each as (`at.index`, time, term, encoded command, state
machine version). The encoded command is None for a call of `on_deadline`."""

_IN_REPLAY = "RAFTCORE_IN_REPLAY"
_CLOCK_SHIFT_SECONDS = 1_000_000_007
_TIMEOUT_SECONDS = 600


class NotReplayed(Exception):
    """A replay process failed. The message is its standard error output."""


def first_difference(
    machine: object, digest: object, history: History, seed: int
) -> tuple[int, str] | None:
    """Replay `history` in two processes. Return the `at.index` of the first command after which
    they differ, and a description. Return None if they agree, or if no replay is possible."""
    name = _name(machine)
    if not history or name is None or _IN_REPLAY in os.environ:
        return None
    # The two new processes import the caller's `digest` function by name, and use it to compare
    # states. Some functions, such as lambdas, cannot be imported, and `_name` returns None for
    # them. In that case, only the results of the commands are compared.
    task = (name, digest and _name(digest), digest is None, history)
    with ThreadPoolExecutor(2) as pool:
        first, second = pool.map(functools.partial(_run, task, seed), (0, 1))
    for (index, command, *ours), (_, _, *theirs) in zip(first, second, strict=True):
        lines = [
            f"\n  {what} in one: {one[:200]}\n  {what} in the other: {other[:200]}"
            for what, one, other in zip(("result", "state"), ours, theirs, strict=True)
            if one != other
        ]
        if not lines:
            continue
        report = (
            f"two processes differ after command {index}\n  command: {command[:200]}"
            f"{''.join(lines)}\n  They have different hash seeds and clocks: `apply` must not "
            "depend on the order of a set, on `hash`, or on the time."
        )
        if ours[0] == theirs[0]:
            # The results agree, so the cause may be in `save` and not in `apply`.
            report += (
                "\n  If these states are equal and only saved differently, give the simulation a "
                "digest."
            )
        return index, report
    return None


def _name(value: Any) -> tuple[str, str] | None:
    """Return the module name and qualified name by which another process can import a class or
    function, or None if it is not importable."""
    name = (getattr(value, "__module__", "__main__"), getattr(value, "__qualname__", "<"))
    return None if name[0] == "__main__" or "<" in name[1] else name


def _run(task: tuple[Any, ...], seed: int, number: int) -> list[list[Any]]:
    start = f"import sys; sys.path[:] = {sys.path!r}; from {__name__} import main; main()"
    hash_seed = str((2 * seed + number) % 2**32)
    environment = {**os.environ, _IN_REPLAY: "1", "PYTHONHASHSEED": hash_seed}
    done = subprocess.run(
        [sys.executable, "-c", start],
        input=ascii((*task, number * _CLOCK_SHIFT_SECONDS)).encode(),
        env=environment,
        capture_output=True,
        timeout=_TIMEOUT_SECONDS,
        check=False,
    )
    if done.returncode != 0:
        raise NotReplayed(done.stderr.decode(errors="replace"))
    rows: list[list[Any]] = json.loads(done.stdout.splitlines()[-1])
    return rows


def _load(name: tuple[str, str]) -> Any:
    return functools.reduce(getattr, name[1].split("."), importlib.import_module(name[0]))


def _apply(machine: StateMachine, data: bytes | None, at: At) -> tuple[str, str]:
    """Apply a command, and return descriptions of the command and its result."""
    if data is None:
        machine._raftcore_on_deadline(at)
        return "on_deadline", ""
    command = _decode(data, codec=machine._raftcore_codec)
    shown = describe(command)
    try:
        return shown, describe(machine._raftcore_apply(command, at))
    except Rejected as rejection:
        return shown, f"rejected: {describe(rejection.reason)}"


def main() -> None:
    """Replay the commands given on standard input, and print the result and state after each
    command."""
    name, digest_name, is_saved_compared, history, shift = ast.literal_eval(sys.stdin.read())
    # Patch the clock before importing the application's module, so that its `from time import time`
    # gets the patched function.
    seconds, nanoseconds = time.time, time.time_ns
    time.time, time.time_ns = lambda: seconds() + shift, lambda: nanoseconds() + shift * 10**9
    rows: list[tuple[int, str, str, str]] = []
    with contextlib.redirect_stdout(sys.stderr):
        machine = Context().run(_load(name))
        digest: Callable[[Any], object] | None = digest_name and _load(digest_name)
        Context().run(machine.persisted)
        is_compared = digest or is_saved_compared
        in_force = 1
        # As on a real host, each state machine call begins with an empty `contextvars` context.
        for index, when, term, data, version in history:
            if version > in_force:
                Context().run(machine._raftcore_on_version, in_force := version)
            command, result = Context().run(_apply, machine, data, At(index, when, term))
            if is_saved_compared:
                # As on a host, a durable state machine persists before it is saved.
                Context().run(machine.persist, b"replay")
            state = Context().run(describe_state, machine, digest) if is_compared else ""
            rows.append((index, command, result, state))
    print("\n" + json.dumps(rows))
