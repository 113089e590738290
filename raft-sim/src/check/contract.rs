//! Checks the node's side of the API contract. With a correct application, a node must start from
//! its disk, request only valid storage writes, and accept the responses to those writes. It must
//! return an error if the disk cannot be read, and never return an error without a cause. It must
//! reject invalid messages, and never report an internal fault.

use std::fmt::Display;

use raftcore::{Error, Fault, NodeId};

use super::{Verdict, ensure};
use crate::input::Input;

fn must_work<T, E: Display>(id: NodeId, result: &Result<T, E>, rule: &'static str) -> Verdict {
    let error = result.as_ref().err();
    ensure(error.is_none(), rule, || {
        format!("node {id}: {}", error.map_or_else(String::new, ToString::to_string))
    })
}

/// Checks that the storage accepted a Ready.
pub(crate) fn on_stored<E: Display>(id: NodeId, result: &Result<(), E>) -> Verdict {
    must_work(id, result, "storage_takes_what_ready_says")
}

/// Checks that the node accepted a storage thread's response.
pub(crate) fn on_response(id: NodeId, result: &Result<(), Error>) -> Verdict {
    must_work(id, result, "storage_responses_are_taken")
}

/// Checks that `bootstrap` succeeded.
pub(crate) fn on_bootstrap(id: NodeId, result: &Result<(), Error>) -> Verdict {
    must_work(id, result, "bootstrap_succeeds")
}

/// Checks that starting a node from the contents of its disk has succeeded.
pub(crate) fn on_start<T>(id: NodeId, result: &Result<T, Error>) -> Verdict {
    must_work(id, result, "restart_succeeds")
}

/// Checks that creating a node fails while its disk cannot be read.
pub(crate) fn on_start_unread<T>(id: NodeId, result: &Result<T, Error>) -> Verdict {
    let is_told = matches!(result, Err(Error::Storage(_)));
    ensure(is_told, "storage_errors_are_reported", || {
        format!("node {id} did not report that its disk is unreadable at startup")
    })
}

/// Checks that a call did not leave the node with a `Fault` (a fatal internal error).
pub(crate) fn on_fault(id: NodeId, fault: Option<&Fault>) -> Verdict {
    ensure(fault.is_none(), "no_node_faults", || {
        format!("node {id}: {}", fault.map_or_else(String::new, ToString::to_string))
    })
}

/// Checks that a call's error has a valid cause. `may_blame_storage` is true if the disk cannot be
/// read, if its contents may be forged, or if it has dropped entries that the call needs.
pub(crate) fn on_error(
    id: NodeId,
    input: &Input<'_>,
    error: &Error,
    may_blame_storage: bool,
) -> Verdict {
    let cannot_be_refused = matches!(
        input,
        Input::Tick
            | Input::Campaign
            | Input::ForgetLeader
            | Input::Unreachable(_)
            | Input::SnapshotStatus(..)
            | Input::Ready
            | Input::Advance
    );
    let has_reason = match error {
        Error::Storage(_) => may_blame_storage,
        // `Misuse` is expected only for leadership transfers and membership changes, because the
        // simulator deliberately requests some invalid ones.
        Error::Misuse(_) => matches!(input, Input::Transfer(_) | Input::ProposeConfChange(_)),
        _ => !cannot_be_refused,
    };
    ensure(has_reason, "calls_fail_only_with_a_reason", || format!("node {id}: {error}"))
}

/// Checks that a node rejected an invalid message and did not change. `states` is the node's whole
/// state before and after.
pub(crate) fn on_invalid_message(
    id: NodeId,
    result: &Result<(), Error>,
    (before, after): (&str, &str),
) -> Verdict {
    let is_refused = matches!(result, Err(Error::Refused(_)));
    ensure(is_refused && before == after, "invalid_messages_change_nothing", || {
        format!("node {id}: invalid message gave {result:?}; state was {before}, is {after}")
    })
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;
    use raftcore::{Misuse, Refusal, StorageError};

    #[test]
    fn failure_of_a_call_that_must_succeed_is_detected() {
        let id = NodeId::new(1).unwrap();
        let error = Error::Storage(StorageError::failed("no"));
        let failed: Result<(), Error> = Err(error.clone());
        assert_objects(on_stored(id, &failed), "storage_takes_what_ready_says");
        assert_objects(on_response(id, &failed), "storage_responses_are_taken");
        assert_objects(on_bootstrap(id, &failed), "bootstrap_succeeds");
        assert_objects(on_start(id, &failed), "restart_succeeds");
        on_start(id, &Ok(())).unwrap();
        on_start_unread(id, &failed).unwrap();
        assert_objects(on_start_unread(id, &Ok(())), "storage_errors_are_reported");
        on_fault(id, None).unwrap();
        assert_objects(on_fault(id, Some(&Fault::Invariant("broken"))), "no_node_faults");
    }

    #[test]
    fn error_caused_by_neither_bad_input_nor_a_storage_fault_is_detected() {
        let (id, rule) = (NodeId::new(1).unwrap(), "calls_fail_only_with_a_reason");
        let (bytes, storage) = (Input::Bytes(b""), Error::Storage(StorageError::failed("no")));
        on_error(id, &bytes, &storage, true).unwrap();
        assert_objects(on_error(id, &bytes, &storage, false), rule);
        on_error(id, &bytes, &Refusal::NoEntries.into(), false).unwrap();
        assert_objects(on_error(id, &Input::Tick, &Refusal::NoEntries.into(), true), rule);
        assert_objects(on_error(id, &bytes, &Misuse::ReadyOutstanding.into(), true), rule);
    }

    #[test]
    fn invalid_message_that_is_accepted_or_changes_state_is_detected() {
        let (id, rule) = (NodeId::new(1).unwrap(), "invalid_messages_change_nothing");
        let refused = Err(Refusal::NoEntries.into());
        on_invalid_message(id, &refused, ("a", "a")).unwrap();
        assert_objects(on_invalid_message(id, &refused, ("a", "b")), rule);
        assert_objects(on_invalid_message(id, &Ok(()), ("a", "a")), rule);
    }
}
