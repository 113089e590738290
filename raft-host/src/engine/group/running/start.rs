//! Creates a member's node and state from storage.

use bytes::Bytes;
use raftcore::{Config, Membership, Node, Peer, Snapshot, Storage};
use raftcore_log::GroupStorage;

use super::log::{NodeLog, configuration_at};
use super::machine::MachineWork;
use super::{Replication, Routes, Running, Timers};
use crate::engine::commands::Calls;
use crate::engine::context::{Context, TICKS_PER_ELECTION};
use crate::engine::failure::Failure;
use crate::engine::formats::command::Origin;
use crate::engine::formats::founding::View;
use crate::engine::formats::frame::Frame;
use crate::engine::formats::records::{Founders, GroupRecords, MemberIdentity};
use crate::engine::formats::recovery::Continued;
use crate::engine::formats::repairs::Repairs;
use crate::engine::group::started_answer;
use crate::engine::ids::{Endpoint, FolderId, GroupId, GroupTag};
use crate::engine::machine::Machine;
use crate::engine::peers::directory::Listing;
use crate::engine::rules::replies::Replies;
use crate::engine::rules::skips::Skips;
use crate::engine::snapshots::header::{Mark, Owner};
use crate::engine::snapshots::schedule::{Kind, Stored};
use crate::engine::state::prefix;

/// After a restart, a member sends and receives no Raft messages for up to this many election
/// timeouts. That gives the other hosts time to check that its data folder is not an outdated copy.
const MUTED_ELECTION_TIMEOUTS: u32 = 2;

/// The number of ticks between the campaigns of successive founders in the first election.
const TICKS_BETWEEN_FOUNDERS: u32 = 4;

/// A durable state machine persists a `Mark` (the host's metadata) together with its state. Returns
/// that mark if the persisted state is at least as new as `snapshot`.
fn usable_mark(
    machine: &mut Machine,
    (folder, member_identity): (FolderId, MemberIdentity),
    storage: &GroupStorage,
    snapshot: &Snapshot,
) -> Result<Option<Mark>, Failure> {
    let Some(mark) = machine.stored_mark.take().map(|mark| *mark).transpose()? else {
        return Ok(None);
    };
    let mark = Mark::decode(&mark).ok_or(Failure::UnknownMark)?;
    if let Some(group) = mark.group.filter(|group| group.0 != storage.id()) {
        return Err(Failure::StateOfGroup(group));
    }
    let is_own = mark.owner == Owner::new(folder, member_identity.member);
    // Also accept state that this host persisted as an earlier member of the same group. A host
    // gets a new member id when it rejoins, but its state machine may keep the old state. That
    // state is valid only if the host also kept its log. The check of `storage.term` below ensures
    // this: it looks for the state's last applied entry in the log. A host that lost its log starts
    // with an empty one, and fails that check.
    let is_former = |old: &MemberIdentity| {
        old.identity == member_identity.identity && mark.owner == Owner::new(folder, old.member)
    };
    if !is_own && !GroupRecords::read(storage)?.tombstones.iter().any(is_former) {
        return Err(Failure::ForeignState);
    }
    machine.check_supported(mark.state.machine_version)?;
    let state = mark.position.index;
    if state < snapshot.index() {
        return Ok(None);
    }
    if storage.term(state) != Ok(mark.position.term) {
        let log = storage.last_index()?;
        return Err(if is_own {
            Failure::StateAhead { state, log }
        } else {
            Failure::ForeignState
        });
    }
    Ok(Some(mark))
}

impl Running {
    /// Starts a member from the newer of two stored states: the state that a durable state machine
    /// has persisted, and the snapshot. On success, takes the state machine out of `machine`.
    pub(crate) fn start(
        storage: GroupStorage,
        member_identity: MemberIdentity,
        founders: Founders,
        machine: &mut Option<Machine>,
        context: &mut Context,
    ) -> Result<Box<Self>, Failure> {
        let snapshot = storage.snapshot()?;
        // Data written in format version 1 may have a stored Raft configuration that is older than
        // the snapshot. Replace such a configuration with the snapshot's.
        if storage.membership_index()? < snapshot.index() {
            storage.set_conf_state(snapshot.index(), snapshot.conf_state.clone())?;
        }
        let owner = (context.disk.id(), member_identity);
        let mark = machine.as_mut().map(|machine| usable_mark(machine, owner, &storage, &snapshot));
        let mark = mark.transpose()?.flatten();
        let mut config = Config::new(member_identity.member.0, context.random());
        config.election_timeout_ticks = TICKS_PER_ELECTION;
        config.applied = mark.as_ref().map_or(snapshot.index(), |mark| mark.position.index);
        config.membership_index = Some(storage.membership_index()?);
        config.async_storage_writes = true;
        config.max_inflight_bytes = 32 << 20;
        config.forward_proposals = false;
        // The Raft node needs no snapshot timeout, because the host reports the outcome of every
        // snapshot transfer.
        config.snapshot_timeout_ticks = 0;
        let mut node = Node::new(&config, NodeLog::new(&storage))?;
        if storage.last_index()?.0 == 0 && !founders.0.is_empty() {
            let nodes = founders.hosts().filter_map(|host| host.as_founder().node());
            node.bootstrap(
                &nodes.map(|id| Peer { id, context: Bytes::new() }).collect::<Vec<_>>(),
            )?;
        }
        let is_restart = context.disk.incarnation().start > 1;
        let muted_until = is_restart.then(|| context.after_timeouts(MUTED_ELECTION_TIMEOUTS));
        let Repairs { skipped, failed } = Repairs::read(&storage)?;
        let commit = node.hard_state().commit;
        let work = MachineWork::after_start(&storage, commit, context)?;
        let awaits_hosts = GroupRecords::read(&storage)?.awaits_hosts;
        let mut running = Box::new(Self {
            tag: GroupTag { group: GroupId(storage.id()), identity: member_identity.identity },
            own: member_identity.member,
            recovered_at: Continued::read(&storage)?.map(|it| it.appended).unwrap_or_default(),
            awaits_hosts,
            was_restored: awaits_hosts,
            storage,
            node,
            routes: Routes { founders, ..Routes::default() },
            replication: Replication::new(commit),
            leadership: None,
            slowness: Default::default(),
            failures: Default::default(),
            returns: Default::default(),
            machine: machine.take(),
            applied: Default::default(),
            clock: Default::default(),
            work,
            to_apply: Vec::new(),
            paging: Default::default(),
            calls: Calls::new(Origin(context.random())),
            snapshots: Default::default(),
            on_demand: Default::default(),
            timers: Timers { muted_until, ..Timers::default() },
            deadline_timer: Default::default(),
            rest: Default::default(),
            failover: None,
            health: Default::default(),
            backlog: Default::default(),
            confirmations: Replies::NONE,
            reported: Default::default(),
            skips: Skips::new(skipped),
            failed: failed.map(|failed| failed.command),
            digests: Default::default(),
            is_closing: false,
        });
        let may_be_durable = running.machine.as_ref().is_some_and(|it| it.may_be_durable);
        running.set_stores_stubs(context.settings.options.snapshots_on_demand && may_be_durable);
        let loaded = match mark {
            Some(mark) => running.continue_from(mark, &snapshot, context),
            None if snapshot.is_empty() => Ok(()),
            None => running.restore(&snapshot, running.storage.open_snapshot(&snapshot), context),
        };
        let loaded = loaded.and_then(|()| running.expect_verdicts());
        loaded.inspect_err(|_| *machine = running.machine.take())?;
        Ok(running)
    }

    /// Resumes the member at `mark`, for a state machine that persists its own state. `mark` gives
    /// the last entry that the persisted state includes.
    fn continue_from(
        &mut self,
        mark: Mark,
        snapshot: &Snapshot,
        context: &mut Context,
    ) -> Result<(), Failure> {
        let Mark { owner, position, state, may_have_stub, verdicts, .. } = mark;
        self.work.has_former_mark = owner != Owner::new(context.disk.id(), self.own);
        let configuration: Membership = configuration_at(&self.storage, snapshot, position.index)?;
        let entries = position.index.since(snapshot.index());
        // Ignore a failure to open the snapshot: it does not matter until a member needs the
        // snapshot.
        let reader = self.storage.open_snapshot(snapshot).ok();
        let bytes = reader.as_ref().map_or(0, raftcore_log::SnapshotReader::bytes);
        // The log is measured, because the count in the mark starts at zero when a snapshot begins,
        // even one that is never stored. The replay counts the entries after the mark.
        let payload_bytes = self.storage.payload_bytes(snapshot.index(), position.index)?;
        // A snapshot that cannot be read now must not be sent later if it may be a stub.
        let is_stub = reader.and_then(|mut it| prefix::is_stub(&mut it).ok());
        let is_stub = is_stub.unwrap_or(may_have_stub && !snapshot.is_empty());
        let kind = if is_stub { Kind::Stub } else { Kind::Whole };
        let stored = Stored { index: snapshot.index(), bytes, kind, ..Stored::default() };
        self.snapshots.on_loaded(stored, entries, payload_bytes);
        self.set_deadline(self.machine.as_ref().and_then(|machine| machine.deadline));
        self.clock.observe(state.time, context.now());
        self.applied.position = position;
        self.applied.state = state;
        self.applied.verdicts = verdicts;
        self.applied.configuration = configuration;
        self.list_members(context);
        self.stagger_snapshots();
        Ok(())
    }

    pub(crate) fn answer_founding_query(&self, asker: Endpoint) -> View {
        started_answer(self.tag.identity, asker, self.members(), &self.routes.founders)
    }

    /// Remembers the addresses of this group's initial members, for use until the replicated member
    /// table has those addresses.
    pub(crate) fn keep_first_members(
        &mut self,
        first_members: Vec<Listing>,
        context: &mut Context,
    ) {
        self.routes.first_members = first_members;
        self.list_members(context);
    }

    /// Called when this host has become a member. If it is an initial member, schedules its first
    /// campaign. The group id decides which initial member campaigns first, so that leaders are
    /// spread across hosts.
    pub(crate) fn on_founded(&mut self) {
        let founders = &self.routes.founders;
        let place = founders.hosts().position(|host| host.as_founder() == self.own);
        self.timers.first_election = place.map(|place| {
            let turn = (place as u64).wrapping_add(self.tag.group.0.wrapping_sub(1));
            (turn % founders.0.len() as u64) as u32 * TICKS_BETWEEN_FOUNDERS
        });
    }

    /// Notifies the other founders that this host has started the new group.
    pub(crate) fn announce_first_start(&self, context: &mut Context) {
        for founder in self.routes.founders.others(context.host()) {
            let view = self.answer_founding_query(founder);
            context.send_after_sync(founder, Frame::FoundingAnswer { group: self.tag.group, view });
        }
    }
}
