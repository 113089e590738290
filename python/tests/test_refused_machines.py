"""Tests the refusal of faulty state machines, and the steps that rescue the state of one that has
run already. Such a run is imitated by a class that has the same effect, but passes the check."""

import asyncio
import json
from dataclasses import dataclass

import pytest
from conftest import Jobs
from processes import wait_until

import raftcore as raft
from raftcore import aio
from raftcore.sqlite import Database
from raftcore.testing import Simulation

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "timeout": 60}


@pytest.fixture
def host(tmp_path):
    with raft.Host(tmp_path / "host", **ALONE) as host:
        yield host


def open_blocking(folder, make):
    with raft.Host(folder, **ALONE) as host:
        host.group(make(), id=1)
        host.group(make(), id=2)


def open_in_asyncio(folder, make):
    async def main():
        async with aio.Host(folder, **ALONE) as host:
            await host.group(make(), id=1)
            await host.group(make(), id=2)

    asyncio.run(main())


def open_in_kit(folder, make):
    Simulation(make, replay=False).close()


@pytest.fixture(params=[open_blocking, open_in_asyncio, open_in_kit])
def open_groups(request, tmp_path):
    return lambda make: request.param(tmp_path / "host", make)


def having(base=Jobs, **members):
    return type("Machine", (base,), members)


def nothing(*arguments):
    return None


class Shop(raft.ReplicatedObject):
    def __init__(self):
        self.stock, self.orders = 0, []

    @raft.replicated
    def set_stock(self, stock):
        self.stock = stock

    @raft.replicated
    def order(self, name):
        if not self.stock:
            raise raft.Rejected("sold out")
        self.stock -= 1
        self.orders.append(name)


class Slotted(Shop):
    __slots__ = ("stock",)


@dataclass(slots=True)
class SlottedData(raft.ReplicatedObject):
    count: int = 0


FAULTS = {
    "save_to": (having(save_to=nothing), "has save_to but no restore_from"),
    "persist": (having(persist=nothing), "has no method persisted,"),
    "persisted": (having(persisted=nothing), "has no method persist,"),
    "next_deadline": (having(next_deadline=nothing), "has no method on_deadline,"),
    "on_deadline": (having(Shop, on_deadline=nothing), "has no method next_deadline,"),
    "slots": (Slotted, "Slotted has the __slots__ stock,"),
    "inherited slots": (having(Slotted), "Machine has the __slots__ stock,"),
    "slots of a dataclass": (SlottedData, "SlottedData has the __slots__ count,"),
    "version as a number": (having(machine_version=2), "machine_version must be a method"),
    "version as a text": (having(machine_version=lambda _: "1.2"), "that returns an int"),
    "negative version": (having(machine_version=lambda _: -1), "from 0 to"),
    "large version": (having(machine_version=lambda _: 2**32), "from 0 to"),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_a_faulty_state_machine_is_refused(open_groups, fault):
    kind, text = FAULTS[fault]
    with pytest.raises(TypeError, match=text):
        open_groups(kind)


def test_one_object_for_two_groups_or_members_is_refused(open_groups):
    machine = Jobs()
    with pytest.raises(raft.UsageError, match="make a new state machine"):
        open_groups(lambda: machine)


def test_a_database_with_half_a_timer_is_refused(host, tmp_path):
    kind = having(Database, migrations=["CREATE TABLE t (a)"], apply=nothing, on_deadline=nothing)
    with kind(tmp_path / "db") as machine, pytest.raises(TypeError, match="no method next_dead"):
        host.group(machine)


class Due(Jobs):
    def __init__(self):
        super().__init__()
        self.next_deadline = 5


HEALTHY = {
    "halves from two classes": having(having(next_deadline=nothing), on_deadline=nothing),
    "inherited restore_from": having(having(restore_from=nothing), save_to=nothing),
    "an attribute with the name of a timer method": Due,
    "slots of a StateMachine": having(__slots__=("jobs",)),
    "empty slots": having(Shop, __slots__=()),
    "slots and an inherited save": having(having(Slotted, save=lambda self: {"stock": self.stock})),
    "slots and save_to": having(Slotted, save_to=nothing, restore_from=nothing),
}


@pytest.mark.parametrize("case", HEALTHY)
def test_a_similar_but_healthy_state_machine_opens(host, case):
    host.group(HEALTHY[case]()).barrier()


def test_a_slot_for_weak_references_is_no_state(host):
    class Weak:
        __slots__ = ("__weakref__",)

    host.group(type("Machine", (Shop, Weak), {})()).barrier()


@pytest.mark.parametrize("has_restore", [False, True])
def test_slots_that_save_adds_are_restored(host, has_restore):
    class Saving(Slotted):
        def save(self):
            return {**super().save(), "stock": self.stock}

    class Restoring(Saving):
        def restore(self, snapshot):
            self.stock, self.orders = snapshot["stock"], snapshot["orders"]

    kind = Restoring if has_restore else Saving
    group = host.group(shop := kind())
    shop.set_stock(5)
    group.snapshot()
    group.close()
    assert host.group(kind()).read(lambda it: (it.stock, vars(it))) == (5, {"orders": []})


# Opening again.


def test_an_object_that_has_run_is_refused_on_another_host(tmp_path):
    with raft.Host(tmp_path, **ALONE) as host:
        host.group(machine := Jobs()).propose("a")
    with raft.Host(tmp_path, **ALONE) as host, pytest.raises(raft.UsageError, match="already used"):
        host.group(machine)
    assert machine.jobs == ["a"]


def test_an_object_beside_a_refused_one_can_still_open(host):
    with pytest.raises(TypeError, match="machine_version"):
        host.groups({1: (machine := Jobs()), 2: having(machine_version=2)()})
    assert host.group(machine).propose("a") == 1


@pytest.mark.parametrize("single_thread", [False, True])
def test_after_a_failed_opening_only_an_unchanged_object_can_open(tmp_path, single_thread):
    def fail(self, snapshot):
        raise OSError("not now")

    with raft.Host(tmp_path, single_thread=single_thread, **ALONE) as host:
        for group in host.groups({1: Jobs(), 2: Jobs()}).values():
            group.propose("a")
            group.snapshot()
            group.close()
        with pytest.raises(raft.StoppedError, match="not now"):
            host.groups({1: having(restore=fail)(), 2: (restored := Jobs()), 3: (new := Jobs())})
        with pytest.raises(raft.UsageError, match="already used"):
            host.group(restored, id=2)
        assert host.group(new, id=3).propose("b") == 1


# Rescues.


class OmitsTheStock(Slotted):
    def save(self):
        return super().save()


class SavesNone(Shop):
    def save(self):
        return None


@pytest.mark.parametrize("faulty", [OmitsTheStock, SavesNone])
def test_values_that_snapshots_omit_are_read_out_and_written_back(host, faulty):
    class Cured(Shop):
        def restore(self, snapshot):
            super().restore({"stock": 0, "orders": [], **(snapshot or {})})

        @raft.replicated
        def set_all(self, stock, orders):
            self.stock, self.orders = stock, orders

    group = host.group(shop := faulty())
    shop.set_stock(5)
    shop.order("first")
    group.snapshot()
    shop.order("second")
    values = group.read(lambda it: (it.stock, it.orders))
    group.snapshot()
    group.close()
    group = host.group(shop := Cured())
    shop.set_all(*values)
    assert not group.verify().differing
    group.snapshot()
    group.close()
    assert host.group(Cured()).read(vars) == {"stock": 3, "orders": ["first", "second"]}


def test_a_database_with_repeated_commands_is_rebuilt(host, tmp_path):
    file = tmp_path / "database"

    class Stored(Jobs):
        def __init__(self):
            self.jobs, self.mark = json.loads(file.read_text()) if file.exists() else ([], "")

        def persist(self, mark):
            file.write_text(json.dumps([self.jobs, mark.hex()]))
            return True

        def persisted(self):
            return bytes.fromhex(self.mark) or None

    def run(kind, job):
        group = host.group(kind())
        group.propose(job)
        jobs = group.read(lambda it: it.jobs)
        group.close()
        return jobs

    forgetful = having(Stored, persisted=nothing)
    run(forgetful, "a")
    assert run(forgetful, "b") == ["a", "a", "b"]
    file.rename(tmp_path / "aside")
    assert run(Stored, "c") == ["a", "b", "c"]
    assert run(Stored, "d") == ["a", "b", "c", "d"]


def test_a_completed_timer_fires_for_a_deadline_that_has_passed(host):
    class Expiring(Jobs):
        def next_deadline(self):
            return 1.0 if self.jobs else None

        def on_deadline(self, at):
            self.jobs.clear()

    group = host.group(Jobs())
    group.propose("lease")
    group.close()
    group = host.group(Expiring())
    wait_until("the timer", lambda: not group.read(lambda it: it.jobs))


def test_a_corrected_version_comes_into_force_only_with_upgrade(host):
    group = host.group(Jobs())
    group.propose("a")
    group.close()
    group = host.group(having(machine_version=lambda _: 2)())
    assert (group.read(Jobs.save), group.status().machine_version) == (["a"], 1)
    assert group.upgrade() == 2


def test_groups_that_shared_an_object_get_their_own_states_unless_a_snapshot_has_both(host):
    first, second = Jobs(), Jobs()
    second.jobs = first.jobs
    groups = host.groups({1: first, 2: second})
    groups[1].propose("a")
    groups[2].propose("b")
    groups[2].snapshot()
    for group in groups.values():
        group.close()

    class Removing(Jobs):
        def apply(self, command, at):
            return self.jobs.remove("a") if command == "remove a" else super().apply(command, at)

    groups = host.groups({1: Removing(), 2: Removing()})
    assert [it.read(Jobs.save) for it in groups.values()] == [["a"], ["a", "b"]]
    groups[2].propose("remove a")
    assert groups[2].read(Jobs.save) == ["b"]


@dataclass
class Cart:
    jobs: list


class Carts(raft.Codec):
    def encode(self, value):
        return value.jobs

    def decode(self, plain):
        return Cart(plain)


def test_a_shared_object_that_a_snapshot_has_split_is_joined_and_stored_once(host):
    class Sharing(Jobs, codec=Carts()):
        def __init__(self):
            super().__init__()
            self.cart = Cart(self.jobs)

        def save(self):
            return self.jobs, self.cart

        def restore(self, snapshot):
            self.jobs, self.cart = snapshot

    class Splitting(Sharing):
        def save(self):
            return list(self.jobs), self.cart

    class Cured(Sharing):
        def save(self):
            return (self.jobs,)

        def restore(self, snapshot):
            self.jobs = snapshot[0]
            self.cart = Cart(self.jobs)

    group = host.group(Sharing())
    group.propose("a")
    with pytest.raises(raft.RaftError, match="keep it in one place"):
        group.snapshot()
    for kind, job in ((Splitting, "b"), (Cured, "c"), (Cured, "d")):
        group.close()
        group = host.group(kind())
        group.propose(job)
        group.snapshot()
    assert group.read(lambda it: it.cart.jobs) == ["a", "b", "c", "d"]
