//! The entries that are stored and not applied. No snapshot can drop them, so a member whose state
//! machine is slower than the group asks the leader to send no more. It then falls behind as a
//! member that is down does, and catches up from a snapshot.

use raftcore::{Entries, Index};

use super::Running;
use crate::engine::context::Context;
use crate::engine::snapshots::schedule::ENTRY_BYTES;
use crate::engine::state::members::Member;

/// The limit is so much higher during a restore. Stopping then would end in another snapshot, and
/// in another restore.
const RESTORE_FACTOR: u64 = 8;

#[derive(Default)]
pub(super) struct Backlog {
    /// The size of those that were stored since the start. The context has the sum of all groups.
    bytes: u64,
    /// The commit index at the last tick.
    commit: Index,
    pub(super) has_commit_advanced: bool,
    /// Whether entries that were committed then still wait.
    pub(super) is_late: bool,
    pub(super) is_too_long: bool,
    /// Whether it is too long because nothing is committed.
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
    /// The limit is for the whole host, but only groups whose state machine is late must stop.
    pub(super) fn tick_backlog(&mut self, context: &mut Context) {
        let applied = self.applied.position.index;
        if applied >= self.node.last_position().index {
            // Entries that a new leader has overwritten were never applied.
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

    /// On the leader: whether new commands must wait for its backlog. They need not if a voter
    /// without one is going to take over.
    pub(super) fn is_overloaded(&self, context: &Context) -> bool {
        let is_free = |voter: &Member| !self.observe(voter, context).health_report.has_backlog;
        self.backlog.is_blocked
            || self.backlog.is_too_long && !self.successors(context).any(is_free)
    }
}
