//! Adapts the application's storage callbacks to the core's `Storage` trait. Each callback's result
//! is copied before the next callback runs. This module checks that a result is well-formed, and
//! the core validates the result's contents.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use raftcore::{ConfState, Entries, HardState, Index, Snapshot, Storage, StorageError, Term};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::status::{
    RAFTCORE_ERR_COMPACTED, RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE,
    RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE, RAFTCORE_ERR_UNAVAILABLE, RAFTCORE_OK, raftcore_status,
};
use crate::values::entry::{self, raftcore_entries, raftcore_hard_state};
use crate::values::membership::{self, raftcore_conf_state};
use crate::values::snapshot::{self, raftcore_snapshot};

/// Reads the stored hard state and membership. Both are empty in a new storage.
///
/// Return the membership as of raftcore_config.applied, because the node hands out the later
/// changes again. If the application restores its state from its snapshot, that is the snapshot's
/// membership, which is empty before the first snapshot. Set raftcore_config.applied and
/// raftcore_config.membership_index to the snapshot's index.
///
/// If the application's state is durable by itself, store the membership with it: that of each
/// restored snapshot, and each one that raftcore_node_apply_conf_change_entry gives. Return the
/// last of these, and set both fields to the index of the last entry that the state contains. If
/// that function gives NULL, store no state until the received snapshot is restored. A crash can
/// leave the stored snapshot newer than the state: then restore the snapshot first.
pub type raftcore_initial_state_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        hard_state: *mut raftcore_hard_state,
        conf_state: *mut raftcore_conf_state,
        error: *mut raftcore_error,
    ) -> raftcore_status,
>;

/// Reads the entries in the range [low, high), up to an encoded size of max_bytes, but at least one
/// entry. Returns RAFTCORE_ERR_COMPACTED when low is below the first index, and
/// RAFTCORE_ERR_UNAVAILABLE when high is beyond the last index plus one. It may return
/// RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE instead of waiting for a disk. The node's call then fails
/// with that status, and an append that needs the entries is retried later, or by
/// raftcore_node_retry_appends.
///
/// It may return fewer entries than fit, and the node then asks for the rest. Encoding adds at most
/// 32 bytes to an entry's payload.
///
/// Set the stride of entries to sizeof(raftcore_entry), also when you assign the whole struct. With
/// a zero stride, a leader cannot send stored entries. That shows only in sends_skipped and in its
/// log, which is off by default. Other calls that read stored entries may fail.
pub type raftcore_entries_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        low: u64,
        high: u64,
        max_bytes: u64,
        entries: *mut raftcore_entries,
        error: *mut raftcore_error,
    ) -> raftcore_status,
>;

/// Reads the term of the entry at index, which lies between the first index minus one and the
/// last index. Returns RAFTCORE_ERR_COMPACTED below that range, and RAFTCORE_ERR_UNAVAILABLE above
/// it. The term of index 0 is 0.
pub type raftcore_term_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        index: u64,
        term: *mut u64,
        error: *mut raftcore_error,
    ) -> raftcore_status,
>;

/// Reads the first or the last index.
pub type raftcore_index_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        index: *mut u64,
        error: *mut raftcore_error,
    ) -> raftcore_status,
>;

/// Reads the latest snapshot. Returns RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE while the snapshot is being
/// created; the node then asks again later. If there is no snapshot, leave the output empty.
///
/// The conf_state of snapshot starts as NULL: point it at a membership whose struct_size is set.
/// Otherwise a leader cannot send the snapshot. That shows only in sends_skipped and in its log,
/// which is off by default.
pub type raftcore_snapshot_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        snapshot: *mut raftcore_snapshot,
        error: *mut raftcore_error,
    ) -> raftcore_status,
>;

/// Frees what user_data points to.
pub type raftcore_finalizer_fn = Option<unsafe extern "C-unwind" fn(user_data: *mut c_void)>;

/// Callbacks that read the application's own log. They must return only durable data. They are
/// called one at a time, on the thread of the call that needs the result. A function returns
/// RAFTCORE_OK, RAFTCORE_ERR_COMPACTED, RAFTCORE_ERR_UNAVAILABLE,
/// RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE or RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE; anything else counts
/// as RAFTCORE_ERR_STORAGE, and the call's error message then contains that status and the
/// function's error->message. Use raftcore_error_set_message for a longer message.
///
/// The output pointers passed to a storage callback are never NULL, and the outputs start empty:
/// numbers are zero and arrays have no elements. A callback must not write beyond the struct_size
/// of an output struct. It must set an array's stride to the size of one element. The application
/// keeps ownership of the data that an output points to. That data must stay valid until any of the
/// storage's callbacks is called again, or until the call that needed the data returns. The library
/// copies the data before then.
///
/// A callback must not call into the node that is calling it (RAFTCORE_ERR_REENTRY), nor wait for a
/// thread that does. It must not longjmp; a C++ exception that escapes from it aborts the process.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_storage_callbacks {
    /// sizeof(raftcore_storage_callbacks), set by the caller.
    pub struct_size: usize,
    /// Passed as the first argument to every callback.
    pub user_data: *mut c_void,
    /// The stored hard state, and the membership as of raftcore_config.applied.
    pub initial_state: raftcore_initial_state_fn,
    /// Reads a range of entries, and sets their stride.
    pub entries: raftcore_entries_fn,
    /// The term of one entry.
    pub term: raftcore_term_fn,
    /// The index of the first stored entry; the snapshot's index plus one if there is no entry.
    /// It is 1 in a new storage.
    pub first_index: raftcore_index_fn,
    /// The index of the last entry; the snapshot's index if there is no entry.
    pub last_index: raftcore_index_fn,
    /// The latest snapshot, with its conf_state.
    pub snapshot: raftcore_snapshot_fn,
    /// Called exactly once, when neither the application nor a node uses the storage any more: on
    /// the thread of the last raftcore_storage_destroy or raftcore_node_destroy. It may use other
    /// nodes and storages. It is the only function that may be NULL.
    pub finalizer: raftcore_finalizer_fn,
}

sized!(raftcore_storage_callbacks);

/// A validated set of storage callbacks, in which only the finalizer may be NULL.
pub(crate) struct Callbacks(raftcore_storage_callbacks);

// SAFETY: the header says that a callback runs on whichever thread calls the library. So the
// application must make the data behind `user_data` safe to use from those threads.
unsafe impl Send for Callbacks {}

impl Callbacks {
    pub(crate) fn new(table: raftcore_storage_callbacks) -> Result<Self, Failure> {
        let missing = [
            ("callbacks->initial_state", table.initial_state.is_none()),
            ("callbacks->entries", table.entries.is_none()),
            ("callbacks->term", table.term.is_none()),
            ("callbacks->first_index", table.first_index.is_none()),
            ("callbacks->last_index", table.last_index.is_none()),
            ("callbacks->snapshot", table.snapshot.is_none()),
        ];
        match missing.into_iter().find(|(_, missing)| *missing) {
            Some((name, _)) => Err(Failure::null(name)),
            None => Ok(Self(table)),
        }
    }

    /// Calls one callback with an empty error struct, and converts its status.
    fn call(
        &self,
        act: impl FnOnce(*mut c_void, *mut raftcore_error) -> Option<raftcore_status>,
    ) -> Result<(), StorageError> {
        let mut error = raftcore_error::empty();
        match act(self.0.user_data, &raw mut error) {
            Some(RAFTCORE_OK) => Ok(()),
            Some(RAFTCORE_ERR_COMPACTED) => Err(StorageError::Compacted),
            Some(RAFTCORE_ERR_UNAVAILABLE) => Err(StorageError::Unavailable),
            Some(RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE) => Err(StorageError::TemporarilyUnavailable),
            Some(RAFTCORE_ERR_SNAPSHOT_UNAVAILABLE) => {
                Err(StorageError::SnapshotTemporarilyUnavailable)
            }
            Some(status) => {
                let text = error.text();
                let text =
                    if text.is_empty() { "the callback set no error message" } else { &text };
                Err(StorageError::failed(format!("callback status {status}: {text}")))
            }
            // Unreachable: `new` has checked that the callback is set.
            None => Err(StorageError::failed("the callback is missing")),
        }
    }
}

impl Storage for Callbacks {
    fn initial_state(&self) -> Result<(HardState, ConfState), StorageError> {
        let mut hard = raftcore_hard_state { term: 0, vote: 0, commit: 0 };
        let mut conf = raftcore_conf_state::EMPTY;
        // SAFETY: the program supplied the callback and its user_data, and we own the outputs.
        self.call(|user_data, error| unsafe {
            self.0.initial_state.map(|f| f(user_data, &raw mut hard, &raw mut conf, error))
        })?;
        // SAFETY: the header requires the callback's output to stay valid until the next callback.
        let conf = unsafe { membership::copy_state(&raw const conf, "conf_state") };
        Ok((entry::hard_state(hard).map_err(wrong)?, conf.map_err(wrong)?))
    }

    fn entries(&self, low: Index, high: Index, max_bytes: u64) -> Result<Entries, StorageError> {
        let mut entries = raftcore_entries::EMPTY;
        // SAFETY: the application supplied the callback and its user_data, and we own the outputs.
        self.call(|user_data, error| unsafe {
            let (low, high) = (low.0, high.0);
            self.0.entries.map(|f| f(user_data, low, high, max_bytes, &raw mut entries, error))
        })?;
        // SAFETY: the C header requires the callback's output to stay valid until the next
        // callback.
        unsafe { entry::copy_all(&raw const entries, "entries") }.map_err(wrong)
    }

    fn term(&self, index: Index) -> Result<Term, StorageError> {
        let mut term = 0;
        // SAFETY: the application supplied the callback and its user_data, and we own the outputs.
        self.call(|user_data, error| unsafe {
            self.0.term.map(|f| f(user_data, index.0, &raw mut term, error))
        })?;
        Ok(Term(term))
    }

    fn first_index(&self) -> Result<Index, StorageError> {
        let mut index = 0;
        // SAFETY: the application supplied the callback and its user_data, and we own the outputs.
        self.call(|user_data, error| unsafe {
            self.0.first_index.map(|f| f(user_data, &raw mut index, error))
        })?;
        Ok(Index(index))
    }

    fn last_index(&self) -> Result<Index, StorageError> {
        let mut index = 0;
        // SAFETY: the application supplied the callback and its user_data, and we own the outputs.
        self.call(|user_data, error| unsafe {
            self.0.last_index.map(|f| f(user_data, &raw mut index, error))
        })?;
        Ok(Index(index))
    }

    fn snapshot(&self) -> Result<Snapshot, StorageError> {
        let mut snapshot = raftcore_snapshot::EMPTY;
        // SAFETY: the application supplied the callback and its user_data, and we own the outputs.
        self.call(|user_data, error| unsafe {
            self.0.snapshot.map(|f| f(user_data, &raw mut snapshot, error))
        })?;
        if snapshot.index == 0 && snapshot.conf_state.is_null() {
            return Ok(Snapshot::default());
        }
        // SAFETY: the C header requires the callback's output to stay valid until the next
        // callback.
        unsafe { snapshot::copy(&raw const snapshot, "snapshot") }.map_err(wrong)
    }
}

impl Drop for Callbacks {
    fn drop(&mut self) {
        if let Some(finalizer) = self.0.finalizer {
            // SAFETY: the storage's last owner is being dropped, so the finalizer is called only
            // this once.
            unsafe { finalizer(self.0.user_data) }
        }
    }
}

/// Builds the error for a callback that returned invalid data.
fn wrong(failure: Failure) -> StorageError {
    StorageError::failed(failure.into_text())
}
