"""The native part of the host."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from datetime import timedelta
from os import PathLike
from pathlib import Path
from threading import Event
from types import GenericAlias
from typing import Any, ClassVar, Generic, Literal, Protocol, Self, final, type_check_only
from uuid import UUID

from typing_extensions import Buffer, TypeVar

from ._codec import Codec
from ._lead import LeaderWork

__all__ = [
    "At",
    "Group",
    "GroupStatus",
    "HostEvent",
    "MemberStatus",
    "MetricValues",
    "Recovered",
    "Session",
    "Tls",
    "_Host",
    "_Mailbox",
    "_Opening",
    "_Simulation",
    "_SnapshotInput",
    "_SnapshotOutput",
    "_before_exit",
    "_decode",
    "_encode",
    "_encode_state",
    "recover_lost_quorum",
]

_Command = TypeVar("_Command")
_Command_contra = TypeVar("_Command_contra", contravariant=True)
_Machine_co = TypeVar("_Machine_co", covariant=True, default=Any)
_Result = TypeVar("_Result")
_Result_co = TypeVar("_Result_co", covariant=True)

@type_check_only
class _Applies(Protocol[_Command_contra, _Result_co]):
    def apply(self, command: _Command_contra, at: At, /) -> _Result_co: ...

def _before_exit() -> None: ...
def _encode(value: object) -> bytes: ...
def _encode_state(
    state: object, format_version: int | None = None, codec: Codec | None = None
) -> tuple[bytes, object]: ...
def _decode(data: bytes, format_version: int | None = None, codec: Codec | None = None) -> Any: ...
def recover_lost_quorum(folders: Sequence[str | PathLike[str]]) -> list[Recovered]: ...

@final
class At:
    def __new__(cls, index: int, time: float) -> Self: ...
    @property
    def index(self) -> int: ...
    @property
    def time(self) -> float: ...

@final
class Tls:
    __match_args__: ClassVar[
        tuple[
            Literal["authority"],
            Literal["certificate"],
            Literal["key"],
        ]
    ]
    def __new__(
        cls,
        authority: str | PathLike[str],
        certificate: str | PathLike[str],
        key: str | PathLike[str],
    ) -> Self: ...
    @property
    def authority(self) -> Path: ...
    @property
    def certificate(self) -> Path: ...
    @property
    def key(self) -> Path: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class MemberStatus:
    __match_args__: ClassVar[
        tuple[
            Literal["host"],
            Literal["member"],
            Literal["address"],
            Literal["is_voter"],
            Literal["lag"],
            Literal["last_contact"],
            Literal["is_lost"],
            Literal["never_votes"],
            Literal["metadata"],
        ]
    ]
    def __new__(
        cls,
        host: int,
        member: int,
        address: str,
        is_voter: bool,
        lag: int | None = ...,
        last_contact: timedelta | None = ...,
        is_lost: bool = ...,
        never_votes: bool = ...,
        metadata: bytes = ...,
    ) -> Self: ...
    @property
    def host(self) -> int: ...
    @property
    def member(self) -> int: ...
    @property
    def address(self) -> str: ...
    @property
    def is_voter(self) -> bool: ...
    @property
    def lag(self) -> int | None: ...
    @property
    def last_contact(self) -> timedelta | None: ...
    @property
    def is_lost(self) -> bool: ...
    @property
    def never_votes(self) -> bool: ...
    @property
    def metadata(self) -> bytes: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class GroupStatus:
    __match_args__: ClassVar[
        tuple[
            Literal["group"],
            Literal["host"],
            Literal["member"],
            Literal["leader"],
            Literal["term"],
            Literal["commit"],
            Literal["applied"],
            Literal["last"],
            Literal["commands"],
            Literal["members"],
            Literal["waits_for"],
            Literal["stopped"],
            Literal["is_ready"],
            Literal["is_resting"],
        ]
    ]
    def __new__(
        cls,
        group: int,
        host: int,
        member: int,
        leader: int | None,
        term: int,
        commit: int,
        applied: int,
        last: int,
        commands: int,
        members: Iterable[MemberStatus],
        waits_for: Iterable[int] = ...,
        stopped: str | None = ...,
        is_ready: bool = ...,
        is_resting: bool = ...,
    ) -> Self: ...
    @property
    def group(self) -> int: ...
    @property
    def host(self) -> int: ...
    @property
    def member(self) -> int: ...
    @property
    def leader(self) -> int | None: ...
    @property
    def term(self) -> int: ...
    @property
    def commit(self) -> int: ...
    @property
    def applied(self) -> int: ...
    @property
    def last(self) -> int: ...
    @property
    def commands(self) -> int: ...
    @property
    def members(self) -> tuple[MemberStatus, ...]: ...
    @property
    def waits_for(self) -> tuple[int, ...]: ...
    @property
    def stopped(self) -> str | None: ...
    @property
    def is_ready(self) -> bool: ...
    @property
    def is_resting(self) -> bool: ...
    @property
    def is_leader(self) -> bool: ...
    def to_json(self) -> str: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class HostEvent:
    __match_args__: ClassVar[
        tuple[
            Literal["kind"],
            Literal["text"],
            Literal["group"],
            Literal["host"],
            Literal["term"],
            Literal["voters"],
            Literal["learners"],
        ]
    ]
    def __new__(
        cls,
        kind: str,
        text: str,
        group: int | None = ...,
        host: int | None = ...,
        term: int | None = ...,
        voters: Iterable[int] = ...,
        learners: Iterable[int] = ...,
    ) -> Self: ...
    @property
    def kind(self) -> str: ...
    @property
    def text(self) -> str: ...
    @property
    def group(self) -> int | None: ...
    @property
    def host(self) -> int | None: ...
    @property
    def term(self) -> int | None: ...
    @property
    def voters(self) -> tuple[int, ...]: ...
    @property
    def learners(self) -> tuple[int, ...]: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class MetricValues:
    __match_args__: ClassVar[
        tuple[
            Literal["answered"],
            Literal["not_accepted"],
            Literal["unknown"],
            Literal["rejected"],
            Literal["connections"],
            Literal["log_syncs"],
            Literal["log_bytes_written"],
            Literal["log_unfinished_writes"],
            Literal["log_segments"],
            Literal["log_bytes_in_memory"],
            Literal["is_space_short"],
        ]
    ]
    def __new__(
        cls,
        answered: int,
        not_accepted: int,
        unknown: int,
        rejected: int,
        connections: int,
        log_syncs: int,
        log_bytes_written: int,
        log_unfinished_writes: int,
        log_segments: int,
        log_bytes_in_memory: int,
        is_space_short: bool,
    ) -> Self: ...
    @property
    def answered(self) -> int: ...
    @property
    def not_accepted(self) -> int: ...
    @property
    def unknown(self) -> int: ...
    @property
    def rejected(self) -> int: ...
    @property
    def connections(self) -> int: ...
    @property
    def log_syncs(self) -> int: ...
    @property
    def log_bytes_written(self) -> int: ...
    @property
    def log_unfinished_writes(self) -> int: ...
    @property
    def log_segments(self) -> int: ...
    @property
    def log_bytes_in_memory(self) -> int: ...
    @property
    def is_space_short(self) -> bool: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class Recovered:
    __match_args__: ClassVar[
        tuple[
            Literal["group"],
            Literal["folder"],
            Literal["last"],
        ]
    ]
    def __new__(
        cls,
        group: int,
        folder: str | PathLike[str],
        last: int,
    ) -> Self: ...
    @property
    def group(self) -> int: ...
    @property
    def folder(self) -> Path: ...
    @property
    def last(self) -> int: ...
    def __eq__(self, other: object, /) -> bool: ...
    def __hash__(self) -> int: ...

@final
class Group(Generic[_Machine_co]):
    @classmethod
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    @property
    def id(self) -> int: ...
    def propose(
        self: Group[_Applies[_Command, _Result]], command: _Command, *, timeout: float | None = None
    ) -> _Result: ...
    def propose_once(
        self: Group[_Applies[_Command, _Result]],
        request_id: bytes | str | UUID,
        command: _Command,
        *,
        timeout: float | None = None,
    ) -> _Result: ...
    def read(
        self, function: Callable[[_Machine_co], _Result], *, timeout: float | None = None
    ) -> _Result: ...
    def local(self, min_index: int | None = None) -> Group[_Machine_co]: ...
    def index(self) -> int: ...
    def barrier(self, *, timeout: float | None = None) -> int: ...
    def wait_for_newer(self, index: int, *, timeout: float | None = None) -> int: ...
    def watch_leadership(self, known_term: int, *, timeout: float | None = None) -> int: ...
    def lead(self, work: Callable[[int, Event], object]) -> LeaderWork: ...
    def session(self, *, timeout: float | None = None) -> Session[_Machine_co]: ...
    def add_learner(self, host: int, address: str, *, timeout: float | None = None) -> int: ...
    def add_member(self, host: int, address: str, *, timeout: float | None = None) -> int: ...
    def remove_member(self, host: int, *, timeout: float | None = None) -> None: ...
    def wait_until_voter(self, host: int, *, timeout: float | None = None) -> None: ...
    def replace_member(
        self, old: int, new: int, address: str, *, timeout: float | None = None
    ) -> None: ...
    def transfer_leadership(self, host: int, *, timeout: float | None = None) -> None: ...
    def hand_over(self, *, timeout: float | None = None) -> None: ...
    def snapshot(self, *, timeout: float | None = None) -> int: ...
    def wait_until_safe_to_stop(self, *, timeout: float | None = None) -> None: ...
    def close(self, *, timeout: float | None = None) -> None: ...
    def delete(self, *, timeout: float | None = None) -> None: ...
    def status(self) -> GroupStatus: ...
    def _with_futures(self, mailbox: _Mailbox, create_future: Callable[[], object]) -> Any: ...

@final
class Session(Generic[_Machine_co]):
    @classmethod
    def __class_getitem__(cls, key: Any) -> GenericAlias: ...
    def propose(self: Session[_Applies[_Command, _Result]], command: _Command) -> _Result: ...
    def repeat(
        self: Session[_Applies[_Command, _Result]], number: int, command: _Command
    ) -> _Result: ...

@final
class _Host:
    def __new__(
        cls,
        path: str | PathLike[str],
        id: int,
        members: Mapping[int, str],
        on_event: Callable[[HostEvent], object],
        options: dict[str, Any],
    ) -> Self: ...
    @property
    def address(self) -> str: ...
    @property
    def is_closed(self) -> bool: ...
    def opening(
        self, wanted: Sequence[tuple[int, object, Mapping[int, str] | None]]
    ) -> _Opening: ...
    def metrics(self) -> str: ...
    def metric_values(self) -> MetricValues: ...
    def close(self) -> None: ...

@final
class _Opening:
    def wait(
        self, owner: object, futures: tuple[_Mailbox, Callable[[], object]] | None = None
    ) -> Any: ...
    @property
    def has_succeeded(self) -> bool: ...
    @property
    def unused(self) -> list[bool]: ...

@final
class _Mailbox:
    def __new__(cls, wake: Callable[[Callable[[], None]], object] | None = None) -> Self: ...
    def fileno(self) -> int: ...
    def wake_by(self, function: Callable[[Callable[[], None]], object]) -> None: ...
    def deliver(self) -> None: ...

@final
class _Simulation:
    def __new__(cls, make: Callable[[int], object], seed: int, members: int) -> Self: ...
    def group(self, member: int, owner: object) -> Group[Any]: ...
    def leader(self) -> int | None: ...
    def advance(self, seconds: float) -> None: ...
    def cut(self, member: int) -> None: ...
    def heal(self) -> None: ...
    def crash(self, member: int) -> None: ...
    def restart(self, member: int) -> None: ...
    def step(self) -> tuple[int, int]: ...
    def check(self) -> None: ...
    def close(self) -> None: ...

@final
class _SnapshotInput:
    def read(self) -> bytes: ...

@final
class _SnapshotOutput:
    def write(self, data: Buffer) -> int: ...
