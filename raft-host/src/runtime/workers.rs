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
/// Normally the engine fails a call when its deadline passes. If the call is still pending this
/// long after its deadline, the watchdog thread fails it.
const GRACE: Duration = Duration::from_secs(1);
/// The watchdog normally concludes that the engine hangs when a call is overdue by [`GRACE`]. But
/// the engine checks deadlines only once per tick. If the election timeout is this long or longer,
/// a tick lasts at least [`GRACE`]. Even a healthy engine can then be that late.
const LONG_ELECTION_TIMEOUT: Duration = Duration::from_secs(10);

/// A random number from the operating system.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(std::process::id())
}

/// A random number from the operating system that is fit to be a key.
pub(super) fn secret() -> io::Result<u128> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes).map_err(|error| io::Error::other(error.to_string()))?;
    Ok(u128::from_le_bytes(bytes))
}

/// Starts the thread that runs file I/O jobs, in order. The thread ends when the returned sender is
/// dropped.
pub(super) fn start_files(link: &Arc<Link>) -> io::Result<Sender<Job>> {
    let (sender, jobs) = channel::<Job>();
    link.spawn(ThreadKind::Files, move |link| {
        // A closing host drops the jobs that have not begun. The host redoes their work when it
        // next starts.
        for job in jobs.into_iter().filter(|_| !link.is_closing()) {
            link.send_done(job.run());
        }
    })?;
    Ok(sender)
}

/// Starts the watchdog thread. If a call into the application is slow, the watchdog moves the
/// engine to another thread. It also warns about long calls, and times out pending requests while
/// the engine is blocked on the disk. It starts the checks of `verify_interval`.
///
/// The watchdog never runs application code itself. `single` is
/// the queue of the thread that runs callbacks if the option `single_thread` is set. The watchdog
/// holds the queue to keep that thread alive.
pub(super) fn start_watch(
    link: &Arc<Link>,
    election_timeout: Duration,
    single: Option<Queue>,
) -> io::Result<()> {
    let reason = overdue_reason(election_timeout);
    link.spawn(ThreadKind::Watch, move |link| {
        let mut watch_state = WatchState::default();
        let mut next_check = Duration::ZERO;
        let mut stall = Stall::new(election_timeout);
        while !link.has_ended() {
            let now = link.now();
            if now >= next_check {
                next_check = now + WATCH_INTERVAL;
                link.pool.report_long_tasks(link);
                link.single.report_long_task(link);
                stall.check(link);
                link.continue_verifying();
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

/// Returns the error message for an overdue call: its deadline has passed, but the engine has not
/// failed it with a timeout. The message lists the likely causes.
fn overdue_reason(election_timeout: Duration) -> String {
    let hang = "the disk of this host hangs, or its process was paused";
    if election_timeout < LONG_ELECTION_TIMEOUT {
        return format!("no answer in time: {hang}");
    }
    format!(
        "no answer in time: `election_timeout` is {} seconds, so the group may have no leader \
         yet: lower `election_timeout`, or give the call more time. If the group has a leader, a \
         majority may be down, or {hang}",
        election_timeout.as_secs()
    )
}
