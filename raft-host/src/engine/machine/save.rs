//! Writes a snapshot's file, and reads it back if the state machine has a check for it.

use std::io::{self, Read, Write};

use raftcore::{ConfState, Position, Snapshot};
use raftcore_log::GroupStorage;

use crate::engine::failure::{Failure, guarded};
use crate::types::state_machine::SnapshotCheck;

/// The largest state that is read back. Commands wait meanwhile, and decoding takes several times
/// as long as encoding: with 16 MiB, that can make a member unready.
const MAX_READ_BACK_BYTES: u64 = 4 << 20;

/// A snapshot that was written, with its size.
pub(crate) type Saved = Result<(Snapshot, u64), Failure>;

/// The parameters for writing a snapshot.
pub(crate) struct Save {
    pub(crate) storage: GroupStorage,
    pub(crate) position: Position,
    pub(crate) conf_state: ConfState,
    pub(crate) header: Vec<u8>,
}

impl Save {
    /// Writes a snapshot: the host's header, then the application's state.
    pub(crate) fn write(
        self,
        write_state: impl FnOnce(&mut dyn Write) -> io::Result<()>,
        check: Option<SnapshotCheck>,
    ) -> Saved {
        let mut writer = self.storage.write_snapshot(self.position, self.conf_state)?;
        writer.write_all(&self.header)?;
        let start = writer.bytes();
        let written = guarded(|| write_state(&mut writer));
        // Report a disk error in preference to the application's error, which would only be a
        // consequence of the disk error.
        writer.flush()?;
        written??;
        let bytes = writer.bytes();
        let snapshot = writer.finish()?;
        if let Some(check) = check.filter(|_| bytes - start <= MAX_READ_BACK_BYTES) {
            read_back(&self.storage, &snapshot, start, check)
                .inspect_err(|_| self.storage.discard_snapshot(&snapshot))?;
        }
        Ok((snapshot, bytes))
    }
}

/// Passes the application's state, which begins at `start` in the snapshot's file, to `check`.
fn read_back(
    storage: &GroupStorage,
    snapshot: &Snapshot,
    start: u64,
    check: SnapshotCheck,
) -> Result<(), Failure> {
    let mut reader = storage.open_snapshot(snapshot)?;
    reader.seek_to(start);
    let mut state = Vec::new();
    reader.read_to_end(&mut state)?;
    Ok(guarded(|| check(&state))??)
}
