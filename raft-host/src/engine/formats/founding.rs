//! The format of the response to a `FoundingQuery`. With that query, a host that is not yet a
//! member of a group asks another host for the state of the group.

use super::records::Founders;
use super::{put_text, take_text};
use crate::engine::ids::{GroupIdentity, MemberId};
use crate::types::codec::{Put, Take};

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Answer {
    /// Protocol version 1 sends only this field. `Some` holds the reason why the
    /// asking host cannot be a founder of the group. `None` means that the asking host, with its
    /// current data folder, is accepted as a founder.
    pub(crate) refusal: Option<String>,
    /// The state of the group on the responding host. `None` if that host uses protocol version 1.
    pub(crate) view: Option<View>,
}

/// The state of a group on the responding host.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum View {
    /// The application has not opened the group yet.
    NotOpen,
    /// The responding host is not a founder, and waits to be added to the group.
    Joining,
    /// The responding host waits to create the group with these founders. `is_refused` is set if a
    /// member of an existing group has objected to the creation.
    Founding { founders: Founders, is_refused: bool },
    /// The responding host is a member of the group. `founders` lists the initial members, and is
    /// empty if this host was added later.
    Started { identity: GroupIdentity, founders: Founders, membership_state: MembershipState },
}

/// Whether the asking host is a member of the existing group, according to the responding member.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum MembershipState {
    /// The asking host is the member with this id. Its data folder matches the folder that the
    /// group has recorded for the member.
    Member(MemberId),
    /// The group has recorded a different data folder for the asking host.
    AnotherFolder,
    /// The asking host is not a member of the group.
    NoFounder,
    /// The asking host is not a member yet, but may still get an invitation. This happens in two
    /// cases. The host has been added, but the group has not recorded its data folder yet. Or the
    /// responder does not know the group's members yet, and so cannot tell.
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
                out.put_bool(*is_refused);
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
