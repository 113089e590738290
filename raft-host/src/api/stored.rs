//! The `Host` methods for the groups that its folder stores, whether or not they are open.

use std::time::Duration;

use crate::api::group::converting;
use crate::api::host::Host;
use crate::engine::Ask;
use crate::runtime::calls::Callback;
use crate::runtime::pending::{Pending, blocking};
use crate::types::error::Error;

impl Host {
    /// The sorted ids of the groups that the data folder stores, whether or not they are open. A
    /// group that this host has deleted or left is missing until the host is added again. It never
    /// blocks. In a forked process the result is empty.
    #[must_use]
    pub fn stored_groups(&self) -> Vec<u64> {
        self.link().stored_groups().into_iter().collect()
    }

    /// Permanently deletes this host's log and snapshot of a group that is not open, or has
    /// stopped. It needs no handle, so it also deletes a group that fails to open. It succeeds if
    /// there is nothing to delete. If the host was a member and opens the group again, it waits to
    /// be added.
    ///
    /// **Delete a member only if the group is ready on other members, and never just because its
    /// opening has failed.** An unmounted volume gives the same error on every host, and deleting
    /// on a majority loses commands.
    ///
    /// # Errors
    /// [`ErrorKind::Misuse`](crate::ErrorKind::Misuse) if the id is zero, or if the group runs, is
    /// being opened, or waits to be founded or added. Otherwise the same errors as
    /// [`Group::close`](crate::Group::close).
    pub fn delete_group(&self, id: u64) -> Result<(), Error> {
        blocking(|| self.delete_group_async(id))
    }

    /// As [`delete_group`](Self::delete_group), without waiting.
    pub fn delete_group_async(&self, id: u64) -> Pending<()> {
        Pending::of(|callback| self.delete_group_with(id, callback))
    }

    /// As [`delete_group`](Self::delete_group), with a callback for the result.
    pub fn delete_group_with(&self, id: u64, callback: Callback<()>) {
        delete_group_with(self, id, None, callback);
    }
}

/// As [`Host::delete_group`], with a timeout. `None` is the host's.
///
/// # Errors
/// Fails with the same errors as [`Host::delete_group`].
pub fn delete_group(host: &Host, id: u64, timeout: Option<Duration>) -> Result<(), Error> {
    blocking(|| Pending::of(|callback| delete_group_with(host, id, timeout, callback)))
}

/// As [`delete_group`], with a callback for the result.
pub fn delete_group_with(host: &Host, id: u64, timeout: Option<Duration>, callback: Callback<()>) {
    let link = host.link();
    link.start(id, timeout.unwrap_or(link.timeout), Ask::DeleteGroup, converting(callback, drop));
}
