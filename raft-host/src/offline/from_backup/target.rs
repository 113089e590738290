//! Creates new groups from a set of backups, in a data folder that no host is using.
//!
//! A restore has three steps. First, one sync marks all its groups as being restored, so that after
//! a crash the host does not create them as empty groups. Next, the snapshots are written to files
//! that the log does not reference yet. Last, a second sync stores all snapshots and member
//! identities, and removes the marks. So after a crash, a host finds either all restored groups or
//! none.
//!
//! If a group was already restored from the same backup with the same members, and has not run
//! since, a restore leaves it unchanged. So a caller that does not know whether a restore completed
//! can retry it.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{Read, Write};
use std::sync::Arc;

use raftcore::{ConfState, HardState, Membership, Position, Ready, Snapshot, Storage};
use raftcore_log::{Folder, GroupStorage};

use super::Restored;
use crate::engine::disk::open_group;
use crate::engine::failure::Failure;
use crate::engine::formats::backup::Header;
use crate::engine::formats::records::{GroupRecords, HOST_GROUP, HostRecords, MemberIdentity};
use crate::engine::ids::{FolderId, GroupId, GroupIdentity, HostId};
use crate::engine::state::members::Members;
use crate::engine::state::prefix;
use crate::engine::{Opened, Unread, raised_term};
use crate::types::error::Error;

/// The settings for the groups that are restored from backups. The backups themselves supply only
/// each group's state.
pub(crate) struct Target<'a> {
    pub(crate) host: HostId,
    /// The addresses of all hosts of the restored groups, by host id. Includes `host`.
    pub(crate) members: &'a BTreeMap<u64, String>,
    pub(crate) identity: GroupIdentity,
    /// The current Unix time in microseconds.
    pub(crate) time: u64,
}

/// The state in which a restore finds a group in the data folder.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Before {
    Nothing,
    /// The data folder has metadata for the group, but this host is not a member of the group.
    Vacant,
    /// An earlier restore of the group was interrupted.
    Marked,
    /// The group was restored earlier, possibly from the same backup, and has not run since.
    Restored,
}

/// One group that is being restored.
struct Step {
    group: GroupId,
    before: Before,
    staged: Option<Snapshot>,
}

impl Target<'_> {
    /// Restores all backups or none. If any backup is rejected, the groups in the data folder are
    /// unchanged.
    pub(crate) fn restore(
        &self,
        backups: Vec<Unread<'_>>,
        folder: &Folder,
    ) -> Result<Vec<Restored>, Error> {
        self.check_owner(folder)?;
        let mut steps = Vec::new();
        let mut seen = BTreeSet::new();
        for Unread { header, .. } in &backups {
            let group = header.group;
            if !seen.insert(group) {
                let reason =
                    format!("two backups contain the same group {group}: keep only one of them");
                return Err(Error::misuse(reason));
            }
            steps.push(Step { group, before: look(folder, header)?, staged: None });
        }
        let restored = self.prepare(backups, &mut steps, folder).inspect_err(|_| {
            // If `undo` fails too, report only the original error. A failed `undo` may leave a
            // group marked as being restored, but that mark does not prevent another restore.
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
            let mut backup = backup.open()?;
            let storage = folder.group(step.group.0)?;
            backup.state.members = self.new_members(&backup, folder)?;
            match step.before {
                Before::Restored => compare(&mut backup, &storage)?,
                _ => step.staged = Some(self.stage(&mut backup, &storage)?),
            }
            restored.push(Restored { group: step.group.0, index: backup.state.commands });
        }
        Ok(restored)
    }

    /// Finishes the restore. For each group with a newly written snapshot file, stores the
    /// snapshot, the hard state and this host's member identity. One sync then makes all groups
    /// durable.
    fn commit(&self, steps: Vec<Step>, folder: &Folder) -> Result<(), Error> {
        HostRecords::write_owner(&open_group(folder, HOST_GROUP)?.0, self.host)?;
        for Step { group, staged, .. } in steps {
            let Some(snapshot) = staged else { continue };
            let storage = folder.group(group.0)?;
            let mut ready = Ready::default();
            let Position { term, index: commit } = snapshot.position;
            ready.hard_state = Some(HardState { term, commit, ..HardState::default() });
            ready.snapshot = Some(Arc::new(snapshot));
            storage.write(&ready)?;
            let member_identity =
                Some(MemberIdentity { member: self.host.as_founder(), identity: self.identity });
            let tombstones = GroupRecords::read(&storage)?.tombstones;
            GroupRecords { member_identity, tombstones, ..GroupRecords::default() }
                .write(&storage)?;
            GroupRecords::write_awaits_hosts(&storage, self.members.len() > 1)?;
            GroupRecords::write_restoring(&storage, false)?;
        }
        Ok(folder.sync()?)
    }

    /// Rejects a data folder that belongs to another host, or that this host could not start on for
    /// another reason.
    fn check_owner(&self, folder: &Folder) -> Result<(), Error> {
        let Ok(storage) = folder.group(HOST_GROUP.0) else {
            // The data folder has no host records, so no host owns it. Accept the folder only if
            // all its groups are leftovers of an interrupted restore, which are marked
            // `is_restoring`.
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
        // A data folder in the host's format version 1 has no separate record of its owner. The
        // owner can only be found in a group's list of founders.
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

    /// The initial configuration of a restored group, in which this host is the only voter.
    fn conf_state(&self) -> ConfState {
        ConfState::with_voters([self.host.as_founder().0])
    }

    fn new_members(&self, backup: &Opened<'_>, folder: &Folder) -> Result<Members, Error> {
        let configuration = Membership::from_conf_state(&self.conf_state())
            .map_err(|error| Error::misuse(error.to_string()))?;
        let version = backup.state.version;
        let mut members = Members::default();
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
        // The snapshot keeps the backup's log index, because client sessions expire by log index.
        // But it gets a higher term. A durable state machine may still have a database from the
        // group that was backed up. With the old term, that database could be mistaken for a later
        // state of the restored group.
        let term = raised_term(backup.header.term, self.time);
        let position = Position { term, ..backup.header.position };
        let mut writer = storage.write_snapshot(position, self.conf_state())?;
        let mut write =
            |bytes: &[u8]| writer.write_all(bytes).map_err(|it| Error::stopped(it.to_string()));
        write(&prefix::encode(&backup.state, None))?;
        backup.copy(write)?;
        Ok(writer.finish()?)
    }
}

/// Returns how far the backup's group has already been restored into the data folder. Fails if the
/// folder is in use for that group: either it holds a member that has already run, or the other
/// initial members may already count it as a member.
fn look(folder: &Folder, header: &Header) -> Result<Before, Error> {
    let Ok(storage) = folder.group(header.group.0) else { return Ok(Before::Nothing) };
    let records = GroupRecords::read(&storage)?;
    let has_founded = !records.founders.0.is_empty() && records.founders.is_complete();
    if records.member_identity.is_none() && !has_founded {
        return Ok(if records.is_restoring { Before::Marked } else { Before::Vacant });
    }
    // A restore stores the same term in the snapshot and in the hard state. Any election then
    // raises the term in the hard state. So equal terms mean that the group has not run since the
    // restore.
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

/// Checks that the stored snapshot is byte for byte the one that restoring `backup` would write.
/// Fails if they differ.
fn compare(backup: &mut Opened<'_>, storage: &GroupStorage) -> Result<(), Error> {
    let group = backup.header.group;
    let failed = |cause: &dyn std::fmt::Display| {
        Error::stopped(format!("{cause}. Restore into an empty folder"))
    };
    let snapshot = storage.snapshot().map_err(|error| failed(&error))?;
    let mut stored = storage.open_snapshot(&snapshot)?;
    let mut found = Vec::new();
    let mut expect = |bytes: &[u8], limit: usize| {
        found.clear();
        stored.by_ref().take(limit as u64).read_to_end(&mut found).map_err(|it| failed(&it))?;
        if found == bytes { Ok(()) } else { Err(occupied(group)) }
    };
    let start = prefix::encode(&backup.state, None);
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
        "the data folder has group {group} already, and the group has run, waits to be \
         founded, or was created by a different restore: restore into an empty folder"
    ))
}
