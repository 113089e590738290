//! The recovery of a lost quorum.

use std::path::Path;
use std::sync::Arc;

use raftcore_host::recover_lost_quorum_on;
use raftcore_host::testing::parts::FIRST_DATE;
use raftcore_log::{Folder, PowerLoss};

use crate::failure::check;
use crate::plan::Feature;
use crate::roster::{Roster, place};
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

impl Simulator {
    /// All other hosts lose their folders, and this one goes on alone.
    pub(super) fn lose_quorum_and_recover(&mut self, host: usize) {
        let state = &self.hosts[host];
        let survives = |group: usize| {
            let roster = &self.rosters[group];
            let members = state.status(group).into_iter().flat_map(|status| &status.members);
            let voters: Vec<usize> = members.filter(|m| m.is_voter).map(place).collect();
            voters.len() > 1
                && voters.contains(&host)
                && roster.voters().any(|member| place(member) == host && !roster.is_lost(member))
                && roster.voters().count() > 1
                && roster.leaving == [0; HOSTS]
        };
        if !(0..GROUPS).all(survives) || !self.once(Feature::Recover) {
            return;
        }
        trace!(self, "operator: only host {} survives, and is recovered", host + 1);
        self.end_clone();
        self.operator.backups.clear();
        self.clients.forget_sessions();
        for group in 0..GROUPS {
            let commands = self.hosts[host].status(group).map_or(0, |status| status.commands);
            self.histories.of(host, group).on_recovery(commands);
        }
        for other in 0..HOSTS {
            self.crash(other, Some(PowerLoss::WholeSectors));
            if other != host {
                self.give_empty_folder(other);
                self.hosts[other].empty_databases();
            }
        }
        for roster in &mut self.rosters {
            *roster = Roster::default();
            roster.has_left = std::array::from_fn(|other| other != host);
        }
        self.note_wrong_clocks();
        self.recover(host);
    }

    fn recover(&mut self, host: usize) {
        let disk = self.world.hosts[host].disk.clone();
        disk.set_capacity(None);
        self.hosts[host].is_disk_limited = false;
        let folder = Folder::open_on(Arc::new(disk), &self.options(host).log);
        let mut random_and_time = || (self.random.next(), FIRST_DATE + self.world.now);
        let recovered = folder.map_err(Into::into).and_then(|folder| {
            recover_lost_quorum_on(&[folder], &[Path::new("survivor")], &mut random_and_time)
        });
        let is_whole = recovered.as_ref().is_ok_and(|groups| groups.len() == GROUPS);
        check!(is_whole, "recovery", "host {}: {recovered:?}", host + 1);
    }
}
