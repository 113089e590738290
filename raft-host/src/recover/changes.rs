//! Executes the recovery decisions, in an order that is safe to interrupt at any point.
//!
//! 1. Each folder that changes is marked as being recovered, so that no host starts on it.
//! 2. Each folder that drops data is copied into a subfolder.
//! 3. The groups are dropped from those folders. A retry then finds one history per group, and
//!    makes the same decision.
//! 4. The best survivors continue as sole members, and folders that were refused as old copies
//!    become usable again.
//! 5. The "being recovered" marks are removed.
//!
//! When a single folder is recovered, the last three steps share one sync. So after a crash the
//! folder either still matches its survivor report, or is fully recovered.

use raftcore::{Entry, HardState, Index, Storage, Term};
use raftcore_log::{Folder, GroupStorage};

use super::decision::{Decision, Outcome, Survey, Survivor};
use super::survey::{failed, node, of_host, stored_groups};
use super::{RandomAndTime, report};
use crate::engine::{
    Continued, Endpoint, FolderId, GroupId, GroupIdentity, GroupRecords, HOST_GROUP, HostId,
    HostRecords, LastRecovery, LoggedDecision, MemberIdentity, Replay, Unfinished, open_group,
    raised_term,
};
use crate::error::Error;

/// The changes that a quorum recovery makes in one folder.
pub(super) struct Changes<'a> {
    folder: &'a Folder,
    own: &'a Survey,
    /// A digest of the other folders' surveys (summaries of their contents).
    others: u64,
    continuing: Vec<&'a Decision>,
    leaving: Vec<u64>,
    /// If this folder is an old copy: the groups that have started, whose founding it may not have
    /// recorded.
    started: Vec<u64>,
    /// The "being recovered" mark of an earlier recovery that was interrupted.
    unfinished: Option<Unfinished>,
    /// The subfolder that receives a copy of this folder, if the recovery drops data from it.
    pub(super) set_aside: Option<String>,
}

/// A digest of folder summaries. It only needs to distinguish the different sets of reports that an
/// operator may pass.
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
        let (own, mut continuing, mut leaving) = (&surveys[place], Vec::new(), Vec::new());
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
                // Drop the group even if the folder is not a member: a stored founding or
                // invitation could give it a stale member identity.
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
        let started = decisions.iter().filter(|_| own.is_old_copy).map(|it| it.group).collect();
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
                "the folder cannot be set aside, so no group was changed: {error}. Make room for \
                 a copy of its log, and repeat the recovery"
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
        let (own_report, others, starts) = (report::write(self.own), self.others, self.own.starts);
        Ok(LastRecovery { own_report, others, starts, set_aside }.write(&self.host_group()?)?)
    }

    fn go_on(&self, random_and_time: RandomAndTime<'_>) -> Result<(), Error> {
        let (records, mut starts) = (self.host_group()?, self.own.starts);
        if self.own.is_old_copy {
            HostRecords::lift_refusal(&records)?;
            starts = HostRecords::read(&records)?.own.map_or(0, |own| own.start);
            if let Some(last) = LastRecovery::read(&records)? {
                LastRecovery { starts, ..last }.write(&records)?;
            }
        }
        for Decision { group, term, .. } in &self.continuing {
            let (storage, member) = (self.folder.group(*group)?, &self.own.groups[group]);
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

/// Executes the five steps in the module documentation.
pub(super) fn carry_out(
    all: &[Changes<'_>],
    random_and_time: RandomAndTime<'_>,
) -> Result<(), Error> {
    let all: Vec<&Changes<'_>> = all.iter().filter(|changes| !changes.is_empty()).collect();
    let prepared = all.iter().try_for_each(|changes| changes.begin());
    if let Err(error) = prepared.and_then(|()| all.iter().try_for_each(|changes| changes.copy())) {
        // Report the recovery's error, not an error of this cleanup. A leftover "being recovered"
        // mark does not block a retry.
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

/// Makes this survivor the only member, in a term far above `known`, as of the next sync. Returns
/// the new last index.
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
    // Use a random group identity: another survivor, or a copy of this one, may have the same log
    // and be recovered too.
    MemberIdentity { identity: GroupIdentity(random.max(1)), ..member.member_identity }
        .write_with(storage, &ready)?;
    storage.last_index().map_err(failed)
}

/// The data of an extra entry that corrects the member table, if the core's `changes` are not
/// enough: another host may be waiting to join, and the log may end before the survivor was added,
/// or after its removal was requested.
fn correct_table(
    storage: &GroupStorage,
    (survey, member): (&Survey, &Survivor),
    changes: &[Entry],
) -> Option<Vec<u8>> {
    let (id, replay) =
        (member.member_identity.member, Replay::up_to(storage, member.last.index).ok());
    // A folder in format version 1 may not record its host.
    let listed = replay.as_ref().and_then(|replay| Some(replay.members.get(id)?.host));
    let host = survey.host.map(HostId).or(listed).unwrap_or(HostId(id.0));
    let at = Endpoint { host, folder: FolderId(survey.folder) };
    let replay = replay.and_then(|mut replay| {
        changes.iter().all(|entry| replay.apply(entry).is_some()).then_some(replay)
    });
    if let Some(mut replay) = replay {
        if replay.has_only(id, at) {
            return None;
        }
        // Prefer plain removals: the program may use a release that cannot decode
        // `Decision::Recover`.
        let removals = Entry { data: replay.removals(id).into(), ..Entry::default() };
        if replay.apply(&removals).is_some() && replay.has_only(id, at) {
            return Some(removals.data.to_vec());
        }
    }
    Some(LoggedDecision::Recover(id, at).encode())
}
