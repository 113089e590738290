//! One connection: its direction, its state, and the reason why it ended.

use std::io;
use std::net::{IpAddr, SocketAddr};

use bytes::BytesMut;

use super::admission::{Client, Stage};
use super::stream::{Broken, Stream};
use super::tls;

pub(super) enum Origin {
    /// This host has dialed `name`, which resolved to `address`.
    Dialed {
        host: u64,
        name: String,
        address: SocketAddr,
        /// The other addresses of `name`, to be tried if nothing listens at this one.
        untried: Vec<SocketAddr>,
    },
    Accepted {
        ip: IpAddr,
    },
}

/// Why a connection has ended, as a message for the operator.
pub(super) struct Explained {
    pub(super) reason: String,
    /// Whether to report the reason as a warning. True if this host or its peer is misconfigured,
    /// so that retrying does not help.
    pub(super) is_warning: bool,
}

impl Origin {
    /// Describes the peer, for a warning.
    pub(super) fn peer(&self) -> String {
        match self {
            Self::Dialed { host, name, .. } => format!("host {host} at {name}"),
            Self::Accepted { ip } => format!("a connection from {ip}"),
        }
    }

    pub(super) fn explain(&self, broken: &Broken) -> Explained {
        const BOTH_OR_NEITHER: &str = "set up TLS on all hosts or on none";
        let warning = |reason| Explained { reason, is_warning: true };
        let notice = |reason| Explained { reason, is_warning: false };
        if let Broken::Tls(error) = broken
            && let Some(reason) = tls::refusal(error)
        {
            return warning(reason);
        }
        match (broken, self) {
            (Broken::UnexpectedTls, _) => {
                warning(format!("the peer uses TLS, and this host does not: {BOTH_OR_NEITHER}"))
            }
            (Broken::Tls(error), Self::Dialed { .. }) => warning(format!(
                "TLS has failed ({error}): check the address, and {BOTH_OR_NEITHER}"
            )),
            (Broken::ClosedInHandshake, Self::Dialed { .. }) => notice(format!(
                "closed by the other side in the TLS handshake: if this persists, {BOTH_OR_NEITHER}"
            )),
            (Broken::Tls(error), _) => notice(format!("TLS has failed: {error}")),
            (Broken::Closed | Broken::ClosedInHandshake, _) => {
                notice("closed by the other side".to_owned())
            }
            (Broken::Io(error), Self::Dialed { address, .. }) => notice(match error.kind() {
                io::ErrorKind::ConnectionRefused => {
                    format!("{address}: {error}: start that host, or correct its address")
                }
                io::ErrorKind::TimedOut
                | io::ErrorKind::HostUnreachable
                | io::ErrorKind::NetworkUnreachable => {
                    format!("{address}: {error}: check the address, the route and firewalls")
                }
                _ => error.to_string(),
            }),
            (Broken::Io(error), _) => notice(error.to_string()),
        }
    }
}

pub(super) struct Connection {
    pub(super) stream: Stream,
    pub(super) origin: Origin,
    pub(super) is_connected: bool,
    /// Whether there may be something to read. Readiness events are edge-triggered.
    pub(super) is_readable: bool,
    /// Whether the peer has closed the connection, or a write has failed. If so, the remaining
    /// input is read until EOF.
    is_ending: bool,
    /// The error of a failed write. Reporting it is delayed until all received bytes have been
    /// read, because those bytes may explain why the peer refused the connection.
    write_failure: Option<Broken>,
    /// Whether this host knows an address for the peer. Set when `check_identity` checks the peer
    /// against its known addresses.
    pub(super) is_listed: bool,
    /// Whether the engine has accepted the peer's handshake frame.
    pub(super) is_identified: bool,
}

impl Connection {
    pub(super) const fn new(stream: Stream, origin: Origin) -> Self {
        let is_connected = matches!(origin, Origin::Accepted { .. });
        Self {
            stream,
            origin,
            is_connected,
            is_readable: false,
            is_ending: false,
            write_failure: None,
            is_listed: false,
            is_identified: false,
        }
    }

    /// Handles a readiness event. Returns whether a dial has just succeeded.
    pub(super) fn on_event(&mut self, event: &mio::event::Event) -> Result<bool, Broken> {
        self.is_ending |= event.is_read_closed();
        self.is_readable |= event.is_readable() || self.is_ending;
        let has_connected = !self.is_connected
            && (event.is_writable() || event.is_error())
            && self.finish_dial().map_err(Broken::Io)?;
        self.is_connected |= has_connected;
        if event.is_writable() {
            self.try_write(Stream::flush);
        }
        Ok(has_connected)
    }

    /// Sends as many bytes as possible without blocking, and removes them from the buffer.
    pub(super) fn send(&mut self, bytes: &mut BytesMut) {
        self.try_write(|stream| stream.write(bytes));
    }

    fn try_write(&mut self, write: impl FnOnce(&mut Stream) -> Result<(), Broken>) {
        if self.is_connected
            && self.write_failure.is_none()
            && let Err(cause) = write(&mut self.stream)
        {
            self.write_failure = Some(cause);
            self.is_ending = true;
            self.is_readable = true;
        }
    }

    /// Whether the dial has succeeded; `false` while it is in progress.
    fn finish_dial(&self) -> io::Result<bool> {
        let socket = &self.stream.socket;
        if let Some(error) = socket.take_error()? {
            return Err(error);
        }
        match socket.peer_addr() {
            Err(error) if error.kind() == io::ErrorKind::NotConnected => Ok(false),
            peer => peer.and_then(|_| socket.set_nodelay(true)).map(|()| true),
        }
    }

    /// Reads from the stream once, and sets `is_readable` if more data may be available. Returns
    /// the number of bytes read.
    pub(super) fn read(&mut self, out: &mut [u8]) -> Result<usize, Broken> {
        let len = self.stream.read(out)?;
        if let Some(cause) = self.write_failure.take_if(|_| len == 0) {
            return Err(cause);
        }
        // Without TLS, a read that does not fill the buffer has drained the socket. On Windows,
        // keep reading anyway, because Windows signals new data only after a read has returned
        // `WouldBlock`.
        let may_have_more =
            cfg!(windows) || self.is_ending || self.stream.tls.is_some() || len == out.len();
        self.is_readable = len > 0 && may_have_more;
        Ok(len)
    }

    /// Describes an accepted connection, for choosing which one to close when there are too many.
    /// `None` for a connection that this host has dialed.
    pub(super) fn as_client(&self, connection: u64) -> Option<Client> {
        let Origin::Accepted { ip } = self.origin else { return None };
        let stage = match &self.stream.tls {
            _ if self.is_identified && self.is_listed => Stage::Member,
            _ if self.is_identified => Stage::Unlisted,
            Some(tls) if !tls.is_handshaking() => Stage::Certified,
            _ if self.stream.has_received => Stage::Talking,
            _ => Stage::Silent,
        };
        Some(Client { connection, ip, stage })
    }
}
