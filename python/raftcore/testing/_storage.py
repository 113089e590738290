"""A conformance suite for a storage: it must return what the core's MemoryStorage returns."""

from collections.abc import Callable

from .. import (
    Compacted,
    Config,
    ConfState,
    MemoryStorage,
    RaftError,
    RawNode,
    Ready,
    Storage,
    Unavailable,
)

VOTERS = (1, 2, 3)
EVERYTHING = 2**63


def check_storage[Own: Storage](
    make: Callable[[ConfState], Own],
    persist: Callable[[Own, Ready], None],
    *,
    reopen: Callable[[Own], Own] | None = None,
) -> None:
    """Raise AssertionError unless your storage behaves like the core's MemoryStorage.

    `make` creates an empty storage with the given initial members. `persist` writes a Ready to the
    storage, and `reopen` closes it and opens it again from its stored data. The check runs a node
    on the storage. That node becomes leader, is isolated with unreplicated entries, has those
    entries overwritten, catches up from a snapshot, and then appends more entries.
    """
    _Check(make, persist, reopen).run()


class _Check:
    def __init__[Own: Storage](
        self,
        make: Callable[[ConfState], Own],
        persist: Callable[[Own, Ready], None],
        reopen: Callable[[Own], Own] | None,
    ) -> None:
        members = ConfState(VOTERS)
        self.own: Storage = make(members)
        self.reference = MemoryStorage(voters=VOTERS)
        self.write = persist
        self.reopen = reopen
        self.storages = {i: MemoryStorage(voters=VOTERS) for i in (1, 2)}
        self.nodes = {i: RawNode(Config(id=i, seed=i), self.storages[i]) for i in (1, 2)}
        self.nodes[3] = RawNode(Config(id=3, seed=3), self.own)
        self.inbox: dict[int, list[bytes]] = {i: [] for i in VOTERS}
        self.cut: set[int] = set()

    def run(self) -> None:
        self.compare("when it is new")
        self.nodes[3].campaign()
        self.settle()
        self.propose(3, 5)
        self.compare("after a few entries")
        self.cut = {3}
        self.propose(3, 4)
        self.compare("with entries that no other node has")
        self.elect(1)
        self.propose(1, 2)
        self.cut = set()
        self.settle(ticks=3)
        self.compare("after its entries were overwritten")
        self.restart("after it was opened again")
        self.cut = {3}
        self.propose(1, 6)
        status = self.nodes[1].status()
        data = bytes(range(256)) * 40
        self.storages[1].create_snapshot(status.applied, data, status.conf_state)
        self.storages[1].compact(status.applied)
        self.cut = set()
        self.settle(ticks=5)
        self.compare("after a snapshot")
        assert self.own.snapshot().data == data, "the storage changed the snapshot's data"
        self.propose(1, 3)
        self.compare("with entries after a snapshot")
        self.restart("after it was opened again from a snapshot")

    def elect(self, member: int) -> None:
        for _ in range(200):
            for i in (1, 2):
                self.nodes[i].tick()
            self.settle()
            if self.nodes[member].soft_state().leader == member:
                return
            leader = self.nodes[member].soft_state().leader
            if leader is not None and leader not in self.cut:
                self.nodes[leader].transfer_leader(member)
        raise AssertionError("no leader was elected")

    def propose(self, member: int, count: int) -> None:
        for n in range(count):
            self.nodes[member].propose(b"entry %d of %d " % (n, member) + bytes(n * 100))
            self.settle()

    def settle(self, ticks: int = 0) -> None:
        for _ in range(10_000):
            busy = False
            for i, node in self.nodes.items():
                messages, self.inbox[i] = self.inbox[i], []
                # Use `step_many`, which does not raise for refused messages. A leader that was
                # isolated refuses some of the first messages after it reconnects.
                node.step_many(messages)
                busy = self.handle(i, node) or busy or bool(messages)
            if not busy:
                if ticks == 0:
                    return
                ticks -= 1
                for node in self.nodes.values():
                    node.tick()
        raise AssertionError("the group keeps producing Readies")

    def handle(self, i: int, node: RawNode) -> bool:
        ready = node.ready()
        if ready is None:
            return False
        if i == 3:
            self.write(self.own, ready)  # type: ignore[arg-type]
            self.reference.persist(ready)
        else:
            self.storages[i].persist(ready)
        for to, data in (*ready.outgoing, *ready.outgoing_after_sync):
            if not {i, to} & self.cut:
                self.inbox[to].append(data)
        for entry in ready.committed:
            node.apply_conf_change(entry)
        try:
            node.advance(ready)
        except RaftError as error:
            raise AssertionError(f"persisted data is missing: {error}") from error
        return True

    def restart(self, when: str) -> None:
        if self.reopen is None:
            return
        self.nodes[3].close()
        self.own = self.reopen(self.own)  # type: ignore[arg-type]
        self.compare(when)
        applied = self.reference.snapshot().index
        self.nodes[3] = RawNode(Config(id=3, seed=3, applied=applied), self.own)

    def compare(self, when: str) -> None:
        own, reference = self.own, self.reference
        assert own.initial_state() == reference.initial_state(), f"initial_state {when}"
        first, last = reference.first_index(), reference.last_index()
        assert (own.first_index(), own.last_index()) == (first, last), f"the bounds {when}"
        for index in range(first - 1, last + 1):
            assert own.term(index) == reference.term(index), f"term({index}) {when}"
        for low in range(first, last + 1):
            for high in range(low + 1, last + 2):
                for most in (0, 300, EVERYTHING):
                    found = list(own.entries(low, high, most))
                    expected = list(reference.entries(low, high, most))
                    assert found == expected, f"entries({low}, {high}, {most}) {when}"
        self.expect(Unavailable, lambda: own.entries(last + 1, last + 2, EVERYTHING), when)
        if first > 1:
            self.expect(Compacted, lambda: own.entries(first - 1, first, EVERYTHING), when)
        snapshot = reference.snapshot()
        if snapshot.index:
            assert own.snapshot() == snapshot, f"snapshot {when}"

    @staticmethod
    def expect(error: type[RaftError], call: Callable[[], object], when: str) -> None:
        try:
            call()
        except error:
            return
        raise AssertionError(f"{error.__name__} should have been raised {when}")
