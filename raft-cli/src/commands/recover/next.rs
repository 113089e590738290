//! The operator's next steps after recovering a lost quorum on one host's data folder, as shell
//! commands.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use raftcore_host::{RecoveryAction, RecoveryPlan, Rejoining};

use crate::output::named;

/// The CLI suggests `members add` commands with a `--group` list. It omits the list if the command
/// applies to all groups and there are more than this many.
const MAX_LISTED_GROUPS: usize = 20;

/// Quotes a word for the shell.
fn quoted(word: &str) -> String {
    let is_plain = |it: char| it.is_ascii_alphanumeric() || "/._-:@+=,".contains(it);
    if word.chars().all(is_plain) {
        return word.to_owned();
    }
    format!("'{}'", word.replace('\'', r"'\''"))
}

fn quoted_path(path: &Path) -> String {
    quoted(&path.to_string_lossy())
}

/// The `members add` commands that the operator runs on this host to add the other hosts.
pub(super) fn additions(plan: &RecoveryPlan, folder: &Path) -> Vec<String> {
    let mut hosts: BTreeMap<_, Vec<String>> = BTreeMap::new();
    for Rejoining { group, host, address, is_learner, .. } in &plan.rejoining {
        hosts.entry((host, address, *is_learner)).or_default().push(group.to_string());
    }
    let command =
        |((host, address, is_learner), groups): ((_, &Option<String>, _), Vec<String>)| {
            let address = address.as_deref().map_or_else(|| "ADDRESS".to_owned(), quoted);
            let are_all = groups.len() > MAX_LISTED_GROUPS && groups.len() == plan.steps.len();
            let groups =
                if are_all { String::new() } else { format!(" --group {}", groups.join(",")) };
            let role = if is_learner { "--learner" } else { "--wait" };
            format!("raftcore members add {} {host} {address}{groups} {role}", quoted_path(folder))
        };
    hosts.into_iter().map(command).collect()
}

/// Returns the operator's next steps as numbered lines. `others` names the other surviving hosts.
/// `reports` holds the paths of the report files, or `None` if those files do not include every
/// survivor's report.
pub(super) fn steps(
    plan: &RecoveryPlan,
    folder: &Path,
    others: &[String],
    reports: Option<&[PathBuf]>,
) -> Vec<String> {
    let mut steps: Vec<(String, Vec<String>)> = Vec::new();
    if !others.is_empty() {
        let files = |paths: &[PathBuf]| paths.iter().map(|it| quoted_path(it)).collect::<Vec<_>>();
        let files =
            reports.map_or_else(|| "ALL_REPORTS".to_owned(), |paths| files(paths).join(" "));
        let text = format!("If not done yet, run this on {}, with its folder:", others.join(", "));
        steps.push((text, vec![format!("raftcore recover continue FOLDER {files}")]));
    }
    let mut left: BTreeMap<Option<u64>, Vec<u64>> = BTreeMap::new();
    for step in plan.steps.iter().filter(|step| step.action == RecoveryAction::Leave) {
        left.entry(step.newest_host).or_default().push(step.group);
    }
    if !left.is_empty() {
        let groups = named("group", &left.values().flatten().collect::<Vec<_>>());
        steps.push((
            format!("If this host's state machine has a database for {groups}, move it away."),
            vec![],
        ));
    }
    let start = "Start the survivors. Start lost hosts on empty folders, with the option \
                 `first_start` set to join.";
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
        steps.push((text.to_owned(), vec![format!("rm -r {}", quoted_path(&folder.join(copy)))]));
    }
    let lines = (1..).zip(steps).flat_map(|(number, (text, commands))| {
        let commands = commands.into_iter().map(|command| format!("     {command}"));
        [format!("{number}. {text}")].into_iter().chain(commands)
    });
    lines.collect()
}
