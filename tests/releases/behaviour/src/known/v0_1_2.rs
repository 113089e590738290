//! Where today's core and storages differ on purpose from 0.1.2, and so from every release.
//!
//! The text of `Refusal::BadMembership` has changed too. No texts of errors are compared.

use raftcore::{
    Body, ConfChangeV2, ConfState, Entry, Index, Membership, NodeId, Position, Term, wire,
};

use super::Then::{Continue, GiveFounders, StopNode};
use super::case::{Case, adopt, number_in, stepped};
use super::{Known, Past, field, known, rare};
use crate::call::{Answer, Call, Encoded, NodeCall, Setting, StorageCall};

pub const IN_ALL: &[Known] = &[
    known(
        "a joiner does not guess its members",
        &[
            (unknown_members, GiveFounders),
            (vote_for_leader, GiveFounders),
            (no_campaign, GiveFounders),
            (cure, Continue),
            (no_verdict, Continue),
        ],
    ),
    known("a bootstrap names the stored members", &[(field_of_bootstrap, Continue)]),
    rare(
        "the field of a bootstrap or a recovery takes room",
        &[(shorter_read, Continue), (shorter_batch, StopNode), (more_bytes, StopNode)],
    ),
    known("a bootstrapped node refuses another founding", &[(mixed_founding, StopNode)]),
    rare(STALE_REJECTION, &[]),
];

/// The known differences in the recovery from a lost quorum, which 0.1.0 does not have.
pub const OF_RECOVERY: &[Known] =
    &[known("a recovery names the prior membership", &[(field_of_recovery, Continue)])];

/// The known differences in proposed membership changes. Only 0.1.2 can be given the
/// prior-membership field: see `with_prior_membership`. When compared with earlier releases, this
/// tree's core gets each change in encoded form, and must keep its bytes.
pub const OF_PROPOSALS: &[Known] = &[
    known(PRIOR_MEMBERSHIP, &[]),
    known("a forwarded change asks for the prior membership", &[(request, Continue)]),
    known("a joiner takes its members from an entry", &[(members_from_entry, GiveFounders)]),
    known("a node reports that the leader has other members", &[(other_members, Continue)]),
];

const PRIOR_MEMBERSHIP: &str = "a proposed change names the prior membership";
const STALE_REJECTION: &str = "repeated rejections of an acknowledged entry are ignored";

/// Returns the call that makes a release do what this tree's core has done, and the name of that
/// known difference. The results are compared in full, and both nodes continue.
pub fn substitute(call: &Call, past: &Past, today: &Answer) -> Option<(Call, &'static str)> {
    let with_field = with_prior_membership(call, past, today).map(|it| (it, PRIOR_MEMBERSHIP));
    with_field.or_else(|| Some((stale_rejection(call, past)?, STALE_REJECTION)))
}

/// `step_down_on_removal` is now on by default, because a removed leader blocked its group. This
/// turns it on for a release too, unless the seed's random options override it.
pub(super) fn step_down_by_default(call: &mut Call) {
    if let Call::Start { options, .. } = call {
        options.insert(0, Setting::StepDownOnRemoval(true));
    }
}

/// A leader may record its membership in the entry of a change, for members that join. If this
/// tree's leader has done so, the release proposes the resulting bytes. So the logs and all sizes
/// stay equal, and the other nodes receive the recorded membership.
fn with_prior_membership(call: &Call, past: &Past, today: &Answer) -> Option<Call> {
    let Call::Node(NodeCall::ProposeChange(change)) = call else { return None };
    let (before, after) = past.status.as_ref().zip(today.status.as_ref())?;
    let at = Position { term: before.hard_state.term, index: Index(before.last_index).next() };
    let data = field::added(&change.data, at, &before.members);
    let has_field = after.uncommitted_bytes == past.uncommitted_bytes + data.len() as u64
        || today.result.contains("TooMuchUncommitted");
    has_field.then(|| Call::Node(NodeCall::ProposeEncodedChange(Entry { data, ..change.clone() })))
}

/// A follower adds an empty prior-membership field to a change that it forwards. Both versions of
/// the leader receive the release's message, which lacks the field.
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

/// Edits the entries of a proposal, or those of an append.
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

/// Entry 1 of a bootstrap records the prior membership if the storage has members that the
/// bootstrap's list lacks.
fn field_of_bootstrap(case: &mut Case<'_>) -> bool {
    remove_own_fields(case, true)
}

/// The entries that a recovery from a lost quorum appends record the prior membership.
fn field_of_recovery(case: &mut Case<'_>) -> bool {
    remove_own_fields(case, false)
}

/// No call makes a release record the prior membership in the entries of a bootstrap or a recovery,
/// so that field is removed from the results.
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

/// Whether this tree's list of entries is shorter, and an entry with the membership field explains
/// that.
fn is_cut(past: &Past, old: &[Entry], new: &[Entry]) -> bool {
    (1..old.len()).contains(&new.len())
        && old.starts_with(new)
        && old[..=new.len()].iter().any(|entry| is_own(past, entry))
}

/// With the prior-membership field, fewer entries fit into the size limit of a storage read.
fn shorter_read(case: &mut Case<'_>) -> bool {
    let Call::Storage(StorageCall::Entries { max_bytes, .. }) = *case.call() else { return false };
    max_bytes < u64::MAX
        && is_cut(case.past, &case.old.read, &case.new.read)
        && adopt(&mut case.old.read, &case.new.read)
}

/// With the prior-membership field, fewer entries fit into a Ready or an append.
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
    // The release's longer batch of entries may reach a damaged entry.
    let ends_before_damage = case.old.result.contains("Inconsistent")
        && case.new.ready.iter().flat_map(|it| &it.committed).any(|it| is_own(case.past, it));
    has_limit && (is_shorter || ends_before_damage) && case.take_new_answer()
}

/// A new leader that inherits entries with the prior-membership field counts more uncommitted
/// bytes.
fn more_bytes(case: &mut Case<'_>) -> bool {
    // An upper bound for the size of the membership field in the generated groups.
    let most = 40 * case.past.own_entries.len() as u64;
    let Some((old, new)) = case.statuses() else { return false };
    (old.uncommitted_bytes..=old.uncommitted_bytes + most).contains(&new.uncommitted_bytes)
        && adopt(&mut old.uncommitted_bytes, &new.uncommitted_bytes)
}

fn change_in(entry: &Entry) -> Option<ConfChangeV2> {
    wire::decode_conf_change(entry).ok()?.map(ConfChangeV2::from)
}

/// Whether the stored log begins with a bootstrap that names all founders.
fn is_bootstrapped(case: &Case<'_>) -> bool {
    case.stored.entries.first().is_some_and(|first| {
        first.index == Index(1)
            && !is_own(case.past, first)
            && change_in(first).is_some_and(|change| Membership::default().apply(&change).is_ok())
    })
}

/// Whether the node has no stored membership, and its log does not begin with a bootstrap.
fn lacks_founders(case: &Case<'_>) -> bool {
    case.past.is_joiner && !is_bootstrapped(case)
}

/// Whether this tree's node has an empty membership because it does not know the initial members.
fn lacks_members(case: &Case<'_>) -> bool {
    lacks_founders(case)
        && case.new.status.as_ref().is_some_and(|new| new.members == ConfState::default())
}

/// Accepts this tree's membership, with the events and the result that contain it.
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

/// A node without a stored membership keeps an empty one while its log does not name the initial
/// members. The releases mistook the members that were added later for the whole group, and could
/// commit alone.
fn unknown_members(case: &mut Case<'_>) -> bool {
    lacks_members(case) && take_members(case)
}

/// A node that does not know the initial members records the leader as its vote, so that it knows
/// after a restart whether the log names that leader.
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

/// A node that does not know the initial members logs how to fix that. This message also replaces
/// the one that says why it cannot campaign.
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

/// A node that does not know its members cannot detect an invalid change, so it reports none.
fn no_verdict(case: &mut Case<'_>) -> bool {
    let is_silent = lacks_members(case)
        && case.old.result.starts_with("Ok((false, Some(Inapplicable(")
        && case.new.result == "Ok((false, None))";
    if is_silent {
        case.old.events.retain(|event| !event.starts_with("ConfChangeSkipped"));
    }
    is_silent && adopt(&mut case.old.result, &case.new.result)
}

/// The memberships before and after the change, for an entry that records its prior membership.
fn around(entry: &Entry) -> Option<(Membership, ConfState)> {
    let prior = Membership::from_conf_state(&field::split(entry)?.1).ok()?;
    let after = prior.apply(&change_in(entry)?).unwrap_or_else(|_| prior.clone());
    Some((prior, after.to_conf_state()))
}

/// A node applies a change to the prior membership that the entry records, if the node has no
/// stored membership, or is not a member of the recorded one.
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

/// A node reports a mismatch if its membership after a change differs from the one that follows
/// from the entry's prior-membership field.
fn other_members(case: &mut Case<'_>) -> bool {
    let Call::Node(NodeCall::ApplyChangeEntry(entry)) = case.call() else { return false };
    let differs = around(entry).is_some_and(|(_, after)| Some(after) != case.new.members);
    let count = case.new.events.len();
    case.new.events.retain(|event| !(differs && event.starts_with("MembershipDiffers")));
    case.new.events.len() < count
}

/// A bootstrapped node refuses a leader whose group was not bootstrapped, or with another member
/// list. The releases mistook that leader's first entries for their own, and skipped committed
/// writes.
fn mixed_founding(case: &mut Case<'_>) -> bool {
    // A misused storage can give the leader of a bootstrapped group a normal entry of term 1.
    let is_foreign = |entry: &Entry| entry.term == Term(1) && !entry.is_conf_change();
    let has_foreign_entry = stepped(case.call()).is_some_and(|message| {
        matches!(message.body, Body::Append(append) if append.entries.iter().any(is_foreign))
    });
    case.new.result.contains("MixedFounding")
        && case.calls.iter().any(|call| matches!(call, Call::Node(NodeCall::Bootstrap(_))))
        && (case.is_mixed || has_foreign_entry)
        && case.take_new_answer()
}

/// A leader ignores the fifth and all later rejections of a member's match index. A release probed
/// again at once, and endlessly if the member had lost its log. A release only reacts to a
/// rejection of `next - 1`, so it receives another index here, which it ignores.
fn stale_rejection(call: &Call, past: &Past) -> Option<Call> {
    let mut message = stepped(call).filter(|message| past.is_rejection_of_match(message))?;
    let earlier = past.rejections_of_match.get(&message.from.get())?;
    let Body::AppendResponse(answer) = &mut message.body else { return None };
    let next = number_in(past.status.as_ref()?.progress.get(&message.from.get())?, "next=")?;
    let is_ignored = *earlier >= 4 && answer.index.0 == next - 1;
    answer.index = Index(answer.index.0.checked_sub(1).unwrap_or(1));
    is_ignored.then(|| Call::Node(NodeCall::Step(Encoded(wire::encode(&message)))))
}
