//! The operator's calls: membership changes, leadership transfers, and closing a host.

use raftcore_host::engine::{Ask, CommandKind, add_member};
use raftcore_host::testing::parts::address_text;
use raftcore_host::{Answer, ErrorKind};
use raftcore_log::PowerLoss;

use crate::clients::{Call, add_request, remove_request};
use crate::exemptions::margins;
use crate::failure::check;
use crate::plan::Feature;
use crate::roster::place;
use crate::simulator::{Event, HOSTS, Simulator, trace};

/// An address at which no host listens.
const NOWHERE: u64 = 99;

/// A call by the simulated operator that concerns one host: adding it, removing it, closing it, or
/// making it the leader.
#[derive(Clone, Debug)]
pub(crate) struct Order {
    pub(crate) group: usize,
    host: usize,
    what: What,
}

#[derive(Clone, Debug)]
enum What {
    Add {
        address: u64,
    },
    /// Removes a host. `numbers` holds the member ids listed for this host when the `remove_member`
    /// call started. A host gets a new member id each time it joins.
    Remove {
        numbers: Vec<u64>,
        then: Then,
    },
    Transfer,
    Close,
}

/// What the simulated operator does as soon as a `remove_member` call has returned.
#[derive(Clone, Copy, Debug)]
enum Then {
    Nothing,
    SwitchOff,
    Restart,
    AddAgain,
    RemoveNext,
    /// The operator requested two removals together, and this is the first. The value is the time
    /// of the requests.
    First(u64),
    /// This removal is the second of two that were requested together. It must not succeed while
    /// the first is pending.
    Second(u64),
}

impl Simulator {
    /// Chooses the host on which the operator makes its next call. Usually prefers members on which
    /// a call has recently succeeded.
    fn caller(&mut self, group: usize) -> Option<usize> {
        let members = self.rosters[group].members().map(place);
        let mut hosts: Vec<usize> = members.filter(|&h| self.world.is_up(h)).collect();
        let is_recent = |&host: &usize| {
            self.progress[group].last_success[host][0] + 2 * self.plan.timeout > self.world.now
        };
        if hosts.iter().any(is_recent) && (!self.has_faults || self.random.percent(80)) {
            hosts.retain(is_recent);
        }
        let is_running = |&host: &usize| self.stop_reason(host, group).is_none();
        if !self.has_faults && hosts.iter().any(is_running) {
            hosts.retain(is_running);
        }
        self.random.choose(&hosts)
    }

    fn call(&mut self, at: usize, order: Order) {
        let Order { group, host, what } = &order;
        trace!(
            self,
            "operator: for host {} in group {}: {what:?}, called on {}",
            host + 1,
            group + 1,
            at + 1
        );
        let usual = self.random.pick(&[1, 3]) * self.plan.call_timeout();
        let (ask, timeout) = match what {
            What::Add { address } => (add_request(*host, *address), usual),
            What::Remove { .. } => (remove_request(*host), usual),
            // A faulty leadership transfer could block writes until it times out. Use a long
            // timeout, so that such a fault makes the progress check fail.
            What::Transfer => (Ask::Transfer(*host as u64 + 1), 2 * usual),
            What::Close => (Ask::CloseHost, 2 * self.plan.timeout),
        };
        self.ask_within(timeout, at, order.group, Call::Order(order), ask);
    }

    fn add_at_address(&mut self, at: Option<usize>, group: usize, host: usize, address: u64) {
        if address != self.world.hosts[host].address {
            self.operator.last_wrong_address = self.world.now;
        }
        if let Some(at) = at.or_else(|| self.caller(group)) {
            self.call(at, Order { group, host, what: What::Add { address } });
        }
    }

    pub(super) fn add_member(&mut self, group: usize, host: usize) {
        self.add_at_address(None, group, host, self.world.hosts[host].address);
    }

    /// A random host that is not a member of the group.
    pub(super) fn outsider(&mut self, group: usize) -> Option<usize> {
        let outside: Vec<usize> = (0..HOSTS).filter(|&h| !self.rosters[group].has(h)).collect();
        self.random.choose(&outside)
    }

    /// Adds a host as a learner. It stays a learner until `add_member` is called for it.
    pub(super) fn add_learner(&mut self, group: usize) {
        if let Some(new) = self.outsider(group) {
            self.add_as_learner(group, new);
        }
    }

    pub(super) fn add_as_learner(&mut self, group: usize, new: usize) {
        let Some(at) = self.caller(group) else { return };
        trace!(self, "operator: adds host {} to group {} as a learner", new + 1, group + 1);
        let (host, address) = (new as u64 + 1, address_text(self.world.hosts[new].address));
        let what = Ask::Propose(CommandKind::AddLearner, add_member(host, &address));
        self.ask(at, group, Call::Other, what);
    }

    /// While `host` is switched off, a new member joins and becomes the leader. Then `host`
    /// restarts while the group is resting (idle, not ticked). After the restart, `host` waits for
    /// a random time before it opens the group.
    pub(super) fn return_to_unknown_leader(&mut self, group: usize, host: usize) {
        let Some(new) = self.outsider(group) else { return };
        if !self.rosters[group].has(host) || !self.once(Feature::LateOpen) {
            return;
        }
        let timeout = self.plan.timeout;
        self.repair();
        self.switch_off(host);
        self.add_member(group, new);
        self.leave_alone(6 * timeout);
        self.after(6 * timeout, move |this| this.transfer(group, new));
        self.after(8 * timeout, move |this| {
            let delay = this.random.between(timeout, 16 * timeout);
            let time = delay + this.plan.progress_bound() + 4 * timeout;
            this.repair();
            this.hosts[host].late_group = Some((group, delay));
            this.switch_on(host);
            this.leave_alone(time);
            // Pause the clients, unless a host of an unrelated cluster has taken over the address
            // of a host in this cluster. The check for that fault counts successful calls, so the
            // clients must keep calling.
            if !this.operator.has_displaced_host() {
                this.clients.pause_ends = this.clients.pause_ends.max(this.world.now + time);
            }
        });
    }

    pub(super) fn add_with_wrong_address(&mut self, group: usize, host: usize) {
        if !self.rosters[group].voters().any(|member| place(member) == host) {
            let address =
                self.random.pick(&[NOWHERE, self.world.hosts[(host + 1) % HOSTS].address]);
            self.add_at_address(None, group, host, address);
            // The host was added with a wrong address. If the host is running, it may dial the
            // leader and so correct the address. Switch the host off in half of the cases, so that
            // the address stays wrong.
            if self.random.percent(50) {
                self.switch_off_for_long(host);
            }
            self.later(40, move |this| this.add_member(group, host));
        }
    }

    /// Requests the removal of `host` through a call on a random member. Returns the host on which
    /// the call was made.
    fn remove(&mut self, group: usize, host: usize, then: Then) -> Option<usize> {
        let at = self.caller(group).filter(|_| self.may_remove(group, host))?;
        self.remove_at(at, group, host, then);
        Some(at)
    }

    fn remove_at(&mut self, at: usize, group: usize, host: usize, then: Then) {
        if margins::is_removed_twice(self, host, group) {
            self.operator.first_removals.clear();
        }
        self.rosters[group].leaving[host] += 1;
        self.note_wrong_clocks();
        let numbers = self.rosters[group].numbers_of(host);
        self.call(at, Order { group, host, what: What::Remove { numbers, then } });
    }

    /// Removes two voters at once, through calls on a third member.
    fn remove_two(&mut self, group: usize, first: usize) {
        let Some(at) = self.caller(group) else { return };
        let second = self.random.index(HOSTS);
        let roster = &self.rosters[group];
        let stays =
            |host: usize| roster.voting_hosts() >> host & 1 == 1 && roster.leaving[host] == 0;
        let are_three = at != first && at != second && first != second;
        if are_three && stays(first) && stays(second) && self.may_remove(group, first) {
            self.operator.first_removals.insert(self.world.now);
            self.remove_at(at, group, first, Then::First(self.world.now));
            if self.may_remove(group, second) {
                self.remove_at(at, group, second, Then::Second(self.world.now));
            }
        }
    }

    /// Pauses the leader, and cuts it off from every host except `host`. The other members then
    /// remove `host` from the group, and `host` is restarted. So when the old leader resumes, it
    /// can reach only a removed member.
    pub(super) fn remove_behind_leader(&mut self, group: usize, host: usize) {
        let roster = &self.rosters[group];
        let Some(leader) = roster.leader.filter(|&leader| leader != host) else { return };
        if roster.voters().count() < HOSTS {
            return self.grow(group, HOSTS);
        }
        let mut others = (0..HOSTS).filter(|&other| other != leader && other != host);
        if self.may_remove(group, host) && self.once(Feature::StaleLeader) {
            self.repair();
            self.pause(leader, 12 * self.plan.timeout);
            others.clone().for_each(|other| self.world.network.cut(leader, other));
            self.leave_alone(16 * self.plan.timeout);
            let at = others.next().expect("with five hosts, a third host should exist");
            self.remove_at(at, group, host, Then::Restart);
        }
    }

    /// Called when the reported voters of a group have changed. `before` is the bit set of the
    /// previous voters' hosts.
    pub(super) fn on_voters_changed(&mut self, group: usize, before: usize) {
        // The check below fails if a membership change costs the group its quorum. The leader can
        // prevent that only if it had time to notice which hosts are off. So count only hosts that
        // went off well before the last successful write, when a leader was certainly working.
        let last_write = self.progress[group].last_success.iter().map(|times| times[0]).max();
        let notice = margins::time_to_notice_loss(&self.plan);
        let is_off = |&host: &usize| {
            self.hosts[host].is_off && Some(self.hosts[host].off_since + notice) < last_write
        };
        let off = (0..HOSTS).filter(is_off).fold(0, |set, host| set | 1 << host);
        let has_majority = |voters: usize| 2 * (voters & !off).count_ones() > voters.count_ones();
        let roster = &self.rosters[group];
        let after = roster.voting_hosts();
        let is_kept = has_majority(after) || !has_majority(before);
        check!(
            is_kept,
            "membership",
            "a membership change made the group lose its quorum: {}",
            roster.describe()
        );
        let is_free =
            self.operator.is_active && self.has_faults && self.world.now >= self.quiet_until;
        if before != after && is_free && self.plan.has(Feature::Outage) && self.random.percent(25) {
            self.after(0, move |this| this.outage(group, before));
        }
    }

    /// Cuts the power of all hosts right after a membership change. The leader and the voters that
    /// the change removed stay off for a long time, so the other hosts must recover without them.
    /// `before` is the bit set of the voting hosts before the change.
    pub(super) fn outage(&mut self, group: usize, before: usize) {
        if !self.once(Feature::Outage) {
            return;
        }
        trace!(self, "fault: all hosts lose power");
        self.repair();
        let (leader, voters) = (self.rosters[group].leader, self.rosters[group].voting_hosts());
        for host in 0..HOSTS {
            self.crash(host, Some(PowerLoss::WholeSectors));
            if leader == Some(host) || (before & !voters) >> host & 1 == 1 {
                self.switch_off(host);
                self.later(0, move |this| this.switch_on(host));
            }
        }
        self.leave_alone(self.plan.progress_bound() + 20 * self.plan.timeout);
    }

    pub(super) fn remove_for_good(&mut self, group: usize, host: usize) {
        if self.random.percent(30) {
            return self.remove_two(group, host);
        }
        let then = self.random.pick(&[Then::Nothing, Then::SwitchOff]);
        self.remove(group, host, then);
    }

    /// Removes a host and adds it again. The addition is requested either after the removal has
    /// returned, or immediately after the removal was requested.
    pub(super) fn readd(&mut self, group: usize, host: usize) {
        if self.random.percent(60) {
            self.remove(group, host, Then::AddAgain);
        } else if let Some(at) = self.remove(group, host, Then::Nothing) {
            self.add_at_address(Some(at), group, host, self.world.hosts[host].address);
        }
    }

    pub(super) fn replace(&mut self, group: usize, host: usize) {
        if let Some(new) = self.outsider(group) {
            self.add_member(group, new);
        }
        self.remove_for_good(group, host);
    }

    pub(super) fn resize(&mut self, group: usize) {
        match self.rosters[group].members().count() {
            ..3 => self.grow(group, 3),
            3 | 4 if self.random.percent(70) => self.grow(group, HOSTS),
            _ => self.shrink(group),
        }
    }

    pub(super) fn grow(&mut self, group: usize, size: usize) {
        let missing = size.saturating_sub(self.rosters[group].members().count());
        let outside: Vec<usize> = (0..HOSTS).filter(|&h| !self.rosters[group].has(h)).collect();
        outside.into_iter().take(missing).for_each(|host| self.add_member(group, host));
    }

    /// Removes members one at a time, starting with the members that are down.
    fn shrink(&mut self, group: usize) {
        let members: Vec<usize> = self.rosters[group].members().map(place).collect();
        if members.len() > 1 {
            let down = members.iter().copied().find(|&host| !self.world.is_up(host));
            let host = down.unwrap_or_else(|| self.random.pick(&members));
            self.remove(group, host, Then::RemoveNext);
        }
    }

    pub(super) fn transfer(&mut self, group: usize, host: usize) {
        if let Some(at) = self.caller(group) {
            self.call(at, Order { group, host, what: What::Transfer });
        }
    }

    pub(super) fn close(&mut self, host: usize) {
        if self.world.is_up(host) {
            // A host that is closing may refuse calls, so do not count it as healthy.
            let state = &mut self.hosts[host];
            state.disturbed_at = state.disturbed_at.max(self.world.now + 2 * self.plan.timeout);
            self.call(host, Order { group: 0, host, what: What::Close });
        }
    }

    pub(super) fn on_outcome(&mut self, at: usize, order: Order, answer: &Answer) {
        let Order { group, host, what } = order;
        let text = answer.as_ref().map_or_else(ToString::to_string, |_| "done".to_owned());
        trace!(self, "answer: host {} in group {}: {what:?}: {text}", host + 1, group + 1);
        if let What::Remove { then: Then::First(moment), .. } = what {
            self.operator.first_removals.remove(&moment);
        }
        let roster = &mut self.rosters[group];
        match (what, answer) {
            (What::Add { address }, Ok(_)) => self.check_address(at, group, host, address),
            (What::Close, _) => self.crash(host, None),
            (What::Remove { numbers, then }, Ok(_)) => {
                roster.leaving[host] = roster.leaving[host].saturating_sub(1);
                roster.has_left[host] = true;
                roster.removed.extend(numbers);
                if self.has_faults && self.operator.racing.is_none() {
                    self.after_removal(group, host, then);
                }
            }
            (What::Remove { .. }, Err(error)) if error.kind != ErrorKind::OutcomeUnknown => {
                roster.leaving[host] = roster.leaving[host].saturating_sub(1);
            }
            _ => {}
        }
    }

    /// Checks that the status on host `at` shows `address` for the added host `host`. Called after
    /// `add_member` has returned on `at`. Skips the check if another call may have changed the
    /// address.
    fn check_address(&self, at: usize, group: usize, host: usize, address: u64) {
        let is_alone = address == self.world.hosts[host].address
            && !margins::may_address_change(self, host, group);
        let members = self.hosts[at].status(group).into_iter().flat_map(|status| &status.members);
        if let Some(member) = members.filter(|_| is_alone).rfind(|member| place(member) == host) {
            let shown = &member.address;
            check!(*shown == address_text(address), "membership", "the address stays {shown}");
        }
    }

    fn after_removal(&mut self, group: usize, host: usize, then: Then) {
        match then {
            Then::Nothing | Then::First(_) => {}
            Then::Second(moment) => {
                let is_in_order = !self.operator.first_removals.contains(&moment);
                check!(
                    is_in_order,
                    "membership",
                    "the second of two removals returned before the first"
                );
            }
            Then::Restart => {
                // Restart the host after one election timeout. By then it has learned of its
                // removal.
                self.world.add(self.plan.timeout, Event::Restart { host });
            }
            Then::SwitchOff => self.switch_off_for_long(host),
            Then::AddAgain => self.add_member(group, host),
            Then::RemoveNext => self.shrink(group),
        }
    }
}
