//! The intended differences in behaviour between release 0.1.2 and the current version, in the core
//! and in the storage implementations. These differences also apply to all earlier releases.
//!
//! The text of `Refusal::BadMembership` also differs from 0.1.2, but the test does not compare
//! error texts.

use raftcore::{
    Body, ConfChangeV2, ConfState, Entry, Index, Membership, NodeId, Position, Term, wire,
};

use super::Then::{Continue, GiveFounders, StopNode};
use super::case::{Case, adopt, number_in, stepped};
use super::{Known, Past, field, known, rare};
use crate::call::{Answer, Call, Encoded, NodeCall, Setting, StorageCall};

pub const IN_ALL: &[Known] = &[
    known(
        "a joining node keeps an empty membership until it knows the initial members",
        &[
            (unknown_members, GiveFounders),
            (vote_for_leader, GiveFounders),
            (no_campaign, GiveFounders),
            (cure, Continue),
            (no_verdict, Continue),
        ],
    ),
    known(
        "a bootstrap records the previously stored members in entry 1",
        &[(field_of_bootstrap, Continue)],
    ),
    rare(
        "the membership recorded in bootstrap and recovery entries counts towards size limits",
        &[(shorter_read, Continue), (shorter_batch, StopNode), (more_bytes, StopNode)],
    ),
    known(
        "a bootstrapped node refuses a leader whose group was initialised differently",
        &[(mixed_founding, StopNode)],
    ),
    rare(STALE_REJECTION, &[]),
];

/// The intended differences between the current core and earlier releases in lost-quorum recovery.
/// Release 0.1.0 is excluded, because it has no such recovery.
pub const OF_RECOVERY: &[Known] = &[known(
    "the entries of a lost-quorum recovery record the previous membership",
    &[(field_of_recovery, Continue)],
)];

/// The intended differences from release 0.1.2 in proposed membership changes. When the current
/// core encodes a change, it can add the previous membership to the entry. The logs of both
/// versions must stay equal, so `with_prior_membership` makes 0.1.2 propose the same bytes. This
/// list does not apply to 0.1.0 and 0.1.1. For those, the test encodes each change itself, and the
/// current core then adds nothing.
pub const OF_PROPOSALS: &[Known] = &[
    known(PRIOR_MEMBERSHIP, &[]),
    known(
        "a follower that forwards a membership change asks the leader to record the membership",
        &[(request, Continue)],
    ),
    known(
        "a joining node adopts the membership recorded in a change entry",
        &[(members_from_entry, GiveFounders)],
    ),
    known(
        "a node reports that the leader's membership differs from its own",
        &[(other_members, Continue)],
    ),
];

const PRIOR_MEMBERSHIP: &str = "a proposed membership change records the membership before it";
const STALE_REJECTION: &str = "repeated rejections of an acknowledged entry are ignored";

/// Returns an altered `call` that makes the release behave like the current core. Also returns the
/// name of the known difference that this avoids. `today` is the current core's answer to the
/// original call. With the altered call, the test can compare both results in full, and need not
/// restart the node.
pub(super) fn substitute(call: &Call, past: &Past, today: &Answer) -> Option<(Call, &'static str)> {
    let with_field = with_prior_membership(call, past, today).map(|it| (it, PRIOR_MEMBERSHIP));
    with_field.or_else(|| Some((stale_rejection(call, past)?, STALE_REJECTION)))
}

/// Turns `step_down_on_removal` on for an old release, to match the current version's default. The
/// options that are drawn at random for a seed can still override it. The current default is on
/// because a removed leader that does not step down blocks its group.
pub(super) fn step_down_by_default(call: &mut Call) {
    if let Call::Start { options, .. } = call {
        options.insert(0, Setting::StepDownOnRemoval(true));
    }
}

/// Keeps the logs of the current and the released version equal. The current version's leader may
/// add the previous membership to a membership change entry, so that joining nodes can learn it. If
/// that happened for `call`, this function returns a call that makes the released version propose
/// the same extended entry. The followers of both versions then receive the same bytes.
fn with_prior_membership(call: &Call, past: &Past, today: &Answer) -> Option<Call> {
    let Call::Node(NodeCall::ProposeChange(change)) = call else { return None };
    let (before, after) = past.status.as_ref().zip(today.status.as_ref())?;
    let at = Position { term: before.hard_state.term, index: Index(before.last_index).next() };
    let data = field::added(&change.data, at, &before.members);
    let has_field = after.uncommitted_bytes == past.uncommitted_bytes + data.len() as u64
        || today.result.contains("TooMuchUncommitted");
    has_field.then(|| Call::Node(NodeCall::ProposeEncodedChange(Entry { data, ..change.clone() })))
}

/// Hides an empty protobuf field that the current version adds to a forwarded membership change.
/// With that field, a follower asks the leader to fill in the previous membership. The release
/// sends no such field. The test delivers only the release's messages, so no leader ever sees the
/// field.
fn request(case: &mut Case<'_>) -> bool {
    let was_proposed = |entry: &Entry| {
        case.calls.iter().any(
            |call| matches!(call, Call::Node(NodeCall::ProposeChange(it)) if it.data == entry.data),
        )
    };
    let before = case.new.sent.clone();
    for sent in &mut case.new.sent {
        edit_message(&mut sent.message, true, &mut |entry| {
            let Some(change) = entry.data.strip_suffix(&field::REQUEST) else { return };
            let plain = Entry { data: entry.data.slice(..change.len()), ..entry.clone() };
            if entry.is_conf_change() && was_proposed(&plain) {
                *entry = plain;
            }
        });
    }
    case.new.sent != before
}

/// Calls `edit` on each entry of an encoded proposal (if `is_proposal`) or append message (if not).
fn edit_message(encoded: &mut Encoded, is_proposal: bool, edit: &mut impl FnMut(&mut Entry)) {
    let Some(mut message) = encoded.decode() else { return };
    let entries = match &mut message.body {
        Body::Propose(entries) if is_proposal => entries,
        Body::Append(append) if !is_proposal => &mut append.entries,
        _ => return,
    };
    let mut edited: Vec<Entry> = entries.iter().cloned().collect();
    edited.iter_mut().for_each(edit);
    if !entries.iter().eq(&edited) {
        *entries = edited.into_iter().collect();
        *encoded = Encoded(wire::encode(&message));
    }
}

/// Hides a difference in the data of log entry 1. The current version includes the previous
/// membership there if the storage already lists a member that the `bootstrap` call omits.
fn field_of_bootstrap(case: &mut Case<'_>) -> bool {
    remove_own_fields(case, true)
}

/// In the current version, the entries that a lost-quorum recovery appends also record the previous
/// membership.
fn field_of_recovery(case: &mut Case<'_>) -> bool {
    remove_own_fields(case, false)
}

/// The current version records the prior membership in bootstrap and recovery entries. The released
/// version cannot be made to write that field in those entries. So this function removes the field
/// from the results of both versions, to make them comparable.
fn remove_own_fields(case: &mut Case<'_>, of_bootstrap: bool) -> bool {
    let is_bootstrapped =
        case.calls.iter().any(|call| matches!(call, Call::Node(NodeCall::Bootstrap(_))));
    let remove_from = |answer: &mut Answer| {
        let mut count = 0;
        let mut remove = |entry: &mut Entry| {
            let is_bootstrap = is_bootstrapped && (entry.term, entry.index) == (Term(1), Index(1));
            if is_bootstrap == of_bootstrap
                && is_own(case.past, entry)
                && let Some((change, _)) = field::split(entry)
            {
                entry.data = change;
                count += 1;
            }
        };
        if let Some(ready) = &mut answer.ready {
            ready.entries.iter_mut().chain(&mut ready.committed).for_each(&mut remove);
        }
        let stored = answer.stored.iter_mut().flat_map(|stored| &mut stored.entries);
        stored.chain(&mut answer.read).for_each(&mut remove);
        for sent in &mut answer.sent {
            edit_message(&mut sent.message, false, &mut remove);
        }
        count
    };
    remove_from(&mut case.new) > remove_from(&mut case.old)
}

fn is_own(past: &Past, entry: &Entry) -> bool {
    past.own_entries.contains(&(entry.term.0, entry.index.0))
}

/// Whether a size limit explains why the current version returned fewer entries (`new`) than the
/// release (`old`). Some entries are larger in the current version, because they also record the
/// previous membership. So `new` must be a prefix of `old`, and one of those larger entries must be
/// in `new` or directly after it.
fn is_cut(past: &Past, old: &[Entry], new: &[Entry]) -> bool {
    (1..old.len()).contains(&new.len())
        && old.starts_with(new)
        && old[..=new.len()].iter().any(|entry| is_own(past, entry))
}

/// A storage read with a size limit may return fewer entries in the current version than in a
/// released version. The reason is that the entries written by a bootstrap or a lost-quorum
/// recovery can be larger: they also record the previous membership.
fn shorter_read(case: &mut Case<'_>) -> bool {
    let Call::Storage(StorageCall::Entries { max_bytes, .. }) = *case.call() else { return false };
    max_bytes < u64::MAX
        && is_cut(case.past, &case.old.read, &case.new.read)
        && adopt(&mut case.old.read, &case.new.read)
}

/// In the current version, a membership change entry can also contain the previous membership. Such
/// entries are larger, so fewer of them fit into a Ready or an append message.
fn shorter_batch(case: &mut Case<'_>) -> bool {
    let has_limit = case.start().1.iter().any(|setting| {
        use Setting::{MaxCommittedBytesPerReady, MaxMessageBytes};
        matches!(setting, MaxMessageBytes(max) | MaxCommittedBytesPerReady(max) if *max < u64::MAX)
    });
    let batches = |answer: &Answer| {
        let appends = answer.sent.iter().filter_map(|sent| match sent.message.decode()?.body {
            Body::Append(append) => Some(append.entries.iter().cloned().collect()),
            _ => None,
        });
        let committed = answer.ready.iter().map(|ready| ready.committed.clone());
        committed.chain(appends).collect::<Vec<Vec<Entry>>>()
    };
    let mut pairs = batches(&case.old).into_iter().zip(batches(&case.new));
    let is_shorter =
        pairs.find(|(old, new)| old != new).is_some_and(|it| is_cut(case.past, &it.0, &it.1));
    // The release's entries are smaller, so it reads more of them from storage for one Ready. It
    // may therefore fail on a damaged entry that the current version has not reached yet.
    let ends_before_damage = case.old.result.contains("Inconsistent")
        && case.new.ready.iter().flat_map(|it| &it.committed).any(|it| is_own(case.past, it));
    has_limit && (is_shorter || ends_before_damage) && case.take_new_answer()
}

/// A membership change entry can also contain the previous membership, which makes the
/// entry larger. A new leader with such entries in its log therefore counts more uncommitted bytes
/// than the old release does.
fn more_bytes(case: &mut Case<'_>) -> bool {
    // Each of these entries is at most 40 bytes larger than in the release, given this test's group
    // sizes.
    let most = 40 * case.past.own_entries.len() as u64;
    let Some((old, new)) = case.statuses() else { return false };
    (old.uncommitted_bytes..=old.uncommitted_bytes + most).contains(&new.uncommitted_bytes)
        && adopt(&mut old.uncommitted_bytes, &new.uncommitted_bytes)
}

fn change_in(entry: &Entry) -> Option<ConfChangeV2> {
    wire::decode_conf_change(entry).ok()?.map(ConfChangeV2::from)
}

/// Whether the stored log begins with bootstrap entries that list all initial members.
fn is_bootstrapped(case: &Case<'_>) -> bool {
    case.stored.entries.first().is_some_and(|first| {
        first.index == Index(1)
            && !is_own(case.past, first)
            && change_in(first).is_some_and(|change| Membership::default().apply(&change).is_ok())
    })
}

/// Whether the node has no stored membership, and its log does not begin with the bootstrap entries
/// that add the founders.
fn lacks_founders(case: &Case<'_>) -> bool {
    case.past.is_joiner && !is_bootstrapped(case)
}

/// Whether the current version's node has an empty membership because it does not know the initial
/// members.
fn lacks_members(case: &Case<'_>) -> bool {
    lacks_founders(case)
        && case.new.status.as_ref().is_some_and(|new| new.members == ConfState::default())
}

/// If the two versions report different memberships, overwrites the old release's membership with
/// the current version's. Also removes the resulting differences in the events and the call result.
/// Returns whether the memberships differed.
pub(super) fn take_members(case: &mut Case<'_>) -> bool {
    let Some((old, new)) = case.statuses() else { return false };
    let has_differed = adopt(&mut old.members, &new.members);
    if has_differed {
        for answer in [&mut case.old, &mut case.new] {
            let names = ["MembershipChanged", "MembershipFromLog", "ConfChangeSkipped"];
            answer.events.retain(|event| !names.iter().any(|name| event.starts_with(name)));
        }
        if case.old.members.is_some() {
            adopt(&mut case.old.members, &case.new.members);
            adopt(&mut case.old.result, &case.new.result);
        }
    }
    has_differed
}

/// Accepts a difference between releases for a node that has no stored membership, and whose log
/// does not list the initial members. In the current version, the node's membership stays empty. In
/// earlier releases, the node mistook the members added later for the whole group, and could commit
/// on its own.
fn unknown_members(case: &mut Case<'_>) -> bool {
    lacks_members(case) && take_members(case)
}

/// Hides a vote that only the current version stores. A joining node must not campaign if its log
/// omits an initial member. The node detects the omission when its leader is not added to the group
/// by any log entry. The node stores that leader's id as its vote, so that it can repeat the check
/// after a restart.
fn vote_for_leader(case: &mut Case<'_>) -> bool {
    if !lacks_founders(case) {
        return false;
    }
    let Some((old, new)) = case.statuses() else { return false };
    let has_voted =
        old.leader != 0 && old.hard_state.vote.is_none() && new.hard_state.vote.is_some();
    if has_voted {
        (old.hard_state.vote, old.has_ready) = (new.hard_state.vote, new.has_ready);
        if let Some((old, new)) = case.old.ready.as_mut().zip(case.new.ready.as_ref()) {
            (old.hard_state, old.must_sync) = (new.hard_state, new.must_sync);
            old.has_append_work = new.has_append_work;
        }
    }
    has_voted
}

/// A node that does not know the group's initial members does not campaign.
fn no_campaign(case: &mut Case<'_>) -> bool {
    let is_start =
        |event: &String| event.starts_with("BecamePre") || event.starts_with("BecameCand");
    lacks_founders(case)
        && case.old.events.iter().any(is_start)
        && case.new.events.last().is_some_and(|event| event == "MembershipUnknown")
        && case.take_new_answer()
}

/// In the current version, a node that does not know the initial members logs the event
/// `MembershipUnknown`, which explains the remedy. The earlier release does not log that event, and
/// may log `CannotCampaign` instead.
fn cure(case: &mut Case<'_>) -> bool {
    let count = case.new.events.len();
    if lacks_founders(case) {
        case.new.events.retain(|event| event != "MembershipUnknown");
    }
    let has_logged = case.new.events.len() < count;
    if has_logged {
        case.old.events.retain(|event| !event.starts_with("CannotCampaign"));
    }
    has_logged
}

/// Hides an error that only the release reports for an invalid membership change. In the current
/// version, a joining node may not know the members yet. It then cannot validate the change, and
/// reports nothing.
fn no_verdict(case: &mut Case<'_>) -> bool {
    let is_silent = lacks_members(case)
        && case.old.result.starts_with("Ok((false, Some(Inapplicable(")
        && case.new.result == "Ok((false, None))";
    if is_silent {
        case.old.events.retain(|event| !event.starts_with("ConfChangeSkipped"));
    }
    is_silent && adopt(&mut case.old.result, &case.new.result)
}

/// Returns the membership before and the membership after the change in `entry`. Returns `None` if
/// the entry does not contain the previous membership.
fn around(entry: &Entry) -> Option<(Membership, ConfState)> {
    let prior = Membership::from_conf_state(&field::split(entry)?.1).ok()?;
    let after = prior.apply(&change_in(entry)?).unwrap_or_else(|_| prior.clone());
    Some((prior, after.to_conf_state()))
}

/// Accepts that a joining node in the current version learns the members from a log entry. A change
/// entry can record the group's previous membership. The node may have no stored membership, or the
/// record may date from before the node joined. In both cases, the current version takes the record
/// and applies the change to it. The release ignores the record.
fn members_from_entry(case: &mut Case<'_>) -> bool {
    let Some(new) = &case.new.status else { return false };
    let own = NodeId::new(case.start().0);
    let explains = |entry: &Entry| {
        around(entry).is_some_and(|(prior, after)| {
            (case.past.is_joiner || !own.is_some_and(|own| prior.contains(own)))
                && (case.is_start() || after == new.members)
        })
    };
    let is_explained = match case.call() {
        Call::Node(NodeCall::ApplyChange(entry) | NodeCall::ApplyChangeEntry(entry)) => {
            explains(entry)
        }
        Call::Start { .. } => case.stored.entries.iter().any(explains),
        _ => false,
    };
    is_explained && take_members(case)
}

/// The new version emits `MembershipDiffers` if a node's membership after a change differs from the
/// leader's. The node can tell when the change's entry records the leader's previous membership: it
/// applies the change to that membership and compares the results.
fn other_members(case: &mut Case<'_>) -> bool {
    let Call::Node(NodeCall::ApplyChangeEntry(entry)) = case.call() else { return false };
    let differs = around(entry).is_some_and(|(_, after)| Some(after) != case.new.members);
    let count = case.new.events.len();
    case.new.events.retain(|event| !(differs && event.starts_with("MembershipDiffers")));
    case.new.events.len() < count
}

/// In the current version, a bootstrapped node refuses a leader whose group was bootstrapped with
/// another member list, or was never bootstrapped. In the released versions, the node mistook that
/// leader's first entries for its own bootstrap entries, and so missed committed writes.
fn mixed_founding(case: &mut Case<'_>) -> bool {
    // In a bootstrapped group, all entries of term 1 are membership changes, so a normal entry of
    // term 1 is foreign to the group. A leader can send such an entry if its storage was misused.
    let is_foreign = |entry: &Entry| entry.term == Term(1) && !entry.is_conf_change();
    let has_foreign_entry = stepped(case.call()).is_some_and(|message| {
        matches!(message.body, Body::Append(append) if append.entries.iter().any(is_foreign))
    });
    case.new.result.contains("MixedFounding")
        && case.calls.iter().any(|call| matches!(call, Call::Node(NodeCall::Bootstrap(_))))
        && (case.is_mixed || has_foreign_entry)
        && case.take_new_answer()
}

/// Makes the release ignore a rejection that the current version ignores. A follower that has lost
/// its log keeps rejecting an index that it once acknowledged. The current leader ignores the fifth
/// and later rejections, but the release probes again each time. However, the release does ignore a
/// rejection of any index other than `next - 1`. So the returned call carries the same rejection
/// with a deliberately wrong index.
fn stale_rejection(call: &Call, past: &Past) -> Option<Call> {
    let mut message = stepped(call).filter(|message| past.is_rejection_of_match(message))?;
    let earlier = past.rejections_of_match.get(&message.from.get())?;
    let Body::AppendResponse(answer) = &mut message.body else { return None };
    let next = number_in(past.status.as_ref()?.progress.get(&message.from.get())?, "next=")?;
    let is_ignored = *earlier >= 4 && answer.index.0 == next - 1;
    answer.index = Index(answer.index.0.checked_sub(1).unwrap_or(1));
    is_ignored.then(|| Call::Node(NodeCall::Step(Encoded(wire::encode(&message)))))
}
