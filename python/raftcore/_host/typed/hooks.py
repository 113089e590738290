"""Runs a decoded object's `__post_init__`, here called its hook, to create the attributes that were
not stored.

A stored value must get the attributes that were added to the hook since it was stored. Running the
hook each time would repeat its checks, so this module looks up which attributes it assigns.
"""

from collections.abc import Callable, Collection
from types import FunctionType
from typing import Any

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
    methods: list[object] = [getattr(hook, "__wrapped__", hook)]
    # `methods` grows during this iteration.
    for method in methods:
        if isinstance(method, FunctionType) and not str(method.__module__).startswith("pydantic."):
            code = method.__code__
            names |= bytecode.assigned_by(method)
            if any("setattr" in name for name in code.co_names):
                names.update(it for it in code.co_consts if type(it) is str and it.isidentifier())
            called = [vars(base).get(name) for base in kind.__mro__ for name in code.co_names]
            methods += (it for it in called if type(it) is FunctionType and it not in methods)
    return names
