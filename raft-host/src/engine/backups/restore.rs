//! Creates new groups from a set of backups, in a folder that no host is using.
//!
//! A first sync marks all groups of the set as being restored, so that after a crash the host does
//! not found them as empty groups. Then the snapshots are written to unreferenced files. A second
//! sync stores all snapshots and member identities, and removes the marks. So a host finds all
//! groups or none.
//!
//! A group that already equals the result of the restore is left unchanged. So a caller that missed
//! the completion of a restore can retry it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::sync::Arc;

use raftcore::{ConfState, HardState, Membership, Position, Ready, Snapshot, Storage};
use raftcore_log::{Folder, GroupStorage};

use super::{Opened, Unread, raised_term};
use crate::engine::disk::open_group;
use crate::engine::failure::Failure;
use crate::engine::formats::backup::Header;
use crate::engine::formats::records::{GroupRecords, HOST_GROUP, HostRecords, MemberIdentity};
use crate::engine::ids::{FolderId, GroupId, GroupIdentity, HostId};
use crate::engine::state::members::Members;
use crate::engine::state::prefix;
use crate::error::Error;
use crate::restore::Restored;

/// The settings of the groups that a restore creates. Their states come from the backups.
pub(crate) struct Target<'a> {
    pub(crate) host: HostId,
    /// All hosts with their addresses, `host` among them.
    pub(crate) members: &'a BTreeMap<u64, String>,
    pub(crate) identity: GroupIdentity,
    /// The current Unix time in microseconds.
    pub(crate) time: u64,
}

/// The state of a group in the folder before the restore.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Before {
    Nothing,
    /// The folder has records of the group, but its host is not a member of the group.
    Vacant,
    /// An earlier restore of the group was interrupted.
    Marked,
    /// A restored group that has never run. It may come from this same backup.
    Restored,
}

/// One group that is being restored.
struct Step {
    group: GroupId,
    before: Before,
    staged: Option<Snapshot>,
}

impl Target<'_> {
    /// Restores all backups or none. If a backup is rejected, the folder's groups are unchanged.
    pub(crate) fn restore(
        &self,
        backups: Vec<Unread<'_>>,
        folder: &Folder,
    ) -> Result<Vec<Restored>, Error> {
        self.check_owner(folder)?;
        let (mut steps, mut seen) = (Vec::new(), BTreeSet::new());
        for Unread { header, .. } in &backups {
            let group = header.group;
            if !seen.insert(group) {
                let reason = format!("two backups are of group {group}: keep only one");
                return Err(Error::misuse(reason));
            }
            steps.push(Step { group, before: look(folder, header)?, staged: None });
        }
        let restored = self.prepare(backups, &mut steps, folder).inspect_err(|_| {
            // Report the restore's error, not an error of `undo`. A leftover "being restored" mark
            // does not block the next restore.
            let _ = undo(&steps, folder);
        })?;
        self.commit(steps, folder)?;
        Ok(restored)
    }

    /// Marks the groups as being restored, and reads all backups completely.
    fn prepare(
        &self,
        backups: Vec<Unread<'_>>,
        steps: &mut [Step],
        folder: &Folder,
    ) -> Result<Vec<Restored>, Error> {
        for step in steps.iter().filter(|step| step.before != Before::Restored) {
            GroupRecords::write_restoring(&open_group(folder, step.group)?.0, true)?;
        }
        folder.sync()?;
        let mut restored = Vec::new();
        for (backup, step) in backups.into_iter().zip(steps) {
            let (mut backup, storage) = (backup.open()?, folder.group(step.group.0)?);
            backup.state.members = self.new_members(&backup, folder)?;
            match step.before {
                Before::Restored => compare(&mut backup, &storage)?,
                _ => step.staged = Some(self.stage(&mut backup, &storage)?),
            }
            restored.push(Restored { group: step.group.0, index: backup.state.commands });
        }
        Ok(restored)
    }

    /// Makes this host a member of all groups, with one sync.
    fn commit(&self, steps: Vec<Step>, folder: &Folder) -> Result<(), Error> {
        HostRecords::write_owner(&open_group(folder, HOST_GROUP)?.0, self.host)?;
        for Step { group, staged, .. } in steps {
            let Some(snapshot) = staged else { continue };
            let (storage, mut ready) = (folder.group(group.0)?, Ready::default());
            let Position { term, index: commit } = snapshot.position;
            ready.hard_state = Some(HardState { term, commit, ..HardState::default() });
            ready.snapshot = Some(Arc::new(snapshot));
            storage.write(&ready)?;
            let member_identity =
                Some(MemberIdentity { member: self.host.as_founder(), identity: self.identity });
            let tombstones = GroupRecords::read(&storage)?.tombstones;
            GroupRecords { member_identity, tombstones, ..GroupRecords::default() }
                .write(&storage)?;
            GroupRecords::write_restoring(&storage, false)?;
        }
        Ok(folder.sync()?)
    }

    /// Rejects a folder that this host could not start on.
    fn check_owner(&self, folder: &Folder) -> Result<(), Error> {
        let Ok(storage) = folder.group(HOST_GROUP.0) else {
            // Without an owner, the folder may contain only the marks of an interrupted restore.
            for group in folder.groups() {
                if !GroupRecords::read(&folder.group(group)?)?.is_restoring {
                    return Err(Error::misuse(
                        "the folder contains a log that no host wrote: use another folder",
                    ));
                }
            }
            return Ok(());
        };
        let HostRecords { mut owner, refusal, .. } = HostRecords::read(&storage)?;
        // A folder in format version 1 records its host only if that host was a founder.
        for group in folder.groups().into_iter().filter(|group| *group != HOST_GROUP.0) {
            let founders = GroupRecords::read(&folder.group(group)?)?.founders;
            owner = owner.or(founders.owner_of(FolderId(folder.identity())));
        }
        let failure = match owner.filter(|owner| *owner != self.host) {
            Some(owner) => Some(Failure::WrongHost { owner, opener: self.host }),
            None => refusal.map(|reason| {
                Failure::OldCopy(format!("use an empty folder. This folder was refused: {reason}"))
            }),
        };
        failure.map_or(Ok(()), |failure| Err(Error::misuse(failure.to_string())))
    }

    /// The configuration of a restored group: this host is the only voter at first.
    fn conf_state(&self) -> ConfState {
        ConfState::with_voters([self.host.as_founder().0])
    }

    fn new_members(&self, backup: &Opened<'_>, folder: &Folder) -> Result<Members, Error> {
        let configuration = Membership::from_conf_state(&self.conf_state())
            .map_err(|error| Error::misuse(error.to_string()))?;
        let (version, mut members) = (backup.state.version, Members::default());
        members.on_configuration(version, &Membership::default(), &configuration);
        members.settle(&configuration);
        let folder = FolderId(folder.identity());
        members.register(self.host.as_founder(), folder, self.members.get(&self.host.0).cloned());
        for (&host, address) in self.members.iter().filter(|(host, _)| **host != self.host.0) {
            members.add(version, HostId(host), Some(address.clone()));
        }
        Ok(members)
    }

    /// Writes the backup's snapshot to a file that the log does not reference yet.
    fn stage(&self, backup: &mut Opened<'_>, storage: &GroupStorage) -> Result<Snapshot, Error> {
        // Keep the log index, because client sessions expire by index. Raise the term, so that no
        // state machine database of the old group is mistaken for a later state of the new group.
        let term = raised_term(backup.header.term, self.time);
        let position = Position { term, ..backup.header.position };
        let mut writer = storage.write_snapshot(position, self.conf_state())?;
        let mut write =
            |bytes: &[u8]| writer.write_all(bytes).map_err(|it| Error::stopped(it.to_string()));
        write(&prefix::encode(&backup.state))?;
        backup.copy(write)?;
        Ok(writer.finish()?)
    }
}

/// Finds the group's state in the folder. Rejects a folder that already runs a member of the group,
/// or that the group's other founders may count as a member.
fn look(folder: &Folder, header: &Header) -> Result<Before, Error> {
    let Ok(storage) = folder.group(header.group.0) else { return Ok(Before::Nothing) };
    let records = GroupRecords::read(&storage)?;
    let has_founded = !records.founders.0.is_empty() && records.founders.is_complete();
    if records.member_identity.is_none() && !has_founded {
        return Ok(if records.is_restoring { Before::Marked } else { Before::Vacant });
    }
    // A restored group that has run has a higher term than its snapshot, from its first election.
    let has_never_run = || -> Result<bool, Failure> {
        let Position { term, index } = storage.snapshot()?.position;
        Ok(index == header.position.index
            && term >= raised_term(header.term, 0)
            && term == storage.initial_state()?.0.term)
    };
    match has_never_run().map_err(|failure| Error::from(&failure))? {
        true => Ok(Before::Restored),
        false => Err(occupied(header.group)),
    }
}

/// Rejects a backup unless the stored snapshot equals the bytes that a restore would write.
fn compare(backup: &mut Opened<'_>, storage: &GroupStorage) -> Result<(), Error> {
    let group = backup.header.group;
    let failed = |cause: &dyn std::fmt::Display| {
        Error::stopped(format!("{cause}. Restore into an empty folder"))
    };
    let snapshot = storage.snapshot().map_err(|error| failed(&error))?;
    let (mut stored, mut found) = (storage.open_snapshot(&snapshot)?, Vec::new());
    let mut expect = |bytes: &[u8], limit: usize| {
        found.clear();
        stored.by_ref().take(limit as u64).read_to_end(&mut found).map_err(|it| failed(&it))?;
        if found == bytes { Ok(()) } else { Err(occupied(group)) }
    };
    let start = prefix::encode(&backup.state);
    expect(&start, start.len())?;
    backup.copy(|block| expect(block, block.len()))?;
    expect(&[], 1)
}

fn undo(steps: &[Step], folder: &Folder) -> Result<(), raftcore_log::Error> {
    for step in steps {
        let storage = folder.group(step.group.0)?;
        step.staged.iter().for_each(|snapshot| storage.discard_snapshot(snapshot));
        match step.before {
            Before::Nothing => folder.delete_group(step.group.0)?,
            Before::Vacant => GroupRecords::write_restoring(&storage, false)?,
            Before::Marked | Before::Restored => {}
        }
    }
    folder.sync()
}

fn occupied(group: GroupId) -> Error {
    Error::misuse(format!(
        "the folder has group {group} already, and the group has run or comes from another \
         restore: restore into an empty folder, or delete the group first"
    ))
}
