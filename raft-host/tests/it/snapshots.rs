//! Snapshots: taken automatically, sent to lagging members, and loaded after a restart.

use std::sync::atomic::Ordering;

use raftcore_host::Options;

use crate::proxy::Proxy;
use crate::support::{Cluster, wait_for};

fn with_small_snapshots(members: &[u64]) -> Cluster {
    let mut cluster = Cluster::new(members);
    cluster.change = |options: &mut Options| options.snapshot_entries = 20;
    members.iter().for_each(|&host| cluster.start(host));
    cluster
}

/// Returns the expected state of the `List` state machine after the `count` commands "c0", "c1" and
/// so on.
fn numbers(count: usize) -> Vec<u8> {
    let numbers: Vec<String> = (0..count).map(|number| format!("c{number}")).collect();
    numbers.join(" ").into()
}

#[test]
fn a_restarted_host_restores_its_latest_snapshot() {
    let mut cluster = with_small_snapshots(&[1]);
    for number in 0..50 {
        cluster.group(1).propose(format!("c{number}")).unwrap();
    }
    cluster.stop(1);
    cluster.start(1);
    assert_eq!(cluster.group(1).read(""), Ok(numbers(50)));
    wait_for("the next status", || cluster.group(1).status().commands == 50);
}

#[test]
fn a_member_that_is_far_behind_receives_a_snapshot() {
    let mut cluster = with_small_snapshots(&[1, 2, 3]);
    cluster.group(1).propose("c0").unwrap();
    cluster.stop(3);
    for number in 1..100 {
        cluster.group(1 + number % 2).propose(format!("c{number}")).unwrap();
    }
    cluster.start(3);
    assert_eq!(cluster.group(3).read(""), Ok(numbers(100)));
    let is_received = |line: &String| line.contains("host 3:") && line.contains(": received");
    wait_for("the event", || cluster.told().iter().any(is_received));
    assert_eq!(cluster.group(3).propose("c100"), Ok(b"100".to_vec()));
}

#[test]
fn a_large_snapshot_transfer_resumes_after_its_connection_broke() {
    // Use a single voter, so that the leader cannot change. Another leader would have a different
    // snapshot file, and would restart the transfer.
    let mut cluster = with_small_snapshots(&[1]);
    let large = "x".repeat(300_000);
    let pending: Vec<_> = (0..60).map(|_| cluster.group(1).propose_async(large.clone())).collect();
    pending.into_iter().for_each(|pending| drop(pending.wait().unwrap()));
    for _ in 0..50 {
        cluster.group(1).propose("small").unwrap();
    }
    let expected = cluster.group(1).read("").unwrap();
    assert!(expected.len() > 18_000_000);

    // The proxy cuts the connection after two thirds of the snapshot.
    cluster.add_address(2);
    let proxy = Proxy::to(&cluster.addresses[&2], 12_000_000);
    let mut options = cluster.options(2);
    options.address = Some(proxy.address.clone());
    cluster.start_with(2, &options);
    cluster.group(1).add_member(2, &proxy.address).unwrap();
    assert!(cluster.group(2).read("").unwrap() == expected);
    assert_eq!(proxy.cuts.load(Ordering::Relaxed), 1);
    let bytes = proxy.bytes.load(Ordering::Relaxed);
    assert!(
        bytes < 24_000_000,
        "{bytes} bytes were sent, so the transfer restarted instead of resuming"
    );
}

#[test]
fn a_host_closed_while_saving_a_snapshot_releases_its_data_folder() {
    let mut cluster = with_small_snapshots(&[1]);
    let large = "x".repeat(300_000);
    for _ in 0..5 {
        for _ in 0..20 {
            cluster.group(1).propose(large.clone()).unwrap();
        }
        cluster.stop(1);
        cluster.start(1);
    }
}

#[test]
fn a_member_needs_only_one_snapshot_however_slow_the_transfer() {
    let mut cluster = with_small_snapshots(&[1]);
    let large = "x".repeat(300_000);
    for number in 0..80 {
        let command = if number < 20 { &large } else { "small" };
        cluster.group(1).propose(command).unwrap();
    }
    cluster.stop(1);
    let mut options = cluster.options(1);
    options.snapshot_bytes_per_second = 2_000_000;
    cluster.start_with(1, &options);

    cluster.add_address(2);
    cluster.start(2);
    cluster.group(1).add_member(2, &cluster.addresses[&2]).unwrap();
    // During the slow snapshot transfer, the sending host takes many more snapshots, and compacts
    // the entries that no member needs.
    let has = |text: &str| cluster.told().iter().filter(|line| line.contains(text)).count();
    wait_for("the snapshot to arrive", || {
        cluster.group(1).propose("small").unwrap();
        has("sent to host 2") > 0
    });
    assert!(has(": made") > 3, "{:#?}", cluster.told());
    let expected = cluster.group(1).read("").unwrap();
    assert!(cluster.group(2).read("").unwrap() == expected);
    assert_eq!(has("sent to host 2"), 1, "{:#?}", cluster.told());
}

#[test]
fn a_damaged_snapshot_is_reported_and_replaced() {
    let mut cluster = with_small_snapshots(&[1, 2, 3]);
    cluster.group(1).read("").unwrap();
    cluster.stop(3);
    let (session, mut count) = (cluster.group(1).session().unwrap(), 0);
    wait_for("compacted logs", || {
        let made = |host| {
            let about = format!("host {host}: group 1: snapshot");
            cluster
                .told()
                .iter()
                .filter(|line| line.contains(&about) && line.contains("made"))
                .count()
        };
        let is_compacted = made(1) > 2 && made(2) > 2;
        session.propose(format!("c{count}")).1.unwrap();
        count += 1;
        is_compacted
    });
    // Restart with the default options, so that only the damaged snapshot file can trigger another
    // snapshot.
    cluster.change = |_| {};
    [1, 2].into_iter().for_each(|host| cluster.stop(host));
    [1, 2].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.group(1).read(""), Ok(numbers(count)));
    let files = [1, 2].into_iter().flat_map(|host| std::fs::read_dir(cluster.path(host)).unwrap());
    for file in files.map(|file| file.unwrap().path()) {
        if file.extension().is_some_and(|extension| extension == "snapshot") {
            let mut bytes = std::fs::read(&file).unwrap();
            bytes[100] ^= 1;
            std::fs::write(file, bytes).unwrap();
        }
    }
    cluster.start(3);
    cluster.wait_for_event("group 1: the snapshot cannot be read");
    assert_eq!(cluster.group(3).read(""), Ok(numbers(count)));
}

#[test]
fn a_member_that_has_moved_receives_a_snapshot_at_its_new_address() {
    let mut cluster = with_small_snapshots(&[1, 2, 3]);
    cluster.group(1).read("").unwrap();
    cluster.stop(3);
    let session = cluster.group(1).session().unwrap();
    for count in 0..200 {
        session.propose(format!("c{count}")).1.unwrap();
    }
    // Give host 3 a new address. The other hosts know only its old address, from their start
    // options.
    cluster.add_address(3);
    cluster.start(3);
    assert_eq!(cluster.group(3).read(""), Ok(numbers(200)));
    cluster.wait_for_event("received");
}
