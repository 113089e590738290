//! The real disk, and all code that differs between Linux, macOS and Windows.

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

/// Allocates a page-aligned buffer of `len` bytes.
pub(crate) fn map_memory(len: usize) -> io::Result<MmapMut> {
    let memory = MmapMut::map_anon(len)?;
    system::prefer_huge_pages(&memory);
    Ok(memory)
}

/// The name of the lock file. A process holds an exclusive lock on it while it has the data folder
/// open for writing.
const LOCK: &str = "lock";

/// The file through which the tool `raftcore` finds a running host. It is not part of the log.
pub const CONTROL_FILE: &str = "raftcore-control";

/// The file in which `raftcore-host` records which commands it is replaying after a crash. It is
/// not part of the log.
#[doc(hidden)]
pub const REPLAY_FILE: &str = "raftcore-replay";

/// How many times to try to lock the data folder while it is open read-only elsewhere. `LOCK_PAUSE`
/// is the pause between attempts.
const LOCK_ATTEMPTS: u32 = 500;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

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

/// Retries a call after `EINTR`. The standard library does that only for some calls.
fn retry<T, E: Into<io::Error>>(mut call: impl FnMut() -> Result<T, E>) -> io::Result<T> {
    loop {
        match call().map_err(Into::into) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => {}
            result => return result,
        }
    }
}

/// Whether the error means a temporary lack of file descriptors or memory.
pub(crate) fn is_exhaustion(error: &io::Error) -> bool {
    error.kind() == io::ErrorKind::OutOfMemory || system::is_out_of_descriptors(error)
}

/// Options with which a new file gives other users no rights. The umask decides those of the
/// owner's Unix group. A file that exists keeps its mode.
pub fn private_file_options() -> OpenOptions {
    #[cfg_attr(not(unix), allow(unused_mut, reason = "only Unix has modes"))]
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o660);
    options
}

/// Creates a folder that gives other users no rights, like [`private_file_options`].
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    let builder = &mut fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(builder, 0o770);
    builder.create(path)
}

/// The options for opening the lock file. Only a writer creates it.
fn lock_options(writes: bool) -> OpenOptions {
    let mut options = private_file_options();
    options.read(!writes).write(writes).create(writes).truncate(false);
    options
}

fn lock_error(error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::WouldBlock => Error { kind: ErrorKind::Locked, ..Error::io("", error) },
        _ => Error::io(LOCK, error),
    }
}

/// Takes the data folder's exclusive lock. Waits for read-only users, so that an inspection of the
/// folder cannot make the application fail to start. Fails at once if another writer holds the
/// lock.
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

/// Whether a log has this folder open. The check briefly holds a shared lock.
pub fn is_in_use(folder: &Path) -> io::Result<bool> {
    has_writer(&folder.join(LOCK))
}

impl RealDisk {
    /// Opens a folder exclusively, and creates it if it does not exist.
    pub(crate) fn open(path: &Path) -> Result<Self, Error> {
        let failed = |error| Error::io("", error);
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
        let file = options.open(&path)?;
        // Only log files use direct I/O, so other files need no second descriptor.
        let is_direct = !self.is_read_only && name.ends_with(".log");
        let direct = if is_direct { system::open_direct(&path)? } else { None };
        Ok(Arc::new(RealFile { file, direct, process: self.process }))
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

/// Syncs every directory entry on the path to `folder`: the entries of the folder itself, of its
/// ancestors, and of symbolic links. The process that created or moved these entries may have
/// exited without syncing them.
pub fn sync_path(folder: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    let paths = [retry(|| system::resolve(folder))?, std::path::absolute(folder)?];
    let above: BTreeSet<&Path> = paths.iter().flat_map(|path| path.ancestors().skip(1)).collect();
    for path in above {
        let synced = retry(|| system::Directory::open(path)).and_then(|it| it.sync());
        match synced.as_ref().map_err(io::Error::kind) {
            // Ignore these errors: an ancestor directory may be inaccessible to this user, or on a
            // file system that cannot sync it.
            Err(InvalidInput | PermissionDenied | ReadOnlyFilesystem | Unsupported) => {}
            _ => synced?,
        }
    }
    Ok(())
}

/// Creates a private folder. Its missing ancestors get the usual mode, because other users may need
/// to pass through them.
fn create_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parents = path.parent().map_or(Ok(()), |parent| retry(|| fs::create_dir_all(parent)));
    match parents.and_then(|()| retry(|| create_private_folder(path))) {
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

#[cfg(unix)]
mod system {
    use std::fs::{File, OpenOptions};
    use std::io;
    use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
    use std::path::{Path, PathBuf};

    use rustix::fs::{Access, AtFlags, CWD, FlockOperation, OFlags};
    use rustix::io::Errno;

    use super::{lock_options, retry};

    /// Opens a file and locks it until it is closed. A reader takes a shared lock, because NFS
    /// grants an exclusive lock only on a file that is open for writing.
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
        // Ignore a failure to unlock: the lock is still released when the last process closes the
        // file.
        let _ = retry(|| rustix::fs::flock(file, FlockOperation::Unlock));
    }

    /// An absolute path without symbolic links.
    pub(super) fn resolve(path: &Path) -> io::Result<PathBuf> {
        path.canonicalize()
    }

    /// Fails if the folder is read-only or write access is denied. Other errors are ignored,
    /// because a sandbox may forbid the access check itself.
    pub(super) fn check_writable(path: &Path) -> io::Result<()> {
        match rustix::fs::accessat(CWD, path, Access::WRITE_OK, AtFlags::EACCESS) {
            Err(error @ (Errno::ACCESS | Errno::ROFS)) => Err(error.into()),
            _ => Ok(()),
        }
    }

    pub(super) fn is_out_of_descriptors(error: &io::Error) -> bool {
        matches!(Errno::from_io_error(error), Some(Errno::MFILE | Errno::NFILE))
    }

    /// Syncs a file with the given standard library function, which uses `F_FULLFSYNC` on macOS.
    pub(super) fn sync(file: &File, call: fn(&File) -> io::Result<()>) -> io::Result<()> {
        if cfg!(target_vendor = "apple") { sync_or_fsync(file, call) } else { call(file) }
    }

    /// Calls `full_sync`, and falls back to `fsync` if `F_FULLFSYNC` is unsupported. SMB, WebDAV
    /// and FUSE volumes report that with various error codes. Any other error is returned, because
    /// a second sync could hide the failure.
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

        /// Whether the path still refers to this folder.
        pub(super) fn is_at(&self, path: &Path) -> io::Result<bool> {
            let open = self.0.metadata()?;
            let named = path.metadata()?;
            Ok((open.dev(), open.ino()) == (named.dev(), named.ino()))
        }

        pub(super) fn sync(&self) -> io::Result<()> {
            sync(&self.0, File::sync_all)
        }

        /// The free space of the file system, in bytes. `None` for user-space file systems that
        /// report no size.
        pub(super) fn free_bytes(&self) -> Option<u64> {
            let volume = retry(|| rustix::fs::fstatvfs(&self.0)).ok()?;
            let free = volume.f_bavail.saturating_mul(volume.f_frsize).min(u64::MAX / 4);
            (volume.f_blocks > 0).then_some(free)
        }
    }

    /// Does nothing: on Unix, syncing the folder is enough to make a file's new name durable.
    #[allow(clippy::unnecessary_wraps, reason = "the Windows version can fail")]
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

        /// Opens a file for direct I/O. Returns `None` if the file system does not support direct
        /// writes, like tmpfs before Linux 6.6.
        pub(in super::super) fn open_direct(path: &Path) -> io::Result<Option<File>> {
            let flags = OFlags::DIRECT.bits() as i32;
            match OpenOptions::new().write(true).custom_flags(flags).open(path) {
                // If the process is out of file descriptors or memory, return the error. Falling
                // back to buffered writes would keep this log file slow for as long as the file is
                // reused.
                Err(error) if is_exhaustion(&error) => Err(error),
                opened => Ok(opened.ok()),
            }
        }

        /// Drops the file from the page cache, except for dirty pages.
        pub(in super::super) fn drop_cache(file: &File) {
            let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
        }

        /// Advises the kernel to use huge pages for `memory`. The system's settings decide whether
        /// it does.
        pub(in super::super) fn prefer_huge_pages(memory: &MmapMut) {
            let _ = memory.advise(Advice::HugePage);
        }

        /// Writes with direct I/O and, if requested, makes the data durable in the same system
        /// call. Returns the bytes written: zero if the file system requires a different alignment.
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

        /// Preallocates space without changing the file's length, and fails at once if the disk is
        /// full. If the file system cannot preallocate, the following writes detect a full disk.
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
        fn full_sync_falls_back_to_fsync_only_if_unsupported() {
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

    /// Does nothing. Closing the file releases the lock, because no other process shares its
    /// handle.
    pub(super) fn unlock(_: &File) {}

    /// Makes the path absolute. Avoids `canonicalize`, which fails on some Windows drives.
    pub(super) fn resolve(path: &Path) -> io::Result<PathBuf> {
        std::path::absolute(path)
    }

    /// Checks nothing: on Windows, the only way to find out whether a folder is writable is to
    /// create a file in it.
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

    /// Windows needs no handle for the folder.
    #[derive(Debug)]
    pub(super) struct Directory;

    impl Directory {
        pub(super) fn open(_: &Path) -> io::Result<Self> {
            Ok(Self)
        }

        /// Always true on Windows: a folder cannot be renamed while files in it are open, so it is
        /// still at its original path.
        pub(super) fn is_at(&self, _: &Path) -> io::Result<bool> {
            Ok(true)
        }

        /// Always `None` on Windows, because the standard library cannot query free space.
        pub(super) fn free_bytes(&self) -> Option<u64> {
            None
        }

        /// Windows cannot sync a folder. A file's name is durable once the file is synced, and
        /// removals become durable in the order of the file system's journal.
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

/// The fallback for systems without direct I/O: each write is followed by a sync.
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
