//! Storage.
//!
//! A node reads its log from a storage, and never writes to it. There are three kinds of storage.
//! The application writes each Ready to the first two with raftcore_node_persist:
//!
//! - a durable storage in a folder on disk: see raftcore_storage_open;
//! - a memory storage, for tests and for applications that write their own log and load it into the
//!   storage at startup;
//! - a table of callbacks that read the application's own log: see "Custom storage".
//!
//! A storage is used by one node at a time. It is reference-counted, so the node and the
//! application's storage handle may be destroyed in either order. Storage functions may be called
//! from any thread while a node uses the storage. Functions that write fail with
//! RAFTCORE_ERR_NOT_MEMORY on a storage that is implemented by callbacks. In a data folder,
//! raftcore_storage_append, raftcore_storage_set_hard_state and raftcore_storage_apply_snapshot
//! sync before they return. Other writes are durable after the next sync. A write to a data folder
//! can fail with the errors of raftcore_folder_sync, and is retried as described for that function.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use std::sync::Arc;

use raftcore::{Index, MemoryStorage, Ready, Storage};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::abi::sized;
use crate::abi::slice::{self, Out};
use crate::abi::status::raftcore_status;
use crate::storage::backend::Backend;
use crate::values::entry::{self, raftcore_entries, raftcore_hard_state};
use crate::values::membership::{self, raftcore_conf_state};
use crate::values::snapshot::{self, raftcore_snapshot};

/// A stored log.
pub struct raftcore_storage {
    backend: Backend,
}

/// Creates an empty memory storage and writes its address to out. conf_state is the group's initial
/// membership. Pass NULL for a member that joins an existing group, or if the group is started with
/// raftcore_node_bootstrap. The caller owns the storage and frees it with raftcore_storage_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_create_memory(
    conf_state: *const raftcore_conf_state,
    out: *mut *mut raftcore_storage,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `out` is valid or NULL.
        let out = unsafe { Out::required(out, "out") }?;
        let storage = if conf_state.is_null() {
            MemoryStorage::new()
        } else {
            // SAFETY: the caller guarantees that `conf_state` is valid or NULL.
            let state = unsafe { membership::copy_state(conf_state, "conf_state") }?;
            MemoryStorage::with_conf_state(state)
        };
        out.write(raftcore_storage::give(Backend::memory(storage)));
        Ok(())
    })
}

/// Destroys a handle of a storage. A node that uses the storage keeps it alive. NULL is allowed;
/// the pointer must not be used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_destroy(storage: *mut raftcore_storage) {
    guard!(else (), {
        if !storage.is_null() {
            live_objects::dies(storage);
            // SAFETY: the pointer came from `give`, and the caller does not use it again.
            drop(unsafe { Box::from_raw(storage) });
        }
    });
}

/// For bindings only. Allows several nodes on the storage at a time (1), or refuses a second node
/// (0, the default). In a garbage-collected language, a program may create a new node on the
/// storage of an old node that is unused but not destroyed yet. Two nodes that both run would
/// corrupt the log.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_set_shared(
    storage: *mut raftcore_storage,
    shared: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let shared = sized::switch(shared, "shared")?;
        // SAFETY: the caller guarantees that `storage` is valid or NULL.
        unsafe { of(storage) }?.set_shared(shared);
        Ok(())
    })
}

/// Appends entries, which must be consecutive. They replace the stored entries from their first
/// index on. The payloads are copied. Fails with RAFTCORE_ERR_GAP if they would leave a gap in the
/// log.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_append(
    storage: *mut raftcore_storage,
    entries: *const raftcore_entries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, entries) = unsafe { (of(storage)?, entry::copy_all(entries, "entries")?) };
        let Some(log) = storage.group_log() else {
            return Ok(storage.memory_log()?.append(&entries)?);
        };
        let mut ready = Ready::default();
        ready.entries = entries;
        Ok(log.store(ready)?)
    })
}

/// Sets the membership that a newly created node starts with. This function is for applications
/// that store the membership with their own state and set raftcore_config.applied. The call does
/// not affect a running node. However, raftcore_storage_create_snapshot uses the membership that
/// was set. Membership changes stay in the log even if the application rejects them. Pass the
/// node's current membership to this function so that later snapshots exclude the changes rejected
/// so far. A data folder does not persist this membership: call this function at each start, or see
/// raftcore_storage_write_membership.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_set_conf_state(
    storage: *mut raftcore_storage,
    conf_state: *const raftcore_conf_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, state) =
            unsafe { (of(storage)?, membership::copy_state(conf_state, "conf_state")?) };
        match storage.group_log() {
            Some(log) => log.set_conf_state(state)?,
            None => storage.memory_log()?.set_conf_state(state),
        }
        Ok(())
    })
}

/// Sets the hard state.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_set_hard_state(
    storage: *mut raftcore_storage,
    hard_state: *const raftcore_hard_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, state) = unsafe { (of(storage)?, entry::copy_hard_state(hard_state)?) };
        let Some(log) = storage.group_log() else {
            storage.memory_log()?.set_hard_state(state);
            return Ok(());
        };
        let mut ready = Ready::default();
        ready.hard_state = Some(state);
        Ok(log.store(ready)?)
    })
}

/// Replaces the whole log with a snapshot. The data is copied. Fails with
/// RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the snapshot is not newer than the stored snapshot.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_apply_snapshot(
    storage: *mut raftcore_storage,
    snapshot: *const raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, snapshot) = unsafe { (of(storage)?, snapshot::copy(snapshot, "snapshot")?) };
        let Some(log) = storage.group_log() else {
            return Ok(storage.memory_log()?.apply_snapshot(snapshot)?);
        };
        let mut ready = Ready::default();
        ready.snapshot = Some(Arc::new(snapshot));
        Ok(log.store(ready)?)
    })
}

/// Creates a snapshot of the application's state after the entry at index, which must be applied.
/// The data is copied. The log is unchanged until raftcore_storage_compact. conf_state is the
/// membership after the entry at index, as raftcore_node_apply_conf_change_entry last returned it.
/// If conf_state is NULL, the library derives it: it starts from the stored membership, and applies
/// the membership changes that follow in the log. The node logs a warning about those changes. If
/// the application has vetoed a change, it must pass conf_state, or call
/// raftcore_storage_set_conf_state first. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the
/// stored snapshot is at least as new, and with RAFTCORE_ERR_UNAVAILABLE when index is beyond the
/// last entry. Unless out is NULL, the snapshot is written to out; the caller then owns it and
/// frees it with raftcore_snapshot_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_create_snapshot(
    storage: *mut raftcore_storage,
    index: u64,
    conf_state: *const raftcore_conf_state,
    data: *const c_void,
    len: usize,
    out: *mut *mut raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, state, data, out) = unsafe {
            let state = if conf_state.is_null() {
                None
            } else {
                Some(membership::copy_state(conf_state, "conf_state")?)
            };
            (of(storage)?, state, slice::copy(data, len, "data")?, Out::optional(out))
        };
        let index = Index(index);
        let snapshot = match (storage.group_log(), state) {
            (Some(log), Some(state)) => {
                log.storage.create_snapshot(index, Some(state), &data)?;
                out.is_wanted().then(|| log.storage.snapshot()).transpose()?
            }
            (Some(log), None) => {
                let (members, warning) = log.members_at(index)?;
                log.storage.create_snapshot(index, Some(members), &data)?;
                storage.warn(warning);
                out.is_wanted().then(|| log.storage.snapshot()).transpose()?
            }
            (None, state) => {
                let mut log = storage.memory_log()?;
                let made = log.create_snapshot(index, state, data)?;
                storage.warn(log.take_warning());
                Some(made)
            }
        };
        if let Some(snapshot) = snapshot.filter(|_| out.is_wanted()) {
            out.write(snapshot::give(snapshot));
        }
        Ok(())
    })
}

/// Drops the entries up to index, which must be applied and contained in the stored snapshot. Keep
/// some entries for slow members, because a member that needs dropped entries is sent the snapshot.
/// Fails with RAFTCORE_ERR_COMPACTED when the entries are already dropped, and with
/// RAFTCORE_ERR_UNAVAILABLE when index is beyond the last entry. In a data folder, either the
/// stored snapshot or the membership from raftcore_storage_write_membership must reach up to index.
/// If neither does, the call fails with RAFTCORE_ERR_MISUSE, because a restart would need the
/// dropped entries.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_compact(
    storage: *mut raftcore_storage,
    index: u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `storage` is valid or NULL.
        let storage = unsafe { of(storage) }?;
        match storage.group_log() {
            Some(log) => Ok(log.storage.compact(Index(index))?),
            None => Ok(storage.memory_log()?.compact(Index(index))?),
        }
    })
}

/// Writes to out the index of the first stored entry; the snapshot's index plus one if there is no
/// entry.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_first_index(
    storage: *const raftcore_storage,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(storage.read(|log| log.first_index())?.0);
        Ok(())
    })
}

/// Writes to out the index of the last entry; the snapshot's index if there is no entry.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_last_index(
    storage: *const raftcore_storage,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(storage.read(|log| log.last_index())?.0);
        Ok(())
    })
}

/// Writes to out the term of the entry at index, which may be the first index minus one.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_term(
    storage: *const raftcore_storage,
    index: u64,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(storage.read(|log| log.term(Index(index)))?.0);
        Ok(())
    })
}

/// Writes to out the entries in the range [low, high), up to an encoded size of max_bytes, but at
/// least one entry. The caller owns them and frees them with raftcore_entries_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_entries(
    storage: *const raftcore_storage,
    low: u64,
    high: u64,
    max_bytes: u64,
    out: *mut *mut raftcore_entries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        let entries = storage.read(|log| log.entries(Index(low), Index(high), max_bytes))?;
        out.write(entry::give(entries));
        Ok(())
    })
}

/// Writes the stored hard state to hard_state and the stored membership to conf_state; each may
/// be NULL. The caller owns the membership and frees it with raftcore_conf_state_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_initial_state(
    storage: *const raftcore_storage,
    hard_state: *mut raftcore_hard_state,
    conf_state: *mut *mut raftcore_conf_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, hard_out, conf_out) =
            unsafe { (of(storage)?, Out::optional(hard_state), Out::optional(conf_state)) };
        let (hard, conf) = match storage.group_log() {
            Some(log) => log.initial_state()?,
            None => storage.read(|log| log.initial_state())?,
        };
        hard_out.write(hard.into());
        if conf_out.is_wanted() {
            conf_out.write(membership::give_state(conf));
        }
        Ok(())
    })
}

/// Writes the latest snapshot to out; its index is 0 if no snapshot is stored. The caller owns it
/// and frees it with raftcore_snapshot_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_snapshot(
    storage: *const raftcore_storage,
    out: *mut *mut raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(snapshot::give(storage.read(|log| log.snapshot())?));
        Ok(())
    })
}

impl raftcore_storage {
    /// Returns a handle that the caller owns.
    pub(crate) fn give(backend: Backend) -> *mut Self {
        live_objects::born(Box::into_raw(Box::new(Self { backend })))
    }
}

/// Validates the caller's storage pointer, and returns the storage.
///
/// # Safety
/// `storage` must be NULL, or point to a storage that stays alive for as long as the returned
/// reference is used.
pub(crate) unsafe fn of<'a>(storage: *const raftcore_storage) -> Result<&'a Backend, Failure> {
    live_objects::check(storage, "storage")?;
    // SAFETY: the caller upholds this function's safety contract.
    match unsafe { storage.as_ref() } {
        Some(storage) => Ok(&storage.backend),
        None => Err(Failure::null("storage")),
    }
}
