//! Passes each step (one call on one node) to the invariant checks, with the call's input, the
//! node's state before and after the call, and the disks.

#[cfg(test)]
mod tests;

use raftcore::{
    Body, Entry, Error, Message, NodeId, Position, ReadOnly, Ready, Reply, RoleKind, Status,
    VoteRequest,
};

use crate::check::acknowledgements::Acknowledgements;
use crate::check::lease::LeaderLook;
use crate::check::progress::LeaderFlow;
use crate::check::{Invariants, Verdict, contract, durability, ensure};
use crate::cluster::World;
use crate::disk::Disk;
use crate::host::Host;
use crate::input::Input;
use crate::random::mix;

/// One call on one node.
pub(crate) struct Step<'a> {
    pub(crate) slot: usize,
    pub(crate) before: &'a Status,
    pub(crate) after: &'a Status,
    pub(crate) input: &'a Input<'a>,
    pub(crate) error: Option<&'a Error>,
    /// The last position of the node's log after the call.
    pub(crate) last: Position,
    /// The simulation's logical time: the number of steps so far, summed over all nodes.
    pub(crate) now: u64,
}

impl World {
    /// Checks the invariants after a call on the node at `slot`.
    pub(crate) fn check_step(
        &mut self,
        slot: usize,
        input: &Input<'_>,
        error: Option<&Error>,
    ) -> Verdict {
        let host = &mut self.hosts[slot];
        let Some(node) = &host.node else { return Ok(()) };
        contract::on_fault(host.id, node.fault())?;
        if let Some(error) = error {
            let may_blame_storage = node.storage().reads_fail.get() || !self.plan.is_checked;
            contract::on_error(host.id, input, error, may_blame_storage)?;
        }
        let (after, last) = (node.status(), node.last_position());
        self.hash = mix_status(self.hash, slot, &after);
        let Some(before) = host.status.replace(after.clone()) else { return Ok(()) };
        if !self.plan.is_checked {
            return Ok(());
        }
        // Skip the membership check while a received snapshot is waiting to be applied. The node
        // has then already adopted the snapshot's membership, but its applied index is still the
        // old one, so the two would not match.
        let applied = after.applied;
        if applied != before.applied
            && applied.0 == host.applied
            && after.first_index <= applied.next()
        {
            self.invariants.membership.on_state(host.id, applied.0, &after.membership)?;
        }
        let now = self.summary.steps;
        let step = Step { slot, before: &before, after: &after, input, error, last, now };
        check_invariants(&mut self.invariants, &self.hosts, &step)
    }

    /// Checks a Ready.
    pub(crate) fn check_ready(&mut self, slot: usize, ready: &Ready) {
        self.hash = mix(self.hash, ready.number() << 1 | u64::from(ready.must_sync));
        if !self.plan.is_checked {
            return;
        }
        let now = self.summary.steps;
        let verdict = check_ready(&mut self.invariants, &self.hosts[slot], ready, now);
        self.note(verdict);
    }
}

/// Checks a Ready.
pub(crate) fn check_ready(
    invariants: &mut Invariants,
    host: &Host,
    ready: &Ready,
    now: u64,
) -> Verdict {
    let Some(status) = &host.status else { return Ok(()) };
    let (id, slot, leads) = (host.id, host.slot, host.leads());
    let log = &mut invariants.log;
    log.on_ready(slot, &ready.entries, ready.snapshot.as_deref(), leads)?;
    let (commit, term) = (status.hard_state.commit.0, status.hard_state.term.0);
    log.on_commit(slot, commit, term)?;
    if host.config.read_only == ReadOnly::Safe {
        check_reads(&mut invariants.acknowledgements, host, ready, now)?;
    }
    if !leads {
        return Ok(());
    }
    let log = &invariants.log;
    if ready.entries.iter().any(Entry::is_conf_change) {
        let (applied, last) = (status.applied.0, status.last_index.0);
        let changes = log.conf_changes_between(slot, applied, last);
        invariants.membership.on_unapplied(id, applied, changes)?;
    }
    let answers = |m: &Message| {
        matches!(m.body, Body::ReadIndexResponse { .. }) && m.term == status.hard_state.term
    };
    if !ready.read_states.is_empty() || ready.messages.iter().any(answers) {
        let at_commit = log.term_at(slot, commit);
        // Check only the read responses that the leader sends, not its own `read_states`. On a new
        // leader, `read_states` may still contain results that the node received as a follower.
        let served = ready.messages.iter().any(answers);
        if served {
            invariants.reads.on_answered(id, term, commit, at_commit)?;
        }
    }
    // Check that `TimeoutNow` goes only to an up-to-date voter, but only if `coalesce_appends` is
    // on. With that option off, the node may still send the `TimeoutNow` of an aborted leadership
    // transfer, as etcd's raft does. If a new transfer to the same target had begun by then, the
    // late message would fail the check.
    let orders = |m: &&Message| matches!(m.body, Body::TimeoutNow) && host.config.coalesce_appends;
    match ready.messages.iter().find(orders).filter(|m| status.transferring_to == Some(m.to)) {
        Some(order) => check_order(status, order.to),
        None => Ok(()),
    }
}

/// Checks an outgoing message. `digest` returns the digest of the state in a snapshot.
pub(crate) fn check_release(
    invariants: &mut Invariants,
    host: &Host,
    message: &Message,
    digest: impl FnOnce(&[u8]) -> u64,
) -> Verdict {
    if let Some(disk) = host.disk() {
        durability::on_release(message, disk)?;
        durability::on_vote_request(message, disk)?;
    }
    match &message.body {
        Body::VoteResponse(response) if !response.rejected => {
            invariants.election.on_promise(host.slot, message.term.0, message.to)
        }
        Body::Snapshot(snapshot) => {
            invariants.log.on_snapshot(host.id, snapshot, digest(&snapshot.data))?;
            let index = snapshot.index().0;
            invariants.membership.on_applied_change(host.id, index, &snapshot.conf_state)
        }
        _ => Ok(()),
    }
}

/// All messages of a Ready.
fn messages_of(ready: &Ready) -> impl Iterator<Item = &Message> {
    let replies = ready.append.iter().flat_map(|append| &append.replies);
    let later = replies.filter_map(|reply| match reply {
        Reply::Peer(message) => Some(message),
        Reply::Local(_) => None,
    });
    ready.messages.iter().chain(&ready.messages_after_sync).chain(later)
}

/// Checks the heartbeats and the read responses in a Ready.
fn check_reads(
    acknowledgements: &mut Acknowledgements,
    host: &Host,
    ready: &Ready,
    now: u64,
) -> Verdict {
    let slot = host.slot;
    for read in &ready.read_states {
        acknowledgements.on_released(slot, host.id, &read.context)?;
    }
    if !host.leads() && !acknowledgements.is_waiting(slot) {
        return Ok(());
    }
    for message in messages_of(ready) {
        match &message.body {
            Body::Heartbeat(heartbeat) if !heartbeat.context.is_empty() => {
                acknowledgements.on_sent(slot, message.term.0, &heartbeat.context, now);
            }
            Body::ReadIndexResponse { context, .. }
                if message.term.0 == acknowledgements.term(slot) =>
            {
                acknowledgements.on_released(slot, message.to, context)?;
            }
            _ => {}
        }
    }
    Ok(())
}

/// Checks that `TimeoutNow` is sent only to a voter that has the whole log.
fn check_order(status: &Status, to: NodeId) -> Verdict {
    let peer = status.progress.iter().find(|peer| peer.id == to);
    let matched = peer.map(|peer| peer.progress.match_index());
    let complete = matched == Some(status.last_index) && status.membership.is_voter(to);
    ensure(complete, "transfer_order_only_to_the_complete", || {
        let (id, last) = (status.id, status.last_index);
        format!(
            "leader {id} sent TimeoutNow to {to}, which is not an up-to-date voter: match index \
             {matched:?}, last index {last}"
        )
    })
}

fn mix_status(hash: u64, slot: usize, status: &Status) -> u64 {
    let state = &status.hard_state;
    let marks = mix(state.term.0, NodeId::or_zero(state.vote) << 8 | slot as u64);
    let indexes = mix(state.commit.0, mix(status.last_index.0, status.applied.0));
    let soft = NodeId::or_zero(status.soft_state.leader) << 2 | status.soft_state.role as u64;
    mix(mix(hash, marks), mix(indexes, soft))
}

/// Checks the invariants for one call on one node.
pub(crate) fn check_invariants(
    invariants: &mut Invariants,
    hosts: &[Host],
    step: &Step<'_>,
) -> Verdict {
    let Step { slot, before, after, .. } = *step;
    let host = &hosts[slot];
    invariants.election.on_step(host.id, &before.hard_state, &after.hard_state)?;
    invariants.reads.on_commit(after.hard_state.commit.0);
    ensure(after.hard_state.commit <= after.last_index, "commit_is_in_the_log", || {
        format!("node {}: {} of {}", host.id, after.hard_state.commit, after.last_index)
    })?;
    let ordered = after.applied <= after.hard_state.commit;
    ensure(ordered, "applied_is_committed", || {
        format!("node {}: {} of {}", host.id, after.applied, after.hard_state.commit)
    })?;
    check_refused(host, step)?;
    check_role(invariants, host, step)?;
    if let Input::Step(message) = step.input {
        on_message(invariants, host, step, message)?;
    }
    if before.soft_state.leader.is_some() && after.soft_state.leader.is_none() {
        invariants.lease.on_leader_heard(slot, None);
    }
    if after.soft_state.role == RoleKind::Leader {
        check_leader(invariants, hosts, step)?;
    }
    Ok(())
}

/// Checks that a rejected message changes nothing, with two exceptions: a higher term is still
/// adopted, and a heartbeat that commits beyond the log still counts as leader contact.
fn check_refused(host: &Host, step: &Step<'_>) -> Verdict {
    let Some(Error::Refused(refusal)) = step.error else { return Ok(()) };
    let exempt = match step.input {
        Input::Step(message) => {
            message.term > step.before.hard_state.term || matches!(message.body, Body::Heartbeat(_))
        }
        Input::Bytes(_) => !matches!(refusal, raftcore::Refusal::Malformed(_)),
        _ => false,
    };
    // Leave `first_index` out of the comparison, because the application may have compacted the log
    // since `step.before` was recorded.
    let mut after = step.after.clone();
    after.first_index = step.before.first_index;
    ensure(exempt || *step.before == after, "refused_changes_nothing", || {
        format!("node {}: {refusal}: {:?} and then {:?}", host.id, step.before, step.after)
    })
}

/// Checks a node that has become candidate or leader.
fn check_role(invariants: &mut Invariants, host: &Host, step: &Step<'_>) -> Verdict {
    let Step { slot, before, after, .. } = *step;
    let (was, is) = (before.soft_state.role, after.soft_state.role);
    let raised = before.hard_state.term != after.hard_state.term;
    if was == is && !(raised && is == RoleKind::Candidate) {
        return Ok(());
    }
    let states = (&before.hard_state, &after.hard_state);
    match is {
        RoleKind::PreCandidate | RoleKind::Candidate => {
            invariants.election.on_campaign(host.id, is, states, &before.membership)?;
            let (applied, commit) = (before.applied.0, before.hard_state.commit.0);
            let changes = invariants.log.committed_changes(applied, commit);
            invariants.membership.on_campaign(host.id, applied, changes)
        }
        RoleKind::Leader => {
            let term = after.hard_state.term.0;
            invariants.election.on_elected(host.id, term, &after.membership)?;
            invariants.log.on_elected(slot, term)
        }
        RoleKind::Follower => Ok(()),
    }
}

/// Checks a node after it has accepted a message.
fn on_message(
    invariants: &mut Invariants,
    host: &Host,
    step: &Step<'_>,
    message: &Message,
) -> Verdict {
    let Step { slot, before, after, .. } = *step;
    let term = message.term;
    match &message.body {
        Body::PreVote(request) => {
            let kept = (before.hard_state.term, before.hard_state.vote)
                == (after.hard_state.term, after.hard_state.vote);
            ensure(kept, "pre_vote_changes_nothing", || {
                format!("node {}: {:?} to {:?}", host.id, before.hard_state, after.hard_state)
            })?;
            check_bound(invariants, host, step, term, request)
        }
        Body::Vote(request) => {
            check_bound(invariants, host, step, term, request)?;
            let granted = after.hard_state.vote == Some(message.from)
                && after.hard_state.term == term
                && before.hard_state != after.hard_state;
            // `on_granted` needs the voter's last log position at the time of the vote. `step.last`
            // is recorded after the step, but voting does not change the log, so the position is
            // the same.
            if granted {
                invariants.election.on_granted(host.id, step.last, request.last)
            } else {
                Ok(())
            }
        }
        Body::Append(_) | Body::Heartbeat(_) | Body::Snapshot(_) => {
            let heard = step.error.is_none()
                && after.soft_state.leader == Some(message.from)
                && after.hard_state.term == term;
            if heard && after.soft_state.role == RoleKind::Follower {
                invariants.lease.on_leader_heard(slot, Some(host.ticks));
            }
            Ok(())
        }
        Body::AppendResponse(_) | Body::HeartbeatResponse { .. } => {
            if step.error.is_none() && term == after.hard_state.term {
                invariants.lease.on_member_heard(slot, message.from, host.ticks);
                if let Body::HeartbeatResponse { context, .. } = &message.body {
                    invariants.acknowledgements.on_answered(slot, term.0, message.from, context);
                }
            }
            Ok(())
        }
        Body::ReadIndexResponse { context, .. } => {
            let is_checked = host.config.read_only == ReadOnly::Safe;
            if is_checked && step.error.is_none() && term == after.hard_state.term {
                invariants.acknowledgements.on_told(slot, context.clone());
            }
            Ok(())
        }
        _ => Ok(()),
    }
}

/// Tracks a leader's reads: new requests, heartbeat responses and membership changes.
fn follow_reads(acknowledgements: &mut Acknowledgements, host: &Host, step: &Step<'_>) {
    let Step { slot, before, after, .. } = *step;
    let asked = match step.input {
        Input::ReadIndex(context) => Some((host.id, *context)),
        Input::Step(message) => match &message.body {
            Body::ReadIndex { context } => Some((message.from, &**context)),
            Body::HeartbeatResponse { .. } => None,
            _ => return,
        },
        Input::ApplyConfChange(_) => None,
        _ => return,
    };
    let term = after.hard_state.term.0;
    if let Some((from, context)) = asked
        && step.error.is_none()
        && before.soft_state.role == RoleKind::Leader
    {
        acknowledgements.on_asked(slot, term, (from, context.into()), step.now);
    }
    if acknowledgements.is_waiting(slot) {
        acknowledgements.look(slot, &after.membership);
    }
}

/// Checks that a follower ignores a vote request while its leader's lease may still be valid.
fn check_bound(
    invariants: &Invariants,
    host: &Host,
    step: &Step<'_>,
    term: raftcore::Term,
    request: &VoteRequest,
) -> Verdict {
    let election = u64::from(host.config.election_timeout_ticks);
    let is_bound = host.config.check_quorum
        && !request.transfer
        && term > step.before.hard_state.term
        && step.before.soft_state.leader.is_some()
        && step.before.soft_state.role == RoleKind::Follower
        && invariants.lease.is_bound(step.slot, host.ticks, election);
    if !is_bound {
        return Ok(());
    }
    let (before, after) = (&step.before.hard_state, &step.after.hard_state);
    invariants.lease.on_request_while_bound(host.id, before, after)
}

/// Checks the invariants of a leader, after a call on that node.
fn check_leader(invariants: &mut Invariants, hosts: &[Host], step: &Step<'_>) -> Verdict {
    let Step { slot, before, after, input, .. } = *step;
    let host = &hosts[slot];
    let term = after.hard_state.term.0;
    let led = before.soft_state.role == RoleKind::Leader && before.hard_state.term.0 == term;
    if !led {
        invariants.election.on_leading(host.id, term)?;
    }
    let disk_of =
        |id: NodeId| -> Option<&Disk> { hosts.get(id.get() as usize - 1).and_then(Host::disk) };
    let commit = after.hard_state.commit.0;
    // Check the new commit index only if the node was already the leader before this step. A node
    // that has just won an election may have learned the commit index from a vote message, without
    // committing anything itself.
    if led && commit > before.hard_state.commit.0 {
        durability::on_commit(host.id, term, commit, &after.membership, disk_of)?;
    }
    if before.membership != after.membership {
        invariants.lease.on_members_changed(slot, host.ticks);
    }
    let transfer_asked = match input {
        Input::Transfer(_) => true,
        Input::Step(message) => matches!(message.body, Body::TransferLeader),
        _ => false,
    };
    let look = LeaderLook {
        term,
        membership: &after.membership,
        checks_quorum: host.config.check_quorum,
        transferring: after.transferring_to.is_some(),
        transfer_asked,
    };
    let election = u64::from(host.config.election_timeout_ticks);
    invariants.lease.on_leading(slot, look, host.ticks, election)?;
    if led
        && before.transferring_to.is_some()
        && matches!(input, Input::Propose(_) | Input::ProposeConfChange(_))
    {
        ensure(step.error.is_some(), "no_proposals_while_transferring", || {
            format!("leader {} accepted a proposal during a transfer", host.id)
        })?;
    }
    if host.config.read_only == ReadOnly::Safe {
        follow_reads(&mut invariants.acknowledgements, host, step);
    }
    let flow = LeaderFlow {
        term,
        peers: &after.progress,
        config: &host.config,
        reconfigured: matches!(input, Input::ApplyConfChange(_)),
    };
    let log = &invariants.log;
    // Look up terms in the checker's copy of the leader's log. That copy lacks the entries that
    // have not been in a Ready yet, but no member can have acknowledged those. The entries that it
    // has are current, because a leader never overwrites its log.
    let term_at = |index| log.term_at(slot, index);
    invariants.progress.on_leading(slot, flow, disk_of, term_at)
}
