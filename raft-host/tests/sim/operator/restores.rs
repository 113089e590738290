//! The simulated operator restores backups in two cases. After a disaster, it restores a group that
//! has no member left. At the end of a simulation run, it restores all groups into a new cluster. A
//! second simulation run then tests that cluster, starting from the commands that the backups
//! contain.

use std::io::Read;
use std::ops::Range;
use std::sync::Arc;

use raftcore_host::testing::parts::{FIRST_DATE, Harness, address_text};
use raftcore_host::{Error, Restored, restore_backups_on};
use raftcore_log::{Folder, PowerLoss, SimDisk};

use super::backups::GroupBackup;
use crate::failure::check;
use crate::plan::Feature;
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

impl Simulator {
    /// Restores `backups` onto `disk`, as the first host in `hosts`. The new cluster's members are
    /// `hosts`.
    pub(super) fn restore_on(
        &self,
        disk: &SimDisk,
        backups: &[&[u8]],
        hosts: Range<usize>,
        random: u64,
    ) -> Result<Vec<Restored>, Error> {
        let folder = Folder::open_on(Arc::new(disk.clone()), &self.options(hosts.start).log)?;
        let members = self.list_of(hosts).into_iter();
        let members: Vec<_> = members.map(|(id, address)| (id, address_text(address))).collect();
        let mut backups = backups.to_vec();
        let mut readers: Vec<_> = backups.iter_mut().map(|it| it as &mut dyn Read).collect();
        let random_and_time = (random, FIRST_DATE + self.world.now);
        restore_backups_on(&mut readers, &folder, (members[0].0, &members), random_and_time)
    }

    /// Restores the backups on the first host in `hosts`. Sometimes first makes failing attempts,
    /// with a corrupt backup file or a power failure.
    fn restore(&mut self, backups: &[&[u8]], hosts: Range<usize>) {
        let (host, random) = (hosts.start, self.random.next());
        if self.random.percent(40) {
            let (place, mut all) = (self.random.index(backups.len()), backups.to_vec());
            let damaged = self.damaged(backups[place]);
            all[place] = &damaged;
            let restored =
                self.restore_on(&self.world.hosts[host].disk, &all, hosts.clone(), random);
            check!(restored.is_err(), "restore", "a damaged backup was restored without an error");
        }
        while self.random.percent(40) {
            trace!(self, "fault: the power fails in a restore");
            let disk = self.world.hosts[host].disk.clone();
            disk.fail_power_at(disk.operations() + self.random.between(1, 24));
            let _ = self.restore_on(&disk, backups, hosts.clone(), random);
            self.world.stop(host, Some(PowerLoss::WholeSectors));
        }
        let restored = self.restore_on(&self.world.hosts[host].disk, backups, hosts, random);
        check!(restored.is_ok(), "restore", "{restored:?}");
        self.world.stop(host, Some(PowerLoss::WholeSectors));
    }

    /// Returns a copy of `bytes` that is truncated or has one bit flipped.
    fn damaged(&mut self, bytes: &[u8]) -> Vec<u8> {
        let (mut bytes, offset) = (bytes.to_vec(), self.random.index(bytes.len()));
        if self.random.percent(50) {
            bytes.truncate(offset);
        } else {
            bytes[offset] ^= 1 << self.random.index(8);
        }
        bytes
    }

    /// Restores a group from a backup into the data folder of `host`, which must be stopped. Used
    /// when the group cannot be recovered from any surviving data folder. The target folder need
    /// not be new: it may contain the simulation's other group, and may have contained this group
    /// earlier. Returns the index of the backup's last command.
    pub(super) fn restore_lost_group(&mut self, group: usize, host: usize) -> u64 {
        let backups = &self.operator.group_backups[group];
        let backup = &backups[self.random.index(backups.len())];
        let (bytes, index) = (backup.bytes.clone(), backup.info.index);
        trace!(
            self,
            "operator: restores group {} on host {} at command {index}",
            group + 1,
            host + 1
        );
        self.restore(&[&bytes], host..host + 1);
        index
    }

    /// Replaces the simulated cluster with a new cluster, restored from one backup of each group.
    pub(super) fn restore_new_cluster(&mut self) {
        let backups: [GroupBackup; GROUPS] = std::array::from_fn(|group| self.pick_backup(group));
        let statuses = self.hosts[..HOSTS].iter().flat_map(|host| &host.statuses);
        let old_term = statuses.map(|status| status.term).max().unwrap_or(0);
        let mut new =
            Self::new(self.world.now, self.random.next(), self.plan.clone(), self.trace_level);
        (new.events, new.sizes) = (self.events, self.sizes);
        new.plan.features.retain(|feature| *feature != Feature::FounderList);
        new.operator.restored_from_term = Some(old_term);
        new.clients.follow(&self.clients);
        let program = backups.iter().map(|backup| backup.info.machine_version).max();
        new.hosts.iter_mut().for_each(|host| host.program = program.unwrap_or(1));
        let (files, founders) = (backups.each_ref().map(|it| &it.bytes[..]), self.plan.founders);
        if self.random.percent(50) {
            new.restore(&files, 0..founders);
        } else {
            // Restore the second group with an extra member that is not listed in
            // `Options::members`. Some initial members start with empty data folders. The extra
            // member may contact such a host before the leader has invited that host to join. The
            // host then learns that the group exists, but has no data for it, so it is allowed to
            // stop its replica.
            let empty_founders = &mut new.hosts[1..founders];
            empty_founders.iter_mut().for_each(|host| host.folder.may_refuse[1] = true);
            for (more, file) in files.into_iter().enumerate() {
                new.restore(&[file], 0..HOSTS.min(founders + more));
            }
        }
        for (group, GroupBackup { info, history, sessions, .. }) in (0..).zip(backups) {
            trace!(self, "operator: restores group {} at command {}", info.group, info.index);
            new.histories.of(0, group).restore(history);
            new.clients.resume_sessions(group, &sessions);
        }
        *self = new;
    }

    /// Checks that, after a restore from a backup, every host in the restore's member list becomes
    /// a voter automatically. Also checks that the restored cluster's term is above the old
    /// cluster's term.
    pub(super) fn check_restored(&mut self) {
        let Some(old_term) = self.operator.restored_from_term else { return };
        let listed = (1 << self.plan.founders) - 1;
        let all_vote =
            |this: &Self| this.rosters.iter().all(|it| it.voting_hosts() & listed == listed);
        let deadline = self.world.now + 2 * self.plan.progress_bound();
        while !all_vote(self) && self.world.now < deadline {
            self.run_for(self.plan.timeout);
        }
        check!(all_vote(self), "restore", "{:?}", self.rosters.each_ref().map(|it| it.describe()));
        for status in &self.hosts[0].statuses {
            check!(status.term > old_term, "restore", "term {} after {old_term}", status.term);
        }
    }
}
