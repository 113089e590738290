//! How a failed check ends a run. Each failure has a kind, by which the summary groups it.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    pub(crate) kind: &'static str,
    pub(crate) text: String,
}

thread_local! {
    /// The first failure of the run. The engine catches what unwinds out of a state machine, so
    /// the failure is kept here.
    static FIRST: RefCell<Option<Failure>> = const { RefCell::new(None) };
}

/// Ends the run with a failure of this kind unless the condition holds.
macro_rules! check {
    ($condition:expr, $kind:literal, $($text:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            $crate::failure::report($kind, format!($($text)+));
        }
    };
}
pub(crate) use check;

/// Ends the run, unless `HOST_SIM_IGNORE` names the kind.
pub(crate) fn report(kind: &'static str, text: String) {
    let ignored = std::env::var("HOST_SIM_IGNORE").unwrap_or_default();
    if !ignored.split(',').any(|name| name == kind) {
        FIRST.set(FIRST.take().or(Some(Failure { kind, text })));
        resume();
    }
}

/// Ends the run if a check has failed inside the engine.
pub(crate) fn resume() {
    if FIRST.with_borrow(Option::is_some) {
        resume_unwind(Box::new(()));
    }
}

/// Runs a simulation and returns its first failure. Any other panic has the kind "panic".
pub(crate) fn catch<T>(run: impl FnOnce() -> T) -> Result<T, Failure> {
    let result = catch_unwind(AssertUnwindSafe(run));
    if let Some(failure) = FIRST.take() {
        return Err(failure);
    }
    result.map_err(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str);
        let text = text.or_else(|| panic.downcast_ref::<&str>().copied()).unwrap_or_default();
        Failure { kind: "panic", text: text.to_owned() }
    })
}
