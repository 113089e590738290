//! The intended differences in behaviour between release 0.1.3 and the current version.
//!
//! The texts of events and errors now have decimal ids, but the test does not compare texts.

use super::Then::StopNode;
use super::case::Case;
use super::v0_1_1::named_index;
use super::{Known, known, rare};
use crate::call::{Call, StorageCall};

/// The differences from the releases that check their membership at a restart: 0.1.1 and later.
pub const OF_RESTART: &[Known] = &[
    known("changes before the snapshot do not hinder a start", &[(kept_change, StopNode)]),
    rare("a start does not replay changes that the storage covers", &[(covered_change, StopNode)]),
];

fn has_event(events: &[String], name: &str) -> bool {
    events.iter().any(|event| event.starts_with(name))
}

/// The releases compared the stored membership with changes that the snapshot covers. If one was
/// vetoed or skipped, they refused to start or had to guess. The current version leaves those
/// changes out if the stored membership follows from the snapshot's.
fn kept_change(case: &mut Case<'_>) -> bool {
    case.is_start()
        && case.has_change_up_to(case.stored.snapshot.index().0)
        && (case.old.result.contains("MembershipOutdated")
            || has_event(&case.old.events, "MembershipAssumed"))
        && case.new.status.as_ref().is_some_and(|it| it.members.is_equivalent(&case.stored.members))
        && case.take_new_answer()
}

/// The releases replayed every change after `membership_index`, including vetoed ones. The current
/// version begins at a later index if the storage knows that its membership is valid there.
fn covered_change(case: &mut Case<'_>) -> bool {
    let Some(index) = named_index(case) else { return false };
    let is_replayed = |at: u64| index < at && at <= case.applied();
    let has_replayed =
        case.stored.entries.iter().any(|it| it.is_conf_change() && is_replayed(it.index.0));
    let is_stored_later = |call: &Call| match call {
        Call::Storage(StorageCall::SetConfState { index: at, .. }) => *at > index,
        _ => false,
    };
    let is_covered =
        case.stored.snapshot.index().0 > index || case.calls.iter().any(is_stored_later);
    has_replayed
        && is_covered
        && case.old.status.is_some()
        && case.new.status.is_some()
        && case.take_new_answer()
}
