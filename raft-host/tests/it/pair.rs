//! Two host engines connected to each other without threads or sockets. The caller decides when
//! bytes arrive. Both the tests and the fuzzer use this file.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Ask, Done, Engine, Environment, Job, Request, SyncJob};
use raftcore_host::testing::parts::is_slow_sync;
use raftcore_host::{Answer, Event, FirstStart, Metrics, Options, StateMachine};
use raftcore_log::{Folder, SimDisk};

pub(crate) const ELECTION_TIMEOUT: Duration = Duration::from_secs(1);
/// The numbers of an engine's first two connections: the one that it dials, and the one that it
/// accepts.
pub(crate) const DIALED: u64 = 1;
pub(crate) const ACCEPTED: u64 = 2;
/// Size of a frame header, in bytes: the frame's length, the complement of that length, and the
/// checksum.
pub(crate) const HEADER: usize = 12;
/// The kind byte of a frame that carries a Raft message.
pub(crate) const RAFT: u8 = 5;

/// The simulated environment of an engine: clock, connections, calls and jobs. When a test runs two
/// engines against each other, it establishes only their initial connections. Later dials never
/// connect.
#[derive(Default)]
pub(crate) struct Outside {
    pub(crate) now: Duration,
    pub(crate) sent: BTreeMap<u64, Vec<u8>>,
    /// While this is set, no connection accepts bytes.
    pub(crate) is_congested: bool,
    pub(crate) closed: Vec<u64>,
    /// The connection number and the target host id of each connection that the engine has dialed.
    pub(crate) dials: Vec<(u64, u64)>,
    pub(crate) requests: Vec<Request>,
    pub(crate) answers: BTreeMap<u64, Answer>,
    /// By call: the request that its caller makes as soon as that call is answered.
    pub(crate) follow_ups: BTreeMap<u64, Request>,
    pub(crate) jobs: Vec<Job>,
    /// While this is set, none of the engine's background jobs (such as state machine calls) runs.
    pub(crate) hangs: bool,
    /// While this is `Some`, it takes the jobs that compute a digest from a copy of the state.
    pub(crate) held_digests: Option<Vec<Job>>,
    /// If set, this function is called after each state machine call, and returns how much
    /// simulated time that call takes.
    pub(crate) call_time: Option<Box<dyn FnMut() -> Duration + Send>>,
    /// The pending results of state machine calls that take simulated time (see `call_time`). Each
    /// result is paired with the time at which it is due.
    results: Vec<(Duration, Done)>,
    /// If set, syncs run in the background where they can, and take this long there.
    pub(crate) sync_time: Option<Duration>,
    /// The last background sync that has not run here, with its start and its duration.
    pub(crate) sync: Option<(SyncJob, Duration, Duration)>,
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
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.requests.extend(answers.iter().filter_map(|(call, _)| self.follow_ups.remove(call)));
        self.answers.extend(answers.drain(..));
    }
    fn run(&mut self, job: Job) {
        let held = self.held_digests.as_mut().filter(|_| format!("{job:?}").contains("DigestCopy"));
        held.unwrap_or(&mut self.jobs).push(job);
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
    fn takes_sync(&mut self, expected: Duration) -> bool {
        self.sync_time.is_some() || is_slow_sync(expected)
    }
    fn run_sync(&mut self, job: SyncJob) {
        self.sync = Some((job, self.now, self.sync_time.unwrap_or_default()));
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
    /// Opens an engine without groups. Each start of a host needs a different `seed`.
    pub(crate) fn open(options: &Options, disk: &SimDisk, seed: u64) -> Self {
        let folder = Folder::open_on(Arc::new(disk.clone()), &options.log).unwrap();
        let address = options.members.get(&options.id).map_or("", String::as_str);
        let engine = Engine::new(options, folder, address, seed);
        Self { engine: engine.unwrap(), outside: Outside::default() }
    }

    /// Creates host 1 or 2 of a pair, with group 1 open. The host has dialed its peer, and has
    /// accepted one connection.
    pub(crate) fn new<M: StateMachine + Default + 'static>(id: u64) -> Self {
        let mut options = Options::new(id, [(1, "one"), (2, "two")]);
        options.election_timeout = ELECTION_TIMEOUT;
        options.first_start = FirstStart::Found;
        options.max_waiting_bytes = 10_000;
        (options.log.segment_bytes, options.log.reserve_bytes) = (32 << 10, 32 << 10);
        let mut side = Self::open(&options, &SimDisk::new(id), id);
        side.ask(1, Ask::open(Box::new(M::default())));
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

    /// Returns the 16 bytes that address a frame to this group: the group's id, followed by its
    /// `GroupIdentity`. The group must have a leader.
    pub(crate) fn group_and_identity(&mut self) -> Vec<u8> {
        self.ask(0, Ask::read(Vec::new()));
        let request = self.outside.sent.values().find(|sent| sent.get(HEADER) == Some(&RAFT));
        request.expect("a read should send a Raft message to the other host")[HEADER + 1..][..16]
            .to_vec()
    }

    pub(crate) fn receive(&mut self, connection: u64, bytes: &[u8]) {
        if !bytes.is_empty() {
            self.engine.on_received(connection, bytes);
        }
        self.turn();
    }

    /// Whether the engine's next iteration has background jobs to run.
    pub(crate) const fn has_jobs(&self) -> bool {
        !self.outside.hangs && !self.outside.jobs.is_empty()
    }

    pub(crate) fn next_turn(&self) -> Duration {
        let sync = self.outside.sync.as_ref().map(|(_, began, time)| *began + *time);
        self.outside
            .results
            .iter()
            .map(|(due, _)| *due)
            .chain(sync)
            .fold(self.engine.next_turn(), Ord::min)
    }

    pub(crate) fn turn(&mut self) {
        let now = self.outside.now;
        if let Some((job, began, time)) = self.outside.sync.take_if(|it| it.1 + it.2 <= now) {
            let mut readings = [began, began + time].into_iter();
            self.engine.on_done(job.run(|| readings.next().unwrap()));
        }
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

/// One direction of a connection, identified by its sender. The first field is the sender's index
/// in the pair of engines, and the second is the id by which the sender knows the connection.
pub(crate) type Direction = (usize, u64);

pub(crate) const DIRECTIONS: [Direction; 4] =
    [(0, DIALED), (1, ACCEPTED), (1, DIALED), (0, ACCEPTED)];

/// Delivers the bytes that were sent in one direction of a connection. If the sender has closed the
/// connection, then delivers the close.
pub(crate) fn deliver(pair: &mut [Side; 2], (from, connection): Direction) {
    let other_end = DIALED + ACCEPTED - connection;
    let bytes = pair[from].outside.sent.remove(&connection).unwrap_or_default();
    if pair[from].outside.closed.contains(&connection) {
        pair[1 - from].engine.on_closed(other_end, "closed");
    }
    pair[1 - from].receive(other_end, &bytes);
}

/// Runs both engines for this many ticks. An election timeout is ten ticks.
pub(crate) fn run(pair: &mut [Side; 2], ticks: u32) {
    for _ in 0..ticks * 2 {
        pair.iter_mut().for_each(|side| side.outside.now += ELECTION_TIMEOUT / 20);
        DIRECTIONS.into_iter().for_each(|direction| deliver(pair, direction));
    }
}
