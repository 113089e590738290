//! The `Group` methods that involve all members' state machines: upgrading their version, comparing
//! their states, and skipping a failed command.

use crate::calls::{Answer, Callback, check_may_wait};
use crate::engine::OperationKind;
use crate::error::Error;
use crate::group::{Group, converting, number};
use crate::pending::Pending;
use crate::verification::Verification;

impl Group {
    /// Raises the group's version to this program's
    /// [`machine_version`](crate::StateMachine::machine_version), at the same log position on all
    /// members. Returns the active version. No member can be downgraded to an older program
    /// afterwards.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when a member supports only an
    /// older version, or does not respond. Otherwise as [`propose`](Self::propose); the call can
    /// always be retried.
    pub fn upgrade(&self) -> Result<u32, Error> {
        check_may_wait()?;
        self.upgrade_async().wait()
    }

    /// As [`upgrade`](Self::upgrade), without waiting.
    pub fn upgrade_async(&self) -> Pending<u32> {
        Pending::of(|callback| self.upgrade_with(callback))
    }

    /// As [`upgrade`](Self::upgrade), with a callback for the result.
    pub fn upgrade_with(&self, callback: Callback<u32>) {
        self.start(OperationKind::Upgrade, converting(callback, |answer| number(answer) as u32));
    }

    /// Compares the members' states at the same log position, by their
    /// [`state_digest`](crate::StateMachine::state_digest). Commands wait while a member computes
    /// its digest. Members that have returned no digest by the timeout are listed as silent.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when there is no leader, or this
    /// member's digest takes longer than the timeout.
    pub fn verify(&self) -> Result<Verification, Error> {
        check_may_wait()?;
        self.verify_async().wait()
    }

    /// As [`verify`](Self::verify), without waiting.
    pub fn verify_async(&self) -> Pending<Verification> {
        Pending::of(|callback| self.verify_with(callback))
    }

    /// As [`verify`](Self::verify), with a callback for the result.
    pub fn verify_with(&self, callback: Callback<Verification>) {
        let decode = |answer: Vec<u8>| Verification::decode(&answer);
        self.start(OperationKind::Verify, converting(callback, decode));
    }

    /// Returns the bytes of the command at which this member has stopped. Its index is
    /// [`Status::failed_command`](crate::Status::failed_command). The bytes are empty if
    /// `on_deadline` has failed.
    ///
    /// # Errors
    /// [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when there is no such command.
    pub fn failed_command(&self) -> Answer {
        check_may_wait()?;
        self.failed_command_async().wait()
    }

    /// As [`failed_command`](Self::failed_command), without waiting.
    pub fn failed_command_async(&self) -> Pending {
        Pending::of(|callback| self.failed_command_with(callback))
    }

    /// As [`failed_command`](Self::failed_command), with a callback for the result.
    pub fn failed_command_with(&self, callback: Callback) {
        self.start(OperationKind::FailedCommand, callback);
    }

    /// Skips the command at which this member has stopped, permanently and on all members. The
    /// command keeps its index, and counts as rejected. Afterwards restart the members that have
    /// stopped, or close and reopen their groups: their states are rebuilt without the command.
    ///
    /// Unreachable members learn of the skip when they return. A member that has applied the
    /// command and the members that have skipped it ignore each other.
    ///
    /// # Errors
    /// [`ErrorKind::Rejected`](crate::ErrorKind::Rejected) when another member has applied the
    /// command; [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) when this member has not
    /// stopped at it, or a connected member has not responded.
    pub fn skip_command(&self, index: u64) -> Result<(), Error> {
        check_may_wait()?;
        self.skip_command_async(index).wait()
    }

    /// As [`skip_command`](Self::skip_command), without waiting.
    pub fn skip_command_async(&self, index: u64) -> Pending<()> {
        Pending::of(|callback| self.skip_command_with(index, callback))
    }

    /// As [`skip_command`](Self::skip_command), with a callback for the result.
    pub fn skip_command_with(&self, index: u64, callback: Callback<()>) {
        self.start(OperationKind::SkipCommand(index), converting(callback, drop));
    }
}
