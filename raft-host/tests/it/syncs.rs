//! Syncs that run in the background: what waits for them, and what does not. In these tests, a
//! sync that blocks the engine takes no virtual time.

use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Reader, Request};
use raftcore_host::{ErrorKind, Options};

use crate::engines::{Call, Engines, TICK};
use crate::health::fill_disks;
use crate::pair::{ELECTION_TIMEOUT, Outside};

pub(crate) const SYNC: Duration = Duration::from_millis(10);

pub(crate) fn outside(engines: &mut Engines, host: u64) -> &mut Outside {
    &mut engines.sides.get_mut(&host).unwrap().outside
}

/// Starts hosts with two groups, both led by host 1. The hosts in `slow` have slow disks.
pub(crate) fn with_slow_disks(hosts: u64, slow: &[u64], change: fn(&mut Options)) -> Engines {
    let mut engines = Engines::founded_with(hosts, 2, change);
    engines.write(1, "a");
    engines.run(2 * ELECTION_TIMEOUT);
    slow.iter().for_each(|host| outside(&mut engines, *host).sync_time = Some(SYNC));
    engines
}

/// Writes to group 1 so often that a slow follower always has unsynced entries, until the condition
/// holds. Returns how long that took.
#[track_caller]
pub(crate) fn write_until(engines: &mut Engines, is_so: impl Fn(&Engines) -> bool) -> Duration {
    let start = engines.now;
    while !is_so(engines) {
        assert!(engines.now < start + 3 * ELECTION_TIMEOUT, "timed out in virtual time");
        engines.propose(1, "forget:");
        engines.run(SYNC * 3 / 10);
    }
    engines.now - start
}

pub(crate) fn time_to_succeed(engines: &mut Engines, call: Call) -> Duration {
    let took = engines.run_until(|engines| engines.answer(call).is_some());
    engines.wait(call).unwrap();
    took
}

/// Makes a member wait for its own syncs, because a mark is always due.
const fn always_persist(options: &mut Options) {
    options.persist_interval = Some(Duration::ZERO);
}

pub(crate) fn local_read() -> Ask {
    Ask::Read { reader: Reader::Query(Vec::new()), min_index: Some(0) }
}

#[test]
fn reads_do_not_wait_for_a_sync_but_a_write_does() {
    let mut engines = with_slow_disks(3, &[1, 2, 3], |_| {});
    let write = engines.propose(2, "b");
    for host in [1, 2] {
        for (group, state) in [(1, "a"), (2, "")] {
            let linearizable = engines.ask_in(group, host, Ask::read(Vec::new()));
            let local = engines.ask_in(group, host, local_read());
            assert_eq!(engines.answer(linearizable), Some(&Ok(state.into())));
            assert_eq!(engines.answer(local), Some(&Ok(state.into())));
        }
    }
    assert_eq!(time_to_succeed(&mut engines, write), SYNC);
}

#[test]
fn the_loser_of_a_compare_and_set_soon_reads_the_winners_value() {
    for (host, slow) in [(1, &[1, 2, 3][..]), (2, &[1, 2, 3]), (1, &[2, 3])] {
        let mut engines = with_slow_disks(3, slow, |_| {});
        let mut current_reads = 0;
        for number in 0..28 {
            // The loser reads during the winner's sync, and its own command takes the next one.
            let value = format!("<{number}>");
            let winner = engines.propose(1, &value);
            let read = engines.ask(host, Ask::read(Vec::new()));
            current_reads += u32::from(engines.wait(read).unwrap().ends_with(value.as_bytes()));
            engines.wait(winner).unwrap();
            engines.write(host, "forget:");
        }
        assert!((2..=4).contains(&current_reads), "{current_reads} on host {host}");
    }
}

#[test]
fn a_read_waits_at_most_a_tick_for_entries_that_are_not_committed() {
    let mut engines = with_slow_disks(3, &[], |_| {});
    for host in [2, 3] {
        outside(&mut engines, host).sync_time = Some(TICK * 9 / 10);
    }
    // All but the first of these entries need the followers' second sync.
    (0..14).for_each(|_| _ = engines.propose(1, "b"));
    let read = engines.ask(1, Ask::read(Vec::new()));
    assert_eq!(engines.answer(read), None);
    assert!(time_to_succeed(&mut engines, read) <= TICK);
    let next = engines.ask(1, Ask::read(Vec::new()));
    assert_eq!(time_to_succeed(&mut engines, next), Duration::ZERO);
}

#[test]
fn a_member_applies_what_the_others_have_synced() {
    for (slow, fast) in [(1, 2), (2, 1)] {
        let mut engines = with_slow_disks(3, &[slow], |_| {});
        for (host, command) in [(fast, "b"), (slow, "c"), (slow, "d")] {
            let write = engines.propose(host, command);
            assert_eq!(time_to_succeed(&mut engines, write), Duration::ZERO);
        }
        let read = engines.ask(slow, Ask::read(Vec::new()));
        assert_eq!(engines.answer(read), Some(&Ok(b"a b c d".into())));
    }
}

#[test]
fn a_command_does_not_wait_for_the_leaders_sync_of_another_group() {
    let mut engines = with_slow_disks(3, &[1], |_| {});
    engines.ask_in(2, 1, Ask::Propose(CommandKind::Plain, b"x".into()));
    let write = engines.propose(1, "b");
    assert_eq!(time_to_succeed(&mut engines, write), Duration::ZERO);
}

#[test]
fn a_follower_applies_an_entry_that_is_committed_before_its_sync_begins() {
    let mut engines = with_slow_disks(3, &[2], |_| {});
    engines.hold(1, 2, true);
    let write = engines.propose(2, "b");
    engines.hold(1, 2, false);
    assert_eq!(time_to_succeed(&mut engines, write), Duration::ZERO);
}

#[test]
fn a_leader_with_a_fifth_of_the_others_bandwidth_keeps_its_syncs_short() {
    const BYTES_PER_MICROSECOND: [(u64, usize); 3] = [(1, 20), (2, 100), (3, 100)];
    // A new log file would need a sync that blocks, which takes no time here.
    let mut engines = with_slow_disks(3, &[1, 2, 3], |it| it.log.segment_bytes = 16 << 20);
    let command = format!("forget:{}", "x".repeat(16_000));
    let mut writes = engines.propose_many(1, &command, 16);
    // By host: the start of its last sync, and the bytes that each follower had got by then.
    let mut sealed = [(Duration::ZERO, engines.bytes_sent / 2); 3];
    let (term, end) = (engines.status(1).term, engines.now + 4 * TICK);
    while engines.now < end {
        for ((host, speed), last) in BYTES_PER_MICROSECOND.into_iter().zip(&mut sealed) {
            let bytes = engines.bytes_sent / 2;
            let sync = outside(&mut engines, host).sync.as_mut();
            let Some((_, began, time)) = sync.filter(|it| it.1 > last.0) else { continue };
            *time = Duration::from_micros(1000 + ((bytes - last.1) / speed) as u64);
            *last = (*began, bytes);
            assert!(*time < TICK, "a sync of host {host} takes {time:?}");
        }
        engines.run(Duration::from_micros(500));
        writes.retain(|write| engines.answer(*write).is_none_or(Result::is_err));
        if writes.is_empty() {
            writes = engines.propose_many(1, &command, 16);
        }
    }
    assert_eq!(engines.status(1).term, term);
    assert!(engines.status(1).commands > 300, "{} commands", engines.status(1).commands);
}

#[test]
fn an_entry_that_arrives_during_a_sync_is_acknowledged_after_the_next() {
    let mut engines = with_slow_disks(3, &[2, 3], |_| {});
    let writes = ["b", "c"].map(|command| engines.propose(1, command));
    assert_eq!(writes.map(|write| time_to_succeed(&mut engines, write)), [SYNC, SYNC]);
}

#[test]
fn commands_that_arrive_during_a_sync_share_the_next_entry() {
    let mut engines = with_slow_disks(3, &[1, 2, 3], |_| {});
    let before = engines.status(1).applied;
    let writes = [1, 2, 3, 1].map(|host| engines.propose(host, "b"));
    assert_eq!(time_to_succeed(&mut engines, writes[3]), 2 * SYNC);
    assert_eq!(engines.status(1).applied, before + 2);
}

#[test]
fn held_commands_are_proposed_when_a_blocking_sync_takes_over() {
    let mut engines = with_slow_disks(1, &[1], |_| {});
    engines.propose(1, "x");
    let held = engines.propose(1, "b");
    engines.ask_in(2, 1, Ask::Snapshot);
    assert!(time_to_succeed(&mut engines, held) <= SYNC);
}

#[test]
fn a_quiet_groups_snapshot_does_not_wait_for_a_busy_group() {
    let mut engines = with_slow_disks(3, &[2], |_| {});
    engines.ask_in(2, 1, Ask::Propose(CommandKind::Plain, vec![b'x'; 70_000]));
    engines.run(TICK);
    let first = engines.ask_in(2, 2, Ask::Snapshot);
    engines.wait(first).unwrap();
    // The second call checks the large file, in a job that ends while group 1 is busy.
    engines.hang(2, true);
    let second = engines.ask_in(2, 2, Ask::Snapshot);
    engines.propose(1, "b");
    engines.hang(2, false);
    assert!(write_until(&mut engines, |it| it.answer(second).is_some()) <= SYNC);
    engines.wait(second).unwrap();
}

#[test]
fn a_received_snapshot_is_restored_under_steady_writes() {
    let mut engines = with_slow_disks(3, &[], |options| options.snapshot_entries = 500);
    // The state machine is still busy when the snapshot has been synced.
    engines.set_apply_time(3, ELECTION_TIMEOUT / 2);
    engines.write(1, "b");
    let is_free = engines.now + ELECTION_TIMEOUT / 2;
    engines.set_apply_time(3, Duration::ZERO);
    engines.part([1, 3]);
    (0..1010).for_each(|_| engines.write(1, "forget:"));
    engines.parted.clear();
    outside(&mut engines, 3).sync_time = Some(SYNC);
    write_until(&mut engines, |it| it.controls[&3].restore.passed() > 0);
    assert!(engines.now <= is_free + SYNC, "restored {:?} late", engines.now - is_free);
}

#[test]
fn a_followers_syncs_do_not_count_as_time_to_apply() {
    // The window shrinks if entries wait for a tenth of the timeout, which is half a sync.
    let short_timeout: fn(&mut Options) = |options| options.timeout = 5 * SYNC;
    let with_marks: fn(&mut Options) = |options| {
        options.timeout = 5 * SYNC;
        always_persist(options);
    };
    for change in [short_timeout, with_marks] {
        let mut engines = with_slow_disks(3, &[2], change);
        let burst = engines.propose_many(2, "forget:", 5000);
        let took = write_until(&mut engines, |it| it.answer(burst[4999]).is_some());
        assert!(took <= 12 * SYNC, "{took:?}");
    }
}

#[test]
fn a_sync_is_timed_once_and_by_the_thread_that_runs_it() {
    let mut engines = with_slow_disks(1, &[1], |_| {});
    let before = outside(&mut engines, 1).metrics.sync_times.clone();
    let write = engines.propose(1, "b");
    let (job, ..) = outside(&mut engines, 1).sync.take().unwrap();
    let mut readings = [Duration::ZERO, SYNC].into_iter();
    let done = job.run(|| readings.next().unwrap());
    // The result is so late that the engine takes over. It must not end the next sync either.
    engines.wait(write).unwrap();
    let next = engines.propose(1, "c");
    engines.sides.get_mut(&1).unwrap().engine.on_done(done);
    engines.ask(1, local_read());
    assert_eq!(time_to_succeed(&mut engines, next), SYNC);
    engines.run(TICK);
    let after = &outside(&mut engines, 1).metrics.sync_times;
    assert_eq!((after.count() - before.count(), after.sum() - before.sum()), (2, 2 * SYNC));
}

#[test]
fn the_engine_waits_for_a_sync_that_has_run_for_three_ticks() {
    let mut engines = with_slow_disks(1, &[], |_| {});
    outside(&mut engines, 1).sync_time = Some(100 * ELECTION_TIMEOUT);
    engines.run(TICK / 3);
    let write = engines.propose(1, "b");
    assert_eq!(time_to_succeed(&mut engines, write), 3 * TICK);
}

#[test]
fn a_failed_background_sync_stops_the_host() {
    let mut engines = with_slow_disks(1, &[1], |_| {});
    let [written, held] = ["b", "c"].map(|command| engines.propose(1, command));
    let disk = engines.disks[&1].clone();
    let failing = disk.operations() + 1;
    disk.fail_sync_at(failing, std::io::ErrorKind::Other);
    assert_eq!(engines.wait(written).unwrap_err().kind, ErrorKind::OutcomeUnknown);
    assert_eq!(engines.wait(held).unwrap_err().kind, ErrorKind::CannotContinue);
    assert!(engines.sides[&1].engine.stopped().is_some());
    assert_eq!(disk.operations(), failing, "a failed sync must not be repeated");
}

#[test]
fn a_leader_whose_slow_disk_is_full_hands_over() {
    let mut engines = with_slow_disks(3, &[1, 2, 3], |_| {});
    fill_disks(&mut engines, &[1]);
    let write = engines.propose(2, "b");
    assert!(time_to_succeed(&mut engines, write) <= 3 * ELECTION_TIMEOUT);
    assert!(engines.run_until(|it| matches!(it.status(2).leader, Some(2 | 3))) <= TICK);
}

#[test]
fn closing_the_host_completes_the_commands_that_wait_for_a_sync() {
    let mut engines = with_slow_disks(1, &[1], |_| {});
    let writes = ["b", "c"].map(|command| engines.propose(1, command));
    let close = engines.ask(1, Ask::CloseHost);
    engines.wait(close).unwrap();
    assert!(writes.iter().all(|write| matches!(engines.answer(*write), Some(Ok(_)))));
    assert_eq!(engines.controls[&1].stored().unwrap(), "a b c");
}

#[test]
fn closing_a_group_completes_the_command_that_is_being_synced() {
    let mut engines = with_slow_disks(1, &[1], |_| {});
    let write = engines.propose(1, "b");
    let close = engines.ask(1, Ask::CloseGroup { deletes: false });
    engines.wait(close).unwrap();
    engines.wait(write).unwrap();
}

#[test]
fn closing_a_group_fails_if_the_running_sync_does() {
    let mut engines = with_slow_disks(1, &[1], |_| {});
    engines.propose(1, "b");
    let disk = &engines.disks[&1];
    disk.fail_sync_at(disk.operations() + 1, std::io::ErrorKind::Other);
    let close = engines.ask(1, Ask::CloseGroup { deletes: false });
    assert_eq!(engines.wait(close).unwrap_err().kind, ErrorKind::CannotContinue);
}

#[test]
fn reads_do_not_multiply_the_entries_for_a_follower_that_returns() {
    const BYTES: usize = 10_000;
    let mut engines = with_slow_disks(3, &[3], |_| {});
    engines.part([1, 3]);
    engines.write(1, &"x".repeat(BYTES));
    let before = engines.bytes_sent;
    engines.parted.clear();
    engines.run_until(|it| it.bytes_sent > before + BYTES);
    (0..10).for_each(|_| drop(engines.commands(1)));
    assert!(engines.bytes_sent < before + 3 * BYTES, "{} bytes", engines.bytes_sent - before);
}

#[test]
fn followers_with_little_space_take_a_large_entry_beside_a_busy_group() {
    for (free, bytes) in [(600_000, 450_000), (1_200_000, 900_000)] {
        let mut engines = with_slow_disks(3, &[2, 3], |_| {});
        // A host measures its disk again only if space is tight, or has just been.
        for free in [600_000, free] {
            for disk in [&engines.disks[&2], &engines.disks[&3]] {
                disk.set_capacity(Some(disk.used() + free));
            }
            engines.run(3 * TICK);
        }
        engines.propose(1, "b");
        let large = engines.ask_in(2, 1, Ask::Propose(CommandKind::Plain, vec![b'x'; bytes]));
        assert!(write_until(&mut engines, |it| it.answer(large).is_some()) <= 3 * SYNC);
        engines.wait(large).unwrap();
    }
}

#[test]
fn syncs_block_on_a_disk_that_is_tight_or_usually_takes_a_tick() {
    let mut engines = with_slow_disks(2, &[2], |_| {});
    let disk = &engines.disks[&2];
    disk.set_capacity(Some(disk.used() + 600_000));
    engines.run(3 * TICK);
    outside(&mut engines, 1).sync_time = Some(TICK);
    for time in [TICK, TICK, Duration::ZERO] {
        let write = engines.propose(1, "b");
        assert_eq!(time_to_succeed(&mut engines, write), time);
    }
}

#[test]
fn the_sync_after_one_of_three_ticks_blocks() {
    let mut engines = with_slow_disks(1, &[], |_| {});
    outside(&mut engines, 1).sync_time = Some(3 * TICK);
    for time in [3 * TICK, Duration::ZERO] {
        let write = engines.propose(1, "b");
        assert_eq!(time_to_succeed(&mut engines, write), time);
    }
}

#[test]
fn a_state_machine_is_not_late_for_entries_that_wait_for_a_sync() {
    let mut engines = with_slow_disks(3, &[], always_persist);
    outside(&mut engines, 2).sync_time = Some(TICK * 9 / 10);
    let mut timeouts = 0;
    for _ in 0..10 {
        let write = engines.propose_within(TICK / 2, 2, "b", 1)[0];
        write_until(&mut engines, |it| it.answer(write).is_some());
        if let Err(error) = engines.wait(write) {
            assert!(!error.reason.contains("state machine"), "{error}");
            timeouts += 1;
        }
    }
    assert!(timeouts > 0);
}

#[test]
fn a_followers_callers_do_not_keep_taking_turns() {
    let mut engines = with_slow_disks(3, &[1, 2, 3], |_| {});
    let first = engines.propose_many(2, "b", 2);
    let second = engines.propose(2, "c");
    // The first callers write again during the sync of the second. That sync is a little longer
    // here, so its entry is committed by then.
    outside(&mut engines, 2).sync_time = Some(SYNC * 11 / 10);
    engines.wait(first[1]).unwrap();
    let again = engines.propose_many(2, "d", 2);
    let (call, what) = (u64::MAX, Ask::Propose(CommandKind::Plain, b"e".into()));
    let request = Request { group: 1, call, deadline: 2 * engines.now, what };
    outside(&mut engines, 2).follow_ups.insert(second.1, request);
    engines.wait(again[1]).unwrap();
    assert_eq!(time_to_succeed(&mut engines, (2, call)), Duration::ZERO);
}

#[test]
fn a_follower_forwards_other_commands_during_its_sync() {
    let mut engines = with_slow_disks(3, &[2], |_| {});
    ["b", "c"].into_iter().for_each(|command| _ = engines.propose(2, command));
    assert_eq!(engines.commands(1), "a b c");

    // A lone caller has nobody to wait for, also beside another group's sync.
    engines.run(TICK);
    let write = engines.propose(2, "d");
    engines.ask_in(2, 1, Ask::Propose(CommandKind::Plain, b"x".into()));
    engines.wait(write).unwrap();
    engines.propose(2, "e");
    assert_eq!(engines.commands(1), "a b c d e");
}
