//! Which foundings are allowed. A founding shows as a new identity of a group on a host's disk.
//!
//! 1. The first identity of a group needs an order that is in force on that host, or a folder that
//!    is a founder of another group.
//! 2. A second identity needs a second order. That order also covers the later groups of the
//!    folders that it has made founders. `exemptions` has the only exception.
//! 3. An order founds no group that a connected host had long known when the order began.
//! 4. An order ends by its deadline. If it succeeds, the groups that waited are on the disk.

use std::collections::{BTreeMap, BTreeSet};

use raftcore_host::Answer;
use raftcore_host::engine::Ask;
use raftcore_host::testing::parts::MILLIS;

use super::{Founding, TIMEOUT};
use crate::exemptions::known_faults;
use crate::failure::check;
use crate::simulator::trace;

/// A host has long known a group, or has long been connected, after this time.
const LONG: u64 = 2 * TIMEOUT;
/// The longest time between a founding and its write to the disk.
const WRITE_TIME: u64 = 50 * MILLIS;

#[derive(Clone, Copy, Debug)]
pub(super) struct Member {
    pub(super) identity: u64,
    pub(super) is_founder: bool,
}

/// What the simulator has seen in a folder.
#[derive(Default)]
pub(super) struct Folder {
    /// By group.
    pub(super) members: BTreeMap<u64, Member>,
    /// The groups that were founded while the folder's host ran on another.
    missed: BTreeSet<u64>,
}

/// A host that knew a group when an order began.
struct Witness {
    host: usize,
    group: u64,
    since: u64,
}

struct Order {
    host: usize,
    /// When the order has ended, or else its deadline.
    end: u64,
    is_pending: bool,
    /// The groups that waited for it when it began.
    groups: Vec<u64>,
    witnesses: Vec<Witness>,
}

#[derive(Default)]
pub(super) struct Foundings {
    /// By the number of their calls.
    orders: BTreeMap<u64, Order>,
    /// By group: the identities that it has had.
    identities: BTreeMap<u64, BTreeSet<u64>>,
    /// The identities that are not the first of their groups, each with its group.
    repeated: BTreeSet<(u64, u64)>,
}

impl Foundings {
    pub(super) fn has_pending_order(&self) -> bool {
        self.orders.values().any(|order| order.is_pending)
    }

    pub(super) fn on_stop(&mut self, host: usize) {
        self.orders.retain(|_, order| order.host != host);
    }
}

impl Founding {
    pub(super) fn order(&mut self, host: usize, time: u64) {
        let Some(call) = self.ask(host, 0, time, Ask::Found) else { return };
        trace!(self, "operator: orders host {} to found, for {} ms", host + 1, time / MILLIS);
        let (state, now) = (&self.hosts[host], self.world.now);
        let waits = |group: &u64| state.status(*group).is_some_and(|it| it.member == 0);
        let groups: Vec<u64> = (1..=self.groups).filter(waits).collect();
        let mut witnesses = Vec::new();
        for (&other, since) in &state.connected_since {
            if since + LONG <= now && !self.world.network.is_cut(host, other) {
                let known = self.hosts[other].knows_since.iter();
                let known = known.filter(|(_, since)| *since + LONG <= now);
                witnesses.extend(known.map(|(&group, &since)| Witness {
                    host: other,
                    group,
                    since,
                }));
            }
        }
        let order = Order { host, end: now + time, is_pending: true, groups, witnesses };
        self.foundings.orders.insert(call, order);
    }

    pub(super) fn check_answer(&mut self, host: usize, call: u64, answer: &Answer) {
        let Some(order) = self.foundings.orders.get_mut(&call) else { return };
        let (id, now) = (host + 1, self.world.now);
        trace!(self, "the order on host {id} ends: {:?}", answer.as_ref().map_err(|it| &it.reason));
        check!(now < order.end + TIMEOUT, "founding", "an order on host {id} ends late");
        (order.end, order.is_pending) = (order.end.min(now), false);
        if answer.is_ok() {
            let groups = order.groups.clone();
            let stored = self.members_on(host, self.world.hosts[host].disk.copy_of_synced());
            let missing = groups.iter().find(|group| !stored.contains_key(group));
            check!(missing.is_none(), "founding", "an order succeeds without group {missing:?}");
        }
    }

    /// Checks the memberships that a host's disk has now.
    pub(super) fn check_members(&mut self, host: usize, members: BTreeMap<u64, Member>) {
        self.hosts[host].folder.members.clone_from(&members);
        let mut new = Vec::new();
        for (group, Member { identity, .. }) in members {
            let all = self.foundings.identities.entry(group).or_default();
            if all.insert(identity) {
                trace!(self, "host {} founds group {group} as {identity:x}", host + 1);
                self.foundings.repeated.extend((all.len() > 1).then_some((group, identity)));
                let absent = self.hosts.iter_mut().filter_map(|it| it.first_folder.as_mut());
                absent.for_each(|(_, folder)| folder.missed.extend([group]));
                new.push(group);
            }
        }
        new.iter().for_each(|&group| self.check_founding(host, group, &new));
    }

    /// Checks that a host was allowed to found `group`, which is one of its `new` groups.
    fn check_founding(&self, host: usize, group: u64, new: &[u64]) {
        let (id, folder) = (host + 1, &self.hosts[host].folder);
        let is_repeated =
            |group| self.foundings.repeated.contains(&(group, folder.members[&group].identity));
        let may_repeat = known_faults::may_found_missed_group(&folder.missed, group);
        let allows = |(&other, member): (&u64, &Member)| {
            let is_covered = !is_repeated(group) || is_repeated(other) || may_repeat;
            member.is_founder && !new.contains(&other) && is_covered
        };
        if folder.members.iter().any(allows) {
            return;
        }
        let is_in_force = |it: &&Order| it.host == host && self.world.now <= it.end + WRITE_TIME;
        let orders: Vec<&Order> = self.foundings.orders.values().filter(is_in_force).collect();
        let which = if is_repeated(group) { "a second time" } else { "for the first time" };
        check!(!orders.is_empty(), "no-order", "host {id} founds group {group} {which}, unordered");
        let still_knows = |it: &&Witness| {
            it.group == group && self.hosts[it.host].knows_since.get(&group) == Some(&it.since)
        };
        let witness = |order: &Order| Some(order.witnesses.iter().find(still_knows)?.host + 1);
        let witnesses: Option<Vec<usize>> = orders.into_iter().map(witness).collect();
        check!(
            witnesses.as_ref().is_none_or(Vec::is_empty),
            "known-group",
            "host {id} founds group {group}, which the connected hosts {witnesses:?} know"
        );
    }
}
