//! The streams of a snapshot, which the host lends to Python.
//!
//! Python uses the streams on the host's own thread, so `save` and `restore` run on the same
//! threads as the other methods. Python may keep the objects, or pass them to other threads: they
//! fail once the loan has ended.
#![allow(unsafe_code, reason = "a Python object cannot hold a borrow")]

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};

use pyo3::exceptions::{PyOSError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyBytes;

use super::guards::{check_process, lock};
use crate::common::buffer::payload;
use crate::common::fork::this_process;

const CHUNK_BYTES: usize = 1 << 18;

struct Loan<T: ?Sized> {
    process: u32,
    /// A thread that holds this lock never waits for the GIL.
    state: Mutex<State<T>>,
}

struct State<T: ?Sized> {
    /// `None` after the end of the loan.
    stream: Option<*mut T>,
    /// The first error of the stream.
    error: Option<io::Error>,
}

// SAFETY: the streams of the host are files, buffers and hashes, which any thread may use.
unsafe impl<T: ?Sized> Send for State<T> {}

/// Ends a loan, also in a panic.
struct End<'a, T: ?Sized>(&'a Loan<T>);

impl<T: ?Sized> Drop for End<'_, T> {
    fn drop(&mut self) {
        lock(&self.0.state).stream = None;
    }
}

impl<T: ?Sized> Loan<T> {
    /// Lends `stream` while `act` runs. An error of the stream takes precedence over the error of
    /// `act` that it caused.
    ///
    /// # Safety
    /// `stream` is valid, and nothing else uses it, until this returns.
    unsafe fn during<R>(
        stream: *mut T,
        act: impl FnOnce(Arc<Self>) -> io::Result<R>,
    ) -> io::Result<R> {
        let state = Mutex::new(State { stream: Some(stream), error: None });
        let loan = Arc::new(Self { process: this_process(), state });
        let end = End(&loan);
        let result = act(Arc::clone(&loan));
        drop(end);
        lock(&loan.state).error.take().map_or(result, Err)
    }

    /// Runs `act` on the stream with the GIL released.
    fn with<R: Send>(
        &self,
        py: Python<'_>,
        act: impl Send + FnOnce(&mut T) -> io::Result<R>,
    ) -> PyResult<R> {
        check_process(self.process)?;
        let result = py.detach(|| {
            let mut state = lock(&self.state);
            let stream = state.stream?;
            let result = match &state.error {
                Some(error) => return Some(Err(error.to_string())),
                // SAFETY: the loan cannot end while this thread has the lock.
                None => act(unsafe { &mut *stream }),
            };
            Some(result.map_err(|error| state.error.insert(error).to_string()))
        });
        let ended = "the snapshot file is closed: the function that received it has returned";
        let failed = |why| PyOSError::new_err(format!("I/O on the snapshot file failed: {why}"));
        result.ok_or_else(|| PyValueError::new_err(ended))?.map_err(failed)
    }
}

/// The native part of the file that a state machine writes its snapshot to.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _SnapshotOutput(Arc<Loan<dyn Write>>);

impl _SnapshotOutput {
    pub(super) fn lend<R>(
        out: &mut dyn Write,
        act: impl FnOnce(Self) -> io::Result<R>,
    ) -> io::Result<R> {
        // SAFETY: only the lifetime changes, and `out` is borrowed until the loan has ended.
        unsafe {
            let out = std::mem::transmute::<&mut dyn Write, *mut (dyn Write + 'static)>(out);
            Loan::during(out, |loan| act(Self(loan)))
        }
    }
}

#[pymethods]
impl _SnapshotOutput {
    fn write(&self, py: Python<'_>, data: &Bound<'_, PyAny>) -> PyResult<usize> {
        let data = payload(data)?;
        self.0.with(py, |out| out.write_all(&data))?;
        Ok(data.len())
    }
}

/// The native part of the file that a state machine reads its snapshot from.
#[pyclass(frozen, module = "raftcore._raftcore")]
pub(crate) struct _SnapshotInput(Arc<Loan<dyn Read>>);

impl _SnapshotInput {
    pub(super) fn lend<R>(
        from: &mut dyn Read,
        act: impl FnOnce(Self) -> io::Result<R>,
    ) -> io::Result<R> {
        // SAFETY: only the lifetime changes, and `from` is borrowed until the loan has ended.
        unsafe {
            let from = std::mem::transmute::<&mut dyn Read, *mut (dyn Read + 'static)>(from);
            Loan::during(from, |loan| act(Self(loan)))
        }
    }
}

#[pymethods]
impl _SnapshotInput {
    /// Returns the next chunk, or empty bytes at the end of the stream.
    fn read<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        let mut chunk = Vec::with_capacity(CHUNK_BYTES);
        self.0.with(py, |from| from.take(CHUNK_BYTES as u64).read_to_end(&mut chunk))?;
        Ok(PyBytes::new(py, &chunk))
    }
}
