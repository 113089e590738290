"""Tests of `@replicated` methods, and of encoding their arguments of built-in types."""

import asyncio
import inspect
import math
import pickle
import time

import pytest
from conftest import free_addresses
from hypothesis import given, settings
from hypothesis import strategies as st

import raftcore as raft
from raftcore import aio
from raftcore._host.native import _decode, _encode


class Ledger(raft.ReplicatedObject):
    """Accounts with money in them."""

    def __init__(self, currency="EUR"):
        self.currency = currency
        self.accounts = {}

    @raft.replicated
    def pay(self, account, amount, *, note=None):
        """Deposit to an account, or withdraw from it."""
        if self.accounts.get(account, 0) + amount < 0:
            raise raft.Rejected("not enough money")
        self.accounts[account] = self.accounts.get(account, 0) + amount
        return self.accounts[account]

    @raft.replicated
    def move(self, source, target, amount):
        """Move money by calling other replicated methods, which run as part of the same command."""
        self.pay(source, -amount)
        self.pay(target, amount)

    @raft.replicated
    def now(self):
        return self.at.time


def test_a_replicated_call_on_any_member_changes_all_members(tmp_path):
    addresses = free_addresses(3)
    hosts = {i: raft.Host(tmp_path / str(i), id=i, members=addresses) for i in addresses}
    ledgers = {i: Ledger() for i in addresses}
    groups = {i: hosts[i].group(ledgers[i]) for i in addresses}
    assert ledgers[1].pay("ann", 10) == 10
    assert ledgers[2].pay("ben", amount=5, note=("from", b"\xff")) == 5
    assert ledgers[3].move("ann", "ben", 4) is None
    with pytest.raises(raft.Rejected, match="not enough"):
        ledgers[1].pay("ann", -7)
    assert abs(ledgers[1].now() - time.time()) < 60
    for group in groups.values():
        assert group.read(lambda ledger: ledger.accounts) == {"ann": 6, "ben": 9}
    for host in hosts.values():
        host.close()


def test_a_method_may_be_annotated_with_a_name_that_only_type_checkers_import(tmp_path):
    class Echo(raft.ReplicatedObject):
        @raft.replicated
        def echo(self, words: Sequence[str]):  # noqa: F821
            return words

    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}) as host:
        host.group(echo := Echo())
        assert echo.echo(["a"]) == ["a"]


def test_a_call_with_wrong_arguments_is_refused_before_it_is_replicated(tmp_path):
    ledger = Ledger()
    with pytest.raises(raft.UsageError, match="in no group yet"):
        ledger.pay("ann", 1)
    with raft.Host(tmp_path / "1", id=1, members={1: "127.0.0.1:0"}) as host:
        host.group(ledger)
        for wrong in (
            lambda: ledger.pay("ann"),
            lambda: ledger.pay("ann", 1, 2),
            lambda: ledger.pay("ann", 1, other=2),
            lambda: ledger.pay("ann", object()),
        ):
            with pytest.raises(TypeError):
                wrong()
        assert ledger.pay("ann", 1) == 1


def test_valid_calls_are_bound_once_and_let_no_wrong_arguments_pass(tmp_path, monkeypatch):
    class Fresh(Ledger):
        pay = raft.replicated(Ledger.pay.method)

    bind, bound = inspect.Signature.bind, []
    monkeypatch.setattr(
        inspect.Signature, "bind", lambda *it, **named: bound.append(bind(*it, **named))
    )
    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}) as host:
        host.group(ledger := Fresh())
        for _ in range(2):
            ledger.pay("ann", 1)
            ledger.pay("ann", amount=1)
            ledger.pay("ann", 1, note="tea")
            for wrong in (
                lambda: ledger.pay("ann"),
                lambda: ledger.pay("ann", 1, "tea"),
                lambda: ledger.pay("ann", note="tea"),
                lambda: ledger.pay("ann", 1, amount=1),
                lambda: ledger.move("ann", 1),
            ):
                with pytest.raises(TypeError):
                    wrong()
        assert ledger.pay("ann", 1) == 7
    assert len(bound) == 3


def test_a_state_that_cannot_be_saved_is_refused_when_the_group_opens(tmp_path):
    ledger = Ledger(currency=object())
    refused = pytest.raises(TypeError, match=r"Ledger\.currency: object is not a plain type")
    with raft.Host(tmp_path / "1", id=1, members={1: "127.0.0.1:0"}) as host, refused:
        host.group(ledger)


def test_only_replicated_methods_can_be_called_by_name():
    ledger = Ledger()
    for name in ("restore", "__class__", "accounts", "unknown"):
        with pytest.raises(raft.UsageError, match="no replicated method"):
            ledger.apply((name, (), {}), raft.At(1, 0.0))


def test_save_and_restore_preserve_exactly_the_objects_attributes():
    ledger = Ledger()
    ledger.apply(("pay", ("ann", 3), {}), raft.At(1, 0.0))
    other = Ledger("USD")
    other.restore(_decode(_encode(ledger.save())))
    assert vars(other) == {"currency": "EUR", "accounts": {"ann": 3}}


def test_only_subclasses_of_replicated_object_may_have_replicated_methods():
    with pytest.raises(TypeError) as caught:

        class Plain:
            @raft.replicated
            def method(self):
                pass

    assert "ReplicatedObject" in str(caught.value)


def test_replicated_methods_are_awaitable_on_an_asyncio_host(tmp_path):
    class Counter(raft.ReplicatedObject):
        def __init__(self):
            self.value = 0

        @aio.replicated
        def add(self, by):
            self.value += by
            return self.value

    async def count():
        async with aio.Host(tmp_path / "1", id=1, members={1: "127.0.0.1:0"}) as host:
            counter = Counter()
            await host.group(counter)
            return [await counter.add(2), await counter.add(by=3)]

    assert asyncio.run(asyncio.wait_for(count(), 30)) == [2, 5]


SCALARS = (
    st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False) | st.text() | st.binary()
)
KEYS = SCALARS | st.tuples(SCALARS, SCALARS) | st.frozensets(SCALARS)
VALUES = st.recursive(
    KEYS | st.sets(KEYS),
    lambda inner: (
        st.lists(inner) | st.lists(inner).map(tuple) | st.dictionaries(KEYS, inner, max_size=20)
    ),
)


@settings(deadline=None, max_examples=50)
@given(VALUES)
def test_a_value_of_a_built_in_type_round_trips(value):
    decoded = _decode(_encode(value))
    assert decoded == value
    assert type(decoded) is type(value)


@pytest.mark.parametrize("size", [0, 15, 16, 31, 32, 255, 256, 65535, 65536])
def test_values_of_every_length_encoding_round_trip(size):
    for value in ("x" * size, b"x" * size, [1] * size, (1,) * size, dict.fromkeys(range(size))):
        assert _decode(_encode(value)) == value
        assert _decode(_encode([value])) == [value]


@pytest.mark.parametrize("bits", [5, 7, 8, 15, 16, 31, 32, 63, 64, 65, 200, 5000])
def test_integers_of_every_size_round_trip(bits):
    for value in (2**bits, 2**bits - 1, -(2**bits), -(2**bits) - 1):
        assert _decode(_encode(value)) == value


def test_bytes_are_stored_unchanged_and_other_values_as_messagepack():
    assert _encode(b"abc") == b"abc"
    assert _encode("abc") == b"\xc1py1\xa3abc"
    assert _encode({"a": [1, -1, None]}) == b"\xc1py1\x81\xa1a\x93\x01\xff\xc0"
    # Bytes that start with the encoding's prefix must be escaped.
    assert _encode(b"\xc1py1\x01") == b"\xc1py1\xc4\x05\xc1py1\x01"
    assert _decode(_encode(b"\xc1py1\x01")) == b"\xc1py1\x01"
    assert math.isnan(_decode(_encode(math.nan)))


@settings(deadline=None)
@given(st.binary())
def test_arbitrary_bytes_decode_to_a_value_or_raise_an_error(data):
    try:
        value = _decode(b"\xc1py1" + data)
    except raft.DecodeError:
        return
    assert _decode(_encode(value)) == value or "nan" in repr(value)


def test_encoding_refuses_unsupported_types_and_excessive_nesting():
    loop = []
    loop.append(loop)
    deep = []
    for _ in range(200):
        deep = [deep]
    for value in (loop, deep):
        with pytest.raises(ValueError, match="nested"):
            _encode(value)
    with pytest.raises(raft.DecodeError, match="nested"):
        _decode(b"\xc1py1" + b"\x91" * 100_000 + b"\xc0")
    for value in (object(), print, {"a": {1: object()}}, type("Sub", (int,), {})(5), 1j):
        with pytest.raises(TypeError, match="not a plain type"):
            _encode(value)
    with pytest.raises(raft.DecodeError):
        _decode(b"\xc1py1" + pickle.dumps(print))
