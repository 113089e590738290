//! What a simulated host sees of the world during a turn.

use std::time::Duration;

use bytes::BytesMut;
use raftcore_host::engine::{Done, Environment, Job, Operation, Request};
use raftcore_host::{Error, Event, Metrics, Status};
use raftcore_log::SimDisk;

use crate::clients::Clients;
use crate::network::parse_address;
use crate::random::Random;

/// The true time at the start of a run, in microseconds since 1970.
pub(crate) const FIRST_DATE: i64 = 1_700_000_000_000_000;

/// What a turn wants done outside. The world does it afterwards.
#[derive(Debug)]
pub(crate) enum Effect {
    Dial { connection: u64, address: Option<u64> },
    Send { connection: u64, bytes: Vec<u8> },
    Close { connection: u64 },
    Run(Box<Job>),
}

pub(crate) struct Turn<'a> {
    pub(crate) host: usize,
    /// When the turn began, in microseconds, for the world and for the host's clock.
    pub(crate) world_time: u64,
    pub(crate) host_time: u64,
    /// The value of the host's clock at its start. The engine counts from there.
    pub(crate) origin: Duration,
    /// How far the host's idea of the time since 1970 is off.
    pub(crate) skew: i64,
    /// Each operation of the disk takes time.
    pub(crate) disk: &'a SimDisk,
    pub(crate) operations: u64,
    pub(crate) disk_latency: u64,
    /// The percentage of quick calls of a state machine that are slow.
    pub(crate) slow_calls: u64,
    pub(crate) effects: Vec<(u64, Effect)>,
    /// The events for the trace.
    pub(crate) events: Vec<Event>,
    pub(crate) clients: &'a mut Clients,
    pub(crate) random: &'a mut Random,
    pub(crate) statuses: &'a mut Vec<Status>,
}

impl Turn<'_> {
    /// How long the turn has taken.
    pub(crate) fn elapsed(&self) -> u64 {
        (self.disk.operations() - self.operations) * self.disk_latency
    }

    fn add(&mut self, effect: Effect) {
        let at = self.world_time + self.elapsed();
        self.effects.push((at, effect));
    }
}

impl Environment for Turn<'_> {
    fn now(&mut self) -> Duration {
        Duration::from_micros(self.host_time + self.elapsed()) - self.origin
    }

    fn time(&mut self) -> Duration {
        Duration::from_micros((FIRST_DATE + self.world_time as i64 + self.skew) as u64)
    }

    fn dial(&mut self, connection: u64, _host: u64, address: &str) {
        self.add(Effect::Dial { connection, address: parse_address(address) });
    }

    fn send(&mut self, connection: u64, bytes: &mut BytesMut) {
        // Now and then the other side reads slowly.
        let len = if self.random.percent(2) { bytes.len() / 2 } else { bytes.len() };
        let bytes = bytes.split_to(len).to_vec();
        if !bytes.is_empty() {
            self.add(Effect::Send { connection, bytes });
        }
    }

    fn close(&mut self, connection: u64) {
        self.add(Effect::Close { connection });
    }

    fn take_requests(&mut self, requests: &mut Vec<Request>) {
        std::mem::swap(requests, self.clients.requests(self.host));
        for request in requests {
            request.deadline = request.deadline.saturating_sub(self.origin);
        }
    }

    fn take_operations(&mut self, operations: &mut Vec<Operation>) {
        let taken = self.clients.operations[self.host].drain(..);
        operations.extend(taken.map(|(group, call, deadline, kind)| {
            Operation::new(group, call, deadline.saturating_sub(self.origin), kind)
        }));
    }

    fn answer(&mut self, answers: &mut Vec<(u64, Result<Vec<u8>, Error>)>) {
        let now = Duration::from_micros(self.host_time);
        for (call, answer) in answers.drain(..) {
            self.clients.on_answer(self.host, call, answer, now);
        }
    }

    fn run(&mut self, job: Job) {
        self.add(Effect::Run(Box::new(job)));
    }

    fn run_now(&mut self, job: Job) -> Option<Done> {
        if self.slow_calls > 0 && self.random.percent(self.slow_calls) {
            self.run(job);
            return None;
        }
        Some(job.run())
    }

    fn event(&mut self, event: Event) {
        self.events.push(event);
    }

    fn publish(&mut self, metrics: &Metrics) {
        self.statuses.clone_from(&metrics.groups);
    }
}
