//! Decodes data from peers and disks: first into the unvalidated protobuf structs of `schema`, then
//! into typed values.
//!
//! Malicious input causes at most an error. Decoding never panics or recurses deeply, and allocates
//! at most a small multiple of the input size, which the transport must limit. Payloads are slices
//! of the input buffer and keep it alive. Indexes and terms are not validated here (see
//! [`crate::wire`]).

use std::sync::Arc;

use bytes::Bytes;

use super::protobuf::Decode;
use super::{fast, schema};
use crate::context::Context;
use crate::entry::{Entries, Entry, EntryKind};
use crate::error::{DecodeError, Refusal};
use crate::ids::{Index, NodeId, Position, Term};
use crate::membership::{
    AnyConfChange, ConfChange, ConfChangeKind, ConfChangeSingle, ConfChangeV2, Transition,
};
use crate::message::{
    Append, AppendResponse, Body, CommitPoint, Heartbeat, Message, MessageKind, Rejection,
    VoteRequest, VoteResponse,
};
use crate::state::{ConfState, HardState, Snapshot};

/// Decodes a message from a peer.
///
/// The payloads of the entries are slices of `bytes` and keep the whole buffer alive. If an append
/// has a single payload of at most 256 bytes, that payload is copied instead.
///
/// # Errors
///
/// [`Refusal::Malformed`] if the bytes cannot be decoded, or have an unknown kind or an invalid
/// node id; [`Refusal::LocalKind`] if the kind is local to a node; [`Refusal::BadReadRequest`] if a
/// read request or response does not have exactly one context.
///
/// ```
/// use raftcore::wire;
///
/// let heartbeat: &[u8] = &[0x08, 8, 0x10, 2, 0x18, 1, 0x20, 5]; // type, to, from, term
/// let message = wire::decode(heartbeat)?;
/// assert_eq!(message.from.get(), 1);
/// assert_eq!(message.term.0, 5);
/// # Ok::<(), raftcore::Refusal>(())
/// ```
pub fn decode(bytes: impl Into<Bytes>) -> Result<Message, Refusal> {
    let bytes = bytes.into();
    fast::decode(&bytes).or_else(|_| schema::Message::decode(&bytes)?.try_into())
}

/// Decodes an entry.
///
/// # Errors
///
/// Fails if the bytes are not a valid entry, or the entry's kind is unknown.
pub fn decode_entry(bytes: impl Into<Bytes>) -> Result<Entry, DecodeError> {
    schema::Entry::decode(&bytes.into())?.try_into()
}

/// Decodes a snapshot. Empty input gives an empty snapshot.
///
/// # Errors
///
/// Fails if the bytes are not a valid snapshot encoding. The snapshot's membership is not
/// validated.
pub fn decode_snapshot(bytes: impl Into<Bytes>) -> Result<Snapshot, DecodeError> {
    Ok(schema::Snapshot::decode(&bytes.into())?.into())
}

/// Decodes a hard state. Empty input gives an empty hard state.
///
/// # Errors
///
/// Fails if the bytes are not a valid hard state, or the vote is for a reserved node id.
pub fn decode_hard_state(bytes: impl Into<Bytes>) -> Result<HardState, DecodeError> {
    schema::HardState::decode(&bytes.into())?.try_into()
}

/// Decodes a membership.
///
/// # Errors
///
/// Fails if the bytes are not a valid `ConfState` encoding. The membership itself is not validated.
pub fn decode_conf_state(bytes: impl Into<Bytes>) -> Result<ConfState, DecodeError> {
    Ok(schema::ConfState::decode(&bytes.into())?.into())
}

/// Decodes the membership change in an entry, or returns `None` for a normal entry. Node ids are
/// not validated, because an application vetoes part of a change by setting its node id to zero.
///
/// # Errors
///
/// Fails if the entry's data is not a valid membership change of the type that the entry's kind
/// specifies, or has an unknown change kind or transition.
pub fn decode_conf_change(entry: &Entry) -> Result<Option<AnyConfChange>, DecodeError> {
    Ok(match entry.kind {
        EntryKind::Normal => None,
        EntryKind::ConfChange => {
            Some(AnyConfChange::One(schema::ConfChange::decode(&entry.data)?.try_into()?))
        }
        EntryKind::ConfChangeV2 => {
            Some(AnyConfChange::Many(schema::ConfChangeV2::decode(&entry.data)?.try_into()?))
        }
    })
}

/// Like [`decode`], for a message that is already a `schema::Message`. Fields that the kind does
/// not use are ignored.
impl TryFrom<schema::Message> for Message {
    type Error = Refusal;

    fn try_from(flat: schema::Message) -> Result<Self, Refusal> {
        let kind = MessageKind::from_number(flat.kind)
            .ok_or(Refusal::Malformed(DecodeError::UnknownMessageKind(flat.kind)))?;
        if kind.is_local() {
            return Err(Refusal::LocalKind(kind));
        }
        let (to, from) = (member(flat.to)?, member(flat.from)?);
        let position = Position { term: Term(flat.log_term), index: Index(flat.index) };
        let commit = Index(flat.commit);
        let vote_request = || VoteRequest::from_context(position, &flat.context);
        let committed = || CommitPoint::from_bytes(&flat.context);
        let vote_response = || VoteResponse { rejected: flat.reject, committed: committed() };
        let body = match kind {
            MessageKind::Propose => Body::Propose(entries(flat.entries)?),
            MessageKind::Append => {
                Body::Append(Append { prev: position, entries: entries(flat.entries)?, commit })
            }
            MessageKind::AppendResponse => {
                let hint = Rejection { hint: Index(flat.reject_hint), hint_term: position.term };
                let rejection = flat.reject.then_some(hint);
                Body::AppendResponse(AppendResponse { index: position.index, rejection })
            }
            MessageKind::Vote => Body::Vote(vote_request()),
            MessageKind::VoteResponse => Body::VoteResponse(vote_response()),
            MessageKind::PreVote => Body::PreVote(vote_request()),
            MessageKind::PreVoteResponse => Body::PreVoteResponse(vote_response()),
            MessageKind::Snapshot => {
                Body::Snapshot(Arc::new(flat.snapshot.map(Snapshot::from).unwrap_or_default()))
            }
            MessageKind::Heartbeat => {
                Body::Heartbeat(Heartbeat { commit, context: flat.context.into() })
            }
            MessageKind::HeartbeatResponse => {
                Body::HeartbeatResponse { context: flat.context.into() }
            }
            MessageKind::TransferLeader => Body::TransferLeader,
            MessageKind::TimeoutNow => Body::TimeoutNow,
            MessageKind::ReadIndex => Body::ReadIndex { context: read_context(flat.entries)? },
            MessageKind::ReadIndexResponse => Body::ReadIndexResponse {
                index: position.index,
                context: read_context(flat.entries)?,
            },
            // All other message kinds are internal to a node and must not arrive from a peer.
            _ => return Err(Refusal::LocalKind(kind)),
        };
        Ok(Self { to, from, term: Term(flat.term), body })
    }
}

fn member(id: u64) -> Result<NodeId, DecodeError> {
    NodeId::new(id).ok_or(DecodeError::BadAddress(id))
}

fn entries(flat: Vec<schema::Entry>) -> Result<Entries, DecodeError> {
    flat.into_iter().map(Entry::try_from).collect()
}

/// Extracts a read's context, which is sent as the data of exactly one entry.
fn read_context(mut entries: Vec<schema::Entry>) -> Result<Context, Refusal> {
    match (entries.pop(), entries.pop()) {
        (Some(entry), None) => Ok(entry.data.into()),
        _ => Err(Refusal::BadReadRequest),
    }
}

impl TryFrom<schema::Entry> for Entry {
    type Error = DecodeError;

    fn try_from(flat: schema::Entry) -> Result<Self, DecodeError> {
        let kind = match flat.kind {
            0 => EntryKind::Normal,
            1 => EntryKind::ConfChange,
            2 => EntryKind::ConfChangeV2,
            unknown => return Err(DecodeError::UnknownEntryKind(unknown)),
        };
        Ok(Self { term: Term(flat.term), index: Index(flat.index), kind, data: flat.data })
    }
}

impl From<schema::ConfState> for ConfState {
    fn from(flat: schema::ConfState) -> Self {
        let schema::ConfState { voters, learners, voters_outgoing, learners_next, auto_leave } =
            flat;
        Self { voters, learners, voters_outgoing, learners_next, auto_leave }
    }
}

impl From<schema::Snapshot> for Snapshot {
    fn from(flat: schema::Snapshot) -> Self {
        let metadata = flat.metadata.unwrap_or_default();
        Self {
            position: Position { term: Term(metadata.term), index: Index(metadata.index) },
            conf_state: metadata.conf_state.map(ConfState::from).unwrap_or_default(),
            data: flat.data,
        }
    }
}

impl TryFrom<schema::HardState> for HardState {
    type Error = DecodeError;

    fn try_from(flat: schema::HardState) -> Result<Self, DecodeError> {
        let vote = match flat.vote {
            0 => None,
            id => Some(member(id)?),
        };
        Ok(Self { term: Term(flat.term), vote, commit: Index(flat.commit) })
    }
}

impl TryFrom<schema::ConfChange> for ConfChange {
    type Error = DecodeError;

    fn try_from(flat: schema::ConfChange) -> Result<Self, DecodeError> {
        let kind = change_kind(flat.kind)?;
        Ok(Self { id: flat.id, kind, node: flat.node_id, context: flat.context })
    }
}

impl TryFrom<schema::ConfChangeSingle> for ConfChangeSingle {
    type Error = DecodeError;

    fn try_from(flat: schema::ConfChangeSingle) -> Result<Self, DecodeError> {
        Ok(Self { kind: change_kind(flat.kind)?, node: flat.node_id })
    }
}

impl TryFrom<schema::ConfChangeV2> for ConfChangeV2 {
    type Error = DecodeError;

    fn try_from(flat: schema::ConfChangeV2) -> Result<Self, DecodeError> {
        let transition = match flat.transition {
            0 => Transition::Auto,
            1 => Transition::JointImplicit,
            2 => Transition::JointExplicit,
            unknown => return Err(DecodeError::UnknownTransition(unknown)),
        };
        let changes: Result<_, _> =
            flat.changes.into_iter().map(ConfChangeSingle::try_from).collect();
        Ok(Self { transition, changes: changes?, context: flat.context })
    }
}

fn change_kind(number: i32) -> Result<ConfChangeKind, DecodeError> {
    Ok(match number {
        0 => ConfChangeKind::AddVoter,
        1 => ConfChangeKind::Remove,
        2 => ConfChangeKind::Update,
        3 => ConfChangeKind::AddLearner,
        unknown => return Err(DecodeError::UnknownChangeKind(unknown)),
    })
}
