//! Hosts.
//!
//! A host is a process of a replicated service: one folder, one address, any number of groups.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use std::ffi::{CStr, c_char};
use std::path::{Path, PathBuf};

use ::raftcore_host::{Host, Recovered, recover_lost_quorum};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::slice::{self, Out, raftcore_buffer};
use crate::abi::status::raftcore_status;
use crate::abi::{live_objects, owned, sized};
use crate::host::options::{self, raftcore_host_options};
use crate::host::threads::{adopt_stack_size, check_not_in_callback};
use crate::storage::folder::to_path;

/// A process of a replicated service.
pub struct raftcore_host {
    pub(super) host: Host,
}

/// Opens a host on the folder at path, which is created if it does not exist, starts its threads,
/// and writes its address to out. The caller owns the host and frees it with raftcore_host_close.
/// RAFTCORE_ERR_CANNOT_CONTINUE when the folder cannot be used or the network address is taken,
/// RAFTCORE_ERR_MISUSE when the options are invalid.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_open(
    path: *const c_char,
    options: *const raftcore_host_options,
    out: *mut *mut raftcore_host,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (options, out) = unsafe { (options::read(options)?, Out::required(out, "out")?) };
        // SAFETY: the caller guarantees that `path` is valid or NULL.
        let path = unsafe { folder_path(path, "path") }?;
        adopt_stack_size();
        let host = Host::open(path, &options)?;
        out.write(live_objects::born(Box::into_raw(Box::new(raftcore_host { host }))));
        Ok(())
    })
}

/// Hands leadership over to other members, for two election timeouts at most, and closes the host.
/// Pending calls fail, and so do later calls on its groups. The group handles must still be freed.
/// After RAFTCORE_OK no callback is running or will run, all finalizers were called, and the folder
/// and the port are free.
///
/// RAFTCORE_ERR_CANNOT_CONTINUE when a callback, or the disk, hangs for five seconds. The host
/// finishes closing when that call returns: keep the callbacks' data alive until their finalizers
/// are called. After either result the pointer must not be used any more.
///
/// Inside a callback of the host, the call fails with RAFTCORE_ERR_REENTRY, even for NULL, and the
/// host stays open. In a forked process it only frees the handle.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_close(
    host: *mut raftcore_host,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        check_not_in_callback()?;
        // SAFETY: the caller guarantees that `host` is valid or NULL.
        unsafe { close(host) }
    })
}

/// For bindings only. Closes a host as raftcore_host_close does, for destructors, which cannot
/// report an error. Inside a callback of the host it returns immediately, and the host closes in
/// the background. NULL is allowed; the pointer must not be used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_destroy(host: *mut raftcore_host) {
    guard!(else (), {
        if host.is_null() {
            return;
        }
        if check_not_in_callback().is_ok() {
            // SAFETY: the caller guarantees that `host` is valid or NULL.
            let _ = unsafe { close(host) };
            return;
        }
        live_objects::dies(host);
        // SAFETY: the pointer came from `raftcore_host_open`, and the caller does not use it again.
        let raftcore_host { host } = *unsafe { Box::from_raw(host) };
        // If the thread cannot be spawned, the host is dropped, which closes it without a
        // hand-over.
        let thread = std::thread::Builder::new().name("raftcore-close".to_owned());
        let _ = thread.spawn(move || host.close());
    });
}

/// Closes a host and frees it.
///
/// # Safety
/// `host` is NULL or came from `raftcore_host_open`, and is not used after this has returned.
unsafe fn close(host: *mut raftcore_host) -> Result<(), Failure> {
    // SAFETY: the caller upholds this function's safety contract. Callbacks may use the handle
    // until the host is closed.
    let closed = unsafe { of(host) }?.host.try_close();
    live_objects::dies(host);
    // SAFETY: the caller upholds this function's safety contract.
    drop(unsafe { Box::from_raw(host) });
    Ok(closed?)
}

/// Writes the host's listen address to out, as "address:port". The caller owns the buffer and frees
/// it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_address(
    host: *const raftcore_host,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (host, out) = unsafe { (of(host)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(host.host.address()));
        Ok(())
    })
}

/// Writes to out the host's counters and the state of its groups, in the text format of Prometheus.
/// It never blocks. The caller owns the buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_metrics(
    host: *const raftcore_host,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (host, out) = unsafe { (of(host)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(host.host.metrics().to_string()));
        Ok(())
    })
}

/// A host's counters since it was opened, and its current gauges. The values are at most one tick
/// old.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_metric_values {
    /// sizeof(raftcore_metric_values), set by the caller.
    pub struct_size: usize,
    /// Calls that were answered with a result.
    pub answered: u64,
    /// Calls that were not accepted.
    pub not_accepted: u64,
    /// Calls that ended with an unknown outcome.
    pub unknown: u64,
    /// Commands that state machines have rejected.
    pub rejected: u64,
    /// The number of other hosts that are connected.
    pub connections: u64,
    /// Batches that the log has written and synced.
    pub log_syncs: u64,
    /// The bytes that the log has written in those batches.
    pub log_bytes_written: u64,
    /// Torn writes that were truncated when the folder was opened.
    pub log_unfinished_writes: u64,
    /// The number of log files in use.
    pub log_segments: u64,
    /// The memory that recent entries occupy, in bytes.
    pub log_bytes_in_memory: u64,
    /// 1: only the reserved space (reserve_bytes) is left on the disk, so writes are refused.
    pub is_space_short: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// Days until this host's certificate or an intermediate certificate expires; negative after
    /// expiry. Zero without TLS.
    pub certificate_days: f64,
    /// Days until the earliest expiry among the certificates in the authority's file.
    pub authority_days: f64,
}

sized!(raftcore_metric_values since certificate_days);

/// Writes the host's counters to out, as numbers. raftcore_group_status returns a group's values.
/// It never blocks.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_metric_values(
    host: *const raftcore_host,
    out: *mut raftcore_metric_values,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (host, out) = unsafe { (of(host)?, sized::out(out, "out")?) };
        let metrics = host.host.metrics();
        out.write(raftcore_metric_values {
            struct_size: size_of::<raftcore_metric_values>(),
            answered: metrics.answered,
            not_accepted: metrics.not_accepted,
            unknown: metrics.unknown,
            rejected: metrics.rejected,
            connections: metrics.connections,
            log_syncs: metrics.log.syncs,
            log_bytes_written: metrics.log.bytes_written,
            log_unfinished_writes: metrics.log.unfinished_writes,
            log_segments: metrics.log.segments,
            log_bytes_in_memory: metrics.log.bytes_in_memory,
            is_space_short: metrics.is_space_short.into(),
            reserved: 0,
            certificate_days: metrics.certificate_days.unwrap_or_default(),
            authority_days: metrics.authority_days.unwrap_or_default(),
        });
        Ok(())
    })
}

/// A group that was recovered with a single member.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_recovered {
    /// The group's id.
    pub group: u64,
    /// The index in folders of the surviving member's folder, counted from zero.
    pub folder: u64,
    /// The index of the last entry that is kept. Later entries are lost.
    pub last: u64,
}

/// Groups that were recovered.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_recoveries {
    /// The first element; NULL when there is none.
    pub items: *const raftcore_recovered,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// Uses the surviving hosts' folders to recover groups that have lost their quorum, and writes the
/// list of recovered groups to out. The surviving hosts must be stopped, and the lost hosts must
/// never run again.
///
/// Each group that still has a quorum among the folders stays as it is. In every other group, the
/// intact member with the newest log becomes the only member, with a new identity. Entries that it
/// lacks are lost, even if they were acknowledged. The group is removed from each other folder,
/// after that folder was copied into its subfolder set-aside-1, or the next free number. Start the
/// hosts again, add them to the group by raftcore_group_add_member, and then delete those copies. A
/// group that no survivor can continue is left out, and named on standard error.
///
/// The caller owns the list and frees it with raftcore_recoveries_destroy. After an error or an
/// interruption, repeat the call: until then no host starts on a folder that is partly recovered.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_recover_lost_quorum(
    folders: *const *const c_char,
    count: usize,
    out: *mut *mut raftcore_recoveries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (folders, out) =
            unsafe { (slice::array(folders, count, "folders")?, Out::required(out, "out")?) };
        let mut paths = Vec::with_capacity(folders.len());
        for folder in folders {
            // SAFETY: the caller guarantees that `folders` is valid or NULL.
            paths.push(unsafe { folder_path(*folder, "folders") }?);
        }
        let paths: Vec<&Path> = paths.iter().map(AsRef::as_ref).collect();
        out.write(recoveries(&recover_lost_quorum(&paths)?, &paths));
        Ok(())
    })
}

/// Frees the result of raftcore_host_recover_lost_quorum or raftcore_host_recover_survivor. NULL is
/// allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_recoveries_destroy(recoveries: *mut raftcore_recoveries) {
    // SAFETY: the pointer is NULL or came from `recoveries`.
    guard!(else (), { unsafe { owned::take_back::<_, Vec<raftcore_recovered>>(recoveries) } });
}

/// Returns a list that the program owns.
pub(super) fn recoveries(recovered: &[Recovered], folders: &[&Path]) -> *mut raftcore_recoveries {
    let place = |folder: &Path| folders.iter().position(|path| *path == folder);
    let items = recovered.iter().map(|recovered| raftcore_recovered {
        group: recovered.group,
        folder: place(&recovered.folder).unwrap_or_default() as u64,
        last: recovered.last,
    });
    owned::give(items.collect(), |items: &Vec<raftcore_recovered>| raftcore_recoveries {
        items: if items.is_empty() { std::ptr::null() } else { items.as_ptr() },
        count: items.len(),
        stride: size_of::<raftcore_recovered>(),
    })
}

/// # Safety
/// `path` is NULL or a NUL-terminated string.
pub(super) unsafe fn folder_path(path: *const c_char, name: &str) -> Result<PathBuf, Failure> {
    if path.is_null() {
        return Err(Failure::null(name));
    }
    // SAFETY: the caller upholds this function's safety contract.
    to_path(unsafe { CStr::from_ptr(path) })
}

/// # Safety
/// `host` is NULL or a host that is not closed before the result is last used.
pub(super) unsafe fn of<'a>(host: *const raftcore_host) -> Result<&'a raftcore_host, Failure> {
    live_objects::check(host, "host")?;
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { host.as_ref() }.ok_or_else(|| Failure::null("host"))
}
