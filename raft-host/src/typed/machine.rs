//! The traits of a typed state machine, and the adapter to the byte-level trait that the host
//! calls.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec;
use crate::types::lock;
use crate::types::state_machine::{At, Frozen, RAN_DEFAULT};

/// A [state machine](crate::StateMachine) that uses the application's own types instead of bytes.
/// The rules of the byte-level trait apply: `apply` must be deterministic, and the host calls one
/// method at a time.
pub trait StateMachine: Snapshot + Send + 'static {
    /// The argument of `propose`. Commands are stored in the log, so later versions of the
    /// application must still be able to decode them.
    type Command: Serialize + DeserializeOwned;
    /// The result of `propose`.
    type Output: Serialize + DeserializeOwned + Send;
    /// The reason why `apply` rejects a command; `()` if it never does.
    type Rejection: Serialize + DeserializeOwned + Send;

    /// Applies a command.
    ///
    /// # Errors
    /// Return [`ApplyError::Rejected`] to send a rejection to the caller of `propose`. It must be
    /// returned before the state is changed. Returning [`ApplyError::Failed`] stops this member.
    fn apply(
        &mut self,
        command: Self::Command,
        at: At,
    ) -> Result<Self::Output, ApplyError<Self::Rejection>>;

    /// Returns the time at which the host should next call `on_deadline`. See
    /// [`crate::StateMachine::next_deadline`].
    fn next_deadline(&self) -> Option<Duration> {
        None
    }

    /// Called when the time from `next_deadline` is reached. See
    /// [`crate::StateMachine::on_deadline`].
    ///
    /// # Errors
    /// An error stops this member.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let _ = at;
        Ok(())
    }

    /// Like [`crate::StateMachine::freeze`], returns a function that saves a point-in-time copy of
    /// the state. The function should call [`Snapshot::save`] on the copy.
    fn freeze(&self) -> Option<Frozen> {
        None
    }

    /// Makes the applied commands durable in the state machine's own storage. See
    /// [`crate::StateMachine::persist`].
    ///
    /// # Errors
    /// Returning an error stops this member of the group.
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let _ = mark;
        RAN_DEFAULT.set(true);
        Ok(false)
    }

    /// Returns the `mark`, the host's record of the log position, that the last successful
    /// `persist` stored. See [`crate::StateMachine::persisted`].
    ///
    /// # Errors
    /// If this method returns an error, this member stops.
    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        RAN_DEFAULT.set(true);
        Ok(None)
    }

    /// Returns the newest supported state machine version. See
    /// [`crate::StateMachine::machine_version`].
    fn machine_version(&self) -> u32 {
        1
    }

    /// Sets the active state machine version. See [`crate::StateMachine::on_version`].
    ///
    /// # Errors
    /// If this method returns an error, this member stops.
    fn on_version(&mut self, version: u32) -> io::Result<()> {
        let _ = version;
        Ok(())
    }

    /// Returns a digest of the state, like [`crate::StateMachine::state_digest`]. Override this
    /// method if the state contains a `HashMap` or a `HashSet`. Otherwise equal states can appear
    /// to differ.
    ///
    /// # Errors
    /// If this method returns an error, the member reports no digest and keeps running.
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Like [`crate::StateMachine::freeze_digest`], returns a function that writes the digest of a
    /// point-in-time copy. Without `state_digest`, this can return [`freeze`](Self::freeze).
    fn freeze_digest(&self) -> Option<Frozen> {
        None
    }
}

/// Saves and restores the whole state. This trait is implemented automatically for every type that
/// derives `Serialize` and `Deserialize`. Implement it yourself for a state that serde cannot
/// encode, such as a database.
///
/// Serde cannot read everything that it writes, and the host stores such a snapshot too. So test
/// that `restore` reads what `save` writes.
pub trait Snapshot {
    /// Writes the whole state as a snapshot. See [`crate::StateMachine::save`].
    ///
    /// # Errors
    /// After an error, the host retries the snapshot later.
    fn save(&self, out: &mut dyn Write) -> io::Result<()>;

    /// Replaces the whole state with a snapshot that `save` wrote. See
    /// [`crate::StateMachine::restore`].
    ///
    /// # Errors
    /// An error stops this member.
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()>;
}

impl<T: Serialize + DeserializeOwned> Snapshot for T {
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        codec::write_state(self, out)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        *self = codec::read_state(from)?;
        Ok(())
    }
}

/// Why a typed state machine did not apply a command.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum ApplyError<R> {
    /// The command is rejected and nothing was changed. The value goes to the caller.
    Rejected(R),
    /// A local failure, which may not occur on other members. This member stops, and reports the
    /// message.
    Failed(String),
}

impl<R> From<io::Error> for ApplyError<R> {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Adapts a typed state machine to the byte-level trait. The state is in a mutex because the
/// closures passed to `Group::read` also access it. They never run concurrently with a state
/// machine method, so the lock is uncontended.
pub(super) struct Adapter<S>(pub(super) Arc<Mutex<S>>);

impl<S: StateMachine> crate::StateMachine for Adapter<S> {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, crate::ApplyError> {
        // Stop this member if it cannot decode the command. Rejecting the command would make this
        // member diverge from members that can decode it.
        let command = codec::decode_command(command).map_err(|why| {
            // raft-host/src/engine/failure.rs matches "command N cannot be decoded".
            crate::ApplyError::Failed(format!("command {} cannot be decoded: {why}", at.index))
        })?;
        match lock(&self.0).apply(command, at) {
            Ok(output) => Ok(codec::encode_answer(&output)),
            Err(ApplyError::Rejected(rejection)) => {
                Err(crate::ApplyError::Rejected(codec::encode_answer(&rejection)))
            }
            Err(ApplyError::Failed(reason)) => Err(crate::ApplyError::Failed(reason)),
        }
    }

    fn next_deadline(&self) -> Option<Duration> {
        lock(&self.0).next_deadline()
    }

    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        lock(&self.0).on_deadline(at)
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        lock(&self.0).save(out)
    }

    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        lock(&self.0).restore(from)
    }

    fn freeze(&self) -> Option<Frozen> {
        lock(&self.0).freeze()
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        lock(&self.0).persist(mark)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        lock(&self.0).persisted()
    }

    fn machine_version(&self) -> u32 {
        lock(&self.0).machine_version()
    }

    fn on_version(&mut self, version: u32) -> io::Result<()> {
        lock(&self.0).on_version(version)
    }

    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        lock(&self.0).state_digest()
    }

    fn freeze_digest(&self) -> Option<Frozen> {
        lock(&self.0).freeze_digest()
    }
}
