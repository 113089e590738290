"""Reruns `__post_init__` or a validator, to recreate the attributes that it sets.

The hook's checks passed when the value was stored, but may fail now if they read the clock. Such a
failure is harmless only if the skipped code sets no attribute.
"""

from __future__ import annotations

import dis
from collections.abc import Callable, Collection, Iterator
from types import CodeType, FunctionType, TracebackType
from typing import Any

from .parts import other_attributes

_SETTERS = ("setattr", "__setattr__", "force_setattr")


class Unmade(TypeError):
    """Raised when a decoded object would lack an attribute that it has on other members."""


def run_again(hook: Callable[..., object], value: Any, *rest: Any, stored: Collection[str]) -> None:
    """Call a hook. Raise Unmade if it fails before setting an attribute that is not stored."""
    try:
        hook(value, *rest)
    except Exception as error:
        if unmade := set(_skipped(value, error.__traceback__)).difference(stored):
            raise Unmade(
                f"a check of {value.__class__.__qualname__} fails now, before it has made "
                f"`{min(unmade)}`: {error}. Make the attributes first, and check afterwards"
            ) from error


def assigned_by(hook: Any, kind: type) -> frozenset[str]:
    """Return the attributes that a hook assigns, itself or through other methods of its class."""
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
    """Yield the attributes that the functions in the traceback had not yet set on `value`."""
    while trace := trace and trace.tb_next:
        frame = trace.tb_frame
        if any(it is value for it in frame.f_locals.values()):
            steps = [it for it in dis.get_instructions(frame.f_code) if it.offset > trace.tb_lasti]
            # Inside a loop, earlier instructions could also have run again.
            loops = [it.argval for it in steps if "BACKWARD" in it.opname]
            start = min([trace.tb_lasti + 1, *loops])
            yield from _made_by(frame.f_code, start, value, frame.f_globals, set())


def _made_by(
    code: CodeType, start: int, value: Any, names: dict[str, Any], seen: set[CodeType]
) -> Iterator[str]:
    """Yield the attributes that `code` may set, also through methods and module functions."""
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
