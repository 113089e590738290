//! Actions of the simulated operator: changing the application's version on the hosts, and handling
//! a command that fails on every member.

use raftcore_host::engine::{Ask, CommandKind};

use crate::clients::Call;
use crate::machine::FAILING_COMMAND;
use crate::plan::Feature;
use crate::simulator::{GROUPS, HOSTS, Simulator, trace};
use crate::stubs::is_about_lost_state;

/// The state machine version that the newest release of the simulated application supports.
pub(crate) const NEWEST_PROGRAM: u32 = 3;

impl Simulator {
    /// Whether a stop message says that the application is too old, rather than its database.
    pub(crate) fn is_about_program(reason: &str) -> bool {
        reason.contains("too old") && !is_about_lost_state(reason)
    }

    /// Restarts hosts with another version of the application, possibly one that is too old for the
    /// group, or requests an upgrade of the group's version.
    pub(super) fn upgrade(&mut self, group: usize, host: usize) {
        let version = self.random.between(1, u64::from(NEWEST_PROGRAM) + 1) as u32;
        match self.random.next() % 6 {
            0 => self.start_program(host, version),
            1 | 2 => {
                let newer = (self.hosts[host].program + 1).min(NEWEST_PROGRAM);
                (0..HOSTS).for_each(|host| self.start_program(host, newer));
                self.later(8, move |this| this.ask_for_upgrade(group, host));
            }
            _ => self.ask_for_upgrade(group, host),
        }
    }

    /// Tries to add a host that supports only state machine version 1 to a group at version 2. If
    /// the group is still at version 1, requests the group's upgrade instead.
    pub(super) fn add_old_program(&mut self, group: usize, host: usize) {
        if self.rosters[group].machine_version < 2 {
            self.ask_for_upgrade(group, host);
        } else if let Some(new) = self.outsider(group) {
            self.start_program(new, 1);
            self.add_member(group, new);
        }
    }

    fn start_program(&mut self, host: usize, version: u32) {
        trace!(self, "operator: gives {} program {version}", self.hosts[host]);
        self.hosts[host].program = version;
        self.restart(host);
    }

    pub(super) fn ask_for_upgrade(&mut self, group: usize, host: usize) {
        trace!(self, "operator: asks {} to upgrade group {}", self.hosts[host], group + 1);
        self.inquire(host, group, Call::Other, Ask::Upgrade);
    }

    pub(super) fn verify(&mut self, group: usize, host: usize) {
        self.inquire(host, group, Call::Verify, Ask::Verify);
    }

    fn inquire(&mut self, host: usize, group: usize, call: Call, what: Ask) {
        if self.world.is_up(host) {
            self.ask(host, group, call, what);
        }
    }

    /// Proposes a command that fails on every member. The operator later tells the members to skip
    /// that command, and identifies it by its number. A quorum recovery can reuse command numbers,
    /// so the number could then mean a different command. This function therefore does nothing in
    /// runs with quorum recoveries.
    pub(super) fn propose_failing_command(&mut self, group: usize, host: usize) {
        if self.world.is_up(host)
            && !self.plan.has(Feature::Recover)
            && self.once(Feature::FailingCommand)
        {
            trace!(
                self,
                "a client of {} proposes a command that fails on every member", self.hosts[host]
            );
            let ask = Ask::Propose(CommandKind::Plain, FAILING_COMMAND.to_le_bytes().to_vec());
            self.ask(host, group, Call::Other, ask);
        }
    }

    /// Repairs a host whose state machine has stopped. If the host's application is too old,
    /// restarts the host with the newest version. Otherwise calls `skip_command` for each failed
    /// command. Returns whether a repair was started; if so, the host must keep running.
    pub(super) fn cure_program(&mut self, host: usize) -> bool {
        let mut is_skipping = false;
        for group in 0..GROUPS {
            if self.stop_reason(host, group).is_some_and(Self::is_about_program) {
                self.start_program(host, NEWEST_PROGRAM);
                return true;
            }
            let status = self.hosts[host].status(group);
            let failed = status
                .and_then(|it| it.failed_command.filter(|n| !it.skipped_commands.contains(n)));
            // If a host runs on an old copy of its data folder, it stops all its groups once the
            // other hosts refuse it. The host then accepts no calls, not even `skip_command`.
            let takes_calls = self.world.is_up(host) && self.engine_stop(host).is_none();
            if let Some(command) = failed.filter(|_| takes_calls) {
                trace!(self, "operator: skips command {command} on {}", self.hosts[host]);
                self.inquire(host, group, Call::Skip, Ask::SkipCommand(command));
                is_skipping = true;
            }
        }
        is_skipping
    }
}
