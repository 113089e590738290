//! The real disk, and all code that differs between Linux, macOS and Windows.
//!
//! `system` is the module of the target: `unix` or `windows`. Both have the same functions, and
//! take those for direct I/O from `linux` or from `plain`.

mod disk;
#[cfg(target_os = "linux")]
mod linux;
mod lock;
mod paths;
#[cfg(not(target_os = "linux"))]
mod plain;
#[cfg(unix)]
mod unix;
#[cfg(windows)]
mod windows;

use std::io;

use memmap2::MmapMut;

pub(crate) use self::disk::RealDisk;
pub use self::disk::{CONTROL_FILE, REPLAY_FILE};
pub use self::lock::is_in_use;
pub use self::paths::{create_private_folder, private_file_options, sync_path};
#[cfg(unix)]
use self::unix as system;
#[cfg(windows)]
use self::windows as system;

/// Allocates a page-aligned buffer of `len` bytes.
pub(crate) fn map_memory(len: usize) -> io::Result<MmapMut> {
    let memory = MmapMut::map_anon(len)?;
    system::prefer_huge_pages(&memory);
    Ok(memory)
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
