//! The command `found`: the operator's order to found the groups that wait on a host.

use std::collections::BTreeSet;
use std::io;
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::thread;
use std::time::{Duration, Instant};

use raftcore_host::control::Call;
use serde_json::json;

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::{Output, all_named, named};
use crate::running::{Running, find_group};
use crate::target::Target;
use crate::terminal::tell;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const REPORT_INTERVAL: Duration = Duration::from_secs(1);
/// The order covers the whole host, which has the group id 0.
const WHOLE_HOST: [u64; 1] = [0];

pub(crate) fn found(arguments: &Arguments<'_>) -> Result<Output> {
    let running = with_open_groups(arguments)?;
    let mut waiting = running.staying();
    waiting.retain(|id| !is_member(&running, *id));
    if waiting.is_empty() {
        return Ok(output(&[]).line("No group waits to be founded on this host."));
    }
    order(&running, arguments)?;

    let running = Target::running(arguments)?;
    let (founded, others): (Vec<u64>, Vec<u64>) =
        waiting.into_iter().partition(|id| is_member(&running, *id));
    let stopped = |id: &u64| Some((*id, find_group(running.groups(), *id)?.stopped.as_ref()?));
    if let Some((id, reason)) = others.iter().find_map(stopped) {
        return Err(Failure::failed(format!("group {id} has stopped: {reason}")));
    }
    if founded.is_empty() {
        return Err(Failure::failed(format!(
            "this host is no founder of {}, and waits to be added. Run the command on a founder: \
             a host that its own `members` lists, and whose `first_start` is not join",
            named("group", &others)
        )));
    }
    let joining = (!others.is_empty())
        .then(|| format!("This host waits to be added to {}.", named("group", &others)));
    Ok(output(&founded).line(format!("Founded {}.", named("group", &founded))).lines(joining))
}

fn output(founded: &[u64]) -> Output {
    let groups: Vec<_> = founded.iter().map(|group| json!({ "group": group })).collect();
    Output::new(json!({ "groups": groups }))
}

fn is_member(running: &Running, group: u64) -> bool {
    find_group(running.groups(), group).is_some_and(|it| it.member != 0)
}

/// Waits until the host's program has opened a group.
fn with_open_groups(arguments: &Arguments<'_>) -> Result<Running> {
    let began = Instant::now();
    loop {
        let mut running = Target::running(arguments)?;
        running.timeout = running.timeout.saturating_sub(began.elapsed());
        if !running.groups().is_empty() || running.timeout <= POLL_INTERVAL {
            return running.ids().map(|_| running);
        }
        thread::sleep(POLL_INTERVAL);
    }
}

/// Gives the order, which lapses when its connection closes.
fn order(running: &Running, arguments: &Arguments<'_>) -> Result<()> {
    let (sender, ended) = channel();
    thread::scope(|scope| {
        scope.spawn(move || report_missing(arguments, &ended));
        let mut answers = running.answers(&Call::Found, &WHOLE_HOST, io::sink());
        let answer = answers.try_for_each(|answer| answer.map(drop));
        drop(sender);
        answer
    })
}

/// Names the hosts that the groups wait for whenever they change, until the order has ended.
fn report_missing(arguments: &Arguments<'_>, ended: &Receiver<()>) {
    let mut reported = Vec::new();
    while ended.recv_timeout(REPORT_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        let Ok(running) = Target::running_within(arguments, REPORT_INTERVAL) else { continue };
        let missing = running.groups().iter().flat_map(|group| group.waits_for.iter().copied());
        let missing = Vec::from_iter(missing.collect::<BTreeSet<u64>>());
        if missing != reported && !missing.is_empty() {
            tell(&format!("Waiting for {}.", all_named("host", &missing)));
        }
        reported = missing;
    }
}
