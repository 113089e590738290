//! The commands `members` and `leader`.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use raftcore_host::control::Call;
use raftcore_host::{ErrorKind, Status};
use serde_json::{Value, json};

use super::status::{member_table, state};
use crate::arguments::Arguments;
use crate::failure::{Code, Failure, Result};
use crate::output::{Output, cell, named};
use crate::running::{Results, Running};
use crate::target::Target;
use crate::terminal::{confirm, tell};

/// The time after a refusal until the tool asks again.
const PAUSE: Duration = Duration::from_millis(250);

pub(crate) fn list(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let entry = |it: &Status| json!({ "group": it.group, "members": it.members });
    let groups: Value = running.groups().iter().map(entry).collect();
    let unknown = running.groups().iter().filter(|group| group.members.is_empty());
    let remark = |it: &Status| {
        format!("Group {} has no members here yet: {}.", it.group, state(it, &running.status))
    };
    let remarks: Vec<String> = unknown.map(remark).collect();
    let has_rows = remarks.len() < running.groups().len();
    let rows = if has_rows { member_table(running.groups()) } else { Vec::new() };
    Ok(Output::new(json!({ "groups": groups })).lines(rows).lines(remarks))
}

fn has_member(group: &Status, host: u64) -> bool {
    group.members.iter().any(|member| member.host == host)
}

/// Returns the groups given by `--group`. Without that option, returns the groups that have one of
/// `hosts` as a member, according to the running host's status. That status may be slightly stale,
/// so if it shows no such group, returns all groups.
fn groups_with(running: &Running, arguments: &Arguments<'_>, hosts: &[u64]) -> Result<Vec<u64>> {
    let found = running.ids_where(|group| hosts.iter().any(|host| has_member(group, *host)));
    if found.is_empty() || !arguments.groups().is_empty() { running.ids() } else { Ok(found) }
}

pub(crate) fn add(arguments: &Arguments<'_>) -> Result<Output> {
    let host: u64 = arguments.value("HOST");
    let address: String = arguments.value("ADDRESS");
    let mut running = Target::running(arguments)?;
    let groups = running.ids()?;
    let new = running.ids_where(|group| !has_member(group, host));
    // Without `--group`, the host is added to all groups. If it is already in some groups but not
    // in all, that may be deliberate, so ask for confirmation.
    if arguments.groups().is_empty() && !new.is_empty() && new.len() < groups.len() {
        let new = named("group", &new);
        let line = format!("Host {host} is in only some groups. This command adds it to {new}.");
        confirm(
            arguments,
            &[line, "To avoid that, choose the host's groups with --group.".into()],
        )?;
    }
    let (call, role): (fn(_, _) -> _, _) = match arguments.flag("learner") {
        true => (Call::AddLearner, "learner"),
        false => (Call::AddMember, "voter"),
    };
    let added = running.call("adding the host", &call(host, address.clone()), &groups);
    let was_added = format!("Host {host} was added to");
    if !arguments.flag("wait") || !added.failed.is_empty() {
        return Ok(added.report(None, &was_added));
    }
    tell(&format!("{was_added} {}.", named("group", &groups)));
    let waited = wait_for_role(&mut running, &Call::WaitUntilAt(host, address), &groups);
    Ok(waited.report(None, &format!("Host {host} is a {role} in")))
}

/// Waits for an added host. A refusal is shown at once, but does not end the wait: the host may be
/// about to restart, or its address may lead to another machine for a while.
fn wait_for_role(running: &mut Running, call: &Call, groups: &[u64]) -> Results {
    let began = Instant::now();
    let timeout = running.timeout;
    let mut shown = BTreeSet::new();
    loop {
        let mut results = running.call("waiting for the host", call, groups);
        let refusal = results.failed.first().and_then(|(_, failure)| failure.refusal.as_ref());
        running.timeout = timeout.saturating_sub(began.elapsed() + PAUSE);
        let Some(refusal) = refusal.filter(|_| running.timeout >= PAUSE) else {
            // The host stays added, and may still get its role.
            for (_, failure) in &mut results.failed {
                if let Some(mut error) = failure.refusal.take() {
                    error.kind = ErrorKind::OutcomeUnknown;
                    failure.message = error.to_string();
                }
                failure.code = Code::Unknown;
            }
            return results;
        };
        if shown.insert(refusal.explanation()) {
            tell(&format!("Still waiting, despite this refusal: {}", refusal.explanation()));
        }
        std::thread::sleep(PAUSE);
    }
}

pub(crate) fn remove(arguments: &Arguments<'_>) -> Result<Output> {
    let host = arguments.value("HOST");
    let running = Target::running(arguments)?;
    let groups = groups_with(&running, arguments, &[host])?;
    if has_any(&running, &[host]) {
        confirm(arguments, &[leaves(host, &groups)])?;
    } else {
        refuse_unless_confirmed(arguments, host)?;
    }
    let results = running.call("removing the host", &Call::RemoveMember(host), &groups);
    Ok(results.report(None, &format!("Host {host} was removed from")))
}

pub(crate) fn replace(arguments: &Arguments<'_>) -> Result<Output> {
    let old = arguments.value("OLD");
    let new = arguments.value("NEW");
    let running = Target::running(arguments)?;
    // An earlier `members replace` may have been interrupted after it removed the old host. The
    // group then lists the new host and not the old one, but the replacement may still be
    // unfinished. So select the groups that contain the old host or the new host.
    let groups = groups_with(&running, arguments, &[old, new])?;
    if !has_any(&running, &[old, new]) {
        refuse_unless_confirmed(arguments, old)?;
    } else if old != new {
        confirm(arguments, &[leaves(old, &groups), format!("Host {new} replaces it.")])?;
    }
    let call = Call::ReplaceMember(old, new, arguments.value("ADDRESS"));
    let results = running.call("replacing the host", &call, &groups);
    Ok(results.report(None, &format!("Host {new} has replaced host {old} in")))
}

fn has_any(running: &Running, hosts: &[u64]) -> bool {
    running.groups().iter().any(|group| hosts.iter().any(|host| has_member(group, *host)))
}

/// Called when the running host's status does not list `host` as a member. Fails with "not a
/// member", unless `--yes` was given. `--yes` overrides the check because the status may be stale.
fn refuse_unless_confirmed(arguments: &Arguments<'_>, host: u64) -> Result<()> {
    if arguments.flag("yes") {
        return Ok(());
    }
    Err(Failure::failed(format!("host {host} is not a member: see `raftcore members list`")))
}

fn leaves(host: u64, groups: &[u64]) -> String {
    let groups = named("group", groups);
    format!("Host {host} leaves {groups}. Its copy of the data is lost; other members keep theirs.")
}

pub(crate) fn show_leader(arguments: &Arguments<'_>) -> Result<Output> {
    let entry = |group: &Status| {
        let leader = json!(group.members.iter().rfind(|it| Some(it.host) == group.leader));
        json!({
            "group": group.group, "leader": group.leader, "term": group.term,
            "address": leader["address"], "metadata": leader["metadata"],
        })
    };
    let groups: Vec<Value> = Target::running(arguments)?.groups().iter().map(entry).collect();
    let header = ["group", "leader", "term", "address", "metadata"];
    let rows = groups.iter().map(|group| header.map(|field| cell(&group[field])));
    Ok(Output::new(json!({ "groups": groups })).table(header, rows))
}

pub(crate) fn transfer(arguments: &Arguments<'_>) -> Result<Output> {
    let host = arguments.value("HOST");
    let running = Target::running(arguments)?;
    let groups = groups_with(&running, arguments, &[host])?;
    let results = running.call("moving the leadership", &Call::TransferLeadership(host), &groups);
    Ok(results.report(None, &format!("Host {host} leads")))
}

pub(crate) fn hand_over(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let results = running.call("handing over", &Call::HandOver, &running.ids()?);
    Ok(results.report(None, "Another host leads"))
}
