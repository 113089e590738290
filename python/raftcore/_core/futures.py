"""Fails the future of a call on an `aio.Node`."""

import asyncio
from typing import Any


def fail(future: asyncio.Future[Any], error: Exception) -> None:
    """Set the exception of `future`, unless its caller has cancelled it."""
    if not future.done():
        future.set_exception(error)
        # Mark the exception as retrieved, so that asyncio does not log it if no caller awaits the
        # future any more.
        future.exception()
