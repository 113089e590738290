//! The group-wide invariant checks of the exhaustive search. The random simulation uses the same
//! checks (module `check`). A check's result depends on earlier events, which are recorded in a
//! `History`. Each search state includes that history, so the search merges two paths only if their
//! node states and their histories are equal. Merging such paths cannot change the result of a
//! later check.

use raftcore::{HardState, RoleKind, Status};

use super::local::{Local, Look};
use crate::check::election::Election;
use crate::check::log::Logs;
use crate::check::progress::check_match;
use crate::check::{Verdict, durability};
use crate::disk::Disk;

/// The data that the invariant checks have collected along the path to a search state.
#[derive(Clone, PartialEq, Eq, Hash, Debug, Default)]
pub(super) struct History {
    pub(super) election: Election,
    pub(super) log: Logs,
}

impl History {
    pub(super) fn new() -> Self {
        let mut history = Self::default();
        history.log.found(raftcore::Position::default(), 0);
        history
    }

    /// Checks a node's events and adds them to the history.
    pub(super) fn see(&mut self, slot: usize, looks: &[Look]) -> Verdict {
        looks.iter().try_for_each(|look| self.see_one(slot, look))
    }

    fn see_one(&mut self, slot: usize, look: &Look) -> Verdict {
        match look {
            Look::Leads { before, after, .. } => {
                let term = after.hard_state.term.0;
                if leads(before, &after.hard_state) {
                    return Ok(());
                }
                self.election.on_elected(after.id, term, &after.membership)?;
                self.log.on_elected(slot, term)?;
                self.election.on_leading(after.id, term)
            }
            Look::Handed { entries, commit, term, leads } => {
                self.log.on_ready(slot, entries, None, *leads)?;
                self.log.on_commit(slot, *commit, *term)
            }
            Look::Applied { entry, state } => self.log.on_apply(slot, entry, *state),
            Look::Voted { term, candidate } => self.election.on_promise(slot, *term, *candidate),
            Look::Restarted { entries } => self.log.on_restart(slot, 1, entries, 0),
        }
    }
}

/// Whether the node was already leader of this term before the call.
fn leads(before: &Status, now: &HardState) -> bool {
    before.soft_state.role == RoleKind::Leader && before.hard_state.term == now.term
}

/// Checks that a leader's committed entries are on a quorum of disks, and its progress is correct.
pub(super) fn check_disks<'a>(
    slot: usize,
    looks: &[Look],
    history: &History,
    local: impl Fn(usize) -> Option<&'a Local>,
) -> Verdict {
    for look in looks {
        let Look::Leads { before, after, disk } = look else { continue };
        let disk_of = |id: raftcore::NodeId| -> Option<&Disk> {
            let at = id.get() as usize - 1;
            if at == slot { Some(disk) } else { local(at).map(|local| &local.disk) }
        };
        let (term, commit) = (after.hard_state.term.0, after.hard_state.commit.0);
        // Check a rise of the commit index only if the node was already leader before this step. A
        // node that has just been elected may have taken its commit index from a vote message,
        // rather than by counting replicas.
        if leads(before, &after.hard_state) && commit > before.hard_state.commit.0 {
            durability::on_commit(after.id, term, commit, &after.membership, disk_of)?;
        }
        for peer in &after.progress {
            let matched = peer.progress.match_index().0;
            if peer.id != after.id
                && let Some(disk) = disk_of(peer.id)
            {
                let own = history.log.term_at(slot, matched);
                check_match(slot, term, peer.id, matched, disk, own)?;
            }
        }
    }
    Ok(())
}
