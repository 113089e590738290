//! The public API of a node. This module checks that the caller uses the API correctly, returns and
//! advances Readies, and stops the node after an unrecoverable fault. The rules of the protocol are
//! in the other modules.

mod backlog;
mod overtaken;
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
use crate::event::Event;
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
use ready::Outstanding;

/// The maximum size of a proposed payload. Some protobuf libraries limit lengths to 31 bits.
const MAX_PAYLOAD_BYTES: usize = (i32::MAX as usize) - (1 << 16);

/// One member of a Raft group.
///
/// A node does no I/O, reads no clock and starts no thread. The application drives it from one
/// thread at a time:
///
/// 1. create the node with [`new`](Self::new), and call [`bootstrap`](Self::bootstrap) for a new
///    group;
/// 2. feed the node its input: [`tick`](Self::tick) at a steady rate, [`step`](Self::step) for
///    every message from a peer, [`propose`](Self::propose) and the application's other requests;
/// 3. whenever [`has_ready`](Self::has_ready) is true, take the [`ready`](Self::ready), handle it
///    in the documented order, and call [`advance`](Self::advance);
/// 4. monitor the node with [`status`](Self::status), [`metrics`](Self::metrics), and an
///    [observer](Self::set_observer) for events.
///
/// No call panics. A call that returns an error leaves the node unchanged, with three exceptions. A
/// message with a higher term still raises the node's term. A heartbeat whose commit index is
/// beyond the log still resets the election timer, and keeps the node out of elections
/// ([`Refusal::CommitBeyondLog`]). And the node remembers a mismatch between its bootstrap and the
/// leader's log ([`Refusal::MixedFounding`]). Only [`Error::Faulted`] stops the node.
pub struct Node<S: Storage> {
    raft: Raft<S>,
    fault: Option<Box<Fault>>,
    ready_state: ReadyState,
    /// The last soft state that a Ready reported.
    last_soft_state: SoftState,
    #[cfg(debug_assertions)]
    last_hard_state: HardState,
    ready_count: u64,
    outstanding: Outstanding,
    /// With asynchronous storage writes: the number of storage responses that this node has created
    /// so far. Each response gets the next number.
    response_count: u64,
    /// The sequence numbers of the storage responses that the application has not delivered yet,
    /// each with the membership changes that its work is to apply.
    awaited_responses: VecDeque<(u64, overtaken::Changes)>,
    /// The last advanced Ready, whose buffers are reused.
    spare: Option<Ready>,
}

/// Whether a Ready can be taken.
#[derive(Clone, Copy, PartialEq)]
enum ReadyState {
    /// No Ready is outstanding.
    Free,
    /// A Ready was returned and is not advanced yet.
    Outstanding,
    /// `advance` failed, so `ready` returns the same Ready again.
    Returned,
    /// The node has stopped.
    Faulted,
}

impl<S: Storage> Node<S> {
    /// Creates a node from its configuration and its storage, both for a first start and for a
    /// restart.
    ///
    /// # Errors
    /// [`Misuse::Config`] when the configuration is invalid or contradicts the stored state,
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
        let last = core.log.last_index();
        let lacks_hard_state = hard_state.is_empty() && last > core.log.base();
        let missing = lacks_hard_state.then_some(Event::HardStateMissing { last });
        core.keep_for_observer(missing.into_iter().chain(start.warning).collect());
        // The starting membership already includes the changes up to `start.index`. A later Ready
        // may still return some of those changes as committed entries. Record the index, so that
        // they do not take effect twice.
        core.restored = start.index;
        if !hard_state.is_empty() {
            // Treat the restart as recent contact with a leader. The node may have responded to a
            // heartbeat just before it stopped. That response was a promise not to vote during the
            // leader's lease, and the promise must outlast the restart.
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

    /// Creates a new group on an empty storage. The log begins with one committed membership change
    /// for each member. Bootstrap every initial member with the same list, and do not bootstrap a
    /// member that joins later. A group can also start without this call, from a membership placed
    /// in each member's storage. Do not mix the two ways in one group. If an initial member skips
    /// the bootstrap and becomes the leader, bootstrapped nodes refuse its messages with
    /// [`Refusal::MixedFounding`].
    ///
    /// # Errors
    /// [`Misuse::AlreadyBootstrapped`] when the node already has entries or a snapshot,
    /// [`Misuse::NoPeers`] when `peers` is empty, [`Misuse::DuplicatePeer`] when an id is listed
    /// twice.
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
        // The storage may already list members that are not in `peers`. No bootstrap entry adds
        // those members, so in that case the first bootstrap entry also records the stored
        // membership.
        let stored = &raft.core.membership;
        let mut prior = stored.members().any(|id| !ids.contains(&id)).then(|| stored.clone());
        raft.core.founding.on_bootstrap();
        // Do not lower the term: the node may already have voted in a term after the bootstrap
        // term.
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

    /// Advances the node's logical clock by one tick. All timeouts are counted in ticks.
    ///
    /// # Errors
    /// [`Error::Storage`] when the node was due to campaign and could not read the log to check for
    /// a pending membership change. The tick then has no effect.
    pub fn tick(&mut self) -> Result<(), Error> {
        self.check_fault()?;
        self.raft.core.report_storage_warning();
        let something_happened = match self.raft.role {
            Role::Leader(_) => self.raft.tick_leader(),
            _ => self.raft.tick_election()?,
        };
        // Skip the invariant check if the tick only advanced the timers, as nearly all ticks of an
        // idle group do.
        if something_happened {
            self.debug_check();
        }
        Ok(())
    }

    /// Advances the timers without acting on timeouts, for a group that the application knows to be
    /// idle. When normal ticks resume, timeouts are due as if the node had ticked all along.
    pub fn tick_quiesced(&mut self) {
        let core = &mut self.raft.core;
        core.election_elapsed = core.election_elapsed.saturating_add(1);
        core.since_leader = core.since_leader.saturating_add(1);
        if core.settings.keeps_leases()
            && let Role::Leader(leader) = &mut self.raft.role
        {
            // Advance the leader's lease clock even while the group is idle. The lease relies on
            // the followers' promises not to vote, and those promises expire as the followers' own
            // clocks advance.
            leader.reads.tick();
        }
    }

    /// Frees the memory that a leader keeps for its next proposals, which also holds its latest
    /// ones. It also does that once per election timeout, so call this only before its ticks stop.
    #[doc(hidden)]
    pub fn release_proposals(&mut self) {
        self.raft.core.log.close_block();
    }

    /// Handles a message from a peer.
    ///
    /// # Errors
    /// [`Error::Refused`] when the message is invalid, [`Error::Dropped`] when it is a proposal
    /// that is dropped. Both are counted in the metrics, and the caller only needs to log them.
    pub fn step(&mut self, message: Message) -> Result<(), Error> {
        self.call(|raft| raft.step(message))
    }

    /// Decodes and handles a message from a peer.
    ///
    /// # Errors
    /// Fails with the same errors as [`step`](Self::step), and with [`Refusal::Malformed`] when the
    /// bytes cannot be decoded.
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

    /// Starts a campaign now. Does nothing on a leader. A node that may not campaign reports the
    /// reason to its observer.
    ///
    /// # Errors
    /// [`Error::Storage`] when the log could not be read to check for a pending membership change.
    pub fn campaign(&mut self) -> Result<(), Error> {
        self.call(Raft::campaign)
    }

    /// Makes a leader step down and campaign, like a leadership transfer to itself. The
    /// raftcore-host crate starts a leader-only task only once per term, so it calls this to get a
    /// new term in which to restart the task. Does nothing on a node that is not the leader.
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

    /// Proposes a payload. It is committed when it appears in a [`Ready`]'s `committed`.
    ///
    /// # Errors
    /// [`Error::Dropped`] with the reason for the drop, or [`Misuse::TooLarge`].
    pub fn propose(&mut self, data: impl Into<Bytes>) -> Result<Proposed, Error> {
        let data = data.into();
        check_size(&data)?;
        let bytes = data.len() as u64;
        self.propose_checked(std::iter::once(data), bytes)
    }

    /// Proposes payloads as consecutive entries. Either all are accepted or none.
    ///
    /// # Errors
    /// Fails with the same errors as [`propose`](Self::propose), and with [`Refusal::NoEntries`]
    /// when `payloads` is empty.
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

    /// For the C library: like [`propose_many`](Self::propose_many), but creates each payload
    /// lazily. The caller must pass at least one payload, and must have checked each payload
    /// against [`MAX_PAYLOAD_BYTES`]. `bytes` is the total size of the payloads.
    #[doc(hidden)]
    pub fn propose_checked(
        &mut self,
        payloads: impl ExactSizeIterator<Item = Bytes>,
        bytes: u64,
    ) -> Result<Proposed, Error> {
        self.call(|raft| raft.propose(payloads, bytes))
    }

    /// Proposes a membership change. The change takes effect when the application applies its log
    /// entry. The leader may record the current membership in an extra field of that entry, so that
    /// joining members can learn it.
    ///
    /// # Errors
    /// Fails with [`Error::Dropped`] if the proposal is dropped. Fails with
    /// [`Misuse::BadConfChange`] if no node could apply the change, for example because it removes
    /// all voters. A badly timed change is not an error. The leader appends an empty entry in its
    /// place, and the call returns [`ConfChangeOutcome::Replaced`]. This happens if another change
    /// is pending, or if a joint configuration must be exited first. It also happens if the change
    /// asks to exit a joint configuration and there is none.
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

    /// Like [`propose_conf_change`](Self::propose_conf_change), but takes the encoded entry data.
    /// This method is meant for the C library. The caller has already checked that `kind` is a
    /// membership change kind.
    #[doc(hidden)]
    pub fn propose_encoded_conf_change(
        &mut self,
        kind: EntryKind,
        data: Bytes,
    ) -> Result<ConfChangeOutcome, Error> {
        self.call(|raft| raft.propose_conf_change((kind, data)))
    }

    /// Applies a committed membership change that the application has decoded. Use this only to
    /// veto single steps of a change. Otherwise call
    /// [`apply_conf_change_entry`](Self::apply_conf_change_entry), which is exact, because it knows
    /// the entry's index. Without the index, a restart in a joint membership can apply an old
    /// change again, and end in a wrong membership.
    ///
    /// The node ignores an outdated membership change, that is, one that a later snapshot already
    /// contains. With asynchronous storage writes, it recognises such a change by its contents,
    /// until the apply thread has responded. It applies a change that a later entry repeats, and
    /// then the outdated changes that may undo that one. That can still end in a wrong membership.
    ///
    /// # Errors
    /// Fails only with [`Error::Faulted`]. An invalid change is not an error: it is skipped, and
    /// the result reports that.
    pub fn apply_conf_change(&mut self, change: &ConfChangeV2) -> Result<AppliedConfChange, Error> {
        if self.is_overtaken(change) {
            return self.call(|raft| Ok(raft.overtaken_conf_change()));
        }
        self.forget_undoing(change);
        self.call(|raft| Ok(raft.apply_conf_change(change, None)))
    }

    /// Applies the membership change in a committed entry. Call this for each change in a
    /// [`Ready`]'s `committed`, at any time before `advance`. To veto a change, omit the call on
    /// every node. Applying a change twice is harmless. The call does nothing for a normal entry.
    ///
    /// # Errors
    /// Fails with the same errors as [`apply_conf_change`](Self::apply_conf_change).
    pub fn apply_conf_change_entry(&mut self, entry: &Entry) -> Result<AppliedConfChange, Error> {
        self.call(|raft| Ok(raft.apply_conf_change_entry(entry)))
    }

    /// Requests a read index for a linearizable read. The result arrives as a
    /// [`ReadState`](crate::ReadState) with the same context. If leadership changes it may never
    /// arrive: retry with a new context. Never reuse a context, even after a restart, because an
    /// old response may still be in flight.
    ///
    /// # Errors
    /// [`DropReason::NoLeader`] when no leader is known, [`DropReason::TooManyReads`] when too many
    /// reads are unconfirmed, [`Misuse::TooLarge`] when the context does not fit into a message.
    ///
    /// [`DropReason::NoLeader`]: crate::DropReason::NoLeader
    /// [`DropReason::TooManyReads`]: crate::DropReason::TooManyReads
    pub fn read_index(&mut self, context: impl Into<Context>) -> Result<(), Error> {
        let context = context.into();
        check_size(&context)?;
        self.call(|raft| raft.on_read_index(raft.core.id(), context))
    }

    /// Transfers leadership to a voter. A follower forwards the request to the leader.
    ///
    /// # Errors
    /// [`DropReason::NoLeader`] when no leader is known. On a leader, [`Misuse::UnknownPeer`] when
    /// `to` is not a voter.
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

    /// Makes a follower forget its leader, so that it grants votes before the election timeout has
    /// passed. For an application that knows that the leader is dead. Does nothing on a node that
    /// is not a follower, or with lease-based reads.
    ///
    /// # Errors
    /// Fails only with [`Error::Faulted`], on a node that has stopped.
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
    /// Fails only with [`Error::Faulted`], on a node that has stopped.
    pub fn report_unreachable(&mut self, member: NodeId) -> Result<(), Error> {
        self.call_leader(|leader, _| leader.on_unreachable(member))
    }

    /// Reports whether a snapshot from a Ready was delivered. The application must report both
    /// success and failure: until then the leader sends that member no entries.
    ///
    /// # Errors
    /// Fails only with [`Error::Faulted`], on a node that has stopped.
    pub fn report_snapshot(&mut self, member: NodeId, status: SnapshotStatus) -> Result<(), Error> {
        self.call_leader(|leader, _| leader.on_snapshot_status(member, status))
    }

    /// Reports that a snapshot transfer to this member is still in progress. This restarts the
    /// timeout after which the leader may resend the snapshot (see
    /// `Config::snapshot_timeout_ticks`).
    ///
    /// # Errors
    /// Fails only with [`Error::Faulted`], on a node that has stopped.
    pub fn report_snapshot_sending(&mut self, member: NodeId) -> Result<(), Error> {
        self.call_leader(|leader, _| {
            if let Some(progress) = leader.progress_mut(member) {
                progress.restart_snapshot_timeout();
            }
        })
    }

    /// Retries the appends for which the storage returned
    /// [`TemporarilyUnavailable`](crate::StorageError::TemporarilyUnavailable). Call it when the
    /// entries have been loaded. Without this call, the appends are retried after the next
    /// heartbeat.
    ///
    /// # Errors
    /// Fails only with [`Error::Faulted`], on a node that has stopped.
    pub fn retry_appends(&mut self) -> Result<(), Error> {
        self.call_leader(|leader, core| leader.broadcast_append(core, false))
    }

    /// Whether a Ready is available. Cheap enough to check after every call. False while a Ready is
    /// outstanding, except with asynchronous storage writes. [`ready`](Self::ready) can still
    /// return `None` after this returned true, if a pending append cannot be built.
    #[must_use]
    pub fn has_ready(&self) -> bool {
        if self.ready_state == ReadyState::Free {
            self.has_pending()
        } else {
            self.ready_state == ReadyState::Returned
        }
    }

    /// Returns the next Ready, or `None` if there is no work.
    ///
    /// # Errors
    /// [`Misuse::ReadyOutstanding`] when the previous Ready was not advanced; [`Error::Storage`]
    /// when committed entries could not be read.
    #[inline(never)] // Inlining would leave too few registers for the caller's loop.
    pub fn ready(&mut self) -> Result<Option<Ready>, Error> {
        if self.ready_state != ReadyState::Free {
            return self.hand_out_again();
        }
        // The reused Ready is empty, so only the non-empty parts must be set.
        let mut ready = self.spare.take().unwrap_or_else(Ready::fresh);
        let filled = self.fill(&mut ready);
        self.debug_check();
        if matches!(filled, Ok(true)) {
            return Ok(Some(ready));
        }
        self.spare = Some(ready);
        filled.map(|_| None)
    }

    /// Handles a call to `ready` while a Ready is outstanding. Returns the outstanding Ready again
    /// if its `advance` failed, and an error otherwise.
    #[cold]
    fn hand_out_again(&mut self) -> Result<Option<Ready>, Error> {
        self.check_fault()?;
        self.ready_state = ReadyState::Outstanding;
        let returned = self.outstanding.returned.take();
        returned.map(Some).ok_or_else(|| Misuse::ReadyOutstanding.into())
    }

    /// Tells the node that all work of this Ready is done: persisted, sent and applied.
    ///
    /// # Errors
    /// Fails with [`Misuse::StaleReady`] if `ready` is not the outstanding Ready, and with
    /// [`Misuse::AsyncStorageWrites`] if the node uses asynchronous storage writes. Four further
    /// errors leave the Ready outstanding, so that [`ready`](Self::ready) returns it again.
    /// [`Misuse::NotPersisted`] and [`Misuse::SnapshotNotPersisted`] mean that the Ready's entries
    /// or snapshot are not in the storage, and [`Misuse::NotSynced`] that the durable log has not
    /// synced it. [`Error::Storage`] means that the storage could not be checked.
    pub fn advance(&mut self, ready: Ready) -> Result<(), Error> {
        self.check_fault()?;
        if self.is_async() {
            return Err(Misuse::AsyncStorageWrites.into());
        }
        if self.ready_state == ReadyState::Free || ready.number != self.ready_count {
            return Err(Misuse::StaleReady.into());
        }
        if let Err(error) = self.check_persisted(&ready) {
            self.outstanding.returned = Some(ready);
            self.ready_state = ReadyState::Returned;
            return Err(error);
        }
        self.ready_state = ReadyState::Free;
        if self.finish_outstanding().is_err() {
            // The node failed to handle one of its messages to itself, which should never happen.
            // `advance` is now half done, and only a restart can recover the node.
            self.fault_with(Fault::Invariant("a node refused its own message"));
            return self.check_fault();
        }
        self.recycle(ready);
        self.debug_check();
        Ok(())
    }

    /// Gives the node a spare Ready, whose buffers the node reuses for its next Ready. By default
    /// each node keeps its last advanced Ready for this purpose. An application with thousands of
    /// nodes can share one spare Ready instead, which saves memory and cache misses. Call `lend`
    /// before [`ready`](Self::ready), and `give_back` after [`advance`](Self::advance). `buffers`
    /// must be empty: either a new Ready, or an unchanged one from `give_back`. Asynchronous
    /// storage writes have no `advance`. In that mode, `buffers` may also be the last Ready that
    /// `ready` returned, and `lend` drops its remaining contents.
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
        // The node builds its next Ready in these buffers, so they must hold no old work. A cleared
        // Ready has the number zero. Any other Ready was never advanced, and is dropped here.
        if buffers.number == 0 {
            self.spare = Some(buffers);
        }
    }

    /// Takes the buffers that the node keeps for its next Ready, so that the caller can `lend` them
    /// to another node. The buffers are returned as an empty Ready, whether the node allocated them
    /// or got them through `lend`. Returns `None` if there are none to spare, for example because
    /// the outstanding Ready is using them.
    pub fn give_back(&mut self) -> Option<Ready> {
        let buffers = self.spare.take()?;
        self.raft.core.messages.shrink_to_fit();
        self.raft.core.messages_after_sync.shrink_to_fit();
        self.raft.core.read_states.shrink_to_fit();
        Some(buffers)
    }

    /// This node's id.
    #[must_use]
    pub const fn id(&self) -> NodeId {
        self.raft.core.id()
    }

    /// The state of this node. On a leader it includes the progress of every member.
    #[must_use]
    pub fn status(&self) -> Status {
        self.raft.status()
    }

    /// Like [`status`](Self::status) without the members, so it does not allocate.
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

    /// This node's counters.
    #[must_use]
    pub const fn metrics(&self) -> &Metrics {
        &self.raft.core.metrics
    }

    /// The fault that stopped this node, if any.
    #[must_use]
    pub const fn fault(&self) -> Option<&Fault> {
        match &self.fault {
            Some(fault) => Some(fault),
            None => None,
        }
    }

    /// Stops this node permanently with `fault`. A language binding calls this after it has caught
    /// a panic in a call on the node.
    pub fn fault_with(&mut self, fault: Fault) {
        self.fault.get_or_insert_with(|| Box::new(fault));
        self.ready_state = ReadyState::Faulted;
    }

    /// The storage.
    #[must_use]
    pub const fn storage(&self) -> &S {
        &self.raft.core.log.storage
    }

    /// Mutable access to the storage, for persisting a Ready and for compaction.
    #[must_use]
    pub const fn storage_mut(&mut self) -> &mut S {
        &mut self.raft.core.log.storage
    }

    /// Sets the callback that receives the node's events. The callback runs inside calls on this
    /// node. A node may have a warning from startup, when no observer was set yet. For example, it
    /// may have guessed which log entries its stored membership covers. The first observer receives
    /// that warning immediately.
    pub fn set_observer(&mut self, observer: Option<Observer>) {
        self.raft.core.set_observer(observer);
    }

    /// The number of ticks without a leader after which this node campaigns.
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

    /// Overrides the randomized election timeout until the role or term changes. For scripted test
    /// scenarios.
    #[doc(hidden)]
    pub const fn set_randomized_election_timeout(&mut self, ticks: u32) {
        self.raft.core.randomized_timeout = ticks;
    }

    fn is_async(&self) -> bool {
        self.raft.core.settings.async_storage_writes
    }

    /// Returns an error if the node is faulted. Every call that changes state checks this first.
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

    /// Runs `act` if this node is the leader, and does nothing otherwise.
    fn call_leader(&mut self, act: impl FnOnce(&mut Leader, &mut Core<S>)) -> Result<(), Error> {
        self.call(|raft| {
            if let Role::Leader(leader) = &mut raft.role {
                act(leader, &mut raft.core);
            }
            Ok(())
        })
    }

    /// Clears a Ready and keeps its buffers for reuse by the next Ready.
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
