//! After its host has crashed, a member replays its log. Until it has caught up, it records which
//! commands it is applying, so that a command that crashes the process can be identified. See
//! [`crate::engine::replay_file`].

use std::sync::Arc;

use raftcore::{Index, Storage, StorageApply};
use raftcore_log::GroupStorage;

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::repairs::Repairs;
use crate::engine::ids::GroupId;
use crate::engine::machine::notes::Notes;
use crate::engine::replay_file::{CRASHES_TO_BLAME, ReplayFile, Span, Suspect};

pub(super) struct Replaying {
    file: Arc<ReplayFile>,
    /// The last index of the log at startup.
    last: Index,
    /// The latest commit index that is known to be stored.
    stored: Index,
    /// The commit index that the most recently requested disk sync makes durable.
    requested: Index,
}

impl Replaying {
    /// Starts tracking the replay of the log after a crash. Returns `None` if the host's previous
    /// process did not crash. Also returns `None` if this group's log is empty, because then none
    /// of its entries can have caused the crash.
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
                "the process has ended {crashes} times while applying command {command}. If that \
                 command crashes the process again or never returns, stop the host, and run \
                 `raftcore log show`"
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
    /// Takes the batches of entries to apply now. During log replay after a crash, a batch is held
    /// back until a commit index that covers the batch has been sent to the other members and
    /// stored. If a command in the batch then crashes the process, every member knows at its next
    /// start that the command is committed. Each member can therefore replay and report the
    /// command, even without a quorum.
    pub(super) fn take_batches(&mut self, context: &mut Context) -> Vec<StorageApply> {
        // On a full disk, ignore `replaying` and release all batches at once. Holding them back
        // until the commit index is stored could block forever. That write needs space, and space
        // is freed only by applying entries and then taking a snapshot.
        let replaying = self.work.replaying.as_mut().filter(|_| !context.disk.is_space_short);
        let Some(replaying) = replaying else { return std::mem::take(&mut self.to_apply) };
        if !context.disk.must_block() {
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

    /// Creates the `Notes` in which a job records the commands that it is applying, so that a crash
    /// can be traced to one of those commands.
    pub(super) fn notes(&self, batches: &[StorageApply]) -> Option<Notes> {
        let file = Arc::clone(&self.work.replaying.as_ref()?.file);
        Some(Notes::new(file, self.tag.group, last_of(batches)))
    }

    /// Stops recording which commands this member is applying, once the member has caught up. The
    /// recording runs after a crash, to identify a command that crashes the process. It must last
    /// until the member has caught up, because a command that crashed another member may arrive
    /// here only after startup.
    pub(super) fn end_replay_if_caught_up(&mut self) {
        let is_over = self.machine.is_some() && self.health.keeps_up();
        let applied = self.applied_index();
        if let Some(replaying) = self.work.replaying.take_if(|it| is_over && applied >= it.last) {
            replaying.file.clear_suspect(self.tag.group.0);
        }
    }
}
