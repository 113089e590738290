//! One node's simulated disk: the data that the application wrote, and the part that survives a
//! crash.
//!
//! Each write is an atomic batch, as if it had a checksum: it survives a crash completely or not at
//! all, and never without the batches before it. Synced batches always survive.

use std::cell::Cell;
use std::collections::VecDeque;
use std::sync::Arc;

use raftcore::{
    ConfState, Entries, Entry, HardState, Index, MemoryStorage, Snapshot, Storage, StorageError,
    Term,
};

use crate::client::Machine;
use crate::durable_log::DurableLog;
use crate::random::Random;

/// One atomic write to the disk.
#[derive(Clone, Debug, Default)]
pub(crate) struct Batch {
    pub(crate) hard_state: Option<HardState>,
    pub(crate) snapshot: Option<Arc<Snapshot>>,
    pub(crate) entries: Entries,
}

/// The application's own state, if the application keeps it on disk.
#[derive(Clone, Debug)]
pub(crate) struct Saved {
    pub(crate) index: u64,
    pub(crate) machine: Machine,
    pub(crate) conf_state: ConfState,
}

/// A node's simulated disk.
#[derive(Clone, Default)]
pub(crate) struct Disk {
    /// All written data, synced or not. The node reads from it.
    view: MemoryStorage,
    /// The synced data, which survives a crash.
    durable: MemoryStorage,
    /// The batches that are written but not synced, oldest first.
    unsynced: VecDeque<Batch>,
    pub(crate) saved: Option<Saved>,
    /// The membership that a node starts with, if it differs from the snapshot's.
    conf_state: Option<ConfState>,
    /// Whether reads fail now.
    pub(crate) reads_fail: Cell<bool>,
    /// Whether a snapshot is being created, so that none is available for sending.
    pub(crate) snapshot_busy: Cell<bool>,
    pub(crate) full_until: u64,
    pub(crate) stalled_until: u64,
    /// If true, injects a storage bug: when the log's tail is overwritten by fewer entries, a crash
    /// brings the old tail back.
    pub(crate) keeps_tails: bool,
    tail: Vec<Entry>,
    /// `Some` if the node reads from a real `raftcore-log`. That log has the same contents as this
    /// simulated disk.
    pub(crate) log: Option<DurableLog>,
}

/// The data that a crash has lost.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Lost {
    pub(crate) batches: usize,
}

/// Prints no contents. A node's `Debug` output includes its disk, and printing the whole log would
/// be slow. Omitting the disk hides no effect of a call on the node, because such calls
/// never write to the disk.
impl std::fmt::Debug for Disk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Disk").finish_non_exhaustive()
    }
}

impl Disk {
    /// Returns the disk's whole contents as text. The `Debug` output omits the contents.
    pub(crate) fn content(&self) -> String {
        let Self { view, durable, unsynced, saved, conf_state, tail, .. } = self;
        format!("{view:?} {durable:?} {unsynced:?} {saved:?} {conf_state:?} {tail:?}")
    }

    /// Creates the disk for an initial member of a group that starts from `snapshot`.
    pub(crate) fn with_snapshot(snapshot: &Snapshot) -> Self {
        let mut disk = Self::default();
        // An empty disk accepts any snapshot, so this cannot fail.
        let _ = disk.view.apply_snapshot(snapshot.clone());
        let _ = disk.durable.apply_snapshot(snapshot.clone());
        disk
    }

    /// Creates the disk for a member of a group that starts with the membership `conf_state` and an
    /// empty log.
    pub(crate) fn with_conf_state(conf_state: ConfState) -> Self {
        let log = MemoryStorage::with_conf_state(conf_state);
        Self { view: log.clone(), durable: log, ..Self::default() }
    }

    /// A disk that contains this log, fully synced.
    pub(crate) fn with_log(log: &MemoryStorage) -> Self {
        Self { view: log.clone(), durable: log.clone(), ..Self::default() }
    }

    /// Writes a batch. The node can read it at once, but it does not survive a crash yet.
    pub(crate) fn write(&mut self, batch: Batch) -> Result<(), StorageError> {
        put(&mut self.view, &batch)?;
        if let Some(log) = &mut self.log {
            log.write(&batch)?;
        }
        self.unsynced.push_back(batch);
        Ok(())
    }

    /// Makes all written batches durable.
    pub(crate) fn sync(&mut self) -> Result<(), StorageError> {
        if let Some(log) = &self.log {
            log.sync()?;
        }
        while let Some(batch) = self.unsynced.pop_front() {
            self.harden(&batch)?;
        }
        Ok(())
    }

    /// Simulates a power loss. A random prefix of the unsynced writes survives.
    pub(crate) fn crash(&mut self, random: &mut Random) -> Result<Lost, StorageError> {
        let kept = random.below(self.unsynced.len() as u64 + 1) as usize;
        let kept = self.crash_log(kept)?;
        self.crash_keeping(kept)
    }

    /// Simulates a power loss in the `raftcore-log` instance that backs this disk, and returns how
    /// many unsynced batches survived. One sync writes all those batches together, so either all
    /// survive or none. If the disk is not backed by `raftcore-log`, returns `kept` unchanged.
    fn crash_log(&mut self, kept: usize) -> Result<usize, StorageError> {
        let Some(log) = &mut self.log else { return Ok(kept) };
        log.crash(kept > 0);
        if log.equals(&self.durable)? {
            return Ok(0);
        }
        let mut everything = self.durable.clone();
        self.unsynced.iter().try_for_each(|batch| put(&mut everything, batch))?;
        assert!(
            log.equals(&everything)?,
            "after a crash, the log holds neither just the synced data nor all written data"
        );
        Ok(self.unsynced.len())
    }

    /// Whether the disk has unsynced batches that a crash could lose.
    pub(crate) fn has_unsynced(&self) -> bool {
        !self.unsynced.is_empty()
    }

    /// Simulates a power loss. The `kept` oldest unsynced batches survive.
    pub(crate) fn crash_keeping(&mut self, kept: usize) -> Result<Lost, StorageError> {
        let written = self.unsynced.len();
        for batch in std::mem::take(&mut self.unsynced).into_iter().take(kept) {
            self.harden(&batch)?;
        }
        let end = self.durable_last();
        let tail = std::mem::take(&mut self.tail);
        let tail: Vec<_> = tail.into_iter().filter(|entry| entry.index.0 > end).collect();
        if tail.first().is_some_and(|entry| entry.index.0 == end + 1) {
            self.durable.append(&tail.into())?;
        }
        self.view = self.durable.clone();
        self.reads_fail.set(false);
        self.snapshot_busy.set(false);
        Ok(Lost { batches: written.saturating_sub(kept) })
    }

    /// Makes a batch durable.
    fn harden(&mut self, batch: &Batch) -> Result<(), StorageError> {
        if let Some(last) = batch.entries.last().filter(|_| self.keeps_tails) {
            let mut old: Vec<Entry> = self.durable_entries().iter().cloned().collect();
            old.append(&mut self.tail);
            old.retain(|entry| entry.index > last.index);
            self.tail = old;
        }
        put(&mut self.durable, batch)
    }

    /// Returns the state that the application restarts with: its saved state, or the snapshot's.
    pub(crate) fn recover(&mut self, keeps_state: bool) -> (u64, Machine, ConfState) {
        let snapshot = self.durable_snapshot();
        let (mut index, mut machine, mut conf_state) =
            (snapshot.index().0, Machine::decode(&snapshot.data), snapshot.conf_state);
        if let Some(saved) = self.saved.as_ref().filter(|s| keeps_state && s.index >= index) {
            (index, machine, conf_state) = (saved.index, saved.machine, saved.conf_state.clone());
        }
        self.conf_state = Some(conf_state.clone());
        (index, machine, conf_state)
    }

    /// Stores a snapshot of the application and drops the log up to `compact_to`.
    pub(crate) fn snapshot_and_compact(
        &mut self,
        index: u64,
        conf_state: &ConfState,
        machine: &Machine,
        compact_to: u64,
    ) -> Result<(), StorageError> {
        if self.log.is_some() {
            // When the real `raftcore-log` stores a snapshot, it also makes all pending batches
            // durable. Sync the simulated disk first, so that both have the same durable contents.
            self.sync()?;
        }
        for log in [&mut self.view, &mut self.durable] {
            log.create_snapshot(Index(index), Some(conf_state.clone()), machine.encode())?;
            match log.compact(Index(compact_to)) {
                Err(StorageError::Compacted) | Ok(()) => {}
                Err(error) => return Err(error),
            }
        }
        match &self.log {
            Some(log) => log.compact(&self.durable.snapshot()?, compact_to),
            None => Ok(()),
        }
    }

    pub(crate) fn durable_hard_state(&self) -> HardState {
        self.durable.hard_state()
    }

    /// The last index that survives a crash.
    pub(crate) fn durable_last(&self) -> u64 {
        self.durable.last_index().map_or(0, |index| index.0)
    }

    /// Returns what the synced log holds at `index`: an entry's term, a compacted entry, or
    /// nothing.
    pub(crate) fn durable_term(&self, index: u64) -> Durable {
        match self.durable.term(Index(index)) {
            Ok(term) => Durable::Entry(term.0),
            Err(StorageError::Compacted) => Durable::Compacted,
            Err(_) => Durable::Nothing,
        }
    }

    /// The index of the newest snapshot, synced or not.
    pub(crate) fn snapshot_index(&self) -> u64 {
        self.view.snapshot().map_or(0, |snapshot| snapshot.index().0)
    }

    pub(crate) fn durable_snapshot(&self) -> Snapshot {
        self.durable.snapshot().unwrap_or_default()
    }

    /// All entries that survive a crash.
    pub(crate) fn durable_entries(&self) -> Entries {
        let first = self.durable.first_index().unwrap_or_default();
        let last = self.durable.last_index().unwrap_or_default();
        if last < first {
            return Entries::new();
        }
        self.durable.entries(first, last.next(), u64::MAX).unwrap_or_default()
    }

    /// Erases the stored vote, as an injected bug.
    pub(crate) fn forget_vote(&mut self) {
        let mut hard_state = self.durable.hard_state();
        hard_state.vote = None;
        self.set_hard_state(hard_state);
    }

    /// Stores a hard state. All batches must be synced.
    fn set_hard_state(&mut self, hard_state: HardState) {
        self.durable.set_hard_state(hard_state);
        self.view.set_hard_state(hard_state);
        if let Some(log) = &mut self.log {
            let written = log.write(&Batch { hard_state: Some(hard_state), ..Batch::default() });
            assert_eq!(written.and_then(|()| log.sync()), Ok(()));
        }
    }

    /// Backs this simulated disk with a real `raftcore-log`. From now on, writes go to both, and
    /// the node reads its stored data from the real log.
    pub(crate) fn use_log(&mut self, seed: u64) {
        if self.log.is_none() {
            self.log = DurableLog::of(&self.durable, seed).ok();
            assert!(self.log.is_some(), "could not create a real log from the model's data");
        }
    }

    /// The storage that the node reads from.
    fn stored(&self) -> &dyn Storage {
        match &self.log {
            Some(log) => log.storage(),
            None => &self.view,
        }
    }

    fn readable(&self) -> Result<(), StorageError> {
        if self.reads_fail.get() {
            return Err(StorageError::failed("the simulated disk cannot be read"));
        }
        Ok(())
    }
}

/// The durable contents of the log at one index.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Durable {
    /// An entry of this term.
    Entry(u64),
    /// The entry was compacted.
    Compacted,
    Nothing,
}

fn put(log: &mut MemoryStorage, batch: &Batch) -> Result<(), StorageError> {
    if let Some(snapshot) = &batch.snapshot {
        match log.apply_snapshot(Snapshot::clone(snapshot)) {
            Ok(()) | Err(StorageError::SnapshotOutOfDate) => {}
            Err(error) => return Err(error),
        }
    }
    log.append(&batch.entries)?;
    if let Some(hard_state) = batch.hard_state {
        log.set_hard_state(hard_state);
    }
    Ok(())
}

impl Storage for Disk {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        self.readable()?;
        let (hard_state, conf_state) = self.stored().initial_state()?;
        Ok((hard_state, self.conf_state.clone().unwrap_or(conf_state)))
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        self.readable()?;
        self.stored().entries(low, high, max_bytes)
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        self.readable()?;
        self.stored().term(index)
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        self.readable()?;
        self.stored().first_index()
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        self.readable()?;
        self.stored().last_index()
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        self.readable()?;
        if self.snapshot_busy.get() {
            return Err(StorageError::SnapshotTemporarilyUnavailable);
        }
        self.stored().snapshot()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch(term: u64, index: u64) -> Batch {
        let entry = Entry { term: Term(term), index: Index(index), ..Entry::default() };
        let hard_state = HardState { term: Term(term), ..HardState::default() };
        Batch {
            hard_state: Some(hard_state),
            entries: Entries::from(vec![entry]),
            ..Batch::default()
        }
    }

    #[test]
    fn crash_loses_only_a_suffix_of_the_unsynced_batches() {
        let mut seen = [0; 4];
        for seed in 0..200 {
            let mut disk = Disk::default();
            disk.write(batch(1, 1)).unwrap();
            disk.sync().unwrap();
            for index in 2..=4 {
                disk.write(batch(1, index)).unwrap();
            }
            assert_eq!((disk.durable_last(), disk.last_index()), (1, Ok(Index(4))));
            disk.crash(&mut Random::new(seed)).unwrap();
            assert_eq!(disk.last_index(), Ok(Index(disk.durable_last())));
            seen[disk.durable_last() as usize - 1] += 1;
        }
        assert!(seen.iter().all(|count| *count > 20), "{seen:?}");
    }

    #[test]
    fn unreadable_disk_returns_an_error() {
        let disk = Disk::default();
        disk.reads_fail.set(true);
        assert!(disk.last_index().is_err() && disk.initial_state().is_err());
    }
}
