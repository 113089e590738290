//! `recover`: a lost quorum, with survivors on several machines.

use std::fs::File;
use std::io::{self, Read};
use std::path::{Path, PathBuf};

use raftcore_host::{RecoveryAction, RecoveryStep, reporting_hosts};
use raftcore_host::{inspect_survivor_on, plan_recovery_on, recover_survivor, repair};
use serde_json::{Value, json};

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, cell, named, table};
use crate::target::Target;
use crate::terminal::confirm;

/// Limit for a file with reports. One group takes about 100 bytes.
const MAX_REPORT_BYTES: u64 = 256 << 20;

pub(crate) fn inspect(arguments: &Arguments<'_>) -> Result<Output> {
    let report = inspect_survivor_on(&Target::stopped(&arguments.folder())?.read()?)?;
    Ok(Output::new(json!({ "report": report })).lines(report.lines().map(str::to_owned)))
}

pub(crate) fn carry_out(arguments: &Arguments<'_>) -> Result<Output> {
    let stopped = Target::stopped(&arguments.folder())?;
    let paths: Vec<PathBuf> = arguments.values("REPORT");
    let reports = paths.iter().map(|path| read(path)).collect::<Result<Vec<_>>>()?;
    let folder = stopped.read()?;
    let mut reports: Vec<&str> = reports.iter().map(String::as_str).collect();
    let own = inspect_survivor_on(&folder)?;
    let steps = plan_recovery_on(&folder, &reports).map_err(|it| with_path(&it.reason, &paths))?;
    // With its own report, a folder that changes during the question is refused.
    reports.push(&own);
    let hosts = reporting_hosts(&reports)?;
    let is_old_copy = repair::owner(&folder)?.1.is_some();
    drop(folder);
    let output = Output::new(json!({ "groups": steps.iter().map(entry).collect::<Value>() }));
    let [continued, left] = [RecoveryAction::Continue, RecoveryAction::Leave].map(|action| {
        steps.iter().filter(|it| it.action == action).map(|it| it.group).collect::<Vec<_>>()
    });
    if continued.is_empty() && left.is_empty() && !is_old_copy {
        return Ok(output.line("No group of this folder has lost its quorum. Start the host."));
    }
    if let Err(failure) = confirm(arguments, &warning(&steps, &left, &hosts)) {
        return Ok(output.failing(Some(failure)));
    }
    recover_survivor(stopped.for_writing()?, &reports)?;
    Ok(output
        .line(format!("This host continues {} alone.", named("group", &continued)))
        .line(format!("It has deleted {}.", named("group", &left)))
        .line("Run this command on the other survivors, with the same reports. Start all hosts.")
        .line("Where a group continues, add the others with `raftcore members add`."))
}

/// The library calls a report by its number.
fn with_path(reason: &str, paths: &[PathBuf]) -> Failure {
    let named = (1..).zip(paths).find_map(|(number, path)| {
        let flaw = reason.strip_prefix(&format!("report {number} "))?;
        Some(Failure::at(path, format!("this report {flaw}")))
    });
    named.unwrap_or_else(|| Failure::failed(reason))
}

fn read(path: &Path) -> Result<String> {
    let from: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path).map_err(|error| Failure::at(path, error))?)
    };
    let mut bytes = Vec::new();
    from.take(MAX_REPORT_BYTES).read_to_end(&mut bytes).map_err(|it| Failure::at(path, it))?;
    // `recover inspect --json` wraps the report.
    let json = serde_json::from_slice::<Value>(&bytes).unwrap_or_default();
    Ok(json["report"].as_str().map_or_else(|| String::from_utf8_lossy(&bytes).into(), Into::into))
}

fn entry(step: &RecoveryStep) -> Value {
    let action = match step.action {
        RecoveryAction::Continue => "continue",
        RecoveryAction::Leave => "delete",
        _ => "keep",
    };
    json!({
        "group": step.group, "action": action, "newest_host": step.newest_host,
        "last": step.last, "own_last": step.own_last,
        "voters": step.voters, "surviving_voters": step.surviving_voters,
    })
}

fn warning(steps: &[RecoveryStep], left: &[u64], hosts: &[Option<u64>]) -> Vec<String> {
    let header =
        ["group", "action", "voters", "surviving_voters", "newest_host", "last", "own_last"];
    let rows = steps.iter().map(entry).map(|entry| header.map(|field| cell(&entry[field])));
    let mut lines = table(header, rows);
    let name = |host: &Option<u64>| {
        host.map_or_else(|| "a host of an early release".to_owned(), |id| format!("host {id}"))
    };
    let hosts = hosts.iter().map(name).collect::<Vec<_>>().join(", ");
    lines.push(format!("The survivors are: {hosts}. Every other voter counts as lost."));
    let always = [
        "A group without a quorum continues on the newest host, with its log up to the entry LAST.",
        "What only the lost members had is lost, even if it was acknowledged.",
        "A lost host must never run on its old folder again. If one has survived, add its report.",
    ];
    lines.extend(always.map(str::to_owned));
    if !left.is_empty() {
        lines.push(format!("This folder's copy of {} is deleted.", named("group", left)));
    }
    lines
}
