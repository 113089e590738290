//! Elects a new leader at once if the old leader's process has ended.
//!
//! The machine of such a process closes its connections, and refuses new ones. A follower that sees
//! this forgets its leader, and sends pre-votes without waiting for an election timeout. It repeats
//! them, because a member that still trusts the old leader ignores them. For the same reason, a
//! follower that is wrong cannot depose a leader whom a majority still follows.
//!
//! All survivors begin at almost the same moment. To avoid a split vote, they take turns by rank,
//! and each ignores the pre-votes of all but the best candidate that it knows. Ignoring a message
//! is always safe. Raft's timers take over once the leader has been silent for an election timeout.

use std::cmp::Reverse;
use std::time::Duration;

use raftcore::{Position, Term};

use crate::engine::context::Context;
use crate::engine::ids::{GroupId, MemberId, Route, mix};

/// The survivors' first pre-votes are a fifth of a tick apart.
const TURNS_PER_TICK: u32 = 5;

/// Orders the members of a group as candidates: the lowest rank goes first. The order differs
/// between groups, so that their new leaders are spread over the hosts.
pub(crate) const fn rank(group: GroupId, member: MemberId) -> u64 {
    mix(group.0 ^ mix(member.0))
}

/// A member that sends pre-votes. The better candidate compares as greater: it has the more
/// up-to-date log, or else the lower rank.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Candidate(Position, Reverse<u64>);

impl Candidate {
    pub(crate) const fn new(group: GroupId, member: MemberId, last_entry: Position) -> Self {
        Self(last_entry, Reverse(rank(group, member)))
    }
}

/// The state of a voter whose leader's host refuses connections.
pub(crate) struct Failover {
    pub(crate) term: Term,
    began: Duration,
    /// The only member whose pre-votes count. `None` if the failover is suspended.
    best: Option<Candidate>,
    /// When this member next sends pre-votes. `None` unless it is the best candidate.
    pub(crate) next_turn: Option<Duration>,
}

impl Failover {
    /// `place` is the number of surviving voters with a lower rank than `own`. Even the first of
    /// them waits for one turn, in which the others notice too, or a running leader reconnects.
    pub(crate) fn new(term: Term, own: Candidate, place: u32, context: &Context) -> Self {
        let next_turn = Some(context.now() + context.tick() / TURNS_PER_TICK * (place + 1));
        Self { term, began: context.now(), best: Some(own), next_turn }
    }

    /// Whether the host of another member has reconnected. That is either the old leader, which may
    /// still lead, or a member that may have restarted. Such a member knows no leader yet, so it
    /// would grant a pre-vote even if the leader runs.
    pub(crate) fn has_returned(&self, other: Route, context: &Context) -> bool {
        context.peers.directory.connected(other).is_some_and(|link| link.opened >= self.began)
    }

    /// Makes this member neither send nor grant pre-votes, as if it still trusted its leader.
    pub(crate) const fn suspend(&mut self) {
        self.best = None;
        self.next_turn = None;
    }

    /// Whether this member must send pre-votes now.
    pub(crate) fn take_turn(&mut self, context: &Context) -> bool {
        let is_due = self.next_turn.is_some_and(|at| at <= context.now());
        if is_due {
            self.next_turn = Some(context.now() + context.tick() / 2);
        }
        is_due
    }

    /// Notes another member's pre-vote. Returns whether the Raft node may see it.
    pub(crate) fn on_pre_vote(&mut self, candidate: Candidate) -> bool {
        if self.best.is_some_and(|best| candidate > best) {
            self.best = Some(candidate);
            self.next_turn = None;
        }
        self.best == Some(candidate)
    }
}
