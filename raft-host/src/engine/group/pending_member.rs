//! The state of a group on a host that is not a member yet. It holds the application's pending
//! calls, and handles invitations to join.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::Message;
use raftcore_log::GroupStorage;

use super::running::Running;
use crate::engine::commands::Calls;
use crate::engine::context::{Context, Settings};
use crate::engine::failure::Failure;
use crate::engine::formats::cluster_hashes::ClusterHashes;
use crate::engine::formats::founding::{MembershipState, View};
use crate::engine::formats::frame::{Frame, GroupFrame};
use crate::engine::formats::records::{Founders, GroupRecords, MemberIdentity};
use crate::engine::ids::{Endpoint, GroupId, GroupTag, HostId, MemberId, Route};
use crate::engine::machine::Machine;
use crate::engine::membership::joining::{self, Facts, Reference, Reply};
use crate::engine::peers::Sender;
use crate::engine::peers::directory::Listing;
use crate::engine::rules::invitations::ACCEPTED;
use crate::types::options::FirstStart;

/// Before this host accepts or refuses an invitation to join a group, it waits for responses from
/// the hosts in its `members` option. This is the time limit for that wait, in election timeouts.
const REFERENCE_ELECTION_TIMEOUTS: u32 = 2;

/// What this host needs to start its Raft node, once a group has admitted it as a member.
pub(super) struct Admission {
    pub(super) member_identity: MemberIdentity,
    /// The founders that this member writes into the first entries of its log. Empty if the member
    /// instead receives its log from the leader.
    pub(super) founders: Founders,
    /// Whether this host is the one that completed the group's creation, and so must notify the
    /// other founders.
    pub(super) is_first: bool,
}

/// Returns the identity of the recipient of an append, heartbeat or snapshot message, which only a
/// leader sends. Returns `None` for other messages.
pub(super) fn addressed_member(tag: GroupTag, message: &Message) -> Option<MemberIdentity> {
    message
        .body
        .is_from_leader()
        .then(|| MemberIdentity { member: message.to.into(), identity: tag.identity })
}

pub(super) struct PendingMember {
    pub(super) storage: GroupStorage,
    pub(super) records: GroupRecords,
    pub(super) calls: Calls,
    /// `None` once the running group owns the state machine.
    pub(super) machine: Option<Machine>,
    /// The addresses of the other initial members. Set only if the application passed a member list
    /// for this particular group when it opened the group.
    first_members: Option<Vec<Listing>>,
    /// What each host in the `members` option has reported about this group. Different clusters can
    /// use the same group id. These answers show whether an invitation comes from the intended
    /// cluster.
    references: BTreeMap<Endpoint, Reference>,
    /// Keeps this host dialling the hosts in the `members` option, from the first invitation
    /// onwards. This host asks them whether the invitation comes from their cluster. It must dial
    /// them itself, because only an outgoing connection shows which host is at an address.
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

    /// Registers the addresses of the initial members that were given for this group, so that this
    /// host connects to them.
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

    /// Records that this host waits to be added to the group, by clearing the stored list of
    /// founders. The list may be left over from an earlier start, when this host was configured as
    /// a founder.
    pub(super) fn forget_founders(&mut self) -> Result<(), Failure> {
        self.records.founders = Founders::default();
        self.records.objection = None;
        Ok(self.records.write(&self.storage)?)
    }

    /// Handles a tick while this host waits to be added to the group.
    pub(super) fn tick(&mut self, context: &mut Context) {
        let has_failed = |host: &HostId| context.peers.directory.last_error(*host).is_some();
        let silent: Vec<u64> =
            context.named_hosts().filter(has_failed).map(|host| host.0).collect();
        let reason = match context.settings.options.first_start {
            _ if self.records.founders.0.is_empty() && !self.records.claims.is_empty() => ACCEPTED,
            _ if !self.records.may_found() => {
                "no leader: this host has left or deleted the group, and never creates it again. \
                 Add it with add_member on a member, or give a new group a new id"
            }
            FirstStart::Join => {
                "no leader: this host is not a member yet. Add it with add_member on a member. If \
                 the group is new, do not set `first_start` to join on its founders"
            }
            _ => "no leader: this host is not a member yet. Add it with add_member on a member",
        };
        let Context { peers, out, clocks, .. } = context;
        self.calls.expire(clocks.now, peers, &[], out, |kind| {
            peers.timeout_error(kind, reason, silent.clone())
        });
    }

    pub(super) fn on_reference(&mut self, sender: Endpoint, view: &View) {
        let reference = match *view {
            View::Started { identity, .. } => Reference::Member(identity),
            View::Founding { is_refused: false, .. } => Reference::Founding,
            _ => Reference::Silent,
        };
        self.references.insert(sender, reference);
    }

    /// Handles a peer's response that the group has already started. The response may name this
    /// host, with its current data folder, as a member. This host accepts that only if it has
    /// stored a claim: its earlier agreement to be that member. It then returns an `Admission`,
    /// which holds the details needed to start as the member.
    pub(super) fn on_started(&self, view: &View, own: HostId) -> Option<Admission> {
        let View::Started { identity, founders, membership_state } = view else { return None };
        let MembershipState::Member(member) = membership_state else { return None };
        let member_identity = MemberIdentity { member: *member, identity: *identity };
        let founders = if *member == own.as_founder() { founders } else { &Founders::default() };
        let admission = Admission { member_identity, founders: founders.clone(), is_first: false };
        self.records.may_take(member_identity).then_some(admission)
    }

    /// Handles a leader's invitation for this host to join the group with its current data folder.
    pub(super) fn on_invite(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        (member, hashes): (MemberId, Option<&ClusterHashes>),
        context: &mut Context,
    ) -> Result<(), Failure> {
        let own = context.host();
        let inviter = sender.endpoint.host;
        // raft-cli/src/wording.rs matches the beginnings of these messages.
        let refusal = match self.judge_invitation(sender, tag, hashes, context) {
            Reply::Wait => return Ok(()),
            Reply::Accept => {
                if self.records.claim(MemberIdentity { member, identity: tag.identity }) {
                    self.records.write(&self.storage)?;
                    context.disk.request_sync();
                    context.out.shared_status.set_stored(tag.group.0, true);
                }
                None
            }
            Reply::OtherCluster(named) => Some(format!(
                "host {inviter} has added host {own}, but the `members` of host {own} or of its \
                 group lists host {named}, which belongs to another cluster or is creating one. \
                 Correct `members`, or the address in add_member"
            )),
            Reply::Unconfirmed => Some(format!(
                "host {inviter} has added host {own}, but the options of host {own} do not point \
                 to that cluster. List a running member of the group in its option `members`, or \
                 give all hosts one `cluster` name. Or correct the address in add_member"
            )),
        };
        refusal.iter().for_each(|reason| context.warn(tag.group, reason));
        let answer = GroupFrame::InviteAnswer { member, refusal };
        context.send_after_sync(sender.endpoint, Frame::Group(tag, answer));
        Ok(())
    }

    /// Asks the hosts in the `members` option about an invitation, and applies the rule to what is
    /// known so far.
    fn judge_invitation(
        &mut self,
        sender: Sender,
        tag: GroupTag,
        theirs: Option<&ClusterHashes>,
        context: &mut Context,
    ) -> Reply {
        self.references.insert(sender.endpoint, Reference::Member(tag.identity));
        let waits_until = *self.first_invited.get_or_insert(context.now())
            + context.election_timeout() * REFERENCE_ELECTION_TIMEOUTS;
        let hosts: Vec<HostId> = context.named_hosts().collect();
        if self.named.is_empty() {
            let list = |&host| context.peers.directory.list(Route { host, folder: None }, None);
            self.named = hosts.iter().map(list).collect();
            context.have_members_changed = true;
        }
        let mut references: Vec<_> =
            hosts.into_iter().map(|host| (host, self.ask_reference(host, context))).collect();
        references.extend(self.ask_first_members(context));
        let Settings { options, address, hashes, .. } = &context.settings;
        joining::reply(&Facts {
            host: context.host(),
            own: hashes,
            is_on_loopback: options.is_on_loopback(address.as_deref().unwrap_or_default()),
            is_tied: self.records.knows(tag.identity)
                || context.peers.fits_as_member(sender.connection),
            inviter: tag.identity,
            theirs,
            references: &references,
            has_waited: context.now() >= waits_until,
        })
    }

    /// Like `ask_reference`, for the initial members that were given for this group.
    fn ask_first_members(&self, context: &mut Context) -> Vec<(HostId, Reference)> {
        let ask = |listing: &Listing| {
            let (route, address) = &**listing;
            let directory = &context.peers.directory;
            let at = directory.who_is_at(route.host, address.as_deref().unwrap_or_default());
            let reference = match at {
                Some(Ok(folder)) => self.ask(Endpoint { host: route.host, folder }, context),
                _ if directory.was_tried(*route) => Reference::Silent,
                _ => Reference::Pending,
            };
            // The group may have left these hosts long ago. One that now waits on an empty folder
            // is no sign of another cluster.
            (
                route.host,
                if reference == Reference::Founding { Reference::Silent } else { reference },
            )
        };
        self.first_members.iter().flatten().map(ask).collect()
    }

    fn ask(&self, other: Endpoint, context: &mut Context) -> Reference {
        context.peers.send(other, &Frame::FoundingQuery { group: self.group() });
        self.references.get(&other).copied().unwrap_or(Reference::Pending)
    }

    /// Asks `host`, which is listed in the `members` option, what it knows about this group. Does
    /// not wait for the response. Returns that host's response to an earlier query, if there is
    /// one.
    fn ask_reference(&self, host: HostId, context: &mut Context) -> Reference {
        let directory = &context.peers.directory;
        match directory.named(host).copied() {
            Some(link) => self.ask(Endpoint { host, folder: link.folder }, context),
            None if !directory.was_tried(Route { host, folder: None }) => Reference::Pending,
            None => Reference::Silent,
        }
    }

    /// Handles a Raft message while this host is not a member. Only messages from a leader matter.
    /// For example, suppose that the message is addressed to member 5. If this host has agreed to
    /// be member 5, it now joins the group. Otherwise it replies with `Left`, which means "member 5
    /// is not here".
    pub(super) fn on_message(
        &self,
        sender: Sender,
        tag: GroupTag,
        message: &Message,
        context: &mut Context,
    ) -> Option<Admission> {
        let member_identity = addressed_member(tag, message)?;
        if self.records.may_take(member_identity) {
            let founders = &self.records.founders;
            let is_founder = member_identity.member == context.host().as_founder()
                && member_identity.identity == founders.identity();
            let founders = if is_founder { founders.clone() } else { Founders::default() };
            return Some(Admission { member_identity, founders, is_first: false });
        }
        let notice = GroupFrame::Left { member: member_identity.member };
        context.peers.send_to_group(sender.endpoint, tag, notice);
        None
    }

    /// Handles a leader's `Skips` frame (the commands that an operator has skipped) while this host
    /// is not a member. The leader may believe that a member still runs here, although that
    /// member's data is gone. This host then replies with `Left`, which means "that member is not
    /// here". The reply cannot wait, because the leader sends no Raft messages until `Skips` is
    /// answered.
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
        records.member_identity = Some(member_identity);
        context.orders.is_founder |= founders.owner_of(context.disk.id()).is_some();
        records.founders = founders;
        records.objection = None;
        records.write(&self.storage)?;
        // If there are other founders, they will rely on this write. Its sync must then also raise
        // the data folder's epoch, which lets them detect an outdated copy of the folder.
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

    /// Starts the Raft node for `member_identity` from the stored state. The calls that are pending
    /// on `self` move to the returned `Running` member.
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
