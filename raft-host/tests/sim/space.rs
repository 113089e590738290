//! Checks a host's memory and disk usage against the guide's rules for the size of a disk.

use raftcore_host::Status;

use crate::failure::check;
use crate::host::{MEMORY_BYTES, SEGMENT_BYTES};
use crate::plan::{Feature, Plan};
use crate::simulator::{GROUPS, HOSTS, Simulator, seconds};

/// The disk space for the log's reserve and six log files.
const LOG_BYTES: u64 = 7 * SEGMENT_BYTES;
/// The number of commands in a host's initial window, and the size of an entry without its padding.
const WINDOW: u64 = 64;
const ENTRY_BYTES: u64 = 80;

/// By group: the largest snapshot so far. The tables of sessions and request ids make it grow.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Sizes([u64; GROUPS]);

impl Sizes {
    /// `what` is the text of an event about a snapshot, such as "made, 100 bytes".
    pub(crate) fn on_snapshot(&mut self, group: usize, what: &str) {
        let number = what.strip_suffix(" bytes").and_then(|text| text.rsplit(' ').next());
        let bytes = number.and_then(|number| number.parse().ok()).unwrap_or(0);
        self.0[group] = self.0[group].max(bytes);
    }

    /// The size of all states, plus their possible growth since their last snapshots.
    fn states(&self, plan: &Plan) -> u64 {
        let growth = if plan.has(Feature::ExpireSessions) { 512 << 10 } else { 8 << 10 };
        self.0.iter().map(|bytes| growth + *bytes.max(&(plan.snapshot_filling() as u64))).sum()
    }

    /// The size of each host's volume, if that has a limit. It grows with the states.
    pub(crate) fn volume(&self, plan: &Plan) -> Option<u64> {
        plan.has(Feature::SmallVolume).then(|| 3 * self.states(plan) + LOG_BYTES)
    }

    /// The maximum that a host may use of a large disk. A snapshot is due before the log has grown
    /// by a file. Four more files are for unapplied entries, and entries retained for a member.
    fn most(&self, plan: &Plan) -> u64 {
        6 * self.states(plan) + LOG_BYTES + (6 + 4) * SEGMENT_BYTES
    }
}

impl Simulator {
    /// Checks that a host's log stays within its bounds however slowly it applies, and that a small
    /// volume does not stay full.
    pub(crate) fn check_space(&mut self, host: usize) {
        // A group that does not run cannot make a snapshot, and keeps its log.
        let runs = |group: usize| {
            !self.hosts[host].is_closed[group] && self.stop_reason(host, group).is_none()
        };
        // Entries that no majority commits cannot be compacted either.
        let is_stuck = |group: usize| {
            let status = self.hosts[host].status(group);
            !self.progress[group].has_majority() && status.is_some_and(|it| it.last > it.commit)
        };
        if !self.is_healthy(host) || !(0..GROUPS).all(runs) || (0..GROUPS).any(is_stuck) {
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
        check!(memory <= 16 * MEMORY_BYTES, "memory", "{state} has {memory} bytes in memory");
        // Beyond the limit for unapplied entries, one flow control window of commands per host may
        // wait to be committed or applied. One entry can hold a whole window. The log may take
        // twice the space of what it needs.
        let waiting = |it: &Status| it.last.saturating_sub(it.applied).min(HOSTS as u64) * WINDOW;
        let entry_bytes = ENTRY_BYTES + self.plan.command_filling() as u64;
        let windows = 2 * entry_bytes * state.statuses.iter().map(waiting).sum::<u64>();
        // Applied entries stay in the log until the next snapshot is stored.
        let (peak, since) = state.waited;
        let is_recent = peak > windows && self.world.now <= since + 2 * self.plan.timeout;
        self.hosts[host].waited = if is_recent { (peak, since) } else { (windows, self.world.now) };
        let state = &self.hosts[host];
        let most = self.sizes.most(&self.plan) + state.waited.0;
        check!(used <= most, "disk", "{state} uses {used} bytes");
        check!(
            self.world.now <= state.had_space_at + self.plan.progress_bound(),
            "volume",
            "the own files of {state} fill its volume since {}: {used} bytes",
            seconds(state.had_space_at)
        );
    }
}
