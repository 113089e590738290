//! The hosts of this run, and their clients.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, World};
use raftcore_host::{Answer, ErrorKind, Event as HostEvent, Options};
use raftcore_log::PowerLoss;

use super::machine::{Machine, Program, Store, UNDISPUTED};
use super::{Load, PATIENCE, Releases, TIMEOUT};
use crate::disks::MAX_HEALTHY_LATENCY;
use crate::failure::{self, check};
use crate::history::lock;
use crate::host::{SEGMENT_BYTES, founder_options};
use crate::simulator::trace;

pub(crate) enum Event {
    Call,
}

pub(super) struct Host {
    options: Options,
    pub(super) store: Arc<Mutex<Store>>,
    program: Option<Program>,
    /// The calls of the process, and the last of them that has succeeded.
    calls: Vec<u64>,
    last_success: u64,
    /// Whether the member has stopped in this process, and in any since the release began.
    pub(super) has_stopped: bool,
    pub(super) has_met_change: bool,
}

impl Host {
    pub(super) fn new(host: usize, hosts: usize, random: &mut Random) -> Self {
        let mut options = founder_options(host, hosts);
        options.snapshot_entries = random.pick(&[10, 100, 100_000, 100_000]);
        options.snapshots_on_demand = random.percent(30);
        options.persist_interval = random.pick(&[None, None, Some(0), Some(300)]).map(millis);
        (options.log.segment_bytes, options.log.reserve_bytes) = (8 * SEGMENT_BYTES, SEGMENT_BYTES);
        let store = Arc::<Mutex<Store>>::default();
        lock(&store).is_durable = random.percent(50);
        Self {
            options,
            store,
            program: None,
            calls: Vec::new(),
            last_success: 0,
            has_stopped: false,
            has_met_change: false,
        }
    }
}

const fn millis(count: u64) -> Duration {
    Duration::from_millis(count)
}

impl Releases {
    pub(super) fn start(&mut self, host: usize, program: Program) {
        trace!(self, "host {} starts with {program:?}", host + 1);
        let longest = self.random.pick(&[500, MAX_HEALTHY_LATENCY]);
        self.world.hosts[host].disk_latency = self.random.between(50, longest);
        let state = &mut self.hosts[host];
        self.world.start(host, &state.options).expect("a host should start");
        (state.program, state.has_stopped) = (Some(program), false);
        let machine = Machine::new(program, &state.store);
        self.call(host, None, Ask::open(Box::new(machine)));
    }

    pub(super) fn close(&mut self, host: usize) {
        if self.world.is_up(host) {
            trace!(self, "host {} closes", host + 1);
            let call = self.call_within(2 * TIMEOUT, host, None, Ask::CloseHost);
            self.wait_until("a host does not close", |this| !this.calls.contains_key(&call));
            self.kill(host);
        }
    }

    /// Ends the process of a host, and may cut its power.
    pub(super) fn kill(&mut self, host: usize) {
        let loss = self.random.percent(50).then_some(PowerLoss::WholeSectors);
        trace!(self, "host {} ends, power loss: {loss:?}", host + 1);
        self.world.stop(host, loss);
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, MILLIS);
            }
        }
        self.hosts[host].calls.drain(..).for_each(|call| _ = self.calls.remove(&call));
    }

    pub(super) fn call(&mut self, host: usize, command: Option<u64>, what: Ask) -> u64 {
        self.call_within(PATIENCE, host, command, what)
    }

    fn call_within(&mut self, time: u64, host: usize, command: Option<u64>, what: Ask) -> u64 {
        self.last_call += 1;
        let (call, deadline) =
            (self.last_call, self.world.clock(host) + Duration::from_micros(time));
        self.calls.insert(call, command);
        self.hosts[host].calls.push(call);
        self.world.request(host, Request { group: 1, call, deadline, what });
        call
    }

    pub(super) fn call_and_wait(&mut self, host: usize, what: Ask) {
        let call = self.call(host, None, what);
        self.wait_until("a call does not end", |this| !this.calls.contains_key(&call));
        check!(self.hosts[host].last_success == call, "progress", "host {} fails", host + 1);
    }

    /// Proposes a new command. One with a request id is sent twice.
    fn write(&mut self) {
        let host = self.random.index(self.hosts.len());
        if self.load == Load::None || !self.world.is_up(host) {
            return;
        }
        let number = self.last_call + if self.load == Load::Any { 0 } else { UNDISPUTED };
        let mut bytes = number.to_le_bytes().to_vec();
        if self.load == Load::Any {
            bytes.resize(bytes.len() + self.random.between(0, self.padding) as usize, 0);
        }
        if self.random.percent(80) {
            self.call(host, Some(number), Ask::Propose(CommandKind::Plain, bytes));
            return;
        }
        for _ in 0..2 {
            let once = Ask::ProposeOnce { id: bytes[..8].into(), command: bytes[..].into() };
            self.call(host, Some(number), once);
        }
    }
}

impl Conditions for Releases {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(50, 500)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 5 * MILLIS)
    }

    fn is_call_slow(&mut self, _host: usize) -> bool {
        self.world.random.percent(50)
    }

    fn is_refused(&mut self) -> bool {
        true
    }
}

impl Harness for Releases {
    type Event = Event;

    fn world(&mut self) -> &mut World<Event> {
        &mut self.world
    }

    fn on_due(&mut self, Event::Call: Event) {
        (0..self.random.pick(&[1, 1, 3])).for_each(|_| self.write());
        self.world.add(self.random.between(1, 40 * MILLIS), Event::Call);
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        match (self.calls.remove(&call).flatten(), answer) {
            (Some(command), Ok(_)) => _ = self.acknowledged.insert(command),
            (Some(command), Err(error)) if error.kind == ErrorKind::Rejected => {
                self.rejected.insert(command);
            }
            (None, Ok(_)) => self.hosts[host].last_success = call,
            (_, Err(_)) => {}
        }
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        if self.trace_level > u64::from(matches!(event, HostEvent::Connection { .. })) {
            trace!(self, "host {}: {event}", host + 1);
        }
        if let HostEvent::Stopped { reason, .. } = event {
            let state = &mut self.hosts[host];
            let is_due = state.program != Some(self.program) && reason.contains("log accept");
            check!(is_due, "stopped", "host {} has stopped: {reason}", host + 1);
            (state.has_stopped, state.has_met_change) = (true, true);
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
