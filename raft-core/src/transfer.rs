//! Leadership transfer to a member that has the leader's whole log (thesis, section 3.10).

use crate::core::Core;
use crate::error::DropReason;
use crate::event::Event;
use crate::ids::NodeId;
use crate::log::Storage;
use crate::message::Body;
use crate::role::{Leader, Raft, Role};

impl<S: Storage> Raft<S> {
    /// Handles a request to transfer leadership to `to`, from the application or from a peer.
    pub(crate) fn on_transfer(&mut self, to: NodeId) -> Result<(), DropReason> {
        match &mut self.role {
            Role::Leader(leader) => {
                let was_transferring = leader.transferee.is_some();
                leader.transfer_to(&mut self.core, to);
                if was_transferring && leader.transferee.is_none() {
                    // The leadership transfer was aborted. A leader drops proposals during a
                    // transfer, so it may have dropped the proposal to leave a joint configuration.
                    // Retry that proposal.
                    self.leave_joint_if_due();
                }
            }
            _ => {
                self.core.forward(to, self.core.term(), Body::TransferLeader)?;
            }
        }
        Ok(())
    }

    /// Checks whether the leader's disk hangs. Called once per election timeout. With asynchronous
    /// storage writes, a leader with a hung disk keeps sending heartbeats, but can neither apply
    /// entries nor serve clients. The disk counts as hung if a write is pending and no write has
    /// completed since the last call. The leader then transfers leadership to the voter with the
    /// highest match index, or steps down if `transfer_failed` is set.
    pub(crate) fn check_storage(&mut self, transfer_failed: bool) {
        let (Role::Leader(leader), core) = (&mut self.role, &mut self.core) else { return };
        if !core.settings.async_storage_writes {
            return;
        }
        let unfinished = core.log.unfinished_write();
        let before = std::mem::replace(&mut leader.unfinished_write, unfinished);
        if unfinished.is_none() || unfinished != before {
            return;
        }
        let (own, term) = (core.id(), core.term());
        let others = leader.members.iter().filter(|(id, _)| *id != own);
        let voters = others.filter(|(id, _)| core.membership.is_voter(*id));
        let Some((to, _)) = voters.max_by_key(|(_, progress)| progress.match_index()) else {
            return;
        };
        let to = *to;
        core.emit(|| Event::StorageHangs { term });
        if transfer_failed {
            self.become_follower(term, None);
        } else {
            leader.transfer_to(core, to);
        }
    }
}

impl Leader {
    /// Starts a leadership transfer. The target is told to campaign as soon as it has the whole
    /// log. Proposals are dropped during the transfer, which is aborted after an election timeout.
    #[cold]
    pub(crate) fn transfer_to<S: Storage>(&mut self, core: &mut Core<S>, to: NodeId) {
        if !core.membership.is_voter(to) || self.transferee == Some(to) {
            return;
        }
        self.abort_transfer(core);
        if to == core.id() {
            return;
        }
        core.election_elapsed = 0;
        self.transferee = Some(to);
        core.emit(|| Event::TransferStarted { to });
        if self.has_whole_log(core, to) {
            self.send_timeout_now(core, to);
        } else if let Some(progress) = self.progress_mut(to) {
            core.send_append(to, progress, true);
        }
    }

    /// Tells the target of the leadership transfer to campaign once it has caught up.
    pub(crate) fn finish_transfer<S: Storage>(&mut self, core: &mut Core<S>, caught_up: NodeId) {
        if self.transferee == Some(caught_up) && self.has_whole_log(core, caught_up) {
            self.send_timeout_now(core, caught_up);
        }
    }

    /// Sends `TimeoutNow` to the transfer target. This message lets the target win an election
    /// despite the leader's lease, and it may arrive arbitrarily late. So this method also disables
    /// lease reads for the rest of the term.
    #[cold]
    fn send_timeout_now<S: Storage>(&mut self, core: &mut Core<S>, to: NodeId) {
        self.reads.give_up_lease();
        core.send(to, Body::TimeoutNow);
    }

    /// Aborts the leadership transfer. Returns whether one was in progress.
    pub(crate) fn abort_transfer<S: Storage>(&mut self, core: &mut Core<S>) -> bool {
        let Some(to) = self.transferee.take() else { return false };
        // After the abort, the leader accepts proposals again, so the transfer target may fall
        // behind and should not campaign. With `coalesce_appends`, drop any queued `TimeoutNow`
        // that is not in a Ready yet. etcd's raft would still send it.
        if core.settings.coalesce_appends {
            core.messages.retain(|message| !matches!(message.body, Body::TimeoutNow));
        }
        core.emit(|| Event::TransferAborted { to });
        true
    }

    fn has_whole_log<S: Storage>(&self, core: &Core<S>, member: NodeId) -> bool {
        self.progress(member).is_some_and(|p| p.match_index() == core.log.last_index())
    }
}
