//! Records a schedule: all inputs of the nodes in a simulation run, for later replay.

use std::collections::BTreeSet;

use bytes::Bytes;
use raftcore::{
    ConfChangeV2, ConfState, Config, Error, Index, NodeId, Peer, Position, Ready, Snapshot,
    Storage, wire,
};

use super::hash::OutputHash;
use super::{HEADER, hex, settings};
use crate::disk::Disk;
use crate::input::Input;

/// The encoding of an empty protobuf field 15. A node appends these bytes when it proposes a
/// membership change. They ask the leader to store the previous membership in the change's entry.
/// See `raft-core/proto/raft.proto`.
const PRIOR_MEMBERSHIP_REQUEST: [u8; 2] = [0x7a, 0x00];

/// Records a schedule (all inputs of the nodes) during a simulation run.
#[derive(Debug)]
pub(crate) struct Recorder {
    text: Option<String>,
    /// The optional features that a program must support to replay this schedule.
    needs: BTreeSet<&'static str>,
    hash: OutputHash,
}

impl Recorder {
    pub(crate) fn new(records: bool) -> Self {
        Self { text: records.then(String::new), needs: BTreeSet::new(), hash: OutputHash::new() }
    }

    fn line(&mut self, line: impl FnOnce() -> String) {
        if let Some(text) = &mut self.text {
            text.push_str(&line());
            text.push('\n');
        }
    }

    /// Records that a node starts with this disk and this membership.
    pub(crate) fn on_boot(&mut self, config: &Config, disk: &Disk, members: &ConfState) {
        if self.text.is_none() {
            return;
        }
        let id = config.id;
        if config.async_storage_writes {
            self.needs.insert("async-storage-writes");
        }
        self.line(|| format!("node {}", settings::show(config)));
        let state = disk.durable_hard_state();
        let vote = NodeId::or_zero(state.vote);
        self.line(|| format!("store {id} hard {} {vote} {}", state.term, state.commit));
        let snapshot = disk.durable_snapshot();
        let index = disk.first_index().unwrap_or_default().prev();
        let position = Position { term: disk.term(index).unwrap_or_default(), index };
        // A `restore` line in a schedule installs a snapshot and discards the entries that it
        // covers. But the disk may still hold some of those entries. For example, the snapshot is
        // at 7, and the log is compacted only up to 4 (`index`). The schedule then restores an
        // empty snapshot at 4, and stores the entries. Finally, a `snapshot` line adds the real
        // snapshot and keeps the entries.
        let is_whole = snapshot.index() == index;
        let base = Snapshot { position, ..Snapshot::default() };
        if index > Index::ZERO {
            let restored = if is_whole { &snapshot } else { &base };
            self.line(|| format!("store {id} restore {}", hex(&wire::encode_snapshot(restored))));
        }
        for entry in disk.durable_entries().iter() {
            self.line(|| format!("store {id} entry {}", hex(&wire::encode_entry(entry))));
        }
        if !is_whole {
            self.line(|| format!("store {id} snapshot {}", hex(&wire::encode_snapshot(&snapshot))));
        }
        let of_snapshot = if snapshot.is_empty() { &base } else { &snapshot };
        if *members != of_snapshot.conf_state {
            self.needs.insert("conf-state");
            let members = wire::encode_conf_state(members);
            self.line(|| format!("store {id} conf-state {}", hex(&members)));
        }
        self.line(|| format!("create {id}"));
    }

    pub(crate) fn on_bootstrap(&mut self, slot: usize, peers: &[Peer]) {
        let list: Vec<_> = peers.iter().map(|peer| peer.id.get().to_string()).collect();
        self.line(|| format!("bootstrap {} {}", slot + 1, list.join(",")));
        self.hash.result(None);
    }

    /// Records an API call on the node in `slot`, and the call's result.
    pub(crate) fn on_call(&mut self, slot: usize, input: &Input<'_>, error: Option<&Error>) {
        // After a failed `advance`, the simulator fetches the same Ready again. Do not record this
        // second fetch, because the program that replays the schedule also fetches the Ready again
        // automatically.
        if self.text.is_none() || matches!(input, Input::ReadyAgain) {
            return;
        }
        self.line(|| show(slot as u64 + 1, input));
        self.hash.result(error);
    }

    pub(crate) fn on_ready(&mut self, ready: &Ready, is_async: bool) {
        if self.text.is_some() {
            self.hash.ready(ready, is_async);
        }
    }

    /// Records that reads of this node's storage start or stop failing.
    pub(crate) fn on_reads_fail(&mut self, slot: usize, fail: bool) {
        self.needs.insert("reads-fail");
        self.line(|| format!("reads-fail {} {}", slot + 1, u8::from(fail)));
    }

    /// Records that this node's storage starts or finishes creating a snapshot.
    pub(crate) fn on_snapshot_busy(&mut self, slot: usize, busy: bool) {
        self.needs.insert("snapshot-busy");
        self.line(|| format!("snapshot-busy {} {}", slot + 1, u8::from(busy)));
    }

    pub(crate) fn on_persist(&mut self, slot: usize) {
        self.line(|| format!("persist {}", slot + 1));
    }

    pub(crate) fn on_compact(
        &mut self,
        slot: usize,
        index: u64,
        conf_state: &ConfState,
        data: &Bytes,
        compact_to: u64,
    ) {
        let state = wire::encode_conf_state(conf_state);
        let (id, state, data) = (slot + 1, hex(&state), hex(data));
        self.line(|| format!("compact {id} {index} {compact_to} {state} {data}"));
    }

    /// Returns the text of the whole schedule.
    pub(crate) fn finish(&mut self, command: &str) -> Option<String> {
        let text = self.text.take()?;
        let needs: String = self.needs.iter().map(|need| format!(" {need}")).collect();
        let needs = if needs.is_empty() { " nothing" } else { &needs };
        let hash = self.hash.0;
        Some(format!("{HEADER}\nneeds{needs}\n# {command}\n{text}hash {hash:016x}\n"))
    }
}

/// Formats an input as a line of the schedule.
fn show(id: u64, input: &Input<'_>) -> String {
    match input {
        Input::Tick => format!("tick {id}"),
        Input::Step(message) => format!("step {id} {}", hex(&wire::encode(message))),
        Input::Bytes(bytes) => format!("step {id} {}", hex(bytes)),
        Input::Propose(data) => format!("propose {id} {}", hex(data)),
        Input::ProposeConfChange(change) => {
            let (kind, data) = wire::encode_conf_change(change);
            // Record the bytes that a follower would forward to the leader, so that a program that
            // replays the schedule can propose them unchanged. The bytes are the encoded change,
            // followed by `PRIOR_MEMBERSHIP_REQUEST` unless the change leaves a joint
            // configuration.
            let is_leave_joint = ConfChangeV2::from((*change).clone()).is_leave_joint();
            let request: &[u8] = if is_leave_joint { &[] } else { &PRIOR_MEMBERSHIP_REQUEST };
            format!("propose-conf-change {id} {} {}", kind as i32, hex(&[&data, request].concat()))
        }
        Input::ReadIndex(context) => format!("read-index {id} {}", hex(context)),
        Input::Transfer(to) => format!("transfer-leader {id} {}", to.get()),
        Input::ForgetLeader => format!("forget-leader {id}"),
        Input::Unreachable(member) => format!("report-unreachable {id} {}", member.get()),
        Input::SnapshotStatus(to, arrived) => {
            format!("report-snapshot {id} {} {}", to.get(), u8::from(*arrived))
        }
        Input::Campaign => format!("campaign {id}"),
        Input::Ready | Input::ReadyAgain => format!("ready {id}"),
        Input::ApplyConfChange(entry) => format!("apply-conf-change {id} {}", entry.index),
        Input::Advance => format!("advance {id}"),
        Input::Appended => format!("append-response {id}"),
        Input::Applied => format!("apply-response {id}"),
    }
}
