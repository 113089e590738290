//! A separate run in which the operator releases programs that accept other commands, without a
//! version. A member must then stop, or have every acknowledged command and no rejected one. With
//! the program that ran last, it must always run. This file is the operator and the checks.
//!
//! Before a release, the clients change to commands that all programs accept, and every member
//! catches up. A member cannot compare a command that it applies for the first time.

mod hosts;
mod machine;

use std::collections::BTreeMap;

use raftcore_host::engine::Ask;
use raftcore_host::testing::parts::{Harness, MILLIS, Random, SECONDS, World};

use self::hosts::{Event, Host};
use self::machine::{Accepted, Program};
use crate::failure::check;
use crate::history::lock;
use crate::simulator::trace;

/// The default election timeout.
const TIMEOUT: u64 = SECONDS;
const PATIENCE: u64 = 30 * TIMEOUT;
/// The time in which a member replays its log.
const REPLAY_TIME: u64 = 2 * TIMEOUT;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Load {
    None,
    Undisputed,
    Any,
}

pub(crate) struct Releases {
    pub(crate) world: World<Event>,
    random: Random,
    hosts: Vec<Host>,
    /// The program whose verdicts the clients have got.
    program: Program,
    load: Load,
    /// The most padding of a command. A replay of over a mebibyte has several batches.
    padding: u64,
    /// By call that has no answer yet: its command, if it has one.
    calls: BTreeMap<u64, Option<u64>>,
    last_call: u64,
    acknowledged: Accepted,
    rejected: Accepted,
    /// How often a member has stopped because of a release.
    pub(crate) stops: u64,
    trace_level: u64,
    pub(crate) events: u64,
}

impl Releases {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        let hosts = random.pick(&[1, 3, 3]);
        Self {
            world: World::new(random.next(), hosts),
            hosts: (0..hosts).map(|host| Host::new(host, hosts, &mut random)).collect(),
            program: Program(7),
            load: Load::None,
            padding: random.pick(&[1, 100, 80 << 10]),
            calls: BTreeMap::new(),
            last_call: 0,
            acknowledged: Accepted::new(),
            rejected: Accepted::new(),
            stops: 0,
            random,
            trace_level,
            events: 0,
        }
    }

    pub(crate) fn run(&mut self) {
        (0..self.hosts.len()).for_each(|host| self.start(host, self.program));
        self.world.add(0, Event::Call);
        self.catch_up();
        for _ in 0..3 {
            self.write_under_faults();
            let others = [2, 7, 40, 1000].map(Program).into_iter().filter(|it| *it != self.program);
            let new = self.random.pick(&others.collect::<Vec<_>>());
            self.release(new);
        }
    }

    /// Restarts members with the same program, which must never stop them.
    fn write_under_faults(&mut self) {
        self.load = Load::Any;
        for _ in 0..self.random.between(1, 5) {
            self.wait_up_to(TIMEOUT / 2);
            let host = self.random.index(self.hosts.len());
            self.end(host);
            self.wait_up_to(TIMEOUT / 4);
            self.start(host, self.program);
        }
        self.catch_up();
        self.load = Load::Any;
        self.wait_up_to(TIMEOUT);
        self.catch_up();
    }

    /// Keeps the new program if it stops no member. Otherwise goes back.
    fn release(&mut self, new: Program) {
        let is_prepared = self.random.percent(15);
        trace!(self, "operator: releases {new:?}, after snapshots: {is_prepared}");
        let all = 0..self.hosts.len();
        if is_prepared {
            all.clone().for_each(|host| self.call_and_wait(host, Ask::Snapshot));
        }
        let is_rolling = self.random.percent(50);
        if !is_rolling {
            self.end_with_records(all.clone());
        }
        for host in all.clone() {
            if is_rolling {
                self.end_with_records(host..host + 1);
            }
            self.try_program(host, new);
            // A member that starts alone must notice the change without a quorum.
            if !is_rolling && self.random.percent(50) {
                self.kill(host);
            }
        }
        let stops = self.hosts.iter().filter(|host| host.has_met_change).count() as u64;
        check!(stops == 0 || !is_prepared, "verdicts", "a member stops after its snapshot");
        self.stops += stops;
        if stops == 0 {
            self.program = new;
        }
        for host in all {
            self.end(host);
            self.hosts[host].has_met_change = false;
            self.start(host, self.program);
        }
        self.catch_up();
    }

    /// Ends hosts as early as their records must cover the disputed commands: by a close, after one
    /// more write, or when the record has got a sync of its own.
    fn end_with_records(&mut self, hosts: std::ops::Range<usize>) {
        let has_quorum = self.hosts.iter().all(|host| !host.has_met_change);
        match self.random.index(3) {
            0 => return hosts.for_each(|host| self.close(host)),
            1 if has_quorum => {
                self.load = Load::Undisputed;
                self.run_for(TIMEOUT / 2);
            }
            _ => self.run_for(TIMEOUT * 3 / 2),
        }
        hosts.for_each(|host| self.kill(host));
    }

    /// Starts a member with a new program, and may interrupt its replay, or ask it to store that.
    fn try_program(&mut self, host: usize, new: Program) {
        for _ in 0..self.random.between(0, 3) {
            self.start(host, new);
            self.wait_up_to(40 * MILLIS);
            if self.random.percent(50) {
                self.call(host, None, Ask::Snapshot);
                self.wait_up_to(40 * MILLIS);
            }
            self.end(host);
        }
        self.start(host, new);
        self.run_for(REPLAY_TIME);
        if !self.hosts[host].has_stopped {
            let fault = self.fault_of(host, machine::UNDISPUTED);
            check!(fault.is_none(), "verdicts", "host {} runs on, and {fault:?}", host + 1);
        }
    }

    /// Ends the load, and waits until every member has applied all commands.
    fn catch_up(&mut self) {
        self.load = Load::None;
        self.wait_until("calls do not end", |this| this.calls.is_empty());
        for host in 0..self.hosts.len() {
            self.call_and_wait(host, Ask::read(Vec::new()));
            let fault = self.fault_of(host, u64::MAX);
            check!(fault.is_none(), "verdicts", "host {} has caught up, and {fault:?}", host + 1);
        }
    }

    /// How a member contradicts what the clients were told of the commands below `end`.
    fn fault_of(&self, host: usize, end: u64) -> Option<String> {
        let accepted = &lock(&self.hosts[host].store).accepted;
        let lost = self.acknowledged.range(..end).find(|it| !accepted.contains(it));
        let revived = self.rejected.intersection(accepted).next();
        let lost = lost.map(|command| format!("lacks the acknowledged command {command}"));
        lost.or(revived.map(|command| format!("has the rejected command {command}")))
    }

    fn end(&mut self, host: usize) {
        if self.random.percent(40) { self.close(host) } else { self.kill(host) }
    }

    fn wait_up_to(&mut self, longest: u64) {
        let time = self.random.between(0, longest);
        self.run_for(time);
    }

    fn wait_until(&mut self, problem: &str, is_done: impl Fn(&Self) -> bool) {
        let deadline = self.world.now + 2 * PATIENCE;
        while !is_done(self) && self.world.now < deadline {
            self.run_for(MILLIS);
        }
        check!(is_done(self), "progress", "{problem}");
    }
}
