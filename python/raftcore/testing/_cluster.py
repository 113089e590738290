"""A deterministic, single-threaded group of nodes in virtual time, with fault injection."""

import contextlib
import json
import random
from collections.abc import Callable, Generator, Iterable
from typing import Any, Protocol

from .. import (
    ConfChange,
    ConfChangeKind,
    Config,
    ConfState,
    Entry,
    InvalidMessage,
    MemoryStorage,
    NotLeader,
    Position,
    ProposalDropped,
    RaftError,
    RawNode,
    Ready,
    RefusalReason,
    Role,
    SnapshotStatus,
    Status,
)
from .._functions import check_not_coroutine, check_not_generator
from .._raftcore import _InvariantChecks
from ._svg import timeline
from ._violation import Violation

# The format version of a simulation's JSON recording. A replay behaves as SimCluster did in the
# recording's version. A recording without a version number has version 1. In version 1, a removed
# leader keeps leading by default, and only `snapshot_entries` decides when a snapshot is taken.
_VERSION = 2


class Machine(Protocol):
    """The application's state machine."""

    def apply(self, data: bytes) -> Any:
        """Apply a committed payload."""
        ...

    def snapshot(self) -> bytes:
        """Return the whole state. Equal states must give equal bytes."""
        ...

    def restore(self, data: bytes) -> None:
        """Replace the whole state with one that `snapshot` returned."""
        ...


class RegisterMachine:
    """The simplest state machine: a list of all payloads."""

    def __init__(self) -> None:
        self.log: list[bytes] = []

    def apply(self, data: bytes) -> int:
        """Append the payload, and return the new length of the list."""
        self.log.append(data)
        return len(self.log)

    def snapshot(self) -> bytes:
        """Return the list as JSON."""
        return json.dumps([data.hex() for data in self.log]).encode()

    def restore(self, data: bytes) -> None:
        """Read the list from JSON."""
        self.log = [bytes.fromhex(item) for item in json.loads(data)]


def _ids(members: ConfState) -> set[int]:
    return {*members.voters, *members.voters_outgoing, *members.learners}


def _call(machine: Machine, name: str, data: bytes) -> None:
    """Call `apply` or `restore`. If neither ran, all states would be equal, and pass the checks."""
    method, title = getattr(machine, name), f"the machine's `{name}`"
    if (result := method(data)) is not None:
        check_not_generator(title, method)
        check_not_coroutine(title, result, "use `def`, because SimCluster has no event loop")


class _Member:
    """A node, its disk, and its state machine."""

    def __init__(self, config: Config, machine: Machine) -> None:
        self.config = config
        self.machine = machine
        self.node: RawNode | None = None
        self.memory = MemoryStorage()
        self.members = ConfState()
        # The Ready that is being written to the simulated disk. The write completes at tick `due`,
        # and a crash before then can lose it.
        self.working: Ready | None = None
        self.due = 0
        self.applied = 0
        # The node's status when `_look` last ran. `_look` compares it with the current status, and
        # adds the differences to the trace.
        self.seen: Status


class SimCluster:
    """A simulated Raft group whose nodes have the ids 1 to `size`. It runs in virtual time.

    Time passes only in `tick`. The same seed and the same calls give the same execution and the
    same `trace`. The cluster runs the invariant checks of the core's simulator on every call to a
    node, every Ready, every sent message, each storage and each state machine. A failed check
    raises Violation with the check's name. `machine` creates a state machine for each node. The
    highest allowed member id is 7.
    """

    def __init__(
        self,
        size: int = 3,
        *,
        seed: int = 0,
        machine: Callable[[], Machine] = RegisterMachine,
        snapshot_entries: int = 0,
        **config: Any,
    ) -> None:
        self.seed: int = seed
        self.now: int = 0
        self.trace: list[dict[str, Any]] = []
        self._setup = {"size": size, "seed": seed, "snapshot_entries": snapshot_entries, **config}
        self._version = _VERSION
        self._make_machine = machine
        self._config = config
        self._snapshot_entries = snapshot_entries
        self._random = random.Random(seed)
        self._members: dict[int, _Member] = {}
        self._network: list[tuple[int, int, int, int, bytes]] = []
        self._posted = 0
        self._groups: dict[int, int] = {}
        self._loss = 0.0
        self._delays = (1, 1)
        self._disk_delays = (0, 0)
        self._actions: list[list[Any]] = []
        voters = ConfState(range(1, size + 1))
        for member in voters.voters:
            self._add(member, voters)
        self._checks = _InvariantChecks(voters, machine().snapshot())
        for member in self._members:
            self._start(member)

    # Methods that advance virtual time.

    def tick(self, count: int = 1) -> None:
        """Advance virtual time: deliver messages, tick the nodes, and complete disk writes."""
        with self._action("tick", count):
            for _ in range(count):
                self._tick()

    def run_until(
        self, condition: Callable[[SimCluster], object], ticks: int = 1_000
    ) -> SimCluster:
        """Tick until the condition holds. Raises AssertionError on timeout."""
        for _ in range(ticks):
            if condition(self):
                return self
            self.tick()
        if condition(self):
            return self
        tail = "\n".join(json.dumps(event) for event in self.trace[-20:])
        raise AssertionError(
            f"the condition was not met within {ticks} ticks; you can reproduce this with "
            f"seed={self.seed}\n{tail}"
        )

    # Methods that inject faults.

    def partition(self, *groups: Iterable[int]) -> None:
        """Partition the network, so that messages pass only within each of the given sets of
        members.

        A member that is not listed in any of the `groups` is isolated from all other members.
        """
        lists = [sorted(group) for group in groups]
        with self._action("partition", *lists):
            numbered = enumerate(lists, 1)
            self._groups = {member: number for number, group in numbered for member in group}
            for place, member in enumerate(self._members):
                self._groups.setdefault(member, -1 - place)
            self._note("partition", groups=lists)

    def heal(self) -> None:
        """Remove all partitions, message loss and delays."""
        with self._action("heal"):
            self._groups, self._loss, self._delays = {}, 0.0, (1, 1)
            self._note("heal")

    def drop(self, share: float) -> None:
        """Drop this fraction of all messages from now on."""
        with self._action("drop", share):
            self._loss = share

    def delay(self, least: int, most: int) -> None:
        """Give each later message a random delay. The delay is between `least` and `most` ticks, so
        messages can overtake each other."""
        with self._action("delay", least, most):
            self._delays = (max(1, least), max(1, least, most))

    def slow_disks(self, least: int, most: int) -> None:
        """Make each write take `least` to `most` ticks. A crash can lose an unfinished write."""
        with self._action("slow_disks", least, most):
            self._disk_delays = (least, max(least, most))

    def crash(self, member: int, lose_unsynced: bool = True) -> None:
        """Kill a node. `lose_unsynced` decides whether its unfinished write is lost or stored."""
        with self._action("crash", member, lose_unsynced):
            one = self._members[member]
            if one.node is None:
                return
            one.node.close()
            if one.working is not None and not lose_unsynced:
                self._write(member, one.working)
            one.node, one.working = None, None
            self._checks.crashed(member)
            self._note("crash", node=member)

    def restart(self, member: int) -> None:
        """Start a crashed node from its disk."""
        with self._action("restart", member):
            if self._members[member].node is None:
                self._start(member)
                self._note("restart", node=member)
                self._look(member)

    # Methods that send requests to the nodes.

    def propose(self, data: bytes, member: int | None = None) -> Position | None:
        """Propose on a member, by default the leader. Return None if that is not accepted."""
        with self._action("propose", data.hex(), member):
            node = self._node(member or self.leader())
            try:
                position = node.propose(data) if node is not None else None
            except NotLeader, ProposalDropped:
                position = None
            self._settle_all()
            return position

    def campaign(self, member: int) -> None:
        """Make a member start an election now."""
        with self._action("campaign", member):
            node = self._node(member)
            if node is not None:
                node.campaign()
                self._settle_all()

    def transfer(self, to: int) -> None:
        """Ask the leader to transfer leadership to this member."""
        with self._action("transfer", to):
            node = self._node(self.leader())
            if node is not None:
                try:
                    node.transfer_leader(to)
                except RaftError as error:
                    self._note("refused", why=str(error))
                self._settle_all()

    def change(self, kind: ConfChangeKind, member: int) -> None:
        """Propose a membership change at the leader; a new member starts empty.

        If there is no leader, `change` does nothing. Like any proposal, the change may be refused
        or lost. ADD_VOTER promotes a learner. A removed member keeps running until you crash it.
        """
        with self._action("change", int(kind), member):
            node = self._node(self.leader())
            if node is None:
                return
            if member not in self._members:
                self._add(member, ConfState())
                self._start(member)
            try:
                node.propose_conf_change(ConfChange(ConfChangeKind(kind), member))
            except RaftError as error:
                self._note("refused", why=str(error))
            self._settle_all()

    # Methods that inspect the cluster.

    @property
    def members(self) -> list[int]:
        """The ids of all nodes, crashed and removed ones included."""
        return sorted(self._members)

    def alive(self) -> list[int]:
        """Return the ids of the running nodes."""
        return [member for member in self.members if self._members[member].node is not None]

    def leader(self) -> int | None:
        """Return the running leader with the highest term, or None."""
        leading = [
            (status.term, status.id)
            for status in (self.node(member).status() for member in self.alive())
            if status.role is Role.LEADER
        ]
        return max(leading)[1] if leading else None

    def node(self, member: int) -> RawNode:
        """Return the RawNode of a running member."""
        node = self._members[member].node
        if node is None:
            raise KeyError(f"node {member} is down")
        return node

    def machine(self, member: int) -> Any:
        """Return a member's state machine."""
        return self._members[member].machine

    def applied(self, member: int) -> int:
        """Return a member's applied index."""
        return self._members[member].applied

    def converged(self) -> bool:
        """Whether all running members of the leader's group have caught up. Each must have applied
        the leader's whole log, and their states must be equal. False if there is no leader."""
        leader = self.leader()
        if leader is None:
            return False
        status = self.node(leader).status()
        # Consider only the current members, because a node outside the group receives no entries.
        alive = {leader, *_ids(status.conf_state)}.intersection(self.alive())
        return all(self.applied(member) == status.last_index for member in alive) and (
            len({self.machine(member).snapshot() for member in alive}) == 1
        )

    # Methods that export and replay the trace of a simulation.

    def to_json(self) -> str:
        """Return the simulation so far as JSON: the inputs for `replay`, and the trace."""
        run = {"setup": self._setup, "actions": self._actions, "trace": self.trace}
        return json.dumps({"version": self._version, **run}, indent=1)

    @classmethod
    def replay(cls, text: str, machine: Callable[[], Machine] = RegisterMachine) -> SimCluster:
        """Replay a simulation from the output of `to_json`. Raises AssertionError if the new trace
        differs from the recorded one."""
        run = json.loads(text)
        version: int = run.get("version", 1)
        if version == 1:
            run["setup"].setdefault("step_down_on_removal", False)
        cluster = cls(machine=machine, **run["setup"])
        cluster._version = version
        for name, *arguments in run["actions"]:
            if name == "propose":
                arguments[0] = bytes.fromhex(arguments[0])
            getattr(cluster, name)(*arguments)
        assert cluster.trace == run["trace"], "the replay diverged from the recorded run"
        return cluster

    def svg(self) -> str:
        """Draw the simulation as an SVG timeline, with a row for each node. It shows roles as
        colours, and marks crashes and partitions."""
        return timeline(self.trace, self.members, self.now)

    # Internals.

    def _note(self, event: str, **fields: Any) -> None:
        self.trace.append({"t": self.now, "event": event, **fields})

    @contextlib.contextmanager
    def _action(self, name: str, *arguments: Any) -> Generator[None]:
        """Record a call such as `tick` or `crash` for replay, and any invariant violation that it
        causes."""
        if self._actions and name == "tick" and self._actions[-1][0] == "tick":
            self._actions[-1][1] += arguments[0]
        else:
            self._actions.append([name, *arguments])
        try:
            yield
        except Violation as violation:
            self._note("violation", check=violation.check)
            violation.add_note(f"you can reproduce this with seed={self.seed}")
            raise

    def _add(self, member: int, members: ConfState) -> None:
        if member > _InvariantChecks.MEMBERS:
            raise ValueError(
                f"member {member}: the highest supported id is {_InvariantChecks.MEMBERS}"
            )
        seed = self._random.getrandbits(64)
        config = Config(id=member, seed=seed, **self._config)
        one = _Member(config, self._make_machine())
        one.memory = MemoryStorage(voters=members.voters)
        self._members[member] = one

    def _start(self, member: int) -> None:
        one = self._members[member]
        snapshot = one.memory.snapshot()
        one.machine = self._make_machine()
        one.applied, one.members = snapshot.index, one.memory.initial_state()[1]
        if snapshot.index:
            _call(one.machine, "restore", snapshot.data)
        one.config = one.config.replace(applied=one.applied)
        one.node = RawNode(one.config, one.memory)
        one.seen = one.node.status()
        self._checks.watch(one.node, one.config, one.memory, one.applied)

    def _node(self, member: int | None) -> RawNode | None:
        return self._members[member].node if member in self._members else None

    def _tick(self) -> None:
        self.now += 1
        due = sorted(item for item in self._network if item[0] <= self.now)
        self._network = [item for item in self._network if item[0] > self.now]
        for _, _, sender, to, data in due:
            node = self._node(to)
            if node is None or not self._connected(sender, to):
                continue
            self._step(node, data)
            self._settle(to)
        for member in self.alive():
            self.node(member).tick()
            self._settle(member)

    def _step(self, node: RawNode, data: bytes) -> None:
        try:
            node.step(data)
        except ProposalDropped, NotLeader:
            pass
        except InvalidMessage as error:
            # Ignore a message from a non-member: a member's response may arrive after its removal.
            # Any other refused message is a bug.
            if error.reason is not RefusalReason.NOT_A_MEMBER:
                raise

    def _settle_all(self) -> None:
        for member in self.alive():
            self._settle(member)

    def _settle(self, member: int) -> None:
        """Process a node's Readies, until one has to wait for its disk write."""
        one = self._members[member]
        while one.node is not None:
            self._look(member)
            if one.working is None:
                one.working = one.node.ready()
                if one.working is None:
                    return
                self._send(member, one.working, after_sync=False)
                one.due = self.now
                if one.working.must_sync:
                    one.due += self._random.randint(*self._disk_delays)
            if one.due > self.now:
                return
            self._finish(member, one, one.working)

    def _finish(self, member: int, one: _Member, ready: Ready) -> None:
        assert one.node is not None
        self._write(member, ready)
        self._send(member, ready, after_sync=True)
        if ready.snapshot is not None:
            _call(one.machine, "restore", ready.snapshot.data)
            one.applied, one.members = ready.snapshot.index, ready.snapshot.conf_state
            self._checks.restored(member, ready.snapshot, one.machine.snapshot())
            self._note("snapshot", node=member, index=one.applied)
        for entry in ready.committed:
            self._apply(member, one, entry)
        if ready.committed:
            self._note("applied", node=member, index=one.applied)
        one.working = None
        one.node.advance(ready)
        self._compact(one)

    def _apply(self, member: int, one: _Member, entry: Entry) -> None:
        assert one.node is not None
        change = entry.conf_change()
        if change is None and entry.data:
            _call(one.machine, "apply", entry.data)
        one.applied = entry.index
        self._checks.applied(member, entry, one.machine.snapshot())
        if change is None:
            return
        applied = one.node.apply_conf_change(entry)
        if applied.overtaken and self._version > 1:
            # The node has already accepted a snapshot that is newer than this entry. So
            # `apply_conf_change` returned the snapshot's membership, not the membership at this
            # entry. Treat the membership as unknown until the snapshot arrives in the node's next
            # Ready.
            one.members = ConfState()
        else:
            one.members = applied.conf_state
            self._checks.changed(member, entry.index, one.members)

    def _write(self, member: int, ready: Ready) -> None:
        one = self._members[member]
        self._persist(one.memory, ready)
        self._checks.stored(member, one.memory)

    def _persist(self, memory: MemoryStorage, ready: Ready) -> None:
        memory.persist(ready)

    def _compact(self, one: _Member) -> None:
        # Take no snapshot until the node knows the membership, which a snapshot must contain. A
        # joining node knows it only after applying its first membership change.
        if not self._snapshot_entries or not one.members.voters:
            return
        last = one.memory.snapshot()
        is_due = one.applied - last.index >= self._snapshot_entries
        # Also take a snapshot if the last one does not list every current member, because a new
        # member ignores a snapshot that does not list it.
        lacks_member = last.index > 0 and not _ids(one.members) <= _ids(last.conf_state)
        if is_due or (lacks_member and self._version > 1):
            one.memory.create_snapshot(one.applied, one.machine.snapshot(), one.members)
            one.memory.compact(one.applied)

    def _send(self, sender: int, ready: Ready, *, after_sync: bool) -> None:
        messages = ready.messages_after_sync if after_sync else ready.messages
        node = self._members[sender].node
        for message in messages:
            self._checks.released(sender, message)
            if message.snapshot is not None and node is not None:
                node.report_snapshot(message.to, SnapshotStatus.FINISHED)
            lost = self._random.random() < self._loss
            if lost or not self._connected(sender, message.to):
                continue
            self._posted += 1
            arrival = self.now + self._random.randint(*self._delays)
            item = (arrival, self._posted, sender, message.to, message.encode())
            self._network.append(item)

    def _connected(self, one: int, other: int) -> bool:
        return self._groups.get(one, 0) == self._groups.get(other, 0)

    def _look(self, member: int) -> None:
        """Record the changes of a node's status in the trace."""
        one, status = self._members[member], self.node(member).status()
        before, one.seen = one.seen, status
        if (before.role, before.term) != (status.role, status.term):
            self._note("role", node=member, role=status.role.name.lower(), term=status.term)
        if status.vote not in (None, before.vote, member):
            self._note("vote", node=member, candidate=status.vote, term=status.term)
