//! The handle of a session.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};

use crate::calls::{Answer, Callback, Pending, check_may_wait, lock};
use crate::engine::{CommandKind, session_command};
use crate::error::{Error, ErrorKind};
use crate::group::{Group, number};

/// Commands that are applied once, however often they are sent.
///
/// The host sends a command again until it has the answer or the time is over. After an unknown
/// outcome, [`repeat`](Self::repeat) sends it once more, with the same effect as if it had been
/// sent once. The group forgets a session that was not used for about a million entries; its
/// commands then fail with [`ErrorKind::OutcomeUnknown`], and are not applied.
#[derive(Clone, Debug)]
pub struct Session {
    group: Group,
    id: u64,
    sent: Arc<Mutex<Sent>>,
}

#[derive(Debug)]
struct Sent {
    next: u64,
    /// Commands whose answer is not known.
    open: BTreeSet<u64>,
}

impl Session {
    pub(crate) fn open(group: &Group) -> Result<Self, Error> {
        check_may_wait()?;
        let (pending, callback) = Pending::new();
        group.send_command(CommandKind::OpenSession, Vec::new(), callback);
        let id = number(pending.wait()?);
        let sent = Arc::new(Mutex::new(Sent { next: 1, open: BTreeSet::new() }));
        Ok(Self { group: group.clone(), id, sent })
    }

    /// Replicates a command. Returns its number in the session, for [`repeat`](Self::repeat), and
    /// the answer.
    pub fn propose(&self, command: impl AsRef<[u8]>) -> (u64, Answer) {
        if let Err(error) = check_may_wait() {
            return (0, Err(error));
        }
        let (pending, callback) = Pending::new();
        let number = self.propose_with(command, callback);
        (number, pending.wait())
    }

    /// As [`propose`](Self::propose). The answer goes to a callback, on a thread of the host.
    pub fn propose_with(&self, command: impl AsRef<[u8]>, callback: Callback) -> u64 {
        let mut sent = lock(&self.sent);
        let number = sent.next;
        sent.next += 1;
        sent.open.insert(number);
        drop(sent);
        self.send(number, command.as_ref(), callback);
        number
    }

    /// Sends a command again whose outcome was unknown. It must be the same command.
    ///
    /// # Errors
    /// As [`Group::propose`], about this attempt only: an earlier one may have been applied.
    pub fn repeat(&self, number: u64, command: impl AsRef<[u8]>) -> Answer {
        check_may_wait()?;
        let (pending, callback) = Pending::new();
        self.repeat_with(number, command, callback);
        pending.wait()
    }

    /// As [`repeat`](Self::repeat). The answer goes to a callback, on a thread of the host.
    pub fn repeat_with(&self, number: u64, command: impl AsRef<[u8]>, callback: Callback) {
        self.send(number, command.as_ref(), callback);
    }

    fn send(&self, number: u64, command: &[u8], callback: Callback) {
        let mut sent = lock(&self.sent);
        sent.open.insert(number);
        // All answers before the first open command are known here: the group may forget them.
        let acknowledged = sent.open.first().copied().unwrap_or(number);
        drop(sent);
        let command = session_command(self.id, number, acknowledged, command);
        let sent = Arc::clone(&self.sent);
        let callback = move |answer: Answer| {
            let is_known = matches!(&answer, Ok(_) | Err(Error { kind: ErrorKind::Rejected, .. }));
            if is_known {
                lock(&sent).open.remove(&number);
            }
            callback(answer);
        };
        self.group.send_command(CommandKind::InSession, command, Box::new(callback));
    }
}
