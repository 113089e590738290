//! Persisting a Ready.
//!
//! An application with one group needs only raftcore_node_persist. An application with many groups
//! in one data folder writes the Ready of each group, and then makes all the writes durable with
//! one sync:
//!
//!     for (i = 0; i < count; i++) raftcore_node_write(nodes[i], readies[i], NULL, 0, &error);
//!     raftcore_folder_sync(folder, &error);
//!
//! After raftcore_folder_sync returns, the application sends the messages_after_sync of each Ready.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use raftcore::{Node, Ready, Snapshot};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice;
use crate::abi::status::raftcore_status;
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, Handle, State};
use crate::node::ready_types::raftcore_ready;
use crate::storage::backend::Held;
use crate::storage::group_data::{self, raftcore_record};
use crate::storage::group_log::GroupLog;

/// Stores the snapshot, entries and hard state of the outstanding Ready. If the storage is in a
/// data folder and must_sync is set, the data is durable when this call returns. Other calls on the
/// node can run during the disk write. With the memory storage, no payload is copied. Persisting a
/// Ready twice is harmless.
///
/// Persisting fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready, and with
/// RAFTCORE_ERR_NOT_MEMORY when the storage is implemented by callbacks. A storage in a data folder
/// has two more errors. After RAFTCORE_ERR_DISK_FULL, free some space and repeat the call. After
/// RAFTCORE_ERR_STOPPED, the Ready is not durable: send no more of its messages, and reopen the
/// data folder.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_persist(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL; `ready` is only compared,
        // never dereferenced.
        persist(unsafe { locked_node::of(node) }?, ready, PERSIST_ALL)
    })
}

/// Flag for raftcore_node_persist_parts: store the snapshot.
pub const RAFTCORE_PERSIST_SNAPSHOT: u32 = 1;
/// Flag for raftcore_node_persist_parts: store the entries. If the Ready has a snapshot, persist
/// the snapshot first.
pub const RAFTCORE_PERSIST_ENTRIES: u32 = 2;
/// Flag for raftcore_node_persist_parts: store the hard state.
pub const RAFTCORE_PERSIST_HARD_STATE: u32 = 4;

/// As raftcore_node_persist, but stores only the parts selected by RAFTCORE_PERSIST_ bits. It is
/// for programs that write the parts to disk one after the other.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_persist_parts(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    parts: u32,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        if parts & !PERSIST_ALL != 0 {
            return Err(Failure::number("parts", parts));
        }
        // SAFETY: the caller guarantees that `node` is valid or NULL; `ready` is only compared,
        // never dereferenced.
        persist(unsafe { locked_node::of(node) }?, ready, parts)
    })
}

/// Like raftcore_node_persist, but does not sync a data folder: the data is durable only after the
/// next raftcore_folder_sync, which several groups can share. The write is atomic, and never
/// becomes durable before earlier writes do. records is an array of count application records that
/// are stored in the same atomic write: see raftcore_storage_write_records.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_write(
    node: *mut raftcore_node,
    ready: *const raftcore_ready,
    records: *const raftcore_record,
    count: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL; `ready` is only
        // compared, never dereferenced.
        let (node, records) =
            unsafe { (locked_node::of(node)?, slice::array(records, count, "records")?) };
        // SAFETY: the caller guarantees that the pointers in each record are valid or NULL.
        let records = unsafe { group_data::values(records) }?;
        match node.backend().group_log() {
            Some(log) => write(node, log, ready, PERSIST_ALL, &records),
            None if records.is_empty() => node.call(|state| state.persist(ready, PERSIST_ALL)),
            None => node.backend().needed_group_log().map(drop),
        }
    })
}

pub(crate) const PERSIST_ALL: u32 =
    RAFTCORE_PERSIST_SNAPSHOT | RAFTCORE_PERSIST_ENTRIES | RAFTCORE_PERSIST_HARD_STATE;

pub(crate) fn persist(
    node: &Handle,
    ready: *const raftcore_ready,
    parts: u32,
) -> Result<(), Failure> {
    let Some(log) = node.backend().group_log() else {
        return node.call(|state| state.persist(ready, parts));
    };
    write(node, log, ready, parts, &[])?;
    let must_sync = node.call(|state| Ok(state.ready.find(ready)?.ready()?.must_sync))?;
    if must_sync { Ok(log.folder.sync()?) } else { Ok(()) }
}

/// Adds the selected parts of a Ready to the data folder's next write batch. A snapshot is not
/// batched, but written to disk immediately. Because this can block, the node's lock is not held
/// during the write.
fn write(
    node: &Handle,
    log: &GroupLog,
    address: *const raftcore_ready,
    parts: u32,
    records: &[(u64, &[u8])],
) -> Result<(), Failure> {
    let missing = node.call(|state| {
        let slot = state.ready.find(address)?;
        Ok(select(slot.ready()?, parts & !slot.persisted))
    })?;
    log.storage.write_with(&missing, records)?;
    node.call(|state| {
        state.ready.find(address)?.persisted |= parts;
        Ok(())
    })
}

/// Returns a copy of `ready` that contains only the selected parts.
fn select(ready: &Ready, parts: u32) -> Ready {
    let mut selected = Ready::default();
    if parts & RAFTCORE_PERSIST_SNAPSHOT != 0 {
        selected.snapshot.clone_from(&ready.snapshot);
    }
    if parts & RAFTCORE_PERSIST_ENTRIES != 0 {
        selected.entries = ready.entries.clone();
    }
    if parts & RAFTCORE_PERSIST_HARD_STATE != 0 {
        selected.hard_state = ready.hard_state;
    }
    selected
}

impl State {
    /// Puts parts of the outstanding Ready into the memory storage.
    fn persist(&mut self, address: *const raftcore_ready, parts: u32) -> Result<(), Failure> {
        let slot = self.ready.find(address)?;
        let mut persisted = slot.persisted;
        let result = in_memory(&mut self.core, slot.ready()?, parts, &mut persisted);
        slot.persisted = persisted;
        result
    }
}

/// Writes the selected parts of a Ready (snapshot, entries, hard state) to the memory storage, and
/// records which parts are persisted.
#[inline(never)]
pub(crate) fn in_memory(
    core: &mut Node<Held>,
    ready: &Ready,
    parts: u32,
    persisted: &mut u32,
) -> Result<(), Failure> {
    let storage = core.storage_mut().memory_log()?;
    let missing = parts & !*persisted;
    if let (Some(snapshot), true) = (&ready.snapshot, missing & RAFTCORE_PERSIST_SNAPSHOT != 0) {
        storage.apply_snapshot(Snapshot::clone(snapshot))?;
        *persisted |= RAFTCORE_PERSIST_SNAPSHOT;
    }
    if missing & RAFTCORE_PERSIST_ENTRIES != 0 {
        storage.append(&ready.entries)?;
        *persisted |= RAFTCORE_PERSIST_ENTRIES;
    }
    if let (Some(state), true) = (ready.hard_state, missing & RAFTCORE_PERSIST_HARD_STATE != 0) {
        storage.set_hard_state(state);
        *persisted |= RAFTCORE_PERSIST_HARD_STATE;
    }
    Ok(())
}
