//! Disks with tails: a sync takes 2 ms, but one in a hundred takes 50 to 200 ms. A member applies
//! what the others have committed meanwhile. A separate run cuts the power during such syncs, and
//! a separate test compares the time of calls with that of the disks.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::ops::Range;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Reader, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, SECONDS, World};
use raftcore_host::{Answer, ApplyError, At, Event as HostEvent, Options, StateMachine};
use raftcore_log::PowerLoss;

use crate::disks::{SHORTEST_TAIL, tail};
use crate::failure::{self, check};
use crate::history::lock;
use crate::host::founder_options;
use crate::simulator::trace;

const HOSTS: usize = 3;
const USUAL_SYNC: u64 = 2 * MILLIS;
/// The mean time between two writes, and between two reads.
const CALL_GAP: u64 = 10 * MILLIS;

/// The count and the mark that `persist` has stored.
type Database = Arc<Mutex<Option<(u64, Vec<u8>)>>>;

/// Counts its commands. It is durable if it has a database.
struct Counter {
    count: u64,
    database: Option<Database>,
}

impl StateMachine for Counter {
    fn apply(&mut self, _command: &[u8], _at: At) -> Result<Vec<u8>, ApplyError> {
        self.count += 1;
        Ok(self.count.to_le_bytes().into())
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.count.to_le_bytes().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.count.to_le_bytes())
    }

    fn restore(&mut self, snapshot: &mut dyn Read) -> io::Result<()> {
        let mut count = [0; 8];
        snapshot.read_exact(&mut count)?;
        self.count = u64::from_le_bytes(count);
        Ok(())
    }

    fn persist(&mut self, mark: &[u8]) -> io::Result<bool> {
        let Some(database) = &self.database else { return Ok(false) };
        *lock(database) = Some((self.count, mark.to_vec()));
        Ok(true)
    }

    fn persisted(&mut self) -> io::Result<Option<Vec<u8>>> {
        let stored = self.database.as_ref().and_then(|database| lock(database).clone());
        self.count = stored.as_ref().map_or(0, |(count, _)| *count);
        Ok(stored.map(|(_, mark)| mark))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Kind {
    Open,
    Write,
    Read,
    /// A call that makes the state machine persist, or moves the leadership.
    Other,
}

pub(crate) enum Event {
    Call(Kind),
    PowerCut { host: usize, life: u64 },
    Start { host: usize },
}

struct Call {
    kind: Kind,
    began: u64,
    /// The highest count that any call had returned when this one began.
    least: u64,
}

pub(crate) struct Tails {
    world: World<Event>,
    random: Random,
    /// The options of all hosts, except for the id.
    options: Options,
    databases: [Option<Database>; HOSTS],
    /// The hosts that get calls. There is no load while this is empty.
    callers: Vec<usize>,
    cuts_power: bool,
    /// By host: the times of its disk operations.
    syncs: [Vec<Range<u64>>; HOSTS],
    /// By host: the end of its last background sync.
    due: [Option<u64>; HOSTS],
    calls: BTreeMap<u64, Call>,
    last_call: u64,
    highest_count: u64,
    /// The calls that have succeeded in the current turn.
    answered: Vec<Call>,
    succeeded: Vec<(Kind, Range<u64>)>,
    trace_level: u64,
    pub(crate) events: u64,
}

impl Tails {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        let mut options = founder_options(0, HOSTS);
        (options.log.segment_bytes, options.log.reserve_bytes) = (4 << 20, 256 << 10);
        Self {
            world: World::new(random.next(), HOSTS),
            random,
            options,
            databases: std::array::from_fn(|_| Some(Database::default())),
            callers: Vec::new(),
            cuts_power: false,
            syncs: Default::default(),
            due: Default::default(),
            calls: BTreeMap::new(),
            last_call: 0,
            highest_count: 0,
            answered: Vec::new(),
            succeeded: Vec::new(),
            trace_level,
            events: 0,
        }
    }

    /// Cuts the power during slow syncs. Every member must come back, with all acknowledged writes.
    pub(crate) fn run(&mut self) {
        let interval = self.random.pick(&[None, Some(20), Some(100)]);
        self.options.persist_interval = interval.map(Duration::from_millis);
        self.options.snapshot_entries = self.random.pick(&[10, 50, 100_000]);
        self.options.snapshots_on_demand = self.random.percent(30);
        self.options.log.segment_bytes = 256 << 10;
        self.databases[0].take_if(|_| self.random.percent(30));
        self.found();
        self.cuts_power = true;
        self.load((0..HOSTS).collect(), &[Kind::Write, Kind::Read, Kind::Other], 10 * SECONDS);
        self.cuts_power = false;
        self.run_for(15 * SECONDS);
        self.succeeded.clear();
        (0..HOSTS).for_each(|host| self.call(host, Kind::Read));
        self.run_for(5 * SECONDS);
        check!(self.succeeded.len() == HOSTS, "progress", "a member serves no read");
    }

    /// Starts all hosts, and lets the first one lead.
    fn found(&mut self) {
        (0..HOSTS).for_each(|host| self.start(host));
        self.run_for(6 * SECONDS);
        self.ask(0, Kind::Other, Ask::Transfer(1));
        self.run_for(2 * SECONDS);
    }

    fn load(&mut self, callers: Vec<usize>, kinds: &[Kind], time: u64) {
        self.callers = callers;
        kinds.iter().for_each(|kind| self.world.add(0, Event::Call(*kind)));
        self.run_for(time);
        self.callers.clear();
    }

    fn start(&mut self, host: usize) {
        self.options.id = host as u64 + 1;
        self.world.start(host, &self.options).expect("a host should start");
        let counter = Counter { count: 0, database: self.databases[host].clone() };
        self.ask(host, Kind::Open, Ask::open(Box::new(counter)));
    }

    /// Returns the number and the deadline of a new call.
    fn begin(&mut self, host: usize, kind: Kind) -> (u64, Duration) {
        self.last_call += 1;
        let call = Call { kind, began: self.world.now, least: self.highest_count };
        self.calls.insert(self.last_call, call);
        (self.last_call, self.world.clock(host) + self.options.timeout)
    }

    fn ask(&mut self, host: usize, kind: Kind, what: Ask) {
        let (call, deadline) = self.begin(host, kind);
        self.world.request(host, Request { group: 1, call, deadline, what });
    }

    fn call(&mut self, host: usize, kind: Kind) {
        match (kind, self.random.index(100)) {
            (Kind::Write, _) => self.ask(host, kind, Ask::Propose(CommandKind::Plain, vec![1; 16])),
            (Kind::Read, _) => self.ask(host, kind, Ask::read(Vec::new())),
            (_, 0) => self.ask(host, kind, Ask::Transfer(host as u64 + 1)),
            (_, 1..4) => self.ask(host, Kind::Other, Ask::Snapshot),
            (_, 4..8) => self.ask(host, Kind::Other, Ask::Verify),
            (_, 8..16) => {
                let reader = Reader::AfterPersist(Box::new(|| {}));
                self.ask(host, Kind::Other, Ask::Read { reader, min_index: Some(0) });
            }
            _ => {}
        }
    }

    /// Makes a call, and plans the next of its kind. The calls are a Poisson process.
    fn continue_load(&mut self, kind: Kind) {
        let host = self.random.pick(&self.callers);
        if self.world.is_up(host) {
            self.call(host, kind);
        }
        let uniform = self.random.between(1, 1 << 40) as f64 / (1u64 << 40) as f64;
        self.world.add((-uniform.ln() * CALL_GAP as f64) as u64, Event::Call(kind));
    }

    fn cut_power(&mut self, host: usize) {
        trace!(self, "host {} loses power", host + 1);
        self.world.stop(host, Some(PowerLoss::WholeSectors));
        self.due[host] = None;
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, MILLIS);
            }
        }
        self.world.add(self.random.between(MILLIS, 200 * MILLIS), Event::Start { host });
    }

    /// The time in which a majority of these disks could have synced a write that arrives `at`.
    /// Each disk finishes its running sync, and then takes as long as its next sync really did.
    fn time_of_majority(&self, at: u64) -> u64 {
        let mut times = self.syncs.each_ref().map(|syncs| {
            let next = syncs.partition_point(|sync| sync.start < at);
            let own = syncs.get(next).map_or(USUAL_SYNC, |sync| sync.end - sync.start);
            syncs[next - 1].end.saturating_sub(at) + own
        });
        times.sort_unstable();
        times[HOSTS / 2]
    }
}

impl Conditions for Tails {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(200, 300)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + 50
    }

    fn disk_time(&mut self, host: usize, _usual: u64) -> u64 {
        let now = self.world.now;
        // An engine that takes over a running sync waits for the rest of it.
        if let Some(due) = self.due[host].take().filter(|due| *due > now) {
            return due - now;
        }
        let begins = self.syncs[host].last().map_or(now, |last| last.end.max(now));
        let usual = self.world.random.between(USUAL_SYNC * 8 / 10, USUAL_SYNC * 12 / 10);
        let time = tail(&mut self.world.random, 1).unwrap_or(usual);
        self.syncs[host].push(begins..begins + time);
        time
    }

    fn is_refused(&mut self) -> bool {
        true
    }
}

impl Harness for Tails {
    type Event = Event;

    fn world(&mut self) -> &mut World<Event> {
        &mut self.world
    }

    fn on_due(&mut self, event: Event) {
        match event {
            Event::Call(kind) if !self.callers.is_empty() => self.continue_load(kind),
            Event::PowerCut { host, life } if self.world.hosts[host].life == life => {
                self.cut_power(host);
            }
            Event::Start { host } => self.start(host),
            Event::Call(_) | Event::PowerCut { .. } => {}
        }
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        let call = self.calls.remove(&call).expect("a call should be answered once");
        let id = host + 1;
        check!(call.kind != Kind::Open || answer.is_ok(), "stopped", "host {id}: {answer:?}");
        let Ok(answer) = answer else { return };
        if matches!(call.kind, Kind::Write | Kind::Read) {
            let count = u64::from_le_bytes(answer.try_into().expect("it should be a count"));
            let least = call.least + u64::from(call.kind == Kind::Write);
            check!(count >= least, "lost", "host {id} counts {count} commands, not {least}");
            self.highest_count = self.highest_count.max(count);
            self.answered.push(call);
        }
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        trace!(self, "host {}: {event}", host + 1);
        let has_stopped = matches!(event, HostEvent::Stopped { .. });
        check!(!has_stopped, "stopped", "host {}: {event}", host + 1);
    }

    fn on_sync_begun(&mut self, host: usize, due: u64) {
        self.due[host] = Some(due);
        let time = due - self.world.now;
        if self.cuts_power && time >= SHORTEST_TAIL && self.random.percent(70) {
            let cut = Event::PowerCut { host, life: self.world.hosts[host].life };
            self.world.add(self.random.between(0, time), cut);
        }
    }

    fn after_turn(&mut self, host: usize) {
        let host = &self.world.hosts[host];
        host.engine().inspect(|engine| engine.check_invariants());
        let answered = self.answered.drain(..);
        self.succeeded.extend(answered.map(|call| (call.kind, call.began..host.busy_until)));
    }

    fn after_step(&mut self) {
        failure::resume();
        self.events += 1;
        // An engine that spins takes a turn in each microsecond.
        let limit = 1000 + self.world.now / MILLIS * 8;
        check!(self.events < limit, "spinning", "livelock: too many events");
    }
}

fn percentile_99(times: impl Iterator<Item = u64>) -> u64 {
    let mut times: Vec<u64> = times.collect();
    times.sort_unstable();
    times[times.len() * 99 / 100]
}

#[test]
#[cfg_attr(debug_assertions, ignore = "a stable percentile needs a long run: use `--profile sim`")]
fn calls_wait_for_the_syncs_of_a_majority_and_not_for_those_of_their_member() {
    for interval in [None, Some(Duration::from_secs(1))] {
        for (caller, role) in [(0, "leader"), (1, "follower")] {
            let mut tails = Tails::new(1, 0);
            tails.options.persist_interval = interval;
            let run = failure::catch(|| {
                tails.found();
                tails.load(vec![caller], &[Kind::Write, Kind::Read], 1000 * SECONDS);
                tails.run_for(SECONDS);
            });
            assert_eq!((run, tails.calls.len()), (Ok(()), 0));
            let of = |kind| tails.succeeded.iter().filter(move |it| it.0 == kind).map(|it| &it.1);
            let [writes, reads] = [Kind::Write, Kind::Read]
                .map(|kind| percentile_99(of(kind).map(|call| call.end - call.start)));
            let ideal = percentile_99(of(Kind::Write).map(|it| tails.time_of_majority(it.start)));
            let figures = format!(
                "99th percentile in µs on the {role}, persist_interval {interval:?}: writes \
                 {writes}, a majority's syncs {ideal}, reads {reads}"
            );
            println!("{figures}");
            assert!(writes <= ideal * 11 / 10 && reads < 5 * MILLIS, "{figures}");
        }
    }
}
