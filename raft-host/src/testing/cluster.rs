//! The simulated hosts and their events in virtual time. Times are in microseconds.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_log::{Folder, PowerLoss, SimDisk};

use super::driver::{MakeCall, Port, Reply};
use super::member::Process;
use super::network::{End, Network, address_text};
use super::random::Random;
use super::referee::Referee;
use crate::engine::{Engine, Job};
use crate::error::Error;
use crate::options::{FirstStart, Options};
use crate::runtime::Link;

pub(super) const MILLIS: u64 = 1000;
pub(super) const SECONDS: u64 = 1000 * MILLIS;

/// After this time the network tries again to deliver bytes across a cut.
const RETRANSMISSION: u64 = 100 * MILLIS;

pub(super) enum Event {
    /// A connection from this end reaches a member.
    Accept(End, u64),
    Connected(End),
    Arrive(End),
    Closed(End),
    /// The next job of a member in this life is due.
    Job(u64, u64, Box<Job>),
    Crash(u64),
}

struct Member {
    disk: SimDisk,
    /// Counts its starts.
    life: u64,
    is_cut: bool,
    process: Option<Process>,
}

pub(super) struct Cluster {
    pub(super) now: u64,
    pub(super) random: Random,
    /// The hosts of the network have the numbers of the members.
    pub(super) network: Network,
    pub(super) referee: Arc<Mutex<Referee>>,
    /// Member `n` is at place `n - 1`.
    members: Vec<Member>,
    /// The events by their time, and then by the order in which they were added.
    queue: BTreeMap<(u64, u64), Event>,
    added: u64,
}

impl Cluster {
    pub(super) fn new(seed: u64, size: u64, referee: Arc<Mutex<Referee>>) -> Self {
        let mut random = Random::new(seed);
        let member =
            |_| Member { disk: SimDisk::new(random.next()), life: 0, is_cut: false, process: None };
        let members = (0..size).map(member).collect();
        let (network, queue) = (Network::default(), BTreeMap::new());
        Self { now: 0, random, network, referee, members, queue, added: 0 }
    }

    pub(super) const fn size(&self) -> u64 {
        self.members.len() as u64
    }

    fn member(&mut self, member: u64) -> &mut Member {
        &mut self.members[member as usize - 1]
    }

    pub(super) fn is_up(&self, member: u64) -> bool {
        self.members[member as usize - 1].process.is_some()
    }

    pub(super) fn is_cut(&self, member: u64) -> bool {
        self.members[member as usize - 1].is_cut
    }

    /// The member that leads in the highest term that any running member has.
    pub(super) fn leader(&self) -> Option<u64> {
        let statuses = self.members.iter().filter_map(|it| Some(it.process.as_ref()?.status()));
        let leaders = statuses.filter(|status| status.leader == Some(status.host));
        leaders.max_by_key(|status| status.term).map(|status| status.host)
    }

    pub(super) fn cut(&mut self, member: u64) {
        self.member(member).is_cut = true;
        for other in 1..=self.members.len() {
            self.network.cuts.extend([(member as usize, other), (other, member as usize)]);
        }
    }

    pub(super) fn heal(&mut self) {
        self.members.iter_mut().for_each(|member| member.is_cut = false);
        self.network.cuts.clear();
    }

    /// Cuts the power of a member: its disk loses what was not synced.
    pub(super) fn crash(&mut self, id: u64) {
        let member = self.member(id);
        let Some(process) = member.process.take() else { return };
        member.disk = member.disk.restart(PowerLoss::WholeSectors);
        // A job may own the state machine, which must be gone before the next one is made.
        self.queue.retain(|_, event| !matches!(event, Event::Job(member, ..) if *member == id));
        process.end(&Error::stopped(format!("member {id} has crashed")));
        for end in self.network.of(id as usize) {
            if let Some(other) = self.network.disconnect(end) {
                self.add(MILLIS, Event::Closed(other));
            }
        }
    }

    /// Carries out a planned crash now, so that it does not surprise a later step.
    pub(super) fn crash_if_planned(&mut self) {
        let planned = self.queue.iter().find(|(_, event)| matches!(event, Event::Crash(_)));
        if let Some(event) = planned.map(|(key, _)| *key).and_then(|key| self.queue.remove(&key)) {
            self.handle(event);
        }
    }

    /// Starts a member that is down. Its calls come through `port`.
    pub(super) fn start(&mut self, id: u64, port: Port) -> Result<Arc<Link>, Error> {
        let mut options = Options::new(id, (1..=self.size()).map(|id| (id, address_text(id))));
        options.first_start = FirstStart::Found;
        options.allow_unencrypted_network = true;
        // A member that was away for a few commands then needs a snapshot.
        options.snapshot_entries = self.random.between(4, 40);
        (options.log.segment_bytes, options.log.reserve_bytes) = (64 << 10, 64 << 10);
        let (now, seed) = (self.now, self.random.next());
        let member = self.member(id);
        let folder = Folder::open_on(Arc::new(member.disk.clone()), &options.log)?;
        let engine = Engine::new(&options, folder, &address_text(id), seed)?;
        member.life = port.life;
        let mut link = Link::new(&options, (address_text(id), ""), engine.board(), None);
        link.port = Some(port);
        let link = Arc::new(link);
        member.process = Some(Process::new(engine, Arc::clone(&link), now));
        Ok(link)
    }

    fn process(&mut self, member: u64, life: u64) -> Option<&mut Process> {
        let member = self.member(member);
        member.process.as_mut().filter(|_| member.life == life)
    }

    /// Makes a call, and runs until it is answered. A watch is only begun.
    pub(super) fn call(
        &mut self,
        (member, life): (u64, u64),
        timeout: Duration,
        mut reply: Reply,
        make: MakeCall,
    ) {
        let now = self.now;
        let Some(process) = self.process(member, life) else {
            let reason = format!("member {member} has crashed: restart it, and use its new handle");
            return reply.send(Err(Error::stopped(reason)));
        };
        let awaited = process.begin(now, timeout, reply, make);
        self.run_for(0);
        let Some(call) = awaited else { return };
        while self.process(member, life).is_some_and(|process| process.is_pending(call)) {
            self.step(u64::MAX);
        }
    }

    /// Ends the calls that are left between two tasks. Only watches are.
    pub(super) fn refuse_watches(&mut self) {
        let error = Error::misuse(
            "a watch lets no virtual time pass, and the test has done nothing for 30 seconds: \
             begin the watch without waiting or in another thread, then propose or advance",
        );
        let processes = self.members.iter_mut().filter_map(|member| member.process.as_mut());
        processes.for_each(|process| process.fail_calls(&error));
    }

    pub(super) fn run_for(&mut self, time: u64) {
        let end = self.now.saturating_add(time);
        while self.step(end) {}
        self.now = self.now.max(end);
    }

    pub(super) fn add(&mut self, after: u64, event: Event) {
        self.added += 1;
        self.queue.insert((self.now + after, self.added), event);
    }

    /// Handles the next event or turn, unless it comes after `end`. Returns whether there was one.
    fn step(&mut self, end: u64) -> bool {
        let members = self.members.iter().zip(1..);
        let turn = members.filter_map(|(it, id)| Some((it.process.as_ref()?.turn_at, id))).min();
        let turn = turn.filter(|(at, _)| *at <= end);
        let limit = turn.map_or(end, |(at, _)| at);
        if let Some(next) = self.queue.first_entry().filter(|next| next.key().0 <= limit) {
            self.now = next.key().0;
            let event = next.remove();
            self.handle(event);
        } else if let Some((at, member)) = turn {
            self.now = at;
            self.turn(member);
        } else {
            return false;
        }
        true
    }

    fn turn(&mut self, member: u64) {
        let Member { process, life, .. } = self.member(member);
        let (life, Some(mut process)) = (*life, process.take()) else { return };
        process.turn(self, member, life);
        self.member(member).process = Some(process);
    }

    /// The time of one trip across the network.
    pub(super) const fn latency(&mut self) -> u64 {
        self.random.between(100, MILLIS)
    }

    /// Gives the engine at this end an input, unless its process has ended.
    fn tell(&mut self, (member, life, _): End, tell: &mut dyn FnMut(&mut Engine)) {
        let now = self.now;
        if let Some(process) = self.process(member as u64, life) {
            tell(process.engine_for_input(now));
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Accept(from, to) => self.accept(from, to),
            Event::Connected(at) => self.tell(at, &mut |engine| engine.on_connected(at.2)),
            Event::Arrive(at) => self.arrive(at),
            Event::Closed(at) => {
                self.network.disconnect(at);
                self.tell(at, &mut |engine| engine.on_closed(at.2, "closed"));
            }
            Event::Job(member, life, job) => {
                let (now, done) = (self.now, job.run());
                if let Some(process) = self.process(member, life) {
                    process.engine_for_input(now).on_done(done);
                }
            }
            Event::Crash(member) => self.crash(member),
        }
    }

    fn accept(&mut self, from: End, to: u64) {
        let is_reachable = (1..=self.size()).contains(&to)
            && self.is_up(to)
            && self.network.can_dial(from.0, to as usize);
        if !is_reachable || self.process(from.0 as u64, from.1).is_none() {
            return self.add(10 * MILLIS, Event::Closed(from));
        }
        let mut other = (to as usize, self.member(to).life, 0);
        self.tell(other, &mut |engine| other.2 = engine.on_accepted());
        self.network.connect(from, other);
        let latency = self.latency();
        self.add(latency, Event::Connected(from));
    }

    fn arrive(&mut self, at: End) {
        let Some(other) = self.network.other(at) else { return };
        if self.network.is_cut(other.0, at.0) {
            self.add(RETRANSMISSION, Event::Arrive(at));
        } else if let Some(bytes) = self.network.receive(at) {
            self.tell(at, &mut |engine| engine.on_received(at.2, &bytes));
        }
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        let error = Error::stopped(super::driver::ENDED);
        let processes = self.members.iter_mut().filter_map(|member| member.process.take());
        processes.for_each(|process| process.end(&error));
    }
}
