//! The states of a group's snapshots: the stored one, the one that is being saved, and the growth
//! of the log since. `next` decides from them what the group saves.

use std::mem::take;
use std::time::Duration;

use raftcore::{Index, PeerStatus};

use super::holds::{Holds, Receivers};
use super::stagger::Stagger;
use crate::engine::ids::MemberId;
use crate::types::options::Options;

/// The log's overhead per entry, in bytes.
pub(crate) const ENTRY_BYTES: u64 = 32;

/// The average rate at which calls of `verify` read the stored snapshot, on a host with the option
/// `verify_interval`. Its checks can be frequent, and a large state can have a cheap digest.
const CHECKED_BYTES_PER_SECOND: u64 = 4 << 20;

/// The verification state of the stored snapshot file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Condition {
    #[default]
    Trusted,
    /// The file is being checked for corruption in the background.
    InCheck,
    Unreadable,
}

/// A *stub* has only the host's header. It stands for the state that the state machine has just
/// persisted in its database, and lets the log be compacted. A *whole* snapshot has the state too.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) enum Kind {
    Stub,
    #[default]
    Whole,
}

/// The kind of the periodic snapshots.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Mode {
    #[default]
    Whole,
    /// As `Whole`, but a crash now could still leave a stub as the stored snapshot.
    WholeAfterStub,
    Stubs,
}

/// The stored snapshot. Its index is zero if there is none.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Stored {
    pub(crate) index: Index,
    pub(crate) bytes: u64,
    pub(crate) kind: Kind,
    /// The index of its last command, if known.
    pub(crate) last_command: Option<u64>,
}

/// Applied entries, and their size in the log.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Growth {
    pub(crate) entries: u64,
    pub(crate) bytes: u64,
}

#[derive(Clone, Copy, Debug, Default)]
enum Saving {
    #[default]
    Nothing,
    /// The state machine runs the `persist` that comes first.
    Persisting(Kind),
    /// `covers` and `was_wanted` return to the schedule if the snapshot is given up.
    Writing { kind: Kind, last_command: u64, covers: Growth, was_wanted: bool },
}

/// The earliest times for what must not repeat quickly.
#[derive(Debug, Default)]
struct Pauses {
    /// The next attempt to save.
    retry_after: Duration,
    /// The next replacement of an unreadable snapshot.
    replace_after: Duration,
    /// The next read of the stored snapshot by `verify`.
    check_after: Duration,
}

#[derive(Debug, Default)]
pub(crate) struct Schedule {
    mode: Mode,
    stored: Stored,
    condition: Condition,
    saving: Saving,
    /// What was applied since the writing of the last snapshot began.
    growth: Growth,
    /// Whether a newer snapshot was requested.
    is_wanted: bool,
    /// The index of the last snapshot that a call of `snapshot` got, if the group stores stubs.
    pub(crate) last_called: Index,
    pauses: Pauses,
    pub(crate) stagger: Stagger,
    pub(crate) holds: Holds,
}

impl Schedule {
    pub(crate) const fn stored(&self) -> &Stored {
        &self.stored
    }

    /// The index of the last entry that the stored snapshot covers.
    pub(crate) const fn last(&self) -> Index {
        self.stored.index
    }

    pub(crate) fn has_stub(&self) -> bool {
        self.stored.kind == Kind::Stub
    }

    /// Whether a whole snapshot is stored although a stub would do.
    pub(crate) fn has_copy(&self) -> bool {
        self.stores_stubs() && self.has_whole(Index(1))
    }

    /// Whether that copy goes as soon as it has served. A call of `snapshot` has no other purpose
    /// than its copy, which therefore stays until a stub is due.
    pub(crate) fn has_temporary_copy(&self) -> bool {
        self.has_copy() && self.last() != self.last_called
    }

    pub(crate) fn stores_stubs(&self) -> bool {
        self.mode == Mode::Stubs
    }

    /// Whether the folder may have a stub, now or later.
    pub(crate) fn uses_stubs(&self) -> bool {
        self.mode != Mode::Whole
    }

    pub(crate) fn set_stores_stubs(&mut self, stores_stubs: bool) {
        self.mode = if stores_stubs { Mode::Stubs } else { Mode::Whole };
        self.stagger.pauses_nobody = stores_stubs;
        self.on_synced();
    }

    /// Called when the log's record of the stored snapshot is durable.
    pub(crate) fn on_synced(&mut self) {
        if !self.stores_stubs() {
            self.mode = if self.has_stub() { Mode::WholeAfterStub } else { Mode::Whole };
        }
    }

    /// The kind of the snapshot that is being saved.
    pub(crate) const fn saving(&self) -> Option<Kind> {
        match self.saving {
            Saving::Nothing => None,
            Saving::Persisting(kind) | Saving::Writing { kind, .. } => Some(kind),
        }
    }

    pub(crate) const fn persists_for_stub(&self) -> bool {
        matches!(self.saving, Saving::Persisting(Kind::Stub))
    }

    const fn is_writing(&self) -> bool {
        matches!(self.saving, Saving::Writing { .. })
    }

    /// The expected size of the next snapshot.
    pub(crate) const fn expected_bytes(&self) -> u64 {
        self.stored.bytes + self.growth.bytes
    }

    /// The free space that a whole snapshot of this size needs.
    pub(crate) fn room_for(&self, bytes: u64, options: &Options) -> u64 {
        bytes.saturating_add(if self.stores_stubs() { options.log.reserve_bytes } else { 0 })
    }

    /// How much log another snapshot would free. Zero if one is requested or in progress.
    pub(crate) const fn bytes_to_free(&self) -> u64 {
        if self.is_writing() || self.is_wanted { 0 } else { self.growth.bytes }
    }

    /// Records that the state was loaded: it consists of this snapshot, plus `entries` later
    /// entries whose payloads have `bytes` in total.
    pub(crate) fn on_loaded(&mut self, stored: Stored, entries: u64, bytes: u64) {
        self.stored = stored;
        self.condition = Condition::Trusted;
        self.growth = Growth { entries, bytes: bytes + entries * ENTRY_BYTES };
        if self.has_stub() && !self.stores_stubs() {
            self.mode = Mode::WholeAfterStub;
        }
    }

    pub(crate) const fn on_applied(&mut self, bytes: usize) {
        self.growth.entries += 1;
        self.growth.bytes += bytes as u64 + ENTRY_BYTES;
    }

    /// Requests a snapshot. It starts once at least one entry has been applied since the last
    /// snapshot.
    pub(crate) const fn request(&mut self) {
        self.is_wanted = true;
    }

    pub(crate) const fn request_unless_saving(&mut self) {
        self.is_wanted |= !self.is_writing();
    }

    pub(crate) const fn is_wanted(&self) -> bool {
        self.is_wanted
    }

    /// Whether the stored snapshot is whole, includes this entry, and has not proved unreadable.
    pub(crate) fn has_whole(&self, index: Index) -> bool {
        index <= self.last() && !self.has_stub() && !self.is_unreadable()
    }

    /// As `has_whole`, but not while the snapshot is being verified.
    pub(crate) fn has_intact(&self, index: Index) -> bool {
        self.has_whole(index) && self.condition == Condition::Trusted
    }

    pub(crate) fn is_unreadable(&self) -> bool {
        self.condition == Condition::Unreadable
    }

    /// Whether the stored snapshot ends at this index and is being verified.
    pub(crate) fn is_in_check(&self, index: Index) -> bool {
        index == self.last() && self.condition == Condition::InCheck
    }

    /// Marks the stored snapshot as being verified. Returns `false` if there is no snapshot, or if
    /// it is already being verified or known to be unreadable.
    pub(crate) fn begin_check(&mut self) -> bool {
        let begins = self.last().0 > 0 && self.condition == Condition::Trusted;
        if begins {
            self.condition = Condition::InCheck;
        }
        begins
    }

    /// Whether `verify` should read the stored snapshot now. If so, the read counts as done.
    pub(crate) fn may_check_for_verify(&mut self, now: Duration) -> bool {
        let may = now >= self.pauses.check_after;
        if may {
            let seconds = self.stored.bytes as f64 / CHECKED_BYTES_PER_SECOND as f64;
            self.pauses.check_after = now + Duration::from_secs_f64(seconds);
        }
        may
    }

    pub(crate) const fn on_intact(&mut self) {
        self.condition = Condition::Trusted;
    }

    /// Requests a new snapshot to replace an unreadable one.
    pub(crate) fn request_replacement(&mut self, now: Duration, pause: Duration) {
        self.condition = Condition::Unreadable;
        self.request_unless_saving();
        self.pauses.retry_after = self.pauses.retry_after.max(self.pauses.replace_after);
        self.pauses.replace_after = now.max(self.pauses.replace_after).saturating_add(pause);
    }

    /// Whether a snapshot exists or is being written.
    pub(crate) const fn has_any(&self) -> bool {
        self.last().0 > 0 || self.is_writing()
    }

    /// The growth of the log, in bytes, that triggers the next snapshot at the latest.
    pub(crate) fn interval_bytes(&self, options: &Options) -> u64 {
        options.snapshot_bytes.max(self.stored.bytes)
    }

    /// Whether the log has grown enough since the last snapshot, or a snapshot was requested.
    pub(crate) fn is_due(&self, options: &Options) -> bool {
        let is_due = self.growth.bytes
            >= self.stagger.bytes(self.interval_bytes(options), self.last())
            || self.growth.entries >= self.stagger.entries(options.snapshot_entries, self.last())
            || self.is_wanted;
        is_due && self.has_news()
    }

    pub(super) fn may_begin(&self, now: Duration) -> bool {
        !self.is_writing() && now >= self.pauses.retry_after
    }

    /// Whether a snapshot was requested, and can be taken without waiting for another entry to be
    /// applied.
    pub(crate) fn is_pending(&self) -> bool {
        self.is_wanted && self.has_news()
    }

    /// Whether a new snapshot would be useful: entries were applied since the stored snapshot, or
    /// that is unreadable, or it is not of the periodic kind.
    fn has_news(&self) -> bool {
        let is_other_kind = if self.stores_stubs() { self.has_copy() } else { self.has_stub() };
        self.growth.entries > 0 || self.is_unreadable() || is_other_kind
    }

    /// Records that the `persist` before a snapshot has begun.
    pub(crate) const fn on_begun(&mut self, kind: Kind) {
        self.saving = Saving::Persisting(kind);
    }

    /// Records that the writing of a snapshot has begun. `is_frozen` is whether it is written from
    /// a copy of the state.
    pub(crate) fn on_writing(&mut self, kind: Kind, last_command: u64, is_frozen: bool) {
        self.stagger.pauses_nobody = is_frozen || self.stores_stubs();
        let covers = take(&mut self.growth);
        let was_wanted = take(&mut self.is_wanted);
        self.saving = Saving::Writing { kind, last_command, covers, was_wanted };
    }

    pub(crate) fn on_failed(&mut self, retry_after: Duration) {
        self.on_given_up();
        self.is_wanted = true;
        self.pauses.retry_after = retry_after;
    }

    /// Continues as if the last snapshot had never been begun.
    pub(crate) fn on_given_up(&mut self) {
        if let Saving::Writing { covers, was_wanted, .. } = take(&mut self.saving) {
            self.is_wanted |= was_wanted;
            self.growth.entries += covers.entries;
            self.growth.bytes += covers.bytes;
        }
    }

    /// Called when a snapshot from the leader has superseded the one being written.
    pub(crate) const fn on_overtaken(&mut self) {
        self.saving = Saving::Nothing;
    }

    /// Called when the disk has space again, so that a failed snapshot is retried immediately.
    pub(crate) const fn on_room(&mut self) {
        self.pauses.retry_after = Duration::ZERO;
    }

    /// Records a newly stored snapshot. Returns the index after which entries are held for members.
    pub(crate) fn on_stored(
        &mut self,
        index: Index,
        bytes: u64,
        peers: &[PeerStatus],
        receivers: &Receivers,
    ) -> Index {
        if let Saving::Writing { kind, last_command, covers, .. } = take(&mut self.saving) {
            let last_command = Some(last_command);
            self.stored = Stored { index, bytes, kind, last_command };
            self.condition = Condition::Trusted;
            self.holds.review(index, covers, peers, receivers);
        }
        self.holds.held_after(peers).unwrap_or(index)
    }

    /// Retains the log for a member that is being sent the snapshot at `index`. Stubs are frequent,
    /// so the hold is reviewed only as often as whole snapshots would be taken.
    pub(crate) fn hold_for(&mut self, member: MemberId, index: Index, options: &Options) {
        let whole = Growth { entries: options.snapshot_entries, bytes: self.stored.bytes };
        let interval = if self.stores_stubs() { whole } else { Growth::default() };
        self.holds.hold(member, index, interval);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Stores the next snapshot that is due, and returns after how many entries it was.
    fn entries_until_due(schedule: &mut Schedule, options: &Options) -> u64 {
        while !schedule.is_due(options) {
            (0..1000).for_each(|_| schedule.on_applied(0));
        }
        let entries = schedule.growth.entries;
        schedule.on_writing(Kind::Whole, 0, false);
        schedule.on_stored(schedule.last().plus(entries), 0, &[], &Receivers::default());
        entries
    }

    #[test]
    fn the_default_limit_for_entries_differs_between_voters_and_a_lower_one_does_not() {
        let voters = [10, 20, 30].map(MemberId);
        let mut options = Options::new(1, [(1, "one")]);
        let counts = |options: &Options| {
            let mut counts = voters.map(|own| {
                let mut schedule = Schedule::default();
                schedule.stagger.on_voters(own, &voters);
                entries_until_due(&mut schedule, options)
            });
            counts.sort_unstable();
            counts
        };
        let [first, second, third] = counts(&options);
        assert!(first >= 750_000 && third <= 1_000_000, "{first} and {third}");
        assert!((second - first).min(third - second) > 80_000, "{first}, {second} and {third}");
        options.snapshot_entries = 999_000;
        assert_eq!(counts(&options), [999_000; 3]);
    }

    #[test]
    fn a_failed_snapshot_leaves_the_growth_as_it_was() {
        let mut schedule = Schedule::default();
        schedule.on_applied(100);
        schedule.on_writing(Kind::Whole, 0, true);
        schedule.on_failed(Duration::ZERO);
        assert_eq!((schedule.growth.entries, schedule.growth.bytes), (1, 100 + ENTRY_BYTES));
    }
}
