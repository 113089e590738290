//! The member table: the desired members of the group, each with its folder and address.
//!
//! Requests change this table. The leader then brings the configuration of the consensus core in
//! line with it, one step at a time, so any leader can continue the work.

use std::fmt;

use raftcore::Membership;

use crate::codec::{Put, Take};
use crate::engine::formats::decision::Decision;
use crate::engine::formats::{Version, put_folder, put_text, take_folder, take_text};
use crate::engine::ids::{Endpoint, FolderId, HostId, MemberId, Route};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Member {
    pub(crate) id: MemberId,
    pub(crate) host: HostId,
    pub(crate) address: Option<String>,
    /// The id of the member's data folder. It never changes once set: the same host on another
    /// folder is another member.
    pub(crate) folder: Option<FolderId>,
    /// Set while the member's removal is pending: its position in the order of removal requests.
    pub(crate) leaving: Option<u64>,
    /// Whether the member was a voter when the last membership change became final.
    pub(crate) is_settled_voter: bool,
    /// Whether `add_member` was called again for this member, which allows the leader to replace
    /// the member if its folder is lost.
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
    /// Sorted by member number.
    all: Vec<Member>,
    /// The next member number to assign.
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

    /// The member of this host that is not leaving.
    pub(crate) fn staying(&self, host: HostId) -> Option<&Member> {
        self.all.iter().find(|member| member.host == host && member.leaving.is_none())
    }

    /// Whether this number was assigned to a member that has since been removed.
    pub(crate) fn was_removed(&self, id: MemberId) -> bool {
        id.0 < self.next && self.get(id).is_none()
    }

    /// The members with a pending removal, in request order.
    pub(crate) fn leaving(&self) -> Vec<&Member> {
        let mut leaving: Vec<_> = self.iter().filter(|member| member.leaving.is_some()).collect();
        leaving.sort_by_key(|member| member.leaving);
        leaving
    }

    /// Whether an earlier member of the same host is still in the table.
    pub(crate) fn has_predecessor(&self, member: &Member) -> bool {
        self.iter().any(|other| other.host == member.host && other.id < member.id)
    }

    fn insert(&mut self, member: Member) {
        self.next = self.next.max(member.id.0.saturating_add(1));
        self.all.reserve_exact(1);
        self.all.insert(self.all.partition_point(|other| other.id < member.id), member);
    }

    /// Adds a host and returns its member number. An existing member keeps its number. Since format
    /// version 2 it also gets the new address, and may be replaced if it has lost its folder.
    pub(crate) fn add(
        &mut self,
        version: Version,
        host: HostId,
        address: Option<String>,
    ) -> MemberId {
        let Some(id) = self.staying(host).map(|member| member.id) else {
            let id = MemberId(self.next);
            self.insert(Member::new(id, host, address));
            return id;
        };
        if let Some(member) = self.get_mut(id).filter(|_| version >= Version::TWO) {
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
        let id = self.add(Version::TWO, host, address);
        self.get_mut(id)?.never_votes = true;
        Some(id)
    }

    pub(crate) fn set_metadata(&mut self, id: MemberId, folder: FolderId, metadata: &[u8]) {
        if let Some(member) = self.get_mut(id).filter(|member| member.folder == Some(folder)) {
            member.metadata = metadata.into();
        }
    }

    /// Marks a host for removal, and returns its member number. Since format version 2 a pending
    /// request can be repeated. It then returns the host's lowest member number, the only one that
    /// can vote.
    pub(crate) fn remove(
        &mut self,
        version: Version,
        host: HostId,
    ) -> Result<MemberId, CannotRemove> {
        let first = self.iter().find(|member| member.host == host).map(|member| member.id);
        let first = first.filter(|_| version >= Version::TWO);
        let Some(id) = self.staying(host).map(|member| member.id) else {
            return first.ok_or(CannotRemove::NoMember(host));
        };
        if self.iter().filter(|member| member.leaving.is_none()).count() == 1 {
            return Err(CannotRemove::OnlyMember(host));
        }
        self.mark_leaving(version, id);
        Ok(first.unwrap_or(id))
    }

    fn mark_leaving(&mut self, version: Version, id: MemberId) {
        let last = self.iter().filter_map(|member| member.leaving).max().unwrap_or(0);
        // Format version 1 does not store the order of removal requests.
        let place = if version >= Version::TWO { last.saturating_add(1) } else { 0 };
        if let Some(member) = self.get_mut(id) {
            member.leaving.get_or_insert(place);
            member.may_be_replaced = false;
        }
    }

    /// Records a member's folder, and its address if one is given. Does nothing if the member has a
    /// different folder.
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
        version: Version,
        old: &Membership,
        new: &Membership,
    ) {
        // Founders enter the configuration without a request, so add them to the table here.
        for id in new.voters().iter().map(|node| MemberId::from(*node)) {
            if self.get(id).is_none() {
                self.insert(Member::new(id, HostId(id.0), None));
            }
        }
        // The recovery of a lost quorum removes members without a request.
        for node in old.members().filter(|node| !new.contains(*node)) {
            self.mark_leaving(version, node.into());
        }
    }

    /// Drops the members that have left the core's configuration, and returns them.
    pub(crate) fn drop_departed(&mut self, configuration: &Membership) -> Vec<Member> {
        self.all.extract_if(.., |member| member.has_left(configuration)).collect()
    }

    /// Whether [`settle`](Self::settle) would change nothing.
    pub(crate) fn is_settled(&self, configuration: &Membership) -> bool {
        self.iter().all(|member| {
            member.is_settled_voter == member.votes_in(configuration)
                && !member.has_left(configuration)
        })
    }

    /// Marks this configuration as final (settled). Returns the removed members that are now
    /// dropped from the table.
    pub(crate) fn settle(&mut self, configuration: &Membership) -> Vec<Member> {
        for member in &mut self.all {
            member.is_settled_voter = member.votes_in(configuration);
        }
        self.drop_departed(configuration)
    }

    /// Cancels a removal. That also satisfies a pending request to add the same host again.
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

    /// Removes a member that has lost its folder, and adds its host under a new number.
    pub(crate) fn replace(&mut self, id: MemberId) {
        let Some(member) = self.get(id).filter(|member| member.may_be_replaced) else { return };
        let (host, address, never_votes) =
            (member.host, member.address.clone(), member.never_votes);
        self.mark_leaving(Version::TWO, id);
        let successor = self.add(Version::TWO, host, address);
        if let Some(successor) = self.get_mut(successor) {
            successor.never_votes = never_votes;
        }
    }

    /// Cancels the replacement of a member that was added again, because it still has its folder.
    pub(crate) fn keep(&mut self, id: MemberId) {
        if let Some(member) = self.get_mut(id) {
            member.may_be_replaced = false;
        }
    }

    /// Makes this member the only member, regardless of its previous state in the table.
    fn recover(&mut self, id: MemberId, Endpoint { host, folder }: Endpoint) {
        let address = self.get(id).filter(|it| it.host == host).and_then(|it| it.address.clone());
        self.all.clear();
        let member = Member::new(id, host, address);
        self.insert(Member { folder: Some(folder), is_settled_voter: true, ..member });
    }

    /// Applies a leader's decision from the log. Returns the members whose removal it makes final.
    pub(crate) fn decide(
        &mut self,
        version: &mut Version,
        decision: &Decision,
        configuration: &Membership,
    ) -> Vec<Member> {
        match *decision {
            Decision::RaiseVersion(raised) => {
                *version = raised.max(*version);
                self.settle(configuration);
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
    /// Until a change is final, some members count the old voters and some the new ones. The two
    /// sets differ by one, and a majority of the set with the even size contains a majority of the
    /// other set. So the status shows the even-sized set: any majority of it can elect a leader.
    pub(crate) fn is_shown_as_voter(&self, member: &Member, configuration: &Membership) -> bool {
        let settled = self.iter().filter(|member| member.is_settled_voter).count();
        let is_changing = settled.abs_diff(configuration.voters().len()) == 1;
        if is_changing && settled > 0 && settled % 2 == 0 {
            return member.is_settled_voter;
        }
        member.votes_in(configuration)
    }

    pub(super) fn encode(&self, version: Version, out: &mut Vec<u8>) {
        out.put_u64(self.next);
        out.put_u32(self.all.len() as u32);
        for member in &self.all {
            out.put_u64(member.id.0);
            out.put_u64(member.host.0);
            put_text(out, member.address.as_deref());
            put_folder(out, member.folder);
            out.put_u8(u8::from(member.leaving.is_some()));
            if version >= Version::TWO {
                out.put_u64(member.leaving.unwrap_or(0));
                out.put_u8(u8::from(member.is_settled_voter));
                out.put_u8(u8::from(member.may_be_replaced));
                out.put_u8(u8::from(member.never_votes));
                out.put_bytes(&member.metadata);
            }
        }
    }

    pub(super) fn decode(version: Version, from: &mut Take<'_>) -> Option<Self> {
        let mut members = Self { all: Vec::new(), next: from.u64()? };
        for _ in 0..from.u32()? {
            let (id, host) = (MemberId(from.u64()?), HostId(from.u64()?));
            let mut member = Member::new(id, host, take_text(from)?);
            member.folder = take_folder(from)?;
            member.leaving = (from.u8()? == 1).then_some(0);
            if version >= Version::TWO {
                member.leaving = member.leaving.and(Some(from.u64()?));
                member.is_settled_voter = from.u8()? == 1;
                member.may_be_replaced = from.u8()? == 1;
                member.never_votes = from.u8()? == 1;
                member.metadata = from.bytes()?.into();
            }
            members.insert(member);
        }
        Some(members)
    }

    /// The table of a group that hosts 1 to `count` have founded.
    #[cfg(test)]
    pub(crate) fn founded(count: u64) -> Self {
        let mut members = Self::default();
        members.on_configuration(Version::ONE, &Membership::default(), &voters(1..=count));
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

    const TWO: Version = Version::TWO;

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
    fn a_member_with_another_folder_is_not_registered() {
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
    fn adding_a_member_again_corrects_its_address_only_since_version_two() {
        for (version, expected) in [(Version::ONE, "typo"), (TWO, "right")] {
            let mut members = Members::founded(1);
            members.add(version, HostId(2), address("typo"));
            let id = members.add(version, HostId(2), address("right"));
            assert_eq!(members.get(id).unwrap().address, address(expected));
        }
    }

    #[test]
    fn a_cancelled_removal_leaves_one_member_for_the_host() {
        let mut members = Members::founded(2);
        let before = members.all.clone();
        members.remove(TWO, HostId(1)).unwrap();
        members.add(TWO, HostId(1), None);
        members.cancel_removal(MemberId(1));
        assert_eq!(members.all, before);
    }

    #[test]
    fn during_a_change_a_majority_of_the_shown_voters_is_a_quorum_in_both_configurations() {
        for (old, new) in (1..6).flat_map(|size| [(size, size + 1), (size + 1, size)]) {
            let mut members = Members::founded(old.max(new));
            members.settle(&voters(1..=old));
            let shown = members.iter().filter(|m| members.is_shown_as_voter(m, &voters(1..=new)));
            let shown = shown.count() as u64;
            for size in [old, new] {
                let at_least = shown / 2 + 1 - shown.saturating_sub(size);
                assert!(at_least > size / 2, "from {old} to {new} voters, {shown} are shown");
            }
        }
    }
}
