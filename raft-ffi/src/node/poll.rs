//! Waiting for a Ready.

use std::ptr;
use std::time::{Duration, Instant};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::node::disk_reads;
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, Handle, State};
use crate::node::ready_signal::Signal;
use crate::node::ready_types::raftcore_ready;
use crate::storage::group_log::GroupLog;

/// Waits for a Ready and takes it. Blocks until there is a Ready, the timeout expires,
/// raftcore_node_wake is called, or the node is faulted. timeout_ms is in milliseconds: 0 does not
/// wait, and a negative value waits without limit. Writes NULL to ready after a timeout or a
/// wake-up. Meanwhile other threads may make any call on the node except raftcore_node_destroy.
/// Before destroying the node, wake the waiting thread and join it. Fails with
/// RAFTCORE_ERR_READY_OUTSTANDING when the last Ready is not advanced.
///
/// The node owns the Ready and everything that it points to. This memory is valid until the Ready
/// is advanced or released, or the node is destroyed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_poll_ready(
    node: *mut raftcore_node,
    timeout_ms: i32,
    ready: *mut *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(ready, "ready")?) };
        out.write(poll(node, timeout_ms)?);
        Ok(())
    })
}

/// Wakes every thread that is waiting in raftcore_node_poll_ready on this node. If no thread is
/// waiting, the next raftcore_node_poll_ready returns immediately. This function may be called from
/// any thread.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_wake(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| {
            state.wakes.ring();
            Ok(())
        })
    })
}

/// Writes to fd a file descriptor that is readable while there is a Ready to take, for epoll, poll,
/// select, libevent, libuv or asyncio. It is level-triggered: readable as long as
/// raftcore_node_has_ready returns 1, and not readable while a Ready is outstanding. It stays
/// readable once the node is faulted: raftcore_node_ready then returns the error.
///
/// The first call of raftcore_node_ready_fd creates the file descriptor. The node owns the
/// descriptor and closes it in raftcore_node_destroy, so remove it from your event loop first. Only
/// watch the descriptor for readability; the library alone reads from it. Fails with
/// RAFTCORE_ERR_OS when no file descriptor is available.
///
/// On Windows the descriptor is a SOCKET, for use with select, WSAPoll, WSAEventSelect, libevent or
/// libuv.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_ready_fd(
    node: *mut raftcore_node,
    fd: *mut i32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(fd, "fd")?) };
        out.write(node.call(State::ready_fd)?);
        Ok(())
    })
}

/// For bindings only. Sets *word to the address of an int32_t that mirrors the result of
/// raftcore_node_has_ready, so that a binding can poll without calling the library. Each call on
/// the node updates the value before it returns. Read the value with an atomic load if other
/// threads use the node. The node owns the int32_t, which is valid until the node is destroyed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_ready_word(
    node: *mut raftcore_node,
    word: *mut *const i32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(word, "word")?) };
        node.call(|state| {
            state.word_is_read = true;
            state.is_watched = true;
            Ok(())
        })?;
        out.write(node.word.as_ptr());
        Ok(())
    })
}

fn poll(node: &Handle, timeout_ms: i32) -> Result<*const raftcore_ready, Failure> {
    let timeout = u64::try_from(timeout_ms).ok().map(Duration::from_millis);
    let deadline = timeout.map(|timeout| Instant::now() + timeout);
    let mut locked = node.lock()?;
    let mut heard = None;
    loop {
        // A faulted node or an outstanding Ready needs no separate check: `take_ready` returns an
        // error in both cases.
        let state = locked.state();
        let taken = state.take_ready(None);
        if node.backend().group_log().is_some_and(GroupLog::has_missed) {
            drop(locked);
            let ready = disk_reads::finish(node, taken, |state| state.take_ready(None))?;
            if !ready.is_null() {
                return Ok(ready);
            }
            locked = node.lock()?;
            continue;
        }
        let ready = taken?;
        if !ready.is_null() || state.wakes.hear(&mut heard) {
            return Ok(ready);
        }
        if deadline.is_some_and(|deadline| Instant::now() >= deadline) {
            return Ok(ptr::null());
        }
        locked.wait(deadline);
    }
}

impl State {
    /// Returns the node's pollable file descriptor, and creates it on first use. The descriptor's
    /// readability is updated when the node is unlocked.
    fn ready_fd(&mut self) -> Result<i32, Failure> {
        if let Some(signal) = &self.signal {
            return Ok(signal.fd());
        }
        let signal = Signal::new()?;
        let fd = signal.fd();
        self.signal = Some(signal);
        self.is_watched = true;
        Ok(fd)
    }
}
