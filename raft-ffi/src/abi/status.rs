//! Status codes.
//!
//! Every call that can fail returns a raftcore_status: zero for success, and a negative code for an
//! error. The hundreds digit gives the source of the error and the remedy:
//!
//!   -1xx  a peer or the network: drop the message and continue
//!   -2xx  a temporary condition: try again later, or at the leader
//!   -3xx  the caller: fix the bug in the calling program
//!   -4xx  the storage: fix the cause and call again
//!   -5xx  the node has stopped permanently: destroy it and restart from the stored state
//!   -6xx  the operating system: see the errno in the error's detail
//!   -7xx  unknown outcome: a command proposed to a host may have been applied, or may be later
//!   -8xx  the state machine: it rejected a command
//!
//! A failed call leaves the node unchanged, with three exceptions. First, a call that fails with
//! -5xx may have changed the node. Second, a message with a higher term ends the node's current
//! term even if the call fails. Third, a heartbeat counts as contact with the leader even if the
//! call fails, and RAFTCORE_REFUSAL_COMMIT_BEYOND_LOG keeps the node out of elections. Raft
//! requires the second and third. The status codes are stable. Later releases may add codes: handle
//! an unknown code by its hundreds digit.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::CStr;
use std::io;

use raftcore::{ConfigError, DropReason, Error, Misuse, StorageError};
use raftcore_log::ErrorKind;

/// The result of a call: RAFTCORE_OK or one of the RAFTCORE_ERR_ numbers.
pub type raftcore_status = i32;

/// Success.
pub const RAFTCORE_OK: raftcore_status = 0;

/// A message was refused. It did not change the node: drop it and continue. The error's detail is
/// one of the RAFTCORE_REFUSAL_ numbers.
pub const RAFTCORE_ERR_REFUSED: raftcore_status = -100;

/// A proposal, a read or a leadership transfer was not accepted; nothing was appended or sent. Try
/// again later or on another node. The error's detail is one of the RAFTCORE_DROP_ numbers.
pub const RAFTCORE_ERR_DROPPED: raftcore_status = -200;
/// A host did not accept the call. The call had no effect and will have none later, so it can be
/// repeated.
pub const RAFTCORE_ERR_NOT_ACCEPTED: raftcore_status = -201;

/// A misuse of the API that has no specific status code.
pub const RAFTCORE_ERR_MISUSE: raftcore_status = -300;
/// A required pointer is NULL.
pub const RAFTCORE_ERR_NULL: raftcore_status = -301;
/// A struct_size or stride is invalid. There are four causes. (1) The value is smaller than the
/// struct was before any field was added. (2) The value is not a multiple of the struct's
/// alignment. (3) A struct_size is above 4096, which means that it was not set. (4) The caller's
/// struct is larger than this library's, and the extra bytes are not all zero.
pub const RAFTCORE_ERR_STRUCT_SIZE: raftcore_status = -302;
/// A kind, flag or option has an invalid value, or a field that must be zero is not zero.
pub const RAFTCORE_ERR_ENUM: raftcore_status = -303;
/// The configuration is invalid, or does not match the stored state. The error's detail is one of
/// the RAFTCORE_CONFIG_ numbers.
pub const RAFTCORE_ERR_CONFIG: raftcore_status = -304;
/// A Ready was requested before the previous one was advanced.
pub const RAFTCORE_ERR_READY_OUTSTANDING: raftcore_status = -305;
/// The Ready passed to the call is not the outstanding one (taken from the node and not yet
/// advanced).
pub const RAFTCORE_ERR_STALE_READY: raftcore_status = -306;
/// The Ready cannot be advanced, because its entries or snapshot are not in the storage, or
/// because it has must_sync and its data folder has not synced it. It stays outstanding: store or
/// sync it, and advance again.
pub const RAFTCORE_ERR_NOT_PERSISTED: raftcore_status = -307;
/// A callback called back into the node that is calling it.
pub const RAFTCORE_ERR_REENTRY: raftcore_status = -308;
/// The storage is already in use by a node that is not destroyed yet.
pub const RAFTCORE_ERR_STORAGE_IN_USE: raftcore_status = -309;
/// The call requires a memory storage.
pub const RAFTCORE_ERR_NOT_MEMORY: raftcore_status = -310;
/// Bootstrapping requires a storage without entries and without a snapshot.
pub const RAFTCORE_ERR_BOOTSTRAPPED: raftcore_status = -311;
/// The list of members for bootstrapping is empty or contains a duplicate.
pub const RAFTCORE_ERR_PEERS: raftcore_status = -312;
/// The given node id does not belong to a voter, and only a voter can become leader.
pub const RAFTCORE_ERR_UNKNOWN_PEER: raftcore_status = -313;
/// The member id is reserved: it is zero or one of the two highest values.
pub const RAFTCORE_ERR_ID: raftcore_status = -314;
/// A membership change that cannot be decoded or applied.
pub const RAFTCORE_ERR_CONF_CHANGE: raftcore_status = -315;
/// A size limit was exceeded. Either a proposal, a read's context or an array does not fit in a
/// message or in memory, or a write or an index is too large for the durable log.
pub const RAFTCORE_ERR_TOO_LARGE: raftcore_status = -316;
/// The call does not match this node's async_storage_writes setting.
pub const RAFTCORE_ERR_ASYNC_STORAGE_WRITES: raftcore_status = -317;
/// The node does not expect this storage response.
pub const RAFTCORE_ERR_STORAGE_RESPONSE: raftcore_status = -318;
/// The node was already used, but this function may only be the first call on a newly created node.
pub const RAFTCORE_ERR_NOT_NEW: raftcore_status = -319;
/// The storage contains no membership.
pub const RAFTCORE_ERR_NO_GROUP: raftcore_status = -320;
/// The call requires a durable storage, which keeps its log in a data folder on disk.
pub const RAFTCORE_ERR_NOT_DURABLE: raftcore_status = -321;

/// The storage itself failed. A storage callback returns this status when it cannot read its data.
pub const RAFTCORE_ERR_STORAGE: raftcore_status = -400;
/// The requested entries were compacted into a snapshot.
pub const RAFTCORE_ERR_COMPACTED: raftcore_status = -401;
/// The requested entries are beyond the end of the log.
pub const RAFTCORE_ERR_UNAVAILABLE: raftcore_status = -402;
/// The snapshot is still being created: try again later.
pub const RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE: raftcore_status = -403;
/// The snapshot is not newer than the one that is stored.
pub const RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE: raftcore_status = -404;
/// Entries would leave a gap in the log.
pub const RAFTCORE_ERR_GAP: raftcore_status = -405;
/// The storage returned inconsistent data.
pub const RAFTCORE_ERR_INCONSISTENT: raftcore_status = -406;
/// The requested entries are being read from disk: try again later.
pub const RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE: raftcore_status = -407;
/// A write or a sync in the data folder failed, so the contents of the disk are unknown. The folder
/// accepts no further writes. Fix the cause, for example by freeing some space. Then destroy the
/// folder's nodes and storages, and open the folder again. Nothing that was durable is lost.
pub const RAFTCORE_ERR_STOPPED: raftcore_status = -408;
/// The disk is full and nothing was written. The pending data stays in memory: free some space, for
/// example by compaction, and repeat the call.
pub const RAFTCORE_ERR_DISK_FULL: raftcore_status = -409;
/// Stored data is corrupt. Restore the data folder from a copy or, if the group has other members,
/// replace this member.
pub const RAFTCORE_ERR_DAMAGED: raftcore_status = -410;
/// A file is missing from the data folder.
pub const RAFTCORE_ERR_MISSING_FILE: raftcore_status = -411;
/// The data folder is already open, in this process or in another.
pub const RAFTCORE_ERR_LOCKED: raftcore_status = -412;
/// The data folder contains files that another program wrote, so it is not a raftcore log.
pub const RAFTCORE_ERR_FOREIGN_FOLDER: raftcore_status = -413;
/// A newer release of the library wrote the data folder in a format that this release does not
/// know.
pub const RAFTCORE_ERR_NEWER_FORMAT: raftcore_status = -414;
/// The data folder or a file in it cannot be written.
pub const RAFTCORE_ERR_READ_ONLY: raftcore_status = -415;
/// The data folder contains no group with the given id.
pub const RAFTCORE_ERR_UNKNOWN_GROUP: raftcore_status = -416;
/// The group already exists in the data folder.
pub const RAFTCORE_ERR_GROUP_EXISTS: raftcore_status = -417;
/// The requested snapshot is not in the storage: a newer one replaced it, or it never existed.
pub const RAFTCORE_ERR_UNKNOWN_SNAPSHOT: raftcore_status = -418;
/// The data folder was opened before this process was forked: only the parent process may use it.
pub const RAFTCORE_ERR_FORKED: raftcore_status = -419;

/// The node has stopped: its storage returned contradictory data or failed in the middle of an
/// operation, or the library detected an internal error. The stored state is intact: destroy the
/// node and create a new one from the same storage.
pub const RAFTCORE_ERR_FAULTED: raftcore_status = -500;
/// The call hit a bug in the library. The call's node is faulted (permanently stopped): every later
/// call on it returns RAFTCORE_ERR_FAULTED. Please report the error message.
pub const RAFTCORE_ERR_PANIC: raftcore_status = -501;
/// An error has stopped one of the host's groups, or all of them. Remove the cause, and then
/// restart the process.
pub const RAFTCORE_ERR_CANNOT_CONTINUE: raftcore_status = -502;

/// A system call failed. The error's detail is its errno. If an operation on a data folder fails
/// with EMFILE, ENFILE or ENOMEM, no data is lost: repeat the call later, as after
/// RAFTCORE_ERR_DISK_FULL.
pub const RAFTCORE_ERR_OS: raftcore_status = -600;

/// A command proposed to a host may have been applied, or may still be applied. Repeat the command
/// only if it was sent with a request id (use the same id again) or in a session (call
/// raftcore_session_repeat).
pub const RAFTCORE_ERR_OUTCOME_UNKNOWN: raftcore_status = -700;

/// A host's state machine rejected the command without changing its state.
pub const RAFTCORE_ERR_REJECTED: raftcore_status = -800;

/// Detail of RAFTCORE_ERR_REFUSED: a reason that has no specific code.
pub const RAFTCORE_REFUSAL_OTHER: i32 = 0;
/// Detail of RAFTCORE_ERR_REFUSED: the bytes cannot be decoded as a message.
pub const RAFTCORE_REFUSAL_MALFORMED: i32 = 1;
/// Detail of RAFTCORE_ERR_REFUSED: this message kind is never sent between members.
pub const RAFTCORE_REFUSAL_LOCAL_KIND: i32 = 2;
/// Detail of RAFTCORE_ERR_REFUSED: a response from a node that is not a member.
pub const RAFTCORE_REFUSAL_NOT_A_MEMBER: i32 = 3;
/// Detail of RAFTCORE_ERR_REFUSED: the sender's id is the receiver's own.
pub const RAFTCORE_REFUSAL_FROM_SELF: i32 = 4;
/// Detail of RAFTCORE_ERR_REFUSED: the message is addressed to another node.
pub const RAFTCORE_REFUSAL_MISADDRESSED: i32 = 5;
/// Detail of RAFTCORE_ERR_REFUSED: the message kind requires a term, but the term is zero.
pub const RAFTCORE_REFUSAL_MISSING_TERM: i32 = 6;
/// Detail of RAFTCORE_ERR_REFUSED: the message kind carries no term, but a term is set.
pub const RAFTCORE_REFUSAL_UNEXPECTED_TERM: i32 = 7;
/// Detail of RAFTCORE_ERR_REFUSED: a proposal without entries.
pub const RAFTCORE_REFUSAL_NO_ENTRIES: i32 = 8;
/// Detail of RAFTCORE_ERR_REFUSED: a membership change that no node could apply.
pub const RAFTCORE_REFUSAL_BAD_CONF_CHANGE: i32 = 9;
/// Detail of RAFTCORE_ERR_REFUSED: the entries are not consecutive.
pub const RAFTCORE_REFUSAL_ENTRY_GAP: i32 = 10;
/// Detail of RAFTCORE_ERR_REFUSED: the terms of the entries decrease.
pub const RAFTCORE_REFUSAL_TERM_REGRESSION: i32 = 11;
/// Detail of RAFTCORE_ERR_REFUSED: an entry's term is above the message's term.
pub const RAFTCORE_REFUSAL_TERM_ABOVE_MESSAGE: i32 = 12;
/// Detail of RAFTCORE_ERR_REFUSED: an entry in the message conflicts with an entry that this node
/// has committed.
pub const RAFTCORE_REFUSAL_CONFLICT_WITH_COMMITTED: i32 = 13;
/// Detail of RAFTCORE_ERR_REFUSED: a heartbeat's commit index is beyond this node's log. The usual
/// cause is that this member lost its disk: it must rejoin under a new id. The node neither votes
/// nor campaigns until it has committed that index, or restarts.
pub const RAFTCORE_REFUSAL_COMMIT_BEYOND_LOG: i32 = 14;
/// Detail of RAFTCORE_ERR_REFUSED: an index is implausibly large.
pub const RAFTCORE_REFUSAL_INDEX_LIMIT: i32 = 15;
/// Detail of RAFTCORE_ERR_REFUSED: a term is implausibly large.
pub const RAFTCORE_REFUSAL_TERM_LIMIT: i32 = 16;
/// Detail of RAFTCORE_ERR_REFUSED: a snapshot without content.
pub const RAFTCORE_REFUSAL_EMPTY_SNAPSHOT: i32 = 17;
/// Detail of RAFTCORE_ERR_REFUSED: the snapshot's term is above the message's term.
pub const RAFTCORE_REFUSAL_SNAPSHOT_ABOVE_MESSAGE: i32 = 18;
/// Detail of RAFTCORE_ERR_REFUSED: the snapshot's membership is invalid.
pub const RAFTCORE_REFUSAL_BAD_MEMBERSHIP: i32 = 19;
/// Detail of RAFTCORE_ERR_REFUSED: the response acknowledges an index beyond the leader's log.
pub const RAFTCORE_REFUSAL_ACKNOWLEDGED_BEYOND_LOG: i32 = 20;
/// Detail of RAFTCORE_ERR_REFUSED: a heartbeat response echoes a context that this leader never
/// sent.
pub const RAFTCORE_REFUSAL_BAD_READ_POSITION: i32 = 21;
/// Detail of RAFTCORE_ERR_REFUSED: a read request has no sender, or does not have exactly one
/// context.
pub const RAFTCORE_REFUSAL_BAD_READ_REQUEST: i32 = 22;
/// Detail of RAFTCORE_ERR_REFUSED: too many reads are pending.
pub const RAFTCORE_REFUSAL_TOO_MANY_READS: i32 = 23;

/// Detail of RAFTCORE_ERR_DROPPED: a reason that has no specific code.
pub const RAFTCORE_DROP_OTHER: i32 = 0;
/// Detail of RAFTCORE_ERR_DROPPED: this node knows no leader.
pub const RAFTCORE_DROP_NO_LEADER: i32 = 1;
/// Detail of RAFTCORE_ERR_DROPPED: the leader is transferring its leadership.
pub const RAFTCORE_DROP_TRANSFERRING: i32 = 2;
/// Detail of RAFTCORE_ERR_DROPPED: too many bytes are proposed and not applied yet.
pub const RAFTCORE_DROP_TOO_MUCH_UNCOMMITTED: i32 = 3;
/// Detail of RAFTCORE_ERR_DROPPED: this node is the leader but was removed from the group.
pub const RAFTCORE_DROP_NOT_A_MEMBER: i32 = 4;
/// Detail of RAFTCORE_ERR_DROPPED: this node is not the leader, and cannot forward the proposal.
/// Either forwarding is disabled, or the proposal came from raftcore_node_propose_kept. That
/// function gives the node only the length of each payload, so there are no bytes to forward.
pub const RAFTCORE_DROP_FORWARDING_DISABLED: i32 = 5;
/// Detail of RAFTCORE_ERR_DROPPED: too many reads are pending.
pub const RAFTCORE_DROP_TOO_MANY_READS: i32 = 6;

/// Detail of RAFTCORE_ERR_MISUSE: a reason that has no specific code.
pub const RAFTCORE_MISUSE_OTHER: i32 = 0;
/// Detail of RAFTCORE_ERR_MISUSE: the request id was used for another command.
pub const RAFTCORE_MISUSE_REQUEST_ID_REUSED: i32 = 1;

/// Detail of RAFTCORE_ERR_CONFIG: a reason that has no specific code.
pub const RAFTCORE_CONFIG_OTHER: i32 = 0;
/// Detail of RAFTCORE_ERR_CONFIG: the id is zero or reserved.
pub const RAFTCORE_CONFIG_ID: i32 = 1;
/// Detail of RAFTCORE_ERR_CONFIG: heartbeat_interval_ticks is zero.
pub const RAFTCORE_CONFIG_HEARTBEAT: i32 = 2;
/// Detail of RAFTCORE_ERR_CONFIG: election_timeout_ticks is not above heartbeat_interval_ticks.
pub const RAFTCORE_CONFIG_ELECTION: i32 = 3;
/// Detail of RAFTCORE_ERR_CONFIG: max_inflight_messages is zero.
pub const RAFTCORE_CONFIG_INFLIGHT: i32 = 4;
/// Detail of RAFTCORE_ERR_CONFIG: max_inflight_bytes is below max_message_bytes.
pub const RAFTCORE_CONFIG_INFLIGHT_BYTES: i32 = 5;
/// Detail of RAFTCORE_ERR_CONFIG: max_pending_reads is zero.
pub const RAFTCORE_CONFIG_PENDING_READS: i32 = 6;
/// Detail of RAFTCORE_ERR_CONFIG: lease-based reads without check_quorum.
pub const RAFTCORE_CONFIG_LEASE: i32 = 7;
/// Detail of RAFTCORE_ERR_CONFIG: the stored membership is invalid.
pub const RAFTCORE_CONFIG_STORED_MEMBERSHIP: i32 = 8;
/// Detail of RAFTCORE_ERR_CONFIG: the stored commit index is outside the stored log.
pub const RAFTCORE_CONFIG_STORED_COMMIT: i32 = 9;
/// Detail of RAFTCORE_ERR_CONFIG: raftcore_config.applied is outside the stored log, or is zero
/// although the log is compacted.
pub const RAFTCORE_CONFIG_APPLIED: i32 = 10;
/// Detail of RAFTCORE_ERR_CONFIG: the stored log has a gap, or its terms decrease.
pub const RAFTCORE_CONFIG_STORED_LOG: i32 = 11;
/// Detail of RAFTCORE_ERR_CONFIG: membership_index is outside the stored log.
pub const RAFTCORE_CONFIG_MEMBERSHIP_INDEX: i32 = 12;
/// Detail of RAFTCORE_ERR_CONFIG: the log has a membership change at or below the applied index,
/// but the stored membership does not include it. Either the stored membership is outdated, or the
/// application vetoed the change. Store the membership as of the applied entry, and pass that
/// entry's index as membership_index.
pub const RAFTCORE_CONFIG_MEMBERSHIP_OUTDATED: i32 = 13;

/// Returns the description that `raftcore_status_text` gives for a status.
pub(crate) const fn text(status: raftcore_status) -> Option<&'static CStr> {
    Some(match status {
        RAFTCORE_OK => c"success",
        RAFTCORE_ERR_REFUSED => c"message refused",
        RAFTCORE_ERR_DROPPED => c"dropped",
        RAFTCORE_ERR_NOT_ACCEPTED => c"not accepted",
        RAFTCORE_ERR_MISUSE => c"misuse",
        RAFTCORE_ERR_NULL => c"a pointer is NULL",
        RAFTCORE_ERR_STRUCT_SIZE => c"wrong struct_size or stride",
        RAFTCORE_ERR_ENUM => c"invalid value",
        RAFTCORE_ERR_CONFIG => c"invalid configuration or stored state",
        RAFTCORE_ERR_READY_OUTSTANDING => c"the last Ready was not advanced",
        RAFTCORE_ERR_STALE_READY => c"the Ready is not outstanding",
        RAFTCORE_ERR_NOT_PERSISTED => c"the Ready is not in the storage",
        RAFTCORE_ERR_REENTRY => c"call from a callback of the same node",
        RAFTCORE_ERR_STORAGE_IN_USE => c"the storage is used by another node",
        RAFTCORE_ERR_NOT_MEMORY => c"not a memory storage",
        RAFTCORE_ERR_BOOTSTRAPPED => c"the storage is not empty",
        RAFTCORE_ERR_PEERS => c"the member list is empty or has a duplicate",
        RAFTCORE_ERR_UNKNOWN_PEER => c"not a voter",
        RAFTCORE_ERR_ID => c"reserved member id",
        RAFTCORE_ERR_CONF_CHANGE => c"invalid membership change",
        RAFTCORE_ERR_TOO_LARGE => c"too large",
        RAFTCORE_ERR_ASYNC_STORAGE_WRITES => c"the call does not match async_storage_writes",
        RAFTCORE_ERR_STORAGE_RESPONSE => c"unknown storage response",
        RAFTCORE_ERR_NOT_NEW => c"not the first call on a new node",
        RAFTCORE_ERR_NO_GROUP => c"the storage has no membership",
        RAFTCORE_ERR_NOT_DURABLE => c"not a durable storage",
        RAFTCORE_ERR_STORAGE => c"the storage failed",
        RAFTCORE_ERR_COMPACTED => c"entries were compacted",
        RAFTCORE_ERR_UNAVAILABLE => c"entries are not available",
        RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE => c"snapshot temporarily unavailable",
        RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE => c"snapshot out of date",
        RAFTCORE_ERR_GAP => c"gap in the log",
        RAFTCORE_ERR_INCONSISTENT => c"the storage returned inconsistent data",
        RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE => c"entries temporarily unavailable",
        RAFTCORE_ERR_STOPPED => c"the log has stopped after a failed write",
        RAFTCORE_ERR_DISK_FULL => c"the disk is full",
        RAFTCORE_ERR_DAMAGED => c"stored data is damaged",
        RAFTCORE_ERR_MISSING_FILE => c"a file is missing",
        RAFTCORE_ERR_LOCKED => c"the folder is open elsewhere",
        RAFTCORE_ERR_FOREIGN_FOLDER => c"the folder belongs to another program",
        RAFTCORE_ERR_NEWER_FORMAT => c"the folder has a newer format",
        RAFTCORE_ERR_READ_ONLY => c"the folder cannot be written",
        RAFTCORE_ERR_UNKNOWN_GROUP => c"unknown group",
        RAFTCORE_ERR_GROUP_EXISTS => c"the group already exists",
        RAFTCORE_ERR_UNKNOWN_SNAPSHOT => c"unknown snapshot",
        RAFTCORE_ERR_FORKED => c"the folder was opened before a fork",
        RAFTCORE_ERR_FAULTED => c"the node is faulted",
        RAFTCORE_ERR_PANIC => c"a bug in the library",
        RAFTCORE_ERR_CANNOT_CONTINUE => c"this process cannot continue",
        RAFTCORE_ERR_OS => c"a system call failed",
        RAFTCORE_ERR_OUTCOME_UNKNOWN => c"the outcome is unknown",
        RAFTCORE_ERR_REJECTED => c"rejected by the state machine",
        _ => return None,
    })
}

/// Maps an error of the core to a status and a detail.
pub(crate) fn of(error: &Error) -> (raftcore_status, i32) {
    match error {
        // Add one to the core's refusal kind: those kinds count from zero, but detail zero is
        // reserved for RAFTCORE_REFUSAL_OTHER.
        Error::Refused(refusal) => (RAFTCORE_ERR_REFUSED, refusal.kind() as i32 + 1),
        Error::Dropped(reason) => (RAFTCORE_ERR_DROPPED, of_drop(reason)),
        Error::Misuse(Misuse::Config(error)) => (RAFTCORE_ERR_CONFIG, of_config(error)),
        Error::Misuse(misuse) => (of_misuse(misuse), 0),
        Error::Storage(error) => of_storage(error),
        Error::Faulted(_) => (RAFTCORE_ERR_FAULTED, 0),
        _ => (RAFTCORE_ERR_MISUSE, 0),
    }
}

const fn of_drop(reason: &DropReason) -> i32 {
    match reason {
        DropReason::NoLeader => RAFTCORE_DROP_NO_LEADER,
        DropReason::Transferring { .. } => RAFTCORE_DROP_TRANSFERRING,
        DropReason::TooMuchUncommitted { .. } => RAFTCORE_DROP_TOO_MUCH_UNCOMMITTED,
        DropReason::NotAMember => RAFTCORE_DROP_NOT_A_MEMBER,
        DropReason::ForwardingDisabled { .. } => RAFTCORE_DROP_FORWARDING_DISABLED,
        DropReason::TooManyReads { .. } => RAFTCORE_DROP_TOO_MANY_READS,
        _ => RAFTCORE_DROP_OTHER,
    }
}

const fn of_config(error: &ConfigError) -> i32 {
    match error {
        ConfigError::BadId(_) => RAFTCORE_CONFIG_ID,
        ConfigError::ZeroHeartbeat => RAFTCORE_CONFIG_HEARTBEAT,
        ConfigError::ElectionTooShort { .. } => RAFTCORE_CONFIG_ELECTION,
        ConfigError::ZeroInflight => RAFTCORE_CONFIG_INFLIGHT,
        ConfigError::InflightBelowMessage { .. } => RAFTCORE_CONFIG_INFLIGHT_BYTES,
        ConfigError::ZeroPendingReads => RAFTCORE_CONFIG_PENDING_READS,
        ConfigError::LeaseWithoutCheckQuorum => RAFTCORE_CONFIG_LEASE,
        ConfigError::StoredMembership(_) => RAFTCORE_CONFIG_STORED_MEMBERSHIP,
        ConfigError::StoredCommit { .. } => RAFTCORE_CONFIG_STORED_COMMIT,
        ConfigError::Applied { .. } | ConfigError::AppliedMissing { .. } => RAFTCORE_CONFIG_APPLIED,
        ConfigError::StoredLog { .. } => RAFTCORE_CONFIG_STORED_LOG,
        ConfigError::MembershipIndex { .. } => RAFTCORE_CONFIG_MEMBERSHIP_INDEX,
        ConfigError::MembershipOutdated { .. } => RAFTCORE_CONFIG_MEMBERSHIP_OUTDATED,
        _ => RAFTCORE_CONFIG_OTHER,
    }
}

const fn of_misuse(misuse: &Misuse) -> raftcore_status {
    match misuse {
        Misuse::ReadyOutstanding => RAFTCORE_ERR_READY_OUTSTANDING,
        Misuse::StaleReady => RAFTCORE_ERR_STALE_READY,
        Misuse::NotPersisted { .. } | Misuse::SnapshotNotPersisted { .. } | Misuse::NotSynced => {
            RAFTCORE_ERR_NOT_PERSISTED
        }
        Misuse::AsyncStorageWrites => RAFTCORE_ERR_ASYNC_STORAGE_WRITES,
        Misuse::UnknownStorageResponse => RAFTCORE_ERR_STORAGE_RESPONSE,
        Misuse::AlreadyBootstrapped => RAFTCORE_ERR_BOOTSTRAPPED,
        Misuse::NotNew => RAFTCORE_ERR_NOT_NEW,
        Misuse::NoGroup => RAFTCORE_ERR_NO_GROUP,
        Misuse::NoPeers | Misuse::DuplicatePeer(_) => RAFTCORE_ERR_PEERS,
        Misuse::UnknownPeer(_) => RAFTCORE_ERR_UNKNOWN_PEER,
        Misuse::BadConfChange(_) => RAFTCORE_ERR_CONF_CHANGE,
        Misuse::TooLarge { .. } => RAFTCORE_ERR_TOO_LARGE,
        _ => RAFTCORE_ERR_MISUSE,
    }
}

fn of_storage(error: &StorageError) -> (raftcore_status, i32) {
    if let StorageError::Failed(source) = error
        && let Some(error) = source.downcast_ref::<raftcore_log::Error>()
    {
        return of_log(error);
    }
    let status = match error {
        StorageError::Compacted => RAFTCORE_ERR_COMPACTED,
        StorageError::Unavailable => RAFTCORE_ERR_UNAVAILABLE,
        StorageError::SnapshotTemporarilyUnavailable => RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE,
        StorageError::SnapshotOutOfDate => RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE,
        StorageError::Gap { .. } => RAFTCORE_ERR_GAP,
        StorageError::Inconsistent { .. } => RAFTCORE_ERR_INCONSISTENT,
        StorageError::TemporarilyUnavailable => RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE,
        _ => RAFTCORE_ERR_STORAGE,
    };
    (status, 0)
}

/// Maps an error of the durable log to a status and a detail. The detail is the errno, if there is
/// one.
pub(crate) fn of_log(error: &raftcore_log::Error) -> (raftcore_status, i32) {
    let source = error.source.as_deref();
    if let Some(refusal) = source.and_then(|source| source.downcast_ref::<StorageError>()) {
        return of_storage(refusal);
    }
    let status = match error.kind {
        ErrorKind::Io => RAFTCORE_ERR_OS,
        ErrorKind::Stopped => RAFTCORE_ERR_STOPPED,
        ErrorKind::Full => RAFTCORE_ERR_DISK_FULL,
        ErrorKind::Damaged => RAFTCORE_ERR_DAMAGED,
        ErrorKind::MissingFile => RAFTCORE_ERR_MISSING_FILE,
        ErrorKind::Locked => RAFTCORE_ERR_LOCKED,
        ErrorKind::ForeignFolder => RAFTCORE_ERR_FOREIGN_FOLDER,
        ErrorKind::NewerFormat => RAFTCORE_ERR_NEWER_FORMAT,
        ErrorKind::ReadOnly => RAFTCORE_ERR_READ_ONLY,
        ErrorKind::UnknownGroup => RAFTCORE_ERR_UNKNOWN_GROUP,
        ErrorKind::GroupExists => RAFTCORE_ERR_GROUP_EXISTS,
        ErrorKind::UnknownSnapshot => RAFTCORE_ERR_UNKNOWN_SNAPSHOT,
        ErrorKind::Forked => RAFTCORE_ERR_FORKED,
        ErrorKind::NeedsSnapshot | ErrorKind::NotApplied => RAFTCORE_ERR_MISUSE,
        ErrorKind::Rollback => RAFTCORE_ERR_STALE_READY,
        ErrorKind::TooLarge => RAFTCORE_ERR_TOO_LARGE,
        _ => RAFTCORE_ERR_STORAGE,
    };
    (status, error.os_error().and_then(io::Error::raw_os_error).unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusal_details_equal_the_core_codes_plus_one() {
        let source = include_str!("status.rs");
        for kind in raftcore::RefusalKind::ALL {
            // Convert the variant name to the style of the C constant, for example `LocalKind` to
            // `LOCAL_KIND`.
            let mut name = String::new();
            for c in format!("{kind:?}").chars() {
                if c.is_uppercase() && !name.is_empty() {
                    name.push('_');
                }
                name.extend(c.to_uppercase());
            }
            let line = format!("RAFTCORE_REFUSAL_{name}: i32 = {};", kind as i32 + 1);
            assert!(source.contains(&line), "{line}");
        }
    }

    #[test]
    fn each_status_has_a_distinct_text() {
        let mut texts = std::collections::BTreeSet::new();
        for line in include_str!("status.rs").lines() {
            let Some(rest) = line.strip_prefix("pub const RAFTCORE_ERR_") else { continue };
            let number = rest.split("= ").nth(1).unwrap().trim_end_matches(';');
            let text = text(number.parse().unwrap());
            assert!(texts.insert(text.unwrap_or_else(|| panic!("{line} has no text"))), "{line}");
        }
        assert!(texts.len() > 25);
    }
}
