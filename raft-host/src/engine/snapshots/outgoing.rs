//! Sends snapshots to other hosts, each in chunks over a separate connection.
//!
//! The sender of a snapshot dials the receiver. If that fails, the sender asks the receiver to dial
//! it, because the receiver may be behind a firewall. Transfers beyond the concurrency limits are
//! queued, without an open file or connection.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raftcore::{Body, Index, Message, NodeId, Snapshot, SnapshotStatus, wire};
use raftcore_log::SnapshotReader;

use crate::engine::formats::frame::{Frame, GroupFrame};
use crate::engine::ids::{ConnectionId, GroupId, GroupTag, HostId, MemberId, Route};
use crate::engine::jobs::Work;
use crate::engine::outbox::Outbox;
use crate::engine::peers::{Peers, Sender};
use crate::types::event::Event;

/// Limits on concurrent outgoing snapshots: `MAX_STREAMS_PER_HOST` for each receiving host, and
/// `MAX_STREAMS` in total.
const MAX_STREAMS_PER_HOST: usize = 4;
const MAX_STREAMS: usize = 16;

/// A request to send a snapshot to a member, made by the leader of a given term.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Order {
    pub(crate) group: GroupId,
    pub(crate) member: NodeId,
    pub(crate) term: u64,
    /// The index of the snapshot that was stored at that time.
    pub(crate) index: Index,
}

/// The transfer of one snapshot to one member.
#[derive(Debug)]
pub(crate) struct Stream {
    route: Route,
    tag: GroupTag,
    member: NodeId,
    index: Index,
    /// The Raft message, without the snapshot data.
    message: Bytes,
    bytes: u64,
    /// How many of the bytes the receiver has.
    sent: u64,
    /// The reader of the snapshot file. `None` while a background job is reading a chunk.
    reader: Option<SnapshotReader>,
    is_announced: bool,
    /// The offset of the chunk that the receiver has asked for.
    wanted: Option<u64>,
    next_chunk: Duration,
}

/// The outcome of a transfer, to be reported to the group's node.
#[derive(Debug)]
pub(crate) struct Report {
    pub(crate) group: GroupId,
    pub(crate) member: NodeId,
    pub(crate) status: SnapshotStatus,
}

#[derive(Debug, Default)]
pub(crate) struct Outgoing {
    streams: BTreeMap<ConnectionId, Stream>,
    /// Transfers that wait for their receiver to dial this host, each with its deadline.
    awaiting_dial: Vec<(Stream, Duration)>,
    waiting: BTreeMap<HostId, VecDeque<Order>>,
    pub(crate) reports: Vec<Report>,
}

impl Stream {
    /// Creates the transfer of `snapshot` to `route`. `message` is the Raft message that carries
    /// the snapshot.
    pub(crate) fn new(
        route: Route,
        tag: GroupTag,
        message: &Message,
        snapshot: &Snapshot,
        reader: SnapshotReader,
    ) -> Self {
        let body = Body::Snapshot(Arc::new(Snapshot { data: Bytes::new(), ..snapshot.clone() }));
        Self {
            route,
            tag,
            member: message.to,
            index: snapshot.index(),
            message: wire::encode(&Message { body, ..*message }),
            bytes: SnapshotReader::bytes(&reader),
            sent: 0,
            reader: Some(reader),
            is_announced: false,
            wanted: None,
            next_chunk: Duration::ZERO,
        }
    }

    fn announce(&mut self, connection: ConnectionId, peers: &mut Peers) {
        self.is_announced = true;
        let frame = GroupFrame::Snapshot { bytes: self.bytes, message: self.message.clone() };
        peers.send_on(connection, &Frame::Group(self.tag, frame));
    }

    const fn report(&self, status: SnapshotStatus) -> Report {
        Report { group: self.tag.group, member: self.member, status }
    }
}

impl Outgoing {
    pub(crate) fn enqueue(&mut self, host: HostId, order: Order) {
        self.waiting.entry(host).or_default().push_back(order);
    }

    /// The next queued transfer that may start. The host with the fewest running transfers goes
    /// first.
    pub(crate) fn next_order(&mut self) -> Option<Order> {
        let streams = self.streams.values().chain(self.awaiting_dial.iter().map(|(it, _)| it));
        let count = |host: &HostId| streams.clone().filter(|it| it.route.host == *host).count();
        let (to_host, host) = self.waiting.keys().map(|host| (count(host), *host)).min()?;
        if to_host >= MAX_STREAMS_PER_HOST || streams.count() >= MAX_STREAMS {
            return None;
        }
        let orders = self.waiting.get_mut(&host)?;
        let order = orders.pop_front();
        if orders.is_empty() {
            self.waiting.remove(&host);
        }
        order
    }

    /// The connections on which snapshots of this group are being sent.
    pub(crate) fn connections_of(&self, group: GroupId) -> impl Iterator<Item = ConnectionId> {
        self.streams.iter().filter(move |(_, it)| it.tag.group == group).map(|(id, _)| *id)
    }

    /// The sent and the total bytes of the running transfer to a member.
    pub(crate) fn progress(&self, group: GroupId, member: MemberId) -> Option<(u64, u64)> {
        let is_for = |it: &&Stream| it.tag.group == group && MemberId::from(it.member) == member;
        self.streams.values().find(is_for).map(|stream| (stream.sent, stream.bytes))
    }

    /// The connections that are sending a snapshot older than their group's stored snapshot.
    pub(crate) fn outdated(&self, stored: impl Fn(GroupId) -> Option<Index>) -> Vec<ConnectionId> {
        // The caller closes the returned connections. A snapshot is announced only once its
        // connection is open. `on_closed` treats any earlier close as a failed dial, and warns
        // about the network. So leave a connection alone until its snapshot is announced.
        let announced = self.streams.iter().filter(|(_, it)| it.is_announced);
        let outdated = announced.filter(|(_, it)| Some(it.index) < stored(it.tag.group));
        outdated.map(|(connection, _)| *connection).collect()
    }

    pub(crate) fn start(
        &mut self,
        stream: Stream,
        now: Duration,
        peers: &mut Peers,
        out: &mut Outbox,
    ) {
        match peers.dial_for_snapshot(stream.route, now) {
            Some(connection) => drop(self.streams.insert(connection, stream)),
            None => self.ask_to_dial(stream, "the host's address is unknown", now, peers, out),
        }
    }

    fn ask_to_dial(
        &mut self,
        stream: Stream,
        reason: &str,
        now: Duration,
        peers: &mut Peers,
        out: &mut Outbox,
    ) {
        let Stream { route, tag, .. } = stream;
        let warning = format!(
            "host {} cannot be dialed to send it a snapshot ({reason}): check its address and the \
             firewall",
            route.host
        );
        out.warn(now, Some(tag.group), warning);
        if peers.directory.is_connected(route) {
            peers.send_to_group(route, tag, GroupFrame::DialForSnapshot);
            self.awaiting_dial.push((stream, now + peers.silence_limit()));
        } else {
            self.reports.push(stream.report(SnapshotStatus::Failed));
        }
    }

    /// Called when the handshake of a snapshot connection is complete.
    ///
    /// # Errors
    /// Returns an error if the connection must be closed. The error text gives the reason.
    pub(crate) fn on_opened(&mut self, sender: Sender, peers: &mut Peers) -> Result<(), String> {
        let Some(stream) = self.streams.get_mut(&sender.connection) else { return Ok(()) };
        if !stream.route.leads_to(sender.endpoint) {
            return Err("the host at that address does not use the member's data folder".to_owned());
        }
        stream.announce(sender.connection, peers);
        Ok(())
    }

    /// Called when a snapshot's receiver has opened a connection for the transfer, after this host
    /// asked it to dial.
    ///
    /// # Errors
    /// Fails if no snapshot is waiting for this connection. The caller must then close the
    /// connection, with the returned text as the reason.
    pub(crate) fn on_dialed(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        peers: &mut Peers,
    ) -> Result<(), String> {
        let is_for =
            |(stream, _): &(Stream, _)| stream.tag == tag && stream.route.leads_to(sender.endpoint);
        let place = self.awaiting_dial.iter().position(is_for);
        let place = place.filter(|_| !self.streams.contains_key(&sender.connection));
        let (mut stream, _) = self
            .awaiting_dial
            .remove(place.ok_or("the peer asked for a snapshot, but none is pending for it")?);
        stream.announce(sender.connection, peers);
        self.streams.insert(sender.connection, stream);
        Ok(())
    }

    /// Handles the receiver's request for a chunk.
    pub(crate) fn on_wanted(&mut self, connection: ConnectionId, offset: u64) {
        if let Some(stream) = self.streams.get_mut(&connection) {
            stream.wanted = Some(offset);
            stream.sent = offset.min(stream.bytes);
        }
    }

    /// Reads the snapshot chunks that receivers have requested, within the rate limit. Returns the
    /// time at which the next chunk is due.
    pub(crate) fn turn(&mut self, now: Duration, out: &mut Outbox) -> Option<Duration> {
        for (stream, _) in self.awaiting_dial.extract_if(.., |(_, deadline)| *deadline <= now) {
            self.reports.push(stream.report(SnapshotStatus::Failed));
        }
        let mut next: Option<Duration> = None;
        for (&connection, stream) in &mut self.streams {
            let Some(offset) = stream.wanted else { continue };
            if stream.next_chunk > now {
                next = Some(next.map_or(stream.next_chunk, |next| next.min(stream.next_chunk)));
            } else if let Some(reader) = stream.reader.take() {
                stream.wanted = None;
                out.run(Work::ReadChunk { connection, reader, offset });
            }
        }
        next
    }

    /// The group whose snapshot is being sent on this connection.
    pub(crate) fn group_of(&self, connection: ConnectionId) -> Option<GroupId> {
        self.streams.get(&connection).map(|stream| stream.tag.group)
    }

    /// Called when a background job has read a chunk of the snapshot. `next_chunk` is the earliest
    /// time at which the following chunk may be read.
    pub(crate) fn on_chunk_read(
        &mut self,
        connection: ConnectionId,
        reader: SnapshotReader,
        next_chunk: Duration,
    ) {
        if let Some(stream) = self.streams.get_mut(&connection) {
            stream.reader = Some(reader);
            stream.next_chunk = next_chunk;
        }
    }

    /// Called when the receiver has stored the snapshot, or cannot accept it.
    pub(crate) fn on_done(&mut self, connection: ConnectionId, is_stored: bool, out: &mut Outbox) {
        let Some(stream) = self.streams.remove(&connection) else { return };
        let host = stream.route.host;
        let bytes = stream.bytes;
        let (status, what) = if is_stored {
            (SnapshotStatus::Finished, format!("sent to host {host}, {bytes} bytes"))
        } else {
            (SnapshotStatus::Failed, format!("host {host} could not store the snapshot"))
        };
        out.event(Event::Snapshot { group: stream.tag.group.0, index: stream.index.0, what });
        self.reports.push(stream.report(status));
    }

    pub(crate) fn on_closed(
        &mut self,
        connection: ConnectionId,
        reason: &str,
        now: Duration,
        peers: &mut Peers,
        out: &mut Outbox,
    ) {
        let Some(stream) = self.streams.remove(&connection) else { return };
        if stream.is_announced {
            let warning = format!("a snapshot did not reach host {}: {reason}", stream.route.host);
            out.warn(now, Some(stream.tag.group), warning);
            self.reports.push(stream.report(SnapshotStatus::Failed));
        } else {
            peers.directory.on_snapshot_dial_failed(stream.route.host);
            self.ask_to_dial(stream, reason, now, peers, out);
        }
    }
}
