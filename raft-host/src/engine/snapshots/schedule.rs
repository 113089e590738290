//! Decides when a group takes a snapshot, and how much of the log it may then compact.

use std::time::Duration;

use raftcore::progress::State as ProgressState;
use raftcore::{Index, PeerStatus, Status};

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

#[derive(Debug, Default)]
pub(crate) struct Schedule {
    /// `last` is the index of the last entry that the stored snapshot covers. `last_bytes` is the
    /// size of that snapshot.
    last: Index,
    last_bytes: u64,
    /// Whether the stored snapshot is a stub, and whether the latest one that was begun is.
    pub(crate) is_stub: bool,
    pub(crate) saves_stub: bool,
    /// Whether periodic snapshots are stubs. `running::on_demand` then decides which kind is due.
    pub(crate) stores_stubs: bool,
    /// Whether a crash now could leave a stub as the stored snapshot.
    pub(crate) may_leave_stub: bool,
    /// `last_command` is the index of the last command in the stored snapshot, if known.
    /// `saving_command` is the index of the last command in the snapshot being written.
    pub(crate) last_command: Option<u64>,
    saving_command: u64,
    /// The entries and bytes applied since the last snapshot started.
    entries: u64,
    bytes: u64,
    /// `entries`, `bytes` and `is_wanted` as they were when the last snapshot started.
    before_saving: (u64, u64, bool),
    pub(crate) stagger: Stagger,
    is_saving: bool,
    /// Whether a newer snapshot was requested.
    is_wanted: bool,
    retry_after: Duration,
    condition: Condition,
    /// The earliest time at which an unreadable snapshot may next be replaced by a new one. This
    /// limits the rate of replacements.
    replace_after: Duration,
    /// The earliest time at which `verify` reads the stored snapshot again.
    check_after: Duration,
    held: Vec<Hold>,
}

impl Schedule {
    pub(crate) const fn last(&self) -> Index {
        self.last
    }

    /// The expected size of the next snapshot.
    pub(crate) const fn expected_bytes(&self) -> u64 {
        self.last_bytes + self.bytes
    }

    /// The free space that a whole snapshot of this size needs.
    pub(crate) const fn room_for(&self, bytes: u64, options: &Options) -> u64 {
        bytes.saturating_add(if self.stores_stubs { options.log.reserve_bytes } else { 0 })
    }

    /// How much log another snapshot would free. Zero if one is requested or in progress.
    pub(crate) const fn bytes_to_free(&self) -> u64 {
        if self.is_saving || self.is_wanted { 0 } else { self.bytes }
    }

    /// Records that the state was loaded: it consists of the snapshot that ends at `last`, plus
    /// `entries` later entries whose payloads have `bytes` in total.
    pub(crate) const fn on_loaded(
        &mut self,
        last: Index,
        last_bytes: u64,
        entries: u64,
        bytes: u64,
    ) {
        self.last = last;
        self.last_bytes = last_bytes;
        self.is_stub = false;
        self.entries = entries;
        self.bytes = bytes + entries * ENTRY_BYTES;
        self.condition = Condition::Trusted;
    }

    pub(crate) const fn on_applied(&mut self, bytes: usize) {
        self.entries += 1;
        self.bytes += bytes as u64 + ENTRY_BYTES;
    }

    /// Requests a snapshot. It starts once at least one entry has been applied since the last
    /// snapshot.
    pub(crate) const fn request(&mut self) {
        self.is_wanted = true;
    }

    pub(crate) const fn request_unless_saving(&mut self) {
        self.is_wanted |= !self.is_saving;
    }

    pub(crate) const fn is_wanted(&self) -> bool {
        self.is_wanted
    }

    /// Whether the stored snapshot is whole, includes this entry, and has not proved unreadable.
    pub(crate) fn has_whole(&self, index: Index) -> bool {
        index <= self.last && !self.is_stub && !self.is_unreadable()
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
        index == self.last && self.condition == Condition::InCheck
    }

    /// Marks the stored snapshot as being verified. Returns `false` if there is no snapshot, or if
    /// it is already being verified or known to be unreadable.
    pub(crate) fn begin_check(&mut self) -> bool {
        let begins = self.last.0 > 0 && self.condition == Condition::Trusted;
        if begins {
            self.condition = Condition::InCheck;
        }
        begins
    }

    /// Whether `verify` should read the stored snapshot now. If so, the read counts as done.
    pub(crate) fn may_check_for_verify(&mut self, now: Duration) -> bool {
        let may = now >= self.check_after;
        if may {
            let seconds = self.last_bytes as f64 / CHECKED_BYTES_PER_SECOND as f64;
            self.check_after = now + Duration::from_secs_f64(seconds);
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
        self.retry_after = self.retry_after.max(self.replace_after);
        self.replace_after = now.max(self.replace_after).saturating_add(pause);
    }

    /// Whether the stored snapshot is unreadable, no replacement is being written, and no entry has
    /// been applied since the snapshot was taken. A replacement would then have the same index as
    /// the unreadable snapshot.
    pub(crate) fn lacks_entry_for_replacement(&self, applied: Index) -> bool {
        // `on_failed` counts an entry, although a stub can begin without a new one.
        let lacks_entry = self.entries == 0 || self.stores_stubs && applied == self.last;
        self.is_unreadable() && lacks_entry && !self.is_saving
    }

    /// Whether a snapshot exists or is being written.
    pub(crate) const fn has_any(&self) -> bool {
        self.last.0 > 0 || self.is_saving
    }

    /// The growth of the log, in bytes, that triggers the next snapshot at the latest.
    pub(crate) fn interval_bytes(&self, options: &Options) -> u64 {
        options.snapshot_bytes.max(self.last_bytes)
    }

    pub(crate) fn is_due(&self, options: &Options, now: Duration) -> bool {
        let is_due = self.bytes >= self.stagger.bytes(self.interval_bytes(options), self.last)
            || self.entries >= self.stagger.entries(options.snapshot_entries, self.last)
            || self.is_wanted;
        is_due && self.has_news() && self.may_begin(now)
    }

    pub(crate) fn may_begin(&self, now: Duration) -> bool {
        !self.is_saving && now >= self.retry_after
    }

    /// Whether a snapshot was requested, and can be taken without waiting for another entry to be
    /// applied.
    pub(crate) fn is_pending(&self) -> bool {
        self.is_wanted && self.has_news()
    }

    /// Whether a new snapshot would be useful: entries were applied since the stored snapshot, or
    /// the stored snapshot is unreadable, or it is a stub and the next one will be whole.
    fn has_news(&self) -> bool {
        self.entries > 0 || self.is_unreadable() || self.is_stub && !self.stores_stubs
    }

    /// Records that the writing of a snapshot has begun. `command` is the index of the last command
    /// that the snapshot includes. `is_frozen` is whether it is written from a copy of the state.
    pub(crate) const fn on_begun(&mut self, command: u64, is_frozen: bool) {
        self.stagger.pauses_nobody = is_frozen || self.stores_stubs;
        self.saving_command = command;
        self.before_saving = (self.entries, self.bytes, self.is_wanted);
        self.is_saving = true;
        self.is_wanted = false;
        self.entries = 0;
        self.bytes = 0;
    }

    pub(crate) const fn on_failed(&mut self, retry_after: Duration) {
        self.is_saving = false;
        self.is_wanted = true;
        self.retry_after = retry_after;
        self.entries += 1;
    }

    /// Continues as if the last snapshot had never been begun.
    pub(crate) const fn on_given_up(&mut self) {
        let (entries, bytes, was_wanted) = self.before_saving;
        self.is_saving = false;
        self.is_wanted |= was_wanted;
        self.entries += entries;
        self.bytes += bytes;
    }

    /// Called when a snapshot from the leader has superseded the one being written.
    pub(crate) const fn on_overtaken(&mut self) {
        self.is_saving = false;
    }

    /// Called when the disk has space again, so that a failed snapshot is retried immediately.
    pub(crate) const fn on_room(&mut self) {
        self.retry_after = Duration::ZERO;
    }

    /// Records a newly stored snapshot, and returns the index up to which the log may be compacted.
    /// The entries after the previous snapshot are kept, so that a slightly lagging member needs no
    /// snapshot transfer. If a member is catching up from a snapshot that it was sent, the entries
    /// that it still needs are also kept.
    pub(crate) fn on_stored(&mut self, index: Index, bytes: u64, peers: &[PeerStatus]) -> Index {
        let before = std::mem::replace(&mut self.last, index);
        self.is_saving = false;
        self.last_bytes = bytes;
        self.is_stub = self.saves_stub;
        self.condition = Condition::Trusted;
        self.last_command = Some(self.saving_command);
        self.held.retain_mut(|hold| {
            let Some(peer) = hold.member.progress_in(peers) else { return false };
            hold.from = peer.progress.match_index().max(hold.from);
            if matches!(peer.progress.state(), ProgressState::Snapshot { .. }) {
                return true;
            }
            // Keep retaining the log for this member only while its lag is shrinking. Retaining it
            // for a member that never catches up would let the log grow without bound.
            let lag = index.since(hold.from.min(index));
            let gains = hold.lag.replace(lag).is_none_or(|earlier| lag < earlier);
            lag > 0 && gains && peer.progress.is_recent_active()
        });
        // If the new snapshot has the same index as the previous one, the log has not advanced
        // between them. Do not compact any further in that case.
        let before = if before == index { Index::ZERO } else { before };
        self.held.iter().map(|hold| hold.from).fold(before, Index::min)
    }

    /// Returns the index after which log entries must be kept, so that lagging members can catch
    /// up. This covers members that were sent a snapshot, members in normal replication, and probed
    /// members that are in contact and need no snapshot.
    pub(crate) fn needed_after(&self, status: &Status) -> Option<Index> {
        let peers = &status.progress;
        let from = |hold: &Hold| {
            Some(hold.member.progress_in(peers)?.progress.match_index().max(hold.from))
        };
        let progress = peers.iter().map(|peer| &peer.progress);
        let following = progress.filter(|it| match it.state() {
            // A member is probed after each new connection. If its next entry is already gone,
            // keeping the later entries would only take space.
            ProgressState::Probe => {
                it.is_recent_active() && it.match_index().next() >= status.first_index
            }
            state => matches!(state, ProgressState::Replicate { .. }),
        });
        following.map(|it| it.match_index()).chain(self.held.iter().filter_map(from)).min()
    }

    /// Retains the log after `index` for a member that is being sent the snapshot at that index.
    pub(crate) fn hold(&mut self, member: MemberId, index: Index) {
        self.release(member);
        self.held.push(Hold { member, from: index, lag: None });
    }

    /// Stops retaining log entries for this member to catch up.
    pub(crate) fn release(&mut self, member: MemberId) {
        self.held.retain(|hold| hold.member != member);
    }
}

/// A member that was sent a snapshot. The entries after that snapshot stay in the log while the
/// member catches up.
#[derive(Debug)]
struct Hold {
    member: MemberId,
    from: Index,
    /// The member's lag, in entries, measured each time the leader stores a new snapshot. `None`
    /// until the first measurement after the snapshot transfer to this member has ended.
    lag: Option<u64>,
}

#[cfg(test)]
mod tests {
    use raftcore::{
        AppendResponse, Body, ConfState, Config, MemoryStorage, Message, Node, NodeId, VoteResponse,
    };

    use super::*;

    fn respond(leader: &mut Node<MemoryStorage>, from: u64, body: Body) {
        let (to, term) = (leader.id(), leader.status().hard_state.term);
        leader.step(Message { to, from: NodeId::new(from).unwrap(), term, body }).unwrap();
    }

    fn drain(node: &mut Node<MemoryStorage>) {
        while let Some(ready) = node.ready().unwrap() {
            node.storage_mut().persist(&ready).unwrap();
            node.advance(ready).unwrap();
        }
    }

    /// Stores the next snapshot that is due, and returns after how many entries it was.
    fn entries_until_due(schedule: &mut Schedule, options: &Options) -> u64 {
        while !schedule.is_due(options, Duration::ZERO) {
            (0..1000).for_each(|_| schedule.on_applied(0));
        }
        let entries = schedule.entries;
        schedule.on_begun(0, false);
        schedule.on_stored(schedule.last.plus(entries), 0, &[]);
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
    fn a_failed_stub_does_not_count_as_a_later_entry() {
        let mut schedule = Schedule { stores_stubs: true, last: Index(7), ..Schedule::default() };
        schedule.on_begun(0, true);
        schedule.on_failed(Duration::ZERO);
        schedule.request_replacement(Duration::ZERO, Duration::ZERO);
        assert!(schedule.lacks_entry_for_replacement(Index(7)));
        schedule.on_applied(0);
        assert!(!schedule.lacks_entry_for_replacement(Index(8)));
    }

    #[test]
    fn entries_are_kept_for_a_probed_member_that_is_in_contact_and_needs_no_snapshot() {
        let mut config = Config::new(1, 1);
        config.pre_vote = false;
        let storage = MemoryStorage::with_conf_state(ConfState::with_voters(vec![1, 2, 3]));
        let mut leader = Node::new(&config, storage).unwrap();
        leader.campaign().unwrap();
        drain(&mut leader);
        respond(&mut leader, 2, Body::VoteResponse(VoteResponse::default()));
        for _ in 2..=5 {
            leader.propose("command").unwrap();
        }
        drain(&mut leader);
        let stored =
            |at| Body::AppendResponse(AppendResponse { index: Index(at), rejection: None });
        let needed = |leader: &Node<_>| Schedule::default().needed_after(&leader.status());
        respond(&mut leader, 2, stored(5));
        drain(&mut leader);
        assert_eq!(needed(&leader), Some(Index(5)), "member 3 has not answered");

        respond(&mut leader, 3, stored(2));
        leader.report_unreachable(NodeId::new(3).unwrap()).unwrap();
        assert!(matches!(leader.status().progress[2].progress.state(), ProgressState::Probe));
        leader.storage_mut().compact(Index(2)).unwrap();
        assert_eq!(needed(&leader), Some(Index(2)));
        leader.storage_mut().compact(Index(3)).unwrap();
        assert_eq!(needed(&leader), Some(Index(5)), "member 3 needs a snapshot anyway");
    }
}
