//! A separate run in which nobody is unwell. It checks that the host's protections do no harm.
//!
//! Commands have random costs, and come steadily and in bursts. The machines are unequal and far
//! apart, and the groups of a host may share one processor. The load is within three quarters of
//! the majority's capacity, a burst needs at most half a call's timeout, and no command or `save`
//! takes more than a third of an election timeout. Then no call may fail or be slow (see
//! `latency`), no leader may change, and a majority must stay ready.
//!
//! In some runs `save` takes several election timeouts on all members. Then only the number of
//! hand-overs is checked.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, SECONDS, World};
use raftcore_host::{Answer, ApplyError, At, Event as HostEvent, Metrics, StateMachine};

use crate::disks::cloud_latency;
use crate::exemptions::{allowed, known_faults, margins};
use crate::failure::{self, check};
use crate::host::founder_options;
use crate::latency::IdealQueue;
use crate::simulator::{seconds, trace};

/// The host's default timeouts.
const ELECTION_TIMEOUT: u64 = SECONDS;
const CALL_TIMEOUT: u64 = 10 * SECONDS;
/// The slowest machine that leads and makes calls, in percent of the majority's time.
pub(crate) const MAX_FIT_SLOWNESS: u64 = 110;
const LONGEST_CALL: u64 = ELECTION_TIMEOUT / 3;
/// The most time that a call spends on fast syncs, and on handing jobs to other threads.
const SYNCS: u64 = 5 * MILLIS;
const RUN_TIME: u64 = 60 * SECONDS;
const MAX_HAND_OVERS: u64 = 3;
/// The time between two bursts, and the least time between two saves of a member.
const PERIOD: u64 = 12 * SECONDS;

/// The settings of one run. Times are in microseconds, on a machine of the majority.
#[derive(Debug)]
struct Workload {
    groups: u64,
    /// By host: the time that its machine takes, in percent of the majority's.
    slowness: Vec<u64>,
    /// By host: its part of the latency to any other host.
    distances: Vec<u64>,
    /// By host: the time of a sync, unless its disk is fast.
    cloud_disks: Vec<Option<u64>>,
    shares_processor: bool,
    mean_cost: u64,
    batch_cost: u64,
    save_cost: u64,
    /// The steady load, in percent of the majority's capacity.
    load: u64,
    has_bursts: bool,
    /// Whether the whole steady load comes from one member.
    has_one_caller: bool,
}

impl Workload {
    fn new(seed: u64, random: &mut Random) -> Self {
        let hosts = random.pick(&[1, 3, 3, 3, 5]);
        let groups = random.pick(&[1, 1, 4, 16]);
        let mut slowness: Vec<u64> =
            (0..hosts).map(|_| random.pick(&[50, 70, 90, 100, 100, 105, 140, 200])).collect();
        let mut sorted = slowness.clone();
        sorted.sort_unstable();
        slowness.iter_mut().for_each(|it| *it = *it * 100 / sorted[hosts / 2]);
        let farthest = random.pick(&[1, 1, 10, 40, 100]) * MILLIS;
        let has_bursts = random.percent(70);
        let has_long_saves = hosts > 1 && random.percent(20);
        Self {
            groups,
            slowness,
            distances: (0..hosts).map(|_| random.between(50, farthest)).collect(),
            cloud_disks: (0..hosts).map(|host| cloud_latency(seed, host)).collect(),
            shares_processor: !has_long_saves && random.percent(80),
            mean_cost: random.pick(&[500, 2000, 10_000, 30_000, 80_000, LONGEST_CALL * 5 / 9]),
            batch_cost: random.pick(&[0, 0, 20 * MILLIS]) / groups,
            save_cost: match has_long_saves {
                true => random.between(ELECTION_TIMEOUT, 10 * ELECTION_TIMEOUT),
                false => random.between(0, LONGEST_CALL) / groups,
            },
            // Bursts, saves and the rare long commands bring the load to three quarters.
            load: random.between(5, if has_bursts { 45 } else { 69 }),
            has_bursts,
            has_one_caller: random.percent(40),
        }
    }

    const fn has_long_saves(&self) -> bool {
        self.save_cost >= ELECTION_TIMEOUT
    }

    /// The time of a follower's two round trips, between the farthest hosts.
    fn round_trips(&self) -> u64 {
        let mut distances = self.distances.clone();
        distances.sort_unstable();
        let farthest: u64 = distances.iter().rev().take(2).sum();
        if distances.len() > 1 { 4 * farthest } else { 0 }
    }

    /// The time that a call needs besides the commands. It waits for the running batch and for its
    /// own, and for one more while a small window grows. It also waits for the running sync and
    /// for its own.
    fn overhead(&self) -> u64 {
        let slowest_sync = self.cloud_disks.iter().flatten().max().unwrap_or(&0);
        self.round_trips() + SYNCS + 2 * slowest_sync + 3 * self.batch_cost * self.groups
    }

    /// The hosts that lead and make calls. A much slower host cannot carry the load, so it is
    /// unwell, and only follows.
    fn fit_hosts(&self) -> Vec<usize> {
        (0..self.slowness.len()).filter(|&host| self.slowness[host] <= MAX_FIT_SLOWNESS).collect()
    }
}

/// A state machine that only adds up the time that its calls would take. A command is its cost.
struct Machine {
    spent: Arc<AtomicU64>,
    batch_cost: u64,
    save_cost: u64,
}

impl StateMachine for Machine {
    fn apply(&mut self, command: &[u8], at: At) -> Result<Vec<u8>, ApplyError> {
        let cost = u64::from_le_bytes(command.try_into().expect("eight bytes"));
        // The first command of a job finds nothing spent yet.
        if self.spent.fetch_add(cost, Ordering::Relaxed) == 0 {
            self.spent.fetch_add(self.batch_cost, Ordering::Relaxed);
        }
        Ok(at.index.to_le_bytes().to_vec())
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        self.spent.fetch_add(self.save_cost, Ordering::Relaxed);
        Ok(())
    }

    fn restore(&mut self, _snapshot: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

#[derive(Default)]
struct Host {
    /// The cost of the job that has just run.
    spent: Arc<AtomicU64>,
    /// When the shared processor is free again, and when each of its jobs ends.
    busy_until: u64,
    ends: Vec<u64>,
    /// By group: whether the member is ready, and its term.
    statuses: BTreeMap<u64, (bool, u64)>,
}

pub(crate) enum Event {
    /// Makes the calls of the steady load.
    Calls,
    Burst,
    LongCommand,
    Save {
        host: usize,
        group: u64,
    },
}

pub(crate) struct Harm {
    pub(crate) world: World<Event>,
    random: Random,
    workload: Workload,
    hosts: Vec<Host>,
    ideal: IdealQueue,
    /// The pending calls by number, each with a description and its start.
    calls: BTreeMap<u64, (&'static str, u64)>,
    last_number: u64,
    /// The work that the steady load has yet to propose. It is negative after a long command.
    credit: i64,
    /// By group: the term at the start of the load. Empty until then.
    first_terms: BTreeMap<u64, u64>,
    load_ends: u64,
    /// Until this time, a burst may leave the majority unready, and change the leader.
    overrun_ends: u64,
    trace_level: u64,
    pub(crate) events: u64,
}

impl Harm {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        Self::with(Workload::new(seed, &mut random), random, trace_level)
    }

    fn with(workload: Workload, mut random: Random, trace_level: u64) -> Self {
        Self {
            world: World::new(random.next(), workload.slowness.len()),
            random,
            hosts: workload.slowness.iter().map(|_| Host::default()).collect(),
            ideal: IdealQueue::new(workload.overhead()),
            workload,
            calls: BTreeMap::new(),
            last_number: 0,
            credit: 0,
            first_terms: BTreeMap::new(),
            load_ends: 0,
            overrun_ends: 0,
            trace_level,
            events: 0,
        }
    }

    pub(crate) fn describe(&self) -> String {
        format!("{:?}", self.workload)
    }

    pub(crate) fn run(&mut self) {
        (0..self.hosts.len()).for_each(|host| self.start(host));
        self.run_for(6 * ELECTION_TIMEOUT);
        self.warm_up();
        self.first_terms = self.hosts[0].statuses.iter().map(|(id, it)| (*id, it.1)).collect();
        self.load_ends = self.world.now + RUN_TIME;
        self.world.add(0, Event::Calls);
        self.world.add(self.random.between(0, PERIOD), Event::LongCommand);
        if self.workload.has_bursts {
            self.world.add(self.random.between(0, PERIOD), Event::Burst);
        }
        for (host, group) in self.members() {
            self.world.add(self.random.between(0, PERIOD), Event::Save { host, group });
        }
        self.run_for(RUN_TIME);
        self.first_terms.clear();
        self.run_for(CALL_TIMEOUT + ELECTION_TIMEOUT);
        let has_ended = self.calls.is_empty() || self.workload.has_long_saves();
        check!(has_ended, "harm-calls", "calls still wait: {:?}", self.calls);
    }

    fn members(&self) -> Vec<(usize, u64)> {
        let groups = 1..=self.workload.groups;
        (0..self.hosts.len()).flat_map(|host| groups.clone().map(move |it| (host, it))).collect()
    }

    fn start(&mut self, host: usize) {
        let mut options = founder_options(host, self.hosts.len());
        options.log.segment_bytes = 256 << 10;
        options.log.reserve_bytes = 256 << 10;
        self.world.hosts[host].disk_latency =
            self.workload.cloud_disks[host].unwrap_or(self.random.between(50, 500));
        self.world.hosts[host].drift = self.random.between(0, 2000);
        self.world.start(host, &options).expect("a host should start on an empty disk");
        let Workload { batch_cost, save_cost, .. } = self.workload;
        for group in 1..=self.workload.groups {
            let spent = Arc::clone(&self.hosts[host].spent);
            let machine = Machine { spent, batch_cost, save_cost };
            self.ask(host, group, "an opening", Ask::open(Box::new(machine)));
        }
    }

    /// Places the leaders, and lets each host apply a command of its own in each group. Before
    /// that, the guide's limit for a start applies.
    fn warm_up(&mut self) {
        let fit = self.workload.fit_hosts();
        for group in 1..=self.workload.groups {
            let leader = self.random.pick(&fit);
            self.ask(leader, group, "a transfer", Ask::Transfer(leader as u64 + 1));
        }
        self.run_for(3 * ELECTION_TIMEOUT);
        for (host, group) in self.members() {
            self.write(host, group, self.workload.mean_cost);
            self.run_for(2 * self.workload.mean_cost);
        }
        self.run_for(3 * ELECTION_TIMEOUT);
    }

    fn begin(&mut self, name: &'static str) -> u64 {
        self.last_number += 1;
        self.calls.insert(self.last_number, (name, self.world.now));
        self.last_number
    }

    fn ask(&mut self, host: usize, group: u64, name: &'static str, what: Ask) {
        let call = self.begin(name);
        let deadline = self.world.clock(host) + Duration::from_micros(CALL_TIMEOUT);
        self.world.request(host, Request { group, call, deadline, what });
    }

    fn write(&mut self, host: usize, group: u64, cost: u64) {
        self.ideal.add(cost * MAX_FIT_SLOWNESS / 100, self.world.now);
        let command = cost.to_le_bytes().to_vec();
        self.ask(host, group, "a write", Ask::Propose(CommandKind::Plain, command));
    }

    fn caller(&mut self) -> (usize, u64) {
        let host = self.random.pick(&self.workload.fit_hosts());
        (host, 1 + self.random.index(self.workload.groups as usize) as u64)
    }

    fn cost(&mut self) -> u64 {
        self.random.between(self.workload.mean_cost / 5, self.workload.mean_cost * 9 / 5)
    }

    /// Makes some calls of the steady load, and returns the time until the next ones.
    fn make_calls(&mut self) -> u64 {
        let pause = self.random.between(1, 60 * MILLIS);
        self.credit += (pause * self.workload.load / 100) as i64;
        let (host, group) = match self.workload.has_one_caller {
            true => (self.workload.fit_hosts()[0], 1),
            false => self.caller(),
        };
        while self.credit > 0 {
            let cost = self.cost();
            self.credit -= cost as i64;
            self.write(host, group, cost);
        }
        if self.random.percent(20) {
            self.ask(host, group, "a read", Ask::read(Vec::new()));
        }
        pause
    }

    /// Proposes at once what the majority can apply in up to half a timeout, beside the steady
    /// load. One or a few callers share the burst.
    fn send_burst(&mut self) {
        let most = CALL_TIMEOUT / 2 * (90 - self.workload.load) / 100;
        let mut work = self.random.between(most / 4, most);
        let callers: Vec<_> = (0..self.random.pick(&[1, 1, 2, 4])).map(|_| self.caller()).collect();
        trace!(self, "a burst of {} from {callers:?}", seconds(work));
        let Workload { slowness, mean_cost, load, .. } = &self.workload;
        let fastest = callers.iter().map(|(host, _)| slowness[*host]).min().unwrap_or(100);
        let one_of_each = mean_cost * 9 / 5 * callers.len() as u64;
        if known_faults::burst_overruns(
            fastest,
            one_of_each,
            self.workload.round_trips(),
            ELECTION_TIMEOUT,
        ) {
            let applied = self.world.now + work * 100 / (100 - load);
            self.overrun_ends = applied + margins::time_to_be_ready(ELECTION_TIMEOUT);
        }
        while work > 0 {
            let (host, group) = self.random.pick(&callers);
            let cost = self.cost().min(work);
            work -= cost;
            self.write(host, group, cost);
        }
    }

    fn check_group(&mut self, group: u64, first_term: u64) {
        let statuses = self.hosts.iter().map(|host| host.statuses[&group]);
        let changes = statuses.clone().map(|(_, term)| term - first_term).max().unwrap_or(0);
        if self.workload.has_long_saves() {
            check!(changes <= MAX_HAND_OVERS, "harm-circling", "group {group}: {changes} leaders");
            return;
        }
        let ready = statuses.filter(|(is_ready, _)| *is_ready).count();
        let now = self.world.now;
        if changes > 0 {
            check!(now < self.overrun_ends, "harm-leader", "group {group} has changed its leader");
            self.first_terms.insert(group, first_term + changes);
        }
        let is_ready = ready > self.hosts.len() / 2;
        check!(
            is_ready || now < self.overrun_ends,
            "harm-ready",
            "group {group}: {ready} are ready"
        );
    }
}

impl Conditions for Harm {
    fn latency(&mut self, from: usize, to: usize) -> u64 {
        let distances = &self.workload.distances;
        distances[from] + distances[to] + self.world.random.between(1, 200)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 500)
    }

    /// Jobs that share a processor take turns on it. So a job ends once all earlier work is done,
    /// or sooner if it is short.
    fn work_time(&mut self, host: usize) -> u64 {
        let Host { spent, busy_until, ends, .. } = &mut self.hosts[host];
        let time = spent.swap(0, Ordering::Relaxed) * self.workload.slowness[host] / 100;
        if !self.workload.shares_processor {
            return time;
        }
        let now = self.world.now;
        *busy_until = now.max(*busy_until) + time;
        ends.retain(|end| *end > now);
        let time = (*busy_until - now).min(time * (ends.len() as u64 + 1));
        ends.push(now + time);
        time
    }
}

impl Harness for Harm {
    type Event = Event;

    fn world(&mut self) -> &mut World<Event> {
        &mut self.world
    }

    fn on_due(&mut self, event: Event) {
        if self.world.now >= self.load_ends {
            return;
        }
        let pause = match event {
            Event::Calls => self.make_calls(),
            Event::Burst => {
                self.send_burst();
                PERIOD
            }
            Event::LongCommand => {
                let (host, group) = self.caller();
                let cost = self.random.between(0, LONGEST_CALL);
                self.write(host, group, cost);
                self.random.between(PERIOD / 2, PERIOD)
            }
            Event::Save { host, group } => {
                self.ideal.add(self.workload.save_cost, self.world.now);
                let is_unwell = allowed::is_too_slow_for_load(self.workload.slowness[host]);
                let call = if is_unwell { 0 } else { self.begin("a snapshot") };
                let save = Request { group, call, deadline: Duration::MAX, what: Ask::Snapshot };
                self.world.request(host, save);
                self.random.between(PERIOD, 2 * PERIOD)
            }
        };
        self.world.add(pause, event);
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        let Some((name, began)) = self.calls.remove(&call) else { return };
        if self.workload.has_long_saves() {
            return;
        }
        let call = || format!("{name} of {} on host {}", seconds(began), host + 1);
        check!(answer.is_ok(), "harm-calls", "{} has failed: {answer:?}", call());
        // Calls before the load only warm up, also on hosts that are too slow for it.
        if began + RUN_TIME >= self.load_ends && self.load_ends > 0 && name != "a snapshot" {
            let limit = self.ideal.limit(began, self.world.now);
            let is_prompt = self.world.now <= began + limit;
            check!(is_prompt, "harm-latency", "{} took more than {}", call(), seconds(limit));
        }
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        if self.trace_level > 1 || matches!(event, HostEvent::Warning { .. }) {
            trace!(self, "host {}: {event}", host + 1);
        }
    }

    fn on_publish(&mut self, host: usize, metrics: &Metrics) {
        let statuses = metrics.groups.iter().map(|it| (it.group, (it.is_ready, it.term)));
        self.hosts[host].statuses = statuses.collect();
        self.first_terms
            .clone()
            .into_iter()
            .for_each(|(group, term)| self.check_group(group, term));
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

/// Commands of unequal cost can look like a fixed cost, and round trips multiply the mistake. Few
/// random workloads show that, so this one runs with many seeds.
#[test]
fn a_burst_in_one_of_many_distant_groups_does_no_harm() {
    for seed in 0..if cfg!(debug_assertions) { 1 } else { 20 } {
        let workload = Workload {
            groups: 16,
            slowness: vec![100; 3],
            distances: vec![32_114, 23_610, 28_466],
            cloud_disks: (0..3).map(|host| cloud_latency(seed, host)).collect(),
            shares_processor: true,
            mean_cost: 30 * MILLIS,
            batch_cost: 1250,
            save_cost: 2122,
            load: 6,
            has_bursts: true,
            has_one_caller: false,
        };
        let mut harm = Harm::with(workload, Random::new(seed), 0);
        assert_eq!(failure::catch(|| harm.run()), Ok(()), "seed {seed}");
    }
}
