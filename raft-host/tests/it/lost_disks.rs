//! A host that lost its disk does not count towards the quorum, and `add_member` brings it back.

use std::time::Duration;

use raftcore_host::{ErrorKind, FirstStart};
use raftcore_log::SimDisk;

use crate::engines::{Engines, TICK};
use crate::operator::IN_VAIN;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::{Cluster, wait_for};

/// Returns a cluster whose group began with only host 1, and has grown to three members.
fn grown() -> Cluster {
    let mut cluster = Cluster::founded(&[1]);
    for host in [2, 3] {
        cluster.start_new(host);
        cluster.add(1, host);
    }
    [2, 3].into_iter().for_each(|host| cluster.wait_for_voters(host, &[1, 2, 3]));
    cluster
}

/// Adds `host` to the group again through a call on the host `at`. Then checks that these two hosts
/// form a majority without the host `third`.
fn cure(cluster: &mut Cluster, at: u64, host: u64, third: u64) {
    let old = cluster.member(at, host).unwrap().member;
    cluster.add(at, host);
    wait_for("one new member", || {
        let is_new = cluster.member(at, host).is_some_and(|it| it.member > old && !it.is_lost);
        is_new && cluster.group(at).status().members.len() == 3
    });
    cluster.stop(third);
    cluster.write(host, "b");
    assert_eq!(cluster.list(host), "a b");
}

#[test]
fn a_sole_initial_member_that_lost_its_disk_does_not_serve_a_duplicate_group() {
    let mut cluster = grown();
    cluster.wipe(1);
    // Host 1 waits only a limited time for existing members to contact it. Lengthen that wait with
    // a longer election timeout, so that the other members connect in time even on a busy machine.
    let mut options = cluster.options(1);
    options.election_timeout = Duration::from_secs(3);
    cluster.start_with(1, &options);
    cluster.assert_serves_nothing(1);
    let reason = cluster.wait_for_stop(1);
    assert!(reason.contains("add_member"), "{reason}");

    // Host 1 remembers that the group already exists, even when it restarts while all other members
    // are down.
    cluster.hosts.clear();
    cluster.start(1);
    cluster.assert_serves_nothing(1);
    [2, 3].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.list(2), "a");
    cure(&mut cluster, 2, 1, 3);
}

#[test]
fn sole_initial_member_wiped_and_restarted_in_join_mode_creates_no_second_group() {
    let mut cluster = grown();
    cluster.hosts.clear();
    cluster.wipe(1);
    cluster.change = |options| options.first_start = FirstStart::Join;
    cluster.start(1);
    cluster.assert_serves_nothing(1);
    [2, 3].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.list(2), "a");
    cure(&mut cluster, 2, 1, 3);
}

#[test]
fn an_added_member_that_lost_its_disk_is_shown_as_lost_until_it_is_added_again() {
    let mut cluster = grown();
    cluster.wipe(3);
    cluster.start(3);
    for at in [1, 2] {
        wait_for("the status to show host 3 as lost", || {
            cluster.member(at, 3).is_some_and(|it| it.is_lost)
        });
        let members = cluster.group(at).status().members;
        assert!(members.iter().all(|it| it.is_lost == (it.host == 3)), "{members:?}");
        assert_eq!(members[2].lag, None);
    }
    cluster.wait_for_event("host 3 runs on another folder");
    let error = cluster.group(1).with_timeout(IN_VAIN).wait_until_voter(3).unwrap_err();
    assert_eq!(error.kind, ErrorKind::OutcomeUnknown, "{error}");
    cure(&mut cluster, 1, 3, 2);
}

#[test]
fn a_leader_that_lost_its_disk_forms_no_majority_with_a_lagging_member() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.group(1).transfer_leadership(1).unwrap();
    cluster.stop(3);
    cluster.write(1, "b");
    cluster.stop(2);
    cluster.wipe(1);
    [1, 3].into_iter().for_each(|host| cluster.start(host));
    cluster.assert_serves_nothing(3);
    cluster.start(2);
    cluster.add(3, 1);
    assert_eq!(cluster.list(1), "a b");
}

#[test]
fn a_wiped_initial_member_rejoins_after_all_other_initial_members_were_removed() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    for (old, new) in [(1, 4), (2, 5)] {
        cluster.start_new(new);
        cluster.add(3, new);
        cluster.remove(3, old);
        cluster.stop(old);
    }
    cluster.wait_for_voters(4, &[3, 4, 5]);
    cluster.wipe(3);
    cluster.start(3);
    cure(&mut cluster, 4, 3, 5);
}

#[test]
fn adding_a_member_that_has_kept_its_disk_changes_nothing() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    cluster.stop(3);
    assert_eq!(cluster.group(1).add_member(3, &cluster.addresses[&3]), Ok(3));
    cluster.start(3);
    cluster.group(1).wait_until_voter(3).unwrap();
    assert_eq!(cluster.list(3), "a");
    assert_eq!(cluster.group(3).status().member, 3);
}

#[test]
fn errors_give_advice_for_one_lost_disk_and_for_a_lost_majority() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    let impatient = cluster.group(1).with_timeout(Duration::from_millis(100));
    cluster.wipe(2);
    cluster.start(2);
    wait_for("the error to give advice for one lost disk", || {
        impatient.wait_until_voter(2).is_err_and(|error| error.reason.contains("add it again"))
    });
    cluster.wipe(3);
    cluster.start(3);
    wait_for("an error that recommends `recover_lost_quorum`", || {
        impatient.read("").is_err_and(|error| error.reason.contains("call recover_lost_quorum"))
    });
}

#[test]
fn a_short_loss_of_the_majority_does_not_cancel_the_repair_of_a_lost_member() {
    for ticks in 0..30 {
        let mut engines = Engines::founded(3);
        engines.stop(3);
        engines.disks.insert(3, SimDisk::new(33));
        engines.start(3);
        // Host 2 lags, so the removal of the lost member has to wait.
        engines.hang(2, true);
        engines.write(1, "a");
        engines.run(2 * ELECTION_TIMEOUT);
        engines.add_member(1, 3);
        engines.run(ticks * TICK);
        engines.stop(2);
        engines.run(3 * ELECTION_TIMEOUT);
        engines.start(2);
        engines.run(10 * ELECTION_TIMEOUT);
        let members = &engines.status(1).members;
        let voters: Vec<_> = members.iter().filter(|it| it.is_voter).map(|it| it.member).collect();
        assert_eq!(voters, [1, 2, 4], "host 2 stopped after {ticks} ticks");
    }
}
