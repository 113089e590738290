//! Tests of the simulator: seeds without violations, injected bugs that must be detected, and
//! recorded schedules.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;

use raft_sim::{Options, Overrides, REGRESSIONS, Sabotage, Summary, replay, run, sample};

fn with(overrides: Overrides) -> Options {
    Options { overrides, ..Options::default() }
}

/// Runs these seeds, asserts that none has a violation, and sums their counters.
fn check_seeds(seeds: Range<u64>, overrides: Overrides) -> Summary {
    let mut summary = Summary::default();
    for seed in seeds {
        let outcome = run(seed, &with(overrides));
        if let Some(violation) = &outcome.violation {
            panic!(
                "seed {seed}: {violation}\nreplay: cargo run --profile sim -p raft-sim --bin sim \
                 -- --seed {seed}{overrides} --trace"
            );
        }
        summary.add(&outcome.summary);
    }
    summary
}

#[test]
fn regression_seeds_have_no_violation() {
    for (seed, _) in REGRESSIONS {
        check_seeds(*seed..seed + 1, Overrides::default());
    }
}

#[test]
fn ordinary_seeds_have_no_violation() {
    check_seeds(200..220, Overrides::default());
}

#[test]
fn groups_agree_despite_invalid_messages_and_random_api_calls() {
    let noisy = Overrides { noisy: true, length: Some(40), ..Overrides::default() };
    let summary = check_seeds(1..33, noisy);
    assert!(summary.of("invalid") > 8000 && summary.of("stray_calls") > 2000, "{summary}");
}

#[test]
fn forged_messages_do_not_crash_any_node() {
    let hostile = Overrides { hostile: true, length: Some(40), ..Overrides::default() };
    let summary = check_seeds(1..161, hostile);
    assert!(summary.of("forged") > 15_000, "{summary}");
}

#[test]
fn nodes_on_the_durable_log_recover_all_synced_data() {
    check_seeds(0..12, Overrides { uses_log: true, ..Overrides::default() });
}

#[test]
fn two_runs_of_one_seed_produce_the_same_output() {
    for seed in 40..43 {
        let (first, second) = (run(seed, &Options::default()), run(seed, &Options::default()));
        assert_eq!(first.hash, second.hash, "seed {seed}");
        assert_ne!(first.hash, run(seed + 1, &Options::default()).hash);
    }
}

/// Asserts that the invariant check named `expected` fails for at least one of `seeds`.
fn check_finds(overrides: Overrides, seeds: Range<u64>, expected: &str) {
    let found = |seed| run(seed, &with(overrides)).violation.map(|violation| violation.check);
    let mut others = Vec::new();
    for seed in seeds {
        match found(seed) {
            Some(check) if check == expected => return,
            other => others.extend(other),
        }
    }
    panic!(
        "with {overrides}, expected the check {expected} to fail, but only these checks failed: \
         {others:?}"
    );
}

fn check_sabotage(sabotage: Sabotage, expected: &str) {
    check_finds(Overrides { sabotage, ..Overrides::default() }, 1..150, expected);
}

#[test]
fn messages_sent_before_their_sync_are_detected() {
    check_sabotage(Sabotage::SendBeforeSync, "released_vote_is_durable");
    check_sabotage(Sabotage::SendBeforeSync, "released_acknowledgement_is_durable");
    check_sabotage(Sabotage::HastyVotes, "released_vote_request_is_durable");
}

#[test]
fn disk_that_is_never_synced_is_detected() {
    check_sabotage(Sabotage::NeverSync, "committed_is_durable_on_a_quorum");
    check_sabotage(Sabotage::NeverSync, "applied_is_durable");
}

#[test]
fn vote_forgotten_in_a_crash_is_detected() {
    check_sabotage(Sabotage::ForgetVote, "one_vote_a_term");
}

#[test]
fn entries_applied_twice_are_detected() {
    check_sabotage(Sabotage::ApplyTwice, "applied_in_order_once_without_gap");
}

#[test]
fn overwrite_without_truncation_is_detected() {
    check_sabotage(Sabotage::KeepTails, "log_matching");
}

#[test]
fn unvalidated_membership_changes_cause_a_detected_violation() {
    let unchecked = Overrides { unchecked: true, ..Overrides::default() };
    check_finds(unchecked, 1..50, "one_change_at_a_time");
}

#[test]
fn lease_reads_are_linearizable_only_within_the_clock_drift_bound() {
    // Let tick rates differ by 10%, which is within the clock drift that the core's leases
    // tolerate.
    check_seeds(1..6, Overrides { leases: Some(10), ..Overrides::default() });
    // Lease reads become stale when some clocks run three times as fast as others. The read check
    // must detect that.
    let beyond = Overrides { leases: Some(200), ..Overrides::default() };
    check_finds(beyond, 91..92, "read_covers_what_was_committed");
    // Unverified leases (as in etcd's raft) allow stale reads even without clock drift.
    let unverified = Overrides { leases: Some(0), unverified: true, ..Overrides::default() };
    check_finds(unverified, 1..40, "read_covers_what_was_committed");
}

/// Returns the sample schedules (recorded node inputs) with their file names. If
/// `RAFTCORE_SCHEDULES` is set, they are read from that folder, which another build may have
/// written.
fn schedules() -> Vec<(String, String)> {
    let Some(folder) = std::env::var_os("RAFTCORE_SCHEDULES") else { return sample().unwrap() };
    let entries = std::fs::read_dir(folder).expect("RAFTCORE_SCHEDULES names a folder");
    let files = entries.map(|entry| entry.unwrap().path());
    let files = files.filter(|file| file.extension().is_some_and(|extension| extension == "txt"));
    files.map(|file| (file.display().to_string(), std::fs::read_to_string(file).unwrap())).collect()
}

#[test]
fn replaying_a_schedule_reproduces_its_recorded_output() {
    let files = schedules();
    let mut needs = BTreeSet::new();
    for (name, text) in &files {
        let replayed = replay(text).unwrap_or_else(|error| panic!("{name}: {error}"));
        assert_eq!(replayed.got, replayed.expected, "{name}");
        let line = text.lines().nth(1).and_then(|line| line.strip_prefix("needs "));
        needs.extend(line.expect("needs").split(' ').map(str::to_owned));
    }
    let all = ["async-storage-writes", "conf-state", "nothing", "reads-fail", "snapshot-busy"];
    assert!(
        needs.iter().eq(all),
        "the recorded schedules need an unexpected set of features: {needs:?}"
    );
    assert!(files.len() >= 16, "{} schedules", files.len());
}

/// Returns the names of invariant checks in source text: the quoted strings in lower case with
/// underscores.
fn names_in(text: &str) -> impl Iterator<Item = &str> {
    let is_name = |word: &&str| {
        word.contains('_') && word.bytes().all(|byte| byte == b'_' || byte.is_ascii_lowercase())
    };
    text.split('"').filter(is_name)
}

#[test]
fn every_invariant_check_has_a_test_that_triggers_it() {
    let source = Path::new(env!("CARGO_MANIFEST_DIR")).join("src");
    let mut folders = vec![source.join("check"), source.join("observe")];
    let mut files = vec![source.join("run.rs"), source.join("../tests/sim.rs")];
    while let Some(folder) = folders.pop() {
        let entries = std::fs::read_dir(folder).expect("the source folder should be readable");
        files.extend(entries.map(|entry| entry.expect("an entry").path()));
    }
    let (mut rules, mut shown) = (BTreeSet::new(), BTreeSet::new());
    for file in files {
        let text = std::fs::read_to_string(&file).expect("the source file should be readable");
        let is_test = file.ends_with("tests.rs") || file.ends_with("sim.rs");
        let (code, tests) = if is_test {
            ("", &*text)
        } else {
            text.split_once("mod tests").unwrap_or((&text, ""))
        };
        rules.extend(names_in(code).map(str::to_owned));
        shown.extend(names_in(tests).map(str::to_owned));
    }
    let unshown: Vec<_> = rules.difference(&shown).collect();
    assert!(rules.len() >= 50, "{} rules were found", rules.len());
    assert!(unshown.is_empty(), "no test triggers these checks: {unshown:?}");
}
