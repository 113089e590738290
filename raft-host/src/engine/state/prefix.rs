//! The header of a snapshot, which precedes the application's state. The header holds the host's
//! own replicated state (`State`) and the `Verdicts`, encoded and prefixed with their length.

use std::io::{self, Read};

use raftcore::Index;
use raftcore_log::SnapshotReader;

use super::State;
use crate::engine::formats::verdicts::Verdicts;
use crate::types::codec::{Put, Take};

/// Precedes the header in a stub. A whole snapshot begins with the header's length, which is never
/// zero.
pub(crate) const STUB_START: [u8; 4] = [0; 4];

/// Whether a snapshot is a *stub*: it has only the header, and the application's state is in the
/// state machine's database. Leaves the reader at the start of the snapshot.
pub(crate) fn is_stub(reader: &mut SnapshotReader) -> io::Result<bool> {
    let mut start = Vec::new();
    let read = reader.by_ref().take(STUB_START.len() as u64).read_to_end(&mut start);
    reader.seek_to(0);
    read.map(|_| start == STUB_START)
}

pub(crate) fn encode(state: &State, verdicts: Option<Verdicts>) -> Vec<u8> {
    let mut encoded = Vec::new();
    let mut prefix = Vec::new();
    state.encode(&mut encoded);
    verdicts.iter().for_each(|verdicts| verdicts.put(&mut encoded));
    prefix.put_bytes(&encoded);
    prefix
}

/// Reads the header from the start of a snapshot whose last entry is `last`. Returns `None` if this
/// release does not know the state's format.
pub(crate) fn read(snapshot: &mut dyn Read, last: Index) -> io::Result<Option<(State, Verdicts)>> {
    let mut take = |bytes: u32| {
        let mut taken = Vec::new();
        snapshot.take(bytes.into()).read_to_end(&mut taken).map(|_| taken)
    };
    let Some(bytes) = Take(&take(4)?).u32() else { return Ok(None) };
    let encoded = take(bytes)?;
    let mut from = Take(&encoded);
    Ok(State::decode(&mut from).map(|state| (state, Verdicts::take_or_begin(&mut from, last))))
}
