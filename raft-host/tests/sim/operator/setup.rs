//! What the simulated operator does to the hosts' processes and settings: the founding, power,
//! addresses, the `members` option and clocks.

use std::ops::Range;

use raftcore_host::engine::Ask;
use raftcore_host::testing::parts::{Harness, SECONDS, address_text};
use raftcore_log::SimDisk;

use crate::clients::Call;
use crate::exemptions::allowed;
use crate::failure::check;
use crate::plan::Feature;
use crate::roster::place;
use crate::simulator::{Event, FOREIGN_HOSTS, GROUPS, HOSTS, Simulator, trace};

const HOUR: i64 = 3600 * SECONDS as i64;

impl Simulator {
    /// Orders a random one of `founders` to found its groups. The operator repeats the order only
    /// if it has failed and a group is still missing, or if it has found no group open.
    pub(crate) fn order_founding(&mut self, founders: Range<usize>) {
        let states = &self.hosts[founders.clone()];
        let exists =
            |group| states.iter().filter_map(|it| it.status(group)).any(|it| it.member != 0);
        let is_founded =
            (0..GROUPS).all(exists) || self.clients.has_order_succeeded && (0..GROUPS).any(exists);
        let is_installing = if founders.start == 0 {
            !self.operator.is_active
        } else {
            self.operator.has_displaced_host()
        };
        if !is_installing {
            return;
        }
        let host = founders.start + self.random.index(founders.len());
        let is_pending = founders.clone().any(|host| self.clients.is_ordering(host));
        if !is_founded && !is_pending && self.world.is_up(host) && !self.clients.is_opening(host) {
            trace!(self, "operator: orders {} to found its groups", self.hosts[host]);
            self.clients.has_order_succeeded = false;
            self.ask_within(self.plan.progress_bound(), host, 0, Call::Found, Ask::Found);
        }
        self.world.add(self.plan.timeout / 2, Event::Found { founders });
    }

    pub(crate) fn restart(&mut self, host: usize) {
        if self.world.is_up(host) {
            self.crash(host, None);
            self.world.add(1, Event::Start { host });
        }
    }

    pub(super) fn switch_off(&mut self, host: usize) {
        if !std::mem::replace(&mut self.hosts[host].is_off, true) {
            trace!(self, "operator: switches {} off", self.hosts[host]);
            self.hosts[host].off_since = self.world.now;
            self.crash(host, None);
        }
    }

    pub(super) fn switch_on(&mut self, host: usize) {
        if self.operator.displaced != Some(host) {
            self.hosts[host].is_off = false;
            self.world.add(1, Event::Start { host });
        }
    }

    pub(super) fn switch_off_for_long(&mut self, host: usize) {
        if self.hosts[..HOSTS].iter().filter(|host| host.is_off).count() < 2 {
            self.switch_off(host);
            self.later(70, move |this| this.switch_on(host));
        }
    }

    /// Moves a host to a new address, unless an earlier move is still incomplete. Two hosts that
    /// moved at the same time could not find each other.
    pub(super) fn move_host(&mut self, host: usize) {
        let statuses = self.hosts[..HOSTS].iter().flat_map(|host| &host.statuses);
        let mut members = statuses.flat_map(|status| &status.members);
        if members.all(|m| m.address == address_text(self.world.hosts[place(m)].address)) {
            self.crash(host, None);
            self.world.hosts[host].address += 100;
            trace!(self, "operator: host {} moves to {}", host + 1, self.world.hosts[host].address);
        }
    }

    fn set_list(&mut self, host: usize, hosts: impl Iterator<Item = usize>) {
        let list = self.list_of(hosts);
        trace!(self, "operator: sets the members option of host {} to {list:?}", host + 1);
        self.hosts[host].list = Some(list);
        self.hosts[host].folder.may_refuse = [true; GROUPS];
    }

    /// Restarts a host with a wrong `members` option, and corrects it later.
    pub(super) fn give_wrong_list(&mut self, host: usize) {
        let (founders, extra) = (self.plan.founders, self.random.index(HOSTS));
        self.set_list(host, (0..HOSTS).filter(|&h| h < founders || h == host || h == extra));
        self.restart(host);
        self.later(20, move |this| this.correct_list(host));
    }

    /// Gives the last founder a wrong `members` option: the list either has an extra host or omits
    /// the first host. Checks that no group starts, and then corrects the option.
    pub(super) fn give_founder_wrong_list(&mut self) {
        let founders = self.plan.founders;
        let omits = founders == HOSTS || founders > 2 && self.random.percent(50);
        self.set_list(founders - 1, if omits { 1..founders } else { 0..founders + 1 });
        self.hosts[..founders].iter_mut().for_each(|host| host.folder.may_refuse = [true; GROUPS]);
        self.run_for(2 * SECONDS + 6 * self.plan.timeout);
        let has_started = self.hosts.iter().any(|host| host.folder.numbers != [0; GROUPS]);
        check!(
            !has_started,
            "founding",
            "a group was bootstrapped although its initial members have different member lists"
        );
        self.correct_list(founders - 1);
        self.run_for(2 * self.plan.timeout);
        for host in 0..founders {
            if (0..GROUPS).any(|group| self.stop_reason(host, group).is_some()) {
                self.restart(host);
            }
        }
    }

    pub(super) fn correct_list(&mut self, host: usize) {
        if self.hosts[host].list.take().is_some() {
            trace!(self, "operator: corrects the members option of host {}", host + 1);
            self.restart(host);
        }
    }

    pub(super) fn set_clock_wrong(&mut self, host: usize) {
        // At most one clock may appear wrong at a time. After a clock is corrected, the other hosts
        // still consider it wrong until the next pings. So make a clock wrong only if no clock has
        // changed for an election timeout.
        let is_known = self.operator.last_clock_change + self.plan.timeout < self.world.now;
        if is_known && self.hosts.iter().all(|host| host.clock_error == 0) {
            let error = self.random.pick(&[HOUR, -HOUR, 9000 * HOUR, -9000 * HOUR]);
            self.set_clock(host, error);
            self.later(80, move |this| this.set_clock(host, 0));
        }
    }

    pub(super) fn set_clock(&mut self, host: usize, error: i64) {
        let change = error - std::mem::replace(&mut self.hosts[host].clock_error, error);
        self.world.hosts[host].date_error += change;
        if change != 0 {
            self.operator.last_clock_change = self.world.now;
            trace!(self, "operator: the clock of host {} is off by {} h", host + 1, error / HOUR);
        }
        self.note_wrong_clocks();
    }

    /// Stops a host, and starts a second, unrelated cluster in which one initial member has the
    /// stopped host's id and address.
    pub(super) fn run_second_cluster(&mut self, host: usize) {
        let has_callers = self.clients.pause_ends <= self.world.now;
        if !has_callers || !self.random.percent(40) || !self.once(Feature::SecondCluster) {
            return;
        }
        trace!(self, "operator: a second cluster takes the address of host {}", host + 1);
        self.switch_off(host);
        self.operator.displaced = Some(host);
        self.world.hosts[FOREIGN_HOSTS.start].address = self.world.hosts[host].address;
        let others = (0..HOSTS).filter(|&other| other != host);
        for (foreign_host, namesake) in FOREIGN_HOSTS.zip([host].into_iter().chain(others)) {
            self.hosts[foreign_host].id = self.hosts[namesake].id;
        }
        for foreign_host in FOREIGN_HOSTS {
            self.hosts[foreign_host].list = Some(self.list_of(FOREIGN_HOSTS));
            self.world.hosts[foreign_host].disk = SimDisk::new(self.random.next());
            self.hosts[foreign_host]
                .folder
                .may_refuse
                .fill(foreign_host == FOREIGN_HOSTS.start && !self.plan.has(Feature::ClusterNames));
            self.switch_on(foreign_host);
        }
        self.order_founding(FOREIGN_HOSTS);
        // Make the first cluster add `host`, whose address now belongs to a host of the second
        // cluster. The second cluster's host may then receive the invitation to join while it is
        // still bootstrapping its own groups.
        if self.plan.has(Feature::Add) {
            self.later(2, move |this| this.add_member(0, host));
        }
        self.after(self.plan.progress_bound(), move |this| this.return_address(host));
    }

    /// Gives `host` back the address that a host of the second cluster has borrowed. This function
    /// switches the borrower off, and starts `host` again. The second cluster's other hosts keep
    /// dialing the address.
    pub(super) fn return_address(&mut self, host: usize) {
        let is_refused = allowed::is_mistaken_for_member(self, FOREIGN_HOSTS.start);
        for group in 0..GROUPS {
            let answers = self.histories.of(FOREIGN_HOSTS.start, group).answers;
            check!(
                answers > 20 || is_refused,
                "second-cluster",
                "group {} of the second cluster has answered only {answers} calls",
                group + 1
            );
        }
        if is_refused {
            // The other founders still wait, and will now find another folder at that address.
            self.hosts[FOREIGN_HOSTS].iter_mut().for_each(|it| it.folder.may_refuse.fill(true));
        }
        self.switch_off(FOREIGN_HOSTS.start);
        self.operator.displaced = None;
        self.switch_on(host);
        self.later(80, Self::end_second_cluster);
    }

    pub(super) fn end_second_cluster(&mut self) {
        FOREIGN_HOSTS.for_each(|foreign_host| self.switch_off(foreign_host));
        self.operator.displaced = None;
    }
}
