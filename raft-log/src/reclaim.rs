//! Reclaiming space: removing old files, and copying the few entries that keep them alive.
//!
//! Files are deleted in the order of their numbers, so the entries of an idle group would keep all
//! later files forever. While more than half of the log is no longer needed, its oldest entries are
//! copied to its end. Two rules bound that work:
//!
//! * One round copies half a file. A sync does two rounds, and more only in proportion to what the
//!   program wrote for it.
//! * Copies spend credit, which only the program's writes and compactions earn. So copies cannot
//!   cause copies without end.

use crate::batch::{Batch, WriteSize};
use crate::error::Error;
use crate::folder::{Segment, Shared, State, lock};
use crate::group::Run;
use crate::record;
use crate::sector::{self, PAYLOAD, SECTOR};
use crate::snapshot;
use crate::writer::{Writer, segment_name};

/// Decides when to look for space, and how much may be copied.
pub(crate) struct Reclaim {
    /// How many bytes may be copied.
    credit: u64,
    /// Roughly how many bytes compactions have freed since the last check.
    freed: u64,
    /// The number of freed bytes that triggers a check.
    look_after: u64,
    /// What copies take of the pending batch, in bytes.
    pending_copies: usize,
    /// Whether the next sync should copy, if the log is sparse.
    pub(crate) is_due: bool,
}

impl Reclaim {
    /// For a log of this length that was just opened. The first batch triggers a check.
    pub(crate) const fn new(log_bytes: u64, segment_bytes: u64) -> Self {
        let (freed, look_after) = (segment_bytes, segment_bytes);
        Self { credit: log_bytes, freed, look_after, pending_copies: 0, is_due: false }
    }

    /// Counts entries that are no longer needed.
    pub(crate) fn on_dropped(&mut self, run: &Run) {
        let bytes = u64::from(run.bytes);
        self.credit += bytes;
        // Between its records lies padding, which goes too, or what other groups wrote.
        self.freed += u64::from(run.len).min(8 * bytes);
    }

    /// Counts a batch with records of this length. Returns whether to check for unused files.
    pub(crate) fn on_batch(&mut self, bytes: usize, must_look: bool) -> bool {
        let copies = std::mem::take(&mut self.pending_copies);
        let padded = sector::sectors_for(bytes) * PAYLOAD as u64;
        self.credit += 2 * if copies == 0 { padded } else { (bytes - copies) as u64 };
        let looks = must_look || copies > 0 || self.freed >= self.look_after;
        if looks {
            self.freed = 0;
        }
        looks
    }
}

/// What copying a run costs, in bytes: what lies between its records must be read too.
fn work(run: &Run) -> u64 {
    u64::from(run.bytes.max(run.len / 4))
}

impl State {
    /// How long a file should be, so that its summary takes a quarter of it at most.
    pub(crate) fn file_bytes(&self, segment_bytes: u64) -> u64 {
        segment_bytes.max(4 * self.summary_bytes)
    }

    /// The runs that one round copies, sorted by group and index. `room` is the space that is left
    /// if the log can get no new files.
    fn runs_to_copy(&mut self, segment_bytes: u64, room: Option<u64>) -> Vec<(u64, Run)> {
        let groups = || self.groups.iter();
        let runs = || groups().flat_map(|(id, group)| group.runs.iter().map(move |run| (*id, run)));
        let (mut needed, mut work_in) = (0, vec![0; self.segments.len()]);
        for (_, run) in runs() {
            needed += u64::from(run.bytes);
            let after = self.segments.partition_point(|segment| segment.address <= run.address);
            work_in[after.saturating_sub(1)] += work(run);
        }
        // The unused ends of files do not count: copies would leave such ends again.
        let allowed = 2 * needed + 2 * self.file_bytes(segment_bytes);
        let keep_from = self.synced_address.saturating_sub(allowed);
        if keep_from <= self.segments[0].address {
            self.reclaim.credit = 0;
            return Vec::new();
        }
        let limit = self.reclaim.credit.min(self.file_bytes(segment_bytes) / 2);
        let (mut end, mut total) = (0, 0);
        for (next, work) in self.segments.iter().skip(1).zip(work_in) {
            // The last space is spent only on files that can be emptied.
            if total >= limit || end >= keep_from || room.is_some_and(|it| total + work > it / 2) {
                break;
            }
            (end, total) = (next.address, total + work);
        }
        let is_old = |run: &Run| {
            run.address < end && run.address + u64::from(run.len) <= self.synced_address
        };
        let mut old: Vec<_> = runs().filter(|(_, run)| is_old(run)).collect();
        old.sort_unstable_by_key(|(_, run)| run.address);
        let mut spent = 0;
        let within_limit = old.iter().take_while(|(_, run)| {
            let is_first = spent == 0;
            spent += work(run);
            is_first || spent <= limit
        });
        let mut chosen: Vec<_> = within_limit.map(|&(id, run)| (id, run.clone())).collect();
        chosen.sort_unstable_by_key(|(id, run)| (*id, run.first));
        chosen
    }
}

impl Shared {
    /// Removes the files that a durable batch has made unnecessary.
    pub(crate) fn remove_unneeded(&self, writer: &mut Writer, batch: &Batch) {
        for name in batch.replaced.iter().map(|&file| snapshot::file_name(file)) {
            if let Err(error) = self.disk.remove(&name) {
                self.report_error("could not remove a replaced snapshot", Error::io(&name, error));
            }
        }
        if let Some(oldest_needed) = batch.oldest_needed
            && let Err(error) = self.remove_segments(writer, oldest_needed)
        {
            self.report_error("could not remove old files", error);
        }
    }

    /// Removes the files before the one with the oldest needed batch, or moves them into the
    /// reserve, which is safe because their batches are older than any later write. It takes one
    /// file at a time, so that a crash leaves no gap in their numbers.
    fn remove_segments(&self, writer: &mut Writer, oldest_needed: u64) -> Result<(), Error> {
        let segment_bytes = self.options.segment_bytes;
        loop {
            let state = lock(&self.state);
            let is_needed = |next: &Segment| next.address > oldest_needed;
            if state.segments.get(1).is_none_or(is_needed) {
                return Ok(());
            }
            let (number, file) = (state.segments[0].number, state.segments[0].file.clone());
            let usual_bytes = segment_bytes..=segment_bytes.max(8 * state.summary_bytes);
            drop(state);
            let name = segment_name(number);
            let is_reused = writer.reserve.files.len() < self.max_reserve_files(writer)
                && file.bytes().is_ok_and(|bytes| usual_bytes.contains(&bytes));
            let removed = if is_reused {
                self.disk.rename(&name, &segment_name(writer.next_reserve_number()))
            } else {
                self.disk.remove(&name)
            };
            removed.map_err(|error| Error::io(&name, error))?;
            lock(&self.state).segments.pop_front();
            self.sync_folder()?;
            if is_reused {
                writer.reserve.files.push_back(file);
            }
        }
    }

    /// Copies old entries after a sync that wrote this number of bytes for the program. A failure
    /// here does not fail that sync.
    pub(crate) fn copy_old_entries(&self, writer: &mut Writer, written: u64) {
        for _ in 0..2 + 4 * written / self.options.segment_bytes {
            match self.copy_round(writer) {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => return self.report_error("could not copy old entries", error),
            }
        }
    }

    /// Copies some entries, and removes the files that this empties. Returns whether it found any.
    fn copy_round(&self, writer: &mut Writer) -> Result<bool, Error> {
        let segment_bytes = self.options.segment_bytes;
        let in_file = writer.room() * SECTOR as u64;
        let in_reserve = writer.reserve.files.len() as u64 * segment_bytes;
        let room = writer.reserve.failure.map(|_| in_file + in_reserve);
        let mut state = lock(&self.state);
        state.reclaim.is_due = false;
        let (runs, summary_bytes) = (state.runs_to_copy(segment_bytes, room), state.summary_bytes);
        drop(state);
        if runs.is_empty() {
            return Ok(false);
        }
        // A copy that waits for space would hold up the compaction that can free some.
        let bytes: u64 = runs.iter().map(|(_, run)| u64::from(run.bytes)).sum();
        if sector::sectors_for(bytes as usize + record::BATCH_HEADER) > writer.room() {
            let with_summary = (bytes + summary_bytes) as usize + record::BATCH_HEADER;
            self.prepare_next_file(writer, sector::sectors_for(with_summary))?;
        }
        for (id, run) in runs {
            let entries = self.read_run(id, &run)?;
            let mut state = lock(&self.state);
            state.make_room(id, WriteSize { once: run.bytes.into(), ..WriteSize::default() })?;
            let before = state.pending.len();
            state.move_run(id, &run, entries);
            let copied = state.pending.len() - before;
            state.reclaim.pending_copies += copied;
            state.reclaim.credit = state.reclaim.credit.saturating_sub(copied as u64);
        }
        let end = lock(&self.state).end_address();
        self.write_up_to(writer, end)?;
        Ok(true)
    }
}
