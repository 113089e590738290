//! Calls that wait for a condition of the group, and the timeouts of all calls.

use raftcore::Index;

use super::Running;
use crate::engine::commands::{Until, Wait};
use crate::engine::context::Context;
use crate::engine::formats::Version;
use crate::engine::ids::{MemberId, Route};
use crate::engine::rules::invitations::cure_for_lost;
use crate::engine::state::applied::Applied;
use crate::engine::state::members::Member;
use crate::types::error::{Error, ErrorKind};

fn number(number: u64) -> Result<Vec<u8>, Error> {
    Ok(number.to_le_bytes().to_vec())
}

impl Running {
    /// Starts a call that waits for a condition of the group.
    ///
    /// # Errors
    /// Fails at once if the group's current members rule out the awaited condition, `wait.until`.
    /// For example, the call waits for another member to lead, but this member is the only voter.
    pub(crate) fn wait(&mut self, wait: Wait, context: &mut Context) -> Result<(), Error> {
        if let Until::Leads(host) = wait.until {
            let refuse =
                |reason| Error::new(ErrorKind::NotAccepted, format!("host {host} {reason}"));
            let member = self
                .applied
                .state
                .members
                .staying(host)
                .ok_or_else(|| refuse("is not a member"))?;
            if member.never_votes {
                return Err(refuse("is a learner: call add_member to make it a voter"));
            }
            if !member.votes_in(&self.applied.configuration) {
                return Err(refuse("does not vote yet"));
            }
        }
        let voters = self.applied.configuration.voters().len();
        let others = self.voters().filter(|voter| voter.id != self.own).count();
        let refusal = match wait.until {
            Until::AnotherLeads if others == 0 && voters > 0 => {
                Some("this member is the only voter")
            }
            Until::OthersHave(..) if others <= voters / 2 && voters > 0 => {
                Some("the other voters are too few to be a majority: add another voter first")
            }
            _ => None,
        };
        if let Some(reason) = refusal {
            return Err(Error::new(ErrorKind::NotAccepted, reason));
        }
        match wait.until {
            Until::Saved(index) if index > self.snapshots.last() => self.snapshots.request(),
            Until::Saved(_) => {
                self.check_snapshot(context);
                // A stored snapshot already covers the index. But if that snapshot was taken
                // automatically, its record in the log may not be durable yet, so request a sync.
                context.disk.request_sync();
            }
            _ => {}
        }
        self.calls.waits.push(wait);
        // Check whether the new call can complete right away. That check scans all waiting calls,
        // and many `watch_leadership` calls may be waiting. A new watch cannot complete yet if its
        // caller already knows the current leadership state. So skip the scan in that case.
        if wait.until != Until::LeadershipChanges(self.watched_term()) {
            self.pursue_waits(context);
        }
        Ok(())
    }

    /// The highest commit index that this member knows of, and its applied index.
    pub(crate) fn indexes(&self) -> (Index, Index) {
        let commit =
            self.node.hard_state().commit.max(self.health.leader_commit.unwrap_or_default());
        (commit, self.applied.position.index)
    }

    /// Completes the waiting calls whose condition is met, and sends the requests that the
    /// remaining calls depend on. A call may need a leadership transfer, or the other voters'
    /// applied indexes.
    fn pursue_waits(&mut self, context: &mut Context) {
        self.finish_waits(context);
        self.ask_for_transfer(context);
        if self.calls.waits.iter().any(|wait| matches!(wait.until, Until::OthersHave(..))) {
            let others = self.voters().filter(|voter| voter.id != self.own);
            others.for_each(|voter| self.ask_for_confirmation(voter, context));
        }
    }

    /// Repeats the latest request for a leadership transfer on each tick. One request is not
    /// enough: the leader may not be known yet, and it aborts a transfer after an election timeout.
    fn ask_for_transfer(&mut self, context: &Context) {
        let latest = self.calls.waits.iter().rev().find_map(|wait| match wait.until {
            Until::Leads(host) => self.applied.state.members.staying(host).map(|member| member.id),
            _ => None,
        });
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
        let lost = self.applied.state.members.iter().filter(|member| self.is_lost(member, context));
        let lost: Vec<MemberId> = lost.map(|member| member.id).collect();
        let (leader, applied) = (self.leader().map(|leader| leader.host), &self.applied);
        let members = &applied.state.members;
        let votes = |member: &Member| {
            let is_settled = member.is_settled_voter || applied.state.version < Version::TWO;
            is_settled
                && member.votes_in(&applied.configuration)
                && !member.may_be_replaced
                && !lost.contains(&member.id)
        };
        let leading_term = self.watched_term();
        let have_others = |awaited| self.is_majority(|it| self.has_confirmed(it, awaited, context));
        let answer = |until| match until {
            Until::Restored => None,
            Until::AnotherLeads => (leader.is_some() && !self.is_leader()).then(|| Ok(Vec::new())),
            Until::LeadershipChanges(known) => {
                (known != leading_term).then(|| number(leading_term))
            }
            Until::OthersHave(index, since) => have_others((index, since)).then(|| Ok(Vec::new())),
            Until::Saved(index) => (self.snapshots.has_intact(index) && !context.disk.needs_sync())
                .then(|| number(self.snapshots.last_command.unwrap_or(applied.state.commands))),
            Until::Leads(host) => (leader == Some(host)).then(|| Ok(Vec::new())),
            Until::Votes(host) => members.staying(host).is_some_and(votes).then(|| Ok(Vec::new())),
            Until::Removed(id) => match members.get(id) {
                None => Some(number(id.0)),
                Some(member) if member.leaving.is_some() => None,
                // The member still exists and is not leaving, so the leader has refused to remove
                // it. The leader's reason is in a log entry. This host cannot report that reason,
                // because it caught up from a snapshot and never saw the entry.
                Some(_) => {
                    Some(Err(Error::rejected(b"the leader has refused the removal".to_vec())))
                }
            },
        };
        let answers: Vec<_> = self.calls.waits.iter().map(|wait| answer(wait.until)).collect();
        let mut answers = answers.into_iter();
        self.calls.finish_waits(&mut context.out, |_| answers.next().flatten());
    }

    /// Whether so many voters have lost their data folders that the remaining voters are not a
    /// majority.
    fn is_quorum_lost(&self, context: &Context) -> bool {
        let Applied { state, configuration, .. } = &self.applied;
        let voters = state.members.iter().filter(|member| member.votes_in(configuration));
        let lost = voters.filter(|member| self.is_lost(member, context)).count();
        lost > 0 && 2 * lost >= configuration.voters().len()
    }

    /// Fails each timed-out call that waits for a member to become a voter, if that member has lost
    /// its data. The call gets an error that names the cause and the remedy, in place of the
    /// generic timeout error.
    fn expire_waits_for_lost(&mut self, context: &mut Context) {
        let members = &self.applied.state.members;
        for place in (0..self.calls.waits.len()).rev() {
            let Wait { caller, deadline, until: Until::Votes(host) } = self.calls.waits[place]
            else {
                continue;
            };
            let is_lost =
                |member: &Member| self.is_lost(member, context) && !member.may_be_replaced;
            if deadline <= context.now() && members.staying(host).is_some_and(is_lost) {
                let reason = format!(
                    "host {host} is running, but no longer has the group's data: {}",
                    cure_for_lost(self.applied.state.version)
                );
                context.out.answer(caller, Err(Error::new(ErrorKind::OutcomeUnknown, reason)));
                self.calls.waits.remove(place);
            }
        }
    }

    /// Stops counting timed-out commands as in flight for flow control. A timed-out command is
    /// still counted as long as its entry may be in the log, waiting to be committed or applied.
    fn forget_late_commands(&mut self, context: &Context) {
        if self.applied.position.index >= self.node.last_position().index {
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

    /// Completes the calls whose condition is met, and fails those whose deadline has passed.
    pub(super) fn tick_calls(&mut self, context: &mut Context) {
        self.pursue_waits(context);
        self.forget_late_commands(context);
        self.calls.proposals.refuse_excess(context.now(), &mut context.out);
        if self.calls.is_empty() {
            return;
        }
        let since = context.now().saturating_sub(context.election_timeout());
        let is_silent = |route: &Route| {
            context.peers.directory.link(*route).is_none_or(|link| link.last_heard < since)
        };
        let silent: Vec<u64> = self
            .others()
            .map(|(route, _)| route)
            .filter(is_silent)
            .map(|route| route.host.0)
            .collect();
        self.expire_waits_for_lost(context);
        let (has_leader, is_quorum_lost) = (self.leader().is_some(), self.is_quorum_lost(context));
        let has_disagreement = self.has_disagreement();
        let is_disk_full = context.disk.is_space_short;
        let is_machine_late = self.backlog.is_late;
        let are_followers_unwell = self.is_leader()
            && !self.can_commit(context)
            && self.is_majority(|voter| self.health_of(voter, context).is_running());
        let Context { peers, out, clocks, .. } = context;
        self.calls.expire(clocks.now, peers, out, |kind| {
            let reason = match kind {
                _ if has_leader && is_disk_full => {
                    "the call timed out because this host's disk is full"
                }
                _ if has_leader && is_machine_late => {
                    "the call timed out because earlier commands are still waiting for this \
                     member's state machine"
                }
                _ if are_followers_unwell => {
                    "the call timed out: too few voters accept entries, because their state \
                     machines are too slow or their disks are full. See each member's `health` \
                     in the leader's status"
                }
                ErrorKind::OutcomeUnknown => {
                    "the call's outcome was not confirmed before the timeout"
                }
                _ if has_leader => "the leader did not respond before the timeout",
                _ if is_quorum_lost => {
                    "no leader: too many voters run without their data. Start them on their \
                     folders, or else stop all hosts and call recover_lost_quorum"
                }
                _ if has_disagreement => {
                    "no leader: the members disagree about a skipped command. Empty the folders of \
                     the minority, and add them again"
                }
                _ => "no leader",
            };
            peers.timeout_error(kind, reason, silent.clone())
        });
    }
}
