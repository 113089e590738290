//! The disk interface of the log: one folder with a few files.
//!
//! The log accesses the disk only through these two traits, so tests and simulations can replace
//! it. [`SimDisk`](crate::SimDisk) simulates power losses, a full disk and I/O errors.

use std::io;
use std::path::Path;
use std::sync::Arc;

/// A folder that belongs to one log.
///
/// Creating, renaming or removing a file is durable only after [`sync`](Self::sync). Until then a
/// crash may undo it, independently of the files' contents.
pub trait Disk: Send + Sync {
    /// The names of all files.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn list(&self) -> io::Result<Vec<String>>;

    /// Opens a file that exists.
    ///
    /// # Errors
    /// [`io::ErrorKind::NotFound`] if the file does not exist.
    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Creates an empty file, replacing an existing one.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Renames a file, replacing an existing one. Open files stay usable.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file. Open handles can still read it.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// Syncs the folder's directory entries. A failure stops the log, so an implementation must not
    /// open a new file descriptor for it.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn sync(&self) -> io::Result<()>;

    /// A random number, for the identity of a new folder.
    fn random(&self) -> u64;

    /// The folder's path for error messages, if it has one.
    fn path(&self) -> Option<&Path> {
        None
    }

    /// The free space of the folder's file system in bytes, if known.
    #[doc(hidden)]
    fn free_bytes(&self) -> Option<u64> {
        None
    }

    /// Opens a subfolder, and creates it durably if it does not exist. `None` on a disk that has
    /// no subfolders.
    #[doc(hidden)]
    fn subfolder(&self, name: &str) -> Option<io::Result<Arc<dyn Disk>>> {
        let _ = name;
        None
    }

    /// Creates a hard link to a file, with the same name, in a subfolder.
    #[doc(hidden)]
    fn link(&self, name: &str, subfolder: &str) -> io::Result<()> {
        let _ = (name, subfolder);
        Err(io::ErrorKind::Unsupported.into())
    }

    /// Runs slow work that no sync should wait for. A real disk uses a thread. The default runs it
    /// at once, which keeps a simulated disk deterministic.
    fn spawn(&self, work: Box<dyn FnOnce() + Send>) {
        work();
    }
}

/// An open file.
pub trait DiskFile: Send + Sync {
    /// The length of the file in bytes.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn bytes(&self) -> io::Result<u64>;

    /// Fills `out` with the bytes at `offset`.
    ///
    /// # Errors
    /// [`io::ErrorKind::UnexpectedEof`] if the file ends before `out` is full.
    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()>;

    /// Writes without a sync.
    ///
    /// # Errors
    /// Any I/O error of the operating system.
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Writes the bytes and returns when they are durable. Offset, length and buffer address are
    /// multiples of 4096, as direct I/O requires.
    ///
    /// # Errors
    /// Any I/O error. The contents of this range of the file are then unknown.
    fn write_synced(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Preallocates this number of bytes, where the file system can do that quickly.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`] or another I/O error.
    fn reserve(&self, bytes: u64) -> io::Result<()> {
        let _ = bytes;
        Ok(())
    }

    /// Extends the file to at least this length, a multiple of 4096. The new part holds zeros, is
    /// durable, and is allocated as far as the file system can guarantee that.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`] or another I/O error.
    fn allocate(&self, bytes: u64) -> io::Result<()>;

    /// Makes everything that was written durable.
    ///
    /// # Errors
    /// Any I/O error. Data written since the last sync may then be lost, even if a later sync
    /// succeeds.
    fn sync(&self) -> io::Result<()>;
}
