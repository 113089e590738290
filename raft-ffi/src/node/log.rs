//! Logging.
//!
//! The library prints nothing. A node reports its events to a log function, if one is set.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use raftcore::Level;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::status::raftcore_status;
use crate::node::locked_node;
use crate::node::locked_node::raftcore_node;
use crate::storage::callbacks::raftcore_finalizer_fn;
use crate::storage::log_lines::Sink;
use crate::storage::log_lines::{
    RAFTCORE_LOG_DEBUG, RAFTCORE_LOG_ERROR, RAFTCORE_LOG_INFO, RAFTCORE_LOG_WARN, raftcore_log_fn,
    raftcore_log_level,
};

/// Sets the callback that receives the node's log lines of the given level and above, replacing any
/// previous callback. A NULL callback turns logging off; user_data and finalizer are then ignored.
/// finalizer may be NULL. It is called once with user_data, after the callback is replaced or the
/// node is destroyed and no thread is running the callback any more. finalizer is not called if
/// this call fails. If the node had to make assumptions about its membership at startup, the first
/// callback that is set immediately receives log lines about them.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_set_log(
    node: *mut raftcore_node,
    level: raftcore_log_level,
    log: raftcore_log_fn,
    user_data: *mut c_void,
    finalizer: raftcore_finalizer_fn,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let level = match level {
            RAFTCORE_LOG_DEBUG => Level::Debug,
            RAFTCORE_LOG_INFO => Level::Info,
            RAFTCORE_LOG_WARN => Level::Warn,
            RAFTCORE_LOG_ERROR => Level::Error,
            other => return Err(Failure::number("level", other)),
        };
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        let node = unsafe { locked_node::of(node) }?;
        let before = node.call(|state| {
            let hears_warnings = log.is_some() && level <= Level::Warn;
            node.backend().set_warnings(hears_warnings.then(|| state.journal.line_writer()));
            let sink = log.map(|log| Sink { log, user_data, finalizer, level });
            let (before, observer) = state.journal.set(sink);
            state.is_watched = true;
            state.core.set_observer(observer);
            Ok(before)
        })?;
        // The previous log function's finalizer runs here, with the node unlocked.
        drop(before);
        Ok(())
    })
}
