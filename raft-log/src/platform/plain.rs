//! The fallback for systems without direct I/O: each write is followed by a sync.

use std::fs::File;
use std::io;
use std::path::Path;

use memmap2::MmapMut;

pub(super) fn open_direct(_: &Path) -> io::Result<Option<File>> {
    Ok(None)
}

pub(super) const fn has_synced_writes(_: &File) -> bool {
    false
}

pub(super) const fn drop_cache(_: &File) {}

pub(super) const fn prefer_huge_pages(_: &MmapMut) {}

pub(super) fn write_direct(_: &File, _: &[u8], _: u64, _: bool) -> io::Result<usize> {
    Ok(0)
}

pub(super) fn reserve(_: &File, _: u64) -> io::Result<()> {
    Ok(())
}
