//! The state of a data folder's syncs: which are requested, which runs, and how long they take.

use std::time::Duration;

use raftcore_log::Error;

use super::Disk;
use crate::engine::formats::records::HostRecords;
use crate::engine::sync_job::SyncJob;

/// A sync that was given to another thread.
#[derive(Debug)]
pub(crate) struct BackgroundSync {
    pub(crate) job: SyncJob,
    pub(crate) began: Duration,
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

impl Disk {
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

    /// Notes a write for which nothing waits. It shares the next sync, if one comes soon enough.
    pub(crate) fn request_late_sync(&mut self, now: Duration) {
        self.late_since.get_or_insert(now);
    }

    /// Requests a sync for such a write, if it has waited for `patience`.
    pub(crate) fn end_wait_for_sync(&mut self, now: Duration, patience: Duration) {
        if self.late_since.take_if(|since| now >= *since + patience).is_some() {
            self.request_background_sync(false);
        }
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
    pub(crate) fn seal(&mut self, began: Duration, limit: Duration) -> Option<SyncJob> {
        self.raise_epoch().ok()?;
        let job = SyncJob::seal(&self.folder)?;
        self.space.admitted = 0;
        self.background = Some(BackgroundSync { job: job.clone(), began, deadline: began + limit });
        self.is_sync_requested = false;
        self.late_since = None;
        Some(job)
    }

    /// Makes all writes durable, with their epoch.
    pub(crate) fn sync(&mut self) -> Result<(), Error> {
        self.raise_epoch()?;
        let synced = self.folder.sync();
        self.space.on_sync(&self.folder);
        self.is_sync_requested = synced.is_err();
        self.must_block = synced.is_err();
        self.late_since = None;
        synced
    }
}
