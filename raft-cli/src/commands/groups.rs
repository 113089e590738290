//! The command `groups delete`. It also works on a stopped host, because many programs exit when a
//! group fails to open.

use raftcore_host::control::Call;
use raftcore_host::engine::stored_groups;
use raftcore_host::repair;
use raftcore_log::{Folder, Options};
use serde_json::Value;

use crate::arguments::Arguments;
use crate::failure::{Code, Failure, Result};
use crate::output::{Output, all_named, named};
use crate::running::{Results, Running, find_group};
use crate::stopped::Stopped;
use crate::target::Target;
use crate::terminal::confirm;
use crate::wording::is_unknown_request;

const CONDITION: &str = "Go on only if each group is ready on other members, which `raftcore \
    status` shows there. After a failed opening, first check the database's path: an unmounted \
    volume gives the same error on every host, and deleting on a majority loses commands.";
const NEXT: &str = "To get a group back, move its database aside, open the group, and add this \
    host again with `raftcore members add` on another member.";
const TOO_OLD: &str = "the host's release lacks this command: stop the host, and repeat it";

pub(crate) fn delete(arguments: &Arguments<'_>) -> Result<Output> {
    let mut absent = arguments.groups();
    let results = match Target::with_any_groups(arguments)? {
        Target::Running(running) => {
            let groups = Vec::from_iter(absent.extract_if(.., |id| has_group(&running, *id)));
            ask(arguments, &groups)?;
            on_running(&running, &groups)
        }
        Target::Stopped(stopped) => {
            let stopped = Stopped::new(stopped.path, Vec::new());
            let stored = deletable(&stopped)?;
            let groups = Vec::from_iter(absent.extract_if(.., |id| stored.contains(id)));
            ask(arguments, &groups)?;
            on_stopped(&stopped, &groups)?
        }
    };
    // A group that is missing is no failure, so that an interrupted command can be repeated.
    let absent =
        (!absent.is_empty()).then(|| format!("This host has no {}.", named("group", &absent)));
    let next = (!results.done.is_empty()).then(|| NEXT.to_owned());
    Ok(results.report(None, "Deleted").lines(absent).lines(next))
}

fn ask(arguments: &Arguments<'_>, groups: &[u64]) -> Result<()> {
    if groups.is_empty() {
        return Ok(());
    }
    let groups = all_named("group", groups);
    let loss = format!("This permanently deletes this host's log and snapshot of {groups}.");
    confirm(arguments, &[loss, CONDITION.to_owned()])
}

fn has_group(running: &Running, id: u64) -> bool {
    find_group(running.groups(), id).is_some()
        || running.status.unopened_groups.binary_search(&id).is_ok()
        || running.status.failed_openings.contains_key(&id)
}

fn on_running(running: &Running, groups: &[u64]) -> Results {
    let mut results = running.call("deleting", &Call::DeleteGroup, groups);
    for (_, failure) in &mut results.failed {
        if is_unknown_request(&failure.message) {
            failure.message = TOO_OLD.to_owned();
        }
        // The host has refused valid arguments.
        if failure.code == Code::Usage {
            failure.code = Code::Failed;
        }
    }
    results
}

/// The groups of a stopped host. An unfinished recovery relies on them all.
fn deletable(stopped: &Stopped) -> Result<Vec<u64>> {
    let folder = stopped.read()?;
    match repair::unfinished_recovery(&folder)? {
        Some(reason) => Err(Failure::at(&stopped.path, reason)),
        None => Ok(stored_groups(&folder)),
    }
}

fn on_stopped(stopped: &Stopped, groups: &[u64]) -> Result<Results> {
    if !groups.is_empty() {
        let folder = Folder::open(stopped.for_writing()?, &Options::default())?;
        groups.iter().try_for_each(|group| repair::delete_group(&folder, *group))?;
        folder.sync()?;
    }
    let mut results = Results::default();
    results.done.extend(groups.iter().map(|group| (*group, Value::Null)));
    Ok(results)
}
