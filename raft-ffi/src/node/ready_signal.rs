//! The file descriptor that is readable while there is a Ready to take.
//!
//! The pollable descriptor is an eventfd on Linux, a pipe on other Unix systems, and a socket pair
//! on Windows. Only this module writes to and drains the descriptor, and only when its readability
//! must change. A busy node therefore makes no system call per message.

use crate::abi::failure::Failure;

/// A descriptor whose readability the library controls.
pub(crate) struct Signal {
    system: system::Signal,
    raised: bool,
}

impl Signal {
    pub(crate) fn new() -> Result<Self, Failure> {
        Ok(Self { system: system::Signal::new()?, raised: false })
    }

    pub(crate) fn fd(&self) -> i32 {
        self.system.fd()
    }

    /// Makes the descriptor readable, or drains it.
    pub(crate) fn set(&mut self, raised: bool) {
        if raised != self.raised {
            if raised {
                self.system.raise();
            } else {
                self.system.silence();
            }
            self.raised = raised;
        }
    }
}

#[cfg(unix)]
mod system {
    use super::Failure;

    pub(super) struct Signal {
        /// The descriptor that the application watches.
        read_fd: i32,
        /// The write end. For an eventfd it equals `read_fd`.
        write_fd: i32,
    }

    // All reads and writes are eight bytes long, as an eventfd requires; a pipe accepts that size
    // too. Their results are ignored: the descriptors are non-blocking and have room for eight
    // bytes, so no error can occur that this code could handle.
    impl Signal {
        pub(super) fn new() -> Result<Self, Failure> {
            raftcore_log::open_standard_streams().map_err(|error| Failure::io("open", &error))?;
            let [read_fd, write_fd] = open()?;
            Ok(Self { read_fd, write_fd })
        }

        pub(super) const fn fd(&self) -> i32 {
            self.read_fd
        }

        pub(super) fn raise(&self) {
            let word = 1u64.to_ne_bytes();
            // SAFETY: we own the open descriptor, and the buffer has the given length.
            unsafe { libc::write(self.write_fd, word.as_ptr().cast(), word.len()) };
        }

        pub(super) fn silence(&self) {
            let mut word = [0; 8];
            // SAFETY: we own the open descriptor, and the buffer has the given length.
            unsafe { libc::read(self.read_fd, word.as_mut_ptr().cast(), word.len()) };
        }
    }

    impl Drop for Signal {
        fn drop(&mut self) {
            // SAFETY: we own the descriptors, and close each only once.
            unsafe {
                libc::close(self.read_fd);
                if self.write_fd != self.read_fd {
                    libc::close(self.write_fd);
                }
            }
        }
    }

    #[cfg(any(target_os = "linux", target_os = "android"))]
    fn open() -> Result<[i32; 2], Failure> {
        // SAFETY: no pointer is involved.
        let fd = unsafe { libc::eventfd(0, libc::EFD_CLOEXEC | libc::EFD_NONBLOCK) };
        if fd < 0 { Err(Failure::os("eventfd")) } else { Ok([fd, fd]) }
    }

    #[cfg(not(any(target_os = "linux", target_os = "android")))]
    fn open() -> Result<[i32; 2], Failure> {
        let mut fds = [-1; 2];
        // SAFETY: the array has room for both descriptors, and they are ours from then on.
        unsafe {
            if libc::pipe(fds.as_mut_ptr()) != 0 {
                return Err(Failure::os("pipe"));
            }
            for fd in fds {
                libc::fcntl(fd, libc::F_SETFD, libc::FD_CLOEXEC);
                libc::fcntl(fd, libc::F_SETFL, libc::O_NONBLOCK);
            }
        }
        Ok(fds)
    }
}

#[cfg(windows)]
mod system {
    use std::io::{self, ErrorKind, Read as _, Write as _};
    use std::net::{Ipv4Addr, TcpListener, TcpStream};
    use std::os::windows::io::AsRawSocket as _;
    use std::thread;
    use std::time::{Duration, Instant};

    use super::Failure;

    /// How long to wait for the signal byte when draining the socket. A byte sent over loopback
    /// arrives within microseconds. The timeout is needed because the application may have consumed
    /// the byte by mistakenly reading from the socket.
    const ARRIVES_WITHIN: Duration = Duration::from_millis(100);

    pub(super) struct Signal {
        /// The socket that the application watches.
        reader: TcpStream,
        fd: i32,
        writer: TcpStream,
    }

    impl Signal {
        pub(super) fn new() -> Result<Self, Failure> {
            let [reader, writer] = pair().map_err(|error| Failure::io("socket pair", &error))?;
            // The socket handle fits in an `i32`: Windows keeps handles within 32 bits, so that
            // 32-bit and 64-bit processes can share them.
            let fd = i32::try_from(reader.as_raw_socket())
                .map_err(|_| Failure::io("socket pair", &ErrorKind::Unsupported.into()))?;
            Ok(Self { reader, fd, writer })
        }

        pub(super) const fn fd(&self) -> i32 {
            self.fd
        }

        pub(super) fn raise(&self) {
            // The result is ignored, because one byte always fits into the socket's empty buffer.
            let _ = (&self.writer).write(&[1]);
        }

        pub(super) fn silence(&self) {
            let started = Instant::now();
            let is_on_its_way = |error: io::Error| error.kind() == ErrorKind::WouldBlock;
            while (&self.reader).read(&mut [0]).is_err_and(is_on_its_way)
                && started.elapsed() < ARRIVES_WITHIN
            {
                thread::yield_now();
            }
        }
    }

    /// Returns two sockets that are connected over loopback.
    fn pair() -> io::Result<[TcpStream; 2]> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
        let reader = TcpStream::connect(listener.local_addr()?)?;
        // Any local program can connect to the port, so accept until the peer is our own socket.
        let accepted = loop {
            let (accepted, from) = listener.accept()?;
            if from == reader.local_addr()? {
                break accepted;
            }
        };
        // Child processes must not inherit this socket. On Windows they would inherit the accepted
        // socket, but `try_clone` creates a handle that is not inheritable.
        let writer = accepted.try_clone()?;
        reader.set_nonblocking(true)?;
        writer.set_nonblocking(true)?;
        writer.set_nodelay(true)?;
        Ok([reader, writer])
    }
}
