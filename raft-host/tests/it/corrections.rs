//! Wrong lists of members and wrong addresses can be corrected.

use std::time::Duration;

use raftcore_host::Options;

use crate::authority::Authority;
use crate::operator::{for_each_case, write};
use crate::support::{Cluster, List, free_address};

const fn small_snapshots(options: &mut Options) {
    options.snapshot_entries = 10;
}

#[test]
fn a_new_host_that_wrongly_lists_itself_as_an_initial_member_is_warned_and_joins() {
    for_each_case([false, true], |is_corrected| {
        let mut cluster = Cluster::founded(&[1, 2]);
        cluster.members.push(3);
        cluster.start_new(3);
        cluster.wait_until_told(3, "the group has started without host 3");
        if is_corrected {
            cluster.members.pop();
            cluster.restart(3);
        }
        cluster.add(1, 3);
        assert_eq!(cluster.list(3), "a");
        assert!(!cluster.told().iter().any(|line| line.contains("disk")), "{:#?}", cluster.told());
    });
}

#[test]
fn hosts_with_different_initial_member_lists_start_only_once_the_lists_agree() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.start_with(2, &cluster.founder_options(2));
    cluster.members.pop();
    cluster.start_with(1, &cluster.founder_options(1));
    [1, 2].into_iter().for_each(|host| cluster.wait_until_told(host, "the same `members`"));
    cluster.assert_serves_nothing(1);
    cluster.stop(2);
    cluster.start_with(2, &cluster.founder_options(2));
    cluster.write(1, "a");
    assert_eq!(cluster.list(2), "a");
}

/// Starts host 2 without the address of any running host, so that it cannot dial the group. The
/// group can reach it only at the address that is passed to `add_member`.
fn start_without_a_way_to_the_group(cluster: &mut Cluster) {
    cluster.add_address(2);
    let mut options = cluster.options(2);
    options.members.clear();
    cluster.start_with(2, &options);
}

#[test]
fn adding_a_host_again_corrects_its_address() {
    let mut cluster = Cluster::founded_with(&[1], small_snapshots);
    cluster.outrun(cluster.group(1), &[1]);
    start_without_a_way_to_the_group(&mut cluster);
    let number = cluster.group(1).add_member(2, &free_address()).unwrap();
    cluster.wait_until_told(1, "not connected");
    cluster.add(1, 2);
    let member = cluster.member(1, 2).unwrap();
    assert_eq!((member.member, &member.address), (number, &cluster.addresses[&2]));
    assert_eq!(cluster.list(2), cluster.list(1));
    cluster.wait_until_told(2, "received");
}

#[test]
fn adding_a_host_with_a_wrong_address_in_one_group_does_not_affect_other_groups() {
    for_each_case([(0, 1), (1, 0)], |(right, wrong)| {
        let mut cluster = Cluster::founded_with(&[1], small_snapshots);
        start_without_a_way_to_the_group(&mut cluster);
        let [first, second] = [1, 2].map(|host| {
            let (host, group) = &cluster.hosts[&host];
            [group.clone(), host.group(2, Box::new(List::default())).unwrap()]
        });
        cluster.outrun(&first[right], &[1]);
        first[wrong].add_member(2, &free_address()).unwrap();
        first[right].add_member(2, &cluster.addresses[&2]).unwrap();
        first[right].wait_until_voter(2).unwrap();
        // Adding host 2 with a wrong address afterwards must not replace its working address.
        first[wrong].add_member(2, &free_address()).unwrap();
        write(&second[right], ["b"]);
        assert_eq!(second[right].read("").unwrap(), first[right].read("").unwrap());
    });
}

#[test]
fn a_member_can_move_to_a_new_dns_name_with_a_matching_certificate() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    let authority = Authority::new(&cluster.folder);
    let start = |cluster: &mut Cluster, host, name| {
        let mut options = cluster.founder_options(host);
        options.tls = Some(authority.sign(host, name));
        // Lengthen the election timeout. Under a CPU emulator, a TLS handshake takes longer than
        // the timeout that these tests normally use.
        options.election_timeout = Duration::from_secs(1);
        cluster.start_with(host, &options);
    };
    (1..=3).for_each(|host| start(&mut cluster, host, "127.0.0.1"));
    cluster.write(3, "a");
    cluster.group(1).transfer_leadership(1).unwrap();
    cluster.stop(3);
    cluster.addresses.insert(3, free_address().replace("127.0.0.1", "localhost"));
    start(&mut cluster, 3, "localhost");
    cluster.wait_for_event("call add_member with its new address");
    assert_eq!(cluster.group(1).add_member(3, &cluster.addresses[&3]), Ok(3));
    cluster.stop(2);
    cluster.write(3, "b");
    assert_eq!(cluster.list(1), "a b");
}

#[test]
fn a_member_that_can_only_dial_out_is_reported_and_still_gets_a_snapshot() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = small_snapshots;
    cluster.hidden.insert(3, free_address());
    cluster.found();
    cluster.stop(3);
    cluster.outrun(cluster.group(1), &[1, 2]);
    cluster.start(3);
    assert_eq!(cluster.list(3), cluster.list(1));
    cluster.wait_for_event("host 3 cannot be dialed to send it a snapshot");
    cluster.stop(2);
    cluster.write(3, "b");
}
