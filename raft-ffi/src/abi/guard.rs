//! Catches panics: none leaves the library. What a panic said is kept for the caller.
//!
//! The node of a call that panicked is faulted by `locked_node`, which holds it at that moment.

use std::cell::Cell;
use std::panic::{self, AssertUnwindSafe};
use std::sync::Once;

#[cfg(feature = "planted-panics")]
use crate::abi::planted_panics;

/// Runs `body`; `None` if it panicked.
#[inline]
pub(crate) fn run<T>(body: impl FnOnce() -> T) -> Option<T> {
    quieten();
    let was_inside = INSIDE.replace(true);
    #[cfg(feature = "planted-panics")]
    let body = || {
        planted_panics::panic_at(planted_panics::IN_THE_GUARD);
        body()
    };
    let result = panic::catch_unwind(AssertUnwindSafe(body));
    INSIDE.set(was_inside);
    // The payload's own drop could panic: it is forgotten.
    result.map_err(std::mem::forget).ok()
}

/// What the last panic of this thread inside an export said.
pub(crate) fn panic_text() -> String {
    PANIC_TEXT.try_with(Cell::take).unwrap_or_else(|_| BUG.to_owned())
}

const BUG: &str = "a bug in raftcore, please report it";

thread_local! {
    /// Whether this thread is inside an export.
    static INSIDE: Cell<bool> = const { Cell::new(false) };
    /// What the last panic inside an export said.
    static PANIC_TEXT: Cell<String> = const { Cell::new(String::new()) };
}

/// A panic inside an export becomes a status with a text: nothing is printed. All other panics,
/// for example of a Rust program that links the static library, go where they went before.
#[inline]
fn quieten() {
    static HOOK: Once = Once::new();
    HOOK.call_once(|| {
        let before = panic::take_hook();
        panic::set_hook(Box::new(move |info| {
            if INSIDE.get() {
                let _ = PANIC_TEXT.try_with(|text| text.set(describe(info)));
            } else {
                before(info);
            }
        }));
    });
}

fn describe(info: &panic::PanicHookInfo<'_>) -> String {
    let payload = info.payload();
    let message = payload.downcast_ref::<&str>().copied();
    let message = message.or_else(|| payload.downcast_ref::<String>().map(String::as_str));
    let place = info.location().map(|place| format!(" ({}:{})", place.file(), place.line()));
    format!("{BUG}: {}{}", message.unwrap_or("no text"), place.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_payload_that_panics_when_dropped_does_no_harm() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("dropped");
            }
        }
        assert_eq!(run(|| panic::panic_any(Bomb)), None::<()>);
    }
}
