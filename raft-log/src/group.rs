//! The in-memory state of one group, and how each record changes it.
//!
//! The same function applies a record when it is written and when it is read back, so a restart
//! reaches the same state. The state has the disk locations of the entries, and the entries that
//! are still in memory. This module does no I/O.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

use bytes::Bytes;
use raftcore::{ConfState, Entries, Entry, HardState, Index, Position, StorageError, Term};

use crate::record::{self, Record, RunRecord, StoredSnapshot};

/// Entries within this many bytes of each other form one [`Run`] and are read back together.
const RUN_BYTES: u64 = 16 * 1024;

/// The disk location of consecutive entries of one term: one record, or several nearby records.
/// Merging records keeps the index of a long log small, even if its batches were small.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Run {
    pub(crate) first: u64,
    pub(crate) term: u64,
    /// The number of entries that are still valid. A later leader may have replaced the rest.
    pub(crate) count: u32,
    /// The address of the first record, and the distance from there to the end of the last record.
    pub(crate) address: u64,
    pub(crate) len: u32,
    /// The total length of the records.
    pub(crate) bytes: u32,
}

impl Run {
    /// Creates the run for a record in the batch at address `batch`.
    pub(crate) fn new(record: &RunRecord, batch: u64) -> Self {
        let RunRecord { first, term, count, offset, bytes } = *record;
        Self { first, term, count, address: batch + u64::from(offset), len: bytes, bytes }
    }

    /// The index after the last valid entry.
    pub(crate) fn end(&self) -> u64 {
        self.first + u64::from(self.count)
    }

    /// Merges the next run into this one, if it has the same term and is close enough on disk.
    fn extend(&mut self, next: &Self) -> bool {
        let len = next.address + u64::from(next.len) - self.address;
        let follows = (self.end(), self.term) == (next.first, next.term) && len <= RUN_BYTES;
        if follows {
            self.count += next.count;
            self.len = len as u32;
            self.bytes += next.bytes;
        }
        follows
    }
}

/// Entries of one batch that are still in memory.
#[derive(Clone, Debug)]
struct Recent {
    batch: u64,
    entries: Entries,
}

/// The range of entries that a node requests.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Wanted {
    pub(crate) low: Index,
    pub(crate) high: Index,
    pub(crate) max_bytes: u64,
}

/// Consecutive entries collected from several sources. They are concatenated once, at the end.
#[derive(Default)]
pub(crate) struct Found {
    parts: Vec<Entries>,
    count: u64,
    bytes: u64,
}

impl Found {
    pub(crate) fn add(&mut self, part: Entries) {
        self.count += part.len() as u64;
        self.bytes = self.bytes.saturating_add(part.encoded_bytes());
        self.parts.push(part);
    }

    pub(crate) fn into_entries(mut self) -> Entries {
        match self.parts.len() {
            0 | 1 => self.parts.pop().unwrap_or_default(),
            _ => self.parts.iter().flat_map(Entries::slices).flatten().cloned().collect(),
        }
    }
}

/// All groups, sorted by id. They are boxed, because a `BTreeMap` has many unused slots.
pub(crate) type Groups = BTreeMap<u64, Box<Group>>;

/// The state of a group after the last record.
#[derive(Clone, Debug, Default)]
pub(crate) struct Group {
    pub(crate) hard_state: HardState,
    /// The membership of the snapshot, or the initial membership if there is no snapshot.
    pub(crate) snapshot_members: ConfState,
    /// The membership that the program stored last, and the index up to which it is current.
    pub(crate) members: Option<(Index, ConfState)>,
    /// The first index at which the node that uses this storage knows its membership. Not
    /// persisted.
    pub(crate) members_known_from: Index,
    pub(crate) snapshot: Option<StoredSnapshot>,
    /// The position just before the first entry.
    pub(crate) base: Position,
    /// The index of the last entry, or of `base` if the log is empty.
    pub(crate) last: Index,
    /// Invariant, except while the folder is being opened: the runs cover `(base, last]` without a
    /// gap.
    pub(crate) runs: VecDeque<Run>,
    /// The cache of recent entries. Invariant: it has all entries that are not durable yet.
    recent: VecDeque<Recent>,
    pub(crate) program: BTreeMap<u64, Bytes>,
    /// Invariant: the length of the records of `program`.
    program_bytes: u64,
    /// The entries, and the snapshot (file number and contents), that `fetch` read for the node.
    fetched: Entries,
    pub(crate) fetched_snapshot: Option<(u64, Bytes)>,
}

/// The half-open index range of the entries.
fn range(entries: &Entries) -> Range<Index> {
    let first = entries.first().map_or(Index::ZERO, |entry| entry.index);
    first..first.plus(entries.len() as u64)
}

impl Group {
    /// Appends the requested entries that are cached to `found`, which may already hold the first
    /// ones, until they exceed the size limit. Returns the run that must be read from disk next,
    /// and the needed range of its entries.
    pub(crate) fn gather(&self, wanted: Wanted, found: &mut Found) -> Option<(&Run, Range<Index>)> {
        let mut next = wanted.low.plus(found.count);
        while next < wanted.high && (found.count == 0 || found.bytes < wanted.max_bytes) {
            let after = self.recent.partition_point(|recent| range(&recent.entries).start <= next);
            // Stop at the next cached range: it may have replaced the tail of the earlier entries,
            // both in memory and on disk.
            let later = self.recent.get(after).map(|recent| range(&recent.entries).start);
            let end = later.map_or(wanted.high, |later| later.min(wanted.high));
            let recent = after.checked_sub(1).and_then(|place| self.recent.get(place));
            let recent = recent.map(|recent| &recent.entries);
            let mut sources = recent.into_iter().chain([&self.fetched]);
            let Some(source) = sources.find(|entries| range(entries).contains(&next)) else {
                return self.run_of(next).map(|run| (run, next..end));
            };
            let first = range(source).start;
            found.add(source.part(next.since(first) as usize, end.since(first) as usize));
            next = wanted.low.plus(found.count);
        }
        None
    }

    /// Caches entries that were read for the node, unless they were replaced during the read.
    pub(crate) fn keep_fetched(&mut self, entries: Entries) {
        // If the last entry is still in the log, so are the entries before it.
        let last = entries.last().map(Entry::position);
        if last.is_some_and(|last| self.term(last.index) == Ok(last.term)) {
            self.fetched = entries;
        }
    }

    pub(crate) fn release_fetched(&mut self) {
        self.fetched = Entries::new();
    }

    /// Applies a record of the batch at this address. Returns the file of a snapshot that was
    /// replaced.
    pub(crate) fn apply(&mut self, record: Record, batch: u64) -> Option<u64> {
        match record {
            // The summary at the start of each file repeats this record.
            Record::Created(members) => {
                if self.snapshot.is_none() {
                    self.snapshot_members = members;
                }
            }
            Record::HardState(hard_state) => self.hard_state = hard_state,
            Record::Members { index, conf_state } => self.members = Some((index, conf_state)),
            Record::Program { key, value } => {
                let old = if value.is_empty() {
                    self.program.remove(&key)
                } else {
                    self.program_bytes += record::program_bytes(&value);
                    self.program.insert(key, value)
                };
                self.program_bytes -= old.map_or(0, |old| record::program_bytes(&old));
            }
            Record::Extent { base, last } => {
                self.base = base;
                self.last = last;
                self.drop_compacted();
            }
            Record::Entries(record) => self.append(Run::new(&record, batch)),
            Record::Moved(record) => self.put_moved(Run::new(&record, batch)),
            Record::Snapshot { snapshot, replaces_log } => {
                return self.put_snapshot(snapshot, replaces_log);
            }
            // The caller removes the group from the folder.
            Record::Deleted => {}
        }
        None
    }

    /// Appends a run. Entries from its first index on are replaced.
    pub(crate) fn append(&mut self, run: Run) {
        self.fetched = Entries::new();
        self.truncate_recent(Index(run.first));
        while self.runs.back().is_some_and(|last| last.first >= run.first) {
            self.runs.pop_back();
        }
        self.last = Index(run.end() - 1);
        if let Some(last) = self.runs.back_mut() {
            last.count = u64::from(last.count).min(run.first - last.first) as u32;
            if last.extend(&run) {
                return;
            }
        }
        self.runs.push_back(run);
        // A truncated run may have only compacted entries left.
        self.drop_compacted();
    }

    /// Records the new location of copied entries. While the folder is being opened, some of them
    /// may be in deleted files, or in earlier copies with different ranges.
    pub(crate) fn put_moved(&mut self, mut run: Run) {
        let start = self.runs.partition_point(|other| other.first < run.first);
        let end = self.runs.partition_point(|other| other.end() <= run.end());
        if let Some(next) = self.runs.get(end) {
            if next.first <= run.first {
                // An existing run already covers all the copied entries.
                return;
            }
            run.count = u64::from(run.count).min(next.first - run.first) as u32;
        }
        if let Some(before) = start.checked_sub(1).and_then(|place| self.runs.get_mut(place)) {
            before.count = u64::from(before.count).min(run.first - before.first) as u32;
        }
        if end == start + 1 {
            // The usual case. Replacing in place avoids shifting the other runs, possibly millions.
            self.runs[start] = run;
        } else {
            self.runs.drain(start..end);
            self.runs.insert(start, run);
        }
        self.drop_compacted();
    }

    /// Caches the entries that are written in the batch at this address.
    pub(crate) fn keep(&mut self, entries: Entries, batch: u64) {
        let first = range(&entries).start;
        let is_before = |recent: &Recent| range(&recent.entries).start <= first;
        // Entries go to the end of the cache, unless they are a copy of older entries.
        let place = match self.recent.back() {
            Some(last) if !is_before(last) => self.recent.partition_point(is_before),
            _ => self.recent.len(),
        };
        self.recent.insert(place, Recent { batch, entries });
    }

    /// Evicts the cached entries of this batch and of earlier batches. Some may stay until a copy
    /// of older entries, which is queued before them, is evicted too.
    pub(crate) fn forget(&mut self, batch: u64) {
        self.forget_while(|first| first.batch <= batch);
    }

    /// Evicts the cached entries up to `index`, if they were written before `address`.
    pub(crate) fn release(&mut self, index: Index, address: u64) {
        self.forget_while(|first| {
            first.batch < address && range(&first.entries).end.prev() <= index
        });
    }

    /// Whether any entries of this batch are still cached.
    pub(crate) fn has_in_memory(&self, batch: u64) -> bool {
        self.recent.front().is_some_and(|first| first.batch <= batch)
    }

    fn forget_while(&mut self, is_old: impl Fn(&Recent) -> bool) {
        while self.recent.front().is_some_and(&is_old) {
            self.recent.pop_front();
        }
        if self.recent.is_empty() {
            self.recent = VecDeque::new();
        }
    }

    fn truncate_recent(&mut self, end: Index) {
        while self.recent.back().is_some_and(|last| range(&last.entries).start >= end) {
            self.recent.pop_back();
        }
        for recent in self.recent.iter_mut().rev() {
            let Range { start, end: old } = range(&recent.entries);
            if old <= end {
                break;
            }
            recent.entries.truncate(end.since(start) as usize);
        }
    }

    fn put_snapshot(&mut self, snapshot: StoredSnapshot, replaces_log: bool) -> Option<u64> {
        if replaces_log {
            self.base = snapshot.position;
            self.last = snapshot.position.index;
            self.runs.clear();
            self.recent.clear();
            self.fetched = Entries::new();
        }
        let is_newer = |index: Index| index > snapshot.position.index;
        self.members.take_if(|(index, _)| replaces_log || !is_newer(*index));
        self.snapshot_members = snapshot.conf_state.clone();
        let file = snapshot.file;
        let replaced = self.snapshot.replace(snapshot);
        replaced.map(|old| old.file).filter(|old| *old != file)
    }

    fn drop_compacted(&mut self) {
        let base = self.base.index;
        while self.runs.front().is_some_and(|run| run.end() <= base.0 + 1) {
            self.runs.pop_front();
        }
        while self.recent.front().is_some_and(|first| range(&first.entries).end <= base.next()) {
            self.recent.pop_front();
        }
    }

    /// The summary: records that reproduce this state, except for the entries.
    pub(crate) fn summary(&self) -> Vec<Record> {
        let mut records = vec![Record::Created(self.snapshot_members.clone())];
        if let Some(snapshot) = self.snapshot.clone() {
            records.push(Record::Snapshot { snapshot, replaces_log: false });
        }
        if let Some((index, conf_state)) = self.members.clone() {
            records.push(Record::Members { index, conf_state });
        }
        records.push(Record::HardState(self.hard_state));
        records.push(Record::Extent { base: self.base, last: self.last });
        let program = self.program.iter();
        records.extend(program.map(|(&key, value)| Record::Program { key, value: value.clone() }));
        records
    }

    /// An upper bound of the length of the summary.
    pub(crate) fn summary_bytes(&self) -> u64 {
        let snapshot = self.snapshot.as_ref().map(|stored| &stored.conf_state);
        let members = self.members.as_ref().map(|(_, conf_state)| conf_state);
        let all = [Some(&self.snapshot_members), snapshot, members].into_iter().flatten();
        all.map(record::membership_bytes).sum::<u64>()
            + 2 * record::FIXED_BYTES
            + self.program_bytes
    }

    /// The runs that this record drops: by compaction, a leader's snapshot or the group's deletion.
    pub(crate) fn runs_dropped_by(&self, record: &Record) -> impl Iterator<Item = &Run> {
        let end = match record {
            Record::Extent { base, .. } => base.index.0 + 1,
            Record::Snapshot { replaces_log: true, .. } | Record::Deleted => u64::MAX,
            _ => 0,
        };
        self.runs.iter().take_while(move |run| run.end() <= end)
    }

    /// Returns the first missing index, if the entries read from disk have a gap.
    pub(crate) fn missing(&self) -> Option<Index> {
        let mut next = self.base.index.0 + 1;
        for (place, run) in self.runs.iter().enumerate() {
            // Only the first run can start before `next`, because it may be partly compacted.
            let follows = run.first == next || place == 0 && run.first < next;
            if !follows || run.end() <= next {
                return Some(Index(next));
            }
            next = run.end();
        }
        (next != self.last.0 + 1).then_some(Index(next))
    }

    /// The run that contains this index.
    pub(crate) fn run_of(&self, index: Index) -> Option<&Run> {
        let after = self.runs.partition_point(|run| run.first <= index.0);
        self.runs.get(after.checked_sub(1)?).filter(|run| index.0 < run.end())
    }

    pub(crate) fn term(&self, index: Index) -> Result<Term, StorageError> {
        if index == self.base.index {
            return Ok(self.base.term);
        }
        if index < self.base.index {
            return Err(StorageError::Compacted);
        }
        self.run_of(index).map(|run| Term(run.term)).ok_or(StorageError::Unavailable)
    }

    /// The index of the snapshot, or zero if there is none.
    pub(crate) fn snapshot_index(&self) -> Index {
        self.snapshot.as_ref().map_or(Index::ZERO, |stored| stored.position.index)
    }

    /// The last index whose change the stored membership includes.
    pub(crate) fn membership_index(&self) -> Index {
        self.members.as_ref().map_or(self.snapshot_index(), |(index, _)| *index)
    }

    /// The membership that a restarted node starts with.
    pub(crate) fn conf_state(&self) -> &ConfState {
        self.members.as_ref().map_or(&self.snapshot_members, |(_, conf_state)| conf_state)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn run(term: u64, first: u64, count: u32) -> Run {
        Run { first, term, count, address: first, len: 0, bytes: 0 }
    }

    #[test]
    fn entries_that_were_replaced_while_they_were_read_are_not_kept() {
        let entry = |index| Entry { term: Term(1), index: Index(index), ..Entry::default() };
        let read: Entries = (1..=3).map(entry).collect();
        let wanted = Wanted { low: Index(1), high: Index(4), max_bytes: u64::MAX };
        let mut group = Group::default();
        group.append(run(1, 1, 3));
        group.keep_fetched(read.clone());
        assert!(group.gather(wanted, &mut Found::default()).is_none());
        group.append(run(2, 3, 1));
        group.keep_fetched(read);
        assert!(group.gather(wanted, &mut Found::default()).is_some());
    }

    /// Splits the entries 1 to 20 into runs, as the bits of `pattern` select.
    fn runs(mut pattern: u32) -> Vec<Run> {
        let mut runs: Vec<Run> = Vec::new();
        for index in 1..=20 {
            match runs.last_mut().filter(|_| pattern & 1 == 0) {
                Some(run) => run.count += 1,
                None => runs.push(run(1, index, 1)),
            }
            pattern >>= 1;
        }
        runs
    }

    #[test]
    fn copies_fill_every_gap_for_any_layout_of_earlier_copies() {
        let mut random = fastrand::Rng::with_seed(1);
        for _ in 0..20_000 {
            let mut next = || random.u32(..1 << 24);
            let mut group = Group { last: Index(20), ..Group::default() };
            let left = next();
            let earlier = runs(next() & next()).into_iter();
            group.runs = earlier.filter(|run| left >> run.first & 1 == 0).collect();
            let before = group.runs.clone();
            let copies = runs(next() & next());
            copies.iter().for_each(|copy| group.put_moved(copy.clone()));
            assert_eq!(group.missing(), None, "{before:#?} and {copies:#?}: {:#?}", group.runs);
        }
    }
}
