//! The members of a group, and membership changes: one member at a time, or through a joint
//! configuration that needs two majorities (paper, section 6; thesis, chapter 4).
//!
//! This module does not depend on the node. [`Membership`] is a validated configuration. The
//! submodule `changer` computes the next configuration as a pure function, and `restore` builds a
//! configuration from a stored [`ConfState`](crate::ConfState). Outside this module, `progress`
//! tracks the members on a leader, and `proposal` decides when a change may be proposed.

mod changer;
mod configuration;
mod joiner;
mod replay;
mod restore;
#[cfg(test)]
mod tests;

use bytes::Bytes;

pub use changer::ChangeError;
pub use configuration::Membership;
pub(crate) use joiner::{Joiner, begins_bootstrap};
pub(crate) use replay::{added_by, change_in, changes_in};
pub use restore::ConfStateError;

/// The operation that a membership change performs on one member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
#[repr(i32)]
pub enum ConfChangeKind {
    /// Adds the node as a voter, or promotes a learner.
    #[default]
    AddVoter = 0,
    /// Removes the node from the group.
    Remove = 1,
    /// Leaves the membership unchanged. Use it to replicate only the change's context, for example
    /// a member's new address.
    Update = 2,
    /// Adds the node as a learner, or demotes a voter.
    AddLearner = 3,
}

/// One step of a membership change: an operation on a single member.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct ConfChangeSingle {
    /// The operation to perform.
    pub kind: ConfChangeKind,
    /// The id of the affected node. To veto this step of the membership change, the application
    /// sets the id to zero. The step is then skipped.
    pub node: u64,
}

/// Whether a change uses a joint configuration, and whether the group leaves that configuration
/// automatically.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
#[repr(i32)]
pub enum Transition {
    /// A change with one operation is applied directly. A change with several operations uses a
    /// joint configuration that is left automatically.
    #[default]
    Auto = 0,
    /// Always uses a joint configuration, which is left automatically.
    JointImplicit = 1,
    /// Always uses a joint configuration, which the application leaves by proposing an empty
    /// change.
    JointExplicit = 2,
}

/// A change of one member. This is the older format; see also [`ConfChangeV2`].
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConfChange {
    /// An id for the application's own use. The node does not interpret it.
    pub id: u64,
    /// The operation to perform.
    pub kind: ConfChangeKind,
    /// The id of the affected node.
    pub node: u64,
    /// Data for the application's own use, such as a member's address.
    pub context: Bytes,
}

/// A change of any number of members at once. An empty change with [`Transition::Auto`] leaves a
/// joint configuration.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct ConfChangeV2 {
    /// Whether the change uses a joint configuration, and whether the group leaves that
    /// configuration automatically.
    pub transition: Transition,
    /// The operations on single members, applied in order.
    pub changes: Vec<ConfChangeSingle>,
    /// Data for the application's own use, such as a member's address.
    pub context: Bytes,
}

impl ConfChangeV2 {
    /// Creates the change that leaves a joint configuration.
    #[must_use]
    pub fn leave_joint() -> Self {
        Self::default()
    }

    /// Whether this change leaves a joint configuration.
    #[must_use]
    pub fn is_leave_joint(&self) -> bool {
        self.transition == Transition::Auto && self.changes.is_empty()
    }

    /// Returns `Some(auto_leave)` if this change enters a joint configuration.
    #[must_use]
    pub fn enters_joint(&self) -> Option<bool> {
        match self.transition {
            Transition::Auto if self.changes.len() <= 1 => None,
            Transition::Auto | Transition::JointImplicit => Some(true),
            Transition::JointExplicit => Some(false),
        }
    }
}

impl From<ConfChange> for ConfChangeV2 {
    fn from(change: ConfChange) -> Self {
        let changes = vec![ConfChangeSingle { kind: change.kind, node: change.node }];
        Self { transition: Transition::Auto, changes, context: change.context }
    }
}

/// A membership change in either format.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum AnyConfChange {
    /// The single-member format, stored as [`crate::EntryKind::ConfChange`].
    One(ConfChange),
    /// The general format, stored as [`crate::EntryKind::ConfChangeV2`].
    Many(ConfChangeV2),
}

impl From<AnyConfChange> for ConfChangeV2 {
    fn from(change: AnyConfChange) -> Self {
        match change {
            AnyConfChange::One(change) => change.into(),
            AnyConfChange::Many(change) => change,
        }
    }
}

impl From<ConfChange> for AnyConfChange {
    fn from(change: ConfChange) -> Self {
        Self::One(change)
    }
}

impl From<ConfChangeV2> for AnyConfChange {
    fn from(change: ConfChangeV2) -> Self {
        Self::Many(change)
    }
}
