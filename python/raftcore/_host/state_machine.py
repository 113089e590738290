"""The base class `StateMachine`, and the checks of its subclasses."""

from __future__ import annotations

from .._functions import check_not_async, check_not_generator
from .native import _decode, _encode_state
from .saving import check_has_run, saved_state
from .typed.codec import Codec, WholeState

# Do not import `typing` at run time: it is slow to import.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, BinaryIO, ClassVar

    from .native import At


class StateMachine:
    """The replicated part of a program. Subclass it, and implement `apply`, `save` and `restore`.

    All members apply the same commands in the same order. So `apply` must be deterministic: it must
    not depend on the clock, randomness, the iteration order of a set, or local files. The host
    calls one method at a time, in its own threads, where blocking calls on the host fail. Each call
    starts with an empty `contextvars` context, and so with the default `decimal` context.

    Commands, results and snapshots are plain values: None, bool, int, float, str, bytes, and lists,
    tuples, dicts and sets of them. They are copied between the caller and the state machine.
    `bytes` are stored unchanged, so that members in other languages can read them. A list, dict or
    set that occurs twice in the state is still one object after `restore`.

    A Codec adds other types: `class Machine(raftcore.StateMachine, codec=MsgspecCodec(Order))`.
    """

    # The prefix `_raftcore_` avoids collisions with the attributes of subclasses.
    _raftcore_codec: ClassVar[Codec | None] = None

    def __init_subclass__(cls, codec: Codec | None = None, **others: Any) -> None:
        super().__init_subclass__(**others)
        given: object = codec
        if isinstance(given, Codec):
            cls._raftcore_codec = given
        elif given is not None:
            raise TypeError(f"codec must be an instance of raftcore.Codec, not {given!r}")

    def apply(self, command: Any, at: At) -> Any:
        """Apply a command. The return value becomes the result of `propose`.

        To reject a command, raise Rejected before changing anything. Any other exception stops this
        member.
        """
        raise NotImplementedError

    def save(self) -> Any:
        """Return the whole state. No command is applied meanwhile; `freeze` avoids that pause.

        If the method lacks a `return`, the snapshot fails and the log is kept.
        """
        raise NotImplementedError

    def restore(self, snapshot: Any) -> None:
        """Replace the whole state by one that `save` returned, on this member or another."""
        raise NotImplementedError

    def save_to(self, file: BinaryIO) -> None:
        """Write the whole state to a file object. Override it as an alternative to `save`.

        The file is closed when this method returns. The same holds for `restore_from`.
        """
        state = saved_state(self)
        if self._raftcore_codec is not None:
            file.write(_encode_typed_state(self, state, self._raftcore_codec))
            return
        data, copied = _encode_state(state)
        if copied is not None:
            _warn_of_copy(self, copied)
        file.write(data)

    def restore_from(self, file: BinaryIO) -> None:
        """Read the state that `save_to` wrote. Override it as an alternative to `restore`."""
        restore: Callable[[Any], object] = self.restore
        result = restore(_decode(file.read(), codec=self._raftcore_codec))
        check_has_run(f"{type(self).__qualname__}.restore", result)

    def freeze(self) -> Callable[[BinaryIO], object] | None:
        """Return a point-in-time copy of the state, which is written while commands continue.

        The copy is a function that writes the state as `save_to` would. Return None if there is no
        cheap copy.
        """
        return None

    def persist(self, mark: bytes) -> bool:
        """Durably store the applied state and `mark` in one transaction, and return True.

        Override it if the state machine has its own database. Commands applied since the last call
        must not survive a crash unless the new mark does too.
        """
        return False

    def persisted(self) -> bytes | None:
        """Return the `mark` that `persist` last stored. Later commands are applied again."""
        return None

    def next_deadline(self) -> float | None:
        """Return when `on_deadline` is due, in seconds since 1970 like `at.time`, or None.

        The result must depend only on the state. The host calls this after each batch of commands.
        """
        return None

    def on_deadline(self, at: At) -> None:
        """Handle all work due at `at.time`, so that `next_deadline` is then later or None.

        The call counts as a command: all members run it at the same log index. An exception stops
        this member.
        """

    def machine_version(self) -> int:
        """Return the latest state machine version supported. Called once, when the group opens."""
        return 1

    def on_version(self, version: int) -> None:
        """Switch to this state machine version for all later calls, and convert the state to it.

        A group has version 1 until `Group.upgrade` raises it to `machine_version`. The host calls
        this method at the upgrade's log index, and before and after restoring a snapshot of a
        version above 1. So it can be called several times with the same version. An exception stops
        this member.
        """

    def state_digest(self) -> Any:
        """Return a value that is equal for equal states, for `Group.verify`; or None.

        With None, the host compares the result of `save`, or the bytes that your own `save_to`
        writes. The order of sets and dicts is ignored.
        """
        return None

    def _raftcore_on_deadline(self, at: At) -> None:
        self.on_deadline(at)

    def _raftcore_on_version(self, version: int) -> None:
        self.on_version(version)


def supported_version(machine: StateMachine) -> int:
    """Call `machine_version`. Programs older than this method may use its name for other things."""
    method: Any = machine.machine_version
    version = method() if callable(method) else None
    if not isinstance(version, int) or not 0 <= version < 2**32:
        log_warning(
            f"{type(machine).__qualname__} supports only version 1, because its machine_version "
            "is not a method that returns an int from 0 to 2**32 - 1"
        )
        return 1
    if version > 1:
        check_not_async(f"{type(machine).__qualname__}.on_version", machine.on_version)
        check_not_generator(f"{type(machine).__qualname__}.on_version", machine.on_version)
    return version


def has_timers(machine: StateMachine) -> bool:
    """Whether both timer methods exist. In an older program, one alone may be unrelated."""
    kind, names = type(machine), ("next_deadline", "on_deadline")
    missing = [name for name in names if getattr(kind, name) is getattr(StateMachine, name)]
    if len(missing) == 1:
        import logging  # noqa: PLC0415

        text = "%s has no timers, because it has no method %s"
        logging.getLogger("raftcore").warning(text, kind.__qualname__, missing[0])
    return not missing


def log_failure(error: BaseException, text: str = "the state machine failed") -> None:
    """Log an exception from one of the program's callbacks, with its traceback."""
    import logging  # noqa: PLC0415

    logging.getLogger("raftcore").error(text, exc_info=error)


def log_warning(text: str) -> None:
    """Log a misuse that must not raise, because earlier releases accepted it."""
    import logging  # noqa: PLC0415

    logging.getLogger("raftcore").warning("%s", text)


def _warn_of_copy(machine: StateMachine, container: object) -> None:
    """Warn that a snapshot in format version 1 stores copies of a shared container."""
    import logging  # noqa: PLC0415

    logging.getLogger("raftcore").warning(
        "the state of %s has one %s in several places, and this snapshot stores copies of it: "
        "a member that restores it diverges when a command changes one of them. Snapshots keep "
        "shared containers once the leader has seen all members run this release or a later one: "
        "start those that are down, and upgrade older ones",
        type(machine).__qualname__,
        type(container).__name__,
    )


def _encode_typed_state(machine: StateMachine, state: object, codec: Codec) -> bytes:
    """Encode a state with a codec. Warn if the codec has to duplicate a shared object."""
    from contextlib import suppress  # noqa: PLC0415

    from .typed.parts import copied_part  # noqa: PLC0415

    if (copied := copied_part(state, is_kept_within=codec._checks_itself())) is not None:
        if codec._checks_itself():
            with suppress(TypeError):
                return _encode_state(WholeState(state), codec=codec)[0]
        log_warning(
            f"the state of {type(machine).__qualname__} has one {type(copied).__name__} inside a "
            "typed value and in another place, and snapshots store copies of it: a member that "
            "restores one diverges when a command changes it. Keep it in one place, and refer to "
            "it by a key"
        )
    return _encode_state(state, codec=codec)[0]


_TIMERS = {"next_deadline", "on_deadline"}
_REPLACED_BY = {"save": "save_to", "restore": "restore_from"}
_METHODS = _TIMERS.union(
    ("apply", "freeze", "persist", "persisted"), _REPLACED_BY, _REPLACED_BY.values()
)


def check(machine: object) -> None:
    """Raise TypeError for a state machine that would fail on its first command or snapshot."""
    kind = type(machine)
    if isinstance(machine, type):
        name = machine.__qualname__
        raise TypeError(f"a state machine is an object, not a class: pass {name}(), not {name}")
    if not isinstance(machine, StateMachine):
        raise TypeError(f"{kind.__qualname__} is not derived from raftcore.StateMachine")
    for names in (("apply",), ("save", "save_to"), ("restore", "restore_from")):
        if all(getattr(kind, name) is getattr(StateMachine, name) for name in names):
            raise TypeError(f"{kind.__qualname__} has no method {names[0]}")
    # Check only the methods that the host will call. A program may use the other names freely.
    own = {it for it in _METHODS if getattr(kind, it) is not getattr(StateMachine, it)}
    own -= {name for name, other in _REPLACED_BY.items() if other in own}
    if not own >= _TIMERS:
        own -= _TIMERS
    for name in sorted(own):
        check_not_async(f"{kind.__qualname__}.{name}", getattr(machine, name))
        # These three methods may be generators: then only the snapshot fails, and no data is lost.
        if name not in ("save", "save_to", "freeze"):
            check_not_generator(f"{kind.__qualname__}.{name}", getattr(machine, name))
