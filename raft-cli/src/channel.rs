//! The connection to a running host.

use std::io;
use std::path::Path;
use std::time::Duration;

#[cfg(unix)]
pub(crate) type Stream = std::os::unix::net::UnixStream;
/// No value of it is made: Windows has no control channel.
#[cfg(not(unix))]
pub(crate) type Stream = std::net::TcpStream;

/// Connects to the host that runs on this very folder, and exchanges the secrets.
#[cfg(unix)]
pub(crate) fn connect(folder: &Path, timeout: Duration) -> io::Result<Stream> {
    use std::io::{Read, Write};

    use raftcore_host::control::{Contact, SECRET_BYTES};

    let contact = Contact::read(folder)?.ok_or(io::ErrorKind::NotFound)?;
    let mut stream = Stream::connect_addr(&contact.address()?)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    stream.write_all(contact.tool_secret.as_bytes())?;
    let mut secret = [0; SECRET_BYTES];
    stream.read_exact(&mut secret)?;
    if secret != contact.host_secret.as_bytes() {
        return Err(io::ErrorKind::ConnectionRefused.into());
    }
    Ok(stream)
}

#[cfg(not(unix))]
pub(crate) fn connect(_: &Path, _: Duration) -> io::Result<Stream> {
    Err(io::ErrorKind::Unsupported.into())
}

pub(crate) fn is_timeout(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// The cause and the cure, for a folder that is in use and whose host cannot be reached.
pub(crate) fn explain(error: &io::Error) -> String {
    let cause = match error.kind() {
        _ if is_timeout(error) => "it does not answer: it may be paused or overloaded",
        io::ErrorKind::PermissionDenied => "run the tool as a user who may write the folder",
        io::ErrorKind::Unsupported => "on Windows the tool works only on a stopped host",
        io::ErrorKind::NotFound => {
            "the program is starting or closing, has the option `control` off, has warned that it \
             could not open the channel, or has an older release"
        }
        io::ErrorKind::ConnectionRefused => {
            "the program is starting or closing, or runs in another container or network \
             namespace: run the tool there"
        }
        _ => return format!("the folder is in use, but its host cannot be reached: {error}"),
    };
    format!("the folder is in use, but its host cannot be reached: {cause}")
}
