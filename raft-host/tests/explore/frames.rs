//! Recognises the frames in the bytes that a host sends. `docs/src/host-protocol.md` has the kinds.

use raftcore::{Body, Message, describe, wire};

/// The bytes before a frame's kind. The first four are the length of kind and body.
const HEADER: usize = 12;
/// The bytes that name a group at the start of a frame's body.
const GROUP_TAG: usize = 16;

/// The names of the kinds, from kind 1 on.
const NAMES: &str = "Hello Welcome Refused Ping Raft Forward NotProposed FoundingQuery \
    FoundingAnswer Removed Snapshot SnapshotFrom SnapshotChunk SnapshotDone Epoch Invite \
    InviteAnswer MemberQuery DialForSnapshot SnapshotWanted Left Rest Wake AppliedQuery Applied \
    Inquiry Report Skips HealthReport Committed";

const PING: u8 = 4;
const RAFT: u8 = 5;
pub(crate) const FORWARD: u8 = 6;
pub(crate) const NOT_PROPOSED: u8 = 7;
const EPOCH: u8 = 15;
const MEMBER_QUERY: u8 = 18;
const REST: u8 = 22;
const WAKE: u8 = 23;
const HEALTH_REPORT: u8 = 29;
const COMMITTED: u8 = 30;

/// Splits bytes into the kind and the body of each frame.
pub(crate) fn split(mut bytes: &[u8]) -> impl Iterator<Item = (u8, &[u8])> {
    std::iter::from_fn(move || {
        let len = u32::from_le_bytes(*bytes.first_chunk()?) as usize;
        let (frame, rest) = bytes[HEADER..].split_at(len);
        bytes = rest;
        Some((frame[0], &frame[1..]))
    })
}

fn message(body: &[u8]) -> Message {
    wire::decode(body[GROUP_TAG..].to_vec()).unwrap()
}

/// Whether the bytes have only frames that hosts repeat as time passes.
pub(crate) fn are_periodic(bytes: &[u8]) -> bool {
    split(bytes).all(|(kind, body)| match kind {
        RAFT => matches!(message(body).body, Body::Heartbeat(_) | Body::HeartbeatResponse { .. }),
        _ => matches!(kind, PING | EPOCH | MEMBER_QUERY | REST | WAKE | HEALTH_REPORT | COMMITTED),
    })
}

pub(crate) fn describe(bytes: &[u8]) -> Vec<String> {
    let name = |(kind, body)| match kind {
        RAFT => {
            let text = describe::message(&(&message(body)).into());
            text.split(" Entries:").next().unwrap_or_default().to_owned()
        }
        _ => NAMES.split(' ').nth(usize::from(kind) - 1).unwrap_or("Unknown").to_owned(),
    };
    split(bytes).map(name).collect()
}
