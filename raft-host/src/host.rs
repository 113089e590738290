//! The handle of a host.

use std::path::Path;
use std::sync::Arc;

use raftcore_log::Folder;

use crate::error::Error;
use crate::metrics::Metrics;
use crate::options::Options;
use crate::paths;
use crate::runtime::{Link, LogWarnings, Runtime, Setup};

/// A process of a replicated service: one folder, one address, any number of groups.
///
/// Dropping the host closes it. Calls on its groups then fail.
#[derive(Debug)]
pub struct Host {
    /// Shared with the thread of `close_async`.
    pub(crate) runtime: Arc<Runtime>,
}

impl Host {
    /// Opens a host on a folder, which is created if it does not exist, and starts its threads. A
    /// leading `~` in the path is the home folder.
    ///
    /// # Errors
    /// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when the folder cannot be
    /// used or the address is in use; [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) when the
    /// options are invalid. Some wrong addresses and certificates can work by luck: they are errors
    /// for a new folder, and warnings for a folder that a host has used before.
    pub fn open(path: impl AsRef<Path>, options: &Options) -> Result<Self, Error> {
        let mut log = options.log.clone();
        (log.blocking_reads, log.keeps_snapshot_room) = (true, true);
        let warnings = LogWarnings::default();
        log.log.get_or_insert_with(|| warnings.receiver());
        let path = paths::folder(path.as_ref())?;
        let setup = Setup::check(options, !paths::has_log(&path))?;
        let folder = Folder::open(&path, &log).map_err(|error| match error.kind {
            raftcore_log::ErrorKind::ForeignFolder => Error::stopped(format!(
                "{error}: give the host a folder of its own, such as a new one inside this one"
            )),
            _ => error.into(),
        })?;
        let runtime = Runtime::start(folder, &path, setup)?;
        warnings.connect(runtime.link());
        Ok(Self { runtime: Arc::new(runtime) })
    }

    /// The address that this host listens on, as `address:port`.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.runtime.link().address
    }

    pub(crate) fn link(&self) -> &Arc<Link> {
        self.runtime.link()
    }

    /// Returns the counters and the status of all groups. `to_string` formats them for Prometheus.
    /// It never blocks. In a forked process the result is empty.
    #[must_use]
    pub fn metrics(&self) -> Metrics {
        self.runtime.link().metrics()
    }

    /// As [`try_close`](Self::try_close), for a program that does not need the result. Inside a
    /// state machine or a callback it closes the host without a hand-over and without waiting.
    pub fn close(self) {
        let _ = self.try_close();
    }

    /// Hands leadership over to other members, for two election timeouts at most, and closes the
    /// host. Pending calls fail. Snapshots that have not started are skipped.
    ///
    /// After `Ok`, no state machine or callback of this host runs or begins, all have been dropped,
    /// and the folder and the port are free. Any thread may call it, any number of times. In a
    /// forked process it does nothing.
    ///
    /// # Errors
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) inside a state machine or a callback: the
    /// host stays open. [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when a
    /// state machine, a callback or the disk has not returned after five seconds: the host finishes
    /// closing when it returns. Keep the data that the callbacks use alive, and call this again to
    /// wait longer.
    pub fn try_close(&self) -> Result<(), Error> {
        self.runtime.close()
    }
}
