//! A separate run with so many groups that their snapshots wait in the hosts' queues. Hosts crash
//! and fall behind in all groups at once, and close groups that wait or hold a permit.
//!
//! It checks the guide's limits on concurrent saves and restores, and each group's `History`. At
//! the end no call may still wait, and every member must serve the latest write.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, World};
use raftcore_host::{Answer, Event as HostEvent};
use raftcore_log::PowerLoss;

use crate::disks::with_cloud_disks;
use crate::failure::{self, check};
use crate::history::{History, lock};
use crate::host::{LINK_LATENCY, SEGMENT_BYTES, founder_options};
use crate::machine::{Machine, SnapshotCalls, read_state};
use crate::plan::Plan;
use crate::simulator::trace;

/// With five senders, a host is offered more snapshots than it receives at once.
const HOSTS: usize = 6;
const GROUPS: usize = 30;
/// How many snapshots a host saves, and how many it restores, at once (`host-options.md`).
const MAX_CONCURRENT: usize = 8;
/// The number of rounds with faults. Each has a write in every group.
const ROUNDS: usize = 40;

#[derive(Clone, Copy, Debug)]
enum Call {
    Open,
    Close,
    Snapshot,
    Write { command: u64 },
    Read { floor: u64 },
}

#[derive(Default)]
struct Host {
    calls: Arc<SnapshotCalls>,
    /// When each of the running saves, and each of the running restores, ends.
    saves: Vec<u64>,
    restores: Vec<u64>,
}

pub(crate) struct Crowd {
    pub(crate) world: World<()>,
    plan: Plan,
    random: Random,
    hosts: [Host; HOSTS],
    histories: Vec<Arc<Mutex<History>>>,
    /// The pending calls by number, each with its host and group.
    calls: BTreeMap<u64, (usize, usize, Call)>,
    last_number: u64,
    has_faults: bool,
    trace_level: u64,
    pub(crate) events: u64,
}

impl Crowd {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        Self {
            world: with_cloud_disks(seed, World::new(random.next(), HOSTS)),
            plan: Plan::new(seed, "none"),
            random,
            hosts: Default::default(),
            histories: (0..GROUPS).map(|_| Arc::new(Mutex::new(History::new(seed)))).collect(),
            calls: BTreeMap::new(),
            last_number: 0,
            has_faults: true,
            trace_level,
            events: 0,
        }
    }

    /// Runs the simulation, and returns a hash of it.
    pub(crate) fn run(&mut self) -> u64 {
        (0..HOSTS).for_each(|host| self.start(host));
        self.run_for(8 * self.plan.timeout);
        for _ in 0..ROUNDS {
            self.write_everywhere();
            self.act();
            let time = self.random.between(0, self.plan.timeout);
            self.run_for(time);
        }
        trace!(self, "faults end");
        (0..HOSTS).for_each(|host| self.start(host));
        self.run_for(self.plan.progress_bound());
        self.check_answered();
        self.has_faults = false;
        self.write_everywhere();
        self.run_for(self.plan.call_timeout());
        for (host, group) in (0..HOSTS).flat_map(|host| (0..GROUPS).map(move |it| (host, it))) {
            let floor = lock(&self.histories[group]).floor();
            self.ask(host, group, Call::Read { floor }, Ask::read(Vec::new()));
        }
        self.run_for(self.plan.call_timeout());
        self.check_answered();
        self.histories.iter().fold(0, |hash, it| hash.rotate_left(7) ^ lock(it).hash())
    }

    fn check_answered(&self) {
        for (host, group, call) in self.calls.values() {
            check!(
                false,
                "queues",
                "{call:?} still waits on host {} in group {}",
                host + 1,
                group + 1
            );
        }
    }

    fn running(&self) -> Vec<usize> {
        (0..HOSTS).filter(|&host| self.world.is_up(host)).collect()
    }

    fn act(&mut self) {
        let host = self.random.index(HOSTS);
        match self.random.next() % 8 {
            0..=3 if !self.world.is_up(host) => self.start(host),
            _ if !self.world.is_up(host) => {}
            0 | 1 if self.running().len() > HOSTS / 2 + 1 => self.crash(host),
            2 => {
                self.crash(host);
                self.start(host);
            }
            3 => self.reset_connections(host),
            _ => self.snapshot_and_close(host),
        }
    }

    /// Requests a snapshot of every group, and closes some groups while the snapshots run or wait.
    fn snapshot_and_close(&mut self, host: usize) {
        trace!(self, "host {} takes a snapshot of every group, and closes some", host + 1);
        (0..GROUPS)
            .for_each(|it| self.ask_without_timeout(host, it, Call::Snapshot, Ask::Snapshot));
        let time = self.random.between(0, self.plan.timeout);
        self.run_for(time);
        for group in 0..GROUPS {
            let is_changing = self.calls.values().any(|&(at, of, call)| {
                (at, of) == (host, group) && matches!(call, Call::Open | Call::Close)
            });
            if !is_changing && self.random.percent(30) {
                self.ask_without_timeout(
                    host,
                    group,
                    Call::Close,
                    Ask::CloseGroup { deletes: false },
                );
            }
        }
    }

    fn start(&mut self, host: usize) {
        if self.world.is_up(host) {
            return;
        }
        trace!(self, "host {} starts", host + 1);
        let mut options = founder_options(host, HOSTS);
        options.election_timeout = Duration::from_micros(self.plan.timeout);
        options.snapshot_entries = 3;
        options.balance_leaders = true;
        options.log.segment_bytes = SEGMENT_BYTES;
        options.log.reserve_bytes = SEGMENT_BYTES;
        let error = self.world.start(host, &options).err();
        check!(error.is_none(), "stopped", "host {} does not start: {error:?}", host + 1);
        (0..GROUPS).for_each(|group| self.open(host, group));
    }

    fn crash(&mut self, host: usize) {
        trace!(self, "host {} loses power", host + 1);
        self.reset_connections(host);
        self.world.stop(host, Some(PowerLoss::WholeSectors));
        self.hosts[host] = Host::default();
        self.calls.retain(|_, (at, ..)| *at != host);
    }

    fn reset_connections(&mut self, host: usize) {
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(end, 1);
                self.world.report_closed(other, 1);
            }
        }
    }

    fn open(&mut self, host: usize, group: usize) {
        let mut machine = Machine::new(&self.histories[group], &self.plan);
        machine.can_freeze = self.random.percent(50);
        machine.snapshot_calls = Arc::clone(&self.hosts[host].calls);
        self.ask(host, group, Call::Open, Ask::open(Box::new(machine)));
    }

    fn write_everywhere(&mut self) {
        for group in 0..GROUPS {
            let host = self.random.pick(&self.running());
            // The state machine rejects no multiple of 16.
            let command = 16 * self.last_number;
            let mut history = lock(&self.histories[group]);
            history.now = self.world.now;
            history.begin_write(command, self.world.now);
            drop(history);
            let ask = Ask::Propose(CommandKind::Plain, command.to_le_bytes().to_vec());
            self.ask(host, group, Call::Write { command }, ask);
        }
    }

    fn begin(&mut self, host: usize, group: usize, call: Call) -> u64 {
        self.last_number += 1;
        self.calls.insert(self.last_number, (host, group, call));
        self.last_number
    }

    fn ask(&mut self, host: usize, group: usize, call: Call, what: Ask) {
        let call = self.begin(host, group, call);
        let deadline = self.world.clock(host) + Duration::from_micros(self.plan.call_timeout());
        self.world.request(host, Request { group: group as u64 + 1, call, deadline, what });
    }

    fn ask_without_timeout(&mut self, host: usize, group: usize, call: Call, what: Ask) {
        let call = self.begin(host, group, call);
        let deadline = Duration::MAX;
        self.world.request(host, Request { group: group as u64 + 1, call, deadline, what });
    }
}

impl Conditions for Crowd {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(50, LINK_LATENCY)
    }

    /// Reading and writing chunks is slow, so that the transfers overlap.
    fn job_due(&mut self, _host: usize, job: &Job, at: u64) -> u64 {
        let longest = if job.is_for_state_machine() { 20 * MILLIS } else { self.plan.timeout / 2 };
        at + self.world.random.between(100, longest)
    }

    /// Each save and each restore takes time, so that they overlap.
    fn work_time(&mut self, host: usize) -> u64 {
        let Host { calls, saves, restores } = &mut self.hosts[host];
        let (ends, what) = if calls.saves.swap(0, Ordering::Relaxed) > 0 {
            (saves, "saves")
        } else if calls.restores.swap(0, Ordering::Relaxed) > 0 {
            (restores, "restores")
        } else {
            return 0;
        };
        let (now, time) = (self.world.now, self.world.random.between(1, self.plan.timeout / 3));
        ends.retain(|&end| end > now);
        ends.push(now + time);
        let count = ends.len();
        check!(
            count <= MAX_CONCURRENT,
            "queues",
            "host {} {what} {count} snapshots at once",
            host + 1
        );
        time
    }
}

impl Harness for Crowd {
    type Event = ();

    fn world(&mut self) -> &mut World<()> {
        &mut self.world
    }

    fn on_due(&mut self, (): ()) {}

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        let Some((_, group, call)) = self.calls.remove(&call) else { return };
        match (call, answer) {
            (Call::Close, Ok(_)) => self.open(host, group),
            (Call::Write { command }, Ok(place)) => {
                let place = u64::from_le_bytes(place.try_into().expect("eight bytes"));
                lock(&self.histories[group]).on_written(command, place);
            }
            (Call::Read { floor }, Ok(state)) => {
                let (count, hash) = read_state(&state);
                lock(&self.histories[group]).on_read(floor, count, hash);
            }
            (Call::Open | Call::Snapshot, Ok(_)) => {}
            (Call::Write { .. } | Call::Snapshot, Err(_)) if self.has_faults => {}
            (_, Err(error)) => {
                check!(
                    false,
                    "queues",
                    "{call:?} on host {} in group {}: {error}",
                    host + 1,
                    group + 1
                );
            }
        }
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        if self.trace_level > 1 {
            trace!(self, "host {}: {event}", host + 1);
        }
        check!(
            !matches!(event, HostEvent::Stopped { .. }),
            "stopped",
            "host {}: {event}",
            host + 1
        );
    }

    fn after_turn(&mut self, host: usize) {
        self.world.hosts[host].engine().inspect(|engine| engine.check_invariants());
    }

    fn after_step(&mut self) {
        failure::resume();
        self.events += 1;
        check!(self.events < 5_000_000, "spinning", "livelock: too many events");
    }
}
