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
/// RAFTCORE_ERR_MISUSE when the options make no sense.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_open(
    path: *const c_char,
    options: *const raftcore_host_options,
    out: *mut *mut raftcore_host,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (options, out) = unsafe { (options::read(options)?, Out::required(out, "out")?) };
        // SAFETY: the caller's promise for `path`.
        let path = unsafe { folder_path(path, "path") }?;
        adopt_stack_size();
        let host = Host::open(path, &options)?;
        out.write(live_objects::born(Box::into_raw(Box::new(raftcore_host { host }))));
        Ok(())
    })
}

/// Hands leadership over to other members, for two election timeouts at most, and closes the host.
/// Calls that wait are answered with errors, and so are later ones on its groups, whose handles are
/// still to be freed. After RAFTCORE_OK no function of the program runs or begins, all finalizers
/// were called, and the folder and the port are free.
///
/// RAFTCORE_ERR_CANNOT_CONTINUE when a function of the program, or the disk, hangs for five
/// seconds. The host finishes closing when that call returns: keep what the functions use until
/// their finalizers are called. After both results the pointer must not be used any more.
///
/// In a function that the host has called it fails with RAFTCORE_ERR_REENTRY, even for NULL, and
/// the host stays open. In a forked process it only frees the handle.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_close(
    host: *mut raftcore_host,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        check_not_in_callback()?;
        // SAFETY: the caller's promise for `host`.
        unsafe { close(host) }
    })
}

/// Closes a host as raftcore_host_close does, for a destructor that can neither fail nor report. In
/// a function that the host has called it returns at once, and the host closes in the background.
/// NULL is allowed; the pointer must not be used afterwards.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_destroy(host: *mut raftcore_host) {
    guard!(else (), {
        if host.is_null() {
            return;
        }
        if check_not_in_callback().is_ok() {
            // SAFETY: the caller's promise for `host`.
            let _ = unsafe { close(host) };
            return;
        }
        live_objects::dies(host);
        // SAFETY: came from `raftcore_host_open`, and the caller says that it is not used again.
        let raftcore_host { host } = *unsafe { Box::from_raw(host) };
        // If there is no thread, the host is dropped, which closes it without a hand-over.
        let thread = std::thread::Builder::new().name("raftcore-close".to_owned());
        let _ = thread.spawn(move || host.close());
    });
}

/// Closes a host and frees it.
///
/// # Safety
/// `host` is NULL or came from `raftcore_host_open`, and is not used after this has returned.
unsafe fn close(host: *mut raftcore_host) -> Result<(), Failure> {
    // SAFETY: as promised by the caller. Callbacks may use the handle until the host is closed.
    let closed = unsafe { of(host) }?.host.try_close();
    live_objects::dies(host);
    // SAFETY: as promised by the caller.
    drop(unsafe { Box::from_raw(host) });
    Ok(closed?)
}

/// Writes to out where the host listens, as "address:port". The caller owns the buffer and frees it
/// with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_address(
    host: *const raftcore_host,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (host, out) = unsafe { (of(host)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(host.host.address()));
        Ok(())
    })
}

/// Writes to out the host's counters and the state of its groups, in the text format of Prometheus.
/// It never waits. The caller owns the buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_metrics(
    host: *const raftcore_host,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (host, out) = unsafe { (of(host)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(host.host.metrics().to_string()));
        Ok(())
    })
}

/// What a host has counted since it was opened, and its present sizes, a tick old at most.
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
    /// Other hosts that are connected.
    pub connections: u64,
    /// Batches that the log has written and synced.
    pub log_syncs: u64,
    /// What they contained, in bytes.
    pub log_bytes_written: u64,
    /// Unfinished writes that were cut off when the folder was opened.
    pub log_unfinished_writes: u64,
    /// How many log files are in use.
    pub log_segments: u64,
    /// How much memory recent entries take in bytes.
    pub log_bytes_in_memory: u64,
    /// 1: only the reserve is left of the disk, so writes are refused.
    pub is_space_short: u32,
    /// Zero.
    pub reserved: u32,
    /// Days until the certificate in use expires, or an intermediate one; below zero afterwards.
    /// Zero without TLS.
    pub certificate_days: f64,
    /// The same for the first certificate of the authority's file that expires.
    pub authority_days: f64,
}

sized!(raftcore_metric_values since certificate_days);

/// Writes the host's counters to out, as numbers. raftcore_group_status has those of a group. It
/// never waits.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_metric_values(
    host: *const raftcore_host,
    out: *mut raftcore_metric_values,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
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

/// A group that goes on with one member.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_recovered {
    /// The group.
    pub group: u64,
    /// The folder of the host that it goes on with: its place in folders, counted from zero.
    pub folder: u64,
    /// The last entry that is kept. What came later is lost.
    pub last: u64,
}

/// Groups that were recovered.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_recoveries {
    /// The first; NULL when there is none.
    pub items: *const raftcore_recovered,
    /// How many.
    pub count: usize,
    /// The distance from one to the next in bytes.
    pub stride: usize,
}

/// Lets groups go on that have lost more members than they can, with the survivors in these
/// folders, and writes to out which they are. The hosts must be stopped, and those that are lost
/// must never run again.
///
/// Each group that still has a quorum among the folders stays as it is. Of the others, the intact
/// member with the newest log becomes the only one, with a new identity. What it lacks is lost,
/// even if it was acknowledged. The other folders give the group up, after each was copied into its
/// subfolder set-aside-1, or the next free number. Start the hosts again, add them to the group by
/// raftcore_group_add_member, and then delete those copies. A group that no survivor can continue
/// is left out, and named on standard error.
///
/// The caller owns the list and frees it with raftcore_recoveries_destroy. After an error or an
/// interruption, repeat the call: until then no host starts on a folder that is half done.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_recover_lost_quorum(
    folders: *const *const c_char,
    count: usize,
    out: *mut *mut raftcore_recoveries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller's promises for its arguments.
        let (folders, out) =
            unsafe { (slice::array(folders, count, "folders")?, Out::required(out, "out")?) };
        let mut paths = Vec::with_capacity(folders.len());
        for folder in folders {
            // SAFETY: the caller's promise for `folders`.
            paths.push(unsafe { folder_path(*folder, "folders") }?);
        }
        let paths: Vec<&Path> = paths.iter().map(AsRef::as_ref).collect();
        out.write(recoveries(&recover_lost_quorum(&paths)?, &paths));
        Ok(())
    })
}

/// Frees what raftcore_host_recover_lost_quorum or raftcore_host_recover_survivor returned. NULL is
/// allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_recoveries_destroy(recoveries: *mut raftcore_recoveries) {
    // SAFETY: it is NULL or came from `recoveries`.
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
/// `path` is NULL or a text that NUL ends.
pub(super) unsafe fn folder_path(path: *const c_char, name: &str) -> Result<PathBuf, Failure> {
    if path.is_null() {
        return Err(Failure::null(name));
    }
    // SAFETY: as promised by the caller.
    to_path(unsafe { CStr::from_ptr(path) })
}

/// # Safety
/// `host` is NULL or a host that is not closed before the result is last used.
pub(super) unsafe fn of<'a>(host: *const raftcore_host) -> Result<&'a raftcore_host, Failure> {
    live_objects::check(host, "host")?;
    // SAFETY: as promised by the caller.
    unsafe { host.as_ref() }.ok_or_else(|| Failure::null("host"))
}
