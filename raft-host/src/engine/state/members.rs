//! The member table: the desired members of the group, each with its data folder id and address.
//!
//! Membership requests change the member table. The leader then updates the Raft configuration to
//! match the table, one step at a time, so any later leader can continue the work.

use std::fmt;

use raftcore::Membership;

use crate::engine::formats::decision::Decision;
use crate::engine::formats::{FormatVersion, put_folder, put_text, take_folder, take_text};
use crate::engine::ids::{Endpoint, FolderId, HostId, MemberId, Route};
use crate::types::codec::{Put, Take};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Member {
    pub(crate) id: MemberId,
    pub(crate) host: HostId,
    pub(crate) address: Option<String>,
    /// The id of the member's data folder. It never changes once set: the same host on another
    /// folder is another member.
    pub(crate) folder: Option<FolderId>,
    /// `Some` while the member's removal is pending. The number orders the pending removals by when
    /// they were requested.
    pub(crate) leaving: Option<u64>,
    /// Whether the member was a voter when the last membership change finished. The leader usually
    /// marks a change as finished with a `Decision::Settle` log entry.
    pub(crate) is_settled_voter: bool,
    /// Whether the leader may replace this member if the member has lost its data folder. Set when
    /// `add_member` is called for a host that is already a member.
    pub(crate) may_be_replaced: bool,
    /// Whether the member is a permanent learner.
    pub(crate) never_votes: bool,
    pub(crate) metadata: Box<[u8]>,
}

impl Member {
    fn new(id: MemberId, host: HostId, address: Option<String>) -> Self {
        Self {
            id,
            host,
            address,
            folder: None,
            leaving: None,
            is_settled_voter: false,
            may_be_replaced: false,
            never_votes: false,
            metadata: Box::default(),
        }
    }

    pub(crate) const fn route(&self) -> Route {
        Route { host: self.host, folder: self.folder }
    }

    /// Whether the Raft configuration contains the member, as a voter or as a learner.
    pub(crate) fn is_in(&self, configuration: &Membership) -> bool {
        self.id.node().is_some_and(|node| configuration.contains(node))
    }

    pub(crate) fn votes_in(&self, configuration: &Membership) -> bool {
        self.id.node().is_some_and(|node| configuration.is_voter(node))
    }

    /// Whether the member's removal was requested and the Raft configuration no longer contains it.
    fn has_left(&self, configuration: &Membership) -> bool {
        self.leaving.is_some() && !self.is_in(configuration)
    }
}

/// Why a request to remove a host is rejected.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum CannotRemove {
    NoMember(HostId),
    OnlyMember(HostId),
}

impl fmt::Display for CannotRemove {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NoMember(host) => write!(f, "host {host} is not a member"),
            Self::OnlyMember(host) => write!(f, "host {host} is the only member"),
        }
    }
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Members {
    /// All members, sorted by member number (Raft node id).
    all: Vec<Member>,
    /// The member number (Raft node id) that the next new member gets.
    next: u64,
}

impl Members {
    pub(crate) fn iter(&self) -> std::slice::Iter<'_, Member> {
        self.all.iter()
    }

    pub(crate) fn get(&self, id: MemberId) -> Option<&Member> {
        self.all.iter().find(|member| member.id == id)
    }

    fn get_mut(&mut self, id: MemberId) -> Option<&mut Member> {
        self.all.iter_mut().find(|member| member.id == id)
    }

    /// The member that runs on `host` and has no pending removal, if any.
    pub(crate) fn staying(&self, host: HostId) -> Option<&Member> {
        self.all.iter().find(|member| member.host == host && member.leaving.is_none())
    }

    /// Whether `id` was assigned to a member that has since been removed.
    pub(crate) fn was_removed(&self, id: MemberId) -> bool {
        id.0 < self.next && self.get(id).is_none()
    }

    /// The members with a pending removal, in request order.
    pub(crate) fn leaving(&self) -> Vec<&Member> {
        let mut leaving: Vec<_> = self.iter().filter(|member| member.leaving.is_some()).collect();
        leaving.sort_by_key(|member| member.leaving);
        leaving
    }

    /// Whether the table still has an older member (one with a lower id) on the same host as
    /// `member`.
    pub(crate) fn has_predecessor(&self, member: &Member) -> bool {
        self.iter().any(|other| other.host == member.host && other.id < member.id)
    }

    fn insert(&mut self, member: Member) {
        self.next = self.next.max(member.id.0.saturating_add(1));
        self.all.reserve_exact(1);
        self.all.insert(self.all.partition_point(|other| other.id < member.id), member);
    }

    /// Adds a host and returns its member number (Raft node id). A host that is already a member
    /// keeps its number. From format version 2 on, adding such a host again updates its address. It
    /// also allows the leader to replace that member if the member's data folder is lost.
    pub(crate) fn add(
        &mut self,
        version: FormatVersion,
        host: HostId,
        address: Option<String>,
    ) -> MemberId {
        let Some(id) = self.staying(host).map(|member| member.id) else {
            let id = MemberId(self.next);
            self.insert(Member::new(id, host, address));
            return id;
        };
        if let Some(member) = self.get_mut(id).filter(|_| version >= FormatVersion::TWO) {
            member.address = address.or(member.address.take());
            member.may_be_replaced = member.folder.is_some();
            member.never_votes = false;
        }
        id
    }

    /// As [`add`](Self::add), for a permanent learner. `None` if the host was already added as a
    /// voter.
    pub(crate) fn add_learner(
        &mut self,
        host: HostId,
        address: Option<String>,
    ) -> Option<MemberId> {
        if self.staying(host).is_some_and(|member| !member.never_votes) {
            return None;
        }
        let id = self.add(FormatVersion::TWO, host, address);
        self.get_mut(id)?.never_votes = true;
        Some(id)
    }

    pub(crate) fn set_metadata(&mut self, id: MemberId, folder: FolderId, metadata: &[u8]) {
        if let Some(member) = self.get_mut(id).filter(|member| member.folder == Some(folder)) {
            member.metadata = metadata.into();
        }
    }

    /// Marks a host for removal, and returns its member number (Raft node id). From format version
    /// 2 on, the call also succeeds if the host is already marked. A host can have several numbers:
    /// it gets a new one if it is added again during its removal. Only the member with the lowest
    /// number can vote. So from version 2 on, the call returns the lowest number.
    pub(crate) fn remove(
        &mut self,
        version: FormatVersion,
        host: HostId,
    ) -> Result<MemberId, CannotRemove> {
        let first = self.iter().find(|member| member.host == host).map(|member| member.id);
        let first = first.filter(|_| version >= FormatVersion::TWO);
        let Some(id) = self.staying(host).map(|member| member.id) else {
            return first.ok_or(CannotRemove::NoMember(host));
        };
        if self.iter().filter(|member| member.leaving.is_none()).count() == 1 {
            return Err(CannotRemove::OnlyMember(host));
        }
        self.mark_leaving(version, id);
        Ok(first.unwrap_or(id))
    }

    fn mark_leaving(&mut self, version: FormatVersion, id: MemberId) {
        let last = self.iter().filter_map(|member| member.leaving).max().unwrap_or(0);
        // `place` is this request's position in the order of removal requests. Format version 1
        // does not store that order, so it always uses zero.
        let place = if version >= FormatVersion::TWO { last.saturating_add(1) } else { 0 };
        if let Some(member) = self.get_mut(id) {
            member.leaving.get_or_insert(place);
            member.may_be_replaced = false;
        }
    }

    /// Records a member's data folder id, and its address if one is given. Does nothing if the
    /// member already has a different folder.
    pub(crate) fn register(&mut self, id: MemberId, folder: FolderId, address: Option<String>) {
        let has_folder = |member: &&mut Member| member.folder.is_none_or(|own| own == folder);
        if let Some(member) = self.get_mut(id).filter(has_folder) {
            member.folder = Some(folder).filter(|folder| folder.0 != 0);
            member.address = address.or(member.address.take());
        }
    }

    /// Updates the table after a change of the Raft configuration.
    pub(crate) fn on_configuration(
        &mut self,
        version: FormatVersion,
        old: &Membership,
        new: &Membership,
    ) {
        // Add any voters that are missing from the member table. These are the initial members,
        // which enter the Raft configuration without a membership request.
        for id in new.voters().iter().map(|node| MemberId::from(*node)) {
            if self.get(id).is_none() {
                self.insert(Member::new(id, HostId(id.0), None));
            }
        }
        // Mark each member that this change drops from the Raft configuration as leaving. A quorum
        // recovery drops members without a removal request, so they may not be marked yet.
        for node in old.members().filter(|node| !new.contains(*node)) {
            self.mark_leaving(version, node.into());
        }
    }

    /// Drops the members that have left the Raft configuration from the member table, and returns
    /// them.
    pub(crate) fn drop_departed(&mut self, configuration: &Membership) -> Vec<Member> {
        self.all.extract_if(.., |member| member.has_left(configuration)).collect()
    }

    /// Whether the member table already records `configuration` as the final result of a membership
    /// change. If so, [`settle`](Self::settle) would change nothing.
    pub(crate) fn is_settled(&self, configuration: &Membership) -> bool {
        self.iter().all(|member| {
            member.is_settled_voter == member.votes_in(configuration)
                && !member.has_left(configuration)
        })
    }

    /// Finishes a membership change, so that the next one can start. Records which members vote in
    /// `configuration`, the result of the change. Members that have left the configuration are
    /// dropped from the table and returned.
    pub(crate) fn settle(&mut self, configuration: &Membership) -> Vec<Member> {
        for member in &mut self.all {
            member.is_settled_voter = member.votes_in(configuration);
        }
        self.drop_departed(configuration)
    }

    /// Cancels the removal of member `id`. Its host may have been added again in the meantime,
    /// perhaps with a new address. The table then has a second entry for that host, with a higher
    /// id. This call deletes the second entry, and copies its address to member `id`.
    pub(crate) fn cancel_removal(&mut self, id: MemberId) {
        let Some(member) = self.get_mut(id) else { return };
        member.leaving = None;
        let host = member.host;
        let successors = self.all.extract_if(.., |other| other.host == host && other.id > id);
        let address = successors.filter_map(|successor| successor.address).last();
        if let Some(member) = self.get_mut(id) {
            member.address = address.or(member.address.take());
        }
    }

    /// Removes a member that has lost its data folder, and adds its host again under a new member
    /// number (Raft node id).
    pub(crate) fn replace(&mut self, id: MemberId) {
        let Some(member) = self.get(id).filter(|member| member.may_be_replaced) else { return };
        let host = member.host;
        let address = member.address.clone();
        let never_votes = member.never_votes;
        self.mark_leaving(FormatVersion::TWO, id);
        let successor = self.add(FormatVersion::TWO, host, address);
        if let Some(successor) = self.get_mut(successor) {
            successor.never_votes = never_votes;
        }
    }

    /// Records that this member still has its data folder, and must not be replaced. An operator
    /// brings back a host with a lost folder by calling `add_member` for it again. That call allows
    /// the leader to replace the member. This method takes the permission back.
    pub(crate) fn keep(&mut self, id: MemberId) {
        if let Some(member) = self.get_mut(id) {
            member.may_be_replaced = false;
        }
    }

    /// Replaces the member table with a single voter: member `id` at the given endpoint. Works
    /// whatever state that member had in the table.
    fn recover(&mut self, id: MemberId, Endpoint { host, folder }: Endpoint) {
        let address = self.get(id).filter(|it| it.host == host).and_then(|it| it.address.clone());
        self.all.clear();
        let member = Member::new(id, host, address);
        self.insert(Member { folder: Some(folder), is_settled_voter: true, ..member });
    }

    /// Applies a `Decision` that a leader has appended to the log. If the decision completes the
    /// removal of any members, returns those members.
    pub(crate) fn decide(
        &mut self,
        version: &mut FormatVersion,
        decision: &Decision,
        configuration: &Membership,
    ) -> Vec<Member> {
        match *decision {
            Decision::RaiseVersion(raised, _) => {
                *version = raised.max(*version);
                return self.settle(configuration);
            }
            Decision::Settle => return self.settle(configuration),
            Decision::RefuseRemoval { member, .. } => self.cancel_removal(member),
            Decision::Replace(member) => self.replace(member),
            Decision::Keep(member) => self.keep(member),
            Decision::Recover(member, at) => self.recover(member, at),
        }
        Vec::new()
    }

    /// Whether the group's status lists this member as a voter.
    ///
    /// During a membership change, some members use the old voter set and others use the new one.
    /// The sets differ by one voter, so exactly one has an even size. `Group::status` lists the
    /// even-sized set, because any majority of it contains a majority of both sets. For example,
    /// take sets of 3, 4 and 5 voters, each contained in the next. Any 3 of the 4 include 2 of the
    /// 3, and are also 3 of the 5. So a majority of the listed voters can elect a leader under
    /// either set.
    pub(crate) fn is_shown_as_voter(&self, member: &Member, configuration: &Membership) -> bool {
        let settled = self.iter().filter(|member| member.is_settled_voter).count();
        let is_changing = settled.abs_diff(configuration.voters().len()) == 1;
        if is_changing && settled > 0 && settled % 2 == 0 {
            return member.is_settled_voter;
        }
        member.votes_in(configuration)
    }

    pub(super) fn encode(&self, version: FormatVersion, out: &mut Vec<u8>) {
        out.put_u64(self.next);
        out.put_u32(self.all.len() as u32);
        for member in &self.all {
            out.put_u64(member.id.0);
            out.put_u64(member.host.0);
            put_text(out, member.address.as_deref());
            put_folder(out, member.folder);
            out.put_bool(member.leaving.is_some());
            if version >= FormatVersion::TWO {
                out.put_u64(member.leaving.unwrap_or(0));
                out.put_bool(member.is_settled_voter);
                out.put_bool(member.may_be_replaced);
                out.put_bool(member.never_votes);
                out.put_bytes(&member.metadata);
            }
        }
    }

    pub(super) fn decode(version: FormatVersion, from: &mut Take<'_>) -> Option<Self> {
        let mut members = Self { all: Vec::new(), next: from.u64()? };
        for _ in 0..from.u32()? {
            let id = MemberId(from.u64()?);
            let host = HostId(from.u64()?);
            let mut member = Member::new(id, host, take_text(from)?);
            member.folder = take_folder(from)?;
            member.leaving = from.bool()?.then_some(0);
            if version >= FormatVersion::TWO {
                member.leaving = member.leaving.and(Some(from.u64()?));
                member.is_settled_voter = from.bool()?;
                member.may_be_replaced = from.bool()?;
                member.never_votes = from.bool()?;
                member.metadata = from.bytes()?.into();
            }
            members.insert(member);
        }
        Some(members)
    }

    /// The member table of a new group whose initial members are hosts 1 to `count`.
    #[cfg(test)]
    pub(crate) fn founded(count: u64) -> Self {
        let mut members = Self::default();
        members.on_configuration(FormatVersion::ONE, &Membership::default(), &voters(1..=count));
        members
    }
}

/// A configuration with these voters.
#[cfg(test)]
pub(crate) fn voters(ids: impl IntoIterator<Item = u64>) -> Membership {
    Membership::from_conf_state(&raftcore::ConfState::with_voters(ids)).unwrap()
}

#[cfg(test)]
mod tests {
    use super::*;

    const TWO: FormatVersion = FormatVersion::TWO;

    fn address(text: &str) -> Option<String> {
        Some(text.to_owned())
    }

    #[test]
    fn a_re_added_host_gets_a_new_member_number() {
        let mut members = Members::founded(3);
        assert_eq!(members.add(TWO, HostId(2), None), MemberId(2));
        assert_eq!(members.remove(TWO, HostId(2)), Ok(MemberId(2)));
        assert_eq!(members.add(TWO, HostId(2), address("there")), MemberId(4));
        assert!(members.has_predecessor(members.staying(HostId(2)).unwrap()));
        assert_eq!(members.remove(TWO, HostId(2)), Ok(MemberId(2)), "number 2 still votes");
        assert_eq!(members.remove(TWO, HostId(9)), Err(CannotRemove::NoMember(HostId(9))));
    }

    #[test]
    fn registering_a_member_with_a_different_data_folder_has_no_effect() {
        let mut members = Members::founded(1);
        for (folder, at) in
            [(5, address("here")), (5, address("there")), (6, address("x")), (5, None)]
        {
            members.register(MemberId(1), FolderId(folder), at);
        }
        let member = members.get(MemberId(1)).unwrap();
        assert_eq!((member.folder, &member.address), (Some(FolderId(5)), &address("there")));
        assert_eq!(members.remove(TWO, HostId(1)), Err(CannotRemove::OnlyMember(HostId(1))));
    }

    #[test]
    fn adding_a_member_again_changes_its_address_except_in_format_one() {
        for (version, expected) in [(FormatVersion::ONE, "typo"), (TWO, "right")] {
            let mut members = Members::founded(1);
            members.add(version, HostId(2), address("typo"));
            let id = members.add(version, HostId(2), address("right"));
            assert_eq!(members.get(id).unwrap().address, address(expected));
        }
    }

    #[test]
    fn cancelling_a_removal_also_cancels_the_pending_readdition_of_that_host() {
        let mut members = Members::founded(2);
        let before = members.all.clone();
        members.remove(TWO, HostId(1)).unwrap();
        members.add(TWO, HostId(1), None);
        members.cancel_removal(MemberId(1));
        assert_eq!(members.all, before);
    }

    #[test]
    fn any_majority_of_the_reported_voters_is_a_quorum_of_old_and_new_membership() {
        for (old, new) in (1..6).flat_map(|size| [(size, size + 1), (size + 1, size)]) {
            let mut members = Members::founded(old.max(new));
            members.settle(&voters(1..=old));
            let shown = members.iter().filter(|m| members.is_shown_as_voter(m, &voters(1..=new)));
            let shown = shown.count() as u64;
            for size in [old, new] {
                let at_least = shown / 2 + 1 - shown.saturating_sub(size);
                assert!(
                    at_least > size / 2,
                    "the status lists {shown} voters during a change from {old} to {new}: a \
                     majority of them should be a quorum both before and after the change"
                );
            }
        }
    }
}
