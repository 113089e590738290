//! The handle of a client session, in which retried commands are applied only once.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use crate::api::group::Group;
use crate::engine::{CommandKind, session_command};
use crate::runtime::calls::{Callback, check_may_wait, check_process, for_pending};
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::{Answer, Error, ErrorKind};
use crate::types::lock;

/// After a command fails, it can be retried until the session has sent this many more commands. The
/// limit bounds the number of results that the group must keep for retries.
const REPEAT_WITHIN: u64 = 100_000;

/// A client session, whose commands are applied once even if they are retried.
///
/// The host retries a session's command until there is a result or the timeout expires. If the
/// outcome is unknown, [`repeat`](Self::repeat) sends the command again, and it is still applied at
/// most once. A session expires if it is unused for about a million log entries. Its commands then
/// fail with [`ErrorKind::Misuse`] and are not applied, so stop repeating them.
#[derive(Clone, Debug)]
pub struct Session {
    group: Group,
    id: u64,
    process: u32,
    sent: Arc<Mutex<Sent>>,
}

/// Tracks the session's commands that may still be retried. The group must keep their results.
#[derive(Debug, Default)]
struct Sent {
    last: u64,
    /// The commands with an unknown outcome, keyed by command number. The value is `None` while an
    /// attempt is in flight. If the attempt ends without a definite outcome, the value becomes
    /// `last + REPEAT_WITHIN`. The command can be retried until `last` reaches that value. After
    /// that, the group may discard the command's result.
    open: BTreeMap<u64, Option<u64>>,
}

impl Sent {
    /// Marks command `number` as in flight. Returns the number of the oldest command that may still
    /// be retried. The group must keep that command's result.
    fn on_sent(&mut self, number: u64) -> u64 {
        self.open.insert(number, None);
        while let Some(first) = self.open.first_entry() {
            if first.get().is_none_or(|end| self.last < end) {
                return *first.key();
            }
            first.remove();
        }
        number
    }

    fn on_answer(&mut self, number: u64, answer: &Answer) {
        if matches!(answer, Ok(_) | Err(Error { kind: ErrorKind::Rejected, .. })) {
            self.open.remove(&number);
        } else if let Some(end) = self.open.get_mut(&number) {
            *end = Some(self.last + REPEAT_WITHIN);
        }
    }
}

impl Session {
    pub(crate) fn new(group: Group, id: u64) -> Self {
        Self { group, id, process: raftcore_log::this_process(), sent: Arc::default() }
    }

    /// Replicates a command. Returns its number in the session, for [`repeat`](Self::repeat), and
    /// the result.
    pub fn propose(&self, command: impl AsRef<[u8]>) -> (u64, Answer) {
        if let Err(error) = check_may_wait() {
            return (0, Err(error));
        }
        let (number, pending) = self.propose_async(command);
        (number, pending.wait())
    }

    /// Like [`propose`](Self::propose), but does not wait for the result.
    pub fn propose_async(&self, command: impl AsRef<[u8]>) -> (u64, Pending) {
        let (pending, callback) = Pending::new();
        (for_pending(|| self.propose_with(command, callback)), pending)
    }

    /// Like [`propose`](Self::propose), but passes the result to a callback, which runs on one of
    /// the host's threads.
    pub fn propose_with(&self, command: impl AsRef<[u8]>, callback: Callback) -> u64 {
        if let Err(error) = check_process(self.process) {
            callback(Err(error));
            return 0;
        }
        let mut sent = lock(&self.sent);
        sent.last += 1;
        let number = sent.last;
        let acknowledged = sent.on_sent(number);
        drop(sent);
        self.send(number, acknowledged, command.as_ref(), callback);
        number
    }

    /// Retries a command whose outcome was unknown. `number` is the sequence number of the original
    /// proposal, and `command` must be the same bytes. Retry before the session sends 100,000 new
    /// commands, counted from when the proposal returned its error. After that, a retry is
    /// impossible and the outcome stays unknown.
    ///
    /// # Errors
    /// Fails with the same errors as [`Group::propose`]. An error describes only this attempt, so
    /// an earlier attempt may still have been applied.
    pub fn repeat(&self, number: u64, command: impl AsRef<[u8]>) -> Answer {
        blocking(|| self.repeat_async(number, command))
    }

    /// Like [`repeat`](Self::repeat), but does not wait for the result.
    pub fn repeat_async(&self, number: u64, command: impl AsRef<[u8]>) -> Pending {
        Pending::of(|callback| self.repeat_with(number, command, callback))
    }

    /// Like [`repeat`](Self::repeat), but passes the result to a callback, which runs on one of the
    /// host's threads.
    pub fn repeat_with(&self, number: u64, command: impl AsRef<[u8]>, callback: Callback) {
        if let Err(error) = check_process(self.process) {
            return callback(Err(error));
        }
        let mut sent = lock(&self.sent);
        let acknowledged = (1..=sent.last).contains(&number).then(|| sent.on_sent(number));
        drop(sent);
        match acknowledged {
            Some(acknowledged) => self.send(number, acknowledged, command.as_ref(), callback),
            None => callback(Err(Error::misuse(format!("this session has no command {number}")))),
        }
    }

    fn send(&self, number: u64, acknowledged: u64, command: &[u8], callback: Callback) {
        let command = session_command(self.id, number, acknowledged, command);
        let sent = Arc::clone(&self.sent);
        let callback = move |answer: Answer| {
            lock(&sent).on_answer(number, &answer);
            callback(answer);
        };
        self.group.send_command(CommandKind::InSession, command, Box::new(callback));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_retry_window_of_a_session_command_starts_only_when_an_attempt_fails() {
        let mut sent = Sent { last: 2, ..Sent::default() };
        assert_eq!([sent.on_sent(1), sent.on_sent(2)], [1, 1]);
        sent.on_answer(1, &Err(Error::unknown("")));
        for (later, needed) in [(REPEAT_WITHIN - 1, 1), (REPEAT_WITHIN, 2), (9 * REPEAT_WITHIN, 2)]
        {
            sent.last = 2 + later;
            assert_eq!(sent.on_sent(sent.last), needed);
        }
    }
}
