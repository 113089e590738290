//! The `log` commands: list and check the log, show or skip a replicated command that the state
//! machine failed to apply, and accept a replay that differs from the last run.

use raftcore_host::Status;
use raftcore_host::control::Call;
use raftcore_host::repair::{self, Crash};
use raftcore_log::{Folder, Options, Report};
use serde_json::{Value, json};

use super::advice;
use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, cell, named};
use crate::shell;
use crate::target::Target;
use crate::terminal::confirm;

/// The maximum number of a command's bytes that are shown as text.
const SHOWN_BYTES: usize = 2000;
/// The prefix of values that the Python package has encoded.
const PYTHON_MARK: &[u8] = b"\xc1py1";

pub(crate) fn list(arguments: &Arguments<'_>) -> Result<Output> {
    let running = match Target::find(arguments)? {
        Target::Stopped(stopped) => return Ok(of_report(&stopped.report(false)?)),
        Target::Running(running) => running,
    };
    let header = ["group", "term", "commit", "last"];
    let entry = |Status { group, term, commit, last, .. }: &Status| -> Value {
        json!({ "group": group, "term": term, "commit": commit, "last": last })
    };
    let groups: Vec<Value> = running.groups().iter().map(entry).collect();
    Ok(Output::new(json!({ "is_running": true, "groups": groups }))
        .table(header, groups.iter().map(|group| header.map(|field| cell(&group[field]))))
        .line("The host is running. Sizes and snapshots are listed only for a stopped host."))
}

pub(crate) fn check(arguments: &Arguments<'_>) -> Result<Output> {
    let report = Target::stopped(&arguments.folder(), Vec::new())?.report(true)?;
    Ok(of_report(&report).line("The log and the snapshots are intact."))
}

fn of_report(report: &Report) -> Output {
    let groups = report.groups.iter().map(|group| {
        json!({
            "group": group.id,
            "term": group.hard_state.term.0,
            "commit": group.hard_state.commit.0,
            "first": group.base.index.next().0,
            "last": group.last.index.0,
            "bytes": group.entry_bytes,
            "snapshot": group.snapshot.map(|(position, _)| position.index.0),
            "snapshot_bytes": group.snapshot.map(|(_, bytes)| bytes),
        })
    });
    // Hide group 0 if it has no entries: in a host's data folder it is not a real group, and stores
    // only the host's own metadata.
    let groups: Vec<Value> = groups.filter(|it| it["group"] != 0 || it["last"] != 0).collect();
    let header =
        ["group", "term", "commit", "first", "last", "bytes", "snapshot", "snapshot_bytes"];
    let unfinished = report.unfinished.as_ref().map(|(file, offset)| {
        format!("The next start will discard an incomplete write: {file}, offset {offset}.")
    });
    Output::new(json!({ "is_running": false, "groups": groups, "unfinished": unfinished }))
        .table(header, groups.iter().map(|group| header.map(|field| cell(&group[field]))))
        .lines(unfinished)
}

/// The command whose failure has stopped a member.
struct Failed {
    group: u64,
    index: u64,
    reason: String,
    /// A folder stores only the cause. A running host has put the cure into `reason`.
    cure: Option<&'static str>,
    command: Vec<u8>,
}

impl Failed {
    /// Finds the command that stopped one of the selected groups. If `index` is given, only a
    /// command with that index matches. Fails if several groups match.
    fn find(target: &Target, index: Option<u64>) -> Result<Option<Self>> {
        let mut all = Vec::new();
        match target {
            Target::Running(running) => {
                for status in running.groups() {
                    let Some(index) = status.failed_command else { continue };
                    all.push(Self {
                        group: status.group,
                        index,
                        reason: status.stopped.clone().unwrap_or_default(),
                        cure: None,
                        command: Vec::new(),
                    });
                }
            }
            Target::Stopped(stopped) => {
                for (group, found) in stopped.failed_commands(&stopped.read()?)? {
                    let repair::FailedCommand { index, reason, command, .. } = found;
                    let cure = repair::cure_for_command(index, &reason);
                    all.push(Self { group, index, reason, cure, command });
                }
            }
        }
        all.retain(|failed| index.is_none_or(|index| index == failed.index));
        if all.len() > 1 {
            let groups = named("group", &all.iter().map(|it| it.group).collect::<Vec<_>>());
            return Err(Failure::usage(format!("{groups} have stopped: choose one with --group")));
        }
        if let (Some(failed), Target::Running(running)) = (all.first_mut(), target) {
            failed.command = running.failed_command(failed.group)?;
        }
        Ok(all.pop())
    }

    fn lines(&self) -> Vec<String> {
        let Self { group, index, reason, cure, command } = self;
        let shown = command[..command.len().min(SHOWN_BYTES)].escape_ascii();
        let rest = if command.len() > SHOWN_BYTES { "... (see `log show --raw`)" } else { "" };
        let mut lines = vec![
            format!("Group {group} has stopped at command {index}."),
            format!("Reason: {reason}"),
            format!("Command of {} bytes: {shown}{rest}", command.len()),
        ];
        if let Some(advice) = advice::about_undecodable(*group, *index, reason) {
            lines.push(advice);
            return lines;
        }
        lines.extend(cure.map(|cure| format!("Advice: {cure}.")));
        if command.starts_with(PYTHON_MARK) {
            lines.push(
                "The command is an encoded Python value. To decode it, call the group's \
                 `failed_command()`."
                    .into(),
            );
        }
        lines
    }
}

/// Returns advice on how to find a command that the state machine failed to apply. It is shown when
/// the tool finds no failed command, or none at the requested index.
fn how_to_find(target: &Target) -> Result<String> {
    if let Target::Stopped(stopped) = target
        && let Some(crash) = stopped.crashes(&stopped.read()?)?.iter().find(|it| !it.is_blamed)
    {
        return Ok(format!(
            "the process has crashed once during command {} of group {}, which may be a \
             coincidence. Start the host: if it crashes there again, that command can be shown \
             and skipped",
            crash.index(),
            crash.group
        ));
    }
    Ok("run `raftcore log show` on a member that has stopped. If a command crashes the host or \
         never returns, it can be shown only after two more starts of the host have failed at \
         that command, and while the host is stopped"
        .to_owned())
}

pub(crate) fn show(arguments: &Arguments<'_>) -> Result<Output> {
    let target = Target::find(arguments)?;
    let Some(failed) = Failed::find(&target, None)? else {
        let cure = how_to_find(&target)?;
        return Err(Failure::failed(format!("this member has not stopped at a command: {cure}")));
    };
    if arguments.flag("raw") {
        return Ok(Output::raw(failed.command));
    }
    let hex: String = failed.command.iter().map(|byte| format!("{byte:02x}")).collect();
    let json = json!({
        "group": failed.group, "index": failed.index, "reason": failed.reason,
        "command": String::from_utf8_lossy(&failed.command), "command_hex": hex,
    });
    let is_skipped = skipping_groups(&target, failed.index)?.contains(&failed.group);
    let skipped =
        is_skipped.then(|| "The command will be skipped when the host starts again.".to_owned());
    Ok(Output::new(json).lines(failed.lines()).lines(skipped))
}

pub(crate) fn skip(arguments: &Arguments<'_>) -> Result<Output> {
    let index: u64 = arguments.value("INDEX");
    let target = Target::find(arguments)?;
    let Some(failed) = Failed::find(&target, Some(index))? else {
        return skipped_before(&target, index);
    };
    let group = failed.group;
    let mut lines = failed.lines();
    lines.push(format!("Command {index} will be lost: no member will ever apply it."));
    let undoes = "If an earlier version of the application has applied this command, skipping it \
                  undoes an acknowledged write: go back to that version instead.";
    lines.push(undoes.to_owned());
    match &target {
        Target::Running(running) => {
            confirm(arguments, &lines)?;
            let results = running.call("asking the members", &Call::SkipCommand(index), &[group]);
            results.failure().map_or(Ok(()), Err)?;
        }
        Target::Stopped(stopped) => {
            let risk = "The host is not running, so the other members cannot be checked. A member \
                        that has applied the command will refuse to run with this member.";
            lines.push(risk.to_owned());
            confirm(arguments, &lines)?;
            let folder = Folder::open(stopped.for_writing()?, &Options::default())?;
            let is_it = |it: &&Crash| it.is_blamed && (it.group, it.index()) == (group, index);
            stopped.crashes(&folder)?.iter().filter(is_it).try_for_each(|it| it.record(&folder))?;
            repair::skip_command(&folder, group, index)?;
            folder.sync()?;
        }
    }
    Ok(skipped(&target, group, index))
}

/// Returns the groups in which the command at `index` is already marked as skipped.
fn skipping_groups(target: &Target, index: u64) -> Result<Vec<u64>> {
    let mut groups = Vec::new();
    match target {
        Target::Running(running) => {
            groups = running.ids_where(|it| it.skipped_commands.contains(&index));
        }
        Target::Stopped(stopped) => {
            let folder = stopped.read()?;
            for group in stopped.groups(&folder) {
                let has_it = repair::skipped_commands(&folder, group)?.contains(&index);
                groups.extend(has_it.then_some(group));
            }
        }
    }
    Ok(groups)
}

/// Handles `log skip` when the member has not stopped at command `index`. Succeeds if that command
/// was already skipped, which makes `log skip` idempotent. Fails otherwise.
fn skipped_before(target: &Target, index: u64) -> Result<Output> {
    if let Some(group) = skipping_groups(target, index)?.first() {
        return Ok(skipped(target, *group, index));
    }
    let cure = how_to_find(target)?;
    Err(Failure::failed(format!("this member has not stopped at command {index}: {cure}")))
}

fn skipped(target: &Target, group: u64, index: u64) -> Output {
    let next = match target {
        Target::Running(_) => "Restart the hosts that have stopped.",
        Target::Stopped(_) => {
            "Repeat `log skip` on each host that fails at this command, then start the hosts."
        }
    };
    Output::new(json!({ "group": group, "index": index }))
        .line(format!("Group {group} skips command {index}. {next}"))
}

pub(crate) fn accept(arguments: &Arguments<'_>) -> Result<Output> {
    let stopped = Target::stopped(&arguments.folder(), arguments.groups())?;
    let groups = stopped.groups(&stopped.read()?);
    if groups.is_empty() {
        return Err(Failure::at(&stopped.path, "the folder has no group"));
    }
    let risk = format!(
        "In {}, the next replay may drop commands that clients saw acknowledged, and apply those \
         that they saw rejected.",
        named("group", &groups)
    );
    let advice = "That is right if you are going back from a faulty release through which no \
                  client has written. Otherwise, or if the program has a database, first read \
                  \"A changed `apply`\" in the guide (docs/src/host-repairs.md).";
    confirm(arguments, &[risk, advice.to_owned()])?;
    let folder = Folder::open(stopped.for_writing()?, &Options::default())?;
    groups.iter().try_for_each(|group| repair::accept_replay(&folder, *group))?;
    folder.sync()?;
    Ok(Output::new(json!({ "groups": groups })).line(format!(
        "The next replay is accepted. Start the host. When all members run the same program, run \
         `raftcore verify {}`.",
        shell::path(&stopped.path)
    )))
}

#[cfg(test)]
mod tests {
    use super::Failed;

    #[test]
    fn hint_on_decoding_a_failed_command_is_shown_only_for_python_commands() {
        for (command, has_hint) in [(&b"\xc1py1\xa1a"[..], true), (b"py1", false)] {
            let reason = String::new();
            let failed = Failed { group: 1, index: 1, reason, cure: None, command: command.into() };
            assert_eq!(failed.lines().concat().contains("failed_command()"), has_hint);
        }
    }
}
