//! The policy for the disk: one pure function of the measured free space and the groups' sizes. It
//! says when the disk is full, what is compacted, and which groups take a snapshot ahead of their
//! own schedule.
//!
//! Only a snapshot lets the log shrink, so the host keeps room for the largest group's next one.
//! The less is free beyond that room, the less the host keeps.

use raftcore_log::{GroupUsage, Usage};

use crate::engine::ids::GroupId;
use crate::types::options::Options;

/// A snapshot occupies at least one disk block.
const MIN_SNAPSHOT_BYTES: u64 = 4096;
/// The maximum number of old files that the log keeps for reuse.
const MAX_SPARE_FILES: u64 = 8;
/// The most bytes of commands that a host has in flight in one group.
const MAX_WINDOW_BYTES: u64 = 16 << 20;

pub(crate) struct Plan {
    pub(crate) limits: Limits,
    /// How many old files the log may keep for reuse.
    pub(crate) spare_files: usize,
    /// How much of the newest log stays, although snapshots cover it.
    pub(crate) kept_bytes: u64,
    /// A group keeps all its covered entries while they are no more than this. So a busy group does
    /// not cost an absent member the snapshots of quiet ones.
    pub(crate) small_bytes: u64,
    pub(crate) kept_for: KeptFor,
    pub(crate) to_save: Vec<GroupId>,
}

/// The members for which a leader keeps older entries than `kept_bytes` allows.
#[derive(Clone, Copy)]
pub(crate) enum KeptFor {
    /// Those that catch up from a snapshot.
    Receivers,
    /// All that are connected, because no other entries are kept.
    Connected,
    Nobody,
}

/// The part of a [`Plan`] that holds until the next measurement. Sizes are in bytes.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Limits {
    /// Whether not even the smallest snapshot fits after all compactions.
    pub(crate) is_full: bool,
    pub(super) free: u64,
    pub(super) free_without_log: u64,
    /// What is free beyond the room for the next snapshot.
    pub(super) spare: u64,
    /// With less free space than this, space is tight: the log could not double.
    pub(super) ample: u64,
    /// The limit for the unapplied entries of all groups. They cost several times their size: they
    /// enlarge the room for the next snapshot, and are copied when old log files are freed.
    pub(crate) backlog_bytes: u64,
    pub(crate) window_bytes: u64,
}

/// `applied_log` returns how much log a snapshot of a group would free, or zero if it can begin
/// none. `has_failed` is whether a log file or a snapshot has just failed to fit.
pub(crate) fn plan(
    usage: &Usage,
    applied_log: impl Fn(GroupId) -> u64,
    has_failed: bool,
    options: &Options,
) -> Plan {
    let file = options.log.segment_bytes;
    let sum = |size: fn(&GroupUsage) -> u64| usage.groups.iter().map(size).sum::<u64>();
    let free = usage.free_bytes.unwrap_or(u64::MAX);
    let free_without_log = usage.free_without_log();
    let room = usage.snapshot_room();
    let ample = room + 3 * file + sum(|group| group.uncovered);
    let after_compaction = free.saturating_add(sum(|group| group.covered));
    let is_full = after_compaction < MIN_SNAPSHOT_BYTES;
    let is_exhausted = has_failed || is_full;
    let is_tight = is_exhausted || free < ample;

    // Entries that a snapshot covers let a member catch up without a transfer. All groups together
    // keep two intervals between snapshots. A whole snapshot between stubs sets no interval.
    let periodic = sum(|group| if group.stores_stubs { 0 } else { group.snapshot });
    let (kept_bytes, kept_for) = if !is_tight {
        (options.snapshot_bytes.max(periodic).saturating_mul(2), KeptFor::Receivers)
    } else if !is_exhausted && free >= room + 2 * file {
        (0, KeptFor::Connected)
    } else {
        (0, KeptFor::Nobody)
    };
    let covering = usage.groups.iter().filter(|group| group.covered > 0).count() as u64;

    // While compactions leave ample space, a snapshot gains only what it frees beyond its own size.
    let is_ample = !is_exhausted && after_compaction >= ample;
    let gain = |group: &GroupUsage| {
        let cost = if is_ample { group.snapshot.max(MIN_SNAPSHOT_BYTES) } else { 0 };
        applied_log(GroupId(group.id)).saturating_sub(cost)
    };
    let mut to_save: Vec<_> = usage.groups.iter().filter(|group| gain(group) > 0).collect();
    let total: u64 = to_save.iter().copied().map(gain).sum();
    if !is_exhausted {
        // Only deleting a whole file frees space, so even a tight disk waits for half a file. The
        // groups that gain half the average then free at least half of the total.
        let least = if is_ample { options.snapshot_bytes } else { file / 2 };
        let count = to_save.len() as u64;
        to_save.retain(|group| total >= least && gain(group) >= total / count / 2);
    }

    // One snapshot frees about `snapshot_bytes` of entries, and padding can double their files.
    let freed_files = (options.snapshot_bytes / file.div_ceil(2)).min(MAX_SPARE_FILES - 1) + 1;
    Plan {
        limits: Limits {
            is_full,
            free,
            free_without_log,
            spare: free.saturating_sub(room),
            ample,
            backlog_bytes: free_without_log / 8,
            window_bytes: (free_without_log / 32).clamp(1, MAX_WINDOW_BYTES),
        },
        spare_files: if is_tight || usage.free_bytes.is_none() { 0 } else { freed_files as usize },
        kept_bytes,
        small_bytes: if is_tight { 0 } else { options.snapshot_bytes / 2 / covering.max(1) },
        kept_for,
        to_save: to_save.iter().map(|group| GroupId(group.id)).collect(),
    }
}
