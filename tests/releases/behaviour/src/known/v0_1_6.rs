//! The intended differences in behaviour between release 0.1.6 and the current version.

use std::collections::BTreeSet;

use raftcore::{Body, RoleKind};

use super::Then::StopNode;
use super::case::{Case, stepped};
use super::{Known, known};
use crate::call::{Call, Setting};

/// The differences from 0.1.6 and all earlier releases, on both storages.
pub const IN_ALL: &[Known] =
    &[known("a campaign waits for compacted entries", &[(waiting_campaign, StopNode)])];

/// The differences from the releases that have `answer_stale_requests`: 0.1.1 and later.
pub const OF_VOTES: &[Known] =
    &[known("a granted vote overwrites a refusal", &[(overwritten_refusal, StopNode)])];

/// In the releases, a campaign failed if entries were compacted before they were reported as
/// applied. The current version waits for the report.
fn waiting_campaign(case: &mut Case<'_>) -> bool {
    case.old.result == "Err(Storage(Compacted))"
        && case.new.result.starts_with("Ok")
        && case.new.events.last().is_some_and(|event| event.starts_with("CannotCampaign"))
        && case.new.status.as_ref().is_some_and(|it| it.applied + 1 < it.first_index)
        && case.take_new_answer()
}

/// The releases counted only a voter's first response, which may refuse an older request. The
/// current version also counts that voter's later vote. So it wins an election that the releases
/// do not win yet, or goes on with one that they lose.
fn overwritten_refusal(case: &mut Case<'_>) -> bool {
    const CANDIDATE: u8 = RoleKind::Candidate as u8;
    let Some(before) = case.past.status.as_ref().filter(|it| it.role == CANDIDATE) else {
        return false;
    };
    let mut refused = BTreeSet::new();
    let start = case.calls.iter().rposition(|call| matches!(call, Call::Start { .. }));
    let messages = case.calls[start.unwrap_or(0)..].iter().filter_map(stepped);
    let is_overwritten =
        messages.filter(|it| it.term == before.hard_state.term).any(|it| match it.body {
            Body::VoteResponse(response) if response.rejected => {
                refused.insert(it.from);
                false
            }
            Body::VoteResponse(_) => refused.contains(&it.from),
            _ => false,
        });
    let roles = case.statuses().map(|(old, new)| (old.role, new.role));
    let is_better = roles == Some((CANDIDATE, RoleKind::Leader as u8))
        || roles == Some((RoleKind::Follower as u8, CANDIDATE));
    is_overwritten
        && is_better
        && !case.start().1.contains(&Setting::AnswerStaleRequests(false))
        && case.take_new_answer()
}
