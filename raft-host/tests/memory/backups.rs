//! A backup and a restore do not hold the state in memory. `BACKUP_MEGABYTES` sets the state's
//! size.

use std::fs::{self, File};
use std::io::{self, Read, Write};
use std::sync::atomic::Ordering;
use std::time::Instant;

use raftcore_host::{ApplyError, At, FirstStart, Host, StateMachine, restore_backup};

use crate::support::Cluster;
use crate::{BYTES, PEAK, alone};

const MEGABYTE: usize = 1 << 20;
const LIMIT: i64 = 8 << 20;

/// A state machine whose state has this many megabytes. The state is never held in memory: it is
/// generated while being saved, and verified while being restored.
struct Streamed(usize);

fn page(number: usize) -> Vec<u8> {
    number.to_le_bytes().repeat(4096 / size_of::<usize>())
}

impl StateMachine for Streamed {
    fn apply(&mut self, _: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn read(&self, _: &[u8]) -> Vec<u8> {
        self.0.to_string().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        (0..self.0 * MEGABYTE / 4096).try_for_each(|number| out.write_all(&page(number)))
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        let (mut found, mut pages) = ([0; 4096], 0);
        while from.read_exact(&mut found).is_ok() {
            assert!(found[..] == page(pages), "page {pages} has changed");
            pages += 1;
        }
        self.0 = pages * 4096 / MEGABYTE;
        Ok(())
    }
}

/// Calls `step`, and checks how much the allocated memory grows meanwhile.
fn measured<T>(name: &str, step: impl FnOnce() -> T) -> T {
    let (before, start) = (BYTES.load(Ordering::Relaxed), Instant::now());
    PEAK.store(before, Ordering::Relaxed);
    let result = step();
    let growth = PEAK.load(Ordering::Relaxed) - before;
    println!("{name}: {} KiB at most, {:.1?}", growth >> 10, start.elapsed());
    assert!(growth < LIMIT, "{name} takes {growth} bytes");
    result
}

#[test]
fn a_backup_and_a_restore_use_at_most_8_mb_of_memory() {
    let _alone = alone();
    let megabytes = std::env::var("BACKUP_MEGABYTES").map_or(24, |it| it.parse().unwrap());
    let (old, new) = (Cluster::new(&[1]), Cluster::new(&[1]));
    let open = |cluster: &Cluster, megabytes| {
        let mut options = cluster.options(1);
        options.first_start = FirstStart::Found;
        let host = Host::open(cluster.path(1), &options).unwrap();
        (host.group(1, Box::new(Streamed(megabytes))).unwrap(), host)
    };
    let (group, _host) = open(&old, megabytes);
    group.propose("a").unwrap();
    let path = old.folder.join("backup");
    measured("backup", || group.backup(&mut File::create(&path).unwrap())).unwrap();
    assert!(fs::metadata(&path).unwrap().len() > (megabytes * MEGABYTE) as u64);
    let mut file = File::open(&path).unwrap();
    measured("restore", || restore_backup(&mut file, &new.path(1), 1, new.addresses.clone()))
        .unwrap();
    let (group, _host) = measured("start", || open(&new, 0));
    assert_eq!(group.read(""), Ok(megabytes.to_string().into()));
    // On Linux, print the process's peak memory use, which also includes memory that does not come
    // from the allocator.
    let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
    status.lines().filter(|line| line.starts_with("VmHWM")).for_each(|line| println!("{line}"));
}
