//! Makes the same seeded random calls on each released core and on the current core, and compares
//! the results.
//!
//! `plan` and `program` choose the calls, `versions` executes them, `pair` compares the results,
//! and `known` lists the intended differences. The script `run` starts the test.

mod arguments;
mod call;
mod elections;
mod known;
mod pair;
mod plan;
mod program;
mod random;
mod versions;

use std::collections::BTreeSet;
use std::ops::Range;
use std::process::ExitCode;

use crate::pair::{CALLS, Comparison, Counts, Difference, End, Pair};
use crate::versions::Version;

/// The default number of seeds. With at least this many seeds, each known difference between the
/// versions must occur, unless it is marked as rare.
const SEEDS: u64 = 400;
/// How many preceding calls are printed when the results of a call differ. With `--seed`, all calls
/// are printed.
const CALLS_SHOWN: usize = 12;

fn main() -> ExitCode {
    let words: Vec<String> = std::env::args().skip(1).collect();
    let number = words.get(1).and_then(|word| word.parse::<u64>().ok());
    let seeds = match (words.first().map(String::as_str), number) {
        (None, _) => 0..SEEDS,
        (Some("--seeds"), Some(count)) => 0..count,
        (Some("--seed"), Some(seed)) => seed..seed.saturating_add(1),
        _ => {
            eprintln!(
                "usage: tests/releases/behaviour/run [--older] [--seeds COUNT | --seed SEED | \
                 --planted]"
            );
            return ExitCode::from(2);
        }
    };
    let failed = comparisons().filter(|each| !compare(*each, seeds.clone())).count();
    println!("{} passed, {failed} failed", comparisons().count() - failed);
    ExitCode::from(u8::from(failed > 0))
}

/// Each release against the current version, on each kind of storage that the release has.
fn comparisons() -> impl Iterator<Item = Comparison> {
    Version::compared().iter().flat_map(|&old| {
        old.storages().iter().map(move |&storage| Comparison { old, new: Version::Today, storage })
    })
}

/// Runs the comparison for each seed, and prints one example of each kind of unexpected difference.
fn compare(comparison: Comparison, seeds: Range<u64>) -> bool {
    let Comparison { old, new, storage } = comparison;
    println!("--- {} and {}, storage: {storage:?}", old.name(), new.name());
    let count = seeds.end - seeds.start;
    let (mut counts, mut kinds, mut failed) = (Counts::new(), BTreeSet::new(), 0);
    for seed in seeds {
        let result = plan::play(Pair::new(comparison, &mut counts), seed);
        if let Err(End::Unknown(difference)) = result {
            failed += 1;
            if kinds.insert((name_of_last_call(&difference), difference.parts.clone())) {
                print_difference(
                    seed,
                    &difference,
                    if count == 1 { usize::MAX } else { CALLS_SHOWN },
                );
            }
        }
    }
    let reached = [CALLS].into_iter().chain(plan::REACHED).map(|what| (what, true));
    let mut is_complete = true;
    for (what, must_occur) in reached.chain(known::of(comparison).map(|k| (k.name, !k.is_rare))) {
        let times = counts.get(what).copied().unwrap_or(0);
        println!("{times:>9} {what}");
        if times == 0 && must_occur && count >= SEEDS {
            // An intended difference between the two versions should occur for some seed. If not,
            // either the fix that causes it was reverted, or its entry in `known` is obsolete.
            println!("FAILED: this did not occur: {what}");
            is_complete = false;
        }
    }
    if failed > 0 {
        println!("FAILED: {failed} of {count} seeds show a difference not listed in src/known");
    }
    failed == 0 && is_complete
}

/// Returns a short name for the call whose results differed: the first two words of its `Debug`
/// output, such as `Storage(Append`.
fn name_of_last_call(difference: &Difference) -> String {
    let call = format!("{:?}", difference.calls[difference.calls.len() - 1]);
    call.split(['(', ')', ' ']).take(2).collect::<Vec<_>>().join("(")
}

fn print_difference(seed: u64, difference: &Difference, calls_shown: usize) {
    let Difference { node, calls, text, .. } = difference;
    let older = if cfg!(feature = "older") { " --older" } else { "" };
    println!(
        "seed {seed}, node {node}; to print all calls, run tests/releases/behaviour/run{older} \
         --seed {seed}"
    );
    for (number, call) in calls.iter().enumerate().skip(calls.len().saturating_sub(calls_shown)) {
        println!("{number:>6} {call:?}");
    }
    println!("the answers to the last call differ in\n{text}");
}
