//! What the simulated operator does to hosts with `snapshots_on_demand`. The checks are in the
//! module `stubs`.

use raftcore_log::PowerLoss;

use crate::history::lock;
use crate::host::SEGMENT_BYTES;
use crate::machine::{PersistFault, copy_databases, new_databases};
use crate::simulator::{HOSTS, Simulator, trace};

/// A step of storing a stub, at which the power of a host is going to fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Moment {
    /// The job that writes the stub's file is submitted.
    Writing,
    /// The log refers to the stub and is compacted, but is not synced yet.
    Stored,
}

impl Simulator {
    /// Gives the option to some hosts or to all, and a database to most.
    pub(super) fn set_up_on_demand(&mut self) {
        let percent = self.random.pick(&[50, 100]);
        for state in &mut self.hosts {
            state.is_on_demand = self.random.percent(percent);
            if self.random.percent(85) {
                state.databases.get_or_insert_with(new_databases);
            }
        }
    }

    pub(super) fn act_on_demand(&mut self, group: usize, host: usize) {
        match self.random.next() % 12 {
            0 => self.toggle_on_demand(host),
            1..=3 => self.plan_power_cut(host),
            4 => self.leave_room_for_stubs(group, host),
            5 | 6 => self.copy_databases(host),
            7 => self.lose_databases(host),
            8 | 9 => self.add_during_election(group),
            _ => self.begin_backup(group, host),
        }
    }

    fn toggle_on_demand(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        state.is_on_demand ^= true;
        trace!(self, "operator: sets snapshots_on_demand of {state} to {}", state.is_on_demand);
        self.restart(host);
    }

    fn plan_power_cut(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        if self.random.percent(50) {
            let fault = self.random.pick(&[PersistFault::BeforeWrite, PersistFault::AfterWrite]);
            trace!(self, "fault: the power of {state} will fail in `persist`: {fault:?}");
            *lock(&state.persist_fault) = Some(fault);
        } else {
            let moment = self.random.pick(&[Moment::Writing, Moment::Stored]);
            trace!(self, "fault: the power of {state} will fail at a stub: {moment:?}");
            state.power_cut = Some(moment);
        }
    }

    /// Makes the power fail within the next disk operations, if that is planned for `moment`.
    pub(crate) fn cut_power_at(&mut self, host: usize, moment: Moment) {
        let (state, disk) = (&mut self.hosts[host], &self.world.hosts[host].disk);
        let is_free = self.has_faults && self.world.now >= self.quiet_until && !state.may_stop;
        if state.power_cut.take_if(|it| *it == moment).is_some() && is_free {
            let soon = disk.operations() + self.random.between(1, 8);
            disk.fail_power_at(soon);
            (state.power_fails_at, state.may_stop) = (Some(soon), true);
        }
    }

    /// Leaves about `reserve_bytes` free, which a stub may use and a whole snapshot may not. Then
    /// asks for a whole one.
    fn leave_room_for_stubs(&mut self, group: usize, host: usize) {
        let left = self.random.between(SEGMENT_BYTES / 2, 2 * SEGMENT_BYTES);
        self.fill_disk(host, left);
        match self.outsider(group).filter(|_| self.leader(group) == Some(host)) {
            Some(new) => self.add_member(group, new),
            None => self.begin_backup(group, host),
        }
    }

    fn copy_databases(&mut self, host: usize) {
        let state = &mut self.hosts[host];
        trace!(self, "operator: copies the databases of {state}");
        state.folder.old_databases = state.databases.as_ref().map(copy_databases);
        let timeouts = self.random.pick(&[2, 20]);
        self.later(timeouts, move |this| this.lose_databases(host));
    }

    /// Puts an old copy of a host's databases back, or else empties them. The host counts as lost
    /// only if it then lacks the state of a stub. `cure_host` replaces its disk.
    fn lose_databases(&mut self, host: usize) {
        let is_replacing = self.hosts[..HOSTS].iter().any(|it| it.folder.has_lost_databases);
        if self.hosts[host].databases.is_none() || is_replacing || !self.may_lose_folder(host) {
            return;
        }
        // Without unsynced writes, no later power failure brings an earlier stub back.
        self.crash(host, Some(PowerLoss::WholeSectors));
        let state = &mut self.hosts[host];
        let old = state.folder.old_databases.take();
        let verb = if old.is_some() { "rolls back" } else { "empties" };
        trace!(self, "operator: {verb} the databases of {state}");
        state.databases = old.or_else(|| Some(new_databases()));
        if self.has_lost_state(host) {
            self.mark_lost(host);
            self.hosts[host].folder.has_lost_databases = true;
        }
    }

    /// Adds a host, and changes the leader while it may write or send the snapshot for that host.
    fn add_during_election(&mut self, group: usize) {
        let Some(new) = self.outsider(group) else { return self.readd_any(group) };
        self.add_member(group, new);
        self.later(2, move |this| match this.leader(group) {
            Some(leader) if this.random.percent(40) => this.restart(leader),
            _ => {
                let successor = this.random.index(HOSTS);
                this.transfer(group, successor);
            }
        });
    }

    fn readd_any(&mut self, group: usize) {
        let host = self.random.index(HOSTS);
        self.readd(group, host);
    }
}
