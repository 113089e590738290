//! The rules for founding a group at its first start.
//!
//! A founder with an empty folder may be new, or may have lost its disk and with it its votes. So
//! it starts only when all founders have stored the same folder for each of them, and no connected
//! host knows an earlier group or founds this one with other hosts.

use std::collections::BTreeMap;
use std::fmt;

use crate::engine::formats::founding::{Answer, MembershipState, View};
use crate::engine::formats::records::{Founders, MemberIdentity};
use crate::engine::ids::{Endpoint, GroupId, HostId};
use crate::engine::state::members::Members;

/// The phrase by which a refusal of protocol version 1 says that the group knows the host with
/// another folder.
const ANOTHER_FOLDER: &str = "had another folder";

/// Why a host cannot found a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Objection {
    /// The group has started, and has recorded a different folder for the host.
    AnotherFolder { reporter: HostId, host: HostId },
    /// The group has started without the host.
    NoFounder { reporter: HostId, host: HostId },
    /// The group counts this folder as a member, but the folder has no record of that.
    Forgotten { reporter: HostId, host: HostId },
    /// Two hosts were configured with different founders.
    OtherFounders { reporter: HostId, founders: Vec<u64> },
    /// A founder's folder changed while the others were starting.
    FolderChanged(HostId),
    /// The refusal message from a host of protocol version 1.
    Text(String),
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AnotherFolder { reporter, host } => write!(
                f,
                "host {host} {ANOTHER_FOLDER} in this group, according to host {reporter}. If its \
                 disk was lost, keep it running and add it again with add_member. If this is a new \
                 cluster, stop the old one's hosts, and start with an empty folder"
            ),
            Self::NoFounder { reporter, host } => write!(
                f,
                "the group has started without host {host}, according to host {reporter}. To join \
                 it, keep the host running and add it with add_member"
            ),
            Self::Forgotten { reporter, host } => write!(
                f,
                "host {host} is a member of this group, according to host {reporter}, but its \
                 folder no longer has the group's data. Keep it running and add it again with \
                 add_member"
            ),
            Self::OtherFounders { reporter, founders } if founders.is_empty() => write!(
                f,
                "host {reporter} waits to be added, and does not found the group: give all \
                 founders the same `members`"
            ),
            Self::OtherFounders { reporter, founders } => write!(
                f,
                "host {reporter} founds the group with hosts {founders:?}: give all founders the \
                 same `members`"
            ),
            Self::FolderChanged(host) => write!(
                f,
                "host {host} {ANOTHER_FOLDER} earlier in the first start. If the group has never \
                 worked, stop all founders, empty their folders and start them again"
            ),
            Self::Text(text) => f.write_str(text),
        }
    }
}

impl Objection {
    /// The objection for `host` if the group has started and `host` has no claim to be a member.
    const fn of_started_group(
        membership_state: MembershipState,
        reporter: HostId,
        host: HostId,
    ) -> Self {
        match membership_state {
            MembershipState::Member(_) => Self::Forgotten { reporter, host },
            MembershipState::AnotherFolder => Self::AnotherFolder { reporter, host },
            MembershipState::NoFounder | MembershipState::MayBeInvited => {
                Self::NoFounder { reporter, host }
            }
        }
    }

    fn other_founders(reporter: HostId, theirs: &Founders) -> Self {
        Self::OtherFounders { reporter, founders: theirs.hosts().map(|host| host.0).collect() }
    }
}

/// What another host's last response means for founding the group.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Reply {
    /// The host has stored the same founders, with the same folders.
    Confirms,
    /// The responding host is a founder that cannot confirm the founders' folders yet.
    Waits,
    Objects(Objection),
}

/// A founding in progress.
#[derive(Debug)]
pub(crate) struct Founding {
    own: HostId,
    founders: Founders,
    /// The replies of the founders that have responded, and of other hosts that object.
    replies: BTreeMap<HostId, Reply>,
}

impl Founding {
    /// Starts founding with these founders. Folders stored by an earlier run are kept.
    pub(crate) fn new(
        own: Endpoint,
        hosts: impl Iterator<Item = HostId>,
        stored: &Founders,
    ) -> Self {
        let mut founders = Founders(hosts.map(|host| (host, stored.folder_of(host))).collect());
        founders.set_folder(own);
        Self { own: own.host, founders, replies: BTreeMap::new() }
    }

    pub(crate) const fn founders(&self) -> &Founders {
        &self.founders
    }

    /// The other founders that have not confirmed.
    pub(crate) fn unconfirmed(&self) -> impl Iterator<Item = HostId> + Clone + '_ {
        let confirms = |host: &HostId| self.replies.get(host) == Some(&Reply::Confirms);
        self.founders.hosts().filter(move |host| *host != self.own && !confirms(host))
    }

    /// The hosts whose confirmation is still needed, or that still object.
    pub(crate) fn undecided(&self) -> impl Iterator<Item = HostId> + Clone + '_ {
        let others = self.replies.keys().copied().filter(|host| !self.founders.contains(*host));
        self.unconfirmed().chain(others)
    }

    /// The founders to report as missing: those that have not responded or, if all have, those that
    /// have not confirmed.
    pub(crate) fn missing(&self) -> Vec<u64> {
        let has_answered = |host: &HostId| self.replies.get(host) == Some(&Reply::Waits);
        let are_all_here = self.unconfirmed().all(|host| has_answered(&host));
        let missing = self.unconfirmed().filter(|host| are_all_here || !has_answered(host));
        missing.map(|host| host.0).collect()
    }

    pub(crate) fn objection(&self) -> Option<&Objection> {
        self.replies.values().find_map(|reply| match reply {
            Reply::Objects(objection) => Some(objection),
            _ => None,
        })
    }

    /// Records the folder id of a founder. Returns `false` if a different folder is already final
    /// for that founder.
    ///
    /// A folder may still change while any founder's folder is unknown: the group cannot have
    /// started, because that needs this host's confirmation of all folders.
    pub(crate) fn meet(&mut self, founder: Endpoint) -> bool {
        if self.founders.folder_of(founder.host) == Some(founder.folder) {
            return true;
        }
        if self.founders.is_complete() || !self.founders.contains(founder.host) {
            return false;
        }
        self.founders.set_folder(founder);
        self.replies.remove(&founder.host);
        true
    }

    /// This host's response to a founding query.
    pub(crate) fn answer(&self, asker: Endpoint, group: GroupId, is_refused: bool) -> Answer {
        let membership_state = membership_state(asker, &Members::default(), &self.founders);
        let view = Some(View::Founding { founders: self.founders.clone(), is_refused });
        Answer { refusal: refusal_for_version_one(membership_state, asker.host, group), view }
    }

    pub(crate) fn on_founder_answer(&mut self, sender: Endpoint, answer: Answer) {
        let reporter = sender.host;
        let reply = match answer.view {
            Some(View::NotOpen) => return,
            Some(View::Joining) => {
                Reply::Objects(Objection::other_founders(reporter, &Founders::default()))
            }
            Some(View::Founding { founders, .. }) => self.compare(sender, &founders),
            Some(View::Started { membership_state: MembershipState::MayBeInvited, .. }) => {
                Reply::Waits
            }
            Some(View::Started { membership_state, .. }) => {
                Reply::Objects(Objection::of_started_group(membership_state, reporter, self.own))
            }
            None => self.on_version_one_answer(sender, answer.refusal),
        };
        self.replies.insert(reporter, reply);
    }

    /// Handles the response of a non-founder. Returns its objection if it knows an existing group.
    /// The objection must be stored, because that host may be unreachable at the next start.
    pub(crate) fn on_other_answer(
        &mut self,
        reporter: HostId,
        answer: Answer,
    ) -> Option<Objection> {
        if answer.view != Some(View::NotOpen) {
            self.replies.remove(&reporter);
        }
        match answer.view {
            Some(View::Started { membership_state, .. }) => {
                Some(Objection::of_started_group(membership_state, reporter, self.own))
            }
            Some(View::Founding { founders, .. }) if founders.contains(self.own) => {
                let objection = Objection::other_founders(reporter, &founders);
                self.replies.insert(reporter, Reply::Objects(objection));
                None
            }
            Some(_) => None,
            None => answer.refusal.filter(|it| it.contains(ANOTHER_FOLDER)).map(Objection::Text),
        }
    }

    /// Compares another founder's list of founders with this host's.
    fn compare(&mut self, sender: Endpoint, theirs: &Founders) -> Reply {
        if !theirs.hosts().eq(self.founders.hosts()) {
            return Reply::Objects(Objection::other_founders(sender.host, theirs));
        }
        if !self.meet(sender) {
            return Reply::Objects(Objection::FolderChanged(sender.host));
        }
        if !theirs.is_complete() || !self.founders.is_complete() {
            return Reply::Waits;
        }
        let mut hosts = theirs.hosts();
        let changed = hosts.find(|host| theirs.folder_of(*host) != self.founders.folder_of(*host));
        changed.map_or(Reply::Confirms, |host| Reply::Objects(Objection::FolderChanged(host)))
    }

    /// Handles a response of protocol version 1, which confirms only this host's folder.
    fn on_version_one_answer(&mut self, sender: Endpoint, refusal: Option<String>) -> Reply {
        match refusal {
            Some(text) => Reply::Objects(Objection::Text(text)),
            None if self.meet(sender) => Reply::Confirms,
            None => Reply::Objects(Objection::FolderChanged(sender.host)),
        }
    }

    /// This host's member identity, once all founders have confirmed and no host objects.
    pub(crate) fn member_identity(&self) -> Option<MemberIdentity> {
        let member_identity =
            || MemberIdentity { member: self.own.as_founder(), identity: self.founders.identity() };
        self.undecided().next().is_none().then(member_identity)
    }
}

/// The membership state of a host that asks about the group. `members` may be stale or empty.
pub(crate) fn membership_state(
    asker: Endpoint,
    members: &Members,
    founders: &Founders,
) -> MembershipState {
    let of_host = || members.iter().filter(|member| member.host == asker.host);
    if let Some(member) = of_host().rfind(|member| member.folder == Some(asker.folder)) {
        return MembershipState::Member(member.id);
    }
    let as_founder = asker.host.as_founder();
    match founders.folder_of(asker.host) {
        Some(folder) if folder != asker.folder => MembershipState::AnotherFolder,
        Some(_) if !members.was_removed(as_founder) => MembershipState::Member(as_founder),
        _ if of_host().any(|member| member.folder.is_some()) => MembershipState::AnotherFolder,
        _ if members.staying(asker.host).is_some() => MembershipState::MayBeInvited,
        _ if members.iter().next().is_none() && founders.0.is_empty() => {
            MembershipState::MayBeInvited
        }
        _ => MembershipState::NoFounder,
    }
}

/// The response for a founder of protocol version 1: `None` confirms it as a founder.
pub(crate) fn refusal_for_version_one(
    membership_state: MembershipState,
    host: HostId,
    group: GroupId,
) -> Option<String> {
    match membership_state {
        MembershipState::Member(member) if member == host.as_founder() => None,
        MembershipState::AnotherFolder => Some(format!(
            "host {host} {ANOTHER_FOLDER} in group {group}. If its disk was lost, remove it from \
             the group and add it again"
        )),
        _ => Some(format!("host {host} is not a founder of group {group}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::FolderId;

    const fn endpoint(host: u64, folder: u128) -> Endpoint {
        Endpoint { host: HostId(host), folder: FolderId(folder) }
    }

    struct Founder(Endpoint, Founding);

    fn founder(host: u64, folder: u128, hosts: &[u64]) -> Founder {
        let (own, hosts) = (endpoint(host, folder), hosts.iter().copied().map(HostId));
        Founder(own, Founding::new(own, hosts, &Founders::default()))
    }

    /// Every founder queries every other founder, twice.
    fn talk(all: &mut [&mut Founder]) {
        let pairs = (0..all.len()).flat_map(|a| (0..all.len()).map(move |b| (a, b)));
        let pairs: Vec<_> = pairs.filter(|(a, b)| a != b).collect();
        for (asker, other) in pairs.repeat(2) {
            let (from, to) = (all[asker].0, all[other].0);
            let answer = all[other].1.answer(from, GroupId(1), false);
            if all[asker].1.founders().contains(to.host) {
                all[asker].1.on_founder_answer(to, answer);
            } else {
                assert_eq!(all[asker].1.on_other_answer(to.host, answer), None);
            }
        }
    }

    #[test]
    fn a_founder_may_change_its_folder_before_all_folders_are_known() {
        let [mut one, mut two, mut three] =
            [1, 2, 3].map(|host| founder(host, host.into(), &[1, 2, 3]));
        talk(&mut [&mut one, &mut founder(2, 99, &[1, 2, 3])]);
        assert_eq!((one.1.member_identity(), one.1.missing()), (None, vec![3]));
        talk(&mut [&mut one, &mut two, &mut three]);
        let identities =
            [one, two, three].map(|founder| founder.1.member_identity().unwrap().identity);
        assert_eq!(identities, [identities[0]; 3]);
    }

    #[test]
    fn a_founder_that_changes_its_folder_after_all_folders_are_known_is_refused() {
        let (mut one, mut wiped) = (founder(1, 1, &[1, 2]), founder(2, 99, &[1, 2]));
        talk(&mut [&mut one, &mut founder(2, 2, &[1, 2])]);
        talk(&mut [&mut one, &mut wiped]);
        assert_eq!(wiped.1.member_identity(), None);
        assert_eq!(wiped.1.objection(), Some(&Objection::FolderChanged(HostId(2))));
    }

    #[test]
    fn founders_with_different_lists_do_not_start() {
        let (mut one, mut two) = (founder(1, 1, &[1, 2, 3]), founder(2, 2, &[1, 2]));
        talk(&mut [&mut one, &mut two]);
        let objection = two.1.objection().unwrap().to_string();
        assert!(
            two.1.member_identity().is_none() && objection.contains("[1, 2, 3]"),
            "{objection}"
        );
    }

    #[test]
    fn a_founder_waits_while_an_unlisted_host_lists_it_as_a_founder() {
        let mut one = founder(1, 1, &[1]);
        talk(&mut [&mut one, &mut founder(2, 2, &[1, 2])]);
        assert_eq!(one.1.member_identity(), None);
        talk(&mut [&mut one, &mut founder(2, 2, &[2, 3])]);
        assert!(one.1.member_identity().is_some());
    }
}
