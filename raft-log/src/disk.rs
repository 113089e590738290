//! What the log needs of a disk: one folder with a few files.
//!
//! The log reaches the disk through these two traits only, so that tests and simulations can put
//! another one in its place: [`SimDisk`](crate::SimDisk) loses power, fills up and breaks.

use std::io;
use std::path::Path;
use std::sync::Arc;

/// A folder that belongs to one log.
///
/// A change to the names in the folder is durable after [`sync`](Self::sync), and may be lost
/// before, independently of the files' contents.
pub trait Disk: Send + Sync {
    /// The names of all files.
    ///
    /// # Errors
    /// Those of the system, as for all other calls.
    fn list(&self) -> io::Result<Vec<String>>;

    /// Opens a file that exists.
    ///
    /// # Errors
    /// [`io::ErrorKind::NotFound`] if it does not.
    fn open(&self, name: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Creates an empty file, replacing an existing one.
    ///
    /// # Errors
    /// Those of the system.
    fn create(&self, name: &str) -> io::Result<Arc<dyn DiskFile>>;

    /// Renames a file, replacing an existing one. Open files stay usable.
    ///
    /// # Errors
    /// Those of the system.
    fn rename(&self, from: &str, to: &str) -> io::Result<()>;

    /// Removes a file. Open handles can still read it.
    ///
    /// # Errors
    /// Those of the system.
    fn remove(&self, name: &str) -> io::Result<()>;

    /// Makes the names durable. A failure stops the log, so this must not need a new descriptor.
    ///
    /// # Errors
    /// Those of the system.
    fn sync(&self) -> io::Result<()>;

    /// A random number, for the identity of a new folder.
    fn random(&self) -> u64;

    /// The path that errors name, if the folder has one.
    fn path(&self) -> Option<&Path> {
        None
    }

    /// How many more bytes the folder can take, if that is known.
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

    /// Gives a file a second name: the same one in a subfolder.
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
    /// Its length.
    ///
    /// # Errors
    /// Those of the system.
    fn bytes(&self) -> io::Result<u64>;

    /// Fills `out` from this offset on.
    ///
    /// # Errors
    /// [`io::ErrorKind::UnexpectedEof`] if the file ends before.
    fn read(&self, offset: u64, out: &mut [u8]) -> io::Result<()>;

    /// Writes without a sync.
    ///
    /// # Errors
    /// Those of the system.
    fn write(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Writes and returns when these bytes are durable. Offset, length and address are multiples
    /// of 4096, so that the write can go to the disk directly.
    ///
    /// # Errors
    /// Those of the system. What the file then holds in this place is unknown.
    fn write_synced(&self, offset: u64, bytes: &[u8]) -> io::Result<()>;

    /// Preallocates this number of bytes, where the file system can do that quickly.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`] and those of the system.
    fn reserve(&self, bytes: u64) -> io::Result<()> {
        let _ = bytes;
        Ok(())
    }

    /// Extends the file to at least this length, a multiple of 4096. The new part holds zeros, is
    /// durable, and is allocated as far as the file system can guarantee that.
    ///
    /// # Errors
    /// [`io::ErrorKind::StorageFull`] and those of the system.
    fn allocate(&self, bytes: u64) -> io::Result<()>;

    /// Makes everything that was written durable.
    ///
    /// # Errors
    /// Those of the system. What was written since the last sync may then be lost, whatever a
    /// later sync says.
    fn sync(&self) -> io::Result<()>;
}
