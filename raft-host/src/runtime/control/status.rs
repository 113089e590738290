//! The status of a whole host, as the CLI receives it.

use crate::runtime::Link;
use crate::types::control::HostStatus;
use crate::types::lock;
use crate::types::metrics::Metrics;

/// The status with the groups in `wanted`, or with all groups if `wanted` is empty.
pub(crate) fn status(link: &Link, wanted: &[u64]) -> HostStatus {
    let Metrics { mut groups, is_space_short, certificate_days, authority_days, .. } =
        link.metrics();
    let is_wanted = |group| wanted.is_empty() || wanted.contains(&group);
    groups.retain(|status| is_wanted(status.group));
    let is_open = |group: &u64| groups.binary_search_by_key(group, |it| it.group).is_ok();
    let stored = link.shared_status.stored();
    let unopened_groups =
        stored.iter().copied().filter(|it| is_wanted(*it) && !is_open(it)).collect();
    let left_groups = groups.iter().map(|it| it.group).filter(|it| !stored.contains(it)).collect();
    let mut failed_openings = link.shared_status.failed_openings();
    failed_openings.retain(|group, _| is_wanted(*group));
    // Report connection errors only for hosts that are a member of some group. This hides the
    // errors of removed hosts, for example. If a group does not know its members yet, report the
    // errors of all hosts.
    let is_needed = |host| {
        let mut tables = groups.iter().map(|group| &group.members);
        tables.any(|members| members.is_empty() || members.iter().any(|it| it.host == host))
    };
    let stopped = link.shared_status.failure();
    let is_stalled = link.shared_status.is_stalled();
    let now = link.now();
    let problems = lock(&link.problems);
    HostStatus {
        host: link.host,
        address: link.address.clone(),
        stopped,
        is_space_short,
        is_stalled,
        certificate_days: certificate_days.map(|days| days.floor() as i64),
        authority_days: authority_days.map(|days| days.floor() as i64),
        warnings: problems
            .warnings(now)
            .filter(|it| it.group == 0 || is_wanted(it.group))
            .collect(),
        connection_errors: problems.connections(now).filter(|it| is_needed(it.host)).collect(),
        unopened_groups,
        left_groups,
        failed_openings,
        unfounded_groups: groups.iter().filter(|it| it.awaits_order).map(|it| it.group).collect(),
        preferred_leaders: link.preferred_leaders.iter().copied().collect(),
        groups,
    }
}
