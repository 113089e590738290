//! Quorum computations: the commit index and the outcome of an election.
//!
//! The quorum computations are pure functions of the voters' responses. [`majority`] handles one
//! set of voters, and [`joint`] the two sets of a joint configuration. The voters come from the
//! `membership` module. The rule that a leader commits only entries of its own term (paper, section
//! 5.4.2) is in the `replication` module.
//!
//! Voters are passed as a slice without duplicates, and their responses as a closure, so that the
//! caller can store them in any form. Up to 16 voters need no allocation.

pub mod joint;
pub mod majority;
#[cfg(test)]
mod reference;

/// The outcome of an election so far.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum VoteResult {
    /// The outcome depends on votes that are still missing.
    Pending,
    /// So many voters rejected the candidate that it cannot reach a majority.
    Lost,
    /// A majority granted the vote.
    Won,
}
