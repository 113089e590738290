//! A member's *verdicts*: which commands it has accepted, and which it has rejected. Results are no
//! part of them, because equal results can have different bytes.

use raftcore::{Index, Position, Term};
use raftcore_log::{Error, GroupStorage};

use super::records::VERDICTS;
use crate::engine::ids::mix;
use crate::types::codec::{Put, Take};

/// A command that the state machine has rejected, or that a full table of request ids has left out.
#[derive(Clone, Copy)]
pub(crate) struct Rejection {
    pub(crate) entry: Index,
    /// The command's position among all commands of its entry.
    pub(crate) place: u64,
}

/// A summary of all rejections up to some entry. It ends a mark and the header of a snapshot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Verdicts {
    /// The entry after which the summary begins. Summaries with different beginnings cannot be
    /// compared.
    pub(crate) since: Index,
    pub(crate) rejected: u64,
    checksum: u64,
}

impl Verdicts {
    pub(crate) const fn add(&mut self, rejection: Rejection) {
        self.rejected = self.rejected.wrapping_add(1);
        self.checksum = mix(mix(self.checksum ^ rejection.entry.0) ^ rejection.place);
    }

    pub(crate) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.since.0);
        out.put_u64(self.rejected);
        out.put_u64(self.checksum);
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self { since: Index(from.u64()?), rejected: from.u64()?, checksum: from.u64()? })
    }

    /// Reads the summary of a stored state whose last entry is `last`. A restored backup has none,
    /// nor has a state that a release up to 0.1.9 has stored. A new summary then begins there.
    pub(crate) fn take_or_begin(from: &mut Take<'_>, last: Index) -> Self {
        Self::take(from).unwrap_or(Self { since: last, ..Self::default() })
    }
}

/// The group's record of the verdicts up to the last command that this member has applied.
pub(crate) struct VerdictRecord {
    /// The entry that holds that command, or a later one.
    pub(crate) position: Position,
    /// The number of that command.
    pub(crate) commands: u64,
    pub(crate) verdicts: Verdicts,
}

impl VerdictRecord {
    const BYTES: usize = 6 * size_of::<u64>();

    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, Error> {
        let records = storage.records()?;
        let record = records.iter().find(|(key, _)| *key == VERDICTS);
        Ok(record.and_then(|(_, record)| Self::take(&mut Take(record))))
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        let position = Position { term: Term(from.u64()?), index: Index(from.u64()?) };
        Some(Self { position, commands: from.u64()?, verdicts: Verdicts::take(from)? })
    }

    pub(crate) fn write(&self, storage: &GroupStorage) -> Result<(), Error> {
        let mut record = Vec::with_capacity(Self::BYTES);
        record.put_u64(self.position.term.0);
        record.put_u64(self.position.index.0);
        record.put_u64(self.commands);
        self.verdicts.put(&mut record);
        storage.write_records(&[(VERDICTS, &record)])
    }

    pub(crate) fn delete(storage: &GroupStorage) -> Result<(), Error> {
        storage.write_records(&[(VERDICTS, &[])])
    }
}
