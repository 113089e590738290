//! Tests of the API for a group's storage, as Raft nodes and applications use it.

use std::sync::{Arc, Mutex};

use bytes::Bytes;
use raftcore::wire::encode_conf_change;
use raftcore::{
    ConfChange, ConfChangeKind, ConfState, Config, Entries, Entry, Index, MemoryStorage, Node,
    Ready, Storage, StorageError,
};
use raftcore_log::{Disk, ErrorKind, Folder, GroupStorage, SimDisk};

use crate::support::{Group, compact_all, entry, fill_files, open, small_options};

fn ready(entries: impl IntoIterator<Item = (u64, u64)>) -> Ready {
    let data = |index: u64| vec![index as u8; 100];
    let entries = entries.into_iter().map(|(term, index)| entry(term, index, data(index)));
    let mut ready = Ready::default();
    ready.entries = entries.collect();
    ready.must_sync = true;
    ready
}

fn terms(entries: &Entries) -> Vec<(u64, u64)> {
    entries.iter().map(|entry| (entry.term.0, entry.index.0)).collect()
}

fn group(disk: &SimDisk) -> GroupStorage {
    open(disk).unwrap().create_group(1, ConfState::with_voters([1])).unwrap()
}

/// Compacts the log up to `index` without a snapshot, like an application with a durable state
/// machine.
fn compact(storage: &GroupStorage, index: u64) {
    storage.set_conf_state(Index(index), ConfState::with_voters([1])).unwrap();
    storage.compact(Index(index)).unwrap();
}

#[test]
fn node_resumes_after_a_restart() {
    let disk = SimDisk::new(1);
    let run = |node: &mut Node<GroupStorage>| {
        let mut applied = Vec::new();
        while let Some(ready) = node.ready().unwrap() {
            node.storage().persist(&ready).unwrap();
            applied.extend(ready.committed.iter().map(|entry| entry.data.clone()));
            node.advance(ready).unwrap();
        }
        applied
    };
    let mut node = Node::new(&Config::new(1, 1), group(&disk)).unwrap();
    node.campaign().unwrap();
    run(&mut node);
    node.propose("one").unwrap();
    assert_eq!(run(&mut node), ["one"]);
    drop(node);
    let storage = open(&disk).unwrap().group(1).unwrap();
    let mut node = Node::new(&Config::new(1, 1), storage).unwrap();
    node.campaign().unwrap();
    assert_eq!(run(&mut node), ["", "one", ""]);
}

/// The same program for either storage type. Only the line that opens the storage differs.
macro_rules! run_on {
    ($storage:expr) => {
        || -> Result<u64, raftcore::Error> {
            let mut node = Node::new(&Config::new(1, 1), $storage)?;
            node.campaign()?;
            while let Some(ready) = node.ready()? {
                node.storage_mut().persist(&ready)?;
                node.advance(ready)?;
            }
            let applied = node.storage().last_index()?;
            node.storage_mut().create_snapshot(applied, None, Bytes::from("state"))?;
            node.storage_mut().compact(applied)?;
            Ok(node.storage().first_index()?.0)
        }
    };
}

#[test]
fn group_storage_is_a_drop_in_replacement_for_memory_storage() {
    let members = ConfState::with_voters([1]);
    let in_memory = run_on!(MemoryStorage::with_conf_state(members.clone()));
    let folder = open(&SimDisk::new(1)).unwrap();
    let durable = run_on!(folder.create_group(1, members.clone()).unwrap());
    assert_eq!((in_memory(), durable()), (Ok(2), Ok(2)));
}

#[test]
fn a_restarted_node_knows_the_members_of_its_last_applied_entry() {
    let disk = SimDisk::new(1);
    let storage = group(&disk);
    let learner = ConfChange { kind: ConfChangeKind::AddLearner, node: 2, ..<_>::default() };
    let (kind, data) = encode_conf_change(&learner.into());
    let mut ready = ready([]);
    ready.entries = vec![entry(1, 1, ""), Entry { kind, ..entry(1, 2, data) }].into();
    storage.persist(&ready).unwrap();
    drop(storage);
    let mut config = Config::new(1, 1);
    config.applied = Index(2);
    let node = Node::new(&config, open(&disk).unwrap().group(1).unwrap()).unwrap();
    assert_eq!(node.status().membership.to_conf_state().learners, [2]);
}

#[test]
fn a_node_restarts_from_its_snapshot_without_a_kept_change_that_was_vetoed() {
    for (base, index) in [(0, None), (0, Some(0)), (1, Some(1)), (1, Some(3)), (3, Some(1))] {
        let disk = SimDisk::new(1);
        let storage = group(&disk);
        let (_, members) = storage.initial_state().unwrap();
        let vetoed = ConfChange { kind: ConfChangeKind::AddVoter, node: 9, ..<_>::default() };
        let (kind, data) = encode_conf_change(&vetoed.into());
        let mut log = ready([]);
        let change = Entry { kind, ..entry(1, 2, data) };
        log.entries = vec![entry(1, 1, ""), change, entry(1, 3, ""), entry(1, 4, "")].into();
        storage.persist(&log).unwrap();
        storage.create_snapshot(Index(3), Some(members.clone()), "").unwrap();
        if base > 0 {
            storage.compact(Index(base)).unwrap();
        }
        for applied in [3, 4] {
            let mut config = Config::new(1, 1);
            (config.applied, config.membership_index) = (Index(applied), index.map(Index));
            let started = Node::new(&config, storage.clone()).unwrap().status().membership;
            assert_eq!(started.to_conf_state(), members, "{base} {index:?} {applied}");
        }
    }
}

#[test]
fn appended_entries_replace_the_tail_and_gaps_are_rejected() {
    let storage = group(&SimDisk::new(1));
    storage.persist(&ready((1..=6).map(|index| (1, index)))).unwrap();
    storage.persist(&ready([(2, 4), (2, 5)])).unwrap();
    let entries = storage.entries(Index(1), Index(6), u64::MAX).unwrap();
    assert_eq!(terms(&entries), [(1, 1), (1, 2), (1, 3), (2, 4), (2, 5)]);
    let error = storage.persist(&ready([(2, 7)])).unwrap_err();
    assert_eq!(error.kind, ErrorKind::Refused);
    let gap = StorageError::Gap { expected: Index(6), got: Index(7) };
    assert_eq!(StorageError::from(error), gap);
    assert!(storage.persist(&ready([(2, 6), (2, 8)])).is_err());
    assert_eq!(storage.last_index(), Ok(Index(5)));
    assert_eq!(storage.entries(Index(1), Index(7), 9), Err(StorageError::Unavailable));
    compact(&storage, 2);
    assert_eq!(storage.entries(Index(2), Index(3), 9), Err(StorageError::Compacted));
    assert_eq!(storage.compact(Index(2)).unwrap_err().kind, ErrorKind::Refused);
    // Entries that are already compacted are skipped.
    storage.persist(&ready((1..=3).map(|index| (3, index)))).unwrap();
    assert_eq!(terms(&storage.entries(Index(3), Index(4), 9).unwrap()), [(3, 3)]);
}

#[test]
fn compaction_needs_a_recent_enough_snapshot_or_stored_membership() {
    let storage = group(&SimDisk::new(1));
    storage.persist(&ready((1..=6).map(|index| (1, index)))).unwrap();
    let refused = |index| storage.compact(Index(index)).unwrap_err();
    assert_eq!(refused(1).kind, ErrorKind::NeedsSnapshot);
    storage.create_snapshot(Index(3), None, b"state").unwrap();
    assert_eq!(
        refused(4).to_string(),
        "compaction needs a newer snapshot, group 1: cannot compact up to 4: the stored snapshot \
         or membership only covers index 3"
    );
    assert_eq!(storage.first_index(), Ok(Index(1)));
    // The `compact` helper stores a membership as of index 2, and compacts up to there. That
    // membership is too old for the second call, which compacts up to 3. The call succeeds anyway,
    // because the snapshot above was taken at index 3.
    compact(&storage, 2);
    storage.compact(Index(3)).unwrap();
    // The `compact` helper stores the membership but no snapshot. That is enough for compaction,
    // and is what an application with a durable state machine does.
    compact(&storage, 5);
    assert_eq!(refused(7).kind, ErrorKind::Refused);
}

#[test]
fn reads_return_the_new_entries_after_an_overwrite_both_before_and_after_the_sync() {
    let mut options = small_options();
    options.memory_bytes = 0;
    let folder = Folder::open_on(Arc::new(SimDisk::new(1)), &options).unwrap();
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    storage.persist(&ready([(1, 1), (1, 2), (2, 3), (2, 4)])).unwrap();
    // In the log of the leader of term 3, entries 3 and 4 are from term 1. They overwrite this
    // node's entries 3 and 4 from term 2.
    let expected = [(1, 1), (1, 2), (1, 3), (1, 4), (3, 5)];
    storage.write(&ready(expected[2..].iter().copied())).unwrap();
    assert_eq!(terms(&storage.entries(Index(1), Index(6), u64::MAX).unwrap()), expected);
    folder.sync().unwrap();
    assert_eq!(terms(&storage.entries(Index(1), Index(6), u64::MAX).unwrap()), expected);
}

#[test]
fn reads_from_memory_and_disk_respect_the_size_limit() {
    let disk = SimDisk::new(1);
    let storage = group(&disk);
    for first in (1..60).step_by(3) {
        storage.persist(&ready((first..first + 3).map(|index| (1, index)))).unwrap();
    }
    let one = storage.entries(Index(1), Index(2), 0).unwrap().encoded_bytes();
    for low in 1..=60 {
        for count in [1, 2, 7, 30] {
            let read = storage.entries(Index(low), Index(61), one * count).unwrap();
            let expected = (low..61).take(count as usize).map(|index| (1, index));
            assert_eq!(terms(&read), expected.collect::<Vec<_>>());
        }
    }
}

#[test]
fn memory_is_bounded_and_older_entries_are_read_without_blocking_the_node() {
    let disk = SimDisk::new(1);
    let mut options = small_options();
    options.blocking_reads = false;
    let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    for index in 1..=100 {
        storage.persist(&ready([(1, index)])).unwrap();
        assert!(folder.metrics().bytes_in_memory <= options.memory_bytes);
    }
    assert_eq!(storage.entries(Index(99), Index(101), u64::MAX).unwrap().len(), 2);
    let read = || storage.entries(Index(3), Index(101), 2000);
    let waiting = storage.clone().with_blocking_reads(true);
    assert_eq!(waiting.entries(Index(3), Index(101), u64::MAX).unwrap().len(), 98);
    assert_eq!(read(), Err(StorageError::TemporarilyUnavailable));
    assert_eq!(folder.fetch().unwrap(), [1]);
    let entries = read().unwrap();
    assert_eq!(terms(&entries)[..2], [(1, 3), (1, 4)]);
    assert!(entries.len() > 10);
    assert!(folder.fetch().unwrap().is_empty());
}

#[test]
fn release_memory_evicts_only_durable_entries() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    (1..=2).for_each(|index| storage.persist(&ready([(1, index)])).unwrap());
    storage.write(&ready([(1, 3)])).unwrap();
    let impatient = storage.clone().with_blocking_reads(false);
    let in_memory_after = |index| {
        storage.release_memory(Index(index));
        [1, 2, 3].map(|at| impatient.entries(Index(at), Index(at + 1), u64::MAX).is_ok())
    };
    assert_eq!(in_memory_after(1), [false, true, true]);
    assert_eq!(in_memory_after(3), [false, false, true]);
    folder.sync().unwrap();
    assert_eq!(in_memory_after(3), [false; 3]);
    assert_eq!(folder.metrics().bytes_in_memory, 0);
    let all = storage.entries(Index(1), Index(4), u64::MAX).unwrap();
    assert_eq!(terms(&all), [(1, 1), (1, 2), (1, 3)]);
}

#[test]
fn one_sync_makes_the_readies_of_many_groups_durable() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    let groups: Vec<_> =
        (1..=20).map(|id| folder.create_group(id, Default::default()).unwrap()).collect();
    folder.sync().unwrap();
    let before = disk.operations();
    for storage in &groups {
        storage.write_with(&ready([(1, 1)]), &[(5, b"record")]).unwrap();
    }
    folder.sync().unwrap();
    assert_eq!(disk.operations(), before + 1);
    folder.sync().unwrap();
    assert_eq!(disk.operations(), before + 1, "a sync with nothing to write accessed the disk");
    let copy = open(&disk.copy()).unwrap();
    for storage in groups {
        assert_eq!(Group::read(&copy.group(storage.id()).unwrap()), Group::read(&storage));
    }
}

#[test]
fn copied_entries_keep_their_age() {
    let folder = open(&SimDisk::new(1)).unwrap();
    let [older, newer, busy] =
        [1, 2, 3].map(|id| folder.create_group(id, ConfState::with_voters([1])).unwrap());
    for idle in [&older, &newer] {
        idle.persist(&ready([(1, 1)])).unwrap();
        idle.create_snapshot(Index(1), None, "state").unwrap();
        fill_files(&busy, 3);
    }
    compact_all(&busy);
    folder.sync().unwrap();
    assert!(folder.metrics().segments < 4, "the entries were not copied");
    assert_eq!(folder.old_entries(0, 0), [(1, Index(1)), (2, Index(1))]);
    assert_eq!(folder.old_entries(1, 0), [(1, Index(1))]);
    assert_eq!(folder.old_entries(1000, 0), []);
}

#[test]
fn old_files_are_freed_despite_entries_of_idle_groups() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    let idle = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    idle.persist(&ready((1..=9).map(|index| (1, index)))).unwrap();
    // Overwrite the tail of these entries and compact their head, so that only the middle of the
    // stored record is still live.
    idle.persist(&ready([(2, 7)])).unwrap();
    compact(&idle, 2);
    let mut expected = Group::read(&idle);
    let busy = folder.create_group(2, ConfState::with_voters([1])).unwrap();
    for index in 1..=1000 {
        busy.persist(&ready([(1, index)])).unwrap();
        if index > 5 {
            compact(&busy, index - 5);
        }
        assert!(folder.metrics().segments < 8);
        if index == 30 {
            // These entries go into a later log file than the idle group's first entries.
            idle.persist(&ready([(2, 8), (2, 9)])).unwrap();
            expected = Group::read(&idle);
        }
        if index % 20 == 0 {
            let copy = open(&disk.copy()).unwrap();
            assert_eq!(Group::read(&copy.group(1).unwrap()), expected);
        }
    }
    assert_eq!(Group::read(&idle), expected);
    assert!(!disk.list().unwrap().contains(&"0000000001.log".to_owned()));
    assert_eq!(Group::read(&open(&disk).unwrap().group(1).unwrap()), expected);
}

#[test]
fn groups_are_created_listed_and_deleted_durably() {
    let disk = SimDisk::new(1);
    let folder = open(&disk).unwrap();
    for id in [7, 3] {
        folder.create_group(id, Default::default()).unwrap().persist(&ready([(1, 1)])).unwrap();
    }
    assert_eq!(
        folder.create_group(3, Default::default()).unwrap_err().kind,
        ErrorKind::GroupExists
    );
    let deleted = folder.group(3).unwrap();
    folder.delete_group(3).unwrap();
    folder.sync().unwrap();
    assert_eq!(deleted.persist(&ready([(1, 2)])).unwrap_err().kind, ErrorKind::UnknownGroup);
    let folder = open(&disk).unwrap();
    assert_eq!(folder.groups(), [7]);
    let again = folder.create_group(3, Default::default()).unwrap();
    assert_eq!(again.last_index(), Ok(Index(0)), "the deleted group's entries still exist");
}

#[test]
fn incomplete_write_after_a_crash_is_reported() {
    let disk = SimDisk::new(9);
    let storage = group(&disk);
    storage.persist(&ready([(1, 1)])).unwrap();
    // Zeros in the middle of the last batch: a sector that never reached the disk.
    storage.persist(&ready((2..30).map(|index| (1, index)))).unwrap();
    let file = disk.open("0000000001.log").unwrap();
    file.write(2048, &[0; 512]).unwrap();
    let lines = Arc::new(Mutex::new(Vec::new()));
    let mut options = small_options();
    let kept = lines.clone();
    options.log = Some(Arc::new(move |line: &str| kept.lock().unwrap().push(line.to_owned())));
    let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
    assert_eq!(folder.group(1).unwrap().last_index(), Ok(Index(1)));
    assert_eq!(folder.metrics().unfinished_writes, 1);
    let lines = lines.lock().unwrap();
    assert_eq!(lines[0], "discarded an incomplete write, file 0000000001.log, offset 1024");
    assert_eq!(open(&disk).unwrap().metrics().unfinished_writes, 0);
}

#[test]
fn a_warning_is_logged_when_a_snapshot_takes_its_members_from_log_entries() {
    let lines = Arc::new(Mutex::new(Vec::new()));
    let mut options = small_options();
    let kept = lines.clone();
    options.log = Some(Arc::new(move |line: &str| kept.lock().unwrap().push(line.to_owned())));
    let folder = Folder::open_on(Arc::new(SimDisk::new(1)), &options).unwrap();
    let storage = folder.create_group(1, ConfState::with_voters([1])).unwrap();
    let change = ConfChange { node: 2, ..Default::default() };
    let (kind, data) = encode_conf_change(&change.into());
    let mut ready = Ready::default();
    ready.entries = vec![entry(1, 1, ""), Entry { kind, ..entry(1, 2, data) }].into();
    storage.write(&ready).unwrap();
    for index in [1, 2] {
        storage.create_snapshot(Index(index), None, "").unwrap();
    }
    let lines = lines.lock().unwrap();
    assert_eq!(lines.len(), 1, "{lines:?}");
    assert!(lines[0].starts_with("group 1: the snapshot at index 2 took membership"), "{lines:?}");
}
