//! Publishes a group's status and events to the application.

use raftcore::Term;

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::FormatVersion;
use crate::engine::ids::HostId;
use crate::engine::state::members::Member;
use crate::types::event::Event;
use crate::types::status::{MemberStatus, Status};

/// The values that were last reported in events.
#[derive(Default)]
pub(super) struct Reported {
    /// The leader and the term that were last reported in an event.
    leader: Option<(Option<HostId>, u64)>,
    /// The host ids of the voters and of the learners.
    members: (Vec<u64>, Vec<u64>),
    are_members_outdated: bool,
}

impl Running {
    pub(crate) fn status(&self, context: &Context) -> Status {
        self.status_in(Vec::new(), context)
    }

    /// Publishes the group's status, reusing the memory of an old status.
    pub(crate) fn publish_again(&self, context: &mut Context) {
        let members = context.out.take_spare_members();
        context.publish(self.status_in(members, context));
    }

    /// Builds the status, reusing the allocation of `members`.
    fn status_in(&self, mut members: Vec<MemberStatus>, context: &Context) -> Status {
        let last = self.last_index();
        // `Node::status` is expensive, and only a leader's status has replication progress.
        let progress = if self.is_leader() { self.node.status().progress } else { Vec::new() };
        let table = self.members().iter();
        members.resize_with(table.len(), MemberStatus::default);
        members.shrink_to_fit();
        for (shown, member) in members.iter_mut().zip(table) {
            let route = self.route_of(member);
            let is_lost = self.is_lost(member, context);
            let peer = member.id.progress_in(&progress);
            let link = context.peers.directory.link(route);
            let mut address = std::mem::take(&mut shown.address);
            member.address.as_deref().unwrap_or_default().clone_into(&mut address);
            let (snapshot_sent_bytes, snapshot_total_bytes) =
                context.snapshots.progress(self.tag.group, member.id).unwrap_or_default();
            *shown = MemberStatus {
                host: member.host.0,
                member: member.id.0,
                address,
                is_voter: self.is_shown_as_voter(member),
                is_lost,
                lag: peer.filter(|_| !is_lost).map(|peer| last.since(peer.progress.match_index())),
                last_contact: link.map(|link| context.now().saturating_sub(link.last_heard)),
                never_votes: member.never_votes,
                metadata: member.metadata.to_vec(),
                health: self.is_leader().then(|| self.health_of(member, context)),
                snapshot_sent_bytes,
                snapshot_total_bytes,
            };
        }
        Status {
            group: self.tag.group.0,
            host: context.host().0,
            member: self.own.0,
            leader: self.leader().map(|leader| leader.host.0),
            term: self.term(),
            commit: self.commit().0,
            applied: self.applied_index().0,
            last: last.0,
            commands: self.applied.state.commands,
            members,
            waits_for: self.awaited_hosts(),
            is_ready: self.own_health(context).is_ready() && !self.awaits_hosts,
            awaits_order: false,
            is_resting: self.rest.is_resting(),
            machine_version: self.applied.state.machine_version,
            skipped_commands: self.skips.commands().to_vec(),
            saves: self.work.saves,
            restores: self.work.restores,
            persists: self.work.persists,
            request_ids_ratio: self.request_ids_ratio(context),
            ..Status::default()
        }
    }

    pub(super) fn request_ids_ratio(&self, context: &Context) -> f64 {
        let bytes = self.applied.state.requests.bytes();
        bytes as f64 / context.settings.options.max_request_bytes as f64
    }

    fn is_shown_as_voter(&self, member: &Member) -> bool {
        self.members().is_shown_as_voter(member, &self.applied.configuration)
    }

    /// Emits `Event::Leader` if the leader or the term has changed. If this member is the leader,
    /// it delays the event until it has applied an entry of its own term.
    pub(super) fn report_leader(&mut self, context: &mut Context) {
        let host = self.leader().map(|leader| leader.host);
        let term = self.term();
        let is_behind = self.is_leader() && self.applied.position.term != Term(term);
        if !is_behind && self.reported.leader.replace((host, term)) != Some((host, term)) {
            context.out.event(Event::Leader {
                group: self.tag.group.0,
                host: host.map(|host| host.0),
                term,
            });
        }
        if !self.calls.waits.is_empty() {
            context.publish(self.status(context));
            self.finish_waits(context);
        }
    }

    /// Called when the member table or the configuration has changed.
    pub(super) fn on_members_changed(&mut self, context: &mut Context) {
        self.list_members(context);
        self.stagger_snapshots();
        self.on_demand.end_pause();
        self.calls.proposals.has_version_two = self.applied.state.version >= FormatVersion::TWO;
        let members = &self.applied.state.members;
        self.routes.newer.retain(|(id, _)| members.get(*id).is_none() && !members.was_removed(*id));
        self.reported.are_members_outdated = true;
    }

    /// Registers the other members in the peer directory, so that this host dials their hosts.
    pub(super) fn list_members(&mut self, context: &mut Context) {
        let own = context.host();
        let others = self.others().filter(|(route, _)| route.host != own);
        let listed: Vec<_> =
            others.map(|(route, address)| context.peers.directory.list(route, address)).collect();
        let has_address =
            |host| listed.iter().any(|listing| listing.0.host == host && listing.1.is_some());
        let first_members = &mut self.routes.first_members;
        let members = &self.applied.state.members;
        let before = first_members.len();
        first_members.retain(|first| {
            !has_address(first.0.host) && !members.was_removed(first.0.host.as_founder())
        });
        first_members.shrink_to_fit();
        context.have_members_changed |=
            listed != self.routes.listed || first_members.len() < before;
        self.routes.listed = listed;
    }

    /// Reports any membership change after a batch of entries is applied, and completes the calls
    /// that waited for the change.
    pub(super) fn report_members(&mut self, context: &mut Context) {
        if !std::mem::take(&mut self.reported.are_members_outdated) {
            return;
        }
        let hosts = |votes: bool| {
            let members = self.members().iter();
            members
                .filter(|member| self.is_shown_as_voter(member) == votes)
                .map(|member| member.host.0)
                .collect()
        };
        let members = (hosts(true), hosts(false));
        if self.reported.members != members {
            self.reported.members.clone_from(&members);
            let (voters, learners) = members;
            context.out.event(Event::Members { group: self.tag.group.0, voters, learners });
        }
        context.publish(self.status(context));
        self.finish_waits(context);
    }
}
