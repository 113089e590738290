//! A data folder and its files on the real file system.

use std::fs::{self, File, OpenOptions};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use super::lock::{LOCK, lock_error, lock_for_writing};
use super::paths::{create_folder, private_file_options, sync_path};
use super::{retry, system};
use crate::background::Background;
use crate::buffer::AlignedBytes;
use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::fork::CloseOnFork;
use crate::process::this_process;
use crate::standard_streams::open_standard_streams;

/// The file through which the tool `raftcore` finds a running host. It is not part of the log.
pub const CONTROL_FILE: &str = "raftcore-control";

/// The file in which `raftcore-host` records which commands it is replaying after a crash. It is
/// not part of the log.
#[doc(hidden)]
pub const REPLAY_FILE: &str = "raftcore-replay";

/// The log drops a file from the page cache each time it has written this many bytes to it. The log
/// uses direct I/O, which is slower while any page of the file is cached. Pages get cached by
/// reads, for example at startup or during a backup. Dropping them on every write would deny
/// readers the benefit of the cache.
const DROP_CACHE_BYTES: u64 = 1 << 20;

/// A data folder on the real file system, as opposed to a simulated one.
#[derive(Debug)]
pub(crate) struct RealDisk {
    /// The folder's absolute path, which does not depend on the working directory.
    path: PathBuf,
    /// The form of the folder's path that error messages show.
    shown: PathBuf,
    /// A handle to the data folder. It is kept open so that syncing the folder needs no new file
    /// descriptor.
    directory: system::Directory,
    is_read_only: bool,
    lock: Option<CloseOnFork<File>>,
    process: OpeningProcess,
    background: Background,
}

/// Identifies the process that opened a data folder. It is used to stop a forked child from
/// changing its parent's log.
#[derive(Clone, Copy, Debug)]
struct OpeningProcess(u32);

impl OpeningProcess {
    fn this() -> Self {
        Self(this_process())
    }

    fn check(self) -> io::Result<()> {
        if self.0 == this_process() {
            return Ok(());
        }
        Err(io::Error::other(Error::new(ErrorKind::Forked)))
    }
}

impl RealDisk {
    /// Opens a folder exclusively, and creates it if it does not exist.
    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        let failed = |error| Error::io("", error);
        open_standard_streams().map_err(failed)?;
        if !path.as_os_str().is_empty() {
            create_folder(path).map_err(failed)?;
        }
        let mut disk = Self::unlocked(path, false)?;
        let lock = lock_for_writing(&disk.path.join(LOCK)).map_err(lock_error)?;
        disk.lock = Some(CloseOnFork::new(lock));
        // Check now that the data folder is writable. Without this check, a read-only folder would
        // cause an error only when the log creates its next file.
        system::check_writable(&disk.path).map_err(failed)?;
        sync_path(path).map_err(failed)?;
        Ok(disk)
    }

    /// Opens a data folder read-only. The folder must not be open for writing elsewhere.
    pub(crate) fn open_read_only(path: &Path) -> Result<Self, Error> {
        open_standard_streams().map_err(|error| Error::io("", error))?;
        let mut disk = Self::unlocked(path, true)?;
        disk.lock = match system::lock(&disk.path.join(LOCK), false) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            lock => Some(CloseOnFork::new(lock.map_err(lock_error)?)),
        };
        Ok(disk)
    }

    fn unlocked(given: &Path, is_read_only: bool) -> Result<Self, Error> {
        if given.as_os_str().is_empty() {
            return Err(Error::new(ErrorKind::Io).because("the path of the folder is empty"));
        }
        let failed = |error| Error::io("", error);
        let path = retry(|| system::resolve(given)).map_err(failed)?;
        let directory = retry(|| system::Directory::open(&path)).map_err(failed)?;
        let shown = if given.is_absolute() { given.to_owned() } else { path.clone() };
        let process = OpeningProcess::this();
        let background = Background::default();
        Ok(Self { path, shown, directory, is_read_only, lock: None, process, background })
    }

    /// The path of a file. Fails if the open folder was moved or replaced.
    fn path_of(&self, name: &str) -> io::Result<PathBuf> {
        if retry(|| self.directory.is_at(&self.path))? {
            return Ok(self.path.join(name));
        }
        Err(io::Error::other("the folder was moved or replaced while it was open"))
    }

    fn file(&self, name: &str, options: &OpenOptions) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.path_of(name)?;
        open_standard_streams()?;
        let file = options.open(&path)?;
        // Only log files use direct I/O, so other files need no second descriptor.
        let is_direct = !self.is_read_only && name.ends_with(".log");
        let direct = if is_direct { system::open_direct(&path)? } else { None };
        let has_synced_writes = direct.as_ref().is_some_and(system::has_synced_writes);
        Ok(Arc::new(RealFile { file, direct, has_synced_writes, process: self.process }))
    }
}

impl Drop for RealDisk {
    fn drop(&mut self) {
        // Unlock explicitly, because closing the lock file may not release the lock: a child
        // started by `posix_spawn` keeps the file open until it calls `exec`.
        if self.process.check().is_ok()
            && let Some(lock) = &self.lock
        {
            system::unlock(lock);
        }
    }
}

impl Disk for RealDisk {
    fn list(&self) -> io::Result<Vec<String>> {
        retry(|| -> io::Result<_> {
            let names = fs::read_dir(&self.path)?.map(|entry| {
                let name = entry?.file_name();
                Ok(name.to_string_lossy().into_owned())
            });
            let is_other = |name: &str| [LOCK, CONTROL_FILE, REPLAY_FILE].contains(&name);
            names.filter(|name| !matches!(name, Ok(name) if is_other(name))).collect()
        })
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.file(name, OpenOptions::new().read(true).write(!self.is_read_only))
    }

    fn open_for_reading(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        open_standard_streams()?;
        let file = retry(|| self.directory.open_for_reading(&self.path, name))?;
        Ok(Arc::new(RealFile {
            file,
            direct: None,
            has_synced_writes: false,
            process: self.process,
        }))
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.process.check()?;
        self.file(name, private_file_options().read(true).write(true).create(true).truncate(true))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.process.check()?;
        let from = self.path_of(from)?;
        let to = self.path.join(to);
        retry(|| fs::rename(&from, &to))?;
        system::sync_name(&to)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.process.check()?;
        let path = self.path_of(name)?;
        retry(|| fs::remove_file(&path))
    }

    fn sync(&self) -> io::Result<()> {
        self.directory.sync()
    }

    fn path(&self) -> Option<&Path> {
        Some(&self.shown)
    }

    fn free_bytes(&self) -> Option<u64> {
        self.directory.free_bytes()
    }

    fn subfolder(&self, name: &str) -> Option<io::Result<Arc<dyn Disk>>> {
        let open = || -> io::Result<Arc<dyn Disk>> {
            let disk = Self::open(&self.path_of(name)?).map_err(Error::into_io)?;
            // An interrupted earlier call may have created the subfolder without syncing it.
            self.sync()?;
            Ok(Arc::new(disk))
        };
        Some(open())
    }

    fn link(&self, name: &str, subfolder: &str) -> io::Result<()> {
        fs::hard_link(self.path_of(name)?, self.path.join(subfolder).join(name))
    }

    fn random(&self) -> u64 {
        // `RandomState` is seeded by the operating system's random source.
        RandomState::new().hash_one(std::process::id())
    }

    fn allows_threads(&self) -> bool {
        true
    }

    fn spawn(&self, work: Box<dyn FnOnce() + Send>) {
        // If no thread can be started, `work` is dropped without running. The log detects that, and
        // does the work synchronously.
        self.background.spawn(work);
    }
}

struct RealFile {
    file: File,
    /// A second descriptor of the file for direct I/O, if the file system supports that.
    direct: Option<File>,
    /// Whether a write to `direct` can be durable without a further sync.
    has_synced_writes: bool,
    process: OpeningProcess,
}

impl RealFile {
    /// Writes whole blocks, with direct I/O if possible. `is_synced` requests a synchronous write,
    /// which only direct I/O provides. Returns true if the write was synchronous, so that the
    /// blocks are durable without a further sync.
    fn write_aligned(&self, offset: u64, bytes: &[u8], is_synced: bool) -> io::Result<bool> {
        let written = match &self.direct {
            Some(direct) => system::write_direct(direct, bytes, offset, is_synced)?,
            None => 0,
        };
        if written < bytes.len() {
            system::write_at(&self.file, &bytes[written..], offset + written as u64)?;
            return Ok(false);
        }
        Ok(is_synced)
    }
}

impl DiskFile for RealFile {
    fn bytes(&self) -> io::Result<u64> {
        Ok(retry(|| self.file.metadata())?.len())
    }

    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()> {
        system::read_at(&self.file, out, offset)
    }

    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.process.check()?;
        system::write_at(&self.file, bytes, offset)
    }

    fn write_synced(&self, offset: u64, bytes: &[u8]) -> io::Result<()> {
        self.process.check()?;
        if offset % DROP_CACHE_BYTES + bytes.len() as u64 >= DROP_CACHE_BYTES
            && let Some(direct) = &self.direct
        {
            system::drop_cache(direct);
        }
        if self.write_aligned(offset, bytes, self.has_synced_writes)? {
            return Ok(());
        }
        system::sync(&self.file, File::sync_data)
    }

    fn reserve(&self, bytes: u64) -> io::Result<()> {
        self.process.check()?;
        system::reserve(&self.file, bytes)
    }

    fn allocate(&self, bytes: u64) -> io::Result<()> {
        let old = self.bytes()?;
        if old >= bytes {
            return Ok(());
        }
        self.reserve(bytes)?;
        // Fill the new space with zeros. The first write to preallocated space also changes file
        // system metadata, which would slow down a later sync of the log.
        let mut buffer = AlignedBytes::new();
        let zeros = buffer.zeros(1 << 20)?;
        let mut offset = old;
        while offset < bytes {
            let part = (bytes - offset).min(zeros.len() as u64) as usize;
            self.write_aligned(offset, &zeros[..part], false)?;
            offset += part as u64;
        }
        system::sync(&self.file, File::sync_all)
    }

    fn sync(&self) -> io::Result<()> {
        self.process.check()?;
        system::sync(&self.file, File::sync_all)
    }
}
