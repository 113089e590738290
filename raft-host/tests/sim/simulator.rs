//! The simulated world and its queue of events in virtual time. Times are in microseconds.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use raftcore_host::Status;

use crate::clients::Clients;
use crate::failure::{self, check};
use crate::host::HostState;
use crate::network::{End, Network};
use crate::operator::{Operator, Step};
use crate::plan::Plan;
use crate::progress::Progress;
use crate::random::Random;
use crate::roster::Roster;

pub(crate) const MILLIS: u64 = 1000;
pub(crate) const SECONDS: u64 = 1000 * MILLIS;
/// The hosts of the cluster under test are the first in [`Simulator::hosts`]. Host `n` has id `n + 1`.
pub(crate) const HOSTS: usize = 5;
/// The place of the process that runs a clone.
pub(crate) const CLONE: usize = HOSTS;
/// The places of the hosts of the second cluster.
pub(crate) const STRANGERS: std::ops::Range<usize> = CLONE + 1..CLONE + 4;
/// Groups are counted from zero here. Group `n` has id `n + 1`.
pub(crate) const GROUPS: usize = 2;

/// Prints a line of the trace.
macro_rules! trace {
    ($world:expr, $($text:tt)+) => {
        if $world.trace_level > 0 {
            println!("{:>9} {}", $crate::simulator::seconds($world.now), format_args!($($text)+));
        }
    };
}
pub(crate) use trace;

pub(crate) fn seconds(time: u64) -> String {
    format!("{}.{:03}s", time / SECONDS, time % SECONDS / MILLIS)
}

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
        address: Option<u64>,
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
    /// The network drops a connection whose host is gone.
    Reset {
        end: End,
    },
    Job {
        host: usize,
        life: u64,
        number: u64,
    },
    Start {
        host: usize,
    },
    Restart {
        host: usize,
    },
    Reopen {
        host: usize,
        life: u64,
        group: usize,
    },
    Client,
    Fault,
    Operator(Step),
    /// The checks that run at intervals.
    Sample,
}

pub(crate) struct Simulator {
    pub(crate) now: u64,
    pub(crate) plan: Plan,
    queue: BinaryHeap<Reverse<(u64, u64, usize)>>,
    /// The events of the queue, which names their slots.
    slots: Vec<Option<Event>>,
    free_slots: Vec<usize>,
    next_event: u64,
    events: u64,
    /// The present second and its events.
    pace: (u64, u32),
    pub(crate) hosts: Vec<HostState>,
    pub(crate) network: Network,
    pub(crate) clients: Clients,
    pub(crate) rosters: [Roster; GROUPS],
    pub(crate) progress: [Progress; GROUPS],
    pub(crate) operator: Operator,
    pub(crate) random: Random,
    pub(crate) has_faults: bool,
    /// No new fault and no action of the operator begins before this moment.
    pub(crate) quiet_until: u64,
    pub(crate) trace_level: u64,
}

impl Simulator {
    pub(crate) fn new(seed: u64, plan: Plan, trace_level: u64) -> Self {
        Self::starting_at(0, seed, plan, trace_level)
    }

    /// A world of new hosts with the same plan, which begins now.
    pub(crate) fn successor(&mut self) -> Self {
        let (seed, plan) = (self.random.next(), self.plan.clone());
        Self { events: self.events, ..Self::starting_at(self.now, seed, plan, self.trace_level) }
    }

    fn starting_at(now: u64, seed: u64, plan: Plan, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        let hosts: Vec<_> =
            (0..STRANGERS.end).map(|host| HostState::new(host, &mut random)).collect();
        let mut world = Self {
            now,
            queue: BinaryHeap::new(),
            slots: Vec::new(),
            free_slots: Vec::new(),
            next_event: 0,
            events: 0,
            pace: (0, 0),
            network: Network::new(hosts.len()),
            hosts,
            clients: Clients::new(&plan, random.next()),
            rosters: Default::default(),
            progress: Default::default(),
            operator: Operator::default(),
            plan,
            random,
            has_faults: true,
            quiet_until: 0,
            trace_level,
        };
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
        let groups = (0..GROUPS).map(|group| self.clients.history(0, group).hash());
        groups.fold(self.now, |hash, group| hash.rotate_left(7) ^ group)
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

    pub(crate) fn run_for(&mut self, time: u64) {
        let end = self.now + time;
        while let Some(&Reverse((at, _, slot))) = self.queue.peek().filter(|next| next.0.0 <= end) {
            self.queue.pop();
            self.now = at;
            self.events += 1;
            self.free_slots.push(slot);
            if let Some(event) = self.slots[slot].take() {
                self.check_pace(&event);
                self.handle(event);
                failure::resume();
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
        check!(self.pace.1 < 200_000, "spinning", "no end of events: {event:?}");
    }

    /// Returns the event if its host can take it now. A busy host gets it later.
    fn if_ready(&mut self, event: Event) -> Option<Event> {
        let (host, life) = match event {
            Event::Turn { host, life, .. }
            | Event::Job { host, life, .. }
            | Event::Reopen { host, life, .. } => (host, life),
            Event::Connected { at } | Event::Arrive { at } | Event::Closed { at } => (at.0, at.1),
            _ => return Some(event),
        };
        let state = &self.hosts[host];
        if state.engine.is_none() || state.life != life {
            return None;
        }
        if state.busy_until > self.now {
            self.add_at(state.busy_until, event);
            return None;
        }
        Some(event)
    }

    fn handle(&mut self, event: Event) {
        let Some(event) = self.if_ready(event) else { return };
        match event {
            Event::Turn { host, planned, .. } => self.turn(host, planned),
            Event::Start { host } => self.start(host),
            Event::Restart { host } => self.restart(host),
            Event::Accept { from, address } => self.accept(from, address),
            Event::Connected { at } => self.with_engine(at.0, |engine| engine.on_connected(at.2)),
            Event::Arrive { at } => self.arrive(at),
            Event::Closed { at } => {
                self.with_engine(at.0, |engine| engine.on_closed(at.2, "closed"));
            }
            Event::Reset { end } => self.reset(end),
            Event::Job { host, number, .. } => self.run_job(host, number),
            Event::Reopen { host, group, .. } => self.reopen(host, group),
            Event::Client => self.client(),
            Event::Fault => self.fault(),
            Event::Operator(step) => self.step(step),
            Event::Sample => self.sample(),
        }
    }

    fn client(&mut self) {
        let host = self.random.index(self.hosts.len());
        if self.hosts[host].engine.is_some() {
            let now = self.host_time(host);
            self.clients.now = self.now;
            self.clients.act(host, now);
            self.plan_turn(host, self.now + 1);
        }
        let after = self.pause_of_callers();
        self.add(after, Event::Client);
    }

    /// Adds the state of each host to the trace.
    pub(crate) fn trace_hosts(&self) {
        for host in self.hosts.iter().filter(|host| host.life > 0 || host.engine.is_some()) {
            let state = if host.engine.is_some() { "up" } else { "down" };
            trace!(self, "{host} is {state} at address {}: {:?}", host.address, host.folder);
            for status in &host.statuses {
                trace!(self, "    {}", summary(status));
            }
        }
    }
}

/// A status in one line. A member is `host#number`, and `?` marks a learner.
fn summary(status: &Status) -> String {
    let Status { group, member, leader, term, commit, applied, last, stopped, is_resting, .. } =
        status;
    format!(
        "group {group}: member {member}, leader {leader:?}, term {term}, applied {applied}, commit \
         {commit}, last {last}, [{}], waits for {:?}, rests {is_resting}, stopped {stopped:?}",
        crate::roster::list(&status.members),
        status.waits_for
    )
}
