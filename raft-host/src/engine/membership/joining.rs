//! Decides whether a non-member accepts a leader's invitation.
//!
//! The host's `members` option identifies its cluster. Another cluster with a stale or mistyped
//! address may invite it too. So the host asks the hosts in `members` which group they belong to.

use crate::engine::ids::{GroupIdentity, HostId};

/// The response of a host in the `members` option about the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reference {
    /// The host has not responded yet, but still may.
    Pending,
    /// The host is unreachable, or is itself not a member of the group.
    Silent,
    /// The host is founding a new group, and no member of an existing group has objected.
    Founding,
    Member(GroupIdentity),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reply {
    Accept,
    /// Undecided. The leader will repeat the invitation.
    Wait,
    /// This host in `members` belongs to a different group than the inviter, or is founding one.
    OtherCluster(HostId),
}

/// Accepts the invitation unless the hosts in `members` contradict it. They may all be gone,
/// because groups outlive their founders.
pub(crate) fn reply(inviter: GroupIdentity, references: &[(HostId, Reference)]) -> Reply {
    let find = |is_it: &dyn Fn(Reference) -> bool| references.iter().find(|(_, said)| is_it(*said));
    if find(&|said| said == Reference::Member(inviter)).is_some() {
        return Reply::Accept;
    }
    if find(&|said| said == Reference::Pending).is_some() {
        return Reply::Wait;
    }
    let other = find(&|said| matches!(said, Reference::Member(_) | Reference::Founding));
    other.map_or(Reply::Accept, |(host, _)| Reply::OtherCluster(*host))
}

#[cfg(test)]
mod tests {
    use super::Reference::{Founding, Member, Pending, Silent};
    use super::*;

    #[test]
    fn an_invitation_is_refused_only_if_the_listed_hosts_belong_to_another_cluster() {
        let (inviter, other) = (GroupIdentity(1), GroupIdentity(2));
        for (said, expected) in [
            ([Silent, Silent], Reply::Accept),
            ([Member(other), Member(inviter)], Reply::Accept),
            ([Founding, Member(inviter)], Reply::Accept),
            ([Silent, Founding], Reply::OtherCluster(HostId(2))),
            ([Silent, Pending], Reply::Wait),
            ([Member(other), Silent], Reply::OtherCluster(HostId(1))),
        ] {
            let references = [(HostId(1), said[0]), (HostId(2), said[1])];
            assert_eq!(reply(inviter, &references), expected, "{said:?}");
        }
    }
}
