//! The simulated operator takes backups at random times. The module `restores` restores these
//! backups.

use std::io::Read;
use std::sync::Arc;

use raftcore::Storage;
use raftcore_host::engine::{Ask, BackupSlot, Reader};
use raftcore_host::testing::parts::Harness;
use raftcore_host::{BackupInfo, StateMachine, backup_stored_snapshot, check_backup};
use raftcore_log::{Folder, SimDisk};

use crate::clients::Call;
use crate::exemptions::allowed;
use crate::failure::check;
use crate::history::Start;
use crate::machine::{Machine, read_state};
use crate::simulator::{Event, GROUPS, HOSTS, Simulator, trace};

/// A backup in progress. It follows the steps of `Group::backup`.
#[derive(Clone, Debug)]
pub(crate) struct BackupCall {
    pub(crate) group: usize,
    /// `floor` is the position in the group's history of the latest call that had completed when
    /// the backup started. The backup must include every command up to there. `sessions` lists the
    /// client sessions that were open at that time.
    floor: u64,
    sessions: Vec<u64>,
    stage: Stage,
}

#[derive(Clone, Debug)]
enum Stage {
    Barrier,
    Snapshot(BackupSlot),
    Open(BackupSlot),
}

/// A backup, and the state that a group restored from it must have.
pub(super) struct GroupBackup {
    pub(super) bytes: Vec<u8>,
    pub(super) info: BackupInfo,
    pub(super) history: Start,
    pub(super) sessions: Vec<u64>,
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
        let what = match &call.stage {
            Stage::Barrier => Ask::Read { reader: Reader::Index, min_index: None },
            Stage::Snapshot(slot) => Ask::SnapshotFor(slot.clone()),
            Stage::Open(slot) => Ask::OpenSnapshot(slot.clone()),
        };
        self.hosts[host].watches[call.group].on_backup();
        self.ask(host, call.group, Call::Backup(call), what);
    }

    /// A backup takes several calls. Starts the next call of each backup whose previous call
    /// succeeded in the latest iteration of the host's event loop.
    pub(super) fn continue_backups(&mut self, host: usize) {
        for call in std::mem::take(&mut self.clients.backup_steps) {
            let stage = match &call.stage {
                Stage::Barrier => Stage::Snapshot(BackupSlot::default()),
                Stage::Snapshot(slot) if self.hosts[host].is_on_demand => {
                    // The caller's thread may be slow, so that a stub becomes due in between.
                    let call = BackupCall { stage: Stage::Open(slot.clone()), ..call };
                    let life = self.world.hosts[host].life;
                    let time = self.random.between(0, 2 * self.plan.timeout);
                    self.world.add(time, Event::OpenBackup { host, life, call });
                    continue;
                }
                Stage::Snapshot(slot) => Stage::Open(slot.clone()),
                Stage::Open(slot) => {
                    let mut bytes = Vec::new();
                    match slot.write(&mut bytes) {
                        Ok(index) => self.keep_backup(call, bytes, index),
                        Err(error) => {
                            check!(
                                allowed::has_failing_disk(&self.hosts[host]),
                                "backup",
                                "{error}"
                            );
                        }
                    }
                    continue;
                }
            };
            self.take_step(host, BackupCall { stage, ..call });
        }
    }

    pub(crate) fn open_backup(&mut self, host: usize, life: u64, call: BackupCall) {
        if self.world.hosts[host].life == life {
            self.take_step(host, call);
        }
    }

    /// Checks a backup, and stores it for later restores. Like a linearizable read, the backup must
    /// contain all writes that were acknowledged before it started.
    fn keep_backup(&mut self, call: BackupCall, bytes: Vec<u8>, index: u64) {
        let BackupCall { group, floor, sessions, .. } = call;
        trace!(self, "operator: finished a backup of group {} at command {index}", group + 1);
        let info = check_backup(&mut &bytes[..]).expect("a newly made backup should be intact");
        check!((info.group, info.index) == (group as u64 + 1, index), "backup", "{info:?}");
        let (count, hash) = self.state_in(&bytes, &info);
        let mut history = self.histories.of(0, group);
        history.on_read(floor, count, hash);
        let backup = GroupBackup { bytes, info, history: history.up_to(count), sessions };
        self.operator.group_backups[group].push(backup);
    }

    /// Returns the number of writes in a backup, and the hash of the resulting state.
    fn state_in(&self, backup: &[u8], info: &BackupInfo) -> (u64, u64) {
        let disk = SimDisk::new(1);
        let restored = self.restore_on(&disk, &[backup], 0..1, 1);
        check!(restored.is_ok(), "restore", "{restored:?}");
        let folder = Folder::open_on(Arc::new(disk), &self.options(0).log)
            .expect("the log should be intact");
        let storage = folder.group(info.group).expect("it was restored");
        let snapshot = storage.snapshot().expect("it was restored");
        let mut reader = storage.open_snapshot(&snapshot).expect("it was restored");
        reader.seek_to(raftcore_log::SnapshotReader::bytes(&reader) - info.state_bytes);
        let history = self.histories.share(0, info.group as usize - 1);
        let mut machine = Machine::new(history, &self.plan);
        machine.supported = info.machine_version;
        let mut machine = machine.observed(0);
        machine
            .on_version(info.machine_version)
            .expect("the state machine should support the backup's version");
        machine.restore(reader.by_ref()).expect("the state in the backup should be intact");
        read_state(&machine.read(&[]))
    }

    /// Backs up each group's last snapshot from the data folder of a stopped host, whatever state
    /// the host's members are in. `damaged` is the group whose snapshot is damaged, if any; its
    /// backup must fail.
    pub(super) fn back_up_last_snapshots(&mut self, host: usize, damaged: Option<usize>) {
        let folder = self.open_folder(host);
        for group in 0..GROUPS {
            let mut bytes = Vec::new();
            if let Ok((index, _)) = backup_stored_snapshot(&folder, group as u64 + 1, &mut bytes) {
                check!(
                    damaged != Some(group),
                    "backup",
                    "a backup was made from a damaged snapshot"
                );
                let is_stub = self.stored_snapshots(host, group).is_stub();
                check!(!is_stub, "backup", "a backup was made from a stub");
                let call =
                    BackupCall { group, floor: 0, sessions: Vec::new(), stage: Stage::Barrier };
                self.keep_backup(call, bytes, index);
            }
        }
    }

    /// Returns a random backup of a group. If there is none, takes a new backup first, which
    /// requires that no fault is active.
    pub(super) fn pick_backup(&mut self, group: usize) -> GroupBackup {
        if self.operator.group_backups[group].is_empty() {
            let host = self.random.index(HOSTS);
            self.begin_backup(group, host);
            self.run_for(self.plan.progress_bound());
        }
        let backups = &mut self.operator.group_backups[group];
        check!(
            !backups.is_empty(),
            "backup",
            "the backup of group {} did not complete, although no fault is active",
            group + 1
        );
        backups.swap_remove(self.random.index(backups.len()))
    }
}
