//! The format of the response to a `FoundingQuery`. With that query, a host that is not yet a
//! member of a group asks another host for the state of the group.

use super::records::Founders;
use crate::engine::ids::{GroupIdentity, MemberId};
use crate::types::codec::{Put, Take};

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

impl View {
    pub(super) fn put(&self, out: &mut impl Put) {
        // An unused text, which 0.1.9 expects before the view.
        out.put_bytes(&[]);
        match self {
            Self::NotOpen => out.put_u8(1),
            Self::Joining => out.put_u8(2),
            Self::Founding { founders, is_refused } => {
                out.put_u8(3);
                out.put_bytes(&founders.encode());
                out.put_bool(*is_refused);
            }
            Self::Started { identity, founders, membership_state } => {
                out.put_u8(4);
                out.put_u64(identity.0);
                out.put_bytes(&founders.encode());
                membership_state.put(out);
            }
        }
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let _unused_text = from.bytes()?;
        Some(match from.u8()? {
            2 => Self::Joining,
            3 => Self::Founding {
                founders: Founders::decode(from.bytes()?),
                is_refused: from.u8()? != 0,
            },
            4 => Self::Started {
                identity: GroupIdentity(from.u64()?),
                founders: Founders::decode(from.bytes()?),
                membership_state: MembershipState::take(from)?,
            },
            _ => Self::NotOpen,
        })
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
