//! The public API of a node: its calls, the checks on the caller, taking and advancing a Ready, and
//! the faulted state. The rules of the protocol are in the other modules.

mod backlog;
mod ready;
mod recovery;
mod restart;
mod storage_work;

use std::collections::{BTreeSet, VecDeque};

use bytes::Bytes;

use crate::config::{Config, ReadOnly};
use crate::context::Context;
use crate::core::{Core, Observer};
use crate::entry::{Entry, EntryKind};
use crate::error::{ConfigError, Error, Fault, Misuse, Refusal};
use crate::founding::{BOOTSTRAP_TERM, Founding};
use crate::ids::{Index, NodeId, Position, Term};
use crate::log::{Log, Storage};
use crate::membership::{AnyConfChange, ConfChange, ConfChangeKind, ConfChangeV2, Membership};
use crate::message::Message;
use crate::metrics::Metrics;
use crate::proposal::{ConfChangeOutcome, Proposed};
use crate::ready::Ready;
use crate::reconfiguration::AppliedConfChange;
use crate::role::{Leader, Raft, Role};
use crate::snapshot::SnapshotStatus;
use crate::state::{HardState, Peer, SoftState};
use crate::status::{BasicStatus, Status};
use crate::wire::{self, prior_membership};

/// The longest payload that can be proposed: the wire counts lengths in 31 bits in some languages.
const MAX_PAYLOAD_BYTES: usize = (i32::MAX as usize) - (1 << 16);

/// One member of a Raft group.
///
/// A node decides; it does no I/O, reads no clock and starts no thread. The application drives it
/// by these calls, from one thread at a time:
///
/// 1. make it: [`new`](Self::new), and [`bootstrap`](Self::bootstrap) for a new group;
/// 2. tell it what happens: [`tick`](Self::tick) at a steady pace, [`step`](Self::step) for every
///    message from a peer, [`propose`](Self::propose) and the other requests of the application;
/// 3. whenever [`has_ready`](Self::has_ready): take the [`ready`](Self::ready), do what it says in
///    the order it says, and [`advance`](Self::advance);
/// 4. look: [`status`](Self::status), [`metrics`](Self::metrics), and an
///    [observer](Self::set_observer) for what happens inside.
///
/// No call panics. A call that returns an error left the node as it was, except that a message of
/// a higher term still ends the present one, that a heartbeat beyond the log still counts as word
/// from the leader, and that the node remembers a [`Refusal::MixedFounding`]. [`Error::Faulted`]
/// alone is final.
pub struct Node<S: Storage> {
    raft: Raft<S>,
    fault: Option<Box<Fault>>,
    ready_state: ReadyState,
    /// What the last Ready said, or one before it.
    last_soft_state: SoftState,
    #[cfg(debug_assertions)]
    last_hard_state: HardState,
    ready_count: u64,
    outstanding: Outstanding,
    /// With asynchronous storage writes: how many responses were attached to a write, and which are
    /// still to come.
    response_count: u64,
    awaited_responses: VecDeque<u64>,
    /// The buffers of the Ready that was advanced last.
    spare: Option<Ready>,
}

/// Whether a Ready can be taken.
#[derive(Clone, Copy, PartialEq)]
enum ReadyState {
    /// The last one was advanced.
    Free,
    /// One was handed out and not advanced yet.
    Outstanding,
    /// Its `advance` failed, and it is to be handed out again.
    Returned,
    /// The node has stopped.
    Faulted,
}

/// What becomes true when the outstanding Ready is advanced.
#[derive(Debug, Default)]
struct Outstanding {
    /// The term in which it was made.
    term: Term,
    /// What must be in the storage by then: the log's last entry, index zero if all of the log was
    /// durable, and the snapshot.
    written: Position,
    snapshot: Option<Position>,
    /// How much of a leader's `uncommitted_bytes` its committed entries are.
    uncommitted_bytes: u64,
    /// This node's messages to itself.
    own_messages: Vec<Message>,
    /// The Ready itself, when an `advance` failed and it is to be handed out again.
    returned: Option<Ready>,
}

impl<S: Storage> Node<S> {
    /// Makes a node from its configuration and what is stored: a first start and a restart are
    /// the same.
    ///
    /// # Errors
    /// [`Misuse::Config`] when the configuration is impossible or contradicts what is stored,
    /// [`Error::Storage`] when the storage cannot be read.
    pub fn new(config: &Config, mut storage: S) -> Result<Self, Error> {
        let settings = config.settings()?;
        if let Some(index) = config.membership_index {
            storage.before_start(index);
        }
        let (hard_state, conf_state) = storage.initial_state()?;
        let membership = Membership::from_conf_state(&conf_state)
            .map_err(|error| Error::from(ConfigError::StoredMembership(error)))?;
        let mut log = Log::open(storage, &hard_state, config)?;
        let mut founding = Founding::at_start(settings.id, &membership, &hard_state, &mut log);
        let start = restart::membership_at_applied(&settings, membership, &mut founding, &mut log)?;
        log.storage.on_start(start.stored_index);
        log.storage.on_membership(&start.membership, start.stored_index.next()..=start.index);
        let mut core = Core::new(settings, config.seed, log, start.membership);
        core.founding = founding;
        core.recover(&hard_state);
        if let Some(warning) = start.warning {
            core.keep_for_observer(warning);
        }
        // Changes up to there are handed out again, if they are not applied yet, and not repeated.
        core.restored = start.index;
        if !hard_state.is_empty() {
            // It may have answered a leader right before it stopped.
            core.since_leader = 0;
        }
        let raft = Raft { core, role: Role::Follower };
        let mut node = Self {
            last_soft_state: raft.soft_state(),
            #[cfg(debug_assertions)]
            last_hard_state: raft.core.hard_state(),
            ready_state: ReadyState::Free,
            raft,
            fault: None,
            ready_count: 0,
            outstanding: Outstanding::default(),
            response_count: 0,
            awaited_responses: VecDeque::new(),
            spare: None,
        };
        node.debug_check();
        Ok(node)
    }

    /// Founds a new group on an empty storage: the log begins with an entry for each member that
    /// adds it, committed at once. Every member of the group is to be bootstrapped with the same
    /// list; who joins later is not bootstrapped at all. If the other founders take their members
    /// from the storage instead, this node refuses their leader: [`Refusal::MixedFounding`].
    ///
    /// # Errors
    /// [`Misuse::AlreadyBootstrapped`], [`Misuse::NoPeers`], or [`Misuse::DuplicatePeer`].
    pub fn bootstrap(&mut self, peers: &[Peer]) -> Result<(), Error> {
        self.check_fault()?;
        if self.raft.core.log.last_index() != Index::ZERO {
            return Err(Misuse::AlreadyBootstrapped.into());
        }
        if peers.is_empty() {
            return Err(Misuse::NoPeers.into());
        }
        let mut ids = BTreeSet::new();
        if let Some(twice) = peers.iter().find(|peer| !ids.insert(peer.id)) {
            return Err(Misuse::DuplicatePeer(twice.id.get()).into());
        }
        let raft = &mut self.raft;
        // If the storage has members that the list lacks, the first entry names them too.
        let stored = &raft.core.membership;
        let mut prior = stored.members().any(|id| !ids.contains(&id)).then(|| stored.clone());
        raft.core.founding.on_bootstrap();
        // The node may have voted in a later term already.
        raft.become_follower(raft.core.term().max(BOOTSTRAP_TERM), None);
        for peer in peers {
            let (node, context) = (peer.id.get(), peer.context.clone());
            let kind = ConfChangeKind::AddVoter;
            let change = AnyConfChange::One(ConfChange { id: 0, kind, node, context });
            let (_, mut data) = wire::encode_conf_change(&change);
            if let Some(prior) = prior.take() {
                let at = Position { term: BOOTSTRAP_TERM, index: Index(1) };
                data = prior_membership::write(&data, at, &prior);
            }
            let index = raft.core.log.append_own(BOOTSTRAP_TERM, [(EntryKind::ConfChange, data)]);
            raft.core.commit_to(index);
            raft.apply_conf_change(&change.into(), None);
        }
        self.debug_check();
        Ok(())
    }

    /// One tick of the application's clock. All time-outs are counted in ticks.
    ///
    /// # Errors
    /// [`Error::Storage`] when the node was to campaign and could not read whether a membership
    /// change is pending: the tick did not happen.
    pub fn tick(&mut self) -> Result<(), Error> {
        self.check_fault()?;
        self.raft.core.report_storage_warning();
        let something_happened = match self.raft.role {
            Role::Leader(_) => self.raft.tick_leader(),
            _ => self.raft.tick_election()?,
        };
        // Nearly all ticks of an idle group only count.
        if something_happened {
            self.debug_check();
        }
        Ok(())
    }

    /// A tick that passes time without acting on it, for a group that the application knows to be
    /// at rest. When it wakes, time-outs are due as if it had ticked all along.
    pub fn tick_quiesced(&mut self) {
        let core = &mut self.raft.core;
        core.election_elapsed = core.election_elapsed.saturating_add(1);
        core.since_leader = core.since_leader.saturating_add(1);
        if core.settings.keeps_leases()
            && let Role::Leader(leader) = &mut self.raft.role
        {
            // What members promised runs out by their own clocks.
            leader.reads.tick();
        }
    }

    /// Takes a message from a peer.
    ///
    /// # Errors
    /// [`Error::Refused`] when the message cannot be right, [`Error::Dropped`] when it is a
    /// proposal that is not taken. Both are counted; neither needs more than a line in a log.
    pub fn step(&mut self, message: Message) -> Result<(), Error> {
        self.call(|raft| raft.step(message))
    }

    /// Takes a message from a peer as it came over the wire.
    ///
    /// # Errors
    /// As [`step`](Self::step); [`Refusal::Malformed`] when the bytes are no message.
    pub fn step_encoded(&mut self, bytes: impl Into<Bytes>) -> Result<(), Error> {
        self.check_fault()?;
        match wire::decode(bytes) {
            Ok(message) => self.step(message),
            Err(refusal) => {
                self.raft.core.metrics.count_refused(refusal.kind());
                Err(refusal.into())
            }
        }
    }

    /// Campaigns now. Does nothing on a leader, or on a node that may not campaign: the observer
    /// hears why.
    ///
    /// # Errors
    /// [`Error::Storage`] when it could not be read whether a membership change is pending.
    pub fn campaign(&mut self) -> Result<(), Error> {
        self.call(Raft::campaign)
    }

    /// Makes a leader step down and campaign, as if it had handed over to itself. For the host,
    /// whose leader tasks start once in a term. Does nothing on others.
    #[doc(hidden)]
    pub fn renew_term(&mut self) -> Result<(), Error> {
        self.call(|raft| {
            if !raft.role.is_leader() {
                return Ok(());
            }
            raft.become_follower(raft.core.term(), None);
            raft.on_timeout_now()
        })
    }

    /// Proposes a payload. It is committed once it comes back in [`Ready`]'s `committed`.
    ///
    /// # Errors
    /// [`Error::Dropped`] says why it was not taken; [`Misuse::TooLarge`].
    pub fn propose(&mut self, data: impl Into<Bytes>) -> Result<Proposed, Error> {
        let data = data.into();
        check_size(&data)?;
        let bytes = data.len() as u64;
        self.propose_checked(std::iter::once(data), bytes)
    }

    /// Proposes payloads that become consecutive entries, all of them or none.
    ///
    /// # Errors
    /// As [`propose`](Self::propose); [`Refusal::NoEntries`] when there is none.
    pub fn propose_many(&mut self, payloads: Vec<Bytes>) -> Result<Proposed, Error> {
        if payloads.is_empty() {
            return Err(Refusal::NoEntries.into());
        }
        let mut bytes = 0u64;
        for payload in &payloads {
            check_size(payload)?;
            bytes = bytes.saturating_add(payload.len() as u64);
        }
        self.propose_checked(payloads.into_iter(), bytes)
    }

    /// As [`propose_many`](Self::propose_many), with at least one payload, each made when its entry
    /// is, and `bytes` in all. For the C library, which has checked that none is above
    /// [`MAX_PAYLOAD_BYTES`].
    #[doc(hidden)]
    pub fn propose_checked(
        &mut self,
        payloads: impl ExactSizeIterator<Item = Bytes>,
        bytes: u64,
    ) -> Result<Proposed, Error> {
        self.call(|raft| raft.propose(payloads, bytes))
    }

    /// Proposes a membership change. It takes effect when the application applies it. The leader
    /// may add the present membership to the entry, as an extra field for members that join.
    ///
    /// # Errors
    /// [`Error::Dropped`] says why it was not taken; [`Misuse::BadConfChange`] when no node could
    /// apply it. A change that cannot follow the present configuration is no error: see
    /// [`ConfChangeOutcome::Replaced`].
    pub fn propose_conf_change(
        &mut self,
        change: &AnyConfChange,
    ) -> Result<ConfChangeOutcome, Error> {
        let (kind, mut data) = wire::encode_conf_change(change);
        if !matches!(change, AnyConfChange::Many(change) if change.is_leave_joint()) {
            data = prior_membership::with_request(&data);
        }
        self.call(|raft| raft.propose_conf_change((kind, data)))
    }

    /// As [`propose_conf_change`](Self::propose_conf_change), with the bytes that the entry is to
    /// have. For the C library, which has checked that `kind` is that of a membership change.
    #[doc(hidden)]
    pub fn propose_encoded_conf_change(
        &mut self,
        kind: EntryKind,
        data: Bytes,
    ) -> Result<ConfChangeOutcome, Error> {
        self.call(|raft| raft.propose_conf_change((kind, data)))
    }

    /// Applies a committed membership change. The application calls this for each one in
    /// [`Ready`]'s `committed`, at any time before it advances, or
    /// it vetoes the change by not calling, on every node alike. Twice is harmless.
    ///
    /// A change that was overtaken by a snapshot is passed over: the snapshot's membership
    /// contains it. With asynchronous storage writes only
    /// [`apply_conf_change_entry`](Self::apply_conf_change_entry) can always tell, because it
    /// knows the entry's index.
    ///
    /// # Errors
    /// Only [`Error::Faulted`]. What cannot be applied is skipped, and the result says so.
    pub fn apply_conf_change(&mut self, change: &ConfChangeV2) -> Result<AppliedConfChange, Error> {
        self.call(|raft| Ok(raft.apply_conf_change(change, None)))
    }

    /// Applies the membership change in a committed entry. An entry without one changes nothing.
    ///
    /// # Errors
    /// As [`apply_conf_change`](Self::apply_conf_change).
    pub fn apply_conf_change_entry(&mut self, entry: &Entry) -> Result<AppliedConfChange, Error> {
        self.call(|raft| Ok(raft.apply_conf_change_entry(entry)))
    }

    /// Asks for an index at which a read is linearizable. The answer comes as a
    /// [`ReadState`](crate::ReadState) with the same context, or not at all if leadership changes:
    /// ask again then, with another context. No context is used twice, not even after a restart:
    /// an old answer may be on its way yet.
    ///
    /// # Errors
    /// [`DropReason::NoLeader`], [`DropReason::TooManyReads`], [`Misuse::TooLarge`].
    ///
    /// [`DropReason::NoLeader`]: crate::DropReason::NoLeader
    /// [`DropReason::TooManyReads`]: crate::DropReason::TooManyReads
    pub fn read_index(&mut self, context: impl Into<Context>) -> Result<(), Error> {
        let context = context.into();
        check_size(&context)?;
        self.call(|raft| raft.on_read_index(raft.core.id(), context))
    }

    /// Hands leadership over to a voter, or asks the leader to.
    ///
    /// # Errors
    /// [`DropReason::NoLeader`]; on a leader [`Misuse::UnknownPeer`] when `to` is no voter.
    ///
    /// [`DropReason::NoLeader`]: crate::DropReason::NoLeader
    pub fn transfer_leader(&mut self, to: NodeId) -> Result<(), Error> {
        self.call(|raft| {
            if raft.role.is_leader() && !raft.core.membership.is_voter(to) {
                return Err(Misuse::UnknownPeer(to.get()).into());
            }
            Ok(raft.on_transfer(to)?)
        })
    }

    /// Makes a follower forget its leader, so that it votes before its lease ends: for an
    /// application that knows the leader to be dead. Does nothing on others, nor where reads rely
    /// on the lease.
    ///
    /// # Errors
    /// Only [`Error::Faulted`].
    pub fn forget_leader(&mut self) -> Result<(), Error> {
        self.call(|raft| {
            let relies_on_lease = raft.core.settings.read_only != ReadOnly::Safe;
            if matches!(raft.role, Role::Follower) && !relies_on_lease {
                raft.core.set_leader(None);
            }
            Ok(())
        })
    }

    /// Reports that a message to this member was not delivered.
    ///
    /// # Errors
    /// Only [`Error::Faulted`].
    pub fn report_unreachable(&mut self, member: NodeId) -> Result<(), Error> {
        self.call_leader(|leader, _| leader.on_unreachable(member))
    }

    /// Reports what became of a snapshot that a Ready wanted sent. The application must do so, in
    /// either case: the leader sends that member nothing else until then.
    ///
    /// # Errors
    /// Only [`Error::Faulted`].
    pub fn report_snapshot(&mut self, member: NodeId, status: SnapshotStatus) -> Result<(), Error> {
        self.call_leader(|leader, _| leader.on_snapshot_status(member, status))
    }

    /// Reports that a snapshot is still being sent to this member, so that the leader does not
    /// repeat it: `Config::snapshot_timeout_ticks` begins anew.
    ///
    /// # Errors
    /// Only [`Error::Faulted`].
    pub fn report_snapshot_sending(&mut self, member: NodeId) -> Result<(), Error> {
        self.call_leader(|leader, _| {
            if let Some(progress) = leader.progress_mut(member) {
                progress.restart_snapshot_timeout();
            }
        })
    }

    /// Sends members what they lack, after a storage that answered "not yet"
    /// ([`TemporarilyUnavailable`](crate::StorageError::TemporarilyUnavailable)) has read it.
    /// Without this call they get it after their next heartbeat.
    ///
    /// # Errors
    /// Only [`Error::Faulted`].
    pub fn retry_appends(&mut self) -> Result<(), Error> {
        self.call_leader(|leader, core| leader.broadcast_append(core, false))
    }

    /// Whether there is something to do. Cheap: to be asked after every call. False while a Ready
    /// is outstanding, except where storage threads take its place. True can turn out to be
    /// nothing after all, when a member cannot be sent what it lacks: [`ready`](Self::ready) knows.
    #[must_use]
    pub fn has_ready(&self) -> bool {
        if self.ready_state == ReadyState::Free {
            self.has_pending()
        } else {
            self.ready_state == ReadyState::Returned
        }
    }

    /// What to do now, if there is something.
    ///
    /// # Errors
    /// [`Misuse::ReadyOutstanding`] when the last one was not advanced; [`Error::Storage`] when
    /// committed entries could not be read.
    #[inline(never)] // Inlined, it leaves too few registers to the caller's loop.
    pub fn ready(&mut self) -> Result<Option<Ready>, Error> {
        if self.ready_state != ReadyState::Free {
            return self.hand_out_again();
        }
        // It is empty: only what there is needs to be put in.
        let mut ready = self.spare.take().unwrap_or_else(Ready::fresh);
        let filled = self.fill(&mut ready);
        self.debug_check();
        if matches!(filled, Ok(true)) {
            return Ok(Some(ready));
        }
        self.spare = Some(ready);
        filled.map(|_| None)
    }

    /// What there is to be taken while a Ready is outstanding: that one, if it was given back.
    #[cold]
    fn hand_out_again(&mut self) -> Result<Option<Ready>, Error> {
        self.check_fault()?;
        self.ready_state = ReadyState::Outstanding;
        let returned = self.outstanding.returned.take();
        returned.map(Some).ok_or_else(|| Misuse::ReadyOutstanding.into())
    }

    /// Everything that this Ready asked for is done: persisted, sent, applied.
    ///
    /// # Errors
    /// [`Misuse::StaleReady`], [`Misuse::NotPersisted`], [`Misuse::SnapshotNotPersisted`], or
    /// [`Error::Storage`] when that could not be read; the Ready is then handed out again by
    /// [`ready`](Self::ready). [`Misuse::AsyncStorageWrites`] where storage threads persist.
    pub fn advance(&mut self, ready: Ready) -> Result<(), Error> {
        self.check_fault()?;
        if self.is_async() {
            return Err(Misuse::AsyncStorageWrites.into());
        }
        if self.ready_state == ReadyState::Free || ready.number != self.ready_count {
            return Err(Misuse::StaleReady.into());
        }
        if let Err(error) = self.check_persisted() {
            self.outstanding.returned = Some(ready);
            self.ready_state = ReadyState::Returned;
            return Err(error);
        }
        self.ready_state = ReadyState::Free;
        if self.finish_outstanding().is_err() {
            // It cannot fail. If it does, half of an advance has happened, and only a restart can
            // fix that.
            self.fault_with(Fault::Invariant("a node refused its own message"));
            return self.check_fault();
        }
        self.recycle(ready);
        self.debug_check();
        Ok(())
    }

    /// Lends the node a Ready to use its buffers for the next one. A node keeps the Ready that was
    /// advanced last; a program with thousands of nodes can keep one for all of them: lend it
    /// before [`ready`](Self::ready), take it back after [`advance`](Self::advance). That saves
    /// memory and time, as it is always at hand. It is to be empty: new, or as it was given back.
    /// With asynchronous storage writes, where nothing is advanced, it may be the last one that was
    /// handed out: whatever is still in it is dropped.
    ///
    /// ```
    /// # use raftcore::{ConfState, Config, MemoryStorage, Node, Ready};
    /// # let member = |id| {
    /// #     let storage = MemoryStorage::with_conf_state(ConfState::with_voters([id]));
    /// #     Node::new(&Config::new(id, 42), storage)
    /// # };
    /// let mut buffers = Ready::default();
    /// for node in &mut [member(1)?, member(2)?] {
    ///     node.campaign()?;
    ///     while node.has_ready() {
    ///         node.lend(buffers);
    ///         if let Some(ready) = node.ready()? {
    ///             node.storage_mut().persist(&ready)?;
    ///             node.advance(ready)?;
    ///         }
    ///         buffers = node.give_back().unwrap_or_default();
    ///     }
    /// }
    /// # Ok::<(), raftcore::Error>(())
    /// ```
    pub fn lend(&mut self, mut buffers: Ready) {
        if self.is_async() {
            buffers.clear();
        }
        // One that a node handed out and nobody advanced still says something.
        if buffers.number == 0 {
            self.spare = Some(buffers);
        }
    }

    /// Gives back the Ready that was lent, or that the node has kept, unless one is outstanding.
    /// The node then keeps no buffers at all.
    pub fn give_back(&mut self) -> Option<Ready> {
        let buffers = self.spare.take()?;
        self.raft.core.messages.shrink_to_fit();
        self.raft.core.messages_after_sync.shrink_to_fit();
        self.raft.core.read_states.shrink_to_fit();
        Some(buffers)
    }

    /// Notes that what the outstanding Ready asked for is done. This node's messages to itself come
    /// first.
    fn finish_outstanding(&mut self) -> Result<(), Error> {
        if !self.outstanding.own_messages.is_empty() {
            let own_messages = std::mem::take(&mut self.outstanding.own_messages);
            own_messages.into_iter().try_for_each(|message| self.raft.step_own(message))?;
        }
        let outstanding = &mut self.outstanding;
        if outstanding.written.index != Index::ZERO {
            let written = std::mem::take(&mut outstanding.written);
            self.raft.on_written(outstanding.term, written);
        }
        if let Some(snapshot) = outstanding.snapshot.take() {
            self.raft.on_snapshot_written(snapshot.index);
        }
        // There is one Ready at a time: this is all that was handed out.
        let applied = self.raft.core.log.applying();
        if applied > self.raft.core.log.applied() {
            self.raft.on_applied(applied, u64::MAX, outstanding.uncommitted_bytes);
        }
        Ok(())
    }

    /// This node's id.
    #[must_use]
    pub const fn id(&self) -> NodeId {
        self.raft.core.id()
    }

    /// The state of this node, and on a leader of everyone it tracks.
    #[must_use]
    pub fn status(&self) -> Status {
        self.raft.status()
    }

    /// The part of [`status`](Self::status) that costs no allocation: all but the members.
    #[must_use]
    pub fn basic_status(&self) -> BasicStatus {
        self.raft.basic_status()
    }

    /// The current role and leader: the cheapest part of [`status`](Self::status).
    #[must_use]
    pub const fn soft_state(&self) -> SoftState {
        self.raft.soft_state()
    }

    /// The current term, vote and commit index, persisted or not.
    #[must_use]
    pub const fn hard_state(&self) -> HardState {
        self.raft.core.hard_state()
    }

    /// What this node has counted so far.
    #[must_use]
    pub const fn metrics(&self) -> &Metrics {
        &self.raft.core.metrics
    }

    /// Why this node has stopped, if it has.
    #[must_use]
    pub const fn fault(&self) -> Option<&Fault> {
        match &self.fault {
            Some(fault) => Some(fault),
            None => None,
        }
    }

    /// Stops this node for good: for a language boundary that caught a panic inside it.
    pub fn fault_with(&mut self, fault: Fault) {
        self.fault.get_or_insert_with(|| Box::new(fault));
        self.ready_state = ReadyState::Faulted;
    }

    /// The storage.
    #[must_use]
    pub const fn storage(&self) -> &S {
        &self.raft.core.log.storage
    }

    /// The storage, to append to it what a Ready says and to compact it.
    #[must_use]
    pub const fn storage_mut(&mut self) -> &mut S {
        &mut self.raft.core.log.storage
    }

    /// Lets somebody listen to what happens inside. Called from within the calls on this node. The
    /// first observer hears at once what the node assumed about its membership when it started.
    pub fn set_observer(&mut self, observer: Option<Observer>) {
        self.raft.core.set_observer(observer);
    }

    /// The ticks without a leader after which this node would campaign.
    #[doc(hidden)]
    #[must_use]
    pub const fn randomized_election_timeout(&self) -> u32 {
        self.raft.core.randomized_timeout
    }

    /// The position of the last entry of the log, durable or not: for invariant checks.
    #[doc(hidden)]
    #[must_use]
    pub fn last_position(&self) -> Position {
        self.raft.core.log.last()
    }

    /// The term of an entry of the log, durable or not: for invariant checks.
    #[doc(hidden)]
    #[must_use]
    pub fn term_at(&self, index: Index) -> Option<Term> {
        self.raft.core.log.term(index)
    }

    /// Fixes that number until the role or term changes: for scenarios.
    #[doc(hidden)]
    pub const fn set_randomized_election_timeout(&mut self, ticks: u32) {
        self.raft.core.randomized_timeout = ticks;
    }

    fn is_async(&self) -> bool {
        self.raft.core.settings.async_storage_writes
    }

    /// After a fault, every call that would change something fails.
    fn check_fault(&self) -> Result<(), Error> {
        match &self.fault {
            Some(fault) => Err(fault.to_error()),
            None => Ok(()),
        }
    }

    /// Debug builds check the whole node after every call that changes something.
    fn debug_check(&mut self) {
        debug_assert_eq!(self.raft.check(), Ok(()));
        #[cfg(debug_assertions)]
        self.check_pending();
    }

    fn call<T>(&mut self, act: impl FnOnce(&mut Raft<S>) -> Result<T, Error>) -> Result<T, Error> {
        self.check_fault()?;
        let result = act(&mut self.raft);
        self.debug_check();
        result
    }

    /// A call that does nothing unless this node leads.
    fn call_leader(&mut self, act: impl FnOnce(&mut Leader, &mut Core<S>)) -> Result<(), Error> {
        self.call(|raft| {
            if let Role::Leader(leader) = &mut raft.role {
                act(leader, &mut raft.core);
            }
            Ok(())
        })
    }

    /// Keeps the buffers of a Ready for the next one.
    fn recycle(&mut self, mut ready: Ready) {
        ready.clear();
        self.spare = Some(ready);
    }
}

impl<S: Storage + std::fmt::Debug> std::fmt::Debug for Node<S> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Node")
            .field("id", &self.id())
            .field("hard_state", &self.hard_state())
            .field("soft_state", &self.soft_state())
            .field("log", &self.raft.core.log)
            .field("fault", &self.fault)
            .finish_non_exhaustive()
    }
}

fn check_size(data: &[u8]) -> Result<(), Misuse> {
    if data.len() > MAX_PAYLOAD_BYTES {
        return Err(Misuse::TooLarge { bytes: data.len() });
    }
    Ok(())
}
