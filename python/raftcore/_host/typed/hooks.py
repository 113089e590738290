"""Runs a decoded object's `__post_init__`, here called its hook, to create the attributes that were
not stored.

Earlier releases give an old value the attributes that were added to the hook since. Running the
hook each time would repeat its checks, so this module looks up which attributes it assigns.
"""

from __future__ import annotations

from collections.abc import Callable, Collection
from types import FunctionType
from typing import Any, TypeGuard

from .. import bytecode

_UNSET = object()


class Unmade(TypeError):
    """Raised when a hook fails during decoding, and so leaves one of its attributes unset."""


def run_again(hook: Callable[..., object], value: Any, *rest: Any, needed: Collection[str]) -> None:
    """Call `hook` on the decoded `value`. A hook often checks the value too, and a check that
    passed when the value was stored can fail later. The value must stay readable, so a failure
    counts only if the hook has not set all `needed` attributes."""
    before = {name: getattr(value, name, _UNSET) for name in needed}
    try:
        hook(value, *rest)
    except Exception as error:
        if missing := [name for name in needed if getattr(value, name, _UNSET) is before[name]]:
            raise Unmade(
                f"validating a decoded {value.__class__.__qualname__} failed before setting "
                f"`{min(missing)}`: {error}. Set the attributes first, and validate afterwards"
            ) from error


def assigned_by(hook: Any, kind: type) -> set[str]:
    """Return the attributes that `hook` assigns, directly or through other methods of its class."""
    names: set[str] = set()
    for method in _methods(hook, kind):
        names |= bytecode.assigned_by(method) | _set_by_name(method)
    return names


def assigned_by_helpers(hook: Any, kind: type) -> set[str]:
    """Return the attributes that `hook` may assign through the global functions that it names.
    They may belong to another argument of such a function, so their absence is no error."""
    names: set[str] = set()
    for method in filter(bytecode.passes_self, _methods(hook, kind)):
        for helper in filter(_is_own_code, map(method.__globals__.get, method.__code__.co_names)):
            names |= bytecode.assigned_to_arguments(helper) | _set_by_name(helper)
    return names


def _methods(hook: Any, kind: type) -> list[FunctionType]:
    """Return `hook`, and the methods of its class that it names directly or indirectly."""
    methods = list(filter(_is_own_code, [getattr(hook, "__wrapped__", hook)]))
    # `methods` grows during this iteration.
    for method in methods:
        called = [vars(base).get(it) for base in kind.__mro__ for it in method.__code__.co_names]
        methods += (it for it in filter(_is_own_code, called) if it not in methods)
    return methods


def _is_own_code(function: object) -> TypeGuard[FunctionType]:
    return type(function) is FunctionType and not str(function.__module__).startswith("pydantic.")


def _set_by_name(function: FunctionType) -> set[str]:
    """Return the strings that the function may pass to `setattr`."""
    code = function.__code__
    if not any("setattr" in name for name in code.co_names):
        return set()
    return {it for it in code.co_consts if type(it) is str and it.isidentifier()}
