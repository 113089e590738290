//! The main thread's view of the world: sockets, clock and callers.

use std::collections::BTreeMap;
use std::io;
use std::net::{SocketAddr, ToSocketAddrs};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::Sender;
use std::time::Duration;

use bytes::BytesMut;
use mio::net::{TcpListener, TcpStream};
use mio::{Events, Interest, Poll, Token};

use super::stream::Stream;
use super::tls::{self, Identity};
use super::{Input, Link};
use crate::calls::{Answer, Callback, lock};
use crate::engine::{Engine, Environment, Job, Request};
use crate::error::Error;
use crate::event::Event;
use crate::metrics::Metrics;
use crate::options::Options;

pub(super) const WAKER: Token = Token(usize::MAX);
const LISTENER: Token = Token(usize::MAX - 1);
/// More connections are closed at once. Those that do not say who they are go after a while.
const MAX_CONNECTIONS: usize = 1024;
/// So many events wait for a slow receiver. Then the oldest one is dropped.
const MAX_EVENTS: usize = 1000;
const READ_BYTES: usize = 256 << 10;
/// Of one connection no more is read before the others have their turn.
const MAX_READS: usize = 16;

struct Socket {
    stream: Stream,
    is_connected: bool,
    /// Whether there may be something to read: the system tells it once.
    is_readable: bool,
    /// Whether the other side has closed it: then it is read up to its end.
    is_ending: bool,
}

/// Sockets, clock and callers.
pub(super) struct Sockets {
    poll: Poll,
    events: Events,
    listener: TcpListener,
    sockets: BTreeMap<u64, Socket>,
    buffer: Vec<u8>,
    link: Arc<Link>,
    /// Work with state machines, and work with files only.
    states: Sender<Job>,
    files: Sender<Job>,
    names: Sender<(u64, String)>,
    is_open_network_allowed: bool,
    /// `None` without TLS.
    identity: Option<Identity>,
    /// How often a name was connected to.
    attempts: BTreeMap<String, usize>,
    /// Connections that failed at once: told with the next inputs.
    failed: Vec<(u64, String)>,
    callbacks: Vec<Callback>,
}

/// Listens where the options say. Returns the actual address as well.
pub(super) fn listen(options: &Options) -> Result<(Poll, TcpListener, SocketAddr), Error> {
    let own = options.members.get(&options.id);
    let name = options.listen.as_ref().or(own).ok_or_else(|| {
        Error::misuse("the options do not say where to listen: this host is not among the members")
    })?;
    let failed = |error: io::Error| Error::stopped(format!("{name}: {error}"));
    let mut addresses = name.to_socket_addrs().map_err(failed)?;
    let address = addresses.next().ok_or_else(|| Error::misuse(format!("{name}: no address")))?;
    check_network(address, is_network_allowed(options)).map_err(Error::misuse)?;
    let poll = Poll::new().map_err(failed)?;
    let mut listener = TcpListener::bind(address).map_err(failed)?;
    poll.registry().register(&mut listener, LISTENER, Interest::READABLE).map_err(failed)?;
    let address = listener.local_addr().map_err(failed)?;
    Ok((poll, listener, address))
}

const fn is_network_allowed(options: &Options) -> bool {
    options.tls.is_some() || options.allow_unencrypted_network
}

/// Without encryption only this machine is talked to.
fn check_network(address: SocketAddr, is_allowed: bool) -> Result<(), String> {
    if is_allowed || address.ip().to_canonical().is_loopback() {
        return Ok(());
    }
    Err(format!(
        "{address} is on a network, where everybody could read and change what is sent: set up \
         TLS, or `allow_unencrypted_network` if the network itself is protected"
    ))
}

impl Sockets {
    pub(super) fn new(
        poll: Poll,
        listener: TcpListener,
        link: Arc<Link>,
        [states, files]: [Sender<Job>; 2],
        names: Sender<(u64, String)>,
        options: &Options,
    ) -> Result<Self, Error> {
        let identity = options.tls.as_ref().map(Identity::load).transpose();
        Ok(Self {
            poll,
            events: Events::with_capacity(256),
            listener,
            sockets: BTreeMap::new(),
            buffer: vec![0; READ_BYTES],
            link,
            states,
            files,
            names,
            is_open_network_allowed: is_network_allowed(options),
            identity: identity.map_err(Error::misuse)?,
            attempts: BTreeMap::new(),
            failed: Vec::new(),
            callbacks: Vec::new(),
        })
    }

    /// Waits until something happens or this moment has come, and tells the engine what happened.
    pub(super) fn wait(&mut self, engine: &mut Engine, until: Duration) -> io::Result<()> {
        let now = self.link.now();
        let is_busy = until <= now
            || !self.failed.is_empty()
            || self.sockets.values().any(|socket| socket.is_readable)
            || !self.link.calls.fall_asleep();
        let timeout = if is_busy { Duration::ZERO } else { until - now };
        match self.poll.poll(&mut self.events, Some(timeout)) {
            Err(error) if error.kind() != io::ErrorKind::Interrupted => return Err(error),
            _ => {}
        }
        let mut is_accepting = false;
        for event in &self.events {
            match event.token() {
                LISTENER => is_accepting = true,
                WAKER => {}
                Token(number) => {
                    if let Some(socket) = self.sockets.get_mut(&(number as u64)) {
                        socket.is_ending |= event.is_read_closed();
                        socket.is_readable |= event.is_readable() || socket.is_ending;
                        if event.is_writable()
                            && let Err(error) = socket.stream.flush()
                        {
                            self.failed.push((number as u64, error.to_string()));
                        }
                        let is_settled = event.is_writable() || event.is_error();
                        if !socket.is_connected && is_settled {
                            finish_connect(number as u64, socket, engine, &mut self.failed);
                        }
                    }
                }
            }
        }
        if is_accepting {
            self.accept(engine);
        }
        self.read(engine);
        for (connection, reason) in std::mem::take(&mut self.failed) {
            self.sockets.remove(&connection);
            engine.on_closed(connection, &reason);
        }
        if self.link.has_input.swap(false, Ordering::AcqRel) {
            let inputs = std::mem::take(&mut *lock(&self.link.inbox));
            for input in inputs {
                match input {
                    Input::Done(done) => engine.on_done(done),
                    Input::Resolved(connection, name, addresses) => {
                        self.connect(connection, &name, addresses);
                    }
                }
            }
        }
        Ok(())
    }

    fn accept(&mut self, engine: &mut Engine) {
        // Any error ends this: the other host dials again, and the system tells of that.
        while let Ok((stream, _)) = self.listener.accept() {
            if self.sockets.len() >= MAX_CONNECTIONS {
                continue;
            }
            let connection = engine.on_accepted();
            let tls = self.identity.as_mut().map(Identity::server).transpose();
            let added = tls.and_then(|tls| {
                let tls = tls.map(Box::new);
                let stream = Stream { socket: stream, tls };
                self.add(connection, stream, true).map_err(|error| error.to_string())
            });
            if let Err(reason) = added {
                engine.on_closed(connection, &reason);
            }
        }
    }

    fn add(&mut self, connection: u64, mut stream: Stream, is_connected: bool) -> io::Result<()> {
        if is_connected {
            stream.socket.set_nodelay(true)?;
        }
        let interest = Interest::READABLE | Interest::WRITABLE;
        let token = Token(connection as usize);
        self.poll.registry().register(&mut stream.socket, token, interest)?;
        let socket = Socket { stream, is_connected, is_readable: false, is_ending: false };
        self.sockets.insert(connection, socket);
        Ok(())
    }

    /// Connects to one of these addresses, and with the next attempt to the next one.
    fn connect(&mut self, connection: u64, name: &str, addresses: Result<Vec<SocketAddr>, String>) {
        let connected = addresses.and_then(|addresses| {
            let attempts = self.attempts.entry(name.to_owned()).or_default();
            let place = attempts.checked_rem(addresses.len()).ok_or("the name has no address")?;
            *attempts += 1;
            let address = addresses[place];
            check_network(address, self.is_open_network_allowed)?;
            let socket = TcpStream::connect(address).map_err(|e| format!("{address}: {e}"))?;
            let tls = self.identity.as_mut().map(|identity| identity.client(name)).transpose()?;
            let stream = Stream { socket, tls: tls.map(Box::new) };
            self.add(connection, stream, false).map_err(|error| error.to_string())
        });
        if let Err(reason) = connected {
            self.failed.push((connection, reason));
        }
    }

    fn read(&mut self, engine: &mut Engine) {
        for (&connection, socket) in &mut self.sockets {
            if !socket.is_readable || !socket.is_connected {
                continue;
            }
            for _ in 0..MAX_READS {
                match socket.stream.read(&mut self.buffer) {
                    Ok(0) => {
                        socket.is_readable = false;
                        self.failed.push((connection, "closed by the other side".to_owned()));
                    }
                    Ok(len) => {
                        engine.on_received(connection, &self.buffer[..len]);
                        // Less than there was room for: that was all. Windows tells of more only
                        // after a read that found nothing.
                        socket.is_readable = cfg!(windows)
                            || socket.is_ending
                            || socket.stream.tls.is_some()
                            || len == self.buffer.len();
                    }
                    Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
                    Err(error) => {
                        socket.is_readable = false;
                        if error.kind() != io::ErrorKind::WouldBlock {
                            self.failed.push((connection, error.to_string()));
                        }
                    }
                }
                if !socket.is_readable {
                    break;
                }
            }
        }
    }
}

/// The system says how connecting went.
fn finish_connect(
    connection: u64,
    socket: &mut Socket,
    engine: &mut Engine,
    failed: &mut Vec<(u64, String)>,
) {
    let stream = &socket.stream.socket;
    let result = match stream.take_error() {
        Ok(None) => stream.peer_addr().and_then(|_| stream.set_nodelay(true)),
        Ok(Some(error)) | Err(error) => Err(error),
    };
    match result {
        Ok(()) => {
            socket.is_connected = true;
            engine.on_connected(connection);
        }
        Err(error) if error.kind() == io::ErrorKind::NotConnected => {}
        Err(error) => failed.push((connection, error.to_string())),
    }
}

impl Environment for Sockets {
    fn now(&mut self) -> Duration {
        self.link.now()
    }

    fn time(&mut self) -> Duration {
        self.link.started_at + self.link.now()
    }

    fn dial(&mut self, connection: u64, _host: u64, address: &str) {
        match address.parse() {
            Ok(parsed) => self.connect(connection, address, Ok(vec![parsed])),
            // The thread lives as long as this one.
            Err(_) => drop(self.names.send((connection, address.to_owned()))),
        }
    }

    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        let Some(socket) = self.sockets.get_mut(&connection) else { return };
        if socket.is_connected
            && let Err(error) = socket.stream.write(bytes)
        {
            self.failed.push((connection, error.to_string()));
        }
    }

    fn check_identity(&mut self, connection: u64, addresses: &[&str]) -> Result<(), String> {
        let socket = self.sockets.get(&connection);
        match socket.and_then(|socket| socket.stream.tls.as_ref()) {
            Some(connection) => tls::check(connection, addresses),
            None => Ok(()),
        }
    }

    fn close(&mut self, connection: u64) {
        self.sockets.remove(&connection);
    }

    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        self.link.calls.take_requests(requests);
    }

    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.link.calls.answer(answers, &mut self.callbacks);
    }

    fn run(&mut self, job: Job) {
        let thread = if job.is_for_state_machine() { &self.states } else { &self.files };
        // The thread lives as long as this one.
        let _ = thread.send(job);
    }

    fn event(&mut self, event: Event) {
        let mut events = lock(&self.link.events);
        events.retain(|older| !event.replaces(older));
        if events.len() >= MAX_EVENTS {
            events.remove(0);
        }
        events.push(event);
        drop(events);
        self.link.has_events.notify_all();
    }

    fn publish(&mut self, metrics: &Metrics) {
        lock(&self.link.metrics).clone_from(metrics);
    }
}
