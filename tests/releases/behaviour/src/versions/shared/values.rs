//! Converts values between a release's types and the current version's types. Results are compared
//! in the current types.

use std::fmt::Debug;

use bytes::Bytes;
use raftcore as today;

use super::library::{
    self, Config, Entries, Index, Message, Node, NodeId, ReadOnly, Ready, Storage, wire,
};
use crate::call::{self, Encoded, Sent, Setting};

/// Defines functions that convert plain values from the types of crate `$from` to those of crate
/// `$to`.
macro_rules! conversions {
    ($name:ident: $from:ident => $to:ident) => {
        pub mod $name {
            use super::{$from as from, $to as to};

            pub fn entry(entry: &from::Entry) -> to::Entry {
                let kind = match entry.kind {
                    from::EntryKind::Normal => to::EntryKind::Normal,
                    from::EntryKind::ConfChange => to::EntryKind::ConfChange,
                    from::EntryKind::ConfChangeV2 => to::EntryKind::ConfChangeV2,
                };
                let (term, index) = (to::Term(entry.term.0), to::Index(entry.index.0));
                to::Entry { term, index, kind, data: entry.data.clone() }
            }

            pub fn hard_state(state: from::HardState) -> to::HardState {
                let vote = to::NodeId::new(from::NodeId::or_zero(state.vote));
                let (term, commit) = (to::Term(state.term.0), to::Index(state.commit.0));
                to::HardState { term, vote, commit }
            }

            pub fn members(members: &from::ConfState) -> to::ConfState {
                to::ConfState {
                    voters: members.voters.clone(),
                    learners: members.learners.clone(),
                    voters_outgoing: members.voters_outgoing.clone(),
                    learners_next: members.learners_next.clone(),
                    auto_leave: members.auto_leave,
                }
            }

            pub fn snapshot(snapshot: &from::Snapshot) -> to::Snapshot {
                let (term, index) = (to::Term(snapshot.term().0), to::Index(snapshot.index().0));
                let (conf_state, data) = (members(&snapshot.conf_state), snapshot.data.clone());
                to::Snapshot { position: to::Position { term, index }, conf_state, data }
            }
        }
    };
}

conversions!(own: today => library);
conversions!(common: library => today);

pub fn node_id(id: u64) -> NodeId {
    NodeId::new(id).expect("the test never uses node id 0")
}

/// The `Debug` output without its quoted strings, whose wording may change between versions.
pub fn text(value: impl Debug) -> String {
    format!("{value:?}").split('"').step_by(2).collect()
}

pub fn config(id: u64, seed: u64, options: &[Setting]) -> Config {
    let mut config = Config::new(id, seed);
    for &setting in options {
        match setting {
            Setting::ElectionTimeoutTicks(ticks) => config.election_timeout_ticks = ticks,
            Setting::HeartbeatIntervalTicks(ticks) => config.heartbeat_interval_ticks = ticks,
            Setting::Applied(index) => config.applied = Index(index),
            Setting::AsyncStorageWrites(is_on) => config.async_storage_writes = is_on,
            Setting::MaxMessageBytes(max) => config.max_message_bytes = max,
            Setting::MaxCommittedBytesPerReady(max) => config.max_committed_bytes_per_ready = max,
            Setting::MaxUncommittedBytes(max) => config.max_uncommitted_bytes = max,
            Setting::MaxInflightMessages(max) => config.max_inflight_messages = max,
            Setting::MaxInflightBytes(max) => config.max_inflight_bytes = max,
            Setting::CheckQuorum(is_on) => config.check_quorum = is_on,
            Setting::PreVote(is_on) => config.pre_vote = is_on,
            Setting::LeaseBased => config.read_only = ReadOnly::LeaseBased,
            Setting::LeaseUnverified => config.read_only = ReadOnly::LeaseUnverified,
            Setting::MaxPendingReads(max) => config.max_pending_reads = max,
            Setting::ForwardProposals(is_on) => config.forward_proposals = is_on,
            Setting::ValidateConfChanges(is_on) => config.validate_conf_changes = is_on,
            Setting::StepDownOnRemoval(is_on) => config.step_down_on_removal = is_on,
            Setting::VotesWaitForSync(is_on) => config.votes_wait_for_sync = is_on,
            Setting::CoalesceAppends(is_on) => config.coalesce_appends = is_on,
            _ => super::later::set(&mut config, setting),
        }
    }
    config
}

pub fn entries(entries: &Entries) -> Vec<today::Entry> {
    entries.iter().map(common::entry).collect()
}

pub fn sent(message: &Message, waits_for_sync: bool) -> Sent {
    Sent { message: Encoded(wire::encode(message)), waits_for_sync }
}

pub fn ready(ready: &Ready) -> call::Ready {
    let reads = ready.read_states.iter();
    call::Ready {
        soft_state: ready.soft_state.map(text),
        hard_state: ready.hard_state.map(common::hard_state),
        reads: reads.map(|read| (read.index.0, Bytes::copy_from_slice(&read.context))).collect(),
        entries: entries(&ready.entries),
        snapshot: ready.snapshot.as_deref().map(common::snapshot),
        committed: entries(&ready.committed),
        must_sync: ready.must_sync,
        has_append_work: ready.append.is_some(),
        has_apply_work: ready.apply.is_some(),
    }
}

pub fn status<S: Storage>(node: &Node<S>) -> call::Status {
    let (status, metrics) = (node.status(), node.metrics());
    call::Status {
        has_ready: node.has_ready(),
        hard_state: common::hard_state(status.hard_state),
        role: status.soft_state.role as u8,
        leader: NodeId::or_zero(status.soft_state.leader),
        applied: status.applied.0,
        first_index: status.first_index.0,
        last_index: status.last_index.0,
        members: common::members(&status.membership.to_conf_state()),
        transferring_to: NodeId::or_zero(status.transferring_to),
        progress: status.progress.iter().map(|peer| (peer.id.get(), peer.describe())).collect(),
        pending_reads: status.pending_reads,
        uncommitted_bytes: status.uncommitted_bytes,
        metrics: [metrics.campaigns, metrics.leaderships, metrics.proposals, metrics.committed],
    }
}

pub fn stored(storage: &impl Storage) -> call::Stored {
    let (hard_state, members) = storage.initial_state().expect("initial_state");
    let first = storage.first_index().expect("first_index");
    let last = storage.last_index().expect("last_index");
    call::Stored {
        hard_state: common::hard_state(hard_state),
        members: common::members(&members),
        first_index: first.0,
        last_index: last.0,
        base_term: storage.term(first.prev()).ok().map(|term| term.0),
        entries: entries(&storage.entries(first, last.next(), u64::MAX).unwrap_or_default()),
        snapshot: common::snapshot(&storage.snapshot().expect("snapshot")),
    }
}
