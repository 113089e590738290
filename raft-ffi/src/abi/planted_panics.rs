//! Injects panics in test builds (`--features planted-panics`), so that tests can check that the
//! library handles its own bugs as the C header documents. Shipped builds do not contain this
//! module.

use std::cell::Cell;

/// Injection point: in the panic-catching wrapper of an exported function, before its body runs.
pub(crate) const IN_THE_GUARD: i32 = 1;
/// Injection point: right after a call has locked its node.
pub(crate) const IN_THE_NODE: i32 = 2;

thread_local! {
    static NEXT: Cell<i32> = const { Cell::new(0) };
}

/// Makes this thread panic the next time it reaches the injection point `place`. Returns the
/// injection point that was set before, if its panic has not fired yet. For tests only.
#[unsafe(export_name = "raftcore_planted_panic")]
extern "C" fn plant(place: i32) -> i32 {
    NEXT.replace(place)
}

pub(crate) fn panic_at(place: i32) {
    if NEXT.get() == place {
        NEXT.set(0);
        panic!("planted");
    }
}
