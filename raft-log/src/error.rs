//! The log's error type. An error has a kind, and names the affected data folder, file, offset and
//! group.

use std::error::Error as StdError;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore::{Index, StorageError};

use crate::platform;

/// The names of log files that the log had deleted, and that a copy of the folder still has.
#[derive(Debug)]
pub(crate) struct Leftovers(pub(crate) Vec<String>);

impl fmt::Display for Leftovers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = self.0.join(" ");
        write!(f, "nothing is lost: move these leftover files out of the folder: {names}")
    }
}

impl StdError for Leftovers {}

/// The kind of an error, which tells the caller how to react. The numeric values are stable.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
#[repr(i32)]
pub enum ErrorKind {
    /// A system call failed. The log is unchanged. [`Error::is_retryable`] is true if the process
    /// only ran out of file descriptors or memory.
    Io = 1,
    /// A write or a sync failed, so the contents of the disk are unknown. The log rejects all
    /// further writes: fix the cause (for example, free some space) and reopen the folder.
    Stopped = 2,
    /// The disk is full and nothing was written. Pending writes stay in memory: free some space,
    /// for example by compaction, and sync again.
    Full = 3,
    /// Stored data is corrupt. Replace this member. Restore the folder from a backup only if the
    /// group has no other member.
    Damaged = 4,
    /// A file of the folder is missing.
    MissingFile = 5,
    /// Another process, or another handle in this process, has the folder open.
    Locked = 6,
    /// The folder is not a raftcore log: it contains another program's files.
    ForeignFolder = 7,
    /// A newer release wrote the folder in a format that this release does not support.
    NewerFormat = 8,
    /// The folder or a file in it cannot be written.
    ReadOnly = 9,
    /// There is no such group.
    UnknownGroup = 10,
    /// The group already exists.
    GroupExists = 11,
    /// The call conflicts with the stored log; [`Error::source`] has the details. Nothing was
    /// changed.
    Refused = 12,
    /// The snapshot does not exist: a newer one replaced it, or it was never stored in this folder
    /// for this group.
    UnknownSnapshot = 13,
    /// The data folder was used in a forked child, but the parent process opened it before the
    /// fork.
    Forked = 14,
    /// A compaction was rejected, because a restart could not rebuild the membership without the
    /// compacted entries. Nothing was changed; store a snapshot first. The log can be compacted
    /// only up to its snapshot, or up to the membership stored separately for a durable state
    /// machine.
    NeedsSnapshot = 15,
    /// The write exceeds a limit of the log format, and nothing was changed. One write holds about
    /// 4 GiB at most. One data folder holds at most 2 GiB of group metadata and application
    /// key-value records. An index must be below 2^63.
    TooLarge = 16,
    /// A snapshot or a compaction was rejected, because the group's node has not returned that
    /// entry for applying. Nothing was changed; pass the index of the last applied entry.
    NotApplied = 17,
    /// A write would take back the term, the vote or committed entries of a group that has a node.
    /// Nothing was changed; write each Ready once, in order.
    Rollback = 18,
}

/// An error of the log. Its message includes the folder, file, offset and group, where known.
#[derive(Clone, Debug)]
pub struct Error {
    /// The kind of the error.
    pub kind: ErrorKind,
    /// The name of the affected file in the folder; empty if there is none.
    pub file: String,
    /// The byte offset of the error in the affected file.
    pub offset: Option<u64>,
    /// The affected group, if known.
    pub group: Option<u64>,
    /// The cause. [`os_error`](Self::os_error) returns the operating system's error with its code.
    pub source: Option<Arc<dyn StdError + Send + Sync>>,
}

/// Wraps an error's cause together with the path of the data folder. The wrapper is stored in
/// `Error::source` because [`Error`] cannot get a new field: that would break applications that
/// construct or destructure it.
#[derive(Debug)]
struct InFolder {
    folder: PathBuf,
    cause: Option<Arc<dyn StdError + Send + Sync>>,
}

impl fmt::Display for InFolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.cause {
            Some(cause) => cause.fmt(f),
            None => write!(f, "in {}", self.folder.display()),
        }
    }
}

impl StdError for InFolder {}

impl Error {
    /// Whether the same call can succeed later: the disk is full, or the process is out of file
    /// descriptors or memory. Nothing is lost, and the log has not stopped.
    #[must_use]
    pub fn is_retryable(&self) -> bool {
        self.kind == ErrorKind::Full
            || self.kind == ErrorKind::Io && self.os_error().is_some_and(platform::is_exhaustion)
    }

    /// Whether the folder has lost data, and does not just have leftover files.
    #[doc(hidden)]
    #[must_use]
    pub fn is_beyond_repair(&self) -> bool {
        let cause = self.place().map_or(&self.source, |place| &place.cause);
        matches!(self.kind, ErrorKind::Damaged | ErrorKind::MissingFile)
            && !cause.as_ref().is_some_and(|cause| cause.is::<Leftovers>())
    }

    /// The operating system's error, if that is the cause.
    #[must_use]
    pub fn os_error(&self) -> Option<&io::Error> {
        StdError::source(self)?.downcast_ref()
    }

    /// The folder's path, if the error concerns a real folder or a file in it.
    #[must_use]
    pub fn folder(&self) -> Option<&Path> {
        Some(&self.place()?.folder)
    }

    fn place(&self) -> Option<&InFolder> {
        let source = self.source.as_deref()?;
        match source.downcast_ref::<io::Error>() {
            Some(error) => error.get_ref()?.downcast_ref(),
            None => source.downcast_ref(),
        }
    }

    /// Attaches the data folder's path to the error. Does nothing if the error already has a path,
    /// or if it only rejects a call's arguments (`Refused`).
    #[cold]
    pub(crate) fn in_folder(self, folder: Option<&Path>) -> Self {
        let is_wanted = self.kind != ErrorKind::Refused && self.place().is_none();
        let Some(folder) = folder.filter(|_| is_wanted) else { return self };
        let system = self.os_error().map(io::Error::kind);
        let place = InFolder { folder: folder.to_owned(), cause: self.source };
        // If the original source was an `io::Error`, make the new source an `io::Error` of the same
        // kind.
        let source: Arc<dyn StdError + Send + Sync> = match system {
            Some(kind) => Arc::new(io::Error::new(kind, place)),
            None => Arc::new(place),
        };
        Self { source: Some(source), ..self }
    }

    /// Returns the same error with `reason` as its source.
    pub(crate) fn because(self, reason: impl Into<String>) -> Self {
        Self { source: Some(Arc::from(Box::from(reason.into()))), ..self }
    }

    /// Wraps the error in an `io::Error`, for use in the traits of `std::io`. The [`From`]
    /// conversion recovers the original error.
    pub(crate) fn into_io(self) -> io::Error {
        let own = match self.kind {
            ErrorKind::Damaged => io::ErrorKind::InvalidData,
            _ => io::ErrorKind::Other,
        };
        io::Error::new(self.os_error().map_or(own, io::Error::kind), self)
    }

    pub(crate) fn new(kind: ErrorKind) -> Self {
        Self { kind, file: String::new(), offset: None, group: None, source: None }
    }

    pub(crate) fn of_group(kind: ErrorKind, group: u64) -> Self {
        Self { group: Some(group), ..Self::new(kind) }
    }

    pub(crate) fn refused(group: u64, error: StorageError) -> Self {
        Self { source: Some(Arc::new(error)), ..Self::of_group(ErrorKind::Refused, group) }
    }

    /// Creates the error for a compaction up to `index` when the stored snapshot or membership only
    /// covers the entries up to `known`.
    pub(crate) fn needs_snapshot(group: u64, index: Index, known: Index) -> Self {
        let stored = format!("the stored snapshot or membership only covers index {known}");
        let text = format!("cannot compact up to {index}: {stored}");
        Self::of_group(ErrorKind::NeedsSnapshot, group).because(text)
    }

    pub(crate) fn not_applied(group: u64, index: Index) -> Self {
        let text = format!("pass the index of the last applied entry instead of {index}");
        Self::of_group(ErrorKind::NotApplied, group).because(text)
    }

    pub(crate) fn damaged(file: &str, offset: u64, group: Option<u64>) -> Self {
        let file = file.to_owned();
        let offset = Some(offset);
        Self { file, offset, group, ..Self::new(ErrorKind::Damaged) }
    }

    pub(crate) fn missing(file: &str) -> Self {
        Self { file: file.to_owned(), ..Self::new(ErrorKind::MissingFile) }
    }

    /// Converts an I/O error into a log error. Use it only if the failed operation has left no
    /// partial changes.
    pub(crate) fn io(file: &str, error: io::Error) -> Self {
        // The `Disk` implementation may have wrapped a more specific log error in the `io::Error`.
        if let Some(own) = error.get_ref().and_then(|source| source.downcast_ref::<Self>()) {
            let file = if own.file.is_empty() { file } else { &own.file };
            return Self { file: file.to_owned(), ..own.clone() };
        }
        let kind = match error.kind() {
            io::ErrorKind::StorageFull
            | io::ErrorKind::QuotaExceeded
            | io::ErrorKind::FileTooLarge => ErrorKind::Full,
            io::ErrorKind::ReadOnlyFilesystem | io::ErrorKind::PermissionDenied => {
                ErrorKind::ReadOnly
            }
            _ => ErrorKind::Io,
        };
        Self { file: file.to_owned(), source: Some(Arc::new(error)), ..Self::new(kind) }
    }

    /// Changes the kind to `Stopped`, for an error that has stopped the log. `Stopped` implies that
    /// the caller can recover by reopening the folder. That does not help after a `Forked` error,
    /// so that kind is left unchanged.
    pub(crate) fn stopped(self) -> Self {
        let kind = if self.kind == ErrorKind::Forked { self.kind } else { ErrorKind::Stopped };
        Self { kind, ..self }
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if let Some(folder) = self.folder().filter(|folder| !folder.as_os_str().is_empty()) {
            write!(f, "{}: ", folder.display())?;
        }
        f.write_str(match self.kind {
            ErrorKind::Io => "a system call failed",
            ErrorKind::Stopped => "the log has stopped, because a write or a sync failed",
            ErrorKind::Full => "the disk is full",
            ErrorKind::Damaged => "stored data is damaged",
            ErrorKind::MissingFile => "a file is missing",
            ErrorKind::Locked => "the folder is open elsewhere",
            ErrorKind::ForeignFolder => "the folder belongs to another program",
            ErrorKind::NewerFormat => "the folder's format is too new: use a newer release",
            ErrorKind::ReadOnly => "the folder cannot be written",
            ErrorKind::UnknownGroup => "no such group",
            ErrorKind::GroupExists => "the group already exists",
            ErrorKind::Refused => "the call conflicts with the stored log",
            ErrorKind::UnknownSnapshot => "no such snapshot",
            ErrorKind::Forked => "the folder was opened before this process was forked",
            ErrorKind::NeedsSnapshot => "compaction needs a newer snapshot",
            ErrorKind::NotApplied => "the entry is not applied",
            ErrorKind::Rollback => "the write would take back a term, a vote or committed entries",
            ErrorKind::TooLarge => "too large for the log",
        })?;
        if !self.file.is_empty() {
            write!(f, ", file {}", self.file)?;
        }
        if let Some(offset) = self.offset {
            write!(f, ", offset {offset}")?;
        }
        if let Some(group) = self.group {
            write!(f, ", group {group}")?;
        }
        match StdError::source(self) {
            Some(source) => write!(f, ": {source}"),
            None => Ok(()),
        }
    }
}

impl StdError for Error {
    fn source(&self) -> Option<&(dyn StdError + 'static)> {
        let cause = self.place().map_or(&self.source, |place| &place.cause);
        cause.as_deref().map(|cause| cause as _)
    }
}

/// Unwraps the error that a [`SnapshotWriter`](crate::SnapshotWriter) or a
/// [`SnapshotReader`](crate::SnapshotReader) returned through `std::io`.
impl From<io::Error> for Error {
    fn from(error: io::Error) -> Self {
        error.downcast().unwrap_or_else(|error| Self::io("", error))
    }
}

/// Converts a log error into a `raftcore::Error`. This lets an application handle the errors of a
/// node and of its storage as one type, as it can with [`MemoryStorage`](raftcore::MemoryStorage).
impl From<Error> for raftcore::Error {
    fn from(error: Error) -> Self {
        StorageError::from(error).into()
    }
}

/// Converts a log error into the `StorageError` that a Raft node expects. An error of kind
/// `Refused` yields the `StorageError` that it wraps.
impl From<Error> for StorageError {
    fn from(error: Error) -> Self {
        let source = error.source.as_ref().and_then(|source| source.downcast_ref::<Self>());
        match source {
            Some(source) if error.kind == ErrorKind::Refused => source.clone(),
            _ => Self::failed(error),
        }
    }
}
