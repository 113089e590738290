//! Stepping received messages.
//!
//! Pass each message from a peer to raftcore_node_step, as it was received. The other functions in
//! this section are for batches, for custom message formats, and for members in one process. If the
//! node refuses a message, the call returns RAFTCORE_ERR_REFUSED and the node is unchanged. No
//! input can harm the node.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use raftcore::Node;
use raftcore::wire::schema;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, raftcore_slice};
use crate::abi::status::{RAFTCORE_OK, raftcore_status};
use crate::node::delivery::Delivery;
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, Handle};
use crate::node::ready_types::raftcore_ready;
use crate::storage::backend::Held;
use crate::values::message::{self, raftcore_message, raftcore_messages};

/// Passes an encoded message from a peer to the node. The bytes are copied. RAFTCORE_ERR_REFUSED
/// means that the node did not accept the message, and the error's detail gives the reason. In that
/// case, drop the message and continue.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step(
    node: *mut raftcore_node,
    message: *const c_void,
    len: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, message) =
            unsafe { (locked_node::of(node)?, slice::copy(message, len, "message")?) };
        node.call(|state| Ok(state.core.step_encoded(message)?))
    })
}

/// Steps count encoded messages in one call. The bytes are copied. Every message is tried, even if
/// an earlier one was refused. Returns RAFTCORE_OK if all were accepted, and otherwise the status
/// of the first failure. statuses is NULL or an array of count elements, which receives the status
/// of each message. If the arguments themselves are invalid (-3xx), no message is tried and
/// statuses is not written.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step_many(
    node: *mut raftcore_node,
    messages: *const raftcore_slice,
    count: usize,
    statuses: *mut raftcore_status,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, messages) =
            unsafe { (locked_node::of(node)?, slice::copy_many(messages, count, "messages")?) };
        // SAFETY: the caller guarantees that `statuses` is NULL or an array of `count` elements.
        unsafe { step_each(node, messages, statuses, Node::step_encoded) }
    })
}

/// For bindings only. As raftcore_node_step_many, with the messages stored back to back in one
/// buffer of len bytes. lengths is an array of count message lengths, whose sum must be len.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step_packed(
    node: *mut raftcore_node,
    bytes: *const c_void,
    len: usize,
    lengths: *const u64,
    count: usize,
    statuses: *mut raftcore_status,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, messages) =
            unsafe { (locked_node::of(node)?, slice::packed(bytes, len, lengths, count)?) };
        let messages = messages.copy();
        // SAFETY: the caller guarantees that `statuses` is NULL or an array of `count` elements.
        unsafe { step_each(node, messages, statuses, Node::step_encoded) }
    })
}

/// Steps messages that are given as structs. Use it for members in one process, and for transports
/// with their own wire format. The array's stride is sizeof(raftcore_message). All data that the
/// messages point to is copied. In each message, the field encoded is ignored and response_number
/// must be zero. In all other respects it behaves as raftcore_node_step_many.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step_messages(
    node: *mut raftcore_node,
    messages: *const raftcore_messages,
    statuses: *mut raftcore_status,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, messages) =
            unsafe { (locked_node::of(node)?, message::copy_all(messages, "messages")?) };
        // SAFETY: the caller guarantees that `statuses` is NULL or has one element for each
        // message.
        unsafe { step_each(node, messages, statuses, step_flat) }
    })
}

/// As raftcore_node_step_messages, for one message. A message without entries, context and snapshot
/// is stepped without copying.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step_message(
    node: *mut raftcore_node,
    message: *const raftcore_message,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, view) = unsafe { (locked_node::of(node)?, message.as_ref()) };
        if let Some(message) = view.and_then(message::plain) {
            return node.call(|state| Ok(state.core.step(message)?));
        }
        // SAFETY: the caller guarantees that `message` is valid or NULL.
        let message = unsafe { message::copy(message, "message") }?;
        node.call(|state| Ok(step_flat(&mut state.core, message)?))
    })
}

/// Steps a message from an outstanding Ready of the node `from`, without encoding it or copying
/// payloads. It is for members in one process, as in a simulation. message must point into the
/// Ready, and must not be a storage response (nonzero response_number). Fails with
/// RAFTCORE_ERR_STALE_READY when the Ready is not outstanding or the message is not in it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_step_from(
    node: *mut raftcore_node,
    from: *const raftcore_node,
    ready: *const raftcore_ready,
    message: *const raftcore_message,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees valid pointers; `ready` and `message` are only compared,
        // never dereferenced.
        let (node, from) = unsafe { (locked_node::of(node)?, locked_node::of(from)?) };
        // Clone the message first, so that only one node is locked at a time.
        let message = from.call(|from| Ok(from.ready.find(ready)?.message(message)?.clone()))?;
        node.call(|node| node.step_shared(message))
    })
}

/// Calls the equivalent of raftcore_node_step_from for each message of a list, on the node that the
/// message is addressed to. The argument messages is ready->messages or ready->messages_after_sync.
/// The argument nodes is an array of count elements: the members in this process, in any order.
/// NULL elements are skipped. Storage responses are skipped, and so are messages whose receiver is
/// not in nodes. Every message is tried, even if an earlier one was refused. Returns RAFTCORE_OK if
/// all were accepted, and otherwise the status of the first failure. Fails with
/// RAFTCORE_ERR_STALE_READY if the Ready is not outstanding or the list is not part of it.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_deliver(
    from: *const raftcore_node,
    ready: *const raftcore_ready,
    messages: *const raftcore_messages,
    nodes: *const *mut raftcore_node,
    count: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        if messages.is_null() {
            return Err(Failure::null("messages"));
        }
        // SAFETY: the caller guarantees valid pointers. `ready` and `messages.items` are only
        // compared, never dereferenced.
        let (from, messages, nodes) = unsafe {
            (locked_node::of(from)?, messages.read(), slice::array(nodes, count, "nodes")?)
        };
        Delivery::check(nodes)?;
        // SAFETY: the caller guarantees that each element of `nodes` is valid or NULL.
        let mut delivery = unsafe { Delivery::to(nodes) };
        from.call(|from| {
            for message in from.ready.find(ready)?.travelling(&messages)? {
                if let Some(to) = delivery.find(message.to) {
                    delivery.hand(to, message);
                }
            }
            Ok(())
        })?;
        delivery.finish()
    })
}

/// Steps a message that the caller passed as a struct.
fn step_flat(node: &mut Node<Held>, flat: schema::Message) -> Result<(), raftcore::Error> {
    node.step(flat.try_into().map_err(raftcore::Error::Refused)?)
}

/// Steps each message, and writes its status to `statuses`.
///
/// # Safety
/// `statuses` is NULL or has one element for each message.
unsafe fn step_each<T>(
    node: &Handle,
    messages: Vec<T>,
    statuses: *mut raftcore_status,
    step: impl Fn(&mut Node<Held>, T) -> Result<(), raftcore::Error>,
) -> Result<(), Failure> {
    node.call(|state| {
        let mut first = None;
        for (number, message) in messages.into_iter().enumerate() {
            let result = step(&mut state.core, message).map_err(Failure::from);
            if !statuses.is_null() {
                let status = result.as_ref().map_or_else(Failure::status, |()| RAFTCORE_OK);
                // SAFETY: the caller guarantees that `statuses` has one element for each message.
                unsafe { statuses.add(number).write(status) }
            }
            first = first.or(result.err());
        }
        first.map_or(Ok(()), Err)
    })
}
