//! The backlog: committed entries that were not yet returned for applying. The host uses these
//! calls to bound the memory of all its nodes.

use std::ops::Range;

use super::Node;
use crate::ids::Index;
use crate::log::Storage;

impl<S: Storage> Node<S> {
    /// The range of entries that may be applied but were not yet returned in a Ready.
    #[doc(hidden)]
    #[must_use]
    pub fn backlog(&self) -> Range<Index> {
        self.raft.core.log.backlog()
    }

    /// Stops returning committed entries in Readies until `resume_backlog` is called or earlier
    /// entries are applied.
    #[doc(hidden)]
    pub const fn pause_backlog(&mut self) {
        self.raft.core.log.pause_backlog();
    }

    /// Undoes `pause_backlog`, unless earlier entries are still being applied.
    #[doc(hidden)]
    pub const fn resume_backlog(&mut self) {
        self.raft.core.log.resume_backlog();
    }

    /// Frees the in-memory copies of durable entries. They are read from the storage when needed.
    #[doc(hidden)]
    pub fn release_durable(&mut self) {
        self.raft.core.log.release_durable();
    }
}
