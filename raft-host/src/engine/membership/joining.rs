//! Decides whether a non-member accepts a leader's invitation.
//!
//! A host should join only the cluster that its `members` option points to. But another cluster's
//! leader may invite it too, through a stale or mistyped address. Two clusters can use the same
//! group id, but their groups have different identities. So the invited host asks the hosts in
//! `members` for the identity of their group. It refuses the invitation if no response matches the
//! inviter's group, and some host belongs to, or is creating, a different group.

use crate::engine::ids::{GroupIdentity, HostId};

/// The response of a host listed in the `members` option, when asked which group it belongs to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reference {
    /// The host has not responded yet, but still may.
    Pending,
    /// The host is unreachable, or is itself not a member of the group.
    Silent,
    /// The host is bootstrapping a new group, and no member of an existing group has objected to
    /// that.
    Founding,
    Member(GroupIdentity),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Reply {
    Accept,
    /// The invitation cannot be accepted or refused yet. The leader will repeat it.
    Wait,
    /// Refuse the invitation, because it comes from another cluster. The value is the evidence: a
    /// host listed in the `members` option that belongs to, or is creating, a group other than the
    /// inviting leader's.
    OtherCluster(HostId),
}

/// Decides whether to accept an invitation to join a group. `references` are the responses of the
/// hosts in the `members` option. The invitation is refused only if those responses show that the
/// inviter belongs to another cluster. Acceptance does not require any of those hosts to confirm
/// the inviter, because they may all have left the group.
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
    fn invitation_is_refused_only_if_configured_members_show_it_is_from_another_cluster() {
        let inviter = GroupIdentity(1);
        let other = GroupIdentity(2);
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
