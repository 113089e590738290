//! The small immutable value classes of the core.

use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyIterator, PyTuple, PyType};
use raftcore::{Index, NodeId, Term};

use crate::common::buffer::Blob;
use crate::common::enums::Role;
use crate::common::errors::{guarded, malformed};
use crate::common::value::Many;

value! {
    /// The term and index of an entry, which identify it within a group. Positions are ordered by
    /// term first: a log with a later term is newer, whatever its length.
    Position (term, index) {
        /// The term in which a leader created the entry.
        term: u64,
        /// The index of the entry in the log, counted from one.
        index: u64,
    }
    fn __lt__(&self, other: &Self) -> bool {
        (self.term, self.index) < (other.term, other.index)
    }
    fn __le__(&self, other: &Self) -> bool {
        (self.term, self.index) <= (other.term, other.index)
    }
    fn __gt__(&self, other: &Self) -> bool {
        (self.term, self.index) > (other.term, other.index)
    }
    fn __ge__(&self, other: &Self) -> bool {
        (self.term, self.index) >= (other.term, other.index)
    }
}

impl From<raftcore::Position> for Position {
    fn from(position: raftcore::Position) -> Self {
        Self { term: position.term.0, index: position.index.0 }
    }
}

value! {
    /// The positions of a batch of proposals: consecutive entries of one term.
    Span (term, first, last) {
        /// The term in which the leader created the entries.
        term: u64,
        /// The index of the first entry.
        first: u64,
        /// The index of the last entry.
        last: u64,
    }
    fn __len__(&self) -> usize {
        usize::try_from((self.last + 1).saturating_sub(self.first)).unwrap_or(usize::MAX)
    }
    fn __iter__<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyIterator>> {
        let term = self.term;
        let positions = (self.first..=self.last).map(|index| Position { term, index });
        PyTuple::new(py, positions.collect::<Vec<_>>())?.try_iter()
    }
    /// Returns the term and index of one proposal in the batch. `place` is an index as for a Python
    /// list, and may be negative.
    fn __getitem__(&self, place: isize) -> PyResult<Position> {
        let from_end = if place < 0 { self.__len__() } else { 0 };
        let place = usize::try_from(place.saturating_add_unsigned(from_end));
        match place {
            Ok(place) if place < self.__len__() => {
                Ok(Position { term: self.term, index: self.first + place as u64 })
            }
            _ => Err(pyo3::exceptions::PyIndexError::new_err("out of range")),
        }
    }
}

value! {
    /// The state that a node must persist before it sends a message that depends on it.
    HardState (term=0, vote=None, commit=0) {
        /// The latest term the node has seen.
        term: u64,
        /// The member that the node voted for in `term`, or None.
        vote: Option<u64>,
        /// The commit index.
        commit: u64,
    }
    /// Encodes the value in the wire format.
    fn encode(&self) -> PyResult<Blob> {
        Ok(Blob(raftcore::wire::encode_hard_state(&self.to_core()?)))
    }
    /// Decodes a value from the wire format. Raises DecodeError.
    #[staticmethod]
    fn decode(data: Blob) -> PyResult<Self> {
        guarded(|| {
            Ok(raftcore::wire::decode_hard_state(data.0).map_err(malformed)?.into())
        })
    }
}

impl HardState {
    pub(crate) fn to_core(&self) -> PyResult<raftcore::HardState> {
        Ok(raftcore::HardState {
            term: Term(self.term),
            vote: self.vote.map(node_id).transpose()?,
            commit: Index(self.commit),
        })
    }
}

impl From<raftcore::HardState> for HardState {
    fn from(state: raftcore::HardState) -> Self {
        Self { term: state.term.0, vote: state.vote.map(NodeId::get), commit: state.commit.0 }
    }
}

value! {
    /// A node's current role and leader. It is not persisted.
    SoftState (leader, role) {
        /// The leader of the current term, or None if it is unknown.
        leader: Option<u64>,
        /// The role of the node.
        role: Role,
    }
}

impl From<raftcore::SoftState> for SoftState {
    fn from(state: raftcore::SoftState) -> Self {
        Self { leader: state.leader.map(NodeId::get), role: Role(state.role as i32) }
    }
}

value! {
    /// The members of a group.
    ConfState (
        voters=Many::default(), learners=Many::default(), voters_outgoing=Many::default(),
        learners_next=Many::default(), auto_leave=false
    ) {
        /// The voters. In a joint configuration, these are the incoming voters.
        voters: Many<u64>,
        /// Members that receive the log but do not count towards a quorum.
        learners: Many<u64>,
        /// The outgoing voters of a joint configuration. Empty if the configuration is not joint.
        voters_outgoing: Many<u64>,
        /// Outgoing voters that become learners when the joint configuration is left.
        learners_next: Many<u64>,
        /// Whether the leader leaves the joint configuration automatically.
        auto_leave: bool,
    }
    /// Encodes the value in the wire format.
    fn encode(&self) -> Blob {
        Blob(raftcore::wire::encode_conf_state(&self.to_core()))
    }
    /// Decodes a value from the wire format. Raises DecodeError.
    #[staticmethod]
    fn decode(data: Blob) -> PyResult<Self> {
        guarded(|| {
            Ok(raftcore::wire::decode_conf_state(data.0).map_err(malformed)?.into())
        })
    }
}

impl ConfState {
    pub(crate) fn to_core(&self) -> raftcore::ConfState {
        raftcore::ConfState {
            voters: self.voters.0.clone(),
            learners: self.learners.0.clone(),
            voters_outgoing: self.voters_outgoing.0.clone(),
            learners_next: self.learners_next.0.clone(),
            auto_leave: self.auto_leave,
        }
    }
}

impl From<raftcore::ConfState> for ConfState {
    fn from(state: raftcore::ConfState) -> Self {
        Self {
            voters: Many(state.voters),
            learners: Many(state.learners),
            voters_outgoing: Many(state.voters_outgoing),
            learners_next: Many(state.learners_next),
            auto_leave: state.auto_leave,
        }
    }
}

value! {
    /// The response to `read_index`. The read can be served once `index` is applied.
    ReadState (index, context) {
        /// The log index that the application must have applied before it serves the read.
        index: u64,
        /// The context that was passed to `read_index`.
        context: Blob,
    }
}

impl From<&raftcore::ReadState> for ReadState {
    fn from(state: &raftcore::ReadState) -> Self {
        Self { index: state.index.0, context: Blob(state.context.clone().into()) }
    }
}

value! {
    /// An initial member, for `RawNode.bootstrap`.
    Peer (id, context=Blob::default()) {
        /// The id of the member.
        id: u64,
        /// Opaque bytes, such as the member's address, to store in the log entry that adds the
        /// member.
        context: Blob,
    }
}

/// Converts a number to a `NodeId`. Raises ValueError for a reserved value.
pub(crate) fn node_id(id: u64) -> PyResult<NodeId> {
    NodeId::new(id).ok_or_else(|| PyValueError::new_err(format!("invalid node id {id}")))
}
