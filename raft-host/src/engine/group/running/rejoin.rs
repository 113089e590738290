//! Handles a member that was removed and added again while it was unreachable. The member switches
//! to its new member number (Raft node id), but keeps its log and state. This is safe because the
//! log and state reflect a prefix of the group's history, as on any lagging member.

use raftcore::Message;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::frame::{Frame, GroupFrame};
use crate::engine::formats::records::{GroupRecords, MemberIdentity};
use crate::engine::group::pending_member::{PendingMember, addressed_member};
use crate::engine::ids::{Endpoint, GroupTag, MemberId};
use crate::engine::state::members::Member;

impl Running {
    /// Whether the host at `endpoint` can rejoin the group without a restart. If so, the leader
    /// will invite it under a new member number (Raft node id). Meanwhile the host must not be
    /// notified that its old member was removed, because it would then stop running the group.
    pub(super) fn can_rejoin(&self, endpoint: Endpoint, context: &Context) -> bool {
        let is_free = |member: &Member| member.may_be_replaced || member.route().leads_to(endpoint);
        let link = context.peers.directory.link(endpoint.into());
        self.members().staying(endpoint.host).is_some_and(is_free) && link.is_some()
    }

    /// Accepts a leader's invitation to rejoin the group under a higher member number (Raft node
    /// id).
    pub(super) fn claim(
        &self,
        leader: Endpoint,
        member: MemberId,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let mut records = GroupRecords::read(&self.storage)?;
        if records.claim(MemberIdentity { member, identity: self.tag.identity }) {
            records.write(&self.storage)?;
            context.disk.request_sync();
        }
        let answer = GroupFrame::InviteAnswer { member, refusal: None };
        context.send_after_sync(leader, Frame::Group(self.tag, answer));
        Ok(())
    }

    /// Returns the group's stored metadata if this host can rejoin the group as a new member now.
    /// Two conditions must hold. The leader's `message` is addressed to the new member identity
    /// that this host has agreed to take. This host's current member has no work in flight. After a
    /// `None` result, a later message triggers the check again.
    pub(crate) fn records_to_rejoin(
        &self,
        tag: GroupTag,
        message: &Message,
        context: &Context,
    ) -> Option<GroupRecords> {
        if MemberId::from(message.to) <= self.own {
            return None;
        }
        let is_idle = self.machine.is_some()
            && !self.is_closing
            && !self.has_work(context)
            && self.replication.is_synced()
            && !context.out.has_jobs(self.tag.group);
        let member_identity =
            addressed_member(tag, message).filter(|_| is_idle && tag == self.tag)?;
        GroupRecords::read(&self.storage).ok().filter(|records| records.may_take(member_identity))
    }

    /// Shuts down this member so that the host can rejoin the group under a new Raft node id. The
    /// new member takes over the state machine and its current state. It resumes from that state,
    /// just as it would from the persisted state of a durable state machine.
    pub(in crate::engine::group) fn into_pending_member(
        self,
        records: GroupRecords,
        context: &mut Context,
    ) -> PendingMember {
        let storage = self.storage.clone();
        let mark = self.mark(context);
        let (calls, mut machine) = self.into_parts(false, context);
        if let Some(machine) = &mut machine {
            machine.stored_mark = Some(Box::new(Ok(mark)));
        }
        PendingMember::new(storage, records, machine, calls)
    }
}
