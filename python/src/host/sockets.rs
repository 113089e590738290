//! Sends and receives on a socket that never blocks, without releasing the GIL.
//!
//! Python's own calls release it. Beside a busy thread, the one thread that serves a shared group
//! would then wait 5 ms after each of them, for one socket after the other.

use pyo3::buffer::PyBuffer;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

/// Like `socket.send`.
#[pyfunction]
#[allow(clippy::needless_pass_by_value, reason = "PyO3 passes a buffer by value")]
pub(crate) fn _send(socket: i32, data: PyBuffer<u8>, flags: i32) -> PyResult<usize> {
    if !data.is_c_contiguous() {
        return Err(PyValueError::new_err("the data must be contiguous"));
    }
    Ok(system::send(socket, &data, flags)?)
}

/// Like `socket.recv_into`.
#[pyfunction]
#[allow(clippy::needless_pass_by_value, reason = "PyO3 passes a buffer by value")]
pub(crate) fn _receive_into(socket: i32, buffer: PyBuffer<u8>) -> PyResult<usize> {
    if !buffer.is_c_contiguous() || buffer.readonly() {
        return Err(PyValueError::new_err("the buffer must be contiguous and writable"));
    }
    Ok(system::receive(socket, &buffer)?)
}

#[cfg(unix)]
#[allow(unsafe_code, reason = "the socket belongs to Python, and the buffers too")]
mod system {
    use std::io;

    use pyo3::buffer::PyBuffer;

    pub(super) fn send(socket: i32, data: &PyBuffer<u8>, flags: i32) -> io::Result<usize> {
        // SAFETY: the caller has checked that the buffer is contiguous, and `data` keeps it alive.
        count(unsafe { libc::send(socket, data.buf_ptr(), data.len_bytes(), flags) })
    }

    pub(super) fn receive(socket: i32, buffer: &PyBuffer<u8>) -> io::Result<usize> {
        // SAFETY: as above, and the caller has checked that the buffer is writable.
        count(unsafe { libc::recv(socket, buffer.buf_ptr(), buffer.len_bytes(), 0) })
    }

    fn count(result: isize) -> io::Result<usize> {
        usize::try_from(result).map_err(|_| io::Error::last_os_error())
    }
}

/// Only Unix can share a group.
#[cfg(not(unix))]
mod system {
    use std::io;

    use pyo3::buffer::PyBuffer;

    pub(super) fn send(_: i32, _: &PyBuffer<u8>, _: i32) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }

    pub(super) fn receive(_: i32, _: &PyBuffer<u8>) -> io::Result<usize> {
        Err(io::ErrorKind::Unsupported.into())
    }
}
