//! The storage and wire formats of the host. These modules only encode and decode.

pub(crate) mod backup;
pub(crate) mod command;
pub(crate) mod decision;
pub(crate) mod entry;
pub(crate) mod founding;
pub(crate) mod frame;
pub(crate) mod health_report;
pub(crate) mod hello;
pub(crate) mod records;
pub(crate) mod recovery;
pub(crate) mod repairs;
pub(crate) mod report;

use super::ids::{FolderId, GroupId, GroupIdentity, GroupTag};
use crate::types::codec::{Put, Take};

/// A version of the wire protocol and of the replicated formats.
///
/// Each host announces the newest version that it supports. A group starts at version
/// [`ONE`](Self::ONE). Once every member supports a newer version, the leader raises the group's
/// version with a log entry. Entries before that entry keep their meaning.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Version(pub(crate) u32);

impl Version {
    pub(crate) const ONE: Self = Self(1);
    /// Version 2 adds invitations to join a group, log entries that record a leader's decisions,
    /// and an extra step that makes a membership change final. It also adds the exchange of clock
    /// readings between hosts, and the commands for which `CommandKind::needs_version_two` is true.
    pub(crate) const TWO: Self = Self(2);
    /// Version 3 adds health reports, which are network frames only. The format of replicated data
    /// is unchanged, so a leader never needs to raise its group's format version to 3.
    pub(crate) const THREE: Self = Self(3);
    /// `LATEST` is the protocol version that a host announces. `LATEST_REPLICATED` is the newest
    /// format version of replicated data: a leader upgrades its group to this version.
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
