//! A founder before the group has started: it queries the other hosts, stores their folders, and
//! reports which hosts it waits for. The rules are in `membership::founding`.

use std::collections::BTreeMap;
use std::time::Duration;

use super::pending_member::{Admission, PendingMember};
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::Version;
use crate::engine::formats::founding::{Answer, View};
use crate::engine::formats::frame::Frame;
use crate::engine::formats::records::StoredObjection;
use crate::engine::ids::{Endpoint, HostId, Route, mix};
use crate::engine::membership::founding::{Founding, Objection};
use crate::engine::peers::Sender;
use crate::event::Event;

pub(super) struct Founder {
    founding: Founding,
    /// The connected hosts that are not founders, each with its deadline for objecting to the
    /// founding. Only a host of protocol version 1 may never respond, so newer hosts have no
    /// deadline until they respond.
    non_founders: BTreeMap<Endpoint, Duration>,
    /// A hash of the initial members and their addresses.
    members_hash: u64,
    next_query: Duration,
    reported_missing: Vec<u64>,
}

fn hash_of(members: &BTreeMap<u64, String>) -> u64 {
    let numbers =
        members.iter().flat_map(|(host, address)| address.bytes().map(u64::from).chain([*host]));
    numbers.fold(0, |hash, number| mix(hash ^ number))
}

/// Whether a frame comes from the folder that counts for the sender's host id during founding. A
/// sender with a founder's id but another folder belongs to another cluster.
fn is_current(sender: Endpoint, context: &Context) -> bool {
    let link = context.peers.directory.link(Route { host: sender.host, folder: None });
    link.is_some_and(|link| link.folder == sender.folder)
}

impl Founder {
    /// Starts founding with the hosts in `members`. They may differ from those of an earlier start.
    pub(super) fn new(
        pending_member: &mut PendingMember,
        members: &BTreeMap<u64, String>,
        context: &Context,
    ) -> Result<Self, Failure> {
        let (members_hash, records) = (hash_of(members), &mut pending_member.records);
        let hosts = members.keys().copied().map(HostId);
        let founding = Founding::new(context.endpoint(), hosts, &records.founders);
        records.founders = founding.founders().clone();
        records.claim_as_founder(context.endpoint());
        records.objection.take_if(|objection| objection.members_hash != members_hash);
        records.write(&pending_member.storage)?;
        let (non_founders, reported_missing) = (BTreeMap::new(), Vec::new());
        Ok(Self {
            founding,
            non_founders,
            members_hash,
            next_query: Duration::ZERO,
            reported_missing,
        })
    }

    pub(super) fn missing(&self) -> Vec<u64> {
        self.founding.missing()
    }

    /// Why this host cannot found the group, if another host has objected.
    pub(super) fn objection(&self, pending_member: &PendingMember) -> Option<String> {
        let stored = pending_member.records.objection.as_ref().map(|stored| stored.reason.clone());
        stored.or_else(|| self.founding.objection().map(ToString::to_string))
    }

    /// Like `objection`, but ignores objections that may be the other host's fault: different
    /// founder lists can be fixed by restarting either side.
    pub(super) fn final_objection(&self, pending_member: &PendingMember) -> Option<String> {
        let is_about_lists =
            matches!(self.founding.objection(), Some(Objection::OtherFounders { .. }));
        self.objection(pending_member)
            .filter(|_| !is_about_lists || pending_member.records.objection.is_some())
    }

    pub(super) fn tick(
        &mut self,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Option<Admission> {
        self.ask(pending_member, context);
        let missing = self.missing();
        if missing != self.reported_missing && !missing.is_empty() {
            let (group, hosts) = (pending_member.group().0, missing.clone());
            context.out.event(Event::WaitsForFounders { group, hosts });
        }
        self.reported_missing = missing;
        let objection = self.objection(pending_member);
        let reason = objection.as_deref().unwrap_or(if self.reported_missing.is_empty() {
            "no leader: the first start waits for hosts of an earlier group to connect"
        } else {
            "the group waits for its founders"
        });
        let Context { peers, out, clocks, .. } = context;
        let explain = |kind| peers.timeout_error(kind, reason, self.reported_missing.clone());
        pending_member.calls.expire(clocks.now, peers, out, explain);
        self.complete(pending_member, context)
    }

    /// Sends the founding query to the founders that have not confirmed, and to every other
    /// connected host until it responds.
    fn ask(&mut self, pending_member: &PendingMember, context: &mut Context) {
        let (now, timeout) = (context.now(), context.election_timeout());
        let query = Frame::FoundingQuery { group: pending_member.group() };
        let directory = &context.peers.directory;
        self.non_founders.retain(|other, _| directory.is_connected((*other).into()));
        let connected = directory.links().map(|(endpoint, link)| (endpoint, link.version));
        let others = connected.filter(|(other, _)| !self.founding.founders().contains(other.host));
        for (other, version) in others.collect::<Vec<_>>() {
            let limit = if version < Version::TWO { now + timeout } else { Duration::MAX };
            if *self.non_founders.entry(other).or_insert(limit) > now {
                context.peers.send(other, &query);
            }
        }
        if now >= self.next_query {
            // Resend less often once all founders are connected: with many groups the responses
            // take a while, and resending would only add load.
            let has_left =
                |host| context.peers.directory.is_connected(Route { host, folder: None });
            let is_delivered = self.founding.unconfirmed().all(has_left);
            self.next_query = now + if is_delivered { timeout } else { timeout / 5 };
            for host in self.founding.undecided() {
                context.peers.send(Route { host, folder: None }, &query);
            }
        }
    }

    /// Completes the founding if all founders have confirmed and no host can still object.
    fn complete(&mut self, pending_member: &PendingMember, context: &Context) -> Option<Admission> {
        let member_identity = self
            .founding
            .member_identity()
            .filter(|_| pending_member.records.objection.is_none())?;
        let founders = self.founding.founders();
        if let Some(wait_ends) = context.settings.founding_wait_ends {
            let is_heard = |(other, _): (Endpoint, _)| {
                founders.contains(other.host)
                    || self.non_founders.get(&other).is_some_and(|until| *until <= context.now())
            };
            if context.now() < wait_ends || !context.peers.directory.links().all(is_heard) {
                return None;
            }
        }
        Some(Admission { member_identity, founders: founders.clone(), is_first: true })
    }

    /// Stores the founders' folder ids if one has changed. Responses to founding queries are sent
    /// only after the sync.
    fn store(
        &mut self,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Result<(), Failure> {
        if pending_member.records.founders != *self.founding.founders() {
            pending_member.records.founders = self.founding.founders().clone();
            pending_member.records.claim_as_founder(context.endpoint());
            pending_member.records.write(&pending_member.storage)?;
            context.disk.request_sync_for_promise();
            self.next_query = Duration::ZERO;
        }
        Ok(())
    }

    /// Stores the first objection from a member of an existing group.
    fn store_objection(
        &self,
        objection: &Objection,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Result<(), Failure> {
        if pending_member.records.objection.is_none() {
            let (members_hash, reason) = (self.members_hash, objection.to_string());
            pending_member.records.objection = Some(StoredObjection { members_hash, reason });
            pending_member.records.write(&pending_member.storage)?;
            context.disk.request_sync();
        }
        Ok(())
    }

    pub(super) fn on_query(
        &mut self,
        Sender { endpoint: sender, version, .. }: Sender,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Result<Answer, Failure> {
        if !self.founding.founders().contains(sender.host) {
            // The sender may have opened the group since its last response, so query it again.
            self.non_founders.remove(&sender);
        } else if is_current(sender, context) {
            self.next_query = self.next_query.min(context.now() + context.tick());
            // In later protocol versions, joining hosts send this query too. So only a response
            // from such a host shows that it is a founder.
            if version < Version::TWO {
                self.founding.meet(sender);
                self.store(pending_member, context)?;
            }
        }
        let is_refused = self.final_objection(pending_member).is_some();
        Ok(self.founding.answer(sender, pending_member.group(), is_refused))
    }

    pub(super) fn on_answer(
        &mut self,
        sender: Endpoint,
        answer: Answer,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Result<Option<Admission>, Failure> {
        if answer.view != Some(View::NotOpen) {
            self.next_query = self.next_query.min(context.now() + context.tick());
        }
        if !self.founding.founders().contains(sender.host) {
            self.non_founders.insert(sender, Duration::ZERO);
            if let Some(objection) = self.founding.on_other_answer(sender.host, answer) {
                self.store_objection(&objection, pending_member, context)?;
            }
        } else if is_current(sender, context) {
            self.founding.on_founder_answer(sender, answer);
            self.store(pending_member, context)?;
        }
        if let Some(objection) = self.objection(pending_member) {
            context.warn(pending_member.group(), objection);
        }
        Ok(self.complete(pending_member, context))
    }
}
