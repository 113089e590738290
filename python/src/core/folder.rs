//! A folder on disk with the durable storages of many groups.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pyo3::prelude::*;
use pyo3::types::PyDict;
use raftcore::{ConfState, Level, StorageError};
use raftcore_log::{ErrorKind, Folder, Options};

use super::log::log_lines;
use super::values;
use crate::common::errors::{guarded, plain, storage_in};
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
