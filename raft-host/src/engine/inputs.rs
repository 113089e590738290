//! What has happened since the last turn: frames, closed connections and finished jobs. Each goes
//! to its group or to the transfer of a snapshot.

use raftcore::{NodeId, SnapshotStatus, wire};

use super::frame::Frame;
use super::jobs::{Done, Finished};
use super::peers::{Received, Sender};
use super::{Engine, Environment, record, transfers};

impl Engine {
    pub(super) fn take_inputs(&mut self, env: &mut dyn Environment) {
        let mut received = std::mem::take(&mut self.received);
        for connection in received.drain(..) {
            loop {
                let received = self.common.peers.next(connection, env);
                let handled = match received {
                    Ok(Some(received)) => self.on_peer(received, env),
                    Ok(None) => break,
                    Err(reason) => Err(reason),
                };
                if let Err(reason) = handled {
                    self.close(connection, &reason, env);
                    break;
                }
            }
        }
        self.received = received;
        for (connection, reason) in std::mem::take(&mut self.closed) {
            self.forget(connection, &reason, env);
        }
        for done in std::mem::take(&mut self.done) {
            self.on_finished(done, env);
        }
    }

    /// Closes a connection, after what was said last.
    pub(super) fn close(&mut self, connection: u64, reason: &str, env: &mut dyn Environment) {
        self.common.peers.flush(self.common.now, env);
        env.close(connection);
        self.forget(connection, reason, env);
    }

    fn forget(&mut self, connection: u64, reason: &str, env: &mut dyn Environment) {
        if let Some((group, member)) = self.transfers.on_closed(connection) {
            self.report_snapshot(group, member, SnapshotStatus::Failed);
        }
        if let Some(host) = self.common.peers.on_closed(connection, reason, self.common.now, env) {
            self.each_group(|group, common| {
                group.on_disconnected(host);
                if common.peers.is_connected(host) {
                    group.on_connected(host, common);
                }
                Ok(())
            });
        }
    }

    pub(super) fn report_snapshot(&mut self, group: u64, member: NodeId, status: SnapshotStatus) {
        self.with_group(group, |group, _| {
            let Some(node) = &mut group.node else { return Ok(()) };
            node.report_snapshot(member, status).map_err(|error| error.to_string())
        });
    }

    fn on_peer(&mut self, received: Received, env: &mut dyn Environment) -> Result<(), String> {
        match received {
            Received::Frame(sender, frame) => self.on_frame(sender, frame, env),
            Received::Opened(sender) => {
                self.transfers.on_opened(sender.connection, &mut self.common);
                self.each_group(|group, common| {
                    group.on_connected(sender.host, common);
                    Ok(())
                });
                Ok(())
            }
            Received::Record(host, life) => {
                if let Err(error) = record(&self.records, &mut self.common, host, life) {
                    self.on_log_error(&error);
                    return Err(error.to_string());
                }
                self.common.peers.on_recorded(host, life);
                Ok(())
            }
            Received::OldCopy(reason) => {
                self.stop(&reason);
                Ok(())
            }
        }
    }

    fn on_frame(
        &mut self,
        sender: Sender,
        frame: Frame,
        env: &mut dyn Environment,
    ) -> Result<(), String> {
        match frame {
            Frame::Raft { group, identity, message } => {
                let message = wire::decode(message).map_err(|refusal| format!("{refusal:?}"))?;
                self.with_group(group, |group, common| {
                    group.on_raft(sender, identity, message, common)
                });
            }
            Frame::Forward { group, identity, term, part } => {
                self.with_group(group, |group, _| {
                    if group.identity == identity {
                        group.on_forward(sender, term, part);
                    }
                    Ok(())
                });
            }
            Frame::NotProposed { group, identity, first, reason } => {
                self.with_group(group, |group, common| {
                    if group.identity == identity {
                        group.on_not_proposed(first, &reason, common);
                    }
                    Ok(())
                });
            }
            Frame::Found { group } => {
                self.with_group(group, |group, common| group.on_found(sender, common));
            }
            Frame::Founded { group, refusal } => {
                self.with_group(group, |group, common| group.on_founded(sender, refusal, common));
            }
            Frame::Removed { group, identity } => {
                self.with_group(group, |group, common| {
                    if group.identity == identity { group.leave(common) } else { Ok(()) }
                });
            }
            Frame::Snapshot { group, identity, bytes, message } => {
                let Some(group) = self.groups.get(&group).filter(|g| g.identity == identity) else {
                    return Err("a snapshot for an unknown group".to_owned());
                };
                let frame = (identity, bytes, message);
                let replaced = self.transfers.connection_for(group.id);
                self.transfers.on_snapshot(sender, group, frame, &mut self.common)?;
                // Its sender may be the leader, and would wait for an answer forever.
                if let Some(replaced) = replaced.filter(|old| *old != sender.connection) {
                    self.close(replaced, "another snapshot has taken its place", env);
                }
            }
            Frame::SnapshotFrom { offset } => self.transfers.on_wanted(sender.connection, offset),
            Frame::SnapshotPart { offset, bytes } => {
                self.transfers.on_part(sender.connection, offset, bytes, &mut self.common)?;
            }
            Frame::SnapshotDone { is_stored } => {
                let done = self.transfers.on_done(sender.connection, is_stored, &mut self.common);
                if let Some((group, member, status)) = done {
                    self.report_snapshot(group, member, status);
                }
                self.close(sender.connection, "the snapshot was sent", env);
            }
            // The connection itself has dealt with these.
            Frame::Hello(_)
            | Frame::Welcome
            | Frame::Refused { .. }
            | Frame::Ping
            | Frame::Alive(_)
            | Frame::Unknown => {}
        }
        Ok(())
    }

    fn on_finished(&mut self, done: Done, env: &mut dyn Environment) {
        let (connection, result) = match done.0 {
            Finished::Saved { group, machine, saved } => {
                self.with_group(group, |group, common| {
                    group.on_saved(machine, saved, common);
                    Ok(())
                });
                return;
            }
            Finished::Restored { group, machine, result } => {
                let is_opening = self.groups.get(&group).is_some_and(|it| it.opening.is_some());
                let stays_closed = is_opening && result.is_err();
                self.with_group(group, |group, common| group.on_restored(machine, result, common));
                if stays_closed {
                    self.groups.remove(&group);
                }
                return;
            }
            Finished::Fetched { group, result } => {
                self.with_group(group, |group, common| group.on_fetched(result, common));
                return;
            }
            Finished::PartRead { connection, reader, offset, part } => {
                if let (Err(reason), Some(group)) = (&part, self.transfers.group_of(connection)) {
                    self.with_group(group, |group, common| {
                        group.on_unreadable_snapshot(reason, common);
                        Ok(())
                    });
                }
                let common = &mut self.common;
                (connection, self.transfers.on_part_read(connection, reader, offset, part, common))
            }
            Finished::PartWritten { transfer, result } => {
                match self.transfers.on_part_written(transfer, result, &mut self.common) {
                    Ok(Some(transfers::Received { group, sender, identity, message })) => {
                        self.with_group(group, |group, common| {
                            group.on_raft(sender, identity, message, common)
                        });
                        return;
                    }
                    Ok(None) => return,
                    Err((connection, reason)) => (connection, Err(reason)),
                }
            }
        };
        if let Err(reason) = result {
            self.close(connection, &reason, env);
        }
    }
}
