"""The base class `Codec`. For every codec, it checks that an encoded value decodes to an identical
value."""

from contextvars import ContextVar
lazy from typing import Any

lazy from .compare import check_identical

#: Whether the value being encoded is part of a command. The application's own codec may wrap
#: another codec; as a context variable, the flag also reaches that inner codec.
IS_COMMAND = ContextVar("is_command", default=False)
#: "exact" or "annotated" if the command is too large with both forms of `MsgspecCodec`.
ONLY_FORM = ContextVar[str | None]("only_form", default=None)
#: Whether the command is one of `propose_once`, which compares a repetition by its bytes.
SORTS_SETS = ContextVar("sorts_sets", default=False)


class Codec:
    """Converts values of the application's own types to plain values (built-in types such as bytes
    and dict) and back.

    Select a codec with `class Machine(raftcore.StateMachine, codec=...)`. The codec receives every
    value in a command, result, rejection or snapshot that is not of a supported built-in type. It
    must be thread-safe. `raftcore.codecs.MsgspecCodec` suits most applications.
    """

    def encode(self, value: Any) -> Any:
        """Encode `value` as a built-in type such as bytes. The result must also identify the type
        of `value`."""
        raise NotImplementedError

    def decode(self, plain: Any) -> Any:
        """Reverse `encode`. The same input must always give the same value.

        `decode` must raise an exception for input that this version of the application does not
        fully understand. The exception stops the member.
        """
        raise NotImplementedError

    def _encode_checked(
        self, value: object, is_command: bool, form: str | None = None, sorts_sets: bool = False
    ) -> object:
        """Encode a value. Raise TypeError if decoding the result does not give an identical
        value."""
        token, form_token = IS_COMMAND.set(is_command), ONLY_FORM.set(form)
        sets_token = SORTS_SETS.set(sorts_sets)
        try:
            plain = self.encode(value)
            if not self._checks_itself():
                check_identical(value, self.decode(plain))
        except Exception as error:
            name = type(value).__qualname__
            cure = "Give" if self._checks_itself() else "Make the codec keep it exactly, or give"
            raise TypeError(
                f"this {name} cannot be encoded and decoded again: {error}. {cure} that part a "
                'type that the codec keeps: see "Typed values in Python" in the guide'
            ) from error
        finally:
            IS_COMMAND.reset(token)
            ONLY_FORM.reset(form_token)
            SORTS_SETS.reset(sets_token)
        return plain

    def _raftcore_min_bytes(self, value: object, form: str | None) -> int:
        """Return a lower bound for the bytes of `value` in a form, without encoding it."""
        return 0

    def _raftcore_for_copies(self) -> Codec:
        """Return the codec for values that are only decoded again: snapshots and the results of
        reads. Its bytes may differ between releases, so members must never compare them."""
        return self

    def _checks_itself(self) -> bool:
        """Return whether this codec's `encode` verifies that its output decodes correctly. If so,
        `encode` also accepts a `WholeState`, which wraps a whole state as one value."""
        return False


class WholeState:
    """Wraps a state so that the codec encodes the whole state as one value. If several instances of
    the application's classes refer to the same object, they still share one object after
    decoding."""

    def __init__(self, state: object) -> None:
        self.state = state
