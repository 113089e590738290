//! The in-memory state of one group, and how each record changes it.
//!
//! A group's state holds the disk locations of its entries, and its cached entries. Each log record
//! changes the state when the record is written, and again when it is read back after a restart.
//! Both cases use the same function, so a restart rebuilds the same state. This module does no I/O.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Weak;
use std::sync::atomic::{AtomicU64, Ordering};

use bytes::Bytes;
use raftcore::{ConfState, Entries, Entry, HardState, Index, Position, StorageError, Term};

use crate::error::{Error, ErrorKind};
use crate::record::{self, Record, RunRecord, StoredSnapshot};

/// Entries within this many bytes of each other form one [`Run`] and are read back together.
const RUN_BYTES: u64 = 16 * 1024;

/// The disk location of consecutive entries of one term, stored in one record or in several nearby
/// records. Merging nearby records into one `Run` keeps the in-memory index of a long log small,
/// even if the log was written in small batches.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Run {
    pub(crate) first: u64,
    pub(crate) term: u64,
    /// The number of valid entries, counted from `first`. The run's records may hold further
    /// entries, which a later leader has overwritten.
    pub(crate) count: u32,
    /// `address` is the byte address in the log at which the `Run`'s first record starts. `len` is
    /// the number of bytes from there to the end of the last record, including any gaps between the
    /// records.
    pub(crate) address: u64,
    pub(crate) len: u32,
    /// The total length of the `Run`'s records in bytes, excluding the gaps between them.
    pub(crate) bytes: u32,
    /// The part of `bytes` that is the entries' data.
    pub(crate) payload_bytes: u32,
    /// The address before the `Run` was copied out of an old file, as far as this process knows.
    /// It tells the age of the entries.
    pub(crate) origin: u64,
}

impl Run {
    /// Creates a `Run` with the disk location of the entries in `record`, which is in the batch at
    /// address `batch`.
    pub(crate) fn new(record: &RunRecord, batch: u64) -> Self {
        let RunRecord { first, term, count, offset, bytes } = *record;
        let address = batch + u64::from(offset);
        let payload_bytes = record.payload_bytes();
        Self { first, term, count, address, len: bytes, bytes, payload_bytes, origin: address }
    }

    /// The index after the last valid entry.
    pub(crate) fn end(&self) -> u64 {
        self.first + u64::from(self.count)
    }

    /// Merges `next` into `self`, and returns whether it did. They are merged only if `next` starts
    /// at the following index, has the same term, and both together span at most `RUN_BYTES` on
    /// disk.
    fn extend(&mut self, next: &Self) -> bool {
        let len = next.address + u64::from(next.len) - self.address;
        let follows = (self.end(), self.term) == (next.first, next.term) && len <= RUN_BYTES;
        if follows {
            self.count += next.count;
            self.len = len as u32;
            self.bytes += next.bytes;
            self.payload_bytes += next.payload_bytes;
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

/// All groups, sorted by id. The groups are boxed to save memory, because the nodes of a `BTreeMap`
/// have many unused slots.
pub(crate) type Groups = BTreeMap<u64, Box<Group>>;

/// The state of a group after all its log records so far have been applied.
#[derive(Clone, Debug, Default)]
pub(crate) struct Group {
    pub(crate) hard_state: HardState,
    /// The membership of the snapshot, or the initial membership if there is no snapshot.
    pub(crate) snapshot_members: ConfState,
    /// The membership that the application stored last, and the log index up to which that
    /// membership is current.
    pub(crate) members: Option<(Index, ConfState)>,
    /// The Raft node that uses this storage knows the group's membership only from this log index
    /// on. Not persisted.
    pub(crate) members_known_from: Index,
    /// The address that a sync must reach to cover the entries, the hard state and the received
    /// snapshot that were written last. Not persisted.
    pub(crate) written_address: u64,
    /// The highest index that the application can have applied, while the group has a node.
    pub(crate) max_applied: Weak<AtomicU64>,
    pub(crate) snapshot: Option<StoredSnapshot>,
    /// Whether the next snapshot can be small, however large the stored one is. Not persisted.
    pub(crate) stores_stubs: bool,
    /// The position just before the first entry.
    pub(crate) base: Position,
    /// The index of the last entry, or of `base` if the log is empty.
    pub(crate) last: Index,
    /// The disk locations of the entries. Invariant, except while the data folder is being opened:
    /// they cover `(base, last]` without a gap.
    pub(crate) runs: VecDeque<Run>,
    /// The cache of recent entries. Invariant: it has all entries that are not durable yet.
    recent: VecDeque<Recent>,
    pub(crate) program: BTreeMap<u64, Bytes>,
    /// The total encoded size, in bytes, of the application's key-value records. It must always
    /// match the contents of the `program` field.
    program_bytes: u64,
    /// The data that `fetch` read from disk for the node. `fetched` holds the entries, and
    /// `fetched_snapshot` holds the snapshot's file number and contents.
    fetched: Entries,
    pub(crate) fetched_snapshot: Option<(u64, Bytes)>,
}

/// The half-open index range of the entries.
fn range(entries: &Entries) -> Range<Index> {
    let first = entries.first().map_or(Index::ZERO, |entry| entry.index);
    first..first.plus(entries.len() as u64)
}

impl Group {
    /// Copies the entries in the range `wanted` from the cache to `found`, up to the size limit.
    /// Skips the entries that `found` already holds. If an entry is not cached, copying stops
    /// there. The result is then the `Run` that locates that entry on disk, and the range of
    /// indexes to read.
    pub(crate) fn gather(&self, wanted: Wanted, found: &mut Found) -> Option<(&Run, Range<Index>)> {
        let mut next = wanted.low.plus(found.count);
        while next < wanted.high && (found.count == 0 || found.bytes < wanted.max_bytes) {
            let after = self.recent.partition_point(|recent| range(&recent.entries).start <= next);
            // Stop where the next cached range starts, because ranges can overlap and the later one
            // is newer. For example, 5..10 is in memory or on disk, and a new leader overwrites
            // from 8. The old range still holds stale entries 8 and 9, so read only 5..8 from it.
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

    /// Caches entries that were read from disk for the Raft node, unless they were overwritten in
    /// the log during the read.
    pub(crate) fn keep_fetched(&mut self, entries: Entries) {
        // Checking the last entry is enough: if its term still matches the log, none of the earlier
        // entries was overwritten.
        let last = entries.last().map(Entry::position);
        if last.is_some_and(|last| self.term(last.index) == Ok(last.term)) {
            self.fetched = entries;
        }
    }

    /// Refuses a snapshot or a compaction at an index that is certainly not applied.
    pub(crate) fn check_applied(&self, id: u64, index: Index) -> Result<(), Error> {
        let max = self.max_applied.upgrade().map_or(u64::MAX, |max| max.load(Ordering::Relaxed));
        if index.0 > max { Err(Error::not_applied(id, index)) } else { Ok(()) }
    }

    /// Refuses a write that only an old Ready can ask for. `last` is the last index of its entries.
    /// Without a node, a program may rewrite its log on purpose.
    pub(crate) fn check_no_rollback(
        &self,
        id: u64,
        hard_state: Option<HardState>,
        last: Option<Index>,
    ) -> Result<(), Error> {
        let old = self.hard_state;
        let new = hard_state.unwrap_or(old);
        let loses_vote = new.term == old.term && old.vote.is_some() && new.vote != old.vote;
        let loses_entries = last.is_some_and(|last| last < old.commit.min(self.last));
        let has_node = self.max_applied.strong_count() > 0;
        if has_node && (new.term < old.term || loses_vote || loses_entries) {
            let cure = "write each Ready once, in the order in which the node has returned them";
            return Err(Error::of_group(ErrorKind::Rollback, id).because(cure));
        }
        Ok(())
    }

    pub(crate) fn release_fetched(&mut self) {
        self.fetched = Entries::new();
    }

    /// Applies a record from the batch at address `batch`. If the record replaces a snapshot,
    /// returns the old snapshot's file number.
    pub(crate) fn apply(&mut self, record: Record, batch: u64) -> Option<u64> {
        match record {
            // Each log file starts by repeating all groups' metadata, including their `Created`
            // records. A repeated record must not overwrite the membership of a snapshot that the
            // group has stored since.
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
            // Nothing to do: the caller removes the deleted group from the map of groups.
            Record::Deleted => {}
        }
        None
    }

    /// Appends the entries that `run` describes. They replace any existing entries from index
    /// `run.first` on.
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
        // The new entries may have overwritten the end of the previous `Run` (range of entries on
        // disk). Drop that `Run` if only compacted entries are left in it.
        self.drop_compacted();
    }

    /// Records the new disk location of entries that were copied out of an old log file. Usually
    /// that location, `run`, replaces exactly one element of `self.runs`. Replaying the log at
    /// startup adds two cases. If the old file is already deleted, `run` is simply inserted. If
    /// `run` partly overlaps an earlier copy, one of the two ranges is shortened.
    pub(crate) fn put_moved(&mut self, mut run: Run) {
        let start = self.runs.partition_point(|other| other.first < run.first);
        let end = self.runs.partition_point(|other| other.end() <= run.end());
        if let Some(next) = self.runs.get(end) {
            if next.first <= run.first {
                // All the copied entries lie within one existing `Run`, so their location on disk
                // is already known.
                return;
            }
            run.count = u64::from(run.count).min(next.first - run.first) as u32;
        }
        if let Some(before) = start.checked_sub(1).and_then(|place| self.runs.get_mut(place)) {
            before.count = u64::from(before.count).min(run.first - before.first) as u32;
        }
        if end == start + 1 {
            // Usually the copied entries replace exactly one `Run` (range of entries on disk).
            // Overwrite that element in place: `runs` can have millions of elements, so shifting
            // them would be slow.
            self.runs[start] = run;
        } else {
            self.runs.drain(start..end);
            self.runs.insert(start, run);
        }
        self.drop_compacted();
    }

    /// Caches `entries`. `batch` is the byte position in the log of the batch that writes them.
    pub(crate) fn keep(&mut self, entries: Entries, batch: u64) {
        let first = range(&entries).start;
        let is_before = |recent: &Recent| range(&recent.entries).start <= first;
        // The cache is sorted by index. Newly appended entries belong at its end. But `move_run`
        // also copies old entries into the current batch, and those must be inserted at their
        // sorted position.
        let place = match self.recent.back() {
            Some(last) if !is_before(last) => self.recent.partition_point(is_before),
            _ => self.recent.len(),
        };
        self.recent.insert(place, Recent { batch, entries });
    }

    /// Evicts cached entries in index order, until it reaches one written after `batch`. Batch
    /// order can differ from index order: reclaiming disk space copies old entries into a new
    /// batch. Eviction stops at such a copy, so the entries after it stay cached too.
    pub(crate) fn forget(&mut self, batch: u64) {
        self.forget_while(|first| first.batch <= batch);
    }

    /// Evicts the cached entries up to `index`, except those that are not synced yet. `address` is
    /// the byte position up to which the log is synced.
    pub(crate) fn release(&mut self, index: Index, address: u64) {
        self.forget_while(|first| {
            first.batch < address && range(&first.entries).end.prev() <= index
        });
    }

    /// Whether the first cached entry is from `batch` or an earlier batch, so that `forget(batch)`
    /// would evict it.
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

    /// Returns the group's summary: the log records that reproduce all of its state except for the
    /// entries.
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

    /// An upper bound on the encoded length, in bytes, of the records that `summary` returns.
    pub(crate) fn summary_bytes(&self) -> u64 {
        let snapshot = self.snapshot.as_ref().map(|stored| &stored.conf_state);
        let members = self.members.as_ref().map(|(_, conf_state)| conf_state);
        let all = [Some(&self.snapshot_members), snapshot, members].into_iter().flatten();
        all.map(record::membership_bytes).sum::<u64>()
            + 2 * record::FIXED_BYTES
            + self.program_bytes
    }

    /// Returns the `Run`s (ranges of entries on disk) that become obsolete when `record` is
    /// applied. That happens on compaction, on a snapshot from the leader, and on deletion of the
    /// group.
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
            // Each `Run` (range of entries on disk) must start at `next`. Only the first `Run` may
            // start earlier, because its leading entries may have been compacted.
            let follows = run.first == next || place == 0 && run.first < next;
            if !follows || run.end() <= next {
                return Some(Index(next));
            }
            next = run.end();
        }
        (next != self.last.0 + 1).then_some(Index(next))
    }

    /// Returns the `Run` (range of entries on disk) that contains the entry at `index`.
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

    /// The log index up to which the stored membership includes all configuration changes.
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
        Run {
            first,
            term,
            count,
            address: first,
            len: 0,
            bytes: 0,
            payload_bytes: 0,
            origin: first,
        }
    }

    #[test]
    fn entries_overwritten_during_a_disk_read_are_not_cached() {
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

    /// Splits the entries 1 to 20 into consecutive `Run`s. Each set bit of `pattern` starts a new
    /// `Run`.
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
    fn every_entry_keeps_a_disk_location_when_copied_ranges_overlap() {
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
