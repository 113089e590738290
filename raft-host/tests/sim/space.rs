//! Checks a host's memory and disk usage against the disk sizing rules in the user guide.

use raftcore_host::Status;

use crate::failure::check;
use crate::host::{MEMORY_BYTES, SEGMENT_BYTES};
use crate::plan::{Feature, Plan};
use crate::simulator::{GROUPS, HOSTS, Simulator, seconds};

/// The disk space for seven log files: six in use, and one that the log keeps in reserve.
const LOG_BYTES: u64 = 7 * SEGMENT_BYTES;
/// `WINDOW` is the number of commands that flow control initially lets a host have in flight.
/// `ENTRY_BYTES` is the size of an entry without its padding.
const WINDOW: u64 = 64;
const ENTRY_BYTES: u64 = 80;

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
        let growth = if plan.has(Feature::ExpireSessions) { 512 << 10 } else { 8 << 10 };
        self.0.iter().map(|bytes| growth + *bytes.max(&(plan.snapshot_filling() as u64))).sum()
    }

    /// The capacity of each host's disk, or `None` if it is unlimited. The capacity grows with the
    /// size of the groups' states.
    pub(crate) fn volume(&self, plan: &Plan) -> Option<u64> {
        plan.has(Feature::SmallVolume).then(|| 3 * self.states(plan) + LOG_BYTES)
    }

    /// The maximum number of bytes that a host may use on a large disk. The limit assumes frequent
    /// snapshots: less than one log file of entries between two of them. The `4` adds four log
    /// files for unapplied entries and entries kept for a lagging member.
    fn most(&self, plan: &Plan) -> u64 {
        6 * self.states(plan) + LOG_BYTES + (6 + 4) * SEGMENT_BYTES
    }
}

impl Simulator {
    /// Checks that a host's log stays within its size limits, however slowly the host applies
    /// entries. Also checks that a small disk does not stay full.
    pub(crate) fn check_space(&mut self, host: usize) {
        // A closed or stopped group cannot make a snapshot, so its log cannot be compacted. While
        // the host has such a group, a full disk is not a test failure.
        let runs = |group: usize| {
            !self.hosts[host].is_closed[group] && self.stop_reason(host, group).is_none()
        };
        // A group without a majority cannot commit its remaining entries, and so cannot compact
        // them. While the host has such a group, a full disk is not a test failure.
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
        check!(
            memory <= 16 * MEMORY_BYTES,
            "memory",
            "the log of {state} uses too much memory: {memory} bytes"
        );
        // Allow extra disk space for commands that are not applied yet. Each host may have `WINDOW`
        // commands in flight, possibly all in one log entry. The status counts only entries, so
        // assume `WINDOW` commands per unapplied entry, for at most `HOSTS` entries. Double the
        // result, because the log may take twice the space of its live data.
        let waiting = |it: &Status| it.last.saturating_sub(it.applied).min(HOSTS as u64) * WINDOW;
        let entry_bytes = ENTRY_BYTES + self.plan.command_filling() as u64;
        let windows = 2 * entry_bytes * state.statuses.iter().map(waiting).sum::<u64>();
        // Applied entries stay on disk until the next snapshot is stored. But the extra space
        // allowed for unapplied commands, `windows`, shrinks as soon as they are applied. So keep
        // using its peak value for two election timeouts.
        let (peak, since) = state.waited;
        let is_recent = peak > windows && self.world.now <= since + 2 * self.plan.timeout;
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
