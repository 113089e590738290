//! A turn of the host: everything that follows from what has happened, in the order that lets all
//! members work at the same time.

use std::time::Duration;

use raftcore::{NodeId, SnapshotStatus, wire};
use raftcore_log::ErrorKind as LogErrorKind;

use super::frame::Frame;
use super::group::{Failure, Group};
use super::jobs::{Done, Finished};
use super::peers::{Received, Sender};
use super::proposals::Waiting;
use super::reads::Query;
use super::{
    Ask, Closing, Common, EPOCH, Engine, Environment, OWN_START, Request, record, transfers,
};
use crate::error::{Error, ErrorKind};
use crate::event::Event;

impl Engine {
    /// Does what follows from everything that has happened since the last turn.
    pub fn turn(&mut self, env: &mut dyn Environment) {
        self.common.now = env.now();
        self.common.time = env.time().as_micros() as u64;
        if self.stopped.is_some() {
            self.refuse_everything(env);
            return;
        }
        self.check_space();
        self.take_inputs(env);
        if self.common.now >= self.next_tick {
            self.tick(env);
        }
        self.take_requests(env);
        self.each_group(Group::drain);
        // Who gets an answer now can have the next command in this same turn.
        self.each_group(
            |group, common| {
                if group.is_leader() { group.apply(common) } else { Ok(()) }
            },
        );
        if self.answer(env) {
            self.take_requests(env);
        }
        self.each_group(|group, common| {
            group.propose(common)?;
            group.drain(common)?;
            group.tell_commit(common);
            Ok(())
        });
        self.common.peers.flush(self.common.now, env);
        if !self.sync() {
            self.finish(env);
            return;
        }
        self.common.peers.flush(self.common.now, env);
        self.each_group(Group::apply);
        self.finish(env);
    }

    /// The turn of a host that has stopped: callers get the reason, and other hosts no connection.
    fn refuse_everything(&mut self, env: &mut dyn Environment) {
        self.common.peers.close_all(env);
        self.received.clear();
        self.closed.clear();
        self.done.clear();
        (self.next_tick, self.next_part) = (self.common.now + self.common.tick, None);
        self.take_requests(env);
        self.answer(env);
    }

    /// Notes whether only the reserve is left of the disk, and tells the program of a change.
    fn check_space(&mut self) {
        let is_short = self.common.folder.is_space_short();
        if is_short != std::mem::replace(&mut self.common.is_space_short, is_short) {
            let reason = if is_short { "the disk is full" } else { "the disk has space again" };
            self.common.warn(0, reason.to_owned());
        }
    }

    /// When the next turn is due, if nothing happens before.
    #[must_use]
    pub fn next_turn(&self) -> Duration {
        let is_waiting = self.stopped.is_some() || self.common.now < self.sync_after;
        if !is_waiting && self.groups.values().any(|group| group.has_work()) {
            return Duration::ZERO;
        }
        self.next_part.map_or(self.next_tick, |next| next.min(self.next_tick))
    }

    /// Makes everything durable that others or callers wait for, and tells the nodes. Returns
    /// whether that was possible.
    fn sync(&mut self) -> bool {
        if self.common.now < self.sync_after {
            return false;
        }
        while std::mem::take(&mut self.common.needs_sync) {
            match self.common.folder.sync() {
                Ok(()) => {}
                Err(error) => {
                    self.common.needs_sync = true;
                    self.on_log_error(&error);
                    return false;
                }
            }
            self.each_group(|group, common| {
                group.on_synced(common)?;
                group.drain(common)?;
                group.tell_commit(common);
                Ok(())
            });
        }
        true
    }

    /// A full disk may get room again; after any other error the log accepts nothing.
    fn on_log_error(&mut self, error: &raftcore_log::Error) {
        if error.kind == LogErrorKind::Full {
            self.sync_after = self.common.now + self.common.tick;
            self.common.warn(0, error.to_string());
        } else {
            self.stop(&error.to_string());
        }
    }

    /// Hands out what was collected for the environment.
    fn finish(&mut self, env: &mut dyn Environment) {
        for (group, member) in std::mem::take(&mut self.common.failed_snapshots) {
            self.report_snapshot(group, member, SnapshotStatus::Failed);
        }
        for outgoing in std::mem::take(&mut self.common.outgoing) {
            self.transfers.start(outgoing, &mut self.common, env);
        }
        self.next_part = self.transfers.turn(&mut self.common);
        if std::mem::take(&mut self.common.have_members_changed) {
            let members = self.groups.values().flat_map(|group| group.state.members.values());
            let addresses = members.map(|member| (member.host, member.address.clone())).collect();
            self.common.peers.set_addresses(&addresses);
        }
        self.finish_closing();
        self.common.peers.flush(self.common.now, env);
        self.common.jobs.drain(..).for_each(|job| env.run(job));
        self.common.events.drain(..).for_each(|event| env.event(event));
        self.publish(env);
        self.answer(env);
    }

    fn publish(&mut self, env: &mut dyn Environment) {
        if std::mem::take(&mut self.common.is_news) {
            env.publish(&self.common.metrics);
        }
    }

    /// Gives callers their answers. Returns whether there were any.
    fn answer(&mut self, env: &mut dyn Environment) -> bool {
        // Who has an answer can look at the state that it speaks of.
        self.publish(env);
        let Common { answers, metrics, .. } = &mut self.common;
        if answers.is_empty() {
            return false;
        }
        for (_, answer) in answers.iter() {
            let counter = match answer {
                Ok(_) => &mut metrics.answered,
                Err(error) => match error.kind {
                    ErrorKind::OutcomeUnknown => &mut metrics.unknown,
                    ErrorKind::Rejected => &mut metrics.rejected,
                    _ => &mut metrics.not_accepted,
                },
            };
            *counter += 1;
        }
        env.answer(answers);
        true
    }

    /// Calls a function for each group that runs. One that fails stops there.
    fn each_group(&mut self, act: impl Fn(&mut Group, &mut Common) -> Result<(), Failure>) {
        for group in self.groups.values_mut().filter(|group| group.stopped.is_none()) {
            if let Err(reason) = act(group, &mut self.common) {
                group.stop(&reason, &mut self.common);
            }
        }
    }

    /// The same for one group.
    fn with_group(
        &mut self,
        id: u64,
        act: impl FnOnce(&mut Group, &mut Common) -> Result<(), Failure>,
    ) {
        let Some(group) = self.groups.get_mut(&id).filter(|group| group.stopped.is_none()) else {
            return;
        };
        if let Err(reason) = act(group, &mut self.common) {
            group.stop(&reason, &mut self.common);
        }
    }

    /// This host cannot continue in any group.
    pub(super) fn stop(&mut self, reason: &str) {
        if self.stopped.is_none() {
            self.stopped = Some(reason.to_owned());
            self.common.events.push(Event::Stopped { group: 0, reason: reason.to_owned() });
            self.groups.values_mut().for_each(|group| group.stop(reason, &mut self.common));
        }
    }

    fn tick(&mut self, env: &mut dyn Environment) {
        // A clock that stood still is not made up for: what has arrived meanwhile comes first.
        self.next_tick = self.common.now + self.common.tick;
        for connection in self.common.peers.tick(self.common.now, env) {
            self.close(connection, "no word from it", env);
        }
        self.each_group(Group::tick);
        let metrics = &mut self.common.metrics;
        metrics.log = self.common.folder.metrics();
        metrics.is_space_short = self.common.is_space_short;
        metrics.connections = self.common.peers.count_connected();
        self.common.is_news = true;
        if self.common.now >= self.next_epoch {
            self.next_epoch = self.common.now + EPOCH * self.common.options.election_timeout;
            self.common.life.epoch += 1;
            let life = self.common.life;
            match record(&self.records, &mut self.common, OWN_START, life) {
                Ok(()) => self.common.peers.announce(life),
                Err(error) => self.on_log_error(&error),
            }
        }
        if self.closing.is_some() {
            self.each_group(|group, common| {
                if group.is_leader() {
                    group.hand_over(common);
                }
                Ok(())
            });
        }
    }

    fn finish_closing(&mut self) {
        let own = self.common.host;
        // Until the successor is known, the vote of this host may be missing.
        let has_successor = |group: &Group| {
            group.leader().is_some_and(|host| host != own || !group.has_other_voters())
        };
        let Some(closing) = self.closing.take_if(|closing| {
            let mut led = closing.led.iter().filter_map(|id| self.groups.get(id));
            self.common.now >= closing.deadline
                || led.all(|group| group.stopped.is_some() || has_successor(group))
        }) else {
            return;
        };
        self.each_group(|group, _| group.persist());
        // The record of the last snapshot may still wait for the next command.
        if let Err(error) = self.common.folder.sync() {
            self.on_log_error(&error);
        }
        self.each_group(|group, common| {
            let status = group.status(common);
            common.publish(status);
            Ok(())
        });
        self.common.answers.push((closing.call, Ok(Vec::new())));
    }

    fn take_requests(&mut self, env: &mut dyn Environment) {
        let mut requests = std::mem::take(&mut self.requests);
        env.take_requests(&mut requests);
        requests.drain(..).for_each(|request| self.on_request(request));
        self.requests = requests;
    }

    fn on_request(&mut self, request: Request) {
        let Request { group: id, call, deadline, what } = request;
        if let Some(reason) = &self.stopped {
            self.common.answers.push((call, Err(Error::stopped(reason.clone()))));
            return;
        }
        match what {
            Ask::Open(machine) => {
                match self.open_group(id, machine) {
                    Ok(group) if group.machine.is_none() => group.opening = Some(call),
                    Ok(_) => self.common.answers.push((call, Ok(Vec::new()))),
                    Err(error) => self.common.answers.push((call, Err(error))),
                }
                return;
            }
            Ask::Close => {
                let led = self.groups.values().filter(|group| group.is_leader());
                let led = led.map(|group| group.id).collect();
                self.closing = Some(Closing { call, deadline, led });
                self.next_tick = self.common.now;
                return;
            }
            _ => {}
        }
        let Some(group) = self.groups.get_mut(&id) else {
            let error = Error::misuse(format!("group {id} is not open"));
            self.common.answers.push((call, Err(error)));
            return;
        };
        if let Some(reason) = &group.stopped {
            self.common.answers.push((call, Err(Error::stopped(reason.clone()))));
            return;
        }
        let waiting_bytes = group.proposals.bytes() + group.reads.bytes();
        let is_full = waiting_bytes > self.common.options.max_waiting_bytes;
        let result = match what {
            Ask::Propose(..) | Ask::Read(_) if is_full => {
                Err("too many calls wait on this host".to_owned())
            }
            Ask::Propose(kind, command) => {
                group.proposals.push(Waiting::new(call, kind, command, deadline));
                Ok(())
            }
            Ask::Read(query) => {
                group.reads.push(Query { call, query, deadline });
                Ok(())
            }
            Ask::Transfer(host) => group.transfer_to(host, call, deadline),
            Ask::Open(_) | Ask::Close => Ok(()),
        };
        if let Err(reason) = result {
            self.common.answers.push((call, Err(Error::new(ErrorKind::NotAccepted, reason))));
        }
    }

    fn open_group(
        &mut self,
        id: u64,
        machine: Box<dyn crate::state_machine::StateMachine>,
    ) -> Result<&mut Group, Error> {
        if id == super::HOST_GROUP {
            return Err(Error::misuse("group 0 belongs to the host"));
        }
        if self.groups.contains_key(&id) {
            return Err(Error::misuse(format!("group {id} is open already")));
        }
        let group = Group::open(id, machine, &mut self.common).map_err(Error::stopped)?;
        let status = group.status(&self.common);
        self.common.publish(status);
        Ok(self.groups.entry(id).or_insert(Box::new(group)))
    }

    fn take_inputs(&mut self, env: &mut dyn Environment) {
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
    fn close(&mut self, connection: u64, reason: &str, env: &mut dyn Environment) {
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

    fn report_snapshot(&mut self, group: u64, member: NodeId, status: SnapshotStatus) {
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
                self.transfers.on_snapshot(sender, group, frame, &mut self.common)?;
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
