//! Backups: exports a stored snapshot from one folder, and imports it into another as a new group.
//! The engine only opens the snapshot. The rest runs on other threads, or without a host.

pub(crate) mod restore;
pub(crate) mod source;

use std::io::{self, Read};

use raftcore::Term;
use raftcore_log::Folder;

use super::formats::backup::{Defect, Header, Reader};
use super::formats::records::{GroupRecords, HOST_GROUP};
use super::state::{State, prefix};
use crate::error::{Error, ErrorKind};

/// The minimum by which a restore or a recovery raises the term.
const TERM_STEP: u64 = 1 << 20;
/// Caps the term derived from the clock (the year 2112), so that terms stay below 2^53 and fit a
/// double exactly.
const MAX_CLOCK_TERM: u64 = 1 << 52;

/// The new term of a restored or recovered group. `time` is Unix time in microseconds.
///
/// Terms are fencing tokens, and the old group may have reached terms above `known`. Adding
/// `TERM_STEP` passes any term that the old group reached by elections. Using the clock passes any
/// term that it got from an earlier restore or recovery.
pub(crate) fn raised_term(known: Term, time: u64) -> Term {
    Term(known.0.saturating_add(TERM_STEP).max(time.min(MAX_CLOCK_TERM)))
}

/// Whether a backup of the whole folder must include a group: the folder is a member, or is
/// becoming one. A deleted or departed group is excluded, and an unreadable group is included.
pub(crate) fn is_stored(folder: &Folder, group: u64) -> bool {
    let is_kept = |storage| !GroupRecords::read(&storage).is_ok_and(|it| it.is_gone());
    group != HOST_GROUP.0 && folder.group(group).is_ok_and(is_kept)
}

/// For the CLI: the groups that a backup of the whole folder must include, sorted.
#[doc(hidden)]
#[must_use]
pub fn stored_groups(folder: &Folder) -> Vec<u64> {
    folder.groups().into_iter().filter(|group| is_stored(folder, *group)).collect()
}

/// A backup of which only the header has been read. It holds little memory.
pub(crate) struct Unread<'a> {
    pub(crate) header: Header,
    reader: Reader<'a>,
}

impl<'a> Unread<'a> {
    pub(crate) fn new(from: &'a mut dyn Read) -> Result<Self, Error> {
        let (header, reader) = Reader::new(from).map_err(unreadable)?;
        Ok(Self { header, reader })
    }

    pub(crate) fn open(self) -> Result<Opened<'a>, Error> {
        let Self { header, mut reader } = self;
        let state = read_state(&mut reader).map_err(unreadable)?;
        Ok(Opened { header, state, reader })
    }
}

/// A backup that has been read up to the start of the application state.
pub(crate) struct Opened<'a> {
    pub(crate) header: Header,
    pub(crate) state: State,
    reader: Reader<'a>,
}

impl Opened<'_> {
    /// Copies the application state to the writer, and verifies the rest of the backup.
    pub(crate) fn copy(
        &mut self,
        mut write: impl FnMut(&[u8]) -> Result<(), Error>,
    ) -> Result<(), Error> {
        loop {
            match self.reader.next_block().map_err(unreadable)? {
                [] => return Ok(()),
                block => write(block)?,
            }
        }
    }
}

/// Reads the host's state from the start of a snapshot.
fn read_state(snapshot: &mut dyn Read) -> io::Result<State> {
    Ok(prefix::read(snapshot)?.ok_or(Defect::UnknownContents)?)
}

fn unreadable(error: io::Error) -> Error {
    match Defect::of(&error) {
        Some(defect) => Error::misuse(defect.to_string()),
        None => Error::new(ErrorKind::NotAccepted, format!("the backup cannot be read: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_raised_term_exceeds_the_known_term_and_the_clock_and_fits_a_double() {
        let (now, second) = (1_800_000_000_000_000, 1_000_000);
        let first = raised_term(Term(7), now);
        assert_eq!(first, Term(now));
        assert_eq!(raised_term(first, 0), Term(now + TERM_STEP));
        assert!(raised_term(first, now + 2 * second) < raised_term(first, now + 3 * second));
        assert!(raised_term(raised_term(first, u64::MAX), u64::MAX).0 < 1 << 53);
    }
}
