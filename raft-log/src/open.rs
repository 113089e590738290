//! Opening a folder: reading the log back, distinguishing an incomplete write from damage, and
//! removing the leftovers of a crash.
//!
//! A batch is written only after the previous batch is durable. So if a sector of a batch still has
//! its old contents, that batch is the last one and its sync never completed. Such a batch is
//! discarded. If every sector of a batch was written, a wrong checksum means that the data was
//! corrupted later, and opening fails.

mod salvage;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::batch::MAX_BATCH_BYTES;
use crate::buffer::AlignedBytes;
use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind, Leftovers};
use crate::folder::{Metrics, Options, Segment, Shared, State, lock};
use crate::group::Groups;
use crate::identity::{IDENTITY, Identity, LastFile, NEW_IDENTITY, cut_short};
use crate::open_files::OpenFiles;
use crate::reclaim::Reclaim;
use crate::record::{BATCH_HEADER, Record, Records};
use crate::removal::Removal;
use crate::reserve::{self, Reserve};
use crate::sector::{self, BLOCK, BLOCK_SECTORS, Content, PAYLOAD, SECTOR};
use crate::snapshot::{self, SnapshotFiles};
use crate::writer::{NEW_SEGMENT, Writer, segment_name};

/// The number of bytes read from a log file at a time while the log is opened.
const READ_BYTES: usize = 1 << 20;

pub(crate) fn open(disk: Arc<dyn Disk>, mut options: Options) -> Result<Arc<Shared>, Error> {
    options.segment_bytes = options.segment_bytes.max(1).next_multiple_of(BLOCK as u64);
    let failed = |error| Error::io("", error);
    let mut names = disk.list().map_err(failed)?;
    if !options.salvages && !names.iter().any(|name| name == IDENTITY) {
        create(&*disk, &names, &options)?;
        names = disk.list().map_err(failed)?;
    }
    let (identity, mut log) = if options.salvages {
        let mut log = salvage::read(&*disk, &names)?;
        (Identity::unread(log.last_file()?), log)
    } else {
        Log::verify(&*disk, &names)?
    };
    if !options.allows_lost_snapshots && !options.salvages {
        log.check_snapshots(&*disk)?;
    }
    // Sync the folder before relying on its file names. The previous process may have renamed a
    // file and crashed before it synced the folder.
    disk.sync().map_err(failed)?;
    let writer = log.repair(identity)?;
    remove_leftovers(&*disk, &names, &log.groups)?;

    let unfinished = log.unfinished.as_ref().map(|unfinished| {
        let name = segment_name(unfinished.segment);
        let offset = unfinished.offset;
        format!("discarded an incomplete write, file {name}, offset {offset}")
    });
    let shared = Arc::new_cyclic(|shared| Shared {
        identity: writer.identity.random,
        state: Mutex::new(State {
            snapshot_files: SnapshotFiles::new(&names, &log.groups, log.next_batch),
            summary_bytes: log.groups.values().map(|group| group.summary_bytes()).sum(),
            groups: log.groups,
            pending: vec![0; BATCH_HEADER],
            sealed: VecDeque::new(),
            max_batch_bytes: MAX_BATCH_BYTES,
            reclaim: Reclaim::new(log.next_address, options.segment_bytes),
            next_batch: log.next_batch,
            next_address: log.next_address,
            synced_address: log.next_address,
            segments: log.segments,
            open_files: log.open_files,
            in_memory: VecDeque::new(),
            replaced: Vec::new(),
            requests: BTreeMap::new(),
            unsynced: BTreeMap::new(),
            is_space_short: false,
            is_batch_stuck: false,
            allocated_bytes: 0,
            spare_bytes: 0,
            lent_bytes: 0,
            stopped: None,
            metrics: Metrics {
                unfinished_writes: u64::from(unfinished.is_some()),
                ..Metrics::default()
            },
        }),
        writer: Mutex::new(writer),
        folder_sync: Mutex::new(()),
        free_space: Mutex::new(()),
        removal: Arc::new(Removal::new(shared.clone())),
        disk,
        options,
    });
    if let Some(line) = unfinished {
        shared.report(&line);
    }
    shared.note_last_file(&mut lock(&shared.writer));
    // A folder with damage keeps its old files, which may have the last copy of some entries.
    if !shared.options.salvages && !shared.options.allows_lost_snapshots {
        // A close or a crash may have interrupted a deletion. The first batch may need that space.
        let oldest_needed = lock(&shared.state).oldest_needed();
        shared.remove_segments(&mut lock(&shared.writer), oldest_needed);
        shared.report_failed_removals();
    }
    shared.fill_reserve(&mut lock(&shared.writer), true);
    Ok(shared)
}

/// Creates a new log in the data folder. The last step writes the identity file, which marks the
/// folder as a log. After a crash before that step, the next start creates the log again.
fn create(disk: &dyn Disk, names: &[String], options: &Options) -> Result<(), Error> {
    let is_ours =
        |name: &str| [NEW_SEGMENT, NEW_IDENTITY].contains(&name) || name == segment_name(1);
    let is_log = |name: &String| segment_number(name).is_some() || snapshot::number(name).is_some();
    if let Some(name) = names.iter().find(|name| !is_ours(name) && *name != "lost+found") {
        // The folder has no identity file, but contains the unexpected file `name`. If that is a
        // snapshot or a log file, the folder held a log and has lost its identity file. Otherwise
        // the folder belongs to another program.
        return Err(if is_log(name) {
            Error::missing(IDENTITY)
        } else {
            Error { file: name.clone(), ..Error::new(ErrorKind::ForeignFolder) }
        });
    }
    if names.contains(&segment_name(1)) {
        // The folder has a first log file, but no identity file. If that log file is unused, it can
        // be overwritten. If it has data, it belongs to an existing log whose identity file was
        // lost, so fail.
        let is_new = |log: Log| log.next_batch == 2 && log.groups.is_empty();
        match Log::read(disk, &[1]).map(is_new) {
            Ok(true) => {}
            Err(error) if error.os_error().is_some() => return Err(error),
            _ => return Err(Error::missing(IDENTITY)),
        }
    }
    let failed = |error| Error::io(&segment_name(1), error);
    let file = disk.create(NEW_SEGMENT).map_err(failed)?;
    file.allocate(options.segment_bytes).map_err(failed)?;
    let mut batch = vec![0; SECTOR];
    sector::encode(&(BATCH_HEADER as u32).to_le_bytes(), 1, 0, &mut batch);
    file.write(0, &batch).and_then(|()| file.sync()).map_err(failed)?;

    disk.rename(NEW_SEGMENT, &segment_name(1)).and_then(|()| disk.sync()).map_err(failed)?;
    Identity::create(disk, LastFile { number: 1, bytes: options.segment_bytes, first_batch: 1 })
}

/// Removes temporary files, and snapshot files that no log record refers to.
fn remove_leftovers(disk: &dyn Disk, names: &[String], groups: &Groups) -> Result<(), Error> {
    let used = groups.values().filter_map(|group| Some(group.snapshot.as_ref()?.file));
    let used: BTreeSet<u64> = used.collect();
    for name in names {
        let is_unused = snapshot::number(name).is_some_and(|file| !used.contains(&file));
        if is_unused || name == NEW_SEGMENT || name == NEW_IDENTITY {
            disk.remove(name).map_err(|error| Error::io(name, error))?;
        }
    }
    Ok(())
}

/// The sorted numbers of the log files.
fn segment_numbers(names: &[String]) -> Vec<u64> {
    let mut numbers: Vec<u64> = names.iter().filter_map(|name| segment_number(name)).collect();
    numbers.sort_unstable();
    numbers
}

fn segment_number(name: &str) -> Option<u64> {
    let number = name.strip_suffix(".log")?.parse().ok()?;
    (segment_name(number) == name).then_some(number)
}

/// The state of a log that was read from disk.
#[derive(Default)]
pub(crate) struct Log {
    pub(crate) groups: Groups,
    pub(crate) segments: VecDeque<Segment>,
    open_files: OpenFiles,
    /// The preallocated log files, still unused, that follow the last batch.
    reserve: VecDeque<Arc<dyn DiskFile>>,
    pub(crate) next_batch: u64,
    next_address: u64,
    /// Where the last batch begins and ends in its file, in sectors.
    last_batch: Range<u64>,
    pub(crate) unfinished: Option<Unfinished>,
}

/// The location of a batch that was only partly written, so its sync never succeeded.
#[derive(Debug)]
pub(crate) struct Unfinished {
    pub(crate) segment: u64,
    pub(crate) offset: u64,
}

impl Log {
    /// Reads the data folder, whose files are listed in `names`, and verifies that the log is
    /// complete. Changes nothing.
    pub(crate) fn verify(disk: &dyn Disk, names: &[String]) -> Result<(Identity, Self), Error> {
        let identity = Identity::read(disk)?;
        let numbers = segment_numbers(names);
        let verify = |numbers: &[u64]| {
            let first = *numbers.first().ok_or_else(|| Error::missing(&segment_name(1)))?;
            if let Some((gap, _)) = (first..).zip(numbers).find(|(expected, got)| expected != *got)
            {
                return Err(Error::missing(&segment_name(gap)));
            }
            identity.check_last_file(disk, numbers)?;
            let log = Self::read(disk, numbers)?;
            identity.check_last_batch(disk, log.next_batch).map(|()| log)
        };
        let error = match verify(&numbers) {
            Ok(log) => return Ok((identity, log)),
            Err(error) => error,
        };
        // A folder that was copied twice may have old files that the log deleted in between. So try
        // the log without the files before the error, but always with its last file.
        let last = identity.last.map_or(0, |last| last.number);
        let mut first = 0;
        let mut failed = error.clone();
        while let Some(at) = segment_number(&failed.file).filter(|at| (first..=last).contains(at))
            && failed.is_beyond_repair()
        {
            first = at.max(first + 1);
            let (leftovers, rest) = numbers.split_at(numbers.partition_point(|it| *it < first));
            let Err(next) = verify(rest) else {
                let names = Leftovers(leftovers.iter().copied().map(segment_name).collect());
                if rest.contains(&last) {
                    return Err(Error { source: Some(Arc::new(names)), ..error });
                }
                break;
            };
            failed = next;
        }
        Err(error)
    }

    /// Reads the log files with these numbers. `numbers` must not be empty.
    fn read(disk: &dyn Disk, numbers: &[u64]) -> Result<Self, Error> {
        let mut log = Self::default();
        for &number in numbers {
            let name = segment_name(number);
            let file = disk.open(&name).map_err(|error| Error::io(&name, error))?;
            log.read_segment(number, &name, file)?;
        }
        for (&id, group) in &log.groups {
            if group.missing().is_some() {
                let name = segment_name(numbers[0].saturating_sub(1));
                return Err(Error { group: Some(id), ..Error::missing(&name) });
            }
        }
        Ok(log)
    }

    /// Reads the next log file in sequence.
    fn read_segment(
        &mut self,
        number: u64,
        name: &str,
        file: Arc<dyn DiskFile>,
    ) -> Result<(), Error> {
        let mut sectors = Sectors::new(file.clone(), name)?;
        let offset_of = |place: u64| place * SECTOR as u64;
        if self.next_batch == 0 {
            // The first sector of the oldest file has the number of the log's first batch.
            let first = sectors.load(0, 1)?.as_chunks().0.first().map(|s| sector::number_of(s, 0));
            self.next_batch = first.flatten().ok_or_else(|| Error::damaged(name, 0, None))?.max(1);
        }
        let first_batch = self.next_batch;
        let address = self.next_address;
        let mut place = 0;
        let mut payload = Vec::new();
        // Read this file's batches only if the log has not already ended. It has ended if an
        // earlier file was unused (now in `reserve`), or had an incomplete batch (`unfinished`).
        if self.reserve.is_empty() && self.unfinished.is_none() {
            while let Some(count) = self.read_batch(&mut sectors, place, number, &mut payload)? {
                self.apply(&payload, name, offset_of(place))?;
                self.last_batch = place..place + count;
                self.next_address += count * PAYLOAD as u64;
                place += count;
                self.next_batch += 1;
            }
        }
        if place > 0 {
            let bytes = sectors.len * SECTOR as u64;
            self.segments.push_back(Segment { number, bytes, first_batch, address });
            self.open_files.insert(number, file);
        } else if self.segments.is_empty() {
            return Err(Error::damaged(name, 0, None));
        } else {
            self.reserve.push_back(file);
        }
        if let Some(place) = sectors.find_unfinished(place, self.next_batch)? {
            let offset = offset_of(place);
            // At most one batch is incomplete, and it never spans two files.
            if self.unfinished.is_some() {
                return Err(Error::damaged(name, offset, self.only_group()));
            }
            self.unfinished = Some(Unfinished { segment: number, offset });
        }
        Ok(())
    }

    /// Reads the payload of the next batch. Returns its length in sectors, or `None` if the batch
    /// is incomplete.
    fn read_batch(
        &self,
        sectors: &mut Sectors<'_>,
        place: u64,
        segment: u64,
        payload: &mut Vec<u8>,
    ) -> Result<Option<u64>, Error> {
        let number = self.next_batch;
        let name = sectors.name;
        let damaged_at = |sectors: &[u8], index: usize| {
            let mut payload = Vec::new();
            sector::payload(sectors, &mut payload);
            let is_known = |group| self.groups.contains_key(&group);
            let group = Records::group_at(&payload, index * PAYLOAD, is_known);
            let group = group.or_else(|| self.only_group());
            Error::damaged(name, (place + index as u64) * SECTOR as u64, group)
        };
        let first = sectors.load(place, 1)?;
        let Some(head) = first.as_chunks::<SECTOR>().0.first() else { return Ok(None) };
        match sector::content(head, place, number) {
            Content::Expected => {}
            Content::Older => return Ok(None),
            Content::Newer | Content::Damaged => return Err(damaged_at(first, 0)),
        }
        let bytes = u32::from_le_bytes([head[0], head[1], head[2], head[3]]) as usize;
        let count = sector::sectors_for(bytes.max(1));
        if place + count > sectors.len {
            // The batch extends past the end of the file. In a log written by release 0.1.1, a
            // power loss can cause this. That release could extend a file and write into it before
            // the new length was durable. The power loss then reverts the file to its old length,
            // which is a multiple of the block size. So treat the batch as an incomplete write if
            // the file has such a length, and as an error otherwise.
            if sectors.len.is_multiple_of(BLOCK_SECTORS) {
                return Ok(None);
            }
            return Err(cut_short(segment, sectors.len * SECTOR as u64));
        }
        let sectors = sectors.load(place, count)?;
        let mut damaged = None;
        let mut is_finished = true;
        for (index, sector) in sectors.as_chunks().0.iter().enumerate() {
            match sector::content(sector, place + index as u64, number) {
                Content::Expected => {}
                Content::Older => is_finished = false,
                Content::Newer | Content::Damaged => damaged = damaged.or(Some(index)),
            }
        }
        if !is_finished {
            return Ok(None);
        }
        if let Some(index) = damaged {
            return Err(damaged_at(sectors, index));
        }
        payload.clear();
        sector::payload(sectors, payload);
        payload.truncate(bytes);
        Ok(Some(count))
    }

    /// The last log file that has a batch.
    fn last_file(&mut self) -> Result<Arc<dyn DiskFile>, Error> {
        let file = self.segments.back().and_then(|last| self.open_files.get(last.number));
        file.ok_or_else(|| Error::missing(IDENTITY))
    }

    fn only_group(&self) -> Option<u64> {
        self.groups.keys().next().copied().filter(|_| self.groups.len() == 1)
    }

    /// Applies the records of a batch.
    fn apply(&mut self, payload: &[u8], name: &str, offset: u64) -> Result<(), Error> {
        for record in Records::new(payload) {
            let (id, record) = record.map_err(|bad| {
                let sector = bad.offset / PAYLOAD * SECTOR;
                Error::damaged(name, offset + sector as u64, bad.group)
            })?;
            if record == Record::Deleted {
                self.groups.remove(&id);
            } else {
                self.groups.entry(id).or_default().apply(record, self.next_address);
            }
        }
        Ok(())
    }

    /// Checks that no group's snapshot file is missing.
    pub(crate) fn check_snapshots(&self, disk: &dyn Disk) -> Result<(), Error> {
        for (&id, group) in &self.groups {
            let Some(stored) = &group.snapshot else { continue };
            snapshot::check_file(disk, stored)
                .map_err(|error| Error { group: Some(id), ..error })?;
        }
        Ok(())
    }

    /// Makes sure that the last complete batch is durable, by writing the same bytes again. Also
    /// zeroes any incomplete batch after it.
    ///
    /// The previous process may have been killed during its last sync, or that sync may have
    /// failed. The last batch can then be readable from the page cache although it never reached
    /// the disk. Rewriting the batch makes it durable.
    fn repair(&mut self, identity: Identity) -> Result<Writer, Error> {
        let file = self.last_file()?;
        let Some(last) = self.segments.back() else { return Err(Error::missing(IDENTITY)) };
        let name = segment_name(last.number);
        let Range { start, end } = self.last_batch;
        let first = start - start % BLOCK_SECTORS;
        let mut sectors = Sectors::new(file.clone(), &name)?;
        let batch = sectors.load(first, end - first)?;
        let mut buffer = AlignedBytes::new();
        let failed = |error| Error::io(&name, error);
        let bytes = buffer.zeros(batch.len().next_multiple_of(BLOCK)).map_err(failed)?;
        bytes[..batch.len()].copy_from_slice(batch);
        file.write_synced(first * SECTOR as u64, bytes).map_err(failed)?;
        let block = batch[batch.len() - batch.len() % BLOCK..].to_vec();

        let after = end.next_multiple_of(BLOCK_SECTORS);
        Sectors::new(file.clone(), &name)?.wipe_unfinished(after, self.next_batch)?;
        for (number, file) in (last.number + 1..).zip(&self.reserve) {
            let name = segment_name(number);
            Sectors::new(file.clone(), &name)?.wipe_unfinished(0, self.next_batch)?;
        }
        let writer = Writer {
            segment: last.number,
            first_batch: last.first_batch,
            file: file.clone(),
            capacity: reserve::capacity(&*file).map_err(failed)?,
            place: end,
            block,
            reserve: Reserve::new(self.reserve.clone()),
            max_spare_files: 0,
            identity,
            unwritten: None,
            buffer,
            payload: Vec::new(),
        };
        if writer.identity.last != Some(writer.last_file()) {
            reserve::confirm_capacity(&*file).map_err(failed)?;
        }
        Ok(writer)
    }
}

/// A reader for the sectors of a file, which reads large chunks.
struct Sectors<'a> {
    file: Arc<dyn DiskFile>,
    name: &'a str,
    /// The length of the file, in sectors.
    len: u64,
    /// `buffer` holds the bytes most recently read from the file. `start` is the number of the
    /// first sector in `buffer`.
    buffer: Vec<u8>,
    start: u64,
}

impl<'a> Sectors<'a> {
    fn new(file: Arc<dyn DiskFile>, name: &'a str) -> Result<Self, Error> {
        let bytes = file.bytes().map_err(|error| Error::io(name, error))?;
        Ok(Self { file, name, len: bytes / SECTOR as u64, buffer: Vec::new(), start: 0 })
    }

    /// Returns `count` sectors starting at sector `place`, or fewer at the end of the file.
    fn load(&mut self, place: u64, count: u64) -> Result<&[u8], Error> {
        let end = place.saturating_add(count).min(self.len);
        let place = place.min(end);
        let has_all =
            self.start <= place && (end - self.start) * SECTOR as u64 <= self.buffer.len() as u64;
        if !has_all {
            let until = end.max(place + (READ_BYTES / SECTOR) as u64).min(self.len);
            let bytes = (until - place) as usize * SECTOR;
            if self.buffer.len() != bytes {
                // Allocate a new buffer instead of calling `Vec::resize`, which is slow in
                // unoptimised builds.
                self.buffer = vec![0; bytes];
            }
            self.start = place;
            let read = self.file.read(place * SECTOR as u64, &mut self.buffer);
            read.map_err(|error| Error::io(self.name, error))?;
        }
        let offset = |place: u64| (place - self.start) as usize * SECTOR;
        Ok(&self.buffer[offset(place)..offset(end)])
    }

    /// Calls `visit` with every chunk of the file, starting at this sector.
    fn for_each_part(
        &mut self,
        mut place: u64,
        mut visit: impl FnMut(u64, &[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        while place < self.len {
            let part = self.load(place, (READ_BYTES / SECTOR) as u64)?;
            visit(place, part)?;
            place += (part.len() / SECTOR) as u64;
        }
        Ok(())
    }

    /// Finds the first sector at or after `place` that belongs to batch `number`, which appears to
    /// be incomplete. Returns a damage error if any sector belongs to a later batch. Such a sector
    /// proves that batch `number` was written completely, and was corrupted afterwards.
    fn find_unfinished(&mut self, place: u64, number: u64) -> Result<Option<u64>, Error> {
        let mut found = None;
        let name = self.name;
        self.for_each_part(place, |start, part| {
            for (place, sector) in (start..).zip(part.as_chunks().0) {
                match sector::content(sector, place, number) {
                    Content::Expected => found = found.or(Some(place)),
                    Content::Newer => {
                        return Err(Error::damaged(name, place * SECTOR as u64, None));
                    }
                    Content::Older | Content::Damaged => {}
                }
            }
            Ok(())
        })?;
        Ok(found)
    }

    /// Erases the remains of the unfinished batch `number`, from sector `place` on. The file is
    /// read in chunks. A chunk is left alone if each of its sectors is empty or belongs to an
    /// earlier batch. Any other chunk is overwritten with zeros.
    fn wipe_unfinished(&mut self, place: u64, number: u64) -> Result<(), Error> {
        let file = self.file.clone();
        let name = self.name;
        let mut zeros = AlignedBytes::new();
        self.for_each_part(place, |start, part| {
            let mut sectors = (start..).zip(part.as_chunks().0);
            if sectors.all(|(place, s)| sector::content(s, place, number) == Content::Older) {
                return Ok(());
            }
            let zeros = zeros.zeros(part.len());
            let written = zeros.and_then(|zeros| file.write_synced(start * SECTOR as u64, zeros));
            written.map_err(|error| Error::io(name, error))
        })
    }
}
