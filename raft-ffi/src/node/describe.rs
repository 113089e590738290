//! Names and descriptions for logs and debugging.
//!
//! The names of message kinds and roles are static strings that are never NULL and must not be
//! freed; an unknown value gives "unknown". Descriptions are returned in a buffer that the caller
//! owns and frees with raftcore_buffer_free. Descriptions use the format of etcd's raft, as this
//! library's test scenarios do.

#![allow(non_camel_case_types, reason = "the type names must match the C header")]

use std::ffi::{CStr, c_char};
use std::fmt::Write as _;

use raftcore::{MessageKind, RoleKind, describe};

use crate::abi::error::raftcore_error;
use crate::abi::slice::{Out, raftcore_buffer};
use crate::abi::status::raftcore_status;
use crate::node::inspect::{
    RAFTCORE_PROGRESS_PROBE, RAFTCORE_PROGRESS_REPLICATE, RAFTCORE_PROGRESS_SNAPSHOT,
    raftcore_progress_state,
};
use crate::node::locked_node::raftcore_node;
use crate::node::locked_node::{self, State};
use crate::node::ready_types::raftcore_role;
use crate::values::entry::{self, raftcore_entries, raftcore_hard_state};
use crate::values::membership::{self, raftcore_conf_change, raftcore_conf_state};
use crate::values::message::raftcore_message_kind;
use crate::values::snapshot::{self, raftcore_snapshot};

/// The name of a role, for example "StateFollower".
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_role_text(role: raftcore_role) -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), {
        let roles =
            [RoleKind::Follower, RoleKind::Candidate, RoleKind::Leader, RoleKind::PreCandidate];
        let known = roles.into_iter().find(|known| *known as i32 == role);
        known.map_or(UNKNOWN, |role| constant(describe::role(role))).as_ptr()
    })
}

/// The name of a progress state, for example "StateReplicate".
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_progress_state_text(state: raftcore_progress_state) -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), {
        let text = match state {
            RAFTCORE_PROGRESS_PROBE => c"StateProbe",
            RAFTCORE_PROGRESS_REPLICATE => c"StateReplicate",
            RAFTCORE_PROGRESS_SNAPSHOT => c"StateSnapshot",
            _ => UNKNOWN,
        };
        text.as_ptr()
    })
}

/// Returns the name of a message kind, for example "MsgApp". Kinds that are only used inside a node
/// have names too.
#[unsafe(no_mangle)]
pub extern "C" fn raftcore_message_kind_text(kind: raftcore_message_kind) -> *const c_char {
    guard!(else UNKNOWN.as_ptr(), {
        let known = MessageKind::from_number(kind);
        known.map_or(UNKNOWN, |kind| constant(kind.wire_name())).as_ptr()
    })
}

/// Formats the node's status (see raftcore_node_details) as text: one line for the node and, on a
/// leader, one more for each member. For example:
///
///     1 StateLeader Term:2 Vote:1 Commit:5 Lead:1 Applied:5 Log:1-6
///     2: StateReplicate match=5 next=6
///
/// raftcore_node_describe also works on a faulted node, and then includes the cause of the fault.
/// The caller owns the buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_node_describe(
    node: *const raftcore_node,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (node, out) = unsafe { (locked_node::of(node)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(node.call(|state| Ok(state.describe()))?));
        Ok(())
    })
}

/// Describes entries, one per line. For example:
///
///     1/4 EntryNormal "x"
///     1/5 EntryConfChangeV2 v3 r1
///
/// The description is written to the buffer out. The caller owns the buffer and frees it with
/// raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_entries_describe(
    entries: *const raftcore_entries,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (entries, out) =
            unsafe { (entry::copy_all(entries, "entries")?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(describe::entries(&entries)));
        Ok(())
    })
}

/// Describes a hard state, for example "Term:1 Vote:2 Commit:4". The caller owns the buffer and
/// frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_hard_state_describe(
    hard_state: *const raftcore_hard_state,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (state, out) =
            unsafe { (entry::copy_hard_state(hard_state)?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(describe::hard_state(&state)));
        Ok(())
    })
}

/// Describes a membership, for example "Voters:[1 2] VotersOutgoing:[] Learners:[3] LearnersNext:[]
/// AutoLeave:false". The caller owns the buffer and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_conf_state_describe(
    conf_state: *const raftcore_conf_state,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (state, out) = unsafe {
            (membership::copy_state(conf_state, "conf_state")?, Out::required(out, "out")?)
        };
        out.write(raftcore_buffer::owning(describe::conf_state(&state)));
        Ok(())
    })
}

/// Describes a snapshot without its data: index, term and membership. The caller owns the buffer
/// and frees it with raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_snapshot_describe(
    snapshot: *const raftcore_snapshot,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (snapshot, out) =
            unsafe { (snapshot::copy(snapshot, "snapshot")?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(describe::snapshot(&snapshot)));
        Ok(())
    })
}

/// Describes a membership change, for example "transition:ConfChangeTransitionAuto
/// changes:{type:ConfChangeAddNode node_id:2}". The caller owns the buffer and frees it with
/// raftcore_buffer_free.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn raftcore_conf_change_describe(
    change: *const raftcore_conf_change,
    out: *mut raftcore_buffer,
    error: *mut raftcore_error,
) -> raftcore_status {
    guard!(error, {
        // SAFETY: the caller guarantees that the pointers are valid or NULL.
        let (change, out) =
            unsafe { (membership::copy_change(change, "change")?, Out::required(out, "out")?) };
        out.write(raftcore_buffer::owning(describe::conf_change(&change)));
        Ok(())
    })
}

const UNKNOWN: &CStr = c"unknown";

/// Returns the static C string for the name of a role or message kind.
fn constant(name: &'static str) -> &'static CStr {
    const NAMES: [&CStr; 28] = [
        c"StateFollower",
        c"StateCandidate",
        c"StateLeader",
        c"StatePreCandidate",
        c"MsgHup",
        c"MsgBeat",
        c"MsgProp",
        c"MsgApp",
        c"MsgAppResp",
        c"MsgVote",
        c"MsgVoteResp",
        c"MsgSnap",
        c"MsgHeartbeat",
        c"MsgHeartbeatResp",
        c"MsgUnreachable",
        c"MsgSnapStatus",
        c"MsgCheckQuorum",
        c"MsgTransferLeader",
        c"MsgTimeoutNow",
        c"MsgReadIndex",
        c"MsgReadIndexResp",
        c"MsgPreVote",
        c"MsgPreVoteResp",
        c"MsgStorageAppend",
        c"MsgStorageAppendResp",
        c"MsgStorageApply",
        c"MsgStorageApplyResp",
        c"MsgForgetLeader",
    ];
    NAMES.into_iter().find(|known| known.to_bytes() == name.as_bytes()).unwrap_or(UNKNOWN)
}

impl State {
    fn describe(&self) -> String {
        let status = self.core.status();
        let mut text = format!(
            "{} {} {} Lead:{} Applied:{} Log:{}-{}",
            status.id.get(),
            describe::role(status.soft_state.role),
            describe::hard_state(&status.hard_state),
            raftcore::NodeId::or_zero(status.soft_state.leader),
            status.applied,
            status.first_index,
            status.last_index
        );
        if let Some(fault) = self.core.fault() {
            let _ = write!(text, " faulted: {fault}");
        }
        for peer in &status.progress {
            let _ = write!(text, "\n{}: {}", peer.id.get(), peer.describe());
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn text(pointer: *const c_char) -> &'static str {
        // SAFETY: the pointer refers to a static C string.
        unsafe { CStr::from_ptr(pointer) }.to_str().unwrap()
    }

    #[test]
    fn roles_and_progress_states_and_message_kinds_have_names() {
        for number in 0..MessageKind::COUNT as i32 {
            let name = MessageKind::from_number(number).unwrap().wire_name();
            assert_eq!(text(raftcore_message_kind_text(number)), name);
        }
        for (number, role) in (0..).zip(["Follower", "Candidate", "Leader", "PreCandidate"]) {
            assert_eq!(text(raftcore_role_text(number)), format!("State{role}"));
        }
        let probe = raftcore::progress::State::Probe.name();
        assert_eq!(text(raftcore_progress_state_text(RAFTCORE_PROGRESS_PROBE)), probe);
        for unknown in [-1, 24, i32::MAX] {
            assert_eq!(text(raftcore_message_kind_text(unknown)), "unknown");
            assert_eq!(text(raftcore_role_text(unknown)), "unknown");
            assert_eq!(text(raftcore_progress_state_text(unknown)), "unknown");
        }
    }
}
