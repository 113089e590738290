//! Log entries in which a leader records a decision about the group itself.
//!
//! A leader decides from information that only it has, such as which members are alive. The entry
//! makes all members update their member tables identically. These entries need format version 2.

use super::Version;
use crate::codec::{Put, Take};
use crate::engine::ids::{Endpoint, FolderId, HostId, MemberId};

/// The first byte of an entry with a leader's decision. Entries with commands begin with 1.
const ENTRY_KIND: u8 = 2;

const RAISE_VERSION: u8 = 1;
const SETTLE: u8 = 2;
const REFUSE_REMOVAL: u8 = 3;
const REPLACE: u8 = 4;
const KEEP: u8 = 5;
const RECOVER: u8 = 6;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Decision {
    /// The group uses this format version from this entry on.
    RaiseVersion(Version),
    /// The last change of the voters is settled, which means that it is final.
    ///
    /// The leader appends this after it has applied the change. So every append that carries this
    /// entry also carries the commit of the change, and members store both in one write. Once this
    /// entry is committed, a majority of the new voters knows durably that the change is committed.
    Settle,
    /// The removal is refused, because the group would have no live majority without the member.
    RefuseRemoval { member: MemberId, reason: String },
    /// The member has lost its folder: it is removed, and its host rejoins with a new member
    /// number.
    Replace(MemberId),
    /// `add_member` was called again for this member, but it still has its folder, so it is not
    /// replaced.
    Keep(MemberId),
    /// This member becomes the only member, and a voter. Quorum recovery appends this entry only if
    /// the member table would otherwise be wrong, because earlier releases cannot decode it.
    Recover(MemberId, Endpoint),
}

impl Decision {
    /// Whether a log entry holds a leader's decision rather than commands.
    pub(crate) fn is_in(entry: &[u8]) -> bool {
        entry.first() == Some(&ENTRY_KIND)
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut out = vec![ENTRY_KIND];
        match self {
            Self::RaiseVersion(version) => {
                out.put_u8(RAISE_VERSION);
                out.put_u32(version.0);
            }
            Self::Settle => out.put_u8(SETTLE),
            Self::RefuseRemoval { member, reason } => {
                out.put_u8(REFUSE_REMOVAL);
                out.put_u64(member.0);
                out.put_bytes(reason.as_bytes());
            }
            Self::Replace(member) => {
                out.put_u8(REPLACE);
                out.put_u64(member.0);
            }
            Self::Keep(member) => {
                out.put_u8(KEEP);
                out.put_u64(member.0);
            }
            Self::Recover(member, Endpoint { host, folder }) => {
                out.put_u8(RECOVER);
                out.put_u64(member.0);
                out.put_u64(host.0);
                out.put_u128(folder.0);
            }
        }
        out
    }

    /// Returns `None` for a decision or a version that this release does not know.
    pub(crate) fn decode(entry: &[u8]) -> Option<Self> {
        let mut from = Take(entry.strip_prefix(&[ENTRY_KIND])?);
        match from.u8()? {
            RAISE_VERSION => {
                let version = Version(from.u32()?);
                let is_known = (Version::TWO..=Version::LATEST_REPLICATED).contains(&version);
                is_known.then_some(Self::RaiseVersion(version))
            }
            SETTLE => Some(Self::Settle),
            REFUSE_REMOVAL => {
                Some(Self::RefuseRemoval { member: MemberId(from.u64()?), reason: from.text()? })
            }
            REPLACE => Some(Self::Replace(MemberId(from.u64()?))),
            KEEP => Some(Self::Keep(MemberId(from.u64()?))),
            RECOVER => {
                let (member, host) = (MemberId(from.u64()?), HostId(from.u64()?));
                Some(Self::Recover(member, Endpoint { host, folder: FolderId(from.u128()?) }))
            }
            _ => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_round_trips_and_a_truncated_one_is_rejected() {
        let member = MemberId(7);
        for decision in [
            Decision::RaiseVersion(Version::TWO),
            Decision::Settle,
            Decision::RefuseRemoval { member, reason: "a reason".to_owned() },
            Decision::Replace(member),
            Decision::Keep(member),
            Decision::Recover(member, Endpoint { host: HostId(3), folder: FolderId(5) }),
        ] {
            let entry = decision.encode();
            assert!((0..entry.len()).all(|len| Decision::decode(&entry[..len]).is_none()));
            assert_eq!(Decision::decode(&entry), Some(decision));
        }
    }

    #[test]
    fn a_format_version_of_a_later_release_is_rejected() {
        let later = Decision::RaiseVersion(Version(Version::LATEST_REPLICATED.0 + 1));
        assert_eq!(Decision::decode(&later.encode()), None);
    }
}
