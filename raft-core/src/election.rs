//! Elections: when a node campaigns, when it grants a vote, and when it ignores vote requests
//! because it has a live leader (paper, sections 5.2 and 5.4.1; thesis, sections 4.2.3 and 9.6).

use smallvec::SmallVec;

use crate::core::Core;
use crate::error::{Error, Refusal};
use crate::event::Event;
use crate::ids::{NodeId, Position, Term};
use crate::log::Storage;
use crate::membership::Joiner;
use crate::message::{Body, CommitPoint, Message, VoteRequest, VoteResponse};
use crate::quorum::VoteResult;
use crate::role::{Raft, Role};
use crate::step::check_limit;

/// The kind of a campaign.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Campaign {
    /// A pre-vote: the node checks whether it could win an election, but does not raise its term
    /// yet.
    PreVote,
    /// A normal election.
    Election,
    /// An election for a leadership transfer. It skips the pre-vote and overrides leases.
    Transfer,
}

impl<S: Storage> Core<S> {
    /// Whether this node had contact with a leader so recently that it must not vote for another
    /// node.
    pub(crate) fn is_in_lease(&self) -> bool {
        let timeout = self.settings.election_timeout_ticks;
        let follows = self.leader().is_some() && self.election_elapsed < timeout;
        self.settings.check_quorum && (follows || self.is_bound_by_lease())
    }

    /// Whether a leader may still hold a read lease that relies on this node's promise not to vote.
    fn is_bound_by_lease(&self) -> bool {
        self.settings.keeps_leases() && self.since_leader < self.settings.election_timeout_ticks
    }

    /// Whether this node is known to lack committed entries that it has acknowledged. Its vote
    /// could then elect a leader without them (paper, section 5.4.1).
    fn has_lost_entries(&self) -> bool {
        self.lost > self.log.committed()
    }

    /// Sends the response to a vote or pre-vote request.
    pub(crate) fn answer_vote(&mut self, to: NodeId, term: Term, rejected: bool, pre_vote: bool) {
        let response = VoteResponse { rejected, committed: self.commit_point() };
        let body =
            if pre_vote { Body::PreVoteResponse(response) } else { Body::VoteResponse(response) };
        self.send_as(Message { to, from: self.id(), term, body });
        let granted = !rejected;
        self.emit(|| Event::Voted { candidate: to, term, granted, pre_vote });
    }

    /// The term and index of the last committed entry, which vote messages carry.
    fn commit_point(&self) -> CommitPoint {
        let index = self.log.committed();
        let point = |term| CommitPoint::new(Position { term, index });
        self.log.term(index).map(point).unwrap_or_default()
    }
}

impl<S: Storage> Raft<S> {
    /// Handles a tick on a follower or candidate. Returns whether the tick did more than advance
    /// the timers.
    pub(crate) fn tick_election(&mut self) -> Result<bool, Error> {
        let core = &mut self.core;
        core.since_leader = core.since_leader.saturating_add(1);
        let before = core.election_elapsed;
        core.election_elapsed = before.saturating_add(1);
        if core.election_elapsed < core.randomized_timeout {
            return Ok(false);
        }
        if !core.is_promotable() {
            if core.election_elapsed == core.randomized_timeout {
                core.report_unknown_membership();
            }
            return Ok(false);
        }
        core.election_elapsed = 0;
        // `campaign` fails only on a storage read, before it changes anything. In that case,
        // restore the election timer to its value before this tick.
        self.campaign().inspect_err(|_| self.core.election_elapsed = before)?;
        Ok(true)
    }

    /// Starts a campaign, after an election timeout or at the application's request.
    pub(crate) fn campaign(&mut self) -> Result<(), Error> {
        let pre_vote = self.core.settings.pre_vote;
        self.campaign_as(if pre_vote { Campaign::PreVote } else { Campaign::Election })
    }

    /// Handles `TimeoutNow`: the leader is transferring leadership to this node (thesis, section
    /// 3.10).
    #[cold]
    pub(crate) fn on_timeout_now(&mut self) -> Result<(), Error> {
        self.campaign_as(Campaign::Transfer)
    }

    fn campaign_as(&mut self, campaign: Campaign) -> Result<(), Error> {
        if self.role.is_leader() || self.core.report_unknown_membership() {
            return Ok(());
        }
        let obstacle = if !self.core.is_promotable() {
            Some("this node is not a voter, or a snapshot is pending")
        } else if self.core.founding.joiner().is_some_and(Joiner::is_unsure) {
            self.core.emit(|| Event::MembershipUnknown);
            return Ok(());
        } else if self.core.has_lost_entries() {
            Some("this node has lost entries that it had acknowledged")
        } else if self.core.founding.is_mixed() {
            Some("this node's bootstrap does not match the log of its group")
        } else if campaign != Campaign::Transfer && self.core.is_bound_by_lease() {
            // Do not campaign: this node promised not to vote during the leader's read lease, and a
            // candidate votes for itself.
            Some("the leader's lease has not expired")
        } else if self.core.log.has_unapplied_conf_change()? {
            // Do not campaign: the votes would be counted with an outdated configuration (thesis,
            // section 4.1).
            Some(
                "a committed membership change is not applied yet, or compacted entries are not \
                 reported as applied yet",
            )
        } else {
            None
        };
        match obstacle {
            Some(why) => self.core.emit(|| Event::CannotCampaign { why }),
            None => self.ask_for_votes(campaign),
        }
        Ok(())
    }

    fn ask_for_votes(&mut self, campaign: Campaign) {
        let term = if campaign == Campaign::PreVote {
            self.become_pre_candidate();
            // A pre-vote carries the term that the real election would use.
            self.core.next_term()
        } else {
            self.become_candidate();
            self.core.term()
        };
        let core = &mut self.core;
        let (own, last) = (core.id(), core.log.last());
        let voters: SmallVec<NodeId, 8> = core.membership.voters_of_both().collect();
        for to in voters {
            let is_pre_vote = campaign == Campaign::PreVote;
            if to == own {
                // The node's own vote counts only once it is durable, like any other vote.
                let vote = VoteResponse::default();
                let pre_vote = Body::PreVoteResponse(vote);
                core.send_own(term, if is_pre_vote { pre_vote } else { Body::VoteResponse(vote) });
                continue;
            }
            let transfer = campaign == Campaign::Transfer;
            let committed = if transfer { CommitPoint::default() } else { core.commit_point() };
            let request = VoteRequest { last, transfer, committed };
            let body = if is_pre_vote { Body::PreVote(request) } else { Body::Vote(request) };
            core.send_as(Message { to, from: own, term, body });
        }
    }

    /// Handles a vote request. Grants the vote to the first candidate in a term whose log is at
    /// least as up to date as this node's log (paper, figure 2, RequestVote). Learners vote too:
    /// the candidate may already know that this learner was promoted to a voter, and then it needs
    /// this node's vote.
    ///
    /// A pre-vote request gets a response but changes neither term, vote nor election timer
    /// (thesis, section 9.6).
    #[cold]
    pub(crate) fn on_vote_request(
        &mut self,
        from: NodeId,
        term: Term,
        request: VoteRequest,
        is_pre_vote: bool,
    ) -> Result<(), Refusal> {
        check_limit(request.last.index)?;
        self.learn_commit(term, request.committed);
        self.core.founding.on_candidate(from);
        let core = &mut self.core;
        // This node promised not to vote during the leader's read lease. The promise still holds
        // after another message has raised this node's term.
        let is_bound = core.is_bound_by_lease() && !request.transfer && !is_pre_vote;
        let may_vote = (core.vote().is_none() && core.leader().is_none() && !is_bound)
            || core.vote() == Some(from)
            || (is_pre_vote && term > core.term());
        let granted = may_vote && request.last >= core.log.last() && !core.has_lost_entries();
        if granted && !is_pre_vote {
            core.election_elapsed = 0;
            core.vote_for(from);
        }
        // When granting, respond with the term of the request. In a pre-vote, this node's own term
        // may be lower, and the candidate would ignore a response with that term as stale.
        let answer_term = if granted { term } else { core.term() };
        core.answer_vote(from, answer_term, !granted, is_pre_vote);
        Ok(())
    }

    /// Adopts the commit index from a vote message, if this node and the sender have the same entry
    /// at that index. Their logs then match up to that entry (paper, section 5.3, Log Matching).
    /// This step keeps elections from stalling after a membership change. Members may disagree on
    /// whether the change is committed, and then count votes with different configurations. Without
    /// this step, every candidate might fail to reach a quorum.
    ///
    /// A leader ignores the commit index in a vote message, because it commits only by counting
    /// acknowledgements. On a candidate, the new commit index may cover a membership change that is
    /// not applied yet. The candidate then steps down, because it has been counting votes with an
    /// outdated configuration.
    #[cold]
    pub(crate) fn learn_commit(&mut self, term: Term, committed: CommitPoint) {
        let Some(at) = committed.position() else { return };
        let core = &mut self.core;
        if self.role.is_leader()
            || at.index <= core.log.committed()
            || at.term > term
            || !core.log.matches(at)
        {
            return;
        }
        core.commit_to(at.index);
        // A candidate steps down if a committed membership change is not applied yet. If the log
        // cannot be read, assume that there is such a change.
        if !self.role.is_follower() && core.log.has_unapplied_conf_change().unwrap_or(true) {
            self.become_follower(self.core.term(), None);
        }
    }

    /// Counts a vote, or a pre-vote.
    #[cold]
    pub(crate) fn on_vote_response(
        &mut self,
        from: NodeId,
        term: Term,
        response: VoteResponse,
        is_pre_vote: bool,
    ) {
        self.learn_commit(term, response.committed);
        let candidate = match &mut self.role {
            Role::PreCandidate(candidate) if is_pre_vote => candidate,
            Role::Candidate(candidate) if !is_pre_vote => candidate,
            _ => return,
        };
        // A voter that answers stale requests refuses them with its current term. So a refusal may
        // belong to an older request of this node, and must not hide that voter's granted vote.
        let overwrites_refusal = self.core.settings.answer_stale_requests && !is_pre_vote;
        candidate.record(from, !response.rejected, overwrites_refusal);
        match self.core.membership.vote_result(|id| candidate.vote_of(id)) {
            VoteResult::Pending => {}
            VoteResult::Lost => self.become_follower(self.core.term(), None),
            VoteResult::Won if matches!(self.role, Role::PreCandidate(_)) => {
                self.ask_for_votes(Campaign::Election);
            }
            VoteResult::Won => {
                self.become_leader();
                if let Role::Leader(leader) = &mut self.role {
                    leader.broadcast_append(&mut self.core, true);
                }
            }
        }
    }

    /// Makes the leader step down if it had no contact with a quorum for an election timeout
    /// (thesis, section 6.2), so that its clients can move to a new leader.
    pub(crate) fn check_quorum(&mut self) {
        let Role::Leader(leader) = &mut self.role else { return };
        let active = |id| leader.progress(id).map(|progress| progress.is_recent_active());
        let own = self.core.id();
        if self.core.membership.vote_result(active) == VoteResult::Won {
            for (id, progress) in &mut leader.members {
                if *id != own {
                    progress.mark_inactive();
                }
            }
        } else {
            let term = self.core.term();
            self.core.emit(|| Event::QuorumLost { term });
            self.become_follower(term, None);
        }
    }
}
