//! The members of a snapshot in a folder that was given none.
//!
//! The log does not show which changes were vetoed, but the node knows. Where it cannot tell, the
//! snapshot gets the stored membership, with a warning.

use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::{Mutex, MutexGuard, PoisonError};

use raftcore::{ConfState, Event, Index, Membership, Storage, StorageError};
use raftcore_log::GroupStorage;

/// So many memberships are kept. Snapshots are usually of the last applied entry.
const KEPT: usize = 16;

/// Memberships, oldest first, each with the entries of which one has caused it.
type History = VecDeque<(Membership, RangeInclusive<Index>)>;

/// The last memberships of a storage's node.
#[derive(Default)]
pub(crate) struct Memberships(Mutex<History>);

impl Memberships {
    fn lock(&self) -> MutexGuard<'_, History> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Another node starts.
    pub(crate) fn clear(&self) {
        self.lock().clear();
    }

    /// See [`Storage::on_membership`].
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

    /// The members of a snapshot at `index`, and a warning if they may be wrong.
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
