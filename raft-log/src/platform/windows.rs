//! The system calls of Windows.

use std::fs::{File, OpenOptions};
use std::io;
use std::os::windows::fs::{FileExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use super::lock::lock_options;
pub(super) use super::plain::{
    drop_cache, has_synced_writes, open_direct, prefer_huge_pages, reserve, write_direct,
};

/// Opens a file that no other process can open for writing until it is closed. A backup program
/// can still read it.
pub(super) fn lock(path: &Path, writes: bool) -> io::Result<File> {
    const FILE_SHARE_READ: u32 = 1;
    const ERROR_SHARING_VIOLATION: i32 = 32;
    lock_options(writes).share_mode(FILE_SHARE_READ).open(path).map_err(|error| {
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

    pub(super) fn open_for_reading(&self, folder: &Path, name: &str) -> io::Result<File> {
        File::open(folder.join(name))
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
