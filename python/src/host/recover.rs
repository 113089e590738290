//! Recovery of groups that have lost their quorum for good.

use std::path::PathBuf;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyTuple, PyType};

use super::arguments::argument;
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
/// member with the newest log becomes the only one, and the other folders drop the group. What only
/// lost members had is lost, even if it was acknowledged. Open the hosts again, and add them with
/// `Group.add_member`.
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
    let recovered = recovered.map_err(|error| raise(py, &error, None))?.into_iter();
    Ok(recovered
        .map(|it| Recovered { group: it.group, folder: it.folder, last: it.last })
        .collect())
}
