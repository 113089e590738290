//! Proposals: a leader appends or drops them, and a follower forwards them to the leader. Committed
//! membership changes are applied in the `reconfiguration` module.

use bytes::Bytes;

use crate::core::Core;
use crate::entry::{Entries, Entry, EntryKind};
use crate::error::{BadConfChange, DropReason, Error, Misuse, Refusal, ReplaceReason};
use crate::event::Event;
use crate::ids::{Index, NodeId, Position, Term};
use crate::log::Storage;
use crate::membership::ConfChangeV2;
use crate::message::{Body, MessageKind};
use crate::role::{Leader, Raft, Role};
use crate::wire::{self, prior_membership};

/// The outcome of an accepted proposal.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Proposed {
    /// The proposal is in this leader's log, but not committed yet. It will be applied unless
    /// another leader overwrites it. To detect an overwrite, check the entry that is later applied
    /// at the proposal's index: it is this proposal if and only if its term equals `term`.
    Appended {
        /// The leader's term.
        term: Term,
        /// The log index of the first proposed entry.
        first: Index,
        /// The log index of the last proposed entry.
        last: Index,
    },
    /// The proposal was forwarded to the leader. Its outcome is unknown.
    Forwarded {
        /// The leader as far as this node knows.
        leader: NodeId,
    },
}

/// The outcome of a proposed membership change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfChangeOutcome {
    /// The change is in this leader's log, but not committed yet.
    Appended(Position),
    /// The leader appended an empty entry in place of the membership change. This happens if
    /// another change may be pending, if a joint configuration must be left first, or if the change
    /// tries to leave a joint configuration when there is none.
    Replaced {
        /// The log position of the empty entry that replaced the membership change.
        position: Position,
        /// Why the leader replaced the membership change with an empty entry.
        reason: ReplaceReason,
    },
    /// The change was forwarded to the leader.
    Forwarded {
        /// The leader as far as this node knows.
        leader: NodeId,
    },
}

/// The kind and data of a proposed entry.
type Payload = (EntryKind, Bytes);

/// Checks that a proposal has entries and that its membership changes can be decoded.
fn check_decodable(entries: &Entries) -> Result<(), Refusal> {
    if entries.is_empty() {
        return Err(Refusal::NoEntries);
    }
    for entry in entries.iter().filter(|entry| entry.is_conf_change()) {
        if let Err(error) = wire::decode_conf_change(entry) {
            return Err(Refusal::BadConfChange(BadConfChange::Undecodable(error)));
        }
    }
    Ok(())
}

/// Returns a copy of `entry` with any empty prior-membership field removed. A proposer adds that
/// empty field to ask the leader to record the current membership. A bootstrapped group needs no
/// such record, because its log already lists the initial members.
fn without_request(entry: &Entry) -> Entry {
    let change = prior_membership::without_request(&entry.data).filter(|_| entry.is_conf_change());
    Entry { data: change.unwrap_or_else(|| entry.data.clone()), ..*entry }
}

/// Records the current membership in an encoded change, if the proposer asked for that.
/// `Node::propose_conf_change` asks by adding an empty prior-membership field. A change that the
/// application encoded itself lacks this field, and so stays as it is. `index` is the index of the
/// change's entry.
fn with_prior_membership<S: Storage>(
    core: &Core<S>,
    change: Bytes,
    index: Index,
    pending: Index,
) -> Bytes {
    let Some(change) = prior_membership::without_request(&change) else { return change };
    // With `validate_conf_changes` off, an earlier membership change may still be pending. The
    // leader then does not know which membership this change will apply to, so it records none in
    // the entry.
    if pending > core.log.applied() {
        return change;
    }
    prior_membership::write(&change, Position { term: core.term(), index }, &core.membership)
}

impl<S: Storage> Raft<S> {
    /// Proposes the application's payloads, whose total size is `bytes`.
    pub(crate) fn propose(
        &mut self,
        payloads: impl ExactSizeIterator<Item = Bytes>,
        bytes: u64,
    ) -> Result<Proposed, Error> {
        let own = self.core.id();
        let result = match &mut self.role {
            Role::Leader(leader) => {
                let payloads = payloads.map(|data| (EntryKind::Normal, data));
                leader
                    .append(&mut self.core, payloads, bytes)
                    .map(|(first, last)| Proposed::Appended { term: self.core.term(), first, last })
            }
            _ => {
                let entries = payloads.map(|data| Entry { data, ..Entry::default() }).collect();
                let forwarded = self.core.forward(own, Term::ZERO, Body::Propose(entries));
                forwarded.map(|leader| Proposed::Forwarded { leader })
            }
        };
        result.map_err(|reason| self.core.count_failed(own, MessageKind::Propose, reason.into()))
    }

    /// Proposes a membership change that is already encoded as entry data.
    pub(crate) fn propose_conf_change(
        &mut self,
        (kind, data): Payload,
    ) -> Result<ConfChangeOutcome, Error> {
        let own = self.core.id();
        let proposed = self.on_proposal(own, Entry { kind, data, ..Entry::default() }.into());
        proposed.map_err(|error| match error {
            // Report an invalid membership change as API misuse, because it comes from the
            // application and not from a peer.
            Error::Refused(Refusal::BadConfChange(error)) => Misuse::BadConfChange(error).into(),
            error => self.core.count_failed(own, MessageKind::Propose, error),
        })
    }

    /// Handles proposed entries of any kind, from the application or from another member.
    pub(crate) fn on_proposal(
        &mut self,
        from: NodeId,
        mut entries: Entries,
    ) -> Result<ConfChangeOutcome, Error> {
        check_decodable(&entries)?;
        if self.core.founding.is_in_log() && entries.iter().any(Entry::is_conf_change) {
            entries = entries.iter().map(without_request).collect();
        }
        match &mut self.role {
            Role::Leader(leader) => leader.on_proposal(&mut self.core, &entries),
            _ => {
                let leader = self.core.forward(from, Term::ZERO, Body::Propose(entries))?;
                Ok(ConfChangeOutcome::Forwarded { leader })
            }
        }
    }
}

impl Leader {
    /// Appends and replicates proposed entries, which may be normal entries or membership changes.
    /// On error nothing changes. The returned outcome describes the last entry.
    pub(crate) fn on_proposal<S: Storage>(
        &mut self,
        core: &mut Core<S>,
        entries: &Entries,
    ) -> Result<ConfChangeOutcome, Error> {
        let mut payloads = Vec::with_capacity(entries.len());
        let (mut pending, mut replaced, mut bytes) = (self.pending_conf_index, None, 0u64);
        let mut index = core.log.last_index();
        for entry in entries.iter() {
            index = index.next();
            let change = wire::decode_conf_change(entry)
                .map_err(|error| Refusal::BadConfChange(BadConfChange::Undecodable(error)))?;
            let mut data = entry.data.clone();
            if let Some(change) = change {
                if let Some(reason) = self.reason_to_replace(core, &change.into(), pending)? {
                    replaced = Some(reason);
                    payloads.push((EntryKind::Normal, Bytes::new()));
                    continue;
                }
                data = with_prior_membership(core, data, index, pending);
                pending = index;
            }
            bytes = bytes.saturating_add(data.len() as u64);
            payloads.push((entry.kind, data));
        }
        let (_, index) = self.append(core, payloads.into_iter(), bytes)?;
        self.pending_conf_index = pending;
        let position = Position { term: core.term(), index };
        let Some(reason) = replaced else { return Ok(ConfChangeOutcome::Appended(position)) };
        core.metrics.count_rare(|rare| Some(&mut rare.conf_changes_replaced));
        core.emit(|| Event::ConfChangeReplaced(reason.clone()));
        Ok(ConfChangeOutcome::Replaced { position, reason })
    }

    /// Returns the reason if a membership change is not allowed now. Only one change may be
    /// pending, and a joint configuration must be left before the next change (paper, section 6;
    /// thesis, section 4.1).
    fn reason_to_replace<S: Storage>(
        &self,
        core: &Core<S>,
        change: &ConfChangeV2,
        pending: Index,
    ) -> Result<Option<ReplaceReason>, Refusal> {
        if !core.settings.validate_conf_changes {
            return Ok(None);
        }
        let (is_joint, leaves) = (core.membership.is_joint(), change.changes.is_empty());
        let applied = core.log.applied();
        if pending > applied {
            Ok(Some(ReplaceReason::Pending { at: pending, applied }))
        } else if is_joint && !leaves {
            Ok(Some(ReplaceReason::AlreadyJoint))
        } else if !is_joint && leaves {
            Ok(Some(ReplaceReason::NotJoint))
        } else {
            // No other membership change is pending, so this change will be applied to the current
            // configuration. If it is invalid, reject it now instead of having every node skip it.
            match core.membership.apply(change) {
                Ok(_) => Ok(None),
                Err(error) => Err(Refusal::BadConfChange(BadConfChange::Inapplicable(error))),
            }
        }
    }

    /// Appends and replicates payloads whose total size is `bytes`. Returns the first and the last
    /// index.
    fn append<S: Storage>(
        &mut self,
        core: &mut Core<S>,
        payloads: impl ExactSizeIterator<Item = Payload>,
        bytes: u64,
    ) -> Result<(Index, Index), DropReason> {
        if !core.membership.contains(core.id()) {
            return Err(DropReason::NotAMember);
        }
        if let Some(to) = self.transferee {
            return Err(DropReason::Transferring { to });
        }
        // There are two exceptions to the `max_uncommitted_bytes` limit. A proposal of any size is
        // allowed if nothing is uncommitted. Entries without a payload are always allowed, such as
        // a new leader's first entry or the change that leaves a joint configuration.
        let (waiting, limit) = (self.uncommitted_bytes, core.settings.max_uncommitted_bytes);
        let sum = waiting.saturating_add(bytes);
        if sum > limit && waiting > 0 && bytes > 0 {
            return Err(DropReason::TooMuchUncommitted { waiting, limit });
        }
        self.uncommitted_bytes = sum;
        core.metrics.proposals = core.metrics.proposals.wrapping_add(payloads.len() as u64);
        let first = core.log.last_index().next();
        let last = core.log.append_own(core.term(), payloads);
        core.acknowledge_own(last);
        self.broadcast_append(core, true);
        Ok((first, last))
    }

    /// Adds the uncommitted entries of earlier leaders to `uncommitted_bytes`, so that
    /// `max_uncommitted_bytes` holds across elections. This is cheap: those entries are usually in
    /// memory, and counting stops once the limit is reached.
    pub(crate) fn count_inherited<S: Storage>(&mut self, core: &mut Core<S>) {
        let limit = core.settings.max_uncommitted_bytes;
        if limit != u64::MAX {
            self.uncounted = core.log.committed();
            self.uncommitted_bytes = core.log.payload_bytes_after(self.uncounted, limit);
        }
    }

    /// Returns how many payload bytes of the `committed` entries are counted in
    /// `uncommitted_bytes`.
    pub(crate) fn uncommitted_bytes_of(&self, committed: &Entries) -> u64 {
        let counted = committed.iter().filter(|entry| entry.index > self.uncounted);
        counted.map(Entry::payload_bytes).sum()
    }

    /// Subtracts the payload bytes of applied entries from `uncommitted_bytes`.
    pub(crate) fn reduce_uncommitted(&mut self, bytes: u64) {
        self.uncommitted_bytes = self.uncommitted_bytes.saturating_sub(bytes);
    }
}
