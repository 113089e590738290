//! What hosts say to each other: the form of the bytes on a connection.
//!
//! A frame is a length, its complement, a checksum, a kind and a body. Without the complement, a
//! damaged length would keep the receiver waiting for bytes that never come.
//!
//! Neighbouring versions understand each other: a frame of an unknown kind is passed over, and what
//! is added to a body comes at its end.

use bytes::{Buf, Bytes, BytesMut};
use raftcore::{Message, wire};

use crate::codec::{Put, Take};

/// The version of the protocol, and the oldest one that is understood.
pub(crate) const VERSION: u32 = 1;
pub(crate) const OLDEST_VERSION: u32 = 1;
/// What a hello begins with.
const MAGIC: u64 = u64::from_le_bytes(*b"raftcore");
/// The length, its complement and the checksum.
const HEADER: usize = 12;
/// No honest frame is longer: a batch, or one command of the greatest length, and some room.
pub(crate) const MAX_FRAME_BYTES: usize = 16 << 20;
/// Nor is one before the welcome, from somebody who may be anybody.
pub(crate) const MAX_FIRST_FRAME_BYTES: usize = 4096;

/// Who speaks: a start of a process on a folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Life {
    /// The random number of the folder.
    pub(crate) folder: u128,
    /// How often a host was started on this folder.
    pub(crate) start: u64,
    /// A random number of this start: a copy of the folder has another one.
    pub(crate) nonce: u64,
    /// Grows while the host works, so that a copy of the folder is soon known to be old.
    pub(crate) epoch: u64,
}

impl Life {
    pub(crate) fn put(&self, out: &mut impl Put) {
        out.put_u128(self.folder);
        out.put_u64(self.start);
        out.put_u64(self.nonce);
        out.put_u64(self.epoch);
    }

    pub(crate) fn take(from: &mut Take<'_>) -> Option<Self> {
        let (folder, start) = (from.u128()?, from.u64()?);
        Some(Self { folder, start, nonce: from.u64()?, epoch: from.u64()? })
    }

    /// Whether this is an older copy of a folder that was known in a later state. Of one and the
    /// same start, what was said first may arrive last.
    pub(crate) const fn is_older_than(&self, known: &Self) -> bool {
        let is_same_start = self.start == known.start && self.nonce == known.nonce;
        let is_older = self.start <= known.start || self.epoch < known.epoch;
        self.folder == known.folder && !is_same_start && is_older
    }
}

/// The first frame on a connection, from both sides.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Hello {
    pub(crate) version: u32,
    pub(crate) oldest_version: u32,
    pub(crate) host: u64,
    /// For whom this is meant.
    pub(crate) to: u64,
    pub(crate) life: Life,
    /// Whether the connection carries a snapshot.
    pub(crate) is_for_snapshot: bool,
}

impl Hello {
    /// Whether there is a version that both sides understand.
    pub(crate) const fn is_compatible(&self) -> bool {
        self.version >= OLDEST_VERSION && self.oldest_version <= VERSION
    }
}

/// Why a host does not talk to another one. The numbers go over the wire.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(crate) enum RefusalKind {
    /// The connection is for somebody else, or of another version.
    WrongPeer = 1,
    /// The folder is an older copy of itself.
    OldCopy = 2,
}

/// A frame.
#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Frame {
    Hello(Hello),
    /// The other host is known, durably.
    Welcome,
    Refused {
        kind: RefusalKind,
        reason: String,
    },
    Ping,
    /// The sender's life has a new epoch.
    Alive(Life),
    /// A message of the consensus core.
    Raft {
        group: u64,
        identity: u64,
        message: Bytes,
    },
    /// Commands for the leader of this term, and of no other.
    Forward {
        group: u64,
        identity: u64,
        term: u64,
        part: Bytes,
    },
    /// A forwarded part was certainly not proposed.
    NotProposed {
        group: u64,
        identity: u64,
        first: u64,
        reason: String,
    },
    /// Asks another founder whether it knows this host under another folder.
    Found {
        group: u64,
    },
    /// The answer: empty if it does not.
    Founded {
        group: u64,
        refusal: String,
    },
    /// The receiver is no member of this group any more.
    Removed {
        group: u64,
        identity: u64,
    },
    /// A snapshot begins: the message that announced it, without the contents.
    Snapshot {
        group: u64,
        identity: u64,
        bytes: u64,
        message: Bytes,
    },
    /// The receiver has so much of it, and wants what follows.
    SnapshotFrom {
        offset: u64,
    },
    /// The bytes from this offset on.
    SnapshotPart {
        offset: u64,
        bytes: Bytes,
    },
    /// The receiver has all of it, or cannot take it.
    SnapshotDone {
        is_stored: bool,
    },
    /// Of a kind that a later version has.
    Unknown,
}

const HELLO: u8 = 1;
const WELCOME: u8 = 2;
const REFUSED: u8 = 3;
const PING: u8 = 4;
const RAFT: u8 = 5;
const FORWARD: u8 = 6;
const NOT_PROPOSED: u8 = 7;
const FOUND: u8 = 8;
const FOUNDED: u8 = 9;
const REMOVED: u8 = 10;
const SNAPSHOT: u8 = 11;
const SNAPSHOT_FROM: u8 = 12;
const SNAPSHOT_PART: u8 = 13;
const SNAPSHOT_DONE: u8 = 14;
const ALIVE: u8 = 15;

/// Appends a frame with the body that `put` writes.
fn put_frame(out: &mut BytesMut, kind: u8, put: impl FnOnce(&mut BytesMut)) {
    let start = out.len();
    out.put_raw(&[0; HEADER]);
    out.put_u8(kind);
    put(out);
    let len = (out.len() - start - HEADER) as u32;
    let checksum = crc32c::crc32c(&out[start + HEADER..]);
    let header = [len, !len, checksum].map(u32::to_le_bytes);
    out[start..start + HEADER].copy_from_slice(header.as_flattened());
}

/// Appends a message of the core, which is most of what is ever sent.
pub(crate) fn put_raft(out: &mut BytesMut, group: u64, identity: u64, message: &Message) {
    put_frame(out, RAFT, |out| {
        out.put_u64(group);
        out.put_u64(identity);
        wire::encode_into(message, out);
    });
}

impl Frame {
    /// Appends it.
    pub(crate) fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Hello(hello) => put_frame(out, HELLO, |out| {
                out.put_u64(MAGIC);
                out.put_u32(hello.version);
                out.put_u32(hello.oldest_version);
                out.put_u64(hello.host);
                out.put_u64(hello.to);
                hello.life.put(out);
                out.put_u8(u8::from(hello.is_for_snapshot));
            }),
            Self::Welcome => put_frame(out, WELCOME, |_| {}),
            Self::Refused { kind, reason } => put_frame(out, REFUSED, |out| {
                out.put_u8(*kind as u8);
                out.put_bytes(reason.as_bytes());
            }),
            Self::Ping => put_frame(out, PING, |_| {}),
            Self::Alive(life) => put_frame(out, ALIVE, |out| life.put(out)),
            Self::Raft { group, identity, message } => put_frame(out, RAFT, |out| {
                out.put_u64(*group);
                out.put_u64(*identity);
                out.put_raw(message);
            }),
            Self::Forward { group, identity, term, part } => put_frame(out, FORWARD, |out| {
                out.put_u64(*group);
                out.put_u64(*identity);
                out.put_u64(*term);
                out.put_raw(part);
            }),
            Self::NotProposed { group, identity, first, reason } => {
                put_frame(out, NOT_PROPOSED, |out| {
                    out.put_u64(*group);
                    out.put_u64(*identity);
                    out.put_u64(*first);
                    out.put_bytes(reason.as_bytes());
                });
            }
            Self::Found { group } => put_frame(out, FOUND, |out| out.put_u64(*group)),
            Self::Founded { group, refusal } => put_frame(out, FOUNDED, |out| {
                out.put_u64(*group);
                out.put_bytes(refusal.as_bytes());
            }),
            Self::Removed { group, identity } => put_frame(out, REMOVED, |out| {
                out.put_u64(*group);
                out.put_u64(*identity);
            }),
            Self::Snapshot { group, identity, bytes, message } => put_frame(out, SNAPSHOT, |out| {
                out.put_u64(*group);
                out.put_u64(*identity);
                out.put_u64(*bytes);
                out.put_raw(message);
            }),
            Self::SnapshotFrom { offset } => {
                put_frame(out, SNAPSHOT_FROM, |out| out.put_u64(*offset));
            }
            Self::SnapshotPart { offset, bytes } => put_frame(out, SNAPSHOT_PART, |out| {
                out.put_u64(*offset);
                out.put_raw(bytes);
            }),
            Self::SnapshotDone { is_stored } => {
                put_frame(out, SNAPSHOT_DONE, |out| out.put_u8(u8::from(*is_stored)));
            }
            Self::Unknown => {}
        }
    }

    /// Takes a frame off what was received; `None` while it is not complete.
    pub(crate) fn take(input: &mut BytesMut, max_bytes: usize) -> Result<Option<Self>, String> {
        let mut header = Take(input);
        let [Some(len), Some(complement), Some(checksum)] = [(); 3].map(|()| header.u32()) else {
            return Ok(None);
        };
        if len != !complement {
            return Err("a frame with a damaged length".to_owned());
        }
        let len = len as usize;
        if len == 0 || len > max_bytes {
            return Err(format!("a frame of {len} bytes"));
        }
        if input.len() < HEADER + len {
            input.reserve(HEADER + len - input.len());
            return Ok(None);
        }
        let mut frame = input.split_to(HEADER + len).freeze();
        frame.advance(HEADER);
        if crc32c::crc32c(&frame) != checksum {
            return Err("a frame with a wrong checksum".to_owned());
        }
        let kind = frame.get_u8();
        Self::decode(kind, &frame)
            .map(Some)
            .ok_or_else(|| format!("a malformed frame, kind {kind}"))
    }

    fn decode(kind: u8, body: &Bytes) -> Option<Self> {
        let mut from = Take(body);
        let rest = |from: Take<'_>| body.slice(body.len() - from.0.len()..);
        Some(match kind {
            HELLO => {
                if from.u64()? != MAGIC {
                    return None;
                }
                Self::Hello(Hello {
                    version: from.u32()?,
                    oldest_version: from.u32()?,
                    host: from.u64()?,
                    to: from.u64()?,
                    life: Life::take(&mut from)?,
                    is_for_snapshot: from.u8()? == 1,
                })
            }
            WELCOME => Self::Welcome,
            REFUSED => {
                let is_old_copy = from.u8()? == RefusalKind::OldCopy as u8;
                let kind = if is_old_copy { RefusalKind::OldCopy } else { RefusalKind::WrongPeer };
                Self::Refused { kind, reason: from.text()? }
            }
            PING => Self::Ping,
            ALIVE => Self::Alive(Life::take(&mut from)?),
            RAFT => {
                let (group, identity) = (from.u64()?, from.u64()?);
                Self::Raft { group, identity, message: rest(from) }
            }
            FORWARD => {
                let (group, identity, term) = (from.u64()?, from.u64()?, from.u64()?);
                Self::Forward { group, identity, term, part: rest(from) }
            }
            NOT_PROPOSED => {
                let (group, identity, first) = (from.u64()?, from.u64()?, from.u64()?);
                Self::NotProposed { group, identity, first, reason: from.text()? }
            }
            FOUND => Self::Found { group: from.u64()? },
            FOUNDED => Self::Founded { group: from.u64()?, refusal: from.text()? },
            REMOVED => Self::Removed { group: from.u64()?, identity: from.u64()? },
            SNAPSHOT => {
                let (group, identity, bytes) = (from.u64()?, from.u64()?, from.u64()?);
                Self::Snapshot { group, identity, bytes, message: rest(from) }
            }
            SNAPSHOT_FROM => Self::SnapshotFrom { offset: from.u64()? },
            SNAPSHOT_PART => {
                let offset = from.u64()?;
                Self::SnapshotPart { offset, bytes: rest(from) }
            }
            SNAPSHOT_DONE => Self::SnapshotDone { is_stored: from.u8()? == 1 },
            _ => Self::Unknown,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all() -> Vec<Frame> {
        let life = Life { folder: 1, start: 2, nonce: 3, epoch: 4 };
        let (version, oldest_version, host, to) = (1, 1, 4, 5);
        let hello = Hello { version, oldest_version, host, to, life, is_for_snapshot: true };
        let (group, identity) = (6, 7);
        let bytes = || Bytes::from_static(b"some bytes");
        let reason = || "a reason".to_owned();
        vec![
            Frame::Hello(hello),
            Frame::Welcome,
            Frame::Refused { kind: RefusalKind::OldCopy, reason: reason() },
            Frame::Ping,
            Frame::Alive(life),
            Frame::Raft { group, identity, message: bytes() },
            Frame::Forward { group, identity, term: 8, part: bytes() },
            Frame::NotProposed { group, identity, first: 9, reason: reason() },
            Frame::Found { group },
            Frame::Founded { group, refusal: reason() },
            Frame::Removed { group, identity },
            Frame::Snapshot { group, identity, bytes: 10, message: bytes() },
            Frame::SnapshotFrom { offset: 11 },
            Frame::SnapshotPart { offset: 12, bytes: bytes() },
            Frame::SnapshotDone { is_stored: true },
        ]
    }

    #[test]
    fn frames_arrive_in_pieces_of_any_size() {
        let mut bytes = BytesMut::new();
        all().iter().for_each(|frame| frame.put(&mut bytes));
        for size in [1, 7, bytes.len()] {
            let (mut input, mut got) = (BytesMut::new(), Vec::new());
            for piece in bytes.chunks(size) {
                input.extend_from_slice(piece);
                while let Some(frame) = Frame::take(&mut input, MAX_FRAME_BYTES).unwrap() {
                    got.push(frame);
                }
            }
            assert_eq!(got, all());
        }
    }

    #[test]
    fn a_flipped_bit_is_noticed() {
        for frame in all() {
            let mut bytes = BytesMut::new();
            frame.put(&mut bytes);
            for at in 0..bytes.len() {
                let mut flipped = bytes.clone();
                flipped[at] ^= 1;
                assert!(
                    Frame::take(&mut flipped, MAX_FRAME_BYTES).is_err(),
                    "{frame:?}, byte {at}"
                );
            }
        }
    }

    #[test]
    fn a_frame_above_the_limit_is_refused_before_it_has_arrived() {
        let mut bytes = BytesMut::from(&5000u32.to_le_bytes()[..]);
        bytes.put_u32(!5000);
        bytes.put_u32(0);
        assert_eq!(Frame::take(&mut bytes, MAX_FRAME_BYTES), Ok(None));
        assert!(Frame::take(&mut bytes, MAX_FIRST_FRAME_BYTES).is_err());
    }

    #[test]
    fn neighbouring_versions_talk_to_each_other() {
        let hello = |version, oldest_version| Hello {
            version,
            oldest_version,
            host: 1,
            to: 2,
            life: Life::default(),
            is_for_snapshot: false,
        };
        assert!(hello(VERSION, OLDEST_VERSION).is_compatible());
        assert!(hello(VERSION + 1, VERSION).is_compatible());
        assert!(!hello(VERSION + 2, VERSION + 1).is_compatible());
        assert!(!hello(OLDEST_VERSION - 1, 0).is_compatible());
    }

    #[test]
    fn frames_of_a_later_version_are_passed_over() {
        let mut bytes = BytesMut::new();
        put_frame(&mut bytes, 200, |out| out.put_raw(b"?"));
        Frame::Ping.put(&mut bytes);
        assert_eq!(Frame::take(&mut bytes, MAX_FRAME_BYTES), Ok(Some(Frame::Unknown)));
        assert_eq!(Frame::take(&mut bytes, MAX_FRAME_BYTES), Ok(Some(Frame::Ping)));
    }
}
