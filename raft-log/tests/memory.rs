//! The log's memory use for idle groups, and for a long log of small batches.
//!
//! This is a separate binary with one test, because it counts the allocations of the whole process.

use std::alloc::{GlobalAlloc, Layout, System};
use std::path::PathBuf;
use std::sync::atomic::{AtomicI64, Ordering};

use raftcore::{ConfState, Config, Entry, HardState, Index, Node, NodeId, Ready, Term};
use raftcore_log::{Folder, GroupStorage, Options};

struct Counting;

static BYTES: AtomicI64 = AtomicI64::new(0);

// SAFETY: every call goes to the system's allocator unchanged.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        BYTES.fetch_add(layout.size() as i64, Ordering::Relaxed);
        // SAFETY: the caller upholds the contract of `GlobalAlloc`.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        BYTES.fetch_sub(layout.size() as i64, Ordering::Relaxed);
        // SAFETY: the caller upholds the contract of `GlobalAlloc`.
        unsafe { System.dealloc(memory, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

/// Runs `act`, which creates `count` objects. Returns the bytes left allocated per object, and the
/// result of `act`.
fn bytes_each<T>(count: u64, act: impl FnOnce() -> T) -> (i64, T) {
    let before = BYTES.load(Ordering::Relaxed);
    let result = act();
    ((BYTES.load(Ordering::Relaxed) - before) / count as i64, result)
}

fn append(storage: &GroupStorage, indexes: std::ops::RangeInclusive<u64>) {
    let hard_state =
        HardState { term: Term(1), vote: NodeId::new(1), commit: Index(*indexes.start()) };
    let data = vec![7; 128];
    let entry = |index| Entry {
        term: Term(1),
        index: Index(index),
        data: data.clone().into(),
        ..Entry::default()
    };
    let mut ready = Ready::default();
    ready.entries = indexes.map(entry).collect();
    ready.hard_state = Some(hard_state);
    storage.write(&ready).unwrap();
}

/// A folder that keeps no entries in memory once they are durable.
struct Temporary {
    path: PathBuf,
    folder: Folder,
}

impl Temporary {
    fn new(name: &str) -> Self {
        let path = std::env::temp_dir().join(format!("raftcore-log-{name}-{}", std::process::id()));
        let _ = std::fs::remove_dir_all(&path);
        let mut options = Options::default();
        (options.segment_bytes, options.memory_bytes) = (4 << 20, 0);
        let folder = Folder::open(&path, &options).unwrap();
        Self { path, folder }
    }
}

impl Drop for Temporary {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.path);
    }
}

#[test]
fn idle_groups_and_small_batches_use_little_memory() {
    const GROUPS: u64 = 2000;
    const BATCHES: u64 = 1000;
    let members = ConfState::with_voters([1, 2, 3]);

    let many = Temporary::new("many-groups");
    let (storage_bytes, storages) = bytes_each(GROUPS, || {
        let create = |id| many.folder.create_group(id, members.clone()).unwrap();
        let storages: Vec<GroupStorage> = (1..=GROUPS).map(create).collect();
        for first in (1..=20).step_by(4) {
            storages.iter().for_each(|storage| append(storage, first..=first + 3));
            many.folder.sync().unwrap();
        }
        storages
    });
    assert!(storage_bytes < 1500, "an idle group uses too much memory: {storage_bytes} bytes");
    let (node_bytes, _nodes) = bytes_each(GROUPS, || {
        let node = |storage: &GroupStorage| Node::new(&Config::new(1, 1), storage.clone()).unwrap();
        storages.iter().map(node).collect::<Vec<_>>()
    });
    assert!(node_bytes < 1500, "an idle node uses too much memory: {node_bytes} bytes");

    let one = Temporary::new("small-batches");
    let storage = one.folder.create_group(1, members).unwrap();
    let (batch_bytes, ()) = bytes_each(BATCHES, || {
        for index in 1..=BATCHES {
            append(&storage, index..=index);
            one.folder.sync().unwrap();
        }
    });
    assert!(batch_bytes < 30, "a batch uses too much memory: {batch_bytes} bytes");
}
