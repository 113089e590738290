//! Reconstructs the members of a stored group from its snapshot and log, without a state machine.
//! Quorum recovery uses this.

use raftcore::{Entry, EntryKind, Index, Membership, Storage, wire};
use raftcore_log::GroupStorage;

use crate::engine::failure::Failure;
use crate::engine::formats::Version;
use crate::engine::formats::command::{
    self, Command, Kind, MemberRequest, Origin, Part, PartWriter,
};
use crate::engine::formats::decision::Decision;
use crate::engine::ids::{Endpoint, MemberId};
use crate::engine::state::members::{Member, Members};
use crate::engine::state::{State, prefix};

/// How many bytes of entries are read from the log at a time.
const PAGE_BYTES: u64 = 1 << 20;

/// The member table and Raft configuration after the log is replayed up to a given entry.
pub(crate) struct Replay {
    version: Version,
    pub(crate) members: Members,
    configuration: Membership,
}

impl Replay {
    /// Reads the member table from the snapshot's header, then replays the entries after the
    /// snapshot up to `last`.
    pub(crate) fn up_to(storage: &GroupStorage, last: Index) -> Result<Self, Failure> {
        let snapshot = storage.snapshot()?;
        let State { version, members, .. } = if snapshot.is_empty() {
            State::default()
        } else {
            prefix::read(&mut storage.open_snapshot(&snapshot)?)?.ok_or(Failure::UnknownFormat)?
        };
        let configuration = Membership::from_conf_state(&snapshot.conf_state);
        let configuration = configuration.map_err(|_| Failure::UnknownFormat)?;
        let (mut replay, mut at) = (Self { version, members, configuration }, snapshot.index());
        while at < last {
            for entry in storage.entries(at.next(), last.next(), PAGE_BYTES)?.iter() {
                replay.apply(entry).ok_or(Failure::UnknownFormat)?;
                at = entry.index;
            }
        }
        Ok(replay)
    }

    /// Applies an entry to the member table and configuration. Returns `None` if this release
    /// cannot decode the entry.
    pub(crate) fn apply(&mut self, entry: &Entry) -> Option<()> {
        let Self { version, members, configuration } = self;
        if entry.kind != EntryKind::Normal {
            let change = wire::decode_conf_change(entry).ok().flatten();
            if let Some(new) = change.and_then(|change| configuration.apply(&change.into()).ok()) {
                members.on_configuration(*version, configuration, &new);
                *configuration = new;
            }
        } else if Decision::is_in(&entry.data) {
            members.decide(version, &Decision::decode(&entry.data)?, configuration);
        } else if !entry.data.is_empty() {
            let (_, mut parts) = command::read_entry(&entry.data)?;
            while !parts.is_empty() {
                for (kind, body) in Part::take(&mut parts)? {
                    if let Command::Members(request) = Command::read(kind, body)? {
                        self.apply_request(request);
                    }
                }
            }
        }
        if self.version < Version::TWO {
            self.members.drop_departed(&self.configuration);
        }
        Some(())
    }

    /// Applies a membership request to the member table. Returns no result and ignores member
    /// metadata, because quorum recovery needs neither.
    fn apply_request(&mut self, request: MemberRequest<'_>) {
        let Self { version, members, .. } = self;
        match request {
            MemberRequest::Add { host, address } => _ = members.add(*version, host, address),
            MemberRequest::AddLearner { host, address } => _ = members.add_learner(host, address),
            MemberRequest::Remove { host } => _ = members.remove(*version, host),
            MemberRequest::Register { member, folder, address, .. } => {
                members.register(member, folder, address);
            }
        }
    }

    /// Builds the data of an entry that removes every member other than `id`. Members that are
    /// already leaving need no removal, and are skipped. Every raftcore release can apply this
    /// entry.
    pub(crate) fn removals(&self, id: MemberId) -> Vec<u8> {
        let mut part = PartWriter::after(command::begin_entry(0, 0), Origin(0), 1);
        for other in self.members.iter().filter(|it| it.id != id && it.leaving.is_none()) {
            part.push(Kind::RemoveMember, &other.host.0.to_le_bytes());
        }
        part.finish()
    }

    /// Whether member `id` is the group's only member, not counting members that are leaving. It
    /// must also be a voter, on the host and data folder given by `at`.
    pub(crate) fn has_only(&self, id: MemberId, at: Endpoint) -> bool {
        let is_it = |member: &Member| {
            (member.id, member.host) == (id, at.host)
                && member.folder.is_none_or(|folder| folder == at.folder)
                && !member.never_votes
        };
        let mut staying = self.members.iter().filter(|member| member.leaving.is_none());
        staying.next().is_some_and(is_it) && staying.next().is_none()
    }
}
