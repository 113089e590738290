"""Runs a decoded object's `__post_init__`, here called its hook, to create the attributes that were
not stored."""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection
from types import FunctionType
from typing import Any

# The classes for which `run_again` has warned.
_reported: set[type] = set()


def run_again(hook: Callable[..., object], value: Any, *rest: Any, needed: Collection[str]) -> None:
    """Call `hook` on the decoded `value`. A hook often checks the value too, and a check that
    passed when the value was stored can fail later. The value must stay readable, so a failure
    counts only if it leaves one of the `needed` attributes missing."""
    kind = value.__class__
    try:
        hook(value, *rest)
    except Exception as error:
        text = f"validating a decoded {kind.__qualname__} failed"
        cure = "Set the attributes first, and validate afterwards"
        if missing := [name for name in needed if not hasattr(value, name)]:
            raise TypeError(f"{text} before setting `{missing[0]}`: {error}. {cure}") from error
        if kind not in _reported:
            _reported.add(kind)
            logging.getLogger("raftcore").warning(
                "%s: %s. The stored value is used, but may lack attributes that are set after this "
                "check. %s",
                *(text, error, cure),
            )


def names_used_by(hook: Any, kind: type) -> list[str]:
    """Return the names that `hook` uses, also through other methods of its class. A
    hook can set a new attribute only if this list gains an item."""
    names: set[str] = set()
    methods: list[object] = [getattr(hook, "__wrapped__", hook)]
    # `methods` grows during this iteration.
    for method in methods:
        if isinstance(method, FunctionType) and not str(method.__module__).startswith("pydantic."):
            code = method.__code__
            names.update(code.co_names)
            if any("setattr" in name for name in code.co_names):
                names.update(it for it in code.co_consts if type(it) is str and it.isidentifier())
            called = [vars(base).get(name) for base in kind.__mro__ for name in code.co_names]
            methods += (it for it in called if type(it) is FunctionType and it not in methods)
    return sorted(names)
