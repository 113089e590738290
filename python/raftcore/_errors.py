"""The exceptions, sorted by what the caller should do. All of them can be pickled."""

from __future__ import annotations

from ._enums import ConfChangeRefusal, DropReason, FolderErrorReason, RefusalReason

# typing takes longer to import than everything else here.
TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Iterable
    from typing import Any


class RaftError(Exception):
    """The base class of all exceptions of raftcore."""


class ConfigError(RaftError, ValueError):
    """A configuration that is impossible, or that contradicts what is stored."""


class DecodeError(RaftError, ValueError):
    """Bytes that cannot be decoded: drop them and check who sent them."""


class InvalidMessage(RaftError):
    """An invalid message from a peer: drop it and go on."""

    def __init__(self, reason: RefusalReason, text: str) -> None:
        super().__init__(reason, text)
        self.reason = reason
        self.text = text

    def __str__(self) -> str:
        return self.text


class NotLeader(RaftError):
    """This node does not lead. Ask the one that does."""

    def __init__(self, leader_id: int | None = None) -> None:
        super().__init__(leader_id)
        self.leader_id = leader_id

    def __str__(self) -> str:
        if self.leader_id is None:
            return "this node does not lead and knows no leader"
        return f"this node does not lead; node {self.leader_id} does"


class ProposalDropped(RaftError):
    """A proposal or a read was not accepted; nothing was appended. Try again later."""

    def __init__(self, reason: DropReason, text: str) -> None:
        super().__init__(reason, text)
        self.reason = reason
        self.text = text

    def __str__(self) -> str:
        return self.text


class ConfChangeRefused(RaftError):
    """A membership change that is invalid, or not possible in the present configuration."""

    def __init__(self, reason: ConfChangeRefusal, text: str) -> None:
        super().__init__(reason, text)
        self.reason = reason
        self.text = text

    def __str__(self) -> str:
        return self.text


class StorageError(RaftError):
    """The storage failed and nothing was changed: fix the cause and call again.

    The exception that your own storage raised is the `__cause__`.
    """


class Compacted(StorageError):
    """The requested entries were compacted: a snapshot has replaced them."""


class Unavailable(StorageError):
    """The requested entries are not in the log yet."""


class SnapshotTemporarilyUnavailable(StorageError):
    """A snapshot is being made: call again later."""


class SnapshotOutOfDate(StorageError):
    """The snapshot offered is older than what is stored."""


class FolderError(StorageError):
    """A DurableStorage or its folder failed; `reason` says what to do.

    `file`, `offset` and `group` say where, as far as that is known. If the operating system refused
    a call, the `__cause__` is an OSError.
    """

    def __init__(
        self,
        reason: FolderErrorReason,
        text: str,
        file: str | None = None,
        offset: int | None = None,
        group: int | None = None,
    ) -> None:
        super().__init__(reason, text, file, offset, group)
        self.reason: FolderErrorReason = FolderErrorReason(reason)
        self.text = text
        self.file = file
        self.offset = offset
        self.group = group

    def __str__(self) -> str:
        return self.text


class UsageError(RaftError):
    """The call was wrong: a bug in the calling program.

    `is_request_id_reused` says that the id of `propose_once` was used for another command.
    """

    is_request_id_reused: bool = False


class ReadyOrderError(UsageError):
    """Ready, advance or a storage response was called out of order."""


class ReentryError(UsageError):
    """A call on a node from within another call on it, such as from its storage."""


class ClosedError(UsageError):
    """The node is closed."""


class ForkedError(UsageError):
    """The node was made before a fork and belongs to the parent process."""


class FaultedError(RaftError):
    """The node has stopped permanently. Its stored state is intact: make a new node from it."""


class NotAccepted(RaftError):
    """A call on a host was not accepted: nothing happened and nothing will. Repeat it.

    `silent` has the hosts that should have answered and did not, where that was the reason.
    """

    def __init__(self, text: str = "", silent: Iterable[int] = ()) -> None:
        super().__init__(text)
        self.silent: tuple[int, ...] = tuple(silent)


class OutcomeUnknown(RaftError):
    """A proposal may have been committed, may be committed later, or never.

    From a host, `silent` has the hosts that should have answered and did not; in a session,
    `number` is that of the command, for `Session.repeat`.
    """

    def __init__(self, text: str = "", silent: Iterable[int] = ()) -> None:
        super().__init__(text)
        self.silent: tuple[int, ...] = tuple(silent)
        self.number: int | None = None


class Rejected(RaftError):
    """The state machine refused a command before it changed anything.

    Raise it in `StateMachine.apply`. The caller of `propose` gets it with the same `reason`, a text
    or another plain value.
    """

    def __init__(self, reason: Any = "") -> None:
        super().__init__(reason)
        self.reason = reason


class TransferFailed(RaftError):
    """Leadership was not transferred to the member that was to lead."""

    def __init__(self, to: int, text: str) -> None:
        super().__init__(to, text)
        self.to = to
        self.text = text

    def __str__(self) -> str:
        return self.text


class StoppedError(RaftError):
    """The node or host has stopped, or cannot start; the `__cause__` says why if it failed."""
