//! Tracks the range of log indexes for which a storage's stored membership is valid.
//!
//! A snapshot that is created without an explicit membership gets the stored one, plus any later
//! changes from the log. That is wrong for a change that the application vetoed, and only the node
//! knows about vetoes. So a storage trusts a membership only for the range that the node confirms.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;

use crate::ids::Index;
use crate::membership::Membership;
use crate::state::{ConfState, HardState};

/// The membership information that a storage has received from its node. Public for the C library,
/// which has its own storage.
#[doc(hidden)]
#[derive(Clone, Copy, Default, Debug)]
pub struct Coverage {
    /// A hash of the node's membership, and an index from which on the node has had that
    /// membership. Storing the membership itself would cost each group two more allocations.
    node: Option<(u64, Index)>,
    /// The inclusive range of indexes at which the stored membership is valid.
    stored: Option<(Index, Index)>,
    /// See [`members_known_from`].
    known_from: Index,
}

/// Returns the first index at which a node that switches to this membership knows all members.
/// Before that index the log does not list all members, so a storage must not derive the membership
/// from the log either.
#[doc(hidden)]
#[must_use]
pub fn members_known_from(
    so_far: Index,
    membership: &Membership,
    cause: &RangeInclusive<Index>,
) -> Index {
    if membership.is_empty() { Index(u64::MAX) } else { so_far.min(*cause.start()) }
}

impl Coverage {
    /// See [`Storage::on_start`](crate::Storage::on_start).
    pub const fn on_start(&mut self, membership_index: Index) {
        self.stored = Some((membership_index, membership_index));
    }

    /// See [`Storage::on_membership`](crate::Storage::on_membership).
    pub fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        self.node = Some((digest(membership), *cause.end()));
        self.known_from = members_known_from(self.known_from, membership, &cause);
        self.end_before(*cause.start());
    }

    /// Records that the program has stored a membership. If it equals the node's membership, it is
    /// valid for all committed entries up to the next change that the node applies.
    pub fn on_set(&mut self, conf_state: &ConfState, hard_state: HardState, last: Index) {
        let committed = if hard_state.is_empty() { last } else { hard_state.commit.min(last) };
        let set = Membership::from_conf_state(conf_state).ok().map(|it| digest(&it));
        let confirmed = self.node.filter(|(node, _)| Some(*node) == set);
        self.stored = confirmed.map(|(_, since)| (since, committed.max(since)));
    }

    /// Ends the valid range of the stored membership before this index.
    pub(super) fn end_before(&mut self, index: Index) {
        if let Some((_, until)) = &mut self.stored {
            *until = index.prev().min(*until);
        }
    }

    /// Forgets at which indexes the stored membership is valid, because that membership is being
    /// replaced.
    pub(super) const fn forget_stored(&mut self) {
        self.stored = None;
    }

    /// Whether the node did not know the membership at this index.
    pub(super) fn is_unknown_at(&self, index: Index) -> bool {
        index < self.known_from
    }

    /// The index of the last change that the stored membership may contain, if known.
    pub(super) fn last_change(&self) -> Option<Index> {
        self.stored.map(|(since, _)| since)
    }

    /// For a snapshot at `index`, returns the index up to which the stored membership is current,
    /// so that only later changes need replaying from the log. `None` if that index is unknown, or
    /// if the stored membership may contain a change after `index`.
    #[must_use]
    pub fn for_snapshot(&self, index: Index) -> Option<Index> {
        self.stored.filter(|(since, _)| *since <= index).map(|(_, until)| until.min(index))
    }
}

fn digest(membership: &Membership) -> u64 {
    let mut hasher = DefaultHasher::new();
    membership.hash(&mut hasher);
    hasher.finish()
}
