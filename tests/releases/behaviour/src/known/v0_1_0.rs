//! The intended differences between the current core and release 0.1.0.

use raftcore::{Body, CommitPoint, Message, MessageKind, NodeId, wire};

use super::Then::{Continue, EndSeed, StopNode};
use super::case::{Case, adopt, is_kind, receivers, stepped};
use super::{Known, known, rare};
use crate::call::{Call, Encoded, NodeCall, Sent, Setting, Stored};
use crate::versions::Version;

pub const KNOWN: &[Known] = &[
    known("vote messages carry the sender's commit index", &[(commit_in_votes, Continue)]),
    known("a follower responds to every heartbeat", &[(heartbeat_answers, Continue)]),
    known(
        "a vote request does not delay the later messages of its Ready",
        &[(order_of_votes, Continue), (order_of_async_votes, StopNode)],
    ),
    rare("refusing a vote does not reset the election timeout", &[(timeout_after_vote, StopNode)]),
    rare(
        "a message that fails two checks is rejected with a different error",
        &[(first_flaw, Continue)],
    ),
    rare("log indexes saturate at u64::MAX instead of wrapping", &[(end_of_indexes, EndSeed)]),
    known(
        "empty snapshots have a membership, and a snapshot that omits its receiver is sent",
        &[(members_in_empty_snapshot, Continue), (first_snapshot, StopNode)],
    ),
    rare(
        "a leader acknowledges its own write without a message to itself",
        &[(own_progress, Continue), (one_commit_step, Continue)],
    ),
    known(
        "a leader counts earlier leaders' entries as uncommitted bytes",
        &[(inherited_bytes, StopNode)],
    ),
    known(
        "a node starts even if its stored hard state is behind its log",
        &[(term_from_log, StopNode), (applied_is_committed, StopNode)],
    ),
    known(
        "the stored membership may be older or newer than the applied index",
        &[
            (changes_in_snapshot, EndSeed),
            (falling_terms, StopNode),
            (super::v0_1_1::warning_at_start, Continue),
            (super::v0_1_1::warning_of_snapshot, Continue),
            (members_at_applied, StopNode),
            (change_before_start, StopNode),
        ],
    ),
    rare("has_ready gives fewer false positives than in 0.1.0", &[(needless_has_ready, Continue)]),
];

/// Settings that turn off two options for the comparison with release 0.1.0. That release has
/// neither option, and behaves as if both were off. With the options at their defaults, the current
/// version would make progress in cases where 0.1.0 stalls. Only comparisons with later releases
/// use the defaults.
pub const OPTIONS: [Setting; 2] =
    [Setting::AnswerStaleRequests(false), Setting::SnapshotTimeoutTicks(0)];

/// Adapts a call for a release. Since 0.1.1, a node mixes its id into its random seed, so that
/// members with the same seed draw different timeouts. 0.1.0 does not, so this function mixes the
/// seed for it.
pub(super) fn adapt(release: Version, call: &Call) -> Call {
    let mut call = call.clone();
    if let (Version::V0_1_0, Call::Start { id, seed, .. }) = (release, &mut call) {
        *seed ^= mixed(*id);
    }
    call
}

/// Hashes a node id as the core does: returns the first output of SplitMix64 seeded with `id`.
fn mixed(id: u64) -> u64 {
    let z = id.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// Hides the commit index in the current version's vote messages, because 0.1.0 does not send one.
/// The test compares the current version's messages, but never delivers them. Both versions receive
/// the messages of 0.1.0. So the extra field cannot affect any node's state.
fn commit_in_votes(case: &mut Case<'_>) -> bool {
    let before = case.new.sent.clone();
    for sent in &mut case.new.sent {
        let Some(mut message) = sent.message.decode() else { continue };
        let committed = match &mut message.body {
            Body::Vote(request) | Body::PreVote(request) => &mut request.committed,
            Body::VoteResponse(answer) | Body::PreVoteResponse(answer) => &mut answer.committed,
            _ => continue,
        };
        *committed = CommitPoint::default();
        sent.message = Encoded(wire::encode(&message));
    }
    case.new.sent != before
}

/// A follower responds to each heartbeat at once, as etcd's raft does. 0.1.0 sent at most one
/// heartbeat response per Ready, after the Ready's other messages. It sent none if the term had
/// ended meanwhile.
fn heartbeat_answers(case: &mut Case<'_>) -> bool {
    let is_answer = |sent: &Sent| is_kind(sent, MessageKind::HeartbeatResponse);
    let answers = |all: &[Sent]| all.iter().filter(|sent| is_answer(sent)).cloned().collect();
    let (old, new): (Vec<_>, Vec<_>) = (answers(&case.old.sent), answers(&case.new.sent));
    if case.old.sent == case.new.sent || new.is_empty() || !old.iter().all(|s| new.contains(s)) {
        return false;
    }
    case.old.sent.retain(|sent| !is_answer(sent));
    case.new.sent.retain(|sent| !is_answer(sent));
    true
}

/// In the current version, a message waits for the disk sync only if it depends on durable state,
/// as a vote or an append response does. In 0.1.0, all messages that followed a vote request in a
/// Ready waited too. The two versions therefore send the same messages in a different order.
fn order_of_votes(case: &mut Case<'_>) -> bool {
    use MessageKind::{AppendResponse, PreVoteResponse, Vote, VoteResponse};
    let sorted = |all: &[Sent]| {
        let mut all = all.to_vec();
        for sent in &mut all {
            let promises = [AppendResponse, PreVoteResponse, Vote, VoteResponse];
            sent.waits_for_sync &= promises.into_iter().any(|kind| is_kind(sent, kind));
        }
        all.sort_by_key(|sent| sent.message.0.clone());
        all
    };
    case.old.sent.iter().any(|sent| is_kind(sent, Vote))
        && sorted(&case.old.sent) == sorted(&case.new.sent)
        && adopt(&mut case.old.sent, &case.new.sent)
}

/// Accepts that a candidate with asynchronous storage writes sends some messages earlier than in
/// 0.1.0. A candidate's vote requests wait until its vote is on disk. 0.1.0 made the later messages
/// of the same Ready wait too. The current version sends them at once.
fn order_of_async_votes(case: &mut Case<'_>) -> bool {
    let own = NodeId::new(case.start().0);
    let has_campaigned = case.old.ready.as_ref().is_some_and(|ready| {
        ready.has_append_work && ready.hard_state.is_some_and(|state| state.vote == own)
    });
    has_campaigned
        && case.old.sent.iter().all(|sent| case.new.sent.contains(sent))
        && adopt(&mut case.old.sent, &case.new.sent)
}

/// A follower that refuses a vote does not reset its election timeout (Raft paper, figure 2). If it
/// did, a candidate that cannot win could keep the other members from campaigning.
fn timeout_after_vote(case: &mut Case<'_>) -> bool {
    let is_tick = |call: &Call| matches!(call, Call::Node(NodeCall::Tick));
    // Only a recent vote request can explain why the two versions time out at different ticks.
    // Search the last 20 ticks, because no election timeout in these tests is longer.
    let mut ticks = 0;
    let mut recent = case.calls.iter().rev().take_while(|call| {
        ticks += u32::from(is_tick(call));
        ticks < 20 && !matches!(call, Call::Start { .. })
    });
    let got_request =
        recent.any(|call| stepped(call).is_some_and(|got| matches!(got.body, Body::Vote(_))));
    let times_out_earlier = case.old.events.is_empty() && !case.new.events.is_empty();
    is_tick(case.call()) && got_request && times_out_earlier && case.take_new_answer()
}

/// Release 0.1.0 and the current core validate a message in a different order. If a message fails
/// two checks, they report different errors.
fn first_flaw(case: &mut Case<'_>) -> bool {
    let pairs = [
        ("Refused(TermAboveMessage", "Refused(TermAboveMessage"),
        ("Refused(TermAboveMessage", "Refused(TermRegression"),
        ("Refused(TermAboveMessage", "Refused(EntryGap"),
        ("Dropped(", "Refused(BadConfChange"),
    ];
    pairs.iter().any(|(old, new)| case.old.result.contains(old) && case.new.result.contains(new))
        && adopt(&mut case.old.result, &case.new.result)
            | adopt(&mut case.old.events, &case.new.events)
}

/// `has_ready` may return true when there is no work, and did so more often in 0.1.0. The test
/// ignores that difference, but still compares the results of the next `ready` call.
fn needless_has_ready(case: &mut Case<'_>) -> bool {
    case.statuses()
        .is_some_and(|(old, new)| old.has_ready && adopt(&mut old.has_ready, &new.has_ready))
}

/// When a storage's indexes reach `u64::MAX`, they saturate; in 0.1.0 they wrapped around. Neither
/// version starts a node from such a storage.
fn end_of_indexes(case: &mut Case<'_>) -> bool {
    let is_write = matches!(case.call(), Call::Storage(_));
    is_write && case.stored.first_index > u64::MAX - 1000 && case.take_new_answer()
}

/// Hides a difference in what `snapshot` returns before any snapshot exists. Both versions return
/// an empty snapshot, but only the current version puts the stored membership in it. etcd needs
/// that, because it reads the membership from the empty snapshot.
fn members_in_empty_snapshot(case: &mut Case<'_>) -> bool {
    let (Some(old), Some(new)) = (&mut case.old.stored, &case.new.stored) else { return false };
    new.snapshot.is_empty()
        && new.snapshot.conf_state == new.members
        && adopt(&mut old.snapshot.conf_state, &new.snapshot.conf_state)
}

/// After a disk write, the current version updates a leader's own match index directly. In 0.1.0
/// the leader sent itself a message instead. As a side effect, that message moved the leader's own
/// progress from the probe state to the replicate state. The difference is visible only in the
/// status.
fn own_progress(case: &mut Case<'_>) -> bool {
    let (id, _) = case.start();
    let is_report =
        |call: &Call| matches!(call, Call::Node(NodeCall::ReportUnreachable(to)) if *to == id);
    let was_reported = case.calls.iter().any(is_report);
    let Some((old, new)) = case.statuses() else { return false };
    let (Some(old), Some(new)) = (old.progress.get_mut(&id), new.progress.get(&id)) else {
        return false;
    };
    was_reported && old.replace("StateReplicate", "StateProbe") == *new && adopt(old, new)
}

/// One disk write of a leader can contain several proposals. The current version commits them all
/// in one step, because the leader updates its own match index directly. Release 0.1.0 committed
/// them one by one. With `coalesce_appends` off, 0.1.0 therefore sent extra empty appends, one for
/// each commit.
fn one_commit_step(case: &mut Case<'_>) -> bool {
    if !case.start().1.contains(&Setting::CoalesceAppends(false)) {
        return false;
    }
    let append = |sent: &Sent| match sent.message.decode()? {
        Message { to, body: Body::Append(append), .. } => Some((to, append)),
        _ => None,
    };
    let later: Vec<_> = case.new.sent.iter().filter_map(append).collect();
    let is_step = |sent: &Sent| {
        append(sent).is_some_and(|(to, step)| {
            step.entries.is_empty()
                && later.iter().any(|(other, last)| *other == to && last.commit > step.commit)
        })
    };
    let count = case.old.sent.len();
    case.old.sent.retain(|sent| case.new.sent.contains(sent) || !is_step(sent));
    case.old.sent.len() < count
}

/// A new leader counts the uncommitted entries of earlier leaders against `max_uncommitted_bytes`,
/// so that the log cannot grow by the whole limit after each election. 0.1.0 did not count those
/// entries, but still subtracted their size when they were applied.
fn inherited_bytes(case: &mut Case<'_>) -> bool {
    let Some((old, new)) = case.statuses() else { return false };
    new.uncommitted_bytes > old.uncommitted_bytes
        && adopt(&mut old.uncommitted_bytes, &new.uncommitted_bytes)
}

/// If `create_snapshot` is given no membership, it computes one by applying the log's membership
/// changes to the stored membership. 0.1.0 did not apply those changes, so its snapshot had
/// outdated members.
fn changes_in_snapshot(case: &mut Case<'_>) -> bool {
    case.take_members_of_new_snapshot()
}

/// A crash after writing a Ready's entries, but before its hard state, can leave entries with a
/// higher term than the stored term. The node restarts in the term of its last entry. 0.1.0 refused
/// to start, or started in term 0.
fn term_from_log(case: &mut Case<'_>) -> bool {
    let Some(last) = case.stored.entries.last() else { return false };
    if !case.is_start() || last.term <= case.stored.hard_state.term {
        return false;
    }
    if case.old.result.contains("StoredLog") {
        return case.take_new_answer();
    }
    let Some((old, new)) = case.statuses() else { return false };
    new.hard_state.term == last.term
        && adopt(&mut old.hard_state.term, &new.hard_state.term)
            | adopt(&mut old.hard_state.vote, &new.hard_state.vote)
}

/// The current version refuses to start if the terms of the applied entries decrease; 0.1.0 does
/// not. The current version notices because it scans those entries for membership changes at
/// startup.
fn falling_terms(case: &mut Case<'_>) -> bool {
    let terms = case.stored.entries.iter().map(|entry| entry.term.0);
    case.is_start()
        && !case.stored.base_term.into_iter().chain(terms).is_sorted()
        && case.new.result.contains("Inconsistent")
        && case.take_new_answer()
}

/// In the current version, the applied index in a node's `Config` may be any index in the log, even
/// one above the stored commit index. The commit index is stored without a sync, so after a crash
/// it may be lower than the applied index.
fn applied_is_committed(case: &mut Case<'_>) -> bool {
    let Stored { first_index, last_index, .. } = *case.stored;
    let fits = (first_index - 1..=last_index).contains(&case.applied());
    case.old.result.contains("Config(Applied")
        && fits != case.new.result.contains("Config(Applied")
        && case.take_new_answer()
}

/// In the current version, a node starts with the membership as of index `applied`. It refuses to
/// start if an applied change is missing from the stored membership. In 0.1.0, an initial member
/// could start with an outdated membership, and then commit entries without the other members.
fn members_at_applied(case: &mut Case<'_>) -> bool {
    if !case.is_start() || !case.has_change_up_to(case.applied()) || case.old.status.is_none() {
        return false;
    }
    if case.new.result.contains("MembershipOutdated") {
        return case.take_new_answer();
    }
    case.statuses().is_some_and(|(old, new)| adopt(&mut old.members, &new.members))
}

/// A node may start with a stored membership that is newer than its applied index. The node then
/// returns committed membership changes that the stored membership already includes. When the
/// application applies such a change, the current version ignores it, because applying a change
/// twice could re-add a removed member.
fn change_before_start(case: &mut Case<'_>) -> bool {
    let Call::Node(NodeCall::ApplyChangeEntry(entry)) = case.call() else { return false };
    let Stored { snapshot, hard_state, members, .. } = case.stored;
    let has_stored_members =
        case.new.status.as_ref().is_some_and(|status| status.members.is_equivalent(members));
    (entry.index <= snapshot.index() || entry.index <= hard_state.commit && has_stored_members)
        && case.new.result == "Ok((true, None))"
        && case.take_new_answer()
}

/// Hides a snapshot that only the current version sends. The stored snapshot may be too old to list
/// its receiver as a member. Both versions then ask the application for a newer one. 0.1.0 sends
/// nothing meanwhile, but the current version also sends the old snapshot. That suits etcd, which
/// swaps in up-to-date contents before it transmits a snapshot.
fn first_snapshot(case: &mut Case<'_>) -> bool {
    let asked = receivers(&case.old, "SnapshotMissing");
    let mut members = receivers(&case.new, "SnapshotSent");
    members.retain(|to| asked.contains(to) && receivers(&case.new, "SnapshotMissing").contains(to));
    members.iter().for_each(|&to| case.forget_snapshot_for(to));
    !members.is_empty()
}
