//! The Rust program of the log benchmark, `benches/log/run`. Each invocation measures one log
//! implementation: it appends and syncs batches of entries, or opens the log that an earlier
//! invocation wrote. The action `compare` alternates between raftcore's log and raw disk writes,
//! because a disk's speed varies from moment to moment. The result is printed as a line of JSON.

use std::error::Error;
use std::fs::{File, OpenOptions};
use std::io::IoSlice;
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use bytes::Bytes;
use memmap2::{Advice, MmapMut};
use raftcore::{ConfState, Config, Entry, HardState, Index, Node, Ready, Storage, Term};
use raftcore_log::GroupStorage;
use rustix::fs::OFlags;
use rustix::io::{ReadWriteFlags, pwritev2};
use rustix::time::{ClockId, clock_gettime};

type Result<T> = std::result::Result<T, Box<dyn Error>>;

/// A log implementation under test. Only `append` is timed, not `prepare`: a real Raft node has
/// already created its entries when it passes them to the log.
trait Log {
    /// Prepares a batch of entries that starts at this index.
    fn prepare(&mut self, first: u64);

    /// Appends the prepared batch, and returns when it is durable.
    fn append(&mut self) -> Result<()>;
}

struct Work {
    folder: PathBuf,
    entries: u64,
    batch: u64,
    bytes: usize,
}

fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [contender, action, folder, entries, batch, bytes] = arguments.as_slice() else {
        return Err("usage: CONTENDER append|open|compare FOLDER ENTRIES BATCH BYTES".into());
    };
    let work = Work {
        folder: folder.into(),
        entries: entries.parse()?,
        batch: batch.parse()?,
        bytes: bytes.parse()?,
    };
    match (contender.as_str(), action.as_str()) {
        ("raftcore-log", "append") => measure(&work, Raftcore::new(&work)?),
        ("sqlite", "append") => measure(&work, Sqlite::new(&work)?),
        ("floor", "append") => measure(&work, Floor::new(&work)?),
        ("raftcore-log", "compare") => compare(&work),
        ("raftcore-log", "open") => open_log(&work),
        ("sqlite", "open") => open_sqlite(&work),
        _ => Err("unknown log implementation or action".into()),
    }
}

/// User and system time of all threads of this process.
fn cpu_time() -> Duration {
    let time = clock_gettime(ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

fn measure(work: &Work, mut log: impl Log) -> Result<()> {
    let (mut times, mut cpu) = (Vec::new(), Duration::ZERO);
    for first in (1..=work.entries).step_by(work.batch as usize) {
        log.prepare(first);
        let (start, cpu_before) = (Instant::now(), cpu_time());
        log.append()?;
        times.push(start.elapsed());
        cpu += cpu_time() - cpu_before;
    }
    let (batches, sum) = (times.len(), times.iter().sum::<Duration>());
    times.sort_unstable();
    println!(
        "{{\"p50_us\": {:.1}, \"p99_us\": {:.1}, \"mean_us\": {:.1}, \"cpu_ns_per_entry\": {:.1}}}",
        times[batches / 2].as_secs_f64() * 1e6,
        times[batches * 99 / 100].as_secs_f64() * 1e6,
        sum.as_secs_f64() * 1e6 / batches as f64,
        cpu.as_secs_f64() * 1e9 / (batches as u64 * work.batch) as f64,
    );
    Ok(())
}

/// Times the log and the raw-write baseline, alternating every 25 batches. Reports the median
/// latencies, and also the 10th percentiles, which are less affected by other programs. The log is
/// compacted periodically, so that it reuses its files, as in a running service.
fn compare(work: &Work) -> Result<()> {
    const TURN: usize = 25;
    const COMPACTED_TURNS: usize = 8;
    let (mut log, mut floor) = (Raftcore::new(work)?, Floor::new(work)?);
    let mut times = [Vec::new(), Vec::new()];
    let firsts: Vec<u64> = (1..=work.entries).step_by(work.batch as usize).collect();
    for (turn, firsts) in firsts.chunks(TURN).enumerate() {
        if turn % COMPACTED_TURNS == COMPACTED_TURNS - 1 {
            let applied = Index(firsts[0] - 1);
            log.storage.set_conf_state(applied, ConfState::with_voters([1]))?;
            log.storage.compact(applied)?;
        }
        for &first in firsts {
            log.prepare(first);
            times[0].push(time(&mut log)?);
        }
        for &first in firsts {
            // Build an unused batch, so that the disk idles as long before this raw write (`floor`)
            // as before each log append in the loop above. This keeps the comparison fair, because
            // a disk is slower after it has been idle.
            log.prepare(first);
            floor.prepare(first);
            times[1].push(time(&mut floor)?);
        }
    }
    times.iter_mut().for_each(|times| times.sort_unstable());
    let at = |part: usize| {
        let [log, floor] = times.each_ref().map(|it| it[it.len() / part].as_secs_f64() * 1e6);
        (log, floor, log / floor)
    };
    let ((log, floor, ratio), (fast_log, fast_floor, fast_ratio)) = (at(2), at(10));
    println!(
        "{{\"log_us\": {log:.1}, \"floor_us\": {floor:.1}, \"ratio\": {ratio:.3}, \
         \"fast_log_us\": {fast_log:.1}, \"fast_floor_us\": {fast_floor:.1}, \
         \"fast_ratio\": {fast_ratio:.3}}}"
    );
    Ok(())
}

fn time(log: &mut impl Log) -> Result<Duration> {
    let start = Instant::now();
    log.append()?;
    Ok(start.elapsed())
}

struct Raftcore {
    storage: GroupStorage,
    batch: u64,
    data: Bytes,
    ready: Ready,
}

impl Raftcore {
    fn new(work: &Work) -> Result<Self> {
        let storage = raftcore_log::open(&work.folder, ConfState::with_voters([1]))?;
        let data = vec![7; work.bytes].into();
        Ok(Self { storage, batch: work.batch, data, ready: Ready::default() })
    }
}

impl Log for Raftcore {
    fn prepare(&mut self, first: u64) {
        let entry = |index| Entry {
            term: Term(1),
            index: Index(index),
            data: self.data.clone(),
            ..Entry::default()
        };
        self.ready.entries = (first..first + self.batch).map(entry).collect();
        let commit = Index(first - 1);
        self.ready.hard_state = Some(HardState { term: Term(1), vote: None, commit });
        self.ready.must_sync = true;
    }

    fn append(&mut self) -> Result<()> {
        Ok(self.storage.persist(&self.ready)?)
    }
}

/// Opens the log and creates a node.
fn open_log(work: &Work) -> Result<()> {
    let start = Instant::now();
    let storage = raftcore_log::open(&work.folder, ConfState::with_voters([1]))?;
    let last = storage.last_index()?;
    let mut config = Config::new(1, 42);
    config.applied = storage.first_index()?.prev();
    let node = Node::new(&config, storage)?;
    report_open(start.elapsed(), last.0)?;
    drop(node);
    Ok(())
}

fn report_open(elapsed: Duration, entries: u64) -> Result<()> {
    let status = std::fs::read_to_string("/proc/self/status")?;
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap_or_default();
    let kib: f64 = peak.trim().trim_end_matches(" kB").parse()?;
    println!(
        "{{\"open_ms\": {:.1}, \"cpu_ms\": {:.1}, \"peak_mb\": {:.1}, \"entries\": {entries}}}",
        elapsed.as_secs_f64() * 1e3,
        cpu_time().as_secs_f64() * 1e3,
        kib / 1000.0
    );
    Ok(())
}

fn database(folder: &Path) -> Result<rusqlite::Connection> {
    std::fs::create_dir_all(folder)?;
    let database = rusqlite::Connection::open(folder.join("log.db"))?;
    database.pragma_update(None, "journal_mode", "WAL")?;
    database.pragma_update(None, "synchronous", "FULL")?;
    database.execute(
        "CREATE TABLE IF NOT EXISTS log (i INTEGER PRIMARY KEY, term INTEGER, data BLOB)",
        [],
    )?;
    Ok(database)
}

struct Sqlite {
    database: rusqlite::Connection,
    batch: u64,
    data: Vec<u8>,
    first: u64,
}

impl Sqlite {
    fn new(work: &Work) -> Result<Self> {
        let database = database(&work.folder)?;
        Ok(Self { database, batch: work.batch, data: vec![7; work.bytes], first: 1 })
    }
}

impl Log for Sqlite {
    fn prepare(&mut self, first: u64) {
        self.first = first;
    }

    fn append(&mut self) -> Result<()> {
        let transaction = self.database.transaction()?;
        let mut insert = transaction.prepare_cached("INSERT INTO log VALUES (?, 1, ?)")?;
        for index in self.first..self.first + self.batch {
            insert.execute((index as i64, &self.data))?;
        }
        drop(insert);
        Ok(transaction.commit()?)
    }
}

fn open_sqlite(work: &Work) -> Result<()> {
    let start = Instant::now();
    let database = database(&work.folder)?;
    let count = database
        .query_row("SELECT count(*), sum(length(data)) FROM log", [], |row| row.get::<_, i64>(0))?
        as u64;
    report_open(start.elapsed(), count)
}

/// The block size for direct I/O, in bytes.
const BLOCK: usize = 4096;
/// The size of a huge page.
const HUGE_PAGE: usize = 2 << 20;
/// The size of the file that `Floor`, the raw-write baseline, writes to.
const FLOOR_BYTES: u64 = 64 << 20;

/// The lower bound for any log: one synced direct write of the same bytes, from a huge page into a
/// preallocated file.
struct Floor {
    file: File,
    buffer: MmapMut,
    /// `bytes` is the length of each write. `offset` is the position in the file of the next write.
    bytes: usize,
    offset: u64,
}

impl Floor {
    fn new(work: &Work) -> Result<Self> {
        std::fs::create_dir_all(&work.folder)?;
        let path = work.folder.join("floor");
        // Each write has the size that raftcore's log needs for the same batch of entries.
        let bytes = work.batch as usize * (work.bytes + 5) * 512 / 500;
        let bytes = bytes.next_multiple_of(BLOCK);
        let file = OpenOptions::new().write(true).create(true).truncate(true).open(&path)?;
        let zeros = vec![0; 1 << 20];
        for offset in (0..FLOOR_BYTES).step_by(zeros.len()) {
            file.write_all_at(&zeros, offset)?;
        }
        file.sync_all()?;
        let flags = OFlags::DIRECT.bits() as i32;
        let file = OpenOptions::new().write(true).custom_flags(flags).open(path)?;
        let mut buffer = MmapMut::map_anon(2 * HUGE_PAGE)?;
        buffer.advise(Advice::HugePage)?;
        buffer.fill(7);
        Ok(Self { file, buffer, bytes, offset: 0 })
    }
}

impl Log for Floor {
    fn prepare(&mut self, _: u64) {
        if self.offset + self.bytes as u64 > FLOOR_BYTES {
            self.offset = 0;
        }
    }

    fn append(&mut self) -> Result<()> {
        let start = self.buffer.as_ptr().align_offset(HUGE_PAGE);
        let data = IoSlice::new(&self.buffer[start..start + self.bytes]);
        let written = pwritev2(&self.file, &[data], self.offset, ReadWriteFlags::DSYNC)?;
        self.offset += self.bytes as u64;
        if written == self.bytes { Ok(()) } else { Err("a short write".into()) }
    }
}
