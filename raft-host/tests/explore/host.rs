//! One process: the real engine, its environment, and a state machine that lists its commands.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Ask, Engine, Environment, Job, Request};
use raftcore_host::{
    Answer, ApplyError, At, Event, FirstStart, Metrics, Options, StateMachine, Status,
};
use raftcore_log::{Folder, SimDisk};

const TICK: Duration = Duration::from_millis(100);
/// The election timeout, in ticks.
pub(crate) const ELECTION: u32 = 10;

/// Each command is one byte. Its result is the *history*: all commands so far, ending with itself.
#[derive(Default)]
struct History(Vec<u8>);

impl StateMachine for History {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.0.extend(command);
        Ok(self.0.clone())
    }
    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.0)
    }
    fn restore(&mut self, from: &mut dyn Read) -> io::Result<()> {
        self.0.clear();
        from.read_to_end(&mut self.0).map(drop)
    }
}

/// What an engine asks of the world. The numbers are those of a connection or a call.
pub(crate) enum Output {
    Dial(u64, u64),
    Send(u64, BytesMut),
    Close(u64),
    Answer(u64, Answer),
    Event(Event),
}

#[derive(Default)]
struct Outside {
    /// The tick at which the process started, and the current one.
    started: u32,
    now: u32,
    requests: Vec<Request>,
    jobs: Vec<Job>,
    outputs: Vec<Output>,
    status: Status,
}

impl Environment for Outside {
    fn now(&mut self) -> Duration {
        TICK * (self.now - self.started)
    }
    fn time(&mut self) -> Duration {
        TICK * self.now
    }
    fn dial(&mut self, connection: u64, host: u64, _: &str) {
        self.outputs.push(Output::Dial(connection, host));
    }
    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        self.outputs.push(Output::Send(connection, bytes.split()));
    }
    fn close(&mut self, connection: u64) {
        self.outputs.push(Output::Close(connection));
    }
    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        requests.append(&mut self.requests);
    }
    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.outputs.extend(answers.drain(..).map(|(call, answer)| Output::Answer(call, answer)));
    }
    fn run(&mut self, job: Job) {
        self.jobs.push(job);
    }
    fn event(&mut self, event: Event) {
        self.outputs.push(Output::Event(event));
    }
    fn publish(&mut self, metrics: &Metrics) {
        self.status = metrics.groups.first().cloned().unwrap_or_default();
    }
}

pub(crate) fn address(host: u64) -> String {
    format!("host-{host}:1")
}

pub(crate) fn options(host: u64, founders: &[u64]) -> Options {
    let mut options = Options::new(host, founders.iter().map(|&id| (id, address(id))));
    options.election_timeout = TICK * ELECTION;
    options.log.segment_bytes = 8 << 10;
    options.log.reserve_bytes = 8 << 10;
    options
}

/// The options with which a founder needs no order, and does not wait for members of an earlier
/// group: those cannot know a random port.
pub(crate) fn first_options(host: u64, founders: &[u64]) -> Options {
    let mut options = options(host, founders);
    (options.first_start, options.listen) = (FirstStart::Found, Some(":0".to_owned()));
    options
}

pub(crate) struct Host {
    pub(crate) engine: Engine,
    pub(crate) disk: SimDisk,
    outside: Outside,
}

impl Host {
    /// Starts a process that opens group 1 in its first turn.
    pub(crate) fn start(options: &Options, disk: SimDisk, seed: u64, now: u32) -> Self {
        let folder = Folder::open_on(Arc::new(disk.clone()), &options.log).unwrap();
        let engine = Engine::new(options, folder, &address(options.id), seed).unwrap();
        let outside = Outside { started: now, now, ..Outside::default() };
        let mut host = Self { engine, disk, outside };
        host.ask(0, Ask::open(Box::<History>::default()), 100 * ELECTION);
        host
    }

    pub(crate) const fn status(&self) -> &Status {
        &self.outside.status
    }

    /// Queues a call for the next turn. `timeout` is in ticks.
    pub(crate) fn ask(&mut self, call: u64, what: Ask, timeout: u32) {
        let deadline = self.outside.now() + TICK * timeout;
        self.outside.requests.push(Request { group: 1, call, deadline, what });
    }

    /// Runs turns and jobs until the engine has nothing to do at this tick.
    pub(crate) fn work(&mut self, now: u32) -> Vec<Output> {
        self.outside.now = now;
        for _ in 0..1000 {
            self.engine.turn(&mut self.outside);
            self.engine.check_invariants();
            if self.outside.jobs.is_empty() && self.engine.next_turn() > self.outside.now() {
                return std::mem::take(&mut self.outside.outputs);
            }
            self.outside.jobs.drain(..).for_each(|job| self.engine.on_done(job.run()));
        }
        panic!("host {} never becomes idle", self.status().host);
    }
}
