//! Why a command has failed, and the exit code that says so.

use std::fmt::Display;
use std::path::Path;

use raftcore_host::ErrorKind;

pub(crate) type Result<T> = std::result::Result<T, Failure>;

/// An exit code other than zero. The numbers never change their meaning.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Code {
    Failed = 1,
    Usage = 2,
    Unreachable = 3,
    Unknown = 4,
    Declined = 5,
}

/// The meanings of the exit codes, from zero on.
pub(crate) const MEANINGS: [&str; 6] = [
    "Done; or the answer is yes.",
    "Failed or refused; or the answer is no.",
    "Wrong arguments.",
    "The host does not run or cannot be reached; or it runs and must be stopped.",
    "The outcome is unknown, as after a timeout. Look at the status, or repeat the command.",
    "The question was not answered with yes. Nothing was changed.",
];

#[derive(Clone, Debug)]
pub(crate) struct Failure {
    pub(crate) code: Code,
    /// The cause and the cure. It is not escaped yet.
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

    /// The error of a call that a running host has made.
    pub(crate) fn of_call(error: &raftcore_host::Error) -> Self {
        let code = match error.kind {
            ErrorKind::OutcomeUnknown => Code::Unknown,
            ErrorKind::Misuse => Code::Usage,
            _ => Code::Failed,
        };
        // The library's words for this kind would be read as being about the tool's process.
        if error.kind == ErrorKind::CannotContinue {
            return Self::new(
                code,
                format!("the host cannot continue: {}", for_tool(&error.reason)),
            );
        }
        Self::new(code, for_tool(&error.to_string()))
    }
}

/// A text of the library, with the tool's command in place of the call that it recommends.
pub(crate) fn for_tool(text: &str) -> String {
    text.replace("call add_member", "run add_member")
        .replace("add_member", "`raftcore members add`")
        .replace("call recover_lost_quorum", "run recover_lost_quorum")
        .replace("recover_lost_quorum", "`raftcore recover`")
}

/// The error of a call that the tool itself has made, on a folder or a backup.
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
