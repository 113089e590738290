//! The durable log as a storage to compare. It lies on the log's own simulated disk.

use std::sync::Arc;

use super::library::{ConfState, Index, Ready, StorageAppend, StorageError};
use super::log::{Error, Folder, GroupStorage, Options, SimDisk};
use super::store::Store;
use super::subject::Member;
use super::values::text;
use crate::call::Subject;

const GROUP: u64 = 1;

pub fn durable() -> Box<dyn Subject> {
    Box::new(Member::<GroupStorage>::new())
}

/// Files are small and little stays in memory, so that entries are also read from the disk.
fn open(disk: &SimDisk) -> Folder {
    let mut options = Options::default();
    options.segment_bytes = 64 << 10;
    options.reserve_bytes = 64 << 10;
    options.memory_bytes = 1 << 10;
    Folder::open_on(Arc::new(disk.clone()), &options).expect("the folder opens")
}

fn outcome(result: Result<(), Error>) -> String {
    let reason = |error: &Error| error.source.as_ref()?.downcast_ref::<StorageError>().cloned();
    text(result.map_err(|error| (error.kind, reason(&error))))
}

impl Store for GroupStorage {
    type Disk = SimDisk;

    fn create(members: ConfState) -> (SimDisk, Self) {
        let disk = SimDisk::new(0);
        let group = open(&disk).create_group(GROUP, members).expect("the group is new");
        (disk, group)
    }

    fn reopen(self, disk: &SimDisk) -> Self {
        self.folder().sync().expect("the disk has no faults");
        drop(self);
        open(disk).group(GROUP).expect("the group is there")
    }

    fn write_ready(&mut self, ready: &Ready) -> String {
        outcome(self.persist(ready))
    }

    fn write_work(&mut self, work: &StorageAppend) -> String {
        outcome(self.write_append(work).and_then(|()| self.folder().sync()))
    }

    fn write_members(&mut self, index: Index, members: ConfState) -> String {
        outcome(self.set_conf_state(index, members))
    }

    fn make_snapshot(&mut self, index: Index, members: Option<ConfState>) -> String {
        outcome(self.create_snapshot(index, members, "state"))
    }

    fn drop_entries(&mut self, index: Index) -> String {
        outcome(self.compact(index))
    }
}
