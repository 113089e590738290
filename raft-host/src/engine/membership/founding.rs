//! The rules for founding (creating) a group when its initial members first start.
//!
//! A founder with an empty data folder cannot tell whether it is new or has lost its disk, and with
//! it its votes. So it starts the group only when three conditions hold. All founders have stored
//! the same list of the founders' data folder ids. No connected host knows of an earlier group with
//! this id. No connected host is creating the group with different founders. On a network, one of
//! the founders also needs the permission that `orders` describes.

use std::collections::BTreeMap;
use std::fmt;

use crate::engine::formats::founding::{MembershipState, View};
use crate::engine::formats::records::{Founders, MemberIdentity};
use crate::engine::ids::{Endpoint, HostId};
use crate::engine::state::members::Members;

/// Why a host cannot take part in founding (creating) a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Objection {
    /// According to `reporter`, the group already exists and has `host` as a member. But `host` is
    /// not running on the data folder that the group has recorded for it.
    AnotherFolder { reporter: HostId, host: HostId },
    /// The group has already started, and `host` is not one of its initial members.
    NoFounder { reporter: HostId, host: HostId },
    /// `host` is a member of the group and runs on the data folder that the group has recorded for
    /// it. But that folder has lost the group's data.
    Forgotten { reporter: HostId, host: HostId },
    /// Two hosts were configured with different founders.
    OtherFounders { reporter: HostId, founders: Vec<u64> },
    /// The data folder of a founder changed while the other founders were starting.
    FolderChanged(HostId),
    /// This other founder has a final objection of its own.
    Refused(HostId),
}

impl fmt::Display for Objection {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            // raft-cli/src/wording.rs matches the beginnings of the messages with "add_member".
            Self::AnotherFolder { reporter, host } => write!(
                f,
                "host {host} had another folder in this group, according to host {reporter}. If \
                 its disk was lost, keep it running and add it again with add_member. If this is \
                 a new cluster, stop the old cluster's hosts, and start with an empty folder"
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
                "host {reporter} waits to be added to the group instead of creating it: give all \
                 founders the same `members`, and do not set their `first_start` to join"
            ),
            Self::OtherFounders { reporter, founders } => write!(
                f,
                "host {reporter} founds the group with hosts {founders:?}: give all founders the \
                 same `members`"
            ),
            Self::FolderChanged(host) => write!(
                f,
                "host {host} had another folder earlier, while the group was being created. If the \
                 group has never worked, delete it on all founders, and then open it again. Or \
                 empty their folders, if those hold no other group"
            ),
            Self::Refused(host) => write!(
                f,
                "host {host} does not found the group, which may exist already: its status says why"
            ),
        }
    }
}

impl Objection {
    /// Whether the objection rests on evidence of an earlier group. Another list of founders may be
    /// the wrong one, and a restart of either host can correct it. Another founder's refusal must
    /// not become this host's own, or the two would refuse for ever, even without the cause.
    pub(crate) const fn is_final(&self) -> bool {
        !matches!(self, Self::OtherFounders { .. } | Self::Refused(_))
    }

    /// Builds the objection for the case where `host` tries to create a group that already exists.
    /// `reporter` is the host that said so. `membership_state` is what `reporter` knows about
    /// `host`. `reporter` may list `host` as a member, although `host`'s own data folder does not.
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

/// What another host's last response means for this host's attempt to found (create) the group.
#[derive(Clone, PartialEq, Eq, Debug)]
enum Reply {
    /// The responding host has stored the same founders as this host, with the same data folder
    /// ids.
    Confirms,
    /// The responding host neither confirms nor objects yet. For example, one of the two hosts does
    /// not yet know the data folder ids of all founders.
    Waits,
    Objects(Objection),
}

/// The state of this host's attempt to found (create) a group with the other initial members.
#[derive(Debug)]
pub(crate) struct Founding {
    own: HostId,
    founders: Founders,
    /// The replies of the founders that have responded, and of any other hosts that object to
    /// creating the group.
    replies: BTreeMap<HostId, Reply>,
    /// Whether this host founds the group only on an operator's order. It can wait long for that,
    /// and a founder's folder may be replaced meanwhile.
    pub(crate) needs_order: bool,
}

impl Founding {
    /// Starts creating a group with `hosts` as its founders. If this host saved the founders' data
    /// folder ids before a restart, they are taken from `stored`.
    pub(crate) fn new(
        own: Endpoint,
        hosts: impl Iterator<Item = HostId>,
        stored: &Founders,
    ) -> Self {
        let mut founders = Founders(hosts.map(|host| (host, stored.folder_of(host))).collect());
        founders.set_folder(own);
        Self { own: own.host, founders, replies: BTreeMap::new(), needs_order: false }
    }

    pub(crate) const fn founders(&self) -> &Founders {
        &self.founders
    }

    /// The other founders that have not yet confirmed the list of founders and their data folders.
    pub(crate) fn unconfirmed(&self) -> impl Iterator<Item = HostId> + Clone + '_ {
        let confirms = |host: &HostId| self.replies.get(host) == Some(&Reply::Confirms);
        self.founders.hosts().filter(move |host| *host != self.own && !confirms(host))
    }

    /// The hosts that still prevent the group from starting: each initial member that has not
    /// confirmed the list of initial members, and each other host that has objected.
    pub(crate) fn undecided(&self) -> impl Iterator<Item = HostId> + Clone + '_ {
        let others = self.replies.keys().copied().filter(|host| !self.founders.contains(*host));
        self.unconfirmed().chain(others)
    }

    /// The founders to report as missing. These are the founders that have not responded or, if all
    /// have responded, the founders that have not confirmed.
    pub(crate) fn missing(&self) -> Vec<u64> {
        let has_answered = |host: &HostId| self.replies.get(host) == Some(&Reply::Waits);
        let are_all_here = self.unconfirmed().all(|host| has_answered(&host));
        let missing = self.unconfirmed().filter(|host| are_all_here || !has_answered(host));
        missing.map(|host| host.0).collect()
    }

    /// One of the objections, and a final one if there is any.
    pub(crate) fn objection(&self) -> Option<&Objection> {
        let objections = self.replies.values().filter_map(|reply| match reply {
            Reply::Objects(objection) => Some(objection),
            _ => None,
        });
        objections.min_by_key(|objection| !objection.is_final())
    }

    /// Discards the other founders' confirmations, so that they are asked again.
    pub(crate) fn forget_confirmations(&mut self) {
        self.replies.retain(|_, reply| *reply != Reply::Confirms);
    }

    /// Records the data folder id of a founder. Returns `false` if the host is not a founder, or if
    /// the recorded ids are final and list a different folder for that host.
    ///
    /// The recorded folder ids become final once this host knows the folder of every founder. Until
    /// then, a founder that reconnects with a different folder replaces its earlier record.
    /// Replacing the record is safe, because the group cannot start before this host has confirmed
    /// all folders. They never become final on a host that needs an order: the order, or the option
    /// `Found` on an empty folder, then says that the group has not started with the earlier one.
    fn meet(&mut self, founder: Endpoint) -> bool {
        if self.founders.folder_of(founder.host) == Some(founder.folder) {
            return true;
        }
        let are_final = self.founders.is_complete() && !self.needs_order;
        if are_final || !self.founders.contains(founder.host) {
            return false;
        }
        self.founders.set_folder(founder);
        self.forget_confirmations();
        self.replies.remove(&founder.host);
        true
    }

    /// Builds the response to a host that wants to create or join the group, and first asks for the
    /// group's state.
    pub(crate) fn view(&self, is_refused: bool) -> View {
        View::Founding { founders: self.founders.clone(), is_refused }
    }

    pub(crate) fn on_founder_answer(&mut self, sender: Endpoint, view: View) {
        let reporter = sender.host;
        let reply = match view {
            View::NotOpen => return,
            View::Joining => {
                Reply::Objects(Objection::other_founders(reporter, &Founders::default()))
            }
            View::Founding { founders, is_refused } => match self.compare(sender, &founders) {
                Reply::Confirms | Reply::Waits if is_refused => {
                    Reply::Objects(Objection::Refused(reporter))
                }
                reply => reply,
            },
            View::Started { membership_state: MembershipState::MayBeInvited, .. } => Reply::Waits,
            View::Started { membership_state, .. } => {
                Reply::Objects(Objection::of_started_group(membership_state, reporter, self.own))
            }
        };
        self.replies.insert(reporter, reply);
    }

    /// Before it bootstraps a group, this host asks other hosts about that group. This method
    /// handles the response of a host that is not an initial member. If that host knows that the
    /// group already exists, the result is an objection to bootstrapping. The caller must store the
    /// objection, because that host may be unreachable after this host restarts.
    pub(crate) fn on_other_answer(&mut self, reporter: HostId, view: View) -> Option<Objection> {
        if view != View::NotOpen {
            self.replies.remove(&reporter);
        }
        match view {
            View::Started { membership_state, .. } => {
                Some(Objection::of_started_group(membership_state, reporter, self.own))
            }
            View::Founding { founders, .. } if founders.contains(self.own) => {
                let objection = Objection::other_founders(reporter, &founders);
                self.replies.insert(reporter, Reply::Objects(objection));
                None
            }
            _ => None,
        }
    }

    /// Compares the sender's list of founders with this host's list.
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
        match changed {
            None => Reply::Confirms,
            Some(_) if self.needs_order => Reply::Waits,
            Some(host) => Reply::Objects(Objection::FolderChanged(host)),
        }
    }

    /// This host's member identity, once all founders have confirmed and no host objects to
    /// creating the group.
    pub(crate) fn member_identity(&self) -> Option<MemberIdentity> {
        let member_identity =
            || MemberIdentity { member: self.own.as_founder(), identity: self.founders.identity() };
        self.undecided().next().is_none().then(member_identity)
    }
}

/// Works out whether `asker` belongs to the group, so that this host can answer `asker`'s query for
/// the group's state. `members` is this host's copy of the member table. That copy may be stale or
/// still empty, so the list of `founders` is consulted too.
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

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::FolderId;

    const fn endpoint(host: u64, folder: u128) -> Endpoint {
        Endpoint { host: HostId(host), folder: FolderId(folder) }
    }

    struct Founder(Endpoint, Founding);

    fn founder(host: u64, folder: u128, hosts: &[u64]) -> Founder {
        let own = endpoint(host, folder);
        let hosts = hosts.iter().copied().map(HostId);
        Founder(own, Founding::new(own, hosts, &Founders::default()))
    }

    /// Lets every founder query every other founder, twice.
    fn talk(all: &mut [&mut Founder]) {
        let pairs = (0..all.len()).flat_map(|a| (0..all.len()).map(move |b| (a, b)));
        let pairs: Vec<_> = pairs.filter(|(a, b)| a != b).collect();
        for (asker, other) in pairs.repeat(2) {
            let to = all[other].0;
            let answer = all[other].1.view(false);
            if all[asker].1.founders().contains(to.host) {
                all[asker].1.on_founder_answer(to, answer);
            } else {
                assert_eq!(all[asker].1.on_other_answer(to.host, answer), None);
            }
        }
    }

    #[test]
    fn initial_member_may_switch_data_folder_until_all_initial_members_have_responded() {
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
    fn an_initial_member_wiped_after_all_data_folder_ids_were_exchanged_is_refused() {
        let mut one = founder(1, 1, &[1, 2]);
        let mut wiped = founder(2, 99, &[1, 2]);
        talk(&mut [&mut one, &mut founder(2, 2, &[1, 2])]);
        talk(&mut [&mut one, &mut wiped]);
        assert_eq!(wiped.1.member_identity(), None);
        assert_eq!(wiped.1.objection(), Some(&Objection::FolderChanged(HostId(2))));
    }

    #[test]
    fn initial_members_with_different_member_lists_do_not_start_the_group() {
        let mut one = founder(1, 1, &[1, 2, 3]);
        let mut two = founder(2, 2, &[1, 2]);
        talk(&mut [&mut one, &mut two]);
        let objection = two.1.objection().unwrap().to_string();
        assert!(
            two.1.member_identity().is_none() && objection.contains("[1, 2, 3]"),
            "{objection}"
        );
    }

    #[test]
    fn a_host_does_not_create_a_group_while_it_is_on_a_peers_different_member_list() {
        let mut one = founder(1, 1, &[1]);
        talk(&mut [&mut one, &mut founder(2, 2, &[1, 2])]);
        assert_eq!(one.1.member_identity(), None);
        talk(&mut [&mut one, &mut founder(2, 2, &[2, 3])]);
        assert!(one.1.member_identity().is_some());
    }

    #[test]
    fn objections_that_adding_cures_have_the_word_that_the_tool_matches() {
        let [reporter, host] = [1, 2].map(HostId);
        let objections = [
            Objection::AnotherFolder { reporter, host },
            Objection::NoFounder { reporter, host },
            Objection::Forgotten { reporter, host },
        ];
        let texts = objections.map(|it| it.to_string());
        assert_eq!(texts.each_ref().map(|it| it.contains("add_member")), [true; 3], "{texts:#?}");
    }
}
