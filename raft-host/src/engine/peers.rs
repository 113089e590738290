//! The other hosts: connections to them, who they are, and when to try again.
//!
//! A connection begins with a hello from both sides. Each host writes down the folder and the start
//! of the other, durably, before it says welcome, and only then anything else is sent. So an older
//! copy of a folder is recognised by everyone who has talked to a later start of it.
//!
//! Both sides may connect at the same time. Each sends on the connection that was opened last and
//! receives on all of them. After a while, the host with the higher id closes those that it does
//! not send on.

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::BytesMut;
use raftcore::Message;

use super::frame::{
    self, Frame, Hello, Life, MAX_FIRST_FRAME_BYTES, MAX_FRAME_BYTES, OLDEST_VERSION, RefusalKind,
    VERSION,
};
use super::{Environment, check_host_id};
use crate::event::Event;

/// More is not kept for a connection that takes nothing.
const MAX_UNSENT_BYTES: usize = 64 << 20;
/// Each host that connects is written down for good. After so many, only members are accepted.
const MAX_KNOWN_HOSTS: usize = 1024;
/// Between two attempts to connect.
const FIRST_RETRY: Duration = Duration::from_millis(50);
const LAST_RETRY: Duration = Duration::from_secs(2);

/// How far a connection has come.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Phase {
    /// It is being made.
    Dialing,
    /// The hello of the other side is still to come.
    AwaitsHello,
    /// The other side is being written down.
    Recording,
    /// It was welcomed; its own welcome may still be to come.
    Welcomed,
}

#[derive(Debug)]
struct Connection {
    /// The host at the other end; of an accepted connection only after its hello.
    host: u64,
    life: Life,
    is_dialed: bool,
    is_for_snapshot: bool,
    phase: Phase,
    /// Whether the other side has said welcome: from then on anything can be sent.
    is_open: bool,
    input: BytesMut,
    output: BytesMut,
    opened: Duration,
    last_heard: Duration,
    last_sent: Duration,
}

/// The greatest number of events about a host while it is not connected.
const MAX_REASONS: usize = 8;

/// Another host.
#[derive(Debug, Default)]
struct Peer {
    /// Where it may be: as given at the start, and as replicated.
    addresses: [String; 2],
    /// Which address is tried next, for messages and for a snapshot.
    attempts: usize,
    snapshot_failures: usize,
    next_dial: Duration,
    is_dialing: bool,
    /// What is sent leaves here.
    connection: Option<u64>,
    last_heard: Option<Duration>,
    /// Whether the last event said that it is connected.
    is_reported_connected: bool,
    /// Why it is not connected, as reported since it last was.
    reported_reasons: Vec<String>,
}

/// The sender of a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sender {
    pub(crate) connection: u64,
    pub(crate) host: u64,
    pub(crate) folder: u128,
}

/// What a connection brings.
#[derive(Debug)]
pub(crate) enum Received {
    Frame(Sender, Frame),
    /// A connection can be used.
    Opened(Sender),
    /// A start of a host that is to be written down, and then confirmed.
    Record(u64, Life),
    /// Another host knows a later start of this folder.
    OldCopy(String),
}

/// All connections of this host.
#[derive(Debug)]
pub(crate) struct Peers {
    own: u64,
    life: Life,
    timeout: Duration,
    /// The last start of each host that was seen.
    known: BTreeMap<u64, Life>,
    hosts: BTreeMap<u64, Peer>,
    connections: BTreeMap<u64, Connection>,
    next_connection: u64,
}

impl Peers {
    pub(crate) fn new(
        own: u64,
        life: Life,
        known: BTreeMap<u64, Life>,
        given: &BTreeMap<u64, String>,
        timeout: Duration,
    ) -> Self {
        let peer = |address: &String| Peer {
            addresses: [address.clone(), String::new()],
            ..Peer::default()
        };
        let others = given.iter().filter(|(host, _)| **host != own);
        let hosts = others.map(|(&host, address)| (host, peer(address))).collect();
        let (connections, next_connection) = (BTreeMap::new(), 1);
        Self { own, life, timeout, known, hosts, connections, next_connection }
    }

    /// These are the replicated addresses. Hosts that are nowhere named are forgotten.
    pub(crate) fn set_addresses(&mut self, addresses: &BTreeMap<u64, String>) {
        for (&host, address) in addresses.iter().filter(|(host, _)| **host != self.own) {
            address.clone_into(&mut self.hosts.entry(host).or_default().addresses[1]);
        }
        self.hosts.retain(|host, peer| {
            if !addresses.contains_key(host) {
                peer.addresses[1].clear();
            }
            let is_named = addresses.contains_key(host) || !peer.addresses[0].is_empty();
            // Who adds this host to a group connects before this host knows of it.
            is_named || peer.connection.is_some()
        });
    }

    pub(crate) fn is_connected(&self, host: u64) -> bool {
        self.hosts.get(&host).is_some_and(|peer| peer.connection.is_some())
    }

    pub(crate) fn count_connected(&self) -> u64 {
        self.hosts.values().filter(|peer| peer.connection.is_some()).count() as u64
    }

    pub(crate) fn last_heard(&self, host: u64) -> Option<Duration> {
        self.hosts.get(&host)?.last_heard
    }

    fn add(&mut self, host: u64, is_dialed: bool, is_for_snapshot: bool, now: Duration) -> u64 {
        let number = self.next_connection;
        self.next_connection += 1;
        let connection = Connection {
            host,
            life: Life::default(),
            is_dialed,
            is_for_snapshot,
            phase: if is_dialed { Phase::Dialing } else { Phase::AwaitsHello },
            is_open: false,
            input: BytesMut::new(),
            output: BytesMut::new(),
            opened: now,
            last_heard: now,
            last_sent: now,
        };
        self.connections.insert(number, connection);
        number
    }

    /// Connects to hosts that are not connected, and keeps connections alive. Returns the
    /// connections that are dead or spare.
    pub(crate) fn tick(&mut self, now: Duration, env: &mut dyn Environment) -> Vec<u64> {
        let dial =
            |peer: &Peer| peer.connection.is_none() && !peer.is_dialing && peer.next_dial <= now;
        let hosts = self.hosts.iter().filter(|(_, peer)| dial(peer));
        let hosts: Vec<u64> = hosts.map(|(&host, _)| host).collect();
        for host in hosts {
            self.dial(host, false, now, env);
        }
        for connection in self.connections.values_mut() {
            if connection.is_open && now >= connection.last_sent + self.timeout / 2 {
                connection.last_sent = now;
                Frame::Ping.put(&mut connection.output);
            }
        }
        let unwanted = self.connections.iter().filter(|(number, connection)| {
            now > connection.last_heard + 4 * self.timeout
                || self.is_spare(**number, connection, now)
        });
        unwanted.map(|(&number, _)| number).collect()
    }

    /// Whether this host is to close a connection, because another one has worked for a while.
    fn is_spare(&self, number: u64, connection: &Connection, now: Duration) -> bool {
        let used = self.hosts.get(&connection.host).and_then(|peer| peer.connection);
        let other = used.filter(|&used| used != number).and_then(|n| self.connections.get(&n));
        connection.is_open
            && !connection.is_for_snapshot
            && self.own > connection.host
            && other.is_some_and(|other| now > other.opened + 4 * self.timeout)
    }

    /// Connects to a host: for messages, or to send a snapshot. `None` if no address is known.
    pub(crate) fn dial(
        &mut self,
        host: u64,
        is_for_snapshot: bool,
        now: Duration,
        env: &mut dyn Environment,
    ) -> Option<u64> {
        let peer = self.hosts.get_mut(&host)?;
        let mut known = peer.addresses.iter().filter(|address| !address.is_empty());
        let count = known.clone().count();
        let attempts = if is_for_snapshot { peer.snapshot_failures } else { peer.attempts };
        let address = known.nth(attempts.checked_rem(count)?)?.clone();
        if !is_for_snapshot {
            peer.is_dialing = true;
            peer.attempts += 1;
            let doublings = peer.attempts.min(8) as u32;
            peer.next_dial = now + (FIRST_RETRY * 2u32.pow(doublings) / 2).min(LAST_RETRY);
        }
        let number = self.add(host, true, is_for_snapshot, now);
        env.dial(number, host, &address);
        Some(number)
    }

    pub(crate) fn on_accepted(&mut self, now: Duration) -> u64 {
        self.add(0, false, false, now)
    }

    fn hello(&self, to: u64, is_for_snapshot: bool) -> Frame {
        Frame::Hello(Hello {
            version: VERSION,
            oldest_version: OLDEST_VERSION,
            host: self.own,
            to,
            life: self.life,
            is_for_snapshot,
        })
    }

    pub(crate) fn on_connected(&mut self, number: u64, now: Duration) {
        let Some(connection) = self.connections.get(&number) else { return };
        let hello = self.hello(connection.host, connection.is_for_snapshot);
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.phase = Phase::AwaitsHello;
            connection.last_heard = now;
            hello.put(&mut connection.output);
        }
    }

    /// Forgets a connection. Returns its host if it was the one that messages left by.
    pub(crate) fn on_closed(
        &mut self,
        number: u64,
        reason: &str,
        now: Duration,
        env: &mut dyn Environment,
    ) -> Option<u64> {
        let connection = self.connections.remove(&number)?;
        let others = self.connections.iter();
        let other = others
            .filter(|(_, o)| o.is_open && !o.is_for_snapshot && o.host == connection.host)
            .map(|(&other, _)| other)
            .next_back();
        let peer = self.hosts.get_mut(&connection.host)?;
        if connection.is_dialed && !connection.is_for_snapshot {
            peer.is_dialing = false;
        } else if connection.is_dialed && !connection.is_open {
            peer.snapshot_failures += 1;
        }
        if peer.connection == Some(number) {
            peer.connection = other;
            peer.next_dial = peer.next_dial.max(now + FIRST_RETRY);
        } else if connection.is_open {
            return None;
        }
        // Each reason once: a host that was down may come back with a wrong certificate.
        let reported = &mut peer.reported_reasons;
        let is_new = reported.len() < MAX_REASONS && !reported.iter().any(|old| old == reason);
        if peer.connection.is_none() && is_new {
            reported.push(reason.to_owned());
            peer.is_reported_connected = false;
            let error = Some(format!("not connected: {reason}"));
            env.event(Event::Connection { host: connection.host, error });
        }
        Some(connection.host)
    }

    pub(crate) fn close_all(&mut self, env: &mut dyn Environment) {
        std::mem::take(&mut self.connections).into_keys().for_each(|number| env.close(number));
        self.hosts.clear();
    }

    pub(crate) fn on_received(&mut self, number: u64, bytes: &[u8], now: Duration) {
        if let Some(connection) = self.connections.get_mut(&number) {
            connection.input.extend_from_slice(bytes);
            connection.last_heard = now;
            if let Some(peer) = self.hosts.get_mut(&connection.host) {
                peer.last_heard = Some(now);
            }
        }
    }

    /// What a connection has brought next.
    ///
    /// # Errors
    /// Why the connection must be closed.
    pub(crate) fn next(
        &mut self,
        number: u64,
        env: &mut dyn Environment,
    ) -> Result<Option<Received>, String> {
        loop {
            let Some(connection) = self.connections.get_mut(&number) else { return Ok(None) };
            let is_welcomed = connection.phase == Phase::Welcomed;
            let max_bytes = if is_welcomed { MAX_FRAME_BYTES } else { MAX_FIRST_FRAME_BYTES };
            let Some(frame) = Frame::take(&mut connection.input, max_bytes)? else {
                return Ok(None);
            };
            let (host, folder) = (connection.host, connection.life.folder);
            let sender = Sender { connection: number, host, folder };
            match frame {
                Frame::Hello(hello) => {
                    if let Some(received) = self.on_hello(number, &hello, env)? {
                        return Ok(Some(received));
                    }
                }
                Frame::Welcome if is_welcomed && !connection.is_open => {
                    connection.is_open = true;
                    self.use_connection(sender, env);
                    return Ok(Some(Received::Opened(sender)));
                }
                // Whoever has dialed this host must first say who it is.
                Frame::Refused { kind, reason } if is_welcomed || connection.is_dialed => {
                    if kind == RefusalKind::OldCopy {
                        return Ok(Some(Received::OldCopy(reason)));
                    }
                    return Err(format!("refused: {reason}"));
                }
                Frame::Alive(life) if is_welcomed && life.folder == folder => {
                    connection.life = life;
                    return Ok(Some(Received::Record(host, life)));
                }
                Frame::Ping | Frame::Unknown => {}
                frame if is_welcomed => return Ok(Some(Received::Frame(sender, frame))),
                _ => return Err("a frame before the welcome".to_owned()),
            }
        }
    }

    /// From now on messages leave by this connection.
    fn use_connection(&mut self, sender: Sender, env: &mut dyn Environment) {
        let connection = self.connections.get(&sender.connection);
        if connection.is_none_or(|connection| connection.is_for_snapshot) {
            return;
        }
        let peer = self.hosts.entry(sender.host).or_default();
        peer.connection = Some(sender.connection);
        peer.is_dialing = false;
        peer.attempts = 0;
        if !peer.is_reported_connected {
            peer.is_reported_connected = true;
            peer.reported_reasons.clear();
            env.event(Event::Connection { host: sender.host, error: None });
        }
    }

    fn refuse(&mut self, number: u64, kind: RefusalKind, reason: String) -> Result<(), String> {
        if let Some(connection) = self.connections.get_mut(&number) {
            Frame::Refused { kind, reason: reason.clone() }.put(&mut connection.output);
        }
        Err(reason)
    }

    /// Checks who the other side is. It is written down before it is welcomed.
    fn on_hello(
        &mut self,
        number: u64,
        hello: &Hello,
        env: &mut dyn Environment,
    ) -> Result<Option<Received>, String> {
        let Hello { host, to, life, .. } = *hello;
        let Some(connection) = self.connections.get_mut(&number) else { return Ok(None) };
        if connection.phase != Phase::AwaitsHello {
            return Err("a second hello".to_owned());
        }
        let expected = if connection.is_dialed { connection.host } else { host };
        let wrong = RefusalKind::WrongPeer;
        if !hello.is_compatible() {
            let theirs = hello.version;
            let reason = format!("version {theirs} of the protocol does not go with {VERSION}");
            self.refuse(number, wrong, reason)?;
        }
        if to != self.own || host == self.own || host != expected {
            let own = self.own;
            let reason = format!("this is host {own}, not {to}; host {host} was host {expected}");
            self.refuse(number, wrong, reason)?;
        }
        if let Err(error) = check_host_id(host) {
            self.refuse(number, wrong, error.reason)?;
        }
        let peer = self.hosts.get(&host);
        let addresses = peer.into_iter().flat_map(|peer| &peer.addresses).map(String::as_str);
        let addresses: Vec<&str> = addresses.filter(|address| !address.is_empty()).collect();
        // A host that nobody has named yet can do nothing in its own name.
        if !addresses.is_empty()
            && let Err(reason) = env.check_identity(number, &addresses)
        {
            self.refuse(number, wrong, format!("this is not host {host}: {reason}"))?;
        }
        if !self.hosts.contains_key(&host) && self.known.len() >= MAX_KNOWN_HOSTS {
            self.refuse(number, wrong, format!("host {host} is in no group of host {to}"))?;
        }
        if self.known.get(&host).is_some_and(|known| life.is_older_than(known)) {
            let reason = format!(
                "the folder of host {host} is an older copy. Empty it, remove the host from its \
                 groups and add it again"
            );
            self.refuse(number, RefusalKind::OldCopy, reason)?;
        }
        let answer = (!connection_is_dialed(&self.connections, number))
            .then(|| self.hello(host, hello.is_for_snapshot));
        let is_known = self.known.get(&host) == Some(&life);
        let Some(connection) = self.connections.get_mut(&number) else { return Ok(None) };
        connection.host = host;
        connection.life = life;
        connection.is_for_snapshot = hello.is_for_snapshot;
        if let Some(answer) = answer {
            answer.put(&mut connection.output);
        }
        if is_known {
            connection.phase = Phase::Welcomed;
            Frame::Welcome.put(&mut connection.output);
            return Ok(None);
        }
        connection.phase = Phase::Recording;
        Ok(Some(Received::Record(host, life)))
    }

    /// This host has a new epoch.
    pub(crate) fn announce(&mut self, life: Life) {
        self.life = life;
        for connection in self.connections.values_mut().filter(|connection| connection.is_open) {
            Frame::Alive(life).put(&mut connection.output);
        }
    }

    /// What was to be written down is durable.
    pub(crate) fn on_recorded(&mut self, host: u64, life: Life) {
        let known = self.known.entry(host).or_insert(life);
        if known.folder != life.folder || known.epoch <= life.epoch {
            *known = life;
        }
        let is_waiting =
            |c: &&mut Connection| c.phase == Phase::Recording && c.host == host && c.life == life;
        for connection in self.connections.values_mut().filter(is_waiting) {
            connection.phase = Phase::Welcomed;
            Frame::Welcome.put(&mut connection.output);
        }
    }

    /// Where frames for a host go, if it is connected and takes them.
    fn output(&mut self, host: u64) -> Option<&mut Connection> {
        let number = self.hosts.get(&host)?.connection?;
        let connection = self.connections.get_mut(&number)?;
        (connection.output.len() < MAX_UNSENT_BYTES).then_some(connection)
    }

    /// Sends a message of the core, if the host is connected.
    pub(crate) fn send_raft(&mut self, host: u64, group: u64, identity: u64, message: &Message) {
        if let Some(connection) = self.output(host) {
            frame::put_raft(&mut connection.output, group, identity, message);
        }
    }

    /// Sends a frame. Returns whether the host is connected.
    pub(crate) fn send(&mut self, host: u64, frame: &Frame) -> bool {
        let connection = self.output(host);
        let is_connected = connection.is_some();
        if let Some(connection) = connection {
            frame.put(&mut connection.output);
        }
        is_connected
    }

    /// Sends a frame on a certain connection.
    pub(crate) fn send_on(&mut self, number: u64, frame: &Frame) {
        if let Some(connection) = self.connections.get_mut(&number) {
            frame.put(&mut connection.output);
        }
    }

    /// Gives everything to the network that it takes.
    pub(crate) fn flush(&mut self, now: Duration, env: &mut dyn Environment) {
        for (&number, connection) in &mut self.connections {
            if !connection.output.is_empty() && connection.phase != Phase::Dialing {
                connection.last_sent = now;
                env.send(number, &mut connection.output);
            }
        }
    }
}

fn connection_is_dialed(connections: &BTreeMap<u64, Connection>, number: u64) -> bool {
    connections.get(&number).is_some_and(|connection| connection.is_dialed)
}
