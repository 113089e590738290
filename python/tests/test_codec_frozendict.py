"""Tests of `frozendict` in typed values, and of the advice for one that is refused."""

import io
from collections import deque
from dataclasses import dataclass
from typing import Any

import pytest
from conftest import Jobs

import raftcore as raft
from raftcore.codecs import MsgspecCodec


@dataclass
class Stock:
    left: int


@dataclass
class Order:
    lines: frozendict[str, Stock]


@dataclass
class Shop:
    tea: Stock
    order: Order


@dataclass(eq=False)
class Peer:
    others: Any = None


CODEC = MsgspecCodec(Shop, Peer)


class Shops(Jobs, codec=CODEC):
    pass


def restored(jobs):
    before, after, file = Shops(), Shops(), io.BytesIO()
    before.jobs = jobs
    before.save_to(file)
    after.restore_from(io.BytesIO(file.getvalue()))
    return after.jobs


def test_an_object_in_a_frozendict_and_in_another_value_stays_shared(caplog):
    tea, order = restored([tea := Stock(1), Order(frozendict(tea=tea))])
    assert order.lines.__class__ is frozendict
    assert order.lines["tea"] is tea
    assert not caplog.text


def test_an_object_that_is_shared_within_one_value_stays_shared():
    [shop] = restored([Shop(tea := Stock(1), Order(frozendict(tea=tea, again=tea)))])
    assert shop.tea is shop.order.lines["tea"] is shop.order.lines["again"]


def test_the_objects_of_a_shared_frozendict_stay_shared():
    one, other = restored([Order(lines := frozendict(tea=Stock(1))), Order(lines)])
    assert one.lines["tea"] is other.lines["tea"]


def test_a_cycle_through_a_frozendict_is_kept():
    peer = Peer()
    peer.others = frozendict({peer: peer})
    [peer] = restored([peer])
    assert peer.others[peer] is peer


@pytest.mark.parametrize("is_command", [False, True])
def test_a_frozendict_without_sharing_has_the_form_that_the_last_release_reads(is_command):
    plain = CODEC._encode_checked(Order(frozendict(tea=Stock(1))), is_command)
    assert "frozendict" not in repr(plain)


@pytest.mark.parametrize("machine", [Jobs, Shops])
@pytest.mark.parametrize(("value", "cure"), [(frozendict(a=1), dict), (deque([1]), list)])
def test_a_refused_container_gets_advice_that_works(tmp_path, machine, value, cure):
    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=120) as host:
        group = host.group(machine())
        with pytest.raises(TypeError, match=r"[Cc]onvert it to") as refusal:
            group.propose(value)
        assert "a codec" not in str(refusal.value)
        assert group.propose(cure(value)) == 1
