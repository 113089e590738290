"""The calls that need no quorum: local reads, `index`, `wait_for_newer`, `status` and `metrics`."""

import operator
from typing import Any

from ..._errors import OutcomeUnknown
from . import wire
from .calls import Call, Client

# A long wait is a series of short ones, because the owner finishes the calls in progress before it
# closes, or makes room for other clients.
MAX_WAIT_SECONDS = 0.5


class LocalCall(Call):
    def __init__(
        self,
        client: Client,
        name: str,
        timeout: float | None,
        index: int = 0,
        read: tuple[object, object] = (None, None),
    ) -> None:
        """`read` has the method and the arguments of a local read."""
        super().__init__(client, name, *read, timeout)
        self._index = checked_index("index", index)

    def request(self, now: float) -> tuple[Any, ...]:
        *start, timeout = super().request(now)
        if self.name == "wait_for_newer":
            timeout = min(timeout, MAX_WAIT_SECONDS)
        return *start, timeout, self._index

    def _true_error(self, error: Exception) -> Exception:
        if isinstance(error, OutcomeUnknown):
            return wire.not_accepted(wire.explanation_of(error), error.silent)
        return error


def read_call(
    client: Client, min_index: int | None, method: str, arguments: object, timeout: float | None
) -> Call:
    if min_index is None:
        return Call(client, "read", method, arguments, timeout)
    return LocalCall(client, "read", timeout, min_index, (method, arguments))


def index_call(client: Client, timeout: float | None) -> Call:
    return LocalCall(client, "index", timeout, wire.HAS_WRITTEN if client.has_written else 0)


def checked_index(name: str, index: Any) -> int:
    rule = f"argument '{name}' must be an int from 0 to 2**64 - 1"
    if not hasattr(index, "__index__"):
        raise TypeError(f"{rule}, not {type(index).__name__}")
    if not 0 <= operator.index(index) < 2**64:
        raise OverflowError(f"{rule}, not {index}")
    return operator.index(index)
