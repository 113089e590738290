//! Errors: what happened, and in which folder and file, at which offset and in which group.

use std::error::Error as StdError;
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use raftcore::{Index, StorageError};

use crate::platform;

/// What kind of error it is, and so what to do about it. The numbers never change their meaning.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
#[repr(i32)]
pub enum ErrorKind {
    /// The operating system refused a call. The log is as it was. If the process is only out of
    /// file descriptors or memory, [`Error::is_retryable`] says so.
    Io = 1,
    /// A write or a sync failed, so what the disk holds is unknown. The log accepts nothing more:
    /// repair the cause (for example free some space) and open the folder again.
    Stopped = 2,
    /// The disk is full and nothing was written. What waits to be written stays in memory: free
    /// some space, for example by compaction, and sync again.
    Full = 3,
    /// Stored data is not what was written. Replace this member. Restore the folder from a backup
    /// only if the group has no other member.
    Damaged = 4,
    /// A file of the folder is missing.
    MissingFile = 5,
    /// Another process, or another handle of this one, has the folder open.
    Locked = 6,
    /// The folder belongs to another program.
    ForeignFolder = 7,
    /// A newer release wrote the folder in a format that this one does not know.
    NewerFormat = 8,
    /// The folder or a file in it cannot be written.
    ReadOnly = 9,
    /// There is no such group.
    UnknownGroup = 10,
    /// There is such a group already.
    GroupExists = 11,
    /// The call contradicts what is stored; the source says how. Nothing was changed.
    Refused = 12,
    /// A snapshot is gone: a newer one took its place, or it was never stored here for this group.
    UnknownSnapshot = 13,
    /// The folder was opened before this process was forked.
    Forked = 14,
    /// Neither the stored snapshot nor the stored membership reaches up to the entries that were to
    /// be dropped, so a restart would miss them: store a snapshot first. Nothing was changed.
    NeedsSnapshot = 15,
    /// The format cannot hold what was to be written: about 4 GiB in one write, 2 GiB of groups and
    /// program records in one folder, or an index of 2^63 or more. Nothing was changed.
    TooLarge = 16,
}

/// An error of the log. The text form names everything that is known.
#[derive(Clone, Debug)]
pub struct Error {
    /// What kind of error it is.
    pub kind: ErrorKind,
    /// The file in question, by its name in the folder; empty when there is none.
    pub file: String,
    /// Where in that file, in bytes.
    pub offset: Option<u64>,
    /// The group in question, where it is known.
    pub group: Option<u64>,
    /// The cause. [`os_error`](Self::os_error) has the system's error with its code.
    pub source: Option<Arc<dyn StdError + Send + Sync>>,
}

/// The folder of an error. It travels in the source, because programs build and destructure
/// [`Error`] by its fields, so that no field can be added.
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

    /// The operating system's error, if that is the cause.
    #[must_use]
    pub fn os_error(&self) -> Option<&io::Error> {
        StdError::source(self)?.downcast_ref()
    }

    /// The path of the folder, for every error that is about a real folder or a file in it.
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

    /// Names the folder, unless the error has one or is only about the arguments of a call.
    #[cold]
    pub(crate) fn in_folder(self, folder: Option<&Path>) -> Self {
        let is_wanted = self.kind != ErrorKind::Refused && self.place().is_none();
        let Some(folder) = folder.filter(|_| is_wanted) else { return self };
        let system = self.os_error().map(io::Error::kind);
        let place = InFolder { folder: folder.to_owned(), cause: self.source };
        // A source that was an `io::Error` stays one, of the same kind.
        let source: Arc<dyn StdError + Send + Sync> = match system {
            Some(kind) => Arc::new(io::Error::new(kind, place)),
            None => Arc::new(place),
        };
        Self { source: Some(source), ..self }
    }

    /// The same error with a sentence as its cause.
    pub(crate) fn because(self, reason: impl Into<String>) -> Self {
        Self { source: Some(Arc::from(Box::from(reason.into()))), ..self }
    }

    /// Wraps the error for the traits of `std::io`. [`From`] unwraps it.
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

    /// The error for a compaction up to `index` when the stored state covers only `known`.
    pub(crate) fn needs_snapshot(group: u64, index: Index, known: Index) -> Self {
        let stored = format!("the stored snapshot or membership is that of {known}");
        let text = format!("cannot compact up to {index}: {stored}");
        Self::of_group(ErrorKind::NeedsSnapshot, group).because(text)
    }

    pub(crate) fn damaged(file: &str, offset: u64, group: Option<u64>) -> Self {
        let (file, offset) = (file.to_owned(), Some(offset));
        Self { file, offset, group, ..Self::new(ErrorKind::Damaged) }
    }

    pub(crate) fn missing(file: &str) -> Self {
        Self { file: file.to_owned(), ..Self::new(ErrorKind::MissingFile) }
    }

    /// An error of the operating system that left no operation half done.
    pub(crate) fn io(file: &str, error: io::Error) -> Self {
        // The disk may have wrapped a more specific error.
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

    /// The same error with the kind `Stopped`, for a log that it has stopped. The error of a forked
    /// child keeps its kind, because reopening the folder would not help.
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
            ErrorKind::Io => "the system refused a call",
            ErrorKind::Stopped => "the log has stopped, because a write or a sync failed",
            ErrorKind::Full => "the disk is full",
            ErrorKind::Damaged => "stored data is damaged",
            ErrorKind::MissingFile => "a file is missing",
            ErrorKind::Locked => "the folder is open elsewhere",
            ErrorKind::ForeignFolder => "the folder belongs to another program",
            ErrorKind::NewerFormat => "the folder has a newer format than this release knows",
            ErrorKind::ReadOnly => "the folder cannot be written",
            ErrorKind::UnknownGroup => "no such group",
            ErrorKind::GroupExists => "the group exists already",
            ErrorKind::Refused => "the call contradicts the stored log",
            ErrorKind::UnknownSnapshot => "no such snapshot",
            ErrorKind::Forked => "the folder was opened before this process was forked",
            ErrorKind::NeedsSnapshot => "a restart would miss the entries",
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

/// For programs that handle the errors of a node and of its storage together, as with
/// [`MemoryStorage`](raftcore::MemoryStorage).
impl From<Error> for raftcore::Error {
    fn from(error: Error) -> Self {
        StorageError::from(error).into()
    }
}

/// Converts the error for a node. A refusal keeps its original storage error.
impl From<Error> for StorageError {
    fn from(error: Error) -> Self {
        let source = error.source.as_ref().and_then(|source| source.downcast_ref::<Self>());
        match source {
            Some(source) if error.kind == ErrorKind::Refused => source.clone(),
            _ => Self::failed(error),
        }
    }
}
