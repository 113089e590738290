//! Reconstructs the members of a stored group from its snapshot and log, without a state machine.

use raftcore::{Entry, Index, Storage};
use raftcore_log::GroupStorage;

use crate::engine::failure::Failure;
use crate::engine::formats::command::{Command, Part};
use crate::engine::formats::entry::Contents;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::read_snapshot_header;
use crate::engine::state::applied::{Applied, configuration_of};
use crate::engine::state::members::{Member, Members};

/// How many bytes of entries are read from the log at a time.
const PAGE_BYTES: u64 = 1 << 20;

/// The members of a stored group, as of a given entry.
pub(super) struct StoredMembers(Applied);

impl StoredMembers {
    /// Reads the member table from the snapshot's header, then applies the entries after the
    /// snapshot up to `last`.
    pub(super) fn up_to(storage: &GroupStorage, last: Index) -> Result<Self, Failure> {
        let snapshot = storage.snapshot()?;
        let mut stored = Self(Applied::default());
        if !snapshot.is_empty() {
            let reader = &mut storage.open_snapshot(&snapshot)?;
            (stored.0.state, _) = read_snapshot_header(reader, snapshot.index())?;
        }
        stored.0.configuration = configuration_of(&snapshot.conf_state)?;
        let mut at = snapshot.index();
        while at < last {
            for entry in storage.entries(at.next(), last.next(), PAGE_BYTES)?.iter() {
                stored.apply(entry).ok_or(Failure::UnknownFormat)?;
                at = entry.index;
            }
        }
        Ok(stored)
    }

    pub(super) const fn table(&self) -> &Members {
        &self.0.state.members
    }

    /// Applies an entry, except for the state machine's commands. Returns `None` if this release
    /// cannot decode the entry.
    pub(super) fn apply(&mut self, entry: &Entry) -> Option<()> {
        match Contents::of(entry).ok()? {
            Contents::Empty => {}
            Contents::Configuration => self.0.on_configuration(entry),
            Contents::Decision(decision) => _ = self.0.on_decision(&decision),
            Contents::Commands(_, mut parts) => {
                while !parts.is_empty() {
                    for (kind, body) in Part::take(&mut parts)? {
                        if let Command::Members(request) = Command::read(kind, body)? {
                            _ = self.0.on_request(request);
                        }
                    }
                }
            }
        }
        Some(())
    }

    /// Whether member `id` is the group's only member, not counting members that are leaving. It
    /// must also be a voter, on the host and data folder given by `at`.
    pub(super) fn has_only(&self, id: MemberId, at: Endpoint) -> bool {
        let is_it = |member: &Member| {
            (member.id, member.host) == (id, at.host)
                && member.folder.is_none_or(|folder| folder == at.folder)
                && !member.never_votes
        };
        let mut staying = self.table().iter().filter(|member| member.leaving.is_none());
        staying.next().is_some_and(is_it) && staying.next().is_none()
    }
}
