//! Making a new group from a backup, in a folder that no host uses.
//!
//! A first sync marks the group as being restored, which keeps a host from founding it empty after
//! a crash. A second one stores the snapshot and the seat, and removes the mark.

use std::collections::BTreeMap;
use std::io::Write;
use std::sync::Arc;

use raftcore::{ConfState, HardState, Membership, Position, Ready, Snapshot};
use raftcore_log::{Folder, GroupStorage};

use super::{Opened, raised_term};
use crate::engine::disk::open_group;
use crate::engine::failure::Failure;
use crate::engine::formats::records::{GroupRecords, HOST_GROUP, HostRecords, Seat};
use crate::engine::ids::{FolderId, GroupId, GroupIdentity, HostId};
use crate::engine::state::members::Members;
use crate::engine::state::prefix;
use crate::error::Error;

/// The new group, apart from its state.
pub(crate) struct Target<'a> {
    pub(crate) host: HostId,
    /// All hosts with their addresses, `host` among them.
    pub(crate) members: &'a BTreeMap<u64, String>,
    pub(crate) identity: GroupIdentity,
    /// Now, in microseconds since 1970.
    pub(crate) time: u64,
}

impl Target<'_> {
    /// Restores a backup. If it is refused, the groups of the folder are as they were.
    pub(crate) fn restore(&self, backup: &mut Opened<'_>, folder: &Folder) -> Result<(), Error> {
        self.check_owner(folder)?;
        let (storage, is_created) = open_group(folder, backup.header.group)?;
        let before = GroupRecords::read(&storage)?;
        check_vacant(&before, backup.header.group)?;
        GroupRecords::write_restoring(&storage, true)?;
        folder.sync()?;
        let snapshot = self.stage(backup, &storage).inspect_err(|_| {
            let undone = if is_created {
                folder.delete_group(storage.id())
            } else {
                GroupRecords::write_restoring(&storage, before.is_restoring)
            };
            // The first error matters more. A mark that stays does not hinder the next restore.
            let _ = undone.and_then(|()| folder.sync());
        })?;

        let mut ready = Ready::default();
        let Position { term, index: commit } = snapshot.position;
        ready.hard_state = Some(HardState { term, commit, ..HardState::default() });
        ready.snapshot = Some(Arc::new(snapshot));
        storage.write(&ready)?;
        HostRecords::write_owner(&open_group(folder, HOST_GROUP)?.0, self.host)?;
        let seat = Some(Seat { member: self.host.as_founder(), identity: self.identity });
        let tombstones = before.tombstones;
        GroupRecords { seat, tombstones, ..GroupRecords::default() }.write(&storage)?;
        GroupRecords::write_restoring(&storage, false)?;
        Ok(folder.sync()?)
    }

    /// Refuses a folder that this host could not start on.
    fn check_owner(&self, folder: &Folder) -> Result<(), Error> {
        let Ok(storage) = folder.group(HOST_GROUP.0) else {
            // A restore that was interrupted leaves nothing else.
            for group in folder.groups() {
                if !GroupRecords::read(&folder.group(group)?)?.is_restoring {
                    return Err(Error::misuse("the folder has a log of no host: use another one"));
                }
            }
            return Ok(());
        };
        let HostRecords { mut owner, refusal, .. } = HostRecords::read(&storage)?;
        // A folder of version 1 names its host only if that was a founder.
        for group in folder.groups().into_iter().filter(|group| *group != HOST_GROUP.0) {
            let founders = GroupRecords::read(&folder.group(group)?)?.founders;
            owner = owner.or(founders.owner_of(FolderId(folder.identity())));
        }
        let failure = match owner.filter(|owner| *owner != self.host) {
            Some(owner) => Some(Failure::WrongHost { owner, opener: self.host }),
            None => refusal.map(|reason| {
                Failure::OldCopy(format!("use an empty folder. This one was refused: {reason}"))
            }),
        };
        failure.map_or(Ok(()), |failure| Err(Error::misuse(failure.to_string())))
    }

    /// Writes the backup's snapshot, with the new members, into a file that nothing refers to yet.
    fn stage(&self, backup: &mut Opened<'_>, storage: &GroupStorage) -> Result<Snapshot, Error> {
        let conf_state = ConfState::with_voters([self.host.as_founder().0]);
        let configuration = Membership::from_conf_state(&conf_state)
            .map_err(|error| Error::misuse(error.to_string()))?;
        let (state, mut members) = (&mut backup.state, Members::default());
        members.on_configuration(state.version, &Membership::default(), &configuration);
        members.settle(&configuration);
        let folder = FolderId(storage.folder().identity());
        members.register(self.host.as_founder(), folder, self.members.get(&self.host.0).cloned());
        for (&host, address) in self.members.iter().filter(|(host, _)| **host != self.host.0) {
            members.add(state.version, HostId(host), Some(address.clone()));
        }
        state.members = members;

        // Sessions expire by the index, so it stays. With the new term, no database of the old
        // group passes for a later state of this one.
        let term = raised_term(backup.header.term, self.time);
        let position = Position { term, ..backup.header.position };
        let mut writer = storage.write_snapshot(position, conf_state)?;
        let mut write =
            |bytes: &[u8]| writer.write_all(bytes).map_err(|it| Error::stopped(it.to_string()));
        write(&prefix::encode(state))?;
        backup.copy(write)?;
        Ok(writer.finish()?)
    }
}

/// Refuses a folder that is a member of the group, or that other founders may count as one.
fn check_vacant(records: &GroupRecords, group: GroupId) -> Result<(), Error> {
    let has_founded = !records.founders.0.is_empty() && records.founders.is_complete();
    if records.seat.is_none() && !has_founded {
        return Ok(());
    }
    Err(Error::misuse(format!(
        "the folder has group {group} already: restore into an empty folder, or delete the group \
         first"
    )))
}
