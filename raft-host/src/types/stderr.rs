//! The default handler for a host's events. It prints the events that need attention to standard
//! error. On Unix it prints nothing if standard error is closed, or is a pipe that is full or has
//! no reader.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use crate::types::event::Event;
use crate::types::lock;
use crate::types::options::OnEvent;

/// The minimum interval between two messages that list the same missing initial members. Thousands
/// of new groups may be waiting for the same hosts, and each would otherwise print the message.
const REPEAT_WAIT_AFTER: Duration = Duration::from_secs(10);

/// The lists of missing initial members that were printed recently, and when each was printed.
#[derive(Default)]
struct Filter(BTreeMap<Vec<u64>, Instant>);

impl Filter {
    fn needs_attention(&mut self, event: &Event, now: Instant) -> bool {
        match event {
            Event::Warning { .. } | Event::Stopped { .. } => true,
            // Print which initial members a new group is waiting for. Without that message, the
            // group's first start would look like a hang.
            Event::WaitsForFounders { hosts, .. } if !hosts.is_empty() => {
                self.0.retain(|_, written| now < *written + REPEAT_WAIT_AFTER);
                !self.0.contains_key(hosts) && self.0.insert(hosts.clone(), now).is_none()
            }
            _ => false,
        }
    }
}

/// Returns an event handler that prints the events that need an operator's attention to standard
/// error.
pub(crate) fn receiver(host: u64) -> OnEvent {
    let filter = Mutex::<Filter>::default();
    Arc::new(move |event| {
        let needs_attention = lock(&filter).needs_attention(event, Instant::now());
        if needs_attention {
            write_line(&format!("host {host}: {event}"));
        }
    })
}

pub(crate) fn write_line(line: &str) {
    if is_usable() {
        // Write the line in a single call, so that other output cannot split it. Write errors are
        // ignored, because there is nowhere to report them.
        write(format!("raftcore: {line}\n").as_bytes());
    }
}

/// Writes to standard error without taking the lock of `Stderr`. If another thread forked while the
/// lock was held, the child process would inherit it locked.
#[cfg(unix)]
fn write(mut bytes: &[u8]) {
    use rustix::io::{retry_on_intr, write};

    while let Ok(written @ 1..) = retry_on_intr(|| write(io::stderr(), bytes)) {
        bytes = bytes.get(written..).unwrap_or_default();
        if bytes.is_empty() {
            return;
        }
    }
}

#[cfg(not(unix))]
fn write(bytes: &[u8]) {
    let _ = io::Write::write_all(&mut io::stderr(), bytes);
}

#[cfg(unix)]
fn is_usable() -> bool {
    use rustix::event::{PollFd, PollFlags, Timespec, poll};
    use rustix::io::{FdFlags, fcntl_getfd, retry_on_intr};

    let stderr = io::stderr();
    // If the application has closed standard error, one of its files or sockets may have been given
    // descriptor 2. Detect that by the `CLOEXEC` flag: most languages set it for a new file, and a
    // descriptor that was inherited or set by `dup2` lacks it.
    if !fcntl_getfd(&stderr).is_ok_and(|flags| !flags.contains(FdFlags::CLOEXEC)) {
        return false;
    }
    // Poll standard error first, in case it is a pipe. Writing to a pipe without a reader raises
    // SIGPIPE, which kills a C program. Writing to a full pipe would block the thread that delivers
    // events, and therefore `close`.
    let mut polled = [PollFd::new(&stderr, PollFlags::OUT)];
    let patience = Timespec { tv_sec: 0, tv_nsec: 100_000_000 };
    let is_ready = retry_on_intr(|| poll(&mut polled, Some(&patience))) == Ok(1);
    // Do not treat `NVAL` as an error. macOS returns it for terminals, because it cannot poll them.
    is_ready && !polled[0].revents().intersects(PollFlags::ERR | PollFlags::HUP)
}

#[cfg(not(unix))]
const fn is_usable() -> bool {
    true
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn groups_that_wait_for_the_same_initial_members_print_one_log_line() {
        let mut filter = Filter::default();
        let start = Instant::now();
        let mut lines = |hosts: &[u64], now| {
            let events =
                (1..=100).map(|group| Event::WaitsForFounders { group, hosts: hosts.to_vec() });
            events.filter(|event| filter.needs_attention(event, now)).count()
        };
        assert_eq!([lines(&[2, 3], start), lines(&[3], start), lines(&[2, 3], start)], [1, 1, 0]);
        assert_eq!(lines(&[3], start + REPEAT_WAIT_AFTER), 1);
    }
}
