//! A group in a folder, as nodes and the calls on storages use it.

use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::{Arc, Weak};

use parking_lot::Mutex;
use raftcore::{
    ConfState, Coverage, Entries, Event, HardState, Index, Ready, Snapshot, Storage, StorageError,
    Term,
};
use raftcore_log::{Error, Folder, GroupStorage, Options};

use crate::abi::failure::Failure;
use crate::storage::log_lines::{Journal, Sink};

/// An open folder, shared by its handles and by the storages of its groups.
pub(crate) struct OpenFolder {
    pub(crate) folder: Folder,
    /// Whether a node uses a group, as long as there is a storage of it.
    in_use: Mutex<BTreeMap<u64, Weak<AtomicBool>>>,
    /// At this length `in_use` drops its dead flags, so that opening many groups takes linear time.
    prune_at: AtomicUsize,
    /// Lines are handed over when the folder's locks are released.
    journal: Journal,
}

impl OpenFolder {
    /// Opens a folder. If that fails, the finalizer of `sink` is not called.
    pub(crate) fn open(
        path: &Path,
        mut options: Options,
        mut sink: Option<Sink>,
    ) -> Result<Arc<Self>, Failure> {
        let mut journal = Journal::default();
        if sink.is_some() {
            options.log = Some(journal.line_writer());
        }
        let finalizer = sink.as_mut().and_then(|sink| sink.finalizer.take());
        let folder = Folder::open(path, &options);
        if let (Ok(_), Some(sink)) = (&folder, &mut sink) {
            sink.finalizer = finalizer;
        }
        drop(journal.set(sink));
        drop(journal.take());
        Ok(Self::new(folder?, journal))
    }

    pub(crate) fn new(folder: Folder, journal: Journal) -> Arc<Self> {
        Arc::new(Self { folder, in_use: Mutex::default(), prune_at: AtomicUsize::new(0), journal })
    }

    /// Makes everything that was written durable.
    pub(crate) fn sync(&self) -> Result<(), Error> {
        let result = self.folder.sync();
        self.tell();
        result
    }

    /// Hands over the lines that the folder has written.
    fn tell(&self) {
        drop(self.journal.take());
    }

    /// The storage of a group, for the handles and the node that use it.
    pub(crate) fn group_log(self: &Arc<Self>, storage: GroupStorage) -> GroupLog {
        let mut all = self.in_use.lock();
        let in_use = all.get(&storage.id()).and_then(Weak::upgrade).unwrap_or_else(|| {
            let flag = Arc::default();
            if all.len() >= self.prune_at.load(Ordering::Relaxed) {
                all.retain(|_, flag| flag.strong_count() > 0);
                self.prune_at.store(2 * all.len(), Ordering::Relaxed);
            }
            all.insert(storage.id(), Arc::downgrade(&flag));
            flag
        });
        drop(all);
        GroupLog {
            unblocked: storage.clone().with_blocking_reads(false),
            storage: storage.with_blocking_reads(true),
            given_members: Mutex::default(),
            coverage: Mutex::default(),
            waits: AtomicBool::new(true),
            must_wait: AtomicBool::new(false),
            has_missed: AtomicBool::new(false),
            in_use,
            folder: Arc::clone(self),
        }
    }

    /// Whether a node uses the group.
    pub(crate) fn is_in_use(&self, group: u64) -> bool {
        let flag = self.in_use.lock().get(&group).and_then(Weak::upgrade);
        flag.is_some_and(|flag| flag.load(Ordering::Acquire))
    }
}

impl Drop for OpenFolder {
    /// A program that ends as it should leaves nothing behind that is only in memory.
    fn drop(&mut self) {
        // What must be durable was synced before; of the rest nothing is said to be.
        let _ = self.sync();
    }
}

/// The log of a group in a folder.
///
/// What a node reads to make a Ready, or as a leader to send it, may be large, and only on disk.
/// The node is locked then, so it does not wait: it goes without, and the disk is read when it is
/// unlocked. Only a node that does not lead looks for membership changes, and it waits for those.
pub(crate) struct GroupLog {
    pub(crate) storage: GroupStorage,
    /// The same, which does not wait for the disk.
    unblocked: GroupStorage,
    /// The membership that the next node is to begin with, if the program keeps it.
    given_members: Mutex<Option<ConfState>>,
    /// Which entries that membership covers.
    pub(crate) coverage: Mutex<Coverage>,
    /// Whether the node waits for the disk in the present call.
    waits: AtomicBool,
    /// Whether it does all the same, because the disk could not be read for it.
    must_wait: AtomicBool,
    /// Whether the node went without something.
    has_missed: AtomicBool,
    pub(crate) folder: Arc<OpenFolder>,
    /// The same for all storages of the group.
    pub(crate) in_use: Arc<AtomicBool>,
}

impl GroupLog {
    /// The node makes a Ready from now on.
    pub(crate) fn stop_waiting(&self) {
        self.waits.store(false, Ordering::Relaxed);
    }

    /// A call of the node ends, and it leads from now on or not.
    pub(crate) fn end_call(&self, is_leader: bool) {
        self.waits.store(!is_leader, Ordering::Relaxed);
        self.must_wait.store(false, Ordering::Relaxed);
    }

    /// Whether the node has gone without something that was not read yet.
    pub(crate) fn has_missed(&self) -> bool {
        self.has_missed.load(Ordering::Relaxed)
    }

    /// Reads what the node went without. Whether there was something.
    pub(crate) fn fetch_missed(&self) -> bool {
        if !self.has_missed() {
            return false;
        }
        self.has_missed.store(false, Ordering::Relaxed);
        if self.storage.fetch().is_err() {
            // The node reads it again itself, and knows what the error means to it: it goes on
            // without a member that is behind, but not without its own entries.
            self.must_wait.store(true, Ordering::Relaxed);
        }
        true
    }

    /// Reads as the node may at the moment.
    fn read<T>(
        &self,
        act: impl FnOnce(&GroupStorage) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        if self.waits.load(Ordering::Relaxed) || self.must_wait.load(Ordering::Relaxed) {
            return act(&self.storage);
        }
        let result = act(&self.unblocked);
        if let Err(
            StorageError::TemporarilyUnavailable | StorageError::SnapshotTemporarilyUnavailable,
        ) = &result
        {
            self.has_missed.store(true, Ordering::Relaxed);
        }
        result
    }

    /// Sets the membership that the next node begins with. It is not stored.
    pub(crate) fn set_conf_state(&self, conf_state: ConfState) -> Result<(), StorageError> {
        let (hard_state, _) = self.storage.initial_state()?;
        let last = self.storage.last_index()?;
        let mut given = self.given_members.lock();
        self.coverage.lock().on_set(&conf_state, hard_state, last);
        *given = Some(conf_state);
        Ok(())
    }

    /// The membership after `index` that follows from the newest one that is stored or given and
    /// from the log, and a warning if it may be wrong.
    pub(crate) fn members_at(&self, index: Index) -> Result<(ConfState, Option<Event>), Failure> {
        let stored = (self.storage.initial_state()?.1, self.storage.membership_index()?);
        let given = self.given_members.lock().clone().zip(self.coverage.lock().for_snapshot(index));
        let given = given.filter(|(_, covered)| *covered >= stored.1);
        let (known, counted) = given.unwrap_or(stored);
        Ok(self.storage.snapshot_members(&known, counted, index)?)
    }

    /// Writes what a Ready says, and returns when it is durable.
    pub(crate) fn store(&self, mut ready: Ready) -> Result<(), Error> {
        ready.must_sync = true;
        let result = self.storage.persist(&ready);
        self.folder.tell();
        result
    }
}

impl Storage for GroupLog {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        let (hard_state, stored) = self.storage.initial_state()?;
        Ok((hard_state, self.given_members.lock().clone().unwrap_or(stored)))
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        if self.given_members.lock().is_some() {
            return Ok(None);
        }
        Storage::membership_index(&self.storage)
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        self.read(|storage| storage.entries(low, high, max_bytes))
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        self.storage.term(index)
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        self.storage.first_index()
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        self.storage.last_index()
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        self.read(Storage::snapshot)
    }
}
