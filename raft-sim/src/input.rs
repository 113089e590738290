//! A value that describes one API call on a Raft node.

use bytes::Bytes;
use raftcore::{AnyConfChange, Entry, Message, NodeId, describe};

/// Describes one API call on a Raft node. Used for tracing, for recording a simulation run, and by
/// the invariant checks.
#[derive(Clone, Copy, Debug)]
pub enum Input<'a> {
    /// A call of `tick`.
    Tick,
    /// `step` with a message.
    Step(&'a Message),
    /// `step_encoded` with bytes that may not be a message.
    Bytes(&'a [u8]),
    /// A call of `propose`.
    Propose(&'a Bytes),
    /// A call of `propose_conf_change`.
    ProposeConfChange(&'a AnyConfChange),
    /// A call of `read_index`.
    ReadIndex(&'a [u8]),
    /// A call of `transfer_leader`.
    Transfer(NodeId),
    /// A call of `forget_leader`.
    ForgetLeader,
    /// A call of `report_unreachable`.
    Unreachable(NodeId),
    /// A call of `report_snapshot`, with whether the snapshot arrived.
    SnapshotStatus(NodeId, bool),
    /// A call of `campaign`.
    Campaign,
    /// A call of `ready`.
    Ready,
    /// A repeated call of `ready`, after `advance` has failed.
    ReadyAgain,
    /// A call of `apply_conf_change_entry`.
    ApplyConfChange(&'a Entry),
    /// A call of `advance`.
    Advance,
    /// `storage_response` with a response of the append thread.
    Appended,
    /// A call of `storage_response` that tells the node that the apply thread has applied entries.
    Applied,
}

/// Formats an input in the notation of the scenario files.
pub(crate) fn show(input: &Input<'_>) -> String {
    match input {
        Input::Tick => "tick".into(),
        Input::Step(message) => format!("<- {}", describe::message(&(*message).into())),
        Input::Bytes(bytes) => format!("<- {} bytes {}", bytes.len(), describe::quoted(bytes)),
        Input::Propose(data) => format!("propose {}", describe::quoted(data)),
        Input::ProposeConfChange(change) => format!("propose {}", describe::conf_change(change)),
        Input::ReadIndex(context) => format!("read-index {}", describe::quoted(context)),
        Input::Transfer(to) => format!("transfer-leadership to={to}"),
        Input::ForgetLeader => "forget-leader".into(),
        Input::Unreachable(member) => format!("report-unreachable {member}"),
        Input::SnapshotStatus(to, arrived) => format!("report-snapshot to={to} ok={arrived}"),
        Input::Campaign => "campaign".into(),
        Input::Ready | Input::ReadyAgain => "ready".into(),
        Input::ApplyConfChange(entry) => format!("apply {}", describe::entry(entry)),
        Input::Advance => "advance".into(),
        Input::Appended => "append response".into(),
        Input::Applied => "apply response".into(),
    }
}
