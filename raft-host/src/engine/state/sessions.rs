//! Sessions: a command that a client repeats is applied once.
//!
//! A session keeps the results of its commands until the client acknowledges them. A session
//! expires once the log has grown by many entries since its last use. All members expire it at the
//! same index.

use std::collections::BTreeMap;

use crate::engine::formats::command::SessionHeader;
use crate::types::codec::{Put, Take};

/// A session expires this many entries after its last command.
const MAX_IDLE_ENTRIES: u64 = 1 << 20;
/// The maximum number of client sessions. The least recently used one is evicted.
const MAX_SESSIONS: usize = 10_000;

/// The state machine's result or rejection.
pub(crate) type Outcome = Result<Vec<u8>, Vec<u8>>;

pub(super) fn put_outcome(out: &mut Vec<u8>, outcome: &Outcome) {
    let (Ok(bytes) | Err(bytes)) = outcome;
    out.put_bool(outcome.is_err());
    out.put_bytes(bytes);
}

pub(super) fn take_outcome(from: &mut Take<'_>) -> Option<Outcome> {
    let is_rejected = from.bool()?;
    let bytes = from.bytes()?.to_vec();
    Some(if is_rejected { Err(bytes) } else { Ok(bytes) })
}

#[derive(Clone, PartialEq, Debug, Default)]
struct Session {
    /// The log index of the session's last command.
    last_used: u64,
    /// The client has received the results of all its commands whose number is below this value.
    acknowledged: u64,
    results: BTreeMap<u64, Outcome>,
}

/// The sessions of a group, by their number.
#[derive(Clone, PartialEq, Debug, Default)]
pub(crate) struct Sessions {
    last: u64,
    sessions: BTreeMap<u64, Session>,
}

/// The result of looking up a command in a session.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Known {
    /// The command has not been applied yet.
    New,
    /// The command was applied, with this result.
    Applied(Outcome),
    /// The command was applied, or the client abandoned it. Its result is no longer kept.
    Forgotten,
    /// The session does not exist or has expired.
    Expired,
}

impl Sessions {
    /// Opens a session for the log entry at `index`. Returns the session's number.
    pub(crate) fn open(&mut self, index: u64) -> u64 {
        self.sessions
            .retain(|_, session| index.saturating_sub(session.last_used) <= MAX_IDLE_ENTRIES);
        if self.sessions.len() >= MAX_SESSIONS {
            let oldest = self.sessions.iter().min_by_key(|(_, session)| session.last_used);
            if let Some(&oldest) = oldest.map(|(number, _)| number) {
                self.sessions.remove(&oldest);
            }
        }
        self.last += 1;
        self.sessions.insert(self.last, Session { last_used: index, ..Session::default() });
        self.last
    }

    /// Looks up a command in its session, to find out whether it was already applied. `index` is
    /// the log entry that contains the command.
    pub(crate) fn look_up(&self, header: SessionHeader, index: u64) -> Known {
        let Some(session) = self.sessions.get(&header.session) else { return Known::Expired };
        if index.saturating_sub(session.last_used) > MAX_IDLE_ENTRIES {
            return Known::Expired;
        }
        if header.command < session.acknowledged {
            return Known::Forgotten;
        }
        session.results.get(&header.command).cloned().map_or(Known::New, Known::Applied)
    }

    /// Stores the result of a command, and drops the results that the client has acknowledged.
    pub(crate) fn note(&mut self, header: SessionHeader, index: u64, outcome: &Outcome) {
        let SessionHeader { session, command, acknowledged } = header;
        let Some(session) = self.sessions.get_mut(&session) else { return };
        session.last_used = index;
        session.results.insert(command, outcome.clone());
        if acknowledged > session.acknowledged {
            session.acknowledged = acknowledged;
            session.results = session.results.split_off(&acknowledged);
        }
    }

    pub(crate) fn encode(&self, out: &mut Vec<u8>) {
        out.put_u64(self.last);
        out.put_u32(self.sessions.len() as u32);
        for (&number, session) in &self.sessions {
            out.put_u64(number);
            out.put_u64(session.last_used);
            out.put_u64(session.acknowledged);
            out.put_u32(session.results.len() as u32);
            for (&command, outcome) in &session.results {
                out.put_u64(command);
                put_outcome(out, outcome);
            }
        }
    }

    pub(crate) fn decode(from: &mut Take<'_>) -> Option<Self> {
        let mut all = Self { last: from.u64()?, sessions: BTreeMap::new() };
        for _ in 0..from.u32()? {
            let number = from.u64()?;
            let last_used = from.u64()?;
            let acknowledged = from.u64()?;
            let mut session = Session { last_used, acknowledged, results: BTreeMap::new() };
            for _ in 0..from.u32()? {
                session.results.insert(from.u64()?, take_outcome(from)?);
            }
            all.sessions.insert(number, session);
        }
        Some(all)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn header(session: u64, command: u64) -> SessionHeader {
        SessionHeader { session, command, acknowledged: 0 }
    }

    #[test]
    fn a_repeated_command_gets_its_first_result() {
        let mut sessions = Sessions::default();
        let session = sessions.open(1);
        assert_eq!(sessions.look_up(header(session, 1), 2), Known::New);
        sessions.note(header(session, 1), 2, &Ok(vec![7]));
        assert_eq!(sessions.look_up(header(session, 1), 3), Known::Applied(Ok(vec![7])));
        let second = SessionHeader { session, command: 2, acknowledged: 2 };
        sessions.note(second, 4, &Err(vec![8]));
        assert_eq!(sessions.look_up(header(session, 1), 5), Known::Forgotten);
        assert_eq!(sessions.look_up(header(session, 2), 5), Known::Applied(Err(vec![8])));
    }

    #[test]
    fn an_idle_session_expires_after_enough_log_entries() {
        let mut sessions = Sessions::default();
        let old = sessions.open(1);
        let new = sessions.open(100);
        let at = 2 + MAX_IDLE_ENTRIES;
        assert_eq!(sessions.look_up(header(old, 1), at), Known::Expired);
        assert_eq!(sessions.look_up(header(new, 1), at), Known::New);
        assert_eq!(sessions.look_up(header(99, 1), at), Known::Expired, "never opened");
    }
}
