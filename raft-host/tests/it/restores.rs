//! Tests of restoring backups into new clusters.

use std::fs;
use std::io::{self, Read};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftcore::Storage;
use raftcore_host::engine::Engine;
use raftcore_host::{Error, ErrorKind, Host, Restored};
use raftcore_host::{restore_backup, restore_backup_on, restore_backups};
use raftcore_log::{Folder, Options, PowerLoss, SimDisk, inspect};

use crate::backups::backup_of;
use crate::operator::copy;
use crate::support::{Cluster, List, wait_for};

impl Cluster {
    /// Restores a backup into the data folder of the first host in `self.members`.
    pub(crate) fn restore(&self, mut backup: impl Read) -> Result<Restored, Error> {
        let host = self.members[0];
        restore_backup(&mut backup, &self.path(host), host, self.addresses.clone())
    }
}

/// Returns a backup that contains the command "a" and one long command, so that the backup spans
/// several blocks.
fn long_backup() -> Vec<u8> {
    let cluster = Cluster::founded(&[1]);
    cluster.write(1, &"x".repeat(200_000));
    backup_of(cluster.group(1))
}

#[test]
fn the_other_members_join_a_restored_host_whether_they_start_before_or_after_it() {
    let old = Cluster::founded(&[7]);
    old.write(7, "b");
    old.group(7).propose_once("id", "c").unwrap();
    let backup = backup_of(old.group(7));
    old.write(7, "lost");

    let mut new = Cluster::new(&[2, 3, 5]);
    new.start(3);
    let restored = new.restore(&backup[..]).unwrap();
    assert_eq!((restored.group, restored.index), (1, 3));
    new.start(2);
    new.start(5);
    [2, 3, 5].into_iter().for_each(|host| new.wait_for_voters(host, &[2, 3, 5]));
    assert_eq!(new.group(2).status().members.len(), 3);
    assert!(new.group(2).status().term > old.group(7).status().term + 1_000_000);
    assert!(!new.told().concat().contains("add_member"), "{:?}", new.told());

    new.stop(2);
    let repeat = || new.group(3).propose_once("id", "c");
    wait_for("the first result", || repeat().map(|result| assert_eq!(result, b"2")).is_ok());
    new.write(5, "d");
    assert_eq!(new.list(3), "a b c d");
}

#[test]
fn an_old_cluster_at_the_same_addresses_never_mixes_with_the_restored_one() {
    let mut old = Cluster::founded(&[1, 2, 3]);
    let backup = backup_of(old.group(1));
    old.close(1);
    let mut new = Cluster::new(&[1, 2, 3]);
    new.addresses = old.addresses.clone();
    new.restore(&backup[..]).unwrap();
    new.start(1);
    new.wait_for_event("belongs to another cluster");
    old.write(2, "old");
    let error = new.group(1).with_timeout(Duration::from_secs(1)).propose("alone").unwrap_err();
    assert_eq!(error.kind, ErrorKind::NotAccepted, "{error}");
    assert_eq!((old.list(3), new.group(1).local(0).read("")), ("a old".into(), Ok(b"a".into())));
    assert!(old.group(2).status().term < new.group(1).status().term);

    // Start the new cluster's host 3 at the address of the old cluster's host 3. Host 2 of the old
    // cluster keeps dialing that address, and expects to find the old host 3's data folder.
    old.close(3);
    new.start(3);
    new.wait_for_voters(3, &[1, 3]);
    new.write(1, "new");
    assert_eq!(new.list(3), "a new");
    assert_eq!(old.group(2).local(0).read(""), Ok(b"a old".to_vec()));
}

#[test]
fn two_groups_one_of_them_empty_can_be_restored_into_one_data_folder() {
    let old = Cluster::founded(&[1]);
    let open = |cluster: &Cluster, host, id| {
        cluster.hosts[&host].0.group(id, Box::new(List::default())).unwrap()
    };
    let empty = backup_of(&open(&old, 1, 9));
    let mut new = Cluster::new(&[1, 2]);
    new.restore(&backup_of(old.group(1))[..]).unwrap();
    assert_eq!(new.restore(&empty[..]).map(|it| (it.group, it.index)), Ok((9, 0)));
    [1, 2].into_iter().for_each(|host| new.start(host));
    let groups = [1, 2].map(|host| open(&new, host, 9));
    groups[0].wait_until_voter(2).unwrap();
    crate::operator::write(&groups[1], ["first"]);
    assert_eq!((groups[1].index(), new.list(2)), (1, "a".to_owned()));
}

#[test]
fn a_group_deleted_on_all_hosts_can_be_restored_into_their_existing_folders() {
    let mut cluster = Cluster::founded(&[1, 2]);
    let backup = backup_of(cluster.group(2));
    cluster.write(1, "mistake");
    for host in [1, 2] {
        cluster.group(host).delete().unwrap();
        cluster.close(host);
    }
    cluster.restore(&backup[..]).unwrap();
    [1, 2].into_iter().for_each(|host| cluster.start(host));
    assert_eq!(cluster.list(2), "a");
}

#[test]
fn restoring_the_same_backup_later_gives_the_group_a_higher_term() {
    let backup = backup_of(Cluster::founded(&[1]).group(1));
    let terms = [1, 2].map(|hours: u64| {
        let folder = Folder::open_on(Arc::new(SimDisk::new(1)), &small()).unwrap();
        let time = (1_800_000_000 + 3600 * hours) * 1_000_000;
        restore_backup_on(&mut &backup[..], &folder, (1, &alone()), (hours, time)).unwrap();
        folder.group(1).unwrap().initial_state().unwrap().0.term.0
    });
    assert!(1 << 32 < terms[0] && terms[0] < terms[1] && terms[1] < 1 << 53, "{terms:?}");
}

/// A reader that always fails.
struct Broken;

impl Read for Broken {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        Err(io::Error::other("the line is down"))
    }
}

fn names_in(path: &Path) -> Vec<String> {
    let names = fs::read_dir(path).unwrap().map(|entry| entry.unwrap().file_name());
    names.map(|name| name.into_string().unwrap()).collect()
}

#[test]
fn an_invalid_backup_is_rejected_and_leaves_no_data_folder() {
    let whole = long_backup();
    let mut damaged = whole.clone();
    damaged[150_000] ^= 1;
    let flawed: [(Box<dyn Read>, &str); 6] = [
        (Box::new(io::empty()), "cut short after 0 bytes"),
        (Box::new(&b"\x1f\x8b"[..]), "not a raftcore backup"),
        (Box::new(&whole[..whole.len() - 1]), "cut short"),
        (Box::new(&damaged[..]), "damaged between bytes"),
        (Box::new(whole.chain(&b"\n"[..])), "more follow"),
        (Box::new(whole[..100_000].chain(Broken)), "the line is down"),
    ];
    let cluster = Cluster::new(&[1]);
    for (backup, cause) in flawed {
        let error = cluster.restore(backup).unwrap_err();
        assert!(error.reason.contains(cause), "{error}");
        assert!(!cluster.folder.exists(), "{cause}: {:?}", names_in(&cluster.folder));
    }
    fs::create_dir_all(cluster.path(1)).unwrap();
    cluster.restore(&damaged[..]).unwrap_err();
    assert_eq!(
        names_in(&cluster.path(1)),
        [""; 0],
        "an existing empty data folder should be kept, and stay empty"
    );
}

#[test]
fn a_restore_into_an_unsuitable_folder_is_rejected_and_changes_nothing() {
    let mut cluster = Cluster::founded(&[1]);
    let own = backup_of(cluster.group(1));
    let group = cluster.hosts[&1].0.group(2, Box::new(List::default())).unwrap();
    crate::operator::write(&group, ["x".repeat(200_000)]);
    let other = backup_of(&group);
    group.delete().unwrap();
    let path = cluster.path(1);
    let refused = |mut backup: &[u8], id| {
        restore_backup(&mut backup, &path, id, [(id, "127.0.0.1:1")]).unwrap_err()
    };
    assert_eq!(
        refused(&other, 1).kind,
        ErrorKind::CannotContinue,
        "a restore should be refused while the data folder is in use"
    );
    cluster.close(1);
    let before = inspect(&path, true).unwrap().groups;
    for (error, cause) in [
        (refused(&own, 1), "has group 1 already"),
        (refused(&other, 2), "belongs to host 1"),
        (refused(&other[..150_000], 1), "cut short"),
    ] {
        assert!(error.kind == ErrorKind::Misuse && error.reason.contains(cause), "{error}");
    }
    assert_eq!(inspect(&path, true).unwrap().groups, before);
    assert_eq!(names_in(&path).iter().filter(|name| name.ends_with(".snapshot")).count(), 1);
    cluster.start(1);
    assert_eq!(cluster.list(1), "a");
    cluster.hosts[&1].0.group(2, Box::new(List::default())).unwrap();

    let foreign = cluster.folder.join("foreign");
    fs::create_dir(&foreign).unwrap();
    fs::write(foreign.join("notes"), "mine").unwrap();
    restore_backup(&mut &own[..], &foreign, 1, alone()).unwrap_err();
    assert_eq!(names_in(&foreign), ["notes"]);
}

#[test]
fn an_invalid_member_list_is_refused_before_the_backup_is_read() {
    let cluster = Cluster::new(&[1]);
    for (id, members, cause) in [
        (2, &[(1, "a:1"), (2, "b:1")][..], "only on host 1"),
        (1, &[(2, "b:1")], "this host, 1, is missing"),
        (1, &[], "at least one"),
        (0, &[(0, "a:1")], "above zero"),
        (1, &[(1, "a:1"), (1, "b:1")], "named twice"),
        (1, &[(1, "a:1"), (2, "a:1")], "host 1 has the same address"),
        (1, &[(1, "a:1"), (2, "b")], "no port"),
    ] {
        let members = members.iter().copied();
        let error = restore_backup(&mut Broken, &cluster.path(1), id, members).unwrap_err();
        assert!(error.kind == ErrorKind::Misuse && error.reason.contains(cause), "{error}");
    }
    assert!(!cluster.folder.exists());
}

/// A reader that simulates a crash during a restore: it copies the data folder in its current
/// state, and then returns EOF.
struct Crash<'a>(&'a Path, &'a Path);

impl Read for Crash<'_> {
    fn read(&mut self, _: &mut [u8]) -> io::Result<usize> {
        copy(self.0, self.1);
        Ok(0)
    }
}

#[test]
fn after_a_crash_during_a_restore_the_group_does_not_open_until_it_is_restored_again() {
    let (backup, first, mut second) = (long_backup(), Cluster::new(&[1]), Cluster::new(&[1]));
    first.restore(backup[..150_000].chain(Crash(&first.path(1), &second.path(1)))).unwrap_err();
    for _ in 0..2 {
        let host = Host::open(second.path(1), &second.founder_options(1)).unwrap();
        let error = host.group(1, Box::new(List::default())).unwrap_err();
        assert!(error.reason.contains("restore the backup again"), "{error}");
        wait_for("the host to close", || host.try_close().is_ok());
        // The data folder is half restored. Try another restore, which fails because its backup is
        // truncated. Afterwards the folder must still count as half restored, not as new.
        second.restore(&backup[..150_000]).unwrap_err();
    }
    second.restore(&backup[..]).unwrap();
    second.start(1);
    assert_eq!(second.list(1).len(), 200_002);
}

fn small() -> Options {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (32 << 10, 32 << 10);
    options
}

fn alone() -> [(u64, String); 1] {
    [(1, "127.0.0.1:1".to_owned())]
}

#[test]
fn a_power_loss_during_a_restore_leaves_the_group_complete_or_restorable_again() {
    let backup = backup_of(Cluster::founded(&[1]).group(1));
    let restore =
        |folder: &Folder| restore_backup_on(&mut &backup[..], folder, (1, &alone()), (1, 1));
    let open = |disk: &SimDisk| Folder::open_on(Arc::new(disk.clone()), &small()).unwrap();
    let mut failures = 0;
    for operation in 0.. {
        let disk = SimDisk::new(operation);
        let folder = open(&disk);
        disk.fail_power_at(disk.operations() + operation);
        let is_done = restore(&folder).is_ok();
        drop(folder);
        let folder = open(&disk.restart(PowerLoss::WholeSectors));
        assert!(!is_done || !folder.group(1).unwrap().snapshot().unwrap().is_empty());
        restore(&folder).unwrap();
        let storage = folder.group(1).unwrap();
        let mut snapshot = Vec::new();
        let mut reader = storage.open_snapshot(&storage.snapshot().unwrap()).unwrap();
        reader.read_to_end(&mut snapshot).unwrap();
        assert!(snapshot.ends_with(b"a"), "operation {operation}");
        Engine::new(&raftcore_host::Options::new(1, alone()), folder, "", 1).unwrap();
        if is_done {
            break;
        }
        failures += 1;
    }
    assert!(failures > 3, "{failures}");
}

#[test]
fn failed_or_crashed_restore_of_several_backups_restores_none_of_the_groups() {
    let old = Cluster::founded(&[1]);
    let others = [2, 3].map(|id| old.hosts[&1].0.group(id, Box::new(List::default())).unwrap());
    let (first, [second, third]) = (backup_of(old.group(1)), others.each_ref().map(backup_of));
    let (new, crashed) = (Cluster::new(&[1]), Cluster::new(&[1]));
    let (path, copied) = (new.path(1), crashed.path(1));
    let restore = |mut second: &mut dyn Read, path: &Path| {
        restore_backups(
            &mut [&mut &first[..], &mut second, &mut &third[..]],
            path,
            (1, &alone()),
            &[],
        )
    };
    restore(&mut second[..second.len() - 1].chain(Crash(&path, &copied)), &path).unwrap_err();
    assert!(!path.exists());

    let host = Host::open(&copied, &crashed.founder_options(1)).unwrap();
    for id in 1..=3 {
        let error = host.group(id, Box::new(List::default())).unwrap_err();
        assert!(error.reason.contains("restore the backup again"), "group {id}: {error}");
    }
    wait_for("the host to close", || host.try_close().is_ok());
    assert_eq!(restore(&mut &second[..], &copied).unwrap().len(), 3);
}

#[test]
fn mutated_backups_with_valid_checksums_are_rejected_or_restored() {
    let cluster = Cluster::founded(&[1]);
    cluster.group(1).propose_once("id", "b").unwrap();
    let whole = backup_of(cluster.group(1));
    // The byte ranges that checksums cover in a backup with one data block. The ranges do not
    // include the checksums themselves.
    let parts = [0..20, 24..72, 76..whole.len() - 24, whole.len() - 20..whole.len() - 4];
    let mut restored = 0;
    for (place, byte) in (20..whole.len()).flat_map(|place| [(place, 0), (place, 0xff)]) {
        let (mut changed, mut checksum) = (whole.clone(), 0);
        changed[place] = byte;
        for part in parts.clone() {
            checksum = crc32c::crc32c_append(checksum, &changed[part.clone()]);
            changed[part.end..][..4].copy_from_slice(&checksum.to_le_bytes());
        }
        let checked = raftcore_host::check_backup(&mut &changed[..]);
        let folder = Folder::open_on(Arc::new(SimDisk::new(1)), &small()).unwrap();
        match restore_backup_on(&mut &changed[..], &folder, (1, &alone()), (1, 1)) {
            Ok(it) => restored += u32::from(it.index == checked.unwrap().index),
            Err(error) => assert_eq!((Err(error), folder.groups()), (checked, Vec::new())),
        }
    }
    assert!(restored > 100, "{restored}");
}
