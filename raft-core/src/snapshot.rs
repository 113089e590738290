//! Snapshots: sent to members that are behind the leader's log, restored by them, and what the
//! application reports about their way (paper, section 7).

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

/// What became of a snapshot that the application was to deliver.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[repr(i32)]
pub enum SnapshotStatus {
    /// It was delivered.
    Finished = 0,
    /// It was not; the member is probed again.
    Failed = 1,
}

impl<S: Storage> Core<S> {
    /// Sends the latest snapshot, unless the member seems to be gone, there is none right now, or
    /// the member would ignore it once more. Returns whether it was sent.
    #[cold]
    pub(crate) fn send_snapshot(&mut self, to: NodeId, progress: &mut Progress) -> bool {
        // A snapshot is large: none for a member that does not answer.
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
            // The application may replace the contents on the way, as etcd does, so the snapshot is
            // sent until the member has ignored it. To go on would exchange snapshots and answers
            // without end.
            if progress.has_ignored_snapshot() {
                // Look at the snapshot again after a heartbeat, not for each proposal or retry: a
                // storage may have to read it from the disk each time.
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

/// Whether a member gets further by this snapshot as it is stored: it is newer than the member's
/// log, and names the member.
fn is_usable(snapshot: &Snapshot, to: NodeId, progress: &Progress) -> bool {
    // One that names nobody says nothing about who was a member.
    let leaves_out = Membership::from_conf_state(&snapshot.conf_state)
        .is_ok_and(|membership| !membership.is_empty() && !membership.contains(to));
    snapshot.index() > progress.match_index() && !leaves_out
}

impl Leader {
    /// Goes on with a member whose snapshot has arrived, or not.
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
        // Delivered: wait for the member's own answer. Failed: wait a heartbeat before trying
        // again.
        progress.pause();
    }

    /// Called once in an election timeout. A snapshot that nobody reported for long may be lost, or
    /// only its acknowledgement is: the member is probed, as if it had been delivered.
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
    /// Takes a snapshot in the place of the log if it is newer than what is committed here.
    #[cold]
    pub(crate) fn on_snapshot(
        &mut self,
        from: NodeId,
        snapshot: Arc<Snapshot>,
    ) -> Result<(), Refusal> {
        let membership = check_snapshot(self.core.term(), &snapshot)?;
        self.follow(from);
        self.restore(snapshot, membership);
        // Restored or not, what is committed is all that is known to match: a tail beyond it may
        // come from another leader. A restored log ends at its commit index.
        let index = self.core.log.committed();
        self.core.send(from, Body::AppendResponse(AppendResponse { index, rejection: None }));
        Ok(())
    }

    fn restore(&mut self, snapshot: Arc<Snapshot>, membership: Membership) {
        let core = &mut self.core;
        if snapshot.index() <= core.log.committed() {
            return;
        }
        // A snapshot of a group that this node is no member of would leave it without a log that
        // anybody continues.
        if !membership.contains(core.id()) {
            core.emit(|| Event::SnapshotWithoutThisNode(snapshot.position));
            return;
        }
        if core.log.matches(snapshot.position) {
            // The log has all of it: only the commit index is news.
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

/// Whether a leader of this term can have sent this snapshot. Returns the membership in it.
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
