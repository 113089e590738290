//! Starts and completes the calls that wait for a condition, as `rules::waits` decides, and
//! exchanges the confirmations that some of them need. Also times out all calls, and explains why.

use std::time::Duration;

use raftcore::Index;

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId, Route};
use crate::engine::rules::invitations::ACCEPTED;
use crate::engine::rules::replies::Confirmation;
use crate::engine::rules::skips::CURE;
use crate::engine::rules::waits::{Facts, Until, Wait};
use crate::engine::snapshots::schedule::Schedule;
use crate::engine::state::members::Member;
use crate::types::error::{Error, ErrorKind};

impl Running {
    /// Starts a call that waits for a condition of the group.
    ///
    /// # Errors
    /// Fails at once if the group's current members rule out the awaited condition, `wait.until`.
    pub(crate) fn wait(&mut self, wait: Wait, context: &mut Context) -> Result<(), Error> {
        if let Some(reason) = wait.until.refusal(&self.view(&self.applied, context)) {
            return Err(Error::not_accepted(reason));
        }
        match wait.until {
            Until::Saved(index) if index > self.snapshots.last() || self.snapshots.has_stub() => {
                self.request_whole(Schedule::request);
            }
            Until::Saved(_) => {
                self.check_snapshot(context);
                // A stored snapshot already covers the index. But if that snapshot was taken
                // automatically, its record in the log may not be durable yet, so request a sync.
                context.disk.request_sync();
            }
            _ => {}
        }
        // Check whether the new call can complete right away. That check scans all waiting calls,
        // and many `watch_leadership` calls may be waiting. A new watch cannot complete yet if its
        // caller already knows the current leadership state. So skip the scan in that case.
        let may_be_over = wait.until != Until::LeadershipChanges(self.watched_term());
        self.calls.waits.push(wait);
        if may_be_over {
            self.pursue_waits(context);
        }
        Ok(())
    }

    /// The highest commit index that this member knows of, and its applied index.
    pub(crate) fn indexes(&self) -> (Index, Index) {
        let commit = self.commit().max(self.health.leader_commit.unwrap_or_default());
        (commit, self.applied_index())
    }

    /// Completes the waiting calls whose condition is met, and sends the requests that the
    /// remaining calls depend on. A call may need a leadership transfer, or the other members'
    /// applied indexes.
    fn pursue_waits(&mut self, context: &mut Context) {
        self.finish_waits(context);
        self.ask_for_transfer(context);
        if self.calls.waits.any(|it| matches!(it, Until::OthersHave(_) | Until::HasRole { .. })) {
            let others = self.members().iter().filter(|member| member.id != self.own);
            others.for_each(|member| self.ask_for_confirmation(member, context));
        }
    }

    /// Repeats the latest request for a leadership transfer on each tick. One request is not
    /// enough: the leader may not be known yet, and it aborts a transfer after an election timeout.
    fn ask_for_transfer(&mut self, context: &Context) {
        let latest = self.calls.waits.wanted_leader(self.members());
        let target =
            latest.filter(|target| !self.is_leader() || self.may_transfer_to(*target, context));
        if let Some(target) = target.and_then(MemberId::node) {
            // Ignore the error: the Raft node rejects a transfer request while it knows no leader.
            let _ = self.node.transfer_leader(target);
        }
    }

    pub(super) fn finish_waits(&mut self, context: &mut Context) {
        if self.calls.waits.is_empty() {
            return;
        }
        let facts = Facts {
            now: context.now(),
            group: self.view(&self.applied, context),
            directory: &context.peers.directory,
            confirmations: &self.confirmations,
            snapshots: &self.snapshots,
            is_synced: !context.disk.must_block(),
            leader: self.leader().map(|leader| leader.host),
            is_leader: self.is_leader(),
            watched_term: self.watched_term(),
            is_caught_up: self.applied.position.term.0 == self.term(),
            awaits_hosts: self.why_hosts_are_awaited(),
        };
        self.calls.waits.finish(&mut context.out, |wait| wait.outcome(&facts));
    }

    /// Fails the calls that wait for a host that has refused its invitation. Only the leader
    /// receives the refusal, so it tells the other members.
    pub(super) fn on_refusal(
        &mut self,
        sender: Endpoint,
        id: MemberId,
        reason: &str,
        context: &mut Context,
    ) {
        let Some(Member { host, address: Some(address), .. }) = self.members().get(id) else {
            return;
        };
        let refusing = *host;
        if self.is_leader() {
            // Another machine with the same host id may have been invited.
            if context.peers.directory.who_is_at(refusing, address) != Some(Ok(sender.folder)) {
                return;
            }
            let answer = GroupFrame::InviteAnswer { member: id, refusal: Some(reason.to_owned()) };
            self.send_to_others(&answer, context);
        }
        self.calls.waits.finish(&mut context.out, |wait| {
            matches!(wait.until, Until::HasRole { host, .. } if host == refusing)
                .then(|| Err(Error::not_accepted(format!("host {refusing} cannot join: {reason}"))))
        });
    }

    fn ask_for_confirmation(&self, member: &Member, context: &mut Context) {
        let query = GroupFrame::AppliedQuery { asked: context.now().as_nanos() as u64 };
        self.send_frame(context, self.route_of(member), query);
    }

    /// Responds to an `AppliedQuery` with this member's applied index. Does not respond if this
    /// member is shutting down or is not ready, for example because it lags or its disk is full.
    pub(super) fn on_applied_query(&self, sender: Endpoint, asked: u64, context: &mut Context) {
        if !self.is_closing && !context.is_closing && self.own_health(context).is_ready() {
            let index = self.applied_index().0;
            self.send_frame(context, sender, GroupFrame::Applied { asked, index });
        }
    }

    pub(super) fn on_confirmation(&mut self, sender: Endpoint, asked: u64, index: u64) {
        if self.member_at(sender).is_some() {
            let asked = Duration::from_nanos(asked);
            self.confirmations.on_reply(sender, Confirmation { applied: Index(index), asked });
        }
    }

    /// Whether so many voters have lost their data folders that the remaining voters are not a
    /// majority.
    fn is_quorum_lost(&self, context: &Context) -> bool {
        let lost = self.voters().filter(|member| self.is_lost(member, context)).count();
        lost > 0 && 2 * lost >= self.applied.configuration.voters().len()
    }

    /// Stops counting timed-out commands as in flight for flow control. A timed-out command is
    /// still counted as long as its entry may be in the log, waiting to be committed or applied.
    fn forget_late_commands(&mut self, context: &Context) {
        if self.applied_index() >= self.last_index() {
            self.calls.proposals.forget_late(context.now());
        } else if self.health.keeps_up() && self.backlog.has_commit_advanced {
            // A busy group always has unapplied entries, so the case above may never occur. Use the
            // age of the commands instead. This member is keeping up, which `Lag` measures in
            // rounds. Each round applies all entries that were committed when it began, and takes
            // at most one election timeout. An entry that just misses one round is applied in the
            // next, so within two election timeouts. Forget the commands that timed out at least
            // that long ago.
            let applied_until = context.now().saturating_sub(context.election_timeout() * 2);
            self.calls.proposals.forget_late(applied_until);
        }
    }

    fn tick_window(&mut self, context: &Context) {
        let window = &mut self.calls.proposals.window;
        if !self.to_apply.is_empty() {
            window.set_idled(false);
        } else if self.paging.bytes == 0 {
            window.set_idled(true);
        }
        window.tick(self.work.apply_wait.round(context), self.health.from_leader.wait, context);
    }

    /// Completes the calls whose condition is met, and fails those whose deadline has passed.
    pub(super) fn tick_calls(&mut self, context: &mut Context) {
        self.pursue_waits(context);
        self.forget_late_commands(context);
        self.tick_window(context);
        self.calls.reads.tick(self.last_index());
        if self.calls.is_empty() {
            return;
        }
        let since = context.now().saturating_sub(context.election_timeout());
        if !self.health.keeps_up()
            || self.timers.propose_after > since
            || self.calls.proposals.in_flight_since().is_some_and(|sent| sent < since)
        {
            self.timers.interrupted_until = context.after_timeouts(3);
        }
        let is_silent = |route: &Route| {
            context.peers.directory.link(*route).is_none_or(|link| link.last_heard < since)
        };
        let silent: Vec<u64> = self
            .others()
            .map(|(route, _)| route)
            .filter(is_silent)
            .map(|route| route.host.0)
            .collect();
        if self.leader().is_some() && !self.awaits_hosts {
            let why = if !self.is_majority(|voter| !silent.contains(&voter.host.0)) {
                "no majority responds, and the command has waited for most of its timeout"
            } else if context.now() > self.timers.interrupted_until {
                "commands arrive faster than the group commits and applies them, and this one has \
                 waited for most of its timeout: retry after a pause"
            } else {
                "the command has waited for most of its timeout, for a leader or for earlier \
                 commands: retry, if possible on a member that is ready"
            };
            let late = || context.peers.timeout_error(ErrorKind::NotAccepted, why, silent.clone());
            // A longer round trip was probably a pause, which the next command will not meet.
            let longest = context.election_timeout() / 2;
            self.calls.proposals.refuse_late(context.now(), longest, late, &mut context.out);
        }
        self.expire_calls(&silent, context);
    }

    /// Fails the calls whose deadline has passed, with the most likely cause.
    fn expire_calls(&mut self, silent: &[u64], context: &mut Context) {
        let has_leader = self.leader().is_some();
        let awaits_hosts = self.why_hosts_are_awaited();
        let is_quorum_lost = self.is_quorum_lost(context);
        let has_disagreement = self.voters().any(|voter| self.skips.disagrees_with(voter.id));
        let has_no_log = self.last_index() == Index::ZERO;
        let is_disk_full = context.disk.is_space_short;
        let is_machine_late = self.backlog.is_late;
        let are_followers_unwell = self.is_leader()
            && !self.can_commit(context)
            && self.is_majority(|voter| self.health_of(voter, context).is_running());
        let unwell = are_followers_unwell.then(|| self.why_no_commit(context));
        let Context { peers, out, clocks, .. } = context;
        self.calls.expire(clocks.now, peers, silent, out, |kind| {
            let reason = match kind {
                _ if has_leader && is_disk_full => {
                    "the call timed out because this host's disk is full"
                }
                _ if has_leader && is_machine_late => {
                    "the call timed out because earlier commands are still waiting for this \
                     member's state machine"
                }
                _ if let Some(reason) = &unwell => reason,
                ErrorKind::NotAccepted if let Some(reason) = &awaits_hosts => reason,
                ErrorKind::OutcomeUnknown => {
                    "the call's outcome was not confirmed before the timeout"
                }
                _ if has_leader => "the leader did not respond before the timeout",
                _ if is_quorum_lost => {
                    // raft-cli/src/wording.rs matches the beginning of this message.
                    "no leader: too many voters run without their data. Start them on their \
                     folders, or else stop all hosts and call recover_lost_quorum"
                }
                _ if has_disagreement => {
                    &format!("no leader: the members disagree about a skipped command. {CURE}")
                }
                _ if has_no_log => ACCEPTED,
                _ => "no leader",
            };
            peers.timeout_error(kind, reason, silent.to_vec())
        });
    }
}
