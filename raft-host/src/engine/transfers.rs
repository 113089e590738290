//! Snapshots on their way to other hosts: each over a connection of its own, part by part. The
//! receiver asks for each part, so that a transfer goes on where a connection broke.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raftcore::{Body, Message, NodeId, Snapshot, SnapshotStatus, wire};
use raftcore_log::{SnapshotReader, SnapshotWriter};

use super::frame::Frame;
use super::group::Group;
use super::jobs::{Job, Work, Written};
use super::peers::Sender;
use super::{Common, Environment};
use crate::event::Event;

/// A snapshot that is being sent.
#[derive(Debug)]
pub(crate) struct Outgoing {
    host: u64,
    group: u64,
    identity: u64,
    message: Message,
    /// `None` while a job has it.
    reader: Option<SnapshotReader>,
    bytes: u64,
    /// From where on the receiver wants more.
    wanted: Option<u64>,
    next_part: Duration,
}

/// One that is being received, or waits for its sender to connect again.
#[derive(Debug)]
struct Incoming {
    /// The connection that it began with.
    transfer: u64,
    sender: Sender,
    identity: u64,
    message: Message,
    /// `None` while a job has it.
    writer: Option<SnapshotWriter>,
    bytes: u64,
    received: u64,
}

/// One that is here: the message that brought it is for its group.
pub(crate) struct Received {
    pub(crate) group: u64,
    pub(crate) sender: Sender,
    pub(crate) identity: u64,
    pub(crate) message: Message,
}

/// All snapshots that are under way.
#[derive(Debug, Default)]
pub(crate) struct Transfers {
    /// By their connection.
    outgoing: BTreeMap<u64, Outgoing>,
    /// By their group.
    incoming: BTreeMap<u64, Incoming>,
}

impl Outgoing {
    pub(crate) fn new(
        host: u64,
        group: u64,
        identity: u64,
        message: Message,
        reader: SnapshotReader,
    ) -> Self {
        let bytes = SnapshotReader::bytes(&reader);
        let (reader, wanted, next_part) = (Some(reader), None, Duration::ZERO);
        Self { host, group, identity, message, reader, bytes, wanted, next_part }
    }
}

fn without_data(message: &Message) -> Message {
    let mut message = message.clone();
    if let Body::Snapshot(snapshot) = &message.body {
        let Snapshot { position, conf_state, .. } = &**snapshot;
        let (position, conf_state, data) = (*position, conf_state.clone(), Bytes::new());
        message.body = Body::Snapshot(Arc::new(Snapshot { position, conf_state, data }));
    }
    message
}

impl Transfers {
    /// Begins to send.
    pub(crate) fn start(
        &mut self,
        outgoing: Outgoing,
        common: &mut Common,
        env: &mut dyn Environment,
    ) {
        match common.peers.dial(outgoing.host, true, common.now, env) {
            Some(connection) => drop(self.outgoing.insert(connection, outgoing)),
            None => common.failed_snapshots.push((outgoing.group, outgoing.message.to)),
        }
    }

    /// The connection for a snapshot can be used.
    pub(crate) fn on_opened(&mut self, connection: u64, common: &mut Common) {
        if let Some(outgoing) = self.outgoing.get(&connection) {
            let Outgoing { group, identity, bytes, .. } = *outgoing;
            let message = wire::encode(&without_data(&outgoing.message));
            let frame = Frame::Snapshot { group, identity, bytes, message };
            common.peers.send_on(connection, &frame);
        }
    }

    /// The connection by which a snapshot for this group arrives.
    pub(crate) fn connection_for(&self, group: u64) -> Option<u64> {
        self.incoming.get(&group).map(|incoming| incoming.sender.connection)
    }

    /// A snapshot for this group begins to arrive, in place of any other. Asks for its next part.
    pub(crate) fn on_snapshot(
        &mut self,
        sender: Sender,
        group: &Group,
        frame: (u64, u64, Bytes),
        common: &mut Common,
    ) -> Result<(), String> {
        let (identity, bytes, message) = frame;
        let message = wire::decode(message).map_err(|error| format!("{error:?}"))?;
        let Body::Snapshot(snapshot) = &message.body else {
            return Err("no snapshot in the message that announces it".to_owned());
        };
        let (position, conf_state) = (snapshot.position, snapshot.conf_state.clone());
        let is_same = |old: &&mut Incoming| {
            let Body::Snapshot(old_snapshot) = &old.message.body else { return false };
            // Another host may write the same state in other bytes.
            old.sender.folder == sender.folder
                && old_snapshot.position == position
                && (old.bytes, old.identity) == (bytes, identity)
        };
        if let Some(old) = self.incoming.get_mut(&group.id).filter(is_same) {
            old.sender = sender;
            old.message = message;
            if old.writer.is_some() {
                let frame = Frame::SnapshotFrom { offset: old.received };
                common.peers.send_on(sender.connection, &frame);
            }
            return Ok(());
        }
        let writer = group.storage.write_snapshot(position, conf_state);
        let writer = Some(writer.map_err(|error| error.to_string())?);
        let (transfer, received) = (sender.connection, 0);
        let incoming = Incoming { transfer, sender, identity, message, writer, bytes, received };
        self.incoming.insert(group.id, incoming);
        common.peers.send_on(sender.connection, &Frame::SnapshotFrom { offset: 0 });
        Ok(())
    }

    /// The receiver wants more.
    pub(crate) fn on_wanted(&mut self, connection: u64, offset: u64) {
        if let Some(outgoing) = self.outgoing.get_mut(&connection) {
            outgoing.wanted = Some(offset);
        }
    }

    /// Reads what is wanted, as fast as the limit allows. Returns when there is more to do.
    pub(crate) fn turn(&mut self, common: &mut Common) -> Option<Duration> {
        let mut next = None;
        for (&connection, outgoing) in &mut self.outgoing {
            let (Some(offset), true) = (outgoing.wanted, outgoing.reader.is_some()) else {
                continue;
            };
            if outgoing.next_part > common.now {
                next = next.map_or(Some(outgoing.next_part), |n: Duration| {
                    Some(n.min(outgoing.next_part))
                });
                continue;
            }
            outgoing.wanted = None;
            if let Some(reader) = outgoing.reader.take() {
                common.jobs.push(Job(Work::ReadPart { connection, reader, offset }));
            }
        }
        next
    }

    /// The group whose snapshot leaves by this connection.
    pub(crate) fn group_of(&self, connection: u64) -> Option<u64> {
        self.outgoing.get(&connection).map(|outgoing| outgoing.group)
    }

    pub(crate) fn on_part_read(
        &mut self,
        connection: u64,
        reader: SnapshotReader,
        offset: u64,
        part: Result<Bytes, String>,
        common: &mut Common,
    ) -> Result<(), String> {
        let Some(outgoing) = self.outgoing.get_mut(&connection) else { return Ok(()) };
        outgoing.reader = Some(reader);
        let bytes = part?;
        let seconds = bytes.len() as f64 / common.options.snapshot_bytes_per_second.max(1) as f64;
        outgoing.next_part = common.now + Duration::from_secs_f64(seconds);
        common.peers.send_on(connection, &Frame::SnapshotPart { offset, bytes });
        Ok(())
    }

    pub(crate) fn on_part(
        &mut self,
        connection: u64,
        offset: u64,
        bytes: Bytes,
        common: &mut Common,
    ) -> Result<(), String> {
        let mut incoming = self.incoming.values_mut();
        let Some(incoming) = incoming.find(|i| i.sender.connection == connection) else {
            return Ok(());
        };
        let end = offset.saturating_add(bytes.len() as u64);
        if offset != incoming.received || bytes.is_empty() || end > incoming.bytes {
            return Err("a part of a snapshot that nobody asked for".to_owned());
        }
        let Some(writer) = incoming.writer.take() else {
            return Err("a part of a snapshot too early".to_owned());
        };
        incoming.received = end;
        let (is_last, transfer) = (end == incoming.bytes, incoming.transfer);
        common.jobs.push(Job(Work::WritePart { transfer, writer, bytes, is_last }));
        Ok(())
    }

    /// A part is written. Returns what is for the group when all of the snapshot is here.
    ///
    /// # Errors
    /// The connection that must be closed, and why.
    pub(crate) fn on_part_written(
        &mut self,
        transfer: u64,
        result: Result<Written, String>,
        common: &mut Common,
    ) -> Result<Option<Received>, (u64, String)> {
        let mut all = self.incoming.iter_mut();
        let Some((&group, incoming)) = all.find(|(_, i)| i.transfer == transfer) else {
            return Ok(None);
        };
        // It may be another one than the part came by.
        let connection = incoming.sender.connection;
        let snapshot = match result {
            Ok(Written::Part(writer)) => {
                incoming.writer = Some(writer);
                let frame = Frame::SnapshotFrom { offset: incoming.received };
                common.peers.send_on(connection, &frame);
                return Ok(None);
            }
            Ok(Written::All(snapshot)) => Ok(snapshot),
            Err(reason) => {
                common.warn(group, format!("a received snapshot was not stored: {reason}"));
                Err((connection, reason))
            }
        };
        common.peers.send_on(connection, &Frame::SnapshotDone { is_stored: snapshot.is_ok() });
        let Some(mut incoming) = self.incoming.remove(&group) else { return Ok(None) };
        incoming.message.body = Body::Snapshot(Arc::new(snapshot?));
        let Incoming { sender, identity, message, .. } = incoming;
        Ok(Some(Received { group, sender, identity, message }))
    }

    /// The receiver has the snapshot, or cannot take it. Returns what to tell the node.
    pub(crate) fn on_done(
        &mut self,
        connection: u64,
        is_stored: bool,
        common: &mut Common,
    ) -> Option<(u64, NodeId, SnapshotStatus)> {
        let Outgoing { host, group, message, bytes, .. } = self.outgoing.remove(&connection)?;
        let Body::Snapshot(snapshot) = &message.body else { return None };
        let status = if is_stored { SnapshotStatus::Finished } else { SnapshotStatus::Failed };
        let what = match status {
            SnapshotStatus::Finished => format!("sent to host {host}, {bytes} bytes"),
            SnapshotStatus::Failed => format!("host {host} could not store it"),
        };
        common.events.push(Event::Snapshot { group, index: snapshot.index().0, what });
        Some((group, message.to, status))
    }

    /// A connection is gone. Returns the group and the member whose snapshot did not arrive.
    pub(crate) fn on_closed(&mut self, connection: u64) -> Option<(u64, NodeId)> {
        let outgoing = self.outgoing.remove(&connection)?;
        Some((outgoing.group, outgoing.message.to))
    }
}
