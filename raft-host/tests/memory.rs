//! What a group at rest takes in memory.
//!
//! It is a program of its own with one test, because it counts what the whole process allocates.

#[allow(dead_code, reason = "the other tests use all of it")]
#[path = "it/support.rs"]
mod support;

use std::alloc::{GlobalAlloc, Layout, System};
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use support::{Cluster, List, wait_for};

struct Counting;

static BYTES: AtomicI64 = AtomicI64::new(0);

// SAFETY: every call goes to the system's allocator unchanged.
unsafe impl GlobalAlloc for Counting {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        BYTES.fetch_add(layout.size() as i64, Ordering::Relaxed);
        // SAFETY: the caller keeps the contract.
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, memory: *mut u8, layout: Layout) {
        BYTES.fetch_sub(layout.size() as i64, Ordering::Relaxed);
        // SAFETY: as above.
        unsafe { System.dealloc(memory, layout) }
    }
}

#[global_allocator]
static ALLOCATOR: Counting = Counting;

#[test]
fn a_group_at_rest_takes_at_most_8_kb() {
    let mut cluster = Cluster::new(&[1, 2, 3]);
    cluster.change = |options| {
        options.on_event = None;
        options.election_timeout = Duration::from_secs(1);
    };
    (1..=3).for_each(|host| cluster.start(host));
    cluster.group(1).propose("a").unwrap();
    let before = BYTES.load(Ordering::Relaxed);
    let all = (2..200).flat_map(|id| cluster.hosts.values().map(move |(host, _)| (id, host)));
    let groups: Vec<_> =
        all.map(|(id, host)| host.group(id, Box::new(List::default())).unwrap()).collect();
    groups.iter().for_each(|group| drop(group.propose("a").unwrap()));
    wait_for("all to rest", || {
        cluster.hosts.values().all(|(host, _)| host.metrics().log.bytes_in_memory == 0)
    });
    let bytes = (BYTES.load(Ordering::Relaxed) - before) / groups.len() as i64;
    println!("{bytes} bytes for each group and host");
    assert!(bytes <= 8 << 10);
}
