//! Three hosts in virtual time, and the calls that were made on them.

use std::collections::BTreeMap;

use raftcore_host::engine::{Ask, CommandKind};
use raftcore_host::{Answer, Options, Status};
use raftcore_log::SimDisk;

use crate::frames;
use crate::host::{Host, Output};
use crate::network::Network;

pub(crate) const HOSTS: [u64; 3] = [1, 2, 3];

/// Prints a step of a run that is replayed.
macro_rules! trace {
    ($cluster:expr, $($text:tt)*) => {
        if $cluster.is_traced {
            println!("tick {:>3}: {}", $cluster.now, format_args!($($text)*));
        }
    };
}
pub(crate) use trace;

pub(crate) struct Call {
    pub(crate) host: u64,
    /// The command for the state machine; `None` for an operator's call.
    pub(crate) command: Option<u8>,
    /// A call gets no answer if its process ends first.
    pub(crate) answer: Option<Answer>,
    is_abandoned: bool,
}

impl Call {
    /// The history that ends with this call's command, if the command was acknowledged.
    pub(crate) fn history(&self) -> Option<&[u8]> {
        self.command.and(self.answer.as_ref())?.as_deref().ok()
    }
}

#[derive(Default)]
pub(crate) struct Cluster {
    /// The time, in ticks.
    pub(crate) now: u32,
    pub(crate) hosts: BTreeMap<u64, Host>,
    pub(crate) network: Network,
    /// The number of a call is its index plus one. That number is also its command.
    pub(crate) calls: Vec<Call>,
    /// The kind and body of each `Forward` and `NotProposed` frame that has arrived.
    pub(crate) forwarding: Vec<(u8, Vec<u8>)>,
    pub(crate) is_traced: bool,
    starts: u64,
}

impl Cluster {
    pub(crate) fn traced() -> Self {
        Self { is_traced: true, ..Self::default() }
    }

    pub(crate) fn status(&self, host: u64) -> &Status {
        self.hosts[&host].status()
    }

    /// What a power loss would now leave of a host's folder.
    pub(crate) fn folder(&self, host: u64) -> SimDisk {
        self.hosts[&host].disk.copy_of_synced()
    }

    /// Starts all hosts on empty folders.
    pub(crate) fn start_all(&mut self, options: impl Fn(u64) -> Options) {
        HOSTS.into_iter().for_each(|host| self.launch(&options(host), SimDisk::new(host)));
        HOSTS.into_iter().for_each(|host| self.work(host));
    }

    /// Kills the process of a host, and starts another on `folder`.
    pub(crate) fn restart(&mut self, options: &Options, folder: SimDisk) {
        self.network.close(|(host, _)| host == options.id);
        for call in self.calls.iter_mut().filter(|call| call.host == options.id) {
            call.is_abandoned = true;
        }
        self.launch(options, folder);
        self.work(options.id);
    }

    fn launch(&mut self, options: &Options, folder: SimDisk) {
        self.starts += 1;
        self.hosts.insert(options.id, Host::start(options, folder, self.starts, self.now));
    }

    /// Cuts a host off from the others, and ends the isolation of any other host.
    pub(crate) fn isolate(&mut self, host: u64) {
        self.network.isolated = Some(host);
        HOSTS.into_iter().for_each(|other| self.network.cut(host, other));
    }

    /// Makes an operator's call.
    pub(crate) fn ask(&mut self, host: u64, what: Ask, timeout: u32) {
        self.queue(host, None, what, timeout);
        self.work(host);
    }

    /// Proposes one new command for each of these timeouts, in one turn.
    pub(crate) fn propose(&mut self, host: u64, timeouts: &[u32]) {
        for &timeout in timeouts {
            let command = u8::try_from(self.calls.len() + 1).unwrap();
            trace!(self, "host {host} proposes command {command}");
            self.queue(
                host,
                Some(command),
                Ask::Propose(CommandKind::Plain, vec![command]),
                timeout,
            );
        }
        self.work(host);
    }

    fn queue(&mut self, host: u64, command: Option<u8>, what: Ask, timeout: u32) {
        self.calls.push(Call { host, command, answer: None, is_abandoned: false });
        let call = self.calls.len() as u64;
        self.host(host).ask(call, what, timeout);
    }

    /// Whether `host` has acknowledged a command among the calls from index `first_call` on.
    pub(crate) fn has_acknowledged(&self, host: u64, first_call: usize) -> bool {
        self.calls[first_call..].iter().any(|call| call.host == host && call.history().is_some())
    }

    pub(crate) fn has_pending_calls(&self) -> bool {
        self.calls.iter().any(|call| call.answer.is_none() && !call.is_abandoned)
    }

    /// Delivers the periodic frames. Returns the wire that is next in the default order, if any.
    pub(crate) fn next_delivery(&mut self) -> Option<usize> {
        loop {
            let mut receivers = Vec::new();
            for wire in self.network.periodic(self.now) {
                let (host, connection) = wire.to;
                self.hosts.get_mut(&host).unwrap().engine.on_received(connection, &wire.bytes);
                wire.bytes.clear();
                receivers.push(host);
            }
            if receivers.is_empty() {
                return self.network.oldest(self.now);
            }
            HOSTS.into_iter().filter(|it| receivers.contains(it)).for_each(|it| self.work(it));
        }
    }

    pub(crate) fn deliver(&mut self, wire: usize) {
        trace!(self, "{}", self.network.wires[wire]);
        let (host, connection) = self.network.wires[wire].to;
        if let Some(bytes) = self.network.take(wire) {
            let frames = frames::split(&bytes)
                .filter(|(kind, _)| [frames::FORWARD, frames::NOT_PROPOSED].contains(kind));
            self.forwarding.extend(frames.map(|(kind, body)| (kind, body.to_vec())));
            self.host(host).engine.on_received(connection, &bytes);
        } else {
            self.host(host).engine.on_closed(connection, "closed");
        }
        self.work(host);
    }

    pub(crate) fn delay(&mut self, wire: usize, ticks: u32) {
        trace!(self, "DELAY of {ticks} ticks for {}", self.network.wires[wire]);
        self.network.wires[wire].delayed_until = self.now + ticks;
    }

    pub(crate) fn tick(&mut self) {
        self.now += 1;
        HOSTS.into_iter().for_each(|host| self.work(host));
    }

    /// Delivers all that is due, in the default order.
    pub(crate) fn deliver_all(&mut self) {
        while let Some(wire) = self.next_delivery() {
            self.deliver(wire);
        }
    }

    fn host(&mut self, host: u64) -> &mut Host {
        self.hosts.get_mut(&host).unwrap()
    }

    /// Lets a host handle its inputs, and carries out what it asks for.
    fn work(&mut self, host: u64) {
        let now = self.now;
        let mut has_dialed = false;
        for output in self.host(host).work(now) {
            match output {
                Output::Dial(connection, callee) => {
                    self.dial(host, connection, callee);
                    has_dialed = true;
                }
                Output::Send(connection, bytes) => self.network.send((host, connection), &bytes),
                Output::Close(connection) => self.network.close(|end| end == (host, connection)),
                Output::Answer(call, answer) => self.on_answer(call, answer),
                Output::Event(event) => trace!(self, "host {host} reports: {event}"),
            }
        }
        if has_dialed {
            self.work(host);
        }
    }

    fn dial(&mut self, host: u64, connection: u64, callee: u64) {
        if self.network.may_connect(host, callee) {
            let accepted = self.host(callee).engine.on_accepted();
            self.network.connect((host, connection), (callee, accepted));
            self.host(host).engine.on_connected(connection);
        } else {
            self.host(host).engine.on_closed(connection, "unreachable");
        }
    }

    fn on_answer(&mut self, call: u64, answer: Answer) {
        trace!(self, "call {call} returns {:?}", answer.as_ref().map_err(ToString::to_string));
        let earlier = self.calls[call as usize - 1].answer.replace(answer);
        assert!(earlier.is_none(), "call {call} was answered twice");
    }
}
