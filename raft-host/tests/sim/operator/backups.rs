//! The operator takes backups at any moment. At the end of the run it restores them into a new
//! cluster, which continues the history of the backups and goes through a run of its own.

use std::io::Read;
use std::sync::Arc;

use raftcore::Storage;
use raftcore_host::engine::{BackupSlot, OperationKind, Reader};
use raftcore_host::testing::parts::{FIRST_DATE, Harness, address_text};
use raftcore_host::{BackupInfo, StateMachine, check_backup, restore_backup_on};
use raftcore_log::{Folder, SimDisk};

use crate::clients::Call;
use crate::failure::check;
use crate::history::Start;
use crate::machine::{Machine, read_state};
use crate::plan::Feature;
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};

/// A backup that is under way. It takes the steps of `Group::backup`.
#[derive(Clone, Debug)]
pub(crate) struct BackupCall {
    pub(crate) group: usize,
    /// What was acknowledged before it began: the history's floor, and the open sessions.
    floor: u64,
    sessions: Vec<u64>,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Barrier,
    Snapshot,
    Open(BackupSlot),
}

/// A backup, and what a group that is restored from it must have.
pub(super) struct GroupBackup {
    bytes: Vec<u8>,
    info: BackupInfo,
    history: Start,
    sessions: Vec<u64>,
}

impl Simulator {
    pub(super) fn begin_backup(&mut self, group: usize, host: usize) {
        if self.world.is_up(host) {
            trace!(self, "operator: backs up group {} on {}", group + 1, self.hosts[host]);
            let floor = self.histories.of(host, group).floor();
            let sessions = self.clients.sessions_of(group);
            self.take_step(host, BackupCall { group, floor, sessions, stage: Stage::Barrier });
        }
    }

    fn take_step(&mut self, host: usize, call: BackupCall) {
        let kind = match &call.stage {
            Stage::Barrier => OperationKind::Read { reader: Reader::Index, min_index: None },
            Stage::Snapshot => OperationKind::Snapshot,
            Stage::Open(slot) => OperationKind::OpenSnapshot(slot.clone()),
        };
        self.begin(host, call.group, Call::Backup(call), kind);
    }

    /// Continues the backups whose step has succeeded in the last turn of this host.
    pub(super) fn continue_backups(&mut self, host: usize) {
        for call in std::mem::take(&mut self.clients.backup_steps) {
            let stage = match &call.stage {
                Stage::Barrier => Stage::Snapshot,
                Stage::Snapshot => Stage::Open(BackupSlot::default()),
                Stage::Open(slot) => {
                    let mut bytes = Vec::new();
                    match slot.write(&mut bytes) {
                        Ok(index) => self.keep_backup(call, bytes, index),
                        Err(error) => {
                            check!(self.hosts[host].may_stop, "backup", "{error}");
                        }
                    }
                    continue;
                }
            };
            self.take_step(host, BackupCall { stage, ..call });
        }
    }

    /// A backup is a linearizable read: it has a state of the group, and all that was acknowledged.
    fn keep_backup(&mut self, call: BackupCall, bytes: Vec<u8>, index: u64) {
        let BackupCall { group, floor, sessions, .. } = call;
        trace!(self, "operator: has a backup of group {} at command {index}", group + 1);
        let info = check_backup(&mut &bytes[..]).expect("a new backup is whole");
        check!((info.group, info.index) == (group as u64 + 1, index), "backup", "{info:?}");
        let (count, hash) = self.state_in(&bytes, &info);
        let mut history = self.histories.of(0, group);
        history.on_read(floor, count, hash);
        let backup = GroupBackup { bytes, info, history: history.up_to(count), sessions };
        self.operator.group_backups[group].push(backup);
    }

    /// The number of writes in a backup, and their hash.
    fn state_in(&self, backup: &[u8], info: &BackupInfo) -> (u64, u64) {
        let folder = self.restore_on(&SimDisk::new(1), backup, 1);
        let storage = folder.group(info.group).expect("it was restored");
        let snapshot = storage.snapshot().expect("it was restored");
        let mut reader = storage.open_snapshot(&snapshot).expect("it was restored");
        reader.seek_to(raftcore_log::SnapshotReader::bytes(&reader) - info.state_bytes);
        let history = self.histories.share(0, info.group as usize - 1);
        let mut machine = Machine::new(history, &self.plan);
        machine.supported = info.machine_version;
        let mut machine = machine.observed(0);
        machine.on_version(info.machine_version).expect("it supports that version");
        machine.restore(reader.by_ref()).expect("the state is whole");
        read_state(&machine.read(&[]))
    }

    /// Restores a backup for the first founder.
    fn restore_on(&self, disk: &SimDisk, mut backup: &[u8], random: u64) -> Folder {
        let folder = Folder::open_on(Arc::new(disk.clone()), &self.options(0).log);
        let folder = folder.expect("the disk has no fault");
        let founders = self.list_of(0..self.plan.founders).into_iter();
        let members: Vec<_> = founders.map(|(id, address)| (id, address_text(address))).collect();
        let time = FIRST_DATE + self.world.now;
        let restored = restore_backup_on(&mut backup, &folder, (1, &members), (random, time));
        check!(restored.is_ok(), "restore", "{restored:?}");
        folder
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
        for (group, GroupBackup { bytes, info, history, sessions }) in (0..).zip(backups) {
            trace!(self, "operator: restores group {} at command {}", info.group, info.index);
            new.restore_on(&new.world.hosts[0].disk, &bytes, self.random.next());
            new.histories.of(0, group).restore(history);
            new.clients.resume_sessions(group, &sessions);
        }
        *self = new;
    }

    /// Returns any backup of a group. Without faults, a missing one can be made.
    fn pick_backup(&mut self, group: usize) -> GroupBackup {
        if self.operator.group_backups[group].is_empty() {
            let host = self.random.index(HOSTS);
            self.begin_backup(group, host);
            self.run_for(self.plan.progress_bound());
        }
        let backups = &mut self.operator.group_backups[group];
        check!(!backups.is_empty(), "backup", "group {} makes none at rest", group + 1);
        backups.swap_remove(self.random.index(backups.len()))
    }

    /// The listed hosts of a restored cluster come to vote by themselves, in a term above the old.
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
