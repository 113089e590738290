//! Tests of the log's cost with thousands of groups: write amplification, space amplification, and
//! the I/O done by a single call. The bounds are checked at every sync of every workload.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

use raftcore::{ConfState, Index, Storage};
use raftcore_log::{Folder, GroupStorage, Options, SimDisk};

use crate::support::{compact_all, read_all, write_entries};
use crate::watched::{self, Watch};

const KIB: u64 = 1024;
/// Upper bounds, in bytes, on one group's metadata at the start of a log file, and on the overhead
/// of an entry.
const GROUP_BYTES: u64 = 180;
const ENTRY_OVERHEAD: u64 = 38;

struct Workload {
    disk: SimDisk,
    options: Options,
    folder: Folder,
    watch: Arc<Watch>,
    groups: Vec<GroupStorage>,
    /// For each group, the total size in bytes of its uncompacted entries.
    live: Vec<u64>,
    /// `unsynced` counts the bytes that the workload has written since the last sync. `appended`
    /// counts all bytes that it has written.
    unsynced: u64,
    appended: u64,
    /// The test fails if the disk's count of written bytes passes this limit during a sync.
    write_limit: Arc<AtomicU64>,
}

impl Workload {
    fn new(groups: u64, segment_bytes: u64) -> Self {
        let (disk, mut options) = (SimDisk::new(1), Options::default());
        (options.segment_bytes, options.reserve_bytes) = (segment_bytes, segment_bytes);
        let (folder, watch) = watched::open(&disk, &options);
        let create = |id| folder.create_group(id, ConfState::with_voters([1, 2, 3])).unwrap();
        let groups: Vec<_> = (0..groups).map(create).collect();
        folder.sync().unwrap();
        watch.written.store(0, Relaxed);
        watch.read.store(0, Relaxed);
        let write_limit = Arc::new(AtomicU64::new(u64::MAX));
        let (limit, weak) = (write_limit.clone(), Arc::downgrade(&watch));
        *watch.before_write.lock().unwrap() = Some(Box::new(move || {
            let written = weak.upgrade().unwrap().written.load(Relaxed);
            assert!(written <= limit.load(Relaxed), "a sync wrote more than its limit");
        }));
        let live = vec![0; groups.len()];
        Self { disk, options, folder, watch, groups, live, unsynced: 0, appended: 0, write_limit }
    }

    /// The size of a log file. It grows with the number of groups, because each file starts with
    /// the metadata of all groups.
    fn file_bytes(&self) -> u64 {
        self.options.segment_bytes.max(4 * GROUP_BYTES * self.groups.len() as u64)
    }

    fn append(&mut self, group: usize, count: u64, bytes: u64) {
        write_entries(&self.groups[group], count, bytes as usize);
        self.live[group] += count * (bytes + ENTRY_OVERHEAD);
        self.unsynced += count * (bytes + ENTRY_OVERHEAD);
    }

    fn compact(&mut self, group: usize) {
        if std::mem::take(&mut self.live[group]) > 0 {
            compact_all(&self.groups[group]);
            self.unsynced += GROUP_BYTES;
        }
    }

    /// Syncs, and checks that the sync wrote and read a bounded amount.
    fn sync(&mut self) {
        // Add 8 KiB to the bytes that the workload wrote, because disk writes are padded to whole
        // blocks.
        let own = std::mem::take(&mut self.unsynced) + 8 * KIB;
        self.appended += own;
        let (written, read) = (self.watch.written.load(Relaxed), self.watch.read.load(Relaxed));
        let limit = 6 * own + 5 * self.file_bytes();
        self.write_limit.store(written + limit, Relaxed);
        self.folder.sync().unwrap();
        let written = self.watch.written.load(Relaxed) - written;
        let read = self.watch.read.load(Relaxed) - read;
        assert!(written <= limit && read <= 2 * limit, "{written} written, {read} read for {own}");
    }

    fn check_files(&self) {
        let (used, live) = (self.disk.used(), self.live.iter().sum::<u64>());
        assert!(
            used <= 3 * live + 7 * self.file_bytes(),
            "the files take {used} bytes for {live} bytes of live entries"
        );
    }

    /// Checks the total bytes written and the total file size against their bounds, and checks that
    /// the reopened log has the same contents.
    fn finish(self) {
        let (written, appended) = (self.watch.written.load(Relaxed), self.appended);
        assert!(written <= 5 * appended + self.file_bytes(), "{written} written for {appended}");
        self.check_files();
        let reopened = Folder::open_on(Arc::new(self.disk.copy()), &self.options).unwrap();
        assert!(read_all(&reopened) == read_all(&self.folder));
    }
}

#[test]
fn unused_space_at_the_end_of_log_files_is_not_treated_as_garbage() {
    let mut work = Workload::new(1500, 512 * KIB);
    for _ in 0..45 {
        work.append(0, 20, 10_000);
        work.sync();
    }
    assert!(work.watch.read.load(Relaxed) < 10_000, "entries were copied, but none should be");
    work.finish();
}

#[test]
fn group_metadata_larger_than_a_log_file_is_not_rewritten_with_every_batch() {
    let mut work = Workload::new(3000, 64 * KIB);
    for round in 0..400 {
        work.append(round % 7, 4, 2000);
        work.compact((round + 1) % 7);
        work.sync();
    }
    work.finish();
}

#[test]
fn sync_after_a_compaction_frees_the_files_of_a_write_burst() {
    let mut work = Workload::new(2, 64 * KIB);
    for _ in 0..100 {
        work.append(0, 30, 1000);
        work.append(1, 1, 100);
        work.sync();
    }
    work.compact(0);
    work.sync();
    work.finish();
}

#[test]
fn large_idle_group_is_moved_out_of_old_log_files_gradually() {
    let mut work = Workload::new(2, 64 * KIB);
    for _ in 0..100 {
        work.append(1, 10, 1000);
        work.sync();
    }
    for round in 0..300 {
        // Every tenth batch is longer than a file.
        work.append(0, if round % 10 == 0 { 150 } else { 15 }, 1000);
        work.compact(0);
        work.sync();
        work.check_files();
    }
    assert_eq!(work.groups[1].first_index(), Ok(Index(1)));
    work.finish();
}

#[test]
fn random_workload_of_thousands_of_groups_keeps_io_and_disk_usage_bounded() {
    for seed in 1..=3u64 {
        let mut random = fastrand::Rng::with_seed(seed);
        let mut work = Workload::new(1000 * seed, (256 * KIB) << (seed % 3));
        for _ in 0..500 {
            for _ in 0..=random.u64(..30) {
                // A few groups are busy. The other groups seldom write, so their entries pin old
                // files.
                if random.u64(..4) == 0 {
                    work.append(random.u64(..1000 * seed) as usize, 1, random.u64(..300));
                } else {
                    work.append(random.u64(..10) as usize, random.u64(1..=4), random.u64(..2000));
                }
            }
            work.compact(random.u64(..12) as usize);
            work.sync();
            work.check_files();
        }
        work.finish();
    }
}

#[cfg(target_os = "linux")]
#[test]
fn cpu_time_of_opening_is_linear_in_the_number_of_groups_with_snapshots() {
    fn processor_seconds() -> f64 {
        let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
        // SAFETY: the pointer is valid for the call.
        assert_eq!(unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &mut time) }, 0);
        time.tv_sec as f64 + time.tv_nsec as f64 / 1e9
    }
    let seconds_to_open = |groups| {
        let (disk, options) = (SimDisk::new(1), crate::support::small_options());
        let (folder, watch) = watched::open(&disk, &options);
        watch.skips_folder_syncs.store(true, Relaxed);
        for id in 0..groups {
            let storage = folder.create_group(id, ConfState::default()).unwrap();
            write_entries(&storage, 1, 1);
            storage.create_snapshot(Index(1), None, b"state").unwrap();
        }
        folder.sync().unwrap();
        let once = |_| {
            let start = processor_seconds();
            Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
            processor_seconds() - start
        };
        (0..3).map(once).fold(f64::MAX, f64::min)
    };
    let (few, many) = (seconds_to_open(500), seconds_to_open(8000));
    assert!(
        many < 60.0 * few,
        "opening took {many} s for 8000 groups but {few} s for 500: not linear"
    );
}
