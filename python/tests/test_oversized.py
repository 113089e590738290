"""Tests that a call beyond its limit is refused before its shared parts are copied."""

import subprocess
import sys
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import attrs
import msgspec
import pydantic
import pytest

import raftcore as raft
from raftcore.codecs import MsgspecCodec

LIMIT = 4 << 20
MEGABYTE = "x" * (1 << 20)


@dataclass(frozen=True)
class Box:
    content: Any


class Model(pydantic.BaseModel, extra="allow"):
    content: Any = None


class Sparse(msgspec.Struct, omit_defaults=True):
    text: str = MEGABYTE


class Shortened(pydantic.BaseModel):
    texts: list[str]

    @pydantic.field_serializer("texts")
    def _lengths(self, texts):
        return [len(text) for text in texts]

    @pydantic.field_validator("texts", mode="before")
    @classmethod
    def _texts(cls, items):
        return ["x" * it if isinstance(it, int) else it for it in items]


class Indexed(pydantic.BaseModel):
    text: str
    copies: list[str] = pydantic.Field(default=[], exclude=True)

    def model_post_init(self, _):
        self.copies = [self.text] * 5


@dataclass
class Page:
    rows: list[Sparse]


@attrs.define(slots=False)
class Attributes:
    content: Any


@dataclass
class Holder:
    held: Attributes


CODEC = MsgspecCodec(Box, Holder, Model, Page, Shortened, Indexed)


class Sink(raft.ReplicatedObject, codec=CODEC):
    @raft.replicated
    def take(self, value):
        return "taken"

    def look(self, value):
        return "seen"


class Counter(raft.StateMachine):
    def apply(self, command, at):
        return len(command)

    def save(self):
        return 0

    def restore(self, snapshot):
        pass


def open_host(folder):
    return raft.Host(folder, id=1, members={1: "127.0.0.1:0"}, timeout=120)


def doubled(kind, times=40, leaf="x" * 10_000):
    value = kind([leaf])
    for _ in range(times):
        value = kind([value, value])
    return value


def oversized():
    """Yield values that are small in memory. Each takes gigabytes once its parts are copied."""
    for many in ([MEGABYTE] * 4000, doubled(list), doubled(tuple)):
        yield from (many, Box(many), Model(content=many), Model(extra=many))
    yield from (doubled(list, 90), Box(doubled(list, 5000)), Box(frozendict(a=doubled(list))))
    undeclared = Attributes(None)
    undeclared.more = doubled(list)
    yield from (Holder(Attributes(doubled(list))), Holder(undeclared))
    yield from ([Box(MEGABYTE)] * 4000, [1 << 8_000_000] * 4000)
    yield from ({(MEGABYTE, number) for number in range(4000)}, {(MEGABYTE,) * 4000: 0})


def refuse_all(socket_path):
    """Run in a process with little memory."""
    with open_host(socket_path.parent / "data") as host:
        group = host.group(sink := Sink())
        session, worker = group.session(), raft.connect(socket_path, codec=CODEC, timeout=120)
        proposers = [
            group.propose,
            lambda command: group.propose_once("id", command),
            session.propose,
            worker.propose,
            sink.take,
        ]
        with raft.share(group, socket_path):
            for value in oversized():
                for propose in proposers:
                    with pytest.raises(raft.UsageError, match="is the limit"):
                        propose(("take", (value,), {}))
            for value in ([MEGABYTE] * 4000, Box(doubled(list))):
                with pytest.raises(raft.UsageError, match="is the limit"):
                    worker.read("look", value)
            for value in (doubled(list, leaf=0), Box(doubled(list, leaf=0))):
                with pytest.raises(raft.UsageError, match="is the limit"):
                    sink.take(value)
            assert worker.read("look", [MEGABYTE] * 5) == "seen"
            assert sink.take(doubled(list, 5)) == "taken"


@pytest.mark.skipif(sys.platform != "linux", reason="limits the memory of a process")
def test_every_call_refuses_shared_parts_without_copying_them(socket_path):
    program = (
        "import pathlib, resource, sys, test_oversized\n"
        "resource.setrlimit(resource.RLIMIT_DATA, (1 << 30, 1 << 30))\n"
        "resource.setrlimit(resource.RLIMIT_CORE, (0, 0))\n"
        "test_oversized.refuse_all(pathlib.Path(sys.argv[1]))"
    )
    command = [sys.executable, "-c", program, socket_path]
    subprocess.run(command, cwd=Path(__file__).parent, check=True, timeout=600)


@pytest.mark.parametrize(("kind", "overhead"), [(bytes, 0), (lambda size: "x" * size, 9)])
def test_a_command_may_have_exactly_the_limit(tmp_path, kind, overhead):
    with open_host(tmp_path) as host:
        group = host.group(Counter())
        assert group.propose(kind(LIMIT - overhead)) == LIMIT - overhead
        with pytest.raises(raft.UsageError, match=f"{LIMIT} is the limit: split it"):
            group.propose(kind(LIMIT - overhead + 1))


@pytest.mark.parametrize(
    "make",
    [
        lambda: Page([Sparse()] * 5),
        lambda: Shortened(texts=[MEGABYTE] * 5),
        lambda: Indexed(text=MEGABYTE),
    ],
)
def test_parts_that_a_form_leaves_out_do_not_count(tmp_path, make):
    with open_host(tmp_path) as host:
        host.group(sink := Sink())
        assert sink.take(make()) == "taken"
