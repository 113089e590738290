//! The `Group` methods that involve all members' state machines: upgrading their version, comparing
//! their states, and skipping a failed command.

use crate::api::group::{Group, converting, number};
use crate::engine::Ask;
use crate::runtime::calls::Callback;
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::{Answer, Error};
use crate::types::verification::Verification;

impl Group {
    /// Raises the group's state machine version to this application's
    /// [`machine_version`](crate::StateMachine::machine_version), at the same log position on all
    /// members. Returns the active version. Afterwards, no member can be downgraded to an older
    /// version of the application.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if a member supports only
    /// an older version, or does not respond. Other errors are as for [`propose`](Self::propose).
    /// The call can always be retried.
    pub fn upgrade(&self) -> Result<u32, Error> {
        blocking(|| self.upgrade_async())
    }

    /// As [`upgrade`](Self::upgrade), without waiting.
    pub fn upgrade_async(&self) -> Pending<u32> {
        Pending::of(|callback| self.upgrade_with(callback))
    }

    /// As [`upgrade`](Self::upgrade), with a callback for the result.
    pub fn upgrade_with(&self, callback: Callback<u32>) {
        self.start(Ask::Upgrade, converting(callback, |answer| number(answer) as u32));
    }

    /// Compares the members' states at the same log position, by their
    /// [`state_digest`](crate::StateMachine::state_digest). Commands wait while a member computes
    /// its digest, unless it has [`freeze_digest`](crate::StateMachine::freeze_digest). Members
    /// that have returned no digest by the timeout are listed as silent.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if there is no leader, or
    /// if this member does not compute its digest before the timeout.
    pub fn verify(&self) -> Result<Verification, Error> {
        blocking(|| self.verify_async())
    }

    /// As [`verify`](Self::verify), without waiting.
    pub fn verify_async(&self) -> Pending<Verification> {
        Pending::of(|callback| self.verify_with(callback))
    }

    /// As [`verify`](Self::verify), with a callback for the result.
    pub fn verify_with(&self, callback: Callback<Verification>) {
        let decode = |answer: Vec<u8>| Verification::decode(&answer);
        self.start(Ask::Verify, converting(callback, decode));
    }

    /// Returns the bytes of the failed command that has stopped this member. The command's index is
    /// [`Status::failed_command`](crate::Status::failed_command). The bytes are empty if the
    /// failure was in the state machine's timer callback, `on_deadline`.
    ///
    /// # Errors
    /// Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if no failed command has
    /// stopped this member.
    pub fn failed_command(&self) -> Answer {
        blocking(|| self.failed_command_async())
    }

    /// As [`failed_command`](Self::failed_command), without waiting.
    pub fn failed_command_async(&self) -> Pending {
        Pending::of(|callback| self.failed_command_with(callback))
    }

    /// As [`failed_command`](Self::failed_command), with a callback for the result.
    pub fn failed_command_with(&self, callback: Callback) {
        self.start(Ask::FailedCommand, callback);
    }

    /// Permanently skips, on all members, the failed command that has stopped this member. The
    /// command keeps its index, and counts as rejected. Afterwards, restart each stopped member, or
    /// close and reopen the group on its host. The member then rebuilds its state without the
    /// command.
    ///
    /// An unreachable member learns that the command was skipped when it reconnects. If that member
    /// has already applied the command, its state has diverged. The diverged member and the members
    /// that skipped the command then ignore each other.
    ///
    /// # Errors
    /// Returns [`ErrorKind::Rejected`](crate::ErrorKind::Rejected) if another member has applied
    /// the command. Returns [`ErrorKind::NotAccepted`](crate::ErrorKind::NotAccepted) if this
    /// member has not stopped at that command, or a connected member has not responded.
    pub fn skip_command(&self, index: u64) -> Result<(), Error> {
        blocking(|| self.skip_command_async(index))
    }

    /// As [`skip_command`](Self::skip_command), without waiting.
    pub fn skip_command_async(&self, index: u64) -> Pending<()> {
        Pending::of(|callback| self.skip_command_with(index, callback))
    }

    /// As [`skip_command`](Self::skip_command), with a callback for the result.
    pub fn skip_command_with(&self, index: u64, callback: Callback<()>) {
        self.start(Ask::SkipCommand(index), converting(callback, drop));
    }
}
