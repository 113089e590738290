//! Ready: what to persist, send and apply.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ptr;

use raftcore::{Misuse, Node, Ready};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out, raftcore_buffer};
use crate::abi::status::{RAFTCORE_ERR_PANIC, raftcore_status};
use crate::node::delivery::Delivery;
use crate::node::disk_reads;
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, State};
use crate::node::persist::{self, PERSIST_ALL};
use crate::node::ready_types::raftcore_ready;
use crate::storage::backend::Held;

/// Returns 1 if there is a Ready to take or the node is faulted, and 0 otherwise. Returns a
/// negative raftcore_status when node is NULL or the call comes from inside a callback. While a
/// Ready is outstanding it returns 0, except with asynchronous storage writes. Even after this
/// function returns 1, raftcore_node_ready may write NULL if the entries to send cannot be read.
/// The call is cheap.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_has_ready(node: *const raftcore_node) -> i32 {
    guard!(else RAFTCORE_ERR_PANIC, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        let node = unsafe { locked_node::of(node) };
        let news = node.and_then(|node| node.call(|state| Ok(state.has_news())));
        news.map_or_else(|failure| failure.status(), i32::from)
    })
}

/// Takes the next Ready: writes its address to ready, or NULL when there is nothing to do. Only one
/// Ready is outstanding at a time: the call fails with RAFTCORE_ERR_READY_OUTSTANDING until the
/// last one is advanced. Fails with the storage's error when committed entries cannot be read: call
/// again.
///
/// The node owns the Ready and everything that it points to. This memory is valid until the Ready
/// is advanced or released, or the node is destroyed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_ready(
    node: *mut raftcore_node,
    ready: *mut *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(ready, "ready")?) };
        let take = |state: &mut State| state.take_ready(None);
        out.write(disk_reads::finish(node, node.call(take), take)?);
        Ok(())
    })
}

/// Tells the node that the outstanding Ready has been handled completely. After success the Ready's
/// memory is invalid. Fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready,
/// with RAFTCORE_ERR_NOT_PERSISTED when its entries or snapshot are not in the storage or a data
/// folder still has to sync it, or with the storage's error when the storage cannot be read. In the
/// last two cases the Ready stays outstanding and valid.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_advance(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL; `ready` is only compared,
        // never dereferenced.
        unsafe { locked_node::of(node) }?.call(|state| state.advance(ready))
    })
}

/// For bindings only. Finishes one Ready and takes the next in a single call. The Ready passed as
/// ready is advanced, or released if the node uses asynchronous storage writes. Pass NULL if there
/// is no Ready to finish. The call sets *next to the next Ready, or to NULL when there
/// is nothing to do. If finishing fails, the call returns the error of raftcore_node_advance or
/// raftcore_node_release, and ready stays outstanding. If only building the next Ready fails, the
/// call writes NULL to next, and a later call of raftcore_node_ready returns the error.
///
/// The node owns the Ready that this call returns in `next`, and everything that the Ready points
/// to. This memory is valid until that Ready is advanced or released, or the node is destroyed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_next(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    next: *mut *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees valid pointers; `ready` is only compared, never
        // dereferenced.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(next, "next")?) };
        let next = node.call(|state| state.next_ready(ready, None))?;
        out.write(disk_reads::finish(node, Ok(next), |state| state.take_next(None))?);
        Ok(())
    })
}

/// As raftcore_node_next, for members that run in one process. The argument `nodes` is an array of
/// `count` members in any order; NULL elements are skipped. If a message of the next Ready is
/// addressed to one of these members, this call delivers the message and removes it from the Ready.
/// The messages in messages_after_sync are delivered only if auto_persist is set. Without that
/// option, the state that those messages acknowledge is not stored yet. If a member refuses a
/// message, the message is lost, as on a network.
///
/// The node owns the Ready that is returned in *next, and everything that it points to. This memory
/// is valid until that Ready is advanced or released, or the node is destroyed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_next_among(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    nodes: *const *mut raftcore_node,
    count: usize,
    next: *mut *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees valid pointers; `ready` is only compared, never
        // dereferenced.
        let (node, nodes, out) = unsafe {
            let nodes = slice::array(nodes, count, "nodes")?;
            (locked_node::of(node)?, nodes, Out::required(next, "next")?)
        };
        Delivery::check(nodes)?;
        // SAFETY: the caller guarantees that each element of `nodes` is valid or NULL.
        let mut delivery = unsafe { Delivery::to(nodes) };
        let next = node.call(|state| state.next_ready(ready, Some(&mut delivery)))?;
        let take = |state: &mut State| state.take_next(Some(&mut delivery));
        out.write(disk_reads::finish(node, Ok(next), take)?);
        let _ = delivery.finish();
        Ok(())
    })
}

/// Describes the outstanding Ready in a few lines, for a log. The wording may change. The caller
/// owns the buffer and frees it with raftcore_buffer_free. Fails with RAFTCORE_ERR_STALE_READY when
/// ready is not the outstanding Ready.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_describe_ready(
    node: *const raftcore_node,
    ready: *const raftcore_ready,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees valid pointers; `ready` is only compared, never
        // dereferenced.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(out, "out")?) };
        let text = node.call(|state| state.ready.find(ready)?.describe())?;
        out.write(raftcore_buffer::owning(text));
        Ok(())
    })
}

impl State {
    /// Takes the next Ready and returns its address, or NULL if there is none.
    #[inline]
    pub(crate) fn take_ready(
        &mut self,
        delivery: Option<&mut Delivery<'_>>,
    ) -> Result<*const raftcore_ready, Failure> {
        // Check for an idle node first: a loop over many nodes finds most of them idle.
        if self.is_idle() { Ok(ptr::null()) } else { self.take_some_ready(delivery) }
    }

    #[inline(never)]
    fn take_some_ready(
        &mut self,
        delivery: Option<&mut Delivery<'_>>,
    ) -> Result<*const raftcore_ready, Failure> {
        let Some(mut ready) = self.make_ready()? else { return Ok(ptr::null()) };
        let manner = self.ready.manner;
        let slot = self.ready.free_slot();
        slot.store(&ready);
        let mut persisted = 0;
        let mut is_durable = false;
        if manner.auto_persist {
            is_durable = persist_own(&mut self.core, &mut ready, &mut persisted).is_ok();
            if !is_durable {
                // `auto_persist` failed, because the application has made its own writes to the
                // storage that conflict with this Ready. Return the Ready unpersisted. The
                // application cannot advance it, and gets the error when it calls
                // raftcore_node_persist.
                slot.restore(&mut ready);
            }
        }
        if let Some(delivery) = delivery {
            delivery.take_from(&mut ready.messages);
            if is_durable {
                delivery.take_from(&mut ready.messages_after_sync);
            }
        }
        Ok(slot.fill(ready, persisted, manner.forms, &mut self.awaited))
    }

    pub(crate) fn advance(&mut self, address: *const raftcore_ready) -> Result<(), Failure> {
        let is_async = self.ready.is_async();
        let slot = self.ready.find(address)?;
        if is_async {
            return Err(raftcore::Error::from(Misuse::AsyncStorageWrites).into());
        }
        let Some(ready) = slot.take() else { return Ok(()) };
        let result = self.core.advance(ready);
        // After a failure, the C caller's pointers into the Ready must stay valid. But `advance`
        // has moved the Ready into the core, which keeps it on failure. So take the same Ready out
        // again, and return it to `slot`, which holds it for the C caller.
        let returned = if result.is_err() { self.core.ready().ok().flatten() } else { None };
        match returned {
            Some(ready) => slot.put_back(ready),
            None => slot.blank(),
        }
        Ok(result?)
    }

    /// Releases a Ready without advancing it, for asynchronous storage writes.
    pub(crate) fn release(&mut self, address: *const raftcore_ready) -> Result<(), Failure> {
        let is_async = self.ready.is_async();
        let slot = self.ready.find(address)?;
        if !is_async {
            return Err(raftcore::Error::from(Misuse::AsyncStorageWrites).into());
        }
        drop(slot.take());
        slot.blank();
        Ok(())
    }

    /// Finishes the Ready at `address`, unless that is NULL, and takes the next Ready. Finishing
    /// normally means advancing. With asynchronous storage writes, the Ready is only freed, because
    /// storage responses report the progress.
    #[inline]
    fn next_ready(
        &mut self,
        address: *const raftcore_ready,
        delivery: Option<&mut Delivery<'_>>,
    ) -> Result<*const raftcore_ready, Failure> {
        if address.is_null() {
            return self.take_ready(delivery);
        }
        if self.ready.is_async() {
            self.release(address)?;
        } else {
            self.advance(address)?;
        }
        self.take_next(delivery)
    }

    /// Returns the next Ready, once the previous Ready was advanced or released. If building the
    /// Ready fails, this function returns NULL, and leaves the error for the next
    /// `raftcore_node_ready` call to report.
    fn take_next(
        &mut self,
        delivery: Option<&mut Delivery<'_>>,
    ) -> Result<*const raftcore_ready, Failure> {
        Ok(self.take_ready(delivery).unwrap_or(ptr::null()))
    }

    fn make_ready(&mut self) -> Result<Option<Ready>, raftcore::Error> {
        if let Some(log) = self.core.storage().group_log() {
            log.stop_waiting();
        }
        self.core.ready()
    }
}

/// Writes a new Ready to the memory storage. Unless the Ready has a snapshot, its entries are moved
/// to the storage rather than copied.
#[inline]
fn persist_own(
    core: &mut Node<Held>,
    ready: &mut Ready,
    persisted: &mut u32,
) -> Result<(), Failure> {
    if ready.snapshot.is_some() {
        return persist::in_memory(core, ready, PERSIST_ALL, persisted);
    }
    core.storage_mut().memory_log()?.persist_taking(ready)?;
    *persisted = PERSIST_ALL;
    Ok(())
}
