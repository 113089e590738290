//! The host's data folder. `identity` decides who may use it, `naming` whether it may get a cluster
//! name, and `syncs` tracks what is durable.

mod identity;
mod naming;
mod syncs;

use std::time::Duration;

use raftcore::{ConfState, Snapshot};
use raftcore_log::{Error, ErrorKind, Folder, GroupStorage};

use self::syncs::{BackgroundSync, SyncTimes};
use super::formats::records::Incarnation;
use super::ids::GroupId;
use super::space::Space;

#[derive(Debug)]
pub(crate) struct Disk {
    pub(crate) folder: Folder,
    /// The host's own records, which belong to no group.
    records: GroupStorage,
    /// Identifies this run of the host. It also carries the data folder's `epoch`, which grows
    /// during the run. The epoch counts the syncs of data that another host relies on, such as a
    /// vote. It is durable after a successful [`sync`](Self::sync).
    incarnation: Incarnation,
    is_owner_recorded: bool,
    /// Whether a sync was requested that has not begun, or has failed.
    is_sync_requested: bool,
    /// Whether the engine must run that sync itself, as after `request_sync` or a failure.
    must_block: bool,
    pub(crate) background: Option<BackgroundSync>,
    /// Since when a write has waited to share a sync: see `request_late_sync`.
    late_since: Option<Duration>,
    /// Whether the unsynced writes include one that another host will rely on, such as a vote or a
    /// log entry.
    has_promise: bool,
    /// Whether the host refuses commands for lack of disk space. The flag is cleared only some time
    /// after space is free again.
    pub(crate) is_space_short: bool,
    pub(crate) space: Space,
    pub(crate) sync_times: SyncTimes,
}

impl Disk {
    /// Sets how many old files the log keeps for reuse. Returns whether it has deleted files.
    pub(crate) fn limit_spare_files(&mut self, count: usize) -> bool {
        let has_deleted = self.folder.set_max_spare_files(count);
        // Request a sync after each deletion. The log stops if it cannot make a deletion durable,
        // and the engine finds out that the log has stopped only when a sync fails.
        if has_deleted {
            self.request_sync();
        }
        has_deleted
    }

    /// Removes the file of a snapshot that was written or received, unless the log already
    /// references that file.
    pub(crate) fn discard_snapshot(&self, group: GroupId, written: Option<Snapshot>) {
        if let Some(snapshot) = written
            && let Ok(storage) = self.folder.group(group.0)
        {
            storage.discard_snapshot(&snapshot);
        }
    }
}

/// Opens a group's storage in the data folder, or creates it. Also returns whether the storage was
/// created.
pub(crate) fn open_group(folder: &Folder, group: GroupId) -> Result<(GroupStorage, bool), Error> {
    match folder.group(group.0) {
        Err(error) if error.kind == ErrorKind::UnknownGroup => {
            Ok((folder.create_group(group.0, ConfState::default())?, true))
        }
        storage => Ok((storage?, false)),
    }
}
