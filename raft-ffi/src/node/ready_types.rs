//! The C types of a Ready and its parts.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ptr;

use raftcore::{NodeId, SoftState};

use crate::abi::slice::raftcore_slice;
use crate::values::entry::{raftcore_entries, raftcore_hard_state};
use crate::values::message::raftcore_messages;
use crate::values::snapshot::raftcore_snapshot;

/// The role of a node.
pub type raftcore_role = i32;
/// A follower: follows the leader of the current term, if there is one.
pub const RAFTCORE_ROLE_FOLLOWER: raftcore_role = 0;
/// A candidate: requests votes to become the leader.
pub const RAFTCORE_ROLE_CANDIDATE: raftcore_role = 1;
/// The leader: replicates its log to the other members.
pub const RAFTCORE_ROLE_LEADER: raftcore_role = 2;
/// A pre-candidate: runs a pre-vote to learn whether it could win an election, before it increments
/// its term.
pub const RAFTCORE_ROLE_PRE_CANDIDATE: raftcore_role = 3;

/// The leader and the role, which help an application to route requests. They are not persisted.
/// Later releases may append fields, so read this struct only through the pointer in a Ready.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_soft_state {
    /// The leader of the current term, or zero if this node knows none.
    pub leader: u64,
    /// This node's role: a RAFTCORE_ROLE_ constant.
    pub role: raftcore_role,
    /// Reserved; always zero.
    pub reserved: u32,
}

/// The result of raftcore_node_read_index. Once all entries up to index are applied, the read may
/// be served and is linearizable. Later releases may append fields, so iterate with the array's
/// stride.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_read_state {
    /// The index that must be applied before the read is served.
    pub index: u64,
    /// The context that was given with the request.
    pub context: raftcore_slice,
}

/// An array of read states. Index it with raftcore_read_state_at.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_read_states {
    /// The first element; may be NULL when count is 0.
    pub items: *const raftcore_read_state,
    /// The number of elements.
    pub count: usize,
    /// The distance between consecutive elements in bytes.
    pub stride: usize,
}

/// The work that the application must do for a node. Do these steps in order, and skip any that is
/// empty:
///
/// 1. send the Ready's messages (for example a leader's appends), which need not wait for the disk
///    write;
/// 2. persist snapshot, entries and hard_state. With a data folder, call raftcore_node_persist. An
///    application that has its own log writes these three to that log, in this order and if
///    possible in one transaction, and syncs if must_sync is set. With a memory storage, it then
///    calls raftcore_node_persist. With callbacks it does not, because they read that log;
/// 3. send messages_after_sync, once the snapshot, entries and hard_state of step 2 are durable;
/// 4. restore the application's state from snapshot, then apply the committed entries in order:
///    pass normal entries to the application, and membership changes to
///    raftcore_node_apply_conf_change_entry;
/// 5. answer the reads in read_states whose index is applied;
/// 6. raftcore_node_advance.
///
/// The node owns the Ready and everything that it points to. This memory is valid until the Ready
/// is advanced or released, or the node is destroyed. While the Ready is outstanding, any thread
/// may make other calls on the node. Later releases may append fields: struct_size shows which
/// fields the library has.
#[repr(C)]
pub struct raftcore_ready {
    /// The size of this struct as the library was compiled, in bytes.
    pub struct_size: usize,
    /// The sequence number of this Ready on its node, counted from 1.
    pub number: u64,
    /// The new soft state if the leader or the role has changed; otherwise NULL. It needs no
    /// action.
    pub soft_state: *const raftcore_soft_state,
    /// The hard state to persist; NULL if it has not changed and committed has no membership
    /// change.
    pub hard_state: *const raftcore_hard_state,
    /// A snapshot to persist and to restore the application from; otherwise NULL. It replaces the
    /// whole log.
    pub snapshot: *const raftcore_snapshot,
    /// Entries to persist. They replace the stored entries from their first index on.
    pub entries: raftcore_entries,
    /// Entries to apply. All of them are committed; none is handed out twice.
    pub committed: raftcore_entries,
    /// Messages that may be sent at once.
    pub messages: raftcore_messages,
    /// Messages that may be sent only when hard_state, snapshot and entries are durable.
    pub messages_after_sync: raftcore_messages,
    /// Reads that can be answered once their index is applied.
    pub read_states: raftcore_read_states,
    /// 1 if snapshot, entries and hard_state must be synced to disk before messages_after_sync are
    /// sent, and before a membership change is applied. 0 if a write without a sync is enough,
    /// because the node can relearn any state that a crash loses.
    pub must_sync: u32,
    /// Reserved; always zero.
    pub reserved: u32,
    /// Messages to dispatch after the committed entries are applied. Used only with asynchronous
    /// storage writes.
    pub messages_after_apply: raftcore_messages,
    /// Explicit trailing padding on 32-bit ARM. Without it, a field added later could fit into the
    /// implicit padding, and leave the struct's size unchanged.
    #[cfg(target_arch = "arm")]
    pub unused: u32,
}

impl raftcore_ready {
    /// An empty Ready.
    pub(crate) const EMPTY: Self = Self {
        struct_size: size_of::<Self>(),
        number: 0,
        soft_state: ptr::null(),
        hard_state: ptr::null(),
        snapshot: ptr::null(),
        entries: raftcore_entries::EMPTY,
        committed: raftcore_entries::EMPTY,
        messages: raftcore_messages::of(&[]),
        messages_after_sync: raftcore_messages::of(&[]),
        read_states: raftcore_read_states::of(&[]),
        must_sync: 0,
        reserved: 0,
        messages_after_apply: raftcore_messages::of(&[]),
        #[cfg(target_arch = "arm")]
        unused: 0,
    };

    /// Resets this Ready to `EMPTY` in place. It writes the fields directly, because assigning
    /// `EMPTY` would compile to a function call.
    #[inline]
    pub(crate) fn empty(&mut self) {
        // SAFETY: all zeros is a valid value, because the struct has only integers and pointers.
        unsafe { ptr::from_mut(self).write_bytes(0, 1) };
        self.struct_size = Self::EMPTY.struct_size;
        self.entries.stride = Self::EMPTY.entries.stride;
        self.committed.stride = Self::EMPTY.committed.stride;
        self.read_states.stride = Self::EMPTY.read_states.stride;
        let lists =
            [&mut self.messages, &mut self.messages_after_sync, &mut self.messages_after_apply];
        lists.into_iter().for_each(|list| list.stride = Self::EMPTY.messages.stride);
    }
}

impl raftcore_read_states {
    /// Returns a C view of read states. The borrowed data must outlive the view.
    pub(crate) const fn of(items: &[raftcore_read_state]) -> Self {
        let first = if items.is_empty() { ptr::null() } else { items.as_ptr() };
        Self { items: first, count: items.len(), stride: size_of::<raftcore_read_state>() }
    }
}

impl From<SoftState> for raftcore_soft_state {
    fn from(state: SoftState) -> Self {
        Self { leader: NodeId::or_zero(state.leader), role: state.role as i32, reserved: 0 }
    }
}
