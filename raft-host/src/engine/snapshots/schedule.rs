//! When a group makes a snapshot, and how much of the log it may drop then.

use std::time::Duration;

use raftcore::progress::State as ProgressState;
use raftcore::{Index, PeerStatus};

use super::budget::Candidate;
use crate::engine::ids::{GroupId, MemberId};
use crate::options::Options;

/// What an entry takes in the log besides its data.
pub(crate) const ENTRY_BYTES: u64 = 32;

/// What is known of the file of the stored snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Condition {
    #[default]
    Trusted,
    /// A job reads it.
    InCheck,
    Unreadable,
}

#[derive(Debug, Default)]
pub(crate) struct Schedule {
    /// The last entry of the stored snapshot, and its size.
    last: Index,
    last_bytes: u64,
    /// The last command in the stored snapshot, if that is known, and in the one being written.
    pub(crate) last_command: Option<u64>,
    saving_command: u64,
    /// What was applied since the last snapshot began.
    entries: u64,
    bytes: u64,
    is_saving: bool,
    /// Whether one is needed that is newer than the last.
    is_wanted: bool,
    retry_after: Duration,
    condition: Condition,
    /// An unreadable snapshot is not replaced before this moment: the last one just was.
    replace_after: Duration,
    held: Vec<Hold>,
}

impl Schedule {
    pub(crate) const fn last(&self) -> Index {
        self.last
    }

    pub(crate) const fn log_bytes(&self) -> u64 {
        self.bytes
    }

    /// How large the next snapshot may be.
    pub(crate) const fn expected_bytes(&self) -> u64 {
        self.last_bytes + self.bytes
    }

    /// What another snapshot would free, unless one is under way.
    pub(crate) fn as_candidate(&self, group: GroupId) -> Option<Candidate> {
        let candidate = Candidate { group, log_bytes: self.bytes, snapshot_bytes: self.last_bytes };
        (!self.is_saving && !self.is_wanted).then_some(candidate)
    }

    /// Notes that the state was loaded from this snapshot, plus these entries and bytes after it.
    pub(crate) const fn on_loaded(
        &mut self,
        last: Index,
        last_bytes: u64,
        entries: u64,
        bytes: u64,
    ) {
        (self.last, self.last_bytes, self.entries, self.bytes) = (last, last_bytes, entries, bytes);
        self.condition = Condition::Trusted;
    }

    pub(crate) const fn on_applied(&mut self, bytes: usize) {
        self.entries += 1;
        self.bytes += bytes as u64 + ENTRY_BYTES;
    }

    /// Asks for a snapshot as soon as an entry was applied since the last one.
    pub(crate) const fn request(&mut self) {
        self.is_wanted = true;
    }

    pub(crate) const fn is_wanted(&self) -> bool {
        self.is_wanted
    }

    /// Whether the stored snapshot has this entry, and is neither in doubt nor unreadable.
    pub(crate) fn has_intact(&self, index: Index) -> bool {
        index <= self.last && self.condition == Condition::Trusted
    }

    pub(crate) fn is_unreadable(&self) -> bool {
        self.condition == Condition::Unreadable
    }

    /// Whether the snapshot with this last entry is the stored one, and is being checked.
    pub(crate) fn is_in_check(&self, index: Index) -> bool {
        index == self.last && self.condition == Condition::InCheck
    }

    /// Returns whether a check begins: there is a snapshot, and no reason yet to doubt it.
    pub(crate) fn begin_check(&mut self) -> bool {
        let begins = self.last.0 > 0 && self.condition == Condition::Trusted;
        if begins {
            self.condition = Condition::InCheck;
        }
        begins
    }

    pub(crate) const fn on_intact(&mut self) {
        self.condition = Condition::Trusted;
    }

    /// Asks for a new snapshot in place of an unreadable one.
    pub(crate) fn request_replacement(&mut self, now: Duration, pause: Duration) {
        self.condition = Condition::Unreadable;
        self.is_wanted |= !self.is_saving;
        self.retry_after = self.retry_after.max(self.replace_after);
        self.replace_after = now.max(self.replace_after).saturating_add(pause);
    }

    /// Whether the stored snapshot is to be replaced, and no entry was applied since.
    pub(crate) fn lacks_entry_for_replacement(&self) -> bool {
        self.is_unreadable() && self.entries == 0 && !self.is_saving
    }

    /// Whether a snapshot exists or is being written.
    pub(crate) const fn has_any(&self) -> bool {
        self.last.0 > 0 || self.is_saving
    }

    /// By how much the log grows between two snapshots.
    pub(crate) fn interval_bytes(&self, options: &Options) -> u64 {
        options.snapshot_bytes.max(self.last_bytes)
    }

    pub(crate) fn is_due(&self, options: &Options, is_space_short: bool, now: Duration) -> bool {
        let is_due = self.bytes >= self.interval_bytes(options)
            || self.entries >= options.snapshot_entries
            || self.is_wanted
            || is_space_short;
        is_due && self.has_news() && !self.is_saving && now >= self.retry_after
    }

    /// Whether a snapshot is wanted, and waits for something other than an entry.
    pub(crate) fn is_pending(&self) -> bool {
        self.is_wanted && self.has_news()
    }

    /// Whether another snapshot would be better than the stored one.
    fn has_news(&self) -> bool {
        self.entries > 0 || self.is_unreadable()
    }

    /// A snapshot with this last command is being written.
    pub(crate) const fn on_begun(&mut self, command: u64) {
        self.saving_command = command;
        (self.is_saving, self.is_wanted, self.entries, self.bytes) = (true, false, 0, 0);
    }

    pub(crate) const fn on_failed(&mut self, retry_after: Duration) {
        (self.is_saving, self.is_wanted, self.retry_after) = (false, true, retry_after);
        self.entries += 1;
    }

    /// A snapshot from the leader has overtaken the one that was being written.
    pub(crate) const fn on_overtaken(&mut self) {
        self.is_saving = false;
    }

    /// The disk has got room, so a snapshot that has failed is tried again at once.
    pub(crate) const fn on_room(&mut self) {
        self.retry_after = Duration::ZERO;
    }

    /// A snapshot is stored. Returns up to which entry the log may be dropped: up to the snapshot
    /// before it, so that a member that is a little behind needs none, and never what a member
    /// needs after its snapshot while it catches up.
    pub(crate) fn on_stored(&mut self, index: Index, bytes: u64, peers: &[PeerStatus]) -> Index {
        let before = std::mem::replace(&mut self.last, index);
        (self.is_saving, self.last_bytes, self.condition) = (false, bytes, Condition::Trusted);
        self.last_command = Some(self.saving_command);
        self.held.retain_mut(|hold| {
            let Some(peer) = hold.peer(peers) else { return false };
            hold.from = peer.progress.match_index().max(hold.from);
            if matches!(peer.progress.state(), ProgressState::Snapshot { .. }) {
                return true;
            }
            // A member that falls further behind would keep an ever longer log.
            let lag = index.since(hold.from.min(index));
            let gains = hold.lag.replace(lag).is_none_or(|earlier| lag < earlier);
            lag > 0 && gains && peer.progress.is_recent_active()
        });
        // A replacement with the same last entry frees nothing.
        let before = if before == index { Index::ZERO } else { before };
        self.held.iter().map(|hold| hold.from).fold(before, Index::min)
    }

    /// The entry after which a member needs the log: one that gets a snapshot, or gets entries.
    pub(crate) fn needed_after(&self, peers: &[PeerStatus]) -> Option<Index> {
        let from = |hold: &Hold| Some(hold.peer(peers)?.progress.match_index().max(hold.from));
        let progress = peers.iter().map(|peer| &peer.progress);
        let following = progress.filter(|it| matches!(it.state(), ProgressState::Replicate { .. }));
        following.map(|it| it.match_index()).chain(self.held.iter().filter_map(from)).min()
    }

    /// A member is being sent the snapshot with this last entry.
    pub(crate) fn hold(&mut self, member: MemberId, index: Index) {
        self.release(member);
        self.held.push(Hold { member, from: index, lag: None });
    }

    /// The log is no longer kept for this member.
    pub(crate) fn release(&mut self, member: MemberId) {
        self.held.retain(|hold| hold.member != member);
    }
}

/// A member that got a snapshot. What follows it stays in the log while the member catches up.
#[derive(Debug)]
struct Hold {
    member: MemberId,
    from: Index,
    /// How many entries it lacked of the last snapshot that was made after its own had arrived.
    lag: Option<u64>,
}

impl Hold {
    fn peer<'a>(&self, peers: &'a [PeerStatus]) -> Option<&'a PeerStatus> {
        peers.iter().find(|peer| MemberId::from(peer.id) == self.member)
    }
}
