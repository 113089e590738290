//! Fast encoding and decoding of appends, heartbeats and their responses, which are nearly all of a
//! group's messages. It skips the intermediate `schema` structs, which saves much of the cost of a
//! proposal. All other messages, and unusual encodings from other implementations, take the general
//! path in `encode` and `decode`.

use bytes::Bytes;

use super::protobuf::{Encode, Field, Output, ParseError, Reader};
use crate::context::Context;
use crate::entry::{Entries, Entry, EntryKind};
use crate::ids::{Index, NodeId, Position, Term};
use crate::message::{Append, AppendResponse, Body, Heartbeat, Message, MessageKind};

/// If an append has a single payload of up to this size, the decoder copies the payload. That is as
/// cheap as referencing the input buffer, and does not keep the whole buffer alive.
const MAX_COPIED_BYTES: usize = 256;

/// The fields of a message that the fast path can handle.
pub(super) struct Common<'a> {
    message: &'a Message,
    position: Position,
    entries: &'a [Entry],
    commit: Index,
}

impl<'a> Common<'a> {
    pub(super) fn of(message: &'a Message) -> Option<Self> {
        let at = |index| Position { term: Term::ZERO, index };
        let (position, entries, commit) = match &message.body {
            Body::Append(append) => (append.prev, append.entries.as_slice(), append.commit),
            Body::AppendResponse(AppendResponse { index, rejection: None }) => {
                (at(*index), &[][..], Index::ZERO)
            }
            Body::Heartbeat(Heartbeat { commit, context }) if context.is_empty() => {
                (at(Index::ZERO), &[][..], *commit)
            }
            Body::HeartbeatResponse { context } if context.is_empty() => {
                (at(Index::ZERO), &[][..], Index::ZERO)
            }
            _ => return None,
        };
        Some(Self { message, position, entries, commit })
    }
}

impl Encode for Common<'_> {
    fn write_fields(&self, out: &mut impl Output) {
        out.number(1, self.message.body.kind() as u64);
        out.number(2, self.message.to.get());
        out.number(3, self.message.from.get());
        self.message.term.0.write(4, out);
        self.position.term.0.write(5, out);
        self.position.index.0.write(6, out);
        for entry in self.entries {
            out.nested(7, entry.encoded_bytes() as usize, |out| {
                (entry.kind as i32).write(1, out);
                entry.term.0.write(2, out);
                entry.index.0.write(3, out);
                entry.data.write(4, out);
            });
        }
        self.commit.0.write(8, out);
    }
}

/// Signals that the fast decoder cannot handle the input. The caller falls back to the general
/// decoder, which also reports any decoding error.
pub(super) struct Uncommon;

impl From<ParseError> for Uncommon {
    fn from(_: ParseError) -> Self {
        Self
    }
}

pub(super) fn decode(bytes: &Bytes) -> Result<Message, Uncommon> {
    let mut input = Reader::new(bytes)?;
    let kind: i32 = input.field(1)?;
    let (to, from) = (input.field(2)?, input.field(3)?);
    let term = Term(input.field(4)?);
    let position = Position { term: Term(input.field(5)?), index: Index(input.field(6)?) };
    let body = match MessageKind::from_number(kind) {
        Some(MessageKind::Append) => {
            let entries = read_entries(&mut input)?;
            Body::Append(Append { prev: position, entries, commit: Index(input.field(8)?) })
        }
        Some(MessageKind::AppendResponse) => {
            Body::AppendResponse(AppendResponse { index: position.index, rejection: None })
        }
        Some(MessageKind::Heartbeat) => {
            let commit = Index(input.field(8)?);
            Body::Heartbeat(Heartbeat { commit, context: Context::new() })
        }
        Some(MessageKind::HeartbeatResponse) => Body::HeartbeatResponse { context: Context::new() },
        _ => return Err(Uncommon),
    };
    match (NodeId::new(to), NodeId::new(from)) {
        (Some(to), Some(from)) if input.is_at_end() => Ok(Message { to, from, term, body }),
        _ => Err(Uncommon),
    }
}

/// Decodes the entries of an append. It counts them first, so that their memory is allocated once.
fn read_entries(input: &mut Reader<'_>) -> Result<Entries, Uncommon> {
    let (mut ahead, mut count) = (*input, 0usize);
    while ahead.block(7)?.is_some() {
        count = count.wrapping_add(1);
    }
    let mut is_common = true;
    let entries = Entries::of((0..count).map(|_| {
        read_entry(input, count == 1).unwrap_or_else(|_| {
            is_common = false;
            Entry::default()
        })
    }));
    if is_common { Ok(entries) } else { Err(Uncommon) }
}

fn read_entry(input: &mut Reader<'_>, is_alone: bool) -> Result<Entry, Uncommon> {
    let block = input.block(7)?.unwrap_or_default();
    let mut fields = input.nested(block)?;
    let term = Term(fields.field(2)?);
    let index = Index(fields.field(3)?);
    let data = fields.block(4)?.unwrap_or_default();
    if !fields.is_at_end() {
        return Err(Uncommon);
    }
    let data = if is_alone && data.len() <= MAX_COPIED_BYTES {
        Bytes::copy_from_slice(data)
    } else {
        input.share(data)
    };
    Ok(Entry { term, index, kind: EntryKind::Normal, data })
}
