//! Commands that an operator has skipped, because they fail on every member.
//!
//! The decision to skip a failing command cannot be replicated through the log, because that
//! command has stopped every member. So each member stores the list of skipped commands in its data
//! folder. A member with a non-empty list exchanges Raft messages only with members that have sent
//! it the same list. As a result, no member learns of a commit before it knows which commands to
//! skip.
//!
//! When a member receives another member's list of skipped commands, it skips those commands too.
//! If it has already applied one of those commands, the two members' states differ permanently. The
//! two members then ignore each other's Raft messages.

use std::collections::BTreeMap;

use raftcore::Index;

use crate::engine::formats::report::History;
use crate::engine::ids::{HostId, MemberId};
use crate::engine::state::applied::Applied;

/// The advice when one member has applied a command that another one skips. Either side may hold
/// the only copy of acknowledged commands, and no single member can tell which.
pub(crate) const CURE: &str = "Delete nothing, start all members, and follow \"Members that \
                               disagree about a skip\" in the guide (docs/src/host-repairs.md)";

#[derive(Default)]
pub(crate) struct Skips {
    /// The numbers of the commands that an operator has skipped, sorted. The list is made durable
    /// before it is sent to other members. Numbers are removed from it only after recovery from a
    /// lost quorum.
    commands: Vec<u64>,
    /// The members that have sent their lists of skipped commands, and whether each list matches
    /// this member's list.
    compared: BTreeMap<MemberId, bool>,
}

impl Skips {
    pub(crate) const fn new(commands: Vec<u64>) -> Self {
        Self { commands, compared: BTreeMap::new() }
    }

    pub(crate) fn commands(&self) -> &[u64] {
        &self.commands
    }

    pub(crate) fn is_agreed_with(&self, member: MemberId) -> bool {
        self.commands.is_empty() || self.compared.get(&member) == Some(&true)
    }

    pub(crate) fn disagrees_with(&self, member: MemberId) -> bool {
        self.compared.get(&member) == Some(&false)
    }

    /// Returns the list to store instead of this one, if this one has obsolete numbers. A quorum
    /// recovery can lose commands. New commands then reuse their numbers, and must not be skipped.
    /// Numbers are removed only when member `own` is the sole voter and has applied its whole log,
    /// which ends at `last`. At that point, any number above the last applied command belongs to a
    /// lost command.
    pub(crate) fn without_lost(
        &self,
        applied: &Applied,
        own: MemberId,
        last: Index,
    ) -> Option<Vec<u64>> {
        let is_lost = |command: &u64| *command > applied.state.commands;
        let must_drop = self.commands.last().is_some_and(is_lost)
            && applied.configuration.voters_of_both().map(MemberId::from).eq([own])
            && applied.position.index == last;
        must_drop.then(|| self.commands.iter().copied().filter(|it| !is_lost(it)).collect())
    }

    /// Compares this member's history with another's, each given with its host. Returns the
    /// commands that this member must now skip too. The caller stores them, and then calls
    /// [`Self::note_if_same`].
    ///
    /// # Errors
    /// Returns a warning if one of the two members has applied a command that the other skips.
    pub(crate) fn compare(
        &mut self,
        ours: (HostId, &History),
        theirs: (HostId, &History),
    ) -> Result<Vec<u64>, String> {
        let own = ours.1;
        let other = theirs.1;
        let conflict = |(skipper, skipping): (HostId, &History),
                        (applier, applying): (_, &History)| {
            let command =
                skipping.skipped.iter().find(|command| applying.has_applied(**command))?;
            Some(format!(
                "host {skipper} has skipped command {command}, which host {applier} has applied, \
                 so their states differ and the two hosts ignore each other. {CURE}"
            ))
        };
        if let Some(reason) = conflict(ours, theirs).or_else(|| conflict(theirs, ours)) {
            self.compared.insert(other.member, false);
            return Err(reason);
        }
        self.note_if_same(other);
        // A member must not skip a command that it has applied before: its state may contain the
        // effect. While it replays its log after a restart, it cannot tell whether it did. So adopt
        // new commands only once this member has applied all committed entries.
        let is_new = |command: &u64| own.is_idle && !self.commands.contains(command);
        Ok(other.skipped.iter().copied().filter(is_new).collect())
    }

    /// Notes that another member agrees with this one, if both skip the same commands.
    pub(crate) fn note_if_same(&mut self, other: &History) {
        if self.commands == other.skipped {
            self.compared.insert(other.member, true);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OTHER: MemberId = MemberId(2);

    /// Compares the lists of two members that have applied the commands up to `commands`.
    fn compare(
        skips: &mut Skips,
        theirs: &[u64],
        commands: u64,
        is_idle: bool,
    ) -> Option<Vec<u64>> {
        let own =
            History { member: MemberId(1), commands, is_idle, skipped: skips.commands.clone() };
        let other = History { member: OTHER, commands, is_idle: true, skipped: theirs.to_vec() };
        skips.compare((HostId(1), &own), (HostId(2), &other)).ok()
    }

    #[test]
    fn a_later_command_is_adopted_only_by_an_idle_member() {
        assert_eq!(compare(&mut Skips::default(), &[5], 4, true), Some(vec![5]));
        assert_eq!(compare(&mut Skips::default(), &[5], 4, false), Some(vec![]));
    }

    #[test]
    fn members_agree_only_once_their_lists_are_equal() {
        let mut skips = Skips::new(vec![5]);
        compare(&mut skips, &[], 4, true);
        assert!(!skips.is_agreed_with(OTHER) && !skips.disagrees_with(OTHER));
        compare(&mut skips, &[5], 4, true);
        assert!(skips.is_agreed_with(OTHER));
    }

    #[test]
    fn a_command_that_one_member_applied_and_the_other_skips_is_a_conflict() {
        for (ours, theirs) in [(vec![5], vec![]), (vec![], vec![5])] {
            let mut skips = Skips::new(ours);
            assert_eq!(compare(&mut skips, &theirs, 5, true), None);
            assert!(skips.disagrees_with(OTHER));
        }
    }
}
