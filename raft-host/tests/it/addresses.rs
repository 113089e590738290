//! Validation of addresses, in the options and in `add_member`.

use std::net::{SocketAddr, TcpStream};
use std::sync::atomic::Ordering;

use raftcore_host::{
    Error, ErrorKind, FirstStart, Host, NewGroup, check_restored_members, control,
};

use crate::support::{Cluster, List, free_address, votes, wait_for};

/// Invalid addresses of another host, each with a fragment of the expected error message.
const WRONG: [(&str, &str); 13] = [
    ("", "empty"),
    ("tcp://127.0.0.1:7", "leave out tcp://"),
    ("127.0.0.1", "no port"),
    ("127.0.0.1:", "no port"),
    ("[::1]", "no port"),
    ("::1", "[::1]:7100"),
    (":7", "no name"),
    ("127.0.0.1:71010", "65535"),
    ("127.0.0.1:7/raft", "not a port"),
    ("127.0.0.1:0", "port 0"),
    ("127.0.0.1:7,127.0.0.1:8", "neither a name nor an IP"),
    ("0.0.0.0:7", "all interfaces"),
    ("192.0.2.1:7", "allow_unencrypted_network"),
];

fn assert_explains(error: &Error, words: &[&str]) {
    assert_eq!(error.kind, ErrorKind::Misuse, "{error}");
    assert!(words.iter().all(|word| error.reason.contains(word)), "{words:?}: {error}");
}

#[test]
fn an_invalid_address_in_members_is_explained_and_no_folder_is_created() {
    let cluster = Cluster::new(&[1]);
    let duplicate = (cluster.addresses[&1].as_str(), "host 1 has the same address");
    for (address, cause) in WRONG.into_iter().chain([duplicate]) {
        let mut options = cluster.options(1);
        options.members.insert(2, address.to_owned());
        let error = Host::open(cluster.path(1), &options).unwrap_err();
        assert_explains(&error, &[address, "host 2", "`members`", cause]);
        assert!(!cluster.path(1).exists());
    }
}

/// A spelling of a loopback address that has `len` bytes.
fn padded(address: &str, len: usize) -> String {
    address.replace(':', &format!(":{}", "0".repeat(len - address.len())))
}

fn assert_names_limit(error: &Error, words: &[&str]) {
    assert_explains(error, words);
    assert_explains(error, &["1025", "1024 is the limit"]);
    assert!(error.to_string().len() < 256, "a message for C would be cut: {error}");
}

#[test]
fn options_beyond_their_limits_are_refused_and_the_folder_opens_without_them() {
    let mut cluster = Cluster::started(&[1]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(1);
    let long = padded(&cluster.addresses[&1], 1025);
    let [mut listen, mut address, mut member, mut many] = [1; 4].map(|id| cluster.options(id));
    listen.listen = Some(long.clone());
    address.address = Some(long.clone());
    member.members.insert(2, long.clone());
    many.members.extend((2..=1025).map(|host| (host, cluster.addresses[&1].clone())));
    for (options, words) in [
        (listen, ["`listen`", "bytes"]),
        (address, ["`address`", "bytes"]),
        (member, ["`members`", "host 2"]),
        (many, ["`members`", "hosts"]),
    ] {
        assert_names_limit(&Host::open(cluster.path(1), &options).unwrap_err(), &words);
        assert_names_limit(&Host::open(cluster.path(2), &options).unwrap_err(), &words);
    }
    let mut options = cluster.options(1);
    options.address = Some(padded(&cluster.addresses[&1], 1024));
    cluster.start_with(1, &options);
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

#[test]
fn calls_refuse_an_address_or_a_list_beyond_its_limit() {
    let cluster = Cluster::started(&[1]);
    let (group, address) = (cluster.group(1), free_address());
    let long = padded(&address, 1025);
    assert_names_limit(&group.add_member(2, &long).unwrap_err(), &["host 2"]);
    assert_names_limit(&group.add_learner(2, &long).unwrap_err(), &["host 2"]);
    assert_names_limit(&group.replace_member(1, 2, &long).unwrap_err(), &["host 2"]);
    assert!(control::check_address(&long).unwrap_err().contains("1024 is the limit"));
    let many = (1..=1025).map(|host| (host, address.clone())).collect();
    for members in [vec![(1, long)], many] {
        assert_names_limit(&check_restored_members(1, &members).unwrap_err(), &["members"]);
        let new = NewGroup::new(2, Box::new(List::default())).with_members(members);
        assert_names_limit(&cluster.host(1).groups([new]).unwrap_err(), &["group 2"]);
    }
    assert_eq!(group.add_learner(2, &padded(&address, 1024)), Ok(2));
}

#[test]
fn an_error_for_the_hosts_own_invalid_address_names_the_option() {
    let cluster = Cluster::new(&[1]);
    let [mut listen, mut address] = [1, 1].map(|host| cluster.options(host));
    listen.listen = Some("7100".to_owned());
    address.address = Some("db1".to_owned());
    for (options, name) in [(listen, "`listen`"), (address, "`address`")] {
        assert_explains(&Host::open(cluster.path(1), &options).unwrap_err(), &[name, "no port"]);
    }
}

#[test]
fn all_interfaces_as_the_hosts_own_address_gets_advice_about_listen_that_works() {
    let mut cluster = Cluster::new(&[1, 2]);
    let mut options = cluster.options(1);
    options.listen = None;
    let everywhere = cluster.addresses[&1].replace("127.0.0.1", "0.0.0.0");
    for address in [&everywhere, "0.0.0.0:0", "[::]:7"] {
        options.members.insert(1, address.to_owned());
        let error = Host::open(cluster.path(1), &options).unwrap_err();
        assert_explains(&error, &[address, "`members`", "only for `listen`", "give the name"]);
        assert!(!error.reason.contains("TLS"), "{error}");
    }
    options.members.insert(1, cluster.addresses[&1].clone());
    cluster.start_with(1, &options);
    cluster.start(2);
    cluster.group(1).propose("a").unwrap();

    // A host that does listen on all interfaces is on a network, and only then hears of TLS.
    cluster.stop(1);
    options.listen = Some(everywhere);
    let error = Host::open(cluster.path(1), &options).unwrap_err();
    assert_explains(&error, &["in `listen`", "TLS", "allow_unencrypted_network"]);
    options.allow_unencrypted_network = true;
    cluster.start_with(1, &options);
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

#[test]
fn all_interfaces_as_the_hosts_own_address_is_accepted_if_the_network_is_allowed() {
    let mut cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    (options.listen, options.allow_unencrypted_network) = (None, true);
    options.members.insert(1, "0.0.0.0:0".to_owned());
    options.first_start = FirstStart::Found;
    cluster.start_with(1, &options);
    cluster.group(1).propose("a").unwrap();
}

#[test]
fn listen_with_only_a_port_means_all_interfaces() {
    let mut cluster = Cluster::new(&[1, 2]);
    let mut options = cluster.options(1);
    options.listen = Some(cluster.addresses[&1].replace("127.0.0.1", ""));
    let error = Host::open(cluster.path(1), &options).unwrap_err();
    assert_explains(&error, &["`listen`", "allow_unencrypted_network"]);
    options.allow_unencrypted_network = true;
    cluster.start_with(1, &options);
    let listener: SocketAddr = cluster.hosts[&1].0.address().parse().unwrap();
    assert!(listener.ip().is_unspecified());
    TcpStream::connect(&cluster.addresses[&1]).unwrap();
    cluster.start(2);
    let announced = || cluster.group(2).status().members.first().map(|it| it.address.clone());
    wait_for("the address in `members`", || announced().as_ref() == cluster.addresses.get(&1));
}

#[test]
fn an_invalid_peer_address_only_causes_a_warning_on_a_restart() {
    let mut cluster = Cluster::started(&[1, 2]);
    cluster.group(1).propose("a").unwrap();
    cluster.stop(1);
    let mut options = cluster.options(1);
    options.members.insert(2, "127.0.0.1".to_owned());
    cluster.start_with(1, &options);
    cluster.wait_for_event("of host 2 in `members`: it has no port");
    assert_eq!(cluster.group(1).read(""), Ok(b"a".to_vec()));
}

#[test]
fn add_member_explains_a_wrong_address_and_changes_nothing() {
    let cluster = Cluster::started(&[1]);
    let group = cluster.group(1);
    wait_for("its address", || group.status().members.iter().any(|it| !it.address.is_empty()));
    let duplicate = (cluster.addresses[&1].as_str(), "host 1 already has this address");
    for (address, cause) in WRONG.into_iter().chain([duplicate]) {
        assert_explains(&group.add_member(2, address).unwrap_err(), &[address, "host 2", cause]);
    }
    assert_eq!(
        group.add_member(3, "127.0.0.1:1"),
        Ok(2),
        "the failed calls should not have used up a member number"
    );
}

#[test]
fn add_member_refuses_the_address_of_an_initial_member_in_a_new_group() {
    for founders in [&[1][..], &[1, 2]] {
        let mut cluster = Cluster::new(founders);
        founders.iter().for_each(|&host| cluster.start(host));
        let last = founders.len() as u64;
        let error = cluster.group(1).add_member(3, &cluster.addresses[&last]).unwrap_err();
        assert_explains(&error, &[&format!("host {last} already has this address")]);
    }
}

#[test]
fn the_error_for_a_host_missing_from_its_own_member_list_gives_the_host_id() {
    let cluster = Cluster::new(&[1]);
    for id in [0, 11] {
        let mut options = cluster.options(1);
        (options.id, options.listen) = (id, None);
        let error = Host::open(cluster.path(1), &options).unwrap_err();
        assert_explains(&error, &[&format!("`id` is {id}"), "`members` [1]", "`listen`"]);
    }
}

#[test]
fn the_address_of_a_removed_member_can_be_reused_at_once() {
    let cluster = Cluster::started(&[1]);
    let group = cluster.group(1);
    group.add_member(2, "127.0.0.1:1").unwrap();
    wait_for("the member", || group.status().members.len() == 2);
    group.remove_member(2).unwrap();
    assert_eq!(group.add_member(3, "127.0.0.1:1"), Ok(3));
}

#[test]
fn a_lagging_host_can_add_a_member_at_the_address_of_a_removed_member() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = |options| options.election_timeout *= 5;
    (1..=3).for_each(|host| cluster.start(host));
    let (leader, address) = (cluster.leader(), free_address());
    let behind = leader % 3 + 1;
    cluster.group(leader).add_member(4, &address).unwrap();
    wait_for("the member", || cluster.group(behind).status().members.len() == 4);
    cluster.group(leader).propose(format!("hang {behind}")).unwrap();
    cluster.group(leader).remove_member(4).unwrap();
    let added = cluster.group(behind).add_member_async(5, &address);
    cluster.is_released.store(true, Ordering::Relaxed);
    assert_eq!(added.wait(), Ok(5));
}

#[test]
fn a_member_whose_removal_was_refused_keeps_its_address() {
    let cluster = Cluster::started(&[1]);
    let group = cluster.group(1);
    wait_for("its address", || group.status().members.iter().any(|it| !it.address.is_empty()));
    assert_eq!(group.remove_member(1).unwrap_err().kind, ErrorKind::Rejected);
    assert_explains(
        &group.add_member(2, &cluster.addresses[&1]).unwrap_err(),
        &["host 1 already has this address"],
    );
}

#[test]
fn a_data_folder_with_only_the_applications_text_logs_counts_as_new() {
    let cluster = Cluster::new(&[1]);
    std::fs::create_dir_all(cluster.path(1)).unwrap();
    for name in ["service.log", "20310517.log"] {
        std::fs::write(cluster.path(1).join(name), "started").unwrap();
    }
    let mut options = cluster.options(1);
    options.members.insert(2, "127.0.0.1".to_owned());
    assert_explains(&Host::open(cluster.path(1), &options).unwrap_err(), &["no port"]);
}

#[test]
fn spaces_around_addresses_are_ignored() {
    let mut cluster = Cluster::new(&[1, 2]);
    cluster.add_address(3);
    let clean = cluster.addresses.clone();
    cluster.addresses.values_mut().for_each(|address| *address = format!(" {address}\r\n"));
    (1..=3).for_each(|host| cluster.start(host));
    cluster.group(1).add_member(3, &cluster.addresses[&3]).unwrap();
    wait_for("its vote", || votes(&cluster, 1, 3));
    wait_for("the clean addresses", || {
        let members = cluster.group(1).status().members;
        members.iter().all(|member| member.address == clean[&member.host])
    });
}

#[test]
fn a_closed_port_is_reported_with_advice() {
    let mut cluster = Cluster::new(&[1, 2]);
    // Lengthen the election timeout, because Windows takes two seconds to detect a closed port.
    cluster.change = |options| options.election_timeout *= 10;
    cluster.start(1);
    cluster.wait_for_event("start that host, or correct its address");
}

#[test]
fn without_tls_a_host_uses_only_loopback_addresses() {
    let cluster = Cluster::new(&[1]);
    let mut options = cluster.options(1);
    options.listen = Some("0.0.0.0:0".to_owned());
    let error = Host::open(cluster.path(1), &options).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Misuse);
    assert!(error.reason.contains("allow_unencrypted_network"), "{error}");
}

#[test]
fn a_moved_host_that_announces_no_address_gets_its_new_one_from_add_member() {
    let mut cluster = Cluster::started(&[1]);
    let stored = |cluster: &Cluster| cluster.group(1).status().members[0].address.clone();
    cluster.group(1).propose("a").unwrap();
    wait_for("the first address", || stored(&cluster) == cluster.addresses[&1]);
    cluster.stop(1);
    let (mut options, moved) = (cluster.options(1), free_address());
    (options.listen, options.address) = (Some(moved.clone()), Some(String::new()));
    cluster.start_with(1, &options);
    cluster.group(1).propose("b").unwrap();
    assert_eq!(stored(&cluster), cluster.addresses[&1]);
    cluster.group(1).add_member(1, &moved).unwrap();
    wait_for("the new address", || stored(&cluster) == moved);
}
