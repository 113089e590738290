//! Dispatches the event loop's new inputs (frames, closed connections and finished jobs) to their
//! group or snapshot transfer.

use std::time::Duration;

use bytes::Bytes;
use raftcore_log::SnapshotReader;

use super::Engine;
use crate::engine::context::Context;
use crate::engine::environment::Environment;
use crate::engine::failure::Failure;
use crate::engine::formats::frame::{Frame, GroupFrame};
use crate::engine::group::{Running, answer_from_records};
use crate::engine::ids::{ConnectionId, GroupId, GroupTag, HostId};
use crate::engine::jobs::{Done, Finished, Written};
use crate::engine::machine::Output;
use crate::engine::peers::{Received, Sender};
use crate::engine::snapshots::incoming::{Arrival, Progress};

/// Why a connection must be closed, as a message for the operator.
type CloseReason = String;

impl Engine {
    pub(super) fn take_inputs(&mut self, env: &mut dyn Environment) {
        let mut received = std::mem::take(&mut self.inputs.received);
        for connection in received.drain(..) {
            if let Err(reason) = self.read(connection, env) {
                self.close(connection, &reason, env);
            }
        }
        self.inputs.received = received;
        for connection in std::mem::take(&mut self.inputs.refused) {
            if let Some(host) = self.context.peers.on_refused(connection) {
                self.on_host_down(host);
            }
        }
        for (connection, reason) in std::mem::take(&mut self.inputs.closed) {
            self.forget(connection, &reason);
        }
        self.take_results(env);
    }

    fn on_host_down(&mut self, host: HostId) {
        for id in self.groups.ids() {
            if self.groups.running(id).is_some_and(|group| group.is_led_from(host)) {
                self.with_running(id, Running::on_leader_down);
            }
        }
    }

    fn take_results(&mut self, env: &mut dyn Environment) {
        let mut results = std::mem::take(&mut self.inputs.done);
        if !results.is_empty() {
            self.context.out.stopwatch = env.now();
        }
        for Done { waiter, finished } in results.drain(..) {
            self.inputs.has_late_results = true;
            waiter.inspect(|group| self.context.out.on_job_done(*group));
            self.on_finished(finished, env);
            if let Some(id) = waiter.filter(|id| self.groups.running(*id).is_none()) {
                self.context.return_permits(id);
            }
        }
        self.inputs.done = results;
    }

    /// Passes the queued jobs (state machine calls and file I/O) to `env`, and handles their
    /// results. Repeats until no job completes synchronously.
    pub(super) fn run_jobs(&mut self, env: &mut dyn Environment) {
        loop {
            self.take_results(env);
            self.context.out.deliver_jobs(env, &mut self.inputs.done);
            if self.inputs.done.is_empty() {
                return;
            }
        }
    }

    /// Starts the queued snapshot transfers that may run now, and reports those that have finished.
    pub(super) fn continue_transfers(&mut self, env: &mut dyn Environment) {
        while let Some((sender, tag, announcement)) = self.incoming.next_postponed() {
            if let Err(reason) = self.on_group_frame(sender, tag, announcement, env) {
                self.close(sender.connection, &reason, env);
            }
        }
        let context = &mut self.context;
        self.deadlines.next_chunk = context.snapshots.turn(context.clocks.now, &mut context.out);
        while let Some(order) = self.context.snapshots.next_order() {
            self.with_running(order.group, |group, context| group.send_snapshot(order, context));
        }
        for report in std::mem::take(&mut self.context.snapshots.reports) {
            self.with_running(report.group, |group, context| {
                // The group may rest, and would then keep showing the transfer.
                group.publish_again(context);
                group.report_snapshot(report.member, report.status)
            });
        }
    }

    /// Cancels the snapshot transfers of a group that is being closed.
    pub(super) fn cancel_transfers(&mut self, group: GroupId, env: &mut dyn Environment) {
        let outgoing = self.context.snapshots.connections_of(group);
        for connection in outgoing.chain(self.incoming.cancel(group)).collect::<Vec<_>>() {
            self.close(connection, "the group is closed", env);
        }
    }

    /// Flushes the pending frames, and closes a connection.
    pub(super) fn close(
        &mut self,
        connection: ConnectionId,
        reason: &str,
        env: &mut dyn Environment,
    ) {
        self.context.peers.flush(env);
        env.close(connection.0);
        self.forget(connection, reason);
    }

    fn forget(&mut self, connection: ConnectionId, reason: &str) {
        let Context { snapshots, peers, out, clocks, .. } = &mut self.context;
        snapshots.on_closed(connection, reason, clocks.now, peers, out);
        self.incoming.on_closed(connection, clocks.now);
        if let Some(endpoint) = peers.on_closed(connection, reason, clocks.now, out) {
            for id in self.groups.ticked_ids() {
                self.with_running(id, |group, _| {
                    group.on_connected(endpoint);
                    group.on_disconnected(endpoint)
                });
            }
            // Persist the peer's last known epoch, a counter that rises when the peer syncs data
            // that others rely on, such as a vote. If the peer restarts on an old copy of its data
            // folder, this host can then detect that the epoch went backwards.
            self.store_known_if_room();
        }
        self.deadlines.dial = self.context.peers.directory.next_dial();
    }

    /// Handles all frames received on a connection.
    fn read(
        &mut self,
        connection: ConnectionId,
        env: &mut dyn Environment,
    ) -> Result<(), CloseReason> {
        let clocks = self.context.clocks;
        self.context.peers.on_heard(connection, clocks);
        while let Some(received) =
            self.context.peers.next(connection, clocks, env, &mut self.context.out)?
        {
            match received {
                Received::Identified => self.welcome(connection, env)?,
                Received::Opened(sender) => self.on_opened(sender)?,
                Received::Frame(sender, frame) => self.on_frame(sender, frame, env)?,
                Received::OldCopy(reason) => {
                    // Another host has refused this host's data folder because the folder is an
                    // outdated copy. Store the refusal and stop. A failure to store it is harmless,
                    // because the other host will refuse the folder again at the next start.
                    let _ = self.context.disk.record_refusal(&reason);
                    self.stop(&Failure::OldCopy(reason));
                }
            }
        }
        Ok(())
    }

    /// Durably records the peer's `Incarnation`, which identifies the current run of its process.
    /// Then sends `Welcome`, which tells the peer that this host accepts its frames.
    fn welcome(
        &mut self,
        connection: ConnectionId,
        env: &mut dyn Environment,
    ) -> Result<(), CloseReason> {
        if self.context.peers.known.has_new_run() {
            self.store_known();
            if !self.sync(env) {
                return Err("this host cannot write to its disk".to_owned());
            }
        }
        for superseded in self.context.peers.welcome(connection) {
            self.close(superseded, "the host was started again", env);
        }
        Ok(())
    }

    fn on_opened(&mut self, sender: Sender) -> Result<(), CloseReason> {
        self.context.snapshots.on_opened(sender, &mut self.context.peers)?;
        self.incoming.on_opened(sender.connection, &mut self.context.peers);
        let link = self.context.peers.directory.link(sender.endpoint.into());
        if link.is_some_and(|link| link.connection == Some(sender.connection)) {
            for id in self.groups.ticked_ids() {
                self.with_running(id, |group, _| {
                    group.on_connected(sender.endpoint);
                    Ok(())
                });
            }
        }
        Ok(())
    }

    fn on_frame(
        &mut self,
        sender: Sender,
        frame: Frame,
        env: &mut dyn Environment,
    ) -> Result<(), CloseReason> {
        let context = &mut self.context;
        let connection = sender.connection;
        match frame {
            Frame::Group(tag, frame) => self.on_group_frame(sender, tag, frame, env)?,
            Frame::FoundingQuery { group: id } => match self.groups.touch(id) {
                Some(group) => group.on_founding_query(sender.endpoint, context),
                None => answer_from_records(id, sender.endpoint, context),
            },
            Frame::FoundingAnswer { group, view } => {
                if let Some(group) = self.groups.touch(group) {
                    group.on_founding_answer(sender.endpoint, view, context);
                }
            }
            Frame::SnapshotFrom { offset } => context.snapshots.on_wanted(connection, offset),
            Frame::SnapshotChunk { offset, bytes } => {
                self.incoming.on_chunk(connection, offset, bytes, &mut context.out)?;
            }
            Frame::SnapshotDone { is_stored } => {
                context.snapshots.on_done(connection, is_stored, &mut context.out);
                self.close(connection, "the snapshot was sent", env);
            }
            // Ignore these frames: the `peers` module has already handled them.
            Frame::Hello(_)
            | Frame::Welcome
            | Frame::Refused { .. }
            | Frame::Ping { .. }
            | Frame::Epoch(_)
            | Frame::Unknown => {}
        }
        Ok(())
    }

    fn on_group_frame(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        frame: GroupFrame,
        env: &mut dyn Environment,
    ) -> Result<(), CloseReason> {
        let Context { peers, snapshots, clocks, disk, settings, .. } = &mut self.context;
        let running = || self.groups.running(tag.group).filter(|group| group.tag() == tag);
        match frame {
            GroupFrame::Snapshot { .. } if !self.incoming.make_room(tag.group) => {
                self.incoming.postpone(sender, tag, frame);
            }
            GroupFrame::Snapshot { bytes, message } => {
                let group = running().ok_or("received a snapshot for an unknown group")?;
                let storage = group.storage();
                let room = group.snapshots.room_for(bytes, &settings.options);
                if !self.incoming.has(tag.group) && !disk.space.claim_for_received(room) {
                    peers.send_on(sender.connection, &Frame::SnapshotDone { is_stored: false });
                    if !disk.space.has_room_for(room) {
                        self.with_running(tag.group, |group, context| {
                            group.on_no_room_for_snapshot(bytes, context);
                            Ok(())
                        });
                    }
                    return Ok(());
                }
                // The new snapshot may replace an earlier transfer that is still in progress. If
                // so, close the earlier transfer's connection. The earlier sender may be the
                // current leader, and would otherwise wait forever for its transfer to finish.
                if let Some(replaced) =
                    self.incoming.on_announced(sender, tag, (bytes, message), storage, peers)?
                {
                    self.close(replaced, "another snapshot transfer has replaced this one", env);
                }
            }
            GroupFrame::DialForSnapshot if running().is_some() => {
                self.incoming.dial(sender, tag, clocks.now, peers);
            }
            GroupFrame::SnapshotWanted => snapshots.on_dialed(sender, tag, peers)?,
            frame => {
                if let Some(group) = self.groups.touch(tag.group) {
                    group.on_frame(sender, tag, frame, &mut self.context)?;
                }
            }
        }
        Ok(())
    }

    fn on_finished(&mut self, finished: Finished, env: &mut dyn Environment) {
        match finished {
            Finished::Called { group: id, machine, output } => {
                let written = match &output {
                    Ok(Output::Saved(Ok((snapshot, _)))) => Some(snapshot.clone()),
                    _ => None,
                };
                let Some(group) = self.groups.touch(id) else { return };
                if group.on_called(machine, output, &mut self.context) {
                    self.to_open.push_back(id);
                }
                self.context.disk.discard_snapshot(id, written);
            }
            Finished::CopySaved { group, saved } => {
                let written = saved.as_ref().ok().map(|(snapshot, _)| snapshot.clone());
                self.with_running(group, |group, context| group.on_saved(saved, context));
                self.context.disk.discard_snapshot(group, written);
            }
            Finished::CopyDigested { group, digest } => {
                self.with_running(group, |group, context| {
                    group.on_digested(&digest, context);
                    Ok(())
                });
            }
            Finished::Dropped { group } => {
                self.groups.touch(group);
            }
            Finished::Fetched { group, result } => {
                self.with_running(group, |group, context| group.on_fetched(result, context));
            }
            Finished::Synced { end } => {
                // The engine may have waited for this sync, and begun another.
                if self.context.disk.background.as_ref().is_some_and(|sync| sync.job.end == end) {
                    self.finish_background_sync(env);
                }
            }
            Finished::ChunkRead { connection, reader, offset, chunk } => {
                self.on_chunk_read(connection, reader, offset, chunk, env);
            }
            Finished::ChunkChecked { group, index, rest } => {
                self.with_running(group, |group, context| {
                    group.on_checked(index, rest, context);
                    Ok(())
                });
            }
            Finished::ChunkWritten { group, stream, result } => {
                let written = match &result {
                    Ok(Written::All(snapshot)) => Some(snapshot.clone()),
                    _ => None,
                };
                self.on_chunk_written(stream, result, env);
                // Delete the received snapshot file unless the log now references it. The file is
                // unused if the transfer was cancelled, or if the Raft node ignored the snapshot
                // because it is outdated or the node already has its entries.
                self.context.disk.discard_snapshot(group, written);
            }
        }
    }

    fn on_chunk_read(
        &mut self,
        connection: ConnectionId,
        reader: SnapshotReader,
        offset: u64,
        chunk: Result<Bytes, Failure>,
        env: &mut dyn Environment,
    ) {
        let Some(group) = self.context.snapshots.group_of(connection) else { return };
        match chunk {
            Ok(bytes) => {
                let context = &mut self.context;
                let rate = context.settings.options.snapshot_bytes_per_second.max(1);
                let pause = Duration::from_secs_f64(bytes.len() as f64 / rate as f64);
                context.snapshots.on_chunk_read(connection, reader, context.now() + pause);
                context.peers.send_on(connection, &Frame::SnapshotChunk { offset, bytes });
            }
            Err(failure) => {
                self.with_running(group, |group, context| {
                    group.on_unreadable_snapshot(&failure, context);
                    Ok(())
                });
                self.close(connection, &failure.to_string(), env);
            }
        }
    }

    fn on_chunk_written(
        &mut self,
        stream: ConnectionId,
        result: Result<Written, Failure>,
        env: &mut dyn Environment,
    ) {
        let Some(group) = self.incoming.group_of(stream) else { return };
        match self.incoming.on_written(group, result, &mut self.context.peers) {
            Progress::Continues => {}
            Progress::Complete(Arrival { sender, tag, message }) => {
                self.with_running(group, |group, context| {
                    group.on_message(sender, tag, message, context)?;
                    group.drain(context)
                });
                self.context.disk.space.on_freed();
            }
            Progress::Failed(connection, failure) => {
                self.context.disk.space.has_snapshot_failed |= failure.is_disk_full();
                self.context.warn(group, format!("a received snapshot was not stored: {failure}"));
                self.close(connection, &failure.to_string(), env);
            }
        }
    }
}
