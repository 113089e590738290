//! Liveness checks during the simulation run. While a majority of the voters (as listed in the
//! hosts' statuses) is healthy and connected, writes and reads must succeed within
//! [`Plan::progress_bound`](crate::plan::Plan::progress_bound). This must hold no matter which host
//! is the leader.

use raftcore_host::MemberStatus;
use raftcore_host::testing::parts::address_text;

use crate::clients::Access;
use crate::exemptions::{allowed, margins};
use crate::failure::check;
use crate::roster::place;
use crate::simulator::{Event, GROUPS, HOSTS, Simulator, seconds};

#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// By host and [`Access`]: when a call last succeeded.
    pub(crate) last_success: [[u64; 2]; HOSTS],
    /// For each set of hosts: the time since which that set has been a healthy, connected majority.
    /// The array index is the set as a bit mask.
    majority_since: [Option<u64>; 1 << HOSTS],
    /// For each host: the start of the current period in which its calls must succeed. They must
    /// succeed while the host is a healthy member, a majority is healthy, and all running members
    /// are connected.
    pub(crate) served_since: [Option<u64>; HOSTS],
    /// By host: when the host last followed a working leader.
    last_led: [u64; HOSTS],
    /// The last time at which `allowed::leader_lacks_room` held.
    leader_lacked_room: u64,
    /// The term of the newest leader, and the last sample at which that changed or no host led.
    term: Option<u64>,
    pub(crate) leader_changed: u64,
    /// By host: the last sample at which its member was not ready.
    pub(crate) last_unready: [u64; HOSTS],
}

impl Progress {
    /// Whether each healthy, connected majority has a host that `matches`.
    pub(crate) fn is_in_each_majority(&self, matches: impl Fn(usize) -> bool) -> bool {
        let mut majorities = (0..1 << HOSTS).filter(|&set| self.majority_since[set].is_some());
        majorities.all(|set| hosts_in(set).any(&matches))
    }
}

/// Iterates over the hosts in the bit set `set`.
pub(crate) fn hosts_in(set: usize) -> impl Iterator<Item = usize> + Clone {
    (0..HOSTS).filter(move |host| set >> host & 1 == 1)
}

impl Simulator {
    pub(crate) const fn sample_interval(&self) -> u64 {
        self.plan.timeout / 2
    }

    pub(crate) fn sample(&mut self) {
        for group in 0..GROUPS {
            self.check_progress(group);
            self.note_disruptions(group);
            self.sample_health(group);
        }
        (0..HOSTS).for_each(|host| self.check_space(host));
        self.check_spare_files();
        self.watch_episode();
        self.watch_copies();
        self.world.add(self.sample_interval(), Event::Sample);
    }

    /// Whether a host has run without a fault since the last periodic check.
    pub(crate) fn is_healthy(&self, host: usize) -> bool {
        let state = &self.hosts[host];
        self.world.is_up(host)
            && !margins::is_recovering(self, host)
            && !allowed::has_failing_disk(state)
            && !self.is_degraded(host)
    }

    /// Whether a host has a full or slow disk, a slow state machine, or a network latency that is
    /// too high for the election timeout.
    pub(crate) fn is_degraded(&self, host: usize) -> bool {
        allowed::is_unwell(self, host) || margins::has_slow_link(&self.hosts[host], &self.plan)
    }

    /// Whether bytes pass in both directions between two hosts, and at least one of them can dial
    /// the other.
    pub(crate) fn are_connected(&self, one: usize, other: usize) -> bool {
        let knows = |from: usize, to: usize| {
            let address = address_text(self.world.hosts[to].address);
            let mut members = self.hosts[from].statuses.iter().flat_map(|status| &status.members);
            members.any(|member| place(member) == to && member.address == address)
        };
        let dials = |from, to| self.world.network.can_dial(from, to) && knows(from, to);
        one == other || dials(one, other) || dials(other, one)
    }

    /// Returns, as a bit set of hosts, the members that have not lost their data and run without a
    /// fault.
    fn healthy_members(&self, group: usize) -> usize {
        let roster = &self.rosters[group];
        // A learner counts as healthy only once its host reports the learner's member id as its
        // own. Before that, the host may still be using an earlier member id, or may not know that
        // it was added to the group.
        let has_joined = |member: &&MemberStatus| {
            let own = self.hosts[place(member)].status(group).map(|status| status.member);
            member.is_voter || own == Some(member.member)
        };
        let members = roster.members().filter(|member| !roster.is_lost(member)).filter(has_joined);
        let takes_part =
            |&host: &usize| self.is_healthy(host) && !allowed::takes_no_part(self, host, group);
        let members = members.filter(|it| !margins::may_wait_for_pause(self, place(it), group));
        members.map(place).filter(takes_part).fold(0, |set, host| set | 1 << host)
    }

    /// Returns the running host that is the leader in the highest term, or else the last known
    /// leader. Checks the hosts' own statuses, because the simulator's record of the group
    /// (`Roster`) omits a leader that has committed nothing yet.
    pub(crate) fn leader(&self, group: usize) -> Option<usize> {
        let term_led = |host: usize| {
            let status = self.hosts[host].status(group).filter(|_| self.world.is_up(host))?;
            (status.leader == Some(status.host)).then_some((status.term, host))
        };
        let last = self.rosters[group].leader.filter(|&host| self.world.is_up(host));
        (0..HOSTS).filter_map(term_led).max().map(|(_, host)| host).or(last)
    }

    /// Records the elections and the members that are not ready, for the checks of an episode.
    pub(crate) fn note_disruptions(&mut self, group: usize) {
        let (now, progress) = (self.world.now, &mut self.progress[group]);
        let running = (0..HOSTS).filter(|&host| self.world.is_up(host));
        let statuses = running.filter_map(|host| Some((host, self.hosts[host].status(group)?)));
        let leaders = statuses.clone().filter(|(_, it)| it.leader == Some(it.host));
        let term = leaders.map(|(_, it)| it.term).max();
        if std::mem::replace(&mut progress.term, term) != term || term.is_none() {
            progress.leader_changed = now;
        }
        for (host, _) in statuses.filter(|(_, it)| !it.is_ready) {
            progress.last_unready[host] = now;
        }
    }

    fn check_progress(&mut self, group: usize) {
        let roster = &self.rosters[group];
        let running = roster.members().map(place).filter(|&host| self.world.is_up(host));
        let running = running.fold(0, |set, host| set | 1 << host);
        let members = self.healthy_members(group);
        let intact = roster.voters().filter(|member| !roster.is_lost(member));
        let healthy = members & intact.fold(0, |set, member| set | 1 << place(member));
        let quorum = roster.voters().count() / 2 + 1;
        let mut links = [0; HOSTS];
        for one in hosts_in(running) {
            let others = hosts_in(running).filter(|&other| self.are_connected(one, other));
            links[one] = others.fold(0, |set, other| set | 1 << other);
        }
        let is_connected = |set: usize| hosts_in(set).all(|host| set & !links[host] == 0);
        let (now, progress) = (self.world.now, &mut self.progress[group]);
        let update = |since: &mut Option<u64>, holds: bool| {
            *since = holds.then(|| since.unwrap_or(now));
        };
        for (set, since) in progress.majority_since.iter_mut().enumerate() {
            let is_majority = set & !healthy == 0 && set.count_ones() as usize >= quorum;
            update(since, is_majority && is_connected(set));
        }
        let is_whole = progress.majority_since[healthy].is_some() && is_connected(running);
        for (host, since) in progress.served_since.iter_mut().enumerate() {
            update(since, is_whole && members >> host & 1 == 1);
        }
        if allowed::leader_lacks_room(self, group) {
            self.progress[group].leader_lacked_room = now;
        }
        for host in 0..HOSTS {
            if allowed::works_off_slow_calls(self, host, group) {
                self.progress[group].served_since[host] = None;
            }
            self.check_leader(host, group);
        }
        let progress = &self.progress[group];
        for (set, since) in progress.majority_since.iter().enumerate() {
            since.inspect(|&since| self.check_success(group, set, (1 << HOSTS) - 1, since));
        }
        for (host, since) in progress.served_since.iter().enumerate() {
            let since = since.map(|since| since.max(progress.leader_lacked_room));
            since.inspect(|&since| self.check_success(group, members, 1 << host, since));
        }
    }

    /// Checks that every healthy member has contact with a leader, even while there are no calls.
    fn check_leader(&mut self, host: usize, group: usize) {
        if self.is_led(host, group) {
            self.progress[group].last_led[host] = self.world.now;
        }
        let progress = &self.progress[group];
        let since =
            progress.served_since[host].unwrap_or(self.world.now).max(progress.last_led[host]);
        check!(
            self.world.now <= since + margins::patience(&self.plan),
            "leader",
            "group {}: host {} has no working leader since {}",
            group + 1,
            host + 1,
            seconds(since)
        );
    }

    /// Checks that a write and a read have each succeeded on one of the hosts in the bit set
    /// `callers`, within the time that the simulation allows for progress.
    fn check_success(&self, group: usize, healthy: usize, callers: usize, since: u64) {
        let ids = |set| hosts_in(set).map(|host| host + 1).collect::<Vec<_>>();
        for access in [Access::Write, Access::Read] {
            let successes = &self.progress[group].last_success;
            let last = hosts_in(callers).map(|host| successes[host][access as usize]);
            let last = last.fold(since, u64::max);
            let bound = margins::patience(&self.plan);
            // `last` is the latest success on any calling host. A host has failed if more than
            // `bound` has passed since its first call after `last`, and if a further call, begun
            // over half of `bound` later, has timed out too. The check fails only if all healthy
            // calling hosts have failed, because a single host may just be cut off from the leader.
            let has_failed = |caller: usize| {
                let calls = self.clients.begun.iter().filter(|&&(time, host, of, kind)| {
                    (host, of, kind) == (caller, group, access as usize) && time >= last
                });
                let mut times = calls.map(|&(time, ..)| time);
                let Some(first) = times.next() else { return false };
                let has_ended = |time| time + self.plan.call_timeout() <= self.world.now;
                self.world.now > first + bound
                    && times.any(|time| time > first + bound / 2 && has_ended(time))
            };
            check!(
                self.world.now <= last + bound || !hosts_in(callers & healthy).all(has_failed),
                "progress",
                "group {}: no {access:?} has succeeded on hosts {:?} since {}, although hosts \
                 {:?} are healthy; {}",
                group + 1,
                ids(callers),
                seconds(last),
                ids(healthy),
                self.rosters[group].describe()
            );
        }
    }
}
