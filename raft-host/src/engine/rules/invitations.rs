//! Invitations: the leader asks a host to join the group, and to name the data folder on which the
//! member will run. The leader invites the hosts of new members, and the hosts of members that have
//! lost their data folder.

use std::collections::BTreeMap;

use super::view::GroupView;
use crate::engine::formats::FormatVersion;
use crate::engine::ids::{Endpoint, FolderId, MemberId, Route};
use crate::engine::peers::Peers;
use crate::engine::peers::directory::Directory;
use crate::engine::state::members::{Member, Members};
use crate::types::status::Health;

/// Why a call times out on a host that has agreed to be a member, and has heard nothing since.
pub(crate) const ACCEPTED: &str = "no leader: this host has not heard from its group. After a \
    restore, a majority of the hosts must join first: see `raftcore status` on the restored host. \
    Otherwise add this host with add_member on a member";

/// A leader's knowledge of the hosts that may join. It ends with the leader's term.
#[derive(Default)]
pub(crate) struct Invitations {
    /// The invited members whose hosts have accepted the invitation to join, each with the id of
    /// that host's data folder.
    accepted: BTreeMap<MemberId, FolderId>,
    /// Members whose host still runs on the same data folder, but has deleted the group's data from
    /// it.
    emptied: Vec<MemberId>,
}

pub(crate) enum Action {
    /// Invite the host at this endpoint to join as this member.
    Invite(Endpoint, MemberId),
    /// Check whether the next step of a membership change is due.
    Plan,
    Warn(String),
}

/// Whether the member needs no invitation, because its host is connected on its data folder.
pub(crate) fn is_in_place(member: &Member, directory: &Directory) -> bool {
    member.folder.is_some() && directory.is_connected(member.route())
}

/// The advice that a message gives for a member that has lost its data folder.
pub(crate) fn cure_for_lost(version: FormatVersion, member: &Member) -> &'static str {
    // raft-cli/src/wording.rs matches the beginnings of the messages that end so.
    if version < FormatVersion::TWO {
        "remove it, then add it again with add_member"
    } else if member.never_votes {
        "add it again with add_learner"
    } else {
        "add it again with add_member"
    }
}

impl Invitations {
    /// Returns the invitations and warnings of this tick. The host of a new member gets an
    /// invitation. So does a host that has lost its data folder, once `add_member` is called for it
    /// again. A new member on that host then replaces the old one. Until that call, the lost folder
    /// causes only a warning.
    pub(crate) fn tick(&self, group: &GroupView<'_>, peers: &Peers) -> Vec<Action> {
        let directory = &peers.directory;
        let state = &group.applied.state;
        let staying = group.members.iter().filter(|it| !it.is_own && it.member.leaving.is_none());
        let actions = staying.filter_map(|view| {
            let member = view.member;
            let host = member.host;
            let address = member.address.as_deref();
            let links = directory.joining_links(member.route(), address);
            if links.is_empty() {
                return None;
            }
            let is_new = member.folder.is_none() && !view.is_voter;
            let is_replaced =
                member.may_be_replaced && !self.is_connected(member.id, view.route, directory);
            if !is_new && !is_replaced || state.members.has_predecessor(member) {
                let cure = cure_for_lost(state.version, member);
                return (view.health == Health::Lost).then(|| {
                    Action::Warn(format!(
                        "host {host} runs on another folder than the group has recorded for it, \
                         and does not count as a member. If its disk was lost, {cure}"
                    ))
                });
            }
            let Some(link) = links.into_iter().find(|link| peers.may_join(link, address)) else {
                return Some(Action::Warn(format!(
                    "host {host} cannot join: the machine that is connected with this id has no \
                     certificate for {}. Correct the address or the certificate, or stop that \
                     machine",
                    address?
                )));
            };
            if link.protocol.newest_format() < state.version {
                return Some(Action::Warn(format!(
                    "host {host} cannot join: its release of raftcore does not know the group's \
                     format {}. Upgrade that host",
                    state.version.0
                )));
            }
            Some(Action::Invite(Endpoint { host, folder: link.folder }, member.id))
        });
        actions.collect()
    }

    /// Handles the response to an invitation: an acceptance, or the reason for a refusal.
    pub(crate) fn on_answer(
        &mut self,
        sender: Endpoint,
        id: MemberId,
        refusal: Option<String>,
        group: &GroupView<'_>,
    ) -> Option<Action> {
        group.applied.state.members.get(id).filter(|member| member.host == sender.host)?;
        if let Some(reason) = refusal {
            self.accepted.remove(&id);
            return Some(Action::Warn(format!("host {} cannot join: {reason}", sender.host)));
        }
        self.accepted.insert(id, sender.folder);
        Some(Action::Plan)
    }

    /// Handles a notice from host `sender` that its data folder has lost the data of member `id`.
    /// If `id` is zero, the member is looked up by the sender's host and data folder.
    pub(crate) fn on_left(
        &mut self,
        sender: Endpoint,
        id: MemberId,
        group: &GroupView<'_>,
    ) -> Option<Action> {
        let mut at_sender = group.members.iter().filter(|it| it.route.leads_to(sender));
        let member = at_sender.find(|it| id.0 == 0 || it.member.id == id)?.member;
        if member.leaving.is_some() {
            return None;
        }
        if !self.is_emptied(member.id) {
            self.emptied.push(member.id);
        }
        Some(Action::Warn(format!(
            "host {} no longer has the group's data, and does not count as a member: {}",
            sender.host,
            cure_for_lost(group.applied.state.version, member)
        )))
    }

    /// Called when a member responds to a Raft message, which shows that it has its data.
    pub(crate) fn on_response(&mut self, member: MemberId) {
        self.emptied.retain(|emptied| *emptied != member);
    }

    /// Forgets the accepted invitations of the members that need no data folder any more.
    pub(crate) fn forget_placed(&mut self, members: &Members) {
        self.accepted.retain(|member, _| {
            members.get(*member).is_some_and(|it| it.folder.is_none() || it.may_be_replaced)
        });
    }

    pub(crate) fn is_emptied(&self, member: MemberId) -> bool {
        self.emptied.contains(&member)
    }

    /// Whether the member's host is connected, and still has the member's data.
    pub(crate) fn is_connected(&self, id: MemberId, route: Route, directory: &Directory) -> bool {
        !self.is_emptied(id) && route.folder.is_some() && directory.is_connected(route)
    }

    /// The data folder on which the member's host offers to join, if the host is connected on it.
    /// The certificate and the protocol are checked again, because the address and the group's
    /// format `version` may have changed since the invitation.
    pub(crate) fn offered_folder(
        &self,
        member: &Member,
        route: Route,
        version: FormatVersion,
        peers: &Peers,
    ) -> Option<FolderId> {
        let accepted = self.accepted.get(&member.id).copied();
        let folder = accepted.or(route.folder.filter(|_| self.is_emptied(member.id)))?;
        let link = peers.directory.link(Route { folder: Some(folder), ..route })?;
        let knows_format = link.protocol.newest_format() >= version;
        (knows_format && peers.may_join(link, member.address.as_deref())).then_some(folder)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::HostId;

    #[test]
    fn the_cure_for_a_lost_voter_has_the_word_that_the_tool_matches() {
        let voter = Member {
            id: MemberId(2),
            host: HostId(2),
            address: None,
            folder: None,
            leaving: None,
            is_settled_voter: true,
            may_be_replaced: false,
            never_votes: false,
            metadata: Box::default(),
        };
        let cures = [FormatVersion::ONE, FormatVersion::LATEST].map(|it| cure_for_lost(it, &voter));
        assert_eq!(cures.map(|it| it.contains("add_member")), [true; 2], "{cures:#?}");
    }
}
