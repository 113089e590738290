//! Finds out which command made the process crash or hang.
//!
//! A host creates the replay file when it starts, and deletes it when it closes. So if a host finds
//! the file at startup, its previous process must have crashed. The host then records in the file
//! which commands it passes to each group's state machine, until that group has caught up. The
//! records need no sync. They only have to survive a crash caused by a command, and the OS keeps
//! written data when a process dies. Only the CLI acts on the records; they never change what a
//! member applies.
//!
//! I/O errors on the replay file are ignored. The worst consequence is that, after a crash, the CLI
//! cannot identify the command that caused it.

mod slot;

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io::{Seek, SeekFrom, Write};
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, PoisonError};
use std::time::Duration;

use raftcore::Index;
use raftcore_log::{REPLAY_FILE, private_file_options};

use crate::types::lock;
use slot::{SLOT_BYTES, Slot, encode_start};
pub(crate) use slot::{Span, Suspect, read_suspects};

/// A command is blamed for crashing the process once the process has ended this many times while
/// applying it. A single crash may be unrelated.
pub(crate) const CRASHES_TO_BLAME: u32 = 2;
/// For how long in total a host applies commands one by one after a crash, so that another crash
/// can be traced to a single command. It then returns to batches, except for suspected entries.
const STEPPING_TIME: Duration = Duration::from_secs(2);
/// Commands that may have crashed the process are retried one at a time, across all groups. Each
/// retry waits at most this long for the previous one, which may never return.
const TRIAL_TIMEOUT: Duration = Duration::from_secs(if cfg!(test) { 0 } else { 5 });

/// The file in which a running host records the commands that it is applying, for crash diagnosis.
/// Dropping this value deletes the file. Background jobs hold references to the value, so a job
/// that never ends keeps the file on disk.
#[derive(Debug)]
pub(crate) struct ReplayFile {
    path: PathBuf,
    pub(crate) follows_crash: bool,
    state: Mutex<State>,
    trial_ended: Condvar,
}

#[derive(Debug)]
struct State {
    file: File,
    /// By group id: the position of the group's record (`Slot`) in the replay file, and the record
    /// itself.
    slots: BTreeMap<u64, (usize, Slot)>,
    /// The groups that are currently retrying commands suspected of causing an earlier crash, in
    /// the order in which they started. If the process crashes again, only the last group in this
    /// list is blamed.
    on_trial: Vec<u64>,
    /// The time spent on single commands so far.
    stepped: Duration,
}

impl ReplayFile {
    /// Creates a new replay file in place of the old one. The old file records which commands were
    /// being applied when the host last crashed, and those records are copied over. `start` is the
    /// number of times that the host has been started.
    pub(crate) fn open(folder: &Path, start: u64) -> Option<Self> {
        let path = folder.canonicalize().ok()?.join(REPLAY_FILE);
        let suspects = read_suspects(folder, start.wrapping_sub(1));
        let _ = fs::remove_file(&path);
        let mut file = private_file_options().write(true).create_new(true).open(&path).ok()?;
        let _ = file.write_all(&encode_start(start));
        let mut state =
            State { file, slots: BTreeMap::new(), on_trial: Vec::new(), stepped: Duration::ZERO };
        for &(group, suspect) in suspects.iter().flatten() {
            state.slot(group).suspect = Some(suspect);
            state.write(group);
        }
        let state = Mutex::new(state);
        Some(Self { path, follows_crash: suspects.is_some(), state, trial_ended: Condvar::new() })
    }

    pub(crate) fn suspect(&self, group: u64) -> Option<Suspect> {
        lock(&self.state).slot(group).suspect
    }

    /// Whether the commands of this entry should be applied one by one, so that a crash can be
    /// traced to a single command. `spent` is the time that the last such command took.
    pub(crate) fn wants_steps(&self, group: u64, entry: Index, spent: Duration) -> bool {
        let mut state = lock(&self.state);
        state.stepped += spent;
        let entries = state.slot(group).suspect.map(|it| it.span.entries());
        state.stepped < STEPPING_TIME || entries.is_some_and(|it| (it.0..=it.1).contains(&entry))
    }

    /// Records that a state machine is about to apply the commands in `span`. If they are suspected
    /// of an earlier crash, first waits up to `TRIAL_TIMEOUT` for other groups to finish applying
    /// their suspected commands. If two such commands ran at once and one crashed the process, the
    /// other could be blamed.
    pub(crate) fn enter(&self, group: u64, span: Span) {
        let mut state = lock(&self.state);
        if state.slot(group).suspect.is_some_and(|it| is_part_of(span, it.span)) {
            let is_taken = |state: &mut State| !state.on_trial.is_empty();
            let waited = self.trial_ended.wait_timeout_while(state, TRIAL_TIMEOUT, is_taken);
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
            let before = state.on_trial.last().copied();
            state.on_trial.push(group);
            before.into_iter().for_each(|other| state.write(other));
        }
        state.slot(group).running = Some(span);
        state.write(group);
    }

    /// Records that the group's state machine has returned from applying its commands.
    pub(crate) fn leave(&self, group: u64) {
        let mut state = lock(&self.state);
        let Slot { running, suspect } = *state.slot(group);
        state.slot(group).running = None;
        let has_passed = running.zip(suspect).is_some_and(|(span, suspect)| {
            span == suspect.span || span.entries().0 > suspect.span.entries().1
        });
        if has_passed {
            state.clear_suspect(group);
        } else {
            state.write(group);
        }
        if state.on_trial.contains(&group) {
            state.on_trial.retain(|other| *other != group);
            state.on_trial.last().copied().into_iter().for_each(|other| state.write(other));
            self.trial_ended.notify_all();
        }
    }

    /// Stops suspecting one of the group's commands of having crashed the process. Called when the
    /// group has advanced past the suspected command, or has stopped before reaching it.
    pub(crate) fn clear_suspect(&self, group: u64) {
        lock(&self.state).clear_suspect(group);
    }
}

fn is_part_of(span: Span, suspect: Span) -> bool {
    match suspect {
        Span::Entries(first, last) => {
            matches!(span, Span::Command { entry, .. } if (first..=last).contains(&entry.index))
        }
        Span::Command { .. } => span == suspect,
    }
}

impl State {
    fn slot(&mut self, group: u64) -> &mut Slot {
        let next = self.slots.len() + 1;
        &mut self.slots.entry(group).or_insert((next, Slot::default())).1
    }

    fn write(&mut self, group: u64) {
        let Some(&(place, mut slot)) = self.slots.get(&group) else { return };
        if self.on_trial.contains(&group) && self.on_trial.last() != Some(&group) {
            slot.running = None;
        }
        let sought = self.file.seek(SeekFrom::Start((place * SLOT_BYTES) as u64));
        let _ = sought.and_then(|_| self.file.write_all(&slot.encode(group)));
    }

    fn clear_suspect(&mut self, group: u64) {
        if self.slot(group).suspect.take().is_none() {
            return;
        }
        self.write(group);
        // The command is no longer suspected of crashing the host. Sync the file, or a power cut
        // could undo this write, and the command would be suspected again.
        let _ = self.file.sync_data();
    }
}

impl Drop for ReplayFile {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path);
    }
}

#[cfg(test)]
mod tests {
    use raftcore::{Position, Term};

    use super::*;

    const COMMAND: Span =
        Span::Command { command: 1, entry: Position { term: Term(1), index: Index(5) }, place: 0 };

    /// Simulates a series of host crashes. For each function in `runs`, the host starts, calls the
    /// function, and crashes. Returns each suspected group with the number of crashes blamed on it.
    fn crashes_after(name: &str, runs: &[fn(&ReplayFile)]) -> Vec<(u64, u32)> {
        let folder = std::env::temp_dir().join(format!("raftcore-{name}-{}", std::process::id()));
        fs::create_dir_all(&folder).unwrap();
        let path = folder.join(REPLAY_FILE);
        for (start, run) in (1..).zip(runs) {
            let replay = ReplayFile::open(&folder, start).unwrap();
            run(&replay);
            // A crash leaves the file, but closes it. Windows may not replace a file that is open.
            let left = fs::read(&path).unwrap();
            drop(replay);
            fs::write(&path, left).unwrap();
        }
        let last = runs.len() as u64;
        let suspects = read_suspects(&folder, last).unwrap();
        assert_eq!(read_suspects(&folder, last + 1), Some(Vec::new()), "another start");
        let mut bytes = fs::read(&path).unwrap();
        bytes.iter_mut().skip(SLOT_BYTES + 20).step_by(SLOT_BYTES).for_each(|byte| *byte ^= 1);
        fs::write(&path, bytes).unwrap();
        assert_eq!(read_suspects(&folder, last), Some(Vec::new()), "a damaged file");
        fs::remove_dir_all(&folder).unwrap();
        suspects.into_iter().map(|(group, suspect)| (group, suspect.crashes)).collect()
    }

    #[test]
    fn commands_are_applied_singly_for_two_seconds_and_in_suspected_entries() {
        let restarts = |replay: &ReplayFile| {
            let second = Duration::from_secs(1);
            assert!(replay.wants_steps(1, Index(1), second));
            assert!(!replay.wants_steps(2, Index(5), second));
            assert!(!replay.wants_steps(1, Index(4), Duration::ZERO));
            assert!(replay.wants_steps(1, Index(5), Duration::ZERO));
        };
        crashes_after("steps", &[|replay| replay.enter(1, COMMAND), restarts]);
    }

    #[test]
    fn a_crash_is_blamed_on_only_one_suspect_command() {
        let both =
            |replay: &ReplayFile| [1, 2].into_iter().for_each(|it| replay.enter(it, COMMAND));
        assert_eq!(crashes_after("trial", &[both, both, both]), [(1, 1), (2, 3)]);
    }

    #[test]
    fn crashes_are_blamed_on_a_command_until_it_completes_once() {
        let dies = |replay: &ReplayFile| replay.enter(1, COMMAND);
        let returns = |replay: &ReplayFile| {
            replay.enter(1, COMMAND);
            replay.leave(1);
        };
        assert_eq!(crashes_after("stays", &[dies, |_| {}, dies]), [(1, 2)]);
        assert_eq!(crashes_after("returns", &[dies, dies, returns, dies]), [(1, 1)]);
    }
}
