//! The command `status`: a host's groups, read from the running host or from its folder.

use std::io::{self, IsTerminal, Write};
use std::time::Duration;

use raftcore_host::control::{HostStatus, Warning};
use raftcore_host::{MemberStatus, Status, repair};
use serde_json::json;

use super::advice;
use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, all_named, cell, named, table};
use crate::running::{Running, find_group};
use crate::stopped::Stopped;
use crate::target::Target;
use crate::wording::{advises_adding, advises_founding, for_tool};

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
    let status = &*running.status;
    let HostStatus { host, address, groups, .. } = status;
    let ready = running.ids_where(|group| group.is_ready).len();
    let count = groups.len();
    let row = |it: &Status| {
        let row = json!([
            it.group,
            state(it, status),
            it.leader,
            it.term,
            it.commit,
            it.applied,
            it.commands,
            it.machine_version,
        ]);
        std::array::from_fn(|column| cell(&row[column]))
    };
    let header = ["group", "state", "leader", "term", "commit", "applied", "commands", "version"];
    let mut json = json!(status);
    json["is_running"] = true.into();
    for internal in ["unfounded_groups", "failed_openings"] {
        json.as_object_mut().and_then(|fields| fields.remove(internal));
    }
    let mut output = Output::new(json)
        .line(format!("Host {host} runs at {address}. Groups that are ready: {ready} of {count}."))
        .lines(preferred_leaders(&status.preferred_leaders))
        .lines(host_remarks(status))
        .line("")
        .table(header, groups.iter().map(row));
    if count == 1 && !groups[0].members.is_empty() {
        output = output.line("").lines(member_table(groups));
    }
    output = output.paragraph(copies(groups));
    let remarks = groups.iter().flat_map(remarks);
    let remarks = advice::about_founding(status, &running.folder).into_iter().chain(remarks);
    let advice = advice::about_members(status, &running.folder);
    output.paragraph(remarks.chain(advice).collect()).paragraph(troubles(status))
}

/// Returns a line with the counts of all groups, unless they are zero, and one for each transfer.
fn copies(groups: &[Status]) -> Vec<String> {
    let sum = |count: fn(&Status) -> u64| groups.iter().map(count).fold(0, u64::saturating_add);
    let counts @ [saves, restores, persists] =
        [sum(|it| it.saves), sum(|it| it.restores), sum(|it| it.persists)];
    let counts = (counts != [0; 3]).then(|| {
        format!("Since the groups opened: saves {saves}, restores {restores}, persists {persists}.")
    });
    let transfers = groups.iter().flat_map(|group| {
        group.members.iter().filter(|it| it.snapshot_total_bytes > 0).map(|it| {
            format!(
                "Group {} sends a snapshot to host {}: {} of {} bytes.",
                group.group, it.host, it.snapshot_sent_bytes, it.snapshot_total_bytes
            )
        })
    });
    counts.into_iter().chain(transfers).collect()
}

fn preferred_leaders(hosts: &[u64]) -> Option<String> {
    (!hosts.is_empty())
        .then(|| format!("The option `preferred_leaders` lists {}.", all_named("host", hosts)))
}

/// Returns messages about host-wide problems, which the per-group status does not show.
fn host_remarks(status: &HostStatus) -> impl Iterator<Item = String> {
    let disk = status.is_space_short.then(|| "The disk is full: free some space.".into());
    let expiry = |days, what: &str, cure: &str| match days {
        Some(..0) => Some(format!("The {what} has expired: {cure}.")),
        Some(days @ 0..RENEW_WITHIN_DAYS) => {
            Some(format!("The {what} expires in {days} to {} days: {cure}.", days + 1))
        }
        _ => None,
    };
    let certificate = expiry(status.certificate_days, "certificate", "renew it");
    let authority =
        expiry(status.authority_days, "authority", "renew it with `raftcore certs authority`");
    let unopened = &status.unopened_groups;
    let unopened = (!unopened.is_empty())
        .then(|| format!("Stored, but not open: {}.", named("group", unopened)));
    // Show why the host stopped only if it has no open groups. If it has some, each group's status
    // already shows that reason.
    let stopped = status.stopped.as_ref().filter(|_| status.groups.is_empty());
    let stopped = stopped.map(|reason| format!("The host has stopped: {}", for_tool(reason)));
    let failed = failed_openings(status).map(|text| format!("The program has {text}"));
    [stopped, disk, unopened, failed, certificate, authority].into_iter().flatten()
}

/// Names the groups that have failed to open, with the reason of the first.
pub(super) fn failed_openings(status: &HostStatus) -> Option<String> {
    let reason = status.failed_openings.values().next()?;
    let groups = Vec::from_iter(status.failed_openings.keys());
    Some(format!("failed to open {}: {}", named("group", &groups), for_tool(reason)))
}

/// Returns one line for each connection that is down, and for each recent warning. The cause of a
/// warning may already have been fixed.
fn troubles(status: &HostStatus) -> Vec<String> {
    let line = |subject: String, seconds: u64, text: &str| {
        let age = match seconds {
            ..120 => format!("{seconds} s"),
            120..7200 => format!("{} min", seconds / 60),
            _ => format!("{} h", seconds / 3600),
        };
        format!("{subject}, {age} ago: {}", for_tool(text))
    };
    let connections = status.connection_errors.iter();
    let connections =
        connections.map(|it| line(format!("Host {}", it.host), it.seconds_ago, &it.text));
    // Hide a warning that recommends `add_member` if its group has since lost its quorum, because a
    // member cannot be added without a quorum. The advice to found has its own line while it holds.
    let is_outdated = |it: &Warning| {
        advises_founding(&it.text)
            || advises_adding(&it.text)
                && find_group(&status.groups, it.group).is_some_and(advice::lacks_quorum)
    };
    let warnings = status.warnings.iter().filter(|it| !is_outdated(it)).map(|it| {
        let subject = match it.group {
            0 => "Warning".to_owned(),
            group => format!("Warning about group {group}"),
        };
        line(subject, it.seconds_ago, &it.text)
    });
    connections.chain(warnings).collect()
}

pub(super) fn member_table(groups: &[Status]) -> Vec<String> {
    let mut rows = Vec::new();
    for group in groups {
        for member in &group.members {
            let fields = json!(member);
            let [host, address, health, lag, metadata] =
                ["host", "address", "health", "lag", "metadata"].map(|field| cell(&fields[field]));
            let heard = match member.last_contact {
                Some(ago) => format!("{:.1} s ago", ago.as_secs_f64()),
                None if member.host == group.host => "this host".to_owned(),
                None => "never".to_owned(),
            };
            let role = role(group, member).to_owned();
            rows.push([group.group.to_string(), host, address, role, health, lag, heard, metadata]);
        }
    }
    table(["group", "host", "address", "role", "health", "lag", "heard", "metadata"], rows)
}

fn role(group: &Status, member: &MemberStatus) -> &'static str {
    match [member.is_lost, member.is_voter, member.never_votes] {
        [true, _, _] => "lost",
        [_, true, _] if Some(member.host) == group.leader => "leader",
        [_, true, _] => "voter",
        [_, _, true] => "learner",
        _ => "joining",
    }
}

/// A short label for the group's state: "ready", or why it is not.
pub(super) fn state(group: &Status, host: &HostStatus) -> String {
    if group.stopped.is_some() {
        "stopped".to_owned()
    } else if group.is_ready {
        "ready".to_owned()
    } else if host.is_stalled {
        "stalled".to_owned()
    } else if !group.waits_for.is_empty() {
        format!("waits for {}", named("host", &group.waits_for))
    } else if host.unfounded_groups.binary_search(&group.group).is_ok() {
        "not founded".to_owned()
    } else if group.member == 0 {
        "no member".to_owned()
    } else if group.leader.is_none() {
        "no leader".to_owned()
    } else if host.is_space_short {
        // The disk may be full for another group only, so the certain causes come first.
        "disk full".to_owned()
    } else {
        "behind".to_owned()
    }
}

fn remarks(group: &Status) -> Vec<String> {
    let id = group.group;
    let mut remarks = Vec::new();
    if let Some(reason) = &group.stopped {
        remarks.push(format!("Group {id} has stopped: {}", for_tool(reason)));
        remarks.extend(advises_adding(reason).then(|| advice::ABOUT_BEING_ADDED.to_owned()));
    }
    remarks.extend(about_commands(id, group.failed_command, &group.skipped_commands));
    remarks
}

fn about_commands(id: u64, failed: Option<u64>, skipped: &[u64]) -> Vec<String> {
    let mut remarks = Vec::new();
    if let Some(index) = failed.filter(|index| !skipped.contains(index)) {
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
    let mut remarks = Vec::new();
    for group in report.groups.iter().filter(|group| group.id != 0) {
        let failed = failed.get(&group.id).map(|failed| failed.index);
        let skipped = repair::skipped_commands(&folder, group.id)?;
        remarks.extend(about_commands(group.id, failed, &skipped));
        groups.push(json!({
            "group": group.id,
            "member": repair::member(&folder, group.id)?.unwrap_or(0),
            "term": group.hard_state.term.0,
            "commit": group.hard_state.commit.0,
            "last": group.last.index.0,
            "failed_command": failed,
            "skipped_commands": skipped,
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
    remarks.extend(cures);
    Ok(output.paragraph(remarks))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::running::tests::group_status;

    #[test]
    fn certificate_or_authority_that_expires_soon_is_reported() {
        let remarks = |certificate: i64, authority: i64| {
            let [certificate_days, authority_days] = [certificate, authority].map(Some);
            let status = HostStatus { certificate_days, authority_days, ..HostStatus::default() };
            host_remarks(&status).collect::<String>()
        };
        assert_eq!(remarks(21, 21), "");
        assert_eq!(remarks(-1, 21), "The certificate has expired: renew it.");
        assert!(remarks(20, 21).starts_with("The certificate expires in 20 to 21 days"));
        assert!(remarks(21, -1).starts_with("The authority has expired"));
    }

    #[test]
    fn a_group_on_a_stalled_host_is_shown_as_stalled_instead_of_leaderless() {
        let group = group_status(&json!({ "member": 1, "leader": null, "is_ready": false }));
        let state = |is_stalled| state(&group, &HostStatus { is_stalled, ..HostStatus::default() });
        assert_eq!([state(true), state(false)], ["stalled", "no leader"]);
    }

    #[test]
    fn a_disk_that_may_be_full_for_another_group_does_not_hide_a_missing_leader() {
        let host = HostStatus { is_space_short: true, ..HostStatus::default() };
        let state_with = |leader: Option<u64>| {
            state(&group_status(&json!({ "member": 1, "leader": leader })), &host)
        };
        assert_eq!([state_with(None), state_with(Some(2))], ["no leader", "disk full"]);
    }

    #[test]
    fn the_counts_and_the_transfers_are_shown_if_there_are_any() {
        let idle = group_status(&json!({ "group": 1, "members": [{}] }));
        assert!(copies(std::slice::from_ref(&idle)).is_empty());
        let member = json!({ "host": 4, "snapshot_sent_bytes": 5, "snapshot_total_bytes": 9 });
        let busy = json!({ "group": 2, "saves": 1, "persists": 3, "members": [member] });
        let expected = [
            "Since the groups opened: saves 1, restores 0, persists 3.",
            "Group 2 sends a snapshot to host 4: 5 of 9 bytes.",
        ];
        assert_eq!(copies(&[idle, group_status(&busy)]), expected);
    }

    fn shown_warning(text: &str, leader: Option<u64>) -> Vec<String> {
        let warnings = vec![Warning { group: 3, seconds_ago: 200, text: text.into() }];
        let groups = vec![group_status(&json!({ "group": 3, "leader": leader, "members": [{}] }))];
        troubles(&HostStatus { warnings, groups, ..HostStatus::default() })
    }

    #[test]
    fn status_prints_a_warning_with_its_age_and_with_cli_commands_instead_of_api_names() {
        let expected =
            "Warning about group 3, 3 min ago: host 2 is a learner: run `raftcore members add`";
        assert_eq!(shown_warning("host 2 is a learner: call add_member", Some(1)), [expected]);
    }

    #[test]
    fn without_a_quorum_the_advice_to_add_a_host_is_hidden_but_a_programs_error_is_not() {
        assert!(shown_warning("host 2 runs on another folder: use add_member", None).is_empty());
        let error = "the state machine failed: KeyError('add_member')";
        assert!(shown_warning(error, None)[0].ends_with(error));
    }
}
