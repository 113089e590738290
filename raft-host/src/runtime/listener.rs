//! The socket that a host listens on.

use std::io;
use std::net::SocketAddr;

use mio::net::{TcpListener, TcpStream};
use mio::{Interest, Registry, Token};
use raftcore_log::{CloseOnFork, open_standard_streams};

use crate::types::error::Error;

pub(super) struct Listener {
    socket: CloseOnFork<TcpListener>,
    pub(super) address: SocketAddr,
}

impl Listener {
    /// Listens on the first of `addresses` that belongs to this machine. The addresses were
    /// resolved from `name`.
    pub(super) fn bind(name: &str, addresses: &[SocketAddr]) -> Result<Self, Error> {
        let mut failure = io::Error::from(io::ErrorKind::AddrNotAvailable);
        for &address in addresses {
            let bound = TcpListener::bind(address).map(CloseOnFork::new);
            match bound.and_then(|socket| Ok(Self { address: socket.local_addr()?, socket })) {
                Ok(listener) => return Ok(listener),
                Err(error) => failure = error,
            }
            // If the address is in use, do not try the name's other addresses. Binding to one of
            // them would hide that two hosts are configured with the same address.
            if failure.kind() == io::ErrorKind::AddrInUse {
                break;
            }
        }
        let cure = cure_for(&failure);
        Err(Error::stopped(format!("cannot listen on {name}: {failure}: {cure}")))
    }

    pub(super) fn register(&mut self, registry: &Registry, token: Token) -> io::Result<()> {
        registry.register(&mut *self.socket, token, Interest::READABLE)
    }

    pub(super) fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        open_standard_streams()?;
        self.socket.accept()
    }
}

fn cure_for(failure: &io::Error) -> &'static str {
    // The error codes for too many open files: ENFILE and EMFILE, or WSAEMFILE on Windows. They
    // have no `ErrorKind`.
    let too_many_files: &[i32] = if cfg!(windows) { &[10024] } else { &[23, 24] };
    match failure.kind() {
        io::ErrorKind::AddrInUse => "stop the program that has the port, or choose another",
        io::ErrorKind::PermissionDenied => "choose a port above 1023",
        _ if failure.raw_os_error().is_some_and(|code| too_many_files.contains(&code)) => {
            "raise the limit of open files (`ulimit -n`), or close some"
        }
        _ => "set `listen` to an address of this machine",
    }
}

#[cfg(unix)]
impl Drop for Listener {
    /// Shuts the socket down before closing it. A child process created by `posix_spawn` holds a
    /// copy of the socket until it calls `exec`. On Linux, `shutdown` frees the port even while
    /// that copy exists.
    fn drop(&mut self) {
        use std::os::fd::AsFd;
        if let Ok(copy) = self.socket.as_fd().try_clone_to_owned() {
            let _ = std::net::TcpStream::from(copy).shutdown(std::net::Shutdown::Both);
        }
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn the_advice_for_a_bind_error_matches_the_os_error() {
        use libc::{EADDRNOTAVAIL, EMFILE, ENFILE};
        for (code, word) in [(EMFILE, "ulimit"), (ENFILE, "ulimit"), (EADDRNOTAVAIL, "`listen`")] {
            assert!(cure_for(&io::Error::from_raw_os_error(code)).contains(word), "{code}");
        }
    }
}
