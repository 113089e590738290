//! Recovering a lost quorum across machines.
//!
//! raftcore_host_recover_lost_quorum needs the data folders of all surviving hosts on one machine.
//! If the folders are on several machines, follow these steps instead:
//!
//! 1. Stop all surviving hosts, and call raftcore_host_inspect_survivor on each to get its report.
//! 2. Call raftcore_host_recover_survivor on each surviving host, passing the reports of all
//!    surviving hosts.
//! 3. Start the hosts. On the host that kept a recovered group, add the other hosts to that group
//!    with raftcore_group_add_member.

use std::ffi::c_char;

use ::raftcore_host::{inspect_survivor, recover_survivor};

use crate::abi::error::raftcore_error;
use crate::abi::slice::{self, Out, raftcore_buffer, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::host::lifecycle::{folder_path, raftcore_recoveries, recoveries};
use crate::host::options::misuse;

/// Writes to out a report on the data folder of a stopped host: a few lines of ASCII text, without
/// any application data. The caller owns the buffer and frees it with raftcore_buffer_free. Fails
/// with RAFTCORE_ERR_CANNOT_CONTINUE if path holds no log, or the log is damaged or in use.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_inspect_survivor(
    path: *const c_char,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (path, out) = unsafe { (folder_path(path, "path")?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(inspect_survivor(&path)?));
        Ok(())
    })
}

/// Like raftcore_host_recover_lost_quorum, but takes only one data folder, at path, plus the
/// raftcore_host_inspect_survivor reports of all surviving hosts, in any order. A host without a
/// report counts as lost. Each group continues from one surviving member, and every machine chooses
/// the same member if it is given the same reports. Writes to out the list of recovered groups that
/// continue from this folder. The caller owns the list and frees it with
/// raftcore_recoveries_destroy.
///
/// Fails with RAFTCORE_ERR_MISUSE if a report is truncated, modified, or known to be outdated.
/// Fails in the same way if a report shows a different history of a group: the hosts belong to two
/// clusters, or one was recovered before. The data folder is then unchanged. After an error in
/// accessing the folder, or after an interruption, repeat the call. Repeating a completed call
/// changes nothing and returns the same list.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_host_recover_survivor(
    path: *const c_char,
    reports: *const raftcore_slice,
    count: usize,
    out: *mut *mut raftcore_recoveries,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (path, reports, out) = unsafe {
            let path = folder_path(path, "path")?;
            (path, slice::array(reports, count, "reports")?, Out::required(out, "out")?)
        };
        let mut texts = Vec::with_capacity(reports.len());
        for (number, report) in (1_u64..).zip(reports) {
            // SAFETY: the caller guarantees that each report's pointer is valid or NULL.
            let bytes = unsafe { slice::array(report.data, report.len, "reports->data") }?;
            let no_text = |_| misuse(format!("report {number} is not valid UTF-8: copy it again"));
            texts.push(str::from_utf8(bytes).map_err(no_text)?);
        }
        out.write(recoveries(&recover_survivor(&path, &texts)?, &[&path]));
        Ok(())
    })
}
