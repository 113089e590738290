//! Handles frames and Raft messages from other hosts. Checks that the sending host really is the
//! member that it claims to be, and notifies removed members of their removal.

use raftcore::{Body, Index, Message};

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, GroupTag, MemberId};
use crate::engine::peers::Sender;

/// This host can hear from a new member before it has applied the entry that adds that member. It
/// keeps routes to at most this many such members.
const MAX_NEWER_ROUTES: usize = 16;

impl Running {
    /// Handles a frame that is not a Raft message.
    pub(crate) fn on_frame(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        frame: GroupFrame,
        context: &mut Context,
    ) -> Result<(), Failure> {
        match frame {
            GroupFrame::Invite { member, .. } if tag == self.tag && member > self.own => {
                self.claim(sender.endpoint, member, context)?;
            }
            GroupFrame::Invite { member, .. } => {
                self.on_invite(sender.endpoint, tag, member, context);
            }
            _ if tag != self.tag => {}
            GroupFrame::Forward { term, part } => {
                self.on_forward(sender.endpoint, term, part, context);
            }
            GroupFrame::NotProposed { first, reason, origin } => {
                self.calls.proposals.on_not_proposed(origin, first, reason, &mut context.out);
                self.timers.propose_after = context.now() + context.tick();
            }
            GroupFrame::InviteAnswer { member, refusal } => {
                if let Some(reason) = &refusal {
                    self.on_refusal(sender.endpoint, member, reason, context);
                }
                self.with_invitations(context, |invitations, group, _| {
                    invitations.on_answer(sender.endpoint, member, refusal, group)
                });
            }
            GroupFrame::Left { member } => self
                .with_invitations(context, |invitations, group, _| {
                    invitations.on_left(sender.endpoint, member, group)
                }),
            GroupFrame::MemberQuery { member } => {
                self.tell_if_removed(sender.endpoint, member, context);
                self.on_wake(sender.endpoint, context);
            }
            GroupFrame::Rest { term, index } => {
                if let Some(from) = self.member_at(sender.endpoint) {
                    self.rest.on_rest(from, term, Index(index), self.node.basic_status(), context);
                }
            }
            GroupFrame::Skips { history, is_answer } => {
                self.on_skips(sender.endpoint, (&history, is_answer), context);
            }
            GroupFrame::Wake => self.on_wake(sender.endpoint, context),
            GroupFrame::AppliedQuery { asked } => {
                self.on_applied_query(sender.endpoint, asked, context);
            }
            GroupFrame::Applied { asked, index } => {
                self.on_confirmation(sender.endpoint, asked, index);
                self.finish_waits(context);
            }
            GroupFrame::HealthReport { member, health_report } => {
                self.on_health_report(sender.endpoint, member, health_report);
            }
            GroupFrame::Committed { index, report } => {
                self.health.on_leader_commit(Index(index));
                self.health.for_next_heartbeat = report;
            }
            GroupFrame::SlowLeader { count } => self.on_slow_leader(count, context),
            GroupFrame::Removed { member } if member == self.own => return Err(Failure::Removed),
            _ => {}
        }
        Ok(())
    }

    fn on_wake(&mut self, sender: Endpoint, context: &mut Context) {
        let Some(from) = self.member_at(sender) else { return };
        let silence = self.rest.on_wake(from, self.node.soft_state(), context);
        self.on_silence(silence, context);
    }

    fn tell_if_removed(&self, sender: Endpoint, member: MemberId, context: &mut Context) {
        if self.members().was_removed(member) && !self.can_rejoin(sender, context) {
            self.send_frame(context, sender, GroupFrame::Removed { member });
        }
    }

    /// Handles a leader's invitation to join the group, when this host is already a member.
    fn on_invite(&self, sender: Endpoint, tag: GroupTag, member: MemberId, context: &mut Context) {
        let refusal = if tag != self.tag {
            let reason = format!(
                "host {} is a member of another cluster's group {}. Check first which cluster has \
                 your data: this host's folder may be the only copy. See \"Another cluster's \
                 folder\" in the guide (docs/src/host-members.md)",
                context.host(),
                tag.group
            );
            context.warn(tag.group, reason.clone());
            Some(reason)
        } else if member != self.own {
            return;
        } else {
            None
        };
        context.peers.send_to_group(sender, tag, GroupFrame::InviteAnswer { member, refusal });
    }

    /// Handles a Raft message.
    pub(crate) fn on_message(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        mut message: Message,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let from = MemberId::from(message.from);
        let to = MemberId::from(message.to);
        if tag != self.tag {
            let host = sender.endpoint.host;
            let reason = format!(
                "host {host} belongs to another cluster that has a group with the same id: its \
                 messages are ignored"
            );
            context.warn(tag.group, reason);
            return Ok(());
        }
        if to != self.own || self.is_muted(context) {
            return Ok(());
        }
        match message.body {
            // Ignore Raft proposals: hosts forward commands in `Forward` frames, which are
            // validated.
            Body::Propose(_) => return Ok(()),
            // A follower forwards `TransferLeader` and `ReadIndex` on behalf of other members, so
            // their `from` may be a member on another host. These two messages therefore skip the
            // `may_speak_for` check of the sender.
            Body::TransferLeader if self.is_leader() && !self.may_transfer_to(from, context) => {
                self.wake(context);
                return Ok(());
            }
            Body::TransferLeader | Body::ReadIndex { .. } => {}
            _ if !self.may_speak_for(sender.endpoint, from, context) => return Ok(()),
            _ if !self.agrees_on_skips(from, sender.endpoint.into(), context) => return Ok(()),
            Body::PreVote(request) if !self.admit_pre_vote(from, request.last, context) => {
                return Ok(());
            }
            Body::AppendResponse(_) | Body::HeartbeatResponse { .. } => {
                self.on_response(from, &message.body, context.now());
            }
            _ => {}
        }
        self.rest.on_message(from, &message.body, self.node.soft_state(), context);
        match &message.body {
            Body::Append(append) => {
                self.health.on_leader_commit(append.commit);
                self.work.on_append(message.term, append.commit);
                // A leader that probes this log repeats its entries after each heartbeat response,
                // so for each round of reads. Block until they can be acknowledged.
                if context.disk.background.is_some()
                    && !append.entries.is_empty()
                    && append.prev.index < self.last_index()
                {
                    context.disk.request_sync();
                }
            }
            Body::Heartbeat(heartbeat) => {
                self.health.on_leader_commit(heartbeat.commit);
                self.health.from_leader = std::mem::take(&mut self.health.for_next_heartbeat);
            }
            _ => {}
        }
        // Entries that are not applied yet will lead to a snapshot, which may free space.
        let is_needed =
            self.health.from_leader.is_commit_stuck && self.applied_index() >= self.commit();
        if let Body::Append(append) = &mut message.body
            && !context.disk.space.admit_first_of(&mut append.entries, is_needed)
        {
            // Drop the message. The leader sends the entries again after its next heartbeat.
            self.work.append_term = None;
            return Ok(());
        }
        // Propagate only `Faulted`, which means that the Raft node has stopped. Ignore other
        // errors: the node already counts refused messages in its metrics, and the sender needs no
        // response.
        match self.node.step(message) {
            Err(error @ raftcore::Error::Faulted(_)) => Err(error.into()),
            _ => Ok(()),
        }
    }

    /// Whether the sending host may act as member `id`. The host must run on that member's data
    /// folder, because only that folder has the member's votes and entries.
    pub(super) fn may_speak_for(
        &mut self,
        sender: Endpoint,
        id: MemberId,
        context: &mut Context,
    ) -> bool {
        let members = self.members();
        if let Some(member) = members.get(id) {
            let is_member = self.route_of(member).leads_to(sender);
            if !is_member {
                let host = sender.host;
                let reason = format!(
                    "host {host} sends messages as member {id}, but does not run on that member's \
                     folder. If its disk was lost, follow \"Replace a lost disk\" in the guide \
                     (docs/src/host-members.md)"
                );
                self.warn(context, reason);
            }
            return is_member;
        }
        if members.was_removed(id) {
            self.tell_if_removed(sender, id, context);
            return false;
        }
        let newer = &mut self.routes.newer;
        newer.retain(|(member, _)| *member != id);
        newer.truncate(MAX_NEWER_ROUTES - 1);
        newer.insert(0, (id, sender.into()));
        true
    }

    /// Called when the connection to an endpoint is replaced. If the endpoint is the leader,
    /// forwards the pending commands again. It does so too if no leader is known, because the
    /// endpoint may still be the leader of the current term.
    pub(crate) fn on_connected(&mut self, endpoint: Endpoint) {
        if self.leader().is_none_or(|leader| leader.leads_to(endpoint)) {
            self.calls.proposals.forward_again();
            self.work.append_term = None;
        }
    }

    /// Called when the connection to an endpoint is lost, together with its in-flight frames.
    pub(crate) fn on_disconnected(&mut self, endpoint: Endpoint) -> Result<(), Failure> {
        match self.member_at(endpoint).and_then(MemberId::node) {
            Some(node) => Ok(self.node.report_unreachable(node)?),
            None => Ok(()),
        }
    }
}
