//! Traces a repeated crash to a command. When the host restarts after a crash, it keeps a file, the
//! replay file, that lists the commands being applied.

use std::sync::Arc;
use std::time::Duration;

use raftcore::{Index, Position};

use crate::engine::ids::GroupId;
use crate::engine::replay_file::{ReplayFile, Span};

/// Records in a file (`ReplayFile`) which commands are about to be applied, while a host catches up
/// after a crash. If the process crashes again, the file points to the cause. At first, each
/// command is applied alone and gets its own record. That is slow, so the host does it only for a
/// limited time. From then on, one record covers a whole range of entries. An entry
/// that is suspected of an earlier crash always gets one record per command.
pub(crate) struct Notes {
    replay: Arc<ReplayFile>,
    group: u64,
    /// The last entry that the apply job covers.
    last: Index,
    /// `Some` while the commands of an entry are applied one by one. Holds the entry's position,
    /// and the number of command results that the apply job had produced when it reached the entry.
    stepped: Option<(Position, usize)>,
    is_in_entries: bool,
}

impl Notes {
    pub(crate) const fn new(replay: Arc<ReplayFile>, group: GroupId, last: Index) -> Self {
        Self { replay, group: group.0, last, stepped: None, is_in_entries: false }
    }

    /// Called before each entry is applied. `results` is the number of command results that the
    /// apply job has produced so far.
    pub(super) fn on_entry(&mut self, entry: Position, results: usize) {
        self.stepped = Some((entry, results));
        self.choose_record(entry.index, Duration::ZERO);
    }

    /// Decides whether the next commands of an entry get a record each, or one for all.
    fn choose_record(&mut self, entry: Index, spent: Duration) {
        let steps = self.replay.wants_steps(self.group, entry, spent);
        self.stepped.take_if(|_| !steps);
        match (steps, std::mem::replace(&mut self.is_in_entries, !steps)) {
            (true, true) => self.replay.leave(self.group),
            (false, false) => self.replay.enter(self.group, Span::Entries(entry, self.last)),
            _ => {}
        }
    }

    /// Whether each command must be applied in a separate call.
    pub(super) const fn is_stepping(&self) -> bool {
        self.stepped.is_some()
    }

    /// Records that the state machine is about to apply `command`. `results` is the number of
    /// results that the current apply job has produced so far.
    pub(super) fn enter(&self, command: u64, results: usize) {
        if let Some((entry, before)) = self.stepped {
            let place = (results - before) as u32;
            self.replay.enter(self.group, Span::Command { command, entry, place });
        }
    }

    /// Records that the state machine has returned after the time `spent`.
    pub(super) fn leave(&mut self, spent: Duration) {
        if let Some((entry, _)) = self.stepped {
            self.replay.leave(self.group);
            self.choose_record(entry.index, spent);
        }
    }

    /// Called at the end of the apply job. The replay file may name a command of this group as the
    /// suspected cause of an earlier crash. If the state machine returned an error (`has_failed`),
    /// that suspicion is cleared. The replay file only tracks crashes. A returned error is recorded
    /// in the group's storage instead.
    pub(super) fn end(self, has_failed: bool) {
        if self.is_in_entries {
            self.replay.leave(self.group);
        }
        if has_failed {
            self.replay.clear_suspect(self.group);
        }
    }
}
