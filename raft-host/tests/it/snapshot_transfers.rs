//! The transfer of a large snapshot over a link that fails or slows down, in virtual time.

use std::sync::atomic::Ordering;
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, add_member};

use crate::engines::{Engines, TICK};
use crate::pair::ELECTION_TIMEOUT;
use crate::uplink::Uplink;

const MIB: usize = 1 << 20;
const STATE: usize = 12 * MIB;

/// Hosts whose group 1 has `STATE` bytes, and no log from which a new member could catch up.
fn with_state(hosts: u64, groups: u64) -> Engines {
    let mut engines = Engines::founded_with(hosts, groups, |options| {
        options.snapshot_bytes_per_second = 2 * MIB as u64;
    });
    (0..STATE / MIB).for_each(|_| engines.write(1, &"x".repeat(MIB)));
    for _ in 0..2 {
        engines.write(1, "forget:");
        let snapshot = engines.ask(1, Ask::Snapshot);
        engines.wait(snapshot).unwrap();
    }
    engines.bytes_sent = 0;
    engines
}

/// Adds host 2, and cuts it off when it has received three quarters of the snapshot.
fn interrupt_join(engines: &mut Engines) {
    engines.start(2);
    engines.add_member(1, 2);
    engines.run_until(|engines| engines.bytes_sent > STATE * 3 / 4);
    engines.part([1, 2]);
}

#[track_caller]
fn assert_resumes(engines: &mut Engines) {
    engines.parted.clear();
    engines.run_until(|engines| engines.status(2).commands == engines.status(1).commands);
    assert!(engines.bytes_sent < STATE + 2 * MIB, "{} bytes were sent", engines.bytes_sent);
}

fn has_partial_snapshot(engines: &Engines) -> bool {
    engines.disks[&2].used() > STATE as u64 / 2
}

#[test]
fn a_join_under_writes_resumes_its_transfer_after_a_reset() {
    let mut engines = with_state(1, 1);
    engines.controls[&1].freezes.store(true, Ordering::Relaxed);
    engines.set_save_time(1, 2 * ELECTION_TIMEOUT);
    engines.start(2);
    engines.add_member(1, 2);
    while engines.bytes_sent < STATE * 3 / 4 {
        engines.write(1, "forget:");
        engines.run(TICK);
    }
    engines.cut([1, 2]);
    assert_resumes(&mut engines);
}

#[test]
fn the_status_and_the_metrics_show_a_transfer_only_while_it_runs() {
    let mut engines = with_state(1, 1);
    let shown = |engines: &Engines| {
        let member = &engines.status(1).members[1];
        (member.snapshot_sent_bytes as usize, member.snapshot_total_bytes as usize)
    };
    let metrics = |engines: &Engines| engines.sides[&1].outside.metrics.to_string();
    engines.start(2);
    engines.add_member(1, 2);
    engines.run_until(|engines| engines.bytes_sent > STATE / 2);
    let (sent, total) = shown(&engines);
    assert!((STATE / 4..STATE * 3 / 4).contains(&sent) && total / MIB == 12, "{sent} of {total}");
    for (name, bytes) in [("sent", sent), ("total", total)] {
        let line = format!("member_snapshot_{name}_bytes{{group=\"1\",host=\"2\"}} {bytes}\n");
        assert!(metrics(&engines).contains(&line), "{line} is not in\n{}", metrics(&engines));
    }

    engines.part([1, 2]);
    engines.run(TICK);
    assert_eq!(shown(&engines), (0, 0));
    assert_resumes(&mut engines);
    assert_eq!(shown(&engines), (0, 0));
    assert!(!metrics(&engines).contains("member_snapshot_total_bytes{"));
}

#[test]
fn a_large_transfer_resumes_after_a_long_outage() {
    let mut engines = with_state(1, 1);
    interrupt_join(&mut engines);
    engines.run(25 * ELECTION_TIMEOUT);
    assert_resumes(&mut engines);
}

#[test]
fn a_partial_snapshot_whose_sender_never_returns_is_deleted() {
    let mut engines = with_state(1, 1);
    interrupt_join(&mut engines);
    assert!(has_partial_snapshot(&engines));
    engines.run(31 * ELECTION_TIMEOUT);
    assert!(!has_partial_snapshot(&engines));
}

#[test]
fn a_partial_snapshot_gives_its_room_to_the_snapshot_of_another_group() {
    let mut engines = with_state(1, 2);
    engines.ask_in(2, 1, Ask::Propose(CommandKind::AddMember, add_member(2, "host-2:1")));
    interrupt_join(&mut engines);
    // Group 1 sends no more, and the disk has room for no snapshot beside the one that it began.
    engines.ask(1, Ask::CloseGroup { deletes: false });
    engines.parted.clear();
    let disk = &engines.disks[&2];
    disk.set_capacity(Some(disk.used() + STATE as u64 / 4));
    engines.run(5 * ELECTION_TIMEOUT);
    let snapshot = engines.ask_in(2, 2, Ask::Snapshot);
    let waited = engines.run_until(|engines| engines.answer(snapshot).is_some());
    engines.wait(snapshot).unwrap();
    assert!(waited > ELECTION_TIMEOUT && waited < 6 * ELECTION_TIMEOUT, "{waited:?}");
}

/// With larger chunks, the heartbeats would wait too long behind the one that meets the slow link.
#[test]
fn a_link_that_slows_down_during_a_transfer_causes_no_election() {
    for slow in [4 * MIB, 2 * MIB, MIB] {
        let mut engines = with_state(3, 1);
        let term = engines.status(1).term;
        engines.uplinks.insert(1, Uplink::new(100 * MIB as u64, Duration::from_millis(100)));
        engines.start(4);
        engines.add_member(1, 4);
        engines.run_until(|engines| engines.bytes_sent > STATE / 2);
        engines.uplinks.get_mut(&1).unwrap().bytes_per_second = slow as u64;
        engines.run_until(|engines| engines.status(4).commands == engines.status(1).commands);
        engines.run(ELECTION_TIMEOUT);
        assert_eq!(engines.status(2).term, term, "at {slow} bytes per second");
    }
}
