"""Tests that a codec either restores a value with identical type and behaviour, or refuses to
encode it."""

import hashlib
import io
import itertools
import logging
import queue
import random
import re
import struct
import sys
import threading
import weakref
from collections import Counter, OrderedDict, defaultdict, deque
from dataclasses import dataclass, make_dataclass
from datetime import UTC, datetime, time
from decimal import Decimal
from functools import cached_property, lru_cache, partial
from ipaddress import IPv4Address
from pathlib import Path
from typing import Annotated, Any, NewType, TypedDict

import msgspec
import pydantic
import pytest
from conftest import Jobs
from generated_values import (
    LEAVES,
    UNKNOWN_LEAVES,
    ZONES,
    Color,
    Generator,
    OtherUtc,
    Plot,
    Text,
    observed,
)

import raftcore as raft
from raftcore._host.digest import digest_of
from raftcore._host.native import _decode, _encode_state
from raftcore.codecs import MsgspecCodec
from raftcore.testing._states import describe, describe_state


def restored(state, codec):
    class Machine(Jobs, codec=codec):
        pass

    before, after, file = Machine(), Machine(), io.BytesIO()
    before.jobs = state
    before.save_to(file)
    after.restore_from(io.BytesIO(file.getvalue()))
    return after.jobs


def test_generated_states_and_commands_round_trip_or_are_refused(tmp_path):
    kept, seeds = Counter(), range(300)
    generators = [Generator(seed) for seed in seeds]
    values = [[make(), make()] for _, make in (it.record(3) for it in generators)]
    classes = {f"{it.__name__}_{at}": it for at in seeds for it in generators[at].classes}
    codec = MsgspecCodec(**classes)

    class Echo(Jobs, codec=codec):
        def apply(self, command, at):
            self.last = command

    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=60) as host:
        group = host.group(machine := Echo())
        for seed, state in zip(seeds, values, strict=True):
            try:
                back = restored(state, codec)
            except TypeError as error:
                assert "at `$" in str(error), f"seed {seed}"
            else:
                assert observed(back, {}) == observed(state, {}), f"seed {seed}"
                kept["states"] += 1
            try:
                group.propose(state[0])
            except TypeError:
                continue
            assert observed(machine.last) == observed(state[0]), f"seed {seed}"
            kept["commands"] += 1
    print(kept)
    assert kept["states"] >= 0.9 * len(seeds)
    assert kept["commands"] >= 0.75 * len(seeds)


class Credit(pydantic.BaseModel):
    recent: deque[int] = pydantic.Field(default_factory=lambda: deque(maxlen=2))
    left: defaultdict[str, list[int]] = pydantic.Field(
        default_factory=lambda: defaultdict(lambda: [100])
    )
    hidden: int = pydantic.Field(0, exclude=True)
    _private: float = 0


def test_a_restored_pydantic_model_keeps_maxlen_dict_factory_and_private_attributes():
    before = Credit(hidden=1)
    before._private = 2
    after = restored(restored(before, MsgspecCodec(Credit)), MsgspecCodec(Credit))
    assert (after.recent.maxlen, after.hidden, repr(after._private)) == (2, 1, "2")
    assert after.left["a"] == [100]
    assert after.left["a"] is not after.left["b"]
    assert after.model_fields_set == {"hidden"}


def test_error_for_a_non_constant_defaultdict_factory_names_the_field_and_a_fix():
    state = Credit()
    state.left = defaultdict(lambda: random.random() + 1)
    with pytest.raises(TypeError, match=r"use a dict, and `setdefault` - at `\$.left`"):
        restored(state, MsgspecCodec(Credit))


@dataclass
class Shelf:
    books: list[list[int]]
    weight: float = 0

    def __post_init__(self):
        self.lock = threading.Lock()
        self.first = self.books[0]
        self.loans = 0

    @cached_property
    def count(self):
        return len(self.books)


def test_non_field_attributes_are_stored_or_recomputed():
    before = Shelf([[1]])
    before.loans = before.count
    before.books.insert(0, [2])
    after = restored(before, MsgspecCodec(Shelf))
    assert (after.loans, after.count, repr(after.weight)) == (1, 1, "0")
    assert after.first is after.books[1]
    assert after.lock.acquire()


def test_a_state_is_refused_if_restoring_would_lose_an_attribute():
    state = Shelf([[1]])
    state.later = threading.Lock()
    with pytest.raises(TypeError, match=r"comes back as nothing - at `\$.later`. Keep state in"):
        restored(state, MsgspecCodec(Shelf))


def test_pydantic_specific_types_round_trip_exactly():
    class Site(pydantic.BaseModel, extra="allow"):
        url: pydantic.HttpUrl
        path: Path
        address: IPv4Address
        numbers: pydantic.RootModel[list[float]]
        token: pydantic.SecretStr
        load: float = 0

        @pydantic.field_serializer("token")
        def reveal(self, token):
            return token.get_secret_value()

    before = Site(
        token="t", url="https://example.org", path="/a", address="10.0.0.1", numbers=[1], more=2
    )
    after = restored(before, MsgspecCodec(Site))
    assert (after, repr(after)) == (before, repr(before))


def test_a_class_nested_in_a_typed_dict_or_new_type_round_trips():
    inner = make_dataclass("Inner", [("weight", float)])
    entry = TypedDict("Entry", {"inner": NewType("Named", inner)})  # noqa: UP013
    outer = make_dataclass("Outer", [("entry", entry)])
    assert (
        repr(restored(outer({"inner": inner(1)}), MsgspecCodec(outer)).entry["inner"].weight) == "1"
    )


@pytest.mark.parametrize(
    ("before", "after"),
    [
        (deque([1], 2), deque([1])),
        (defaultdict(list), defaultdict(set)),
        (Decimal("1.0"), Decimal("1")),
        (time(1, tzinfo=ZONES[3]), time(1, tzinfo=ZONES[2])),
        (deque([1]), deque([1.0])),
        (deque([0.0]), deque([-0.0])),
        (time(1, fold=1), time(1)),
        (datetime(2030, 1, 2, tzinfo=ZONES[3]), datetime(2030, 1, 2, 3, tzinfo=UTC)),
        (Counter(a=1, b=1), Counter(b=1, a=1)),
    ],
)
def test_a_codec_is_refused_if_its_decoded_value_is_equal_but_distinguishable(before, after):
    class Equal(raft.Codec):
        def encode(self, value):
            return None

        def decode(self, plain):
            return after

    with pytest.raises(TypeError, match=r"comes back as .* at `\$.*`. Make the codec keep"):
        _encode_state(before, codec=Equal())


def test_plain_values_round_trip_and_their_subclasses_are_refused():
    state = [LEAVES[int], LEAVES[float], LEAVES[Any], {"b": 1, "a": True}, {1.0}, -float("nan")]
    assert observed(_decode(_encode_state(state))) == observed(state)
    for odd in (Text("a"), OrderedDict(), Counter(), defaultdict(int), deque(), bytearray()):
        with pytest.raises(TypeError, match=r"value\[0\]: .* is not a plain type"):
            _encode_state([odd])


def with_attribute(make):
    def hook(self):
        self.tool = make(self)

    kind = make_dataclass("Desk", [("number", int, 1)], namespace={"__post_init__": hook})
    return kind(), MsgspecCodec(kind)


def counting(_):
    numbers = [0]
    return lambda: numbers.append(len(numbers))


@pytest.mark.parametrize(
    ("make", "use"),
    [
        (lambda _: itertools.count(1), next),
        (lambda _: itertools.cycle("abc"), next),
        (lambda _: (it for it in "abc"), next),
        (lambda _: hashlib.sha256(), lambda it: it.update(b"a")),
        (lambda _: queue.SimpleQueue(), lambda it: it.put(1)),
        (lambda _: [threading.Lock(), itertools.count()], lambda it: next(it[1])),
        (counting, lambda it: it()),
    ],
)
def test_encoding_refuses_an_attribute_that_would_lose_its_state_in_a_restore(make, use):
    state, codec = with_attribute(make)
    use(state.tool)
    with pytest.raises(TypeError, match=r"at `\$.tool"):
        restored(state, codec)
    with pytest.raises(TypeError, match=r"at `\$.tool"):
        codec._encode_checked(state, True)


@pytest.mark.parametrize(
    "make",
    [
        *(lambda _: threading.RLock(), lambda _: threading.Condition(), lambda _: queue.Queue()),
        *(lambda _: logging.getLogger("desk"), lambda _: re.compile("a+"), lambda _: len),
        *(lambda it: lambda: it.number, lambda it: it.__eq__, weakref.ref),
        *(
            lambda _: itertools.count(),
            lambda _: hashlib.sha256(b"a"),
            lambda _: struct.Struct("i"),
        ),
        *(lambda _: threading.local(), lambda _: queue.SimpleQueue()),
        *(lambda _: logging.Logger("own"), lambda it: lru_cache(lambda: it.number)),
    ],
)
def test_restoring_recreates_helper_attributes_such_as_locks_and_loggers(make):
    state, codec = with_attribute(make)
    assert type(restored(state, codec).tool) is type(state.tool)


Scrambled = Annotated[
    str,
    pydantic.PlainSerializer(lambda it: "~" + it[::-1]),
    pydantic.BeforeValidator(lambda it: it[:0:-1] if it[0] == "~" else it),
]


class CreditCard(pydantic.BaseModel):
    number: Scrambled
    limit: float = 0
    _copy: str = ""

    def model_post_init(self, _):
        self._copy = self.number

    @cached_property
    def label(self):
        return self.number + "!"


@pydantic.dataclasses.dataclass
class Pin:
    digits: Scrambled


class Wallet(pydantic.BaseModel):
    cards: list[CreditCard]
    pin: Pin


class Sealed(pydantic.BaseModel):
    text: str

    @pydantic.model_serializer
    def seal(self):
        return self.text[::-1]

    @pydantic.model_validator(mode="before")
    @classmethod
    def unseal(cls, data):
        return {"text": data[::-1]} if isinstance(data, str) else data


def test_a_field_that_a_serializer_scrambles_is_not_stored_in_clear_text():
    codec, card = MsgspecCodec(Wallet, Sealed), CreditCard(number="secret")
    for value in (card, Wallet(cards=[card], pin=Pin("secret")), Sealed(text="secret")):
        for is_command in (False, True):
            plain = codec._encode_checked(value, is_command)
            assert "secret" not in repr(plain)
            assert observed(codec.decode(plain)) == observed(value)
    assert card.label not in repr(codec.encode(card))
    after = restored([card, Wallet(cards=[card], pin=Pin("secret"))], codec)
    assert after[0] is after[1].cards[0]


def test_a_field_that_a_serializer_redacts_is_refused():
    redacted = Annotated[str, pydantic.PlainSerializer(lambda _: "***")]
    kind = pydantic.create_model("User", password=redacted)
    with pytest.raises(TypeError, match=r"at `\$.password`"):
        restored(kind(password="secret"), MsgspecCodec(kind))


@pytest.mark.parametrize("define", [make_dataclass, msgspec.defstruct])
def test_a_deque_field_round_trips_in_dataclasses_and_structs(define):
    kind = define("Recent", [("colors", deque[Color])])
    codec, value = MsgspecCodec(kind), kind(deque([Color.RED], 2))
    assert observed(restored(value, codec)) == observed(value)
    assert observed(codec.decode(codec._encode_checked(value, True))) == observed(value)


@pytest.mark.parametrize(
    "part", [deque([Color.RED], 2), defaultdict(list, a=[1]), OrderedDict(a=1), Counter("aab")]
)
def test_containers_from_the_collections_module_can_be_saved_but_not_proposed(part):
    codec = MsgspecCodec(Color)
    assert observed(restored({"part": part}, codec)) == observed({"part": part})
    with pytest.raises(TypeError, match="convert it to a list or a dict"):
        codec._encode_checked(part, True)


@dataclass
class Node:
    parent: Node | None
    children: list[Node]


class ModelNode(pydantic.BaseModel):
    parent: ModelNode | None
    children: list[ModelNode]


def test_the_digest_of_a_tree_with_parent_pointers_ignores_the_order_of_sets():
    class Tree(Jobs, codec=MsgspecCodec(Node)):
        def __init__(self, numbers):
            self.jobs = Node(None, [set(numbers)])
            self.jobs.children.append(Node(self.jobs, []))

    assert digest_of(Tree([0, 8])) == digest_of(Tree([8, 0])) != digest_of(Tree([0, 9]))


@pytest.mark.parametrize("kind", [Node, ModelNode])
def test_objects_with_a_reference_cycle_can_be_saved_but_not_proposed(kind):
    codec, root = MsgspecCodec(kind), kind(parent=None, children=[])
    root.children.append(last := kind(parent=root, children=[]))
    after = restored(root, codec)
    assert after.children[0].parent is after
    with pytest.raises(TypeError, match=r"by a key - at `\$.children\[0\].parent`"):
        codec._encode_checked(root, True)
    for _ in range(100):
        last.children.append(last := kind(parent=last, children=[]))
    with pytest.raises(TypeError, match=r"by a key - at `\$.children\[0\].children"):
        restored(root, codec)


@pytest.mark.parametrize(
    "root", [["set", None, [1]], ["dict", None, [1], 0], ["enum", "Color", [1]]]
)
def test_decoder_does_not_hang_while_hashing_deeply_nested_shared_tuples(root):
    nodes = [root, *(["tuple", None, [at], [at]] for at in range(2, 20)), ["tuple", None]]
    with pytest.raises(TypeError, match="use smaller keys"):
        MsgspecCodec(Color).decode(["", None, {}, None, nodes])


def test_encoding_refuses_a_huge_nested_tuple_inside_a_set():
    nested = ()
    for _ in range(18):
        nested = (nested, nested)
    codec = MsgspecCodec()
    assert len(codec.decode(codec.encode(deque([nested])))[0]) == 2
    with pytest.raises(TypeError, match="use smaller keys"):
        codec.encode(deque([{nested}]))


class Account(pydantic.BaseModel):
    id: int
    other: Any = None

    def __hash__(self):
        return self.id


class Card(msgspec.Struct):
    id: int
    other: Any = None

    def __hash__(self):
        return self.id


@pytest.mark.parametrize("kind", [Account, Card])
def test_restoring_does_not_duplicate_a_mutable_object_with_a_custom_hash(kind):
    one = kind(id=1)
    back = restored([one, kind(id=2, other=one)], MsgspecCodec(kind))
    assert back[1].other is back[0]
    one.other = kind(id=2, other=one)
    back = restored([one, one.other], MsgspecCodec(kind))
    assert back[0].other.other is back[0]


def test_restoring_does_not_duplicate_an_object_held_in_an_undeclared_attribute():
    kind = make_dataclass("Seat", [("number", int)])
    one, other = kind(1), kind(2)
    one.neighbour = other
    back = restored([one, other], MsgspecCodec(kind))
    assert back[0].neighbour is back[1]


@dataclass(eq=False)
class User:
    name: str
    friends: Any = None

    def __hash__(self):
        return hash(self.name)


class Peer(msgspec.Struct, eq=False):
    name: str
    friends: Any = None

    def __hash__(self):
        return hash(self.name)


def snapshot_or_refusal(state, codec):
    """Return the restored state, or None if saving is refused. A saved state must be readable."""

    class Machine(Jobs, codec=codec):
        pass

    before, after, file = Machine(), Machine(), io.BytesIO()
    before.jobs = state
    try:
        before.save_to(file)
    except TypeError:
        return None
    after.restore_from(io.BytesIO(file.getvalue()))
    return after.jobs


@pytest.mark.parametrize("kind", [User, Peer])
@pytest.mark.parametrize("container", [set, dict.fromkeys, frozenset])
def test_objects_that_are_hashed_by_a_field_may_refer_to_each_other(kind, container):
    one, other = kind("a"), kind("b")
    one.friends, other.friends = container([other]), container([one])
    back = snapshot_or_refusal([one, other], MsgspecCodec(kind))
    if back is not None or container is not frozenset:
        assert back[0] in back[1].friends
        assert back[1] in back[0].friends


def test_a_long_linked_list_is_either_refused_or_restored_correctly():
    codec, chain = MsgspecCodec(User), [User("first")]
    while len(chain) < sys.getrecursionlimit() // 3:
        chain.append(User("next", chain[-1]))
        if len(chain) % 20 == 0:
            back = snapshot_or_refusal([chain[-1], chain], codec)
            assert (back is None and len(chain) > 100) or back[0] is back[1][-1]


class Money:
    def __init__(self, cents):
        self.cents = cents

    @cached_property
    def text(self):
        return f"{self.cents} cents"


def test_a_custom_codec_is_not_refused_for_harmless_differences_after_decoding():
    visit = pydantic.create_model("Visit", at=datetime)

    class Own(raft.Codec):
        def encode(self, value):
            return value.cents if isinstance(value, Money) else value.model_dump_json()

        def decode(self, plain):
            return Money(plain) if isinstance(plain, int) else visit.model_validate_json(plain)

    state = [visit(at=datetime(2030, 1, 2, tzinfo=UTC)), Money(5)]
    assert state[1].text == "5 cents"
    back = restored(state, Own())
    assert (back[0], back[1].text) == (state[0], "5 cents")
    state[1].cents = 6
    with pytest.raises(TypeError, match="comes back as"):
        restored(state, Own())


def test_a_defaultdict_whose_factory_depends_on_an_object_is_refused_without_a_call():
    numbers, table = itertools.count(), defaultdict()
    free = [1, 1, 1, 1]
    factories = [numbers.__next__, lambda: next(numbers), partial(next, numbers), table.__len__]
    factories += [free.pop, lambda: len(free)]
    for table.default_factory in factories:
        with pytest.raises(TypeError, match="use a dict, and `setdefault`"):
            restored(table, MsgspecCodec())
    assert (next(numbers), len(free)) == (0, 4)
    for table.default_factory in (free.copy, lambda: list(free), partial(list, free), list[int]):
        assert restored(table, MsgspecCodec())["a"] == table.default_factory()


@pytest.mark.parametrize("address", list(UNKNOWN_LEAVES))
def test_a_shared_object_stays_shared_beside_a_leaf_that_only_its_library_knows(address):
    account = make_dataclass("Account", [("money", int)])
    define = pydantic.create_model
    if address is Plot:
        define = lambda name, **fields: make_dataclass(name, fields.items())  # noqa: E731
    card, joint = define("Card", account=account, address=address), account(1)
    state = [card(account=joint, address=UNKNOWN_LEAVES[address][0]) for _ in range(2)]
    after = restored(state, MsgspecCodec(card))
    assert after == state
    assert after[0].account is after[1].account


def test_a_shared_object_stays_shared_if_its_model_is_defined_below_its_user(monkeypatch):
    def program():
        card = pydantic.create_model("Card", account="Below", __module__=__name__)
        codec, below = MsgspecCodec(card), pydantic.create_model("Below", money=int)
        monkeypatch.setitem(globals(), "Below", below)
        return card, below, codec

    card, below, codec = program()
    joint = below(money=1)
    plain = codec.encode(deque([card(account=joint), card(account=joint)]))
    monkeypatch.delitem(globals(), "Below")
    # This member has not made any object yet, so pydantic has not resolved the name.
    _, below, codec = program()
    first, second = codec.decode(plain)
    assert first.account is second.account
    assert first.account == below(money=1)


def test_comparing_states_covers_what_is_stored_and_runs_no_validator():
    calls = []

    class Guest(pydantic.BaseModel):
        name: Annotated[str, pydantic.AfterValidator(lambda it: calls.append(it) or it.lower())]
        visits: int = pydantic.Field(0, exclude=True)
        _rank: int = 0

    class Hotel(Jobs, codec=MsgspecCodec(Guest, Shelf)):
        def __init__(self, change):
            self.jobs = [Guest(name="ann"), Shelf([[1]])]
            change(*self.jobs)

    changes = [
        lambda guest, _: None,
        lambda guest, _: setattr(guest, "name", "Ann"),
        lambda guest, _: setattr(guest, "visits", 1),
        lambda guest, _: setattr(guest, "_rank", 1),
        lambda _, shelf: setattr(shelf, "loans", 1),
    ]
    hotels, after_a_read = list(map(Hotel, changes)), Hotel(lambda _, shelf: shelf.count)
    calls.clear()
    for compare in (digest_of, lambda it: describe_state(it, None)):
        assert len(set(map(compare, hotels))) == len(hotels)
        assert compare(after_a_read) == compare(hotels[0])
    assert not calls


def test_comparing_states_does_not_follow_a_pointer_to_the_parent():
    @dataclass(frozen=True)
    class Family:
        children: tuple[Any, ...]

        def __post_init__(self):
            for child in self.children:
                object.__setattr__(child, "parent", self)

    class Town(Jobs, codec=MsgspecCodec(Family)):
        def __init__(self, count):
            self.jobs = Family(tuple(Family(()) for _ in range(count)))

    assert digest_of(Town(2)) == digest_of(Town(2)) != digest_of(Town(3))


def test_the_test_kit_ignores_the_class_of_a_time_zone_with_a_fixed_offset():
    noon = datetime(2030, 1, 2, 12, tzinfo=UTC)
    assert (
        describe(noon)
        == describe(noon.astimezone(OtherUtc()))
        != describe(noon.astimezone(ZONES[2]))
    )


def test_a_secret_that_a_default_factory_fetches_is_not_stored_in_clear_text():
    keys = pydantic.Field(default_factory=lambda: ["secret"])
    kind = pydantic.create_model("Safe", keys=(list[Scrambled], keys))
    assert "secret" not in repr(MsgspecCodec(kind).encode(kind()))


@dataclass
class Catalogue:
    shelves: list[Shelf]

    def __post_init__(self):
        self.by_weight = {it.weight: it for it in self.shelves}

    @cached_property
    def last(self):
        return self.shelves[-1]


def test_a_commands_index_refers_to_its_own_fields():
    codec, command = MsgspecCodec(Catalogue), Catalogue([Shelf([[1]], 2.0)])
    plain = codec._encode_checked(command, True)
    assert command.last is command.shelves[0]
    assert codec._encode_checked(command, True) == plain
    after = codec.decode(plain)
    assert after.by_weight[2.0] is after.last is after.shelves[0]
