//! The operator restores backups: for a group that has no member left after a disaster, and at the
//! end of the run for all groups, into a new cluster. The new cluster continues the history of the
//! backups, and has its own run.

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
    /// Restores backups for a cluster of these hosts, on a disk of the first.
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

    /// Restores on the first of these hosts, possibly after attempts with a corrupt file or a power
    /// failure.
    fn restore(&mut self, backups: &[&[u8]], hosts: Range<usize>) {
        let (host, random) = (hosts.start, self.random.next());
        if self.random.percent(40) {
            let (place, mut all) = (self.random.index(backups.len()), backups.to_vec());
            let damaged = self.damaged(backups[place]);
            all[place] = &damaged;
            let restored =
                self.restore_on(&self.world.hosts[host].disk, &all, hosts.clone(), random);
            check!(restored.is_err(), "restore", "a damaged backup is accepted");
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

    /// These bytes, truncated or with one bit flipped.
    fn damaged(&mut self, bytes: &[u8]) -> Vec<u8> {
        let (mut bytes, offset) = (bytes.to_vec(), self.random.index(bytes.len()));
        if self.random.percent(50) {
            bytes.truncate(offset);
        } else {
            bytes[offset] ^= 1 << self.random.index(8);
        }
        bytes
    }

    /// Restores a group that no survivor could continue, into the folder of a stopped host. The
    /// folder may have the other group, or have left this one. Returns the last command of the
    /// backup.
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

    /// Replaces this world by a new cluster from one backup of each group.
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
            // The second group gets a member that `Options::members` lacks. That member may report
            // an existing group to an empty founder, until the founder's invitation arrives.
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

    /// Checks that the listed hosts of a restored cluster become voters automatically, in a term
    /// above the old cluster's.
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
