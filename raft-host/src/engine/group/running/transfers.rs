//! The leader's side of a snapshot transfer: who waits for one, whose turn it is, and its start.

use std::sync::Arc;

use raftcore::{Body, Index, Message, NodeId, SnapshotStatus, Storage, Term};

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::ids::{MemberId, Route};
use crate::engine::snapshots::holds::Receivers;
use crate::engine::snapshots::outgoing::{Order, Stream};
use crate::engine::snapshots::schedule::Schedule;
use crate::engine::state::applied::configuration_of;
use crate::engine::state::members::Member;

/// The leader's state. It is dropped when the term ends.
#[derive(Default)]
pub(super) struct Transfers {
    /// The members for which the node has requested a snapshot, until their transfer begins.
    awaiting: Vec<MemberId>,
    /// For each member, the index of the last snapshot whose transfer has begun.
    begun: Vec<(MemberId, Index)>,
}

impl Transfers {
    fn set_awaits(&mut self, member: MemberId, awaits: bool) {
        self.awaiting.retain(|it| *it != member);
        self.awaiting.extend(awaits.then_some(member));
    }

    fn on_begun(&mut self, member: MemberId, index: Index) {
        self.set_awaits(member, false);
        self.begun.retain(|(it, _)| *it != member);
        self.begun.push((member, index));
    }
}

impl Running {
    /// On the leader: the members for which a transfer was ordered and has not begun.
    pub(super) fn members_in_need(&self, context: &Context) -> impl Iterator<Item = &Member> {
        let awaiting = self.leadership.iter().flat_map(|it| &it.transfers.awaiting);
        awaiting.filter_map(|id| self.members().get(*id)).filter(|member| {
            let next = self.match_index(member.id).next();
            self.is_connected(member, context)
                && self.storage.first_index().is_ok_and(|first| next < first)
        })
    }

    /// On the leader: each member to which a transfer has begun, with the snapshot's index.
    pub(super) fn receivers(&self) -> impl Iterator<Item = (&Member, Index)> {
        let begun = self.leadership.iter().flat_map(|it| &it.transfers.begun);
        begun.filter_map(|(id, index)| Some((self.members().get(*id)?, *index)))
    }

    pub(super) fn observe_receivers(&self, context: &Context) -> Receivers {
        let mut receivers = Receivers::default();
        for (member, index) in self.receivers().filter(|it| self.is_connected(it.0, context)) {
            let seen = self.observe(member, context);
            receivers.connected.push(member.id);
            if seen.lag.keeps_up() && seen.health_report.applied >= index {
                receivers.caught_up.push(member.id);
            }
        }
        receivers
    }

    fn is_connected(&self, member: &Member, context: &Context) -> bool {
        let seen = self.observe(member, context);
        seen.is_host_live && seen.is_running
    }

    /// The members in need for which a snapshot is stored, or may be written now.
    fn members_to_serve(&self, context: &Context) -> impl Iterator<Item = &Member> {
        let may_save = !self.on_demand.pauses(context);
        self.members_in_need(context).filter(move |it| may_save || self.is_stored_for(it.id))
    }

    /// Whether the stored snapshot can be sent to `member`.
    pub(super) fn is_stored_for(&self, member: MemberId) -> bool {
        let stored = self.storage.snapshot().ok().filter(|it| self.snapshots.has_whole(it.index()));
        let stored = stored.zip(member.node()).map(|(it, node)| self.offered_to(node, it));
        let configuration = stored.and_then(|it| configuration_of(&it.conf_state).ok());
        configuration.zip(member.node()).is_some_and(|(it, node)| it.contains(node))
    }

    /// See [`Facts::may_resume`](crate::engine::snapshots::next::Facts::may_resume).
    pub(super) fn may_resume_transfer(&self) -> bool {
        let applied = self.applied_index();
        self.receivers().any(|(it, index)| index == applied && self.match_index(it.id) < applied)
    }

    /// Whether another leader might have to save and send the state again: a member waits for a
    /// snapshot, receives it, or still lacks entries that this leader holds for it.
    pub(super) fn is_transferring(&self, context: &Context) -> bool {
        let held = self.receivers().map(|(member, _)| member).filter(|member| {
            self.snapshots.holds.has(member.id)
                && self.match_index(member.id) < self.snapshots.last()
        });
        self.members_to_serve(context).chain(held).any(|member| {
            self.is_connected(member, context)
                && !self.observe(member, context).health_report.is_disk_full
        })
    }

    /// Takes and returns the permits of a group that stores stubs. A permit lasts until the member
    /// has restored its snapshot, so that the files pile up on neither host.
    pub(super) fn update_deliveries(&mut self, context: &mut Context) -> Result<(), Failure> {
        let group = self.tag.group;
        let stores_stubs = self.snapshots.stores_stubs();
        let waiting = Vec::from_iter(self.members_to_serve(context).filter(|_| stores_stubs));
        if waiting.is_empty() && context.deliveries.hosts(group).next().is_none() {
            return Ok(());
        }
        let restoring = self.receivers().filter(|(member, index)| {
            self.is_connected(member, context)
                && self.observe(member, context).health_report.applied < *index
                && self.members_in_need(context).all(|it| it.id != member.id)
        });
        let served = restoring.map(|(member, _)| member).chain(waiting.iter().copied());
        let hosts = Vec::from_iter(served.map(|member| member.host));
        context.deliveries.end(group, |host| !hosts.contains(&host));
        for (id, host) in Vec::from_iter(waiting.iter().map(|it| (it.id, it.host))) {
            if !context.deliveries.is_running(group, host) && context.deliveries.begin(group, host)
            {
                self.offer_snapshot(id, context)?;
            }
        }
        Ok(())
    }

    /// Called when a member has its permit, and again when its snapshot is stored. The response to
    /// a heartbeat makes the node order the transfer at once, and not only after the next tick.
    pub(super) fn offer_snapshot(
        &mut self,
        member: MemberId,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let host = self.members().get(member).map(|it| it.host);
        let Some((host, node)) = host.zip(member.node()).filter(|_| self.is_stored_for(member))
        else {
            return Ok(());
        };
        let bytes = self.snapshots.stored().bytes;
        let unit = context.settings.options.log.segment_bytes;
        context.deliveries.set_size(self.tag.group, host, bytes, unit);
        self.send_heartbeat(node, context)
    }

    /// Queues a snapshot transfer that the node has requested.
    pub(super) fn order_snapshot(
        &mut self,
        route: Option<Route>,
        member: NodeId,
        context: &mut Context,
    ) -> Result<(), Failure> {
        if let Some(leadership) = &mut self.leadership {
            leadership.transfers.set_awaits(member.into(), route.is_some());
        }
        let Some(route) = route else {
            return self.report_snapshot(member, SnapshotStatus::Failed);
        };
        let index = self.snapshots.last();
        let order = Order { group: self.tag.group, member, term: self.term(), index };
        context.snapshots.enqueue(route.host, order);
        Ok(())
    }

    /// Sends the currently stored snapshot, which may be newer than the one that the node
    /// requested.
    pub(crate) fn send_snapshot(
        &mut self,
        order: Order,
        context: &mut Context,
    ) -> Result<(), Failure> {
        if !self.is_leader() || self.term() != order.term {
            return Ok(());
        }
        let snapshot = Arc::new(self.offered_to(order.member, self.storage.snapshot()?));
        let to = order.member;
        let message = &Message {
            to,
            from: self.node.id(),
            term: Term(order.term),
            body: Body::Snapshot(Arc::clone(&snapshot)),
        };
        let route = self.route_to(to.into());
        let snapshot = &*snapshot;
        let route = route.filter(|_| self.skips.is_agreed_with(to.into()));
        // After a transfer, the node continues behind the snapshot that it requested. If those
        // entries are gone, it requests another, which would be written anew. So let it ask again.
        let is_current = order.index == self.snapshots.last();
        let route = route.filter(|route| {
            !self.snapshots.stores_stubs()
                || is_current && context.deliveries.is_running(self.tag.group, route.host)
        });
        if self.snapshots.has_stub()
            || !configuration_of(&snapshot.conf_state)?.contains(message.to)
        {
            // The stored snapshot lacks the state. Or its configuration does not include the new
            // member, so the member would reject it. Request a newer snapshot. One that is being
            // written may do. If it does not, the node asks again after the next heartbeat.
            self.request_whole(Schedule::request_unless_saving);
        } else if let Some(route) = route.filter(|_| !self.snapshots.is_unreadable()) {
            match self.storage.open_snapshot(snapshot) {
                Ok(reader) => {
                    if let Some(leadership) = &mut self.leadership {
                        leadership.transfers.on_begun(to.into(), snapshot.index());
                    }
                    self.snapshots.hold_for(to.into(), snapshot.index(), &context.settings.options);
                    let stream = Stream::new(route, self.tag, message, snapshot, reader);
                    context.snapshots.start(
                        stream,
                        context.clocks.now,
                        &mut context.peers,
                        &mut context.out,
                    );
                    return Ok(());
                }
                Err(error) if snapshot.index() == self.snapshots.last() => {
                    self.on_unreadable_snapshot(&error.into(), context);
                }
                Err(_) => {}
            }
        }
        self.report_snapshot(message.to, SnapshotStatus::Failed)
    }

    pub(crate) fn report_snapshot(
        &mut self,
        member: NodeId,
        status: SnapshotStatus,
    ) -> Result<(), Failure> {
        if status == SnapshotStatus::Finished {
            self.on_demand.end_pause();
        }
        Ok(self.node.report_snapshot(member, status)?)
    }
}
