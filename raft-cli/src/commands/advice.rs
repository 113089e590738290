//! Advice for the operator of a group whose members are lost or unreachable. Adding a member needs
//! a leader, so the advice depends on how many voters are left.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use raftcore_host::control::HostStatus;
use raftcore_host::repair::{CURE_FOR_UNDECODABLE, cure_for_command};
use raftcore_host::{MemberStatus, Status};

use crate::output::{all_named, named};
use crate::shell;

/// A host counts as unreachable after this time without contact. Even idle hosts stay in contact,
/// because they ping each other.
const SILENCE: Duration = Duration::from_secs(5);
/// Stands for the option `--group` in advice that several groups may share.
const GROUPS: &str = "\0";
/// Follows a host's advice to add it again. That needs a quorum, and the host cannot know whether
/// the group still has one.
pub(super) const ABOUT_BEING_ADDED: &str = "Adding this host needs a leader, so start the members \
    that are down. Only if too many folders are permanently lost, use `raftcore recover` \
    (docs/src/lost-quorum.md).";

/// The host ids of the voters that match a predicate.
fn voters(group: &Status, fits: impl Fn(&MemberStatus) -> bool) -> Vec<u64> {
    group.members.iter().filter(|it| it.is_voter && fits(it)).map(|it| it.host).collect()
}

const fn is_lost(member: &MemberStatus) -> bool {
    member.is_lost
}

/// Whether the voters that still have their data are less than a majority.
fn is_quorum_lost(group: &Status) -> bool {
    let lost = voters(group, is_lost).len();
    lost > 0 && 2 * lost >= voters(group, |_| true).len()
}

/// Whether this member is running but sees no quorum, so that membership changes cannot succeed.
pub(super) fn lacks_quorum(group: &Status) -> bool {
    let is_running = group.stopped.is_none() && !group.members.is_empty();
    is_running && (group.leader.is_none() || is_quorum_lost(group))
}

/// Returns the advice for groups that wait for `raftcore found`.
pub(super) fn about_founding(host: &HostStatus, folder: &Path) -> Option<String> {
    (!host.unfounded_groups.is_empty()).then(|| {
        format!(
            "{}: not founded. If this is the first start, run `raftcore found {}` once, on one \
             founder. Otherwise check this host's folder and volume instead, and start the other \
             hosts.",
            named("Group", &host.unfounded_groups),
            shell::path(folder)
        )
    })
}

/// Returns advice for the operator about members that have lost their disk or are unreachable.
/// Groups with the same trouble share one line.
pub(super) fn about_members(host: &HostStatus, folder: &Path) -> Vec<String> {
    let mut all: BTreeMap<String, Vec<u64>> = BTreeMap::new();
    for group in &host.groups {
        let lost = group.members.iter().filter(|member| member.is_lost);
        let lost = lost.map(|member| about_lost(member, group, folder));
        for advice in lost.chain(without_quorum(group, host)).chain(after_restore(group, folder)) {
            all.entry(advice).or_default().push(group.group);
        }
    }
    let line = |(advice, ids): (String, Vec<u64>)| {
        format!("{}: {}", named("Group", &ids), advice.replace(GROUPS, &shell::groups(&ids)))
    };
    all.into_iter().map(line).collect()
}

fn about_lost(member: &MemberStatus, group: &Status, folder: &Path) -> String {
    let host = member.host;
    if lacks_quorum(group) {
        return format!("host {host} has lost its disk.");
    }
    // A member that has stopped rejects calls, so the command must run on another.
    let (folder, place) = match group.stopped {
        None => (folder, ""),
        _ => (Path::new("FOLDER"), " on a member that has a leader"),
    };
    let add = shell::add(folder, (host, &member.address), member.never_votes, GROUPS);
    format!("host {host} has lost its disk: run `{add}`{place}.")
}

/// Of the groups that wait for hosts, only a restored one has a member here already.
fn after_restore(group: &Status, folder: &Path) -> Option<String> {
    (group.member != 0 && !group.waits_for.is_empty()).then(|| {
        let folder = shell::path(folder);
        format!(
            "restored, and serves nothing until a majority of its hosts has joined. Stop the old \
             cluster, and start {} without the old data. Correct an address with `raftcore \
             members add {folder} HOST ADDRESS{GROUPS}`. Only if a host is stopped for good, give \
             it up with `raftcore members remove {folder} HOST{GROUPS}`.",
            named("host", &group.waits_for)
        )
    })
}

fn without_quorum(group: &Status, host: &HostStatus) -> Option<String> {
    let members: Vec<_> = group.members.iter().map(|it| it.host).collect();
    let recover = format!(
        "stop the survivors among {}, and on each run `raftcore recover inspect FOLDER`, then \
         `raftcore recover continue FOLDER REPORTS{GROUPS}`",
        all_named("host", &members)
    );
    if !lacks_quorum(group) {
        return None;
    }
    if is_quorum_lost(group) {
        return Some(format!(
            "the quorum is lost. Some hosts run without their old data folders: restart them on \
             those folders. If those folders are permanently lost, {recover}."
        ));
    }
    let is_silent = |member: &MemberStatus| {
        let is_down = host.connection_errors.iter().any(|it| it.host == member.host);
        let is_heard = member.last_contact.is_some_and(|ago| ago < SILENCE);
        !member.is_lost && member.host != group.host && (is_down || !is_heard)
    };
    let silent = voters(group, is_silent);
    // If a majority is reachable, give no advice. Either an election is in progress, or one of the
    // host's warnings already explains why there is no leader.
    let is_majority_missing =
        2 * (silent.len() + voters(group, is_lost).len()) >= voters(group, |_| true).len();
    (!silent.is_empty() && is_majority_missing && !host.is_stalled).then(|| {
        format!(
            "there is no quorum: start {}, or repair the network. Only if too many folders are \
             permanently lost, {recover}.",
            named("host", &silent)
        )
    })
}

/// Returns advice for a member that stopped because the application cannot decode a command.
pub(super) fn about_undecodable(group: u64, index: u64, reason: &str) -> Option<String> {
    let cure = cure_for_command(index, reason).filter(|cure| *cure == CURE_FOR_UNDECODABLE)?;
    Some(format!("The program cannot decode command {index} of group {group}: {cure}."))
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;
    use crate::running::tests::group_status;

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
        let host = HostStatus { groups: vec![group_status(&group)], ..HostStatus::default() };
        about_members(&host, Path::new("my data")).concat()
    }

    #[test]
    fn advice_suggests_members_add_only_if_the_group_has_a_quorum() {
        let add = "`raftcore members add 'my data' 3 a:1 --group 1 --wait`";
        assert!(advice(Some(1), &[3], &[]).contains(add));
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
