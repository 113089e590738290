//! Asynchronous storage writes: the application appends and applies in two threads, and each
//! storage response acknowledges only the work that was completed.

use raftcore::{
    ConfState, Config, Error, Index, LocalResponse, MemoryStorage, Misuse, Node, Reply, RoleKind,
    SnapshotStatus, Transition, describe,
};

use crate::oracle;
use crate::support::{
    Group, Member, accepted, append, append_one, at, change_v2, conf_entry, fingerprint, heartbeat,
    id, install, many, snapshot, stored_terms, text, texts, vote, voters,
};

fn with_threads(config: &mut Config) {
    config.async_storage_writes = true;
}

/// A member whose storage threads run only when the test calls them.
fn member(own: u64, members: &[u64]) -> Member {
    let mut member = Member::with(own, members, with_threads);
    member.manual = true;
    member
}

/// Creates the leader of a group of three, with everything stored and applied. From then on, its
/// storage threads run only when the test calls them.
fn leader() -> Member {
    let mut leader = Member::with(1, &[1, 2, 3], with_threads);
    leader.lead_all();
    leader.manual = true;
    leader
}

/// The work that is queued for the append thread, formatted as in scenario test output.
fn append_work(member: &Member) -> Vec<String> {
    member.appends.iter().map(|work| describe::message(&work.to_flat())).collect()
}

#[test]
fn many_writes_can_queue_for_a_slow_disk() {
    let mut node = member(1, &[1, 2, 3]);
    for index in 1..=100 {
        let prev = (u64::from(index > 1), index - 1);
        node.step(append(2, 1, 1, prev, &[(1, index)], index)).unwrap();
        node.drain();
    }
    assert_eq!(node.appends.len(), 100);
    for _ in 0..100 {
        node.run_append();
        node.drain();
    }
    node.run_storage();
    assert_eq!((stored_terms(&node).len(), node.status().applied), (100, Index(100)));
}

#[test]
fn entries_being_applied_count_against_max_committed_bytes_per_ready() {
    let mut node = Member::with(1, &[1, 2, 3], |config| {
        with_threads(config);
        config.max_committed_bytes_per_ready = 5;
    });
    node.manual = true;
    for index in 1..=2 {
        let last = at((index > 1).into(), index - 1);
        node.step(append(2, 1, 1, (last.term.0, last.index.0), &[(1, index)], index)).unwrap();
        node.drain();
        node.run_append();
        node.drain();
        assert_eq!(
            node.applies.len(),
            1,
            "one entry already exceeds the 5-byte limit, so only one batch may be pending"
        );
    }
    node.run_apply();
    node.drain();
    assert_eq!(
        node.applies.len(),
        1,
        "the second entry should be handed out once the first is applied"
    );
}

#[test]
fn apply_response_reports_the_applied_index() {
    let mut leader = leader();
    leader.propose("a").unwrap();
    leader.drain();
    let (_, written) = leader.write_append();
    assert!(written.iter().all(|response| response.applied().is_none()));
    for response in written {
        leader.node.storage_response(response).unwrap();
    }
    leader.acknowledge(2);
    leader.drain();
    let applied: Vec<_> = leader.applies.iter().map(|work| work.reply.applied()).collect();
    assert_eq!(applied, [Some(Index(leader.last_index()))]);
}

#[test]
fn storage_append_carries_the_responses_to_send_after_the_write() {
    let mut follower = member(1, &[1, 2, 3]);
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    assert!(follower.drain().is_empty(), "no message may be sent yet");
    let expected = "1->AppendThread MsgStorageAppend Term:1 Log:0/0 Entries:[1/1 EntryNormal \
                    \"1/1\"] Responses:[\n  1->2 MsgAppResp Term:1 Log:0/1\n  AppendThread->1 \
                    MsgStorageAppendResp Term:1 Log:1/1\n]";
    assert_eq!(append_work(&follower), [expected]);
    assert!(follower.appends[0].must_sync);
    assert_eq!(texts(&follower.run_append()), ["1->2 MsgAppResp Term:1 Log:0/1"]);
}

#[test]
fn vote_response_is_sent_only_after_the_append_thread_stores_the_vote() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(vote(2, 1, 1, (0, 0))).unwrap();
    assert!(node.drain().is_empty());
    assert_eq!(texts(&node.run_append()), ["1->2 MsgVoteResp Term:1 Log:0/0"]);
    assert_eq!(node.storage().inner.hard_state().vote, Some(id(2)));
}

#[test]
fn acknowledgement_without_new_entries_waits_for_earlier_writes() {
    let mut follower = member(1, &[1, 2, 3]);
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    follower.drain();
    // Repeat the append. It has nothing new to write, but its response must still wait, because the
    // acknowledged entry is not durable yet.
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    assert!(follower.drain().is_empty());
    assert_eq!(follower.appends.len(), 2);
    assert!(follower.appends[1].entries.is_empty() && !follower.appends[1].must_sync);
}

#[test]
fn each_entry_is_returned_for_persisting_only_once() {
    let mut follower = member(1, &[1, 2, 3]);
    for index in 0..3 {
        let prev = (index.min(1), index);
        follower.step(append(2, 1, 1, prev, &[(1, index + 1)], 0)).unwrap();
        follower.drain();
    }
    let handed: Vec<u64> =
        follower.appends.iter().flat_map(|w| w.entries.iter().map(|e| e.index.0)).collect();
    assert_eq!(handed, [1, 2, 3]);
}

#[test]
fn leader_counts_itself_only_after_the_append_thread_responds() {
    let mut leader = leader();
    leader.propose("x").unwrap();
    assert_eq!(
        leader.drain().len(),
        2,
        "the leader should send appends before its own write completes"
    );
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert_eq!(leader.commit(), 1);
    leader.run_append();
    assert_eq!(leader.commit(), 2);
}

#[test]
fn single_voter_commits_only_after_the_append_thread_responds() {
    let mut node = member(1, &[1]);
    node.campaign().unwrap();
    node.drain();
    assert_eq!(
        node.role(),
        RoleKind::Candidate,
        "the node must not lead before its own vote is stored"
    );
    node.run_append();
    assert_eq!(node.role(), RoleKind::Leader);
    node.drain();
    assert_eq!(node.commit(), 0);
    node.run_append();
    assert_eq!(node.commit(), 1);
    node.propose("x").unwrap();
    node.drain();
    assert_eq!(node.commit(), 1);
    while !node.appends.is_empty() {
        node.run_append();
    }
    assert_eq!(node.commit(), 2);
}

#[test]
fn entries_are_applied_only_when_locally_durable() {
    let mut follower = member(1, &[1, 2, 3]);
    follower.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 2)).unwrap();
    follower.drain();
    // The entries are committed through other members, but must not be applied before they are
    // durable on this node. Detects mutant 42 in `tests/mutants`.
    assert_eq!((follower.commit(), follower.applies.len()), (2, 0));
    follower.run_append();
    follower.drain();
    assert_eq!(follower.applies.len(), 1);
    assert_eq!(follower.status().applied.0, 0);
    follower.run_apply();
    assert_eq!((follower.status().applied.0, follower.payloads().len()), (2, 2));
}

#[test]
fn apply_batches_are_pipelined_up_to_the_size_limit() {
    let mut follower = member(1, &[1, 2, 3]);
    for index in 0..3 {
        let prev = (index.min(1), index);
        follower.step(append(2, 1, 1, prev, &[(1, index + 1)], index + 1)).unwrap();
        follower.drain();
        follower.run_append();
        follower.drain();
        while follower.appends.len() > 1 {
            follower.run_append();
        }
    }
    assert!(follower.applies.len() > 1);
    while !follower.applies.is_empty() {
        follower.run_apply();
    }
    let indexes: Vec<u64> = follower.applied.iter().map(|entry| entry.index.0).collect();
    assert_eq!(indexes, (1..=indexes.len() as u64).collect::<Vec<_>>());
}

// Tests of the ABA problem: one leader overwrites a node's entries, and a later leader writes the
// original entries back. They detect mutant 8 in `tests/mutants`.

#[test]
fn stale_write_response_does_not_mark_overwritten_entries_durable() {
    let mut node = member(2, &[1, 2, 3, 4, 5]);
    // The node gets entries of term 1, then a leader of term 2 overwrites them, then a leader of
    // term 3 restores the original entries.
    node.step(append(1, 2, 1, (0, 0), &[(1, 1), (1, 2)], 0)).unwrap();
    node.drain();
    node.step(append(3, 2, 2, (0, 0), &[(2, 1), (2, 2)], 0)).unwrap();
    node.drain();
    node.step(append(1, 2, 3, (0, 0), &[(1, 1), (1, 2)], 0)).unwrap();
    node.drain();
    assert_eq!(node.appends.len(), 3);
    // The first two writes were issued in terms 1 and 2, and the node is in term 3. Their
    // completion must not mark the entries as durable.
    for written in [[1, 1], [2, 2]] {
        node.run_append();
        assert_eq!(stored_terms(&node), written);
        assert_eq!(unstable(&node), 2, "neither entry should count as durable yet");
    }
    node.run_append();
    assert_eq!((stored_terms(&node), unstable(&node)), (vec![1, 1], 0));
}

#[test]
fn completed_write_does_not_mark_an_entry_overwritten_meanwhile_as_durable() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 0)).unwrap();
    node.drain();
    // A heartbeat raises the term, so the node writes its hard state. Writes finish in order, so
    // the storage response to this write will report the log as durable up to entry 2 of term 1.
    // That entry is about to be overwritten.
    node.step(heartbeat(3, 1, 2, 0)).unwrap();
    node.drain();
    // The leader of term 2 overwrites entry 2 and commits it. The write of the new entry is queued
    // behind the hard state write.
    node.step(append(3, 1, 2, (1, 1), &[(2, 2)], 2)).unwrap();
    node.drain();
    assert_eq!(node.appends.len(), 3);
    for _ in 0..2 {
        node.run_append();
        node.drain();
        assert_eq!(stored_terms(&node), [1, 1]);
        assert!(
            node.applies.is_empty(),
            "nothing may be applied before entry 2 of term 2 is stored"
        );
    }
    node.run_append();
    node.drain();
    assert_eq!(stored_terms(&node), [1, 2]);
    assert_eq!(node.applies.front().map(|work| work.entries.len()), Some(2));
}

/// The number of entries that the node does not know to be durable.
fn unstable(member: &Member) -> u64 {
    let log = format!("{:?}", member.node);
    let (_, durable) = log
        .split_once("durable: Index(")
        .expect("the node's debug output should contain the durable index");
    let (durable, _) = durable.split_once(')').expect("a number");
    member.node.last_position().index.0 - durable.parse::<u64>().expect("a number")
}

#[test]
fn term_change_during_a_write_delays_marking_its_entries_durable() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1)], 0)).unwrap();
    node.drain();
    // The term changes, the entries stay the same.
    node.step(heartbeat(3, 1, 2, 0)).unwrap();
    node.drain();
    node.run_append();
    assert_eq!(
        unstable(&node),
        1,
        "a write response from an earlier term must not mark the entry as durable"
    );
    // The node writes the hard state of the new term after the entry. Writes complete in order, so
    // the response to the hard state's write also marks the entry as durable.
    let expected = "1->AppendThread MsgStorageAppend Term:2 Log:0/0 Responses:[\n  \
                    AppendThread->1 MsgStorageAppendResp Term:2 Log:1/1\n]";
    assert_eq!(append_work(&node), [expected]);
    node.run_append();
    assert_eq!(unstable(&node), 0);
}

#[test]
fn snapshot_write_counts_as_durable_even_after_a_term_change() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[1, 2, 3])))).unwrap();
    node.drain();
    node.step(heartbeat(3, 1, 2, 0)).unwrap();
    node.drain();
    node.campaign().unwrap();
    assert_eq!(
        node.role(),
        RoleKind::Follower,
        "the node must not campaign before the snapshot is stored"
    );
    node.run_append();
    assert_eq!(node.status().applied.0, 9);
    node.campaign().unwrap();
    assert_eq!(node.role(), RoleKind::Candidate);
}

#[test]
fn self_acknowledgement_from_an_earlier_term_commits_nothing() {
    let mut leader = leader();
    leader.propose("x").unwrap();
    leader.drain();
    leader.step(heartbeat(2, 1, 2, 0)).unwrap();
    leader.drain();
    leader.campaign().unwrap();
    leader.drain();
    leader.step(crate::support::vote_response(3, 1, 3, true)).unwrap();
    leader.step(crate::support::vote_response(2, 1, 3, true)).unwrap();
    assert_eq!(leader.role(), RoleKind::Leader);
    leader.drain();
    leader.step(accepted(2, 1, 3, 2)).unwrap();
    leader.run_append();
    assert_eq!(leader.commit(), 1);
}

#[test]
fn reusing_a_ready_as_a_buffer_does_not_deliver_its_old_contents_again() {
    let storage = MemoryStorage::with_conf_state(ConfState::with_voters([1]));
    let mut config = Config::new(1, 42);
    with_threads(&mut config);
    let mut node = Node::new(&config, storage).unwrap();
    node.campaign().unwrap();
    let ready =
        node.ready().unwrap().expect("the campaign should produce a Ready that stores the vote");
    assert!(ready.append.is_some());
    node.lend(ready);
    assert_eq!(node.ready(), Ok(None));
}

// Tests of storage responses.

#[test]
fn duplicate_storage_response_is_refused() {
    let mut node = member(1, &[1]);
    node.campaign().unwrap();
    node.drain();
    let (_, responses) = node.write_append();
    for response in &responses {
        node.storage_response(response.clone()).unwrap();
    }
    let before = fingerprint(&node);
    for response in responses {
        let unknown = Err(Misuse::UnknownStorageResponse.into());
        assert_eq!(node.storage_response(response), unknown);
    }
    assert_eq!(fingerprint(&node), before);
}

#[test]
fn storage_response_for_another_node_or_from_before_a_restart_is_refused() {
    let response_of = |own: u64| -> LocalResponse {
        let mut node = member(own, &[own]);
        node.campaign().unwrap();
        let ready = node.take_ready();
        let replies = ready.append.as_ref().unwrap().replies.clone();
        replies
            .into_iter()
            .find_map(|reply| match reply {
                Reply::Local(response) => Some(response),
                Reply::Peer(_) => None,
            })
            .unwrap()
    };
    let mut node = member(1, &[1]);
    let unknown: Result<(), Error> = Err(Misuse::UnknownStorageResponse.into());
    assert_eq!(node.storage_response(response_of(1)), unknown, "nothing was asked");
    node.campaign().unwrap();
    node.drain();
    let before = fingerprint(&node);
    assert_eq!(node.storage_response(response_of(2)), unknown);
    assert_eq!(fingerprint(&node), before);
}

#[test]
fn mixing_up_the_sync_and_async_storage_apis_is_refused() {
    let mismatch: Result<(), Error> = Err(Misuse::AsyncStorageWrites.into());
    let mut threads = member(1, &[1]);
    threads.campaign().unwrap();
    let ready = threads.take_ready();
    let response = ready.append.as_ref().unwrap().replies.clone().into_iter().next();
    let Some(Reply::Local(response)) = response else { panic!("its own vote") };
    let before = fingerprint(&threads);
    assert_eq!(threads.advance(ready), mismatch);
    assert_eq!(fingerprint(&threads), before);

    let mut plain = Member::new(1, &[1]);
    plain.campaign().unwrap();
    let before = fingerprint(&plain);
    assert_eq!(plain.storage_response(response), mismatch);
    assert_eq!(fingerprint(&plain), before);
}

#[test]
fn peer_cannot_forge_a_storage_thread_response() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1)], 1)).unwrap();
    node.drain();
    let before = fingerprint(&node);
    for reply in node.appends[0].replies.clone() {
        let mut flat = reply.to_flat();
        flat.from = 2;
        flat.to = 1;
        let refused = node.step_encoded(oracle::encode(&flat));
        if matches!(reply, Reply::Local(_)) {
            assert!(matches!(refused, Err(Error::Refused(_))), "{refused:?}");
        }
    }
    assert_eq!(fingerprint(&node), before);
}

// Tests with crashes and with whole groups.

#[test]
fn entries_stored_but_not_applied_before_a_crash_are_applied_after_restart() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 2)).unwrap();
    node.drain();
    node.run_append();
    node.drain();
    while !node.appends.is_empty() {
        node.run_append();
    }
    assert!(!node.applies.is_empty());
    node.restart();
    node.drain();
    assert_eq!(node.payloads(), ["1/1", "1/2"]);
}

#[test]
fn crash_before_the_write_loses_only_unacknowledged_entries() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(append(2, 1, 1, (0, 0), &[(1, 1), (1, 2)], 2)).unwrap();
    assert!(node.drain().is_empty());
    node.restart();
    assert_eq!((node.last_index(), node.commit(), node.term()), (0, 0, 0));
}

#[test]
fn group_with_storage_threads_replicates_normally() {
    let mut group = Group::with(3, with_threads);
    group.elect(1);
    for i in 0..20 {
        group.propose(1 + i % 3, &format!("{i}"));
    }
    group[1].propose_conf_change(&crate::support::one("r3")).unwrap();
    group.settle();
    group.elect(2);
    group.propose(2, "after");
    group.run(1);
    assert_eq!(group[1].payloads(), group[2].payloads());
    assert_eq!((group[1].payloads().len(), group[1].members().as_str()), (21, "voters=(1 2)"));
}

#[test]
fn member_with_storage_threads_catches_up_from_a_snapshot() {
    let mut group = Group::with(3, with_threads);
    group.elect(1);
    group.isolate(3);
    for i in 0..10 {
        group.propose(1, &format!("{i}"));
    }
    group[1].compact();
    group.heal();
    group.run(3);
    group[1].report_snapshot(id(3), SnapshotStatus::Finished).unwrap();
    group.run(1);
    group.assert_agreement();
    assert_eq!(group[3].restored.len(), 1);
}

#[test]
fn group_with_a_slow_disk_still_agrees_on_the_log() {
    // Node 3's storage threads run only in every tenth round.
    let mut group = Group::with(3, with_threads);
    group[3].manual = true;
    group.elect(1);
    for i in 0..40 {
        group.propose(1, &format!("{i}"));
        if i % 10 == 9 {
            let sent = group[3].run_storage();
            group.wire.extend(sent);
            group.settle();
        }
    }
    for _ in 0..20 {
        let sent = group[3].run_storage();
        group.wire.extend(sent);
        group.run(1);
    }
    group.assert_agreement();
    assert_eq!(group[3].payloads(), group[1].payloads());
    assert!(
        group.sent.iter().all(|m| !text(m).contains("Thread")),
        "storage messages never leave the node"
    );
}

#[test]
fn storage_thread_messages_have_a_text_format() {
    let mut node = member(1, &[1, 2, 3]);
    node.step(vote(2, 1, 1, (0, 0))).unwrap();
    node.drain();
    node.step(install(2, 1, 1, snapshot((1, 5), voters(&[1, 2, 3])))).unwrap();
    node.drain();
    node.step(append(2, 1, 1, (1, 5), &[(1, 6)], 6)).unwrap();
    node.drain();
    let restored = "Snapshot: Index:5 Term:1 ConfState:Voters:[1 2 3] VotersOutgoing:[] \
                    Learners:[] LearnersNext:[] AutoLeave:false";
    let expected = [
        "1->AppendThread MsgStorageAppend Term:1 Log:0/0 Vote:2 Responses:[\n  \
         1->2 MsgVoteResp Term:1 Log:0/0\n]",
        &format!(
            "1->AppendThread MsgStorageAppend Term:1 Log:0/0 Commit:5 Vote:2\n  {restored} \
             Responses:[\n  1->2 MsgAppResp Term:1 Log:0/5\n  \
             AppendThread->1 MsgStorageAppendResp Term:1 Log:0/0\n    {restored}\n]"
        ),
        "1->AppendThread MsgStorageAppend Term:1 Log:0/0 Commit:6 Vote:2 \
         Entries:[1/6 EntryNormal \"1/6\"] Responses:[\n  1->2 MsgAppResp Term:1 Log:0/6\n  \
         AppendThread->1 MsgStorageAppendResp Term:1 Log:1/6\n]",
    ];
    assert_eq!(append_work(&node), expected);
    for _ in expected {
        node.run_append();
    }
    node.drain();
    let applies = node.applies.iter().map(|work| describe::message(&work.to_flat()));
    let expected = "1->ApplyThread MsgStorageApply Term:0 Log:0/0 Entries:[1/6 EntryNormal \
                    \"1/6\"] Responses:[\n  ApplyThread->1 MsgStorageApplyResp Term:0 Log:0/0 \
                    Entries:[1/6 EntryNormal \"1/6\"]\n]";
    assert_eq!(applies.collect::<Vec<_>>(), [expected]);
}

#[test]
fn leaders_self_acknowledgement_is_attached_to_the_storage_append() {
    let mut leader = leader();
    leader.propose("a").unwrap();
    leader.drain();
    let expected = "1->AppendThread MsgStorageAppend Term:0 Log:0/0 Entries:[1/2 EntryNormal \
                    \"a\"] Responses:[\n  1->1 MsgAppResp Term:1 Log:0/2\n  AppendThread->1 \
                    MsgStorageAppendResp Term:1 Log:1/2\n]";
    assert_eq!(append_work(&leader), [expected]);
}

/// A member whose apply thread has yet to apply the changes `before`, a stored snapshot with the
/// voters 1 to 4, and the changes `after`.
fn overtaken(before: &[&str], after: &[&str]) -> Member {
    let mut node = member(1, &[1, 2, 3]);
    let commit = |node: &mut Member, first: u64, changes: &[&str]| {
        for (index, text) in (first..).zip(changes) {
            let entry = conf_entry(1, index, &many(Transition::Auto, text));
            let previous = (u64::from(index > 1), index - 1);
            node.step(append_one(2, 1, previous, entry, index)).unwrap();
            node.drain();
            node.run_append();
            node.drain();
            // The second write is the sync for the committed change.
            node.run_append();
        }
    };
    commit(&mut node, 1, before);
    node.step(install(2, 1, 1, snapshot((1, 9), voters(&[1, 2, 3, 4])))).unwrap();
    node.drain();
    node.run_append();
    commit(&mut node, 10, after);
    node
}

fn is_skipped(node: &mut Member, text: &str) -> bool {
    node.apply_conf_change(&change_v2(Transition::Auto, text)).unwrap().overtaken
}

#[test]
fn a_decoded_change_that_a_stored_snapshot_has_overtaken_is_skipped() {
    let mut node = overtaken(&["l4", "r2 r3"], &["v5"]);
    // The last of these has a vetoed step.
    for text in ["l4", "r2 r3", "r0 r3"] {
        assert!(is_skipped(&mut node, text), "{text}");
    }
    assert_eq!(node.members(), "voters=(1 2 3 4)");
    assert!(!is_skipped(&mut node, "v5"));
    assert_eq!(node.members(), "voters=(1 2 3 4 5)");
}

#[test]
fn a_decoded_change_is_applied_unless_only_an_overtaken_entry_has_it() {
    assert!(!is_skipped(&mut overtaken(&["r2"], &["r2"]), "r2"));
    assert!(!is_skipped(&mut overtaken(&["r2"], &[]), "r3"));
    let mut answered = overtaken(&["r2"], &[]);
    answered.run_apply();
    assert!(!is_skipped(&mut answered, "r2"));
}

#[test]
fn an_overtaken_change_that_was_applied_is_undone_by_the_next_one() {
    let mut node = overtaken(&["v5", "r5"], &["v5"]);
    // The application vetoes the last change, because that node was removed before.
    for text in ["v5", "r5", "v0"] {
        node.apply_conf_change(&change_v2(Transition::Auto, text)).unwrap();
    }
    assert_eq!(node.members(), "voters=(1 2 3 4)");
}

#[test]
fn an_overtaken_change_that_was_applied_leaves_those_of_other_nodes_skipped() {
    // The second of these first changes is vetoed.
    for (first, applied, last) in [("l5", "l5", "l5"), ("v5", "v0", "v6")] {
        let mut node = overtaken(&[first, "l4"], &[last]);
        assert!(!is_skipped(&mut node, applied));
        assert!(is_skipped(&mut node, "l4"));
    }
}

#[test]
fn an_overtaken_joint_change_that_was_applied_is_left_again() {
    let mut node = overtaken(&["v5 v6", ""], &["v5 v6"]);
    assert!(!is_skipped(&mut node, "v5 v6"));
    assert!(!is_skipped(&mut node, ""));
    assert_eq!(node.members(), "voters=(1 2 3 4 5 6)");
}
