//! What a program gives to the host.

use std::fmt;
use std::io::{self, Read, Write};
use std::time::Duration;

/// The replicated part of a program. All members apply the same commands in the same order, so
/// `apply` must depend on nothing else: no clock, no randomness, no files that others do not have.
///
/// The host calls it from one thread at a time, and always from the same with
/// [`Options::single_thread`](crate::Options::single_thread). Calls on the host that would wait
/// fail in here.
pub trait StateMachine: Send {
    /// Applies a command. What it returns goes to the caller of `propose`, on whichever member that
    /// is.
    ///
    /// # Errors
    /// [`ApplyError::Rejected`] goes to the caller as well; it must be returned before anything is
    /// changed. [`ApplyError::Failed`] stops this member.
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError>;

    /// Applies commands that were committed together: one result for each, in order. Bindings
    /// override it to cross the language boundary once for each batch. After a failure or a panic,
    /// the number of results tells which command has failed. A failure that follows the results of
    /// all commands is one of the whole batch: no result counts, and no command is named.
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

    /// Answers a query. It sees everything that was acknowledged before the query was asked.
    fn read(&self, query: &[u8]) -> Vec<u8> {
        let _ = query;
        Vec::new()
    }

    /// Writes the whole state, for members that are behind and for a restart. Commands wait
    /// meanwhile; see [`freeze`](Self::freeze).
    ///
    /// # Errors
    /// Those of the writer. The snapshot is tried again later.
    fn save(&self, out: &mut dyn Write) -> io::Result<()>;

    /// Replaces the whole state by one that [`save`](Self::save) wrote, on this member or another.
    ///
    /// # Errors
    /// An error stops this member.
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()>;

    /// Returns a point-in-time copy of the state, which is written while commands go on. It must
    /// write what [`save`](Self::save) would. The default is `None`: there is no cheap copy.
    fn freeze(&self) -> Option<Frozen> {
        None
    }

    /// For a state machine with a durable state of its own: makes everything that was applied
    /// durable, together with `mark`, in one transaction, and returns whether it did. What was
    /// applied since the last call must not survive a crash without it. The default keeps nothing.
    ///
    /// # Errors
    /// An error stops this member.
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let _ = mark;
        Ok(false)
    }

    /// The mark of the last [`persist`](Self::persist) that succeeded, asked once at the start.
    /// Commands after it are applied again.
    ///
    /// # Errors
    /// An error stops this member.
    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// When [`on_deadline`](Self::on_deadline) is due next, as a time since 1970 like
    /// [`At::time`]. It must follow from the state alone. The host asks after each batch of
    /// commands, so it should be cheap. The default is `None`: there is no deadline.
    fn next_deadline(&self) -> Option<Duration> {
        None
    }

    /// Called when `at.time` has reached the [`next_deadline`](Self::next_deadline), at the same
    /// place in the log on all members. It counts as a command, and should deal with all that is
    /// due. Without a leader it is late, and other commands may come between the deadline and it.
    ///
    /// # Errors
    /// An error stops this member.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let _ = at;
        Ok(())
    }

    /// The latest version of the state machine that this program supports. It is asked once, when
    /// the group opens. A group begins with version 1, and keeps it until
    /// [`Group::upgrade`](crate::Group::upgrade). The default is 1.
    fn machine_version(&self) -> u32 {
        1
    }

    /// Tells the version that is in force for all later calls. It is 1 until the first call, and
    /// only rises. The host calls this at the place in the log where the version rises, before it
    /// uses a stored state of a later version than 1, and again after `restore`. So it may come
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
    /// This member gives no digest, and goes on.
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Tells a language binding the host's format version that is in force in the group. It is 1
    /// until the first call. Every member can read what that version defines, so `save`, `freeze`
    /// and results may use it from now on. A state machine that encodes its own bytes ignores it.
    #[doc(hidden)]
    fn set_format_version(&mut self, version: u32) {
        let _ = version;
    }

    /// Runs the function of a read. The test kit looks at the state before and after it.
    #[doc(hidden)]
    fn run_read_function(&self, read: Box<dyn FnOnce() + Send>) {
        read();
    }
}

/// A point-in-time copy of a state, which another thread writes.
pub type Frozen = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// The place of a command in the history of its group: the same on all members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct At {
    /// The number of the command, counted from one.
    pub index: u64,
    /// The time at which the leader took the command, since 1970. It never goes back.
    pub time: Duration,
}

/// Why a state machine did not apply a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyError {
    /// The command is refused and nothing was changed. The bytes go to the caller.
    Rejected(Vec<u8>),
    /// A local failure, which other members may not have. This member stops, and reports the text.
    ///
    /// If the program does not understand the command, write "command N cannot be decoded", with
    /// its [`At::index`]. The host and the tool then advise another program, and not a skip.
    Failed(String),
}

impl ApplyError {
    /// A rejection with a text.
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
