//! A lasting overload of equal machines that are far apart. The excess must be refused, so that no
//! outcome is unknown.

use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, SECONDS, World};
use raftcore_host::{Answer, ApplyError, At, ErrorKind, Event, Metrics, StateMachine};

use crate::disks::with_cloud_disks;
use crate::host::founder_options;

const HOSTS: usize = 3;
/// The time for one command.
const COST: u64 = 10 * MILLIS;
const LOAD_TIME: u64 = 20 * SECONDS;

/// A state machine that counts its commands.
pub(crate) struct Counter(pub(crate) Arc<AtomicU64>);

impl StateMachine for Counter {
    fn apply(&mut self, _command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.0.fetch_add(1, Ordering::Relaxed);
        Ok(Vec::new())
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _snapshot: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

struct Overload {
    world: World<()>,
    latency: u64,
    counts: [Arc<AtomicU64>; HOSTS],
    calls: u64,
    succeeded: u64,
    unknown: u64,
    unready: u64,
}

impl Overload {
    /// Each host of `callers` makes a call after every `pause`.
    fn run(seed: u64, latency: u64, timeout: u64, callers: &[usize], pause: u64) -> Self {
        let (world, counts) = (with_cloud_disks(seed, World::new(seed, HOSTS)), Default::default());
        let mut this =
            Self { world, latency, counts, calls: 0, succeeded: 0, unknown: 0, unready: 0 };
        for host in 0..HOSTS {
            let mut options = founder_options(host, HOSTS);
            options.timeout = Duration::from_micros(timeout);
            (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
            this.world.start(host, &options).expect("a host should start on an empty disk");
            let counter = Counter(Arc::clone(&this.counts[host]));
            this.ask(host, 10 * SECONDS, Ask::open(Box::new(counter)));
            this.run_for(33 * MILLIS);
        }
        this.run_for(8 * SECONDS);
        this.ask(0, 10 * SECONDS, Ask::Transfer(1));
        this.run_for(3 * SECONDS);
        (this.succeeded, this.unready) = (0, 0);
        for _ in 0..LOAD_TIME / pause {
            for &host in callers {
                this.ask(host, timeout, Ask::Propose(CommandKind::Plain, Vec::new()));
            }
            this.run_for(pause);
        }
        this.run_for(timeout + SECONDS);
        this
    }

    fn ask(&mut self, host: usize, timeout: u64, what: Ask) {
        self.calls += 1;
        let deadline = self.world.clock(host) + Duration::from_micros(timeout);
        self.world.request(host, Request { group: 1, call: self.calls, deadline, what });
    }
}

impl Conditions for Overload {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.latency + self.world.random.between(100, 2000)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + 100
    }

    fn work_time(&mut self, host: usize) -> u64 {
        self.counts[host].swap(0, Ordering::Relaxed) * self.world.random.between(COST, COST + 300)
    }
}

impl Harness for Overload {
    type Event = ();

    fn world(&mut self) -> &mut World<()> {
        &mut self.world
    }

    fn on_due(&mut self, (): ()) {}

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, _host: usize, _call: u64, answer: Answer) {
        self.succeeded += u64::from(answer.is_ok());
        self.unknown += u64::from(answer.is_err_and(|it| it.kind == ErrorKind::OutcomeUnknown));
    }

    fn on_event(&mut self, _host: usize, _event: Event) {}

    fn on_publish(&mut self, _host: usize, metrics: &Metrics) {
        self.unready += u64::from(metrics.groups.iter().any(|it| !it.is_ready));
    }

    fn after_turn(&mut self, _host: usize) {}
}

#[test]
fn distant_hosts_refuse_the_excess_of_an_overload_and_stay_ready() {
    let all = &[0, 1, 2][..];
    // The one-way latency in ms, the timeout in seconds, the callers, and their pause in ms.
    let cases = [(75, 2, &[1][..], 5), (1, 3, all, 14), (75, 5, all, 14), (150, 5, all, 14)];
    let count = if cfg!(debug_assertions) { 1 } else { cases.len() };
    for (latency, timeout, callers, pause) in cases.into_iter().take(count) {
        for seed in [0, 1] {
            let it =
                Overload::run(seed, latency * MILLIS, timeout * SECONDS, callers, pause * MILLIS);
            assert_eq!((it.unknown, it.unready), (0, 0), "seed {seed}, {latency} ms, {callers:?}");
            assert!(it.succeeded >= LOAD_TIME / COST * 9 / 10, "only {} succeeded", it.succeeded);
        }
    }
}
