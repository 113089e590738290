//! An in-memory map from log index to term.
//!
//! Terms never decrease along a log and rarely change, so even a million entries form only a few
//! runs (stretches of entries with the same term). The runs fit in memory, so term lookups for
//! matching, voting, committing and finding conflicts never read the storage. The storage is read
//! only for payloads.

use crate::error::StorageError;
use crate::ids::{Index, Position, Term};
use crate::log::Storage;

/// The terms of the log from its base (the index before the first entry) to its last entry, stored
/// as runs of equal terms.
#[derive(Clone, Debug)]
pub(super) struct TermRuns {
    /// The first position of each run (consecutive entries with the same term), in log order. The
    /// last run is omitted, because it is in `newest`. The first run starts at the log's base.
    earlier: Vec<Position>,
    /// The first position of the last run, which has the newest term. Most term lookups need only
    /// this field.
    newest: Position,
    last: Index,
}

impl TermRuns {
    /// Creates the term map of a log that has no entries after the position `base`.
    pub(super) const fn starting_at(base: Position) -> Self {
        Self { earlier: Vec::new(), newest: base, last: base.index }
    }

    /// Reads the terms of a stored log. A binary search finds the last entry of each term, so the
    /// number of storage reads grows with the number of terms, not of entries.
    pub(super) fn read<S: Storage>(
        storage: &S,
        first: Index,
        last: Index,
    ) -> Result<Self, StorageError> {
        let base = first.prev();
        if last < base {
            return Err(StorageError::Inconsistent { at: last });
        }
        let mut runs = Self::starting_at(Position { term: storage.term(base)?, index: base });
        let last_term = storage.term(last)?;
        while runs.newest.term != last_term {
            let Position { term, index } = runs.last();
            if index >= last {
                // The storage returned two different terms for the last entry.
                return Err(StorageError::Inconsistent { at: last });
            }
            // Search for the first index in (low, high] whose term differs from the term at `low`.
            let (mut low, mut high) = (index, last);
            while high.since(low) > 1 {
                let middle = low.plus(high.since(low) / 2);
                if storage.term(middle)? == term { low = middle } else { high = middle }
            }
            let next = storage.term(high)?;
            if next <= term || next > last_term {
                return Err(StorageError::Inconsistent { at: high });
            }
            runs.push(term, low.since(index));
            runs.push(next, 1);
        }
        runs.push(last_term, last.since(runs.last));
        Ok(runs)
    }

    /// The position of the last entry.
    pub(super) const fn last(&self) -> Position {
        Position { term: self.newest.term, index: self.last }
    }

    /// The index before the first entry.
    pub(super) fn base(&self) -> Index {
        self.earlier.first().unwrap_or(&self.newest).index
    }

    /// The term at `index`, or `None` if `index` is below the base (the index before the first
    /// entry) or after the last entry.
    #[inline]
    pub(super) fn term(&self, index: Index) -> Option<Term> {
        if index >= self.newest.index {
            return (index <= self.last).then_some(self.newest.term);
        }
        let number = self.earlier.partition_point(|run| run.index <= index).checked_sub(1)?;
        self.earlier.get(number).map(|run| run.term)
    }

    /// Finds the last entry at or below `index` whose term is at most `term`. Returns that entry's
    /// index and term.
    ///
    /// Terms are known only from the base (the index before the first entry) onwards. If the
    /// backward search reaches the base without a match, it returns the index just below the base,
    /// and term zero.
    pub(super) fn last_at_most(&self, index: Index, term: Term) -> (Index, Term) {
        let mut highest = index;
        if index <= self.last {
            for run in std::iter::once(&self.newest).chain(self.earlier.iter().rev()) {
                if run.index <= highest && run.term <= term {
                    return (highest, run.term);
                }
                highest = highest.min(run.index.prev());
            }
        }
        (highest, Term::ZERO)
    }

    /// Adds `count` entries of one term.
    #[inline]
    pub(super) fn push(&mut self, term: Term, count: u64) {
        debug_assert!(term >= self.newest.term, "terms must not decrease along the log");
        if term != self.newest.term && count > 0 {
            self.earlier.push(self.newest);
            self.newest = Position { term, index: self.last.next() };
        }
        self.last = self.last.plus(count);
    }

    /// Removes the terms from this index on.
    pub(super) fn truncate_from(&mut self, from: Index) {
        debug_assert!(from > self.base() && from <= self.last.next());
        while self.newest.index >= from
            && let Some(run) = self.earlier.pop()
        {
            self.newest = run;
        }
        self.last = from.prev();
    }

    /// Removes the terms before this index, which becomes the base (the index before the first
    /// entry).
    pub(super) fn compact_to(&mut self, index: Index) {
        debug_assert!(index <= self.last);
        if index >= self.newest.index {
            self.earlier.clear();
            self.newest.index = index;
        } else {
            let passed = self.earlier.partition_point(|run| run.index <= index);
            self.earlier.drain(..passed.saturating_sub(1));
            if let Some(first) = self.earlier.first_mut() {
                first.index = index;
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::MemoryStorage;
    use crate::entry::{Entries, Entry};

    const TERMS: [u64; 9] = [1, 1, 1, 4, 4, 5, 5, 6, 9];

    fn position(term: u64, index: u64) -> Position {
        Position { term: Term(term), index: Index(index) }
    }

    fn runs() -> TermRuns {
        let mut runs = TermRuns::starting_at(Position::default());
        for term in TERMS {
            runs.push(Term(term), 1);
        }
        runs
    }

    #[test]
    fn term_returns_the_pushed_term_for_each_index() {
        let mut runs = runs();
        for (i, term) in (1u64..).zip(TERMS) {
            assert_eq!(runs.term(Index(i)), Some(Term(term)));
        }
        assert_eq!(runs.term(Index(10)), None);
        assert_eq!(runs.last(), position(9, 9));
        runs.compact_to(Index(5));
        assert_eq!(runs.term(Index(4)), None);
        assert_eq!(runs.term(Index(5)), Some(Term(4)));
        runs.truncate_from(Index(8));
        assert_eq!(runs.last(), position(5, 7));
        runs.push(Term(10), 3);
        assert_eq!(runs.last(), position(10, 10));
        assert_eq!(runs.term(Index(8)), Some(Term(10)));
    }

    #[test]
    fn term_lookup_gives_the_same_result_as_a_linear_search() {
        let runs = runs();
        for index in 0..=9 {
            for term in 0..=10 {
                let walk = (0..=index)
                    .rev()
                    .map(|i| (Index(i), runs.term(Index(i)).unwrap()))
                    .find(|(_, t)| t.0 <= term)
                    .unwrap();
                assert_eq!(runs.last_at_most(Index(index), Term(term)), walk);
            }
        }
        let mut compacted = runs;
        compacted.compact_to(Index(5));
        assert_eq!(compacted.last_at_most(Index(7), Term(3)), (Index(4), Term::ZERO));
        assert_eq!(compacted.last_at_most(Index(3), Term(9)), (Index(3), Term::ZERO));
    }

    /// A faulty storage that returns a higher term at each call.
    #[derive(Default)]
    struct GrowingTerms(std::cell::Cell<u64>);

    impl Storage for GrowingTerms {
        fn initial_state(&self) -> Result<(crate::HardState, crate::ConfState), StorageError> {
            Ok(Default::default())
        }
        fn entries(&self, _: Index, _: Index, _: u64) -> Result<Entries, StorageError> {
            Ok(Entries::new())
        }
        fn term(&self, _: Index) -> Result<Term, StorageError> {
            self.0.set(self.0.get() + 1);
            Ok(Term(self.0.get()))
        }
        fn first_index(&self) -> Result<Index, StorageError> {
            Ok(Index(1))
        }
        fn last_index(&self) -> Result<Index, StorageError> {
            Ok(Index(0))
        }
        fn snapshot(&self) -> Result<crate::Snapshot, StorageError> {
            Ok(crate::Snapshot::default())
        }
    }

    #[test]
    fn storage_that_reports_different_terms_for_the_last_index_is_rejected() {
        let read = TermRuns::read(&GrowingTerms::default(), Index(1), Index(0));
        assert_eq!(read.map(|runs| runs.last()), Err(StorageError::Inconsistent { at: Index(0) }));
    }

    #[test]
    fn reading_a_stored_log_rebuilds_the_map_from_index_to_term() {
        let mut storage = MemoryStorage::new();
        let entries: Entries = (1u64..)
            .zip(TERMS)
            .map(|(i, t)| Entry { term: Term(t), index: Index(i), ..Entry::default() })
            .collect();
        storage.append(&entries).unwrap();
        for compacted in 0..=9u64 {
            if compacted > 0 {
                storage.compact(Index(compacted)).unwrap();
            }
            let read = TermRuns::read(&storage, Index(compacted + 1), Index(9)).unwrap();
            for (i, term) in (1u64..).zip(TERMS).skip(compacted as usize) {
                assert_eq!(read.term(Index(i)), Some(Term(term)));
            }
            assert_eq!(read.last(), position(9, 9));
        }
    }
}
