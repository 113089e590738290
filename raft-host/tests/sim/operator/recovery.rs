//! The quorum recovery after a simulated disaster (the loss of several hosts), and the checks of
//! which data must survive in each group.
//!
//! If a majority of a group has survived, the group must lose no acknowledged write. A group that
//! has lost its majority must keep the commands that an undamaged survivor has applied. If a group
//! cannot be recovered from any survivor, the simulated operator restores a backup.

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
use crate::exemptions::allowed;
use crate::failure::{check, report};
use crate::health::Health;
use crate::progress::hosts_in;
use crate::roster::Roster;
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

/// The state of a group before the recovery.
struct Before {
    has_majority: bool,
    /// The highest number of commands that any undamaged surviving host has applied.
    commands: u64,
    /// Whether at least one undamaged surviving host is a voter of the group and has applied an
    /// entry.
    has_member: bool,
}

/// The result of a quorum recovery for one group: the group's id, the host whose log is kept, and
/// the index of the last entry in that log.
#[derive(Debug)]
struct Continued {
    group: u64,
    host: usize,
    last: u64,
}

/// Unwraps the result of a quorum recovery. The recovery must succeed, whatever the state of the
/// surviving hosts.
fn done<T: Default>(result: Result<T, Error>) -> T {
    result.inspect_err(|error| report("recovery", error.to_string())).unwrap_or_default()
}

fn path_of(host: usize) -> PathBuf {
    format!("host-{}", host + 1).into()
}

impl Simulator {
    /// Runs a quorum recovery on the surviving hosts, and gives all other hosts empty data folders.
    /// All hosts are down when this is called.
    pub(super) fn recover(&mut self, survivors: Survivors) {
        let ids: Vec<usize> = hosts_in(survivors.hosts).map(|host| host + 1).collect();
        trace!(self, "operator: recovers the hosts {ids:?}");
        let before: [Before; GROUPS] = std::array::from_fn(|group| self.before(group, survivors));
        self.operator.backups.clear();
        self.hosts.iter_mut().for_each(|host| host.folder.old_databases = None);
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
        Folder::open_on(disk, &self.options(host).log).expect("the host's log should be intact")
    }

    /// Recovers the data folders of all `hosts` (a bit set) in one call.
    fn recover_together(&mut self, hosts: usize) -> Vec<Continued> {
        let folders: Vec<Folder> = hosts_in(hosts).map(|host| self.open_folder(host)).collect();
        let paths: Vec<PathBuf> = hosts_in(hosts).map(path_of).collect();
        let paths: Vec<&Path> = paths.iter().map(PathBuf::as_path).collect();
        let mut random_and_time = || (self.random.next(), FIRST_DATE + self.world.now);
        let recovered = done(recover_lost_quorum_on(&folders, &paths, &mut random_and_time));
        let continued = |Recovered { group, folder, last, .. }| {
            let host = hosts_in(hosts).find(|&host| path_of(host) == folder);
            Continued {
                group,
                host: host.expect("the recovered data folder should be one of the given paths"),
                last,
            }
        };
        recovered.into_iter().map(continued).collect()
    }

    /// Runs the quorum recovery separately on each surviving host's data folder. Each recovery call
    /// gets the reports that describe the data folders of all surviving hosts. Sometimes the groups
    /// are recovered one by one, unless an old copy would drop the later ones.
    fn recover_apart(&mut self, hosts: usize) -> Vec<Continued> {
        let inspect = |host| done(inspect_survivor_on(&self.open_folder(host)));
        let reports: Vec<String> = hosts_in(hosts).map(inspect).collect();
        let reports: Vec<&str> = reports.iter().map(String::as_str).collect();
        let mut continued = Vec::new();
        let is_reported = |id: &u64| reports.concat().contains(&format!("\ngroup {id} "));
        let groups: Vec<u64> = (1..=GROUPS as u64).filter(is_reported).collect();
        let is_one_by_one = groups.len() == GROUPS
            && !reports.concat().contains("old-copy yes")
            && self.random.percent(50);
        let choices = if is_one_by_one { groups.chunks(1).collect() } else { vec![&[][..]] };
        for (chosen, host) in choices.iter().flat_map(|it| hosts_in(hosts).map(move |h| (it, h))) {
            let folder = self.open_folder(host);
            let mut random_and_time = || (self.random.next(), FIRST_DATE + self.world.now);
            let plan =
                done(recover_survivor_on(&folder, &reports, chosen, Some(&mut random_and_time)));
            let steps = plan.steps.iter().filter(|step| step.action == RecoveryAction::Continue);
            continued.extend(steps.map(|it| Continued { group: it.group, host, last: it.last }));
        }
        continued
    }

    /// Whether a stopped host is a member of the group, according to its own data folder.
    fn stores_member(&self, host: usize, group: usize) -> bool {
        repair::member(&self.open_folder(host), group as u64 + 1).is_ok_and(|it| it.is_some())
    }

    /// The index of the last entry in a stopped host's log for `group`.
    fn last_entry(&self, host: usize, group: usize) -> u64 {
        let report = inspect_disk(&self.world.hosts[host].disk, false)
            .expect("the host's log should be intact");
        report.groups.iter().find(|it| it.id == group as u64 + 1).map_or(0, |it| it.last.index.0)
    }

    /// Checks the outcome of the quorum recovery for a group, and updates the simulator's record of
    /// the group's members and history.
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
            // The group's data is damaged on every surviving member. A quorum recovery never
            // deletes the last copy of a group, so the application must delete the group.
            hosts_in(damaged).for_each(|host| self.hosts[host].folder.must_delete[group] = true);
            members = 0;
        }
        hosts_in(survivors.hosts & !members).for_each(|host| self.note_leaving(host, group));
        let last = hosts_in(members).map(|host| self.last_entry(host, group)).max();
        if allowed::may_lose_commands(before.has_majority) {
            self.allow_loss(group, before.commands);
        }
        match (recovered, last) {
            (Some(recovered), _) => {
                let is_alone = members == 1 << recovered.host;
                check!(
                    is_alone,
                    "recovery",
                    "recovery returned {recovered:?}, so only that host should be a member, but \
                     the members are {members:#b}"
                );
                self.begin_anew(group, members, recovered.last);
            }
            (None, Some(_)) if before.has_majority => {}
            (None, Some(last)) => {
                // The recovery left the group unchanged, because the survivors' logs show them as a
                // quorum. But those logs end at index `last`. The lost hosts may have committed
                // later membership changes that no survivor received. So roll the simulator's
                // expected membership back to `last`.
                self.rosters[group].go_back(last, !members, self.world.now);
                self.forget_statuses(group);
            }
            (None, None) => {
                let is_excused =
                    allowed::may_stay_unrecovered(before.has_majority, before.has_member);
                check!(
                    is_excused,
                    "recovery",
                    "group {} was not recovered, although a survivor could have continued it",
                    group + 1
                );
                let hosts: Vec<usize> = hosts_in(!damaged).collect();
                let host = self.random.pick(&hosts);
                let commands = self.restore_lost_group(group, host);
                self.allow_loss(group, commands);
                self.begin_anew(group, 1 << host, 0);
            }
        }
    }

    /// Makes the simulator's checks accept data loss in `group`. Only its first `commands` commands
    /// must survive. Later commands and all sessions may be lost.
    fn allow_loss(&mut self, group: usize, commands: u64) {
        self.histories.of(0, group).on_recovery(commands);
        self.clients.forget_sessions(group);
    }

    /// Records that a stopped host has lost its membership and its data in `group`.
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

    /// Resets the simulator's records after a recovery or restore has restarted the group with one
    /// member. `only` is `1 << host` for that member's host. `last` is the last index of that
    /// member's log.
    fn begin_anew(&mut self, group: usize, only: usize, last: u64) {
        self.rosters[group] = Roster::default();
        self.rosters[group].go_back(last, 0, self.world.now);
        self.rosters[group].has_left = std::array::from_fn(|host| 1 << host != only);
        self.forget_statuses(group);
    }

    /// Discards what the simulator has recorded about a group's statuses, because after a recovery
    /// the group may reuse log indexes and member ids.
    fn forget_statuses(&mut self, group: usize) {
        self.health[group] = Health::default();
        for state in &mut self.hosts[..HOSTS] {
            state.statuses.retain(|status| status.group != group as u64 + 1);
            let folder = &mut state.folder;
            (folder.compared[group], folder.left[group]) = Default::default();
            folder.forgotten[group].clear();
        }
    }

    /// Deletes the safety copy of the data folder that the recovery made, because the disk space
    /// checks do not account for it.
    fn delete_set_aside(&self, host: usize) {
        let disk = &self.world.hosts[host].disk;
        for name in disk
            .list()
            .expect("the disk should have power")
            .iter()
            .filter(|name| allowed::is_set_aside(name))
        {
            disk.remove(name).and_then(|()| disk.sync()).expect("the disk should have power");
        }
    }

    /// Makes the simulator treat the host's data folder as current, if the recovery has accepted
    /// it. An outdated copy is used in a recovery only if it holds a record that a peer refused it
    /// (see `is_usable`). A folder without that record was therefore never outdated, or the
    /// recovery has accepted it.
    fn accept_old_copy(&mut self, host: usize) {
        let (_, refusal) =
            repair::owner(&self.open_folder(host)).expect("the host's log should be intact");
        let state = &mut self.hosts[host];
        if refusal.is_none() {
            state.folder.was_refused = false;
            // If the data folder is an old copy, the databases of the host's state machines may be
            // newer than the folder. So empty them.
            if state.folder.copy.take().is_some() {
                state.empty_databases();
            }
        }
    }
}
