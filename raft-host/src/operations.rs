//! The `Group` methods that concern this member: leadership, snapshots, closing and deleting.

use crate::calls::{Callback, check_may_wait};
use crate::engine::{Ask, OperationKind};
use crate::error::Error;
use crate::group::{Group, converting, number};
use crate::pending::Pending;

impl Group {
    /// Transfers leadership to a host, and returns when that host leads.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when that host is not a voter, or
    /// has not taken over in time.
    pub fn transfer_leadership(&self, host: u64) -> Result<(), Error> {
        check_may_wait()?;
        self.transfer_leadership_async(host).wait()
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), without waiting.
    pub fn transfer_leadership_async(&self, host: u64) -> Pending<()> {
        Pending::of(|callback| self.transfer_leadership_with(host, callback))
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), with a callback for the result.
    pub fn transfer_leadership_with(&self, host: u64, callback: Callback<()>) {
        self.ask(Ask::Transfer(host), converting(callback, drop));
    }

    /// Returns when another member leads. If this member leads, it hands over to the healthiest
    /// other voter, preferably one that is not being removed.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when this member is the only
    /// voter, or no other voter has taken over in time.
    pub fn hand_over(&self) -> Result<(), Error> {
        check_may_wait()?;
        self.hand_over_async().wait()
    }

    /// As [`hand_over`](Self::hand_over), without waiting.
    pub fn hand_over_async(&self) -> Pending<()> {
        Pending::of(|callback| self.hand_over_with(callback))
    }

    /// As [`hand_over`](Self::hand_over), with a callback for the result.
    pub fn hand_over_with(&self, callback: Callback<()>) {
        self.start(OperationKind::HandOver, converting(callback, drop));
    }

    /// Waits until this member's leader term differs from `known_term`, and returns it. The leader
    /// term is the current term if this member leads and has caught up, and zero otherwise. Terms
    /// only increase, so a term is a fencing token.
    ///
    /// Watches see a term end early when a leader task fails, or the host stalls on its disk. That
    /// term never resumes: the member hands over, or starts a new term.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) at the timeout: call it again.
    pub fn watch_leadership(&self, known_term: u64) -> Result<u64, Error> {
        check_may_wait()?;
        self.watch_leadership_async(known_term).wait()
    }

    /// As [`watch_leadership`](Self::watch_leadership), without waiting.
    pub fn watch_leadership_async(&self, known_term: u64) -> Pending<u64> {
        Pending::cancellable(&self.link, |callback| {
            self.watch_leadership_with(known_term, callback);
        })
    }

    /// As [`watch_leadership`](Self::watch_leadership), with a callback for the result.
    pub fn watch_leadership_with(&self, known_term: u64, callback: Callback<u64>) {
        self.start(OperationKind::WatchLeadership(known_term), converting(callback, number));
    }

    /// Waits until this member can stop without costing the group its quorum: enough other voters
    /// have responded, and have applied up to the commit index that this member had when the call
    /// started.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) at the timeout, and at once if the
    /// other voters are too few to be a majority.
    pub fn wait_until_safe_to_stop(&self) -> Result<(), Error> {
        check_may_wait()?;
        self.wait_until_safe_to_stop_async().wait()
    }

    /// As [`wait_until_safe_to_stop`](Self::wait_until_safe_to_stop), without waiting.
    pub fn wait_until_safe_to_stop_async(&self) -> Pending<()> {
        Pending::cancellable(&self.link, |callback| self.wait_until_safe_to_stop_with(callback))
    }

    /// As [`wait_until_safe_to_stop`](Self::wait_until_safe_to_stop), with a callback.
    pub fn wait_until_safe_to_stop_with(&self, callback: Callback<()>) {
        self.start(OperationKind::WaitUntilSafeToStop, converting(callback, drop));
    }

    /// Stores a snapshot of everything that this member has applied. Returns the
    /// [`index`](Self::index) of the last command in the snapshot. If the stored snapshot is
    /// already up to date, it is verified, and rewritten if it is corrupt.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when `save` or the disk fails;
    /// [`ErrorKind::OutcomeUnknown`](crate::ErrorKind::OutcomeUnknown) at the timeout.
    pub fn snapshot(&self) -> Result<u64, Error> {
        check_may_wait()?;
        self.snapshot_async().wait()
    }

    /// As [`snapshot`](Self::snapshot), without waiting.
    pub fn snapshot_async(&self) -> Pending<u64> {
        Pending::of(|callback| self.snapshot_with(callback))
    }

    /// As [`snapshot`](Self::snapshot), with a callback for the result.
    pub fn snapshot_with(&self, callback: Callback<u64>) {
        self.start(OperationKind::Snapshot, converting(callback, number));
    }

    /// Closes the group on this host, for all its handles. It hands leadership over first, for two
    /// election timeouts at most, and lets a durable state machine persist. Pending calls fail.
    /// After `Ok` the state machine is dropped, and the group can be opened again, with a new state
    /// machine and new handles.
    ///
    /// # Errors
    /// [`ErrorKind::OutcomeUnknown`](crate::ErrorKind::OutcomeUnknown) at the timeout: the group
    /// closes when its state machine returns. The call can be repeated.
    pub fn close(&self) -> Result<(), Error> {
        check_may_wait()?;
        self.close_async().wait()
    }

    /// As [`close`](Self::close), without waiting.
    pub fn close_async(&self) -> Pending<()> {
        Pending::of(|callback| self.close_with(callback))
    }

    /// As [`close`](Self::close), with a callback for the result.
    pub fn close_with(&self, callback: Callback<()>) {
        self.start(OperationKind::Close { deletes: false }, converting(callback, drop));
    }

    /// As [`close`](Self::close), and permanently deletes this host's log and snapshot of the
    /// group. The other members keep their data. If they should continue, remove this host first.
    ///
    /// This host never creates a group with this id again. If it opens such a group, it waits to be
    /// added as a member.
    ///
    /// # Errors
    /// Fails with the same errors as [`close`](Self::close).
    pub fn delete(&self) -> Result<(), Error> {
        check_may_wait()?;
        self.delete_async().wait()
    }

    /// As [`delete`](Self::delete), without waiting.
    pub fn delete_async(&self) -> Pending<()> {
        Pending::of(|callback| self.delete_with(callback))
    }

    /// As [`delete`](Self::delete), with a callback for the result.
    pub fn delete_with(&self, callback: Callback<()>) {
        self.start(OperationKind::Close { deletes: true }, converting(callback, drop));
    }
}
