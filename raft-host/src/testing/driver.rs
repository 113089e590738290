//! The thread that runs a simulation. It runs each task to completion before starting the next, so
//! the outcome depends on the order of the test's calls and not on thread timing.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use super::cluster::Cluster;
use crate::engine::{Ask, guarded};
use crate::runtime::calls::{Callback, check_may_wait, enter_host_thread, is_host_thread};
use crate::runtime::pending::Pending;
use crate::runtime::port::Port;
use crate::runtime::stack::thread_for_program;
use crate::types::error::{Answer, Error};
use crate::types::lock;

pub(super) const ENDED: &str = "the simulation has ended";

/// If the test sends no request for this much real time, it is probably blocked in `wait_for_newer`
/// or `watch_leadership`. The simulation then fails those calls.
const MAX_IDLE: Duration = Duration::from_secs(30);

enum Task {
    /// A call on a member. The pair holds the member's id and its `Port::life`, a number that
    /// changes with each start of the member. Comparing that number keeps a call made before a
    /// crash from reaching the restarted member.
    Call {
        member: (u64, u64),
        group: u64,
        timeout: Duration,
        what: Ask,
        reply: Reply,
    },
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
                    Ok(Task::Call { member, group, timeout, what, reply }) => {
                        cluster.call(member, group, timeout, what, reply);
                    }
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
        let life = self.starts;
        let tasks = self.tasks.clone();
        let call = Box::new(move |group, timeout, what, callback| {
            let reply = Reply(Some(callback));
            let _ = tasks.send(Task::Call { member: (member, life), group, timeout, what, reply });
        });
        Port { life, call, clock: Mutex::default() }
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
