//! Node.
//!
//! A node is one member of one group. Its functions may be called from any thread, and lock the
//! node. After raftcore_node_destroy the pointer must not be used.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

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
/// Creating a node fails with RAFTCORE_ERR_CONFIG when the configuration or the stored state is
/// invalid, and with RAFTCORE_ERR_STORAGE_IN_USE when another node uses the storage. Storage errors
/// are returned as well.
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

/// Frees a node and everything that was borrowed from it: its Ready and its pollable file
/// descriptor. No other call on the node may run during or after this one. node may be NULL.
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

/// Starts a new group on an empty log. For each of the count members in peers, it appends one entry
/// that is already committed in term 1. Every initial member must bootstrap with the same list in
/// the same order, whenever its last index is 0, even if it has stored a hard state. A member that
/// joins later starts with an empty storage and is added by a membership change. Ids and contexts
/// are copied. Fails with RAFTCORE_ERR_BOOTSTRAPPED when the storage has entries or a snapshot, and
/// with RAFTCORE_ERR_PEERS when the list is empty or names a member twice.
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
        // SAFETY: the caller guarantees that each peer's context is valid.
        let peers = peers.iter().map(|peer| unsafe { copy_peer(peer) });
        let peers = peers.collect::<Result<Vec<_>, _>>()?;
        node.call(|state| Ok(state.core.bootstrap(&peers)?))
    })
}

/// Makes this node the only member of its group, after the quorum was lost permanently. Call it on
/// a node that was just created from its stored state, before any other call. The node starts a new
/// term, appends membership changes that make it a voter and remove all other members, and commits
/// the whole log. The changes carry no context. They appear in the next Readies, and the
/// application persists and applies them as usual. The node then elects itself. If the process
/// crashes before the Ready is completely persisted, repeat this call after the restart. The call
/// does nothing on a node that is already the only member.
///
/// Recovering from a lost quorum gives up Raft's guarantees: acknowledged entries that this node
/// does not have are lost, and the removed members must never run again. The guide's page
/// "Recovering a lost quorum" explains how to choose the surviving node.
///
/// Recovery fails with RAFTCORE_ERR_NOT_NEW when the node has been used since it was created, and
/// with RAFTCORE_ERR_NO_GROUP when the storage has no membership. Storage errors are returned as
/// well. A failed call changes nothing.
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

/// Asks the leader to transfer its leadership to the member whose id is `to`.
/// A follower forwards the request. The transfer may fail, so check the soft state for the new
/// leader. Proposals are dropped during the transfer, which lasts one election timeout at most.
/// Fails with RAFTCORE_ERR_DROPPED when no leader is known. On a leader, fails with
/// RAFTCORE_ERR_UNKNOWN_PEER when the target is not a voter.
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

/// Makes a follower forget its leader. A follower that has recently heard from a leader may refuse
/// to vote for another node. After this call, it can vote at once. Use it when the application
/// knows by other means that the leader is gone. Does nothing in other roles. It also does nothing
/// with lease-based reads, which are safe only because followers refuse such votes.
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

/// Reports the result of sending a snapshot to a member: RAFTCORE_SNAPSHOT_FINISHED or
/// RAFTCORE_SNAPSHOT_FAILED. A leader sends that member no entries until it gets this report or a
/// response from the member. During a long transfer, report RAFTCORE_SNAPSHOT_SENDING so that the
/// leader does not send the snapshot again: see snapshot_timeout_ticks. An id that is not a member
/// is ignored.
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

/// Retries sending followers the entries that they are missing. Call it after a storage callback
/// returned RAFTCORE_ERR_TEMPORARILY_UNAVAILABLE, once the requested entries are available. Without
/// this call, the entries are sent after the next heartbeat.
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
/// `peer.context` must be a valid slice.
unsafe fn copy_peer(peer: &raftcore_peer) -> Result<Peer, Failure> {
    // SAFETY: the caller upholds this function's safety contract.
    let context = unsafe { slice::copy_slice(peer.context, "context") }?;
    Ok(Peer { id: entry::member(peer.id)?, context })
}
