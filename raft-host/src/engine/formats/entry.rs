//! The kinds of entry in a group's log.

use raftcore::{Entry, EntryKind};

use super::command;
use super::decision::Decision;
use crate::engine::failure::Failure;
use crate::types::codec::Take;

pub(crate) enum Contents<'a> {
    /// The first entry of a leader's term.
    Empty,
    /// A change of the Raft configuration.
    Configuration,
    Decision(Decision),
    /// The entry's timestamp, and its encoded parts.
    Commands(u64, Take<'a>),
}

impl<'a> Contents<'a> {
    pub(crate) fn of(entry: &'a Entry) -> Result<Self, Failure> {
        let contents = if entry.kind != EntryKind::Normal {
            Some(Self::Configuration)
        } else if entry.data.is_empty() {
            Some(Self::Empty)
        } else if Decision::is_in(&entry.data) {
            Decision::decode(&entry.data).map(Self::Decision)
        } else {
            command::read_entry(&entry.data).map(|(time, parts)| Self::Commands(time, parts))
        };
        contents.ok_or(Failure::UnknownFormat)
    }
}
