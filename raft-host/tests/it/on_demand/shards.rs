//! A host with many groups: what a restart and a join copy.

use std::collections::BTreeMap;
use std::mem::replace;
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::Options;
use raftcore_host::engine::{Ask, BackupSlot, CommandKind, add_member};
use raftcore_log::{Disk, SimDisk};

use super::{KIB, ROW_BYTES, SNAPSHOT_BYTES, WHOLE, count, on_demand, overwrite, row, write_in};
use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, Probe};

const GROUPS: u64 = 16;
/// The size of a large group's state. It is more than a log file.
const SHARD: u64 = 512 * KIB;

/// Hosts whose groups all keep their databases across restarts. Host 1 leads at first.
struct Shards {
    engines: Engines,
    groups: u64,
    /// By host and group.
    databases: BTreeMap<(u64, u64), Arc<Controls>>,
}

impl Shards {
    fn new(hosts: u64, groups: u64, change: fn(&mut Options)) -> Self {
        let engines = Engines::founded_with(hosts, 0, change);
        let mut shards = Self { engines, groups, databases: BTreeMap::new() };
        (1..=hosts).for_each(|host| shards.open(host));
        shards.engines.run(5 * ELECTION_TIMEOUT);
        shards.lead(|_| 1);
        shards
    }

    /// Groups that have grown by `bytes` each, and have dropped their first entries.
    fn filled(hosts: u64, groups: u64, bytes: u64) -> Self {
        let mut shards = Self::new(hosts, groups, |options| {
            on_demand(options);
            options.snapshot_entries = 4;
        });
        shards.write_to_all(&"x".repeat(bytes as usize));
        (0..10).for_each(|_| shards.write_to_all("forget:"));
        shards.engines.run(20 * ELECTION_TIMEOUT);
        shards
    }

    fn start(&mut self, host: u64) {
        self.engines.start_without_groups(host);
        self.open(host);
    }

    fn open(&mut self, host: u64) {
        for group in 1..=self.groups {
            let database = self.databases.entry((host, group)).or_insert_with(Controls::durable);
            self.engines.ask_in(group, host, Ask::open(Probe::boxed(database)));
        }
    }

    fn lead(&mut self, leader: impl Fn(u64) -> u64) {
        for group in 1..=self.groups {
            let call = self.engines.ask_in(group, 1, Ask::Transfer(leader(group)));
            self.engines.wait(call).unwrap();
        }
    }

    fn write_to_all(&mut self, command: &str) {
        for group in 1..=self.groups {
            write_in(&mut self.engines, group, command).unwrap();
        }
    }

    /// Lets the log grow by `bytes`, over all groups.
    fn overwrite(&mut self, bytes: u64) {
        for number in 0..bytes / ROW_BYTES {
            write_in(&mut self.engines, 1 + number % self.groups, &row()).unwrap();
        }
    }

    /// Starts a host whose restores take this long, and adds it to all groups.
    fn join(&mut self, host: u64, restore_time: Duration) {
        self.start(host);
        let databases = self.databases.range((host, 0)..(host + 1, 0));
        let gates: Vec<_> = databases.map(|(_, it)| Arc::clone(&it.restore)).collect();
        let mut before = 0;
        let call_time = move || {
            let restores: u32 = gates.iter().map(|gate| gate.passed()).sum();
            restore_time * (restores - replace(&mut before, restores))
        };
        self.engines.sides.get_mut(&host).unwrap().outside.call_time = Some(Box::new(call_time));
        for group in 1..=self.groups {
            let command = add_member(host, &format!("host-{host}:1"));
            let call = self.engines.ask_in(group, 1, Ask::Propose(CommandKind::AddMember, command));
            self.engines.wait(call).unwrap();
        }
    }

    fn wait_until_ready(&mut self, host: u64) -> Duration {
        let groups = self.groups as usize;
        self.engines.run_until(|engines| ready_groups(engines, host) == groups)
    }

    /// How many whole snapshots of large groups a host has.
    fn copies(&self, host: u64) -> u64 {
        let disk = &self.engines.disks[&host];
        let names = disk.list().unwrap().into_iter().filter(|name| name.ends_with(".snapshot"));
        names.filter(|name| disk.open(name).unwrap().bytes().unwrap() >= SHARD).count() as u64
    }

    fn used(&self) -> Vec<u64> {
        self.engines.disks.values().map(SimDisk::used).collect()
    }
}

fn ready_groups(engines: &Engines, host: u64) -> usize {
    engines.sides[&host].outside.metrics.groups.iter().filter(|it| it.is_ready).count()
}

#[test]
fn a_member_that_misses_snapshot_bytes_over_many_groups_needs_no_snapshot() {
    const BUDGET: u64 = 16 * SNAPSHOT_BYTES;
    let mut shards = Shards::new(3, GROUPS, |options| {
        on_demand(options);
        options.snapshot_bytes = BUDGET;
    });
    for round in 0..4 {
        shards.overwrite(BUDGET / 2);
        shards.engines.stop(3);
        shards.overwrite(BUDGET);
        // A follower keeps as much as a leader.
        shards.lead(|_| 1 + round % 2);
        shards.start(3);
        shards.wait_until_ready(3);
        assert_eq!(count(&shards.engines, 3, "received"), 0, "in round {round}");
        assert!(shards.used().iter().all(|used| *used < 3 * BUDGET), "{:?}", shards.used());
    }
}

#[test]
fn a_busy_group_costs_an_absent_member_no_snapshots_of_quiet_ones() {
    let mut shards = Shards::new(3, 4, on_demand);
    shards.engines.stop(3);
    shards.write_to_all("a");
    for group in 1..=4 {
        let call = shards.engines.ask_in(group, 1, Ask::Snapshot);
        shards.engines.wait(call).unwrap();
    }
    overwrite(&mut shards.engines, 8 * SNAPSHOT_BYTES);
    shards.start(3);
    shards.wait_until_ready(3);
    assert_eq!(count(&shards.engines, 3, "received"), 1);
}

#[test]
fn a_join_copies_two_groups_of_each_leader_at_a_time_and_leaves_no_copy() {
    for leaders in [1, 3] {
        let mut shards = Shards::filled(3, GROUPS, SHARD);
        shards.lead(|group| 1 + group % leaders);
        shards.join(4, ELECTION_TIMEOUT);
        let deadline = shards.engines.now + 20 * ELECTION_TIMEOUT;
        while ready_groups(&shards.engines, 4) < GROUPS as usize {
            assert!(shards.copies(1) <= 2 && shards.copies(4) <= 2 * leaders);
            assert!(shards.engines.now < deadline);
            shards.engines.run(TICK / 2);
        }
        shards.engines.run(ELECTION_TIMEOUT);
        assert_eq!([1, 2, 3, 4].map(|host| shards.copies(host)), [0; 4]);
        let saves: usize = (1..=3).map(|host| count(&shards.engines, host, WHOLE)).sum();
        assert_eq!(saves, GROUPS as usize);
    }
}

#[test]
fn the_next_group_of_a_join_waits_for_no_tick() {
    let mut shards = Shards::filled(1, GROUPS, SHARD);
    shards.join(2, TICK / 10);
    let time = shards.engines.run_until(|it| count(it, 2, "received") == GROUPS as usize);
    assert!(time <= 5 * TICK, "{time:?}");
}

#[test]
fn small_groups_do_not_wait_for_the_restores_of_others() {
    let mut shards = Shards::filled(1, 40, 10);
    shards.join(2, ELECTION_TIMEOUT);
    // The receiver restores eight at a time.
    let time = shards.wait_until_ready(2);
    assert!(time < 7 * ELECTION_TIMEOUT, "{time:?}");
    assert_eq!(count(&shards.engines, 2, "received"), 40);
}

#[test]
fn a_slow_dead_or_full_receiver_holds_up_no_other() {
    let troubles: [fn(&mut Engines); 3] =
        [|_| {}, |engines| engines.stop(2), |engines| engines.fill_disk(2, true)];
    for (number, trouble) in troubles.into_iter().enumerate() {
        let mut shards = Shards::filled(1, GROUPS, SHARD);
        shards.join(2, ELECTION_TIMEOUT * if number == 2 { 1 } else { 1000 });
        shards.engines.run_until(|engines| count(engines, 2, "received") >= 2);
        trouble(&mut shards.engines);
        shards.join(3, Duration::ZERO);
        let time = shards.wait_until_ready(3);
        assert!(time < 2 * ELECTION_TIMEOUT, "{time:?} with trouble {number}");
    }
}

#[test]
fn a_leader_keeps_no_copies_for_a_slow_receiver_whose_turn_has_not_come() {
    let mut shards = Shards::filled(1, GROUPS, SHARD);
    shards.join(2, 2 * ELECTION_TIMEOUT);
    shards.join(3, Duration::ZERO);
    shards.wait_until_ready(3);
    assert!(shards.copies(1) <= 2 && ready_groups(&shards.engines, 2) < GROUPS as usize / 2);
    shards.wait_until_ready(2);
}

#[test]
fn a_receiver_without_room_costs_the_leader_only_two_copies() {
    let mut shards = Shards::filled(1, GROUPS, SHARD);
    shards.engines.start_without_groups(2);
    let disk = &shards.engines.disks[&2];
    disk.set_capacity(Some(disk.used() + SHARD));
    shards.engines.stop(2);
    shards.join(2, Duration::ZERO);
    shards.engines.run(10 * ELECTION_TIMEOUT);
    assert_eq!((shards.copies(1), count(&shards.engines, 1, WHOLE)), (2, 2));
    assert!(shards.engines.warnings(2).contains("no room for a snapshot"));
    shards.engines.fill_disk(2, false);
    shards.wait_until_ready(2);
}

#[test]
fn a_backup_leaves_no_copy_for_a_member_that_has_not_opened_its_groups() {
    let mut shards = Shards::filled(3, 4, SHARD);
    shards.engines.stop(3);
    shards.engines.start_without_groups(3);
    shards.write_to_all("forget:");
    for group in 1..=4 {
        let slot = BackupSlot::default();
        for ask in [Ask::SnapshotFor(slot.clone()), Ask::OpenSnapshot(slot.clone())] {
            let call = shards.engines.ask_in(group, 1, ask);
            shards.engines.wait(call).unwrap();
        }
    }
    shards.engines.run(TICK);
    assert_eq!(shards.copies(1), 0);
}

#[test]
fn neither_balancing_nor_a_return_begins_a_transfer_again() {
    let changes: [fn(&mut Options); 2] =
        [|options| options.balance_leaders = true, |options| options.preferred_leaders = vec![3]];
    for change in changes {
        let mut shards = Shards::filled(3, 6, 4 * SHARD);
        shards.engines.stop_all();
        change(&mut shards.engines.options);
        shards.engines.options.snapshot_bytes_per_second = SHARD / 2;
        [1, 2].into_iter().for_each(|host| shards.start(host));
        shards.engines.run(10 * ELECTION_TIMEOUT);
        shards.join(4, Duration::ZERO);
        shards.engines.run(ELECTION_TIMEOUT);
        shards.start(3);
        shards.wait_until_ready(4);
        let saves: usize = (1..=3).map(|host| count(&shards.engines, host, WHOLE)).sum();
        assert_eq!(saves, 6);
        let leads = |it: &Engines| {
            it.sides[&3].outside.metrics.groups.iter().any(|it| it.leader == Some(3))
        };
        shards.engines.run_until(leads);
    }
}

#[test]
fn a_change_of_a_tight_disk_leaves_resting_groups_alone() {
    let mut shards = Shards::filled(1, GROUPS, 10);
    for free in [500 * KIB, 400 * KIB, 450 * KIB] {
        let disk = &shards.engines.disks[&1];
        disk.set_capacity(Some(disk.used() + free));
        for _ in 0..10 {
            shards.engines.run(TICK / 2);
            assert_eq!(shards.engines.sides[&1].engine.ticked_groups(), 0);
        }
    }
}
