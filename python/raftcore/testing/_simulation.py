"""Tests a state machine by running it on simulated hosts, in virtual time."""

import atexit
import contextlib
import gc
import random
from collections.abc import Callable
from typing import Any, Generic, Self, TypeVar

from .._errors import NotAccepted, OutcomeUnknown, Rejected, StoppedError
from .._host.native import Group, _Simulation
from .._host.openings import check_machine, claim
from .._host.replicated import ReplicatedObject
from .._host.state_machine import StateMachine, overrides, supported_version
from ._replay import NotReplayed, first_difference
from ._states import describe, describe_state, reorder_sets

_Machine = TypeVar("_Machine", bound=StateMachine)

# The open simulations. They are closed at exit, because their threads must not outlive the
# interpreter.
_open: set[_Simulation] = set()


@atexit.register
def _close_all() -> None:
    while _open:
        _open.pop().close()


class SimulationFailure(AssertionError):
    """A Simulation found a bug, such as diverging members.

    The attribute `index` identifies the first command after which the members differ. It is the
    number that `apply(command, at)` received as `at.index`. It is None for other failures, such as
    a member that has stopped.
    """

    def __init__(self, seed: int, index: int | None, reason: str) -> None:
        super().__init__(seed, index, reason)
        self.seed: int = seed
        self.index: int | None = index
        self.reason: str = reason

    def __str__(self) -> str:
        return f"seed {self.seed}: {self.reason}"


class _Observer:
    """Observes one member's state machine until that member restarts. The native module calls this
    object before and after each command."""

    def __init__(self, simulation: Simulation[Any], member: int, machine: StateMachine) -> None:
        self.machine = machine
        self._member = member
        self._digest = simulation._digest
        self._history = simulation._history
        self.has_own_digest = self._digest is not None or machine._raftcore_is_sqlite

    def prepare(self, command: bytes | None, at: tuple[int, float, int], version: int) -> None:
        self._history.setdefault(at[0], (*at, command, version))
        if self._member > 1:
            reorder_sets(self.machine, self._member)

    def show(self, value: object) -> str:
        return describe(value)

    def digest(self) -> str:
        return describe_state(self.machine, self._digest)


class Simulation(Generic[_Machine]):
    """A group whose members are simulated hosts. They run the real host code, but use no ports,
    files or sleeps.

    `machine` is called to create a new state machine each time a member starts. With `pass_member`,
    the call receives the member's id (1 to `members`), for example to locate that member's
    database.

    After a member applies a command or runs `restore`, the simulation compares that member with the
    first member that reached the same command. It compares the command's result, `next_deadline()`
    and the state, as returned by `save` or `digest(machine)`. The comparison ignores the order of
    items in sets. Each member's sets are given a different iteration order, to expose code that
    depends on that order. A copy from `freeze_digest` runs after later commands, and must still
    write the digest of the state that it was taken from.

    If `machine` is a class or function that another process can import, `check` also applies all
    commands in two processes with different hash seeds and clocks. `replay=False` turns that off.

    Virtual time passes only during calls on the Simulation and its groups, so the same seed with
    the same calls gives the same execution. Use the Simulation in a `with` statement, or call
    `close`.
    """

    def __init__(
        self,
        machine: Callable[..., _Machine],
        *,
        seed: int = 0,
        members: int = 3,
        digest: Callable[[_Machine], object] | None = None,
        pass_member: bool = False,
        replay: bool = True,
    ) -> None:
        self.seed: int = seed
        self._make = machine
        self._digest = digest
        self._pass_member = pass_member
        self._replay = replay and not pass_member
        self._machines: dict[int, _Machine] = {}
        self._history: dict[int, tuple[int, float, int, bytes | None, int]] = {}
        self._start_error: BaseException | None = None
        self._needs_check = True
        try:
            self._native = _Simulation(self._start, seed, members)
        except StoppedError as error:
            raise (self._start_error or error) from None
        _open.add(self._native)

    def _start(self, member: int) -> _Observer:
        self._release(member)
        try:
            machine = self._make(member) if self._pass_member else self._make()
            check_machine(machine)
            # The native module asks for the version too, but reports only the text of an error.
            supported_version(machine)
            claim(1, machine)
        except BaseException as error:
            self._start_error = error
            raise
        self._machines[member] = machine
        return _Observer(self, member, machine)

    def _release(self, member: int) -> None:
        """End a member's previous state machine, as the end of its process would."""
        machine: Any = self._machines.pop(member, None)
        if machine is not None and machine._raftcore_is_sqlite:
            machine.close()
        elif machine is not None and overrides(machine, "persist"):
            # A reference cycle may keep its database open. Every sqlite3 connection has one.
            del machine
            gc.collect()

    def group(self, member: int) -> Group[_Machine]:
        """Return a member's `Group` handle. Calls on the handle raise StoppedError after that
        member crashes or restarts."""
        self._needs_check = True
        group: Group[_Machine] = self._native.group(member, self)
        if isinstance(machine := self._machines.get(member), ReplicatedObject):
            machine._group = group
        return group

    def machine(self, member: int) -> _Machine:
        """Return a member's current state machine, for example to call its `replicated` methods."""
        self.group(member)
        return self._machines[member]

    def leader(self) -> int | None:
        """Return the leader of the latest term, or None."""
        return self._native.leader()

    def advance(self, seconds: float) -> None:
        """Advance virtual time, by at most a week."""
        self._native.advance(seconds)

    def cut(self, member: int) -> None:
        """Isolate a member from all others, until `heal`."""
        self._native.cut(member)

    def heal(self) -> None:
        """Reconnect all isolated members."""
        self._native.heal()

    def crash(self, member: int) -> None:
        """Simulate a power loss on a member: its disk loses all unsynced writes."""
        self._native.crash(member)

    def restart(self, member: int) -> None:
        """Restart a member with a new state machine. A running member is crashed first."""
        self._native.restart(member)

    def run(self, steps: int, client: Callable[[Group[_Machine], random.Random], object]) -> None:
        """Randomly isolate, heal, crash, snapshot and restart members, and then call `check`.

        After each of the `steps` random actions, `client` is called with a member's group and a
        random generator, and should make a few calls. NotAccepted, OutcomeUnknown and Rejected from
        those calls are ignored.
        """
        for _ in range(steps):
            self._needs_check = False
            member, number = self._native.step()
            try:
                with contextlib.suppress(NotAccepted, OutcomeUnknown, Rejected):
                    client(self.group(member), random.Random(number))
            except Exception:
                # Check for diverged or stopped members before re-raising, because they are the
                # likely cause of the client's exception.
                self._needs_check = False
                self._native.step()
                raise
        self.check()

    def check(self) -> None:
        """Heal all faults, let all members catch up, and restart each member from a snapshot.

        Durable state machines restart from their databases instead, and then one of them also
        restores its snapshot.

        Raises SimulationFailure for the first divergence or stopped member in the whole simulation.
        """
        self._needs_check = False
        self._native.check()
        if not self._replay:
            return
        history = sorted(self._history.values())
        try:
            found = first_difference(self._make, self._digest, history, self.seed)
        except NotReplayed as error:
            reason = (
                "replaying the commands in a separate process failed; pass `replay=False` "
                f"to skip this check:\n{error}"
            )
            raise SimulationFailure(self.seed, None, reason) from None
        if found:
            raise SimulationFailure(self.seed, *found)

    def close(self) -> None:
        """Close the simulation, without calling `check`."""
        self._needs_check = False
        self._native.close()
        _open.discard(self._native)
        for member in list(self._machines):
            self._release(member)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *raised: object) -> None:
        self.close()
