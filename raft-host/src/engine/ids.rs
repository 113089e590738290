//! The id types. Each is a distinct type, so that a host id cannot be passed as a member number.

use std::fmt;

use raftcore::{NodeId, PeerStatus};

macro_rules! id {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub(crate) struct $name(pub(crate) $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

id! {
    /// The id that the application gives to a host.
    HostId(u64)
}
id! {
    /// The id that the application gives to a group.
    GroupId(u64)
}
id! {
    /// A member number: the member's Raft node id. A group never reuses a number.
    MemberId(u64)
}
id! {
    /// The random id that a data folder gets when it is created. Copies of the folder have the same
    /// id.
    FolderId(u128)
}
id! {
    /// A number that distinguishes a group from other clusters' groups with the same id.
    GroupIdentity(u64)
}
id! {
    /// The engine's id of a connection.
    ConnectionId(u64)
}
id! {
    /// The id of a pending call.
    CallId(u64)
}

impl HostId {
    /// Whether a host may have this id. Zero and the values from 2^63 up are reserved as storage
    /// keys for the host's own records.
    pub(crate) const fn is_valid(self) -> bool {
        self.0 > 0 && self.0 < 1 << 63
    }

    /// The member number that this host has as a founder of a group. It equals the host id.
    pub(crate) const fn as_founder(self) -> MemberId {
        MemberId(self.0)
    }
}

impl MemberId {
    pub(crate) const fn node(self) -> Option<NodeId> {
        NodeId::new(self.0)
    }

    /// What a leader's Raft node knows about this member.
    pub(crate) fn progress_in(self, peers: &[PeerStatus]) -> Option<&PeerStatus> {
        peers.iter().find(|peer| peer.id.get() == self.0)
    }
}

impl From<NodeId> for MemberId {
    fn from(node: NodeId) -> Self {
        Self(node.get())
    }
}

/// The id of the application call that waits for a result; `None` if no call waits.
pub(crate) type Caller = Option<CallId>;

/// Identifies a group, and distinguishes it from groups with the same id in other clusters. Once a
/// group has started, every network frame for it carries this tag.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct GroupTag {
    pub(crate) group: GroupId,
    pub(crate) identity: GroupIdentity,
}

/// A host id together with the id of the host's data folder. The same host id with a different
/// folder is a different endpoint: that host has lost its disk, or belongs to another cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Endpoint {
    pub(crate) host: HostId,
    pub(crate) folder: FolderId,
}

/// The destination of a frame: a host and, if known, the id of the data folder that the host must
/// run on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Route {
    pub(crate) host: HostId,
    pub(crate) folder: Option<FolderId>,
}

impl Route {
    pub(crate) fn leads_to(self, endpoint: Endpoint) -> bool {
        self.host == endpoint.host && self.folder.is_none_or(|folder| folder == endpoint.folder)
    }
}

impl From<Endpoint> for Route {
    fn from(Endpoint { host, folder }: Endpoint) -> Self {
        Self { host, folder: Some(folder) }
    }
}

/// Returns a number that depends on all bits of `x` (splitmix64).
pub(crate) const fn mix(x: u64) -> u64 {
    let x = x.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}
