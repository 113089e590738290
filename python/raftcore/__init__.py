"""A library for building replicated applications. Its Raft core is wire-compatible with etcd's
raft.

`Host` turns a `StateMachine` into a replicated service, with a log on disk and a network layer.
`raftcore.aio.Host` is the same for asyncio.

`RawNode` is the Raft core without I/O: feed it ticks and messages, and process each `Ready`.
`raftcore.aio.Node` and `raftcore.threading.Node` drive a RawNode for you; `raftcore.testing`
simulates whole clusters.
"""

from collections.abc import Sequence

from . import _enums, _errors, _exit
from ._core.snapshots import SnapshotWriter
from ._enums import (
    ConfChangeKind,
    ConfChangeRefusal,
    ConfChangeTransition,
    DropReason,
    EntryKind,
    FolderErrorReason,
    MessageKind,
    ProgressState,
    ReadOnly,
    RefusalReason,
    Role,
    SnapshotStatus,
)
from ._errors import (
    ClosedError,
    Compacted,
    ConfChangeRefused,
    ConfigError,
    DecodeError,
    FaultedError,
    FolderError,
    ForkedError,
    InvalidMessage,
    NotAccepted,
    NotLeader,
    OutcomeUnknown,
    ProposalDropped,
    RaftError,
    ReadyOrderError,
    ReentryError,
    Rejected,
    SnapshotOutOfDate,
    SnapshotTemporarilyUnavailable,
    StoppedError,
    StorageError,
    TransferFailed,
    Unavailable,
    UsageError,
)
from ._host import exit as _host_exit
from ._host.blocking import Host
from ._host.native import (
    At,
    Group,
    GroupStatus,
    HostEvent,
    MemberStatus,
    MetricValues,
    Recovered,
    Restored,
    Session,
    Tls,
    Verification,
    _before_exit,
    inspect_survivor,
    recover_lost_quorum,
    recover_survivor,
)
from ._host.replicated import ReplicatedObject, replicated
from ._host.state_machine import StateMachine
from ._host.typed.codec import Codec
from ._raftcore import (
    AppliedConfChange,
    ConfChange,
    ConfChangeSingle,
    ConfChangeV2,
    Config,
    ConfState,
    DurableStorage,
    Entries,
    Entry,
    HardState,
    MemoryStorage,
    Message,
    Peer,
    PeerStatus,
    Position,
    RawNode,
    ReadState,
    Ready,
    Snapshot,
    SoftState,
    Span,
    Status,
    StorageAppend,
    StorageApply,
    StorageFolder,
    StorageResponse,
    __version__,
)

# These modules are slow to import, and most programs need none of them.
lazy from ._core.storage import Storage
lazy from ._host.backups import restore_backup
lazy from ._host.lead import LeaderWork
lazy from ._host.sharing.blocking import Connection, connect
lazy from ._host.sharing.owner import Sharing, share

__all__ = [
    "AppliedConfChange",
    "At",
    "ClosedError",
    "Codec",
    "Compacted",
    "ConfChange",
    "ConfChangeKind",
    "ConfChangeRefusal",
    "ConfChangeRefused",
    "ConfChangeSingle",
    "ConfChangeTransition",
    "ConfChangeV2",
    "ConfState",
    "Config",
    "ConfigError",
    "Connection",
    "DecodeError",
    "DropReason",
    "DurableStorage",
    "Entries",
    "Entry",
    "EntryKind",
    "FaultedError",
    "FolderError",
    "FolderErrorReason",
    "ForkedError",
    "Group",
    "GroupStatus",
    "HardState",
    "Host",
    "HostEvent",
    "InvalidMessage",
    "LeaderWork",
    "MemberStatus",
    "MemoryStorage",
    "Message",
    "MessageKind",
    "MetricValues",
    "NotAccepted",
    "NotLeader",
    "OutcomeUnknown",
    "Peer",
    "PeerStatus",
    "Position",
    "ProgressState",
    "ProposalDropped",
    "RaftError",
    "RawNode",
    "ReadOnly",
    "ReadState",
    "Ready",
    "ReadyOrderError",
    "Recovered",
    "ReentryError",
    "RefusalReason",
    "Rejected",
    "ReplicatedObject",
    "Restored",
    "Role",
    "Session",
    "Sharing",
    "Snapshot",
    "SnapshotOutOfDate",
    "SnapshotStatus",
    "SnapshotTemporarilyUnavailable",
    "SnapshotWriter",
    "SoftState",
    "Span",
    "StateMachine",
    "Status",
    "StoppedError",
    "Storage",
    "StorageAppend",
    "StorageApply",
    "StorageError",
    "StorageFolder",
    "StorageResponse",
    "Tls",
    "TransferFailed",
    "Unavailable",
    "UsageError",
    "Verification",
    "__version__",
    "connect",
    "inspect_survivor",
    "recover_lost_quorum",
    "recover_survivor",
    "replicated",
    "restore_backup",
    "share",
]


def _settle() -> None:
    # Set `__module__`, so that tracebacks and pickles name the public module. The native classes
    # and the lazily imported ones set it themselves.
    for name, thing in (*vars(_enums).items(), *vars(_errors).items()):
        if name in __all__:
            thing.__module__ = __name__
    for kind in (Codec, Host, ReplicatedObject, SnapshotWriter, StateMachine):
        kind.__module__ = __name__
    Sequence.register(Entries)  # pyright: ignore

    # These run in the opposite order.
    _exit.register(_exit.run_handlers)
    # This still runs if Ctrl-C interrupts `close_all`. As native code, it cannot be interrupted.
    _exit.register(_before_exit)
    _exit.register(_host_exit.close_all)


_settle()
