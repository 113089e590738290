//! What a member and its leader tell each other with their heartbeats.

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
    /// How long committed entries wait to be applied. The field is optional in protocol 3.
    pub(crate) wait: Duration,
}

/// The leader's view of its group. It is optional in protocol 3.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct LeaderReport {
    /// The shortest `HealthReport::wait` that a majority of the voters reaches.
    pub(crate) wait: Duration,
    /// Whether entries cannot be committed, because too few voters accept them.
    pub(crate) is_commit_stuck: bool,
}

fn put_millis(out: &mut impl Put, time: Duration) {
    out.put_u32(time.as_millis().try_into().unwrap_or(u32::MAX));
}

fn take_millis(from: &mut Take<'_>) -> Option<Duration> {
    Some(Duration::from_millis(from.u32()?.into()))
}

impl LeaderReport {
    pub(super) fn put(&self, out: &mut impl Put) {
        put_millis(out, self.wait);
        out.put_bool(self.is_commit_stuck);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self { wait: take_millis(from)?, is_commit_stuck: from.bool()? })
    }
}

impl HealthReport {
    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.applied.0);
        put_millis(out, self.sync_time);
        for flag in [self.is_disk_full, self.has_backlog, self.has_ended] {
            out.put_bool(flag);
        }
        out.put_u32(self.live_voters);
        put_millis(out, self.wait);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self {
            applied: Index(from.u64()?),
            sync_time: take_millis(from)?,
            is_disk_full: from.bool()?,
            has_backlog: from.bool()?,
            has_ended: from.bool()?,
            live_voters: from.u32()?,
            wait: take_millis(from).unwrap_or_default(),
        })
    }
}
