//! The value types of the public API: hard and soft state, memberships, snapshots and read states.

use bytes::Bytes;

use crate::context::Context;
use crate::ids::{Index, NodeId, Position, Term};

/// The state that a node must persist before it sends a message that depends on it (paper, figure
/// 2, "persistent state on all servers").
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct HardState {
    /// The latest term this node has seen.
    pub term: Term,
    /// The candidate that this node voted for in `term`.
    pub vote: Option<NodeId>,
    /// The highest index known to be committed. It may be stale after a crash, and is then
    /// relearned from the leader.
    pub commit: Index,
}

impl HardState {
    /// Whether this is the initial hard state, with no term, vote or commit index.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        *self == Self::default()
    }
}

/// The current role of a node.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
#[repr(i32)]
pub enum RoleKind {
    /// The node responds to leaders and candidates (paper, section 5.1).
    #[default]
    Follower = 0,
    /// The node requests votes to become the leader (paper, section 5.2).
    Candidate = 1,
    /// The node replicates its log to the other members (paper, section 5.3).
    Leader = 2,
    /// The node checks whether it could win an election before it raises its term (thesis, section
    /// 9.6).
    PreCandidate = 3,
}

/// State that helps an application to route requests. Not persisted.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub struct SoftState {
    /// The leader of the current term, as far as this node knows.
    pub leader: Option<NodeId>,
    /// This node's role.
    pub role: RoleKind,
}

/// The members of a group as they are stored and sent. A node validates this value before using it.
#[derive(Clone, PartialEq, Eq, Hash, Default, Debug)]
pub struct ConfState {
    /// The voters. In a joint configuration, the incoming voters.
    pub voters: Vec<u64>,
    /// Members that receive the log and do not count in any quorum.
    pub learners: Vec<u64>,
    /// The outgoing voters of a joint configuration; empty otherwise (paper, section 6).
    pub voters_outgoing: Vec<u64>,
    /// Outgoing voters that become learners when the joint configuration is left.
    pub learners_next: Vec<u64>,
    /// Whether the leader leaves the joint configuration automatically once that is safe.
    pub auto_leave: bool,
}

impl ConfState {
    /// A configuration with these voters and no learners.
    #[must_use]
    pub fn with_voters(voters: impl IntoIterator<Item = u64>) -> Self {
        Self { voters: voters.into_iter().collect(), ..Self::default() }
    }

    /// Whether both states have the same members, in any order.
    #[must_use]
    pub fn is_equivalent(&self, other: &Self) -> bool {
        let sorted = |ids: &[u64]| {
            let mut ids = ids.to_vec();
            ids.sort_unstable();
            ids
        };
        let form = |state: &Self| {
            [&state.voters, &state.learners, &state.voters_outgoing, &state.learners_next]
                .map(|ids| sorted(ids))
        };
        self.auto_leave == other.auto_leave && form(self) == form(other)
    }
}

/// The application's state at a log position. It replaces the log up to that position (paper,
/// section 7).
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Snapshot {
    /// The position of the last entry that the snapshot contains.
    pub position: Position,
    /// The membership after the last entry that the snapshot contains.
    pub conf_state: ConfState,
    /// The application's state, in a format of its choice.
    pub data: Bytes,
}

impl Snapshot {
    /// The index of the last entry that the snapshot contains.
    #[must_use]
    pub const fn index(&self) -> Index {
        self.position.index
    }

    /// The term of the last entry that the snapshot contains.
    #[must_use]
    pub const fn term(&self) -> Term {
        self.position.term
    }

    /// Whether this is the empty snapshot, which means "no snapshot".
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.position.index == Index::ZERO
    }
}

/// The result of a [`read_index`](crate::Node::read_index) request. Once the log is applied up to
/// `index`, the read may be served and is linearizable (thesis, section 6.4).
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ReadState {
    /// The index that must be applied before the read is served.
    pub index: Index,
    /// The context that the application passed to `read_index`.
    pub context: Context,
}

/// One member of a group to be bootstrapped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Peer {
    /// The member's id.
    pub id: NodeId,
    /// Application data, such as the member's address. It is stored in the entry that adds the
    /// member.
    pub context: Bytes,
}
