//! Tests with invalid and random input. No input may make the decoder panic or allocate
//! excessively.

use std::sync::Arc;

use bytes::Bytes;

use super::{Values, hex, oracle};
use crate::entry::{Entry, EntryKind};
use crate::error::{DecodeError, Refusal};
use crate::ids::{Index, NodeId};
use crate::message::{AppendResponse, Body, Message, MessageKind, VoteRequest};
use crate::state::Snapshot;
use crate::wire::*;

fn flat(kind: MessageKind) -> schema::Message {
    schema::Message { kind: kind as i32, to: 2, from: 1, term: 3, ..Default::default() }
}

#[track_caller]
fn check_refused(flat: schema::Message, expected: Refusal) {
    assert_eq!(decode(oracle::encode(&flat)), Err(expected.clone()));
    assert_eq!(Message::try_from(flat), Err(expected));
}

#[test]
fn local_and_unknown_kinds_are_refused() {
    for number in 0..MessageKind::COUNT as i32 {
        let kind = MessageKind::from_number(number).unwrap();
        let result = Message::try_from(flat(kind));
        assert_eq!(result == Err(Refusal::LocalKind(kind)), kind.is_local(), "{kind:?}");
    }
    for kind in [24, -1, i32::MAX] {
        let refusal = Refusal::Malformed(DecodeError::UnknownMessageKind(kind));
        check_refused(schema::Message { kind, ..flat(MessageKind::Append) }, refusal);
    }
    assert_eq!(decode(Bytes::new()), Err(Refusal::LocalKind(MessageKind::Hup)));
}

#[test]
fn zero_and_reserved_node_ids_are_refused() {
    for bad in [0, NodeId::APPEND_THREAD, NodeId::APPLY_THREAD] {
        let refusal = Refusal::Malformed(DecodeError::BadAddress(bad));
        for kind in [MessageKind::Append, MessageKind::Propose, MessageKind::ReadIndex] {
            check_refused(schema::Message { to: bad, ..flat(kind) }, refusal.clone());
            check_refused(schema::Message { from: bad, ..flat(kind) }, refusal.clone());
        }
    }
}

#[test]
fn read_message_without_exactly_one_context_is_refused() {
    for kind in [MessageKind::ReadIndex, MessageKind::ReadIndexResponse] {
        check_refused(flat(kind), Refusal::BadReadRequest);
        let entries = vec![schema::Entry::default(); 2];
        check_refused(schema::Message { entries, ..flat(kind) }, Refusal::BadReadRequest);
    }
}

#[test]
fn unknown_nested_enum_values_are_refused() {
    let entries = vec![schema::Entry { kind: 3, ..Default::default() }];
    let refusal = Refusal::Malformed(DecodeError::UnknownEntryKind(3));
    check_refused(schema::Message { entries, ..flat(MessageKind::Append) }, refusal);
    assert_eq!(decode_entry(hex("08 03")), Err(DecodeError::UnknownEntryKind(3)));

    let check = |kind, data: &str, error| {
        let entry = Entry { kind, data: hex(data), ..Entry::default() };
        assert_eq!(decode_conf_change(&entry), Err(error));
    };
    check(EntryKind::ConfChange, "10 04", DecodeError::UnknownChangeKind(4));
    check(EntryKind::ConfChangeV2, "12 02 08 04", DecodeError::UnknownChangeKind(4));
    check(EntryKind::ConfChangeV2, "08 03", DecodeError::UnknownTransition(3));
}

#[test]
fn fields_that_a_message_kind_does_not_use_are_ignored() {
    let heartbeat = schema::Message {
        entries: vec![schema::Entry { kind: 77, ..Default::default() }],
        snapshot: Some(schema::Snapshot::default()),
        reject: true,
        vote: 9,
        responses: vec![flat(MessageKind::Hup)],
        ..flat(MessageKind::Heartbeat)
    };
    let plain = Message::try_from(flat(MessageKind::Heartbeat));
    assert_eq!(decode(oracle::encode(&heartbeat)), plain);
    assert_eq!(Message::try_from(heartbeat), plain);

    let context = Bytes::from_static(b"CampaignElection");
    let vote = Message::try_from(schema::Message { context, ..flat(MessageKind::Vote) });
    let VoteRequest { transfer, .. } = match vote.unwrap().body {
        Body::Vote(request) => request,
        other => panic!("not a vote: {other:?}"),
    };
    assert!(!transfer);
    let accepted =
        schema::Message { reject_hint: 4, log_term: 2, ..flat(MessageKind::AppendResponse) };
    let body = Body::AppendResponse(AppendResponse { index: Index(0), rejection: None });
    assert_eq!(Message::try_from(accepted).unwrap().body, body);
}

#[test]
fn snapshot_message_without_a_snapshot_still_decodes() {
    let empty = Body::Snapshot(Arc::new(Snapshot::default()));
    assert_eq!(Message::try_from(flat(MessageKind::Snapshot)).unwrap().body, empty);
}

#[test]
fn truncated_message_never_decodes_as_the_original() {
    let mut values = Values::new(4);
    for _ in 0..20 {
        for message in values.messages() {
            let bytes = encode(&message);
            for end in 0..bytes.len() {
                assert_ne!(decode(bytes.slice(..end)), Ok(message.clone()), "cut at {end}");
            }
        }
    }
}

/// Passes the bytes to every decoder. Any value that decodes must encode again.
fn feed(bytes: &Bytes) {
    if let Ok(message) = decode(bytes.clone()) {
        assert_eq!(decode(encode(&message)), Ok(message), "{bytes:?}");
    }
    if let Ok(message) = <oracle::Message as prost::Message>::decode(bytes.clone()) {
        let _ = crate::describe::message(&message.into());
    }
    if let Ok(entry) = decode_entry(bytes.clone()) {
        assert_eq!(encode_entry(&entry).len() as u64, entry.encoded_bytes(), "{bytes:?}");
    }
    if let Ok(snapshot) = decode_snapshot(bytes.clone()) {
        assert_eq!(decode_snapshot(encode_snapshot(&snapshot)), Ok(snapshot), "{bytes:?}");
    }
    let _ = decode_hard_state(bytes.clone());
    let _ = decode_conf_state(bytes.clone());
    for kind in [EntryKind::ConfChange, EntryKind::ConfChangeV2] {
        let entry = Entry { kind, data: bytes.clone(), ..Entry::default() };
        let _ = decode_conf_change(&entry);
        let _ = crate::describe::entry(&entry);
    }
}

#[test]
fn random_bytes_never_panic_the_decoder() {
    let mut values = Values::new(5);
    for _ in 0..20_000 {
        let len = values.random.u64(..40);
        feed(&(0..len).map(|_| values.random.u8(..)).collect());
    }
}

#[test]
fn damaged_messages_never_panic() {
    let mut values = Values::new(6);
    for _ in 0..300 {
        for message in values.messages() {
            let mut bytes = encode(&message).to_vec();
            for _ in 0..=values.random.u64(..3) {
                let at = values.random.u64(..bytes.len() as u64) as usize;
                match values.random.u64(..3) {
                    0 => bytes[at] = values.random.u8(..),
                    1 => bytes.insert(at, values.random.u8(..)),
                    _ => bytes.truncate(at.max(1)),
                }
            }
            feed(&bytes.into());
        }
    }
}

#[test]
fn oversized_length_prefix_allocates_nothing() {
    // Each case claims a length of 2^35 bytes: for the context, an entry, the snapshot, or packed
    // voters.
    for lie in ["62", "3a", "4a"] {
        let bytes = hex(&format!("08 08 10 02 18 01 {lie} 80 80 80 80 80 01 00"));
        assert!(matches!(decode(bytes), Err(Refusal::Malformed(DecodeError::Invalid(_)))));
    }
    assert!(decode_conf_state(hex("0a 80 80 80 80 80 01 00")).is_err());
}

#[test]
fn responses_field_in_a_peer_message_is_skipped_at_any_size_or_depth() {
    let message = hex("08 08 10 02 18 01");
    let plain = decode(message.clone()).unwrap();
    let many = [&message[..], &[0x72, 0].repeat(100_000)].concat();
    assert_eq!(decode(many), Ok(plain.clone()));
    let deep =
        (0..20).fold(Vec::new(), |inner, _| [&[0x72, inner.len() as u8], &inner[..]].concat());
    assert_eq!(decode([&message[..], &deep].concat()), Ok(plain));
    // Protobuf groups nest without length prefixes. The depth limit must prevent a stack overflow.
    let groups = [&message[..], &[0x73].repeat(100_000)].concat();
    assert!(matches!(decode(groups), Err(Refusal::Malformed(_))));
}
