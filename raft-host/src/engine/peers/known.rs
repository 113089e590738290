//! Detects when another host runs on an outdated copy of its data folder. To do so, tracks the
//! latest known `Incarnation` (process start and sync count) of each data folder of the other
//! hosts.

use std::collections::{BTreeMap, BTreeSet};

use crate::engine::formats::records::Incarnation;
use crate::engine::ids::HostId;

/// The maximum number of data folders that are remembered per host. At the limit, the folder with
/// the lowest epoch (sync count) is forgotten.
const MAX_FOLDERS: usize = 16;

/// Records the latest `Incarnation` (process start and sync count) seen for each data folder of
/// each host. When a host moves to a new folder, the record of its old folder is kept. If the host
/// later restarts on a copy of the old folder, that record shows whether the copy is outdated.
#[derive(Debug)]
pub(crate) struct Known {
    /// For each host, one record per data folder, with the most recently seen folder first.
    hosts: BTreeMap<HostId, Vec<Incarnation>>,
    /// The hosts whose record on disk is older than their record in memory.
    changed: BTreeSet<HostId>,
    /// Whether a new start of a peer's process has been recorded in memory, but not yet synced to
    /// disk.
    has_new_run: bool,
}

/// Whether both `Incarnation` values come from the same start of a host's process.
pub(super) fn is_same_run(a: &Incarnation, b: &Incarnation) -> bool {
    (a.folder, a.start, a.nonce) == (b.folder, b.start, b.nonce)
}

/// Whether a peer runs on an outdated copy of its data folder. `seen` identifies the peer process
/// to check, and `known` is a process that was recorded for the same peer earlier. The folder is
/// outdated if it is missing writes that had been made when `known` was recorded.
///
/// If a host restarts on its original data folder, its start count rises and its epoch (sync count)
/// does not fall. A restart that breaks either rule indicates an old copy. If `seen` and `known`
/// come from the same process, a lower epoch proves nothing, because frames on different
/// connections may arrive out of order.
fn is_old_copy(seen: &Incarnation, known: &Incarnation) -> bool {
    let is_behind = seen.start <= known.start || seen.epoch < known.epoch;
    seen.folder == known.folder && !is_same_run(seen, known) && is_behind
}

impl Known {
    pub(crate) const fn new(hosts: BTreeMap<HostId, Vec<Incarnation>>) -> Self {
        Self { hosts, changed: BTreeSet::new(), has_new_run: false }
    }

    pub(super) fn count(&self) -> usize {
        self.hosts.len()
    }

    pub(super) fn is_old_copy(&self, host: HostId, seen: &Incarnation) -> bool {
        self.hosts.get(&host).into_iter().flatten().any(|known| is_old_copy(seen, known))
    }

    /// Records the incarnation `seen` of another host: the identity of that host's current process,
    /// and its epoch (count of disk syncs). Does nothing if a later process or epoch is already
    /// known for the same data folder.
    pub(super) fn update(&mut self, host: HostId, seen: Incarnation) {
        if self.is_old_copy(host, &seen) {
            return;
        }
        let folders = self.hosts.entry(host).or_default();
        if let Some(known) = folders.iter_mut().find(|known| is_same_run(known, &seen)) {
            if seen.epoch > known.epoch {
                known.epoch = seen.epoch;
                self.changed.insert(host);
            }
            return;
        }
        folders.retain(|known| known.folder != seen.folder);
        if folders.len() >= MAX_FOLDERS {
            folders.sort_by_key(|known| std::cmp::Reverse(known.epoch));
            folders.pop();
        }
        folders.insert(0, seen);
        self.changed.insert(host);
        self.has_new_run = true;
    }

    /// Whether a new start of a peer's process has been recorded in memory, but not yet synced to
    /// disk. That record must be synced before the next `Welcome` frame is sent.
    pub(crate) const fn has_new_run(&self) -> bool {
        self.has_new_run
    }

    /// Calls `write` for each host whose list of `Incarnation` records (one per data folder) has
    /// changed since the last call, and passes it that list.
    pub(crate) fn write_changed<E>(
        &mut self,
        mut write: impl FnMut(HostId, &[Incarnation]) -> Result<(), E>,
    ) -> Result<(), E> {
        std::mem::take(&mut self.changed)
            .into_iter()
            .try_for_each(|host| write(host, &self.hosts[&host]))
    }

    pub(crate) fn on_synced(&mut self) {
        self.has_new_run &= !self.changed.is_empty();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::engine::ids::FolderId;

    const HOST: HostId = HostId(1);

    const fn run(folder: u128, start: u64, nonce: u64, epoch: u64) -> Incarnation {
        Incarnation { folder: FolderId(folder), start, nonce, epoch }
    }

    #[test]
    fn restarting_many_times_does_not_hide_an_old_folder_copy() {
        let known = run(1, 5, 50, 100);
        for (seen, is_old) in [
            (run(1, 5, 50, 99), false),
            (run(1, 6, 60, 100), false),
            (run(2, 1, 10, 0), false),
            (run(1, 5, 51, 100), true),
            (run(1, 999, 60, 99), true),
        ] {
            assert_eq!(is_old_copy(&seen, &known), is_old, "{seen:?}");
        }
    }

    #[test]
    fn old_folder_copy_is_still_detected_after_its_host_started_on_many_empty_folders() {
        let mut known = Known::new(BTreeMap::new());
        known.update(HOST, run(1, 1, 1, 100));
        (2..100).for_each(|folder| known.update(HOST, run(folder, 1, 1, 0)));
        assert!(known.is_old_copy(HOST, &run(1, 2, 2, 99)));
        assert_eq!(known.hosts[&HOST].len(), MAX_FOLDERS);
    }
}
