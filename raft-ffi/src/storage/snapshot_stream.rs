//! Writing and reading snapshots as streams of bytes.
//!
//! With a storage in a data folder, a snapshot need not fit into memory. Its contents are written
//! and read in chunks, and the data field of raftcore_snapshot holds only a short reference to the
//! contents. To store the application's state as the latest snapshot:
//!
//!     raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT;
//!     about.index = applied;
//!     raftcore_storage_write_snapshot(storage, &about, &writer, &error);
//!     while (next_piece(&bytes, &len)) raftcore_snapshot_writer_write(writer, bytes, len, &error);
//!     raftcore_snapshot_writer_finish(writer, &snapshot, &error);
//!     raftcore_storage_store_snapshot(storage, snapshot, &error);
//!
//! A message with a streamed snapshot contains only a reference to the contents, which the receiver
//! cannot resolve. The transport must therefore also send the contents, which it reads with
//! raftcore_storage_open_snapshot. The receiver writes the contents with
//! raftcore_storage_write_snapshot, passing the message's snapshot as the about argument. The
//! receiver then replaces the message's snapshot with the result of
//! raftcore_snapshot_writer_finish, and steps the message with raftcore_node_step_message. When a
//! Ready contains the snapshot, raftcore_node_persist makes it the stored snapshot, and the
//! application restores its state from raftcore_storage_open_snapshot.
//!
//! Snapshot writers and readers may be used from any thread, because each has its own lock.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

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
    /// The underlying writer, or `None` after `raftcore_snapshot_writer_finish`.
    writer: Mutex<Option<SnapshotWriter>>,
}

/// A stored snapshot that is being read.
pub struct raftcore_snapshot_reader {
    reader: Mutex<SnapshotReader>,
}

/// Tells whether a snapshot's contents are stored separately. The data field of such a snapshot
/// holds only a short reference. Read the contents with raftcore_storage_open_snapshot. Returns 1
/// for such a snapshot, 0 for any other, or a negative status.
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
/// change until raftcore_storage_store_snapshot or raftcore_node_persist stores the finished
/// snapshot. The argument `about` gives the snapshot's index, term and membership, and about->data
/// is ignored. If about->term is 0, the term of the entry at about->index is used. If
/// about->conf_state is NULL, the stored membership is used, with the later membership changes in
/// the log applied to it. That membership is correct only if the application has rejected none of
/// those changes. The caller owns the writer and frees it with raftcore_snapshot_writer_destroy.
/// Fails with RAFTCORE_ERR_NOT_DURABLE when the storage is not in a data folder, or with
/// RAFTCORE_ERR_DISK_FULL.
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
            // SAFETY: the caller guarantees that the pointers in `about` are valid.
            unsafe { membership::copy_state(about.conf_state, "about->conf_state") }?
        };
        let writer = log.write_snapshot(Position { term, index }, members)?;
        let writer = raftcore_snapshot_writer { writer: Mutex::new(Some(writer)) };
        out.write(live_objects::born(Box::into_raw(Box::new(writer))));
        Ok(())
    })
}

/// Writes the next chunk of the snapshot's contents. After RAFTCORE_ERR_DISK_FULL the snapshot is
/// unusable.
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

/// Makes the written contents durable, and writes to out a snapshot whose data is a reference to
/// the contents. The caller owns the snapshot and frees it with raftcore_snapshot_destroy. A
/// restart deletes the contents, unless raftcore_storage_store_snapshot or raftcore_node_persist
/// has stored the snapshot.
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
/// members that are far behind. The snapshot is durable after the next sync. The log is unchanged
/// until raftcore_storage_compact. Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE if the stored
/// snapshot is at least as new. Fails with RAFTCORE_ERR_UNKNOWN_SNAPSHOT if the snapshot's data is
/// a reference to contents that are not in this data folder, or that were written for another
/// group.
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
/// RAFTCORE_ERR_UNKNOWN_SNAPSHOT when the snapshot has already been replaced by a newer one. In
/// that case, report to the node that sending the snapshot failed.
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

/// Reads the next chunk of the snapshot's contents into buffer, which has room for size bytes, and
/// writes the chunk's length to len; 0 means the end. Fails with RAFTCORE_ERR_DAMAGED if the
/// contents are corrupt.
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
        // Fill the buffer, because each call clears all of it.
        let (mut reader, mut count) = (reader.lock(), 0);
        loop {
            match reader.read(&mut buffer[count..]) {
                Ok(read @ 1..) => count += read,
                Err(error) if count == 0 => return Err(raftcore_log::Error::from(error).into()),
                // After some bytes, the next call reports the error.
                _ => break,
            }
        }
        len.write(count);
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
/// `writer` must be NULL, or point to a writer that stays alive for as long as the returned
/// reference is used.
unsafe fn of_writer<'a>(
    writer: *const raftcore_snapshot_writer,
) -> Result<&'a Mutex<Option<SnapshotWriter>>, Failure> {
    live_objects::check(writer, "writer")?;
    // SAFETY: the caller upholds this function's safety contract.
    let writer = unsafe { writer.as_ref() }.ok_or_else(|| Failure::null("writer"))?;
    Ok(&writer.writer)
}

/// # Safety
/// `reader` must be NULL, or point to a reader that stays alive for as long as the returned
/// reference is used.
unsafe fn of_reader<'a>(
    reader: *const raftcore_snapshot_reader,
) -> Result<&'a Mutex<SnapshotReader>, Failure> {
    live_objects::check(reader, "reader")?;
    // SAFETY: the caller upholds this function's safety contract.
    let reader = unsafe { reader.as_ref() }.ok_or_else(|| Failure::null("reader"))?;
    Ok(&reader.reader)
}
