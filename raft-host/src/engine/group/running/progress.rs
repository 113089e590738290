//! How far the members have applied. It decides whether this member is ready, whether it may stop,
//! whether a leader's state machine hangs, and whether another member can take over.

use std::time::Duration;

use raftcore::Index;

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::state::members::Member;

/// How long committed entries wait for a leader's state machine before it hands over, in election
/// timeouts.
const STUCK_ELECTION_TIMEOUTS: u32 = 3;

/// What another member has applied, as it said after this host asked.
pub(super) struct Report {
    member: MemberId,
    asked: Duration,
    applied: Index,
}

/// Committed entries wait for the leader's state machine.
pub(super) struct Stuck {
    applied: Index,
    since: Duration,
    /// Since when another voter is known to have applied them.
    overtaken: Option<Duration>,
}

/// Whether this member keeps up with the leader.
#[derive(Default)]
pub(super) struct Readiness {
    /// The highest commit index that the leader has named. The node's may be lower.
    pub(super) leader_commit: Index,
    /// What was committed at an earlier tick, and when that was.
    target: Option<(Index, Duration)>,
    is_target_overdue: bool,
    pub(super) is_caught_up: bool,
}

impl Running {
    pub(super) fn tick_readiness(&mut self, context: &Context) {
        let (applied, now) = (self.applied.position, context.now());
        let is_following = self.leader().is_some() && !self.work.is_restoring;
        let is_current = applied.term.0 == self.term();
        let latest = self.readiness.leader_commit.max(self.node.hard_state().commit);
        let readiness = &mut self.readiness;
        match readiness.target {
            _ if !is_following => *readiness = Readiness::default(),
            Some((target, since)) if applied.index < target || !is_current => {
                readiness.is_target_overdue = now > since + context.election_timeout();
                readiness.is_caught_up &= !readiness.is_target_overdue;
            }
            target => {
                // The first tick may have seen only heartbeats, which name no more than is here.
                readiness.is_caught_up =
                    target.is_some() && (!readiness.is_target_overdue || applied.index >= latest);
                (readiness.target, readiness.is_target_overdue) = (Some((latest, now)), false);
            }
        }
    }

    /// Asks the other voters how far they have applied.
    pub(super) fn ask_for_reports(&self, context: &mut Context) {
        let query = GroupFrame::AppliedQuery { asked: context.now().as_nanos() as u64 };
        for voter in self.voters().filter(|voter| voter.id != self.own) {
            context.peers.send_to_group(self.route_of(voter), self.tag, query.clone());
        }
    }

    /// A member that is about to end, or is not caught up with a leader, does not answer.
    pub(super) fn on_applied_query(&self, sender: Endpoint, asked: u64, context: &mut Context) {
        if !self.is_closing && !context.is_closing && self.readiness.is_caught_up {
            let index = self.applied.position.index.0;
            context.peers.send_to_group(sender, self.tag, GroupFrame::Applied { asked, index });
        }
    }

    pub(super) fn on_report(&mut self, sender: Endpoint, asked: u64, index: u64) {
        let Some(member) = self.member_at(sender) else { return };
        let members = &self.applied.state.members;
        self.reports.retain(|old| old.member != member && members.get(old.member).is_some());
        self.reports.push(Report {
            member,
            asked: Duration::from_nanos(asked),
            applied: Index(index),
        });
    }

    /// Whether another member has said, after this moment, that it has applied this entry. A host
    /// of version 1 cannot say so, but falls silent when its state machine hangs.
    pub(super) fn has_applied(
        &self,
        member: &Member,
        (index, since): (Index, Duration),
        context: &Context,
    ) -> bool {
        let (route, directory) = (self.route_of(member), &context.peers.directory);
        let is_version_one = directory.link(route).is_some_and(|link| link.version < Version::TWO);
        let says_so =
            |it: &Report| it.member == member.id && it.asked >= since && it.applied >= index;
        member.id != self.own
            && directory.is_live(route)
            && (is_version_one || self.reports.iter().any(says_so))
    }

    /// Hands over if the state machine hangs here, but not elsewhere. A command that is slow on
    /// all members ends at about the same time on all, so another voter must be well ahead.
    pub(super) fn check_stuck(&mut self, context: &mut Context) {
        let (applied, now) = (self.applied.position.index, context.now());
        let is_waiting = !self.may_apply() && self.node.hard_state().commit > applied;
        let Some(leadership) = &mut self.leadership else { return };
        let earlier = leadership.stuck.take().filter(|stuck| stuck.applied == applied);
        if !is_waiting {
            return;
        }
        let mut stuck = earlier.unwrap_or(Stuck { applied, since: now, overtaken: None });
        let timeout = context.election_timeout();
        if now >= stuck.since + timeout {
            self.ask_for_reports(context);
            let awaited = (self.work.applying.unwrap_or(applied.next()), now - timeout);
            let ahead = self.voters().filter(|voter| self.has_applied(voter, awaited, context));
            let ahead: Vec<MemberId> = ahead.map(|voter| voter.id).collect();
            stuck.overtaken = ahead.first().map(|_| stuck.overtaken.unwrap_or(now));
            let is_far_ahead = |at: Duration| now - at >= timeout.max((at - stuck.since) / 2);
            if now >= stuck.since + timeout * STUCK_ELECTION_TIMEOUTS
                && stuck.overtaken.is_some_and(is_far_ahead)
            {
                self.hand_over_among(|member| ahead.contains(&member), context);
            }
        }
        if let Some(leadership) = &mut self.leadership {
            leadership.stuck = Some(stuck);
        }
    }

    /// On the leader: the hosts of the voters that took part when it last had work.
    pub(crate) fn successors(&self, context: &Context) -> impl Iterator<Item = &Member> {
        let since = self.rest.since.saturating_sub(context.election_timeout());
        let has_answered = move |voter: &&Member| self.last_response(voter.id) >= Some(since);
        self.voters().filter(|voter| voter.leaving.is_none()).filter(has_answered)
    }

    /// On the leader: hands over to this voter within the next election timeout, if it is current.
    pub(crate) fn offer_leadership(&mut self, member: MemberId, context: &Context) {
        let commit = self.node.hard_state().commit;
        if let Some(leadership) = &mut self.leadership {
            leadership.offer = Some((member, commit, context.now()));
            self.wake(context);
        }
    }

    pub(super) fn tick_offer(&mut self, context: &mut Context) {
        let Some(leadership) = &mut self.leadership else { return };
        leadership.offer.take_if(|(.., since)| context.now() > *since + context.election_timeout());
        let Some((offered, commit, since)) = leadership.offer else { return };
        let member = self.applied.state.members.get(offered);
        if member.is_some_and(|member| self.has_applied(member, (commit, since), context)) {
            self.hand_over_among(|member| member == offered, context);
        } else {
            self.ask_for_reports(context);
        }
    }
}
