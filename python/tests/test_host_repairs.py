"""Tests of comparing the members' states, and of skipping a command that fails."""

import asyncio
import dataclasses
import enum
import os
import subprocess
import sys
import time
from datetime import UTC, datetime
from pathlib import Path

import pytest
from conftest import Jobs, free_addresses

import raftcore as raft
from raftcore import aio
from raftcore._host.digest import digest_of
from raftcore.codecs import MsgspecCodec
from raftcore.testing import Simulation

ALONE = {"id": 1, "members": {1: "127.0.0.1:0"}, "timeout": 60}


class Colour(enum.Enum):
    RED = 1
    BLUE = 2


@dataclasses.dataclass
class Order:
    tags: set[str]
    price: float = 1
    colour: Colour = Colour.RED
    time: datetime = datetime(2030, 1, 1, tzinfo=UTC)


class Tags:
    """A class that only its custom codec can encode."""

    def __init__(self, names):
        self.names = set(names)


class TagsCodec(raft.Codec):
    def encode(self, value):
        return list(value.names)

    def decode(self, plain):
        return Tags(plain)


class Holder(raft.ReplicatedObject, codec=MsgspecCodec(Order)):
    def __init__(self, **attributes):
        vars(self).update(attributes)

    @raft.replicated
    def put(self, name, value):
        setattr(self, name, value)


class TagsHolder(Holder, codec=TagsCodec()):
    pass


def digest(value):
    return digest_of(Holder(value=value))


def ring(names):
    """Build a cyclic structure in which every object refers to all the others."""
    nodes = {name: {"name": name} for name in names}
    for node in nodes.values():
        node["peers"] = dict(nodes)
    return nodes


def digests_with_sets():
    words = {f"word {number}" for number in range(30)}
    plain = (words, dict.fromkeys(words), {frozenset(words): 1}, ring(words))
    return [*map(digest, plain), digest(Order(words)), digest_of(TagsHolder(tags=Tags(words)))]


def test_digests_are_equal_in_a_process_with_another_hash_seed():
    seed = "2" if os.environ.get("PYTHONHASHSEED") == "1" else "1"
    program = f"import {__name__} as tests; print(tests.digests_with_sets())"
    environment = {**os.environ, "PYTHONHASHSEED": seed}
    command, here = [sys.executable, "-c", program], Path(__file__).parent
    printed = subprocess.check_output(command, cwd=here, env=environment, text=True, timeout=120)
    assert printed == f"{digests_with_sets()}\n"


def test_equal_values_have_equal_digests():
    shared = [1]
    assert digest([shared, shared]) == digest([[1], [1]])
    assert digest({"a": 1, "b": 2}) == digest({"b": 2, "a": 1})
    assert digest(ring("abc")) == digest(ring("cba"))
    assert digest(Order(set(), 1)) == digest(Order(set(), 1.0))
    assert digest(float("nan")) == digest(-float("nan"))


def test_different_values_have_different_digests():
    values = [None, 0, False, 0.5, "0", b"0", [], (), set(), {}, [[]], [0], 10**5000, "a,b"]
    values += [["a", "b"], ["b", "a"], ["a','b"], {"a": "b"}, {"b": "a"}, "x" * 200, "x" * 201]
    values += [ring("ab"), ring("ac"), Colour.RED, Colour.BLUE, Order(set()), Order({"a"})]
    values += [Order(set(), colour=Colour.BLUE), Order(set(), time=datetime(2031, 1, 1))]
    assert len(set(map(digest, values))) == len(values)
    assert digest_of(TagsHolder(tags=Tags("a"))) != digest_of(TagsHolder(tags=Tags("b")))


def test_the_digest_format_is_stable():
    """The format must not change, because members on different releases compare their digests."""
    assert (
        digest({"b": {2, 1.5}, "ä": (None, [b"x"])})
        == rb"dict('value':dict('\xe4':tuple(None,list(b'x')),'b':set(0x2,1.5)))"
    )


def test_the_digest_visits_a_heavily_shared_container_only_once():
    levels = [[]]
    for _ in range(5000):
        levels.append([levels[-1], levels[-1]])
    assert digest(levels) != digest(levels[:-1])


def test_comparing_states_accepts_a_restored_member_and_names_one_that_differs():
    with Simulation(Holder) as simulation:
        simulation.machine(1).put("order", Order({"a", "b", "c"}))
        simulation.machine(1).put("words", {"a", "b", "c"})
        simulation.group(2).barrier()
        simulation.group(2).snapshot()
        simulation.restart(2)
        assert simulation.group(2).verify() == raft.Verification(2, [], [])
        simulation.machine(3).words.add("d")
        assert simulation.group(2).verify() == raft.Verification(2, [3], [])


def test_state_digest_selects_the_data_that_verify_compares():
    class Streaming(Jobs):
        def save_to(self, file):
            file.write(b"state")

    class Choosing(Streaming):
        def state_digest(self):
            return self.jobs.pop()

    assert digest_of(Streaming()) is None
    machine = Choosing()
    machine.jobs = [b"as they are", {2, 1}]
    assert [digest_of(machine), digest_of(machine)] == [b"set(0x1,0x2)", b"as they are"]


def test_an_exception_in_state_digest_does_not_stop_the_member(tmp_path, caplog):
    class Broken(Jobs):
        def state_digest(self):
            raise KeyError("no digest")

    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Broken())
        assert group.verify() == raft.Verification(0, [], [1])
        assert "in state_digest" in caplog.text
        with pytest.raises(raft.OutcomeUnknown) as caught:
            group.propose("fail")
        assert isinstance(caught.value.__cause__, ZeroDivisionError)


class Stock(raft.StateMachine, codec=MsgspecCodec(Order)):
    def __init__(self):
        self.taken, self.due = [], None

    def apply(self, command, at):
        match command:
            case {"take": "missing"}:
                raise KeyError("missing")
            case {"due": due}:
                self.due = due
        self.taken.append(at.index)

    def next_deadline(self):
        return self.due

    def on_deadline(self, at):
        raise KeyError("due")

    def save(self):
        return self.taken

    def restore(self, snapshot):
        self.taken = snapshot


class StockWithoutOrders(Stock, codec=MsgspecCodec()):
    pass


def stopped(group):
    """Wait until the member has stopped, and return its status."""
    end = time.monotonic() + 60
    while (status := group.status()).stopped is None:
        assert time.monotonic() < end
        time.sleep(0.01)
    return status


class Tolerant(Stock):
    """A state machine that accepts every command, and records where each batch ends (the host then
    calls `next_deadline`)."""

    def __init__(self):
        super().__init__()
        self.ends = set()

    def apply(self, command, at):
        self.taken.append(at.index)

    def next_deadline(self):
        self.ends.add(len(self.taken))


def folder_with(tmp_path, command):
    """Return a data folder whose log holds five commands, with `command` as the third. The second,
    third and fourth commands are in one batch."""

    options = {"members": free_addresses(2), "timeout": 60}

    async def propose_together():
        async with aio.Host(tmp_path / "1", id=1, **options) as host:
            group = await host.group(machine := Tolerant())
            # The proposals queue up, because the new group has no leader until its second initial
            # member starts.
            calls = asyncio.gather(*map(group.propose, ["a", "b", command, "d", "e"]))
            await asyncio.sleep(0)
            async with aio.Host(tmp_path / "2", id=2, **options) as other:
                await other.group(Tolerant())
                await calls
                await group.remove_member(2)
            return machine.ends

    assert asyncio.run(propose_together()).isdisjoint({2, 3})
    return tmp_path / "1"


def test_status_reports_the_failed_command_of_a_batch_and_skip_command_skips_it(tmp_path):
    command = {"take": "missing", "for": Order({"a"}, 0.5)}
    with raft.Host(folder_with(tmp_path, command), **ALONE) as host:
        group = host.group(Stock())
        assert stopped(group).failed_command == 3
        assert '"failed_command":3' in group.status().to_json().replace(" ", "")
        assert group.failed_command() == command
        group.skip_command(3)
        group.close()
        group = host.group(Stock())
        assert group.read(lambda stock: stock.taken) == [1, 2, 4, 5]


def test_an_undecodable_command_is_reported_by_its_index_and_as_raw_bytes(tmp_path):
    with raft.Host(folder_with(tmp_path, Order(set())), **ALONE) as host:
        group = host.group(StockWithoutOrders())
        assert stopped(group).failed_command == 3
        assert b"Order" in group.failed_command()
        assert "start a program that knows it" in group.status().stopped
        assert "skip" not in group.status().stopped


def test_an_error_while_computing_the_next_timer_deadline_blames_no_command(tmp_path):
    with raft.Host(folder_with(tmp_path, {"due": "soon"}), **ALONE) as host:
        group = host.group(Stock())
        status = stopped(group)
        assert "next_deadline must return seconds" in status.stopped
        assert status.failed_command is None


def test_a_failure_in_the_timer_callback_is_reported_as_an_empty_failed_command(tmp_path):
    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Stock())
        group.propose({"due": 1})
        assert stopped(group).failed_command == 2
        assert group.failed_command() == b""


def test_a_skipped_command_is_rejected_with_a_message(tmp_path):
    with raft.Host(tmp_path, **ALONE) as host:
        group = host.group(Stock())
        with pytest.raises(raft.OutcomeUnknown):
            group.propose_once("id", {"take": "missing"})
        group.skip_command(stopped(group).failed_command)
        group.close()
        with pytest.raises(raft.Rejected) as caught:
            host.group(Stock()).propose_once("id", {"take": "missing"})
        assert caught.value.reason == "command 1 has failed, and was skipped"
