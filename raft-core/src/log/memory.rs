//! The in-memory storage. Most applications use it, and fill it from their own durable log at
//! startup.

use std::ops::RangeInclusive;
use std::panic::{RefUnwindSafe, UnwindSafe};

use bytes::Bytes;

use crate::entry::Entries;
use crate::error::StorageError;
use crate::event::Event;
use crate::ids::{Index, Position, Term};
use crate::log::batches::Batches;
use crate::log::{Coverage, Storage};
use crate::membership::{Membership, changes_in};
use crate::ready::Ready;
use crate::state::{ConfState, HardState, Snapshot};
use crate::wire::prior_membership;

/// A [`Storage`] in memory. To survive a crash, an application also writes each [`Ready`] to its
/// own durable log, and refills a `MemoryStorage` from that log when it restarts.
///
/// ```
/// use raftcore::{ConfState, Config, MemoryStorage, Node};
///
/// // A single-member group that needs no bootstrap.
/// let storage = MemoryStorage::with_conf_state(ConfState::with_voters([1]));
/// let mut node = Node::new(&Config::new(1, 42), storage)?;
/// node.campaign()?;
/// while let Some(ready) = node.ready()? {
///     node.storage_mut().persist(&ready)?;
///     node.advance(ready)?;
/// }
/// assert_eq!(node.status().soft_state.leader, node.id().into());
/// # Ok::<(), raftcore::Error>(())
/// ```
#[derive(Clone, Debug)]
pub struct MemoryStorage {
    hard_state: HardState,
    rare: Box<Rare>,
    /// The term and index of the last compacted entry. The stored entries follow it.
    base: Position,
    entries: Batches,
}

/// Rarely used fields, boxed to keep `MemoryStorage` small.
#[derive(Clone, Debug)]
struct Rare {
    /// The latest snapshot. Until there is one, an empty snapshot that holds the initial
    /// membership.
    snapshot: Snapshot,
    /// The membership that a restarted node begins with, if it is newer than the snapshot's
    /// membership.
    conf_state: Option<Box<ConfState>>,
    coverage: Coverage,
    /// The membership from `set_conf_state`, kept for a restart after `create_snapshot` has
    /// replaced it with a snapshot's older membership. The `Index` is that of the last change that
    /// the kept membership may include. A snapshot at or beyond that index clears this field.
    replaced: Option<Box<(Index, ConfState)>>,
    /// A warning about a snapshot's membership, kept until the node fetches it with `take_warning`.
    unreported: Option<Box<Event>>,
}

// `Event` is not unwind safe because some variants hold a storage error. The warning event that
// `MemoryStorage` stores never holds one.
impl UnwindSafe for MemoryStorage {}
impl RefUnwindSafe for MemoryStorage {}

impl Default for MemoryStorage {
    fn default() -> Self {
        Self::with_conf_state(ConfState::default())
    }
}

impl MemoryStorage {
    /// Creates an empty storage, for a node that will be bootstrapped or that joins a group.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Creates a storage with this initial membership and no bootstrap entries.
    #[must_use]
    pub fn with_conf_state(conf_state: ConfState) -> Self {
        Self {
            hard_state: HardState::default(),
            rare: Box::new(Rare {
                snapshot: Snapshot { conf_state, ..Snapshot::default() },
                conf_state: None,
                coverage: Coverage::default(),
                replaced: None,
                unreported: None,
            }),
            base: Position::default(),
            entries: Batches::starting_at(Index(1)),
        }
    }

    /// Stores a Ready's snapshot, entries and hard state, in that order.
    ///
    /// # Errors
    /// Fails with the same errors as [`apply_snapshot`](Self::apply_snapshot) and
    /// [`append`](Self::append).
    #[inline]
    pub fn persist(&mut self, ready: &Ready) -> Result<(), StorageError> {
        self.persist_with(ready, ready.entries.clone())
    }

    #[inline(always)]
    fn persist_with(&mut self, ready: &Ready, entries: Entries) -> Result<(), StorageError> {
        if let Some(snapshot) = &ready.snapshot {
            self.apply_snapshot(Snapshot::clone(snapshot))?;
        }
        if !entries.is_empty() {
            self.append_own(entries)?;
        }
        if let Some(hard_state) = ready.hard_state {
            self.hard_state = hard_state;
        }
        Ok(())
    }

    /// Like `persist`, but moves the entries out of the Ready, for a program that no longer needs
    /// them.
    ///
    /// # Errors
    /// Fails with the same errors as [`persist`](Self::persist).
    #[inline]
    pub fn persist_taking(&mut self, ready: &mut Ready) -> Result<(), StorageError> {
        let entries = std::mem::take(&mut ready.entries);
        self.persist_with(ready, entries)
    }

    /// Stores the hard state.
    pub fn set_hard_state(&mut self, hard_state: HardState) {
        self.hard_state = hard_state;
    }

    /// Stores the membership that a restarted node begins with. This is for applications that
    /// persist the membership separately from their log. The current snapshot is not affected. As
    /// in etcd's raft, the next snapshot's membership takes the place of `conf_state`. But that
    /// snapshot may be older than `conf_state`, and the storage then keeps `conf_state` as a
    /// backup. A node starts from the backup if `Config::membership_index` is above the snapshot's
    /// index.
    ///
    /// This call also lets the storage recognise vetoed membership changes, provided that
    /// `conf_state` is the node's current membership. The node tells the storage about each change
    /// that it applies. A change counts as vetoed if it was committed before this call, but the
    /// node never applies it. [`create_snapshot`](Self::create_snapshot) leaves vetoed changes out
    /// of the snapshot's membership.
    pub fn set_conf_state(&mut self, conf_state: ConfState) {
        self.rare.coverage.on_set(&conf_state, self.hard_state, self.entries.end().prev());
        self.rare.replaced = None;
        if self.rare.snapshot.is_empty() {
            self.rare.snapshot.conf_state = conf_state;
        } else {
            self.rare.conf_state = Some(Box::new(conf_state));
        }
    }

    /// Appends consecutive entries, replacing any stored entries from their first index on. Entries
    /// that are already compacted are skipped.
    ///
    /// # Errors
    /// [`StorageError::Gap`] if the entries are not consecutive or would leave a gap in the log.
    /// The storage is then unchanged.
    pub fn append(&mut self, entries: &Entries) -> Result<(), StorageError> {
        self.check_ends(entries)?;
        // Check that the indexes are consecutive. A Ready's entries always are, so `persist` skips
        // this per-entry check.
        let pairs = entries.iter().zip(entries.iter().skip(1));
        let mut pairs = pairs.map(|(before, entry)| (before.index.next(), entry.index));
        if let Some((expected, got)) = pairs.find(|(expected, got)| expected != got) {
            return Err(StorageError::Gap { expected, got });
        }
        self.append_own(entries.clone())
    }

    /// Checks that the entries connect to the log and that their index range matches their count.
    /// Returns the first and last index.
    #[inline(always)]
    fn check_ends(&self, entries: &Entries) -> Result<Option<(Index, Index)>, StorageError> {
        let Some((first, last)) = entries.first().zip(entries.last()) else { return Ok(None) };
        let (first, last, end) = (first.index, last.index, self.entries.end());
        if first > end {
            return Err(StorageError::Gap { expected: end, got: first });
        }
        let expected = first.plus(entries.len() as u64).prev();
        if last != expected {
            return Err(StorageError::Gap { expected, got: last });
        }
        Ok(Some((first, last)))
    }

    #[inline(always)]
    fn append_own(&mut self, entries: Entries) -> Result<(), StorageError> {
        let Some((first, last)) = self.check_ends(&entries)? else { return Ok(()) };
        if first == self.entries.end() {
            self.entries.push(entries);
            return Ok(());
        }
        if last <= self.base.index {
            // All of the entries are already compacted, so nothing is replaced.
            return Ok(());
        }
        let first_kept = first.max(self.base.index.next());
        self.entries.truncate_from(first_kept);
        self.rare.coverage.end_before(first_kept);
        self.entries.push(entries.part(first_kept.since(first) as usize, usize::MAX));
        Ok(())
    }

    /// Replaces the whole log with a snapshot.
    ///
    /// # Errors
    /// [`StorageError::SnapshotOutOfDate`] if the snapshot is empty or not newer than the stored
    /// one.
    pub fn apply_snapshot(&mut self, snapshot: Snapshot) -> Result<(), StorageError> {
        if snapshot.index() <= self.rare.snapshot.index() {
            return Err(StorageError::SnapshotOutOfDate);
        }
        self.base = snapshot.position;
        self.entries = Batches::starting_at(snapshot.index().next());
        self.rare.snapshot = snapshot;
        self.rare.coverage.forget_stored();
        self.rare.conf_state = None;
        self.rare.replaced = None;
        Ok(())
    }

    /// Stores the application's state at `index` as the snapshot for lagging members, and returns
    /// the snapshot. The log keeps its entries: see [`compact`](Self::compact). `conf_state` is the
    /// membership at `index`. Pass `None` to let the storage derive that membership. The storage
    /// then replays the log's later changes, up to `index`, on the stored membership. The log does
    /// not show vetoes, so the replay can wrongly include a vetoed change. An application that
    /// vetoes must pass `conf_state`, or call [`set_conf_state`](Self::set_conf_state) after each
    /// change. Because of this risk, the storage warns whenever the replay alters the membership.
    /// It also warns if the stored membership may be newer than `index`. The node's observer gets
    /// the warning at the next tick.
    ///
    /// # Errors
    /// [`StorageError::SnapshotOutOfDate`] if `index` is not after the stored snapshot,
    /// [`StorageError::Unavailable`] if the log has no such entry.
    pub fn create_snapshot(
        &mut self,
        index: Index,
        conf_state: Option<ConfState>,
        data: impl Into<Bytes>,
    ) -> Result<Snapshot, StorageError> {
        if index <= self.rare.snapshot.index() {
            return Err(StorageError::SnapshotOutOfDate);
        }
        let position = Position { term: self.term(index)?, index };
        let (_, stored) = self.initial_state()?;
        let is_given = conf_state.is_some();
        let conf_state = conf_state.map_or_else(|| self.conf_state_at(&stored, index), Ok)?;
        let later = self.later_change(index);
        if !is_given
            && let Some(warning) = Event::of_snapshot_members(index, &stored, &conf_state, later)
        {
            self.rare.unreported = Some(Box::new(warning));
        }
        self.rare.replaced.take_if(|replaced| replaced.0 <= index);
        if !conf_state.is_equivalent(&stored) {
            self.rare.coverage.forget_stored();
            if let Some(later) = later {
                self.rare.replaced = Some(Box::new((later, stored)));
            }
        }
        self.rare.conf_state = None;
        self.rare.snapshot = Snapshot { position, conf_state, data: data.into() };
        Ok(Snapshot::clone(&self.rare.snapshot))
    }

    /// Returns the index of the last membership change after `index` that the stored membership may
    /// already include. Returns `None` if there is no such change.
    fn later_change(&self, index: Index) -> Option<Index> {
        let last = self.rare.coverage.last_change()?.min(self.entries.end().prev());
        let mut later = (index.0..last.0).rev().filter_map(|it| self.entries.get(Index(it).next()));
        later.find(|entry| entry.is_conf_change()).map(|entry| entry.index)
    }

    /// The membership after the entry at `index`.
    fn conf_state_at(&self, stored: &ConfState, index: Index) -> Result<ConfState, StorageError> {
        let covered = self.rare.coverage.for_snapshot(index).unwrap_or_default();
        let from = self.rare.snapshot.index().max(self.base.index).max(covered).next();
        // Return the stored membership if there are no entries to replay. Do the same on a joining
        // node that stores no voters and did not yet know all members at `index`. That node's log
        // may omit the initial members, so a replay would give an incomplete membership.
        if index < from || (stored.voters.is_empty() && self.rare.coverage.is_unknown_at(index)) {
            return Ok(stored.clone());
        }
        let entries = self.entries(from, index.next(), u64::MAX)?;
        let has_prior = entries.iter().any(|entry| prior_membership::read(entry).is_some());
        // If the stored membership is invalid, return it unchanged. It is rejected later, when a
        // node starts from it.
        Ok(match Membership::from_conf_state(stored) {
            Ok(members) if has_prior || !members.reflects(&changes_in(entries.iter())) => {
                entries.iter().fold(members, Membership::after_entry).to_conf_state()
            }
            _ => stored.clone(),
        })
    }

    /// Drops the entries up to and including `index`. Never drop an entry that is not applied. Keep
    /// some applied entries, so that slightly lagging members need no snapshot.
    ///
    /// # Errors
    /// [`StorageError::Compacted`] if the entries are already compacted,
    /// [`StorageError::Unavailable`] if the log has no such entry. The storage is then unchanged.
    pub fn compact(&mut self, index: Index) -> Result<(), StorageError> {
        if index <= self.base.index {
            return Err(StorageError::Compacted);
        }
        self.base = Position { term: self.term(index)?, index };
        self.entries.drop_before(index.next());
        Ok(())
    }

    /// The stored hard state.
    #[must_use]
    pub const fn hard_state(&self) -> HardState {
        self.hard_state
    }
}

impl Storage for MemoryStorage {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        let conf_state = self.rare.conf_state.as_deref().unwrap_or(&self.rare.snapshot.conf_state);
        Ok((self.hard_state, conf_state.clone()))
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        let is_known = self.rare.conf_state.is_none() && !self.rare.snapshot.is_empty();
        Ok(is_known.then_some(self.rare.snapshot.index()))
    }

    fn before_start(&mut self, membership_index: Index) {
        let is_later = membership_index > self.rare.snapshot.index();
        if let Some(replaced) = self.rare.replaced.take_if(|_| is_later) {
            self.rare.conf_state = Some(Box::new(replaced.1));
        }
    }

    fn on_start(&mut self, membership_index: Index) {
        self.rare.coverage.on_start(membership_index);
    }

    fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        self.rare.coverage.on_membership(membership, cause);
    }

    fn take_warning(&mut self) -> Option<Event> {
        self.rare.unreported.take().map(|warning| *warning)
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        if low <= self.base.index {
            return Err(StorageError::Compacted);
        }
        if high > self.entries.end() {
            return Err(StorageError::Unavailable);
        }
        Ok(self.entries.slice(low, high, max_bytes))
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        if index == self.base.index {
            return Ok(self.base.term);
        }
        if index < self.base.index {
            return Err(StorageError::Compacted);
        }
        self.entries.get(index).map(|entry| entry.term).ok_or(StorageError::Unavailable)
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        Ok(self.base.index.next())
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        Ok(self.entries.end().prev())
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        Ok(Snapshot::clone(&self.rare.snapshot))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::entry::Entry;

    fn entries(term: u64, range: RangeInclusive<u64>) -> Entries {
        range.map(|i| Entry { term: Term(term), index: Index(i), ..Entry::default() }).collect()
    }

    fn log(storage: &MemoryStorage) -> Vec<(u64, u64)> {
        let first = storage.first_index().unwrap();
        let last = storage.last_index().unwrap();
        storage
            .entries(first, last.next(), u64::MAX)
            .unwrap()
            .iter()
            .map(|e| (e.term.0, e.index.0))
            .collect()
    }

    fn filled() -> MemoryStorage {
        let mut storage = MemoryStorage::new();
        storage.append(&entries(1, 1..=3)).unwrap();
        storage.append(&entries(2, 4..=6)).unwrap();
        storage
    }

    #[test]
    fn append_overwrites_entries_from_its_first_index() {
        let mut storage = filled();
        storage.append(&entries(3, 3..=4)).unwrap();
        assert_eq!(log(&storage), [(1, 1), (1, 2), (3, 3), (3, 4)]);
        let gap = storage.append(&entries(3, 6..=7));
        assert_eq!(gap, Err(StorageError::Gap { expected: Index(5), got: Index(6) }));
        assert_eq!(log(&storage).len(), 4);
    }

    #[test]
    fn append_rejects_non_consecutive_entries() {
        let mut storage = filled();
        let list = [5, 6, 8, 8, 9].map(|i| Entry { index: Index(i), ..Entry::default() });
        let gap = storage.append(&list.into_iter().collect());
        assert_eq!(gap, Err(StorageError::Gap { expected: Index(7), got: Index(8) }));
        assert_eq!(log(&storage), log(&filled()));
    }

    #[test]
    fn compaction_keeps_the_term_of_the_last_dropped_entry() {
        let mut storage = filled();
        storage.compact(Index(4)).unwrap();
        assert_eq!(log(&storage), [(2, 5), (2, 6)]);
        assert_eq!(storage.term(Index(4)), Ok(Term(2)));
        assert_eq!(storage.term(Index(3)), Err(StorageError::Compacted));
        assert_eq!(storage.entries(Index(4), Index(6), 1), Err(StorageError::Compacted));
        assert_eq!(storage.compact(Index(4)), Err(StorageError::Compacted));
        assert_eq!(storage.compact(Index(7)), Err(StorageError::Unavailable));
        storage.compact(Index(6)).unwrap();
        assert_eq!((storage.first_index(), storage.last_index()), (Ok(Index(7)), Ok(Index(6))));
        // Entries that are already compacted are skipped.
        storage.append(&entries(2, 5..=8)).unwrap();
        assert_eq!(log(&storage), [(2, 7), (2, 8)]);
    }

    #[test]
    fn append_of_already_compacted_entries_changes_nothing() {
        for first in 1..=4 {
            for last in first..=4 {
                let mut storage = filled();
                storage.compact(Index(4)).unwrap();
                storage.append(&entries(1, first..=last)).unwrap();
                assert_eq!(log(&storage), [(2, 5), (2, 6)], "after appending {first}..={last}");
            }
        }
    }

    #[test]
    fn empty_snapshot_holds_the_initial_membership() {
        let members = ConfState { voters: vec![1, 2], ..ConfState::default() };
        let storage = MemoryStorage::with_conf_state(members.clone());
        let expected = Snapshot { conf_state: members, ..Snapshot::default() };
        assert_eq!(storage.snapshot(), Ok(expected));
    }

    #[test]
    fn set_conf_state_on_an_empty_storage_sets_the_membership_of_its_snapshots() {
        let members = ConfState::with_voters([1, 2]);
        let mut storage = MemoryStorage::new();
        storage.set_conf_state(members.clone());
        assert_eq!(storage.snapshot().unwrap().conf_state, members);
        storage.append(&entries(1, 1..=1)).unwrap();
        assert_eq!(storage.create_snapshot(Index(1), None, "").unwrap().conf_state, members);
    }

    #[test]
    fn a_snapshot_replaces_the_log_only_when_it_is_newer() {
        let mut storage = filled();
        let made = storage.create_snapshot(Index(5), None, "five").unwrap();
        assert_eq!(made.position, Position { term: Term(2), index: Index(5) });
        assert_eq!(log(&storage).len(), 6);
        assert_eq!(storage.apply_snapshot(made), Err(StorageError::SnapshotOutOfDate));
        let nothing = MemoryStorage::new().apply_snapshot(Snapshot::default());
        assert_eq!(nothing, Err(StorageError::SnapshotOutOfDate));
        let newer = Snapshot {
            position: Position { term: Term(7), index: Index(9) },
            ..Snapshot::default()
        };
        storage.apply_snapshot(newer).unwrap();
        assert!(log(&storage).is_empty());
        assert_eq!(storage.term(Index(9)), Ok(Term(7)));
        storage.append(&entries(7, 10..=10)).unwrap();
        assert_eq!(log(&storage), [(7, 10)]);
    }

    #[test]
    fn size_limit_applies_across_batches() {
        let storage = filled();
        let one = entries(1, 1..=1).encoded_bytes();
        let read = storage.entries(Index(2), Index(7), 3 * one).unwrap();
        assert_eq!(read.len(), 3);
        assert_eq!(storage.entries(Index(2), Index(8), 1), Err(StorageError::Unavailable));
    }
}
