//! After a crash of the host, a member records which commands it is applying until it has caught
//! up. See [`crate::replay`].

use std::sync::Arc;

use raftcore::{Index, Storage, StorageApply};
use raftcore_log::GroupStorage;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::repairs::Repairs;
use crate::engine::ids::GroupId;
use crate::engine::machine::notes::Notes;
use crate::replay::{CRASHES_TO_BLAME, ReplayFile, Span, Suspect};

pub(super) struct Replaying {
    file: Arc<ReplayFile>,
    /// The last index of the log at startup.
    last: Index,
    /// The latest commit index that is known to be stored.
    stored: Index,
    /// The commit index that the next sync stores.
    requested: Index,
}

impl Replaying {
    /// `None` unless the last run crashed, and may have been applying entries of this log.
    pub(super) fn after_start(
        storage: &GroupStorage,
        commit: Index,
        context: &mut Context,
    ) -> Result<Option<Box<Self>>, Failure> {
        let last = storage.last_index()?;
        let file = context.replay.clone().filter(|it| it.follows_crash && last > Index::ZERO);
        let Some(file) = file else { return Ok(None) };
        if let Some(Suspect { span: Span::Command { command, .. }, crashes }) =
            file.suspect(storage.id())
            && crashes >= CRASHES_TO_BLAME
            && !Repairs::read(storage)?.skipped.contains(&command)
        {
            let reason = format!(
                "the process has ended {crashes} times in command {command}. If that command ends \
                 it again or never returns, stop the host, and run `raftcore log show`"
            );
            context.warn(GroupId(storage.id()), reason);
        }
        Ok(Some(Box::new(Self { file, last, stored: commit, requested: commit })))
    }

    pub(super) const fn on_synced(&mut self) {
        self.stored = self.requested;
    }
}

fn last_of(batches: &[StorageApply]) -> Index {
    let last = batches.iter().rev().find_map(|batch| batch.entries.last());
    last.map_or(Index::ZERO, |entry| entry.index)
}

impl Running {
    /// Takes the batches of entries to apply now. The rest wait until their commit index is sent
    /// and stored. So every member reaches a command that crashes the process at each start, even
    /// without a quorum, and can report that command.
    pub(super) fn take_batches(&mut self, context: &mut Context) -> Vec<StorageApply> {
        // Do not wait on a full disk: only applying and taking a snapshot can free space.
        let replaying = self.work.replaying.as_mut().filter(|_| !context.disk.is_space_short);
        let Some(replaying) = replaying else { return std::mem::take(&mut self.to_apply) };
        if !context.disk.needs_sync() {
            replaying.on_synced();
        }
        let last = last_of(&self.to_apply);
        if last > replaying.requested {
            replaying.requested = last;
            context.disk.request_sync();
        }
        let is_stored = |batch: &&StorageApply| {
            batch.entries.last().is_none_or(|entry| entry.index <= replaying.stored)
        };
        let count = self.to_apply.iter().take_while(is_stored).count();
        self.to_apply.drain(..count).collect()
    }

    /// Creates the recorder with which a job notes the commands that it is applying, so that a
    /// crash can be traced to one of them.
    pub(super) fn notes(&self, batches: &[StorageApply]) -> Option<Notes> {
        let file = Arc::clone(&self.work.replaying.as_ref()?.file);
        Some(Notes::new(file, self.tag.group, self.node.hard_state().commit, last_of(batches)))
    }

    /// Stops recording the commands being applied, but only after catching up: a command that
    /// crashed another member may reach this member after startup.
    pub(super) fn end_replay_if_caught_up(&mut self) {
        let is_over = self.machine.is_some() && self.health.keeps_up();
        let applied = self.applied.position.index;
        if let Some(replaying) = self.work.replaying.take_if(|it| is_over && applied >= it.last) {
            replaying.file.clear_suspect(self.tag.group.0);
        }
    }
}
