//! Callers on every host: they write, read, and repeat what was in a session.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Request, session_command};
use raftcore_host::{Error, ErrorKind};

use crate::machine::{is_rejected, read_state};
use crate::random::Random;
use crate::referee::Referee;

const TIMEOUT: Duration = Duration::from_secs(3);

/// What a call asked for.
#[derive(Clone, Debug)]
enum Call {
    Write {
        command: u64,
    },
    Read {
        floor: u64,
    },
    OpenSession,
    InSession {
        session: u64,
        number: u64,
        command: u64,
    },
    OpenGroup,
    /// Something about members, which the world looks at by the status.
    Other,
}

/// All callers.
pub(crate) struct Clients {
    pub(crate) referees: Vec<Arc<Mutex<Referee>>>,
    requests: Vec<Vec<Request>>,
    /// By their number: the host, the group and what was asked for.
    calls: BTreeMap<u64, (usize, u64, Call)>,
    next_call: u64,
    next_command: u64,
    /// Open sessions: their group, their number and the next command.
    sessions: Vec<(u64, u64, u64)>,
    random: Random,
    pub(crate) is_busy: bool,
    /// By host: why a group did not open in its present start.
    pub(crate) open_errors: BTreeMap<usize, String>,
}

impl Clients {
    pub(crate) fn new(hosts: usize, groups: u64, seed: u64) -> Self {
        Self {
            referees: (0..groups).map(|_| Arc::default()).collect(),
            requests: (0..hosts).map(|_| Vec::new()).collect(),
            calls: BTreeMap::new(),
            next_call: 1,
            next_command: 1,
            sessions: Vec::new(),
            random: Random::new(seed),
            is_busy: true,
            open_errors: BTreeMap::new(),
        }
    }

    pub(crate) fn requests(&mut self, host: usize) -> &mut Vec<Request> {
        &mut self.requests[host]
    }

    pub(crate) fn has_requests(&self, host: usize) -> bool {
        !self.requests[host].is_empty()
    }

    fn referee(&self, group: u64) -> std::sync::MutexGuard<'_, Referee> {
        self.referees[group as usize - 1].lock().expect("no panic before")
    }

    fn start(&mut self, host: usize, group: u64, call: Call, what: Ask, now: Duration) {
        let number = self.next_call;
        self.next_call += 1;
        self.calls.insert(number, (host, group, call));
        let request = Request { group, call: number, deadline: now + TIMEOUT, what };
        self.requests[host].push(request);
    }

    /// Asks for something that no referee checks.
    pub(crate) fn ask(&mut self, host: usize, group: u64, what: Ask, now: Duration) {
        let call = if matches!(what, Ask::Open(_)) { Call::OpenGroup } else { Call::Other };
        self.start(host, group, call, what, now);
    }

    /// Writes a command, and returns its number.
    pub(crate) fn write(&mut self, host: usize, group: u64, now: Duration) {
        let command = self.next_command;
        self.next_command += 1;
        self.referee(group).begin(Some(command));
        let ask = Ask::Propose(CommandKind::Plain, self.encode(command));
        self.start(host, group, Call::Write { command }, ask, now);
    }

    /// Commands have different lengths, and the number is what counts.
    fn encode(&mut self, command: u64) -> Vec<u8> {
        let mut bytes = command.to_le_bytes().to_vec();
        bytes.resize(8 + self.random.between(0, 60) as usize, 0);
        bytes
    }

    pub(crate) fn read(&mut self, host: usize, group: u64, now: Duration) {
        let floor = self.referee(group).begin(None);
        self.start(host, group, Call::Read { floor }, Ask::Read(Vec::new()), now);
    }

    /// One of the things that callers do.
    pub(crate) fn act(&mut self, host: usize, now: Duration) {
        let group = self.random.between(1, self.referees.len() as u64 + 1);
        match self.random.next() % 20 {
            0 => {
                let ask = Ask::Propose(CommandKind::OpenSession, Vec::new());
                self.start(host, group, Call::OpenSession, ask, now);
            }
            1..=6 => self.read(host, group, now),
            7..=10 if !self.sessions.is_empty() => {
                let place = self.random.next() as usize % self.sessions.len();
                let (group, session, number) = self.sessions[place];
                self.sessions[place].2 += 1;
                let command = self.next_command;
                self.next_command += 1;
                self.referee(group).begin(Some(command));
                self.write_in_session(host, group, session, number, command, now);
            }
            _ => self.write(host, group, now),
        }
    }

    fn write_in_session(
        &mut self,
        host: usize,
        group: u64,
        session: u64,
        number: u64,
        command: u64,
        now: Duration,
    ) {
        let body = session_command(session, number, 0, &command.to_le_bytes());
        let ask = Ask::Propose(CommandKind::InSession, body);
        self.start(host, group, Call::InSession { session, number, command }, ask, now);
    }

    pub(crate) fn on_answer(
        &mut self,
        host: usize,
        call: u64,
        answer: Result<Vec<u8>, Error>,
        now: Duration,
    ) {
        let Some((_, group, call)) = self.calls.remove(&call) else { return };
        let number = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().expect("eight bytes"));
        let is_session = matches!(call, Call::InSession { .. });
        match (call, answer) {
            (Call::Read { floor }, Ok(state)) => {
                let (count, hash) = read_state(&state);
                self.referee(group).on_read(floor, count, hash);
            }
            (Call::OpenGroup, Err(error)) => drop(self.open_errors.insert(host, error.reason)),
            (Call::OpenSession, Ok(session)) => {
                self.sessions.push((group, number(&session), 1));
            }
            (Call::Write { command } | Call::InSession { command, .. }, Ok(place)) => {
                assert!(!is_rejected(command), "command {command} should be rejected");
                self.referee(group).on_written(command, number(&place));
            }
            (Call::Write { command } | Call::InSession { command, .. }, Err(error))
                if error.kind == ErrorKind::Rejected =>
            {
                assert!(is_rejected(command), "command {command} was rejected");
            }
            (Call::Write { command }, Err(error)) if error.kind != ErrorKind::OutcomeUnknown => {
                self.referee(group).on_refused(command);
            }
            (Call::InSession { session, number, command }, Err(_)) if self.is_busy => {
                // Sent again, to another host as well: it must be applied once all the same.
                let to = self.random.next() as usize % self.requests.len();
                let _ = host;
                self.write_in_session(to, group, session, number, command, now);
            }
            _ => {}
        }
        // Some callers go on at once, in the same turn.
        if self.is_busy && !is_session && self.random.percent(30) {
            self.act(host, now);
        }
    }

    /// A host is gone: its callers hear nothing more.
    pub(crate) fn on_crash(&mut self, host: usize) {
        self.requests[host].clear();
        self.open_errors.remove(&host);
        self.calls.retain(|_, (at, ..)| *at != host);
    }
}
