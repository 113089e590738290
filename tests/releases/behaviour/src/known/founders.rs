//! Known differences from the releases in storages, recoveries and restarts. Their cause is that a
//! membership change entry can now record the membership before the change.

use super::Then::{EndSeed, StopNode};
use super::case::{Case, receiver, stepped};
use super::{Known, field, rare};
use crate::call::{Call, LaterCall, NodeCall, Setting, StorageCall};

pub const KNOWN: &[Known] = &[
    rare("a snapshot takes its members from an entry", &[(snapshot_from_entry, EndSeed)]),
    rare("a snapshot has the leader's members, not its node's", &[(snapshot_of_leader, EndSeed)]),
    rare("a joiner's snapshot guesses no members", &[(snapshot_of_joiner, EndSeed)]),
    rare("a recovery removes the members that entries name", &[(longer_recovery, StopNode)]),
    rare("a joiner's recovery establishes its members", &[(recovery_of_joiner, StopNode)]),
    rare(
        "a joiner reads its log up to the membership index",
        &[(falling_terms, StopNode), (members_up_to_index, StopNode)],
    ),
    rare("a leader that has joined names a missing founder", &[(missing_founder, StopNode)]),
    rare("a bootstrap keeps a later term", &[(later_term, StopNode)]),
];

/// Whether a stored entry in this range has the prior-membership field in this tree's log.
fn has_field(case: &Case<'_>, after: u64, last: u64) -> bool {
    case.stored.entries.iter().filter(|it| after < it.index.0 && it.index.0 <= last).any(|it| {
        field::split(it).is_some() || case.past.own_entries.contains(&(it.term.0, it.index.0))
    })
}

/// `create_snapshot` without a membership starts from the last entry that records its prior
/// membership. If the release's snapshot has the members of a node at that index, this tree's must
/// have them too.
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

/// `create_snapshot` uses the membership recorded in an entry even if the node has not adopted it,
/// and has reported that the leader has other members. The release's snapshot had the node's
/// members. Only a misuse causes this.
fn snapshot_of_leader(case: &mut Case<'_>) -> bool {
    case.past.has_other_members
        && has_field(case, 0, u64::MAX)
        && case.take_members_of_new_snapshot()
}

/// `create_snapshot` keeps an empty membership if the node did not know its members.
fn snapshot_of_joiner(case: &mut Case<'_>) -> bool {
    case.past.is_joiner
        && case.new.stored.as_ref().is_some_and(|new| new.snapshot.conf_state.voters.is_empty())
        && case.take_members_of_new_snapshot()
}

fn has_recovered_with_more_entries(case: &mut Case<'_>) -> bool {
    matches!(case.call(), Call::Node(NodeCall::Later(LaterCall::RecoverLostQuorum)))
        && case.statuses().is_some_and(|(old, new)| new.last_index > old.last_index)
}

/// A recovery from a lost quorum also removes the members that unapplied entries record as their
/// prior membership.
fn longer_recovery(case: &mut Case<'_>) -> bool {
    let applied = case.old.status.as_ref().map_or(0, |status| status.applied);
    (has_field(case, applied, u64::MAX)
        || case.past.own_entries.iter().any(|it| it.1 > case.stored.last_index))
        && has_recovered_with_more_entries(case)
        && case.take_new_answer()
}

/// When a node without a stored membership recovers from a lost quorum, it appends at least one
/// entry, which records the prior membership.
fn recovery_of_joiner(case: &mut Case<'_>) -> bool {
    case.past.is_joiner && has_recovered_with_more_entries(case) && case.take_new_answer()
}

/// A node without a stored membership reads more of its log at startup, and so rejects decreasing
/// terms in that part.
fn falling_terms(case: &mut Case<'_>) -> bool {
    let terms = case.stored.entries.iter().map(|entry| entry.term.0);
    case.is_start()
        && case.past.is_joiner
        && !case.stored.base_term.into_iter().chain(terms).is_sorted()
        && case.new.result.contains("Inconsistent")
        && case.take_new_answer()
}

/// A node without a stored membership takes its members from the changes up to `membership_index`.
/// The releases skipped those changes.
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

/// A leader warns when a member's rejections lead back to entry 1 of a log that does not name the
/// initial members. The leader's next Ready has one more heartbeat.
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

/// A node that is bootstrapped after it has seen a later term keeps that term and its vote. The
/// releases went back to term 1.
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
