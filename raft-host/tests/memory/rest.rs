//! Tests of the memory used by a resting (idle, not ticked) group.

use std::sync::atomic::Ordering;
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind};

use crate::engines::{Engines, TICK};
use crate::support::{Cluster, List, wait_for};
use crate::{BYTES, alone};

#[test]
fn an_idle_group_uses_at_most_8_kb_of_memory() {
    let _alone = alone();
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = |options| {
        options.on_event = None;
        options.election_timeout = Duration::from_secs(1);
    };
    (1..=3).for_each(|host| cluster.start(host));
    cluster.group(1).propose("a").unwrap();
    // The test measures the memory per group. The host's own buffers would distort that figure,
    // because they grow with the largest burst of work. So open the groups in small batches, and do
    // not measure the first batch, during which those buffers grow.
    let mut groups = Vec::new();
    let mut open_batch = |batch: u64| {
        let ids = 2 + 20 * batch..22 + 20 * batch;
        let all = ids.flat_map(|id| cluster.hosts.values().map(move |(host, _)| (id, host)));
        let new: Vec<_> =
            all.map(|(id, host)| host.group(id, Box::new(List::default())).unwrap()).collect();
        new.iter().for_each(|group| drop(group.propose("a").unwrap()));
        groups.extend(new);
        wait_for("all to rest", || {
            let mut metrics = cluster.hosts.values().map(|(host, _)| host.metrics());
            metrics
                .all(|it| it.log.bytes_in_memory == 0 && it.groups.iter().all(|it| it.is_resting))
        });
        (BYTES.load(Ordering::Relaxed), groups.len() as i64)
    };
    let totals: Vec<_> = (0..8).map(&mut open_batch).collect();
    let growth = totals.windows(2).map(|pair| (pair[1].0 - pair[0].0) / (pair[1].1 - pair[0].1));
    let mut growth: Vec<i64> = growth.collect();
    growth.sort_unstable();
    println!("{growth:?} bytes for each group and host");
    // Each `growth` value is measured over one batch of new groups. A value is too high if one of
    // the host's buffers doubled in size during that batch, so check the median.
    assert!(growth[growth.len() / 2] <= 8 << 10);
}

#[test]
fn a_resting_leader_does_not_keep_its_last_command() {
    const GROUPS: u64 = 10;
    const COMMAND_BYTES: usize = 10_000;
    let _alone = alone();
    // The simulated disk is in memory, so a new log file would count as growth.
    let mut engines =
        Engines::founded_with(3, GROUPS, |options| options.log.segment_bytes = 4 << 20);
    let mut write_and_rest = |group| {
        let command = format!("forget:{}", "x".repeat(COMMAND_BYTES));
        let call = engines.ask_in(group, 1, Ask::Propose(CommandKind::Plain, command.into()));
        engines.wait(call).unwrap();
        engines.run(TICK);
        engines.run_until(Engines::rests);
        BYTES.load(Ordering::Relaxed)
    };
    // Skip the first writes, during which the hosts' own buffers grow.
    let totals: Vec<i64> = (1..=GROUPS).map(&mut write_and_rest).skip(2).collect();
    let growth = (totals[totals.len() - 1] - totals[0]) / (totals.len() as i64 - 1);
    println!("{growth} bytes for each group");
    assert!(growth < COMMAND_BYTES as i64 / 4);
}
