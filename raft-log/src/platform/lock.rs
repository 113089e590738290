//! The lock of a data folder, which admits one writer or any number of readers.

use std::fs::{File, OpenOptions};
use std::io;
use std::path::Path;
use std::time::Duration;

use super::paths::private_file_options;
use super::system;
use crate::error::{Error, ErrorKind};

/// The name of the lock file. A process holds an exclusive lock on it while it has the data folder
/// open for writing.
pub(super) const LOCK: &str = "lock";

/// How many times to try to lock the data folder while it is open read-only elsewhere. `LOCK_PAUSE`
/// is the pause between attempts.
const LOCK_ATTEMPTS: u32 = 500;
const LOCK_PAUSE: Duration = Duration::from_millis(10);

/// The options for opening the lock file. Only a writer creates it.
pub(super) fn lock_options(writes: bool) -> OpenOptions {
    let mut options = private_file_options();
    options.read(!writes).write(writes).create(writes).truncate(false);
    options
}

pub(super) fn lock_error(error: io::Error) -> Error {
    match error.kind() {
        io::ErrorKind::WouldBlock => Error { kind: ErrorKind::Locked, ..Error::io("", error) },
        _ => Error::io(LOCK, error),
    }
}

/// Takes the data folder's exclusive lock. Waits for read-only users, so that an inspection of the
/// folder cannot make the application fail to start. Fails at once if another writer holds the
/// lock.
pub(super) fn lock_for_writing(path: &Path) -> io::Result<File> {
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
