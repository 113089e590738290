//! Extra functions for the language bindings. They are not part of the public API.

use std::sync::Arc;

use crate::api::group::Group;
use crate::api::opening::NewGroup;
pub use crate::api::stored::{delete_group, delete_group_with};
pub use crate::engine::is_digest_abandoned;
use crate::engine::{Ask, Reader};
use crate::runtime::calls::Callback;
pub use crate::runtime::calls::number_of;
use crate::runtime::pending::Pending;
pub use crate::runtime::stack::{raise_stack_size, thread_for_program};
pub use crate::runtime::verifier::schedule::Wish;
use crate::types::options::Options;

/// Reports that the application's leader-only task has failed in `term`. The host issues a warning
/// and ends the term: this member transfers leadership, or starts a new term.
pub fn report_failed_task(group: &Group, term: u64) {
    let resign = Ask::Resign { term, has_failed: true };
    drop(Pending::of(|callback| group.start(resign, callback)));
}

/// Runs `trial` as a linearizable read, unless `upgrade` would be refused. It runs after the state
/// machine's `persist`, with no command in between. So the open transaction of a database is empty,
/// and `trial` may roll it back.
pub fn try_upgrade(group: &Group, trial: Box<dyn FnOnce() + Send>, callback: Callback) {
    let handle = group.clone();
    let reader = Reader::AfterPersist(group.link.confine_read(trial));
    let on_checked = move |checked| match checked {
        Ok(_) => handle.start(Ask::Read { reader, min_index: None }, callback),
        Err(error) => callback(Err(error)),
    };
    group.start(Ask::CheckUpgrade, Box::new(on_checked));
}

/// While `wish` is set, a host without the option `verify_interval` checks the group each minute,
/// unless it has many such groups.
pub fn verify_by_default(group: &mut NewGroup, wish: Arc<Wish>) {
    group.wish = Some(wish);
}

/// Cancels the call with this [number](number_of), if it is a read or only waits for a condition.
/// The call then stops counting as pending, and its callback soon gets an error. Other kinds of
/// call are not affected.
pub fn cancel(group: &Group, call: u64) {
    group.link.cancel(call);
}

/// Declares that all result callbacks belong to the language binding, and run no application code.
/// This matters with the `single_thread` option, where result callbacks normally wait for the
/// thread that runs the state machines. A binding's callbacks need not wait, so a call times out on
/// schedule even while a state machine is busy.
pub const fn use_own_callbacks(options: &mut Options) {
    options.for_binding.has_own_callbacks = true;
}

/// Sets `around` as a wrapper for the main loop of the thread that the `single_thread` option
/// starts. That thread calls `around(main_loop)`, and `around` must call `main_loop`.
pub const fn wrap_single_thread(options: &mut Options, around: fn(&mut dyn FnMut())) {
    options.for_binding.around = Some(around);
}
