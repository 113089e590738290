//! Fuzzes the durable log with a batch of arbitrary records that have valid checksums. The log must
//! either refuse them, or stay readable, writable and reopenable.
#![no_main]

use std::sync::Arc;

use raftcore::{Config, Node, Ready, Storage};
use raftcore_log::{Folder, Options, SimDisk};

fn open(disk: &SimDisk) -> Option<Folder> {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes) = (8192, 8192);
    Folder::open_on(Arc::new(disk.clone()), &options).ok()
}

/// Reads every group's log and snapshot. Returns each group's id, last index and number of entries.
fn read(folder: &Folder) -> Vec<(u64, u64, usize)> {
    let groups = folder.groups().into_iter();
    let group = groups.map(|id| {
        let storage = folder.group(id).expect("it was listed");
        let (first, last) = (storage.first_index(), storage.last_index());
        let (first, last) = (first.expect("a first index"), last.expect("a last index"));
        let entries = storage.entries(first, last.next(), u64::MAX);
        let _ = storage.snapshot();
        let mut config = Config::new(1, 1);
        config.applied = first.prev();
        let _ = Node::new(&config, storage);
        (id, last.0, entries.map_or(0, |entries| entries.len()))
    });
    group.collect()
}

libfuzzer_sys::fuzz_target!(|data: &[u8]| {
    let disk = SimDisk::new(1);
    drop(open(&disk).expect("a new log"));
    disk.forge_batch("0000000001.log", 1, 2, data).expect("the first file");
    let Some(folder) = open(&disk) else { return };
    let before = read(&folder);
    for id in folder.groups() {
        let ready = Ready::default();
        let storage = folder.group(id).expect("it was listed");
        storage
            .write_with(&ready, &[(1, b"record")])
            .expect("a write to the open log should succeed");
    }
    folder.sync().expect("the disk works");
    drop(folder);
    let folder = open(&disk).expect("the log should reopen after its own writes");
    assert_eq!(read(&folder), before);
});
