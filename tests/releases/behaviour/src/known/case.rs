//! A `Case` is one call that gave different results in a released version and in the current code.
//! Its methods check whether a known, intended change explains the difference.

use raftcore::{Body, Entry, Message, MessageKind};

use super::Past;
use crate::call::{Answer, Call, NodeCall, Ready, Sent, Setting, Status, StorageCall, Stored};

pub struct Case<'a> {
    /// All calls on the node so far. The fields `old` and `new` hold the results of the last call
    /// in the released version and in the current version.
    pub calls: &'a [Call],
    /// The contents of the storage before the last call.
    pub stored: &'a Stored,
    pub past: &'a Past,
    /// Whether the group was initialised inconsistently: some node was bootstrapped although the
    /// other nodes were not, or with a different member list.
    pub is_mixed: bool,
    pub old: Answer,
    pub new: Answer,
}

/// Overwrites `old` with `new`. Returns whether the two values differed.
pub(super) fn adopt<T: Clone + PartialEq>(old: &mut T, new: &T) -> bool {
    std::mem::replace(old, new.clone()) != *new
}

pub(super) fn is_kind(sent: &Sent, kind: MessageKind) -> bool {
    sent.message.decode().is_some_and(|message| message.body.kind() == kind)
}

/// The decoded message of a `Step` call, or `None` for any other call.
pub(super) fn stepped(call: &Call) -> Option<Message> {
    let Call::Node(NodeCall::Step(message)) = call else { return None };
    message.decode()
}

/// The receiver's id in an event such as `SnapshotSent { to: NodeId(2), .. }`.
pub(super) fn receiver(event: &str, name: &str) -> Option<u64> {
    let rest = event.strip_prefix(name)?.strip_prefix(" { to: NodeId(")?;
    rest.split(')').next()?.parse().ok()
}

pub(super) fn receivers(answer: &Answer, name: &str) -> Vec<u64> {
    answer.events.iter().filter_map(|event| receiver(event, name)).collect()
}

/// Parses the number that follows `name` in the text of a member's progress, such as 7 in
/// `match=7`.
pub(super) fn number_in(progress: &str, name: &str) -> Option<u64> {
    progress.split(name).nth(1)?.split(' ').next()?.parse().ok()
}

impl Case<'_> {
    pub(super) fn call(&self) -> &Call {
        &self.calls[self.calls.len() - 1]
    }

    pub(super) fn is_start(&self) -> bool {
        matches!(self.call(), Call::Start { .. })
    }

    /// The id and the options with which the node was last started.
    pub(super) fn start(&self) -> (u64, &[Setting]) {
        let start = self.calls.iter().rev().find_map(|call| match call {
            Call::Start { id, options, .. } => Some((*id, &options[..])),
            _ => None,
        });
        start.unwrap_or_default()
    }

    /// The applied index with which the node was last started.
    pub(super) fn applied(&self) -> u64 {
        let applied = self.start().1.iter().find_map(|setting| match setting {
            Setting::Applied(index @ 1..) => Some(*index),
            _ => None,
        });
        applied.unwrap_or(self.stored.first_index - 1)
    }

    pub(super) fn statuses(&mut self) -> Option<(&mut Status, &Status)> {
        self.old.status.as_mut().zip(self.new.status.as_ref())
    }

    pub(super) fn has_change_up_to(&self, index: u64) -> bool {
        let entries = self.stored.entries.iter();
        entries.filter(|entry| entry.index.0 <= index).any(Entry::is_conf_change)
    }

    pub(super) fn calls_append_below(&self, first: u64) -> bool {
        match self.call() {
            Call::Storage(StorageCall::Append(entries)) => {
                entries.last().is_some_and(|last| last.index.0 < first)
            }
            // A `Persist` call can also append entries that are already compacted. This happens if
            // it stores the same Ready again after a compaction.
            call => matches!(call, Call::Node(NodeCall::Persist)),
        }
    }

    /// Whether the last call is a `Step` with an append response from `member`.
    pub(super) fn is_answer_of(&self, member: u64) -> bool {
        stepped(self.call()).is_some_and(|message| {
            message.from.get() == member && matches!(message.body, Body::AppendResponse(_))
        })
    }

    pub(super) fn is_snapshot_unusable_for(&self, to: u64) -> bool {
        let snapshot = &self.stored.snapshot;
        let members = &snapshot.conf_state;
        let lists = [&members.voters, &members.learners, &members.voters_outgoing];
        !lists.iter().any(|list| list.contains(&to)) || self.matched(to) >= Some(snapshot.index().0)
    }

    /// The match index of `member` as the released version's node sees it, or `None` if that node
    /// is not the leader.
    fn matched(&self, member: u64) -> Option<u64> {
        number_in(self.old.status.as_ref()?.progress.get(&member)?, "match=")
    }

    /// Hides a known difference in the membership of a new snapshot. Returns whether there was a
    /// difference to hide. The caller of `create_snapshot` may omit the membership. The current
    /// version then derives one from the membership changes up to the snapshot's index. If there
    /// are such changes, this function copies the derived membership into the release's result.
    pub(super) fn take_members_of_new_snapshot(&mut self) -> bool {
        let Call::Storage(StorageCall::CreateSnapshot { index, members: None }) = *self.call()
        else {
            return false;
        };
        let has_change = self.has_change_up_to(index);
        let (Some(old), Some(new)) = (&mut self.old.stored, &self.new.stored) else { return false };
        has_change
            && adopt(&mut old.members, &new.members)
                | adopt(&mut old.snapshot.conf_state, &new.snapshot.conf_state)
    }

    /// Overwrites the released version's result for this call with the current version's, so that
    /// they compare equal. Call this only after recognising an intended difference. Returns whether
    /// the results differed.
    pub(super) fn take_new_answer(&mut self) -> bool {
        adopt(&mut self.old, &self.new)
    }

    /// Hides the fact that only one version sent a snapshot to member `to`. Sending a snapshot also
    /// affects the events, the Ready and the member's progress. This function removes those traces
    /// from both versions' answers, so that the rest can be compared.
    pub(super) fn forget_snapshot_for(&mut self, to: u64) {
        for answer in [&mut self.old, &mut self.new] {
            answer.events.retain(|event| {
                receiver(event, "SnapshotSent").or(receiver(event, "SnapshotMissing")) != Some(to)
            });
            answer.sent.retain(|sent| {
                let is_for_member = sent.message.decode().is_some_and(|sent| sent.to.get() == to);
                !(is_for_member && is_kind(sent, MessageKind::Snapshot))
            });
            if answer.sent.is_empty() && answer.ready == Some(Ready::default()) {
                (answer.result, answer.ready) = ("Ok(None)".into(), None);
            }
            if let Some(status) = &mut answer.status {
                status.progress.remove(&to);
                status.has_ready = false;
            }
        }
    }
}
