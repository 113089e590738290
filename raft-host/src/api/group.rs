//! The handle of a group.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use crate::api::session::Session;
use crate::engine::{Ask, CommandKind, MAX_COMMAND_BYTES, MAX_REQUEST_ID_BYTES};
use crate::runtime::Link;
use crate::runtime::calls::{Callback, last_call};
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::{Answer, Error};
use crate::types::status::Status;

/// A replicated state machine. A clone is another handle of the same group; any thread may use it.
///
/// Each call on a group has three forms: blocking, returning a [`Pending`] future, and taking a
/// callback. The blocking form fails if it is called from a state machine or a callback.
#[derive(Clone, Debug)]
pub struct Group {
    pub(crate) id: u64,
    pub(crate) link: Arc<Link>,
    pub(crate) timeout: Duration,
    /// `Some` if this handle serves reads locally, without the leader. A read then waits until the
    /// command with this index is applied. `None` if reads are linearizable.
    pub(crate) min_index: Option<u64>,
    /// Set once the group has been closed and reopened, which makes this handle outdated. Calls on
    /// an outdated handle must fail, so that they do not reach the reopened group.
    pub(crate) is_outdated: Arc<AtomicBool>,
    /// Set when a call to close the group starts, and never cleared. Reopening the group returns a
    /// new handle with a flag of its own.
    pub(crate) is_closed: Arc<AtomicBool>,
    /// `Some` if this handle serves a request of the CLI.
    pub(crate) tool: Option<Arc<ToolRequest>>,
}

/// How far a request of the CLI has come in one group. A request may take several calls.
#[derive(Debug, Default)]
pub(crate) struct ToolRequest {
    pub(crate) last_call: AtomicU64,
    /// The completed steps that the CLI has not been told about yet.
    pub(crate) steps: Mutex<Vec<String>>,
}

impl Group {
    pub(crate) fn new(id: u64, link: Arc<Link>, timeout: Duration) -> Self {
        Self {
            id,
            link,
            timeout,
            min_index: None,
            is_outdated: Arc::default(),
            is_closed: Arc::default(),
            tool: None,
        }
    }

    /// The id of the group.
    #[must_use]
    pub const fn id(&self) -> u64 {
        self.id
    }

    /// Returns a handle of the same group whose calls have this timeout.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Replicates a command, and returns the result from this member's state machine. The command
    /// is then durable on a quorum.
    ///
    /// # Errors
    /// The [`ErrorKind`](crate::ErrorKind) tells whether the command may have been applied.
    pub fn propose(&self, command: impl Into<Vec<u8>>) -> Answer {
        blocking(|| self.propose_async(command))
    }

    /// As [`propose`](Self::propose), without waiting.
    pub fn propose_async(&self, command: impl Into<Vec<u8>>) -> Pending {
        Pending::of(|callback| self.propose_with(command, callback))
    }

    /// As [`propose`](Self::propose). The result goes to a callback, on a thread of the host.
    pub fn propose_with(&self, command: impl Into<Vec<u8>>, callback: Callback) {
        self.send_command(CommandKind::Plain, command.into(), callback);
    }

    pub(crate) fn send_command(&self, kind: CommandKind, command: Vec<u8>, callback: Callback) {
        if let Err(error) = check_len(kind.counted_len(&command)) {
            return callback(Err(error));
        }
        self.start(Ask::Propose(kind, command), callback);
    }

    /// As [`propose`](Self::propose), but the command is applied once per `request_id`, no matter
    /// how often and on which member it is proposed. A retry within
    /// [`Options::request_window`](crate::Options::request_window) gets the first result or
    /// rejection. The id has 1 to 128 bytes; a client chooses it, for example at random.
    ///
    /// A paused process can propose an attempt after that time, so give the command a deadline: see
    /// "Request ids" in the guide.
    ///
    /// # Errors
    /// Fails with the same errors as [`propose`](Self::propose), but an error describes only this
    /// attempt: an earlier attempt may have been applied. Returns
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) with the detail
    /// [`RequestIdReused`](crate::ErrorDetail::RequestIdReused) if the request id was used for
    /// another command. Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if the
    /// table of request ids is full.
    pub fn propose_once(&self, request_id: impl AsRef<[u8]>, command: impl AsRef<[u8]>) -> Answer {
        blocking(|| self.propose_once_async(request_id, command))
    }

    /// As [`propose_once`](Self::propose_once), without waiting.
    pub fn propose_once_async(
        &self,
        request_id: impl AsRef<[u8]>,
        command: impl AsRef<[u8]>,
    ) -> Pending {
        Pending::of(|callback| self.propose_once_with(request_id, command, callback))
    }

    /// As [`propose_once`](Self::propose_once), with a callback for the result.
    pub fn propose_once_with(
        &self,
        request_id: impl AsRef<[u8]>,
        command: impl AsRef<[u8]>,
        callback: Callback,
    ) {
        let id = request_id.as_ref();
        let command = command.as_ref();
        if !(1..=MAX_REQUEST_ID_BYTES).contains(&id.len()) {
            let reason = format!(
                "the request id has {} bytes; it must have 1 to {MAX_REQUEST_ID_BYTES}",
                id.len()
            );
            return callback(Err(Error::misuse(reason)));
        }
        if let Err(error) = check_len(command.len()) {
            return callback(Err(error));
        }
        self.start(Ask::ProposeOnce { id: id.into(), command: command.into() }, callback);
    }

    pub(crate) fn start(&self, what: Ask, callback: Callback) {
        // Close and delete calls are allowed on a group that is already closed. All other calls
        // need an open group.
        let checked = if matches!(what, Ask::CloseGroup { .. }) {
            self.is_closed.store(true, Ordering::Relaxed);
            self.check_current()
        } else {
            self.check_open()
        };
        match checked {
            Ok(()) => self.link.start(self.id, self.timeout, what, callback),
            Err(error) => return callback(Err(error)),
        }
        self.note_call();
    }

    fn note_call(&self) {
        self.tool.iter().for_each(|tool| tool.last_call.store(last_call(), Ordering::Relaxed));
    }

    fn check_open(&self) -> Result<(), Error> {
        self.check_current()?;
        if self.is_closed.load(Ordering::Relaxed) {
            return Err(Error::misuse(format!("group {} is not open", self.id)));
        }
        Ok(())
    }

    fn check_current(&self) -> Result<(), Error> {
        if self.is_outdated.load(Ordering::Relaxed) {
            let reason =
                format!("group {} was closed and opened again: use its new handle", self.id);
            return Err(Error::misuse(reason));
        }
        Ok(())
    }

    /// Opens a session, whose commands are applied once even if they are retried.
    ///
    /// # Errors
    /// Fails with the same errors as [`propose`](Self::propose).
    pub fn session(&self) -> Result<Session, Error> {
        blocking(|| self.session_async())
    }

    /// As [`session`](Self::session), without waiting.
    pub fn session_async(&self) -> Pending<Session> {
        Pending::of(|callback| self.session_with(callback))
    }

    /// As [`session`](Self::session), with a callback for the result.
    pub fn session_with(&self, callback: Callback<Session>) {
        let group = self.clone();
        let callback = converting(callback, |id| Session::new(group, number(id)));
        self.send_command(CommandKind::OpenSession, Vec::new(), callback);
    }

    /// This host's view of the group, at most one tick old. It never blocks.
    #[must_use]
    pub fn status(&self) -> Status {
        self.link.status(self.id)
    }
}

fn check_len(len: usize) -> Result<(), Error> {
    if len > MAX_COMMAND_BYTES {
        let reason = format!("the command has {len} bytes; {MAX_COMMAND_BYTES} is the limit");
        return Err(Error::misuse(reason));
    }
    Ok(())
}

/// Wraps a typed callback, so that it accepts the raw bytes of a result.
pub(crate) fn converting<T: 'static>(
    callback: Callback<T>,
    convert: impl FnOnce(Vec<u8>) -> T + Send + 'static,
) -> Callback {
    Box::new(move |answer| callback(answer.map(convert)))
}

/// Decodes the result of one of the host's own commands: a member's Raft node id, a session id or
/// an index.
pub(crate) fn number(answer: Vec<u8>) -> u64 {
    answer.try_into().map_or(0, u64::from_le_bytes)
}
