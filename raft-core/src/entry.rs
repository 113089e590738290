//! Log entries, and reference-counted lists of entries.
//!
//! One entry is held in several places: the in-memory log, a message to every peer, the Ready that
//! persists it, the storage, and the Ready that applies it. To avoid copies, [`Entries`] is a
//! reference-counted range of an immutable memory block. Each holder needs only one reference for a
//! whole list.

use std::{fmt, slice};

use bytes::Bytes;
use raftcore_blocks::{Shared, Writer};

use crate::ids::{Index, Position, Term};

/// The type of an entry's payload.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
#[repr(i32)]
pub enum EntryKind {
    /// Application data, or an empty payload (a new leader's first entry).
    #[default]
    Normal = 0,
    /// An encoded [`crate::ConfChange`], which changes one member.
    ConfChange = 1,
    /// An encoded [`crate::ConfChangeV2`]; no data means "leave the joint configuration".
    ConfChangeV2 = 2,
}

/// One entry of the replicated log.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Entry {
    /// The term of the leader that created the entry.
    pub term: Term,
    /// The entry's index in the log.
    pub index: Index,
    /// The type of `data`.
    pub kind: EntryKind,
    /// The payload. It is reference-counted; the core never copies it.
    pub data: Bytes,
}

impl Entry {
    /// The maximum encoding overhead of an entry: four field tags, one byte for the kind, and three
    /// varints.
    const MAX_HEADER_BYTES: u64 = 4 + 1 + 3 * 10;

    /// The entry's term and index.
    #[must_use]
    pub const fn position(&self) -> Position {
        Position { term: self.term, index: self.index }
    }

    /// Whether this entry changes the membership when it is applied.
    #[must_use]
    pub const fn is_conf_change(&self) -> bool {
        !matches!(self.kind, EntryKind::Normal)
    }

    /// The payload's length in bytes, which counts against the in-flight and uncommitted limits.
    #[must_use]
    pub fn payload_bytes(&self) -> u64 {
        self.data.len() as u64
    }

    /// The encoded size of the entry in bytes, which counts against the size limits of a message
    /// and of a Ready. A test in `wire` checks it against the encoder.
    #[must_use]
    pub fn encoded_bytes(&self) -> u64 {
        let kind = if matches!(self.kind, EntryKind::Normal) { 0 } else { 2 };
        let data = if self.data.is_empty() {
            0
        } else {
            field_bytes(self.payload_bytes()).wrapping_add(self.payload_bytes())
        };
        // No payload in memory is long enough to overflow this sum.
        data.wrapping_add(kind)
            .wrapping_add(number_bytes(self.term.0))
            .wrapping_add(number_bytes(self.index.0))
    }
}

/// The encoded length of an integer field with its tag. A zero is not encoded.
const fn number_bytes(n: u64) -> u64 {
    if n == 0 { 0 } else { field_bytes(n) }
}

/// The encoded length of a one-byte tag and a varint.
pub(crate) const fn field_bytes(n: u64) -> u64 {
    varint_bytes(n).wrapping_add(1)
}

/// Returns the length of `n` as a protobuf varint: one byte per seven bits, and at least one byte.
/// Multiplying by 9/64 avoids a division by seven, and gives the exact length for every `u64`.
const fn varint_bytes(n: u64) -> u64 {
    let highest = 63u32.wrapping_sub((n | 1).leading_zeros());
    highest.wrapping_mul(9).wrapping_add(73).wrapping_shr(6) as u64
}

/// A list of entries in shared, immutable memory. Cloning or slicing the list increments a
/// reference count and copies no entry.
///
/// In a list that the Raft core returns, the entries have consecutive indexes. A list received from
/// a peer is unvalidated until `step` has checked it.
#[derive(Clone, Default)]
pub struct Entries(Shared<Entry>);

impl Entries {
    /// Creates an empty list.
    #[must_use]
    pub const fn new() -> Self {
        Self(Shared::new())
    }

    pub(crate) fn of(entries: impl ExactSizeIterator<Item = Entry>) -> Self {
        // The cast cannot truncate: more than 2^32 entries would not fit into memory.
        let mut block = Writer::new(entries.len() as u32);
        entries.for_each(|entry| drop(block.push(entry)));
        Self::share(&block, 0)
    }

    /// Returns the entries of a shared memory block from offset `from` on, without copying them.
    #[inline]
    pub(crate) fn share(block: &Writer<Entry>, from: u32) -> Self {
        Self(block.share(from))
    }

    /// Extends this list with `next` if `next` directly follows this list in the same shared memory
    /// block. Returns whether the list was extended.
    #[inline]
    pub(crate) fn join(&mut self, next: &Self) -> bool {
        self.0.join(&next.0)
    }

    #[inline]
    pub(crate) fn as_slice(&self) -> &[Entry] {
        &self.0
    }

    /// The number of entries.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether the list is empty.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// The first entry.
    #[must_use]
    pub fn first(&self) -> Option<&Entry> {
        self.0.first()
    }

    /// The last entry.
    #[must_use]
    pub fn last(&self) -> Option<&Entry> {
        self.0.last()
    }

    /// The entry at this offset in the list (not a log index).
    #[must_use]
    pub fn get(&self, at: usize) -> Option<&Entry> {
        self.0.get(at)
    }

    /// The entries in order.
    pub fn iter(&self) -> slice::Iter<'_, Entry> {
        self.0.iter()
    }

    /// Returns the entries as contiguous slices, in order. A non-empty list yields exactly one
    /// slice, and an empty list yields none.
    pub fn slices(&self) -> impl DoubleEndedIterator<Item = &[Entry]> + '_ {
        Some(&*self.0).filter(|slice| !slice.is_empty()).into_iter()
    }

    /// Returns the entries at the offsets `[from, to)` of the list, clamped to the list's length.
    #[inline]
    #[must_use]
    pub fn part(&self, from: usize, to: usize) -> Self {
        Self(self.0.part(from, to))
    }

    /// Appends the entries of another list. The amortised cost is linear in the length of `other`,
    /// even while clones or parts of this list exist.
    pub fn append(&mut self, other: Self) {
        if self.is_empty() {
            *self = other;
        } else if !self.join(&other) {
            self.0.extend_from_slice(other.as_slice());
        }
    }

    /// Keeps the first `len` entries.
    pub fn truncate(&mut self, len: usize) {
        if len < self.len() {
            *self = self.part(0, len);
        }
    }

    /// Keeps the longest prefix whose encoded size is at most `max_bytes`, but at least one entry,
    /// so that an oversized entry can still be sent.
    #[inline(always)]
    pub fn limit_encoded_bytes(&mut self, max_bytes: u64) {
        if max_bytes == u64::MAX || self.len() <= 1 {
            return;
        }
        // Fast path: skip computing the exact sizes if an upper bound (payload sizes plus maximum
        // header sizes) is within `max_bytes`, which is the usual case.
        let headers = Entry::MAX_HEADER_BYTES.saturating_mul(self.len() as u64);
        if self.payload_bytes().saturating_add(headers) > max_bytes {
            self.truncate(fitting(&*self, max_bytes).count());
        }
    }

    /// The total encoded size of the entries in bytes.
    #[must_use]
    pub fn encoded_bytes(&self) -> u64 {
        self.iter().fold(0, |sum, entry| sum.saturating_add(entry.encoded_bytes()))
    }

    /// The total payload size of the entries in bytes.
    #[must_use]
    pub fn payload_bytes(&self) -> u64 {
        self.iter().fold(0, |sum, entry| sum.saturating_add(entry.payload_bytes()))
    }

    /// Drops the first `count` entries.
    #[inline]
    pub(crate) fn drop_first(&mut self, count: usize) {
        if count > 0 {
            *self = self.part(count, usize::MAX);
        }
    }

    /// Copies the entries to a new memory block if the list's offset in its shared block exceeds
    /// its length. This stops a short list from keeping a large block allocated.
    #[inline]
    pub(crate) fn shrink(&mut self) {
        if self.0.start() > self.len() {
            *self = self.iter().cloned().collect();
        }
    }

    /// Drops all entries. Optimised for the common case that the list is already empty.
    #[inline(always)]
    pub(crate) fn clear(&mut self) {
        if !self.is_empty() {
            *self = Self::new();
        }
    }
}

/// Returns the longest prefix of the entries whose encoded size is at most `max_bytes`, but at
/// least one entry.
pub(crate) fn fitting<'a>(
    entries: impl IntoIterator<Item = &'a Entry>,
    max_bytes: u64,
) -> impl Iterator<Item = &'a Entry> {
    let mut total = 0u64;
    entries.into_iter().take_while(move |entry| {
        let is_first = total == 0;
        total = total.saturating_add(entry.encoded_bytes());
        is_first || total <= max_bytes
    })
}

impl From<Entry> for Entries {
    fn from(entry: Entry) -> Self {
        Self::of([entry].into_iter())
    }
}

impl From<Vec<Entry>> for Entries {
    fn from(entries: Vec<Entry>) -> Self {
        Self::of(entries.into_iter())
    }
}

impl FromIterator<Entry> for Entries {
    fn from_iter<I: IntoIterator<Item = Entry>>(entries: I) -> Self {
        Self::from(entries.into_iter().collect::<Vec<_>>())
    }
}

impl<'a> IntoIterator for &'a Entries {
    type Item = &'a Entry;
    type IntoIter = slice::Iter<'a, Entry>;

    fn into_iter(self) -> Self::IntoIter {
        self.iter()
    }
}

impl fmt::Debug for Entries {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_list().entries(self.iter()).finish()
    }
}

impl PartialEq for Entries {
    fn eq(&self, other: &Self) -> bool {
        self.iter().eq(other.iter())
    }
}

impl Eq for Entries {}

#[cfg(test)]
mod tests {
    use super::*;

    fn entries(range: std::ops::Range<u64>) -> Vec<Entry> {
        range
            .map(|i| Entry {
                term: Term(1),
                index: Index(i),
                data: vec![0; 10].into(),
                ..Entry::default()
            })
            .collect()
    }

    fn two_blocks() -> Entries {
        let mut list = Entries::from(entries(1..4));
        list.append(Entries::from(entries(4..9)));
        list
    }

    #[test]
    fn encoded_header_fits_max_header_bytes() {
        let data = vec![0; 1 << 21];
        let kind = EntryKind::ConfChangeV2;
        let entry = Entry { term: Term(u64::MAX), index: Index(u64::MAX), kind, data: data.into() };
        let header = entry.encoded_bytes() - entry.payload_bytes();
        // Add 6 bytes, because the varint for the payload length takes four bytes in this test but
        // can take up to ten.
        assert_eq!(header + 6, Entry::MAX_HEADER_BYTES);
    }

    fn indexes(list: &Entries) -> Vec<u64> {
        list.iter().map(|e| e.index.0).collect()
    }

    #[test]
    fn slicing_entries_does_not_copy() {
        let list = two_blocks();
        assert_eq!(indexes(&list.part(1, 6)), [2, 3, 4, 5, 6]);
        assert_eq!(indexes(&list.part(3, 100)), [4, 5, 6, 7, 8]);
        assert!(list.part(5, 5).is_empty());
        assert!(list.part(20, 30).is_empty());
        let whole = list.part(0, 8);
        assert!(whole.slices().map(<[Entry]>::as_ptr).eq(list.slices().map(<[Entry]>::as_ptr)));
        assert_eq!(list.get(3).map(|e| e.index), Some(Index(4)));
        assert_eq!(list.get(8), None);
        let cut = list.part(1, 6);
        assert_eq!((0..7).filter_map(|at| cut.get(at)).count(), 5);
        assert_eq!((Entries::new().first(), Entries::new().last()), (None, None));
    }

    #[test]
    fn entries_len_is_usable_in_a_const_fn() {
        const fn size(list: &Entries) -> (usize, bool) {
            (list.len(), list.is_empty())
        }
        assert_eq!((size(&Entries::new()), size(&two_blocks())), ((0, true), (8, false)));
    }

    #[test]
    fn entry_lists_are_compared_by_content_not_by_allocation() {
        assert_eq!(two_blocks(), Entries::from(entries(1..9)));
        assert_eq!(format!("{:?}", two_blocks()), format!("{:?}", entries(1..9)));
    }

    #[test]
    fn the_size_limit_keeps_at_least_one_entry() {
        let one = entries(1..2)[0].encoded_bytes();
        let mut list = two_blocks();
        list.limit_encoded_bytes(0);
        assert_eq!(list.len(), 1);
        let mut list = two_blocks();
        list.limit_encoded_bytes(4 * one);
        assert_eq!(list.len(), 4);
        let mut list = two_blocks();
        list.limit_encoded_bytes(5 * one - 1);
        assert_eq!(list.len(), 4);
        let mut list = two_blocks();
        list.limit_encoded_bytes(u64::MAX);
        assert_eq!(list.len(), 8);
    }
}
