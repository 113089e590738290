//! Custom storage.
//!
//! Callbacks let a node read the application's own log. The application does all writing itself, so
//! raftcore_node_persist, raftcore_storage_create_snapshot and raftcore_storage_compact do not
//! apply. It writes each Ready to its log before it advances the Ready. To compact, it stores its
//! state with the index, term and membership of the last applied entry, and then drops entries up
//! to that index, or fewer. The callbacks must still return the term of the last dropped entry.
//! On every member, store a new snapshot after applying a change that adds a member. The new member
//! ignores a snapshot that does not list it. Wait with that snapshot if applying the change gives
//! no membership: see raftcore_node_apply_conf_change_entry.
//!
//! Call raftcore_node_set_log. If a read for a message to another member fails, no call returns
//! the error: the node logs it and skips the message, and that member does not catch up.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use crate::abi::error::raftcore_error;
use crate::abi::sized;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::storage::backend::Backend;
use crate::storage::callbacks::Callbacks;
use crate::storage::callbacks::raftcore_storage_callbacks;
use crate::storage::stored_log::raftcore_storage;

/// Creates a storage from a table of callbacks and writes its address to out. The table is copied.
/// The caller owns the storage and frees it with raftcore_storage_destroy. On failure the finalizer
/// is not called.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_create_callbacks(
    callbacks: *const raftcore_storage_callbacks,
    out: *mut *mut raftcore_storage,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let nothing = raftcore_storage_callbacks {
            struct_size: size_of::<raftcore_storage_callbacks>(),
            user_data: std::ptr::null_mut(),
            initial_state: None,
            entries: None,
            term: None,
            first_index: None,
            last_index: None,
            snapshot: None,
            finalizer: None,
        };
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (out, table) =
            unsafe { (Out::required(out, "out")?, sized::read(callbacks, "callbacks", nothing)?) };
        out.write(raftcore_storage::give(Backend::callbacks(Callbacks::new(table)?)));
        Ok(())
    })
}
