"""The exceptions of raftcore. Their classes reflect how the caller should react. All exceptions can
be pickled."""

from collections.abc import Iterable
lazy from typing import Any

from ._enums import ConfChangeRefusal, DropReason, FolderErrorReason, RefusalReason


class RaftError(Exception):
    """The base class of all exceptions of raftcore."""


class ConfigError(RaftError, ValueError):
    """A configuration is invalid, or contradicts the stored state."""


class DecodeError(RaftError, ValueError):
    """The given bytes cannot be decoded. Discard them, and check the peer that sent them."""


class InvalidMessage(RaftError):
    """A peer sent an invalid message. Drop it and continue."""

    def __init__(self, reason: RefusalReason, text: str) -> None:
        super().__init__(reason, text)
        self.reason = reason
        self.text = text

    def __str__(self) -> str:
        return self.text


class NotLeader(RaftError):
    """This node is not the leader. `leader_id` is the leader, or None if it is unknown."""

    def __init__(self, leader_id: int | None = None) -> None:
        super().__init__(leader_id)
        self.leader_id = leader_id

    def __str__(self) -> str:
        if self.leader_id is None:
            return "this node is not the leader, and no leader is known"
        return f"this node is not the leader; the leader is node {self.leader_id}"


class ProposalDropped(RaftError):
    """A proposal or a read was not accepted; nothing was appended. Try again later."""

    def __init__(self, reason: DropReason, text: str) -> None:
        super().__init__(reason, text)
        self.reason = reason
        self.text = text

    def __str__(self) -> str:
        return self.text


class ConfChangeRefused(RaftError):
    """A membership change is invalid, or not allowed in the current configuration."""

    def __init__(self, reason: ConfChangeRefusal, text: str) -> None:
        super().__init__(reason, text)
        self.reason = reason
        self.text = text

    def __str__(self) -> str:
        return self.text


class StorageError(RaftError):
    """The storage failed and nothing was changed: fix the cause and call again.

    If the application's own storage raised an exception, that exception is the `__cause__` of this
    error.
    """


class Compacted(StorageError):
    """The requested entries were compacted: a snapshot has replaced them."""


class Unavailable(StorageError):
    """The requested entries are not in the log yet."""


class SnapshotTemporarilyUnavailable(StorageError):
    """A snapshot is being created: call again later."""


class SnapshotOutOfDate(StorageError):
    """The given snapshot is older than the stored one."""


class FolderError(StorageError):
    """An operation on a DurableStorage or its data folder failed. `reason` gives the cause.

    `file`, `offset` and `group` locate the error, where known. If a system call failed, the
    `__cause__` is an OSError.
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
    """The API was misused, which is a bug in the calling program.

    `is_request_id_reused` is True if a request id of `propose_once` was reused for a different
    command.
    """

    is_request_id_reused: bool = False


class ReadyOrderError(UsageError):
    """`ready`, `advance` or `storage_response` was called out of order."""


class ReentryError(UsageError):
    """A callback, such as a storage or state machine method, made a call that would deadlock."""


class ClosedError(UsageError):
    """The node, storage, host or simulation is closed.

    Calls on a group do not raise ClosedError. They raise StoppedError if the group's host is
    closed, and UsageError if only the group is closed.
    """


class ForkedError(UsageError):
    """The object was created before a fork, and belongs to the parent process."""


class FaultedError(RaftError):
    """The node has stopped permanently. Its stored state is intact: create a new node from it."""


class NotAccepted(RaftError):
    """A host did not accept a call, such as a proposal or a read, so the call had no effect and
    never will. It is safe to retry.

    If the call was not accepted because some hosts did not respond, `silent` lists those hosts.
    """

    def __init__(self, text: str = "", silent: Iterable[int] = ()) -> None:
        super().__init__(text)
        self.silent: tuple[int, ...] = tuple(silent)


class OutcomeUnknown(RaftError):
    """The outcome of a proposal is unknown: it may be committed already, be committed later, or
    never be committed.

    When a host raises OutcomeUnknown, `silent` lists the hosts that did not respond. If the command
    was proposed in a session, `number` identifies it: pass that number to `Session.repeat` to
    retry.
    """

    def __init__(self, text: str = "", silent: Iterable[int] = ()) -> None:
        super().__init__(text)
        self.silent: tuple[int, ...] = tuple(silent)
        self.number: int | None = None


class Rejected(RaftError):
    """The state machine rejected a command without changing its state.

    To refuse a command, such as an overdraft, raise Rejected in `StateMachine.apply` before
    changing anything. The caller of `propose` then gets a Rejected with the same `reason`. The
    reason can be a string or another plain value, such as an int or a dict. It can also be a value
    that the state machine's codec supports.
    """

    def __init__(self, reason: Any = "") -> None:
        super().__init__(reason)
        self.reason = reason


class TransferFailed(RaftError):
    """Leadership was not transferred to the member `to`."""

    def __init__(self, to: int, text: str) -> None:
        super().__init__(to, text)
        self.to = to
        self.text = text

    def __str__(self) -> str:
        return self.text


class StoppedError(RaftError):
    """The node or host has stopped, or cannot start. `__cause__` has the failure, if any."""
