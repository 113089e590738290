//! A member may apply entries that it has not synced. What it persists, and the membership that it
//! reports, must still never be ahead of its durable log.

use std::time::Duration;

use raftcore_host::Event;
use raftcore_host::engine::{Ask, CommandKind, Reader};

use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::probe::{Controls, Probe};
use crate::syncs::{SYNC, local_read, outside, time_to_succeed, with_slow_disks, write_until};

fn read_after_persist() -> Ask {
    Ask::Read { reader: Reader::AfterPersist(Box::new(|| {})), min_index: Some(0) }
}

/// Each way to make a mark due on a host.
const REQUESTS: [fn(&mut Engines, u64); 5] = [
    |engines, host| _ = engines.propose(host, "persist"),
    |engines, host| _ = engines.ask(host, Ask::Snapshot),
    |engines, host| _ = engines.ask(host, Ask::Verify),
    |engines, host| _ = engines.ask(host, read_after_persist()),
    |engines, host| _ = engines.ask(host, Ask::CloseGroup { deletes: false }),
];

#[test]
fn a_member_restarts_after_a_power_cut_while_a_mark_is_due() {
    for (request, slow) in REQUESTS.into_iter().flat_map(|it| [(it, 1), (it, 2)]) {
        let mut engines = with_slow_disks(3, &[slow], |_| {});
        engines.write(slow, "b");
        request(&mut engines, slow);
        engines.run(SYNC / 2);
        engines.stop(slow);
        engines.start(slow);
        assert!(engines.commands(slow).starts_with("a b"));
    }
}

#[test]
fn a_mark_waits_for_the_sync_while_reads_and_other_groups_go_on() {
    for request in &REQUESTS[..4] {
        let mut engines = with_slow_disks(3, &[2], |_| {});
        let persists = engines.controls[&2].persist.passed();
        engines.write(2, "b");
        request(&mut engines, 2);
        let calls = [
            engines.ask(2, local_read()),
            engines.ask_in(2, 2, Ask::Propose(CommandKind::Plain, b"x".into())),
        ];
        assert!(calls.iter().all(|call| matches!(engines.answer(*call), Some(Ok(_)))));
        // A sync that blocks would take no time here.
        let took = engines.run_until(|it| it.controls[&2].persist.passed() > persists);
        assert!((SYNC..=2 * SYNC).contains(&took), "{took:?}");
    }
}

#[test]
fn a_member_that_is_always_ahead_of_its_log_stops_applying_for_a_mark() {
    for request in &REQUESTS[..4] {
        let mut engines = with_slow_disks(3, &[2], |_| {});
        let (persists, start) = (engines.controls[&2].persist.passed(), engines.now);
        write_until(&mut engines, |it| it.now > start + 3 * SYNC);
        request(&mut engines, 2);
        let took = write_until(&mut engines, |it| it.controls[&2].persist.passed() > persists);
        assert!(took <= 3 * SYNC, "{took:?}");
    }
}

#[test]
fn a_persist_that_falls_due_during_a_sync_delays_no_call_before_its_end() {
    let mut engines = with_slow_disks(3, &[], |options| options.persist_interval = Some(TICK));
    outside(&mut engines, 2).sync_time = Some(2 * TICK);
    engines.write(2, "b");
    engines.run(TICK * 3 / 2);
    let write = engines.propose(2, "c");
    assert_eq!(time_to_succeed(&mut engines, write), Duration::ZERO);
    assert_eq!(engines.controls[&2].stored().unwrap(), "a");
    engines.run(3 * TICK);
    assert_eq!(engines.controls[&2].stored().unwrap(), "a b c");
}

#[test]
fn a_state_machine_is_not_late_while_a_mark_waits_for_a_sync() {
    let mut engines = with_slow_disks(3, &[], |_| {});
    outside(&mut engines, 2).sync_time = Some(TICK * 29 / 10);
    // The member takes the second command before it learns that the first asks for `persist`.
    engines.hang(2, true);
    engines.propose(1, "persist");
    engines.propose(1, "c");
    engines.hang(2, false);
    let write = engines.propose_within(TICK * 15 / 10, 2, "d", 1)[0];
    let error = engines.wait(write).unwrap_err();
    assert!(!error.reason.contains("state machine"), "{error}");
}

#[test]
fn old_membership_changes_are_replayed_while_syncs_fail() {
    let mut engines = Engines::founded_with(1, 2, |_| {});
    let write = engines.ask_in(2, 1, Ask::Propose(CommandKind::Plain, b"x".into()));
    engines.wait(write).unwrap();
    let close = engines.ask_in(2, 1, Ask::CloseGroup { deletes: false });
    engines.wait(close).unwrap();
    engines.fill_disk(1, true);
    engines.propose(1, &format!("forget:{}", "x".repeat(900_000)));
    engines.run(ELECTION_TIMEOUT);
    engines.ask_in(2, 1, Ask::open(Probe::boxed(&Controls::durable())));
    engines.run(3 * ELECTION_TIMEOUT);
    let read = engines.ask_in(2, 1, local_read());
    assert_eq!(engines.wait(read), Ok(b"x".into()));
}

#[test]
fn a_host_restarts_with_the_voters_that_it_has_reported() {
    let has_reported = |engines: &Engines| {
        let mut events = engines.sides[&1].outside.events.iter();
        events.any(|it| matches!(it, Event::Members { voters, .. } if voters == &[1, 2]))
    };
    let mut reports = 0;
    for operation in 1..=8 {
        let mut engines = Engines::founded(3);
        let disk = engines.disks[&1].clone();
        disk.fail_sync_at(disk.operations() + operation, std::io::ErrorKind::Other);
        engines.ask(1, Ask::Propose(CommandKind::RemoveMember, 3u64.to_le_bytes().into()));
        engines.run(3 * ELECTION_TIMEOUT);
        if has_reported(&engines) {
            reports += 1;
            let synced = disk.copy_of_synced();
            engines.stop_all();
            engines.disks.insert(1, synced);
            engines.start(1);
            engines.run(TICK);
            assert!(has_reported(&engines), "disk operation {operation} has failed");
        }
    }
    assert!((1..8).contains(&reports), "{reports}");
}
