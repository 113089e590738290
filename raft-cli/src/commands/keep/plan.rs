//! Compares the members of one group with the list, and decides what to change. It does no I/O.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use raftcore_host::control::{Call, is_same_address};
use serde_json::Value;

use super::list::List;
use crate::output::{cell, items};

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
    since: BTreeMap<(u64, String), Instant>,
    gone_after: Duration,
}

impl Watch {
    pub(super) fn new(group: &Value, gone_after: Duration) -> Self {
        Self { first_last: number(group, "last"), since: BTreeMap::new(), gone_after }
    }

    pub(super) fn observe(&mut self, group: &Value, now: Instant) {
        let before = std::mem::take(&mut self.since);
        for health in items(&group["members"]).iter().map(health_of) {
            let since = before.get(&health).copied().unwrap_or(now);
            self.since.insert(health, since);
        }
    }

    /// Whether the member's health has been the same for `gone_after`.
    fn has_lasted(&self, member: &Value, now: Instant) -> bool {
        self.since.get(&health_of(member)).is_some_and(|since| now - *since >= self.gone_after)
    }

    pub(super) fn plan(&self, group: &Value, list: &List, now: Instant) -> Plan {
        let mut plan = Plan::default();
        if number(group, "applied") < self.first_last {
            return plan;
        }
        if let Err(warning) = check_own_address(group, list) {
            plan.warnings.push(warning);
            return plan;
        }
        // A host has two entries while a new member replaces its old one.
        let mut hosts: BTreeMap<u64, Vec<&Value>> = BTreeMap::new();
        for member in items(&group["members"]) {
            hosts.entry(number(member, "host")).or_default().push(member);
        }
        for (&host, address) in list {
            match hosts.remove(&host).unwrap_or_default()[..] {
                [] => plan.add(host, address, None, Cause::New),
                [member] => plan.keep(member, address, self.has_lasted(member, now)),
                _ => {}
            }
        }
        // Only the hosts that are not listed are left.
        let are_all_down = hosts.values().flatten().all(|member| is_down(member));
        for (host, members) in hosts {
            if are_all_down && members.iter().all(|member| self.has_lasted(member, now)) {
                let call = Call::RemoveMember(host);
                plan.changes.push(Change { host, member: None, cause: Cause::Gone, call });
            } else if !members.iter().all(|member| is_down(member)) {
                plan.warnings.push(format!(
                    "host {host} is in contact but not listed, so no host is removed: stop it, or \
                     list it"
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
    fn keep(&mut self, member: &Value, listed: &str, has_lasted: bool) {
        let host = number(member, "host");
        // A founder has no address until it has announced one.
        let address = member["address"].as_str().unwrap_or_default();
        let has_moved = !address.is_empty() && !is_same_address(address, listed);
        // The leader knows the lag of a permanent learner as soon as that has joined.
        let has_joined =
            member["is_voter"] == true || member["never_votes"] == true && !member["lag"].is_null();
        if member["is_lost"] == true {
            self.add(host, listed, Some(member), Cause::Lost);
        } else if has_moved && !has_joined {
            self.add(host, listed, Some(member), Cause::Moved);
        } else if has_moved {
            self.warnings.push(format!(
                "host {host} is listed at {listed}, but is a member at {address}: correct the \
                 list, or start the host there. If it runs there, run `raftcore members add`"
            ));
        }
        if has_lasted && (!has_joined || member["is_lost"] == true) {
            let health = cell(&member["health"]);
            self.warnings.push(format!(
                "host {host} has not joined, and its health is `{health}`: see `raftcore status` \
                 here and on that host"
            ));
        }
    }

    fn add(&mut self, host: u64, address: &str, member: Option<&Value>, cause: Cause) {
        let call = match member.is_some_and(|member| member["never_votes"] == true) {
            true => Call::AddLearner(host, address.to_owned()),
            false => Call::AddMember(host, address.to_owned()),
        };
        let member = member.map(|member| number(member, "member"));
        self.changes.push(Change { host, member, cause, call });
    }
}

/// Fails for a list that may be another cluster's. This host's address is the one that the group
/// knows, because the host may listen on all interfaces.
fn check_own_address(group: &Value, list: &List) -> Result<(), String> {
    let host = number(group, "host");
    let own = items(&group["members"]).iter().find(|it| it["member"] == group["member"]);
    let address = &own.unwrap_or(&Value::Null)["address"];
    if list.get(&host).is_some_and(|listed| is_same_address(listed, &cell(address))) {
        return Ok(());
    }
    let cause = match address.as_str().unwrap_or_default() {
        "" => "this host has announced no address: set its option `address`".to_owned(),
        address => format!("the list lacks this host as {host}={address}"),
    };
    Err(format!("nothing is changed, because {cause}"))
}

fn health_of(member: &Value) -> (u64, String) {
    (number(member, "member"), cell(&member["health"]))
}

fn is_down(member: &Value) -> bool {
    member["health"] == "down"
}

pub(super) fn number(object: &Value, field: &str) -> u64 {
    object[field].as_u64().unwrap_or(0)
}
