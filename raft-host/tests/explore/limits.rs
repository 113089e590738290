//! The limits of `docs/src/host-limits.md`, as far as a run of `membership` can reach them.
//!
//! Each limit is tracked from what the network allows and what the hosts' statuses show. It does
//! not depend on the frames or records with which the engine protects itself. The loss of a
//! majority's folders is no excuse by itself: the group may stop, but must not contradict itself.

use std::collections::{BTreeMap, BTreeSet};

use raftcore_host::{FirstStart, Options, Status};
use raftcore_log::SimDisk;

use crate::cluster::{Cluster, HOSTS};
use crate::host::ELECTION;

/// Two hosts have met once they could talk for this many ticks. A host dials again after at most an
/// election timeout, and "Hosts store what they have seen once per election timeout".
const MEETING: u32 = ELECTION + 2;
/// A founder on an empty folder first waits this long for members of an existing group to connect.
const FOUNDING_WAIT: u32 = ELECTION * 5 / 2;

pub(crate) const SECOND_GROUP: &str = "limit: an emptied founder with `Found` met no member";
pub(crate) const NO_WITNESS: &str = "limit: an old copy met no witness, and commands were lost";
pub(crate) const ONLY_VOTER: &str = "limit: an old copy of the only voter committed alone";

/// Whether a host with this status dials `host`.
fn dials(status: &Status, host: u64) -> bool {
    status.stopped.is_none() && status.members.iter().any(|member| member.host == host)
}

fn can_talk(cluster: &Cluster, one: u64, other: u64) -> bool {
    let is_dialed = dials(cluster.status(one), other) || dials(cluster.status(other), one);
    one != other && is_dialed && cluster.network.is_clear(one, other, cluster.now)
}

/// Counts for how many ticks in a row one host could talk to each of the others.
#[derive(Default)]
struct Meetings(BTreeMap<u64, u32>);

impl Meetings {
    /// Counts a tick. Returns the hosts that have now been met.
    fn tick(&mut self, can_talk: impl Fn(u64) -> bool) -> impl Iterator<Item = u64> {
        for other in HOSTS {
            let ticks = self.0.entry(other).or_default();
            *ticks = if can_talk(other) { *ticks + 1 } else { 0 };
        }
        self.0.iter().filter(|(_, ticks)| **ticks >= MEETING).map(|(other, _)| *other)
    }
}

/// A copy of a host's folder.
pub(crate) struct FolderCopy {
    pub(crate) folder: SimDisk,
    /// The last status that the host had published when the copy was made.
    pub(crate) status: Status,
    pub(crate) host: u64,
    pub(crate) tick: u32,
    /// The index of the first call after the copy. A host that acknowledges that call or a later
    /// one has a later state.
    first_call: usize,
    /// Whether the host still runs on the original.
    is_original_in_use: bool,
    meetings: Meetings,
    /// The hosts that have seen a later state of the folder, and have kept their own folder.
    witnesses: BTreeSet<u64>,
}

impl FolderCopy {
    pub(crate) fn new(host: u64, cluster: &Cluster) -> Self {
        Self {
            folder: cluster.folder(host),
            status: cluster.status(host).clone(),
            host,
            tick: cluster.now,
            first_call: cluster.calls.len(),
            is_original_in_use: true,
            meetings: Meetings::default(),
            witnesses: BTreeSet::new(),
        }
    }

    pub(crate) fn on_tick(&mut self, cluster: &Cluster) {
        let is_later =
            self.is_original_in_use && cluster.has_acknowledged(self.host, self.first_call);
        let met = self.meetings.tick(|other| is_later && can_talk(cluster, self.host, other));
        self.witnesses.extend(met);
    }

    pub(crate) fn on_emptied(&mut self, host: u64) {
        self.is_original_in_use &= host != self.host;
        self.witnesses.remove(&host);
    }
}

/// A host that was started on an old copy of its folder.
pub(crate) struct OldCopy {
    pub(crate) copy: FolderCopy,
    started: u32,
    /// The witnesses that the host could talk to at each tick, from its start until they had met.
    witnesses: BTreeSet<u64>,
}

impl OldCopy {
    pub(crate) fn new(copy: FolderCopy, cluster: &Cluster) -> Self {
        Self { witnesses: copy.witnesses.clone(), copy, started: cluster.now }
    }

    pub(crate) fn on_tick(&mut self, cluster: &Cluster) {
        let Self { copy, started, witnesses } = self;
        if cluster.now < *started + MEETING && !is_refused(cluster, copy.host) {
            witnesses.retain(|&witness| can_talk(cluster, copy.host, witness));
        }
    }

    pub(crate) fn on_emptied(&mut self, host: u64, cluster: &Cluster) {
        if cluster.now < self.started + MEETING && !is_refused(cluster, self.copy.host) {
            self.witnesses.retain(|&witness| witness != host && host != self.copy.host);
        }
    }

    /// "Only a host that has seen a later state of a folder detects an old copy."
    pub(crate) fn must_be_detected(&self) -> bool {
        !self.witnesses.is_empty()
    }

    /// "A copy from a time when the host was the only voter can commit alone before it is
    /// detected."
    pub(crate) fn may_commit_alone(&self) -> bool {
        let voters = self.copy.status.members.iter().filter(|member| member.is_voter);
        voters.map(|voter| voter.host).eq([self.copy.host])
    }

    /// The limit that lets two histories differ after `shared` equal commands. No limit excuses the
    /// loss of a command that the copy has.
    pub(crate) fn excuse(&self, shared: usize) -> Option<&'static str> {
        if (shared as u64) < self.copy.status.commands {
            None
        } else if self.may_commit_alone() {
            Some(ONLY_VOTER)
        } else {
            (!self.must_be_detected()).then_some(NO_WITNESS)
        }
    }
}

pub(crate) fn is_refused(cluster: &Cluster, host: u64) -> bool {
    cluster.hosts[&host].engine.stopped().is_some_and(|reason| reason.contains("older copy"))
}

/// A host that was started on an empty folder.
pub(crate) struct Emptied {
    host: u64,
    started: u32,
    founders: &'static [u64],
    /// Whether its option `first_start` is `Found`. No run gives an order.
    pub(crate) is_told_to_found: bool,
    meetings: Meetings,
    /// Whether a member that is no founder could connect during the wait.
    has_met_member: bool,
}

impl Emptied {
    pub(crate) fn new(options: &Options, founders: &'static [u64], cluster: &Cluster) -> Self {
        Self {
            host: options.id,
            started: cluster.now,
            founders,
            is_told_to_found: options.first_start == FirstStart::Found,
            meetings: Meetings::default(),
            has_met_member: false,
        }
    }

    pub(crate) fn on_tick(&mut self, cluster: &Cluster) {
        if cluster.now < self.started + FOUNDING_WAIT {
            let connects = |other| {
                !self.founders.contains(&other)
                    && dials(cluster.status(other), self.host)
                    && can_talk(cluster, self.host, other)
            };
            self.has_met_member |= self.meetings.tick(connects).next().is_some();
        }
    }

    /// With `Found`, founders that have all lost their folders found a second, empty group, unless
    /// another member connects in time. An undetected copy from before the founding is a lost
    /// folder too.
    pub(crate) fn may_found_again(&self, old: Option<&OldCopy>) -> bool {
        let blank = old.filter(|old| old.copy.status.member == 0 && !old.must_be_detected());
        let is_lost =
            |&host: &u64| host == self.host || blank.is_some_and(|it| it.copy.host == host);
        self.is_told_to_found && self.founders.iter().all(is_lost) && !self.has_met_member
    }

    /// The limit that lets two histories differ after `shared` equal commands.
    pub(crate) fn excuse(&self, shared: usize, old: Option<&OldCopy>) -> Option<&'static str> {
        (self.may_found_again(old) && shared == 0).then_some(SECOND_GROUP)
    }
}
