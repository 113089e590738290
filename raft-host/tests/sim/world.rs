//! Simulated hosts, their disks and the network between them, in virtual time.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BinaryHeap};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, Engine, Job};
use raftcore_host::{Options, Status};
use raftcore_log::{Folder, PowerLoss, SimDisk};

use crate::clients::Clients;
use crate::environment::{Effect, Turn};
use crate::machine::{Database, Machine};
use crate::network::{End, Network};
use crate::random::Random;

pub(crate) const MILLIS: u64 = 1000;
pub(crate) const SECONDS: u64 = 1000 * MILLIS;
/// The first of them found the groups; the others join.
pub(crate) const FOUNDERS: usize = 3;
pub(crate) const HOSTS: usize = 5;
const GROUPS: u64 = 2;
const ELECTION_TIMEOUT: Duration = Duration::from_millis(500);

/// What happens at a moment.
#[derive(Debug)]
pub(crate) enum Event {
    /// Planned for this moment; a later plan has replaced it if the host has another one.
    Turn {
        host: usize,
        life: u64,
        planned: u64,
    },
    Accept {
        from: End,
        to: usize,
    },
    Connected {
        at: End,
    },
    Arrive {
        at: End,
    },
    Closed {
        at: End,
    },
    Job {
        host: usize,
        life: u64,
        number: u64,
    },
    Start {
        host: usize,
    },
    Client,
    Fault,
}

pub(crate) struct SimHost {
    pub(crate) disk: SimDisk,
    /// Of state machines that are durable themselves, one for each group.
    pub(crate) databases: Option<Vec<Arc<Mutex<Database>>>>,
    pub(crate) engine: Option<Engine>,
    /// Counts its starts.
    pub(crate) life: u64,
    pub(crate) busy_until: u64,
    turn_at: u64,
    jobs: BTreeMap<u64, Box<Job>>,
    pub(crate) statuses: Vec<Status>,
    /// How fast its clock runs, in parts per million, and how far its date is off.
    drift: u64,
    skew: u64,
    pub(crate) disk_latency: u64,
    /// The power fails with this operation of the disk.
    pub(crate) power_fails_at: Option<u64>,
    turns_in_a_row: u32,
    /// Whether it may stop by itself: a fault of its disk was planted.
    pub(crate) may_stop: bool,
}

pub(crate) struct World {
    pub(crate) now: u64,
    queue: BinaryHeap<Reverse<(u64, u64, usize)>>,
    /// The events of the queue, which names their slots.
    slots: Vec<Option<Event>>,
    free_slots: Vec<usize>,
    next_event: u64,
    events: u64,
    pub(crate) hosts: Vec<SimHost>,
    pub(crate) network: Network,
    pub(crate) clients: Clients,
    pub(crate) random: Random,
    pub(crate) has_faults: bool,
    pub(crate) has_lost_disk: bool,
    next_replacement: u64,
    pub(crate) is_verbose: bool,
    next_job: u64,
    /// The present second and its events.
    pace: (u64, u32),
}

pub(crate) fn new_databases() -> Vec<Arc<Mutex<Database>>> {
    (0..GROUPS).map(|_| Arc::default()).collect()
}

impl World {
    pub(crate) fn new(seed: u64) -> Self {
        let mut random = Random::new(seed);
        let host = |random: &mut Random| SimHost {
            disk: SimDisk::new(random.next()),
            databases: random.percent(40).then(new_databases),
            engine: None,
            life: 0,
            busy_until: 0,
            turn_at: u64::MAX,
            jobs: BTreeMap::new(),
            statuses: Vec::new(),
            drift: random.between(0, 2000),
            skew: random.between(0, 10 * SECONDS),
            disk_latency: random.between(50, 500),
            power_fails_at: None,
            turns_in_a_row: 0,
            may_stop: false,
        };
        let mut world = Self {
            now: 0,
            queue: BinaryHeap::new(),
            slots: Vec::new(),
            free_slots: Vec::new(),
            next_event: 0,
            events: 0,
            hosts: (0..HOSTS).map(|_| host(&mut random)).collect(),
            network: Network::default(),
            clients: Clients::new(HOSTS, GROUPS, random.next()),
            random,
            has_faults: true,
            has_lost_disk: false,
            next_replacement: 0,
            is_verbose: std::env::var_os("HOST_SIM_SEED").is_some(),
            next_job: 0,
            pace: (0, 0),
        };
        world.network.latency = vec![500; HOSTS];
        for host in 0..HOSTS {
            let at = world.random.between(0, SECONDS);
            world.add(at, Event::Start { host });
        }
        world.add(SECONDS, Event::Client);
        world.add(3 * SECONDS, Event::Fault);
        world
    }

    pub(crate) const fn events(&self) -> u64 {
        self.events
    }

    pub(crate) fn hash(&self) -> u64 {
        let groups = self.clients.referees.iter();
        let hash = |hash: u64, group: u64| hash.rotate_left(7) ^ group;
        groups.map(|referee| referee.lock().expect("no panic before").hash()).fold(self.now, hash)
    }

    pub(crate) fn add(&mut self, after: u64, event: Event) {
        self.add_at(self.now + after, event);
    }

    pub(crate) fn add_at(&mut self, at: u64, event: Event) {
        self.next_event += 1;
        let slot = self.free_slots.pop().unwrap_or_else(|| {
            self.slots.push(None);
            self.slots.len() - 1
        });
        self.slots[slot] = Some(event);
        self.queue.push(Reverse((at, self.next_event, slot)));
    }

    /// The clock of a host. It runs a little faster than that of the world, and never stands.
    pub(crate) fn host_time(&self, host: usize) -> Duration {
        Duration::from_micros(self.now + self.now * self.hosts[host].drift / 1_000_000)
    }

    /// Some time under faults.
    pub(crate) fn run(&mut self) {
        self.run_until(30 * SECONDS);
    }

    pub(crate) fn run_until(&mut self, end: u64) {
        while let Some(Reverse((at, number, slot))) = self.queue.pop() {
            if at > end {
                self.queue.push(Reverse((at, number, slot)));
                break;
            }
            self.now = at;
            self.events += 1;
            self.free_slots.push(slot);
            if let Some(event) = self.slots[slot].take() {
                self.check_pace(&event);
                self.handle(event);
            }
        }
        self.now = end;
    }

    /// A second has no more than so many events, or something goes round in circles.
    fn check_pace(&mut self, event: &Event) {
        if self.now / SECONDS != self.pace.0 {
            self.pace = (self.now / SECONDS, 0);
        }
        self.pace.1 += 1;
        assert!(self.pace.1 < 200_000, "no end of events at {}: {event:?}", self.now);
    }

    /// Whether a host runs in this life. One that is busy gets the event later.
    fn is_ready(&mut self, host: usize, life: u64, event: Event) -> Option<Event> {
        let SimHost { engine, life: now, busy_until, .. } = &self.hosts[host];
        if engine.is_none() || *now != life {
            return None;
        }
        let busy_until = *busy_until;
        if busy_until > self.now {
            self.add_at(busy_until, event);
            return None;
        }
        Some(event)
    }

    fn handle(&mut self, event: Event) {
        let target = match &event {
            Event::Turn { host, life, .. } | Event::Job { host, life, .. } => Some((*host, *life)),
            Event::Connected { at } | Event::Arrive { at } | Event::Closed { at } => {
                Some((at.0, at.1))
            }
            _ => None,
        };
        let event = match target {
            Some((host, life)) => match self.is_ready(host, life, event) {
                Some(event) => event,
                None => return,
            },
            None => event,
        };
        match event {
            Event::Turn { host, planned, .. } => {
                if self.hosts[host].turn_at == planned {
                    self.turn(host);
                }
            }
            Event::Start { host } => self.start(host),
            Event::Accept { from, to } => self.accept(from, to),
            Event::Connected { at } => {
                self.with_engine(at.0, |engine| engine.on_connected(at.2));
            }
            Event::Arrive { at } => self.arrive(at),
            Event::Closed { at } => {
                self.with_engine(at.0, |engine| engine.on_closed(at.2, "closed"));
            }
            Event::Job { host, number, .. } => {
                if let Some(job) = self.hosts[host].jobs.remove(&number) {
                    let done = job.run();
                    self.with_engine(host, |engine| engine.on_done(done));
                    self.look_after(host);
                }
            }
            Event::Client => self.client(),
            Event::Fault => self.fault(),
        }
    }

    /// Tells a host something. It has a turn soon.
    fn with_engine(&mut self, host: usize, tell: impl FnOnce(&mut Engine)) {
        if let Some(engine) = &mut self.hosts[host].engine {
            tell(engine);
            let after = self.random.between(1, 40);
            self.plan_turn(host, self.now + after);
        }
    }

    fn plan_turn(&mut self, host: usize, at: u64) {
        if at < self.hosts[host].turn_at {
            self.hosts[host].turn_at = at;
            let life = self.hosts[host].life;
            self.add_at(at, Event::Turn { host, life, planned: at });
        }
    }

    fn client(&mut self) {
        if !self.clients.is_busy {
            return;
        }
        let host = self.random.next() as usize % HOSTS;
        let now = self.host_time(host);
        self.clients.act(host, now);
        self.plan_turn(host, self.now + 1);
        let after = self.random.between(100, 20 * MILLIS);
        self.add(after, Event::Client);
    }

    fn accept(&mut self, from: End, to: usize) {
        let is_there = self.hosts.get(to).is_some_and(|host| host.engine.is_some());
        if !is_there || self.network.is_blocked(from.0, to) {
            self.add(10 * MILLIS, Event::Closed { at: from });
            return;
        }
        let mut number = 0;
        self.with_engine(to, |engine| number = engine.on_accepted());
        let other = (to, self.hosts[to].life, number);
        self.network.connect(from, other);
        let delay = self.delay(from.0, to);
        self.add(delay, Event::Connected { at: from });
    }

    fn arrive(&mut self, at: End) {
        let Some(other) = self.network.other(at) else { return };
        if self.network.is_blocked(at.0, other.0) {
            // The system sends it again.
            let arrival = self.network.arrival(at, self.now, 50 * MILLIS);
            self.add_at(arrival, Event::Arrive { at });
            return;
        }
        let Some(mut bytes) = self.network.receive(at) else { return };
        // The checksum of TCP lets some damage pass.
        if self.has_faults && self.random.next().is_multiple_of(5000) {
            let place = self.random.next() as usize % bytes.len();
            bytes[place] ^= 1 << (self.random.next() % 8);
        }
        self.with_engine(at.0, |engine| engine.on_received(at.2, &bytes));
    }

    fn delay(&mut self, one: usize, other: usize) -> u64 {
        let most = self.network.latency[one].max(self.network.latency[other]);
        self.random.between(50, 51 + most)
    }

    pub(crate) fn options(host: usize) -> Options {
        let members = (0..FOUNDERS).map(|place| (place as u64 + 1, place.to_string()));
        let mut options = Options::new(host as u64 + 1, members);
        options.election_timeout = ELECTION_TIMEOUT;
        options.snapshot_entries = 60;
        options.log.segment_bytes = 32 << 10;
        options.log.reserve_bytes = 32 << 10;
        options.log.memory_bytes = 16 << 10;
        options
    }

    fn start(&mut self, host: usize) {
        if self.hosts[host].engine.is_some() {
            return;
        }
        let options = Self::options(host);
        let seed = self.random.next();
        let disk = Arc::new(self.hosts[host].disk.clone());
        let opened = Folder::open_on(disk, &options.log).map_err(|error| error.to_string());
        let address = host.to_string();
        let engine = opened.and_then(|folder| {
            Engine::new(&options, folder, &address, seed).map_err(|error| error.to_string())
        });
        let state = &mut self.hosts[host];
        match engine {
            Ok(engine) => state.engine = Some(engine),
            Err(error) => {
                let is_expected = state.may_stop || error.contains("the disk is full");
                assert!(is_expected, "host {} does not start: {error}", host + 1);
                self.crash(host, Some(PowerLoss::WholeSectors));
                return;
            }
        }
        (state.turn_at, state.statuses) = (u64::MAX, Vec::new());
        state.busy_until = self.now;
        let now = self.host_time(host);
        for group in 1..=GROUPS {
            let referee = Arc::clone(&self.clients.referees[group as usize - 1]);
            let databases = self.hosts[host].databases.as_ref();
            let database = databases.map(|all| Arc::clone(&all[group as usize - 1]));
            let machine = Machine::new(referee, self.random.percent(50), database);
            self.clients.ask(host, group, Ask::Open(Box::new(machine)), now);
        }
        self.look_after(host);
        self.plan_turn(host, self.now + 1);
    }

    /// Ends a start of a host. Without power its disk loses what was not synced.
    pub(crate) fn crash(&mut self, host: usize, loss: Option<PowerLoss>) {
        let state = &mut self.hosts[host];
        state.jobs.clear();
        state.engine = None;
        state.life += 1;
        if let Some(loss) = loss {
            state.disk = state.disk.restart(loss);
            (state.power_fails_at, state.may_stop) = (None, false);
        }
        self.clients.on_crash(host);
        for end in self.network.of(host) {
            if let Some(at) = self.network.disconnect(end) {
                let after = self.random.between(100, 2 * SECONDS);
                self.add(after, Event::Closed { at });
            }
        }
        let after = self.random.between(10 * MILLIS, 4 * SECONDS);
        self.add(after, Event::Start { host });
    }

    /// Looks whether the power has failed, and whether the host has a reason to have stopped.
    fn look_after(&mut self, host: usize) {
        let state = &self.hosts[host];
        if state.power_fails_at.is_some_and(|at| state.disk.operations() >= at) {
            if self.may_lose_disk() && self.random.percent(50) {
                self.crash(host, Some(PowerLoss::TornSectors));
                self.replace_disk_if_damaged(host);
            } else {
                self.crash(host, Some(PowerLoss::WholeSectors));
            }
            return;
        }
        let is_lost = |status: &&Status| {
            status.stopped.as_ref().is_some_and(|reason| reason.contains("add it again"))
        };
        if let Some(group) = state.statuses.iter().find(is_lost).map(|status| status.group) {
            assert!(self.has_lost_disk, "host {} is said to have lost its disk", host + 1);
            if self.now >= self.next_replacement {
                self.next_replacement = self.now + 2 * SECONDS;
                self.replace(host, group);
            }
            return;
        }
        let stopped = state.engine.as_ref().and_then(|engine| engine.stopped());
        let open_error = self.clients.open_errors.get(&host);
        if open_error.is_some_and(|reason| reason.contains("the disk is full")) {
            self.crash(host, None);
            return;
        }
        let stopped = stopped
            .map(str::to_owned)
            .or_else(|| open_error.cloned())
            .or_else(|| state.statuses.iter().find_map(|status| status.stopped.clone()));
        let Some(reason) = stopped else { return };
        let is_foreign = reason.contains("the state of another member");
        let is_expected = state.may_stop || is_foreign || reason.contains("was removed");
        assert!(is_expected, "host {} has stopped: {reason}", host + 1);
        if is_foreign {
            // As the reason says, an operator empties the database.
            let emptied = state.databases.is_some().then(new_databases);
            self.hosts[host].databases = emptied;
            self.crash(host, None);
        } else if state.may_stop || reason.contains("removed from the group") {
            self.crash(host, None);
        }
    }

    fn turn(&mut self, host: usize) {
        let host_time = self.host_time(host).as_micros() as u64;
        let state = &mut self.hosts[host];
        state.turn_at = u64::MAX;
        let Some(engine) = &mut state.engine else { return };
        let mut turn = Turn {
            host,
            world_time: self.now,
            host_time,
            skew: state.skew,
            disk: &state.disk,
            operations: state.disk.operations(),
            disk_latency: state.disk_latency,
            effects: Vec::new(),
            clients: &mut self.clients,
            random: &mut self.random,
            statuses: &mut state.statuses,
            is_verbose: self.is_verbose,
        };
        engine.turn(&mut turn);
        let elapsed = turn.elapsed();
        let effects = turn.effects;
        let next = engine.next_turn().as_micros() as u64;
        state.busy_until = self.now + elapsed;
        let life = state.life;
        for (at, effect) in effects {
            self.carry_out(host, life, at, effect);
        }
        // A host that has something to do all the time burns a core.
        let state = &mut self.hosts[host];
        state.turns_in_a_row = if next <= host_time { state.turns_in_a_row + 1 } else { 0 };
        let is_spinning = state.turns_in_a_row > 1000;
        assert!(!is_spinning, "host {} has one turn after the other: {:?}", host + 1, state.engine);
        let wait = if self.clients.has_requests(host) { 0 } else { next.saturating_sub(host_time) };
        self.plan_turn(host, self.now + elapsed.max(1) + wait.min(SECONDS));
        self.look_after(host);
    }

    fn carry_out(&mut self, host: usize, life: u64, at: u64, effect: Effect) {
        match effect {
            Effect::Dial { connection, to } => {
                let delay = self.random.between(50, 1000);
                let from = (host, life, connection);
                self.add_at(at + delay, Event::Accept { from, to });
            }
            Effect::Send { connection, bytes } => {
                let Some(other) = self.network.other((host, life, connection)) else { return };
                let delay = self.delay(host, other.0);
                let arrival = self.network.arrival(other, at, delay);
                self.network.send(other, bytes);
                self.add_at(arrival, Event::Arrive { at: other });
            }
            Effect::Close { connection } => {
                // What was sent before still arrives.
                let Some(other) = self.network.other((host, life, connection)) else { return };
                let arrival = self.network.arrival(other, at, 1000);
                self.add_at(arrival, Event::Closed { at: other });
            }
            Effect::Run(job) => {
                let number = self.next_job;
                self.next_job += 1;
                self.hosts[host].jobs.insert(number, job);
                let delay = self.random.between(100, 200 * MILLIS);
                self.add_at(at + delay, Event::Job { host, life, number });
            }
        }
    }
}
