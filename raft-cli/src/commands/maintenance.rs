//! The commands `snapshot`, `upgrade` and `verify`.

use std::collections::BTreeMap;

use raftcore_host::Status;
use raftcore_host::control::Call;
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, cell, items, named};
use crate::running::find_group;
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
        let before = find_group(running.groups(), *group);
        let from = before.map_or(0, |it| u64::from(it.machine_version));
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
    let find = |field: &str| results.done.iter().find(|(_, it)| !items(&it[field]).is_empty());
    let undecided = results.done.iter().find(|(group, found)| {
        find_group(running.groups(), *group).is_some_and(|it| lacks_majority(it, found))
    });
    let differing = undecided.or_else(|| find("differing"));
    let differing = differing.map(|(group, found)| advice(*group, found, undecided.is_some()));
    let silent = find("silent").map(|(group, found)| {
        let hosts = named("host", items(&found["silent"]));
        format!(
            "no state digest from {hosts} in group {group}: start the host, or use a longer \
             --timeout"
        )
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

/// Whether the members' states differ, and no majority of the voters shares one state. Replacing a
/// member's disk could then destroy the quorum.
fn lacks_majority(group: &Status, found: &Value) -> bool {
    let differing = items(&found["differing"]);
    let silent = items(&found["silent"]);
    let voters = group.members.iter().filter(|member| member.is_voter);
    let (others, agreeing): (Vec<_>, Vec<_>) = voters
        .map(|member| json!(member.host))
        .partition(|host| differing.contains(host) || silent.contains(host));
    !differing.is_empty() && agreeing.len() <= others.len()
}

/// Returns the error message for differing states. It gives only the guide's first step, because
/// the later ones depend on the cause, and a restart can erase the only correct state.
fn advice(group: u64, found: &Value, lacks_majority: bool) -> String {
    let hosts = named("host", items(&found["differing"]));
    let undecided =
        if lacks_majority { ", and no majority agrees: replace nothing yet" } else { "" };
    let stopped = match items(&found["silent"]) {
        [] => "",
        _ => " Copy a stopped member's folder and database before you start it.",
    };
    format!(
        "the state differs on {hosts} in group {group}{undecided}. Restart nothing, pause a \
         rollout, and block the clients. If `apply` has changed without a version, first read \
         \"A changed `apply`\" in docs/src/host-repairs.md. If `save` omits a field, read that \
         field out.{stopped} Then back up every member, but only as \"States that differ\" in the \
         guide (docs/src/host-repairs.md) says. Equal states that save different bytes only need \
         `state_digest`"
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::running::tests::group_status;

    #[test]
    fn verify_advises_no_repair_unless_most_voters_agree_with_each_other() {
        let lacks = |voters: u64, differing: &[u64], silent: &[u64]| {
            let member = |host| json!({ "host": host, "is_voter": host <= voters });
            let group = json!({ "group": 1, "members": (1..=7).map(member).collect::<Value>() });
            lacks_majority(
                &group_status(&group),
                &json!({ "differing": differing, "silent": silent }),
            )
        };
        assert!(lacks(3, &[1, 3], &[2]));
        assert!(lacks(5, &[1], &[2, 3]));
        assert_eq!([lacks(3, &[1], &[]), lacks(5, &[1], &[2])], [false, false]);
        assert!(!lacks(3, &[], &[2, 3]));
    }

    #[test]
    fn differing_states_get_the_first_step_with_or_without_a_majority() {
        for (lacks_majority, silent) in [(false, 0), (false, 1), (true, 0), (true, 1)] {
            let found = json!({ "differing": [1], "silent": vec![2; silent] });
            let text = advice(1, &found, lacks_majority);
            let parts = ["Restart nothing", "omits a field", "back up", "guide", "state_digest"];
            let places = parts.map(|part| text.find(part));
            assert!(places[0].is_some() && places.is_sorted(), "{text}");
            assert!(!text.contains("raftcore backup"), "{text}");
            assert_eq!(text.contains("replace nothing yet"), lacks_majority, "{text}");
            assert_eq!(text.contains("before you start it"), silent > 0, "{text}");
            assert!(text.find("before you start it") < text.find("back up"), "{text}");
        }
    }
}
