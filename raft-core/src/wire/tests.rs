//! Round-trip tests of the wire encoding. The `compare` module checks the encoding against
//! `oracle`, a reference implementation that uses a protobuf library. `golden` checks it against
//! hand-written bytes, and `hostile` feeds the decoder invalid and random input. `proto` checks
//! `oracle` against the `.proto` file.

mod compare;
mod golden;
mod hostile;
mod oracle;
mod proto;

use std::sync::Arc;

use bytes::{Bytes, BytesMut};
use fastrand::Rng;

use super::*;
use crate::context::Context;
use crate::entry::{Entries, Entry, EntryKind};
use crate::ids::{Index, NodeId, Position, Term};
use crate::membership::{
    AnyConfChange, ConfChange, ConfChangeKind, ConfChangeSingle, ConfChangeV2, Transition,
};
use crate::message::{
    Append, AppendResponse, Body, CommitPoint, Heartbeat, Message, Rejection, VoteRequest,
    VoteResponse,
};
use crate::state::{ConfState, HardState, Snapshot};

/// A seeded generator of random protocol values. It favours numbers at which the length of a varint
/// changes.
struct Values {
    random: Rng,
}

impl Values {
    fn new(seed: u64) -> Self {
        Self { random: Rng::with_seed(seed) }
    }

    fn number(&mut self) -> u64 {
        match self.random.u64(..4) {
            0 => 0,
            1 => (1u64 << self.random.u64(..64)).wrapping_sub(self.random.u64(..2)),
            _ => self.random.u64(..) >> self.random.u64(..64),
        }
    }

    fn bytes(&mut self) -> Bytes {
        let len = [0, 1, 16, 127, 128, 300][self.random.u64(..6) as usize];
        (0..len).map(|_| self.random.u8(..)).collect()
    }

    fn context(&mut self) -> Context {
        let len = [0, 1, 8, 15, 16, 17, 24, 25, 300][self.random.u64(..9) as usize];
        (0..len).map(|_| self.random.u8(..)).collect::<Vec<_>>().into()
    }

    fn id(&mut self) -> NodeId {
        NodeId::new(self.number()).unwrap_or(NodeId::new(1).unwrap())
    }

    fn position(&mut self) -> Position {
        Position { term: Term(self.number()), index: Index(self.number()) }
    }

    fn entry(&mut self) -> Entry {
        let kinds = [EntryKind::Normal, EntryKind::ConfChange, EntryKind::ConfChangeV2];
        let Position { term, index } = self.position();
        Entry { term, index, kind: kinds[self.random.u64(..3) as usize], data: self.bytes() }
    }

    /// Generates a random list of entries by concatenating up to three lists.
    fn entries(&mut self) -> Entries {
        let mut list = Entries::new();
        for _ in 0..self.random.u64(..4) {
            list.append((0..self.random.u64(..4)).map(|_| self.entry()).collect());
        }
        list
    }

    fn ids(&mut self) -> Vec<u64> {
        (0..self.random.u64(..4)).map(|_| self.number()).collect()
    }

    fn conf_state(&mut self) -> ConfState {
        ConfState {
            voters: self.ids(),
            learners: self.ids(),
            voters_outgoing: self.ids(),
            learners_next: self.ids(),
            auto_leave: self.random.bool(),
        }
    }

    fn snapshot(&mut self) -> Snapshot {
        let position = self.position();
        Snapshot { position, conf_state: self.conf_state(), data: self.bytes() }
    }

    fn vote(&mut self) -> VoteRequest {
        let transfer = self.random.bool();
        let committed = if transfer { CommitPoint::default() } else { self.committed() };
        VoteRequest { last: self.position(), transfer, committed }
    }

    fn committed(&mut self) -> CommitPoint {
        CommitPoint::new(self.position())
    }

    fn vote_response(&mut self) -> VoteResponse {
        VoteResponse { rejected: self.random.bool(), committed: self.committed() }
    }

    fn append_response(&mut self) -> AppendResponse {
        let Position { term: hint_term, index: hint } = self.position();
        let rejection = self.random.bool().then_some(Rejection { hint, hint_term });
        AppendResponse { index: Index(self.number()), rejection }
    }

    /// One message body of every kind that is sent between members.
    fn bodies(&mut self) -> Vec<Body> {
        let context = self.context();
        vec![
            Body::Propose(self.entries()),
            Body::Append(Append {
                prev: self.position(),
                entries: self.entries(),
                commit: Index(self.number()),
            }),
            Body::AppendResponse(self.append_response()),
            Body::Vote(self.vote()),
            Body::VoteResponse(self.vote_response()),
            Body::PreVote(self.vote()),
            Body::PreVoteResponse(self.vote_response()),
            Body::Snapshot(Arc::new(self.snapshot())),
            Body::Heartbeat(Heartbeat { commit: Index(self.number()), context: self.context() }),
            Body::HeartbeatResponse { context: self.context() },
            Body::TransferLeader,
            Body::TimeoutNow,
            Body::ReadIndex { context: context.clone() },
            Body::ReadIndexResponse { index: Index(self.number()), context },
        ]
    }

    fn messages(&mut self) -> Vec<Message> {
        let (to, from, term) = (self.id(), self.id(), Term(self.number()));
        self.bodies().into_iter().map(|body| Message { to, from, term, body }).collect()
    }

    fn conf_change(&mut self) -> AnyConfChange {
        use ConfChangeKind::{AddLearner, AddVoter, Remove, Update};
        use Transition::{Auto, JointExplicit, JointImplicit};
        let kinds = [AddVoter, Remove, Update, AddLearner];
        let mut step = || {
            let kind = kinds[self.random.u64(..4) as usize];
            ConfChangeSingle { kind, node: self.number() }
        };
        let changes = [step(), step(), step()];
        let ConfChangeSingle { kind, node } = step();
        if self.random.bool() {
            return AnyConfChange::One(ConfChange {
                id: self.number(),
                kind,
                node,
                context: self.bytes(),
            });
        }
        let transition = [Auto, JointImplicit, JointExplicit][self.random.u64(..3) as usize];
        let changes = changes[..self.random.u64(..4) as usize].to_vec();
        AnyConfChange::Many(ConfChangeV2 { transition, changes, context: self.bytes() })
    }
}

fn id(number: u64) -> NodeId {
    NodeId::new(number).unwrap()
}

/// Parses hand-written hexadecimal bytes. Text after a `|` is a comment.
fn hex(lines: &str) -> Bytes {
    let digits = lines.lines().flat_map(|line| line.split('|').next().unwrap().split_whitespace());
    digits.map(|byte| u8::from_str_radix(byte, 16).unwrap()).collect()
}

#[test]
fn every_message_kind_round_trips() {
    let mut values = Values::new(1);
    for round in 0..500 {
        for message in values.messages() {
            let bytes = encode(&message);
            assert_eq!(decode(bytes.clone()), Ok(message.clone()), "round {round}");
            let flat = schema::Message::from(&message);
            assert_eq!(oracle::encode(&flat), bytes, "round {round}: {message:?}");
            assert_eq!(encoded_len(&message), bytes.len(), "round {round}: {message:?}");
            assert_eq!(Message::try_from(flat), Ok(message), "round {round}");
        }
    }
}

#[test]
fn stored_values_round_trip() {
    let mut values = Values::new(2);
    for _ in 0..500 {
        let entry = values.entry();
        assert_eq!(decode_entry(encode_entry(&entry)), Ok(entry));

        let snapshot = values.snapshot();
        assert_eq!(decode_snapshot(encode_snapshot(&snapshot)), Ok(snapshot));
        let members = values.conf_state();
        assert_eq!(decode_conf_state(encode_conf_state(&members)), Ok(members));
        let vote = values.random.bool().then(|| values.id());
        let Position { term, index: commit } = values.position();
        let state = HardState { term, vote, commit };
        assert_eq!(decode_hard_state(encode_hard_state(&state)), Ok(state));

        let change = values.conf_change();
        let (kind, data) = encode_conf_change(&change);
        let entry = Entry { kind, data, ..Entry::default() };
        assert_eq!(decode_conf_change(&entry), Ok(Some(change)));
    }
}

#[test]
fn encode_into_keeps_the_existing_buffer_contents() {
    let message = Values::new(3).messages().swap_remove(1);
    let mut out = BytesMut::from(&b"length"[..]);
    encode_into(&message, &mut out);
    assert_eq!(&out[..6], b"length");
    assert_eq!(out[6..], encode(&message));
}

#[test]
fn encoded_bytes_of_an_entry_is_the_length_of_its_encoding() {
    let mut numbers: Vec<u64> = (0..64).flat_map(|bit| [(1 << bit) - 1, 1 << bit]).collect();
    numbers.push(u64::MAX);
    let lengths = [0, 1, 127, 128, 16_383, 16_384];
    for (at, &number) in numbers.iter().enumerate() {
        for kind in [EntryKind::Normal, EntryKind::ConfChangeV2] {
            let data = vec![7; lengths[at % lengths.len()]].into();
            let index = Index(numbers[numbers.len() - 1 - at]);
            let entry = Entry { term: Term(number), index, kind, data };
            let len = encode_entry(&entry).len() as u64;
            assert_eq!(entry.encoded_bytes(), len, "term {number}, index {index}");
        }
    }
}

#[test]
fn decoded_payloads_share_the_input_buffer() {
    let data = Bytes::from(vec![5; 1000]);
    let entries = Entries::from(vec![Entry { data, ..Entry::default() }]);
    let message = Message { to: id(1), from: id(2), term: Term(0), body: Body::Propose(entries) };
    let bytes = encode(&message);
    let Ok(Message { body: Body::Propose(entries), .. }) = decode(bytes.clone()) else {
        panic!("not a proposal");
    };
    let data = &entries.first().unwrap().data;
    assert!(bytes.as_ptr_range().contains(&data.as_ptr()));
}

fn append_of(lengths: &[usize]) -> Message {
    let entry = |len: &usize| Entry { data: vec![5; *len].into(), ..Entry::default() };
    let (prev, entries) = (Position::default(), lengths.iter().map(entry).collect());
    let body = Body::Append(Append { prev, entries, commit: Index(3) });
    Message { to: id(1), from: id(2), term: Term(4), body }
}

/// The general path gives the same results, so no other test notices if the fast path is lost.
#[test]
fn common_messages_take_the_fast_path() {
    let append = append_of(&[1, 2]);
    let bodies = [
        append.body.clone(),
        Body::AppendResponse(AppendResponse { index: Index(3), rejection: None }),
        Body::Heartbeat(Heartbeat { commit: Index(3), context: Context::new() }),
        Body::HeartbeatResponse { context: Context::new() },
    ];
    for body in bodies {
        let message = Message { body, ..append };
        assert!(fast::Common::of(&message).is_some(), "{message:?}");
        assert_eq!(fast::decode(&encode(&message)).ok(), Some(message));
    }
}

#[test]
fn append_shares_the_input_buffer_unless_it_has_one_small_payload() {
    for (lengths, shares) in [(&[256][..], false), (&[257], true), (&[1, 1], true)] {
        let bytes = encode(&append_of(lengths));
        let Body::Append(append) = decode(bytes.clone()).unwrap().body else {
            panic!("not an append");
        };
        let data = &append.entries.first().unwrap().data;
        assert_eq!(bytes.as_ptr_range().contains(&data.as_ptr()), shares, "{lengths:?}");
    }
}

#[test]
fn invalid_field_is_reported_with_its_number() {
    for (bytes, expected) in [
        ("12 00", "undecodable bytes: field 2 has the wrong wire type"),
        ("7c", "undecodable bytes: end of protobuf group 15 without a start"),
    ] {
        assert_eq!(decode(hex(bytes)).unwrap_err().to_string(), expected);
    }
}
