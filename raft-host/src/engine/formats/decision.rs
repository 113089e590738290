//! Log entries in which a leader records a decision about the group itself.
//!
//! A leader makes some decisions from information that only it has, such as which members are
//! alive. It writes each decision to the log, so that all members update their member tables
//! identically. A leader writes decisions only from format version 2 on.

use super::{FormatVersion, RandomSeed};
use crate::engine::ids::{Endpoint, FolderId, HostId, MemberId};
use crate::types::codec::{Put, Take};

/// The first byte of a log entry that holds a leader's `Decision`. Entries that hold commands begin
/// with the byte 1.
const ENTRY_KIND: u8 = 2;

const RAISE_VERSION: u8 = 1;
const SETTLE: u8 = 2;
const REFUSE_REMOVAL: u8 = 3;
const REPLACE: u8 = 4;
const KEEP: u8 = 5;
const RECOVER: u8 = 6;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Decision {
    /// From this log entry onwards, the group uses the given format version. The entry has a seed
    /// from version 3 on. If two leaders have appended one, the first counts.
    RaiseVersion(FormatVersion, Option<RandomSeed>),
    /// Confirms that a majority knows that the last change of voters is committed. A committed
    /// change alone does not ensure this, because followers learn the commit index later. Once this
    /// entry is committed, the change is called "settled".
    ///
    /// This works because the leader appends the entry only after applying the change of voters. So
    /// every message with this entry carries a commit index that covers the change. A member stores
    /// the entry and that commit index in one write. Committing the entry therefore makes that
    /// commit index durable on a majority of the new voters.
    Settle,
    /// The leader refuses to remove `member`, because the group would have no live majority without
    /// that member.
    RefuseRemoval { member: MemberId, reason: String },
    /// The given member has lost its data folder. The member is removed, and its host rejoins the
    /// group under a new member id.
    Replace(MemberId),
    /// The given member stays in the group and is not replaced. `add_member` was called again for
    /// its host, but the member turned out not to have lost its data folder.
    Keep(MemberId),
    /// Makes the given member the group's only member, and a voter. A quorum recovery writes this
    /// entry, in any format version.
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
            Self::RaiseVersion(version, seed) => {
                out.put_u8(RAISE_VERSION);
                out.put_u32(version.0);
                seed.iter().for_each(|seed| seed.put(&mut out));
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

    /// Decodes a decision entry. Returns `None` if this release does not know the kind of decision,
    /// or the format version to which the decision raises the group.
    pub(crate) fn decode(entry: &[u8]) -> Option<Self> {
        let mut from = Take(entry.strip_prefix(&[ENTRY_KIND])?);
        match from.u8()? {
            RAISE_VERSION => {
                let version = FormatVersion(from.u32()?);
                let is_known = (FormatVersion::TWO..=FormatVersion::LATEST).contains(&version);
                is_known
                    .then_some(Self::RaiseVersion(version, RandomSeed::take(version, &mut from)?))
            }
            SETTLE => Some(Self::Settle),
            REFUSE_REMOVAL => {
                Some(Self::RefuseRemoval { member: MemberId(from.u64()?), reason: from.text()? })
            }
            REPLACE => Some(Self::Replace(MemberId(from.u64()?))),
            KEEP => Some(Self::Keep(MemberId(from.u64()?))),
            RECOVER => {
                let member = MemberId(from.u64()?);
                let host = HostId(from.u64()?);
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
    fn a_decision_entry_round_trips_and_fails_to_decode_if_truncated() {
        let member = MemberId(7);
        for decision in [
            Decision::RaiseVersion(FormatVersion::TWO, None),
            Decision::RaiseVersion(FormatVersion::THREE, Some(RandomSeed::new(9))),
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
        let version = FormatVersion(FormatVersion::LATEST.0 + 1);
        let later = Decision::RaiseVersion(version, Some(RandomSeed::new(9)));
        assert_eq!(Decision::decode(&later.encode()), None);
    }

    #[test]
    fn the_text_of_a_decision_does_not_show_its_seed() {
        let text = |seed| format!("{:?}", Decision::RaiseVersion(FormatVersion::THREE, Some(seed)));
        assert_eq!(text(RandomSeed::new(1)), text(RandomSeed::new(u128::MAX)));
    }
}
