//! Snapshots as streams.
//!
//! With a storage in a folder a snapshot need not fit into memory: its contents are written and
//! read in chunks, and data in raftcore_snapshot is a short reference to them. To store the
//! application's state as the latest snapshot:
//!
//!     raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT;
//!     about.index = applied;
//!     raftcore_storage_write_snapshot(storage, &about, &writer, &error);
//!     while (next_piece(&bytes, &len)) raftcore_snapshot_writer_write(writer, bytes, len, &error);
//!     raftcore_snapshot_writer_finish(writer, &snapshot, &error);
//!     raftcore_storage_store_snapshot(storage, snapshot, &error);
//!
//! A message with such a snapshot contains only the reference, which the receiver cannot resolve.
//! So the transport also sends the contents, which it reads with raftcore_storage_open_snapshot.
//! The receiver writes them as above, and passes the message's snapshot as the argument about. It
//! then puts the result of raftcore_snapshot_writer_finish into the message, and steps that with
//! raftcore_node_step_message. When a Ready contains the snapshot, raftcore_node_persist adopts it,
//! and the application restores its state from raftcore_storage_open_snapshot.
//!
//! Writers and readers may be used from any thread; they lock themselves.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::ffi::c_void;
use std::io::{Read as _, Write as _};

use parking_lot::Mutex;
use raftcore::{Index, Position, Storage as _, Term};
use raftcore_log::{SnapshotReader, SnapshotWriter, is_reference};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out};
use crate::abi::status::{RAFTCORE_ERR_MISUSE, raftcore_status};
use crate::abi::{live_objects, sized};
use crate::storage::stored_log::{self, raftcore_storage};
use crate::values::membership;
use crate::values::snapshot::{self, raftcore_snapshot};

/// A snapshot that is being written.
pub struct raftcore_snapshot_writer {
    /// `None` once the snapshot is finished.
    writer: Mutex<Option<SnapshotWriter>>,
}

/// A stored snapshot that is being read.
pub struct raftcore_snapshot_reader {
    reader: Mutex<SnapshotReader>,
}

/// Returns 1 if a snapshot's data is a reference to its contents, 0 if it is not, or a negative
/// status.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_is_reference(snapshot: *const raftcore_snapshot) -> i32 {
    guard!(else crate::abi::status::RAFTCORE_ERR_PANIC, {
        // SAFETY: the caller guarantees that `snapshot` is valid or NULL.
        let data = unsafe {
            sized::read(snapshot, "snapshot", raftcore_snapshot::EMPTY)
                .and_then(|read| slice::array(read.data.data, read.data.len, "snapshot->data"))
        };
        data.map_or_else(|failure| failure.status(), |data| is_reference(data).into())
    })
}

/// Starts writing a snapshot, and writes the address of its writer to out. The storage does not
/// change until the snapshot is adopted. about gives the snapshot's index, term and membership; its
/// data is ignored. A term of 0 selects the term of the entry at index. A conf_state of NULL
/// selects the stored membership plus the later changes in the log, which is correct only if the
/// application has rejected none of them. The caller owns the writer and frees it with
/// raftcore_snapshot_writer_destroy. Fails with RAFTCORE_ERR_NOT_DURABLE when the storage is not in
/// a folder, or with RAFTCORE_ERR_DISK_FULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_write_snapshot(
    storage: *mut raftcore_storage,
    about: *const raftcore_snapshot,
    out: *mut *mut raftcore_snapshot_writer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, about, out) = unsafe {
            let about = sized::read(about, "about", raftcore_snapshot::EMPTY)?;
            (stored_log::of(storage)?, about, Out::required(out, "out")?)
        };
        let group_log = storage.needed_group_log()?;
        let log = &group_log.storage;
        let index = Index(about.index);
        let term = if about.term == 0 { log.term(index)? } else { Term(about.term) };
        let members = if about.conf_state.is_null() {
            let (members, warning) = group_log.members_at(index)?;
            storage.warn(warning);
            members
        } else {
            // SAFETY: the caller guarantees that `about` is valid or NULL.
            unsafe { membership::copy_state(about.conf_state, "about->conf_state") }?
        };
        let writer = log.write_snapshot(Position { term, index }, members)?;
        let writer = raftcore_snapshot_writer { writer: Mutex::new(Some(writer)) };
        out.write(live_objects::born(Box::into_raw(Box::new(writer))));
        Ok(())
    })
}

/// Writes the next chunk of the contents. After RAFTCORE_ERR_DISK_FULL the snapshot is unusable.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_writer_write(
    writer: *mut raftcore_snapshot_writer,
    data: *const c_void,
    len: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (writer, data) =
            unsafe { (of_writer(writer)?, slice::array(data.cast::<u8>(), len, "data")?) };
        let mut writer = writer.lock();
        let written = writer.as_mut().ok_or_else(finished)?.write_all(data);
        Ok(written.map_err(raftcore_log::Error::from)?)
    })
}

/// Makes the contents durable, and writes to out a snapshot whose data refers to them. The caller
/// owns it and frees it with raftcore_snapshot_destroy. A restart removes the contents, unless the
/// snapshot was adopted, by raftcore_storage_store_snapshot or by raftcore_node_persist.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_writer_finish(
    writer: *mut raftcore_snapshot_writer,
    out: *mut *mut raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (writer, out) = unsafe { (of_writer(writer)?, Out::required(out, "out")?) };
        let writer = writer.lock().take().ok_or_else(finished)?;
        out.write(snapshot::give(writer.finish()?));
        Ok(())
    })
}

/// Frees a writer, and deletes its snapshot if that is unfinished. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_writer_destroy(writer: *mut raftcore_snapshot_writer) {
    guard!(else (), {
        if !writer.is_null() {
            live_objects::dies(writer);
            // SAFETY: the pointer came from `raftcore_storage_write_snapshot`, and the caller does
            // not use it again.
            drop(unsafe { Box::from_raw(writer) });
        }
    });
}

/// Stores a snapshot of the application's state as the latest snapshot, which a leader sends to
/// members that are far behind. It is durable after the next sync. The log is unchanged until
/// raftcore_storage_compact. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the stored snapshot
/// is at least as new, RAFTCORE_ERR_UNKNOWN_SNAPSHOT when its data refers to contents that are not
/// in this folder, or that were written for another group.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_store_snapshot(
    storage: *mut raftcore_storage,
    snapshot: *const raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, snapshot) =
            unsafe { (stored_log::of(storage)?, snapshot::copy(snapshot, "snapshot")?) };
        Ok(storage.needed_group_log()?.storage.store_snapshot(&snapshot)?)
    })
}

/// Opens the contents of a snapshot whose data is a reference, and writes the address of a reader
/// to out. An open reader keeps working even if a newer snapshot replaces this one. The caller owns
/// the reader and frees it with raftcore_snapshot_reader_destroy. Fails with
/// RAFTCORE_ERR_UNKNOWN_SNAPSHOT when a newer snapshot has already replaced it: report to the node
/// that sending has failed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_open_snapshot(
    storage: *const raftcore_storage,
    snapshot: *const raftcore_snapshot,
    out: *mut *mut raftcore_snapshot_reader,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, snapshot, out) = unsafe {
            let snapshot = snapshot::copy(snapshot, "snapshot")?;
            (stored_log::of(storage)?, snapshot, Out::required(out, "out")?)
        };
        let reader = storage.needed_group_log()?.storage.open_snapshot(&snapshot)?;
        let reader = raftcore_snapshot_reader { reader: Mutex::new(reader) };
        out.write(live_objects::born(Box::into_raw(Box::new(reader))));
        Ok(())
    })
}

/// Reads the next chunk of the contents into buffer, which has room for size bytes, and writes its
/// length to len; 0 means the end. Fails with RAFTCORE_ERR_DAMAGED if the contents are corrupt.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_reader_read(
    reader: *mut raftcore_snapshot_reader,
    buffer: *mut c_void,
    size: usize,
    len: *mut usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (reader, buffer, len) = unsafe {
            let buffer = slice::array_mut(buffer.cast::<u8>(), size, "buffer")?;
            (of_reader(reader)?, buffer, Out::required(len, "len")?)
        };
        let read = reader.lock().read(buffer);
        len.write(read.map_err(raftcore_log::Error::from)?);
        Ok(())
    })
}

/// Moves the read position to offset, or to the end if offset is beyond it, for example to resume a
/// broken transfer. Writes the total length of the contents to len, which may be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_reader_seek(
    reader: *mut raftcore_snapshot_reader,
    offset: u64,
    len: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (reader, len) = unsafe { (of_reader(reader)?, Out::optional(len)) };
        let mut reader = reader.lock();
        reader.seek_to(offset);
        len.write(SnapshotReader::bytes(&reader));
        Ok(())
    })
}

/// Frees a reader. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_reader_destroy(reader: *mut raftcore_snapshot_reader) {
    guard!(else (), {
        if !reader.is_null() {
            live_objects::dies(reader);
            // SAFETY: the pointer came from `raftcore_storage_open_snapshot`, and the caller does
            // not use it again.
            drop(unsafe { Box::from_raw(reader) });
        }
    });
}

fn finished() -> Failure {
    Failure::new(RAFTCORE_ERR_MISUSE, "the snapshot is finished already")
}

/// # Safety
/// `writer` is NULL or a writer that is not destroyed before the result is last used.
unsafe fn of_writer<'a>(
    writer: *const raftcore_snapshot_writer,
) -> Result<&'a Mutex<Option<SnapshotWriter>>, Failure> {
    live_objects::check(writer, "writer")?;
    // SAFETY: the caller upholds this function's safety contract.
    let writer = unsafe { writer.as_ref() }.ok_or_else(|| Failure::null("writer"))?;
    Ok(&writer.writer)
}

/// # Safety
/// `reader` is NULL or a reader that is not destroyed before the result is last used.
unsafe fn of_reader<'a>(
    reader: *const raftcore_snapshot_reader,
) -> Result<&'a Mutex<SnapshotReader>, Failure> {
    live_objects::check(reader, "reader")?;
    // SAFETY: the caller upholds this function's safety contract.
    let reader = unsafe { reader.as_ref() }.ok_or_else(|| Failure::null("reader"))?;
    Ok(&reader.reader)
}
