//! The status of a whole host, as the CLI receives it.

use crate::runtime::Link;
use crate::types::metrics::Metrics;
use crate::types::status::Status;
use crate::types::{json, lock};

/// The status as JSON, for the groups in `wanted`, or for all groups if `wanted` is empty.
pub(crate) fn status(link: &Link, wanted: &[u64]) -> String {
    let Metrics { mut groups, is_space_short, certificate_days, authority_days, .. } =
        link.metrics();
    let is_wanted = |group| wanted.is_empty() || wanted.contains(&group);
    groups.retain(|status| is_wanted(status.group));
    let is_open = |group: &u64| groups.binary_search_by_key(group, |it| it.group).is_ok();
    let stored = link.shared_status.stored();
    let unopened: Vec<_> = stored.iter().filter(|it| is_wanted(**it) && !is_open(it)).collect();
    let left: Vec<_> = groups.iter().map(|it| it.group).filter(|it| !stored.contains(it)).collect();
    // Report connection errors only for hosts that are a member of some group. This hides the
    // errors of removed hosts, for example. If a group does not know its members yet, report the
    // errors of all hosts.
    let is_needed = |host| {
        let mut tables = groups.iter().map(|group| &group.members);
        tables.any(|members| members.is_empty() || members.iter().any(|it| it.host == host))
    };
    let (warnings, connection_errors) = {
        let now = link.now();
        let problems = lock(&link.problems);
        (problems.warnings(is_wanted, now), problems.connections(is_needed, now))
    };
    let groups: Vec<String> = groups.iter().map(Status::to_json).collect();
    let address = json::string(&link.address);
    json::object(&[
        ("host", &link.host),
        ("address", &address),
        ("stopped", &json::optional(link.shared_status.failure().as_deref().map(json::string))),
        ("is_space_short", &is_space_short),
        ("is_stalled", &link.shared_status.is_stalled()),
        ("certificate_days", &json::optional(certificate_days.map(f64::floor))),
        ("authority_days", &json::optional(authority_days.map(f64::floor))),
        ("warnings", &warnings),
        ("connection_errors", &connection_errors),
        ("groups", &json::array(&groups)),
        ("unopened_groups", &json::array(&unopened)),
        ("left_groups", &json::array(&left)),
        ("preferred_leaders", &json::array(&Vec::from_iter(&link.preferred_leaders))),
    ])
}
