//! The thread of the option `single_thread`. It runs all state machines and callbacks, in the order
//! in which they become due. The engine stays in the pool, so it never waits for them.

use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, Mutex, OnceLock, Weak};
use std::thread::{self, ThreadId};
use std::time::Instant;

use raftcore_log::this_process;

use super::Link;
use super::closing::ThreadKind;
use super::pool::{LONG, REPORT_PAUSE};
use super::task::{Lane, Purpose, Task};
use crate::calls::{Callback, lock};
use crate::event::Event;

/// The settings that a language binding can change for the thread of the option `single_thread`.
#[derive(Clone, Copy, Default)]
pub(crate) struct ForBinding {
    /// Whether all callbacks are internal to the binding. They then run in the pool, so that calls
    /// time out on schedule while a state machine is slow.
    pub(crate) has_own_callbacks: bool,
    /// Wraps the thread's main loop. It must call its argument, which returns when the thread
    /// should exit.
    pub(crate) around: Option<Around>,
}

type Around = fn(&mut dyn FnMut());

/// The thread's work queue. The thread exits when the last reference is dropped. The watchdog
/// thread holds one until the engine has exited.
pub(super) type Queue = Arc<Sender<Work>>;

pub(super) enum Work {
    Task(Task),
    /// A destructor, or a callback that belongs to no pending call.
    Other(Box<dyn FnOnce() + Send>),
}

#[derive(Default)]
pub(super) struct Single {
    /// The single thread's work queue, and whether that thread also runs callbacks. Unset without
    /// the option `single_thread`.
    queue: OnceLock<(Weak<Sender<Work>>, bool)>,
    id: Arc<OnceLock<ThreadId>>,
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    /// When the current task began, with its task queue and its name.
    running: Option<(Instant, Lane, &'static str)>,
    last_report: Option<Instant>,
}

pub(super) fn start(link: &Arc<Link>, binding: ForBinding) -> io::Result<Queue> {
    let (sender, queued) = channel();
    link.spawn(ThreadKind::Single, move |link| {
        link.single.id.get_or_init(|| thread::current().id());
        let mut run = || queued.iter().for_each(|work| link.single.run(work, link));
        match binding.around {
            Some(around) => around(&mut run),
            None => run(),
        }
    })?;
    let queue = Arc::new(sender);
    link.single.queue.get_or_init(|| (Arc::downgrade(&queue), !binding.has_own_callbacks));
    Ok(queue)
}

impl Single {
    /// Queues a task that belongs on the single thread. Any other task is returned to the caller.
    pub(super) fn take(&self, task: Task) -> Option<Task> {
        let Some((queue, takes_callbacks)) = self.queue.get() else { return Some(task) };
        let belongs = match task.lane.purpose {
            Purpose::Machine => true,
            Purpose::Callback => *takes_callbacks,
            Purpose::Snapshot | Purpose::Wake => false,
        };
        let Some(queue) = queue.upgrade().filter(|_| belongs) else { return Some(task) };
        // Sending cannot fail: the thread lives as long as its queue.
        let _ = queue.send(Work::Task(task));
        None
    }

    fn run(&self, work: Work, link: &Link) {
        match work {
            Work::Task(task) => {
                lock(&self.progress).running = Some((Instant::now(), task.lane, task.name()));
                let done = task.run(link);
                lock(&self.progress).running = None;
                done.into_iter().for_each(|done| link.send_done(done));
            }
            // Ignore a panic: the panic hook reports it.
            Work::Other(run) => drop(catch_unwind(AssertUnwindSafe(run))),
        }
    }

    /// For the watchdog thread: warns about a long-running task.
    pub(super) fn report_long_task(&self, link: &Link) {
        let mut progress = lock(&self.progress);
        let Some((began, lane, name)) = progress.running else { return };
        let may_report = |last: Instant| last < began && last.elapsed() >= REPORT_PAUSE;
        if began.elapsed() < LONG || !progress.last_report.is_none_or(may_report) {
            return;
        }
        progress.last_report = Some(Instant::now());
        let (what, seconds) = (lane.describe(name), began.elapsed().as_secs_f64());
        let reason = format!(
            "{what} has been running for {seconds:.1} s: all groups wait for it, because of the \
             option `single_thread`"
        );
        link.report(Event::Warning { group: lane.group, reason });
    }

    pub(super) fn is_saving_or_restoring(&self) -> bool {
        matches!(lock(&self.progress).running, Some((_, _, "save" | "restore")))
    }
}

impl Link {
    /// A handle to the thread of the option `single_thread`. `None` without that option, after the
    /// thread has ended, and in a forked process.
    pub(super) fn single_thread(&self) -> Option<SingleThread> {
        let queue = self.single.queue.get()?.0.upgrade()?;
        let id = Arc::clone(&self.single.id);
        (self.process == this_process()).then_some(SingleThread { queue, id })
    }

    /// Wraps a callback so that it runs on the single thread, if there is one, after all work
    /// queued there.
    pub(crate) fn on_single_thread<T: Send + 'static>(&self, callback: Callback<T>) -> Callback<T> {
        let Some(thread) = self.single_thread() else { return callback };
        Box::new(move |answer| thread.run(Box::new(move || callback(answer))))
    }

    /// Like `on_single_thread`, but leaves a binding's internal callback unwrapped.
    pub(crate) fn callback_on_single_thread(&self, callback: Callback<u64>) -> Callback<u64> {
        let takes_callbacks = self.single.queue.get().is_some_and(|(_, takes)| *takes);
        if takes_callbacks { self.on_single_thread(callback) } else { callback }
    }
}

/// A handle that keeps the single thread running, and so keeps the host from finishing its close.
pub(super) struct SingleThread {
    queue: Queue,
    id: Arc<OnceLock<ThreadId>>,
}

impl SingleThread {
    pub(super) fn is_current(&self) -> bool {
        self.id.get() == Some(&thread::current().id())
    }

    pub(super) fn run(&self, run: Box<dyn FnOnce() + Send>) {
        // Sending cannot fail: the thread lives as long as its queue.
        let _ = self.queue.send(Work::Other(run));
    }
}
