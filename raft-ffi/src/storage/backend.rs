//! The storage of a node as the core sees it: the memory log, a table of callbacks or a group in a
//! folder. The node and the application's handle share ownership of it, and may be dropped in
//! either order.

use std::cell::UnsafeCell;
use std::ops::{Deref, DerefMut, RangeInclusive};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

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
    /// Whether a node uses the storage. Two nodes would corrupt each other's log.
    in_use: Arc<AtomicBool>,
    /// Whether `raftcore_storage_set_shared` has allowed several nodes.
    is_shared: AtomicBool,
    /// The receiver of warnings: the log function of the node that uses the storage.
    warnings: Mutex<Option<LogLine>>,
}

enum Kind {
    Memory(Memory),
    /// The lock ensures that a callback's result is copied before any thread calls another
    /// callback. It is re-entrant, so that a callback may read its own storage.
    Callbacks(ReentrantMutex<Callbacks>),
    /// A group in a folder, which has its own locks.
    Durable(GroupLog),
}

/// The memory log and its lock. A node uses this lock as its own, so a call locks once although it
/// reads the log about ten times.
struct Memory {
    lock: Arc<Mutex<()>>,
    log: UnsafeCell<MemoryStorage>,
}

// SAFETY: the log is accessed only with the lock held. `Backend::memory_log` takes the lock, and
// the creator of a `Held` guarantees it.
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

    /// Returns the lock for a node on this storage. A memory log shares its own lock. Otherwise
    /// each node gets a new lock, so that one node's callback may call another node.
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

    /// As `group_log`, but fails if the storage is not in a folder.
    pub(crate) fn needed_group_log(&self) -> Result<&GroupLog, Failure> {
        let text = "the storage is not in a folder: see raftcore_storage_open";
        self.group_log().ok_or_else(|| Failure::new(RAFTCORE_ERR_NOT_DURABLE, text))
    }

    /// Returns the storage handle for a node's core.
    ///
    /// # Safety
    /// The result is used only while the lock from `lock_of_node` is held.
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

    /// Reads the storage for a call that does not go through a node.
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

/// The storage handle of a node's core. Every caller of the core holds the node's lock.
pub(crate) struct Held(Backend);

impl Held {
    /// Returns the memory log. Fails for other kinds of storage.
    pub(crate) fn memory_log(&mut self) -> Result<&mut MemoryStorage, Failure> {
        match &self.0.0.kind {
            // SAFETY: the creator of this value guarantees that the lock is held. No other borrow
            // of the log exists, because each read ends before the core continues.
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
            // SAFETY: the creator of this value guarantees that the lock is held.
            Kind::Memory(storage) => memory(unsafe { &*storage.log.get() }),
            other_kind => outside(other_kind, other),
        }
    }
}

/// Reads a storage other than the memory log. It is not inlined, to keep the memory log's fast path
/// small.
#[cold]
#[inline(never)]
fn outside<T>(
    kind: &Kind,
    read: impl FnOnce(&dyn Storage) -> Result<T, StorageError>,
) -> Result<T, StorageError> {
    match kind {
        Kind::Callbacks(table) => read(&*table.lock()),
        Kind::Durable(log) => read(log),
        Kind::Memory(_) => Err(StorageError::failed("the memory log is read directly")),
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
