//! A node's counters. They start at zero when the node is created and never decrease.

use std::ops::Deref;

use crate::error::RefusalKind;
use crate::message::MessageKind;

/// A node's counters. Rare events are counted in [`RareMetrics`], whose fields are available
/// through `Deref`, for example `metrics.proposals_dropped`.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
#[non_exhaustive]
pub struct Metrics {
    /// Elections that this node started, not counting pre-votes.
    pub campaigns: u64,
    /// Elections that this node won.
    pub leaderships: u64,
    /// Proposed entries that this node appended as leader.
    pub proposals: u64,
    /// Entries that this node has marked as committed.
    pub committed: u64,
    sent: [u32; COMMON],
    received: [u32; COMMON],
    /// The counters for rare events. Allocated at the first such event, which most nodes never
    /// have.
    rare: Option<Box<RareMetrics>>,
}

/// Counters for events that most nodes never have.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub struct RareMetrics {
    /// Proposals that this node dropped.
    pub proposals_dropped: u64,
    /// Membership changes that this node replaced with an empty entry.
    pub conf_changes_replaced: u64,
    /// Reads that this node confirmed as leader.
    pub reads_confirmed: u64,
    /// Snapshots that this node sent.
    pub snapshots_sent: u64,
    /// Snapshots that this node received and restored.
    pub snapshots_restored: u64,
    /// Messages that were not sent because a storage read failed.
    pub sends_skipped: u64,
    sent: [u32; MessageKind::COUNT],
    received: [u32; MessageKind::COUNT],
    refused: [u64; RefusalKind::COUNT],
}

/// The all-zero counters of a node without rare events.
static NONE: RareMetrics = RareMetrics::NONE;

impl RareMetrics {
    const NONE: Self = Self {
        proposals_dropped: 0,
        conf_changes_replaced: 0,
        reads_confirmed: 0,
        snapshots_sent: 0,
        snapshots_restored: 0,
        sends_skipped: 0,
        sent: [0; MessageKind::COUNT],
        received: [0; MessageKind::COUNT],
        refused: [0; RefusalKind::COUNT],
    };
}

impl Deref for Metrics {
    type Target = RareMetrics;

    fn deref(&self) -> &RareMetrics {
        self.rare.as_deref().unwrap_or(&NONE)
    }
}

/// The number of frequent message kinds, such as appends and votes, which every group uses.
const COMMON: usize = 8;

/// The counter slot of a common message kind, or `None` for a rare kind.
const fn common_slot(kind: MessageKind) -> Option<usize> {
    Some(match kind {
        MessageKind::Append => 0,
        MessageKind::AppendResponse => 1,
        MessageKind::Heartbeat => 2,
        MessageKind::HeartbeatResponse => 3,
        MessageKind::Vote => 4,
        MessageKind::VoteResponse => 5,
        MessageKind::PreVote => 6,
        MessageKind::PreVoteResponse => 7,
        _ => return None,
    })
}

fn count_of(kind: MessageKind, common: &[u32], rare: &[u32]) -> u32 {
    let count = match common_slot(kind) {
        Some(place) => common.get(place),
        None => rare.get(kind as usize),
    };
    count.copied().unwrap_or_default()
}

fn count(counts: &mut [u32], place: usize) {
    if let Some(count) = counts.get_mut(place) {
        *count = count.wrapping_add(1);
    }
}

impl Metrics {
    /// Messages of this kind that were put into a Ready. Wraps at 2^32.
    #[must_use]
    pub fn sent(&self, kind: MessageKind) -> u32 {
        count_of(kind, &self.sent, &(**self).sent)
    }

    /// The number of messages of this kind that were passed to `step`, including refused messages.
    /// Wraps at 2^32.
    #[must_use]
    pub fn received(&self, kind: MessageKind) -> u32 {
        count_of(kind, &self.received, &(**self).received)
    }

    /// Messages that were refused for this reason.
    #[must_use]
    pub fn refused(&self, kind: RefusalKind) -> u64 {
        self.refused.get(kind as usize).copied().unwrap_or_default()
    }

    pub(crate) fn count_sent(&mut self, kind: MessageKind) {
        match common_slot(kind) {
            Some(place) => count(&mut self.sent, place),
            None => count(&mut self.rare().sent, kind as usize),
        }
    }

    pub(crate) fn count_received(&mut self, kind: MessageKind) {
        match common_slot(kind) {
            Some(place) => count(&mut self.received, place),
            None => count(&mut self.rare().received, kind as usize),
        }
    }

    pub(crate) fn count_refused(&mut self, kind: RefusalKind) {
        self.count_rare(|rare| rare.refused.get_mut(kind as usize));
    }

    /// Increments the `RareMetrics` counter that `which` selects. `RareMetrics` is allocated on
    /// first use.
    pub(crate) fn count_rare(&mut self, which: impl FnOnce(&mut RareMetrics) -> Option<&mut u64>) {
        if let Some(count) = which(self.rare()) {
            *count = count.saturating_add(1);
        }
    }

    fn rare(&mut self) -> &mut RareMetrics {
        self.rare.get_or_insert_with(new_rare)
    }
}

#[cold]
fn new_rare() -> Box<RareMetrics> {
    Box::new(RareMetrics::NONE)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_message_kind_has_a_separate_counter() {
        let mut metrics = Metrics::default();
        let kinds = || (0..).map_while(MessageKind::from_number);
        for kind in kinds() {
            (0..=kind as u32).for_each(|_| metrics.count_sent(kind));
            (0..=kind as u32 * 2).for_each(|_| metrics.count_received(kind));
        }
        assert_eq!(kinds().count(), MessageKind::COUNT);
        for kind in kinds() {
            assert_eq!(metrics.sent(kind), kind as u32 + 1);
            assert_eq!(metrics.received(kind), kind as u32 * 2 + 1);
        }
    }
}
