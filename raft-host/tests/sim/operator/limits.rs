//! The conditions under which the host's guarantees hold. The simulated operator always respects
//! these conditions, and is otherwise unrestricted.
//!
//! 1. **A majority of the voters keeps its current data folders.** This must also hold for the
//!    voters after any pending membership change. The operator may request a removal that breaks
//!    this rule once the leader has had time to notice the lost folders, because the leader must
//!    then refuse the removal. A simulated disaster also breaks this rule, but a quorum recovery
//!    follows before any host starts.
//! 2. **A host with outdated data first reaches a *witness*: a host that knew its later state.**
//!    Only then may it work with other hosts. This applies to a host on an old copy of its data
//!    folder, and to a clone.
//!    * A host on an old copy of its data folder at first connects only to witnesses. This lasts
//!      until a witness refuses the copy as outdated. A group's only voter could run without
//!      meeting any witness, so its folder is never copied.
//!    * If no host knew a later state of a copied data folder, the host on that copy stays
//!      disconnected until all other members have the entries that it lost.
//!    * A clone is a second process on a copy of a running host's data folder. It starts only while
//!      all members are connected. If the original host leads, it is paused until the clone has
//!      reached the members. A leader sends entries before it stores them. So even a restarted
//!      leader can lack entries that it has sent. Without the pause, the members could mistake the
//!      clone for such a restart.
//! 3. **Only a minority of the voters has a wrong clock.** Otherwise the only guarantee for a
//!    command's timestamp, `at.time`, is that it never decreases. The timestamp may lag until a
//!    majority with correct clocks is connected.

use crate::clients::Access;
use crate::conditions::MAX_LATENESS;
use crate::history::lock;
use crate::roster::{Roster, place};
use crate::simulator::{CLONE, GROUPS, Simulator};

/// The time, in election timeouts, that a peer needs to become a witness: a host that can recognise
/// a copy of a data folder as outdated. The peer must be in contact with the folder's host for this
/// long after the copy was made. See rule 2 in the module documentation.
pub(super) const WITNESS_TIMEOUTS: u64 = 4;

/// Counts the members with and without their data folders, as `(intact, lost)`, for the check that
/// a majority of the voters keeps its data. The counts are pessimistic, because pending membership
/// changes may or may not take effect. `intact` counts the voters that keep their folders and are
/// not being removed. `lost` counts every member without its folder, even a learner, which could
/// become a voter. The hosts in the bit set `losing` count as lost. The host `leaving` counts as
/// being removed.
fn worst_case(roster: &Roster, losing: usize, leaving: Option<usize>) -> (usize, usize) {
    let (mut intact, mut lost) = (0, 0);
    for member in roster.members() {
        let host = place(member);
        if roster.is_lost(member) || losing >> host & 1 == 1 {
            lost += 1;
        } else if member.is_voter && roster.leaving[host] == 0 && leaving != Some(host) {
            intact += 1;
        }
    }
    (intact, lost)
}

/// Whether a majority of the voters still have their data folders if every host outside the bit set
/// `hosts` loses its folder. See rule 1 in the module documentation.
pub(super) fn keeps_majority(roster: &Roster, hosts: usize) -> bool {
    let (intact, lost) = worst_case(roster, !hosts, None);
    intact > lost
}

impl Simulator {
    /// Whether the simulator may destroy the data folder of `host`. A majority of the voters must
    /// still have their data folders afterwards (rule 1 in the module documentation).
    pub(crate) fn may_lose_folder(&self, host: usize) -> bool {
        let keeps_majority = |roster: &Roster| {
            let (intact, lost) = worst_case(roster, 1 << host, None);
            let is_news = roster.members().any(|m| place(m) == host && !roster.is_lost(m));
            roster.voters().next().is_some() && (intact > lost || !is_news)
        };
        self.operator.is_active && self.rosters.iter().all(keeps_majority)
    }

    /// Whether the simulated operator may try to remove `host` (rule 1 in the module
    /// documentation). A removal is safe if a majority of the remaining voters still have their
    /// data folders. The operator also tries unsafe removals, to test that the leader refuses them.
    /// But it first gives the leader time to notice the lost folders.
    pub(super) fn may_remove(&self, group: usize, host: usize) -> bool {
        let roster = &self.rosters[group];
        let (intact, lost) = worst_case(roster, 0, Some(host));
        let notice = MAX_LATENESS + 10 * self.plan.timeout;
        let mut losses = roster.members().filter_map(|m| Some((m, roster.lost.get(&m.member)?)));
        intact > lost
            || losses.all(|(member, since)| {
                let folder = &self.hosts[place(member)].folder;
                since + notice < self.world.now
                    && folder.copy.is_none()
                    && folder.numbers[group] == 0
            })
    }

    /// Whether the data folder of `host` may be copied (rule 2 in this module's documentation). A
    /// host started on the copy must not form a quorum alone in any group. Otherwise it could
    /// commit entries before any peer notices that its data is outdated.
    pub(super) fn may_copy(&self, host: usize) -> bool {
        let state = &self.hosts[host];
        let needs_others = |group: usize| {
            let Some(status) = state.status(group) else { return false };
            let voters = status.members.iter().filter(|member| member.is_voter).count();
            let is_outside = host >= self.plan.founders && status.member == 0;
            is_outside || voters > 1 && worst_case(&self.rosters[group], 0, None).0 > 1
        };
        self.world.is_up(host) && state.folder.copy.is_none() && (0..GROUPS).all(needs_others)
    }

    /// Whether the simulator lets two processes connect. A host on an old copy of its data folder
    /// must be detected before it does harm. Only a witness, which has seen a later state of that
    /// folder, can detect it. So the simulator keeps that host away from all others at first (rule
    /// 2 in the module documentation).
    pub(crate) fn may_meet(&self, one: usize, other: usize) -> bool {
        let admits = |host: usize, other: usize| {
            let copy = self.hosts[host].folder.copy.as_ref();
            copy.is_none_or(|copy| !copy.is_confined || self.is_witness(&copy.witnesses, other))
        };
        admits(one, other) && admits(other, one)
    }

    pub(super) fn is_witness(&self, witnesses: &[(usize, u64)], host: usize) -> bool {
        witnesses.contains(&(host, self.hosts[host].folder.generation))
    }

    /// Whether all members other than `host` have applied a write that began after the time
    /// `since`. If so, they have all the committed entries that `host` lost at that time (rule 2 in
    /// the module documentation).
    pub(super) fn have_others_moved_on(&self, host: usize, since: u64) -> bool {
        let after = since + self.plan.call_timeout() + MAX_LATENESS;
        self.rosters.iter().zip(&self.progress).all(|(roster, progress)| {
            let intact = roster.members().filter(|member| !roster.is_lost(member));
            let mut others = intact.map(place).filter(|&other| other != host);
            others.all(|other| progress.last_success[other][Access::Write as usize] > after)
        })
    }

    /// Whether all members are healthy and connected. Only then may a second process start on a
    /// copy of a running host's data folder: see rule 2 in the module documentation.
    pub(super) fn is_calm(&self) -> bool {
        let members = || self.rosters.iter().flat_map(Roster::members).map(place);
        self.world.network.firewalled.is_none()
            && self.world.network.cuts.is_empty()
            && members().all(|host| self.is_healthy(host))
            && members().all(|host| lock(&self.hosts[host].persist_fault).is_none())
    }

    /// Pauses `host` for one election timeout if it leads a group. Called when a clone of `host`
    /// starts on a copy of its data folder. A running leader would keep sending entries that the
    /// clone lacks. The members could then mistake the clone for a leader that restarted before it
    /// stored those entries. The pause lets the clone reach them first (rule 2 in the module
    /// documentation).
    pub(super) fn hold_leader_for_clone(&mut self, host: usize) {
        let state = &self.hosts[host];
        let leads = |group| state.status(group).is_some_and(|it| it.leader == Some(state.id));
        if (0..GROUPS).any(leads) {
            self.pause(host, self.plan.timeout);
        }
    }

    /// Records in each group's history whether the commands' timestamps can still be trusted. They
    /// can if only a minority of the voters has a wrong clock (condition 3 in this module's
    /// documentation). Call this whenever a clock or the membership may have changed.
    pub(super) fn note_wrong_clocks(&mut self) {
        let Some(wrong) = (0..CLONE).find(|&host| self.hosts[host].clock_error != 0) else {
            return;
        };
        for (group, roster) in self.rosters.iter().enumerate() {
            self.histories.of(wrong, group).may_lag |= self.hosts[wrong].clock_error < 0;
            let (right, _) = worst_case(roster, 1 << wrong, None);
            if right < 2 && (roster.has(wrong) || roster.voters().next().is_none()) {
                self.histories.of(wrong, group).has_true_time = false;
            }
        }
    }
}
