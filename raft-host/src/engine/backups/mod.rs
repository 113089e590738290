//! Backups: exports a stored snapshot, and reads a backup. The engine's thread only opens the
//! snapshot. All other work runs on other threads, or without a running host.

pub(crate) mod source;

use std::io::{self, Read};

use raftcore::{Index, Term};
use raftcore_log::Folder;

use super::formats::backup::{Defect, Header, Reader};
use super::formats::records::{GroupRecords, HOST_GROUP};
use super::state::{State, prefix};
use crate::types::error::Error;

/// A restore from a backup or a lost-quorum recovery raises the term by at least this much.
const TERM_STEP: u64 = 1 << 20;
/// A restored or recovered group may take the Unix time in microseconds as its term (see
/// `raised_term`). This constant caps that time, and is reached in the year 2112. The cap keeps
/// terms below 2^53, so that a double represents them exactly.
const MAX_CLOCK_TERM: u64 = 1 << 52;

/// Returns the term in which a restored or recovered group starts. `known` is the old group's last
/// known term, and `time` is Unix time in microseconds.
///
/// Applications use terms as fencing tokens, so the new term must exceed every term of the old
/// group, including terms above `known`. Elections may have raised the old group's term, so this
/// function adds `TERM_STEP`. An earlier restore or recovery may also have raised it, so this
/// function uses the current time as a lower bound.
pub(crate) fn raised_term(known: Term, time: u64) -> Term {
    Term(known.0.saturating_add(TERM_STEP).max(time.min(MAX_CLOCK_TERM)))
}

/// Whether a backup of the whole data folder must include `group`. It must if this host is a member
/// of the group or is becoming one, or if the group's records are unreadable. A group that the host
/// has deleted or left is excluded.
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

/// Reads the host's own replicated state, which precedes the application state in a snapshot.
fn read_state(snapshot: &mut dyn Read) -> io::Result<State> {
    let (state, _verdicts) = prefix::read(snapshot, Index::ZERO)?.ok_or(Defect::UnknownContents)?;
    Ok(state)
}

fn unreadable(error: io::Error) -> Error {
    match Defect::of(&error) {
        Some(defect) => Error::misuse(defect.to_string()),
        None => Error::not_accepted(format!("the backup cannot be read: {error}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn restored_group_gets_a_higher_term_based_on_the_clock() {
        let now = 1_800_000_000_000_000;
        let second = 1_000_000;
        let first = raised_term(Term(7), now);
        assert_eq!(first, Term(now));
        assert_eq!(raised_term(first, 0), Term(now + TERM_STEP));
        assert!(raised_term(first, now + 2 * second) < raised_term(first, now + 3 * second));
        assert!(raised_term(raised_term(first, u64::MAX), u64::MAX).0 < 1 << 53);
    }
}
