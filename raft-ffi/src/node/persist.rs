//! Persisting a Ready.
//!
//! raftcore_node_persist is all that a program with one group needs. A program with many groups in
//! one folder writes the Readies of all of them, and then makes them durable with one sync:
//!
//!     for (i = 0; i < count; i++) raftcore_node_write(nodes[i], readies[i], NULL, 0, &error);
//!     raftcore_folder_sync(folder, &error);
//!
//! After that it sends the messages_after_sync of each.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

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

/// Stores snapshot, entries and hard state of the outstanding Ready. With a storage in a folder,
/// they are durable when it returns, if must_sync is set; other calls on the node can run
/// meanwhile. With the memory storage no payload is copied. Calling it twice is harmless.
///
/// Fails with RAFTCORE_ERR_STALE_READY when ready is not the outstanding Ready,
/// RAFTCORE_ERR_NOT_MEMORY when the storage is a table of callbacks. In a folder also with
/// RAFTCORE_ERR_DISK_FULL: free some space and call it again. Or with RAFTCORE_ERR_STOPPED: the
/// Ready is not durable, so send no more of its messages, and open the folder again.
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

/// Bit of parts: the snapshot.
pub const RAFTCORE_PERSIST_SNAPSHOT: u32 = 1;
/// Bit of parts: the entries. If the Ready has a snapshot, persist the snapshot first.
pub const RAFTCORE_PERSIST_ENTRIES: u32 = 2;
/// Bit of parts: the hard state.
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

/// As raftcore_node_persist, but in a folder the data is durable only after the next
/// raftcore_folder_sync, which several groups can share. The write is atomic, and never becomes
/// durable without the earlier writes. The same write stores records, an array of count elements:
/// see raftcore_storage_write_records.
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
        // SAFETY: as above.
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

/// Writes parts of a Ready into the next batch of the folder. The node is not locked meanwhile,
/// because a snapshot is written to disk immediately.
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

/// Writes the selected parts to the memory storage, and records which parts are persisted.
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
