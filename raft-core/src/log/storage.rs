//! What the core asks of a log that the application keeps.

use std::ops::RangeInclusive;

use crate::entry::Entries;
use crate::error::StorageError;
use crate::event::Event;
use crate::ids::{Index, Term};
use crate::membership::Membership;
use crate::state::{ConfState, HardState, Snapshot};

/// The stored part of a node's log, as the node reads it. The node never writes: the application
/// does, as [`Ready`](crate::Ready) tells it.
///
/// Implementations answer from what is durable. An answer may change between two calls only in
/// two ways: the application appended what a Ready asked for, or it compacted, so that the first
/// index grew. When a call fails, or answers contradict each other, the node returns an error
/// and stays as it was, or skips the message that it read for; it never panics.
///
/// [`MemoryStorage`](crate::MemoryStorage) serves most applications: they fill it from their own
/// log at start and append to both.
pub trait Storage {
    /// The hard state and the membership that were stored last; both empty in a new storage.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError>;

    /// Up to which index the membership of [`initial_state`](Self::initial_state) counts, if the
    /// storage knows: the index of the snapshot that it belongs to. The default does not know.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        Ok(None)
    }

    /// A node is about to read [`initial_state`](Self::initial_state), and the program says that
    /// the membership which it stored counts up to this index. The default does nothing.
    ///
    /// A storage that wraps a [`MemoryStorage`](crate::MemoryStorage) passes on this call and the
    /// next three, so that restarts and snapshots get the right members.
    fn before_start(&mut self, _membership_index: Index) {}

    /// A node starts, and has found that the membership of [`initial_state`](Self::initial_state)
    /// counts up to this index. The default does nothing.
    fn on_start(&mut self, _membership_index: Index) {}

    /// The node has this membership from now on: after its start, a change or a snapshot. It is the
    /// result of an entry in `cause`, which is empty if the node starts with the stored membership.
    /// The default does nothing.
    fn on_membership(&mut self, _membership: &Membership, _cause: RangeInclusive<Index>) {}

    /// Takes a warning for the node's observer. A node that has one asks at each tick.
    fn take_warning(&mut self) -> Option<Event> {
        None
    }

    /// The entries in `[low, high)`, cut off where their encoding exceeds `max_bytes`, but at
    /// least one.
    ///
    /// # Errors
    /// [`StorageError::Compacted`] when `low` is below the first index,
    /// [`StorageError::Unavailable`] when `high` is beyond the last index plus one,
    /// [`StorageError::TemporarilyUnavailable`] instead of waiting for a disk: the node's call
    /// fails with it and changes nothing, and an append that needs them is tried again later.
    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError>;

    /// The term of the entry at `index`, which lies in `[first_index() - 1, last_index()]`: the
    /// entry before the first index is the one that the snapshot ends with, and its term is kept.
    ///
    /// # Errors
    /// As for [`entries`](Self::entries).
    fn term(&self, index: Index) -> Result<Term, StorageError>;

    /// The index of the first entry that is still there; one more than the snapshot's index when
    /// there is none.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn first_index(&self) -> Result<Index, StorageError>;

    /// The index of the last entry; the snapshot's index when there is none.
    ///
    /// # Errors
    /// [`StorageError::Failed`] when the storage cannot be read.
    fn last_index(&self) -> Result<Index, StorageError>;

    /// The latest snapshot, to be sent to a member that is behind the log.
    ///
    /// # Errors
    /// [`StorageError::SnapshotTemporarilyUnavailable`] when it is being made: the node asks
    /// again later.
    fn snapshot(&self) -> Result<Snapshot, StorageError>;
}
