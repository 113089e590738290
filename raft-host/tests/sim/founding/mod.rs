//! A separate run about the founding of groups, with the default `first_start`. The operator
//! installs a cluster, grows it, and opens later groups. Then any hosts lose their folders, and
//! some get them back. This file is the operator; `hosts` runs the hosts, and `checks` says which
//! foundings are allowed.

mod checks;
mod hosts;

use raftcore_host::testing::parts::{Harness, MILLIS, Random, SECONDS, World};

use self::checks::Foundings;
use self::hosts::{Event, Host, Loss};
use crate::clients::add_request;
use crate::failure::check;
use crate::simulator::trace;

/// The default election timeout.
const TIMEOUT: u64 = SECONDS;
/// The time for the founders' wait, for broken connections, and for some elections.
const PATIENCE: u64 = 20 * TIMEOUT;

pub(crate) struct Founding {
    pub(crate) world: World<Event>,
    random: Random,
    /// The founders come first. The other hosts can only be added.
    hosts: Vec<Host>,
    founders: usize,
    /// The programs open the groups from 1 up to this one.
    groups: u64,
    foundings: Foundings,
    /// The kind of frame at which connections break, and how many more times they do.
    loss: (Loss, u64),
    has_added_again: bool,
    last_call: u64,
    trace_level: u64,
    pub(crate) events: u64,
}

impl Founding {
    pub(crate) fn new(seed: u64, trace_level: u64) -> Self {
        let mut random = Random::new(seed);
        let founders = random.pick(&[1, 2, 2, 3, 3, 3, 4, 5]);
        let hosts = founders + random.pick(&[0, 1, 1, 2]);
        Self {
            world: World::new(random.next(), hosts),
            hosts: (0..hosts).map(|_| Host::default()).collect(),
            founders,
            groups: random.pick(&[1, 1, 2, 3]),
            foundings: Foundings::default(),
            loss: (Loss::Any, 0),
            has_added_again: false,
            last_call: 0,
            random,
            trace_level,
            events: 0,
        }
    }

    pub(crate) fn run(&mut self) {
        let (founders, hosts, groups) = (self.founders, self.hosts.len(), self.groups);
        trace!(self, "{founders} founders, {hosts} hosts, {groups} groups");
        self.install();
        self.grow();
        if self.random.percent(50) {
            self.open_later_group();
            self.disturb(4, false);
            self.await_leaders(self.groups, "a later group needs no order");
        }
        let (groups, has_orders) = (self.groups, self.random.percent(60));
        for _ in 0..self.random.between(1, 4) {
            self.empty_folders();
            if self.random.percent(40) {
                self.open_later_group();
            }
            self.disturb(8, has_orders);
            self.use_emptied_folders(has_orders);
        }
        if !self.has_added_again {
            (0..hosts).for_each(|host| self.put_back(host));
            self.await_leaders(groups, "all hosts have their first folders again");
        }
    }

    /// Starts the hosts under faults, with orders that may lapse. Unless those have founded all
    /// groups, one more order must do.
    fn install(&mut self) {
        (0..self.hosts.len()).for_each(|host| self.start_later(host));
        let has_orders = self.random.percent(50);
        self.plan_loss();
        self.disturb(6, has_orders);
        self.end_faults();
        self.run_for(TIMEOUT);
        let exists = |group| self.hosts.iter().any(|it| it.folder.members.contains_key(&group));
        if !(1..=self.groups).all(exists) {
            self.plan_loss();
            let host = self.random.index(self.founders);
            self.order(host, PATIENCE);
        }
        self.await_leaders(self.groups, "the founders have had an order");
        self.wait_until("an order does not end", |this| !this.foundings.has_pending_order());
    }

    /// Adds each other host to most of the groups.
    fn grow(&mut self) {
        for host in self.founders..self.hosts.len() {
            for group in 1..=self.groups {
                if self.random.percent(80) {
                    self.add(0, group, host);
                    self.wait_until("an added host does not vote", |this| this.votes(host, group));
                }
            }
        }
    }

    fn add(&mut self, on: usize, group: u64, host: usize) {
        trace!(self, "operator: adds host {} to group {group}, on host {}", host + 1, on + 1);
        self.ask(on, group, PATIENCE, add_request(host, self.world.hosts[host].address));
    }

    fn open_later_group(&mut self) {
        self.groups += 1;
        trace!(self, "operator: the programs open group {}", self.groups);
        self.plan_loss();
        for host in 0..self.hosts.len() {
            let delay = self.delay();
            self.world.add(delay, Event::Open { host });
        }
    }

    /// Empties all founders, all hosts, or a random set. Some hosts that keep their folders stop.
    fn empty_folders(&mut self) {
        let (of_founders, of_others) =
            self.random.pick(&[(100, 0), (100, 0), (100, 50), (100, 100), (50, 50), (50, 0)]);
        let stopping = self.random.pick(&[0, 50, 100]);
        for host in 0..self.hosts.len() {
            if self.random.percent(if host < self.founders { of_founders } else { of_others }) {
                self.empty(host);
            } else if self.random.percent(stopping) {
                self.restart(host);
            }
        }
        self.plan_loss();
        if self.random.percent(50) {
            self.show_last_host_to_one_founder();
        }
    }

    /// Hides a host from the founders, which may confirm each other meanwhile. Then it reaches one
    /// of them, and the others may miss that founder's withdrawal.
    fn show_last_host_to_one_founder(&mut self) {
        let (hidden, seen) = (self.hosts.len() - 1, self.random.index(self.founders));
        (0..self.founders).for_each(|founder| self.cut(hidden, founder));
        if self.random.percent(50) {
            (0..self.founders).for_each(|founder| self.start(founder));
            self.run_for(TIMEOUT);
            self.loss = (Loss::Withdrawal, self.founders as u64);
        }
        self.world.network.cuts.retain(|cut| ![(hidden, seen), (seen, hidden)].contains(cut));
    }

    /// Leaves the hosts alone for a while. The operator may then take the cluster for a new one,
    /// find a lost folder, or add an emptied host again.
    fn use_emptied_folders(&mut self, has_orders: bool) {
        let time = self.random.between(0, 8 * TIMEOUT);
        self.run_for(time);
        if has_orders {
            let host = self.random.index(self.founders);
            self.order(host, 4 * TIMEOUT);
            self.run_for(5 * TIMEOUT);
        }
        for host in 0..self.hosts.len() {
            match self.random.index(10) {
                0 | 1 => self.put_back(host),
                2 => {
                    let (on, group) = (self.random.index(self.hosts.len()), self.any_group());
                    self.has_added_again = true;
                    self.add(on, group, host);
                    self.run_for(3 * TIMEOUT);
                }
                _ => {}
            }
        }
    }

    /// Injects up to `most` faults and orders.
    fn disturb(&mut self, most: u64, has_orders: bool) {
        for _ in 0..self.random.between(0, most + 1) {
            let delay = self.delay();
            self.run_for(delay);
            let [host, other] = [(); 2].map(|()| self.random.index(self.hosts.len()));
            match self.random.index(10) {
                0 => self.restart(host),
                1 | 2 => self.plan_power_cut(host),
                3 => self.cut(host, other),
                4 => self.end_cuts(),
                5 => self.reset_connections(host),
                _ if has_orders => {
                    let time = self.random.pick(&[10 * MILLIS, TIMEOUT, 4 * TIMEOUT]);
                    self.order(host % self.founders, time);
                }
                _ => {}
            }
        }
    }

    fn plan_loss(&mut self) {
        let kind = self.random.pick(&[Loss::Notice, Loss::Notice, Loss::Withdrawal, Loss::Any]);
        self.loss = (kind, self.random.pick(&[0, 1, self.founders as u64 - 1, 6]));
    }

    /// A delay within one exchange of frames, within the founders' wait, or beyond it.
    fn delay(&mut self) -> u64 {
        let longest = self.random.pick(&[5 * MILLIS, TIMEOUT / 2, 2 * TIMEOUT, 6 * TIMEOUT]);
        self.random.between(0, longest)
    }

    fn any_group(&mut self) -> u64 {
        self.random.between(1, self.groups + 1)
    }

    /// Starts all hosts, and ends all faults except the planned loss of frames.
    fn end_faults(&mut self) {
        self.end_cuts();
        for host in 0..self.hosts.len() {
            if self.hosts[host].power_fails_at.is_some() {
                self.restart(host);
            }
            self.start(host);
        }
    }

    /// Ends the faults. Each founder must then have a leader in the groups up to `groups`.
    fn await_leaders(&mut self, groups: u64, reason: &str) {
        self.end_faults();
        self.wait_until(&format!("a group has no leader, although {reason}"), |this| {
            let leads = |host: &Host, group| host.status(group).is_some_and(|it| it.is_ready);
            this.hosts[..this.founders].iter().all(|host| (1..=groups).all(|it| leads(host, it)))
        });
    }

    fn wait_until(&mut self, problem: &str, is_done: impl Fn(&Self) -> bool) {
        let deadline = self.world.now + PATIENCE;
        while !is_done(self) && self.world.now < deadline {
            self.run_for(TIMEOUT / 4);
        }
        check!(is_done(self), "founding", "{problem}");
    }

    /// Whether the first founder and `host` itself know it as a voter.
    fn votes(&self, host: usize, group: u64) -> bool {
        [0, host].into_iter().all(|on| {
            let mut members = self.hosts[on].status(group).into_iter().flat_map(|it| &it.members);
            members.any(|it| it.host == host as u64 + 1 && it.is_voter)
        })
    }
}
