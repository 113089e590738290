//! The error of a command, with its exit code.

use std::fmt::Display;
use std::path::Path;

use raftcore_host::{Error, ErrorKind};

use crate::wording::for_tool;

pub(crate) type Result<T> = std::result::Result<T, Failure>;

/// A non-zero exit code. The numeric values are stable.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Code {
    Failed = 1,
    Usage = 2,
    Unreachable = 3,
    Unknown = 4,
    Declined = 5,
}

/// The descriptions of the exit codes, indexed by code.
pub(crate) const MEANINGS: [&str; 6] = [
    "Success; or the check has passed.",
    "The command failed or was refused; or the check has failed.",
    "Invalid arguments.",
    "The host is stopped or unreachable; or it is running and must be stopped.",
    "The outcome is unknown, as after a timeout. Check the status, or repeat the command.",
    "The command was not confirmed. Nothing was changed.",
];

#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) code: Code,
    /// The cause of the failure and its remedy. Control characters in this text are escaped later,
    /// when it is printed.
    pub(crate) message: String,
    /// The error of a call that a running host has not accepted.
    pub(crate) refusal: Option<Error>,
}

impl Failure {
    pub(crate) fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into(), refusal: None }
    }

    pub(crate) fn failed(message: impl Into<String>) -> Self {
        Self::new(Code::Failed, message)
    }

    pub(crate) fn usage(message: impl Into<String>) -> Self {
        Self::new(Code::Usage, message)
    }

    pub(crate) fn at(path: &Path, cause: impl Display) -> Self {
        Self::failed(format!("{}: {cause}", path.display()))
    }

    /// Converts an error that a running host has returned.
    pub(crate) fn of_call(mut error: Error) -> Self {
        let code = match error.kind {
            ErrorKind::OutcomeUnknown => Code::Unknown,
            ErrorKind::Misuse => Code::Usage,
            _ => Code::Failed,
        };
        error.reason = for_tool(&error.reason);
        let message = match error.kind {
            // The library's wording would suggest that the tool itself cannot continue.
            ErrorKind::CannotContinue => format!("the host cannot continue: {}", error.reason),
            _ => error.to_string(),
        };
        Self { code, message, refusal: (error.kind == ErrorKind::NotAccepted).then_some(error) }
    }
}

/// Converts the error of a library call that the tool made itself, on a folder or a backup.
impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Self::failed(error.reason)
    }
}

impl From<raftcore_log::Error> for Failure {
    fn from(error: raftcore_log::Error) -> Self {
        Self::failed(error.to_string())
    }
}
