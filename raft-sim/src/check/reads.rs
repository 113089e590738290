//! Checks that reads are linearizable (Raft thesis, section 6.4). A read index must cover every
//! entry that any node had committed when the read was requested. The leader must have committed an
//! entry in its own term before it answers.

use std::collections::BTreeMap;

use raftcore::NodeId;

use super::{Verdict, ensure};

/// Identifies a read by the node's slot (its position in the simulation), the number of times the
/// node has crashed, and the read's context.
type Asked = (usize, u32, Vec<u8>);

/// Checks read indexes. For each read, it remembers the highest commit index that any node had when
/// the read was requested.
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

    /// Records a read request, together with the highest commit index at this moment. A retry with
    /// the same context does not change the recorded index.
    pub(crate) fn on_asked(&mut self, slot: usize, life: u32, context: &[u8]) {
        self.asked.entry((slot, life, context.to_vec())).or_insert(self.committed);
    }

    /// Checks that the read index returned to a node covers everything that was committed when the
    /// read was requested.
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
            format!("node {id} got read index {index}, but {committed} was already committed")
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
            format!(
                "leader {id} (term {term}) serves a read at commit index {commit}, but that \
                 entry has term {term_at_commit:?}"
            )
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
        // Repeat the request above, with the same context "x". The checker treats both as one read,
        // so index 5 is still a valid answer.
        reads.on_asked(0, 1, b"x");
        reads.on_released(0, 1, b"x", 5).unwrap();
        let stale = reads.on_released(0, 1, b"x", 4);
        assert_objects(stale, "read_covers_what_was_committed");
        reads.on_asked(0, 1, b"y");
        let stale = reads.on_released(0, 1, b"y", 8);
        assert_objects(stale, "read_covers_what_was_committed");
    }

    #[test]
    fn read_answered_before_the_leader_commits_in_its_term_is_detected() {
        let (reads, id) = (Reads::default(), NodeId::new(1).unwrap());
        reads.on_answered(id, 3, 7, Some(3)).unwrap();
        let early = reads.on_answered(id, 3, 7, Some(2));
        assert_objects(early, "read_only_after_a_commit_in_the_term");
    }
}
