//! The calls of a group that concern this member: its leadership, its snapshot, and its end.

use crate::calls::{Callback, check_may_wait};
use crate::engine::{Ask, OperationKind};
use crate::error::Error;
use crate::group::{Group, converting, number};
use crate::pending::Pending;

impl Group {
    /// Transfers leadership to a host, and returns when that host leads.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when it does not vote, or has not
    /// taken over in time.
    pub fn transfer_leadership(&self, host: u64) -> Result<(), Error> {
        check_may_wait()?;
        self.transfer_leadership_async(host).wait()
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), without waiting.
    pub fn transfer_leadership_async(&self, host: u64) -> Pending<()> {
        Pending::of(|callback| self.transfer_leadership_with(host, callback))
    }

    /// As [`transfer_leadership`](Self::transfer_leadership), with a callback for the answer.
    pub fn transfer_leadership_with(&self, host: u64, callback: Callback<()>) {
        self.ask(Ask::Transfer(host), converting(callback, drop));
    }

    /// Returns when another member leads. If this one does, it hands over to the voter that has
    /// most of the log.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when this member is the only
    /// voter, or no other has taken over in time.
    pub fn hand_over(&self) -> Result<(), Error> {
        check_may_wait()?;
        self.hand_over_async().wait()
    }

    /// As [`hand_over`](Self::hand_over), without waiting.
    pub fn hand_over_async(&self) -> Pending<()> {
        Pending::of(|callback| self.hand_over_with(callback))
    }

    /// As [`hand_over`](Self::hand_over), with a callback for the answer.
    pub fn hand_over_with(&self, callback: Callback<()>) {
        self.start(OperationKind::HandOver, converting(callback, drop));
    }

    /// Returns the term in which this member leads with a current state, or zero if it does not,
    /// as soon as that differs from `known_term`. Terms only rise, so a term is a fencing token.
    ///
    /// A term ends early for the watches when a leader task fails, or the host stalls in its disk.
    /// It never comes back: the member hands over, or begins a new term.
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

    /// As [`watch_leadership`](Self::watch_leadership), with a callback for the answer.
    pub fn watch_leadership_with(&self, known_term: u64, callback: Callback<u64>) {
        self.start(OperationKind::WatchLeadership(known_term), converting(callback, number));
    }

    /// Waits until this member can stop without costing the group its quorum: enough other voters
    /// have answered, and have applied what this member knew to be committed.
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
    /// [`index`](Self::index) that the snapshot contains. If the stored one has it all, that is
    /// read, and made again if it is damaged.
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

    /// As [`snapshot`](Self::snapshot), with a callback for the answer.
    pub fn snapshot_with(&self, callback: Callback<u64>) {
        self.start(OperationKind::Snapshot, converting(callback, number));
    }

    /// Closes the group on this host, for all its handles. It hands leadership over first, for two
    /// election timeouts at most, and lets a durable state machine persist. Calls that wait get
    /// errors. After `Ok` the state machine is dropped, and the group can be opened again,
    /// with a new state machine and new handles.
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

    /// As [`close`](Self::close), with a callback for the answer.
    pub fn close_with(&self, callback: Callback<()>) {
        self.start(OperationKind::Close { deletes: false }, converting(callback, drop));
    }

    /// As [`close`](Self::close), and deletes this host's log and snapshot of the group for good.
    /// The other members keep theirs. If they are to continue, remove this host first.
    ///
    /// This host never founds a group with this id again. If it opens one, it waits to be added.
    ///
    /// # Errors
    /// As [`close`](Self::close).
    pub fn delete(&self) -> Result<(), Error> {
        check_may_wait()?;
        self.delete_async().wait()
    }

    /// As [`delete`](Self::delete), without waiting.
    pub fn delete_async(&self) -> Pending<()> {
        Pending::of(|callback| self.delete_with(callback))
    }

    /// As [`delete`](Self::delete), with a callback for the answer.
    pub fn delete_with(&self, callback: Callback<()>) {
        self.start(OperationKind::Close { deletes: true }, converting(callback, drop));
    }
}
