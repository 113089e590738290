//! The state of a candidate or pre-candidate: the votes that it has received.

use smallvec::SmallVec;

use crate::ids::NodeId;

/// The votes that were counted so far.
#[derive(Debug, Default)]
pub(crate) struct Candidate {
    /// Each member that has responded and whether it granted its vote, sorted by id.
    votes: SmallVec<(NodeId, bool), 4>,
}

impl Candidate {
    /// Records a vote. Only a member's first response counts, so duplicates are harmless. With
    /// `overwrites_refusal`, a granted vote also counts after that member's refusal.
    pub(crate) fn record(&mut self, voter: NodeId, granted: bool, overwrites_refusal: bool) {
        match self.slot_of(voter) {
            Err(slot) => self.votes.insert(slot, (voter, granted)),
            Ok(slot) => {
                if let Some((_, vote)) = self.votes.get_mut(slot) {
                    *vote |= granted && overwrites_refusal;
                }
            }
        }
    }

    /// The member's vote, or `None` if it has not responded.
    pub(crate) fn vote_of(&self, voter: NodeId) -> Option<bool> {
        self.votes.get(self.slot_of(voter).ok()?).map(|(_, granted)| *granted)
    }

    fn slot_of(&self, voter: NodeId) -> Result<usize, usize> {
        self.votes.binary_search_by_key(&voter, |(id, _)| *id)
    }
}
