//! Hosts that stop, and start again on their own data folders.

use crate::support::Cluster;

#[test]
fn a_group_keeps_its_state_after_all_members_restart() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    for round in 0..3 {
        let answer = cluster.group(1 + round).propose("x");
        assert_eq!(answer, Ok(round.to_string().into_bytes()));
        [1, 2, 3].into_iter().for_each(|host| cluster.stop(host));
        [1, 2, 3].into_iter().for_each(|host| cluster.start(host));
    }
    assert_eq!(cluster.group(1).read(""), Ok(b"x x x".to_vec()));
}

#[test]
fn a_group_keeps_working_after_its_leader_stops() {
    let mut cluster = Cluster::started(&[1, 2, 3]);
    cluster.group(1).propose("a").unwrap();
    let leader = cluster.leader();
    cluster.stop(leader);
    let other = 1 + leader % 3;
    assert_eq!(cluster.group(other).propose("b"), Ok(b"1".to_vec()));
    cluster.start(leader);
    assert_eq!(cluster.group(leader).read(""), Ok(b"a b".to_vec()));
}
