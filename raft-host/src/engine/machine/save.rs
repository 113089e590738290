//! Writes a snapshot's file.

use std::io::{self, Write};

use raftcore::{ConfState, Position, Snapshot};
use raftcore_log::GroupStorage;

use crate::engine::failure::{Failure, guarded};

/// A snapshot that was written, with its size.
pub(crate) type Saved = Result<(Snapshot, u64), Failure>;

/// The parameters for writing a snapshot.
pub(crate) struct Save {
    pub(crate) storage: GroupStorage,
    pub(crate) position: Position,
    pub(crate) conf_state: ConfState,
    pub(crate) header: Vec<u8>,
    /// Whether the write gives up before it takes the disk's last `reserve_bytes`.
    pub(crate) leaves_reserve: bool,
}

impl Save {
    /// Writes a snapshot: the host's header, then the application's state.
    pub(crate) fn write(self, write_state: impl FnOnce(&mut dyn Write) -> io::Result<()>) -> Saved {
        let mut writer = self.storage.write_snapshot(self.position, self.conf_state)?;
        writer.set_leaves_reserve(self.leaves_reserve);
        writer.write_all(&self.header)?;
        let written = guarded(|| write_state(&mut writer));
        // Report a disk error in preference to the application's error, which would only be a
        // consequence of the disk error.
        writer.flush()?;
        written??;
        let bytes = writer.bytes();
        Ok((writer.finish()?, bytes))
    }
}
