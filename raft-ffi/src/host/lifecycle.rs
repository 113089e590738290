//! Hosts.
//!
//! A host is one process of a replicated service. It has one data folder and one network address,
//! and runs any number of groups.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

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

/// A handle to a host: one process of a replicated service, which runs any number of groups.
pub struct raftcore_host {
    pub(super) host: Host,
}

/// Opens a host on the data folder at path, starts the host's threads, and writes a pointer to the
/// host to out. The folder is created if it does not exist. The caller owns the host and frees it
/// with raftcore_host_close. Fails with RAFTCORE_ERR_CANNOT_CONTINUE if the folder cannot be used
/// or the network address is taken, and with RAFTCORE_ERR_MISUSE if the options are invalid.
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

/// Transfers leadership to other members, waiting two election timeouts at most, and then closes
/// the host. Pending calls fail, and so do later calls on the host's groups. The group handles must
/// still be freed. After RAFTCORE_OK no callback is running or will run, all finalizers were
/// called, and the data folder and the port are free.
///
/// Fails with RAFTCORE_ERR_CANNOT_CONTINUE if a callback or a disk operation hangs for five
/// seconds. The host then finishes closing when the hung operation returns, so keep the callbacks'
/// data alive until their finalizers are called. After this error, as after success, the host
/// pointer must not be used any more.
///
/// Inside a callback of the host, raftcore_host_close fails with RAFTCORE_ERR_REENTRY, even if host
/// is NULL, and the host stays open. In a forked child process, the call only frees the handle.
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

/// For bindings only. Closes a host as raftcore_host_close does, but reports no error, so it suits
/// destructors. Inside a callback of the host the call returns immediately, and the host closes in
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
        // If the thread cannot be spawned, the host is dropped, which closes it without
        // transferring leadership.
        let thread = std::thread::Builder::new().name("raftcore-close".to_owned());
        let _ = thread.spawn(move || host.close());
    });
}

/// Closes a host and frees it.
///
/// # Safety
/// `host` is NULL or came from `raftcore_host_open`, and is not used after this function returns.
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
    /// The number of calls that completed with a result.
    pub answered: u64,
    /// The number of calls that the host did not accept.
    pub not_accepted: u64,
    /// The number of calls that ended with an unknown outcome.
    pub unknown: u64,
    /// The number of commands that state machines have rejected.
    pub rejected: u64,
    /// The number of other hosts that are connected.
    pub connections: u64,
    /// The number of batches that the log has written and synced to disk.
    pub log_syncs: u64,
    /// The number of bytes that the log has written to disk, in the batches that log_syncs counts.
    pub log_bytes_written: u64,
    /// The number of torn (incomplete) writes that were truncated from the log when the data folder
    /// was opened.
    pub log_unfinished_writes: u64,
    /// The number of log files in use.
    pub log_segments: u64,
    /// The memory that recent entries occupy, in bytes.
    pub log_bytes_in_memory: u64,
    /// 1 if the disk counts as full for any member of this host: only the reserved space
    /// (reserve_bytes) is left, or a snapshot did not fit.
    pub is_space_short: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// Days until this host's certificate or an intermediate certificate expires; negative after
    /// expiry. Zero without TLS.
    pub certificate_days: f64,
    /// Days until the earliest expiry among the CA certificates in the tls_authority file; negative
    /// after expiry. Zero without TLS.
    pub authority_days: f64,
}

sized!(raftcore_metric_values since certificate_days);

/// Writes the host's counters to out, as numbers. The call never blocks. For the values of a single
/// group, use raftcore_group_status.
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

/// A group that was recovered after losing its quorum. The recovery reduces the group to one
/// member.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_recovered {
    /// The group's id.
    pub group: u64,
    /// The position of the surviving member's data folder in the folders argument of
    /// raftcore_host_recover_lost_quorum, counted from zero.
    pub folder: u64,
    /// The index of the last log entry that the recovered group keeps. Later entries are lost.
    pub last: u64,
}

/// The list of groups that were recovered after losing their quorum.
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
/// A group that still has a quorum among the given data folders is left unchanged. In every other
/// group, the undamaged member with the newest log becomes the only member. Entries missing from
/// that member's log are lost, even if they were acknowledged. The group gets a new internal
/// identifier, which tells it apart from the old group. The group is removed from the remaining
/// folders. Before that, each of those folders is copied into its subfolder set-aside-1 (or the
/// next free number). Start the hosts again, add them to the group with raftcore_group_add_member,
/// and then delete the set-aside copies. A group cannot be recovered if every survivor has an empty
/// log or an unusable snapshot. The call skips such a group, and reports it on standard error.
///
/// The caller owns the list of recovered groups and frees it with raftcore_recoveries_destroy. If
/// the call fails or is interrupted, repeat it. A host refuses to start on a data folder whose
/// recovery is unfinished.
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
            // SAFETY: the caller guarantees that each element of `folders` is valid or NULL.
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
    // SAFETY: the pointer is NULL or came from the function `recoveries` in this module.
    guard!(else (), { unsafe { owned::take_back::<_, Vec<raftcore_recovered>>(recoveries) } });
}

/// Converts the recovered groups to a `raftcore_recoveries` list that the C caller owns.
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
/// `host` is NULL, or a host that is not closed while the returned reference is in use.
pub(super) unsafe fn of<'a>(host: *const raftcore_host) -> Result<&'a raftcore_host, Failure> {
    live_objects::check(host, "host")?;
    // SAFETY: the caller upholds this function's safety contract.
    unsafe { host.as_ref() }.ok_or_else(|| Failure::null("host"))
}
