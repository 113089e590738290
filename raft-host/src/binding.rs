//! What the bindings of other languages need beside the public calls. It is no part of the API.

pub use crate::calls::number_of;
use crate::engine::OperationKind;
use crate::group::Group;
use crate::options::Options;
use crate::pending::Pending;
pub use crate::stack::{raise_stack_size, thread_for_program};

/// The leader task of this term has failed. The host warns, and ends the term.
pub fn report_failed_task(group: &Group, term: u64) {
    let resign = OperationKind::Resign { term, has_failed: true };
    drop(Pending::of(|callback| group.start(resign, callback)));
}

/// Nobody wants the answer to the call with this [number](number_of) any more. If it only reads or
/// waits, it gives its place back, and its callback gets an error soon. Other calls go on.
pub fn cancel(group: &Group, call: u64) {
    group.link.cancel(call);
}

/// Says that no callback runs code of the program. With `single_thread`, callbacks then do not wait
/// for the state machines, so calls still end at their timeouts.
pub const fn use_own_callbacks(options: &mut Options) {
    options.for_binding.has_own_callbacks = true;
}

/// With `single_thread`, that thread spends its life in this function, which must call its
/// argument.
pub const fn wrap_single_thread(options: &mut Options, around: fn(&mut dyn FnMut())) {
    options.for_binding.around = Some(around);
}
