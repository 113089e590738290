//! Summarises a surviving host's data folder for a quorum recovery. This module reads all the data
//! that a member needs to run, and writes nothing.

use std::collections::BTreeMap;
use std::io;

use raftcore::{Config, Membership, Node, Position, Storage};
use raftcore_log::{Folder, GroupStorage};

use super::decision::{Snapshot, Survey, Survivor};
use super::members::StoredMembers;
use crate::engine::{GroupRecords, HOST_GROUP, HostRecords, MemberIdentity};
use crate::types::error::Error;

pub(super) fn failed(error: impl std::fmt::Display) -> Error {
    Error::stopped(error.to_string())
}

/// Reads a stored record that belongs to the host as a whole, not to a group. Returns the default
/// value if no host has run on the data folder.
pub(super) fn of_host<T: Default>(
    folder: &Folder,
    read: fn(&GroupStorage) -> Result<T, raftcore_log::Error>,
) -> Result<T, Error> {
    folder.group(HOST_GROUP.0).map_or_else(|_| Ok(T::default()), |storage| Ok(read(&storage)?))
}

/// Returns all groups stored in the data folder, including groups that the host is not a member of.
pub(super) fn stored_groups(folder: &Folder) -> Result<Vec<(u64, GroupRecords)>, Error> {
    let groups = folder.groups().into_iter().filter(|group| *group != HOST_GROUP.0);
    groups.map(|group| Ok((group, GroupRecords::read(&folder.group(group)?)?))).collect()
}

pub(super) fn survey(folder: &Folder) -> Result<Survey, Error> {
    let mut groups = BTreeMap::new();
    for (group, records) in stored_groups(folder)? {
        let Some(member_identity) = records.member_identity else { continue };
        let member = survivor(&folder.group(group)?, member_identity);
        groups.insert(group, member.map_err(|it| failed(format!("group {group}: {}", it.reason)))?);
    }
    let HostRecords { owner, own, refusal, .. } = of_host(folder, HostRecords::read)?;
    Ok(Survey {
        host: owner.map(|owner| owner.0),
        folder: folder.identity(),
        starts: own.map_or(0, |own| own.start),
        is_old_copy: refusal.is_some(),
        groups,
    })
}

fn survivor(storage: &GroupStorage, member_identity: MemberIdentity) -> Result<Survivor, Error> {
    let status = node(storage, member_identity)?.status();
    let index = status.last_index;
    let last = Position { term: storage.term(index).map_err(failed)?, index };
    let snapshot = read_snapshot(storage)?;
    if snapshot == Snapshot::Intact {
        // The log storage has already verified the checksums. Replay the entries to check that they
        // can also be decoded.
        StoredMembers::up_to(storage, index).map_err(failed)?;
    }
    let voters_of = |members: &Membership| -> Vec<u64> {
        members.voters_of_both().map(raftcore::NodeId::get).collect()
    };
    let voters = voters_of(&status.membership);
    let at_end = Membership::from_conf_state(&storage.conf_state_at(index)?).map_err(failed)?;
    let next_voters = Some(voters_of(&at_end)).filter(|next| *next != voters && !voters.is_empty());
    Ok(Survivor {
        member_identity,
        term: status.hard_state.term,
        last,
        voters,
        next_voters,
        snapshot,
    })
}

fn read_snapshot(storage: &GroupStorage) -> Result<Snapshot, Error> {
    if storage.is_snapshot_lost()? {
        return Ok(Snapshot::Lost);
    }
    let stored = storage.snapshot().map_err(failed)?;
    if stored.is_empty() || io::copy(&mut storage.open_snapshot(&stored)?, &mut io::sink()).is_ok()
    {
        return Ok(Snapshot::Intact);
    }
    // The snapshot is corrupt, but a durable state machine may have persisted a later state. The
    // snapshot is then not needed. Each time such a machine persists, the host stores the Raft
    // configuration with the applied index. So compare that index with the snapshot's.
    let is_superseded = storage.membership_index()? > stored.index();
    Ok(if is_superseded { Snapshot::Superseded } else { Snapshot::Damaged })
}

pub(super) fn node(
    storage: &GroupStorage,
    member_identity: MemberIdentity,
) -> Result<Node<GroupStorage>, Error> {
    let mut config = Config::new(member_identity.member.0, 1);
    let index = storage.membership_index()?;
    let (stored, _) = storage.initial_state().map_err(failed)?;
    // Use the configuration as of the last entry that is known to be committed.
    config.applied = index.max(stored.commit);
    config.membership_index = Some(index);
    Node::new(&config, storage.clone()).map_err(failed)
}
