//! Long-lasting faults: slow or full hosts, and load above capacity. During an episode one such
//! fault persists and no other starts. Once the group has had time to adapt, its healthy members
//! must serve most calls, and a healthy member must lead steadily.

use raftcore_host::{Answer, ErrorKind};

use crate::failure::check;
use crate::plan::Feature;
use crate::roster::place;
use crate::simulator::{Event, GROUPS, HOSTS, Simulator, seconds, trace};

/// The commands that a state machine applies in an election timeout during an overload. That is
/// three times the usual load.
const CAPACITY: u64 = 40;
/// The maximum number of leader changes in an episode. Slow jobs and corrupt bytes continue, and
/// may cause an election.
const MAX_LEADER_CHANGES: u32 = 4;

/// The period of a long-lasting fault (an episode) during which the group's behaviour is checked.
pub(crate) struct Episode {
    feature: Feature,
    /// The host that is too slow to lead.
    unfit: Option<usize>,
    from: u64,
    until: u64,
    groups: [Counts; GROUPS],
}

#[derive(Default)]
struct Counts {
    /// The number of plain reads and writes that succeeded on healthy members.
    answered: u32,
    failed: u32,
    leader: Option<usize>,
    leader_changes: u32,
}

impl Simulator {
    /// Whether a host's state machines are too slow for the usual load, or nearly so.
    pub(crate) fn applies_slowly(&self, host: usize) -> bool {
        self.hosts[host].apply_time > self.plan.timeout / CAPACITY
    }

    /// A host gets a slow state machine: in an episode, or among other faults and actions.
    pub(crate) fn slow_down_apply(&mut self, host: usize) {
        if self.random.percent(50) {
            self.begin_episode(Feature::SlowApply, host);
        } else if !(0..HOSTS).any(|other| self.applies_slowly(other)) {
            let time = self.plan.timeout / self.random.pick(&[1, 4, 10]);
            self.make_unwell(Feature::SlowApply, host, time);
            self.later(80, move |this| this.hosts[host].apply_time = 0);
        }
    }

    /// Injects the fault of a feature. `time` is the duration of a command, or of a disk operation.
    fn make_unwell(&mut self, feature: Feature, host: usize, time: u64) {
        let state = &mut self.hosts[host];
        match feature {
            Feature::SlowApply => {
                trace!(self, "fault: {state} applies a command in {}", seconds(time));
                state.apply_time = time;
            }
            Feature::SlowDisk => {
                trace!(self, "fault: the disk of {state} takes {}", seconds(time));
                self.world.hosts[host].disk_latency = time;
            }
            _ => self.fill_disk(host, 0),
        }
    }

    /// Occasionally starts an episode with a feature's fault, on this host or on all hosts.
    pub(crate) fn begin_episode(&mut self, feature: Feature, host: usize) {
        if !self.random.percent(30) {
            return;
        }
        let timeout = self.plan.timeout;
        self.repair();
        if self.random.percent(75) {
            let time = timeout * self.random.pick(&[2, 5, 10, 30]) / 10;
            self.make_unwell(feature, host, time);
            let least = match feature {
                Feature::SlowApply => timeout,
                Feature::SlowDisk => timeout / 2,
                _ => u64::MAX,
            };
            let episode = self.watch_after(feature, self.plan.progress_bound(), 6 * timeout);
            episode.unfit = (time >= least).then_some(host);
        } else {
            // Make all hosts just slow enough to count as slow. With still slower disks, elections
            // time out.
            for host in 0..HOSTS {
                self.make_unwell(feature, host, timeout * 35 / 100);
                if feature == Feature::SlowDisk {
                    self.world.hosts[host].timed_operations = 1;
                }
            }
            self.watch_after(feature, 12 * timeout, 36 * timeout);
        }
    }

    /// Occasionally sends a group four times as many commands as its members can apply. One call
    /// timeout after the overload, its calls have expired, and new calls must succeed.
    pub(crate) fn overload(&mut self, group: usize) {
        if !self.random.percent(25) || self.clients.pause_ends > self.world.now {
            return;
        }
        let timeout = self.plan.timeout;
        let time = self.random.between(6 * timeout, 12 * timeout);
        // A lagging member could not catch up under this load, so let all members catch up first.
        let pause = self.plan.progress_bound() / 2;
        let (from, until) = (self.world.now + pause, self.world.now + pause + time);
        trace!(
            self,
            "callers overload group {}: {} to {}",
            group + 1,
            seconds(from),
            seconds(until)
        );
        self.repair();
        self.world.add(pause, Event::Overload { group, until });
        let recovery = self.plan.call_timeout() + timeout;
        self.watch_after(Feature::Overload, pause + time + recovery, 6 * timeout);
    }

    pub(crate) fn send_burst(&mut self, group: usize, until: u64) {
        for state in &mut self.hosts[..HOSTS] {
            state.apply_time = self.plan.timeout / CAPACITY;
            // A host whose volume is full for a moment falls behind, and cannot catch up either.
            if state.had_space_at + self.plan.timeout < self.world.now {
                state.disturbed_at = state.disturbed_at.max(self.world.now);
            }
        }
        let members = self.rosters[group].members().map(place);
        let hosts: Vec<usize> = members.filter(|&host| self.world.is_up(host)).collect();
        if let Some(host) = self.random.choose(&hosts) {
            (0..CAPACITY / 2).for_each(|_| self.write(host, group, 0));
        }
        if self.world.now < until {
            self.world.add(self.plan.timeout / 8, Event::Overload { group, until });
        }
    }

    /// Gives the group `time` to adapt, and then checks it for `span`.
    fn watch_after(&mut self, feature: Feature, time: u64, span: u64) -> &mut Episode {
        let (from, until) = (self.world.now + time, self.world.now + time + span);
        self.leave_alone(time + span + self.sample_interval());
        let groups = Default::default();
        self.episode.insert(Episode { feature, unfit: None, from, until, groups })
    }

    /// Counts the result of a plain read or write, if its host has had a healthy majority for long
    /// enough.
    pub(crate) fn count_answer(&mut self, host: usize, group: usize, answer: &Answer) {
        let Some(episode) = self.episode.as_mut().filter(|_| host < HOSTS) else { return };
        let long_ago = episode.from.saturating_sub(self.plan.progress_bound() / 2);
        let is_served = self.progress[group].served_since[host].is_some_and(|at| at <= long_ago);
        if is_served && self.world.now >= episode.from {
            let counts = &mut episode.groups[group];
            match answer {
                Err(error) if error.kind != ErrorKind::Rejected => counts.failed += 1,
                _ => counts.answered += 1,
            }
        }
    }

    /// Counts the changes of leaders, and checks the episode at its end.
    pub(crate) fn watch_episode(&mut self) {
        let now = self.world.now;
        let Some(mut episode) = self.episode.take_if(|it| now >= it.from) else { return };
        for (group, counts) in episode.groups.iter_mut().enumerate() {
            let leader = self.leader(group).or(counts.leader);
            counts.leader_changes += u32::from(counts.leader.is_some() && leader != counts.leader);
            counts.leader = leader;
        }
        if now < episode.until {
            self.episode = Some(episode);
            return;
        }
        let Episode { feature, unfit, from, groups, .. } = episode;
        // An operator action that was scheduled earlier may have repaired the host.
        let unfit = unfit.filter(|&host| self.is_degraded(host));
        for (counts, id) in groups.into_iter().zip(1..) {
            let Counts { answered, failed, leader, leader_changes } = counts;
            let place = format!("group {id} with {feature:?}, since {}", seconds(from));
            check!(
                failed <= answered + 10,
                "service",
                "{place}: healthy members have answered {answered} calls, and failed {failed}"
            );
            let is_kept = unfit.is_some() && leader == unfit && leader_changes == 0;
            check!(!is_kept || answered < 10, "hand-over", "{place}: the slow host still leads");
            check!(
                leader_changes <= MAX_LEADER_CHANGES,
                "circling",
                "{place}: the leader has changed {leader_changes} times"
            );
        }
        if feature == Feature::Overload || self.random.percent(50) {
            self.hosts.iter_mut().for_each(|host| host.apply_time = 0);
        }
    }
}
