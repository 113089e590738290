//! The host's own replicated state, stored beside the application's state. It is stored at the
//! start of a snapshot, or in the `Mark` (metadata) that a durable state machine persists.

use raftcore::{Index, Position, Term};
use raftcore_log::SnapshotReader;

use crate::engine::failure::Failure;
use crate::engine::formats::verdicts::Verdicts;
use crate::engine::ids::{FolderId, GroupId, MemberId};
use crate::engine::state::applied::Applied;
use crate::engine::state::prefix::STUB_START;
use crate::engine::state::{State, prefix};
use crate::types::codec::{Put, Take};

/// Precedes the state in a mark whose folder may have a stub. No format version is zero, so a
/// reader can tell the flag from the start of the state.
const STUB_FLAG: u8 = 0;

pub(crate) fn encode(applied: &Applied, is_stub: bool) -> Vec<u8> {
    let header = prefix::encode(&applied.state, Some(applied.verdicts));
    if is_stub { [&STUB_START[..], &header].concat() } else { header }
}

/// Reads the header of a snapshot whose last entry is `last`, and leaves the reader at the start of
/// the application state.
pub(crate) fn read(reader: &mut SnapshotReader, last: Index) -> Result<(State, Verdicts), Failure> {
    if prefix::is_stub(reader)? {
        reader.seek_to(STUB_START.len() as u64);
    }
    prefix::read(reader, last)?.ok_or(Failure::UnknownFormat)
}

/// Identifies the member to which a durable state machine's persisted state belongs. The fields are
/// the low 64 bits of the member's data folder id, and the member's Raft node id.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Owner(u64, MemberId);

impl Owner {
    pub(crate) const fn new(folder: FolderId, member: MemberId) -> Self {
        Self(folder.0 as u64, member)
    }
}

/// The metadata that a durable state machine persists together with its state.
#[derive(Debug)]
pub(crate) struct Mark {
    pub(crate) owner: Owner,
    /// The last log entry that was applied to the persisted state.
    pub(crate) position: Position,
    pub(crate) state: State,
    /// The group id. Version 1 of the host's data format did not store it.
    pub(crate) group: Option<GroupId>,
    pub(crate) may_have_stub: bool,
    pub(crate) verdicts: Verdicts,
}

impl Mark {
    pub(crate) fn encode(
        owner: Owner,
        applied: &Applied,
        group: GroupId,
        may_have_stub: bool,
    ) -> Vec<u8> {
        let Applied { position, state, verdicts, .. } = applied;
        let mut mark = Vec::new();
        for number in [owner.0, owner.1.0, position.term.0, position.index.0] {
            mark.put_u64(number);
        }
        mark.extend(may_have_stub.then_some(STUB_FLAG));
        state.encode(&mut mark);
        // An unused number, which 0.1.9 expects before the group.
        mark.put_u64(0);
        mark.put_u64(group.0);
        verdicts.put(&mut mark);
        mark
    }

    pub(crate) fn decode(mark: &[u8]) -> Option<Self> {
        let mut from = Take(mark);
        let owner = Owner(from.u64()?, MemberId(from.u64()?));
        let position = Position { term: Term(from.u64()?), index: Index(from.u64()?) };
        let may_have_stub = from.0.first() == Some(&STUB_FLAG);
        from.0 = &from.0[may_have_stub.into()..];
        let state = State::decode(&mut from)?;
        let _unused = from.u64();
        let group = from.u64().map(GroupId);
        let verdicts = Verdicts::take_or_begin(&mut from, position.index);
        Some(Self { owner, position, state, group, may_have_stub, verdicts })
    }
}
