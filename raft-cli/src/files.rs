//! Files and folders that get their name only when they are complete and durable.

use std::fs::{self, File, OpenOptions};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use crate::failure::{Failure, Result};

/// The mode of a file that only its owner may read.
pub(crate) const PRIVATE: u32 = 0o600;
pub(crate) const PUBLIC: u32 = 0o644;

/// A temporary name beside the final one. What has it is removed unless it is published.
pub(crate) struct Partial {
    pub(crate) path: PathBuf,
    target: PathBuf,
}

impl Partial {
    pub(crate) fn file(target: &Path, mode: u32) -> Result<(Self, File)> {
        let path = partial_path(target)?;
        let file = create(&path, mode).map_err(|error| Failure::at(target, error))?;
        Ok((Self { path, target: target.to_owned() }, file))
    }

    pub(crate) fn folder(target: &Path) -> Result<Self> {
        let path = partial_path(target)?;
        fs::create_dir(&path).map_err(|error| Failure::at(target, error))?;
        Ok(Self { path, target: target.to_owned() })
    }

    /// The contents of files must be synced before.
    pub(crate) fn publish(self) -> Result<()> {
        let parent = self.target.parent().filter(|it| *it != Path::new(""));
        let synced = if self.path.is_dir() { sync_folder(&self.path) } else { Ok(()) };
        synced
            .and_then(|()| fs::rename(&self.path, &self.target))
            .and_then(|()| sync_folder(parent.unwrap_or(Path::new("."))))
            .map_err(|error| Failure::at(&self.target, error))
    }
}

impl Drop for Partial {
    fn drop(&mut self) {
        let _ = fs::remove_file(&self.path).or_else(|_| fs::remove_dir_all(&self.path));
    }
}

fn partial_path(target: &Path) -> Result<PathBuf> {
    let name =
        target.file_name().ok_or_else(|| Failure::at(target, "name a new file or folder"))?;
    // In containers, a process that was killed earlier may have had the same id.
    let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default().subsec_nanos();
    let name: String = name.to_string_lossy().chars().take(50).collect();
    Ok(target.with_file_name(format!(".{name}.{}-{now}.partial", std::process::id())))
}

/// Creates a file that does not exist, for writing and reading.
pub(crate) fn create(path: &Path, mode: u32) -> io::Result<File> {
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, mode);
    #[cfg(not(unix))]
    let _ = mode;
    options.read(true).write(true).create_new(true).open(path)
}

/// Writes or replaces a file in one step.
pub(crate) fn write(path: &Path, text: &str, mode: u32) -> Result<()> {
    let (partial, mut file) = Partial::file(path, mode)?;
    let written = file.write_all(text.as_bytes()).and_then(|()| file.sync_all());
    written.map_err(|error| Failure::at(path, error))?;
    partial.publish()
}

/// Makes the names in a folder durable. Windows and some file systems have no such call.
pub(crate) fn sync_folder(path: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, Unsupported};
    match File::open(path).and_then(|folder| folder.sync_all()) {
        Err(error) if matches!(error.kind(), InvalidInput | PermissionDenied | Unsupported) => {
            Ok(())
        }
        synced => synced,
    }
}
