//! Recognises a decoded membership change that a snapshot has overtaken.
//!
//! With asynchronous storage writes, the apply thread may reach a change after a later snapshot has
//! been stored. An entry's index shows that, but a decoded change has none. So the node remembers
//! the changes that the apply thread has been given and has not answered for.

use super::Node;
use crate::entry::Entries;
use crate::ids::Index;
use crate::log::Storage;
use crate::membership::ConfChangeV2;
use crate::wire;

/// Membership changes with their indexes, in log order.
pub(super) type Changes = Vec<(Index, ConfChangeV2)>;

impl<S: Storage> Node<S> {
    /// The changes among `committed` that the node's membership does not contain yet.
    pub(super) fn new_changes(&self, committed: &Entries) -> Changes {
        let changes = committed.iter().filter(|entry| entry.is_conf_change());
        let new = changes.filter(|entry| entry.index > self.raft.core.restored);
        new.filter_map(|entry| Some((entry.index, wire::decode_conf_change(entry).ok()??.into())))
            .collect()
    }

    /// Whether `change` stands for an entry that a snapshot contains, and for no later one. If it
    /// could stand for both, it must be applied: skipping the later one would lose it for good.
    pub(super) fn is_overtaken(&self, change: &ConfChangeV2) -> bool {
        let mut unapplied = self.awaited_responses.iter().flat_map(|(_, changes)| changes);
        let latest = unapplied.rfind(|(_, logged)| may_be_made_from(change, logged));
        latest.is_some_and(|(index, _)| *index <= self.raft.core.restored)
    }

    /// Forgets the overtaken changes that may undo `applied`. If `applied` is an overtaken one that
    /// was taken for a later entry, they must be applied too. Otherwise they have passed.
    pub(super) fn forget_undoing(&mut self, applied: &ConfChangeV2) {
        let restored = self.raft.core.restored;
        for (_, changes) in &mut self.awaited_responses {
            changes.retain(|(index, logged)| *index > restored || !may_undo(logged, applied));
        }
    }
}

/// Whether `later` concerns a node of `applied`, or ends the joint membership that it may begin.
fn may_undo(later: &ConfChangeV2, applied: &ConfChangeV2) -> bool {
    let mut nodes = applied.changes.iter().map(|step| step.node).filter(|node| *node != 0);
    nodes.any(|node| later.changes.iter().any(|step| step.node == node))
        || later.changes.is_empty() && !applied.changes.is_empty()
}

/// An application may leave out the context, and vetoes a step by setting its node id to zero.
fn may_be_made_from(change: &ConfChangeV2, logged: &ConfChangeV2) -> bool {
    let mut steps = change.changes.iter().zip(&logged.changes);
    change.transition == logged.transition
        && (change.context.is_empty() || change.context == logged.context)
        && change.changes.len() == logged.changes.len()
        && steps.all(|(step, old)| step.kind == old.kind && [0, old.node].contains(&step.node))
}
