//! Proposals, reads and membership changes.
//!
//! Most programs propose with raftcore_node_propose, and with raftcore_node_propose_conf_change to
//! change the members. The other forms of propose take batches, or changes that are already
//! encoded. A committed change takes effect only when the program applies it, usually with
//! raftcore_node_apply_conf_change_entry.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::c_void;

use bytes::BytesMut;
use raftcore::{AppliedConfChange, ConfChangeOutcome, ConfChangeV2, Proposed, ReplaceReason};

use crate::abi::error::raftcore_error;
use crate::abi::failure::Failure;
use crate::abi::sized::{self, SizedOut};
use crate::abi::slice::{self, Out, raftcore_slice};
use crate::abi::status::raftcore_status;
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, State};
use crate::values::entry::{self, raftcore_entry, raftcore_entry_kind};
use crate::values::membership::{self, raftcore_conf_change, raftcore_conf_state};

/// The result of a proposal.
pub type raftcore_outcome = i32;
/// The proposal is in this leader's log. It is not committed yet, and may still be lost if the
/// leader changes.
pub const RAFTCORE_OUTCOME_APPENDED: raftcore_outcome = 0;
/// The proposal was forwarded to the leader, and may be lost.
pub const RAFTCORE_OUTCOME_FORWARDED: raftcore_outcome = 1;
/// The membership change is not allowed in the current configuration, so the leader appended an
/// empty entry instead.
pub const RAFTCORE_OUTCOME_REPLACED: raftcore_outcome = 2;

/// Why a membership change was replaced by an empty entry.
pub type raftcore_replace_reason = i32;
/// The membership change was not replaced by an empty entry.
pub const RAFTCORE_REPLACE_NONE: raftcore_replace_reason = 0;
/// The log may contain an earlier change that is not applied yet.
pub const RAFTCORE_REPLACE_PENDING: raftcore_replace_reason = 1;
/// The group is in a joint configuration, which it must leave before another change is allowed.
pub const RAFTCORE_REPLACE_ALREADY_JOINT: raftcore_replace_reason = 2;
/// The change asks to leave a joint configuration, but the current configuration is not joint.
pub const RAFTCORE_REPLACE_NOT_JOINT: raftcore_replace_reason = 3;
/// A reason that has no specific code.
pub const RAFTCORE_REPLACE_OTHER: raftcore_replace_reason = 4;

/// The result of a proposal or a membership change. The caller allocates this struct and sets
/// struct_size.
#[repr(C)]
#[derive(Clone, Copy)]
pub struct raftcore_proposed {
    /// sizeof(raftcore_proposed), set by the caller.
    pub struct_size: usize,
    /// A RAFTCORE_OUTCOME_ constant.
    pub outcome: raftcore_outcome,
    /// For a membership change that was replaced: a RAFTCORE_REPLACE_ constant.
    pub replace_reason: raftcore_replace_reason,
    /// The term of the appended entries; zero if the proposal was forwarded to the leader. If the
    /// entry that is committed at the proposal's index has this term, it is the proposed entry. If
    /// it has another term, the proposal was lost.
    pub term: u64,
    /// The index of the first appended entry; zero if the proposal was forwarded to the leader.
    pub first: u64,
    /// The index of the last appended entry; zero if the proposal was forwarded to the leader.
    pub last: u64,
    /// The id of the leader to which the proposal was forwarded, or zero if it was not forwarded.
    pub leader: u64,
}

/// Proposes a payload for the log. The payload is copied once. RAFTCORE_ERR_DROPPED means that it
/// was not accepted, and the error's detail gives the reason. An accepted proposal appears in a
/// Ready's committed entries, or is lost when the leader changes: the library does not retry
/// proposals. out may be NULL.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_propose(
    node: *mut raftcore_node,
    data: *const c_void,
    len: usize,
    out: *mut raftcore_proposed,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out, data) = unsafe {
            (
                locked_node::of(node)?,
                sized::optional_out(out, "out")?,
                slice::copy(data, len, "data")?,
            )
        };
        let proposed = node.call(|state| Ok(state.core.propose(data)?))?;
        write(out, proposed);
        Ok(())
    })
}

/// Proposes count payloads in one call; all are accepted, in order, or none. out may be NULL. Fails
/// as raftcore_node_propose does, and with RAFTCORE_ERR_REFUSED when count is 0.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_propose_many(
    node: *mut raftcore_node,
    payloads: *const raftcore_slice,
    count: usize,
    out: *mut raftcore_proposed,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out, payloads) = unsafe {
            let payloads = slice::array(payloads, count, "payloads")?;
            (locked_node::of(node)?, sized::optional_out(out, "out")?, payloads)
        };
        if let [payload] = payloads {
            // SAFETY: the caller guarantees that each payload's pointer is valid or NULL.
            let data = unsafe { slice::copy_slice(*payload, "payloads") }?;
            let proposed = node.call(|state| Ok(state.core.propose(data)?))?;
            write(out, proposed);
            return Ok(());
        }
        let proposed = node.call(|state| {
            let room = &mut state.payloads;
            // SAFETY: the caller guarantees that each payload's pointer is valid or NULL.
            let mut block = unsafe {
                slice::gather_into(payloads.iter().copied(), "payloads", |bytes| {
                    room.take(bytes, payloads.len())
                })
            }?;
            propose_block(state, &mut block, payloads.iter().map(|payload| payload.len))
        })?;
        write(out, proposed);
        Ok(())
    })
}

/// For bindings only. As raftcore_node_propose_many, with the payloads stored back to back in one
/// buffer of len bytes. lengths is an array of count payload lengths, whose sum must be len.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_propose_packed(
    node: *mut raftcore_node,
    bytes: *const c_void,
    len: usize,
    lengths: *const u64,
    count: usize,
    out: *mut raftcore_proposed,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out, payloads) = unsafe {
            let payloads = slice::packed(bytes, len, lengths, count)?;
            (locked_node::of(node)?, sized::optional_out(out, "out")?, payloads)
        };
        let proposed = node.call(|state| {
            let mut block = payloads.gather_into(|bytes| state.payloads.take(bytes, count));
            propose_block(state, &mut block, payloads.lengths())
        })?;
        write(out, proposed);
        Ok(())
    })
}

/// Splits a buffer into payloads and proposes them. Splitting off a payload updates an atomic
/// reference count. An atomic update must wait for earlier memory writes to finish. Alternating
/// between splitting and proposing would therefore be slow, so all the splitting comes first.
#[inline]
fn propose_block(
    state: &mut State,
    block: &mut BytesMut,
    lengths: impl ExactSizeIterator<Item = usize>,
) -> Result<Proposed, Failure> {
    let bytes = block.len();
    let payloads = slice::cut(block, lengths);
    if bytes >= SMALL || payloads.len() == 0 {
        return Ok(state.core.propose_many(payloads.collect())?);
    }
    let pieces = state.payloads.pieces();
    pieces.extend(payloads);
    Ok(state.core.propose_checked(pieces.drain(..), bytes as u64)?)
}

/// If a batch has fewer bytes than this, none of its payloads can exceed the size limit, so the
/// payloads need not be checked one by one.
const SMALL: usize = 1 << 30;

/// Proposes a membership change. The log holds only one unapplied change at a time. If a change is
/// not allowed in the current configuration, the leader appends an empty entry instead, and out
/// reports RAFTCORE_OUTCOME_REPLACED and the reason. out may be NULL. Fails with
/// RAFTCORE_ERR_CONF_CHANGE when no node could ever apply the change. The result of a change that
/// is forwarded to the leader is not reported: if the change is not committed within your timeout,
/// check the membership and propose it again.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_propose_conf_change(
    node: *mut raftcore_node,
    change: *const raftcore_conf_change,
    out: *mut raftcore_proposed,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out, change) = unsafe {
            let change = membership::copy_change(change, "change")?;
            (locked_node::of(node)?, sized::optional_out(out, "out")?, change)
        };
        let outcome = node.call(|state| Ok(state.core.propose_conf_change(&change)?))?;
        write(out, outcome);
        Ok(())
    })
}

/// Proposes a membership change that is already encoded, and otherwise works like
/// raftcore_node_propose_conf_change. Pass the entry kind and the bytes that
/// raftcore_conf_change_encode produced. The log entry contains exactly these bytes. Fails with
/// RAFTCORE_ERR_REFUSED when the bytes cannot be decoded.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_propose_conf_change_entry(
    node: *mut raftcore_node,
    kind: raftcore_entry_kind,
    data: *const c_void,
    len: usize,
    out: *mut raftcore_proposed,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out, data) = unsafe {
            let data = slice::copy(data, len, "data")?;
            (locked_node::of(node)?, sized::optional_out(out, "out")?, data)
        };
        membership::decode(kind, data.clone())?;
        let kind = entry::kind(kind)?;
        let outcome =
            node.call(|state| Ok(state.core.propose_encoded_conf_change(kind, data)?))?;
        write(out, outcome);
        Ok(())
    })
}

/// Applies the membership change in a committed entry whose kind is not RAFTCORE_ENTRY_NORMAL. Call
/// it for every such entry, in order, before the entry's Ready is advanced. To veto a change, omit
/// the call; all members must then veto that change. A change that is invalid is logged, and every
/// node skips it. Unless the argument conf_state is NULL, the new membership is written to
/// *conf_state. The caller owns that membership and frees it with raftcore_conf_state_destroy.
/// Store the membership with the application's state, because the next snapshot needs it. If the
/// node has meanwhile received a snapshot that already contains the change, *conf_state is set to
/// NULL. In that case, take no snapshot of your own, and store no state that contains this entry,
/// until the received snapshot is restored. It is also NULL after a restart whose stored membership
/// already contains the change. Then keep applying, but store no snapshot or state until you have
/// applied up to that membership's index.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_apply_conf_change_entry(
    node: *mut raftcore_node,
    entry: *const raftcore_entry,
    conf_state: *mut *mut raftcore_conf_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, entry, out) = unsafe {
            (locked_node::of(node)?, entry::copy(entry, "entry")?, Out::optional(conf_state))
        };
        if !entry.is_conf_change() {
            return Err(Failure::number("entry->kind", entry.kind as i32));
        }
        let applied = node.call(|state| Ok(state.core.apply_conf_change_entry(&entry)?))?;
        give_applied(out, applied);
        Ok(())
    })
}

/// Returns the new membership through `out` after a membership change was applied. Does nothing if
/// `out` is NULL.
fn give_applied(out: Out<*mut raftcore_conf_state>, applied: AppliedConfChange) {
    if out.is_wanted() {
        out.write(if applied.overtaken {
            std::ptr::null_mut()
        } else {
            membership::give_state(applied.conf_state)
        });
    }
}

/// As raftcore_node_apply_conf_change_entry, but takes a change that the application has decoded
/// from the entry and may have altered. To reject only the part of the change that affects one
/// member, set that part's node id to zero. Every member must alter the change in the same way.
/// A change that a newer snapshot already contains is skipped. With asynchronous storage writes,
/// the node recognises it by its contents, until the apply thread has responded. It applies a
/// change that a later entry repeats, and then those that may undo it. Unless conf_state is NULL,
/// it receives the new membership, or NULL for a skipped change. The caller owns that membership
/// and frees it with raftcore_conf_state_destroy. After NULL, store no snapshot or state until the
/// received snapshot is restored. Unlike raftcore_node_apply_conf_change_entry, this function does
/// not recognise a change that the stored membership already contains at a restart.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_apply_conf_change(
    node: *mut raftcore_node,
    change: *const raftcore_conf_change,
    conf_state: *mut *mut raftcore_conf_state,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, change, out) = unsafe {
            let change = membership::copy_change(change, "change")?;
            (locked_node::of(node)?, ConfChangeV2::from(change), Out::optional(conf_state))
        };
        let applied = node.call(|state| Ok(state.core.apply_conf_change(&change)?))?;
        give_applied(out, applied);
        Ok(())
    })
}

/// Requests a read index: once the application has applied up to that index, it can serve a
/// linearizable read. The index arrives in a Ready's read_states with a copy of the context. It
/// never arrives if a message is lost, so retry after a timeout. RAFTCORE_ERR_DROPPED means that
/// the request was not accepted, and the error's detail gives the reason. Never use a context
/// twice, not even after a restart: a late response to an earlier request has an older index.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_read_index(
    node: *mut raftcore_node,
    context: *const c_void,
    len: usize,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, context) = unsafe {
            (locked_node::of(node)?, slice::array(context.cast::<u8>(), len, "context")?)
        };
        node.call(|state| Ok(state.core.read_index(context)?))
    })
}

sized!(raftcore_proposed);

impl raftcore_proposed {
    const NOTHING: Self = Self {
        struct_size: size_of::<Self>(),
        outcome: RAFTCORE_OUTCOME_APPENDED,
        replace_reason: RAFTCORE_REPLACE_NONE,
        term: 0,
        first: 0,
        last: 0,
        leader: 0,
    };
}

impl From<Proposed> for raftcore_proposed {
    fn from(proposed: Proposed) -> Self {
        match proposed {
            Proposed::Appended { term, first, last } => {
                Self { term: term.0, first: first.0, last: last.0, ..Self::NOTHING }
            }
            Proposed::Forwarded { leader } => {
                Self { outcome: RAFTCORE_OUTCOME_FORWARDED, leader: leader.get(), ..Self::NOTHING }
            }
        }
    }
}

impl From<ConfChangeOutcome> for raftcore_proposed {
    fn from(outcome: ConfChangeOutcome) -> Self {
        let (position, reason) = match outcome {
            ConfChangeOutcome::Appended(position) => (position, None),
            ConfChangeOutcome::Replaced { position, reason } => (position, Some(reason)),
            ConfChangeOutcome::Forwarded { leader } => {
                return Proposed::Forwarded { leader }.into();
            }
        };
        let (term, index) = (position.term, position.index);
        let appended = Self::from(Proposed::Appended { term, first: index, last: index });
        match reason {
            None => appended,
            Some(reason) => Self {
                outcome: RAFTCORE_OUTCOME_REPLACED,
                replace_reason: match reason {
                    ReplaceReason::Pending { .. } => RAFTCORE_REPLACE_PENDING,
                    ReplaceReason::AlreadyJoint => RAFTCORE_REPLACE_ALREADY_JOINT,
                    ReplaceReason::NotJoint => RAFTCORE_REPLACE_NOT_JOINT,
                    _ => RAFTCORE_REPLACE_OTHER,
                },
                ..appended
            },
        }
    }
}

pub(crate) fn write(
    out: Option<SizedOut<raftcore_proposed>>,
    proposed: impl Into<raftcore_proposed>,
) {
    if let Some(out) = out {
        out.write(proposed.into());
    }
}
