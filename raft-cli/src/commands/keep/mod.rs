//! The command `members keep`, which makes the members of the groups that a host leads follow a
//! list. It looks at the list and at the host's status, makes at most one call, and looks again.

mod leave;
mod list;
mod plan;
mod report;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use raftcore_host::Status;
use raftcore_host::control::MAX_GROUPS;

use crate::arguments::Arguments;
use crate::failure::{Failure, Result};
use crate::output::Output;
use crate::running::Running;
use crate::target::Target;
use crate::terminal::tell;
use crate::wording::for_tool;
pub(crate) use leave::leave_if_unlisted;
use list::List;
use plan::{Cause, Change, Watch};
use report::Warnings;

/// The pause between two looks at rest. A look at many groups costs more, so it is made less often.
const PAUSE: Duration = Duration::from_secs(1);
const PAUSE_PER_GROUP: Duration = Duration::from_millis(4);
const PAUSE_AFTER_CALL: Duration = Duration::from_millis(100);
/// The time until a change is tried again, if it is still needed.
const RETRY: Duration = Duration::from_secs(5);
/// The same after a lost member was added again. The group remembers that, and waits for the host.
const RETRY_LOST: Duration = Duration::from_secs(60);
/// The same after an address was corrected. If the host then announces another, the host wins.
const RETRY_MOVED: Duration = Duration::from_secs(24 * 60 * 60);

pub(crate) fn keep(arguments: &Arguments<'_>) -> Result<Output> {
    if cfg!(windows) {
        return Err(Failure::failed("on Windows the tool cannot reach a running host"));
    }
    crate::system::exit_on_sigterm();
    let mut keeper = Keeper { gone_after: arguments.value("gone-after"), ..Keeper::default() };
    loop {
        let pause = keeper.look(arguments);
        keeper.warnings.take_new().iter().for_each(|line| tell(line));
        std::thread::sleep(pause);
    }
}

#[derive(Default)]
struct Keeper {
    gone_after: Duration,
    last_list: Option<List>,
    /// The groups that this host led at the last look.
    led: BTreeMap<u64, Led>,
    warnings: Warnings,
}

struct Led {
    term: u64,
    watch: Watch,
    /// The last attempt for each host.
    attempts: BTreeMap<u64, Attempt>,
}

struct Attempt {
    change: Change,
    retry_at: Instant,
    error: Option<String>,
}

impl Keeper {
    /// Returns the pause until the next look.
    fn look(&mut self, arguments: &Arguments<'_>) -> Duration {
        let running = Target::running_with_any_groups(arguments);
        let list = self.read_list(&arguments.value::<PathBuf>("FILE"));
        let running = match running {
            Ok(running) => running,
            Err(failure) => {
                self.warnings.add(None, format!("waiting for the host: {}", failure.message));
                self.led.clear();
                return PAUSE;
            }
        };
        self.warn_about_host(&running);
        let due = self.next_changes(running.groups(), list.as_ref(), Instant::now());
        let Some((_, first)) = due.first() else {
            return PAUSE.max(PAUSE_PER_GROUP * running.groups().len() as u32);
        };
        let groups: Vec<u64> = due.iter().map(|(group, _)| *group).collect();
        let mut changed = Vec::new();
        for (answer, (group, change)) in running.answers(&first.call, &groups, io::sink()).zip(&due)
        {
            if self.record(*group, change, answer.err(), Instant::now()) {
                changed.push(*group);
            }
        }
        if !changed.is_empty() {
            // The members matter more than the output, so a closed output does not end the command.
            let _ = report::change(first, &changed).write(arguments.flag("json"));
        }
        PAUSE_AFTER_CALL
    }

    /// Returns the list once two looks have found it the same, because it may be half written.
    fn read_list(&mut self, path: &Path) -> Option<List> {
        let list = list::read(path).inspect_err(|cause| {
            self.warnings.add(None, format!("nothing is changed: {}: {cause}", path.display()));
        });
        let before = std::mem::replace(&mut self.last_list, list.ok());
        before.filter(|before| Some(before) == self.last_list.as_ref())
    }

    fn warn_about_host(&mut self, running: &Running) {
        for group in &running.unopened {
            self.warnings.add(Some(*group), "not open on this host".to_owned());
        }
        let whole_host = running.groups().is_empty().then_some((None, &running.status.stopped));
        let groups = running.groups().iter().map(|it| (Some(it.group), &it.stopped));
        for (group, stopped) in groups.chain(whole_host) {
            if let Some(reason) = stopped {
                self.warnings.add(group, format!("stopped on this host: {}", for_tool(reason)));
            }
        }
    }

    /// Returns the groups of the next call, each with its change. New changes go first, and then
    /// the one that has waited longest, so that a failing one holds up no other.
    fn next_changes(
        &mut self,
        groups: &[Status],
        list: Option<&List>,
        now: Instant,
    ) -> Vec<(u64, Change)> {
        if list.is_none() {
            self.warnings.keep_last();
        }
        let mut before = std::mem::take(&mut self.led);
        let mut due = Vec::new();
        for group in groups.iter().filter(|group| group.leader == Some(group.host)) {
            let Status { group: id, term, .. } = *group;
            let known = before.remove(&id).filter(|led| led.term == term);
            // The first look of a term only observes: the leader may not have heard from everyone.
            let list = list.filter(|_| known.is_some());
            let led = self.led.entry(id).or_insert(known.unwrap_or_else(|| Led {
                term,
                watch: Watch::new(group, self.gone_after),
                attempts: BTreeMap::new(),
            }));
            led.watch.observe(group, now);
            let Some(list) = list else { continue };
            let mut plan = led.watch.plan(group, list, now);
            led.attempts.retain(|_, it| now < it.retry_at || plan.changes.contains(&it.change));
            for change in plan.changes {
                let attempt = led.attempts.get(&change.host).filter(|it| it.change == change);
                plan.warnings.extend(attempt.and_then(|it| it.error.clone()));
                due.push((attempt.map(|it| it.retry_at), id, change));
            }
            plan.warnings.into_iter().for_each(|warning| self.warnings.add(Some(id), warning));
        }
        due.retain(|(retry_at, ..)| *retry_at <= Some(now));
        due.sort_by_key(|(retry_at, ..)| *retry_at);
        let Some((.., first)) = due.first().cloned() else { return Vec::new() };
        due.retain(|(.., change)| change.call == first.call && change.cause == first.cause);
        due.into_iter().take(MAX_GROUPS).map(|(_, group, change)| (group, change)).collect()
    }

    /// Records the result of a call. Returns whether the call has changed something.
    fn record(
        &mut self,
        group: u64,
        change: &Change,
        failure: Option<Failure>,
        now: Instant,
    ) -> bool {
        let Some(led) = self.led.get_mut(&group) else { return false };
        let host = change.host;
        let action = if change.cause == Cause::Gone { "removing" } else { "adding" };
        let error = failure.map(|failure| format!("{action} host {host}: {}", failure.message));
        error.iter().for_each(|error| self.warnings.add(Some(group), error.clone()));
        let before = led.attempts.get(&host);
        let was_done = before.is_some_and(|it| it.error.is_none() && it.change == *change);
        let (has_changed, pause) = match change.cause {
            _ if error.is_some() => (false, RETRY),
            Cause::New | Cause::Gone => (true, RETRY),
            Cause::Lost => (!was_done, RETRY_LOST),
            Cause::Moved => (true, RETRY_MOVED),
        };
        led.attempts.insert(host, Attempt { change: change.clone(), retry_at: now + pause, error });
        has_changed
    }
}
