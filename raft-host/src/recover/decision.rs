//! Which groups have lost their quorum, and which survivor continues each. It reads no folder, so
//! every machine that has the same surveys decides the same.

use std::collections::BTreeMap;

use raftcore::{Position, Term};

use crate::engine::Seat;

/// What a folder has, as far as the decision needs it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Survey {
    /// `None` in some folders of version 1.
    pub(super) host: Option<u64>,
    pub(super) folder: u128,
    /// How often a host was started on the folder.
    pub(super) starts: u64,
    /// Whether another host has refused the folder as an old copy.
    pub(super) is_old_copy: bool,
    /// The groups that it is a member of.
    pub(super) groups: BTreeMap<u64, Survivor>,
}

/// A member of a group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Survivor {
    pub(super) seat: Seat,
    pub(super) term: Term,
    pub(super) last: Position,
    /// The numbers of the members that vote.
    pub(super) voters: Vec<u64>,
}

/// What happens to a group. Folders are named by their place among the surveys.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Decision {
    pub(super) group: u64,
    /// The folder with the newest log: of equals, the last.
    pub(super) newest: usize,
    /// Whether the group stays as it is. If not, the newest folder goes on alone.
    pub(super) has_quorum: bool,
    /// How many of the newest one's voters have survived.
    pub(super) surviving_voters: usize,
    /// The highest term that a survivor knows.
    pub(super) term: Term,
    /// The folders that delete the group.
    pub(super) leaving: Vec<usize>,
}

/// Two folders have one group under different identities. Each would continue by itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct TwoHistories {
    pub(super) group: u64,
    pub(super) folders: [usize; 2],
}

pub(super) fn decide(surveys: &[Survey]) -> Result<Vec<Decision>, TwoHistories> {
    let mut groups: BTreeMap<u64, Vec<(usize, &Survivor)>> = BTreeMap::new();
    for (place, survey) in surveys.iter().enumerate() {
        for (&group, survivor) in &survey.groups {
            groups.entry(group).or_default().push((place, survivor));
        }
    }
    let mut decisions = Vec::new();
    for (group, all) in groups {
        let Some(&(newest, chosen)) = all.iter().max_by_key(|(_, it)| it.last) else { continue };
        if let Some(&(other, _)) = all.iter().find(|it| it.1.seat.identity != chosen.seat.identity)
        {
            return Err(TwoHistories { group, folders: [other.min(newest), other.max(newest)] });
        }
        let has_survived = |number: &&u64| {
            let mut current = all.iter().filter(|(place, _)| !surveys[*place].is_old_copy);
            current.any(|(_, survivor)| survivor.seat.member.0 == **number)
        };
        let surviving_voters = chosen.voters.iter().filter(has_survived).count();
        let has_quorum = surviving_voters > chosen.voters.len() / 2;
        // An old copy of a group must not run again, but its folder may.
        let leaves =
            |place: &usize| if has_quorum { surveys[*place].is_old_copy } else { *place != newest };
        let leaving = all.iter().map(|(place, _)| *place).filter(leaves).collect();
        let term = all.iter().map(|(_, it)| it.term).fold(chosen.last.term, Term::max);
        decisions.push(Decision { group, newest, has_quorum, surviving_voters, term, leaving });
    }
    Ok(decisions)
}
