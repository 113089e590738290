//! `Running`, a group in which this host is a running member. This file defines its fields. The
//! other files act on the Raft node, the storage and the network, often as a type in
//! `engine::rules` has decided.
//!
//! | file | subject |
//! |---|---|
//! | `start` | creating the node and the state from storage |
//! | `turn` | the order in which the node gets new work, in each turn |
//! | `tick` | what happens on each tick, and what an idle group does instead |
//! | `receive` | frames and messages from other hosts |
//! | `propose` | sending commands to the leader |
//! | `registration` | recording this member's folder, address and metadata in the member table |
//! | `ready` | handling the node's Ready |
//! | `machine` | the next task of the state machine |
//! | `paging` | committed entries that wait for memory |
//! | `apply` | applying committed entries |
//! | `deadline_timer` | the timer that a state machine can set |
//! | `lead` | how the leader invites hosts, changes the membership and timestamps commands |
//! | `log` | the log as the Raft node reads it |
//! | `hand_over` | when a leader transfers leadership, and to whom |
//! | `failover` | replacing a leader whose process has ended |
//! | `rejoin` | taking a new Raft node id after being removed and added again while unreachable |
//! | `snapshots` | saving and restoring the state |
//! | `transfers` | sending the state to members |
//! | `on_demand` | who needs a whole snapshot, if the group stores stubs |
//! | `damage` | checking the stored snapshot, and replacing an unreadable one |
//! | `health` | a member's own health, and the leader's view of all members |
//! | `backlog` | the bound for entries that wait for the state machine |
//! | `repairs` | reports for `upgrade` and `verify`; failed and skipped commands |
//! | `after_crash` | finding out after a crash whether a command caused it |
//! | `after_restore` | the wait of a restored group for a majority of its hosts |
//! | `invariants` | what must hold after every turn |
//! | `report` | status and events |
//! | `calls` | calls that wait for a condition of the group, and the timeouts of all calls |

mod after_crash;
mod after_restore;
mod apply;
mod backlog;
mod calls;
mod damage;
mod deadline_timer;
mod failover;
mod hand_over;
mod health;
mod invariants;
mod lead;
mod log;
mod machine;
mod on_demand;
mod paging;
mod propose;
mod ready;
mod receive;
mod registration;
mod rejoin;
mod repairs;
mod report;
mod snapshots;
mod start;
mod tick;
mod transfers;
mod turn;
mod verdicts;

use std::time::Duration;

use raftcore::{Index, Node, RoleKind, StorageApply};
use raftcore_log::GroupStorage;

use crate::engine::commands::Calls;
use crate::engine::commands::clock::GroupClock;
use crate::engine::context::Context;
use crate::engine::formats::command::CommandKind;
use crate::engine::formats::frame::GroupFrame;
use crate::engine::formats::records::Founders;
use crate::engine::ids::{Endpoint, GroupTag, HostId, MemberId, Route};
use crate::engine::machine::Machine;
use crate::engine::peers::directory::Listing;
use crate::engine::rules::digests::Digests;
use crate::engine::rules::failover::Failover;
use crate::engine::rules::replies::{Confirmation, Replies};
use crate::engine::rules::rest::Rest;
use crate::engine::rules::returns::Returns;
use crate::engine::rules::skips::Skips;
use crate::engine::rules::waits::Until;
use crate::engine::snapshots::schedule::Schedule;
use crate::engine::state::applied::Applied;
use crate::engine::state::members::{Member, Members};
use crate::types::error::number_answer;
use backlog::Backlog;
use deadline_timer::DeadlineTimer;
use hand_over::Backoff;
pub(crate) use hand_over::Reason;
use health::OwnHealth;
use lead::Leadership;
use log::NodeLog;
use machine::MachineWork;
use on_demand::OnDemand;
use paging::Paging;
use ready::Replication;
use report::Reported;

pub(crate) struct Running {
    tag: GroupTag,
    /// The member number (Raft node id) that this host has in the group.
    own: MemberId,
    /// Index of the last entry that was appended to this log to recover from a lost quorum. The
    /// member table is valid only once that entry is applied.
    recovered_at: Index,
    /// Whether the group was restored here, and serves nothing yet: see `after_restore`.
    pub(crate) awaits_hosts: bool,
    /// Whether `awaits_hosts` was set when this member started.
    was_restored: bool,
    storage: GroupStorage,
    node: Node<NodeLog>,
    routes: Routes,
    replication: Replication,
    /// The state that only a leader needs. `None` unless this host leads the group.
    leadership: Option<Box<Leadership>>,
    slowness: Backoff,
    failures: Backoff,
    returns: Returns,
    /// The state machine. `None` while it is lent to a job, for example to apply entries.
    machine: Option<Machine>,
    work: MachineWork,
    applied: Applied,
    clock: GroupClock,
    /// Committed entries that wait to be applied. The Raft node hands out at most about 1 MiB of
    /// unapplied entries. Later committed entries stay in the log until these are applied.
    to_apply: Vec<StorageApply>,
    paging: Paging,
    pub(super) calls: Calls,
    pub(crate) snapshots: Schedule,
    on_demand: OnDemand,
    timers: Timers,
    deadline_timer: DeadlineTimer,
    rest: Rest,
    failover: Option<Box<Failover>>,
    health: OwnHealth,
    backlog: Backlog,
    confirmations: Replies<Confirmation>,
    reported: Reported,
    skips: Skips,
    /// The number of the command on which the state machine failed before this member was
    /// restarted. Cleared once the member has advanced past that command.
    failed: Option<u64>,
    digests: Digests,
    /// Whether the application is closing the group.
    is_closing: bool,
}

/// Fallback routes, which say on which host and data folder a member runs. They are used while the
/// replicated member table does not yet hold the id of a member's data folder.
#[derive(Default)]
struct Routes {
    founders: Founders,
    /// Members that are not in this host's member table yet, but have already sent it messages.
    /// This happens when this host has not yet applied the entry that adds a member. Each pair
    /// holds the member's id and the route on which its messages arrived.
    newer: Vec<(MemberId, Route)>,
    /// Keeps the other members registered in the host's table of peers, so that it dials them.
    listed: Vec<Listing>,
    /// The addresses of the initial members, if the application passed a member list for this
    /// particular group. An address is dropped once the member table has an address for that host,
    /// or once the member is removed.
    first_members: Vec<Listing>,
}

#[derive(Default)]
struct Timers {
    /// After a restart, the Raft node neither sends nor receives messages until this time. This
    /// host's data folder could be an outdated copy, and the node must not vote from one. Other
    /// hosts detect such a copy in the connection handshake, which takes place outside Raft. The
    /// pause leaves time for those handshakes. It ends early once this host has connected to, or
    /// tried to dial, every other member.
    muted_until: Option<Duration>,
    /// The number of ticks until this founder campaigns in the first election. The founders
    /// campaign at staggered times.
    first_election: Option<u32>,
    /// Proposals pause until this time, because the last proposal was refused.
    propose_after: Duration,
    /// Until this time, a late command is not blamed on the load, because something else has just
    /// held up the group.
    interrupted_until: Duration,
    register_after: Duration,
    is_registered: bool,
}

impl Running {
    pub(crate) const fn tag(&self) -> GroupTag {
        self.tag
    }

    pub(crate) const fn storage(&self) -> &GroupStorage {
        &self.storage
    }

    /// Whether the group has work that can run immediately.
    pub(crate) fn has_work(&self, context: &Context) -> bool {
        let may_propose = self.replication.holds_commands && context.disk.background.is_none();
        self.may_apply(context) || self.node.has_ready() || may_propose
    }

    pub(crate) fn is_leader(&self) -> bool {
        self.node.soft_state().role == RoleKind::Leader
    }

    pub(super) const fn is_restoring(&self) -> bool {
        self.work.is_restoring
    }

    /// Whether this host can close without waiting for a new leader. That is the case if another
    /// member leads the group, or if the leader is the only voter.
    pub(crate) fn has_successor(&self) -> bool {
        let is_only_voter = self.applied.configuration.voters().len() == 1;
        self.node.soft_state().leader.is_some() && (!self.is_leader() || is_only_voter)
    }

    /// Marks the group as closing, so that it hands over leadership. Returns whether this member
    /// leads.
    pub(super) fn begin_closing(&mut self, context: &Context) -> bool {
        self.is_closing = true;
        self.wake(context);
        self.is_leader()
    }

    /// The current term if this member leads and has caught up; otherwise zero.
    fn leading_term(&self) -> u64 {
        let is_current = self.applied.position.term.0 == self.term() && !self.work.is_restoring;
        if self.is_leader() && is_current { self.term() } else { 0 }
    }

    fn voters(&self) -> impl Iterator<Item = &Member> {
        let members = self.members().iter();
        members.filter(|member| member.votes_in(&self.applied.configuration))
    }

    /// The member that runs at this endpoint, according to the member table.
    fn member_at(&self, endpoint: Endpoint) -> Option<MemberId> {
        let mut members = self.members().iter();
        members.find(|member| self.route_of(member).leads_to(endpoint)).map(|member| member.id)
    }

    const fn term(&self) -> u64 {
        self.node.hard_state().term.0
    }

    const fn commit(&self) -> Index {
        self.node.hard_state().commit
    }

    /// The last committed entry that need not wait for this member's sync.
    fn last_appliable(&self) -> Index {
        self.node.backlog().end.prev()
    }

    const fn applied_index(&self) -> Index {
        self.applied.position.index
    }

    fn last_index(&self) -> Index {
        self.node.last_position().index
    }

    const fn members(&self) -> &Members {
        &self.applied.state.members
    }

    fn send_frame(&self, context: &mut Context, to: impl Into<Route>, frame: GroupFrame) {
        context.peers.send_to_group(to, self.tag, frame);
    }

    fn warn(&self, context: &mut Context, reason: impl Into<String>) {
        context.warn(self.tag.group, reason);
    }

    /// Whether `peer` is a member whose current address may be in entries that are not applied yet.
    pub(crate) fn may_lack_address_of(&self, peer: HostId) -> bool {
        let is_member = self.members().iter().any(|it| it.host == peer) || self.is_led_from(peer);
        let may_lag = self.health.leader_commit.is_none_or(|commit| self.applied_index() < commit);
        is_member && may_lag && !self.is_leader()
    }

    fn leader(&self) -> Option<Route> {
        self.route_to(self.node.soft_state().leader?.into())
    }

    /// Returns the host and data folder to which frames for `member` are sent. The member table may
    /// not list the data folder of a founder yet. The route then names the folder that the founder
    /// had when the group was created.
    fn route_of(&self, member: &Member) -> Route {
        let is_founder = member.id == member.host.as_founder();
        let first = || self.routes.founders.folder_of(member.host).filter(|_| is_founder);
        Route { host: member.host, folder: member.folder.or_else(first) }
    }

    fn route_to(&self, id: MemberId) -> Option<Route> {
        if let Some(member) = self.members().get(id) {
            return Some(self.route_of(member));
        }
        let newer = self.routes.newer.iter().find(|(member, _)| *member == id);
        let host = HostId(id.0);
        let founders = &self.routes.founders;
        let founder =
            || founders.contains(host).then(|| Route { host, folder: founders.folder_of(host) });
        newer.map(|(_, route)| *route).or_else(founder)
    }

    /// For each other member, yields its route and the address that the replicated member table
    /// lists for it.
    fn others(&self) -> impl Iterator<Item = (Route, Option<&str>)> {
        let own_host = self.members().get(self.own).map(|own| own.host);
        let others = self.members().iter();
        let others =
            others.filter(move |member| member.id != self.own && Some(member.host) != own_host);
        others.map(|member| (self.route_of(member), member.address.as_deref()))
    }

    /// Whether the Raft node is still in its pause after a restart, during which it sends and
    /// receives no messages. See `Timers::muted_until` for the reason.
    fn is_muted(&mut self, context: &Context) -> bool {
        let Some(until) = self.timers.muted_until else { return false };
        let knows_members = self.applied_index() >= self.commit();
        let were_all_tried =
            || self.others().all(|(route, _)| context.peers.directory.was_tried(route));
        if context.now() >= until
            || knows_members && !context.have_members_changed && were_all_tried()
        {
            self.timers.muted_until = None;
        }
        self.timers.muted_until.is_some()
    }

    /// Shuts down the Raft node. If this member was removed from the group, the pending calls that
    /// requested its removal succeed.
    pub(super) fn into_parts(
        mut self,
        is_removed: bool,
        context: &mut Context,
    ) -> (Calls, Option<Machine>) {
        context.led.remove(&self.tag.group);
        self.backlog.clear(context);
        self.send_last_health_report(context);
        context.pages.give_back(self.tag.group, self.paging.bytes);
        self.send_to_others(&GroupFrame::Wake, context);
        if is_removed {
            let own = self.own;
            let host = context.host().0.to_le_bytes();
            let answer = number_answer(own.0);
            self.calls.proposals.answer_in_flight(
                CommandKind::RemoveMember,
                &host,
                &answer,
                &mut context.out,
            );
            self.calls.waits.answer(Until::Removed(own), &answer, &mut context.out);
        }
        (self.calls, self.machine)
    }
}
