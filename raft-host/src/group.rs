//! The handle of a group.

use std::sync::Arc;
use std::time::Duration;

use crate::calls::{Answer, Callback, check_may_wait};
use crate::engine::{Ask, CommandKind, MAX_COMMAND_BYTES, check_host_id};
use crate::error::Error;
use crate::pending::Pending;
use crate::runtime::Link;
use crate::session::Session;
use crate::status::Status;

/// A replicated state machine. A clone is another handle of the same group; any thread may use it.
///
/// Each call has three forms: one that waits; one that returns a [`Pending`], which is a future;
/// and one that takes a callback. The first fails inside a state machine or a callback.
#[derive(Clone, Debug)]
pub struct Group {
    id: u64,
    link: Arc<Link>,
    timeout: Duration,
}

impl Group {
    pub(crate) const fn new(id: u64, link: Arc<Link>, timeout: Duration) -> Self {
        Self { id, link, timeout }
    }

    /// The number of the group.
    #[must_use]
    pub const fn id(&self) -> u64 {
        self.id
    }

    /// A handle whose calls are answered after this time in any case.
    #[must_use]
    pub fn with_timeout(&self, timeout: Duration) -> Self {
        Self { timeout, ..self.clone() }
    }

    /// Replicates a command and returns what the state machine answered here. It is durable on a
    /// quorum then.
    ///
    /// # Errors
    /// [`ErrorKind`](crate::ErrorKind) says what is known about the command.
    pub fn propose(&self, command: impl Into<Vec<u8>>) -> Answer {
        check_may_wait()?;
        self.propose_async(command).wait()
    }

    /// As [`propose`](Self::propose), without waiting.
    pub fn propose_async(&self, command: impl Into<Vec<u8>>) -> Pending {
        Pending::of(|callback| self.propose_with(command, callback))
    }

    /// As [`propose`](Self::propose). The answer goes to a callback, on a thread of the host.
    pub fn propose_with(&self, command: impl Into<Vec<u8>>, callback: Callback) {
        self.send_command(CommandKind::Plain, command.into(), callback);
    }

    pub(crate) fn send_command(&self, kind: CommandKind, command: Vec<u8>, callback: Callback) {
        let len = kind.counted_len(&command);
        if len > MAX_COMMAND_BYTES {
            let reason = format!("a command of {len} bytes; {MAX_COMMAND_BYTES} is the limit");
            callback(Err(Error::misuse(reason)));
            return;
        }
        self.link.start(self.id, self.timeout, Ask::Propose(kind, command), callback);
    }

    /// Lets the state machine of this host answer a query. It has applied everything by then that
    /// was acknowledged anywhere before this call.
    ///
    /// # Errors
    /// [`ErrorKind`](crate::ErrorKind); a read can always be repeated.
    pub fn read(&self, query: impl Into<Vec<u8>>) -> Answer {
        self.read_async(query).wait()
    }

    /// As [`read`](Self::read), without waiting.
    pub fn read_async(&self, query: impl Into<Vec<u8>>) -> Pending {
        Pending::of(|callback| self.read_with(query, callback))
    }

    /// As [`read`](Self::read). The answer goes to a callback, on a thread of the host.
    pub fn read_with(&self, query: impl Into<Vec<u8>>, callback: Callback) {
        self.link.start(self.id, self.timeout, Ask::Read(query.into()), callback);
    }

    /// Opens a session: commands that are applied once, however often they are sent.
    ///
    /// # Errors
    /// As [`propose`](Self::propose).
    pub fn session(&self) -> Result<Session, Error> {
        check_may_wait()?;
        self.session_async().wait()
    }

    /// As [`session`](Self::session), without waiting.
    pub fn session_async(&self) -> Pending<Session> {
        Pending::of(|callback| self.session_with(callback))
    }

    /// As [`session`](Self::session), with a callback for the answer.
    pub fn session_with(&self, callback: Callback<Session>) {
        let group = self.clone();
        let callback = converting(callback, |id| Session::new(group, number(id)));
        self.send_command(CommandKind::OpenSession, Vec::new(), callback);
    }

    /// Adds a host to the group. It receives the state and votes as soon as it has caught up, which
    /// [`status`](Self::status) shows; until then it is in nobody's way. Its program must be
    /// running, or be started, with `members` that do not name it. Returns its member number.
    ///
    /// # Errors
    /// As [`propose`](Self::propose).
    pub fn add_member(&self, host: u64, address: &str) -> Result<u64, Error> {
        check_may_wait()?;
        self.add_member_async(host, address).wait()
    }

    /// As [`add_member`](Self::add_member), without waiting.
    pub fn add_member_async(&self, host: u64, address: &str) -> Pending<u64> {
        Pending::of(|callback| self.add_member_with(host, address, callback))
    }

    /// As [`add_member`](Self::add_member), with a callback for the answer.
    pub fn add_member_with(&self, host: u64, address: &str, callback: Callback<u64>) {
        if let Err(error) = check_host_id(host) {
            callback(Err(error));
            return;
        }
        let command = crate::engine::add_member(host, address);
        self.send_command(CommandKind::AddMember, command, converting(callback, number));
    }

    /// Removes a host from the group, also one that is gone for good.
    ///
    /// # Errors
    /// As [`propose`](Self::propose); rejected when it is no member or the only one.
    pub fn remove_member(&self, host: u64) -> Result<(), Error> {
        check_may_wait()?;
        self.remove_member_async(host).wait()
    }

    /// As [`remove_member`](Self::remove_member), without waiting.
    pub fn remove_member_async(&self, host: u64) -> Pending<()> {
        Pending::of(|callback| self.remove_member_with(host, callback))
    }

    /// As [`remove_member`](Self::remove_member), with a callback for the answer.
    pub fn remove_member_with(&self, host: u64, callback: Callback<()>) {
        let command = host.to_le_bytes().to_vec();
        self.send_command(CommandKind::RemoveMember, command, converting(callback, drop));
    }

    /// Lets a host lead the group, and returns when it does.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when it does not vote, or has not
    /// taken over in time.
    pub fn transfer_leadership(&self, host: u64) -> Result<(), Error> {
        check_may_wait()?;
        self.transfer_leadership_async(host).wait()
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), without waiting.
    pub fn transfer_leadership_async(&self, host: u64) -> Pending<()> {
        Pending::of(|callback| self.transfer_leadership_with(host, callback))
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), with a callback for the answer.
    pub fn transfer_leadership_with(&self, host: u64, callback: Callback<()>) {
        self.link.start(self.id, self.timeout, Ask::Transfer(host), converting(callback, drop));
    }

    /// The state of the group as this host sees it, a tick old at most. It never waits.
    #[must_use]
    pub fn status(&self) -> Status {
        self.link.status(self.id)
    }
}

/// A callback for the bytes of an answer, from one for what they mean.
fn converting<T: 'static>(
    callback: Callback<T>,
    convert: impl FnOnce(Vec<u8>) -> T + Send + 'static,
) -> Callback {
    Box::new(move |answer| callback(answer.map(convert)))
}

/// The number in an answer of the host itself.
fn number(answer: Vec<u8>) -> u64 {
    answer.try_into().map_or(0, u64::from_le_bytes)
}
