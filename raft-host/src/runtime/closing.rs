//! Starting and joining the threads of a host.

use std::io;
use std::sync::{Arc, Mutex};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use raftcore_log::this_process;

use super::{Link, Runtime};
use crate::engine::Ask;
use crate::runtime::calls::{enter_host_thread, is_host_thread};
use crate::runtime::pending::Pending;
use crate::runtime::stack::thread_for_program;
use crate::types::error::Error;
use crate::types::lock;

/// A callback or the disk counts as hung after this time.
const HANG_TIMEOUT: Duration = Duration::from_secs(5);
/// How long closing a host waits for running DNS lookups. A lookup may outlive the host, because it
/// uses neither the application's data nor the data folder.
const LOOKUP_TIMEOUT: Duration = Duration::from_millis(100);
/// The extra time that a closing host waits for the result of its leadership transfers, after their
/// timeout has expired.
const HAND_OVER_GRACE: Duration = Duration::from_secs(1);

/// The kind of work that a thread does.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum ThreadKind {
    Pool,
    Single,
    Files,
    Sync,
    Watch,
    Events,
    Lookup,
    Control,
    Backup,
}

impl ThreadKind {
    const fn thread_name(self) -> &'static str {
        match self {
            Self::Pool => "raftcore-host",
            Self::Single => "raftcore-single",
            Self::Files => "raftcore-files",
            Self::Sync => "raftcore-sync",
            Self::Watch => "raftcore-watch",
            Self::Events => "raftcore-events",
            Self::Lookup => "raftcore-names",
            Self::Control => "raftcore-control",
            Self::Backup => "raftcore-backup",
        }
    }

    fn builder(self) -> thread::Builder {
        match self {
            Self::Pool | Self::Single | Self::Events | Self::Backup => {
                thread_for_program(self.thread_name())
            }
            _ => thread::Builder::new().name(self.thread_name().to_owned()),
        }
    }

    /// Describes what can keep this kind of thread from exiting.
    const fn blocker(self) -> &'static str {
        match self {
            Self::Pool | Self::Watch => "a state machine, the callback of a call, or the disk",
            Self::Single => "a state machine, or the callback of a call",
            Self::Files | Self::Sync | Self::Control => "the disk",
            Self::Events => "the event callback",
            Self::Lookup => "the name resolver",
            Self::Backup => "the writer or the callback of a backup",
        }
    }
}

/// The threads that have not been joined.
#[derive(Default)]
pub(super) struct Threads {
    running: Mutex<Vec<(ThreadKind, JoinHandle<()>)>>,
    /// Held while `reap` joins threads that it has removed from `running`. Without this lock, a
    /// concurrent `reap` could return before those threads are joined. `running` itself is unlocked
    /// during a join, so that spawning a thread does not wait.
    joining: Mutex<()>,
}

impl Threads {
    /// Joins the threads that have ended, and returns the kinds of the threads that are still
    /// running.
    pub(super) fn reap(&self) -> Vec<ThreadKind> {
        let _joining = lock(&self.joining);
        let mut running = lock(&self.running);
        let ended: Vec<_> = running.extract_if(.., |(_, thread)| thread.is_finished()).collect();
        let kinds = running.iter().map(|(kind, _)| *kind).collect();
        drop(running);
        // Ignore a thread's panic: the panic hook has already reported it.
        ended.into_iter().for_each(|(_, thread)| drop(thread.join()));
        kinds
    }
}

impl Link {
    /// Starts a thread, and registers it so that closing the host waits for it.
    pub(super) fn spawn(
        self: &Arc<Self>,
        kind: ThreadKind,
        work: impl FnOnce(&Arc<Self>) + Send + 'static,
    ) -> io::Result<()> {
        let link = Arc::clone(self);
        let thread = kind.builder().spawn(move || {
            enter_host_thread();
            work(&link);
        });
        let thread = thread.map_err(|error| {
            let cure = "allow more threads and memory, or lower the stack size (`ulimit -s`)";
            io::Error::new(error.kind(), format!("{error}: {cure}"))
        })?;
        lock(&self.threads.running).push((kind, thread));
        Ok(())
    }

    /// Runs `work`, which writes a backup, on a new thread. In a simulation, `work` runs on the
    /// calling thread instead, because a simulation never joins threads. A new thread could outlive
    /// the simulation and keep using the backup's writer and callback.
    pub(crate) fn spawn_for_backup(
        self: &Arc<Self>,
        work: impl FnOnce(&Arc<Self>) + Send + 'static,
    ) -> io::Result<()> {
        if self.port.is_some() {
            work(self);
            return Ok(());
        }
        self.threads.reap();
        self.spawn(ThreadKind::Backup, work)
    }

    /// Whether events may still be delivered to the application. A closing host delivers its
    /// remaining events for at most `HANG_TIMEOUT`, so that a slow receiver cannot keep the host
    /// open.
    pub(super) fn may_deliver_events(&self) -> bool {
        self.closing_since.get().is_none_or(|since| since.elapsed() < HANG_TIMEOUT)
    }

    /// Hands leadership over to other members. The host closes even if that fails.
    fn hand_over(&self) {
        let pending =
            Pending::of(|callback| self.start(0, self.hand_over_timeout, Ask::CloseHost, callback));
        pending.wait_at_most(self.hand_over_timeout.saturating_add(HAND_OVER_GRACE));
    }

    fn tell_threads_to_end(&self) {
        self.closing_since.get_or_init(Instant::now);
        self.wake();
    }

    fn blocker(&self, kind: ThreadKind) -> &'static str {
        if kind == ThreadKind::Pool && self.pool.is_saving_or_restoring()
            || kind == ThreadKind::Single && self.single.is_saving_or_restoring()
        {
            return "a state machine that is saving or restoring a snapshot";
        }
        kind.blocker()
    }

    fn wait_for_threads(&self) -> Result<(), Error> {
        let delivered = || self.events.delivered();
        let mut seen = delivered();
        let mut last_progress = Instant::now();
        loop {
            let running = self.threads.reap();
            // If closing hangs, the error blames the first kind of thread in this list that is
            // still running. A thread may only be waiting for another one, so likely causes come
            // first. The engine runs on a thread of the pool, and all other threads wait for the
            // engine. The event thread exits last.
            let order = [
                ThreadKind::Pool,
                ThreadKind::Files,
                ThreadKind::Sync,
                ThreadKind::Backup,
                ThreadKind::Watch,
                ThreadKind::Single,
                ThreadKind::Control,
                ThreadKind::Events,
            ];
            let Some(kind) = order.into_iter().find(|kind| running.contains(kind)) else { break };
            if seen != delivered() {
                seen = delivered();
                last_progress = Instant::now();
            }
            if last_progress.elapsed() > HANG_TIMEOUT {
                // The message must not suggest calling `close` again, because in C the first call
                // frees the handle.
                return Err(Error::stopped(format!(
                    "the host is not closed yet: {} hangs for more than {HANG_TIMEOUT:?}. The \
                     host closes when that call returns: keep the data that the callbacks use \
                     alive until then",
                    self.blocker(kind)
                )));
            }
            thread::sleep(Duration::from_millis(1));
        }
        let began = Instant::now();
        while !self.threads.reap().is_empty() && began.elapsed() < LOOKUP_TIMEOUT {
            thread::sleep(Duration::from_millis(1));
        }
        Ok(())
    }
}

impl Runtime {
    /// See [`Host::try_close`](crate::Host::try_close).
    pub(crate) fn close(&self) -> Result<(), Error> {
        if self.link.process != this_process() {
            return Ok(());
        }
        if is_host_thread() {
            return Err(Error::misuse(
                "closing waits for state machines and callbacks, so it cannot be done inside one: \
                 the host stays open, close it from another thread",
            ));
        }
        self.hand_over.call_once(|| self.link.hand_over());
        self.stop_control();
        self.link.tell_threads_to_end();
        self.link.wait_for_threads()
    }
}

impl Drop for Runtime {
    fn drop(&mut self) {
        // Do nothing in a forked child process, or after `close`. `close` has either joined the
        // threads or reported that one hangs.
        if self.link.process != this_process() || self.link.is_closing() {
            return;
        }
        self.stop_control();
        self.link.tell_threads_to_end();
        if !is_host_thread() {
            // Ignore the error: a destructor cannot report a thread that hangs.
            let _ = self.link.wait_for_threads();
        }
    }
}
