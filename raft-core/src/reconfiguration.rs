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
    /// Whether the node has meanwhile received a snapshot that contains this change. `conf_state`
    /// is then the snapshot's membership: do not store it with older state, and do not create a
    /// snapshot of your own until the received one is restored.
    pub overtaken: bool,
    /// The error if the change is invalid. Every node skips such a change.
    pub skipped: Option<BadConfChange>,
}

impl<S: Storage> Raft<S> {
    /// Applies a committed change, or skips it if it is invalid. `entry` is the change's log entry,
    /// if the program passed it.
    pub(crate) fn apply_conf_change(
        &mut self,
        change: &ConfChangeV2,
        entry: Option<&Entry>,
    ) -> AppliedConfChange {
        // A received snapshot is pending. No entry after it has been returned for applying, so the
        // snapshot already contains this membership change.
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

    /// Emits `MembershipDiffers` if the entry shows that this change gave the leader that appended
    /// it a different membership than it gives this node.
    fn compare_with_leader(&mut self, entry: &Entry, change: &ConfChangeV2, own: &Membership) {
        // Skip entries from before the node started, because the stored membership may be newer
        // than they are.
        let prior = prior_membership::read(entry).filter(|_| self.core.log.is_recent(entry.index));
        let leaders = prior.map(|prior| prior.apply_or_skip(change).0);
        if let Some(leaders) = leaders.filter(|leaders| leaders != own) {
            let (index, own, leaders) = (entry.index, own.to_string(), leaders.to_string());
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

    /// A member that one change removes and adds again counts as new, so the leader's progress for
    /// it is stale and is dropped. A member that stays an outgoing voter keeps its progress.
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

    fn overtaken_conf_change(&self) -> AppliedConfChange {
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
        core.emit(|| Event::MembershipChanged { membership: membership.to_string() });
        core.membership = membership;
        let Role::Leader(leader) = &mut self.role else { return };
        leader.reconcile(&core.membership, core.log.last_index());
        leader.count_promises(core);
        let own = core.id();
        if !core.membership.contains(own) || core.membership.is_learner(own) {
            // The leader was removed or demoted (thesis, section 4.2.2). If it does not step down,
            // its heartbeats prevent the election of a new leader.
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

    /// Marks the log as applied up to `index`. `bytes` is the size that those entries counted
    /// against the limit for unapplied bytes.
    #[inline(always)]
    pub(crate) fn applied_to(&mut self, index: Index, bytes: u64) {
        self.core.log.applied_to(index, bytes);
        if self.core.membership.auto_leave() {
            self.leave_joint_if_due();
        }
    }

    /// Makes a leader propose to leave an auto-leave joint configuration, once the change that
    /// entered it is applied.
    pub(crate) fn leave_joint_if_due(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let core = &mut self.core;
        if core.membership.auto_leave() && core.log.applied() >= leader.pending_conf_index {
            let leave =
                Entry { kind: EntryKind::ConfChangeV2, data: Bytes::new(), ..Entry::default() };
            // The proposal is dropped during a leadership transfer. It is retried when the transfer
            // is aborted, or by the next leader.
            let _ = leader.on_proposal(core, &Entries::from(vec![leave]));
        }
    }
}
