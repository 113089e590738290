//! Commit and vote results for a joint configuration, which needs both majorities (paper, section
//! 6).
//!
//! If one of the two voter sets is empty, the functions in this module return the result of the
//! other set. Callers therefore need not check whether the configuration is joint.

use super::{VoteResult, majority};
use crate::ids::{Index, NodeId};

/// The highest index that a majority of `incoming` and a majority of `outgoing` have
/// acknowledged. See [`majority::committed_index`].
#[must_use]
pub fn committed_index(
    incoming: &[NodeId],
    outgoing: &[NodeId],
    acked: impl Fn(NodeId) -> Option<Index>,
) -> Index {
    let index = majority::committed_index(incoming, &acked);
    // Fast path: the configuration is usually not joint.
    if outgoing.is_empty() {
        return index;
    }
    index.min(majority::committed_index(outgoing, &acked))
}

/// The outcome of an election so far: won if a majority of both voter sets grants the vote, lost as
/// soon as either set rejects it. See [`majority::vote_result`].
#[must_use]
pub fn vote_result(
    incoming: &[NodeId],
    outgoing: &[NodeId],
    vote: impl Fn(NodeId) -> Option<bool>,
) -> VoteResult {
    let halves = (majority::vote_result(incoming, &vote), majority::vote_result(outgoing, &vote));
    match halves {
        (VoteResult::Won, VoteResult::Won) => VoteResult::Won,
        (VoteResult::Lost, _) | (_, VoteResult::Lost) => VoteResult::Lost,
        (VoteResult::Pending, _) | (_, VoteResult::Pending) => VoteResult::Pending,
    }
}

#[cfg(test)]
mod tests {
    use super::super::reference;
    use super::*;

    fn check_commit(incoming: &[NodeId], outgoing: &[NodeId], acks: &[Option<u64>]) {
        let acked = |id: NodeId| acks[id.get() as usize - 1].map(Index);
        let expect = reference::committed_index(&[incoming, outgoing], &acked);
        let case = format!("{incoming:?} && {outgoing:?}, acknowledged: {acks:?}");
        assert_eq!(committed_index(incoming, outgoing, acked), expect, "{case}");
        assert_eq!(committed_index(outgoing, incoming, acked), expect, "swapped: {case}");
    }

    fn check_vote(incoming: &[NodeId], outgoing: &[NodeId], votes: &[Option<bool>]) {
        let vote = |id: NodeId| votes[id.get() as usize - 1];
        let expect = reference::vote_result(&[incoming, outgoing], &vote);
        let case = format!("{incoming:?} && {outgoing:?}, votes: {votes:?}");
        assert_eq!(vote_result(incoming, outgoing, vote), expect, "{case}");
        assert_eq!(vote_result(outgoing, incoming, vote), expect, "swapped: {case}");
    }

    #[test]
    fn all_small_joint_configurations_match_the_reference_model() {
        let subsets: Vec<_> = (0u64..16)
            .map(|set| reference::ids((1..=4).filter(|id| set >> (id - 1) & 1 == 1)))
            .collect();
        for incoming in &subsets {
            for outgoing in &subsets {
                reference::every_list(&[None, Some(1), Some(2), Some(3)], 4, |acks| {
                    check_commit(incoming, outgoing, acks);
                });
                reference::every_list(&[None, Some(false), Some(true)], 4, |votes| {
                    check_vote(incoming, outgoing, votes);
                });
            }
        }
    }

    #[test]
    fn random_joint_configurations_match_the_reference_model() {
        let mut random = fastrand::Rng::with_seed(0x6a6f_696e);
        for _ in 0..20_000 {
            let all = random.u64(1..=12);
            let mut half = || reference::ids((1..=all).filter(|_| random.bool()));
            let (incoming, outgoing) = (half(), half());
            let acks: Vec<_> =
                (0..all).map(|_| Some(random.u64(..30)).filter(|i| *i > 3)).collect();
            check_commit(&incoming, &outgoing, &acks);
            let votes: Vec<_> = (0..all)
                .map(|_| [None, Some(false), Some(true)][random.u64(..3) as usize])
                .collect();
            check_vote(&incoming, &outgoing, &votes);
        }
    }

    #[test]
    fn joint_quorum_with_one_empty_voter_set_is_the_majority_of_the_other_set() {
        let voters = reference::ids(1..=3);
        let acked = |id: NodeId| Some(Index(id.get()));
        assert_eq!(committed_index(&voters, &[], acked), Index(2));
        assert_eq!(vote_result(&voters, &[], |_| None), VoteResult::Pending);
        assert_eq!(vote_result(&[], &[], |_| None), VoteResult::Won);
    }
}
