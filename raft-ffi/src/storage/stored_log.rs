//! Storage.
//!
//! A node reads its log from a storage and never writes to it: the application does, as a Ready
//! tells it, with raftcore_node_persist. There are three kinds:
//!
//! - one in a folder on disk, which is durable: see raftcore_storage_open;
//! - one in memory: for tests, and for an application that writes a log of its own, from which it
//!   fills the storage at start;
//! - a table of callbacks that read a log of the application's own.
//!
//! A storage is used by one node at a time. It is reference-counted: node and application may
//! destroy it in either order. Its functions may be called from any thread while a node uses it.
//! Those that change what is stored fail with RAFTCORE_ERR_NOT_MEMORY when it is a table of
//! callbacks. In a folder, what raftcore_storage_append, raftcore_storage_set_hard_state and
//! raftcore_storage_apply_snapshot store is durable when they return, and the rest after the next
//! sync. Such calls can then fail as raftcore_folder_sync does, and are repeated in the same way.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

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

/// Makes an empty memory storage and writes its address to out. conf_state is NULL for a new
/// member and for a group that is bootstrapped; otherwise the membership that the group has had
/// from the start. The caller owns it and frees it with raftcore_storage_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_create_memory(
    conf_state: *const raftcore_conf_state,
    out: *mut *mut raftcore_storage,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promise for `out`.
        let out = unsafe { Out::required(out, "out") }?;
        let storage = if conf_state.is_null() {
            MemoryStorage::new()
        } else {
            // SAFETY: the caller's promise for `conf_state`.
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
            // SAFETY: came from `give`, and the caller says that it is not used again.
            drop(unsafe { Box::from_raw(storage) });
        }
    });
}

/// Lets several nodes use the storage at a time (1) or refuses a second one (0, the default). For
/// programs that make a new node on the storage of one that they have not destroyed and do not use
/// any more, as happens in garbage-collected languages. Two nodes that both run would corrupt the
/// log.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_set_shared(
    storage: *mut raftcore_storage,
    shared: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let shared = sized::switch(shared, "shared")?;
        // SAFETY: the caller's promise for `storage`.
        unsafe { of(storage) }?.set_shared(shared);
        Ok(())
    })
}

/// Appends entries, which must be consecutive. They replace what is there from their first index
/// on. The payloads are copied. RAFTCORE_ERR_GAP when they do not follow the log without a gap.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_append(
    storage: *mut raftcore_storage,
    entries: *const raftcore_entries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, entries) = unsafe { (of(storage)?, entry::copy_all(entries, "entries")?) };
        let Some(log) = storage.group_log() else {
            return Ok(storage.memory_log()?.append(&entries)?);
        };
        let mut ready = Ready::default();
        ready.entries = entries;
        Ok(log.store(ready)?)
    })
}

/// Sets the membership that a node begins with: for a program that keeps it beside its own state,
/// together with raftcore_config.applied. A node that runs does not look at it again, but
/// raftcore_storage_create_snapshot does: if it is the node's present membership, the snapshot
/// leaves out the changes that were vetoed so far. In a folder it is not stored: call it at each
/// start, or see raftcore_storage_write_membership.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_set_conf_state(
    storage: *mut raftcore_storage,
    conf_state: *const raftcore_conf_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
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
        // SAFETY: the caller's promises for its arguments.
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

/// Replaces the whole log by a snapshot. The data is copied. RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE
/// when it is not newer than the stored one.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_apply_snapshot(
    storage: *mut raftcore_storage,
    snapshot: *const raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, snapshot) = unsafe { (of(storage)?, snapshot::copy(snapshot, "snapshot")?) };
        let Some(log) = storage.group_log() else {
            return Ok(storage.memory_log()?.apply_snapshot(snapshot)?);
        };
        let mut ready = Ready::default();
        ready.snapshot = Some(Arc::new(snapshot));
        Ok(log.store(ready)?)
    })
}

/// Makes a snapshot of the application's state after index, which must be applied. The log stays:
/// raftcore_storage_compact cuts it. conf_state is the membership after index, as
/// raftcore_node_apply_conf_change_entry returned it last; NULL: the stored one with the later
/// changes in the log, of which the node's log warns. After a veto pass the membership, or call
/// raftcore_storage_set_conf_state first. The data is copied.
/// RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the stored one is as new, RAFTCORE_ERR_UNAVAILABLE when
/// index is beyond the last. The snapshot is written to out, which may be NULL; the caller then
/// owns it and frees it with raftcore_snapshot_destroy.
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
        // SAFETY: the caller's promises for its arguments.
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
/// some entries that slow members may still need: a member that needs older ones gets the snapshot.
/// RAFTCORE_ERR_COMPACTED when that was done already, RAFTCORE_ERR_UNAVAILABLE when index is beyond
/// the last. In a folder RAFTCORE_ERR_MISUSE when neither the stored snapshot nor the membership of
/// raftcore_storage_write_membership reaches up to index: a restart would miss what was dropped.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_compact(
    storage: *mut raftcore_storage,
    index: u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promise for `storage`.
        let storage = unsafe { of(storage) }?;
        match storage.group_log() {
            Some(log) => Ok(log.storage.compact(Index(index))?),
            None => Ok(storage.memory_log()?.compact(Index(index))?),
        }
    })
}

/// Writes to out the index of the first entry that is there; one more than the snapshot's when
/// there is none.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_first_index(
    storage: *const raftcore_storage,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(storage.read(|log| log.first_index())?.0);
        Ok(())
    })
}

/// Writes to out the index of the last entry; the snapshot's when there is none.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_last_index(
    storage: *const raftcore_storage,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(storage.read(|log| log.last_index())?.0);
        Ok(())
    })
}

/// Writes to out the term of the entry at index, which may be the one right before the first.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_term(
    storage: *const raftcore_storage,
    index: u64,
    out: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(storage.read(|log| log.term(Index(index)))?.0);
        Ok(())
    })
}

/// Writes to out the entries from low up to, not including, high, cut off where their encoding
/// exceeds max_bytes, but at least one. The caller owns them and frees them with
/// raftcore_entries_destroy.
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
        // SAFETY: the caller's promises for its arguments.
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
        // SAFETY: the caller's promises for its arguments.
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

/// Writes the latest snapshot to out; one with index 0 when there is none. The caller owns it and
/// frees it with raftcore_snapshot_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_snapshot(
    storage: *const raftcore_storage,
    out: *mut *mut raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, out) = unsafe { (of(storage)?, Out::required(out, "out")?) };
        out.write(snapshot::give(storage.read(|log| log.snapshot())?));
        Ok(())
    })
}

impl raftcore_storage {
    /// A handle for the caller to own.
    pub(crate) fn give(backend: Backend) -> *mut Self {
        live_objects::born(Box::into_raw(Box::new(Self { backend })))
    }
}

/// The storage behind a pointer of the program's.
///
/// # Safety
/// `storage` is NULL or a storage that is not destroyed before the result is last used.
pub(crate) unsafe fn of<'a>(storage: *const raftcore_storage) -> Result<&'a Backend, Failure> {
    live_objects::check(storage, "storage")?;
    // SAFETY: as promised by the caller.
    match unsafe { storage.as_ref() } {
        Some(storage) => Ok(&storage.backend),
        None => Err(Failure::null("storage")),
    }
}
