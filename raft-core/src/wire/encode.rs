//! Encodes typed values by converting them to the protobuf structs of `schema`. Encoding cannot
//! fail. The transport's size limit is not checked.

use bytes::{Bytes, BytesMut};

use super::fast::Common;
use super::protobuf::Encode;
use super::schema;
use crate::context::Context;
use crate::entry::{Entry, EntryKind};
use crate::ids::NodeId;
use crate::membership::{AnyConfChange, ConfChange, ConfChangeSingle, ConfChangeV2};
use crate::message::{Body, Message};
use crate::state::{ConfState, HardState, Snapshot};

/// Encodes a message.
#[must_use]
pub fn encode(message: &Message) -> Bytes {
    match Common::of(message) {
        Some(common) => common.encode(),
        None => schema::Message::from(message).encode(),
    }
}

/// Appends a message's encoding to a buffer, for example after the transport's length prefix (see
/// [`encoded_len`]). The buffer is reallocated at most once.
pub fn encode_into(message: &Message, out: &mut BytesMut) {
    out.reserve(encoded_len(message));
    match Common::of(message) {
        Some(common) => common.append_to(out),
        None => schema::Message::from(message).append_to(out),
    }
}

/// The length of a message's encoding in bytes.
#[must_use]
pub fn encoded_len(message: &Message) -> usize {
    match Common::of(message) {
        Some(common) => common.encoded_len(),
        None => schema::Message::from(message).encoded_len(),
    }
}

/// Encodes an entry.
#[must_use]
pub fn encode_entry(entry: &Entry) -> Bytes {
    schema::Entry::from(entry).encode()
}

/// Encodes a snapshot.
#[must_use]
pub fn encode_snapshot(snapshot: &Snapshot) -> Bytes {
    schema::Snapshot::from(snapshot).encode()
}

/// Encodes a hard state. An empty hard state encodes to zero bytes.
#[must_use]
pub fn encode_hard_state(state: &HardState) -> Bytes {
    schema::HardState::from(state).encode()
}

/// Encodes a membership.
#[must_use]
pub fn encode_conf_state(state: &ConfState) -> Bytes {
    schema::ConfState::from(state).encode()
}

/// Encodes a membership change as the kind and data of an entry. A change that leaves a joint
/// configuration and has no context encodes to empty data. So it is never dropped for exceeding a
/// size limit.
#[must_use]
pub fn encode_conf_change(change: &AnyConfChange) -> (EntryKind, Bytes) {
    match change {
        AnyConfChange::One(change) => {
            (EntryKind::ConfChange, schema::ConfChange::from(change).encode())
        }
        AnyConfChange::Many(change) => {
            (EntryKind::ConfChangeV2, schema::ConfChangeV2::from(change).encode())
        }
    }
}

/// Converts to `schema::Message`, the single struct for all message kinds, for callers that pass
/// messages field by field. Payloads are not copied.
impl From<&Message> for schema::Message {
    fn from(message: &Message) -> Self {
        let mut flat = Self {
            kind: message.body.kind() as i32,
            to: message.to.get(),
            from: message.from.get(),
            term: message.term.0,
            ..Self::default()
        };
        match &message.body {
            Body::Propose(entries) => flat.entries = entries.iter().map(Into::into).collect(),
            Body::Append(append) => {
                (flat.log_term, flat.index) = (append.prev.term.0, append.prev.index.0);
                flat.entries = append.entries.iter().map(Into::into).collect();
                flat.commit = append.commit.0;
            }
            Body::AppendResponse(response) => {
                flat.index = response.index.0;
                if let Some(rejection) = response.rejection {
                    flat.reject = true;
                    flat.reject_hint = rejection.hint.0;
                    flat.log_term = rejection.hint_term.0;
                }
            }
            Body::Vote(request) | Body::PreVote(request) => {
                (flat.log_term, flat.index) = (request.last.term.0, request.last.index.0);
                flat.context = Bytes::copy_from_slice(request.context());
            }
            Body::VoteResponse(response) | Body::PreVoteResponse(response) => {
                flat.reject = response.rejected;
                flat.context = Bytes::copy_from_slice(response.committed.as_bytes());
            }
            Body::Snapshot(snapshot) => flat.snapshot = Some(snapshot.as_ref().into()),
            Body::Heartbeat(heartbeat) => {
                flat.commit = heartbeat.commit.0;
                flat.context = heartbeat.context.clone().into();
            }
            Body::HeartbeatResponse { context } => flat.context = context.clone().into(),
            Body::TransferLeader | Body::TimeoutNow => {}
            Body::ReadIndex { context } => flat.entries = vec![read_entry(context)],
            Body::ReadIndexResponse { index, context } => {
                flat.index = index.0;
                flat.entries = vec![read_entry(context)];
            }
        }
        flat
    }
}

/// The context of a read is sent as the data of one entry.
fn read_entry(context: &Context) -> schema::Entry {
    schema::Entry { data: context.clone().into(), ..schema::Entry::default() }
}

impl From<&Entry> for schema::Entry {
    fn from(entry: &Entry) -> Self {
        Self {
            kind: entry.kind as i32,
            term: entry.term.0,
            index: entry.index.0,
            data: entry.data.clone(),
        }
    }
}

impl From<&ConfState> for schema::ConfState {
    fn from(state: &ConfState) -> Self {
        let ConfState { voters, learners, voters_outgoing, learners_next, auto_leave } =
            state.clone();
        Self { voters, learners, voters_outgoing, learners_next, auto_leave }
    }
}

/// Always writes the snapshot's metadata and the membership in it, even if they are empty, because
/// etcd's raft expects both.
impl From<&Snapshot> for schema::Snapshot {
    fn from(snapshot: &Snapshot) -> Self {
        let metadata = schema::SnapshotMetadata {
            conf_state: Some((&snapshot.conf_state).into()),
            index: snapshot.position.index.0,
            term: snapshot.position.term.0,
        };
        Self { data: snapshot.data.clone(), metadata: Some(metadata) }
    }
}

impl From<&HardState> for schema::HardState {
    fn from(state: &HardState) -> Self {
        Self { term: state.term.0, vote: NodeId::or_zero(state.vote), commit: state.commit.0 }
    }
}

impl From<&ConfChange> for schema::ConfChange {
    fn from(change: &ConfChange) -> Self {
        let ConfChange { id, kind, node, context } = change.clone();
        Self { id, kind: kind as i32, node_id: node, context }
    }
}

impl From<&ConfChangeSingle> for schema::ConfChangeSingle {
    fn from(change: &ConfChangeSingle) -> Self {
        Self { kind: change.kind as i32, node_id: change.node }
    }
}

impl From<&ConfChangeV2> for schema::ConfChangeV2 {
    fn from(change: &ConfChangeV2) -> Self {
        Self {
            transition: change.transition as i32,
            changes: change.changes.iter().map(Into::into).collect(),
            context: change.context.clone(),
        }
    }
}
