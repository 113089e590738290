"""A typed command with sets has the same bytes in every process, as `propose_once` needs."""

import enum
import os
import re
import subprocess
import sys
from collections import deque
from dataclasses import dataclass, field
from datetime import date
from pathlib import Path
from typing import Annotated, NamedTuple

import attrs
import msgspec
import pydantic
import pytest
from conftest import Jobs

import raftcore as raft
from raftcore.codecs import MsgspecCodec

WORDS = frozenset(f"word {number}" for number in range(20))
Right = enum.Enum("Right", "READ WRITE DELETE ADMIN SHARE")


@dataclass(frozen=True)
class Team:
    names: frozenset[str]


class Pair(NamedTuple):
    number: int
    words: set[str]


class Tagged(msgspec.Struct, tag=True, array_like=True):
    number: int
    words: set[str]


class Renamed(msgspec.Struct, rename="upper"):
    by_team: dict[str, set[str | int | None]]


@attrs.frozen
class Foreign:
    words: frozenset[str]


@dataclass
class Nested:
    teams: set[Team]
    groups: list[frozenset[frozenset[str]]]
    days: set[tuple[date, str]]
    others: tuple[Pair, Tagged, Renamed, Foreign]
    usual: frozenset[str] = WORDS


@dataclass
class Unfit:
    teams: set[Team]
    due: date = None
    usual: set[str] = field(default_factory=lambda: set(WORDS))


class Model(pydantic.BaseModel):
    rights: set[Right]
    queue: deque[pydantic.RootModel[set[str]]]
    masked: Annotated[
        set[str],
        pydantic.PlainSerializer(lambda words: [it[::-1] for it in words]),
        pydantic.BeforeValidator(lambda it: it if type(it) is set else [w[::-1] for w in it]),
    ]
    unset: int = 0


class Span(pydantic.BaseModel):
    numbers: Annotated[
        set[int],
        pydantic.PlainSerializer(lambda numbers: [max(numbers), min(numbers)]),
        pydantic.BeforeValidator(lambda it: it if type(it) is set else range(it[1], it[0] + 1)),
    ]


class Labels(pydantic.BaseModel):
    labels: Annotated[set[int], pydantic.PlainSerializer(sorted)]


@dataclass
class Filter:
    codes: set[int]

    def __post_init__(self):
        self.pattern = re.compile("|".join(map(str, self.codes)))


class Rule(pydantic.BaseModel):
    codes: set[int]
    _pattern = pydantic.PrivateAttr()

    def model_post_init(self, _):
        self._pattern = re.compile("|".join(map(str, self.codes)))


@dataclass
class Fares:
    by_zones: dict[frozenset[int], int]


CODEC = MsgspecCodec(Team, Nested, Unfit, Model, Span, Labels, Fares, Filter, Rule)


def commands():
    groups = frozenset(WORDS - {word} for word in WORDS)
    teams, words = set(map(Team, groups)), set(WORDS)
    others = Pair(1, words), Tagged(1, words), Renamed({"a": {*words, 1, None}}), Foreign(WORDS)
    return [
        Team(WORDS),
        Nested(teams, [groups], {(date.min, word) for word in WORDS}, others),
        Unfit(teams),
        Model(rights=set(Right), queue=deque([words]), masked=words),
        Span(numbers={9, 10, 11}),
    ]


def request(codec, command, form=None):
    """Encode a command as `propose_once` does."""
    return codec._encode_checked(command, True, form, True)


def encoded(form=None):
    return [request(CODEC, command, form) for command in commands()]


@pytest.mark.parametrize("form", [None, "exact", "annotated"])
def test_a_command_with_sets_is_the_same_with_another_hash_seed(form):
    seed = "2" if os.environ.get("PYTHONHASHSEED") == "1" else "1"
    program = f"import {__name__} as tests; print(*tests.encoded({form!r}), sep='\\n')"
    environment = {**os.environ, "PYTHONHASHSEED": seed}
    command, here = [sys.executable, "-c", program], Path(__file__).parent
    printed = subprocess.check_output(command, cwd=here, env=environment, text=True, timeout=120)
    for line, plain in zip(printed.splitlines(), encoded(form), strict=True):
        is_same = line == str(plain)
        assert is_same, plain[0]
    assert list(map(CODEC.decode, encoded(form))) == commands()


def test_the_sorted_form_without_types_gives_the_command_back():
    assert [CODEC.decode(plain[:3]) for plain in encoded()] == commands()


def test_a_frozenset_as_a_key_is_readable_in_any_order():
    fares = Fares({frozenset([9, 10]): 1})
    plain = request(CODEC, fares, "annotated")
    assert CODEC.decode(plain) == fares
    assert CODEC.decode(["Fares", {"by_zones": {(10, 9): 1}}]) == fares


def test_a_serializer_that_sorts_gives_the_same_bytes_for_each_order():
    one, other = (Labels(labels=numbers) for numbers in ([0, 8], [8, 0]))
    assert list(one.labels) != list(other.labels)
    assert request(CODEC, one) == request(CODEC, other)


def test_a_command_that_depends_on_the_order_of_its_set_is_still_taken():
    command = Filter(set(map(int, ["408", "400"])))
    assert list(command.codes) == [408, 400]
    assert CODEC.decode(request(CODEC, command)).pattern == command.pattern


def test_such_a_command_keeps_its_exact_form():
    assert len(request(CODEC, Rule(codes=[408, 400]))) == 5


def test_such_a_command_keeps_its_shortest_form():
    @dataclass
    class Listed:
        codes: set[int]

        def __post_init__(self):
            self.order = list(self.codes)

    command = Listed(set(map(int, ["408", "400"])))
    assert len(request(MsgspecCodec(Listed), command, "annotated")) == 2


def test_a_command_that_encodes_its_own_part_is_still_taken():
    @dataclass
    class Body:
        numbers: set[int]

    @dataclass
    class Signed:
        body: Body
        digest: str = ""

        def __post_init__(self):
            self.digest = str(MsgspecCodec(Body).encode(self.body))

    codec, command = MsgspecCodec(Signed), Signed(Body({1, 8}))
    assert codec.decode(request(codec, command)) == command


def test_a_refused_command_without_a_set_runs_its_validators_as_often_as_without_sorting():
    runs = []

    class Closed(pydantic.BaseModel):
        number: Annotated[int, pydantic.AfterValidator(lambda it: runs.append(it) or 1 // 0)]

    with pytest.raises(TypeError, match="by zero"):
        MsgspecCodec(Closed)._encode_checked(Closed.model_construct(number=0), True)
    with pytest.raises(TypeError, match="by zero"):
        request(MsgspecCodec(Closed), Closed.model_construct(number=1))
    assert runs.count(1) == runs.count(0)


def test_only_propose_once_sorts_and_so_validates_more_often(tmp_path):
    runs = []

    class Tags(pydantic.BaseModel):
        numbers: Annotated[set[int], pydantic.AfterValidator(lambda it: runs.append(it) or it)]

    class Machine(Jobs, codec=MsgspecCodec(Tags)):
        pass

    def count_runs(call):
        command = Tags(numbers=[8, 0])
        runs.clear()
        call(command)
        return len(runs)

    unsorted_runs = count_runs(lambda command: MsgspecCodec(Tags)._encode_checked(command, True))
    with raft.Host(tmp_path, id=1, members={1: "127.0.0.1:0"}, timeout=30) as host:
        group = host.group(Machine())
        assert count_runs(group.propose) == count_runs(group.session().propose) == unsorted_runs
        one, other = Tags(numbers=[8, 0]), Tags(numbers=[0, 8])
        assert list(one.numbers) != list(other.numbers)
        assert group.propose_once("id", one) == group.propose_once("id", other)
