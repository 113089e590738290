//! The handle of a session with typed commands.

use std::fmt;
use std::marker::PhantomData;

use super::answer::{Answer, Proposal, decode, decoding};
use super::codec::encode_command;
use super::machine::StateMachine;

/// A [session](crate::Session) of a typed group. `propose` returns the command's number together
/// with its result. The number is 0 if the command was refused before it was sent, for example
/// because it cannot be encoded.
pub struct Session<S> {
    session: crate::Session,
    machine: PhantomData<fn() -> S>,
}

impl<S: StateMachine> Session<S> {
    pub(super) const fn new(session: crate::Session) -> Self {
        Self { session, machine: PhantomData }
    }

    /// Replicates a command. Returns its number in the session and its result, like
    /// [`crate::Session::propose`].
    pub fn propose(&self, command: &S::Command) -> (u64, Answer<S>) {
        let (number, answer) = match encode_command(command) {
            Ok(bytes) => self.session.propose(bytes),
            Err(error) => (0, Err(error)),
        };
        (number, decode::<S>(answer))
    }

    /// Like [`propose`](Self::propose), but does not wait for the result.
    pub fn propose_async(&self, command: &S::Command) -> (u64, Proposal<S>) {
        let sent = encode_command(command).map(|bytes| self.session.propose_async(bytes));
        (sent.as_ref().map_or(0, |(number, _)| *number), Proposal::new(sent.map(|sent| sent.1)))
    }

    /// Like [`propose`](Self::propose), but passes the result to a callback, which runs on one of
    /// the host's threads.
    pub fn propose_with(
        &self,
        command: &S::Command,
        callback: impl FnOnce(Answer<S>) + Send + 'static,
    ) -> u64 {
        match encode_command(command) {
            Ok(bytes) => self.session.propose_with(bytes, decoding::<S>(callback)),
            Err(error) => {
                callback(Err(error.into()));
                0
            }
        }
    }

    /// Retries a command whose outcome was unknown, like [`crate::Session::repeat`].
    ///
    /// # Errors
    /// An error applies only to this retry. The command may still have been applied by an earlier
    /// attempt.
    pub fn repeat(&self, number: u64, command: &S::Command) -> Answer<S> {
        decode::<S>(self.session.repeat(number, encode_command(command)?))
    }

    /// Like [`repeat`](Self::repeat), but does not wait for the result.
    pub fn repeat_async(&self, number: u64, command: &S::Command) -> Proposal<S> {
        Proposal::new(encode_command(command).map(|bytes| self.session.repeat_async(number, bytes)))
    }

    /// Like [`repeat`](Self::repeat), but passes the result to a callback, which runs on one of the
    /// host's threads.
    pub fn repeat_with(
        &self,
        number: u64,
        command: &S::Command,
        callback: impl FnOnce(Answer<S>) + Send + 'static,
    ) {
        match encode_command(command) {
            Ok(bytes) => self.session.repeat_with(number, bytes, decoding::<S>(callback)),
            Err(error) => callback(Err(error.into())),
        }
    }
}

impl<S> Clone for Session<S> {
    fn clone(&self) -> Self {
        Self { session: self.session.clone(), machine: PhantomData }
    }
}

impl<S> fmt::Debug for Session<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.session.fmt(f)
    }
}
