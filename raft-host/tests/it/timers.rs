//! Tests of state machine timers, which call `on_deadline` at a time that the state machine sets.

use crate::probe::{commands, index_of};
use crate::support::{Cluster, wait_for};

#[test]
fn a_deadline_fires_once_at_the_same_index_on_all_members() {
    let cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    index_of(&probes[&2].group, "timer:50");
    assert_eq!(probes[&3].group.wait_for_newer(1), Ok(2));
    assert_eq!(index_of(&probes[&1].group, "x"), 3);
    probes.values().for_each(|probe| assert_eq!(commands(&probe.group), "timer:50 fired@2 x"));
}

#[test]
fn a_command_can_make_the_state_machines_deadline_earlier() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.probe(1).group;
    index_of(&group, "timer:3600000");
    index_of(&group, "timer:0");
    assert_eq!(commands(&group.local(3)), "timer:3600000 timer:0 fired@3");
}

#[test]
fn a_state_machine_timer_still_fires_after_the_leader_changes() {
    let mut cluster = Cluster::founded(&[1, 2, 3]);
    let probes = cluster.probes();
    probes[&1].group.transfer_leadership(1).unwrap();
    index_of(&probes[&1].group, "timer:300");
    cluster.stop(1);
    assert_eq!(commands(&probes[&2].group.local(2)), "timer:300 fired@2");
}

#[test]
fn a_deadline_in_a_snapshot_fires_after_a_restart() {
    let mut cluster = Cluster::founded(&[1]);
    let group = cluster.probe(1).group;
    index_of(&group, "timer:500");
    group.snapshot().unwrap();
    cluster.restart(1);
    assert_eq!(commands(&cluster.probe(1).group.local(2)), "timer:500 fired@2");
}

#[test]
fn a_member_stops_when_its_timer_callback_fails() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.probe(1).group;
    index_of(&group, "break");
    index_of(&group, "timer:20");
    wait_for("the stop", || group.status().stopped.is_some());
    assert!(group.status().stopped.unwrap().contains("the timer is broken"));
}

#[test]
fn a_deadline_that_stays_the_same_after_on_deadline_is_reported() {
    let cluster = Cluster::founded(&[1]);
    let group = cluster.probe(1).group;
    index_of(&group, "keep the deadline");
    index_of(&group, "timer:50");
    cluster.wait_for_event("deadline does not move");
}
