//! The error of a command, with its exit code.

use std::fmt::Display;
use std::path::Path;

use raftcore_host::ErrorKind;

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
}

impl Failure {
    pub(crate) fn new(code: Code, message: impl Into<String>) -> Self {
        Self { code, message: message.into() }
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
    pub(crate) fn of_call(error: &raftcore_host::Error) -> Self {
        let code = match error.kind {
            ErrorKind::OutcomeUnknown => Code::Unknown,
            ErrorKind::Misuse => Code::Usage,
            _ => Code::Failed,
        };
        // Reword `CannotContinue` errors to name the host. The library's wording would suggest that
        // the `raftcore` tool itself cannot continue.
        if error.kind == ErrorKind::CannotContinue {
            return Self::new(
                code,
                format!("the host cannot continue: {}", for_tool(&error.reason)),
            );
        }
        Self::new(code, for_tool(&error.to_string()))
    }
}

/// Rewrites a library message for users of the tool: API names such as `add_member` are replaced
/// with the matching `raftcore` commands.
pub(crate) fn for_tool(text: &str) -> String {
    // The phrases with "call" come from peers/handshake.rs, rules/waits.rs and
    // group/running/calls.rs in raft-host/src/engine.
    text.replace("call add_member", "run add_member")
        .replace("add_member", "`raftcore members add`")
        .replace("add_learner", "`raftcore members add --learner`")
        .replace("call recover_lost_quorum", "run recover_lost_quorum")
        .replace("recover_lost_quorum", "`raftcore recover`")
}

/// Converts the error of a library call that the tool made itself, on a folder or a backup.
impl From<raftcore_host::Error> for Failure {
    fn from(error: raftcore_host::Error) -> Self {
        Self::failed(error.reason)
    }
}

impl From<raftcore_log::Error> for Failure {
    fn from(error: raftcore_log::Error) -> Self {
        Self::failed(error.to_string())
    }
}
