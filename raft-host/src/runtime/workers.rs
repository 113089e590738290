//! Two threads outside the pool: the file I/O thread, and the watchdog for the engine's thread.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::sync::Arc;
use std::sync::mpsc::{Sender, channel};
use std::time::Duration;

use super::Link;
use super::closing::ThreadKind;
use super::pool::WatchState;
use super::single::Queue;
use super::stall::Stall;
use super::task::Task;
use crate::engine::Job;

/// How often the watchdog thread checks for a stall, and for calls that have timed out.
pub(super) const WATCH_INTERVAL: Duration = Duration::from_millis(500);
/// How long after a call's deadline the watchdog waits for the engine to time the call out.
const GRACE: Duration = Duration::from_secs(1);
/// With an election timeout of at least this length, a tick is as long as [`GRACE`]. The engine
/// checks deadlines only at a tick, so it may miss a deadline without hanging.
const LONG_ELECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// A random number from the operating system.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(std::process::id())
}

/// Starts the thread that runs file I/O jobs, in order. The thread ends when the returned sender is
/// dropped.
pub(super) fn start_files(link: &Arc<Link>) -> io::Result<Sender<Job>> {
    let (sender, jobs) = channel::<Job>();
    link.spawn(ThreadKind::Files, move |link| {
        // A closing host drops the jobs that have not begun. The next start repeats them.
        for job in jobs.into_iter().filter(|_| !link.is_closing()) {
            link.send_done(job.run());
        }
    })?;
    Ok(sender)
}

/// Starts the watchdog thread. It frees the engine from slow application calls, warns about long
/// ones, and times out calls while the engine hangs on the disk. It runs no application code
/// itself. It keeps the thread of the option `single_thread` alive while it may still have
/// callbacks for that thread.
pub(super) fn start_watch(
    link: &Arc<Link>,
    election_timeout: Duration,
    single: Option<Queue>,
) -> io::Result<()> {
    let reason = overdue_reason(election_timeout);
    link.spawn(ThreadKind::Watch, move |link| {
        let (mut watch_state, mut next_check) = (WatchState::default(), Duration::ZERO);
        let mut stall = Stall::new(election_timeout);
        while !link.has_ended() {
            let now = link.now();
            if now >= next_check {
                next_check = now + WATCH_INTERVAL;
                link.pool.report_long_tasks(link);
                link.single.report_long_task(link);
                stall.check(link);
                let overdue = link.calls.expire(now.saturating_sub(GRACE), &reason);
                if !overdue.is_empty() {
                    link.pool.run_aside(overdue.into_iter().map(Task::from), link);
                }
            }
            link.pool.watch(&mut watch_state, next_check - now, link);
        }
        drop(single);
    })
}

/// Why the engine may have missed the deadline of a call.
fn overdue_reason(election_timeout: Duration) -> String {
    let hang = "the disk of this host hangs, or its process was paused";
    if election_timeout < LONG_ELECTION_TIMEOUT {
        return format!("no answer in time: {hang}");
    }
    format!(
        "no answer in time: `election_timeout` is {} seconds, so the group may have no leader \
         yet: lower it, or give the call more time. If it has one, a majority may be \
         down, or {hang}",
        election_timeout.as_secs()
    )
}
