//! Tests of a stored snapshot that becomes corrupt while its member is running. Snapshot transfers
//! are tested in `snapshots.rs`.

use std::io::{self, Write};
use std::time::Duration;

use raftcore_host::engine::Ask;
use raftcore_host::{Event, Options, check_backup};
use raftcore_log::Disk;

use crate::engines::Engines;
use crate::pair::ELECTION_TIMEOUT;
use crate::support::Cluster;

const WARNING: &str = "the snapshot cannot be read, and is made again";

fn snapshot(engines: &mut Engines, host: u64) {
    let call = engines.ask(host, Ask::Snapshot);
    assert_eq!(engines.wait(call), Ok(1u64.to_le_bytes().to_vec()));
}

/// Returns three idle hosts. The snapshot of `host` covers all entries, and its last bytes are
/// corrupt.
fn with_damage_on(host: u64) -> Engines {
    let mut engines = Engines::founded(3);
    engines.write(1, &"a".repeat(1_200_000));
    engines.run_until(Engines::rests);
    snapshot(&mut engines, host);
    let disk = &engines.disks[&host];
    let name = disk.list().unwrap().into_iter().find(|name| name.ends_with(".snapshot")).unwrap();
    disk.flip_bit(&name, 1_200_000, 0);
    assert!(!is_intact(&engines, host));
    engines
}

fn is_intact(engines: &Engines, host: u64) -> bool {
    raftcore_log::inspect_disk(&engines.disks[&host].copy(), true).is_ok()
}

#[test]
fn a_snapshot_call_returns_only_after_the_damaged_snapshot_is_replaced() {
    for (host, others_to_stop) in [(1, &[][..]), (2, &[]), (1, &[2, 3]), (2, &[1, 3])] {
        let mut engines = with_damage_on(host);
        others_to_stop.iter().for_each(|other| engines.stop(*other));
        snapshot(&mut engines, host);
        assert!(engines.warnings(host).contains(WARNING), "{host} {others_to_stop:?}");
        engines.stop(host);
        assert!(is_intact(&engines, host), "{host} {others_to_stop:?}");
    }
}

/// No entry can be committed before the follower has the snapshot.
#[test]
fn a_leader_replaces_a_damaged_snapshot_that_its_only_follower_needs() {
    let mut engines = Engines::founded(3);
    engines.stop(3);
    for command in ["a".repeat(1_200_000), "b".to_owned()] {
        engines.write(1, &command);
        let call = engines.ask(1, Ask::Snapshot);
        engines.wait(call).unwrap();
    }
    engines.stop(2);
    let disk = &engines.disks[&1];
    let name = disk.list().unwrap().into_iter().find(|name| name.ends_with(".snapshot")).unwrap();
    disk.flip_bit(&name, 1_200_000, 0);
    let term = engines.status(1).term;
    engines.start(3);
    engines.run_until(|engines| engines.warnings(1).contains(WARNING));
    let call = engines.ask(1, Ask::Snapshot);
    engines.wait(call).unwrap();
    engines.write(1, "c");
    assert!(engines.status(1).term > term, "host 3 has a part of the old file");
    assert!(engines.commands(3) == engines.commands(1));
}

#[test]
fn repeated_snapshot_calls_rewrite_a_damaged_snapshot_only_once() {
    let mut engines = with_damage_on(2);
    (0..3).for_each(|_| snapshot(&mut engines, 2));
    let events = engines.sides[&2].outside.events.iter();
    assert_eq!(events.filter(|event| matches!(event, Event::Snapshot { .. })).count(), 2);
}

#[test]
fn verify_call_on_one_member_makes_another_replace_its_damaged_snapshot() {
    let mut engines = with_damage_on(2);
    let call = engines.ask(1, Ask::Verify);
    engines.wait(call).unwrap();
    engines.run(ELECTION_TIMEOUT);
    assert!(engines.warnings(2).contains(WARNING) && is_intact(&engines, 2));
}

/// Damages a large snapshot after one `verify`. Returns whether the next two calls have found that.
fn verify_twice_after_damage(change: fn(&mut Options)) -> [bool; 2] {
    let mut engines = Engines::founded_with(1, 1, change);
    (0..3).for_each(|_| engines.write(1, &"a".repeat(2 << 20)));
    let call = engines.ask(1, Ask::Snapshot);
    engines.wait(call).unwrap();
    let finds_damage = |engines: &mut Engines| {
        let call = engines.ask(1, Ask::Verify);
        engines.wait(call).unwrap();
        engines.run(ELECTION_TIMEOUT);
        engines.warnings(1).contains(WARNING)
    };
    assert!(!finds_damage(&mut engines));
    let disk = &engines.disks[&1];
    let name = disk.list().unwrap().into_iter().find(|name| name.ends_with(".snapshot")).unwrap();
    disk.flip_bit(&name, 1_200_000, 0);
    [finds_damage(&mut engines), finds_damage(&mut engines)]
}

#[test]
fn frequent_verify_calls_read_a_large_snapshot_only_at_a_limited_rate() {
    let with_checks = |options: &mut Options| options.verify_interval = Some(ELECTION_TIMEOUT);
    assert_eq!(verify_twice_after_damage(with_checks), [false, true]);
}

#[test]
fn without_automatic_checks_each_verify_reads_the_snapshot() {
    assert_eq!(verify_twice_after_damage(|_| {}), [true, true]);
    let turned_off = |options: &mut Options| options.verify_interval = Some(Duration::MAX);
    assert_eq!(verify_twice_after_damage(turned_off), [true, true]);
}

/// A backup writer that corrupts the end of the folder's snapshots on its first write.
struct SnapshotCorruptor(Option<std::path::PathBuf>);

impl Write for SnapshotCorruptor {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        for file in self.0.take().into_iter().flat_map(|folder| folder.read_dir().unwrap()) {
            let path = file?.path();
            if path.extension().is_some_and(|extension| extension == "snapshot") {
                let mut contents = std::fs::read(&path)?;
                *contents.last_mut().unwrap() ^= 1;
                std::fs::write(path, contents)?;
            }
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[test]
fn snapshot_corruption_found_during_a_backup_is_reported_and_repaired() {
    let cluster = Cluster::started(&[1]);
    cluster.write(1, &"a".repeat(3_000_000));
    let error = cluster.group(1).backup(&mut SnapshotCorruptor(Some(cluster.path(1)))).unwrap_err();
    assert!(error.reason.contains("retry the backup"), "{error}");
    cluster.wait_for_event(WARNING);
    let mut backup = Vec::new();
    cluster.group(1).backup(&mut backup).unwrap();
    assert_eq!(check_backup(&mut &backup[..]).unwrap().index, 1);
}
