//! Chooses the membership of a durable snapshot when the caller passes no `conf_state`.
//!
//! The log does not show which changes the application vetoed, but the node's membership history
//! does. If that history does not cover the snapshot's index, the snapshot gets the stored
//! membership, and a warning is logged.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};

use raftcore::{ConfState, Event, Index, Membership, Storage, StorageError};
use raftcore_log::GroupStorage;

/// The number of memberships kept. Few suffice: snapshots are usually taken at the last applied
/// entry.
const KEPT: usize = 16;

/// Memberships, oldest first, each with an index range that contains the entry that caused it.
type History = VecDeque<(Membership, RangeInclusive<Index>)>;

/// The recent memberships of the node that uses a storage.
#[derive(Default)]
pub(crate) struct Memberships(Mutex<History>);

impl Memberships {
    fn lock(&self) -> MutexGuard<'_, History> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Clears the history when a new node starts on the storage.
    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    /// Records a new membership of the node. See [`Storage::on_membership`].
    pub(crate) fn push(&self, membership: &Membership, cause: RangeInclusive<Index>) {
        let mut history = self.lock();
        if history.len() == KEPT {
            history.pop_front();
        }
        history.push_back((membership.clone(), cause));
    }

    /// The node's membership after the entry at `index`, if it is known.
    fn at(&self, index: Index) -> Option<ConfState> {
        let history = self.lock();
        let (membership, cause) =
            history.iter().rfind(|(_, cause)| cause.start().min(cause.end()) <= &index)?;
        (*cause.end() <= index).then(|| membership.to_conf_state())
    }

    /// Returns the membership for a snapshot at `index`, and a warning if it may be wrong.
    pub(crate) fn for_snapshot(
        &self,
        storage: &GroupStorage,
        index: Index,
    ) -> Result<(ConfState, Option<String>), StorageError> {
        let (_, stored) = storage.initial_state()?;
        let (logged, warning) =
            storage.snapshot_members(&stored, storage.membership_index()?, index)?;
        let Some(warning) = warning else { return Ok((stored, None)) };
        let of_node = self.at(index);
        if matches!(warning, Event::SnapshotMembershipTooNew { .. }) {
            return Ok(of_node.map_or_else(|| (stored, Some(warning.to_string())), |it| (it, None)));
        }
        let members = of_node.unwrap_or(stored);
        let warning = (!members.is_equivalent(&logged)).then(|| {
            format!(
                "the snapshot at index {index} leaves out membership changes in the log: unless \
                 the application vetoed them, pass the membership with the snapshot"
            )
        });
        Ok((members, warning))
    }
}
