//! Durable storage.
//!
//! A data folder on disk holds the logs of all groups of a process. Data that raftcore_node_persist
//! stores in the folder survives a power loss. An application with one group calls
//! raftcore_storage_open, and uses the resulting storage as it would use a memory storage:
//!
//!     raftcore_storage_open("data", NULL, &members, &storage, &error);
//!
//! An application with many groups opens the data folder, and then opens a storage for each group.
//! One raftcore_folder_sync makes the Readies of many groups durable in a single write: see
//! raftcore_node_write.
//!
//! A data folder's handle, its storages and their nodes may be destroyed in any order. The folder
//! is synced and closed when the last of these is destroyed. Only one process at a time can have a
//! data folder open.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{CStr, c_char, c_void};
use std::path::PathBuf;
use std::ptr;
use std::sync::Arc;

use raftcore::{ConfState, Level};
use raftcore_log::{ErrorKind, Options};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{Out, raftcore_ids};
use crate::abi::status::{RAFTCORE_ERR_STORAGE_IN_USE, RAFTCORE_ERR_TOO_LARGE, raftcore_status};
use crate::abi::{live_objects, owned, sized};
use crate::storage::backend::Backend;
use crate::storage::callbacks::raftcore_finalizer_fn;
use crate::storage::group_log::OpenFolder;
use crate::storage::log_lines::{Sink, raftcore_log_fn};
use crate::storage::stored_log::{self, raftcore_storage};
use crate::values::membership::{self, raftcore_conf_state};

/// The upper limit for the size of a single file. A larger option value is certainly an error.
const FILE_BYTES_MAX: u64 = 1 << 40;

/// A folder with the logs of many groups.
pub struct raftcore_folder {
    shared: Arc<OpenFolder>,
}

/// The options of a folder. Initialise them with RAFTCORE_FOLDER_OPTIONS_INIT. A size of 0 selects
/// the default.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_folder_options {
    /// sizeof(raftcore_folder_options), set by the caller.
    pub struct_size: usize,
    /// The size of a log file in bytes. Compaction frees disk space in whole files. Default 16 MiB.
    pub segment_bytes: u64,
    /// Disk space, in bytes, that is reserved so that writes already accepted can complete when the
    /// disk becomes full. It must be at least the maximum amount of proposed but unwritten data of
    /// all groups together. Default 16 MiB.
    pub reserve_bytes: u64,
    /// The memory limit for recent entries, in bytes. Older entries are read from disk when a node
    /// needs them. Default 64 MiB.
    pub memory_bytes: u64,
    /// A logging callback. It is called for each torn write that was truncated after a crash, and
    /// when the disk is filling up. May be NULL.
    pub log: raftcore_log_fn,
    /// Passed to log.
    pub log_user_data: *mut c_void,
    /// Called once with log_user_data when the folder is closed. It is not called if opening the
    /// folder fails. May be NULL.
    pub log_finalizer: raftcore_finalizer_fn,
    /// Takes the place of the trailing padding on 32-bit ARM. Otherwise a field added in a later
    /// version could fit into that padding, and the struct's size would not change.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
}

sized!(raftcore_folder_options);

/// A folder's counters since it was opened, and its current state.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_folder_state {
    /// sizeof(raftcore_folder_state), set by the caller.
    pub struct_size: usize,
    /// The number of groups in the folder.
    pub groups: u64,
    /// The number of write batches that were synced to disk.
    pub syncs: u64,
    /// The total size of the batches that were written and synced, in bytes.
    pub bytes_written: u64,
    /// Torn writes that were truncated when the folder was opened.
    pub unfinished_writes: u64,
    /// The number of log files in use.
    pub segments: u64,
    /// The memory that recent entries occupy, in bytes.
    pub bytes_in_memory: u64,
    /// 1 if the disk is full except for the reserved space (reserve_bytes). In that case, accept no
    /// new proposals; take a snapshot and compact the log, or free space elsewhere. Each sync
    /// updates this flag.
    pub is_space_short: u32,
    /// Reserved; always zero.
    pub reserved: u32,
}

sized!(raftcore_folder_state);

/// Opens a durable storage for an application that has a single group, and writes a pointer to the
/// storage to out. The storage is group 1 of the data folder at path. The folder and its parents
/// are created if they do not exist. options may be NULL. conf_state is as for
/// raftcore_storage_create_memory, and is used only when the group is created. The caller owns the
/// storage and frees it with raftcore_storage_destroy.
///
/// After a restart, restore the application's state from raftcore_storage_snapshot, set
/// raftcore_config.applied to the snapshot's index, and create the node. The node's Readies then
/// deliver the committed entries after that index. If the application persists its own state, set
/// raftcore_config.applied to the last index applied to that state instead: see
/// raftcore_storage_write_membership.
///
/// raftcore_storage_open fails with the same errors as raftcore_folder_open.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_open(
    path: *const c_char,
    options: *const raftcore_folder_options,
    conf_state: *const raftcore_conf_state,
    out: *mut *mut raftcore_storage,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (out, members, folder) = unsafe {
            let out = Out::required(out, "out")?;
            (out, copy_members(conf_state)?, open(path, options)?)
        };
        let storage = match folder.folder.group(1) {
            Err(error) if error.kind == ErrorKind::UnknownGroup => {
                folder.folder.create_group(1, members)
            }
            group => group,
        };
        out.write(give_storage(&folder, storage?));
        Ok(())
    })
}

/// Opens the folder at path, and writes its address to out. The folder and its parents are created
/// if they do not exist. options may be NULL. The caller owns the folder and frees it with
/// raftcore_folder_destroy.
///
/// Opening fails with RAFTCORE_ERR_LOCKED when the data folder is already open, and with
/// RAFTCORE_ERR_FOREIGN_FOLDER when it contains another program's files. Other possible errors are
/// RAFTCORE_ERR_NEWER_FORMAT, RAFTCORE_ERR_MISSING_FILE, RAFTCORE_ERR_DAMAGED,
/// RAFTCORE_ERR_READ_ONLY, RAFTCORE_ERR_DISK_FULL and RAFTCORE_ERR_OS (for example when path is a
/// file).
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_open(
    path: *const c_char,
    options: *const raftcore_folder_options,
    out: *mut *mut raftcore_folder,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (out, shared) = unsafe { (Out::required(out, "out")?, open(path, options)?) };
        out.write(give(shared));
        Ok(())
    })
}

/// Destroys a handle of a folder. Storages and nodes of its groups stay usable. NULL is allowed;
/// the pointer must not be used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_destroy(folder: *mut raftcore_folder) {
    guard!(else (), {
        if !folder.is_null() {
            live_objects::dies(folder);
            // SAFETY: the pointer came from `give`, and the caller does not use it again.
            drop(unsafe { Box::from_raw(folder) });
        }
    });
}

/// Writes to out a handle to the folder that contains the storage. The caller owns this handle and
/// frees it with raftcore_folder_destroy. Fails with RAFTCORE_ERR_NOT_DURABLE when the storage is
/// not in a folder.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_storage_folder(
    storage: *const raftcore_storage,
    out: *mut *mut raftcore_folder,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (storage, out) = unsafe { (stored_log::of(storage)?, Out::required(out, "out")?) };
        out.write(give(Arc::clone(&storage.needed_group_log()?.folder)));
        Ok(())
    })
}

/// Creates a group and writes the address of its storage to out. conf_state has the same meaning as
/// in raftcore_storage_create_memory. The group is durable after the next sync. The caller owns the
/// storage and frees it with raftcore_storage_destroy. Fails with RAFTCORE_ERR_GROUP_EXISTS if a
/// group with this id exists.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_create_group(
    folder: *mut raftcore_folder,
    group: u64,
    conf_state: *const raftcore_conf_state,
    out: *mut *mut raftcore_storage,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (folder, members, out) =
            unsafe { (of(folder)?, copy_members(conf_state)?, Out::required(out, "out")?) };
        let storage = folder.folder.create_group(group, members)?;
        out.write(give_storage(folder, storage));
        Ok(())
    })
}

/// Opens the storage of an existing group, and writes its address to out. The caller owns it and
/// frees it with raftcore_storage_destroy. Fails with RAFTCORE_ERR_UNKNOWN_GROUP when no group has
/// this id.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_open_group(
    folder: *mut raftcore_folder,
    group: u64,
    out: *mut *mut raftcore_storage,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (folder, out) = unsafe { (of(folder)?, Out::required(out, "out")?) };
        let storage = folder.folder.group(group)?;
        out.write(give_storage(folder, storage));
        Ok(())
    })
}

/// Deletes a group and all its data. The deletion is durable after the next sync. Fails with
/// RAFTCORE_ERR_STORAGE_IN_USE while a node uses the group, and with RAFTCORE_ERR_UNKNOWN_GROUP
/// when no group has this id.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_delete_group(
    folder: *mut raftcore_folder,
    group: u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `folder` is valid or NULL.
        let folder = unsafe { of(folder) }?;
        if folder.is_in_use(group) {
            let text = format!("a node uses group {group}: destroy the node first");
            return Err(Failure::new(RAFTCORE_ERR_STORAGE_IN_USE, text));
        }
        Ok(folder.folder.delete_group(group)?)
    })
}

/// Writes to out the ids of all groups, sorted. The caller owns them and frees them with
/// raftcore_ids_destroy.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_groups(
    folder: *const raftcore_folder,
    out: *mut *mut raftcore_ids,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (folder, out) = unsafe { (of(folder)?, Out::required(out, "out")?) };
        out.write(owned::give(folder.folder.groups(), |ids: &Vec<u64>| {
            let items = if ids.is_empty() { ptr::null() } else { ids.as_ptr() };
            raftcore_ids { items, count: ids.len() }
        }));
        Ok(())
    })
}

/// Frees a list of ids that the caller owns, such as the result of raftcore_folder_groups. ids may
/// be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_ids_destroy(ids: *mut raftcore_ids) {
    // SAFETY: `ids` is NULL or came from `raftcore_folder_groups`.
    guard!(else (), { unsafe { owned::take_back::<_, Vec<u64>>(ids) } });
}

/// Makes all earlier writes to the data folder durable, with one disk write for all groups. The
/// folder's nodes can be used during the sync. Several threads may call this function at once: all
/// calls that arrive during a running sync are served together by the next sync.
///
/// If the sync fails with RAFTCORE_ERR_DISK_FULL, nothing is lost: free some space and sync again.
/// If it fails with RAFTCORE_ERR_STOPPED, the data folder must be reopened.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_sync(
    folder: *mut raftcore_folder,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `folder` is valid or NULL.
        Ok(unsafe { of(folder) }?.sync()?)
    })
}

/// Fills out with the state of the folder: counters, sizes, and whether space is short. The call is
/// cheap.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_folder_status(
    folder: *const raftcore_folder,
    out: *mut raftcore_folder_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (folder, out) = unsafe { (&of(folder)?.folder, sized::out(out, "out")?) };
        let metrics = folder.metrics();
        out.write(raftcore_folder_state {
            struct_size: size_of::<raftcore_folder_state>(),
            groups: folder.groups().len() as u64,
            syncs: metrics.syncs,
            bytes_written: metrics.bytes_written,
            unfinished_writes: metrics.unfinished_writes,
            segments: metrics.segments,
            bytes_in_memory: metrics.bytes_in_memory,
            is_space_short: folder.is_space_short().into(),
            reserved: 0,
        });
        Ok(())
    })
}

/// Returns a handle that the caller owns.
fn give(shared: Arc<OpenFolder>) -> *mut raftcore_folder {
    live_objects::born(Box::into_raw(Box::new(raftcore_folder { shared })))
}

fn give_storage(
    folder: &Arc<OpenFolder>,
    storage: raftcore_log::GroupStorage,
) -> *mut raftcore_storage {
    raftcore_storage::give(Backend::durable(folder.group_log(storage)))
}

/// Validates the caller's folder pointer, and returns the folder.
///
/// # Safety
/// `folder` must be NULL, or point to a folder handle that stays alive for as long as the returned
/// reference is used.
unsafe fn of<'a>(folder: *const raftcore_folder) -> Result<&'a Arc<OpenFolder>, Failure> {
    live_objects::check(folder, "folder")?;
    // SAFETY: the caller upholds this function's safety contract.
    match unsafe { folder.as_ref() } {
        Some(folder) => Ok(&folder.shared),
        None => Err(Failure::null("folder")),
    }
}

/// # Safety
/// `conf_state` is NULL or points to a membership.
unsafe fn copy_members(conf_state: *const raftcore_conf_state) -> Result<ConfState, Failure> {
    if conf_state.is_null() {
        return Ok(ConfState::default());
    }
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { membership::copy_state(conf_state, "conf_state") }
}

/// # Safety
/// The caller must pass NULL or a NUL-terminated string as `path`. It must pass NULL or a valid
/// pointer as `options`.
unsafe fn open(
    path: *const c_char,
    options: *const raftcore_folder_options,
) -> Result<Arc<OpenFolder>, Failure> {
    if path.is_null() {
        return Err(Failure::null("path"));
    }
    // SAFETY: the caller upholds this function's safety contract.
    let path = to_path(unsafe { CStr::from_ptr(path) })?;
    let mut folder_options = Options::default();
    if options.is_null() {
        return OpenFolder::open(&path, folder_options, None);
    }
    let unknown = raftcore_folder_options {
        struct_size: size_of::<raftcore_folder_options>(),
        segment_bytes: 0,
        reserve_bytes: 0,
        memory_bytes: 0,
        log: None,
        log_user_data: ptr::null_mut(),
        log_finalizer: None,
        #[cfg(target_arch = "arm")]
        unused: 0,
    };
    // SAFETY: the caller upholds this function's safety contract.
    let options = unsafe { sized::read(options, "options", unknown) }?;
    for (name, size, wanted, max) in [
        ("segment_bytes", &mut folder_options.segment_bytes, options.segment_bytes, FILE_BYTES_MAX),
        ("reserve_bytes", &mut folder_options.reserve_bytes, options.reserve_bytes, FILE_BYTES_MAX),
        ("memory_bytes", &mut folder_options.memory_bytes, options.memory_bytes, u64::MAX),
    ] {
        if wanted > max {
            let text = format!("options->{name} is {wanted}, but the limit is {max}");
            return Err(Failure::new(RAFTCORE_ERR_TOO_LARGE, text));
        }
        if wanted != 0 {
            *size = wanted;
        }
    }
    let sink = options.log.map(|log| Sink {
        log,
        user_data: options.log_user_data,
        finalizer: options.log_finalizer,
        level: Level::Debug,
    });
    OpenFolder::open(&path, folder_options, sink)
}

#[cfg(unix)]
#[allow(clippy::unnecessary_wraps, reason = "the conversion can fail on other platforms")]
pub(crate) fn to_path(text: &CStr) -> Result<PathBuf, Failure> {
    use std::os::unix::ffi::OsStrExt as _;
    Ok(std::ffi::OsStr::from_bytes(text.to_bytes()).into())
}

/// Converts a C string to a path. On systems whose paths are not bytes, it must be UTF-8.
#[cfg(not(unix))]
pub(crate) fn to_path(text: &CStr) -> Result<PathBuf, Failure> {
    text.to_str()
        .map(PathBuf::from)
        .map_err(|_| Failure::new(crate::abi::status::RAFTCORE_ERR_MISUSE, "path is not UTF-8"))
}
