//! Flow control: the limits on unacknowledged appends, on committed entries that are handed out to
//! be applied, and on uncommitted proposals.

use raftcore::{
    Append, Body, Config, DropReason, Entries, Entry, Error, Message, Proposed, RoleKind,
};

use crate::support::{
    Call, Group, Member, accepted, append, at, entry, heartbeat_response, id, message, rejected,
    texts,
};

/// A payload of this size.
fn payload(bytes: usize) -> String {
    "x".repeat(bytes)
}

/// The first and last entry index of each append to member `to` in `sent`; (0, 0) for an empty
/// append.
fn appended(sent: &[Message], to: u64) -> Vec<(u64, u64)> {
    let to = sent.iter().filter(|message| message.to == id(to));
    to.filter_map(|message| match &message.body {
        Body::Append(append) => {
            let ends = append.entries.first().zip(append.entries.last());
            Some(ends.map_or((0, 0), |(first, last)| (first.index.0, last.index.0)))
        }
        _ => None,
    })
    .collect()
}

/// A leader that sends one append per proposal, so that a test can fill the window of in-flight
/// appends step by step.
fn leader_with(change: impl FnOnce(&mut Config)) -> Member {
    let mut leader = Member::with(1, &[1, 2, 3], |config| {
        config.coalesce_appends = false;
        change(config);
    });
    leader.lead_all();
    leader
}

/// Whether the leader's status reports a full in-flight window for member `to`.
fn is_window_full(leader: &Member, to: u64) -> bool {
    let status = leader.status();
    status.progress.iter().any(|peer| peer.id == id(to) && peer.is_window_full())
}

/// Returns how many entries the leader puts into its first append if `max_message_bytes` is
/// `limit`. The receiving member lacks five entries. The leader has stored and applied the first
/// three, and holds the last two only in memory.
fn joined(limit: u64) -> usize {
    let mut leader = leader_with(|c| c.max_message_bytes = limit);
    let (term, first) = (leader.term(), leader.last_index() + 1);
    for applied in [true, true, true, false, false] {
        leader.propose(payload(100)).unwrap();
        if applied {
            leader.drain();
            leader.acknowledge(2);
            leader.drain();
        }
    }
    leader.step(rejected(3, 1, term, first, (term, first - 1))).unwrap();
    let sent = appended(&leader.drain(), 3);
    let (low, high) = sent.iter().find(|(low, _)| *low == first).expect("it starts over");
    (high - low + 1) as usize
}

#[test]
fn append_combines_stored_and_in_memory_entries_up_to_the_size_limit() {
    let entry = Entry { data: payload(100).into(), ..entry(1, 2) };
    let size = Entries::from(vec![entry]).encoded_bytes();
    for (limit, expected) in [
        (1, 1),
        (2 * size, 2),
        (3 * size - 1, 2),
        (3 * size, 3),
        (3 * size + 1, 3),
        (4 * size - 1, 3),
        (4 * size, 4),
        (5 * size - 1, 4),
        (5 * size, 5),
        (u64::MAX, 5),
    ] {
        assert_eq!(joined(limit), expected, "{limit} bytes, {size} each");
    }
}

#[test]
fn status_reports_a_full_inflight_window() {
    let mut leader = leader_with(|c| c.max_inflight_messages = 2);
    for full in [false, true] {
        leader.propose(payload(1)).unwrap();
        leader.drain();
        assert_eq!((is_window_full(&leader, 2), is_window_full(&leader, 1)), (full, false));
    }
    leader.acknowledge(2);
    assert!(!is_window_full(&leader, 2) && is_window_full(&leader, 3));
}

#[test]
fn basic_status_fields_equal_those_of_the_full_status() {
    let mut leader = leader_with(|_| ());
    leader.propose(payload(5)).unwrap();
    let (whole, basic) = (leader.status(), leader.basic_status());
    let of_now = (basic.id, basic.hard_state, basic.soft_state);
    assert_eq!(of_now, (whole.id, whole.hard_state, whole.soft_state));
    let of_log = (basic.applied, basic.first_index, basic.last_index);
    assert_eq!(of_log, (whole.applied, whole.first_index, whole.last_index));
    let of_leader = (basic.transferring_to, basic.pending_reads, basic.uncommitted_bytes);
    assert_eq!(of_leader, (whole.transferring_to, whole.pending_reads, whole.uncommitted_bytes));
    assert_eq!(basic.uncommitted_bytes, 5);
}

// Tests of the probe state.

#[test]
fn probe_state_sends_one_append_until_a_response_arrives() {
    let mut leader = Member::with(1, &[1, 2, 3], |config| config.coalesce_appends = false);
    leader.become_leader();
    for _ in 0..3 {
        leader.propose("x").unwrap();
    }
    assert!(
        appended(&leader.drain(), 2).is_empty(),
        "the new leader should send no more appends until its first probe is answered"
    );
    // Each heartbeat response allows one more probe.
    for _ in 0..3 {
        leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
        leader.propose("x").unwrap();
        assert_eq!(appended(&leader.drain(), 2).len(), 1);
    }
    // After the acknowledgement, the leader pipelines appends.
    leader.step(accepted(2, 1, 1, 1)).unwrap();
    leader.propose("x").unwrap();
    leader.propose("x").unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(2, 7), (8, 8), (9, 9)]);
}

#[test]
fn an_empty_probe_does_not_pause_appends() {
    let mut leader = leader_with(|_| ());
    leader.report_unreachable(id(2)).unwrap();
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    // The member has all entries, but the leader does not know this yet and sends an empty probe.
    assert_eq!(appended(&leader.drain(), 2), [(0, 0)]);
    assert_eq!(leader.progress_of(2), "StateProbe match=1 next=2");
    leader.propose("x").unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(2, 2)]);
    assert_eq!(leader.progress_of(2), "StateProbe match=1 next=2 paused");
}

#[test]
fn unreachable_member_is_probed() {
    let mut leader = leader_with(|_| ());
    leader.propose("x").unwrap();
    leader.drain();
    leader.report_unreachable(id(2)).unwrap();
    assert_eq!(leader.progress_of(2), "StateProbe match=1 next=2");
    assert_eq!(leader.progress_of(3), "StateReplicate match=1 next=3 inflight=1");
    // Reporting a member as unreachable has no effect if it is already being probed, or if its id
    // is unknown.
    leader.report_unreachable(id(2)).unwrap();
    leader.report_unreachable(id(9)).unwrap();
    assert_eq!(leader.progress_of(2), "StateProbe match=1 next=2");
}

#[test]
fn unreachable_report_is_ignored_on_a_follower() {
    let mut follower = Member::new(1, &[1, 2, 3]);
    follower.report_unreachable(id(2)).unwrap();
    assert!(!follower.has_ready());
}

// Tests of the window of in-flight appends.

#[test]
fn appends_are_pipelined_until_the_inflight_window_is_full() {
    let mut leader = leader_with(|c| c.max_inflight_messages = 3);
    for _ in 0..6 {
        leader.propose("x").unwrap();
    }
    assert_eq!(appended(&leader.drain(), 2), [(2, 2), (3, 3), (4, 4)]);
    assert_eq!(leader.progress_of(2), "StateReplicate match=1 next=5 paused inflight=3[full]");
    // Acknowledging the first two appends frees room in the in-flight window. The waiting entries
    // are then sent in one append.
    leader.step(accepted(2, 1, 1, 3)).unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(5, 7)]);
    // A late acknowledgement of an entry that is already acknowledged frees no room in the
    // in-flight window.
    leader.propose("x").unwrap();
    leader.propose("x").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert!(leader.drain().is_empty());
}

#[test]
fn full_inflight_window_allows_one_empty_append_per_heartbeat() {
    let mut leader = leader_with(|c| c.max_inflight_messages = 1);
    leader.propose("x").unwrap();
    leader.propose("x").unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(2, 2)]);
    for _ in 0..3 {
        leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
        leader.propose("x").unwrap();
        let sent = leader.drain();
        assert_eq!(texts(&sent), ["1->2 MsgApp Term:1 Log:1/2 Commit:1"]);
    }
    // The member rejects the empty append, which shows that the in-flight append was lost. The
    // leader resends the entries.
    leader.step(rejected(2, 1, 1, 2, (1, 1))).unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(2, 6)]);
}

#[test]
fn leader_reads_no_entries_for_a_member_with_a_full_inflight_window() {
    let mut leader = leader_with(|c| c.max_inflight_messages = 1);
    for _ in 0..3 {
        leader.propose("x").unwrap();
        leader.drain();
        leader.acknowledge(3);
        leader.drain();
    }
    // The entries that member 2 is missing are already applied, so the leader could read them only
    // from the storage. Make such reads fail.
    leader.storage().break_down(Call::Entries);
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(0, 0)]);
    assert_eq!(leader.metrics().sends_skipped, 0);
}

#[test]
fn inflight_window_is_also_limited_by_bytes() {
    let mut leader = leader_with(|c| {
        c.max_inflight_bytes = 100;
        c.max_message_bytes = 100;
    });
    leader.propose(payload(60)).unwrap();
    leader.propose(payload(60)).unwrap();
    leader.propose(payload(60)).unwrap();
    // The second append takes the in-flight bytes over the limit, but is still sent. The third must
    // wait.
    assert_eq!(appended(&leader.drain(), 2), [(2, 2), (3, 3)]);
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(0, 0), (4, 4)][1..]);
}

#[test]
fn acknowledgements_release_inflight_bytes() {
    let mut leader = leader_with(|c| {
        c.max_inflight_bytes = 100;
        c.max_message_bytes = 100;
    });
    // If acknowledgements did not release their bytes, the in-flight window would fill permanently.
    // Detects mutant 44 in `tests/mutants`.
    for round in 0..200 {
        for bytes in [1, 40, 70] {
            leader.propose(payload(bytes)).unwrap();
        }
        assert!(!appended(&leader.drain(), 2).is_empty(), "round {round}");
        let last = leader.last_index();
        match round % 4 {
            0 => leader.report_unreachable(id(2)).unwrap(),
            1 => leader.step(rejected(2, 1, 1, last, (1, 1))).unwrap(),
            _ => {}
        }
        leader.acknowledge(2);
        leader.acknowledge(3);
        leader.drain();
    }
    let last = leader.last_index();
    let expected = format!("StateReplicate match={last} next={}", last + 1);
    assert_eq!(leader.progress_of(2), expected);
}

#[test]
fn inflight_window_is_empty_after_a_new_probe() {
    let mut leader = leader_with(|c| c.max_inflight_messages = 2);
    leader.propose("x").unwrap();
    leader.propose("x").unwrap();
    leader.drain();
    leader.report_unreachable(id(2)).unwrap();
    leader.step(accepted(2, 1, 1, 1)).unwrap();
    leader.propose("x").unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(2, 3), (4, 4)]);
}

// Tests of the size limits for appends and committed entries.

#[test]
fn appends_respect_max_message_bytes() {
    // Each entry is 16 bytes on the wire: 10 of payload and 6 of header.
    let check = |limit: u64, expect: &[(u64, u64)]| {
        let mut leader = Member::with(1, &[1, 2, 3], |c| c.max_message_bytes = limit);
        leader.become_leader();
        for _ in 0..6 {
            leader.propose(payload(10)).unwrap();
        }
        leader.drain();
        leader.step(accepted(2, 1, 1, 1)).unwrap();
        assert_eq!(appended(&leader.drain(), 2), expect, "limit {limit}");
    };
    let one = 16;
    check(3 * one, &[(2, 4), (5, 7)]);
    check(3 * one - 1, &[(2, 3), (4, 5), (6, 7)]);
    check(u64::MAX, &[(2, 7)]);
    // An entry above the size limit is sent in an append of its own. With a limit of zero, that
    // applies to every entry.
    let alone = [(2, 2), (3, 3), (4, 4), (5, 5), (6, 6), (7, 7)];
    check(one - 1, &alone);
    check(0, &alone);
}

#[test]
fn committed_entries_are_returned_in_size_limited_batches_without_gaps() {
    for limit in [0, 1, 16, 33, 50, 1000] {
        let mut storage = Member::storage_with(&[1, 2, 3], &[1; 30], 30);
        storage.compact(raftcore::Index(3)).unwrap();
        let mut node = Member::on(1, storage, |c| {
            c.max_committed_bytes_per_ready = limit;
            c.max_message_bytes = 0;
        });
        let mut pages = 0;
        while node.has_ready() {
            let ready = node.take_ready();
            assert!(ready.committed.len() == 1 || ready.committed.encoded_bytes() <= limit);
            node.handle(ready);
            pages += 1;
        }
        // Every entry is applied once, in order. Detects mutant 43 in `tests/mutants`.
        let indexes: Vec<u64> = node.applied.iter().map(|entry| entry.index.0).collect();
        assert_eq!(indexes, (4..=30).collect::<Vec<_>>(), "limit {limit}");
        assert!(limit == 1000 || pages > 1);
    }
}

#[test]
fn committed_batches_spanning_stored_and_unstable_entries_have_no_gap() {
    for limit in 1..80 {
        let mut node = Member::with_log_and(1, &[1, 2, 3], &[1; 5], 0, |c| {
            c.max_committed_bytes_per_ready = limit;
        });
        let new = [(1, 6), (1, 7), (1, 8), (1, 9)];
        node.step(append(2, 1, 1, (1, 5), &new, 9)).unwrap();
        node.drain();
        let indexes: Vec<u64> = node.applied.iter().map(|entry| entry.index.0).collect();
        assert_eq!(indexes, (1..=9).collect::<Vec<_>>(), "limit {limit}");
    }
}

#[test]
fn committed_batch_does_not_skip_a_large_entry_to_fit_a_later_small_one() {
    // Five stored entries of 9 bytes, and four of 4 bytes that are not stored yet.
    let small = |index| Entry {
        term: raftcore::Term(1),
        index: raftcore::Index(index),
        ..Entry::default()
    };
    for limit in 1..80 {
        let mut node = Member::with_log_and(1, &[1, 2, 3], &[1; 5], 0, |c| {
            c.max_committed_bytes_per_ready = limit;
        });
        let new = Append {
            prev: at(1, 5),
            entries: (6..=9).map(small).collect(),
            commit: raftcore::Index(9),
        };
        node.step(message(2, 1, 1, Body::Append(new))).unwrap();
        node.drain();
        let indexes: Vec<u64> = node.applied.iter().map(|entry| entry.index.0).collect();
        assert_eq!(indexes, (1..=9).collect::<Vec<_>>(), "limit {limit}");
    }
}

#[test]
fn committed_size_limit_counts_all_batches_that_are_not_yet_applied() {
    let mut node = Member::with_log_and(1, &[1, 2, 3], &[1; 9], 0, |c| {
        c.async_storage_writes = true;
        c.max_committed_bytes_per_ready = 30;
    });
    node.manual = true;
    node.step(append(2, 1, 1, (1, 9), &[], 9)).unwrap();
    // Each entry has 9 bytes, so three fit into the 30-byte limit. The next batch of committed
    // entries waits until those three are applied.
    node.drain();
    assert_eq!(node.applies.len(), 1);
    assert_eq!(node.applies[0].entries.len(), 3);
    while !node.appends.is_empty() {
        node.run_append();
    }
    node.drain();
    assert_eq!(
        node.applies.len(),
        1,
        "no second batch should be handed out before the first is applied"
    );
    node.run_apply();
    node.drain();
    assert_eq!(node.applies[0].entries.first().unwrap().index.0, 4);
}

// Tests of the limit for uncommitted proposals.

#[test]
fn unapplied_payloads_count_against_max_uncommitted_bytes() {
    let mut leader = leader_with(|c| c.max_uncommitted_bytes = 100);
    leader.propose(payload(60)).unwrap();
    leader.propose(payload(40)).unwrap();
    let waiting = leader.status().uncommitted_bytes;
    let refused = leader.propose("x");
    let reason = DropReason::TooMuchUncommitted { waiting: 100, limit: 100 };
    assert_eq!((waiting, refused), (100, Err(Error::Dropped(reason))));
    // A proposal without a payload is always accepted.
    assert!(matches!(leader.propose(""), Ok(Proposed::Appended { .. })));
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    assert_eq!(leader.status().uncommitted_bytes, 0);
    leader.propose(payload(100)).unwrap();
}

#[test]
fn oversized_proposal_is_accepted_when_nothing_is_uncommitted() {
    let mut leader = leader_with(|c| c.max_uncommitted_bytes = 100);
    leader.propose(payload(5000)).unwrap();
    assert!(leader.propose("x").is_err());
    assert!(leader.propose("").is_ok(), "the size limit must not block an empty proposal");
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    leader.propose("x").unwrap();
}

#[test]
fn uncommitted_bytes_are_reset_when_the_leader_steps_down() {
    let mut leader = leader_with(|c| c.max_uncommitted_bytes = 100);
    leader.propose(payload(100)).unwrap();
    leader.drain();
    leader.step(message(2, 1, 2, Body::TimeoutNow)).unwrap();
    leader.drain();
    leader.lead_all();
    // The count of uncommitted bytes must not carry over from the earlier term or underflow.
    // Detects mutant 54 in `tests/mutants`.
    assert_eq!(leader.status().uncommitted_bytes, 0);
    leader.propose(payload(100)).unwrap();
    assert_eq!(leader.status().uncommitted_bytes, 100);
    leader.drain();
    leader.acknowledge(2);
    leader.drain();
    assert_eq!(leader.status().uncommitted_bytes, 0);
}

#[test]
fn new_leader_counts_inherited_entries_as_uncommitted_bytes() {
    for restarts in [false, true] {
        // The node has stored an entry of the previous leader, and does not know whether that entry
        // is committed.
        let mut node = Member::with(1, &[1, 2, 3], |c| c.max_uncommitted_bytes = 100);
        let inherited = Entry { data: payload(90).into(), ..entry(1, 2) };
        node.step(append(3, 1, 1, (0, 0), &[(1, 1)], 1)).unwrap();
        let prev = at(1, 1);
        let entries = Entries::from(inherited);
        let body = Body::Append(Append { prev, entries, commit: prev.index });
        node.step(message(3, 1, 1, body)).unwrap();
        node.drain();
        if restarts {
            node.restart();
        }
        node.become_leader();
        assert_eq!(node.status().uncommitted_bytes, 90);
        let reason = DropReason::TooMuchUncommitted { waiting: 90, limit: 100 };
        assert_eq!(node.propose(payload(11)), Err(Error::Dropped(reason)));
        node.propose(payload(10)).unwrap();
        node.drain();
        node.acknowledge(2);
        node.drain();
        assert_eq!(node.status().uncommitted_bytes, 0);
    }
}

#[test]
fn new_leader_stops_counting_uncommitted_bytes_once_over_the_limit() {
    let mut node = Member::with_log_and(1, &[1, 2, 3], &[1; 1000], 1, |c| {
        c.max_uncommitted_bytes = 100;
        c.max_committed_bytes_per_ready = 1;
    });
    node.become_leader();
    let counted = node.status().uncommitted_bytes;
    assert!((101..110).contains(&counted), "{counted}");
}

#[test]
fn entries_committed_before_an_election_do_not_count_as_uncommitted_bytes() {
    let mut node = Member::with_log_and(1, &[1, 2, 3], &[1, 1, 1], 2, |c| {
        c.max_uncommitted_bytes = 100;
    });
    node.become_leader();
    node.propose(payload(50)).unwrap();
    // The count is the 50 proposed bytes plus the 3 bytes of the one stored entry that is
    // uncommitted.
    assert_eq!(node.status().uncommitted_bytes, 53);
    node.drain();
    assert_eq!((node.status().applied.0, node.status().uncommitted_bytes), (2, 53));
}

#[test]
fn overwritten_entries_do_not_count_as_uncommitted_bytes() {
    let mut leader = leader_with(|c| c.max_uncommitted_bytes = 100);
    leader.propose(payload(100)).unwrap();
    leader.drain();
    let (term, last) = (leader.term(), leader.last_index());
    // A new leader overwrites the proposed entry, so it is never applied. When this node becomes
    // leader again, `uncommitted_bytes` must not count that entry.
    leader.step(append(2, 1, term + 1, (term, last - 1), &[(term + 1, last)], last)).unwrap();
    leader.drain();
    leader.lead_all();
    assert_eq!(leader.status().uncommitted_bytes, 0);
    leader.propose(payload(100)).unwrap();
}

#[test]
fn proposals_of_a_group_without_a_quorum_do_not_grow_without_bound() {
    let mut group = Group::with(3, |c| c.max_uncommitted_bytes = 1000);
    group.elect(1);
    group.isolate(1);
    let taken = (0..100).filter(|_| group[1].propose(payload(50)).is_ok()).count();
    assert_eq!((taken, group[1].last_index()), (20, 21));
    group.heal();
    group.run(2);
    group.assert_agreement();
    assert_eq!((group[1].role(), group[1].status().uncommitted_bytes), (RoleKind::Leader, 0));
}

// Tests of sending the commit index.

#[test]
fn a_commit_index_that_was_sent_is_not_sent_again() {
    let mut leader = leader_with(|_| ());
    leader.propose("a").unwrap();
    leader.propose("b").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 3)).unwrap();
    let sent = leader.drain();
    assert_eq!(appended(&sent, 3), [(0, 0)], "all members get the new commit index");
    // The leader has already sent commit index 3 to node 3. So it sends nothing in reply to these
    // acknowledgements.
    leader.step(accepted(3, 1, 1, 2)).unwrap();
    leader.step(accepted(3, 1, 1, 3)).unwrap();
    assert!(leader.drain().is_empty());
}

#[test]
fn paused_member_gets_the_commit_index_after_it_responds() {
    let mut leader = leader_with(|c| c.max_inflight_messages = 1);
    leader.propose("a").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    // Node 3 is not sent the new commit index yet, because its in-flight window is full.
    assert!(appended(&leader.drain(), 3).is_empty());
    leader.step(accepted(3, 1, 1, 2)).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->3 MsgApp Term:1 Log:1/2 Commit:2"]);
}

#[test]
fn leader_resends_a_commit_index_that_a_heartbeat_could_not_carry() {
    let mut leader = leader_with(|_| ());
    leader.propose("a").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    leader.drain();
    // The leader sent node 3 two appends: one with entry 2, and one with commit index 2. The second
    // may have been lost. A heartbeat cannot make up for that, because its commit index is capped
    // at node 3's match index, 1. So the leader must resend the commit index when node 3
    // acknowledges the first append.
    leader.tick_times(1);
    leader.drain();
    leader.step(accepted(3, 1, 1, 2)).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->3 MsgApp Term:1 Log:1/2 Commit:2"]);
}

/// The leader of a group of five that allows only one in-flight append per member.
fn leader_of_five() -> Member {
    let mut leader = Member::with(1, &[1, 2, 3, 4, 5], |c| c.max_inflight_messages = 1);
    leader.lead_all();
    leader
}

#[test]
fn full_inflight_window_blocks_newly_proposed_entries() {
    let mut leader = leader_of_five();
    leader.propose("a").unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(2, 2)]);
    // A heartbeat response and a proposal arrive before the same Ready.
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    leader.propose("b").unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(0, 0)]);
    // A second heartbeat response arrives, this time without a proposal. The in-flight window is
    // still full, so the leader cannot send entry "b" and sends an empty append.
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(0, 0)]);
}

#[test]
fn leader_sends_all_waiting_entries_once_the_inflight_window_has_room() {
    let mut leader = leader_of_five();
    for payload in ["a", "b", "c"] {
        leader.propose(payload).unwrap();
        leader.drain();
    }
    // Member 2's acknowledgement frees its in-flight window, but commits nothing in a group of
    // five. So the leader's only reaction is to send member 2 the waiting entries.
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert_eq!(appended(&leader.drain(), 2), [(3, 4)]);
}

#[test]
fn response_that_needs_no_reaction_produces_no_ready() {
    let mut leader = leader_of_five();
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    assert!(!leader.has_ready(), "member 2 has all entries, so the leader has nothing to send");
    leader.propose("a").unwrap();
    leader.drain();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    assert!(
        !leader.has_ready(),
        "there should be no Ready: the member is up to date and nothing was committed"
    );
}

#[test]
fn each_member_gets_entries_according_to_its_own_inflight_window() {
    let mut leader = Member::with(1, &[1, 2, 3], |c| c.max_inflight_messages = 1);
    leader.lead_all();
    for payload in ["a", "b"] {
        leader.propose(payload).unwrap();
        leader.drain();
    }
    leader.step(heartbeat_response(2, 1, 1, b"")).unwrap();
    leader.step(accepted(3, 1, 1, 2)).unwrap();
    let sent = leader.drain();
    assert_eq!((appended(&sent, 2), appended(&sent, 3)), (vec![(0, 0)], vec![(3, 3)]));
}

#[test]
fn leader_with_a_partly_durable_log_sends_no_append_to_itself() {
    let mut leader = leader_with(|_| ());
    leader.propose("a").unwrap();
    let ready = leader.take_ready();
    leader.propose("b").unwrap();
    leader.handle(ready);
    assert_eq!((leader.match_of(1), leader.last_index()), (2, 3));
    assert_eq!(appended(&leader.drain(), 1), []);
}

#[test]
fn deferred_append_is_empty_if_the_member_has_caught_up_meanwhile() {
    let mut leader = leader_of_five();
    leader.propose("a").unwrap();
    leader.propose("b").unwrap();
    leader.drain();
    // Member 2 is reported as unreachable, but its acknowledgements were only delayed and arrive
    // afterwards.
    leader.report_unreachable(id(2)).unwrap();
    leader.step(accepted(2, 1, 1, 2)).unwrap();
    leader.step(accepted(2, 1, 1, 3)).unwrap();
    assert_eq!(texts(&leader.drain()), ["1->2 MsgApp Term:1 Log:1/3 Commit:1"]);
    assert!(!leader.has_ready());
}
