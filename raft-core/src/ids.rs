//! Distinct types for node ids, terms and indexes, so that the compiler catches a mix-up.
//!
//! All arithmetic on terms and indexes is in this module and saturates. Values near the 64-bit
//! limit are rejected on input, so a real log never saturates and a forged value cannot wrap.

use std::fmt;
use std::num::NonZeroU64;

/// The highest index or term that is accepted from a peer or from the storage. Real values are far
/// lower, and the margin keeps later increments from overflowing.
pub(crate) const LIMIT: u64 = u64::MAX >> 1;

/// The id of a member: any 64-bit number except zero, which means "none" on the wire, and the two
/// highest, which address a node's storage threads.
///
/// Node ids are never reused: a node that lost its disk rejoins under a new id.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(transparent)]
pub struct NodeId(NonZeroU64);

impl NodeId {
    /// The reserved id that addresses a node's append thread (see [`crate::StorageAppend`]).
    pub const APPEND_THREAD: u64 = u64::MAX;
    /// The reserved id that addresses a node's apply thread (see [`crate::StorageApply`]).
    pub const APPLY_THREAD: u64 = u64::MAX - 1;

    /// The id with this number, or `None` if the number is zero or reserved.
    #[must_use]
    pub const fn new(id: u64) -> Option<Self> {
        if id >= Self::APPLY_THREAD {
            return None;
        }
        match NonZeroU64::new(id) {
            Some(id) => Some(Self(id)),
            None => None,
        }
    }

    /// The id as an integer.
    #[must_use]
    pub const fn get(self) -> u64 {
        self.0.get()
    }

    /// Converts an optional id to its wire form, in which `None` is zero.
    #[must_use]
    pub fn or_zero(id: Option<Self>) -> u64 {
        id.map_or(0, Self::get)
    }
}

/// Displays in hexadecimal, as etcd's raft does. Events and errors have decimal ids instead: use
/// [`get`](Self::get) to match them.
impl fmt::Display for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:x}", self.0)
    }
}

impl fmt::Debug for NodeId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "NodeId({})", self.0)
    }
}

/// A term, Raft's logical clock (paper, section 5.1). Zero is the term before the first election.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
#[repr(transparent)]
pub struct Term(pub u64);

impl Term {
    /// The term before the first election, and "no term" on the wire.
    pub const ZERO: Self = Self(0);

    /// The following term.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The index of a log entry. The first entry has index 1.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
#[repr(transparent)]
pub struct Index(pub u64);

impl Index {
    /// The index before the first entry.
    pub const ZERO: Self = Self(0);

    /// The next index.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// The previous index, saturating at zero.
    #[must_use]
    pub const fn prev(self) -> Self {
        Self(self.0.saturating_sub(1))
    }

    /// This index plus `count`, saturating.
    #[must_use]
    pub const fn plus(self, count: u64) -> Self {
        Self(self.0.saturating_add(count))
    }

    /// This index minus `earlier`, saturating at zero.
    #[must_use]
    pub const fn since(self, earlier: Self) -> u64 {
        self.0.saturating_sub(earlier.0)
    }
}

impl fmt::Display for Index {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// The term and index of an entry. Together they identify the entry uniquely (the Log Matching
/// Property, paper section 5.3).
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Debug)]
pub struct Position {
    /// The term in which a leader created the entry. Compared before the index: a log with a later
    /// term is more up to date, whatever its length (paper, section 5.4.1).
    pub term: Term,
    /// The entry's index in the log.
    pub index: Index,
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.term, self.index)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn zero_and_reserved_ids_are_rejected() {
        assert_eq!(NodeId::new(0), None);
        assert_eq!(NodeId::new(NodeId::APPEND_THREAD), None);
        assert_eq!(NodeId::new(NodeId::APPLY_THREAD), None);
        assert_eq!(NodeId::new(7).map(NodeId::get), Some(7));
        assert_eq!(format!("{:?}", NodeId::new(7)), "Some(NodeId(7))");
        assert_eq!(size_of::<Option<NodeId>>(), 8);
    }

    #[test]
    fn a_later_term_outranks_a_longer_log() {
        let long = Position { term: Term(2), index: Index(100) };
        let late = Position { term: Term(3), index: Index(1) };
        assert!(late > long);
    }
}
