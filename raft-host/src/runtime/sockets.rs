//! The sockets: the engine's thread polls them, and passes their events to the engine.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use mio::net::TcpStream;
use mio::{Events, Interest, Poll, Token};
use raftcore_log::open_standard_streams;

use super::admission::{Client, Share, Stage, take_victim};
use super::closing::ThreadKind;
use super::connection::{Connection, Origin};
use super::listener::Listener;
use super::names::{self, Dial, Names, Resolved};
use super::stream::{Broken, Stream};
use super::tls::{Identity, PeerCertificate};
use super::warnings::Warnings;
use super::{Input, Link};
use crate::engine::Engine;
use crate::types::address::{Address, check_network};
use crate::types::event::Event;
use crate::types::lock;

pub(super) const WAKER: Token = Token(usize::MAX);
const LISTENER: Token = Token(usize::MAX - 1);
const READ_BYTES: usize = 256 << 10;
/// The maximum number of reads from one connection before the other connections get a turn.
const MAX_READS: usize = 16;
/// How often the host rechecks its own TLS certificate, even if it makes no new connections.
const REVIEW_INTERVAL: Duration = Duration::from_secs(10);
/// The pause after `accept` has failed.
const ACCEPT_PAUSE: Duration = Duration::from_millis(20);

pub(super) struct Sockets {
    poll: Poll,
    events: Events,
    listener: Listener,
    /// When to call `accept` next. `None` if no connection is waiting.
    next_accept: Option<Duration>,
    share: Share,
    connections: BTreeMap<u64, Connection>,
    /// Closed connections that have not been reported to the engine yet.
    ended: Vec<(u64, String)>,
    /// Those of `ended` that are dials to an address at which nothing listens.
    refused: Vec<u64>,
    /// The TLS sessions of the connections that ended in this iteration of the event loop. The
    /// engine has yet to read the last bytes from these connections. Those bytes may contain a
    /// handshake frame, and checking the peer's certificate then requires the session.
    ended_sessions: BTreeMap<u64, Box<rustls::Connection>>,
    buffer: Vec<u8>,
    names: Names,
    /// This host's certificate and trusted authorities. `None` without TLS.
    identity: Option<Identity>,
    next_review: Duration,
    warnings: Warnings,
    link: Arc<Link>,
}

impl Sockets {
    pub(super) fn new(
        poll: Poll,
        mut listener: Listener,
        identity: Option<Identity>,
        names: Names,
        link: Arc<Link>,
    ) -> io::Result<Self> {
        listener.register(poll.registry(), LISTENER)?;
        let sockets = Self {
            poll,
            events: Events::with_capacity(256),
            listener,
            next_accept: None,
            share: Share::new(),
            connections: BTreeMap::new(),
            ended: Vec::new(),
            refused: Vec::new(),
            ended_sessions: BTreeMap::new(),
            buffer: vec![0; READ_BYTES],
            names,
            identity,
            next_review: REVIEW_INTERVAL,
            warnings: Warnings::default(),
            link,
        };
        sockets.publish_expiry();
        Ok(sockets)
    }

    /// Waits until socket events arrive or the deadline `until` passes, and reports the events to
    /// the engine.
    pub(super) fn wait(&mut self, engine: &mut Engine, until: Duration) -> io::Result<()> {
        let now = self.link.now();
        let until = self.next_accept.map_or(until, |at| at.min(until));
        let is_busy = until <= now
            || !self.ended.is_empty()
            || self.connections.values().any(|it| it.is_readable && it.is_connected)
            || !self.link.calls.fall_asleep();
        let timeout = if is_busy { Duration::ZERO } else { until - now };
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        self.ended_sessions.clear();
        self.take_events(engine);
        self.read(engine);
        if self.next_accept.is_some_and(|at| at <= now) {
            self.accept(engine);
        }
        if now >= self.next_review {
            self.next_review = now + REVIEW_INTERVAL;
            let warnings = self.identity.as_mut().map(Identity::review).unwrap_or_default();
            warnings.into_iter().flatten().for_each(|warning| self.warn(&warning));
            self.publish_expiry();
        }
        self.refused.drain(..).for_each(|connection| engine.on_refused(connection));
        for (connection, reason) in self.ended.drain(..) {
            engine.on_closed(connection, &reason);
        }
        Ok(())
    }

    fn take_events(&mut self, engine: &mut Engine) {
        let mut broken = Vec::new();
        for event in &self.events {
            let number = match event.token() {
                WAKER => continue,
                LISTENER => {
                    self.next_accept.get_or_insert_default();
                    continue;
                }
                Token(number) => number as u64,
            };
            let Some(connection) = self.connections.get_mut(&number) else { continue };
            match (connection.on_event(event), &connection.origin) {
                (Ok(true), Origin::Dialed { name, address, .. }) => {
                    self.names.on_connected(name, *address);
                    engine.on_connected(number);
                }
                (Ok(_), _) => {}
                (Err(cause), _) => broken.push((number, cause)),
            }
        }
        broken.into_iter().for_each(|(number, cause)| self.on_broken(number, &cause));
    }

    fn read(&mut self, engine: &mut Engine) {
        let mut broken = Vec::new();
        for (&number, connection) in &mut self.connections {
            for _ in 0..MAX_READS {
                if !connection.is_readable || !connection.is_connected {
                    break;
                }
                match connection.read(&mut self.buffer) {
                    Ok(0) => {}
                    Ok(len) => engine.on_received(number, &self.buffer[..len]),
                    Err(cause) => {
                        broken.push((number, cause));
                        break;
                    }
                }
            }
        }
        broken.into_iter().for_each(|(number, cause)| self.on_broken(number, &cause));
    }

    fn accept(&mut self, engine: &mut Engine) {
        let limits = self.share.limits();
        for turn in 0..limits.accepts_per_turn() {
            let (socket, from) = match self.listener.accept() {
                Ok(accepted) => accepted,
                Err(error) => return self.on_accept_error(&error),
            };
            if turn == 0 {
                self.renew_certificate();
            }
            let number = engine.on_accepted();
            let descriptor = descriptor_number(&socket);
            let origin = Origin::Accepted { ip: from.ip() };
            let tls = self.identity.as_ref().map(Identity::server).transpose();
            let added = tls.and_then(|tls| {
                socket.set_nodelay(true).map_err(|error| error.to_string())?;
                self.add(number, Stream::new(socket, tls), origin)
            });
            self.ended.extend(added.err().map(|reason| (number, reason)));
            limits.surplus(self.clients(), descriptor).into_iter().for_each(|it| self.displace(it));
        }
    }

    fn on_accept_error(&mut self, error: &io::Error) {
        match error.kind() {
            io::ErrorKind::WouldBlock => self.next_accept = None,
            io::ErrorKind::Interrupted | io::ErrorKind::ConnectionAborted => {}
            // Schedule a retry of `accept`, because the OS signals a pending connection only once.
            // The usual cause of the error is a shortage of file descriptors.
            _ => {
                self.next_accept = Some(self.link.now() + ACCEPT_PAUSE);
                let mut unidentified = self.clients();
                unidentified.retain(|client| client.stage < Stage::Unlisted);
                take_victim(&mut unidentified).into_iter().for_each(|client| self.displace(client));
                self.warn(&format!(
                    "a connection cannot be accepted: {error}: check the limit of open files"
                ));
            }
        }
    }

    fn clients(&self) -> Vec<Client> {
        self.connections.iter().filter_map(|(&number, it)| it.as_client(number)).collect()
    }

    fn displace(&mut self, client: Client) {
        const CAUSE: &str = "closed to make room, because too many clients are connected: keep \
                             other programs off the host's port, or raise the limit of open files";
        if let Some(connection) = self.connections.remove(&client.connection) {
            self.warn_of(&connection.origin, CAUSE);
            self.ended.push((client.connection, CAUSE.to_owned()));
        }
    }

    fn add(&mut self, number: u64, mut stream: Stream, origin: Origin) -> Result<(), String> {
        let token = Token(number as usize);
        let interest = Interest::READABLE | Interest::WRITABLE;
        let registered = self.poll.registry().register(&mut *stream.socket, token, interest);
        registered.map_err(|error| error.to_string())?;
        self.connections.insert(number, Connection::new(stream, origin));
        Ok(())
    }

    pub(super) fn dial(&mut self, dial: Dial, name: &str) {
        // Trim whitespace, because stored member addresses may contain some.
        let name = name.trim();
        if let Ok(address) = name.parse() {
            return self.connect(dial, name, Ok(address));
        }
        if let Err(cause) = Address::parse(name) {
            return self.connect(dial, name, Err(format!("the address \"{name}\": {cause}")));
        }
        let asked = self.names.ask(name, dial, self.link.now());
        if let Some(address) = asked.address {
            self.connect(dial, name, address);
        }
        if asked.must_start_lookup {
            let owned = name.to_owned();
            let started = self.link.spawn(ThreadKind::Lookup, move |link| {
                let answer = names::lookup(&owned);
                link.send(Input::Resolved(owned, answer));
            });
            if let Err(error) = started {
                self.on_resolved(
                    name,
                    Err(format!("cannot start a thread to resolve {name}: {error}")),
                );
            }
        }
    }

    pub(super) fn on_resolved(&mut self, name: &str, answer: Resolved) {
        for (dial, address) in self.names.on_resolved(name, answer, self.link.now()) {
            self.connect(dial, name, address);
        }
    }

    fn connect(&mut self, dial: Dial, name: &str, address: Result<SocketAddr, String>) {
        let connected = address.and_then(|address| {
            self.connect_to(dial, name, address, self.names.others(name, address))
        });
        self.ended.extend(connected.err().map(|reason| (dial.connection, reason)));
    }

    fn connect_to(
        &mut self,
        dial: Dial,
        name: &str,
        address: SocketAddr,
        untried: Vec<SocketAddr>,
    ) -> Result<(), String> {
        let origin = Origin::Dialed { host: dial.host, name: name.to_owned(), address, untried };
        self.renew_certificate();
        let tls = check_network(address.ip(), self.link.is_network_allowed)
            .and_then(|()| self.identity.as_ref().map(|it| it.client(name)).transpose())
            .inspect_err(|cause| self.warn_of(&origin, cause))?;
        let socket = open_standard_streams().and_then(|()| TcpStream::connect(address));
        let socket = socket.map_err(|error| origin.explain(&Broken::Io(error)).reason)?;
        self.add(dial.connection, Stream::new(socket, tls), origin)
    }

    pub(super) fn send(&mut self, number: u64, bytes: &mut BytesMut) {
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.send(bytes);
        }
    }

    /// What the peer of a connection has presented. `None` without TLS.
    pub(super) fn certificate(&self, number: u64) -> Option<PeerCertificate> {
        self.identity.as_ref()?;
        let open = self.connections.get(&number).and_then(|it| it.stream.tls.as_ref());
        let session = open.or_else(|| self.ended_sessions.get(&number));
        Some(PeerCertificate::of(session.map(AsRef::as_ref)))
    }

    /// Checks that the peer has presented a certificate for one of these addresses.
    pub(super) fn check_identity(&mut self, number: u64, addresses: &[&str]) -> Result<(), String> {
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.is_listed = true;
        }
        let Some(certificate) = self.certificate(number) else { return Ok(()) };
        certificate.check(addresses).inspect_err(|cause| {
            self.warn(&format!("a host that claims to be at {}: {cause}", addresses.join(" or ")));
        })
    }

    pub(super) fn on_identified(&mut self, number: u64) {
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.is_identified = true;
        }
    }

    pub(super) fn close(&mut self, number: u64) {
        if self.connections.remove(&number).is_none() {
            self.names.cancel(number);
        }
    }

    fn on_broken(&mut self, number: u64, cause: &Broken) {
        let Some(mut connection) = self.connections.remove(&number) else { return };
        if let Origin::Dialed { host, name, untried, .. } = &mut connection.origin
            && let Broken::Io(error) = cause
            && error.kind() == io::ErrorKind::ConnectionRefused
        {
            // A running host listens at only one of the two addresses of `localhost`. So a name
            // refuses only if every address does that this machine can dial.
            let dial = Dial { connection: number, host: *host };
            while let Some(next) = untried.pop() {
                if self.connect_to(dial, name, next, untried.clone()).is_ok() {
                    return;
                }
            }
            self.refused.push(number);
        }
        let explained = connection.origin.explain(cause);
        if explained.is_warning {
            self.warn_of(&connection.origin, &explained.reason);
        }
        self.ended.push((number, explained.reason));
        self.ended_sessions.extend(connection.stream.tls.map(|session| (number, session)));
    }

    fn renew_certificate(&mut self) {
        if let Some(warning) = self.identity.as_mut().and_then(Identity::renew) {
            self.warn(&warning);
        }
        self.publish_expiry();
    }

    fn publish_expiry(&self) {
        self.identity.iter().for_each(|identity| *lock(&self.link.expiry) = identity.expiry());
    }

    pub(super) fn warn(&mut self, reason: &str) {
        self.warn_once(reason, reason.to_owned());
    }

    /// Warns about a connection error. Accepted connections come from arbitrary addresses, so their
    /// warnings are deduplicated by cause alone.
    fn warn_of(&mut self, origin: &Origin, cause: &str) {
        let reason = format!("{}: {cause}", origin.peer());
        match origin {
            Origin::Dialed { .. } => self.warn(&reason),
            Origin::Accepted { .. } => self.warn_once(cause, reason),
        }
    }

    fn warn_once(&mut self, topic: &str, reason: String) {
        if self.warnings.is_due(topic, self.link.now()) {
            self.link.report(Event::Warning { group: 0, reason });
        }
    }
}

#[cfg(unix)]
fn descriptor_number(socket: &TcpStream) -> usize {
    usize::try_from(std::os::fd::AsRawFd::as_raw_fd(socket)).unwrap_or(0)
}

/// Always zero. On Unix, the descriptor number shows how close the process is to its limit on open
/// files. Windows has no such limit.
#[cfg(not(unix))]
const fn descriptor_number(_: &TcpStream) -> usize {
    0
}
