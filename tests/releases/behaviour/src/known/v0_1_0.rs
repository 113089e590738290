//! Where today's core differs from 0.1.0 on purpose.

use raftcore::{Body, CommitPoint, Message, MessageKind, NodeId, wire};

use super::Then::{Continue, EndSeed, StopNode};
use super::case::{Case, adopt, is_kind, receivers, stepped};
use super::{Known, known, rare};
use crate::call::{Call, Encoded, NodeCall, Sent, Setting, Stored};
use crate::versions::Version;

pub const KNOWN: &[Known] = &[
    known("votes name the commit index", &[(commit_in_votes, Continue)]),
    known("each heartbeat is answered", &[(heartbeat_answers, Continue)]),
    known(
        "a vote request holds no message back",
        &[(order_of_votes, Continue), (order_of_async_votes, StopNode)],
    ),
    rare("a refused vote restarts no timeout", &[(timeout_after_vote, StopNode)]),
    rare("a message has two flaws", &[(first_flaw, Continue)]),
    rare("a log ends at the highest index", &[(end_of_indexes, EndSeed)]),
    known(
        "snapshots are stored and sent as etcd needs them",
        &[(members_in_empty_snapshot, Continue), (first_snapshot, StopNode)],
    ),
    rare(
        "a leader counts its own write directly",
        &[(own_progress, Continue), (one_commit_step, Continue)],
    ),
    known("a leader counts inherited bytes", &[(inherited_bytes, StopNode)]),
    known(
        "the stored hard state may be behind the log",
        &[(term_from_log, StopNode), (applied_is_committed, StopNode)],
    ),
    known(
        "the stored membership may be of another entry",
        &[
            (changes_in_snapshot, EndSeed),
            (falling_terms, StopNode),
            (super::v0_1_1::warning_at_start, Continue),
            (super::v0_1_1::warning_of_snapshot, Continue),
            (members_at_applied, StopNode),
            (change_before_start, StopNode),
        ],
    ),
    rare("has_ready is exact more often", &[(needless_has_ready, Continue)]),
];

/// 0.1.0 lacks these options, and behaves as if they were off. With their defaults a group recovers
/// where 0.1.0 stalled, so the defaults are compared with 0.1.1 only.
pub const OPTIONS: [Setting; 2] =
    [Setting::AnswerStaleRequests(false), Setting::SnapshotTimeoutTicks(0)];

/// Adapts a call for a release. Since 0.1.1 a node mixes its id into its seed, so that members with
/// the same seed draw different timeouts. 0.1.0 gets the mixed seed.
pub(super) fn adapt(release: Version, call: &Call) -> Call {
    let mut call = call.clone();
    if let (Version::V0_1_0, Call::Start { id, seed, .. }) = (release, &mut call) {
        *seed ^= mixed(*id);
    }
    call
}

/// Mixes an id as the core does: the first output of SplitMix64 with this seed.
fn mixed(id: u64) -> u64 {
    let z = id.wrapping_add(0x9e37_79b9_7f4a_7c15);
    let z = (z ^ (z >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    let z = (z ^ (z >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    z ^ (z >> 31)
}

/// Vote messages carry the sender's commit index, so that a group can elect a leader after any
/// membership change. Both versions receive the release's messages, which lack it.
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

/// A follower answers each heartbeat at once, as etcd's raft does. 0.1.0 answered only the last
/// heartbeat of a Ready, after the Ready's other messages, and none if the term had ended
/// meanwhile.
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

/// Each message waits for the sync only if it promises something itself. On 0.1.0 a vote request
/// made the later messages of its Ready wait too, and all of them came first.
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

/// Like `order_of_votes`, with asynchronous storage writes: 0.1.0 attached the messages after a
/// vote request to the append thread's work.
fn order_of_async_votes(case: &mut Case<'_>) -> bool {
    let own = NodeId::new(case.start().0);
    let has_campaigned = case.old.ready.as_ref().is_some_and(|ready| {
        ready.has_append_work && ready.hard_state.is_some_and(|state| state.vote == own)
    });
    has_campaigned
        && case.old.sent.iter().all(|sent| case.new.sent.contains(sent))
        && adopt(&mut case.old.sent, &case.new.sent)
}

/// A follower that refuses a vote keeps its election timeout running (paper, figure 2). Otherwise a
/// member that cannot win keeps the others from campaigning.
fn timeout_after_vote(case: &mut Case<'_>) -> bool {
    let is_tick = |call: &Call| matches!(call, Call::Node(NodeCall::Tick));
    // The longest election timeout in these tests is below 20 ticks.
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

/// The two versions validate a message in a different order. If a message fails two checks, they
/// report different errors.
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

/// `has_ready` may return true when there is no work, and did so more often in 0.1.0. The next call
/// of `ready` is still compared.
fn needless_has_ready(case: &mut Case<'_>) -> bool {
    case.statuses()
        .is_some_and(|(old, new)| old.has_ready && adopt(&mut old.has_ready, &new.has_ready))
}

/// A storage whose indexes reach `u64::MAX` wrapped around on 0.1.0, and saturates now. No node
/// starts from it on either version.
fn end_of_indexes(case: &mut Case<'_>) -> bool {
    let is_write = matches!(case.call(), Call::Storage(_));
    is_write && case.stored.first_index > u64::MAX - 1000 && case.take_new_answer()
}

/// Before the first snapshot, `snapshot` returns the stored membership: etcd sends and stores it.
fn members_in_empty_snapshot(case: &mut Case<'_>) -> bool {
    let (Some(old), Some(new)) = (&mut case.old.stored, &case.new.stored) else { return false };
    new.snapshot.is_empty()
        && new.snapshot.conf_state == new.members
        && adopt(&mut old.snapshot.conf_state, &new.snapshot.conf_state)
}

/// A leader counts its own write directly. In 0.1.0 it sent itself a message, which also ended the
/// probe state of its own progress. Only the status shows the difference.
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

/// A leader counts its own write directly, so one write commits in one step. Without coalescing,
/// 0.1.0 sent an empty append for each proposal in that write.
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

/// A new leader counts the uncommitted entries of earlier ones against `max_uncommitted_bytes`.
/// Otherwise each election lets the log grow by the whole limit. 0.1.0 did not count them, but
/// subtracted them when they were applied.
fn inherited_bytes(case: &mut Case<'_>) -> bool {
    let Some((old, new)) = case.statuses() else { return false };
    new.uncommitted_bytes > old.uncommitted_bytes
        && adopt(&mut old.uncommitted_bytes, &new.uncommitted_bytes)
}

/// `create_snapshot` without a membership applies the changes in the log to the stored one.
/// 0.1.0 made a snapshot with outdated members.
fn changes_in_snapshot(case: &mut Case<'_>) -> bool {
    case.take_members_of_new_snapshot()
}

/// A crash between a Ready's entries and its hard state leaves a log of a later term. The node goes
/// on in that term. 0.1.0 refused to start, or started in term 0.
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

/// A starting node reads the applied entries to find changes, and so rejects a log with decreasing
/// terms.
fn falling_terms(case: &mut Case<'_>) -> bool {
    let terms = case.stored.entries.iter().map(|entry| entry.term.0);
    case.is_start()
        && !case.stored.base_term.into_iter().chain(terms).is_sorted()
        && case.new.result.contains("Inconsistent")
        && case.take_new_answer()
}

/// `applied` may lie anywhere in the log, because the commit index is stored without a sync.
fn applied_is_committed(case: &mut Case<'_>) -> bool {
    let Stored { first_index, last_index, .. } = *case.stored;
    let fits = (first_index - 1..=last_index).contains(&case.applied());
    case.old.result.contains("Config(Applied")
        && fits != case.new.result.contains("Config(Applied")
        && case.take_new_answer()
}

/// A node starts with the membership after `applied`, and refuses a stored one that lacks an
/// applied change. On 0.1.0 a founder with outdated members committed alone.
fn members_at_applied(case: &mut Case<'_>) -> bool {
    if !case.is_start() || !case.has_change_up_to(case.applied()) || case.old.status.is_none() {
        return false;
    }
    if case.new.result.contains("MembershipOutdated") {
        return case.take_new_answer();
    }
    case.statuses().is_some_and(|(old, new)| adopt(&mut old.members, &new.members))
}

/// A node may start before the index of its stored membership. It returns the changes in between
/// again, but skips them: applying a change twice could bring back a removed member.
fn change_before_start(case: &mut Case<'_>) -> bool {
    let Call::Node(NodeCall::ApplyChangeEntry(entry)) = case.call() else { return false };
    let Stored { snapshot, hard_state, members, .. } = case.stored;
    let has_stored_members =
        case.new.status.as_ref().is_some_and(|status| status.members.is_equivalent(members));
    (entry.index <= snapshot.index() || entry.index <= hard_state.commit && has_stored_members)
        && case.new.result == "Ok((true, None))"
        && case.take_new_answer()
}

/// A snapshot whose membership lacks its receiver is sent, because etcd replaces its contents on
/// the way. The program must still be asked for a newer one, as on 0.1.0.
fn first_snapshot(case: &mut Case<'_>) -> bool {
    let asked = receivers(&case.old, "SnapshotMissing");
    let mut members = receivers(&case.new, "SnapshotSent");
    members.retain(|to| asked.contains(to) && receivers(&case.new, "SnapshotMissing").contains(to));
    members.iter().for_each(|&to| case.forget_snapshot_for(to));
    !members.is_empty()
}
