//! The leader's own work: it observes the members, carries out the steps that
//! `membership::changes` plans, hands leadership over, and agrees on the time.

use std::collections::BTreeMap;
use std::time::Duration;

use raftcore::progress::State as ProgressState;
use raftcore::{ConfChange, ConfChangeOutcome, Index, PeerStatus, Status};

use super::Running;
use super::progress::Stuck;
use crate::engine::commands::Until;
use crate::engine::commands::clock::{self, offset_of};
use crate::engine::context::Context;
use crate::engine::failure::Failure;
use crate::engine::formats::Version;
use crate::engine::formats::command::{self, Kind, Origin, PartWriter};
use crate::engine::formats::decision::Decision;
use crate::engine::ids::{FolderId, MemberId, Route, mix};
use crate::engine::membership::changes::{Health, Situation, Step};
use crate::engine::state::members::Member;

/// How long a removal waits for the other voters to answer, in election timeouts.
const REMOVAL_ELECTION_TIMEOUTS: u32 = 2;

/// What a leader knows beyond the replicated state. It ends with the term.
#[derive(Default)]
pub(super) struct Leadership {
    term: u64,
    /// When each member last answered.
    responses: Vec<(MemberId, Duration)>,
    /// Whether a step may be due, and the entry of the last one.
    pub(super) should_plan: bool,
    last_step: Index,
    /// The last applied entry about members. A member that has it was alive after the request.
    checkpoint: Index,
    /// The first pending removal, and since when it is the first.
    removal: Option<(MemberId, Duration)>,
    /// For each learner: the last entry when its round of catching up began, and when that was.
    rounds: BTreeMap<MemberId, (Index, Duration)>,
    /// Folders that have accepted an invitation.
    pub(super) volunteers: BTreeMap<MemberId, FolderId>,
    /// Members whose own folder has deleted their data.
    pub(super) emptied: Vec<MemberId>,
    /// A transfer blocks commands for up to an election timeout. The next one waits until this
    /// moment, so that they get through in between.
    transfer_after: Duration,
    pub(super) stuck: Option<Stuck>,
    /// The voter that is to take over for the balance, the commit index then, and when that was.
    pub(super) offer: Option<(MemberId, Index, Duration)>,
    /// The offset of the time that the voters' clocks agree on.
    agreed_offset: Option<i128>,
}

fn progress_of(status: &Status, member: MemberId) -> Option<&PeerStatus> {
    status.progress.iter().find(|peer| MemberId::from(peer.id) == member)
}

impl Running {
    /// Begins or ends the leader's state when the node's role has changed.
    pub(super) fn follow_role(&mut self, context: &mut Context) {
        let term = self.is_leader().then(|| self.term());
        if self.leadership.as_ref().map(|leadership| leadership.term) != term {
            let agreed_offset = self.agreed_offset(context);
            (self.rest.is_resting, self.rest.since) = (false, context.now());
            if term.is_some() {
                context.led.insert(self.tag.group);
            } else {
                context.led.remove(&self.tag.group);
                self.wake_others(context);
            }
            self.leadership = term.map(|term| {
                Box::new(Leadership {
                    term,
                    should_plan: true,
                    agreed_offset,
                    ..Leadership::default()
                })
            });
        }
    }

    pub(super) fn on_response(&mut self, member: MemberId, now: Duration) {
        let Some(leadership) = &mut self.leadership else { return };
        match leadership.responses.iter_mut().find(|(known, _)| *known == member) {
            Some((_, last)) => *last = now,
            None if self.applied.state.members.get(member).is_some() => {
                leadership.responses.push((member, now));
            }
            None => {}
        }
    }

    /// An entry was applied that may call for a step.
    pub(super) fn plan_again(&mut self) {
        if let Some(leadership) = &mut self.leadership {
            leadership.should_plan = true;
            leadership.checkpoint = self.applied.position.index;
            leadership
                .responses
                .retain(|(member, _)| self.applied.state.members.get(*member).is_some());
        }
    }

    pub(super) fn tick_leader(&mut self, context: &mut Context) -> Result<(), Failure> {
        self.follow_role(context);
        if self.leadership.is_none() {
            return Ok(());
        }
        let (now, timeout, agreed_offset) =
            (context.now(), context.election_timeout(), self.agreed_offset(context));
        let is_transferring = self.node.basic_status().transferring_to.is_some();
        let Some(leadership) = &mut self.leadership else { return Ok(()) };
        (leadership.should_plan, leadership.agreed_offset) = (true, agreed_offset);
        if is_transferring {
            leadership.transfer_after = now + timeout;
        }
        self.check_stuck(context);
        self.tick_offer(context);
        self.invite(context);
        Ok(())
    }

    /// Takes the next step in the members, if one may be due.
    pub(super) fn lead(&mut self, context: &mut Context) -> Result<(), Failure> {
        if self.is_leader() && self.must_hand_over(context) {
            self.hand_over(context);
        }
        let Some(leadership) = self.leadership.as_mut().filter(|it| it.should_plan) else {
            return Ok(());
        };
        leadership.should_plan = false;
        let (applied, last_step) = (self.applied.position, leadership.last_step);
        if last_step > applied.index || self.applied.configuration.is_joint() {
            return Ok(());
        }
        let status = self.node.status();
        self.observe(&status, context);
        let step = if applied.term.0 == self.term() {
            self.with_situation(&status, context, |situation| situation.next_step())
        } else if status.last_index == applied.index.next() {
            // Only the new leader's empty entry is unapplied. So a new group raises its version
            // before the first command.
            self.with_situation(&status, context, |situation| situation.raise_version())
        } else {
            None
        };
        if let Some(step) = step {
            self.wake(context);
            self.take(step, context);
        }
        Ok(())
    }

    /// Updates the timers that the next step depends on.
    fn observe(&mut self, status: &Status, context: &Context) {
        let Some(leadership) = &mut self.leadership else { return };
        let (now, members) = (context.now(), &self.applied.state.members);
        let first = members.leaving().first().map(|member| member.id);
        let since = leadership.removal.filter(|(member, _)| Some(*member) == first);
        leadership.removal = since.or(first.map(|member| (member, now)));
        leadership.volunteers.retain(|member, _| {
            members.get(*member).is_some_and(|it| it.folder.is_none() || it.may_be_replaced)
        });
        leadership
            .rounds
            .retain(|member, _| progress_of(status, *member).is_some_and(|peer| peer.is_learner));
        for peer in status.progress.iter().filter(|peer| peer.is_learner) {
            let new_round = (status.last_index, now);
            let round = leadership.rounds.entry(peer.id.into()).or_insert(new_round);
            if peer.progress.match_index() >= round.0 && now >= round.1 + context.election_timeout()
            {
                *round = new_round;
            }
        }
    }

    pub(super) fn with_situation<T>(
        &self,
        status: &Status,
        context: &Context,
        decide: impl FnOnce(&Situation<'_>) -> T,
    ) -> T {
        let (state, timeout) = (&self.applied.state, context.election_timeout());
        // A learner that is about to vote can make the majority, so a removal waits longer for it.
        let is_coming = |member: &Member| {
            let is_there =
                context.peers.directory.is_connected(Route { host: member.host, folder: None });
            is_there
                && member.leaving.is_none()
                && !member.never_votes
                && !member.votes_in(&self.applied.configuration)
                && !state.members.has_predecessor(member)
        };
        let mut patience = timeout * REMOVAL_ELECTION_TIMEOUTS;
        if state.members.iter().any(is_coming) {
            patience = (patience * 2).max(context.settings.options.timeout / 2);
        }
        let since = self.leadership.as_ref().and_then(|leadership| leadership.removal);
        decide(&Situation {
            leader: self.own,
            version: state.version,
            members: &state.members,
            configuration: &self.applied.configuration,
            health: &|member| self.health_of(member, status, context),
            is_removal_overdue: since.is_some_and(|(_, since)| context.now() - since >= patience),
        })
    }

    pub(super) fn last_response(&self, member: MemberId) -> Option<Duration> {
        let responses = &self.leadership.as_ref()?.responses;
        responses.iter().find(|(known, _)| *known == member).map(|(_, last)| *last)
    }

    fn has_answered_lately(&self, member: MemberId, context: &Context) -> bool {
        let last = self.last_response(member);
        last.is_some_and(|last| context.now() < last + context.election_timeout())
    }

    fn health_of(&self, member: &Member, status: &Status, context: &Context) -> Health {
        let Some(leadership) = &self.leadership else { return Health::default() };
        if member.id == self.own {
            let supports = Some((context.disk.id(), Version::LATEST));
            return Health { is_live: true, is_connected: true, supports, ..Health::default() };
        }
        let (route, directory) = (self.route_of(member), &context.peers.directory);
        let link = directory.link(route).filter(|_| route.folder.is_some());
        let is_emptied = self.is_emptied(member.id);
        let is_connected = !is_emptied && link.is_some_and(|link| link.connection.is_some());
        let has_entry = |index| {
            let peer = progress_of(status, member.id)
                .filter(|_| is_connected && self.has_answered_lately(member.id, context));
            peer.is_some_and(|peer| peer.progress.match_index() >= index)
        };
        let is_offered = |folder: &FolderId| {
            directory.is_connected(Route { host: member.host, folder: Some(*folder) })
        };
        let volunteer = leadership.volunteers.get(&member.id).copied();
        Health {
            is_live: has_entry(leadership.checkpoint),
            is_caught_up: leadership
                .rounds
                .get(&member.id)
                .is_some_and(|(target, _)| has_entry(*target)),
            is_connected,
            supports: link.map(|link| (link.folder, link.version)),
            volunteer: volunteer.or(route.folder.filter(|_| is_emptied)).filter(is_offered),
        }
    }

    /// Appends a step. If the node does not take it now, the next tick plans again.
    fn take(&mut self, step: Step, context: &mut Context) {
        let is_appended = match step {
            Step::HandOver => return self.hand_over(context),
            Step::Bind(bindings) => self.append_bindings(&bindings, context),
            Step::RaiseVersion(bindings) => {
                (bindings.is_empty() || self.append_bindings(&bindings, context))
                    && self.node.propose(Decision::RaiseVersion(Version::LATEST).encode()).is_ok()
            }
            Step::Decide(decision) => self.node.propose(decision.encode()).is_ok(),
            Step::Change(kind, member) => {
                let change = ConfChange { kind, node: member.0, ..ConfChange::default() };
                let outcome = self.node.propose_conf_change(&change.into());
                matches!(
                    outcome,
                    Ok(ConfChangeOutcome::Appended(_) | ConfChangeOutcome::Replaced { .. })
                )
            }
        };
        if let Some(leadership) = self.leadership.as_mut().filter(|_| is_appended) {
            leadership.last_step = self.node.basic_status().last_index;
        }
    }

    /// Registers folders in the name of their members, in a form that version 1 applies too.
    fn append_bindings(
        &mut self,
        bindings: &[(MemberId, FolderId)],
        context: &mut Context,
    ) -> bool {
        let entry = command::begin_entry(self.next_time(context), 0);
        let mut part = PartWriter::after(entry, Origin(context.random()), 1);
        for (member, folder) in bindings {
            part.push(Kind::Register, &command::register(*member, *folder, None, None));
        }
        self.node.propose(part.finish()).is_ok()
    }

    /// A transfer blocks commands, so it begins only for a voter that can take over soon.
    pub(super) fn may_transfer_to(&self, member: MemberId, context: &Context) -> bool {
        let is_allowed = self
            .leadership
            .as_ref()
            .is_some_and(|leadership| context.now() >= leadership.transfer_after);
        let is_replicating = |peer: &PeerStatus| {
            !peer.is_learner && matches!(peer.progress.state(), ProgressState::Replicate(_))
        };
        is_allowed
            && self.has_answered_lately(member, context)
            && self
                .route_to(member)
                .is_some_and(|route| context.peers.directory.is_connected(route))
            && progress_of(&self.node.status(), member).is_some_and(is_replicating)
    }

    /// Whether the program wants another member to lead, whichever that is.
    fn must_hand_over(&self, context: &Context) -> bool {
        self.is_closing
            || context.is_closing
            || self.calls.waits.iter().any(|wait| wait.until == Until::AnotherLeads)
    }

    /// Whether a transfer of leadership is wanted. It needs fresh answers, and so heartbeats.
    pub(super) fn is_handing_over(&self, context: &Context) -> bool {
        self.must_hand_over(context)
            || self.has_resigned()
            || self.calls.waits.iter().any(|wait| matches!(wait.until, Until::Leads(_)))
            || self.leadership.as_ref().is_some_and(|leadership| leadership.offer.is_some())
    }

    fn hand_over(&mut self, context: &Context) {
        self.hand_over_among(|_| true, context);
    }

    /// On the leader: hands over to the voter with most of the log, if possible one that stays.
    /// Among equals, different groups choose different ones.
    pub(super) fn hand_over_among(
        &mut self,
        is_eligible: impl Fn(MemberId) -> bool,
        context: &Context,
    ) {
        let status = self.node.status();
        if !self.is_leader() || status.transferring_to.is_some() {
            return;
        }
        let candidates =
            self.applied.state.members.iter().filter(|member| {
                is_eligible(member.id) && self.may_transfer_to(member.id, context)
            });
        let rank = |member: &&Member| {
            (
                member.leaving.is_none(),
                progress_of(&status, member.id).map(|peer| peer.progress.match_index()),
                mix(self.tag.group.0 ^ mix(member.id.0)),
            )
        };
        if let Some(successor) = candidates.max_by_key(rank).and_then(|member| member.id.node()) {
            // If the node refuses, the caller tries again with the next tick.
            let _ = self.node.transfer_leader(successor);
        }
    }

    /// Without ticks the agreed time would grow old. It is computed when it is needed then.
    pub(super) fn forget_agreed_time(&mut self) {
        self.leadership.iter_mut().for_each(|leadership| leadership.agreed_offset = None);
    }

    fn agreed_offset(&self, context: &Context) -> Option<i128> {
        let own = offset_of(context.clocks.time, context.now());
        let voters = self.applied.configuration.voters();
        let offset = |voter: MemberId| {
            if voter == self.own {
                return Some(own);
            }
            context.peers.directory.connected(self.route_to(voter)?)?.clock_offset
        };
        let offsets = voters.iter().filter_map(|voter| offset((*voter).into())).collect();
        clock::agreed_offset(offsets, voters.len())
    }

    /// On the leader: the time for a new entry.
    pub(super) fn next_time(&mut self, context: &Context) -> u64 {
        let agreed = self.leadership.as_ref().and_then(|leadership| leadership.agreed_offset);
        let agreed = agreed.or_else(|| self.agreed_offset(context));
        self.applied.clock.next(
            context.clocks,
            agreed,
            clock::tolerance(context.election_timeout()),
        )
    }
}
