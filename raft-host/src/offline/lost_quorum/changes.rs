//! Executes the decisions of a quorum recovery, in an order that is safe to interrupt at any point.
//!
//! 1. Each data folder that the recovery will change is marked as being recovered, so that no host
//!    starts on it.
//! 2. Each data folder from which the recovery will drop data is first backed up into a subfolder.
//! 3. The discarded copies of each group are dropped from their data folders. A retry of the
//!    recovery then finds one history per group, and makes the same decision.
//! 4. In each recovered group, the best surviving member continues as the only member. Data folders
//!    that were refused as old copies become usable again.
//! 5. The "being recovered" mark is removed from each data folder.
//!
//! When a single data folder is recovered, one sync makes three changes durable together: the
//! dropped groups, the new one-member configurations, and the removal of the "being recovered"
//! mark. So after a crash the folder is either fully recovered, or still matches the report that
//! `inspect_survivor` made of it.

use std::collections::BTreeSet;

use raftcore::{Entry, HardState, Index, Storage, Term};
use raftcore_log::{Folder, GroupStorage};

use super::decision::{Decision, Outcome, Survey, Survivor};
use super::members::StoredMembers;
use super::survey::{failed, node, of_host, stored_groups};
use super::{RandomAndTime, report};
use crate::engine::{
    Continued, Endpoint, FolderId, GroupId, GroupIdentity, GroupRecords, HOST_GROUP, HostId,
    HostRecords, LastRecovery, LoggedDecision, MemberIdentity, Unfinished, open_group, raised_term,
};
use crate::types::error::Error;

/// The changes that a quorum recovery makes in one data folder.
pub(super) struct Changes<'a> {
    folder: &'a Folder,
    own: &'a Survey,
    /// A checksum over the summaries (`Survey`) of the other data folders in this recovery.
    others: u64,
    continuing: Vec<&'a Decision>,
    leaving: Vec<u64>,
    /// If this data folder is an old copy: the ids of all groups that are known to have started.
    /// Otherwise empty. The copy may have no record of these groups, so its host must be prevented
    /// from bootstrapping them again.
    started: BTreeSet<u64>,
    /// The "being recovered" mark that an earlier, interrupted recovery left in the data folder.
    unfinished: Option<Unfinished>,
    /// The name of the subfolder into which this data folder is backed up before the recovery drops
    /// data from it. `None` if no data is dropped.
    pub(super) set_aside: Option<String>,
}

/// Returns a digest of the `Survey` summaries of several data folders, in any order. The digest
/// only has to tell apart the sets of reports that an operator passes to a recovery, so a weak
/// checksum is enough.
pub(super) fn digest<'a>(surveys: impl Iterator<Item = &'a Survey>) -> u64 {
    let each = surveys.map(|survey| crc32c::crc32c(report::write(survey).as_bytes()));
    each.map(|checksum| u64::from(checksum) + 1).fold(0, u64::wrapping_add)
}

impl<'a> Changes<'a> {
    pub(super) fn new(
        (folder, place): (&'a Folder, usize),
        surveys: &'a [Survey],
        decisions: &'a [Decision],
    ) -> Result<Self, Error> {
        let own = &surveys[place];
        let mut continuing = Vec::new();
        let mut leaving = Vec::new();
        for (group, records) in stored_groups(folder)? {
            let found = decisions.binary_search_by_key(&group, |decision| decision.group);
            let decision = found.ok().map(|found| &decisions[found]);
            let recovered = decision.filter(|it| it.outcome == Outcome::Recovered);
            if let Some(decision) = recovered.filter(|it| it.best == place) {
                continuing.push(decision);
            } else if own.is_old_copy
                || decision.is_some_and(|it| it.leaving.contains(&place))
                || recovered.is_some() && !records.is_restoring
            {
                // Drop the group even if this host has not joined it yet. The host may have begun
                // to create the group, or accepted an invitation to it. The folder then has a
                // record of that. The record could later make the host join under a member id that
                // is no longer valid.
                leaving.push(group);
            }
        }
        let unfinished = of_host(folder, Unfinished::read)?;
        let has_data = |group| own.groups.get(group).is_some_and(|member| !member.is_empty());
        let set_aside = match unfinished.as_ref().and_then(|mark| mark.copies_to.clone()) {
            _ if !leaving.iter().any(has_data) => None,
            None => Some(free_subfolder(folder)?),
            begun => begun,
        };
        let others = surveys.iter().enumerate().filter(|(other, _)| *other != place);
        let others = digest(others.map(|(_, survey)| survey));
        let known = surveys.iter().filter(|_| own.is_old_copy).flat_map(|it| it.groups.keys());
        let started = known.copied().collect();
        Ok(Self { folder, own, others, continuing, leaving, started, unfinished, set_aside })
    }

    pub(super) const fn is_resumed(&self) -> bool {
        self.unfinished.is_some()
    }

    pub(super) const fn is_empty(&self) -> bool {
        !self.has_writes() && !self.is_resumed()
    }

    const fn has_writes(&self) -> bool {
        !self.continuing.is_empty() || !self.leaving.is_empty() || self.own.is_old_copy
    }

    fn host_group(&self) -> Result<GroupStorage, Error> {
        Ok(open_group(self.folder, HOST_GROUP)?.0)
    }

    fn mark(&self, mark: Option<&Unfinished>) -> Result<(), Error> {
        Unfinished::write(&self.host_group()?, mark)?;
        Ok(self.folder.sync()?)
    }

    fn begin(&self) -> Result<(), Error> {
        self.mark(Some(&Unfinished { copies_to: self.set_aside.clone() }))
    }

    fn copy(&self) -> Result<(), Error> {
        let Some(name) = &self.set_aside else { return Ok(()) };
        self.folder.copy_to_subfolder(name).map_err(|error| {
            failed(format!(
                "the folder cannot be set aside as a backup, so no group was changed: {error}. \
                 Make room for a copy of its log, and repeat the recovery"
            ))
        })
    }

    fn leave(&self) -> Result<(), Error> {
        if !self.has_writes() {
            return Ok(());
        }
        for group in &self.leaving {
            GroupRecords::give_up(self.folder, GroupId(*group))?;
        }
        for group in &self.started {
            GroupRecords::forbid_founding(&open_group(self.folder, GroupId(*group))?.0)?;
        }
        Unfinished::write(&self.host_group()?, Some(&Unfinished::default()))?;
        let earlier = of_host(self.folder, LastRecovery::read)?.filter(|_| self.is_resumed());
        let earlier = earlier.filter(|last| last.starts == self.own.starts);
        let set_aside = self.set_aside.clone().or(earlier.and_then(|last| last.set_aside));
        Ok(LastRecovery {
            own_report: report::write(self.own),
            others: self.others,
            starts: self.own.starts,
            set_aside,
        }
        .write(&self.host_group()?)?)
    }

    fn go_on(&self, random_and_time: RandomAndTime<'_>) -> Result<(), Error> {
        let records = self.host_group()?;
        let mut starts = self.own.starts;
        if self.own.is_old_copy {
            HostRecords::lift_refusal(&records)?;
            starts = HostRecords::read(&records)?.own.map_or(0, |own| own.start);
            if let Some(last) = LastRecovery::read(&records)? {
                LastRecovery { starts, ..last }.write(&records)?;
            }
        }
        for Decision { group, term, .. } in &self.continuing {
            let storage = self.folder.group(*group)?;
            let member = &self.own.groups[group];
            let appended = continue_alone(&storage, (self.own, member), *term, random_and_time())?;
            Continued { kept: member.last.index, appended, starts }.write(&storage)?;
        }
        Ok(())
    }
}

fn free_subfolder(folder: &Folder) -> Result<String, Error> {
    let mut number = 1;
    while folder.has_name(&format!("set-aside-{number}"))? {
        number += 1;
    }
    Ok(format!("set-aside-{number}"))
}

/// Executes a quorum recovery on all given data folders, in the five steps that the module
/// documentation lists.
pub(super) fn carry_out(
    all: &[Changes<'_>],
    random_and_time: RandomAndTime<'_>,
) -> Result<(), Error> {
    let all: Vec<&Changes<'_>> = all.iter().filter(|changes| !changes.is_empty()).collect();
    let prepared = all.iter().try_for_each(|changes| changes.begin());
    if let Err(error) = prepared.and_then(|()| all.iter().try_for_each(|changes| changes.copy())) {
        // Preparing has failed, so remove the "being recovered" marks that this attempt has set.
        // Ignore errors from the removal: the caller needs the original error, and a leftover mark
        // does not block a retry.
        all.iter().filter(|it| !it.is_resumed()).for_each(|changes| _ = changes.mark(None));
        return Err(error);
    }
    let sync = |changes: &Changes<'_>| if all.len() > 1 { changes.folder.sync() } else { Ok(()) };
    for changes in &all {
        changes.leave()?;
        sync(changes)?;
    }
    for changes in &all {
        changes.go_on(random_and_time)?;
        sync(changes)?;
    }
    all.iter().try_for_each(|changes| changes.mark(None))
}

/// Makes this surviving member the group's only member, and returns its new last log index. `known`
/// is the highest term that any survivor knows, and the member's new term is far above it. The
/// change becomes durable at the next sync.
fn continue_alone(
    storage: &GroupStorage,
    (survey, member): (&Survey, &Survivor),
    known: Term,
    (random, unix_micros): (u64, u64),
) -> Result<Index, Error> {
    let mut node = node(storage, member.member_identity)?;
    node.recover_lost_quorum().map_err(failed)?;
    let mut ready = node.ready().map_err(failed)?.unwrap_or_default();
    let mut entries: Vec<Entry> = ready.entries.iter().cloned().collect();
    let term = raised_term(known, unix_micros);
    if let Some(data) = correct_table(storage, (survey, member), &entries) {
        let index = member.last.index.plus(entries.len() as u64 + 1);
        entries.push(Entry { term, index, data: data.into(), ..Entry::default() });
    }
    let commit = member.last.index.plus(entries.len() as u64);
    ready.hard_state = Some(HardState { term, commit, ..HardState::default() });
    ready.entries = entries.into();
    // Give the recovered group a random identity. An operator may separately recover another
    // survivor with the same log, or a copy of this data folder. Different identities keep the two
    // resulting groups from mixing.
    MemberIdentity { identity: GroupIdentity(random.max(1)), ..member.member_identity }
        .write_with(storage, &ready)?;
    storage.last_index().map_err(failed)
}

/// Returns the data of one more log entry, if the recovery needs it to correct the member table.
/// The host keeps that table in addition to Raft's configuration. After a recovery, both must list
/// only the survivor. The entries in `changes` correct the configuration. The result is `None` if
/// that corrects the table too. The table can remain wrong if another host is waiting to join, if
/// the survivor's removal is pending, or if the log ends before the entry that added the survivor.
fn correct_table(
    storage: &GroupStorage,
    (survey, member): (&Survey, &Survivor),
    changes: &[Entry],
) -> Option<Vec<u8>> {
    let id = member.member_identity.member;
    let stored = StoredMembers::up_to(storage, member.last.index).ok();
    // A data folder in format version 1 may not record its host id, so fall back to the member
    // table.
    let listed = stored.as_ref().and_then(|stored| Some(stored.table().get(id)?.host));
    let host = survey.host.map(HostId).or(listed).unwrap_or(HostId(id.0));
    let at = Endpoint { host, folder: FolderId(survey.folder) };
    let is_correct = stored.is_some_and(|mut stored| {
        changes.iter().all(|entry| stored.apply(entry).is_some()) && stored.has_only(id, at)
    });
    (!is_correct).then(|| LoggedDecision::Recover(id, at).encode())
}
