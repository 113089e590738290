"""The base class `StateMachine`, and the checks of its subclasses."""

from collections.abc import Callable
from contextlib import suppress
from types import FunctionType
lazy import logging
lazy from typing import Any, BinaryIO, ClassVar

from .._functions import check_not_async, check_not_generator
from .frozen_format import restore_raw
from .native import At, _decode, _encode_state
from .saving import call_restore, saved_state, snapshot_method
from .typed.codec import Codec, WholeState
lazy from .typed.parts import copied_part, count_mutable


class StateMachine:
    """The replicated part of a program. Subclass it, and implement `apply`, `save` and `restore`.

    All members apply the same commands in the same order. So `apply` must be deterministic: it must
    not depend on the clock, randomness, the iteration order of a set, or local files. The host
    calls one method at a time, in its own threads. A blocking call back into the host fails there.
    Each method call starts with an empty `contextvars` context, and so with the default `decimal`
    context.

    Commands, results and snapshots are plain values: None, bool, int, float, str, bytes, and lists,
    tuples, dicts and sets of them. They are copied between the caller and the state machine.
    `bytes` are stored unchanged, so that members in other languages can read them. A list, dict or
    set that occurs twice in the state is still one object after `restore`.

    A Codec adds other types: `class Machine(raftcore.StateMachine, codec=MsgspecCodec(Order))`.
    """

    # The prefix `_raftcore_` avoids collisions with the attributes of subclasses.
    _raftcore_codec: ClassVar[Codec | None] = None
    # Whether this is a `raftcore.sqlite.Database`, whose `state_digest` works before `persist`.
    _raftcore_is_sqlite: ClassVar[bool] = False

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
        """Return the whole state, for a snapshot. No command is applied during this call; implement
        `freeze` to avoid that pause.

        If `save` evidently lacks a `return`, the snapshot fails and the log is not compacted. If
        None is the state, end with `return None`.
        """
        raise NotImplementedError

    def restore(self, snapshot: Any) -> None:
        """Replace the whole state by one that `save` returned, on this member or another."""
        raise NotImplementedError

    def save_to(self, file: BinaryIO) -> None:
        """Write the whole state to a file object. Override it as an alternative to `save`.
        `restore_from` must go with it, and must still read the stored snapshots.

        The host closes the file when `save_to` returns. It likewise closes the file of
        `restore_from`.
        """
        state = saved_state(self)
        if self._raftcore_codec is None:
            file.write(_encode_state(state))
            return
        # If the application calls this method, `verify` may compare its bytes with those of 0.1.9.
        is_copy = snapshot_method(file) is StateMachine.save_to
        file.write(_encode_typed_state(self, state, self._raftcore_codec, is_copy=is_copy))

    def restore_from(self, file: BinaryIO) -> None:
        """Read the state that `save_to` wrote. Override it as an alternative to `restore`.

        You also need it if `freeze` writes another format than `save`. To find that out, the
        inherited method calls both when it restores a snapshot of plain `bytes`.
        """
        data = file.read()
        state = _decode(data, codec=self._raftcore_codec)
        # A `freeze` may write the format of `save`, so only its bytes tell whether the class needs
        # a `restore_from` of its own.
        if state is data and overrides(self, "freeze") and not overrides(self, "restore_from"):
            restore_raw(self, data, is_durable=may_be_durable(self))
        else:
            del data  # The encoded state can be as large as the state.
            call_restore(self, state)

    def freeze(self) -> Callable[[BinaryIO], object] | None:
        """Take a point-in-time copy of the state. The host writes the copy to a snapshot while it
        continues to apply commands.

        Return a function that writes the copied state to a file, as `save_to` would. To keep the
        format of `save`, make a copy of the state machine, and return its `save_to`. A shallow copy
        is safe only if `apply` never changes a value in place. Return None if the state cannot be
        copied cheaply.

        The host may never call the function, and then only drops its reference. So if the copy must
        be closed, also register that with `weakref.finalize`.
        """
        return None

    def persist(self, mark: bytes) -> bool:
        """Durably store the applied state and `mark` in one transaction, and return True. `mark` is
        an opaque value in which the host records the log position.

        Override `persist` if the state machine has its own database. The database must commit the
        effects of commands only in `persist`, together with the new `mark`. If those effects
        survived a crash without that `mark`, the host would apply the commands a second time.
        """
        return False

    def persisted(self) -> bytes | None:
        """Return the `mark` that `persist` last stored. The mark identifies a position in the log,
        and the host replays the commands after that position."""
        return None

    def next_deadline(self) -> float | None:
        """Return the time at which the host should call `on_deadline`, or None for no deadline.
        Like `at.time`, it is in seconds since 1970.

        The result of `next_deadline` must depend only on the state. The host calls this method
        after each batch of commands. Do not change the state in it.
        """
        return None

    def on_deadline(self, at: At) -> None:
        """The timer callback: handle all work that is due at `at.time`. Afterwards, `next_deadline`
        must return a later time or None.

        `on_deadline` is replicated like a command: all members run it at the same log index. An
        exception stops this member.
        """

    def machine_version(self) -> int:
        """Return the latest state machine version supported. Called once, when the group opens."""
        return 1

    def on_version(self, version: int) -> None:
        """Switch to this state machine version for all later calls, and convert the state to it.

        A group starts at version 1. `Group.upgrade` raises the version, up to the one that the
        method `machine_version` returns. The host calls `on_version` when it applies the upgrade's
        log entry. Restoring a snapshot whose version is above 1 can cause two calls with that
        version. The first comes before the restore, so that the snapshot is read under the right
        version. The second comes afterwards, because restoring may overwrite what the first call
        set. So expect several calls with the same version. An exception stops this member.
        """

    def state_digest(self) -> Any:
        """Return a value by which `Group.verify` compares the members' states, or None. Equal
        states must give equal values.

        If `state_digest` returns None, the host compares the members' snapshots instead: the value
        that `save` returns or, if you define `save_to`, the bytes that it writes. The order of
        items in sets and dicts is ignored.
        """
        return None

    def freeze_digest(self) -> Callable[[BinaryIO], object] | None:
        """Take a point-in-time copy of the state for `Group.verify`. Another thread computes the
        digest from the copy, while the host continues to apply commands.

        Return a function that writes to a file the bytes that `state_digest` would return now, or
        else those that `save_to` would write. If the class has neither, return the `save_to` of a
        copy of the state machine: the host then compares what that copy's `save` returns. Without
        `state_digest`, you can thus return `self.freeze()`. The host never does that by itself.
        Return None to let commands wait for this digest.

        Each pending check holds a copy, up to 16 beside the snapshot's, so let the copies share
        their values with the state. Writes to the file raise OSError once the digest is not needed
        any more, as after `close`. No exception stops the member: one from this method counts as
        None, and after one from the function the member reports no digest.

        A `sqlite.Database` takes its own copies, and does not use this method.
        """
        return None

    def _raftcore_apply(self, command: Any, at: At) -> Any:
        return self.apply(command, at)

    def _raftcore_on_deadline(self, at: At) -> None:
        self.on_deadline(at)

    def _raftcore_on_version(self, version: int) -> None:
        self.on_version(version)

    def _raftcore_before_restore(self, version: int) -> None:
        self._raftcore_on_version(version)

    def _raftcore_upgrade_trial(self) -> Callable[[Any], None] | None:
        """Return the read function that `upgrade` runs first, directly after `persist`."""
        return None


def overrides(machine: StateMachine, name: str, base: type = StateMachine) -> bool:
    return getattr(type(machine), name) is not getattr(base, name) or name in vars(machine)


def may_be_durable(machine: StateMachine) -> bool:
    """Whether a start can continue from the state machine's database, so that a stub may replace
    its snapshot."""
    return overrides(machine, "persist") and overrides(machine, "persisted")


def supported_version(machine: StateMachine) -> int:
    """Return the result of `machine.machine_version()`. Raise TypeError if that is no version."""
    method: Any = machine.machine_version
    version = method() if callable(method) else None
    if not isinstance(version, int) or not 0 <= version < 2**32:
        raise TypeError(
            f"{type(machine).__qualname__}.machine_version must be a method that returns an int "
            "from 0 to 2**32 - 1: correct it, or rename it if it has another purpose"
        )
    if version > 1:
        check_not_async(f"{type(machine).__qualname__}.on_version", machine.on_version)
        check_not_generator(f"{type(machine).__qualname__}.on_version", machine.on_version)
    return version


def has_timers(machine: StateMachine) -> bool:
    """Whether the state machine has `next_deadline`, and so, after `check`, `on_deadline` too."""
    return type(machine).next_deadline is not StateMachine.next_deadline


def has_freeze_digest(machine: StateMachine) -> bool:
    """Whether the host calls `freeze_digest`. If the method cannot work, log a warning instead of
    raising: an application may have an unrelated method of that name."""
    if not _defines_freeze_digest(machine):
        return False
    try:
        _check_freeze_digest(machine)
    except TypeError as error:
        log_warning(f"{type(machine).__qualname__}.freeze_digest is never called, because {error}")
        return False
    return True


def _defines_freeze_digest(machine: StateMachine) -> bool:
    """False also if the name is used for data, a replicated method, or one that needs arguments."""
    if not overrides(machine, "freeze_digest"):
        return False
    if "freeze_digest" in vars(machine):
        return callable(machine.freeze_digest)
    method: Any = type(machine).freeze_digest
    if isinstance(method, FunctionType):
        return method.__code__.co_argcount - len(method.__defaults__ or ()) <= 1
    return callable(method)


def _check_freeze_digest(machine: StateMachine) -> None:
    if machine._raftcore_is_sqlite:
        raise TypeError("a Database takes its own copies")
    check_not_async("it", machine.freeze_digest)
    check_not_generator("it", machine.freeze_digest)


def log_failure(error: BaseException, text: str = "the state machine failed") -> None:
    """Log an exception from one of the program's callbacks, with its traceback."""
    logging.getLogger("raftcore").error(text, exc_info=error)


def log_warning(text: str) -> None:
    """Log a warning about a misuse of the API."""
    logging.getLogger("raftcore").warning("%s", text)


def _encode_typed_state(
    machine: StateMachine, state: object, codec: Codec, *, is_copy: bool
) -> bytes:
    """Encode a state with a codec. Raise TypeError if an object that is referenced from several
    places would be restored as separate copies."""
    # A state of plain values has the same bytes without the codec, and needs no slow search for
    # shared objects.
    with suppress(TypeError, ValueError):
        return _encode_state(state)
    if (copied := copied_part(state, is_kept_within=codec._checks_itself())) is None:
        return _encode_state(state, codec=codec._raftcore_for_copies() if is_copy else codec)
    if codec._checks_itself():
        with suppress(TypeError):
            return _encode_state(WholeState(state), codec=codec)
    else:
        # The program's own codec may keep the sharing, for example within one value.
        data = _encode_state(state, codec=codec)
        if count_mutable(_decode(data, codec=codec)) <= count_mutable(state):
            return data
    raise TypeError(
        f"the state of {type(machine).__qualname__} has one {type(copied).__name__} inside a "
        "typed value and also elsewhere, which a snapshot would split into separate copies: keep "
        "it in one place and refer to it by a key, or copy it if it never changes"
    )


_TIMERS = ("next_deadline", "on_deadline")
_DURABLE = ("persist", "persisted")
_REPLACED_BY = {"save": "save_to", "restore": "restore_from"}
_METHODS = ("apply", "freeze", *_TIMERS, *_DURABLE, *_REPLACED_BY, *_REPLACED_BY.values())


def check(machine: object) -> None:
    """Raise TypeError for a state machine that would fail on its first command or snapshot, or
    would lose or repeat commands."""
    kind = type(machine)
    if isinstance(machine, type):
        name = machine.__qualname__
        raise TypeError(f"a state machine is an object, not a class: pass {name}(), not {name}")
    if not isinstance(machine, StateMachine):
        raise TypeError(f"{kind.__qualname__} is not derived from raftcore.StateMachine")
    for names in (("apply",), ("save", "save_to"), ("restore", "restore_from")):
        if all(getattr(kind, name) is getattr(StateMachine, name) for name in names):
            raise TypeError(f"{kind.__qualname__} has no method {names[0]}")
    _check_pairs(machine)
    # Check only the methods that the host will call. For example, the host ignores `save` if the
    # class defines `save_to`, so the application may use the name `save` for another purpose.
    own = {it for it in _METHODS if getattr(kind, it) is not getattr(StateMachine, it)}
    own -= {name for name, other in _REPLACED_BY.items() if other in own}
    for name in sorted(own):
        check_not_async(f"{kind.__qualname__}.{name}", getattr(machine, name))
        # Reject generator functions, except for the snapshot methods. A `save`, `save_to` or
        # `freeze` written as a generator only makes the snapshot fail, and loses no data.
        if name not in ("save", "save_to", "freeze"):
            check_not_generator(f"{kind.__qualname__}.{name}", getattr(machine, name))


def _check_pairs(machine: StateMachine) -> None:
    """Raise TypeError if the state machine has a method without the one that must go with it."""
    kind = type(machine)
    name = kind.__qualname__
    if overrides(machine, "save_to") and not overrides(machine, "restore_from"):
        raise TypeError(
            f"{name} has save_to but no restore_from, so `restore` would get the raw bytes: "
            "implement a restore_from that also reads the stored snapshots. If `restore` "
            "understands them, it can just call `super().restore_from(file)`"
        )
    missing = [it for it in _DURABLE if not overrides(machine, it)]
    if len(missing) == 1:
        raise TypeError(
            f"{name} has no method {missing[0]}, so each start would apply stored commands again: "
            "implement both persist and persisted, or neither. If it has run like this, move its "
            "database aside, so that the host rebuilds it"
        )
    # An attribute of the object is no timer method: a state may well have a `next_deadline`.
    missing = [it for it in _TIMERS if getattr(kind, it) is getattr(StateMachine, it)]
    if len(missing) == 1:
        raise TypeError(
            f"{name} has no method {missing[0]}, so its timer would never fire: implement both "
            "next_deadline and on_deadline, or neither. If members run like this, stop them all "
            "before you start one with both"
        )
