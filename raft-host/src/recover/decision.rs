//! Decides which groups have lost their quorum, and which survivor continues each. It reads no
//! folder, so every machine with the same surveys makes the same decision.

use std::collections::BTreeMap;

use raftcore::{Index, Position, Term};

use crate::engine::{MemberIdentity, raised_term};

/// A summary of a folder's contents, from which a quorum recovery decides.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Survey {
    /// The id of the folder's host. `None` for some folders in format version 1.
    pub(super) host: Option<u64>,
    pub(super) folder: u128,
    /// How often a host was started on the folder.
    pub(super) starts: u64,
    /// Whether another host has refused the folder as an old copy.
    pub(super) is_old_copy: bool,
    /// The groups that the folder is a member of.
    pub(super) groups: BTreeMap<u64, Survivor>,
}

/// A surviving member of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Survivor {
    pub(super) member_identity: MemberIdentity,
    pub(super) term: Term,
    pub(super) last: Position,
    /// The numbers of the members that vote.
    pub(super) voters: Vec<u64>,
    /// The voters at the end of the log, if it has a change that is not known to be committed.
    pub(super) next_voters: Option<Vec<u64>>,
    pub(super) snapshot: Snapshot,
}

/// The result of verifying a member's whole snapshot, ordered from worst to best.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) enum Snapshot {
    /// The file is missing or truncated. No host starts on the folder while it has the group.
    Lost,
    Damaged,
    /// The file is corrupt, but a durable state machine has persisted a later state, and starts
    /// from that.
    Superseded,
    /// The snapshot is intact, or the member has none.
    Intact,
}

impl Survivor {
    /// This folder summary, reduced to the fields that a report in format 1 has.
    pub(super) fn in_format_one(&self) -> Self {
        Self { next_voters: None, snapshot: Snapshot::Intact, ..self.clone() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.last.index == Index::ZERO
    }

    fn can_continue(&self) -> bool {
        self.snapshot >= Snapshot::Superseded && !self.is_empty()
    }
}

/// The outcome of a recovery for a group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Outcome {
    /// The survivors are a quorum.
    Kept,
    /// The best survivor continues as the only member.
    Recovered,
    /// No survivor can continue the group.
    LeftOut,
}

/// The decision for a group. Folders are identified by their index in the list of surveys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Decision {
    pub(super) group: u64,
    pub(super) outcome: Outcome,
    /// The folder with the newest log among the intact folders, if there are any. In a tie, the
    /// last such folder in the list.
    pub(super) best: usize,
    /// The folder with the newest log of all.
    pub(super) newest: usize,
    /// How many voters in the newest log's configuration have survived and can still vote.
    pub(super) surviving_voters: usize,
    /// The highest term that a survivor knows.
    pub(super) term: Term,
    /// The folders that drop the group.
    pub(super) leaving: Vec<usize>,
}

/// Two folders hold the same group id under different group identities. Each would continue as a
/// separate group.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct TwoHistories {
    pub(super) group: u64,
    pub(super) folders: [usize; 2],
}

/// A survivor of a group, and its folder.
#[derive(Clone, Copy)]
struct Found<'a> {
    place: usize,
    is_old_copy: bool,
    member: &'a Survivor,
}

impl Found<'_> {
    /// Whether the survivor can still vote and replicate under its old member identity.
    fn counts(&self) -> bool {
        !self.is_old_copy && self.member.snapshot >= Snapshot::Superseded
    }
}

/// Returns the decisions, sorted by group.
pub(super) fn decide(surveys: &[Survey]) -> Result<Vec<Decision>, TwoHistories> {
    let mut groups: BTreeMap<u64, Vec<Found<'_>>> = BTreeMap::new();
    for (place, Survey { is_old_copy, groups: members, .. }) in surveys.iter().enumerate() {
        for (&group, member) in members {
            groups.entry(group).or_default().push(Found {
                place,
                is_old_copy: *is_old_copy,
                member,
            });
        }
    }
    groups.iter().filter_map(|(group, all)| decide_group(*group, all).transpose()).collect()
}

fn decide_group(group: u64, all: &[Found<'_>]) -> Result<Option<Decision>, TwoHistories> {
    let history = one_history(group, all)?;
    let by_log = |found: &&Found<'_>| found.member.last;
    let by_worth = |it: &&Found<'_>| (it.member.can_continue(), it.member.snapshot, it.member.last);
    let (newest, best) = (history.iter().max_by_key(by_log), history.iter().max_by_key(by_worth));
    let (Some(newest), Some(best)) = (newest, best) else { return Ok(None) };
    let counting = || history.iter().filter(|found| found.counts());
    let surviving = |voters: &[u64]| {
        let has_survived =
            |voter: &&u64| counting().any(|it| it.member.member_identity.member.0 == **voter);
        voters.iter().filter(has_survived).count()
    };
    // The next leader needs a majority of its current voters, and then of the voters of any change
    // that it commits.
    let has_quorum = [newest].into_iter().chain(counting().max_by_key(by_log)).all(|found| {
        let mut sets = [&found.member.voters].into_iter().chain(&found.member.next_voters);
        sets.all(|voters| surviving(voters) > voters.len() / 2)
    });
    let outcome = match (has_quorum, best.member.can_continue()) {
        (true, _) => Outcome::Kept,
        (false, true) => Outcome::Recovered,
        (false, false) => Outcome::LeftOut,
    };
    let leaves = |found: &&Found<'_>| match outcome {
        Outcome::Kept => !found.counts(),
        Outcome::Recovered => found.place != best.place,
        // No survivor has an intact copy of the group, so a corrupt copy is dropped only if it
        // keeps its host from starting.
        Outcome::LeftOut => found.is_old_copy || found.member.snapshot != Snapshot::Damaged,
    };
    Ok(Some(Decision {
        group,
        outcome,
        best: best.place,
        newest: newest.place,
        surviving_voters: surviving(&newest.member.voters),
        term: all.iter().map(|it| it.member.term).fold(newest.member.last.term, Term::max),
        leaving: all.iter().filter(leaves).map(|found| found.place).collect(),
    }))
}

/// The survivors with the group's current identity. An old copy may predate an earlier recovery.
fn one_history<'a>(group: u64, all: &[Found<'a>]) -> Result<Vec<Found<'a>>, TwoHistories> {
    let Some(first) = all.iter().min_by_key(|found| found.is_old_copy) else {
        return Ok(Vec::new());
    };
    let is_same = |found: &Found<'_>| {
        found.member.member_identity.identity == first.member.member_identity.identity
    };
    // A recovery raises the term by a large step. Without such a gap in the terms, a folder with
    // another group identity belongs to another cluster.
    let latest = all.iter().filter(|it| is_same(it)).map(|it| it.member.term).max();
    let is_earlier = |it: &Found<'_>| {
        it.is_old_copy && !first.is_old_copy && latest >= Some(raised_term(it.member.term, 0))
    };
    match all.iter().find(|it| !is_same(it) && !is_earlier(it)) {
        Some(other) => Err(TwoHistories { group, folders: [first.place, other.place] }),
        None => Ok(all.iter().copied().filter(is_same).collect()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::{GroupIdentity, MemberId};

    /// The summary of a folder that holds one of a group's two voters.
    fn survey(host: u64, identity: u64, last: u64, is_old_copy: bool) -> Survey {
        let member_identity =
            MemberIdentity { member: MemberId(host), identity: GroupIdentity(identity) };
        let (term, last) = (Term(1), Position { term: Term(1), index: Index(last) });
        let (voters, snapshot) = (vec![1, 2], Snapshot::Intact);
        let member = Survivor { member_identity, term, last, voters, next_voters: None, snapshot };
        Survey { host: Some(host), folder: 0, starts: 1, is_old_copy, groups: [(1, member)].into() }
    }

    #[test]
    fn a_refused_copy_from_before_an_earlier_recovery_is_dropped_and_does_not_block_recovery() {
        let mut surveys = [survey(1, 8, 90, true), survey(2, 9, 50, false)];
        assert!(
            decide(&surveys).is_err(),
            "without a raised term the copy belongs to another cluster"
        );
        surveys[1].groups.get_mut(&1).unwrap().term = raised_term(Term(1), 0);
        let decision = &decide(&surveys).unwrap()[0];
        assert_eq!((decision.outcome, decision.best), (Outcome::Recovered, 1));
        assert_eq!(decision.leaving, [0]);
    }

    #[test]
    fn survivors_are_not_a_quorum_if_an_uncommitted_change_would_break_it() {
        let mut surveys = [survey(1, 9, 50, false), survey(2, 9, 51, false)];
        assert_eq!(decide(&surveys).unwrap()[0].outcome, Outcome::Kept);
        surveys[1].groups.get_mut(&1).unwrap().next_voters = Some(vec![1, 3]);
        assert_eq!(decide(&surveys).unwrap()[0].outcome, Outcome::Recovered);
    }
}
