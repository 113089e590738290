//! The probes `ready`, `alive` and `wait-safe-to-stop`, whose result is the exit code.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use raftcore_host::Status;
use raftcore_host::control::Call;
use serde_json::{Value, json};

use super::keep::leave_if_unlisted;
use super::status::{failed_openings, state};
use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, named};
use crate::running::Running;
use crate::target::Target;
use crate::terminal::{Progress, tell};

const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(crate) fn ready(arguments: &Arguments<'_>) -> Result<Output> {
    let began = Instant::now();
    let progress = Progress::start("waiting for the host", 0);
    let left = || arguments.timeout().saturating_sub(began.elapsed());
    let check = || check_ready(&Target::running_within(arguments, left())?);
    let mut checked = check();
    // Stop retrying shortly before the deadline. An attempt with almost no time left would report a
    // timeout, and hide the real error.
    while checked.is_err() && arguments.flag("wait") && left() > 2 * POLL_INTERVAL {
        std::thread::sleep(POLL_INTERVAL);
        checked = check();
    }
    drop(progress);
    let output = Output::new(json!({ "is_ready": checked.is_ok() }));
    Ok(output.lines(checked.is_ok().then(|| "Ready.".to_owned())).failing(checked.err()))
}

/// Fails if the host reports a fatal error and has no open groups. Such a host still answers status
/// requests. If the host has open groups, each group's status reports the error, and the callers
/// find it when they check the groups.
fn check_host(running: &Running) -> Result<()> {
    let reason = running.status.stopped.as_ref().filter(|_| running.groups().is_empty());
    reason.map_or(Ok(()), |reason| Err(Failure::failed(format!("stopped: {reason}"))))
}

/// The groups that the probes judge: all but those that have stopped because this host was removed.
/// A host that has no other group serves nothing, and fails for those. A group that the program has
/// opened again has not stopped: it waits to be added, and `ready --wait` must wait for that.
fn probed(running: &Running) -> Vec<&Status> {
    let has_moved = |group: &&Status| {
        group.stopped.is_some() && running.status.left_groups.binary_search(&group.group).is_ok()
    };
    let (moved, others): (Vec<_>, Vec<_>) = running.groups().iter().partition(has_moved);
    if others.is_empty() { moved } else { others }
}

/// The first of the probed groups that `fails`, and the names of all that do.
fn failing(running: &Running, fails: fn(&Status) -> bool) -> Option<(&Status, String)> {
    let mut groups = probed(running);
    groups.retain(|group| fails(group));
    let ids = Vec::from_iter(groups.iter().map(|it| it.group));
    Some((groups.first()?, named("group", &ids)))
}

fn check_ready(running: &Running) -> Result<()> {
    check_host(running)?;
    if let Some(text) = failed_openings(&running.status) {
        return Err(Failure::failed(format!("not ready: the program has {text}")));
    }
    running.ids()?;
    let Some((first, all)) = failing(running, |group| !group.is_ready) else {
        return check_joined(running);
    };
    let reason = first.stopped.as_ref().map(|reason| format!(": {reason}")).unwrap_or_default();
    Err(Failure::failed(format!("not ready: {all}: {}{reason}", state(first, &running.status))))
}

/// Fails while this host is to become a voter, because the quorum cannot count on it yet.
fn check_joined(running: &Running) -> Result<()> {
    let Some((_, all)) = failing(running, |group| !has_role(group)) else { return Ok(()) };
    Err(Failure::failed(format!("not ready: {all}: this host is joining, and does not vote yet")))
}

fn has_role(group: &Status) -> bool {
    let own = group.members.iter().find(|it| it.member == group.member);
    own.is_some_and(|own| own.is_voter || own.never_votes)
}

pub(crate) fn alive(arguments: &Arguments<'_>) -> Result<Output> {
    let checked = Target::running(arguments).and_then(|running| {
        check_host(&running)?;
        let Some((first, all)) = failing(&running, |it| it.stopped.is_some()) else {
            return Ok(());
        };
        let reason = first.stopped.as_deref().unwrap_or_default();
        Err(Failure::failed(format!("stopped: {all}: {reason}")))
    });
    let output = Output::new(json!({ "is_alive": checked.is_ok() }));
    Ok(output.lines(checked.is_ok().then(|| "Alive.".to_owned())).failing(checked.err()))
}

pub(crate) fn wait_safe_to_stop(arguments: &Arguments<'_>) -> Result<Output> {
    let began = Instant::now();
    let mut running = Target::running(arguments)?;
    running.ids()?;
    let mut just_left = BTreeSet::new();
    if let Some(list) = arguments.path("leave-if-unlisted")
        && !running.staying().is_empty()
    {
        if let Err(cause) = leave_if_unlisted(&mut running, arguments, list, began, &mut just_left)
        {
            let some = if just_left.is_empty() { "" } else { " all its groups" };
            tell(&format!("This host does not leave{some}: {}: {cause}.", list.display()));
        }
        running.timeout = arguments.timeout().saturating_sub(began.elapsed()).max(POLL_INTERVAL);
    }
    // A group that the host has left is safe. Its program may have exited, so it is not asked.
    let mut staying = running.staying();
    staying.retain(|group| !just_left.contains(group));
    let mut results =
        running.call("waiting for the other members", &Call::WaitUntilSafeToStop, &staying);
    let left = running.ids_where(|it| staying.binary_search(&it.group).is_err());
    results.done.extend(left.into_iter().map(|group| (group, Value::Null)));
    results.done.sort_by_key(|(group, _)| *group);
    let line = results.failed.is_empty().then(|| "The host can be stopped.".to_owned());
    let just_left = Vec::from_iter(just_left);
    let has_left = (!just_left.is_empty())
        .then(|| format!("This host is not listed, and has left {}.", named("group", &just_left)));
    Ok(results.output(None).lines(has_left).lines(line))
}

#[cfg(test)]
mod tests {
    use raftcore_host::control::HostStatus;

    use super::*;
    use crate::running::tests::group_status;

    #[test]
    fn a_host_that_keeps_up_is_ready_only_in_its_final_role() {
        let is_ready = |members: Value| {
            let group = json!({ "group": 1, "member": 4, "is_ready": true, "members": members });
            let status = Box::new(HostStatus {
                groups: vec![group_status(&group)],
                ..HostStatus::default()
            });
            let (folder, timeout, unopened) = Default::default();
            check_ready(&Running { folder, timeout, status, unopened }).is_ok()
        };
        assert!(is_ready(json!([{ "member": 4, "is_voter": true }])));
        assert!(is_ready(json!([{ "member": 4, "never_votes": true }])));
        assert!(!is_ready(json!([{ "member": 3, "is_voter": true }, { "member": 4 }])));
        assert!(!is_ready(json!([{ "member": 3, "is_voter": true }])));
    }
}
