"""The protocols that the host's annotations name.

They need `typing`, which is slow to import, so `import raftcore` loads this module only lazily.
"""

from collections.abc import Callable
from typing import Any, BinaryIO, Protocol

from .native import At

__all__ = ["_Applies", "_Group", "_Machine", "_Readable", "_Writable"]


class _Applies[Command, Result](Protocol):
    """A state machine with these types of commands and results."""

    def apply(self, command: Command, at: At, /) -> Result: ...


class _Machine(Protocol):
    """The methods of a StateMachine that take and restore its snapshots."""

    def save(self) -> Any: ...
    def restore(self, snapshot: Any) -> None: ...
    def save_to(self, file: BinaryIO) -> None: ...
    def restore_from(self, file: BinaryIO) -> None: ...
    def freeze(self) -> Callable[[BinaryIO], object] | None: ...


class _Group(Protocol):
    """A blocking group or an asyncio group."""

    def propose(self, command: Any) -> Any: ...


class _Readable(Protocol):
    def read(self, size: int, /) -> bytes | None: ...


class _Writable(Protocol):
    def write(self, data: bytes, /) -> int | None: ...
