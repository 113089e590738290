//! Bounds the log of the whole host. These pure functions choose the groups that compact their log
//! up to their snapshot, and the groups that take a snapshot ahead of schedule.

use std::cmp::Reverse;

use raftcore_log::Usage;

use crate::engine::ids::GroupId;
use crate::options::Options;

/// A snapshot occupies at least one disk block.
const MIN_SNAPSHOT_BYTES: u64 = 4096;

/// The maximum number of old files that the log keeps for reuse.
const MAX_SPARE_FILES: u64 = 8;

/// How much disk space is free beyond the space needed for the next snapshot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Pressure {
    None,
    /// There is not enough space for the log to double.
    Tight,
    /// The log is about to use its emergency reserve of disk space. No entries are retained for
    /// other members.
    Full,
    /// The log has only its emergency reserve of disk space left, or a snapshot has failed for lack
    /// of space.
    Exhausted,
}

/// A group that could take a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate {
    pub(crate) group: GroupId,
    /// The bytes applied since the group's last snapshot, and the size of that snapshot.
    pub(crate) log_bytes: u64,
    pub(crate) snapshot_bytes: u64,
}

/// How short space is after `freed` bytes are released, on a disk that is not exhausted.
pub(crate) fn pressure(usage: &Usage, freed: u64, options: &Options) -> Pressure {
    let Some(free) = usage.free_bytes else { return Pressure::None };
    let spare = (free + freed).saturating_sub(usage.snapshot_room());
    let uncovered: u64 = usage.groups.iter().map(|group| group.uncovered).sum();
    let file = options.log.segment_bytes;
    match spare {
        _ if spare < 2 * file => Pressure::Full,
        _ if spare < 3 * file + uncovered => Pressure::Tight,
        _ => Pressure::None,
    }
}

/// How many old files the log may keep for reuse: about those that one snapshot frees, if the disk
/// is known to have room.
pub(crate) fn spare_files(usage: &Usage, options: &Options) -> usize {
    if usage.free_bytes.is_none() || pressure(usage, 0, options) > Pressure::None {
        return 0;
    }
    // With padding, the log between two snapshots can occupy much more space than its entries.
    let files = options.snapshot_bytes.saturating_mul(2) / options.log.segment_bytes.max(1);
    files.saturating_add(1).min(MAX_SPARE_FILES) as usize
}

/// The groups that should compact their log up to their snapshot. Retained entries save a slightly
/// lagging member a snapshot transfer. So if the disk has room, one group keeps all such entries,
/// and the other groups together keep up to half of `snapshot_bytes`.
pub(crate) fn to_compact(usage: &Usage, pressure: Pressure, options: &Options) -> Vec<GroupId> {
    let mut groups: Vec<_> = usage.groups.iter().filter(|group| group.covered > 0).collect();
    if pressure == Pressure::None {
        groups.sort_by_key(|group| group.covered);
        groups.pop();
        if groups.iter().map(|group| group.covered).sum::<u64>() <= options.snapshot_bytes / 2 {
            groups.clear();
        }
    }
    groups.iter().map(|group| GroupId(group.id)).collect()
}

/// The groups that should take a snapshot now.
pub(crate) fn to_save(groups: &[Candidate], pressure: Pressure, options: &Options) -> Vec<GroupId> {
    // With room on the disk, a snapshot must free more than it writes.
    let gain = |group: &Candidate| match pressure {
        Pressure::None => {
            group.log_bytes.saturating_sub(group.snapshot_bytes.max(MIN_SNAPSHOT_BYTES))
        }
        _ => group.log_bytes,
    };
    let mut groups: Vec<_> = groups.iter().map(|group| (gain(group), group.group)).collect();
    let mut left: u64 = groups.iter().map(|(gain, _)| gain).sum();
    let (limit, goal) = match pressure {
        Pressure::None => (options.snapshot_bytes, options.snapshot_bytes / 2),
        // The log frees space only in whole segment files, so a small gain is not worth a snapshot.
        Pressure::Tight | Pressure::Full => (options.log.segment_bytes / 2, left / 2),
        Pressure::Exhausted => (0, 0),
    };
    if left < limit {
        return Vec::new();
    }
    groups.sort_by_key(|(gain, _)| Reverse(*gain));
    let largest = groups.into_iter().take_while(|(gain, _)| {
        let is_needed = left > goal;
        left -= gain;
        is_needed
    });
    largest.map(|(_, group)| group).collect()
}
