//! In the current version, a membership change entry can also contain the previous membership. In
//! releases up to 0.1.2 it never does. As a result, storages, lost-quorum recoveries and restarts
//! behave differently. This module lists those intended differences.

use super::Then::{EndSeed, StopNode};
use super::case::{Case, receiver, stepped};
use super::{Known, field, rare};
use crate::call::{Call, LaterCall, NodeCall, Setting, StorageCall};

pub const KNOWN: &[Known] = &[
    rare(
        "a snapshot's membership is derived from the one recorded in an entry",
        &[(snapshot_from_entry, EndSeed)],
    ),
    rare(
        "a snapshot gets the leader's recorded membership, not the local node's",
        &[(snapshot_of_leader, EndSeed)],
    ),
    rare(
        "a node that does not know its membership makes a snapshot with an empty one",
        &[(snapshot_of_joiner, EndSeed)],
    ),
    rare(
        "a lost-quorum recovery also removes members recorded in unapplied entries",
        &[(longer_recovery, StopNode)],
    ),
    rare(
        "a lost-quorum recovery on a node without a stored membership appends an entry",
        &[(recovery_of_joiner, StopNode)],
    ),
    rare(
        "a node without a stored membership replays changes up to membership_index",
        &[(falling_terms, StopNode), (members_up_to_index, StopNode)],
    ),
    rare(
        "a leader warns if its log does not list the initial members",
        &[(missing_founder, StopNode)],
    ),
    rare("bootstrapping keeps a term above 1 instead of resetting it", &[(later_term, StopNode)]),
];

/// Whether any entry in `(after, last]` is a membership change that also contains the previous
/// membership. Checks the log written by the current version, not the released one.
fn has_field(case: &Case<'_>, after: u64, last: u64) -> bool {
    case.stored.entries.iter().filter(|it| after < it.index.0 && it.index.0 <= last).any(|it| {
        field::split(it).is_some() || case.past.own_entries.contains(&(it.term.0, it.index.0))
    })
}

/// Accepts a snapshot membership that the current version derives more accurately than the release.
/// Some change entries record the previous membership. If `create_snapshot` is given no membership,
/// the current version starts from the last such record. The release ignores these records. The
/// difference is not accepted if the release's snapshot is known to be right. It is known to be
/// right if its index and membership equal the node's applied index and membership.
fn snapshot_from_entry(case: &mut Case<'_>) -> bool {
    let Call::Storage(StorageCall::CreateSnapshot { index, .. }) = *case.call() else {
        return false;
    };
    let old = case.old.status.as_ref().zip(case.old.stored.as_ref());
    let was_right = old.is_some_and(|(node, it)| {
        node.applied == index && node.members.is_equivalent(&it.snapshot.conf_state)
    });
    has_field(case, 0, index) && !was_right && case.take_members_of_new_snapshot()
}

/// Accepts a different snapshot membership on a node that disagrees with its leader about the
/// members. Only a misuse of the API causes such a disagreement. The leader records its membership
/// in some log entries. The current version's `create_snapshot` reads those entries, so the
/// snapshot gets the leader's membership. The release ignores the records, so its snapshot gets the
/// node's own membership.
fn snapshot_of_leader(case: &mut Case<'_>) -> bool {
    case.past.has_other_members
        && has_field(case, 0, u64::MAX)
        && case.take_members_of_new_snapshot()
}

/// If a node does not know its group's members, `create_snapshot` leaves the snapshot's membership
/// empty.
fn snapshot_of_joiner(case: &mut Case<'_>) -> bool {
    case.past.is_joiner
        && case.new.stored.as_ref().is_some_and(|new| new.snapshot.conf_state.voters.is_empty())
        && case.take_members_of_new_snapshot()
}

fn has_recovered_with_more_entries(case: &mut Case<'_>) -> bool {
    matches!(case.call(), Call::Node(NodeCall::Later(LaterCall::RecoverLostQuorum)))
        && case.statuses().is_some_and(|(old, new)| new.last_index > old.last_index)
}

/// Accepts that the current version appends more entries than the release to recover from a lost
/// quorum. A change entry can record the whole previous membership. If the node has not applied
/// that entry, the record may name members that are new to it. The current version finds those
/// members in the log, and appends entries to remove them too.
fn longer_recovery(case: &mut Case<'_>) -> bool {
    let applied = case.old.status.as_ref().map_or(0, |status| status.applied);
    (has_field(case, applied, u64::MAX)
        || case.past.own_entries.iter().any(|it| it.1 > case.stored.last_index))
        && has_recovered_with_more_entries(case)
        && case.take_new_answer()
}

/// Accepts a longer log after a node without a stored membership recovers from a lost quorum. On
/// such a node, the current version always appends an entry. That entry records the membership that
/// the node had derived from its log. The release may append nothing.
fn recovery_of_joiner(case: &mut Case<'_>) -> bool {
    case.past.is_joiner && has_recovered_with_more_entries(case) && case.take_new_answer()
}

/// Accepts that only the current version refuses to start on a corrupt log whose terms decrease. If
/// no membership is stored, the current version reads more of the log at startup, and so finds the
/// decrease. Earlier releases could miss the decrease.
fn falling_terms(case: &mut Case<'_>) -> bool {
    let terms = case.stored.entries.iter().map(|entry| entry.term.0);
    case.is_start()
        && case.past.is_joiner
        && !case.stored.base_term.into_iter().chain(terms).is_sorted()
        && case.new.result.contains("Inconsistent")
        && case.take_new_answer()
}

/// If a node has no stored membership, the current version builds one by replaying the membership
/// changes up to `membership_index`. The released versions did not replay those changes.
fn members_up_to_index(case: &mut Case<'_>) -> bool {
    let is_named = |it: &Setting| matches!(it, Setting::MembershipIndex(1..));
    case.is_start()
        && case.past.is_joiner
        && (case.start().1.iter().any(is_named)
            || case.calls.iter().any(|call| {
                matches!(call, Call::Storage(StorageCall::SetConfState { index: 1.., .. }))
            }))
        && super::v0_1_2::take_members(case)
}

/// Hides a warning and a heartbeat that only the current version's leader produces. They occur when
/// a rejection makes the leader send its log from entry 1. That log may omit an initial member, so
/// the follower could derive an incomplete membership. The leader therefore names the missing
/// member in a heartbeat, and emits a warning.
fn missing_founder(case: &mut Case<'_>) -> bool {
    let Some(rejection) = stepped(case.call()) else { return false };
    let count = case.new.events.len();
    case.new.events.retain(|it| receiver(it, "LogLacksFounders") != Some(rejection.from.get()));
    let has_warned = case.new.events.len() < count;
    if has_warned && let Some((old, new)) = case.statuses() {
        old.has_ready = new.has_ready;
    }
    has_warned
}

/// If a node has seen a term above 1 before it is bootstrapped, the current version keeps that term
/// and the node's vote. The released versions reset the term to 1.
fn later_term(case: &mut Case<'_>) -> bool {
    let Some(before) = case.past.status.as_ref().map(|status| status.hard_state) else {
        return false;
    };
    if !matches!(case.call(), Call::Node(NodeCall::Bootstrap(_))) || before.term.0 <= 1 {
        return false;
    }
    let Some((old, new)) = case.statuses() else { return false };
    let has_kept = (new.hard_state.term, new.hard_state.vote) == (before.term, before.vote);
    if has_kept {
        (old.hard_state.term, old.hard_state.vote) = (before.term, before.vote);
        for answer in [&mut case.old, &mut case.new] {
            answer.events.retain(|event| !event.starts_with("BecameFollower"));
        }
    }
    has_kept
}
