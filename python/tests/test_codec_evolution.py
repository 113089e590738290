"""A seeded property test: after the classes change in ways that the guide allows, a member that
replays the commands has the same state as one that restores a snapshot, and no stored field has
changed."""

import dataclasses
import enum
import io
import random
from collections import namedtuple
from dataclasses import dataclass, replace
from decimal import Decimal

import msgspec
import pydantic
import pytest
from conftest import Jobs

from raftcore._host.digest import digest_of
from raftcore.codecs import MsgspecCodec

STYLES = ["dataclass", "slots", "struct", "array", "tuple", "model"]
DEFAULTS = [(int, 0), (str, "a"), (Decimal, Decimal("1.0")), (float | None, None)]


@dataclass(frozen=True)
class Version:
    """Describes the classes of one version of a program."""

    style: str
    name: str = "Account"
    #: The added fields, as (name, type, default).
    added: tuple = ()
    states: tuple = (("OPEN", 1), ("PAID", 2))
    #: What the class's validator does to each object.
    checks: tuple = ()
    is_strict: bool = False
    is_freeze_like_withdraw: bool = False


def reject_short_names(account):
    if len(account.name) < 3:
        raise ValueError("too short")


def change(version, pick):
    """Return the next version."""
    count = len(version.added)
    changes = [
        {"added": (*version.added, (f"f{count}", *pick(DEFAULTS)))},
        {"name": version.name + "2"},
        {"states": (*version.states, (f"S{len(version.states)}", len(version.states) + 1))},
        {"states": ((version.states[0][0] + "2", 1), *version.states[1:])},
        {"checks": (*version.checks, lambda it: setattr(it, "name", it.name.lower()))},
        {"checks": (*version.checks, lambda it: it.tags.sort())},
        {"checks": (*version.checks, reject_short_names)},
        {"is_strict": True},
        {"is_freeze_like_withdraw": True},
    ]
    # The default of a field may change if every stored command has that field.
    name, kind, default = version.added[0]
    changes.append({"added": ((name, kind, default + 1), *version.added[1:])})
    return replace(version, **pick(changes))


def account_class(version, state):
    def check(self):
        for step in version.checks:
            step(self)
        return self

    fields = [("name", str), ("tags", list[int]), ("state", state), *version.added]
    namespace = {"__post_init__": check} if version.checks else {}
    if version.style == "model":
        return pydantic.create_model(
            version.name,
            __config__={"str_to_upper": version.is_strict, "extra": "forbid"},
            __validators__={"check": pydantic.model_validator(mode="after")(check)},
            **{name: (kind, *(default or [...])) for name, kind, *default in fields},
        )
    if version.style == "tuple":
        kind = namedtuple(
            version.name, [it[0] for it in fields], defaults=[it[2] for it in version.added]
        )
        kind.__annotations__ = {it[0]: it[1] for it in fields}
        return kind
    if version.style in ("struct", "array"):
        options = {
            "array_like": version.style == "array",
            "forbid_unknown_fields": version.is_strict,
        }
        return msgspec.defstruct(version.name, fields, namespace=namespace, **options)
    slots = version.style == "slots"
    return dataclasses.make_dataclass(version.name, fields, namespace=namespace, slots=slots)


class Program:
    def __init__(self, version):
        self.state = enum.Enum("State", version.states)
        self.account = account_class(version, self.state)
        amount = {"amount": (int, 0)} if version.is_freeze_like_withdraw else {}
        self.actions = [
            pydantic.create_model("Freeze", account=str, **amount),
            pydantic.create_model("Withdraw", account=str, amount=int),
        ]
        self.request = pydantic.create_model("Request", action=self.actions[0] | self.actions[1])
        self.codec = MsgspecCodec(self.request, Account=self.account)

    def command(self, pick):
        if pick([True, False]):
            freeze, withdraw = self.actions[0](account="a"), self.actions[1](account="a", amount=5)
            # `propose` refuses a Withdraw whose fields also fit a Freeze.
            return self.request(action=freeze if hasattr(freeze, "amount") else withdraw)
        name, state = pick(["Ann ", "Ben", "B"]), pick(list(self.state))
        return self.account(name=name, tags=[2, pick([1, 3])], state=state)

    def member(self):
        class Member(Jobs, codec=self.codec):
            pass

        return Member()


def contents(value):
    """Return what must never change about a command."""
    if hasattr(value, "action"):
        return type(value.action).__name__, value.action.account
    return value.name, list(value.tags), value.state.value


@pytest.mark.parametrize("seed", range(60))
def test_replay_and_snapshot_give_the_same_state_after_the_classes_change(seed):
    pick = random.Random(seed).choice
    version = Version(STYLES[seed % len(STYLES)], added=(("limit", int, 100),))
    log, proposed, snapshot = [], [], None
    for _ in range(8):
        program = Program(version)
        replayed, restored = program.member(), program.member()
        replayed.jobs = [program.codec.decode(it) for it in log]
        if snapshot is not None:
            restored.restore_from(io.BytesIO(snapshot))
        assert list(map(contents, replayed.jobs)) == proposed
        assert repr(restored.jobs) == repr(replayed.jobs)
        assert digest_of(restored) == digest_of(replayed)
        for _ in range(3):
            try:
                command = program.command(pick)
            except ValueError:
                continue
            log.append(program.codec._encode_checked(command, True))
            proposed.append(contents(command))
            restored.jobs.append(program.codec.decode(log[-1]))
        restored.save_to(file := io.BytesIO())
        snapshot = file.getvalue()
        version = change(version, pick)
    assert log
