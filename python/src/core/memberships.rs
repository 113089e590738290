//! Chooses the membership of a durable snapshot when the caller passes no `conf_state`.
//!
//! The log is not a reliable source, because it also holds membership changes that the application
//! vetoed (chose not to apply). So the storage keeps an in-memory history of the memberships that
//! the node really used. The snapshot gets the one that was in effect at the snapshot's index. If
//! the history cannot tell, the snapshot gets the membership that is saved on disk. The log serves
//! only as a cross-check: a warning is logged if its changes give another membership.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};

use raftcore::{ConfState, Event, Index, Membership, Storage, StorageError};
use raftcore_log::GroupStorage;

/// How many recent memberships are remembered. A few are enough, because snapshots are usually
/// taken at the last applied entry.
const KEPT: usize = 16;

/// A node's recent memberships, oldest first. Each is paired with a range of log indexes. The entry
/// that produced the membership lies somewhere in that range.
type History = VecDeque<(Membership, RangeInclusive<Index>)>;

/// A history of a node's recent memberships, kept by the node's storage.
#[derive(Default)]
pub(crate) struct Memberships(Mutex<History>);

impl Memberships {
    fn lock(&self) -> MutexGuard<'_, History> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Forgets all recorded memberships. Called when a new node starts using the storage.
    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    /// Records a new membership of the node. The entry that produced it lies in the index range
    /// `cause`. See [`Storage::on_membership`].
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
                "the membership of the snapshot at index {index} leaves out membership changes \
                 that are in the log: unless the application vetoed those changes, pass the \
                 correct membership with the snapshot"
            )
        });
        Ok((members, warning))
    }
}
