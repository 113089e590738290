//! Extra functions for the language bindings. They are not part of the public API.

pub use crate::calls::number_of;
use crate::engine::OperationKind;
use crate::group::Group;
use crate::options::Options;
use crate::pending::Pending;
pub use crate::stack::{raise_stack_size, thread_for_program};

/// Reports that the leader task of this term has failed. The host warns and ends the term: the
/// member hands over, or starts a new term.
pub fn report_failed_task(group: &Group, term: u64) {
    let resign = OperationKind::Resign { term, has_failed: true };
    drop(Pending::of(|callback| group.start(resign, callback)));
}

/// Cancels the call with this [number](number_of). A read or a wait frees its slot, and its
/// callback soon gets an error. Other kinds of call are not affected.
pub fn cancel(group: &Group, call: u64) {
    group.link.cancel(call);
}

/// Declares that no callback runs application code. With `single_thread`, callbacks then do not
/// wait for the state machines, so calls still time out on schedule.
pub const fn use_own_callbacks(options: &mut Options) {
    options.for_binding.has_own_callbacks = true;
}

/// With `single_thread`, that thread runs entirely inside `around`, which must call its argument.
pub const fn wrap_single_thread(options: &mut Options, around: fn(&mut dyn FnMut())) {
    options.for_binding.around = Some(around);
}
