//! A node's storage as the core sees it: an in-memory log, the application's callbacks, or a
//! group's log in a data folder. The node and the application's storage handle share ownership of
//! the storage, and may be dropped in either order.

use std::cell::UnsafeCell;
use std::ops::{Deref, DerefMut, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard, ReentrantMutex};
use raftcore::{
    ConfState, Entries, Event, HardState, Index, Membership, MemoryStorage, Snapshot, Storage,
    StorageError, Term,
};
use raftcore_log::LogLine;

use crate::abi::failure::Failure;
use crate::abi::status::{
    RAFTCORE_ERR_NOT_DURABLE, RAFTCORE_ERR_NOT_MEMORY, RAFTCORE_ERR_STORAGE_IN_USE,
};
use crate::storage::callbacks::Callbacks;
use crate::storage::group_log::GroupLog;

/// A storage that may have several owners.
#[derive(Clone)]
pub(crate) struct Backend(Arc<Shared>);

struct Shared {
    kind: Kind,
    /// Whether a node uses the storage. A second node is refused, because two nodes would corrupt
    /// each other's log.
    in_use: Arc<AtomicBool>,
    /// Whether `raftcore_storage_set_shared` has allowed several nodes to use this storage at the
    /// same time.
    is_shared: AtomicBool,
    /// The receiver of warnings: the log function of the node that uses the storage.
    warnings: Mutex<Option<LogLine>>,
}

enum Kind {
    Memory(Memory),
    /// A storage implemented by C callbacks. The lock is held until a callback's result has been
    /// copied, so that no other thread calls a callback before then. The lock is re-entrant, so
    /// that a callback may read its own storage.
    Callbacks(ReentrantMutex<Callbacks>),
    /// A group's log in a data folder. It needs no lock here, because it does its own locking.
    Durable(GroupLog),
}

/// The in-memory log and its lock. A node that uses this log also uses this lock as its own. A call
/// on the node therefore locks only once, however often it reads the log.
struct Memory {
    lock: Arc<Mutex<()>>,
    log: UnsafeCell<MemoryStorage>,
}

// SAFETY: the log is accessed only with the lock held. `Backend::memory_log` takes the lock itself,
// and the caller of `Backend::held` guarantees that the lock is held.
unsafe impl Sync for Memory {}

impl Backend {
    pub(crate) fn memory(storage: MemoryStorage) -> Self {
        Self::new(Kind::Memory(Memory { lock: Arc::default(), log: UnsafeCell::new(storage) }))
    }

    pub(crate) fn callbacks(callbacks: Callbacks) -> Self {
        Self::new(Kind::Callbacks(ReentrantMutex::new(callbacks)))
    }

    pub(crate) fn durable(log: GroupLog) -> Self {
        let in_use = Arc::clone(&log.in_use);
        Self::with_flag(Kind::Durable(log), in_use)
    }

    fn new(kind: Kind) -> Self {
        Self::with_flag(kind, Arc::default())
    }

    fn with_flag(kind: Kind, in_use: Arc<AtomicBool>) -> Self {
        let (is_shared, warnings) = (AtomicBool::new(false), Mutex::default());
        Self(Arc::new(Shared { kind, in_use, is_shared, warnings }))
    }

    /// Returns the mutex that protects a node on this storage. A node on an in-memory log shares
    /// the log's mutex. On any other storage, each node gets a new mutex, so that one node's
    /// callback can call another node without a deadlock.
    pub(crate) fn lock_of_node(&self) -> Arc<Mutex<()>> {
        match &self.0.kind {
            Kind::Memory(memory) => Arc::clone(&memory.lock),
            Kind::Callbacks(_) | Kind::Durable(_) => Arc::default(),
        }
    }

    pub(crate) fn is_memory(&self) -> bool {
        matches!(self.0.kind, Kind::Memory(_))
    }

    /// Whether the storage never runs a C callback.
    pub(crate) fn is_silent(&self) -> bool {
        !matches!(self.0.kind, Kind::Callbacks(_))
    }

    /// Returns the group's log if the storage is in a folder.
    #[inline]
    pub(crate) fn group_log(&self) -> Option<&GroupLog> {
        match &self.0.kind {
            Kind::Durable(log) => Some(log),
            Kind::Memory(_) | Kind::Callbacks(_) => None,
        }
    }

    /// Returns the group's on-disk log, or an error if the storage is not in a data folder.
    pub(crate) fn needed_group_log(&self) -> Result<&GroupLog, Failure> {
        let text = "the storage is not in a folder: see raftcore_storage_open";
        self.group_log().ok_or_else(|| Failure::new(RAFTCORE_ERR_NOT_DURABLE, text))
    }

    /// Returns the handle through which a Raft node accesses this storage.
    ///
    /// # Safety
    /// The returned `Held` must be used only while the lock from `lock_of_node` is held.
    pub(crate) unsafe fn held(&self) -> Held {
        Held(self.clone())
    }

    /// Locks the memory log. Fails for other kinds of storage.
    pub(crate) fn memory_log(&self) -> Result<LockedLog<'_>, Failure> {
        match &self.0.kind {
            Kind::Memory(memory) => {
                let guard = memory.lock.lock();
                // SAFETY: the lock is held as long as the reference lives.
                Ok(LockedLog { log: unsafe { &mut *memory.log.get() }, _guard: guard })
            }
            Kind::Callbacks(_) | Kind::Durable(_) => Err(not_memory()),
        }
    }

    /// Runs `act` to read the storage. Used by API calls that access the storage directly, without
    /// a node.
    pub(crate) fn read<T>(
        &self,
        act: impl FnOnce(&dyn Storage) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        match &self.0.kind {
            Kind::Memory(memory) => {
                let _guard = memory.lock.lock();
                // SAFETY: the lock is held until this returns.
                act(unsafe { &*memory.log.get() })
            }
            Kind::Callbacks(table) => act(&*table.lock()),
            Kind::Durable(log) => act(&log.storage),
        }
    }

    /// Sets the receiver of warnings.
    pub(crate) fn set_warnings(&self, warnings: Option<LogLine>) {
        *self.0.warnings.lock() = warnings;
    }

    /// Passes a warning to the node's log function.
    pub(crate) fn warn(&self, warning: Option<Event>) {
        if let Some(warn) = &*self.0.warnings.lock()
            && let Some(warning) = warning
        {
            warn(&warning.to_string());
        }
    }

    /// Reserves the storage for one node, until the result is dropped.
    pub(crate) fn occupy(&self) -> Result<Occupied, Failure> {
        let was_in_use = self.0.in_use.swap(true, Ordering::Acquire);
        if was_in_use && !self.0.is_shared.load(Ordering::Relaxed) {
            let text = "another node uses this storage";
            return Err(Failure::new(RAFTCORE_ERR_STORAGE_IN_USE, text));
        }
        Ok(Occupied(self.clone()))
    }

    /// Sets whether several nodes may use the storage at the same time.
    pub(crate) fn set_shared(&self, shared: bool) {
        self.0.is_shared.store(shared, Ordering::Relaxed);
    }
}

/// The lock guard of the memory log.
pub(crate) struct LockedLog<'a> {
    log: &'a mut MemoryStorage,
    _guard: MutexGuard<'a, ()>,
}

impl Deref for LockedLog<'_> {
    type Target = MemoryStorage;

    fn deref(&self) -> &MemoryStorage {
        self.log
    }
}

impl DerefMut for LockedLog<'_> {
    fn deref_mut(&mut self) -> &mut MemoryStorage {
        self.log
    }
}

/// The storage handle that a node passes to its Raft core. The core is called only under the node's
/// lock, so this handle is used only under that lock as well.
pub(crate) struct Held(Backend);

impl Held {
    /// Returns the memory log. Fails for other kinds of storage.
    pub(crate) fn memory_log(&mut self) -> Result<&mut MemoryStorage, Failure> {
        match &self.0.0.kind {
            // SAFETY: the caller of `Backend::held` guarantees that the lock is held. No other
            // borrow of the log exists, because the core's storage reads borrow the log only for
            // the duration of each call.
            Kind::Memory(memory) => Ok(unsafe { &mut *memory.log.get() }),
            Kind::Callbacks(_) | Kind::Durable(_) => Err(not_memory()),
        }
    }

    /// Returns the group's log if the storage is in a folder.
    #[inline]
    pub(crate) fn group_log(&self) -> Option<&GroupLog> {
        self.0.group_log()
    }

    #[inline]
    fn read<T>(
        &self,
        memory: impl FnOnce(&MemoryStorage) -> Result<T, StorageError>,
        other: impl FnOnce(&dyn Storage) -> Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        match &self.0.0.kind {
            // SAFETY: the caller of `Backend::held` guarantees that the lock is held.
            Kind::Memory(storage) => memory(unsafe { &*storage.log.get() }),
            other_kind => outside(other_kind, other),
        }
    }
}

/// Calls `read` on a callback storage or a durable storage. This function is never inlined, so that
/// the caller's fast path for in-memory storage stays small.
#[cold]
#[inline(never)]
fn outside<T>(
    kind: &Kind,
    read: impl FnOnce(&dyn Storage) -> Result<T, StorageError>,
) -> Result<T, StorageError> {
    match kind {
        Kind::Callbacks(table) => read(&*table.lock()),
        Kind::Durable(log) => read(log),
        Kind::Memory(_) => Err(StorageError::failed(
            "internal error: a memory log must be read directly, not as an external storage",
        )),
    }
}

/// Builds the error for a call that requires a memory storage.
#[cold]
pub(crate) fn not_memory() -> Failure {
    Failure::new(RAFTCORE_ERR_NOT_MEMORY, "the storage is not in memory")
}

/// A guard that reserves a storage for one node.
pub(crate) struct Occupied(Backend);

impl Occupied {
    pub(crate) const fn backend(&self) -> &Backend {
        &self.0
    }
}

impl Drop for Occupied {
    fn drop(&mut self) {
        self.0.set_warnings(None);
        self.0.0.in_use.store(false, Ordering::Release);
    }
}

impl Storage for Held {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        self.read(MemoryStorage::initial_state, |log| log.initial_state())
    }

    fn membership_index(&self) -> Result<Option<Index>, StorageError> {
        self.read(MemoryStorage::membership_index, |log| log.membership_index())
    }

    fn before_start(&mut self, membership_index: Index) {
        if self.group_log().is_none()
            && let Ok(memory) = self.memory_log()
        {
            memory.before_start(membership_index);
        }
    }

    fn on_start(&mut self, membership_index: Index) {
        if let Some(log) = self.group_log() {
            log.coverage.lock().on_start(membership_index);
        } else if let Ok(memory) = self.memory_log() {
            memory.on_start(membership_index);
        }
    }

    fn on_membership(&mut self, membership: &Membership, cause: RangeInclusive<Index>) {
        if let Some(log) = self.group_log() {
            log.storage.clone().on_membership(membership, cause.clone());
            log.coverage.lock().on_membership(membership, cause);
        } else if let Ok(memory) = self.memory_log() {
            memory.on_membership(membership, cause);
        }
    }

    fn is_synced(&self, hard_state: Option<HardState>) -> Result<bool, StorageError> {
        self.group_log().map_or(Ok(true), |log| log.storage.is_synced(hard_state))
    }

    fn watch_applying(&self) -> Option<Arc<AtomicU64>> {
        self.group_log()?.storage.watch_applying()
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        self.read(|m| m.entries(low, high, max_bytes), |log| log.entries(low, high, max_bytes))
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        self.read(|m| m.term(index), |log| log.term(index))
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        self.read(MemoryStorage::first_index, |log| log.first_index())
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        self.read(MemoryStorage::last_index, |log| log.last_index())
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        self.read(MemoryStorage::snapshot, |log| log.snapshot())
    }
}
