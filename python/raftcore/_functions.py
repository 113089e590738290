"""Helpers that reject a callback if it is a coroutine or generator function, or returns what such a
function returns. Calling such a function does not run its body."""

lazy import inspect
lazy from collections.abc import Coroutine
lazy from concurrent.futures import Future
lazy from types import AsyncGeneratorType, GeneratorType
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


def check_not_coroutine(name: str, result: object, cure: str) -> None:
    """Raise TypeError if a callback has returned a coroutine that nothing would await. Other
    awaitables, such as a Task, may already be running."""
    if isinstance(result, Coroutine):
        result.close()
        raise TypeError(f"{name} returned a coroutine, which would never run: {cure}")


def check_finished(name: str, result: object, cure: str) -> None:
    """Raise TypeError if a callback's result stands for work that may still be undone."""
    check_not_coroutine(name, result, cure)
    kind = type(result).__name__
    is_deferred = isinstance(result, Future | GeneratorType | AsyncGeneratorType)
    if is_deferred or inspect.isawaitable(result):
        raise TypeError(f"{name} returned unfinished work, of type {kind}: {cure}")


def _called(function: object) -> tuple[object, object]:
    """Return the callback and its `__call__`, at which `inspect` does not look."""
    function = getattr(function, "func", function)  # Unwrap a functools.partial.
    return function, type(function).__call__


def _is_generator(function: Any) -> bool:
    if inspect.isgeneratorfunction(function):
        # The generator of `types.coroutine` is awaited, and `inspect` has no test for that.
        return not function.__code__.co_flags & inspect.CO_ITERABLE_COROUTINE
    return inspect.isasyncgenfunction(function)
