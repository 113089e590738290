//! A separate run with a state that grows and shrinks, like a queue. After each drain, another
//! program leaves each disk little more than the next snapshot needs. The group must accept
//! commands, however large its last snapshot was.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, Random, SECONDS, World};
use raftcore_host::{Answer, ApplyError, At, ErrorKind, Event as HostEvent, StateMachine};
use raftcore_log::Disk;

use crate::disks::with_cloud_disks;
use crate::exemptions::allowed;
use crate::failure::{self, check};
use crate::host::founder_options;
use crate::simulator::{seconds, trace};

const FILE: u64 = 32 << 10;
const LARGEST_STATE: u64 = 40 * FILE;
const ROUNDS: usize = 4;
/// A host may learn only from a snapshot that its state has shrunk. Its disk counts as full until
/// then, and for another election timeout.
const LONGEST_REFUSAL: u64 = 4 * SECONDS;

/// A state machine whose state is only a size. A command begins with the new size.
struct Queue(u64);

impl StateMachine for Queue {
    fn apply(&mut self, command: &[u8], _: At) -> Result<Vec<u8>, ApplyError> {
        self.0 = u64::from_le_bytes(command[..8].try_into().expect("eight bytes"));
        Ok(Vec::new())
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&vec![1; self.0 as usize])
    }

    fn restore(&mut self, snapshot: &mut dyn Read) -> io::Result<()> {
        self.0 = io::copy(snapshot, &mut io::sink())?;
        Ok(())
    }
}

pub(crate) struct Drain {
    pub(crate) world: World<()>,
    random: Random,
    answers: BTreeMap<u64, Answer>,
    last_call: u64,
    size: u64,
    trace_level: u64,
    pub(crate) events: u64,
}

impl Drain {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        let world = with_cloud_disks(seed, World::new(random.next(), random.pick(&[1, 3])));
        let answers = BTreeMap::new();
        Self { world, random, answers, last_call: 0, size: 0, trace_level, events: 0 }
    }

    pub(crate) fn run(&mut self) {
        let hosts = self.world.hosts.len();
        let snapshot_bytes = self.random.pick(&[4 * FILE, 1000 * FILE]);
        for host in 0..hosts {
            let mut options = founder_options(host, hosts);
            (options.log.segment_bytes, options.log.reserve_bytes) = (FILE, FILE);
            options.snapshot_bytes = snapshot_bytes;
            self.world.start(host, &options).expect("a host should start on an empty disk");
            self.ask(host, Ask::open(Box::new(Queue(0))));
        }
        self.run_for(6 * SECONDS);
        for _ in 0..ROUNDS {
            self.grow();
            self.shrink();
            let room = self.size + self.random.between(6 * FILE, 12 * FILE);
            trace!(self, "the state has {} bytes, and each disk {room} free", self.size);
            self.world
                .hosts
                .iter()
                .for_each(|it| it.disk.set_capacity(Some(it.disk.used() + room)));
            for _ in 0..50 {
                self.write(FILE / 8);
                let pause = self.random.between(0, 200 * MILLIS);
                self.run_for(pause);
            }
        }
    }

    /// Fills the queue on unlimited disks, and has every host store a snapshot of it.
    fn grow(&mut self) {
        self.world.hosts.iter().for_each(|host| host.disk.set_capacity(None));
        let goal = self.random.between(self.size, LARGEST_STATE);
        while self.size + FILE / 2 < goal {
            self.size += FILE / 2;
            self.write(FILE / 2);
        }
        // The second snapshot drops the entries that the first one covers.
        for _ in 0..self.random.pick(&[1, 2]) {
            self.write(0);
            self.run_for(SECONDS);
            for host in 0..self.world.hosts.len() {
                let save =
                    Request { group: 1, call: 0, deadline: Duration::MAX, what: Ask::Snapshot };
                self.world.request(host, save);
            }
            self.run_for(SECONDS);
        }
    }

    fn shrink(&mut self) {
        self.size /= self.random.pick(&[2, 4, LARGEST_STATE]);
        self.write(0);
        self.run_for(SECONDS);
    }

    fn ask(&mut self, host: usize, what: Ask) -> u64 {
        self.last_call += 1;
        let deadline = self.world.clock(host) + Duration::from_secs(10);
        self.world.request(host, Request { group: 1, call: self.last_call, deadline, what });
        self.last_call
    }

    /// Sets the state's size with a padded command, and repeats that until it succeeds.
    fn write(&mut self, padding: u64) {
        let mut command = self.size.to_le_bytes().to_vec();
        command.resize(8 + padding as usize, 0);
        let began = self.world.now;
        loop {
            let host = self.random.index(self.world.hosts.len());
            let call = self.ask(host, Ask::Propose(CommandKind::Plain, command.clone()));
            while !self.answers.contains_key(&call) {
                self.run_for(10 * MILLIS);
            }
            let Some(Err(error)) = self.answers.remove(&call) else { return };
            let disks = self.world.hosts.iter().map(|host| &host.disk);
            let full = disks.filter(|disk| allowed::log_has_taken_the_room(disk, self.size, FILE));
            if error.kind == ErrorKind::NotAccepted && full.count() > self.world.hosts.len() / 2 {
                return;
            }
            let is_unlimited = self.world.hosts[host].disk.free_bytes().is_none();
            let longest =
                if is_unlimited { allowed::time_to_notice_room(SECONDS) } else { LONGEST_REFUSAL };
            check!(
                self.world.now <= began + longest,
                "drained",
                "a state of {} bytes accepts no command since {}: {error}",
                self.size,
                seconds(began)
            );
            self.run_for(100 * MILLIS);
        }
    }
}

impl Conditions for Drain {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(50, 2000)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 20 * MILLIS)
    }
}

impl Harness for Drain {
    type Event = ();

    fn world(&mut self) -> &mut World<()> {
        &mut self.world
    }

    fn on_due(&mut self, (): ()) {}

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, _host: usize, call: u64, answer: Answer) {
        self.answers.insert(call, answer);
    }

    fn on_event(&mut self, host: usize, event: HostEvent) {
        trace!(self, "host {}: {event}", host + 1);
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
