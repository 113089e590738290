//! A leader's replication state for one member: how far the logs match, which entries were sent,
//! and whether more may be sent now.
//!
//! A [`Progress`] is a state machine that is driven by sent appends and their responses. It sends
//! nothing and does not read the log: the `replication` and `snapshot` modules build the messages.
//! The `membership` module tracks whether the member is a voter.

mod inflights;
#[cfg(test)]
mod tests;

use std::fmt;

pub use inflights::Inflights;

use crate::ids::Index;
use crate::read_index::ReadEcho;

/// The limits for unacknowledged appends to one member. They are the same for all members, so they
/// are passed as an argument instead of being stored in each `Progress`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// The maximum number of unacknowledged appends. Must be above zero.
    pub max_inflight_messages: usize,
    /// The maximum payload bytes in flight. The append that reaches or exceeds the limit is still
    /// sent. Must be above zero; `u64::MAX` means no limit.
    pub max_inflight_bytes: u64,
}

/// How the leader replicates to a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum State {
    /// The leader is searching for the point where the logs match. It sends one append at a time,
    /// and waits for its response or the next heartbeat response (paper, section 5.3).
    Probe,
    /// The logs match up to the match index. Appends are pipelined, up to the in-flight limits
    /// (thesis, section 10.2.1).
    Replicate(Inflights),
    /// The member needs compacted entries, so it was sent a snapshot (paper, section 7). It gets no
    /// appends until the leader knows whether the snapshot arrived.
    Snapshot {
        /// The index of the snapshot that was sent to the member.
        pending: Index,
    },
}

impl State {
    /// The state's name in etcd's raft, for example `StateProbe`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Probe => "StateProbe",
            Self::Replicate(_) => "StateReplicate",
            Self::Snapshot { .. } => "StateSnapshot",
        }
    }
}

/// The number of election timeouts that the leader waits before it resends a snapshot that the
/// member has ignored.
const IGNORED_SNAPSHOT_ELECTIONS: u8 = 50;

/// How many times in a row a member may reject an append at an index that it has already
/// acknowledged. A few such rejections may just be delayed messages. After more than this number,
/// the leader assumes that the member has lost its log.
const LATE_REJECTIONS: u8 = 4;

/// Tracks the outcome of sending a snapshot that the leader expects the member to ignore, for
/// example because the snapshot's membership does not list that member. The leader sends such a
/// snapshot anyway, because its application may substitute a newer one while sending. Only the
/// member's response shows whether the snapshot helped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LastSnapshot {
    /// No snapshot is being tracked. Either the last snapshot seemed usable to the leader, or it no
    /// longer matters whether the member ignored it.
    Forgotten,
    /// The member has not responded since the snapshot was sent.
    Unanswered,
    /// The member has ignored the snapshot: it has responded since the snapshot was sent, but its
    /// log has not grown. The leader may resend the snapshot after `elections_left` more election
    /// timeouts.
    Ignored { elections_left: u8 },
}

/// The leader's replication state for one member (paper, figure 2: "volatile state on leaders").
///
/// A leader also has a `Progress` for itself, which is always in the replicate state. The leader's
/// own completed log writes count as its acknowledgements.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The highest index up to which the member's log is known to match the leader's. Never
    /// decreases during a leadership.
    match_index: Index,
    /// The index of the next entry to send. Invariant: `match_index < next`. In the replicate
    /// state, all entries between the two are in flight.
    next: Index,
    /// The highest commit index that was sent to the member. When a probe starts or a rejection
    /// changes `next`, the leader presumes that the entries from `next` on were lost. The member
    /// cannot have committed lost entries, so this field is then capped at `next - 1`.
    sent_commit: Index,
    state: State,
    /// Whether the member has responded since this flag was last cleared. The leader's quorum check
    /// counts the members that have the flag set, and only those members are sent a snapshot.
    recent_active: bool,
    /// Whether appends are paused, because a probe is in flight or the in-flight window was full. A
    /// heartbeat response clears the flag, so that a lost append cannot stall replication.
    paused: bool,
    /// Whether the next Ready must contain an append for this member (`Config::coalesce_appends`).
    has_pending_append: bool,
    /// A heartbeat carries the leader's read queue position and tick count, and the member echoes
    /// both in its response. These are the highest echoed values. The leader uses them to confirm
    /// linearizable reads.
    pub(crate) echo: ReadEcho,
    /// The number of snapshots that timed out since the member last responded.
    lost_snapshots: u8,
    /// How often the member has rejected an append that follows `match_index`, although it
    /// acknowledged that index earlier. Repeated rejections mean that the member has lost its log.
    /// Only rejected probes count, and an accepted append resets the count.
    rejections_of_match: u8,
    /// Ticks since the pending snapshot was sent, or was last reported as in progress.
    snapshot_elapsed: u32,
    last_snapshot: LastSnapshot,
}

impl Progress {
    /// Creates the progress of a member whose log is unknown. The member starts as inactive, and is
    /// probed from `next` (at least 1).
    #[must_use]
    pub fn new(next: Index) -> Self {
        Self {
            match_index: Index::ZERO,
            next: next.max(Index::ZERO.next()),
            sent_commit: Index::ZERO,
            state: State::Probe,
            recent_active: false,
            paused: false,
            has_pending_append: false,
            echo: ReadEcho::default(),
            lost_snapshots: 0,
            rejections_of_match: 0,
            snapshot_elapsed: 0,
            last_snapshot: LastSnapshot::Forgotten,
        }
    }

    /// The highest index up to which the member's log is known to match the leader's.
    #[must_use]
    pub fn match_index(&self) -> Index {
        self.match_index
    }

    /// The index of the next entry to send: always above [`match_index`](Self::match_index).
    #[must_use]
    pub fn next_index(&self) -> Index {
        self.next
    }

    /// The highest commit index that was sent to the member.
    #[must_use]
    pub fn sent_commit(&self) -> Index {
        self.sent_commit
    }

    /// The replication state of this member.
    #[must_use]
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Whether the member has responded recently (see [`mark_active`](Self::mark_active)).
    #[must_use]
    pub fn is_recent_active(&self) -> bool {
        self.recent_active
    }

    /// Whether no append may be sent now.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.paused || matches!(self.state, State::Snapshot { .. })
    }

    /// Whether the in-flight limits are reached, so that only empty appends may be sent. Always
    /// false outside the replicate state.
    #[must_use]
    pub fn is_window_full(&self, limits: &Limits) -> bool {
        matches!(&self.state, State::Replicate(inflights) if inflights.is_full(limits))
    }

    /// Whether an empty append that carries the commit index `commit` could raise the member's
    /// commit index. Two conditions must hold. First, `commit` is above `sent_commit`, the commit
    /// index already sent to the member. Second, the member was sent entries beyond `sent_commit`,
    /// since it can commit only entries that it has.
    #[must_use]
    pub fn can_bump_commit(&self, commit: Index) -> bool {
        commit > self.sent_commit && self.sent_commit < self.next.prev()
    }

    pub(crate) fn note_pending_append(&mut self) {
        self.has_pending_append = true;
    }

    /// Clears the pending-append flag and returns its old value.
    pub(crate) fn take_pending_append(&mut self) -> bool {
        std::mem::take(&mut self.has_pending_append)
    }

    /// Switches to the probe state, starting after the match index. If a snapshot was pending, it
    /// is presumed delivered, and probing starts after the snapshot.
    pub fn become_probe(&mut self) {
        let known = match self.state {
            State::Snapshot { pending } => pending.max(self.match_index),
            State::Probe | State::Replicate(_) => self.match_index,
        };
        self.probe_after(known);
    }

    /// Drops a pending snapshot that was lost or rejected, and probes from the entry after the
    /// match index.
    pub fn abort_snapshot(&mut self) {
        self.probe_after(self.match_index);
    }

    /// Switches to the replicate state, with no appends in flight. Replication continues after the
    /// match index.
    pub fn become_replicate(&mut self) {
        match &mut self.state {
            // Empty the window of in-flight appends, but keep its allocation.
            State::Replicate(inflights) => inflights.reset(),
            State::Probe | State::Snapshot { .. } => {
                self.state = State::Replicate(Inflights::default());
            }
        }
        self.paused = false;
        self.lost_snapshots = 0;
        self.next = self.match_index.next();
        self.debug_check();
    }

    /// Switches to the snapshot state, after a snapshot at this index was sent. The snapshot also
    /// tells the member that the log is committed up to that index.
    pub fn become_snapshot(&mut self, index: Index) {
        self.state = State::Snapshot { pending: index };
        self.snapshot_elapsed = 0;
        self.last_snapshot = LastSnapshot::Forgotten;
        self.paused = false;
        // The storage may return a snapshot whose index is below `match_index`. Take the maximum,
        // because `next` must stay above `match_index`.
        self.next = index.max(self.match_index).next();
        self.sent_commit = index;
        self.debug_check();
    }

    /// Restarts the timeout of the pending snapshot, whose transfer is still in progress.
    pub(crate) fn restart_snapshot_timeout(&mut self) {
        self.snapshot_elapsed = 0;
    }

    /// Advances the snapshot timer by `ticks`, and returns whether the pending snapshot has timed
    /// out. The timeout doubles each time, so that a slow transfer can eventually complete.
    pub(crate) fn is_snapshot_overdue(&mut self, ticks: u32, timeout: u32) -> bool {
        self.snapshot_elapsed = self.snapshot_elapsed.saturating_add(ticks);
        let factor = 1u32.checked_shl(self.lost_snapshots.into()).unwrap_or(u32::MAX);
        let is_overdue = self.snapshot_elapsed >= timeout.saturating_mul(factor);
        self.lost_snapshots = self.lost_snapshots.saturating_add(is_overdue.into());
        is_overdue
    }

    /// Records that the member acknowledged `index`, and resets the snapshot timeout to its initial
    /// length. After `note_unusable_snapshot`, an `index` that shows no progress means that the
    /// member has ignored the snapshot it was sent. This check needs the old match index, so call
    /// this function before updating it.
    pub(crate) fn on_accepted(&mut self, index: Index) {
        (self.lost_snapshots, self.rejections_of_match) = (0, 0);
        if index > self.match_index {
            self.last_snapshot = LastSnapshot::Forgotten;
        } else if self.last_snapshot == LastSnapshot::Unanswered {
            self.last_snapshot =
                LastSnapshot::Ignored { elections_left: IGNORED_SNAPSHOT_ELECTIONS };
            if matches!(self.state, State::Snapshot { .. }) {
                // The member ignored the snapshot. Leave `State::Snapshot` without waiting for the
                // application to call `report_snapshot`, so that the leader can send a newer
                // snapshot at once.
                self.abort_snapshot();
            }
        }
    }

    /// Records that the member will probably be unable to use the snapshot that was just sent. The
    /// leader can then detect whether the member ignores that snapshot. The member may still accept
    /// it, because the application may replace the snapshot's contents before sending.
    pub(crate) fn note_unusable_snapshot(&mut self) {
        self.last_snapshot = LastSnapshot::Unanswered;
    }

    /// Records that the last snapshot was not delivered. A member cannot have ignored a snapshot
    /// that it never received, so this clears the state `LastSnapshot::Ignored`.
    pub(crate) fn on_snapshot_failed(&mut self) {
        if self.has_ignored_snapshot() {
            self.last_snapshot = LastSnapshot::Unanswered;
        }
    }

    /// Whether the member has recently ignored a snapshot: it has responded since the snapshot was
    /// sent, but has not restored the snapshot.
    pub(crate) const fn has_ignored_snapshot(&self) -> bool {
        matches!(self.last_snapshot, LastSnapshot::Ignored { .. })
    }

    /// If the member has ignored a snapshot, the leader waits for some election timeouts before it
    /// resends the snapshot. This method records that one of those timeouts has passed.
    pub(crate) fn age_ignored_snapshot(&mut self) {
        if let LastSnapshot::Ignored { elections_left } = &mut self.last_snapshot {
            *elections_left = elections_left.saturating_sub(1);
            if *elections_left == 0 {
                self.last_snapshot = LastSnapshot::Forgotten;
            }
        }
    }

    /// Records that an append was sent with `count` entries (possibly zero), starting at
    /// [`next_index`](Self::next_index). Must not be called while a snapshot is pending.
    ///
    /// In the replicate state, the sent entries count as in flight. If the in-flight window is full
    /// after this call, replication pauses. That also holds for an empty append, which the leader
    /// sends as a probe while the window is full.
    #[inline]
    pub fn on_sent_entries(&mut self, count: u64, payload_bytes: u64, limits: &Limits) {
        match &mut self.state {
            State::Probe => self.paused |= count > 0,
            State::Replicate(inflights) => {
                if count > 0 {
                    self.next = self.next.plus(count);
                    inflights.add(self.next.prev(), payload_bytes, limits);
                }
                self.paused = inflights.is_full(limits);
            }
            State::Snapshot { .. } => {
                debug_assert!(false, "an append was sent while a snapshot is pending");
            }
        }
        self.debug_check();
    }

    /// Records that a message with this commit index was sent.
    pub fn on_sent_commit(&mut self, commit: Index) {
        self.sent_commit = commit;
    }

    /// Records that the member acknowledged the log up to this index. Returns false for a stale
    /// acknowledgement, which changes nothing.
    ///
    /// The caller must have checked that `index` is within the leader's log.
    pub fn on_acknowledged(&mut self, index: Index) -> bool {
        if index <= self.match_index {
            return false;
        }
        self.match_index = index;
        self.next = self.next.max(index.next());
        self.paused = false;
        self.debug_check();
        true
    }

    /// Counts the rejection of an append with previous index `rejected`. Returns whether the member
    /// keeps rejecting an entry that it had acknowledged, which means that it has lost its log.
    pub(crate) fn has_lost_log(&mut self, rejected: Index) -> bool {
        if rejected != self.match_index || !matches!(self.state, State::Probe) {
            return false;
        }
        self.rejections_of_match = self.rejections_of_match.saturating_add(1);
        self.rejections_of_match > LATE_REJECTIONS
    }

    /// Records the rejection of an append with previous index `rejected`. `hint` is the highest
    /// index at which the logs may match. Returns false for a stale rejection, which changes
    /// nothing.
    ///
    /// In the replicate state, a rejection resets `next` to just after the match index, and the
    /// caller then calls [`become_probe`](Self::become_probe). In other states, `hint` can lower
    /// `next` by several entries at once (paper, end of section 5.3).
    pub fn on_rejected(&mut self, rejected: Index, hint: Index) -> bool {
        if matches!(self.state, State::Replicate(_)) {
            if rejected <= self.match_index {
                return false;
            }
            self.next = self.match_index.next();
        } else {
            // Only one probe is in flight at a time, so a rejection of any other index is stale.
            if rejected != self.next.prev() {
                return false;
            }
            self.next = rejected.min(hint.next()).max(self.match_index.next());
            self.paused = false;
        }
        self.lower_sent_commit();
        self.debug_check();
        true
    }

    /// Removes the appends up to this acknowledged index from the in-flight window.
    #[inline]
    pub fn free_inflights_up_to(&mut self, index: Index) {
        if let State::Replicate(inflights) = &mut self.state {
            // Fast path: usually everything in flight is acknowledged.
            if index >= self.next.prev() {
                inflights.reset();
            } else {
                inflights.free_up_to(index);
            }
        }
    }

    /// Pauses appends until an append response or a heartbeat response arrives.
    pub fn pause(&mut self) {
        self.paused = true;
    }

    /// Resumes appends, unless a snapshot is pending.
    pub fn unpause(&mut self) {
        self.paused = false;
    }

    /// Records that the member has responded.
    pub fn mark_active(&mut self) {
        self.recent_active = true;
    }

    /// Marks the member as inactive, at the start of a check-quorum interval.
    pub fn mark_inactive(&mut self) {
        self.recent_active = false;
    }

    /// Formats the progress, for example `StateReplicate match=4 next=7 paused inflight=2[full]`.
    /// Flags that are not set are omitted.
    #[must_use]
    pub fn describe<'a>(&'a self, is_learner: bool, limits: &'a Limits) -> impl fmt::Display + 'a {
        let mut text =
            format!("{} match={} next={}", self.state.name(), self.match_index, self.next);
        if is_learner {
            text.push_str(" learner");
        }
        if self.is_paused() {
            text.push_str(" paused");
        }
        if let State::Snapshot { pending } = self.state {
            text.push_str(&format!(" pendingSnap={pending}"));
        }
        if !self.recent_active {
            text.push_str(" inactive");
        }
        if let State::Replicate(inflights) = &self.state
            && !inflights.is_empty()
        {
            text.push_str(&format!(" inflight={}", inflights.len()));
            text.push_str(if inflights.is_full(limits) { "[full]" } else { "" });
        }
        text
    }

    /// Switches to the probe state with nothing in flight, assuming that the member has the log up
    /// to `known`.
    fn probe_after(&mut self, known: Index) {
        self.state = State::Probe;
        self.paused = false;
        self.next = known.next();
        self.lower_sent_commit();
        self.debug_check();
    }

    /// Lowers `sent_commit` to below `next`. The entries from `next` on are presumed lost, so the
    /// member cannot have committed them.
    fn lower_sent_commit(&mut self) {
        self.sent_commit = self.sent_commit.min(self.next.prev());
    }

    /// Checks the invariants. Called at the end of every method that changes an index.
    fn debug_check(&self) {
        debug_assert!(self.match_index < self.next, "match_index < next: {self:?}");
    }
}
