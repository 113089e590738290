//! The stored snapshot of a group, opened to be written as a backup.

use std::io::{self, Write};
use std::sync::{Arc, Mutex};

use raftcore::Storage;
use raftcore_log::{GroupStorage, SnapshotReader};

use super::read_state;
use crate::engine::failure::Failure;
use crate::engine::formats::backup::{self, CopyError, Header};
use crate::engine::ids::GroupId;
use crate::engine::state::prefix;
use crate::types::error::{Error, ErrorDetail};
use crate::types::lock;

/// A snapshot that is open for reading. It stays readable even if a newer snapshot replaces it or
/// the data folder is closed.
#[derive(Debug)]
pub(crate) struct Source {
    header: Header,
    snapshot: SnapshotReader,
}

impl Source {
    /// Opens the group's snapshot. `time` is Unix time in microseconds.
    pub(crate) fn open(storage: &GroupStorage, time: u64) -> Result<Self, Error> {
        let group = GroupId(storage.id());
        let open = || -> Result<Option<Self>, Failure> {
            let stored = storage.snapshot()?;
            if stored.is_empty() {
                return Ok(None);
            }
            let position = stored.position;
            let snapshot = storage.open_snapshot(&stored)?;
            let term = storage.initial_state()?.0.term.max(position.term);
            let header = Header { group, position, term, time, bytes: snapshot.bytes() };
            Ok(Some(Self { header, snapshot }))
        };
        let mut source = open().map_err(unreadable)?.ok_or_else(|| {
            let reason = format!(
                "this host has no snapshot of group {group}: take the backup on a running member \
                 that has the group's state"
            );
            Error::not_accepted(reason)
        })?;
        // An unreadable snapshot is reported when it is copied.
        if prefix::is_stub(&mut source.snapshot).unwrap_or(false) {
            let reason = format!(
                "the last snapshot of group {group} is a stub of `snapshots_on_demand`, so only \
                 the database has the state. Back up a running member, with --local if there is \
                 no quorum. If no member can start, export the database"
            );
            return Err(Error::not_accepted(reason).with_detail(ErrorDetail::SnapshotIsStub));
        }
        Ok(source)
    }

    /// Sets the backup's time to that of the snapshot's last command, and returns that time.
    pub(crate) fn backdate(&mut self) -> Result<u64, Error> {
        self.header.time = read_state(&mut self.snapshot).map_err(unreadable)?.time;
        self.snapshot.seek_to(0);
        Ok(self.header.time)
    }

    /// Writes the backup. Returns the index of the last command that it covers.
    pub(crate) fn write(self, out: &mut dyn Write) -> Result<u64, Error> {
        self.write_or_report(out, &|_| {})
    }

    /// Like `write`, and calls `report` with the group id if the snapshot is unreadable.
    pub(crate) fn write_or_report(
        mut self,
        out: &mut dyn Write,
        report: &dyn Fn(GroupId),
    ) -> Result<u64, Error> {
        let unreadable = |error: io::Error| {
            report(self.header.group);
            unreadable(error)
        };
        let commands = read_state(&mut self.snapshot).map_err(unreadable)?.commands;
        self.snapshot.seek_to(0);
        match backup::write(&self.header, &mut self.snapshot, out) {
            Ok(()) => Ok(commands),
            Err(CopyError::Read(error)) => Err(unreadable(error)),
            Err(CopyError::Write(error)) => Err(unwritable(&error)),
        }
    }
}

fn unreadable(cause: impl std::fmt::Display) -> Error {
    let reason = format!(
        "the snapshot cannot be read: {cause}. A running host replaces the snapshot, so retry the \
         backup. Otherwise take the backup on another member"
    );
    Error::not_accepted(reason)
}

fn unwritable(error: &io::Error) -> Error {
    let reason = format!("the backup cannot be written: {error}. Discard what was written");
    Error::not_accepted(reason)
}

/// A shared cell through which the engine hands over the snapshot that it has opened for a backup.
#[doc(hidden)]
#[derive(Clone, Debug, Default)]
pub struct BackupSlot(Arc<Mutex<Option<Source>>>);

/// Tells whether a backup still waits to open its snapshot.
pub(crate) type IsWaiting = Box<dyn Fn() -> bool + Send>;

impl BackupSlot {
    pub(crate) fn watch(&self) -> IsWaiting {
        let slot = Arc::downgrade(&self.0);
        Box::new(move || slot.upgrade().is_some_and(|slot| lock(&slot).is_none()))
    }

    pub(crate) fn put(&self, source: Source) {
        *lock(&self.0) = Some(source);
    }

    pub(crate) fn take(&self) -> Result<Source, Error> {
        lock(&self.0).take().ok_or_else(|| Error::stopped("no snapshot was opened for this backup"))
    }

    /// For the simulator: writes the backup. Call this after the `OpenSnapshot` call has
    /// succeeded.
    ///
    /// # Errors
    /// Returns the same errors as [`Group::backup`](crate::Group::backup).
    pub fn write(&self, out: &mut dyn Write) -> Result<u64, Error> {
        self.take()?.write(out)
    }
}
