//! Advice for the operator of a group whose members are lost or unreachable. Adding a member needs
//! a leader, so the advice depends on how many voters are left.

use raftcore_host::repair;
use serde_json::Value;

use crate::output::{cell, items, named};

/// A host counts as unreachable after this many seconds without contact. Even idle hosts stay in
/// contact, because they ping each other.
const SILENT_SECONDS: f64 = 5.0;
const RECOVER: &str = "stop the survivors, and run `raftcore recover inspect` on each";

/// The host ids of the voters that match a predicate.
fn voters(group: &Value, fits: impl Fn(&Value) -> bool) -> Vec<&Value> {
    let members = items(&group["members"]).iter();
    members.filter(|it| it["is_voter"] == true && fits(it)).map(|it| &it["host"]).collect()
}

fn is_lost(member: &Value) -> bool {
    member["is_lost"] == true
}

/// Whether the voters that still have their data are less than a majority.
fn is_quorum_lost(group: &Value) -> bool {
    let lost = voters(group, is_lost).len();
    lost > 0 && 2 * lost >= voters(group, |_| true).len()
}

/// Whether this member is running but sees no quorum, so that membership changes cannot succeed.
pub(super) fn lacks_quorum(group: &Value) -> bool {
    let is_running = group["stopped"].is_null() && !items(&group["members"]).is_empty();
    is_running && (group["leader"].is_null() || is_quorum_lost(group))
}

/// Returns advice for the operator about members that have lost their disk or are unreachable.
pub(super) fn about_members(group: &Value, host: &Value) -> Vec<String> {
    let id = &group["group"];
    let lost = items(&group["members"]).iter().filter(|member| is_lost(member));
    let has_lost = |it: &Value| format!("Group {id}: host {} has lost its disk", it["host"]);
    if lacks_quorum(group) {
        return lost.map(|it| has_lost(it) + ".").chain(without_quorum(group, host)).collect();
    }
    // If this member has stopped, it rejects calls and knows no leader. The advice must then send
    // the user to another member to run `members add`.
    let place = if group["stopped"].is_null() { "" } else { " on a member that has a leader" };
    let cure = |it: &Value| {
        let host = &it["host"];
        let address = cell(&it["address"]);
        format!("{}: run `raftcore members add FOLDER {host} {address}`{place}.", has_lost(it))
    };
    lost.map(cure).collect()
}

fn without_quorum(group: &Value, host: &Value) -> Option<String> {
    let id = &group["group"];
    if is_quorum_lost(group) {
        return Some(format!(
            "Group {id} has lost its quorum. Some hosts run without their old data folders: \
             restart them on those folders. If those folders are permanently lost, {RECOVER}."
        ));
    }
    let is_silent = |member: &Value| {
        let is_down =
            items(&host["connection_errors"]).iter().any(|it| it["host"] == member["host"]);
        let is_heard = member["last_contact"].as_f64().is_some_and(|ago| ago < SILENT_SECONDS);
        !is_lost(member) && member["host"] != group["host"] && (is_down || !is_heard)
    };
    let silent = voters(group, is_silent);
    // If a majority is reachable, give no advice. Either an election is in progress, or one of the
    // host's warnings already explains why there is no leader.
    let is_majority_missing =
        2 * (silent.len() + voters(group, is_lost).len()) >= voters(group, |_| true).len();
    (!silent.is_empty() && is_majority_missing && host["is_stalled"] != true).then(|| {
        format!(
            "Group {id} has no quorum: start {}, or repair the network. Only if too many folders \
             are permanently lost, {RECOVER}.",
            named("host", &silent)
        )
    })
}

/// If the host's message `reason` recommends `add_member`, returns a hint on recovering a lost
/// quorum. `add_member` needs a quorum, and the host cannot know whether the group still has one.
pub(super) fn about_being_added(reason: &str) -> Option<String> {
    let advice =
        format!("Adding this host needs a leader. If too few members are left, {RECOVER}.");
    reason.contains("add_member").then_some(advice)
}

/// Returns advice for a member that stopped because the application cannot decode a command.
pub(super) fn about_undecodable(group: u64, index: u64, reason: &str) -> Option<String> {
    let cure = repair::cure_if_undecodable(index, reason)?;
    Some(format!("The program cannot decode command {index} of group {group}: {cure}."))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// Returns the advice shown on host 1 of a group with three voters.
    fn advice(leader: Option<u64>, lost: &[u64], silent: &[u64]) -> String {
        let member = |host| {
            let heard = (!silent.contains(&host)).then_some(0.1);
            json!({
                "host": host, "address": "a:1", "is_voter": true, "is_lost": lost.contains(&host),
                "last_contact": heard,
            })
        };
        let members: Value = (1..=3).map(member).collect();
        let group = json!({ "group": 1, "host": 1, "leader": leader, "members": members });
        about_members(&group, &json!({})).concat()
    }

    #[test]
    fn advice_suggests_members_add_only_if_the_group_has_a_quorum() {
        assert!(advice(Some(1), &[3], &[]).contains("`raftcore members add FOLDER 3 a:1`"));
        assert_eq!(advice(None, &[], &[3]), "");
        for (advice, first_step) in [
            (advice(Some(1), &[2, 3], &[]), "without their old data folders"),
            (advice(None, &[3], &[2]), "start host 2,"),
            (advice(None, &[], &[2, 3]), "start hosts 2"),
        ] {
            assert!(advice.contains(first_step) && advice.contains("raftcore recover"), "{advice}");
            assert!(!advice.contains("members add"), "{advice}");
        }
    }
}
