//! Catches panics so that none unwinds into C, and keeps the panic message for the caller.
//!
//! If a call panics while it holds a node's lock, `locked_node` marks that node as faulted
//! (permanently stopped).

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
    // Leak the panic payload, because dropping it could panic again.
    result.map_err(std::mem::forget).ok()
}

/// Returns the message of this thread's last panic inside an exported function.
pub(crate) fn panic_text() -> String {
    PANIC_TEXT.try_with(Cell::take).unwrap_or_else(|_| BUG.to_owned())
}

const BUG: &str = "a bug in raftcore, please report it";

thread_local! {
    /// Whether this thread is inside an exported C function.
    static INSIDE: Cell<bool> = const { Cell::new(false) };
    /// The message of the last panic inside an exported function.
    static PANIC_TEXT: Cell<String> = const { Cell::new(String::new()) };
}

/// Installs a panic hook that records a panic inside an exported function instead of printing it.
/// All other panics, for example those of a Rust program that links the static library, go to the
/// previous hook.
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
    fn panic_payload_that_panics_on_drop_is_contained() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("dropped");
            }
        }
        assert_eq!(run(|| panic::panic_any(Bomb)), None::<()>);
    }
}
