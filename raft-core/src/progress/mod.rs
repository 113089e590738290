//! What a leader knows of one member: how far its log agrees, what was sent to it, and whether
//! more may be sent now.
//!
//! A [`Progress`] is a state machine over what was sent and answered. It sends nothing and sees
//! no log: which message follows from a transition is `replication` and `snapshot`. Nor does it
//! know whether the member votes: that is `membership`.

mod inflights;
#[cfg(test)]
mod tests;

use std::fmt;

pub use inflights::Inflights;

use crate::ids::Index;
use crate::read_index::ReadEcho;

/// How much may be in flight to one member. The same for all, so it is handed in where it is
/// needed and not kept by each.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Limits {
    /// Appends sent and not acknowledged. Above zero, or nothing ever flows.
    pub max_inflight_messages: usize,
    /// Bytes of their payloads: the append that reaches or exceeds it is the last one. Above
    /// zero; `u64::MAX` means no limit.
    pub max_inflight_bytes: u64,
}

/// How the leader sends to a member.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum State {
    /// It is not known where the logs agree: one append at a time, and then its answer, or the
    /// next heartbeat's, is waited for (paper, section 5.3).
    Probe,
    /// The logs agree up to the match index: appends are sent ahead of their acknowledgements,
    /// as far as the window allows (thesis, section 10.2.1).
    Replicate(Inflights),
    /// What it needs next was compacted: it gets a snapshot (paper, section 7), and no appends
    /// until the outcome is known.
    Snapshot {
        /// The index of that snapshot.
        pending: Index,
    },
}

impl State {
    /// The name in this protocol family's text forms, for example `StateProbe`.
    #[must_use]
    pub fn name(&self) -> &'static str {
        match self {
            Self::Probe => "StateProbe",
            Self::Replicate(_) => "StateReplicate",
            Self::Snapshot { .. } => "StateSnapshot",
        }
    }
}

/// After so many election timeouts a member that ignored a snapshot gets the same one again.
const IGNORED_SNAPSHOT_ELECTIONS: u8 = 50;

/// So many rejections of an acknowledged entry in a row are taken for late ones.
const LATE_REJECTIONS: u8 = 4;

/// What became of the last snapshot, if it was sent although the member cannot use it as stored.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum LastSnapshot {
    /// It was a usable one, or it is of no interest any more.
    Forgotten,
    /// The member has not answered since.
    Unanswered,
    /// The member has answered, and its log is no longer than before.
    Ignored { elections_left: u8 },
}

/// What the leader knows of one member (paper, figure 2: "volatile state on leaders").
///
/// A leader has one for itself too, always replicating and acknowledged by its own storage.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Progress {
    /// The highest index up to which the member's log is known to be the leader's. Never falls
    /// while this leader leads.
    match_index: Index,
    /// The next entry to send. Invariant: `match_index < next`. While replicating, all entries
    /// between the two are in flight.
    next: Index,
    /// The highest commit index that is on its way to the member. Falls when what carried it is
    /// presumed lost: it is below `next` whenever a probe starts or a rejection has moved `next`.
    sent_commit: Index,
    state: State,
    /// Whether the member was heard from since this was last cleared: what check-quorum counts,
    /// and whom a snapshot is worth sending to.
    recent_active: bool,
    /// Whether appends wait for an answer: the probe is out, or the window was full. A heartbeat
    /// response clears it, so that a lost append cannot stop the flow.
    paused: bool,
    /// Whether an append is built for it when the next Ready is taken (`Config::coalesce_appends`).
    has_pending_append: bool,
    /// What it has echoed of the heartbeats.
    pub(crate) echo: ReadEcho,
    /// How often a snapshot was taken for lost since the member last answered.
    lost_snapshots: u8,
    /// How often the member has rejected its match index since it last accepted an append.
    rejections_of_match: u8,
    /// Ticks since the pending snapshot was sent, or reported to be on its way.
    snapshot_elapsed: u32,
    last_snapshot: LastSnapshot,
}

impl Progress {
    /// A member of which nothing is known: it is probed from `next` on, zero being taken for one,
    /// and counts as not heard from.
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

    /// The highest index up to which the member's log is known to be the leader's.
    #[must_use]
    pub fn match_index(&self) -> Index {
        self.match_index
    }

    /// The index of the next entry to send: always above [`match_index`](Self::match_index).
    #[must_use]
    pub fn next_index(&self) -> Index {
        self.next
    }

    /// The highest commit index that is on its way to the member.
    #[must_use]
    pub fn sent_commit(&self) -> Index {
        self.sent_commit
    }

    /// How the leader sends to this member.
    #[must_use]
    pub fn state(&self) -> &State {
        &self.state
    }

    /// Whether the member was heard from recently (see [`mark_active`](Self::mark_active)).
    #[must_use]
    pub fn is_recent_active(&self) -> bool {
        self.recent_active
    }

    /// Whether no append may be sent now.
    #[must_use]
    pub fn is_paused(&self) -> bool {
        self.paused || matches!(self.state, State::Snapshot { .. })
    }

    /// Whether an append may carry no entries for now, because too much is in flight. Only a
    /// replicating member has a window.
    #[must_use]
    pub fn is_window_full(&self, limits: &Limits) -> bool {
        matches!(&self.state, State::Replicate(inflights) if inflights.is_full(limits))
    }

    /// Whether it is of use to send this commit index: the member may not have heard of it, and
    /// it was not yet sent one that commits all it has been sent.
    #[must_use]
    pub fn can_bump_commit(&self, commit: Index) -> bool {
        commit > self.sent_commit && self.sent_commit < self.next.prev()
    }

    pub(crate) fn note_pending_append(&mut self) {
        self.has_pending_append = true;
    }

    /// Whether an append is pending; none is from now on.
    pub(crate) fn take_pending_append(&mut self) -> bool {
        std::mem::take(&mut self.has_pending_append)
    }

    /// Probes the member from the entry after its match index; or, if a snapshot was pending,
    /// from the entry after that, since it is presumed to have arrived.
    pub fn become_probe(&mut self) {
        let known = match self.state {
            State::Snapshot { pending } => pending.max(self.match_index),
            State::Probe | State::Replicate(_) => self.match_index,
        };
        self.probe_after(known);
    }

    /// Forgets a pending snapshot, which was lost or refused, and probes from the entry after the
    /// match index.
    pub fn abort_snapshot(&mut self) {
        self.probe_after(self.match_index);
    }

    /// Streams to the member from the entry after its match index on, with an empty window.
    pub fn become_replicate(&mut self) {
        match &mut self.state {
            // Keeps the window's memory.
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

    /// Waits for the outcome of a snapshot at this index, which was just sent. It also tells the
    /// member that everything up to there is committed.
    pub fn become_snapshot(&mut self, index: Index) {
        self.state = State::Snapshot { pending: index };
        self.snapshot_elapsed = 0;
        self.last_snapshot = LastSnapshot::Forgotten;
        self.paused = false;
        // A storage that hands out a snapshot older than what the member has must not break
        // `match_index < next`.
        self.next = index.max(self.match_index).next();
        self.sent_commit = index;
        self.debug_check();
    }

    /// The pending snapshot is still on its way.
    pub(crate) fn restart_snapshot_timeout(&mut self) {
        self.snapshot_elapsed = 0;
    }

    /// So many more ticks have passed. Returns whether the pending snapshot is to be taken for
    /// lost. Each time takes twice as long, so that a slow transfer comes to its end.
    pub(crate) fn is_snapshot_overdue(&mut self, ticks: u32, timeout: u32) -> bool {
        self.snapshot_elapsed = self.snapshot_elapsed.saturating_add(ticks);
        let factor = 1u32.checked_shl(self.lost_snapshots.into()).unwrap_or(u32::MAX);
        let is_overdue = self.snapshot_elapsed >= timeout.saturating_mul(factor);
        self.lost_snapshots = self.lost_snapshots.saturating_add(is_overdue.into());
        is_overdue
    }

    /// The member has acknowledged `index`, which is not counted yet. If it still lacks the pending
    /// snapshot, it has no use for that one, for example because it is not named in it: the next
    /// one need not wait longer.
    pub(crate) fn on_accepted(&mut self, index: Index) {
        (self.lost_snapshots, self.rejections_of_match) = (0, 0);
        if index > self.match_index {
            self.last_snapshot = LastSnapshot::Forgotten;
        } else if self.last_snapshot == LastSnapshot::Unanswered {
            self.last_snapshot =
                LastSnapshot::Ignored { elections_left: IGNORED_SNAPSHOT_ELECTIONS };
            if matches!(self.state, State::Snapshot { .. }) {
                // A newer snapshot need not wait for the report about this one.
                self.abort_snapshot();
            }
        }
    }

    /// The member will ignore the snapshot that was just sent, unless the application replaces it.
    pub(crate) fn note_unusable_snapshot(&mut self) {
        self.last_snapshot = LastSnapshot::Unanswered;
    }

    /// The last snapshot did not arrive, so an answer since then was about something else.
    pub(crate) fn on_snapshot_failed(&mut self) {
        if self.has_ignored_snapshot() {
            self.last_snapshot = LastSnapshot::Unanswered;
        }
    }

    /// Whether the member has recently answered a snapshot without restoring it.
    pub(crate) const fn has_ignored_snapshot(&self) -> bool {
        matches!(self.last_snapshot, LastSnapshot::Ignored { .. })
    }

    /// An election timeout has passed.
    pub(crate) fn age_ignored_snapshot(&mut self) {
        if let LastSnapshot::Ignored { elections_left } = &mut self.last_snapshot {
            *elections_left = elections_left.saturating_sub(1);
            if *elections_left == 0 {
                self.last_snapshot = LastSnapshot::Forgotten;
            }
        }
    }

    /// An append with `count` entries from [`next_index`](Self::next_index) on was sent, whose
    /// payloads have this many bytes; `count` may be zero. Not while a snapshot is pending.
    ///
    /// While replicating, the entries count as on their way and the flow pauses if the window is
    /// full now. That holds for an empty append too: into a full window it is a probe.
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
            State::Snapshot { .. } => debug_assert!(false, "an append while a snapshot is pending"),
        }
        self.debug_check();
    }

    /// A message with this commit index was sent.
    pub fn on_sent_commit(&mut self, commit: Index) {
        self.sent_commit = commit;
    }

    /// The member acknowledged everything up to this index. Returns whether that is news: an
    /// acknowledgement that was overtaken changes nothing.
    ///
    /// The caller has checked that the leader's log reaches so far.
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

    /// Counts the rejection of an append whose entries follow on `rejected`. Returns whether the
    /// member keeps rejecting an entry that it has acknowledged.
    pub(crate) fn has_lost_log(&mut self, rejected: Index) -> bool {
        if rejected != self.match_index || !matches!(self.state, State::Probe) {
            return false;
        }
        self.rejections_of_match = self.rejections_of_match.saturating_add(1);
        self.rejections_of_match > LATE_REJECTIONS
    }

    /// The member rejected an append whose entries follow on `rejected`, and hinted that the logs
    /// may agree up to `hint`. Returns whether the rejection holds; one that was overtaken
    /// changes nothing.
    ///
    /// A replicating member starts over after its match index, and the caller makes it probe
    /// ([`become_probe`](Self::become_probe)). For others the hint leads back faster than one
    /// entry at a time (paper, end of section 5.3).
    pub fn on_rejected(&mut self, rejected: Index, hint: Index) -> bool {
        if matches!(self.state, State::Replicate(_)) {
            if rejected <= self.match_index {
                return false;
            }
            self.next = self.match_index.next();
        } else {
            // There is one probe at a time, so only its own answer counts.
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

    /// Lets the window slide: the member has everything up to this index.
    #[inline]
    pub fn free_inflights_up_to(&mut self, index: Index) {
        if let State::Replicate(inflights) = &mut self.state {
            // Mostly that was all.
            if index >= self.next.prev() {
                inflights.reset();
            } else {
                inflights.free_up_to(index);
            }
        }
    }

    /// Sends no append before an answer or a heartbeat response arrives.
    pub fn pause(&mut self) {
        self.paused = true;
    }

    /// Lets the next append be sent. A pending snapshot still holds it back.
    pub fn unpause(&mut self) {
        self.paused = false;
    }

    /// The member was heard from.
    pub fn mark_active(&mut self) {
        self.recent_active = true;
    }

    /// Starts a new interval in which the member has to be heard from.
    pub fn mark_inactive(&mut self) {
        self.recent_active = false;
    }

    /// The text form, for example `StateReplicate match=4 next=7 paused inflight=2[full]`: after
    /// the two indexes comes only what is so.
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

    /// Nothing is in flight any more, and the first `known` entries are presumed to be there.
    fn probe_after(&mut self, known: Index) {
        self.state = State::Probe;
        self.paused = false;
        self.next = known.next();
        self.lower_sent_commit();
        self.debug_check();
    }

    /// A commit index sent along with entries that did not arrive has not taken effect.
    fn lower_sent_commit(&mut self) {
        self.sent_commit = self.sent_commit.min(self.next.prev());
    }

    /// Holds on leaving every call that moves an index.
    fn debug_check(&self) {
        debug_assert!(self.match_index < self.next, "match_index < next: {self:?}");
    }
}
