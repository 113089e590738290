//! The invariants of a running member.

use raftcore::Storage;

use super::Running;
use super::paging::bytes_of;
use crate::engine::context::Context;

impl Running {
    pub(crate) const fn backlog_bytes(&self) -> u64 {
        self.backlog.bytes
    }

    pub(crate) const fn page_bytes(&self) -> u64 {
        self.paging.bytes
    }

    pub(crate) fn check(&self, context: &Context) {
        self.check_indexes(context);
        self.check_machine(context);
        self.check_members(context);
        self.check_rest();
    }

    /// A member applies only entries that are committed and synced, and both are in its log.
    fn check_indexes(&self, context: &Context) {
        let id = self.tag.group;
        let applied = self.applied_index();
        let commit = self.commit();
        let last = self.last_index();
        assert!(applied <= commit, "group {id} has applied {applied}, but committed {commit}");
        assert!(commit <= last, "group {id} has committed {commit}, but its log ends at {last}");
        if let Ok(stored) = self.storage.last_index() {
            assert!(applied <= stored, "group {id} has applied {applied}, but stored {stored}");
        }
        // A leader's own match index is the last index that it has synced.
        if let Some(own) = self.own.progress_in(&self.node.status().progress) {
            let synced = own.progress.match_index();
            let is_in_order = applied <= synced && synced <= last;
            assert!(is_in_order, "group {id} has applied {applied} and synced {synced} of {last}");
        }
        let will_sync = self.replication.is_synced() || context.disk.needs_sync();
        assert!(will_sync, "replies of group {id} wait for a sync that nobody has requested");
        let saved = self.snapshots.last();
        assert!(saved <= applied, "group {id} has applied {applied}, but saved {saved}");
    }

    /// The state machine is either here and idle, or lent to a job for one purpose.
    fn check_machine(&self, context: &Context) {
        let id = self.tag.group;
        let is_lent = self.machine.is_none();
        assert!(!is_lent || context.out.has_jobs(id), "the state machine of group {id} is lost");
        let is_applying = self.calls.proposals.is_applying;
        let loans = [is_applying, self.calls.reads.has_batch(), self.work.is_restoring];
        let count = loans.into_iter().filter(|is_lent| *is_lent).count();
        assert!(count <= is_lent.into(), "group {id} has lent its state machine twice: {loans:?}");

        let queued: u64 = self.to_apply.iter().map(bytes_of).sum();
        let counted = self.paging.bytes;
        let is_sum = if is_applying { counted >= queued } else { counted == queued };
        assert!(is_sum, "group {id} counts {counted} bytes to apply, but has queued {queued}");
    }

    fn check_members(&self, context: &Context) {
        let id = self.tag.group;
        let is_led = context.led.contains(&id);
        assert_eq!(is_led, self.leadership.is_some(), "whether this host leads group {id}");
        let is_sorted = self.members().iter().is_sorted_by(|a, b| a.id < b.id);
        assert!(is_sorted, "the member table of group {id} is out of order");
        for voter in self.applied.configuration.voters() {
            let is_listed = self.members().get((*voter).into()).is_some();
            assert!(is_listed, "voter {voter} of group {id} is not in the member table");
        }
    }

    /// A resting group has no work that needs its Raft node.
    fn check_rest(&self) {
        if !self.rest.is_resting() {
            return;
        }
        let id = self.tag.group;
        assert_eq!(self.commit(), self.last_index(), "the commit index of resting group {id}");
        let has_commands = self.calls.proposals.callers().any(|caller| caller.is_some());
        assert!(!has_commands, "group {id} rests while commands wait");
        assert!(!self.calls.reads.needs_leader(), "group {id} rests while reads wait");
    }
}
