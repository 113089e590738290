//! The probes `ready`, `alive` and `wait-safe-to-stop`, whose result is the exit code.

use std::time::{Duration, Instant};

use raftcore_host::control::Call;
use serde_json::json;

use super::status::state;
use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, named};
use crate::running::Running;
use crate::target::Target;
use crate::terminal::Progress;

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
    let reason = running.status["stopped"].as_str().filter(|_| running.groups().is_empty());
    reason.map_or(Ok(()), |reason| Err(Failure::failed(format!("stopped: {reason}"))))
}

fn check_ready(running: &Running) -> Result<()> {
    check_host(running)?;
    running.ids()?;
    let Some(first) = running.groups().iter().find(|group| group["is_ready"] != true) else {
        return Ok(());
    };
    let all = named("group", &running.ids_where(|group| group["is_ready"] != true));
    let reason = first["stopped"].as_str().map(|reason| format!(": {reason}")).unwrap_or_default();
    Err(Failure::failed(format!("not ready: {all}: {}{reason}", state(first, &running.status))))
}

pub(crate) fn alive(arguments: &Arguments<'_>) -> Result<Output> {
    let checked = Target::running(arguments).and_then(|running| {
        check_host(&running)?;
        let Some(reason) = running.groups().iter().find_map(|it| it["stopped"].as_str()) else {
            return Ok(());
        };
        let all = named("group", &running.ids_where(|group| group["stopped"].is_string()));
        Err(Failure::failed(format!("stopped: {all}: {reason}")))
    });
    let output = Output::new(json!({ "is_alive": checked.is_ok() }));
    Ok(output.lines(checked.is_ok().then(|| "Alive.".to_owned())).failing(checked.err()))
}

pub(crate) fn wait_safe_to_stop(arguments: &Arguments<'_>) -> Result<Output> {
    let running = Target::running(arguments)?;
    let results =
        running.call("waiting for the other members", &Call::WaitUntilSafeToStop, &running.ids()?);
    let line = results.failed.is_empty().then(|| "The host can be stopped.".to_owned());
    Ok(results.output(None).lines(line))
}
