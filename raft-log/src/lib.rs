//! A durable log for [`raftcore`]: what a Ready persists survives a power loss.
//!
//! ```
//! use raftcore::{ConfState, Config, Node};
//!
//! # let folder = std::env::temp_dir().join(format!("raftcore-log-doc-{}", std::process::id()));
//! // A group of one that exists from the start. `folder` is created if it does not exist.
//! let storage = raftcore_log::open(&folder, ConfState::with_voters([1]))?;
//! let mut node = Node::new(&Config::new(1, 42), storage)?;
//! node.campaign()?;
//! while let Some(ready) = node.ready()? {
//!     node.storage().persist(&ready)?;
//!     node.advance(ready)?;
//! }
//! assert_eq!(node.status().soft_state.leader, node.id().into());
//! # drop(node);
//! # std::fs::remove_dir_all(&folder)?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Many groups
//!
//! A [`Folder`] holds any number of groups, and each [`GroupStorage`] is the storage of one node.
//! [`GroupStorage::write`] collects what the Readies of many groups say, and one [`Folder::sync`]
//! makes all of it durable with a single write. `sync` may run in a thread of its own: it holds no
//! lock that a node needs.
//!
//! # What is guaranteed
//!
//! * What a sync has confirmed survives a power loss. A Ready that was not confirmed is there whole
//!   or not at all, and never without the earlier Readies of its group.
//! * After a failed write or sync the log stops, because nobody knows what the disk holds. Opened
//!   again, it has everything that was confirmed.
//! * Damage is refused with the file, the offset and, where it can be told, the group, as long as
//!   the disk writes sectors of 512 bytes whole or not at all. On other disks a power loss can
//!   leave a log that refuses to open, but never one that lacks confirmed data without saying so.
//! * A copy of a folder whose last file is cut short or missing is refused.
//! * What could not be read back is refused when it is written.
//! * A full disk loses nothing. A reserve holds what was accepted, and
//!   [`Folder::is_space_short`] says that it is all that is left. Running out of file descriptors
//!   loses nothing either: see [`Error::is_retryable`].
//!
//! The format is described in `docs/src/log-format.md`.
//!
//! # The files of this crate
//!
//! `sector` puts checksums around bytes, `record` says what the bytes mean, and `group` is the
//! state that records lead to. `folder` collects records, `batch` cuts them into batches, `writer`
//! writes those into the files of `reserve`, and `reclaim` frees old files. `open` reads the log
//! back, `identity` says where it must end, and `storage` is what a node and its program see.
//! `disk` is the trait below all of that, `platform` the real disk with its `buffer`, and `sim` one
//! that fails. `usage` says what takes the space. `process` notices forks, and `fork` keeps
//! descriptors out of the child.
#![deny(unsafe_code)]

mod background;
mod batch;
mod buffer;
mod copy;
mod disk;
mod error;
mod folder;
mod fork;
mod group;
mod identity;
mod inspect;
mod open;
mod platform;
mod process;
mod read;
mod reclaim;
mod record;
mod reserve;
mod sector;
mod sim;
mod snapshot;
mod storage;
mod usage;
mod writer;

use std::path::Path;

use raftcore::ConfState;

#[doc(hidden)]
pub use crate::copy::subfolder;
pub use crate::disk::{Disk, DiskFile};
pub use crate::error::{Error, ErrorKind};
pub use crate::folder::{Folder, LogLine, Metrics, Options};
#[doc(hidden)]
pub use crate::fork::CloseOnFork;
#[doc(hidden)]
pub use crate::inspect::inspect_disk;
pub use crate::inspect::{GroupReport, Report, inspect};
#[doc(hidden)]
pub use crate::platform::{CONTROL_FILE, REPLAY_FILE, is_in_use, sync_path};
#[doc(hidden)]
pub use crate::process::this_process;
pub use crate::sim::{PowerLoss, SimDisk};
pub use crate::snapshot::{SnapshotReader, SnapshotWriter, is_reference};
pub use crate::storage::GroupStorage;
#[doc(hidden)]
pub use crate::usage::{GroupUsage, Usage};

/// The storage of a program with one group: group 1 of the folder. The members are those that a new
/// group has from the start; what is stored already stays.
///
/// # Errors
/// As [`Folder::open`].
pub fn open(path: impl AsRef<Path>, members: ConfState) -> Result<GroupStorage, Error> {
    let folder = Folder::open(path, &Options::default())?;
    match folder.group(1) {
        Err(error) if error.kind == ErrorKind::UnknownGroup => folder.create_group(1, members),
        group => group,
    }
}

/// The program in the README compiles.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
