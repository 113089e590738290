//! One turn (iteration) of the engine's event loop. A turn processes all inputs, in an order that
//! lets all members sync their logs in parallel.

use std::time::Duration;

use super::Engine;
use super::groups::GROUPS_PER_TURN;
use crate::engine::buffers::KEPT_ITEMS;
use crate::engine::context::Context;
use crate::engine::environment::Environment;
use crate::engine::failure::Failure;
use crate::engine::group::{Group, Running};
use crate::engine::peers::{Clocks, offset_of, tolerance};
use crate::engine::shared_status::Contacts;

/// Clock skew is reported only once it has lasted for this many election timeouts, because a single
/// clock reading may be delayed.
const SKEW_ELECTION_TIMEOUTS: u32 = 2;

impl Engine {
    /// The stages of one turn (iteration) of the event loop. After each stage,
    /// [`exchange`](Self::exchange) runs the application's code. A turn may be abandoned between
    /// stages: the next turn does the remaining work.
    pub(crate) const STAGES: [fn(&mut Self, &mut dyn Environment); 3] =
        [Self::receive, Self::replicate, Self::finish];

    /// The index in `STAGES` of the stage that proposes new commands as log entries.
    pub(crate) const PROPOSING_STAGE: usize = 1;

    /// How long the last sync took.
    pub(crate) const fn last_sync(&self) -> Duration {
        self.context.disk.sync_times.last
    }

    /// Runs one turn (iteration) of the event loop, which processes all inputs since the last turn.
    pub fn turn(&mut self, env: &mut dyn Environment) {
        for stage in Self::STAGES {
            stage(self, env);
            self.run_jobs(env);
            // Publish the status before delivering the results of calls, so that a caller sees its
            // own command as applied in the status.
            self.context.out.copy_shared_status(env);
            self.exchange(env);
        }
    }

    /// Collects the results of jobs, and passes new jobs, events and call results to the
    /// environment.
    pub(crate) fn exchange(&mut self, env: &mut dyn Environment) {
        self.run_jobs(env);
        self.context.out.deliver_events(env);
        self.context.out.deliver_answers(env);
    }

    /// The first stage of an event loop iteration: handles inputs and ticks, and applies committed
    /// commands in the groups that this host leads, or that hold commands back.
    fn receive(&mut self, env: &mut dyn Environment) {
        // The thread may be paused between the two clock readings. Read the wall clock first, so
        // that such a pause cannot make it seem ahead of the monotonic clock.
        let time = env.time().as_micros() as u64;
        self.context.clocks = Clocks { time, now: env.now() };
        self.context.out.stopwatch = self.context.now();
        if let Some(wait) = self.deadlines.founding_wait.take() {
            self.context.settings.founding_wait_ends = Some(self.context.now() + wait);
        }
        if self.stopped.is_some() {
            return self.refuse_everything(env);
        }
        self.check_space();
        self.take_inputs(env);
        if self.deadlines.dial.is_some_and(|at| at <= self.context.now()) {
            self.context.peers.dial(self.context.now());
            self.deadlines.dial = self.context.peers.directory.next_dial();
        }
        if self.context.now() >= self.deadlines.tick {
            self.tick(env);
        }
        self.groups.continue_tick(&mut self.context);
        for permits in [&mut self.context.saves, &mut self.context.restores] {
            permits.call_next().iter().for_each(|id| _ = self.groups.touch(*id));
        }
        self.context.deliveries.call_next().for_each(|id| _ = self.groups.touch(*id));
        while let Some(id) = self.context.pages.call_next(self.context.now()) {
            self.with_running(id, Running::take_page);
        }
        self.take_requests(env);
        self.each_active(|group, context| {
            group.drain(context)?;
            // The callers that are answered now can still join the waiting commands.
            if group.is_leader() || group.holds_commands() {
                group.use_machine(context)
            } else {
                Ok(())
            }
        });
    }

    /// The second stage of an event loop iteration: proposes new commands, syncs the log, and
    /// applies the entries that are committed as a result.
    fn replicate(&mut self, env: &mut dyn Environment) {
        // Fetch new calls a second time. Callers that got a result in the first stage may already
        // have proposed their next commands, which can then be handled in this event loop
        // iteration.
        self.take_requests(env);
        for id in self.to_open.drain(..self.to_open.len().min(GROUPS_PER_TURN)) {
            self.groups.touch(id).into_iter().for_each(Group::admit_opening);
        }
        self.groups.each_active(|group| {
            group.advance(&mut self.context);
            group.with_running(&mut self.context, |group, context| {
                group.feed_node(context)?;
                group.flush(context)
            });
        });
        self.context.peers.flush(env);
        self.continue_syncing(env);
        self.free_space(env);
        self.each_active(Running::use_machine);
    }

    /// When [`turn`](Self::turn) must next be called if no input arrives earlier.
    #[must_use]
    pub fn next_turn(&self) -> Duration {
        let Self { context, deadlines, groups, .. } = self;
        if self.stopped.is_some() {
            return deadlines.tick;
        }
        let may_sync = context.now() >= deadlines.retry_sync;
        let has_work = may_sync && (context.disk.is_sync_due() || groups.has_work())
            || self.inputs.has_late_results
            || !self.to_open.is_empty()
            || context.pages.has_next(context.now())
            || context.saves.has_next()
            || context.deliveries.has_next()
            || context.restores.has_next();
        if has_work {
            return Duration::ZERO;
        }
        let sync = context.disk.background.as_ref().map(|sync| sync.deadline);
        [deadlines.next_chunk, deadlines.dial, groups.next_alarm(), sync]
            .into_iter()
            .flatten()
            .fold(deadlines.tick, Ord::min)
    }

    /// One event loop iteration of a stopped host: fails all calls with the reason for the stop,
    /// and closes all connections.
    fn refuse_everything(&mut self, env: &mut dyn Environment) {
        self.context.peers.close_all(env);
        self.inputs.received.clear();
        self.inputs.closed.clear();
        self.inputs.refused.clear();
        self.deadlines.tick = self.context.now() + self.context.tick();
        self.deadlines.next_chunk = None;
        self.take_requests(env);
    }

    /// Handles an error of the log. A full disk is recoverable, but any other failed write or sync
    /// stops the log.
    pub(super) fn on_log_error(&mut self, error: raftcore_log::Error) {
        if error.is_retryable() {
            self.deadlines.retry_sync = self.context.now() + self.context.tick();
            self.context.out.warn(self.context.now(), None, error.to_string());
        } else {
            self.stop(&Failure::Log(error));
        }
    }

    /// Writes each changed `Incarnation` of another host to the log. An `Incarnation` identifies
    /// one run of a host's process, and holds that host's sync counter. The records become durable
    /// at this host's next sync.
    pub(super) fn store_known(&mut self) {
        let Context { peers, disk, .. } = &mut self.context;
        if let Err(error) = peers.known.write_changed(|host, known| disk.record_other(host, known))
        {
            self.on_log_error(error);
        }
    }

    /// Like `store_known`, but leaves the reserve of a full disk to votes and snapshots.
    pub(super) fn store_known_if_room(&mut self) {
        if !self.context.disk.is_space_short {
            self.store_known();
        }
    }

    /// The last stage of an event loop iteration: continues snapshot transfers, dials other hosts,
    /// and schedules when each group next runs.
    fn finish(&mut self, env: &mut dyn Environment) {
        self.continue_transfers(env);
        if std::mem::take(&mut self.context.have_members_changed) && self.stopped.is_none() {
            self.context.peers.directory.refresh();
            self.disconnect_strangers(env);
            self.context.peers.dial(self.context.now());
        }
        self.continue_closing(env);
        self.groups.end_turn(&mut self.context);
        self.context.peers.flush(env);
        self.inputs.has_late_results = false;
        #[cfg(debug_assertions)]
        self.check_invariants();
    }

    fn disconnect_strangers(&mut self, env: &mut dyn Environment) {
        // The directory is outdated until the end of this turn, which calls this method again.
        if self.context.have_members_changed {
            return;
        }
        for (connection, peer) in self.context.peers.recheck_certificates() {
            // A member that is behind may know only an outdated address of another member, and may
            // need this connection to learn the current one.
            let needs_it =
                |id| self.groups.running(id).is_some_and(|it| it.may_lack_address_of(peer));
            if !self.groups.ids().into_iter().any(needs_it) {
                self.close(connection, "its certificate covers none of the host's addresses", env);
            }
        }
    }

    fn tick(&mut self, env: &mut dyn Environment) {
        // Missed ticks are skipped rather than replayed, so that messages that arrived meanwhile
        // are handled first.
        let now = self.context.now();
        let due = std::mem::replace(&mut self.deadlines.tick, now + self.context.tick());
        if !due.is_zero() && now > due + self.context.election_timeout() {
            self.context.resumed = Some(now);
        }
        self.disconnect_strangers(env);
        for (connection, reason) in self.context.peers.tick(self.context.clocks, self.leads()) {
            self.close(connection, &reason, env);
        }
        if std::mem::take(&mut self.context.peers.directory.has_changed) {
            self.groups.tick_all();
        }
        self.continue_orders();
        self.move_leaders();
        self.groups.begin_tick();
        let is_room_wanted = std::mem::take(&mut self.context.disk.space.has_refused_claim);
        self.incoming.drop_expired(now, self.context.election_timeout(), is_room_wanted);
        if now >= self.deadlines.store_epochs {
            self.deadlines.store_epochs = self.context.after_timeouts(1);
            self.store_known_if_room();
            self.compare_clocks();
            // The log notices that the disk has free space again only during a sync, so request
            // one.
            if self.context.disk.is_space_short {
                self.context.disk.request_sync();
            }
        }
        let patience = self.context.election_timeout();
        self.context.disk.end_wait_for_sync(now, patience);
        self.inputs.done.shrink_to(KEPT_ITEMS);
        self.inputs.requests.shrink_to(KEPT_ITEMS);
        // A member that lacks room gets ticks, because it keeps trying to save or receive.
        let ticked = self.groups.ticked_ids();
        let mut running = ticked.iter().filter_map(|id| self.groups.running(*id));
        let lacks_room = running.any(|member| member.lacks_room(&self.context));
        let Context { out, disk, peers, .. } = &mut self.context;
        out.shrink();
        disk.space.tick(&disk.folder);
        let metrics = &mut out.metrics;
        metrics.log = disk.folder.metrics();
        metrics.is_space_short = disk.is_space_short || lacks_room;
        metrics.connections = peers.directory.count_connected();
        out.publish_host(Contacts { now, last_heard: peers.directory.last_heard() });
    }

    /// Warns about hosts whose wall clock differs from this host's, or whose frames arrive late.
    fn compare_clocks(&mut self) {
        let Clocks { now, time } = self.context.clocks;
        let timeout = self.context.election_timeout();
        let before = std::mem::take(&mut self.skewed);
        for (endpoint, link) in self.context.peers.directory.links() {
            let skew = link.clock_offset - offset_of(time, now);
            if skew.abs() <= tolerance(timeout) && !link.is_delayed {
                continue;
            }
            let host = endpoint.host;
            let since = before.get(&host).copied().unwrap_or(now);
            let is_due = now.saturating_sub(since) >= timeout * SKEW_ELECTION_TIMEOUTS;
            // Warn only once about each host's clock skew: `Duration::MAX` keeps the warning from
            // becoming due again. The entry is reset when that host's clock agrees with ours again.
            self.skewed.insert(host, if is_due { Duration::MAX } else { since });
            if is_due {
                let seconds = skew.abs() / 1_000_000;
                let side = if skew > 0 { "ahead of" } else { "behind" };
                let reason = match link.is_delayed {
                    true => format!(
                        "the connection to host {host} delays everything by seconds: check that \
                         the network carries what the groups write"
                    ),
                    false => format!(
                        "the clock of host {host} is {seconds} s {side} this host's: synchronize \
                         the clocks"
                    ),
                };
                self.context.out.warn(now, None, reason);
            }
        }
    }
}
