//! An in-memory disk for tests and simulations, with power losses, a full disk and I/O errors.
//!
//! The simulated disk tracks two versions of each file: the data that reads return, and the data
//! that would survive a power loss. All randomness comes from a seed. It models a disk that writes
//! sectors of 512 bytes atomically but in any order, and a file system that may keep or lose each
//! unsynced change.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};

use crate::disk::{Disk, DiskFile};
use crate::record::BATCH_HEADER;
use crate::sector::{self, SECTOR};

/// What happens to unsynced writes when the power fails.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PowerLoss {
    /// Each unsynced sector is either kept or lost, independently of the others.
    WholeSectors,
    /// Like `WholeSectors`, but some sectors are only partly written.
    TornSectors,
}

/// A simulated disk with one folder. A clone is another handle to the same disk.
#[derive(Clone)]
pub struct SimDisk {
    inner: Arc<Inner>,
    /// Identifies the simulated power-on period in which this handle was created. After the disk
    /// restarts, older handles stop working.
    life: u64,
}

struct Inner {
    state: Mutex<State>,
    /// Notified when a blocked sync may continue.
    resumed: Condvar,
}

#[derive(Default)]
struct State {
    random: u64,
    life: u64,
    files: Vec<Contents>,
    names: BTreeMap<String, usize>,
    synced_names: BTreeMap<String, usize>,
    /// The directory operations since the last sync. One operation can change several names: a
    /// rename changes two. Each pair is a name and its new index in `files`, or `None` for a
    /// removed name.
    changed_names: Vec<Vec<(String, Option<usize>)>>,
    operations: u64,
    power_fails_at: Option<u64>,
    sync_fails_at: Option<(u64, io::ErrorKind)>,
    full_at: Option<u64>,
    capacity: Option<u64>,
    is_hung: bool,
}

#[derive(Default)]
struct Contents {
    /// The contents that reads return, including unsynced writes.
    bytes: Vec<u8>,
    /// The contents that are durable.
    synced: Vec<u8>,
    /// Sectors that were written since the last sync: an offset and the new bytes.
    unsynced: Vec<(usize, Vec<u8>)>,
}

impl Contents {
    fn put(bytes: &mut Vec<u8>, offset: usize, new: &[u8]) {
        if bytes.len() < offset + new.len() {
            // Append zeros instead of calling `Vec::resize`, which is slow in unoptimised builds.
            bytes.append(&mut vec![0; offset + new.len() - bytes.len()]);
        }
        bytes[offset..offset + new.len()].copy_from_slice(new);
    }

    fn write(&mut self, offset: usize, bytes: &[u8]) {
        Self::put(&mut self.bytes, offset, bytes);
        let first = SECTOR - offset % SECTOR;
        let (head, rest) = bytes.split_at(first.min(bytes.len()));
        self.unsynced.push((offset, head.to_vec()));
        let offsets = (offset + head.len()..).step_by(SECTOR);
        self.unsynced.extend(offsets.zip(rest.chunks(SECTOR).map(<[u8]>::to_vec)));
    }

    fn sync(&mut self) {
        for (offset, bytes) in self.unsynced.drain(..) {
            Self::put(&mut self.synced, offset, &bytes);
        }
    }

    /// Persists a random subset of the unsynced sectors, and discards the rest.
    fn lose_some(&mut self, random: &mut impl FnMut(u64) -> u64, loss: PowerLoss) {
        // Pick at random the percentage of unsynced sectors that survive, including none and all.
        let percent = [0, 5, 50, 95, 100][random(5) as usize];
        for (offset, bytes) in std::mem::take(&mut self.unsynced) {
            if random(100) < percent {
                let is_torn = loss == PowerLoss::TornSectors && random(4) == 0;
                let len = if is_torn { random(bytes.len() as u64) as usize } else { bytes.len() };
                Self::put(&mut self.synced, offset, &bytes[..len]);
            }
        }
    }
}

impl State {
    /// A random number below `limit` (splitmix64).
    fn random(&mut self, limit: u64) -> u64 {
        self.random = self.random.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut x = self.random;
        x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        (x ^ (x >> 31)) % limit.max(1)
    }

    fn used(&self) -> u64 {
        self.names.values().map(|&file| self.files[file].bytes.len() as u64).sum()
    }

    /// Counts an operation. Returns whether the power fails during it.
    fn begin(&mut self) -> bool {
        self.operations += 1;
        if self.full_at == Some(self.operations) {
            self.capacity = Some(self.used());
        }
        self.power_fails_at.is_some_and(|at| self.operations >= at)
    }

    /// The injected error, if the current sync should fail.
    fn sync_failure(&self) -> Option<io::Error> {
        let (at, error) = self.sync_fails_at?;
        (at == self.operations).then(|| error.into())
    }

    fn file(&self, name: &str) -> io::Result<usize> {
        self.names.get(name).copied().ok_or_else(|| io::ErrorKind::NotFound.into())
    }

    fn change_names(&mut self, change: Vec<(String, Option<usize>)>) {
        apply(&mut self.names, change.clone());
        self.changed_names.push(change);
    }
}

fn apply(names: &mut BTreeMap<String, usize>, change: Vec<(String, Option<usize>)>) {
    for (name, file) in change {
        match file {
            Some(file) => names.insert(name, file),
            None => names.remove(&name),
        };
    }
}

fn power_failed() -> io::Error {
    io::Error::other("the power has failed")
}

impl SimDisk {
    /// An empty disk.
    #[must_use]
    pub fn new(seed: u64) -> Self {
        let state = Mutex::new(State { random: seed, ..State::default() });
        Self { inner: Arc::new(Inner { state, resumed: Condvar::new() }), life: 0 }
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.inner.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn powered(&self) -> io::Result<MutexGuard<'_, State>> {
        let state = self.lock();
        let has_power =
            state.life == self.life && state.power_fails_at.is_none_or(|at| state.operations < at);
        if has_power { Ok(state) } else { Err(power_failed()) }
    }

    /// The number of modifying operations so far.
    #[must_use]
    pub fn operations(&self) -> u64 {
        self.lock().operations
    }

    /// Schedules a power loss during the operation with this number, counted from one.
    pub fn fail_power_at(&self, operation: u64) {
        self.lock().power_fails_at = Some(operation);
    }

    /// Makes the disk operation numbered `operation` fail, if it is a sync or a synced write. The
    /// data that it should have synced stays readable, but is lost at the next power loss even if
    /// later syncs succeed.
    pub fn fail_sync_at(&self, operation: u64, error: io::ErrorKind) {
        self.lock().sync_fails_at = Some((operation, error));
    }

    /// Makes the disk full from the operation with this number on, until
    /// [`set_capacity`](Self::set_capacity) is called.
    pub fn fill_up_at(&self, operation: u64) {
        self.lock().full_at = Some(operation);
    }

    /// Limits the total size of all files; `None` removes the limit.
    pub fn set_capacity(&self, bytes: Option<u64>) {
        self.lock().capacity = bytes;
    }

    /// The total size of all files.
    #[must_use]
    pub fn used(&self) -> u64 {
        self.lock().used()
    }

    /// Blocks all synced writes until this is called with `false`.
    pub fn hang(&self, is_hung: bool) {
        self.lock().is_hung = is_hung;
        self.inner.resumed.notify_all();
    }

    /// Flips a bit of a file, as a failing disk does.
    ///
    /// # Panics
    /// Panics if there is no such file or offset.
    pub fn flip_bit(&self, name: &str, offset: u64, bit: u32) {
        let mut state = self.lock();
        let file = state.names[name];
        let contents = &mut state.files[file];
        contents.bytes[offset as usize] ^= 1 << (bit % 8);
        contents.synced[offset as usize] ^= 1 << (bit % 8);
    }

    /// Writes a batch with any payload and valid checksums into a log file, as a faulty or
    /// malicious program could. `place` is the index of its first sector.
    ///
    /// # Errors
    /// Fails if there is no such file.
    pub fn forge_batch(
        &self,
        name: &str,
        place: u64,
        number: u64,
        records: &[u8],
    ) -> io::Result<()> {
        let bytes = BATCH_HEADER + records.len();
        let payload = [&(bytes as u32).to_le_bytes()[..], records].concat();
        let mut sectors = vec![0; sector::sectors_for(bytes) as usize * SECTOR];
        sector::encode(&payload, number, place, &mut sectors);
        self.open(name)?.write(place * SECTOR as u64, &sectors)
    }

    /// Simulates a power loss and returns the disk after the reboot. Older handles no longer work.
    #[must_use]
    pub fn restart(&self, loss: PowerLoss) -> Self {
        let mut state = self.lock();
        let state = &mut *state;
        let mut seed = State { random: state.random, ..State::default() };
        let mut random = |limit| seed.random(limit);
        let mut names = std::mem::take(&mut state.synced_names);
        let percent = [0, 50, 100][random(3) as usize];
        for change in state.changed_names.drain(..) {
            if random(100) < percent {
                apply(&mut names, change);
            }
        }
        for (file, contents) in state.files.iter_mut().enumerate() {
            if !names.values().any(|named| *named == file) {
                *contents = Contents::default();
            }
            contents.lose_some(&mut random, loss);
            contents.bytes.clone_from(&contents.synced);
        }
        state.random = seed.random;
        state.names.clone_from(&names);
        state.synced_names = names;
        state.life += 1;
        state.power_fails_at = None;
        state.sync_fails_at = None;
        state.operations = 0;
        Self { inner: self.inner.clone(), life: state.life }
    }

    /// A copy of the disk's current contents, all of which are durable in the copy.
    #[must_use]
    pub fn copy(&self) -> Self {
        self.copy_with(false)
    }

    /// A copy of the disk with only the synced data.
    #[doc(hidden)]
    #[must_use]
    pub fn copy_of_synced(&self) -> Self {
        self.copy_with(true)
    }

    fn copy_with(&self, only_synced: bool) -> Self {
        let state = self.lock();
        let copy = Self::new(state.random);
        let mut new = copy.lock();
        for (name, &file) in if only_synced { &state.synced_names } else { &state.names } {
            let Contents { bytes, synced, .. } = &state.files[file];
            let bytes = if only_synced { synced } else { bytes }.clone();
            let file = new.files.len();
            new.files.push(Contents { synced: bytes.clone(), bytes, unsynced: Vec::new() });
            new.names.insert(name.clone(), file);
        }
        new.synced_names = new.names.clone();
        drop(new);
        copy
    }
}

impl Disk for SimDisk {
    fn list(&self) -> io::Result<Vec<String>> {
        Ok(self.powered()?.names.keys().cloned().collect())
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let file = self.powered()?.file(name)?;
        Ok(Arc::new(SimFile { disk: self.clone(), file }))
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        let mut state = self.powered()?;
        let fails = state.begin();
        let file = state.files.len();
        state.files.push(Contents::default());
        state.change_names(vec![(name.to_owned(), Some(file))]);
        if fails { Err(power_failed()) } else { Ok(Arc::new(SimFile { disk: self.clone(), file })) }
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        let mut state = self.powered()?;
        let fails = state.begin();
        let file = state.file(from)?;
        state.change_names(vec![(from.to_owned(), None), (to.to_owned(), Some(file))]);
        if fails { Err(power_failed()) } else { Ok(()) }
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        let mut state = self.powered()?;
        let fails = state.begin();
        state.file(name)?;
        state.change_names(vec![(name.to_owned(), None)]);
        if fails { Err(power_failed()) } else { Ok(()) }
    }

    fn sync(&self) -> io::Result<()> {
        let mut state = self.powered()?;
        if state.begin() {
            return Err(power_failed());
        }
        if let Some(error) = state.sync_failure() {
            return Err(error);
        }
        state.synced_names = state.names.clone();
        state.changed_names.clear();
        Ok(())
    }

    fn random(&self) -> u64 {
        self.lock().random(u64::MAX)
    }

    fn free_bytes(&self) -> Option<u64> {
        let state = self.lock();
        state.capacity.map(|capacity| capacity.saturating_sub(state.used()))
    }
}

struct SimFile {
    disk: SimDisk,
    file: usize,
}

impl SimFile {
    /// Writes the bytes if the disk has space, and makes them durable if `is_synced`.
    fn change(&self, offset: u64, bytes: &[u8], is_synced: bool) -> io::Result<()> {
        let mut state = self.disk.powered()?;
        while is_synced && state.is_hung {
            let resumed = self.disk.inner.resumed.wait(state);
            state = resumed.unwrap_or_else(PoisonError::into_inner);
        }
        let fails = state.begin();
        let more =
            (offset + bytes.len() as u64).saturating_sub(state.files[self.file].bytes.len() as u64);
        if more > 0 && state.capacity.is_some_and(|capacity| state.used() + more > capacity) {
            return Err(io::ErrorKind::StorageFull.into());
        }
        let sync_failure = state.sync_failure().filter(|_| is_synced);
        state.files[self.file].write(offset as usize, bytes);
        if fails {
            return Err(power_failed());
        }
        if let Some(error) = sync_failure {
            let mut seed = State { random: state.random, ..State::default() };
            let random = &mut |limit| seed.random(limit);
            state.files[self.file].lose_some(random, PowerLoss::WholeSectors);
            state.random = seed.random;
            return Err(error);
        }
        if is_synced {
            state.files[self.file].sync();
        }
        Ok(())
    }
}

impl DiskFile for SimFile {
    fn bytes(&self) -> io::Result<u64> {
        Ok(self.disk.powered()?.files[self.file].bytes.len() as u64)
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        let state = self.disk.powered()?;
        let from = state.files[self.file].bytes.get(offset as usize..);
        let from = from.and_then(|from| from.get(..out.len()));
        out.copy_from_slice(from.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.change(offset, bytes, false)
    }

    fn write_synced(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.change(offset, bytes, true)
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        let old = self.bytes()?;
        if old < bytes {
            self.change(old, &vec![0; (bytes - old) as usize], true)?;
        }
        Ok(())
    }

    fn sync(&self) -> io::Result<()> {
        self.change(0, &[], true)
    }
}

impl std::fmt::Debug for SimDisk {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("SimDisk").field("operations", &self.operations()).finish_non_exhaustive()
    }
}
