//! The id types. Each is a distinct type, so that a host id cannot be passed as a member number.

use std::fmt;

use raftcore::NodeId;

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
    /// The id that the program gives to a host.
    HostId(u64)
}
id! {
    /// The id that the program gives to a group.
    GroupId(u64)
}
id! {
    /// A member number: the node id in the core. A group never reuses a number.
    MemberId(u64)
}
id! {
    /// The random number that a folder got when it was created. Copies of the folder share it.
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
    /// Whether a host may have this id. The other values are reserved as keys of the host's own
    /// records.
    pub(crate) const fn is_valid(self) -> bool {
        self.0 > 0 && self.0 < 1 << 63
    }

    /// The member number of a founder is its host's id.
    pub(crate) const fn as_founder(self) -> MemberId {
        MemberId(self.0)
    }
}

impl MemberId {
    pub(crate) const fn node(self) -> Option<NodeId> {
        NodeId::new(self.0)
    }
}

impl From<NodeId> for MemberId {
    fn from(node: NodeId) -> Self {
        Self(node.get())
    }
}

/// The call that receives a result; `None` if no caller waits.
pub(crate) type Caller = Option<CallId>;

/// Identifies one group of one cluster. Every frame for a started group carries this tag.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct GroupTag {
    pub(crate) group: GroupId,
    pub(crate) identity: GroupIdentity,
}

/// A host id together with its folder. The same id with another folder is another endpoint: that
/// host has lost its disk, or belongs to another cluster.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Endpoint {
    pub(crate) host: HostId,
    pub(crate) folder: FolderId,
}

/// The destination of a frame: a host and, if known, the folder that the host must run on.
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
