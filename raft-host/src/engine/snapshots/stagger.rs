//! Lowers the limits that trigger a snapshot by a different part on each voter. All members count
//! the same entries, so with equal limits all would pause for `save` at the same command.

use raftcore::Index;

use crate::engine::ids::{MemberId, mix};

/// Smaller limits stay as they are.
const MIN_BYTES: u64 = 4 << 20;
const MIN_ENTRIES: u64 = 1_000_000;
/// A limit is lowered by up to a quarter.
const MAX_PART_DIVISOR: u64 = 4;

#[derive(Debug, Default)]
pub(crate) struct Stagger {
    /// The place of this member's id among those of the voters, as a fraction of 2^64. The places
    /// are evenly spaced whatever the ids are, which no hash of the id alone achieves.
    place: u64,
    has_several_voters: bool,
    /// Whether the group stores stubs, or its last snapshot since the start was written from a
    /// copy.
    pub(crate) pauses_nobody: bool,
}

impl Stagger {
    pub(crate) fn on_voters(&mut self, own: MemberId, voters: &[MemberId]) {
        let lower = voters.iter().filter(|voter| **voter < own).count();
        self.place = u64::MAX / voters.len().max(1) as u64 * lower as u64;
        self.has_several_voters = voters.len() > 1;
    }

    /// The limit for the log's growth after the snapshot at `last`.
    pub(super) const fn bytes(&self, limit: u64, last: Index) -> u64 {
        if limit < MIN_BYTES { limit } else { self.lowered(limit, last) }
    }

    /// The limit for the entries after the snapshot at `last`.
    pub(super) const fn entries(&self, limit: u64, last: Index) -> u64 {
        if limit < MIN_ENTRIES { limit } else { self.lowered(limit, last) }
    }

    /// `last` rotates the places, so that no member always takes the most snapshots.
    const fn lowered(&self, limit: u64, last: Index) -> u64 {
        if self.pauses_nobody || !self.has_several_voters {
            return limit;
        }
        let part = self.place.wrapping_add(mix(last.0));
        limit - (((limit / MAX_PART_DIVISOR) as u128 * part as u128) >> u64::BITS) as u64
    }
}
