//! The handling of a received message (paper, figure 2, "Rules for Servers").
//!
//! 1. The node checks the message's sender and receiver, and that the message has a term if and
//!    only if its kind needs one.
//! 2. The node compares the message's term with its own. A higher term makes the node a follower,
//!    and a message with a lower term is ignored.
//! 3. The handler for the message's kind validates the content and acts on it.
//!
//! A refused message changes nothing, with the exceptions that `Node` lists.

use crate::error::{Error, Refusal};
use crate::ids::{Index, LIMIT, NodeId, Term};
use crate::log::Storage;
use crate::message::{AppendResponse, Body, Message};
use crate::role::{Raft, Role};

impl<S: Storage> Raft<S> {
    /// Handles a message from a peer.
    pub(crate) fn step(&mut self, message: Message) -> Result<(), Error> {
        let (from, kind) = (message.from, message.body.kind());
        self.core.metrics.count_received(kind);
        let checked = self.check_envelope(&message).map_err(Error::from);
        let result = checked.and_then(|()| self.handle(message));
        result.map_err(|error| self.core.count_failed(from, kind, error))
    }

    /// Handles a message that this node sent to itself.
    #[cold]
    pub(crate) fn step_own(&mut self, message: Message) -> Result<(), Error> {
        debug_assert!(message.from == self.core.id() && message.to == self.core.id());
        self.handle(message)
    }

    /// Runs the checks that do not depend on this node's term.
    fn check_envelope(&self, message: &Message) -> Result<(), Refusal> {
        let Message { to, from, term, ref body } = *message;
        let own = self.core.id();
        if to != own {
            return Err(Refusal::Misaddressed { to });
        }
        let has_no_term = matches!(body, Body::Propose(_) | Body::ReadIndex { .. });
        // Refuse a message that names this node as its sender, with two exceptions. A proposal or
        // read that this node forwarded may be forwarded back to it. In a leadership transfer
        // request, the sender field holds the transfer's target.
        if from == own && !has_no_term && !matches!(body, Body::TransferLeader) {
            return Err(Refusal::FromSelf(body.kind()));
        }
        if body.is_response() && !self.core.membership.contains(from) {
            return Err(Refusal::NotAMember(from));
        }
        if term == Term::ZERO {
            // A pre-vote rejection may have term 0, because its sender may still be in term 0.
            let rejects = matches!(body, Body::PreVoteResponse(response) if response.rejected);
            if !has_no_term && !rejects && !self.takes_without_term(body) {
                return Err(Refusal::MissingTerm(body.kind()));
            }
        } else if has_no_term {
            return Err(Refusal::UnexpectedTerm { kind: body.kind(), term });
        }
        if term.0 > LIMIT {
            return Err(Refusal::TermLimit(term));
        }
        Ok(())
    }

    /// Whether the node takes this message of a leader without a term. Tests for etcd's raft step
    /// such messages, and the Go module gives them the current term. That fails only in the terms
    /// that have no leader: term 0, and the term of a bootstrap.
    #[cold]
    fn takes_without_term(&self, body: &Body) -> bool {
        match body {
            Body::TimeoutNow => self.core.term() == Term::ZERO,
            Body::Append(_) | Body::Heartbeat(_) => self.core.is_in_bootstrap_term(),
            _ => false,
        }
    }

    /// Compares the message's term with this node's term, then dispatches the message to its
    /// handler.
    fn handle(&mut self, message: Message) -> Result<(), Error> {
        if message.term != self.core.term() && self.is_ignored_by_term(&message) {
            return Ok(());
        }
        let Message { from, term, body, .. } = message;
        match body {
            // A term has only one leader, so a leader ignores appends, heartbeats and snapshots of
            // its own term.
            Body::Append(_) | Body::Heartbeat(_) | Body::Snapshot(_) if self.role.is_leader() => {}
            Body::Append(append) => self.on_append(from, term, append)?,
            Body::Heartbeat(heartbeat) => self.on_heartbeat(from, term, heartbeat)?,
            Body::Snapshot(snapshot) => self.on_snapshot(from, snapshot)?,
            Body::AppendResponse(response) => {
                if let Role::Leader(leader) = &mut self.role {
                    leader.on_append_response(&mut self.core, from, response)?;
                }
            }
            Body::HeartbeatResponse { context } => {
                if let Role::Leader(leader) = &mut self.role {
                    leader.on_heartbeat_response(&mut self.core, from, &context)?;
                }
            }
            Body::Vote(request) => self.on_vote_request(from, term, request, false)?,
            Body::PreVote(request) => self.on_vote_request(from, term, request, true)?,
            Body::VoteResponse(response) => self.on_vote_response(from, term, response, false),
            Body::PreVoteResponse(response) => self.on_vote_response(from, term, response, true),
            Body::Propose(entries) => {
                self.on_proposal(from, entries)?;
            }
            // If no leader is known, drop read and leadership transfer requests. The sender has to
            // retry.
            Body::ReadIndex { .. } | Body::TransferLeader if self.core.leader().is_none() => {}
            Body::ReadIndex { context } => self.on_read_index(from, context)?,
            Body::TransferLeader => self.on_transfer(from)?,
            Body::ReadIndexResponse { .. } | Body::TimeoutNow if !self.role.is_follower() => {}
            Body::ReadIndexResponse { index, context } => {
                check_limit(index)?;
                self.core.on_read_response(index, context);
            }
            Body::TimeoutNow => self.on_timeout_now()?,
        }
        Ok(())
    }

    /// Handles a message whose term differs from this node's term (paper, section 5.1), with
    /// exceptions for pre-vote and leader leases. Returns whether the message must be ignored.
    #[cold]
    fn is_ignored_by_term(&mut self, message: &Message) -> bool {
        let Message { from, term, ref body, .. } = *message;
        if term == Term::ZERO {
            // A message without a term, such as a proposal, is valid in any term.
            return false;
        }
        if term < self.core.term() {
            self.answer_stale(from, term, body);
            return true;
        }
        match body {
            Body::Vote(request) | Body::PreVote(request)
                if !request.transfer && self.core.is_in_lease() =>
            {
                return true;
            }
            // A pre-vote request or grant does not raise this node's term, because it carries a
            // term that has not started yet.
            Body::PreVote(_) => {}
            Body::PreVoteResponse(response) if !response.rejected => {}
            body => {
                let (elapsed, followed) = (self.core.election_elapsed, self.role.is_follower());
                self.become_follower(term, body.is_from_leader().then_some(from));
                // Keep the election timer running after a vote request: only a leader's message or
                // a granted vote resets it (paper, figure 2). If every request reset it, a member
                // that campaigns often but cannot win would keep all other members from
                // campaigning.
                if followed && matches!(body, Body::Vote(_)) {
                    self.core.election_elapsed = elapsed;
                }
            }
        }
        false
    }

    /// Responds to a message with a stale term, so that its sender learns the current term. The
    /// sender may be a deposed leader that must step down. Or it may be the only member that can
    /// win an election, which it cannot do with a stale term.
    #[cold]
    fn answer_stale(&mut self, from: NodeId, term: Term, body: &Body) {
        let core = &mut self.core;
        let answers = core.settings.answer_stale_requests;
        match body {
            Body::Append(_) | Body::Heartbeat(_)
                if answers || core.settings.check_quorum || core.settings.pre_vote =>
            {
                let response = AppendResponse { index: Index::ZERO, rejection: None };
                core.send(from, Body::AppendResponse(response));
            }
            Body::Vote(_) if answers => core.answer_vote(from, core.term(), true, false),
            Body::PreVote(_) => core.answer_vote(from, core.term(), true, true),
            // The vote response has a stale term, but the commit index in it is still valid.
            Body::VoteResponse(response) | Body::PreVoteResponse(response) => {
                self.learn_commit(term, response.committed);
            }
            _ => {}
        }
    }

    /// Accepts the sender as the leader of the current term, and resets the election timer.
    pub(crate) fn follow(&mut self, leader: NodeId) {
        if !matches!(self.role, Role::Follower) {
            self.become_follower(self.core.term(), Some(leader));
        }
        self.core.election_elapsed = 0;
        self.core.since_leader = 0;
        self.core.set_leader(Some(leader));
        if self.core.founding.joiner().is_some() {
            self.reconsider_membership();
        }
    }
}

/// Refuses indexes so high that arithmetic on them could overflow.
pub(crate) fn check_limit(index: Index) -> Result<(), Refusal> {
    if index.0 > LIMIT { Err(Refusal::IndexLimit(index)) } else { Ok(()) }
}
