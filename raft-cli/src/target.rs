//! Determines whether a host is running on a data folder.

use std::io;
use std::path::Path;
use std::time::{Duration, Instant};

use crate::arguments::Arguments;
use crate::channel;
use crate::failure::Result;
use crate::folder::{check_folder, check_unused, is_in_use, unreachable};
use crate::running::Running;
use crate::stopped::Stopped;

/// How long to keep retrying when the data folder is locked but its host is unreachable. The host
/// may be about to open its control socket, or to release the lock.
const SETTLE_TIME: Duration = Duration::from_secs(2);
/// The maximum wait for a status, which a healthy host returns immediately.
const STATUS_TIMEOUT: Duration = Duration::from_secs(60);
/// How long to wait for a host's status if the data folder is not locked. The wait is short,
/// because an unlocked folder almost always means that no host is running. But a host may still
/// respond, if its lock file was removed while it was running.
const UNLOCKED_TIMEOUT: Duration = Duration::from_millis(500);
const RETRY_PAUSE: Duration = Duration::from_millis(50);

pub(crate) enum Target {
    Running(Running),
    Stopped(Stopped),
}

impl Target {
    /// Finds the host of the data folder in `arguments`, whether it is running or stopped. Only for
    /// CLI commands that accept the option `--timeout`.
    pub(crate) fn find(arguments: &Arguments<'_>) -> Result<Self> {
        match Self::with_any_groups(arguments)? {
            Self::Running(running) => running.with_all_groups().map(Self::Running),
            stopped @ Self::Stopped(_) => Ok(stopped),
        }
    }

    /// As `find`, but a running host need not have opened all groups of `--group`.
    pub(crate) fn with_any_groups(arguments: &Arguments<'_>) -> Result<Self> {
        Self::find_within(arguments, arguments.timeout())
    }

    fn find_within(arguments: &Arguments<'_>, timeout: Duration) -> Result<Self> {
        let folder = arguments.folder();
        let began = Instant::now();
        check_folder(&folder)?;
        loop {
            let mut deadline = began + timeout.min(STATUS_TIMEOUT);
            if raftcore_log::is_in_use(&folder).is_ok_and(|is_in_use| !is_in_use) {
                deadline = deadline.min(Instant::now() + UNLOCKED_TIMEOUT.min(timeout / 2));
            }
            let stream = channel::connect(&folder, deadline);
            let error = match stream.and_then(|stream| Running::new(stream, arguments)) {
                Ok(running) => return running.map(Self::Running),
                Err(error) => error,
            };
            if !is_in_use(&folder)? {
                return Ok(Self::Stopped(Stopped::new(folder, arguments.groups())));
            }
            let is_final = error.kind() == io::ErrorKind::PermissionDenied;
            // Stop retrying shortly before the deadline. An attempt with almost no time left would
            // report a timeout, and hide the real error.
            if is_final || began.elapsed() + 2 * RETRY_PAUSE >= SETTLE_TIME.min(timeout) {
                return Err(unreachable(&folder, &channel::explain(&error)));
            }
            std::thread::sleep(RETRY_PAUSE);
        }
    }

    pub(crate) fn running(arguments: &Arguments<'_>) -> Result<Running> {
        Self::running_within(arguments, arguments.timeout())
    }

    pub(crate) fn running_within(arguments: &Arguments<'_>, timeout: Duration) -> Result<Running> {
        Self::find_within(arguments, timeout)?.into_running()?.with_all_groups()
    }

    /// As `running`, but the host need not have opened all groups of `--group`.
    pub(crate) fn running_with_any_groups(arguments: &Arguments<'_>) -> Result<Running> {
        Self::with_any_groups(arguments)?.into_running()
    }

    fn into_running(self) -> Result<Running> {
        match self {
            Self::Running(running) => Ok(running),
            Self::Stopped(stopped) => Err(unreachable(
                &stopped.path,
                "the host is not running, and this command needs it: start it, or use the folder \
                 of a running member",
            )),
        }
    }

    /// Returns the stopped host with these groups, or else with all. Fails if the host is running.
    pub(crate) fn stopped(folder: &Path, groups: Vec<u64>) -> Result<Stopped> {
        check_folder(folder)?;
        check_unused(folder)?;
        Ok(Stopped::new(folder.to_owned(), groups))
    }
}
