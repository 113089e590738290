//! The frames that hosts send to each other.
//!
//! A frame consists of a length, the bitwise complement of that length, a checksum, a kind and a
//! body. The complement detects a corrupt length, which would otherwise keep the receiver waiting
//! for bytes that never arrive.
//!
//! Adjacent protocol versions are compatible: a receiver skips frames of an unknown kind, and new
//! fields are added at the end of a body.

use std::sync::Arc;

use bytes::{Buf, Bytes, BytesMut};
use raftcore::{Message, wire};

use super::cluster_hashes::ClusterHashes;
use super::command::Origin;
use super::founding::View;
use super::health_report::{HealthReport, LeaderReport};
use super::hello::Hello;
use super::records::Incarnation;
use super::report::{History, Report};
use super::{put_text, take_text};
use crate::engine::ids::{GroupId, GroupTag, MemberId};
use crate::types::codec::{Put, Take};

/// The size of the frame header: the length, the bitwise complement of the length, and the
/// checksum.
const HEADER: usize = 12;
/// Frame size limit: enough for a batch, or for a command of maximum size, plus a margin.
pub(crate) const MAX_FRAME_BYTES: usize = 16 << 20;
/// Frame size limit until the handshake is complete.
pub(crate) const MAX_FIRST_FRAME_BYTES: usize = 4096;

/// Why a host refuses a peer. The numeric values are sent on the wire.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[repr(u8)]
pub(crate) enum RefusalKind {
    /// The connection was meant for another host, or uses an incompatible version.
    WrongPeer = 1,
    /// The host that receives this refusal runs on an outdated copy of its data folder.
    OldCopy = 2,
    OtherCluster = 3,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum Frame {
    Hello(Hello),
    /// The sender has durably recorded the receiver's incarnation (current process run), and from
    /// now on accepts the receiver's frames.
    Welcome,
    Refused {
        kind: RefusalKind,
        reason: String,
    },
    /// Keeps a connection alive, and replaces the heartbeats of all resting (idle, not ticked)
    /// groups. `time` is the sender's Unix time in microseconds. With leader balancing, `leads` is
    /// the number of groups that the sender leads. `echo` is the `time` of the last ping that the
    /// sender has received, in milliseconds and cut to 32 bits.
    Ping {
        time: u64,
        leads: Option<u64>,
        echo: Option<u32>,
    },
    /// Announces the new epoch of the sender's data folder: a count of the disk syncs that other
    /// hosts rely on. The receiver remembers the epoch. A sender that later reports a lower one is
    /// running on an old copy of the folder.
    Epoch(Incarnation),
    /// Asks whether the receiver is creating a group, waits to join it, or is already a member. The
    /// sender is not a member yet.
    FoundingQuery {
        group: GroupId,
    },
    FoundingAnswer {
        group: GroupId,
        view: View,
    },
    /// A frame for an existing group. The tag holds the group's id and the unique identity that the
    /// group got at its creation. The frames above that help to create a group use only the id.
    Group(GroupTag, GroupFrame),
    /// The receiver of a snapshot asks for the chunk at this offset.
    SnapshotFrom {
        offset: u64,
    },
    SnapshotChunk {
        offset: u64,
        bytes: Bytes,
    },
    /// Ends a snapshot transfer. The snapshot's receiver sends this frame when it has the whole
    /// snapshot, or cannot accept it.
    SnapshotDone {
        is_stored: bool,
    },
    /// A frame of a newer protocol version.
    Unknown,
}

#[derive(Clone, PartialEq, Debug)]
pub(crate) enum GroupFrame {
    /// An encoded Raft message.
    Raft(Bytes),
    /// Commands that a follower forwards to the leader. Only the leader of `term` may propose them.
    Forward {
        term: u64,
        part: Bytes,
    },
    /// Tells a follower that the leader has not proposed a batch of commands that the follower
    /// forwarded, and never will. If `reason` is set, the commands' callers get an error. Otherwise
    /// the follower forwards the commands again.
    NotProposed {
        first: u64,
        reason: Option<String>,
        origin: Origin,
    },
    /// A leader invites the receiver to join the group as `member`. The invitation applies to the
    /// receiver's current data folder. A leader whose `members` is empty sends no `hashes`. They
    /// end the body, where 0.1.9 ignores them.
    Invite {
        member: MemberId,
        hashes: Option<Arc<ClusterHashes>>,
    },
    InviteAnswer {
        member: MemberId,
        refusal: Option<String>,
    },
    /// A member without contact to a leader asks whether it was removed.
    MemberQuery {
        member: MemberId,
    },
    /// Reports that the sender's data folder does not hold the data of `member`, for example
    /// because the sender has left the group.
    Left {
        member: MemberId,
    },
    /// Tells the receiver that it was removed from the group, and that the removal is final.
    Removed {
        member: MemberId,
    },
    /// Announces a snapshot of this size. `message` is the Raft message without the snapshot data.
    Snapshot {
        bytes: u64,
        message: Bytes,
    },
    /// Asks the receiver to open a connection for a snapshot transfer. The sender has a snapshot to
    /// send, but cannot open that connection itself.
    DialForSnapshot,
    /// The first frame on a connection that was dialed in response to `DialForSnapshot`.
    SnapshotWanted,
    /// The leader of `term` stops sending heartbeats, because the group is idle. The frame names
    /// the leader's last log entry, and the whole log up to that entry is committed.
    Rest {
        term: u64,
        index: u64,
    },
    /// Tells the receiver to resume ticking a group that was resting (idle). A follower sends this
    /// to the leader when it misses heartbeats. A member also sends it to all others when it loses
    /// leadership or stops running the group.
    Wake,
    /// Asks for the receiver's applied index. `asked` is the time of sending on the sender's
    /// monotonic clock, in nanoseconds. The response returns it unchanged.
    AppliedQuery {
        asked: u64,
    },
    Applied {
        asked: u64,
        index: u64,
    },
    /// Asks the receiver for a `Report` of its state. The sender needs the report to upgrade the
    /// state machine, to verify the members' states, or to skip a failing command.
    Inquiry {
        nonce: u64,
    },
    Report(Box<Report>),
    /// Lists the failing commands that the sender skips instead of applying. The receiver responds
    /// with its own list.
    Skips {
        history: History,
        is_answer: bool,
    },
    /// A member reports its health to the leader.
    HealthReport {
        member: MemberId,
        health_report: HealthReport,
    },
    /// The leader's real commit index. This frame is sent before a heartbeat, whose own commit
    /// index is capped at the receiver's match index. It is left out if it would say nothing more.
    Committed {
        index: u64,
        report: LeaderReport,
    },
    /// The leader hands over because it is slow. `count` such hand-overs have been recent.
    SlowLeader {
        count: u64,
    },
}

const HELLO: u8 = 1;
const WELCOME: u8 = 2;
const REFUSED: u8 = 3;
const PING: u8 = 4;
const RAFT: u8 = 5;
const FORWARD: u8 = 6;
const NOT_PROPOSED: u8 = 7;
const FOUNDING_QUERY: u8 = 8;
const FOUNDING_ANSWER: u8 = 9;
const REMOVED: u8 = 10;
const SNAPSHOT: u8 = 11;
const SNAPSHOT_FROM: u8 = 12;
const SNAPSHOT_CHUNK: u8 = 13;
const SNAPSHOT_DONE: u8 = 14;
const EPOCH: u8 = 15;
const INVITE: u8 = 16;
const INVITE_ANSWER: u8 = 17;
const MEMBER_QUERY: u8 = 18;
const DIAL_FOR_SNAPSHOT: u8 = 19;
const SNAPSHOT_WANTED: u8 = 20;
const LEFT: u8 = 21;
const REST: u8 = 22;
const WAKE: u8 = 23;
const APPLIED_QUERY: u8 = 24;
const APPLIED: u8 = 25;
const INQUIRY: u8 = 26;
const REPORT: u8 = 27;
const SKIPS: u8 = 28;
const HEALTH_REPORT: u8 = 29;
const COMMITTED: u8 = 30;
const SLOW_LEADER: u8 = 31;

/// Appends a frame to `out`. The closure `put` writes the frame's body.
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

/// Appends a frame with a Raft message, without an intermediate copy. Most frames are of this kind.
pub(crate) fn put_raft(out: &mut BytesMut, tag: GroupTag, message: &Message) {
    put_frame(out, RAFT, |out| {
        tag.put(out);
        wire::encode_into(message, out);
    });
}

/// The part of a frame body that has not been decoded yet.
fn rest(body: &Bytes, from: Take<'_>) -> Bytes {
    body.slice(body.len() - from.0.len()..)
}

impl Frame {
    pub(crate) fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Hello(hello) => put_frame(out, HELLO, |out| hello.put(out)),
            Self::Welcome => put_frame(out, WELCOME, |_| {}),
            Self::Refused { kind, reason } => put_frame(out, REFUSED, |out| {
                out.put_u8(*kind as u8);
                out.put_bytes(reason.as_bytes());
            }),
            Self::Ping { time, leads, echo } => put_frame(out, PING, |out| {
                out.put_u64(*time);
                leads.iter().for_each(|leads| out.put_u64(*leads));
                echo.iter().for_each(|echo| out.put_u32(*echo));
            }),
            Self::Epoch(incarnation) => put_frame(out, EPOCH, |out| incarnation.put(out)),
            Self::FoundingQuery { group } => {
                put_frame(out, FOUNDING_QUERY, |out| out.put_u64(group.0));
            }
            Self::FoundingAnswer { group, view } => put_frame(out, FOUNDING_ANSWER, |out| {
                out.put_u64(group.0);
                view.put(out);
            }),
            Self::Group(tag, frame) => put_frame(out, frame.kind(), |out| {
                tag.put(out);
                frame.put(out);
            }),
            Self::SnapshotFrom { offset } => {
                put_frame(out, SNAPSHOT_FROM, |out| out.put_u64(*offset));
            }
            Self::SnapshotChunk { offset, bytes } => put_frame(out, SNAPSHOT_CHUNK, |out| {
                out.put_u64(*offset);
                out.put_raw(bytes);
            }),
            Self::SnapshotDone { is_stored } => {
                put_frame(out, SNAPSHOT_DONE, |out| out.put_bool(*is_stored));
            }
            Self::Unknown => {}
        }
    }

    /// Removes one frame from the input buffer; `None` while the frame is incomplete.
    pub(crate) fn take(input: &mut BytesMut, max_bytes: usize) -> Result<Option<Self>, String> {
        let mut header = Take(input);
        let [Some(len), Some(complement), Some(checksum)] = [(); 3].map(|()| header.u32()) else {
            return Ok(None);
        };
        if len != !complement {
            return Err("received a frame with a corrupt length".to_owned());
        }
        let len = len as usize;
        if len == 0 || len > max_bytes {
            return Err(format!("received a frame with an invalid length of {len} bytes"));
        }
        if input.len() < HEADER + len {
            input.reserve(HEADER + len - input.len());
            return Ok(None);
        }
        let mut frame = input.split_to(HEADER + len).freeze();
        frame.advance(HEADER);
        if crc32c::crc32c(&frame) != checksum {
            return Err("received a frame with a wrong checksum".to_owned());
        }
        let kind = frame.get_u8();
        Self::decode(kind, &frame)
            .map(Some)
            .ok_or_else(|| format!("received a malformed frame of kind {kind}"))
    }

    fn decode(kind: u8, body: &Bytes) -> Option<Self> {
        let mut from = Take(body);
        Some(match kind {
            HELLO => Self::Hello(Hello::take(&mut from)?),
            WELCOME => Self::Welcome,
            REFUSED => {
                let number = from.u8()?;
                let kinds = [RefusalKind::OldCopy, RefusalKind::OtherCluster];
                let kind = kinds.into_iter().find(|kind| *kind as u8 == number);
                Self::Refused { kind: kind.unwrap_or(RefusalKind::WrongPeer), reason: from.text()? }
            }
            PING => Self::Ping { time: from.u64()?, leads: from.u64(), echo: from.u32() },
            EPOCH => Self::Epoch(Incarnation::take(&mut from)?),
            FOUNDING_QUERY => Self::FoundingQuery { group: GroupId(from.u64()?) },
            FOUNDING_ANSWER => {
                let group = GroupId(from.u64()?);
                Self::FoundingAnswer { group, view: View::take(&mut from)? }
            }
            SNAPSHOT_FROM => Self::SnapshotFrom { offset: from.u64()? },
            SNAPSHOT_CHUNK => {
                let offset = from.u64()?;
                Self::SnapshotChunk { offset, bytes: rest(body, from) }
            }
            SNAPSHOT_DONE => Self::SnapshotDone { is_stored: from.bool()? },
            RAFT..=NOT_PROPOSED | REMOVED | SNAPSHOT | INVITE..=SLOW_LEADER => {
                let tag = GroupTag::take(&mut from)?;
                Self::Group(tag, GroupFrame::decode(kind, body, from)?)
            }
            _ => Self::Unknown,
        })
    }
}

impl GroupFrame {
    const fn kind(&self) -> u8 {
        match self {
            Self::Raft(_) => RAFT,
            Self::Forward { .. } => FORWARD,
            Self::NotProposed { .. } => NOT_PROPOSED,
            Self::Invite { .. } => INVITE,
            Self::InviteAnswer { .. } => INVITE_ANSWER,
            Self::MemberQuery { .. } => MEMBER_QUERY,
            Self::Left { .. } => LEFT,
            Self::Removed { .. } => REMOVED,
            Self::Snapshot { .. } => SNAPSHOT,
            Self::DialForSnapshot => DIAL_FOR_SNAPSHOT,
            Self::SnapshotWanted => SNAPSHOT_WANTED,
            Self::Rest { .. } => REST,
            Self::Wake => WAKE,
            Self::AppliedQuery { .. } => APPLIED_QUERY,
            Self::Applied { .. } => APPLIED,
            Self::Inquiry { .. } => INQUIRY,
            Self::Report(_) => REPORT,
            Self::Skips { .. } => SKIPS,
            Self::HealthReport { .. } => HEALTH_REPORT,
            Self::Committed { .. } => COMMITTED,
            Self::SlowLeader { .. } => SLOW_LEADER,
        }
    }

    fn put(&self, out: &mut BytesMut) {
        match self {
            Self::Raft(message) => out.put_raw(message),
            Self::Forward { term: number, part: bytes }
            | Self::Snapshot { bytes: number, message: bytes } => {
                out.put_u64(*number);
                out.put_raw(bytes);
            }
            Self::NotProposed { first, reason, origin } => {
                out.put_u64(*first);
                put_text(out, reason.as_deref());
                out.put_u64(origin.0);
            }
            Self::Invite { member, hashes } => {
                out.put_u64(member.0);
                hashes.iter().for_each(|hashes| hashes.put(out));
            }
            Self::MemberQuery { member } | Self::Left { member } | Self::Removed { member } => {
                out.put_u64(member.0);
            }
            Self::InviteAnswer { member, refusal } => {
                out.put_u64(member.0);
                put_text(out, refusal.as_deref());
            }
            Self::Rest { term: number, index } | Self::Applied { asked: number, index } => {
                out.put_u64(*number);
                out.put_u64(*index);
            }
            Self::AppliedQuery { asked: number }
            | Self::Inquiry { nonce: number }
            | Self::SlowLeader { count: number } => out.put_u64(*number),
            Self::Committed { index, report } => {
                out.put_u64(*index);
                report.put(out);
            }
            Self::Report(report) => report.put(out),
            Self::Skips { history, is_answer } => {
                history.put(out);
                out.put_bool(*is_answer);
            }
            Self::HealthReport { member, health_report } => {
                out.put_u64(member.0);
                health_report.put(out);
            }
            Self::DialForSnapshot | Self::SnapshotWanted | Self::Wake => {}
        }
    }

    fn decode(kind: u8, body: &Bytes, mut from: Take<'_>) -> Option<Self> {
        Some(match kind {
            RAFT => Self::Raft(rest(body, from)),
            FORWARD => Self::Forward { term: from.u64()?, part: rest(body, from) },
            NOT_PROPOSED => {
                let first = from.u64()?;
                let reason = take_text(&mut from)?;
                Self::NotProposed { first, reason, origin: Origin(from.u64()?) }
            }
            INVITE => Self::Invite {
                member: MemberId(from.u64()?),
                hashes: ClusterHashes::take(&mut from).map(Arc::new),
            },
            INVITE_ANSWER => {
                Self::InviteAnswer { member: MemberId(from.u64()?), refusal: take_text(&mut from)? }
            }
            MEMBER_QUERY => Self::MemberQuery { member: MemberId(from.u64()?) },
            LEFT => Self::Left { member: MemberId(from.u64()?) },
            REMOVED => Self::Removed { member: MemberId(from.u64()?) },
            SNAPSHOT => Self::Snapshot { bytes: from.u64()?, message: rest(body, from) },
            DIAL_FOR_SNAPSHOT => Self::DialForSnapshot,
            SNAPSHOT_WANTED => Self::SnapshotWanted,
            REST => Self::Rest { term: from.u64()?, index: from.u64()? },
            WAKE => Self::Wake,
            APPLIED_QUERY => Self::AppliedQuery { asked: from.u64()? },
            APPLIED => Self::Applied { asked: from.u64()?, index: from.u64()? },
            INQUIRY => Self::Inquiry { nonce: from.u64()? },
            REPORT => Self::Report(Box::new(Report::take(&mut from)?)),
            SKIPS => Self::Skips { history: History::take(&mut from)?, is_answer: from.bool()? },
            HEALTH_REPORT => Self::HealthReport {
                member: MemberId(from.u64()?),
                health_report: HealthReport::take(&mut from)?,
            },
            COMMITTED => Self::Committed {
                index: from.u64()?,
                report: LeaderReport::take(&mut from).unwrap_or_default(),
            },
            SLOW_LEADER => Self::SlowLeader { count: from.u64()? },
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::formats::founding::MembershipState;
    use crate::engine::formats::records::Founders;
    use crate::engine::formats::report::Digest;
    use crate::engine::ids::{FolderId, GroupIdentity, HostId};

    fn hashes(name: Option<u64>) -> Option<Arc<ClusterHashes>> {
        Some(Arc::new(ClusterHashes { name, members: vec![(HostId(1), 29)] }))
    }

    fn all() -> Vec<Frame> {
        let group = GroupId(6);
        let identity = GroupIdentity(7);
        let member = MemberId(13);
        let tag = GroupTag { group, identity };
        let hello = Hello { groups: vec![tag], ..Hello::example() };
        let incarnation = hello.incarnation;
        let founders = Founders(vec![(HostId(1), None), (HostId(2), Some(FolderId(3)))]);
        let started = |membership_state| View::Started {
            identity,
            founders: founders.clone(),
            membership_state,
        };
        let views = [
            View::NotOpen,
            View::Joining,
            View::Founding { founders: founders.clone(), is_refused: true },
            started(MembershipState::Member(member)),
            started(MembershipState::AnotherFolder),
            started(MembershipState::NoFounder),
        ];
        let bytes = || Bytes::from_static(b"some bytes");
        let reason = || Some("a reason".to_owned());
        let history = History { member, commands: 18, is_idle: true, skipped: vec![19, 20] };
        let report = Report {
            nonce: 21,
            machine_version: 2,
            applied: 22,
            is_stopped: true,
            digest: Some(Digest { entry: 23, commands: 24, value: Some(25) }),
            history: history.clone(),
        };
        let wait = std::time::Duration::from_millis(28);
        let health_report = HealthReport {
            applied: raftcore::Index(26),
            has_backlog: true,
            wait,
            ..HealthReport::default()
        };
        let of_group = [
            GroupFrame::HealthReport { member, health_report },
            GroupFrame::Committed {
                index: 27,
                report: LeaderReport { wait, is_commit_stuck: true },
            },
            GroupFrame::SlowLeader { count: 2 },
            GroupFrame::Inquiry { nonce: 21 },
            GroupFrame::Report(Box::new(report)),
            GroupFrame::Skips { history, is_answer: true },
            GroupFrame::Raft(bytes()),
            GroupFrame::Forward { term: 8, part: bytes() },
            GroupFrame::NotProposed { first: 9, reason: reason(), origin: Origin(1) },
            GroupFrame::NotProposed { first: 9, reason: None, origin: Origin(1) },
            GroupFrame::Invite { member, hashes: None },
            GroupFrame::Invite { member, hashes: hashes(None) },
            GroupFrame::Invite { member, hashes: hashes(Some(30)) },
            GroupFrame::InviteAnswer { member, refusal: reason() },
            GroupFrame::MemberQuery { member },
            GroupFrame::Left { member },
            GroupFrame::Removed { member },
            GroupFrame::Snapshot { bytes: 10, message: bytes() },
            GroupFrame::DialForSnapshot,
            GroupFrame::SnapshotWanted,
            GroupFrame::Rest { term: 14, index: 15 },
            GroupFrame::Wake,
            GroupFrame::AppliedQuery { asked: 16 },
            GroupFrame::Applied { asked: 16, index: 17 },
        ];
        let mut all = vec![
            Frame::Hello(hello),
            Frame::Welcome,
            Frame::Refused { kind: RefusalKind::OldCopy, reason: "a reason".to_owned() },
            Frame::Ping { time: 5, leads: None, echo: None },
            Frame::Ping { time: 5, leads: None, echo: Some(7) },
            Frame::Ping { time: 5, leads: Some(6), echo: None },
            Frame::Ping { time: 5, leads: Some(6), echo: Some(7) },
            Frame::Epoch(incarnation),
            Frame::FoundingQuery { group },
            Frame::SnapshotFrom { offset: 11 },
            Frame::SnapshotChunk { offset: 12, bytes: bytes() },
            Frame::SnapshotDone { is_stored: true },
        ];
        all.extend(views.map(|view| Frame::FoundingAnswer { group, view }));
        all.extend(of_group.map(|frame| Frame::Group(tag, frame)));
        all
    }

    #[test]
    fn frames_are_decoded_from_chunks_of_any_size() {
        let mut bytes = BytesMut::new();
        all().iter().for_each(|frame| frame.put(&mut bytes));
        for size in [1, 7, bytes.len()] {
            let mut input = BytesMut::new();
            let mut got = Vec::new();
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
    fn a_flipped_bit_in_a_frame_is_detected() {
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
    fn an_oversized_frame_is_refused_before_its_body_has_arrived() {
        let mut bytes = BytesMut::from(&5000u32.to_le_bytes()[..]);
        bytes.put_u32(!5000);
        bytes.put_u32(0);
        assert_eq!(Frame::take(&mut bytes, MAX_FRAME_BYTES), Ok(None));
        assert!(Frame::take(&mut bytes, MAX_FIRST_FRAME_BYTES).is_err());
    }

    #[test]
    fn a_founding_answer_has_a_text_before_its_view() {
        let with_text = |text: &[u8]| {
            let mut bytes = BytesMut::new();
            put_frame(&mut bytes, FOUNDING_ANSWER, |out| {
                out.put_u64(6);
                out.put_bytes(text);
                out.put_u8(2);
            });
            bytes
        };
        let answer = Frame::FoundingAnswer { group: GroupId(6), view: View::Joining };
        let mut sent = BytesMut::new();
        answer.put(&mut sent);
        assert_eq!(sent, with_text(b""));
        let mut received = with_text(b"host 1 is not a founder of group 6");
        assert_eq!(Frame::take(&mut received, MAX_FRAME_BYTES), Ok(Some(answer)));
    }

    #[test]
    fn the_hashes_of_an_invitation_follow_its_member() {
        let body = |hashes| {
            let mut bytes = BytesMut::new();
            GroupFrame::Invite { member: MemberId(13), hashes }.put(&mut bytes);
            bytes
        };
        assert_eq!(body(None), 13u64.to_le_bytes()[..]);
        assert!(body(hashes(None)).starts_with(&body(None)));
    }

    #[test]
    fn frames_of_a_newer_version_are_skipped() {
        let mut bytes = BytesMut::new();
        put_frame(&mut bytes, 200, |out| out.put_raw(b"?"));
        Frame::Welcome.put(&mut bytes);
        assert_eq!(Frame::take(&mut bytes, MAX_FRAME_BYTES), Ok(Some(Frame::Unknown)));
        assert_eq!(Frame::take(&mut bytes, MAX_FRAME_BYTES), Ok(Some(Frame::Welcome)));
    }
}
