"""The base class `Codec`, with the round-trip check that applies to all codecs."""

from __future__ import annotations

from contextvars import ContextVar

# Do not import `typing` at run time: it is slow to import.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any

#: Whether the value being encoded is part of a command. As a context variable, it also reaches a
#: codec that the program's own codec wraps.
IS_COMMAND = ContextVar("is_command", default=False)


class Codec:
    """Converts the values of a program's own types to plain values and back.

    Select a codec with `class Machine(raftcore.StateMachine, codec=...)`. It receives each value
    that is not plain in commands, results, rejections and snapshots. It must be thread-safe.
    `raftcore.codecs.MsgspecCodec` suits most programs.
    """

    def encode(self, value: Any) -> Any:
        """Return a plain value, such as bytes, that also identifies the type of `value`."""
        raise NotImplementedError

    def decode(self, plain: Any) -> Any:
        """Reverse `encode`. The same input must always give the same value.

        Raise an exception for input that this program does not fully understand. That stops the
        member.
        """
        raise NotImplementedError

    def _encode_checked(self, value: object, is_command: bool) -> object:
        """Encode a value, and raise TypeError unless decoding gives an identical one."""
        token = IS_COMMAND.set(is_command)
        try:
            plain = self.encode(value)
            if not self._checks_itself():
                from .compare import check_same_behaviour  # noqa: PLC0415

                check_same_behaviour(value, self.decode(plain))
        except Exception as error:
            name = type(value).__qualname__
            cure = "Give" if self._checks_itself() else "Make the codec keep it exactly, or give"
            raise TypeError(
                f"this {name} cannot be encoded and decoded again: {error}. {cure} that part a "
                'type that the codec keeps: see "Typed values in Python" in the guide'
            ) from error
        finally:
            IS_COMMAND.reset(token)
        return plain

    def _checks_itself(self) -> bool:
        """Return whether `encode` does its own round-trip check, and accepts a WholeState."""
        return False

    def _as_digested(self, value: object) -> object:
        """Return the object that represents `value` in a state digest."""
        return self.decode(self.encode(value))


class WholeState:
    """A state that is encoded as one typed value, because typed values in it share objects."""

    def __init__(self, state: object) -> None:
        self.state = state
