//! The error type that the bodies of all exported functions return.

use std::borrow::Cow;
use std::{fmt, io};

use crate::abi::status::{self, raftcore_status};

/// The error of an exported function. It is boxed to keep the `Result` of a successful call small.
#[derive(Debug)]
pub(crate) struct Failure(Box<Reason>);

/// The contents of a `raftcore_error`, before the message is truncated.
#[derive(Debug)]
struct Reason {
    status: raftcore_status,
    detail: i32,
    text: Cow<'static, str>,
}

impl Failure {
    #[cold]
    pub(crate) fn new(status: raftcore_status, text: impl Into<Cow<'static, str>>) -> Self {
        Self(Box::new(Reason { status, detail: 0, text: text.into() }))
    }

    pub(crate) fn with_detail(mut self, detail: i32) -> Self {
        self.0.detail = detail;
        self
    }

    /// Creates the error for a required pointer, called `name`, that is NULL.
    #[cold]
    pub(crate) fn null(name: &str) -> Self {
        Self::new(status::RAFTCORE_ERR_NULL, format!("{name} is NULL"))
    }

    /// Creates the error for an argument or field, called `name`, that has the invalid value `got`.
    #[cold]
    pub(crate) fn number(name: &str, got: impl fmt::Display) -> Self {
        Self::new(status::RAFTCORE_ERR_ENUM, format!("{name}: invalid value {got}"))
    }

    /// Creates the error for a system call that has just failed, from the current errno.
    #[cfg(unix)]
    pub(crate) fn os(what: &str) -> Self {
        Self::io(what, &io::Error::last_os_error())
    }

    /// Creates the error for a system call that failed with `error`.
    pub(crate) fn io(what: &str, error: &io::Error) -> Self {
        let errno = error.raw_os_error().unwrap_or_default();
        Self::new(status::RAFTCORE_ERR_OS, format!("{what}: {error}")).with_detail(errno)
    }

    pub(crate) const fn status(&self) -> raftcore_status {
        self.0.status
    }

    pub(crate) const fn detail(&self) -> i32 {
        self.0.detail
    }

    pub(crate) fn text(&self) -> &str {
        &self.0.text
    }

    pub(crate) fn into_text(self) -> String {
        self.0.text.into_owned()
    }
}

impl From<raftcore::Error> for Failure {
    #[cold]
    fn from(error: raftcore::Error) -> Self {
        let (number, detail) = status::of(&error);
        Self::new(number, error.to_string()).with_detail(detail)
    }
}

impl From<raftcore::StorageError> for Failure {
    fn from(error: raftcore::StorageError) -> Self {
        raftcore::Error::from(error).into()
    }
}

impl From<raftcore_log::Error> for Failure {
    #[cold]
    fn from(error: raftcore_log::Error) -> Self {
        let (number, detail) = status::of_log(&error);
        Self::new(number, error.to_string()).with_detail(detail)
    }
}

impl From<raftcore::DecodeError> for Failure {
    fn from(error: raftcore::DecodeError) -> Self {
        raftcore::Error::from(error).into()
    }
}
