//! A separate test of what follows when the connections of a leader's host close. If its process
//! has ended, the survivors must elect a successor without waiting for an election timeout. If it
//! runs and a majority can reach it, it must stay the leader. No call on a survivor may fail.

use std::collections::BTreeMap;
use std::io::{self, Read, Write};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, End, Harness, MILLIS, Random, SECONDS, World};
use raftcore_host::{Answer, ApplyError, At, Event, Metrics, StateMachine};

use crate::disks::cloud_latency;
use crate::failure::{self, check};
use crate::host::founder_options;
use crate::simulator::seconds;

/// The host's default timeouts.
const ELECTION_TIMEOUT: u64 = SECONDS;
const CALL_TIMEOUT: u64 = 10 * SECONDS;
/// The host that leads all groups before the fault.
const LEADER: usize = 0;

pub(crate) struct Nothing;

impl StateMachine for Nothing {
    fn apply(&mut self, _command: &[u8], _at: At) -> Result<Vec<u8>, ApplyError> {
        Ok(Vec::new())
    }

    fn save(&self, _out: &mut dyn Write) -> io::Result<()> {
        Ok(())
    }

    fn restore(&mut self, _snapshot: &mut dyn Read) -> io::Result<()> {
        Ok(())
    }
}

/// Makes a write and a read on a random caller.
struct Load;

struct Cluster {
    world: World<Load>,
    seed: u64,
    random: Random,
    groups: u64,
    /// By host: its part of the latency to any other host.
    distances: Vec<u64>,
    /// The hosts that make calls, and whose calls must succeed.
    callers: Vec<usize>,
    has_load: bool,
    /// The pending calls by number, each with its start.
    calls: BTreeMap<u64, u64>,
    last_number: u64,
    longest_call: u64,
    /// By group: the highest term that a host has published.
    terms: BTreeMap<u64, u64>,
}

impl Cluster {
    /// Starts hosts that are at most `farthest` from the middle of the network. Half of the seeds
    /// have a steady load. In the others, the groups rest.
    fn new(seed: u64, hosts: usize, farthest: u64) -> Self {
        let mut random = Random::new(seed);
        let mut cluster = Self {
            world: World::new(random.next(), hosts),
            groups: random.pick(&[1, 8]),
            distances: (0..hosts).map(|_| random.between(50, farthest)).collect(),
            callers: (1..hosts).collect(),
            has_load: random.percent(50),
            seed,
            random,
            calls: BTreeMap::new(),
            last_number: 0,
            longest_call: 0,
            terms: BTreeMap::new(),
        };
        (0..hosts).for_each(|host| cluster.start(host));
        cluster.run_for(6 * ELECTION_TIMEOUT);
        for group in 1..=cluster.groups {
            cluster.ask(LEADER, group, Ask::Transfer(LEADER as u64 + 1));
        }
        cluster.run_for(2 * ELECTION_TIMEOUT);
        cluster.world.add(0, Load);
        let time = cluster.random.between(ELECTION_TIMEOUT, 2 * ELECTION_TIMEOUT);
        cluster.run_for(time);
        cluster.longest_call = 0;
        cluster
    }

    fn start(&mut self, host: usize) {
        let mut options = founder_options(host, self.distances.len());
        options.log.segment_bytes = 256 << 10;
        options.log.reserve_bytes = 256 << 10;
        self.world.hosts[host].disk_latency =
            cloud_latency(self.seed, host).unwrap_or(self.random.between(50, 2 * MILLIS));
        self.world.start(host, &options).expect("a host should start");
        (1..=self.groups).for_each(|group| self.ask(host, group, Ask::open(Box::new(Nothing))));
    }

    fn ask(&mut self, host: usize, group: u64, what: Ask) {
        self.last_number += 1;
        self.calls.insert(self.last_number, self.world.now);
        let deadline = self.world.clock(host) + Duration::from_micros(CALL_TIMEOUT);
        self.world.request(host, Request { group, call: self.last_number, deadline, what });
    }

    fn write_and_read(&mut self, host: usize, group: u64) {
        self.ask(host, group, Ask::Propose(CommandKind::Plain, vec![1]));
        self.ask(host, group, Ask::read(Vec::new()));
    }

    /// Drops a connection with the bytes in transit. Each end notices within `delay`.
    fn reset(&mut self, end: End, delay: u64) {
        let Some(other) = self.world.network.disconnect(end) else { return };
        for end in [end, other] {
            self.world.report_closed(end, self.random.between(1, delay));
        }
    }

    fn reset_connections(&mut self, host: usize, delay: u64) {
        self.world.network.of(host).into_iter().for_each(|end| self.reset(end, delay));
    }

    /// Calls each group on each caller, and waits until all calls have succeeded.
    fn finish(&mut self) {
        for group in 1..=self.groups {
            self.callers.clone().into_iter().for_each(|host| self.write_and_read(host, group));
        }
        self.run_for(3 * ELECTION_TIMEOUT);
        self.has_load = false;
        self.run_for(ELECTION_TIMEOUT);
        check!(self.calls.is_empty(), "failover", "calls still wait: {:?}", self.calls);
    }

    /// Checks that no election begins during `fault`, or after it.
    fn check_leader_stays(mut self, fault: impl FnOnce(&mut Self)) {
        let before = self.terms.clone();
        fault(&mut self);
        self.finish();
        check!(self.terms == before, "failover", "terms {before:?} became {:?}", self.terms);
    }
}

impl Conditions for Cluster {
    fn latency(&mut self, from: usize, to: usize) -> u64 {
        self.distances[from] + self.distances[to] + self.world.random.between(1, 200)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 500)
    }

    fn is_refused(&mut self) -> bool {
        true
    }
}

impl Harness for Cluster {
    type Event = Load;

    fn world(&mut self) -> &mut World<Load> {
        &mut self.world
    }

    fn on_due(&mut self, _: Load) {
        if self.has_load {
            let host = self.random.pick(&self.callers);
            let group = 1 + self.random.index(self.groups as usize) as u64;
            self.write_and_read(host, group);
            self.world.add(self.random.between(1, 10 * MILLIS), Load);
        }
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        let Some(began) = self.calls.remove(&call) else { return };
        check!(answer.is_ok(), "failover", "a call on host {} has failed: {answer:?}", host + 1);
        self.longest_call = self.longest_call.max(self.world.now - began);
    }

    fn on_event(&mut self, _host: usize, _event: Event) {}

    fn on_publish(&mut self, _host: usize, metrics: &Metrics) {
        for status in &metrics.groups {
            let term = self.terms.entry(status.group).or_default();
            *term = status.term.max(*term);
        }
    }

    fn after_turn(&mut self, host: usize) {
        self.world.hosts[host].engine().inspect(|engine| engine.check_invariants());
    }

    fn after_step(&mut self) {
        failure::resume();
    }
}

fn with_many_seeds(test: impl Fn(u64)) {
    for seed in 0..if cfg!(debug_assertions) { 1 } else { 20 } {
        assert_eq!(failure::catch(|| test(seed)), Ok(()), "seed {seed}");
    }
}

/// Kills the leader's process. The survivors notice at different times, and under load their logs
/// differ. Checks that each group needs one election, and that no call takes longer than `limit`.
fn check_kill(mut cluster: Cluster, notice: u64, limit: u64) {
    let next_terms = cluster.terms.iter().map(|(group, term)| (*group, term + 1)).collect();
    cluster.world.stop(LEADER, None);
    cluster.reset_connections(LEADER, notice);
    cluster.finish();
    check!(cluster.terms == next_terms, "failover", "a split vote: {:?}", cluster.terms);
    let longest = cluster.longest_call;
    check!(longest < limit, "failover", "a call took {}", seconds(longest));
}

#[test]
fn calls_wait_a_fraction_of_an_election_timeout_when_the_leader_is_killed() {
    with_many_seeds(|seed| {
        for hosts in [3, 5] {
            check_kill(Cluster::new(seed, hosts, 200), MILLIS, ELECTION_TIMEOUT / 8);
        }
    });
}

#[test]
fn survivors_repeat_their_pre_votes_until_the_others_have_noticed() {
    with_many_seeds(|seed| {
        check_kill(Cluster::new(seed, 3, 200), 200 * MILLIS, ELECTION_TIMEOUT / 3);
    });
}

#[test]
fn distant_survivors_whose_pre_votes_cross_do_not_split_the_vote() {
    with_many_seeds(|seed| {
        for hosts in [3, 5] {
            check_kill(Cluster::new(seed, hosts, 25 * MILLIS), 25 * MILLIS, ELECTION_TIMEOUT);
        }
    });
}

#[test]
fn calls_succeed_if_the_killed_leader_starts_again_at_once() {
    with_many_seeds(|seed| {
        let mut cluster = Cluster::new(seed, 3, 200);
        cluster.world.stop(LEADER, None);
        cluster.reset_connections(LEADER, MILLIS);
        let pause = cluster.random.between(0, 60 * MILLIS);
        cluster.run_for(pause);
        cluster.start(LEADER);
        cluster.finish();
    });
}

#[test]
fn a_leader_stays_if_its_connections_are_reset_again_and_again() {
    with_many_seeds(|seed| {
        Cluster::new(seed, 3, 2 * MILLIS).check_leader_stays(|cluster| {
            for _ in 0..20 {
                cluster.reset_connections(LEADER, MILLIS);
                let pause = cluster.random.between(MILLIS, 400 * MILLIS);
                cluster.run_for(pause);
            }
        });
    });
}

#[test]
fn a_leader_stays_if_a_firewall_rejects_a_minority_of_its_group() {
    with_many_seeds(|seed| {
        for hosts in [3, 5] {
            Cluster::new(seed, hosts, 2 * MILLIS).check_leader_stays(|cluster| {
                for rejected in cluster.callers.split_off(hosts / 2) {
                    cluster.world.network.cut(LEADER, rejected);
                }
                // Calls that already wait on the rejected hosts may fail.
                cluster.calls.clear();
                cluster.reset_connections(LEADER, MILLIS);
            });
        }
    });
}

#[test]
fn a_leader_stays_if_one_follower_is_rejected_and_the_other_restarts() {
    with_many_seeds(|seed| {
        Cluster::new(seed, 3, 200).check_leader_stays(|cluster| {
            cluster.callers = vec![LEADER];
            cluster.calls.clear();
            cluster.world.network.cut(LEADER, 1);
            cluster.reset_connections(1, MILLIS);
            let pause = cluster.random.between(50 * MILLIS, 400 * MILLIS);
            cluster.run_for(pause);
            cluster.world.stop(2, None);
            cluster.reset_connections(2, MILLIS);
            cluster.run_for(100 * MILLIS);
            cluster.start(2);
        });
    });
}

#[test]
fn a_leader_that_accepts_no_connections_stays_if_it_dials_again_at_once() {
    with_many_seeds(|seed| {
        Cluster::new(seed, 3, 2 * MILLIS).check_leader_stays(|cluster| {
            cluster.world.network.firewalled = Some(LEADER);
            // The leader may reach only one follower, which must not vote for the other.
            if cluster.random.percent(70) {
                cluster.callers = vec![1];
                cluster.calls.clear();
                cluster.world.network.cut(LEADER, 2);
            }
            cluster.reset_connections(LEADER, MILLIS);
        });
    });
}
