//! Log replication: appends and heartbeats, their responses, and the commit rule (paper, sections
//! 5.3 and 5.4.2).

use crate::context::Context;
use crate::core::Core;
use crate::entry::Entry;
use crate::error::{Error, Refusal, StorageError};
use crate::event::Event;
use crate::founding::founder_in;
use crate::ids::{Index, NodeId, Position, Term};
use crate::log::Storage;
use crate::message::{Append, AppendResponse, Body, Heartbeat, Rejection};
use crate::pending::Pending;
use crate::progress::{Progress, State};
use crate::read_index::ReadEcho;
use crate::role::{Leader, Raft, Role};
use crate::step::check_limit;

impl<S: Storage> Raft<S> {
    /// Handles a tick on the leader, and sends heartbeats when they are due. Once per election
    /// timeout, it also checks for a lost quorum, overdue snapshots, an overdue leadership transfer
    /// and a hung disk. Returns whether the tick did more than advance the timers.
    pub(crate) fn tick_leader(&mut self) -> bool {
        let Role::Leader(leader) = &mut self.role else { return false };
        leader.heartbeat_elapsed = leader.heartbeat_elapsed.saturating_add(1);
        leader.reads.tick();
        let core = &mut self.core;
        core.election_elapsed = core.election_elapsed.saturating_add(1);
        let election_is_due = core.election_elapsed >= core.settings.election_timeout_ticks;
        if election_is_due {
            core.election_elapsed = 0;
            core.log.close_block();
            leader.check_snapshots(&core.settings);
            if core.settings.check_quorum {
                self.check_quorum();
            }
            if let Role::Leader(leader) = &mut self.role {
                let transfer_failed = leader.abort_transfer(&mut self.core);
                if transfer_failed {
                    // During the leadership transfer, the leader dropped all proposals, possibly
                    // including its own proposal to leave a joint configuration. The transfer is
                    // aborted now, so repeat that proposal if needed.
                    self.leave_joint_if_due();
                }
                self.check_storage(transfer_failed);
            }
        }
        let Role::Leader(leader) = &mut self.role else { return true };
        if leader.heartbeat_elapsed >= self.core.settings.heartbeat_interval_ticks {
            leader.heartbeat_elapsed = 0;
            leader.send_heartbeats(&mut self.core);
            return true;
        }
        election_is_due
    }

    /// Handles an append. Accepts the entries if the log contains the previous position (paper,
    /// figure 2, AppendEntries, receiver steps 2 to 5).
    pub(crate) fn on_append(
        &mut self,
        from: NodeId,
        term: Term,
        append: Append,
    ) -> Result<(), Refusal> {
        self.core.check_founding(term, Some(&append))?;
        check_append(&self.core, &append)?;
        self.follow(from);
        let core = &mut self.core;
        let Append { prev, entries, commit } = append;
        let committed = core.log.committed();
        if prev.index < committed {
            // The append starts below this node's commit index. Acknowledge the commit index,
            // because the log is known to match the leader's up to there.
            core.accept_append(from, committed);
        } else if core.log.matches(prev) {
            let last_new = prev.index.plus(entries.len() as u64);
            core.log.merge(entries);
            // Commit only up to the last new entry: beyond it, this log may still differ from the
            // leader's.
            core.commit_to(commit.min(last_new));
            // Some appends do nothing but raise the commit index over entries that this node has
            // already acknowledged. With `coalesce_appends`, such an append gets no response. This
            // is safe even if the earlier acknowledgement was lost. The leader then sends another
            // append, which does not raise the commit index and so gets a response.
            let tells_only_commit =
                last_new <= core.acknowledged && committed < commit && commit <= last_new;
            if !(core.settings.coalesce_appends && tells_only_commit) {
                core.acknowledged = core.acknowledged.max(last_new);
                core.accept_append(from, last_new);
            }
        } else {
            // Hint at where the logs may match, so that the leader can skip whole terms (end of
            // section 5.3).
            let upper = prev.index.min(core.log.last_index());
            let (hint, hint_term) = core.log.last_at_most(upper, prev.term);
            let rejection = Some(Rejection { hint, hint_term });
            core.send(from, Body::AppendResponse(AppendResponse { index: prev.index, rejection }));
        }
        Ok(())
    }

    /// Handles a heartbeat and adopts its commit index. If that index is beyond this node's log,
    /// the heartbeat is refused, but it still resets the election timer. Such an index means that
    /// this node has lost entries, because a leader never sends a commit index above the member's
    /// match index. The node then takes no part in elections until it has committed that index.
    pub(crate) fn on_heartbeat(
        &mut self,
        from: NodeId,
        term: Term,
        heartbeat: Heartbeat,
    ) -> Result<(), Refusal> {
        let Heartbeat { commit, context } = heartbeat;
        check_limit(commit)?;
        self.core.check_founding(term, None)?;
        self.core.founding.on_heartbeat(&context, term);
        self.follow(from);
        let core = &mut self.core;
        let last = core.log.last_index();
        if commit > last {
            core.lost = core.lost.max(commit);
            core.emit(|| Event::CommitBeyondLog { commit, last });
            return Err(Refusal::CommitBeyondLog { commit, last });
        }
        core.commit_to(commit);
        core.send(from, Body::HeartbeatResponse { context });
        Ok(())
    }

    /// Builds the appends and heartbeats that were deferred until the next Ready (see
    /// `Config::coalesce_appends`).
    pub(crate) fn send_pending(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let core = &mut self.core;
        if core.pending.take(Pending::HEARTBEAT) {
            leader.broadcast_heartbeat(core);
        }
        if core.pending.take(Pending::APPENDS) {
            for (to, progress) in &mut leader.members {
                let mut is_pending = progress.take_pending_append();
                while is_pending && !progress.is_paused() {
                    // Entries that exceed the message size limit are sent in several appends.
                    is_pending = core.build_append(*to, progress)
                        && progress.next_index() <= core.log.last_index();
                }
            }
        }
    }
}

/// Refuses an append that no correct leader of the current term could have sent.
fn check_append<S: Storage>(core: &Core<S>, append: &Append) -> Result<(), Refusal> {
    let prev = append.prev;
    check_limit(prev.index)?;
    check_limit(append.commit)?;
    let mut previous = prev;
    for entry in append.entries.iter() {
        let at = entry.position();
        if at.index != previous.index.next() {
            return Err(Refusal::EntryGap { expected: previous.index.next(), got: at.index });
        }
        if at.term < previous.term || at.term == Term::ZERO {
            return Err(Refusal::TermRegression { at, previous: previous.term });
        }
        previous = at;
    }
    check_limit(previous.index)?;
    // No entry may have a term above the current term. Entry terms never decrease, so checking the
    // last entry is enough.
    if previous.term > core.term() {
        return Err(Refusal::TermAboveMessage { at: previous, message: core.term() });
    }
    let commit = core.log.committed();
    if prev.index < commit {
        // Refuse an append that conflicts with a committed entry, because a real leader has all
        // committed entries (Leader Completeness, section 5.4). Entries that this node has
        // compacted cannot be compared.
        let conflicts = |at: &Position| core.log.term(at.index).is_some_and(|term| term != at.term);
        let claimed = std::iter::once(prev).chain(append.entries.iter().map(Entry::position));
        if let Some(at) = claimed.take_while(|at| at.index <= commit).find(conflicts) {
            return Err(Refusal::ConflictWithCommitted { at: at.index, commit });
        }
    }
    Ok(())
}

impl Leader {
    /// Sends an append to every other member. A member that already has all entries gets an empty
    /// append if `if_empty` is set, and nothing otherwise.
    pub(crate) fn broadcast_append<S: Storage>(&mut self, core: &mut Core<S>, if_empty: bool) {
        let own = core.id();
        for (to, progress) in self.members.iter_mut().filter(|(id, _)| *id != own) {
            core.send_append(*to, progress, if_empty);
        }
    }

    /// Sends heartbeats now or, with `coalesce_appends`, when the next Ready is taken.
    pub(crate) fn send_heartbeats<S: Storage>(&mut self, core: &mut Core<S>) {
        if core.settings.coalesce_appends {
            core.pending.add(Pending::HEARTBEAT);
        } else {
            self.broadcast_heartbeat(core);
        }
    }

    /// Sends heartbeats immediately. Their context identifies the waiting reads that the responses
    /// will confirm.
    fn broadcast_heartbeat<S: Storage>(&mut self, core: &mut Core<S>) {
        let context = self.reads.heartbeat_context();
        let (own, committed) = (core.id(), core.log.committed());
        for (to, progress) in self.members.iter_mut().filter(|(id, _)| *id != own) {
            // Cap the commit index at the match index: beyond it the member may have different
            // entries.
            let commit = progress.match_index().min(committed);
            core.send(*to, Body::Heartbeat(Heartbeat { commit, context: context.clone() }));
            progress.on_sent_commit(commit);
        }
    }

    /// Handles an append response: raises the member's match index, or probes again after a
    /// rejection.
    pub(crate) fn on_append_response<S: Storage>(
        &mut self,
        core: &mut Core<S>,
        from: NodeId,
        response: AppendResponse,
    ) -> Result<(), Error> {
        let AppendResponse { index, rejection } = response;
        let last = core.log.last_index();
        if index > last {
            return Err(Refusal::AcknowledgedBeyondLog { index, last }.into());
        }
        let Some(progress) = self.progress_mut(from) else { return Ok(()) };
        if rejection.is_some() || matches!(progress.state(), State::Snapshot { .. }) {
            // The application may have compacted the log, so reread its first index. The leader
            // needs that index to handle a rejection, or to move the member out of
            // `State::Snapshot`. This is the last step that can fail, so it comes before any update
            // to the progress.
            core.log.refresh_first()?;
        }
        progress.mark_active();
        if let Some(rejection) = rejection {
            self.on_append_rejected(core, from, index, rejection);
            return Ok(());
        }
        progress.on_accepted(index);
        // A response that does not raise the match index can still move the member out of the probe
        // state, for example after the member was reported unreachable.
        let ends_probe =
            matches!(progress.state(), State::Probe) && progress.match_index() == index;
        if !progress.on_acknowledged(index) && !ends_probe {
            return Ok(());
        }
        match progress.state() {
            State::Replicate(_) => progress.free_inflights_up_to(index),
            State::Probe => progress.become_replicate(),
            // The member was waiting for a snapshot, but the leader's log contains the next entry
            // that the member needs. So resume replication, even if the member restored a different
            // snapshot than the one that the leader sent.
            State::Snapshot { .. } if core.log.term(progress.match_index()).is_some() => {
                progress.become_probe();
                progress.become_replicate();
            }
            State::Snapshot { .. } => {}
        }
        if index > core.log.committed() && self.maybe_commit(core) {
            self.broadcast_append(core, true);
        }
        if from != core.id()
            && let Some(progress) = self.progress_mut(from)
        {
            let mut if_empty = progress.can_bump_commit(core.log.committed());
            // The member's in-flight window may have room for several appends now.
            while core.send_append(from, progress, if_empty) {
                if_empty = false;
            }
        }
        self.finish_transfer(core, from);
        Ok(())
    }

    /// Records that the leader's own log is durable up to `index`. This counts like an
    /// acknowledgement from any other member.
    pub(crate) fn on_own_written<S: Storage>(&mut self, core: &mut Core<S>, index: Index) {
        if let Some(progress) = self.progress_mut(core.id())
            && progress.on_acknowledged(index)
            && self.maybe_commit(core)
        {
            self.broadcast_append(core, true);
        }
    }

    /// Handles a rejected append by probing at an earlier index. The rejection includes the
    /// member's term at the hinted index. The leader skips its entries with a higher term, because
    /// the logs cannot match there (paper, end of section 5.3).
    fn on_append_rejected<S: Storage>(
        &mut self,
        core: &mut Core<S>,
        from: NodeId,
        rejected: Index,
        rejection: Rejection,
    ) {
        let Rejection { hint, hint_term } = rejection;
        let probe = if hint_term.0 > 0 { core.log.last_at_most(hint, hint_term).0 } else { hint };
        let Some(progress) = self.progress_mut(from) else { return };
        if progress.has_lost_log(rejected) {
            // The member has lost its log, and would reject every further probe. Do not answer this
            // rejection with a probe, or probes and rejections would alternate endlessly.
            return;
        }
        if progress.on_rejected(rejected, probe) {
            if matches!(progress.state(), State::Replicate(_)) {
                progress.become_probe();
            }
            if progress.next_index() == Index(1) {
                core.name_missing_founder(from);
            }
            core.send_append(from, progress, true);
        }
    }

    /// Commits the highest index that a quorum has, if that entry is from the leader's own term.
    /// Entries of earlier terms are committed only indirectly (paper, section 5.4.2 and figure 8).
    /// Returns whether the commit index moved.
    pub(crate) fn maybe_commit<S: Storage>(&mut self, core: &mut Core<S>) -> bool {
        let index = self.quorum_index(core, |_, progress| progress.match_index());
        if index <= core.log.committed() || !core.log.matches(Position { term: core.term(), index })
        {
            return false;
        }
        core.commit_to(index);
        self.serve_postponed_reads(core);
        true
    }

    /// Handles a heartbeat response: marks the member active, confirms reads, and sends an append
    /// if the member is behind.
    pub(crate) fn on_heartbeat_response<S: Storage>(
        &mut self,
        core: &mut Core<S>,
        from: NodeId,
        context: &Context,
    ) -> Result<(), Refusal> {
        let Some(echo) = self.reads.echo_in(context) else {
            return founder_in(context).map(drop).ok_or(Refusal::BadReadPosition);
        };
        let Some(progress) = self.progress_mut(from) else { return Ok(()) };
        progress.mark_active();
        progress.echo.raise_to(echo);
        // The appends in flight may have been lost, in which case paused replication would never
        // resume. So each heartbeat response unpauses it. That lets the leader send one probe, or
        // one empty append if the in-flight window is full.
        progress.unpause();
        if progress.match_index() < core.log.last_index()
            || matches!(progress.state(), State::Probe)
        {
            core.send_append(from, progress, true);
        }
        if echo != ReadEcho::default() {
            self.on_read_echoed(core, echo);
        }
        Ok(())
    }

    /// Handles a report that a member is unreachable. The appends in flight are probably lost, so
    /// the member is probed.
    pub(crate) fn on_unreachable(&mut self, member: NodeId) {
        if let Some(progress) = self.progress_mut(member)
            && matches!(progress.state(), State::Replicate(_))
        {
            progress.become_probe();
        }
    }
}

impl<S: Storage> Core<S> {
    /// Sends the leader an append response that acknowledges its log up to `index`.
    fn accept_append(&mut self, leader: NodeId, index: Index) {
        self.send(leader, Body::AppendResponse(AppendResponse { index, rejection: None }));
    }

    /// Sends an append to a member, unless replication to it is paused. If the member is up to date
    /// or its in-flight window is full, the append would be empty and is sent only if `if_empty` is
    /// set. With `coalesce_appends` the append is deferred until the next Ready is taken.
    ///
    /// Returns whether an append was sent immediately.
    pub(crate) fn send_append(
        &mut self,
        to: NodeId,
        progress: &mut Progress,
        if_empty: bool,
    ) -> bool {
        let has_entries = progress.next_index() <= self.log.last_index()
            && !progress.is_window_full(&self.settings.inflight);
        if progress.is_paused() || !(has_entries || if_empty) {
            return false;
        }
        if self.settings.coalesce_appends {
            progress.note_pending_append();
            self.pending.add(Pending::APPENDS);
            return false;
        }
        self.build_append(to, progress)
    }

    /// Sends an append with the entries that the member is missing, or a snapshot if those entries
    /// are compacted. Returns whether a message was sent. A failed storage read is not returned as
    /// an error, so that other members are not affected: it is counted and retried later.
    fn build_append(&mut self, to: NodeId, progress: &mut Progress) -> bool {
        let max_bytes = self.settings.max_message_bytes;
        // If the in-flight window is full, send an append without entries. It acts as a probe, in
        // case the appends in flight are lost.
        let max_bytes = (!progress.is_window_full(&self.settings.inflight)).then_some(max_bytes);
        let (prev, entries) = match self.log.read_from(progress.next_index(), max_bytes) {
            Ok(read) => read,
            Err(StorageError::Compacted) => return self.send_snapshot(to, progress),
            Err(error) => return self.skip_send(to, error),
        };
        let commit = self.log.committed();
        let count = entries.len() as u64;
        progress.on_sent_entries(count, entries.payload_bytes(), &self.settings.inflight);
        progress.on_sent_commit(commit);
        self.send(to, Body::Append(Append { prev, entries, commit }));
        true
    }

    /// Records that a storage error prevented a message to `to`: updates the metric and emits
    /// `SendSkipped`. Temporary errors are not recorded. Always returns false, meaning "not sent".
    #[cold]
    pub(crate) fn skip_send(&mut self, to: NodeId, error: StorageError) -> bool {
        use StorageError::{SnapshotTemporarilyUnavailable, TemporarilyUnavailable};
        if !matches!(error, TemporarilyUnavailable | SnapshotTemporarilyUnavailable) {
            self.metrics.count_rare(|rare| Some(&mut rare.sends_skipped));
            self.emit(|| Event::SendSkipped { to, error });
        }
        false
    }
}
