//! The published statuses and counters. The engine updates them, and any thread may read them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use super::id_map::IdMap;
use crate::types::lock;
use crate::types::metrics::Metrics;
use crate::types::status::Status;

#[derive(Clone, Debug, Default)]
pub(crate) struct SharedStatus(Arc<Mutex<Contents>>);

#[derive(Debug, Default)]
struct Contents {
    groups: IdMap<u64, Entry>,
    /// The ids of the groups that are stored in the host's data folder. For a group that is
    /// currently open, this set may be out of date.
    stored: BTreeSet<u64>,
    /// The groups whose last opening has failed, each with the reason.
    failed_openings: BTreeMap<u64, String>,
    /// The host's own counters. The `groups` field of this value is empty.
    host: Metrics,
    contacts: Arc<Contacts>,
    engine: EngineState,
}

/// Whether the engine has failed or is stalled. In both cases it publishes no updates, so the
/// statuses are stale.
#[derive(Clone, Debug, Default)]
struct EngineState {
    /// The reason, if the engine has failed.
    failure: Option<String>,
    is_stalled: bool,
}

/// When this host last heard from each other host. A resting (idle) group does not publish new
/// statuses. So when its status is read, the contact times in it are refreshed from this struct.
#[derive(Debug, Default)]
pub(crate) struct Contacts {
    pub(crate) now: Duration,
    pub(crate) last_heard: BTreeMap<u64, Duration>,
}

#[derive(Clone, Debug)]
struct Entry {
    status: Arc<Status>,
    published: Duration,
    /// The applied index. This field and `commands` are updated after each batch of entries, so
    /// they are newer than the values in `status`.
    applied: u64,
    commands: u64,
}

impl Entry {
    fn status(&self, contacts: &Contacts, engine: &EngineState) -> Status {
        let mut status = Status::clone(&self.status);
        status.applied = self.applied;
        status.commands = self.commands;
        status.commit = status.commit.max(status.applied);
        status.last = status.last.max(status.commit);
        let age = contacts.now.saturating_sub(self.published);
        for member in &mut status.members {
            let heard = contacts.last_heard.get(&member.host).filter(|_| !member.is_lost);
            let latest = heard.map_or(Duration::MAX, |heard| contacts.now.saturating_sub(*heard));
            member.last_contact = member.last_contact.map(|ago| latest.min(ago + age));
        }
        if engine.is_stalled || engine.failure.is_some() {
            status.forget_leader();
        }
        if let Some(reason) = &engine.failure {
            status.stopped.get_or_insert_with(|| reason.clone());
        }
        status
    }
}

impl SharedStatus {
    /// Publishes a group's status. Returns the previous status so that its memory can be reused,
    /// unless a reader is still copying it.
    pub(super) fn set_status(&self, status: Status, published: Duration) -> Option<Status> {
        let Status { group, applied, commands, .. } = status;
        let mut contents = lock(&self.0);
        if let Some(entry) = contents.groups.get_mut(&group)
            && let Some(old) = Arc::get_mut(&mut entry.status)
        {
            entry.published = published;
            entry.applied = applied;
            entry.commands = commands;
            return Some(std::mem::replace(old, status));
        }
        let entry = Entry { status: Arc::new(status), published, applied, commands };
        contents.groups.insert(group, entry);
        None
    }

    pub(super) fn set_applied(&self, group: u64, applied: u64, commands: u64) {
        if let Some(entry) = lock(&self.0).groups.get_mut(&group) {
            entry.applied = applied;
            entry.commands = commands;
        }
    }

    pub(super) fn remove(&self, group: u64) {
        lock(&self.0).groups.remove(&group);
    }

    pub(super) fn set_stored(&self, group: u64, is_stored: bool) {
        let stored = &mut lock(&self.0).stored;
        _ = if is_stored { stored.insert(group) } else { stored.remove(&group) };
    }

    /// The ids of the groups that are stored in the data folder, whether or not they are open.
    pub(crate) fn stored(&self) -> BTreeSet<u64> {
        lock(&self.0).stored.clone()
    }

    /// Records why a group has failed to open. `None` ends the failure.
    pub(crate) fn set_failed_opening(&self, group: u64, reason: Option<String>) {
        let failed = &mut lock(&self.0).failed_openings;
        _ = match reason {
            Some(reason) => failed.insert(group, reason),
            None => failed.remove(&group),
        };
    }

    #[cfg(unix)] // Only the control socket asks.
    pub(crate) fn failed_openings(&self) -> BTreeMap<u64, String> {
        lock(&self.0).failed_openings.clone()
    }

    pub(super) fn set_host(&self, host: Metrics, contacts: Contacts) {
        let mut contents = lock(&self.0);
        contents.host = host;
        contents.contacts = Arc::new(contacts);
    }

    /// Records that the engine has stopped or exited. All statuses then show their group as
    /// stopped.
    pub(crate) fn set_failure(&self, reason: &str) {
        lock(&self.0).engine.failure = Some(reason.to_owned());
    }

    #[cfg(unix)]
    pub(crate) fn failure(&self) -> Option<String> {
        lock(&self.0).engine.failure.clone()
    }

    /// Records whether the engine hangs, for example on the disk. While it does, no status may name
    /// a leader or show a group as ready.
    pub(crate) fn set_stalled(&self, is_stalled: bool) {
        lock(&self.0).engine.is_stalled = is_stalled;
    }

    #[cfg(unix)] // Only the control socket asks.
    pub(crate) fn is_stalled(&self) -> bool {
        lock(&self.0).engine.is_stalled
    }

    /// The status of a group, or `None` if the group is not open.
    pub(crate) fn status(&self, group: u64) -> Option<Status> {
        let contents = lock(&self.0);
        Some(contents.groups.get(&group)?.status(&contents.contacts, &contents.engine))
    }

    pub(crate) fn index(&self, group: u64) -> u64 {
        lock(&self.0).groups.get(&group).map_or(0, |entry| entry.commands)
    }

    pub(crate) fn metrics(&self) -> Metrics {
        let contents = lock(&self.0);
        let mut entries: Vec<Entry> = contents.groups.values().cloned().collect();
        let host = contents.host.clone();
        let contacts = Arc::clone(&contents.contacts);
        let engine = contents.engine.clone();
        // Release the lock, so that the engine does not wait while the statuses are copied.
        drop(contents);
        entries.sort_by_cached_key(|entry| entry.status.group);
        let groups = entries.iter().map(|entry| entry.status(&contacts, &engine));
        Metrics { groups: groups.collect(), ..host }
    }
}
