//! What the bindings of other languages need beside the public calls. It is no part of the API.

pub use crate::calls::number_of;
use crate::engine::OperationKind;
use crate::group::Group;
use crate::pending::Pending;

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
