//! Snapshots as streams.
//!
//! With a storage in a folder a snapshot need not fit into memory: its contents are written and
//! read in pieces, and data in raftcore_snapshot is a short reference to them. The application's
//! own state becomes the latest snapshot so:
//!
//!     raftcore_snapshot about = RAFTCORE_SNAPSHOT_INIT;
//!     about.index = applied;
//!     raftcore_storage_write_snapshot(storage, &about, &writer, &error);
//!     while (next_piece(&bytes, &len)) raftcore_snapshot_writer_write(writer, bytes, len, &error);
//!     raftcore_snapshot_writer_finish(writer, &snapshot, &error);
//!     raftcore_storage_store_snapshot(storage, snapshot, &error);
//!
//! A message that carries such a snapshot has only the reference, which means nothing to the
//! receiver. The transport sends the contents beside it: raftcore_storage_open_snapshot reads them.
//! The receiver writes them in the same way, about being the message's snapshot. It puts what
//! raftcore_snapshot_writer_finish returned into the message and hands that in with
//! raftcore_node_step_message. When the Ready brings the snapshot, raftcore_node_persist adopts it,
//! and the application restores itself from raftcore_storage_open_snapshot.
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
    /// None when it is finished.
    writer: Mutex<Option<SnapshotWriter>>,
}

/// A stored snapshot that is being read.
pub struct raftcore_snapshot_reader {
    reader: Mutex<SnapshotReader>,
}

/// Whether the data of a snapshot is a reference to its contents: 1 or 0; or an error, below zero.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_is_reference(snapshot: *const raftcore_snapshot) -> i32 {
    guard!(else crate::abi::status::RAFTCORE_ERR_PANIC, {
        // SAFETY: the caller's promise for `snapshot`.
        let data = unsafe {
            sized::read(snapshot, "snapshot", raftcore_snapshot::EMPTY)
                .and_then(|read| slice::array(read.data.data, read.data.len, "snapshot->data"))
        };
        data.map_or_else(|failure| failure.status(), |data| is_reference(data).into())
    })
}

/// Begins a snapshot and writes the address of its writer to out. Nothing is changed until it is
/// adopted. about says what it is a snapshot of; its data is not looked at. A term of 0 stands for
/// that of the entry at index, and conf_state NULL for the stored membership with the later changes
/// in the log, none of which the application may have rejected. The caller owns the writer and
/// frees it with raftcore_snapshot_writer_destroy. Fails with RAFTCORE_ERR_NOT_DURABLE when the
/// storage is in no folder, RAFTCORE_ERR_DISK_FULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_write_snapshot(
    storage: *mut raftcore_storage,
    about: *const raftcore_snapshot,
    out: *mut *mut raftcore_snapshot_writer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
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
            // SAFETY: the caller's promise for `about`.
            unsafe { membership::copy_state(about.conf_state, "about->conf_state") }?
        };
        let writer = log.write_snapshot(Position { term, index }, members)?;
        let writer = raftcore_snapshot_writer { writer: Mutex::new(Some(writer)) };
        out.write(live_objects::born(Box::into_raw(Box::new(writer))));
        Ok(())
    })
}

/// Writes the next piece of the contents. Fails with RAFTCORE_ERR_DISK_FULL: the snapshot is then
/// useless.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_writer_write(
    writer: *mut raftcore_snapshot_writer,
    data: *const c_void,
    len: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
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
        // SAFETY: the caller's promises for its arguments.
        let (writer, out) = unsafe { (of_writer(writer)?, Out::required(out, "out")?) };
        let writer = writer.lock().take().ok_or_else(finished)?;
        out.write(snapshot::give(writer.finish()?));
        Ok(())
    })
}

/// Frees a writer. What it wrote is removed if it is not finished. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_writer_destroy(writer: *mut raftcore_snapshot_writer) {
    guard!(else (), {
        if !writer.is_null() {
            live_objects::dies(writer);
            // SAFETY: came from `raftcore_storage_write_snapshot`, and the caller says that it is
            // not used again.
            drop(unsafe { Box::from_raw(writer) });
        }
    });
}

/// Makes a snapshot of the application's own state the latest one, which members get that are far
/// behind. It is durable after the next sync. The log stays: raftcore_storage_compact cuts it.
/// Fails with RAFTCORE_ERR_SNAPSHOT_OUT_OF_DATE when the stored one is as new,
/// RAFTCORE_ERR_UNKNOWN_SNAPSHOT when its data refers to contents that are not in this folder, or
/// that were written for another group.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_store_snapshot(
    storage: *mut raftcore_storage,
    snapshot: *const raftcore_snapshot,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (storage, snapshot) =
            unsafe { (stored_log::of(storage)?, snapshot::copy(snapshot, "snapshot")?) };
        Ok(storage.needed_group_log()?.storage.store_snapshot(&snapshot)?)
    })
}

/// Opens the contents of a snapshot whose data is a reference, and writes the address of a reader
/// to out. They can be read to the end, even if a newer snapshot takes their place. The caller owns
/// the reader and frees it with raftcore_snapshot_reader_destroy. Fails with
/// RAFTCORE_ERR_UNKNOWN_SNAPSHOT when a newer one has taken their place already: report to the node
/// that sending has failed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_open_snapshot(
    storage: *const raftcore_storage,
    snapshot: *const raftcore_snapshot,
    out: *mut *mut raftcore_snapshot_reader,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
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

/// Writes the next piece of the contents to buffer, which has room for size bytes, and its length
/// to len: 0 at the end. Fails with RAFTCORE_ERR_DAMAGED.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_reader_read(
    reader: *mut raftcore_snapshot_reader,
    buffer: *mut c_void,
    size: usize,
    len: *mut usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (reader, buffer, len) = unsafe {
            let buffer = slice::array_mut(buffer.cast::<u8>(), size, "buffer")?;
            (of_reader(reader)?, buffer, Out::required(len, "len")?)
        };
        let read = reader.lock().read(buffer);
        len.write(read.map_err(raftcore_log::Error::from)?);
        Ok(())
    })
}

/// Goes on at offset, or at the end if that is before it: for example where a connection broke.
/// Writes the length of the whole contents to len, which may be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_reader_seek(
    reader: *mut raftcore_snapshot_reader,
    offset: u64,
    len: *mut u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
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
            // SAFETY: came from `raftcore_storage_open_snapshot`, and the caller says that it is
            // not used again.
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
    // SAFETY: as promised by the caller.
    let writer = unsafe { writer.as_ref() }.ok_or_else(|| Failure::null("writer"))?;
    Ok(&writer.writer)
}

/// # Safety
/// `reader` is NULL or a reader that is not destroyed before the result is last used.
unsafe fn of_reader<'a>(
    reader: *const raftcore_snapshot_reader,
) -> Result<&'a Mutex<SnapshotReader>, Failure> {
    live_objects::check(reader, "reader")?;
    // SAFETY: as promised by the caller.
    let reader = unsafe { reader.as_ref() }.ok_or_else(|| Failure::null("reader"))?;
    Ok(&reader.reader)
}
