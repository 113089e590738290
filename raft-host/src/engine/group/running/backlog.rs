//! Limits the backlog: the log entries that are stored but not applied. Such entries cannot be
//! compacted, so a member with a slow state machine asks the leader to stop sending entries. That
//! member then falls behind as if it were down, and later catches up from a snapshot.

use raftcore::{Entries, Index};

use super::Running;
use crate::engine::context::Context;
use crate::engine::snapshots::schedule::ENTRY_BYTES;

/// The limit on unapplied entries is multiplied by this factor while a snapshot is being restored.
/// Reaching the limit pauses replication to this member. A pause during a restore would leave the
/// member so far behind that it needs another snapshot.
const RESTORE_FACTOR: u64 = 8;

#[derive(Default)]
pub(super) struct Backlog {
    /// The size of the unapplied entries, counting only those stored since this member started.
    /// `Context::backlog_bytes` is the sum of this field over all groups.
    pub(super) bytes: u64,
    /// The commit index at the last tick, and how much of it did not wait for a sync.
    commit: Index,
    last_appliable: Index,
    pub(super) has_commit_advanced: bool,
    /// Whether applying lags by more than a tick: some entries that could be applied at the
    /// previous tick are still unapplied.
    pub(super) is_late: bool,
    pub(super) is_too_long: bool,
    /// The size of the restored snapshot, until the member has caught up. It stays in the limit,
    /// even if a stub has replaced that snapshot.
    pub(super) restored_bytes: u64,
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
    /// Checks whether the entries that are stored but not yet applied exceed their size limit. The
    /// entries of all groups on the host count towards the limit. If it is exceeded, replication to
    /// this member is paused only if its own state machine is lagging.
    pub(super) fn tick_backlog(&mut self, context: &mut Context) {
        let applied = self.applied_index();
        if applied >= self.last_index() {
            // The whole log is applied, so reset the count of unapplied bytes. The count may still
            // be above zero, because it includes entries that a new leader overwrote before they
            // were applied.
            self.backlog.clear(context);
        }
        let commit = self.backlog.commit;
        self.backlog.commit = self.commit();
        if self.health.keeps_up() && !self.work.is_restoring {
            self.backlog.restored_bytes = 0;
        }
        let limit = self.snapshots.interval_bytes(&context.settings.options);
        let limit = limit.max(self.backlog.restored_bytes);
        let limit = limit.saturating_mul(if self.work.is_restoring { RESTORE_FACTOR } else { 1 });
        let limit = limit.min(context.disk.space.limits.backlog_bytes);
        self.backlog.has_commit_advanced = self.backlog.commit > commit;
        self.backlog.is_late =
            applied < self.backlog.last_appliable && !self.mark_awaits_sync(context);
        self.backlog.last_appliable = self.last_appliable();
        self.backlog.is_too_long = context.backlog_bytes > limit && self.backlog.is_late;
        if self.backlog.is_too_long
            && self.observe_self(context).lag.delay() > context.election_timeout()
        {
            let reason = "the state machine is too slow for the group's commands: this member \
                          accepts no more entries until it has applied its backlog";
            self.warn(context, reason);
        }
    }
}
