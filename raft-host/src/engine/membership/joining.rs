//! Whether a host that is no member accepts a leader's invitation.
//!
//! Its `members` option names its cluster. Another cluster may invite it too, if that one has an
//! outdated or mistyped address. So it asks the named hosts which group they belong to.

use crate::engine::ids::{GroupIdentity, HostId};

/// What a host from the `members` option has said about the group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reference {
    /// It has not answered yet, but may.
    Pending,
    /// It cannot be reached, or is no member either.
    Silent,
    /// It is founding a new group, and no earlier group has objected.
    Founding,
    Member(GroupIdentity),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reply {
    Accept,
    /// The leader will ask again.
    Wait,
    /// This named host belongs to another group than the one that invites, or is founding one.
    OtherCluster(HostId),
}

/// Accepts unless the named hosts speak against it. They may all be gone: groups outlive their
/// founders.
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
    fn an_invitation_is_refused_only_if_the_named_hosts_belong_elsewhere() {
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
