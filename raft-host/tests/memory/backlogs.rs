//! The memory used by the committed entries of many groups while they wait to be applied.

use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use raftcore_host::Options;
use raftcore_host::engine::{Ask, CommandKind, Request};

use crate::engines::{CALL_TIMEOUT, Engines, TICK};
use crate::pair::Side;
use crate::probe::Probe;
use crate::{BYTES, PEAK, alone};

const GROUPS: u64 = 40;
const MEMORY: i64 = 1 << 20;

fn small_memory(options: &mut Options) {
    options.log.memory_bytes = MEMORY as u64;
    // Make one log file large enough for the whole test. The simulated disk is in memory, so a new
    // file would count as memory growth.
    options.log.segment_bytes = 12 << 20;
}

/// Commits 200 kB of commands in each group. The state machines do not store these commands.
fn write(engines: &mut Engines) {
    for group in (0..4).flat_map(|_| 1..=GROUPS) {
        let command = format!("forget:{}", "x".repeat(50_000));
        let call = engines.ask_in(group, 1, Ask::Propose(CommandKind::Plain, command.into()));
        engines.wait(call).unwrap();
    }
}

#[test]
fn replaying_many_logs_uses_less_than_twice_the_memory_budget() {
    let _alone = alone();
    let mut engines = Engines::founded_with(1, GROUPS, small_memory);
    write(&mut engines);
    engines.stop(1);
    let mut side = Side::open(&engines.options, &engines.disks[&1], 1);
    let before = BYTES.load(Relaxed);
    PEAK.store(before, Relaxed);
    for group in 1..=GROUPS {
        let what = Ask::open(Probe::boxed(&Arc::default()));
        side.outside.requests.push(Request { group, call: group, deadline: CALL_TIMEOUT, what });
    }
    for _ in 0..100 {
        side.outside.now += TICK;
        side.turn();
    }
    assert!(side.outside.metrics.groups.iter().all(|group| group.commands == 4));
    let peak = PEAK.load(Relaxed) - before;
    assert!(peak < 2 * MEMORY, "{peak} bytes");
}

#[test]
fn a_follower_with_many_slow_state_machines_stays_within_memory_bytes() {
    let _alone = alone();
    let mut engines = Engines::founded_with(2, GROUPS, small_memory);
    engines.hang(2, true);
    let before = BYTES.load(Relaxed);
    write(&mut engines);
    let grown = BYTES.load(Relaxed) - before;
    assert!(grown < 3 * MEMORY, "the memory use of the two hosts grew by {grown} bytes");
    engines.hang(2, false);
    engines.run_until(|it| it.sides[&2].outside.metrics.groups.iter().all(|it| it.commands == 4));
}
