//! The log of one node: the stored part behind [`Storage`], and its end in memory.
//!
//! `applied <= applying <= committed <= last`: what the application has applied, what was handed
//! out to be applied, and what is committed (paper, figure 2).
//!
//! `durable <= persisting <= last`: what the storage has, and what was handed out to be persisted.
//!
//! Terms are kept in memory (`terms`), so that only reading payloads can fail.

mod batches;
mod coverage;
mod memory;
mod storage;
mod terms;

use std::ops::Range;
use std::sync::Arc;

use bytes::Bytes;
use raftcore_blocks::Writer;

use batches::Batches;
pub use coverage::{Coverage, members_known_from};
pub use memory::MemoryStorage;
pub use storage::Storage;
use terms::TermRuns;

use crate::config::Config;
use crate::entry::{Entries, Entry, EntryKind};
use crate::error::{ConfigError, Error, StorageError};
use crate::ids::{Index, LIMIT, Position, Term};
use crate::state::{HardState, Snapshot};

/// Durable entries that wait to be applied are kept in memory, so that the storage need not be
/// read, but no more than so many batches: the application may be far behind.
const MAX_BATCHES: usize = 64;

/// Proposals share a block of at most so many entries and payload bytes: all of it stays in memory
/// as long as one of them is used. What is proposed in one call may be more.
const MAX_BLOCK_ENTRIES: u32 = 128;
const MAX_BLOCK_BYTES: u64 = 16_384;

/// The log of one node.
#[derive(Debug)]
pub(crate) struct Log<S> {
    pub(crate) storage: S,
    terms: TermRuns,
    /// The end of the log: at least everything after `durable`.
    recent: Batches,
    /// The block that this leader writes its own entries to, and the size of the payloads in it.
    block: Option<Writer<Entry>>,
    block_bytes: u64,
    /// Replaces the whole log and is not durable yet.
    snapshot: Option<Arc<Snapshot>>,
    durable: Index,
    persisting: Index,
    committed: Index,
    applying: Index,
    applied: Index,
    /// The size of the entries that were handed out and are not acknowledged as applied.
    applying_bytes: u64,
    max_applying_bytes: u64,
    /// Set while the limit is reached or the last page was cut off: the next page waits for an
    /// acknowledgement.
    applying_paused: bool,
    /// Whether entries may be handed out to be applied that are not durable yet. Where storage
    /// threads write they may not: the apply thread must not overtake the append thread.
    applies_unstable: bool,
}

impl<S: Storage> Log<S> {
    /// Reads the bounds and terms of the stored log and checks the stored marks against them.
    pub(crate) fn open(storage: S, hard_state: &HardState, config: &Config) -> Result<Self, Error> {
        let first = storage.first_index()?;
        let last = storage.last_index()?;
        if first == Index::ZERO || last < first.prev() || last.0 > LIMIT {
            return Err(ConfigError::StoredLog { at: last }.into());
        }
        let terms = TermRuns::read(&storage, first, last).map_err(|error| match error {
            StorageError::Inconsistent { at } => Error::from(ConfigError::StoredLog { at }),
            error => error.into(),
        })?;
        let base = first.prev();
        // What is compacted was applied, so it was committed, whatever the hard state says: with
        // storage threads the one may be ahead of the other, and a storage that was filled from a
        // snapshot alone has no hard state at all.
        let committed = hard_state.commit.max(base);
        if committed > last {
            return Err(ConfigError::StoredCommit { commit: committed, first: base, last }.into());
        }
        let applied = if config.applied == Index::ZERO { base } else { config.applied };
        if applied < base || applied > last {
            return Err(ConfigError::Applied { applied, first: base, commit: last }.into());
        }
        // What was applied is committed. The stored commit index may be older: writing it alone
        // needs no sync.
        let known = applied.max(config.membership_index.unwrap_or_default());
        let committed = committed.max(known.min(last));
        Ok(Self {
            storage,
            terms,
            recent: Batches::starting_at(last.next()),
            block: None,
            block_bytes: 0,
            snapshot: None,
            durable: last,
            persisting: last,
            committed,
            applying: applied,
            applied,
            applying_bytes: 0,
            max_applying_bytes: config.max_applying_bytes(),
            applying_paused: false,
            applies_unstable: !config.async_storage_writes,
        })
    }

    pub(crate) const fn committed(&self) -> Index {
        self.committed
    }

    /// The last entry that was handed out to be applied.
    pub(crate) const fn applying(&self) -> Index {
        self.applying
    }

    pub(crate) const fn applied(&self) -> Index {
        self.applied
    }

    /// The index before the first entry.
    pub(crate) fn base(&self) -> Index {
        self.terms.base()
    }

    /// The position of the last entry, or of the snapshot before an empty log.
    pub(crate) const fn last(&self) -> Position {
        self.terms.last()
    }

    pub(crate) const fn last_index(&self) -> Index {
        self.last().index
    }

    /// The index of the first entry that can be read.
    pub(crate) fn first_index(&self) -> Result<Index, StorageError> {
        match &self.snapshot {
            Some(snapshot) => Ok(snapshot.index().next()),
            None => self.storage.first_index(),
        }
    }

    /// Takes note of what the application compacted meanwhile.
    pub(crate) fn refresh_first(&mut self) -> Result<(), StorageError> {
        let base = self.first_index()?.prev();
        if base > self.last_index() {
            return Err(StorageError::Inconsistent { at: base });
        }
        if base > self.terms.base() {
            self.terms.compact_to(base);
        }
        Ok(())
    }

    /// The term at this index, if the log reaches there and is not compacted below.
    pub(crate) fn term(&self, index: Index) -> Option<Term> {
        self.terms.term(index)
    }

    /// Whether this entry is in memory. One that was stored before the node started is not.
    pub(crate) fn is_recent(&self, index: Index) -> bool {
        index >= self.recent.first()
    }

    /// Whether the log has exactly this entry.
    pub(crate) fn matches(&self, at: Position) -> bool {
        self.term(at.index) == Some(at.term)
    }

    /// The highest position at or below `index` whose term is at most `term`: where the logs may
    /// meet. Lets the two sides of a rejection skip whole terms (paper, section 5.3, end).
    pub(crate) fn last_at_most(&self, index: Index, term: Term) -> (Index, Term) {
        self.terms.last_at_most(index, term)
    }

    /// Appends entries of this leader's own, and returns the index of the last one.
    pub(crate) fn append_own(
        &mut self,
        term: Term,
        payloads: impl IntoIterator<Item = (EntryKind, Bytes), IntoIter: ExactSizeIterator>,
    ) -> Index {
        let payloads = payloads.into_iter();
        let count = payloads.len() as u32;
        let block = match &mut self.block {
            Some(block) if block.free() >= count => block,
            full => {
                // Twice as many as the last one had: entries that are proposed one by one need few
                // allocations, and a leader that is idle little memory.
                let last = full.as_ref().map_or(0, |block| block.len() as u32);
                let capacity = last.saturating_mul(2).min(MAX_BLOCK_ENTRIES).max(count);
                self.block_bytes = 0;
                full.insert(Writer::new(capacity))
            }
        };
        let start = block.len() as u32;
        let mut index = self.terms.last().index;
        for (kind, data) in payloads {
            index = index.next();
            self.block_bytes = self.block_bytes.wrapping_add(data.len() as u64);
            // There is room: see above.
            drop(block.push(Entry { term, index, kind, data }));
        }
        self.terms.push(term, u64::from(count));
        self.recent.push(Entries::share(block, start));
        if self.block_bytes > MAX_BLOCK_BYTES || count > MAX_BLOCK_ENTRIES {
            self.close_block();
        }
        index
    }

    /// Gives back the memory that is reserved for further proposals. A leader does so once in an
    /// election timeout: most leaders of many groups are idle.
    pub(crate) fn close_block(&mut self) {
        self.block = None;
    }

    /// Takes a leader's entries, which follow a matching position: appends those that the log does
    /// not have, in the place of what conflicts with them.
    pub(crate) fn merge(&mut self, mut entries: Entries) {
        entries.drop_first(entries.iter().take_while(|e| self.matches(e.position())).count());
        let Some((first, last)) = entries.first().zip(entries.last()) else { return };
        debug_assert!(first.index > self.committed, "what is committed is never overwritten");
        debug_assert!(first.index <= self.last_index().next(), "a log has no gaps");
        if first.index <= self.last_index() {
            self.terms.truncate_from(first.index);
            self.recent.truncate_from(first.index);
            // Perhaps stored entries are overwritten too, once these are persisted.
            self.durable = self.durable.min(first.index.prev());
            self.persisting = self.persisting.min(first.index.prev());
        }
        if first.term == last.term {
            self.terms.push(first.term, entries.len() as u64);
        } else {
            entries.iter().for_each(|entry| self.terms.push(entry.term, 1));
        }
        self.recent.push(entries);
    }

    /// Raises the commit index; it never falls. The caller made sure that the log reaches there.
    pub(crate) fn commit_to(&mut self, index: Index) {
        debug_assert!(index >= self.committed && index <= self.last_index());
        self.committed = index;
    }

    /// What an append says to a member that lacks the entries from `next` on: the position before
    /// them, and at most `max_bytes` of them but at least one; none are read without `max_bytes`.
    /// `Compacted` when the log does not reach back that far.
    pub(crate) fn read_from(
        &mut self,
        next: Index,
        max_bytes: Option<u64>,
    ) -> Result<(Position, Entries), StorageError> {
        // What is not stored yet cannot be compacted: no need to ask.
        if next <= self.durable {
            self.refresh_first()?;
        }
        let index = next.prev();
        let term = self.term(index).ok_or(StorageError::Compacted)?;
        let end = self.last_index().next();
        let entries = match max_bytes {
            Some(max_bytes) if next < end => self.slice(next, end, max_bytes)?,
            _ => Entries::new(),
        };
        Ok((Position { term, index }, entries))
    }

    /// The entries `[low, high)`, at most `max_bytes` of them but at least one.
    #[inline(always)]
    pub(crate) fn slice(
        &mut self,
        low: Index,
        high: Index,
        max_bytes: u64,
    ) -> Result<Entries, StorageError> {
        if low >= self.recent.first() {
            return Ok(self.recent.slice(low, high, max_bytes));
        }
        self.slice_stored(low, high, max_bytes)
    }

    fn slice_stored(
        &mut self,
        low: Index,
        high: Index,
        max_bytes: u64,
    ) -> Result<Entries, StorageError> {
        let recent = self.recent.first();
        if low < self.first_index()? {
            return Err(StorageError::Compacted);
        }
        let cut = high.min(recent);
        let mut entries = self.storage.entries(low, cut, max_bytes)?;
        self.check_read(&entries, low, cut)?;
        let bytes = entries.encoded_bytes();
        if cut < high && entries.len() as u64 == cut.since(low) && bytes < max_bytes {
            let more = self.recent.slice(cut, high, max_bytes.saturating_sub(bytes));
            // The limit lets at least one entry pass; here there is one already.
            if bytes.saturating_add(more.encoded_bytes()) <= max_bytes {
                entries.append(more);
            }
        }
        Ok(entries)
    }

    /// Holds what the storage returned against what the log is known to be.
    fn check_read(&self, entries: &Entries, low: Index, high: Index) -> Result<(), StorageError> {
        let mut expected = low;
        for entry in entries.iter() {
            if entry.index != expected || self.term(expected) != Some(entry.term) {
                return Err(StorageError::Inconsistent { at: expected });
            }
            expected = expected.next();
        }
        if entries.is_empty() || expected > high {
            return Err(StorageError::Inconsistent { at: expected });
        }
        Ok(())
    }

    /// Whether a membership change waits between `applied` and `committed`.
    pub(crate) fn has_unapplied_conf_change(&mut self) -> Result<bool, StorageError> {
        Ok(!self.conf_changes(self.applied, self.committed)?.is_empty())
    }

    /// The membership changes in `(after, last]`.
    pub(crate) fn conf_changes(
        &mut self,
        after: Index,
        last: Index,
    ) -> Result<Vec<Entry>, StorageError> {
        let mut found = Vec::new();
        self.read_pages(after, last, |page| {
            found.extend(page.iter().filter(|entry| entry.is_conf_change()).cloned());
            true
        })?;
        Ok(found)
    }

    /// The payload bytes of the entries after this index. Reads no further when they are more than
    /// `enough`, or when the storage fails.
    pub(crate) fn payload_bytes_after(&mut self, after: Index, enough: u64) -> u64 {
        let mut bytes = 0u64;
        let _ = self.read_pages(after, self.last_index(), |page| {
            bytes = bytes.saturating_add(page.payload_bytes());
            bytes <= enough
        });
        bytes
    }

    /// Reads the entries in `(after, last]` page by page, as long as `look_at` wants more: a long
    /// backlog does not have to fit into memory.
    fn read_pages(
        &mut self,
        after: Index,
        last: Index,
        mut look_at: impl FnMut(&Entries) -> bool,
    ) -> Result<(), StorageError> {
        let mut next = after.next();
        while next <= last {
            let page = self.slice(next, last.next(), self.max_applying_bytes)?;
            next = next.plus(page.len() as u64);
            if !look_at(&page) {
                break;
            }
        }
        Ok(())
    }

    /// The highest index that may be handed out to be applied.
    fn max_appliable(&self) -> Index {
        if self.applies_unstable { self.committed } else { self.committed.min(self.durable) }
    }

    /// Whether there are entries to apply that may be handed out.
    pub(crate) fn has_next_committed(&self) -> bool {
        self.applying < self.max_appliable() && !self.applying_paused && self.snapshot.is_none()
    }

    /// The entries that may be applied and were not handed out.
    pub(crate) fn backlog(&self) -> Range<Index> {
        self.applying.next()..self.max_appliable().next()
    }

    pub(crate) const fn pause_backlog(&mut self) {
        self.applying_paused = true;
    }

    pub(crate) const fn resume_backlog(&mut self) {
        self.applying_paused &= self.applying_bytes > 0;
    }

    /// Frees the entries that the storage has.
    pub(crate) fn release_durable(&mut self) {
        self.recent.drop_before(self.durable.next());
    }

    /// Hands out the next page of entries to apply. If that is not all, the rest waits until they
    /// are applied. The caller knows that there are some.
    pub(crate) fn take_committed(&mut self) -> Result<Entries, StorageError> {
        let end = self.max_appliable();
        let budget = self.max_applying_bytes.saturating_sub(self.applying_bytes);
        let entries = self.slice(self.applying.next(), end.next(), budget)?;
        self.applying = self.applying.plus(entries.len() as u64);
        self.applying_bytes = self.applying_bytes.saturating_add(self.applying_bytes_of(&entries));
        self.applying_paused =
            self.applying < end || self.applying_bytes >= self.max_applying_bytes;
        Ok(entries)
    }

    /// The size of these entries while they are applied. Without a limit it is not needed.
    pub(crate) fn applying_bytes_of(&self, entries: &Entries) -> u64 {
        if self.max_applying_bytes == u64::MAX { 0 } else { entries.encoded_bytes() }
    }

    /// Everything up to `index` is applied; `bytes` of it were counted as handed out.
    #[inline(always)]
    pub(crate) fn applied_to(&mut self, index: Index, bytes: u64) {
        debug_assert!(index <= self.committed, "only what is committed is applied");
        self.applied = self.applied.max(index.min(self.committed));
        self.applying_bytes = self.applying_bytes.saturating_sub(bytes);
        if self.applying_paused || self.applying < self.applied {
            self.applying = self.applying.max(self.applied);
            self.applying_paused = self.applying_bytes >= self.max_applying_bytes;
        }
        self.recent.drop_before(self.applied.min(self.durable).next());
    }

    /// Whether there are entries that were not handed out to be persisted.
    pub(crate) fn has_next_unstable(&self) -> bool {
        self.persisting < self.last_index()
    }

    /// The snapshot that waits to be persisted, handed out or not.
    pub(crate) fn unstable_snapshot(&self) -> Option<&Arc<Snapshot>> {
        self.snapshot.as_ref()
    }

    /// Whether entries wait to be persisted, handed out or not.
    pub(crate) fn has_unstable(&self) -> bool {
        self.durable < self.last_index()
    }

    /// Where the durable part of the log ends, if more was handed out to be persisted.
    pub(crate) fn unfinished_write(&self) -> Option<Index> {
        (self.durable < self.persisting).then_some(self.durable)
    }

    /// Hands out the next entries to persist.
    pub(crate) fn take_unstable(&mut self) -> Entries {
        let end = self.recent.end();
        let entries = self.recent.slice(self.persisting.next(), end, u64::MAX);
        self.persisting = end.prev();
        entries
    }

    /// The entry at this position, and all before it, are durable. Does nothing if the log has
    /// another entry there by now.
    pub(crate) fn stable_to(&mut self, at: Position) {
        if at.index <= self.durable || !self.matches(at) {
            return;
        }
        self.durable = at.index;
        // These entries can have been cut off after they were handed out, and received again.
        self.persisting = self.persisting.max(at.index);
        self.recent.limit_batches(MAX_BATCHES, at.index);
    }

    /// The snapshot at this index is durable.
    pub(crate) fn stable_snapshot_to(&mut self, index: Index) {
        self.snapshot.take_if(|snapshot| snapshot.index() == index);
    }

    /// The snapshot to send to a member that is behind the log.
    pub(crate) fn snapshot(&self) -> Result<Arc<Snapshot>, StorageError> {
        match &self.snapshot {
            Some(snapshot) => Ok(Arc::clone(snapshot)),
            None => self.storage.snapshot().map(Arc::new),
        }
    }

    /// Puts a snapshot in the place of the whole log.
    pub(crate) fn restore(&mut self, snapshot: Arc<Snapshot>) {
        let index = snapshot.index();
        debug_assert!(index > self.committed);
        self.terms = TermRuns::starting_at(snapshot.position);
        self.recent = Batches::starting_at(index.next());
        self.block = None;
        self.snapshot = Some(snapshot);
        (self.committed, self.durable, self.persisting) = (index, index, index);
    }

    /// What must hold between any two calls.
    pub(crate) fn check(&self) -> Result<(), &'static str> {
        if self.applied > self.applying {
            return Err("applied is beyond what was handed out");
        }
        if self.applying > self.committed {
            return Err("something uncommitted was handed out to be applied");
        }
        if self.committed > self.last_index() {
            return Err("the commit index is beyond the log");
        }
        if self.recent.end() != self.last_index().next() {
            return Err("the entries in memory do not end where the log ends");
        }
        if self.recent.first() > self.durable.next() {
            return Err("entries that are not durable are not in memory");
        }
        if self.persisting < self.durable || self.persisting > self.last_index() {
            return Err("entries are durable that were not handed out, or that the log lacks");
        }
        Ok(())
    }
}
