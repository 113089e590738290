//! Consecutive entries of a log in memory.

use std::collections::VecDeque;

use crate::entry::{Entries, Entry, fitting};
use crate::ids::Index;

/// Consecutive entries, stored as the batches in which they were appended. Appending a batch, or
/// reading within one batch, copies no entry.
#[derive(Clone, Debug)]
pub(super) struct Batches {
    /// All batches but the last. None of them is empty.
    older: VecDeque<Entries>,
    /// The last batch, which serves most reads. Empty only if `older` is empty too.
    newest: Entries,
    /// The index after the last entry.
    end: Index,
}

impl Batches {
    /// An empty log, whose next entry has this index.
    pub(super) const fn starting_at(index: Index) -> Self {
        Self { older: VecDeque::new(), newest: Entries::new(), end: index }
    }

    /// The index of the first entry, or `self.end` if there are no entries.
    pub(super) fn first(&self) -> Index {
        self.older.front().map_or(self.newest_start(), first_of)
    }

    pub(super) const fn end(&self) -> Index {
        self.end
    }

    fn newest_start(&self) -> Index {
        Index(self.end.0.wrapping_sub(self.newest.len() as u64))
    }

    /// Appends entries, which must directly follow the last entry.
    #[inline(always)]
    pub(super) fn push(&mut self, entries: Entries) {
        debug_assert!(entries.first().is_none_or(|entry| entry.index == self.end), "no gaps");
        if !entries.is_empty() {
            self.end = self.end.plus(entries.len() as u64);
            if self.newest.join(&entries) {
                return;
            }
            if !self.newest.is_empty() {
                self.older.push_back(std::mem::take(&mut self.newest));
            }
            self.newest = entries;
        }
    }

    /// The offset in `older` of the batch that contains this index.
    fn find(&self, index: Index) -> usize {
        self.older.partition_point(|batch| first_of(batch) <= index).saturating_sub(1)
    }

    /// The entry at this index.
    pub(super) fn get(&self, index: Index) -> Option<&Entry> {
        let first = self.newest_start();
        if index >= first {
            return self.newest.get(index.since(first) as usize);
        }
        let batch = self.older.get(self.find(index))?;
        batch.get(index.0.checked_sub(first_of(batch).0)? as usize)
    }

    /// Returns the entries `[low, high)`, which must exist, limited to an encoded size of
    /// `max_bytes` but at least one entry. Entries that span several batches are copied.
    #[inline(always)]
    pub(super) fn slice(&self, low: Index, high: Index, max_bytes: u64) -> Entries {
        let first = self.newest_start();
        if low < first {
            return self.slice_older(low, high, max_bytes);
        }
        let mut found = self.newest.part(low.since(first) as usize, high.since(first) as usize);
        found.limit_encoded_bytes(max_bytes);
        found
    }

    fn slice_older(&self, low: Index, high: Index, max_bytes: u64) -> Entries {
        let number = self.find(low);
        let Some(batch) = self.older.get(number) else { return Entries::new() };
        let (from, wanted) = (low.since(first_of(batch)) as usize, high.since(low) as usize);
        let mut found = batch.part(from, from.saturating_add(wanted));
        let length = found.len();
        found.limit_encoded_bytes(max_bytes);
        if length == wanted || found.len() < length {
            return found;
        }
        let entries = self.older.range(number..).chain([&self.newest]).flatten();
        fitting(entries.skip(from).take(wanted), max_bytes).cloned().collect()
    }

    /// Drops the entries from this index on.
    pub(super) fn truncate_from(&mut self, from: Index) {
        if from >= self.end {
            return;
        }
        while self.newest_start() >= from && !self.newest.is_empty() {
            self.end = self.newest_start();
            self.newest = self.older.pop_back().unwrap_or_default();
        }
        self.newest.truncate(from.since(self.newest_start()) as usize);
        self.end = from;
    }

    /// Drops the entries before this index.
    #[inline(always)]
    pub(super) fn drop_before(&mut self, index: Index) {
        if !self.older.is_empty() {
            self.drop_older_before(index);
        }
        let first = self.newest_start();
        if index > first {
            self.newest.drop_first(index.since(first) as usize);
            self.newest.shrink();
        }
    }

    fn drop_older_before(&mut self, index: Index) {
        while let Some(batch) = self.older.front_mut() {
            let dropped = index.since(first_of(batch)) as usize;
            if dropped < batch.len() {
                batch.drop_first(dropped);
                return batch.shrink();
            }
            self.older.pop_front();
        }
    }

    /// Drops the oldest batches until at most `most` remain in `self.older`. Stops early at a batch
    /// that has an entry after `index`.
    pub(super) fn limit_batches(&mut self, most: usize, index: Index) {
        while self.older.len() > most
            && let Some(last) = self.older.front().and_then(Entries::last)
            && last.index <= index
        {
            self.older.pop_front();
        }
    }
}

fn first_of(batch: &Entries) -> Index {
    batch.first().map_or(Index::ZERO, |entry| entry.index)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Term;

    fn entries(range: std::ops::Range<u64>) -> Entries {
        range.map(|i| Entry { term: Term(1), index: Index(i), ..Entry::default() }).collect()
    }

    /// The entries 5 to 14 in batches of 1, 4 and 5 entries.
    fn batches() -> Batches {
        let mut batches = Batches::starting_at(Index(5));
        batches.push(entries(5..6));
        batches.push(entries(6..10));
        batches.push(entries(10..15));
        batches
    }

    fn indexes(batches: &Batches, low: u64, high: u64) -> Vec<u64> {
        let found = batches.slice(Index(low), Index(high), u64::MAX);
        found.iter().map(|entry| entry.index.0).collect()
    }

    #[test]
    fn slice_returns_the_right_entries_for_any_range() {
        let batches = batches();
        let one = entries(5..6).encoded_bytes();
        for low in 5..=15 {
            for high in low..=15 {
                assert_eq!(indexes(&batches, low, high), (low..high).collect::<Vec<_>>());
                for limit in 0..=10 {
                    let found = batches.slice(Index(low), Index(high), limit * one);
                    assert_eq!(found.len() as u64, (high - low).min(limit.max(1)));
                }
            }
        }
        for index in 0..20 {
            let found = batches.get(Index(index)).map(|entry| entry.index.0);
            assert_eq!(found, (5..15).contains(&index).then_some(index));
        }
    }

    #[test]
    fn truncate_from_and_drop_before_keep_the_right_entries_for_any_index() {
        for from in 5..=16 {
            let mut batches = batches();
            batches.truncate_from(Index(from));
            assert_eq!(batches.end(), Index(from.min(15)));
            assert_eq!(indexes(&batches, 5, 15), (5..from.min(15)).collect::<Vec<_>>());
        }
        for first in 0..=20 {
            let mut batches = batches();
            batches.drop_before(Index(first));
            assert_eq!(batches.first(), Index(first.clamp(5, 15)));
            assert_eq!(
                indexes(&batches, first.clamp(5, 15), 15),
                (first.max(5)..15).collect::<Vec<_>>()
            );
        }
    }
}
