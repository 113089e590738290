//! Separate tests of the option `preferred_leaders`: how soon leaders leave a far site, and what a
//! preferred host costs that is unfit only while it leads.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use raftcore_host::engine::{Ask, CommandKind, Job, Request};
use raftcore_host::testing::parts::{Conditions, Harness, MILLIS, SECONDS, World};
use raftcore_host::{Answer, Event, Metrics};

use crate::disks::with_cloud_disks;
use crate::host::founder_options;
use crate::lasting::Counter;

const HOSTS: usize = 3;
/// The one-way latency to a far host 3.
const FAR: u64 = 30 * MILLIS;
/// The host's default timeouts.
const ELECTION_TIMEOUT: u64 = SECONDS;
const CALL_TIMEOUT: u64 = 10 * SECONDS;
const TEN_MINUTES: u64 = 600 * SECONDS;
/// The writers of each host, and how long each pauses after an answer.
const WRITERS: u64 = 4;
const PAUSE: u64 = 500 * MILLIS;

/// What happens to host 1 while it leads group 1.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Weakness {
    SlowApply,
    SlowDisk,
    Crash,
}

#[derive(Clone, Copy)]
struct Setup {
    groups: u64,
    /// The one-way latency to host 3.
    distance: u64,
    preferred: &'static [u64],
    balances: bool,
}

/// A writer's next write. Writers call the first `WRITERS` groups, so that any others rest.
struct Write {
    host: usize,
    life: u64,
    group: u64,
}

struct Sites {
    world: World<Write>,
    setup: Setup,
    weakness: Option<Weakness>,
    /// By host: the commands that it has applied since the last look, and the groups that it leads.
    applied: [Arc<AtomicU64>; HOSTS],
    led: [BTreeSet<u64>; HOSTS],
    /// By group: the highest term that a host has published.
    terms: BTreeMap<u64, u64>,
    last_call: u64,
    /// The group of each pending write, by its call.
    pending: BTreeMap<u64, u64>,
    writes: u64,
    /// How often host 1 has become a leader.
    returns: u64,
}

impl Sites {
    fn new(seed: u64, setup: Setup) -> Self {
        let mut sites = Self {
            world: with_cloud_disks(seed, World::new(seed, HOSTS)),
            setup,
            weakness: None,
            applied: Default::default(),
            led: Default::default(),
            terms: BTreeMap::new(),
            last_call: 0,
            pending: BTreeMap::new(),
            writes: 0,
            returns: 0,
        };
        (0..HOSTS).for_each(|host| sites.start(host));
        sites.run_for(15 * ELECTION_TIMEOUT);
        sites
    }

    fn start(&mut self, host: usize) {
        let mut options = founder_options(host, HOSTS);
        options.preferred_leaders = self.setup.preferred.to_vec();
        options.balance_leaders = self.setup.balances;
        options.log.segment_bytes = 256 << 10;
        options.log.reserve_bytes = 256 << 10;
        self.world.start(host, &options).expect("a host should start");
        for group in 1..=self.setup.groups {
            self.ask(host, group, Ask::open(Box::new(Counter(Arc::clone(&self.applied[host])))));
        }
        (0..WRITERS).for_each(|writer| self.plan_write(host, 1 + writer % self.setup.groups));
    }

    fn kill(&mut self, host: usize) {
        self.world.stop(host, None);
        self.led[host].clear();
        for end in self.world.network.of(host) {
            if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, 1);
            }
        }
    }

    /// Stops a host, and closes it first if the stop is clean.
    fn stop(&mut self, host: usize, is_clean: bool) {
        if is_clean {
            self.ask(host, 0, Ask::CloseHost);
            self.run_for(ELECTION_TIMEOUT);
        }
        self.kill(host);
    }

    fn ask(&mut self, host: usize, group: u64, what: Ask) {
        self.last_call += 1;
        let deadline = self.world.clock(host) + Duration::from_micros(CALL_TIMEOUT);
        self.world.request(host, Request { group, call: self.last_call, deadline, what });
    }

    fn plan_write(&mut self, host: usize, group: u64) {
        self.world.add(PAUSE, Write { host, life: self.world.hosts[host].life, group });
    }

    /// Checks that `hosts` lead all groups after `time`, and that host 3 gets none back.
    #[track_caller]
    fn check_led_by(&mut self, hosts: &[usize], time: u64) {
        self.run_for(time);
        let led: usize = hosts.iter().map(|host| self.led[*host].len()).sum();
        assert_eq!(led as u64, self.setup.groups, "{:?}", self.led.each_ref().map(BTreeSet::len));
        for _ in 0..10 {
            self.run_for(ELECTION_TIMEOUT);
            assert!(self.led[2].is_empty());
        }
    }

    #[track_caller]
    fn check_no_election_follows(&mut self) {
        let before = self.terms.clone();
        self.run_for(10 * ELECTION_TIMEOUT);
        assert_eq!(self.terms, before);
    }

    fn suffers(&self, weakness: Weakness) -> bool {
        self.weakness == Some(weakness) && self.led[0].contains(&1)
    }

    /// Lets host 1 lead with a weakness, and counts the writes and returns of the next ten minutes.
    fn run_with(mut self, weakness: Weakness) -> Self {
        self.ask(0, 1, Ask::Transfer(1));
        self.run_for(ELECTION_TIMEOUT);
        self.weakness = Some(weakness);
        self.writes = 0;
        self.returns = 0;
        let healthy_latency = self.world.hosts[0].disk_latency;
        let end = self.world.now + TEN_MINUTES;
        while self.world.now < end {
            if self.suffers(Weakness::Crash) {
                self.kill(0);
                // The others elect a leader meanwhile, so host 1 leads again only by a return.
                self.run_for(ELECTION_TIMEOUT);
                self.start(0);
            }
            let is_slow = self.suffers(Weakness::SlowDisk);
            self.world.hosts[0].disk_latency = if is_slow { 400 * MILLIS } else { healthy_latency };
            self.run_for(ELECTION_TIMEOUT / 10);
        }
        self
    }
}

impl Conditions for Sites {
    fn latency(&mut self, from: usize, to: usize) -> u64 {
        let distance = if from == 2 || to == 2 { self.setup.distance } else { 0 };
        distance + self.world.random.between(100, 500)
    }

    fn job_due(&mut self, _host: usize, _job: &Job, at: u64) -> u64 {
        at + self.world.random.between(50, 500)
    }

    fn work_time(&mut self, host: usize) -> u64 {
        let commands = self.applied[host].swap(0, Ordering::Relaxed);
        if host == 0 && self.suffers(Weakness::SlowApply) { commands * PAUSE / 2 } else { 0 }
    }

    fn is_refused(&mut self) -> bool {
        true
    }
}

impl Harness for Sites {
    type Event = Write;

    fn world(&mut self) -> &mut World<Write> {
        &mut self.world
    }

    fn on_due(&mut self, Write { host, life, group }: Write) {
        if self.world.is_up(host) && self.world.hosts[host].life == life {
            self.ask(host, group, Ask::Propose(CommandKind::Plain, Vec::new()));
            self.pending.insert(self.last_call, group);
        }
    }

    fn before_turn(&mut self, _host: usize) {}

    fn on_answer(&mut self, host: usize, call: u64, answer: Answer) {
        if let Some(group) = self.pending.remove(&call) {
            self.writes += u64::from(answer.is_ok());
            self.plan_write(host, group);
        }
    }

    fn on_event(&mut self, _host: usize, _event: Event) {}

    fn on_publish(&mut self, host: usize, metrics: &Metrics) {
        for status in &metrics.groups {
            let term = self.terms.entry(status.group).or_default();
            *term = status.term.max(*term);
            if status.leader != Some(status.host) {
                self.led[host].remove(&status.group);
            } else if self.led[host].insert(status.group) && host == 0 {
                self.returns += 1;
            }
        }
    }

    fn after_turn(&mut self, _host: usize) {}
}

/// A debug build is slow, so it runs one seed. Odd seeds have cloud disks.
fn seeds() -> std::ops::Range<u64> {
    1..if cfg!(debug_assertions) { 2 } else { 3 }
}

#[test]
fn no_group_stays_in_the_far_site_after_a_near_host_has_stopped_or_restarted() {
    let groups = if cfg!(debug_assertions) { 9 } else { 90 };
    for seed in seeds() {
        for (balances, is_clean) in [(false, false), (false, true), (true, false), (true, true)] {
            let mut sites =
                Sites::new(seed, Setup { groups, distance: FAR, preferred: &[1, 2], balances });
            for (host, other) in [(0, 1), (1, 0)] {
                sites.stop(host, is_clean);
                sites.check_led_by(&[other], 10 * ELECTION_TIMEOUT);
                sites.start(host);
                sites.run_for(10 * ELECTION_TIMEOUT);
                sites.stop(other, is_clean);
                sites.start(other);
                sites.check_led_by(&[0, 1], 10 * ELECTION_TIMEOUT);
            }
            sites.check_no_election_follows();
        }
    }
}

#[test]
fn a_thousand_groups_are_back_on_a_restarted_host_within_ten_election_timeouts() {
    let groups = if cfg!(debug_assertions) { 30 } else { 1000 };
    for seed in seeds() {
        let balances = seed == 2;
        let mut sites =
            Sites::new(seed, Setup { groups, distance: FAR, preferred: &[1], balances });
        sites.kill(0);
        sites.run_for(seed * ELECTION_TIMEOUT);
        sites.start(0);
        sites.check_led_by(&[0], 10 * ELECTION_TIMEOUT);
        sites.check_no_election_follows();
    }
}

#[test]
fn a_preferred_host_that_is_unfit_only_while_it_leads_costs_few_returns_and_writes() {
    let weaknesses = [Weakness::SlowApply, Weakness::SlowDisk, Weakness::Crash];
    let count = if cfg!(debug_assertions) { 1 } else { weaknesses.len() };
    for seed in seeds() {
        for weakness in weaknesses.into_iter().take(count) {
            let [with, without] = [&[1][..], &[]].map(|preferred| {
                let setup = Setup { groups: 1, distance: 0, preferred, balances: false };
                Sites::new(seed, setup).run_with(weakness)
            });
            let found = format!(
                "seed {seed}, {weakness:?}: {} returns, {} writes, {} without the option",
                with.returns, with.writes, without.writes
            );
            println!("{found}");
            assert!((2..=8).contains(&with.returns), "{found}");
            assert!(with.writes * 10 >= without.writes * 8, "{found}");
        }
    }
}
