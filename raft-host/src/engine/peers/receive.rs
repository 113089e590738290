//! Processes received frames: handles the handshake frames, and returns all other frames to the
//! engine.

use super::connection::{Phase, Remote};
use super::directory::Link;
use super::handshake::Refusal;
use super::known::is_same_run;
use super::{Clocks, Peers, offset_of, tolerance};
use crate::engine::environment::Environment;
use crate::engine::formats::frame::{Frame, MAX_FIRST_FRAME_BYTES, MAX_FRAME_BYTES, RefusalKind};
use crate::engine::formats::hello::Hello;
use crate::engine::ids::{ConnectionId, Endpoint};
use crate::engine::outbox::Outbox;

/// The maximum number of hosts that this host remembers. Each host that connects is recorded
/// permanently. Once this limit is reached, only connections from members are accepted.
const MAX_KNOWN_HOSTS: usize = 1024;

/// The sender of a frame.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Sender {
    pub(crate) connection: ConnectionId,
    pub(crate) endpoint: Endpoint,
}

/// An event received on a connection.
#[derive(Debug)]
pub(crate) enum Received {
    /// The peer's `Hello` was accepted. The caller must durably record the peer's `Incarnation`,
    /// which identifies the current run of the peer's process, and then call [`Peers::welcome`].
    Identified,
    /// The handshake is complete.
    Opened(Sender),
    Frame(Sender, Frame),
    /// This host's data folder is an outdated copy: another host has seen a later state of the
    /// folder.
    OldCopy(String),
}

/// Shortens a Unix time in microseconds for the `echo` of a ping.
const fn millis(time: u64) -> u32 {
    (time / 1000) as u32
}

impl Peers {
    pub(crate) fn on_received(&mut self, id: ConnectionId, bytes: &[u8]) {
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.input.extend_from_slice(bytes);
        }
    }

    /// Records that a connection was accepted, or has received bytes.
    pub(crate) fn on_heard(&mut self, id: ConnectionId, clocks: Clocks) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.last_heard = clocks.now;
        if let Some(endpoint) = connection.remote().map(Remote::endpoint) {
            self.directory.on_heard(endpoint, clocks.now);
        }
    }

    /// Returns the next event received on a connection.
    ///
    /// # Errors
    /// An error means that the caller must close the connection. Its text gives the reason.
    pub(crate) fn next(
        &mut self,
        id: ConnectionId,
        clocks: Clocks,
        env: &mut dyn Environment,
        out: &mut Outbox,
    ) -> Result<Option<Received>, String> {
        loop {
            let Some(connection) = self.connections.get_mut(&id) else { return Ok(None) };
            let welcomed = connection.welcomed();
            let max_bytes = welcomed.map_or(MAX_FIRST_FRAME_BYTES, |_| MAX_FRAME_BYTES);
            let Some(frame) = Frame::take(&mut connection.input, max_bytes)? else {
                return Ok(None);
            };
            let sender = |remote: Remote| Sender { connection: id, endpoint: remote.endpoint() };
            match (frame, welcomed) {
                (Frame::Hello(hello), _) => {
                    self.on_hello(id, &hello, clocks, env, out)?;
                    return Ok(Some(Received::Identified));
                }
                // The peer refuses this host. On an inbound connection, honour the `Refused` frame
                // only after the peer has identified itself. On a connection that this host dialed,
                // honour it at any time.
                (Frame::Refused { kind, reason }, _)
                    if welcomed.is_some() || connection.dialed.is_some() =>
                {
                    match kind {
                        RefusalKind::OldCopy => return Ok(Some(Received::OldCopy(reason))),
                        RefusalKind::OtherCluster => out.warn(clocks.now, None, reason.clone()),
                        RefusalKind::WrongPeer => {}
                    }
                    if let Some((host, address)) = &connection.dialed {
                        self.directory.set_refusal(*host, address, Some(&reason));
                    }
                    return Err(format!("refused: {reason}"));
                }
                (Frame::Welcome, Some(remote))
                    if matches!(connection.phase, Phase::Welcomed(_)) =>
                {
                    self.open(id, remote, clocks, out);
                    return Ok(Some(Received::Opened(sender(remote))));
                }
                (Frame::Epoch(seen), Some(remote)) if is_same_run(&seen, &remote.incarnation) => {
                    self.known.update(remote.host, seen);
                }
                (Frame::Ping { time, leads, echo }, Some(remote)) => {
                    connection.echo = Some(millis(time));
                    if let Some(link) = self.directory.link_mut(remote.endpoint()) {
                        // The peer has sent this ping after it got the one that it echoes.
                        let age =
                            echo.map_or(0, |echo| millis(clocks.time).wrapping_sub(echo) as i32);
                        link.is_delayed = i128::from(age) * 1000 > tolerance(self.election_timeout);
                        if !link.is_delayed {
                            link.clock_offset = offset_of(time, clocks.now);
                        }
                        link.leads = leads;
                    }
                }
                (Frame::Ping { .. } | Frame::Unknown, _) => {}
                (frame, Some(remote)) => return Ok(Some(Received::Frame(sender(remote), frame))),
                (_, None) => {
                    return Err("received a frame before the handshake was complete".to_owned());
                }
            }
        }
    }

    fn on_hello(
        &mut self,
        id: ConnectionId,
        hello: &Hello,
        clocks: Clocks,
        env: &mut dyn Environment,
        out: &mut Outbox,
    ) -> Result<(), String> {
        let checked = self.check_hello(id, hello, env);
        let Some(connection) = self.connections.get_mut(&id) else { return Ok(()) };
        if !matches!(connection.phase, Phase::AwaitsHello) {
            return Err("received a second hello frame".to_owned());
        }
        if let Some((host, address)) = &connection.dialed {
            let refusal = checked.as_ref().err().map(ToString::to_string);
            self.directory.set_refusal(*host, address, refusal.as_deref());
        }
        if let Err(refusal) = checked {
            let kind = refusal.kind();
            let reason = refusal.to_string();
            if kind != RefusalKind::WrongPeer || matches!(refusal, Refusal::Outdated { .. }) {
                out.warn(clocks.now, None, reason.clone());
            }
            Frame::Refused { kind, reason: reason.clone() }.put(&mut connection.output);
            return Err(reason);
        }
        env.on_identified(id.0);
        let Hello { host, incarnation, protocol, is_for_snapshot, time, .. } = *hello;
        if connection.dialed.is_none() {
            connection.is_for_snapshot = is_for_snapshot;
            connection.told_epoch = self.local.incarnation.epoch;
            let answer = self.local.hello(host, is_for_snapshot, clocks.time);
            Frame::Hello(answer).put(&mut connection.output);
        }
        let clock_offset = offset_of(time, clocks.now);
        connection.groups.clone_from(&hello.groups);
        connection.phase = Phase::Identified(Remote { host, incarnation, protocol, clock_offset });
        self.known.update(host, incarnation);
        Ok(())
    }

    fn check_hello(
        &mut self,
        id: ConnectionId,
        hello: &Hello,
        env: &mut dyn Environment,
    ) -> Result<(), Refusal> {
        let dialed = self.connections.get(&id).and_then(|connection| connection.dialed.as_ref());
        self.local.check_addressing(hello, dialed.map(|(host, _)| *host))?;
        let host = hello.host;
        let addresses = self.directory.addresses(host);
        // Check the peer's certificate against the addresses known for that host. Skip the check if
        // no address is known, because such a peer may want to invite this host to a group.
        let mut is_unverified = addresses.is_empty();
        if !is_unverified && let Err(reason) = env.check_identity(id.0, &addresses) {
            if !self.is_joining {
                return Err(Refusal::Certificate { host, reason });
            }
            is_unverified = true;
        }
        if let Some(connection) = self.connections.get_mut(&id) {
            connection.certificate = env.certificate(id.0);
            connection.is_unverified = is_unverified;
        }
        if !self.directory.contains(host) && self.known.count() >= MAX_KNOWN_HOSTS {
            return Err(Refusal::TooManyHosts(host));
        }
        self.local.check_cluster(hello)?;
        if self.known.is_old_copy(host, &hello.incarnation) {
            return Err(Refusal::OldCopy(host));
        }
        Ok(())
    }

    /// Sends `Welcome` to a peer whose `Hello` was accepted. Returns any connections from earlier
    /// processes that ran on the peer's data folder. The caller must close those connections,
    /// because only one process at a time may represent a data folder.
    pub(crate) fn welcome(&mut self, id: ConnectionId) -> Vec<ConnectionId> {
        let Some(connection) = self.connections.get_mut(&id) else { return Vec::new() };
        let Phase::Identified(remote) = connection.phase else { return Vec::new() };
        connection.phase = Phase::Welcomed(remote);
        Frame::Welcome.put(&mut connection.output);
        let is_superseded = |other: &Remote| {
            other.endpoint() == remote.endpoint()
                && !is_same_run(&other.incarnation, &remote.incarnation)
        };
        let superseded =
            self.connections.iter().filter(|(_, c)| c.remote().is_some_and(is_superseded));
        superseded.map(|(&id, _)| id).collect()
    }

    /// Completes the handshake. Frames for the peer are sent on this connection from now on.
    fn open(&mut self, id: ConnectionId, remote: Remote, clocks: Clocks, out: &mut Outbox) {
        let Some(connection) = self.connections.get_mut(&id) else { return };
        connection.phase = Phase::Open(remote);
        if connection.is_for_snapshot {
            return;
        }
        let Remote { host, protocol, clock_offset, .. } = remote;
        let folder = remote.incarnation.folder;
        if let Some((_, address)) = &connection.dialed {
            self.directory.on_dial_finished(host, address, Some(folder));
        }
        let link = Link {
            folder,
            connection: Some(id),
            protocol,
            opened: clocks.now,
            last_heard: clocks.now,
            clock_offset,
            is_silent: false,
            is_delayed: false,
            leads: None,
        };
        if let Some(event) = self.directory.on_opened(host, link) {
            out.event(event);
        }
        self.directory.on_changed(host, clocks.now);
    }
}
