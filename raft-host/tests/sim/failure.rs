//! How a failed check ends a simulation run. Each failure has a kind, and the final summary groups
//! the failures by kind.

use std::cell::RefCell;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Failure {
    pub(crate) kind: &'static str,
    pub(crate) text: String,
}

thread_local! {
    /// The first failure of the simulation run. A panic alone cannot report it: if a check fails
    /// inside a state machine, the host catches the panic. So the failure is also stored in this
    /// variable.
    static FIRST: RefCell<Option<Failure>> = const { RefCell::new(None) };
}

/// Ends the simulation run with a failure of the kind `$kind`, unless `$condition` holds.
macro_rules! check {
    ($condition:expr, $kind:literal, $($text:tt)+) => {
        let holds: bool = $condition;
        if !holds {
            $crate::failure::report($kind, format!($($text)+));
        }
    };
}
pub(crate) use check;

/// Ends the simulation run with a failure, unless the environment variable `HOST_SIM_IGNORE` lists
/// `kind`.
pub(crate) fn report(kind: &'static str, text: String) {
    let ignored = std::env::var("HOST_SIM_IGNORE").unwrap_or_default();
    if !ignored.split(',').any(|name| name == kind) {
        FIRST.set(FIRST.take().or(Some(Failure { kind, text })));
        resume();
    }
}

/// Panics to end the simulation run if a check has failed. This is needed when a check fails inside
/// a state machine, because the host catches the check's own panic.
pub(crate) fn resume() {
    if FIRST.with_borrow(Option::is_some) {
        resume_unwind(Box::new(()));
    }
}

/// Runs a simulation and returns its first failure. A panic that does not come from a failed check
/// is returned as a failure of the kind "panic".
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
