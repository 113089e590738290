//! Limits the entries that are stored but not applied. They cannot be compacted, so a member with a
//! slow state machine asks the leader to stop sending entries. It then falls behind like a member
//! that is down, and catches up from a snapshot.

use raftcore::{Entries, Index};

use super::Running;
use crate::engine::context::Context;
use crate::engine::snapshots::schedule::ENTRY_BYTES;
use crate::engine::state::members::Member;

/// The backlog limit is multiplied by this factor while a snapshot is restored. Pausing replication
/// then would cause another snapshot and another restore.
const RESTORE_FACTOR: u64 = 8;

#[derive(Default)]
pub(super) struct Backlog {
    /// The size of the entries that were stored since the member started and are not applied yet.
    /// `Context` has the sum over all groups.
    bytes: u64,
    /// The commit index at the last tick.
    commit: Index,
    pub(super) has_commit_advanced: bool,
    /// Whether entries that were committed at the last tick are still unapplied.
    pub(super) is_late: bool,
    pub(super) is_too_long: bool,
    /// Whether the unapplied entries exceed their limit because nothing is being committed.
    is_blocked: bool,
}

impl Backlog {
    fn set(&mut self, bytes: u64, context: &mut Context) {
        context.backlog_bytes = context.backlog_bytes - self.bytes + bytes;
        self.bytes = bytes;
    }

    pub(super) fn on_stored(&mut self, entries: &Entries, context: &mut Context) {
        let bytes = entries.payload_bytes() + entries.len() as u64 * ENTRY_BYTES;
        self.set(self.bytes + bytes, context);
    }

    pub(super) fn on_applied(&mut self, payload_bytes: usize, context: &mut Context) {
        self.set(self.bytes.saturating_sub(payload_bytes as u64 + ENTRY_BYTES), context);
    }

    pub(super) fn clear(&mut self, context: &mut Context) {
        self.set(0, context);
    }
}

impl Running {
    /// Checks the limit on stored but unapplied entries. The limit is shared by the whole host, but
    /// only groups with a lagging state machine are paused.
    pub(super) fn tick_backlog(&mut self, context: &mut Context) {
        let applied = self.applied.position.index;
        if applied >= self.node.last_position().index {
            // Reset the byte count: it may include entries that a new leader has overwritten, which
            // are never applied.
            self.backlog.clear(context);
        }
        let commit = std::mem::replace(&mut self.backlog.commit, self.node.hard_state().commit);
        let limit = self.snapshots.interval_bytes(&context.settings.options);
        let limit = limit.saturating_mul(if self.work.is_restoring { RESTORE_FACTOR } else { 1 });
        let limit = limit.min(context.disk.space.max_backlog_bytes());
        self.backlog.has_commit_advanced = self.backlog.commit > commit;
        self.backlog.is_late = applied < commit;
        let is_over_limit = context.backlog_bytes > limit;
        self.backlog.is_too_long = is_over_limit && self.backlog.is_late;
        self.backlog.is_blocked = is_over_limit
            && !self.backlog.has_commit_advanced
            && self.backlog.commit < self.node.last_position().index;
        if self.backlog.is_too_long
            && self.observe_self(context).lag.delay() > context.election_timeout()
        {
            let reason = "the state machine is too slow for the group's commands: this member \
                          accepts no more entries until it has applied its backlog";
            context.warn(self.tag.group, reason.to_owned());
        }
    }

    /// On the leader: whether new commands must wait until the leader has applied its backlog of
    /// entries. They need not wait if a voter without a backlog is about to take over.
    pub(super) fn is_overloaded(&self, context: &Context) -> bool {
        let is_free = |voter: &Member| !self.observe(voter, context).health_report.has_backlog;
        self.backlog.is_blocked
            || self.backlog.is_too_long && !self.successors(context).any(is_free)
    }
}
