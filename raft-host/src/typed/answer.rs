//! The results of typed commands and reads.

use std::fmt;
use std::marker::PhantomData;
use std::pin::Pin;
use std::task::{Context, Poll};

use super::codec::decode_answer;
use super::machine::StateMachine;
use crate::types::error::ErrorKind;

/// The result of a typed command: the state machine's output, or an error.
pub type Answer<S> = Result<<S as StateMachine>::Output, Error<<S as StateMachine>::Rejection>>;

/// Why a typed command has no result.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Error<R> {
    /// The state machine rejected the command, before it changed anything.
    Rejected(R),
    /// An error other than a rejection by the state machine. The error's `kind` shows whether the
    /// command may have been applied.
    Host(crate::Error),
}

impl<R> Error<R> {
    /// The error's category, which tells whether the command may have been applied.
    #[must_use]
    pub const fn kind(&self) -> ErrorKind {
        match self {
            Self::Rejected(_) => ErrorKind::Rejected,
            Self::Host(error) => error.kind,
        }
    }
}

impl<R> From<crate::Error> for Error<R> {
    fn from(error: crate::Error) -> Self {
        Self::Host(error)
    }
}

impl<R: fmt::Debug> fmt::Display for Error<R> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Rejected(rejection) => write!(f, "rejected: {rejection:?}"),
            Self::Host(error) => error.fmt(f),
        }
    }
}

impl<R: fmt::Debug> std::error::Error for Error<R> {}

/// The future result of a typed command. Block on it with `wait`, or use `.await` in async code.
#[must_use = "the command may not be committed yet: use `.await` or `wait`, or `drop` to ignore it"]
pub struct Proposal<S> {
    pending: crate::Pending,
    machine: PhantomData<fn() -> S>,
}

impl<S: StateMachine> Proposal<S> {
    /// Wraps a pending call, or the error that prevented the call.
    pub(super) fn new(call: Result<crate::Pending, crate::Error>) -> Self {
        let refused = |error| crate::Pending::of(|callback| callback(Err(error)));
        Self { pending: call.unwrap_or_else(refused), machine: PhantomData }
    }

    /// Waits for the result, as [`Pending::wait`](crate::Pending::wait) does.
    ///
    /// # Errors
    /// Fails if the proposed command was rejected, or if the call failed.
    pub fn wait(self) -> Answer<S> {
        decode::<S>(self.pending.wait())
    }
}

impl<S: StateMachine> Future for Proposal<S> {
    type Output = Answer<S>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Answer<S>> {
        Pin::new(&mut self.pending).poll(context).map(decode::<S>)
    }
}

impl<S> fmt::Debug for Proposal<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Proposal").field(&self.pending).finish()
    }
}

/// The pending result of a read. Call [`wait`](Self::wait) to block until it arrives, or use
/// `.await` in async code.
#[derive(Debug)]
#[must_use = "the read may not have run yet: use `.await` or `wait`"]
pub struct Reading<T>(pub(super) crate::Pending<crate::Answer<T>>);

impl<T: Send + 'static> Reading<T> {
    /// Waits for the result, as [`Pending::wait`](crate::Pending::wait) does.
    ///
    /// # Errors
    /// Fails with the same errors as [`Group::read`](super::Group::read).
    pub fn wait(self) -> crate::Answer<T> {
        self.0.wait()?
    }
}

impl<T> Future for Reading<T> {
    type Output = crate::Answer<T>;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<crate::Answer<T>> {
        Pin::new(&mut self.0).poll(context).map(|answer| answer?)
    }
}

/// Wraps a typed callback, so that it accepts the encoded result.
pub(super) fn decoding<S: StateMachine>(
    callback: impl FnOnce(Answer<S>) + Send + 'static,
) -> crate::Callback {
    Box::new(move |answer| callback(decode::<S>(answer)))
}

pub(super) fn decode<S: StateMachine>(answer: crate::Answer) -> Answer<S> {
    match answer {
        // If the result cannot be decoded, report `OutcomeUnknown`. The command was applied, so the
        // error kind must not promise that nothing was changed.
        Ok(bytes) => decode_answer(&bytes).map_err(|why| {
            let reason = format!("the command was applied, but its result {why}");
            crate::Error::unknown(reason).into()
        }),
        Err(error) if error.kind == ErrorKind::Rejected => match decode_answer(&error.rejection) {
            Ok(rejection) => Err(Error::Rejected(rejection)),
            Err(why) => {
                Err(crate::Error { reason: format!("the rejection {why}"), ..error }.into())
            }
        },
        Err(error) => Err(error.into()),
    }
}
