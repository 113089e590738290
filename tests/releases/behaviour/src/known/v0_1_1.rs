//! The intended differences in behaviour since release 0.1.1, in the core and in the storages.

use super::Then::{Continue, EndSeed, StopNode};
use super::case::{Case, adopt, receiver, receivers};
use super::{Known, known, rare};
use crate::call::{Call, NodeCall, Setting, Status, StorageCall};

pub const IN_CORE: &[Known] = &[
    known(
        "a leader reports a snapshot that its receiver cannot use",
        &[(snapshot_missing, Continue)],
    ),
    known("an ignored snapshot is not repeated", &[(ignored_snapshot, StopNode)]),
    known(
        "a node warns when it has to infer its membership",
        &[
            (warning_at_start, Continue),
            (warning_of_snapshot, Continue),
            (valid_membership, StopNode),
        ],
    ),
    rare(
        "a node starts even if the entry at membership_index is compacted",
        &[(compacted_index, StopNode)],
    ),
];

pub const IN_MEMORY: &[Known] = &[
    known(
        "appending already compacted entries leaves the log unchanged",
        &[(compacted_append, EndSeed)],
    ),
    known(
        "a snapshot's membership omits a change that the application refused",
        &[(exact_membership, EndSeed)],
    ),
    rare("create_snapshot trusts a membership_index that is too high", &[(wrong_index, EndSeed)]),
    rare(
        "an older snapshot does not roll back the stored membership",
        &[(replaced_membership, EndSeed)],
    ),
];

pub const IN_LOG: &[Known] =
    &[known("the durable log refuses an index above i64::MAX", &[(huge_index, EndSeed)])];

/// A node warns at startup if it derives its membership from the membership changes in its log.
/// That membership may be wrong, because the log does not show whether the application refused one
/// of those changes.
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

/// Hides a warning that only the current version emits. If `create_snapshot` is given no
/// membership, the storage must work one out. It may replay a membership change that the
/// application refused to apply. Or it may use a membership that is newer than the snapshot. The
/// node warns of either risk at its next tick.
pub(super) fn warning_of_snapshot(case: &mut Case<'_>) -> bool {
    let count = case.new.events.len();
    if matches!(case.call(), Call::Node(NodeCall::Tick)) {
        case.new.events.retain(|event| !event.starts_with("SnapshotMembership"));
    }
    case.new.events.len() < count
}

/// Accepts that the current version starts a node with a warning, where 0.1.1 refused to start. At
/// startup, a node checks its stored membership against the changes in its log. 0.1.1 wrongly
/// rejected that membership as outdated in two cases. In one, the membership already includes a
/// committed change beyond the applied index. In the other, it lacks an invalid change, which every
/// node skipped.
fn valid_membership(case: &mut Case<'_>) -> bool {
    case.old.result.contains("MembershipOutdated")
        && case.new.events.iter().any(|event| event.starts_with("MembershipAssumed"))
        && case.take_new_answer()
}

/// If the call in `case` starts a node, returns the `membership_index` setting that the call
/// passes.
pub(super) fn named_index(case: &Case<'_>) -> Option<u64> {
    case.start().1.iter().filter(|_| case.is_start()).find_map(|setting| match setting {
        Setting::MembershipIndex(index) => Some(*index),
        _ => None,
    })
}

/// Release 0.1.1 refused to start if the entry at `membership_index` was compacted. The current
/// version first looks for an index, still in the log, at which the stored membership is also
/// valid. If it finds one, the node starts.
fn compacted_index(case: &mut Case<'_>) -> bool {
    named_index(case).is_some_and(|index| index < case.stored.first_index - 1)
        && case.old.result.contains("MembershipIndex")
        && case.take_new_answer()
}

/// Accepts that the current version recovers a membership that a snapshot overwrote. For example,
/// the application stores the membership of index 9, and then creates a snapshot at 5. The snapshot
/// overwrites the stored membership, but the current version keeps a copy. The application restarts
/// with `membership_index` 9, which says that the stored membership is valid at 9. The current
/// version then uses the copy, whereas 0.1.1 used the membership of index 5.
fn replaced_membership(case: &mut Case<'_>) -> bool {
    named_index(case).is_some_and(|index| index > case.stored.snapshot.index().0)
        && case.new.stored.as_ref().is_some_and(|new| new.members != case.stored.members)
        && case.take_new_answer()
}

/// Accepts that the current version's snapshot omits a membership change that the application
/// vetoed (refused to apply). If `create_snapshot` is given no membership, the storage replays the
/// changes in the log. The log does not show vetoes, so 0.1.1 replayed vetoed changes too. In the
/// current version, the node tells the storage how far the stored membership is valid. The storage
/// does not replay changes up to there. The difference is accepted only if 0.1.1's snapshot
/// disagrees with its own running node.
fn exact_membership(case: &mut Case<'_>) -> bool {
    let has_started = case.calls.iter().any(|call| matches!(call, Call::Start { .. }));
    let old = case.old.status.as_ref().zip(case.old.stored.as_ref());
    let was_right =
        old.is_some_and(|(node, it)| node.members.is_equivalent(&it.snapshot.conf_state));
    has_started && !was_right && case.take_members_of_new_snapshot()
}

/// Accepts that the two versions create different snapshots when `membership_index` is too high.
/// For example, the application claims that its stored membership is valid at index 9. It then
/// applies the change at index 8 anyway, without telling the node that index. The current version
/// trusts the claim, and copies the stored membership into the snapshot. Release 0.1.1 first
/// replayed change 8 from the log.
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

/// The current durable log refuses an index above `i64::MAX`. Release 0.1.1 wrote such an index,
/// and then could not reopen the data folder.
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

/// Appending only entries that are already compacted leaves the log unchanged. 0.1.1 erased the
/// remaining log in that case.
fn compacted_append(case: &mut Case<'_>) -> bool {
    let is_compacted = case.calls_append_below(case.stored.first_index);
    let (Some(old), Some(new)) = (&mut case.old.stored, &case.new.stored) else { return false };
    is_compacted
        && old.entries.is_empty()
        && new.entries == case.stored.entries
        && adopt(&mut old.entries, &new.entries) | adopt(&mut old.last_index, &new.last_index)
}

/// A stored snapshot is useless to a receiver that is not in the snapshot's membership, or that
/// already has the snapshot's entries. In the current version, the leader then requests a newer
/// snapshot from the application. In 0.1.1, the leader sent the stored snapshot and requested no
/// newer one.
fn snapshot_missing(case: &mut Case<'_>) -> bool {
    let mut members = receivers(&case.old, "SnapshotSent");
    members.retain(|&to| case.is_snapshot_unusable_for(to));
    let count = case.new.events.len();
    case.new.events.retain(|event| {
        !receiver(event, "SnapshotMissing").is_some_and(|to| members.contains(&to))
    });
    case.new.events.len() < count
}

/// A follower's response can show that it has ignored a snapshot. The leader in 0.1.1 resent the
/// snapshot after each such response, so the application's Ready loop never ended. The current
/// version does not resend that snapshot at once. It also stops waiting for the snapshot's delivery
/// report, so it can send a newer snapshot without delay.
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
