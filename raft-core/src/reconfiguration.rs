//! Applies membership changes to a running node, and leaves joint configurations automatically
//! (paper, section 6). A change takes effect when it is applied, not when it is appended.

use bytes::Bytes;

use crate::entry::{Entries, Entry, EntryKind};
use crate::error::BadConfChange;
use crate::event::Event;
use crate::ids::{Index, NodeId};
use crate::log::Storage;
use crate::membership::{ConfChangeKind, ConfChangeV2, Membership};
use crate::role::{Raft, Role};
use crate::state::ConfState;
use crate::wire::{self, prior_membership};

/// The result of applying a membership change.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct AppliedConfChange {
    /// The new membership, to be stored with the next snapshot. It is empty while a joining member
    /// does not know the group's initial members.
    pub conf_state: ConfState,
    /// Whether the node has already received a newer snapshot that contains this membership change.
    /// If so, `conf_state` is the membership of that snapshot, and must not be stored with
    /// application state that is older than the snapshot. The application must also not create a
    /// snapshot until it has restored the received one.
    pub overtaken: bool,
    /// `Some` if the change was skipped because it is invalid, with the reason. Every node skips an
    /// invalid change.
    pub skipped: Option<BadConfChange>,
}

impl<S: Storage> Raft<S> {
    /// Applies a committed membership change, or skips it if it is invalid. `entry` is the change's
    /// log entry, if the application passed it.
    pub(crate) fn apply_conf_change(
        &mut self,
        change: &ConfChangeV2,
        entry: Option<&Entry>,
    ) -> AppliedConfChange {
        // If a snapshot from the leader is waiting to be stored, ignore the change. The application
        // has not received any entry that follows the snapshot, so the change comes from an earlier
        // entry. The snapshot therefore already contains it.
        if self.core.log.unstable_snapshot().is_some() {
            return self.overtaken_conf_change();
        }
        let core = &mut self.core;
        let (membership, skipped) = core.founding.apply(core.id(), &core.membership, change, entry);
        let is_changed = membership != core.membership;
        if is_changed {
            let handed_out = core.restored.next()..=core.log.applying();
            let cause = entry.map_or(handed_out, |entry| entry.index..=entry.index);
            core.log.storage.on_membership(&membership, cause);
        }
        if let Some(entry) = entry {
            self.compare_with_leader(entry, change, &membership);
        }
        if skipped.is_none() {
            self.drop_progress_of_removed(change, &membership);
        }
        if is_changed || (skipped.is_none() && !membership.is_empty()) {
            self.switch_to(membership);
        }
        self.core.report_unknown_membership();
        match skipped {
            Some(error) => self.skip_conf_change(BadConfChange::Inapplicable(error)),
            None => self.applied_conf_change(None),
        }
    }

    /// Emits `MembershipDiffers` if this node and the leader have different memberships after
    /// `change`. `own` is this node's membership. The leader's is computed by applying `change` to
    /// the prior membership that the leader recorded in `entry`.
    fn compare_with_leader(&mut self, entry: &Entry, change: &ConfChangeV2, own: &Membership) {
        // Compare this node's membership with the leader's only for a recent entry that is still in
        // memory. An older entry may date from before this node started. If the node's starting
        // membership already included later changes, the comparison would report a false mismatch.
        let prior = prior_membership::read(entry).filter(|_| self.core.log.is_recent(entry.index));
        let leaders = prior.map(|prior| prior.apply_or_skip(change).0);
        if let Some(leaders) = leaders.filter(|leaders| leaders != own) {
            let (index, own, leaders) = (entry.index, own.to_decimal(), leaders.to_decimal());
            self.core.emit(|| Event::MembershipDiffers { index, own, leaders });
        }
    }

    /// Applies the membership change in a committed entry. Does nothing for a normal entry.
    pub(crate) fn apply_conf_change_entry(&mut self, entry: &Entry) -> AppliedConfChange {
        if entry.index <= self.core.restored {
            return self.overtaken_conf_change();
        }
        match wire::decode_conf_change(entry) {
            Ok(Some(change)) => self.apply_conf_change(&change.into(), Some(entry)),
            Ok(None) => self.applied_conf_change(None),
            Err(error) => self.skip_conf_change(BadConfChange::Undecodable(error)),
        }
    }

    /// Drops the leader's progress for each member that `change` removes. If the same `change` then
    /// adds the member back, the member starts with fresh progress. A removed member that is still
    /// an outgoing voter in `next` keeps its progress.
    fn drop_progress_of_removed(&mut self, change: &ConfChangeV2, next: &Membership) {
        let Role::Leader(leader) = &mut self.role else { return };
        for step in change.changes.iter().filter(|step| step.kind == ConfChangeKind::Remove) {
            if let Some(id) = NodeId::new(step.node)
                && !next.voters_outgoing().contains(&id)
            {
                leader.members.retain(|(member, _)| *member != id);
            }
        }
    }

    fn skip_conf_change(&mut self, error: BadConfChange) -> AppliedConfChange {
        self.core.emit(|| Event::ConfChangeSkipped(error.clone()));
        self.applied_conf_change(Some(error))
    }

    pub(crate) fn overtaken_conf_change(&self) -> AppliedConfChange {
        AppliedConfChange { overtaken: true, ..self.applied_conf_change(None) }
    }

    fn applied_conf_change(&self, skipped: Option<BadConfChange>) -> AppliedConfChange {
        AppliedConfChange {
            conf_state: self.core.membership.to_conf_state(),
            overtaken: false,
            skipped,
        }
    }

    /// Switches to this membership. A leader may have to step down, or may be able to commit more
    /// entries. New members get an append without waiting for a heartbeat.
    pub(crate) fn switch_to(&mut self, membership: Membership) {
        let core = &mut self.core;
        core.emit(|| Event::MembershipChanged { membership: membership.to_decimal() });
        core.membership = membership;
        let Role::Leader(leader) = &mut self.role else { return };
        leader.reconcile(&core.membership, core.log.last_index());
        leader.count_promises(core);
        let own = core.id();
        if !core.membership.contains(own) || core.membership.is_learner(own) {
            // The leader was removed or demoted (thesis, section 4.2.2). It steps down if
            // `step_down_on_removal` is set. Otherwise it remains the leader, and its heartbeats
            // keep the other members from electing a new one.
            if core.settings.step_down_on_removal {
                let term = core.term();
                self.become_follower(term, None);
            }
            return;
        }
        let has_committed = leader.maybe_commit(core);
        leader.broadcast_append(core, has_committed);
        if core.membership.is_singleton() {
            // No other voter is left to confirm the waiting reads, so confirm them now.
            leader.confirm_reads(core);
        }
    }

    /// Marks the log as applied up to `index`. `bytes` is the size of the newly applied entries,
    /// which is released from the limit on unapplied bytes.
    #[inline(always)]
    pub(crate) fn applied_to(&mut self, index: Index, bytes: u64) {
        self.core.log.applied_to(index, bytes);
        if self.core.membership.auto_leave() {
            self.leave_joint_if_due();
        }
    }

    /// On a leader, proposes to leave a joint configuration that has `auto_leave` set. Does nothing
    /// until the change that entered the joint configuration is applied.
    pub(crate) fn leave_joint_if_due(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let core = &mut self.core;
        if core.membership.auto_leave() && core.log.applied() >= leader.pending_conf_index {
            let leave =
                Entry { kind: EntryKind::ConfChangeV2, data: Bytes::new(), ..Entry::default() };
            // Ignore the error if a leadership transfer drops this proposal to leave the joint
            // configuration. It is proposed again when the transfer is aborted, or by the next
            // leader.
            let _ = leader.on_proposal(core, &Entries::from(vec![leave]));
        }
    }
}
