//! Forwards the events of a node or data folder to Python's `logging`. Events are queued while the
//! node or folder is locked, and logged afterwards, so that a logging handler may call its methods.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use pyo3::prelude::*;
use raftcore::{Event, Level, Observer, RepeatFilter};

/// The log lines of one node that are queued for Python's `logging`.
#[derive(Default)]
pub(crate) struct Lines {
    some: AtomicBool,
    lines: Mutex<Vec<(Level, String)>>,
    /// Whether a missing snapshot is about to be made, so that the user need not be told.
    pub(crate) expects_snapshots: AtomicBool,
}

impl Lines {
    /// Returns the callback that the core calls for each event.
    pub(crate) fn observer(self: &Arc<Self>) -> Observer {
        let lines = Arc::clone(self);
        let mut filter = RepeatFilter::default();
        Box::new(move |event: &Event| {
            let is_expected = matches!(event, Event::SnapshotMissing { .. })
                && lines.expects_snapshots.load(Ordering::Relaxed);
            if filter.is_repeat(event) || is_expected {
                return;
            }
            let mut kept = lines.lines.lock().unwrap_or_else(PoisonError::into_inner);
            kept.push((event.level(), event.to_string()));
            lines.some.store(true, Ordering::Release);
        })
    }

    /// Logs the collected lines. Must be called without the node's lock.
    pub(crate) fn forward(&self, py: Python<'_>, node: u64) {
        if !self.some.load(Ordering::Acquire) || !self.some.swap(false, Ordering::AcqRel) {
            return;
        }
        let lines = std::mem::take(&mut *self.lines.lock().unwrap_or_else(PoisonError::into_inner));
        // Drop the lines if the application has not imported `logging`, because then it cannot have
        // configured logging. Do not import `logging` here: that takes longer than importing
        // raftcore itself.
        let modules = py.import("sys").and_then(|sys| sys.getattr("modules"));
        if modules.is_ok_and(|modules| modules.contains("logging").unwrap_or(false)) {
            log_lines(py, &format!("node {node}"), &lines);
        }
    }
}

/// Logs `warning`, if it is set, with "storage" as its source.
pub(crate) fn warn_of_storage(py: Python<'_>, warning: Option<impl ToString>) {
    if let Some(warning) = warning {
        log_lines(py, "storage", &[(Level::Warn, warning.to_string())]);
    }
}

/// Logs lines about a node or a folder. The caller holds no lock.
pub(crate) fn log_lines(py: Python<'_>, source: &str, lines: &[(Level, String)]) {
    if let Err(error) = try_log(py, source, lines) {
        // Report an exception from a logging handler as unraisable, so that it does not fail the
        // raftcore call that logged the line.
        error.write_unraisable(py, None);
    }
}

fn try_log(py: Python<'_>, source: &str, lines: &[(Level, String)]) -> PyResult<()> {
    let logger = py.import("logging")?.call_method1("getLogger", ("raftcore",))?;
    for (level, text) in lines {
        let level = match level {
            Level::Debug => 10,
            Level::Info => 20,
            Level::Warn => 30,
            Level::Error => 40,
        };
        logger.call_method1("log", (level, "%s: %s", source, text))?;
    }
    Ok(())
}
