//! The small records that a host keeps in its log, beside the entries.
//!
//! A reader ignores unknown keys, and trailing bytes in a record.

use std::collections::BTreeMap;

use raftcore::{ConfState, Ready};
use raftcore_log::{Error, Folder, GroupStorage};

use super::{put_folder, take_folder};
use crate::codec::{Put, Take};
use crate::engine::ids::{Endpoint, FolderId, GroupId, GroupIdentity, HostId, MemberId, mix};

/// The log group that holds the host's own records.
pub(crate) const HOST_GROUP: GroupId = GroupId(0);

/// The record keys in [`HOST_GROUP`]. The record of another host's known runs has that host's id as
/// its key.
const OWN_INCARNATION: u64 = 0;
const OWN_ID: u64 = 1 << 63;
const REFUSAL: u64 = OWN_ID + 1;
pub(super) const UNFINISHED_RECOVERY: u64 = OWN_ID + 20;
pub(super) const LAST_RECOVERY: u64 = OWN_ID + 21;

/// The record keys in every group other than `HOST_GROUP`.
const MEMBER_IDENTITY: u64 = 1;
const IS_RESTORING: u64 = 16;
pub(super) const RECOVERED: u64 = 20;
const FOUNDERS: u64 = 2;
const TOMBSTONES: u64 = 3;
/// The key of a record that is set while the folder has never held a member of the group. Format
/// version 1 has neither this record nor the tombstones of former members.
const IS_NEW: u64 = 4;
const OBJECTION: u64 = 5;
pub(super) const SKIPPED: u64 = 6;
pub(super) const FAILED: u64 = 7;
const CLAIMS: u64 = 24;
const IS_GIVEN_UP: u64 = 25;

/// One run of a process on a folder, and the folder's epoch.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Incarnation {
    pub(crate) folder: FolderId,
    /// The number of times that a host was started on this folder.
    pub(crate) start: u64,
    /// A random id of this run. It differs for a run on a copy of the folder.
    pub(crate) nonce: u64,
    /// Rises with every sync that stores a promise to another host, such as a vote or an entry.
    /// Restarts and time do not raise it, so an old copy of the folder cannot reach the current
    /// value by itself.
    pub(crate) epoch: u64,
}

impl Incarnation {
    pub(crate) fn put(&self, out: &mut impl Put) {
        out.put_u128(self.folder.0);
        out.put_u64(self.start);
        out.put_u64(self.nonce);
        out.put_u64(self.epoch);
    }

    pub(crate) fn take(from: &mut Take<'_>) -> Option<Self> {
        let (folder, start) = (FolderId(from.u128()?), from.u64()?);
        Some(Self { folder, start, nonce: from.u64()?, epoch: from.u64()? })
    }
}

/// The host's own records, which belong to no group.
#[derive(Debug, Default)]
pub(crate) struct HostRecords {
    /// The host that owns the folder. Format version 1 did not record it.
    pub(crate) owner: Option<HostId>,
    /// The last run of a host on this folder.
    pub(crate) own: Option<Incarnation>,
    /// Why another host has refused this folder as an old copy.
    pub(crate) refusal: Option<String>,
    /// For each other host, the latest known run on each of its folders, most recently seen first.
    pub(crate) others: BTreeMap<HostId, Vec<Incarnation>>,
}

impl HostRecords {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Self, Error> {
        let mut records = Self::default();
        for (key, record) in storage.records()? {
            let mut from = Take(&record);
            match key {
                OWN_INCARNATION => records.own = Incarnation::take(&mut from),
                OWN_ID => records.owner = from.u64().map(HostId),
                REFUSAL => records.refusal = from.text(),
                host if HostId(host).is_valid() => {
                    let known = std::iter::from_fn(|| Incarnation::take(&mut from));
                    records.others.insert(HostId(host), known.collect());
                }
                _ => {}
            }
        }
        Ok(records)
    }

    pub(crate) fn write_owner(storage: &GroupStorage, owner: HostId) -> Result<(), Error> {
        storage.write_records(&[(OWN_ID, &owner.0.to_le_bytes())])
    }

    pub(crate) fn write_own(storage: &GroupStorage, own: Incarnation) -> Result<(), Error> {
        Self::write_other(storage, HostId(OWN_INCARNATION), &[own])
    }

    pub(crate) fn write_other(
        storage: &GroupStorage,
        host: HostId,
        known: &[Incarnation],
    ) -> Result<(), Error> {
        let mut record = Vec::with_capacity(size_of_val(known));
        known.iter().for_each(|incarnation| incarnation.put(&mut record));
        storage.write_records(&[(host.0, &record)])
    }

    pub(crate) fn write_refusal(storage: &GroupStorage, reason: &str) -> Result<(), Error> {
        let mut record = Vec::new();
        record.put_bytes(reason.as_bytes());
        storage.write_records(&[(REFUSAL, &record)])
    }

    /// Makes a folder that was refused as an old copy usable again, after a recovery has accepted
    /// the data loss. Its start count and epoch jump past any that other hosts can have seen.
    pub(crate) fn lift_refusal(storage: &GroupStorage) -> Result<(), Error> {
        const JUMP: u64 = 1 << 48;
        if let Some(own) = Self::read(storage)?.own {
            let (start, epoch) = (own.start.saturating_add(JUMP), own.epoch.saturating_add(JUMP));
            Self::write_own(storage, Incarnation { start, epoch, ..own })?;
        }
        storage.write_records(&[(REFUSAL, &[])])
    }
}

/// A member number together with the identity of its group. Such a pair is assigned to only one
/// folder, and only once.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct MemberIdentity {
    pub(crate) member: MemberId,
    pub(crate) identity: GroupIdentity,
}

impl MemberIdentity {
    /// Stands for a former member identity of this folder that was not recorded.
    pub(crate) const UNKNOWN: Self = Self { member: MemberId(0), identity: GroupIdentity(0) };

    /// Whether this is `other`, or a later member number in the same group.
    pub(crate) fn is_at_least(self, other: Self) -> bool {
        self.identity == other.identity && self.member >= other.member
    }

    fn put(self, out: &mut Vec<u8>) {
        out.put_u64(self.member.0);
        out.put_u64(self.identity.0);
    }

    fn take(from: &mut Take<'_>) -> Option<Self> {
        Some(Self { member: MemberId(from.u64()?), identity: GroupIdentity(from.u64()?) })
    }

    /// Writes the member identity atomically with a Ready.
    pub(crate) fn write_with(self, storage: &GroupStorage, ready: &Ready) -> Result<(), Error> {
        let mut record = Vec::new();
        self.put(&mut record);
        storage.write_with(ready, &[(MEMBER_IDENTITY, &record)])
    }
}

/// The first members of a group, sorted, each with its folder once that is known.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Founders(pub(crate) Vec<(HostId, Option<FolderId>)>);

impl Founders {
    pub(crate) fn hosts(&self) -> impl Iterator<Item = HostId> + Clone + '_ {
        self.0.iter().map(|(host, _)| *host)
    }

    pub(crate) fn contains(&self, host: HostId) -> bool {
        self.hosts().any(|founder| founder == host)
    }

    pub(crate) fn folder_of(&self, host: HostId) -> Option<FolderId> {
        self.0.iter().find(|(founder, _)| *founder == host)?.1
    }

    /// The founding host that ran on the folder with this id.
    pub(crate) fn owner_of(&self, folder: FolderId) -> Option<HostId> {
        self.0.iter().find(|(_, known)| *known == Some(folder)).map(|(host, _)| *host)
    }

    pub(crate) fn set_folder(&mut self, endpoint: Endpoint) {
        if let Some((_, folder)) = self.0.iter_mut().find(|(host, _)| *host == endpoint.host) {
            *folder = Some(endpoint.folder);
        }
    }

    /// Whether the folder of every founder is known.
    pub(crate) fn is_complete(&self) -> bool {
        self.0.iter().all(|(_, folder)| folder.is_some())
    }

    /// The group identity, which is derived from the founders' host ids and folder ids.
    pub(crate) fn identity(&self) -> GroupIdentity {
        let mut identity = 0u64;
        for (host, folder) in &self.0 {
            let folder = folder.map_or(0, |folder| folder.0);
            for part in [host.0, folder as u64, (folder >> 64) as u64] {
                identity = mix(identity ^ part);
            }
        }
        GroupIdentity(identity.max(1))
    }

    pub(crate) fn encode(&self) -> Vec<u8> {
        let mut record = Vec::new();
        for (host, folder) in &self.0 {
            record.put_u64(host.0);
            put_folder(&mut record, *folder);
        }
        record
    }

    pub(crate) fn decode(record: &[u8]) -> Self {
        let mut from = Take(record);
        let all = std::iter::from_fn(|| Some((HostId(from.u64()?), take_folder(&mut from)?)));
        Self(all.collect())
    }
}

/// An objection to founding the group, from a member of an existing group.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoredObjection {
    /// A hash of the `members` option. The objection is dropped when the option changes.
    pub(crate) members_hash: u64,
    pub(crate) reason: String,
}

/// The records of one group. `membership::admission` has the rules that use them.
#[derive(Debug, Default)]
pub(crate) struct GroupRecords {
    /// `None` while this host is not a member.
    pub(crate) member_identity: Option<MemberIdentity>,
    /// Empty on a host that is not a founder.
    pub(crate) founders: Founders,
    /// The member identities that this folder has agreed to take, by a founding or an invitation:
    /// at most one per group identity.
    pub(crate) claims: Vec<MemberIdentity>,
    /// The former member identities of this folder: at most one per group identity.
    pub(crate) tombstones: Vec<MemberIdentity>,
    /// Whether the restore of a backup has started and not finished. `write` does not change it.
    pub(crate) is_restoring: bool,
    /// Whether a recovery has removed the group from this folder, so that the host must be added
    /// again. `write` does not change it.
    pub(crate) is_given_up: bool,
    pub(crate) objection: Option<StoredObjection>,
}

impl GroupRecords {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Self, Error> {
        let (mut records, mut is_new) = (Self::default(), false);
        for (key, record) in storage.records()? {
            let mut from = Take(&record);
            match key {
                MEMBER_IDENTITY => records.member_identity = MemberIdentity::take(&mut from),
                FOUNDERS => records.founders = Founders::decode(&record),
                TOMBSTONES => {
                    records.tombstones =
                        std::iter::from_fn(|| MemberIdentity::take(&mut from)).collect();
                }
                CLAIMS => {
                    records.claims =
                        std::iter::from_fn(|| MemberIdentity::take(&mut from)).collect();
                }
                IS_NEW => is_new = true,
                IS_RESTORING => records.is_restoring = true,
                IS_GIVEN_UP => records.is_given_up = true,
                OBJECTION => {
                    let fields = from.u64().zip(from.text());
                    records.objection = fields
                        .map(|(members_hash, reason)| StoredObjection { members_hash, reason });
                }
                _ => {}
            }
        }
        // In format version 1, a host that was removed from the group has no stored founders. So
        // assume that this folder was a member before.
        if !is_new && records.founders.0.is_empty() && records.may_found() {
            records.tombstones.push(MemberIdentity::UNKNOWN);
        }
        Ok(records)
    }

    /// Replaces all of these records.
    pub(crate) fn write(&self, storage: &GroupStorage) -> Result<(), Error> {
        let (mut member_identity, mut tombstones, mut objection) =
            (Vec::new(), Vec::new(), Vec::new());
        self.member_identity.iter().for_each(|own| own.put(&mut member_identity));
        self.tombstones.iter().for_each(|old| old.put(&mut tombstones));
        let mut claims = Vec::new();
        self.claims.iter().for_each(|claim| claim.put(&mut claims));
        if let Some(stored) = &self.objection {
            objection.put_u64(stored.members_hash);
            objection.put_bytes(stored.reason.as_bytes());
        }
        // Writing an empty record deletes its key.
        let is_new: &[u8] = if self.may_found() { &[1] } else { &[] };
        storage.write_records(&[
            (MEMBER_IDENTITY, &member_identity),
            (FOUNDERS, &self.founders.encode()),
            (CLAIMS, &claims),
            (TOMBSTONES, &tombstones),
            (IS_NEW, is_new),
            (OBJECTION, &objection),
        ])
    }

    pub(crate) fn write_restoring(storage: &GroupStorage, is_restoring: bool) -> Result<(), Error> {
        storage.write_records(&[(IS_RESTORING, if is_restoring { &[1] } else { &[] })])
    }

    /// Whether the folder has left or deleted the group, and is not rejoining it.
    pub(crate) const fn is_gone(&self) -> bool {
        let is_returning = !self.claims.is_empty() || self.is_restoring || self.is_given_up;
        self.member_identity.is_none() && !self.tombstones.is_empty() && !is_returning
    }

    /// Records the member identity as a former one (a tombstone), and drops the identities that the
    /// folder has agreed to take.
    pub(crate) fn vacate(&mut self) {
        if let Some(member_identity) = self.member_identity.take() {
            self.tombstones.retain(|old| old.identity != member_identity.identity);
            self.tombstones.push(member_identity);
        }
        self.claims.clear();
    }

    /// Records that this folder must not found the group, because the group has already started.
    pub(crate) fn forbid_founding(storage: &GroupStorage) -> Result<(), Error> {
        let mut records = Self::read(storage)?;
        if records.may_found() {
            records.tombstones.push(MemberIdentity::UNKNOWN);
        }
        records.write(storage)
    }

    /// Deletes all data of a group except the record of the folder's former member identities. The
    /// next sync makes the deletion durable.
    pub(crate) fn leave(folder: &Folder, group: GroupId) -> Result<(), Error> {
        Self::delete(folder, group, Vec::new())
    }

    /// As [`leave`](Self::leave), but accepted invitations (claims) stay: the group may have
    /// invited this folder again before the notice of its removal arrived.
    pub(crate) fn leave_after_removal(folder: &Folder, group: GroupId) -> Result<(), Error> {
        Self::delete(folder, group, Self::read(&folder.group(group.0)?)?.claims)
    }

    /// As [`leave`](Self::leave), for a quorum recovery. It also records that a backup of the whole
    /// folder must still include the group.
    pub(crate) fn give_up(folder: &Folder, group: GroupId) -> Result<(), Error> {
        let was_gone = Self::read(&folder.group(group.0)?)?.is_gone();
        Self::leave(folder, group)?;
        match folder.group(group.0) {
            Ok(storage) if !was_gone => storage.write_records(&[(IS_GIVEN_UP, &[1])]),
            _ => Ok(()),
        }
    }

    fn delete(folder: &Folder, group: GroupId, claims: Vec<MemberIdentity>) -> Result<(), Error> {
        let mut records = Self::read(&folder.group(group.0)?)?;
        records.vacate();
        folder.delete_group(group.0)?;
        if records.tombstones.is_empty() {
            // Do not recreate the group: with empty records it would look like a group that this
            // host waits to join.
            return Ok(());
        }
        let storage = folder.create_group(group.0, ConfState::default())?;
        Self { claims, tombstones: records.tombstones, ..Self::default() }.write(&storage)
    }
}
