//! The thread that runs a simulation. It runs each task to completion before starting the next, so
//! the outcome depends on the order of the test's calls and not on thread timing.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use super::cluster::Cluster;
use crate::calls::{
    Answer, Call, Callback, check_may_wait, enter_host_thread, is_host_thread, lock,
};
use crate::engine::guarded;
use crate::error::Error;
use crate::pending::Pending;
use crate::stack::thread_for_program;

pub(super) const ENDED: &str = "the simulation has ended";

/// If the test sends no request for this much real time, it is probably blocked in `wait_for_newer`
/// or `watch_leadership`. The simulation then fails those calls.
const MAX_IDLE: Duration = Duration::from_secs(30);

/// A function that builds a `Call`, given the call's number and deadline.
pub(super) type MakeCall = Box<dyn FnOnce(u64, Duration) -> Call + Send>;

enum Task {
    /// A call on a member. The pair holds the member's id and its `Port::life`, a number that
    /// changes with each start of the member. Comparing that number keeps a call made before a
    /// crash from reaching the restarted member.
    Call((u64, u64), Duration, Reply, MakeCall),
    Run(Box<dyn FnOnce(&mut Cluster) + Send>),
    End,
}

/// The callback of a call. It gets an error if the simulation ends before the call completes.
pub(super) struct Reply(Option<Callback>);

impl Reply {
    pub(super) fn send(&mut self, answer: Answer) {
        if let Some(callback) = self.0.take() {
            // Ignore a panic in the callback, so that the simulation continues. The panic hook
            // reports it.
            let _ = guarded(|| callback(answer));
        }
    }
}

impl Drop for Reply {
    fn drop(&mut self) {
        if self.0.is_some() {
            self.send(Err(Error::stopped(ENDED)));
        }
    }
}

/// Forwards the calls from a member's group handles to the simulation's thread. Each start of the
/// member gets a new `Port`.
pub(crate) struct Port {
    member: u64,
    pub(super) life: u64,
    tasks: Sender<Task>,
    /// The member's virtual clock as of the latest iteration of its event loop, in microseconds
    /// since the member started.
    clock: AtomicU64,
}

impl Port {
    pub(crate) fn now(&self) -> Duration {
        Duration::from_micros(self.clock.load(Ordering::Relaxed))
    }

    pub(super) fn set_now(&self, now: Duration) {
        self.clock.store(now.as_micros() as u64, Ordering::Relaxed);
    }

    pub(crate) fn call(&self, timeout: Duration, callback: Callback, make: MakeCall) {
        let task = Task::Call((self.member, self.life), timeout, Reply(Some(callback)), make);
        let _ = self.tasks.send(task);
    }
}

pub(super) struct Driver {
    tasks: Sender<Task>,
    /// The simulation's thread. `None` only while this value is being dropped.
    thread: Option<JoinHandle<()>>,
    starts: u64,
}

impl Driver {
    pub(super) fn start(mut cluster: Cluster) -> Result<Self, Error> {
        let (tasks, queued) = channel();
        let run = move || {
            enter_host_thread();
            loop {
                match queued.recv_timeout(MAX_IDLE) {
                    Ok(Task::Call(to, limit, reply, make)) => cluster.call(to, limit, reply, make),
                    Ok(Task::Run(act)) => act(&mut cluster),
                    Err(RecvTimeoutError::Timeout) => cluster.refuse_watches(),
                    Ok(Task::End) | Err(_) => break,
                }
            }
        };
        let thread = thread_for_program("raftcore-sim").spawn(run);
        let thread = thread.map_err(|error| Error::stopped(error.to_string()))?;
        Ok(Self { tasks, thread: Some(thread), starts: 0 })
    }

    /// Creates the `Port` through which a member receives calls after its next start.
    pub(super) fn port(&mut self, member: u64) -> Port {
        self.starts += 1;
        Port { member, life: self.starts, tasks: self.tasks.clone(), clock: AtomicU64::new(0) }
    }

    /// Runs a function on the simulation's thread, and waits for its result.
    pub(super) fn run<T: Send + 'static>(
        &self,
        act: impl FnOnce(&mut Cluster) -> T + Send + 'static,
    ) -> Result<T, Error> {
        check_may_wait()?;
        let result = Arc::new(Mutex::new(None));
        let slot = Arc::clone(&result);
        self.run_boxed(Box::new(move |cluster| *lock(&slot) = Some(act(cluster))));
        lock(&result).take().ok_or_else(|| Error::stopped(ENDED))
    }

    /// The non-generic part of `run`. It is separate so that the library has only one compiled copy
    /// of it.
    fn run_boxed(&self, act: Box<dyn FnOnce(&mut Cluster) + Send>) {
        let (pending, callback) = Pending::new();
        let reply = Reply(Some(callback));
        let _ = self.tasks.send(Task::Run(Box::new(move |cluster| {
            act(cluster);
            drop(reply);
        })));
        // Wait until the task has run, or has been dropped without running.
        let _ = pending.wait();
    }
}

impl Drop for Driver {
    fn drop(&mut self) {
        let _ = self.tasks.send(Task::End);
        if let Some(thread) = self.thread.take().filter(|_| !is_host_thread()) {
            // Ignore a panic: the panic hook has already reported it.
            let _ = thread.join();
        }
    }
}
