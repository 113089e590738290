//! The header of a snapshot, which precedes the application's state. The header holds the host's
//! own replicated state (`State`), encoded and prefixed with its length.

use std::io::{self, Read};

use raftcore_log::SnapshotReader;

use super::State;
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

pub(crate) fn encode(state: &State) -> Vec<u8> {
    let mut encoded = Vec::new();
    let mut prefix = Vec::new();
    state.encode(&mut encoded);
    prefix.put_bytes(&encoded);
    prefix
}

/// Reads the host's state from the start of a snapshot. Returns `None` if this release does not
/// know the state's format.
pub(crate) fn read(snapshot: &mut dyn Read) -> io::Result<Option<State>> {
    let mut take = |bytes: u32| {
        let mut taken = Vec::new();
        snapshot.take(bytes.into()).read_to_end(&mut taken).map(|_| taken)
    };
    let Some(bytes) = Take(&take(4)?).u32() else { return Ok(None) };
    Ok(State::decode(&mut Take(&take(bytes)?)))
}
