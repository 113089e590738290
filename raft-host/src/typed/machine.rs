//! The traits of a typed state machine, and the adapter that gives it to the host.

use std::io::{self, Read, Write};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::codec;
use crate::calls::lock;
use crate::state_machine::{At, Frozen};

/// A [state machine](crate::StateMachine) with the program's own types. The same rules hold:
/// `apply` must be deterministic, and the host calls one method at a time.
pub trait StateMachine: Snapshot + Send + 'static {
    /// The argument of `propose`. The log keeps commands, so later program versions must still
    /// decode them.
    type Command: Serialize + DeserializeOwned;
    /// The result of `propose`.
    type Output: Serialize + DeserializeOwned + Send;
    /// The reason why `apply` rejects a command; `()` if it never does.
    type Rejection: Serialize + DeserializeOwned + Send;

    /// Applies a command.
    ///
    /// # Errors
    /// [`ApplyError::Rejected`] goes to the caller; it must be returned before anything is changed.
    /// [`ApplyError::Failed`] stops this member.
    fn apply(
        &mut self,
        command: Self::Command,
        at: At,
    ) -> Result<Self::Output, ApplyError<Self::Rejection>>;

    /// As [`crate::StateMachine::next_deadline`].
    fn next_deadline(&self) -> Option<Duration> {
        None
    }

    /// As [`crate::StateMachine::on_deadline`].
    ///
    /// # Errors
    /// An error stops this member.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let _ = at;
        Ok(())
    }

    /// As [`crate::StateMachine::freeze`]. The function calls [`Snapshot::save`] on a copy.
    fn freeze(&self) -> Option<Frozen> {
        None
    }

    /// As [`crate::StateMachine::persist`].
    ///
    /// # Errors
    /// An error stops this member.
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let _ = mark;
        Ok(false)
    }

    /// As [`crate::StateMachine::persisted`].
    ///
    /// # Errors
    /// An error stops this member.
    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// As [`crate::StateMachine::machine_version`].
    fn machine_version(&self) -> u32 {
        1
    }

    /// As [`crate::StateMachine::on_version`].
    ///
    /// # Errors
    /// An error stops this member.
    fn on_version(&mut self, version: u32) -> io::Result<()> {
        let _ = version;
        Ok(())
    }

    /// As [`crate::StateMachine::state_digest`]. A state with a `HashMap` or a `HashSet` needs it.
    ///
    /// # Errors
    /// After an error this member reports no digest, and keeps running.
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }
}

/// Writes and reads the whole state. Every type that derives `Serialize` and `Deserialize` has this
/// trait. Implement it for a state that serde cannot encode, such as a database.
pub trait Snapshot {
    /// As [`crate::StateMachine::save`].
    ///
    /// # Errors
    /// After an error, the host retries the snapshot later.
    fn save(&self, out: &mut dyn Write) -> io::Result<()>;

    /// As [`crate::StateMachine::restore`].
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
    /// A local failure, which other members may not have. This member stops, and reports the
    /// message.
    Failed(String),
}

impl<R> From<io::Error> for ApplyError<R> {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}

/// Adapts a typed state machine to the byte-level trait. Reads share the state, but never run
/// concurrently with a method, so the lock is uncontended.
pub(super) struct Adapter<S>(pub(super) Arc<Mutex<S>>);

impl<S: StateMachine> crate::StateMachine for Adapter<S> {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, crate::ApplyError> {
        // Fail instead of rejecting: a rejection would make this member diverge from members that
        // can decode the command.
        let command = codec::decode_command(command).map_err(|why| {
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
}
