//! The system calls of Linux, macOS and other Unix systems.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use rustix::fs::{Access, AtFlags, CWD, Mode, OFlags};
use rustix::io::Errno;

#[cfg(target_os = "linux")]
pub(super) use super::linux::{
    drop_cache, has_synced_writes, open_direct, prefer_huge_pages, reserve, write_direct,
};
use super::lock::lock_options;
#[cfg(not(target_os = "linux"))]
pub(super) use super::plain::{
    drop_cache, has_synced_writes, open_direct, prefer_huge_pages, reserve, write_direct,
};
use super::retry;

/// Opens a file and locks it until it is closed. A reader takes a shared lock, because NFS
/// grants an exclusive lock only on a file that is open for writing.
pub(super) fn lock(path: &Path, writes: bool) -> io::Result<File> {
    let file = lock_options(writes).open(path)?;
    match retry(|| if writes { file.try_lock() } else { file.try_lock_shared() }) {
        // The standard library drops this error's number, which C and Python show.
        Err(error) if error.kind() == io::ErrorKind::WouldBlock => Err(Errno::WOULDBLOCK.into()),
        result => result.map(|()| file),
    }
}

pub(super) fn unlock(file: &File) {
    // Ignore a failure to unlock: the lock is still released when the last process closes the
    // file.
    let _ = retry(|| file.unlock());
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
        Err(error) if Errno::from_io_error(&error).is_some_and(|it| unsupported.contains(&it)) => {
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

    /// Opens a file through the folder's handle, which works even if the folder was moved.
    pub(super) fn open_for_reading(&self, _: &Path, name: &str) -> io::Result<File> {
        let flags = OFlags::RDONLY | OFlags::CLOEXEC;
        Ok(rustix::fs::openat(&self.0, name, flags, Mode::empty())?.into())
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
