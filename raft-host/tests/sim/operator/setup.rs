//! What the operator does to processes and their settings: power, addresses, `members` and clocks.

use raftcore_host::testing::parts::{Harness, SECONDS, address_text};
use raftcore_log::SimDisk;

use crate::failure::check;
use crate::plan::Feature;
use crate::roster::place;
use crate::simulator::{Event, FOREIGN_HOSTS, GROUPS, HOSTS, Simulator, trace};

const HOUR: i64 = 3600 * SECONDS as i64;

impl Simulator {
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

    /// Moves a host to a new address. Hosts that move at the same time cannot find each other, so a
    /// move waits for the previous one.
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
        trace!(self, "operator: host {} gets the members {list:?}", host + 1);
        self.hosts[host].list = Some(list);
        self.hosts[host].folder.may_refuse = [true; GROUPS];
    }

    /// Only one host at a time has a wrong list, so that no hosts agree on a second group.
    pub(super) fn give_wrong_list(&mut self, host: usize) {
        if self.hosts[..HOSTS].iter().all(|host| host.list.is_none()) {
            let (founders, extra) = (self.plan.founders, self.random.index(HOSTS));
            self.set_list(host, (0..HOSTS).filter(|&h| h < founders || h == host || h == extra));
            self.restart(host);
            self.later(20, move |this| this.correct_list(host));
        }
    }

    /// The last founder names one host too many, or omits the first. Then that is corrected.
    pub(super) fn give_founder_wrong_list(&mut self) {
        let founders = self.plan.founders;
        let omits = founders == HOSTS || founders > 2 && self.random.percent(50);
        self.set_list(founders - 1, if omits { 1..founders } else { 0..founders + 1 });
        self.hosts[..founders].iter_mut().for_each(|host| host.folder.may_refuse = [true; GROUPS]);
        self.run_for(2 * SECONDS + 6 * self.plan.timeout);
        let has_started = self.hosts.iter().any(|host| host.folder.numbers != [0; GROUPS]);
        check!(!has_started, "founding", "founders with different lists have started");
        self.correct_list(founders - 1);
        self.run_for(2 * self.plan.timeout);
        for host in 0..founders {
            if (0..GROUPS).any(|group| self.stop_reason(host, group).is_some()) {
                self.restart(host);
            }
        }
    }

    pub(super) fn correct_list(&mut self, host: usize) {
        let id = self.hosts[host].id;
        if self.hosts[host].list.take_if(|list| list.iter().any(|entry| entry.0 == id)).is_some() {
            trace!(self, "operator: corrects the members of host {id}");
            self.restart(host);
        }
    }

    pub(super) fn set_clock_wrong(&mut self, host: usize) {
        // Until the next pings, the hosts still count a clock that was corrected as wrong.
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

    /// A host is stopped, and a founder of a new cluster gets its id and its address.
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
        // The first cluster may invite the foreign host while that host is still a founder.
        if self.plan.has(Feature::Add) {
            self.later(2, move |this| this.add_member(0, host));
        }
        self.after(self.plan.progress_bound(), move |this| this.return_address(host));
    }

    /// The host comes back, and the rest of the second cluster keeps dialing its address.
    pub(super) fn return_address(&mut self, host: usize) {
        for group in 0..GROUPS {
            let answers = self.histories.of(FOREIGN_HOSTS.start, group).answers;
            // Without cluster names, a founder of the second cluster may be refused: the first
            // cluster dials it as a member that has lost its disk.
            let is_refused = self.stop_reason(FOREIGN_HOSTS.start, group).is_some();
            check!(
                answers > 20 || is_refused,
                "second-cluster",
                "its group {} has {answers} answers",
                group + 1
            );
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
