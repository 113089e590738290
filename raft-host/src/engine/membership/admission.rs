//! The rules for when a host may use its data folder to act as a member of a group.
//!
//! **A host may act as a member of a group only if its data folder records how the host joined: by
//! creating (founding) the group, or through an invitation, a restore or a recovery. If a peer has
//! seen a later state of that folder, the folder is outdated. The host must stop as soon as it
//! learns this from a peer.**
//!
//! A member identity consists of a member id and the identity of the group. A restore or a recovery
//! writes it straight into the data folder. Creating or joining a group takes two steps. First the
//! host stores a claim: its promise to become that member. Only then may other hosts rely on the
//! folder. Later, when the member starts, the host stores the identity itself. A peer's message
//! alone never grants an identity. So every folder that peers count as a member must hold the
//! identity or a claim. If such a folder holds neither, it has lost its votes and entries. The
//! module `peers::known` detects outdated folders.

use crate::engine::formats::records::{GroupRecords, MemberIdentity};
use crate::engine::ids::{Endpoint, GroupIdentity};

impl GroupRecords {
    /// Whether this host may take part in creating the group. It may only if its data folder has
    /// never held a member of the group.
    pub(crate) fn may_found(&self) -> bool {
        self.member_identity.is_none() && self.tombstones.is_empty()
    }

    pub(crate) fn may_take(&self, member_identity: MemberIdentity) -> bool {
        self.claims.contains(&member_identity)
    }

    /// Whether this data folder has held a member of that group, or has agreed to.
    pub(crate) fn knows(&self, identity: GroupIdentity) -> bool {
        self.claims.iter().chain(&self.tombstones).any(|it| it.identity == identity)
    }

    /// Records this host's agreement to join a group, with this data folder, as the member
    /// `member_identity`. Returns whether the records changed. If so, the caller must store them.
    ///
    /// The stored record is called a claim. This host keeps only one claim per group identity: the
    /// one with the highest member id. A group assigns member ids in increasing order, so a claim
    /// with a lower id is obsolete.
    pub(crate) fn claim(&mut self, member_identity: MemberIdentity) -> bool {
        if self.has_left(member_identity)
            || self.claims.iter().any(|claim| claim.is_at_least(member_identity))
        {
            return false;
        }
        self.claims.retain(|claim| claim.identity != member_identity.identity);
        self.claims.push(member_identity);
        true
    }

    /// Records that this host, with its current data folder, agrees to be a founder of the group.
    /// Does nothing until the data folder ids of all founders are known. Once the agreement is
    /// recorded, the other founders may start the group.
    pub(crate) fn claim_as_founder(&mut self, own: Endpoint) {
        if self.founders.is_complete() && self.founders.folder_of(own.host) == Some(own.folder) {
            self.claim(MemberIdentity {
                member: own.host.as_founder(),
                identity: self.founders.identity(),
            });
        }
    }

    /// Whether `member_identity` is obsolete for this data folder. It is if a member with the same
    /// or a higher id ran on this folder and then left the group. Member ids only increase. For
    /// example, once member 7 has left this folder, member 5 is obsolete too.
    pub(crate) fn has_left(&self, member_identity: MemberIdentity) -> bool {
        self.tombstones.iter().any(|old| old.is_at_least(member_identity))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::MemberId;

    const fn member_identity(member: u64, identity: u64) -> MemberIdentity {
        MemberIdentity { member: MemberId(member), identity: GroupIdentity(identity) }
    }

    #[test]
    fn a_stale_invitation_to_join_does_not_bring_back_an_older_member_id() {
        let mut records =
            GroupRecords { tombstones: vec![member_identity(3, 1)], ..GroupRecords::default() };
        let invitations = [
            member_identity(3, 1),
            member_identity(4, 1),
            member_identity(5, 1),
            member_identity(4, 1),
            member_identity(5, 1),
            member_identity(2, 9),
        ];
        assert_eq!(
            invitations.map(|it| records.claim(it)),
            [false, true, true, false, false, true]
        );
        assert_eq!(records.claims, [member_identity(5, 1), member_identity(2, 9)]);
    }
}
