//! Asynchronous storage writes.
//!
//! These calls are for applications that set async_storage_writes. Such an application persists
//! entries in an append thread and applies them in an apply thread, while the node keeps running.
//! Each Ready contains work for both threads:
//!
//! - send the Ready's messages immediately;
//! - the append thread stores each Ready's snapshot, entries and hard_state durably, in Ready
//!   order, and syncs if must_sync is set; it then dispatches the Ready's messages_after_sync in
//!   order;
//! - the apply thread applies each Ready's snapshot and committed entries, in Ready order; it then
//!   dispatches the Ready's messages_after_apply. It restores a snapshot only after the append
//!   thread has stored it durably, or a crash could leave the state ahead of the log.
//!
//! To dispatch a message, send it if its response_number is zero, and otherwise call
//! raftcore_node_storage_response with that number. With asynchronous storage writes, Readies are
//! not advanced: the next Ready can be taken immediately, and several may be outstanding. Release
//! each Ready with raftcore_node_release when its memory is no longer needed.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::status::{RAFTCORE_ERR_STORAGE_RESPONSE, raftcore_status};
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, State};
use crate::node::ready_types::raftcore_ready;

/// Tells the node that the work of a storage thread is done: number is the response_number of a
/// message in messages_after_sync or messages_after_apply. Report each number once, and the numbers
/// of one thread in order. Fails with RAFTCORE_ERR_STORAGE_RESPONSE when the node does not expect
/// that number.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_storage_response(
    node: *mut raftcore_node,
    number: u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| state.storage_response(number))
    })
}

/// Releases a Ready of a node that uses asynchronous storage writes. After success the Ready's
/// memory is invalid. The call does not report the Ready's work as done. Fails with
/// RAFTCORE_ERR_STALE_READY when the Ready is not outstanding, and with
/// RAFTCORE_ERR_ASYNC_STORAGE_WRITES when async_storage_writes is off.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_release(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL; `ready` is only compared,
        // never dereferenced.
        unsafe { locked_node::of(node) }?.call(|state| state.release(ready))
    })
}

impl State {
    fn storage_response(&mut self, number: u64) -> Result<(), Failure> {
        let Some(response) = self.awaited.take(number) else {
            let text = format!("the node does not expect storage response {number}");
            return Err(Failure::new(RAFTCORE_ERR_STORAGE_RESPONSE, text));
        };
        Ok(self.core.storage_response(response)?)
    }
}
