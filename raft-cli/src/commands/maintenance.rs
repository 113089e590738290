//! `snapshot`, `upgrade` and `verify`.

use raftcore_host::control::Call;
use serde_json::Value;

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, cell, items, named};
use crate::running::Results;
use crate::target::Target;
use crate::terminal::confirm;

pub(crate) fn snapshot(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    Ok(with_table(&running.call("saving", &Call::Snapshot, &running.ids()?), "index"))
}

pub(crate) fn upgrade(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let groups = running.ids()?;
    let raises = format!("This raises {} to this program's version.", named("group", &groups));
    confirm(arguments, &[raises, "No member can go back to an older program afterwards.".into()])?;
    Ok(with_table(&running.call("upgrading", &Call::Upgrade, &groups), "version"))
}

fn with_table(results: &Results, field: &str) -> Output {
    let (output, rows) = (results.output(Some(field)), results.done.iter());
    if results.done.is_empty() {
        return output;
    }
    output.table(["group", field], rows.map(|(group, result)| [group.to_string(), cell(result)]))
}

pub(crate) fn verify(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let results = running.call("comparing", &Call::Verify, &running.ids()?);
    let find = |field: &str| {
        let lists = results.done.iter().map(|(group, found)| (group, items(&found[field])));
        let (group, hosts) = lists.into_iter().find(|(_, hosts)| !hosts.is_empty())?;
        Some(format!("{} in group {group}", named("host", hosts)))
    };
    let differing = find("differing").map(|hosts| {
        format!("the state differs on {hosts}: correct the program, then replace that disk")
    });
    let silent = find("silent").map(|hosts| {
        format!("no digest came from {hosts}: repeat this when it runs, or with a longer --timeout")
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
