//! A group that was restored from a backup: its wait for the other hosts, and their snapshot.
//!
//! Old members that have kept their folders continue as the old group, and refuse their
//! invitations. So the restored host serves nothing until a majority of its future voters
//! has accepted. Until then it also adds nobody to the Raft configuration. No other member can
//! therefore lead, forward a command or ask for a read index, and only this host needs the rule.
//! The operator can still change the member table, and so the hosts that count.

use raftcore::{ConfState, NodeId, Snapshot};

use super::Running;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::records::GroupRecords;
use crate::engine::ids::MemberId;

/// The wait causes a warning after this many election timeouts. The hosts of a healthy restore
/// have accepted by then, if they run.
const QUIET_ELECTION_TIMEOUTS: u32 = 3;

impl Running {
    /// The hosts that have not accepted, while the restored group waits. Otherwise empty.
    pub(super) fn awaited_hosts(&self) -> Vec<u64> {
        // Release 0.1.9 ignores the record, and may have added members since the restore.
        if !self.awaits_hosts || self.applied.configuration.members().count() > 1 {
            return Vec::new();
        }
        let staying = || self.members().iter().filter(|it| it.leaving.is_none() && !it.never_votes);
        let missing: Vec<u64> =
            staying().filter(|it| it.folder.is_none()).map(|it| it.host.0).collect();
        if 2 * missing.len() < staying().count() { Vec::new() } else { missing }
    }

    /// The cause and the cure, while the restored group waits.
    pub(super) fn why_hosts_are_awaited(&self) -> Option<String> {
        let hosts = self.awaited_hosts();
        // raft-cli/src/wording.rs matches the beginning of this message.
        (!hosts.is_empty()).then(|| {
            format!(
                "the restored group waits for a majority of its hosts: stop the old cluster. Then \
                 start hosts {hosts:?} on empty folders, or remove them with remove_member"
            )
        })
    }

    /// Ends the wait for good once a majority has accepted.
    pub(super) fn end_wait_for_hosts(&mut self, context: &mut Context) -> Result<(), Failure> {
        if self.awaits_hosts && !self.work.is_restoring && self.awaited_hosts().is_empty() {
            // The record shares the log with the entries, so it is gone before a command commits.
            GroupRecords::write_awaits_hosts(&self.storage, false)?;
            context.disk.request_sync();
            self.awaits_hosts = false;
            self.plan_again();
            self.publish_again(context);
            self.finish_waits(context);
        }
        Ok(())
    }

    /// Lets `member` accept the restored snapshot, which saves writing the state again.
    ///
    /// A node rejects a snapshot whose configuration lacks it, and the restored one has only this
    /// host. The node asks for a snapshot only for a member that the log has added since. So the
    /// receiver is merely a learner earlier than the log says, which changes no quorum. Nobody else
    /// is added: a host may be removed before it joins, and then no entry would take it out again.
    pub(super) fn offered_to(&self, member: NodeId, mut snapshot: Snapshot) -> Snapshot {
        if self.is_restored(&snapshot) {
            snapshot.conf_state.learners.push(MemberId::from(member).0);
        }
        snapshot
    }

    pub(super) fn is_restored(&self, snapshot: &Snapshot) -> bool {
        self.was_restored && snapshot.conf_state == ConfState::with_voters([self.own.0])
    }

    pub(super) fn warn_of_awaited_hosts(&self, context: &mut Context) {
        let quiet = context.election_timeout() * QUIET_ELECTION_TIMEOUTS;
        if self.leadership.as_ref().is_some_and(|leadership| leadership.clock >= quiet)
            && let Some(reason) = self.why_hosts_are_awaited()
        {
            self.warn(context, reason);
        }
    }
}
