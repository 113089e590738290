//! Which entries a stored membership is known to cover.
//!
//! A snapshot that is made without a membership takes the stored one, and the changes that it lacks
//! from the log. That is wrong for a vetoed change, but the log does not show a veto: only the node
//! knows. So a storage trusts a membership only as far as the node confirms it.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;

use crate::ids::Index;
use crate::membership::Membership;
use crate::state::{ConfState, HardState};

/// What a storage has learned from its node. Public for the C library, which has a storage too.
#[doc(hidden)]
#[derive(Clone, Copy, Default, Debug)]
pub struct Coverage {
    /// A digest of the node's membership, and an index from which on the node has it. A copy would
    /// cost each group two more allocations.
    node: Option<(u64, Index)>,
    /// The stored membership is the one after each entry from the first index to the second.
    stored: Option<(Index, Index)>,
    /// See [`members_known_from`].
    known_from: Index,
}

/// The first entry after which a node knows its members, when it gets this membership. Before that
/// entry the log does not name all members, so a storage must not take them from there either.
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

    /// The program stores a membership, while the storage has this hard state and last index. If it
    /// is the node's, it covers what is committed, up to the next change that the node applies.
    pub fn on_set(&mut self, conf_state: &ConfState, hard_state: HardState, last: Index) {
        let committed = if hard_state.is_empty() { last } else { hard_state.commit.min(last) };
        let set = Membership::from_conf_state(conf_state).ok().map(|it| digest(&it));
        let confirmed = self.node.filter(|(node, _)| Some(*node) == set);
        self.stored = confirmed.map(|(_, since)| (since, committed.max(since)));
    }

    /// The stored membership does not cover this entry, nor a later one.
    pub(super) fn end_before(&mut self, index: Index) {
        if let Some((_, until)) = &mut self.stored {
            *until = index.prev().min(*until);
        }
    }

    /// Another membership takes the place of the stored one.
    pub(super) const fn forget_stored(&mut self) {
        self.stored = None;
    }

    /// Whether the node did not know its members after this entry.
    pub(super) fn is_unknown_at(&self, index: Index) -> bool {
        index < self.known_from
    }

    /// The last entry whose change the stored membership may contain, if that is known.
    pub(super) fn last_change(&self) -> Option<Index> {
        self.stored.map(|(since, _)| since)
    }

    /// Up to which entry a snapshot at `index` needs no change from the log. `None` if that is not
    /// known, or if the stored membership may contain a change after `index`.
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
