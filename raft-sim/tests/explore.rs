//! Tests of the exhaustive state space search. The search must cover its whole `Scope` without
//! finding a violation, and must detect injected bugs.

use raft_sim::{Found, Sabotage, Scope, explore};

fn check(scope: &Scope) -> Found {
    let found = explore(scope);
    if let Some((violation, way)) = &found.violation {
        panic!("{scope:?}: {violation}\n  {}", way.join("\n  "));
    }
    assert!(found.is_exhausted, "{scope:?}: {found:?}");
    found
}

#[test]
fn exploring_one_term_with_a_proposal_or_a_crash_finds_no_invariant_violation() {
    let scope = Scope { terms: 1, proposals: 1, ..Scope::default() };
    let calm = check(&scope);
    let found = check(&Scope { crashes: 1, ..Scope { proposals: 0, ..scope } });
    // The search without crashes commits two entries: the leader's empty entry and the proposal.
    // The search with a crash has no proposal, so it commits one.
    assert_eq!((calm.committed, found.committed), (2, 1));
    assert!(calm.states > 1_000 && found.states > 1_500, "{calm:?} {found:?}");
}

#[test]
fn search_with_a_duplicated_message_finds_no_violation() {
    let found = check(&Scope { terms: 1, duplicates: Some(1), ..Scope::default() });
    let without = check(&Scope { terms: 1, duplicates: Some(0), ..Scope::default() });
    assert!(found.states > without.states, "{found:?}");
}

#[test]
fn repeated_search_visits_the_same_number_of_states_and_steps() {
    let scope = Scope { terms: 1, crashes: 1, beats: 1, ..Scope::default() };
    let (first, second) = (check(&scope), check(&scope));
    assert_eq!((first.states, first.steps), (second.states, second.steps));
}

#[test]
fn search_that_hits_its_limit_is_reported_as_incomplete() {
    let found = explore(&Scope { max_states: 1000, ..Scope::default() });
    assert!(!found.is_exhausted && found.violation.is_none());
}

/// Asserts that the invariant check named `expected` detects an injected bug, and that `last`
/// occurs in the description of the last step that leads to the violation.
fn check_finds(scope: Scope, sabotage: Sabotage, expected: &str, last: &str) {
    let found = explore(&Scope { sabotage, ..scope });
    let (violation, way) = found.violation.expect("the search should detect the injected bug");
    assert_eq!(violation.check, expected, "{violation}\n  {}", way.join("\n  "));
    let end = way.last().map_or("", String::as_str);
    assert!(end.contains(last), "{}", way.join("\n  "));
}

#[test]
fn the_explorer_catches_vote_requests_sent_before_a_sync() {
    let scope = Scope { terms: 1, crashes: 1, ..Scope::default() };
    check_finds(scope, Sabotage::SendBeforeSync, "released_vote_request_is_durable", "campaigns");
    check_finds(scope, Sabotage::HastyVotes, "released_vote_request_is_durable", "campaigns");
    check_finds(scope, Sabotage::NeverSync, "released_vote_request_is_durable", "campaigns");
}

#[test]
fn durability_bugs_lead_to_detected_safety_violations() {
    // Turn off the durability checks, so that the search continues until the injected bug causes a
    // safety violation.
    let scope = Scope { terms: 1, crashes: 1, promises: false, ..Scope::default() };
    check_finds(scope, Sabotage::ForgetVote, "one_vote_a_term", "MsgVote");
    check_finds(scope, Sabotage::SendBeforeSync, "one_vote_a_term", "MsgVote");
}
