//! Membership changes, their encoding in entries, and the result of applying them.

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};
use raftcore::{AnyConfChange, EntryKind, Transition, wire};

use super::values::ConfState;
use crate::common::buffer::Blob;
use crate::common::enums::{ConfChangeKind, ConfChangeTransition};
use crate::common::errors::{guarded, malformed};
use crate::common::value::Many;

value! {
    /// A change of a single member, in etcd's older format (`raftpb.ConfChange`).
    ConfChange (kind, node, context=Blob::default(), id=0) {
        /// The operation on the member.
        kind: ConfChangeKind,
        /// The id of the member.
        node: u64,
        /// Opaque bytes for the application, for example the member's address.
        context: Blob,
        /// An opaque number for the application.
        id: u64,
    }
    /// Encodes the change in the wire format, as it appears in an entry's data.
    fn encode(&self) -> Blob {
        Blob(wire::encode_conf_change(&self.to_core()).1)
    }
    /// Decodes a change from the wire format. Raises DecodeError.
    #[staticmethod]
    fn decode(py: Python<'_>, data: Blob) -> PyResult<Option<Bound<'_, PyAny>>> {
        decode(py, EntryKind::ConfChange, data)
    }
}

value! {
    /// The change of one member within a ConfChangeV2.
    ConfChangeSingle (kind, node) {
        /// The operation on the member.
        kind: ConfChangeKind,
        /// The id of the member.
        node: u64,
    }
}

value! {
    /// A change of any number of members at once. If `changes` is empty, the group leaves the joint
    /// configuration.
    ConfChangeV2 (
        changes=Many::default(), transition=ConfChangeTransition(0), context=Blob::default()
    ) {
        /// The changes of single members, in order.
        changes: Many<ConfChangeSingle>,
        /// Whether the change uses a joint configuration, and how the group leaves that
        /// configuration.
        transition: ConfChangeTransition,
        /// Opaque bytes for the application.
        context: Blob,
    }
    /// Encodes the change in the wire format, as it appears in an entry's data.
    fn encode(&self) -> Blob {
        Blob(wire::encode_conf_change(&self.to_core()).1)
    }
    /// Decodes a change from the wire format. Raises DecodeError.
    #[staticmethod]
    fn decode(py: Python<'_>, data: Blob) -> PyResult<Option<Bound<'_, PyAny>>> {
        decode(py, EntryKind::ConfChangeV2, data)
    }
}

value! {
    /// The result of applying a membership change.
    AppliedConfChange (conf_state, overtaken, skipped) {
        /// The new membership. Store it with the next snapshot.
        conf_state: ConfState,
        /// Whether the node has meanwhile received a snapshot that already contains this change.
        overtaken: bool,
        /// Why the change is invalid, in which case every node skips it. None for a valid change.
        skipped: Option<String>,
    }
}

impl From<raftcore::AppliedConfChange> for AppliedConfChange {
    fn from(applied: raftcore::AppliedConfChange) -> Self {
        Self {
            conf_state: applied.conf_state.into(),
            overtaken: applied.overtaken,
            skipped: applied.skipped.map(|why| why.to_string()),
        }
    }
}

const fn kind(number: ConfChangeKind) -> raftcore::ConfChangeKind {
    match number.0 {
        1 => raftcore::ConfChangeKind::Remove,
        2 => raftcore::ConfChangeKind::Update,
        3 => raftcore::ConfChangeKind::AddLearner,
        _ => raftcore::ConfChangeKind::AddVoter,
    }
}

impl ConfChange {
    fn to_core(&self) -> AnyConfChange {
        AnyConfChange::One(raftcore::ConfChange {
            id: self.id,
            kind: kind(self.kind),
            node: self.node,
            context: self.context.0.clone(),
        })
    }
}

impl ConfChangeV2 {
    fn to_core(&self) -> AnyConfChange {
        let steps = self.changes.0.iter();
        AnyConfChange::Many(raftcore::ConfChangeV2 {
            transition: match self.transition.0 {
                1 => Transition::JointImplicit,
                2 => Transition::JointExplicit,
                _ => Transition::Auto,
            },
            changes: steps
                .map(|step| raftcore::ConfChangeSingle { kind: kind(step.kind), node: step.node })
                .collect(),
            context: self.context.0.clone(),
        })
    }
}

/// Converts a `ConfChange` or `ConfChangeV2` to the core's type.
pub(crate) fn change(object: &Bound<'_, PyAny>) -> PyResult<AnyConfChange> {
    match object.cast::<ConfChange>() {
        Ok(one) => Ok(one.get().to_core()),
        Err(_) => Ok(object.cast::<ConfChangeV2>()?.get().to_core()),
    }
}

/// Decodes the membership change in the data of an entry of this kind.
fn decode(py: Python<'_>, kind: EntryKind, data: Blob) -> PyResult<Option<Bound<'_, PyAny>>> {
    in_entry(py, &raftcore::Entry { kind, data: data.0, ..raftcore::Entry::default() })
}

/// Returns the membership change in an entry, or `None` for a normal entry.
pub(crate) fn in_entry<'py>(
    py: Python<'py>,
    entry: &raftcore::Entry,
) -> PyResult<Option<Bound<'py, PyAny>>> {
    guarded(|| {
        let change = wire::decode_conf_change(entry).map_err(malformed)?;
        change.map(|change| of_core(py, change)).transpose()
    })
}

/// Converts the core's membership change to a `ConfChange` or `ConfChangeV2`.
fn of_core(py: Python<'_>, change: AnyConfChange) -> PyResult<Bound<'_, PyAny>> {
    match change {
        AnyConfChange::One(one) => ConfChange {
            kind: ConfChangeKind(one.kind as i32),
            node: one.node,
            context: Blob(one.context),
            id: one.id,
        }
        .into_bound_py_any(py),
        AnyConfChange::Many(many) => {
            let steps = many.changes.iter().map(|step| ConfChangeSingle {
                kind: ConfChangeKind(step.kind as i32),
                node: step.node,
            });
            ConfChangeV2 {
                changes: Many(steps.collect()),
                transition: ConfChangeTransition(many.transition as i32),
                context: Blob(many.context),
            }
            .into_bound_py_any(py)
        }
    }
}
