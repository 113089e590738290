//! Records facts about the earlier calls on a node. They are needed to recognise the known
//! differences in behaviour between a released version and the current one.

use std::collections::{BTreeMap, BTreeSet};

use raftcore::{AppendResponse, Body, Message};

use super::case::{number_in, stepped};
use crate::call::{Answer, Call, LaterCall, NodeCall, Status, Stored};

#[derive(Default)]
pub struct Past {
    /// The contents of the released version's storage before the current call.
    pub stored: Stored,
    /// The status of the released version's node before the current call.
    pub status: Option<Status>,
    /// The total size in bytes of the uncommitted entries on the current version's node, before the
    /// current call.
    pub uncommitted_bytes: u64,
    /// Whether the new version's node has reported that the leader's membership differs from its
    /// own.
    pub has_other_members: bool,
    /// Whether the node started without a stored membership, and has not been bootstrapped or
    /// restored from a snapshot since then.
    pub is_joiner: bool,
    /// The term and index of each entry that has different bytes in the two versions. The bytes
    /// differ because only the current version includes the previous membership. This affects the
    /// entries of a lost-quorum recovery. It also affects entry 1, if the node already had a member
    /// that the `bootstrap` call omits.
    pub own_entries: BTreeSet<(u64, u64)>,
    /// By member id: the number of append rejections whose rejected index equals the member's match
    /// index. The count is reset when the member accepts an append.
    pub rejections_of_match: BTreeMap<u64, u32>,
}

impl Past {
    /// Updates this record of past calls with `call`, and with the result that the released version
    /// gave for it.
    pub fn note(&mut self, call: &Call, answer: &Answer) {
        let is_ok = answer.result.starts_with("Ok");
        match (call, &self.status, &answer.status) {
            (Call::Start { .. }, ..) => self.is_joiner = self.stored.members.voters.is_empty(),
            (Call::Node(NodeCall::Bootstrap(ids)), Some(before), _) if is_ok => {
                self.is_joiner = false;
                let members = &before.members;
                let lists = [&members.voters, &members.learners, &members.voters_outgoing];
                if lists.into_iter().flatten().any(|id| !ids.contains(id)) {
                    self.own_entries.insert((1, 1));
                }
            }
            (Call::Node(NodeCall::Later(LaterCall::RecoverLostQuorum)), Some(was), Some(now)) => {
                let indexes = (was.last_index..now.last_index).map(|index| index + 1);
                self.own_entries.extend(indexes.map(|index| (now.hard_state.term.0, index)));
            }
            _ => {}
        }
        self.is_joiner &= !answer.events.iter().any(|event| event.starts_with("SnapshotRestored"));
        self.count_rejections(call, answer);
    }

    fn count_rejections(&mut self, call: &Call, answer: &Answer) {
        let term = self.status.as_ref().map(|status| status.hard_state.term);
        if let Some(message) = stepped(call).filter(|_| answer.result.starts_with("Ok")) {
            if self.is_rejection_of_match(&message) {
                *self.rejections_of_match.entry(message.from.get()).or_default() += 1;
            } else if let Body::AppendResponse(AppendResponse { rejection: None, .. }) =
                message.body
                && term == Some(message.term)
            {
                self.rejections_of_match.remove(&message.from.get());
            }
        }
        let is_led =
            |id: &u64| answer.status.as_ref().is_some_and(|it| it.progress.contains_key(id));
        self.rejections_of_match.retain(|id, _| is_led(id));
    }

    /// Whether a follower's `message` rejects the very index that this follower has already
    /// acknowledged. For example, the leader has match index 7 for the follower, and the rejection
    /// names index 7. This counts only in the current term, while the leader is probing that
    /// follower.
    pub fn is_rejection_of_match(&self, message: &Message) -> bool {
        let (Some(status), Body::AppendResponse(answer)) = (&self.status, &message.body) else {
            return false;
        };
        answer.rejection.is_some()
            && message.term == status.hard_state.term
            && status.progress.get(&message.from.get()).is_some_and(|progress| {
                progress.contains("StateProbe")
                    && number_in(progress, "match=") == Some(answer.index.0)
            })
    }
}
