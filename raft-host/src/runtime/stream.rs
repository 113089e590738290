//! A non-blocking byte stream, with or without TLS.

use std::io::{self, IoSlice, Read, Write};

use bytes::{Buf, BytesMut};
use mio::net::TcpStream;
use raftcore_log::{CloseOnFork, without_fork};
use rustls::Connection;

/// Why a connection has ended.
#[derive(Debug)]
pub(super) enum Broken {
    /// The peer closed the connection.
    Closed,
    /// The peer closed the connection during the TLS handshake, without an alert.
    ClosedInHandshake,
    /// The peer uses TLS, and this side does not.
    UnexpectedTls,
    Tls(rustls::Error),
    Io(io::Error),
}

pub(super) struct Stream {
    pub(super) socket: CloseOnFork<TcpStream>,
    pub(super) tls: Option<Box<Connection>>,
    /// Whether any byte has arrived.
    pub(super) has_received: bool,
}

impl Stream {
    pub(super) fn new(socket: TcpStream, tls: Option<Connection>) -> Self {
        Self { socket: CloseOnFork::new(socket), tls: tls.map(Box::new), has_received: false }
    }

    /// Reads without blocking, and returns zero if nothing is available. More bytes may be
    /// available after a short read.
    pub(super) fn read(&mut self, out: &mut [u8]) -> Result<usize, Broken> {
        let Some(tls) = &mut self.tls else {
            let len = received(|| self.socket.read(out))?;
            let is_first = len > 0 && !std::mem::replace(&mut self.has_received, true);
            // Detect a peer that uses TLS: its first bytes are a TLS alert or handshake record. A
            // peer without TLS never starts with these bytes, because as a frame length they would
            // exceed the limit for the first frame.
            if is_first && matches!(out[..len], [0x15 | 0x16, 3, 1..=4, ..]) {
                return Err(Broken::UnexpectedTls);
            }
            return Ok(len);
        };
        loop {
            let len = received(|| tls.reader().read(out))?;
            if len > 0 {
                return Ok(len);
            }
            match received(|| tls.read_tls(&mut *self.socket)) {
                Ok(0) => return Ok(0),
                Ok(_) => self.has_received = true,
                Err(_) if tls.is_handshaking() => return Err(Broken::ClosedInHandshake),
                Err(broken) => return Err(broken),
            }
            // A handshake draws random numbers, for which AWS-LC takes locks. A forked child that
            // inherited one of them would hang in `exit`, or in its own first handshake.
            let processed = if tls.is_handshaking() {
                without_fork(|| tls.process_new_packets())
            } else {
                tls.process_new_packets()
            };
            // Send the pending TLS records. If processing failed, they include an alert that tells
            // the peer why. Ignore a write error, because reading from the socket will then fail as
            // well.
            let _ = flush(tls, &mut self.socket);
            processed.map_err(Broken::Tls)?;
        }
    }

    /// Sends as many bytes as possible without blocking, and removes them from the buffer.
    pub(super) fn write(&mut self, bytes: &mut BytesMut) -> Result<(), Broken> {
        while !bytes.is_empty() {
            let (len, has_room) = match &mut self.tls {
                Some(tls) => {
                    let len = tls.writer().write(bytes).map_err(Broken::Io)?;
                    (len, flush(tls, &mut self.socket)?)
                }
                None => (unless_blocked(|| self.socket.write(bytes))?.unwrap_or(0), true),
            };
            bytes.advance(len);
            if len == 0 || !has_room {
                break;
            }
        }
        Ok(())
    }

    /// Sends the buffered TLS records.
    pub(super) fn flush(&mut self) -> Result<(), Broken> {
        let Some(tls) = &mut self.tls else { return Ok(()) };
        flush(tls, &mut self.socket).map(drop)
    }
}

/// Runs an I/O call, and retries it on `EINTR`. `None` if it would block.
fn unless_blocked(mut call: impl FnMut() -> io::Result<usize>) -> Result<Option<usize>, Broken> {
    loop {
        match call() {
            Ok(len) => return Ok(Some(len)),
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(None),
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            Err(error) => return Err(Broken::Io(error)),
        }
    }
}

/// Runs a read, and returns the number of bytes; zero if it would block.
fn received(read: impl FnMut() -> io::Result<usize>) -> Result<usize, Broken> {
    match unless_blocked(read)? {
        Some(0) => Err(Broken::Closed),
        len => Ok(len.unwrap_or(0)),
    }
}

/// Sends buffered TLS records. Returns whether all were sent.
fn flush(tls: &mut Connection, socket: &mut TcpStream) -> Result<bool, Broken> {
    while tls.wants_write() {
        if unless_blocked(|| tls.write_tls(&mut WithoutSigpipe(socket)))?.is_none() {
            return Ok(false);
        }
    }
    Ok(true)
}

/// A socket whose vectored writes do not raise SIGPIPE.
///
/// rustls writes its records with `write_vectored`, which calls `writev` and raises SIGPIPE if the
/// peer has disconnected. A plain `write` does not: it calls `send` with `MSG_NOSIGNAL`, or on
/// Apple's systems uses a socket with `SO_NOSIGPIPE`. So this wrapper copies the records into one
/// buffer for `write`, which costs less than one system call per record.
struct WithoutSigpipe<'a>(&'a mut TcpStream);

impl Write for WithoutSigpipe<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes)
    }

    fn write_vectored(&mut self, parts: &[IoSlice<'_>]) -> io::Result<usize> {
        match parts {
            [part] => self.write(part),
            _ => self.write(&parts.iter().map(|part| &**part).collect::<Vec<_>>().concat()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
