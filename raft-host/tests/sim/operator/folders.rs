//! What the simulated operator does to data folders and databases: wiping, copying, cloning and
//! swapping.

use std::collections::BTreeSet;
use std::sync::Arc;

use raftcore_host::testing::parts::SECONDS;
use raftcore_log::{Folder, PowerLoss, SimDisk};

use super::Remains;
use super::limits::WITNESS_TIMEOUTS;
use crate::failure::check;
use crate::machine::{Databases, copy_databases};
use crate::plan::Feature;
use crate::roster::place;
use crate::simulator::{CLONE, GROUPS, HOSTS, Simulator, seconds, trace};

/// What the simulated operator knows about a host's current data folder.
#[derive(Debug, Default)]
pub(crate) struct FolderState {
    /// A counter that is incremented each time the host gets a different data folder.
    pub(crate) generation: u64,
    pub(crate) was_opened: bool,
    /// For each group, the member id that the host last reported while using this data folder. Zero
    /// if the host has reported none.
    pub(crate) numbers: [u64; GROUPS],
    /// For each group: this host's applied index when its status was last checked against the
    /// statuses of the other hosts.
    pub(crate) compared: [u64; GROUPS],
    /// For each group: whether the group is allowed to stop on this host, because the simulated
    /// operator has made a mistake. The flag is cleared when the host next serves a call for the
    /// group. It stays set while the host has a changed `members` option.
    pub(crate) may_refuse: [bool; GROUPS],
    /// Whether the host's state machine databases were emptied while its data folder was kept.
    pub(crate) has_lost_databases: bool,
    /// A copy of the host's databases that was made while it used this data folder.
    pub(crate) old_databases: Option<Databases>,
    /// For each group: the member id that this host had when it last stopped after a removal, and
    /// whether it has since run as a non-member (member id 0). Once it has, it must never use the
    /// old id again.
    pub(crate) left: [(u64, bool); GROUPS],
    /// For each group: the member ids under which this host has run, but whose votes and entries
    /// are missing from its current data folder. The host must not act as one of these members
    /// again.
    pub(crate) forgotten: [BTreeSet<u64>; GROUPS],
    /// For each group: whether this data folder holds a damaged copy of the group that a quorum
    /// recovery did not delete. The host's application must delete that copy before it opens the
    /// group again.
    pub(crate) must_delete: [bool; GROUPS],
    /// Whether a peer has refused the host because its data folder is an old copy. A refusal counts
    /// only if the host's disk was working at the time.
    pub(crate) was_refused: bool,
    pub(crate) copy: Option<OldCopy>,
    pub(crate) remains: Remains,
}

/// An outdated copy of a host's data folder, on which the host has been started.
#[derive(Debug)]
pub(crate) struct OldCopy {
    /// The hosts that can detect that the copy is outdated, because they have seen a later state of
    /// the original data folder. Each host is paired with the `FolderState::generation` of its own
    /// data folder.
    pub(super) witnesses: Vec<(usize, u64)>,
    /// While this is set, the host can connect only to the hosts in `witnesses`. Other hosts could
    /// not tell that its data folder is outdated, and would accept it.
    pub(super) is_confined: bool,
    since: u64,
    /// How long the host has been connected to a healthy peer in `witnesses` without being refused,
    /// although that peer knows that the data folder is outdated. Reset to zero whenever no such
    /// peer is connected.
    unrefused_for: u64,
}

pub(super) struct Backup {
    host: usize,
    generation: u64,
    made: u64,
    /// By group: `Roster::version`, which counts membership changes, at the time when this copy of
    /// the data folder was made.
    versions: [u64; GROUPS],
    disk: SimDisk,
    databases: Option<Databases>,
    /// For each other host: how long it has been in continuous contact with the host that runs on
    /// the original data folder.
    heard_for: [u64; HOSTS],
    witnesses: Vec<(usize, u64)>,
    /// For each group: the member ids that the host has used since this backup copy was made, while
    /// the host kept running on its original data folder.
    later_numbers: [BTreeSet<u64>; GROUPS],
}

impl Simulator {
    /// Records, for every group, that the member on `host` may have lost its state.
    pub(super) fn mark_lost(&mut self, host: usize) {
        (0..GROUPS).for_each(|group| self.mark_lost_in(host, group));
        self.note_wrong_clocks();
    }

    pub(super) fn mark_lost_in(&mut self, host: usize, group: usize) {
        let (roster, folder) = (&mut self.rosters[group], &mut self.hosts[host].folder);
        let own = folder.numbers[group];
        for number in roster.numbers_of(host).into_iter().chain((own != 0).then_some(own)) {
            roster.lost.insert(number, self.world.now);
        }
        (roster.has_left[host], folder.may_refuse[group]) = (true, true);
    }

    /// Replaces the disk of a stopped host.
    pub(super) fn mount(&mut self, host: usize, disk: SimDisk, copy: Option<OldCopy>) {
        let state = &mut self.hosts[host];
        let generation = state.folder.generation + 1;
        let may_refuse = [true; GROUPS];
        state.folder = FolderState { generation, may_refuse, copy, ..FolderState::default() };
        self.world.hosts[host].disk = disk;
        state.statuses.clear();
        (state.is_disk_limited, state.may_stop, state.power_fails_at) = (false, false, None);
    }

    pub(crate) fn give_empty_folder(&mut self, host: usize) {
        trace!(self, "operator: host {} gets an empty data folder", host + 1);
        self.mark_lost(host);
        let disk = SimDisk::new(self.random.next());
        self.mount(host, disk, None);
    }

    pub(super) fn wipe(&mut self, host: usize) {
        if !self.may_lose_folder(host) {
            return;
        }
        self.crash(host, None);
        self.give_empty_folder(host);
        // In most cases, also empty the state machines' databases. In the remaining cases the host
        // restarts with databases that are ahead of its empty log.
        if !self.has_faults || self.random.percent(80) {
            self.hosts[host].empty_databases();
        }
        if self.random.percent(30) {
            self.later(10, move |this| this.put_back(host));
        }
    }

    pub(super) fn empty_database(&mut self, host: usize) {
        if self.hosts[host].databases.is_some() && self.may_lose_folder(host) {
            trace!(self, "operator: empties the databases of host {}", host + 1);
            self.crash(host, None);
            self.mark_lost(host);
            self.hosts[host].empty_databases();
            self.hosts[host].folder.has_lost_databases = true;
        }
    }

    pub(super) fn back_up(&mut self, host: usize) {
        if self.may_copy(host) && self.operator.backups.len() < 12 {
            self.copy_folder(host);
        }
    }

    pub(super) fn copy_folder(&mut self, host: usize) {
        let state = &self.hosts[host];
        trace!(self, "operator: copies the data folder of {state}");
        self.operator.backups.push(Backup {
            host,
            generation: state.folder.generation,
            made: self.world.now,
            versions: self.rosters.each_ref().map(|roster| roster.version),
            disk: self.world.hosts[host].disk.copy(),
            databases: state.databases.as_ref().map(copy_databases),
            heard_for: [0; HOSTS],
            witnesses: Vec::new(),
            later_numbers: Default::default(),
        });
    }

    /// Chooses a random old copy of the host's data folder for a rollback, within the rules in
    /// `limits.rs`. A witness is a host that can recognise a copy as outdated. The flags
    /// `with_witness` and `without` allow copies with and without a witness, respectively.
    fn choose_backup(&mut self, host: usize, with_witness: bool, without: bool) -> Option<usize> {
        let versions = self.rosters.each_ref().map(|roster| roster.version);
        let is_usable = |backup: &Backup| {
            if backup.witnesses.is_empty() {
                let is_same = backup.generation == self.hosts[host].folder.generation;
                return without && is_same && backup.versions == versions;
            }
            with_witness && (0..HOSTS).any(|other| self.is_witness(&backup.witnesses, other))
        };
        let all = self.operator.backups.iter().enumerate();
        let usable = all.filter(|(_, backup)| backup.host == host && is_usable(backup));
        let usable: Vec<usize> = usable.map(|(place, _)| place).collect();
        self.random.choose(&usable)
    }

    /// Puts a copy of a data folder on a stopped host, usually together with the databases that
    /// were copied at the same time.
    fn mount_backup(&mut self, host: usize, backup: usize) {
        let backup = &self.operator.backups[backup];
        let (disk, witnesses) = (backup.disk.copy(), backup.witnesses.clone());
        let ids: Vec<usize> = witnesses.iter().map(|(witness, _)| witness + 1).collect();
        let (state, made) = (&mut self.hosts[host], seconds(backup.made));
        trace!(
            self,
            "operator: {state} gets the data folder copy made at {made}; hosts {ids:?} have seen \
             a newer state of that folder"
        );
        if host == CLONE || self.random.percent(70) {
            state.databases = backup.databases.as_ref().map(copy_databases);
        }
        let copy =
            OldCopy { witnesses, is_confined: true, since: self.world.now, unrefused_for: 0 };
        let forgotten = backup.later_numbers.clone();
        self.mount(host, disk, Some(copy));
        self.hosts[host].folder.forgotten = forgotten;
    }

    pub(super) fn back_up_or_put_back(&mut self, host: usize) {
        if self.random.percent(30) {
            self.put_back(host);
            return;
        }
        self.back_up(host);
        if self.random.percent(40) {
            self.later(2, move |this| this.restart(host));
        }
        let timeouts = self.random.pick(&[2, 20, 60]);
        self.later(timeouts, move |this| this.put_back(host));
    }

    pub(super) fn put_back(&mut self, host: usize) {
        let (old, young) = (self.plan.has(Feature::OldCopy), self.plan.has(Feature::YoungCopy));
        let backup = self.choose_backup(host, old, young);
        self.replace_by_backup(host, backup);
    }

    /// Replaces a host's data folder with an old copy that other hosts can recognise as outdated.
    /// Returns whether there was such a copy.
    pub(super) fn put_back_with_witness(&mut self, host: usize) -> bool {
        let backup = self.choose_backup(host, true, false);
        self.replace_by_backup(host, backup)
    }

    fn replace_by_backup(&mut self, host: usize, backup: Option<usize>) -> bool {
        let Some(backup) = backup.filter(|_| self.may_lose_folder(host)) else { return false };
        self.crash(host, None);
        self.mark_lost(host);
        self.mount_backup(host, backup);
        true
    }

    pub(super) fn run_old_clone(&mut self, host: usize) {
        match self.choose_backup(host, true, false) {
            Some(backup) if self.hosts[CLONE].is_off => {
                self.hosts[CLONE].id = self.hosts[host].id;
                self.mount_backup(CLONE, backup);
                self.switch_on(CLONE);
                self.later(40, Self::end_clone);
            }
            _ => self.back_up(host),
        }
    }

    pub(super) fn run_live_clone(&mut self, host: usize) {
        let is_voter = |group: usize| self.rosters[group].voters().any(|m| place(m) == host);
        let is_possible = self.hosts[CLONE].is_off && (0..GROUPS).all(is_voter);
        if !is_possible || !self.may_copy(host) || !self.may_lose_folder(host) {
            return;
        }
        if !self.is_calm() {
            self.repair();
            return;
        }
        trace!(self, "operator: clones the running host {}", host + 1);
        self.mark_lost(host);
        self.hosts[CLONE].id = self.hosts[host].id;
        self.hosts[CLONE].databases = self.hosts[host].databases.as_ref().map(copy_databases);
        self.mount(CLONE, self.world.hosts[host].disk.copy(), None);
        self.switch_on(CLONE);
        self.hold_leader_for_clone(host);
        self.operator.racing = Some(host);
        self.quiet_until = self.world.now + self.plan.progress_bound();
        self.operator.end = self.operator.end.max(self.quiet_until + SECONDS);
        self.after(self.plan.progress_bound(), Self::end_clone);
    }

    /// Switches off the clone (a second process on a copy of a host's data folder). If the peers
    /// have accepted the clone and refused the original host, the original host's data folder is
    /// outdated, and this method wipes that folder.
    pub(super) fn end_clone(&mut self) {
        if let Some(host) = self.operator.racing.take() {
            let has_stopped = |host: usize| {
                !self.world.is_up(host)
                    || (0..GROUPS).all(|group| self.stop_reason(host, group).is_some())
            };
            let has_lost = has_stopped(host);
            let is_decided = has_lost || has_stopped(CLONE);
            check!(is_decided, "clone", "host {} and its clone both keep running", host + 1);
            if has_lost || !is_decided {
                self.crash(host, None);
                self.give_empty_folder(host);
                self.hosts[host].empty_databases();
            }
        }
        self.switch_off(CLONE);
    }

    /// Starts two hosts on each other's data folders. Each host must refuse the wrong folder, and
    /// write nothing to it. Afterwards each host has its own folder again.
    pub(super) fn swap_folders(&mut self, host: usize) {
        let other = (host + 1 + self.random.index(HOSTS - 1)) % HOSTS;
        trace!(self, "operator: swaps the folders of hosts {} and {}", host + 1, other + 1);
        for (host, owner) in [(host, other), (other, host)] {
            self.crash(owner, Some(PowerLoss::WholeSectors));
            if !self.hosts[owner].folder.was_opened {
                continue;
            }
            // The host must not write to a data folder that it refuses. But opening the log may
            // itself write to the disk. To measure that baseline, open just the log on a second
            // copy of the disk, `reference`. The host must make no more operations on `disk` than
            // were made on `reference`.
            let (disk, reference) =
                (self.world.hosts[owner].disk.copy(), self.world.hosts[owner].disk.copy());
            let options = self.options(host);
            drop(Folder::open_on(Arc::new(reference.clone()), &options.log));
            let is_refused = self.world.open(host, disk.clone(), &options).is_err();
            let (host, owner) = (host + 1, owner + 1);
            check!(is_refused, "wrong-id", "host {host} accepted the data folder of host {owner}");
            let is_untouched = disk.operations() <= reference.operations();
            check!(
                is_untouched,
                "wrong-id",
                "host {host} wrote to the data folder of host {owner}"
            );
        }
    }

    /// For each copy of a data folder, records the witnesses: hosts that have seen the original
    /// folder change since the copy was made. Checks that the witnesses refuse a host that runs on
    /// the outdated copy.
    pub(crate) fn watch_copies(&mut self) {
        let mut backups = std::mem::take(&mut self.operator.backups);
        backups.iter_mut().for_each(|backup| self.find_witnesses(backup));
        self.operator.backups = backups;
        (0..=CLONE).for_each(|host| self.watch_copy(host));
    }

    fn find_witnesses(&self, backup: &mut Backup) {
        let is_original = self.hosts[backup.host].folder.generation == backup.generation;
        for status in self.hosts[backup.host].statuses.iter().filter(|_| is_original) {
            let has_taken_part = status.applied > 0 && status.member != 0;
            let numbers = &mut backup.later_numbers[status.group as usize - 1];
            numbers.extend(has_taken_part.then_some(status.member));
        }
        for other in (0..HOSTS).filter(|&other| other != backup.host) {
            let hears = is_original && self.hears(other, backup.host);
            let heard_for = &mut backup.heard_for[other];
            *heard_for = if hears { *heard_for + self.sample_interval() } else { 0 };
            if *heard_for > WITNESS_TIMEOUTS * self.plan.timeout
                && !self.is_witness(&backup.witnesses, other)
            {
                backup.witnesses.push((other, self.hosts[other].folder.generation));
            }
        }
    }

    /// Whether `host` and `other` are both healthy and serve calls in the same group, and `host`
    /// has recently heard from `other`.
    fn hears(&self, host: usize, other: usize) -> bool {
        let is_heard = |group: usize| {
            let serves = |host: usize| {
                self.progress[group].last_success[host][0] + 3 * self.plan.timeout > self.world.now
            };
            let mut members = self.hosts[host].status(group).into_iter().flat_map(|s| &s.members);
            let contact = members.find(|m| place(m) == other).and_then(|m| m.last_contact);
            serves(host)
                && serves(other)
                && contact.is_some_and(|age| age.as_micros() < self.plan.timeout.into())
        };
        self.is_healthy(host)
            && self.is_healthy(other)
            && self.are_connected(host, other)
            && (0..GROUPS).any(is_heard)
    }

    fn watch_copy(&mut self, host: usize) {
        let state = &self.hosts[host];
        let Some(copy) = state.folder.copy.as_ref().filter(|copy| copy.is_confined) else { return };
        let is_refused = self.engine_stop(host).is_some();
        let is_free = if copy.witnesses.is_empty() {
            self.have_others_moved_on(host, copy.since)
        } else {
            is_refused && self.is_healthy(host)
        };
        let meets = |other: usize| {
            self.is_witness(&copy.witnesses, other)
                && self.is_healthy(other)
                && (0..GROUPS).all(|group| self.stop_reason(other, group).is_none())
                && host != CLONE
                && self.are_connected(host, other)
        };
        let runs = (0..GROUPS).any(|group| self.stop_reason(host, group).is_none());
        let waits = runs && self.is_healthy(host) && (0..HOSTS).any(meets);
        let unrefused_for = if waits { copy.unrefused_for + self.sample_interval() } else { 0 };
        let is_in_time = unrefused_for <= self.plan.progress_bound();
        check!(
            is_in_time,
            "old-copy",
            "{state} still runs on an old copy of its data folder, although it is connected to a \
             host that knows the copy is outdated"
        );
        if is_free {
            trace!(
                self,
                "{state}, on an old copy of its data folder, may connect to all hosts from here \
                 on"
            );
        }
        if let Some(copy) = &mut self.hosts[host].folder.copy {
            (copy.is_confined, copy.unrefused_for) = (!is_free, unrefused_for);
        }
    }
}
