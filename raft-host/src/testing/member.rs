//! A simulated host between a start and a crash: its engine, its calls, and its view of the world.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use bytes::BytesMut;

use super::cluster::{Cluster, Event, MILLIS};
use super::driver::{MakeCall, Reply};
use super::network::{End, parse_address};
use super::simulation::GROUP;
use crate::calls::{Answer, Call, lock};
use crate::engine::{Engine, Environment, Job, Operation, OperationKind, Request};
use crate::error::{Error, ErrorKind};
use crate::metrics::Metrics;
use crate::runtime::Link;
use crate::status::Status;

/// The date at which every simulation begins: 2030-01-01, since 1970.
const FIRST_DATE: Duration = Duration::from_secs(1_893_456_000);

/// The test cannot end a cut during a call, so a call without a timeout would run forever.
const MAX_TIMEOUT: Duration = Duration::from_secs(600);

pub(super) struct Process {
    engine: Engine,
    io: Io,
    /// When its next turn is due.
    pub(super) turn_at: u64,
}

/// What a process keeps between turns, besides its engine.
struct Io {
    link: Arc<Link>,
    started: u64,
    /// When its last job is due. Jobs run in order.
    last_job: u64,
    last_call: u64,
    replies: BTreeMap<u64, Reply>,
    requests: Vec<Request>,
    operations: Vec<Operation>,
    answers: Vec<(u64, Answer)>,
}

impl Process {
    pub(super) const fn new(engine: Engine, link: Arc<Link>, now: u64) -> Self {
        let io = Io {
            link,
            started: now,
            last_job: now,
            last_call: 0,
            replies: BTreeMap::new(),
            requests: Vec::new(),
            operations: Vec::new(),
            answers: Vec::new(),
        };
        Self { engine, io, turn_at: now }
    }

    pub(super) fn status(&self) -> Status {
        self.io.link.status(GROUP)
    }

    /// The engine, which then has a turn at once.
    pub(super) const fn engine_for_input(&mut self, now: u64) -> &mut Engine {
        self.turn_at = now;
        &mut self.engine
    }

    /// Queues a call. Returns its number, unless it is a watch.
    pub(super) fn begin(
        &mut self,
        now: u64,
        timeout: Duration,
        reply: Reply,
        make: MakeCall,
    ) -> Option<u64> {
        let io = &mut self.io;
        self.turn_at = now;
        io.last_call += 1;
        io.replies.insert(io.last_call, reply);
        let now = Duration::from_micros(now - io.started);
        let deadline = now + timeout.min(MAX_TIMEOUT);
        match make(io.last_call, now.saturating_add(timeout)) {
            Call::Operation(watch) if is_watch(&watch) => {
                io.operations.push(watch);
                return None;
            }
            Call::Operation(operation) => {
                let requests_before = io.requests.len();
                io.operations.push(Operation { deadline, requests_before, ..operation });
            }
            Call::Request(request) => io.requests.push(Request { deadline, ..request }),
        }
        Some(io.last_call)
    }

    pub(super) fn is_pending(&self, call: u64) -> bool {
        self.io.replies.contains_key(&call)
    }

    pub(super) fn turn(&mut self, cluster: &mut Cluster, member: u64, life: u64) {
        self.io.link.port.iter().for_each(|port| port.set_now(cluster.now - self.io.started));
        self.engine.turn(&mut Turn { cluster, member, life, io: &mut self.io });
        let next = self.io.started.saturating_add(self.engine.next_turn().as_micros() as u64);
        self.turn_at = next.max(cluster.now + 1);
        // Callers go on after the turn, so they see the status that it has published.
        for (call, answer) in self.io.answers.drain(..) {
            if let Some(mut reply) = self.io.replies.remove(&call) {
                reply.send(answer);
            }
        }
    }

    pub(super) fn fail_calls(&mut self, error: &Error) {
        let replies = std::mem::take(&mut self.io.replies);
        replies.into_values().for_each(|mut reply| reply.send(Err(error.clone())));
    }

    /// Drops the state machine. The calls that wait end with an unknown outcome.
    pub(super) fn end(mut self, error: &Error) {
        self.io.link.report_failure(&error.reason);
        self.fail_calls(&Error { kind: ErrorKind::OutcomeUnknown, ..error.clone() });
    }
}

/// Whether an operation waits for something that a later call of the test causes.
const fn is_watch(operation: &Operation) -> bool {
    matches!(operation.kind, OperationKind::WaitForNewer(_) | OperationKind::WatchLeadership(_))
}

/// The environment of one turn, which takes no time.
struct Turn<'a> {
    cluster: &'a mut Cluster,
    member: u64,
    life: u64,
    io: &'a mut Io,
}

impl Turn<'_> {
    const fn end(&self, connection: u64) -> End {
        (self.member as usize, self.life, connection)
    }

    /// Plans an event at the other end of a connection, after what was sent before.
    fn reach(&mut self, connection: u64, event: fn(End) -> Event) -> Option<End> {
        let other = self.cluster.network.other(self.end(connection))?;
        let (now, latency) = (self.cluster.now, self.cluster.latency());
        let arrival = self.cluster.network.arrival(other, now, latency);
        self.cluster.add(arrival - now, event(other));
        Some(other)
    }
}

impl Environment for Turn<'_> {
    fn now(&mut self) -> Duration {
        Duration::from_micros(self.cluster.now - self.io.started)
    }

    fn time(&mut self) -> Duration {
        FIRST_DATE + Duration::from_micros(self.cluster.now)
    }

    fn dial(&mut self, connection: u64, _host: u64, address: &str) {
        let (to, latency) = (parse_address(address).unwrap_or_default(), self.cluster.latency());
        self.cluster.add(latency, Event::Accept(self.end(connection), to));
    }

    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        if let Some(other) = self.reach(connection, Event::Arrive) {
            self.cluster.network.send(other, bytes.to_vec());
        }
        bytes.clear();
    }

    fn close(&mut self, connection: u64) {
        self.reach(connection, Event::Closed);
    }

    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        requests.append(&mut self.io.requests);
    }

    fn take_operations(&mut self, operations: &mut Vec<Operation>) {
        operations.append(&mut self.io.operations);
    }

    fn answer(&mut self, answers: &mut Vec<(u64, Answer)>) {
        self.io.answers.append(answers);
    }

    fn run(&mut self, job: Job) {
        let now = self.cluster.now;
        self.io.last_job = self.io.last_job.max(now) + self.cluster.random.between(1, 5 * MILLIS);
        self.cluster.add(self.io.last_job - now, Event::Job(self.member, self.life, Box::new(job)));
    }

    fn event(&mut self, event: crate::Event) {
        if let crate::Event::Stopped { reason, .. } = event {
            lock(&self.cluster.referee).on_stopped(self.member, &reason);
        }
    }

    /// The link reads the engine's board.
    fn publish(&mut self, _: &Metrics) {}
}
