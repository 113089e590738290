//! The protobuf field 15 of a membership change, which holds the membership before the change.
//!
//! This module does not use the core's codec, so that the comparison also checks the encoding.

use bytes::Bytes;
use raftcore::{ConfState, Entry, Position, Snapshot, wire};

const KEY: u8 = 15 << 3 | 2;
/// The protobuf key of a snapshot's field 2, which has the same content as field 15 of a change.
const KEY_IN_SNAPSHOT: u8 = 2 << 3 | 2;
/// An empty prior-membership field. A follower adds it to a forwarded change to ask the leader to
/// fill it in.
pub const REQUEST: [u8; 2] = [KEY, 0];

/// Returns the data of a membership change with the prior-membership field added, for the entry at
/// this position.
pub fn added(change: &[u8], position: Position, prior: &ConfState) -> Bytes {
    let snapshot = Snapshot { position, conf_state: prior.clone(), data: Bytes::new() };
    let encoded = wire::encode_snapshot(&snapshot);
    assert_eq!(encoded[0], KEY_IN_SNAPSHOT);
    [change, &[KEY], &encoded[1..]].concat().into()
}

/// Splits a change entry into its data without the prior-membership field, and the membership in
/// that field. `None` unless the field names this entry's position.
pub fn split(entry: &Entry) -> Option<(Bytes, ConfState)> {
    let data = &entry.data;
    let position = Position { term: entry.term, index: entry.index };
    (0..data.len()).filter(|&at| entry.is_conf_change() && data[at] == KEY).find_map(|at| {
        let encoded = Bytes::from([&[KEY_IN_SNAPSHOT], &data[at + 1..]].concat());
        let prior = wire::decode_snapshot(encoded).ok()?.conf_state;
        (added(&data[..at], position, &prior) == data).then(|| (data.slice(..at), prior))
    })
}
