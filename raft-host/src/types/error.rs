//! The host's error type. An error's kind shows whether the command may have been applied.

use std::error::Error as StdError;
use std::fmt;

/// The result of a call on a host or group, such as a proposal or a read.
pub type Answer<T = Vec<u8>> = Result<T, Error>;

/// The result of a call that returns a number, such as an index.
pub(crate) fn number_answer(number: u64) -> Answer {
    Ok(number.to_le_bytes().to_vec())
}

/// What an error means for the failed call. The numeric values never change.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[repr(i32)]
#[non_exhaustive]
pub enum ErrorKind {
    /// The call had no effect and never will. It can be retried.
    NotAccepted = 1,
    /// The command may have been applied, or may still be. To avoid applying it twice, retry it
    /// only with [`Session::repeat`](crate::Session::repeat), or with
    /// [`Group::propose_once`](crate::Group::propose_once) and the same request id, within
    /// [`Options::request_window`](crate::Options::request_window).
    OutcomeUnknown = 2,
    /// The call had no effect, because this process cannot continue to run this group, or cannot
    /// run any group. Fix the cause, and restart the process.
    CannotContinue = 3,
    /// The state machine rejected the command, before it changed anything.
    Rejected = 4,
    /// The call was invalid, and had no effect.
    Misuse = 5,
}

/// A specific cause of an error that the application can react to. It refines the error's
/// [`ErrorKind`].
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[non_exhaustive]
pub enum ErrorDetail {
    /// With [`ErrorKind::Misuse`]: the request id of
    /// [`Group::propose_once`](crate::Group::propose_once) was already used for another command.
    RequestIdReused,
    /// For the bindings: the application has closed the host.
    #[doc(hidden)]
    HostClosed,
    /// For the bindings: another host or program has the data folder open.
    #[doc(hidden)]
    FolderLocked,
    /// For the CLI: the snapshot to back up is a stub.
    #[doc(hidden)]
    SnapshotIsStub,
    /// For the CLI: two survivors have different histories of a group.
    #[doc(hidden)]
    TwoHistories,
}

/// Why a call failed.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct Error {
    /// The error's category, which tells whether the command may have been applied.
    pub kind: ErrorKind,
    /// A human-readable message.
    pub reason: String,
    /// The bytes that the state machine returned, if it rejected the command.
    pub rejection: Vec<u8>,
    /// The hosts that failed to respond, if that caused the error.
    pub silent: Vec<u64>,
    /// A machine-readable cause, if there is one.
    pub detail: Option<ErrorDetail>,
}

impl Error {
    pub(crate) fn new(kind: ErrorKind, reason: impl Into<String>) -> Self {
        let reason = reason.into();
        Self { kind, reason, rejection: Vec::new(), silent: Vec::new(), detail: None }
    }

    pub(crate) fn not_accepted(reason: impl Into<String>) -> Self {
        Self::new(ErrorKind::NotAccepted, reason)
    }

    pub(crate) fn unknown(reason: impl Into<String>) -> Self {
        Self::new(ErrorKind::OutcomeUnknown, reason)
    }

    pub(crate) fn misuse(reason: impl Into<String>) -> Self {
        Self::new(ErrorKind::Misuse, reason)
    }

    pub(crate) fn request_id_reused() -> Self {
        let reason = "this request id was used for another command: give each command its own id";
        Self::misuse(reason).with_detail(ErrorDetail::RequestIdReused)
    }

    pub(crate) fn with_detail(self, detail: ErrorDetail) -> Self {
        Self { detail: Some(detail), ..self }
    }

    pub(crate) fn stopped(reason: impl Into<String>) -> Self {
        Self::new(ErrorKind::CannotContinue, reason)
    }

    pub(crate) fn host_closed() -> Self {
        // Python's workers of 0.1.9 wait for the next owner if they find these words.
        Self::stopped("the host is closed").with_detail(ErrorDetail::HostClosed)
    }

    pub(crate) fn rejected(rejection: Vec<u8>) -> Self {
        let reason = String::from_utf8_lossy(&rejection).into_owned();
        Self { rejection, ..Self::new(ErrorKind::Rejected, reason) }
    }

    /// For the bindings: the part of the message that follows the error's kind.
    #[doc(hidden)]
    #[must_use]
    pub fn explanation(&self) -> String {
        if self.silent.is_empty() {
            return self.reason.clone();
        }
        let hosts: Vec<String> = self.silent.iter().map(u64::to_string).collect();
        format!("{}; no answer from host {}", self.reason, hosts.join(", "))
    }
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self.kind {
            ErrorKind::NotAccepted => "not accepted",
            ErrorKind::OutcomeUnknown => "the outcome is unknown",
            ErrorKind::CannotContinue => "this process cannot continue",
            ErrorKind::Rejected => "rejected",
            ErrorKind::Misuse => "wrong call",
        })?;
        let colon = if self.reason.is_empty() { "" } else { ": " };
        write!(f, "{colon}{}", self.explanation())
    }
}

impl StdError for Error {}

impl From<raftcore_log::Error> for Error {
    fn from(error: raftcore_log::Error) -> Self {
        let is_locked = error.kind == raftcore_log::ErrorKind::Locked;
        let detail = is_locked.then_some(ErrorDetail::FolderLocked);
        Self { detail, ..Self::stopped(error.to_string()) }
    }
}
