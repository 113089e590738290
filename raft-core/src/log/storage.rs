//! The trait through which the core reads the application's log.

use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;

use crate::entry::Entries;
use crate::error::StorageError;
use crate::event::Event;
use crate::ids::{Index, Term};
use crate::membership::Membership;
use crate::state::{ConfState, HardState, Snapshot};

/// Read access to the stored part of a node's log. The node never writes to the storage: the
/// application does, as each [`Ready`](crate::Ready) instructs.
///
/// Implementations return only durable data. Between two calls, results may change for only two
/// reasons: the application appended a Ready's entries, or it compacted the log, which raises the
/// first index. The node never panics if a call fails or if results contradict each other. It
/// either returns an error and stays unchanged, or does not send the message for which it needed
/// the data.
///
/// [`MemoryStorage`](crate::MemoryStorage) suits most applications. They fill it from their own
/// durable log at startup, and then append new entries to both that log and the `MemoryStorage`.
pub trait Storage {
    /// The hard state and the membership that were stored last; both empty in a new storage.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError>;

    /// The log index at which the membership returned by [`initial_state`](Self::initial_state) is
    /// valid, if the storage knows it. This is the index of the snapshot that the membership comes
    /// from. The default returns `None`.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        Ok(None)
    }

    /// Tells the storage which membership a starting node expects, in case the storage keeps more
    /// than one. The argument is `Config::membership_index`: the index of the last change that this
    /// membership covers. The node calls this only if that option is set, and before it reads
    /// [`initial_state`](Self::initial_state). The default does nothing.
    ///
    /// A storage that wraps a [`MemoryStorage`](crate::MemoryStorage) must forward `before_start`,
    /// `on_start`, `on_membership` and `take_warning` to it, so that restarts and snapshots get the
    /// right membership.
    fn before_start(&mut self, _membership_index: Index) {}

    /// Called when a node starts. The argument is the log index at which the membership from
    /// [`initial_state`](Self::initial_state) is in effect, as determined by the node. The default
    /// does nothing.
    fn on_start(&mut self, _membership_index: Index) {}

    /// Reports the node's new membership. The node calls this after it starts, applies a membership
    /// change or restores a snapshot. The entry that produced the membership lies in the index
    /// range `cause`. That range is empty if the node starts with the stored membership. The
    /// default does nothing.
    fn on_membership(&mut self, _membership: &Membership, _cause: RangeInclusive<Index>) {}

    /// Removes and returns a pending warning. A node with an observer calls this at each tick.
    fn take_warning(&mut self) -> Option<Event> {
        None
    }

    /// For the durable log, which also returns what it has only buffered: whether all Readies that
    /// it was given are durable, and have left it with `hard_state` if that is set.
    #[doc(hidden)]
    fn is_synced(&self, _hard_state: Option<HardState>) -> Result<bool, StorageError> {
        Ok(true)
    }

    /// For the durable log: returns a number that the starting node raises to the index of each
    /// entry that it returns for applying. The stored commit index can be far behind that.
    #[doc(hidden)]
    fn watch_applying(&self) -> Option<Arc<AtomicU64>> {
        None
    }

    /// The entries in `[low, high)`, limited to an encoded size of `max_bytes` but at least one
    /// entry.
    ///
    /// # Errors
    /// [`StorageError::Compacted`] when `low` is below the first index,
    /// [`StorageError::Unavailable`] when `high` is beyond the last index plus one. Return
    /// [`StorageError::TemporarilyUnavailable`] to avoid blocking on the disk: the node's call then
    /// fails with that error and changes nothing, and an append that needs the entries is retried
    /// later.
    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError>;

    /// The term of the entry at `index`, which is in `[first_index() - 1, last_index()]`. The
    /// storage must keep the term of the last compacted entry.
    ///
    /// # Errors
    /// Fails with the same errors as [`entries`](Self::entries).
    fn term(&self, index: Index) -> Result<Term, StorageError>;

    /// The index of the first entry that is not compacted, or the snapshot's index plus one if the
    /// log is empty.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn first_index(&self) -> Result<Index, StorageError>;

    /// The index of the last entry, or the snapshot's index if the log is empty.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn last_index(&self) -> Result<Index, StorageError>;

    /// The latest snapshot, for a member that needs compacted entries.
    ///
    /// # Errors
    /// [`StorageError::SnapshotTemporarilyUnavailable`] while the snapshot is being created: the
    /// node retries later.
    fn snapshot(&self) -> Result<Snapshot, StorageError>;
}
