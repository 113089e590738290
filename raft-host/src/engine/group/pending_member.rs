//! A group that this host is not a member of yet: the pending calls, and the handling of
//! invitations.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::{Body, Message};
use raftcore_log::GroupStorage;

use super::running::Running;
use crate::engine::commands::Calls;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::Version;
use crate::engine::formats::founding::{Answer, MembershipState, View};
use crate::engine::formats::frame::{Frame, GroupFrame};
use crate::engine::formats::records::{Founders, GroupRecords, MemberIdentity};
use crate::engine::ids::{Endpoint, GroupId, GroupTag, HostId, MemberId, Route};
use crate::engine::machine::Machine;
use crate::engine::membership::joining::{self, Reference, Reply};
use crate::engine::peers::Sender;
use crate::engine::peers::directory::Listing;
use crate::options::FirstStart;

/// How long this host waits for responses from the hosts in `members` before it decides on an
/// invitation, in election timeouts.
const REFERENCE_ELECTION_TIMEOUTS: u32 = 2;

/// The data with which this host starts as a member, once a group has admitted it.
pub(super) struct Admission {
    pub(super) member_identity: MemberIdentity,
    /// The founders with which the log starts. If empty, the log comes from the leader.
    pub(super) founders: Founders,
    /// Whether this host has completed the founding, and so must notify the other founders.
    pub(super) is_first: bool,
}

/// The member identity that a message is addressed to, if a leader has sent the message.
pub(super) fn addressed_member(tag: GroupTag, message: &Message) -> Option<MemberIdentity> {
    matches!(message.body, Body::Append(_) | Body::Heartbeat(_) | Body::Snapshot(_))
        .then(|| MemberIdentity { member: message.to.into(), identity: tag.identity })
}

pub(super) struct PendingMember {
    pub(super) storage: GroupStorage,
    pub(super) records: GroupRecords,
    pub(super) calls: Calls,
    /// `None` once the running group owns the state machine.
    machine: Option<Machine>,
    /// The other initial members, if the group was opened with its own member list.
    first_members: Option<Vec<Listing>>,
    /// What the hosts in the `members` option have reported about the group.
    references: BTreeMap<Endpoint, Reference>,
    /// Keeps this host dialing the hosts in the `members` option after an invitation. Only dialing
    /// shows which host is at an address.
    named: Vec<Listing>,
    first_invited: Option<Duration>,
}

impl PendingMember {
    pub(super) fn new(
        storage: GroupStorage,
        records: GroupRecords,
        machine: Option<Machine>,
        calls: Calls,
    ) -> Self {
        Self {
            storage,
            records,
            calls,
            machine,
            first_members: None,
            references: BTreeMap::new(),
            named: Vec::new(),
            first_invited: None,
        }
    }

    /// Registers the group's own initial members, so that they are dialed.
    pub(super) fn list(&mut self, members: &BTreeMap<u64, String>, context: &mut Context) {
        let own = context.host();
        let others = members.iter().filter(|(host, _)| **host != own.0);
        let listed = others.map(|(host, address)| {
            let route = Route { host: HostId(*host), folder: None };
            context.peers.directory.list(route, Some(address))
        });
        self.first_members = Some(listed.collect());
        context.have_members_changed = true;
    }

    pub(super) const fn group(&self) -> GroupId {
        GroupId(self.storage.id())
    }

    pub(super) fn into_parts(self) -> (Calls, Option<Machine>) {
        (self.calls, self.machine)
    }

    /// Stores that this host waits to be added. An earlier start may have listed it as a founder.
    pub(super) fn forget_founders(&mut self) -> Result<(), Failure> {
        (self.records.founders, self.records.objection) = (Founders::default(), None);
        Ok(self.records.write(&self.storage)?)
    }

    /// Handles a tick while this host waits to be added.
    pub(super) fn tick(&mut self, context: &mut Context) {
        let has_failed = |host: &HostId| context.peers.directory.last_error(*host).is_some();
        let silent: Vec<u64> =
            context.named_hosts().filter(has_failed).map(|host| host.0).collect();
        let reason = match context.settings.options.first_start {
            _ if !self.records.may_found() => {
                "no leader: this host has left or deleted the group, and never founds it again. \
                 Add it with add_member on a member, or give a new group a new id"
            }
            FirstStart::Join => {
                "no leader: this host is not a member yet. Add it with add_member on a member. If \
                 the group is new, do not set `first_start` to join on its founders"
            }
            _ => "no leader: this host is not a member yet. Add it with add_member on a member",
        };
        let Context { peers, out, clocks, .. } = context;
        self.calls.expire(clocks.now, peers, out, |kind| {
            peers.timeout_error(kind, reason, silent.clone())
        });
    }

    pub(super) fn on_reference(&mut self, sender: Endpoint, answer: &Answer) {
        let reference = match answer.view {
            Some(View::Started { identity, .. }) => Reference::Member(identity),
            Some(View::Founding { is_refused: false, .. }) => Reference::Founding,
            _ => Reference::Silent,
        };
        self.references.insert(sender, reference);
    }

    /// Handles a member's response that the group has started and includes this folder.
    pub(super) fn on_started(&self, answer: &Answer, own: HostId) -> Option<Admission> {
        let Some(View::Started {
            identity,
            founders,
            membership_state: MembershipState::Member(member),
        }) = &answer.view
        else {
            return None;
        };
        let member_identity = MemberIdentity { member: *member, identity: *identity };
        let founders = if *member == own.as_founder() { founders } else { &Founders::default() };
        let admission = Admission { member_identity, founders: founders.clone(), is_first: false };
        self.records.may_take(member_identity).then_some(admission)
    }

    /// Handles a leader's invitation to join its group with this folder.
    pub(super) fn on_invite(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        member: MemberId,
        context: &mut Context,
    ) -> Result<(), Failure> {
        self.references.insert(sender.endpoint, Reference::Member(tag.identity));
        let waits_until = *self.first_invited.get_or_insert(context.now())
            + context.election_timeout() * REFERENCE_ELECTION_TIMEOUTS;
        let hosts: Vec<HostId> = context.named_hosts().collect();
        if self.named.is_empty() {
            let list = |&host| context.peers.directory.list(Route { host, folder: None }, None);
            self.named = hosts.iter().map(list).collect();
            context.have_members_changed = true;
        }
        let ask = |host| match self.ask_reference(host, context) {
            Reference::Pending if context.now() >= waits_until => (host, Reference::Silent),
            reference => (host, reference),
        };
        let references: Vec<_> = hosts.into_iter().map(ask).collect();
        let refusal = match joining::reply(tag.identity, &references) {
            Reply::Wait => return Ok(()),
            Reply::Accept => {
                if self.records.claim(MemberIdentity { member, identity: tag.identity }) {
                    self.records.write(&self.storage)?;
                    context.disk.request_sync();
                    context.out.shared_status.set_stored(tag.group.0, true);
                }
                None
            }
            Reply::OtherCluster(named) => {
                let (own, inviter) = (context.host(), sender.endpoint.host);
                let reason = format!(
                    "host {inviter} has added host {own}, but host {named} in the `members` of \
                     host {own} belongs to another cluster, or is founding one. Correct `members`, \
                     or the address in add_member"
                );
                context.warn(tag.group, reason.clone());
                Some(reason)
            }
        };
        let answer = GroupFrame::InviteAnswer { member, refusal };
        context.send_after_sync(sender.endpoint, Frame::Group(tag, answer));
        Ok(())
    }

    /// Returns the last response of a host in `members`, and queries that host again.
    fn ask_reference(&self, host: HostId, context: &mut Context) -> Reference {
        let directory = &context.peers.directory;
        match directory.named(host).copied() {
            Some(link) if link.version >= Version::TWO => {
                let endpoint = Endpoint { host, folder: link.folder };
                context.peers.send(endpoint, &Frame::FoundingQuery { group: self.group() });
                self.references.get(&endpoint).copied().unwrap_or(Reference::Pending)
            }
            None if !directory.was_tried(Route { host, folder: None }) => Reference::Pending,
            _ => Reference::Silent,
        }
    }

    /// The leader's first message admits this host under the member identity that this folder has
    /// agreed to take. If it has agreed to none, the leader is told that the member's data is lost,
    /// although the folder exists.
    pub(super) fn on_message(
        &self,
        sender: Sender,
        tag: GroupTag,
        message: &Message,
        context: &mut Context,
    ) -> Option<Admission> {
        let member_identity = addressed_member(tag, message)?;
        // A leader of protocol version 1 sends no invitations, so its Raft message counts as one.
        // The exception is a message for the founding member that this host ran on a folder that is
        // now lost.
        let is_invitation = sender.version < Version::TWO
            && !self.records.has_left(member_identity)
            && (self.records.founders.0.is_empty()
                || member_identity.member != context.host().as_founder());
        if self.records.may_take(member_identity) || is_invitation {
            let founders = &self.records.founders;
            let is_founder = member_identity.member == context.host().as_founder()
                && member_identity.identity == founders.identity();
            let founders = if is_founder { founders.clone() } else { Founders::default() };
            return Some(Admission { member_identity, founders, is_first: false });
        }
        if sender.version >= Version::TWO {
            let notice = GroupFrame::Left { member: member_identity.member };
            context.peers.send_to_group(sender.endpoint, tag, notice);
        }
        None
    }

    /// Handles a leader's list of skipped commands. Such a leader sends no Raft message until its
    /// `Skips` frame is answered, so it must learn here that this host no longer has the member's
    /// data.
    pub(super) fn on_skips(&self, sender: Endpoint, tag: GroupTag, context: &mut Context) {
        let of_group = |member_identity: &&MemberIdentity| member_identity.identity == tag.identity;
        let mut left: Vec<_> = self.records.tombstones.iter().filter(of_group).collect();
        if left.is_empty() && !self.records.claims.iter().any(|claim| of_group(&claim)) {
            left.push(&MemberIdentity::UNKNOWN);
        }
        for member_identity in left {
            context.peers.send_to_group(
                sender,
                tag,
                GroupFrame::Left { member: member_identity.member },
            );
        }
    }

    /// Stores the member identity and starts the node. The node's first sync makes the identity
    /// durable.
    pub(super) fn become_member(
        &mut self,
        admission: Admission,
        context: &mut Context,
    ) -> Result<Box<Running>, Failure> {
        let Admission { member_identity, founders, is_first } = admission;
        let records = &mut self.records;
        records.vacate();
        (records.member_identity, records.founders, records.objection) =
            (Some(member_identity), founders, None);
        records.write(&self.storage)?;
        // No other host relies on the writes of a sole founder.
        if records.founders.0.len() == 1 {
            context.disk.request_sync();
        } else {
            context.disk.request_sync_for_promise();
        }
        context.out.shared_status.set_stored(self.group().0, true);
        context.peers.local.groups.insert(self.group(), member_identity.identity);
        let mut running = self.start(member_identity, context)?;
        running.on_founded();
        if is_first {
            running.announce_first_start(context);
        }
        Ok(running)
    }

    /// Starts the node for this member identity from the stored state. The node takes over the
    /// pending calls.
    pub(super) fn start(
        &mut self,
        member_identity: MemberIdentity,
        context: &mut Context,
    ) -> Result<Box<Running>, Failure> {
        let founders = self.records.founders.clone();
        let mut running = Running::start(
            self.storage.clone(),
            member_identity,
            founders,
            &mut self.machine,
            context,
        )?;
        std::mem::swap(&mut running.calls, &mut self.calls);
        if let Some(first_members) = self.first_members.take() {
            running.keep_first_members(first_members, context);
        }
        Ok(running)
    }
}
