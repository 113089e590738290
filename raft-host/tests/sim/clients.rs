//! Callers on every host: they write, read, and repeat what was in a session.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use raftcore_host::engine::{
    Ask, CommandKind, OperationKind, Reader, Request, add_member, session_command,
};
use raftcore_host::{Answer, ErrorKind, Verification};

use crate::failure::check;
use crate::history::History;
use crate::machine::{is_rejected, read_state};
use crate::network::address_text;
use crate::operator::{BackupCall, Order};
use crate::plan::{Feature, Plan};
use crate::random::Random;
use crate::simulator::{GROUPS, HOSTS, STRANGERS};

/// A command in a session.
#[derive(Clone, Copy, Debug)]
struct InSession {
    session: u64,
    number: u64,
    command: u64,
    attempts: u32,
    /// Whether a member had called the session expired before this attempt.
    has_expired: bool,
}

/// What a call asked for.
#[derive(Clone, Debug)]
enum Call {
    Write {
        command: u64,
    },
    Read {
        floor: u64,
    },
    /// A local read that must see this many writes.
    LocalRead {
        least: u64,
    },
    /// A write whose request id is its number.
    Once {
        command: u64,
        attempts: u32,
    },
    OpenSession,
    InSession(InSession),
    CloseGroup,
    Verify,
    Skip,
    OpenGroup,
    Order(Order),
    Backup(BackupCall),
    /// Its answer is not checked.
    Other,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    Write,
    Read,
}

/// All callers.
pub(crate) struct Clients {
    /// One for each group, and then those of the second cluster.
    histories: Vec<Arc<Mutex<History>>>,
    requests: Vec<Vec<Request>>,
    /// By host: the group, number, deadline and kind of each new operation.
    pub(crate) operations: Vec<Vec<(u64, u64, Duration, OperationKind)>>,
    /// Whether callers use request ids and local reads.
    has_service_calls: bool,
    /// Whether a recovery may cut the history.
    may_lose_history: bool,
    /// Whether nobody calls any more.
    pub(crate) are_gone: bool,
    /// The groups that were closed in this turn.
    pub(crate) closed: Vec<usize>,
    /// By their number: the host, the group and what was asked for.
    calls: BTreeMap<u64, (usize, usize, Call)>,
    next_call: u64,
    next_command: u64,
    /// Open sessions: their group, their number and the next command.
    sessions: Vec<(usize, u64, u64)>,
    /// The sessions that a member has called expired, with their group.
    expired: BTreeSet<(usize, u64)>,
    pub(crate) may_sessions_expire: bool,
    random: Random,
    /// The time, host, group and kind of each plain read and write that a caller has begun.
    pub(crate) begun: Vec<(u64, usize, usize, usize)>,
    timeout: Duration,
    /// The time of the world.
    pub(crate) now: u64,
    /// The longest time between two calls.
    pub(crate) gap: u64,
    /// When their last long pause ends.
    pub(crate) pause_ends: u64,
    /// Whether callers only read. Then no snapshot is made unless a member needs it.
    pub(crate) only_reads: bool,
    /// By host and group: why the group did not open in the present start.
    pub(crate) open_errors: Vec<[Option<String>; GROUPS]>,
    /// The calls that succeeded in this turn, with their group.
    pub(crate) successes: Vec<(usize, Access)>,
    /// The answers that the operator got in this turn.
    pub(crate) outcomes: Vec<(Order, Answer)>,
    /// The steps of backups that succeeded in this turn.
    pub(crate) backup_steps: Vec<BackupCall>,
}

pub(crate) fn add_request(host: usize, address: u64) -> Ask {
    Ask::Propose(CommandKind::AddMember, add_member(host as u64 + 1, &address_text(address)))
}

pub(crate) fn remove_request(host: usize) -> Ask {
    Ask::Propose(CommandKind::RemoveMember, (host as u64 + 1).to_le_bytes().to_vec())
}

fn history_place(host: usize, group: usize) -> usize {
    if STRANGERS.contains(&host) { GROUPS + group } else { group }
}

impl Clients {
    pub(crate) fn new(plan: &Plan, seed: u64) -> Self {
        let history = |_| Arc::new(Mutex::new(History::new()));
        Self {
            histories: (0..2 * GROUPS).map(history).collect(),
            requests: (0..STRANGERS.end).map(|_| Vec::new()).collect(),
            operations: (0..STRANGERS.end).map(|_| Vec::new()).collect(),
            has_service_calls: plan.has(Feature::Service),
            may_lose_history: plan.has(Feature::Recover),
            are_gone: false,
            closed: Vec::new(),
            calls: BTreeMap::new(),
            next_call: 1,
            next_command: 1,
            sessions: Vec::new(),
            expired: BTreeSet::new(),
            may_sessions_expire: false,
            random: Random::new(seed),
            begun: Vec::new(),
            timeout: Duration::from_micros(plan.call_timeout()),
            now: 0,
            gap: plan.timeout / 25,
            pause_ends: 0,
            only_reads: false,
            open_errors: vec![Default::default(); STRANGERS.end],
            successes: Vec::new(),
            outcomes: Vec::new(),
            backup_steps: Vec::new(),
        }
    }

    pub(crate) fn requests(&mut self, host: usize) -> &mut Vec<Request> {
        &mut self.requests[host]
    }

    pub(crate) fn has_requests(&self, host: usize) -> bool {
        !self.requests[host].is_empty() || !self.operations[host].is_empty()
    }

    /// The referee of a group in the cluster of this host.
    pub(crate) fn history(&self, host: usize, group: usize) -> MutexGuard<'_, History> {
        self.histories[history_place(host, group)].lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub(crate) fn share_history(&self, host: usize, group: usize) -> Arc<Mutex<History>> {
        Arc::clone(&self.histories[history_place(host, group)])
    }

    /// A turn of this host begins.
    pub(crate) fn set_time(&mut self, host: usize, now: u64) {
        self.now = now;
        self.successes.clear();
        (0..GROUPS).for_each(|group| self.history(host, group).now = now);
    }

    fn send(&mut self, host: usize, group: usize, call: Call, what: Ask, deadline: Duration) {
        let number = self.next_call;
        self.next_call += 1;
        self.calls.insert(number, (host, group, call));
        let group = if matches!(what, Ask::Close) { 0 } else { group as u64 + 1 };
        self.requests[host].push(Request { group, call: number, deadline, what });
    }

    fn start(&mut self, host: usize, group: usize, call: Call, what: Ask, now: Duration) {
        self.send(host, group, call, what, now + self.timeout);
    }

    fn operate(
        &mut self,
        host: usize,
        group: usize,
        call: Call,
        kind: OperationKind,
        deadline: Duration,
    ) {
        let number = self.next_call;
        self.next_call += 1;
        self.calls.insert(number, (host, group, call));
        self.operations[host].push((group as u64 + 1, number, deadline, kind));
    }

    pub(crate) fn close_group(&mut self, host: usize, group: usize) {
        let close = OperationKind::Close { deletes: false };
        self.operate(host, group, Call::CloseGroup, close, Duration::MAX);
    }

    /// Asks to upgrade, verify or skip.
    pub(crate) fn inquire(
        &mut self,
        host: usize,
        group: usize,
        kind: OperationKind,
        now: Duration,
    ) {
        let call = match kind {
            OperationKind::Verify => Call::Verify,
            OperationKind::SkipCommand(_) => Call::Skip,
            _ => Call::Other,
        };
        self.operate(host, group, call, kind, now + self.timeout);
    }

    pub(crate) fn back_up(
        &mut self,
        host: usize,
        call: BackupCall,
        kind: OperationKind,
        deadline: Duration,
    ) {
        self.operate(host, call.group, Call::Backup(call), kind, deadline);
    }

    fn read_locally(&mut self, host: usize, group: usize, now: Duration) {
        let (index, least) = self.history(host, group).last_index();
        let read =
            OperationKind::Read { reader: Reader::Query(Vec::new()), min_index: Some(index) };
        self.operate(host, group, Call::LocalRead { least }, read, now + self.timeout);
    }

    /// Sends a command under its request id, to any host. It must be applied once at most.
    fn write_once(&mut self, group: usize, command: u64, attempts: u32, now: Duration) {
        let (host, bytes) = (self.random.index(HOSTS), command.to_le_bytes().to_vec());
        let once = OperationKind::ProposeOnce { id: bytes.clone(), command: bytes };
        self.operate(host, group, Call::Once { command, attempts }, once, now + self.timeout);
    }

    /// Asks for something that no referee checks.
    pub(crate) fn ask(&mut self, host: usize, group: usize, what: Ask, now: Duration) {
        let call = if matches!(what, Ask::Open(_)) { Call::OpenGroup } else { Call::Other };
        self.start(host, group, call, what, now);
    }

    /// Makes a call of the operator. Its answer goes to `outcomes`.
    pub(crate) fn order(&mut self, host: usize, order: Order, what: Ask, deadline: Duration) {
        self.send(host, order.group, Call::Order(order), what, deadline);
    }

    fn new_command(&mut self, host: usize, group: usize) -> u64 {
        let command = self.next_command;
        self.next_command += 1;
        self.history(host, group).begin_write(command, self.now);
        command
    }

    fn write(&mut self, host: usize, group: usize, now: Duration) {
        let command = self.new_command(host, group);
        // Commands have different lengths, and the number is what counts.
        let mut bytes = command.to_le_bytes().to_vec();
        bytes.resize(8 + self.random.index(60), 0);
        let ask = Ask::Propose(CommandKind::Plain, bytes);
        self.start(host, group, Call::Write { command }, ask, now);
    }

    fn read(&mut self, host: usize, group: usize, now: Duration) {
        let floor = self.history(host, group).floor();
        self.start(host, group, Call::Read { floor }, Ask::Read(Vec::new()), now);
    }

    /// One of the things that callers do.
    pub(crate) fn act(&mut self, host: usize, now: Duration) {
        if self.are_gone {
            return;
        }
        let group = self.random.index(GROUPS);
        let has_sessions = !STRANGERS.contains(&host);
        match if self.only_reads { 1 } else { self.random.next() % 20 } {
            0 if has_sessions => {
                let ask = Ask::Propose(CommandKind::OpenSession, Vec::new());
                self.start(host, group, Call::OpenSession, ask, now);
            }
            1..=6 => {
                self.begun.push((self.now, host, group, Access::Read as usize));
                self.read(host, group, now);
            }
            7..=10 if has_sessions && !self.sessions.is_empty() => {
                let place = self.random.index(self.sessions.len());
                let (group, session, number) = self.sessions[place];
                self.sessions[place].2 += 1;
                let command = self.new_command(host, group);
                let call = InSession { session, number, command, attempts: 0, has_expired: false };
                self.write_in_session(host, group, call, now);
            }
            11 if has_sessions && self.has_service_calls => {
                let command = self.new_command(host, group);
                self.write_once(group, command, 1, now);
            }
            12 if self.has_service_calls && !self.may_lose_history => {
                self.read_locally(host, group, now);
            }
            _ => {
                // Between two pauses it may be the only write, so it must be one that can succeed.
                if !is_rejected(self.next_command) {
                    self.begun.push((self.now, host, group, Access::Write as usize));
                }
                self.write(host, group, now);
            }
        }
    }

    fn write_in_session(&mut self, host: usize, group: usize, call: InSession, now: Duration) {
        let body = session_command(call.session, call.number, 0, &call.command.to_le_bytes());
        let ask = Ask::Propose(CommandKind::InSession, body);
        let has_expired = self.expired.contains(&(group, call.session));
        let call = InSession { attempts: call.attempts + 1, has_expired, ..call };
        self.start(host, group, Call::InSession(call), ask, now);
    }

    /// Sends a command of a session again, to any host. It must be applied once all the same.
    fn repeat(&mut self, group: usize, call: InSession, now: Duration) {
        // The commands of an expired session fail every time.
        if call.attempts < 6 {
            let host = self.random.index(HOSTS);
            self.write_in_session(host, group, call, now);
        }
    }

    /// All members must agree on whether a session has expired, and on its results.
    fn check_session(&mut self, group: usize, call: InSession, answer: &Answer, now: Duration) {
        let session = call.session;
        match answer {
            Ok(_) => {
                check!(!call.has_expired, "sessions", "session {session} works after its end");
                if self.random.percent(20) {
                    self.repeat(group, call, now);
                }
            }
            Err(error) if error.reason.contains("expired") => {
                check!(self.may_sessions_expire, "sessions", "session {session}: {error}");
                self.expired.insert((group, session));
            }
            Err(_) => {}
        }
    }

    pub(crate) fn on_answer(&mut self, host: usize, call: u64, answer: Answer, now: Duration) {
        let Some((_, group, call)) = self.calls.remove(&call) else { return };
        let number = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().expect("eight bytes"));
        let is_session = matches!(call, Call::InSession(_));
        if let Call::InSession(call) = call {
            self.check_session(group, call, &answer, now);
        }
        if let Call::Once { command, attempts: attempts @ ..4 } = call
            && (answer.is_err() || self.random.percent(30))
        {
            self.write_once(group, command, attempts + 1, now);
        }
        match (call, answer) {
            (Call::LocalRead { least }, Ok(state)) => {
                let (count, hash) = read_state(&state);
                self.history(host, group).check_state(count, hash);
                check!(count >= least, "stale-read", "a local read saw {count} of {least} writes");
            }
            (Call::Once { command, .. }, Ok(place)) => {
                self.history(host, group).on_written(command, number(&place));
            }
            (Call::Verify, Ok(answer)) => {
                let found = Verification::decode(&answer);
                check!(found.differing.is_empty(), "digest", "{found:?}");
            }
            (Call::Skip, Err(error)) => {
                check!(error.kind != ErrorKind::Rejected, "skip", "nobody can apply it: {error}");
            }
            (Call::Backup(call), Ok(_)) => self.backup_steps.push(call),
            (Call::CloseGroup, Ok(_)) => self.closed.push(group),
            (Call::Read { floor }, Ok(state)) => {
                let (count, hash) = read_state(&state);
                self.history(host, group).on_read(floor, count, hash);
                self.successes.push((group, Access::Read));
            }
            (Call::OpenGroup, Err(error)) => self.open_errors[host][group] = Some(error.reason),
            (Call::OpenSession, Ok(session)) => self.sessions.push((group, number(&session), 1)),
            (Call::Order(order), answer) => self.outcomes.push((order, answer)),
            (Call::Write { command } | Call::InSession(InSession { command, .. }), Ok(place)) => {
                check!(!is_rejected(command), "answer", "command {command} should be rejected");
                self.history(host, group).on_written(command, number(&place));
                self.successes.push((group, Access::Write));
            }
            (Call::Write { command } | Call::InSession(InSession { command, .. }), Err(error))
                if error.kind == ErrorKind::Rejected =>
            {
                check!(is_rejected(command), "answer", "command {command}: {error}");
            }
            (Call::Write { command }, Err(error)) if error.kind != ErrorKind::OutcomeUnknown => {
                self.history(host, group).on_refused(command);
            }
            (Call::InSession(call), Err(_)) => self.repeat(group, call, now),
            _ => {}
        }
        // Some callers go on at once, in the same turn.
        if !is_session && self.random.percent(30) {
            self.act(host, now);
        }
    }

    /// A host is gone: its callers hear nothing more.
    pub(crate) fn on_crash(&mut self, host: usize) {
        self.requests[host].clear();
        self.operations[host].clear();
        self.open_errors[host] = Default::default();
        self.calls.retain(|_, (at, ..)| *at != host);
        self.backup_steps.clear();
    }

    pub(crate) fn sessions_of(&self, group: usize) -> Vec<u64> {
        self.sessions.iter().filter(|it| it.0 == group).map(|it| it.1).collect()
    }

    /// These are the callers of a cluster that was restored from that of `old`.
    pub(crate) const fn follow(&mut self, old: &Self) {
        (self.next_command, self.may_sessions_expire) = (old.next_command, old.may_sessions_expire);
    }

    /// Continues sessions of the old cluster, with numbers that none of their commands had.
    pub(crate) fn resume_sessions(&mut self, group: usize, sessions: &[u64]) {
        self.sessions.extend(sessions.iter().map(|&session| (group, session, self.next_command)));
    }

    /// A recovery may lose sessions, and give their numbers to new ones.
    pub(crate) fn forget_sessions(&mut self) {
        self.sessions.clear();
        self.expired.clear();
    }
}
