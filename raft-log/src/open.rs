//! Opening a folder: reading the log back, telling an unfinished write from damage, and removing
//! what a crash left behind.
//!
//! A batch is written only after the one before it was durable. So a sector that still holds
//! something older says that its batch, the last one, was never confirmed, and the batch is cut
//! off. Where every sector of a batch was written, a sector that holds nonsense was damaged later,
//! and the log refuses to open.

use std::collections::{BTreeMap, VecDeque};
use std::io;
use std::ops::Range;
use std::sync::Arc;

use parking_lot::Mutex;

use crate::buffer::AlignedBytes;
use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::folder::{Metrics, Options, Segment, Shared, State};
use crate::group::Groups;
use crate::record::{BATCH_HEADER, Record, Records};
use crate::reserve::Reserve;
use crate::sector::{self, BLOCK, BLOCK_SECTORS, Content, PAYLOAD, SECTOR};
use crate::snapshot;
use crate::writer::{NEW_SEGMENT, Writer, segment_name};

/// The file that says whose folder it is. It is written last when a folder is created.
pub(crate) const IDENTITY: &str = "raftcore-log";
const NEW_IDENTITY: &str = "new.raftcore-log";
/// The version of the format.
const FORMAT: u32 = 1;
/// So much is read at a time.
const READ_BYTES: usize = 1 << 20;

pub(crate) fn open(disk: Arc<dyn Disk>, mut options: Options) -> Result<Shared, Error> {
    options.segment_bytes = options.segment_bytes.max(1).next_multiple_of(BLOCK as u64);
    let failed = |error| Error::io("", error);
    let mut names = disk.list().map_err(failed)?;
    if !names.iter().any(|name| name == IDENTITY) {
        create(&*disk, &names, &options)?;
        names = disk.list().map_err(failed)?;
    }
    let identity = read_identity(&*disk)?;
    let log = Log::read(&*disk, &names)?;
    log.check_snapshots(&*disk, &names)?;
    let writer = log.repair()?;
    remove_leftovers(&*disk, &names, &log.groups).map_err(failed)?;

    let unfinished = log.unfinished.as_ref().map(|unfinished| {
        let (name, offset) = (segment_name(unfinished.segment), unfinished.offset);
        format!("cut off a write that never finished, file {name}, offset {offset}")
    });
    let next_snapshot = names.iter().filter_map(|name| snapshot::number(name)).max();
    let shared = Shared {
        identity,
        state: Mutex::new(State {
            groups: log.groups,
            pending: vec![0; BATCH_HEADER],
            next_batch: log.next_batch,
            next_address: log.next_address,
            synced_address: log.next_address,
            segments: log.segments,
            in_memory: VecDeque::new(),
            replaced: Vec::new(),
            next_snapshot: next_snapshot.map_or(1, |number| number + 1),
            staged: BTreeMap::new(),
            requests: BTreeMap::new(),
            unsynced: BTreeMap::new(),
            is_space_short: false,
            stopped: None,
            metrics: Metrics {
                unfinished_writes: u64::from(unfinished.is_some()),
                ..Metrics::default()
            },
        }),
        writer: Mutex::new(writer),
        disk,
        options,
    };
    if let Some(line) = unfinished {
        shared.report(&line);
    }
    shared.fill_reserve(&mut crate::folder::lock(&shared.writer), true);
    Ok(shared)
}

/// Creates the log in a folder that has none. Until the last step nothing counts, and a crash in
/// between leaves a folder in which this begins again.
fn create(disk: &dyn Disk, names: &[String], options: &Options) -> Result<(), Error> {
    let is_ours =
        |name: &str| [NEW_SEGMENT, NEW_IDENTITY].contains(&name) || name == segment_name(1);
    let is_log = |name: &String| segment_number(name).is_some() || snapshot::number(name).is_some();
    if let Some(name) = names.iter().find(|name| !is_ours(name) && *name != "lost+found") {
        // A log that was in use has more than the first file.
        return Err(if is_log(name) {
            Error::missing(IDENTITY)
        } else {
            Error { file: name.clone(), ..Error::new(ErrorKind::ForeignFolder) }
        });
    }
    if names.contains(&segment_name(1)) {
        // So has one that was in use and lost its identity.
        let is_new = |log: Log| log.next_batch == 2 && log.groups.is_empty();
        if !Log::read(disk, names).is_ok_and(is_new) {
            return Err(Error::missing(IDENTITY));
        }
    }
    let failed = |error| Error::io(&segment_name(1), error);
    let file = disk.create(NEW_SEGMENT).map_err(failed)?;
    file.allocate(options.segment_bytes).map_err(failed)?;
    let mut batch = vec![0; SECTOR];
    sector::encode(&(BATCH_HEADER as u32).to_le_bytes(), 1, 0, &mut batch);
    file.write(0, &batch).and_then(|()| file.sync()).map_err(failed)?;

    let random = format!("{:016x}{:016x}", disk.random(), disk.random());
    let text = format!("raftcore-log {FORMAT} {random} ");
    let text = format!("{text}{:08x}\n", crc32c::crc32c(text.as_bytes()));
    let name = || {
        disk.rename(NEW_SEGMENT, &segment_name(1))?;
        disk.sync()?;
        let file = disk.create(NEW_IDENTITY)?;
        file.write(0, text.as_bytes())?;
        file.sync()?;
        disk.rename(NEW_IDENTITY, IDENTITY)?;
        disk.sync()
    };
    name().map_err(|error| Error::io(IDENTITY, error))
}

/// Reads the identity, and refuses folders of other programs and of later formats.
pub(crate) fn read_identity(disk: &dyn Disk) -> Result<u128, Error> {
    let failed = |error| Error::io(IDENTITY, error);
    let file = disk.open(IDENTITY).map_err(failed)?;
    let mut text = vec![0; file.bytes().map_err(failed)?.min(4096) as usize];
    file.read(0, &mut text).map_err(failed)?;
    let text = String::from_utf8_lossy(&text);
    let Some(rest) = text.strip_prefix("raftcore-log ") else {
        return Err(Error { file: IDENTITY.to_owned(), ..Error::new(ErrorKind::ForeignFolder) });
    };
    let damaged = || Error::damaged(IDENTITY, 0, None);
    // Every version ends with a checksum of what stands before it.
    let line = text.strip_suffix('\n').ok_or_else(damaged)?;
    let (checked, checksum) = line.rsplit_once(' ').ok_or_else(damaged)?;
    if checksum != format!("{:08x}", crc32c::crc32c(format!("{checked} ").as_bytes())) {
        return Err(damaged());
    }
    let mut words = rest.split(' ');
    let version: Option<u32> = words.next().and_then(|word| word.parse().ok());
    if version.ok_or_else(damaged)? > FORMAT {
        return Err(Error { file: IDENTITY.to_owned(), ..Error::new(ErrorKind::NewerFormat) });
    }
    let identity = words.next().and_then(|word| u128::from_str_radix(word, 16).ok());
    identity.ok_or_else(damaged)
}

/// Removes files that no record refers to.
fn remove_leftovers(disk: &dyn Disk, names: &[String], groups: &Groups) -> io::Result<()> {
    for name in names {
        let file = snapshot::number(name);
        let mut used = groups.values().filter_map(|group| Some(group.snapshot.as_ref()?.file));
        let is_unused = file.is_some_and(|file| !used.any(|used| used == file));
        if is_unused || name == NEW_SEGMENT || name == NEW_IDENTITY {
            disk.remove(name)?;
        }
    }
    Ok(())
}

fn segment_number(name: &str) -> Option<u64> {
    let number = name.strip_suffix(".log")?.parse().ok()?;
    (segment_name(number) == name).then_some(number)
}

/// A log as it was read back.
pub(crate) struct Log {
    pub(crate) groups: Groups,
    pub(crate) segments: VecDeque<Segment>,
    /// Files after the last batch.
    reserve: VecDeque<Arc<dyn DiskFile>>,
    pub(crate) next_batch: u64,
    next_address: u64,
    /// Where the last batch begins and ends in its file, in sectors.
    last_batch: Range<u64>,
    pub(crate) unfinished: Option<Unfinished>,
}

/// A batch that was never confirmed.
#[derive(Debug)]
pub(crate) struct Unfinished {
    pub(crate) segment: u64,
    pub(crate) offset: u64,
}

impl Log {
    /// Reads and verifies everything. Changes nothing.
    pub(crate) fn read(disk: &dyn Disk, names: &[String]) -> Result<Self, Error> {
        let mut numbers: Vec<u64> = names.iter().filter_map(|name| segment_number(name)).collect();
        numbers.sort_unstable();
        let first = *numbers.first().ok_or_else(|| Error::missing(&segment_name(1)))?;
        if let Some((expected, _)) =
            (first..).zip(&numbers).find(|(expected, got)| expected != *got)
        {
            return Err(Error::missing(&segment_name(expected)));
        }
        let mut log = Self {
            groups: Groups::new(),
            segments: VecDeque::new(),
            reserve: VecDeque::new(),
            next_batch: 0,
            next_address: 0,
            last_batch: 0..0,
            unfinished: None,
        };
        for number in numbers {
            let name = segment_name(number);
            let file = disk.open(&name).map_err(|error| Error::io(&name, error))?;
            log.read_segment(number, &name, file)?;
        }
        for (&id, group) in &log.groups {
            if group.missing().is_some() {
                let name = segment_name(first.saturating_sub(1));
                return Err(Error { group: Some(id), ..Error::missing(&name) });
            }
        }
        Ok(log)
    }

    /// Reads a file of the log, which follows those that were read before.
    fn read_segment(
        &mut self,
        number: u64,
        name: &str,
        file: Arc<dyn DiskFile>,
    ) -> Result<(), Error> {
        let mut sectors = Sectors::new(file.clone(), name)?;
        let offset_of = |place: u64| place * SECTOR as u64;
        if self.next_batch == 0 {
            // The oldest file says where the log begins.
            let first = sectors.load(0, 1)?.as_chunks().0.first().map(|s| sector::number_of(s, 0));
            self.next_batch = first.flatten().ok_or_else(|| Error::damaged(name, 0, None))?.max(1);
        }
        let (first_batch, address) = (self.next_batch, self.next_address);
        let (mut place, mut payload) = (0, Vec::new());
        // The log goes on here only if the file before ended with a whole batch.
        if self.reserve.is_empty() && self.unfinished.is_none() {
            while let Some(count) = self.read_batch(&mut sectors, place, name, &mut payload)? {
                self.apply(&payload, name, offset_of(place))?;
                self.last_batch = place..place + count;
                self.next_address += count * PAYLOAD as u64;
                place += count;
                self.next_batch += 1;
            }
        }
        if place > 0 {
            self.segments.push_back(Segment { number, file, first_batch, address });
        } else if self.segments.is_empty() {
            return Err(Error::damaged(name, 0, None));
        } else {
            self.reserve.push_back(file);
        }
        if let Some(place) = sectors.find_unfinished(place, self.next_batch)? {
            let offset = offset_of(place);
            // There is one unfinished batch at most, and it lies in one file.
            if self.unfinished.is_some() {
                return Err(Error::damaged(name, offset, self.only_group()));
            }
            self.unfinished = Some(Unfinished { segment: number, offset });
        }
        Ok(())
    }

    /// Reads the payload of the next batch. Returns how many sectors it takes, or `None` if it
    /// never finished.
    fn read_batch(
        &self,
        sectors: &mut Sectors<'_>,
        place: u64,
        name: &str,
        payload: &mut Vec<u8>,
    ) -> Result<Option<u64>, Error> {
        let number = self.next_batch;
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
        let sectors = sectors.load(place, count)?;
        let mut damaged = None;
        let mut is_finished = sectors.len() as u64 == count * SECTOR as u64;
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

    /// Whether the snapshots are there that the groups refer to.
    pub(crate) fn check_snapshots(&self, disk: &dyn Disk, names: &[String]) -> Result<(), Error> {
        for (&id, group) in &self.groups {
            let Some(stored) = &group.snapshot else { continue };
            let name = snapshot::file_name(stored.file);
            if !names.contains(&name) {
                return Err(Error { group: Some(id), ..Error::missing(&name) });
            }
            let bytes = disk.open(&name).and_then(|file| file.bytes());
            let bytes = bytes.map_err(|error| Error::io(&name, error))?;
            if bytes < snapshot::file_bytes(stored.bytes) {
                return Err(Error::damaged(&name, bytes, Some(id)));
            }
        }
        Ok(())
    }

    /// Writes the last batch once more, and zeros over what was never finished.
    ///
    /// The last batch may have been read from the page cache while the disk never had it: the
    /// process was killed before its sync returned, or the sync failed.
    fn repair(&self) -> Result<Writer, Error> {
        let Some(last) = self.segments.back() else { return Err(Error::missing(IDENTITY)) };
        let name = segment_name(last.number);
        let Range { start, end } = self.last_batch;
        let first = start - start % BLOCK_SECTORS;
        let mut sectors = Sectors::new(last.file.clone(), &name)?;
        let batch = sectors.load(first, end - first)?;
        let mut buffer = AlignedBytes::new();
        let failed = |error| Error::io(&name, error);
        let bytes = buffer.zeros(batch.len().next_multiple_of(BLOCK)).map_err(failed)?;
        bytes[..batch.len()].copy_from_slice(batch);
        last.file.write_synced(first * SECTOR as u64, bytes).map_err(failed)?;
        let block = batch[batch.len() - batch.len() % BLOCK..].to_vec();

        let after = end.next_multiple_of(BLOCK_SECTORS);
        Sectors::new(last.file.clone(), &name)?.wipe_unfinished(after, self.next_batch)?;
        for (number, file) in (last.number + 1..).zip(&self.reserve) {
            let name = segment_name(number);
            Sectors::new(file.clone(), &name)?.wipe_unfinished(0, self.next_batch)?;
        }
        Ok(Writer {
            segment: last.number,
            file: last.file.clone(),
            capacity: last.file.bytes().map_err(failed)? / SECTOR as u64,
            place: end,
            block,
            reserve: Reserve { files: self.reserve.clone(), creation: None },
            unwritten: None,
            buffer,
            payload: Vec::new(),
        })
    }
}

/// The sectors of a file, read in large parts.
struct Sectors<'a> {
    file: Arc<dyn DiskFile>,
    name: &'a str,
    /// The length of the file, in sectors.
    len: u64,
    /// What was read last, and where it begins.
    buffer: Vec<u8>,
    start: u64,
}

impl<'a> Sectors<'a> {
    fn new(file: Arc<dyn DiskFile>, name: &'a str) -> Result<Self, Error> {
        let bytes = file.bytes().map_err(|error| Error::io(name, error))?;
        Ok(Self { file, name, len: bytes / SECTOR as u64, buffer: Vec::new(), start: 0 })
    }

    /// These sectors, or as many as the file has.
    fn load(&mut self, place: u64, count: u64) -> Result<&[u8], Error> {
        let end = place.saturating_add(count).min(self.len);
        let place = place.min(end);
        let has_all =
            self.start <= place && (end - self.start) * SECTOR as u64 <= self.buffer.len() as u64;
        if !has_all {
            let until = end.max(place + (READ_BYTES / SECTOR) as u64).min(self.len);
            let bytes = (until - place) as usize * SECTOR;
            if self.buffer.len() != bytes {
                // `resize` is slow without the optimiser.
                self.buffer = vec![0; bytes];
            }
            self.start = place;
            let read = self.file.read(place * SECTOR as u64, &mut self.buffer);
            read.map_err(|error| Error::io(self.name, error))?;
        }
        let offset = |place: u64| (place - self.start) as usize * SECTOR;
        Ok(&self.buffer[offset(place)..offset(end)])
    }

    /// Calls `visit` with every part of the file from this sector on.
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

    /// Where the first sector lies that this batch wrote, from `place` on. A later batch there
    /// proves that this one was complete once.
    fn find_unfinished(&mut self, place: u64, number: u64) -> Result<Option<u64>, Error> {
        let (mut found, name) = (None, self.name);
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

    /// Writes zeros over what is neither empty nor older than this batch.
    fn wipe_unfinished(&mut self, place: u64, number: u64) -> Result<(), Error> {
        let (file, name, mut zeros) = (self.file.clone(), self.name, AlignedBytes::new());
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
