//! Checks that idle groups rest (stop ticking), and can still elect a new leader. A resting group
//! sends no heartbeats, and relies on pings between hosts to detect failures. So this module also
//! injects faults that pings do not reveal: a state machine hangs or a group is closed, while the
//! host keeps running.

use raftcore_host::engine::Ask;
use raftcore_host::testing::parts::Harness;

use crate::clients::Call;
use crate::exemptions::allowed;
use crate::failure::check;
use crate::plan::Feature;
use crate::simulator::{Event, GROUPS, HOSTS, Simulator, seconds, trace};

impl Simulator {
    /// Returns the time until the next client call. Occasionally this pause is long enough for the
    /// groups to rest (stop ticking).
    pub(crate) fn pause_of_callers(&mut self) -> u64 {
        let may_idle = self.plan.has(Feature::Idle) && self.world.now >= self.quiet_until;
        // A second cluster sometimes borrows a host's address. The simulated clients call that
        // cluster too, and `return_address` checks that it answered enough calls. Do not pause the
        // clients meanwhile, or there could be too few calls.
        let is_counting = self.operator.has_displaced_host();
        if may_idle && !is_counting && self.has_faults && self.random.percent(2) {
            let longest = self.random.pick(&[self.plan.timeout, 2 * self.plan.progress_bound()]);
            let pause = self.random.between(0, longest);
            trace!(self, "callers pause for {}", seconds(pause));
            self.clients.pause_ends = self.world.now + pause;
            return pause;
        }
        self.random.between(100, self.clients.gap)
    }

    /// Makes a host's state machines hang for a while.
    pub(crate) fn hang_machines(&mut self, host: usize) {
        // `check_promotions` fails if a learner is promoted although its state machine has hung
        // ever since it was added. An earlier hang may have ended since that check last ran. Run
        // the check before the new hang starts, or it would mistake the two hangs for a single one.
        for group in 0..GROUPS {
            self.check_promotions(group, self.rosters[group].machine_version);
        }
        let time = self.random.between(self.plan.timeout, 2 * self.plan.progress_bound());
        let state = &mut self.hosts[host];
        trace!(self, "fault: the state machines of {state} hang for {}", seconds(time));
        state.hangs_until = state.hangs_until.max(self.world.now + time);
    }

    /// Makes the host's application close a group, and open it again later.
    pub(crate) fn close_group(&mut self, host: usize, group: usize) {
        let state = &self.hosts[host];
        let is_open = state.status(group).is_some_and(|status| status.stopped.is_none());
        if is_open && self.world.is_up(host) && !state.is_closed[group] {
            trace!(self, "operator: {state} closes group {}", group + 1);
            self.hosts[host].is_closed[group] = true;
            self.ask(host, group, Call::CloseGroup, Ask::CloseGroup { deletes: false });
        }
    }

    /// Makes the application on a newly started host open its groups. As a fault, the simulator
    /// sometimes delays opening a group, or leaves it closed.
    pub(crate) fn open_groups(&mut self, host: usize) {
        let may_be_late = self.plan.has(Feature::LateOpen)
            && self.has_faults
            && self.world.now >= self.quiet_until
            && host < HOSTS;
        let planned = self.hosts[host].late_group.take().filter(|_| self.has_faults);
        for group in 0..GROUPS {
            if self.is_withheld(group) {
                self.hosts[host].is_closed[group] = true;
                continue;
            }
            if self.hosts[host].folder.must_delete[group] {
                self.hosts[host].is_closed[group] = true;
                self.ask(host, group, Call::CloseGroup, Ask::CloseGroup { deletes: true });
                continue;
            }
            let mut delay = planned.filter(|(late, _)| *late == group).map(|(_, delay)| delay);
            if may_be_late && self.random.percent(25) {
                let longest = self.random.pick(&[4, 40, 4000]) * self.plan.timeout;
                delay = Some(self.random.between(0, longest));
            }
            let Some(delay) = delay else {
                self.open_group(host, group);
                continue;
            };
            trace!(self, "{} waits {} with group {}", self.hosts[host], seconds(delay), group + 1);
            self.hosts[host].is_closed[group] = true;
            self.world.add(delay, Event::Reopen { host, life: self.world.hosts[host].life, group });
        }
    }

    pub(crate) fn plan_reopening(&mut self, host: usize) {
        while let Some(group) = self.clients.closed.pop() {
            self.hosts[host].folder.must_delete[group] = false;
            let longest = self.random.pick(&[1, self.plan.timeout, 2 * self.plan.progress_bound()]);
            let after = self.random.between(0, longest);
            self.world.add(after, Event::Reopen { host, life: self.world.hosts[host].life, group });
        }
    }

    pub(crate) fn reopen(&mut self, host: usize, life: u64, group: usize) {
        if self.world.hosts[host].life == life
            && std::mem::take(&mut self.hosts[host].is_closed[group])
        {
            trace!(self, "operator: {} opens group {}", self.hosts[host], group + 1);
            self.hosts[host].disturbed_at = self.hosts[host].disturbed_at.max(self.world.now);
            self.open_group(host, group);
        }
    }

    /// Whether `host` knows a leader of `group` that is running, still considers itself the leader,
    /// and has a state machine that is not stuck.
    pub(crate) fn is_led(&self, host: usize, group: usize) -> bool {
        let leader = self.hosts[host].status(group).and_then(|status| status.leader);
        let mut running = self.hosts.iter().zip(0..).filter(|(_, other)| self.world.is_up(*other));
        running.any(|(other, _)| {
            other.status(group).is_some_and(|status| {
                let is_stuck = other.hangs_until > self.world.now && status.commit > status.applied;
                leader == Some(other.id) && status.leader == leader && !is_stuck
            })
        })
    }

    /// Stops the clients, and checks that all members then rest (stop ticking), write nothing to
    /// disk, keep no spare log files, and report themselves ready.
    pub(crate) fn check_rest(&mut self) {
        self.clients.are_gone = true;
        let is_member = |(host, group): &(usize, usize)| {
            let mut members = self.rosters[*group].members();
            let status = self.hosts[*host].status(*group).filter(|it| it.stopped.is_none());
            self.world.is_up(*host)
                && status.is_some_and(|status| members.any(|it| it.member == status.member))
        };
        let all = (0..HOSTS).flat_map(|host| (0..GROUPS).map(move |group| (host, group)));
        let members: Vec<_> = all.filter(is_member).collect();
        self.run_for(self.plan.progress_bound());
        for &(host, _) in &members {
            for _ in 0..allowed::rounds_to_delete_spare_files(self, host) {
                if self.spare_files(host) == 0 {
                    break;
                }
                self.run_for(11 * self.plan.timeout);
            }
        }
        let operations = |this: &Self| -> Vec<u64> {
            members.iter().map(|(host, _)| this.world.hosts[*host].disk.operations()).collect()
        };
        let before = operations(self);
        for _ in 0..10 {
            self.run_for(self.plan.timeout / 3);
            for &(host, group) in &members {
                let rests =
                    self.hosts[host].status(group).is_some_and(|it| it.is_resting && it.is_ready);
                check!(
                    rests,
                    "rest",
                    "idle group {} is not both resting and ready on host {}",
                    group + 1,
                    host + 1
                );
            }
        }
        check!(
            operations(self) == before,
            "rest",
            "a host used its disk although all its groups are idle"
        );
        for &(host, _) in &members {
            let (state, files) = (&self.hosts[host], self.spare_files(host));
            check!(files == 0, "spare-files", "idle {state} keeps {files} spare log files");
        }
        for group in 0..GROUPS {
            let is_missed = self.histories.of(0, group).is_timer_open();
            check!(!is_missed, "timer", "the last timer of group {} never fired", group + 1);
        }
    }
}
