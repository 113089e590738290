//! A folder on disk with the durable storages of many groups.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pyo3::prelude::*;
use pyo3::types::PyDict;
use raftcore::{ConfState, Level, StorageError};
use raftcore_log::{ErrorKind, Folder, Options};

use super::durable::DurableStorage;
use super::log::log_lines;
use super::values;
use crate::common::errors::{exception, guarded, plain, storage_in};
use crate::common::fork::{check_process, this_process};
use crate::common::value::Many;

/// An open folder. All Python objects that belong to it share this one.
pub(crate) struct OpenFolder {
    path: PathBuf,
    /// In which process it was opened, counted in forks.
    process: u32,
    /// `None` once it is closed.
    folder: Mutex<Option<Folder>>,
    /// The groups that nodes read from.
    taken: Mutex<BTreeSet<u64>>,
    /// What is to be logged when the present call ends: a logging handler may call the folder.
    lines: Arc<Mutex<Vec<(Level, String)>>>,
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl OpenFolder {
    pub(crate) fn open(py: Python<'_>, path: PathBuf, mut options: Options) -> PyResult<Arc<Self>> {
        let lines = Arc::new(Mutex::new(Vec::new()));
        let kept = Arc::clone(&lines);
        options.log =
            Some(Arc::new(move |line: &str| lock(&kept).push((Level::Warn, line.to_owned()))));
        let opened = Self {
            path,
            process: this_process(),
            folder: Mutex::new(None),
            taken: Mutex::new(BTreeSet::new()),
            lines,
        };
        let path = &opened.path;
        let folder = py.detach(|| Folder::open(path, &options)).map_err(StorageError::from);
        let folder = opened.finish(py, folder)?;
        *lock(&opened.folder) = Some(folder);
        Ok(Arc::new(opened))
    }

    /// The folder, unless it is closed. For a node's reads, which need no Python exception.
    pub(crate) fn get(&self) -> Option<Folder> {
        lock(&self.folder).clone()
    }

    /// Whether this process was forked after the folder was opened. Another thread of the parent
    /// may have held any lock at that moment, so nothing here can be used.
    pub(crate) fn is_foreign(&self) -> bool {
        self.process != this_process()
    }

    pub(crate) fn check_process(&self) -> PyResult<()> {
        check_process(self.process, "storage")
    }

    /// Runs a call on the folder. It may wait for the disk, so the interpreter's lock is released.
    pub(crate) fn run<T: Send>(
        &self,
        py: Python<'_>,
        act: impl Send + FnOnce(Folder) -> Result<T, StorageError>,
    ) -> PyResult<T> {
        self.check_process()?;
        let folder = self.get().ok_or_else(|| plain("ClosedError", "this storage is closed"))?;
        guarded(|| {
            let result = py.detach(|| act(folder));
            self.finish(py, result)
        })
    }

    /// Logs what there is to be logged, and makes an exception of an error.
    fn finish<T>(&self, py: Python<'_>, result: Result<T, StorageError>) -> PyResult<T> {
        let lines = std::mem::take(&mut *lock(&self.lines));
        if !lines.is_empty() {
            log_lines(py, &self.name(), &lines);
        }
        result.map_err(|error| storage_in(py, error, &self.path))
    }

    /// Notes that a node reads from this group. False if there is one already.
    pub(crate) fn take_group(&self, group: u64) -> bool {
        lock(&self.taken).insert(group)
    }

    pub(crate) fn release_group(&self, group: u64) {
        lock(&self.taken).remove(&group);
    }

    /// Writes what waits for the next sync, and closes the folder whether or not that works.
    pub(crate) fn close(&self, py: Python<'_>) -> PyResult<()> {
        if self.is_foreign() {
            return Ok(());
        }
        let Some(folder) = lock(&self.folder).take() else { return Ok(()) };
        match py.detach(move || folder.sync()) {
            // The call that stopped the log has said so.
            Err(error) if error.kind == ErrorKind::Stopped => Ok(()),
            result => self.finish(py, result.map_err(StorageError::from)),
        }
    }

    pub(crate) fn metrics<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let metrics = self.run(py, |folder| Ok(folder.metrics()))?;
        let out = PyDict::new(py);
        out.set_item("syncs", metrics.syncs)?;
        out.set_item("bytes_written", metrics.bytes_written)?;
        out.set_item("unfinished_writes", metrics.unfinished_writes)?;
        out.set_item("segments", metrics.segments)?;
        out.set_item("bytes_in_memory", metrics.bytes_in_memory)?;
        Ok(out)
    }

    pub(crate) fn name(&self) -> String {
        self.path.display().to_string()
    }
}

/// The members that a new group has from the start.
pub(crate) fn first_members(
    voters: Option<Many<u64>>,
    conf_state: Option<&Bound<'_, values::ConfState>>,
) -> PyResult<ConfState> {
    match (voters, conf_state) {
        (Some(_), Some(_)) => {
            let text = "voters and conf_state exclude each other";
            Err(pyo3::exceptions::PyTypeError::new_err(text))
        }
        (Some(voters), None) => Ok(ConfState::with_voters(voters.0)),
        (None, Some(conf_state)) => Ok(conf_state.get().to_core()),
        (None, None) => Ok(ConfState::default()),
    }
}

/// How a folder is used, from the arguments that both constructors have.
pub(crate) fn options(segment_bytes: u64, reserve_bytes: u64, memory_bytes: u64) -> Options {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (segment_bytes, reserve_bytes);
    options.memory_bytes = memory_bytes;
    options
}

/// What a folder contains that no program has open: a table of its groups.
#[pyfunction]
pub(crate) fn _inspect_folder(
    py: Python<'_>,
    path: PathBuf,
    reads_snapshots: bool,
) -> PyResult<String> {
    let report = py.detach(|| raftcore_log::inspect(&path, reads_snapshots));
    match report {
        Ok(report) => Ok(report.to_string()),
        Err(error) => Err(storage_in(py, error.into(), &path)),
    }
}

/// A folder on disk with the DurableStorage of any number of groups: one sync serves all of them.
///
/// It is created if it does not exist. Only one process can have it open. `segment_bytes` is the
/// size of a log file, `reserve_bytes` the space that is kept for what was accepted before the disk
/// was full, `memory_bytes` how much of the recent entries stays in memory. Raises FolderError.
///
/// Any thread may use it. Calls that wait for the disk do not hold the interpreter's lock.
#[pyclass(frozen, module = "raftcore", weakref)]
pub(crate) struct StorageFolder(pub(crate) Arc<OpenFolder>);

#[pymethods]
impl StorageFolder {
    #[new]
    #[pyo3(signature = (
        path, *, segment_bytes=16 << 20, reserve_bytes=16 << 20, memory_bytes=64 << 20
    ))]
    fn new(
        py: Python<'_>,
        path: PathBuf,
        segment_bytes: u64,
        reserve_bytes: u64,
        memory_bytes: u64,
    ) -> PyResult<Self> {
        let options = options(segment_bytes, reserve_bytes, memory_bytes);
        OpenFolder::open(py, path, options).map(Self)
    }

    /// Creates a group with these members from the start; without members for a node that is to be
    /// bootstrapped or joins a group. It is durable after the next sync. Raises FolderError.
    #[pyo3(signature = (id, *, voters=None, conf_state=None))]
    fn create_group(
        &self,
        py: Python<'_>,
        id: u64,
        voters: Option<Many<u64>>,
        conf_state: Option<&Bound<'_, values::ConfState>>,
    ) -> PyResult<DurableStorage> {
        let members = first_members(voters, conf_state)?;
        self.0.run(py, |folder| Ok(folder.create_group(id, members).map(drop)?))?;
        Ok(DurableStorage::new(Arc::clone(&self.0), id))
    }

    /// The storage of a group. Raises FolderError when there is no such group.
    fn group(&self, py: Python<'_>, id: u64) -> PyResult<DurableStorage> {
        self.0.run(py, |folder| Ok(folder.group(id).map(drop)?))?;
        Ok(DurableStorage::new(Arc::clone(&self.0), id))
    }

    /// The ids of all groups, sorted.
    fn groups(&self, py: Python<'_>) -> PyResult<Vec<u64>> {
        self.0.run(py, |folder| Ok(folder.groups()))
    }

    /// Deletes a group and everything about it, permanently after the next sync. Raises
    /// FolderError, and UsageError while a node uses the group.
    fn delete_group(&self, py: Python<'_>, id: u64) -> PyResult<()> {
        if !self.0.take_group(id) {
            let text = "a node uses this group: close the node first";
            return Err(exception(py, "UsageError", (text,)));
        }
        let deleted = self.0.run(py, |folder| Ok(folder.delete_group(id)?));
        self.0.release_group(id);
        deleted
    }

    /// Makes everything durable that was written before, in one write for all groups. Threads that
    /// call it at the same time share a write. Raises FolderError: after FULL nothing is lost, and
    /// it can be called again; after STOPPED open the folder again.
    fn sync(&self, py: Python<'_>) -> PyResult<()> {
        self.0.run(py, |folder| Ok(folder.sync()?))
    }

    /// Whether the reserve is all that is left of the disk. Accept no new proposals then: store
    /// snapshots and compact, or free space elsewhere. Every sync looks again.
    #[getter]
    fn is_space_short(&self, py: Python<'_>) -> PyResult<bool> {
        self.0.run(py, |folder| Ok(folder.is_space_short()))
    }

    /// Counters since the folder was opened, and its present size.
    fn metrics<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        self.0.metrics(py)
    }

    /// Syncs, and closes the folder and the storages of all its groups, so that it can be opened
    /// again. Closing twice is harmless.
    fn close(&self, py: Python<'_>) -> PyResult<()> {
        self.0.close(py)
    }

    fn __enter__(this: Bound<'_, Self>) -> Bound<'_, Self> {
        this
    }

    #[pyo3(signature = (_kind=None, _error=None, _traceback=None, /))]
    fn __exit__(
        &self,
        py: Python<'_>,
        _kind: Option<&Bound<'_, PyAny>>,
        _error: Option<&Bound<'_, PyAny>>,
        _traceback: Option<&Bound<'_, PyAny>>,
    ) -> PyResult<()> {
        self.close(py)
    }

    fn __repr__(&self) -> String {
        format!("<StorageFolder {}>", self.0.name())
    }
}
