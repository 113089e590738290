//! Invitations: the leader asks a host to join the group, and to name the data folder on which the
//! member will run. The leader invites the hosts of new members, and the hosts of members that have
//! lost their data folder.

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::state::members::Member;

impl Running {
    /// Invites hosts to join the group, and asks each one which data folder it will use. The host
    /// of a new member gets an invitation. So does a host that has lost its data folder, once
    /// `add_member` is called for it again. A new member on that host then replaces the old one.
    /// Until that call, this method only warns about the lost folder.
    pub(super) fn invite(&mut self, context: &mut Context) {
        let members = &self.applied.state.members;
        let is_in_place = |member: &Member| {
            member.id == self.own
                || member.folder.is_some() && context.peers.directory.is_connected(member.route())
        };
        // Send no invitations until this leader has caught up with its log, because its member
        // table may be stale until then. A stale table may not record the data folder of an
        // existing voter. The leader would mistake that voter for a joining host.
        if members.iter().all(is_in_place) || self.leading_term() == 0 {
            return;
        }
        let status = self.node.status();
        for member in
            members.iter().filter(|member| member.id != self.own && member.leaving.is_none())
        {
            let joining_link =
                context.peers.directory.joining_link(member.route(), member.address.as_deref());
            let Some(link) = joining_link.copied() else { continue };
            let (host, group) = (member.host, self.tag.group);
            if !self.with_situation(&status, context, |situation| situation.needs_invitee(member)) {
                if self.is_lost(member, context) {
                    let cure = self.cure_for_lost();
                    let reason = format!(
                        "host {host} runs on another folder than the group has recorded for it, \
                         and does not count as a member. If its disk was lost, {cure}"
                    );
                    context.warn(group, reason);
                }
            } else if link.version >= Version::TWO {
                let invitation = GroupFrame::Invite { member: member.id };
                context.peers.send_to_group(
                    Endpoint { host, folder: link.folder },
                    self.tag,
                    invitation,
                );
            } else if self.applied.state.version >= Version::TWO {
                let reason = "its raftcore release is too old for the group's format version. \
                              Upgrade that host";
                context.warn(group, format!("host {host} cannot join: {reason}"));
            } else if let Some(leadership) = &mut self.leadership {
                // The group must know which data folder a new member uses before it adds that
                // member. Normally the host names the folder when it accepts the leader's
                // invitation to join. Protocol version 1 has no invitations. So assume that the
                // host accepts, and take the folder id from its connection.
                leadership.invitees.insert(member.id, link.folder);
            }
        }
    }

    pub(super) fn on_invite_answer(
        &mut self,
        sender: Endpoint,
        id: MemberId,
        refusal: Option<String>,
        context: &mut Context,
    ) {
        let member = self.applied.state.members.get(id).filter(|member| member.host == sender.host);
        let (Some(leadership), Some(_)) = (&mut self.leadership, member) else { return };
        if let Some(reason) = refusal {
            leadership.invitees.remove(&id);
            context.warn(self.tag.group, format!("host {} cannot join: {reason}", sender.host));
        } else {
            leadership.invitees.insert(id, sender.folder);
            leadership.should_plan = true;
        }
    }

    /// Handles a notice from host `sender` that its data folder has lost the data of member `id`.
    /// If `id` is zero, the member is looked up by the sender's host and data folder.
    pub(super) fn on_left(&mut self, sender: Endpoint, id: MemberId, context: &mut Context) {
        let id = if id.0 == 0 { self.member_at(sender).unwrap_or(id) } else { id };
        let member = self.applied.state.members.get(id).filter(|member| member.leaving.is_none());
        let is_sender = member.is_some_and(|member| self.route_of(member).leads_to(sender));
        let Some(leadership) = self.leadership.as_mut().filter(|_| is_sender) else { return };
        if !leadership.emptied.contains(&id) {
            leadership.emptied.push(id);
        }
        let reason = "no longer has the group's data, and does not count as a member: add it \
                      again with add_member";
        context.warn(self.tag.group, format!("host {} {reason}", sender.host));
    }

    pub(super) fn is_emptied(&self, member: MemberId) -> bool {
        self.leadership.as_ref().is_some_and(|leadership| leadership.emptied.contains(&member))
    }
}
