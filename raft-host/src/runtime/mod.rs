//! The threads of a host, around the engine. This layer decides nothing.

mod sockets;
mod stream;
mod tls;
mod workers;

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Condvar, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use mio::Waker;
use raftcore_log::{Folder, this_process};

use crate::calls::{Callback, Calls, enter_host_thread, lock};
use crate::engine::{Ask, Done, Engine, Request};
use crate::error::Error;
use crate::event::Event;
use crate::metrics::Metrics;
use crate::options::Options;
use crate::status::Status;
use sockets::Sockets;
pub use tls::Tls;
pub(crate) use workers::random;

/// So long a host that is closed waits for its threads: a disk that hangs must not hold it.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);
/// So long it waits for the one that resolves host names, which has nothing that matters.
const NAMES_TIMEOUT: Duration = Duration::from_millis(100);

const FORKED: &str = "the host was opened before this process was forked: open another one";

/// What the threads of a host and the handles of its groups share.
pub(crate) struct Link {
    pub(crate) address: String,
    pub(crate) timeout: Duration,
    pub(crate) hand_over_timeout: Duration,
    calls: Calls,
    started: Instant,
    /// When the host was started, since 1970. Time goes on from there by the monotonic clock.
    started_at: Duration,
    waker: Waker,
    inbox: Mutex<Vec<Input>>,
    has_input: AtomicBool,
    is_closing: AtomicBool,
    metrics: Mutex<Metrics>,
    events: Mutex<Vec<Event>>,
    /// Told when there are events, and when the host ends.
    has_events: Condvar,
    /// The process that opened the host: its threads are not in a forked one.
    process: u32,
    /// Whether the main thread has ended.
    has_ended: Mutex<bool>,
}

/// What other threads have for the main one.
enum Input {
    Done(Done),
    /// For a connection: the addresses that a host name stands for.
    Resolved(u64, String, Result<Vec<std::net::SocketAddr>, String>),
}

impl Link {
    fn now(&self) -> Duration {
        self.started.elapsed()
    }

    /// Passes a call on. The answer goes to the callback, after this time in any case.
    pub(crate) fn start(&self, group: u64, timeout: Duration, what: Ask, callback: Callback) {
        if self.process != this_process() {
            callback(Err(Error::misuse(FORKED)));
            return;
        }
        let deadline = self.now().saturating_add(timeout);
        let request = |call| Request { group, call, deadline, what };
        if self.calls.start(deadline, callback, request) {
            self.wake();
        }
    }

    fn wake(&self) {
        // If it fails, the thread wakes up with its next tick.
        let _ = self.waker.wake();
    }

    fn send(&self, input: Input) {
        lock(&self.inbox).push(input);
        self.has_input.store(true, Ordering::Release);
        self.wake();
    }

    pub(crate) fn status(&self, group: u64) -> Status {
        if self.process != this_process() {
            let stopped = Some(FORKED.to_owned());
            return Status { group, stopped, ..Status::default() };
        }
        let groups = &lock(&self.metrics).groups;
        let place = groups.binary_search_by_key(&group, |status| status.group);
        place.map_or_else(|_| Status { group, ..Status::default() }, |place| groups[place].clone())
    }

    /// In a forked process there are none: a thread that is not there may hold their lock.
    pub(crate) fn metrics(&self) -> Metrics {
        if self.process == this_process() {
            lock(&self.metrics).clone()
        } else {
            Metrics::default()
        }
    }
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").field("address", &self.address).finish_non_exhaustive()
    }
}

/// The threads of a host. They end when it is dropped.
#[derive(Debug)]
pub(crate) struct Runtime {
    link: Arc<Link>,
    /// The main thread and those for jobs and events, in the order in which they end.
    threads: Vec<JoinHandle<()>>,
    names: Option<JoinHandle<()>>,
}

impl Runtime {
    pub(crate) const fn link(&self) -> &Arc<Link> {
        &self.link
    }

    pub(crate) fn start(folder: Folder, options: &Options) -> Result<Self, Error> {
        let text = |error: std::io::Error| Error::stopped(error.to_string());
        let (poll, listener, address) = sockets::listen(options)?;
        let waker = Waker::new(poll.registry(), sockets::WAKER).map_err(text)?;
        let since_1970 = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let link = Arc::new(Link {
            address: address.to_string(),
            timeout: options.timeout,
            hand_over_timeout: options.election_timeout.saturating_mul(2),
            calls: Calls::default(),
            started: Instant::now(),
            started_at: since_1970,
            waker,
            inbox: Mutex::default(),
            has_input: AtomicBool::new(false),
            is_closing: AtomicBool::new(false),
            metrics: Mutex::default(),
            events: Mutex::default(),
            has_events: Condvar::new(),
            process: this_process(),
            has_ended: Mutex::new(false),
        });
        let engine = Engine::new(options, folder, &options.address_for_others(address), random())?;
        let (states, states_thread) =
            workers::start_jobs(&link, "raftcore-states").map_err(text)?;
        let (files, files_thread) = workers::start_jobs(&link, "raftcore-files").map_err(text)?;
        let (names, names_thread) = workers::start_names(&link).map_err(text)?;
        let sockets =
            Sockets::new(poll, listener, Arc::clone(&link), [states, files], names, options)?;
        let watch = workers::start_watch(&link, options.on_event.clone()).map_err(text)?;
        let shared = Arc::clone(&link);
        let main = thread::Builder::new().name("raftcore-host".to_owned());
        let main = main.spawn(move || run(engine, sockets, &shared)).map_err(text)?;
        let threads = vec![main, states_thread, files_thread, watch];
        Ok(Self { link, threads, names: Some(names_thread) })
    }
}

/// The main thread.
fn run(mut engine: Engine, mut sockets: Sockets, link: &Link) {
    enter_host_thread();
    let result = catch_unwind(AssertUnwindSafe(|| {
        while !link.is_closing.load(Ordering::Acquire) {
            let next_turn = engine.next_turn();
            sockets.wait(&mut engine, next_turn)?;
            engine.turn(&mut sockets);
        }
        Ok(())
    }));
    let reason = match result {
        Ok(Ok(())) => "the host is closed".to_owned(),
        Ok(Err(error)) => std::io::Error::to_string(&error),
        Err(_) => "a thread of the host panicked".to_owned(),
    };
    drop((engine, sockets));
    link.calls.close(&Error::stopped(reason));
    *lock(&link.has_ended) = true;
    // Who waits for events has either seen that, or waits by now.
    drop(lock(&link.events));
    link.has_events.notify_all();
}

impl Drop for Runtime {
    fn drop(&mut self) {
        let link = &self.link;
        link.is_closing.store(true, Ordering::Release);
        if link.process != this_process() {
            return;
        }
        link.wake();
        if crate::calls::check_may_wait().is_err() {
            return;
        }
        let deadline = Instant::now() + CLOSE_TIMEOUT;
        self.threads.drain(..).for_each(|thread| join(thread, deadline));
        // The results of the last jobs have the folder and state machines.
        lock(&link.inbox).clear();
        let deadline = Instant::now() + NAMES_TIMEOUT;
        self.names.take().into_iter().for_each(|thread| join(thread, deadline));
    }
}

/// Waits for the end of a thread, until then at most.
fn join(thread: JoinHandle<()>, deadline: Instant) {
    while !thread.is_finished() {
        if Instant::now() > deadline {
            return;
        }
        thread::sleep(Duration::from_millis(1));
    }
    // If it panicked, the hook has told.
    let _ = thread.join();
}
