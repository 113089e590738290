//! A deterministic cluster of engines: hosts without threads or sockets (see `pair.rs`). It runs in
//! virtual time, without network latency. A test behaves identically every time, so it can assert
//! exact timing.

use std::collections::BTreeMap;
use std::mem::{replace, take};
use std::sync::Arc;
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Request, add_member};
use raftcore_host::{Answer, Event, FirstStart, Options, Status};
use raftcore_log::{PowerLoss, SimDisk};

use crate::pair::{ELECTION_TIMEOUT, HEADER, Side, frame};
use crate::probe::{Controls, Gate, Probe};
use crate::uplink::Uplink;

/// An election timeout has ten ticks.
pub(crate) const TICK: Duration = ELECTION_TIMEOUT.checked_div(10).unwrap();
/// The timeout of every call.
pub(crate) const CALL_TIMEOUT: Duration = ELECTION_TIMEOUT.saturating_mul(20);

/// One direction of a connection. Each end is a host id and that host's number for the connection.
/// The number is `None` once that end is closed.
struct Wire {
    from: (u64, Option<u64>),
    to: (u64, Option<u64>),
    bytes: Vec<u8>,
    is_held: bool,
}

/// Changes the hello with which these bytes begin, if they do.
fn announce_protocol_3(bytes: &mut Vec<u8>) {
    if bytes.get(HEADER..).is_some_and(|body| body.starts_with(b"\x01raftcore")) {
        let end = HEADER + u32::from_le_bytes(*bytes.first_chunk().unwrap()) as usize;
        bytes[HEADER + 9] = 3;
        let hello = frame(&bytes[HEADER..end]);
        bytes.splice(..end, hello);
    }
}

/// Identifies a call: the id of the host on which it was made, and its sequence number.
pub(crate) type Call = (u64, u64);

/// A cluster of hosts in virtual time. Group ids start at 1, and each state machine is a durable
/// [`Probe`].
pub(crate) struct Engines {
    pub(crate) now: Duration,
    /// How much later than it has asked for an engine runs, as it does on a real clock.
    pub(crate) lateness: Duration,
    /// The running hosts, by host id.
    pub(crate) sides: BTreeMap<u64, Side>,
    /// For each host, the handle with which a test blocks and inspects the state machine of
    /// group 1.
    pub(crate) controls: BTreeMap<u64, Arc<Controls>>,
    pub(crate) bytes_sent: usize,
    pub(crate) refused_dials: usize,
    /// The options of all hosts. Only the id differs.
    pub(crate) options: Options,
    groups: u64,
    pub(crate) disks: BTreeMap<u64, SimDisk>,
    wires: Vec<Wire>,
    holds_all: bool,
    /// The host that is simulated as being in a long disk sync, so that its engine does not run.
    in_sync: Option<u64>,
    /// The pairs of hosts that cannot connect.
    pub(crate) parted: Vec<[u64; 2]>,
    /// The hosts that announce protocol 3, and so support only format 2.
    pub(crate) old: Vec<u64>,
    /// By host: the link that delays all that it sends. Other hosts send without delay.
    pub(crate) uplinks: BTreeMap<u64, Uplink>,
    calls: u64,
}

impl Engines {
    /// Starts hosts 1 to `hosts` with one group. On return, host 1 is the leader and the group is
    /// idle.
    pub(crate) fn founded(hosts: u64) -> Self {
        Self::founded_with(hosts, 1, |_| {})
    }

    /// Like `founded`, but starts `groups` groups, and lets `change` adjust the options.
    pub(crate) fn founded_with(hosts: u64, groups: u64, change: fn(&mut Options)) -> Self {
        let mut options = Options::new(1, (1..=hosts).map(|id| (id, format!("host-{id}:1"))));
        (options.election_timeout, options.first_start) = (ELECTION_TIMEOUT, FirstStart::Found);
        (options.log.segment_bytes, options.log.reserve_bytes) = (256 << 10, 256 << 10);
        options.balance_leaders = false;
        change(&mut options);
        let disks = (1..=hosts).map(|host| (host, SimDisk::new(host))).collect();
        let mut engines = Self::on_disks(options, groups, disks);
        (1..=hosts).for_each(|host| engines.start(host));
        engines.run(5 * ELECTION_TIMEOUT);
        for group in 1..=groups {
            let transfer = engines.ask_in(group, 1, Ask::Transfer(1));
            engines.wait(transfer).unwrap();
        }
        engines.run_until(Self::rests);
        engines
    }

    /// Creates hosts on these disks, without starting them.
    pub(crate) fn on_disks(options: Options, groups: u64, disks: BTreeMap<u64, SimDisk>) -> Self {
        Self {
            now: Duration::ZERO,
            lateness: Duration::ZERO,
            sides: BTreeMap::new(),
            controls: BTreeMap::new(),
            bytes_sent: 0,
            refused_dials: 0,
            options,
            groups,
            disks,
            wires: Vec::new(),
            holds_all: false,
            in_sync: None,
            parted: Vec::new(),
            old: Vec::new(),
            uplinks: BTreeMap::new(),
            calls: 0,
        }
    }

    /// Starts a host on its disk, and opens its groups.
    pub(crate) fn start(&mut self, host: u64) {
        self.start_without_groups(host);
        self.open_groups(host);
    }

    pub(crate) fn open_groups(&mut self, host: u64) {
        let first = Arc::clone(self.controls.entry(host).or_insert_with(Controls::durable));
        for group in 1..=self.groups {
            let controls = if group == 1 { Arc::clone(&first) } else { Controls::durable() };
            self.ask_in(group, host, Ask::open(Probe::boxed(&controls)));
        }
    }

    /// Stops a host without handing over its leadership. Bytes that the host has already sent still
    /// arrive.
    pub(crate) fn stop(&mut self, host: u64) {
        self.sides.remove(&host);
        self.disks.insert(host, self.disks[&host].restart(PowerLoss::WholeSectors));
        self.close_ends(|end| end.0 == host);
        self.settle();
    }

    /// Stops all hosts at the same time. Bytes in transit are lost.
    pub(crate) fn stop_all(&mut self) {
        self.sides.clear();
        self.wires.clear();
        self.holds_all = false;
        self.disks.values_mut().for_each(|disk| *disk = disk.restart(PowerLoss::WholeSectors));
    }

    /// Holds back all network traffic. After this call, bytes are delivered only by
    /// [`pass_one_round`](Self::pass_one_round).
    pub(crate) const fn hold_all(&mut self) {
        self.holds_all = true;
    }

    /// Delivers the bytes in transit, but not the responses to them, and advances one tick.
    pub(crate) fn pass_one_round(&mut self) {
        let arriving = self.wires.iter_mut().map(|wire| (wire.to, take(&mut wire.bytes)));
        for ((host, connection), bytes) in arriving.collect::<Vec<_>>() {
            if let Some(connection) = connection.filter(|_| !bytes.is_empty()) {
                self.side(host).engine.on_received(connection, &bytes);
                self.turn(host);
            }
        }
        self.run(TICK);
    }

    /// Simulates a slow disk sync on `host`. Its engine is paused while `meanwhile` runs, and then
    /// handles everything that it has received in one iteration.
    pub(crate) fn during_one_turn(&mut self, host: u64, meanwhile: impl FnOnce(&mut Self)) {
        self.in_sync = Some(host);
        meanwhile(self);
        for wire in self.wires.iter_mut().filter(|wire| wire.to.0 == host) {
            if let Some(connection) = wire.to.1.filter(|_| !wire.bytes.is_empty()) {
                let engine = &mut self.sides.get_mut(&host).unwrap().engine;
                engine.on_received(connection, &take(&mut wire.bytes));
            }
        }
        self.turn(host);
        self.settle();
        self.in_sync = None;
    }

    /// Holds back the bytes from host `from` to host `to` on their existing connections. If
    /// `is_held` is false, releases the bytes.
    pub(crate) fn hold(&mut self, from: u64, to: u64, is_held: bool) {
        let wires = self.wires.iter_mut().filter(|wire| (wire.from.0, wire.to.0) == (from, to));
        wires.for_each(|wire| wire.is_held = is_held);
        self.settle();
    }

    /// Delivers the first `count` bytes that are held back from host `from` to host `to`.
    pub(crate) fn pass_bytes(&mut self, from: u64, to: u64, count: usize) {
        for wire in self.wires.iter_mut().filter(|wire| (wire.from.0, wire.to.0) == (from, to)) {
            let bytes: Vec<u8> = wire.bytes.drain(..count.min(wire.bytes.len())).collect();
            self.sides.get_mut(&to).unwrap().engine.on_received(wire.to.1.unwrap(), &bytes);
        }
        self.turn(to);
        self.settle();
    }

    /// Makes the next call into a host's state machines hang. If `hangs` is false, lets the hanging
    /// call return.
    pub(crate) fn hang(&mut self, host: u64, hangs: bool) {
        self.side(host).outside.hangs = hangs;
        self.turn(host);
        self.settle();
    }

    /// Holds back the digests that a host computes from copies of its state. If `is_held` is false,
    /// lets them run.
    pub(crate) fn hold_digests(&mut self, host: u64, is_held: bool) {
        let outside = &mut self.side(host).outside;
        let held = replace(&mut outside.held_digests, is_held.then(Vec::new));
        outside.jobs.extend(held.into_iter().flatten());
        self.turn(host);
        self.settle();
    }

    /// Sets how long `host` takes to apply each command of group 1.
    pub(crate) fn set_apply_time(&mut self, host: u64, time: Duration) {
        self.set_call_time(host, Arc::clone(&self.controls[&host].apply), time);
    }

    /// Sets how long `host` takes to apply each batch of commands in group 1, regardless of the
    /// batch size.
    pub(crate) fn set_batch_time(&mut self, host: u64, time: Duration) {
        let gate = Arc::clone(&self.controls[&host].apply);
        let mut before = gate.passed();
        let call_time =
            move || time * u32::from(gate.passed() > replace(&mut before, gate.passed()));
        self.side(host).outside.call_time = Some(Box::new(call_time));
    }

    /// Sets how long `host` takes to restore a snapshot of group 1.
    pub(crate) fn set_restore_time(&mut self, host: u64, time: Duration) {
        self.set_call_time(host, Arc::clone(&self.controls[&host].restore), time);
    }

    /// Sets how long `host` takes to write a snapshot of group 1.
    pub(crate) fn set_save_time(&mut self, host: u64, time: Duration) {
        self.set_call_time(host, Arc::clone(&self.controls[&host].save), time);
    }

    fn set_call_time(&mut self, host: u64, gate: Arc<Gate>, time: Duration) {
        let mut before = gate.passed();
        let call_time = move || time * (gate.passed() - replace(&mut before, gate.passed()));
        self.side(host).outside.call_time = Some(Box::new(call_time));
    }

    /// How many snapshots of group 1 `host` has begun to write, in all its starts.
    pub(crate) fn saves(&self, host: u64) -> u32 {
        self.controls[&host].save.passed()
    }

    /// Closes the connections between two hosts. Bytes in transit are lost.
    pub(crate) fn cut(&mut self, hosts: [u64; 2]) {
        let is_cut = |wire: &&mut Wire| hosts.contains(&wire.from.0) && hosts.contains(&wire.to.0);
        for wire in self.wires.iter_mut().filter(is_cut) {
            (wire.from.1, wire.bytes, wire.is_held) = (None, Vec::new(), false);
        }
        self.settle();
    }

    /// Partitions two hosts: closes the connections between them, as `cut` does, and prevents them
    /// from reconnecting.
    pub(crate) fn part(&mut self, hosts: [u64; 2]) {
        self.parted.push(hosts);
        self.cut(hosts);
    }

    /// Simulates another program filling a host's disk, or freeing it again.
    pub(crate) fn fill_disk(&mut self, host: u64, is_full: bool) {
        let disk = &self.disks[&host];
        disk.set_capacity(is_full.then(|| disk.used()));
    }

    /// Starts a host on its existing disk, or on a new disk if it has none, without opening a
    /// group.
    pub(crate) fn start_without_groups(&mut self, host: u64) {
        let mut options = self.options.clone();
        options.id = host;
        let disk = self.disks.entry(host).or_insert_with(|| SimDisk::new(host));
        let mut side = Side::open(&options, disk, self.calls);
        side.outside.now = self.now;
        self.sides.insert(host, side);
    }

    /// Makes many proposals before the host's engine runs again.
    pub(crate) fn propose_many(&mut self, host: u64, command: &str, count: u64) -> Vec<Call> {
        self.propose_within(CALL_TIMEOUT, host, command, count)
    }

    pub(crate) fn propose_within(
        &mut self,
        timeout: Duration,
        host: u64,
        command: &str,
        count: u64,
    ) -> Vec<Call> {
        let (first, deadline) = (self.calls + 1, self.now + timeout);
        for call in first..first + count {
            let what = Ask::Propose(CommandKind::Plain, command.into());
            self.side(host).outside.requests.push(Request { group: 1, call, deadline, what });
        }
        self.calls += count - 1;
        self.begin_call(host);
        (first..first + count).map(|call| (host, call)).collect()
    }

    /// Returns the warnings that a host has emitted, one per line.
    pub(crate) fn warnings(&self, host: u64) -> String {
        let events = self.sides[&host].outside.events.iter();
        let warnings = events.filter(|event| matches!(event, Event::Warning { .. }));
        warnings.map(|warning| warning.to_string() + "\n").collect()
    }

    /// Submits the request `what` to group 1 on `host`, without waiting for the result.
    pub(crate) fn ask(&mut self, host: u64, what: Ask) -> Call {
        self.ask_in(1, host, what)
    }

    pub(crate) fn ask_in(&mut self, group: u64, host: u64, what: Ask) -> Call {
        let (call, deadline) = (self.calls + 1, self.now + CALL_TIMEOUT);
        self.side(host).outside.requests.push(Request { group, call, deadline, what });
        self.begin_call(host)
    }

    pub(crate) fn propose(&mut self, host: u64, command: &str) -> Call {
        self.ask(host, Ask::Propose(CommandKind::Plain, command.into()))
    }

    pub(crate) fn add_member(&mut self, host: u64, new: u64) {
        let command = add_member(new, &format!("host-{new}:1"));
        let call = self.ask(host, Ask::Propose(CommandKind::AddMember, command));
        self.wait(call).unwrap();
    }

    /// Proposes a command on `host`, and waits until it is applied.
    pub(crate) fn write(&mut self, host: u64, command: &str) {
        let call = self.propose(host, command);
        self.wait(call).unwrap();
    }

    /// Returns the commands that group 1 has applied, using a linearizable read on `host`.
    pub(crate) fn commands(&mut self, host: u64) -> String {
        let read = self.ask(host, Ask::read(Vec::new()));
        String::from_utf8(self.wait(read).unwrap()).unwrap()
    }

    pub(crate) fn answer(&self, (host, call): Call) -> Option<&Answer> {
        self.sides[&host].outside.answers.get(&call)
    }

    /// Advances the time until a call completes.
    pub(crate) fn wait(&mut self, call: Call) -> Answer {
        self.run_until(|engines| engines.answer(call).is_some());
        self.answer(call).unwrap().clone()
    }

    /// The status of a host in group 1.
    pub(crate) fn status(&self, host: u64) -> &Status {
        &self.sides[&host].outside.metrics.groups[0]
    }

    /// Whether every group is resting (idle, not ticked) on every host.
    pub(crate) fn rests(&self) -> bool {
        self.sides.values().flat_map(|side| &side.outside.metrics.groups).all(|it| it.is_resting)
    }

    /// How many connections are open between all hosts.
    pub(crate) fn connections(&self) -> usize {
        self.wires.iter().filter(|wire| wire.from.1.and(wire.to.1).is_some()).count() / 2
    }

    pub(crate) fn disk_operations(&self) -> u64 {
        self.disks.values().map(SimDisk::operations).sum()
    }

    pub(crate) fn run(&mut self, time: Duration) {
        let end = self.now + time;
        while self.now < end {
            self.advance(end);
        }
    }

    /// Advances the time until the condition holds, and returns how long that took.
    #[track_caller]
    pub(crate) fn run_until(&mut self, is_so: impl Fn(&Self) -> bool) -> Duration {
        let (start, end) = (self.now, self.now + 2 * CALL_TIMEOUT);
        while !is_so(self) {
            assert!(self.now < end, "timed out waiting in virtual time");
            self.advance(end);
        }
        self.now - start
    }

    /// Moves the clock to the next time at which an engine wants to run, but not beyond `end`.
    fn advance(&mut self, end: Duration) {
        let free = self.sides.iter().filter(|(host, _)| self.in_sync != Some(**host));
        let next = free
            .map(|(_, side)| side.next_turn().saturating_add(self.lateness))
            .chain(self.uplinks.values().filter_map(Uplink::next_arrival))
            .fold(end, Ord::min);
        self.now = self.now.max(next);
        for host in self.uplinks.keys().copied().collect::<Vec<_>>() {
            while let Some(packet) = self.uplinks.get_mut(&host).unwrap().take_arrived(self.now) {
                self.put_on_wire(host, packet.connection, &packet.bytes);
            }
        }
        self.sides.values_mut().for_each(|side| side.outside.now = self.now);
        self.settle();
    }

    fn side(&mut self, host: u64) -> &mut Side {
        self.sides.get_mut(&host).unwrap()
    }

    fn begin_call(&mut self, host: u64) -> Call {
        self.calls += 1;
        self.turn(host);
        self.settle();
        (host, self.calls)
    }

    /// Runs all work that takes no virtual time.
    fn settle(&mut self) {
        for _ in 0..10_000 {
            let is_due = |side: &Side| side.has_jobs() || side.next_turn() <= self.now;
            let mut free = self.sides.iter().filter(|(host, _)| self.in_sync != Some(**host));
            let due = free.find(|(_, side)| is_due(side)).map(|(host, _)| *host);
            let Some(host) = due.or_else(|| self.deliver()) else { return };
            self.turn(host);
        }
        panic!("the engines never become idle at virtual time {:?}", self.now);
    }

    /// Delivers one connection's pending bytes, or the news that it was closed, to the receiving
    /// host. Returns the id of that host.
    fn deliver(&mut self) -> Option<u64> {
        self.wires.retain(|wire| wire.to.1.is_some());
        let has_news = |wire: &Wire| !wire.bytes.is_empty() || wire.from.1.is_none();
        let may_pass =
            |wire: &Wire| !wire.is_held && !self.holds_all && self.in_sync != Some(wire.to.0);
        let wire = self.wires.iter_mut().find(|wire| may_pass(wire) && has_news(wire))?;
        let (to, bytes) = (wire.to, take(&mut wire.bytes));
        if bytes.is_empty() {
            self.side(to.0).engine.on_closed(to.1?, "closed");
            self.close_ends(|end| end == to);
        } else {
            self.side(to.0).engine.on_received(to.1?, &bytes);
        }
        Some(to.0)
    }

    /// Runs one iteration of a host's engine, and executes the engine's network requests.
    fn turn(&mut self, host: u64) {
        self.side(host).turn();
        for (connection, mut bytes) in take(&mut self.side(host).outside.sent) {
            if self.old.contains(&host) {
                announce_protocol_3(&mut bytes);
            }
            self.bytes_sent += bytes.len();
            match self.uplinks.get_mut(&host) {
                Some(uplink) => uplink.send(connection, &bytes, self.now),
                None => self.put_on_wire(host, connection, &bytes),
            }
        }
        for connection in take(&mut self.side(host).outside.closed) {
            self.close_ends(|end| end == (host, Some(connection)));
        }
        let dials = take(&mut self.side(host).outside.dials);
        if !dials.is_empty() {
            dials.into_iter().for_each(|(connection, other)| self.dial(host, connection, other));
            self.turn(host);
        }
    }

    fn put_on_wire(&mut self, host: u64, connection: u64, bytes: &[u8]) {
        let wire = self.wires.iter_mut().find(|wire| wire.from == (host, Some(connection)));
        wire.into_iter().for_each(|wire| wire.bytes.extend(bytes));
    }

    fn dial(&mut self, host: u64, connection: u64, other: u64) {
        let is_parted =
            self.parted.iter().any(|pair| pair.contains(&host) && pair.contains(&other));
        let Some(callee) = self.sides.get_mut(&other).filter(|_| !is_parted) else {
            self.refused_dials += 1;
            return self.side(host).engine.on_closed(connection, "refused");
        };
        let (near, far) = ((host, Some(connection)), (other, Some(callee.engine.on_accepted())));
        for (from, to) in [(near, far), (far, near)] {
            self.wires.push(Wire { from, to, bytes: Vec::new(), is_held: false });
        }
        self.side(host).engine.on_connected(connection);
    }

    fn close_ends(&mut self, is_closed: impl Fn((u64, Option<u64>)) -> bool) {
        let ends = self.wires.iter_mut().flat_map(|wire| [&mut wire.from, &mut wire.to]);
        ends.filter(|end| is_closed(**end)).for_each(|end| end.1 = None);
    }
}
