//! The identity of a data folder: which host owns it, and which incarnation (run of that host's
//! process) uses it.

use std::collections::BTreeMap;

use raftcore_log::{Error, Folder, GroupStorage};

use super::naming::Naming;
use super::syncs::SyncTimes;
use super::{Disk, open_group};
use crate::engine::failure::Failure;
use crate::engine::formats::records::{GroupRecords, HOST_GROUP, HostRecords, Incarnation};
use crate::engine::formats::recovery::Unfinished;
use crate::engine::ids::{FolderId, GroupId, GroupIdentity, HostId};
use crate::engine::space::Space;
use crate::types::options::Options;

/// The state that the host stored in its data folder before this start.
pub(crate) struct Stored {
    pub(crate) others: BTreeMap<HostId, Vec<Incarnation>>,
    /// The groups that this host is a member of.
    pub(crate) identities: BTreeMap<GroupId, GroupIdentity>,
    /// Whether this folder is a founder of one of those groups.
    pub(crate) is_founder: bool,
}

/// What the records of a data folder's groups say about the folder.
#[derive(Default)]
struct Groups {
    identities: BTreeMap<GroupId, GroupIdentity>,
    /// The host that founded a group on this folder, if any. Each group records the host and the
    /// folder id of its initial members.
    founder: Option<HostId>,
}

impl Groups {
    fn read(folder: &Folder) -> Result<Self, Failure> {
        let id = FolderId(folder.identity());
        let mut groups = Self::default();
        for group in folder.groups().into_iter().map(GroupId).filter(|group| *group != HOST_GROUP) {
            let stored = GroupRecords::read(&folder.group(group.0)?)?;
            if let Some(member_identity) = stored.member_identity {
                groups.identities.insert(group, member_identity.identity);
                groups.founder = groups.founder.or(stored.founders.owner_of(id));
            }
        }
        Ok(groups)
    }
}

/// Refuses a data folder that belongs to another host, is half recovered, or is an old copy.
fn check_usable(
    records: &GroupStorage,
    stored: &HostRecords,
    opener: HostId,
    founder: Option<HostId>,
) -> Result<(), Failure> {
    // Format version 1 has no `owner` record, so the founder takes its place.
    if let Some(owner) = stored.owner.or(founder).filter(|owner| *owner != opener) {
        return Err(Failure::WrongHost { owner, opener });
    }
    if Unfinished::read(records)?.is_some() {
        return Err(Failure::RecoveryInterrupted);
    }
    if let Some(reason) = &stored.refusal {
        return Err(Failure::OldCopy(reason.clone()));
    }
    Ok(())
}

impl Disk {
    /// Checks that this host may use the data folder, and records this start of the host in the
    /// folder. A rejected folder is not modified, except to note that its name was refused.
    pub(crate) fn open(
        folder: Folder,
        options: &Options,
        address: &str,
        nonce: u64,
    ) -> Result<(Self, Stored), Failure> {
        let host = HostId(options.id);
        let (records, _) = open_group(&folder, HOST_GROUP)?;
        let stored = HostRecords::read(&records)?;
        let Groups { identities, founder } = Groups::read(&folder)?;
        check_usable(&records, &stored, host, founder)?;
        let naming = Naming::of(&stored, options, address);
        naming.record(&stored, &records)?;
        if let Naming::Refused { .. } = naming {
            folder.sync()?;
            return Err(Failure::NamedCopy);
        }
        let id = FolderId(folder.identity());
        let (start, epoch) = stored.own.map_or((0, 0), |last| (last.start, last.epoch));
        let mut disk = Self {
            folder,
            records,
            incarnation: Incarnation { folder: id, start: start + 1, nonce, epoch },
            is_owner_recorded: stored.owner.is_some(),
            is_sync_requested: false,
            must_block: false,
            background: None,
            late_since: None,
            has_promise: false,
            is_space_short: false,
            space: Space::new(options),
            sync_times: SyncTimes::default(),
        };
        if founder.is_some() || identities.is_empty() {
            disk.record_owner(host)?;
        }
        HostRecords::write_own(&disk.records, disk.incarnation)?;
        disk.sync()?;
        Ok((disk, Stored { others: stored.others, identities, is_founder: founder.is_some() }))
    }

    pub(crate) const fn incarnation(&self) -> Incarnation {
        self.incarnation
    }

    pub(crate) const fn id(&self) -> FolderId {
        self.incarnation.folder
    }

    /// Records the host that owns this folder, unless it is already recorded.
    pub(crate) fn record_owner(&mut self, host: HostId) -> Result<(), Error> {
        if !std::mem::replace(&mut self.is_owner_recorded, true) {
            HostRecords::write_owner(&self.records, host)?;
            self.request_sync();
        }
        Ok(())
    }

    /// Stores the latest known start and sync counters of each data folder that the peer `host` has
    /// used. They let this host notice if the peer later runs on an old copy of a folder.
    pub(crate) fn record_other(
        &mut self,
        host: HostId,
        known: &[Incarnation],
    ) -> Result<(), Error> {
        self.request_background_sync(false);
        HostRecords::write_other(&self.records, host, known)
    }

    /// Records that another host has refused this data folder as an outdated copy, so that later
    /// starts on the folder fail.
    pub(crate) fn record_refusal(&mut self, reason: &str) -> Result<(), Error> {
        HostRecords::write_refusal(&self.records, reason)?;
        self.folder.sync()
    }
}
