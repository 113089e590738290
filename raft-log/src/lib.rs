//! A durable log for [`raftcore`]. Data that is persisted from a Ready survives a power loss.
//!
//! ```
//! use raftcore::{ConfState, Config, Node};
//!
//! # let folder = std::env::temp_dir().join(format!("raftcore-log-doc-{}", std::process::id()));
//! // A single-member group that needs no bootstrap. `folder` is created if it does not exist.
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
//! * Corruption is reported with the file, the offset and, if known, the group. This assumes that
//!   the disk writes sectors of 512 bytes atomically. On other disks, a power loss can leave a log
//!   that fails to open, but it never loses confirmed data silently.
//! * Opening a copy of a data folder fails if its last log file is truncated or missing.
//! * The log rejects a write if it would be unable to read that write back later.
//! * No data is lost when the disk is full. Writes that were already accepted go into preallocated
//!   space (the reserve), and [`Folder::is_space_short`] reports that only the reserve is left. No
//!   data is lost when file descriptors run out: see [`Error::is_retryable`].
//!
//! The log's on-disk format is described in `docs/src/log-format.md`.
//!
//! # The files of this crate
//!
//! The modules: `sector` adds checksums to bytes, `record` encodes records, and `group` holds the
//! state that the records produce. `folder` buffers records, and `batch` splits them into batches.
//! `writer` writes the batches into files that `reserve` preallocates. `reclaim` finds obsolete
//! files, `removal` deletes them, and `open_files` keeps some of the others open for `read`. `open`
//! reads the log back, and `identity` records the last log file to detect truncation. `storage` is
//! the API for a Raft node and its application. `disk` has the I/O traits, which `platform`
//! implements for a real disk (with the aligned memory of `buffer`) and `sim` for a simulated one.
//! `usage` measures disk space. `process` detects forks, and `fork` releases descriptors in the
//! child. `standard_streams` keeps files and sockets off the descriptors 0 to 2.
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
mod open_files;
mod platform;
mod process;
mod read;
mod reclaim;
mod record;
mod removal;
mod reserve;
mod sector;
mod sim;
mod snapshot;
mod standard_streams;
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
pub use crate::fork::{CloseOnFork, without_fork};
#[doc(hidden)]
pub use crate::inspect::inspect_disk;
pub use crate::inspect::{GroupReport, Report, inspect};
#[doc(hidden)]
pub use crate::platform::{
    CONTROL_FILE, REPLAY_FILE, create_private_folder, is_in_use, private_file_options, sync_path,
};
#[doc(hidden)]
pub use crate::process::this_process;
pub use crate::sim::{PowerLoss, SimDisk};
pub use crate::snapshot::{SnapshotReader, SnapshotWriter, is_reference};
#[doc(hidden)]
pub use crate::standard_streams::open_standard_streams;
pub use crate::storage::GroupStorage;
#[doc(hidden)]
pub use crate::usage::{GroupUsage, Usage};

/// Opens the storage for an application that has only one group, which is stored as group 1 in the
/// data folder at `path`. `members` is the initial membership of a new group, and is ignored if the
/// group exists.
///
/// # Errors
/// Returns the same errors as [`Folder::open`].
pub fn open(path: impl AsRef<Path>, members: ConfState) -> Result<GroupStorage, Error> {
    let folder = Folder::open(path, &Options::default())?;
    match folder.group(1) {
        Err(error) if error.kind == ErrorKind::UnknownGroup => folder.create_group(1, members),
        group => group,
    }
}

/// Checks that the README's program compiles.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
