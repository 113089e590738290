//! Adds advice to exceptions that report the use of an object in the wrong thread.

use pyo3::exceptions::PyAttributeError;
use pyo3::prelude::*;

const ADVICE: &str = "The host calls a state machine in threads of its own. If an object is bound \
    to its thread, pass single_thread=True to Host, and make the object at its first use, not in \
    __init__. The function that `freeze` returns always runs in another thread";

/// Phrases that identify an error about using an object in the wrong thread, since libraries have
/// no common exception class for it. They come from the messages of sqlite3, APSW, greenlet,
/// tkinter, PyO3 and others.
const PHRASES: [&str; 6] = [
    "same thread",
    "different thread",
    "other thread",
    "wrong thread",
    "two threads",
    "different apartment",
];
/// The maximum length of the `__cause__` chain to follow. The chain may be cyclic.
const MAX_CAUSES: usize = 8;

/// If the exception reports that an object was used in the wrong thread, adds `ADVICE` to the
/// exception as a note, and returns `ADVICE`.
pub(super) fn advise(py: Python<'_>, error: &PyErr) -> Option<&'static str> {
    let causes = std::iter::successors(Some(error.clone_ref(py)), |it| it.cause(py));
    causes.take(MAX_CAUSES).find(|it| is_about_thread(py, it))?;
    let _ = error.value(py).call_method1("add_note", (ADVICE,));
    Some(ADVICE)
}

/// Returns an exception's message. `ADVICE` is appended if the exception reports that an object was
/// used in the wrong thread.
pub(super) fn describe(py: Python<'_>, error: &PyErr) -> String {
    advise(py, error).map_or_else(|| error.to_string(), |advice| format!("{error} ({advice})"))
}

fn is_about_thread(py: Python<'_>, error: &PyErr) -> bool {
    let is_of_local = || {
        let local = py.import("_thread")?.getattr("_local")?;
        error.value(py).getattr("obj")?.is_instance(&local)
    };
    if error.is_instance_of::<PyAttributeError>(py) {
        return is_of_local().unwrap_or(false);
    }
    let text = error.to_string().to_lowercase();
    PHRASES.iter().any(|phrase| text.contains(phrase))
}
