//! Tests of the option `snapshots_on_demand`, in virtual time. The tool's part is tested in
//! raft-cli/tests/it/on_demand.rs.

mod disks;
mod shards;

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use raftcore_host::engine::{Ask, BackupSlot, CommandKind};
use raftcore_host::{Answer, ApplyError, At, Event, Options, StateMachine, check_backup};
use raftcore_log::Disk;

use crate::engines::{CALL_TIMEOUT, Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, Probe};

const KIB: u64 = 1 << 10;
const SNAPSHOT_BYTES: u64 = 256 * KIB;
const ROW_BYTES: u64 = 16 * KIB;
const STATE: u64 = 8 << 20;
const STUB: &str = "made as a stub";
const WHOLE: &str = "made,";

fn on_demand(options: &mut Options) {
    options.snapshots_on_demand = true;
    options.snapshot_bytes = SNAPSHOT_BYTES;
}

fn with_state(hosts: u64) -> Engines {
    let mut engines = Engines::founded_with(hosts, 1, on_demand);
    fill(&mut engines, 1, STATE);
    engines
}

fn write_in(engines: &mut Engines, group: u64, command: &str) -> Answer {
    let call = engines.ask_in(group, 1, Ask::Propose(CommandKind::Plain, command.into()));
    engines.wait(call)
}

/// Lets the state of a group grow by `bytes`.
fn fill(engines: &mut Engines, group: u64, bytes: u64) {
    let row = "x".repeat(8 * ROW_BYTES as usize);
    (0..bytes / row.len() as u64).for_each(|_| drop(write_in(engines, group, &row).unwrap()));
    engines.run_until(Engines::rests);
}

fn row() -> String {
    format!("set:row:{}", "y".repeat(ROW_BYTES as usize))
}

/// Lets the log grow by `bytes`, but not the state.
fn overwrite(engines: &mut Engines, bytes: u64) {
    (0..bytes / ROW_BYTES).for_each(|_| engines.write(1, &row()));
}

/// How many of the host's snapshot events begin with these words.
fn count(engines: &Engines, host: u64, words: &str) -> usize {
    let events = engines.sides[&host].outside.events.iter();
    events
        .filter(|it| matches!(it, Event::Snapshot { what, .. } if what.starts_with(words)))
        .count()
}

fn snapshot(engines: &mut Engines, host: u64) -> Answer {
    let call = engines.ask(host, Ask::Snapshot);
    engines.wait(call)
}

fn open(engines: &mut Engines, host: u64, machine: Box<dyn StateMachine>) -> Answer {
    engines.start_without_groups(host);
    let call = engines.ask(host, Ask::open(machine));
    engines.wait(call)
}

fn await_state(engines: &mut Engines, host: u64) {
    engines.run_until(|it| it.status(host).commands == it.status(1).commands);
    assert!(engines.commands(host) == engines.commands(1));
}

/// Whether the mark says that the folder may have a stub. The flag follows four numbers.
fn has_stub_flag(engines: &Engines, host: u64) -> bool {
    engines.controls[&host].mark()[32] == 0
}

#[test]
fn periodic_snapshots_are_stubs_and_a_restart_continues_from_the_database() {
    let mut engines = with_state(3);
    let commands = engines.commands(1);
    for host in 1..=3 {
        assert_eq!((engines.saves(host), count(&engines, host, WHOLE)), (0, 0));
        assert!(engines.disks[&host].used() < STATE / 4, "{}", engines.disks[&host].used());
    }
    engines.stop_all();
    (1..=3).for_each(|host| engines.start(host));
    assert!(engines.commands(2) == commands);
    assert_eq!(engines.controls[&2].restore.passed(), 0);
}

#[test]
fn the_limit_for_a_stub_is_not_lowered() {
    let mut engines = Engines::founded_with(3, 1, |options| {
        options.snapshots_on_demand = true;
        options.snapshot_bytes = 4 << 20;
    });
    overwrite(&mut engines, (4 << 20) - 2 * ROW_BYTES);
    assert_eq!([1, 2, 3].map(|host| count(&engines, host, STUB)), [0; 3]);
    overwrite(&mut engines, 2 * ROW_BYTES);
    engines.run(TICK);
    assert_eq!([1, 2, 3].map(|host| count(&engines, host, STUB)), [1; 3]);
}

/// Has `persist`, and the default of `persisted`.
struct Forgetful(Box<Probe>);

impl StateMachine for Forgetful {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        self.0.apply(command, at)
    }
    fn read(&self, query: &[u8]) -> Vec<u8> {
        self.0.read(query)
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        self.0.save(out)
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0.restore(from)
    }
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        self.0.persist(mark)
    }
}

#[test]
fn a_state_machine_that_is_not_durable_gets_whole_snapshots() {
    let machines: [fn() -> Box<dyn StateMachine>; 2] =
        [|| Probe::boxed(&Arc::default()), || Box::new(Forgetful(Probe::boxed(&Arc::default())))];
    for machine in machines {
        let mut engines = Engines::founded_with(1, 1, on_demand);
        engines.stop(1);
        open(&mut engines, 1, machine()).unwrap();
        engines.write(1, "first");
        overwrite(&mut engines, 4 * SNAPSHOT_BYTES);
        assert!(count(&engines, 1, WHOLE) >= 3 && count(&engines, 1, STUB) == 0);
        engines.stop(1);
        open(&mut engines, 1, machine()).unwrap();
        assert!(engines.commands(1).starts_with("first"));
    }
}

#[test]
fn a_whole_snapshot_stays_until_the_log_has_grown_by_its_size() {
    let mut engines = with_state(1);
    let stubs = count(&engines, 1, STUB);
    let calls = [(); 3].map(|()| engines.ask(1, Ask::Snapshot));
    calls.into_iter().for_each(|call| drop(engines.wait(call).unwrap()));
    overwrite(&mut engines, STATE - SNAPSHOT_BYTES);
    assert_eq!((engines.saves(1), count(&engines, 1, STUB)), (1, stubs));
    overwrite(&mut engines, 2 * SNAPSHOT_BYTES);
    assert!(engines.saves(1) == 1 && count(&engines, 1, STUB) > stubs);
}

#[test]
fn a_snapshot_call_that_has_timed_out_succeeds_when_it_is_repeated() {
    let mut engines = with_state(1);
    engines.set_save_time(1, CALL_TIMEOUT * 5 / 4);
    snapshot(&mut engines, 1).unwrap_err();
    engines.run(CALL_TIMEOUT);
    snapshot(&mut engines, 1).unwrap();
    assert_eq!(engines.saves(1), 1);
}

#[test]
fn a_follower_that_misses_almost_snapshot_bytes_needs_no_snapshot() {
    let mut engines = with_state(3);
    for _ in 0..5 {
        engines.stop(3);
        overwrite(&mut engines, SNAPSHOT_BYTES - 2 * ROW_BYTES);
        engines.start(3);
        await_state(&mut engines, 3);
    }
    assert_eq!(engines.saves(1), 0);
}

#[test]
fn a_backup_does_not_shorten_the_log_for_an_absent_follower() {
    let mut engines = with_state(3);
    let stubs = count(&engines, 1, STUB);
    while count(&engines, 1, STUB) == stubs {
        overwrite(&mut engines, ROW_BYTES);
    }
    overwrite(&mut engines, SNAPSHOT_BYTES - 2 * ROW_BYTES);
    engines.stop(3);
    overwrite(&mut engines, SNAPSHOT_BYTES / 4);
    snapshot(&mut engines, 1).unwrap();
    engines.start(3);
    await_state(&mut engines, 3);
    assert_eq!(count(&engines, 1, "sent"), 0);
}

/// The guide's steps for a changed `apply` without a version.
#[test]
fn after_two_snapshot_calls_a_new_member_replays_no_command() {
    let mut engines = Engines::founded_with(1, 1, on_demand);
    engines.write(1, "old");
    for _ in 0..2 {
        let call = engines.ask(1, Ask::Verify);
        engines.wait(call).unwrap();
        snapshot(&mut engines, 1).unwrap();
    }
    engines.stop(1);
    (1..=2).for_each(|host| engines.start(host));
    engines.add_member(1, 2);
    await_state(&mut engines, 2);
    assert_eq!(engines.controls[&2].apply.passed(), 0);
}

#[test]
fn a_new_member_gets_one_whole_snapshot_although_stubs_are_due_all_the_time() {
    let mut engines = with_state(1);
    engines.stop(1);
    engines.options.snapshot_entries = 3;
    engines.start(1);
    engines.controls[&1].freezes.store(true, Ordering::Relaxed);
    engines.set_save_time(1, 2 * ELECTION_TIMEOUT);
    engines.start(2);
    engines.add_member(1, 2);
    for _ in 0..100 {
        engines.write(1, "forget:");
        engines.run(TICK / 2);
    }
    await_state(&mut engines, 2);
    assert_eq!((engines.saves(1), count(&engines, 1, "sent")), (1, 1));
    assert!(count(&engines, 2, STUB) > 0 && engines.saves(2) == 0);
}

#[test]
fn a_stub_replaces_the_snapshot_of_a_backup_in_a_resting_group() {
    for opens in [true, false] {
        let mut engines = with_state(3);
        let slot = BackupSlot::default();
        let call = engines.ask(2, Ask::SnapshotFor(slot.clone()));
        engines.wait(call).unwrap();
        engines.run(20 * ELECTION_TIMEOUT);
        assert!(engines.disks[&2].used() > STATE);
        if opens {
            let call = engines.ask(2, Ask::OpenSnapshot(slot.clone()));
            engines.wait(call).unwrap();
            engines.run(TICK);
            slot.write(&mut io::sink()).unwrap();
        }
        drop(slot);
        engines.run(2 * TICK);
        assert!(engines.disks[&2].used() < STATE / 4);
        assert_eq!(engines.sides[&2].engine.ticked_groups(), 0);
    }
}

/// Adds a member that applies five times as fast as the commands arrive. During its restore, the
/// log grows by `backlog`. Returns when it has caught up.
fn join_under_load(backlog: u64) -> Engines {
    const WRITE_TIME: Duration = Duration::from_millis(50);
    let mut engines = with_state(1);
    engines.start(2);
    let writes = (backlog / ROW_BYTES) as u32;
    engines.set_restore_time(2, WRITE_TIME * writes);
    engines.add_member(1, 2);
    engines.run_until(|engines| engines.controls[&2].restore.passed() == 1);
    engines.set_apply_time(2, WRITE_TIME / 5);
    for _ in 0..writes * 3 / 2 {
        engines.propose(1, &row());
        engines.run(WRITE_TIME);
    }
    assert!(engines.status(2).is_ready);
    assert_eq!(count(&engines, 2, "received"), 1);
    engines
}

#[test]
fn a_new_member_accepts_a_backlog_of_its_snapshots_size_after_its_stub() {
    let engines = join_under_load(STATE / 2);
    assert!(!engines.warnings(2).contains("too slow"), "{}", engines.warnings(2));
}

#[test]
fn the_leader_keeps_the_entries_of_a_new_member_that_pauses_for_its_backlog() {
    let mut engines = join_under_load(2 * STATE);
    assert!(engines.warnings(2).contains("too slow"));
    overwrite(&mut engines, 4 * SNAPSHOT_BYTES);
    assert!(engines.disks[&1].used() < STATE / 2, "{}", engines.disks[&1].used());
}

#[test]
fn the_log_stays_bounded_for_a_new_member_that_never_catches_up() {
    for is_dead in [true, false] {
        let mut engines = with_state(1);
        engines.start(2);
        engines.add_member(1, 2);
        engines.set_restore_time(2, 2 * ELECTION_TIMEOUT);
        engines.run_until(|engines| engines.controls[&2].restore.passed() == 1);
        engines.set_apply_time(2, 1000 * ELECTION_TIMEOUT);
        if is_dead {
            engines.stop(2);
        }
        for _ in 0..6 * STATE / SNAPSHOT_BYTES {
            overwrite(&mut engines, SNAPSHOT_BYTES);
            engines.run(TICK);
            assert!(engines.disks[&1].used() < 4 * STATE, "{}", engines.disks[&1].used());
        }
    }
}

#[test]
fn no_stub_replaces_the_snapshot_of_a_backup_until_it_is_opened_or_abandoned() {
    let mut engines = Engines::founded_with(1, 1, on_demand);
    for opens in [true, false] {
        engines.write(1, "a");
        let slot = BackupSlot::default();
        let call = engines.ask(1, Ask::SnapshotFor(slot.clone()));
        engines.wait(call).unwrap();
        let stubs = count(&engines, 1, STUB);
        overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
        assert_eq!(count(&engines, 1, STUB), stubs);
        if opens {
            let call = engines.ask(1, Ask::OpenSnapshot(slot.clone()));
            engines.wait(call).unwrap();
            engines.write(1, "b");
            assert_eq!(count(&engines, 1, STUB), stubs + 1);
            let mut backup = Vec::new();
            slot.write(&mut backup).unwrap();
            assert_eq!(check_backup(&mut &backup[..]).unwrap().index, 1);
        } else {
            drop(slot);
            engines.write(1, "b");
            assert_eq!(count(&engines, 1, STUB), stubs + 1);
        }
    }
}

#[test]
fn a_lost_or_old_database_stops_its_member_until_the_disk_is_replaced() {
    let mut engines = Engines::founded_with(3, 1, on_demand);
    engines.write(1, "first");
    overwrite(&mut engines, 2 * SNAPSHOT_BYTES);
    let old = engines.controls[&3].copy();
    overwrite(&mut engines, 2 * SNAPSHOT_BYTES);
    for (database, has_option) in
        [(old, true), (Controls::durable(), true), (Arc::default(), false)]
    {
        engines.stop(3);
        engines.options.snapshots_on_demand = has_option;
        let error = open(&mut engines, 3, Probe::boxed(&database)).unwrap_err();
        let words = ["snapshots_on_demand", "\"A lost database\" in the guide"];
        assert!(words.iter().all(|it| error.reason.contains(it)), "{error}");
        assert_eq!(database.apply.passed() + database.restore.passed(), 0);
    }
    // The attempts have changed nothing.
    engines.stop(3);
    engines.start(3);
    await_state(&mut engines, 3);

    engines.stop(3);
    engines.disks.insert(3, raftcore_log::SimDisk::new(33));
    engines.controls.remove(&3);
    engines.options.first_start = raftcore_host::FirstStart::Join;
    engines.start(3);
    engines.run(3 * ELECTION_TIMEOUT);
    engines.add_member(1, 3);
    await_state(&mut engines, 3);
}

#[test]
fn a_lost_database_is_rebuilt_while_the_stored_snapshot_is_whole() {
    let mut engines = with_state(1);
    snapshot(&mut engines, 1).unwrap();
    engines.write(1, "last");
    let commands = engines.commands(1);
    engines.stop(1);
    engines.controls.remove(&1);
    engines.start(1);
    assert!(engines.commands(1) == commands);
}

#[test]
fn a_host_without_the_option_replaces_its_stub_before_it_sends_a_snapshot() {
    for is_damaged in [false, true] {
        let mut engines = with_state(1);
        engines.stop(1);
        let disk = &engines.disks[&1];
        let names = disk.list().unwrap();
        let stubs = names.iter().filter(|name| name.ends_with(".snapshot") && is_damaged);
        stubs.for_each(|name| disk.flip_bit(name, 100, 0));
        engines.options.snapshots_on_demand = false;
        engines.options.snapshot_bytes = STATE;
        (1..=2).for_each(|host| engines.start(host));
        engines.add_member(1, 2);
        await_state(&mut engines, 2);
        assert_eq!((engines.saves(1), count(&engines, 1, "sent")), (1, 1));
    }
}

#[test]
fn old_releases_refuse_the_mark_until_a_whole_snapshot_is_stored_without_the_option() {
    let mut engines = with_state(3);
    let close = |engines: &mut Engines| {
        let call = engines.ask(2, Ask::CloseGroup { deletes: false });
        engines.wait(call).unwrap();
        engines.stop(2);
    };
    snapshot(&mut engines, 2).unwrap();
    close(&mut engines);
    assert!(has_stub_flag(&engines, 2), "the option is on");
    engines.start(2);
    overwrite(&mut engines, STATE + 2 * SNAPSHOT_BYTES);
    close(&mut engines);

    engines.options.snapshots_on_demand = false;
    engines.start(2);
    close(&mut engines);
    assert!(has_stub_flag(&engines, 2), "the stub is still stored");
    engines.start(2);
    snapshot(&mut engines, 2).unwrap();
    close(&mut engines);
    assert!(!has_stub_flag(&engines, 2));
}

#[test]
fn a_skipped_command_stays_skipped_across_stubs_and_on_a_new_member() {
    let mut engines = Engines::founded_with(1, 1, on_demand);
    engines.write(1, "before");
    overwrite(&mut engines, 2 * SNAPSHOT_BYTES);
    engines.write(1, "not persisted");
    engines.propose(1, "fail");
    engines.run_until(|engines| engines.status(1).failed_command.is_some());
    let failed = engines.status(1).failed_command.unwrap();
    let skip = engines.ask(1, Ask::SkipCommand(failed));
    engines.wait(skip).unwrap();
    engines.stop(1);
    engines.start(1);
    engines.write(1, "after");
    overwrite(&mut engines, 3 * SNAPSHOT_BYTES);
    engines.start(2);
    engines.add_member(1, 2);
    await_state(&mut engines, 2);
    assert!(engines.commands(2).starts_with("before not persisted after set:"));
    assert_eq!(engines.status(2).skipped_commands, [failed]);
}
