//! Two engines without threads and sockets. The caller decides when bytes arrive. The fuzzer uses
//! this file, too.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Ask, Done, Engine, Environment, Job, Operation, Request};
use raftcore_host::{Answer, Event, Metrics, Options, StateMachine};
use raftcore_log::{Folder, SimDisk};

pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);
/// The connection numbers that an engine gives to its first two connections.
pub(crate) const DIALED: u64 = 1;
pub(crate) const ACCEPTED: u64 = 2;
/// A frame's length, its complement and the checksum.
pub(crate) const HEADER: usize = 12;
/// The kind of a frame with a message of the core.
pub(crate) const RAFT: u8 = 5;

/// An engine's environment. In a pair, connections that the engine dials later are never
/// established.
#[derive(Default)]
pub(crate) struct Outside {
    pub(crate) now: Duration,
    pub(crate) sent: BTreeMap<u64, Vec<u8>>,
    /// While this is set, no connection accepts bytes.
    pub(crate) is_congested: bool,
    pub(crate) closed: Vec<u64>,
    /// Each connection that the engine has dialed, and its host.
    pub(crate) dials: Vec<(u64, u64)>,
    pub(crate) requests: Vec<Request>,
    pub(crate) operations: Vec<Operation>,
    pub(crate) answers: BTreeMap<u64, Answer>,
    pub(crate) jobs: Vec<Job>,
    /// While this is set, no job runs.
    pub(crate) hangs: bool,
    /// Returns the simulated duration of the state machine call that has just run.
    pub(crate) call_time: Option<Box<dyn FnMut() -> Duration + Send>>,
    /// The results of state machine calls with a simulated duration, and when each is due.
    results: Vec<(Duration, Done)>,
    pub(crate) events: Vec<Event>,
    pub(crate) metrics: Metrics,
}

impl Environment for Outside {
    fn now(&mut self) -> Duration {
        self.now
    }
    fn time(&mut self) -> Duration {
        self.now
    }
    fn dial(&mut self, connection: u64, host: u64, _: &str) {
        self.dials.push((connection, host));
    }
    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        if !self.is_congested {
            self.sent.entry(connection).or_default().extend_from_slice(&bytes.split());
        }
    }
    fn close(&mut self, connection: u64) {
        self.closed.push(connection);
    }
    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        requests.append(&mut self.requests);
    }
    fn take_operations(&mut self, operations: &mut Vec<Operation>) {
        operations.append(&mut self.operations);
    }
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.answers.extend(answers.drain(..));
    }
    fn run(&mut self, job: Job) {
        self.jobs.push(job);
    }
    fn run_now(&mut self, job: Job) -> Option<Done> {
        if self.hangs {
            self.jobs.push(job);
            return None;
        }
        let done = job.run();
        match self.call_time.as_mut().map_or(Duration::ZERO, |time| time()) {
            Duration::ZERO => return Some(done),
            time => self.results.push((self.now + time, done)),
        }
        None
    }
    fn event(&mut self, event: Event) {
        self.events.push(event);
    }
    fn publish(&mut self, metrics: &Metrics) {
        self.metrics.clone_from(metrics);
    }
}

/// An engine and its environment.
pub(crate) struct Side {
    pub(crate) engine: Engine,
    pub(crate) outside: Outside,
}

impl Side {
    /// An engine without groups. Each start of a host needs a seed of its own.
    pub(crate) fn open(options: &Options, disk: &SimDisk, seed: u64) -> Self {
        let folder = Folder::open_on(Arc::new(disk.clone()), &options.log).unwrap();
        let address = options.members.get(&options.id).map_or("", String::as_str);
        let engine = Engine::new(options, folder, address, seed);
        Self { engine: engine.unwrap(), outside: Outside::default() }
    }

    /// Host 1 or 2 with group 1. It has dialed the other one, and accepted a connection.
    pub(crate) fn new<M: StateMachine + Default + 'static>(id: u64) -> Self {
        let mut options = Options::new(id, [(1, "one"), (2, "two")]);
        options.election_timeout = ELECTION_TIMEOUT;
        options.max_waiting_bytes = 10_000;
        (options.log.segment_bytes, options.log.reserve_bytes) = (32 << 10, 32 << 10);
        let mut side = Self::open(&options, &SimDisk::new(id), id);
        side.ask(1, Ask::Open(Box::new(M::default())));
        side.engine.on_connected(DIALED);
        assert_eq!(side.engine.on_accepted(), ACCEPTED);
        side.receive(ACCEPTED, &[]);
        side
    }

    pub(crate) fn ask(&mut self, call: u64, what: Ask) {
        let deadline = self.outside.now + 10 * ELECTION_TIMEOUT;
        self.outside.requests.push(Request { group: 1, call, deadline, what });
        self.engine.turn(&mut self.outside);
    }

    /// The encoded group id and identity with which group frames start. There must be a leader.
    pub(crate) fn group_and_identity(&mut self) -> Vec<u8> {
        self.ask(0, Ask::Read(Vec::new()));
        let request = self.outside.sent.values().find(|sent| sent.get(HEADER) == Some(&RAFT));
        request.expect("a read asks the other host")[HEADER + 1..][..16].to_vec()
    }

    pub(crate) fn receive(&mut self, connection: u64, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.engine.on_received(connection, bytes);
        }
        self.turn();
    }

    /// Whether the next turn has jobs to run.
    pub(crate) const fn has_jobs(&self) -> bool {
        !self.outside.hangs && !self.outside.jobs.is_empty()
    }

    pub(crate) fn next_turn(&self) -> Duration {
        self.outside.results.iter().map(|(due, _)| *due).fold(self.engine.next_turn(), Ord::min)
    }

    pub(crate) fn turn(&mut self) {
        let now = self.outside.now;
        for (_, done) in self.outside.results.extract_if(.., |(due, _)| *due <= now) {
            self.engine.on_done(done);
        }
        if self.has_jobs() {
            for job in std::mem::take(&mut self.outside.jobs) {
                self.outside.run_now(job).into_iter().for_each(|done| self.engine.on_done(done));
            }
        }
        self.engine.turn(&mut self.outside);
    }
}

/// A frame with this kind and body, and a valid checksum.
pub(crate) fn frame(kind_and_body: &[u8]) -> Vec<u8> {
    let len = kind_and_body.len() as u32;
    let header = [len, !len, crc32c::crc32c(kind_and_body)].map(u32::to_le_bytes);
    [header.as_flattened(), kind_and_body].concat()
}

/// A sender's index in the pair, and its connection number.
pub(crate) type Direction = (usize, u64);

pub(crate) const DIRECTIONS: [Direction; 4] =
    [(0, DIALED), (1, ACCEPTED), (1, DIALED), (0, ACCEPTED)];

/// Delivers what was sent in one direction, and the end of the connection after that.
pub(crate) fn deliver(pair: &mut [Side; 2], (from, connection): Direction) {
    let other_end = DIALED + ACCEPTED - connection;
    let bytes = pair[from].outside.sent.remove(&connection).unwrap_or_default();
    if pair[from].outside.closed.contains(&connection) {
        pair[1 - from].engine.on_closed(other_end, "closed");
    }
    pair[1 - from].receive(other_end, &bytes);
}

/// Runs this many ticks. An election timeout has ten.
pub(crate) fn run(pair: &mut [Side; 2], ticks: u32) {
    for _ in 0..ticks * 2 {
        pair.iter_mut().for_each(|side| side.outside.now += ELECTION_TIMEOUT / 20);
        DIRECTIONS.into_iter().for_each(|direction| deliver(pair, direction));
    }
}
