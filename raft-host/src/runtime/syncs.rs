//! The thread that runs slow syncs of the log. A host starts it when it first needs it.

use std::sync::mpsc::{Sender, channel};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use super::Link;
use super::closing::ThreadKind;
use crate::engine::SyncJob;

/// For a quicker sync, waking two threads would cost a writer more than it saves a reader.
const SLOW_SYNC: Duration = Duration::from_micros(700);

/// Whether a sync that takes this long belongs on another thread. Tests can change the threshold
/// of an unoptimised build.
pub fn is_slow_sync(time: Duration) -> bool {
    static FOR_TESTS: LazyLock<Duration> = LazyLock::new(|| {
        let micros = std::env::var("RAFTCORE_TEST_SLOW_SYNC_MICROS").unwrap_or_default();
        micros.parse().map_or(SLOW_SYNC, Duration::from_micros)
    });
    time >= if cfg!(debug_assertions) { *FOR_TESTS } else { SLOW_SYNC }
}

/// Starts the thread, if that is possible. It ends when the returned sender is dropped.
pub(super) fn start(link: &Arc<Link>) -> Option<Sender<SyncJob>> {
    let (sender, jobs) = channel::<SyncJob>();
    let started = link.spawn(ThreadKind::Sync, move |link| {
        jobs.into_iter().for_each(|job| link.send_done(job.run(|| link.now())));
    });
    started.ok().map(|()| sender)
}
