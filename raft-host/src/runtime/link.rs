//! The state that a host's threads and its group handles share.

use std::collections::{BTreeMap, BTreeSet};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, OnceLock};
use std::time::{Duration, Instant};

use mio::Waker;
use raftcore_log::this_process;

use super::closing::Threads;
use super::events::Events;
use super::names::Resolved;
use super::pool::Pool;
use super::port::Port;
use super::single::Single;
use super::task::Task;
use super::tls::Expiry;
use super::verifier::schedule::{Schedule, Wish};
use crate::engine::{Ask, Done, SharedStatus};
use crate::runtime::calls::{Callback, Calls, FORKED};
use crate::types::error::Error;
use crate::types::event::Event;
use crate::types::histogram::Histogram;
use crate::types::lock;
use crate::types::metrics::Metrics;
use crate::types::options::Options;
use crate::types::status::Status;

pub(crate) struct Link {
    pub(crate) host: u64,
    pub(crate) address: String,
    pub(crate) timeout: Duration,
    pub(crate) is_network_allowed: bool,
    /// The addresses from the host's options, by host id. They are the fallback for members whose
    /// address the group has not replicated yet.
    pub(crate) first_addresses: BTreeMap<u64, String>,
    pub(super) hand_over_timeout: Duration,
    /// The option `preferred_leaders`, which the CLI shows.
    #[cfg(unix)]
    pub(super) preferred_leaders: BTreeSet<u64>,
    /// The member removals that this host has requested, as `(group, host)` pairs. A pair is
    /// forgotten when the removal is refused, or when this host adds the removed host to the group
    /// again.
    removals: Mutex<BTreeSet<(u64, u64)>>,
    /// One flag for each group, shared by all handles created since the group was last opened.
    /// Setting the flag invalidates those handles.
    handles: Mutex<BTreeMap<u64, Arc<AtomicBool>>>,
    /// The wishes of the groups that have one.
    wishes: Mutex<BTreeMap<u64, Arc<Wish>>>,
    pub(super) calls: Calls,
    started: Instant,
    /// Wakes the engine's thread. `None` if the engine does not wait for sockets.
    waker: Option<Waker>,
    /// The link to the simulator; `None` outside a simulation. It receives the calls made on the
    /// host, and provides the host's clock.
    pub(crate) port: Option<Port>,
    inbox: Mutex<Vec<Input>>,
    has_input: AtomicBool,
    /// The time at which the host's threads were told to exit.
    pub(super) closing_since: OnceLock<Instant>,
    pub(super) threads: Threads,
    pub(super) pool: Pool,
    pub(super) single: Single,
    pub(super) events: Events,
    #[cfg(unix)]
    pub(super) problems: Mutex<super::control::Problems>,
    pub(super) shared_status: SharedStatus,
    /// How many turns of its event loop the engine has started. The watchdog thread uses this count
    /// to detect progress.
    pub(super) turns: AtomicU64,
    /// How long the state machines take to apply commands. This metric and `expiry` are kept here,
    /// because the engine neither calls state machines nor reads certificates. The engine keeps all
    /// other metrics.
    pub(super) apply_times: Mutex<Histogram>,
    pub(super) expiry: Mutex<Expiry>,
    pub(super) verifier: Mutex<Schedule>,
    /// The id of the process that opened the host. Used to detect a forked child, in which the
    /// host's threads do not exist.
    pub(super) process: u32,
    /// Whether the engine has ended. From then on `inbox` stays empty.
    has_ended: AtomicBool,
}

/// A result that another thread sends to the engine's thread.
pub(super) enum Input {
    Done(Done),
    /// The resolver's result for `name:port`.
    Resolved(String, Resolved),
}

impl Link {
    /// `address` is the listen address, and `own_address` the advertised address.
    pub(crate) fn new(
        options: &Options,
        (address, own_address): (String, &str),
        shared_status: SharedStatus,
        waker: Option<Waker>,
    ) -> Self {
        let mut first_addresses = options.members.clone();
        if !own_address.is_empty() {
            first_addresses.insert(options.id, own_address.to_owned());
        }
        Self {
            host: options.id,
            address,
            timeout: options.timeout,
            is_network_allowed: options.is_network_allowed(),
            first_addresses,
            hand_over_timeout: options.election_timeout.saturating_mul(2),
            #[cfg(unix)]
            preferred_leaders: options.preferred_leaders.iter().copied().collect(),
            removals: Mutex::default(),
            handles: Mutex::default(),
            wishes: Mutex::default(),
            calls: Calls::default(),
            started: Instant::now(),
            waker,
            port: None,
            inbox: Mutex::default(),
            has_input: AtomicBool::new(false),
            closing_since: OnceLock::new(),
            threads: Threads::default(),
            pool: Pool::default(),
            single: Single::default(),
            events: Events::default(),
            #[cfg(unix)]
            problems: Mutex::default(),
            shared_status,
            turns: AtomicU64::new(0),
            apply_times: Mutex::default(),
            expiry: Mutex::default(),
            verifier: Mutex::new(Schedule::new(options.verify_interval)),
            process: this_process(),
            has_ended: AtomicBool::new(false),
        }
    }

    pub(crate) fn now(&self) -> Duration {
        self.port.as_ref().map_or_else(|| self.started.elapsed(), |port| *lock(&port.clock))
    }

    /// Queues a request for the engine. The callback gets the result, or an error after `timeout`.
    pub(crate) fn start(&self, group: u64, timeout: Duration, what: Ask, callback: Callback) {
        if self.process != this_process() {
            callback(Err(Error::misuse(FORKED)));
            return;
        }
        if let Some(port) = &self.port {
            return (port.call)(group, timeout, what, callback);
        }
        let deadline = self.now().saturating_add(timeout);
        if self.calls.start(group, deadline, what, callback) {
            self.wake();
        }
    }

    /// Cancels a call, so that it stops counting as pending. Only calls that read or wait can be
    /// cancelled; for other calls this does nothing.
    pub(crate) fn cancel(&self, call: u64) {
        if self.process == this_process() && self.calls.cancel(call) {
            self.wake();
        }
    }

    pub(crate) fn is_closing(&self) -> bool {
        self.closing_since.get().is_some()
    }

    pub(super) fn has_ended(&self) -> bool {
        self.has_ended.load(Ordering::Acquire)
    }

    pub(super) fn wake(&self) {
        // Ignore a failure to wake the engine's thread, because that thread wakes up at its next
        // tick anyway.
        let _ = self.waker.as_ref().map(Waker::wake);
    }

    pub(super) fn send(&self, input: Input) {
        let mut inbox = lock(&self.inbox);
        if self.has_ended() {
            // Release the inbox lock before dropping the input. The input may own the data folder
            // and a state machine, whose destructor is application code.
            drop(inbox);
            let _ = catch_unwind(AssertUnwindSafe(|| drop(input)));
            return;
        }
        inbox.push(input);
        drop(inbox);
        if !self.has_input.swap(true, Ordering::AcqRel) {
            self.wake();
        }
    }

    pub(super) fn send_done(&self, done: Done) {
        self.send(Input::Done(done));
    }

    pub(super) fn take_inputs(&self) -> Vec<Input> {
        let has_input = self.has_input.swap(false, Ordering::AcqRel);
        if has_input { std::mem::take(&mut *lock(&self.inbox)) } else { Vec::new() }
    }

    /// Queues an event for delivery to the application.
    pub(super) fn report(&self, event: Event) {
        #[cfg(unix)]
        if matches!(event, Event::Warning { .. } | Event::Connection { .. }) {
            let now = self.now();
            lock(&self.problems).note(&event, now);
        }
        self.events.push(event);
    }

    /// Reports that the engine has failed.
    pub(crate) fn report_failure(&self, reason: &str) {
        self.shared_status.set_failure(reason);
        self.report(Event::Stopped { group: 0, reason: reason.to_owned() });
    }

    /// Called when the engine has exited. Fails all calls with `error`, and makes the host's
    /// threads exit.
    pub(super) fn end(self: &Arc<Self>, error: &Error) {
        self.pool.run_aside(self.calls.close(error).into_iter().map(Task::from), self);
        self.has_ended.store(true, Ordering::Release);
        // Drop the results of background jobs that the engine has not read, because they keep the
        // data folder and state machines alive.
        let unread = std::mem::take(&mut *lock(&self.inbox));
        let _ = catch_unwind(AssertUnwindSafe(|| drop(unread)));
        self.pool.wake_all();
        self.events.wake();
    }

    /// The member removals that this host has requested. `None` in a forked process, where a thread
    /// of the parent may have left the lock held.
    pub(crate) fn removals(&self) -> Option<MutexGuard<'_, BTreeSet<(u64, u64)>>> {
        (self.process == this_process()).then(|| lock(&self.removals))
    }

    pub(crate) fn status(&self, group: u64) -> Status {
        let stopped = |reason: &str| Status {
            group,
            host: self.host,
            stopped: Some(reason.to_owned()),
            ..Status::default()
        };
        if self.process != this_process() {
            return stopped(FORKED);
        }
        self.shared_status.status(group).unwrap_or_else(|| stopped("the group is closed"))
    }

    /// Called when a group is opened. All handles from one opening of a group share an
    /// `is_outdated` flag. This function stores the new flag. If the group was opened before, it
    /// also sets the previous flag, which invalidates the old handles.
    pub(crate) fn on_opened(
        &self,
        group: u64,
        is_outdated: Arc<AtomicBool>,
        wish: Option<Arc<Wish>>,
    ) {
        self.shared_status.set_failed_opening(group, None);
        if let Some(earlier) = lock(&self.handles).insert(group, is_outdated) {
            earlier.store(true, Ordering::Relaxed);
        }
        match &wish {
            Some(wish) => lock(&self.wishes).insert(group, Arc::clone(wish)),
            None => lock(&self.wishes).remove(&group),
        };
        let now = self.now();
        lock(&self.verifier).on_opened(group, wish, now);
    }

    /// What a language binding advises against the group's long digest, if anything.
    pub(super) fn digest_advice(&self, group: u64) -> Option<&'static str> {
        *lock(&lock(&self.wishes).get(&group)?.advice)
    }

    pub(crate) fn index(&self, group: u64) -> u64 {
        if self.process == this_process() { self.shared_status.index(group) } else { 0 }
    }

    pub(crate) fn stored_groups(&self) -> BTreeSet<u64> {
        if self.process == this_process() { self.shared_status.stored() } else { BTreeSet::new() }
    }

    /// The host's metrics. They are empty in a forked process, where a thread of the parent may
    /// have left the lock held.
    pub(crate) fn metrics(&self) -> Metrics {
        if self.process != this_process() {
            return Metrics::default();
        }
        let apply_times = lock(&self.apply_times).clone();
        let (certificate_days, authority_days) = lock(&self.expiry).days_left();
        let checks = lock(&self.verifier).metrics();
        let engine = self.shared_status.metrics();
        Metrics { apply_times, certificate_days, authority_days, checks, ..engine }
    }
}

impl std::fmt::Debug for Link {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Link").field("address", &self.address).finish_non_exhaustive()
    }
}
