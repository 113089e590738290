//! Simulated faults of processes, disks and the network. The simulated operator's actions are in
//! the module `operator`.

use std::io;
use std::sync::Arc;

use raftcore_host::testing::parts::{MILLIS, SECONDS};
use raftcore_log::{Disk, ErrorKind, Folder, PowerLoss};

use crate::disks::{MAX_HEALTHY_LATENCY, SHORTEST_TAIL};
use crate::failure::check;
use crate::history::lock;
use crate::host::LINK_LATENCY;
use crate::plan::Feature;
use crate::simulator::{Event, HOSTS, Simulator, seconds, trace};

impl Simulator {
    /// Injects a random fault, or repairs one.
    pub(crate) fn fault(&mut self) {
        if !self.has_faults {
            return;
        }
        if self.world.now >= self.quiet_until {
            let host = self.random.index(HOSTS);
            self.fault_at(host);
        }
        let after = self.random.between(10 * MILLIS, self.plan.fault_gap);
        self.world.add(after, Event::Fault);
    }

    fn fault_at(&mut self, host: usize) {
        let is_up = self.world.is_up(host);
        let (state, machine) = (&mut self.hosts[host], &mut self.world.hosts[host]);
        let soon = machine.disk.operations() + self.random.between(1, 30);
        match self.random.next() % 20 {
            // The process is killed, and its writes survive.
            0..=2 if is_up => self.crash(host, None),
            // The power fails during a disk operation.
            3..=5 if is_up => {
                machine.disk.fail_power_at(soon);
                (state.power_fails_at, state.may_stop) = (Some(soon), true);
            }
            6 if is_up => {
                trace!(self, "fault: a disk sync of {state} may fail");
                machine.disk.fail_sync_at(soon, io::ErrorKind::Other);
                // The injected fsync failure may never happen, so the simulated operator cannot
                // rely on it to stop the host. Schedule a power failure as well, which stops the
                // host in any case.
                (state.power_fails_at, state.may_stop) = (Some(soon + 20), true);
            }
            7 | 8 => self.fill_disk(host, 4096 * (soon % 8)),
            9 => self.free_disks(),
            10 | 11 => {
                let other = self.random.index(HOSTS);
                trace!(self, "fault: {state} is partitioned from host {}", other + 1);
                self.world.network.cut(host, other);
            }
            12 | 13 => self.end_cuts(),
            14 => {
                let latency =
                    self.random.pick(&[LINK_LATENCY, LINK_LATENCY, 5 * MILLIS, 200 * MILLIS]);
                trace!(self, "fault: the network latency of {state} is up to {}", seconds(latency));
                state.link_latency = latency;
            }
            15 => {
                let time = self.random.between(100 * MILLIS, 3 * SECONDS);
                self.pause(host, time);
            }
            16 => {
                let usual = state.healthy_disk_latency;
                machine.disk_latency =
                    self.random.pick(&[usual, usual, usual, 20 * MILLIS, 300 * MILLIS]);
                trace!(
                    self,
                    "fault: each disk operation of {state} takes {}",
                    seconds(machine.disk_latency)
                );
            }
            17 => {
                trace!(self, "fault: the connections of {state} are reset");
                self.world.network.of(host).into_iter().for_each(|end| self.reset(end));
            }
            18 if self.may_damage_disk(host) => {
                self.crash(host, Some(PowerLoss::WholeSectors));
                if self.random.percent(50) {
                    self.replace_disk(host);
                } else {
                    self.flip_bit(host);
                    self.replace_disk_if_damaged(host);
                }
            }
            _ => self.repair_disks(),
        }
    }

    /// Simulates another program filling a host's disk, leaving `left` bytes free.
    pub(crate) fn fill_disk(&mut self, host: usize, left: u64) {
        let (state, disk) = (&mut self.hosts[host], &self.world.hosts[host].disk);
        trace!(self, "fault: the disk of {state} fills up");
        disk.set_capacity(Some(
            (disk.used() + left).min(self.sizes.volume(&self.plan).unwrap_or(u64::MAX)),
        ));
        state.is_disk_limited = true;
    }

    /// Pauses a host's process or its disk for the duration `time`.
    pub(crate) fn pause(&mut self, host: usize, time: u64) {
        let state = &mut self.hosts[host];
        trace!(self, "fault: {state} pauses for {}", seconds(time));
        let busy_until = &mut self.world.hosts[host].busy_until;
        *busy_until = (self.world.now + time).max(*busy_until);
        state.disturbed_at = state.disturbed_at.max(self.world.now + time);
    }

    /// Sometimes brings a planned power failure forward to the sync job that has just begun.
    pub(crate) fn hasten_power_failure(&mut self, host: usize) {
        let disk = &self.world.hosts[host].disk;
        let next = disk.operations() + 1;
        let planned = &mut self.hosts[host].power_fails_at;
        if planned.is_some_and(|at| at > next) && self.random.percent(5) {
            disk.fail_power_at(next);
            *planned = Some(next);
        }
    }

    pub(crate) fn has_disk_tails(&self) -> bool {
        self.has_faults && self.world.now >= self.quiet_until && self.plan.has(Feature::DiskTails)
    }

    /// Sometimes lets the power fail at the end of a sync that has stalled, before it has written.
    pub(crate) fn fail_power_in_tail(&mut self, host: usize, due: u64) {
        let is_tail = self.has_disk_tails() && due >= self.world.now + SHORTEST_TAIL;
        if is_tail && host < HOSTS && !self.hosts[host].may_stop && self.random.percent(10) {
            let (state, disk) = (&mut self.hosts[host], &self.world.hosts[host].disk);
            let next = disk.operations() + 1;
            disk.fail_power_at(next);
            (state.power_fails_at, state.may_stop) = (Some(next), true);
        }
    }

    pub(crate) fn fail_power(&mut self, host: usize) {
        if self.may_damage_disk(host) && self.random.percent(50) {
            self.crash(host, Some(PowerLoss::TornSectors));
            self.replace_disk_if_damaged(host);
        } else {
            self.crash(host, Some(PowerLoss::WholeSectors));
        }
    }

    fn may_damage_disk(&self, host: usize) -> bool {
        let is_allowed = self.has_faults && self.world.now >= self.quiet_until;
        is_allowed && self.plan.has(Feature::Wipe) && self.may_lose_folder(host)
    }

    fn replace_disk(&mut self, host: usize) {
        self.give_empty_folder(host);
        self.hosts[host].empty_databases();
    }

    /// Changes one bit in the log of a stopped host.
    pub(crate) fn flip_bit(&mut self, host: usize) {
        let disk = &self.world.hosts[host].disk;
        let mut names = disk.list().expect("the disk should have power");
        names.retain(|name| name.starts_with('0') && name.ends_with(".log"));
        let Some(place) = (self.random.next() as usize).checked_rem(names.len()) else { return };
        let bytes = disk.open(&names[place]).and_then(|file| file.bytes()).expect("it is listed");
        let Some(offset) = self.random.next().checked_rem(bytes) else { return };
        trace!(self, "fault: a bit flips in the log of host {}", host + 1);
        disk.flip_bit(&names[place], offset, self.random.next() as u32);
    }

    /// Replaces the host's disk if opening its log reports corruption. A log that opens without an
    /// error must have lost no data.
    fn replace_disk_if_damaged(&mut self, host: usize) {
        let copy = Arc::new(self.world.hosts[host].disk.copy());
        if let Err(error) = Folder::open_on(copy, &self.options(host).log) {
            check!(error.kind == ErrorKind::Damaged, "stopped", "{error}");
            self.replace_disk(host);
        }
    }

    fn end_cuts(&mut self) {
        if !self.world.network.cuts.is_empty() {
            trace!(self, "repair: all network partitions end");
        }
        self.world.network.cuts.clear();
    }

    fn free_disks(&mut self) {
        for (state, machine) in self.hosts.iter_mut().zip(&self.world.hosts) {
            if std::mem::take(&mut state.is_disk_limited) {
                trace!(self, "repair: the disk of {state} has space");
                machine.disk.set_capacity(self.sizes.volume(&self.plan));
            }
        }
    }

    fn repair_disks(&mut self) {
        self.free_disks();
        for (state, machine) in self.hosts.iter().zip(&mut self.world.hosts) {
            let before = std::mem::replace(&mut machine.disk_latency, state.healthy_disk_latency);
            if before > MAX_HEALTHY_LATENCY {
                trace!(self, "repair: the disk of {state} is fast");
            }
        }
    }

    /// Ends all ongoing and scheduled faults of the network, the disks and the applications on the
    /// hosts.
    pub(crate) fn repair(&mut self) {
        self.end_cuts();
        self.world.network.firewalled = None;
        self.hosts.iter_mut().for_each(|host| host.link_latency = LINK_LATENCY);
        self.repair_disks();
        for host in 0..HOSTS {
            self.hosts[host].apply_time = 0;
            self.hosts[host].power_cut = None;
            *lock(&self.hosts[host].persist_fault) = None;
            if self.hosts[host].hangs_until.max(self.hosts[host].applies_until) > self.world.now
                || self.hosts[host].is_closed.contains(&true)
            {
                self.restart(host);
            }
            if self.hosts[host].may_stop && self.world.is_up(host) {
                self.crash(host, Some(PowerLoss::WholeSectors));
            }
        }
    }
}
