//! The handle of a typed group.

use std::fmt;
use std::ops::Deref;
use std::sync::{Mutex, Weak};
use std::time::Duration;

use super::answer::{Answer, Proposal, Reading, decode, decoding};
use super::codec::encode_command;
use super::machine::StateMachine;
use super::session::Session;
use crate::runtime::pending::Pending;
use crate::types::error::Error;
use crate::types::lock;

/// A [group](crate::Group) whose commands and reads use the types of its state machine. It
/// dereferences to the untyped group, which provides the methods that need no types, such as
/// `status`, `lead` and `add_member`.
pub struct Group<S> {
    group: crate::Group,
    /// A weak reference to the state machine, because the host owns it and drops it when the group
    /// closes.
    state: Weak<Mutex<S>>,
}

impl<S: StateMachine> Group<S> {
    pub(super) const fn new(group: crate::Group, state: Weak<Mutex<S>>) -> Self {
        Self { group, state }
    }

    /// Returns a handle whose calls have this timeout. See [`crate::Group::with_timeout`].
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self::new(self.group.with_timeout(timeout), self.state.clone())
    }

    /// Returns a handle whose reads need no quorum, and may be stale. Each read waits until this
    /// member has applied the command with the index `min_index`. See [`crate::Group::local`].
    #[must_use]
    pub fn local(&self, min_index: u64) -> Self {
        Self::new(self.group.local(min_index), self.state.clone())
    }

    /// Replicates a typed command and returns its result, like [`crate::Group::propose`].
    ///
    /// # Errors
    /// Fails with the errors of [`crate::Group::propose`]. Also fails with
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) if the command does not survive a round trip
    /// through encoding and decoding, or is nested more than 128 levels deep. For a value that
    /// cannot be encoded or decoded, the message gives the field path.
    pub fn propose(&self, command: &S::Command) -> Answer<S> {
        decode::<S>(self.group.propose(encode_command(command)?))
    }

    /// Like [`propose`](Self::propose), but does not wait for the result.
    pub fn propose_async(&self, command: &S::Command) -> Proposal<S> {
        Proposal::new(encode_command(command).map(|bytes| self.group.propose_async(bytes)))
    }

    /// Like [`propose`](Self::propose), but passes the result to a callback, which runs on one of
    /// the host's threads.
    pub fn propose_with(
        &self,
        command: &S::Command,
        callback: impl FnOnce(Answer<S>) + Send + 'static,
    ) {
        match encode_command(command) {
            Ok(bytes) => self.group.propose_with(bytes, decoding::<S>(callback)),
            Err(error) => callback(Err(error.into())),
        }
    }

    /// Proposes a command that is applied once per `request_id`, like
    /// [`crate::Group::propose_once`]. A retried command must encode to the same bytes as the first
    /// attempt. A command that contains a `HashMap` does not guarantee that.
    ///
    /// # Errors
    /// Fails with the errors of [`crate::Group::propose_once`] and of [`propose`](Self::propose).
    pub fn propose_once(&self, request_id: impl AsRef<[u8]>, command: &S::Command) -> Answer<S> {
        decode::<S>(self.group.propose_once(request_id.as_ref(), encode_command(command)?))
    }

    /// Like [`propose_once`](Self::propose_once), but does not wait for the result.
    pub fn propose_once_async(
        &self,
        request_id: impl AsRef<[u8]>,
        command: &S::Command,
    ) -> Proposal<S> {
        let bytes = encode_command(command);
        Proposal::new(bytes.map(|bytes| self.group.propose_once_async(request_id.as_ref(), bytes)))
    }

    /// Like [`propose_once`](Self::propose_once), but passes the result to a callback.
    pub fn propose_once_with(
        &self,
        request_id: impl AsRef<[u8]>,
        command: &S::Command,
        callback: impl FnOnce(Answer<S>) + Send + 'static,
    ) {
        match encode_command(command) {
            Ok(bytes) => {
                self.group.propose_once_with(request_id.as_ref(), bytes, decoding::<S>(callback));
            }
            Err(error) => callback(Err(error.into())),
        }
    }

    /// Runs a function on the state, and returns the function's result. The state includes every
    /// command that any member has acknowledged before this call, unless the handle is
    /// [`local`](Self::local).
    ///
    /// The `read` function runs on one of the host's threads, never concurrently with `apply`. It
    /// may run, or be dropped, after the call has timed out.
    ///
    /// # Errors
    /// Fails with the same errors as [`crate::Group::read_fn`].
    pub fn read<T: Send + 'static>(
        &self,
        read: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Result<T, Error> {
        self.group.read_fn(self.on_state(read))?
    }

    /// Like [`read`](Self::read), but does not wait for the result.
    pub fn read_async<T: Send + 'static>(
        &self,
        read: impl FnOnce(&S) -> T + Send + 'static,
    ) -> Reading<T> {
        Reading(self.group.read_fn_async(self.on_state(read)))
    }

    /// Like [`read`](Self::read), but passes the result to a callback, which runs on one of the
    /// host's threads.
    pub fn read_with<T: Send + 'static>(
        &self,
        read: impl FnOnce(&S) -> T + Send + 'static,
        callback: impl FnOnce(Result<T, Error>) + Send + 'static,
    ) {
        let callback = |answer: Result<_, _>| callback(answer.and_then(|answer| answer));
        self.group.read_fn_with(self.on_state(read), Box::new(callback));
    }

    fn on_state<T, F: FnOnce(&S) -> T>(
        &self,
        read: F,
    ) -> impl FnOnce() -> Result<T, Error> + use<S, T, F> {
        let state = self.state.clone();
        move || {
            let closed =
                "this handle's group was closed: open the group again, and use the new handle";
            let state = state.upgrade().ok_or_else(|| Error::misuse(closed))?;
            let result = read(&lock(&state));
            Ok(result)
        }
    }

    /// Opens a client session for typed commands, like [`crate::Group::session`].
    ///
    /// # Errors
    /// Fails with the same errors as [`crate::Group::propose`].
    pub fn session(&self) -> Result<Session<S>, Error> {
        self.group.session().map(Session::new)
    }

    /// Like [`session`](Self::session), but does not wait for the result.
    pub fn session_async(&self) -> Pending<Session<S>> {
        Pending::of(|callback| self.session_with(callback))
    }

    /// Like [`session`](Self::session), but passes the result to a callback.
    pub fn session_with(&self, callback: impl FnOnce(Result<Session<S>, Error>) + Send + 'static) {
        self.group.session_with(Box::new(|session| callback(session.map(Session::new))));
    }
}

impl<S> Deref for Group<S> {
    type Target = crate::Group;

    fn deref(&self) -> &crate::Group {
        &self.group
    }
}

impl<S> Clone for Group<S> {
    fn clone(&self) -> Self {
        Self { group: self.group.clone(), state: self.state.clone() }
    }
}

impl<S> fmt::Debug for Group<S> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.group.fmt(f)
    }
}
