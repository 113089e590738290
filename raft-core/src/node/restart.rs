//! Determines the membership that a node starts with: the membership at its applied index.

use crate::config::Settings;
use crate::entry::Entry;
use crate::error::{ConfigError, Error};
use crate::event::Event;
use crate::founding::Founding;
use crate::ids::{Index, NodeId};
use crate::log::{Log, Storage};
use crate::membership::{ConfChangeV2, Membership, change_in};
use crate::wire::prior_membership;

/// The membership that the node starts with, and how it was derived.
pub(super) struct Start {
    pub(super) membership: Membership,
    /// The index at which `membership` is valid.
    pub(super) index: Index,
    /// The index at which the stored membership is valid.
    pub(super) stored_index: Index,
    /// A warning if deriving the membership needed an assumption that only the program can verify.
    pub(super) warning: Option<Event>,
}

/// Brings the stored membership up to the applied index.
///
/// Programs store the membership at different points: at the last applied entry or later, at the
/// last snapshot, or at the group's creation. If its index is known, later changes are replayed
/// from the log. Otherwise it must be the result of all applied changes, or of further committed
/// ones. A missing change is an error, because the membership may be outdated or the program may
/// have vetoed the change, and a wrong guess could split the group.
pub(super) fn membership_at_applied<S: Storage>(
    config: &Settings,
    stored: Membership,
    founding: &mut Founding,
    log: &mut Log<S>,
) -> Result<Start, Error> {
    let (base, applied, last) = (log.base(), log.applied(), log.last_index());
    let index = match config.membership_index {
        Some(index) if index < base || index > last => {
            let later = if index < base { index_in_log(&stored, log)? } else { None };
            Some(later.ok_or(ConfigError::MembershipIndex { index, first: base, last })?)
        }
        Some(index) => Some(index),
        None => log.storage.membership_index()?.filter(|index| (base..=last).contains(index)),
    };
    if stored.is_empty() {
        // The node did not know the membership when it stopped, so it replays all changes.
        let index = index.unwrap_or(base);
        let changes = Changes::read(log, base, applied.max(index))?;
        return Ok(changes.replay(config.id, founding, stored, index, applied));
    }
    if let Some(index) = index {
        let changes = Changes::read(log, index, applied)?;
        return Ok(changes.replay(config.id, founding, stored, index, applied));
    }
    let changes = Changes::read(log, base, applied)?;
    if stored.reflects(&changes.changes) {
        let (index, stored_index) = (applied, applied);
        // The stored membership could also predate these changes, if one of them was skipped
        // because it would remove the last voter.
        let is_unsure = stored.keeps_last_voter_in(&changes.changes);
        let warning = is_unsure.then_some(Event::MembershipAssumed { index });
        return Ok(Start { membership: stored, index, stored_index, warning });
    }
    // Consider only committed changes: an uncommitted one may still be overwritten.
    let committed = Changes::read(log, base, log.committed())?;
    let index = committed
        .last_with_result(&stored, changes.changes.len())
        .ok_or(ConfigError::MembershipOutdated { applied })?
        .max(applied);
    let warning = Some(Event::MembershipAssumed { index });
    Ok(Start { membership: stored, index, stored_index: index, warning })
}

/// Returns an index within the log at which the storage itself records this membership, for example
/// in its snapshot.
fn index_in_log<S: Storage>(stored: &Membership, log: &Log<S>) -> Result<Option<Index>, Error> {
    let of_snapshot = || {
        let snapshot = log.storage.snapshot().ok()?;
        let members = Membership::from_conf_state(&snapshot.conf_state).ok()?;
        (members == *stored).then(|| snapshot.index())
    };
    let index = log.storage.membership_index()?.or_else(of_snapshot);
    Ok(index.filter(|index| (log.base()..=log.last_index()).contains(index)))
}

/// The membership changes in a range of the log, with their entries.
struct Changes {
    entries: Vec<Entry>,
    changes: Vec<ConfChangeV2>,
}

impl Changes {
    /// Reads the changes in `(after, last]`.
    fn read<S: Storage>(log: &mut Log<S>, after: Index, last: Index) -> Result<Self, Error> {
        let entries = log.conf_changes(after, last)?;
        let decoded =
            entries.into_iter().filter_map(|it| change_in(&it).map(|change| (it, change)));
        let (entries, changes) = decoded.unzip();
        Ok(Self { entries, changes })
    }

    /// Applies the membership changes to the stored membership, and creates a warning that lists
    /// the changes that alter it.
    fn replay(
        &self,
        own: NodeId,
        founding: &mut Founding,
        stored: Membership,
        stored_index: Index,
        applied: Index,
    ) -> Start {
        let (mut membership, mut indexes) = (stored, Vec::new());
        for (entry, change) in self.entries.iter().zip(&self.changes) {
            // This entry carries a full membership, so applying it would have left a non-empty
            // stored membership. The program must have vetoed it: skip it.
            if entry.index <= stored_index && prior_membership::read(entry).is_some() {
                continue;
            }
            founding.on_change_entry(entry);
            let (next, _) = founding.apply(own, &membership, change, Some(entry));
            if next != membership {
                membership = next;
                indexes.push(entry.index);
            }
        }
        let warning = (!indexes.is_empty())
            .then(|| Event::MembershipFromLog { indexes, membership: membership.to_string() });
        Start { membership, index: stored_index.max(applied), stored_index, warning }
    }

    /// Returns the log index of the last change whose result can be `membership`. Returns `None` if
    /// fewer than `least` changes lead up to that result, or if `membership` could equally be an
    /// outdated one.
    fn last_with_result(&self, membership: &Membership, least: usize) -> Option<Index> {
        let mut heads = (least..=self.changes.len()).rev().filter_map(|n| self.changes.get(..n));
        let head =
            heads.find(|it| membership.reflects(it) || membership.reflects_with_skips(it))?;
        if membership.may_be_older_than(head) {
            return None;
        }
        self.entries.get(head.len().checked_sub(1)?).map(|entry| entry.index)
    }
}
