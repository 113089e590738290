//! Where today's core and storages differ from 0.1.1 on purpose.

use super::Then::{Continue, EndSeed, StopNode};
use super::case::{Case, adopt, receiver, receivers};
use super::{Known, known, rare};
use crate::call::{Call, NodeCall, Setting, Status, StorageCall};

pub const IN_CORE: &[Known] = &[
    known("an unusable snapshot is reported", &[(snapshot_missing, Continue)]),
    known("an ignored snapshot is not repeated", &[(ignored_snapshot, StopNode)]),
    known(
        "a node says what it assumed about its membership",
        &[
            (warning_at_start, Continue),
            (warning_of_snapshot, Continue),
            (valid_membership, StopNode),
        ],
    ),
    rare("a snapshot stands in for a compacted membership index", &[(compacted_index, StopNode)]),
];

pub const IN_MEMORY: &[Known] = &[
    known("compacted entries replace nothing", &[(compacted_append, EndSeed)]),
    known("a snapshot leaves out a vetoed change", &[(exact_membership, EndSeed)]),
    rare("a snapshot trusts a wrong membership index", &[(wrong_index, EndSeed)]),
    rare("an older snapshot rolls no membership back", &[(replaced_membership, EndSeed)]),
];

pub const IN_LOG: &[Known] = &[known("the log refuses a huge index", &[(huge_index, EndSeed)])];

/// The log does not record that the application refused a membership change, so a node warns when
/// it takes changes from the log at startup.
pub(super) fn warning_at_start(case: &mut Case<'_>) -> bool {
    let is_warning = |event: &String| {
        event.starts_with("MembershipFromLog") || event.starts_with("MembershipAssumed")
    };
    let count = case.new.events.len();
    if case.is_start() && case.old.status.is_some() && case.has_change_up_to(case.applied()) {
        case.new.events.retain(|event| !is_warning(event));
    }
    case.new.events.len() < count
}

/// A node also warns at the tick after a snapshot has taken changes from the log, or has taken a
/// stored membership that may contain a later change.
pub(super) fn warning_of_snapshot(case: &mut Case<'_>) -> bool {
    let count = case.new.events.len();
    if matches!(case.call(), Call::Node(NodeCall::Tick)) {
        case.new.events.retain(|event| !event.starts_with("SnapshotMembership"));
    }
    case.new.events.len() < count
}

/// A node starts, with a warning, from the membership of a later committed entry, and from one that
/// lacks a change which every node skipped. 0.1.1 refused both.
fn valid_membership(case: &mut Case<'_>) -> bool {
    case.old.result.contains("MembershipOutdated")
        && case.new.events.iter().any(|event| event.starts_with("MembershipAssumed"))
        && case.take_new_answer()
}

/// The `membership_index` of this call, if the call starts a node.
fn named_index(case: &Case<'_>) -> Option<u64> {
    case.start().1.iter().filter(|_| case.is_start()).find_map(|setting| match setting {
        Setting::MembershipIndex(index) => Some(*index),
        _ => None,
    })
}

/// A node starts although its `membership_index` is compacted, if the storage shows that the stored
/// membership also holds after an entry in the log. 0.1.1 refused.
fn compacted_index(case: &mut Case<'_>) -> bool {
    named_index(case).is_some_and(|index| index < case.stored.first_index - 1)
        && case.old.result.contains("MembershipIndex")
        && case.take_new_answer()
}

/// A node whose `membership_index` is after the snapshot starts with the membership that the
/// program stored, although that snapshot has replaced it. 0.1.1 started with the snapshot's.
fn replaced_membership(case: &mut Case<'_>) -> bool {
    named_index(case).is_some_and(|index| index > case.stored.snapshot.index().0)
        && case.new.stored.as_ref().is_some_and(|new| new.members != case.stored.members)
        && case.take_new_answer()
}

/// `create_snapshot` without a membership takes no change from the log that the stored membership
/// covers, as a node has confirmed. 0.1.1 put a vetoed change into the snapshot. If its snapshot
/// had the running node's members, no change was vetoed, and today's must have them too.
fn exact_membership(case: &mut Case<'_>) -> bool {
    let has_started = case.calls.iter().any(|call| matches!(call, Call::Start { .. }));
    let old = case.old.status.as_ref().zip(case.old.stored.as_ref());
    let was_right =
        old.is_some_and(|(node, it)| node.members.is_equivalent(&it.snapshot.conf_state));
    has_started && !was_right && case.take_members_of_new_snapshot()
}

/// `create_snapshot` trusts the stored membership even if the program gave a `membership_index`
/// that is too high, and the node has applied the changes up to it again without their entries.
/// 0.1.1 took those changes from the log.
fn wrong_index(case: &mut Case<'_>) -> bool {
    let named = case.start().1.iter().find_map(|setting| match setting {
        Setting::MembershipIndex(index) => Some(1..=*index),
        _ => None,
    });
    let Some(covered) = named else { return false };
    let mut life = case.calls.iter().rev().take_while(|it| !matches!(it, Call::Start { .. }));
    let has_applied_again = life.any(|call| {
        matches!(call, Call::Node(NodeCall::ApplyChange(it)) if covered.contains(&it.index.0))
    });
    has_applied_again
        && case.new.stored.as_ref().is_some_and(|new| new.members == case.stored.members)
        && case.take_members_of_new_snapshot()
}

/// 0.1.1 wrote an index above `i64::MAX`, and the folder then did not open any more.
fn huge_index(case: &mut Case<'_>) -> bool {
    let is_huge = |index: u64| index > i64::MAX as u64;
    let has_huge_index = match case.call() {
        Call::Storage(StorageCall::Append(entries)) => entries.iter().any(|e| is_huge(e.index.0)),
        Call::Storage(StorageCall::ApplySnapshot(snapshot)) => is_huge(snapshot.index().0),
        Call::Storage(StorageCall::SetHardState(state)) => is_huge(state.commit.0),
        Call::Storage(StorageCall::SetConfState { index, .. }) => is_huge(*index),
        _ => false,
    };
    has_huge_index
        && case.new.result.contains("TooLarge")
        && case.new.stored.as_ref() == Some(case.stored)
        && case.take_new_answer()
}

/// 0.1.1 erased the live log when all appended entries were compacted.
fn compacted_append(case: &mut Case<'_>) -> bool {
    let is_compacted = case.calls_append_below(case.stored.first_index);
    let (Some(old), Some(new)) = (&mut case.old.stored, &case.new.stored) else { return false };
    is_compacted
        && old.entries.is_empty()
        && new.entries == case.stored.entries
        && adopt(&mut old.entries, &new.entries) | adopt(&mut old.last_index, &new.last_index)
}

/// The program is asked for a newer snapshot if the stored one lacks the receiver in its
/// membership, or is no newer than the receiver's log. 0.1.1 sent it silently.
fn snapshot_missing(case: &mut Case<'_>) -> bool {
    let mut members = receivers(&case.old, "SnapshotSent");
    members.retain(|&to| case.is_snapshot_unusable_for(to));
    let count = case.new.events.len();
    case.new.events.retain(|event| {
        !receiver(event, "SnapshotMissing").is_some_and(|to| members.contains(&to))
    });
    case.new.events.len() < count
}

/// A member that has ignored a snapshot does not get it again soon. 0.1.1 resent it after each
/// response of the member, so the loop over Readies never ended. The response also ends the wait
/// for the snapshot's delivery report, so that a newer snapshot is sent at once.
fn ignored_snapshot(case: &mut Case<'_>) -> bool {
    let Some((old, new)) = case.statuses() else { return false };
    let waits = |status: &Status, to: u64| {
        status.progress.get(&to).is_some_and(|p| p.contains("StateSnapshot"))
    };
    let mut members: Vec<u64> = old.progress.keys().copied().collect();
    members.retain(|&to| waits(old, to) && old.progress.get(&to) != new.progress.get(&to));
    members.retain(|&to| case.is_snapshot_unusable_for(to) || case.is_answer_of(to));
    members.iter().for_each(|&to| case.forget_snapshot_for(to));
    !members.is_empty()
}
