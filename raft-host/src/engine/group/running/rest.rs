//! Lets an idle group rest (quiesce). The group's Raft node gets no ticks, so it sends no
//! heartbeats and starts no election. The pings between hosts replace the heartbeats.
//!
//! The leader decides when an idle group rests (stops ticking), and notifies its followers. Resting
//! is always safe: no read or vote relies on it. For liveness, every follower must wake when it
//! loses its leader:
//!
//! * If the leader's process exits, restarts, or hangs on its disk, the followers' connections to
//!   it close or go silent. Any such change wakes the idle groups that use the connection.
//! * If the leader steps down or its group stops while its host keeps running, the leader sends
//!   `Wake` to its followers. That frame can be lost only if the connection is lost too.
//! * A follower that still ticks but gets no heartbeats sends `Wake` to the leader on each tick. So
//!   it does no harm if the leader's `Rest` frame, which announces that the group is idle, is lost.
//! * A member that has just started may not know the leader. So even an idle leader periodically
//!   sends a heartbeat to each unresponsive member whose host is live.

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
use crate::types::status::Health;

/// After this many idle ticks, a leader rests (stops sending heartbeats). Also used by followers:
/// an awake follower that has received no heartbeat for this many ticks asks the leader for
/// heartbeats.
const QUIET_TICKS: u32 = 3;
/// When the followers of an idle group lose their leader, their election timeouts are set this many
/// ticks apart, to avoid a split vote.
const TICKS_BETWEEN_CANDIDATES: u32 = 4;
/// How often a resting (idle) leader checks whether an absent member has started, in election
/// timeouts. Absent means that the member's host is connected, but the group is not running there.
/// The leader checks by sending a heartbeat.
const PROBE_ELECTION_TIMEOUTS: u32 = 5;

#[derive(Default)]
pub(super) struct Rest {
    pub(super) is_resting: bool,
    /// The meaning depends on the state. While the group is resting (idle, without heartbeats):
    /// when it began to rest. On an awake leader: when it last had work. On an awake follower: when
    /// the leader's last message arrived.
    pub(super) since: Duration,
    /// On a follower: the ticks since the last message from the leader.
    silent_ticks: u32,
    /// The time of a resting (idle) leader's next check for members that have started. The leader
    /// sends a heartbeat to each connected host where the group was not running. See `probe`.
    pub(super) next_probe: Option<Duration>,
}

impl Rest {
    /// Whether a follower has gone so many ticks without a heartbeat that it should request one.
    /// The limit is in ticks rather than elapsed time. On a host with very many groups, ticks and
    /// heartbeats are both late. With a time limit, followers would keep requesting heartbeats that
    /// are merely late, and these requests would keep all groups awake.
    pub(super) const fn has_missed_heartbeats(&self) -> bool {
        self.silent_ticks >= QUIET_TICKS
    }

    /// Whether a follower has had no message from its leader for an election timeout. The Raft
    /// node's own status is not enough to tell: a node that cannot campaign keeps reporting its old
    /// leader. That happens, for example, while it has an unapplied membership change.
    pub(super) const fn has_lost_leader(&self) -> bool {
        self.silent_ticks >= TICKS_PER_ELECTION
    }
}

impl Running {
    /// Wakes the group if it is resting (idle, not ticked). On a leader, also restarts the idle
    /// period after which the group rests.
    pub(super) fn wake(&mut self, context: &Context) {
        if std::mem::take(&mut self.rest.is_resting) {
            self.timers.query_after = context.now() + context.election_timeout();
        } else if !self.is_leader() {
            return;
        }
        self.rest.since = context.now();
    }

    /// Wakes a resting (idle) group for a Raft message, unless the message can be handled without
    /// waking.
    pub(super) fn wake_for(&mut self, from: MemberId, body: &Body, context: &Context) {
        match body {
            // Do not wake the group for a response. It may only be a late reply to a message that
            // the leader sent before the group became idle.
            Body::AppendResponse(_) | Body::HeartbeatResponse { .. } => {}
            // Do not wake an idle follower for another follower's pre-vote: a member that is
            // partitioned from the leader sends pre-votes repeatedly.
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

    /// Handles a `Wake` frame, which asks this member to resume ticking an idle group. A follower
    /// sends it when it has received no heartbeats lately, for example after it has started. A
    /// member also sends it when it stops, or when it stops leading.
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

    /// Decides on each tick of the host whether the group should be resting (idle, not ticked). A
    /// resting group wakes up if one of its connections has changed. A leader with nothing to do
    /// puts its group to rest. Returns true if the group is now resting. The caller then does not
    /// pass the tick on to the Raft node.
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

    /// On a resting (idle) leader: sends heartbeats only to the members that were last seen as not
    /// running, in case they have started since. If such a member is running, it responds with
    /// `Wake`. The members that get no heartbeat keep resting.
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

    /// Called on each tick of a follower that expects heartbeats. An idle leader stops sending
    /// heartbeats, and this follower may have missed the announcement. So after a short silence,
    /// the follower asks the leader to resume them. After two election timeouts of silence, a
    /// learner also forgets the leader. A learner never campaigns, so it would otherwise keep
    /// treating the silent member as its leader.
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

    /// Wakes a resting (idle) leader if a member has reconnected, or if the running voters are no
    /// longer a majority.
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

    /// Wakes a resting (idle) follower if the connection to its leader has changed.
    fn check_leader(&mut self, context: &Context) {
        let directory = &context.peers.directory;
        let is_steady = |leader: Route| {
            directory.is_live(leader) && !directory.has_changed_since(leader.host, self.rest.since)
        };
        if !self.leader().is_some_and(is_steady) {
            self.wake_without_leader(context);
        }
    }

    /// Wakes a resting (idle) follower that has lost its leader. Its election timeout is set from
    /// its rank among the voters, so that the voters campaign at different times. Random timeouts
    /// would be worse: many groups lose their leader at once, and a tenth of them would have a
    /// split vote.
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

    /// Whether the state of `member` allows the leader to rest (stop heartbeats). The member must
    /// have responded since the leader last had work, and must have the whole log. It must also
    /// have applied the whole log, because a resting leader would not notice that the member is
    /// falling behind. A member that is already known to be lagging is exempt from this last
    /// condition.
    fn may_rest_with(&self, member: &Member, status: &Status, context: &Context) -> bool {
        let Some(contact) = self.contact(member.id) else { return member.id == self.own };
        let (health, peer) = (self.health_of(member, context), progress_of(status, member.id));
        health.is_running()
            && contact.answered.is_some_and(|at| at > self.rest.since)
            && peer.is_some_and(|peer| peer.progress.match_index() == status.last_index)
            && (contact.health_report.applied == status.last_index || !health.is_ready())
    }

    /// Whether the leader must keep ticking in order to invite, promote or remove `member`.
    fn needs_step(&self, member: &Member, context: &Context) -> bool {
        let configuration = &self.applied.configuration;
        let has_role =
            member.votes_in(configuration) || member.never_votes && member.is_in(configuration);
        let is_in_place = has_role && member.folder.is_some() && !member.may_be_replaced;
        member.leaving.is_some() || !is_in_place && is_host_live(member.route(), context)
    }
}

/// Whether the host in `route` is connected and responsive. A route can also name a specific data
/// folder, but this check does not require the host to run on that folder.
fn is_host_live(route: Route, context: &Context) -> bool {
    let directory = &context.peers.directory;
    directory.is_live(route) || directory.is_live(Route { folder: None, ..route })
}
