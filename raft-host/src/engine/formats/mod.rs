//! The storage and wire formats of the host. These modules only encode and decode.

pub(crate) mod backup;
pub(crate) mod cluster_hashes;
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
pub(crate) mod verdicts;

use std::fmt;

use super::ids::{FolderId, GroupId, GroupIdentity, GroupTag};
use crate::types::codec::{Put, Take};

/// A version of the protocol between two hosts. Each host announces the newest that it supports.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct Protocol(pub(crate) u32);

impl Protocol {
    /// A peer that announces less is refused.
    pub(crate) const OLDEST: Self = Self(3);
    pub(crate) const LATEST: Self = Self(4);

    /// The newest format that a host with this protocol supports.
    pub(crate) const fn newest_format(self) -> FormatVersion {
        if self.0 >= 4 { FormatVersion::THREE } else { FormatVersion::TWO }
    }
}

/// A version of a group's replicated data: its log entries and its state.
///
/// Every group starts at [`ONE`](Self::ONE). Once every member supports a newer version, the leader
/// raises the group's version with a log entry. Entries before that entry keep their meaning.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) struct FormatVersion(pub(crate) u32);

impl FormatVersion {
    pub(crate) const ONE: Self = Self(1);
    /// Version 2 adds log entries that record a leader's decisions, an extra step that makes a
    /// membership change final, and the commands of `CommandKind::needs_version_two`.
    pub(crate) const TWO: Self = Self(2);
    /// Version 3 adds a [`RandomSeed`]. Only a state machine that asks for this version gets it.
    pub(crate) const THREE: Self = Self(3);
    pub(crate) const LATEST: Self = Self::THREE;
}

/// A group's secret, from which its state machine derives random values that nobody else can
/// compute. `Debug` does not show it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct RandomSeed(pub(crate) [u8; 16]);

impl RandomSeed {
    pub(crate) const fn new(number: u128) -> Self {
        Self(number.to_le_bytes())
    }

    /// Reads the seed that data of this version has. The outer `None` means that it is missing.
    pub(crate) fn take(version: FormatVersion, from: &mut Take<'_>) -> Option<Option<Self>> {
        Some(if version >= FormatVersion::THREE { Some(Self::new(from.u128()?)) } else { None })
    }

    pub(crate) fn put(self, out: &mut impl Put) {
        out.put_u128(u128::from_le_bytes(self.0));
    }
}

impl fmt::Debug for RandomSeed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RandomSeed(..)")
    }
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
