//! The real disk, and all that differs between Linux, macOS and Windows.

use std::fs::{self, File, OpenOptions};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use memmap2::MmapMut;

use crate::buffer::AlignedBytes;
use crate::disk::{Disk, DiskFile};
use crate::process::this_process;

/// Memory of its own pages.
pub(crate) fn map_memory(len: usize) -> io::Result<MmapMut> {
    let memory = MmapMut::map_anon(len)?;
    system::prefer_huge_pages(&memory);
    Ok(memory)
}

/// Whoever has this file locked has the folder open.
const LOCK: &str = "lock";

/// A direct write costs more while any page of its file is in the page cache, as after a start or
/// a backup. So a write that reaches a multiple of this offset drops these pages. Readers keep them
/// in between.
const DROP_CACHE_BYTES: u64 = 1 << 20;

/// A folder of the file system.
#[derive(Debug)]
pub(crate) struct RealDisk {
    path: PathBuf,
    is_read_only: bool,
    lock: Option<File>,
    process: OpeningProcess,
}

/// The process that opened a folder. A forked child must not change its parent's log.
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
        Err(io::Error::other(crate::Error::new(crate::ErrorKind::Forked)))
    }
}

impl RealDisk {
    /// Opens a folder for one log alone, and creates it if it does not exist.
    pub(crate) fn open(path: &Path) -> io::Result<Self> {
        create_folder(path)?;
        let lock = system::lock(
            OpenOptions::new().write(true).create(true).truncate(false),
            &path.join(LOCK),
        )?;
        let (path, process) = (path.to_owned(), OpeningProcess::this());
        Ok(Self { path, is_read_only: false, lock: Some(lock), process })
    }

    /// Opens a folder that no log has open, without changing anything in it.
    pub(crate) fn open_read_only(path: &Path) -> io::Result<Self> {
        fs::read_dir(path)?;
        let lock = match system::lock(OpenOptions::new().read(true), &path.join(LOCK)) {
            Ok(lock) => Some(lock),
            Err(error) if error.kind() == io::ErrorKind::NotFound => None,
            Err(error) => return Err(error),
        };
        let (path, process) = (path.to_owned(), OpeningProcess::this());
        Ok(Self { path, is_read_only: true, lock, process })
    }

    fn file(&self, name: &str, options: &OpenOptions) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.path.join(name);
        let file = options.open(&path)?;
        let direct = if self.is_read_only { None } else { system::open_direct(&path) };
        Ok(Arc::new(RealFile { file, direct, process: self.process }))
    }
}

impl Drop for RealDisk {
    fn drop(&mut self) {
        // Closing the file is not enough: a forked child that still runs has it open, too.
        if self.process.check().is_ok()
            && let Some(lock) = &self.lock
        {
            system::unlock(lock);
        }
    }
}

/// Creates a folder and those above it, each synced in the folder that it is in.
fn create_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parent = match path.parent() {
        Some(parent) if parent != Path::new("") => parent,
        _ => Path::new("."),
    };
    create_folder(parent)?;
    match fs::create_dir(path) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => return Err(error),
        _ => {}
    }
    system::sync_folder(parent)
}

impl Disk for RealDisk {
    fn list(&self) -> io::Result<Vec<String>> {
        let names = fs::read_dir(&self.path)?.map(|entry| {
            let name = entry?.file_name();
            Ok(name.to_string_lossy().into_owned())
        });
        names.filter(|name| !matches!(name, Ok(name) if name == LOCK)).collect()
    }

    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.file(name, OpenOptions::new().read(true).write(!self.is_read_only))
    }

    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.process.check()?;
        self.file(name, OpenOptions::new().read(true).write(true).create(true).truncate(true))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.process.check()?;
        let to = self.path.join(to);
        fs::rename(self.path.join(from), &to)?;
        system::sync_name(&to)
    }

    fn remove(&self, name: &str) -> io::Result<()> {
        self.process.check()?;
        fs::remove_file(self.path.join(name))
    }

    fn sync(&self) -> io::Result<()> {
        system::sync_folder(&self.path)
    }

    fn random(&self) -> u64 {
        // Its keys come from the operating system's randomness.
        RandomState::new().hash_one(std::process::id())
    }

    fn spawn(&self, work: Box<dyn FnOnce() + Send>) {
        // Without a thread the work is dropped, and the log does it itself.
        let _ = std::thread::Builder::new().name("raftcore-log".to_owned()).spawn(work);
    }
}

struct RealFile {
    file: File,
    /// The same file for writes that bypass the page cache, where the file system allows them.
    direct: Option<File>,
    process: OpeningProcess,
}

impl RealFile {
    /// Writes whole blocks, past the page cache where that is possible. Returns whether they are
    /// durable, which they are only if that was asked for.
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
        Ok(self.file.metadata()?.len())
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
        if self.write_aligned(offset, bytes, true)? { Ok(()) } else { self.file.sync_data() }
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
        // Space that is reserved and not yet written costs a change of the file system's own data
        // at the first write, and so a slower sync.
        let mut buffer = AlignedBytes::new();
        let zeros = buffer.zeros(1 << 20)?;
        let mut offset = old;
        while offset < bytes {
            let part = (bytes - offset).min(zeros.len() as u64) as usize;
            self.write_aligned(offset, &zeros[..part], false)?;
            offset += part as u64;
        }
        self.file.sync_all()
    }

    fn sync(&self) -> io::Result<()> {
        self.process.check()?;
        self.file.sync_all()
    }
}

#[cfg(unix)]
mod system {
    use std::fs::{File, OpenOptions};
    use std::io;
    use std::os::unix::fs::FileExt;
    use std::path::Path;

    use rustix::fs::FlockOperation;

    /// Opens a file and locks it until it is closed.
    pub(super) fn lock(options: &OpenOptions, path: &Path) -> io::Result<File> {
        let file = options.open(path)?;
        rustix::fs::flock(&file, FlockOperation::NonBlockingLockExclusive)?;
        Ok(file)
    }

    pub(super) fn unlock(file: &File) {
        // If this fails, the lock ends with the last process that has the file open.
        let _ = rustix::fs::flock(file, FlockOperation::Unlock);
    }

    pub(super) fn sync_folder(path: &Path) -> io::Result<()> {
        File::open(path)?.sync_all()
    }

    /// Syncing the folder is enough.
    #[allow(clippy::unnecessary_wraps, reason = "on Windows it can fail")]
    pub(super) const fn sync_name(_: &Path) -> io::Result<()> {
        Ok(())
    }

    pub(super) fn read_at(file: &File, out: &mut [u8], offset: u64) -> io::Result<()> {
        file.read_exact_at(out, offset)
    }

    pub(super) fn write_at(file: &File, bytes: &[u8], offset: u64) -> io::Result<()> {
        file.write_all_at(bytes, offset)
    }

    #[cfg(target_os = "linux")]
    pub(super) use linux::{drop_cache, open_direct, prefer_huge_pages, reserve, write_direct};

    #[cfg(not(target_os = "linux"))]
    pub(super) use super::plain::{
        drop_cache, open_direct, prefer_huge_pages, reserve, write_direct,
    };

    #[cfg(target_os = "linux")]
    mod linux {
        use std::fs::{File, OpenOptions};
        use std::io::{self, IoSlice};
        use std::os::unix::fs::OpenOptionsExt;
        use std::path::Path;

        use memmap2::{Advice, MmapMut};
        use rustix::fs::{FallocateFlags, OFlags};
        use rustix::io::{Errno, ReadWriteFlags};

        /// `None` where the file system has no direct writes, as tmpfs before Linux 6.6.
        pub(in super::super) fn open_direct(path: &Path) -> Option<File> {
            let flags = OFlags::DIRECT.bits() as i32;
            OpenOptions::new().write(true).custom_flags(flags).open(path).ok()
        }

        /// Takes the file out of the page cache. Pages that are not on the disk yet stay.
        pub(in super::super) fn drop_cache(file: &File) {
            let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
        }

        /// Whether there are huge pages is up to the system's settings.
        pub(in super::super) fn prefer_huge_pages(memory: &MmapMut) {
            let _ = memory.advise(Advice::HugePage);
        }

        /// Writes past the page cache and, if asked to, waits in the same call until it is durable.
        /// Returns how much was written: nothing where the file system wants another alignment.
        pub(in super::super) fn write_direct(
            file: &File,
            bytes: &[u8],
            offset: u64,
            is_synced: bool,
        ) -> io::Result<usize> {
            let flags = if is_synced { ReadWriteFlags::DSYNC } else { ReadWriteFlags::empty() };
            match rustix::io::pwritev2(file, &[IoSlice::new(bytes)], offset, flags) {
                Err(Errno::INVAL | Errno::OPNOTSUPP | Errno::NOSYS) => Ok(0),
                written => Ok(written?),
            }
        }

        /// Fails at once when the disk has no space left. Where nothing can be reserved, the
        /// writes that follow find out. The length of the file stays.
        pub(in super::super) fn reserve(file: &File, bytes: u64) -> io::Result<()> {
            match rustix::fs::fallocate(file, FallocateFlags::KEEP_SIZE, 0, bytes) {
                Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => Ok(()),
                reserved => Ok(reserved?),
            }
        }
    }
}

#[cfg(windows)]
mod system {
    use std::fs::{File, OpenOptions};
    use std::io;
    use std::os::windows::fs::{FileExt, OpenOptionsExt};
    use std::path::Path;

    pub(super) use super::plain::{
        drop_cache, open_direct, prefer_huge_pages, reserve, write_direct,
    };

    /// Opens a file that nobody else can open for writing until it is closed. Who copies the folder
    /// can read it.
    pub(super) fn lock(options: &OpenOptions, path: &Path) -> io::Result<File> {
        const FILE_SHARE_READ: u32 = 1;
        const ERROR_SHARING_VIOLATION: i32 = 32;
        options.clone().share_mode(FILE_SHARE_READ).open(path).map_err(|error| {
            match error.raw_os_error() {
                Some(ERROR_SHARING_VIOLATION) => io::ErrorKind::WouldBlock.into(),
                _ => error,
            }
        })
    }

    /// No other process can have it open.
    pub(super) fn unlock(_: &File) {}

    /// Windows cannot sync a folder. A file's name is durable once the file is synced, and removed
    /// files stay removed in the order in which that was logged.
    pub(super) fn sync_folder(_: &Path) -> io::Result<()> {
        Ok(())
    }

    /// Makes the new name of a file durable.
    pub(super) fn sync_name(path: &Path) -> io::Result<()> {
        OpenOptions::new().write(true).open(path)?.sync_all()
    }

    pub(super) fn read_at(file: &File, mut out: &mut [u8], mut offset: u64) -> io::Result<()> {
        while !out.is_empty() {
            let read = file.seek_read(out, offset)?;
            if read == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            out = &mut out[read..];
            offset += read as u64;
        }
        Ok(())
    }

    pub(super) fn write_at(file: &File, mut bytes: &[u8], mut offset: u64) -> io::Result<()> {
        while !bytes.is_empty() {
            let written = file.seek_write(bytes, offset)?;
            bytes = &bytes[written..];
            offset += written as u64;
        }
        Ok(())
    }
}

/// Where there are no direct writes, each write is followed by a sync.
#[cfg(not(target_os = "linux"))]
mod plain {
    use std::fs::File;
    use std::io;
    use std::path::Path;

    use memmap2::MmapMut;

    pub(super) fn open_direct(_: &Path) -> Option<File> {
        None
    }

    pub(super) const fn drop_cache(_: &File) {}

    pub(super) const fn prefer_huge_pages(_: &MmapMut) {}

    pub(super) fn write_direct(_: &File, _: &[u8], _: u64, _: bool) -> io::Result<usize> {
        Ok(0)
    }

    pub(super) fn reserve(_: &File, _: u64) -> io::Result<()> {
        Ok(())
    }
}
