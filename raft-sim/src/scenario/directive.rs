//! Typed access to the arguments of a directive (a command in a scenario file), and the `Failure`
//! type of scenario commands.

use std::str::FromStr;

use raftcore::NodeId;

use super::parser::{Arg, Directive};

/// Why a command failed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Failure {
    /// An error that a scenario may expect: its text becomes part of the command's output.
    Told(String),
    /// The command cannot be run, so the whole scenario file fails at the command's line.
    Broken(String),
}

/// The result of a command.
pub(crate) type Outcome = Result<(), Failure>;

impl Failure {
    pub(crate) fn told(text: impl ToString) -> Self {
        Self::Told(text.to_string())
    }

    pub(crate) fn broken(text: impl ToString) -> Self {
        Self::Broken(text.to_string())
    }
}

impl Directive {
    /// Returns the argument at position `at`, which must be a bare word, not `key=value`.
    pub(crate) fn word(&self, at: usize) -> Result<&str, Failure> {
        match self.args.get(at) {
            Some(Arg { key, values }) if values.is_empty() => Ok(key),
            _ => Err(Failure::broken(format!("argument {} is missing", at + 1))),
        }
    }

    /// Parses the argument at this position as a number.
    pub(crate) fn number<T: FromStr>(&self, at: usize) -> Result<T, Failure> {
        parsed(self.word(at)?)
    }

    /// Parses all bare arguments (those without `=value`) as node ids.
    pub(crate) fn ids(&self) -> Result<Vec<u64>, Failure> {
        self.args.iter().filter(|arg| arg.values.is_empty()).map(|arg| parsed(&arg.key)).collect()
    }

    /// Returns the `key=value` arguments as pairs. An argument with a list of values yields one
    /// pair for each value.
    pub(crate) fn options(&self) -> impl Iterator<Item = (&str, &str)> {
        self.args
            .iter()
            .flat_map(|arg| arg.values.iter().map(|value| (arg.key.as_str(), value.as_str())))
    }

    /// The value of a required option.
    pub(crate) fn option<T: FromStr>(&self, name: &str) -> Result<T, Failure> {
        match self.options().filter(|(key, _)| *key == name).map(|(_, value)| value).next() {
            Some(value) => parsed(value),
            None => Err(Failure::broken(format!("{name}= is missing"))),
        }
    }
}

/// Parses a value.
pub(crate) fn parsed<T: FromStr>(text: &str) -> Result<T, Failure> {
    text.parse().map_err(|_| Failure::broken(format!("invalid value {text}")))
}

/// Parses the id of a member.
pub(crate) fn member(number: u64) -> Result<NodeId, Failure> {
    NodeId::new(number).ok_or_else(|| Failure::broken(format!("no member has the id {number}")))
}

/// Parses a boolean.
pub(crate) fn flag(text: &str) -> Result<bool, Failure> {
    match text {
        "1" | "t" | "T" | "true" | "True" | "TRUE" => Ok(true),
        "0" | "f" | "F" | "false" | "False" | "FALSE" => Ok(false),
        _ => Err(Failure::broken(format!("{text} is neither true nor false"))),
    }
}
