//! The reports that members exchange to upgrade the state machine, to verify that their states
//! match, or to skip a failing command.

use super::repairs::{put_skipped, take_skipped};
use crate::engine::ids::MemberId;
use crate::types::codec::{Put, Take};

/// The member id that a host puts in its report when it is not a member. No real member has this
/// id.
const NO_MEMBER: MemberId = MemberId(0);

/// A member's response to an `Inquiry` frame. Members send inquiries in order to upgrade the state
/// machine, compare their states, or carry out an operator's request to skip a failing command.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct Report {
    /// The nonce of the query that this report answers.
    pub(crate) nonce: u64,
    /// The newest version that the member's state machine supports.
    pub(crate) machine_version: u32,
    /// The member's applied index. While the requested state digest is pending, it is the index
    /// before that digest's entry, which makes the `verify` call keep waiting.
    pub(crate) applied: u64,
    pub(crate) is_stopped: bool,
    /// The digest of the member's state. `None` unless the member has computed a digest for the
    /// query identified by `nonce`.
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

/// Describes which commands a member has applied: every command up to index `commands`, except
/// those listed in `skipped`.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct History {
    pub(crate) member: MemberId,
    pub(crate) commands: u64,
    /// Whether the member needs contact with a leader before it can apply any more entries.
    pub(crate) is_idle: bool,
    /// The sorted indexes of the commands that an operator has told the member to skip. An index
    /// may be above `commands` if the member has not reached that command yet.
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
        out.put_bool(self.is_idle);
        put_skipped(out, &self.skipped);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let member = MemberId(from.u64()?);
        let commands = from.u64()?;
        let is_idle = from.bool()?;
        Some(Self { member, commands, is_idle, skipped: take_skipped(from)? })
    }
}

impl Report {
    /// The report with which a host answers an `Inquiry` frame before it has become a member.
    pub(crate) const fn of_non_member(nonce: u64, machine_version: u32) -> Self {
        let history =
            History { member: NO_MEMBER, commands: 0, is_idle: true, skipped: Vec::new() };
        Self { nonce, machine_version, applied: 0, is_stopped: false, digest: None, history }
    }

    pub(super) fn put(&self, out: &mut impl Put) {
        out.put_u64(self.nonce);
        out.put_u32(self.machine_version);
        out.put_u64(self.applied);
        out.put_bool(self.is_stopped);
        out.put_bool(self.digest.is_some());
        if let Some(Digest { entry, commands, value }) = self.digest {
            out.put_u64(entry);
            out.put_u64(commands);
            out.put_bool(value.is_some());
            out.put_u128(value.unwrap_or(0));
        }
        self.history.put(out);
    }

    pub(super) fn take(from: &mut Take<'_>) -> Option<Self> {
        let nonce = from.u64()?;
        let machine_version = from.u32()?;
        let applied = from.u64()?;
        let is_stopped = from.bool()?;
        let mut digest = None;
        if from.bool()? {
            let entry = from.u64()?;
            let commands = from.u64()?;
            let has_value = from.bool()?;
            digest = Some(Digest { entry, commands, value: has_value.then_some(from.u128()?) });
        }
        let history = History::take(from)?;
        Some(Self { nonce, machine_version, applied, is_stopped, digest, history })
    }
}
