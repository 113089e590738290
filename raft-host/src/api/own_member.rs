//! The `Group` methods that concern this member: leadership, snapshots, closing and deleting.

use crate::api::group::{Group, converting, number};
use crate::engine::Ask;
use crate::runtime::calls::Callback;
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::Error;

impl Group {
    /// Transfers leadership to a host, and returns when that host leads.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when that host is not a voter, or
    /// has not taken over in time.
    pub fn transfer_leadership(&self, host: u64) -> Result<(), Error> {
        blocking(|| self.transfer_leadership_async(host))
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), without waiting.
    pub fn transfer_leadership_async(&self, host: u64) -> Pending<()> {
        Pending::of(|callback| self.transfer_leadership_with(host, callback))
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), with a callback for the result.
    pub fn transfer_leadership_with(&self, host: u64, callback: Callback<()>) {
        self.start(Ask::Transfer(host), converting(callback, drop));
    }

    /// Waits until another member is the leader. If this member leads, it transfers leadership to
    /// the healthiest other voter, preferably one that is not being removed, and reaches a
    /// majority.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if this member is the only
    /// voter, or if no other voter becomes leader before the timeout.
    pub fn hand_over(&self) -> Result<(), Error> {
        blocking(|| self.hand_over_async())
    }

    /// As [`hand_over`](Self::hand_over), without waiting.
    pub fn hand_over_async(&self) -> Pending<()> {
        Pending::of(|callback| self.hand_over_with(callback))
    }

    /// As [`hand_over`](Self::hand_over), with a callback for the result.
    pub fn hand_over_with(&self, callback: Callback<()>) {
        self.start(Ask::HandOver, converting(callback, drop));
    }

    /// Waits until this member's leader term differs from `known_term`, and returns the new value.
    /// The leader term is the current term if this member leads and has caught up, and zero
    /// otherwise. Terms only increase, so a term can serve as a fencing token.
    ///
    /// The returned value drops to zero at once if the task passed to [`lead`](Self::lead) fails or
    /// the disk stalls. Raft's own term is unaffected, and the member may not have stepped down
    /// yet. The member then either hands over leadership or starts a new term. For example, if the
    /// value drops from 5 to zero, it never becomes 5 again.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if the timeout expires.
    /// Repeat the call to keep watching.
    pub fn watch_leadership(&self, known_term: u64) -> Result<u64, Error> {
        blocking(|| self.watch_leadership_async(known_term))
    }

    /// As [`watch_leadership`](Self::watch_leadership), without waiting.
    pub fn watch_leadership_async(&self, known_term: u64) -> Pending<u64> {
        Pending::cancellable(&self.link, |callback| {
            self.watch_leadership_with(known_term, callback);
        })
    }

    /// As [`watch_leadership`](Self::watch_leadership), with a callback for the result.
    pub fn watch_leadership_with(&self, known_term: u64, callback: Callback<u64>) {
        self.start(Ask::WatchLeadership(known_term), converting(callback, number));
    }

    /// Waits until this member can stop without the group losing its quorum. Enough other voters
    /// must have responded, and have applied every entry that this member knew to be committed when
    /// the call started.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if the timeout expires, or
    /// immediately if the other voters are too few to be a majority.
    pub fn wait_until_safe_to_stop(&self) -> Result<(), Error> {
        blocking(|| self.wait_until_safe_to_stop_async())
    }

    /// As [`wait_until_safe_to_stop`](Self::wait_until_safe_to_stop), without waiting.
    pub fn wait_until_safe_to_stop_async(&self) -> Pending<()> {
        Pending::cancellable(&self.link, |callback| self.wait_until_safe_to_stop_with(callback))
    }

    /// As [`wait_until_safe_to_stop`](Self::wait_until_safe_to_stop), with a callback.
    pub fn wait_until_safe_to_stop_with(&self, callback: Callback<()>) {
        self.start(Ask::WaitUntilSafeToStop, converting(callback, drop));
    }

    /// Stores a snapshot of everything that this member has applied. Returns the
    /// [`index`](Self::index) of the last command in the snapshot. If the stored snapshot is
    /// already up to date, it is verified, and rewritten if it is corrupt.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when the state machine's `save`
    /// method or the disk fails; [`ErrorKind::OutcomeUnknown`](crate::ErrorKind::OutcomeUnknown) at
    /// the timeout.
    pub fn snapshot(&self) -> Result<u64, Error> {
        blocking(|| self.snapshot_async())
    }

    /// As [`snapshot`](Self::snapshot), without waiting.
    pub fn snapshot_async(&self) -> Pending<u64> {
        Pending::of(|callback| self.snapshot_with(callback))
    }

    /// As [`snapshot`](Self::snapshot), with a callback for the result.
    pub fn snapshot_with(&self, callback: Callback<u64>) {
        self.start(Ask::Snapshot, converting(callback, number));
    }

    /// Closes the group on this host, for all its handles. The member first transfers leadership,
    /// waiting at most two election timeouts, and lets a durable state machine persist its state.
    /// Pending calls fail. Once the call returns `Ok`, the state machine has been dropped, and the
    /// group can be opened again with a new state machine and new handles.
    ///
    /// # Errors
    /// Returns [`ErrorKind::OutcomeUnknown`](crate::ErrorKind::OutcomeUnknown) if the timeout
    /// expires. The group then closes once its state machine's current call returns. `close` can be
    /// called again.
    pub fn close(&self) -> Result<(), Error> {
        blocking(|| self.close_async())
    }

    /// As [`close`](Self::close), without waiting.
    pub fn close_async(&self) -> Pending<()> {
        Pending::of(|callback| self.close_with(callback))
    }

    /// As [`close`](Self::close), with a callback for the result.
    pub fn close_with(&self, callback: Callback<()>) {
        self.start(Ask::CloseGroup { deletes: false }, converting(callback, drop));
    }

    /// As [`close`](Self::close), and permanently deletes this host's log and snapshot of the
    /// group. The other members keep their data. If the group should continue on them, remove this
    /// host from the group first.
    ///
    /// After the deletion, this host never bootstraps a group with the same id again. If the
    /// application opens that id again, the host waits until it is added to the group as a member.
    ///
    /// # Errors
    /// Fails with the same errors as [`close`](Self::close).
    pub fn delete(&self) -> Result<(), Error> {
        blocking(|| self.delete_async())
    }

    /// As [`delete`](Self::delete), without waiting.
    pub fn delete_async(&self) -> Pending<()> {
        Pending::of(|callback| self.delete_with(callback))
    }

    /// As [`delete`](Self::delete), with a callback for the result.
    pub fn delete_with(&self, callback: Callback<()>) {
        self.start(Ask::CloseGroup { deletes: true }, converting(callback, drop));
    }
}
