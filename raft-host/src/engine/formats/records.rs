//! The small key-value metadata records that a host keeps in its log, beside the entries.
//!
//! When records are read, unknown keys and extra bytes at the end of a record are ignored.

use std::collections::BTreeMap;

use raftcore::{ConfState, Ready};
use raftcore_log::{Error, Folder, GroupStorage};

use super::{put_folder, take_folder};
use crate::engine::ids::{Endpoint, FolderId, GroupId, GroupIdentity, HostId, MemberId, mix};
use crate::types::codec::{Put, Take};

/// The reserved group id under which the log stores the host's own records.
pub(crate) const HOST_GROUP: GroupId = GroupId(0);

/// The fixed record keys in [`HOST_GROUP`]. In addition, each peer's host id is the key of a record
/// that lists the known incarnations (process runs) of that peer.
const OWN_INCARNATION: u64 = 0;
const OWN_ID: u64 = 1 << 63;
const REFUSAL: u64 = OWN_ID + 1;
const UNNAMED_AT: u64 = OWN_ID + 2;
const REFUSED_NAME: u64 = OWN_ID + 3;
const ALLOWED_NAME: u64 = OWN_ID + 4;
pub(super) const UNFINISHED_RECOVERY: u64 = OWN_ID + 20;
pub(super) const LAST_RECOVERY: u64 = OWN_ID + 21;

/// The keys of the records that ordinary groups store. `HOST_GROUP` has its own keys.
const MEMBER_IDENTITY: u64 = 1;
const IS_RESTORING: u64 = 16;
pub(super) const RECOVERED: u64 = 20;
const FOUNDERS: u64 = 2;
const TOMBSTONES: u64 = 3;
/// The key of a marker record, which means that this data folder has never held a member of the
/// group. Data folders in format version 1 have neither this marker nor tombstones (records of
/// former members).
const IS_NEW: u64 = 4;
const OBJECTION: u64 = 5;
const NEEDS_ORDER: u64 = 27;
pub(super) const SKIPPED: u64 = 6;
pub(super) const FAILED: u64 = 7;
const CLAIMS: u64 = 24;
const IS_GIVEN_UP: u64 = 25;
const AWAITS_HOSTS: u64 = 26;
pub(super) const VERDICTS: u64 = 28;

/// Identifies one run of a host process on a data folder, from start to exit. It also tells how far
/// the folder's contents have advanced (`epoch`). Peers use it to detect a host that runs on an old
/// copy of its folder.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Incarnation {
    pub(crate) folder: FolderId,
    /// The number of times that a host was started on this folder.
    pub(crate) start: u64,
    /// A random number chosen at each start of the host. It distinguishes this host from another
    /// one that was started on a copy of the same data folder.
    pub(crate) nonce: u64,
    /// Lets peers detect an old copy of the data folder: the copy has a lower epoch than they
    /// remember. The epoch counts the disk syncs of data that another host relies on, such as a
    /// vote or an entry. Restarts and elapsed time do not raise it. So an old copy cannot catch up
    /// just by restarting or waiting.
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
        let folder = FolderId(from.u128()?);
        let start = from.u64()?;
        Some(Self { folder, start, nonce: from.u64()?, epoch: from.u64()? })
    }
}

/// The host's own records, which belong to no group.
#[derive(Debug, Default)]
pub(crate) struct HostRecords {
    /// The host that owns the data folder. Data folders in format version 1 lack this record.
    pub(crate) owner: Option<HostId>,
    /// The incarnation (run of the host process) that last used this data folder.
    pub(crate) own: Option<Incarnation>,
    /// The reason that another host gave when it refused this data folder as an outdated copy.
    pub(crate) refusal: Option<String>,
    /// The addresses in the options at the last start, if the cluster had no name then.
    pub(crate) unnamed_at: Vec<String>,
    /// The first cluster name of the last start that was refused because it had only new addresses.
    pub(crate) refused_name: Option<String>,
    /// A first cluster name that is accepted even with only new addresses.
    pub(crate) allowed_name: Option<String>,
    /// For each other host: the latest known `Incarnation` (run of its process) on each data folder
    /// that the host has used. The most recently seen incarnation comes first.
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
                UNNAMED_AT => records.unnamed_at = std::iter::from_fn(|| from.text()).collect(),
                REFUSED_NAME => records.refused_name = from.text(),
                ALLOWED_NAME => records.allowed_name = from.text(),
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

    pub(crate) fn write_unnamed_at(storage: &GroupStorage, all: &[&str]) -> Result<(), Error> {
        let mut record = Vec::new();
        all.iter().for_each(|address| record.put_bytes(address.as_bytes()));
        storage.write_records(&[(UNNAMED_AT, &record)])
    }

    pub(crate) fn write_refused_name(storage: &GroupStorage, name: &str) -> Result<(), Error> {
        Self::write_text(storage, REFUSED_NAME, name)
    }

    pub(crate) fn write_allowed_name(storage: &GroupStorage, name: &str) -> Result<(), Error> {
        Self::write_text(storage, ALLOWED_NAME, name)
    }

    pub(crate) fn write_refusal(storage: &GroupStorage, reason: &str) -> Result<(), Error> {
        Self::write_text(storage, REFUSAL, reason)
    }

    fn write_text(storage: &GroupStorage, key: u64, text: &str) -> Result<(), Error> {
        let mut record = Vec::new();
        record.put_bytes(text.as_bytes());
        storage.write_records(&[(key, &record)])
    }

    /// Makes a data folder usable again after other hosts refused it as an outdated copy. Called
    /// once a quorum recovery has accepted the data loss. Raises the folder's `start` and `epoch`
    /// counters above any value that other hosts can have seen, so that the folder does not look
    /// outdated to them.
    pub(crate) fn lift_refusal(storage: &GroupStorage) -> Result<(), Error> {
        const JUMP: u64 = 1 << 48;
        if let Some(own) = Self::read(storage)?.own {
            let start = own.start.saturating_add(JUMP);
            Self::write_own(
                storage,
                Incarnation { start, epoch: own.epoch.saturating_add(JUMP), ..own },
            )?;
        }
        storage.write_records(&[(REFUSAL, &[])])
    }
}

/// Identifies a member: its member id, and the unique identity of its group. Each `MemberIdentity`
/// is given to exactly one data folder, and is never reused.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct MemberIdentity {
    pub(crate) member: MemberId,
    pub(crate) identity: GroupIdentity,
}

impl MemberIdentity {
    /// A placeholder tombstone (record of a former membership). It means that the data folder may
    /// have held a member of the group, but that member's identity is unknown.
    pub(crate) const UNKNOWN: Self = Self { member: MemberId(0), identity: GroupIdentity(0) };

    /// Whether `self` belongs to the same group as `other`, and has the same or a higher member id.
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

    /// Stores the member identity and the contents of `ready` in one atomic write.
    pub(crate) fn write_with(self, storage: &GroupStorage, ready: &Ready) -> Result<(), Error> {
        let mut record = Vec::new();
        self.put(&mut record);
        storage.write_with(ready, &[(MEMBER_IDENTITY, &record)])
    }
}

/// The founders of a group, sorted. Each has the id of its data folder, once that id is known.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Founders(pub(crate) Vec<(HostId, Option<FolderId>)>);

impl Founders {
    /// The founders other than `own` whose folders are known.
    pub(crate) fn others(&self, own: HostId) -> impl Iterator<Item = Endpoint> {
        let others = self.0.iter().filter(move |(host, _)| *host != own);
        others.filter_map(|&(host, folder)| Some(Endpoint { host, folder: folder? }))
    }

    pub(crate) fn hosts(&self) -> impl Iterator<Item = HostId> + Clone + '_ {
        self.0.iter().map(|(host, _)| *host)
    }

    pub(crate) fn contains(&self, host: HostId) -> bool {
        self.hosts().any(|founder| founder == host)
    }

    pub(crate) fn folder_of(&self, host: HostId) -> Option<FolderId> {
        self.0.iter().find(|(founder, _)| *founder == host)?.1
    }

    /// Returns the founder whose data folder has this id.
    pub(crate) fn owner_of(&self, folder: FolderId) -> Option<HostId> {
        self.0.iter().find(|(_, known)| *known == Some(folder)).map(|(host, _)| *host)
    }

    pub(crate) fn set_folder(&mut self, endpoint: Endpoint) {
        if let Some((_, folder)) = self.0.iter_mut().find(|(host, _)| *host == endpoint.host) {
            *folder = Some(endpoint.folder);
        }
    }

    /// Whether the data folder id of every founder is known.
    pub(crate) fn is_complete(&self) -> bool {
        self.0.iter().all(|(_, folder)| folder.is_some())
    }

    /// Derives the group's unique identity from the host ids and data folder ids of its founders.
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

/// Records that this host tried to create a group, and that another host objected because it is a
/// member of that group already.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct StoredObjection {
    /// A hash of the `members` option with which this host tried to create the group. The other
    /// host objected to that attempt. If the option changes, this record is discarded.
    pub(crate) members_hash: u64,
    pub(crate) reason: String,
}

/// The records that this host stores about one group. `membership::admission` uses them to decide
/// whether this host may act as a member.
#[derive(Debug, Default)]
pub(crate) struct GroupRecords {
    /// This host's identity as a member of the group. `None` while this host is not a member.
    pub(crate) member_identity: Option<MemberIdentity>,
    /// The group's founders. Empty on a host that is not one of them.
    pub(crate) founders: Founders,
    /// The member identities that this host has accepted on this data folder, by creating the group
    /// or by accepting an invitation to join it. Different clusters can use the same group id, so
    /// the list has at most one element for each `GroupIdentity`.
    pub(crate) claims: Vec<MemberIdentity>,
    /// The identities of the members that used to run on this data folder. The list has at most one
    /// element for each `GroupIdentity`.
    pub(crate) tombstones: Vec<MemberIdentity>,
    /// Whether a restore from a backup has started but not finished. [`Self::write`] does not store
    /// this flag.
    pub(crate) is_restoring: bool,
    /// Whether a quorum recovery has removed the group from this data folder, so that the host must
    /// be added to the group again. The `write` method does not store this flag.
    pub(crate) is_given_up: bool,
    /// Whether the group was restored here, and a majority of its hosts has yet to accept their
    /// invitations. [`Self::write`] does not store this flag.
    pub(crate) awaits_hosts: bool,
    pub(crate) objection: Option<StoredObjection>,
    /// Whether this host founds the group only on an operator's order: see `membership::orders`.
    /// [`Self::write`] does not store this flag.
    pub(crate) needs_order: bool,
}

impl GroupRecords {
    pub(crate) fn read(storage: &GroupStorage) -> Result<Self, Error> {
        let mut records = Self::default();
        let mut is_new = false;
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
                NEEDS_ORDER => records.needs_order = true,
                IS_RESTORING => records.is_restoring = true,
                IS_GIVEN_UP => records.is_given_up = true,
                AWAITS_HOSTS => records.awaits_hosts = true,
                OBJECTION => {
                    let fields = from.u64().zip(from.text());
                    records.objection = fields
                        .map(|(members_hash, reason)| StoredObjection { members_hash, reason });
                }
                _ => {}
            }
        }
        // A data folder that has held a member must never create the group again. In format version
        // 1, a removed host and a host waiting to join have the same records. Neither has a list of
        // founders. So assume that such a host was removed, and add a tombstone.
        if !is_new && records.founders.0.is_empty() && records.may_found() {
            records.tombstones.push(MemberIdentity::UNKNOWN);
        }
        Ok(records)
    }

    /// Writes these records to `storage`, replacing the stored ones. The flags `is_restoring`,
    /// `is_given_up` and `awaits_hosts` are not written.
    pub(crate) fn write(&self, storage: &GroupStorage) -> Result<(), Error> {
        let mut member_identity = Vec::new();
        let mut tombstones = Vec::new();
        let mut objection = Vec::new();
        self.member_identity.iter().for_each(|own| own.put(&mut member_identity));
        self.tombstones.iter().for_each(|old| old.put(&mut tombstones));
        let mut claims = Vec::new();
        self.claims.iter().for_each(|claim| claim.put(&mut claims));
        if let Some(stored) = &self.objection {
            objection.put_u64(stored.members_hash);
            objection.put_bytes(stored.reason.as_bytes());
        }
        // The flag is cleared by writing an empty value, which deletes the record.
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

    pub(crate) fn write_needs_order(&self, storage: &GroupStorage) -> Result<(), Error> {
        storage.write_records(&[(NEEDS_ORDER, if self.needs_order { &[1] } else { &[] })])
    }

    pub(crate) fn write_restoring(storage: &GroupStorage, is_restoring: bool) -> Result<(), Error> {
        storage.write_records(&[(IS_RESTORING, if is_restoring { &[1] } else { &[] })])
    }

    pub(crate) fn write_awaits_hosts(storage: &GroupStorage, awaits: bool) -> Result<(), Error> {
        storage.write_records(&[(AWAITS_HOSTS, if awaits { &[1] } else { &[] })])
    }

    /// Whether this host has left or deleted the group, and is not rejoining it.
    pub(crate) const fn is_gone(&self) -> bool {
        let is_returning = !self.claims.is_empty() || self.is_restoring || self.is_given_up;
        self.member_identity.is_none() && !self.tombstones.is_empty() && !is_returning
    }

    /// Gives up this host's membership in the group: moves the current member identity to
    /// `tombstones`, the list of former identities. Also clears `claims`, the member identities
    /// that this host had agreed to assume.
    pub(crate) fn vacate(&mut self) {
        if let Some(member_identity) = self.member_identity.take() {
            self.tombstones.retain(|old| old.identity != member_identity.identity);
            self.tombstones.push(member_identity);
        }
        self.claims.clear();
    }

    /// Records that this host must not create the group as a founder, because the group already
    /// exists.
    pub(crate) fn forbid_founding(storage: &GroupStorage) -> Result<(), Error> {
        let mut records = Self::read(storage)?;
        if records.may_found() {
            records.tombstones.push(MemberIdentity::UNKNOWN);
        }
        records.write(storage)
    }

    /// Deletes all data of a group, except the record of the member identities that this data
    /// folder has held. The next sync makes the deletion durable.
    pub(crate) fn leave(folder: &Folder, group: GroupId) -> Result<(), Error> {
        Self::delete(folder, group, Vec::new())
    }

    /// Like [`leave`](Self::leave), but keeps `claims`, the invitations to join that this host has
    /// accepted. They may still be needed: a host can be removed and invited again before it learns
    /// of the removal.
    pub(crate) fn leave_after_removal(folder: &Folder, group: GroupId) -> Result<(), Error> {
        Self::delete(folder, group, Self::read(&folder.group(group.0)?)?.claims)
    }

    /// Leaves the group during a quorum recovery, in the expectation of being added again. Unlike
    /// [`leave`](Self::leave), this sets `is_given_up`, so the group does not count as deleted. A
    /// backup of the whole data folder is then incomplete without the group.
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
            // Do not recreate the group's storage: it is needed only to keep tombstones (records of
            // former members), and there are none. A storage with empty records would also look
            // like a group that this host is waiting to join.
            return Ok(());
        }
        let storage = folder.create_group(group.0, ConfState::default())?;
        Self { claims, tombstones: records.tombstones, ..Self::default() }.write(&storage)
    }
}
