//! A group's stored records about commands on which the state machine fails: the last failure, and
//! the commands that the operator chose to skip.

use raftcore::{Index, Storage};
use raftcore_log::GroupStorage;

use super::command::{self, Command, Part};
use super::records::{FAILED, SKIPPED};
use crate::types::codec::{Put, Take};
use crate::types::error::Error;

/// The maximum number of commands that an operator can skip in one group.
const MAX_SKIPPED: usize = 4096;
/// The maximum length of the stored reason for a state machine failure, in characters.
const MAX_REASON: usize = 2000;

#[derive(Debug, Default)]
pub(crate) struct Repairs {
    /// The indexes of the skipped commands, sorted.
    pub(crate) skipped: Vec<u64>,
    /// The last command on which the state machine failed. The record is deleted once the member
    /// has advanced past that command.
    pub(crate) failed: Option<Failed>,
}

/// A command on which the state machine failed, which stopped this member.
#[derive(Clone, Debug)]
pub(crate) struct Failed {
    /// The command's [`At::index`](crate::At::index).
    pub(crate) command: u64,
    /// `entry` is the index of the log entry that holds the command. `place` is the command's
    /// position among all commands of that entry.
    pub(crate) entry: Index,
    pub(crate) place: u32,
    pub(crate) reason: String,
}

pub(super) fn put_skipped(out: &mut impl Put, skipped: &[u64]) {
    out.put_u32(skipped.len() as u32);
    skipped.iter().for_each(|command| out.put_u64(*command));
}

pub(super) fn take_skipped(from: &mut Take<'_>) -> Option<Vec<u64>> {
    let count = from.u32().filter(|count| *count as usize <= MAX_SKIPPED)?;
    let skipped: Vec<u64> = (0..count).map(|_| from.u64()).collect::<Option<_>>()?;
    skipped.is_sorted_by(|a, b| a < b).then_some(skipped)
}

impl Repairs {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Self, raftcore_log::Error> {
        let mut repairs = Self::default();
        for (key, record) in storage.records()? {
            match key {
                SKIPPED => repairs.skipped = take_skipped(&mut Take(&record)).unwrap_or_default(),
                FAILED => repairs.failed = Failed::take(&mut Take(&record)),
                _ => {}
            }
        }
        Ok(repairs)
    }

    /// Stores the command indexes in `more` in addition to those in `skipped`, and syncs the log.
    /// Returns the combined list of commands to skip.
    pub(crate) fn add_skipped(
        storage: &GroupStorage,
        skipped: &[u64],
        more: &[u64],
    ) -> Result<Vec<u64>, Error> {
        let mut all = [skipped, more].concat();
        all.sort_unstable();
        all.dedup();
        if all.len() > MAX_SKIPPED {
            return Err(Error::misuse(format!(
                "a group can skip at most {MAX_SKIPPED} commands: correct the program"
            )));
        }
        Self::write_skipped(storage, &all)?;
        // If the sync fails, the member keeps using `skipped` as its list of commands to skip. The
        // stored list must match, so write `skipped` back. On a full disk, the write of `all` would
        // otherwise stay queued, and a later sync would store it.
        storage.folder().sync().inspect_err(|_| _ = Self::write_skipped(storage, skipped))?;
        Ok(all)
    }

    pub(crate) fn write_skipped(
        storage: &GroupStorage,
        skipped: &[u64],
    ) -> Result<(), raftcore_log::Error> {
        let mut record = Vec::new();
        put_skipped(&mut record, skipped);
        storage.write_records(&[(SKIPPED, &record)])
    }
}

impl Failed {
    pub(crate) fn write(&self, storage: &GroupStorage) -> Result<(), raftcore_log::Error> {
        let mut record = Vec::new();
        record.put_u64(self.command);
        record.put_u64(self.entry.0);
        record.put_u32(self.place);
        record.put_bytes(self.reason.chars().take(MAX_REASON).collect::<String>().as_bytes());
        storage.write_records(&[(FAILED, &record)])
    }

    pub(crate) fn delete(storage: &GroupStorage) -> Result<(), raftcore_log::Error> {
        storage.write_records(&[(FAILED, &[])])
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        let command = from.u64()?;
        let entry = Index(from.u64()?);
        let place = from.u32()?;
        Some(Self { command, entry, place, reason: from.text()? })
    }

    /// Reads the bytes of the failed command from the log. The result is empty if the failure was
    /// in the timer callback `on_deadline`.
    pub(crate) fn read_command(&self, storage: &GroupStorage) -> Result<Vec<u8>, Error> {
        let log = storage.clone().with_blocking_reads(true);
        let unreadable =
            |why: &str| Error::stopped(format!("command {} cannot be read: {why}", self.command));
        let entries = log.entries(self.entry, self.entry.next(), u64::MAX);
        let entries = entries.map_err(|error| unreadable(&error.to_string()))?;
        let found = entries.iter().next().and_then(|entry| {
            let (_, mut parts) = command::read_entry(&entry.data)?;
            let mut commands = std::iter::from_fn(|| Part::take(&mut parts)).flatten();
            let (kind, body) = commands.nth(self.place as usize)?;
            Some(match Command::read(kind, body)? {
                Command::InSession(_, command) | Command::Once(_, command) => command.to_vec(),
                _ => body.to_vec(),
            })
        });
        found.ok_or_else(|| unreadable("its log entry has an unexpected format"))
    }
}
