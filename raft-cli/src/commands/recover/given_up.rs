//! Warns about hosts that a recovery would count as lost, although they seem to be running.

use std::collections::{BTreeMap, BTreeSet};
use std::net::{TcpStream, ToSocketAddrs};
use std::time::Duration;

use raftcore_host::{RecoveryAction, RecoveryPlan};

use crate::output::named;
use crate::shell;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);

fn accepts_connections(address: &str) -> bool {
    let mut resolved = address.to_socket_addrs().into_iter().flatten();
    resolved.any(|it| TcpStream::connect_timeout(&it, CONNECT_TIMEOUT).is_ok())
}

/// Names each such host. `command` is the recovery's command line without `--group`.
pub(super) fn warnings(plan: &RecoveryPlan, command: &str) -> Vec<String> {
    let mut hosts: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for lost in plan.rejoining.iter().filter(|it| it.is_given_up) {
        if let Some(address) = &lost.address {
            hosts.entry((lost.host, address)).or_default().push(lost.group);
        }
    }
    hosts.retain(|(_, address), _| accepts_connections(address));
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
