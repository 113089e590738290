//! Tracks the health of the members. Each member observes itself and reports to its leader.
//! `engine::health` classifies the observations.

use std::time::Duration;

use raftcore::{AppendResponse, Body, Heartbeat, Index};

use super::Running;
use crate::engine::context::{Context, TICKS_PER_ELECTION};
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::health_report::{HealthReport, LeaderReport};
use crate::engine::health::{Lag, Observation};
use crate::engine::ids::{Endpoint, MemberId, Route};
use crate::engine::rules::view::{GroupView, MemberView};
use crate::engine::state::applied::Applied;
use crate::engine::state::members::Member;
use crate::types::status::Health;

/// A member's view of its own health.
#[derive(Default)]
pub(super) struct OwnHealth {
    /// The highest commit index that this member has received from the leader. The local Raft
    /// node's commit index may be lower. A snapshot from the leader does not update this field.
    pub(super) leader_commit: Option<Index>,
    /// How far applying lags behind the commit index. `None` until the member has had a leader for
    /// a tick.
    lag: Option<Lag>,
    /// `reported` is this member's last health report to the leader. `is_report_due` is whether a
    /// report must be sent with the next heartbeat response.
    reported: HealthReport,
    is_report_due: bool,
    /// Until this time the disk counts as full for this group, because a snapshot did not fit.
    pub(super) lacks_room_until: Duration,
    /// The report that came with the last heartbeat, or this member's own if it leads.
    pub(super) from_leader: LeaderReport,
    /// The report that has arrived ahead of the next heartbeat.
    pub(super) for_next_heartbeat: LeaderReport,
}

impl OwnHealth {
    pub(super) fn on_leader_commit(&mut self, index: Index) {
        self.leader_commit = self.leader_commit.max(Some(index));
    }

    pub(super) fn keeps_up(&self) -> bool {
        self.lag.is_some_and(|lag| lag.keeps_up())
    }

    /// Whether the group must keep ticking, because this member is lagging or has reported slow
    /// disk syncs. Without ticks, the member would not notice that it has caught up, or that its
    /// sync time has changed.
    pub(super) fn needs_ticks(&self) -> bool {
        !self.keeps_up() || !self.reported.sync_time.is_zero()
    }
}

/// The leader's view of another member.
#[derive(Default)]
pub(super) struct Contact {
    /// When the member last responded.
    pub(super) answered: Option<Duration>,
    /// The number of heartbeats that the member has not answered. A resting (idle, not ticked)
    /// group sends no heartbeats, so the count does not grow while it rests.
    missed_heartbeats: u32,
    /// The last entry that the member has acknowledged.
    stored: Index,
    lag: Lag,
    pub(super) health_report: HealthReport,
}

impl Running {
    pub(super) fn tick_health(&mut self, context: &mut Context) {
        self.tick_backlog(context);
        self.update_own_lag(context);
        self.tick_contacts(context);
        self.health.is_report_due = true;
        if self.rest.is_resting() && self.health_report(context) != self.health.reported {
            self.send_health_report(context);
        }
    }

    /// Called when a snapshot from the leader does not fit on this member's disk. The leader offers
    /// the snapshot again with each heartbeat.
    pub(crate) fn on_no_room_for_snapshot(&mut self, bytes: u64, context: &mut Context) {
        self.health.lacks_room_until = context.after_timeouts(1);
        let reason = format!("the disk has no room for a snapshot of {bytes} bytes");
        self.warn(context, reason);
    }

    /// Whether the disk counts as full for this member, because its snapshot did not fit.
    pub(crate) fn lacks_room(&self, context: &Context) -> bool {
        context.now() < self.health.lacks_room_until
    }

    /// Whether this member is the leader or has recently learnt the leader's current commit index,
    /// and is not restoring its state.
    fn is_following(&self, context: &Context) -> bool {
        let is_prompt =
            |leader| context.peers.directory.link(leader).is_none_or(|it| !it.is_delayed);
        let hears_leader = self.leader().is_some_and(is_prompt) && !self.rest.has_lost_leader();
        let is_led = self.is_leader() || hears_leader && self.health.leader_commit.is_some();
        is_led && !self.work.is_restoring
    }

    /// Called at each tick, and between two batches, so that a round of `Lag` does not span both.
    pub(super) fn update_own_lag(&mut self, context: &Context) {
        if self.leader().is_none() {
            self.health.leader_commit = None;
        }
        if !self.is_following(context) {
            self.health.lag = None;
            return;
        }
        let (commit, applied) = self.indexes();
        // This member's commit index may be outdated until the member has applied an entry of the
        // current term.
        let is_current = self.applied.position.term.0 == self.term();
        let has_all = is_current && applied >= commit;
        let now = context.now();
        let limit = context.election_timeout();
        match &mut self.health.lag {
            // Start measuring the lag, but leave the first verdict to the next tick. Right now,
            // this member could wrongly look caught up, because a heartbeat's commit index is
            // capped at the end of this member's log. A tick gives the real one time to arrive.
            None => self.health.lag = Some(Lag::default()),
            // Restart the measurement of the apply lag. This process was paused, so unapplied
            // entries may have waited because of the pause rather than a slow state machine.
            Some(lag) if context.has_just_resumed() && lag.keeps_up() && !has_all => {
                *lag = Lag::default();
            }
            Some(lag) if is_current => lag.update(applied, commit, now, limit),
            Some(lag) => lag.update_in_doubt(applied, commit, now, limit),
        }
    }

    /// On the leader: updates how far each member lags behind. The lag is measured in the leader's
    /// ticks, not in wall time. A slow leader processes the members' health reports late, so wall
    /// time would make healthy members appear to lag.
    fn tick_contacts(&mut self, context: &Context) {
        let Some(mut leadership) = self.leadership.take() else { return };
        leadership.clock += context.tick();
        let commit = self.commit();
        let members = self.members();
        leadership.contacts.retain(|(member, _)| members.get(*member).is_some());
        for member in members.iter().filter(|member| member.id != self.own) {
            let clock = leadership.clock;
            let route = self.route_of(member);
            let contact = leadership.contact_mut(member.id);
            let missed = contact.missed_heartbeats.saturating_add((!self.rest.is_resting()).into());
            contact.missed_heartbeats = missed;
            if context.peers.directory.link(route).is_none() {
                let applied = self.match_index(member.id);
                contact.health_report = HealthReport { applied, ..HealthReport::default() };
            }
            contact.lag.update(
                contact.health_report.applied,
                commit,
                clock,
                context.election_timeout(),
            );
            if missed > TICKS_PER_ELECTION || !context.peers.directory.is_live(route) {
                contact.lag = Lag::default();
            }
        }
        self.leadership = Some(leadership);
        self.health.from_leader = self.leader_report(context);
    }

    fn leader_report(&self, context: &Context) -> LeaderReport {
        let seen = self.voters().map(|voter| self.observe(voter, context));
        let running = seen.filter(|it| it.health(context.election_timeout()).is_running());
        let mut waits: Vec<_> = running.map(|it| it.health_report.wait).collect();
        waits.sort_unstable();
        let wait = waits.get(self.voters().count() / 2).copied().unwrap_or_default();
        let is_commit_stuck = self.commit() < self.last_index() && !self.can_commit(context);
        LeaderReport { wait, is_commit_stuck }
    }

    fn health_report(&self, context: &Context) -> HealthReport {
        let sync_time = context.disk.sync_times.current(context.now(), context.election_timeout());
        let is_live = |voter: &&Member| {
            voter.id == self.own || context.peers.directory.is_live(self.route_of(voter))
        };
        HealthReport {
            applied: if self.work.is_restoring { Index::ZERO } else { self.applied_index() },
            sync_time: if sync_time < context.tick() { Duration::ZERO } else { sync_time },
            is_disk_full: context.disk.is_space_short || self.lacks_room(context),
            has_backlog: self.backlog.is_too_long,
            has_ended: false,
            live_voters: self.voters().filter(is_live).count() as u32,
            wait: Duration::from_millis(self.work.apply_wait.wait(context).as_millis() as u64),
        }
    }

    /// Sends the health report if one is due. Called with each heartbeat response, so that the
    /// report needs no separate packet.
    pub(super) fn send_health_report_if_due(&mut self, context: &mut Context) {
        if self.health.is_report_due {
            self.send_health_report(context);
        }
    }

    pub(super) fn send_health_report(&mut self, context: &mut Context) {
        self.health.reported = self.health_report(context);
        self.health.is_report_due = false;
        self.tell_leader(self.health.reported, context);
    }

    pub(super) fn send_last_health_report(&self, context: &mut Context) {
        self.tell_leader(HealthReport { has_ended: true, ..HealthReport::default() }, context);
    }

    fn tell_leader(&self, health_report: HealthReport, context: &mut Context) {
        if let Some(leader) = self.leader() {
            let frame = GroupFrame::HealthReport { member: self.own, health_report };
            self.send_frame(context, leader, frame);
        }
    }

    /// Sends the leader's report and its real commit index to a member. The commit index in a
    /// heartbeat is capped at the member's match index, so it does not show how far behind that is.
    pub(super) fn tell_commit(&self, heartbeat: &Heartbeat, route: Route, context: &mut Context) {
        let index = self.commit();
        let report = self.health.from_leader;
        if heartbeat.commit < index || report != LeaderReport::default() {
            self.send_frame(context, route, GroupFrame::Committed { index: index.0, report });
        }
    }

    pub(super) fn on_health_report(
        &mut self,
        sender: Endpoint,
        id: MemberId,
        health_report: HealthReport,
    ) {
        let member = self.members().get(id);
        let is_sender = member.is_some_and(|member| self.route_of(member).leads_to(sender));
        let Some(leadership) = self.leadership.as_mut().filter(|_| is_sender) else { return };
        let contact = leadership.contact_mut(id);
        if health_report.applied < contact.health_report.applied {
            // Restart the lag measurement: the member has restarted, or is restoring a snapshot.
            contact.lag = Lag::default();
        }
        contact.health_report = health_report;
        if health_report.has_ended {
            contact.missed_heartbeats = u32::MAX;
        }
        if health_report.has_backlog && !self.snapshots.stores_stubs() {
            // Stop retaining log entries for a member whose state machine is too slow. The member
            // may never catch up, and the log would grow without bound. Behind a stub, the hold
            // stands for the log since the previous whole snapshot, and ends at its review.
            self.snapshots.holds.release(id);
        }
    }

    pub(super) fn on_response(&mut self, member: MemberId, body: &Body, now: Duration) {
        if let Some(leadership) = &mut self.leadership
            && self.applied.state.members.get(member).is_some()
        {
            leadership.invitations.on_response(member);
            let contact = leadership.contact_mut(member);
            contact.answered = Some(now);
            contact.missed_heartbeats = 0;
            if let Body::AppendResponse(AppendResponse { index, rejection: None }) = body {
                contact.stored = *index;
            }
        }
    }

    /// The index up to which entries are no longer needed in memory. On a follower, this is the
    /// applied index. On the leader, all other members must also have acknowledged the entries.
    pub(super) fn needless_entries(&self) -> Index {
        let applied = self.applied_index();
        if !self.is_leader() {
            return applied;
        }
        let others = self.members().iter().filter(|member| member.id != self.own);
        let stored = |member: &Member| self.contact(member.id).map_or(Index::ZERO, |it| it.stored);
        others.map(stored).fold(applied, Index::min)
    }

    /// The leader's view of a member. Returns `None` if this host is not the leader, or is in its
    /// first tick as leader.
    pub(super) fn contact(&self, member: MemberId) -> Option<&Contact> {
        let contacts = &self.leadership.as_ref()?.contacts;
        contacts.iter().find(|(known, _)| *known == member).map(|(_, contact)| contact)
    }

    pub(super) fn observe_self(&self, context: &Context) -> Observation {
        Observation {
            is_lost: false,
            is_host_live: true,
            is_running: true,
            lag: self.health.lag.filter(|_| self.is_following(context)).unwrap_or_default(),
            health_report: self.health_report(context),
        }
    }

    /// On the leader: collects the observations about a member that are used to rate its health.
    pub(super) fn observe(&self, member: &Member, context: &Context) -> Observation {
        if member.id == self.own {
            return self.observe_self(context);
        }
        let unknown = Contact::default();
        let contact = self.contact(member.id).unwrap_or(&unknown);
        Observation {
            is_lost: self.is_lost(member, context),
            is_host_live: context.peers.directory.is_live(self.route_of(member)),
            is_running: contact.missed_heartbeats <= TICKS_PER_ELECTION,
            lag: contact.lag,
            health_report: contact.health_report,
        }
    }

    /// Collects the facts about all members for a rule. `applied` is this member's own field. It is
    /// passed apart, so that the view borrows no other field, and the rule can change its state.
    pub(super) fn view<'a>(&self, applied: &'a Applied, context: &Context) -> GroupView<'a> {
        let members = applied.state.members.iter().map(|member| {
            let seen = self.observe(member, context);
            MemberView {
                member,
                route: self.route_of(member),
                is_own: member.id == self.own,
                is_voter: member.votes_in(&applied.configuration),
                health: seen.health(context.election_timeout()),
                answered: self.contact(member.id).and_then(|contact| contact.answered),
                applied: seen.health_report.applied,
            }
        });
        GroupView { applied, members: members.collect() }
    }

    pub(super) fn own_health(&self, context: &Context) -> Health {
        self.observe_self(context).health(context.election_timeout())
    }

    /// On the leader: the health of a member.
    pub(super) fn health_of(&self, member: &Member, context: &Context) -> Health {
        self.observe(member, context).health(context.election_timeout())
    }

    /// Whether the member's host is running, but no longer has the member's data.
    pub(super) fn is_lost(&self, member: &Member, context: &Context) -> bool {
        let route = self.route_of(member);
        let directory = &context.peers.directory;
        self.leadership.as_ref().is_some_and(|it| it.invitations.is_emptied(member.id))
            || route.folder.is_some()
                && !directory.is_connected(route)
                && directory.is_connected(Route { folder: None, ..route })
    }

    /// On the leader: whether a voter accepts new entries. A voter with a full disk or too many
    /// unapplied entries stores none, but still responds to heartbeats.
    fn accepts_entries(&self, voter: &Member, context: &Context) -> bool {
        let seen = self.observe(voter, context);
        seen.health(context.election_timeout()).can_store() && !seen.health_report.has_backlog
    }

    /// On the leader: whether a majority accepts new entries. If not, Raft alone would never make
    /// this member step down.
    pub(super) fn can_commit(&self, context: &Context) -> bool {
        self.is_majority(|voter| self.accepts_entries(voter, context))
    }

    /// On the leader: names the voters that keep it from committing.
    pub(super) fn why_no_commit(&self, context: &Context) -> String {
        let unable = self.voters().filter(|voter| !self.accepts_entries(voter, context));
        let cause = |voter: &Member| match self.health_of(voter, context) {
            Health::DiskFull => format!("the disk of host {} is full", voter.host.0),
            Health::Down => format!("host {} is down", voter.host.0),
            _ => format!("host {} is too far behind, or has stopped", voter.host.0),
        };
        let causes: Vec<_> = unable.map(cause).collect();
        format!("too few voters accept entries: {}", causes.join(", "))
    }

    /// On the leader: whether the voters that satisfy `counts` are a majority.
    pub(super) fn is_majority(&self, counts: impl Fn(&Member) -> bool) -> bool {
        let voters = self.voters().filter(|member| counts(member));
        voters.count() > self.applied.configuration.voters().len() / 2
    }
}
