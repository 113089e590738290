//! Decides whether a non-member accepts a leader's invitation.
//!
//! A host should join only the cluster that its options point to. But another cluster's leader may
//! invite it too, through a stale or mistyped address. Two clusters can use the same group id, but
//! their groups have different identities. So the invited host asks the hosts in `members` for the
//! identity of their group, and their responses decide. Those hosts may all be down or replaced.
//! An empty host then compares its options with the leader's.

use crate::engine::formats::cluster_hashes::ClusterHashes;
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

/// What the invited host knows when an invitation arrives.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Facts<'a> {
    pub(crate) host: HostId,
    pub(crate) own: &'a ClusterHashes,
    /// Whether the host has only loopback addresses.
    pub(crate) is_on_loopback: bool,
    /// Whether the folder ties the host to the inviter's cluster already, so that it is not empty.
    pub(crate) is_tied: bool,
    /// The identity of the inviter's group.
    pub(crate) inviter: GroupIdentity,
    /// `None` if the inviter's `members` is empty, or if it runs 0.1.9.
    pub(crate) theirs: Option<&'a ClusterHashes>,
    /// The responses of the other hosts in the `members` option, and in the group's own list.
    pub(crate) references: &'a [(HostId, Reference)],
    /// Whether the time for those responses is over.
    pub(crate) has_waited: bool,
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
    /// Refuse the invitation, because nothing points to the inviter's cluster. The leader will
    /// repeat it, and a listed host may confirm it then.
    Unconfirmed,
}

/// Decides whether to accept an invitation to join a group.
pub(crate) fn reply(facts: &Facts<'_>) -> Reply {
    let find =
        |is_it: &dyn Fn(Reference) -> bool| facts.references.iter().find(|(_, said)| is_it(*said));
    if find(&|said| said == Reference::Member(facts.inviter)).is_some() {
        return Reply::Accept;
    }
    if !facts.has_waited && find(&|said| said == Reference::Pending).is_some() {
        return Reply::Wait;
    }
    match find(&|said| matches!(said, Reference::Member(_) | Reference::Founding)) {
        Some((host, _)) => Reply::OtherCluster(*host),
        None if facts.is_tied || do_options_agree(facts) => Reply::Accept,
        // A refusal fails the operator's call. So give the host time to join another group of the
        // same cluster, which a listed host may be a member of.
        None if !facts.has_waited => Reply::Wait,
        None => Reply::Unconfirmed,
    }
}

/// Whether the options of the invited host and of the inviter describe the same cluster.
fn do_options_agree(facts: &Facts<'_>) -> bool {
    let Facts { host, own, theirs: Some(theirs), .. } = *facts else { return true };
    // The host's own entry proves nothing, because both clusters expect it at that address.
    let mut others = own.members.iter().filter(|(listed, _)| *listed != host);
    own.name.is_some() && own.name == theirs.name
        || own.members == theirs.members
        || others.any(|entry| theirs.members.contains(entry))
        || own.members.is_empty() && facts.is_on_loopback
}

#[cfg(test)]
mod tests {
    use super::Reference::{Founding, Member, Pending, Silent};
    use super::*;
    use crate::types::options::Options;

    const INVITER: GroupIdentity = GroupIdentity(1);
    const OTHER: GroupIdentity = GroupIdentity(2);

    fn hashes(members: &[(u64, &str)], name: Option<&str>) -> ClusterHashes {
        let mut options = Options::new(1, members.iter().copied());
        options.cluster = name.map(str::to_owned);
        ClusterHashes::of(&options)
    }

    /// The facts of an empty host 3 on a network, which has waited in vain for responses.
    const fn facts<'a>(own: &'a ClusterHashes, theirs: &'a ClusterHashes) -> Facts<'a> {
        Facts {
            host: HostId(3),
            own,
            is_on_loopback: false,
            is_tied: false,
            inviter: INVITER,
            theirs: Some(theirs),
            references: &[],
            has_waited: true,
        }
    }

    #[test]
    fn the_responses_of_listed_hosts_count_more_than_equal_options() {
        let same = hashes(&[(1, "a:1"), (2, "b:1")], Some("red"));
        for (said, expected) in [
            ([Silent, Silent], Reply::Accept),
            ([Member(OTHER), Member(INVITER)], Reply::Accept),
            ([Founding, Member(INVITER)], Reply::Accept),
            ([Silent, Founding], Reply::OtherCluster(HostId(2))),
            ([Silent, Pending], Reply::Wait),
            ([Member(OTHER), Silent], Reply::OtherCluster(HostId(1))),
        ] {
            let references = &[(HostId(1), said[0]), (HostId(2), said[1])];
            let facts = Facts { references, has_waited: false, ..facts(&same, &same) };
            assert_eq!(reply(&facts), expected, "{said:?}");
        }
    }

    #[test]
    fn without_responses_an_empty_host_needs_the_same_name_or_a_shared_member() {
        let [a, b, own] = [(1, "a:1"), (2, "[::2]:1"), (3, "c:1")];
        let red = Some("red");
        for (own, theirs, expected) in [
            (hashes(&[], red), hashes(&[a], red), Reply::Accept),
            (hashes(&[], red), hashes(&[a], None), Reply::Unconfirmed),
            (hashes(&[], None), hashes(&[a], red), Reply::Unconfirmed),
            (hashes(&[], None), hashes(&[a], None), Reply::Unconfirmed),
            (hashes(&[own], None), hashes(&[own], None), Reply::Accept),
            (hashes(&[own], None), hashes(&[a, own], None), Reply::Unconfirmed),
            (hashes(&[b, own], None), hashes(&[a, own], None), Reply::Unconfirmed),
            (hashes(&[a, own], None), hashes(&[a, b], None), Reply::Accept),
            (hashes(&[(1, "A.:01"), own], None), hashes(&[a, b], None), Reply::Accept),
            (hashes(&[(2, "[0:0::2]:1")], None), hashes(&[a, b], None), Reply::Accept),
            (hashes(&[(1, "a:2")], None), hashes(&[a], None), Reply::Unconfirmed),
            (hashes(&[(2, "a:1")], None), hashes(&[a], None), Reply::Unconfirmed),
        ] {
            assert_eq!(reply(&facts(&own, &theirs)), expected, "{own:?} and {theirs:?}");
        }
    }

    #[test]
    fn options_that_differ_refuse_only_an_empty_host_that_has_waited() {
        let [none, own, theirs] =
            [&[][..], &[(1, "a:1")], &[(1, "b:1")]].map(|it| hashes(it, None));
        let base = facts(&own, &theirs);
        for (facts, expected) in [
            (Facts { references: &[(HostId(1), Pending)], ..base }, Reply::Unconfirmed),
            (Facts { references: &[(HostId(1), Member(INVITER))], ..base }, Reply::Accept),
            (Facts { has_waited: false, ..base }, Reply::Wait),
            (Facts { is_tied: true, ..base }, Reply::Accept),
            (Facts { theirs: None, ..base }, Reply::Accept),
            (Facts { is_on_loopback: true, ..base }, Reply::Unconfirmed),
            (Facts { is_on_loopback: true, own: &none, ..base }, Reply::Accept),
        ] {
            assert_eq!(reply(&facts), expected, "{facts:?}");
        }
    }
}
