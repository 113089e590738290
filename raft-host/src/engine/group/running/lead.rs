//! The leader's duties. The leader monitors the members, and carries out membership changes in the
//! steps that `membership::changes` plans. It also computes the time for command timestamps: the
//! latest time that the clocks of a majority of the voters have reached.

use std::time::Duration;

use raftcore::{ConfChange, ConfChangeOutcome, Index, PeerStatus, Status};

use super::Running;
use super::hand_over::{HandOver, Reason};
use super::health::Contact;
use super::transfers::Transfers;
use crate::engine::commands::clock;
use crate::engine::context::Context;
use crate::engine::formats::command::{self, CommandKind, Origin, PartWriter};
use crate::engine::formats::decision::Decision;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::{FormatVersion, Protocol};
use crate::engine::ids::{FolderId, MemberId, Route};
use crate::engine::membership::changes::{Facts, Situation, Step};
use crate::engine::peers::{Peers, offset_of, tolerance};
use crate::engine::rules::invitations::{Action, Invitations, is_in_place};
use crate::engine::rules::view::GroupView;
use crate::engine::state::members::Member;

/// How long the leader waits for the other voters to respond before it decides on a member's
/// removal, in election timeouts.
const REMOVAL_ELECTION_TIMEOUTS: u32 = 2;

/// The leader's volatile state. It is dropped when the term ends.
#[derive(Default)]
pub(super) struct Leadership {
    term: u64,
    /// When this member became the leader.
    pub(super) since: Duration,
    /// How long this member has led in this term. Each tick adds one tick interval, so this clock
    /// falls behind real time when ticks are late.
    pub(super) clock: Duration,
    pub(super) contacts: Vec<(MemberId, Contact)>,
    /// Whether the leader should check if the next step of a membership change is due. `last_step`
    /// is the log index of the last step that the leader appended.
    should_plan: bool,
    last_step: Index,
    /// The index of the latest applied entry that requested or made a membership change, or began
    /// this term. A member that has stored this entry must have been alive after the entry was
    /// created. The leader needs such evidence before it removes a voter: a majority of the
    /// remaining voters must be alive.
    checkpoint: Index,
    /// The member whose removal is first in the queue of pending removals, and the time since which
    /// it has been first.
    removal: Option<(MemberId, Duration)>,
    pub(super) invitations: Invitations,
    pub(super) transfers: Transfers,
    pub(super) hand_over: HandOver,
    /// The cached time on which a majority of the voters' clocks agree. It is stored as an offset
    /// from this host's monotonic clock.
    agreed_offset: Option<i128>,
}

impl Leadership {
    pub(super) fn contact_mut(&mut self, member: MemberId) -> &mut Contact {
        let place = self.contacts.iter().position(|(known, _)| *known == member);
        let place = place.unwrap_or_else(|| {
            self.contacts.reserve_exact(1);
            self.contacts.push((member, Contact::default()));
            self.contacts.len() - 1
        });
        &mut self.contacts[place].1
    }
}

impl Running {
    /// Creates or drops the leader's state when the node's role has changed.
    pub(super) fn follow_role(&mut self, context: &mut Context) {
        let term = self.is_leader().then(|| self.term());
        if self.leadership.as_ref().map(|leadership| leadership.term) != term {
            let agreed_offset = self.agreed_offset(context);
            self.rest.on_role_changed(context);
            if term.is_some() {
                context.led.insert(self.tag.group);
            } else {
                context.led.remove(&self.tag.group);
                self.send_to_others(&GroupFrame::Wake, context);
            }
            self.leadership = term.map(|term| {
                Box::new(Leadership {
                    term,
                    since: context.now(),
                    should_plan: true,
                    agreed_offset,
                    ..Leadership::default()
                })
            });
        }
    }

    /// Called after applying an entry that may require the next step of a membership change.
    pub(super) fn plan_again(&mut self) {
        if let Some(leadership) = &mut self.leadership {
            leadership.should_plan = true;
            leadership.checkpoint = self.applied.position.index;
        }
    }

    pub(super) fn tick_leader(&mut self, context: &mut Context) {
        self.follow_role(context);
        if self.leadership.is_none() {
            return;
        }
        let agreed_offset = self.agreed_offset(context);
        let Some(leadership) = &mut self.leadership else { return };
        leadership.should_plan = true;
        leadership.agreed_offset = agreed_offset;
        let lacks_place =
            |it: &Member| it.id != self.own && !is_in_place(it, &context.peers.directory);
        // Send no invitations until this leader has caught up with its log, because its member
        // table may be stale until then. A stale table may not record the data folder of an
        // existing voter. The leader would mistake that voter for a joining host.
        if self.members().iter().any(lacks_place) && self.leading_term() > 0 {
            self.with_invitations(context, |invitations, group, peers| {
                invitations.tick(group, peers)
            });
        }
    }

    /// On the leader: passes an event to the rule for invitations, and does what the rule returns.
    pub(super) fn with_invitations<A: IntoIterator<Item = Action>>(
        &mut self,
        context: &mut Context,
        decide: impl FnOnce(&mut Invitations, &GroupView<'_>, &Peers) -> A,
    ) {
        let group = self.view(&self.applied, context);
        let Some(leadership) = &mut self.leadership else { return };
        for action in decide(&mut leadership.invitations, &group, &context.peers) {
            match action {
                Action::Invite(to, member) => {
                    let own = &context.settings.hashes;
                    let hashes = (!own.members.is_empty()).then(|| own.clone());
                    let invitation = GroupFrame::Invite { member, hashes };
                    context.peers.send_to_group(to, self.tag, invitation);
                }
                Action::Plan => leadership.should_plan = true,
                Action::Warn(reason) => context.warn(self.tag.group, reason),
            }
        }
    }

    /// Executes the next step of a membership change, if one may be due.
    pub(super) fn lead(&mut self, context: &mut Context) {
        if self.is_leader() && self.must_hand_over(context) {
            self.hand_over(Reason::Requested, context);
        }
        let Some(leadership) = self.leadership.as_mut().filter(|it| it.should_plan) else {
            return;
        };
        leadership.should_plan = false;
        let applied = self.applied.position;
        let last_step = leadership.last_step;
        if last_step > applied.index || self.applied.configuration.is_joint() {
            return;
        }
        let status = self.node.status();
        self.prepare_plan(context);
        let step = if applied.term.0 == self.term() {
            self.plan(&status, context, |situation| situation.next_step())
        } else if status.last_index == applied.index.next() {
            // This member has just become leader, and its empty entry is the only unapplied one.
            // Raise the group's data format version without waiting for that entry to be applied. A
            // new group then uses the new version from its first command on.
            self.plan(&status, context, |situation| situation.raise_version())
        } else {
            None
        };
        if let Some(step) = step {
            self.wake(context);
            self.take(step, context);
        }
    }

    /// Updates the inputs for planning the next membership change: how long the oldest removal has
    /// been pending, and which hosts have accepted an invitation to join.
    fn prepare_plan(&mut self, context: &Context) {
        let Some(leadership) = &mut self.leadership else { return };
        let now = context.now();
        let members = &self.applied.state.members;
        let first = members.leaving().first().map(|member| member.id);
        let since = leadership.removal.filter(|(member, _)| Some(*member) == first);
        leadership.removal = since.or(first.map(|member| (member, now)));
        leadership.invitations.forget_placed(members);
    }

    /// On the leader: plans the next step of a membership change with the planner `decide`.
    pub(super) fn plan(
        &self,
        status: &Status,
        context: &Context,
        decide: fn(&Situation<'_>) -> Option<Step>,
    ) -> Option<Step> {
        let state = &self.applied.state;
        let timeout = context.election_timeout();
        // A voter is removed only if a majority of the remaining voters is live. Otherwise the
        // removal waits, and the leader may refuse it once it is overdue. A learner that is about
        // to become a voter could complete that majority. So allow more time if there is such a
        // learner.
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
        let wanted_format = self.machine.as_ref().map(|machine| machine.wanted_format);
        decide(&Situation {
            leader: self.own,
            version: state.version,
            wanted_version: wanted_format.or(self.work.wanted_format).unwrap_or(state.version),
            members: &state.members,
            configuration: &self.applied.configuration,
            facts: &|member| self.facts_of(member, status, context),
            awaits_hosts: self.awaits_hosts,
            is_removal_overdue: since.is_some_and(|(_, since)| context.now() - since >= patience),
        })
    }

    /// On the leader: the match index of a member.
    pub(super) fn match_index(&self, member: MemberId) -> Index {
        let status = self.node.status();
        member.progress_in(&status.progress).map_or(Index::ZERO, |peer| peer.progress.match_index())
    }

    fn facts_of(&self, member: &Member, status: &Status, context: &Context) -> Facts {
        let health = self.health_of(member, context);
        let Some(leadership) = self.leadership.as_ref().filter(|_| member.id != self.own) else {
            let supports = Some((context.disk.id(), Protocol::LATEST));
            return Facts {
                health,
                has_last_step: true,
                is_connected: true,
                supports,
                invitee: None,
            };
        };
        let route = self.route_of(member);
        let version = self.applied.state.version;
        let directory = &context.peers.directory;
        let link = directory.link(route).filter(|_| route.folder.is_some());
        let is_connected = leadership.invitations.is_connected(member.id, route, directory);
        let has_last_step =
            |peer: &PeerStatus| peer.progress.match_index() >= leadership.checkpoint;
        Facts {
            health,
            has_last_step: is_connected
                && health.is_running()
                && member.id.progress_in(&status.progress).is_some_and(has_last_step),
            is_connected,
            supports: link.map(|link| (link.folder, link.protocol)),
            invitee: leadership.invitations.offered_folder(member, route, version, &context.peers),
        }
    }

    /// Proposes one step of a membership change. If the Raft node rejects it, the leader chooses a
    /// step again on the next tick.
    fn take(&mut self, step: Step, context: &mut Context) {
        let is_appended = match step {
            Step::HandOver => {
                self.hand_over(Reason::Requested, context);
                false
            }
            Step::Bind(bindings) => self.append_bindings(&bindings, context),
            Step::RaiseVersion(version, bindings) => {
                (bindings.is_empty() || self.append_bindings(&bindings, context))
                    && self.append_raise(version, context)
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
            leadership.last_step = self.node.last_position().index;
        }
    }

    fn append_raise(&mut self, version: FormatVersion, context: &mut Context) -> bool {
        match (version >= FormatVersion::THREE).then(|| context.new_random_seed()).transpose() {
            Ok(seed) => self.node.propose(Decision::RaiseVersion(version, seed).encode()).is_ok(),
            Err(error) => {
                let reason = format!("the system has no random numbers for the group: {error}");
                self.warn(context, reason);
                false
            }
        }
    }

    /// On the leader: proposes to record which data folder each listed member uses. `bindings`
    /// pairs each member with the id of its folder. The group may still use format version 1 at
    /// this point. So each pair is written as a `Register` command, which that version already has.
    fn append_bindings(
        &mut self,
        bindings: &[(MemberId, FolderId)],
        context: &mut Context,
    ) -> bool {
        let entry = command::begin_entry(self.next_time(context), 0);
        let mut part = PartWriter::after(entry, Origin(context.random()), 1);
        for (member, folder) in bindings {
            part.push(CommandKind::Register, &command::register(*member, *folder, None, None));
        }
        self.node.propose(part.finish()).is_ok()
    }

    /// Clears `agreed_offset`, the cached offset between this host's monotonic clock and the time
    /// that a majority of the voters agree on. The cache would go stale while the group is idle and
    /// not ticked. Without the cache, the offset is computed on demand.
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
            Some(context.peers.directory.connected(self.route_to(voter)?)?.clock_offset)
        };
        let offsets = voters.iter().filter_map(|voter| offset((*voter).into())).collect();
        clock::agreed_offset(offsets, voters.len())
    }

    /// On the leader: the timestamp for a new entry.
    pub(super) fn next_time(&mut self, context: &Context) -> u64 {
        let agreed = self.leadership.as_ref().and_then(|leadership| leadership.agreed_offset);
        let agreed = agreed.or_else(|| self.agreed_offset(context));
        self.clock.next(context.clocks, agreed, tolerance(context.election_timeout()))
    }
}
