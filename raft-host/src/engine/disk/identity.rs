//! The identity of a data folder: which host owns it, and which incarnation (run of that host's
//! process) uses it.

use std::collections::BTreeMap;

use raftcore_log::{Error, Folder};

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
        let HostRecords { owner, own, refusal, unnamed_at, refused_name, allowed_name, others } =
            HostRecords::read(&records)?;
        let id = FolderId(folder.identity());
        let mut identities = BTreeMap::new();
        let mut founder = None;
        for group in folder.groups().into_iter().map(GroupId).filter(|group| *group != HOST_GROUP) {
            let stored = GroupRecords::read(&folder.group(group.0)?)?;
            if let Some(member_identity) = stored.member_identity {
                identities.insert(group, member_identity.identity);
                founder = founder.or(stored.founders.owner_of(id));
            }
        }
        // Refuse a data folder that belongs to another host. Format version 1 has no `owner`
        // record. But each group records the host and the folder id of its initial members.
        // `founder` is the host recorded with this folder's id, if any.
        if let Some(owner) = owner.or(founder).filter(|owner| *owner != host) {
            return Err(Failure::WrongHost { owner, opener: host });
        }
        if Unfinished::read(&records)?.is_some() {
            return Err(Failure::RecoveryInterrupted);
        }
        if let Some(reason) = refusal {
            return Err(Failure::OldCopy(reason));
        }
        // Hosts without a cluster name accept a named one. So a copy that dialed the stored
        // addresses would be taken for a later start of this host, and the original for an old
        // copy.
        let given = options.members.iter().filter(|(id, _)| **id != host.0);
        let given = given.map(|(_, address)| address.as_str()).chain([address]);
        let mut addresses: Vec<&str> = given.filter(|it| !it.is_empty()).collect();
        let has_moved = addresses.iter().all(|given| unnamed_at.iter().all(|old| old != given));
        if let Some(name) = &options.cluster {
            let looks_like_copy = has_moved && !unnamed_at.is_empty() && !others.is_empty();
            if looks_like_copy && allowed_name.as_ref() != Some(name) {
                HostRecords::write_refused_name(&records, name)?;
                folder.sync()?;
                return Err(Failure::NamedCopy);
            }
            addresses.clear();
        } else if let Some(name) = refused_name.filter(|_| has_moved) {
            // An operator who moves the host without a name after that refusal says that this is no
            // copy. It may then get that name, even if its addresses change at each start.
            HostRecords::write_allowed_name(&records, &name)?;
        }
        if unnamed_at != addresses {
            HostRecords::write_unnamed_at(&records, &addresses)?;
        }
        let (start, epoch) = own.map_or((0, 0), |last| (last.start, last.epoch));
        let mut disk = Self {
            folder,
            records,
            incarnation: Incarnation { folder: id, start: start + 1, nonce, epoch },
            is_owner_recorded: owner.is_some(),
            is_sync_requested: false,
            must_block: false,
            background: None,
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
        Ok((disk, Stored { others, identities }))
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
