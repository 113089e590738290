//! Atomic creation of files and folders. Each is written under a temporary name, and renamed only
//! when it is complete and durable.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::failure::{Failure, Result};
use crate::system;

/// The mode of a file that only its owner may read.
pub(crate) const PRIVATE: u32 = 0o600;
pub(crate) const PUBLIC: u32 = 0o644;
/// The end of a temporary name. It names the tool, so that no user's file counts as a leftover.
const SUFFIX: &str = ".raftcore.partial";

/// A temporary file or folder next to its final path. It is removed on drop, unless `publish` has
/// renamed it. If the process is killed, the next command that writes the same final path removes
/// it.
pub(crate) struct Partial {
    pub(crate) path: PathBuf,
    target: PathBuf,
    /// The lock shows other processes that this file is in use and not a leftover.
    _lock: Option<File>,
}

impl Partial {
    pub(crate) fn file(target: &Path, mode: u32) -> Result<(Self, File)> {
        Self::new(target, |path| create(path, mode))
    }

    pub(crate) fn folder(target: &Path) -> Result<Self> {
        Ok(Self::new(target, raftcore_log::create_private_folder)?.0)
    }

    fn new<T>(target: &Path, make: impl Fn(&Path) -> io::Result<T>) -> Result<(Self, T)> {
        let name = target.file_name().ok_or_else(|| {
            Failure::at(target, "the path has no file name: name a new file or folder")
        })?;
        let start = format!(".{:.50}.", name.to_string_lossy());
        remove_leftovers(parent(target), &start);
        let mut builder = tempfile::Builder::new();
        // `Drop` cleans up, because tempfile would remove only a file.
        builder.prefix(&start).suffix(SUFFIX).disable_cleanup(true);
        let made = builder.make_in(parent(target), |absolute| {
            // A relative path stays relative: after `become_owner`, the folders above the current
            // one may be inaccessible.
            let path = target.with_file_name(absolute.file_name().unwrap_or_default());
            Ok((make(&path)?, path))
        });
        let (made, path) = made.map_err(|error| Failure::at(target, error))?.into_file();
        Ok((Self { _lock: system::lock(&path), path, target: target.with_file_name(name) }, made))
    }

    /// Renames to the final path. The caller must have synced the files' contents.
    pub(crate) fn publish(self) -> Result<()> {
        let synced = if self.path.is_dir() { sync_folder(&self.path) } else { Ok(()) };
        synced
            .and_then(|()| fs::rename(&self.path, &self.target))
            .and_then(|()| sync_folder(parent(&self.target)))
            .map_err(|error| Failure::at(&self.target, error))
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        remove(&self.path);
    }
}

/// Removes a temporary file or folder. Errors are ignored, because a leftover has a hidden name,
/// and a later command tries again to remove it.
fn remove(path: &Path) {
    let _ = fs::remove_file(path).or_else(|_| fs::remove_dir_all(path));
}

/// Removes the temporary files and folders (see [`Partial`]) that killed processes left behind.
/// They may be large or contain a private key.
fn remove_leftovers(folder: &Path, start: &str) {
    // A name with a further dot belongs to another target, whose name begins with this one's.
    let is_partial =
        |name: &str| name.strip_circumfix(start, SUFFIX).is_some_and(|it| !it.contains('.'));
    for entry in fs::read_dir(folder).into_iter().flatten().flatten() {
        if entry.file_name().to_str().is_some_and(is_partial)
            && entry.file_type().is_ok_and(|it| it.is_file() || it.is_dir())
            && let Some(_lock) = system::lock(&entry.path())
        {
            remove(&entry.path());
        }
    }
}

/// The folder that a path is in.
pub(crate) fn parent(path: &Path) -> &Path {
    path.parent().filter(|it| *it != Path::new("")).unwrap_or(Path::new("."))
}

/// Syncs a folder and its ancestors to disk, because the user or an interrupted command may have
/// changed them without syncing.
pub(crate) fn settle(folder: &Path) -> Result<()> {
    let synced = raftcore_log::sync_path(folder).and_then(|()| sync_folder(folder));
    synced.map_err(|error| Failure::at(folder, error))
}

/// Creates a new file for writing and reading. Fails if it exists.
pub(crate) fn create(path: &Path, mode: u32) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
    #[cfg(not(unix))]
    let _ = mode;
    options.read(true).write(true).create_new(true).open(path)
}

/// Writes or replaces a file atomically.
pub(crate) fn write(path: &Path, text: &str, mode: u32) -> Result<()> {
    let (partial, mut file) = Partial::file(path, mode)?;
    let written = file.write_all(text.as_bytes()).and_then(|()| file.sync_all());
    written.map_err(|error| Failure::at(path, error))?;
    partial.publish()
}

/// Syncs a folder's directory entries. Windows and some file systems do not support that.
pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(path).and_then(|folder| folder.sync_all()) {
        Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
            Ok(())
        }
        synced => synced,
    }
}

#[cfg(all(test, unix))]
mod tests {
    use super::*;

    #[test]
    fn only_unused_leftovers_of_the_same_target_are_removed() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name);
        let (in_use, _) = Partial::file(&at("out"), PRIVATE).unwrap();
        let leftovers =
            [".out.x7Qb2k.raftcore.partial", ".out.mine.partial", ".out.b.x7Qb2k.raftcore.partial"];
        leftovers.iter().for_each(|name| fs::write(at(name), "").unwrap());
        write(&at("out"), "text", PRIVATE).unwrap();
        assert_eq!(leftovers.map(|name| at(name).exists()), [false, true, true]);
        assert!(in_use.path.exists());
    }
}
