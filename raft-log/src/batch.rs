//! Batches: sealing the pending records into a batch, and the size limits of a batch.
//!
//! A batch has its length in 32 bits, and it may have to carry the summary of all groups. Every
//! write asks for room first. If the pending batch has none, that batch is sealed and the write
//! begins the next one. A write that no batch can hold is refused.

use raftcore::Index;

use crate::error::{Error, ErrorKind};
use crate::folder::State;
use crate::record::{self, BATCH_HEADER, MAX_INDEX};
use crate::sector::{self, PAYLOAD};

/// The longest payload of a batch.
pub(crate) const MAX_BATCH_BYTES: u64 = u32::MAX as u64;

/// The records that one disk write makes durable.
pub(crate) struct Batch {
    pub(crate) payload: Vec<u8>,
    pub(crate) number: u64,
    pub(crate) address: u64,
    /// Whether it begins a file, and so also has a summary of every group.
    pub(crate) begins_segment: bool,
    /// The log before this address can be deleted once this batch is durable. Finding the address
    /// takes a pass over all groups, so most batches have none.
    pub(crate) oldest_needed: Option<u64>,
    /// Files of snapshots that are no longer needed then.
    pub(crate) replaced: Vec<u64>,
}

/// Upper bounds of what one write adds, in bytes.
#[derive(Clone, Copy, Default)]
pub(crate) struct WriteSize {
    /// Records that no summary repeats, or whose place in the summary has a constant size.
    pub(crate) once: u64,
    /// Snapshots and memberships: each takes the place of an older one in the summary.
    pub(crate) replacing: u64,
    /// Groups and program records: these can grow the summary without a limit.
    pub(crate) lasting: u64,
}

impl WriteSize {
    /// One record of a constant size.
    pub(crate) const FIXED: Self = Self { once: record::FIXED_BYTES, replacing: 0, lasting: 0 };
}

/// Refuses an index that the log would not read back.
pub(crate) fn check_index(id: u64, index: Index) -> Result<(), Error> {
    if index.0 <= MAX_INDEX {
        return Ok(());
    }
    Err(too_large(id, format!("the index {index} is above the highest one, {MAX_INDEX}")))
}

#[cold]
fn too_large(id: u64, reason: String) -> Error {
    Error::of_group(ErrorKind::TooLarge, id).because(reason)
}

impl State {
    pub(crate) fn has_pending(&self) -> bool {
        self.pending.len() > BATCH_HEADER
    }

    /// Fails if no batch can hold the write. Otherwise the pending batch then has room for it.
    pub(crate) fn make_room(&mut self, id: u64, size: WriteSize) -> Result<(), Error> {
        let max = self.max_batch_bytes;
        // The other half is for entries, votes and compactions, which must stay possible.
        if size.lasting > 0 && self.summary_bytes + size.lasting > max / 2 {
            let limit = format!("groups and program records may take {} bytes together", max / 2);
            return Err(too_large(id, format!("{limit}; remove some, or store them in entries")));
        }
        let needed = size.once + 2 * (size.replacing + size.lasting) + self.summary_bytes;
        if BATCH_HEADER as u64 + needed > max {
            let limit = format!("one write needs {needed} bytes, and a batch holds {max}");
            return Err(too_large(id, format!("{limit}; write fewer or smaller entries at once")));
        }
        if self.pending.len() as u64 + needed > max {
            let batch = self.take_batch(Vec::new(), 0);
            self.sealed.push_back(batch);
        }
        Ok(())
    }

    /// Takes everything that is pending as one batch. `room` is what its file has left, in
    /// sectors; `memory` is used for the next batch.
    pub(crate) fn take_batch(&mut self, mut memory: Vec<u8>, room: u64) -> Batch {
        memory.clear();
        memory.resize(BATCH_HEADER, 0);
        let mut payload = std::mem::replace(&mut self.pending, memory);
        let (number, address, records) = (self.next_batch, self.next_address, payload.len());
        let begins_segment = sector::sectors_for(records) > room;
        if begins_segment {
            for (&id, group) in &self.groups {
                group.summary().iter().for_each(|record| record::put(&mut payload, id, record));
            }
            debug_assert!((payload.len() - records) as u64 <= self.summary_bytes);
        }
        debug_assert!(payload.len() as u64 <= self.max_batch_bytes);
        let bytes = payload.len() as u32;
        payload[..BATCH_HEADER].copy_from_slice(&bytes.to_le_bytes());
        let must_look = begins_segment || self.is_space_short;
        let oldest_needed = self.reclaim.on_batch(records, must_look).then(|| {
            let runs = self.groups.values().flat_map(|group| &group.runs);
            runs.map(|run| run.address).min().unwrap_or(address)
        });
        let replaced = std::mem::take(&mut self.replaced);
        self.next_batch += 1;
        self.next_address += sector::sectors_for(payload.len()) * PAYLOAD as u64;
        Batch { payload, number, address, begins_segment, oldest_needed, replaced }
    }
}

/// The limit is lowered here, because reaching the real one takes 8 GiB of memory.
#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raftcore::{ConfState, Entry, Ready, Storage, Term};

    use super::*;
    use crate::folder::lock;
    use crate::{Folder, Options, PowerLoss, SimDisk};

    const LIMIT: u64 = 10_000;

    fn open(disk: &SimDisk) -> Folder {
        let options = Options { segment_bytes: 8192, reserve_bytes: 8192, ..Options::default() };
        let folder = Folder::open_on(Arc::new(disk.clone()), &options).unwrap();
        lock(&folder.shared.state).max_batch_bytes = LIMIT;
        folder
    }

    /// Two entries, which must stay together.
    fn pair(first: u64, bytes: usize) -> Ready {
        let data = |index| vec![index as u8; bytes].into();
        let entry = |index| Entry {
            term: Term(1),
            index: Index(index),
            data: data(index),
            ..<_>::default()
        };
        let mut ready = Ready::default();
        ready.entries = (first..first + 2).map(entry).collect();
        ready
    }

    #[test]
    fn writes_beyond_the_limit_of_a_batch_become_several_batches() {
        for fails_at in 1.. {
            let disk = SimDisk::new(fails_at);
            let folder = open(&disk);
            let storage = folder.create_group(1, ConfState::default()).unwrap();
            folder.sync().unwrap();
            (1..40).step_by(2).for_each(|first| storage.write(&pair(first, 1500)).unwrap());
            disk.fail_power_at(disk.operations() + fails_at);
            let is_confirmed = folder.sync().is_ok();

            let storage = open(&disk.restart(PowerLoss::WholeSectors)).group(1).unwrap();
            let last = storage.last_index().unwrap();
            assert_eq!(last.0 % 2, 0, "a write is in one batch");
            for entry in storage.entries(Index(1), last.next(), u64::MAX).unwrap().iter() {
                assert_eq!(entry.data, vec![entry.index.0 as u8; 1500]);
            }
            if is_confirmed {
                assert_eq!(last, Index(40));
                assert!(folder.metrics().syncs > 60_000 / LIMIT, "{:?}", folder.metrics());
                return;
            }
        }
    }

    #[test]
    fn a_summary_that_would_fill_a_batch_is_refused_and_the_log_goes_on() {
        let disk = SimDisk::new(1);
        let folder = open(&disk);
        let storage = folder.create_group(1, ConfState::default()).unwrap();
        let refusal = (1..20).find_map(|key| storage.write_records(&[(key, &[7; 1000])]).err());
        assert_eq!(refusal.unwrap().kind, ErrorKind::TooLarge);
        assert_eq!(storage.write(&pair(1, 4000)).unwrap_err().kind, ErrorKind::TooLarge);
        storage.write(&pair(1, 2000)).unwrap();
        storage.write_records(&[(1, b"")]).unwrap();
        storage.write_records(&[(99, &[7; 1000])]).unwrap();
        folder.sync().unwrap();
        let reopened = open(&disk).group(1).unwrap();
        assert_eq!(reopened.records().unwrap(), storage.records().unwrap());
        assert_eq!(reopened.last_index(), Ok(Index(2)));
    }
}
