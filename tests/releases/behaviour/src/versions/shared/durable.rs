//! Adapts the durable log as a storage for the version comparison. The log runs on its crate's
//! simulated disk, `SimDisk`.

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

/// Opens the log with small files and a small memory limit, so that some entries must be read from
/// disk.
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
        let group = open(&disk)
            .create_group(GROUP, members)
            .expect("creating a group on an empty disk must succeed");
        (disk, group)
    }

    fn reopen(self, disk: &SimDisk) -> Self {
        self.folder().sync().expect("a sync must succeed on a disk without faults");
        drop(self);
        open(disk).group(GROUP).expect("the group must still exist after reopening the log")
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
