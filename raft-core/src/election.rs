//! Elections: when a node campaigns, whom it votes for, and when it keeps still because a leader
//! lives (paper, sections 5.2 and 5.4.1; thesis, sections 4.2.3 and 9.6).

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

/// Why a node campaigns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Campaign {
    /// To find out whether it could win.
    PreVote,
    /// To win.
    Election,
    /// Because the leader handed over: nobody's lease stands in the way, and there is nothing to
    /// find out first.
    Transfer,
}

impl<S: Storage> Core<S> {
    /// Whether a leader was heard so recently that this node votes for nobody else.
    pub(crate) fn is_in_lease(&self) -> bool {
        let timeout = self.settings.election_timeout_ticks;
        let follows = self.leader().is_some() && self.election_elapsed < timeout;
        self.settings.check_quorum && (follows || self.is_bound_by_lease())
    }

    /// Whether a leader may serve reads because this node answered it.
    fn is_bound_by_lease(&self) -> bool {
        self.settings.keeps_leases() && self.since_leader < self.settings.election_timeout_ticks
    }

    /// Answers a request for a vote or pre-vote.
    pub(crate) fn answer_vote(&mut self, to: NodeId, term: Term, rejected: bool, pre_vote: bool) {
        let response = VoteResponse { rejected, committed: self.commit_point() };
        let body =
            if pre_vote { Body::PreVoteResponse(response) } else { Body::VoteResponse(response) };
        self.send_as(Message { to, from: self.id(), term, body });
        let granted = !rejected;
        self.emit(|| Event::Voted { candidate: to, term, granted, pre_vote });
    }

    /// What vote messages say about the commit index.
    fn commit_point(&self) -> CommitPoint {
        let index = self.log.committed();
        let point = |term| CommitPoint::new(Position { term, index });
        self.log.term(index).map(point).unwrap_or_default()
    }
}

impl<S: Storage> Raft<S> {
    /// A tick of a node that does not lead. Returns whether more happened than that time passed.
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
        // What failed was a read before anything else happened: the time has not passed.
        self.campaign().inspect_err(|_| self.core.election_elapsed = before)?;
        Ok(true)
    }

    /// Campaigns, because time is up or the application wants it.
    pub(crate) fn campaign(&mut self) -> Result<(), Error> {
        let pre_vote = self.core.settings.pre_vote;
        self.campaign_as(if pre_vote { Campaign::PreVote } else { Campaign::Election })
    }

    /// The leader handed over to this node (thesis, section 3.10).
    #[cold]
    pub(crate) fn on_timeout_now(&mut self) -> Result<(), Error> {
        self.campaign_as(Campaign::Transfer)
    }

    fn campaign_as(&mut self, campaign: Campaign) -> Result<(), Error> {
        if self.role.is_leader() || self.core.report_unknown_membership() {
            return Ok(());
        }
        let obstacle = if !self.core.is_promotable() {
            Some("this node is no voter, or a snapshot is pending")
        } else if self.core.founding.joiner().is_some_and(Joiner::is_unsure) {
            self.core.emit(|| Event::MembershipUnknown);
            return Ok(());
        } else if self.core.founding.is_mixed() {
            Some("this node's bootstrap does not match the log of its group")
        } else if campaign != Campaign::Transfer && self.core.is_bound_by_lease() {
            // Its own vote would be the first to break what it promised.
            Some("the leader's lease has not run out")
        } else if self.core.log.has_unapplied_conf_change()? {
            // The configuration that would count the votes is not the newest committed one
            // (thesis, section 4.1).
            Some("a committed membership change is not applied yet")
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
            // The term that the election would have.
            self.core.next_term()
        } else {
            self.become_candidate();
            self.core.term()
        };
        let core = &mut self.core;
        let (own, last) = (core.id(), core.log.last());
        let voters: SmallVec<[NodeId; 8]> = core.membership.voters_of_both().collect();
        for to in voters {
            let is_pre_vote = campaign == Campaign::PreVote;
            if to == own {
                // Its own vote counts when it is durable, like any other.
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

    /// Gives its vote to the first candidate of a term whose log is at least as up to date
    /// (paper, figure 2, RequestVote). Learners vote too: who asks may know of a promotion that
    /// this node has not heard of yet, and then its vote is needed.
    ///
    /// To a pre-vote it only says whether it would vote. Term, vote and timeout stay as they are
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
        // A term that began by anything but a request for a vote does not end what was promised.
        let is_bound = core.is_bound_by_lease() && !request.transfer && !is_pre_vote;
        let may_vote = (core.vote().is_none() && core.leader().is_none() && !is_bound)
            || core.vote() == Some(from)
            || (is_pre_vote && term > core.term());
        let granted = may_vote && request.last >= core.log.last();
        if granted && !is_pre_vote {
            core.election_elapsed = 0;
            core.vote_for(from);
        }
        // A grant answers in the term that was asked about: in this node's own, lower one it would
        // be ignored as stale.
        let answer_term = if granted { term } else { core.term() };
        core.answer_vote(from, answer_term, !granted, is_pre_vote);
        Ok(())
    }

    /// Commits what another member knows to be committed, if this log has the same entry: then it
    /// has the same log up to there (paper, section 5.3, Log Matching). After a membership change
    /// the group may depend on it: who counts the votes by the new membership can lack the vote of
    /// a member that does not know that the change is committed, and the other way round.
    ///
    /// A leader commits only by its own count. A candidate stops if it thus learns of a change that
    /// it has not applied, since it counts the votes by the membership before it.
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
        // A log that cannot be read may hold a change.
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
        candidate.record(from, !response.rejected);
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

    /// A leader that heard from no quorum for an election timeout steps down (thesis, section
    /// 6.2): clients are better served by whoever leads the others.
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
