//! The `recover` commands, which restore a lost quorum when the surviving hosts are on different
//! machines.

mod given_up;
mod next;
mod reports;

use std::path::{Path, PathBuf};

use raftcore_host::{ErrorDetail, RecoveryAction, RecoveryPlan, RecoveryStep, reporting_hosts};
use raftcore_host::{inspect_survivor_on, open_survivor, recover_survivor_on, report_defect};
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, cell, named, table};
use crate::shell;
use crate::stopped::Stopped;
use crate::target::Target;
use crate::terminal::{Progress, confirm, tell};

/// A report says nothing about databases, nor about the option.
const LOST_DATABASE: &str = "The recovery cannot see databases. With `snapshots_on_demand`, a host \
                             whose database is lost or too old can count as lost. Keep all \
                             databases, and first read \"A lost database\" in the guide \
                             (docs/src/host-on-demand.md).";

pub(crate) fn inspect(arguments: &Arguments<'_>) -> Result<Output> {
    let stopped = Target::stopped(&arguments.folder(), Vec::new())?;
    let folder = Stopped::new(stopped.path, arguments.groups()).read_survivor()?;
    let _progress = Progress::start("reading the snapshots", 0);
    let report = inspect_survivor_on(&folder)?;
    Ok(Output::new(json!({ "report": report })).lines(report.lines().map(str::to_owned)))
}

pub(crate) fn carry_out(arguments: &Arguments<'_>) -> Result<Output> {
    let stopped = Target::stopped(&arguments.folder(), Vec::new())?;
    let paths: Vec<PathBuf> = arguments.values("REPORT");
    let given = paths.iter().map(|path| read_report(path)).collect::<Result<Vec<_>>>()?;
    let given: Vec<&str> = given.iter().map(String::as_str).collect();
    let folder = stopped.read_survivor()?;
    let progress = Progress::start("reading the snapshots", 0);
    let chosen = arguments.groups();
    let mut plan = RecoveryPlan::of(&folder, &given, &chosen).map_err(|mut error| {
        if error.detail == Some(ErrorDetail::TwoHistories) {
            error.reason += ". Or choose other groups with --group";
        }
        error
    })?;
    drop((folder, progress));
    // The data folder could change while the user reads the confirmation prompt. To detect that,
    // also pass `own_report`, which describes the folder as it was before the prompt. The recovery
    // fails if the folder no longer matches it.
    let own = plan.own_report.clone();
    let reports = [&given[..], &[&own]].concat();
    let hosts = reporting_hosts(&reports)?;
    let files: String = paths.iter().map(|path| format!(" {}", shell::path(path))).collect();
    if plan.has_changes {
        let command = format!("raftcore recover continue {}{files}", shell::path(&stopped.path));
        let running = given_up::running(&plan);
        let warnings = given_up::warnings(&plan, &running, &command);
        if chosen.is_empty() {
            given_up::check_no_majority(&plan, &running)
                .inspect_err(|_| warnings.iter().for_each(|line| tell(line)))?;
        }
        let lines = [warning(&plan, &stopped.path, &hosts), warnings].concat();
        if let Err(failure) = confirm(arguments, &lines) {
            return Ok(output(&plan, &stopped.path).failing(Some(failure)));
        }
        let _progress = Progress::start("recovering", 0);
        plan =
            recover_survivor_on(&open_survivor(stopped.for_writing()?)?, &reports, &chosen, None)?;
    }
    let own_host = reporting_hosts(&[&own])?;
    let own_place = hosts.iter().position(|host| own_host.contains(host));
    let others = hosts.iter().enumerate().filter(|(place, _)| Some(*place) != own_place);
    let others: Vec<String> = others.map(|(_, host)| host_name(*host)).collect();
    let has_all = reporting_hosts(&given)? == hosts && !paths.contains(&"-".into());
    let files = if has_all { files } else { " ALL_REPORTS".to_owned() };
    let next = next::steps(&plan, &stopped.path, &others, &(files + &shell::groups(&chosen)));
    let failure = (!plan.damaged.is_empty()).then(|| {
        Failure::failed(format!(
            "no survivor has an intact copy of {}",
            named("group", &plan.damaged)
        ))
    });
    Ok(output(&plan, &stopped.path).lines(outcome(&plan, &stopped.path, next)).failing(failure))
}

fn groups_with(plan: &RecoveryPlan, action: RecoveryAction) -> Vec<u64> {
    plan.steps.iter().filter(|step| step.action == action).map(|step| step.group).collect()
}

fn outcome(plan: &RecoveryPlan, folder: &Path, next: Vec<String>) -> Vec<String> {
    let mut lines = plan.remarks.clone();
    if !plan.has_changes && !plan.is_repetition && plan.rejoining.is_empty() {
        lines.push(LOST_DATABASE.to_owned());
        lines.push(match &groups_with(plan, RecoveryAction::Keep)[..] {
            [] => "Nothing was changed.".to_owned(),
            kept => format!("The quorum of {} is intact. Start the host.", named("group", kept)),
        });
        return lines;
    }
    if plan.is_repetition {
        lines.push("This recovery was already complete, and nothing was changed.".to_owned());
    }
    let [continued, left] = [RecoveryAction::Continue, RecoveryAction::Leave]
        .map(|action| named("group", &groups_with(plan, action)));
    if !groups_with(plan, RecoveryAction::Continue).is_empty() {
        lines.push(format!("This host is now the only member of {continued}."));
    }
    if !groups_with(plan, RecoveryAction::Leave).is_empty() {
        lines.push(format!("This host has deleted its copy of {left}."));
    }
    if let Some(copy) = &plan.set_aside {
        lines.push(format!("A copy of the original folder is in {}.", folder.join(copy).display()));
    }
    lines.push("Next:".to_owned());
    lines.extend(next);
    lines
}

/// Reads a report. An error names the report's file.
fn read_report(path: &Path) -> Result<String> {
    let text = reports::read(path)?;
    report_defect(&text).map_or(Ok(text), |it| Err(Failure::at(path, format!("this report {it}"))))
}

fn output(plan: &RecoveryPlan, folder: &Path) -> Output {
    Output::new(json!({
        "groups": plan.steps.iter().map(entry).collect::<Value>(),
        "remarks": plan.remarks,
        "set_aside": plan.set_aside.as_ref().map(|copy| folder.join(copy).display().to_string()),
        "commands": next::additions(plan, folder),
    }))
}

fn entry(step: &RecoveryStep) -> Value {
    let action = match step.action {
        RecoveryAction::Continue => "continue",
        RecoveryAction::Leave => "delete",
        RecoveryAction::LeaveOut => "leave-out",
        _ => "keep",
    };
    json!({
        "group": step.group, "action": action, "newest_host": step.newest_host,
        "last": step.last, "own_last": step.own_last,
        "voters": step.voters, "surviving_voters": step.surviving_voters,
    })
}

fn host_name(host: Option<u64>) -> String {
    host.map_or_else(|| "a host whose id is unknown".to_owned(), |id| format!("host {id}"))
}

fn warning(plan: &RecoveryPlan, folder: &Path, hosts: &[Option<u64>]) -> Vec<String> {
    let header =
        ["group", "action", "voters", "surviving_voters", "newest_host", "last", "own_last"];
    let rows = plan.steps.iter().map(entry).map(|entry| header.map(|field| cell(&entry[field])));
    let mut lines = table(header, rows);
    let hosts = hosts.iter().map(|host| host_name(*host)).collect::<Vec<_>>().join(", ");
    lines.push(format!("The survivors are: {hosts}. Every other voter counts as lost."));
    let always = [
        "A group without a quorum continues on the host with the newest log, up to the index in \
         the column LAST.",
        "Any write that only the lost members had is lost, even if it was acknowledged.",
        "A lost host must never run on its old folder again. If one has survived, add its report.",
        LOST_DATABASE,
    ];
    lines.extend(always.map(str::to_owned));
    lines.extend(plan.remarks.iter().cloned());
    if let Some(copy) = plan.set_aside.as_ref().map(|copy| folder.join(copy)) {
        lines.push(format!(
            "Before a group is deleted here, the folder is copied to {}.",
            copy.display()
        ));
    }
    lines
}
