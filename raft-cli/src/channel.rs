//! The CLI's connection to the control socket of a running host.
//!
//! After a host dies, any process can listen on the name of its control socket. So every wait in
//! this module has a deadline, in case the peer never accepts, never responds, sends slowly or
//! never stops sending.

use std::io::{self, Read, Write};
use std::path::Path;
use std::time::{Duration, Instant};

#[cfg(unix)]
type Socket = std::os::unix::net::UnixStream;
/// A placeholder type that is never instantiated: Windows has no control channel.
#[cfg(not(unix))]
type Socket = std::net::TcpStream;

pub(crate) struct Stream {
    socket: Socket,
    /// One deadline for all reads and writes together. `None` waits without a limit.
    pub(crate) deadline: Option<Instant>,
}

/// Returns the time left until `deadline`, or an error if the deadline has passed.
fn time_left(deadline: Instant) -> io::Result<Duration> {
    let left = deadline.saturating_duration_since(Instant::now());
    if left.is_zero() { Err(io::ErrorKind::TimedOut.into()) } else { Ok(left) }
}

impl Read for Stream {
    fn read(&mut self, out: &mut [u8]) -> io::Result<usize> {
        let left = self.deadline.map(time_left).transpose()?;
        // Ignore errors: on macOS, setting the timeout fails once the host has closed the
        // connection, but its response can still be read.
        let _ = self.socket.set_read_timeout(left);
        self.socket.read(out)
    }
}

impl Write for Stream {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.socket.set_write_timeout(self.deadline.map(time_left).transpose()?)?;
        self.socket.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Connects to the host that is running on the data folder `folder`. The tool and the host
/// authenticate each other by exchanging secrets.
#[cfg(unix)]
pub(crate) fn connect(folder: &Path, deadline: Instant) -> io::Result<Stream> {
    use raftcore_host::control::{Contact, SECRET_BYTES};

    let contact = Contact::read(folder)?.ok_or(io::ErrorKind::NotFound)?;
    let socket = crate::system::connect(&contact.address()?, time_left(deadline)?)?;
    let mut stream = Stream { socket, deadline: Some(deadline) };
    stream.write_all(contact.tool_secret.as_bytes())?;
    let mut secret = [0; SECRET_BYTES];
    stream.read_exact(&mut secret)?;
    if secret != contact.host_secret.as_bytes() {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    Ok(stream)
}

#[cfg(not(unix))]
pub(crate) fn connect(_: &Path, _: Instant) -> io::Result<Stream> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// Returns the error message for a data folder that is in use but whose host cannot be reached.
pub(crate) fn explain(error: &io::Error) -> String {
    let cause = match error.kind() {
        _ if is_timeout(error) => "the host does not respond, and may be paused or overloaded",
        io::ErrorKind::PermissionDenied => "run the tool as a user who may write the folder",
        io::ErrorKind::Unsupported => "on Windows the tool works only on a stopped host",
        io::ErrorKind::NotFound => {
            "the program is starting or closing, has the option `control` off, or could not open \
             its control socket (see its warnings)"
        }
        io::ErrorKind::ConnectionRefused => {
            "the program is starting or closing, or runs in another container or network \
             namespace: run the tool there"
        }
        _ => return format!("the folder is in use, but its host cannot be reached: {error}"),
    };
    format!("the folder is in use, but its host cannot be reached: {cause}")
}
