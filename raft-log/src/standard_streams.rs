//! Keeps the library's files and sockets off the descriptors 0, 1 and 2.
//!
//! A new file gets the lowest free descriptor. If the program has closed standard error, a line
//! that any part of it prints would be written into that file. So closed streams are opened first.
//! Moving the new file to a higher descriptor would leave another thread time to write to it.
#![cfg_attr(unix, allow(unsafe_code, reason = "`fcntl` on descriptors that may be closed"))]

use std::io;

/// Opens `/dev/null` for each standard stream that is closed. Call it before opening a file or a
/// socket, because a program can close its streams at any time.
///
/// # Errors
/// Fails if a stream is closed, and `/dev/null` cannot be opened.
#[cfg(unix)]
pub fn open_standard_streams() -> io::Result<()> {
    use std::os::fd::{AsRawFd, IntoRawFd};

    use rustix::fs::{Mode, OFlags};

    // SAFETY: `F_GETFD` only reads the flags, and fails for a closed descriptor.
    let is_closed = |descriptor| unsafe { libc::fcntl(descriptor, libc::F_GETFD) } < 0;
    for stream in (0..=libc::STDERR_FILENO).filter(|stream| is_closed(*stream)) {
        // Child processes need their streams too, so the flags have no `CLOEXEC`.
        let open = || rustix::fs::open("/dev/null", OFlags::RDWR, Mode::empty());
        let null =
            rustix::io::retry_on_intr(open).map_err(|error| refusal(stream, error.into()))?;
        // Another thread may have taken the stream's descriptor. `dup2` would close its file.
        if null.as_raw_fd() <= libc::STDERR_FILENO {
            let _stays_open = null.into_raw_fd();
        }
    }
    Ok(())
}

#[cfg(unix)]
fn refusal(stream: i32, error: io::Error) -> io::Error {
    if crate::platform::is_exhaustion(&error) {
        return error;
    }
    io::Error::other(format!(
        "descriptor {stream} is closed, and /dev/null cannot be opened in its place: {error}: \
         keep standard input, output and error open"
    ))
}

/// Does nothing: on Windows, the library's files and sockets are handles without a descriptor.
///
/// # Errors
/// Never fails.
#[cfg(not(unix))]
pub const fn open_standard_streams() -> io::Result<()> {
    Ok(())
}
