//! A survivor's folder: what it has, and the writes that carry a decision out.

use std::collections::BTreeMap;

use raftcore::{Config, HardState, Node, Position, Storage, Term};
use raftcore_log::{Folder, GroupStorage};

use super::decision::{Survey, Survivor};
use crate::engine::{GroupIdentity, GroupRecords, HOST_GROUP, HostRecords, Seat, raised_term};
use crate::error::Error;

fn failed(error: impl std::fmt::Display) -> Error {
    Error::stopped(error.to_string())
}

pub(super) fn host_records(folder: &Folder) -> Result<HostRecords, Error> {
    let Ok(storage) = folder.group(HOST_GROUP.0) else { return Ok(HostRecords::default()) };
    Ok(HostRecords::read(&storage)?)
}

pub(super) fn survey(folder: &Folder) -> Result<Survey, Error> {
    let mut groups = BTreeMap::new();
    for group in folder.groups().into_iter().filter(|group| *group != HOST_GROUP.0) {
        let storage = folder.group(group)?;
        let Some(seat) = GroupRecords::read(&storage)?.seat else { continue };
        let status = node(&storage, seat)?.status();
        let voters = status.membership.voters_of_both().map(|voter| voter.get()).collect();
        let index = status.last_index;
        let last = Position { term: storage.term(index).map_err(failed)?, index };
        groups.insert(group, Survivor { seat, term: status.hard_state.term, last, voters });
    }
    let HostRecords { owner, own, refusal, .. } = host_records(folder)?;
    Ok(Survey {
        host: owner.map(|owner| owner.0),
        folder: folder.identity(),
        starts: own.map_or(0, |own| own.start),
        is_old_copy: refusal.is_some(),
        groups,
    })
}

fn node(storage: &GroupStorage, seat: Seat) -> Result<Node<GroupStorage>, Error> {
    let mut config = Config::new(seat.member.0, 1);
    let index = storage.membership_index()?;
    let (stored, _) = storage.initial_state().map_err(failed)?;
    // The members are those after the last entry that is known to be committed.
    (config.applied, config.membership_index) = (index.max(stored.commit), Some(index));
    Node::new(&config, storage.clone()).map_err(failed)
}

/// Makes this the only member, in a term far above `known`. It is one write, which the next sync
/// stores: all of it happens, or nothing.
pub(super) fn go_on_alone(
    storage: &GroupStorage,
    seat: Seat,
    known: Term,
    (random, unix_micros): (u64, u64),
) -> Result<(), Error> {
    let mut node = node(storage, seat)?;
    node.recover_lost_quorum().map_err(failed)?;
    let mut ready = node.ready().map_err(failed)?.unwrap_or_default();
    let (term, commit) = (raised_term(known, unix_micros), node.hard_state().commit);
    ready.hard_state = Some(HardState { term, commit, ..HardState::default() });
    // Another survivor, or a copy of this one, may have the same log and be recovered as well.
    let seat = Seat { identity: GroupIdentity(random.max(1)), ..seat };
    Ok(seat.write_with(storage, &ready)?)
}

/// Lets the host start again on a folder that was refused as an old copy, after the next sync.
pub(super) fn lift_refusal(folder: &Folder) -> Result<(), Error> {
    Ok(HostRecords::lift_refusal(&folder.group(HOST_GROUP.0)?)?)
}
