//! The response to a host that asks about a group before it is a member.

use super::records::Founders;
use super::{put_text, take_text};
use crate::codec::{Put, Take};
use crate::engine::ids::{GroupIdentity, MemberId};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    /// For protocol version 1: why the asking host cannot be a founder. `None` confirms it as a
    /// founder with its current folder.
    pub(crate) refusal: Option<String>,
    /// Protocol version 1 does not send this field.
    pub(crate) view: Option<View>,
}

/// The state of a group on the responding host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum View {
    /// The application has not opened the group yet.
    NotOpen,
    /// The host is not a founder, and waits to be added.
    Joining,
    /// The host waits to found the group with these founders. `is_refused` is set if a member of an
    /// existing group has objected.
    Founding { founders: Founders, is_refused: bool },
    /// The host is a member. `founders` is empty if it joined later.
    Started { identity: GroupIdentity, founders: Founders, membership_state: MembershipState },
}

/// The membership of the asking host, according to a group that has started.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MembershipState {
    /// The asking host is this member: it runs on the folder that the group has recorded.
    Member(MemberId),
    /// The group has recorded a different folder for the host.
    AnotherFolder,
    /// The host is not a member.
    NoFounder,
    /// The host is in the member table without a folder, or the responding member has no table yet.
    MayBeInvited,
}

impl Answer {
    pub(super) fn put(&self, out: &mut impl Put) {
        put_text(out, self.refusal.as_deref());
        match &self.view {
            None => {}
            Some(View::NotOpen) => out.put_u8(1),
            Some(View::Joining) => out.put_u8(2),
            Some(View::Founding { founders, is_refused }) => {
                out.put_u8(3);
                out.put_bytes(&founders.encode());
                out.put_u8((*is_refused).into());
            }
            Some(View::Started { identity, founders, membership_state }) => {
                out.put_u8(4);
                out.put_u64(identity.0);
                out.put_bytes(&founders.encode());
                membership_state.put(out);
            }
        }
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let refusal = take_text(from)?;
        let Some(kind) = from.u8() else { return Some(Self { refusal, view: None }) };
        let view = match kind {
            2 => View::Joining,
            3 => View::Founding {
                founders: Founders::decode(from.bytes()?),
                is_refused: from.u8()? != 0,
            },
            4 => View::Started {
                identity: GroupIdentity(from.u64()?),
                founders: Founders::decode(from.bytes()?),
                membership_state: MembershipState::take(from)?,
            },
            _ => View::NotOpen,
        };
        Some(Self { refusal, view: Some(view) })
    }
}

impl MembershipState {
    fn put(self, out: &mut impl Put) {
        match self {
            Self::Member(member) => {
                out.put_u8(1);
                out.put_u64(member.0);
            }
            Self::AnotherFolder => out.put_u8(2),
            Self::NoFounder => out.put_u8(3),
            Self::MayBeInvited => out.put_u8(4),
        }
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(match from.u8()? {
            1 => Self::Member(MemberId(from.u64()?)),
            2 => Self::AnotherFolder,
            4 => Self::MayBeInvited,
            _ => Self::NoFounder,
        })
    }
}
