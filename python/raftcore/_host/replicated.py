"""`ReplicatedObject`: a state machine whose commands are method calls."""

from _thread import get_ident
from collections.abc import Callable
from functools import update_wrapper
from types import MemberDescriptorType
lazy import inspect
lazy from annotationlib import Format
lazy from typing import Any, Self

from .._errors import UsageError
from .native import At, _encode_state
from .state_machine import StateMachine, overrides
lazy from .protocols import _Group

# A method with `**named` accepts any number of them.
_MAX_SHAPES = 64


class _Replicated:
    """The descriptor behind `@replicated`, which turns each call of a method into a command."""

    def __init__(self, method: Callable[..., Any]) -> None:
        self.method = method
        self._signature: inspect.Signature | None = None
        # The calls that have passed, each as its number of positional arguments and its names.
        self._valid_shapes: set[tuple[int | str, ...]] = set()
        self.__wrapped__ = method
        self.__doc__ = method.__doc__

    def __set_name__(self, owner: type, name: str) -> None:
        self._name = name
        if not issubclass(owner, ReplicatedObject):
            raise TypeError(f"{owner.__qualname__} is not derived from raftcore.ReplicatedObject")

    def __get__(self, instance: ReplicatedObject | None, owner: type) -> Any:
        if instance is None:
            return self
        if instance._applier == get_ident():
            return self.method.__get__(instance)

        def call(*arguments: Any, **named: Any) -> Any:
            if instance._group is None:
                kind = type(instance).__qualname__
                raise UsageError(f"this {kind} is in no group yet: open one with host.group")
            self._check(instance, arguments, named)
            return instance._group.propose((self._name, arguments, named))

        return update_wrapper(call, self.method)

    def _check(self, instance: Any, arguments: Any, named: Any) -> None:
        """Check a method call's arguments before proposing it. Invalid arguments would raise in
        `apply`, which would stop all members."""
        # A worker can send anything as `named`, and `**` refuses all but a mapping.
        if (shape := (len(arguments), *{**named})) in self._valid_shapes:
            return
        if self._signature is None:
            # The annotations may name what the program imports only for type checkers.
            self._signature = inspect.signature(self.method, annotation_format=Format.FORWARDREF)
        self._signature.bind(instance, *arguments, **named)
        if len(self._valid_shapes) < _MAX_SHAPES:
            self._valid_shapes.add(shape)


def replicated[**Parameters, Result](
    method: Callable[Parameters, Result],
) -> Callable[Parameters, Result]:
    """Decorate a method of a ReplicatedObject, so that all members run its calls in the same order.

    A call of the decorated method blocks, and returns the method's result. With `raftcore.aio`, the
    call must be awaited. Arguments and results are plain values (built-in types such as int, str
    and dict): see StateMachine.
    """
    return _Replicated(method)  # type: ignore[return-value]


class ReplicatedObject(StateMachine):
    """A state machine that is changed through its `replicated` methods.

    The attributes of a ReplicatedObject are its state. They hold built-in values such as int and
    dict, or values that a codec supports. Open the object with `Host.group`, then call its methods
    on any member. Reading an attribute directly may return a stale value; `Group.read` is
    linearizable.

    A method must depend only on the object and its arguments. To reject a call, raise Rejected
    before changing anything; any other exception stops the member. `self.at.time` is the same on
    all members.
    """

    __slots__ = ("_applier", "_at", "_group", "_raftcore_version")

    _applier: int | None
    _group: _Group | None
    _at: At
    _raftcore_version: int

    def __new__(cls, *arguments: object, **named: object) -> Self:
        self = super().__new__(cls)
        self._applier = self._group = None
        self._raftcore_version = 1
        return self

    @property
    def at(self) -> At:
        """The index, time and term of the call being applied, the same on all members."""
        return self._at

    @property
    def version_in_force(self) -> int:
        """The group's current state machine version. Unlike the object's attributes, it is not part
        of the state that `save` returns."""
        return self._raftcore_version

    def apply(self, command: Any, at: At) -> Any:
        """Run the method call that the command describes."""
        name, arguments, named = command
        method = getattr(type(self), name, None)
        if not isinstance(method, _Replicated):
            raise UsageError(f"{type(self).__qualname__} has no replicated method {name}")
        self._applier, self._at = get_ident(), at
        try:
            return method.method(self, *arguments, **named)
        finally:
            self._applier = None

    def _raftcore_on_deadline(self, at: At) -> None:
        self._applier, self._at = get_ident(), at
        try:
            self.on_deadline(at)
        finally:
            self._applier = None

    def _raftcore_on_version(self, version: int) -> None:
        self._applier, self._raftcore_version = get_ident(), version
        try:
            self.on_version(version)
        finally:
            self._applier = None

    def save(self) -> Any:
        """Return all attributes of the object, as its snapshot."""
        return vars(self)

    def restore(self, snapshot: Any) -> None:
        """Replace all attributes of the object with those in the snapshot."""
        vars(self).clear()
        vars(self).update(snapshot)
        # A program's own `save` may have added its slots, which hide the entries of `vars`.
        for name in _slots(type(self)):
            if name in vars(self):
                setattr(self, name, vars(self).pop(name))

    def _check(self) -> None:
        """Raise TypeError if an attribute cannot be saved in a snapshot."""
        has_own_save = overrides(self, "save", ReplicatedObject) or overrides(self, "save_to")
        if not has_own_save and (slots := _slots(type(self))):
            raise TypeError(
                f"{type(self).__qualname__} has the __slots__ {', '.join(slots)}, which snapshots "
                "do not store: remove `__slots__`, or implement a `save` that adds those that "
                "belong to the state. If members run like this, restart none of them before you "
                "have followed the changelog's upgrade step, because that can lose the values"
            )
        for name, value in vars(self).items():
            try:
                _encode_state(value, codec=self._raftcore_codec)
            except TypeError as error:
                raise TypeError(f"{type(self).__qualname__}.{name}: {error}") from None


def _slots(kind: type[ReplicatedObject]) -> list[str]:
    """Return the names of the attributes that the program's classes keep outside of `vars`."""
    bases = (it for it in kind.__mro__ if it is not ReplicatedObject and "__slots__" in vars(it))
    members = (pair for base in bases for pair in vars(base).items())
    return [name for name, it in members if isinstance(it, MemberDescriptorType)]
