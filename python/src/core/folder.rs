//! The open folder of a durable log, which `StorageFolder` and `DurableStorage` share.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use pyo3::prelude::*;
use pyo3::types::PyDict;
use raftcore::{ConfState, Level, StorageError};
use raftcore_log::{ErrorKind, Folder, Options};

use super::log::log_lines;
use super::values;
use super::write_order::WriteOrder;
use crate::common::errors::{guarded, plain, storage_in};
use crate::common::fork::{check_process, this_process};
use crate::common::value::Many;

/// An open log folder, shared by all Python objects that use it.
pub(crate) struct OpenFolder {
    path: PathBuf,
    /// The value of `this_process`, a fork counter, when the folder was opened. It differs in a
    /// forked child.
    process: u32,
    /// `None` once the folder is closed.
    folder: Mutex<Option<Folder>>,
    /// For each group: whether a node is using it, and the last Ready that it has got.
    orders: Mutex<BTreeMap<u64, WriteOrder>>,
    /// Messages for Python's `logging`. They are queued until the current call on the folder
    /// returns, because a logging handler may itself call the folder.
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
            orders: Mutex::default(),
            lines,
        };
        let path = &opened.path;
        let folder = py.detach(|| Folder::open(path, &options)).map_err(StorageError::from);
        let folder = opened.finish(py, folder)?;
        *lock(&opened.folder) = Some(folder);
        Ok(Arc::new(opened))
    }

    /// Returns the folder, or `None` if it is closed. A Raft node uses this method when it reads
    /// from its storage because, unlike `run`, it creates no Python exception.
    pub(crate) fn get(&self) -> Option<Folder> {
        lock(&self.folder).clone()
    }

    /// Whether this process is a forked child of the process that opened the folder. A child must
    /// not use the folder, because another thread may have held any of its locks at the time of the
    /// fork.
    pub(crate) fn is_foreign(&self) -> bool {
        self.process != this_process()
    }

    pub(crate) fn check_process(&self) -> PyResult<()> {
        check_process(self.process, "storage")
    }

    /// Runs a call on the folder with the GIL released, because it may wait for the disk.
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

    /// Logs the queued log lines, and converts an error in `result` to a Python exception.
    fn finish<T>(&self, py: Python<'_>, result: Result<T, StorageError>) -> PyResult<T> {
        let lines = std::mem::take(&mut *lock(&self.lines));
        if !lines.is_empty() {
            log_lines(py, &self.name(), &lines);
        }
        result.map_err(|error| storage_in(py, error, &self.path))
    }

    /// Runs `act` on a group's `WriteOrder`, under a lock. It must not call Python.
    pub(crate) fn with_order<T>(&self, group: u64, act: impl FnOnce(&mut WriteOrder) -> T) -> T {
        act(lock(&self.orders).entry(group).or_default())
    }

    /// Forgets a group's `WriteOrder`.
    pub(crate) fn remove_order(&self, group: u64) {
        lock(&self.orders).remove(&group);
    }

    /// Syncs pending writes, and closes the folder even if the sync fails.
    pub(crate) fn close(&self, py: Python<'_>) -> PyResult<()> {
        if self.is_foreign() {
            return Ok(());
        }
        let Some(folder) = lock(&self.folder).take() else { return Ok(()) };
        match py.detach(move || folder.sync()) {
            // `Stopped` means that the log stopped because an earlier call failed. That call has
            // already raised the error, so do not raise it again.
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

/// Returns the initial members of a new group, from the argument `voters` or `conf_state`.
pub(crate) fn first_members(
    voters: Option<Many<u64>>,
    conf_state: Option<&Bound<'_, values::ConfState>>,
) -> PyResult<ConfState> {
    match (voters, conf_state) {
        (Some(_), Some(_)) => {
            let text = "pass either voters or conf_state, not both";
            Err(pyo3::exceptions::PyTypeError::new_err(text))
        }
        (Some(voters), None) => Ok(ConfState::with_voters(voters.0)),
        (None, Some(conf_state)) => Ok(conf_state.get().to_core()),
        (None, None) => Ok(ConfState::default()),
    }
}

/// Builds the log's options from the arguments of `StorageFolder` and `DurableStorage`.
pub(crate) fn options(segment_bytes: u64, reserve_bytes: u64, memory_bytes: u64) -> Options {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (segment_bytes, reserve_bytes);
    options.memory_bytes = memory_bytes;
    options
}
