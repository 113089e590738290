//! Finding the snapshots of a damaged log.
//!
//! Each log file starts with a summary of all groups. The salvage begins at the newest intact
//! summary, and follows the intact batches after it, also behind damage. It ignores the entries.
//! If the damage hides where the next batch begins, it passes over that batch too.

use std::collections::BTreeMap;

use super::{Log, Sectors, segment_numbers};
use crate::disk::Disk;
use crate::error::{Error, ErrorKind};
use crate::folder::Segment;
use crate::group::Groups;
use crate::record::{Record, Records};
use crate::sector::{self, Content};
use crate::writer::segment_name;

/// Reads the groups of the folder whose files are `names`, without their entries.
pub(super) fn read(disk: &dyn Disk, names: &[String]) -> Result<Log, Error> {
    let mut numbers = segment_numbers(names);
    // A recycled file has a high number, but old batches.
    let summaries = numbers.iter().filter_map(|&number| Some((first_batch(disk, number)?, number)));
    let newest = summaries.max().map(|(_, number)| number);
    // Read that file first. Of the others, only later batches then count.
    numbers.sort_by_key(|number| Some(*number) != newest);

    let mut found = Found::default();
    let mut last_file = None;
    for number in numbers {
        let name = segment_name(number);
        let Ok(file) = disk.open(&name) else { continue };
        let before = found.last_batch;
        // After an error of the disk, go on with the next file.
        let _ = Sectors::new(file.clone(), &name).and_then(|mut it| found.read_file(&mut it));
        if found.last_batch > before {
            last_file = Some((number, file));
        }
    }
    let next_batch = found.last_batch.saturating_add(1);
    let mut log = Log { groups: found.into_groups(), next_batch, ..Log::default() };
    let Some((number, file)) = last_file.filter(|_| !log.groups.is_empty()) else {
        return Err(Error::new(ErrorKind::Damaged).because("no log file is readable"));
    };
    log.segments.push_back(Segment { number, bytes: 0, first_batch: 0, address: 0 });
    log.open_files.insert(number, file);
    Ok(log)
}

/// The number of a log file's first batch, if that batch is intact.
fn first_batch(disk: &dyn Disk, file: u64) -> Option<u64> {
    let name = segment_name(file);
    let mut sectors = Sectors::new(disk.open(&name).ok()?, &name).ok()?;
    let number = number_at(&mut sectors, 0).ok()?.filter(|number| *number > 0)?;
    batch_at(&mut sectors, 0, number).ok()?.1.map(|_| number)
}

/// The number of the batch that wrote a sector, unless the sector is damaged.
fn number_at(sectors: &mut Sectors<'_>, place: u64) -> Result<Option<u64>, Error> {
    let loaded = sectors.load(place, 1)?.as_chunks().0.first();
    Ok(loaded.and_then(|sector| sector::number_of(sector, place)))
}

/// Reads a batch whose first sector is intact. Returns its length in sectors, and its payload if
/// the other sectors are intact too.
fn batch_at(
    sectors: &mut Sectors<'_>,
    place: u64,
    number: u64,
) -> Result<(u64, Option<Vec<u8>>), Error> {
    let header = sectors.load(place, 1)?.first_chunk().copied().unwrap_or_default();
    let bytes = u32::from_le_bytes(header) as usize;
    let count = sector::sectors_for(bytes.max(1));
    let loaded = sectors.load(place, count)?;
    let intact = (place..)
        .zip(loaded.as_chunks().0)
        .take_while(|(place, sector)| sector::content(sector, *place, number) == Content::Expected);
    if intact.count() as u64 != count {
        return Ok((count, None));
    }
    let mut payload = Vec::new();
    sector::payload(loaded, &mut payload);
    payload.truncate(bytes);
    Ok((count, Some(payload)))
}

/// What the intact batches have said so far.
#[derive(Default)]
struct Found {
    groups: Groups,
    /// For each snapshot file, the group of the last record that names it.
    owners: BTreeMap<u64, u64>,
    /// The highest batch number in any intact sector.
    last_batch: u64,
}

impl Found {
    fn read_file(&mut self, sectors: &mut Sectors<'_>) -> Result<(), Error> {
        let mut place = 0;
        // The place after the last sector that is known to belong to `last_batch`.
        let mut end = None;
        while place < sectors.len {
            let is_current = |number: &u64| *number >= self.last_batch.max(1);
            let Some(number) = number_at(sectors, place)?.filter(is_current) else {
                place += 1;
                continue;
            };
            // Nothing marks a batch's first sector, and a command's bytes can look like records.
            // This sector is certainly a first one only if the batches that were passed over need
            // all the sectors that were passed over.
            let is_first = number > self.last_batch
                && end.map_or(place == 0, |end| place - end == number - self.last_batch - 1);
            let (count, payload) =
                if is_first { batch_at(sectors, place, number)? } else { (1, None) };
            if let Some(payload) = payload {
                self.apply(&payload);
            }
            self.last_batch = number;
            place += count;
            end = Some(place);
        }
        Ok(())
    }

    fn apply(&mut self, payload: &[u8]) {
        for (id, record) in Records::new(payload).map_while(Result::ok) {
            match &record {
                Record::Entries(_) | Record::Moved(_) => continue,
                Record::Deleted => {
                    self.groups.remove(&id);
                    continue;
                }
                // The damage may hide the deletion of an earlier group with this id.
                Record::Created(_) => drop(self.groups.remove(&id)),
                Record::Snapshot { snapshot, .. } => drop(self.owners.insert(snapshot.file, id)),
                _ => {}
            }
            self.groups.entry(id).or_default().apply(record, 0);
        }
    }

    /// Releases up to 0.1.9 used the number of a deleted group's snapshot file again after a
    /// restart. If the damage hides such a deletion, the group's record names a file with another
    /// group's data. Only a record can tell that, because a snapshot file has no header.
    fn into_groups(mut self) -> Groups {
        for (id, group) in &mut self.groups {
            group.snapshot.take_if(|stored| self.owners.get(&stored.file) != Some(id));
        }
        self.groups
    }
}

#[cfg(test)]
mod tests {
    use raftcore::{ConfState, Position};

    use super::*;
    use crate::record::{self, BATCH_HEADER, StoredSnapshot};

    #[test]
    fn a_file_that_two_groups_name_belongs_to_the_later_one() {
        let snapshot = StoredSnapshot {
            position: Position::default(),
            conf_state: ConfState::default(),
            file: 1,
            bytes: 5,
            is_stream: false,
        };
        let stored = Record::Snapshot { snapshot, replaces_log: true };
        let mut payload = vec![0; BATCH_HEADER];
        [1, 2].into_iter().for_each(|group| record::put(&mut payload, group, &stored));
        let mut found = Found::default();
        found.apply(&payload);
        let groups = found.into_groups();
        assert_eq!([1, 2].map(|id| groups[&id].snapshot.is_some()), [false, true]);
    }
}
