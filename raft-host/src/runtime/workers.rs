//! The threads beside the main one: for state machines that are saved or restored, for files, for
//! host names, and one that watches.

use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::ToSocketAddrs;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::Duration;

use super::{Input, Link};
use crate::calls::{enter_host_thread, lock};
use crate::engine::Job;
use crate::options::OnEvent;

/// How often calls are looked for whose time is over.
const WATCH_INTERVAL: Duration = Duration::from_millis(500);
/// The main thread answers them itself, unless it hangs for so long.
const GRACE: Duration = Duration::from_secs(1);

/// A random number from the operating system.
pub(crate) fn random() -> u64 {
    RandomState::new().hash_one(std::process::id())
}

/// Does long work, one after the other. The thread ends with the sender.
pub(super) fn start_jobs(
    link: &Arc<Link>,
    name: &str,
) -> io::Result<(Sender<Job>, JoinHandle<()>)> {
    let (sender, jobs) = channel::<Job>();
    let link = Arc::clone(link);
    let thread = thread::Builder::new().name(name.to_owned()).spawn(move || {
        enter_host_thread();
        for job in jobs {
            link.send(Input::Done(job.run()));
        }
    })?;
    Ok((sender, thread))
}

/// A host name to resolve, and the connection that needs it.
type Name = (u64, String);

/// Resolves host names, which can take long. The thread ends with the sender.
pub(super) fn start_names(link: &Arc<Link>) -> io::Result<(Sender<Name>, JoinHandle<()>)> {
    let (sender, names) = channel::<Name>();
    let link = Arc::clone(link);
    let thread = thread::Builder::new().name("raftcore-names".to_owned()).spawn(move || {
        for (connection, name) in names {
            let addresses = name.to_socket_addrs().map(Iterator::collect);
            let resolved = addresses.map_err(|error| format!("{name}: {error}"));
            link.send(Input::Resolved(connection, name, resolved));
        }
    })?;
    Ok((sender, thread))
}

/// Answers calls that are overdue because the main thread hangs, and tells the program what has
/// happened. A slow receiver holds up nobody else, and gets the latest.
pub(super) fn start_watch(
    link: &Arc<Link>,
    on_event: Option<OnEvent>,
) -> io::Result<JoinHandle<()>> {
    let link = Arc::clone(link);
    let watch = move || {
        enter_host_thread();
        loop {
            let has_ended = *lock(&link.has_ended);
            let events = std::mem::take(&mut *lock(&link.events));
            if let Some(on_event) = &on_event {
                for event in &events {
                    // The panic hook reports it, and this thread goes on.
                    let _ = catch_unwind(AssertUnwindSafe(|| on_event(event)));
                }
            }
            if has_ended {
                return;
            }
            link.calls.expire(link.now().saturating_sub(GRACE));
            let events = lock(&link.events);
            if events.is_empty() && !*lock(&link.has_ended) {
                let woken = link.has_events.wait_timeout(events, WATCH_INTERVAL);
                drop(woken.unwrap_or_else(PoisonError::into_inner));
            }
        }
    };
    thread::Builder::new().name("raftcore-watch".to_owned()).spawn(watch)
}
