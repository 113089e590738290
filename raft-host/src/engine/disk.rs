//! The host's data folder: which host owns it, which run of that host uses it (the incarnation),
//! and when it is synced.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::{ConfState, Snapshot};
use raftcore_log::{Error, ErrorKind, Folder, GroupStorage};

use super::failure::Failure;
use super::formats::records::{GroupRecords, HOST_GROUP, HostRecords, Incarnation};
use super::formats::recovery::Unfinished;
use super::ids::{FolderId, GroupId, GroupIdentity, HostId};
use super::space::Space;
use crate::options::Options;

#[derive(Debug)]
pub(crate) struct Disk {
    pub(crate) folder: Folder,
    /// The host's own records, which belong to no group.
    records: GroupStorage,
    /// Identifies this run of the host, and holds the folder's epoch (a count of syncs). The epoch
    /// is durable after a successful [`sync`](Self::sync).
    incarnation: Incarnation,
    is_owner_recorded: bool,
    /// Whether peers or callers are waiting for a write to become durable.
    needs_sync: bool,
    /// Whether the unsynced writes include a promise to another host, such as a vote or an entry.
    has_promise: bool,
    /// Whether the host refuses commands for lack of disk space. The flag is cleared only some time
    /// after space is free again.
    pub(crate) is_space_short: bool,
    pub(crate) space: Space,
    pub(crate) sync_times: SyncTimes,
}

/// How long the last two syncs took, and when the last one ended.
#[derive(Debug, Default)]
pub(crate) struct SyncTimes {
    before_last: Duration,
    pub(crate) last: Duration,
    ended: Duration,
}

impl SyncTimes {
    pub(crate) const fn note(&mut self, began: Duration, ended: Duration) {
        *self = Self { before_last: self.last, last: ended.saturating_sub(began), ended };
    }

    /// The current sync latency. A single slow sync is ignored, and so is one older than `max_age`.
    pub(crate) fn current(&self, now: Duration, max_age: Duration) -> Duration {
        if now > self.ended + max_age { Duration::ZERO } else { self.last.min(self.before_last) }
    }
}

/// The state that earlier runs have stored in the folder.
pub(crate) struct Stored {
    pub(crate) others: BTreeMap<HostId, Vec<Incarnation>>,
    /// The groups that this host is a member of.
    pub(crate) identities: BTreeMap<GroupId, GroupIdentity>,
}

impl Disk {
    /// Checks that this host may run on the folder, and records this new run in it. A rejected
    /// folder is not modified.
    pub(crate) fn open(
        folder: Folder,
        options: &Options,
        nonce: u64,
    ) -> Result<(Self, Stored), Failure> {
        let host = HostId(options.id);
        let (records, _) = open_group(&folder, HOST_GROUP)?;
        let HostRecords { owner, own, refusal, others } = HostRecords::read(&records)?;
        let id = FolderId(folder.identity());
        let (mut identities, mut founder) = (BTreeMap::new(), None);
        for group in folder.groups().into_iter().map(GroupId).filter(|group| *group != HOST_GROUP) {
            let stored = GroupRecords::read(&folder.group(group.0)?)?;
            if let Some(member_identity) = stored.member_identity {
                identities.insert(group, member_identity.identity);
                founder = founder.or(stored.founders.owner_of(id));
            }
        }
        // A folder in format version 1 records its host id only if that host founded a group.
        if let Some(owner) = owner.or(founder).filter(|owner| *owner != host) {
            return Err(Failure::WrongHost { owner, opener: host });
        }
        if Unfinished::read(&records)?.is_some() {
            return Err(Failure::RecoveryInterrupted);
        }
        if let Some(reason) = refusal {
            return Err(Failure::OldCopy(reason));
        }
        let (start, epoch) = own.map_or((0, 0), |last| (last.start, last.epoch));
        let mut disk = Self {
            folder,
            records,
            incarnation: Incarnation { folder: id, start: start + 1, nonce, epoch },
            is_owner_recorded: owner.is_some(),
            needs_sync: false,
            has_promise: false,
            is_space_short: false,
            space: Space::new(options),
            sync_times: SyncTimes::default(),
        };
        if founder.is_some() || identities.is_empty() {
            disk.record_owner(host)?;
        }
        HostRecords::write_own(&disk.records, disk.incarnation)?;
        disk.sync()?;
        Ok((disk, Stored { others, identities }))
    }

    pub(crate) const fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    pub(crate) const fn id(&self) -> FolderId {
        self.incarnation.folder
    }

    /// Records the host that owns this folder, unless it is already recorded.
    pub(crate) fn record_owner(&mut self, host: HostId) -> Result<(), Error> {
        if !std::mem::replace(&mut self.is_owner_recorded, true) {
            HostRecords::write_owner(&self.records, host)?;
            self.request_sync();
        }
        Ok(())
    }

    /// Records the latest known run and epoch (sync count) for each of another host's folders.
    pub(crate) fn record_other(
        &mut self,
        host: HostId,
        known: &[Incarnation],
    ) -> Result<(), Error> {
        self.request_sync();
        HostRecords::write_other(&self.records, host, known)
    }

    /// Records that another host has refused this folder as an outdated copy, so that no later
    /// start uses the folder.
    pub(crate) fn record_refusal(&mut self, reason: &str) -> Result<(), Error> {
        HostRecords::write_refusal(&self.records, reason)?;
        self.folder.sync()
    }

    /// Requests a sync in this turn.
    pub(crate) const fn request_sync(&mut self) {
        self.needs_sync = true;
    }

    /// Requests a sync for a write that another host will rely on. A copy of the folder that lacks
    /// this write is detected as an old copy.
    pub(crate) const fn request_sync_for_promise(&mut self) {
        (self.needs_sync, self.has_promise) = (true, true);
    }

    pub(crate) const fn needs_sync(&self) -> bool {
        self.needs_sync
    }

    /// Makes all writes durable. A promise to another host, such as a vote, is stored in the same
    /// sync as the raised epoch counter that exposes older copies of the folder.
    pub(crate) fn sync(&mut self) -> Result<(), Error> {
        if std::mem::take(&mut self.has_promise) {
            self.incarnation.epoch += 1;
            HostRecords::write_own(&self.records, self.incarnation)?;
        }
        let synced = self.folder.sync();
        self.space.on_sync(&self.folder);
        synced?;
        self.needs_sync = false;
        Ok(())
    }

    /// Sets how many old files the log keeps for reuse. Returns whether it has deleted files.
    pub(crate) fn limit_spare_files(&mut self, count: usize) -> bool {
        let has_deleted = self.folder.set_max_spare_files(count);
        // If the log cannot sync the deletion of the files, it stops. The next sync reports that
        // failure to the engine.
        self.needs_sync |= has_deleted;
        has_deleted
    }

    /// Removes the file of a snapshot that was written or received, unless the log has adopted it.
    pub(crate) fn discard_snapshot(&self, group: GroupId, snapshot: &Snapshot) {
        if let Ok(storage) = self.folder.group(group.0) {
            storage.discard_snapshot(snapshot);
        }
    }
}

/// Opens a group of the log, or creates it. Also returns whether it was created.
pub(crate) fn open_group(folder: &Folder, group: GroupId) -> Result<(GroupStorage, bool), Error> {
    match folder.group(group.0) {
        Err(error) if error.kind == ErrorKind::UnknownGroup => {
            Ok((folder.create_group(group.0, ConfState::default())?, true))
        }
        storage => Ok((storage?, false)),
    }
}
