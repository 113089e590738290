//! Fixed calls for two situations in elections that random calls hardly ever reach.

use raftcore::{
    Body, ConfState, Entry, EntryKind, HardState, Index, Message, NodeId, Term, VoteResponse, wire,
};

use crate::call::{Call, Encoded, NodeCall, Setting, StorageCall};
use crate::known;
use crate::pair::{End, Pair};
use crate::versions::Version;

/// The node for these calls. It takes no part in the random ones.
const ID: u64 = 9;

pub fn play(pair: &mut Pair<'_>) -> Result<(), End> {
    let mut options = vec![Setting::PreVote(false)];
    if pair.comparison.old == Version::V0_1_0 {
        options.extend(known::OPTIONS_OF_0_1_0);
    }
    let members = ConfState::with_voters(vec![1, 2, ID]);
    let (term, index) = (Term(1), Index(1));
    let entry = Entry { term, index, kind: EntryKind::Normal, data: "command".into() };
    let start = || Call::Start { id: ID, seed: 1, options: options.clone() };
    let compaction_before_advance = [
        Call::NewStorage(members.clone()),
        Call::Storage(StorageCall::Append(vec![entry])),
        Call::Storage(StorageCall::SetHardState(HardState { term, vote: None, commit: index })),
        start(),
        Call::Node(NodeCall::Ready),
        Call::Storage(StorageCall::CreateSnapshot { index: 1, members: Some(members) }),
        Call::Storage(StorageCall::Compact(1)),
        Call::Node(NodeCall::Campaign),
    ];
    let vote_after_refusal = [
        start(),
        Call::Node(NodeCall::Campaign),
        Call::Node(NodeCall::Ready),
        Call::Node(NodeCall::Persist),
        Call::Node(NodeCall::Advance),
        vote_response(true),
        vote_response(false),
    ];
    let mut calls = compaction_before_advance.into_iter().chain(vote_after_refusal);
    calls.try_for_each(|call| pair.call(ID, call).map(drop))
}

fn vote_response(rejected: bool) -> Call {
    let [from, to] = [1, ID].map(|id| NodeId::new(id).unwrap());
    let body = Body::VoteResponse(VoteResponse { rejected, ..VoteResponse::default() });
    Call::Node(NodeCall::Step(Encoded(wire::encode(&Message { to, from, term: Term(2), body }))))
}
