//! Backup and restore as streams. The host's blocking call runs in a helper thread, and the
//! caller's thread does the file I/O: see `raftcore/_host/backups.py`.

use std::io::{self, BufReader, BufWriter, Read, Write};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;

use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyTuple, PyType};
use raftcore_host::Error;

use super::calls::{SIGNAL_INTERVAL, raise};
use super::guards::{check_may_wait, check_process};
use super::shared::Shared;
use super::{arguments, options};
use crate::common::errors::plain as plain_error;
use crate::common::fork::this_process;

const CHUNK_BYTES: usize = 1 << 18;

value! {
    /// A group that was restored from a backup.
    Restored (group, index) {
        /// The id of the group.
        group: u64,
        /// The sequence number (`at.index`) of the last command in the backup.
        index: u64,
    }
}

/// An I/O request from the helper thread to the caller's thread.
enum Request {
    Write(Vec<u8>),
    /// The maximum number of bytes to read, and the channel for the reply.
    Read(usize, SyncSender<Vec<u8>>),
}

/// A proxy through which the helper thread reads or writes the Python file. The caller's thread
/// does the actual I/O, and the proxy fails once that thread has stopped serving requests.
struct Stream(SyncSender<Request>);

fn abandoned<E>(_: E) -> io::Error {
    io::Error::other("the call was interrupted")
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.send(Request::Write(bytes.to_vec())).map_err(abandoned)?;
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

impl Read for Stream {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let (reply, bytes) = sync_channel(1);
        self.0.send(Request::Read(buffer.len(), reply)).map_err(abandoned)?;
        bytes.recv().map_err(abandoned)?.as_slice().read(buffer)
    }
}

type Call<T> = JoinHandle<Result<T, Error>>;

fn start<T: Send + 'static>(
    act: impl FnOnce(Stream) -> Result<T, Error> + Send + 'static,
) -> PyResult<(Call<T>, Receiver<Request>)> {
    check_may_wait()?;
    let (sender, requests) = sync_channel(0);
    let thread = std::thread::Builder::new().name("raftcore-call".to_owned());
    Ok((thread.spawn(move || act(Stream(sender)))?, requests))
}

/// Serves I/O requests until the helper thread drops its stream. Propagates exceptions from the
/// file and from signal handlers.
fn serve(mut requests: Receiver<Request>, file: &Bound<'_, PyAny>) -> PyResult<()> {
    let (py, process) = (file.py(), this_process());
    loop {
        // A method of the Python file or a signal handler may have forked the process.
        check_process(process)?;
        // Capture the receiver by mutable reference, because the closure below must be `Send`. A
        // shared reference would not be `Send`, since `Receiver` is not `Sync`.
        let requests = &mut requests;
        let request = py.detach(move || requests.recv_timeout(SIGNAL_INTERVAL));
        py.check_signals()?;
        file.call_method0("check")?;
        match request {
            Ok(Request::Write(bytes)) => {
                file.call_method1("write", (PyBytes::new(py, &bytes),))?;
            }
            Ok(Request::Read(len, reply)) => {
                let bytes = file.call_method1("read", (len,))?;
                // Ignore the result of `send`. The helper thread is waiting for this reply, so
                // `send` fails only if that thread has panicked.
                let _ = reply.send(bytes.cast::<PyBytes>()?.as_bytes().to_vec());
            }
            Err(RecvTimeoutError::Timeout) => {}
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
    }
}

fn finish<T: Send>(py: Python<'_>, call: Call<T>, shared: Option<&Shared>) -> PyResult<T> {
    let panicked = |_| {
        plain_error(
            "FaultedError",
            "a bug in raftcore, please report it: the backup thread panicked",
        )
    };
    py.detach(|| call.join()).map_err(panicked)?.map_err(|error| raise(py, &error, shared))
}

/// Writes a backup to `file`. If the caller is interrupted, for example by Ctrl-C, this function
/// returns at once, without waiting for the quorum or the snapshot.
pub(super) fn backup(
    group: raftcore_host::Group,
    file: &Bound<'_, PyAny>,
    shared: &Shared,
) -> PyResult<u64> {
    let (call, requests) =
        start(move |stream| group.backup(&mut BufWriter::with_capacity(CHUNK_BYTES, stream)))?;
    serve(requests, file)?;
    finish(file.py(), call, Some(shared))
}

/// The native part of `restore_backup`.
#[pyfunction]
pub(crate) fn _restore_backup(
    file: &Bound<'_, PyAny>,
    folder: &Bound<'_, PyAny>,
    id: &Bound<'_, PyAny>,
    members: &Bound<'_, PyAny>,
) -> PyResult<Restored> {
    let folder = arguments::path("folder", folder)?;
    let (id, members) = (arguments::number("id", id)?, options::members(members)?);
    let (call, requests) = start(move |stream| {
        let mut from = BufReader::with_capacity(CHUNK_BYTES, stream);
        raftcore_host::restore_backup(&mut from, &folder, id, members)
    })?;
    let process = this_process();
    let served = serve(requests, file);
    check_process(process)?;
    // Wait for the helper thread even if the caller was interrupted, so that the data folder is
    // rolled back and unlocked before this function returns.
    let restored = finish(file.py(), call, None);
    served.and(restored).map(|it| Restored { group: it.group, index: it.index })
}
