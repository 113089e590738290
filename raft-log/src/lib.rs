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
//! [`GroupStorage::write`] buffers the Readies of many groups, and one [`Folder::sync`] makes them
//! all durable with a single write. `sync` may run in its own thread: it holds no lock that a node
//! needs.
//!
//! # What is guaranteed
//!
//! * Data that a sync has confirmed survives a power loss. An unconfirmed Ready survives completely
//!   or not at all, and never without the earlier Readies of its group.
//! * After a failed write or sync the log stops, because the contents of the disk are unknown. When
//!   reopened, it has all confirmed data.
//! * Damage is reported with the file, the offset and, if known, the group, provided that the disk
//!   writes sectors of 512 bytes atomically. On other disks a power loss can leave a log that fails
//!   to open, but never one that silently lacks confirmed data.
//! * A copy of a folder whose last file is truncated or missing is rejected.
//! * A write that the log could not read back is rejected.
//! * A full disk loses nothing. A preallocated reserve holds the accepted writes, and
//!   [`Folder::is_space_short`] reports that only the reserve is left. Running out of file
//!   descriptors loses nothing either: see [`Error::is_retryable`].
//!
//! The format is described in `docs/src/log-format.md`.
//!
//! # The files of this crate
//!
//! `sector` adds checksums to bytes, `record` encodes records, and `group` is the state that the
//! records produce. `folder` buffers records, `batch` splits them into batches, `writer` writes the
//! batches into the files of `reserve`, and `reclaim` frees old files. `open` reads the log back,
//! `identity` records where it must end, and `storage` is the API for a node and its program.
//! `disk` is the trait below all of them, `platform` the real disk with its `buffer`, and `sim` a
//! simulated disk. `usage` measures disk space. `process` detects forks, and `fork` releases
//! descriptors in the child.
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

/// Opens the storage of a program with one group: group 1 of the folder. `members` is the initial
/// membership of a new group, and is ignored if the group exists.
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

/// Runs the README's program as a doctest, to check that it compiles.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
