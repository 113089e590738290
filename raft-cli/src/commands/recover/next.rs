//! The operator's next steps after recovering a lost quorum on one host's data folder, as shell
//! commands.

use std::collections::BTreeMap;
use std::path::Path;

use raftcore_host::{RecoveryAction, RecoveryPlan, Rejoining};

use crate::output::named;
use crate::shell;

/// The `members add` commands that the operator runs on this host to add the other hosts.
pub(super) fn additions(plan: &RecoveryPlan, folder: &Path) -> Vec<String> {
    let left = super::groups_with(plan, RecoveryAction::Leave);
    let mut commands: BTreeMap<_, Vec<u64>> = BTreeMap::new();
    for Rejoining { group, host, address, is_learner, .. } in &plan.rejoining {
        if left.binary_search(group).is_err() {
            let address = address.as_deref().unwrap_or_default();
            commands.entry(((*host, address), *is_learner)).or_default().push(*group);
        }
    }
    let add = |((at, is_learner), ids): (_, Vec<_>)| {
        shell::add(folder, at, is_learner, &shell::groups(&ids))
    };
    commands.into_iter().map(add).collect()
}

/// Returns the operator's next steps as numbered lines. `others` names the other surviving hosts.
/// `arguments` holds the reports and the groups for their `recover continue`.
pub(super) fn steps(
    plan: &RecoveryPlan,
    folder: &Path,
    others: &[String],
    arguments: &str,
) -> Vec<String> {
    let mut steps: Vec<(String, Vec<String>)> = Vec::new();
    if !others.is_empty() {
        let text = format!("If not done yet, run this on {}, with its folder:", others.join(", "));
        steps.push((text, vec![format!("raftcore recover continue FOLDER{arguments}")]));
    }
    let mut left: BTreeMap<Option<u64>, Vec<u64>> = BTreeMap::new();
    for step in plan.steps.iter().filter(|step| step.action == RecoveryAction::Leave) {
        left.entry(step.newest_host).or_default().push(step.group);
    }
    if !left.is_empty() {
        let groups = named("group", &left.values().flatten().collect::<Vec<_>>());
        steps.push((
            format!(
                "If this host's state machine has a database for {groups}, move it away. Keep it \
                 until you have checked that no data is missing."
            ),
            vec![],
        ));
    }
    let start = "Start the survivors. Move any folder and database of a lost host aside, and start \
                 that host. On loopback addresses, set its option `first_start` to join.";
    steps.push((start.to_owned(), vec![]));
    let additions = additions(plan, folder);
    if !additions.is_empty() {
        steps
            .push(("On this host, add each host that should be a member again:".into(), additions));
    }
    for (host, groups) in left {
        let host = super::host_name(host);
        let groups = named("group", &groups);
        let text = format!(
            "Add this host to {groups} on {host}: `recover continue` on that host prints the \
             command."
        );
        steps.push((text, vec![]));
    }
    if let Some(copy) = &plan.set_aside {
        let text = "When all hosts are members again and no data is missing, delete the copy of \
                    the original folder:";
        steps.push((text.to_owned(), vec![format!("rm -r {}", shell::path(&folder.join(copy)))]));
    }
    let lines = (1..).zip(steps).flat_map(|(number, (text, commands))| {
        let commands = commands.into_iter().map(|command| format!("     {command}"));
        [format!("{number}. {text}")].into_iter().chain(commands)
    });
    lines.collect()
}
