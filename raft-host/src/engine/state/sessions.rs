//! Sessions: a command that a client repeats is applied once.
//!
//! A session keeps the results of its commands until the client acknowledges them. A session
//! expires once the log has grown by many entries since its last use. All members expire it at the
//! same index.

use std::collections::{BTreeMap, BTreeSet};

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
    /// The `last_used` and the number of each session, which is the order of eviction.
    by_use: BTreeSet<(u64, u64)>,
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
        while let Some(&(last_used, oldest)) = self.by_use.first()
            && (index.saturating_sub(last_used) > MAX_IDLE_ENTRIES
                || self.sessions.len() >= MAX_SESSIONS)
        {
            self.by_use.pop_first();
            self.sessions.remove(&oldest);
        }
        self.last += 1;
        self.by_use.insert((index, self.last));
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
        let SessionHeader { session: number, command, acknowledged } = header;
        let Some(session) = self.sessions.get_mut(&number) else { return };
        if session.last_used != index {
            self.by_use.remove(&(session.last_used, number));
            self.by_use.insert((index, number));
            session.last_used = index;
        }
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
        let mut all = Self { last: from.u64()?, ..Self::default() };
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
        all.by_use = all.sessions.iter().map(|(&number, it)| (it.last_used, number)).collect();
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

    /// The rule of eviction as a scan of all sessions: each one's `last_used`, by its number.
    fn open_in_model(model: &mut BTreeMap<u64, u64>, number: u64, index: u64) {
        model.retain(|_, last_used| index - *last_used <= MAX_IDLE_ENTRIES);
        if model.len() >= MAX_SESSIONS {
            let oldest = *model.iter().min_by_key(|(_, last_used)| **last_used).unwrap().0;
            model.remove(&oldest);
        }
        model.insert(number, index);
    }

    #[test]
    fn a_full_table_evicts_the_sessions_that_a_scan_would_also_after_a_restore() {
        let mut random = fastrand::Rng::with_seed(1);
        let mut sessions = Sessions::default();
        let full = MAX_SESSIONS as u64;
        let mut model: BTreeMap<_, _> = (0..full).map(|n| (sessions.open(n / 8), n / 8)).collect();
        let mut index = full / 8;
        for step in 0..600 {
            // From the middle on, the oldest sessions expire before the table is full.
            index = if step == 300 { MAX_IDLE_ENTRIES } else { index + random.u64(0..2) };
            let used = model.keys().next().unwrap() + random.u64(0..20);
            if random.bool() && sessions.look_up(header(used, step), index) == Known::New {
                sessions.note(header(used, step), index, &Ok(Vec::new()));
                model.insert(used, index);
            } else {
                open_in_model(&mut model, sessions.open(index), index);
            }
            if step % 50 == 0 {
                let mut bytes = Vec::new();
                sessions.encode(&mut bytes);
                sessions = Sessions::decode(&mut Take(&bytes)).unwrap();
            }
            assert!(sessions.sessions.keys().eq(model.keys()), "step {step}");
        }
    }
}
