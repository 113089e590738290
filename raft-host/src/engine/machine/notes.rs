//! Records in the replay file which commands a job is applying after a crash.

use std::sync::Arc;

use raftcore::{Index, Position};

use crate::engine::ids::GroupId;
use crate::replay::{ReplayFile, Span};

/// This many entries before the commit index count as recent. A member that crashes on a command
/// has rarely learned of many later commits.
const RECENT_ENTRIES: u64 = 16;

/// Recording each command would slow down a long replay. So most entries share one record, and are
/// applied command by command only if the process has crashed in them.
pub(crate) struct Notes {
    replay: Arc<ReplayFile>,
    group: u64,
    commit: Index,
    /// The last entry that the apply job covers.
    last: Index,
    /// The entry whose commands are applied one by one, and the number of results before it.
    stepped: Option<(Position, usize)>,
    is_in_entries: bool,
}

impl Notes {
    pub(crate) const fn new(
        replay: Arc<ReplayFile>,
        group: GroupId,
        commit: Index,
        last: Index,
    ) -> Self {
        Self { replay, group: group.0, commit, last, stepped: None, is_in_entries: false }
    }

    /// Called before each entry, with the number of results so far.
    pub(super) fn on_entry(&mut self, entry: Position, results: usize) {
        let is_recent = entry.index.0.saturating_add(RECENT_ENTRIES) > self.commit.0;
        let steps = self.replay.wants_steps(self.group, entry.index, is_recent);
        self.stepped = steps.then_some((entry, results));
        match (steps, std::mem::replace(&mut self.is_in_entries, !steps)) {
            (true, true) => self.replay.leave(self.group),
            (false, false) => self.replay.enter(self.group, Span::Entries(entry.index, self.last)),
            _ => {}
        }
    }

    /// Whether each command must be applied in a separate call.
    pub(super) const fn is_stepping(&self) -> bool {
        self.stepped.is_some()
    }

    /// Records that the state machine is about to apply this command, after `results` results.
    pub(super) fn enter(&self, command: u64, results: usize) {
        if let Some((entry, before)) = self.stepped {
            let place = (results - before) as u32;
            self.replay.enter(self.group, Span::Command { command, entry, place });
        }
    }

    pub(super) fn leave(&self) {
        if self.is_stepping() {
            self.replay.leave(self.group);
        }
    }

    /// Called at the end of the apply job. A failure that the state machine returned is recorded in
    /// the log, not in the replay file.
    pub(super) fn end(self, has_failed: bool) {
        if self.is_in_entries {
            self.replay.leave(self.group);
        }
        if has_failed {
            self.replay.clear_suspect(self.group);
        }
    }
}
