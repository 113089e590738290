//! The real disk, and all that differs between Linux, macOS and Windows.

use std::collections::BTreeSet;
use std::fs::{self, File, OpenOptions};
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use memmap2::MmapMut;

use crate::background::Background;
use crate::buffer::AlignedBytes;
use crate::disk::{Disk, DiskFile};
use crate::error::{Error, ErrorKind};
use crate::fork::CloseOnFork;
use crate::process::this_process;

/// A page-aligned buffer.
pub(crate) fn map_memory(len: usize) -> io::Result<MmapMut> {
    let memory = MmapMut::map_anon(len)?;
    system::prefer_huge_pages(&memory);
    Ok(memory)
}

/// The lock file. The process that holds its lock has the folder open.
const LOCK: &str = "lock";

/// The file by which the tool `raftcore` finds a running host. It is no part of the log.
pub const CONTROL_FILE: &str = "raftcore-control";

/// The file in which a host notes the commands that it replays. It is no part of the log.
#[doc(hidden)]
pub const REPLAY_FILE: &str = "raftcore-replay";

/// How often, and with which pause, a log tries to get the lock from processes that only read.
const LOCK_ATTEMPTS: u32 = 500;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// A direct write costs more while any page of its file is in the page cache, as after a start or
/// a backup. So a write that reaches a multiple of this offset drops these pages. Readers keep them
/// in between.
const DROP_CACHE_BYTES: u64 = 1 << 20;

/// A folder of the file system.
#[derive(Debug)]
pub(crate) struct RealDisk {
    /// Absolute, so that it does not depend on the working directory.
    path: PathBuf,
    /// The folder's path in error messages.
    shown: PathBuf,
    /// Kept open, so that a sync of the names needs no new descriptor.
    directory: system::Directory,
    is_read_only: bool,
    lock: Option<CloseOnFork<File>>,
    process: OpeningProcess,
    background: Background,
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
        Err(io::Error::other(Error::new(ErrorKind::Forked)))
    }
}

/// Repeats a call that a signal interrupted. The standard library does so only for some.
fn retry<T, E: Into<io::Error>>(mut call: impl FnMut() -> Result<T, E>) -> io::Result<T> {
    loop {
        match call().map_err(Into::into) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

/// Whether the process or the system is out of descriptors or memory for the moment.
pub(crate) fn is_exhaustion(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::OutOfMemory || system::is_out_of_descriptors(error)
}

/// How the lock file is opened. Only a log creates it.
fn lock_options(writes: bool) -> OpenOptions {
    let mut options = OpenOptions::new();
    options.read(!writes).write(writes).create(writes).truncate(false);
    options
}

fn lock_error(error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::WouldBlock => Error { kind: ErrorKind::Locked, ..Error::io("", error) },
        _ => Error::io(LOCK, error),
    }
}

/// Takes the lock for a log. It waits for readers, so that a look at a folder does not make its
/// program fail to start. Another log is an error at once.
fn lock_for_writing(path: &Path) -> io::Result<File> {
    for _ in 1..LOCK_ATTEMPTS {
        match system::lock(path, true) {
            Err(error) if error.kind() == io::ErrorKind::WouldBlock && !has_writer(path)? => {
                std::thread::sleep(LOCK_PAUSE);
            }
            lock => return lock,
        }
    }
    system::lock(path, true)
}

fn has_writer(lock: &Path) -> io::Result<bool> {
    match system::lock(lock, false) {
        Ok(file) => system::unlock(&file),
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Ok(true),
        Err(error) if error.kind() == io::ErrorKind::NotFound => {}
        Err(error) => return Err(error),
    }
    Ok(false)
}

/// Whether a log has this folder open. It holds a reader's lock for a moment.
pub fn is_in_use(folder: &Path) -> io::Result<bool> {
    has_writer(&folder.join(LOCK))
}

impl RealDisk {
    /// Opens a folder for one log alone, and creates it if it does not exist.
    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        let failed = |error| Error::io("", error);
        if !path.as_os_str().is_empty() {
            create_folder(path).map_err(failed)?;
        }
        let mut disk = Self::unlocked(path, false)?;
        let lock = lock_for_writing(&disk.path.join(LOCK)).map_err(lock_error)?;
        disk.lock = Some(CloseOnFork::new(lock));
        // Otherwise the log would work until it needs its next file.
        system::check_writable(&disk.path).map_err(failed)?;
        sync_path(path).map_err(failed)?;
        Ok(disk)
    }

    /// Opens a folder that no log has open, without changing anything in it.
    pub(crate) fn open_read_only(path: &Path) -> Result<Self, Error> {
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

    /// The path of a file. Fails if another folder has taken the place of the open one.
    fn path_of(&self, name: &str) -> io::Result<PathBuf> {
        if retry(|| self.directory.is_at(&self.path))? {
            return Ok(self.path.join(name));
        }
        Err(io::Error::other("the folder was moved or replaced while it was open"))
    }

    fn file(&self, name: &str, options: &OpenOptions) -> io::Result<Arc<dyn DiskFile>> {
        let path = self.path_of(name)?;
        let file = options.open(&path)?;
        // Only the log is written directly. Other files do without the second descriptor.
        let is_direct = !self.is_read_only && name.ends_with(".log");
        let direct = if is_direct { system::open_direct(&path)? } else { None };
        Ok(Arc::new(RealFile { file, direct, process: self.process }))
    }
}

impl Drop for RealDisk {
    fn drop(&mut self) {
        // Closing the file is not enough: a child of `posix_spawn` has it open until its `exec`.
        if self.process.check().is_ok()
            && let Some(lock) = &self.lock
        {
            system::unlock(lock);
        }
    }
}

/// Makes the names durable that lead to a folder: its own, those above it, and those of links.
/// Whoever has made or moved one of them may have ended without a sync.
pub fn sync_path(folder: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    let paths = [retry(|| system::resolve(folder))?, std::path::absolute(folder)?];
    let above: BTreeSet<&Path> = paths.iter().flat_map(|path| path.ancestors().skip(1)).collect();
    for path in above {
        let synced = retry(|| system::Directory::open(path)).and_then(|it| it.sync());
        match synced.as_ref().map_err(io::Error::kind) {
            // The folders above may be closed to this user, or on other file systems.
            Err(InvalidInput | PermissionDenied | ReadOnlyFilesystem | Unsupported) => {}
            _ => synced?,
        }
    }
    Ok(())
}

/// Creates a folder and those above it.
fn create_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    path.parent().filter(|parent| *parent != Path::new("")).map_or(Ok(()), create_folder)?;
    match retry(|| fs::create_dir(path)) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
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

    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>> {
        self.process.check()?;
        self.file(name, OpenOptions::new().read(true).write(true).create(true).truncate(true))
    }

    fn rename(&self, from: &str, to: &str) -> io::Result<()> {
        self.process.check()?;
        let (from, to) = (self.path_of(from)?, self.path.join(to));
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
            // An interrupted call may have created it.
            self.sync()?;
            Ok(Arc::new(disk))
        };
        Some(open())
    }

    fn link(&self, name: &str, subfolder: &str) -> io::Result<()> {
        fs::hard_link(self.path_of(name)?, self.path.join(subfolder).join(name))
    }

    fn random(&self) -> u64 {
        // Its keys come from the operating system's randomness.
        RandomState::new().hash_one(std::process::id())
    }

    fn spawn(&self, work: Box<dyn FnOnce() + Send>) {
        // If no thread can be started, the work is dropped and the log does it itself.
        self.background.spawn(work);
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
        if self.write_aligned(offset, bytes, true)? {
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
        system::sync(&self.file, File::sync_all)
    }

    fn sync(&self) -> io::Result<()> {
        self.process.check()?;
        system::sync(&self.file, File::sync_all)
    }
}

#[cfg(unix)]
mod system {
    use std::fs::{File, OpenOptions};
    use std::io;
    use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
    use std::path::{Path, PathBuf};

    use rustix::fs::{Access, AtFlags, CWD, FlockOperation, OFlags};
    use rustix::io::Errno;

    use super::{lock_options, retry};

    /// Opens a file and locks it until it is closed. A reader's lock is shared: NFS grants an
    /// exclusive one only on a file that is open for writing.
    pub(super) fn lock(path: &Path, writes: bool) -> io::Result<File> {
        let file = lock_options(writes).open(path)?;
        let operation = if writes {
            FlockOperation::NonBlockingLockExclusive
        } else {
            FlockOperation::NonBlockingLockShared
        };
        retry(|| rustix::fs::flock(&file, operation))?;
        Ok(file)
    }

    pub(super) fn unlock(file: &File) {
        // If this fails, the lock ends with the last process that has the file open.
        let _ = retry(|| rustix::fs::flock(file, FlockOperation::Unlock));
    }

    /// An absolute path without symbolic links.
    pub(super) fn resolve(path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    /// Fails if no file can be created in the folder. Sandboxes may refuse the question itself.
    pub(super) fn check_writable(path: &Path) -> io::Result<()> {
        match rustix::fs::accessat(CWD, path, Access::WRITE_OK, AtFlags::EACCESS) {
            Err(error @ (Errno::ACCESS | Errno::ROFS)) => Err(error.into()),
            _ => Ok(()),
        }
    }

    pub(super) fn is_out_of_descriptors(error: &io::Error) -> bool {
        matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
    }

    /// Syncs a file by this call of the standard library, which is `F_FULLFSYNC` on macOS.
    pub(super) fn sync(file: &File, call: fn(&File) -> io::Result<()>) -> io::Result<()> {
        if cfg!(target_vendor = "apple") { sync_or_fsync(file, call) } else { call(file) }
    }

    /// SMB, WebDAV and FUSE volumes lack `F_FULLFSYNC`, and each says so with another code. `fsync`
    /// is the most that they offer. Any other failure stays one: a second sync could hide it.
    fn sync_or_fsync(file: &File, full_sync: fn(&File) -> io::Result<()>) -> io::Result<()> {
        let unsupported = [Errno::NOTSUP, Errno::OPNOTSUPP, Errno::NOTTY, Errno::INVAL];
        match full_sync(file) {
            Err(error)
                if Errno::from_io_error(&error).is_some_and(|it| unsupported.contains(&it)) =>
            {
                retry(|| rustix::fs::fsync(file))
            }
            result => result,
        }
    }

    /// An open folder.
    #[derive(Debug)]
    pub(super) struct Directory(File);

    impl Directory {
        pub(super) fn open(path: &Path) -> io::Result<Self> {
            let flags = OFlags::DIRECTORY.bits() as i32;
            OpenOptions::new().read(true).custom_flags(flags).open(path).map(Self)
        }

        /// Whether the path still leads to this folder.
        pub(super) fn is_at(&self, path: &Path) -> io::Result<bool> {
            let (open, named) = (self.0.metadata()?, path.metadata()?);
            Ok((open.dev(), open.ino()) == (named.dev(), named.ino()))
        }

        pub(super) fn sync(&self) -> io::Result<()> {
            sync(&self.0, File::sync_all)
        }

        /// Some file systems in user space report no size at all.
        pub(super) fn free_bytes(&self) -> Option<u64> {
            let volume = retry(|| rustix::fs::fstatvfs(&self.0)).ok()?;
            let free = volume.f_bavail.saturating_mul(volume.f_frsize).min(u64::MAX / 4);
            (volume.f_blocks > 0).then_some(free)
        }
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

        use crate::platform::{is_exhaustion, retry};

        /// `None` where the file system has no direct writes, as tmpfs before Linux 6.6.
        pub(in super::super) fn open_direct(path: &Path) -> io::Result<Option<File>> {
            let flags = OFlags::DIRECT.bits() as i32;
            match OpenOptions::new().write(true).custom_flags(flags).open(path) {
                // The file would stay slow for as long as the log reuses it.
                Err(error) if is_exhaustion(&error) => Err(error),
                opened => Ok(opened.ok()),
            }
        }

        /// Takes the file out of the page cache. Pages that are not on the disk yet stay.
        pub(in super::super) fn drop_cache(file: &File) {
            let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
        }

        /// The system's settings decide whether huge pages are used.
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
            retry(|| match rustix::io::pwritev2(file, &[IoSlice::new(bytes)], offset, flags) {
                Err(Errno::INVAL | Errno::OPNOTSUPP | Errno::NOSYS) => Ok(0),
                written => written,
            })
        }

        /// Fails at once when the disk has no space left. Where nothing can be reserved, the
        /// writes that follow find out. The length of the file stays.
        pub(in super::super) fn reserve(file: &File, bytes: u64) -> io::Result<()> {
            retry(|| match rustix::fs::fallocate(file, FallocateFlags::KEEP_SIZE, 0, bytes) {
                Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => Ok(()),
                reserved => reserved,
            })
        }
    }

    #[cfg(test)]
    mod tests {
        use super::*;

        #[test]
        fn only_a_full_sync_that_is_not_supported_becomes_a_plain_one() {
            let folder = File::open(std::env::temp_dir()).unwrap();
            sync_or_fsync(&folder, |_| Err(Errno::NOTSUP.into())).unwrap();
            sync_or_fsync(&folder, |_| Err(Errno::NOTTY.into())).unwrap();
            sync_or_fsync(&folder, |_| Err(Errno::INVAL.into())).unwrap();
            sync_or_fsync(&folder, |_| Err(Errno::IO.into())).unwrap_err();
        }
    }
}

#[cfg(windows)]
mod system {
    use std::fs::{File, OpenOptions};
    use std::io;
    use std::os::windows::fs::{FileExt, OpenOptionsExt};
    use std::path::{Path, PathBuf};

    pub(super) use super::plain::{
        drop_cache, open_direct, prefer_huge_pages, reserve, write_direct,
    };

    /// Opens a file that no other process can open for writing until it is closed. A backup program
    /// can still read it.
    pub(super) fn lock(path: &Path, writes: bool) -> io::Result<File> {
        const FILE_SHARE_READ: u32 = 1;
        const ERROR_SHARING_VIOLATION: i32 = 32;
        super::lock_options(writes).share_mode(FILE_SHARE_READ).open(path).map_err(|error| {
            match error.raw_os_error() {
                Some(ERROR_SHARING_VIOLATION) => io::ErrorKind::WouldBlock.into(),
                _ => error,
            }
        })
    }

    /// No other process can have it open.
    pub(super) fn unlock(_: &File) {}

    /// `canonicalize` fails on some drives.
    pub(super) fn resolve(path: &Path) -> io::Result<PathBuf> {
        std::path::absolute(path)
    }

    /// Only an attempt to create a file can tell.
    pub(super) fn check_writable(_: &Path) -> io::Result<()> {
        Ok(())
    }

    pub(super) fn is_out_of_descriptors(error: &io::Error) -> bool {
        const ERROR_TOO_MANY_OPEN_FILES: i32 = 4;
        const ERROR_NO_SYSTEM_RESOURCES: i32 = 1450;
        matches!(error.raw_os_error(), Some(ERROR_TOO_MANY_OPEN_FILES | ERROR_NO_SYSTEM_RESOURCES))
    }

    pub(super) fn sync(file: &File, call: fn(&File) -> io::Result<()>) -> io::Result<()> {
        call(file)
    }

    /// A folder needs no handle here.
    #[derive(Debug)]
    pub(super) struct Directory;

    impl Directory {
        pub(super) fn open(_: &Path) -> io::Result<Self> {
            Ok(Self)
        }

        /// Windows does not rename a folder with open files.
        pub(super) fn is_at(&self, _: &Path) -> io::Result<bool> {
            Ok(true)
        }

        /// The standard library cannot tell.
        pub(super) fn free_bytes(&self) -> Option<u64> {
            None
        }

        /// Windows cannot sync a folder. A file's name is durable once the file is synced, and
        /// removed files stay removed in the order in which that was logged.
        pub(super) fn sync(&self) -> io::Result<()> {
            Ok(())
        }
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

    pub(super) fn open_direct(_: &Path) -> io::Result<Option<File>> {
        Ok(None)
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
