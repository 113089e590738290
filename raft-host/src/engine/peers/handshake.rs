//! The stateless checks of a peer's first frame, `Hello`.

use std::collections::BTreeMap;
use std::fmt;

use crate::engine::formats::Protocol;
use crate::engine::formats::frame::RefusalKind;
use crate::engine::formats::hello::{self, Hello};
use crate::engine::formats::records::Incarnation;
use crate::engine::ids::{GroupId, GroupIdentity, GroupTag, HostId};

/// This host's identity, as stated in its `Hello` frame.
#[derive(Debug)]
pub(crate) struct Local {
    pub(crate) host: HostId,
    /// Identifies the current run of this host's process. Its `epoch` field, which counts the data
    /// folder's syncs, is already durable.
    pub(crate) incarnation: Incarnation,
    pub(crate) cluster: Option<String>,
    /// The groups that this host is a member of.
    pub(crate) groups: BTreeMap<GroupId, GroupIdentity>,
}

/// Why a peer's `Hello` frame is refused. The message is shown on both hosts.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Refusal {
    /// The peer supports only protocols below `Protocol::OLDEST`.
    Outdated {
        host: HostId,
        protocol: Protocol,
    },
    /// The peer no longer supports this host's protocol.
    TooNew(Protocol),
    /// The connection has reached a different host than the one that was dialed.
    WrongHost {
        expected: HostId,
        found: HostId,
    },
    /// The peer claims this host's own id, or an invalid id.
    WrongId(HostId),
    Certificate {
        host: HostId,
        reason: String,
    },
    TooManyHosts(HostId),
    ClusterName {
        hosts: [(HostId, String); 2],
    },
    GroupIdentity {
        hosts: [HostId; 2],
        group: GroupId,
    },
    OldCopy(HostId),
}

impl Local {
    pub(super) fn hello(&self, to: HostId, is_for_snapshot: bool, time: u64) -> Hello {
        let groups = self.groups.iter().map(|(&group, &identity)| GroupTag { group, identity });
        Hello {
            protocol: Protocol::LATEST,
            // With `Protocol::OLDEST` here, an outdated peer would refuse this host first, and
            // neither host would show the advice of `Refusal::Outdated`.
            oldest_protocol: Protocol(1),
            host: self.host,
            to,
            incarnation: self.incarnation,
            is_for_snapshot,
            time,
            cluster: self.cluster.clone(),
            groups: groups.take(hello::MAX_GROUPS).collect(),
        }
    }

    /// Checks that a `Hello` frame is addressed to this host. `dialed` is the host that this side
    /// has dialed, if any.
    pub(super) fn check_addressing(
        &self,
        hello: &Hello,
        dialed: Option<HostId>,
    ) -> Result<(), Refusal> {
        if hello.protocol < Protocol::OLDEST {
            return Err(Refusal::Outdated { host: hello.host, protocol: hello.protocol });
        }
        if hello.oldest_protocol > Protocol::LATEST {
            return Err(Refusal::TooNew(hello.protocol));
        }
        if hello.to != self.host {
            return Err(Refusal::WrongHost { expected: hello.to, found: self.host });
        }
        if let Some(expected) = dialed.filter(|dialed| *dialed != hello.host) {
            return Err(Refusal::WrongHost { expected, found: hello.host });
        }
        if hello.host == self.host || !hello.host.is_valid() {
            return Err(Refusal::WrongId(hello.host));
        }
        Ok(())
    }

    /// Checks that the sender of a `Hello` frame belongs to this host's cluster.
    ///
    /// If both hosts have a cluster name, the names must be equal. If the hosts have groups in
    /// common, at least one of those groups must also have the same `GroupIdentity` on both. One
    /// match is enough, because quorum recovery changes the identity of individual groups.
    pub(super) fn check_cluster(&self, hello: &Hello) -> Result<(), Refusal> {
        if let Some((own, other)) = self.cluster.as_ref().zip(hello.cluster.as_ref())
            && own != other
        {
            let hosts = [(self.host, own.clone()), (hello.host, other.clone())];
            return Err(Refusal::ClusterName { hosts });
        }
        match self.conflict(&hello.groups) {
            Some(group) => Err(Refusal::GroupIdentity { hosts: [self.host, hello.host], group }),
            None => Ok(()),
        }
    }

    /// A group that this host has in common with a peer, if each such group has another identity
    /// there.
    pub(super) fn conflict(&self, theirs: &[GroupTag]) -> Option<GroupId> {
        let mut shared = theirs.iter().filter(|tag| self.groups.contains_key(&tag.group));
        let first = shared.clone().next()?;
        (!shared.any(|tag| self.groups[&tag.group] == tag.identity)).then_some(first.group)
    }
}

impl Refusal {
    pub(super) const fn kind(&self) -> RefusalKind {
        match self {
            Self::OldCopy(_) => RefusalKind::OldCopy,
            Self::ClusterName { .. } | Self::GroupIdentity { .. } => RefusalKind::OtherCluster,
            _ => RefusalKind::WrongPeer,
        }
    }
}

impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const OTHER_CLUSTER: &str = "Correct the addresses, or stop the host that does not belong \
            here. Check first which cluster has your data: a host's folder may be the only copy. \
            See \"Another cluster's folder\" in the guide (docs/src/host-members.md)";
        match self {
            Self::Outdated { host, protocol: Protocol(protocol) } => write!(
                f,
                "host {host} uses version {protocol} of the protocol, which is no longer \
                 supported: upgrade it through raftcore 0.1.9, or stop all hosts and upgrade them \
                 together"
            ),
            Self::TooNew(Protocol(other)) => write!(
                f,
                "versions {other} and {} of the protocol do not work together: upgrade the older \
                 host",
                Protocol::LATEST.0
            ),
            Self::WrongHost { expected, found } => write!(
                f,
                "the dialed address belongs to host {found}, not {expected}: correct the address \
                 of host {expected}"
            ),
            Self::WrongId(host) => write!(
                f,
                "the id {host} is invalid, or two hosts have it: give each host an id of its own, \
                 above zero and below 2^63"
            ),
            // raft-cli/src/wording.rs matches the beginning of this message.
            Self::Certificate { host, reason } => write!(
                f,
                "this is not host {host}: {reason}. If the host has moved, call add_member with \
                 its new address, or correct `members` on the host that refuses it"
            ),
            Self::TooManyHosts(host) => {
                write!(f, "host {host} is not a member of any group on the host that it dialed")
            }
            Self::ClusterName { hosts: [(a, name_a), (b, name_b)] } => write!(
                f,
                "host {a} belongs to the cluster {name_a:?}, and host {b} to another cluster, \
                 {name_b:?}. If a name is mistyped, correct the option `cluster`. {OTHER_CLUSTER}"
            ),
            Self::GroupIdentity { hosts: [a, b], group } => write!(
                f,
                "host {b} belongs to another cluster than host {a}: their group {group} was \
                 founded or recovered separately. {OTHER_CLUSTER}"
            ),
            // raft-cli/src/wording.rs matches the beginning of this message.
            Self::OldCopy(host) => write!(
                f,
                "the folder of host {host} is an older copy, or a host has run on a clone of it. \
                 Stop any stray copy. Move nothing unless the real host has stopped with this \
                 message. Then follow \"Replace a lost disk\" in the guide \
                 (docs/src/host-members.md), which ends with add_member"
            ),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn local(groups: &[(u64, u64)], cluster: Option<&str>) -> Local {
        let groups = groups.iter().map(|&(id, identity)| (GroupId(id), GroupIdentity(identity)));
        let cluster = cluster.map(str::to_owned);
        Local {
            host: HostId(2),
            incarnation: Hello::example().incarnation,
            cluster,
            groups: groups.collect(),
        }
    }

    #[test]
    fn adjacent_protocol_versions_are_compatible() {
        let is_accepted = |newest, oldest| {
            let [protocol, oldest_protocol] = [newest, oldest].map(Protocol);
            let hello = Hello { protocol, oldest_protocol, ..Hello::example() };
            local(&[], None).check_addressing(&hello, None).is_ok()
        };
        let latest = Protocol::LATEST.0;
        assert!(is_accepted(3, 1) && is_accepted(latest, 1) && is_accepted(latest + 1, latest));
        assert!(!is_accepted(latest + 2, latest + 1) && !is_accepted(2, 1) && !is_accepted(0, 0));
    }

    #[test]
    fn hello_from_another_cluster_is_refused() {
        let own = local(&[(1, 10), (2, 20)], Some("a"));
        for (other, is_accepted) in [
            (local(&[], None), true),
            (local(&[(3, 30)], Some("a")), true),
            (local(&[(1, 11), (2, 20)], None), true),
            (local(&[(1, 11), (3, 30)], Some("a")), false),
            (local(&[], Some("b")), false),
        ] {
            let hello = other.hello(own.host, false, 0);
            assert_eq!(own.check_cluster(&hello).is_ok(), is_accepted, "{other:?}");
        }
    }
}
