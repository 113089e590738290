//! Snapshots: sending one to a member that needs compacted entries, restoring it, and handling the
//! application's delivery reports (paper, section 7).

use std::sync::Arc;

use crate::config::Settings;
use crate::core::Core;
use crate::error::Refusal;
use crate::event::Event;
use crate::ids::{NodeId, Term};
use crate::log::Storage;
use crate::membership::{ConfStateError, Membership};
use crate::message::{AppendResponse, Body};
use crate::pending::Pending;
use crate::progress::{Progress, State};
use crate::role::{Leader, Raft};
use crate::state::Snapshot;
use crate::step::check_limit;

/// The outcome of sending a snapshot, as the application reports it.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[repr(i32)]
pub enum SnapshotStatus {
    /// The snapshot was delivered.
    Finished = 0,
    /// The snapshot was not delivered. The member is probed again.
    Failed = 1,
}

impl<S: Storage> Core<S> {
    /// Sends the latest snapshot to a member, and returns whether it was sent. Nothing is sent if
    /// the member is inactive, or if no snapshot is available. A snapshot looks unusable if it is
    /// too old for the member, or if its membership excludes the member. The leader still tries
    /// such a snapshot, unless the member has recently ignored an unusable one.
    #[cold]
    pub(crate) fn send_snapshot(&mut self, to: NodeId, progress: &mut Progress) -> bool {
        // Snapshots are large, so do not send one to a member that does not respond.
        if !progress.is_recent_active() {
            return false;
        }
        let snapshot = match self.log.snapshot() {
            Ok(snapshot) => snapshot,
            Err(error) => return self.skip_send(to, error),
        };
        let is_usable = is_usable(&snapshot, to, progress);
        if !is_usable {
            self.emit(|| Event::SnapshotMissing { to });
            // The snapshot is too old for this member, or its membership excludes the member. It is
            // still worth one try: the application may substitute newer contents while sending, as
            // etcd does. Stop trying once the member has ignored such a snapshot, to avoid
            // resending it endlessly.
            if progress.has_ignored_snapshot() {
                // Pause replication to this member until its next heartbeat response. Otherwise
                // each proposal or retry would fetch the snapshot from the storage again, possibly
                // from disk.
                progress.pause();
            }
            if snapshot.is_empty() || progress.has_ignored_snapshot() {
                self.metrics.count_rare(|rare| Some(&mut rare.sends_skipped));
                return false;
            }
        }
        let at = snapshot.position;
        progress.become_snapshot(at.index);
        if !is_usable {
            progress.note_unusable_snapshot();
        }
        self.send(to, Body::Snapshot(snapshot));
        self.metrics.count_rare(|rare| Some(&mut rare.snapshots_sent));
        self.emit(|| Event::SnapshotSent { to, at });
        true
    }
}

/// Whether the member can use the snapshot: the snapshot is newer than the member's log, and its
/// membership does not exclude the member.
fn is_usable(snapshot: &Snapshot, to: NodeId, progress: &Progress) -> bool {
    // An empty membership means that the snapshot's members are unknown. Such a snapshot does not
    // count as excluding the member.
    let leaves_out = Membership::from_conf_state(&snapshot.conf_state)
        .is_ok_and(|membership| !membership.is_empty() && !membership.contains(to));
    snapshot.index() > progress.match_index() && !leaves_out
}

impl Leader {
    /// Handles the application's report that a snapshot was delivered or has failed.
    pub(crate) fn on_snapshot_status(&mut self, member: NodeId, status: SnapshotStatus) {
        let Some(progress) = self.progress_mut(member) else { return };
        if status == SnapshotStatus::Failed {
            progress.on_snapshot_failed();
        }
        if !matches!(progress.state(), State::Snapshot { .. }) {
            return;
        }
        match status {
            SnapshotStatus::Finished => progress.become_probe(),
            SnapshotStatus::Failed => progress.abort_snapshot(),
        }
        // Pause appends. If the snapshot was delivered, they resume when the member responds. If it
        // failed, the leader waits for a heartbeat response before it retries.
        progress.pause();
    }

    /// Times out pending snapshots; called once per election timeout. The leader cannot know
    /// whether the snapshot or only its acknowledgement was lost, so it probes the member as if the
    /// snapshot had been delivered.
    pub(crate) fn check_snapshots(&mut self, settings: &Settings) {
        let (elapsed, timeout) = (settings.election_timeout_ticks, settings.snapshot_timeout_ticks);
        for (_, progress) in &mut self.members {
            progress.age_ignored_snapshot();
            if timeout > 0
                && matches!(progress.state(), State::Snapshot { .. })
                && progress.is_snapshot_overdue(elapsed, timeout)
            {
                progress.become_probe();
                progress.pause();
            }
        }
    }
}

impl<S: Storage> Raft<S> {
    /// Handles a snapshot from the leader. It replaces the log if it is newer than this node's
    /// commit index.
    #[cold]
    pub(crate) fn on_snapshot(
        &mut self,
        from: NodeId,
        snapshot: Arc<Snapshot>,
    ) -> Result<(), Refusal> {
        let membership = check_snapshot(self.core.term(), &snapshot)?;
        self.follow(from);
        self.restore(snapshot, membership);
        // Acknowledge the commit index, not the last index. If `restore` kept the existing log, its
        // uncommitted entries may be from another leader. If `restore` replaced the log, the two
        // indexes are equal.
        let index = self.core.log.committed();
        self.core.send(from, Body::AppendResponse(AppendResponse { index, rejection: None }));
        Ok(())
    }

    fn restore(&mut self, snapshot: Arc<Snapshot>, membership: Membership) {
        let core = &mut self.core;
        if snapshot.index() <= core.log.committed() {
            return;
        }
        // Ignore a snapshot whose membership excludes this node, because no leader of that
        // membership would replicate to it.
        if !membership.contains(core.id()) {
            core.emit(|| Event::SnapshotWithoutThisNode(snapshot.position));
            return;
        }
        if core.log.matches(snapshot.position) {
            // The log already has the snapshot's entries, so only the commit index changes.
            core.commit_to(snapshot.index());
            return;
        }
        let at = snapshot.position;
        core.log.restore(snapshot);
        core.pending.add(Pending::COMMIT);
        core.pending.add(Pending::SNAPSHOT);
        core.restored = at.index;
        core.founding.on_snapshot();
        core.log.storage.on_membership(&membership, at.index..=at.index);
        core.metrics.count_rare(|rare| Some(&mut rare.snapshots_restored));
        core.emit(|| Event::SnapshotRestored(at));
        self.switch_to(membership);
    }
}

/// Returns the snapshot's membership. Refuses a snapshot that no correct leader of `term` could
/// have sent.
fn check_snapshot(term: Term, snapshot: &Snapshot) -> Result<Membership, Refusal> {
    if snapshot.is_empty() {
        return Err(Refusal::EmptySnapshot);
    }
    check_limit(snapshot.index())?;
    if snapshot.term() > term || snapshot.term() == Term::ZERO {
        return Err(Refusal::SnapshotAboveMessage { at: snapshot.position, message: term });
    }
    let membership =
        Membership::from_conf_state(&snapshot.conf_state).map_err(Refusal::BadMembership)?;
    if membership.is_empty() {
        return Err(Refusal::BadMembership(ConfStateError::NoVoters));
    }
    Ok(membership)
}
