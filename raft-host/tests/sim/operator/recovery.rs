//! The recovery after a disaster, and the checks of what must survive in each group.
//!
//! A group whose majority has survived loses no acknowledged write. Any other keeps what an intact
//! survivor has applied. If no survivor can continue it, the operator restores a backup.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore_host::testing::parts::FIRST_DATE;
use raftcore_host::{
    Error, Recovered, RecoveryAction, Status, inspect_survivor_on, recover_lost_quorum_on,
    recover_survivor_on, repair,
};
use raftcore_log::{Disk, Folder, PowerLoss, inspect_disk};

use super::disasters::Survivors;
use super::limits::keeps_majority;
use crate::failure::{check, report};
use crate::health::Health;
use crate::progress::hosts_in;
use crate::roster::Roster;
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

/// The state of a group before the recovery.
struct Before {
    has_majority: bool,
    /// The most commands that an intact survivor has applied.
    commands: u64,
    /// Whether an intact survivor knows that it is a member.
    has_member: bool,
}

/// A group id, the host on which the group continues, and the last entry that is kept.
#[derive(Debug)]
struct Continued {
    group: u64,
    host: usize,
    last: u64,
}

/// Unwraps the result of a recovery, which must succeed for every state of the survivors.
fn done<T: Default>(result: Result<T, Error>) -> T {
    result.inspect_err(|error| report("recovery", error.to_string())).unwrap_or_default()
}

fn path_of(host: usize) -> PathBuf {
    format!("host-{}", host + 1).into()
}

impl Simulator {
    /// The other hosts get empty folders, and the survivors are recovered. All hosts are down.
    pub(super) fn recover(&mut self, survivors: Survivors) {
        let ids: Vec<usize> = hosts_in(survivors.hosts).map(|host| host + 1).collect();
        trace!(self, "operator: recovers the hosts {ids:?}");
        let before: [Before; GROUPS] = std::array::from_fn(|group| self.before(group, survivors));
        self.operator.backups.clear();
        for host in hosts_in(!survivors.hosts) {
            self.give_empty_folder(host);
            self.hosts[host].empty_databases();
        }
        for host in hosts_in(survivors.hosts) {
            let damaged = survivors.damaged.filter(|it| it.0 == host).map(|(_, group)| group);
            self.back_up_last_snapshots(host, damaged);
        }
        let recovered = if self.random.percent(50) {
            self.recover_together(survivors.hosts)
        } else {
            self.recover_apart(survivors.hosts)
        };
        trace!(self, "operator: {recovered:?}");
        // Cut the power, to check that a completed recovery is durable.
        hosts_in(survivors.hosts).for_each(|host| self.crash(host, Some(PowerLoss::WholeSectors)));
        for (group, before) in before.iter().enumerate() {
            let recovered = recovered.iter().find(|it| it.group == group as u64 + 1);
            self.take_stock(group, before, survivors, recovered);
        }
        hosts_in(survivors.hosts).for_each(|host| self.accept_old_copy(host));
        hosts_in(survivors.hosts).for_each(|host| self.delete_set_aside(host));
        self.note_wrong_clocks();
    }

    fn before(&self, group: usize, survivors: Survivors) -> Before {
        let intact = survivors.intact_in(group);
        let statuses = || hosts_in(intact).filter_map(|host| self.hosts[host].status(group));
        let running = || statuses().filter(|status| status.stopped.is_none());
        let is_voter = |it: &Status| {
            let mut voters = self.rosters[group].voters();
            it.applied > 0 && voters.any(|voter| voter.member == it.member)
        };
        Before {
            has_majority: keeps_majority(&self.rosters[group], intact),
            commands: running().map(|status| status.commands).max().unwrap_or(0),
            has_member: running().any(is_voter),
        }
    }

    pub(super) fn open_folder(&self, host: usize) -> Folder {
        let disk = Arc::new(self.world.hosts[host].disk.clone());
        Folder::open_on(disk, &self.options(host).log).expect("its log is whole")
    }

    /// Recovers all folders in one call.
    fn recover_together(&mut self, hosts: usize) -> Vec<Continued> {
        let folders: Vec<Folder> = hosts_in(hosts).map(|host| self.open_folder(host)).collect();
        let paths: Vec<PathBuf> = hosts_in(hosts).map(path_of).collect();
        let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
        let mut random_and_time = || (self.random.next(), FIRST_DATE + self.world.now);
        let recovered = done(recover_lost_quorum_on(&folders, &paths, &mut random_and_time));
        let continued = |Recovered { group, folder, last, .. }| {
            let host = hosts_in(hosts).find(|&host| path_of(host) == folder);
            Continued { group, host: host.expect("it is one of the paths"), last }
        };
        recovered.into_iter().map(continued).collect()
    }

    /// Recovers each folder by itself, with the reports of all.
    fn recover_apart(&mut self, hosts: usize) -> Vec<Continued> {
        let inspect = |host| done(inspect_survivor_on(&self.open_folder(host)));
        let reports: Vec<String> = hosts_in(hosts).map(inspect).collect();
        let reports: Vec<&str> = reports.iter().map(String::as_str).collect();
        let mut continued = Vec::new();
        for host in hosts_in(hosts) {
            let folder = self.open_folder(host);
            let mut random_and_time = || (self.random.next(), FIRST_DATE + self.world.now);
            let plan = done(recover_survivor_on(&folder, &reports, Some(&mut random_and_time)));
            let steps = plan.steps.iter().filter(|step| step.action == RecoveryAction::Continue);
            continued.extend(steps.map(|it| Continued { group: it.group, host, last: it.last }));
        }
        continued
    }

    /// Whether a stopped host's folder has a member of the group.
    fn stores_member(&self, host: usize, group: usize) -> bool {
        repair::member(&self.open_folder(host), group as u64 + 1).is_ok_and(|it| it.is_some())
    }

    /// The last entry that a stopped host has of a group.
    fn last_entry(&self, host: usize, group: usize) -> u64 {
        let report = inspect_disk(&self.world.hosts[host].disk, false).expect("its log is whole");
        report.groups.iter().find(|it| it.id == group as u64 + 1).map_or(0, |it| it.last.index.0)
    }

    /// Checks the outcome for a group, and updates the roster and the history.
    fn take_stock(
        &mut self,
        group: usize,
        before: &Before,
        survivors: Survivors,
        recovered: Option<&Continued>,
    ) {
        let members = hosts_in(survivors.hosts).filter(|&host| self.stores_member(host, group));
        let mut members = members.fold(0, |set, host| set | 1 << host);
        let damaged = survivors.hosts & !survivors.intact_in(group);
        if members == damaged && recovered.is_none() {
            // The recovery never deletes the last copy of a group, however damaged it is.
            hosts_in(damaged).for_each(|host| self.hosts[host].folder.must_delete[group] = true);
            members = 0;
        }
        hosts_in(survivors.hosts & !members).for_each(|host| self.note_leaving(host, group));
        let last = hosts_in(members).map(|host| self.last_entry(host, group)).max();
        if !before.has_majority {
            self.allow_loss(group, before.commands);
        }
        match (recovered, last) {
            (Some(recovered), _) => {
                let is_alone = members == 1 << recovered.host;
                check!(is_alone, "recovery", "{recovered:?}, but the members are {members:#b}");
                self.begin_anew(group, members, recovered.last);
            }
            (None, Some(_)) if before.has_majority => {}
            (None, Some(last)) => {
                // The survivors are a quorum of the members that they know of.
                self.rosters[group].go_back(last, !members, self.world.now);
                self.forget_statuses(group);
            }
            (None, None) => {
                let is_excused = !before.has_majority && !before.has_member;
                check!(is_excused, "recovery", "group {} is left out", group + 1);
                let hosts: Vec<usize> = hosts_in(!damaged).collect();
                let host = self.random.pick(&hosts);
                let commands = self.restore_lost_group(group, host);
                self.allow_loss(group, commands);
                self.begin_anew(group, 1 << host, 0);
            }
        }
    }

    /// The commands after this one may be lost, and with them sessions.
    fn allow_loss(&mut self, group: usize, commands: u64) {
        self.histories.of(0, group).on_recovery(commands);
        self.clients.forget_sessions(group);
    }

    /// The member of a stopped host has lost its member identity and its data.
    fn note_leaving(&mut self, host: usize, group: usize) {
        self.mark_lost_in(host, group);
        let state = &mut self.hosts[host];
        let number = std::mem::take(&mut state.folder.numbers[group]);
        state.folder.forgotten[group].insert(number);
        state.statuses.retain(|status| status.group != group as u64 + 1);
        if let Some(databases) = &mut state.databases {
            databases[group] = Arc::default();
        }
    }

    /// Records that the group has a new identity, and one member whose log ended at `last`.
    fn begin_anew(&mut self, group: usize, only: usize, last: u64) {
        self.rosters[group] = Roster::default();
        self.rosters[group].go_back(last, 0, self.world.now);
        self.rosters[group].has_left = std::array::from_fn(|host| 1 << host != only);
        self.forget_statuses(group);
    }

    /// Indexes and member numbers may be used again.
    fn forget_statuses(&mut self, group: usize) {
        self.health[group] = Health::default();
        for state in &mut self.hosts[..HOSTS] {
            state.statuses.retain(|status| status.group != group as u64 + 1);
            let folder = &mut state.folder;
            (folder.compared[group], folder.left[group]) = Default::default();
            folder.forgotten[group].clear();
        }
    }

    /// Deletes the set-aside copy, which the disk space checks do not account for.
    fn delete_set_aside(&self, host: usize) {
        let disk = &self.world.hosts[host].disk;
        for name in disk.list().expect("it has power").iter().filter(|name| name.contains('/')) {
            disk.remove(name).and_then(|()| disk.sync()).expect("it has power");
        }
    }

    /// Treats an old copy as the host's current folder, once a recovery has lifted its refusal.
    fn accept_old_copy(&mut self, host: usize) {
        let (_, refusal) = repair::owner(&self.open_folder(host)).expect("its log is whole");
        let state = &mut self.hosts[host];
        if refusal.is_none() {
            state.folder.was_refused = false;
            // Empty the host's state machine databases: they may be newer than the old copy of its
            // folder.
            if state.folder.copy.take().is_some() {
                state.empty_databases();
            }
        }
    }
}
