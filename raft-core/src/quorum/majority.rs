//! Commit and vote results for a simple majority of one set of voters (paper, section 5).
//!
//! See `joint` for joint configurations.

use smallvec::SmallVec;

use super::VoteResult;
use crate::ids::{Index, NodeId};

/// Up to this many voters are handled without a heap allocation.
const STACK_VOTERS: usize = 16;

/// The highest index that a majority of `voters` has acknowledged.
///
/// `acked` returns a voter's match index; `None` counts as zero. With no voters the result is the
/// maximum index, so that an empty voter set never limits a joint configuration. A caller that may
/// have no voters at all must check for that first.
#[must_use]
pub fn committed_index(voters: &[NodeId], acked: impl Fn(NodeId) -> Option<Index>) -> Index {
    committed_index_of(voters, |voter| acked(*voter).unwrap_or(Index::ZERO))
}

/// Like `committed_index`, but `voters` holds one value of any type per voter, and `index_of`
/// extracts the index. This avoids a lookup by node id.
pub(crate) fn committed_index_of<V>(voters: &[V], index_of: impl Fn(&V) -> Index) -> Index {
    // Small groups need only a few comparisons. Larger ones use a selection algorithm.
    match voters {
        [] => Index(u64::MAX),
        [a] => index_of(a),
        [a, b] => index_of(a).min(index_of(b)),
        [a, b, c] => {
            let (a, b, c) = (index_of(a), index_of(b), index_of(c));
            a.min(b).max(a.max(b).min(c))
        }
        _ => by_selection(voters.iter().map(index_of).collect()),
    }
}

/// The outcome of an election among `voters`, given their votes so far.
///
/// `vote` returns a voter's vote, or `None` if it has not responded. With no voters the result is
/// `Won`, so that an empty voter set never blocks a joint configuration.
#[must_use]
pub fn vote_result(voters: &[NodeId], vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
    if voters.is_empty() {
        return VoteResult::Won;
    }
    let (mut granted, mut missing) = (0usize, 0usize);
    for &voter in voters {
        match vote(voter) {
            Some(true) => granted = granted.saturating_add(1),
            Some(false) => {}
            None => missing = missing.saturating_add(1),
        }
    }
    let half = voters.len() / 2;
    if granted > half {
        VoteResult::Won
    } else if granted.saturating_add(missing) > half {
        VoteResult::Pending
    } else {
        VoteResult::Lost
    }
}

#[inline(never)]
fn by_selection(mut indexes: SmallVec<Index, STACK_VOTERS>) -> Index {
    // Select the index at offset `half` in descending order. It is the highest index that a
    // majority of the voters has reached.
    let half = indexes.len() / 2;
    *indexes.select_nth_unstable_by(half, |a, b| b.cmp(a)).1
}

#[cfg(test)]
mod tests {
    use super::super::reference;
    use super::*;

    fn check(acks: &[Option<u64>]) {
        let voters = reference::ids(1..=acks.len() as u64);
        let acked = |id: NodeId| acks[id.get() as usize - 1].map(Index);
        let expect = reference::committed_index(&[&voters], &acked);
        assert_eq!(committed_index(&voters, acked), expect, "acknowledged: {acks:?}");
    }

    #[test]
    fn commit_index_equals_the_reference_in_every_small_case() {
        for voters in 0..=7 {
            reference::every_list(&[None, Some(0), Some(1), Some(5)], voters, check);
        }
        reference::every_list(&[None, Some(1), Some(2), Some(3), Some(4), Some(5)], 5, check);
    }

    #[test]
    fn commit_index_equals_the_reference_in_random_cases() {
        let mut random = fastrand::Rng::with_seed(0x7261_6674);
        for _ in 0..20_000 {
            let voters = random.u64(..24);
            let acks: Vec<_> =
                (0..voters).map(|_| Some(random.u64(..50)).filter(|i| *i > 5)).collect();
            check(&acks);
        }
    }

    #[test]
    fn vote_result_equals_the_reference_in_every_small_case() {
        for voters in 0..=7 {
            reference::every_list(&[None, Some(false), Some(true)], voters, |votes| {
                let voters = reference::ids(1..=votes.len() as u64);
                let vote = |id: NodeId| votes[id.get() as usize - 1];
                let expect = reference::vote_result(&[&voters], &vote);
                assert_eq!(vote_result(&voters, vote), expect, "votes: {votes:?}");
            });
        }
    }

    #[test]
    fn empty_voter_set_never_blocks_a_decision() {
        assert_eq!(committed_index(&[], |_| None), Index(u64::MAX));
        assert_eq!(vote_result(&[], |_| None), VoteResult::Won);
    }

    #[test]
    fn an_even_number_of_voters_needs_more_than_half_for_a_majority() {
        let voters = reference::ids(1..=4);
        let acked = |id: NodeId| Some(Index(if id.get() <= 2 { 9 } else { 4 }));
        assert_eq!(committed_index(&voters, acked), Index(4));
        let vote = |id: NodeId| Some(id.get() <= 2);
        assert_eq!(vote_result(&voters, vote), VoteResult::Lost);
    }
}
