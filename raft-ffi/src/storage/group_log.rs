//! One Raft group's on-disk log in a data folder. Nodes and the C storage functions both use it.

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
    /// The length of `in_use` at which that map is pruned, by removing the groups that have no open
    /// storage. Pruning on every open would make the time to open many groups quadratic.
    prune_at: AtomicUsize,
    /// Queues log lines until the folder's locks are released.
    journal: Journal,
}

impl OpenFolder {
    /// Opens a data folder, whose log messages go to `sink`. If opening fails, `sink` is dropped
    /// without a call to its finalizer.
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

    /// Passes the folder's queued log messages to the application's logging callback.
    fn tell(&self) {
        drop(self.journal.take());
    }

    /// Wraps a group's storage in a `GroupLog`, through which the C storage handles and the node
    /// access it.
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
/// The node avoids reading the disk while the node is locked. A Ready or an append message may need
/// entries that are only on disk. The node then leaves them out. `fetch_missed` loads them after
/// the node is unlocked, so that the node finds them on its next attempt. One read does wait for
/// the disk under the lock: the scan of the log for membership changes. A leader never runs that
/// scan.
pub(crate) struct GroupLog {
    pub(crate) storage: GroupStorage,
    /// A second handle to `storage`. A read through this handle fails rather than wait for the
    /// disk.
    unblocked: GroupStorage,
    /// The membership that the application has set, if it stores the membership itself. The next
    /// node that is created on this storage starts with this membership.
    given_members: Mutex<Option<ConfState>>,
    /// Tracks the range of log indexes at which the membership in `given_members` is the one in
    /// effect.
    pub(crate) coverage: Mutex<Coverage>,
    /// Whether reads may block on the disk during the current call.
    waits: AtomicBool,
    /// Forces reads to block on the disk. Set when the disk read in `fetch_missed` fails, so that
    /// the node repeats the read in blocking mode and handles the error itself.
    must_wait: AtomicBool,
    /// Whether one of the node's non-blocking reads has failed because the data was only on disk.
    has_missed: AtomicBool,
    pub(crate) folder: Arc<OpenFolder>,
    /// Whether a node uses the group. All storages of the group share this flag.
    pub(crate) in_use: Arc<AtomicBool>,
}

impl GroupLog {
    /// Switches to non-blocking reads. Called before the node builds a Ready, so that the node does
    /// not wait for the disk while it holds its lock.
    pub(crate) fn stop_waiting(&self) {
        self.waits.store(false, Ordering::Relaxed);
    }

    /// Decides, at the end of each call on the node, whether later log reads may block on disk. On
    /// a leader, a read that needs the disk fails, and `fetch_missed` loads the entries later.
    /// Other roles may have to scan the log for membership changes, which needs blocking reads.
    pub(crate) fn end_call(&self, is_leader: bool) {
        self.waits.store(!is_leader, Ordering::Relaxed);
        self.must_wait.store(false, Ordering::Relaxed);
    }

    /// Whether the node needs log entries that are only on disk, and that `fetch_missed` has not
    /// read yet.
    pub(crate) fn has_missed(&self) -> bool {
        self.has_missed.load(Ordering::Relaxed)
    }

    /// Fetches from disk the log entries that the node's non-blocking reads did not find in memory.
    /// Returns whether there were any such entries.
    pub(crate) fn fetch_missed(&self) -> bool {
        if !self.has_missed() {
            return false;
        }
        self.has_missed.store(false, Ordering::Relaxed);
        if self.storage.fetch().is_err() {
            // The fetch failed, and only the node can tell how serious that is. So make the node
            // repeat the read in blocking mode, where it sees any error itself. The node can
            // continue without entries for a lagging follower, but not without entries that it must
            // apply.
            self.must_wait.store(true, Ordering::Relaxed);
        }
        true
    }

    /// Runs the read `act` on the log. If blocking reads are not allowed at the moment, a read that
    /// needs the disk fails and sets `has_missed`.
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

    /// Sets the membership that the next node on this storage starts with. The membership is not
    /// written to disk.
    pub(crate) fn set_conf_state(&self, conf_state: ConfState) -> Result<(), StorageError> {
        let (hard_state, _) = self.storage.initial_state()?;
        let last = self.storage.last_index()?;
        let mut given = self.given_members.lock();
        self.coverage.lock().on_set(&conf_state, hard_state, last);
        *given = Some(conf_state);
        Ok(())
    }

    /// Computes the membership after the entry at `index`. Starts from the newer of the stored
    /// membership and `given_members`, and applies the later changes in the log. Also returns a
    /// warning if the result may be wrong.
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
