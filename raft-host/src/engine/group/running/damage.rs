//! Detects an unreadable stored snapshot, and replaces it with a new snapshot of the running state
//! machine.

use raftcore::{Index, Storage};
use raftcore_log::SnapshotReader;

use super::Running;
use super::snapshots::retry_pause;
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::jobs::Work;
use crate::engine::snapshots::next::Next;

/// A snapshot up to this size is read synchronously, which is cheaper than a background job.
const SMALL_BYTES: u64 = 64 << 10;

/// Reads a small snapshot completely. Returns the reader if the snapshot is too large for that.
fn read_if_small(mut reader: SnapshotReader) -> Result<Option<SnapshotReader>, Failure> {
    if SnapshotReader::bytes(&reader) > SMALL_BYTES {
        return Ok(Some(reader));
    }
    std::io::copy(&mut reader, &mut std::io::sink())?;
    Ok(None)
}

impl Running {
    /// Starts verifying the stored snapshot. Calls that wait for a snapshot also wait for this
    /// check.
    pub(crate) fn check_snapshot(&mut self, context: &mut Context) {
        let Ok(snapshot) = self.storage.snapshot() else { return };
        if snapshot.index() == self.snapshots.last() && self.snapshots.begin_check() {
            let opened = self.storage.open_snapshot(&snapshot).map_err(Failure::Log);
            self.on_checked(snapshot.index(), opened.and_then(read_if_small), context);
        }
    }

    /// Called each time the job that verifies the stored snapshot has read one chunk. `index` is
    /// the last log index of that snapshot. `rest` holds the reader for the remaining data, or
    /// `None` at EOF.
    pub(crate) fn on_checked(
        &mut self,
        index: Index,
        rest: Result<Option<SnapshotReader>, Failure>,
        context: &mut Context,
    ) {
        if !self.snapshots.is_in_check(index) {
            return;
        }
        match rest {
            Ok(Some(reader)) => {
                context.out.run(Work::CheckChunk { group: self.tag.group, index, reader });
            }
            Ok(None) => {
                self.snapshots.on_intact();
                self.finish_waits(context);
            }
            Err(failure) => self.on_unreadable_snapshot(&failure, context),
        }
    }

    /// Replaces an unreadable stored snapshot with a new snapshot of the current state.
    pub(crate) fn on_unreadable_snapshot(&mut self, failure: &Failure, context: &mut Context) {
        if !self.snapshots.is_unreadable() {
            self.snapshots.request_replacement(context.now(), retry_pause(context));
            let reason = format!(
                "the snapshot cannot be read, and is made again from the current state: {failure}"
            );
            self.warn(context, reason);
        }
    }

    /// Begins a new term if this leader cannot replace its unreadable snapshot in the current one.
    pub(super) fn renew_term_for_snapshot(&mut self, context: &mut Context) -> Result<(), Failure> {
        if !self.snapshots.is_unreadable() || self.next_snapshot(context) != Next::NewTerm {
            return Ok(());
        }
        self.wake(context);
        self.renew_term(context)
    }
}
