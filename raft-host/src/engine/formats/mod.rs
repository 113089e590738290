//! The storage and wire formats of the host. These modules only encode and decode.

pub(crate) mod backup;
pub(crate) mod command;
pub(crate) mod decision;
pub(crate) mod founding;
pub(crate) mod frame;
pub(crate) mod health_report;
pub(crate) mod hello;
pub(crate) mod records;
pub(crate) mod recovery;
pub(crate) mod repairs;
pub(crate) mod report;

use super::ids::{FolderId, GroupId, GroupIdentity, GroupTag};
use crate::codec::{Put, Take};

/// A version of the wire protocol and of the replicated formats.
///
/// A host announces the newest version that it supports. A group starts at [`ONE`](Self::ONE), and
/// its leader raises the version with a log entry once every member supports a newer one. Earlier
/// entries keep their meaning.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Version(pub(crate) u32);

impl Version {
    pub(crate) const ONE: Self = Self(1);
    /// Adds invitations to join, log entries with a leader's decisions, finalized (settled)
    /// membership changes, and the exchange of clock readings.
    pub(crate) const TWO: Self = Self(2);
    /// Adds health reports. This version only adds frames, so a group's replicated format need not
    /// be raised to it.
    pub(crate) const THREE: Self = Self(3);
    /// The protocol version that a host announces, and the format version that a leader raises its
    /// group to.
    pub(crate) const LATEST: Self = Self::THREE;
    pub(crate) const LATEST_REPLICATED: Self = Self::TWO;
}

impl GroupTag {
    fn put(self, out: &mut impl Put) {
        out.put_u64(self.group.0);
        out.put_u64(self.identity.0);
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self { group: GroupId(from.u64()?), identity: GroupIdentity(from.u64()?) })
    }
}

/// Writes an optional folder id. `None` is stored as zero.
pub(crate) fn put_folder(out: &mut impl Put, folder: Option<FolderId>) {
    out.put_u128(folder.map_or(0, |folder| folder.0));
}

/// Reads what [`put_folder`] wrote.
pub(crate) fn take_folder(from: &mut Take<'_>) -> Option<Option<FolderId>> {
    from.u128().map(|folder| (folder != 0).then_some(FolderId(folder)))
}

/// Writes an optional string. `None` is stored as an empty string.
pub(crate) fn put_text(out: &mut impl Put, text: Option<&str>) {
    out.put_bytes(text.unwrap_or_default().as_bytes());
}

/// Reads what [`put_text`] wrote.
pub(crate) fn take_text(from: &mut Take<'_>) -> Option<Option<String>> {
    from.text().map(|text| (!text.is_empty()).then_some(text))
}
