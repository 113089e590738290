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
    /// The log index as of which `membership` is valid.
    pub(super) index: Index,
    /// The log index at which the membership that was read from the storage is valid.
    pub(super) stored_index: Index,
    /// A warning for the application. It is set if `membership` rests on an assumption that only
    /// the application can verify.
    pub(super) warning: Option<Event>,
}

/// Computes the membership at the applied index from the membership that was read from the storage.
///
/// The stored membership may date from another log index. An application may store the membership
/// at the last applied entry or later, at the last snapshot, or only when the group is created. If
/// the log index of the stored membership is known, this function replays the later changes from
/// the log. If the index is unknown, the stored membership must include every applied change, and
/// may include further committed ones. A missing applied change is an error, because it is
/// ambiguous: either the stored membership is outdated, or the application vetoed the change. A
/// wrong guess could split the group. The snapshot settles that question for the changes that it
/// covers, because it records their result.
pub(super) fn membership_at_applied<S: Storage>(
    config: &Settings,
    stored: Membership,
    founding: &mut Founding,
    log: &mut Log<S>,
) -> Result<Start, Error> {
    let (base, applied, last) = (log.base(), log.applied(), log.last_index());
    let outside = |index| ConfigError::MembershipIndex { index, first: base, last };
    let index = match config.membership_index {
        Some(index) if index > last => return Err(outside(index).into()),
        Some(index) if index < base => Some(index_in_log(&stored, log)?.ok_or(outside(index))?),
        Some(index) => Some(index),
        None => log.storage.membership_index()?.filter(|index| (base..=last).contains(index)),
    };
    if stored.is_empty() {
        // An empty stored membership means that the node has not learned the membership yet. So
        // replay the membership changes from the start of the log.
        let index = index.unwrap_or(base);
        let changes = Changes::read(log, base, applied.max(index))?;
        return Ok(changes.replay(config.id, founding, stored, index, applied));
    }
    if let Some(mut index) = index {
        let mut changes = Changes::read(log, index, applied)?;
        // The stored membership may be valid at a later index too, such as that of a snapshot. The
        // changes up to there are part of it, or were vetoed.
        if !changes.entries.is_empty() {
            index = index_in_log(&stored, log)?.map_or(index, |later| later.max(index));
            changes = Changes::read(log, index, applied)?;
        }
        return Ok(changes.replay(config.id, founding, stored, index, applied));
    }
    let mut found = Dating::by_changes_after(base, &stored, log)?;
    if !matches!(found, Some(Dating::Fits(_)))
        && let Some((snapshot, index)) = follows_from_snapshot(&stored, log)?
    {
        // Leave out the changes that the snapshot covers, as if they were compacted. They can still
        // show that the stored membership is newer than the applied index.
        let without = Dating::by_changes_after(snapshot, &stored, log)?;
        found = if index > applied.max(snapshot) { found.or(without) } else { without.or(found) };
    }
    let (index, warning) = match found.ok_or(ConfigError::MembershipOutdated { applied })? {
        Dating::Fits(index) => (index, None),
        Dating::Assumed(index) => (index, Some(Event::MembershipAssumed { index })),
    };
    Ok(Start { membership: stored, index, stored_index: index, warning })
}

/// The index at which a stored membership is valid, as far as the log's changes show.
enum Dating {
    /// The membership is the result of the applied changes.
    Fits(Index),
    /// The membership fits only if a change was skipped, or if it is newer than the applied index.
    Assumed(Index),
}

impl Dating {
    /// Compares `stored` with the changes that follow the index `after`. Returns `None` if `stored`
    /// may be outdated.
    fn by_changes_after<S: Storage>(
        after: Index,
        stored: &Membership,
        log: &mut Log<S>,
    ) -> Result<Option<Self>, Error> {
        let applied = log.applied().max(after);
        let changes = Changes::read(log, after, applied)?.changes;
        if stored.reflects(&changes) {
            // The stored membership looks like the result of the applied changes, but could still
            // predate them: `reflects` ignores that nodes skip a change that removes the last
            // voter. Replay the changes to find out. If a skipped removal leads to a different
            // membership, start anyway, but warn.
            let is_unsure = stored.keeps_last_voter_in(&changes);
            return Ok(Some(if is_unsure { Self::Assumed(applied) } else { Self::Fits(applied) }));
        }
        // Consider only committed changes: an uncommitted one may still be overwritten.
        let committed = Changes::read(log, after, log.committed())?;
        let index = committed.last_with_result(stored, changes.len());
        Ok(index.map(|index| Self::Assumed(index.max(applied))))
    }
}

/// The index and the membership of the stored snapshot, if the log continues from that snapshot.
/// Reading a snapshot can be expensive, so a start reads it only if nothing else settles the
/// membership.
fn snapshot_membership<S: Storage>(log: &Log<S>) -> Option<(Index, Membership)> {
    let snapshot = log.storage.snapshot().ok().filter(|snapshot| !snapshot.is_empty())?;
    let membership = Membership::from_conf_state(&snapshot.conf_state).ok()?;
    let is_in_log = (log.base()..=log.last_index()).contains(&snapshot.index());
    is_in_log.then(|| (snapshot.index(), membership))
}

/// Replays the committed changes after the snapshot on the snapshot's membership, until the result
/// is `stored`. Returns the index of the snapshot and that of the result.
fn follows_from_snapshot<S: Storage>(
    stored: &Membership,
    log: &mut Log<S>,
) -> Result<Option<(Index, Index)>, Error> {
    // The snapshot of a joining node may have no members, and so says nothing about them.
    let start = snapshot_membership(log).filter(|(_, membership)| !membership.is_empty());
    let Some((at, mut membership)) = start else { return Ok(None) };
    let mut index = at;
    for entry in log.conf_changes(at, log.committed())? {
        if membership == *stored {
            break;
        }
        (index, membership) = (entry.index, membership.after_entry(&entry));
    }
    Ok((membership == *stored).then_some((at, index)))
}

/// Asks the storage at which log index the membership `stored` is valid. If the storage does not
/// know, uses the snapshot's index, provided that the snapshot has the same membership. Returns
/// `None` if no index is found, or if the index is outside the log.
fn index_in_log<S: Storage>(stored: &Membership, log: &Log<S>) -> Result<Option<Index>, Error> {
    let of_snapshot = || snapshot_membership(log).filter(|it| it.1 == *stored).map(|it| it.0);
    let index = log.storage.membership_index()?.or_else(of_snapshot);
    Ok(index.filter(|index| (log.base()..=log.last_index()).contains(index)))
}

/// The membership changes in a range of the log, with their entries.
struct Changes {
    entries: Vec<Entry>,
    changes: Vec<ConfChangeV2>,
}

impl Changes {
    /// Reads the membership changes at the log indexes in `(after, last]`.
    fn read<S: Storage>(log: &mut Log<S>, after: Index, last: Index) -> Result<Self, Error> {
        let entries = log.conf_changes(after, last)?;
        let decoded =
            entries.into_iter().filter_map(|it| change_in(&it).map(|change| (it, change)));
        let (entries, changes) = decoded.unzip();
        Ok(Self { entries, changes })
    }

    /// Applies the log's membership changes to the membership `stored`. Also creates a warning that
    /// lists each change that had an effect.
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
            // Skip a change that the application must have vetoed. Entries up to `stored_index` are
            // replayed only if the application stored an empty membership after handling them. This
            // entry records a whole membership, so if it had been applied, the stored membership
            // would not be empty.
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
            .then(|| Event::MembershipFromLog { indexes, membership: membership.to_decimal() });
        Start { membership, index: stored_index.max(applied), stored_index, warning }
    }

    /// Works out which log index `membership` dates from. Looks for the longest prefix of
    /// `self.changes` that could have produced it, and returns the log index of that prefix's last
    /// change. The first `least` changes are already applied, so the prefix must include them.
    /// Returns `None` if there is no such prefix. Also returns `None` if the match may be a
    /// coincidence, because `membership` could predate some changes of the prefix.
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
