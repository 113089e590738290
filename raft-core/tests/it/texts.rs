//! Checks the texts of errors and events, which users must understand without reading the source
//! code. Node ids are above 9, so that a hexadecimal id would show.

use std::error::Error as _;
use std::sync::mpsc::channel;

use raftcore::membership::{ChangeError, ConfStateError};
use raftcore::{
    BadConfChange, ConfigError, DecodeError, DropReason, Error, Event, Fault, Index, Level,
    MessageKind, Misuse, Position, Refusal, RefusalKind, ReplaceReason, Storage, StorageError,
    Term,
};

use crate::support::{Group, Member, id, one};

const AT: Position = Position { term: Term(2), index: Index(7) };

/// Checks the text of each error. The text must consist of `family` (such as "storage"), a colon, a
/// space and the expected message.
fn check<T: Into<Error>>(family: &str, cases: impl IntoIterator<Item = (T, &'static str)>) {
    for (error, expected) in cases {
        assert_eq!(error.into().to_string(), format!("{family}: {expected}"));
    }
}

#[test]
fn each_refusal_has_its_message() {
    let (heartbeat, storage) = (MessageKind::Heartbeat, MessageKind::StorageAppend);
    let index = Index(7);
    let cases = [
        (
            Refusal::LocalKind(storage),
            "MsgStorageAppend is local to a node and must not be sent to a peer",
        ),
        (Refusal::NotAMember(id(14)), "response from node 14, which is not a member"),
        (Refusal::FromSelf(heartbeat), "MsgHeartbeat has this node's own id as its sender"),
        (Refusal::Misaddressed { to: id(14) }, "the message is addressed to another node (14)"),
        (Refusal::MissingTerm(heartbeat), "MsgHeartbeat must have a term"),
        (
            Refusal::UnexpectedTerm { kind: MessageKind::Propose, term: Term(3) },
            "MsgProp must not have a term, but has term 3",
        ),
        (Refusal::NoEntries, "the proposal has no entries"),
        (
            Refusal::EntryGap { expected: Index(5), got: index },
            "gap in the entries: expected index 5, got 7",
        ),
        (
            Refusal::TermRegression { at: AT, previous: Term(3) },
            "entry 7 has invalid term 2: the previous entry has term 3",
        ),
        (
            Refusal::TermAboveMessage { at: AT, message: Term(1) },
            "entry 7 has term 2, which is above the message's term 1",
        ),
        (
            Refusal::ConflictWithCommitted { at: index, commit: Index(9) },
            "entry 7 conflicts with a committed entry (commit index 9)",
        ),
        (
            Refusal::CommitBeyondLog { commit: Index(9), last: index },
            "the heartbeat's commit index 9 is beyond the last index 7: if this member has lost \
             its disk, it must rejoin under a new id. It does not vote until it has committed that \
             index, or restarts",
        ),
        (Refusal::IndexLimit(index), "index 7 is too large (the limit is 2^63 - 1)"),
        (Refusal::TermLimit(Term(3)), "term 3 is too large (the limit is 2^63 - 1)"),
        (Refusal::EmptySnapshot, "the snapshot is empty"),
        (
            Refusal::SnapshotAboveMessage { at: AT, message: Term(1) },
            "snapshot term 2 is above the message's term 1",
        ),
        (
            Refusal::BadMembership(ConfStateError::NoVoters),
            "the snapshot's membership is invalid (no voters): create a new snapshot on the \
             leader and pass the membership",
        ),
        (
            Refusal::AcknowledgedBeyondLog { index: Index(9), last: index },
            "acknowledged index 9 is beyond the leader's last index 7",
        ),
        (
            Refusal::BadReadPosition,
            "the heartbeat response has a context that this leader never sent",
        ),
        (Refusal::BadReadRequest, "a read request must have exactly one context"),
        (Refusal::TooManyReads { limit: 5 }, "too many unconfirmed reads (max_pending_reads is 5)"),
    ];
    // Two refusal kinds are missing from `cases`, because the tests below cover them.
    assert_eq!(
        cases.len() + 2,
        RefusalKind::COUNT,
        "`cases` must cover all refusal kinds except the two that are tested separately"
    );
    check("message refused", cases);
    let at = Position { term: Term::ZERO, index };
    let without_term = Refusal::SnapshotAboveMessage { at, message: Term(1) };
    check("message refused", [(without_term, "the snapshot has no term")]);
}

#[test]
fn each_decode_error_has_its_message() {
    check(
        "message refused",
        [
            (DecodeError::Invalid("short".into()), "undecodable bytes: short"),
            (DecodeError::UnknownMessageKind(99), "unknown message kind 99"),
            (DecodeError::UnknownEntryKind(9), "unknown entry kind 9"),
            (DecodeError::UnknownChangeKind(9), "unknown membership change kind 9"),
            (DecodeError::UnknownTransition(9), "unknown membership transition 9"),
            (DecodeError::BadAddress(0), "invalid node id 0: it is zero or reserved"),
            (DecodeError::MissingField("data"), "the field data is missing"),
        ],
    );
    let undecodable = BadConfChange::Undecodable(DecodeError::UnknownChangeKind(9));
    check(
        "message refused",
        [(
            Refusal::BadConfChange(undecodable),
            "membership change: unknown membership change kind 9",
        )],
    );
}

#[test]
fn each_drop_reason_has_its_message() {
    check(
        "dropped",
        [
            (DropReason::NoLeader, "no leader is known"),
            (DropReason::Transferring { to: id(12) }, "leadership is being transferred to 12"),
            (
                DropReason::TooMuchUncommitted { waiting: 10, limit: 9 },
                "10 proposed bytes are not applied yet, and max_uncommitted_bytes is 9",
            ),
            (DropReason::NotAMember, "this node is no longer a member"),
            (
                DropReason::ForwardingDisabled { leader: id(12) },
                "forwarding is disabled; the leader is 12",
            ),
            (
                DropReason::TooManyReads { limit: 5 },
                "too many unconfirmed reads (max_pending_reads is 5)",
            ),
        ],
    );
}

#[test]
fn each_misuse_error_has_its_message() {
    let removed = BadConfChange::Inapplicable(ChangeError::RemovedAllVoters);
    check(
        "misuse",
        [
            (
                Misuse::ReadyOutstanding,
                "the previous Ready is still outstanding: call advance first",
            ),
            (Misuse::StaleReady, "advance was called with a Ready that is not the outstanding one"),
            (
                Misuse::NotPersisted { expected: AT, last: Index(6) },
                "entry 7 of term 2 is not in the storage (last index 6): persist the Ready before \
                 advance",
            ),
            (
                Misuse::SnapshotNotPersisted { expected: AT, first: Index(1) },
                "the snapshot at index 7 of term 2 is not in the storage (first index 1): persist \
                 the Ready before advance",
            ),
            (
                Misuse::NotSynced,
                "the Ready has must_sync, but is not durable: persist all of it, or write it and \
                 sync the folder, before advance",
            ),
            (
                Misuse::AsyncStorageWrites,
                "the call does not match this node's async_storage_writes setting",
            ),
            (
                Misuse::UnknownStorageResponse,
                "the storage response is not from this node, or was already delivered",
            ),
            (Misuse::AlreadyBootstrapped, "cannot bootstrap: the storage is not empty"),
            (Misuse::NoPeers, "a group needs at least one member"),
            (Misuse::DuplicatePeer(3), "member 3 is listed twice"),
            (Misuse::UnknownPeer(3), "node 3 is not a voter"),
            (Misuse::BadConfChange(removed), "membership change: removed all voters"),
            (Misuse::TooLarge { bytes: 9 }, "9 bytes do not fit into a message"),
        ],
    );
}

#[test]
fn config_error_messages_include_the_invalid_value() {
    let config = [
        (ConfigError::BadId(0), "invalid node id 0: it is zero or reserved"),
        (ConfigError::ZeroHeartbeat, "heartbeat_interval_ticks must be above zero"),
        (
            ConfigError::ElectionTooShort { election: 1, heartbeat: 2 },
            "election_timeout_ticks (1) must be above heartbeat_interval_ticks (2)",
        ),
        (ConfigError::ZeroInflight, "max_inflight_messages must be above zero"),
        (
            ConfigError::InflightBelowMessage { inflight: 1, message: 2 },
            "max_inflight_bytes (1) must be at least max_message_bytes (2)",
        ),
        (ConfigError::ZeroPendingReads, "max_pending_reads must be above zero"),
        (ConfigError::LeaseWithoutCheckQuorum, "lease-based reads need check_quorum"),
        (
            ConfigError::StoredMembership(ConfStateError::NamedTwice(id(13))),
            "stored membership: member 13 is listed twice",
        ),
        (
            ConfigError::StoredCommit { commit: Index(9), first: Index(1), last: Index(7) },
            "stored commit index 9 is outside 1..=7",
        ),
        (
            ConfigError::Applied { applied: Index(9), first: Index(1), commit: Index(7) },
            "applied index 9 is outside 1..=7",
        ),
        (
            ConfigError::MembershipIndex { index: Index(9), first: Index(1), last: Index(7) },
            "membership_index 9 is outside 1..=7: if the stored membership is current as of the \
             applied entry, pass the applied index",
        ),
        (
            ConfigError::MembershipOutdated { applied: Index(9) },
            "the stored membership lacks a change up to the applied index 9, because it is \
             outdated or the application vetoed the change: store the membership after that entry, \
             and its index as membership_index",
        ),
        (ConfigError::StoredLog { at: Index(7) }, "the stored log is inconsistent at index 7"),
    ];
    check("misuse: configuration", config);
}

#[test]
fn error_messages_include_the_underlying_cause() {
    let failed = || StorageError::failed(std::io::Error::other("disk on fire"));
    check(
        "storage",
        [
            (StorageError::Compacted, "the entries were compacted"),
            (StorageError::Unavailable, "the entries are not available"),
            (
                StorageError::SnapshotTemporarilyUnavailable,
                "the snapshot is temporarily unavailable",
            ),
            (StorageError::TemporarilyUnavailable, "the entries are temporarily unavailable"),
            (StorageError::SnapshotOutOfDate, "the snapshot is not newer than the stored one"),
            (
                StorageError::Gap { expected: Index(5), got: Index(7) },
                "gap in the entries: expected index 5, got 7",
            ),
            (failed(), "disk on fire"),
            (StorageError::Inconsistent { at: Index(7) }, "inconsistent results at index 7"),
        ],
    );
    let faults = [
        (Fault::Storage(failed()), "storage: disk on fire"),
        (Fault::Invariant("one leader"), "broken invariant: one leader"),
        (Fault::Panic("index out of bounds".into()), "panic: index out of bounds"),
    ];
    for (fault, expected) in faults {
        let expected = format!("the node is faulted: {expected}");
        assert_eq!(Error::Faulted(fault).to_string(), expected);
    }
    let error = Error::from(failed());
    let cause = error.source().and_then(|storage| storage.source()).map(ToString::to_string);
    assert_eq!(
        cause.as_deref(),
        Some("disk on fire"),
        "`source()` must return the storage's original error"
    );
    assert!(Error::from(StorageError::Compacted).source().is_some_and(|e| e.source().is_none()));
    assert!(Error::from(Refusal::NoEntries).source().is_none());
}

#[test]
fn storage_errors_with_the_same_message_are_equal() {
    let gap = |expected, got| StorageError::Gap { expected: Index(expected), got: Index(got) };
    let failed = |text: &'static str| StorageError::failed(text);
    let kinds = [
        StorageError::Compacted,
        StorageError::Unavailable,
        StorageError::SnapshotTemporarilyUnavailable,
        StorageError::TemporarilyUnavailable,
        StorageError::SnapshotOutOfDate,
        gap(5, 7),
        gap(5, 8),
        gap(6, 7),
        StorageError::Inconsistent { at: Index(5) },
        StorageError::Inconsistent { at: Index(6) },
        failed("disk on fire"),
        failed("disk under water"),
    ];
    for (at, one) in kinds.iter().enumerate() {
        for (other_at, other) in kinds.iter().enumerate() {
            assert_eq!(one == other, at == other_at, "{one:?} and {other:?}");
        }
    }
    assert_eq!(failed("disk on fire"), failed("disk on fire"));
}

fn check_events<const N: usize>(cases: [(Event, Level, &str); N]) {
    for (event, level, expected) in cases {
        assert_eq!((event.to_string().as_str(), event.level()), (expected, level));
    }
}

#[test]
fn routine_events_have_level_info_or_debug() {
    use Level::{Debug, Info};
    let (to, term, last) = (id(12), Term(3), Index(7));
    let vote = |granted, pre_vote| Event::Voted { candidate: to, term, granted, pre_vote };
    let pending = ReplaceReason::Pending { at: last, applied: Index(6) };
    check_events([
        (
            Event::BecameFollower { term, leader: Some(to) },
            Info,
            "became follower of node 12 in term 3",
        ),
        (Event::BecameFollower { term, leader: None }, Info, "became follower in term 3"),
        (Event::BecamePreCandidate { term }, Info, "became pre-candidate in term 3"),
        (Event::BecameCandidate { term }, Info, "became candidate in term 3"),
        (Event::BecameLeader { term }, Info, "became leader in term 3"),
        (vote(true, false), Debug, "granted the vote request of node 12 in term 3"),
        (vote(false, true), Debug, "rejected the pre-vote request of node 12 in term 3"),
        (
            Event::ProposalDropped(DropReason::NoLeader),
            Debug,
            "dropped a proposal: no leader is known",
        ),
        (
            Event::ConfChangeReplaced(pending),
            Info,
            "replaced a membership change with an empty entry: an earlier change may be pending \
             at index 7 (applied index 6)",
        ),
        (
            Event::ConfChangeReplaced(ReplaceReason::AlreadyJoint),
            Info,
            "replaced a membership change with an empty entry: the joint configuration must be \
             left first",
        ),
        (
            Event::ConfChangeReplaced(ReplaceReason::NotJoint),
            Info,
            "replaced a membership change with an empty entry: the configuration is not joint",
        ),
        (
            Event::MembershipChanged { membership: "voters=(1 2)".into() },
            Info,
            "membership: voters=(1 2)",
        ),
        (Event::SnapshotRestored(AT), Info, "restored the snapshot at index 7 (term 2)"),
        (
            Event::SnapshotSent { to, at: AT },
            Debug,
            "sent the snapshot at index 7 (term 2) to node 12",
        ),
        (Event::TransferStarted { to }, Info, "transferring leadership to node 12"),
        (Event::TransferAborted { to }, Info, "aborted the leadership transfer to node 12"),
    ]);
}

#[test]
fn problem_events_have_level_warn_or_error() {
    use Level::{Error, Warn};
    let (to, term) = (id(12), Term(3));
    let (commit, last) = (Index(9), Index(7));
    let (kind, refusal) = (MessageKind::Propose, Refusal::NoEntries);
    check_events([
        (
            Event::CannotCampaign { why: "it is not a voter" },
            Warn,
            "cannot campaign: it is not a voter",
        ),
        (
            Event::QuorumLost { term },
            Warn,
            "lost contact with the quorum and stepped down in term 3",
        ),
        (
            Event::StorageHangs { term },
            Warn,
            "storage writes are stalled: giving up leadership in term 3",
        ),
        (
            Event::MessageRefused { from: to, kind, refusal },
            Warn,
            "refused MsgProp from 12: the proposal has no entries",
        ),
        (
            Event::ConfChangeSkipped(BadConfChange::Inapplicable(ChangeError::NotJoint)),
            Error,
            "skipped a committed membership change: can't leave a non-joint config",
        ),
        (
            Event::SnapshotWithoutThisNode(AT),
            Warn,
            "ignored the snapshot at index 7 (term 2): its membership does not include this node",
        ),
        (
            Event::SnapshotMissing { to },
            Warn,
            "node 12 needs a snapshot, but the storage has none that this member can use: create a \
             new snapshot",
        ),
        (
            Event::SendSkipped { to, error: StorageError::Compacted },
            Error,
            "skipped a message to node 12: the entries were compacted",
        ),
        (
            Event::CommitBeyondLog { commit, last },
            Error,
            "the leader's commit index 9 is beyond this node's last index 7: this member may have \
             lost its disk",
        ),
    ]);
}

#[test]
fn invalid_memberships_are_reported_with_decimal_ids() {
    use ConfStateError::*;
    let errors = [
        NamedTwice,
        NextLearnerNotJoint,
        NextLearnerNotOutgoing,
        NextLearnerIsVoter,
        NextLearnerIsLearner,
        LearnerIsVoter,
    ];
    for text in errors.map(|error| error(id(18)).to_string()) {
        assert!(text.starts_with("member 18 is "), "{text}");
    }
}

#[test]
fn events_list_the_members_in_decimal() {
    let (send, lines) = channel();
    let observe = |member: &mut Member| {
        let send = send.clone();
        member.set_observer(Some(Box::new(move |event| drop(send.send(event.to_string())))));
    };
    let mut group = Group::of([Member::new(17, &[17, 18]), Member::new(18, &[17, 18, 19])]);
    observe(&mut group[18]);
    group.elect(17);
    group[17].propose_conf_change(&one("l20")).unwrap();
    group.run(1);
    let mut copy = group[18].storage().inner.clone();
    copy.create_snapshot(Index(2), None, "").unwrap();
    send.send(copy.take_warning().unwrap().to_string()).unwrap();
    (group[18].config.applied, group[18].config.membership_index) = (Index(2), Some(Index(0)));
    group[18].restart();
    observe(&mut group[18]);
    let lines = lines.try_iter().collect::<Vec<_>>().join("\n");
    for expected in [
        "membership: voters=(17 18 19) learners=(20)",
        "this node has voters=(17 18 19) learners=(20) after",
        "the leader had voters=(17 18) learners=(20):",
        "its membership is voters=(17 18) learners=(20):",
        "starts with voters=(17 18 19) learners=(20):",
    ] {
        assert!(lines.contains(expected), "{expected} is not in:\n{lines}");
    }
}
