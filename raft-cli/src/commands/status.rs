//! The command `status`: a host's groups, read from the running host or from its folder.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use raftcore_host::repair;
use serde_json::{Value, json};

use super::advice;
use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, all_named, cell, items, named, table};
use crate::running::{Running, id_of};
use crate::stopped::Stopped;
use crate::target::Target;
use crate::wording::{advises_adding, for_tool};

const WATCH_INTERVAL: Duration = Duration::from_secs(1);
/// Warn about a certificate that expires within this many days. The alert rules in examples/deploy
/// use the same threshold.
const RENEW_WITHIN_DAYS: i64 = 21;
const CLEAR_SCREEN: &[u8] = b"\x1b[H\x1b[2J";

pub(crate) fn status(arguments: &Arguments<'_>) -> Result<Output> {
    if arguments.flag("watch") {
        return watch(arguments);
    }
    show(&Target::find(arguments)?)
}

fn show(target: &Target) -> Result<Output> {
    match target {
        Target::Running(running) => Ok(of_running(running)),
        Target::Stopped(stopped) => of_stopped(stopped),
    }
}

/// Prints the status repeatedly, across restarts of the host, until the output is closed.
fn watch(arguments: &Arguments<'_>) -> Result<Output> {
    let is_json = arguments.flag("json");
    let mut output = Output::default();
    let mut was_stopped = false;
    loop {
        let target = Target::find(arguments);
        let is_stopped = matches!(target, Ok(Target::Stopped(_)));
        // Reuse the previous output while the host stays stopped: reading its data folder is slow,
        // and the folder does not change.
        if !(is_stopped && was_stopped) {
            output = target.and_then(|target| show(&target)).unwrap_or_else(Output::from);
        }
        was_stopped = is_stopped;
        let separator = if io::stdout().is_terminal() { CLEAR_SCREEN } else { b"\n" };
        let mut out = io::stdout();
        let begun = if is_json { Ok(()) } else { out.write_all(separator) };
        match begun.and_then(|()| output.write(is_json)) {
            Ok(()) => std::thread::sleep(WATCH_INTERVAL),
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => {
                return Ok(Output::raw(Vec::new()));
            }
            Err(error) => {
                return Err(Failure::failed(format!("cannot write the output: {error}")));
            }
        }
    }
}

fn of_running(running: &Running) -> Output {
    let status = &running.status;
    let groups = running.groups();
    let host = &status["host"];
    let address = cell(&status["address"]);
    let ready = running.ids_where(|group| group["is_ready"] == true).len();
    let count = groups.len();
    let row = |group: &Value| {
        let fields = ["group", "leader", "term", "commit", "applied", "commands"];
        let [id, leader, term, commit, applied, commands] = fields.map(|it| cell(&group[it]));
        [
            id,
            state(group, status),
            leader,
            term,
            commit,
            applied,
            commands,
            cell(&group["machine_version"]),
        ]
    };
    let header = ["group", "state", "leader", "term", "commit", "applied", "commands", "version"];
    let mut output = Output::new(status.clone())
        .line(format!("Host {host} runs at {address}. Groups that are ready: {ready} of {count}."))
        .lines(preferred_leaders(status))
        .lines(host_remarks(status))
        .line("")
        .table(header, groups.iter().map(row));
    if count == 1 && !items(&groups[0]["members"]).is_empty() {
        output = output.line("").lines(member_table(groups));
    }
    let troubles = troubles(status);
    with_remarks(output, groups, advice::about_members(groups, status, &running.folder))
        .lines((!troubles.is_empty()).then(String::new))
        .lines(troubles)
}

/// Names the preferred leaders, if the host has some. Hosts up to 0.1.8 do not report them.
fn preferred_leaders(status: &Value) -> Option<String> {
    let hosts = items(&status["preferred_leaders"]);
    (!hosts.is_empty())
        .then(|| format!("The option `preferred_leaders` lists {}.", all_named("host", hosts)))
}

/// Returns messages about host-wide problems, which the per-group status does not show.
fn host_remarks(status: &Value) -> impl Iterator<Item = String> {
    let disk =
        (status["is_space_short"] == true).then(|| "The disk is full: free some space.".into());
    let expiry = |what: &str, cure: &str| match status[format!("{what}_days")].as_i64() {
        Some(..0) => Some(format!("The {what} has expired: {cure}.")),
        Some(days @ 0..RENEW_WITHIN_DAYS) => {
            Some(format!("The {what} expires in {days} to {} days: {cure}.", days + 1))
        }
        _ => None,
    };
    let authority = expiry("authority", "renew it with `raftcore certs authority`");
    let unopened: Vec<u64> =
        items(&status["unopened_groups"]).iter().filter_map(Value::as_u64).collect();
    let unopened = (!unopened.is_empty())
        .then(|| format!("Stored, but not open: {}.", named("group", &unopened)));
    // Show why the host stopped only if it has no open groups. If it has some, each group's status
    // already shows that reason.
    let stopped = status["stopped"].as_str().filter(|_| items(&status["groups"]).is_empty());
    let stopped = stopped.map(|reason| format!("The host has stopped: {}", for_tool(reason)));
    let remarks = [stopped, disk, unopened].into_iter().flatten();
    remarks.chain(expiry("certificate", "renew it")).chain(authority)
}

/// Returns one line for each connection that is down, and for each recent warning. The cause of a
/// warning may already have been fixed.
fn troubles(status: &Value) -> Vec<String> {
    let line = |subject: String, trouble: &Value| {
        let age = match trouble["seconds_ago"].as_u64().unwrap_or(0) {
            seconds @ ..120 => format!("{seconds} s"),
            seconds @ 120..7200 => format!("{} min", seconds / 60),
            seconds => format!("{} h", seconds / 3600),
        };
        format!("{subject}, {age} ago: {}", for_tool(&cell(&trouble["text"])))
    };
    let connections = items(&status["connection_errors"]).iter();
    let connections = connections.map(|it| line(format!("Host {}", it["host"]), it));
    // Hide a warning that recommends `add_member` if its group has since lost its quorum, because a
    // member cannot be added without a quorum.
    let is_outdated = |warning: &Value| {
        let mut groups = items(&status["groups"]).iter();
        advises_adding(&cell(&warning["text"]))
            && groups.any(|group| id_of(group) == id_of(warning) && advice::lacks_quorum(group))
    };
    let warnings = items(&status["warnings"]).iter().filter(|it| !is_outdated(it));
    let warnings = warnings.map(|it| match id_of(it) {
        0 => line("Warning".to_owned(), it),
        group => line(format!("Warning about group {group}"), it),
    });
    connections.chain(warnings).collect()
}

pub(super) fn member_table(groups: &[Value]) -> Vec<String> {
    let mut rows = Vec::new();
    for group in groups {
        for member in items(&group["members"]) {
            let [host, address, health, lag, metadata] =
                ["host", "address", "health", "lag", "metadata"].map(|field| cell(&member[field]));
            let heard = match member["last_contact"].as_f64() {
                Some(seconds) => format!("{seconds:.1} s ago"),
                None if member["host"] == group["host"] => "this host".to_owned(),
                None => "never".to_owned(),
            };
            let role = role(group, member).to_owned();
            rows.push([cell(&group["group"]), host, address, role, health, lag, heard, metadata]);
        }
    }
    table(["group", "host", "address", "role", "health", "lag", "heard", "metadata"], rows)
}

fn role(group: &Value, member: &Value) -> &'static str {
    match ["is_lost", "is_voter", "never_votes"].map(|field| member[field] == true) {
        [true, _, _] => "lost",
        [_, true, _] if member["host"] == group["leader"] => "leader",
        [_, true, _] => "voter",
        [_, _, true] => "learner",
        _ => "joining",
    }
}

/// A short label for the group's state: "ready", or why it is not.
pub(super) fn state(group: &Value, host: &Value) -> String {
    let waits_for = items(&group["waits_for"]);
    if !group["stopped"].is_null() {
        "stopped".to_owned()
    } else if group["is_ready"] == true {
        "ready".to_owned()
    } else if host["is_stalled"] == true {
        "stalled".to_owned()
    } else if !waits_for.is_empty() {
        format!("waits for {}", named("host", waits_for))
    } else if group["member"] == 0 {
        "no member".to_owned()
    } else if group["leader"].is_null() {
        "no leader".to_owned()
    } else if host["is_space_short"] == true {
        // The disk may be full for another group only, so the certain causes come first.
        "disk full".to_owned()
    } else {
        "behind".to_owned()
    }
}

fn with_remarks(output: Output, groups: &[Value], advice: Vec<String>) -> Output {
    let remarks: Vec<String> = groups.iter().flat_map(remarks).chain(advice).collect();
    if remarks.is_empty() { output } else { output.line("").lines(remarks) }
}

fn remarks(group: &Value) -> Vec<String> {
    let id = &group["group"];
    let mut remarks = Vec::new();
    if let Some(reason) = group["stopped"].as_str() {
        remarks.push(format!("Group {id} has stopped: {}", for_tool(reason)));
        remarks.extend(advises_adding(reason).then(|| advice::ABOUT_BEING_ADDED.to_owned()));
    }
    let skipped = items(&group["skipped_commands"]);
    if let Some(index) = group["failed_command"].as_u64()
        && !skipped.contains(&index.into())
    {
        remarks.push(format!("Group {id} fails at command {index}: see `raftcore log show`."));
    }
    if !skipped.is_empty() {
        remarks.push(format!("Group {id} skips {}.", named("command", skipped)));
    }
    remarks
}

fn of_stopped(stopped: &Stopped) -> Result<Output> {
    let report = stopped.report(false)?;
    let folder = stopped.read()?;
    let (host, refusal) = repair::owner(&folder)?;
    let failed = stopped.failed_commands(&folder)?;
    let mut groups = Vec::new();
    for group in report.groups.iter().filter(|group| group.id != 0) {
        groups.push(json!({
            "group": group.id,
            "member": repair::member(&folder, group.id)?.unwrap_or(0),
            "term": group.hard_state.term.0,
            "commit": group.hard_state.commit.0,
            "last": group.last.index.0,
            "failed_command": failed.get(&group.id).map(|failed| failed.index),
            "skipped_commands": repair::skipped_commands(&folder, group.id)?,
        }));
    }
    let header = ["group", "member", "term", "commit", "last"];
    let name = host.map_or_else(|| "The host".to_owned(), |host| format!("Host {host}"));
    let unfinished = repair::unfinished_recovery(&folder)?;
    let json = json!({
        "host": host, "is_running": false, "refused": refusal, "stopped": unfinished,
        "groups": groups,
    });
    let refused = |reason| format!("The folder was refused as an old copy: {}", for_tool(reason));
    let output = Output::new(json)
        .line(format!("{name} is not running. This status was read from its folder."))
        .lines(unfinished.map(|reason| format!("The host cannot start: {reason}.")))
        .lines(refusal.as_deref().map(refused))
        .lines(refusal.map(|_| advice::ABOUT_BEING_ADDED.to_owned()))
        .line("")
        .table(header, groups.iter().map(|group| header.map(|field| cell(&group[field]))));
    let cures =
        failed.iter().filter_map(|(id, it)| advice::about_undecodable(*id, it.index, &it.reason));
    Ok(with_remarks(output, &groups, cures.collect()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn certificate_or_authority_that_expires_soon_is_reported() {
        let remarks = |certificate: i64, authority: i64| {
            let status = json!({ "certificate_days": certificate, "authority_days": authority });
            host_remarks(&status).collect::<String>()
        };
        assert_eq!(remarks(21, 21), "");
        assert_eq!(remarks(-1, 21), "The certificate has expired: renew it.");
        assert!(remarks(20, 21).starts_with("The certificate expires in 20 to 21 days"));
        assert!(remarks(21, -1).starts_with("The authority has expired"));
    }

    #[test]
    fn a_host_that_does_not_report_preferred_leaders_gets_no_line_about_them() {
        assert_eq!(preferred_leaders(&json!({ "host": 1 })), None);
    }

    #[test]
    fn a_group_on_a_stalled_host_is_shown_as_stalled_instead_of_leaderless() {
        let group = json!({ "member": 1, "leader": null, "is_ready": false });
        assert_eq!(state(&group, &json!({ "is_stalled": true })), "stalled");
        assert_eq!(state(&group, &json!({})), "no leader");
    }

    #[test]
    fn a_disk_that_may_be_full_for_another_group_does_not_hide_a_missing_leader() {
        let state_with = |leader: Option<u64>| {
            state(&json!({ "member": 1, "leader": leader }), &json!({ "is_space_short": true }))
        };
        assert_eq!([state_with(None), state_with(Some(2))], ["no leader", "disk full"]);
    }

    #[test]
    fn status_prints_a_warning_with_its_age_and_with_cli_commands_instead_of_api_names() {
        let text = "host 2 is a learner: call add_member";
        let warning = json!({ "group": 3, "seconds_ago": 200, "text": text });
        let expected =
            "Warning about group 3, 3 min ago: host 2 is a learner: run `raftcore members add`";
        assert_eq!(troubles(&json!({ "warnings": [warning] })), [expected]);
    }
}
