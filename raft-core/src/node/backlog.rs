//! Committed entries that wait to be handed out. The host bounds their memory over all its nodes.

use std::ops::Range;

use super::Node;
use crate::ids::Index;
use crate::log::Storage;

impl<S: Storage> Node<S> {
    /// The entries that could be applied and were not handed out yet.
    #[doc(hidden)]
    #[must_use]
    pub fn backlog(&self) -> Range<Index> {
        self.raft.core.log.backlog()
    }

    /// Hands out none of the backlog until it is resumed, or until earlier entries are applied.
    #[doc(hidden)]
    pub const fn pause_backlog(&mut self) {
        self.raft.core.log.pause_backlog();
    }

    /// Ends that pause, unless earlier entries are still being applied.
    #[doc(hidden)]
    pub const fn resume_backlog(&mut self) {
        self.raft.core.log.resume_backlog();
    }

    /// Frees the durable entries. They are read from the storage when they are needed.
    #[doc(hidden)]
    pub fn release_durable(&mut self) {
        self.raft.core.log.release_durable();
    }
}
