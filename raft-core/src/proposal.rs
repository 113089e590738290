//! Proposals: what a leader admits to its log, what it refuses and why, and what a follower
//! passes on. Applying a membership change is not here but in `reconfiguration`.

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

/// What became of a proposal that was taken.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Proposed {
    /// It is in this leader's log, not yet committed. It will be applied unless another leader
    /// overwrites it; the entry that is applied at its index has its term then, and only then.
    Appended {
        /// The leader's term.
        term: Term,
        /// Where the first payload stands.
        first: Index,
        /// Where the last payload stands.
        last: Index,
    },
    /// It was passed on to the leader. Nothing is known about what becomes of it.
    Forwarded {
        /// The leader as far as this node knows.
        leader: NodeId,
    },
}

/// What became of a membership change that was proposed.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum ConfChangeOutcome {
    /// It is in this leader's log, not yet committed.
    Appended(Position),
    /// It cannot follow the present configuration: the log took an empty entry in its place.
    Replaced {
        /// Where the empty entry stands.
        position: Position,
        /// Why.
        reason: ReplaceReason,
    },
    /// It was passed on to the leader.
    Forwarded {
        /// The leader as far as this node knows.
        leader: NodeId,
    },
}

/// The payload of an entry that is proposed.
type Payload = (EntryKind, Bytes);

/// Whether a proposal holds something that can be appended at all.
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

/// The entry without the request for the prior membership. A bootstrapped group needs none.
fn without_request(entry: &Entry) -> Entry {
    let change = prior_membership::without_request(&entry.data).filter(|_| entry.is_conf_change());
    Entry { data: change.unwrap_or_else(|| entry.data.clone()), ..*entry }
}

/// Adds the present membership to an encoded change that becomes the entry at `index`, if its
/// proposer has requested that. A change that the program has encoded itself keeps its bytes.
fn with_prior_membership<S: Storage>(
    core: &Core<S>,
    change: Bytes,
    index: Index,
    pending: Index,
) -> Bytes {
    let Some(change) = prior_membership::without_request(&change) else { return change };
    // Without validation an earlier change may be pending, and its result is not known yet.
    if pending > core.log.applied() {
        return change;
    }
    prior_membership::write(&change, Position { term: core.term(), index }, &core.membership)
}

impl<S: Storage> Raft<S> {
    /// The application proposes payloads, which have so many bytes together.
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

    /// The application proposes a membership change, encoded as in an entry.
    pub(crate) fn propose_conf_change(
        &mut self,
        (kind, data): Payload,
    ) -> Result<ConfChangeOutcome, Error> {
        let own = self.core.id();
        let proposed = self.on_proposal(own, Entry { kind, data, ..Entry::default() }.into());
        proposed.map_err(|error| match error {
            // Here it is the caller's change, not a peer's.
            Error::Refused(Refusal::BadConfChange(error)) => Misuse::BadConfChange(error).into(),
            error => self.core.count_failed(own, MessageKind::Propose, error),
        })
    }

    /// Takes entries of any kind that the application or another member proposes.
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
    /// Appends entries of any kind and sends them on, or changes nothing. Returns what became of
    /// the last one.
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

    /// Why a membership change cannot follow the present configuration, if it cannot: there is one
    /// change at a time, and a joint configuration is left before the next (paper, section 6;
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
            // No change is on its way, so it will be applied to the present configuration. What
            // fails then would fail on every node: better here.
            match core.membership.apply(change) {
                Ok(_) => Ok(None),
                Err(error) => Err(Refusal::BadConfChange(BadConfChange::Inapplicable(error))),
            }
        }
    }

    /// Appends payloads, which have so many bytes together, and sends them on. Returns the first
    /// and the last index.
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
        // Anything may wait if nothing else does. What has no payload always may: a new leader's
        // empty entry, and the order to leave a joint configuration.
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

    /// Counts what earlier leaders left uncommitted, or the limit would not hold over several
    /// elections. Usually all of it is in memory. No more is read than the limit allows.
    pub(crate) fn count_inherited<S: Storage>(&mut self, core: &mut Core<S>) {
        let limit = core.settings.max_uncommitted_bytes;
        if limit != u64::MAX {
            self.uncounted = core.log.committed();
            self.uncommitted_bytes = core.log.payload_bytes_after(self.uncounted, limit);
        }
    }

    /// How much of `uncommitted_bytes` these entries are.
    pub(crate) fn uncommitted_bytes_of(&self, committed: &Entries) -> u64 {
        let counted = committed.iter().filter(|entry| entry.index > self.uncounted);
        counted.map(Entry::payload_bytes).sum()
    }

    /// Entries with so many payload bytes are applied: there is room for others.
    pub(crate) fn reduce_uncommitted(&mut self, bytes: u64) {
        self.uncommitted_bytes = self.uncommitted_bytes.saturating_sub(bytes);
    }
}
