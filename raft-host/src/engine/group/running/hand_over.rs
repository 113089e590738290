//! Whether the leader hands over, and to whom. `successor` decides for every reason.
//!
//! Hand-overs that do not help must not repeat quickly. So each one for slowness, or for a failed
//! leader-only task, doubles the wait before the next. The members tell each other about those for
//! slowness, so that the next leader waits longer too.

use std::cmp::Reverse;
use std::time::Duration;

use raftcore::progress::State as ProgressState;
use raftcore::{Index, Node, PeerStatus};

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{MemberId, mix};
use crate::engine::rules::waits::Until;
use crate::engine::state::members::Member;
use crate::types::status::Health;

/// The longest wait before a hand-over, in election timeouts.
const MAX_WAIT: u32 = 30;
/// After this many election timeouts without another one, a hand-over for slowness has helped.
const FORGET_SLOWNESS: u32 = 60;
/// The same for a failed task. It is longer, because each member counts only its own failures.
const FORGET_FAILURE: u32 = 300;
/// How long a planned hand-over waits for a voter to be fit for it, in election timeouts.
const PATIENCE: u32 = 2;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The application has asked for it, closes the group, or removes this member.
    Requested,
    /// This member is unhealthy, or reaches too few voters that accept entries.
    Unwell,
    /// The application's leader-only task has stopped. It starts again only in a new term.
    Resigned,
    /// This member's host leads more groups than the host of the given member.
    Balance(MemberId),
    /// This member's host is not in the option `preferred_leaders`, but that of another voter is.
    Return,
}

/// The leader's state. It is dropped when the term ends.
#[derive(Default)]
pub(super) struct HandOver {
    /// The earliest time for the next leadership transfer. A transfer blocks commands for up to an
    /// election timeout, so a gap between transfers is needed to let commands through.
    not_before: Duration,
    /// Since when another voter would have been the better leader.
    outdone_since: Option<Duration>,
    plan: Option<Plan>,
}

/// A hand-over from the time `due` on, to a voter that has applied the entry `commit`.
#[derive(Clone, Copy)]
struct Plan {
    reason: Reason,
    due: Duration,
    commit: Index,
}

/// Counts the recent hand-overs. It outlasts the term.
#[derive(Default)]
pub(super) struct Backoff {
    count: u64,
    until: Duration,
}

impl Backoff {
    fn count(&self, context: &Context) -> u64 {
        if context.now() < self.until { self.count } else { 0 }
    }

    fn new(count: u64, timeouts: u32, context: &Context) -> Self {
        Self { count: count.min(8), until: context.after_timeouts(timeouts) }
    }
}

/// The wait after `count` hand-overs: 0, 1, 2, 4 and so on election timeouts.
fn wait_after(count: u64, context: &Context) -> Duration {
    context.election_timeout() * MAX_WAIT.min((1 << count) / 2)
}

impl Running {
    /// Whether this member must transfer leadership to any other member. That is the case if the
    /// group or the host is closing, or if the application has requested such a transfer.
    pub(super) fn must_hand_over(&self, context: &Context) -> bool {
        self.is_closing
            || context.is_closing
            || self.calls.waits.any(|until| *until == Until::AnotherLeads)
    }

    /// Whether a leadership transfer is wanted. While this is true, the group must keep ticking
    /// even if it is idle, because a transfer needs recent responses from the voters.
    pub(super) fn is_handing_over(&self, context: &Context) -> bool {
        let is_planned = |it: &HandOver| it.plan.is_some() || it.outdone_since.is_some();
        self.must_hand_over(context)
            || self.calls.waits.any(|until| matches!(until, Until::Leads(_)))
            || self.leadership.as_ref().is_some_and(|leadership| is_planned(&leadership.hand_over))
    }

    fn planned(&self) -> Option<Plan> {
        self.leadership.as_ref()?.hand_over.plan
    }

    fn plan_hand_over(&mut self, reason: Reason, due: Duration, context: &Context) {
        let commit = self.commit();
        if let Some(leadership) = &mut self.leadership {
            leadership.hand_over.plan = Some(Plan { reason, due, commit });
            self.wake(context);
        }
    }

    /// Plans a hand-over that balances the hosts, or a return. It would undo those for slowness, so
    /// it is left out once they have repeated.
    pub(crate) fn offer_leadership(&mut self, reason: Reason, context: &Context) {
        if self.slowness.count(context) < 2 && self.watched_term() > 0 {
            self.plan_hand_over(reason, context.now(), context);
        }
    }

    /// Whether this member leads, may begin a return, and has a voter and a majority to elect it.
    pub(crate) fn may_return(&self, context: &Context) -> bool {
        self.leadership.as_ref().is_some_and(|it| self.returns.may_begin(it.since, context))
            && self.successors(context).any(|voter| self.may_return_to(voter, context))
            && self.can_commit(context)
    }

    /// Whether a voter is preferred, and reaches as many voters as this leader. With fewer, a
    /// return would cut off a voter that has service now.
    fn may_return_to(&self, voter: &Member, context: &Context) -> bool {
        let own = self.observe_self(context).health_report.live_voters as usize;
        context.prefers(voter.host)
            && self.may_win(voter, context)
            && self.reaches(voter, own, context)
    }

    /// Whether a voter reaches enough voters to win its election.
    fn may_win(&self, voter: &Member, context: &Context) -> bool {
        self.reaches(voter, self.voters().count() / 2 + 1, context)
    }

    /// Whether a voter reaches `count` voters, including itself.
    fn reaches(&self, voter: &Member, count: usize, context: &Context) -> bool {
        self.observe(voter, context).health_report.live_voters as usize >= count
    }

    /// Plans the end of `term`, if this member still leads in it.
    pub(crate) fn resign(&mut self, term: u64, context: &mut Context) {
        if term > 0 && term == self.watched_term() {
            let count = self.failures.count(context);
            self.failures = Backoff::new(count + 1, FORGET_FAILURE, context);
            self.plan_hand_over(
                Reason::Resigned,
                context.now() + wait_after(count, context),
                context,
            );
            self.finish_waits(context);
        }
    }

    /// The term that `watch_leadership` returns: zero unless this member leads, serves and has not
    /// resigned.
    pub(super) fn watched_term(&self) -> u64 {
        let has_resigned = self.planned().is_some_and(|plan| plan.reason == Reason::Resigned);
        if has_resigned || self.awaits_hosts { 0 } else { self.leading_term() }
    }

    pub(super) fn tick_hand_over(&mut self, context: &mut Context) -> Result<(), Failure> {
        self.hand_over_if_outdone(context);
        let Some(plan) = self.planned().filter(|it| it.due <= context.now()) else { return Ok(()) };
        let is_hopeless = context.now() > plan.due + context.election_timeout() * PATIENCE
            || self.successor(Reason::Requested, context).is_none();
        if !is_hopeless {
            if self.hand_over(plan.reason, context) && plan.reason == Reason::Return {
                // If the transfer fails, the host's next round checks the limit again.
                self.drop_plan();
                if let Some(warning) = self.returns.on_begun(context) {
                    self.warn(context, warning);
                }
            }
        } else if plan.reason == Reason::Resigned && self.is_leader() {
            self.renew_term(context)?;
        } else {
            self.drop_plan();
        }
        Ok(())
    }

    /// Steps down, and campaigns at once.
    pub(super) fn renew_term(&mut self, context: &mut Context) -> Result<(), Failure> {
        // Allow blocking disk reads: a candidate reads its unapplied entries, which may be only on
        // disk.
        self.node.storage().may_wait.set(true);
        self.try_campaign(Node::renew_term, context)
    }

    fn drop_plan(&mut self) {
        if let Some(leadership) = &mut self.leadership {
            leadership.hand_over.plan = None;
        }
    }

    /// Hands over once another voter has been the better leader for two election timeouts, and for
    /// longer after hand-overs for slowness. The wait lets a fault pass, such as a slow command
    /// that one member finishes a little earlier.
    fn hand_over_if_outdone(&mut self, context: &mut Context) {
        let now = context.now();
        let is_outdone = self.is_leader() && self.successor(Reason::Unwell, context).is_some();
        let Some(state) = self.leadership.as_mut().map(|it| &mut it.hand_over) else { return };
        if self.node.basic_status().transferring_to.is_some() {
            state.not_before = context.after_timeouts(1);
        }
        state.outdone_since = is_outdone.then(|| state.outdone_since.unwrap_or(now));
        let Some(since) = state.outdone_since else { return };
        let (cause, is_slow) = match self.own_health(context) {
            Health::DiskFull => ("its disk is full", false),
            Health::Healthy => ("it reaches too few voters that accept entries", false),
            Health::SlowDisk => ("its disk is slow", true),
            _ => ("its state machine is behind in applying committed entries", true),
        };
        let count = self.slowness.count(context);
        let is_due = now >= since + wait_after(if is_slow { count + 2 } else { 2 }, context);
        if is_due && self.hand_over(Reason::Unwell, context) {
            self.warn(context, format!("this member hands over leadership, because {cause}"));
            if is_slow {
                self.on_slow_leader(count + 1, context);
                self.send_to_others(&GroupFrame::SlowLeader { count: count + 1 }, context);
            }
        }
    }

    pub(super) fn on_slow_leader(&mut self, count: u64, context: &Context) {
        self.slowness = Backoff::new(count, FORGET_SLOWNESS, context);
    }

    /// Starts a transfer if there is a successor that can take over now. Returns whether it has.
    pub(super) fn hand_over(&mut self, reason: Reason, context: &Context) -> bool {
        // A new leader has no health reports yet. So it chooses a voter that seems to lag only
        // after they have had an election timeout to arrive.
        let timeout = context.election_timeout();
        let has_reports = self.leadership.as_ref().is_some_and(|it| it.clock >= timeout);
        let successor = self.successor(reason, context).filter(|(health, id)| {
            (health.is_ready() || has_reports) && self.may_transfer_to(*id, context)
        });
        self.node.basic_status().transferring_to.is_none()
            && successor
                .and_then(|(_, id)| id.node())
                .is_some_and(|id| self.node.transfer_leader(id).is_ok())
    }

    /// The voter that should lead instead of this member, if there is one, with its health.
    fn successor(&self, reason: Reason, context: &Context) -> Option<(Health, MemberId)> {
        let timeout = context.election_timeout();
        let own = self.observe_self(context);
        let is_healthy = own.health(timeout) == Health::Healthy;
        if reason == Reason::Unwell {
            let may_help =
                if is_healthy { !self.can_commit(context) } else { self.has_space(context) };
            may_help.then_some(())?;
        }
        if matches!(reason, Reason::Balance(_) | Reason::Return) && self.is_transferring(context) {
            return None;
        }
        let commit = self.planned().map_or(Index::ZERO, |plan| plan.commit);
        let ranked = self.voters().filter(|voter| voter.id != self.own).filter_map(|voter| {
            let seen = self.observe(voter, context);
            let health = seen.health(timeout);
            let is_fit = health == Health::Healthy && voter.leaving.is_none();
            let is_eligible = match reason {
                Reason::Requested => health.is_running(),
                Reason::Unwell if is_healthy => {
                    is_fit && seen.health_report.live_voters > own.health_report.live_voters
                }
                // Even a voter that is being removed will do. An unhealthy leader may be unable to
                // complete or refuse the removal, and the group would stay stuck.
                Reason::Unwell => seen.is_better_than(&own, timeout),
                Reason::Balance(member) if member != voter.id => false,
                Reason::Return if !self.may_return_to(voter, context) => false,
                _ => is_fit && seen.health_report.applied >= commit,
            };
            // A failing task goes round the voters. Each group breaks other ties differently.
            let turn = (reason == Reason::Resigned).then(|| voter.id.0.wrapping_sub(self.own.0));
            let may_win = self.may_win(voter, context);
            let is_preferred = may_win && context.prefers(voter.host);
            let rank = (
                voter.leaving.is_none(),
                // A voter that cannot win only deposes this leader, however healthy it is.
                may_win,
                Reverse((health, turn)),
                // A hand-over waits for a preferred voter only if that is healthy.
                is_preferred && is_fit,
                is_eligible && self.may_transfer_to(voter.id, context),
                is_preferred,
                seen.health_report.applied,
                mix(self.tag.group.0 ^ mix(voter.id.0)),
            );
            is_eligible.then_some((rank, (health, voter.id)))
        });
        ranked.max().map(|(_, successor)| successor)
    }

    /// Whether a majority of the voters may have the disk space that a successor needs to commit.
    ///
    /// A voter that looks down from here may be reachable from the successor. But if it really is
    /// down, the successor needs this member's vote. So it counts only if that vote can be stored.
    fn has_space(&self, context: &Context) -> bool {
        let can_vote = context.disk.folder.allocated_bytes() > 0;
        let may_store = |health: Health| health.can_store() || health == Health::Down && can_vote;
        self.is_majority(|voter| may_store(self.health_of(voter, context)))
    }

    /// On the leader: the other healthy voters that can win, and whose removal is not pending.
    /// There are none during a snapshot transfer, which the next leader would begin again.
    pub(crate) fn successors(&self, context: &Context) -> impl Iterator<Item = &Member> {
        let is_transferring = self.is_transferring(context);
        self.voters().filter(move |voter| {
            !is_transferring
                && voter.id != self.own
                && voter.leaving.is_none()
                && self.health_of(voter, context) == Health::Healthy
                && self.may_win(voter, context)
        })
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
