"""What a program gives to the host."""

from __future__ import annotations

from .._functions import check_not_async, check_not_generator
from .native import _decode, _encode_state
from .saving import check_has_run, saved_state
from .typed.codec import Codec, WholeState

# typing takes longer to import than everything else here.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable
    from typing import Any, BinaryIO, ClassVar

    from .native import At


class StateMachine:
    """The replicated part of a program: give `apply`, `save` and `restore`.

    All members apply the same commands in the same order. So `apply` must depend on nothing else:
    no clock, no randomness, no order of a set, no files that others do not have. The host calls one
    method at a time, in threads of its own, where calls on the host fail. Each call begins with
    no context variables, and so with the default context of `decimal`.

    Commands, results and snapshots are plain values: None, bool, int, float, str, bytes, and lists,
    tuples, dicts and sets of them. Both sides have a copy. `bytes` stay as they are, so that
    members in other languages read them. A list, dict or set that occurs twice in the state is
    still one object after `restore`.

    A Codec adds other types: `class Machine(raftcore.StateMachine, codec=MsgspecCodec(Order))`.
    """

    # Programs choose the names of their attributes, so ours have a prefix.
    _raftcore_codec: ClassVar[Codec | None] = None

    def __init_subclass__(cls, codec: Codec | None = None, **others: Any) -> None:
        super().__init_subclass__(**others)
        given: object = codec
        if isinstance(given, Codec):
            cls._raftcore_codec = given
        elif given is not None:
            raise TypeError(f"codec must be an instance of raftcore.Codec, not {given!r}")

    def apply(self, command: Any, at: At) -> Any:
        """Apply a command, and return what the caller of `propose` gets.

        Raise Rejected before anything is changed to refuse a command. Any other exception stops
        this member.
        """
        raise NotImplementedError

    def save(self) -> Any:
        """Return the whole state. Commands wait meanwhile; see `freeze`.

        If it has no `return`, the snapshot fails and the log is kept.
        """
        raise NotImplementedError

    def restore(self, snapshot: Any) -> None:
        """Replace the whole state by one that `save` returned, on this member or another."""
        raise NotImplementedError

    def save_to(self, file: BinaryIO) -> None:
        """Write the whole state to a file object, in the place of `save`.

        The file is closed when this returns, as is that of `restore_from`.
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
        """Read what `save_to` wrote, in the place of `restore`."""
        restore: Callable[[Any], object] = self.restore
        result = restore(_decode(file.read(), codec=self._raftcore_codec))
        check_has_run(f"{type(self).__qualname__}.restore", result)

    def freeze(self) -> Callable[[BinaryIO], object] | None:
        """Return a point-in-time copy of the state, which is written while commands go on.

        The copy is a function that writes the state as `save_to` would. Return None if there is no
        cheap copy.
        """
        return None

    def persist(self, mark: bytes) -> bool:
        """Make all that was applied durable with `mark`, in one transaction; return True then.

        It is for a state machine with a durable state of its own. What was applied since the last
        call must not survive a crash without it.
        """
        return False

    def persisted(self) -> bytes | None:
        """Return the mark of the last `persist`. Commands after it are applied again."""
        return None

    def next_deadline(self) -> float | None:
        """Return when `on_deadline` is due, in seconds since 1970 like `at.time`, or None.

        It must follow from the state alone. The host asks after each batch of commands.
        """
        return None

    def on_deadline(self, at: At) -> None:
        """Do what is due at `at.time`, so that `next_deadline` returns a later time or None.

        It counts as a command: all members run it at the same place in the log. An exception stops
        this member.
        """

    def machine_version(self) -> int:
        """Return the latest version that this program supports. It is asked once, at opening."""
        return 1

    def on_version(self, version: int) -> None:
        """Learn the version that is in force for all later calls, and convert the state to it.

        A group has version 1 until `Group.upgrade` raises it to `machine_version`. This is called
        at that place in the log, and before and after `restore` of a later version than 1. So it
        can come several times with one version. An exception stops this member.
        """

    def state_digest(self) -> Any:
        """Return a value that is equal for equal states, for `Group.verify`; or None.

        With None, what `save` returns is compared, or the bytes that your own `save_to` writes.
        The order of sets and dicts does not count.
        """
        return None

    def _raftcore_on_deadline(self, at: At) -> None:
        self.on_deadline(at)

    def _raftcore_on_version(self, version: int) -> None:
        self.on_version(version)


def supported_version(machine: StateMachine) -> int:
    """Ask `machine_version`. An older program may use that name for something else."""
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
    """Return whether the class has both methods. An older program may use one of their names."""
    kind, names = type(machine), ("next_deadline", "on_deadline")
    missing = [name for name in names if getattr(kind, name) is getattr(StateMachine, name)]
    if len(missing) == 1:
        import logging  # noqa: PLC0415

        text = "%s has no timers, because it has no method %s"
        logging.getLogger("raftcore").warning(text, kind.__qualname__, missing[0])
    return not missing


def log_failure(error: BaseException, text: str = "the state machine failed") -> None:
    """Log what a function of the program raised, with its traceback."""
    import logging  # noqa: PLC0415

    logging.getLogger("raftcore").error(text, exc_info=error)


def log_warning(text: str) -> None:
    """Log a mistake that earlier releases have accepted, and that must therefore not raise."""
    import logging  # noqa: PLC0415

    logging.getLogger("raftcore").warning("%s", text)


def _warn_of_copy(machine: StateMachine, container: object) -> None:
    """Say that a snapshot in the first format has lost a shared container."""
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
    """Encode a state. Say so if the codec has to store a shared object twice."""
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
    """Refuse a state machine that would fail with its first command or snapshot."""
    kind = type(machine)
    if isinstance(machine, type):
        name = machine.__qualname__
        raise TypeError(f"a state machine is an object, not a class: pass {name}(), not {name}")
    if not isinstance(machine, StateMachine):
        raise TypeError(f"{kind.__qualname__} is not derived from raftcore.StateMachine")
    for names in (("apply",), ("save", "save_to"), ("restore", "restore_from")):
        if all(getattr(kind, name) is getattr(StateMachine, name) for name in names):
            raise TypeError(f"{kind.__qualname__} has no method {names[0]}")
    # A program may use the name of a method that the host does not call.
    own = {it for it in _METHODS if getattr(kind, it) is not getattr(StateMachine, it)}
    own -= {name for name, other in _REPLACED_BY.items() if other in own}
    if not own >= _TIMERS:
        own -= _TIMERS
    for name in sorted(own):
        check_not_async(f"{kind.__qualname__}.{name}", getattr(machine, name))
        # A snapshot fails with a generator of these, and loses nothing.
        if name not in ("save", "save_to", "freeze"):
            check_not_generator(f"{kind.__qualname__}.{name}", getattr(machine, name))
