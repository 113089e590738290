//! Limits the size of the log that all groups of a host share. These pure functions choose which
//! groups compact their log up to their snapshot, and which groups take a snapshot ahead of
//! schedule.

use std::cmp::Reverse;

use raftcore_log::Usage;

use crate::engine::ids::GroupId;
use crate::types::options::Options;

/// A snapshot occupies at least one disk block.
const MIN_SNAPSHOT_BYTES: u64 = 4096;

/// The maximum number of old files that the log keeps for reuse.
const MAX_SPARE_FILES: u64 = 8;

/// How much disk space is free beyond the space needed for the next snapshot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Pressure {
    None,
    /// There is not enough free space for the log to grow to twice its current size.
    Tight,
    /// The disk is so full that the log is about to use its emergency reserve. In this state, the
    /// log keeps no entries for lagging members.
    Full,
    /// The log has only its emergency reserve of disk space left, or a snapshot has failed for lack
    /// of space.
    Exhausted,
}

/// A group that could take a snapshot.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Candidate {
    pub(crate) group: GroupId,
    /// `log_bytes` is the size of the entries applied since the group's last snapshot.
    /// `snapshot_bytes` is the size of that snapshot.
    pub(crate) log_bytes: u64,
    pub(crate) snapshot_bytes: u64,
}

/// Returns the level of disk space pressure, assuming that another `freed` bytes are free. Never
/// returns `Pressure::Exhausted`.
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

/// Returns how many old files the log may keep for reuse. If the disk is known to have room, this
/// is about the number of files that one snapshot frees. Otherwise it is zero.
pub(crate) fn spare_files(usage: &Usage, options: &Options) -> usize {
    if usage.free_bytes.is_none() || pressure(usage, 0, options) > Pressure::None {
        return 0;
    }
    // Estimate how many log files one snapshot frees. About `snapshot_bytes` of entries are written
    // between two snapshots. Padding can make the files much larger than their entries, so double
    // that size. Then divide by the size of one file.
    let files = options.snapshot_bytes.saturating_mul(2) / options.log.segment_bytes.max(1);
    files.saturating_add(1).min(MAX_SPARE_FILES) as usize
}

/// Returns the groups that should drop the log entries that their snapshot covers. If disk space is
/// short, every group with such entries should. Otherwise some are kept, because a slightly lagging
/// member can catch up from them without a snapshot transfer. The group with the most bytes of
/// covered entries always keeps them. The other groups keep their covered entries until their
/// combined size is more than half of `snapshot_bytes`.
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
    // A group's gain is the number of log bytes that a snapshot would free. While the disk has
    // room, subtract the snapshot's own size: a snapshot is then worth taking only if it frees more
    // bytes than it writes.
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
        // A snapshot lets a group drop log entries. But all groups share the log's segment files,
        // and only deleting a whole file frees space. So take no snapshots until the groups
        // together could drop at least half a file.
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
