//! A separate run in which writes and elections overlap with the syncs of unequal disks. Each vote
//! and acknowledgement is compared with what its sender's disk has synced when it is sent. The
//! power fails in the middle of syncs, and no host may be taken for an old copy afterwards.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use raftcore::{Body, Message, Storage};
use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, SECONDS, World};
use raftcore_host::{Answer, Event as HostEvent, Options};
use raftcore_log::{Folder, PowerLoss};

use crate::disks::MAX_HEALTHY_LATENCY;
use crate::failover::Nothing;
use crate::failure::{self, check};
use crate::host::{SEGMENT_BYTES, founder_options};
use crate::simulator::trace;

const HOSTS: usize = 3;
const GROUPS: u64 = 3;
const ELECTION_TIMEOUT: u64 = 200 * MILLIS;
const LOAD_TIME: u64 = 2 * SECONDS;

pub(crate) enum Event {
    Call,
    PowerCut { host: usize, life: u64 },
    Start { host: usize },
}

pub(crate) struct Promises {
    world: World<Event>,
    random: Random,
    /// By host: the log that a power cut would leave, as of this number of disk operations.
    synced: [Option<(u64, Folder)>; HOSTS],
    has_load: bool,
    last_call: u64,
    last_success: u64,
    checked: u64,
    trace_level: u64,
    pub(crate) events: u64,
}

fn options(host: usize) -> Options {
    let mut options = founder_options(host, HOSTS);
    options.election_timeout = Duration::from_micros(ELECTION_TIMEOUT);
    options.snapshot_entries = 40;
    (options.log.segment_bytes, options.log.reserve_bytes) = (SEGMENT_BYTES, SEGMENT_BYTES);
    options
}

/// Returns the Raft messages in whole frames, each with its group. See `host-protocol.md`.
fn raft_messages(mut bytes: &[u8]) -> Vec<(u64, Message)> {
    const HEADER: usize = 12;
    const RAFT: u8 = 5;
    const GROUP_AND_IDENTITY: usize = 16;
    let mut messages = Vec::new();
    while let Some(len) = bytes.first_chunk() {
        let (frame, rest) = bytes[HEADER..].split_at(u32::from_le_bytes(*len) as usize);
        if let [RAFT, body @ ..] = frame {
            let group = u64::from_le_bytes(*body.first_chunk().unwrap());
            let encoded = Bytes::copy_from_slice(&body[GROUP_AND_IDENTITY..]);
            messages.push((group, raftcore::wire::decode(encoded).unwrap()));
        }
        bytes = rest;
    }
    messages
}

impl Promises {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        Self {
            world: World::new(random.next(), HOSTS),
            random,
            synced: Default::default(),
            has_load: false,
            last_call: 0,
            last_success: 0,
            checked: 0,
            trace_level,
            events: 0,
        }
    }

    pub(crate) fn run(&mut self) {
        (0..HOSTS).for_each(|host| self.start(host));
        self.run_for(10 * ELECTION_TIMEOUT);
        self.has_load = true;
        self.world.add(0, Event::Call);
        self.run_for(LOAD_TIME);
        self.has_load = false;
        self.run_for(20 * ELECTION_TIMEOUT);
        for (host, group) in (0..HOSTS).zip(1..=GROUPS) {
            self.ask(host, group, Ask::Propose(CommandKind::Plain, vec![1]));
            self.run_for(5 * ELECTION_TIMEOUT);
            check!(self.last_success == self.last_call, "progress", "group {group} takes no write");
        }
        check!(self.checked > 0, "promise", "no promise was recognised");
    }

    fn start(&mut self, host: usize) {
        self.world.hosts[host].disk_latency = self.random.between(MILLIS, MAX_HEALTHY_LATENCY);
        self.world.start(host, &options(host)).expect("a host should start");
        self.synced[host] = None;
        (1..=GROUPS).for_each(|group| self.ask(host, group, Ask::open(Box::new(Nothing))));
    }

    fn ask(&mut self, host: usize, group: u64, what: Ask) {
        self.last_call += 1;
        let deadline = self.world.clock(host) + Duration::from_micros(5 * ELECTION_TIMEOUT);
        self.world.request(host, Request { group, call: self.last_call, deadline, what });
    }

    fn call(&mut self) {
        let host = self.random.index(HOSTS);
        let group = 1 + self.random.index(GROUPS as usize) as u64;
        let what = match self.random.index(100) {
            0 => Ask::Transfer(host as u64 + 1),
            1..40 => Ask::read(Vec::new()),
            _ => Ask::Propose(CommandKind::Plain, vec![1]),
        };
        if self.world.is_up(host) {
            self.ask(host, group, what);
        }
        self.world.add(self.random.between(1, 4 * MILLIS), Event::Call);
    }

    fn cut_power(&mut self, host: usize) {
        trace!(self, "host {} loses power", host + 1);
        self.world.stop(host, Some(PowerLoss::WholeSectors));
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, MILLIS);
            }
        }
        self.world.add(self.random.between(MILLIS, ELECTION_TIMEOUT), Event::Start { host });
    }

    fn synced_log(&mut self, host: usize) -> &Folder {
        let disk = &self.world.hosts[host].disk;
        self.synced[host].take_if(|(operations, _)| *operations != disk.operations());
        let open = || Folder::open_on(Arc::new(disk.copy_of_synced()), &options(host).log).unwrap();
        &self.synced[host].get_or_insert_with(|| (disk.operations(), open())).1
    }

    fn check_promise(&mut self, host: usize, group: u64, message: &Message) {
        let (vote, index) = match &message.body {
            Body::Vote(request) => (Some(message.from), Some(request.last.index)),
            Body::VoteResponse(response) if !response.rejected => (Some(message.to), None),
            Body::AppendResponse(it) if it.rejection.is_none() => (None, Some(it.index)),
            _ => return,
        };
        self.checked += 1;
        let storage = self.synced_log(host).group(group).unwrap();
        let (state, last) = (storage.initial_state().unwrap().0, storage.last_index().unwrap());
        let is_stored = (vote.is_none() || vote == state.vote) && index <= Some(last);
        check!(
            state.term > message.term || state.term == message.term && is_stored,
            "promise",
            "group {group} has synced {state:?} and the entries up to {last}, but sends {message:?}"
        );
    }
}

impl Conditions for Promises {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(50, 500)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 5 * MILLIS)
    }

    fn is_refused(&mut self) -> bool {
        true
    }
}

impl Harness for Promises {
    type Event = Event;

    fn world(&mut self) -> &mut World<Event> {
        &mut self.world
    }

    fn on_due(&mut self, event: Event) {
        match event {
            Event::Call if self.has_load => self.call(),
            Event::PowerCut { host, life } if self.world.hosts[host].life == life => {
                self.cut_power(host);
            }
            Event::Start { host } => self.start(host),
            Event::Call | Event::PowerCut { .. } => {}
        }
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, _host: usize, call: u64, answer: Answer) {
        if answer.is_ok() {
            self.last_success = call;
        }
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        trace!(self, "host {}: {event}", host + 1);
        let has_stopped = matches!(event, HostEvent::Stopped { .. });
        check!(!has_stopped, "stopped", "host {}: {event}", host + 1);
    }

    fn on_sent(&mut self, host: usize, bytes: &[u8]) {
        for (group, message) in raft_messages(bytes) {
            self.check_promise(host, group, &message);
        }
    }

    fn on_sync_begun(&mut self, host: usize, due: u64) {
        if self.has_load && self.random.percent(1) {
            let cut = Event::PowerCut { host, life: self.world.hosts[host].life };
            self.world.add(self.random.between(0, due - self.world.now), cut);
        }
    }

    fn after_turn(&mut self, host: usize) {
        self.world.hosts[host].engine().inspect(|engine| engine.check_invariants());
    }

    fn after_step(&mut self) {
        failure::resume();
        self.events += 1;
        check!(self.events < 1_000_000, "spinning", "livelock: too many events");
    }
}
