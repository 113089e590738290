"""Helpers that reject a callback if it is a coroutine or generator function. Calling such a
function does not run its body."""

from types import CodeType

_CO_GENERATOR = 0x20
_CO_COROUTINE = 0x80
_CO_ITERABLE_COROUTINE = 0x100
_CO_ASYNC_GENERATOR = 0x200


def check_not_async(name: str, function: object, cure: str = "use `def`") -> None:
    """Raise TypeError if the callback is an `async def` function. A thread calls it without
    awaiting it, so its body would never run."""
    if _has_flag(function, _CO_COROUTINE):
        raise TypeError(f"{name} runs in a thread, so it cannot be `async def`: {cure}")


def check_not_generator(name: str, function: object) -> None:
    """Raise TypeError for a generator function: its body would never run."""
    is_awaitable = _has_flag(function, _CO_ITERABLE_COROUTINE)
    if _has_flag(function, _CO_GENERATOR | _CO_ASYNC_GENERATOR) and not is_awaitable:
        raise TypeError(f"{name} contains `yield`, so a call does not run it: use `return`")


def _has_flag(function: object, flags: int) -> bool:
    # Read the code flags without the `inspect` module: it is slow to import, and the import may
    # fail after the process has dropped its privileges.
    function = getattr(function, "func", function)  # Unwrap a functools.partial.
    codes = (getattr(it, "__code__", None) for it in (function, type(function).__call__))
    return any(isinstance(code, CodeType) and code.co_flags & flags for code in codes)
