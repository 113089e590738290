//! A separate run with `snapshots_on_demand`, states that are large for their disks, and so many
//! groups that transfers wait in a queue. Clients write all the time.
//!
//! The only faults are an absent host and limited disks. So the run can tell who needs a whole
//! snapshot, and every write on the other hosts must succeed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, World};
use raftcore_host::{Answer, Event as HostEvent, Metrics, Status};
use raftcore_log::PowerLoss;

use crate::disks::with_cloud_disks;
use crate::failure::{self, check};
use crate::history::{History, lock};
use crate::host::{LINK_LATENCY, founder_options};
use crate::machine::{Database, Machine, SnapshotCalls};
use crate::plan::Plan;
use crate::simulator::trace;
use crate::stubs::{Report, Snapshots, pause};

const HOSTS: usize = 3;
/// One of two hosts leads more groups than the four whose snapshots it sends to a host at once.
const GROUPS: usize = 10;
const FILE: u64 = 16 << 10;
const STATE: u64 = 16 * FILE;
const SNAPSHOT_ENTRIES: u64 = 4;
/// With this many writes, every member stores two snapshots and drops its earlier entries.
const WRITES_TO_COMPACT: u64 = 5 * SNAPSHOT_ENTRIES;
/// The number of `snapshot` calls while the disks are limited.
const SNAPSHOT_CALLS: u64 = 8;

#[derive(Clone, Copy, Debug)]
enum Call {
    Open,
    Snapshot,
    Write { command: u64 },
}

#[derive(Default)]
struct Host {
    calls: Arc<SnapshotCalls>,
    databases: [Arc<Mutex<Database>>; GROUPS],
    snapshots: [Snapshots; GROUPS],
    statuses: Vec<Status>,
}

pub(crate) struct LargeStates {
    pub(crate) world: World<()>,
    plan: Plan,
    random: Random,
    hosts: [Host; HOSTS],
    histories: [Arc<Mutex<History>>; GROUPS],
    /// The pending calls by number, each with its group.
    calls: BTreeMap<u64, (usize, Call)>,
    last_number: u64,
    /// The host that is down or catches up, and gets no calls.
    absent: Option<usize>,
    /// The whole snapshots that no transfer has used, each as host, group and index.
    unsent: BTreeSet<(usize, usize, u64)>,
    trace_level: u64,
    pub(crate) events: u64,
}

impl LargeStates {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        Self {
            world: with_cloud_disks(seed, World::new(random.next(), HOSTS)),
            plan: Plan::new(seed, "none"),
            random,
            hosts: Default::default(),
            histories: std::array::from_fn(|_| Arc::new(Mutex::new(History::new(seed)))),
            calls: BTreeMap::new(),
            last_number: 0,
            absent: None,
            unsent: BTreeSet::new(),
            trace_level,
            events: 0,
        }
    }

    pub(crate) fn run(&mut self) {
        (0..HOSTS).for_each(|host| self.start(host));
        self.run_for(8 * self.plan.timeout);
        self.write_without_need();
        self.return_to_ample_disks();
        self.write_without_need();
        self.return_to_limited_disks();
    }

    /// Checks that the periodic snapshots are stubs, and call neither `save` nor `freeze`.
    fn write_without_need(&mut self) {
        let before = self.copies();
        self.write(WRITES_TO_COMPACT);
        let calls = self.copies() - before;
        check!(calls == 0, "needless-snapshot", "{calls} calls of `save` or `freeze` for nobody");
        let mut snapshots = self.hosts.iter().flat_map(|host| &host.snapshots);
        check!(snapshots.all(Snapshots::is_stub), "stub", "a member has stored no stub");
    }

    /// Checks that each whole snapshot stays until its transfer has left the queue and opened it.
    fn return_to_ample_disks(&mut self) {
        let host = self.miss_entries();
        let terms = self.terms();
        self.start(host);
        self.catch_up(host, 2 * self.plan.progress_bound());
        let has_same_leader = |group: usize| self.terms()[group] == terms[group];
        for (host, group, index) in self.unsent.iter().filter(|it| has_same_leader(it.1)) {
            let (host, group) = (host + 1, group + 1);
            check!(false, "unsent", "host {host} never sent snapshot {index} of group {group}");
        }
    }

    /// Leaves the disks room for the log, and for few whole snapshots or none. A member and some
    /// calls need them. The member must catch up once there is room.
    fn return_to_limited_disks(&mut self) {
        let host = self.miss_entries();
        let others = [(host + 1) % HOSTS, (host + 2) % HOSTS];
        let most = self.random.pick(&[STATE, STATE, 3 * STATE]);
        for other in others {
            let (disk, room) = (&self.world.hosts[other].disk, self.random.between(8 * FILE, most));
            trace!(self, "the disk of host {} has {room} bytes free", other + 1);
            disk.set_capacity(Some(disk.used() + room));
        }
        let (began, saves_before) = (self.world.now, self.saves());
        self.start(host);
        for _ in 0..SNAPSHOT_CALLS {
            let (other, group) = (self.random.pick(&others), self.random.index(GROUPS));
            let call = self.begin(group, Call::Snapshot);
            let (deadline, what) = (Duration::MAX, Ask::Snapshot);
            self.world.request(other, Request { group: group as u64 + 1, call, deadline, what });
            self.write(WRITES_TO_COMPACT / 2);
        }
        // The pauses double while no snapshot fits. A successful transfer would reset them.
        let pauses = ((self.world.now - began) / pause(&self.plan, 0) + 1).ilog2();
        let limit = GROUPS as u64 * u64::from(pauses + 1) + SNAPSHOT_CALLS;
        let saves = self.saves() - saves_before;
        check!(most > STATE || (1..=limit).contains(&saves), "retries", "{saves} calls of `save`");
        trace!(self, "the disks have room");
        self.world.hosts.iter().for_each(|host| host.disk.set_capacity(None));
        // The failed calls have doubled the pause too, so it may have any length.
        self.catch_up(host, pause(&self.plan, u32::MAX) + 2 * self.plan.progress_bound());
        self.finish_calls();
    }

    /// Cuts the power of a host until the others have dropped entries that it lacks.
    fn miss_entries(&mut self) -> usize {
        self.finish_calls();
        let host = self.random.index(HOSTS);
        trace!(self, "host {} loses power", host + 1);
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, 1);
            }
        }
        self.world.stop(host, Some(PowerLoss::WholeSectors));
        self.hosts[host].statuses.clear();
        self.absent = Some(host);
        self.run_for(self.plan.progress_bound());
        self.write_without_need();
        host
    }

    /// Writes until the host has applied what the others have now, and is ready.
    fn catch_up(&mut self, host: usize, time: u64) {
        let goals = self.highest(|status| status.applied);
        let deadline = self.world.now + time;
        let has_arrived = |it: &&Status| it.is_ready && it.applied >= goals[it.group as usize - 1];
        while self.hosts[host].statuses.iter().filter(has_arrived).count() < GROUPS {
            check!(self.world.now < deadline, "catch-up", "host {} stays behind", host + 1);
            self.write(1);
        }
        trace!(self, "host {} has caught up", host + 1);
        self.write(WRITES_TO_COMPACT);
        self.absent = None;
    }

    fn finish_calls(&mut self) {
        self.run_for(self.plan.call_timeout());
        check!(self.calls.is_empty(), "outage", "calls still wait: {:?}", self.calls);
    }

    fn copies(&self) -> u64 {
        let freezes = self.hosts.iter().map(|host| host.calls.freezes.load(Ordering::Relaxed));
        self.saves() + freezes.sum::<u64>()
    }

    fn saves(&self) -> u64 {
        self.hosts.iter().map(|host| host.calls.saves.load(Ordering::Relaxed)).sum()
    }

    fn terms(&self) -> [u64; GROUPS] {
        self.highest(|status| status.term)
    }

    /// By group: the highest value in any member's status.
    fn highest(&self, value: fn(&Status) -> u64) -> [u64; GROUPS] {
        std::array::from_fn(|group| {
            let statuses = self.hosts.iter().flat_map(|host| &host.statuses);
            statuses.filter(|it| it.group == group as u64 + 1).map(value).max().unwrap_or(0)
        })
    }

    fn start(&mut self, host: usize) {
        trace!(self, "host {} starts", host + 1);
        let mut options = founder_options(host, HOSTS);
        options.election_timeout = Duration::from_micros(self.plan.timeout);
        options.snapshots_on_demand = true;
        options.snapshot_entries = SNAPSHOT_ENTRIES;
        (options.log.segment_bytes, options.log.reserve_bytes) = (FILE, FILE);
        let error = self.world.start(host, &options).err();
        check!(error.is_none(), "stopped", "host {} does not start: {error:?}", host + 1);
        for group in 0..GROUPS {
            let mut machine = Machine::new(&self.histories[group], &self.plan);
            (machine.can_freeze, machine.filling) = (self.random.percent(50), STATE as usize);
            machine.database = Some(Arc::clone(&self.hosts[host].databases[group]));
            machine.snapshot_calls = Arc::clone(&self.hosts[host].calls);
            self.ask(
                host,
                group,
                Call::Open,
                Ask::open(Box::new(machine.observed(host as u64 + 1))),
            );
        }
    }

    /// Writes `count` commands in every group, about four in an election timeout.
    fn write(&mut self, count: u64) {
        let present: Vec<usize> = (0..HOSTS).filter(|&host| Some(host) != self.absent).collect();
        for group in (0..count).flat_map(|_| 0..GROUPS) {
            // The state machine rejects no multiple of 16.
            let command = 16 * self.last_number;
            lock(&self.histories[group]).begin_write(command, self.world.now);
            let ask = Ask::Propose(CommandKind::Plain, command.to_le_bytes().to_vec());
            let host = self.random.pick(&present);
            self.ask(host, group, Call::Write { command }, ask);
            let time = self.random.between(0, self.plan.timeout / 2 / GROUPS as u64);
            self.run_for(time);
        }
    }

    fn begin(&mut self, group: usize, call: Call) -> u64 {
        self.last_number += 1;
        self.calls.insert(self.last_number, (group, call));
        self.last_number
    }

    fn ask(&mut self, host: usize, group: usize, call: Call, what: Ask) {
        let call = self.begin(group, call);
        let deadline = self.world.clock(host) + Duration::from_micros(self.plan.call_timeout());
        self.world.request(host, Request { group: group as u64 + 1, call, deadline, what });
    }
}

impl Conditions for LargeStates {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(50, LINK_LATENCY)
    }

    /// Reading and writing chunks is slow, so that stubs become due while transfers are queued.
    fn job_due(&mut self, _host: usize, job: &Job, at: u64) -> u64 {
        let is_chunk = format!("{job:?}").contains("Chunk");
        at + self
            .world
            .random
            .between(100, if is_chunk { 2 * self.plan.timeout } else { 20 * MILLIS })
    }

    /// A slow `persist` can end after a job that was submitted later.
    fn is_call_slow(&mut self, _host: usize) -> bool {
        self.world.random.percent(20)
    }
}

impl Harness for LargeStates {
    type Event = ();

    fn world(&mut self) -> &mut World<()> {
        &mut self.world
    }

    fn on_due(&mut self, (): ()) {}

    fn before_turn(&mut self, _host: usize) {
        self.histories.iter().for_each(|history| lock(history).now = self.world.now);
    }

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        let Some((group, call)) = self.calls.remove(&call) else { return };
        match (call, answer) {
            (Call::Write { command }, Ok(place)) => {
                let place = u64::from_le_bytes(place.try_into().expect("eight bytes"));
                lock(&self.histories[group]).on_written(command, place);
            }
            (_, Ok(_)) => {}
            // The write must give up before the disk is really full.
            (Call::Snapshot, Err(error)) if error.reason.contains("`reserve_bytes`") => {}
            (_, Err(error)) => {
                let (host, group) = (host + 1, group + 1);
                check!(false, "outage", "{call:?} on host {host} in group {group}: {error}");
            }
        }
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        if self.trace_level > 1 {
            trace!(self, "host {}: {event}", host + 1);
        }
        let is_stop = matches!(event, HostEvent::Stopped { .. });
        check!(!is_stop, "stopped", "host {}: {event}", host + 1);
        let HostEvent::Snapshot { group, index, what } = event else { return };
        let (member, report) = (format!("host {} in group {group}", host + 1), Report::of(&what));
        let (state, group) = (&mut self.hosts[host], group as usize - 1);
        let durable = lock(&state.databases[group]).index();
        state.snapshots[group].on_event(&member, report, index, durable);
        match report {
            Report::Whole => _ = self.unsent.insert((host, group, index)),
            Report::Sent | Report::Refused => _ = self.unsent.remove(&(host, group, index)),
            Report::Stub | Report::Received => {}
        }
    }

    fn on_publish(&mut self, host: usize, metrics: &Metrics) {
        self.hosts[host].statuses.clone_from(&metrics.groups);
    }

    fn after_turn(&mut self, host: usize) {
        self.world.hosts[host].engine().inspect(|engine| engine.check_invariants());
        self.histories.iter().for_each(|history| lock(history).check_agreement());
    }

    fn after_step(&mut self) {
        failure::resume();
        self.events += 1;
        check!(self.events < 5_000_000, "spinning", "livelock: too many events");
    }
}
