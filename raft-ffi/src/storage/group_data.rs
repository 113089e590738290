//! Storing a group's application records and membership in a data folder.
//!
//! Besides its log, a group in a data folder can store small application records. It can also store
//! the membership, for an application that persists its own state. These writes are durable after
//! the next raftcore_folder_sync, or the next raftcore_node_persist that syncs. The functions in
//! this section fail with RAFTCORE_ERR_NOT_DURABLE when the storage is not in a data folder.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use raftcore::Index;

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out, raftcore_buffer, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::storage::stored_log::{self, raftcore_storage};
use crate::values::membership::{self, raftcore_conf_state};

/// A small key-value record of the application.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_record {
    /// The record's key.
    pub key: u64,
    /// The record's value. Records stay in memory, so keep them small.
    pub value: raftcore_slice,
}

/// Writes an array of count records atomically. Each replaces the record with the same key, and an
/// empty value deletes it. To write records atomically with a Ready, see raftcore_node_write.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_write_records(
    storage: *mut raftcore_storage,
    records: *const raftcore_record,
    count: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, records) =
            unsafe { (stored_log::of(storage)?, slice::array(records, count, "records")?) };
        // SAFETY: the caller guarantees that the pointers in each record are valid or NULL.
        let records = unsafe { values(records) }?;
        Ok(storage.needed_group_log()?.storage.write_records(&records)?)
    })
}

/// Writes to out the contents of the record with this key; empty when there is none. The caller
/// owns the buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_record(
    storage: *const raftcore_storage,
    key: u64,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (stored_log::of(storage)?, Out::required(out, "out")?) };
        let records = storage.needed_group_log()?.storage.records()?;
        let found = records.into_iter().find(|(found, _)| *found == key);
        let value = found.map(|(_, value)| value.to_vec()).unwrap_or_default();
        out.write(raftcore_buffer::owning(value));
        Ok(())
    })
}

/// Stores the membership that is in effect after the entry at index. A restarted node starts with
/// this membership. This function is for applications that persist their own state and set
/// raftcore_config.applied. Call it when a membership change is applied or rejected, and before
/// raftcore_storage_compact. Entries after index may hold further membership changes, which a
/// restarted node needs. So compaction drops those entries only if a snapshot covers them.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_write_membership(
    storage: *mut raftcore_storage,
    index: u64,
    conf_state: *const raftcore_conf_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, members) = unsafe {
            (stored_log::of(storage)?, membership::copy_state(conf_state, "conf_state")?)
        };
        Ok(storage.needed_group_log()?.storage.set_conf_state(Index(index), members)?)
    })
}

/// Borrows the keys and values of the caller's records.
///
/// # Safety
/// The bytes that each record's `value` points to must stay valid for as long as `records` is
/// borrowed.
pub(crate) unsafe fn values(records: &[raftcore_record]) -> Result<Vec<(u64, &[u8])>, Failure> {
    let value = |record: &raftcore_record| {
        let raftcore_slice { data, len } = record.value;
        // SAFETY: the caller upholds this function's safety contract.
        Ok((record.key, unsafe { slice::array(data, len, "value") }?))
    };
    records.iter().map(value).collect()
}
