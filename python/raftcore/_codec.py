"""The interface of codecs, and the checks that hold for all of them."""

from __future__ import annotations

# typing takes longer to import than everything else here.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from typing import Any


class Codec:
    """Converts the values of a program's own types to plain values and back.

    Choose one with `class Machine(raftcore.StateMachine, codec=...)`. It gets each value that is
    not plain in commands, results, rejections and snapshots. Several threads call it at once.
    `raftcore.codecs.MsgspecCodec` suits most programs.
    """

    def encode(self, value: Any) -> Any:
        """Return a plain value, such as bytes, that also says which type `value` has."""
        raise NotImplementedError

    def decode(self, plain: Any) -> Any:
        """Return the value that `encode` was given. The same input must give the same value.

        Raise an exception for what this program does not fully understand: it stops the member.
        """
        raise NotImplementedError

    def _encode_checked(self, value: object) -> object:
        """Encode a value, and raise TypeError unless decoding gives the same value again."""
        from ._parts import check_same  # noqa: PLC0415

        try:
            plain = self.encode(value)
            check_same(value, self.decode(plain))
        except Exception as error:
            name = type(value).__qualname__
            raise TypeError(f"this {name} cannot be encoded and decoded again: {error}") from error
        return plain
