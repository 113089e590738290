//! The leader invites hosts to join the group with their current folder: for new members, and for
//! members that have lost their folder.

use super::Running;
use crate::engine::context::Context;
use crate::engine::formats::Version;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::state::members::Member;

impl Running {
    /// Invites the hosts of members that need a folder, and reports members that have lost theirs.
    pub(super) fn invite(&mut self, context: &mut Context) {
        let members = &self.applied.state.members;
        let is_in_place = |member: &Member| {
            member.id == self.own
                || member.folder.is_some() && context.peers.directory.is_connected(member.route())
        };
        // A leader that has not caught up may have a stale member table, which lacks the folder of
        // an established voter.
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
                        "host {host} runs on another folder than its member's, and does not \
                         count. If its disk was lost, {cure}"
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
                let reason = "its release does not know the group's format. Upgrade it";
                context.warn(group, format!("host {host} cannot join: {reason}"));
            } else if let Some(leadership) = &mut self.leadership {
                // Protocol version 1 has no invitations, so treat the connected folder as having
                // accepted one.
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

    /// Handles a host's notice that its folder no longer has the data of member `id`. An `id` of
    /// zero means any member.
    pub(super) fn on_left(&mut self, sender: Endpoint, id: MemberId, context: &mut Context) {
        let id = if id.0 == 0 { self.member_at(sender).unwrap_or(id) } else { id };
        let member = self.applied.state.members.get(id).filter(|member| member.leaving.is_none());
        let is_sender = member.is_some_and(|member| self.route_of(member).leads_to(sender));
        let Some(leadership) = self.leadership.as_mut().filter(|_| is_sender) else { return };
        if !leadership.emptied.contains(&id) {
            leadership.emptied.push(id);
        }
        let reason =
            "no longer has the group's data, and does not count: add it again with add_member";
        context.warn(self.tag.group, format!("host {} {reason}", sender.host));
    }

    pub(super) fn is_emptied(&self, member: MemberId) -> bool {
        self.leadership.as_ref().is_some_and(|leadership| leadership.emptied.contains(&member))
    }
}
