//! Converts errors and panics to the exceptions of `raftcore/_errors.py`.

use std::any::Any;
use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::Arc;

use pyo3::call::PyCallArgs;
use pyo3::exceptions::{PyException, PyOSError};
use pyo3::prelude::*;
use raftcore::{
    ConfigError, DropReason, Error, Fault, Misuse, NodeId, Refusal, ReplaceReason, StorageError,
};
use raftcore_log::ErrorKind;

use super::enums;

/// Creates an exception of the class `name` in `raftcore/_errors.py`.
pub(crate) fn exception<'py>(
    py: Python<'py>,
    name: &str,
    arguments: impl PyCallArgs<'py>,
) -> PyErr {
    let make = || py.import("raftcore._errors")?.getattr(name)?.call1(arguments);
    make().map_or_else(|error| error, PyErr::from_value)
}

/// Creates an exception whose only argument is its message.
pub(crate) fn plain(name: &str, text: impl fmt::Display) -> PyErr {
    Python::attach(|py| exception(py, name, (text.to_string(),)))
}

/// Creates a `DecodeError`.
pub(crate) fn malformed(error: impl fmt::Display) -> PyErr {
    plain("DecodeError", error)
}

/// Converts an error of the core to an exception.
pub(crate) fn raise(error: Error) -> PyErr {
    Python::attach(|py| match error {
        Error::Refused(Refusal::Malformed(error)) => malformed(error),
        Error::Refused(refusal) => {
            let reason = enums::RefusalReason(refusal.kind() as i32);
            exception(py, "InvalidMessage", (reason, refusal.to_string()))
        }
        Error::Dropped(reason) => dropped(py, reason),
        Error::Misuse(misuse) => misused(py, misuse),
        Error::Storage(error) => storage(py, error),
        Error::Faulted(fault) => faulted(py, fault),
        other => exception(py, "RaftError", (other.to_string(),)),
    })
}

/// Converts a storage error to an exception.
pub(crate) fn raise_storage(error: StorageError) -> PyErr {
    Python::attach(|py| storage(py, error))
}

pub(crate) fn not_leader(py: Python<'_>, leader: Option<NodeId>) -> PyErr {
    exception(py, "NotLeader", (leader.map(NodeId::get),))
}

pub(crate) fn replaced(py: Python<'_>, reason: &ReplaceReason) -> PyErr {
    let number = match reason {
        ReplaceReason::AlreadyJoint => 1,
        ReplaceReason::NotJoint => 2,
        _ => 0,
    };
    let reason = (enums::ConfChangeRefusal(number), reason.to_string());
    exception(py, "ConfChangeRefused", reason)
}

fn dropped(py: Python<'_>, reason: DropReason) -> PyErr {
    let number = match reason {
        DropReason::ForwardingDisabled { leader } => return not_leader(py, Some(leader)),
        DropReason::Transferring { .. } => 1,
        DropReason::TooMuchUncommitted { .. } => 2,
        DropReason::NotAMember => 3,
        DropReason::TooManyReads { .. } => 4,
        _ => 0,
    };
    exception(py, "ProposalDropped", (enums::DropReason(number), reason.to_string()))
}

fn misused(py: Python<'_>, misuse: Misuse) -> PyErr {
    let name = match &misuse {
        Misuse::Config(error) => return config(error),
        Misuse::BadConfChange(error) => {
            let reason = (enums::ConfChangeRefusal(3), error.to_string());
            return exception(py, "ConfChangeRefused", reason);
        }
        Misuse::ReadyOutstanding
        | Misuse::StaleReady
        | Misuse::NotPersisted { .. }
        | Misuse::SnapshotNotPersisted { .. }
        | Misuse::NotSynced
        | Misuse::AsyncStorageWrites
        | Misuse::UnknownStorageResponse => "ReadyOrderError",
        _ => "UsageError",
    };
    exception(py, name, (misuse.to_string(),))
}

pub(crate) fn config(error: &ConfigError) -> PyErr {
    plain("ConfigError", error)
}

fn faulted(py: Python<'_>, fault: Fault) -> PyErr {
    let error = exception(py, "FaultedError", (fault.to_string(),));
    if let Fault::Storage(StorageError::Failed(cause)) = &fault {
        set_cause(py, &error, cause);
    }
    error
}

fn storage(py: Python<'_>, error: StorageError) -> PyErr {
    let name = match &error {
        StorageError::Compacted => "Compacted",
        StorageError::Unavailable => "Unavailable",
        StorageError::SnapshotTemporarilyUnavailable => "SnapshotTemporarilyUnavailable",
        StorageError::SnapshotOutOfDate => "SnapshotOutOfDate",
        StorageError::Failed(cause) => {
            if let Some(error) = cause.downcast_ref() {
                return folder(py, None, error);
            }
            if let Some(Raised(cause)) = cause.downcast_ref() {
                // KeyboardInterrupt and SystemExit propagate unchanged: they are not storage
                // errors.
                if !cause.is_instance_of::<PyException>(py) {
                    return cause.clone_ref(py);
                }
            }
            let raised = exception(py, "StorageError", (error.to_string(),));
            set_cause(py, &raised, cause);
            return raised;
        }
        _ => "StorageError",
    };
    exception(py, name, (error.to_string(),))
}

fn set_cause(py: Python<'_>, error: &PyErr, cause: &Arc<dyn std::error::Error + Send + Sync>) {
    if let Some(Raised(cause)) = cause.downcast_ref() {
        error.set_cause(py, Some(cause.clone_ref(py)));
    } else if let Some(cause) = cause.downcast_ref() {
        error.set_cause(py, Some(folder(py, None, cause)));
    }
}

/// Like `raise_storage`, but adds the folder's path to errors of the durable log.
pub(crate) fn storage_in(py: Python<'_>, error: StorageError, path: &Path) -> PyErr {
    if let StorageError::Failed(cause) = &error
        && let Some(error) = cause.downcast_ref()
    {
        return folder(py, Some(path), error);
    }
    storage(py, error)
}

/// The error kinds, in the order of the values of `FolderErrorReason`.
const FOLDER_ERRORS: [ErrorKind; 12] = [
    ErrorKind::Io,
    ErrorKind::Stopped,
    ErrorKind::Full,
    ErrorKind::Damaged,
    ErrorKind::MissingFile,
    ErrorKind::Locked,
    ErrorKind::ForeignFolder,
    ErrorKind::NewerFormat,
    ErrorKind::ReadOnly,
    ErrorKind::UnknownGroup,
    ErrorKind::GroupExists,
    ErrorKind::UnknownSnapshot,
];

/// Converts an error of the durable log to an exception. An OS error becomes its `__cause__`.
fn folder(py: Python<'_>, path: Option<&Path>, error: &raftcore_log::Error) -> PyErr {
    if error.kind == ErrorKind::Forked {
        return exception(py, "ForkedError", (error.to_string(),));
    }
    if error.kind == ErrorKind::Rollback {
        return exception(py, "ReadyOrderError", (error.to_string(),));
    }
    if matches!(error.kind, ErrorKind::NeedsSnapshot | ErrorKind::NotApplied | ErrorKind::TooLarge)
    {
        return exception(py, "UsageError", (error.to_string(),));
    }
    let text = match path.filter(|_| error.folder().is_none()) {
        Some(path) => format!("{}: {error}", path.display()),
        None => error.to_string(),
    };
    let file = (!error.file.is_empty()).then_some(&error.file);
    let reason = FOLDER_ERRORS.iter().position(|kind| *kind == error.kind).unwrap_or(0);
    let arguments = (reason, text, file, error.offset, error.group);
    let raised = exception(py, "FolderError", arguments);
    if let Some(cause) = error.os_error() {
        let code = cause.raw_os_error();
        let arguments = (code, cause.to_string());
        // On Windows, `code` is a Windows error code, not an errno. Pass it as the fourth argument
        // of `OSError` (`winerror`), from which Python derives the errno.
        #[cfg(windows)]
        let arguments = (code, arguments.1, py.None(), code);
        raised.set_cause(py, Some(PyOSError::new_err(arguments)));
    }
    raised
}

/// Wraps an exception from a storage written in Python, so that the Raft core can return it as a
/// Rust error.
#[derive(Debug)]
pub(crate) struct Raised(pub(crate) PyErr);

impl fmt::Display for Raised {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl std::error::Error for Raised {}

/// Runs `act`, and converts a panic, which is always a bug in raftcore, to `FaultedError`.
pub(crate) fn guarded<T>(act: impl FnOnce() -> PyResult<T>) -> PyResult<T> {
    catch_unwind(AssertUnwindSafe(act))
        .unwrap_or_else(|panic| Err(raise(Error::Faulted(Fault::Panic(panic_text(&*panic))))))
}

/// Builds an error message from a panic's payload.
pub(crate) fn panic_text(panic: &(dyn Any + Send)) -> String {
    let text = panic.downcast_ref::<&str>().copied();
    let text = text.or_else(|| panic.downcast_ref::<String>().map(String::as_str));
    format!("a bug in raftcore, please report it: {}", text.unwrap_or("no message"))
}
