//! Random arguments: options, membership changes, damaged messages and arbitrary storage calls.

use bytes::Bytes;
use fastrand::Rng;
use raftcore::{
    AnyConfChange, ConfChange, ConfChangeKind, ConfChangeSingle, ConfChangeV2, ConfState, Entry,
    EntryKind, HardState, Index, NodeId, Position, Snapshot, Term, Transition, wire,
};

use crate::call::{Encoded, Setting, StorageCall, Stored};
use crate::known;
use crate::random::Choices;
use crate::versions::Version;

pub const IDS: [u64; 4] = [1, 2, 3, 4];

/// A membership change with this context is vetoed: every simulated application refuses to apply
/// it.
pub const VETO: &[u8] = b"veto";

/// Random valid options for a group.
pub fn options(random: &mut Rng, release: Version) -> Vec<Setting> {
    use Setting::*;
    let mut choices = vec![
        ElectionTimeoutTicks(random.pick(&[3, 5])),
        HeartbeatIntervalTicks(random.pick(&[1, 2])),
        AsyncStorageWrites(true),
        MaxMessageBytes(random.pick(&[0, 1, 60, 300, u64::MAX])),
        MaxCommittedBytesPerReady(random.pick(&[0, 1, 60, u64::MAX])),
        MaxUncommittedBytes(random.pick(&[0, 1, 100])),
        MaxInflightMessages(random.pick(&[1, 2, 5])),
        CheckQuorum(random.one_in(2)),
        PreVote(random.one_in(2)),
        MaxPendingReads(random.pick(&[1, 3])),
        ForwardProposals(random.one_in(2)),
        ValidateConfChanges(random.one_in(2)),
        StepDownOnRemoval(random.one_in(2)),
        VotesWaitForSync(random.one_in(2)),
        CoalesceAppends(random.one_in(2)),
    ];
    if release != Version::V0_1_0 {
        choices.push(AnswerStaleRequests(random.one_in(2)));
        choices.push(SnapshotTimeoutTicks(random.pick(&[0, 5])));
    }
    choices.retain(|_| random.one_in(3));
    match random.u64(..8) {
        0 => choices.extend([CheckQuorum(true), LeaseBased]),
        1 => choices.extend([CheckQuorum(true), LeaseUnverified]),
        2 => choices.extend([MaxMessageBytes(60), MaxInflightBytes(100)]),
        _ => {}
    }
    if release == Version::V0_1_0 {
        choices.extend(known::OPTIONS_OF_0_1_0);
    }
    choices
}

/// A random option with an extreme value, with which a node may refuse to start.
pub fn extreme_option(random: &mut Rng) -> Setting {
    use Setting::*;
    let ticks = random.pick(&[0, 1, 2, u32::MAX]);
    random.pick(&[
        ElectionTimeoutTicks(ticks),
        HeartbeatIntervalTicks(ticks),
        MaxInflightMessages(0),
        MaxInflightBytes(1),
        MaxPendingReads(0),
        LeaseBased,
    ])
}

pub fn payload(random: &mut Rng) -> Bytes {
    vec![b'a' + random.u64(..26) as u8; random.pick(&[0, 1, 1, 5, 5, 40, 130])].into()
}

/// An entry with a random membership change, which may be invalid for the group.
pub fn change(random: &mut Rng) -> Entry {
    use ConfChangeKind::*;
    let context = Bytes::from_static(if random.one_in(5) { VETO } else { b"" });
    let step = |random: &mut Rng| ConfChangeSingle {
        kind: random.pick(&[AddVoter, AddVoter, AddVoter, AddLearner, AddLearner, Remove, Update]),
        node: if random.one_in(30) { random.pick(&[0, u64::MAX]) } else { random.pick(&IDS) },
    };
    let change = match random.u64(..6) {
        0 => AnyConfChange::Many(ConfChangeV2::leave_joint()),
        1 | 2 => AnyConfChange::Many(ConfChangeV2 {
            transition: random.pick(&[
                Transition::Auto,
                Transition::JointImplicit,
                Transition::JointExplicit,
            ]),
            changes: (0..=random.u64(..3)).map(|_| step(random)).collect(),
            context,
        }),
        _ => {
            let ConfChangeSingle { kind, node } = step(random);
            AnyConfChange::One(ConfChange { id: 0, kind, node, context })
        }
    };
    let (kind, data) = wire::encode_conf_change(&change);
    Entry { kind, data, ..Entry::default() }
}

/// Returns a corrupted copy of the encoded message: either the bytes are truncated, or one numeric
/// field has a random value.
pub fn damaged(random: &mut Rng, message: &Encoded, marks: &[u64]) -> Encoded {
    if random.one_in(10) {
        return Encoded(message.0.slice(..random.u64(..message.0.len() as u64) as usize));
    }
    // In protobuf the last value of a field wins, so appending a field replaces it. The field
    // numbers are those of raft.proto.
    let (field, mut value) = match random.u64(..4) {
        0 => (1, random.u64(..25)),
        1 => (random.pick(&[2, 3, 10]), random.u64(..6)),
        _ => (random.pick(&[4, 5, 6, 8, 11]), random.near(marks)),
    };
    let mut bytes = message.0.to_vec();
    bytes.push(field << 3);
    while value >= 0x80 {
        bytes.push(value as u8 | 0x80);
        value >>= 7;
    }
    bytes.push(value as u8);
    Encoded(bytes.into())
}

/// A random membership, which may be invalid.
pub fn members(random: &mut Rng) -> ConfState {
    let mut ids = |times| IDS.into_iter().filter(|_| random.one_in(times)).collect::<Vec<_>>();
    let (voters, mut learners, voters_outgoing, learners_next) = (ids(2), ids(5), ids(12), ids(40));
    if !random.one_in(10) {
        learners.retain(|id| !voters.contains(id));
    }
    ConfState { voters, learners, voters_outgoing, learners_next, auto_leave: random.one_in(20) }
}

/// Returns the indexes near which random storage calls pick their arguments: the first, last and
/// middle index of the log, the snapshot's index, and the commit index.
pub fn marks(stored: &Stored) -> [u64; 5] {
    let Stored { first_index: first, last_index: last, .. } = *stored;
    [first, last, first.midpoint(last), stored.snapshot.index().0, stored.hard_state.commit.0]
}

pub fn storage_read(random: &mut Rng, stored: &Stored) -> StorageCall {
    let (low, high) = (random.near(&marks(stored)), random.near(&marks(stored)));
    match random.u64(..3) {
        0 => StorageCall::Term(low),
        _ => StorageCall::Entries { low, high, max_bytes: random.pick(&[0, 1, 30, 99, u64::MAX]) },
    }
}

/// A random storage write, which may be invalid for the log.
pub fn storage_write(random: &mut Rng, stored: &Stored) -> StorageCall {
    let index = random.near(&marks(stored));
    let last_term = stored.entries.last().map(|entry| entry.term.0).or(stored.base_term);
    let term = last_term.unwrap_or(0).saturating_add_signed(random.pick(&[-1, 0, 0, 0, 0, 1, 1]));
    match random.u64(..16) {
        0..5 => {
            let first = stored.last_index.saturating_add(1);
            StorageCall::Append(entries(random, term.max(1), first))
        }
        5..8 => {
            let first = index.saturating_sub(random.u64(..4));
            StorageCall::Append(entries(random, term, first))
        }
        8 => StorageCall::ApplySnapshot(Snapshot {
            position: Position { term: Term(term), index: Index(index) },
            conf_state: members(random),
            data: payload(random),
        }),
        9 | 10 => StorageCall::SetHardState(HardState {
            term: Term(term),
            vote: NodeId::new(random.u64(..3)),
            commit: Index(index),
        }),
        11 => StorageCall::SetConfState { index, members: members(random) },
        12 | 13 => {
            let members = random.one_in(2).then(|| members(random));
            StorageCall::CreateSnapshot { index, members }
        }
        _ => StorageCall::Compact(index),
    }
}

/// Random entries starting at index `first`, occasionally with an index gap or an undecodable
/// membership change.
fn entries(random: &mut Rng, term: u64, first: u64) -> Vec<Entry> {
    let mut entries = Vec::new();
    let mut index = first;
    for _ in 0..random.u64(..6) {
        let content = match random.u64(..30) {
            0..4 => change(random),
            4 => Entry { kind: EntryKind::ConfChange, data: payload(random), ..Entry::default() },
            _ => Entry { data: payload(random), ..Entry::default() },
        };
        entries.push(Entry { term: Term(term), index: Index(index), ..content });
        index = index.saturating_add(1 + u64::from(random.one_in(60)));
    }
    entries
}
