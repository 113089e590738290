//! The system calls that only Linux has: direct I/O, preallocation and advice on memory.

use std::fs::{File, OpenOptions};
use std::io::{self, IoSlice};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt};
use std::path::Path;

use memmap2::{Advice, MmapMut};
use rustix::fs::{FallocateFlags, OFlags};
use rustix::io::{Errno, ReadWriteFlags};

use super::{is_exhaustion, retry};

/// Opens a file for direct I/O. Returns `None` if the file system does not support direct
/// writes, like tmpfs before Linux 6.6.
pub(super) fn open_direct(path: &Path) -> io::Result<Option<File>> {
    let flags = OFlags::DIRECT.bits() as i32;
    match OpenOptions::new().write(true).custom_flags(flags).open(path) {
        // If the process is out of file descriptors or memory, return the error. Falling
        // back to buffered writes would keep this log file slow for as long as the file is
        // reused.
        Err(error) if is_exhaustion(&error) => Err(error),
        opened => Ok(opened.ok()),
    }
}

/// Whether the file's file system is known to make a direct write with `RWF_DSYNC` durable.
///
/// A file system may accept that flag and ignore it, as FUSE with `direct_io` does, and ZFS did
/// before 0.8. overlayfs passes it on to a file system that it does not name.
pub(super) fn has_synced_writes(file: &File) -> bool {
    const EXT4: u32 = 0xEF53;
    const XFS: u32 = 0x5846_5342;
    let kind = retry(|| rustix::fs::fstatfs(file)).map(|volume| u32::try_from(volume.f_type));
    // 9p reports the type of its server's file system. It has no block device, so its major device
    // number is 0.
    matches!(kind, Ok(Ok(EXT4 | XFS)))
        && retry(|| file.metadata()).is_ok_and(|it| rustix::fs::major(it.dev()) != 0)
}

/// Drops the file from the page cache, except for dirty pages.
pub(super) fn drop_cache(file: &File) {
    let _ = rustix::fs::fadvise(file, 0, None, rustix::fs::Advice::DontNeed);
}

/// Advises the kernel to use huge pages for `memory`. The system's settings decide whether
/// it does.
pub(super) fn prefer_huge_pages(memory: &MmapMut) {
    let _ = memory.advise(Advice::HugePage);
}

/// Writes with direct I/O and, if requested, makes the data durable in the same system
/// call, which needs [`has_synced_writes`]. Returns the bytes written: zero if the file system
/// requires a different alignment.
pub(super) fn write_direct(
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
pub(super) fn reserve(file: &File, bytes: u64) -> io::Result<()> {
    retry(|| match rustix::fs::fallocate(file, FallocateFlags::KEEP_SIZE, 0, bytes) {
        Err(Errno::OPNOTSUPP | Errno::NOSYS | Errno::INVAL) => Ok(()),
        reserved => reserved,
    })
}
