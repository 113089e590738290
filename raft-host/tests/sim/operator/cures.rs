//! How the simulated operator observes the hosts and applies the documented remedies. Also checks
//! that the cluster converges at the end of a simulation run.

use raftcore_host::testing::parts::Harness;
use raftcore_log::PowerLoss;

use crate::exemptions::allowed;
use crate::failure::check;
use crate::plan::Feature;
use crate::roster::{list, place};
use crate::simulator::{CLONE, GROUPS, HOSTS, Simulator, trace};

/// How many times the simulated operator tries its repairs at the end of a simulation run. One
/// round is not enough, because a repair may depend on an earlier one. For example, restarting a
/// host helps only after the host has learned of its removal.
const CURE_ROUNDS: usize = 6;

impl Simulator {
    /// Returns the reason if the host is running but `group` has stopped on it.
    pub(crate) fn stop_reason(&self, host: usize, group: usize) -> Option<&str> {
        let state = &self.hosts[host];
        let of_host = self.world.hosts[host].engine()?.stopped();
        let of_open = state.open_errors[group].as_deref();
        of_host
            .or(of_open)
            .or_else(|| state.status(group)?.stopped.as_deref().filter(|_| !state.is_closed[group]))
    }

    /// Whether the host's application has the group open, and the group has not stopped.
    pub(crate) fn runs(&self, host: usize, group: usize) -> bool {
        !self.hosts[host].is_closed[group] && self.stop_reason(host, group).is_none()
    }

    /// Whether a host's stop message mentions its state machine. A host stops with such a message
    /// if its database holds the state of another member.
    pub(crate) fn is_about_database(reason: &str) -> bool {
        reason.contains("state machine")
    }

    /// Records the events and call results from the last iteration of a host's event loop.
    pub(crate) fn observe(&mut self, host: usize) {
        for group in 0..GROUPS {
            self.check_own_history(host, group);
            self.observe_status(host, group);
        }
        while let Some((group, access)) = self.clients.successes.pop() {
            self.on_success(host, group);
            if host < HOSTS {
                self.progress[group].last_success[host][access as usize] = self.world.now;
            }
        }
        self.plan_reopening(host);
        self.continue_backups(host);
        for (order, answer) in std::mem::take(&mut self.clients.outcomes) {
            self.on_outcome(host, order, &answer);
        }
        (0..GROUPS).for_each(|group| self.check_stop(host, group));
    }

    fn observe_status(&mut self, host: usize, group: usize) {
        let state = &mut self.hosts[host];
        let status = state.statuses.iter().find(|status| status.group == group as u64 + 1);
        let Some(status) = status.filter(|status| status.stopped.is_none()) else { return };
        if status.member != 0 {
            state.folder.numbers[group] = status.member;
        }
        let compared = std::mem::replace(&mut state.folder.compared[group], status.applied);
        if host <= CLONE && status.applied != compared && !status.members.is_empty() {
            let version = self.rosters[group].version;
            let voters = self.rosters[group].voting_hosts();
            let machine_version = self.rosters[group].machine_version;
            self.rosters[group].on_status(status);
            if self.rosters[group].version != version {
                trace!(self, "group {} has [{}], says {state}", group + 1, list(&status.members));
                self.note_wrong_clocks();
                self.check_promotions(group, machine_version);
                self.on_voters_changed(group, voters);
            }
        }
    }

    /// Checks two rules. Once peers have refused a host because its data folder is an outdated
    /// copy, the host must not run on that folder again, unless a quorum recovery accepts it. Once
    /// a member has been removed or has lost its data, its host must not use that member id again.
    fn check_own_history(&mut self, host: usize, group: usize) {
        let is_refused = self.engine_stop(host).is_some_and(|reason| reason.contains("older copy"));
        let state = &mut self.hosts[host];
        state.folder.was_refused |= is_refused
            && !allowed::has_failing_disk(state)
            && !allowed::cannot_record_refusal(state);
        let Some(status) = state.status(group) else { return };
        let (member, (left, is_outside)) = (status.member, state.folder.left[group]);
        match &status.stopped {
            Some(reason) if reason.contains("was removed") => {
                state.folder.left[group] = (member, is_outside && member == left);
            }
            None if member == 0 => state.folder.left[group].1 = left != 0,
            None => {
                check!(member != left || !is_outside, "membership", "{state} is {left} again");
                // A host that has lost a member's data must not act as that member again.
                let has_forgotten = state.folder.forgotten[group].contains(&member);
                check!(
                    !has_forgotten || allowed::cannot_know_its_loss(state),
                    "forgotten",
                    "{state} is member {member} of group {} again, although it has lost that \
                     member's votes and entries",
                    group + 1
                );
            }
            Some(_) => {}
        }
    }

    /// Called when a call succeeds on a host. If the host runs on an old copy of its data folder,
    /// the success is acceptable only if no peer knows that the copy is outdated. A peer with that
    /// knowledge should have refused the host.
    fn on_success(&mut self, host: usize, group: usize) {
        let state = &mut self.hosts[host];
        if let Some(copy) = &state.folder.copy {
            check!(
                copy.witnesses.is_empty(),
                "old-copy",
                "{state} served a call from an old copy of its data folder"
            );
        } else if host < HOSTS && self.operator.racing != Some(host) {
            state.folder.may_refuse[group] = state.list.is_some();
            self.rosters[group].lost.remove(&state.folder.numbers[group]);
        }
    }

    /// Checks that a host stops only after a disk fault, an operator error, or its removal.
    fn check_stop(&mut self, host: usize, group: usize) {
        let Some(reason) = self.stop_reason(host, group) else { return };
        self.check_stop_for_stub(host, group, reason);
        let state = &self.hosts[host];
        if allowed::has_failing_disk(state) {
            self.crash(host, Some(PowerLoss::WholeSectors));
            return;
        }
        if allowed::is_stopped_by_program(self, host, reason) {
            return;
        }
        let is_mistake = allowed::is_stopped_by_operator(self, host, group);
        let is_removal = allowed::is_removed(self, host, group, reason);
        let is_expected = (is_mistake || is_removal) && !reason.contains("panicked");
        check!(
            is_expected,
            "stopped",
            "{state} has stopped unexpectedly in group {}: {reason}",
            group + 1
        );
    }

    /// Applies remedies to a random subset of the current problems. The other problems remain for a
    /// while.
    pub(super) fn inspect(&mut self) {
        for host in 0..HOSTS {
            if self.random.percent(35) {
                self.cure_host(host);
            }
            for group in 0..GROUPS {
                let roster = &self.rosters[group];
                let is_lost = roster.members().any(|m| place(m) == host && roster.is_lost(m));
                if !is_lost || self.hosts[host].folder.copy.is_some() {
                    continue;
                }
                let is_learner = roster.members().any(|m| place(m) == host && m.never_votes);
                match self.random.next() % 8 {
                    0 if is_learner => self.add_as_learner(group, host),
                    0 | 1 => self.add_member(group, host),
                    2 => self.readd(group, host),
                    _ => {}
                }
            }
        }
        self.later(10, Self::inspect);
    }

    /// Wipes the host's data folder if it is unusable, and restarts the host if it has stopped.
    fn cure_host(&mut self, host: usize) {
        if self.cure_program(host) {
            return;
        }
        let stopped: Vec<usize> =
            (0..GROUPS).filter(|&group| self.stop_reason(host, group).is_some()).collect();
        let folder = &self.hosts[host].folder;
        let is_unusable = folder.copy.is_some()
            || folder.has_lost_databases && stopped.iter().any(|&group| folder.may_refuse[group]);
        // While faults are active, wipe the data folder only occasionally. This imitates a
        // supervisor that restarts a failing host many times before a person intervenes.
        if is_unusable && (!self.has_faults || self.random.percent(25)) {
            self.wipe(host);
            return;
        }
        for &group in &stopped {
            let is_foreign = self.stop_reason(host, group).is_some_and(Self::is_about_database);
            if let Some(databases) = self.hosts[host].databases.as_mut().filter(|_| is_foreign) {
                trace!(self, "operator: empties database {} of host {}", group + 1, host + 1);
                databases[group] = Default::default();
            }
        }
        if stopped.iter().any(|&group| self.rosters[group].has(host) || !self.has_faults) {
            self.restart(host);
        }
    }

    /// Ends all faults, and applies all remedies. All five hosts must then be voters and serve
    /// calls.
    pub(super) fn converge(&mut self) {
        trace!(self, "faults end");
        self.has_faults = false;
        self.repair();
        self.end_clone();
        self.end_second_cluster();
        if self.plan.has(Feature::PreferredLeaders) {
            // The restart also ends the limits that earlier returns and hand-overs have reached.
            self.prefer_same_hosts();
            (0..HOSTS).for_each(|host| self.restart(host));
        }
        for host in 0..HOSTS {
            self.correct_list(host);
            self.set_clock(host, 0);
            self.switch_on(host);
        }
        self.run_for(4 * self.plan.call_timeout());
        for roster in &mut self.rosters {
            roster.has_left = std::array::from_fn(|host| roster.may_have_left(host));
            roster.leaving = [0; HOSTS];
        }
        self.clients.only_reads = self.random.percent(50);
        for _ in 0..CURE_ROUNDS {
            (0..HOSTS).for_each(|host| self.cure_host(host));
            self.run_for(4 * self.plan.timeout);
            for (group, host) in (0..GROUPS).flat_map(|g| (0..HOSTS).map(move |host| (g, host))) {
                self.add_member(group, host);
            }
            let since = self.world.now;
            while self.world.now < since + self.plan.progress_bound() {
                self.run_for(self.plan.timeout);
                let agree = self.disagreement().is_none();
                self.clients.only_reads &= !agree;
                if agree && self.all_serve(0..HOSTS, since) {
                    return;
                }
            }
        }
        let problem =
            self.disagreement().unwrap_or_else(|| "a voter does not serve calls".to_owned());
        let rosters = self.rosters.each_ref().map(|roster| roster.describe());
        check!(false, "convergence", "{problem}; {rosters:?}");
    }

    /// Describes one host that has not converged, if there is any. A converged host is running, and
    /// its status shows five voters, none of which has lost its data.
    fn disagreement(&self) -> Option<String> {
        let all = (0..GROUPS).flat_map(|group| (0..HOSTS).map(move |host| (group, host)));
        let problem = |(group, host): (usize, usize)| {
            let (state, roster) = (&self.hosts[host], &self.rosters[group]);
            let members = state.status(group).map_or(&[][..], |status| &status.members);
            let reason = self.stop_reason(host, group);
            let is_right = members.len() == HOSTS
                && members.iter().all(|member| member.is_voter && !roster.is_lost(member))
                && reason.is_none();
            let rank = (reason.is_none(), !members.is_empty());
            let text = || format!("{state} in group {}: [{}] {reason:?}", group + 1, list(members));
            (!is_right).then(|| (rank, text()))
        };
        all.filter_map(problem).min().map(|(_, text)| text)
    }
}
