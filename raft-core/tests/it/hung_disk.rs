//! Tests of a leader whose disk hangs. With asynchronous storage writes its heartbeats continue, so
//! it must detect the hang and give up leadership itself.

use raftcore::{Config, MessageKind, RoleKind};

use crate::support::{Group, Member};

const ELECTION_TIMEOUT: u32 = 10;

/// Returns the leader of a group with these members. The leader's storage threads hang, so one
/// proposed entry remains unwritten.
fn hung_leader(members: &[u64]) -> Member {
    let mut leader = Member::with(1, members, |config| config.async_storage_writes = true);
    leader.lead_all();
    leader.manual = true;
    leader.propose("unwritten").unwrap();
    leader.drain();
    leader
}

fn transferee(leader: &Member) -> Option<u64> {
    leader.status().transferring_to.map(|id| id.get())
}

#[test]
fn leader_with_a_hung_disk_transfers_leadership() {
    for check_quorum in [false, true] {
        let with_threads = |config: &mut Config| {
            config.async_storage_writes = true;
            config.check_quorum = check_quorum;
        };
        let mut group = Group::with(3, with_threads);
        group.elect(1);
        group[1].manual = true;
        group.propose(1, "a client waits for this");
        group.run(3 * ELECTION_TIMEOUT);
        let leader = group.leader().expect("a leader");
        assert_ne!(leader, 1);
        assert!(group.sent.iter().any(|message| message.body.kind() == MessageKind::TimeoutNow));
        group.propose(leader, "the next write");
        assert_eq!(group[leader].payloads(), ["a client waits for this", "the next write"]);
    }
}

#[test]
fn hung_leader_transfers_to_the_most_up_to_date_voter_or_steps_down() {
    let mut leader = hung_leader(&[1, 2, 3]);
    leader.acknowledge(3);
    leader.tick_times(ELECTION_TIMEOUT);
    assert_eq!(
        transferee(&leader),
        None,
        "no transfer is expected yet, because the write may have only just begun"
    );
    leader.tick_times(ELECTION_TIMEOUT);
    assert_eq!(transferee(&leader), Some(3));
    leader.tick_times(ELECTION_TIMEOUT);
    assert_eq!((leader.role(), leader.term()), (RoleKind::Follower, 1));
}

#[test]
fn leader_with_a_slow_but_working_disk_stays_leader() {
    let mut leader = hung_leader(&[1, 2, 3]);
    for _ in 0..5 {
        leader.propose("more").unwrap();
        leader.drain();
        leader.tick_times(ELECTION_TIMEOUT);
        leader.run_append();
        assert_eq!((leader.role(), transferee(&leader)), (RoleKind::Leader, None));
    }
}

#[test]
fn only_voter_with_a_hung_disk_stays_leader() {
    let mut leader = hung_leader(&[1]);
    leader.tick_times(5 * ELECTION_TIMEOUT);
    assert_eq!(leader.role(), RoleKind::Leader);
    leader.manual = false;
    leader.run_storage();
    leader.drain();
    assert_eq!(leader.payloads(), ["unwritten"]);
}
