//! Runs a simulated node on the real `raftcore-log`, over a simulated disk that loses power.
//!
//! The reference model in `disk.rs` defines the expected contents. The node reads from the real
//! log.

use std::sync::Arc;

use raftcore::{ConfState, MemoryStorage, Ready, Snapshot, Storage, StorageError};
use raftcore_log::{Folder, GroupStorage, Options, PowerLoss, SimDisk};

use crate::disk::Batch;

#[derive(Clone, Debug)]
pub(crate) struct DurableLog {
    disk: SimDisk,
    storage: GroupStorage,
}

/// Opens the log with small files and a small cache, so that it switches files often even in a
/// short simulation.
fn open(disk: &SimDisk) -> Result<Folder, raftcore_log::Error> {
    let mut options = Options::default();
    (options.segment_bytes, options.reserve_bytes, options.memory_bytes) = (32_768, 32_768, 4096);
    Folder::open_on(Arc::new(disk.clone()), &options)
}

impl DurableLog {
    /// Creates a real log with the same contents as the in-memory `model`.
    pub(crate) fn of(model: &MemoryStorage, seed: u64) -> Result<Self, StorageError> {
        let disk = SimDisk::new(seed);
        let members = model.snapshot()?.conf_state;
        let storage = open(&disk)?.create_group(1, members)?;
        let mut log = Self { disk, storage };
        let (first, end) = (model.first_index()?, model.last_index()?.next());
        let entries =
            if first < end { model.entries(first, end, u64::MAX)? } else { <_>::default() };
        let snapshot = Some(model.snapshot()?).filter(|snapshot| !snapshot.is_empty());
        let hard_state = Some(model.hard_state());
        log.write(&Batch { hard_state, snapshot: snapshot.map(Arc::new), entries })?;
        log.sync()?;
        Ok(log)
    }

    pub(crate) const fn storage(&self) -> &GroupStorage {
        &self.storage
    }

    pub(crate) fn write(&mut self, batch: &Batch) -> Result<(), StorageError> {
        let mut ready = Ready::default();
        ready.hard_state = batch.hard_state;
        ready.entries = batch.entries.clone();
        let stored = self.storage.snapshot()?.position.index;
        ready.snapshot = batch.snapshot.clone().filter(|snapshot| snapshot.index() > stored);
        Ok(self.storage.write(&ready)?)
    }

    pub(crate) fn sync(&self) -> Result<(), StorageError> {
        Ok(self.storage.folder().sync()?)
    }

    /// Stores a snapshot and compacts the log.
    pub(crate) fn compact(&self, snapshot: &Snapshot, base: u64) -> Result<(), StorageError> {
        let Snapshot { position, conf_state, data } = snapshot;
        let conf_state: ConfState = conf_state.clone();
        self.storage.create_snapshot(position.index, Some(conf_state), data)?;
        match self.storage.compact(raftcore::Index(base)).map_err(StorageError::from) {
            Err(StorageError::Compacted) | Ok(()) => self.sync(),
            Err(error) => Err(error),
        }
    }

    /// Simulates a power loss, optionally during a sync, and reopens the log.
    pub(crate) fn crash(&mut self, in_sync: bool) {
        if in_sync {
            self.disk.fail_power_at(self.disk.operations() + 1);
            let _ = self.sync();
        }
        self.disk = self.disk.restart(PowerLoss::WholeSectors);
        let folder = open(&self.disk).unwrap_or_else(|error| panic!("the log: {error}"));
        let storage = folder.group(1);
        self.storage = storage.unwrap_or_else(|error| panic!("the log: {error}"));
    }

    /// Whether the log has the same contents as the model.
    pub(crate) fn equals(&self, model: &MemoryStorage) -> Result<bool, StorageError> {
        let log = &self.storage;
        let (first, last) = (model.first_index()?, model.last_index()?);
        let entries = |storage: &dyn Storage| storage.entries(first, last.next(), u64::MAX);
        Ok((log.first_index()?, log.last_index()?) == (first, last)
            && log.initial_state()?.0 == model.hard_state()
            && log.snapshot()? == model.snapshot()?
            && log.term(first.prev())? == model.term(first.prev())?
            && (last < first || entries(log)? == entries(model)?))
    }
}
