//! The members of a group as its hosts report them, and the operator's changes to them.

use std::collections::{BTreeMap, BTreeSet};

use raftcore_host::{MemberStatus, Status};

use crate::failure::check;
use crate::simulator::HOSTS;

/// The replicated part of a status: the number of commands, and each member's host id, member id
/// and address. It omits whether a member is a voter, because hosts learn that at different times.
type Table = (u64, Vec<(u64, u64, String)>);

#[derive(Debug, Default)]
pub(crate) struct Roster {
    /// The group's members, taken from the reported status with the highest applied index.
    members: Vec<MemberStatus>,
    applied: u64,
    pub(crate) leader: Option<usize>,
    /// The group's active state machine version.
    pub(crate) machine_version: u32,
    /// Counts the changes of `members`.
    pub(crate) version: u64,
    /// Maps an applied index to the first host that reported a status at that index, and to that
    /// status's command count and member list. Later reports at the same index must match.
    tables: BTreeMap<u64, (u64, Table)>,
    /// The ids of the members that may have lost their state, each with the time of the loss.
    pub(crate) lost: BTreeMap<u64, u64>,
    /// The ids of the members for which `remove_member` has returned.
    pub(crate) removed: BTreeSet<u64>,
    /// By host: the number of requested removals of that host that may still take effect.
    pub(crate) leaving: [u32; HOSTS],
    /// By host: whether the host has ever been removed from the group, or has lost a data folder.
    pub(crate) has_left: [bool; HOSTS],
}

/// The index of a member's host among the simulated hosts, which is the host id minus one.
pub(crate) const fn place(member: &MemberStatus) -> usize {
    member.host as usize - 1
}

/// Formats members on one line, each as `host#member` (host id and member id). A `?` marks a
/// learner.
pub(crate) fn list(members: &[MemberStatus]) -> String {
    let text =
        |m: &MemberStatus| format!("{}#{}{}", m.host, m.member, if m.is_voter { "" } else { "?" });
    members.iter().map(text).collect::<Vec<_>>().join(" ")
}

impl Roster {
    /// The members in the newest status that the simulator has seen from any host. A member is left
    /// out once its `remove_member` call has returned.
    pub(crate) fn members(&self) -> impl Iterator<Item = &MemberStatus> {
        self.members.iter().filter(|member| !self.removed.contains(&member.member))
    }

    pub(crate) fn voters(&self) -> impl Iterator<Item = &MemberStatus> {
        self.members().filter(|member| member.is_voter)
    }

    /// The voters' hosts, as a bit set.
    pub(crate) fn voting_hosts(&self) -> usize {
        self.voters().fold(0, |set, member| set | 1 << place(member))
    }

    pub(crate) fn numbers_of(&self, host: usize) -> Vec<u64> {
        self.members().filter(|member| place(member) == host).map(|member| member.member).collect()
    }

    pub(crate) fn has(&self, host: usize) -> bool {
        self.members().any(|member| place(member) == host)
    }

    pub(crate) fn is_lost(&self, member: &MemberStatus) -> bool {
        self.lost.contains_key(&member.member)
    }

    /// Whether this host may have left the group, because the operator has requested its removal or
    /// made it lose its data folder.
    pub(crate) const fn may_have_left(&self, host: usize) -> bool {
        self.has_left[host] || self.leaving[host] > 0
    }

    pub(crate) fn describe(&self) -> String {
        let lost: Vec<_> = self.lost.keys().collect();
        format!("members [{}], lost {lost:?}, removed {:?}", list(&self.members), self.removed)
    }

    /// Clears the recorded member list after a recovery or restore that kept the log only up to
    /// index `last`, and so may have undone membership changes. Beforehand, adds every known member
    /// on the hosts in the bit set `lost_hosts` to `self.lost`, which is not cleared.
    pub(crate) fn go_back(&mut self, last: u64, lost_hosts: usize, now: u64) {
        let rows = std::mem::take(&mut self.tables).into_values().flat_map(|(_, table)| table.1);
        let lost = rows.filter(|(host, ..)| lost_hosts >> (host - 1) & 1 == 1);
        self.lost.extend(lost.map(|(_, number, _)| (number, now)));
        (self.members, self.removed, self.leader) = Default::default();
        (self.applied, self.has_left) = (last + 1, [true; HOSTS]);
    }

    /// Checks that a host's status agrees with the statuses of the other hosts, and stores it if it
    /// is the newest.
    pub(crate) fn on_status(&mut self, status: &Status) {
        self.compare(status);
        let is_leader = status.leader == Some(status.host);
        if status.applied < self.applied + u64::from(!is_leader) {
            return;
        }
        (self.applied, self.machine_version) = (status.applied, status.machine_version);
        self.leader = status.leader.map(|host| host as usize - 1);
        for old in &self.members {
            let is_there = status.members.iter().any(|new| new.host == old.host);
            check!(
                is_there || self.may_have_left(place(old)),
                "membership",
                "host {} left group {} though no removal was accepted",
                old.host,
                status.group
            );
        }
        let key = |member: &MemberStatus| (member.member, member.is_voter);
        self.version += u64::from(!self.members.iter().map(key).eq(status.members.iter().map(key)));
        self.members.clone_from(&status.members);
    }

    fn compare(&mut self, status: &Status) {
        let rows = status.members.iter().map(|m| (m.host, m.member, m.address.clone()));
        let table = (status.commands, rows.collect());
        let Status { host, group, applied, .. } = *status;
        let Some((other, first)) = self.tables.get(&applied) else {
            self.tables.insert(applied, (host, table));
            return;
        };
        check!(
            *first == table,
            "tables",
            "group {group} differs between hosts at entry {applied}: host {other} has {first:?}, \
             but host {host} has {table:?}"
        );
    }
}
