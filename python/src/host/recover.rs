//! Recovery of groups that have lost their quorum for good.

use std::path::PathBuf;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};

use super::arguments::{argument, path};
use super::calls::{raise, wait_for};

value! {
    /// A group that continues with one member.
    Recovered (group, folder, last) {
        /// The group.
        group: u64,
        /// The folder of that member.
        folder: PathBuf,
        /// The last entry that is kept. What came later is lost.
        last: u64,
    }
}

/// Lets groups continue that have lost their quorum for good, with the survivors in these folders.
/// The hosts must be stopped, and those that are lost must never run again.
///
/// A group that still has a quorum among the folders stays as it is. In each other group, the
/// intact member with the newest log becomes the only one. What it lacks is lost, even if it was
/// acknowledged. The other folders give the group up, after each was copied into its subfolder
/// `set-aside-1`, or the next free number. Open the hosts again, add them with `Group.add_member`,
/// and then delete those copies. A group that no survivor can continue is left out, and named on
/// standard error.
///
/// Raises StoppedError when a folder has no log or is in use. The call can be repeated.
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

/// Returns a report on the folder of a stopped host, for `recover_survivor` on the other survivors.
/// It is a few lines of text, and has nothing of the state.
///
/// Raises StoppedError when the folder has no log, or the log is damaged or in use.
#[pyfunction]
pub(crate) fn inspect_survivor(folder: &Bound<'_, PyAny>) -> PyResult<String> {
    let (py, folder) = (folder.py(), path("folder", folder)?);
    let report = wait_for(py, move || raftcore_host::inspect_survivor(&folder))?;
    report.map_err(|error| raise(py, &error, None))
}

/// As `recover_lost_quorum`, for survivors on several machines. Returns the groups that continue in
/// this folder.
///
/// Stop all survivors, and call `inspect_survivor` on each. Then call this on each, with the
/// reports of all of them: all come to the same decision. A survivor without a report counts as
/// lost. Where a group continues, `Group.add_member` adds the others. The call can be repeated.
///
/// Raises UsageError for a report that is cut, changed or outdated, and changes nothing then.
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
