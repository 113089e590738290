//! A sync of the log that another thread may run. `host/syncs.rs` decides when.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use raftcore_log::{Error, Folder};

/// The write of one sealed batch. The engine keeps a clone, to wait for it.
#[doc(hidden)]
#[derive(Clone, Debug)]
pub struct SyncJob {
    folder: Folder,
    pub(super) end: u64,
    /// How long the sync took, once it has ended. The lock is held while it runs.
    outcome: Arc<Mutex<Option<Result<Duration, Error>>>>,
}

impl SyncJob {
    /// Returns `None` if the log needs a whole sync.
    pub(super) fn seal(folder: &Folder) -> Option<Self> {
        Some(Self { end: folder.seal()?, folder: folder.clone(), outcome: Arc::default() })
    }

    /// Returns how long the sync took. The first thread to call this runs the sync, and times it
    /// with its `clock`. Any other waits for that outcome.
    pub(super) fn complete(&self, mut clock: impl FnMut() -> Duration) -> Result<Duration, Error> {
        let mut outcome = self.outcome.lock().expect("the sync should not have panicked");
        let run = || {
            let began = clock();
            self.folder.sync_sealed(self.end)?;
            Ok(clock().saturating_sub(began))
        };
        outcome.get_or_insert_with(run).clone()
    }
}
