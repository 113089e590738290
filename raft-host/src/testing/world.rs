//! The simulated world: hosts with their disks and clocks, a network, and a queue of events in
//! virtual time. Times are in microseconds. A [`Harness`](super::harness::Harness) runs it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use raftcore_log::{Folder, PowerLoss, SimDisk};

use super::network::{End, Network, address_text};
use super::random::Random;
use crate::engine::{Done, Engine, Job, Request, SyncJob};
use crate::types::error::Error;
use crate::types::options::Options;

pub const MILLIS: u64 = 1000;
pub const SECONDS: u64 = 1000 * MILLIS;
/// The Unix time at which every simulation starts: 2030-01-01.
pub const FIRST_DATE: u64 = 1_893_456_000 * SECONDS;

pub(super) enum Event<E> {
    /// A connection request arrives at its destination. The fields are the dialing side of the
    /// connection and the dialed address.
    Accept(End, Option<u64>),
    Connected(End),
    Arrive(End),
    Closed(End),
    /// The dialing side learns that nothing listens at the address.
    Refused(End),
    Job(usize, Box<Job>),
    /// The write of a background sync reaches the disk, after the given time.
    Sync(usize, SyncJob, u64),
    /// The result of a background job on this host, delivered once the job's simulated duration has
    /// passed.
    Done(usize, Box<Done>),
    Harness(E),
}

/// A machine, and the process that runs on it between a start and a stop.
pub struct SimHost {
    pub address: u64,
    pub disk: SimDisk,
    /// The virtual time that each disk operation of the event loop or of a sync job takes.
    pub disk_latency: u64,
    /// Limits how much a slow disk delays the host, so that a slow leader can stay leader. After
    /// each reading of the host's clock, only this many disk operations cost `disk_latency` each.
    /// Further operations take no virtual time until the next reading.
    pub timed_operations: u64,
    /// How much faster the host's clock runs than the world's, in parts per million.
    pub drift: u64,
    /// The offset of the host's wall clock from the true time, in microseconds.
    pub date_error: i64,
    /// The host's engine does not run and takes no input before this time.
    pub busy_until: u64,
    /// The number of times that the host has stopped. It identifies the host's current process, so
    /// that events meant for one process do not reach the next.
    pub life: u64,
    /// When the process was started. `None` while the host is down.
    started: Option<u64>,
    /// The host's engine. `None` while the host is down, and while an iteration of the engine's
    /// event loop is running.
    pub(super) engine: Option<Engine>,
    pub(super) turn_at: u64,
    /// The calls that the engine has not taken yet.
    pub(super) requests: Vec<Request>,
}

impl SimHost {
    fn new(address: u64, disk: SimDisk) -> Self {
        Self {
            address,
            disk,
            disk_latency: 0,
            timed_operations: u64::MAX,
            drift: 0,
            date_error: 0,
            busy_until: 0,
            life: 0,
            started: None,
            engine: None,
            turn_at: 0,
            requests: Vec::new(),
        }
    }

    pub const fn engine(&self) -> Option<&Engine> {
        self.engine.as_ref()
    }
}

/// The simulated world. `E` is the event type of its harness. Hosts are identified by their index
/// in `hosts`.
pub struct World<E> {
    pub now: u64,
    pub random: Random,
    pub network: Network,
    pub hosts: Vec<SimHost>,
    /// The events by their time, and then by the order in which they were added.
    pub(super) queue: BTreeMap<(u64, u64), Event<E>>,
    added: u64,
}

impl<E> World<E> {
    /// Creates a world whose hosts are down, and have empty disks. Host `n` has the address
    /// `n + 1`.
    pub fn new(seed: u64, hosts: usize) -> Self {
        let mut random = Random::new(seed);
        let host = |address| SimHost::new(address, SimDisk::new(random.next()));
        let hosts = (1..=hosts as u64).map(host).collect();
        Self {
            now: 0,
            random,
            network: Network::default(),
            hosts,
            queue: BTreeMap::new(),
            added: 0,
        }
    }

    pub fn is_up(&self, host: usize) -> bool {
        self.hosts[host].started.is_some()
    }

    /// Returns the time since a host started, measured by that host's own clock. Call deadlines are
    /// expressed in this clock.
    pub fn clock(&self, host: usize) -> Duration {
        let SimHost { started, drift, .. } = self.hosts[host];
        let age = started.map_or(0, |started| self.now - started);
        Duration::from_micros(age + age * drift / 1_000_000)
    }

    /// Schedules one of the test harness's own events, `after` microseconds from now.
    pub fn add(&mut self, after: u64, event: E) {
        self.add_at(self.now + after, Event::Harness(event));
    }

    /// Removes and returns the earliest `Event::Harness` in the queue. Other events stay queued.
    pub(super) fn take_planned(&mut self) -> Option<E> {
        let planned = self.queue.iter().find(|(_, event)| matches!(event, Event::Harness(_)));
        let key = *planned?.0;
        let Event::Harness(event) = self.queue.remove(&key)? else { return None };
        Some(event)
    }

    pub(super) fn add_at(&mut self, at: u64, event: Event<E>) {
        self.added += 1;
        self.queue.insert((at, self.added), event);
    }

    /// Creates an engine that uses `disk` and has the network address of `host`.
    pub fn open(&mut self, host: usize, disk: SimDisk, options: &Options) -> Result<Engine, Error> {
        let seed = self.random.next();
        let folder = Folder::open_on(Arc::new(disk), &options.log)?;
        Engine::new(options, folder, &address_text(self.hosts[host].address), seed)
    }

    /// Starts a host that is down.
    pub fn start(&mut self, host: usize, options: &Options) -> Result<&mut Engine, Error> {
        let engine = self.open(host, self.hosts[host].disk.clone(), options)?;
        let host = &mut self.hosts[host];
        host.started = Some(self.now);
        host.turn_at = self.now;
        host.busy_until = self.now;
        Ok(host.engine.insert(engine))
    }

    /// Ends the process of a host, and returns its engine. If `loss` is set, simulates a power
    /// loss, in which the host's disk loses unsynced data. The host's connections stay open until
    /// the harness drops them.
    pub fn stop(&mut self, host: usize, loss: Option<PowerLoss>) -> Option<Engine> {
        let state = &mut self.hosts[host];
        if let Some(loss) = loss {
            state.disk = state.disk.restart(loss);
        }
        // Drop the host's queued background jobs. A job may own the state machine, which must be
        // dropped before a restart creates a new one.
        self.queue.retain(|_, event| match event {
            Event::Job(owner, _) | Event::Sync(owner, ..) | Event::Done(owner, _) => *owner != host,
            _ => true,
        });
        state.requests.clear();
        state.life += 1;
        state.started = None;
        state.engine.take()
    }

    /// Queues a call for a host. If the host is down, it handles the call after its next start.
    pub fn request(&mut self, host: usize, request: Request) {
        self.hosts[host].requests.push(request);
        self.wake(host, 0);
    }

    /// Schedules the next event loop iteration of a host's engine for no later than `after`
    /// microseconds from now.
    pub(super) fn wake(&mut self, host: usize, after: u64) {
        let host = &mut self.hosts[host];
        host.turn_at = host.turn_at.min(self.now + after);
    }

    /// Returns the time of the next event loop iteration among all running hosts, and the host that
    /// runs it.
    pub(super) fn next_turn(&self) -> Option<(u64, usize)> {
        let running = self.hosts.iter().zip(0..).filter(|(host, _)| host.started.is_some());
        running.map(|(host, place)| (host.turn_at.max(host.busy_until).max(self.now), place)).min()
    }

    /// Whether the simulated process that opened this end of a connection is still running.
    pub(super) fn is_alive(&self, (host, life, _): End) -> bool {
        self.is_up(host) && self.hosts[host].life == life
    }

    /// Notifies one end of a connection, after this delay, that the connection is closed.
    pub fn report_closed(&mut self, at: End, after: u64) {
        self.add_at(self.now + after, Event::Closed(at));
    }
}
