//! Log lines.
//!
//! The library prints nothing. A node or a folder reports its events to a log function, if one is
//! set.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{c_char, c_void};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use parking_lot::Mutex;
use raftcore::{Event, Fault, Level};

use crate::storage::callbacks::raftcore_finalizer_fn;

/// The level of a log line.
pub type raftcore_log_level = i32;
/// For debugging.
pub const RAFTCORE_LOG_DEBUG: raftcore_log_level = 0;
/// Elections, membership changes, snapshots.
pub const RAFTCORE_LOG_INFO: raftcore_log_level = 1;
/// Something is wrong; the node continues.
pub const RAFTCORE_LOG_WARN: raftcore_log_level = 2;
/// The node cannot continue, or cannot do a part of its work, such as a read for another member.
pub const RAFTCORE_LOG_ERROR: raftcore_log_level = 3;

/// Receives a log line. text has len bytes of UTF-8, is NUL-terminated, and is valid during the
/// call. The function runs on the thread whose call caused the line, after the node or folder is
/// unlocked and before that call returns. So it may call the node or folder, except to destroy it
/// or to set its log function. It may run on several threads at the same time. It must not longjmp;
/// a C++ exception that escapes from it aborts the process.
pub type raftcore_log_fn = Option<
    unsafe extern "C-unwind" fn(
        user_data: *mut c_void,
        level: raftcore_log_level,
        text: *const c_char,
        len: usize,
    ),
>;

/// A `raftcore_log_fn` that is not NULL.
pub(crate) type LogFn = unsafe extern "C-unwind" fn(
    user_data: *mut c_void,
    level: raftcore_log_level,
    text: *const c_char,
    len: usize,
);

/// The log function and the queued log lines of a node or a folder. Lines are queued while the lock
/// is held, and delivered afterwards.
#[derive(Default)]
pub(crate) struct Journal {
    sink: Option<Arc<Sink>>,
    /// The queue of log lines, shared with the event observer that is installed in the core.
    waiting: Arc<Waiting>,
}

/// The queued log lines. The mutex is never contended, because it is used under the node's lock.
#[derive(Default)]
struct Waiting {
    lines: Mutex<Vec<Line>>,
    /// Whether any lines are queued. It is checked at the end of each call.
    any: AtomicBool,
}

impl Waiting {
    fn push(&self, line: Line) {
        self.lines.lock().push(line);
        self.any.store(true, Ordering::Relaxed);
    }

    fn take(&self) -> Vec<Line> {
        self.any.store(false, Ordering::Relaxed);
        std::mem::take(&mut *self.lines.lock())
    }
}

/// The application's logging callback, with its user data and log level.
pub(crate) struct Sink {
    pub(crate) log: LogFn,
    pub(crate) user_data: *mut c_void,
    pub(crate) finalizer: raftcore_finalizer_fn,
    pub(crate) level: Level,
}

// SAFETY: the header documents that the log function runs on the calling threads. The application
// is responsible for the data behind user_data.
unsafe impl Send for Sink {}
// SAFETY: the C header documents that several threads may call the log function concurrently.
unsafe impl Sync for Sink {}

struct Line {
    level: Level,
    /// The text of the log line, NUL-terminated.
    text: String,
}

/// Log lines that are delivered when this value is dropped. The node must be unlocked by then.
pub(crate) struct Lines {
    sink: Arc<Sink>,
    lines: Vec<Line>,
}

impl Journal {
    /// Sets the log function. Returns the observer for the core, and the previous sink. Drop that
    /// sink after unlocking the node, because dropping runs its finalizer.
    #[must_use]
    pub(crate) fn set(
        &mut self,
        sink: Option<Sink>,
    ) -> (Option<Arc<Sink>>, Option<raftcore::Observer>) {
        let before = std::mem::replace(&mut self.sink, sink.map(Arc::new));
        let level = self.sink.as_ref().map(|sink| sink.level);
        let observer = level.map(|level| {
            let waiting = Arc::clone(&self.waiting);
            let mut filter = raftcore::RepeatFilter::default();
            Box::new(move |event: &Event| {
                if !filter.is_repeat(event) && event.level() >= level {
                    waiting.push(Line::new(event.level(), event));
                }
            }) as raftcore::Observer
        });
        (before, observer)
    }

    /// Returns a function that queues the warnings of a folder or a storage, from any thread.
    pub(crate) fn line_writer(&self) -> raftcore_log::LogLine {
        let waiting = Arc::clone(&self.waiting);
        Arc::new(move |text| waiting.push(Line::new(Level::Warn, &text)))
    }

    /// Whether a log function is set.
    pub(crate) const fn is_heard(&self) -> bool {
        self.sink.is_some()
    }

    /// Whether any lines are queued.
    #[inline]
    pub(crate) fn has_lines(&self) -> bool {
        self.waiting.any.load(Ordering::Relaxed)
    }

    /// Queues a log line about the node's fault.
    pub(crate) fn tell_fault(&self, fault: &Fault) {
        if self.sink.is_some() {
            let text = format!("the node is faulted: {fault}");
            self.waiting.push(Line::new(Level::Error, &text));
        }
    }

    /// Takes the queued lines, if a log function is set.
    pub(crate) fn take(&self) -> Option<Lines> {
        let sink = self.sink.as_ref()?;
        let lines = self.waiting.take();
        (!lines.is_empty()).then(|| Lines { sink: Arc::clone(sink), lines })
    }
}

impl Line {
    fn new(level: Level, text: &dyn std::fmt::Display) -> Self {
        Self { level, text: format!("{text}\0") }
    }
}

impl Drop for Lines {
    fn drop(&mut self) {
        for line in &self.lines {
            let text = line.text.as_ptr().cast::<c_char>();
            let len = line.text.len().saturating_sub(1);
            // SAFETY: the application keeps the function and its user_data valid until the
            // finalizer runs. That happens only when the sink is dropped, and `self` keeps the sink
            // alive.
            unsafe { (self.sink.log)(self.sink.user_data, line.level as i32, text, len) }
        }
    }
}

impl Drop for Sink {
    fn drop(&mut self) {
        if let Some(finalizer) = self.finalizer {
            // SAFETY: the last reference to this sink is being dropped, so the finalizer is called
            // only this once.
            unsafe { finalizer(self.user_data) }
        }
    }
}
