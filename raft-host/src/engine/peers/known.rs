//! The latest known run (incarnation) on each folder of the other hosts, and the rule that detects
//! an outdated copy of a folder.

use std::collections::{BTreeMap, BTreeSet};

use crate::engine::formats::records::Incarnation;
use crate::engine::ids::HostId;

/// The maximum number of remembered folders per host. The folder with the lowest epoch is evicted.
const MAX_FOLDERS: usize = 16;

/// The latest incarnation of each folder of each host. A new folder does not replace an earlier
/// folder, because a copy of the earlier one may still come back.
#[derive(Debug)]
pub(crate) struct Known {
    /// The most recently seen folder comes first. Format version 1 reads only that folder.
    hosts: BTreeMap<HostId, Vec<Incarnation>>,
    /// The hosts whose stored record is out of date.
    changed: BTreeSet<HostId>,
    /// Whether a new run of another host was seen, and its record is not durable yet.
    has_new_run: bool,
}

/// Whether both incarnations belong to the same run of a process.
pub(super) fn is_same_run(a: &Incarnation, b: &Incarnation) -> bool {
    (a.folder, a.start, a.nonce) == (b.folder, b.start, b.nonce)
}

/// Whether the run `seen` uses a copy of the folder that lacks writes which the folder had in the
/// run `known`.
///
/// A later run on the real folder has a higher start count and at least the same epoch. The same
/// run is never an old copy: its frames may arrive out of order on different connections.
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

    /// Records a run of another host and its epoch, unless a later one is known.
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

    /// Whether a peer's new run must be synced to disk before the next `Welcome` frame is sent.
    pub(crate) const fn has_new_run(&self) -> bool {
        self.has_new_run
    }

    /// Passes the record of each host whose known runs have changed to the given write function.
    pub(crate) fn write_changed<E>(
        &mut self,
        mut write: impl FnMut(HostId, &[Incarnation]) -> Result<(), E>,
    ) -> Result<(), E> {
        std::mem::take(&mut self.changed)
            .into_iter()
            .try_for_each(|host| write(host, &self.hosts[&host]))
    }

    pub(super) fn on_synced(&mut self) {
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
    fn a_copy_with_a_lower_epoch_is_detected_after_any_number_of_restarts() {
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
    fn empty_folders_do_not_evict_the_record_of_the_folder_with_data() {
        let mut known = Known::new(BTreeMap::new());
        known.update(HOST, run(1, 1, 1, 100));
        (2..100).for_each(|folder| known.update(HOST, run(folder, 1, 1, 0)));
        assert!(known.is_old_copy(HOST, &run(1, 2, 2, 99)));
        assert_eq!(known.hosts[&HOST].len(), MAX_FOLDERS);
    }
}
