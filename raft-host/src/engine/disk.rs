//! The host's data folder: which host owns it, which incarnation (run of that host's process) uses
//! it, and when it is synced.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::{ConfState, Snapshot};
use raftcore_log::{Error, ErrorKind, Folder, GroupStorage};

use super::failure::Failure;
use super::formats::records::{GroupRecords, HOST_GROUP, HostRecords, Incarnation};
use super::formats::recovery::Unfinished;
use super::ids::{FolderId, GroupId, GroupIdentity, HostId};
use super::space::Space;
use super::sync_job::SyncJob;
use crate::types::options::Options;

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
    /// Whether the unsynced writes include one that another host will rely on, such as a vote or a
    /// log entry.
    has_promise: bool,
    /// Whether the host refuses commands for lack of disk space. The flag is cleared only some time
    /// after space is free again.
    pub(crate) is_space_short: bool,
    pub(crate) space: Space,
    pub(crate) sync_times: SyncTimes,
}

/// A sync that was given to another thread.
#[derive(Debug)]
pub(crate) struct BackgroundSync {
    pub(crate) job: SyncJob,
    /// From this time on, the engine waits for the sync.
    pub(crate) deadline: Duration,
}

/// How long the last two syncs took, and when the last one ended.
#[derive(Debug, Default)]
pub(crate) struct SyncTimes {
    before_last: Duration,
    pub(crate) last: Duration,
    ended: Duration,
}

impl SyncTimes {
    pub(crate) const fn note(&mut self, took: Duration, ended: Duration) {
        *self = Self { before_last: self.last, last: took, ended };
    }

    /// The shorter of the last two sync times, so that a single slow sync is ignored.
    pub(crate) fn usual(&self) -> Duration {
        self.last.min(self.before_last)
    }

    /// The usual sync time, or zero if the last sync ended more than `max_age` ago.
    pub(crate) fn current(&self, now: Duration, max_age: Duration) -> Duration {
        if now > self.ended + max_age { Duration::ZERO } else { self.usual() }
    }
}

/// The state that the host stored in its data folder before this start.
pub(crate) struct Stored {
    pub(crate) others: BTreeMap<HostId, Vec<Incarnation>>,
    /// The groups that this host is a member of.
    pub(crate) identities: BTreeMap<GroupId, GroupIdentity>,
}

impl Disk {
    /// Checks that this host may use the data folder, and records this start of the host in the
    /// folder. A rejected folder is not modified, except to note that its name was refused.
    pub(crate) fn open(
        folder: Folder,
        options: &Options,
        address: &str,
        nonce: u64,
    ) -> Result<(Self, Stored), Failure> {
        let host = HostId(options.id);
        let (records, _) = open_group(&folder, HOST_GROUP)?;
        let HostRecords { owner, own, refusal, unnamed_at, refused_name, allowed_name, others } =
            HostRecords::read(&records)?;
        let id = FolderId(folder.identity());
        let mut identities = BTreeMap::new();
        let mut founder = None;
        for group in folder.groups().into_iter().map(GroupId).filter(|group| *group != HOST_GROUP) {
            let stored = GroupRecords::read(&folder.group(group.0)?)?;
            if let Some(member_identity) = stored.member_identity {
                identities.insert(group, member_identity.identity);
                founder = founder.or(stored.founders.owner_of(id));
            }
        }
        // Refuse a data folder that belongs to another host. Format version 1 has no `owner`
        // record. But each group records the host and the folder id of its initial members.
        // `founder` is the host recorded with this folder's id, if any.
        if let Some(owner) = owner.or(founder).filter(|owner| *owner != host) {
            return Err(Failure::WrongHost { owner, opener: host });
        }
        if Unfinished::read(&records)?.is_some() {
            return Err(Failure::RecoveryInterrupted);
        }
        if let Some(reason) = refusal {
            return Err(Failure::OldCopy(reason));
        }
        // Hosts without a cluster name accept a named one. So a copy that dialed the stored
        // addresses would be taken for a later start of this host, and the original for an old
        // copy.
        let given = options.members.iter().filter(|(id, _)| **id != host.0);
        let given = given.map(|(_, address)| address.as_str()).chain([address]);
        let mut addresses: Vec<&str> = given.filter(|it| !it.is_empty()).collect();
        let has_moved = addresses.iter().all(|given| unnamed_at.iter().all(|old| old != given));
        if let Some(name) = &options.cluster {
            let looks_like_copy = has_moved && !unnamed_at.is_empty() && !others.is_empty();
            if looks_like_copy && allowed_name.as_ref() != Some(name) {
                HostRecords::write_refused_name(&records, name)?;
                folder.sync()?;
                return Err(Failure::NamedCopy);
            }
            addresses.clear();
        } else if let Some(name) = refused_name.filter(|_| has_moved) {
            // An operator who moves the host without a name after that refusal says that this is no
            // copy. It may then get that name, even if its addresses change at each start.
            HostRecords::write_allowed_name(&records, &name)?;
        }
        if unnamed_at != addresses {
            HostRecords::write_unnamed_at(&records, &addresses)?;
        }
        let (start, epoch) = own.map_or((0, 0), |last| (last.start, last.epoch));
        let mut disk = Self {
            folder,
            records,
            incarnation: Incarnation { folder: id, start: start + 1, nonce, epoch },
            is_owner_recorded: owner.is_some(),
            is_sync_requested: false,
            must_block: false,
            background: None,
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

    /// Stores the latest known start and sync counters of each data folder that the peer `host` has
    /// used. They let this host notice if the peer later runs on an old copy of a folder.
    pub(crate) fn record_other(
        &mut self,
        host: HostId,
        known: &[Incarnation],
    ) -> Result<(), Error> {
        self.request_background_sync(false);
        HostRecords::write_other(&self.records, host, known)
    }

    /// Records that another host has refused this data folder as an outdated copy, so that later
    /// starts on the folder fail.
    pub(crate) fn record_refusal(&mut self, reason: &str) -> Result<(), Error> {
        HostRecords::write_refusal(&self.records, reason)?;
        self.folder.sync()
    }

    /// Requests a disk sync in the current iteration of the engine's loop.
    pub(crate) const fn request_sync(&mut self) {
        self.is_sync_requested = true;
        self.must_block = true;
    }

    /// Requests a sync for a write that another host will rely on, such as a vote. That sync also
    /// raises the data folder's epoch counter, so other hosts can detect that an earlier copy of
    /// the folder is outdated.
    pub(crate) const fn request_sync_for_promise(&mut self) {
        self.request_sync();
        self.has_promise = true;
    }

    /// Requests a sync that another thread may run, because at most Raft's replies wait for it.
    pub(crate) const fn request_background_sync(&mut self, is_promise: bool) {
        self.is_sync_requested = true;
        self.has_promise |= is_promise;
    }

    /// Whether any requested sync has not succeeded yet. Under steady writes, this may stay true.
    pub(crate) const fn needs_sync(&self) -> bool {
        self.is_sync_requested || self.background.is_some()
    }

    /// Whether the writes before the last [`request_sync`](Self::request_sync) are not durable yet.
    pub(crate) const fn must_block(&self) -> bool {
        self.must_block
    }

    /// Whether a requested sync should begin now.
    pub(crate) const fn is_sync_due(&self) -> bool {
        self.must_block || self.is_sync_requested && self.background.is_none()
    }

    /// Increments and writes the data folder's epoch, if another host will rely on an unsynced
    /// write. Other hosts use that counter to detect outdated copies of the folder.
    fn raise_epoch(&mut self) -> Result<(), Error> {
        debug_assert!(self.background.is_none(), "the epoch belongs to the sync that is running");
        if self.has_promise {
            self.incarnation.epoch += 1;
            HostRecords::write_own(&self.records, self.incarnation)?;
            self.has_promise = false;
        }
        Ok(())
    }

    /// Seals all writes with their epoch, for another thread. After `None`, call
    /// [`sync`](Self::sync), which also reports any error.
    pub(crate) fn seal(&mut self, deadline: Duration) -> Option<SyncJob> {
        self.raise_epoch().ok()?;
        let job = SyncJob::seal(&self.folder)?;
        self.space.admitted = 0;
        self.background = Some(BackgroundSync { job: job.clone(), deadline });
        self.is_sync_requested = false;
        Some(job)
    }

    /// Makes all writes durable, with their epoch.
    pub(crate) fn sync(&mut self) -> Result<(), Error> {
        self.raise_epoch()?;
        let synced = self.folder.sync();
        self.space.on_sync(&self.folder);
        self.is_sync_requested = synced.is_err();
        self.must_block = synced.is_err();
        synced
    }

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
