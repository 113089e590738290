"""Runs a decoded object's `__post_init__` or validator again, to recreate the attributes that it
sets.

These functions, called hooks here, often check the value too. A check can pass when the value is
stored and fail later, for example if it reads the clock. This module ignores such a failure where
it can, so that stored values stay readable. But the exception also skips the rest of the hook. If
that may leave an attribute missing, decoding fails.
"""

from __future__ import annotations

import dis
from collections.abc import Callable, Collection, Iterator
from types import CodeType, FunctionType, TracebackType
from typing import Any

from .parts import other_attributes

_SETTERS = ("setattr", "__setattr__", "force_setattr")


class Unmade(TypeError):
    """Raised when a `__post_init__` or validator fails during decoding, and so leaves one of its
    attributes unset. The decoded object would be missing an attribute that the same object has on
    other members."""


def run_again(hook: Callable[..., object], value: Any, *rest: Any, stored: Collection[str]) -> None:
    """Call `hook`, a `__post_init__` or validator, on the decoded `value`. `stored` names the
    attributes that the encoded data already supplied. If the hook raises, inspect its bytecode to
    see which attributes it had yet to set. Ignore the exception if all of them are in `stored`.
    Otherwise the object may be incomplete, so raise `Unmade`."""
    try:
        hook(value, *rest)
    except Exception as error:
        if unmade := set(_skipped(value, error.__traceback__)).difference(stored):
            raise Unmade(
                f"validating a decoded {value.__class__.__qualname__} failed before setting "
                f"`{min(unmade)}`: {error}. Set the attributes first, and validate afterwards"
            ) from error


def assigned_by(hook: Any, kind: type) -> frozenset[str]:
    """Return the attributes that `hook` (such as `__post_init__`) assigns, directly or through
    other methods of its class."""
    names: set[str] = set()
    methods: list[object] = [getattr(hook, "__wrapped__", hook)]
    # `methods` grows during this iteration.
    for function in methods:
        if not isinstance(function, FunctionType):
            continue
        code = function.__code__
        names.update(it.argval for it in dis.get_instructions(code) if it.opname == "STORE_ATTR")
        if any(name in code.co_names for name in _SETTERS):
            names.update(it for it in code.co_consts if isinstance(it, str) and it.isidentifier())
        for base in kind.__mro__:
            called = (vars(base).get(name) for name in code.co_names)
            own = (it for it in called if type(it) is FunctionType and not _is_of_pydantic(it))
            methods += (it for it in own if it not in methods)
    return frozenset(names)


def _skipped(value: Any, trace: TracebackType | None) -> Iterator[str]:
    """Yield the attributes of `value` that a `__post_init__` or validator had not yet set when it
    raised. `trace` is the traceback of the failure. The result is an estimate, based on the
    bytecode that was left to run in each function."""
    while trace := trace and trace.tb_next:
        frame = trace.tb_frame
        if any(it is value for it in frame.f_locals.values()):
            steps = [it for it in dis.get_instructions(frame.f_code) if it.offset > trace.tb_lasti]
            # `_made_by` looks for attribute assignments in the code that the exception skipped.
            # Normally that code starts right after the instruction that raised. Inside a loop, it
            # starts at the top, because the remaining iterations were skipped too.
            loops = [it.argval for it in steps if "BACKWARD" in it.opname]
            start = min([trace.tb_lasti + 1, *loops])
            yield from _made_by(frame.f_code, start, value, frame.f_globals, set())


def _made_by(
    code: CodeType, start: int, value: Any, names: dict[str, Any], seen: set[CodeType]
) -> Iterator[str]:
    """Yield the names of the attributes that `code` may set, either directly or in the methods and
    module functions that it calls."""
    others = other_attributes(value, {}).items()
    mutable = {name for name, it in others if it.__class__.__hash__ is None}
    is_setting = False
    for step in dis.get_instructions(code):
        name = step.argval
        if step.offset < start or not isinstance(name, str):
            continue
        if step.opname == "STORE_ATTR" or (is_setting and step.opname == "LOAD_CONST"):
            is_setting = False
            yield name
        elif step.opname in ("LOAD_ATTR", "LOAD_METHOD", "LOAD_GLOBAL"):
            is_setting |= name in _SETTERS
            is_global = step.opname == "LOAD_GLOBAL"
            if name in ("vars", "__dict__") or name in mutable:
                yield name
            called = names.get(name) if is_global else getattr(value.__class__, name, None)
            if not isinstance(called, FunctionType) or called.__code__ in seen:
                continue
            if called.__globals__ is names or not (is_global or _is_of_pydantic(called)):
                seen.add(called.__code__)
                yield from _made_by(called.__code__, 0, value, called.__globals__, seen)


def _is_of_pydantic(function: FunctionType) -> bool:
    return function.__module__.partition(".")[0] == "pydantic"
