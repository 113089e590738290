//! The mutex around a node: how each call locks the node, and which notifications are sent on
//! unlocking.
//!
//! If a call on a node panics, the node is marked as faulted. If there is a Ready at the end of a
//! call, the node's pollable file descriptor and any waiting threads are signalled. Queued log
//! lines are delivered after the lock is released.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::cell::UnsafeCell;
use std::mem::ManuallyDrop;
use std::sync::Arc;
use std::sync::atomic::{AtomicI32, AtomicUsize, Ordering};

use parking_lot::{Condvar, Mutex, MutexGuard};
use raftcore::{Config, Fault, Node, NodeId, RoleKind};

use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::abi::status::RAFTCORE_ERR_REENTRY;
use crate::node::payload_buffer::PayloadBuffer;
use crate::node::ready_memory::ReadyMemory;
use crate::node::ready_signal::Signal;
use crate::node::storage_responses::Awaited;
use crate::node::wake_ups::Wakes;
use crate::storage::backend::{Backend, Held, Occupied};
use crate::storage::group_log::GroupLog;
use crate::storage::log_lines::{Journal, Lines};

/// A member of a group.
pub struct raftcore_node {
    pub(crate) handle: Handle,
}

/// The Rust value behind a `raftcore_node` pointer.
pub(crate) struct Handle {
    lock: Arc<Mutex<()>>,
    /// The node's member id.
    pub(crate) id: NodeId,
    /// True if the storage has no C callbacks. In that case, the only callback that a call on the
    /// node can run is the logging callback.
    is_silent: bool,
    /// Accessed only with the lock held.
    state: UnsafeCell<State>,
    /// Signalled when a Ready may be available or `raftcore_node_wake` was called.
    pub(crate) changed: Condvar,
    /// The id of the thread that holds the node's lock, or zero. Used to detect a callback that
    /// calls back into the node.
    inside: AtomicUsize,
    /// 1 if the node has a Ready, otherwise 0. `raftcore_node_ready_word` exposes this value's
    /// address, so that an application can poll it without calling the library.
    pub(crate) word: AtomicI32,
    /// Marks the storage as in use. This field is dropped after `state`, and only then can another
    /// node use the storage.
    storage: Occupied,
}

// SAFETY: `state` is only reached through `Locked`, and so by one thread at a time.
unsafe impl Sync for Handle {}

/// The state that the node's lock protects.
pub(crate) struct State {
    pub(crate) core: Node<Held>,
    pub(crate) ready: ReadyMemory,
    pub(crate) payloads: PayloadBuffer,
    pub(crate) awaited: Awaited,
    pub(crate) signal: Option<Signal>,
    /// Whether the node's storage needs the payload bytes. If so, payloads cannot stay in the
    /// application's memory (see `kept_payloads`).
    pub(crate) stores_payloads: bool,
    /// Whether the storage or the application may need a notification after each call on the node.
    /// Set from the start for an on-disk storage. Otherwise set once the application sets a log
    /// callback, waits for a Ready, or requests the node's file descriptor or ready flag.
    pub(crate) is_watched: bool,
    /// Whether the application has called `raftcore_node_ready_word`, which returns a pointer to a
    /// flag that it can poll instead of calling `raftcore_node_has_ready`.
    pub(crate) word_is_read: bool,
    /// How many threads wait in `raftcore_node_poll_ready`.
    pub(crate) waiting: usize,
    pub(crate) wakes: Wakes,
    pub(crate) journal: Journal,
    /// Whether the node's fault has been logged.
    fault_is_told: bool,
}

impl Handle {
    /// Creates a node on the given storage.
    pub(crate) fn new(
        config: &Config,
        backend: &Backend,
        storage: Occupied,
        ready: ReadyMemory,
    ) -> Result<Self, Failure> {
        let lock = backend.lock_of_node();
        let core = {
            let _held = lock.lock();
            // SAFETY: the storage is accessed only with `lock` held. The lock is held here, and
            // afterwards the core is stored in `state`, which the same lock protects.
            Node::new(config, unsafe { backend.held() })?
        };
        let id = core.id();
        let state = State {
            core,
            ready,
            payloads: PayloadBuffer::default(),
            awaited: Awaited::default(),
            signal: None,
            stores_payloads: backend.group_log().is_some(),
            is_watched: backend.group_log().is_some(),
            word_is_read: false,
            waiting: 0,
            wakes: Wakes::default(),
            journal: Journal::default(),
            fault_is_told: false,
        };
        Ok(Self {
            lock,
            id,
            is_silent: backend.is_silent(),
            state: UnsafeCell::new(state),
            changed: Condvar::new(),
            inside: AtomicUsize::new(0),
            word: AtomicI32::new(0),
            storage,
        })
    }

    /// Returns the node's storage.
    pub(crate) const fn backend(&self) -> &Backend {
        self.storage.backend()
    }

    /// Locks the node for one call.
    #[inline]
    pub(crate) fn lock(&self) -> Result<Locked<'_>, Failure> {
        let me = this_thread();
        // Relaxed ordering is enough: only this thread ever stores its own id in `inside`, and a
        // thread always sees its own stores.
        if self.inside.load(Ordering::Relaxed) == me {
            return Err(reentry());
        }
        let guard = self.lock.lock();
        self.inside.store(me, Ordering::Relaxed);
        let locked = Locked { handle: self, guard: ManuallyDrop::new(guard) };
        #[cfg(feature = "planted-panics")]
        crate::abi::planted_panics::panic_at(crate::abi::planted_panics::IN_THE_NODE);
        Ok(locked)
    }

    /// Locks the node for one call. Returns `None` if the lock is taken, or if the call might have
    /// to run a C callback, wake a waiting thread or signal the pollable file descriptor.
    #[inline]
    pub(crate) fn try_lock(&self) -> Option<Locked<'_>> {
        let guard = self.lock.try_lock().filter(|_| self.is_silent)?;
        self.inside.store(this_thread(), Ordering::Relaxed);
        let mut locked = Locked { handle: self, guard: ManuallyDrop::new(guard) };
        let state = locked.state();
        if state.is_watched && (state.somebody_listens() || state.journal.is_heard()) {
            locked.unlock();
            std::mem::forget(locked);
            return None;
        }
        Some(locked)
    }

    /// Locks the node, runs one call on it, and unlocks it.
    #[inline]
    pub(crate) fn call<T>(
        &self,
        act: impl FnOnce(&mut State) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        self.lock()?.with(act)
    }
}

/// The lock guard of a node.
pub(crate) struct Locked<'a> {
    handle: &'a Handle,
    /// Only `unlock` drops this guard.
    guard: ManuallyDrop<MutexGuard<'a, ()>>,
}

impl Locked<'_> {
    /// Runs `act` on the node's state, then notifies any listeners, such as threads that wait for a
    /// Ready, and unlocks the node. If `act` panics, `drop` notifies and unlocks.
    #[inline]
    pub(crate) fn with<T>(
        mut self,
        act: impl FnOnce(&mut State) -> Result<T, Failure>,
    ) -> Result<T, Failure> {
        let handle = self.handle;
        let state = self.state();
        let result = act(state);
        if state.is_watched {
            if state.somebody_listens() {
                return result;
            }
            state.note(handle);
        }
        self.unlock();
        std::mem::forget(self);
        result
    }

    /// Runs `act` on the node's state and unlocks, without notifying listeners such as waiting
    /// threads. Call this only on a guard from `try_lock`. That function succeeds only if the node
    /// has no listener. No listener can register while the lock is held, so there is none to
    /// notify.
    #[inline]
    pub(crate) fn with_unheard<T>(mut self, act: impl FnOnce(&mut State) -> T) -> T {
        let handle = self.handle;
        let state = self.state();
        let result = act(state);
        if state.is_watched {
            state.note(handle);
        }
        self.unlock();
        std::mem::forget(self);
        result
    }

    /// Releases the lock and waits until the `changed` condition variable is signalled or
    /// `deadline` passes. Returns false on timeout.
    pub(crate) fn wait(&mut self, deadline: Option<std::time::Instant>) -> bool {
        let handle = self.handle;
        let state = self.state();
        state.settle(handle);
        state.waiting = state.waiting.saturating_add(1);
        state.is_watched = true;
        handle.inside.store(0, Ordering::Relaxed);
        let in_time = match deadline {
            Some(deadline) => !handle.changed.wait_until(&mut self.guard, deadline).timed_out(),
            None => {
                handle.changed.wait(&mut self.guard);
                true
            }
        };
        handle.inside.store(this_thread(), Ordering::Relaxed);
        let state = self.state();
        state.waiting = state.waiting.saturating_sub(1);
        in_time
    }

    /// Returns the state that the lock protects.
    #[inline]
    pub(crate) fn state(&mut self) -> &mut State {
        // SAFETY: this guard holds the node's lock, so it is the only `Locked`, and the state is
        // borrowed only through it.
        unsafe { &mut *self.handle.state.get() }
    }

    #[inline]
    fn unlock(&mut self) {
        self.handle.inside.store(0, Ordering::Relaxed);
        // SAFETY: `unlock` runs only once for each guard, and the guard is not used afterwards.
        unsafe { ManuallyDrop::drop(&mut self.guard) }
    }
}

impl Drop for Locked<'_> {
    /// Signals the pollable file descriptor and the waiting threads, and unlocks the node. Log
    /// lines are delivered after the lock is released.
    #[cold]
    fn drop(&mut self) {
        let handle = self.handle;
        let state = self.state();
        if std::thread::panicking() {
            state.core.fault_with(Fault::Panic("in a call through the C ABI".to_owned()));
        }
        state.settle(handle);
        let lines = state.take_lines();
        state.note(handle);
        self.unlock();
        drop(lines);
    }
}

impl State {
    /// Whether `raftcore_node_ready` would return a Ready or an error.
    pub(crate) fn has_news(&self) -> bool {
        let has_ready = self.core.has_ready() || (self.stores_payloads && self.has_missed());
        self.core.fault().is_some() || (!self.ready.is_full() && has_ready)
    }

    /// Whether the node needs log entries that are only on disk and have not been fetched yet.
    #[cold]
    fn has_missed(&self) -> bool {
        self.core.storage().group_log().is_some_and(GroupLog::has_missed)
    }

    /// Whether `raftcore_node_ready` would succeed and write NULL, because there is nothing to do.
    #[inline]
    pub(crate) fn is_idle(&self) -> bool {
        !self.core.has_ready() && !self.ready.is_full() && self.core.fault().is_none()
    }

    /// Whether a pollable file descriptor, a waiting thread or the logging callback must be
    /// notified after a call. This is rare when the application polls the node in a busy loop.
    #[inline(never)]
    fn somebody_listens(&self) -> bool {
        self.signal.is_some()
            || self.waiting > 0
            || self.journal.has_lines()
            || (self.core.fault().is_some() && !self.fault_is_told && self.journal.is_heard())
    }

    /// Runs at the end of each call on the node. Tells an on-disk log whether the node leads,
    /// because a leader must not wait for disk reads (see `GroupLog`). Also updates `Handle::word`
    /// if the application polls it. That flag shows whether a Ready is available.
    #[inline(never)]
    fn note(&self, handle: &Handle) {
        if let Some(log) = self.core.storage().group_log() {
            log.end_call(self.core.soft_state().role == RoleKind::Leader);
        }
        if self.word_is_read {
            handle.word.store(i32::from(self.has_news()), Ordering::Release);
        }
    }

    /// Makes the pollable file descriptor readable if and only if `raftcore_node_ready` would
    /// return a Ready or an error. In that case, or after `raftcore_node_wake`, also wakes the
    /// threads that wait for a Ready.
    fn settle(&mut self, handle: &Handle) {
        if self.signal.is_none() && self.waiting == 0 {
            return;
        }
        let news = self.has_news();
        if let Some(signal) = &mut self.signal {
            signal.set(news);
        }
        if self.waiting > 0 && (news || self.wakes.is_ringing()) {
            handle.changed.notify_all();
        }
    }

    fn take_lines(&mut self) -> Option<Lines> {
        if let (Some(fault), false) = (self.core.fault(), self.fault_is_told) {
            self.journal.tell_fault(fault);
            self.fault_is_told = true;
        }
        self.journal.take()
    }
}

/// Validates the caller's node pointer, and returns its handle.
///
/// # Safety
/// `node` must be NULL, or point to a node that stays alive for as long as the returned reference
/// is used.
pub(crate) unsafe fn of<'a>(node: *const raftcore_node) -> Result<&'a Handle, Failure> {
    live_objects::check(node, "node")?;
    // SAFETY: the caller upholds this function's safety contract.
    match unsafe { node.as_ref() } {
        Some(node) => Ok(&node.handle),
        None => Err(Failure::null("node")),
    }
}

#[cold]
fn reentry() -> Failure {
    let text = "a callback called back into the node that is calling it";
    Failure::new(RAFTCORE_ERR_REENTRY, text)
}

/// Returns a nonzero id that is unique among the running threads.
fn this_thread() -> usize {
    thread_local! {
        static MARK: u8 = const { 0 };
    }
    MARK.with(|mark| std::ptr::from_ref(mark).addr())
}

#[cfg(test)]
mod tests {
    use raftcore::{ConfState, Config, MemoryStorage};

    use super::*;
    use crate::abi::status::{RAFTCORE_ERR_FAULTED, RAFTCORE_ERR_PANIC};
    use crate::values::config::Manner;

    fn node() -> Handle {
        let storage = MemoryStorage::with_conf_state(ConfState::with_voters([1]));
        let backend = Backend::memory(storage);
        let occupied = backend.occupy().unwrap();
        let manner = Manner { forms: 1, is_async: false, auto_persist: false };
        Handle::new(&Config::new(1, 1), &backend, occupied, ReadyMemory::new(manner)).unwrap()
    }

    fn tick(node: &Handle) -> i32 {
        guard!(std::ptr::null_mut(), { node.call(|state| Ok(state.core.tick()?)) })
    }

    #[test]
    fn slow_calls_in_a_loop_do_not_starve_a_tick() {
        let node = node();
        let slow_call = |_: &mut State| {
            std::thread::sleep(std::time::Duration::from_millis(2));
            Ok(())
        };
        let mut ticks = 0;
        std::thread::scope(|scope| {
            let busy = scope.spawn(|| {
                for _ in 0..500 {
                    assert_eq!(guard!(std::ptr::null_mut(), { node.call(slow_call) }), 0);
                }
            });
            while !busy.is_finished() {
                std::thread::sleep(std::time::Duration::from_millis(1));
                assert_eq!(tick(&node), 0);
                ticks += 1;
            }
        });
        // A fair lock lets a tick in after nearly every call, and on a busy machine after a third.
        assert!(ticks >= 50, "only {ticks} ticks got in between 500 calls");
    }

    #[test]
    fn panic_faults_the_node_and_releases_its_lock() {
        let node = node();
        assert_eq!(tick(&node), 0);
        let status = guard!(std::ptr::null_mut(), { node.call(|_| panic!("a bug")) });
        assert_eq!(status, RAFTCORE_ERR_PANIC);
        assert_eq!(tick(&node), RAFTCORE_ERR_FAULTED);
        // A thread that waits for a Ready must learn of the fault.
        assert!(node.call(|state| Ok(state.has_news())).unwrap());
    }

    #[test]
    fn reentrant_call_is_refused() {
        let node = node();
        let inner = node.call(|_| Ok(tick(&node))).unwrap();
        assert_eq!(inner, RAFTCORE_ERR_REENTRY);
        assert_eq!(tick(&node), 0);
    }
}
