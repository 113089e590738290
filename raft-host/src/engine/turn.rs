//! A turn of the host: everything that follows from what has happened, in the order that lets all
//! members work at the same time.

use std::time::Duration;

use raftcore::SnapshotStatus;
use raftcore_log::ErrorKind as LogErrorKind;

use super::group::{Failure, Group};
use super::{Common, EPOCH, Engine, Environment, OWN_START, record};
use crate::error::ErrorKind;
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
    pub(super) fn on_log_error(&mut self, error: &raftcore_log::Error) {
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
    pub(super) fn each_group(
        &mut self,
        act: impl Fn(&mut Group, &mut Common) -> Result<(), Failure>,
    ) {
        for group in self.groups.values_mut().filter(|group| group.stopped.is_none()) {
            if let Err(reason) = act(group, &mut self.common) {
                group.stop(&reason, &mut self.common);
            }
        }
    }

    /// The same for one group.
    pub(super) fn with_group(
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
}
