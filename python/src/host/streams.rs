//! File-like objects through which Python code writes and reads the host's snapshot streams.
//!
//! A file object calls the snapshot stream directly, without a helper thread. So `save` and
//! `restore` run on the same host threads as the other state machine methods. Python code may keep
//! the file object, or pass it to another thread. Using the object raises an error once the state
//! machine method that received it has returned.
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
    /// The borrowed snapshot stream. `None` once the borrow has ended and Python may not use the
    /// stream any more.
    stream: Option<*mut T>,
    /// The first error of the stream.
    error: Option<io::Error>,
}

// SAFETY: `T` is always a stream that the host passes in: a file, a buffer or a hasher. Any thread
// may use these.
unsafe impl<T: ?Sized> Send for State<T> {}

/// A guard that revokes Python's access to the stream when it is dropped, even during a panic.
struct End<'a, T: ?Sized>(&'a Loan<T>);

impl<T: ?Sized> Drop for End<'_, T> {
    fn drop(&mut self) {
        lock(&self.0.state).stream = None;
    }
}

impl<T: ?Sized> Loan<T> {
    /// Gives Python access to `stream` while `act` runs. If the stream fails, its error is returned
    /// in preference to the result of `act`.
    ///
    /// # Safety
    /// `stream` must stay valid, and nothing else may use it, until this function returns.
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
                // SAFETY: the stream is still borrowed, because ending the borrow needs the lock
                // that this thread holds.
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
        // SAFETY: the transmute changes only the lifetime. `out` stays borrowed until
        // `Loan::during` returns, and the pointer is not used after that.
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
        // SAFETY: the transmute changes only the lifetime. `from` stays borrowed until
        // `Loan::during` returns, and the pointer is not used after that.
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
