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
    /// Sends the latest snapshot, unless the member is inactive, no snapshot is available, or the
    /// member would ignore it again. Returns whether it was sent.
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
            // The application may replace a snapshot's contents before sending it, as etcd does. So
            // the leader sends even a snapshot that the member cannot use, until the member has
            // ignored it once. Resending it after that would loop forever.
            if progress.has_ignored_snapshot() {
                // Check the snapshot again after the next heartbeat, not for each proposal or
                // retry, because the storage may read it from disk each time.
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

/// Whether the stored snapshot helps the member: it is newer than the member's log and includes the
/// member.
fn is_usable(snapshot: &Snapshot, to: NodeId, progress: &Progress) -> bool {
    // An empty membership does not show whether the member is included.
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
        // After a delivery, wait for the member's response. After a failure, wait for a heartbeat
        // before retrying.
        progress.pause();
    }

    /// Times out pending snapshots; called once per election timeout. The snapshot or only its
    /// acknowledgement may be lost, so the member is probed as if the snapshot had been delivered.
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
        // Acknowledge only the commit index, whether or not the snapshot was restored: later
        // entries may come from another leader. A restored log ends at its commit index.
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

/// Checks that a leader of this term can have sent this snapshot, and returns its membership.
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
