//! The state machine trait that an application implements.

use std::cell::Cell;
use std::fmt;
use std::io::{self, Read, Write};
use std::time::Duration;

thread_local! {
    /// Set by the default `persist` and `persisted`. Only so can the host learn that a state
    /// machine implements just one of them.
    pub(crate) static RAN_DEFAULT: Cell<bool> = const { Cell::new(false) };
}

/// The replicated part of an application. All members apply the same commands in the same order. So
/// `apply` must depend only on the commands and the state: no clock, no randomness, and no files
/// that other members do not have.
///
/// The host calls the state machine from one thread at a time. With
/// [`Options::single_thread`](crate::Options::single_thread), that is always the same thread. A
/// blocking call on the host fails if it is made from inside a state machine method.
pub trait StateMachine: Send {
    /// Applies a command. The result is returned to the caller of `propose`, on the member where
    /// that call was made.
    ///
    /// # Errors
    /// Return [`ApplyError::Rejected`] to send a rejection to the caller of `propose`. It must be
    /// returned before the state is changed. Returning [`ApplyError::Failed`] stops this member.
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError>;

    /// Applies consecutive commands, and appends one result per command to `results`, in order.
    /// Each member forms its own batches, so the state must not depend on where a batch ends.
    /// Bindings override this method to cross the language boundary once per batch.
    ///
    /// After a failure or a panic, the host uses the length of `results` to determine which command
    /// failed. To report a failure of the whole batch, append one extra failure after the last
    /// command's result. The host then discards all results, and blames no single command.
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

    /// Writes the whole state as a snapshot, which is used for restarts and for members that are
    /// behind. No commands are applied during the call; see [`freeze`](Self::freeze) to avoid that
    /// pause.
    ///
    /// # Errors
    /// Return any error from writing to `out`. The host then retries the snapshot later.
    fn save(&self, out: &mut dyn Write) -> io::Result<()>;

    /// Replaces the whole state with one that [`save`](Self::save) wrote, on this member or
    /// another.
    ///
    /// # Errors
    /// If this method returns an error, the member stops.
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()>;

    /// Returns a point-in-time copy of the state, which is written as a snapshot while commands
    /// continue to be applied. The copy must write the same bytes as [`save`](Self::save) would.
    /// The default returns `None`, which means that no cheap copy is available. The state machine
    /// is not dropped before its copies have been written or dropped.
    ///
    /// The host may drop the function without calling it, for example if it cannot create the
    /// snapshot's file. So release what the copy holds in a destructor.
    fn freeze(&self) -> Option<Frozen> {
        None
    }

    /// Makes all applied commands durable. Implement this method if the state machine has its own
    /// durable storage. `mark` is opaque data in which the host records the log position; it must
    /// be stored in the same transaction as the commands. A command's effects must never survive a
    /// crash without a mark that covers the command. Returns whether the commands and `mark` were
    /// stored. The default stores nothing and returns `false`.
    ///
    /// # Errors
    /// If this method returns an error, the member stops.
    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let _ = mark;
        RAN_DEFAULT.set(true);
        Ok(false)
    }

    /// Returns the `mark` that the last successful [`persist`](Self::persist) stored. The host
    /// calls this at startup, and may call it once more to check the first `persist`. The mark
    /// identifies a log position, and the host reapplies the commands after that position.
    ///
    /// Implement both methods or neither. A durable state machine without this one is refused when
    /// its group opens. With only this one, the member stops when `persist` is first due.
    ///
    /// # Errors
    /// If this method returns an error, the member stops.
    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        RAN_DEFAULT.set(true);
        Ok(None)
    }

    /// The state machine's timer: returns when [`on_deadline`](Self::on_deadline) should next be
    /// called, as Unix time like [`At::time`]. The result must depend on the state alone. The host
    /// calls this after each batch of commands, so it should be cheap. It must not change the
    /// state, because batches differ between members. The default is `None`: there is no deadline.
    fn next_deadline(&self) -> Option<Duration> {
        None
    }

    /// Called when `at.time` has reached the [`next_deadline`](Self::next_deadline), at the same
    /// log position on all members. The call counts as a command, and should handle all work that
    /// is due. The call is delayed while the group has no leader. Other commands may be applied
    /// between the deadline and this call.
    ///
    /// # Errors
    /// If this method returns an error, the member stops.
    fn on_deadline(&mut self, at: At) -> io::Result<()> {
        let _ = at;
        Ok(())
    }

    /// Returns the newest state machine version that this application supports. The host calls this
    /// once, when the group opens. A group starts at version 1, and stays at its version until
    /// [`Group::upgrade`](crate::Group::upgrade) is called. The default is 1.
    fn machine_version(&self) -> u32 {
        1
    }

    /// Sets the active state machine version for all later calls. The version is 1 until the first
    /// call, and only increases. The host calls this method in three cases: at the log position
    /// where the version is raised, before it uses a stored state whose version is above 1, and
    /// again after `restore`. So the same version may be passed several times. If a new version
    /// needs the state to be converted, convert it only if that has not happened yet.
    ///
    /// # Errors
    /// If this method returns an error, the member stops.
    fn on_version(&mut self, version: u32) -> io::Result<()> {
        let _ = version;
        Ok(())
    }

    /// Returns a digest of the state for [`Group::verify`](crate::Group::verify). Equal states must
    /// have equal digests. With the default, `None`, the host hashes the output of
    /// [`save`](Self::save). Override the default if equal states can save different bytes, as
    /// happens with a hash map.
    ///
    /// # Errors
    /// If this method returns an error, the member reports no digest and keeps running.
    fn state_digest(&self) -> io::Result<Option<Vec<u8>>> {
        Ok(None)
    }

    /// Returns a point-in-time copy of the state, from which another thread computes the digest
    /// while commands continue to be applied. The copy must write the bytes that
    /// [`state_digest`](Self::state_digest) would return now, or else that [`save`](Self::save)
    /// would write. So without `state_digest`, this can return [`freeze`](Self::freeze). With the
    /// default, `None`, commands wait for the digest.
    ///
    /// Each pending check holds a copy, up to 16 beside the snapshot's, so let the copies share
    /// their values with the state. Closing the group makes the copy's writes fail, and waits for
    /// it to return. If the copy fails, the member reports no digest and keeps running.
    fn freeze_digest(&self) -> Option<Frozen> {
        None
    }

    /// For language bindings: makes the state ready for `state_digest` without a `persist`, and
    /// returns whether it has done so. If not, the host calls `persist`. An error stops the member.
    #[doc(hidden)]
    fn flush_for_digest(&mut self) -> io::Result<bool> {
        Ok(false)
    }

    /// For language bindings: the host calls this to tell the state machine the group's active data
    /// format version. Assume version 1 until the first call. Every member can decode data in the
    /// active version. So after this call, `save`, `freeze` and command results may use that
    /// version's encodings. A state machine that does its own encoding can ignore this call.
    #[doc(hidden)]
    fn set_format_version(&mut self, version: u32) {
        let _ = version;
    }

    /// For language bindings: the format version to which this member raises the group as a leader,
    /// once all members support it. Ask for 3 only to get `set_random_seed`, because hosts that
    /// know only format 2 can then no longer run the group.
    #[doc(hidden)]
    fn wanted_format_version(&self) -> u32 {
        2
    }

    /// For language bindings: passes the group's secret, which is the same on all members. The host
    /// calls this once, after `set_format_version(3)`. An error stops the member.
    #[doc(hidden)]
    fn set_random_seed(&mut self, seed: [u8; 16]) -> io::Result<()> {
        let _ = seed;
        Ok(())
    }

    /// For language bindings: called after each batch of reads. An error says that a read has made
    /// the state unusable, and stops the member.
    #[doc(hidden)]
    fn check_after_reads(&mut self) -> io::Result<()> {
        Ok(())
    }

    /// For language bindings: in the next call of `apply_many`, the command `index` is the last of
    /// one host's commands in an entry. Unlike batches, these end alike on all members.
    #[doc(hidden)]
    fn note_end_of_proposal(&mut self, index: u64) {
        let _ = index;
    }

    /// For language bindings: the next call of `apply_many` ends where no running member's would,
    /// because this member applies commands singly after a crash.
    #[doc(hidden)]
    fn note_split_batch(&mut self) {}

    /// For language bindings: whether a replay might judge a command differently that was applied
    /// since the last call, or a migration has left the stored state without a mark. The host then
    /// calls `persist` at once, but at most once a second. `is_replay` tells whether some of those
    /// commands were in the log before the host started.
    #[doc(hidden)]
    fn take_persist_request(&mut self, is_replay: bool) -> bool {
        let _ = is_replay;
        false
    }

    /// For language bindings: whether the test kit lets `next_deadline` change the state.
    #[doc(hidden)]
    fn may_prune_timers(&self) -> bool {
        false
    }

    /// For language bindings: `false` if the program lacks `persist` or `persisted`. The host sees
    /// only the binding's methods, and must never take such a program's database for its state.
    #[doc(hidden)]
    fn may_be_durable(&self) -> bool {
        true
    }

    /// For language bindings: whether the binding cannot tell that the program has both `persist`
    /// and `persisted`. The host then checks once that `persisted` returns the stored mark.
    #[doc(hidden)]
    fn may_be_half_durable(&self) -> bool {
        false
    }

    /// Called in place of `on_version` if `restore` follows, so the state need not be converted.
    #[doc(hidden)]
    fn on_version_before_restore(&mut self, version: u32) -> io::Result<()> {
        self.on_version(version)
    }

    /// Runs a closure that the application has submitted as a read. The simulation in `testing`
    /// overrides this method to check that the read does not change the state.
    #[doc(hidden)]
    fn run_read_function(&self, read: Box<dyn FnOnce() + Send>) {
        read();
    }
}

/// A point-in-time copy of a state machine's state, as a function that writes the copy. Another
/// thread calls the function to write a snapshot or a digest.
pub type Frozen = Box<dyn FnOnce(&mut dyn Write) -> io::Result<()> + Send>;

/// The position and time of a command in its group's history. They are the same on all members.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub struct At {
    /// The number of the command, counted from one. A restore or a recovery from a lost quorum
    /// reuses the numbers of the commands that it has lost.
    pub index: u64,
    /// The Raft term of the command's log entry. The pair `(term, index)` rises with each command,
    /// also across a restore or a recovery, so it is a fencing token.
    pub term: u64,
    /// The Unix time at which the leader accepted the command. It never decreases.
    pub time: Duration,
}

/// Why a state machine did not apply a command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ApplyError {
    /// The command is rejected and nothing was changed. The bytes go to the caller.
    Rejected(Vec<u8>),
    /// A local failure, which may not occur on other members. This member stops, and reports the
    /// message.
    ///
    /// If the application does not understand a command, use the message "command N cannot be
    /// decoded", where N is the command's [`At::index`]. The host and the CLI then advise the
    /// operator to run another version of the application, not to skip the command.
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
