//! A validated configuration of voters and learners. It also computes the commit index from the
//! voters' acknowledgements, and the election outcome from their votes.
//!
//! This module only reads configurations. The `restore` module creates the first configuration and
//! the `changer` module computes all later ones, so every [`Membership`] is valid.

use std::fmt;

use crate::ids::{Index, NodeId};
use crate::quorum::{VoteResult, joint};
use crate::state::ConfState;

/// The validated voters and learners of a group. The default is the empty configuration, which a
/// node has until it is bootstrapped or learns its group's members.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct Membership {
    /// The lists of member ids. Boxed, because a process can have millions of nodes and most of
    /// their lists are empty.
    pub(super) lists: Box<Lists>,
}

/// The member ids of a configuration. Every list is sorted and has no duplicates.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub(super) struct Lists {
    /// The voters, or the incoming voters of a joint configuration. Empty only if all other lists
    /// are empty.
    pub(super) voters: Vec<NodeId>,
    /// The outgoing voters. Non-empty if and only if the configuration is joint.
    pub(super) outgoing: Vec<NodeId>,
    /// The learners. None of them is in `voters` or `outgoing`.
    pub(super) learners: Vec<NodeId>,
    /// Outgoing voters that are being demoted. They become learners once the joint configuration is
    /// left.
    pub(super) learners_next: Vec<NodeId>,
    /// Whether the leader leaves the joint configuration automatically. Can be true only while the
    /// configuration is joint.
    pub(super) auto_leave: bool,
}

impl Membership {
    /// The voters, sorted. In a joint configuration, the incoming voters.
    #[must_use]
    pub fn voters(&self) -> &[NodeId] {
        &self.lists.voters
    }

    /// The outgoing voters of a joint configuration, sorted. Empty if the configuration is not
    /// joint.
    #[must_use]
    pub fn voters_outgoing(&self) -> &[NodeId] {
        &self.lists.outgoing
    }

    /// The members that receive the log and do not vote, sorted (thesis, section 4.2.1).
    #[must_use]
    pub fn learners(&self) -> &[NodeId] {
        &self.lists.learners
    }

    /// The outgoing voters that become learners when the joint configuration is left, sorted.
    #[must_use]
    pub fn learners_next(&self) -> &[NodeId] {
        &self.lists.learners_next
    }

    /// Whether the leader leaves this joint configuration automatically once that is safe.
    #[must_use]
    pub fn auto_leave(&self) -> bool {
        self.lists.auto_leave
    }

    /// Whether the configuration has no learners and is not joint.
    pub(crate) fn has_only_voters(&self) -> bool {
        !self.is_joint() && self.learners().is_empty()
    }

    /// Whether there are no members at all.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.voters().is_empty()
    }

    /// Whether this node is a voter or a learner. A leader tracks the progress of exactly these
    /// nodes.
    #[must_use]
    pub fn contains(&self, id: NodeId) -> bool {
        self.is_voter(id) || self.is_learner(id)
    }

    /// Whether this node is a voter. In a joint configuration, both incoming and outgoing voters
    /// count.
    #[must_use]
    pub fn is_voter(&self, id: NodeId) -> bool {
        has(self.voters(), id) || has(self.voters_outgoing(), id)
    }

    /// Whether this node is currently a learner. A node in [`learners_next`](Self::learners_next)
    /// is still a voter.
    #[must_use]
    pub fn is_learner(&self, id: NodeId) -> bool {
        has(self.learners(), id)
    }

    /// Whether this is a joint configuration, in which decisions need two majorities (paper,
    /// section 6).
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.voters_outgoing().is_empty()
    }

    /// Whether the configuration has a single voter and is not joint.
    #[must_use]
    pub fn is_singleton(&self) -> bool {
        self.voters().len() == 1 && !self.is_joint()
    }

    /// Every member, sorted, each once. Allocates nothing.
    pub fn members(&self) -> impl Iterator<Item = NodeId> + Clone + '_ {
        // `learners_next` is a subset of the outgoing voters, so it need not be merged.
        Merged { lists: [self.voters(), self.voters_outgoing(), self.learners()] }
    }

    /// Every incoming or outgoing voter, sorted, each once. Allocates nothing.
    pub fn voters_of_both(&self) -> impl Iterator<Item = NodeId> + Clone + '_ {
        Merged { lists: [self.voters(), self.voters_outgoing(), &[]] }
    }

    /// Converts to a `ConfState` with sorted lists, for storing and sending.
    #[must_use]
    pub fn to_conf_state(&self) -> ConfState {
        let numbers = |ids: &[NodeId]| ids.iter().map(|id| id.get()).collect();
        ConfState {
            voters: numbers(self.voters()),
            learners: numbers(self.learners()),
            voters_outgoing: numbers(self.voters_outgoing()),
            learners_next: numbers(self.learners_next()),
            auto_leave: self.auto_leave(),
        }
    }

    /// The highest index that a quorum has acknowledged. `acked` returns a voter's match index. An
    /// empty configuration returns the maximum index.
    #[must_use]
    pub fn committed_index(&self, acked: impl Fn(NodeId) -> Option<Index>) -> Index {
        joint::committed_index(self.voters(), self.voters_outgoing(), acked)
    }

    /// The outcome of an election so far. `vote` returns a voter's vote, or `None` if it has not
    /// responded. An empty configuration always wins.
    #[must_use]
    pub fn vote_result(&self, vote: impl Fn(NodeId) -> Option<bool>) -> VoteResult {
        joint::vote_result(self.voters(), self.voters_outgoing(), vote)
    }

    /// The `Display` form with decimal ids, for events.
    pub(crate) fn to_decimal(&self) -> String {
        self.to_text(|id| id.get().to_string())
    }

    fn to_text(&self, name: fn(&NodeId) -> String) -> String {
        let list = |ids: &[NodeId]| ids.iter().map(name).collect::<Vec<_>>().join(" ");
        let mut parts = vec![format!("voters=({})", list(self.voters()))];
        for (label, ids) in [
            ("&&", self.voters_outgoing()),
            (" learners=", self.learners()),
            (" learners_next=", self.learners_next()),
        ] {
            if !ids.is_empty() {
                parts.push(format!("{label}({})", list(ids)));
            }
        }
        parts.concat() + if self.auto_leave() { " autoleave" } else { "" }
    }
}

/// Displays as `voters=(1 2 3)&&(1) learners=(3) learners_next=(4) autoleave`. Empty parts are
/// omitted, and ids are hexadecimal, as in the scenarios. Events have decimal ids.
impl fmt::Display for Membership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.to_text(NodeId::to_string))
    }
}

/// Whether a sorted list contains this id.
pub(super) fn has(list: &[NodeId], id: NodeId) -> bool {
    list.contains(&id)
}

/// The union of sorted lists, in order.
#[derive(Clone)]
struct Merged<'a> {
    /// The ids of each list that the iterator has not yielded yet.
    lists: [&'a [NodeId]; 3],
}

impl Iterator for Merged<'_> {
    type Item = NodeId;

    fn next(&mut self) -> Option<NodeId> {
        let least = self.lists.iter().filter_map(|list| list.first()).min().copied()?;
        for list in &mut self.lists {
            if list.first() == Some(&least) {
                *list = list.get(1..).unwrap_or_default();
            }
        }
        Some(least)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id(n: u64) -> NodeId {
        NodeId::new(n).unwrap()
    }

    fn ids(numbers: &[u64]) -> Vec<NodeId> {
        numbers.iter().map(|n| id(*n)).collect()
    }

    fn of(lists: [&[u64]; 4], auto_leave: bool) -> Membership {
        let [voters, outgoing, learners, learners_next] = lists.map(ids);
        let lists = Lists { voters, outgoing, learners, learners_next, auto_leave };
        Membership { lists: Box::new(lists) }
    }

    fn joint_configuration() -> Membership {
        of([&[1, 3, 12], &[1, 4, 5], &[2, 9], &[4]], true)
    }

    #[test]
    fn members_are_sorted_and_unique() {
        let members: Vec<_> = joint_configuration().members().map(NodeId::get).collect();
        assert_eq!(members, [1, 2, 3, 4, 5, 9, 12]);
        let voters: Vec<_> = joint_configuration().voters_of_both().map(NodeId::get).collect();
        assert_eq!(voters, [1, 3, 4, 5, 12]);
        assert_eq!(Membership::default().members().count(), 0);
    }

    #[test]
    fn a_voter_in_learners_next_still_votes() {
        let joint = joint_configuration();
        assert!(joint.is_voter(id(4)) && !joint.is_learner(id(4)));
        assert!(joint.is_learner(id(9)) && !joint.is_voter(id(9)));
        assert!(joint.contains(id(4)) && joint.contains(id(9)) && !joint.contains(id(6)));
    }

    #[test]
    fn single_voter_is_a_singleton_unless_joint() {
        let of = |lists| of(lists, false);
        let alone = of([&[7], &[], &[], &[]]);
        assert!(alone.is_singleton() && !alone.is_joint() && !alone.is_empty());
        assert!(of([&[7], &[], &[8], &[]]).is_singleton());
        let joint = of([&[7], &[7], &[8], &[]]);
        assert!(!joint.is_singleton() && joint.is_joint());
        assert!(!Membership::default().is_singleton() && Membership::default().is_empty());
    }

    #[test]
    fn joint_configuration_needs_both_majorities() {
        let joint = joint_configuration();
        let acked = |voter: NodeId| Some(Index(100 - voter.get()));
        // The incoming voters have acknowledged 99, 97 and 88; the outgoing voters 99, 96 and 95.
        assert_eq!(joint.committed_index(acked), Index(96));
        let incoming_only = |voter: NodeId| Some(has(joint.voters(), voter));
        assert_eq!(joint.vote_result(incoming_only), VoteResult::Lost);
        assert_eq!(joint.vote_result(|_| Some(true)), VoteResult::Won);
    }

    #[test]
    fn display_omits_empty_lists() {
        let text = "voters=(1 3 c)&&(1 4 5) learners=(2 9) learners_next=(4) autoleave";
        assert_eq!(joint_configuration().to_string(), text);
        let alone = of([&[7], &[], &[], &[]], false);
        assert_eq!(alone.to_string(), "voters=(7)");
        assert_eq!(Membership::default().to_string(), "voters=()");
    }
}
