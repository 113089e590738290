//! A simulation of whole hosts in virtual time, with injected faults and operator mistakes.
//!
//! `cargo test --profile sim -p raftcore-host --test sim` runs the seeds 1 to 30. A failure prints
//! its seed and the command that replays it. The test depends on real time only if
//! `HOST_SIM_SECONDS` is set.
//!
//! The simulation reuses parts of the test kit, from `raftcore_host::testing::parts`: the event
//! queue, the network, the disks, the hosts' environment, and the `Referee`, which compares the
//! members. The files in this directory add the following:
//!
//! | file | what it has |
//! |---|---|
//! | `simulator`, `host`, `machine` | the harness, and the program on each host |
//! | `plan` | the features (kinds of fault and action) that a seed enables |
//! | `conditions`, `disks`, `faults` | delays, and faults of processes, disks and the network |
//! | `episodes` | lasting slowness, full disks and overload; what the group must do meanwhile |
//! | `clients`, `operator` | client and admin actions; `operator/mod.rs` drives a simulation run |
//! | `history`, `roster`, `progress`, `rest` | checks of results, members, progress, idle groups |
//! | `health`, `space` | checks of readiness and promotion, and of memory and disk use |
//! | `stubs` | checks of the snapshots and stops of hosts with `snapshots_on_demand` |
//! | `large_states` | a separate run with that option, queued transfers and limited disks |
//! | `crowd` | a separate run with many groups, whose snapshots wait in queues |
//! | `founding` | a separate run with orders to found groups, emptied founders and lost frames |
//! | `releases` | a separate run in which `apply` changes at restarts, without a version |
//! | `harm`, `latency` | a separate run in which nobody is unwell, and nothing may go wrong |
//! | `drain` | a separate run with a state that grows and shrinks on limited disks |
//! | `promises` | a separate run that compares all replies with the disk, and cuts the power |
//! | `tails` | a separate run with power cuts while a disk stalls, and a test of the calls' times |
//! | `lasting` | a separate test of a lasting overload between distant hosts |
//! | `competition` | a separate test of callers that compete with compare-and-sets |
//! | `failover` | separate tests of killed leaders, and of leaders whose connections close |
//! | `sites` | separate tests of `preferred_leaders`, with a far host or an unfit preferred one |
//! | `exemptions` | every case in which a check is skipped, widened or forgiven, and why |
//!
//! | variable | meaning |
//! |---|---|
//! | `HOST_SIM_SEED=N` | Runs this seed only. |
//! | `HOST_SIM_FIRST=N` | Begins with this seed, and not with 1. |
//! | `HOST_SIM_SECONDS=S`, `HOST_SIM_EVENTS=N` | Runs more seeds, for S seconds or N events. |
//! | `HOST_SIM_OPERATOR=all` | The default: each seed enables some of the features in `plan`. |
//! | `HOST_SIM_OPERATOR=all,-clock` | Like `all`, but never enables the feature `clock`. |
//! | `HOST_SIM_OPERATOR=wipe,remove` | Each seed enables exactly these; `none` enables none. |
//! | `HOST_SIM_OPERATOR=harm` | Runs only the module `harm`; likewise `drain` and `promises`. |
//! | `HOST_SIM_OPERATOR=releases` | Runs only the module `releases`. |
//! | `HOST_SIM_OPERATOR=large-states` | Runs only the module `large_states`; likewise `founding`. |
//! | `HOST_SIM_KEEP_GOING=1` | Continues after a failed seed, and prints a summary by kind. |
//! | `HOST_SIM_IGNORE=progress,time` | Skips the checks of these kinds, where a run can continue. |
//! | `HOST_SIM_STRICT=long-queue` | Does not forgive these known faults: see `exemptions`. |
//! | `HOST_SIM_TRACE=1` | Prints actions, faults and the main events; `2` prints all events. |
//!
//! # Seeds that fail
//!
//! No exemption forgives the following. The two overloads are in `KNOWN_FAULTS.md`. A change of the
//! engine shifts all runs, so some seeds fail only at the commit that is named.
//!
//! | what happens, and why | `HOST_SIM_OPERATOR` | `HOST_SIM_SEED` |
//! |---|---|---|
//! | A healthy follower needs a snapshot, and its commands in flight end with `OutcomeUnknown`. A leader that is short of space keeps no entries for followers, as `host-limits.md` states. | `full-disk` | 48, at 4728b4e8 |
//! | With a tiny `snapshot_bytes`, a follower stays behind for long after an overload. Its calls fail with `NotAccepted`, or with `OutcomeUnknown` when it restores a snapshot. It pauses for its backlog, and meanwhile the leader drops the entries that it needs. Catching up then pauses it again. | `overload,slow-apply,add` | 25 |
//! | Calls fail with `NotAccepted` long after an overload, when `stays-behind` meets `long-queue`. A trailing member steers its window by a wait that other hosts cause, so its own queue does not shrink. | `overload,slow-apply,add` | 77, at 4728b4e8 |
//! | A command's `at.time` is minutes behind, although most clocks are right. A restarted leader stamps an entry just after it has lost its connections, and so continues from the last timestamp in its log, as `host-limits.md` allows. | `all,on-demand,-harm,-drain,-promises,-many-groups,-large-states` | 519, at 4728b4e8 |
//! | A restore refuses the folder of an emptied sole founder, which only waits for an order. Restore into an empty folder, as it advises. | `all` | 165, at 300dcf77 |
//! | A recovery loses a command that the only survivor had applied. The power failed before its sync, so only the lost hosts had it, as `lost-quorum.md` allows. | `all` | 149293, at b37bf2ad |

mod clients;
mod competition;
mod conditions;
mod crowd;
mod disks;
mod drain;
mod episodes;
mod exemptions;
mod failover;
mod failure;
mod faults;
mod founding;
mod harm;
mod health;
mod history;
mod host;
mod large_states;
mod lasting;
mod latency;
mod machine;
mod operator;
mod plan;
mod progress;
mod promises;
mod releases;
mod rest;
mod roster;
mod simulator;
mod sites;
mod space;
mod stubs;
mod tails;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use crowd::Crowd;
use drain::Drain;
use failure::Failure;
use founding::Founding;
use harm::Harm;
use large_states::LargeStates;
use plan::{Feature, Plan};
use promises::Promises;
use releases::Releases;
use simulator::Simulator;
use tails::Tails;

fn number(name: &str) -> Option<u64> {
    let text = std::env::var(name).ok().filter(|text| !text.is_empty())?;
    Some(text.parse().unwrap_or_else(|_| panic!("{name}: {text:?} is not a number")))
}

/// Returns `HOST_SIM_OPERATOR`, which selects the features (kinds of fault and action) that the
/// simulation may use.
fn selection() -> String {
    std::env::var("HOST_SIM_OPERATOR").unwrap_or_else(|_| "all".to_owned())
}

/// The features that only add a separate run, and the selections that run nothing else.
const SEPARATE_RUNS: [(Feature, &str); 6] = [
    (Feature::Harm, "harm"),
    (Feature::Drain, "drain"),
    (Feature::Promises, "promises"),
    (Feature::LargeStates, "large-states"),
    (Feature::Founding, "founding"),
    (Feature::Releases, "releases"),
];

/// Executes one of the `SEPARATE_RUNS`. Returns the number of events, and the run's failure.
fn run_apart(feature: Feature, seed: u64, trace_level: u64) -> (u64, Result<(), Failure>) {
    let locate = |result: Result<(), Failure>, now, run: &str| {
        let at = simulator::seconds(now);
        result.map_err(|it| Failure { text: format!("{} (at {at}; {run})", it.text), ..it })
    };
    match feature {
        Feature::Harm => {
            let mut harm = Harm::new(seed, trace_level);
            let result = failure::catch(|| harm.run());
            (harm.events, locate(result, harm.world.now, &harm.describe()))
        }
        Feature::Drain => {
            let mut drain = Drain::new(seed, trace_level);
            let result = failure::catch(|| drain.run());
            (drain.events, result)
        }
        Feature::Promises => {
            let mut promises = Promises::new(seed, trace_level);
            let result = failure::catch(|| promises.run());
            (promises.events, result)
        }
        Feature::LargeStates => {
            let mut large = LargeStates::new(seed, trace_level);
            let result = failure::catch(|| large.run());
            (large.events, locate(result, large.world.now, "large-states"))
        }
        Feature::Founding => {
            let mut founding = Founding::new(seed, trace_level);
            let result = failure::catch(|| founding.run());
            (founding.events, locate(result, founding.world.now, "founding"))
        }
        Feature::Releases => {
            let mut releases = Releases::new(seed, trace_level);
            let result = failure::catch(|| releases.run());
            (releases.events, locate(result, releases.world.now, "releases"))
        }
        _ => unreachable!("{feature:?} has no separate run"),
    }
}

/// Runs the simulation with one seed. Returns the number of events, and either a hash of the run or
/// the run's failure.
fn run(seed: u64, selection: &str) -> (u64, Result<u64, Failure>) {
    let mut plan = Plan::new(seed, selection);
    let trace_level = number("HOST_SIM_TRACE").unwrap_or(0);
    let (mut other_events, mut crowd_hash) = (0, 0);
    for (feature, name) in SEPARATE_RUNS {
        if plan.has(feature) {
            plan.features.retain(|other| *other != feature);
            let (events, result) = run_apart(feature, seed, trace_level);
            other_events += events;
            if result.is_err() || selection == name {
                return (other_events, result.map(|()| 0));
            }
        }
    }
    if plan.has(Feature::DiskTails) {
        let mut tails = Tails::new(seed, trace_level);
        let result = failure::catch(|| tails.run());
        other_events += tails.events;
        if let Err(failure) = result {
            let text = format!("{} (in the separate run of disk-tails)", failure.text);
            return (other_events, Err(Failure { text, ..failure }));
        }
    }
    if plan.has(Feature::ManyGroups) {
        plan.features.retain(|feature| *feature != Feature::ManyGroups);
        let mut crowd = Crowd::new(seed, trace_level);
        match failure::catch(|| crowd.run()) {
            Ok(hash) => (other_events, crowd_hash) = (other_events + crowd.events, hash),
            Err(failure) => {
                let at = simulator::seconds(crowd.world.now);
                let text = format!("{} (at {at}; many-groups)", failure.text);
                return (crowd.events, Err(Failure { text, ..failure }));
            }
        }
    }
    let mut simulator = Simulator::new(0, seed, plan, trace_level);
    let result = failure::catch(|| {
        simulator.run();
        simulator.hash() ^ crowd_hash
    });
    let result = result.map_err(|failure| {
        simulator.trace_hosts();
        let text = format!(
            "{} (at {}; {})",
            failure.text,
            simulator::seconds(simulator.world.now),
            simulator.plan
        );
        Failure { text, ..failure }
    });
    (other_events + simulator.events, result)
}

fn describe(seed: u64, failure: &Failure) -> String {
    let variables = ["HOST_SIM_OPERATOR", "HOST_SIM_IGNORE", "HOST_SIM_STRICT"].into_iter();
    let set = variables.filter_map(|name| Some(format!("{name}={} ", std::env::var(name).ok()?)));
    format!(
        "seed {seed}: {}: {}\n  replay: {}HOST_SIM_SEED={seed} HOST_SIM_TRACE=1 cargo test \
         --profile sim -p raftcore-host --test sim hosts_keep -- --nocapture",
        failure.kind,
        failure.text,
        set.collect::<String>()
    )
}

#[test]
fn hosts_keep_their_guarantees_under_faults() {
    let selection = selection();
    if let Some(seed) = number("HOST_SIM_SEED") {
        match run(seed, &selection) {
            (events, Ok(hash)) => println!("seed {seed}: {:?}", (events, hash)),
            (_, Err(failure)) => panic!("{}", describe(seed, &failure)),
        }
        return;
    }
    let start = Instant::now();
    let seconds = number("HOST_SIM_SECONDS").unwrap_or(0);
    let least_events = number("HOST_SIM_EVENTS").unwrap_or(0);
    // Run fewer seeds in a debug build, which is slow and also checks the invariants of the Raft
    // core.
    let seeds = if cfg!(debug_assertions) { 2 } else { 30 };
    let first = number("HOST_SIM_FIRST").unwrap_or(1);
    let (mut seed, mut events) = (first, 0);
    let mut failures: BTreeMap<&str, Vec<(u64, Failure)>> = BTreeMap::new();
    while seed < first + seeds
        || events < least_events
        || start.elapsed() < Duration::from_secs(seconds)
    {
        let (count, result) = run(seed, &selection);
        if let Err(failure) = result {
            assert!(number("HOST_SIM_KEEP_GOING").is_some(), "{}", describe(seed, &failure));
            println!("seed {seed}: {}: {}", failure.kind, failure.text);
            failures.entry(failure.kind).or_default().push((seed, failure));
        }
        events += count;
        seed += 1;
    }
    println!("{} seeds from {first}, {events} events, {:?}", seed - first, start.elapsed());
    for (kind, failed) in &failures {
        let seeds: Vec<u64> = failed.iter().map(|(seed, _)| *seed).take(12).collect();
        println!("\n{} x {kind}, seeds {seeds:?}", failed.len());
        println!("  {}", describe(failed[0].0, &failed[0].1));
    }
    assert!(failures.is_empty(), "{} seeds failed", failures.values().flatten().count());
}

/// The seeds of the test above may enable neither feature, above all in a debug build.
#[test]
fn stubs_follow_their_rules() {
    let seeds = if cfg!(debug_assertions) { 1 } else { 5 };
    for selection in ["on-demand", "large-states"] {
        for seed in 1..=seeds {
            if let (_, Err(failure)) = run(seed, selection) {
                panic!("HOST_SIM_OPERATOR={selection}: {}", describe(seed, &failure));
            }
        }
    }
}

/// These runs are short, and a rare order of events matters, so they get more seeds.
#[test]
fn no_group_is_founded_again_without_an_order() {
    for seed in 1..=if cfg!(debug_assertions) { 3 } else { 120 } {
        if let (_, Err(failure)) = run(seed, "founding") {
            panic!("HOST_SIM_OPERATOR=founding: {}", describe(seed, &failure));
        }
    }
}

#[test]
fn a_changed_apply_stops_its_member_or_keeps_every_acknowledged_command() {
    let mut stops = 0;
    for seed in 1..=if cfg!(debug_assertions) { 3 } else { 60 } {
        let mut releases = Releases::new(seed, 0);
        if let Err(failure) = failure::catch(|| releases.run()) {
            panic!("HOST_SIM_OPERATOR=releases: {}", describe(seed, &failure));
        }
        stops += releases.stops;
    }
    assert!(stops > 0, "no release has changed a replay");
}

/// With this seed, a queued transfer finds a newer snapshot than the one that the node requested.
#[test]
fn a_queued_transfer_causes_no_second_whole_snapshot() {
    if let (_, Err(failure)) = run(453, "large-states") {
        panic!("{}", describe(453, &failure));
    }
}

#[test]
fn the_same_seed_reproduces_the_same_simulation_run() {
    for selection in ["all", "recover", "crashing-command,many-groups", "harm"] {
        assert_eq!(run(5, selection), run(5, selection));
    }
}
