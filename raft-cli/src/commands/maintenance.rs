//! The commands `snapshot`, `upgrade` and `verify`.

use std::collections::BTreeMap;

use raftcore_host::control::Call;
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, cell, items, named};
use crate::running::id_of;
use crate::target::Target;
use crate::terminal::confirm;

pub(crate) fn snapshot(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let results = running.call("saving", &Call::Snapshot, &running.ids()?);
    let output = results.output(Some("index"));
    if results.done.is_empty() {
        return Ok(output);
    }
    let rows = results.done.iter().map(|(group, index)| [group.to_string(), cell(index)]);
    Ok(output.table(["group", "index"], rows))
}

pub(crate) fn upgrade(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let groups = running.ids()?;
    let raises = format!(
        "This upgrades {} to this program's state machine version.",
        named("group", &groups)
    );
    confirm(arguments, &[raises, "No member can go back to an older program afterwards.".into()])?;
    let mut results = running.call("upgrading", &Call::Upgrade, &groups);
    let mut changes = BTreeMap::<_, Vec<u64>>::new();
    for (group, result) in &mut results.done {
        let before = running.groups().iter().find(|it| id_of(it) == *group);
        let from = before.and_then(|it| it["machine_version"].as_u64()).unwrap_or(0);
        let to = result.as_u64().unwrap_or(0);
        changes.entry((from, to)).or_default().push(*group);
        *result = json!({ "previous_version": from, "version": to });
    }
    let lines = changes.iter().map(|((from, to), groups)| {
        let groups = named("group", groups);
        if from == to {
            let cause = "this host's program supports no later version";
            format!("The version of {groups} stays at {to}: {cause}.")
        } else {
            format!("The version of {groups} was raised from {from} to {to}.")
        }
    });
    Ok(results.output(None).lines(lines))
}

pub(crate) fn verify(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let results = running.call("comparing", &Call::Verify, &running.ids()?);
    let find = |field: &str| {
        let lists = results.done.iter().map(|(group, found)| (group, items(&found[field])));
        let (group, hosts) = lists.into_iter().find(|(_, hosts)| !hosts.is_empty())?;
        Some(format!("{} in group {group}", named("host", hosts)))
    };
    let undecided = results.done.iter().find_map(|(group, found)| {
        without_majority(running.groups().iter().find(|it| id_of(it) == *group)?, found)
    });
    let differing = undecided.or_else(|| {
        let cure = "fix the program, then replace that host's disk";
        find("differing").map(|hosts| format!("the state differs on {hosts}: {cure}"))
    });
    let silent = find("silent").map(|hosts| {
        format!("no state digest from {hosts}: start the host, or use a longer --timeout")
    });
    let failure = differing.map(Failure::failed).or(results.failure());
    let failure = failure.or(silent.map(Failure::failed));
    let row = |(group, found): &(u64, Value)| {
        let [index, differing, silent] =
            ["index", "differing", "silent"].map(|it| cell(&found[it]));
        [group.to_string(), index, differing, silent]
    };
    let header = ["group", "index", "differing", "silent"];
    let verdict = failure.is_none().then(|| "All members have the same state.".to_owned());
    let output = results.output(None).table(header, results.done.iter().map(row));
    Ok(output.lines(verdict).failing(failure))
}

/// Returns an error message if the members' states differ, and no majority of the voters shares one
/// state. The message warns against replacing a member's disk, because that could destroy the
/// quorum or the only correct state.
fn without_majority(group: &Value, found: &Value) -> Option<String> {
    let differing = items(&found["differing"]);
    let silent = items(&found["silent"]);
    let voters = items(&group["members"]).iter().filter(|member| member["is_voter"] == true);
    let (others, agreeing): (Vec<_>, Vec<_>) = voters
        .map(|member| &member["host"])
        .partition(|host| differing.contains(host) || silent.contains(host));
    if differing.is_empty() || agreeing.len() > others.len() {
        return None;
    }
    let cure = if silent.is_empty() {
        "Fix the program, and restore a new cluster from a backup of the host with the correct \
         state"
            .to_owned()
    } else {
        format!("Start {}, and repeat this command", named("silent host", silent))
    };
    let hosts = named("host", differing);
    let id = id_of(group);
    Some(format!(
        "the state differs on {hosts} in group {id}, and no majority agrees: replace nothing yet. \
         {cure}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn verify_advises_no_repair_unless_most_voters_agree_with_each_other() {
        let message = |voters: u64, differing: &[u64], silent: &[u64]| {
            let member = |host| json!({ "host": host, "is_voter": host <= voters });
            let group = json!({ "group": 1, "members": (1..=7).map(member).collect::<Value>() });
            without_majority(&group, &json!({ "differing": differing, "silent": silent }))
        };
        let tie = message(3, &[1, 3], &[2]).unwrap();
        assert!(
            tie.ends_with("replace nothing yet. Start silent host 2, and repeat this command"),
            "{tie}"
        );
        assert!(message(5, &[1], &[2, 3]).is_some());
        assert_eq!([message(3, &[1], &[]), message(5, &[1], &[2])], [None, None]);
        assert_eq!(message(3, &[], &[2, 3]), None);
    }
}
