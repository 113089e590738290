//! A trait for the write methods that the in-memory and the on-disk storage share, and its
//! implementation for `MemoryStorage`.

use std::sync::Arc;

use super::library::{ConfState, Index, MemoryStorage, Ready, Storage, StorageAppend};
use super::subject::Member;
use super::values::{self, common, own, text};
use crate::call::{Answer, StorageCall, Subject};

/// A storage that can be written. Each write returns its result as text.
pub trait Store: Storage + Clone {
    type Disk;
    fn create(members: ConfState) -> (Self::Disk, Self);
    /// Closes and reopens the storage, as a process restart does.
    fn reopen(self, disk: &Self::Disk) -> Self;
    fn write_ready(&mut self, ready: &Ready) -> String;
    fn write_work(&mut self, work: &StorageAppend) -> String;
    fn write_members(&mut self, index: Index, members: ConfState) -> String;
    fn make_snapshot(&mut self, index: Index, members: Option<ConfState>) -> String;
    fn drop_entries(&mut self, index: Index) -> String;
    /// Writes a Ready that has only entries, only a snapshot or only a hard state.
    fn write_part(&mut self, part: &Ready) -> String {
        self.write_ready(part)
    }
}

pub fn in_memory() -> Box<dyn Subject> {
    Box::new(Member::<MemoryStorage>::new())
}

pub fn call(store: &mut impl Store, call: &StorageCall, answer: &mut Answer) -> String {
    let mut part = Ready::default();
    match call {
        StorageCall::Append(entries) => part.entries = entries.iter().map(own::entry).collect(),
        StorageCall::ApplySnapshot(new) => part.snapshot = Some(Arc::new(own::snapshot(new))),
        StorageCall::SetHardState(state) => part.hard_state = Some(own::hard_state(*state)),
        StorageCall::SetConfState { index, members } => {
            return store.write_members(Index(*index), own::members(members));
        }
        StorageCall::CreateSnapshot { index, members } => {
            return store.make_snapshot(Index(*index), members.as_ref().map(own::members));
        }
        StorageCall::Compact(index) => return store.drop_entries(Index(*index)),
        StorageCall::Entries { low, high, max_bytes } => {
            let read = store.entries(Index(*low), Index(*high), *max_bytes);
            return text(read.map(|read| answer.read = values::entries(&read)));
        }
        StorageCall::Term(index) => return text(store.term(Index(*index))),
    }
    store.write_part(&part)
}

impl Store for MemoryStorage {
    type Disk = ();

    fn create(members: ConfState) -> ((), Self) {
        let is_empty = members == ConfState::default();
        ((), if is_empty { Self::new() } else { Self::with_conf_state(members) })
    }

    fn reopen(self, (): &()) -> Self {
        self
    }

    fn write_ready(&mut self, ready: &Ready) -> String {
        text(self.persist(ready))
    }

    fn write_work(&mut self, work: &StorageAppend) -> String {
        let mut ready = Ready::default();
        ready.snapshot = work.snapshot.clone();
        ready.entries = work.entries.clone();
        ready.hard_state = work.hard_state;
        text(self.persist_taking(&mut ready))
    }

    fn write_members(&mut self, _: Index, members: ConfState) -> String {
        self.set_conf_state(members);
        text(())
    }

    fn make_snapshot(&mut self, index: Index, members: Option<ConfState>) -> String {
        let made = self.create_snapshot(index, members, "state");
        text(made.map(|made| common::snapshot(&made) == values::stored(self).snapshot))
    }

    fn drop_entries(&mut self, index: Index) -> String {
        text(self.compact(index))
    }

    fn write_part(&mut self, part: &Ready) -> String {
        if let Some(snapshot) = part.snapshot.as_deref() {
            return text(self.apply_snapshot(snapshot.clone()));
        }
        if let Some(state) = part.hard_state {
            self.set_hard_state(state);
        }
        text(self.append(&part.entries))
    }
}
