"""Opens groups, for both the blocking host and the asyncio host."""

import weakref
from collections.abc import Iterable, Mapping
from itertools import compress

from .._errors import RaftError, UsageError
from .native import _Host, _Opening
from .replicated import ReplicatedObject
from .state_machine import StateMachine, check

type _Machines = Mapping[int, StateMachine]

# The state machines that were already passed to a group, on any host, keyed by `id()`. They are
# tracked here because a flag on the state machine itself would end up in its snapshots and copies.
_used: dict[int, weakref.ref[StateMachine]] = {}


def check_machine(machine: StateMachine) -> None:
    """Raise TypeError for a state machine that is known to be faulty."""
    check(machine)
    if isinstance(machine, ReplicatedObject):
        machine._check()


def claim(group: int, machine: StateMachine) -> None:
    """Mark a state machine as used. Reusing one would apply a log to a state that is not its
    own."""
    key, forget = id(machine), _used.pop
    mine = weakref.ref(machine, lambda _: forget(key, None))
    if _used.setdefault(key, mine) is not mine:
        raise UsageError(
            f"group {group}: this {type(machine).__qualname__} object was already used to open a "
            "group: make a new state machine each time you open a group"
        )


def _release(machines: Iterable[StateMachine]) -> None:
    for machine in machines:
        _used.pop(id(machine), None)


def check_arguments(machines: object, members: object) -> None:
    """Raise TypeError if an argument of `Host.groups` is not a mapping."""
    for name, given in (("machines", machines), ("members", members)):
        if not hasattr(given, "items") and (name == "machines" or given is not None):
            raise TypeError(
                f"argument '{name}' must be a mapping whose keys are the ids of the groups, "
                f"not {type(given).__name__}"
            )


def _check_is_not_sqlite(group: int, machine: StateMachine) -> None:
    if machine._raftcore_is_sqlite:
        raise UsageError(
            f"group {group}: a raftcore.sqlite.Database cannot run on a host with "
            "`snapshots_on_demand`, because it repairs its file by rebuilding it from a snapshot, "
            "which such a host does not keep: open the host without that option, or open this "
            "group on another host"
        )


class Openings:
    """Tracks calls of `Host.groups` that were interrupted. The groups of such a call continue to
    open in the background."""

    def __init__(self, host: _Host, *, snapshots_on_demand: bool) -> None:
        self._host = host
        self._snapshots_on_demand = snapshots_on_demand
        self._abandoned: dict[_Opening, _Machines] = {}

    def abandoned(self, machines: _Machines) -> list[_Opening]:
        """Return the abandoned attempts to open any of these groups. When a `Host.groups` call is
        interrupted, its groups keep opening in the background. Wait for these attempts to finish
        before calling `begin` to open the groups again."""
        calls = self._abandoned.copy().items()
        return [opening for opening, first in calls if not first.keys().isdisjoint(machines)]

    def begin(
        self, machines: _Machines, members: Mapping[int, Mapping[int, str]] | None
    ) -> _Opening:
        """Start opening the groups in `machines`, and return an `_Opening` to wait on. If an
        earlier call was interrupted but still opened these groups, return the `_Opening` of that
        call."""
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
            raise UsageError(f"`members` names the groups {unknown}, which are not in `machines`")
        for id, machine in machines.items():
            check_machine(machine)
            if self._snapshots_on_demand:
                _check_is_not_sqlite(id, machine)
        claimed: list[StateMachine] = []
        try:
            for id, machine in machines.items():
                claim(id, machine)
                claimed.append(machine)
            return self._host.opening([(id, it, members.get(id)) for id, it in machines.items()])
        except BaseException:
            _release(claimed)
            raise

    def abandon(self, opening: _Opening, machines: _Machines, error: BaseException) -> None:
        """Handle a `Host.groups` call that raised `error`. A RaftError means that opening failed,
        so roll it back. Any other exception only interrupted the call, so keep `opening` for a
        retry to resume."""
        if not isinstance(error, RaftError):
            self._abandoned[opening] = dict(machines)
        else:
            # A retry may reuse the state machines that the failed call never touched. The others
            # may already hold a restored state.
            _release(compress(machines.values(), opening.unused))

    def clear(self) -> None:
        """Drop the references to state machines after the host has closed."""
        self._abandoned.clear()


def _are_same(first: _Machines, second: _Machines) -> bool:
    return first.keys() == second.keys() and all(first[id] is second[id] for id in first)
