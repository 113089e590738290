//! Node.
//!
//! A node is one member of one group. Its functions may be called from any thread, and lock the
//! node. After raftcore_node_destroy the pointer must not be used.

#![allow(non_camel_case_types, reason = "the names are those of the C header")]

use raftcore::{MemoryStorage, Peer, SnapshotStatus};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::live_objects;
use crate::abi::slice::{self, Out, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::node::kept_payloads;
use crate::node::locked_node::{self, Handle, raftcore_node};
use crate::node::ready_memory::ReadyMemory;
use crate::storage::backend::{self, Backend};
use crate::storage::stored_log::{self, raftcore_storage};
use crate::values::config::{self, raftcore_config};
use crate::values::entry;

/// One member of a group to be bootstrapped.
/// This struct never grows: no fields will be added.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_peer {
    /// The member's id.
    pub id: u64,
    /// Application data, for example the member's address. It is stored in the context of the entry
    /// that adds the member.
    pub context: raftcore_slice,
}

/// Creates a node from the contents of the storage, and writes its address to out. An empty storage
/// gives a new node; otherwise the node restarts from the stored state. If storage is NULL, the
/// node creates its own empty memory storage. The caller owns the node and frees it with
/// raftcore_node_destroy. The node keeps the storage alive.
///
/// Fails with RAFTCORE_ERR_CONFIG when the configuration or the stored state is invalid,
/// RAFTCORE_ERR_STORAGE_IN_USE when another node uses the storage, or an error of the storage.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_create(
    config: *const raftcore_config,
    storage: *mut raftcore_storage,
    out: *mut *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (out, (config, manner)) =
            unsafe { (Out::required(out, "out")?, config::copy(config)?) };
        let backend = if storage.is_null() {
            Backend::memory(MemoryStorage::new())
        } else {
            // SAFETY: the caller guarantees that `storage` is valid or NULL.
            unsafe { stored_log::of(storage) }?.clone()
        };
        let occupied = backend.occupy()?;
        if manner.auto_persist && !backend.is_memory() {
            return Err(backend::not_memory());
        }
        let ready = ReadyMemory::new(manner);
        kept_payloads::check_storage(&backend, &ready)?;
        let handle = Handle::new(&config, &backend, occupied, ready)?;
        out.write(live_objects::born(Box::into_raw(Box::new(raftcore_node { handle }))));
        Ok(())
    })
}

/// Frees a node and everything that was borrowed from it: its Ready, its descriptor. No other call
/// on the node may be running or come later. NULL is allowed.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_destroy(node: *mut raftcore_node) {
    guard!(else (), {
        if !node.is_null() {
            live_objects::dies(node);
            // SAFETY: the pointer came from `raftcore_node_create`, and the caller does not use it
            // again.
            drop(unsafe { Box::from_raw(node) });
        }
    });
}

/// Starts a new group on an empty storage: appends one entry for each of the count members, as
/// committed in term 1. Every member starts with the same list; one that joins later starts empty
/// and is added by a membership change. Ids and contexts are copied. Fails with
/// RAFTCORE_ERR_BOOTSTRAPPED when the storage is not empty, RAFTCORE_ERR_PEERS when there is no
/// member or one is named twice.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_bootstrap(
    node: *mut raftcore_node,
    peers: *const raftcore_peer,
    count: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, peers) =
            unsafe { (locked_node::of(node)?, slice::array(peers, count, "peers")?) };
        // SAFETY: as above.
        let peers = peers.iter().map(|peer| unsafe { copy_peer(peer) });
        let peers = peers.collect::<Result<Vec<_>, _>>()?;
        node.call(|state| Ok(state.core.bootstrap(&peers)?))
    })
}

/// Makes this node the only member of its group, after the quorum was lost permanently. Call it on
/// a node that was just created from its stored state, before any other call. It appends, in a new
/// term, membership changes that make this node a voter and remove all others, and commits the
/// whole log. These changes appear in the next Readies, to be persisted and applied as usual; then
/// the node elects itself. The changes carry no context. After a crash before the Ready was
/// persisted completely, call it again; on a node that is the only member already, it does nothing.
///
/// Raft's guarantees end here: acknowledged entries that this node does not have are lost, and the
/// removed members must never run again. The page "Recovering a lost quorum" of the guide
/// says how to choose the node.
///
/// Fails with RAFTCORE_ERR_NOT_NEW when the node was used already, RAFTCORE_ERR_NO_GROUP when the
/// storage has no membership, or an error of the storage. A failed call changes nothing.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_recover_lost_quorum(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| Ok(state.core.recover_lost_quorum()?))
    })
}

/// Advances the node's logical clock by one tick. Call it at a regular interval, for example every
/// 100 ms. The election and heartbeat timeouts are measured in ticks.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_tick(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| Ok(state.core.tick()?))
    })
}

/// Advances the logical clock by one tick, without starting elections or sending heartbeats. Use it
/// for a group that is known to be idle.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_tick_quiesced(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| {
            state.core.tick_quiesced();
            Ok(())
        })
    })
}

/// Starts an election now instead of at the election timeout. Does nothing if the node is the
/// leader or may not campaign.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_campaign(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| Ok(state.core.campaign()?))
    })
}

/// Asks the leader to transfer its leadership to the member with the id to. A follower forwards the
/// request. The transfer may fail, so watch the soft state. Proposals are dropped during the
/// transfer, which lasts one election timeout at most. RAFTCORE_ERR_DROPPED when no leader is
/// known; on a leader RAFTCORE_ERR_UNKNOWN_PEER when to is not a voter.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_transfer_leader(
    node: *mut raftcore_node,
    to: u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?
            .call(|state| Ok(state.core.transfer_leader(entry::member(to)?)?))
    })
}

/// Makes a follower forget its leader, so that it can vote for another node without waiting for the
/// lease to expire. Use it when the application knows by other means that the leader is gone. Does
/// nothing in other roles, or with lease-based reads.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_forget_leader(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| Ok(state.core.forget_leader()?))
    })
}

/// Reports that the last message to a member could not be sent. A leader then sends that member one
/// message at a time until it responds. An id that is not a member is ignored.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_report_unreachable(
    node: *mut raftcore_node,
    peer: u64,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?
            .call(|state| Ok(state.core.report_unreachable(entry::member(peer)?)?))
    })
}

/// The result of sending a snapshot.
pub type raftcore_snapshot_status = i32;
/// The snapshot has arrived.
pub const RAFTCORE_SNAPSHOT_FINISHED: raftcore_snapshot_status = 0;
/// The snapshot could not be sent.
pub const RAFTCORE_SNAPSHOT_FAILED: raftcore_snapshot_status = 1;
/// The snapshot is still being sent.
pub const RAFTCORE_SNAPSHOT_SENDING: raftcore_snapshot_status = 2;

/// Reports the result of sending a snapshot to a member: RAFTCORE_SNAPSHOT_FINISHED or _FAILED. A
/// leader sends that member no entries until it gets this report or a response from the member. If
/// a transfer takes long, RAFTCORE_SNAPSHOT_SENDING keeps the leader from repeating it: see
/// snapshot_timeout_ticks. An id that is not a member is ignored.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_report_snapshot(
    node: *mut raftcore_node,
    peer: u64,
    status: raftcore_snapshot_status,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        let status = match status {
            RAFTCORE_SNAPSHOT_FINISHED => Some(SnapshotStatus::Finished),
            RAFTCORE_SNAPSHOT_FAILED => Some(SnapshotStatus::Failed),
            RAFTCORE_SNAPSHOT_SENDING => None,
            other => return Err(Failure::number("status", other)),
        };
        let peer = entry::member(peer)?;
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| {
            Ok(match status {
                Some(status) => state.core.report_snapshot(peer, status),
                None => state.core.report_snapshot_sending(peer),
            }?)
        })
    })
}

/// Sends followers the entries that they lack. Call it when entries have become available for which
/// a storage callback returned RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE. Without this call, the entries
/// are sent after the next heartbeat.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_retry_appends(
    node: *mut raftcore_node,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that `node` is valid or NULL.
        unsafe { locked_node::of(node) }?.call(|state| Ok(state.core.retry_appends()?))
    })
}

/// # Safety
/// The peer's context is valid.
unsafe fn copy_peer(peer: &raftcore_peer) -> Result<Peer, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let context = unsafe { slice::copy_slice(peer.context, "context") }?;
    Ok(Peer { id: entry::member(peer.id)?, context })
}
