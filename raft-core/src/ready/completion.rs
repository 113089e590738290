//! Updates the node when entries become durable or applied. Both `advance` and the responses of
//! storage threads use this module.

use crate::entry::Entries;
use crate::error::Error;
use crate::ids::{Index, Position, Term};
use crate::log::Storage;
use crate::ready::LocalKind;
use crate::role::{Raft, Role};

impl<S: Storage> Raft<S> {
    /// Handles a storage thread's response.
    pub(crate) fn on_local(&mut self, kind: LocalKind) -> Result<(), Error> {
        match kind {
            LocalKind::Own(message) => return self.step_own(message),
            LocalKind::Appended { term, last, snapshot } => {
                if let Some(last) = last {
                    self.on_written(term, last);
                }
                if let Some(snapshot) = snapshot {
                    self.on_snapshot_written(snapshot.index());
                }
            }
            LocalKind::Applied { entries } => {
                let last = entries.last().map_or(Index::ZERO, |entry| entry.index);
                let bytes = self.core.log.applying_bytes_of(&entries);
                self.on_applied(last, bytes, self.uncommitted_bytes_of(&entries));
            }
        }
        Ok(())
    }

    /// Marks the log as durable up to `last`. `term` is the term in which the write was issued. If
    /// the term has changed since, the write is ignored, because its entries may have been
    /// overwritten.
    pub(crate) fn on_written(&mut self, term: Term, last: Position) {
        if term != self.core.term() {
            return;
        }
        self.core.log.stable_to(last);
        if !self.core.settings.async_storage_writes
            && let Role::Leader(leader) = &mut self.role
        {
            leader.on_own_written(&mut self.core, last.index);
        }
    }

    /// Marks the snapshot at this index as durable and applied. This is valid even if the term has
    /// changed since the write was issued, because a snapshot holds only committed state.
    #[cold]
    pub(crate) fn on_snapshot_written(&mut self, index: Index) {
        self.core.log.stable_snapshot_to(index);
        self.applied_to(index, 0);
    }

    /// Returns how many payload bytes of the `committed` entries are counted in the leader's
    /// `uncommitted_bytes`. Zero if this node is not the leader.
    pub(crate) fn uncommitted_bytes_of(&self, committed: &Entries) -> u64 {
        self.role.as_leader().map_or(0, |leader| leader.uncommitted_bytes_of(committed))
    }

    /// Marks the log as applied up to `index`. Subtracts the size of the applied entries from the
    /// count of unapplied bytes and, on a leader, from the count of uncommitted proposal bytes.
    pub(crate) fn on_applied(&mut self, index: Index, applying_bytes: u64, uncommitted_bytes: u64) {
        self.applied_to(index, applying_bytes);
        if let Role::Leader(leader) = &mut self.role {
            leader.reduce_uncommitted(uncommitted_bytes);
        }
    }
}
