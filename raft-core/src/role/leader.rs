//! The state of a leader: each member's progress, unconfirmed reads, and any leadership transfer.

use crate::core::Core;
use crate::ids::{Index, NodeId};
use crate::log::Storage;
use crate::membership::Membership;
use crate::progress::Progress;
use crate::quorum::majority;
use crate::read_index::ReadQueue;

/// The state of a leader. It is dropped when the leader steps down.
#[derive(Debug)]
pub(crate) struct Leader {
    /// The progress of each member, including this node, sorted by id.
    pub(crate) members: Vec<(NodeId, Progress)>,
    pub(crate) heartbeat_elapsed: u32,
    /// The target of the leadership transfer in progress, if any.
    pub(crate) transferee: Option<NodeId>,
    /// The log has no membership change beyond this index. No further change is accepted until this
    /// index is applied (thesis, section 4.1).
    pub(crate) pending_conf_index: Index,
    /// The total payload size of the entries that are proposed but not yet applied, in bytes. The
    /// count may be too low, but is never too high.
    pub(crate) uncommitted_bytes: u64,
    /// Entries up to this index are not included in `uncommitted_bytes`.
    pub(crate) uncounted: Index,
    pub(crate) reads: ReadQueue,
    /// The value that `Log::unfinished_write` returned when the leader last checked for a hung
    /// disk. If the next check sees the same index, no write has completed in between.
    pub(crate) unfinished_write: Option<Index>,
}

impl Leader {
    /// Creates the state of a new leader. All other members start in the probe state.
    pub(crate) fn new<S: Storage>(core: &Core<S>) -> Self {
        let last = core.log.last_index();
        let own = core.id();
        let progress = |id| {
            let mut progress = Progress::new(last.next());
            if id == own {
                progress.on_acknowledged(last);
                progress.become_replicate();
                progress.mark_active();
            }
            (id, progress)
        };
        let mut members: Vec<_> = core.membership.members().map(progress).collect();
        members.shrink_to_fit();
        let mut leader = Self {
            members,
            heartbeat_elapsed: 0,
            transferee: None,
            // The unapplied entries may contain a membership change. Scanning them would be
            // expensive, so assume that they do. The leader refuses new membership changes until it
            // has applied the entries up to `last`.
            pending_conf_index: last,
            uncommitted_bytes: 0,
            uncounted: last,
            reads: ReadQueue::new(&core.settings),
            unfinished_write: None,
        };
        leader.count_promises(core);
        leader
    }

    /// Returns the progress of member `id`.
    pub(crate) fn progress(&self, id: NodeId) -> Option<&Progress> {
        let slot = self.slot_of(id).ok()?;
        self.members.get(slot).map(|(_, progress)| progress)
    }

    /// Returns the progress of member `id` for modification. This is called for every message, so
    /// it uses a linear search, which is fastest for small groups.
    pub(crate) fn progress_mut(&mut self, id: NodeId) -> Option<&mut Progress> {
        self.members.iter_mut().find(|(member, _)| *member == id).map(|(_, progress)| progress)
    }

    fn slot_of(&self, id: NodeId) -> Result<usize, usize> {
        self.members.binary_search_by_key(&id, |(member, _)| *member)
    }

    /// The highest index that a quorum has reached. The `reached` closure returns the index that a
    /// given member has reached.
    pub(crate) fn quorum_index<S: Storage>(
        &self,
        core: &Core<S>,
        reached: impl Fn(NodeId, &Progress) -> Index,
    ) -> Index {
        if core.membership.has_only_voters() {
            return majority::committed_index_of(&self.members, |(id, member)| {
                reached(*id, member)
            });
        }
        core.membership.committed_index(|id| Some(reached(id, self.progress(id)?)))
    }

    /// Updates the progress list after a membership change. Existing members keep their progress.
    /// New members are probed from the end of the log, and count as active until the next quorum
    /// check.
    pub(crate) fn reconcile(&mut self, membership: &Membership, last: Index) {
        self.members.retain(|(id, _)| membership.contains(*id));
        for id in membership.members() {
            if let Err(slot) = self.slot_of(id) {
                let mut progress = Progress::new(last.max(Index(1)));
                progress.mark_active();
                self.members.insert(slot, (id, progress));
            }
        }
        if self.transferee.is_some_and(|id| !membership.is_voter(id)) {
            self.transferee = None;
        }
    }
}
