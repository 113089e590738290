//! The members of a group as its hosts report them, and the operator's changes to them.

use std::collections::{BTreeMap, BTreeSet};

use raftcore_host::{MemberStatus, Status};

use crate::failure::check;
use crate::simulator::HOSTS;

/// The replicated part of a status: the count of commands, and each member's host, number and
/// address. Whether a member votes is missing, because hosts learn that at different times.
type Table = (u64, Vec<(u64, u64, String)>);

#[derive(Debug, Default)]
pub(crate) struct Roster {
    /// The members in the status with the highest applied index.
    members: Vec<MemberStatus>,
    applied: u64,
    pub(crate) leader: Option<usize>,
    /// The version of the state machine that is in force.
    pub(crate) machine_version: u32,
    /// Counts the changes of `members`.
    pub(crate) version: u64,
    /// The first table that was reported for each applied index, and by which host.
    tables: BTreeMap<u64, (u64, Table)>,
    /// The numbers of the members that may have lost their state, and since when.
    pub(crate) lost: BTreeMap<u64, u64>,
    /// The numbers of the members whose `remove_member` has returned.
    pub(crate) removed: BTreeSet<u64>,
    /// By host: the removals that may still take effect.
    pub(crate) leaving: [u32; HOSTS],
    /// By host: whether a removal of it has succeeded, or it has lost a folder.
    pub(crate) has_left: [bool; HOSTS],
}

/// The index of a member's host in the world.
pub(crate) const fn place(member: &MemberStatus) -> usize {
    member.host as usize - 1
}

/// Members in one line: `host#number`, with `?` for a learner.
pub(crate) fn list(members: &[MemberStatus]) -> String {
    let text =
        |m: &MemberStatus| format!("{}#{}{}", m.host, m.member, if m.is_voter { "" } else { "?" });
    members.iter().map(text).collect::<Vec<_>>().join(" ")
}

impl Roster {
    /// The reported members, without those whose removal has returned.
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

    /// Whether the operator has given this host a reason to leave.
    pub(crate) const fn may_have_left(&self, host: usize) -> bool {
        self.has_left[host] || self.leaving[host] > 0
    }

    pub(crate) fn describe(&self) -> String {
        let lost: Vec<_> = self.lost.keys().collect();
        format!("members [{}], lost {lost:?}, removed {:?}", list(&self.members), self.removed)
    }

    /// Rolls the roster back to logs that end at `last`, without the members on the hosts in the
    /// bit set `lost_hosts`. Known changes may be lost.
    pub(crate) fn go_back(&mut self, last: u64, lost_hosts: usize, now: u64) {
        let rows = std::mem::take(&mut self.tables).into_values().flat_map(|(_, table)| table.1);
        let lost = rows.filter(|(host, ..)| lost_hosts >> (host - 1) & 1 == 1);
        self.lost.extend(lost.map(|(_, number, _)| (number, now)));
        (self.members, self.removed, self.leader) = Default::default();
        (self.applied, self.has_left) = (last + 1, [true; HOSTS]);
    }

    /// Compares a status with those of other hosts, and keeps it if it is the newest.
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
            "group {group} at entry {applied}: host {other} has {first:?}, host {host} {table:?}"
        );
    }
}
