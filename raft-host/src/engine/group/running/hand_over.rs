//! Hands over leadership: at the application's request, because this member is unhealthy, or to
//! balance leaders across hosts.

use std::cmp::Reverse;
use std::time::Duration;

use raftcore::progress::State as ProgressState;
use raftcore::{Index, PeerStatus};

use super::Running;
use super::health::reports_health;
use crate::engine::context::Context;
use crate::engine::ids::{MemberId, mix};
use crate::engine::rules::replies::Confirmation;
use crate::engine::rules::waits::Until;
use crate::engine::state::members::Member;
use crate::types::status::Health;

/// How long a leader must be unhealthy before it transfers leadership, in election timeouts. The
/// leader waits because the fault may be transient.
const UNWELL_ELECTION_TIMEOUTS: u32 = 2;
/// An unhealthy leader transfers leadership only after another voter has been healthier for some
/// time. That time varies, and this is its upper limit, in election timeouts.
const MAX_BETTER_ELECTION_TIMEOUTS: u32 = 5;

#[derive(Default)]
pub(super) struct HandOver {
    /// The earliest time for the next leadership transfer. A transfer blocks commands for up to an
    /// election timeout, so a gap between transfers is needed to let commands through.
    not_before: Duration,
    /// `unwell_since` is the time when this leader became unhealthy. `better_since` is the time
    /// since which another voter has been healthier than this leader.
    unwell_since: Option<Duration>,
    better_since: Option<Duration>,
    /// A leadership transfer that was requested with `offer_leadership` and is still pending. Holds
    /// the target voter, the log index that it must apply before the transfer, and the time at
    /// which the request expires.
    offer: Option<(MemberId, Index, Duration)>,
}

impl Running {
    /// Whether this member must transfer leadership to any other member. That is the case if the
    /// group or the host is closing, or if the application has requested such a transfer.
    pub(super) fn must_hand_over(&self, context: &Context) -> bool {
        self.is_closing
            || context.is_closing
            || self.calls.waits.any(|until| until == Until::AnotherLeads)
    }

    /// Whether a leadership transfer is wanted. While this is true, the group must keep ticking
    /// even if it is idle, because a transfer needs recent responses from the voters.
    pub(super) fn is_handing_over(&self, context: &Context) -> bool {
        let is_planned = |it: &HandOver| it.offer.is_some() || it.better_since.is_some();
        self.must_hand_over(context)
            || self.has_resigned()
            || self.calls.waits.any(|until| matches!(until, Until::Leads(_)))
            || self.leadership.as_ref().is_some_and(|leadership| is_planned(&leadership.hand_over))
    }

    pub(super) fn tick_hand_over(&mut self, context: &mut Context) {
        let Some(leadership) = &mut self.leadership else { return };
        if self.node.basic_status().transferring_to.is_some() {
            leadership.hand_over.not_before = context.after_timeouts(1);
        }
        leadership.hand_over.offer.take_if(|(.., until)| context.now() > *until);
        if let Some((offered, commit, _)) = leadership.hand_over.offer {
            let offered = self.successors(context).filter(|voter| voter.id == offered).collect();
            let recipient = self.having_applied(offered, commit, context);
            self.hand_over_among(|member| recipient.contains(&member), context);
        }
        self.hand_over_if_unwell(context);
    }

    /// Transfers leadership if this leader stays unhealthy while another voter is healthier. A slow
    /// command can make all members unhealthy, and one of them may finish it slightly earlier. A
    /// transfer to that member would be useless. So the transfer starts only if some voter has been
    /// healthier for a substantial part of the time that the leader has been unhealthy.
    fn hand_over_if_unwell(&mut self, context: &mut Context) {
        let now = context.now();
        let timeout = context.election_timeout();
        let health = self.own_health(context);
        let is_well = health == Health::Healthy && self.can_commit(context);
        let better = match health {
            _ if is_well => Vec::new(),
            Health::Healthy => self.better_connected_voters(context),
            _ => self.better_voters(context),
        };
        let Some(state) = self.leadership.as_mut().map(|it| &mut it.hand_over) else { return };
        state.unwell_since = (!is_well).then(|| state.unwell_since.unwrap_or(now));
        state.better_since = (!better.is_empty()).then(|| state.better_since.unwrap_or(now));
        let (Some(unwell), Some(overtaken)) = (state.unwell_since, state.better_since) else {
            return;
        };
        let lead =
            ((overtaken - unwell) / 2).clamp(timeout, timeout * MAX_BETTER_ELECTION_TIMEOUTS);
        if now >= unwell + timeout * UNWELL_ELECTION_TIMEOUTS && now >= overtaken + lead {
            let cause = match health {
                Health::DiskFull => "its disk is full",
                Health::SlowDisk => "its disk is slow",
                Health::Healthy => "it reaches too few voters that accept entries",
                _ => "its state machine is behind in applying committed entries",
            };
            self.warn(context, format!("this member hands over leadership, because {cause}"));
            self.hand_over_among(|member| better.contains(&member), context);
        }
    }

    /// Whether a majority of voters accepts new entries. A voter with a full disk or too many
    /// unapplied entries stores no new entries, but still responds to heartbeats. If the leader
    /// needs such voters for a majority, it cannot commit, yet Raft alone would never make it step
    /// down.
    pub(super) fn can_commit(&self, context: &Context) -> bool {
        self.is_majority(|voter| {
            let seen = self.observe(voter, context);
            seen.health(context.election_timeout()).can_store() && !seen.health_report.has_backlog
        })
    }

    /// The healthy voters that are connected to more voters than this member is.
    fn better_connected_voters(&self, context: &Context) -> Vec<MemberId> {
        let own = self.observe_self(context).health_report.live_voters;
        let reaches_more =
            |voter: &&Member| self.observe(voter, context).health_report.live_voters > own;
        self.successors(context).filter(reaches_more).map(|voter| voter.id).collect()
    }

    /// The voters that are healthier than this member.
    fn better_voters(&self, context: &mut Context) -> Vec<MemberId> {
        // A transfer helps only if the successor can commit. That needs a majority of voters with
        // free disk space. A voter that looks down from here may be reachable from the successor,
        // so it may count. But if that voter really is down, the successor needs this member's vote
        // to win the election. Voting needs a disk write, and this member's disk may be full. So
        // count a down voter only if this member can still store a vote.
        let can_vote = context.disk.folder.allocated_bytes() > 0;
        let may_store = |health: Health| health.can_store() || health == Health::Down && can_vote;
        if !self.is_majority(|voter| may_store(self.health_of(voter, context))) {
            return Vec::new();
        }
        let own = self.observe_self(context);
        let timeout = context.election_timeout();
        // Consider every voter as a successor, even one that is waiting to be removed. An unhealthy
        // leader may be unable to commit anything. It can then neither complete nor refuse the
        // removal. If that voter is the only healthier one, excluding it would leave the group
        // stuck.
        let is_better =
            |voter: &&Member| self.observe(voter, context).is_better_than(&own, timeout);
        self.having_applied(self.voters().filter(is_better).collect(), Index::ZERO, context)
    }

    /// Returns the ids of the `voters` that have applied the entry at `index`, according to their
    /// health reports. Hosts with a protocol version below 3 send no health reports, and a match
    /// index shows only what is stored, not what is applied. So this function asks each such host
    /// to confirm that it has applied the entry and is keeping up.
    fn having_applied(
        &self,
        voters: Vec<&Member>,
        index: Index,
        context: &mut Context,
    ) -> Vec<MemberId> {
        let lately = context.now().saturating_sub(context.election_timeout());
        let wanted = Confirmation { applied: index, asked: lately };
        let has_applied = |voter: &&Member| {
            if reports_health(self.route_of(voter), context) {
                return self.observe(voter, context).health_report.applied >= index;
            }
            self.ask_for_confirmation(voter, context);
            self.confirmations.confirms(self.route_of(voter), wanted, &context.peers.directory)
        };
        voters.into_iter().filter(has_applied).map(|voter| voter.id).collect()
    }

    /// On the leader: the other healthy voters whose removal is not pending. The host may transfer
    /// leadership to one of them, to balance leaders across hosts.
    pub(crate) fn successors(&self, context: &Context) -> impl Iterator<Item = &Member> {
        self.voters().filter(|voter| {
            voter.id != self.own
                && voter.leaving.is_none()
                && self.health_of(voter, context) == Health::Healthy
        })
    }

    /// On the leader: plans a transfer of leadership to `member`. The transfer starts on a later
    /// tick, once `member` is healthy and has applied everything committed so far. The plan is
    /// dropped if that does not happen within one election timeout.
    pub(crate) fn offer_leadership(&mut self, member: MemberId, context: &Context) {
        if let Some(leadership) = &mut self.leadership {
            let until = context.after_timeouts(1);
            leadership.hand_over.offer = Some((member, self.node.hard_state().commit, until));
            self.wake(context);
        }
    }

    pub(super) fn hand_over(&mut self, context: &Context) {
        self.hand_over_among(|_| true, context);
    }

    /// On the leader: transfers leadership to the healthiest eligible voter, preferably one that is
    /// not being removed. Each group breaks ties between equally healthy voters differently.
    fn hand_over_among(&mut self, is_eligible: impl Fn(MemberId) -> bool, context: &Context) {
        let Some(leadership) = &self.leadership else { return };
        if self.node.basic_status().transferring_to.is_some() {
            return;
        }
        let timeout = context.election_timeout();
        let others = self.voters().filter(|voter| voter.id != self.own && is_eligible(voter.id));
        let ranked = others.filter_map(|voter| {
            let seen = self.observe(voter, context);
            let health = Some(seen.health(timeout)).filter(|health| health.is_running())?;
            let rank = (
                voter.leaving.is_none(),
                Reverse(health),
                self.may_transfer_to(voter.id, context),
                reports_health(self.route_of(voter), context),
                seen.health_report.applied,
                mix(self.tag.group.0 ^ mix(voter.id.0)),
            );
            Some((rank, voter.id))
        });
        let Some(((_, Reverse(health), true, ..), successor)) = ranked.max() else { return };
        // Transfer immediately if health reports show that the successor keeps up with the log.
        // Otherwise transfer only once this member has led for one election timeout. A new leader
        // has no health reports yet, and the delay gives them time to arrive.
        if let Some(successor) = successor.node()
            && (health.is_ready() || leadership.clock >= timeout)
        {
            // If the node rejects the transfer, the caller retries on the next tick.
            let _ = self.node.transfer_leader(successor);
        }
    }

    /// Whether the voter can take over leadership soon. A transfer blocks commands, so it is
    /// started only if this returns true.
    pub(super) fn may_transfer_to(&self, id: MemberId, context: &Context) -> bool {
        let (Some(leadership), Some(member)) = (&self.leadership, self.members().get(id)) else {
            return false;
        };
        let answered = self.contact(id).and_then(|contact| contact.answered);
        let is_replicating = |peer: &PeerStatus| {
            !peer.is_learner && matches!(peer.progress.state(), ProgressState::Replicate(_))
        };
        context.now() >= leadership.hand_over.not_before
            && answered.is_some_and(|at| context.now() < at + context.election_timeout())
            && self.health_of(member, context).is_running()
            && id.progress_in(&self.node.status().progress).is_some_and(is_replicating)
    }
}
