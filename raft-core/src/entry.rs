//! Log entries, and runs of them that are shared instead of copied.
//!
//! An entry is in the log in memory, in a message to every peer, in the Ready that persists it, in
//! the storage, and in the Ready that applies it. [`Entries`] is a counted reference to consecutive
//! entries of an immutable block, so that each of these places costs one reference for all of its
//! entries and no copy.

use std::{fmt, slice};

use bytes::Bytes;
use raftcore_blocks::{Shared, Writer};

use crate::ids::{Index, Position, Term};

/// What the data of an entry is.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
#[repr(i32)]
pub enum EntryKind {
    /// The application's own bytes, or nothing at all (a new leader's first entry).
    #[default]
    Normal = 0,
    /// An encoded [`crate::ConfChange`]: one member at a time.
    ConfChange = 1,
    /// An encoded [`crate::ConfChangeV2`]; no data means "leave the joint configuration".
    ConfChangeV2 = 2,
}

/// One entry of the replicated log.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Entry {
    /// The term of the leader that created it.
    pub term: Term,
    /// Its place in the log.
    pub index: Index,
    /// What `data` is.
    pub kind: EntryKind,
    /// The payload. Counted, never copied by the core.
    pub data: Bytes,
}

impl Entry {
    /// The most that the encoding adds to the payload: a tag for each of four fields, a byte for
    /// the kind, and three numbers.
    const MAX_HEADER_BYTES: u64 = 4 + 1 + 3 * 10;

    /// Where this entry stands.
    #[must_use]
    pub const fn position(&self) -> Position {
        Position { term: self.term, index: self.index }
    }

    /// Whether this entry changes the membership when it is applied.
    #[must_use]
    pub const fn is_conf_change(&self) -> bool {
        !matches!(self.kind, EntryKind::Normal)
    }

    /// The payload's length in bytes: what counts against the in-flight and uncommitted limits.
    #[must_use]
    pub fn payload_bytes(&self) -> u64 {
        self.data.len() as u64
    }

    /// The size of the entry's encoding in bytes: what counts against the size limits of a
    /// message and of a Ready. Kept equal to the encoder's result by a test in `wire`.
    #[must_use]
    pub fn encoded_bytes(&self) -> u64 {
        let kind = if matches!(self.kind, EntryKind::Normal) { 0 } else { 2 };
        let data = if self.data.is_empty() {
            0
        } else {
            field_bytes(self.payload_bytes()).wrapping_add(self.payload_bytes())
        };
        // Nothing in memory is so long that this would wrap.
        data.wrapping_add(kind)
            .wrapping_add(number_bytes(self.term.0))
            .wrapping_add(number_bytes(self.index.0))
    }
}

/// The encoded length of a numeric field with its tag; an absent field means zero.
const fn number_bytes(n: u64) -> u64 {
    if n == 0 { 0 } else { field_bytes(n) }
}

/// A tag of one byte and a varint.
pub(crate) const fn field_bytes(n: u64) -> u64 {
    varint_bytes(n).wrapping_add(1)
}

/// The length of a protobuf varint: a byte for every seven bits, one for zero. A division by seven
/// that is exact for up to 64 bits, without dividing.
const fn varint_bytes(n: u64) -> u64 {
    let highest = 63u32.wrapping_sub((n | 1).leading_zeros());
    highest.wrapping_mul(9).wrapping_add(73).wrapping_shr(6) as u64
}

/// A list of entries in shared, immutable memory. Cloning it or cutting a part out of it counts a
/// reference and copies no entry.
///
/// The entries of a list that the core hands out are consecutive. A list that came from a peer
/// can hold anything until `step` has checked it.
#[derive(Clone, Default)]
pub struct Entries(Shared<Entry>);

impl Entries {
    /// No entries.
    #[must_use]
    pub const fn new() -> Self {
        Self(Shared::new())
    }

    pub(crate) fn of(entries: impl ExactSizeIterator<Item = Entry>) -> Self {
        // A block above 2^32 entries would not fit into memory.
        let mut block = Writer::new(entries.len() as u32);
        entries.for_each(|entry| drop(block.push(entry)));
        Self::share(&block, 0)
    }

    /// What a block has from this place on.
    #[inline]
    pub(crate) fn share(block: &Writer<Entry>, from: u32) -> Self {
        Self(block.share(from))
    }

    /// Joins a list that begins where this one ends, in the same block; whether it does.
    #[inline]
    pub(crate) fn join(&mut self, next: &Self) -> bool {
        self.0.join(&next.0)
    }

    #[inline]
    pub(crate) fn as_slice(&self) -> &[Entry] {
        &self.0
    }

    /// How many entries there are.
    #[must_use]
    pub const fn len(&self) -> usize {
        self.0.len()
    }

    /// Whether there are none.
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

    /// The entry at this place of the list (not of the log).
    #[must_use]
    pub fn get(&self, at: usize) -> Option<&Entry> {
        self.0.get(at)
    }

    /// The entries in order.
    pub fn iter(&self) -> slice::Iter<'_, Entry> {
        self.0.iter()
    }

    /// The entries as contiguous slices, in order. There is one, or none for an empty list.
    pub fn slices(&self) -> impl DoubleEndedIterator<Item = &[Entry]> + '_ {
        Some(&*self.0).filter(|slice| !slice.is_empty()).into_iter()
    }

    /// The part `[from, to)` of the list, cut to what there is.
    #[inline]
    #[must_use]
    pub fn part(&self, from: usize, to: usize) -> Self {
        Self(self.0.part(from, to))
    }

    /// Appends the entries of another list. The amortised cost is that of the other list's entries,
    /// also while clones and parts of this list exist.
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

    /// Keeps the longest prefix whose encoding is at most `max_bytes`, but at least one entry, so
    /// that an entry above the limit can still travel.
    #[inline(always)]
    pub fn limit_encoded_bytes(&mut self, max_bytes: u64) {
        if max_bytes == u64::MAX || self.len() <= 1 {
            return;
        }
        // Usually their payloads tell that they are far from the limit.
        let headers = Entry::MAX_HEADER_BYTES.saturating_mul(self.len() as u64);
        if self.payload_bytes().saturating_add(headers) > max_bytes {
            self.truncate(fitting(&*self, max_bytes).count());
        }
    }

    /// The sum of the entries' encodings in bytes.
    #[must_use]
    pub fn encoded_bytes(&self) -> u64 {
        self.iter().fold(0, |sum, entry| sum.saturating_add(entry.encoded_bytes()))
    }

    /// The sum of the entries' payloads in bytes.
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

    /// Moves the entries to memory of their own if most of it belongs to entries before them.
    #[inline]
    pub(crate) fn shrink(&mut self) {
        if self.0.start() > self.len() {
            *self = self.iter().cloned().collect();
        }
    }

    /// Drops all entries. Most lists that are cleared are empty already.
    #[inline(always)]
    pub(crate) fn clear(&mut self) {
        if !self.is_empty() {
            *self = Self::new();
        }
    }
}

/// The first of these entries, as many as have an encoding of at most `max_bytes` together, but at
/// least one.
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
    fn a_header_takes_no_more_than_its_limit() {
        let data = vec![0; 1 << 21];
        let kind = EntryKind::ConfChangeV2;
        let entry = Entry { term: Term(u64::MAX), index: Index(u64::MAX), kind, data: data.into() };
        let header = entry.encoded_bytes() - entry.payload_bytes();
        // The length of the longest payload takes ten bytes, and here four.
        assert_eq!(header + 6, Entry::MAX_HEADER_BYTES);
    }

    fn indexes(list: &Entries) -> Vec<u64> {
        list.iter().map(|e| e.index.0).collect()
    }

    #[test]
    fn a_part_copies_no_entry() {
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
    fn the_length_is_known_in_a_const_fn() {
        const fn size(list: &Entries) -> (usize, bool) {
            (list.len(), list.is_empty())
        }
        assert_eq!((size(&Entries::new()), size(&two_blocks())), ((0, true), (8, false)));
    }

    #[test]
    fn equality_looks_at_entries_not_at_blocks() {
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
