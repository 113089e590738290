//! The scenario commands `committed` and `vote`, which test quorum decisions without a cluster.
//!
//! As a cross-check, each command repeats its decision on modified inputs that must give the same
//! result. The modifications are: swapping the halves of a joint configuration, adding an empty or
//! identical second half, and lowering the values of voters that cannot affect the result. A
//! cross-check's result is printed only if it differs from the main result.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt::Write;

use raftcore::quorum::{VoteResult, joint};
use raftcore::{Index, NodeId};

use super::directive::{Failure, member, parsed};
use super::parser::Directive;

/// The index or vote that each voter has reported.
type Reported<T> = BTreeMap<NodeId, T>;

/// The arguments of the scenario commands `committed` and `vote`.
#[derive(Default, Debug)]
struct Question {
    /// The voters of each half of a joint configuration, in argument order. A voter may be
    /// repeated.
    halves: [Vec<NodeId>; 2],
    /// Whether the configuration is joint, that is, whether the `cfgj` argument was given.
    joint: bool,
    /// The index that each voter has acknowledged, in the order in which the voters first appear in
    /// `halves`.
    indexes: Vec<Option<Index>>,
    votes: Vec<Option<bool>>,
}

/// Runs the command `committed` or `vote`.
pub(crate) fn play(directive: &Directive) -> Result<String, Failure> {
    let question = Question::read(directive)?;
    let voters: BTreeSet<NodeId> = question.halves.iter().flatten().copied().collect();
    let is_vote = directive.command == "vote";
    let given = if is_vote { question.votes.len() } else { question.indexes.len() };
    if given != voters.len() {
        return Ok(question.mismatch(&voters, is_vote));
    }
    Ok(if is_vote { question.vote() } else { question.committed(&voters) })
}

impl Question {
    fn read(directive: &Directive) -> Result<Self, Failure> {
        let mut question = Self::default();
        for (key, value) in directive.options() {
            match (key, value) {
                ("cfg", id) => question.halves[0].push(member(parsed(id)?)?),
                ("cfgj", "zero") => question.joint = true,
                ("cfgj", id) => {
                    question.joint = true;
                    question.halves[1].push(member(parsed(id)?)?);
                }
                ("idx", "_") => question.indexes.push(None),
                ("idx", index) => question.indexes.push(Some(Index(parsed(index)?))),
                ("votes", "_") => question.votes.push(None),
                ("votes", "y") => question.votes.push(Some(true)),
                ("votes", "n") => question.votes.push(Some(false)),
                _ => return Err(Failure::broken(format!("what is {key}={value}?"))),
            }
        }
        Ok(question)
    }

    /// Maps each voter to its element of `values`, an index or a vote.
    fn reported<T: Copy>(&self, values: &[Option<T>]) -> Reported<T> {
        let mut seen = BTreeSet::new();
        let first_seen = self.halves.iter().flatten().filter(|id| seen.insert(**id));
        first_seen.zip(values).filter_map(|(id, value)| Some((*id, (*value)?))).collect()
    }

    /// Returns each half of the joint configuration sorted and without duplicates, as the core
    /// expects.
    fn sorted_halves(&self) -> [Vec<NodeId>; 2] {
        self.halves.clone().map(|half| Vec::from_iter(BTreeSet::from_iter(half)))
    }

    fn mismatch(&self, voters: &BTreeSet<NodeId>, is_vote: bool) -> String {
        let voters: Vec<String> = voters.iter().map(|id| format!("{}:{{}}", id.get())).collect();
        let input: Vec<String> = if is_vote {
            // Print a missing vote as 0, a rejection as 1, and a granted vote as 2.
            self.votes.iter().map(|v| v.map_or(0, |yes| 1 + u8::from(yes)).to_string()).collect()
        } else {
            self.indexes.iter().map(|index| shown(index.unwrap_or_default())).collect()
        };
        format!(
            "error: mismatched input (explicit or _) for voters map[{}]: [{}]\n",
            voters.join(" "),
            input.join(" ")
        )
    }

    fn committed(&self, voters: &BTreeSet<NodeId>) -> String {
        let acked = self.reported(&self.indexes);
        let [incoming, outgoing] = self.sorted_halves();
        let index = committed(&incoming, &outgoing, &acked);
        let mut text = table(voters, &acked);
        let mut must_be_equal = |other: Index, how: &str| {
            if other != index {
                let _ = writeln!(text, "{} <-- {how}", shown(other));
            }
        };
        must_be_equal(by_counting([&incoming, &outgoing], &acked), "via alternative computation");
        if self.joint {
            must_be_equal(committed(&outgoing, &incoming, &acked), "via symmetry");
        } else {
            must_be_equal(committed(&[], &incoming, &acked), "via zero-joint quorum");
            must_be_equal(committed(&incoming, &incoming, &acked), "via self-joint quorum");
            for (id, at) in acked.iter().filter(|(_, at)| **at < index) {
                for lower in [at.prev(), Index::ZERO] {
                    let mut less = acked.clone();
                    less.insert(*id, lower);
                    let how = format!("overlaying {}->{lower}", id.get());
                    must_be_equal(committed(&incoming, &[], &less), &how);
                }
            }
        }
        let _ = writeln!(text, "{}", shown(index));
        text
    }

    fn vote(&self) -> String {
        let votes = self.reported(&self.votes);
        let [incoming, outgoing] = self.sorted_halves();
        let result =
            |a: &[NodeId], b: &[NodeId]| joint::vote_result(a, b, |id| votes.get(&id).copied());
        let (straight, swapped) = (result(&incoming, &outgoing), result(&outgoing, &incoming));
        let mut text = String::new();
        if straight != swapped {
            let _ = writeln!(text, "{} <-- via symmetry", result_name(swapped));
        }
        let _ = writeln!(text, "{}", result_name(straight));
        text
    }
}

fn committed(incoming: &[NodeId], outgoing: &[NodeId], acked: &Reported<Index>) -> Index {
    joint::committed_index(incoming, outgoing, |id| acked.get(&id).copied())
}

/// Computes the commit index directly from its definition: the highest index that a majority of
/// each half of the configuration has acknowledged.
fn by_counting(halves: [&[NodeId]; 2], acked: &Reported<Index>) -> Index {
    let has = |half: &[NodeId], index| {
        let count = half.iter().filter(|id| acked.get(id).is_some_and(|at| *at >= index)).count();
        half.is_empty() || count > half.len() / 2
    };
    let all_have = |index| halves.iter().all(|half| has(half, index));
    if halves.iter().all(|half| half.is_empty()) {
        return Index(u64::MAX);
    }
    acked.values().copied().filter(|index| all_have(*index)).max().unwrap_or_default()
}

/// Formats one line for each voter: a bar, the voter's acknowledged index, and the voter's id. The
/// bar has one `x` for each voter with a lower acknowledged index.
fn table(voters: &BTreeSet<NodeId>, acked: &Reported<Index>) -> String {
    if voters.is_empty() {
        return "<empty majority quorum>".to_owned();
    }
    let width = voters.len();
    let at = |id: &NodeId| acked.get(id).copied().unwrap_or_default();
    let mut text = format!("{:width$}    idx\n", "");
    for id in voters {
        let rank = voters.iter().filter(|other| at(other) < at(id)).count();
        let bar = match acked.contains_key(id) {
            true => format!("{}>", "x".repeat(rank)),
            false => "?".to_owned(),
        };
        let _ = writeln!(text, "{bar:<0$} {1:>5}    (id={id})", width + 1, at(id).0);
    }
    text
}

/// Formats an index. `u64::MAX`, the commit index of a group without voters, is shown as `∞`.
fn shown(index: Index) -> String {
    if index == Index(u64::MAX) { "∞".to_owned() } else { index.to_string() }
}

fn result_name(result: VoteResult) -> &'static str {
    match result {
        VoteResult::Pending => "VotePending",
        VoteResult::Lost => "VoteLost",
        VoteResult::Won => "VoteWon",
    }
}
