//! The reference model that the quorum tests compare against. It computes commit indexes and vote
//! results without optimisations, for any number of voter sets, each of which needs a majority.

use std::ops::RangeInclusive;

use super::VoteResult;
use crate::ids::{Index, NodeId};

/// Converts integers to node ids.
pub(super) fn ids(numbers: impl IntoIterator<Item = u64>) -> Vec<NodeId> {
    numbers.into_iter().map(|n| NodeId::new(n).unwrap()).collect()
}

/// The highest index that a majority of each voter set has acknowledged.
pub(super) fn committed_index(
    sets: &[&[NodeId]],
    acked: &impl Fn(NodeId) -> Option<Index>,
) -> Index {
    let supported = |index: Index| {
        sets.iter().filter(|set| !set.is_empty()).all(|set| {
            let supporters = set.iter().filter(|id| acked(**id).unwrap_or_default() >= index);
            2 * supporters.count() > set.len()
        })
    };
    if supported(Index(u64::MAX)) {
        return Index(u64::MAX);
    }
    let reported = sets.iter().flat_map(|set| set.iter()).filter_map(|id| acked(*id));
    reported.filter(|index| supported(*index)).max().unwrap_or(Index::ZERO)
}

/// Computes the election's outcome by trying every combination of the missing votes.
pub(super) fn vote_result(
    sets: &[&[NodeId]],
    vote: &impl Fn(NodeId) -> Option<bool>,
) -> VoteResult {
    let mut missing: Vec<NodeId> =
        sets.iter().flat_map(|set| set.iter().copied()).filter(|id| vote(*id).is_none()).collect();
    missing.sort_unstable();
    missing.dedup();
    let wins = |ballot: u32| {
        let granted = |id: &&NodeId| {
            let cast = || missing.iter().position(|m| m == *id).map(|at| ballot >> at & 1 == 1);
            vote(**id).or_else(cast).unwrap()
        };
        sets.iter()
            .filter(|set| !set.is_empty())
            .all(|set| 2 * set.iter().filter(granted).count() > set.len())
    };
    let ballots: RangeInclusive<u32> = 0..=(1 << missing.len()) - 1;
    match (ballots.clone().any(wins), ballots.into_iter().all(wins)) {
        (_, true) => VoteResult::Won,
        (true, false) => VoteResult::Pending,
        (false, false) => VoteResult::Lost,
    }
}

/// Calls `act` with every list of length `len` whose elements are from `values`.
pub(super) fn every_list<T: Copy>(values: &[T], len: usize, mut act: impl FnMut(&[T])) {
    for mut number in 0..values.len().pow(len as u32) {
        let mut list = Vec::with_capacity(len);
        for _ in 0..len {
            list.push(values[number % values.len()]);
            number /= values.len();
        }
        act(&list);
    }
}
