//! Simulated disasters that require a quorum recovery: some hosts are lost, and the survivors may
//! be in any state or have corrupt files. The groups may have different members. The operator's
//! response is in the module `recovery`.

use std::sync::Arc;

use raftcore_host::repair;
use raftcore_host::testing::parts::{Harness, MILLIS};
use raftcore_log::{Disk, ErrorKind, Folder, PowerLoss, inspect_disk};

use super::limits::{WITNESS_TIMEOUTS, keeps_majority};
use crate::failure::check;
use crate::plan::Feature;
use crate::progress::hosts_in;
use crate::roster::place;
use crate::simulator::{Event, GROUPS, HOSTS, Simulator, trace};

/// The index of the group that is bootstrapped late in some simulation runs. Until then, the hosts
/// run only the other group.
const LATE_GROUP: usize = 1;

/// How far a joining host has progressed when a disaster (the loss of several hosts) happens.
#[derive(Clone, Copy, Debug)]
enum Stage {
    /// The joining host has received its member id, but may have no log entries yet.
    Admitted,
    /// The joining host has part of the log, which may not yet include the entry that adds this
    /// host.
    HasEntries,
    /// The joining host knows that it is a member. Its promotion to voter may be in progress.
    Learner,
    /// At least one host reports the joining host as a voter.
    Promoted,
}

/// The hosts whose data folders survived a simulated disaster. `hosts` is a bit set.
#[derive(Clone, Copy, Debug)]
pub(super) struct Survivors {
    pub(super) hosts: usize,
    /// The host and the group of the damaged snapshot, if there is one.
    pub(super) damaged: Option<(usize, usize)>,
}

impl Survivors {
    /// Returns, as a bit set, the surviving hosts whose files for `group` are intact.
    pub(super) fn intact_in(self, group: usize) -> usize {
        let damaged = self.damaged.filter(|it| it.1 == group).map_or(0, |(host, _)| 1 << host);
        self.hosts & !damaged
    }
}

impl Simulator {
    /// Whether no host may open this group yet. The simulator uses this to bootstrap the second
    /// group later than the first.
    pub(crate) const fn is_withheld(&self, group: usize) -> bool {
        self.operator.withholds_group && group == LATE_GROUP
    }

    /// Runs the hosts for a while with only the first group, and then bootstraps the second group.
    /// Before and during that bootstrap, takes copies of the initial members' data folders.
    pub(super) fn found_late_group(&mut self) {
        self.run_for(8 * self.plan.timeout);
        self.operator.withholds_group = false;
        let span = self.random.pick(&[20 * MILLIS, self.plan.timeout]);
        for host in 0..HOSTS {
            let (life, group) = (self.world.hosts[host].life, LATE_GROUP);
            if self.world.is_up(host) {
                self.world.add(self.random.between(1, span), Event::Reopen { host, life, group });
            }
        }
        for host in 0..self.plan.founders {
            // Do not copy the data folder of a group's only voter. A host started on that copy
            // could run without any other host, so no host could refuse it as outdated (rule 2 in
            // `limits.rs`).
            if self.world.is_up(host) && self.plan.founders > 1 {
                self.copy_folder(host);
            }
            let time = self.random.between(0, span);
            self.run_for(time);
        }
    }

    /// Takes a random action that either prepares or triggers a disaster (the loss of several
    /// hosts).
    pub(super) fn approach_disaster(&mut self) {
        if self.operator.used.contains(&Feature::Recover) {
            return;
        }
        self.later(10, Self::approach_disaster);
        let (group, host) = (self.random.index(GROUPS), self.random.index(HOSTS));
        // Take a backup before the disaster. A group that cannot be recovered from any surviving
        // host is restored from a backup.
        if let Some(group) = self.operator.group_backups.iter().position(Vec::is_empty) {
            self.begin_backup(group, self.rosters[group].leader.unwrap_or(host));
        }
        match self.random.next() % 12 {
            0 | 1 => self.add_outsider(group),
            2 => self.add_learner(group),
            3 => self.remove_for_good(group, host),
            4 | 5 => self.strike_during_joining(group),
            6 => self.strike(host),
            _ => self.strike_after_refusal(host),
        }
    }

    /// Picks a host that is not in the group, copies its data folder, and then adds the host to the
    /// group. The copy therefore predates the host's membership.
    fn add_outsider(&mut self, group: usize) {
        if let Some(new) = self.outsider(group) {
            self.back_up(new);
            self.add_member(group, new);
        }
    }

    fn strike_after_refusal(&mut self, host: usize) {
        let mut hosts = (host..HOSTS).chain(0..host);
        let Some(host) = hosts.find(|&host| self.put_back_with_witness(host)) else {
            return self.back_up(host);
        };
        self.repair();
        self.leave_alone(4 * WITNESS_TIMEOUTS * self.plan.timeout);
        self.later(0, move |this| this.strike(host));
    }

    fn strike_during_joining(&mut self, group: usize) {
        let Some(new) = self.outsider(group) else { return };
        let stages = [Stage::Admitted, Stage::HasEntries, Stage::Learner, Stage::Promoted];
        let (stage, until) = (self.random.pick(&stages), self.world.now + 4 * self.plan.timeout);
        self.add_member(group, new);
        self.watch_joiner(group, new, stage, until);
    }

    fn watch_joiner(&mut self, group: usize, host: usize, stage: Stage, until: u64) {
        let status = self.hosts[host].status(group).filter(|it| it.stopped.is_none());
        let has_arrived = status.filter(|it| it.member != 0).is_some_and(|status| match stage {
            Stage::Admitted => true,
            Stage::HasEntries => status.last > 0,
            Stage::Learner => status.members.iter().any(|it| it.member == status.member),
            Stage::Promoted => self.rosters[group].voters().any(|it| place(it) == host),
        });
        if has_arrived {
            trace!(
                self,
                "joining host {} has reached this stage in group {}: {stage:?}",
                host + 1,
                group + 1
            );
            self.strike(host);
        } else if self.world.now < until {
            self.after(MILLIS / 2, move |this| this.watch_joiner(group, host, stage, until));
        }
    }

    /// Simulates a disaster: all hosts lose power, and some lose their data folders. The data
    /// folder of the host `spared` survives if it is usable.
    fn strike(&mut self, spared: usize) {
        let has_backups = !self.operator.group_backups.iter().any(Vec::is_empty);
        if !has_backups || !self.once(Feature::Recover) {
            return;
        }
        trace!(self, "fault: disaster, all hosts lose power and some lose their data folders");
        self.end_clone();
        // Extend the simulation run, so that faults and operator actions continue while the
        // recovered groups add members again.
        self.operator.end = self.operator.end.max(self.world.now + 40 * self.plan.timeout);
        for host in 0..HOSTS {
            self.crash(host, Some(PowerLoss::WholeSectors));
            self.world.hosts[host].disk.set_capacity(None);
            self.hosts[host].is_disk_limited = false;
        }
        let victim = self.random.index(HOSTS);
        let damaged = match self.random.next() % 5 {
            0 => {
                self.flip_bit(victim);
                None
            }
            1 | 2 if self.hosts[victim].folder.copy.is_none() => {
                self.damage_snapshot(victim).map(|group| (victim, group))
            }
            _ => None,
        };
        let usable = (0..HOSTS).filter(|&host| self.is_usable(host));
        let usable = usable.fold(0, |set, host| set | 1 << host);
        let spared = (1 << spared | damaged.map_or(0, |(host, _)| 1 << host)) & usable;
        let survivors = self.choose_survivors(usable, spared, damaged);
        self.recover(survivors);
    }

    /// Flips one bit in a snapshot file of a stopped host, and returns the group of that snapshot.
    fn damage_snapshot(&mut self, host: usize) -> Option<usize> {
        let disk = &self.world.hosts[host].disk;
        let mut names =
            disk.list().expect("no simulated power failure should be in effect on this disk");
        names.retain(|name| name.ends_with(".snapshot"));
        let name = names.get(self.random.index(names.len().max(1)))?;
        let bytes = disk.open(name).and_then(|file| file.bytes()).expect("it is listed");
        disk.flip_bit(name, self.random.next().checked_rem(bytes)?, self.random.next() as u32);
        // The corrupted file may be a snapshot that the log does not refer to. The inspection then
        // finds no damage, and this function returns `None`.
        let group = inspect_disk(disk, true).err()?.group?;
        trace!(self, "fault: a bit flips in the snapshot of group {group} on host {}", host + 1);
        Some(group as usize - 1)
    }

    /// Whether the operator may use this host's data folder in a quorum recovery. An outdated copy
    /// of a folder may be used only after a peer has refused it and the folder has recorded that.
    /// Until then, the recovery could not tell the copy from a current folder (rule 2 in
    /// `limits.rs`).
    fn is_usable(&self, host: usize) -> bool {
        let state = &self.hosts[host].folder;
        let copy = Arc::new(self.world.hosts[host].disk.copy());
        match Folder::open_on(copy, &self.options(host).log) {
            Ok(folder) => {
                let (owner, refusal) = repair::owner(&folder).expect("the log should be intact");
                let is_known = state.copy.is_none() || refusal.is_some();
                // The databases of an old copy are emptied, and a stub cannot rebuild them.
                let has_stub = || (0..GROUPS).any(|it| self.stored_snapshots(host, it).is_stub());
                let lacks_state = state.has_lost_databases || state.copy.is_some() && has_stub();
                owner.is_some() && is_known && !lacks_state
            }
            Err(error) => {
                check!(error.kind == ErrorKind::Damaged, "stopped", "{error}");
                false
            }
        }
    }

    /// Chooses the hosts that survive a disaster. In most cases one group keeps its quorum and the
    /// other group loses it, if their memberships allow that.
    fn choose_survivors(
        &mut self,
        usable: usize,
        spared: usize,
        damaged: Option<(usize, usize)>,
    ) -> Survivors {
        let sets = (0..1 << HOSTS).filter(|set| set & !usable == 0 && set & spared == spared);
        let all: Vec<Survivors> = sets.map(|hosts| Survivors { hosts, damaged }).collect();
        let quorums = self.random.pick(&[0, 1, 1, 1, GROUPS]);
        let most = if quorums == 0 { self.random.pick(&[1, 2, HOSTS]) } else { HOSTS };
        let fits = |it: &Survivors| {
            let kept = (0..GROUPS).filter(|&g| keeps_majority(&self.rosters[g], it.intact_in(g)));
            kept.count() == quorums && (1..=most).contains(&hosts_in(it.hosts).count())
        };
        let fitting: Vec<Survivors> = all.iter().copied().filter(fits).collect();
        self.random.choose(&fitting).unwrap_or_else(|| self.random.pick(&all))
    }
}
