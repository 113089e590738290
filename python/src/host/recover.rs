//! Recovery of groups that have permanently lost their quorum.

use std::path::PathBuf;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};

use super::arguments::{argument, path};
use super::calls::{raise, wait_for};

value! {
    /// A recovered group, which continues with one member.
    Recovered (group, folder, last) {
        /// The id of the group.
        group: u64,
        /// The data folder of the group's only remaining member.
        folder: PathBuf,
        /// The index of the last entry that is kept. Later entries are lost.
        last: u64,
    }
}

/// Recovers groups that have permanently lost their quorum, from the data folders of the surviving
/// hosts. The survivors must be stopped, and the lost hosts must never run again.
///
/// A group that still has a quorum among the given data folders is left unchanged. In every other
/// group, the intact member with the newest log becomes the only member. Entries that are missing
/// from that member's log are lost, even if they were acknowledged. Each other data folder is first
/// copied into its subfolder `set-aside-1` (or the next free number), and the group is then deleted
/// from the folder. A group that no survivor can continue is skipped and reported on standard
/// error. After the recovery, reopen the hosts, add the other hosts back with `Group.add_member`,
/// and then delete the `set-aside` copies.
///
/// Raises StoppedError if a data folder has no log or is in use. If the call fails or is
/// interrupted, it is safe to repeat it.
#[pyfunction]
pub(crate) fn recover_lost_quorum(folders: &Bound<'_, PyAny>) -> PyResult<Vec<Recovered>> {
    let py = folders.py();
    let folders: Vec<PathBuf> = argument("folders", "a list of paths", folders)?;
    let recovered = wait_for(py, move || {
        let folders: Vec<_> = folders.iter().map(PathBuf::as_path).collect();
        raftcore_host::recover_lost_quorum(&folders)
    })?;
    converted(py, recovered)
}

/// Returns a report on the data folder of a stopped host, to be passed to `recover_survivor` on the
/// other surviving hosts. The report is a few lines of text, and contains no application state.
///
/// Raises StoppedError if the data folder has no log, or the log is damaged or in use.
#[pyfunction]
pub(crate) fn inspect_survivor(folder: &Bound<'_, PyAny>) -> PyResult<String> {
    let (py, folder) = (folder.py(), path("folder", folder)?);
    let report = wait_for(py, move || raftcore_host::inspect_survivor(&folder))?;
    report.map_err(|error| raise(py, &error, None))
}

/// Like `recover_lost_quorum`, but for surviving hosts whose data folders are on different
/// machines. Each recovered group continues on a single host. Returns the groups that continue on
/// the host whose data folder is `folder`.
///
/// Stop all surviving hosts, and call `inspect_survivor` on each to get its report. Then call
/// `recover_survivor` on each host with all the reports, so that every host reaches the same
/// decision. A host without a report counts as lost. Finally, on the host that keeps a group, add
/// the other hosts with `Group.add_member`. It is safe to call `recover_survivor` again.
///
/// Raises UsageError, and changes nothing, if a report is truncated, modified or outdated.
#[pyfunction]
pub(crate) fn recover_survivor(
    folder: &Bound<'_, PyAny>,
    reports: &Bound<'_, PyAny>,
) -> PyResult<Vec<Recovered>> {
    let (py, folder) = (folder.py(), path("folder", folder)?);
    let reports: Vec<String> = argument("reports", "a list of str", reports)?;
    let recovered = wait_for(py, move || {
        let reports: Vec<_> = reports.iter().map(String::as_str).collect();
        raftcore_host::recover_survivor(&folder, &reports)
    })?;
    converted(py, recovered)
}

fn converted(
    py: Python<'_>,
    recovered: Result<Vec<raftcore_host::Recovered>, raftcore_host::Error>,
) -> PyResult<Vec<Recovered>> {
    let recovered = recovered.map_err(|error| raise(py, &error, None))?.into_iter();
    Ok(recovered
        .map(|it| Recovered { group: it.group, folder: it.folder, last: it.last })
        .collect())
}
