//! Tests of the exhaustive search: it covers its whole scope without a violation, and it detects
//! injected bugs.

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
fn one_term_with_an_entry_and_a_crash_breaks_no_rule() {
    let scope = Scope { terms: 1, proposals: 1, ..Scope::default() };
    let calm = check(&scope);
    let found = check(&Scope { crashes: 1, ..Scope { proposals: 0, ..scope } });
    // Without crashes, the empty entry and the proposal are committed. The crash scope has no
    // proposal.
    assert_eq!((calm.committed, found.committed), (2, 1));
    assert!(calm.states > 1_000 && found.states > 1_500, "{calm:?} {found:?}");
}

#[test]
fn a_message_that_arrives_twice_breaks_no_rule() {
    let found = check(&Scope { terms: 1, duplicates: Some(1), ..Scope::default() });
    let without = check(&Scope { terms: 1, duplicates: Some(0), ..Scope::default() });
    assert!(found.states > without.states, "{found:?}");
}

#[test]
fn the_same_scope_gives_the_same_search() {
    let scope = Scope { terms: 1, crashes: 1, beats: 1, ..Scope::default() };
    let (first, second) = (check(&scope), check(&scope));
    assert_eq!((first.states, first.steps), (second.states, second.steps));
}

#[test]
fn search_that_hits_its_limit_is_reported_as_incomplete() {
    let found = explore(&Scope { max_states: 1000, ..Scope::default() });
    assert!(!found.is_exhausted && found.violation.is_none());
}

/// Asserts that the check `expected` detects an injected bug, and that the path ends with `last`.
fn check_finds(scope: Scope, sabotage: Sabotage, expected: &str, last: &str) {
    let found = explore(&Scope { sabotage, ..scope });
    let (violation, way) = found.violation.expect("the injected bug is detected");
    assert_eq!(violation.check, expected, "{violation}\n  {}", way.join("\n  "));
    let end = way.last().map_or("", String::as_str);
    assert!(end.contains(last), "{}", way.join("\n  "));
}

#[test]
fn durability_bugs_are_detected_at_once() {
    let scope = Scope { terms: 1, crashes: 1, ..Scope::default() };
    check_finds(scope, Sabotage::SendBeforeSync, "released_vote_request_is_durable", "campaigns");
    check_finds(scope, Sabotage::HastyVotes, "released_vote_request_is_durable", "campaigns");
    check_finds(scope, Sabotage::NeverSync, "released_vote_request_is_durable", "campaigns");
}

#[test]
fn durability_bugs_lead_to_detected_safety_violations() {
    // Without the durability checks, the search finds the user-visible consequences instead.
    let scope = Scope { terms: 1, crashes: 1, promises: false, ..Scope::default() };
    check_finds(scope, Sabotage::ForgetVote, "one_vote_a_term", "MsgVote");
    check_finds(scope, Sabotage::SendBeforeSync, "one_vote_a_term", "MsgVote");
}
