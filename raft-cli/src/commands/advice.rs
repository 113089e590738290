//! The next step for a group that lacks members. Adding one needs a leader, so it depends on how
//! many voters are left.

use raftcore_host::repair;
use serde_json::Value;

use crate::output::{cell, items, named};

/// A host that was not heard for so many seconds counts as silent. Idle hosts ping each other.
const SILENT_SECONDS: f64 = 5.0;
const RECOVER: &str = "stop the survivors, and run `raftcore recover inspect` on each";

/// The hosts of the voters that pass a test.
fn voters(group: &Value, fits: impl Fn(&Value) -> bool) -> Vec<&Value> {
    let members = items(&group["members"]).iter();
    members.filter(|it| it["is_voter"] == true && fits(it)).map(|it| &it["host"]).collect()
}

fn is_lost(member: &Value) -> bool {
    member["is_lost"] == true
}

/// Whether the voters that have their data are no majority.
fn is_quorum_lost(group: &Value) -> bool {
    let lost = voters(group, is_lost).len();
    lost > 0 && 2 * lost >= voters(group, |_| true).len()
}

/// Whether this member knows the group, and that it cannot change its members at present.
pub(super) fn lacks_quorum(group: &Value) -> bool {
    let is_running = group["stopped"].is_null() && !items(&group["members"]).is_empty();
    is_running && (group["leader"].is_null() || is_quorum_lost(group))
}

/// What to do about the members of a group that are lost or silent.
pub(super) fn about_members(group: &Value, host: &Value) -> Vec<String> {
    let id = &group["group"];
    let lost = items(&group["members"]).iter().filter(|member| is_lost(member));
    let has_lost = |it: &Value| format!("Group {id}: host {} has lost its disk", it["host"]);
    if lacks_quorum(group) {
        return lost.map(|it| has_lost(it) + ".").chain(without_quorum(group, host)).collect();
    }
    // A member that has stopped takes no calls, and knows of no leader.
    let place = if group["stopped"].is_null() { "" } else { " on a member that has a leader" };
    let cure = |it: &Value| {
        let (host, address) = (&it["host"], cell(&it["address"]));
        format!("{}: run `raftcore members add FOLDER {host} {address}`{place}.", has_lost(it))
    };
    lost.map(cure).collect()
}

fn without_quorum(group: &Value, host: &Value) -> Option<String> {
    let id = &group["group"];
    if is_quorum_lost(group) {
        return Some(format!(
            "Group {id} has lost its quorum. Start those hosts on their old folders. If these are \
             gone for good, {RECOVER}."
        ));
    }
    let is_silent = |member: &Value| {
        let is_down =
            items(&host["connection_errors"]).iter().any(|it| it["host"] == member["host"]);
        let is_heard = member["last_contact"].as_f64().is_some_and(|ago| ago < SILENT_SECONDS);
        !is_lost(member) && member["host"] != group["host"] && (is_down || !is_heard)
    };
    let silent = voters(group, is_silent);
    // With a majority in reach, an election is under way, or the warnings have the cause.
    let is_majority_missing =
        2 * (silent.len() + voters(group, is_lost).len()) >= voters(group, |_| true).len();
    (!silent.is_empty() && is_majority_missing && host["is_stalled"] != true).then(|| {
        format!(
            "Group {id} has no quorum: start {}, or repair the network. Only if too many folders \
             are gone for good, {RECOVER}.",
            named("host", &silent)
        )
    })
}

/// For a host that is told to have itself added, and cannot know how the others are.
pub(super) fn about_being_added(reason: &str) -> Option<String> {
    let advice = format!("That needs a leader among the others. If too few are left, {RECOVER}.");
    reason.contains("add_member").then_some(advice)
}

/// The cure if `reason` says that the program cannot decode the command at which it has stopped.
pub(super) fn about_undecodable(group: u64, index: u64, reason: &str) -> Option<String> {
    let cure = repair::cure_if_undecodable(index, reason)?;
    Some(format!("The program cannot decode command {index} of group {group}: {cure}."))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    /// The advice on host 1 of three.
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
    fn a_member_is_to_be_added_only_with_a_quorum() {
        assert!(advice(Some(1), &[3], &[]).contains("`raftcore members add FOLDER 3 a:1`"));
        assert_eq!(advice(None, &[], &[3]), "");
        for (advice, first_step) in [
            (advice(Some(1), &[2, 3], &[]), "on their old folders"),
            (advice(None, &[3], &[2]), "start host 2,"),
            (advice(None, &[], &[2, 3]), "start hosts 2"),
        ] {
            assert!(advice.contains(first_step) && advice.contains("raftcore recover"), "{advice}");
            assert!(!advice.contains("members add"), "{advice}");
        }
    }
}
