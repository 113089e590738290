//! Status and metrics of a node.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use raftcore::progress::State as Progress;
use raftcore::{ConfState, MessageKind, Metrics, NodeId, PeerStatus, RefusalKind};

use crate::abi::error::raftcore_error;
use crate::abi::owned;
use crate::abi::sized;
use crate::abi::slice::Out;
use crate::abi::status::raftcore_status;
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, State};
use crate::node::ready_types::raftcore_role;
use crate::values::membership::raftcore_conf_state;

/// The state of a node. The caller allocates this struct and sets struct_size.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_node_state {
    /// sizeof(raftcore_node_state), set by the caller.
    pub struct_size: usize,
    /// The node's id.
    pub id: u64,
    /// The current term.
    pub term: u64,
    /// The id of the candidate that this node voted for in the current term, or zero.
    pub vote: u64,
    /// The highest index known to be committed.
    pub commit: u64,
    /// The highest index that the application has applied, as of the last advanced Ready.
    pub applied: u64,
    /// The leader of the current term, or zero if none is known.
    pub leader: u64,
    /// The index of the first entry that is still in the node's log.
    pub first_index: u64,
    /// The index of the last entry in the node's log.
    pub last_index: u64,
    /// On a leader: the target of the current leadership transfer, or zero.
    pub transferring_to: u64,
    /// On a leader: the number of reads that wait for confirmation.
    pub pending_reads: u64,
    /// On a leader: payload bytes that are proposed and not yet applied.
    pub uncommitted_bytes: u64,
    /// The node's role: a RAFTCORE_ROLE_ constant.
    pub role: raftcore_role,
    /// 1 if the node is faulted (stopped by a fatal error); otherwise 0.
    pub faulted: u32,
    /// The result of raftcore_node_has_ready: 1 or 0.
    pub has_ready: u32,
    /// Reserved; always zero.
    pub reserved: u32,
}

/// How a leader replicates to a member.
pub type raftcore_progress_state = i32;
/// The leader searches for the index at which the logs match, one message at a time.
pub const RAFTCORE_PROGRESS_PROBE: raftcore_progress_state = 0;
/// The leader streams entries to the member.
pub const RAFTCORE_PROGRESS_REPLICATE: raftcore_progress_state = 1;
/// The leader waits until the member has received a snapshot.
pub const RAFTCORE_PROGRESS_SNAPSHOT: raftcore_progress_state = 2;

/// A leader's replication progress for one member. Later releases may append fields, so iterate
/// with the array's stride.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_progress {
    /// The member's id. The progress array also has an element for the leader itself.
    pub id: u64,
    /// The highest index that the member is known to have.
    pub match_index: u64,
    /// The index of the next entry to send.
    pub next_index: u64,
    /// In the state RAFTCORE_PROGRESS_SNAPSHOT: the snapshot's index; otherwise zero.
    pub pending_snapshot: u64,
    /// Append messages in flight.
    pub inflight_messages: u64,
    /// Payload bytes in flight.
    pub inflight_bytes: u64,
    /// A RAFTCORE_PROGRESS_ constant.
    pub state: raftcore_progress_state,
    /// 1 for a learner; otherwise 0.
    pub is_learner: u32,
    /// 1 if the member has responded within the current election timeout; otherwise 0.
    pub recent_active: u32,
    /// 1 if replication is paused until the member responds; otherwise 0.
    pub is_paused: u32,
    /// 1 if appends are paused until a response arrives, in the states PROBE and REPLICATE. etcd
    /// calls this MsgAppFlowPaused.
    pub flow_paused: u32,
    /// Reserved; always zero.
    pub reserved: u32,
}

/// The progress of all members, sorted by id. Index it with raftcore_progress_at.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_progresses {
    /// The first element; may be NULL when count is 0.
    pub items: *const raftcore_progress,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// A node's state, membership and replication progress at one instant.
#[repr(C)]
pub struct raftcore_details {
    /// The size of this struct as the library was compiled, in bytes.
    pub struct_size: usize,
    /// The state of the node.
    pub state: *const raftcore_node_state,
    /// The node's active membership.
    pub membership: *const raftcore_conf_state,
    /// The replication progress of each member; empty unless the node is the leader.
    pub progress: raftcore_progresses,
}

/// The length of the counter arrays that are indexed by message kind.
pub const RAFTCORE_METRICS_KINDS: usize = 32;
/// The length of raftcore_metrics.refused, which is indexed by the RAFTCORE_REFUSAL_ constants.
pub const RAFTCORE_METRICS_REFUSALS: usize = 32;

/// The counters of a node since it was created. The caller allocates this struct and sets
/// struct_size.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_metrics {
    /// sizeof(raftcore_metrics), set by the caller.
    pub struct_size: usize,
    /// Elections started; pre-votes alone do not count.
    pub elections: u64,
    /// Elections won.
    pub leaderships: u64,
    /// The number of proposed entries that this node appended as leader.
    pub proposals: u64,
    /// Proposals dropped.
    pub proposals_dropped: u64,
    /// The number of proposed membership changes that were not allowed and were replaced by an
    /// empty entry.
    pub conf_changes_replaced: u64,
    /// The number of entries that this node has seen become committed.
    pub committed: u64,
    /// The number of read requests that this node confirmed as leader.
    pub reads_confirmed: u64,
    /// Snapshots sent.
    pub snapshots_sent: u64,
    /// The number of times that a snapshot from a leader replaced this node's log.
    pub snapshots_restored: u64,
    /// The number of messages that were not sent because reading their contents from the storage
    /// failed.
    pub sends_skipped: u64,
    /// The number of messages received, including refused ones, indexed by RAFTCORE_MESSAGE_ kind.
    pub received: [u64; RAFTCORE_METRICS_KINDS],
    /// Messages handed to the application for sending, by RAFTCORE_MESSAGE_ kind.
    pub sent: [u64; RAFTCORE_METRICS_KINDS],
    /// The number of refused messages, indexed by the reason (a RAFTCORE_REFUSAL_ constant).
    pub refused: [u64; RAFTCORE_METRICS_REFUSALS],
}

/// Writes the state of the node to out. The caller must set out->struct_size first. Also works on a
/// faulted node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_status(
    node: *const raftcore_node,
    out: *mut raftcore_node_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, sized::out(out, "out")?) };
        out.write(node.call(|state| Ok(raftcore_node_state::of(state)))?);
        Ok(())
    })
}

/// Writes to out the node's state, its membership and the replication progress of every member, all
/// taken at the same moment. The caller owns the result and frees it with raftcore_details_destroy.
/// Also works on a faulted node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_details(
    node: *const raftcore_node,
    out: *mut *mut raftcore_details,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(out, "out")?) };
        let backing = node.call(|state| Ok(Backing::of(state)))?;
        out.write(owned::give(backing, |backing| raftcore_details {
            struct_size: size_of::<raftcore_details>(),
            state: &raw const backing.state,
            membership: &raw const backing.membership,
            progress: raftcore_progresses::of(&backing.progress),
        }));
        Ok(())
    })
}

/// Frees the result of raftcore_node_details. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_details_destroy(details: *mut raftcore_details) {
    // SAFETY: `details` is NULL or came from `raftcore_node_details`.
    guard!(else (), { unsafe { owned::take_back::<_, Backing>(details) } });
}

/// Writes the node's counters to out. The caller must set out->struct_size first. Also works on a
/// faulted node.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_metrics(
    node: *const raftcore_node,
    out: *mut raftcore_metrics,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, sized::out(out, "out")?) };
        out.write(node.call(|state| Ok(raftcore_metrics::of(state.core.metrics())))?);
        Ok(())
    })
}

sized!(raftcore_node_state since has_ready, raftcore_metrics);

/// Owns the memory that the pointers in a `raftcore_details` refer to.
struct Backing {
    state: raftcore_node_state,
    membership: raftcore_conf_state,
    progress: Vec<raftcore_progress>,
    /// Owns the ids that `membership` points to.
    _conf_state: ConfState,
}

impl Backing {
    fn of(state: &State) -> Self {
        let status = state.core.status();
        let conf_state = status.membership.to_conf_state();
        Self {
            state: raftcore_node_state::of(state),
            membership: raftcore_conf_state::of(&conf_state),
            progress: status.progress.iter().map(raftcore_progress::of).collect(),
            _conf_state: conf_state,
        }
    }
}

impl raftcore_node_state {
    fn of(state: &State) -> Self {
        let status = state.core.basic_status();
        Self {
            struct_size: size_of::<Self>(),
            id: status.id.get(),
            term: status.hard_state.term.0,
            vote: NodeId::or_zero(status.hard_state.vote),
            commit: status.hard_state.commit.0,
            applied: status.applied.0,
            leader: NodeId::or_zero(status.soft_state.leader),
            first_index: status.first_index.0,
            last_index: status.last_index.0,
            transferring_to: NodeId::or_zero(status.transferring_to),
            pending_reads: status.pending_reads as u64,
            uncommitted_bytes: status.uncommitted_bytes,
            role: status.soft_state.role as i32,
            faulted: state.core.fault().is_some().into(),
            has_ready: state.has_news().into(),
            reserved: 0,
        }
    }
}

impl raftcore_progress {
    fn of(peer: &PeerStatus) -> Self {
        let progress = &peer.progress;
        let mut view = Self {
            id: peer.id.get(),
            match_index: progress.match_index().0,
            next_index: progress.next_index().0,
            pending_snapshot: 0,
            inflight_messages: 0,
            inflight_bytes: 0,
            state: RAFTCORE_PROGRESS_PROBE,
            is_learner: peer.is_learner.into(),
            recent_active: progress.is_recent_active().into(),
            is_paused: (progress.is_paused() || peer.is_window_full()).into(),
            flow_paused: 0,
            reserved: 0,
        };
        let is_in_snapshot = matches!(progress.state(), Progress::Snapshot { .. });
        view.flow_paused = (progress.is_paused() && !is_in_snapshot).into();
        match progress.state() {
            Progress::Probe => (),
            Progress::Replicate(inflights) => {
                view.state = RAFTCORE_PROGRESS_REPLICATE;
                view.inflight_messages = inflights.len() as u64;
                view.inflight_bytes = inflights.payload_bytes();
            }
            Progress::Snapshot { pending } => {
                view.state = RAFTCORE_PROGRESS_SNAPSHOT;
                view.pending_snapshot = pending.0;
            }
        }
        view
    }
}

impl raftcore_progresses {
    const fn of(items: &[raftcore_progress]) -> Self {
        let first = if items.is_empty() { std::ptr::null() } else { items.as_ptr() };
        Self { items: first, count: items.len(), stride: size_of::<raftcore_progress>() }
    }
}

impl raftcore_metrics {
    fn of(metrics: &Metrics) -> Self {
        let mut view = Self {
            struct_size: size_of::<Self>(),
            elections: metrics.campaigns,
            leaderships: metrics.leaderships,
            proposals: metrics.proposals,
            proposals_dropped: metrics.proposals_dropped,
            conf_changes_replaced: metrics.conf_changes_replaced,
            committed: metrics.committed,
            reads_confirmed: metrics.reads_confirmed,
            snapshots_sent: metrics.snapshots_sent,
            snapshots_restored: metrics.snapshots_restored,
            sends_skipped: metrics.sends_skipped,
            received: [0; RAFTCORE_METRICS_KINDS],
            sent: [0; RAFTCORE_METRICS_KINDS],
            refused: [0; RAFTCORE_METRICS_REFUSALS],
        };
        for number in 0..MessageKind::COUNT.min(RAFTCORE_METRICS_KINDS) {
            if let Some(kind) = MessageKind::from_number(number as i32) {
                view.received[number] = metrics.received(kind).into();
                view.sent[number] = metrics.sent(kind).into();
            }
        }
        for kind in RefusalKind::ALL {
            // The C constants for refusal reasons start at one, because zero is
            // RAFTCORE_REFUSAL_OTHER.
            view.refused[kind as usize + 1] = metrics.refused(kind);
        }
        view
    }
}
