//! A simulated process: its start, its turns and its end.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, Engine, Job};
use raftcore_host::{Event as HostEvent, Options, Status};
use raftcore_log::{Folder, PowerLoss, SimDisk};

use crate::environment::Turn;
use crate::failure::{self, check};
use crate::machine::{Databases, Machine, new_databases};
use crate::network::address_text;
use crate::operator::FolderState;
use crate::plan::Feature;
use crate::random::Random;
use crate::simulator::{CLONE, Event, GROUPS, HOSTS, MILLIS, SECONDS, STRANGERS, Simulator, trace};

/// The wall clock of a host that counts as right is ahead by less than this.
pub(crate) const MAX_SKEW: u64 = 10 * SECONDS;

pub(crate) struct HostState {
    place: usize,
    pub(crate) id: u64,
    pub(crate) address: u64,
    /// The ids and addresses of its `members` option, where they are not those of the founders.
    pub(crate) list: Option<Vec<(u64, u64)>>,
    pub(crate) disk: SimDisk,
    pub(crate) folder: FolderState,
    /// `None` if its state machines are in memory only.
    pub(crate) databases: Option<Databases>,
    /// The version of the state machine that its program supports.
    pub(crate) program: u32,
    pub(crate) engine: Option<Engine>,
    /// Counts its starts.
    pub(crate) life: u64,
    /// A host that is switched off is not restarted.
    pub(crate) is_off: bool,
    /// When it was last switched off.
    pub(crate) off_since: u64,
    pub(crate) busy_until: u64,
    /// When it last started, or its last pause ends.
    pub(crate) disturbed_at: u64,
    turn_at: u64,
    jobs: BTreeMap<u64, Box<Job>>,
    next_job: u64,
    pub(crate) statuses: Vec<Status>,
    /// How fast its clock runs, in parts per million, and how far its date is off.
    drift: u64,
    skew: u64,
    /// What the operator has added to its date.
    pub(crate) clock_error: i64,
    /// The value of its clock that the engine sees as zero.
    origin: Duration,
    pub(crate) disk_latency: u64,
    pub(crate) is_disk_limited: bool,
    /// The power fails with this operation of the disk.
    pub(crate) power_fails_at: Option<u64>,
    turns_in_a_row: u32,
    /// Whether it may stop by itself: a fault of its disk was planted.
    pub(crate) may_stop: bool,
    /// Its state machines do not return before this moment.
    pub(crate) hangs_until: u64,
    /// By group: whether the program has closed it.
    pub(crate) is_closed: [bool; GROUPS],
}

impl HostState {
    pub(crate) fn new(place: usize, random: &mut Random) -> Self {
        Self {
            place,
            id: place as u64 + 1,
            address: place as u64 + 1,
            list: None,
            disk: SimDisk::new(random.next()),
            folder: FolderState::default(),
            databases: random.percent(40).then(new_databases),
            program: 1,
            engine: None,
            life: 0,
            is_off: place >= HOSTS,
            off_since: 0,
            busy_until: 0,
            disturbed_at: 0,
            turn_at: u64::MAX,
            jobs: BTreeMap::new(),
            next_job: 0,
            statuses: Vec::new(),
            drift: random.between(0, 2000),
            skew: random.between(0, MAX_SKEW),
            clock_error: 0,
            origin: Duration::ZERO,
            disk_latency: random.between(50, 500),
            is_disk_limited: false,
            power_fails_at: None,
            turns_in_a_row: 0,
            may_stop: false,
            hangs_until: 0,
            is_closed: [false; GROUPS],
        }
    }

    pub(crate) fn status(&self, group: usize) -> Option<&Status> {
        self.statuses.iter().find(|status| status.group == group as u64 + 1)
    }

    /// Keeps a job until its event. Returns its number.
    pub(crate) fn add_job(&mut self, job: Box<Job>) -> u64 {
        self.next_job += 1;
        self.jobs.insert(self.next_job, job);
        self.next_job
    }

    /// Empties the databases, if it has any.
    pub(crate) fn empty_databases(&mut self) {
        self.databases = self.databases.is_some().then(new_databases);
    }
}

impl fmt::Display for HostState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let role = match self.place {
            ..HOSTS => "host",
            CLONE => "clone",
            _ => "stranger",
        };
        write!(f, "{role} {}", self.id)
    }
}

impl Simulator {
    /// The clock of a host. It runs a little faster than that of the world, and never stands.
    pub(crate) fn host_time(&self, host: usize) -> Duration {
        Duration::from_micros(self.now + self.now * self.hosts[host].drift / 1_000_000)
    }

    /// The ids and the present addresses of these hosts.
    pub(crate) fn list_of(&self, hosts: impl Iterator<Item = usize>) -> Vec<(u64, u64)> {
        hosts.map(|host| (self.hosts[host].id, self.hosts[host].address)).collect()
    }

    pub(crate) fn options(&self, host: usize) -> Options {
        let state = &self.hosts[host];
        let list = state.list.clone().unwrap_or_else(|| self.list_of(0..self.plan.founders));
        let members = list.into_iter().map(|(id, address)| (id, address_text(address)));
        let mut options = Options::new(state.id, members);
        options.election_timeout = Duration::from_micros(self.plan.timeout);
        if self.plan.has(Feature::ClusterNames) {
            let name = if STRANGERS.contains(&host) { "second" } else { "first" };
            options.cluster = Some(name.to_owned());
        }
        options.timeout = 20 * options.election_timeout;
        options.snapshot_entries = self.plan.snapshot_entries();
        if self.plan.has(Feature::Balance) {
            options.balance_leaders = true;
            options.persist_interval = Some(options.election_timeout * host as u32);
        }
        // No wrong clock ends the window.
        options.request_window = Duration::MAX;
        options.log.segment_bytes = 32 << 10;
        options.log.reserve_bytes = 32 << 10;
        options.log.memory_bytes = 16 << 10;
        options
    }

    /// Makes an engine with the options of a host, on any disk.
    pub(crate) fn open_engine(&mut self, host: usize, disk: SimDisk) -> Result<Engine, String> {
        let (options, seed) = (self.options(host), self.random.next());
        let folder = Folder::open_on(Arc::new(disk), &options.log).map_err(|e| e.to_string())?;
        let address = address_text(self.hosts[host].address);
        Engine::new(&options, folder, &address, seed).map_err(|error| error.to_string())
    }

    pub(crate) fn start(&mut self, host: usize) {
        if self.hosts[host].engine.is_some() || self.hosts[host].is_off {
            return;
        }
        if !self.prepare_start(host) {
            self.add(self.plan.timeout, Event::Start { host });
            return;
        }
        let engine = self.open_engine(host, self.hosts[host].disk.clone());
        let now = self.host_time(host);
        let state = &mut self.hosts[host];
        match engine {
            Ok(engine) => state.engine = Some(engine),
            Err(error) => {
                trace!(self, "{state} does not start: {error}");
                let is_disk = state.may_stop || error.contains("the disk is full");
                let is_copy = state.folder.copy.is_some() || self.operator.is_racing(host);
                check!(is_disk || is_copy, "stopped", "{state} does not start: {error}");
                self.crash(host, Some(PowerLoss::WholeSectors));
                return;
            }
        }
        trace!(self, "{state} starts");
        check!(!state.folder.was_refused, "old-copy", "{state} starts on a refused folder");
        (state.turn_at, state.statuses) = (u64::MAX, Vec::new());
        (state.busy_until, state.disturbed_at) = (self.now, self.now);
        state.folder.was_opened = true;
        state.origin = now;
        (0..GROUPS).for_each(|group| self.open_group(host, group));
        self.look_after(host);
        self.plan_turn(host, self.now + 1);
    }

    pub(crate) fn open_group(&mut self, host: usize, group: usize) {
        let history = self.clients.share_history(host, group);
        let database = self.hosts[host].databases.as_ref().map(|all| Arc::clone(&all[group]));
        let is_big = self.plan.has(Feature::BigSnapshots);
        let mut machine = Machine::new(history, self.random.percent(50), is_big, database);
        machine.supported = self.hosts[host].program;
        machine.has_timers = self.plan.has(Feature::Service);
        self.clients.ask(host, group, Ask::Open(Box::new(machine)), self.host_time(host));
    }

    /// Ends a start of a host. Without power its disk loses what was not synced.
    pub(crate) fn crash(&mut self, host: usize, loss: Option<PowerLoss>) {
        let state = &mut self.hosts[host];
        if state.engine.take().is_some() {
            trace!(self, "{state} {}", if loss.is_some() { "loses power" } else { "ends" });
        }
        state.jobs.clear();
        (state.hangs_until, state.is_closed) = (0, [false; GROUPS]);
        state.life += 1;
        if let Some(loss) = loss {
            state.disk = state.disk.restart(loss);
            (state.power_fails_at, state.may_stop) = (None, false);
        }
        self.clients.on_crash(host);
        self.drop_connections(host);
        let after = self.random.between(10 * MILLIS, 4 * SECONDS);
        self.add(after, Event::Start { host });
    }

    /// Ends a host whose power has failed, and checks that a host that has stopped had a reason.
    fn look_after(&mut self, host: usize) {
        failure::resume();
        let state = &self.hosts[host];
        if state.power_fails_at.is_some_and(|at| state.disk.operations() >= at) {
            self.fail_power(host);
        } else {
            self.observe(host);
        }
    }

    /// Tells a host something. It has a turn soon.
    pub(crate) fn with_engine(&mut self, host: usize, tell: impl FnOnce(&mut Engine)) {
        if let Some(engine) = &mut self.hosts[host].engine {
            tell(engine);
            let after = self.random.between(1, 40);
            self.plan_turn(host, self.now + after);
        }
    }

    pub(crate) fn plan_turn(&mut self, host: usize, at: u64) {
        if at < self.hosts[host].turn_at {
            self.hosts[host].turn_at = at;
            let life = self.hosts[host].life;
            self.add_at(at, Event::Turn { host, life, planned: at });
        }
    }

    pub(crate) fn run_job(&mut self, host: usize, number: u64) {
        if let Some(job) = self.hosts[host].jobs.remove(&number) {
            let done = job.run();
            self.with_engine(host, |engine| engine.on_done(done));
            self.look_after(host);
        }
    }

    pub(crate) fn turn(&mut self, host: usize, planned: u64) {
        if self.hosts[host].turn_at != planned {
            return;
        }
        let host_time = self.host_time(host).as_micros() as u64;
        let state = &mut self.hosts[host];
        state.turn_at = u64::MAX;
        let Some(engine) = &mut state.engine else { return };
        self.clients.set_time(host, self.now);
        let is_slow = self.has_faults && self.plan.has(Feature::SlowMachines);
        let slow_calls = if state.hangs_until > self.now { 100 } else { 5 * u64::from(is_slow) };
        let mut turn = Turn {
            host,
            world_time: self.now,
            host_time,
            origin: state.origin,
            skew: state.skew as i64 + state.clock_error,
            disk: &state.disk,
            operations: state.disk.operations(),
            disk_latency: state.disk_latency,
            slow_calls,
            effects: Vec::new(),
            events: Vec::new(),
            clients: &mut self.clients,
            random: &mut self.random,
            statuses: &mut state.statuses,
        };
        engine.turn(&mut turn);
        let elapsed = turn.elapsed();
        let Turn { effects, events, .. } = turn;
        let next = engine.next_turn().saturating_add(state.origin).as_micros() as u64;
        state.busy_until = self.now + elapsed;
        let mut has_received = false;
        for event in events {
            let is_frequent = matches!(
                event,
                HostEvent::Connection { .. }
                    | HostEvent::Snapshot { .. }
                    | HostEvent::Members { .. }
            );
            if self.trace_level > u64::from(is_frequent) {
                trace!(self, "{state}: {event}");
            }
            has_received |=
                matches!(event, HostEvent::Snapshot { what, .. } if what.contains("received"));
        }
        // A host that has something to do all the time burns a core.
        state.turns_in_a_row = if next <= host_time { state.turns_in_a_row + 1 } else { 0 };
        check!(state.turns_in_a_row <= 1000, "spinning", "{state} has one turn after the other");
        for (at, effect) in effects {
            self.carry_out(host, at, effect);
        }
        // The process ends after it has stored a snapshot, and before it has restored the state.
        if has_received
            && self.has_faults
            && self.now >= self.quiet_until
            && self.random.percent(10)
        {
            self.add(elapsed, Event::Restart { host });
        }
        let wait = if self.clients.has_requests(host) { 0 } else { next.saturating_sub(host_time) };
        self.plan_turn(host, self.now + elapsed.max(1) + wait.min(SECONDS));
        self.look_after(host);
    }
}
