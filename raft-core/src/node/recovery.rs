//! Recovery from a permanently lost quorum: one node continues as the only member of its group.

use super::Node;
use crate::error::{Error, Misuse};
use crate::ids::{Index, Position};
use crate::log::Storage;
use crate::membership::{
    ConfChange, ConfChangeV2, Joiner, Membership, begins_bootstrap, changes_in,
};
use crate::pending::Pending;
use crate::wire::{self, prior_membership};

impl<S: Storage> Node<S> {
    /// Makes this node the only member of its group, after the quorum was permanently lost.
    ///
    /// `recover_lost_quorum` must be the first call on a node that was just created from its stored
    /// state. The node starts a new term and appends membership changes that leave any joint
    /// configuration, make this node a voter and remove all other members. It then commits the
    /// whole log. The entries appear in the next Readies, to be persisted and applied as usual.
    /// Then the node elects itself. The changes carry no context.
    ///
    /// If the process crashes before the Ready with these new entries is fully persisted, call
    /// `recover_lost_quorum` again. The call does nothing on a node that is already the only
    /// member.
    ///
    /// **Recovering from a lost quorum gives up Raft's guarantees**: acknowledged entries that are
    /// missing from this node's log are lost, and the removed members must never run again. Recover
    /// on the node with the highest last term. If several have that term, choose the one with the
    /// highest last index.
    ///
    /// # Errors
    /// [`Misuse::NotNew`] when the node has already been used, [`Misuse::NoGroup`] when the storage
    /// is empty, [`Error::Storage`] when the log cannot be read. The node is then unchanged.
    pub fn recover_lost_quorum(&mut self) -> Result<(), Error> {
        self.check_fault()?;
        if !self.is_new() {
            return Err(Misuse::NotNew.into());
        }
        let own = self.id();
        let core = &mut self.raft.core;
        let tail = core.log.conf_changes(core.log.applied(), core.log.last_index())?;
        let joiner = core.founding.joiner();
        let known = joiner.map_or(&core.membership, Joiner::replayed).clone();
        if known.is_empty() && core.log.last_index() == Index::ZERO {
            return Err(Misuse::NoGroup.into());
        }
        let is_in_log = core.founding.is_in_log()
            || (joiner.is_some() && tail.first().is_some_and(begins_bootstrap));
        let priors = tail.iter().filter_map(prior_membership::read);
        let priors: Vec<_> = priors.filter(|it| joiner.is_some() || !it.contains(own)).collect();
        let mut changes = known.to_only_member(own, &changes_in(&tail), &priors);
        let add_own = ConfChange { node: own.get(), ..ConfChange::default() };
        if joiner.is_some() && !is_in_log && changes.is_empty() {
            // This node was still joining the group, and its log does not record the membership.
            // Append a change even though none is needed, because the change's entry will record
            // the membership.
            changes.push(add_own.clone().into());
        }
        if changes.is_empty() {
            return Ok(());
        }
        // Append the membership changes in a new term, in which this node votes for itself. In the
        // old term, a removed member could have a different entry with the same index and term.
        // That member would wrongly conclude that its log matches this node's.
        let term = core.term().next().max(core.log.last().term.next());
        self.raft.become_follower(term, None);
        let core = &mut self.raft.core;
        core.vote_for(own);
        let alone = Membership::default().apply_or_skip(&add_own.into()).0;
        let mut prior = tail.iter().fold(known, Membership::after_entry);
        let last = core.log.last_index().plus(changes.len() as u64);
        for change in changes {
            let (kind, mut data) = wire::encode_conf_change(&change);
            let change = ConfChangeV2::from(change);
            let at = Position { term, index: core.log.last_index().next() };
            let next = prior.apply_or_skip(&change).0;
            // A change entry can record the membership that precedes it. A joining node then
            // applies the change to the recorded membership instead of its own. The last entry
            // records `prior` if applying the change to `prior` leaves this node as the only
            // member. Otherwise it records just this node. Earlier entries record `prior` only if
            // the log has no unapplied changes (`tail`), which the application could still veto.
            let field = if at.index < last {
                tail.is_empty().then_some(&prior)
            } else {
                Some(if next == alone && !prior.is_empty() { &prior } else { &alone })
            };
            if let Some(field) = field.filter(|_| !is_in_log && !change.is_leave_joint()) {
                data = prior_membership::write(&data, at, field);
            }
            core.log.append_own(term, [(kind, data)]);
            prior = next;
        }
        core.commit_to(last);
        self.debug_check();
        Ok(())
    }

    /// Whether the node is unchanged since it was created.
    fn is_new(&self) -> bool {
        let core = &self.raft.core;
        self.ready_count == 0 && core.pending == Pending::NOTHING && !core.log.has_next_unstable()
    }
}
