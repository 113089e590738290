//! The log of one group in a folder, as nodes and storage calls use it.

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
    /// For each group with an open storage, a flag that is set while a node uses the group.
    in_use: Mutex<BTreeMap<u64, Weak<AtomicBool>>>,
    /// When `in_use` reaches this length, its dead flags are removed. This keeps opening many
    /// groups linear in time.
    prune_at: AtomicUsize,
    /// Queues log lines until the folder's locks are released.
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

    /// Delivers the folder's queued log lines.
    fn tell(&self) {
        drop(self.journal.take());
    }

    /// Wraps a group's storage for the handles and the node that use it.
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
    /// Syncs the buffered writes, so that a clean shutdown loses nothing.
    fn drop(&mut self) {
        // Ignore an error: all data that was reported as durable is already synced.
        let _ = self.sync();
    }
}

/// The log of a group in a folder.
///
/// Building a Ready or a leader's append may need many entries that are only on disk. The node is
/// locked then, so it skips them, and they are read after it is unlocked. Only a node that is not
/// the leader scans the log for membership changes, and it blocks for those reads.
pub(crate) struct GroupLog {
    pub(crate) storage: GroupStorage,
    /// A handle to the same storage whose reads never wait for the disk.
    unblocked: GroupStorage,
    /// The membership for the next node to start with, if the program stores it itself.
    given_members: Mutex<Option<ConfState>>,
    /// Which log entries the membership in `given_members` covers.
    pub(crate) coverage: Mutex<Coverage>,
    /// Whether reads may block on the disk during the current call.
    waits: AtomicBool,
    /// Forces blocking reads, because reading the skipped entries has failed.
    must_wait: AtomicBool,
    /// Whether the node has skipped reading log entries because they are only on disk.
    has_missed: AtomicBool,
    pub(crate) folder: Arc<OpenFolder>,
    /// Whether a node uses the group. All storages of the group share this flag.
    pub(crate) in_use: Arc<AtomicBool>,
}

impl GroupLog {
    /// Switches to non-blocking reads, because the node is about to build a Ready.
    pub(crate) fn stop_waiting(&self) {
        self.waits.store(false, Ordering::Relaxed);
    }

    /// Sets the read mode at the end of a node's call: only a leader's reads are non-blocking.
    pub(crate) fn end_call(&self, is_leader: bool) {
        self.waits.store(!is_leader, Ordering::Relaxed);
        self.must_wait.store(false, Ordering::Relaxed);
    }

    /// Whether the node has skipped log entries on disk that have not been read since.
    pub(crate) fn has_missed(&self) -> bool {
        self.has_missed.load(Ordering::Relaxed)
    }

    /// Reads from disk the log entries that the node has skipped. Returns whether there were any.
    pub(crate) fn fetch_missed(&self) -> bool {
        if !self.has_missed() {
            return false;
        }
        self.has_missed.store(false, Ordering::Relaxed);
        if self.storage.fetch().is_err() {
            // Let the node repeat the read and handle the error: it can skip a follower that is
            // behind, but it needs its own entries.
            self.must_wait.store(true, Ordering::Relaxed);
        }
        true
    }

    /// Reads the log in the current mode: waiting for the disk, or not.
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

    /// Computes the membership after `index` from the newest stored or given membership and the
    /// log. Also returns a warning if the result may be wrong.
    pub(crate) fn members_at(&self, index: Index) -> Result<(ConfState, Option<Event>), Failure> {
        let stored = (self.storage.initial_state()?.1, self.storage.membership_index()?);
        let given = self.given_members.lock().clone().zip(self.coverage.lock().for_snapshot(index));
        let given = given.filter(|(_, covered)| *covered >= stored.1);
        let (known, counted) = given.unwrap_or(stored);
        Ok(self.storage.snapshot_members(&known, counted, index)?)
    }

    /// Writes the contents of a Ready, and returns when they are durable.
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
