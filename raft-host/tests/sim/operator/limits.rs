//! The limits of the host's guarantees. The simulated operator respects these limits and no others.
//!
//! 1. **A majority of the voters keeps its current folders.** That includes the voters after the
//!    changes that are under way. A removal may break this rule if the leader has had time to
//!    notice the lost folders, because the leader must then refuse it. A disaster breaks it too,
//!    and is followed by a recovery before any host starts.
//! 2. **An old copy, a clone or a wiped founder reaches a host that knew its later state**, before
//!    it acts with hosts that did not. Such a host is a *witness*.
//!    * An old copy connects only to witnesses until it is refused. A copy of a group's only voter
//!      needs no other host, so no such copy is made.
//!    * A copy without a witness connects to no host until all other members have the entries that
//!      it lost.
//!    * A clone of a running host starts while all members are connected. If the original leads, it
//!      is paused until the clone has reached them: it sends entries before it stores them, so no
//!      witness could distinguish the clone from a restart.
//!    * A wiped lone founder starts while a member dials it. Founders that are all wiped cannot
//!      know of their group, so the last of them is started as a joiner.
//! 3. **Wrong clocks are a minority of the voters.** Otherwise `at.time` only never decreases.
//!    It may stay behind until a majority with right clocks is connected.

use raftcore_host::testing::parts::{SECONDS, address_text};

use crate::clients::Access;
use crate::conditions::MAX_LATENESS;
use crate::roster::{Roster, place};
use crate::simulator::{CLONE, GROUPS, HOSTS, Simulator, trace};

/// A host becomes a witness once it has been in contact with the original for this many election
/// timeouts after the copy was made.
pub(super) const WITNESS_TIMEOUTS: u64 = 4;

/// The voters with and without their folders, if every change under way ends in the worst way.
/// `losing` has a bit for each host that is about to lose its folder.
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

/// Whether a majority of the voters keeps its folders (limit 1) if only these hosts do, one bit for
/// each.
pub(super) fn keeps_majority(roster: &Roster, hosts: usize) -> bool {
    let (intact, lost) = worst_case(roster, !hosts, None);
    intact > lost
}

impl Simulator {
    /// Whether a majority of the voters keeps its folders (limit 1) if this host loses its folder.
    pub(crate) fn may_lose_folder(&self, host: usize) -> bool {
        let keeps_majority = |roster: &Roster| {
            let (intact, lost) = worst_case(roster, 1 << host, None);
            let is_news = roster.members().any(|m| place(m) == host && !roster.is_lost(m));
            roster.voters().next().is_some() && (intact > lost || !is_news)
        };
        self.operator.is_active && self.rosters.iter().all(keeps_majority)
    }

    /// Whether a majority of the voters keeps its folders (limit 1) if this host is removed.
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

    /// Whether this folder may be copied (limit 2): the copy must need other hosts to act.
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

    /// Whether two processes may connect. An old copy may reach only hosts that will refuse it
    /// (limit 2).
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

    /// Limit 2: whether all other members have applied a write that began after this moment.
    pub(super) fn have_others_moved_on(&self, host: usize, since: u64) -> bool {
        let after = since + self.plan.call_timeout() + MAX_LATENESS;
        self.rosters.iter().zip(&self.progress).all(|(roster, progress)| {
            let intact = roster.members().filter(|member| !roster.is_lost(member));
            let mut others = intact.map(place).filter(|&other| other != host);
            others.all(|other| progress.last_success[other][Access::Write as usize] > after)
        })
    }

    /// Limit 2: whether all members are healthy and connected.
    pub(super) fn is_calm(&self) -> bool {
        let members = || self.rosters.iter().flat_map(Roster::members).map(place);
        self.world.network.firewalled.is_none()
            && self.world.network.cuts.is_empty()
            && members().all(|host| self.is_healthy(host))
    }

    /// Pauses a leader whose running host is being cloned, until the clone has reached the other
    /// members (limit 2).
    pub(super) fn hold_leader_for_clone(&mut self, host: usize) {
        let state = &self.hosts[host];
        let leads = |group| state.status(group).is_some_and(|it| it.leader == Some(state.id));
        if (0..GROUPS).any(leads) {
            self.pause(host, self.plan.timeout);
        }
    }

    /// Whether the host may start now. A wiped founder must reach a host that knows its group
    /// (limit 2).
    pub(crate) fn prepare_start(&mut self, host: usize) -> bool {
        let founders = self.plan.founders;
        let is_blank = |host: usize| {
            let folder = &self.hosts[host].folder;
            folder.generation > 0 && folder.numbers.contains(&0)
        };
        let joins = self.hosts[host]
            .list
            .as_ref()
            .is_some_and(|list| list.iter().all(|(id, _)| *id != self.hosts[host].id));
        if host >= founders || joins || !(0..founders).all(is_blank) {
            return true;
        }
        let address = address_text(self.world.hosts[host].address);
        let dials = |other: usize, group: usize| {
            let members = self.hosts[other].status(group).map(|status| &status.members[..]);
            other != host
                && self.is_healthy(other)
                && self.hosts[other].folder.copy.is_none()
                && self.stop_reason(other, group).is_none()
                && members.unwrap_or(&[]).iter().any(|m| place(m) == host && m.address == address)
        };
        let stays = |roster: &Roster| roster.has(host) && roster.leaving[host] == 0;
        let is_dialed = (0..GROUPS).all(|group| (0..HOSTS).any(|other| dials(other, group)));
        if founders == 1 && self.rosters.iter().all(stays) && is_dialed {
            self.repair();
            self.quiet_until =
                self.quiet_until.max(self.world.now + 5 * SECONDS + 6 * self.plan.timeout);
            return true;
        }
        if self.random.percent(80) {
            return false;
        }
        trace!(self, "operator: starts host {} as a joiner", host + 1);
        self.hosts[host].list = Some(self.list_of((0..HOSTS).filter(|&other| other != host)));
        true
    }

    /// Records whether wrong clocks are still a minority of the voters (limit 3). Call it whenever
    /// a clock or the members may have changed.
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
