//! The host's state at the start of a snapshot: its length, then its encoding. The program's state
//! follows.

use std::io::{self, Read};

use super::State;
use crate::codec::{Put, Take};

pub(crate) fn encode(state: &State) -> Vec<u8> {
    let (mut encoded, mut prefix) = (Vec::new(), Vec::new());
    state.encode(&mut encoded);
    prefix.put_bytes(&encoded);
    prefix
}

/// Returns `None` if the state has a format that this release does not know.
pub(crate) fn read(snapshot: &mut dyn Read) -> io::Result<Option<State>> {
    let mut take = |bytes: u32| {
        let mut taken = Vec::new();
        snapshot.take(bytes.into()).read_to_end(&mut taken).map(|_| taken)
    };
    let Some(bytes) = Take(&take(4)?).u32() else { return Ok(None) };
    Ok(State::decode(&mut Take(&take(bytes)?)))
}
