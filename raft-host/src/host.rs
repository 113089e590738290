//! The handle of a host.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use raftcore_log::Folder;

use crate::calls::check_may_wait;
use crate::engine::Ask;
use crate::error::Error;
use crate::group::Group;
use crate::metrics::Metrics;
use crate::options::Options;
use crate::pending::Pending;
use crate::runtime::{Link, Runtime};
use crate::state_machine::StateMachine;

/// A process of a replicated service: one folder, one address, any number of groups.
///
/// It is closed when it is dropped. The groups' handles then answer with errors.
#[derive(Debug)]
pub struct Host {
    runtime: Runtime,
}

impl Host {
    /// Opens a host on a folder, which is created if it does not exist, and starts its threads.
    ///
    /// # Errors
    /// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when the folder cannot be
    /// used or the address is taken; [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) when the
    /// options make no sense.
    pub fn open(path: impl AsRef<Path>, options: &Options) -> Result<Self, Error> {
        let mut log = options.log.clone();
        log.blocking_reads = true;
        let folder = Folder::open(path, &log)?;
        Ok(Self { runtime: Runtime::start(folder, options)? })
    }

    /// Where this host listens, as `address:port`.
    #[must_use]
    pub fn address(&self) -> &str {
        &self.runtime.link().address
    }

    /// Opens a group with its state machine. The state is restored first, so this takes as long as
    /// that does; whether the group has a leader is another matter.
    ///
    /// # Errors
    /// [`ErrorKind::CannotContinue`](crate::ErrorKind::CannotContinue) when what is stored cannot
    /// be used, [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) when the group is open already or
    /// its number is zero.
    pub fn group(&self, id: u64, machine: Box<dyn StateMachine>) -> Result<Group, Error> {
        check_may_wait()?;
        let link = self.runtime.link();
        let (pending, callback) = Pending::new();
        link.start(id, Duration::from_secs(3600), Ask::Open(machine), callback);
        pending.wait()?;
        Ok(Group::new(id, Arc::clone(link), link.timeout))
    }

    /// Counters and the state of all groups. `to_string` gives the form that Prometheus reads. It
    /// never waits. In a forked process it is empty.
    #[must_use]
    pub fn metrics(&self) -> Metrics {
        self.runtime.link().metrics()
    }

    /// Hands leadership over to other members, for two election timeouts at most, and closes the
    /// host. Calls that wait are answered with errors.
    pub fn close(self) {
        let link: &Arc<Link> = self.runtime.link();
        if check_may_wait().is_ok() {
            let (pending, callback) = Pending::new();
            link.start(0, link.hand_over_timeout, Ask::Close, callback);
            // What it answers does not matter: the host is closed in any case.
            let _ = pending.wait();
        }
    }
}
