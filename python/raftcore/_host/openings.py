"""The calls that open groups, for the blocking host and for that of asyncio."""

from __future__ import annotations

import weakref
from itertools import compress

from .._errors import RaftError, UsageError
from .replicated import ReplicatedObject
from .state_machine import StateMachine, check, log_warning

# typing takes longer to import than everything else here.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from .native import _Host, _Opening

    _Machines = Mapping[int, StateMachine]

# The state machines that a group of any host has or has had, by `id`. A mark on the object itself
# would get into its snapshots and copies.
_used: dict[int, weakref.ref[StateMachine]] = {}


def _claim(group: int, machine: StateMachine, *, is_strict: bool) -> bool:
    """Return whether a state machine is new. The log would be applied to a used one again."""
    key, forget = id(machine), _used.pop
    mine = weakref.ref(machine, lambda _: forget(key, None))
    if _used.setdefault(key, mine) is mine:
        return True
    text = (
        f"group {group}: this {type(machine).__qualname__} object was given to a group that "
        "is open already or was before: make a new state machine for each opening"
    )
    if is_strict:
        raise UsageError(text)
    log_warning(text)
    return False


def _release(machines: Iterable[StateMachine]) -> None:
    for machine in machines:
        _used.pop(id(machine), None)


def check_arguments(machines: object, members: object) -> None:
    """Refuse arguments of `groups` that are not mappings."""
    for name, given in (("machines", machines), ("members", members)):
        if not hasattr(given, "items") and (name == "machines" or given is not None):
            raise TypeError(
                f"argument '{name}' must be a mapping whose keys are the ids of the groups, "
                f"not {type(given).__name__}"
            )


class Openings:
    """Remembers the calls whose callers were interrupted: their groups open nevertheless."""

    def __init__(self, host: _Host) -> None:
        self._host = host
        self._abandoned: dict[_Opening, _Machines] = {}
        # For each group, how many calls have opened it or are opening it.
        self._counts: dict[int, int] = {}

    def abandoned(self, machines: _Machines) -> list[_Opening]:
        """Return the interrupted calls for some of these groups. Wait for them before `begin`."""
        calls = self._abandoned.copy().items()
        return [opening for opening, first in calls if not first.keys().isdisjoint(machines)]

    def begin(
        self, machines: _Machines, members: Mapping[int, Mapping[int, str]] | None
    ) -> _Opening:
        """Return the interrupted call that has opened these groups, or a new one."""
        for opening in self.abandoned(machines):
            first = self._abandoned[opening]
            if opening.has_succeeded and not _are_same(first, machines):
                ids = ", ".join(map(str, first))
                raise UsageError(
                    f"group {ids} is open already, with the state machine of a call that was "
                    "cancelled: pass that same object, or close the host and open it again"
                )
            del self._abandoned[opening]
            if opening.has_succeeded:
                return opening
        members = members or {}
        if unknown := [id for id in members if id not in machines]:
            raise UsageError(f"`members` names the groups {unknown}, which `machines` lacks")
        for machine in machines.values():
            check(machine)
            if isinstance(machine, ReplicatedObject):
                machine._check()
        claimed: list[StateMachine] = []
        try:
            for id, machine in machines.items():
                # Released programs open each group of a host once, and one at a time. They may
                # reuse an object that keeps no state, and only get a warning.
                is_strict = len(machines) > 1 or self._counts.get(id, 0) > 0
                if _claim(id, machine, is_strict=is_strict):
                    claimed.append(machine)
            opening = self._host.opening([(id, it, members.get(id)) for id, it in machines.items()])
        except BaseException:
            _release(claimed)
            raise
        self._count(machines, 1)
        return opening

    def _count(self, machines: _Machines, change: int) -> None:
        for id in machines:
            self._counts[id] = self._counts.get(id, 0) + change

    def abandon(self, opening: _Opening, machines: _Machines, error: BaseException) -> None:
        """Keep a call that has ended with this exception, unless that is the host's answer."""
        if not isinstance(error, RaftError):
            self._abandoned[opening] = dict(machines)
        else:
            # When one group of a call is refused, the others may have restored their state.
            _release(compress(machines.values(), opening.unused))
            self._count(machines, -1)

    def clear(self) -> None:
        """Release the state machines: the host is closed."""
        self._abandoned.clear()


def _are_same(first: _Machines, second: _Machines) -> bool:
    return first.keys() == second.keys() and all(first[id] is second[id] for id in first)
