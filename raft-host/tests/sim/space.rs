//! Checks a host's memory and disk usage against the disk sizing rules in the user guide.

use raftcore_log::{Disk, inspect_disk};

use crate::exemptions::{allowed, margins};
use crate::failure::check;
use crate::host::SEGMENT_BYTES;
use crate::plan::{Feature, Plan};
use crate::simulator::{GROUPS, HOSTS, Simulator, seconds};

/// The disk space for seven log files: six in use, and one that the log keeps in reserve.
const LOG_BYTES: u64 = 7 * SEGMENT_BYTES;

/// By group: the size of the largest snapshot so far. Snapshots grow because they include the
/// tables of sessions and request ids.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sizes([u64; GROUPS]);

impl Sizes {
    /// Records the size of a snapshot. `what` is the text of the snapshot's event, such as "made,
    /// 100 bytes".
    pub(crate) fn on_snapshot(&mut self, group: usize, what: &str) {
        let number = what.strip_suffix(" bytes").and_then(|text| text.rsplit(' ').next());
        let bytes = number.and_then(|number| number.parse().ok()).unwrap_or(0);
        self.0[group] = self.0[group].max(bytes);
    }

    /// The total size in bytes of all groups' states, plus an allowance for growth since each
    /// group's last snapshot.
    fn states(&self, plan: &Plan) -> u64 {
        let growth = margins::unseen_growth(plan);
        self.0.iter().map(|bytes| growth + *bytes.max(&(plan.snapshot_filling() as u64))).sum()
    }

    /// The capacity of each host's disk, or `None` if it is unlimited. A small disk grows with the
    /// size of the groups' states.
    pub(crate) fn volume(&self, plan: &Plan) -> Option<u64> {
        let small = plan.has(Feature::SmallVolume).then(|| 3 * self.states(plan) + LOG_BYTES);
        small.or_else(|| plan.has(Feature::LargeVolume).then_some(1 << 30))
    }

    /// The maximum number of bytes that a host may use on a large disk. The limit assumes frequent
    /// snapshots: less than one log file of entries between two of them.
    fn most(&self, plan: &Plan) -> u64 {
        6 * self.states(plan) + LOG_BYTES + 6 * SEGMENT_BYTES + allowed::BACKLOG_BYTES
    }
}

impl Simulator {
    /// The number of old log files that a host keeps for reuse, beyond its reserve of one file.
    pub(crate) fn spare_files(&self, host: usize) -> u64 {
        let disk = self.world.hosts[host].disk.copy();
        let names = disk.list().expect("a copy should have power");
        let is_log = |name: &&String| name.starts_with('0') && name.ends_with(".log");
        let files = names.iter().filter(is_log).count() as u64;
        inspect_disk(&disk, false).map_or(0, |report| files.saturating_sub(report.segments + 1))
    }

    /// Checks the guide's limit on spare files: twice `snapshot_bytes` plus one file, and at most
    /// eight. Counting them reads the whole log, so only one host is checked at each sample.
    pub(crate) fn check_spare_files(&self) {
        let host = (self.world.now / self.sample_interval()) as usize % HOSTS;
        if self.plan.has(Feature::LargeVolume) && self.world.is_up(host) {
            let most = (2 * self.options(host).snapshot_bytes / SEGMENT_BYTES + 1).min(8);
            let (state, files) = (&self.hosts[host], self.spare_files(host));
            check!(files <= most, "spare-files", "{state} keeps {files} spare log files");
        }
    }

    /// Checks that a host's log stays within its size limits, however slowly the host applies
    /// entries. Also checks that a small disk does not stay full.
    pub(crate) fn check_space(&mut self, host: usize) {
        if allowed::takes_no_snapshots(self, host) {
            self.hosts[host].had_space_at = self.world.now;
        }
        if !self.world.is_up(host) {
            return;
        }
        let (state, disk) = (&self.hosts[host], &self.world.hosts[host].disk);
        if !state.is_disk_limited {
            disk.set_capacity(self.sizes.volume(&self.plan));
        }
        let (memory, used) = (state.bytes_in_memory, disk.used());
        check!(
            memory <= margins::MAX_MEMORY_BYTES,
            "memory",
            "the log of {state} uses too much memory: {memory} bytes"
        );
        let windows = allowed::bytes_in_flight(state, &self.plan);
        let (peak, since) = state.waited;
        let is_recent =
            peak > windows && self.world.now <= since + margins::time_to_snapshot(&self.plan);
        self.hosts[host].waited = if is_recent { (peak, since) } else { (windows, self.world.now) };
        let state = &self.hosts[host];
        let most = self.sizes.most(&self.plan) + state.waited.0;
        check!(used <= most, "disk", "{state} uses {used} bytes");
        check!(
            self.world.now <= state.had_space_at + self.plan.progress_bound(),
            "volume",
            "{state} has kept its disk full with its own files since {}: {used} bytes",
            seconds(state.had_space_at)
        );
    }
}
