//! What a job notes in the replay file while it applies entries after a crash.

use std::sync::Arc;

use raftcore::{Index, Position};

use crate::engine::ids::GroupId;
use crate::replay::{ReplayFile, Span};

/// So many entries before the commit index count as recent. A member that dies in a command has
/// seldom learned of many more commits.
const RECENT_ENTRIES: u64 = 16;

/// A note for each command would slow a long replay down. So most entries share one note, and are
/// taken apart only if the process ends in them.
pub(crate) struct Notes {
    replay: Arc<ReplayFile>,
    group: u64,
    commit: Index,
    /// The last entry of the job.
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

    /// An entry is next, after so many results.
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

    /// Whether each command needs a call of its own.
    pub(super) const fn is_stepping(&self) -> bool {
        self.stepped.is_some()
    }

    /// The state machine gets this command, after so many results.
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

    /// The job ends. A failure that the state machine has returned is recorded in the log.
    pub(super) fn end(self, has_failed: bool) {
        if self.is_in_entries {
            self.replay.leave(self.group);
        }
        if has_failed {
            self.replay.clear_suspect(self.group);
        }
    }
}
