//! Lets an idle group rest (quiesce). Its node gets no ticks, so it sends no heartbeats and starts
//! no election. The pings between hosts replace the heartbeats.
//!
//! The leader decides to rest, and notifies its followers. Resting is always safe: no read or vote
//! relies on it. For liveness, every follower must wake when its leader is gone:
//!
//! * If the leader's process exits, restarts, or hangs on its disk, the connection closes or goes
//!   silent. Every change of a connection wakes the groups that rely on it.
//! * If only the leader's group stops or steps down, it sends `Wake`. That frame is lost only
//!   together with its connection.
//! * An awake follower without heartbeats sends `Wake` on each tick, so a lost `Rest` does no harm.
//! * A member that has just started may not know the leader. So the leader periodically sends a
//!   heartbeat to each unresponsive member whose host is live.

use std::time::Duration;

use raftcore::{Body, Heartbeat, Index, Message, Status, Term};

use super::Running;
use super::lead::progress_of;
use crate::engine::context::{Context, TICKS_PER_ELECTION};
use crate::engine::failure::Failure;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId, Route, mix};
use crate::engine::state::members::Member;
use crate::status::Health;

/// A leader rests after this many idle ticks. A follower asks for heartbeats after as many ticks
/// without one.
const QUIET_TICKS: u32 = 3;
/// The stagger, in ticks, between the election timeouts of followers that lose their leader
/// together.
const TICKS_BETWEEN_CANDIDATES: u32 = 4;
/// The interval of a resting leader's heartbeats to a member that is not running, in election
/// timeouts.
const PROBE_ELECTION_TIMEOUTS: u32 = 5;

#[derive(Default)]
pub(super) struct Rest {
    pub(super) is_resting: bool,
    /// While the group rests (is idle without heartbeats): when the rest began. Otherwise: when the
    /// leader last had work, or when the follower last received a message from the leader.
    pub(super) since: Duration,
    /// On a follower: the ticks since the last message from the leader.
    silent_ticks: u32,
    /// On a resting leader: when it next sends heartbeats to members that are not running.
    pub(super) next_probe: Option<Duration>,
}

impl Rest {
    /// Whether a follower has gone so many ticks without a heartbeat that it should ask for one.
    /// Wall time would mislead: with very many groups, ticks and heartbeats are late, and asking
    /// for heartbeats would keep all groups awake.
    pub(super) const fn has_missed_heartbeats(&self) -> bool {
        self.silent_ticks >= QUIET_TICKS
    }

    /// Whether a follower has had no message from its leader for an election timeout. A node that
    /// cannot campaign, for example before it has applied a membership change, still reports that
    /// leader.
    pub(super) const fn has_lost_leader(&self) -> bool {
        self.silent_ticks >= TICKS_PER_ELECTION
    }
}

impl Running {
    /// Wakes the group. On a leader it also postpones the next rest.
    pub(super) fn wake(&mut self, context: &Context) {
        if std::mem::take(&mut self.rest.is_resting) {
            self.timers.query_after = context.now() + context.election_timeout();
        } else if !self.is_leader() {
            return;
        }
        self.rest.since = context.now();
    }

    /// Wakes the group for a Raft message, unless the message can be handled while resting.
    pub(super) fn wake_for(&mut self, from: MemberId, body: &Body, context: &Context) {
        match body {
            // These may be responses to messages that the leader sent before it rested.
            Body::AppendResponse(_) | Body::HeartbeatResponse { .. } => {}
            // Keep resting: a member that is partitioned from the leader sends pre-votes
            // repeatedly.
            Body::PreVote(_) if !self.is_leader() && !self.is_led_by(from) => {}
            Body::Append(_) | Body::Heartbeat(_) | Body::Snapshot(_) => {
                self.wake(context);
                (self.rest.since, self.rest.silent_ticks) = (context.now(), 0);
            }
            _ => self.wake(context),
        }
    }

    fn is_led_by(&self, member: MemberId) -> bool {
        self.node.soft_state().leader.map(MemberId::from) == Some(member)
    }

    /// Handles `Wake`: another member has started, has stopped, or is missing heartbeats.
    pub(super) fn on_wake(&mut self, sender: Endpoint, context: &Context) {
        match self.member_at(sender) {
            Some(_) if self.is_leader() => self.wake(context),
            Some(member) if self.rest.is_resting && self.is_led_by(member) => {
                self.wake_without_leader(context);
            }
            _ => {}
        }
    }

    /// Tells the other members that this member no longer leads, or has stopped.
    pub(super) fn wake_others(&self, context: &mut Context) {
        self.others()
            .for_each(|(route, _)| context.peers.send_to_group(route, self.tag, GroupFrame::Wake));
    }

    pub(super) fn on_rest(&mut self, sender: Endpoint, term: u64, index: u64, context: &Context) {
        let node = self.node.basic_status();
        let agrees = self.term() == term
            && node.hard_state.commit == Index(index)
            && node.last_index == Index(index);
        let is_from_leader = self.member_at(sender).is_some_and(|member| self.is_led_by(member));
        if agrees && is_from_leader && !self.is_leader() && !self.rest.is_resting {
            self.rest = Rest { is_resting: true, since: context.now(), ..Rest::default() };
        }
    }

    /// Wakes the group after a connection change, or starts resting. Returns whether the group
    /// rests.
    pub(super) fn tick_rest(&mut self, context: &mut Context) -> Result<bool, Failure> {
        match (self.rest.is_resting, self.is_leader()) {
            (true, true) => self.check_followers(context),
            (true, false) => self.check_leader(context),
            (false, true) => self.rest_if_idle(context),
            (false, false) => self.miss_leader(context),
        }
        self.probe(context)?;
        Ok(self.rest.is_resting)
    }

    /// On a resting leader: sends heartbeats to members that were not running, in case they have
    /// started. Such a member then sends `Wake`. The other members keep resting.
    fn probe(&mut self, context: &mut Context) -> Result<(), Failure> {
        let due = self.rest.next_probe.take();
        if !self.rest.is_resting || !self.is_leader() {
            return Ok(());
        }
        let members = self.applied.state.members.iter();
        let absent = members.filter(|member| self.health_of(member, context) == Health::NotRunning);
        let absent: Vec<_> = absent.filter_map(|member| member.id.node()).collect();
        let next = context.now() + context.election_timeout() * PROBE_ELECTION_TIMEOUTS;
        let is_due = due.is_some_and(|at| at <= context.now());
        self.rest.next_probe = absent.first().map(|_| due.filter(|_| !is_due).unwrap_or(next));
        for to in absent.into_iter().filter(|_| is_due) {
            let body =
                Body::Heartbeat(Heartbeat { commit: Index::ZERO, context: Default::default() });
            self.send(
                &Message { to, from: self.node.id(), term: Term(self.term()), body },
                context,
            )?;
        }
        Ok(())
    }

    /// An awake follower asks a quiet leader for heartbeats. A learner never campaigns, so it must
    /// forget a silent leader explicitly.
    fn miss_leader(&mut self, context: &mut Context) {
        self.rest.silent_ticks = self.rest.silent_ticks.saturating_add(1);
        let quiet = context.now().saturating_sub(self.rest.since);
        let is_missing = quiet >= context.tick() * QUIET_TICKS && self.rest.has_missed_heartbeats();
        let Some(leader) = self.leader().filter(|_| is_missing) else { return };
        if context.peers.directory.is_live(leader) {
            context.peers.send_to_group(leader, self.tag, GroupFrame::Wake);
        }
        if quiet >= context.election_timeout() * 2 && self.voters().all(|it| it.id != self.own) {
            // Ignore the error: the node's next tick reports any fault.
            let _ = self.node.forget_leader();
        }
    }

    /// A resting leader wakes when a member reconnects, and when the leader loses its majority.
    fn check_followers(&mut self, context: &Context) {
        let directory = &context.peers.directory;
        let has_returned = |(route, _): (Route, _)| {
            directory.has_changed_since(route.host, self.rest.since) && is_host_live(route, context)
        };
        let is_running = |member: &Member| self.health_of(member, context).is_running();
        if self.others().any(has_returned) || !self.is_majority(is_running) {
            self.wake(context);
        }
    }

    /// A resting follower wakes when the connection to its leader changes.
    fn check_leader(&mut self, context: &Context) {
        let directory = &context.peers.directory;
        let is_steady = |leader: Route| {
            directory.is_live(leader) && !directory.has_changed_since(leader.host, self.rest.since)
        };
        if !self.leader().is_some_and(is_steady) {
            self.wake_without_leader(context);
        }
    }

    /// Restarts the election timer. Many groups lose their leader at once, and with random timeouts
    /// a tenth of them would split their votes. So the voters' timeouts are staggered.
    fn wake_without_leader(&mut self, context: &Context) {
        self.wake(context);
        let link = self.leader().and_then(|leader| context.peers.directory.link(leader));
        if link.is_some_and(|link| link.is_silent) {
            (1..TICKS_PER_ELECTION).for_each(|_| self.node.tick_quiesced());
        }
        let rank = |member: MemberId| mix(self.tag.group.0 ^ mix(member.0));
        let is_earlier = |it: &&Member| !self.is_led_by(it.id) && rank(it.id) < rank(self.own);
        let place = self.voters().filter(is_earlier).count() as u32;
        let ticks = TICKS_PER_ELECTION + 2 + place * TICKS_BETWEEN_CANDIDATES;
        self.node.set_randomized_election_timeout(ticks);
    }

    fn rest_if_idle(&mut self, context: &mut Context) {
        let is_quiet = context.now() >= self.rest.since + context.tick() * QUIET_TICKS;
        let is_free = !self.is_handing_over(context) && !self.calls.needs_leader();
        if !is_quiet || !is_free || self.applied.state.version < Version::TWO {
            return;
        }
        let status = self.node.status();
        let is_idle = status.last_index == self.applied.position.index
            && status.transferring_to.is_none()
            && status.pending_reads == 0
            && !self.node.has_ready();
        let agrees = |member: &Member| self.may_rest_with(member, &status, context);
        let is_done = |member: &Member| {
            !self.needs_step(member, context)
                && (agrees(member) || !self.health_of(member, context).is_running())
        };
        if !is_idle
            || !self.applied.state.members.iter().all(is_done)
            || !self.is_majority(agrees)
            || self.with_situation(&status, context, |situation| situation.next_step()).is_some()
        {
            return;
        }
        let rest = GroupFrame::Rest { term: self.term(), index: status.last_index.0 };
        for (route, _) in self.others() {
            context.peers.send_to_group(route, self.tag, rest.clone());
        }
        self.rest = Rest { is_resting: true, since: context.now(), ..Rest::default() };
        self.forget_agreed_time();
    }

    /// Whether the member has responded since the leader last had work, and has the whole log. It
    /// must also have applied the log, or be known to lag: a resting leader does not measure lag.
    fn may_rest_with(&self, member: &Member, status: &Status, context: &Context) -> bool {
        let Some(contact) = self.contact(member.id) else { return member.id == self.own };
        let (health, peer) = (self.health_of(member, context), progress_of(status, member.id));
        health.is_running()
            && contact.answered.is_some_and(|at| at > self.rest.since)
            && peer.is_some_and(|peer| peer.progress.match_index() == status.last_index)
            && (contact.health_report.applied == status.last_index || !health.is_ready())
    }

    /// Whether the leader must stay awake to invite, promote or remove the member.
    fn needs_step(&self, member: &Member, context: &Context) -> bool {
        let configuration = &self.applied.configuration;
        let has_role =
            member.votes_in(configuration) || member.never_votes && member.is_in(configuration);
        let is_in_place = has_role && member.folder.is_some() && !member.may_be_replaced;
        member.leaving.is_some() || !is_in_place && is_host_live(member.route(), context)
    }
}

/// Whether the host of a route is connected and responsive, whichever folder it runs on.
fn is_host_live(route: Route, context: &Context) -> bool {
    let directory = &context.peers.directory;
    directory.is_live(route) || directory.is_live(Route { folder: None, ..route })
}
