//! Lets an idle group rest (quiesce). The group's Raft node gets no ticks, so it sends no
//! heartbeats and starts no election. The pings between hosts replace the heartbeats.
//!
//! The leader decides when the group rests, and notifies its followers. Resting is always safe: no
//! read or vote relies on it. For liveness, every follower must wake when it loses its leader:
//!
//! * If the leader's process exits, restarts, or hangs on its disk, the followers' connections to
//!   it close or go silent. Any such change wakes the idle groups that use the connection.
//! * If the leader steps down or its group stops while its host keeps running, the leader sends
//!   `Wake` to its followers. That frame can be lost only if the connection is lost too.
//! * A follower that still ticks but gets no heartbeats sends `Wake` to the leader on each tick. So
//!   it does no harm if the leader's `Rest` frame, which announces that the group is idle, is lost.
//! * A member that has just started may not know the leader. So even an idle leader periodically
//!   sends a heartbeat to each unresponsive member whose host is live.
//!
//! A call wakes only a leader. A follower passes the call on, and wakes when the leader replies. If
//! it woke at once, its election timer would ignore how long the leader has been silent.
//!
//! A removed member gets no heartbeats either. So this rule, which knows how long the leader has
//! been silent, also decides when a follower asks whether it was removed.

use std::time::Duration;

use raftcore::{BasicStatus, Body, Index, Membership, NodeId, RoleKind, SoftState, Status};

use super::view::{GroupView, MemberView};
use crate::engine::context::{Context, TICKS_PER_ELECTION};
use crate::engine::formats::FormatVersion;
use crate::engine::ids::{MemberId, Route};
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
pub(crate) struct Rest {
    is_resting: bool,
    /// The meaning depends on the state. While the group is resting (idle, without heartbeats):
    /// when it began to rest. On an awake leader: when it last had work. On an awake follower: when
    /// the leader's last message arrived.
    since: Duration,
    /// On a follower: the ticks since the last message from the leader.
    silent_ticks: u32,
    /// The time of a resting leader's next check for members that have started. See `probe`.
    pub(crate) next_probe: Option<Duration>,
    /// If this member has not heard from a leader by this time, it asks the other members whether
    /// it was removed.
    query_after: Duration,
}

/// What a follower must do about a leader that it does not hear from.
pub(crate) enum Silence {
    /// The follower was resting, and is awake now. It must set its election timeout with
    /// [`election_ticks`].
    PrepareElection,
    /// Ask the leader to resume its heartbeats, in case its `Rest` frame was lost. If `is_long`,
    /// a learner must also forget the leader. A learner never campaigns, so it would otherwise keep
    /// treating the silent member as its leader.
    AskForHeartbeats { leader: Route, is_long: bool },
}

impl Rest {
    pub(crate) const fn is_resting(&self) -> bool {
        self.is_resting
    }

    /// Whether a follower has gone so many ticks without a heartbeat that it should request one.
    /// The limit is in ticks rather than elapsed time. On a host with very many groups, ticks and
    /// heartbeats are both late. With a time limit, followers would keep requesting heartbeats that
    /// are merely late, and these requests would keep all groups awake.
    const fn has_missed_heartbeats(&self) -> bool {
        self.silent_ticks >= QUIET_TICKS
    }

    /// Whether a follower has had no message from its leader for an election timeout. The Raft
    /// node's own status is not enough to tell: a node that cannot campaign keeps reporting its old
    /// leader. That happens, for example, while it has an unapplied membership change.
    pub(crate) const fn has_lost_leader(&self) -> bool {
        self.silent_ticks >= TICKS_PER_ELECTION
    }

    const fn begin(&mut self, context: &Context) {
        self.is_resting = true;
        self.since = context.now();
        self.silent_ticks = 0;
        self.next_probe = None;
    }

    /// Wakes the group if it is resting. On a leader, also restarts the idle period after which the
    /// group rests.
    pub(crate) fn wake(&mut self, is_leader: bool, context: &Context) {
        if std::mem::take(&mut self.is_resting) {
            self.query_after = context.after_timeouts(1);
        } else if !is_leader {
            return;
        }
        self.since = context.now();
    }

    /// Wakes the group for a Raft message, unless the message can be handled without waking.
    pub(crate) fn on_message(
        &mut self,
        from: MemberId,
        body: &Body,
        node: SoftState,
        context: &Context,
    ) {
        let is_leader = node.role == RoleKind::Leader;
        match body {
            // Do not wake the group for a response. It may only be a late reply to a message that
            // the leader sent before the group became idle.
            Body::AppendResponse(_) | Body::HeartbeatResponse { .. } => {}
            // Do not wake an idle follower for another follower's pre-vote: a member that is
            // partitioned from the leader sends pre-votes repeatedly.
            Body::PreVote(_) if !is_leader && !is_led_by(node, from) => {}
            _ if body.is_from_leader() => {
                let query_after = context.after_timeouts(1);
                *self = Self { since: context.now(), query_after, ..Self::default() };
            }
            _ => self.wake(is_leader, context),
        }
    }

    /// Handles a `Wake` frame, which asks this member to resume ticking an idle group. A follower
    /// sends it when it has received no heartbeats lately, for example after it has started. A
    /// member also sends it when it stops, or when it stops leading.
    ///
    /// An awake leader sends heartbeats anyway, and keeps its idle period: on a busy host, late
    /// requests would keep restarting it. If the leader rests too early, the follower asks again.
    pub(crate) fn on_wake(
        &mut self,
        from: MemberId,
        node: SoftState,
        context: &Context,
    ) -> Option<Silence> {
        if !self.is_resting {
            return None;
        }
        if node.role == RoleKind::Leader {
            self.wake(true, context);
        } else if is_led_by(node, from) {
            self.wake(false, context);
            return Some(Silence::PrepareElection);
        }
        None
    }

    /// Handles a `Rest` frame, in which a leader announces that its log ends at `index`, and that
    /// it sends no more heartbeats.
    pub(crate) fn on_rest(
        &mut self,
        from: MemberId,
        term: u64,
        index: Index,
        node: BasicStatus,
        context: &Context,
    ) {
        let agrees = node.hard_state.term.0 == term
            && node.hard_state.commit == index
            && node.last_index == index;
        let is_from_leader = is_led_by(node.soft_state, from);
        if agrees && is_from_leader && !self.is_resting {
            self.begin(context);
        }
    }

    /// Called on each tick of a follower. A resting follower wakes if the connection to its leader
    /// has changed. An awake follower counts the ticks without a heartbeat.
    pub(crate) fn tick_follower(
        &mut self,
        leader: Option<Route>,
        context: &Context,
    ) -> Option<Silence> {
        let directory = &context.peers.directory;
        if self.is_resting {
            let is_steady = |leader: Route| {
                directory.is_live(leader) && !directory.has_changed_since(leader.host, self.since)
            };
            if leader.is_some_and(is_steady) {
                return None;
            }
            self.wake(false, context);
            return Some(Silence::PrepareElection);
        }
        self.silent_ticks = self.silent_ticks.saturating_add(1);
        let quiet = context.now().saturating_sub(self.since);
        let is_missing = quiet >= context.tick() * QUIET_TICKS && self.has_missed_heartbeats();
        let is_long = quiet >= context.election_timeout() * 2;
        is_missing.then_some(Silence::AskForHeartbeats { leader: leader?, is_long })
    }

    /// Whether a follower must ask the other members if it was removed. A removed member gets no
    /// heartbeats, and may have missed the notice.
    pub(crate) fn must_ask_if_removed(&mut self, has_leader: bool, context: &Context) -> bool {
        if has_leader && !self.has_missed_heartbeats() || context.now() < self.query_after {
            return false;
        }
        self.query_after = context.after_timeouts(1);
        true
    }

    /// Whether an awake leader has had no work for long enough to try [`Self::begin_if_idle`].
    pub(crate) fn is_quiet(&self, context: &Context) -> bool {
        !self.is_resting && context.now() >= self.since + context.tick() * QUIET_TICKS
    }

    /// On a quiet leader: begins to rest if the Raft node and the members need no ticks. Returns
    /// whether the leader must announce that.
    pub(crate) fn begin_if_idle(
        &mut self,
        group: &GroupView<'_>,
        node: &Status,
        context: &Context,
    ) -> bool {
        // A member must have responded since the leader last had work, and must have the whole log.
        // It must also have applied the whole log, because a resting leader would not notice that
        // the member is falling behind. A member that is already known to be lagging is exempt from
        // this last condition.
        let agrees = |it: &MemberView<'_>| {
            let peer = it.member.id.progress_in(&node.progress);
            it.is_own
                || it.health.is_running()
                    && it.answered > Some(self.since)
                    && peer.is_some_and(|peer| peer.progress.match_index() == node.last_index)
                    && (it.applied == node.last_index || !it.health.is_ready())
        };
        let is_done = |it: &MemberView<'_>| {
            !needs_step(it.member, &group.applied.configuration, context)
                && (agrees(it) || !it.health.is_running())
        };
        let is_idle = group.applied.state.version >= FormatVersion::TWO
            && node.last_index == group.applied.position.index
            && node.transferring_to.is_none()
            && node.pending_reads == 0
            && group.members.iter().all(is_done)
            && group.is_majority(agrees);
        if is_idle {
            self.begin(context);
        }
        is_idle
    }

    /// Wakes a resting leader if a member has reconnected, or if the running voters are no longer a
    /// majority.
    pub(crate) fn check_followers(&mut self, group: &GroupView<'_>, context: &Context) {
        let has_returned = |it: &MemberView<'_>| {
            context.peers.directory.has_changed_since(it.route.host, self.since)
                && is_host_live(it.route, context)
        };
        if group.members.iter().any(has_returned) || !group.is_majority(|it| it.health.is_running())
        {
            self.wake(true, context);
        }
    }

    /// On a resting leader: returns the members that must get a heartbeat now. These were last seen
    /// as not running, but may have started since. If such a member is running, it responds with
    /// `Wake`. The members that get no heartbeat keep resting.
    pub(crate) fn probe(&mut self, group: &GroupView<'_>, context: &Context) -> Vec<NodeId> {
        let absent = group.members.iter().filter(|it| it.health == Health::NotRunning);
        let absent: Vec<_> = absent.filter_map(|it| it.member.id.node()).collect();
        let next = context.after_timeouts(PROBE_ELECTION_TIMEOUTS);
        let is_due = self.next_probe.is_some_and(|at| at <= context.now());
        if is_due || self.next_probe.is_none() || absent.is_empty() {
            self.next_probe = absent.first().map(|_| next);
        }
        if is_due { absent } else { Vec::new() }
    }

    /// Called when this member gains or loses leadership.
    pub(crate) const fn on_role_changed(&mut self, context: &Context) {
        self.is_resting = false;
        self.since = context.now();
    }
}

/// The election timeout of a resting follower that has lost its leader. It follows from the
/// follower's place among the voters, so that the voters campaign at different times. Random
/// timeouts would be worse: many groups lose their leader at once, and a tenth of them would have a
/// split vote.
pub(crate) const fn election_ticks(place: u32) -> u32 {
    TICKS_PER_ELECTION + 2 + place * TICKS_BETWEEN_CANDIDATES
}

fn is_led_by(node: SoftState, member: MemberId) -> bool {
    node.leader.map(MemberId::from) == Some(member)
}

/// Whether the leader must keep ticking in order to invite, promote or remove a member.
fn needs_step(member: &Member, configuration: &Membership, context: &Context) -> bool {
    let has_role =
        member.votes_in(configuration) || member.never_votes && member.is_in(configuration);
    let is_in_place = has_role && member.folder.is_some() && !member.may_be_replaced;
    member.leaving.is_some() || !is_in_place && is_host_live(member.route(), context)
}

/// Whether the host in `route` is connected and responsive. A route can also name a specific data
/// folder, but this check does not require the host to run on that folder.
fn is_host_live(route: Route, context: &Context) -> bool {
    let directory = &context.peers.directory;
    directory.is_live(route) || directory.is_live(Route { folder: None, ..route })
}
