//! The reports that members exchange for upgrade, verify and skip calls.

use super::repairs::{put_skipped, take_skipped};
use crate::codec::{Put, Take};
use crate::engine::ids::MemberId;

/// The member number in the report of a host that is not a member. No member has this number.
const NO_MEMBER: MemberId = MemberId(0);

/// A member's response to the query of an upgrade, verify or skip call.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Report {
    /// The nonce of the query that this report answers.
    pub(crate) nonce: u64,
    /// The newest version that the member's state machine supports.
    pub(crate) machine_version: u32,
    /// The member's applied index. It is one lower while the member is still computing the
    /// requested state digest.
    pub(crate) applied: u64,
    pub(crate) is_stopped: bool,
    /// The state digest that the member has computed for this query.
    pub(crate) digest: Option<Digest>,
    pub(crate) history: History,
}

/// The digest of a member's state at a certain log position.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Digest {
    pub(crate) entry: u64,
    pub(crate) commands: u64,
    /// `None` if the state machine failed to compute a digest.
    pub(crate) value: Option<u128>,
}

/// Which commands a member has applied: all up to `commands`, except the skipped ones.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct History {
    pub(crate) member: MemberId,
    pub(crate) commands: u64,
    /// Whether the member will apply nothing more until it has contact with a leader.
    pub(crate) is_idle: bool,
    /// The skipped commands, sorted. They may include commands after `commands`.
    pub(crate) skipped: Vec<u64>,
}

impl History {
    pub(crate) fn is_member(&self) -> bool {
        self.member != NO_MEMBER
    }

    pub(crate) fn has_applied(&self, command: u64) -> bool {
        command <= self.commands && !self.skipped.contains(&command)
    }

    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.member.0);
        out.put_u64(self.commands);
        out.put_u8(self.is_idle.into());
        put_skipped(out, &self.skipped);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let (member, commands, is_idle) = (MemberId(from.u64()?), from.u64()?, from.u8()? == 1);
        Some(Self { member, commands, is_idle, skipped: take_skipped(from)? })
    }
}

impl Report {
    /// The report of a host that waits to become a member.
    pub(crate) const fn of_non_member(nonce: u64, machine_version: u32) -> Self {
        let history =
            History { member: NO_MEMBER, commands: 0, is_idle: true, skipped: Vec::new() };
        Self { nonce, machine_version, applied: 0, is_stopped: false, digest: None, history }
    }

    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.nonce);
        out.put_u32(self.machine_version);
        out.put_u64(self.applied);
        out.put_u8(self.is_stopped.into());
        out.put_u8(self.digest.is_some().into());
        if let Some(Digest { entry, commands, value }) = self.digest {
            out.put_u64(entry);
            out.put_u64(commands);
            out.put_u8(value.is_some().into());
            out.put_u128(value.unwrap_or(0));
        }
        self.history.put(out);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let (nonce, machine_version, applied) = (from.u64()?, from.u32()?, from.u64()?);
        let (is_stopped, mut digest) = (from.u8()? == 1, None);
        if from.u8()? == 1 {
            let (entry, commands, has_value) = (from.u64()?, from.u64()?, from.u8()? == 1);
            digest = Some(Digest { entry, commands, value: has_value.then_some(from.u128()?) });
        }
        let history = History::take(from)?;
        Some(Self { nonce, machine_version, applied, is_stopped, digest, history })
    }
}
