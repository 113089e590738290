//! Checks that reads are linearizable: a released read's index covers everything that any node had
//! committed when the read was requested, and the leader had committed an entry in its term
//! (thesis, section 6.4).

use std::collections::BTreeMap;

use raftcore::NodeId;

use super::{Verdict, ensure};

/// Identifies a read: the node's slot, its incarnation, and the read's context.
type Asked = (usize, u32, Vec<u8>);

/// The highest commit index at the time when each read was requested.
#[derive(Debug, Default)]
pub(crate) struct Reads {
    asked: BTreeMap<Asked, u64>,
    /// The highest commit index of any node so far.
    committed: u64,
}

impl Reads {
    /// Records a node's commit index.
    pub(crate) fn on_commit(&mut self, commit: u64) {
        self.committed = self.committed.max(commit);
    }

    /// Records a read request. A repeated request with the same context keeps the first commit
    /// index.
    pub(crate) fn on_asked(&mut self, slot: usize, life: u32, context: &[u8]) {
        self.asked.entry((slot, life, context.to_vec())).or_insert(self.committed);
    }

    /// Checks the index of a released read.
    pub(crate) fn on_released(
        &self,
        slot: usize,
        life: u32,
        context: &[u8],
        index: u64,
    ) -> Verdict {
        let asked = self.asked.get(&(slot, life, context.to_vec()));
        let Some(committed) = asked else {
            // Ignore the response to a read from before the node's restart.
            return Ok(());
        };
        ensure(index >= *committed, "read_covers_what_was_committed", || {
            let id = slot + 1;
            format!("node {id} may read at {index}, but {committed} was committed at the request")
        })
    }

    /// Stops tracking a read.
    pub(crate) fn forget(&mut self, slot: usize, life: u32, context: &[u8]) {
        self.asked.remove(&(slot, life, context.to_vec()));
    }

    /// Checks that a leader which answers a read has committed an entry in its term.
    pub(crate) fn on_answered(
        &self,
        id: NodeId,
        term: u64,
        commit: u64,
        term_at_commit: Option<u64>,
    ) -> Verdict {
        let own = term_at_commit.is_none_or(|at| at == term);
        ensure(own, "read_only_after_a_commit_in_the_term", || {
            format!("leader {id} of {term} serves a read at {commit}, of term {term_at_commit:?}")
        })
    }
}

#[cfg(test)]
mod tests {
    use super::super::assert_objects;
    use super::*;

    #[test]
    fn a_stale_read_is_detected() {
        let mut reads = Reads::default();
        reads.on_commit(5);
        reads.on_asked(0, 1, b"x");
        reads.on_commit(9);
        // A repeated request counts as the same read.
        reads.on_asked(0, 1, b"x");
        reads.on_released(0, 1, b"x", 5).unwrap();
        let stale = reads.on_released(0, 1, b"x", 4);
        assert_objects(stale, "read_covers_what_was_committed");
        reads.on_asked(0, 1, b"y");
        let stale = reads.on_released(0, 1, b"y", 8);
        assert_objects(stale, "read_covers_what_was_committed");
    }

    #[test]
    fn read_before_the_terms_first_commit_is_detected() {
        let (reads, id) = (Reads::default(), NodeId::new(1).unwrap());
        reads.on_answered(id, 3, 7, Some(3)).unwrap();
        let early = reads.on_answered(id, 3, 7, Some(2));
        assert_objects(early, "read_only_after_a_commit_in_the_term");
    }
}
