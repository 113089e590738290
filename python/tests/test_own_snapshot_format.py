"""Tests of a class that writes its snapshots itself, with or without `restore_from`."""

import copy
import json
import os
import pickle

import pytest
from conftest import free_addresses

import raftcore as raft
from raftcore.testing import Simulation, SimulationFailure


class Names(raft.StateMachine):
    def __init__(self):
        self.names = []

    def apply(self, command, at):
        self.names.append(command)

    def save(self):
        return self.names

    def restore(self, snapshot):
        self.names = list(snapshot)


class Streams(Names):
    def save_to(self, file):
        file.write(json.dumps(self.names).encode())


class Freezes(Names):
    def freeze(self):
        data = json.dumps(self.names).encode()
        return lambda file: file.write(data)


class KeepsWhatItGets(Freezes):
    def restore(self, snapshot):
        self.names = snapshot


class FailsOnBytes(Freezes):
    def restore(self, snapshot):
        self.names = snapshot.copy()


class FreezesOnlyNames(Freezes):
    def freeze(self):
        return super().freeze() if self.names else None


class NeverSaves(Freezes):
    def save(self):
        raise NotImplementedError


class SavesOtherBytes(Freezes):
    def save(self):
        return "\n".join(self.names).encode()

    def restore(self, snapshot):
        self.names = snapshot.decode().splitlines()


class FreezesACopy(Names):
    def freeze(self):
        return copy.deepcopy(self).save_to


class SavesBytes(Names):
    """Equal states have different bytes, as with a set."""

    def save(self):
        return pickle.dumps((self.names, os.urandom(8)))

    def restore(self, snapshot):
        self.names = pickle.loads(snapshot)[0] if isinstance(snapshot, bytes) else snapshot or []


class FreezesBytes(SavesBytes):
    def freeze(self):
        data = self.save()
        return lambda file: file.write(data)


class SavesNoneAtFirst(SavesBytes, FreezesACopy):
    def save(self):
        return super().save() if self.names else None


class CannotSaveAtFirst(SavesBytes, FreezesACopy):
    def save(self):
        assert self.names
        return super().save()


class FreezesInAnotherOrder(Names):
    """The order of a set can differ in a copy, and after a restore."""

    def save(self):
        return json.dumps({"names": self.names, "set": ["a", "b", "c"]}).encode()

    def freeze(self):
        order = ["a", "c", "b"] if hasattr(self, "is_restored") else ["c", "b", "a"]
        data = json.dumps({"names": self.names, "set": order}).encode()
        return lambda file: file.write(data)

    def restore(self, snapshot):
        self.names, self.is_restored = json.loads(snapshot)["names"], True


class SavedBytesEarlier(SavesBytes, FreezesACopy):
    save = Names.save


class ParsesFrozenBytes(Freezes):
    def restore(self, snapshot):
        self.names = json.loads(snapshot) if isinstance(snapshot, bytes) else snapshot


class SavesOnlyAfterPersist(FreezesBytes):
    is_committed = False

    def persist(self, mark):
        self.is_committed = True
        return True

    def persisted(self):
        return None

    def save(self):
        assert self.is_committed
        return super().save()


class Unchecked(Streams):
    """Runs as `Streams` did before it was refused."""

    def restore_from(self, file):
        super().restore_from(file)


class Reads:
    def restore_from(self, file):
        self.names = json.load(file)


def run(folder, kind, *names):
    """Starts the member, adds the names and stores a snapshot of them. Returns the state."""
    with raft.Host(folder, id=1, members={1: "127.0.0.1:0"}, timeout=30) as host:
        group = host.group(kind())
        for name in names:
            group.propose(name)
            group.snapshot()
        return group.read(lambda it: it.names)


def cured(kind):
    return type("Cured", (Reads, kind), {})


def test_save_to_alone_is_refused_and_the_cure_reads_its_stored_snapshot(tmp_path):
    run(tmp_path, Unchecked, "ada")
    with pytest.raises(TypeError, match="Streams has save_to but no restore_from"):
        run(tmp_path, Streams)
    assert run(tmp_path, cured(Streams)) == ["ada"]


def test_the_cure_for_a_restore_that_parses_the_bytes_works(tmp_path):
    class ParsesBytes(Unchecked):
        def restore(self, snapshot):
            self.names = json.loads(snapshot)

    run(tmp_path, ParsesBytes, "ada")
    assert run(tmp_path, ParsesBytes) == ["ada"]


@pytest.mark.parametrize(
    "kind", [Freezes, KeepsWhatItGets, FailsOnBytes, FreezesOnlyNames, NeverSaves, SavesOtherBytes]
)
def test_a_format_that_only_freeze_knows_stops_the_restore_and_the_cure_reads_it(tmp_path, kind):
    run(tmp_path, kind, "ada")
    with pytest.raises(raft.StoppedError, match=f"{kind.__name__} has freeze but no restore_from"):
        run(tmp_path, kind)
    assert run(tmp_path, cured(kind)) == ["ada"]


def test_a_later_freeze_with_other_readable_bytes_is_refused_and_the_cure_works(tmp_path):
    class SavesJson(Names):
        def save(self):
            return json.dumps({"names": self.names}).encode()

        def restore(self, snapshot):
            self.names = json.loads(snapshot)["names"]

    class FreezesCompactJson(SavesJson):
        def freeze(self):
            data = json.dumps({"names": self.names}, separators=(",", ":")).encode()
            return lambda file: file.write(data)

    class Cured(FreezesCompactJson):
        def restore_from(self, file):
            self.restore(file.read())

    run(tmp_path, SavesJson, "ada")
    with pytest.raises(raft.StoppedError, match="has freeze but no restore_from"):
        run(tmp_path, FreezesCompactJson)
    assert run(tmp_path, Cured) == ["ada"]


def test_the_cure_for_frozen_bytes_that_differ_in_each_call_works(tmp_path):
    class Salted(Names):
        def freeze(self):
            data = json.dumps([os.urandom(8).hex(), self.names]).encode()
            return lambda file: file.write(data)

        def restore(self, snapshot):
            self.names = json.loads(snapshot)[1]

    class Cured(Salted):
        def restore_from(self, file):
            self.restore(file.read())

    run(tmp_path, Salted, "ada")
    with pytest.raises(raft.StoppedError, match=r"call `self.restore\(file.read\(\)\)`"):
        run(tmp_path, Salted)
    assert run(tmp_path, Cured) == ["ada"]


def test_the_kit_finds_a_format_that_only_freeze_knows():
    with (
        Simulation(Freezes, replay=False) as simulation,
        pytest.raises(SimulationFailure, match="has freeze but no restore_from"),
    ):
        simulation.run(5, lambda group, _: group.propose("ada"))


@pytest.mark.parametrize(
    ("writer", "reader"),
    [
        (FreezesACopy, FreezesACopy),
        (SavesBytes, SavesBytes),
        (FreezesBytes, FreezesBytes),
        (SavesNoneAtFirst, SavesNoneAtFirst),
        (CannotSaveAtFirst, CannotSaveAtFirst),
        (FreezesInAnotherOrder, FreezesInAnotherOrder),
        (SavesBytes, SavedBytesEarlier),
        (ParsesFrozenBytes, ParsesFrozenBytes),
        (SavesOnlyAfterPersist, SavesOnlyAfterPersist),
    ],
)
def test_a_correct_class_gets_its_state(tmp_path, caplog, writer, reader):
    run(tmp_path, writer, "ada")
    assert run(tmp_path, reader) == ["ada"]
    assert "restore_from" not in caplog.text


def test_a_wrong_state_that_was_saved_again_is_rescued_from_a_member_that_never_restored(tmp_path):
    members, backup = free_addresses(2), tmp_path / "backup"

    def start(id):
        return raft.Host(tmp_path / str(id), id=id, members=members, timeout=60)

    with start(1) as first, start(2) as second:
        right, wrong = first.group(Unchecked()), second.group(Unchecked())
        wrong.propose("ada")
        wrong.snapshot()
        wrong.close()
        wrong = second.group(Unchecked())
        wrong.propose("ben")
        wrong.snapshot()
        assert right.verify().differing
        right.local().backup(backup)
    raft.restore_backup(backup, tmp_path / "restored", id=1, members={1: "127.0.0.1:0"})
    assert run(tmp_path / "restored", cured(Streams)) == ["ada", "ben"]
