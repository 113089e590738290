//! Encodes and decodes protobuf field 15 of a membership change. This field records the membership
//! as it was before the change.
//!
//! This module encodes the field by hand rather than with the core's codec, so that the comparison
//! also checks the core's encoding.

use bytes::Bytes;
use raftcore::{ConfState, Entry, Position, Snapshot, wire};

const KEY: u8 = 15 << 3 | 2;
/// The protobuf key of a snapshot's metadata (field 2). A membership change can carry the previous
/// membership in field 15, under `KEY`. That field has the same layout as the metadata. So this
/// module reuses the snapshot codec for it, and only replaces the leading key byte.
const KEY_IN_SNAPSHOT: u8 = 2 << 3 | 2;
/// An empty prior-membership field. A follower adds it when it forwards a membership change to the
/// leader. The empty field asks the leader to fill in the membership that precedes the change.
pub const REQUEST: [u8; 2] = [KEY, 0];

/// Appends protobuf field 15 to an encoded membership change, and returns the result. The field
/// holds the previous membership, `prior`, and the entry's `position`.
pub fn added(change: &[u8], position: Position, prior: &ConfState) -> Bytes {
    let snapshot = Snapshot { position, conf_state: prior.clone(), data: Bytes::new() };
    let encoded = wire::encode_snapshot(&snapshot);
    assert_eq!(encoded[0], KEY_IN_SNAPSHOT);
    [change, &[KEY], &encoded[1..]].concat().into()
}

/// Splits the data of a membership change entry into two parts: the encoded change itself, and the
/// membership before the change, which protobuf field 15 records. Returns `None` if field 15 is
/// missing, or records a term or index other than the entry's.
pub fn split(entry: &Entry) -> Option<(Bytes, ConfState)> {
    let data = &entry.data;
    let position = Position { term: entry.term, index: entry.index };
    (0..data.len()).filter(|&at| entry.is_conf_change() && data[at] == KEY).find_map(|at| {
        let encoded = Bytes::from([&[KEY_IN_SNAPSHOT], &data[at + 1..]].concat());
        let prior = wire::decode_snapshot(encoded).ok()?.conf_state;
        (added(&data[..at], position, &prior) == data).then(|| (data.slice(..at), prior))
    })
}
