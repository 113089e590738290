//! Streams for durable snapshots. `raftcore/_core/snapshots.py` wraps them in file objects.

use std::io::{Read, Write};
use std::sync::{Arc, Mutex, PoisonError};

use pyo3::prelude::*;
use pyo3::types::PyBytes;
use raftcore::StorageError;

use super::folder::OpenFolder;
use super::snapshot::Snapshot;
use crate::common::buffer::payload;

fn wrap<'py>(
    py: Python<'py>,
    function: &str,
    native: impl IntoPyObject<'py>,
) -> PyResult<Bound<'py, PyAny>> {
    py.import("raftcore._core.snapshots")?.getattr(function)?.call1((native,))
}

pub(crate) fn writer<'py>(
    py: Python<'py>,
    folder: &Arc<OpenFolder>,
    writer: raftcore_log::SnapshotWriter,
) -> PyResult<Bound<'py, PyAny>> {
    let inner = Mutex::new(Some(writer));
    wrap(py, "SnapshotWriter", _SnapshotWriter { folder: Arc::clone(folder), inner })
}

pub(crate) fn reader<'py>(
    py: Python<'py>,
    folder: &Arc<OpenFolder>,
    reader: raftcore_log::SnapshotReader,
) -> PyResult<Bound<'py, PyAny>> {
    let bytes = raftcore_log::SnapshotReader::bytes(&reader);
    let inner = Mutex::new(reader);
    wrap(py, "open_reader", _SnapshotReader { folder: Arc::clone(folder), bytes, inner })
}

fn failed(error: std::io::Error) -> StorageError {
    raftcore_log::Error::from(error).into()
}

/// The native part of `SnapshotWriter`.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _SnapshotWriter {
    folder: Arc<OpenFolder>,
    /// `None` once the snapshot is finished or abandoned.
    inner: Mutex<Option<raftcore_log::SnapshotWriter>>,
}

#[pymethods]
impl _SnapshotWriter {
    fn write(&self, py: Python<'_>, data: &Bound<'_, PyAny>) -> PyResult<usize> {
        let data = payload(data)?;
        self.folder.run(py, |_| {
            let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
            match &mut *inner {
                Some(writer) => writer.write_all(&data).map_err(failed)?,
                None => {
                    return Err(StorageError::failed(
                        "the snapshot file was already finished or abandoned",
                    ));
                }
            }
            Ok(data.len())
        })
    }

    fn finish(&self, py: Python<'_>) -> PyResult<Snapshot> {
        let snapshot = self.folder.run(py, |_| {
            let writer = self.inner.lock().unwrap_or_else(PoisonError::into_inner).take();
            let writer = writer.ok_or_else(|| {
                StorageError::failed("the snapshot file was already finished or abandoned")
            })?;
            Ok(writer.finish()?)
        })?;
        Ok(snapshot.into())
    }

    fn abandon(&self, py: Python<'_>) {
        if self.folder.is_foreign() {
            return;
        }
        py.detach(|| drop(self.inner.lock().unwrap_or_else(PoisonError::into_inner).take()));
    }
}

/// The native part of the file object that `open_snapshot` returns.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _SnapshotReader {
    folder: Arc<OpenFolder>,
    #[pyo3(get)]
    bytes: u64,
    inner: Mutex<raftcore_log::SnapshotReader>,
}

#[pymethods]
impl _SnapshotReader {
    /// Reads up to `size` bytes at `offset`. Returns empty bytes at the end of the file.
    fn read<'py>(
        &self,
        py: Python<'py>,
        offset: u64,
        size: usize,
    ) -> PyResult<Bound<'py, PyBytes>> {
        let data = self.folder.run(py, |_| {
            let mut inner = self.inner.lock().unwrap_or_else(PoisonError::into_inner);
            inner.seek_to(offset);
            let rest = usize::try_from(self.bytes.saturating_sub(offset)).unwrap_or(usize::MAX);
            let mut data = vec![0; size.min(rest)];
            inner.read_exact(&mut data).map_err(failed)?;
            Ok(data)
        })?;
        Ok(PyBytes::new(py, &data))
    }
}
