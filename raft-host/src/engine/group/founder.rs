//! The role of a founder while its group is being created. The founder queries the other hosts,
//! stores the ids of their data folders, and reports which hosts it is still waiting for. The rules
//! are in `membership::founding`.

use std::collections::BTreeMap;
use std::time::Duration;

use super::pending_member::{Admission, PendingMember};
use crate::engine::commands::Calls;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::founding::View;
use crate::engine::formats::frame::Frame;
use crate::engine::formats::records::StoredObjection;
use crate::engine::ids::{Endpoint, HostId, Route, mix};
use crate::engine::membership::founding::{Founding, Objection};
use crate::types::error::{Error, ErrorKind};
use crate::types::event::Event;

/// Why a founder waits for an operator's order. The calls that time out give this reason too, and
/// C programs see only 256 bytes of it. raft-cli/src/wording.rs matches its beginning.
const NOT_FOUNDED: &str = "not founded: if the group is new, run `raftcore found FOLDER` once, on \
    one founder. If it has run before, check this host's folder and volume instead, and start the \
    other hosts";
/// The same for a host that the tool cannot reach.
const NOT_FOUNDED_WITHOUT_TOOL: &str = "not founded: if the group is new, start one founder once \
    with `first_start` set to found. If it has run before, check this host's folder and volume \
    instead, and start the other hosts";

pub(super) struct Founder {
    founding: Founding,
    /// The connected hosts that are not founders, and whether each has responded. This host waits
    /// for them because they may object to the group's creation.
    non_founders: BTreeMap<Endpoint, bool>,
    /// A hash of the initial members and their addresses.
    members_hash: u64,
    next_query: Duration,
    began: Duration,
    reported_missing: Vec<u64>,
}

fn hash_of(members: &BTreeMap<u64, String>) -> u64 {
    let numbers =
        members.iter().flat_map(|(host, address)| address.bytes().map(u64::from).chain([*host]));
    numbers.fold(0, |hash, number| mix(hash ^ number))
}

pub(super) const fn why_not_founded(context: &Context) -> &'static str {
    let has_tool = cfg!(unix) && context.settings.options.control;
    if has_tool { NOT_FOUNDED } else { NOT_FOUNDED_WITHOUT_TOOL }
}

/// Why a founder still waits, although it may found its group and no host has objected.
const fn delay_reason(missing: &[u64]) -> &'static str {
    if missing.is_empty() {
        "no leader: on its first start, this host waits in case hosts of an earlier group with \
         this id connect"
    } else {
        "the group waits for its founders, and for every connected host to respond"
    }
}

fn lacks_order(pending_member: &PendingMember, context: &Context) -> bool {
    pending_member.records.needs_order && !context.orders.is_any_in_force(context.now())
}

/// Whether `sender` uses the same data folder as the currently connected peer with that host id.
/// This check is needed while a group is being created. A sender may have the host id of an initial
/// member but another data folder, and it then belongs to another cluster.
fn is_current(sender: Endpoint, context: &Context) -> bool {
    let link = context.peers.directory.link(Route { host: sender.host, folder: None });
    link.is_some_and(|link| link.folder == sender.folder)
}

impl Founder {
    /// Starts founding (creating) the group with the hosts in `members` as its initial members. If
    /// this host has restarted during an earlier attempt, `members` may differ from the list of
    /// that attempt.
    pub(super) fn new(
        pending_member: &mut PendingMember,
        members: &BTreeMap<u64, String>,
        context: &Context,
    ) -> Result<Self, Failure> {
        let members_hash = hash_of(members);
        let records = &mut pending_member.records;
        let hosts = members.keys().copied().map(HostId);
        let mut founding = Founding::new(context.endpoint(), hosts, &records.founders);
        records.founders = founding.founders().clone();
        records.claim_as_founder(context.endpoint());
        let needs_order = context.orders.are_needed(records.needs_order);
        if std::mem::replace(&mut records.needs_order, needs_order) != needs_order {
            records.write_needs_order(&pending_member.storage)?;
        }
        founding.needs_order = needs_order;
        records.objection.take_if(|objection| objection.members_hash != members_hash);
        records.write(&pending_member.storage)?;
        Ok(Self {
            founding,
            non_founders: BTreeMap::new(),
            members_hash,
            next_query: Duration::ZERO,
            began: context.now(),
            reported_missing: Vec::new(),
        })
    }

    /// The hosts that this host waits for. Those that are not founders normally respond at once, so
    /// they are named only after an election timeout.
    pub(super) fn missing(&self, context: &Context) -> Vec<u64> {
        let is_overdue = context.now() >= self.began + context.election_timeout();
        let silent =
            self.non_founders.iter().filter(|(_, has_responded)| is_overdue && !**has_responded);
        self.founding.missing().into_iter().chain(silent.map(|(it, _)| it.host.0)).collect()
    }

    /// Returns the reason why this host cannot found (create) the group, if another host has
    /// objected.
    pub(super) fn objection(&self, pending_member: &PendingMember) -> Option<String> {
        let stored = pending_member.records.objection.as_ref().map(|stored| stored.reason.clone());
        stored.or_else(|| self.founding.objection().map(ToString::to_string))
    }

    /// Like `objection`, but only one that is stored or [final](Objection::is_final).
    pub(super) fn final_objection(&self, pending_member: &PendingMember) -> Option<String> {
        let is_final = self.founding.objection().is_some_and(Objection::is_final);
        self.objection(pending_member)
            .filter(|_| is_final || pending_member.records.objection.is_some())
    }

    /// The answer to an order, if a host has objected.
    pub(super) fn refusal(&self, pending_member: &PendingMember) -> Option<Error> {
        let objection = self.objection(pending_member)?;
        // raft-cli/src/wording.rs matches the beginning of this message.
        let reason = format!("group {} cannot be founded: {objection}", pending_member.group());
        Some(Error::not_accepted(reason))
    }

    /// Whether this host needs an order that it does not have, and would accept one.
    pub(super) fn awaits_order(&self, pending_member: &PendingMember, context: &Context) -> bool {
        lacks_order(pending_member, context) && self.objection(pending_member).is_none()
    }

    /// The answer to an order that reaches its deadline.
    pub(super) fn delay(&self, pending_member: &PendingMember, context: &Context) -> Error {
        let missing = self.missing(context);
        let group = pending_member.group();
        let reason = format!("group {group} was not founded in time: {}", delay_reason(&missing));
        context.peers.timeout_error(ErrorKind::NotAccepted, &reason, missing)
    }

    /// Asks all hosts again. An order can come long after their answers, and a founder may since
    /// have stopped, or learned of an earlier group.
    pub(super) fn confirm_again(&mut self, pending_member: &PendingMember, context: &mut Context) {
        self.founding.forget_confirmations();
        self.non_founders.clear();
        self.next_query = Duration::ZERO;
        self.ask(pending_member, context);
    }

    pub(super) fn tick(
        &mut self,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Option<Admission> {
        // A founder that has lost its disk must be added like a new host.
        context.peers.is_joining |=
            context.peers.local.groups.is_empty() && self.final_objection(pending_member).is_some();
        self.ask(pending_member, context);
        let missing = self.missing(context);
        if missing != self.reported_missing && !missing.is_empty() {
            context.out.event(Event::WaitsForFounders {
                group: pending_member.group().0,
                hosts: missing.clone(),
            });
        }
        self.reported_missing = missing;
        let objection = self.objection(pending_member);
        let reason = if self.awaits_order(pending_member, context) {
            self.advise_order(&mut pending_member.calls, context)
        } else {
            objection.as_deref().unwrap_or(delay_reason(&self.reported_missing))
        };
        let Context { peers, out, clocks, .. } = context;
        let explain = |kind| peers.timeout_error(kind, reason, self.reported_missing.clone());
        pending_member.calls.expire(clocks.now, peers, &[], out, explain);
        self.complete(pending_member, context)
    }

    /// Returns the advice to give an order, and gives it to the waits and local reads that time
    /// out. Also warns with it, once the other hosts have had the time to object, or to found the
    /// group unordered.
    fn advise_order(&self, calls: &mut Calls, context: &mut Context) -> &'static str {
        let advice = why_not_founded(context);
        let Context { peers, out, clocks, .. } = context;
        calls.waits.finish(out, |wait| {
            let timeout = || Error::new(wait.until.timeout(peers, &[]).kind, advice);
            (wait.deadline <= clocks.now).then(|| Err(timeout()))
        });
        calls.reads.expire_local(clocks.now, out, |_| Error::not_accepted(advice));
        if context.now() >= self.began + context.election_timeout() {
            context.out.warn(context.now(), None, advice.to_owned());
        }
        advice
    }

    /// Sends a `FoundingQuery` to each founder that has not yet confirmed the group's creation.
    /// Connected hosts that are not founders get the query too, until they respond, because they
    /// may belong to an existing group.
    fn ask(&mut self, pending_member: &PendingMember, context: &mut Context) {
        let now = context.now();
        let timeout = context.election_timeout();
        let query = Frame::FoundingQuery { group: pending_member.group() };
        let directory = &context.peers.directory;
        self.non_founders.retain(|other, _| directory.is_connected((*other).into()));
        let has_new_folder = |founder: Endpoint| {
            let link = directory.link(Route { host: founder.host, folder: None });
            link.is_some_and(|link| link.folder != founder.folder)
        };
        if self.founding.needs_order
            && self.founding.founders().others(context.host()).any(has_new_folder)
        {
            self.founding.forget_confirmations();
        }
        let connected = directory.links().map(|(endpoint, _)| endpoint);
        let others = connected.filter(|other| !self.founding.founders().contains(other.host));
        for other in others.collect::<Vec<_>>() {
            if !*self.non_founders.entry(other).or_default() {
                context.peers.send(other, &query);
            }
        }
        if now >= self.next_query {
            // Choose when to ask the other founders again whether they confirm the group's
            // creation. `has_left` means that a host is connected, so the query could be sent to
            // it. If that holds for all unconfirmed founders, wait longer. With many groups the
            // responses take a while, and frequent resending would only add load.
            let has_left =
                |host| context.peers.directory.is_connected(Route { host, folder: None });
            let is_delivered = self.founding.unconfirmed().all(has_left);
            self.next_query = now + if is_delivered { timeout } else { timeout / 5 };
            for host in self.founding.undecided() {
                context.peers.send(Route { host, folder: None }, &query);
            }
        }
    }

    /// Completes the group's creation once three conditions hold. This host has an order, if it
    /// needs one. All founders have confirmed the creation. Other hosts have had enough time to
    /// report that the group already exists.
    fn complete(&mut self, pending_member: &PendingMember, context: &Context) -> Option<Admission> {
        if lacks_order(pending_member, context) {
            return None;
        }
        let member_identity = self
            .founding
            .member_identity()
            .filter(|_| pending_member.records.objection.is_none())?;
        let founders = self.founding.founders();
        if let Some(wait_ends) = context.settings.founding_wait_ends {
            let is_heard = |(other, _): (Endpoint, _)| {
                founders.contains(other.host) || self.non_founders.get(&other) == Some(&true)
            };
            if context.now() < wait_ends || !context.peers.directory.links().all(is_heard) {
                return None;
            }
        }
        Some(Admission { member_identity, founders: founders.clone(), is_first: true })
    }

    /// Writes the data folder ids of the founders to disk, if any of them has changed. This host
    /// delays its responses to `FoundingQuery` frames until the write is synced.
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

    /// Persists the objection that a member of an existing group has raised against creating this
    /// group, and withdraws the confirmation that the other founders may already have. If an
    /// objection is already stored, does nothing.
    fn store_objection(
        &self,
        objection: &Objection,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Result<(), Failure> {
        if pending_member.records.objection.is_none() {
            pending_member.records.objection = Some(StoredObjection {
                members_hash: self.members_hash,
                reason: objection.to_string(),
            });
            pending_member.records.write(&pending_member.storage)?;
            context.disk.request_sync();
            let group = pending_member.group();
            for founder in self.founding.founders().others(context.host()) {
                let view = self.founding.view(true);
                context.send_after_sync(founder, Frame::FoundingAnswer { group, view });
            }
        }
        Ok(())
    }

    pub(super) fn on_query(
        &mut self,
        sender: Endpoint,
        pending_member: &PendingMember,
        context: &Context,
    ) -> View {
        if !self.founding.founders().contains(sender.host) {
            // The sender may have opened the group since its last response, so query it again.
            self.non_founders.remove(&sender);
        } else if is_current(sender, context) {
            self.next_query = self.next_query.min(context.now() + context.tick());
        }
        self.founding.view(self.final_objection(pending_member).is_some())
    }

    pub(super) fn on_answer(
        &mut self,
        sender: Endpoint,
        view: View,
        pending_member: &mut PendingMember,
        context: &mut Context,
    ) -> Result<Option<Admission>, Failure> {
        if view != View::NotOpen {
            self.next_query = self.next_query.min(context.now() + context.tick());
        }
        if !self.founding.founders().contains(sender.host) {
            self.non_founders.insert(sender, true);
            if let Some(objection) = self.founding.on_other_answer(sender.host, view) {
                self.store_objection(&objection, pending_member, context)?;
            }
        } else if is_current(sender, context) {
            self.founding.on_founder_answer(sender, view);
            self.store(pending_member, context)?;
        }
        if let Some(objection) = self.objection(pending_member) {
            context.warn(pending_member.group(), objection);
        }
        if let Some(refusal) = self.refusal(pending_member) {
            context.orders.end_all(|| Err(refusal.clone()), &mut context.out);
        }
        Ok(self.complete(pending_member, context))
    }
}
