//! Finds the hosts that a recovery would count as lost, although they seem to be running.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use raftcore_host::{RecoveryAction, RecoveryPlan, RecoveryStep, Rejoining};

use crate::failure::{Failure, Result};
use crate::output::named;
use crate::shell;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

fn accepts_connections(address: &str) -> bool {
    let mut resolved = address.to_socket_addrs().into_iter().flatten();
    resolved.any(|it| TcpStream::connect_timeout(&it, CONNECT_TIMEOUT).is_ok())
}

/// Returns those hosts, once for each of their groups. Each address is tried only once.
pub(super) fn running(plan: &RecoveryPlan) -> Vec<&Rejoining> {
    let mut tried = BTreeMap::new();
    let mut is_running =
        |address| *tried.entry(address).or_insert_with(|| accepts_connections(address));
    let given_up = plan.rejoining.iter().filter(|it| it.is_given_up);
    given_up.filter(|it| it.address.as_deref().is_some_and(&mut is_running)).collect()
}

/// Fails if the `running` hosts are a majority of a group's voters. They may be empty replacements,
/// but only the operator can know that.
pub(super) fn check_no_majority(plan: &RecoveryPlan, running: &[&Rejoining]) -> Result<()> {
    let has_majority = |step: &&RecoveryStep| {
        running.iter().filter(|it| it.group == step.group && it.is_voter).count() > step.voters / 2
    };
    let groups: Vec<u64> = plan.steps.iter().filter(has_majority).map(|it| it.group).collect();
    if groups.is_empty() {
        return Ok(());
    }
    Err(Failure::failed(format!(
        "nothing was changed: a majority of the voters of {} is running. Name the groups to \
         recover with --group. Include{} only if the running hosts have lost their data, as \
         replacements on empty folders have",
        named("group", &groups),
        shell::groups(&groups)
    )))
}

/// Names each `running` host. `command` is the recovery's command line without `--group`.
pub(super) fn warnings(plan: &RecoveryPlan, running: &[&Rejoining], command: &str) -> Vec<String> {
    let mut hosts: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for lost in running {
        if let Some(address) = &lost.address {
            hosts.entry((lost.host, address)).or_default().push(lost.group);
        }
    }
    let warning = |((host, address), groups): (&(u64, &String), &Vec<u64>)| {
        format!(
            "Warning: host {host} accepts connections at {address}. If it still has its data, this \
             recovery splits {}: stop that host, and add its report.",
            named("group", groups)
        )
    };
    let mut lines: Vec<String> = hosts.iter().map(warning).collect();
    let at_risk: BTreeSet<u64> = hosts.into_values().flatten().collect();
    let changed = plan.steps.iter().filter(|step| step.action != RecoveryAction::Keep);
    let others: Vec<u64> = changed.map(|it| it.group).filter(|it| !at_risk.contains(it)).collect();
    if !lines.is_empty() && !others.is_empty() {
        lines.push(format!(
            "To recover only the other groups, run `{command}{}`.",
            shell::groups(&others)
        ));
    }
    lines
}
