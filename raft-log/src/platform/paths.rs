//! Creating private files and folders, and making the path to a folder durable.

use std::collections::BTreeSet;
use std::fs::{self, OpenOptions};
use std::io;
use std::path::Path;

use super::{retry, system};

/// Options with which a new file gives other users no rights. The umask decides those of the
/// owner's Unix group. A file that exists keeps its mode.
pub fn private_file_options() -> OpenOptions {
    #[cfg_attr(not(unix), allow(unused_mut, reason = "only Unix has modes"))]
    let mut options = OpenOptions::new();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o660);
    options
}

/// Creates a folder that gives other users no rights, like [`private_file_options`].
pub fn create_private_folder(path: &Path) -> io::Result<()> {
    let builder = &mut fs::DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(builder, 0o770);
    builder.create(path)
}

/// Syncs every directory entry on the path to `folder`: the entries of the folder itself, of its
/// ancestors, and of symbolic links. The process that created or moved these entries may have
/// exited without syncing them.
pub fn sync_path(folder: &Path) -> io::Result<()> {
    use io::ErrorKind::{InvalidInput, PermissionDenied, ReadOnlyFilesystem, Unsupported};
    let paths = [retry(|| system::resolve(folder))?, std::path::absolute(folder)?];
    let above: BTreeSet<&Path> = paths.iter().flat_map(|path| path.ancestors().skip(1)).collect();
    for path in above {
        let synced = retry(|| system::Directory::open(path)).and_then(|it| it.sync());
        match synced.as_ref().map_err(io::Error::kind) {
            // Ignore these errors: an ancestor directory may be inaccessible to this user, or on a
            // file system that cannot sync it.
            Err(InvalidInput | PermissionDenied | ReadOnlyFilesystem | Unsupported) => {}
            _ => synced?,
        }
    }
    Ok(())
}

/// Creates a private folder. Its missing ancestors get the usual mode, because other users may need
/// to pass through them.
pub(super) fn create_folder(path: &Path) -> io::Result<()> {
    if path.is_dir() {
        return Ok(());
    }
    let parents = path.parent().map_or(Ok(()), |parent| retry(|| fs::create_dir_all(parent)));
    match parents.and_then(|()| retry(|| create_private_folder(path))) {
        Err(error) if error.kind() != io::ErrorKind::AlreadyExists => Err(error),
        _ => Ok(()),
    }
}
