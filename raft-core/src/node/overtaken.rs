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
pub(super) type Changes = Box<[(Index, ConfChangeV2)]>;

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

    /// Called when a change is applied. If that was an overtaken one after all, the overtaken ones
    /// that follow may undo it, so they must be applied too. Otherwise none follows.
    pub(super) fn forget_overtaken(&mut self) {
        for (_, changes) in &mut self.awaited_responses {
            if changes.last().is_some_and(|(index, _)| *index <= self.raft.core.restored) {
                *changes = Changes::default();
            }
        }
    }
}

/// An application may leave out the context, and vetoes a step by setting its node id to zero.
fn may_be_made_from(change: &ConfChangeV2, logged: &ConfChangeV2) -> bool {
    let mut steps = change.changes.iter().zip(&logged.changes);
    change.transition == logged.transition
        && (change.context.is_empty() || change.context == logged.context)
        && change.changes.len() == logged.changes.len()
        && steps.all(|(step, old)| step.kind == old.kind && [0, old.node].contains(&step.node))
}
