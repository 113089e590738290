//! Generates messages that no correct node sends: invalid ones, and forged ones that may look
//! valid.

use bytes::Bytes;
use raftcore::wire::{self, schema};
use raftcore::{Body, EntryKind, Membership, Message};

use crate::network::SLOTS;
use crate::random::Random;
use crate::workload::draw_change;

/// Encodes this message with a kind, sender, receiver or term that every node must reject.
pub(crate) fn invalid(message: &Message, random: &mut Random) -> Vec<u8> {
    let mut flat = schema::Message::from(message);
    let has_no_term = matches!(message.body, Body::Propose(_) | Body::ReadIndex { .. });
    // One way to make a message invalid is to set `from` equal to `to`. That does not work for a
    // forwarded proposal, read request or transfer request, which may validly have the same sender
    // and receiver.
    let is_forwarded = has_no_term || matches!(message.body, Body::TransferLeader);
    match random.below(6) {
        // Unknown message kinds, and local kinds that are never sent over the network.
        0 => flat.kind = random.pick(&[-1, 24, 0, 1, 10, 11, 12, 19, 20, 21, 22, 23]),
        1 => flat.to += 1,
        2 => flat.from = random.pick(&[0, u64::MAX, u64::MAX - 1]),
        3 => flat.term = if has_no_term { 1 } else { u64::MAX },
        4 if is_forwarded => flat.to = 0,
        4 => flat.from = flat.to,
        _ => flat.kind = i32::MIN,
    }
    encode(&flat)
}

/// Encodes this message with up to three changed fields, and sometimes with corrupted bytes.
pub(crate) fn forged(message: &Message, random: &mut Random) -> Vec<u8> {
    let mut flat = schema::Message::from(message);
    for _ in 0..=random.below(3) {
        alter(&mut flat, random);
    }
    let mut bytes = encode(&flat);
    let at = random.below(bytes.len() as u64) as usize;
    match random.below(8) {
        0 => bytes.truncate(at),
        1 => bytes[at] ^= 1 << random.below(8),
        2 => bytes.push(random.next() as u8),
        _ => {}
    }
    bytes
}

/// Returns a value next to `number`, a small value, or an extreme value.
fn near(number: u64, random: &mut Random) -> u64 {
    match random.below(6) {
        0 => number.wrapping_add(1),
        1 => number.wrapping_sub(1),
        2 => 0,
        3 => random.pick(&[u64::MAX, u64::MAX / 2, 1 << 32, 1000]),
        _ => random.below(20),
    }
}

/// Changes one field.
fn alter(flat: &mut schema::Message, random: &mut Random) {
    match random.below(14) {
        0 => flat.kind = random.below(26) as i32 - 1,
        1 => flat.from = near(flat.from, random),
        2 | 3 => flat.term = near(flat.term, random),
        4 => flat.log_term = near(flat.log_term, random),
        5 => flat.index = near(flat.index, random),
        6 => flat.commit = near(flat.commit, random),
        7 => flat.reject = !flat.reject,
        8 => flat.reject_hint = near(flat.reject_hint, random),
        9 => flat.context = Bytes::copy_from_slice(&near(1, random).to_le_bytes()),
        10 if !flat.entries.is_empty() => {
            let at = random.below(flat.entries.len() as u64) as usize;
            let entry = &mut flat.entries[at];
            match random.below(4) {
                0 => entry.term = near(entry.term, random),
                1 => entry.index = near(entry.index, random),
                2 => entry.kind = random.below(5) as i32 - 1,
                _ => entry.data = Bytes::from(vec![random.next() as u8; 3]),
            }
        }
        11 => flat.entries.truncate(random.below(3) as usize),
        12 => flat.entries.push(next_entry(flat, random)),
        _ => flat.snapshot = Some(snapshot(flat, random)),
    }
}

/// Forges an entry whose index follows the last entry in the message `flat`. The entry's kind is
/// random, and need not match its data.
fn next_entry(flat: &schema::Message, random: &mut Random) -> schema::Entry {
    let data = match random.below(3) {
        0 => wire::encode_conf_change(&draw_change(random, &Membership::default())).1,
        1 => Bytes::from_static(&[0x08, 0x07]),
        _ => Bytes::from_static(b"forged"),
    };
    let index = flat.index.wrapping_add(1 + flat.entries.len() as u64);
    let kind = random.pick(&[EntryKind::Normal, EntryKind::ConfChange, EntryKind::ConfChangeV2]);
    schema::Entry { kind: kind as i32, term: flat.term, index, data }
}

/// A snapshot with random members, which need not form a valid configuration.
fn snapshot(flat: &schema::Message, random: &mut Random) -> schema::Snapshot {
    let mut ids = || (0..random.below(4)).map(|_| random.between(0, SLOTS as u64)).collect();
    let members = schema::ConfState {
        voters: ids(),
        learners: ids(),
        voters_outgoing: ids(),
        learners_next: ids(),
        auto_leave: false,
    };
    let index = flat.index.wrapping_add(random.below(30));
    let metadata = schema::SnapshotMetadata { conf_state: Some(members), index, term: flat.term };
    schema::Snapshot { data: Bytes::new(), metadata: Some(metadata) }
}

/// A raw protobuf writer, needed because the core encodes only valid messages.
#[derive(Default)]
struct Fields(Vec<u8>);

impl Fields {
    fn varint(mut self, mut value: u64) -> Self {
        while value >= 0x80 {
            self.0.push(value as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
        self
    }

    fn number(self, tag: u64, value: u64) -> Self {
        self.varint(tag << 3).varint(value)
    }

    fn numbers(self, tag: u64, values: &[u64]) -> Self {
        values.iter().fold(self, |fields, value| fields.number(tag, *value))
    }

    fn bytes(self, tag: u64, bytes: &[u8]) -> Self {
        let mut fields = self.varint(tag << 3 | 2).varint(bytes.len() as u64);
        fields.0.extend(bytes);
        fields
    }
}

/// Encodes a message as protobuf, with the field tags of `raft-core/proto/raft.proto`.
fn encode(flat: &schema::Message) -> Vec<u8> {
    let mut fields = Fields::default().number(1, flat.kind as u64);
    fields = fields.number(2, flat.to).number(3, flat.from).number(4, flat.term);
    fields = fields.number(5, flat.log_term).number(6, flat.index);
    for entry in &flat.entries {
        let head = Fields::default().number(1, entry.kind as u64).number(2, entry.term);
        fields = fields.bytes(7, &head.number(3, entry.index).bytes(4, &entry.data).0);
    }
    fields = fields.number(8, flat.commit);
    if let Some(snapshot) = &flat.snapshot {
        fields = fields.bytes(9, &encode_snapshot(snapshot));
    }
    fields = fields.number(10, flat.reject.into()).number(11, flat.reject_hint);
    fields.bytes(12, &flat.context).number(13, flat.vote).0
}

fn encode_snapshot(snapshot: &schema::Snapshot) -> Vec<u8> {
    let metadata = snapshot.metadata.clone().unwrap_or_default();
    let state = metadata.conf_state.unwrap_or_default();
    let mut members = Fields::default().numbers(1, &state.voters).numbers(2, &state.learners);
    members = members.numbers(3, &state.voters_outgoing).numbers(4, &state.learners_next);
    let head = Fields::default().bytes(1, &members.number(5, state.auto_leave.into()).0);
    let metadata = head.number(2, metadata.index).number(3, metadata.term);
    Fields::default().bytes(1, &snapshot.data).bytes(2, &metadata.0).0
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use raftcore::{Append, ConfState, Entry, Index, NodeId, Position, Snapshot, Term};

    use super::*;

    #[test]
    fn the_forging_encoder_round_trips_an_unmodified_message() {
        let position = Position { term: Term(2), index: Index(300) };
        let entry =
            Entry { term: Term(3), index: Index(301), data: "x".into(), ..Entry::default() };
        let append = Append { prev: position, entries: vec![entry].into(), commit: Index(7) };
        let conf_state = ConfState { learners: vec![3], ..ConfState::with_voters([1, 2]) };
        let snapshot = Snapshot { position, conf_state, data: "state".into() };
        let read = Body::ReadIndexResponse { index: Index(5), context: b"read".to_vec().into() };
        for body in [Body::Append(append), Body::Snapshot(Arc::new(snapshot)), read] {
            let [to, from] = [1, 2].map(|id| NodeId::new(id).unwrap());
            let message = Message { to, from, term: Term(3), body };
            assert_eq!(wire::decode(encode(&(&message).into())), Ok(message));
        }
    }
}
