//! The records that the recovery of a lost quorum leaves in a folder.

use raftcore::Index;
use raftcore_log::{Error, GroupStorage};

use super::records::{LAST_RECOVERY, RECOVERED, UNFINISHED_RECOVERY};
use super::{put_text, take_text};
use crate::codec::{Put, Take};

fn read<T>(
    storage: &GroupStorage,
    key: u64,
    take: fn(&mut Take<'_>) -> Option<T>,
) -> Result<Option<T>, Error> {
    let record = storage.records()?.into_iter().find(|(found, _)| *found == key);
    Ok(record.and_then(|(_, record)| take(&mut Take(&record))))
}

/// A host record that marks an unfinished recovery. No host starts on a folder that has it.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Unfinished {
    /// The subfolder into which the recovery copies the folder's data. It is recorded only until
    /// the folder drops a group: until then the copying can be redone.
    pub(crate) copies_to: Option<String>,
}

impl Unfinished {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, Error> {
        read(storage, UNFINISHED_RECOVERY, |from| Some(Self { copies_to: take_text(from)? }))
    }

    pub(crate) fn write(storage: &GroupStorage, mark: Option<&Self>) -> Result<(), Error> {
        let mut record = Vec::new();
        mark.iter().for_each(|mark| put_text(&mut record, mark.copies_to.as_deref()));
        storage.write_records(&[(UNFINISHED_RECOVERY, &record)])
    }
}

/// A host record of the last recovery that changed the folder. It detects a retry of that recovery.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LastRecovery {
    /// This folder's own survivor report in that recovery.
    pub(crate) own_report: String,
    /// A digest of the other survivors' reports.
    pub(crate) others: u64,
    /// The folder's start count when the recovery finished.
    pub(crate) starts: u64,
    /// The subfolder with a copy of the folder from before the recovery.
    pub(crate) set_aside: Option<String>,
}

impl LastRecovery {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, Error> {
        read(storage, LAST_RECOVERY, |from| {
            let (own_report, others, starts) = (from.text()?, from.u64()?, from.u64()?);
            Some(Self { own_report, others, starts, set_aside: take_text(from)? })
        })
    }

    pub(crate) fn write(&self, storage: &GroupStorage) -> Result<(), Error> {
        let mut record = Vec::new();
        record.put_bytes(self.own_report.as_bytes());
        record.put_u64(self.others);
        record.put_u64(self.starts);
        put_text(&mut record, self.set_aside.as_deref());
        storage.write_records(&[(LAST_RECOVERY, &record)])
    }
}

/// The record of a recovered group whose only member is in this folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Continued {
    /// The last log entry that was kept from before the recovery.
    pub(crate) kept: Index,
    /// The last entry that the recovery has appended. Before that entry, the member table may lack
    /// this member, or show it as removed.
    pub(crate) appended: Index,
    /// As [`LastRecovery::starts`].
    pub(crate) starts: u64,
}

impl Continued {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, Error> {
        read(storage, RECOVERED, |from| {
            let (kept, appended) = (Index(from.u64()?), Index(from.u64()?));
            Some(Self { kept, appended, starts: from.u64()? })
        })
    }

    pub(crate) fn write(self, storage: &GroupStorage) -> Result<(), Error> {
        let mut record = Vec::new();
        [self.kept.0, self.appended.0, self.starts].into_iter().for_each(|it| record.put_u64(it));
        storage.write_records(&[(RECOVERED, &record)])
    }
}
