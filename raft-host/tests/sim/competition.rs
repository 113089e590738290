//! A separate test of two callers that compete for one value. Each reads it, and then writes it
//! with a compare-and-set. Reads go on during most syncs, and that must starve neither caller.

use std::io::{self, Read, Write};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, SECONDS, World};
use raftcore_host::{Answer, ApplyError, At, Event, StateMachine};

use crate::host::founder_options;

const HOSTS: usize = 3;
/// A tenth of the default election timeout.
const TICK: u64 = 100 * MILLIS;
/// The number of the calls that open the group and choose its leader.
const SET_UP: u64 = u64::MAX;

/// A number. A command that names it raises it, and returns a byte to say so.
struct Register(u64);

impl StateMachine for Register {
    fn apply(&mut self, command: &[u8], _at: At) -> Result<Vec<u8>, ApplyError> {
        let wins = command == self.0.to_le_bytes();
        self.0 += u64::from(wins);
        Ok(vec![wins.into()])
    }

    fn read(&self, _query: &[u8]) -> Vec<u8> {
        self.0.to_le_bytes().into()
    }

    fn save(&self, out: &mut dyn Write) -> io::Result<()> {
        out.write_all(&self.0.to_le_bytes())
    }

    fn restore(&mut self, _snapshot: &mut dyn Read) -> io::Result<()> {
        unreachable!("no member restarts or falls behind")
    }
}

/// A caller's next call. The callers are 1 and 2, and their calls have those numbers.
struct Call {
    host: usize,
    caller: u64,
    what: Ask,
}

struct Cluster {
    world: World<Call>,
    /// By caller: how often its compare-and-set has succeeded.
    wins: [u64; 2],
}

impl Conditions for Cluster {
    fn latency(&mut self, _from: usize, _to: usize) -> u64 {
        self.world.random.between(200, 300)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + 50
    }

    fn disk_time(&mut self, _host: usize, usual: u64) -> u64 {
        self.world.random.between(usual * 8 / 10, usual * 12 / 10 + 1)
    }
}

impl Harness for Cluster {
    type Event = Call;

    fn world(&mut self) -> &mut World<Call> {
        &mut self.world
    }

    fn on_due(&mut self, Call { host, caller, what }: Call) {
        let deadline = self.world.clock(host) + Duration::from_secs(10);
        self.world.request(host, Request { group: 1, call: caller, deadline, what });
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, caller: u64, answer: Answer) {
        let answer = answer.unwrap();
        let what = match answer[..] {
            _ if caller == SET_UP => return,
            [wins] => {
                self.wins[caller as usize - 1] += u64::from(wins);
                Ask::read(Vec::new())
            }
            _ => Ask::Propose(CommandKind::Plain, answer),
        };
        let pause = self.world.random.between(20, 100);
        self.world.add(pause, Call { host, caller, what });
    }

    fn on_event(&mut self, _host: usize, _event: Event) {}

    fn after_turn(&mut self, _host: usize) {}
}

/// Returns the wins of the callers on these hosts. The first host leads.
fn compete(syncs: [u64; HOSTS], callers: [usize; 2], time: u64) -> [u64; 2] {
    let mut cluster = Cluster { world: World::new(1, HOSTS), wins: [0; 2] };
    for host in 0..HOSTS {
        let mut options = founder_options(host, HOSTS);
        (options.log.segment_bytes, options.log.reserve_bytes) = (4 << 20, 256 << 10);
        cluster.world.start(host, &options).unwrap();
        cluster.world.add(0, Call { host, caller: SET_UP, what: Ask::open(Box::new(Register(0))) });
    }
    cluster.world.add(6 * SECONDS, Call { host: 0, caller: SET_UP, what: Ask::Transfer(1) });
    cluster.run_for(8 * SECONDS);
    cluster.world.hosts.iter_mut().zip(syncs).for_each(|(host, time)| host.disk_latency = time);
    for (caller, host) in (1..).zip(callers) {
        cluster.world.add(0, Call { host, caller, what: Ask::read(Vec::new()) });
    }
    cluster.run_for(time);
    cluster.wins
}

#[test]
fn no_competing_caller_starves() {
    let rounds = if cfg!(debug_assertions) { 200 } else { 5000 };
    for sync in [2 * MILLIS, 10 * MILLIS, 2 * TICK] {
        for callers in [[0, 0], [1, 1], [1, 2]] {
            let wins = compete([sync; HOSTS], callers, rounds * sync);
            println!("syncs of {sync} µs, callers on {callers:?}: {wins:?} wins");
            assert!(wins.iter().all(|wins| *wins > rounds / 10), "{sync}, {callers:?}: {wins:?}");
        }
    }
}

#[test]
fn no_competing_caller_starves_beside_one_slow_disk() {
    let time = if cfg!(debug_assertions) { 1 } else { 10 } * SECONDS;
    for syncs in [[80, 2, 2], [2, 80, 2]] {
        for callers in [[0, 0], [1, 1], [0, 1], [1, 2]] {
            let wins = compete(syncs.map(|time| time * MILLIS), callers, time);
            println!("syncs of {syncs:?} ms, callers on {callers:?}: {wins:?} wins");
            let least = time / (40 * MILLIS);
            assert!(wins.iter().all(|wins| *wins > least), "{syncs:?}, {callers:?}: {wins:?}");
        }
    }
}
