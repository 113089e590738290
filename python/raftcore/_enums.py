"""The enums of the core. Their members are listed in the order of their values."""

from enum import IntEnum


class Role(IntEnum):
    """The role of a node."""

    FOLLOWER = 0
    CANDIDATE = 1
    LEADER = 2
    PRE_CANDIDATE = 3


class EntryKind(IntEnum):
    """Whether an entry holds a payload or a membership change."""

    NORMAL = 0
    CONF_CHANGE = 1
    CONF_CHANGE_V2 = 2


class MessageKind(IntEnum):
    """The type of a message. The values are those of the wire format."""

    HUP = 0
    BEAT = 1
    PROPOSE = 2
    APPEND = 3
    APPEND_RESPONSE = 4
    VOTE = 5
    VOTE_RESPONSE = 6
    SNAPSHOT = 7
    HEARTBEAT = 8
    HEARTBEAT_RESPONSE = 9
    UNREACHABLE = 10
    SNAPSHOT_STATUS = 11
    CHECK_QUORUM = 12
    TRANSFER_LEADER = 13
    TIMEOUT_NOW = 14
    READ_INDEX = 15
    READ_INDEX_RESPONSE = 16
    PRE_VOTE = 17
    PRE_VOTE_RESPONSE = 18
    STORAGE_APPEND = 19
    STORAGE_APPEND_RESPONSE = 20
    STORAGE_APPLY = 21
    STORAGE_APPLY_RESPONSE = 22
    FORGET_LEADER = 23


class ConfChangeKind(IntEnum):
    """The operation of a membership change."""

    ADD_VOTER = 0
    REMOVE = 1
    UPDATE = 2
    ADD_LEARNER = 3


class ConfChangeTransition(IntEnum):
    """Whether a ConfChangeV2 uses a joint configuration, and how the group leaves it."""

    AUTO = 0
    JOINT_IMPLICIT = 1
    JOINT_EXPLICIT = 2


class ReadOnly(IntEnum):
    """How a leader confirms linearizable reads. SAFE does not depend on clocks."""

    SAFE = 0
    LEASE_BASED = 1
    LEASE_UNVERIFIED = 2


class ProgressState(IntEnum):
    """The state of a leader's replication to one member."""

    PROBE = 0
    REPLICATE = 1
    SNAPSHOT = 2


class SnapshotStatus(IntEnum):
    """The outcome of sending a snapshot."""

    # The snapshot was delivered.
    FINISHED = 0
    # The snapshot was not delivered.
    FAILED = 1
    # The transfer is still in progress, so the leader does not resend the snapshot.
    SENDING = 2


class DropReason(IntEnum):
    """Why a proposal or a read request was dropped. In every case, nothing was appended to the log
    or sent."""

    NO_LEADER = 0
    TRANSFERRING = 1
    TOO_MUCH_UNCOMMITTED = 2
    NOT_A_MEMBER = 3
    TOO_MANY_READS = 4


class ConfChangeRefusal(IntEnum):
    """Why a membership change was refused."""

    PENDING = 0
    ALREADY_JOINT = 1
    NOT_JOINT = 2
    INVALID = 3


class FolderErrorReason(IntEnum):
    """Why a call on a DurableStorage or its data folder failed."""

    # A system call failed. Nothing was changed.
    IO = 0
    # A write or a sync failed, so the state of the disk is unknown. Correct the cause, for example
    # free some space, and reopen the folder: it still has every confirmed write.
    STOPPED = 1
    # The disk is full, and nothing was written. Free some space and call again.
    FULL = 2
    # Stored data is corrupt. Replace this member. Restore a backup only if the group has no other
    # member.
    DAMAGED = 3
    # A file is missing from the data folder.
    MISSING_FILE = 4
    # Another process, or another StorageFolder in this process, has the folder open.
    LOCKED = 5
    # The data folder belongs to another application.
    FOREIGN_FOLDER = 6
    # A newer release of raftcore wrote the data folder, in a format that this release cannot read.
    NEWER_FORMAT = 7
    # The data folder, or a file in it, is not writable.
    READ_ONLY = 8
    # The data folder has no group with the given id.
    UNKNOWN_GROUP = 9
    # The data folder already has a group with the given id.
    GROUP_EXISTS = 10
    # The snapshot was replaced by a newer one, or was never stored in this folder.
    UNKNOWN_SNAPSHOT = 11


class RefusalReason(IntEnum):
    """Why a message from a peer was refused."""

    MALFORMED = 0
    LOCAL_KIND = 1
    NOT_A_MEMBER = 2
    FROM_SELF = 3
    MISADDRESSED = 4
    MISSING_TERM = 5
    UNEXPECTED_TERM = 6
    NO_ENTRIES = 7
    BAD_CONF_CHANGE = 8
    ENTRY_GAP = 9
    TERM_REGRESSION = 10
    TERM_ABOVE_MESSAGE = 11
    CONFLICT_WITH_COMMITTED = 12
    COMMIT_BEYOND_LOG = 13
    INDEX_LIMIT = 14
    TERM_LIMIT = 15
    EMPTY_SNAPSHOT = 16
    SNAPSHOT_ABOVE_MESSAGE = 17
    BAD_MEMBERSHIP = 18
    ACKNOWLEDGED_BEYOND_LOG = 19
    BAD_READ_POSITION = 20
    BAD_READ_REQUEST = 21
    TOO_MANY_READS = 22
