//! Tracks the range of log indexes for which a storage's stored membership is valid.
//!
//! An application may create a snapshot without passing a membership. The storage then starts from
//! its stored membership, and replays any later membership changes from the log. That result is
//! wrong if the application vetoed one of the changes, and only the node knows about vetoes. The
//! node therefore confirms the range of indexes at which the stored membership is valid. The
//! storage trusts that membership only within this range.

use std::hash::{DefaultHasher, Hash, Hasher};
use std::ops::RangeInclusive;

use crate::ids::Index;
use crate::membership::Membership;
use crate::state::{ConfState, HardState};

/// Tracks the range of log indexes in which a storage's stored membership is valid. The range is
/// derived from the memberships that the node reports to the storage. This type is public because
/// the C library implements its own storage.
#[doc(hidden)]
#[derive(Clone, Copy, Default, Debug)]
pub struct Coverage {
    /// A hash of the node's current membership, and a log index since which that membership has
    /// been in effect. A full copy of the membership would cost each group two more allocations.
    node: Option<(u64, Index)>,
    /// The range of log indexes (first, last) over which the stored membership is in effect.
    stored: Option<(Index, Index)>,
    /// The first log index at which the node knows the complete membership. See
    /// [`members_known_from`].
    known_from: Index,
}

/// Returns the log index from which the node has known the complete membership. A joining node may
/// not know it at first, because the log need not list the initial members. A storage must not
/// derive a membership for an earlier index, as members could be missing. Call this function
/// whenever the node switches to a new `membership`. Pass the previous result as `so_far`.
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
    /// Records that, at startup, the stored membership is valid at `membership_index`. See
    /// [`Storage::on_start`](crate::Storage::on_start).
    pub const fn on_start(&mut self, membership_index: Index) {
        self.stored = Some((membership_index, membership_index));
    }

    /// Records the node's new membership, which an entry in the index range `cause` produced. The
    /// range is empty if the node starts with the stored membership. See
    /// [`Storage::on_membership`](crate::Storage::on_membership).
    pub fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        self.node = Some((digest(membership), *cause.end()));
        self.known_from = members_known_from(self.known_from, membership, &cause);
        self.end_before(*cause.start());
    }

    /// Records that the application has stored `conf_state`, and computes the range of log indexes
    /// in which that membership is valid. The range is known only if `conf_state` equals the node's
    /// current membership. The range then runs from the index at which the node adopted that
    /// membership to the commit index. The end is provisional, because a committed change may not
    /// be applied yet. When the node applies such a change, the range is cut off before it.
    pub fn on_set(&mut self, conf_state: &ConfState, hard_state: HardState, last: Index) {
        let committed = if hard_state.is_empty() { last } else { hard_state.commit.min(last) };
        let set = Membership::from_conf_state(conf_state).ok().map(|it| digest(&it));
        let confirmed = self.node.filter(|(node, _)| Some(*node) == set);
        self.stored = confirmed.map(|(_, since)| (since, committed.max(since)));
    }

    /// Shortens the index range in which the stored membership is valid, so that the range ends
    /// before `index`.
    pub(super) fn end_before(&mut self, index: Index) {
        if let Some((_, until)) = &mut self.stored {
            *until = index.prev().min(*until);
        }
    }

    /// Forgets the range of log indexes at which the stored membership is valid. Called when that
    /// membership is being replaced.
    pub(super) const fn forget_stored(&mut self) {
        self.stored = None;
    }

    /// Whether `index` precedes the first log index at which the node knows the complete
    /// membership.
    pub(super) fn is_unknown_at(&self, index: Index) -> bool {
        index < self.known_from
    }

    /// The stored membership includes no membership change after this log index. `None` if no such
    /// bound is known.
    pub(super) fn last_change(&self) -> Option<Index> {
        self.stored.map(|(since, _)| since)
    }

    /// The membership for a snapshot at `index` is derived by replaying the log's changes onto the
    /// stored membership. Returns the index after which that replay starts, at most `index`.
    /// Returns `None` if the stored membership may include a change from after `index`, or if the
    /// range of indexes for which it is valid is unknown.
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
