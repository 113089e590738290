//! The `Group` methods that write a backup.

use std::io::{self, Write};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::api::group::Group;
use crate::engine::{Ask, BackupSlot, Reader, Source, panic_text};
use crate::runtime::Link;
use crate::runtime::calls::Callback;
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::{Answer, Error};
use crate::types::lock;

/// No timeout: saving a snapshot of a large state machine may take arbitrarily long.
const SAVE_TIMEOUT: Duration = Duration::MAX;

impl Group {
    /// Writes a backup of the group, and flushes `out`. Returns the [`index`](Self::index) of the
    /// last command in the backup. [`restore_backup`](crate::restore_backup) creates a new cluster
    /// from it.
    ///
    /// Any member can take a backup. The backup contains every command that was acknowledged before
    /// this call. On a [`local`](Self::local) handle, the call needs no quorum, and the backup
    /// contains the commands that this member has applied.
    ///
    /// To take a backup, the member stores a [`snapshot`](Self::snapshot), and the calling thread
    /// copies that snapshot while the group keeps running. The timeout limits only the wait for a
    /// quorum, not storing or copying the snapshot. Closing the host aborts the backup with an
    /// error.
    ///
    /// ```no_run
    /// # fn back_up(group: &raftcore_host::Group) -> Result<(), Box<dyn std::error::Error>> {
    /// let mut file = std::fs::File::create_new("monday.backup")?;
    /// group.backup(&mut file)?;
    /// file.sync_all()?;
    /// # Ok(()) }
    /// ```
    ///
    /// # Errors
    /// Returns the same errors as [`read`](Self::read), and
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when `save`, the disk or `out`
    /// fails. Discard the partial output after an error. The call can always be retried.
    pub fn backup(&self, out: &mut dyn Write) -> Result<u64, Error> {
        let source = blocking(|| Pending::of(|callback| self.open_source(callback)))?;
        copy(source, out, &self.link)
    }

    /// Like [`backup`](Self::backup), but returns a future instead of blocking. A separate thread
    /// writes the backup, even if the future is dropped. `out` is dropped before the future
    /// completes.
    pub fn backup_async(&self, out: Box<dyn Write + Send>) -> Pending<u64> {
        Pending::of(|callback| self.start_backup(Backup { out, callback }))
    }

    /// Like [`backup_async`](Self::backup_async), but passes the result to a callback. Without
    /// [`single_thread`](crate::Options::single_thread) the callback may run concurrently with
    /// other callbacks of the group. Neither the callback nor `out` may make blocking calls on a
    /// host.
    pub fn backup_with(&self, out: Box<dyn Write + Send>, callback: Callback<u64>) {
        self.start_backup(Backup { out, callback: self.link.callback_on_single_thread(callback) });
    }

    fn start_backup(&self, backup: Backup) {
        let link = Arc::clone(&self.link);
        self.open_source(Box::new(move |source| match source {
            Ok(source) => backup.begin(source, &link),
            Err(error) => backup.end(Err(error)),
        }));
    }

    /// Waits until this member has caught up, stores a snapshot, and opens that snapshot or a later
    /// one.
    fn open_source(&self, callback: Callback<Source>) {
        let barrier = Ask::Read { reader: Reader::Index, min_index: self.min_index };
        self.then(barrier, callback, |group, callback| {
            let group = group.with_timeout(SAVE_TIMEOUT);
            let slot = BackupSlot::default();
            group.then(Ask::SnapshotFor(slot.clone()), callback, |group, callback| {
                let open = Ask::OpenSnapshot(slot.clone());
                group.then(open, callback, move |_, callback| callback(slot.take()));
            });
        });
    }

    /// Starts the call `what` as one step of a backup. If the call succeeds, calls
    /// `next`. If it fails, passes the error to `callback`.
    fn then(
        &self,
        what: Ask,
        callback: Callback<Source>,
        next: impl FnOnce(Self, Callback<Source>) + Send + 'static,
    ) {
        let group = self.clone();
        let on_answer = move |answer: Answer| match answer {
            Ok(_) => next(group, callback),
            Err(error) => callback(Err(error)),
        };
        self.start(what, Box::new(on_answer));
    }
}

/// Writes the snapshot in `source` to `out` as a backup. If the snapshot is unreadable, asks the
/// engine to replace it with a new one.
fn copy(source: Source, out: &mut dyn Write, link: &Arc<Link>) -> Result<u64, Error> {
    source.write_or_report(&mut UntilClosed { out, link }, &|group| {
        let group = Group::new(group.0, Arc::clone(link), SAVE_TIMEOUT);
        group.start(Ask::CheckSnapshot, Box::new(drop));
    })
}

/// An asynchronous backup.
struct Backup {
    out: Box<dyn Write + Send>,
    callback: Callback<u64>,
}

impl Backup {
    fn begin(self, source: Source, link: &Arc<Link>) {
        // Share the backup with the new thread instead of moving it, so that its callback can still
        // be called if the thread fails to start.
        let shared = Arc::new(Mutex::new(Some(self)));
        let for_thread = Arc::clone(&shared);
        let started = link.spawn_for_backup(move |link| {
            let Some(mut backup) = lock(&for_thread).take() else { return };
            let write = || copy(source, &mut backup.out, link);
            let answer = catch_unwind(AssertUnwindSafe(write)).unwrap_or_else(|panic| {
                Err(Error::misuse(format!("the writer panicked: {}", panic_text(&*panic))))
            });
            backup.end(answer);
        });
        if let Err(error) = started
            && let Some(backup) = lock(&shared).take()
        {
            let reason = format!("cannot start the backup thread: {error}");
            backup.end(Err(Error::not_accepted(reason)));
        }
    }

    fn end(self, answer: Answer<u64>) {
        // Ignore a panic in the writer's destructor: the panic hook has already reported it.
        let _ = catch_unwind(AssertUnwindSafe(|| drop(self.out)));
        (self.callback)(answer);
    }
}

/// A writer that fails once the host is closing, so that closing the host need not wait until a
/// large backup is written.
struct UntilClosed<'a> {
    out: &'a mut dyn Write,
    link: &'a Link,
}

impl Write for UntilClosed<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.link.is_closing() {
            return Err(io::Error::other("the host is closed"));
        }
        self.out.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}
