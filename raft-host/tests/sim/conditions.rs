//! The latencies of the simulated world, and the minor random faults that can affect any network
//! data or background job.

use std::sync::atomic::Ordering;

use raftcore_host::engine::Job;
use raftcore_host::testing::parts::{Conditions, End, MILLIS, SECONDS};

use crate::disks::tail;
use crate::operator::Moment;
use crate::plan::Feature;
use crate::simulator::{Event, Simulator};

/// The maximum time for which bytes can still arrive after their sender has stopped.
pub(crate) const MAX_LATENESS: u64 = 5 * SECONDS;

impl Conditions for Simulator {
    fn latency(&mut self, from: usize, to: usize) -> u64 {
        let most = self.hosts[from].link_latency.max(self.hosts[to].link_latency);
        self.plan.base_latency + self.world.random.between(50, 51 + most)
    }

    fn job_due(&mut self, host: usize, job: &Job, at: u64) -> u64 {
        if self.hosts[host].power_cut.is_some() && format!("{job:?}").contains("SaveCopy") {
            self.cut_power_at(host, Moment::Writing);
        }
        if std::mem::take(&mut self.is_job_quick) {
            return at + 100;
        }
        let hangs_until = if job.is_for_state_machine() { self.hosts[host].hangs_until } else { 0 };
        let is_slow = self.has_faults && self.world.random.percent(3);
        let longest = if is_slow { 4 * self.plan.timeout } else { 200 * MILLIS };
        let time = self.world.random.between(100, longest);
        if time > self.plan.timeout {
            self.hosts[host].slow_job_ends = at + time;
            if !job.is_for_state_machine() {
                self.hosts[host].slow_disk_job = at..at + time;
            }
        }
        (at + time).max(hangs_until)
    }

    fn disk_time(&mut self, _host: usize, usual: u64) -> u64 {
        let stall = self.has_disk_tails().then(|| tail(&mut self.world.random, 3));
        stall.flatten().unwrap_or(0).max(usual)
    }

    fn reaction_time(&mut self) -> u64 {
        self.world.random.between(1, 40)
    }

    fn is_call_slow(&mut self, host: usize) -> bool {
        let may_be_slow = self.has_faults && self.plan.has(Feature::SlowMachines);
        let hangs = self.hosts[host].hangs_until > self.world.now;
        let is_slow = hangs || may_be_slow && self.world.random.percent(5);
        self.is_job_quick = !is_slow && self.may_die();
        is_slow || self.is_job_quick
    }

    fn work_time(&mut self, host: usize) -> u64 {
        let is_slow = self.applies_slowly(host);
        let state = &mut self.hosts[host];
        let time = state.apply_calls.swap(0, Ordering::Relaxed) * state.apply_time;
        if is_slow {
            state.applies_until = state.applies_until.max(self.world.now + time);
        }
        time
    }

    /// Occasionally simulates a peer that reads slowly.
    fn sendable(&mut self, len: usize) -> usize {
        if self.world.random.percent(2) { len.div_ceil(2) } else { len }
    }

    /// Occasionally corrupts bytes, because the TCP checksum misses some corruption.
    fn damage(&mut self, bytes: &mut [u8]) {
        let random = &mut self.world.random;
        if self.has_faults && !bytes.is_empty() && random.index(5000) == 0 {
            bytes[random.index(bytes.len())] ^= 1 << random.index(8);
            self.corrupted_at = self.world.now;
        }
    }

    fn may_connect(&self, from: usize, to: usize) -> bool {
        self.may_meet(from, to)
    }

    /// Dials to a running host are refused too, if a partition or a firewall is in the way.
    fn is_refused(&mut self) -> bool {
        self.world.random.percent(70)
    }
}

impl Simulator {
    /// Closes the connections of a stopped host. The peers are notified later.
    pub(crate) fn drop_connections(&mut self, host: usize) {
        for end in self.world.network.of(host) {
            if self.plan.has(Feature::LateBytes) {
                self.world.add(self.random.between(100, MAX_LATENESS), Event::Reset { end });
            } else if let Some(other) = self.world.network.disconnect(end) {
                self.world.report_closed(other, self.random.between(100, 2 * SECONDS));
            }
        }
    }

    /// Drops a connection and the bytes in transit on it, and notifies both ends.
    pub(crate) fn reset(&mut self, end: End) {
        if let Some(other) = self.world.network.disconnect(end) {
            self.world.report_closed(end, 1);
            self.world.report_closed(other, 1);
        }
    }
}
