//! The rules for when a folder may act as a member.
//!
//! **A folder acts as a member only by a stored founding, invitation, restore or recovery of that
//! group, and only until a peer shows that it has seen a later state of the folder.**
//!
//! A restore and a recovery store the member identity itself. A founding and an invitation store a
//! claim to it, before any other host can rely on this folder. Messages from peers never grant an
//! identity: a folder that peers count as a member, but that has neither identity nor claim, has
//! lost its votes and entries. `peers::known` detects that a peer has seen a later state of a
//! folder.

use crate::engine::formats::records::{GroupRecords, MemberIdentity};
use crate::engine::ids::Endpoint;

impl GroupRecords {
    /// Whether this folder has never held a member of the group, and so may found it.
    pub(crate) fn may_found(&self) -> bool {
        self.member_identity.is_none() && self.tombstones.is_empty()
    }

    pub(crate) fn may_take(&self, member_identity: MemberIdentity) -> bool {
        self.claims.contains(&member_identity)
    }

    /// Records that this folder agrees to assume a member identity. Returns whether the records
    /// changed.
    ///
    /// A group assigns member numbers in increasing order, so only the highest number that the
    /// folder has agreed to can still be valid.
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

    /// Agrees to take this founder's member identity once all founders' folders are known, because
    /// the other founders may start from then on.
    pub(crate) fn claim_as_founder(&mut self, own: Endpoint) {
        if self.founders.is_complete() && self.founders.folder_of(own.host) == Some(own.folder) {
            self.claim(MemberIdentity {
                member: own.host.as_founder(),
                identity: self.founders.identity(),
            });
        }
    }

    /// Whether this folder has already had this member identity or a later one.
    pub(crate) fn has_left(&self, member_identity: MemberIdentity) -> bool {
        self.tombstones.iter().any(|old| old.is_at_least(member_identity))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::{GroupIdentity, MemberId};

    const fn member_identity(member: u64, identity: u64) -> MemberIdentity {
        MemberIdentity { member: MemberId(member), identity: GroupIdentity(identity) }
    }

    #[test]
    fn a_stale_invitation_neither_replaces_a_claim_nor_revives_an_old_member_number() {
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
