//! The records that a quorum recovery (the repair of a group that has lost its quorum) writes to a
//! data folder.

use raftcore::Index;
use raftcore_log::{Error, GroupStorage};

use super::records::{LAST_RECOVERY, RECOVERED, UNFINISHED_RECOVERY};
use super::{put_text, take_text};
use crate::types::codec::{Put, Take};

fn read<T>(
    storage: &GroupStorage,
    key: u64,
    take: fn(&mut Take<'_>) -> Option<T>,
) -> Result<Option<T>, Error> {
    let record = storage.records()?.into_iter().find(|(found, _)| *found == key);
    Ok(record.and_then(|(_, record)| take(&mut Take(&record))))
}

/// A host-level record that marks the recovery from a lost quorum as unfinished. No host starts on
/// a data folder that contains this record.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Unfinished {
    /// The subfolder that receives a backup of the data folder during the quorum recovery. A
    /// retried recovery overwrites that backup. The field is cleared when the recovery deletes
    /// groups from the data folder, so that a retry cannot overwrite the backup of those groups.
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

/// A host-level record of the last quorum recovery that changed the data folder. It is used to
/// recognise a retry of that recovery.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct LastRecovery {
    /// The report (a summary of the surviving data) that this data folder contributed to the last
    /// quorum recovery.
    pub(crate) own_report: String,
    /// A digest of the reports (data summaries) that the other surviving hosts supplied to the last
    /// quorum recovery.
    pub(crate) others: u64,
    /// How many times a host had been started on the data folder when the quorum recovery finished.
    pub(crate) starts: u64,
    /// The subfolder that holds a copy of the data folder from before the quorum recovery.
    pub(crate) set_aside: Option<String>,
}

impl LastRecovery {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, Error> {
        read(storage, LAST_RECOVERY, |from| {
            let own_report = from.text()?;
            let others = from.u64()?;
            let starts = from.u64()?;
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

/// Recovery from a lost quorum makes one surviving member the group's only member. The recovery
/// stores this record in that member's data folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Continued {
    /// The last log entry that was kept from before the recovery.
    pub(crate) kept: Index,
    /// The index of the last entry that the quorum recovery appended. Until that entry is applied,
    /// the member table is out of date: it may omit the surviving member, or show it as removed.
    pub(crate) appended: Index,
    /// The data folder's start count (how many times a host had started on it) at the end of the
    /// quorum recovery. See also [`LastRecovery::starts`].
    pub(crate) starts: u64,
}

impl Continued {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Option<Self>, Error> {
        read(storage, RECOVERED, |from| {
            let kept = Index(from.u64()?);
            let appended = Index(from.u64()?);
            Some(Self { kept, appended, starts: from.u64()? })
        })
    }

    pub(crate) fn write(self, storage: &GroupStorage) -> Result<(), Error> {
        let mut record = Vec::new();
        [self.kept.0, self.appended.0, self.starts].into_iter().for_each(|it| record.put_u64(it));
        storage.write_records(&[(RECOVERED, &record)])
    }
}
