//! The health report that a member sends to its leader.

use std::time::Duration;

use raftcore::Index;

use crate::types::codec::{Put, Take};

#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct HealthReport {
    /// The member's applied index.
    pub(crate) applied: Index,
    /// The member's current disk sync latency; zero if a sync takes less than one tick.
    pub(crate) sync_time: Duration,
    pub(crate) is_disk_full: bool,
    /// Whether the member has so many unapplied entries that the leader should stop sending more.
    pub(crate) has_backlog: bool,
    /// Whether the member has stopped or its group was closed. If set, this is the member's last
    /// report.
    pub(crate) has_ended: bool,
    /// The number of voters whose hosts the member currently hears from, including itself.
    pub(crate) live_voters: u32,
}

impl HealthReport {
    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.applied.0);
        out.put_u32(self.sync_time.as_millis().try_into().unwrap_or(u32::MAX));
        for flag in [self.is_disk_full, self.has_backlog, self.has_ended] {
            out.put_bool(flag);
        }
        out.put_u32(self.live_voters);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self {
            applied: Index(from.u64()?),
            sync_time: Duration::from_millis(from.u32()?.into()),
            is_disk_full: from.bool()?,
            has_backlog: from.bool()?,
            has_ended: from.bool()?,
            live_voters: from.u32()?,
        })
    }
}
