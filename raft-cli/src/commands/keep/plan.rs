//! Compares the members of one group with the list, and decides what to change. It does no I/O.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raftcore_host::control::{Call, is_same_address};
use raftcore_host::{Health, MemberStatus, Status};

use super::list::List;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Change {
    pub(super) host: u64,
    /// The host's member number. It tells one loss of a disk from the next.
    member: Option<u64>,
    pub(super) cause: Cause,
    pub(super) call: Call,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Cause {
    New,
    Lost,
    Moved,
    Gone,
}

#[derive(Default)]
pub(super) struct Plan {
    /// At most one change for each host.
    pub(super) changes: Vec<Change>,
    pub(super) warnings: Vec<String>,
}

/// What the looks at a group have shown, while this host has led it in one term.
pub(super) struct Watch {
    /// The end of the log at the first look. Until that is applied, the members may be outdated.
    first_last: u64,
    /// For each member number and its health: since when every look has shown that health.
    since: BTreeMap<(u64, Option<Health>), Instant>,
    gone_after: Duration,
}

impl Watch {
    pub(super) fn new(group: &Status, gone_after: Duration) -> Self {
        Self { first_last: group.last, since: BTreeMap::new(), gone_after }
    }

    pub(super) fn observe(&mut self, group: &Status, now: Instant) {
        let before = std::mem::take(&mut self.since);
        for health in group.members.iter().map(health_of) {
            let since = before.get(&health).copied().unwrap_or(now);
            self.since.insert(health, since);
        }
    }

    /// Whether the member's health has been the same for `gone_after`.
    fn has_lasted(&self, member: &MemberStatus, now: Instant) -> bool {
        self.since.get(&health_of(member)).is_some_and(|since| now - *since >= self.gone_after)
    }

    pub(super) fn plan(&self, group: &Status, list: &List, now: Instant) -> Plan {
        let mut plan = Plan::default();
        if group.applied < self.first_last {
            return plan;
        }
        if let Err(warning) = check_own_address(group, list) {
            plan.warnings.push(warning);
            return plan;
        }
        // A host has two entries while a new member replaces its old one.
        let mut hosts: BTreeMap<u64, Vec<&MemberStatus>> = BTreeMap::new();
        for member in &group.members {
            hosts.entry(member.host).or_default().push(member);
        }
        for (&host, address) in list {
            match hosts.remove(&host).unwrap_or_default()[..] {
                [] => plan.add(host, address, None, Cause::New),
                [member] => plan.keep(member, address, self.has_lasted(member, now)),
                _ => {}
            }
        }
        // Only the hosts that are not listed are left.
        let are_all_down = hosts.values().flatten().all(is_down);
        for (host, members) in hosts {
            if are_all_down && members.iter().all(|member| self.has_lasted(member, now)) {
                let call = Call::RemoveMember(host);
                plan.changes.push(Change { host, member: None, cause: Cause::Gone, call });
            } else if !members.iter().all(is_down) {
                plan.warnings.push(format!(
                    "host {host} is in contact but not listed, so no host is removed: list it, \
                     run `raftcore wait-safe-to-stop FOLDER --leave-if-unlisted FILE` beside it, \
                     or remove it with `raftcore members remove`"
                ));
            } else {
                let seconds = self.gone_after.as_secs_f64();
                plan.warnings.push(format!(
                    "host {host} is down and not listed: it counts as gone after {seconds} s"
                ));
            }
        }
        plan
    }
}

impl Plan {
    fn keep(&mut self, member: &MemberStatus, listed: &str, has_lasted: bool) {
        let MemberStatus { host, ref address, .. } = *member;
        let has_moved = !address.is_empty() && !is_same_address(address, listed);
        // The leader knows the lag of a permanent learner as soon as that has joined.
        let has_joined = member.is_voter || member.never_votes && member.lag.is_some();
        if member.is_lost {
            self.add(host, listed, Some(member), Cause::Lost);
        } else if has_moved && !has_joined {
            self.add(host, listed, Some(member), Cause::Moved);
        } else if has_moved {
            self.warnings.push(format!(
                "host {host} is listed at {listed}, but is a member at {address}: correct the \
                 list, or start the host there. If it runs there, run `raftcore members add`"
            ));
        }
        if has_lasted && (!has_joined || member.is_lost) {
            let health = member.health.map_or("unknown", Health::name);
            self.warnings.push(format!(
                "host {host} has not joined, and its health is `{health}`: see `raftcore status` \
                 here and on that host"
            ));
        }
    }

    fn add(&mut self, host: u64, address: &str, member: Option<&MemberStatus>, cause: Cause) {
        let call = match member.is_some_and(|member| member.never_votes) {
            true => Call::AddLearner(host, address.to_owned()),
            false => Call::AddMember(host, address.to_owned()),
        };
        let member = member.map(|member| member.member);
        self.changes.push(Change { host, member, cause, call });
    }
}

/// Fails for a list that may be another cluster's. This host's address is the one that the group
/// knows, because the host may listen on all interfaces.
fn check_own_address(group: &Status, list: &List) -> Result<(), String> {
    let host = group.host;
    let own = group.members.iter().find(|it| it.member == group.member);
    let address = own.map_or("", |own| &own.address);
    if list.get(&host).is_some_and(|listed| is_same_address(listed, address)) {
        return Ok(());
    }
    let cause = match address {
        "" => "this host has announced no address: set its option `address`".to_owned(),
        address => format!("the list lacks this host as {host}={address}"),
    };
    Err(format!("nothing is changed, because {cause}"))
}

fn is_down(member: &&MemberStatus) -> bool {
    member.health == Some(Health::Down)
}

const fn health_of(member: &MemberStatus) -> (u64, Option<Health>) {
    (member.member, member.health)
}
