//! Simulated clients on every host: they write, read, and retry session commands.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Reader, Request, add_member, session_command};
use raftcore_host::testing::parts::address_text;
use raftcore_host::{Answer, ErrorKind, Verification};

use crate::exemptions::allowed;
use crate::failure::check;
use crate::machine::{is_rejected, read_state};
use crate::operator::{BackupCall, Order};
use crate::plan::{Feature, Plan};
use crate::simulator::{Event, FOREIGN_HOSTS, GROUPS, HOSTS, Simulator};

/// A command in a session.
#[derive(Clone, Copy, Debug)]
pub(crate) struct InSession {
    session: u64,
    number: u64,
    command: u64,
    attempts: u32,
    /// Whether the session was already known to have expired when this attempt to send the command
    /// began.
    has_expired: bool,
}

/// The kind of a pending call.
#[derive(Clone, Debug)]
pub(crate) enum Call {
    Write {
        command: u64,
    },
    Read {
        floor: u64,
    },
    /// A local read that must see at least `least` writes.
    LocalRead {
        least: u64,
    },
    /// A write that uses its command number as its request id.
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
    Found,
    Order(Order),
    Backup(BackupCall),
    /// A call whose result is not checked.
    Other,
}

impl Call {
    /// The command of a write that is made for the first time. A repeated command is a new call,
    /// but has its old number.
    const fn first_attempt(&self) -> Option<u64> {
        match *self {
            Self::Write { command }
            | Self::Once { command, attempts: 1 }
            | Self::InSession(InSession { command, attempts: 1, .. }) => Some(command),
            _ => None,
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Access {
    Write,
    Read,
}

/// The state of all simulated clients.
#[derive(Default)]
pub(crate) struct Clients {
    /// Whether the clients have stopped making calls.
    pub(crate) are_gone: bool,
    /// The groups that were closed in the current iteration of a host's event loop.
    pub(crate) closed: Vec<usize>,
    /// The pending calls by number, each with its host, group, kind and start time.
    calls: BTreeMap<u64, (usize, usize, Call, u64)>,
    last_call: u64,
    next_command: u64,
    /// By host and group: the latest first attempt of a write that has succeeded.
    last_written: BTreeMap<(usize, usize), u64>,
    /// The open sessions, each with its group, its id and its next command number.
    sessions: Vec<(usize, u64, u64)>,
    /// The sessions that a member has reported as expired, with their group.
    expired: BTreeSet<(usize, u64)>,
    pub(crate) may_sessions_expire: bool,
    /// Whether the last order to found groups has succeeded.
    pub(crate) has_order_succeeded: bool,
    /// The calls that the clients have started, each as (start time, host, group, `Access` value).
    /// Holds only linearizable reads, and writes without a session or request id.
    pub(crate) begun: Vec<(u64, usize, usize, usize)>,
    /// The maximum delay between two client calls.
    pub(crate) gap: u64,
    /// When the clients' last long pause ends.
    pub(crate) pause_ends: u64,
    /// Whether the clients only read. Without writes the log does not grow, so a snapshot is taken
    /// only if a member needs one.
    pub(crate) only_reads: bool,
    /// The calls that succeeded in the current iteration of a host's event loop, with their group.
    pub(crate) successes: Vec<(usize, Access)>,
    /// The results of the simulated operator's calls that completed in the current iteration of a
    /// host's event loop.
    pub(crate) outcomes: Vec<(Order, Answer)>,
    /// The backup calls that succeeded in the current iteration of a host's event loop.
    pub(crate) backup_steps: Vec<BackupCall>,
}

pub(crate) fn add_request(host: usize, address: u64) -> Ask {
    Ask::Propose(CommandKind::AddMember, add_member(host as u64 + 1, &address_text(address)))
}

pub(crate) fn remove_request(host: usize) -> Ask {
    Ask::Propose(CommandKind::RemoveMember, (host as u64 + 1).to_le_bytes().to_vec())
}

impl Clients {
    pub(crate) fn new(plan: &Plan) -> Self {
        Self { next_command: 1, gap: plan.timeout / 25, ..Self::default() }
    }

    pub(crate) fn waiting_calls(&self, host: usize, group: usize) -> usize {
        self.calls.values().filter(|call| (call.0, call.1) == (host, group)).count()
    }

    pub(crate) fn is_backing_up(&self, host: usize, group: usize) -> bool {
        self.calls
            .values()
            .any(|it| (it.0, it.1) == (host, group) && matches!(it.2, Call::Backup(_)))
    }

    pub(crate) fn is_opening(&self, host: usize) -> bool {
        self.calls.values().any(|it| it.0 == host && matches!(it.2, Call::OpenGroup))
    }

    pub(crate) fn is_ordering(&self, host: usize) -> bool {
        self.calls.values().any(|it| it.0 == host && matches!(it.2, Call::Found))
    }

    /// Records a call, and returns its number.
    fn begin(&mut self, host: usize, group: usize, call: Call, now: u64) -> u64 {
        self.last_call += 1;
        self.calls.insert(self.last_call, (host, group, call, now));
        self.last_call
    }

    /// Drops the pending calls of a crashed host.
    pub(crate) fn on_crash(&mut self, host: usize) {
        self.calls.retain(|_, (at, ..)| *at != host);
        self.backup_steps.clear();
    }

    pub(crate) fn sessions_of(&self, group: usize) -> Vec<u64> {
        self.sessions.iter().filter(|it| it.0 == group).map(|it| it.1).collect()
    }

    /// Prepares these clients for a cluster that was restored from a backup. They continue the
    /// command numbering of `old`, the clients of the original cluster.
    pub(crate) const fn follow(&mut self, old: &Self) {
        (self.next_command, self.may_sessions_expire) = (old.next_command, old.may_sessions_expire);
    }

    /// Resumes, in a restored cluster, sessions that were opened in the original cluster. Each
    /// session continues with a command number that it has never used.
    pub(crate) fn resume_sessions(&mut self, group: usize, sessions: &[u64]) {
        self.sessions.extend(sessions.iter().map(|&session| (group, session, self.next_command)));
    }

    /// Forgets the sessions of a group. A quorum recovery may lose sessions, and their ids may then
    /// be reused for new sessions.
    pub(crate) fn forget_sessions(&mut self, group: usize) {
        self.sessions.retain(|it| it.0 != group);
        self.expired.retain(|it| it.0 != group);
    }
}

impl Simulator {
    fn deadline(&self, host: usize, timeout: u64) -> Duration {
        self.world.clock(host) + Duration::from_micros(timeout)
    }

    /// Makes a call with the simulation's default call timeout.
    pub(crate) fn ask(&mut self, host: usize, group: usize, call: Call, what: Ask) {
        self.ask_within(self.plan.call_timeout(), host, group, call, what);
    }

    pub(crate) fn ask_within(
        &mut self,
        timeout: u64,
        host: usize,
        group: usize,
        call: Call,
        what: Ask,
    ) {
        // A call that has no timeout in the public API gets none in the simulation.
        let deadline = match what {
            Ask::CloseGroup { .. } | Ask::SnapshotFor(_) | Ask::OpenSnapshot(_) => Duration::MAX,
            _ => self.deadline(host, timeout),
        };
        let call = self.clients.begin(host, group, call, self.world.now);
        let group = if matches!(what, Ask::CloseHost | Ask::Found) { 0 } else { group as u64 + 1 };
        self.world.request(host, Request { group, call, deadline, what });
    }

    fn read_locally(&mut self, host: usize, group: usize) {
        let (index, least) = self.histories.of(host, group).last_index();
        let read = Ask::Read { reader: Reader::Query(Vec::new()), min_index: Some(index) };
        self.ask(host, group, Call::LocalRead { least }, read);
    }

    /// Sends a command with its request id to a random host. The command must be applied at most
    /// once.
    fn write_once(&mut self, group: usize, command: u64, attempts: u32) {
        let (host, bytes) = (self.random.index(HOSTS), command.to_le_bytes().to_vec());
        let once = Ask::ProposeOnce { id: bytes.clone().into(), command: bytes.into() };
        self.ask(host, group, Call::Once { command, attempts }, once);
    }

    fn new_command(&mut self, host: usize, group: usize) -> u64 {
        let command = self.clients.next_command;
        self.clients.next_command += 1;
        self.histories.of(host, group).begin_write(command, self.world.now);
        command
    }

    /// Proposes a write. Commands are padded to different lengths, and are identified by their
    /// number.
    pub(crate) fn write(&mut self, host: usize, group: usize, filling: usize) {
        let command = self.new_command(host, group);
        let mut bytes = command.to_le_bytes().to_vec();
        bytes.resize(8 + filling, 0);
        self.ask(host, group, Call::Write { command }, Ask::Propose(CommandKind::Plain, bytes));
    }

    fn read(&mut self, host: usize, group: usize) {
        let floor = self.histories.of(host, group).floor();
        self.ask(host, group, Call::Read { floor }, Ask::read(Vec::new()));
    }

    /// Makes a call on a random host, and schedules the next call.
    pub(crate) fn client(&mut self) {
        if self.clients.pause_ends > self.world.now {
            return self.world.add(self.clients.pause_ends - self.world.now, Event::Client);
        }
        let host = self.random.index(self.hosts.len());
        if self.world.is_up(host) {
            self.call_at_random(host);
        }
        let after = self.pause_of_callers();
        self.world.add(after, Event::Client);
    }

    /// Makes one call of a random kind.
    fn call_at_random(&mut self, host: usize) {
        if self.clients.are_gone {
            return;
        }
        let group = self.random.index(GROUPS);
        let has_sessions = !FOREIGN_HOSTS.contains(&host);
        match if self.clients.only_reads { 1 } else { self.random.next() % 20 } {
            0 if has_sessions => {
                let ask = Ask::Propose(CommandKind::OpenSession, Vec::new());
                self.ask(host, group, Call::OpenSession, ask);
            }
            1..=6 => {
                self.clients.begun.push((self.world.now, host, group, Access::Read as usize));
                self.read(host, group);
            }
            7..=10 if has_sessions && !self.clients.sessions.is_empty() => {
                let place = self.random.index(self.clients.sessions.len());
                let (group, session, number) = self.clients.sessions[place];
                self.clients.sessions[place].2 += 1;
                let command = self.new_command(host, group);
                let call = InSession { session, number, command, attempts: 0, has_expired: false };
                self.write_in_session(host, group, call);
            }
            11 if has_sessions && self.plan.has(Feature::Service) => {
                let command = self.new_command(host, group);
                self.write_once(group, command, 1);
            }
            12 if self.plan.has(Feature::Service) && !self.histories.of(host, group).is_cut() => {
                self.read_locally(host, group);
            }
            _ => {
                // The progress check fails if none of the writes in `begun` succeeds for too long.
                // Leave out a command that the state machine will reject: if the clients then
                // paused, it could be the only recent write, and the check would raise a false
                // alarm.
                if !is_rejected(self.clients.next_command) {
                    self.clients.begun.push((self.world.now, host, group, Access::Write as usize));
                }
                let filling = self.random.index(self.plan.command_filling());
                self.write(host, group, filling);
            }
        }
    }

    fn write_in_session(&mut self, host: usize, group: usize, call: InSession) {
        let body = session_command(call.session, call.number, 0, &call.command.to_le_bytes());
        let ask = Ask::Propose(CommandKind::InSession, body);
        let has_expired = self.clients.expired.contains(&(group, call.session));
        let call = InSession { attempts: call.attempts + 1, has_expired, ..call };
        self.ask(host, group, Call::InSession(call), ask);
    }

    /// Retries a session command on a random host. The command must still be applied only once.
    fn repeat(&mut self, group: usize, call: InSession) {
        // Limit the attempts, because the commands of an expired session fail every time.
        if call.attempts < 6 {
            let host = self.random.index(HOSTS);
            self.write_in_session(host, group, call);
        }
    }

    /// Checks the result of a session command. All members must agree on whether the session has
    /// expired, and on the results of its commands.
    fn check_session(&mut self, group: usize, call: InSession, answer: &Answer) {
        let session = call.session;
        match answer {
            Ok(_) => {
                check!(
                    !call.has_expired,
                    "sessions",
                    "a command of session {session} succeeded after the session had expired"
                );
                if self.random.percent(20) {
                    self.repeat(group, call);
                }
            }
            Err(error) if error.reason.contains("expired") => {
                check!(
                    allowed::may_sessions_expire(self),
                    "sessions",
                    "session {session}: {error}"
                );
                self.clients.expired.insert((group, session));
            }
            Err(_) => {}
        }
    }

    pub(crate) fn take_answer(&mut self, host: usize, call: u64, answer: Answer) {
        let Some((_, group, call, began)) = self.clients.calls.remove(&call) else { return };
        let number = |bytes: &[u8]| u64::from_le_bytes(bytes.try_into().expect("eight bytes"));
        let is_session = matches!(call, Call::InSession(_));
        match call {
            Call::Write { .. } => self.check_service(host, group, (Access::Write, began), &answer),
            Call::Read { .. } => self.check_service(host, group, (Access::Read, began), &answer),
            Call::Found => self.clients.has_order_succeeded = answer.is_ok(),
            Call::OpenGroup => {
                self.check_opening(host, group, answer.as_ref().err().map(|it| &*it.reason));
            }
            _ => {}
        }
        if let Some(command) = call.first_attempt().filter(|_| answer.is_ok()) {
            // Commands are numbered in the order of their calls, and answered as they are applied.
            let earlier = self.clients.last_written.insert((host, group), command);
            check!(earlier < Some(command), "order", "{command} is applied after {earlier:?}");
        }
        if let Call::InSession(call) = call {
            self.check_session(group, call, &answer);
        }
        if let Call::Once { command, attempts: attempts @ ..4 } = call
            && (answer.is_err() || self.random.percent(30))
        {
            self.write_once(group, command, attempts + 1);
        }
        match (call, answer) {
            (Call::LocalRead { least }, Ok(state)) => {
                let (count, hash) = read_state(&state);
                self.histories.of(host, group).check_state(count, hash);
                check!(
                    count >= least,
                    "stale-read",
                    "a local read saw {count} writes, but had to see at least {least}"
                );
            }
            (Call::Once { command, .. }, Ok(place)) => {
                self.histories.of(host, group).on_written(command, number(&place));
            }
            (Call::Verify, Ok(answer)) => {
                let found = Verification::decode(&answer);
                check!(found.differing.is_empty(), "digest", "{found:?}");
            }
            (Call::Skip, Err(error)) => {
                check!(
                    error.kind != ErrorKind::Rejected,
                    "skip",
                    "skipping a command that no member can apply was rejected: {error}"
                );
            }
            (Call::Backup(call), Ok(_)) => self.clients.backup_steps.push(call),
            (Call::Backup(_), Err(error)) => {
                let is_replaced = error.reason.contains("is a stub");
                check!(!is_replaced, "backup", "a stub has replaced a backup's snapshot: {error}");
            }
            (Call::CloseGroup, Ok(_)) => self.clients.closed.push(group),
            (Call::Read { floor }, Ok(state)) => {
                let (count, hash) = read_state(&state);
                self.histories.of(host, group).on_read(floor, count, hash);
                self.clients.successes.push((group, Access::Read));
            }
            (Call::OpenGroup, Err(error)) => {
                self.hosts[host].open_errors[group] = Some(error.reason);
            }
            (Call::OpenSession, Ok(session)) => {
                self.clients.sessions.push((group, number(&session), 1));
            }
            (Call::Order(order), answer) => self.clients.outcomes.push((order, answer)),
            (Call::Write { command } | Call::InSession(InSession { command, .. }), Ok(place)) => {
                check!(!is_rejected(command), "answer", "command {command} should be rejected");
                self.histories.of(host, group).on_written(command, number(&place));
                self.clients.successes.push((group, Access::Write));
            }
            (Call::Write { command } | Call::InSession(InSession { command, .. }), Err(error))
                if error.kind == ErrorKind::Rejected =>
            {
                check!(is_rejected(command), "answer", "command {command}: {error}");
            }
            (Call::Write { command }, Err(error)) if error.kind != ErrorKind::OutcomeUnknown => {
                self.histories.of(host, group).on_refused(command);
            }
            (Call::InSession(call), Err(_)) => self.repeat(group, call),
            _ => {}
        }
        // Some clients make their next call immediately, in the same iteration of the host's event
        // loop.
        if !is_session && self.random.percent(30) {
            self.call_at_random(host);
        }
    }
}
