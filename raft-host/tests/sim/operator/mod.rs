//! The simulated operator: a human administrator who may act at any time, may take several actions
//! in a row, and makes mistakes.
//!
//! The module `limits` lists what the simulated operator never does. `cures` has the remedies from
//! the user guide, and the other submodules have the operator's actions.

mod backups;
mod crashes;
mod cures;
mod disasters;
mod folders;
mod limits;
mod members;
mod on_demand;
mod preferences;
mod programs;
mod recovery;
mod restores;
mod setup;

use std::collections::BTreeSet;

use raftcore_host::engine::{Ask, CommandKind};
use raftcore_host::testing::parts::{Harness, MILLIS, SECONDS};

pub(crate) use self::backups::BackupCall;
pub(crate) use self::crashes::{Process, Remains};
pub(crate) use self::folders::FolderState;
pub(crate) use self::members::Order;
pub(crate) use self::on_demand::Moment;
pub(crate) use self::programs::NEWEST_PROGRAM;
use crate::clients::Call;
use crate::conditions::MAX_LATENESS;
use crate::failure::check;
use crate::plan::Feature;
use crate::simulator::{CLONE, Event, GROUPS, HOSTS, Simulator, trace};

/// How long the operator acts, in election timeouts.
const RUN_TIMEOUTS: u64 = 120;
/// A number of sessions that exceeds a group's limit, so that opening this many makes older
/// sessions expire.
const TOO_MANY_SESSIONS: usize = 10_010;

/// One scheduled action of the operator.
pub(crate) type Step = Box<dyn FnOnce(&mut Simulator)>;

#[derive(Default)]
pub(crate) struct Operator {
    /// Whether the groups have been bootstrapped and the operator has started to act.
    is_active: bool,
    /// The virtual time at which fault injection ends.
    end: u64,
    backups: Vec<folders::Backup>,
    group_backups: [Vec<backups::GroupBackup>; GROUPS],
    /// If this cluster was restored from backups, the highest Raft term that the original cluster
    /// had reached. Otherwise `None`.
    restored_from_term: Option<u64>,
    /// Whether the hosts still put off opening `LATE_GROUP`, the group that is bootstrapped late.
    withholds_group: bool,
    /// The features (kinds of fault or action) that may occur only once per simulation run, and
    /// have already occurred.
    used: Vec<Feature>,
    /// The host whose address is currently used by a host of a second, unrelated cluster.
    displaced: Option<usize>,
    /// The host whose clone is currently running alongside it. The clone is a second process on a
    /// copy of the host's data folder. Both run until the peers refuse one of them.
    racing: Option<usize>,
    /// The host that the operator's last action targeted.
    last_host: usize,
    /// When `add_member` was last called with a wrong address.
    pub(crate) last_wrong_address: u64,
    last_clock_change: u64,
    /// The operator sometimes requests two removals at once, and checks that they complete in
    /// order. This set holds the request time of each such pair until the pair's first removal
    /// completes.
    first_removals: BTreeSet<u64>,
}

impl Operator {
    /// Whether a host of a second, unrelated cluster currently uses the address of one of this
    /// cluster's hosts.
    pub(crate) const fn has_displaced_host(&self) -> bool {
        self.displaced.is_some()
    }

    /// Whether `host` is one of two processes that currently run at the same time: a cloned host or
    /// its clone.
    pub(crate) fn is_racing(&self, host: usize) -> bool {
        self.racing.is_some_and(|original| host == original || host == CLONE)
    }
}

impl Simulator {
    /// Runs the simulation: injects faults and operator mistakes for a while, then stops them, and
    /// checks that the groups recover.
    pub(crate) fn run(&mut self) {
        trace!(self, "{}", self.plan);
        self.world.add(0, Event::Sample);
        if self.plan.has(Feature::PreferredLeaders) {
            self.prefer_same_hosts();
        }
        if self.plan.has(Feature::OnDemand) {
            self.set_up_on_demand();
        }
        self.found();
        self.operator.is_active = true;
        self.operator.end = self.world.now + RUN_TIMEOUTS * self.plan.timeout;
        self.later(0, Self::act);
        self.later(4, Self::inspect);
        if self.plan.has(Feature::Recover) {
            self.later(RUN_TIMEOUTS / 3, Self::approach_disaster);
        }
        let usual_gap = self.clients.gap;
        while self.world.now < self.operator.end {
            // Some faults, such as pausing a host for minutes, make the simulation run much longer.
            // To save real time, the clients call less often while the end of the run is far away.
            let is_long = self.operator.end - self.world.now > RUN_TIMEOUTS * self.plan.timeout;
            self.clients.gap = if is_long { 4 * usual_gap } else { usual_gap };
            self.run_for(self.plan.timeout);
        }
        self.converge();
        if self.plan.has(Feature::PreferredLeaders) {
            self.check_returns();
        }
        if self.plan.has(Feature::Clock) {
            self.check_time_advances();
        }
        self.check_rest();
        if self.plan.has(Feature::Backup) && self.operator.restored_from_term.is_none() {
            self.restore_new_cluster();
            self.run();
        }
    }

    /// Waits until the groups have been bootstrapped and have switched to the newest version of
    /// raftcore's data format.
    fn found(&mut self) {
        self.quiet_until = if self.random.percent(50) { u64::MAX } else { 0 };
        let has_copies = self.plan.has(Feature::OldCopy) || self.plan.has(Feature::Recover);
        self.operator.withholds_group =
            has_copies && self.operator.restored_from_term.is_none() && self.random.percent(75);
        if self.operator.restored_from_term.is_none() {
            self.order_founding(0..self.plan.founders);
        }
        if self.plan.has(Feature::FounderList) {
            self.give_founder_wrong_list();
        }
        if self.operator.withholds_group {
            self.found_late_group();
        }
        self.run_for(12 * self.plan.timeout);
        self.quiet_until = u64::MAX;
        self.repair();
        let (since, founders) = (self.world.now, 0..self.plan.founders);
        // Count the deadline from the end of the clients' pause, because no call can succeed during
        // that pause.
        let deadline = since.max(self.clients.pause_ends) + 2 * self.plan.progress_bound();
        while !self.all_serve(founders.clone(), since) && self.world.now < deadline {
            self.run_for(self.plan.timeout);
        }
        check!(
            self.all_serve(founders, since),
            "founding",
            "the initial members do not serve calls after the bootstrap"
        );
        self.check_restored();
        if self.plan.founders < 3 && self.random.percent(70) {
            (0..GROUPS).for_each(|group| self.grow(group, 3));
        }
        self.run_for(8 * self.plan.timeout);
        self.quiet_until = 0;
    }

    /// Checks the commands' timestamps (`at.time`) after all clocks have been corrected. The
    /// timestamps must not lag behind the true time. They must also keep advancing, even while they
    /// are ahead of the true time.
    fn check_time_advances(&mut self) {
        let (before, span) = (self.last_times(), self.plan.progress_bound());
        self.run_for(span);
        for (before, after) in before.into_iter().zip(self.last_times()) {
            let (advance, behind) = (after - before, self.world.now as i64 - after);
            check!(
                advance > span as i64 / 2,
                "time",
                "at.time advanced by only {advance} microseconds"
            );
            check!(
                behind < span as i64,
                "time",
                "at.time is still {behind} microseconds behind the true time"
            );
        }
    }

    fn last_times(&self) -> [i64; GROUPS] {
        std::array::from_fn(|group| self.histories.of(0, group).last_time())
    }

    /// Whether each of these hosts has served a write and a read in each group since `since`.
    fn all_serve(&self, hosts: std::ops::Range<usize>, since: u64) -> bool {
        let times = self.progress.iter().flat_map(|group| &group.last_success[hosts.clone()]);
        times.flatten().all(|&time| time > since)
    }

    /// Schedules `step` at a random time within the next `timeouts` election timeouts.
    pub(crate) fn later(&mut self, timeouts: u64, step: impl FnOnce(&mut Self) + 'static) {
        let time = self.random.between(0, timeouts * self.plan.timeout + 1);
        self.after(time, step);
    }

    fn after(&mut self, time: u64, step: impl FnOnce(&mut Self) + 'static) {
        self.world.add(time, Event::Operator(Box::new(step)));
    }

    /// Runs a scheduled operator action, unless fault injection has ended. Before `quiet_until`,
    /// postpones the action.
    pub(crate) fn operate(&mut self, step: Step) {
        match self.quiet_until.saturating_sub(self.world.now) {
            _ if !self.has_faults => {}
            0 => step(self),
            wait => self.world.add(wait, Event::Operator(step)),
        }
    }

    fn act(&mut self) {
        if let Some(feature) = self.random.choose(&self.plan.features) {
            let group = self.random.index(GROUPS);
            let host = match self.random.next() % 4 {
                0 => self.rosters[group].leader.unwrap_or(0),
                1 => self.operator.last_host,
                _ => self.random.index(HOSTS),
            };
            self.operator.last_host = host;
            self.act_on(feature, group, host);
        }
        match self.random.next() % 40 {
            // Inject no fault and take no action for a while, long enough to reveal a group that
            // makes no progress.
            0 | 1 => {
                trace!(self, "operator: waits");
                self.leave_alone(self.plan.progress_bound() + 6 * self.plan.timeout);
                self.later(0, Self::act);
            }
            2..=8 => self.later(0, Self::act),
            9..=20 => self.later(1, Self::act),
            _ => self.later(8, Self::act),
        }
    }

    fn act_on(&mut self, feature: Feature, group: usize, host: usize) {
        match feature {
            Feature::Wipe => self.wipe(host),
            Feature::OldCopy | Feature::YoungCopy => self.back_up_or_put_back(host),
            Feature::Clone => self.run_old_clone(host),
            Feature::LiveClone => self.run_live_clone(host),
            Feature::Swap => self.swap_folders(host),
            Feature::EmptyDatabase => self.empty_database(host),
            Feature::Add => self.add_member(group, host),
            Feature::Remove => self.remove_for_good(group, host),
            Feature::Readd => self.readd(group, host),
            Feature::Replace => self.replace(group, host),
            Feature::Resize => self.resize(group),
            Feature::Transfer => self.transfer(group, host),
            Feature::SlowMachines => self.hang_machines(host),
            Feature::CloseGroup => self.close_group(host, group),
            Feature::WrongAddress => self.add_with_wrong_address(group, host),
            Feature::Move => self.move_host(host),
            Feature::WrongList => self.give_wrong_list(host),
            Feature::SecondCluster => self.run_second_cluster(host),
            Feature::Clock => self.set_clock_wrong(host),
            Feature::Close => self.close(host),
            Feature::SwitchOff => self.switch_off_for_long(host),
            Feature::OneWay => self.cut_one_way(host),
            Feature::Firewall => self.toggle_firewall(host),
            Feature::LongPause => self.pause_for_minutes(host),
            Feature::LateBytes => self.delay_bytes_past_restart(group, host),
            Feature::StaleLeader => self.remove_behind_leader(group, host),
            Feature::ExpireSessions => self.expire_sessions(group),
            Feature::Upgrade => self.upgrade(group, host),
            Feature::Verify => self.verify(group, host),
            Feature::FailingCommand => self.propose_failing_command(group, host),
            Feature::CrashingCommand => self.propose_crashing_command(group, host),
            Feature::Backup => self.begin_backup(group, host),
            Feature::SlowApply => self.slow_down_apply(host),
            Feature::SlowDisk | Feature::FullDisk => self.begin_episode(feature, host),
            Feature::Overload => self.overload(group),
            Feature::OldJoiner => self.add_old_program(group, host),
            Feature::LateOpen => self.return_to_unknown_leader(group, host),
            Feature::Learners => self.add_learner(group),
            Feature::PreferredLeaders => self.change_preferred(host),
            Feature::OnDemand => self.act_on_demand(group, host),
            // These features configure the whole simulation run, so the operator has no action to
            // take for them.
            Feature::FounderList
            | Feature::Recover
            | Feature::Outage
            | Feature::ShortLog
            | Feature::SmallVolume
            | Feature::LargeVolume
            | Feature::ManyGroups
            | Feature::Harm
            | Feature::Drain
            | Feature::Promises
            | Feature::LargeStates
            | Feature::Founding
            | Feature::Releases
            | Feature::SlowLinks
            | Feature::BigSnapshots
            | Feature::ClusterNames
            | Feature::Idle
            | Feature::Balance
            | Feature::DiskTails
            | Feature::RaiseFormat
            | Feature::Service => {}
        }
    }

    /// Suspends new faults and operator actions for the duration `time`.
    pub(crate) fn leave_alone(&mut self, time: u64) {
        self.quiet_until = self.quiet_until.max(self.world.now + time);
        self.operator.end = self.operator.end.max(self.quiet_until);
    }

    /// Returns true only on the first call for `feature` in this simulation run.
    fn once(&mut self, feature: Feature) -> bool {
        let is_first = !self.operator.used.contains(&feature);
        if is_first {
            self.operator.used.push(feature);
        }
        is_first
    }

    fn cut_one_way(&mut self, host: usize) {
        let (only, is_inbound) = (self.random.index(2 * HOSTS), self.random.percent(50));
        for other in (0..HOSTS).filter(|&other| other != host && (only == other || only >= HOSTS)) {
            let (from, to) = if is_inbound { (other, host) } else { (host, other) };
            trace!(self, "fault: no bytes pass from host {} to host {}", from + 1, to + 1);
            self.world.network.cuts.insert((from, to));
        }
    }

    fn toggle_firewall(&mut self, host: usize) {
        // Sometimes also pause the firewalled host, so that it falls far enough behind to need a
        // snapshot.
        if self.random.percent(30) && self.world.is_up(host) && self.once(Feature::Firewall) {
            self.repair();
            self.pause(host, 30 * self.plan.timeout);
            self.leave_alone(self.plan.progress_bound() + 40 * self.plan.timeout);
            self.world.network.firewalled = Some(host);
        } else {
            self.world.network.firewalled = self.random.percent(80).then_some(host);
        }
        let id = self.world.network.firewalled.map(|host| host + 1);
        trace!(self, "fault: the host that cannot be dialed is {id:?}");
    }

    fn pause_for_minutes(&mut self, host: usize) {
        if self.world.is_up(host) && self.once(Feature::LongPause) {
            let time = self.random.between(60 * SECONDS, 180 * SECONDS);
            self.pause(host, time);
            self.operator.end =
                self.operator.end.max(self.world.now + time + 30 * self.plan.timeout);
        }
    }

    /// Delays the bytes that a host sends, and restarts the host during the delay. The bytes sent
    /// before the restart then reach the peers late, when the restarted host has already made new
    /// calls.
    fn delay_bytes_past_restart(&mut self, group: usize, host: usize) {
        if !self.world.is_up(host) {
            return;
        }
        let time = self.random.between(100 * MILLIS, MAX_LATENESS / 2);
        trace!(
            self,
            "fault: the bytes that host {} sends are delayed by {} ms",
            host + 1,
            time / MILLIS
        );
        self.world.network.hold(host, self.world.now + time);
        self.after(time / 3, move |this| this.restart(host));
        // Also start a leadership transfer. A leader refuses forwarded commands during a transfer,
        // so this tests refusals together with the delay and restart.
        if self.plan.has(Feature::Transfer) {
            let other = self.random.index(HOSTS);
            self.transfer(group, other);
        }
    }

    fn expire_sessions(&mut self, group: usize) {
        let Some(host) = self.rosters[group].leader else { return };
        if self.is_healthy(host) && self.once(Feature::ExpireSessions) {
            trace!(self, "clients open {TOO_MANY_SESSIONS} sessions in group {}", group + 1);
            self.clients.may_sessions_expire = true;
            for _ in 0..TOO_MANY_SESSIONS {
                let ask = Ask::Propose(CommandKind::OpenSession, Vec::new());
                self.ask(host, group, Call::Other, ask);
            }
        }
    }
}
