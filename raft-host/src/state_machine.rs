//! The state machine trait that a program implements.

use std::fmt;
use std::io::{self, Read, Write};
use std::time::Duration;

/// The replicated part of a program. All members apply the same commands in the same order, so
/// `apply` must depend on nothing else: no clock, no randomness, no files that other members lack.
///
/// The host calls it from one thread at a time, and always from the same thread with
/// [`Options::single_thread`](crate::Options::single_thread). Blocking calls on the host fail
/// inside its methods.
pub trait StateMachine: Send {
    /// Applies a command. The result goes to the caller of `propose`, on whichever member that is.
    ///
    /// # Errors
    /// [`ApplyError::Rejected`] goes to the caller as well; it must be returned before anything is
    /// changed. [`ApplyError::Failed`] stops this member.
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError>;

    /// Applies commands that were committed together, and adds one result for each, in order.
    /// Bindings override it to cross the language boundary once per batch. After a failure or a
    /// panic, the number of results identifies the failed command. A failure after the results of
    /// all commands fails the whole batch: no result counts, and no command is blamed.
    fn apply_many(
        &mut self,
        commands: &[(&[u8], At)],
        results: &mut Vec<Result<Vec<u8>, ApplyError>>,
    ) {
        for (command, at) in commands {
            let result = self.apply(command, *at);
            let has_failed = matches!(result, Err(ApplyError::Failed(_)));
            results.push(result);
            if has_failed {
                return;
            }
        }
    }

    /// Runs a query. It sees every command that was acknowledged before the read started.
    fn read(&self, query: &[u8]) -> Vec<u8> {
        let _ = query;
        Vec::new()
    }

    /// Writes the whole state, for members that are behind and for a restart. Commands wait
    /// meanwhile; see [`freeze`](Self::freeze).
    ///
    /// # Errors
    /// Returns the errors of `out`. The host then retries the snapshot later.
    fn save(&self, out: &mut dyn Write) -> io::Result<()>;

    /// Replaces the whole state with one that [`save`](Self::save) wrote, on this member or
    /// another.
    ///
    /// # Errors
    /// An error stops this member.
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()>;

    /// Returns a point-in-time copy of the state, which is written while commands are still
    /// applied. It must write the same as [`save`](Self::save) would. The default is `None`: there
    /// is no cheap copy.
    fn freeze(&self) -> Option<Frozen> {
        None
    }

    /// For a state machine with its own durable storage: makes all applied commands durable,
    /// together with `mark`, in one transaction, and returns whether it did. Commands applied since
    /// the last call must not survive a crash without a matching mark. The default stores nothing.
    ///
    /// # Errors
    /// An error stops this member.
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let _ = mark;
        Ok(false)
    }

    /// Returns the mark of the last successful [`persist`](Self::persist). It is called once at
    /// startup. Commands after that mark are applied again.
    ///
    /// # Errors
    /// An error stops this member.
    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// When [`on_deadline`](Self::on_deadline) is due next, as Unix time like [`At::time`]. It must
    /// depend on the state alone. The host calls this after each batch of commands, so it should be
    /// cheap. The default is `None`: there is no deadline.
    fn next_deadline(&self) -> Option<Duration> {
        None
    }

    /// Called when `at.time` has reached the [`next_deadline`](Self::next_deadline), at the same
    /// log position on all members. It counts as a command, and should handle everything that is
    /// due. Without a leader it is delayed, and other commands may be applied between the deadline
    /// and this call.
    ///
    /// # Errors
    /// An error stops this member.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let _ = at;
        Ok(())
    }

    /// The newest version of the state machine that this program supports. It is called once, when
    /// the group opens. A group starts at version 1, and keeps it until
    /// [`Group::upgrade`](crate::Group::upgrade). The default is 1.
    fn machine_version(&self) -> u32 {
        1
    }

    /// Sets the active version for all later calls. It is 1 until the first call, and only
    /// increases. The host calls this at the log position where the version is raised, before it
    /// uses a stored state of a version above 1, and again after `restore`. So it may be called
    /// several times with one version: convert the state only if that has not been done.
    ///
    /// # Errors
    /// An error stops this member.
    fn on_version(&mut self, version: u32) -> io::Result<()> {
        let _ = version;
        Ok(())
    }

    /// Bytes that are equal for equal states, for [`Group::verify`](crate::Group::verify). The
    /// default is `None`: the host hashes what [`save`](Self::save) writes. That is wrong if equal
    /// states save different bytes, as a hash map does.
    ///
    /// # Errors
    /// After an error this member reports no digest, and keeps running.
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Tells a language binding the version of the host's format that is active in the group. It is
    /// 1 until the first call. Every member can read the encodings of that version, so `save`,
    /// `freeze` and results may use them from now on. A state machine that encodes its own bytes
    /// ignores this.
    #[doc(hidden)]
    fn set_format_version(&mut self, version: u32) {
        let _ = version;
    }

    /// Runs the function of a read. The test kit overrides it to compare the state before and
    /// after.
    #[doc(hidden)]
    fn run_read_function(&self, read: Box<dyn FnOnce() + Send>) {
        read();
    }
}

/// A point-in-time copy of a state, which another thread writes.
pub type Frozen = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// The position and time of a command in its group's history. They are the same on all members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct At {
    /// The number of the command, counted from one.
    pub index: u64,
    /// The Unix time at which the leader accepted the command. It never decreases.
    pub time: Duration,
}

/// Why a state machine did not apply a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyError {
    /// The command is rejected and nothing was changed. The bytes go to the caller.
    Rejected(Vec<u8>),
    /// A local failure, which other members may not have. This member stops, and reports the
    /// message.
    ///
    /// If the program does not understand the command, write "command N cannot be decoded", with
    /// its [`At::index`]. The host and the CLI then advise running another program version instead
    /// of skipping the command.
    Failed(String),
}

impl ApplyError {
    /// Creates a rejection from a message.
    #[must_use]
    pub fn rejected(text: impl fmt::Display) -> Self {
        Self::Rejected(text.to_string().into_bytes())
    }
}

impl From<io::Error> for ApplyError {
    fn from(error: io::Error) -> Self {
        Self::Failed(error.to_string())
    }
}
