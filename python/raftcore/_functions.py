"""Helpers that reject a callback if it is a coroutine or generator function. Calling such a
function does not run its body."""

lazy import inspect
lazy from typing import Any


def check_not_async(name: str, function: object, cure: str = "use `def`") -> None:
    """Raise TypeError if the callback is an `async def` function. A thread calls it without
    awaiting it, so its body would never run."""
    if any(map(inspect.iscoroutinefunction, _called(function))):
        raise TypeError(f"{name} runs in a thread, so it cannot be `async def`: {cure}")


def check_not_generator(name: str, function: object) -> None:
    """Raise TypeError for a generator function: its body would never run."""
    if any(map(_is_generator, _called(function))):
        raise TypeError(f"{name} contains `yield`, so a call does not run it: use `return`")


def _called(function: object) -> tuple[object, object]:
    """Return the callback and its `__call__`, at which `inspect` does not look."""
    function = getattr(function, "func", function)  # Unwrap a functools.partial.
    return function, type(function).__call__


def _is_generator(function: Any) -> bool:
    if inspect.isgeneratorfunction(function):
        # The generator of `types.coroutine` is awaited, and `inspect` has no test for that.
        return not function.__code__.co_flags & inspect.CO_ITERABLE_COROUTINE
    return inspect.isasyncgenfunction(function)
