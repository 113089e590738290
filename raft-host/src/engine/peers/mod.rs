//! The connections to other hosts.
//!
//! The handshake detects a host that has restarted on an old copy of its data folder. Each host has
//! an epoch, a counter that rises whenever the host syncs a vote or an entry. Both sides of a
//! connection first send `Hello` with their `Incarnation`, which includes the epoch. Each side
//! durably stores the other's `Incarnation`, and then sends `Welcome`. Only then may other frames
//! follow. After a later sync, a host announces its new epoch before it sends frames that depend on
//! that sync. So a peer that has seen a vote or acknowledgement also knows its epoch, and notices
//! if the host returns with a lower one.
//!
//! Two hosts may dial each other at the same time. Each host sends on the most recently opened
//! connection, and receives on all. After a while, the host with the higher id closes the
//! connections that it does not send on.

mod connection;
pub(crate) mod directory;
pub(crate) mod handshake;
pub(crate) mod known;
mod receive;

use std::collections::BTreeMap;
use std::time::Duration;

use bytes::BytesMut;
use raftcore::Message;

use super::environment::Environment;
use super::formats::frame::{self, Frame, GroupFrame};
use super::formats::records::Incarnation;
use super::ids::{ConnectionId, Endpoint, GroupTag, HostId, Route};
use super::outbox::Outbox;
use crate::types::error::{Error, ErrorKind};
use connection::{Connection, Phase};
use directory::{Directory, Link};
use handshake::Local;
use known::Known;
pub(crate) use receive::{Received, Sender};

/// Three limits on a connection's unsent bytes. Above this first limit, the host holds back
/// forwarded commands. Above `MAX_UNSENT_BEFORE_ENTRIES`, it also holds back log entries. Above
/// `MAX_UNSENT_BYTES`, it closes the connection. The host never drops a frame from a connection
/// that stays open.
pub(crate) const MAX_UNSENT_BEFORE_COMMANDS: usize = 8 << 20;
pub(crate) const MAX_UNSENT_BEFORE_ENTRIES: usize = 64 << 20;
const MAX_UNSENT_BYTES: usize = 128 << 20;
/// The longest pause between two dials, unless the election timeout is shorter.
const MAX_DIAL_PAUSE: Duration = Duration::from_secs(2);
/// The number of pings sent per election timeout. A host counts as silent if nothing arrives from
/// it for an election timeout, not even a ping.
const PINGS_PER_ELECTION: u32 = 5;
/// A silent connection is closed after this many election timeouts.
const SILENT_ELECTION_TIMEOUTS: u32 = 4;

/// The readings of the monotonic clock and the wall clock, taken once per iteration of the event
/// loop.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Clocks {
    /// The monotonic clock.
    pub(crate) now: Duration,
    /// The wall clock, as Unix time in microseconds.
    pub(crate) time: u64,
}

/// Returns the Unix time `time` minus the monotonic clock reading `now`, in microseconds.
pub(crate) fn offset_of(time: u64, now: Duration) -> i128 {
    i128::from(time) - now.as_micros() as i128
}

/// The tolerated difference between two hosts' clocks. It includes a margin for network delay,
/// because another host's clock reading is already old when it arrives.
pub(crate) fn tolerance(election_timeout: Duration) -> i128 {
    (election_timeout + Duration::from_secs(1)).as_micros() as i128
}

#[derive(Debug)]
pub(crate) struct Peers {
    pub(crate) local: Local,
    pub(crate) directory: Directory,
    pub(crate) known: Known,
    /// Whether this host is no founder, and has not caught up in any group yet. It cannot know the
    /// current addresses of the members, so for now it accepts any valid certificate.
    pub(crate) is_joining: bool,
    election_timeout: Duration,
    connections: BTreeMap<ConnectionId, Connection>,
    next_connection: u64,
    /// Connections that the environment has not been asked to dial yet.
    to_dial: Vec<ConnectionId>,
}

impl Peers {
    pub(crate) const fn new(
        local: Local,
        directory: Directory,
        known: Known,
        election_timeout: Duration,
    ) -> Self {
        Self {
            local,
            directory,
            known,
            is_joining: false,
            election_timeout,
            connections: BTreeMap::new(),
            next_connection: 1,
            to_dial: Vec::new(),
        }
    }

    /// The time without a received frame after which a connection is closed.
    pub(crate) fn silence_limit(&self) -> Duration {
        self.election_timeout * SILENT_ELECTION_TIMEOUTS
    }

    /// Builds the error for a timed-out call. It lists the silent hosts and their connection
    /// errors.
    pub(crate) fn timeout_error(&self, kind: ErrorKind, reason: &str, silent: Vec<u64>) -> Error {
        let cause = |host: &u64| {
            Some(format!("host {host}: {}", self.directory.last_error(HostId(*host))?))
        };
        let causes: Vec<String> = silent.iter().filter_map(cause).collect();
        let reason = if causes.is_empty() {
            reason.to_owned()
        } else {
            format!("{reason} ({})", causes.join("; "))
        };
        Error { silent, ..Error::new(kind, reason) }
    }

    fn add(&mut self, connection: Connection) -> ConnectionId {
        let id = ConnectionId(self.next_connection);
        self.next_connection += 1;
        if connection.dialed.is_some() {
            self.to_dial.push(id);
        }
        self.connections.insert(id, connection);
        id
    }

    /// Dials the hosts whose next connection attempt is due.
    pub(crate) fn dial(&mut self, now: Duration) {
        for dialed in self.directory.begin_dials(now, self.election_timeout.min(MAX_DIAL_PAUSE)) {
            self.add(Connection::new(Some(dialed), false, now));
        }
    }

    /// Dials a connection for a snapshot. Returns `None` if no address is known.
    pub(crate) fn dial_for_snapshot(
        &mut self,
        route: Route,
        now: Duration,
    ) -> Option<ConnectionId> {
        let address = self.directory.address_for_snapshot(route)?.to_owned();
        Some(self.add(Connection::new(Some((route.host, address)), true, now)))
    }

    /// Dials each host whose next connection attempt is due, and sends pings. A ping carries
    /// `leads`, the number of groups that this host leads. Returns the connections to close, each
    /// with the reason.
    pub(crate) fn tick(
        &mut self,
        Clocks { now, time }: Clocks,
        leads: Option<u64>,
    ) -> Vec<(ConnectionId, String)> {
        self.directory.forget_unused();
        self.directory.find_silent(now, self.election_timeout);
        self.dial(now);
        for connection in self.connections.values_mut() {
            let Phase::Open(_) = connection.phase else { continue };
            tell_epoch(connection, self.local.incarnation);
            if now >= connection.next_ping {
                connection.next_ping = now + self.election_timeout / PINGS_PER_ELECTION;
                connection.free_empty_buffers();
                Frame::Ping { time, leads, echo: connection.echo }.put(&mut connection.output);
            }
        }
        let limit = self.silence_limit();
        let unwanted = self.connections.iter().filter_map(|(&id, connection)| {
            if connection.output.len() > MAX_UNSENT_BYTES {
                return Some((
                    id,
                    "the peer is not reading, and the send buffer is full".to_owned(),
                ));
            }
            (now > connection.last_heard + limit || self.is_spare(id, connection, now))
                .then(|| (id, format!("no response within {limit:?}")))
        });
        unwanted.collect()
    }

    /// Checks the certificates of the unverified peers whose addresses are known by now. Returns
    /// the connections that fail the check, each with its peer's id.
    pub(crate) fn recheck_certificates(&mut self) -> Vec<(ConnectionId, HostId)> {
        let mut strangers = Vec::new();
        if self.is_joining {
            return strangers;
        }
        for (&id, connection) in self.connections.iter_mut().filter(|(_, it)| it.is_unverified) {
            let Some(remote) = connection.remote() else { continue };
            let addresses = self.directory.addresses(remote.host);
            if addresses.iter().any(|address| connection.covers(address)) {
                connection.is_unverified = false;
            } else if !addresses.is_empty() {
                strangers.push((id, remote.host));
            }
        }
        strangers
    }

    /// Whether the peer on `link` may join as a member with this address: it is connected, and its
    /// certificate covers the address. One for another address of the same host is not enough.
    pub(crate) fn may_join(&self, link: &Link, address: Option<&str>) -> bool {
        let connection = link.connection.and_then(|id| self.connections.get(&id));
        connection.is_some_and(|it| address.is_none_or(|address| it.covers(address)))
    }

    /// Whether this host is a member of any group, and its groups fit those of the peer on this
    /// connection. The handshake has not shown that if this host was still empty then.
    pub(crate) fn fits_as_member(&self, peer: ConnectionId) -> bool {
        let fits = |it: &Connection| self.local.conflict(&it.groups).is_none();
        !self.local.groups.is_empty() && self.connections.get(&peer).is_some_and(fits)
    }

    /// Whether this host should close a redundant connection, because another connection to the
    /// same peer has worked for a while.
    fn is_spare(&self, id: ConnectionId, connection: &Connection, now: Duration) -> bool {
        let Some(endpoint) = connection.carries_groups() else { return false };
        let used = self.directory.link(endpoint.into()).and_then(|link| link.connection);
        let Some(used) = used.filter(|used| *used != id) else { return false };
        let has_lasted = |other: &Connection| now > other.created + self.silence_limit();
        // This host sends on one connection per peer, and the others are spare. Normally they are
        // closed once the connection in use has lasted a while. That rule fails for a peer that
        // keeps going silent. Each silence causes a new dial, so the connection in use is always
        // young, and spare ones pile up. So also close `connection` if a newer spare connection has
        // lasted a while. The two hosts may disagree on the order of connections that opened at
        // about the same time. So "newer" means newer by more than an election timeout.
        let has_replaced_it = |(other_id, other): (&ConnectionId, &Connection)| {
            *other_id != used
                && other.carries_groups() == Some(endpoint)
                && other.created > connection.created + self.election_timeout
                && has_lasted(other)
        };
        self.local.host > endpoint.host && self.connections.get(&used).is_some_and(has_lasted)
            || self.connections.iter().any(has_replaced_it)
    }

    pub(crate) fn on_accepted(&mut self, now: Duration) -> ConnectionId {
        self.add(Connection::new(None, false, now))
    }

    /// Called when a dialed connection is established.
    pub(crate) fn on_connected(&mut self, id: ConnectionId, clocks: Clocks) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        let (Some((host, _)), Phase::Dialing) = (&connection.dialed, connection.phase) else {
            return;
        };
        let hello = self.local.hello(*host, connection.is_for_snapshot, clocks.time);
        Frame::Hello(hello).put(&mut connection.output);
        connection.told_epoch = self.local.incarnation.epoch;
        connection.phase = Phase::AwaitsHello;
        connection.last_heard = clocks.now;
    }

    /// Called when nothing listens at the address of a dial. Returns the dialed host if it is now
    /// known to be down.
    pub(crate) fn on_refused(&mut self, id: ConnectionId) -> Option<HostId> {
        let (host, address) = self.connections.get(&id)?.dialed.as_ref()?;
        self.directory.on_refused(*host, address).then_some(*host)
    }

    /// Removes a closed connection. Returns the peer's endpoint if this was the connection on which
    /// frames were sent to that peer.
    pub(crate) fn on_closed(
        &mut self,
        id: ConnectionId,
        reason: &str,
        now: Duration,
        out: &mut Outbox,
    ) -> Option<Endpoint> {
        let connection = self.connections.remove(&id).filter(|old| !old.is_for_snapshot)?;
        let endpoint = connection.carries_groups();
        if let (Some((host, address)), None) = (&connection.dialed, endpoint) {
            self.directory.on_dial_finished(*host, address, None);
        }
        // Record that the peer's connections have changed, even if this host was not sending on the
        // closed connection. The peer may have been sending on it.
        endpoint.iter().for_each(|endpoint| self.directory.on_changed(endpoint.host, now));
        let link = endpoint.and_then(|endpoint| self.directory.link_mut(endpoint));
        let was_used = link.filter(|link| link.connection == Some(id)).map(|link| {
            let mut others = self.connections.iter();
            let other = others.rfind(|(_, other)| other.carries_groups() == endpoint);
            link.connection = other.map(|(&other, _)| other);
        });
        let dialed = connection.dialed.as_ref().map(|(host, _)| *host);
        let host: HostId = dialed.or(connection.remote().map(|remote| remote.host))?;
        if let Some(event) = self.directory.on_closed(host, reason, now) {
            out.event(event);
        }
        was_used.and(endpoint)
    }

    pub(crate) fn close_all(&mut self, env: &mut dyn Environment) {
        std::mem::take(&mut self.connections).into_keys().for_each(|id| env.close(id.0));
        self.directory.clear();
    }

    /// Whether the peer that `route` names is connected, and its send buffer holds fewer than
    /// `limit` unsent bytes.
    pub(crate) fn has_room(&self, route: Route, limit: usize) -> bool {
        let id = self.directory.link(route).and_then(|link| link.connection);
        id.and_then(|id| self.connections.get(&id)).is_some_and(|it| it.output.len() < limit)
    }

    /// The send buffer for the peer that `route` names, if that peer is connected.
    fn output(&mut self, route: Route) -> Option<&mut BytesMut> {
        let link = self.directory.link(route)?;
        let connection = self.connections.get_mut(&link.connection?)?;
        tell_epoch(connection, self.local.incarnation);
        Some(&mut connection.output)
    }

    /// Sends a Raft message, if the peer that `route` names is connected.
    pub(crate) fn send_raft(&mut self, route: Route, tag: GroupTag, message: &Message) {
        if let Some(output) = self.output(route) {
            frame::put_raft(output, tag, message);
        }
    }

    /// Sends a frame, if the peer that `route` names is connected.
    pub(crate) fn send(&mut self, route: impl Into<Route>, frame: &Frame) {
        if let Some(output) = self.output(route.into()) {
            frame.put(output);
        }
    }

    pub(crate) fn send_to_group(
        &mut self,
        route: impl Into<Route>,
        tag: GroupTag,
        frame: GroupFrame,
    ) {
        self.send(route, &Frame::Group(tag, frame));
    }

    /// Sends a frame on the connection with this id.
    pub(crate) fn send_on(&mut self, id: ConnectionId, frame: &Frame) {
        if let Some(connection) = self.connections.get_mut(&id) {
            frame.put(&mut connection.output);
        }
    }

    /// Starts the new dials, and sends as many buffered bytes as the network accepts.
    pub(crate) fn flush(&mut self, env: &mut dyn Environment) {
        for id in self.to_dial.drain(..) {
            if let Some((host, address)) =
                self.connections.get(&id).and_then(|new| new.dialed.as_ref())
            {
                env.dial(id.0, host.0, address);
            }
        }
        for (id, connection) in &mut self.connections {
            if !connection.output.is_empty() && !matches!(connection.phase, Phase::Dialing) {
                env.send(id.0, &mut connection.output);
            }
        }
    }
}

/// Sends the peer on this connection the current epoch (sync count) of this host's data folder.
/// Does nothing if that epoch was already sent.
fn tell_epoch(connection: &mut Connection, own: Incarnation) {
    if connection.told_epoch < own.epoch {
        connection.told_epoch = own.epoch;
        Frame::Epoch(own).put(&mut connection.output);
    }
}
